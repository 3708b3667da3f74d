"""One measured round, which is the same for both systems."""
import collections
import time
from collections.abc import Callable, Sequence
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from dataclasses import dataclass
from typing import Protocol

from servers import Servers
from workload import Machine, Workload, verify

IN_FLIGHT = 64
SETTLE_S = 2


class Subject(Protocol):
    """A running cluster that has the workload's nodes."""

    def place(self, vms: Sequence[Machine]) -> None:
        """Sends one create call per VM, and returns when all placements are committed."""

    def generator_cpu_seconds(self) -> float:
        """Returns the CPU time so far of the processes that send the calls."""

    def list_hosts(self) -> dict[str, str]:
        """Returns the name of each VM's node."""


StartSubject = Callable[[Servers, Sequence[Machine]], Subject]


@dataclass(frozen=True)
class Round:
    """CPU times are per placement."""

    placements_per_s: float
    program_cpu_us: dict[str, float]
    generator_cpu_us: float

    @property
    def server_cpu_us(self) -> float:
        return sum(self.program_cpu_us.values())


def call_for_each(call: Callable[[Machine], object], machines: Sequence[Machine]) -> None:
    """Keeps IN_FLIGHT calls in flight, in order. Stops at the first exception and raises it."""
    remaining = collections.deque(machines)

    def work() -> None:
        while True:
            try:
                machine = remaining.popleft()
            except IndexError:
                return
            call(machine)

    with ThreadPoolExecutor(IN_FLIGHT) as pool:
        try:
            for worker in wait([pool.submit(work) for _ in range(IN_FLIGHT)], return_when=FIRST_EXCEPTION).done:
                worker.result()
        finally:
            remaining.clear()


def measure(start: StartSubject, workload: Workload) -> Round:
    """Starts a new cluster, warms it up, times the placements and verifies them."""
    with Servers() as servers:
        servers.create_certificates()
        subject = start(servers, workload.nodes)
        subject.place(workload.warm_up)
        time.sleep(SETTLE_S)

        before = servers.cpu_seconds()
        started, generator_before = time.monotonic(), subject.generator_cpu_seconds()
        subject.place(workload.vms)
        elapsed, generator = time.monotonic() - started, subject.generator_cpu_seconds() - generator_before
        after = servers.cpu_seconds()

        verify(workload, subject.list_hosts())
    count = len(workload.vms)
    return Round(placements_per_s=count / elapsed, generator_cpu_us=generator * 1e6 / count,
                 program_cpu_us={name: (after[name] - before[name]) * 1e6 / count for name in after})
