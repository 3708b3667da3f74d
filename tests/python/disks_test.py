"""Disks in the API and blixardctl. The tests play the agent."""
import itertools
from typing import Any
from urllib.request import ProxyHandler, build_opener

import grpc
from blixard import Client, errors, v1
from cluster import LARGE, TINY, TOKENS, ClusterTest, eventually


class DisksTest(ClusterTest):
    def as_agent(self, method: str, **fields: Any) -> Any:
        request = getattr(v1, f"{method}Request")(node="a", **fields)
        response = self.channel.unary_unary(f"/blixard.v1.Nodes/{method}")(request.SerializeToString(), timeout=60)
        return getattr(v1, f"{method}Response").FromString(response)

    def add_host(self, credentials: grpc.ChannelCredentials | None = None) -> None:
        self.channel = self.enterContext(grpc.secure_channel(self.addresses[0], credentials) if credentials
                                         else grpc.insecure_channel(self.addresses[0]))
        self.client.update_settings(settings={"lease_seconds": 3600})  # the tests send no heartbeats
        self.client.register_node(name="a", capacity=LARGE)
        host = {"capabilities": ["PROGRAMS"], "templates": [{"name": "t", "prepares": True, "releases": True}]}
        self.incarnation = self.as_agent("JoinNode", host=host).incarnation
        self.sequence = itertools.count(1)

    def follow(self) -> None:
        running = {"state": "VM_STATE_RUNNING", "prepared": True, "disks": {"size_gib": 7, "location": "/d\x1b"}}
        removed = {"state": "VM_STATE_STOPPED", "released": True}
        self.as_agent("ReportGuests", incarnation=self.incarnation, sequence=next(self.sequence), guests=[
            {"vm_id": each.vm.vm_id, "generation": each.generation, **(running if each.action == each.RUN else removed)}
            for each in self.as_agent("ListAssignments", incarnation=self.incarnation).assignments])

    def keep(self, tenant: str) -> int:
        self.client.submit_guests(tenant=tenant, vms=[{"name": "v", "resources": TINY}],
                                  options={"template_name": "t"}, guest_options={"keep_disks": True})
        self.follow()
        vm = self.client.get_vm(tenant=tenant, name="v")
        self.assertEqual(vm.status.disks.size_gib, 7)
        self.client.delete_vm(tenant=tenant, name="v")
        self.follow()
        eventually(lambda: list(self.client.list_disks(vm_id=vm.vm_id, states=["KEPT"])))
        return vm.vm_id

    def connect_as(self, role: str) -> Client:
        (self.files / role).write_text(TOKENS[role])
        return self.connect(tls_ca=self.ca, token_file=self.files / role)

    def test_refusal_names_the_kept_disks_that_cause_it(self) -> None:
        self.start(1)
        self.add_host()
        for diskless in "b", "c":  # theirs is the most common reason
            self.client.register_node(name=diskless, capacity=LARGE, traits={"labels": {"edge": ""}})
        self.ctl("pool set san --capacity 10 --default-storage --nodes '!edge'")
        self.ctl("vm create v --vcpu 1 --memory 1 --disk 7 --template t --keep-disks")
        self.follow()
        self.ctl("vm set v --memory 2", "only at its next start")
        self.assertNotIn("warning", self.ctl("vm set v --label x=y"))
        self.ctl("vm delete v")
        self.follow()
        [disks] = eventually(lambda: list(self.client.list_disks(states=["KEPT"])))
        create = "vm create w --vcpu 1 --memory 1 --disk 7"
        self.assertNotIn("kept", self.ctl("vm create w --vcpu 999 --memory 1", code=1))
        for _ in "the pool is full", "the quota is":
            for command in create, f"{create} --template t", f"{create} --dry-run", "apply -f -":
                self.ctl(command, "v (ID 1, 7 GiB)", "disk forget", code=1,
                         stdin="vms: [{name: w, vcpu: 1, memory: 1, disk: 7}]")
            self.ctl("pool set san --capacity 100")
            self.ctl("tenant set default --disk 10")
        self.client.forget_disks(disks)
        self.ctl(create)

    def start_with_tenants(self, *flags: str) -> None:
        self.start_with_tls(*flags)
        self.add_host(grpc.ssl_channel_credentials(
            *((self.files / name).read_bytes() for name in ("replica-ca.pem", "client.key", "client.pem"))))

    def test_operator_can_allow_forgetting_to_tenants(self) -> None:
        self.start_with_tenants("--tenant-disk-forget")
        self.connect_as("tenant:shop").forget_disks(vm_id=self.keep("shop"))
        self.assertFalse(list(self.client.list_disks(states=["KEPT"])))

    def test_only_operators_forget_disks_by_default(self) -> None:
        self.check_only_operators_forget()

    def test_operator_can_deny_forgetting_to_tenants(self) -> None:
        self.check_only_operators_forget("--no-tenant-disk-forget")

    def check_only_operators_forget(self, *flags: str) -> None:
        self.start_with_tenants(*flags)
        first, second = self.keep("shop"), self.keep("shop")
        tenant = self.connect_as("tenant:shop")
        self.assertRaisesRegex(errors.PermissionDeniedError, "role operator", tenant.forget_disks, vm_id=first)
        tenant.release_disks(vm_id=second)
        self.client.forget_disks(tenant="shop", vm_id=first)
        self.assertFalse(list(self.client.list_disks(states=["KEPT"])))

    def test_kept_disks_are_shown_until_they_are_forgotten(self) -> None:
        self.start(1)
        self.add_host()
        kept = self.keep("shop")
        self.assertEqual(self.client.get_tenant(tenant="shop").used.disk_gib, 7)
        url = f"http://{self.http[self.leader()]}/metrics"
        eventually(lambda: b"\nblixard_kept_disks 1\n" in build_opener(ProxyHandler({})).open(url).read())
        self.ctl(f"disk release {kept} --dry-run", "its disks were released")
        self.ctl(f"disk forget {kept} --dry-run", "nothing was changed")
        self.assertNotIn("\x1b", self.ctl("disk list", "shop/v", "kept"))
        self.ctl(f"disk forget {kept} --tenant other", "not found", code=1)
        for words in ("forget 0", "forget v", "release", "list --state lost"):
            self.ctl(f"disk {words}", code=2)
        self.ctl(f"disk forget {kept}", "forgotten")
        self.ctl("events --vm shop/v", "disks kept", "disks forgotten")
        self.assertEqual(list(self.client.list_disks()), [])

    def test_moving_a_stopped_vm_does_not_move_its_disks(self) -> None:
        self.start(1)
        self.add_host()
        self.ctl("vm create v --vcpu 1 --memory-gib 1 --template t")
        self.follow()
        self.ctl("vm stop v")
        self.follow()
        self.client.register_node(name="b", capacity=LARGE)
        self.ctl("vm migrate v --to b", "succeeded")
        self.ctl("disk list", "reached from a")

    def test_exceeded_quota_refuses_a_disk_without_a_size(self) -> None:
        self.start(1)
        self.add_host()
        self.ctl("tenant set shop --disk-gib 5")
        kept = self.keep("shop")
        create = "vm create --tenant shop --vcpu 1 --memory-gib 1"
        self.ctl(f"{create} next --template t", "used 7 GiB, limit 5 GiB", code=1)
        self.ctl(f"{create} diskless")
        waiting = self.client.submit_vms(tenant="shop", vms=[{"name": "next", "resources": TINY}],
                                         options={"template_name": "t"}, wait=True)
        self.ctl(f"disk forget {kept}")
        self.client.wait(waiting)

    def test_tenant_ends_only_its_own(self) -> None:
        self.start_with_tenants("--tenant-disk-forget")
        foreign, own = self.keep("shop"), self.keep("default")
        tenant, viewer = self.connect_as("tenant:default"), self.connect_as("viewer")
        self.assertEqual([each.vm_id for each in tenant.list_disks()], [own])
        for method in ("release_disks", "forget_disks"):
            self.assertRaises(errors.NotFoundError, getattr(tenant, method), vm_id=foreign)
            self.assertRaises(errors.PermissionDeniedError, getattr(tenant, method), vm_id=foreign, tenant="shop")
            self.assertRaises(errors.PermissionDeniedError, getattr(viewer, method), vm_id=own)
        release = tenant.release_disks(vm_id=own)
        self.follow()
        tenant.wait(release)
        self.assertEqual(release.operation.vm_id, own)
        self.assertEqual([each.state for each in viewer.list_disks()], [v1.Disks.KEPT, v1.Disks.RELEASED])

    def test_pages_have_every_vm_once(self) -> None:
        self.start(1)
        self.add_host()
        self.keep("shop")
        for batch in range(5):
            self.client.submit_vms(vms=[{"name": f"v{batch}-{i}", "resources": TINY} for i in range(201)],
                                   options={"template_name": "t"})
        self.assertEqual([each.vm_id for each in self.client.list_disks()], list(range(1, 1007)))
