"""The scheduler finds the place that exists, and no other."""
from cluster import SMALL, ClusterTest


class SpreadTest(ClusterTest):
    def check_spread_skips_c(self, key, flags=""):
        self.ctl(f"group add w --spread {key}")
        self.ctl(f"vm place w1 w2 w3 w4 --group w {SMALL} {flags}")
        self.assertEqual(self.hosts(), ["a", "a", "b", "b"])
        self.ctl("group violations", "no rules are violated")

    def test_ignores_cordoned_nodes(self):
        self.add_zones("a", "b", "c")
        self.ctl("node cordon c")
        self.check_spread_skips_c("node")

    def test_ignores_tainted_nodes(self):
        self.add_zones("a", "b")
        self.add_node("c", flags="--taint owner=db")
        self.check_spread_skips_c("node")

    def test_ignores_unselected_zones(self):
        self.add_zones("a", "b", "c")
        self.check_spread_skips_c("zone", "--require 'zone in (a,b)'")


class GangTest(ClusterTest):
    def test_tries_other_domains(self):
        self.add_node("small", 8, 32)
        self.add_node("big", 64, 256)
        self.ctl("group add t --together node")
        size = "--group t --vcpu 4 --memory-gib 16"
        self.assertEqual(self.json(f"vm count {size}")["vms"], 16)
        self.ctl(f"vm place t1 t2 t3 --all {size} --dry-run", "placed on big")
        self.ctl(f"vm place t1 t2 t3 --all {size}")
        self.assertEqual(self.hosts(), ["big"] * 3)

    def test_members_of_different_sizes_fit_in_any_order(self):
        self.add_zones("a", "b")
        self.ctl("vm place s1 s2 l1:12:512M l2:12:2 --all --vcpu 4 --memory-gib 1 --label app=x")
        self.assertEqual(self.hosts(), ["a", "a", "b", "b"])
        self.ctl("vm get l1", "12 vCPU, 0.5 GiB memory", "app=x")
        self.ctl("vm get s1", "4 vCPU, 1 GiB memory", "app=x")

    def test_refusal_says_whether_the_search_gave_up(self):
        for number in range(12):
            self.add_node(f"n{number}", 100 + number)
        # No two members share a node, although the total would fit.
        members = " ".join(f"v{number}:{60 + number}:1" for number in range(13))
        self.ctl(f"vm place {members} --all", "placed 0 of 13", "gave up", code=1)
        self.assertNotIn("gave up", self.ctl("vm place x:1:1 y:200:1 --all", code=1))

    def test_rejects_malformed_sizes(self):
        for member in ["v", "v:1", "v:1:", "v:x:1", "v:0:1", "v:1:1X", "v:1:1:1:1"]:
            self.ctl(f"vm place {member}", code=2)

    def test_dry_run_fails_only_if_nothing_fits(self):
        self.add_node("a", 1)
        self.ctl(f"vm place x y {SMALL} --dry-run", "would place 1 of 2")
        self.ctl(f"vm place x y {SMALL} --dry-run --all", "would place 0 of 2", code=1)
        self.assertEqual(self.json("vm place x:2:1 --dry-run", code=1)["no_fit"]["lack_vcpu"], 1)
        self.assertEqual(self.hosts(), [])


class CapacityTest(ClusterTest):
    def test_resize_checks_only_growing_amounts(self):
        self.add_node("a", 8)
        for name in "xy":
            self.ctl(f"vm adopt {name} --node a --vcpu 8 --memory-gib 8")
        self.ctl("vm set y --vcpu 4")
        self.ctl("vm set y --memory-gib 16")
        self.ctl("vm set y --vcpu 5", "insufficient vCPU", code=1)
        self.ctl("tenant set default --vcpu 2")
        self.ctl("vm set x --vcpu 4")
        self.assertEqual(self.node("a")["used"], {"vcpu_milli": 8000, "memory_mib": 24576, "disk_gib": 0})

    def test_one_vm_never_exceeds_the_physical_host(self):
        self.add_node("a", 8, 32, "--overcommit-vcpu 4 --overcommit-memory 1.5")
        self.ctl("vm create v --vcpu 24 --memory-gib 40", code=1)
        self.add_node("big", 64, 256)
        self.ctl("vm create v --vcpu 24 --memory-gib 40", "placed on big")
        self.ctl("vm place x y z --vcpu 8 --memory-gib 16 --node a")
        self.ctl("vm set x --vcpu 9", code=1)

    def test_one_vm_never_exceeds_the_physical_cell(self):
        self.add_node("a", 16, 64, "--numa-cells 2 --overcommit-vcpu 4 --overcommit-memory 1.5")
        for member in ["v:20:40", "v:9:1", "v:1:33"]:
            self.ctl(f"vm place {member} --numa-cells 1", code=1)
        self.ctl("vm place v:8:32 --numa-cells 1")

    def test_host_reservation_is_not_allocatable(self):
        self.add_node("a", 8, 32, "--reserved-vcpu 2 --reserved-memory-gib 4G")
        self.assertRegex(self.ctl("node get a"), "allocatable: +6 vCPU, 28 GiB")
        self.ctl("vm place v:7:1", code=1)
        self.ctl("node set a --reserved-vcpu 0")
        self.assertRegex(self.ctl("node get a"), "allocatable: +8 vCPU, 28 GiB")
        self.ctl("node set a --reserved-vcpu 9", code=2)

    def test_unknown_disk_blocks_nothing_until_its_size_is_set(self):
        self.add_node("a", flags="--disk-unknown")
        self.ctl("vm place v:1:1:10T")
        self.ctl("node list", "10240/unknown")
        self.ctl("node set a --disk-gib 0")
        self.ctl("vm place w:1:1:1", "insufficient disk", code=1)


class SelectorTest(ClusterTest):
    def feasible(self, flags):
        nodes = self.json(f"vm explain new {SMALL} --each-node {flags}")["nodes"]
        return "".join(sorted(node["node_name"] for node in nodes if node["reason"] == "REASON_NONE"))

    def test_comma_means_and(self):
        self.add_zones("a", "b", "c")
        self.ctl(f"vm create e {SMALL} --require 'zone!=a,zone!=b'", "placed on c")
        self.ctl("node set b --label x=y --label z=w --label 'site=Büro, Süd'")
        for selector in ["x=y,z=w", "x in (y),z in (w)", "x = y", 'site="Büro, Süd"']:
            self.assertEqual(self.feasible(f"--require '{selector}'"), "b")
            self.assertEqual(len(self.json(f"node list --label '{selector}'")["nodes"]), 1)

    def test_every_required_selector_needs_one_matching_alternative(self):
        self.add_zones("a", "b", "c")
        either = "--require 'zone=a || zone=b'"
        self.assertEqual(self.feasible(either), "ab")
        self.assertEqual(self.feasible(f"{either} --require zone!=b"), "a")
        self.assertEqual(self.feasible(f"{either} --require 'zone=b || zone=c'"), "b")
        self.ctl(f"vm create v {SMALL}" + f" {either}" * 4, "16 alternatives", code=2)

    def test_effects_are_understood(self):
        self.add_node("a", flags="--taint k=v:NoExecute")
        for toleration in ["k=v:NoSchedule", "k:NoExecute", "k=v", "*"]:
            self.assertEqual(self.feasible(f"--tolerate {toleration}"), "a")
        for toleration in ["k=v:PreferNoSchedule", "k=w:NoSchedule", "k="]:
            self.assertEqual(self.feasible(f"--tolerate {toleration}"), "")

    def test_other_syntax_is_refused(self):
        for flag in ["--require x==a==b", "--prefer a||b", "--tolerate k:Never", "--gpus 0.0001"]:
            self.ctl(f"vm create v {SMALL} {flag}", flag.split()[0], code=2)
        self.ctl(f"node register a {SMALL} --taint a-", "--remove-taint", code=2)
