"""Follows the steps of blixard-setup --remove in a shell, against real replicas and agents on libvirt's test driver.

All machines are processes on loopback. So scp copies locally, and the test does what ssh is asked to do.
"""
import os
import re
import shlex
import subprocess
import tomllib
from pathlib import Path

from cluster import eventually
from workstation import PROGRAM, WorkstationTest

CTL, DAEMON, AGENT = (os.path.abspath(os.environ[name]) for name in ("BLIXARDCTL", "BLIXARDD", "BLIXARD_AGENT"))
DIRECTORY = "-it's $here: now/prod"  # must stay one local path for the shell, scp and blixard-setup
TEMPLATE = """<domain type='test'><os><type>hvm</type></os>
<metadata><template xmlns='urn:blixard:agent:1'><tenant>*</tenant></template></metadata></domain>"""
STAND_INS = {"ssh": 'echo "$*" >>ssh.log',
             "scp": 'case $2 in /* | ./*) cp -r "$2" copies ;; *) exit 1 ;; esac'}
FENCE_ENTRY = '[nodes.{}]\nlevels = [[{{agent = "fence_dummy"}}]]\n'


class RemovalTest(WorkstationTest):
    def setUp(self) -> None:
        super().setUp()
        for name in "bin", "copies", "templates":
            (self.home / name).mkdir()
        (self.home / "templates/t.xml").write_text(TEMPLATE)
        (self.home / "bin/blixardctl").symlink_to(CTL)
        (self.home / "bin/blixard-setup").symlink_to(PROGRAM)
        for name, script in STAND_INS.items():
            (self.home / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
            (self.home / "bin" / name).chmod(0o700)
        self.fence = self.home / DIRECTORY / "fence.toml"
        self.replicas: dict[int, subprocess.Popen[bytes]] = {}  # by ID
        self.agents: dict[str, tuple[str, subprocess.Popen[bytes]]] = {}  # by address, with the node's name

        machines = " ".join(f"{name}={self.reserve(f'127.0.0.{number}')}" for number, name in enumerate("abc", 1))
        for step in self.plan(f"--machine {machines}"):
            if step.startswith("for m in "):
                self.shell(step)
        self.fence.write_text("".join(map(FENCE_ENTRY.format, "abc")))
        for name in "abc":
            self.await_agent(name)
        self.ctl("cluster settings --failover-reserve-percent 34")
        self.ctl("node set b --label rack=r1")
        # The test driver cannot migrate.
        self.ctl("vm create db --vcpu 1 --memory 128M --template t --node b --eviction restart --await")

    def plan(self, flags: str) -> list[str]:
        return self.steps(flags, directory=f"./{DIRECTORY}")

    def ctl(self, command: str) -> str:
        return self.execute(CTL, "--context=prod", *shlex.split(command))

    def spawn(self, *command: str | Path) -> subprocess.Popen[bytes]:
        process = self.enterContext(subprocess.Popen(command, cwd=self.home))
        self.addCleanup(process.kill)
        return process

    def install(self, name: str) -> None:
        """Starts the programs that the machine does not run yet."""
        replica, agent = (self.home / "copies" / name / file for file in ("blixardd.conf", "agent.conf"))
        number = tomllib.loads(replica.read_text())["id"]
        if number not in self.replicas:
            self.replicas[number] = self.spawn(DAEMON, "serve", f"--config={replica}", f"--data-dir=data-{number}",
                                               "--reuse-port", "--log-level=error", "--fence-command=/bin/false")
        address = tomllib.loads(agent.read_text())["migration-uri"].split("/")[2]
        if address not in self.agents:
            self.assertNotIn(name, [node for node, _ in self.agents.values()], "two hosts have one name")
            self.agents[address] = name, self.spawn(AGENT, f"--config={agent}", "--libvirt-uri=test:///default",
                                                    "--template-dir=templates", "--numa=false")
        self.assertEqual(self.agents[address][0], name, "another node's agent still runs there")

    def stop_agent(self, address: str) -> None:
        _, agent = self.agents.pop(address)
        agent.kill()
        agent.wait()

    def await_agent(self, node: str) -> None:
        """A node is listed a moment before its agent has reported the templates."""
        eventually(lambda: re.search(r"(?s)state: +ready.*templates: +t\b",
                                     self.attempt(CTL, "--context=prod", "node", "get", node).stdout))

    def vms_on(self, node: str) -> list[str]:
        return self.ctl(f"vm list --node {node} -o name").split()

    def nodes(self) -> list[str]:
        return sorted(self.ctl("node list -o name").split())

    def shell(self, command: str) -> None:
        line = ["env", f"PATH={self.home}/bin:{os.defpath}", "sh", "-ec", command]
        log = self.home / "ssh.log"
        log.write_text("")
        # A member change is refused while a replica catches up. A drain does not use a new node until its agent has
        # reported its guests, which no command shows.
        if re.search(" (cluster (remove|add|promote)|node drain) ", command):
            eventually(lambda: self.attempt(*line).returncode == 0)
        else:
            self.execute(*line)
        for login, remote in (call.split(" ", 1) for call in log.read_text().splitlines()):
            target = login.removeprefix("root@")
            if remote == f"{target}/install":
                self.install(target)
            elif remote == "systemctl disable --now blixard-agent":
                self.assertEqual(self.vms_on(self.agents[target][0]), [], "the agent goes before its VMs")
                self.stop_agent(target)
            else:
                self.assertIn("blixard-fence --check", remote)

    def edit_fence(self, step: str) -> None:
        names = set(tomllib.loads(self.fence.read_text())["nodes"])
        if step.startswith("enter "):
            names.update(re.findall(r'\[nodes."(.*)"\]', step))
        else:
            self.assertFalse("b" in self.nodes() and self.vms_on("b"), "the power device goes before the VMs")
            if step.startswith("delete b "):
                names.remove("b")
        self.fence.write_text("".join(map(FENCE_ENTRY.format, sorted(names))))

    def follow(self, flags: str, *, is_dead: bool) -> None:
        if is_dead:
            self.replicas[2].kill()
            self.stop_agent("127.0.0.2")
        for step in self.plan(flags):
            if step.startswith(("if b is alive", "if you have drained b") if is_dead else "if b is dead"):
                continue
            if "fence.toml" in step:
                self.edit_fence(step)
            elif "node list shows no VMs on b" in step:
                eventually(lambda: not self.vms_on("b"))
            elif "node list shows" in step:
                self.await_agent(step.split()[-1])
            elif " wipe " not in step:
                self.shell(step.rpartition(", run ")[2])
        eventually(lambda: re.search(r"db .* running", self.ctl("vm list")))

    def expect_nodes(self, names: str, *, reserve_percent: int) -> None:
        self.assertEqual(self.nodes(), names.split())
        self.assertEqual(sorted(name for name, _ in self.agents.values()), names.split())
        eventually(lambda: len(re.findall(r" ready +agent", self.ctl("node list"))) == len(self.agents))
        self.assertIn(f"failover_reserve_percent: {reserve_percent}", self.ctl("export"))
        for name in names.split():
            installed = tomllib.loads((self.home / "copies" / name / "fence.toml").read_text())
            self.assertEqual(list(installed["nodes"]), names.split())

    def test_a_live_host_leaves(self) -> None:
        self.follow("--remove b", is_dead=False)
        self.expect_nodes("a c", reserve_percent=50)

    def test_a_dead_host_is_replaced(self) -> None:
        self.follow(f"--remove b --machine d={self.reserve('127.0.0.4')}", is_dead=True)
        self.expect_nodes("a c d", reserve_percent=34)

    def test_a_live_host_is_replaced_by_the_only_host_that_can_take_its_vm(self) -> None:
        self.ctl("node cordon a c")
        self.follow(f"--remove b --machine d={self.reserve('127.0.0.4')}", is_dead=False)
        self.assertEqual(self.vms_on("d"), ["db"])
        self.ctl("node uncordon a c")
        self.expect_nodes("a c d", reserve_percent=34)

    def test_a_live_host_gives_its_address_to_its_successor(self) -> None:
        self.follow(f"--remove b --machine d={self.reserve('127.0.0.2')}", is_dead=False)
        self.expect_nodes("a c d", reserve_percent=34)

    def replace_under_its_name(self, *, is_dead: bool) -> None:
        self.follow(f"--remove b --machine b={self.reserve('127.0.0.4')}", is_dead=is_dead)
        self.expect_nodes("a b c", reserve_percent=34)
        self.assertEqual(self.ctl("node list -l rack=r1,blixard/replica=4 -o name"), "b\n")

    def test_a_live_host_gives_its_node_to_its_namesake(self) -> None:
        self.replace_under_its_name(is_dead=False)

    def test_a_dead_host_gives_its_node_to_its_namesake(self) -> None:
        self.replace_under_its_name(is_dead=True)
