"""Writes change only the object that was read."""
import contextlib
import os
import pty
import re
import subprocess
import tempfile
import unittest
from collections.abc import Iterator
from typing import Any

from cluster import LARGE, SMALL, ClusterTest
from fake_replica import relay

from blixard import errors, precondition, v1
from blixard._connection import METHODS

RULES = [{"kind": "APART"}]

# Every write to an existing object, by the kind of that object. All objects are named x.
WRITES: dict[str, dict[str, dict[str, Any]]] = {
    "vm": {"UpdateVm": {}, "PatchVm": {}, "SetVmOptions": {}, "SetGuestOptions": {}, "SetCpuFeatures": {"vm": "x"},
           "UnblockVm": {}, "MigrateVm": {}, "RestartVm": {}, "SetVmState": {"desired": "VM_STATE_STOPPED"},
           "ConfirmStep": {}, "SetVmTemplate": {"template_name": "t"}, "DeleteVm": {}},
    "node": {"UpdateNode": {"cordoned": True}, "PatchNode": {}, "SetCpuFeatures": {"node": "x"}, "DrainNode": {},
             "DrainNodes": {"names": ["x"]}, "PauseFencing": {"node": "x"}, "FenceNode": {}, "UnfenceNode": {},
             "FenceNodes": {"nodes": [{"name": "x"}]}, "RebindNode": {"host_id": "0123456789abcdef"}, "RemoveNode": {}},
    "budget": {"SetDisruptionBudget": {"budget": {"group": "x", "max_unavailable": 2}}},
    "shared group": {"SetGroup": {}},
    "group": {"PatchGroup": {"tenant": "x"}, "DeleteGroup": {"tenant": "x"}},
    "tenant": {"SetQuota": {"tenant": "x", "quota": {"vms": 1}}, "PatchTenant": {"tenant": "x"}},
    "limits": {"SetTenantLimits": {"limits": {"tenant": "x", "max_pending": 2}}},
    "pool": {"SetPool": {"capacity": 2}, "DeletePool": {}},
    "settings": {"UpdateSettings": {"settings": {"max_pending": 2}}},
}
CREATIONS = {"RegisterNode", "CreateVm", "PlaceVms", "CreateGroup", "SubmitVms", "SubmitGuests", "AdoptGuest",
             "ReserveCapacity", "StartMaintenance"}
# These name their objects by IDs that are never reused.
BY_ID = {"CancelOperation", "PauseMaintenance", "ConfirmMaintenance", "ApplyPlan", "ReleaseDisks", "ForgetDisks"}
WITHOUT_OBJECT = {"ReleaseRestoredRequests", "InheritOwners"}


class MethodsTest(unittest.TestCase):
    def test_every_write_to_an_existing_object_has_a_tested_precondition(self) -> None:
        writes = {method.name for method in METHODS.values()
                  if "request_id" in method.input_type.fields_by_name and method.containing_service.name != "Nodes"}
        self.assertEqual(writes - CREATIONS - BY_ID - WITHOUT_OBJECT, set().union(*WRITES.values()))


class PreconditionsTest(ClusterTest):
    def setUp(self) -> None:
        self.start(1)
        self.client.register_node(name="x", capacity=LARGE)
        self.create("x")

    def create(self, name: str) -> None:
        self.client.create_vm(name=name, resources=SMALL, labels={"app": "web"})

    def replace(self, name: str) -> None:
        self.client.delete_vm(name=name)
        self.create(name)

    def names(self) -> list[str]:
        return sorted(vm.name for vm in (*self.client.list_vms(), *self.client.list_pending_vms()))

    def get(self, kind: str) -> Any:
        client = self.client
        return {
            "vm": lambda: client.get_vm(name="x"), "node": lambda: client.get_node(name="x"),
            "budget": lambda: next(client.list_disruption_budgets()), "pool": lambda: next(client.list_pools()),
            "shared group": lambda: next(client.list_groups()), "group": lambda: list(client.list_groups())[-1],
            "tenant": lambda: client.get_tenant(tenant="x"), "limits": lambda: next(client.list_tenant_limits()),
            "settings": client.get_settings}[kind]()

    def read(self, kind: str) -> v1.Precondition:
        return precondition(self.get(kind))

    def write(self, method: str, fields: dict[str, Any], expected: v1.Precondition) -> None:
        known = METHODS[method + "Request"].input_type.fields_by_name
        common = {"name": "x", "precondition": expected, "preconditions": [expected]}
        call = getattr(self.client, re.sub("(?<=.)([A-Z])", r"_\1", method).lower())
        call(**fields, **{name: value for name, value in common.items() if name in known})

    @contextlib.contextmanager
    def prompt(self, command: str, code: int) -> Iterator[None]:
        """The block runs while the command waits for its confirmation."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        child = subprocess.Popen([os.environ["BLIXARDCTL"], "--endpoints", self.addresses[0], *command.split()],
                                 stdin=theirs, stdout=theirs, stderr=theirs)
        self.addCleanup(child.kill)
        os.close(theirs)
        shown = b""
        while b'"yes"' not in shown:
            shown += os.read(ours, 4096)
        yield
        os.write(ours, b"yes\n")
        self.assertEqual(child.wait(120), code)

    def create_other_objects(self) -> None:
        self.client.set_group(name="x", rules=RULES)
        self.client.create_group(name="x", tenant="x", rules=[{"kind": "SPREAD"}])
        for call, fields in ((self.client.set_pool, {"name": "x"}),
                             (self.client.set_disruption_budget, {"budget": {"group": "x", "max_unavailable": 1}}),
                             (self.client.set_tenant_limits, {"limits": {"tenant": "x", "max_pending": 1}})):
            call(**fields, precondition={"absent": True})
            self.assertRaises(errors.VersionMismatchError, call, **fields, precondition={"absent": True})

    def test_an_object_without_a_version_gives_a_precondition_that_fails(self) -> None:
        self.create_other_objects()
        for kind, methods in WRITES.items():
            with self.subTest(kind=kind):
                before = self.read(kind)
                read = self.get(kind)
                read.ClearField("version")
                method, fields = next(iter(methods.items()))
                self.assertRaises(errors.VersionMismatchError, self.write, method, fields, precondition(read))
                self.assertEqual(self.read(kind), before)

    def test_every_write_checks_the_id_and_the_version(self) -> None:
        self.create_other_objects()
        for kind, methods in WRITES.items():
            for method, fields in methods.items():
                with self.subTest(method=method):
                    seen = self.read(kind)
                    for field in ("id", "version") if kind in ("vm", "node") else ("version",):
                        other = v1.Precondition(**{field: getattr(seen, field) + 1})
                        self.assertRaises(errors.VersionMismatchError, self.write, method, fields, other)
                    self.assertEqual(self.read(kind), seen)
                    if method in ("UnblockVm", "MigrateVm", "RebindNode"):  # no block, other node or agent
                        self.assertRaises(errors.UnsuitableError, self.write, method, fields, seen)
                    else:
                        self.write(method, fields, seen)
                    if method in ("SetDisruptionBudget", "SetQuota", "SetTenantLimits", "SetPool", "UpdateSettings"):
                        self.assertRaises(errors.VersionMismatchError, self.write, method, fields, seen)
                    if method.startswith(("Delete", "Remove")):
                        self.assertRaises(errors.NotFoundError, self.write, method, fields, seen)

    def test_every_option_is_compared_and_defaults_equal_unset_ones(self) -> None:
        for name, message in (("options", v1.VmOptions), ("guest_options", v1.GuestOptions)):
            for field in message.DESCRIPTOR.fields:
                with self.subTest(field=field.name):
                    other = {name: {field.name: type(field.default_value)(1)}}
                    self.assertRaises(errors.VersionMismatchError, self.client.delete_vm, name="x", precondition=other)
                    self.client.patch_vm(name="x", precondition={name: {field.name: field.default_value}})

    def test_a_deletion_spares_a_vm_that_changed_during_the_prompt(self) -> None:
        with self.prompt("vm delete x --keep-disks", 1):
            self.replace("x")
        self.ctl("vm set x --keep-disks")
        with self.prompt("vm delete x", 1):
            self.ctl("vm set x --keep-disks=false")
        for command in ("vm delete -l app=web", "vm delete x y z"):
            self.create("y")
            self.create("z")
            with self.prompt(command, 1):
                self.replace("x")
                self.ctl("vm set y --label app=db")
            self.assertEqual(self.names(), ["x", "y"])
            with self.prompt("vm delete y --keep-disks", 0):
                self.ctl("vm stop y")  # its state is no part of the precondition

    def test_pending_vms_are_told_apart_and_deleted_before_they_get_room(self) -> None:
        queue = "vm create p --vcpu 64 --memory 1 --queue"
        self.ctl(queue)
        with self.prompt("vm delete p", 1):
            self.ctl("vm delete p")
            self.ctl(queue)
        self.client.patch_vm(name="p", labels={"a": "b"},
                             precondition=precondition(next(self.client.list_pending_vms())))
        with self.prompt("vm delete p", 1):
            self.ctl("vm set p --label a=c")
        with self.prompt("vm delete x p", 0):
            pass
        self.create("x")
        self.ctl(queue)
        self.ctl("vm delete x p")
        self.assertEqual(self.names(), [])

    def test_a_node_that_was_replaced_during_the_prompt_is_left_alone(self) -> None:
        self.client.register_node(name="y", capacity=SMALL)
        for command in ("node remove y", "node fence y", "node fence x y"):
            with self.prompt(command, 1):
                self.client.remove_node(name="y")
                self.client.register_node(name="y", capacity=SMALL)
            self.assertEqual([node.status.state for node in self.client.list_nodes()], [v1.NodeStatus.READY] * 2)

    def test_replay_spares_a_namesake_of_its_vm(self) -> None:
        replaced = []

        def replace_first(method: str) -> None:
            if method == "CreateVm" and not replaced:
                replaced.extend(set(self.names()) - {"x"})
                self.replace(replaced[0])
        trace = self.enterContext(tempfile.NamedTemporaryFile("w"))
        print("vmId,cores,ram,starttime,endtime\n1,1,1,0,1\n2,1,1,2,3", file=trace, flush=True)
        self.addresses = [self.enterContext(relay(self.addresses[0], replace_first))]
        self.ctl(f"replay --trace {trace.name} --format azure-packing --uniform-nodes 1:48:768 --outstanding 1",
                 "was replaced", code=1)
        self.assertCountEqual(self.names(), ["x", *replaced])

    def test_flags_name_the_id_and_the_version(self) -> None:
        old = self.read("vm")
        self.replace("x")
        self.ctl(f"vm delete x --if-id {old.id}", "replaced", code=1)
        self.ctl(f"vm stop x --dry-run --if-version {old.version}", "changed", code=1)
        self.ctl("vm delete x --if-id ''", code=2)
        self.ctl("node drain x --if-id 9", "replaced", code=1)
        self.ctl("cluster settings --max-pending 1 --if-version 9", "changed", code=1)
        self.ctl("vm set -l app=web --priority 1 --keep-disks")  # two writes after one read
        new = self.read("vm")
        self.ctl(f"vm delete x --if-id {new.id} --if-version {new.version}")


class VersionsTest(ClusterTest):
    def test_versions_work_before_the_first_write(self) -> None:
        self.start(1)
        seen = precondition(self.client.get_settings())
        self.client.update_settings(settings={"max_pending": 1}, precondition=seen)
        self.assertRaises(errors.VersionMismatchError, self.client.update_settings, precondition=seen)

    def test_listed_policies_have_versions_and_can_be_set_again(self) -> None:
        self.start(1)
        client = self.client
        client.create_group(name="x", rules=RULES)
        budget = v1.DisruptionBudget(group="x", max_unavailable=1)
        limits = v1.TenantLimits(tenant="x", max_priority=1, max_pending=1)
        for policy, field, listing, write in (
                (budget, "max_unavailable", client.list_disruption_budgets,
                 lambda each, **more: client.set_disruption_budget(budget=each, manifest="m", **more)),
                (limits, "max_pending", client.list_tenant_limits,
                 lambda each, **more: client.set_tenant_limits(limits=each, **more))):
            write(policy)
            edited = next(listing())
            self.assertEqual(getattr(edited, field), 1)
            self.assertNotEqual(edited.version, 0)
            seen = precondition(edited)
            setattr(edited, field, 2)
            write(edited, precondition=seen)
            write(edited)  # its own version is no condition
            self.assertRaises(errors.VersionMismatchError, write, policy, precondition=seen)

    def test_a_retry_is_not_checked_again(self) -> None:
        self.start(1)
        client = self.client
        client.register_node(name="x", capacity=LARGE)
        seen = precondition(client.get_node(name="x"))
        for _ in range(2):
            client.update_node(name="x", cordoned=True, precondition=seen, request_id={"client_id": 1, "sequence": 1})
        self.assertRaises(errors.VersionMismatchError, client.remove_node, name="x", precondition=seen)

    def test_a_precondition_that_cannot_apply_is_refused(self) -> None:
        self.start(1)
        for call, fields in ((self.client.set_pool, {"name": "x", "precondition": {"id": 1}}),
                             (self.client.remove_node, {"name": "x", "precondition": {"options": {}}}),
                             (self.client.delete_vm, {"name": "x", "precondition": {"absent": True}}),
                             (self.client.pause_fencing, {"precondition": {"version": 1}}),
                             (self.client.drain_nodes, {"names": ["x", "y"], "preconditions": [{}]}),
                             (self.client.drain_nodes, {"names": ["x"], "preconditions": [{}] * 6000})):
            self.assertRaises(errors.InvalidArgumentError, call, **fields)

    def test_a_protected_vm_is_deleted_only_after_the_remedy_in_the_error(self) -> None:
        self.start(1)
        self.client.register_node(name="x", capacity=LARGE)
        self.ctl("vm create blue/db --vcpu 1 --memory 1 --protected")
        self.ctl("vm set blue/db --label app=db")
        self.ctl("vm set blue/db --priority -1")
        self.assertRaises(errors.ProtectedError, self.client.delete_vm, name="db", tenant="blue")
        self.ctl("vm delete blue/db --keep-disks", "vm set blue/db --protected=false", code=1)
        self.assertFalse(self.client.get_vm(name="db", tenant="blue").status.guest_options.keep_disks)
        self.ctl("vm get blue/db", "protected")
        self.ctl(self.ctl("vm delete -l app=db --tenant blue", code=1).split("with blixardctl")[1])
        self.ctl("vm delete blue/db")
        self.assertEqual([event.kind for event in self.client.list_events(vm="db", tenant="blue")],
                         [v1.Event.PROTECTED, v1.Event.UNPROTECTED, v1.Event.DELETED])
