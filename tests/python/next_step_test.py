"""Each blocker is built on a real cluster. The command that it prints runs in a shell, and the work then finishes."""
import os
import re
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

from blixard import v1
from cluster import ClusterTest, eventually

SIZE = "--vcpu 1 --memory 4"
PAIR = ["group add g --apart node", f"vm create v {SIZE} --group g --node a", f"vm create w {SIZE} --group g --node b"]
# Nodes b and c have 8 of their 16 GiB free.
HALF_FULL = [f"vm create {node}{i} {SIZE} --node {node}" for node in "bc" for i in (1, 2)]
DRAIN = "node drain a"
FENCE = "node fence a"
MAINTAIN = "maintenance start --nodes name=a"


@dataclass
class Case:
    name: str
    nodes: str
    setup: list[str]
    works: list[str]  # each is tried on a cluster of its own
    command: str  # a part of the one that is expected
    warning: str = ""  # a word that must precede it


CASES = [
    Case("anti-affinity", "ab", PAIR, [DRAIN, FENCE, MAINTAIN], "group set g --apart node --preferred", "weaken"),
    Case("only the rule in the way, of a tenant's group", "ab",
         ["node set a b --label zone=z", "group add shop/g --apart node --together zone",
          f"vm create shop/v {SIZE} --group shop:g --node a", f"vm create shop/w {SIZE} --group shop:g --node b"],
         [DRAIN, FENCE], "group set shop/g --apart node --preferred", "weaken"),
    Case("affinity to a rack", "ab",
         ["node set a --label rack=1", "node set b --label rack=2",
          "node register c --vcpu 1 --memory 4 --label rack=1",
          "group add g --together rack", f"vm create v {SIZE} --group g --node a",
          f"vm create w {SIZE} --group g --node c --pinned"], [DRAIN], "vm set default/w --pinned=false", "lift"),
    Case("spread", "ab", ["node register c --vcpu 1 --memory 1 --label name=c", "group add g --spread name",
                          f"vm create v {SIZE} --group g --node a", f"vm create w {SIZE} --group g --node b"],
         [DRAIN, FENCE], "group set g --spread name:1 --preferred", "weaken"),
    Case("selector", "ab", [f"vm create v {SIZE} --require name=a --require '!absent'"], [DRAIN, FENCE, MAINTAIN],
         "vm set default/v --remove-require name", "weaken"),
    Case("alternatives", "ab", [f"vm create v {SIZE} --require 'name=a || name=z'"], [FENCE], "--remove-alternatives",
         "weaken"),
    Case("taints", "ab", [f"vm create v {SIZE} --node a", "node set b --taint 'gpu=x' --taint '\"old-\"'"],
         [DRAIN, FENCE], "--tolerate gpu", "weaken"),
    Case("reservation", "ab", [f"vm create v {SIZE} --node a", "node set b --reserved-for shop"], [DRAIN, FENCE],
         "node set b --reserved-for default", "weaken"),
    Case("cordon", "ab", [f"vm create v {SIZE} --node a", "node cordon b"], [DRAIN, FENCE], "node uncordon b", "ready"),
    Case("a cordon behind an anti-affinity", "abc", [*PAIR, "node drain c"], [DRAIN, FENCE],
         "node uncordon c", "ready"),
    Case("a selector behind a pool", "ab", ["pool set p --nodes name=a",
                                            f"vm create v {SIZE} --pool p --require name=a"],
         [DRAIN], "node drain a --fallback stop", "stopped"),
    Case("a pin on local disks", "ab", [f"vm create v {SIZE} --node a --pinned --local-disks --disk-gib 1"], [DRAIN],
         "vm set default/v --eviction stop", "stopped"),
    Case("pin", "ab", [f"vm create v {SIZE} --node a --pinned"], [DRAIN, DRAIN + " --fallback restart",
                                                                  FENCE, MAINTAIN],
         "vm set default/v --pinned=false", "lift"),
    Case("local disks", "ab", [f"vm create v {SIZE} --node a --local-disks --disk-gib 1"], [DRAIN, MAINTAIN],
         "vm set default/v --eviction stop", "stopped"),
    Case("CPU features", "ab", ["node set a --cpu-features avx,sse", "node set b --cpu-features sse",
                                f"vm create v {SIZE} --node a", "vm set v --cpu-features avx"],
         [DRAIN], "--eviction restart", "stop"),
    Case("a scattered drain", "abc", ["vm create v --vcpu 1.5 --memory 10000MiB --node a", *HALF_FULL], [DRAIN],
         "--goal defragment --apply --vcpu 1.5 --memory-gib 10000MiB"),
    Case("a scattered affinity group", "abc",
         ["group add g --together node", "vm create v --vcpu 2 --memory 8 --group g --node a",
          f"vm create w {SIZE} --group g", *HALF_FULL], [DRAIN], "--goal defragment --apply --vcpu 3 --memory-gib 12"),
    Case("a scattered recovery", "abc", ["vm create v --vcpu 1 --memory 12 --node a", *HALF_FULL], [FENCE],
         "rebalance --goal load --apply"),
    Case("a recovery beside a full node", "abc",
         [*PAIR, *[f"vm create c{i} {SIZE} --node c" for i in range(4)]], [FENCE], "rebalance --goal load --apply"),
    Case("a drain beside a full node", "abc",
         ["group add g --apart node", "vm create v --vcpu 1 --memory 6 --group g --node a",
          "vm create w --vcpu 1 --memory 6 --group g --node b", *[f"vm create c{i} {SIZE} --node c" for i in range(3)]],
         [DRAIN], "--goal defragment --apply --vcpu 1 --memory-gib 6"),
    Case("a full cluster", "ab", ["vm create v --vcpu 1 --memory 12 --node a", "vm create w --vcpu 1 --memory 12"],
         [DRAIN], "node drain a --fallback stop", "stopped"),
    Case("a pool", "ab", ["pool set p --nodes name=a", f"vm create v {SIZE} --pool p"], [MAINTAIN],
         "vm set default/v --eviction stop", "stopped"),
    Case("names that look like flags", "ab",
         ["group add --apart node -- -g", f"vm create v {SIZE} --group=-g --node a",
          f"vm create w {SIZE} --group=-g --node b"], [DRAIN], "--preferred -- -g", "weaken"),
    Case("the longest names", "ab", [f"vm create {'t' * 63}/{'v' * 63} {SIZE} --require name=a"], [MAINTAIN],
         f"{'t' * 63}/{'v' * 63} --remove-require name", "weaken"),
]


class AdviceTest(ClusterTest):
    def add_nodes(self, names: str) -> None:
        for name in names:
            self.ctl(f"node register {name} --vcpu 16 --memory 16 --disk-gib 10 --label name={name}")

    def join(self, node: str) -> None:
        self.call(self.leader(), "Nodes/JoinNode", v1.JoinNodeRequest(node=node), v1.JoinNodeResponse)

    def shell(self, command: str) -> str:
        path = f"{Path(os.environ['BLIXARDCTL']).absolute().parent}:{os.environ['PATH']}"
        done = subprocess.run(command, shell=True, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=120,
                              env={**os.environ, "PATH": path, "BLIXARD_ENDPOINTS": ",".join(self.addresses)})
        self.assertNotEqual(done.returncode, 2, f"{command}: {done.stdout}")
        return done.stdout

    def follow(self, text: str, part: str = "") -> None:
        """Runs the first command that `text` says to run, which must have `part`."""
        commands = re.findall(r"run (blixardctl [^;\n]*)", text)
        self.assertTrue(commands, text)
        self.assertIn(part, commands[0])
        self.shell(commands[0])

    def unfinished(self) -> list[v1.Operation]:
        return [each for each in self.client.list_operations() if each.state < v1.Operation.SUCCEEDED]

    def is_finished(self) -> bool:
        """Also plays the owner of the nodes, which have no agents."""
        for step in self.client.list_steps():
            if step.awaits_owner:
                self.client.confirm_step(tenant=step.tenant, name=step.vm)
        return not self.unfinished()

    def assert_log_stays(self, seconds: float) -> None:
        before = self.client.get_status().commit_index
        time.sleep(seconds)
        self.assertEqual(self.client.get_status().commit_index, before)


class BlockerTest(AdviceTest):
    def check(self, case: Case, work: str) -> None:
        self.start(1)
        self.add_nodes(case.nodes)
        for command in case.setup:
            self.ctl(command)
        predicted = self.ctl(f"{work} --dry-run", code=1)
        printed = self.ctl(f"{work} --auto-confirm", code=1)
        for text in predicted, printed, *[self.ctl("cluster problems", code=1) for _ in self.unfinished()]:
            self.assertRegex(text, f"{case.warning}[^;]*, run blixardctl [^;]*{re.escape(case.command)}")
        self.assert_log_stays(0.3)
        self.follow(printed, case.command)
        if work == MAINTAIN:
            self.ctl(f"{work} --auto-confirm", "awaiting confirmation")
            self.ctl("maintenance confirm a --auto-confirm")
        eventually(self.is_finished)
        if "stop" not in case.command:
            self.assertEqual(self.client.get_node(name="a").vms, 0)

    def test_printed_command_ends_each_blocker(self) -> None:
        for case in CASES:
            for work in case.works:
                with self.subTest(case=case.name, work=work):
                    self.check(case, work)
                self.doCleanups()

    def test_local_disks_of_a_fenced_host_wait_for_it(self) -> None:
        self.start(1)
        self.add_nodes("ab")
        self.ctl(f"vm create v {SIZE} --node a --local-disks --disk-gib 1")
        self.assertIn("local disks; wait for its host to return\n", self.ctl(FENCE, code=1))
        self.ctl("node unfence a")
        eventually(self.is_finished)
        self.ctl("vm get v", "running")

    def test_step_follows_the_cause_to_the_next_group(self) -> None:
        self.start(1)
        self.add_nodes("ab")
        for command in "group add g --apart node", "group add f --apart name":
            self.ctl(command)
        for name, node in "va", "wb":
            self.ctl(f"vm create {name} {SIZE} --group f --group g --node {node}")
        self.ctl(FENCE, code=1)
        first = self.unfinished()[0].reason
        self.follow(first)
        eventually(lambda: self.unfinished()[0].reason != first)
        self.follow(self.unfinished()[0].reason)
        eventually(self.is_finished)

    def test_removal_of_a_group_names_its_members(self) -> None:
        self.start(1)
        self.add_nodes("a")
        for group, tenant in ("g", "default"), ("shop/own", "shop"), ("g" * 63, "t" * 63):
            self.ctl(f"group add {group} --together node")
            names = [f"{tenant}/{group[-1] * 62}{i}" for i in range(3)]
            for name in names:
                self.ctl(f"vm create {name} --vcpu 1 --memory 1 --group {group.replace('/', ':')}")
            for _ in names:
                if "cannot remove" in (printed := self.shell(f"blixardctl group remove {group}")):
                    self.follow(printed)
            self.shell(f"blixardctl group remove {group}")
            self.assertNotIn(group, self.ctl("group list -o name").split())


class SilentHostTest(AdviceTest):
    def silence(self, *nodes: str) -> None:
        self.client.update_settings(settings={"lease_seconds": 1})
        for node in nodes:
            self.join(node)
        eventually(lambda: f"Silent nodes: {len(nodes)}." in self.shell("blixardctl cluster problems"))

    def await_advice(self, text: str) -> str:
        eventually(lambda: text in self.unfinished()[0].reason)
        eventually(lambda: f"  a: {text}" in self.ctl("cluster problems", code=1))
        return self.unfinished()[0].reason

    def start_drain(self, *flags: str, replicas: int = 1) -> None:
        self.start(replicas, *flags)
        self.add_nodes("abc")
        self.ctl(f"vm create v {SIZE} --node a")
        self.silence("a")
        self.ctl(DRAIN, code=1)

    def test_fence_comes_after_the_power_off(self) -> None:
        self.start_drain()
        reason = self.await_advice("once its host is powered off, run blixardctl node fence a --incarnation ")
        self.assertNotIn("--yes", reason)
        self.assert_log_stays(3)
        self.follow(reason)
        eventually(self.is_finished)
        self.ctl("node fence b", "cuts no power")

    def test_failed_fence_command_puts_the_agent_first(self) -> None:
        self.start_drain("--fence-command=/bin/false")
        self.assertIn("powered off", self.await_advice("its fence command has failed, so repair its agent first"))

    def test_mass_failure_puts_the_network_first(self) -> None:
        self.start_drain()
        self.join("b")
        self.assertIn("powered off", self.await_advice("many nodes have failed, so check the network first"))

    def test_host_that_the_quorum_needs_stays_on(self) -> None:
        self.start_drain(replicas=3)
        own, other = (i for i, address in enumerate(self.addresses, 1) if address != self.leader())
        self.ctl(f"node set a --label blixard/replica={own}")
        self.assertIn("powered off", self.await_advice("its host still answers, so repair its agent first"))
        self.kill(self.addresses[other - 1])
        self.assertNotIn("fence", self.await_advice("the quorum needs its host"))


class SmallSiteTest(AdviceTest):
    def test_drain_warns_if_its_hosts_hold_the_quorum(self) -> None:
        self.start(3)
        self.add_nodes("abcd")
        for replica, node in enumerate("abc", 1):
            self.ctl(f"node set {node} --label blixard/replica={replica}")
        self.ctl("node drain a b --dry-run", "would cost the quorum", "only 1 of 3 voters")
        self.assertNotIn("quorum", self.ctl("node drain a d"))
        self.ctl("node drain b", "powering off node b would cost the quorum")
        self.assertNotIn("quorum", self.ctl("node drain d"))
        self.ctl("node uncordon a b")
        down = next(i for i in range(3) if self.addresses[i] != self.leader())
        self.kill(self.addresses[down])
        eventually(lambda: "quorum" in self.ctl(f"node drain {'abc'[down - 1]} --dry-run"))
        self.assertNotIn("quorum", self.ctl(f"node drain {'abc'[down]} --dry-run"))

    def test_capacity_names_a_loss_that_is_a_mass_failure(self) -> None:
        self.start(1)
        self.add_nodes("abcde")
        self.ctl("node set a b c --label room=large")
        self.ctl("node set d e --label room=small")
        self.assertNotIn("mass failure", self.ctl("cluster capacity --lose room"))  # there are no agents
        for node in "abcde":
            self.join(node)
        self.assertEqual(self.client.check_capacity(label="room").mass_failures, ["large"])
        self.ctl("cluster capacity --lose room", "can absorb", "losing room large would be a mass failure")
        self.assertNotIn("mass failure", self.ctl("cluster capacity"))
