"""Follows every field of a VM or node through all the mappings that carry it, since a forgotten one is silent.

The tests find the fields by reflection. A new field needs only a valid value in one of the samples.
"""
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterator
from typing import Any

from google.protobuf.json_format import MessageToDict
from google.protobuf.message import Message

from blixard import v1
from cluster import LARGE, SMALL, ClusterTest

ZONE = {"key": "zone", "op": "NOT_IN", "values": ["south"]}
TRAITS = v1.NodeTraits(
    overcommit={"vcpu": 2000, "memory": 1500, "disk": 1250}, others=[{"name": "ports", "amount": 8}],
    cells=[{"vcpu_milli": 32_000, "memory_mib": 32_768}] * 2, gpus=[{"model": "T4", "count": 3}],
    labels={"zone": "north"}, taints=[{"key": "db", "value": "yes", "only_if_need_be": True}],
    reserved={"vcpu_milli": 2000, "memory_mib": 512, "disk_gib": 1}, failed_gpus=[2], tenants=["default"],
    cell_resources=[{"name": "hugepages-2Mi", "amounts": [4096, 4096]}], gpu_cells=[0, 1, 1])
NEEDS = v1.VmNeeds(
    others=[{"name": "ports", "amount": 1}], cells=1, gpus={"count": 1, "share_milli": 500, "models": ["T4"]},
    required=[ZONE], preferred=[{"expression": ZONE, "weight": 5}], policy="most_available", groups=["g"],
    tolerations=[{"key": "db", "value": "yes", "effect": "PREFER_NO_SCHEDULE"}, {"key": "x", "any_value": True}],
    lifetime_s=86_400, alternatives=[{"expressions": [{"key": key, "op": "EXISTS"}]} for key in ("ssd", "zone")],
    pools=[{"name": "licence", "amount": 1}], storage_pool="ceph", gpu_locality="GPU_LOCALITY_REQUIRED",
    huge_page_mib=2)
OPTIONS = v1.VmOptions(priority=-3, preemptible=True, pinned=True, restart_without_fence=True, template_name="debian",
                       eviction="EVICTION_STRATEGY_STOP", protected=True)
GUEST_OPTIONS = v1.GuestOptions(restart_policy="NEVER", keep_disks=True)

# The second sample of each kind has the fields that conflict with the first.
NODES = {"a": TRAITS, "b": v1.NodeTraits(cordoned=True, disk_unknown=True)}
VMS = {"v": NEEDS, "w": v1.VmNeeds(local_disks=True)}
# Manifests leave this state alone.
NOT_EXPORTED = ("cordoned", "failed_gpus", "lifetime_s")


def declared_fields(descriptor: Any) -> Iterator[str]:
    for field in descriptor.fields:
        yield field.full_name
        if field.message_type and not field.message_type.GetOptions().map_entry:
            yield from declared_fields(field.message_type)


def set_fields(message: Message) -> Iterator[str]:
    for field, value in message.ListFields():
        if value:
            yield field.full_name
        if field.message_type and not field.message_type.GetOptions().map_entry:
            for part in [value] if isinstance(value, Message) else value:
                yield from set_fields(part)


def level(field: Any) -> int:
    return field.GetOptions().Extensions[v1.since_level]


def select(message: Message, is_wanted: Callable[[Any], bool]) -> Message:
    return type(message)(**{field.name: value for field, value in message.ListFields() if is_wanted(field)})


class EveryFieldTest(ClusterTest):
    def prepare(self) -> None:
        """Starts a cluster with the objects that the samples refer to."""
        self.start(1)
        self.client.set_pool(name="ceph")
        self.client.set_pool(name="licence")
        self.client.create_group(name="g", rules=[{"kind": "APART"}])

    def register(self, name: str, traits: v1.NodeTraits | None) -> None:
        self.client.register_node(name=name, capacity={**LARGE, "disk_gib": 100 if name == "a" else 0}, traits=traits)

    def create_bare_objects(self) -> None:
        for name in NODES:
            self.register(name, None)
        self.client.submit_vms(vms=[{"name": name, "resources": SMALL, "node": "a"} for name in VMS], stopped=True)

    def assert_samples(self, without: tuple[str, ...] = ()) -> None:
        pairs = [(self.client.get_node(name=name).traits, traits) for name, traits in NODES.items()]
        for traits, _ in pairs:
            traits.labels.pop("apply/manifest", None)
        for name, needs in VMS.items():
            vm = self.client.get_vm(name=name)
            pairs += [(vm.needs, needs), (vm.status.options, OPTIONS), (vm.status.guest_options, GUEST_OPTIONS)]
        for pair in pairs:
            self.assertEqual(*(str(select(each, lambda field: field.name not in without)) for each in pair))

    def restart_from_a_snapshot(self) -> None:
        directory, address = self.enterContext(tempfile.TemporaryDirectory()), self.addresses[0]
        self.ctl(f"backup save {directory}/backup")
        self.kill(address)
        self.ctl(f"backup restore {directory}/backup --to {directory}/data --peer 1={address} --yes")
        command = [word for word in self.replicas[address].args if not word.startswith("--data-dir")]
        self.addCleanup(self.enterContext(subprocess.Popen([*command, f"--data-dir={directory}/data"])).kill)

    def write_and_watch(self, write: Callable[..., object], name: str, **fields: object) -> None:
        with self.client.watch(include_status=True) as changes:
            write(name=name, **fields)
            timeout = threading.Timer(30, changes.close)
            timeout.start()
            self.addCleanup(timeout.cancel)
            change = next((each for each in changes if (each.vm_name or each.node_name) == name), None)
        self.assertTrue(change and (change.details or change.kind == v1.Change.VM_STATUS), (fields, change))

    def test_samples_set_every_field(self) -> None:
        samples = [*NODES.values(), *VMS.values(), OPTIONS, GUEST_OPTIONS]
        self.assertEqual({name for each in samples for name in declared_fields(each.DESCRIPTOR)},
                         {name for each in samples for name in set_fields(each)})

    def test_created_fields_survive_a_snapshot_and_an_export(self) -> None:
        self.prepare()
        for name, traits in NODES.items():
            self.register(name, traits)
        self.client.submit_guests(vms=[{"name": name, "resources": SMALL, "needs": VMS[name]} for name in VMS],
                                  options=OPTIONS, guest_options=GUEST_OPTIONS, stopped=True)
        self.assert_samples()
        self.restart_from_a_snapshot()
        self.assert_samples()
        exported = self.ctl("export")
        for objects_exist in False, True:
            with self.subTest(objects_exist=objects_exist):
                self.prepare()
                if objects_exist:
                    self.create_bare_objects()
                self.ctl("apply -f - --yes", stdin=exported)
                self.assert_samples(without=NOT_EXPORTED)

    def test_each_field_can_be_patched_and_is_watched(self) -> None:
        self.prepare()
        self.create_bare_objects()
        for samples, patch in (NODES, self.client.patch_node), (VMS, self.client.patch_vm):
            for name, sample in samples.items():
                for field, value in MessageToDict(sample, preserving_proto_field_name=True).items():
                    self.write_and_watch(patch, name, **{field: value})
        for name in VMS:
            for field, value in OPTIONS.ListFields():
                if field.name == "template_name":
                    self.write_and_watch(self.client.set_vm_template, name, template_name=value)
                else:
                    self.write_and_watch(self.client.set_vm_options, name, options={field.name: value})
            for field, value in GUEST_OPTIONS.ListFields():
                self.write_and_watch(self.client.set_guest_options, name, guest_options={field.name: value})
        self.assert_samples()

    def test_replacing_writes_keep_exactly_the_fields_that_are_newer_than_they(self) -> None:
        self.start(1)
        for write, argument, since in ((self.client.update_node, "traits", 1),
                                       (self.client.patch_node, "replace_traits", 3)):
            for name, traits in NODES.items():
                self.register(name, traits)
                sent = select(traits, lambda field: field.name in ("cells", "gpus", "cordoned"))
                write(name=name, **{argument: sent})
                sent.MergeFrom(select(traits, lambda field: level(field) > since))
                self.assertEqual(self.client.get_node(name=name).traits, sent, argument)
                self.client.remove_node(name=name)

    def test_other_replaced_messages_have_no_field_that_would_need_keeping(self) -> None:
        for message in v1.Resources, v1.Labels, v1.TenantAmounts, v1.GpuWish, v1.GroupRule, v1.Taint, v1.NumaCell:
            self.assertEqual([field.full_name for field in message.DESCRIPTOR.fields if level(field)], [])

    def test_apply_removes_the_fields_that_a_replacing_write_keeps(self) -> None:
        self.start(1)
        older = select(TRAITS, lambda field: level(field) <= 3)
        self.register("a", older)
        exported = self.ctl("export")
        self.client.patch_node(name="a", replace_traits=TRAITS)
        self.ctl("apply -f - --yes", stdin=exported)
        self.assertEqual(self.client.get_node(name="a").traits, older)
