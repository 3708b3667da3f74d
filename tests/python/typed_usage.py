"""Input for mypy --strict, which also fails if a line marked as a type error is accepted. Never executed."""
from typing import assert_type

from blixard import Client, v1


def use(client: Client) -> None:
    assert_type(client.create_vm(name="a", resources={"vcpu_milli": 1}), v1.VmPlacement)
    assert_type(client.get_node(name="a").capacity.memory_mib, int)
    assert_type(client.count_vms(vm=v1.NewVm()), v1.CountVmsResponse)
    assert_type(client.drain_node(name="a").operation, v1.Operation)
    assert_type(next(client.list_vms(tenant=None)), v1.Vm)
    assert_type(next(client.watch(after_index=1)), v1.Change)
    assert_type(client.patch_vm(next(client.list_vms()), cells=1), v1.VmPlacement)
    client.create_vm(title="a")  # type: ignore[call-overload]
    client.create_vm(name=1)  # type: ignore[call-overload]
    client.get_vm("a")  # type: ignore
