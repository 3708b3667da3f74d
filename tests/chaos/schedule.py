"""Draws a schedule from a seed.

This is swarm testing: each seed enables only a few kinds of fault and workload. With all of them enabled, the cluster
would never be calm for long enough to miss a time bound.
"""
import dataclasses
import math
import random
from typing import Any

from . import faults, workloads  # noqa: F401 (they register their classes)
from .activity import FAULTS, WORKLOADS
from .lab.cluster import Layout

HOSTS = 8
WARM_UP_S = 2  # after the first VMs have started
FREQUENT_SNAPSHOTS = ["--snapshot-entries=200", "--retained-log-mib=0"]


@dataclasses.dataclass(frozen=True, order=True)
class Injection:
    at_s: float
    fault: str
    seconds: float
    seed: int


@dataclasses.dataclass(frozen=True)
class Schedule:
    seed: int
    seconds: int
    layout: Layout
    workloads: dict[str, int]  # the seed of each
    injections: list[Injection]

    @classmethod
    def from_json(cls, stored: dict[str, Any]) -> "Schedule":
        return cls(stored["seed"], stored["seconds"], Layout(**stored["layout"]), stored["workloads"],
                   [Injection(**each) for each in stored["injections"]])

    def __str__(self) -> str:
        fence = "blixard-fence" if self.layout.uses_blixard_fence else "a plain fence command"
        lines = [f"seed {self.seed}: {self.seconds} s of {', '.join(self.workloads)}, with {fence}"]
        lines += [f"{each.at_s:7.1f}  {each.fault} for {each.seconds:.1f} s" for each in self.injections]
        return "\n".join(lines)


def draw(seed: int, seconds: int, only_faults: list[str] | None = None,
         only_workloads: list[str] | None = None) -> Schedule:
    """Each kind has its own random stream, so adding or leaving out a kind does not change the others' injections."""
    def stream(name: str) -> random.Random:
        return random.Random(f"{seed} {name}")

    if only_faults is None:
        # Weighted sampling without replacement: the kinds whose exponential clocks ring first.
        ranked = sorted(FAULTS, key=lambda name: stream(f"rank {name}").expovariate(FAULTS[name].weight))
        only_faults = ranked[:stream("count").randint(3, 6)]
    if only_workloads is None:
        only_workloads = [name for name, kind in WORKLOADS.items() if stream(f"enable {name}").random() < kind.chance]
    enabled = {*only_workloads, *(need for name in only_faults for need in FAULTS[name].needs)}
    injections = [each for name in set(only_faults) for each in draw_injections(stream(name), name, seconds)]
    return Schedule(seed, seconds, draw_layout(stream("layout"), uses_blixard_fence=seed % 2 == 1),
                    {name: stream(name).getrandbits(32) for name in sorted(enabled)}, sorted(injections))


def draw_layout(rng: random.Random, uses_blixard_fence: bool) -> Layout:
    busy = rng.sample(range(HOSTS), 3)
    weight = rng.choice([1, 4, 8])
    return Layout(rng.getrandbits(32), [weight if index in busy else 1 for index in range(HOSTS)],
                  rng.choice([[], busy, rng.sample(range(HOSTS), 3)]), rng.choice([40, 100]),
                  rng.choice([[], FREQUENT_SNAPSHOTS]), uses_blixard_fence)


def draw_injections(rng: random.Random, name: str, seconds: int) -> list[Injection]:
    fault = FAULTS[name]
    injections = []
    for _ in range(rng.randint(1, fault.limit * math.ceil(seconds / 90))):
        duration = min(rng.uniform(*fault.duration_s), seconds - WARM_UP_S)
        latest = max(WARM_UP_S, seconds - duration - fault.aftermath_s)
        injections.append(Injection(round(rng.uniform(WARM_UP_S, latest), 1), name, round(duration, 1),
                                    rng.getrandbits(32)))
    return injections
