"""Threads that run throughout, and record what the cluster says and whether the machine keeps up."""
import contextlib
import re
import time
from collections.abc import Callable
from typing import Any

import blixard
import grpc
from blixard import v1

from .history import History, Kind, Outcome, Span, Status
from .lab.clients import Client, operation
from .lab.cluster import TINY, Cluster
from .lab.replica import Replica
from .lab.site import execute

ELEMENT = "element"  # the set's elements are nodes with this prefix, which works at every feature level
MAX_PAUSE_S = 2
MAX_START_S = 3
READ_TIMEOUT_S = 3
# grpc.health.v1, for which Debian has no Python package.
CHECK_READS = b"\n\x05reads"
SERVING = b"\x08\x01"
BATCHED_CALLS = re.compile(r'^blixard_forwarded_calls_total\{.*mode="batched".*\} (\S+)$', re.MULTILINE)


def add_element(cluster: Cluster, client: Client) -> None:
    name = cluster.unique_name(ELEMENT)
    with operation(cluster.history, Kind.ADD, name):
        client.api.register_node(name=name, capacity=TINY)


def watch_machine(history: History, pause_s: float, work: Callable[[], object], limit_s: float) -> None:
    """Records a stall whenever a round of the pause and the work is late by more than the limit."""
    last = history.now()
    while True:
        time.sleep(pause_s)
        work()
        now = history.now()
        if now - last > pause_s + limit_s:
            history.add(Span(Kind.STALL, "", last + pause_s, now))
        last = now


def watch_for_stalls(cluster: Cluster) -> None:
    """Waking up shows pauses of the machine. It is fast even on a starved one, so a program's start is timed too."""
    def reach_hypervisors() -> None:
        with cluster.site.lock:
            pass

    def start_program() -> None:
        execute(cluster.site.programs.blixardctl, "--version")
    cluster.spawn(lambda: watch_machine(cluster.history, 0.25, reach_hypervisors, MAX_PAUSE_S), awaited=False)
    cluster.spawn(lambda: watch_machine(cluster.history, 4, start_program, MAX_START_S), awaited=False)


class StatusObserver:
    """Adds an element to the set and reads the cluster's status, about once per second."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self._history = cluster, cluster.history
        self._client = Client(cluster.site, timeout_s=2)
        self._released: set[tuple[int, str]] = set()

    def run(self) -> None:
        while True:
            with self._client.attempt():
                self._history.statuses.append(self._read(self._client.api))
                time.sleep(0.8)
            time.sleep(0.2)

    def _read(self, api: blixard.Client) -> Status:
        start = self._history.now()
        add_element(self._cluster, self._client)
        nodes = {node.name: {"state": enum_name(v1.NodeStatus.State, node.status.state),
                             "cordoned": node.traits.cordoned, "in_maintenance": node.status.in_maintenance}
                 for node in api.list_nodes(labels=blixard.selector("host")) if node.status.incarnation}
        vms = {vm.name: describe_vm(vm) for vm in api.list_vms(labels=blixard.selector("guest"))}
        problems = {enum_name(v1.Problem.Kind, problem.kind): {each.name: each.message for each in problem.subjects}
                    for problem in api.list_problems().problems}
        operations = list(api.list_operations(include_finished=True))
        self._record_releases(operations)
        unfinished = [enum_name(v1.Operation.Kind, each.kind) for each in operations
                      if each.state in (v1.Operation.RUNNING, v1.Operation.CANCELLING)]
        replica = api.get_status()
        return Status(start, self._history.now(), replica.term, f"replica-{replica.leader_id}", nodes, vms, problems,
                      unfinished)

    def _record_releases(self, operations: list[v1.Operation]) -> None:
        for each in operations:
            if "disks were released" in each.reason and (each.id, each.subject) not in self._released:
                self._released.add((each.id, each.subject))
                with self._cluster.site.lock:
                    self._cluster.disks.poll()
                    self._history.event(Kind.RELEASED, each.subject)


def enum_name(enum: Any, number: int) -> str:
    """The programs under test may be newer than the client."""
    return str(enum.Name(number) if number in enum.values() else number).removeprefix("VM_STATE_")


def describe_vm(vm: v1.Vm) -> dict[str, Any]:
    return {"identity": f"{vm.name}#{vm.vm_id}", "tenant": vm.tenant, "node": vm.node_name,
            "desired": enum_name(v1.VmState, vm.status.desired), "observed": enum_name(v1.VmState, vm.status.observed),
            "stopped_by_drain": vm.status.stopped_by_drain}


class ReplicaProbe:
    """Acts like a load balancer: asks one replica whether it is ready, and reads the set on the same connection."""

    def __init__(self, cluster: Cluster, replica: Replica) -> None:
        self._history, self._replica = cluster.history, replica
        self._client = Client(cluster.site)

    def run(self) -> None:
        while True:
            with self._client.channel(self._replica.address) as channel:
                while self._probe(channel):
                    time.sleep(1)
            time.sleep(1)

    def count_batched_calls(self) -> None:
        """Shows that the workloads reach the leader through the follower's stream. A restart resets the counter."""
        last = 0
        while True:
            time.sleep(5)
            if match := BATCHED_CALLS.search(self._client.metrics(self._replica.http_address)):
                count = int(float(match[1]))
                if calls := count - last if count >= last else count:
                    self._history.event(Kind.BATCHED, self._replica.name, calls=calls)
                last = count

    def record_lost_data(self) -> None:
        with self._client.channel(self._replica.address) as channel, contextlib.suppress(grpc.RpcError):
            status = channel.unary_unary("/blixard.v1.Cluster/GetStatus")(b"", timeout=READ_TIMEOUT_S)
            if v1.ReplicaStatus.FromString(status).lost_data:
                self._history.event(Kind.LOST_DATA, self._replica.name)

    def _probe(self, channel: grpc.Channel) -> bool:
        check = channel.unary_unary("/grpc.health.v1.Health/Check")
        read = channel.unary_unary("/blixard.v1.Placement/ListNodes", v1.ListNodesRequest.SerializeToString,
                                   v1.ListNodesResponse.FromString)
        with self._history.during(Kind.READ_SET, self._replica.name) as span:
            try:
                span.detail["ready"] = check(CHECK_READS, timeout=READ_TIMEOUT_S) == SERVING
                nodes = read(v1.ListNodesRequest(page_size=10_000), timeout=READ_TIMEOUT_S).nodes
                span.detail.update(outcome=Outcome.OK,
                                   elements=[node.name for node in nodes if node.name.startswith(ELEMENT)])
            except grpc.RpcError as error:
                span.detail.update(outcome=Outcome.FAILED, error=error.details())
        return span.ok
