"""Lists the objects of a cluster, and compares them with those that an earlier release listed.

Objects have keys such as "node a" or "vm blue/web", and are the JSON form of their messages. A release knew fewer
fields than today's programs, so a field counts only if some expected object of its kind has it.

As a program, it prints the expected contents of the cluster at the given address, for a new release's folder.
"""
import fnmatch
import json
import re
import sys
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import grpc
from google.protobuf import json_format
from google.protobuf.message import Message

import blixard
from blixard import v1
from blixard._connection import METHODS

Objects = dict[str, Any]
Fields = dict[str, Any]  # by path, e.g. "needs.required[0].key"

# For each kind: the method, the field of its response, and the name of an object.
_LISTINGS = {
    "node": ("ListNodes", "nodes", "{0.name}"),
    "vm": ("ListVms", "vms", "{0.tenant}/{0.name}"),
    "pending": ("ListPendingVms", "vms", "{0.tenant}/{0.name}"),
    "group": ("ListGroups", "groups", "{0.tenant}/{0.name}"),
    "violation": ("ListViolations", "violations", "{0.tenant}/{0.group} {0.rule.kind}"),
    "tenant": ("ListTenants", "tenants", "{0.name}"),
    "limits": ("ListPolicies", "limits", "{0.tenant}"),
    "budget": ("ListPolicies", "budgets", "{0.tenant}/{0.group}"),
    "pool": ("ListPools", "pools", "{0.name}"),
    "disks": ("ListDisks", "disks", "{0.vm_id}"),
    "operation": ("ListOperations", "operations", "{0.id}"),
    "step": ("ListSteps", "steps", "{0.tenant}/{0.vm}"),
    "event": ("ListEvents", "events", "{0.id}"),
}
_OPTIONS: dict[str, dict[str, Any]] = {
    "ListOperations": {"include_finished": True},
    "ListViolations": {"tenant": "blue"},
}

# Wording, times, and what only the leader knows.
_NOT_REPLICATED = {
    "age_seconds", "applied_index", "blocked", "blocked_vm", "message", "outdated", "reason", "refused_host_id",
    "remaining_seconds", "reserve_memory_mib", "reserve_vcpu_milli", "unmet_constraint", "version", "violated_rules"}

# A restore cancels operations and awaits the hosts' reports, which changes states, bookings and assignments.
_VM_SPEC = ("name", "tenant", "vm_id", "resources", "needs", "labels", "manifest", "status.desired", "status.options",
            "status.guest_options", "status.has_user_data", "status.disks", "status.pinned_by", "status.protected_by",
            "status.disks_kept_by")
_KEPT_BY_A_RESTORE = {
    "settings": ("settings", "owner_id", "inherited_owner_ids", "failover_reserve_set_by"),
    "node": ("name", "node_id", "capacity", "traits", "manifest", "status.host_id"),
    "vm": (*_VM_SPEC, "node_id", "node_name", "cells", "gpus"),
    "pending": _VM_SPEC,
    "group": ("rules",),
    "tenant": ("quota",),
    "limits": ("max_priority", "max_pending"),
    "budget": ("max_unavailable", "set_by"),
    "pool": ("selector", "capacity", "overcommit", "default_storage"),
    "disks": ("tenant", "vm", "template_name", "requested_gib", "reported_gib", "pool", "node", "local", "location"),
}


def as_dict(message: Message) -> dict[str, Any]:
    return json_format.MessageToDict(message, preserving_proto_field_name=True)


def call(channel: grpc.Channel, request: Message) -> Any:
    """Makes one attempt at the method that takes `request`. Raises grpc.RpcError."""
    method = METHODS[request.DESCRIPTOR.name]
    invoke = channel.unary_unary(f"/{method.containing_service.full_name}/{method.name}",
                                 type(request).SerializeToString, getattr(v1, method.output_type.name).FromString)
    return invoke(request, timeout=60)


def kind_of(key: str) -> str:
    return key.split()[0]


def list_objects(channel: grpc.Channel, kinds: Iterable[str]) -> Objects:
    """Returns the objects of these kinds, from the state of the replica behind `channel`."""
    found: Objects = {}
    for kind in set(kinds) - {"assignment"}:
        if kind == "settings":
            found["settings cluster"] = as_dict(call(channel, v1.GetSettingsRequest(consistency=v1.CONSISTENCY_STALE)))
            continue
        method, field, name = _LISTINGS[kind]
        request = getattr(v1, f"{method}Request")(consistency=v1.CONSISTENCY_STALE, **_OPTIONS.get(method, {}))
        for each in blixard.Listing[Any](request, lambda page: call(channel, page), field):
            found[f"{kind} {name.format(each)}"] = _summarize_event(each) if kind == "event" else as_dict(each)
    return found


def _summarize_event(event: Message) -> str:
    return " ".join(value for field, value in as_dict(event).items() if field not in ("id", "message"))


def add_details(channel: grpc.Channel, objects: Objects, expected: Objects) -> None:
    """Reads each node and VM singly whose expected status has more fields than a listing shows."""
    for key, listed in objects.items():
        kind = kind_of(key)
        if kind not in ("node", "vm") or "status" not in expected.get(key, {}):
            continue
        if flatten(expected[key]["status"]).keys() <= flatten(listed.get("status", {})).keys():
            continue
        names = {field: listed[field] for field in ("name", "tenant") if field in listed}
        request = (v1.GetNodeRequest if kind == "node" else v1.GetVmRequest)(consistency=v1.CONSISTENCY_STALE, **names)
        listed["status"] = as_dict(getattr(call(channel, request), kind).status)


def list_assignments(call_leader: Callable[[Message], Any], nodes: Iterable[str]) -> Objects:
    """Returns the orders for the agents of these nodes, with the user data of the guests that are to run."""
    found: Objects = {}
    for node in nodes:
        incarnation = call_leader(v1.GetNodeRequest(name=node)).node.status.incarnation
        response = call_leader(v1.ListAssignmentsRequest(node=node, incarnation=incarnation))
        for order in response.assignments:
            fields = found[f"assignment {node}/{order.vm.name}"] = as_dict(order)
            if order.has_user_data and order.action == v1.Assignment.RUN:
                fields |= as_dict(call_leader(v1.GetUserDataRequest(node=node, vm_id=order.vm.vm_id)))
    return found


def flatten(value: Any, path: str = "") -> Fields:
    """Returns the scalars of a JSON value, and the length of each list."""
    if isinstance(value, dict):
        parts = [flatten(each, f"{path}.{name}" if path else name) for name, each in value.items()]
    elif isinstance(value, list):
        parts = [{f"{path}.length": len(value)}, *(flatten(each, f"{path}[{i}]") for i, each in enumerate(value))]
    else:
        return {path: value}
    return {name: each for part in parts for name, each in part.items()}


def _field_of(key: str, path: str) -> tuple[str, str]:
    return kind_of(key), re.sub(r"\[\d+]", "", path)


def _is_unsettled(key: str, value: Any, patterns: Iterable[str]) -> bool:
    names = [re.split("[ /]", key)[-1]]
    if isinstance(value, dict):
        names += [value.get("subject", ""), value.get("vm", "")]
    return any(fnmatch.fnmatchcase(name, pattern) for name in names for pattern in patterns)


def differences(expected: Objects, actual: Objects, unsettled: Iterable[str] = ()) -> Iterator[str]:
    """Describes each missing object, unexpected object and changed field. Events may have been added.

    An expected field that is None may have any value. `unsettled` has glob patterns for names. Such objects may have
    been added, and may have more than the expected fields.
    """
    wanted = {key: flatten(value) for key, value in expected.items()}
    known = {_field_of(key, path) for key, fields in wanted.items() for path in fields}
    for key, value in actual.items():
        if key not in expected and kind_of(key) != "event" and not _is_unsettled(key, value, unsettled):
            yield f"{key} is unexpected"
    for key, want in wanted.items():
        if key not in actual:
            yield f"{key} is missing"
            continue
        got = flatten(actual[key])
        added = [path for path in got.keys() - want.keys() if _field_of(key, path) in known]
        if added and _is_unsettled(key, actual[key], unsettled):
            added = []
        for path in sorted([*want, *added]):
            is_recorded = path not in want or want[path] is not None
            if is_recorded and want.get(path) != got.get(path):
                yield f"{key}: {path}: want {want.get(path)!r}, got {got.get(path)!r}"


def kept_by_a_restore(objects: Objects) -> Objects:
    """Returns the objects and fields that a cluster must have after a restore of their backup."""
    kept = {key: value for key, value in objects.items() if kind_of(key) == "event"}
    for key, value in objects.items():
        if paths := _KEPT_BY_A_RESTORE.get(kind_of(key)):
            kept[key] = {name: each for name, each in value.items() if name in paths}
            if status := {name: each for name, each in value.get("status", {}).items() if f"status.{name}" in paths}:
                kept[key]["status"] = status
    return kept


def _replicated_part(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _replicated_part(each) for name, each in value.items() if name not in _NOT_REPLICATED}
    return [_replicated_part(each) for each in value] if isinstance(value, list) else value


def record(channel: grpc.Channel) -> str:
    """Returns the text of a cluster's JSON file, with one object on each line."""
    voters = list(call(channel, v1.GetStatusRequest()).members.voters)
    objects = _replicated_part(list_objects(channel, ["settings", *_LISTINGS]))
    lines = ",\n".join(f'"{key}": {json.dumps(objects[key], separators=(",", ":"))}' for key in sorted(objects))
    return f'{{\n"about": "",\n"voters": {voters},\n"objects": {{\n{lines}\n}}\n}}'


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        sys.exit("Usage: PYTHONPATH=python/src python3 tests/stored_data/contents.py HOST:PORT")
    with grpc.insecure_channel(sys.argv[1], [("grpc.enable_http_proxy", 0)]) as replica:
        print(record(replica))
