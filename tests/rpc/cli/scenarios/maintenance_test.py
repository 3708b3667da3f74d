"""Draining and fencing several nodes, and what listings and watches show meanwhile."""
from cluster import SMALL, ClusterTest


class MaintenanceTest(ClusterTest):
    def setUp(self):
        super().setUp()
        self.add_zones("a", "b", "c")

    def node_of(self, vm):
        return self.json(f"vm get {vm}")["vm"]["node_name"]

    def test_nodes_are_drained_together(self):
        self.ctl(f"vm create u --node a {SMALL}")
        self.ctl(f"vm create v --node b {SMALL}")
        self.ctl("cluster settings --migrations-per-cluster 1")
        self.ctl("node drain a b --dry-run", "migrate u from a to c")
        self.ctl("node drain a b c --dry-run", "would not succeed", code=1)
        self.ctl("node drain a missing", "not found", code=1)
        drained = self.json("node drain b a --auto-confirm")["operations"]
        self.assertEqual([(each["subject"], each["state"]) for each in drained],
                         [("b", "SUCCEEDED"), ("a", "SUCCEEDED")])
        self.assertEqual([self.node_of("u"), self.node_of("v")], ["c", "c"])

    def test_nodes_are_fenced_together(self):
        self.ctl(f"vm create u --node a {SMALL}")
        self.ctl("node fence a b --incarnation 1", "single node", code=2)
        self.ctl("node fence a b", "2 nodes fenced")
        self.assertEqual(self.node_of("u"), "c")

    def test_rollout_warns_until_a_node_has_the_replica_label(self):
        warning = "warning: no node has the label blixard/replica"
        self.ctl("maintenance start --all-nodes --dry-run", warning)
        self.assertIn("operation", self.json("maintenance start --nodes zone=a --dry-run"))
        self.ctl("maintenance start --nodes zone=a", warning)
        self.ctl("maintenance confirm a")
        self.ctl("node set c --label blixard/replica=1")
        self.assertNotIn("warning", self.ctl("maintenance start --nodes zone=b"))

    def test_migrating_members_count_once(self):
        self.ctl("group add t --together node")
        self.ctl(f"vm place x y --group t {SMALL}")
        self.ctl("vm migrate x --no-wait")
        self.assertEqual(self.json("group list")["groups"][0]["members"], 2)
        self.assertEqual(self.json("group violations")["violations"], [])

    def test_watch_shows_the_state_at_each_entry(self):
        self.ctl(f"vm create w --node a {SMALL}")
        start = self.json("vm list")["applied_index"]
        self.ctl("vm migrate w --to b --auto-confirm")
        first_entry = self.ctl(f"watch --status --after {start} --count 3")
        self.assertIn("VM w changed status; now migrating", first_entry)
        self.assertIn("now running, 0 of 1 done", first_entry)

    def test_pending_vm_is_resized(self):
        self.ctl("vm create big --vcpu 4000 --memory-gib 1 --queue")
        self.ctl("vm set big --label app=db", "updated")
        operation = self.json("vm get big")["vm"]["status"]["operation"]
        self.ctl("vm set big --vcpu 1", "updated")
        self.ctl(f"operation wait {operation}", "succeeded")
        self.assertEqual(self.json("vm get big")["vm"]["labels"], {"app": "db"})
