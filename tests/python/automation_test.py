"""Fencing guards, restores and dry runs, through blixardctl and the Python client."""
import threading

from blixard import errors, v1
from cluster import LARGE, SMALL, TOKENS, ClusterTest, eventually


class AutomationTest(ClusterTest):
    def join(self, node):
        self.client.register_node(name=node, capacity=LARGE)
        return self.call(self.leader(), "Nodes/JoinNode", v1.JoinNodeRequest(node=node),
                         v1.JoinNodeResponse).incarnation

    def heartbeat(self, node, incarnation):
        self.call(self.leader(), "Nodes/Heartbeat", v1.HeartbeatRequest(node=node, incarnation=incarnation),
                  v1.HeartbeatResponse)

    def test_first_write_may_need_a_feature_level(self):
        self.start(1)
        self.call(self.leader(), "Placement/RegisterNode",
                  v1.RegisterNodeRequest(name="a", capacity=SMALL, traits={"labels": {"zone": "n"}}),
                  v1.RegisterNodeResponse)

    def test_fence_refuses_a_node_that_sends_heartbeats(self):
        self.start(1)
        incarnation = self.join("a")
        done = threading.Event()

        def send_heartbeats():
            while not done.wait(0.2):
                self.heartbeat("a", incarnation)

        agent = threading.Thread(target=send_heartbeats)
        agent.start()
        try:
            self.ctl("node fence a", "still sends heartbeats", code=1)
        finally:
            done.set()
            agent.join()
        self.ctl("node unfence a", "is not fenced")
        self.ctl("node fence a --force", "node a fenced")

    def test_fence_waits_until_a_heartbeat_of_a_long_lease_is_overdue(self):
        self.start(1)
        self.client.update_settings(settings={"lease_seconds": 51})
        self.heartbeat("a", self.join("a"))
        self.ctl("node fence a", "node a fenced")
        self.assertGreaterEqual(self.client.get_heartbeat(node="a").age_ms, 16_999)

    def test_fence_waits_only_until_the_node_is_silent(self):
        self.start(1)
        self.client.update_settings(settings={"lease_seconds": 2})
        self.join("a")
        self.ctl("node fence a", "node a fenced")

    def test_followers_forward_the_new_methods_and_dry_runs(self):
        self.start(3)
        self.heartbeat("a", self.join("a"))
        for address in self.addresses:
            heard = self.call(address, "Operations/GetHeartbeat", v1.GetHeartbeatRequest(node="a"),
                              v1.GetHeartbeatResponse)
            self.assertTrue(heard.HasField("age_ms"))
            submit = v1.SubmitVmsRequest(dry_run=True, vms=[{"name": "v", "resources": SMALL}])
            self.assertEqual(self.call(address, "Operations/SubmitVms", submit, v1.OperationResponse).steps[0].target,
                             "a")
        self.assertEqual(list(self.client.list_vms()), [])

    def test_fencing_is_paused_and_resumed(self):
        self.start(1)
        self.join("a")
        self.ctl("cluster fencing", "is not paused")
        self.ctl("cluster fencing a --pause", "paused for node a")
        self.client.pause_fencing()
        self.ctl("cluster fencing", "is paused", "paused for node a")
        self.ctl("cluster fencing --resume")
        self.assertFalse(self.client.get_settings().fencing_paused)
        self.ctl("cluster fencing z --pause", "not found", code=1)
        self.ctl("cluster release-restored", "released")

    def test_unknown_guest_is_adopted_under_its_id(self):
        self.start(1)
        self.client.register_node(name="owned", capacity=SMALL)
        self.client.create_vm(name="lost", resources=SMALL)
        self.client.delete_vm(name="lost")
        report = v1.ReportGuestsRequest(node="a", incarnation=self.join("a"), sequence=1, complete=True,
                                        unknown_vms=[1])
        self.call(self.leader(), "Nodes/ReportGuests", report, v1.ReportGuestsResponse)
        adopt = "vm adopt found --node a --vcpu 1 --memory-gib 1 --template t --id"
        self.ctl(f"{adopt} 2", "no unknown guest", code=1)
        self.ctl(f"{adopt} 1", "adopted")
        self.assertEqual(self.client.get_vm(name="found").vm_id, 1)
        self.assertEqual(self.client.get_node(name="a").status.unknown_vms, [])

    def test_uncordon_names_the_drain_that_it_cancels(self):
        self.start(1)
        for node in "ab":
            self.client.register_node(name=node, capacity=SMALL)
        self.client.create_vm(name="v", node="a", resources=SMALL)
        drain = self.client.drain_node(name="a").operation.id
        self.ctl("node uncordon a", f"operation {drain}, is cancelled", "VM v may have moved to b")

    def test_drain_confirms_the_start_that_it_waits_for(self):
        self.start(1)
        for node in "ab":
            self.client.register_node(name=node, capacity=LARGE)
        self.ctl("vm create v --node a --vcpu 1 --memory-gib 1 --template t")
        self.ctl("node drain a --auto-confirm --max-seconds 60")

    def start_unconfirmed_migration(self):
        self.start(1)
        for node in "abc":
            self.client.register_node(name=node, capacity=LARGE)
        self.client.create_vm(name="v", resources=SMALL, node="a")
        self.ctl("vm migrate v --to b", "awaits confirmation")

    def test_fence_names_the_migration_that_holds_up_the_recovery(self):
        self.start_unconfirmed_migration()
        self.ctl("node fence a --yes --max-seconds 20", "migrate v", "vm abort", "vm confirm", code=1)
        self.ctl("vm abort v")
        eventually(lambda: self.client.get_vm(name="v").node_name != "a")

    def test_drain_names_the_migration_of_another_operation(self):
        self.start_unconfirmed_migration()
        self.ctl("node drain a --max-seconds 20", "migrate v", "awaits confirmation and stays active", code=1)
        self.ctl("node drain a --auto-confirm --max-seconds 60")

    def test_pending_vm_is_explained(self):
        self.start(1)
        self.client.register_node(name="a", capacity=SMALL)
        self.client.submit_vms(vms=[{"name": "p", "resources": LARGE}], wait=True)
        self.ctl("vm explain p", "insufficient vCPU")

    def test_tenants_neither_try_adoptions_nor_see_drains(self):
        self.start_with_tls()
        self.client.register_node(name="a", capacity=SMALL)
        (self.files / "token").write_text(TOKENS["tenant:default"])
        tenant = self.connect(tls_ca=self.ca, token_file=self.files / "token")
        with self.assertRaises(errors.PermissionDeniedError):
            tenant.try_vms(batch={"tenant": "default",
                                  "vms": [{"name": "v", "resources": SMALL, "node": "a", "runs": True}]})
        self.client.drain_node(name="a")
        waiting = self.client.submit_vms(vms=[{"name": "p", "resources": LARGE}], wait=True).operation.id
        with tenant.watch(tenant="default", include_status=True, after_index=0) as watch:
            self.assertEqual(next(watch).operation, waiting)
