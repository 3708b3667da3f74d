"""Violated rules are visible, and tenants do not affect each other."""
from cluster import SMALL, ClusterTest

VIOLATION = "group db violates anti-affinity by zone: 2 members in n"


class ViolationTest(ClusterTest):
    def setUp(self):
        super().setUp()
        self.add_zones("n", "s")
        self.ctl("group add db --apart zone")
        self.ctl(f"vm place x y --group db {SMALL}")

    def check_violates(self, change, repair, violation=VIOLATION):
        self.ctl(change, f"warning: {violation}")
        self.ctl("group list", "1 violated")
        self.ctl("group violations db", violation)
        self.assertNotIn("warning", self.ctl("node set n --label unrelated=1") + self.ctl(repair))
        self.assertEqual(self.json("group violations")["violations"], [])

    def test_relabelling_a_node_warns(self):
        self.check_violates("node set s --label zone=n", "node set s --label zone=s")

    def test_removing_the_topology_label_warns(self):
        self.check_violates("node set s --remove-label zone", "node set s --label zone=s",
                            "group db violates anti-affinity by zone: 1 member on nodes without the label")

    def test_adoption_warns(self):
        self.check_violates(f"vm adopt z --node n --group db {SMALL}", "vm delete z")

    def test_joining_warns(self):
        self.ctl(f"vm create z --node n {SMALL}")
        self.check_violates("vm set z --group db", "vm set z --remove-group db")

    def test_adding_a_rule_warns(self):
        self.check_violates("group set db --together node", "group set db --remove-together node",
                            "group db violates affinity by node")

    def test_changed_rules_apply_to_new_members(self):
        self.ctl(f"vm create z --group db {SMALL}", "group rule", code=1)
        self.ctl("group set db --remove-apart zone", code=2)
        self.ctl("group set db --remove-apart zone --spread zone")
        self.ctl(f"vm create z --group db {SMALL}")


class TenantTest(ClusterTest):
    uses_tls = True

    def test_tenants_manage_their_own_groups(self):
        self.add_zones("a", "b")
        for tenant in ["blue", "red"]:
            self.log_in(tenant)
            self.ctl(f"group add db --apart node --tenant {tenant}", f"group {tenant}/db added")
            self.ctl(f"vm place x y --group db --tenant {tenant} {SMALL}")
        self.assertNotIn("blue", self.ctl("group list --tenant red", "red/db"))
        self.ctl(f"vm create z --group db --tenant red {SMALL}", "group rule", code=1)
        self.ctl(f"vm create z --tenant red {SMALL}")
        self.ctl("vm set z --group db --tenant red", "warning: group red/db violates")
        self.ctl("group set db --tenant blue --spread zone", code=1)
        self.ctl("group add shared --apart node", "set --tenant", code=1)
        for name in "xyz":
            self.ctl(f"vm set {name} --remove-group db --tenant red")
        self.ctl("group remove db --tenant red")

    def test_group_without_a_tenant_is_shared_in_any_context(self):
        self.add_node("a")
        self.ctl("context add shop --tenant blue")
        self.ctl("--context shop group add db --apart node", "group db added")
        self.ctl(f"--context shop vm create v --group db {SMALL}", "blue/v")
        self.ctl("--context shop tenant get", "blue", "1 used")
        self.ctl(f"vm create v --group db --tenant red {SMALL}", "group rule", code=1)

    def test_tolerations_do_not_open_a_reserved_node(self):
        self.add_node("a", flags="--reserved-for blue")
        self.log_in("red")
        self.ctl(f"vm create v --tenant red --tolerate * {SMALL}", "reserved", code=1)
        self.ctl(f"vm adopt v --tenant red --node a {SMALL}", code=1)
        self.log_in("blue")
        self.ctl(f"vm create v --tenant blue {SMALL}", "placed on a")

    def test_tenant_reads_only_its_own_quota(self):
        self.ctl("tenant set blue --vcpu 40")
        self.log_in("blue")
        self.ctl("tenant get blue", "0 used, limit 40")
        for command in ["tenant get red", "tenant list", "tenant set blue --vcpu 80"]:
            self.ctl(command, code=1)

    def test_tenant_watches_from_now(self):
        self.add_node("a", 1000, 1000)
        self.log_in("blue")
        watch = self.begin("watch --tenant blue --count 1")
        for number in range(1000):
            if watch.poll() is None:
                self.ctl(f"vm create v{number} --tenant blue {SMALL}")
        self.finish(watch, "VM blue/v")
