"""The base classes of faults and workloads. Defining a subclass adds it to the schedules."""
import contextlib
import functools
import random
import re
from typing import ClassVar

from blixard import errors

from .history import Kind
from .lab.clients import Client
from .lab.cluster import Cluster
from .lab.host import Host
from .lab.replica import Replica

FAULTS: dict[str, type["Fault"]] = {}
WORKLOADS: dict[str, type["Workload"]] = {}


class Skipped(Exception):
    """The activity is impossible at the moment."""


class Activity:
    """Runs in a thread of its own. The first line of a subclass's docstring appears in `tools/chaos --list`."""

    name: ClassVar[str]
    role: ClassVar[str] = "operator"

    def __init_subclass__(cls) -> None:
        cls.name = re.sub(r"\B([A-Z])", r"-\1", cls.__name__).lower()

    def __init__(self, cluster: Cluster, seed: int) -> None:
        self.cluster, self.site, self.history = cluster, cluster.site, cluster.history
        self.random = random.Random(seed)
        self.cleanup = contextlib.ExitStack()  # unwinds after a fault, and after each step of a workload

    @functools.cached_property
    def client(self) -> Client:
        return Client(self.site, self.role)

    def sleep(self, seconds: float) -> bool:
        """Returns false, and early, once healing has begun."""
        return not self.cluster.healing.wait(seconds)

    def claim(self, resource: str) -> None:
        """Skips this activity if another has claimed the resource."""
        with self.site.lock:
            if resource in self.cluster.claims:
                raise Skipped(f"{resource} is in use")
            self.cluster.claims.add(resource)
        self.cleanup.callback(self.cluster.claims.remove, resource)

    def pick_host(self) -> Host:
        return self.random.choices(self.cluster.hosts, self.cluster.layout.host_weights)[0]

    def pick_busy_host(self) -> Host:
        """The fault of an empty host rarely matters."""
        return max(self.pick_host(), self.pick_host(), key=lambda host: min(len(host.hypervisor.guests), 2))

    def pick_replica(self, leader_chance: float = 0.5) -> Replica:
        """Picks by role, since the seed does not determine which replica leads."""
        leader = self.history.statuses[-1].leader
        replicas = sorted(self.cluster.replicas, key=lambda replica: replica.name != leader)
        return replicas[0] if self.random.random() < leader_chance else self.random.choice(replicas[1:])


class Fault(Activity):
    duration_s: ClassVar[tuple[float, float]] = (5, 35)  # the range from which the schedule draws
    aftermath_s: ClassVar[float] = 0  # for which the schedule should go on after it
    limit: ClassVar[int] = 3  # injections per 90 s
    weight: ClassVar[float] = 1  # relative chance that a schedule has it
    needs: ClassVar[tuple[str, ...]] = ()  # workloads without which its effect would not show

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        FAULTS[cls.name] = cls

    def __init__(self, cluster: Cluster, seed: int, seconds: float) -> None:
        super().__init__(cluster, seed)
        self.seconds = seconds
        self._deadline = self.history.now() + seconds

    def inject(self) -> None:
        """Causes the fault, calls `hold`, and repairs it."""
        raise NotImplementedError

    def hold(self, at_most_s: float = float("inf")) -> bool:
        """Waits until the fault should end. Returns true if `at_most_s` has passed before that."""
        remaining = self._deadline - self.history.now()
        return self.sleep(min(remaining, at_most_s)) and at_most_s < remaining

    def run(self) -> None:
        with self.history.during(Kind.FAULT, self.name) as span, self.cleanup:
            try:
                self.inject()
            except (Skipped, errors.BlixardError) as reason:
                span.detail["skipped"] = str(reason)


class Workload(Activity):
    pause_s: ClassVar[tuple[float, float]] = (1, 10)  # before each step
    chance: ClassVar[float] = 0.35  # that a schedule has it

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        WORKLOADS[cls.name] = cls

    def prepare(self) -> None:
        """Runs before the schedule begins."""

    def step(self) -> None:
        """An error of the cluster ends only this step."""
        raise NotImplementedError

    def run(self) -> None:
        while self.sleep(self.random.uniform(*self.pause_s)):
            if self.cluster.have_agents_joined():
                with self.client.attempt(), self.cleanup, contextlib.suppress(Skipped):
                    self.step()
