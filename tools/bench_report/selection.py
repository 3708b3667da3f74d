"""The results that the manual shows.

A row gets a baseline only if that is another project's program, a published result, a proven bound or the best simple
alternative. Keep the rows that Blixard loses. The versions in the labels are those of Debian 12, except Kubernetes'.
"""

import re
from dataclasses import replace

from .charts import Chart
from .results import Result, Run, find, find_suffixes
from .tables import Bound, Measured, Published, Row

ETCD = Measured("etcd 3.4", "etcd put")
KUBERNETES = Measured("Kubernetes 1.34", "Kubernetes tuned")
C_RAFT = Measured("C-raft 0.15", "C-raft 0.15")
PREPACKED = Measured("pre-packed", "C-raft 0.15, pre-packed")
BEST_FIT = Measured("best fit", "best fit")
BEST_MOVE = Measured("best single move", "best single move")
LRU = Measured("LRU with a mutex", "mutex LRU")
COPYING = Measured("without", "no checkpoints")
NO_LOG = Measured("limit 0", "no kept log")
LRU_HITS = Measured("LRU", "LRU")
MIMALLOC = Measured("mimalloc 2.0", "mimalloc")
UNPOOLED = Measured("without pools", "naive, counted")

PLACEMENT_PREFIX = "remove + place, "
PLUGIN_WORKLOADS = ("custom_score", "cached_plugin", "cached_plugin_distinct")


def built_in_times(runs: list[Run]) -> dict[str, float]:
    return {name: find(runs, PLACEMENT_PREFIX + name)[1]["value"]
            for name in find_suffixes(runs, PLACEMENT_PREFIX) if name not in PLUGIN_WORKLOADS}


class SlowestWorkload(Row):
    """Its subject is completed with the name of the built-in workload that took longest."""

    def find(self, runs: list[Run]) -> tuple[Run, Result]:
        times = built_in_times(runs)
        return find(runs, self.subject + max(times, key=lambda name: times[name]))


CREATE = Row("Create a VM, 64 calls in flight", "CreateVm, 64 in flight", ETCD)
PLACE = Row("Remove and place a VM, 100,000 mixed nodes", "remove + place, hosts_azure_zones")
SLOWEST = SlowestWorkload("The slowest built-in workload", PLACEMENT_PREFIX)
HUAWEI = Row("VMs placed, of 4,998 in Huawei's trace C1", "VMs placed, Huawei C1", BEST_FIT)
COMMITS = [
    Row("Raft commits over TCP, 1 in flight", "Raft commits, TCP, 1 in flight", C_RAFT),
    Row("64 in flight", "Raft commits, TCP, 64 in flight", C_RAFT),
    Row("512 in flight", "Raft commits, TCP, 512 in flight", C_RAFT),
    Row("The machine's CPU time per commit", "Raft commits, TCP, 512 in flight, machine's CPU per commit", C_RAFT),
]
POOL = Row("Fill a pooled request that owns strings", "pooled request with three strings and a vector", MIMALLOC)
ALLOCATIONS = [
    Row("Create 1,000 proposals", "proposal creation, 1000 proposals", UNPOOLED),
    Row("Schedule 100 VMs, apart from storing them", "scheduling of 100 VMs, beyond the stored state", UNPOOLED),
    Row("Serialize 100 log entries", "serialization of a batch of 100 entries", UNPOOLED),
]


def with_cpu(row: Row) -> Row:
    return replace(row, cpu_subject=f"{row.subject}, replicas' CPU per call")


# By the name in a page's <!-- bench:NAME -->.
TABLES = {
    "headlines": [*ALLOCATIONS, POOL, *COMMITS, PLACE, SLOWEST, HUAWEI, CREATE],
    "service": [
        with_cpu(Row("Create a VM, 1 call in flight", "CreateVm, 1 in flight", ETCD)),
        with_cpu(CREATE),
        Row("Their p99 latency", "CreateVm, 64 in flight, p99", ETCD),
        with_cpu(Row("Through a follower", "CreateVm, 64 in flight, through a follower")),
        with_cpu(Row("With mutual TLS", "CreateVm, 64 in flight, mutual TLS")),
        with_cpu(Row("Linearizable read, 64 in flight", "GetVm, 64 in flight", Measured(ETCD.label, "etcd range"))),
        Row("`PlaceVms`, batches of 1,000", "PlaceVms, batches of 1000"),
        Row("Create and delete, 100,000 nodes", "create + delete, five dashboards open, 100,000 nodes"),
    ],
    "agents": [
        Row("Memory of all replicas, per agent", "10000 agents, memory of all replicas per agent"),
        Row("Until all are heard after the leader's loss", "10000 agents, until all are heard after a leader's loss"),
        Row("After a follower's loss", "10000 agents, until all are heard after a follower's loss"),
    ],
    "kubernetes": [
        Row("Placements", "placements, Blixard", KUBERNETES),
        Row("Servers' CPU time per placement", "server CPU per placement, Blixard", KUBERNETES),
    ],
    "scheduler": [
        PLACE,
        SLOWEST,
        Row("With an uncached custom score", "remove + place, custom_score"),
        Row("By measured load", "remove + place by measured load, 100000 nodes"),
        Row("State per node, without its name", "a node in the applied state, excluding its name"),
        Row("The leader's plan per node, without its name", "a node in a leader's plan, excluding its name"),
        Row("State per VM, without its name", "a VM, excluding its name"),
    ],
    "quality": [
        Row("Servers needed, Azure `bernoulli_0`", "servers for Azure bernoulli_0", BEST_FIT),
        Row("Servers needed, Azure `batched_0`", "servers for Azure batched_0", BEST_FIT),
        HUAWEI,
        Row("GPUs allocated, Alibaba's default list", "GPUs allocated, openb default at 130 %",
            Published("FGD, as published", 95.39)),
    ],
    "operations": [
        Row("Empty nodes after 600 moves, state W", "empty nodes, W, 600 moves", Bound("optimum")),
        Row("Large VMs that fit after 150 moves, state H", "large VMs that fit, H, 150 moves", Bound("upper bound")),
        Row("Load deviation after 600 moves, state F", "load deviation, F, 600 moves", Bound("lower bound")),
        Row("Preemption, mean", "preemption among 100,000 nodes, mean"),
        Row("Preemption, longest", "preemption among 100,000 nodes, max"),
    ],
    "balancer": [
        Row("Overloaded node samples", "balancer: overloaded node samples", BEST_MOVE),
        Row("Moves a day", "balancer: moves a day", BEST_MOVE),
    ],
    "raft": [
        *COMMITS,
        Row("The processes' CPU time", "Raft commits, TCP, 512 in flight, CPU per commit", C_RAFT),
        Row("p99 at 512 in flight", "Raft commits, TCP, 512 in flight, p99", C_RAFT),
        Row("512 in flight", "Raft commits, TCP, 512 in flight", PREPACKED),
        Row("64 in flight at a follower", "Raft commits, TCP, at a follower, 64 in flight",
            Measured("at the leader", "at the leader")),
        Row("64 threads in `ProposeAndWait`", "Raft commits, TCP, 64 blocking callers", C_RAFT),
        Row("10,000 random arrivals/s, p50", "Raft commits, TCP, 10000 random arrivals/s, p50", C_RAFT),
        Row("Their p99", "Raft commits, TCP, 10000 random arrivals/s, p99", C_RAFT),
        Row("p99 latency during a snapshot at 80 MiB/s", "p99 latency during a snapshot at 80 MiB/s"),
        Row("1,000 idle groups, CPU per process", "1000 groups: idle CPU per process"),
        Row("1,000 idle groups, memory per group", "1000 groups: resident memory per idle group"),
    ],
    "checkpoints": [
        Row("Snapshot bytes per byte", "SQLite: snapshot bytes per byte", COPYING),
        Row("Retry terms", "SQLite: snapshot bytes per byte, retry terms"),
        Row("One-shot clients", "SQLite: snapshot bytes per byte, one-shot clients"),
        Row("Restart CPU", "SQLite: restart CPU", COPYING),
        Row("At 204 MiB", "SQLite: restart CPU, a tenth of the size", COPYING),
        Row("At 204 MiB, every 64 MiB", "SQLite: restart CPU, checkpoints every 64 MiB"),
        Row("Peak RSS", "SQLite: peak memory, restart and overwrites", COPYING),
        Row("Catch-up: leader's RSS", "SQLite: catch-up, leader's peak memory", COPYING),
        Row("Member's RSS", "SQLite: catch-up, new member's peak memory", COPYING),
        Row("Write p99", "SQLite: catch-up, p99 of writes", COPYING),
    ],
    "lagging": [
        Row("Joining: copies", "SQLite: copies for a new member at 4 MiB/s", NO_LOG),
        Row("Final lag", "SQLite: that member's final lag", NO_LOG),
        Row("Leader's RSS", "SQLite: leader's peak memory while it joins"),
        Row("Returning: copies", "SQLite: copies after missing half the size", NO_LOG),
        Row("Leader's RSS", "SQLite: leader's peak memory in that absence"),
        Row("Healthy: leader's bytes written per byte", "SQLite: bytes written per byte, healthy member", NO_LOG),
    ],
    "memory": [
        POOL,
        Row("Acquire and release a plain object", "pool acquire + release, 1 thread", MIMALLOC),
        Row("On the 32nd thread, `kHeap` pool of 256", "pool of 256, on the 32nd thread", MIMALLOC),
        Row("Released on another thread", "pool acquire, release on another thread", MIMALLOC),
        Row("String pool hit", "string pool hit, 1000 names of 9 to 16 bytes",
            Measured("Abseil 20220623, unlocked", "absl::flat_hash_set, no lock")),
        Row("Against a thread-safe set", "string pool hit, 1000 names of 9 to 16 bytes",
            Measured("Abseil with a mutex", "absl::flat_hash_set, mutex")),
        Row("`FlatMap` insertion", "FlatMap build, per element, numbers",
            Measured("Abseil 20220623", "absl::flat_hash_map")),
        Row("`ArcCache` hit", "ArcCache of 100 numbers, 0 % misses", LRU),
        Row("`ArcCache` miss", "ArcCache of 100 numbers, 100 % misses", LRU),
        Row("Beside 128 sleeping readers", "ArcCache miss beside 128 sleeping threads",
            Measured("alone", "without them")),
        Row("Hit ratio, Zipf 0.99", "ArcCache hit ratio, zipf 0.99", LRU_HITS),
        Row("Only recent keys", "ArcCache hit ratio, moving window", LRU_HITS),
        Row("Tracker with sampled call sites", "tracker with sampled call sites"),
    ],
    "allocations": ALLOCATIONS,
}


def both_sides(runs: list[Run], subject: str, baseline: Measured) -> list[float]:
    _, result = find(runs, subject, baseline.peer)
    if result["peer_value"] is None:
        raise ValueError(f'"{subject}" has no value for the baseline "{baseline.peer}"')
    return [result["value"], result["peer_value"]]


def placement_chart(runs: list[Run]) -> Chart:
    times = {name: [time] for name, time in built_in_times(runs).items()}
    return Chart("Remove and place a VM among 100,000 nodes, by workload (lower is better)", "us",
                 dict(sorted(times.items(), key=lambda item: item[1])))


RAFT_LOADS = ("1 in flight", "64 in flight", "512 in flight", "4 KiB, 64 in flight")
TCP_BARS = [Row(load, f"Raft commits, TCP, {load}", C_RAFT) for load in RAFT_LOADS]
GRPC_BARS = [Row(load, f"Raft commits, gRPC, {load}") for load in RAFT_LOADS]
CACHE_BARS = [Row(load, f"ArcCache of 100 names, {load}", LRU) for load in (
    "0 % misses", "10 % misses", "100 % misses", "0 % misses, 2 threads", "10 % misses, 2 threads")]


def raft_chart(runs: list[Run]) -> Chart:
    rates = {tcp.label: both_sides(runs, tcp.subject, C_RAFT) + [grpc.find(runs)[1]["value"]]
             for tcp, grpc in zip(TCP_BARS, GRPC_BARS)}
    return Chart("Synced commits on three processes (higher is better)", "thousand/s", rates,
                 ("Blixard, TCP", C_RAFT.label, "Blixard, gRPC"))


def cache_chart(runs: list[Run]) -> Chart:
    return Chart("A cache lookup with a string key (lower is better)", "ns",
                 {row.label: both_sides(runs, row.subject, LRU) for row in CACHE_BARS}, ("ArcCache", LRU.label))


CHARTS = {
    "docs/bench_placement.svg": placement_chart,
    "docs/bench_raft.svg": raft_chart,
    "docs/bench_cache.svg": cache_chart,
}


def match_published_rows() -> str:
    """Returns a regular expression for the results that a table or chart shows, as bench/wanted_rows.h takes it."""
    rows = [row for table in TABLES.values() for row in table] + TCP_BARS + GRPC_BARS + CACHE_BARS
    built_in_workloads = f"{re.escape(PLACEMENT_PREFIX)}(?!(?:{'|'.join(PLUGIN_WORKLOADS)})$).+"
    return "|".join(dict.fromkeys([built_in_workloads, *(each for row in rows for each in row.match_results())]))
