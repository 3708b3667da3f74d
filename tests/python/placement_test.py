"""Placement, queries, paging and the manual's examples, against a real replica."""
import contextlib
import io
import os
import re
from pathlib import Path
from unittest import mock

from blixard import Client, errors, v1
from cluster import LARGE, SMALL, TINY, ClusterTest


class PlacementTest(ClusterTest):
    def setUp(self):
        self.start(1)
        self.client.register_node(name="n1", capacity=LARGE)

    def test_every_rpc_has_a_method(self):
        called = {method.__name__ for method in vars(Client).values() if callable(method)}
        for module, service in ((v1.placement_pb2, "Placement"), (v1.operations_pb2, "Operations")):
            self.assertEqual(set(module.DESCRIPTOR.services_by_name[service].methods_by_name) - called, set())

    def test_examples_in_the_manual_run(self):
        # tests/manual runs the block that starts with a file name, which needs a host.
        code = "".join(re.findall(r"```python\n(?!# )(.*?)```", Path("docs/python.md").read_text(), re.DOTALL))
        self.enterContext(mock.patch.dict(os.environ, BLIXARD_ENDPOINTS=self.addresses[0]))
        with contextlib.redirect_stdout(io.StringIO()) as output:
            exec(code + "client.close()", {})
        self.assertRegex(output.getvalue(), r"^rack3-a\n112 more VMs fit\nworker-0 was deleted\n0 of 4 nodes fit: ")

    def test_vm_is_created_patched_and_deleted(self):
        placed = self.client.create_vm(name="a", resources=SMALL)
        version = self.client.get_vm(name="a").version
        self.assertEqual(self.client.patch_vm(name="a", if_version=version, labels={"owner": "Zoë"}), placed)
        self.assertEqual(dict(self.client.get_vm(name="a").labels), {"owner": "Zoë"})
        self.assertRaises(errors.VersionMismatchError, self.client.patch_vm, name="a", if_version=version, cells=1)
        self.client.delete_vm(name="a")
        self.assertRaises(errors.NotFoundError, self.client.get_vm, name="a")

    def test_unschedulable_vm_raises_with_the_reasons(self):
        self.client.register_node(name="n2", capacity=LARGE, traits={"reserved": SMALL})
        self.client.create_vm(name="a", resources=SMALL, node="n1")
        with self.assertRaisesRegex(errors.UnschedulableError, "0 of 2 nodes fit: 2 rejected for vcpu") as raised:
            self.client.create_vm(name="b", resources=LARGE)
        self.assertEqual(raised.exception.no_fit.lack_vcpu, 2)
        self.assertRaises(errors.UnschedulableError, self.client.patch_vm, name="a", resources={"vcpu_milli": 65_000})

    def test_rejections_raise_their_exceptions(self):
        self.client.create_vm(name="a", resources=SMALL)
        self.client.set_quota(tenant="full", quota={"vms": 0})
        self.assertRaises(errors.NotEmptyError, self.client.remove_node, name="n1")
        self.assertRaisesRegex(TypeError, "keyword arguments: name", self.client.get_vm, "a")
        for expected, fields in [
            (errors.AlreadyExistsError, {"name": "a"}),
            (errors.InvalidArgumentError, {"name": "not a name"}),
            (errors.GroupNotFoundError, {"needs": {"groups": ["missing"]}}),
            (errors.QuotaExceededError, {"tenant": "full"}),
            (errors.UnsuitableError, {"node": "n1", "runs": True, "needs": {"gpus": {"count": 1}}}),
        ]:
            with self.subTest(fields), self.assertRaises(expected):
                self.client.create_vm(**{"name": "b", "resources": SMALL, **fields})

    def test_oversized_request_is_not_retried(self):
        with self.assertRaises(errors.RpcError) as raised:
            self.client.create_vm(name="a" * 5_000_000)
        self.assertIs(type(raised.exception), errors.RpcError)

    def test_own_request_id_is_idempotent_across_clients(self):
        fields = {"resources": SMALL, "request_id": {"client_id": 7, "sequence": 1}}
        self.assertEqual(self.client.create_vm(name="a", **fields), self.connect().create_vm(name="a", **fields))
        self.assertRaises(errors.RequestIdReusedError, self.client.create_vm, name="b", **fields)

    def test_default_tenant_applies_to_vms_and_queries_but_not_to_groups(self):
        shop = self.client.with_options(tenant="shop")
        shop.set_quota(quota={"vms": 1})
        shop.create_vm(name="a", resources=SMALL)
        self.client.create_vm(name="b", resources=SMALL)
        self.assertEqual([vm.name for vm in shop.list_vms()], ["a"])
        self.assertCountEqual([vm.name for vm in shop.list_vms(tenant=None)], ["a", "b"])
        self.assertEqual(shop.explain_vm(vm={"name": "a"}).placed.tenant, "shop")
        tried = shop.try_vms(batch={"vms": [{"name": "c", "resources": SMALL}]})
        self.assertEqual(tried.vms[0].outcome, v1.VM_OUTCOME_OVER_QUOTA)
        shop.create_group(name="g", rules=[{"kind": "APART"}])
        self.assertEqual([group.tenant for group in shop.list_groups()], [""])

    def test_vms_are_listed_across_pages(self):
        names = [f"vm-{i}" for i in range(250)]
        self.client.place_vms(like={"resources": TINY}, vms=[{"name": name} for name in names])
        self.assertCountEqual([vm.name for vm in self.client.list_vms(page_size=40)], names)

    def test_groups_tenants_and_violations_are_listed_across_pages(self):
        owners = ["", "blue", "red"]
        for tenant in owners:
            self.client.create_group(name="g", tenant=tenant, rules=[{"kind": "APART"}])
            for name in "ab":
                self.client.create_vm(name=name, tenant=tenant, resources=SMALL)
                self.client.patch_vm(name=name, tenant=tenant, groups=["g"])
        self.assertCountEqual([group.tenant for group in self.client.list_groups(page_size=1)], owners)
        self.assertCountEqual([violation.tenant for violation in self.client.list_violations(page_size=1)], owners)
        self.assertEqual([tenant.name for tenant in self.client.list_tenants(page_size=1)], ["blue", "default", "red"])
