"""What a tenant's client learns from a real replica. The tests send the agents' reports."""
import itertools
import json
from collections.abc import Iterable
from typing import Any

from blixard import errors, v1
from cluster import LARGE, SMALL, TOKENS, ClusterTest, eventually


class TenantViewTest(ClusterTest):
    def join(self, node: str, templates: Iterable[dict[str, Any]], **host: Any) -> list[v1.HostStatus.Template]:
        """Returns the templates that the cluster has stored."""
        self.client.register_node(name=node, capacity=LARGE)
        request = v1.JoinNodeRequest(node=node, host={"templates": list(templates), **host})
        self.call(self.addresses[0], "Nodes/JoinNode", request, v1.JoinNodeResponse)
        return list(self.client.get_node(name=node).status.host.templates)

    def submit(self, *names: str, **fields: Any) -> list[tuple[int, str]]:
        steps = self.client.submit_vms(vms=[{"name": name, "resources": SMALL} for name in names], **fields).steps
        return [(step.vm_id, step.target) for step in steps]

    def test_preempted_vm_differs_from_a_deleted_one(self) -> None:
        self.start_with_tls()
        (self.files / "token").write_text(TOKENS["tenant:shop"])
        shop = self.connect(tls_ca=self.ca, token_file=self.files / "token", tenant="shop")
        self.client.register_node(name="a", capacity={"vcpu_milli": 2000, "memory_mib": 2048})
        placed = self.submit("deleted", "preempted", tenant="shop", options={"priority": -1, "preemptible": True})
        position = shop.list_vms().applied_index
        shop.delete_vm(name="deleted")
        self.client.submit_vms(vms=[{"name": "db", "resources": {"vcpu_milli": 2000, "memory_mib": 1}}], preempt=True)
        self.client.confirm_step(tenant="shop", name="preempted")
        with shop.watch(after_index=position) as watch:
            changes = [(each.kind, each.vm_name, list(each.details)) for each in itertools.islice(watch, 2)]
        self.assertEqual(changes, [(v1.Change.VM_GONE, "deleted", []),
                                   (v1.Change.VM_GONE, "preempted", [v1.Change.PREEMPTED])])

        vm = shop.get_vm(name="preempted", include_pending=True)
        self.assertEqual((vm.vm_id, vm.status.observed), (placed[1][0], v1.VM_STATE_PENDING))
        self.assertEqual([vm], list(shop.list_pending_vms(name="preempted")))
        self.assertEqual(self.client.get_vm(name="db", include_pending=True), self.client.get_vm(name="db"))
        self.assertRaises(errors.NotFoundError, shop.get_vm, name="preempted")
        self.assertRaises(errors.NotFoundError, shop.get_vm, name="deleted", include_pending=True)
        self.assertRaises(errors.NotFoundError, self.client.get_vm, name="preempted", include_pending=True)

        ctl = f"--tls-ca {self.ca} --tls-cert {self.files}/client.pem --tls-key {self.files}/client.key"
        self.ctl(f"{ctl} watch --tenant shop --after {position} --count 2",
                 "shop/deleted deleted from node a", "shop/preempted preempted from node a")
        self.ctl(f"{ctl} vm get preempted --tenant shop", "pending")

    def test_watch_of_a_tenant_reports_a_silent_node(self) -> None:
        self.start(1)
        self.join("a", [{"name": "t"}])
        self.submit("web", tenant="shop", options={"template_name": "t"})
        position = self.client.list_vms().applied_index
        self.client.update_settings(settings={"lease_seconds": 1})
        # A lowered lease applies to an agent that has heard of it.
        incarnation = self.client.get_node(name="a").status.incarnation
        self.call(self.addresses[0], "Nodes/Heartbeat", v1.HeartbeatRequest(node="a", incarnation=incarnation),
                  v1.HeartbeatResponse)
        eventually(lambda: self.client.get_vm(tenant="shop", name="web").status.HasField("node_state"))
        with self.client.watch(tenant="shop", include_status=True, after_index=position) as watch:
            change = next(watch)
        self.assertEqual((change.kind, change.vm_name), (v1.Change.VM_STATUS, "web"))
        self.assertIn(change.vm_status.node_state, (v1.NodeStatus.SILENT, v1.NodeStatus.UNHEARD))
        self.ctl(f"watch --tenant shop --status --after {position} --count 1", "now starting, node ")

    def test_template_whose_tenants_do_not_fit_permits_all(self) -> None:
        self.start(1)
        thousand = [f"tenant-{i}" for i in range(1000)]
        stored = self.join("a", [{"name": "many", "tenants": thousand}, {"name": "first", "tenants": thousand[:300]},
                                 {"name": "second", "tenants": thousand[:300]},
                                 {"name": "few", "tenants": ["red", "no name", "blue", "red"]}])
        self.assertEqual([list(each.tenants) for each in stored], [[], sorted(thousand[:300]), [], ["blue", "red"]])
        self.ctl("node get a", "few; only for blue, red")
        for tenant in thousand:
            self.client.submit_vms(tenant=tenant, vms=[{"name": "v", "resources": {"vcpu_milli": 1, "memory_mib": 1}}],
                                   options={"template_name": "first" if tenant in stored[1].tenants else "many"})
        for dry_run in False, True:
            with self.assertRaises(errors.UnschedulableError) as refusal:
                self.submit("w", tenant="tenant-300", options={"template_name": "first"}, dry_run=dry_run)
            self.assertIn('no host permits tenant "tenant-300" to use template "first"', str(refusal.exception))
            self.assertEqual(str(refusal.exception).count("tenant-"), 1)

    def test_tenants_leave_a_full_host_record_within_its_limit(self) -> None:
        self.start(1)
        templates = [{"name": f"{i:063}", "prepares": True, "releases": True,
                      "literal_macs": ["02:00:00:00:00:01"] * 2, "tenants": [f"{i:063}"]} for i in range(256)]
        stored = self.join("a", templates, capabilities=["PROGRAMS"], cpu_features=[f"f{i:030}" for i in range(250)])
        self.assertEqual(len(stored), 256)
        self.assertIn(sum(len(each.tenants) for each in stored), range(1, 63))

    def test_refusal_of_a_migrating_vm_says_when_to_retry(self) -> None:
        self.start(1)
        for name in "ab":
            self.client.register_node(name=name, capacity=LARGE)
        self.client.create_vm(name="web", resources=SMALL)
        self.client.migrate_vm(name="web")
        request_id = {"client_id": 7, "sequence": 1}
        for call in (lambda: self.client.delete_vm(name="web", request_id=request_id),
                     lambda: self.client.patch_vm(name="web", resources={"vcpu_milli": 1}),
                     lambda: self.client.restart_vm(name="web")):
            with self.assertRaises(errors.UnsuitableError) as refusal:
                call()
            self.assertGreater(refusal.exception.retry_delay, 0)
            self.assertNotRegex(str(refusal.exception), "operation|abort")
        self.client.confirm_step(name="web")
        with self.assertRaises(errors.UnsuitableError) as refusal:
            self.client.delete_vm(name="web", request_id=request_id)
        self.assertEqual(refusal.exception.retry_delay, 0)
        self.client.delete_vm(name="web")

    def test_retried_submission_names_its_own_vms(self) -> None:
        self.start(1)

        def queued() -> list[tuple[int, str]]:
            return self.submit("q", "r", wait=True, request_id={"client_id": 7, "sequence": 1})

        def direct() -> list[tuple[int, str]]:
            return self.submit("d", "e", request_id={"client_id": 7, "sequence": 2})

        self.assertEqual(queued(), [])
        self.client.register_node(name="a", capacity=LARGE)
        for retry, names in (queued, "qr"), (direct, "de"):
            first = eventually(retry)
            self.assertEqual(first, [(self.client.get_vm(name=name).vm_id, "a") for name in names])
            self.client.delete_vm(name=names[0])
            self.assertEqual(retry(), [(first[0][0], ""), first[1]])
            self.submit(names[0])
            self.assertEqual(retry(), [(first[0][0], ""), first[1]])

    def test_dry_run_lets_a_vm_grow_back_to_the_size_of_its_guest(self) -> None:
        self.start(1)
        self.join("a", [{"name": "t"}])
        self.ctl("tenant set shop --vcpu 4")

        def apply(vcpu: int, flags: str = "", *texts: str, code: int = 0) -> None:
            vm = {"name": "web", "tenant": "shop", "template": "t", "vcpu": vcpu, "memory": 1}
            self.ctl(f"apply -f - {flags}", *texts, code=code, stdin=json.dumps({"name": "app", "vms": [vm]}))

        apply(4)
        apply(1)
        self.assertEqual(self.client.get_tenant(tenant="shop").used.vcpu_milli, 4000)
        for flags in "--dry-run", "":
            apply(5, flags, "quota", code=1)
            apply(4, flags, "1 updated")

    def test_limits_that_equal_the_defaults_leave_no_record(self) -> None:
        self.start(1)
        self.ctl("tenant set trial --max-priority 100 --max-pending 10")
        self.ctl("tenant set trial --max-priority 0")
        self.assertEqual([(each.tenant, each.max_pending) for each in self.client.list_tenant_limits()],
                         [("trial", 10)])
        self.ctl("tenant set trial --max-pending 10000")
        self.ctl("tenant set default --max-pending 200000")  # it no longer follows the cluster's limit
        self.assertEqual([each.tenant for each in self.client.list_tenant_limits()], ["default"])
