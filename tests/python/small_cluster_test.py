"""The default policy, nodes without an agent and the advice for full nodes, through blixardctl and the client."""
from blixard import v1
from cluster import ClusterTest, eventually


class SmallClusterTest(ClusterTest):
    def add_nodes(self, names: str) -> None:
        for name in names:
            self.ctl(f"node register {name} --vcpu 8 --memory 8")

    def join(self, node: str) -> int:
        request = v1.JoinNodeRequest(node=node, host={"templates": [{"name": "t"}]})
        return self.call(self.leader(), "Nodes/JoinNode", request, v1.JoinNodeResponse).incarnation

    def test_default_policy_scores_only_vms_without_one(self) -> None:
        self.start(1)
        self.add_nodes("ab")
        self.ctl("cluster settings --default-policy random", code=2)
        self.ctl("cluster settings --default-policy most_available")
        self.ctl("vm create first --vcpu 2 --memory 2", "placed on a")
        self.ctl("vm create packed --vcpu 2 --memory 2 --policy balanced", "placed on a")
        self.ctl("vm create spread --vcpu 2 --memory 2", "placed on b")
        self.assertEqual(self.client.get_vm(name="spread").needs.policy, "")
        self.ctl("vm get spread", "most_available (the cluster's default)")
        exported = self.ctl("export", "default_policy: most_available")
        self.assertEqual(exported.count(" policy: "), 1)
        self.assertIn(" policy: balanced", exported)

    def test_explicit_balanced_differs_only_from_another_default(self) -> None:
        self.start(1)
        self.add_nodes("a")
        manifest = "vms: [{name: web, vcpu: 1, memory: 1%s}]"
        self.ctl("apply -f -", stdin=manifest % ", policy: balanced")
        self.ctl("diff -f -", stdin=manifest % "")
        self.client.update_settings(settings={"default_policy": "MOST_AVAILABLE"})
        self.ctl("diff -f -", "policy", stdin=manifest % "", code=1)
        self.ctl("apply -f -", stdin=manifest % "")
        self.assertEqual(self.client.get_vm(name="web").needs.policy, "")

    def test_refused_growth_names_a_node(self) -> None:
        self.start(1)
        self.add_nodes("ab")
        for name in "x", "y":
            self.ctl(f"vm create {name} --vcpu 1 --memory 4 --node a")
        self.ctl("vm set x --memory 6", "vm migrate x --to b", code=1)
        self.assertNotIn("migrate", self.ctl("vm set x --memory 9", code=1))
        self.ctl("vm set x --pinned")
        self.assertNotIn("migrate", self.ctl("vm set x --memory 6", code=1))

    def test_every_policy_prefers_a_node_with_an_agent(self) -> None:
        self.start(1)
        self.add_nodes("abc")
        self.join("c")
        rows = self.ctl("node list").splitlines()[1:]
        self.assertEqual([row.endswith("agent") for row in rows], [False, False, True])
        for policy in "balanced", "most_available", "round_robin", "random":
            self.ctl(f"vm create {policy} --vcpu 1 --memory 1 --template t --policy {policy}")
            self.assertEqual(self.client.get_vm(name=policy).node_name, "c")
        self.ctl("cluster capacity", "4 VM(s) would fit only nodes without an agent")

    def test_listing_marks_the_vms_of_a_silent_node(self) -> None:
        self.start(1)
        self.add_nodes("a")
        self.ctl("vm create web --vcpu 1 --memory 1")
        self.assertNotIn("silent", self.ctl("vm list"))
        self.client.update_settings(settings={"lease_seconds": 1})
        self.join("a")
        eventually(lambda: ", node silent" in self.ctl("vm list"))

    def test_heartbeat_has_the_term_on_every_replica(self) -> None:
        self.start(3)
        self.add_nodes("a")
        request = v1.HeartbeatRequest(node="a", incarnation=self.join("a"))
        for address in self.addresses:
            eventually(lambda: self.call(address, "Nodes/Heartbeat", request, v1.HeartbeatResponse).term
                       == self.client.get_status().term)
