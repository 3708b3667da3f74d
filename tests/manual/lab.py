"""A test case that runs the examples of one page on a cluster of its own. See README.md."""
import os
import re
import subprocess
import tempfile
import time
from pathlib import Path

from cluster import ClusterTest, eventually
from hypervisor import Hypervisor
from page import Step, matches, read_files, read_steps, replace_outputs, without_progress

REWRITES = bool(os.environ.get("BLIXARD_REWRITE"))
PATIENCE_S = 5 if REWRITES else 90
# Commands that change nothing, and so can be repeated until the cluster has settled.
READ = re.compile(r"blixardctl (events|\w+ (get|list|top|pending|steps|status|problems|health|members|balancer))\b")
PROGRAMS = {"BLIXARDD": "blixardd", "BLIXARDCTL": "blixardctl", "CHAOS_AGENT": "chaos-agent"}
TEMPLATE = """<domain type='kvm'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>*</tenant></template></metadata>
  <os><type>hvm</type></os>
</domain>
"""
PREPARE = """#!/bin/sh
printf '%s\\n' "size_bytes=$((BLIXARD_DISK_GIB << 30))" "location=/srv/vms/$BLIXARD_VM_ID.qcow2" >"$BLIXARD_REPORT_FILE"
"""


class PageTest(ClusterTest):
    maxDiff = None

    def open(self, name: str, replicas: int = 1, hosts: str = "", varying: tuple[str, ...] = ()) -> None:
        """Starts a cluster for docs/`name`. `hosts` lists nodes with an agent, and implies one replica with TLS."""
        self._path, self._varying = Path("docs", name), varying
        self._page = self._path.read_text("utf-8")
        self._steps = read_steps(self._page)
        self._outputs: dict[Step, str] = {}
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for file, text in read_files(self._page).items():
            (self.directory / file).write_text(text)
        for variable, program in PROGRAMS.items():
            (self.directory / program).symlink_to(Path(os.environ[variable]).absolute())
        self.environment = {key: value for key, value in os.environ.items() if not key.startswith("BLIXARD_")}
        self.environment.update(PATH=f"{self.directory}:{os.environ['PATH']}", XDG_CONFIG_HOME=str(self.directory))
        if hosts:
            self.start_with_tls()
            self.environment.update(BLIXARD_TLS_CA=str(self.ca), BLIXARD_TLS_CERT=f"{self.files}/client.pem",
                                    BLIXARD_TLS_KEY=f"{self.files}/client.key")
        else:
            self.start(replicas)
        self.environment["BLIXARD_ENDPOINTS"] = ",".join(self.addresses)
        # What the page writes for values that differ between runs, in commands and in their output.
        self.aliases = {f"10.0.0.{i}:7000": address for i, address in enumerate(self.addresses, 1)}
        self.hypervisors: dict[str, Hypervisor] = {}
        self._agents: dict[str, subprocess.Popen[bytes]] = {}
        for host in hosts.split():  # in turn, so that the node IDs are fixed
            self.power_on(host)
            eventually(lambda: any(node.name == host for node in self.client.list_nodes())
                       and self.client.get_node(name=host).status.host.templates)

    def tearDown(self) -> None:
        if self._outputs:
            self._path.write_text(replace_outputs(self._page, self._outputs), "utf-8")
        self.assertFalse([step.command for step in self._steps], "these examples were not run")

    def follow(self, until: str = "") -> None:
        """Runs the page's next commands: all, or those before the first that contains `until`."""
        self.assertTrue(any(until in step.command for step in self._steps), f"no further command has '{until}'")
        while self._steps and not (until and until in self._steps[0].command):
            self._check(self._steps.pop(0))

    def shell(self, script: str) -> str:
        """Runs commands that the page does not show, and returns their output. They must succeed."""
        done = self._run(f"set -e\n{script}")
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout

    def wait_for(self, command: str, pattern: str) -> re.Match[str]:
        deadline = time.monotonic() + 90
        while not (found := re.search(pattern, printed := self._run(command).stdout)):
            self.assertLess(time.monotonic(), deadline, f"{command} does not print {pattern}:\n{printed}")
            time.sleep(1)
        return found

    def restore(self, backup: str) -> None:
        """Restarts the only replica on a restored backup."""
        address = self.addresses[0]
        self.kill(address)
        self.shell(f"blixardctl backup restore {backup} --to held --peer 1={address}")
        command = [re.sub("^--data-dir=.*", f"--data-dir={self.directory}/held", word)
                   for word in self.replicas[address].args]
        self.replicas[address] = self.enterContext(subprocess.Popen(command))
        self.addCleanup(self.replicas[address].kill)

    def power_on(self, host: str, node: str = "") -> None:
        """Starts the agent of a host with 16 vCPUs, 64 GiB and the template `debian`."""
        if host not in self.hypervisors:
            self._install(host)
        command = [str(self.directory / "chaos-agent"), node or host, self.addresses[0], host, host]
        self._agents[host] = self.enterContext(subprocess.Popen(command, cwd=self.directory / host,
                                                                env={**os.environ, "GLOG_minloglevel": "2"}))
        self.addCleanup(self._agents[host].kill)

    def power_off(self, host: str) -> None:
        self._agents[host].kill()
        self._agents[host].wait()
        self.hypervisors[host].running = set()

    def _install(self, host: str) -> None:
        directory = self.directory / host
        (directory / "templates").mkdir(parents=True)
        for kind, text in ("xml", TEMPLATE), ("prepare", PREPARE), ("release", "#!/bin/sh\n"):
            (directory / f"templates/debian.{kind}").write_text(text)
            (directory / f"templates/debian.{kind}").chmod(0o755)
        for name, target in ("ca.pem", "replica-ca.pem"), ("node.pem", "client.pem"), ("node.key", "client.key"):
            (directory / name).symlink_to(self.files / target)
        self.hypervisors[host] = Hypervisor(self.hypervisors)
        self.enterContext(self.hypervisors[host].serving(directory))

    def _run(self, script: str) -> subprocess.CompletedProcess[str]:
        for alias, value in self.aliases.items():
            script = script.replace(alias, value)
        done = subprocess.run(["bash", "-c", script], cwd=self.directory, env=self.environment, encoding="utf-8",
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120)
        for alias, value in self.aliases.items():
            done.stdout = done.stdout.replace(value + "  ", alias.ljust(len(value)) + "  ").replace(value, alias)
        return done

    def _check(self, step: Step) -> None:
        deadline = time.monotonic() + (PATIENCE_S if READ.match(step.command) else 0)
        while not matches(step.shown, printed := self._run(step.command).stdout, self._varying):
            if time.monotonic() < deadline:
                time.sleep(1)
            elif REWRITES:
                self._outputs[step] = without_progress(printed)
                return
            else:
                self.assertEqual(step.shown, printed, f"{self._path}: $ {step.command}")
