"""Makes a write conditional on what was read, and checks that here if the cluster is too old for it."""
import copy
import hashlib
from collections.abc import Callable
from typing import Any

import grpc
from google.protobuf.message import Message

from . import errors, v1
from ._listing import Listing
from .v1 import placement_pb2

_Object = (v1.Vm | v1.Node | v1.Group | v1.Tenant | v1.Pool | v1.DisruptionBudget | v1.TenantLimits
           | v1.GetSettingsResponse)
_Call = Callable[[Any, Any], Any]  # takes a request and the type of its response

# Marks a version that this module has computed. Those of servers have 53 bits.
_CLIENT_VERSION_BIT = 1 << 63
_SPEC_FIELDS = frozenset(("resources", "needs", "labels", "capacity", "traits", "rules", "quota", "selector",
                          "overcommit", "default_storage", "max_unavailable", "max_priority", "max_pending",
                          "settings"))
# With access control, a server denies a method that it does not know.
_UNKNOWN_METHOD = (errors.LevelTooLowError, errors.PermissionDeniedError)


def precondition(read: _Object) -> v1.Precondition:
    """Returns the `precondition` with which a write fails unless its object is still as it was `read`.

    The write then raises VersionMismatchError, or NotFoundError if the object is gone. Below feature level 6, the
    client reads the object again just before it writes, which leaves a short race.
    """
    result = v1.Precondition(version=read.version or _hash_spec(read))
    if isinstance(read, v1.Node):
        result.id = read.node_id
    if isinstance(read, v1.Vm):
        result.MergeFrom(v1.Precondition(id=read.vm_id, operation=0 if read.vm_id else read.status.operation,
                                         options=read.status.options, guest_options=read.status.guest_options))
        # A listing of pending VMs omits their needs and labels.
        if read.status.observed == v1.VM_STATE_PENDING and not read.needs.ByteSize() and not read.labels:
            result.version = read.version
    return result


class Rechecker:
    """Stands in for the check of a cluster below feature level 6. Thread-safe."""

    def __init__(self) -> None:
        self._cluster_checks = False

    def prepare(self, request: Any, call: _Call) -> None:
        """If the cluster would not check the preconditions of `request`, checks and removes them."""
        several = getattr(request, "preconditions", None)
        if not several and not (hasattr(request, "precondition") and request.precondition.ByteSize()):
            return
        self._cluster_checks = self._cluster_checks or _checks_preconditions(call)
        # No server can check a version of this module.
        if self._cluster_checks and (several or not request.precondition.version & _CLIENT_VERSION_BIT):
            return
        if several:
            _recheck_nodes(request, call)
            return
        current = _read_object(request, call)
        _compare(request.precondition, current)
        if self._cluster_checks and current is not None and current.version:
            request.precondition.version = current.version  # so that nothing can change before the write
            return
        if hasattr(request, "if_version") and not request.precondition.version & _CLIENT_VERSION_BIT:
            request.if_version = request.if_version or request.precondition.version
        request.ClearField("precondition")


def _checks_preconditions(call: _Call) -> bool:
    options = v1.DeleteVmRequest.DESCRIPTOR.fields_by_name["precondition"].GetOptions()
    try:
        level = call(v1.GetFeatureLevelRequest(), v1.GetFeatureLevelResponse).feature_level
    except _UNKNOWN_METHOD:
        return False
    return bool(level >= options.Extensions[placement_pb2.since_level])


def _hash_spec(read: Message) -> int:
    spec = copy.deepcopy(read)
    for field, value in read.ListFields():
        if field.name not in _SPEC_FIELDS or (isinstance(value, Message) and not value.ByteSize()):
            spec.ClearField(field.name)
    digest = hashlib.sha256(spec.SerializeToString(deterministic=True)).digest()
    return int.from_bytes(digest[:8], "big") | _CLIENT_VERSION_BIT


def _recheck_nodes(request: Any, call: _Call) -> None:
    names = request.names if hasattr(request, "names") else [node.name for node in request.nodes]
    if len(names) != len(request.preconditions):
        raise errors.InvalidArgumentError(f"preconditions: want 0 or {len(names)}, got {len(request.preconditions)}",
                                          grpc.StatusCode.INVALID_ARGUMENT)
    for name, expected in zip(names, request.preconditions):
        _compare(expected, _read_node(name, call))
    request.ClearField("preconditions")


def _compare(expected: v1.Precondition, current: Any) -> None:
    if current is None:
        if expected.absent:
            return
        raise errors.NotFoundError("the object of the precondition no longer exists", grpc.StatusCode.NOT_FOUND)
    if expected.version & _CLIENT_VERSION_BIT:  # the first read had no version
        current = copy.deepcopy(current)
        current.ClearField("version")
    actual = precondition(current)
    if any(_normalize(value) != _normalize(getattr(actual, field.name)) for field, value in expected.ListFields()):
        raise errors.VersionMismatchError("the object has changed or was replaced since it was read; read it again",
                                          grpc.StatusCode.ABORTED)


def _normalize(value: object) -> object:
    """An option that is set to its default equals an unset one."""
    return {field.name: each for field, each in value.ListFields() if each} if isinstance(value, Message) else value


def _read_object(request: Any, call: _Call) -> Any:
    """Returns the object that the write names. If there is none, returns None or raises NotFoundError."""
    policies = v1.ListPoliciesRequest(with_versions=True)
    match request:
        case v1.SetDisruptionBudgetRequest(budget=budget):
            return _search(call, policies, "budgets", tenant=budget.tenant, group=budget.group)
        case v1.SetTenantLimitsRequest(limits=limits):
            return _search(call, policies, "limits", tenant=limits.tenant or "default")
        case v1.UpdateSettingsRequest():
            return call(v1.GetSettingsRequest(), v1.GetSettingsResponse)
        case v1.SetQuotaRequest() | v1.PatchTenantRequest():
            return _read_tenant(request.tenant or "default", call)
        case v1.SetGroupRequest() | v1.PatchGroupRequest() | v1.DeleteGroupRequest():
            owner = getattr(request, "tenant", "")
            return _search(call, v1.ListGroupsRequest(tenant=owner or None), "groups", tenant=owner, name=request.name)
        case v1.SetPoolRequest() | v1.DeletePoolRequest():
            return _search(call, v1.ListPoolsRequest(), "pools", name=request.name)
        case v1.SetCpuFeaturesRequest(vm=vm) if vm:
            return _read_vm(request.tenant, vm, call)
        case v1.SetCpuFeaturesRequest() | v1.PauseFencingRequest():
            return _read_node(request.node, call)
    if hasattr(request, "tenant"):
        return _read_vm(request.tenant, request.name, call)
    return _read_node(request.name, call)


def _search(call: _Call, request: Any, field: str, **key: str) -> Any:
    response_type = getattr(v1, request.DESCRIPTOR.name.replace("Request", "Response"))
    listing: Listing[Any] = Listing(request, lambda page: call(page, response_type), field)
    return next((each for each in listing if all(getattr(each, name) == value for name, value in key.items())), None)


def _read_node(name: str, call: _Call) -> Any:
    try:
        return call(v1.GetNodeRequest(name=name), v1.GetNodeResponse).node
    except _UNKNOWN_METHOD:
        return _search(call, v1.ListNodesRequest(), "nodes", name=name)


def _read_tenant(name: str, call: _Call) -> Any:
    try:
        return call(v1.GetTenantRequest(tenant=name), v1.GetTenantResponse).tenant
    except _UNKNOWN_METHOD:
        return _search(call, v1.ListTenantsRequest(), "tenants", name=name) or v1.Tenant()


def _read_vm(tenant: str, name: str, call: _Call) -> Any:
    # The queue comes first, because a VM may leave it between the two reads.
    try:
        pending = _search(call, v1.ListPendingVmsRequest(tenant=tenant, name=name), "vms")
    except _UNKNOWN_METHOD:
        pending = None
    return pending or call(v1.GetVmRequest(tenant=tenant, name=name), v1.GetVmResponse).vm
