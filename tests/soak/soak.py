"""Runs placements, drains, watches and replica restarts against three replicas (tests/README.md#soak-test).

Passes if no acknowledged write is lost, and if resident memory and disk use level off.

Example: tools/soak --minutes 30

Exit codes: 0 passed; 1 failed, and the data directory is kept; 2 wrong usage.
"""
import argparse
import itertools
import json
import shutil
import signal
import sys
import tempfile
import threading
import time
import traceback
from collections import Counter
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

from blixard import Client
from replicas import IDS, Replicas
from workload import NODES, Mirror, Placements, browse, drain

STEP_SECONDS = 0.1  # at most 1,000 placements and as many deletions per second
RESTARTS = 30
MAX_GROWTH = 1.1


class Soak:
    """Replica 1 is never restarted, because a restart would hide a leak. It leads after the first third."""

    def __init__(self, replicas: Replicas, client: Client, seconds: float, seed: int) -> None:
        self.replicas = replicas
        self.client = client
        self.seconds = seconds
        self.counts: Counter[str] = Counter()
        self.peaks: dict[str, list[float]] = {}  # MiB, in each third of the run
        self.stopping = threading.Event()
        self.placements = Placements(client, self.counts, seed)
        self.placements.register_nodes()
        self.mirror = Mirror(client)
        self.begin = time.monotonic()

    def third(self) -> int:
        return min(2, int(3 * (time.monotonic() - self.begin) / self.seconds))

    def repeat(self, interval: float, action: Callable[[], None]) -> None:
        while not self.stopping.is_set():
            due = time.monotonic() + interval
            action()
            self.stopping.wait(due - time.monotonic())

    def restart(self) -> None:
        number = self.counts["restarts"]
        victim = 2 + number % 2
        self.replicas.transfer_leadership(victim if self.third() == 0 else 1)
        self.replicas.stop(victim, kill=number % 4 < 3)
        time.sleep(2)
        self.replicas.start(victim)
        self.counts["restarts"] += 1

    def sample(self) -> None:
        self.replicas.check_alive()
        values = {f"memory of replica {replica}": self.replicas.resident_mib(replica) for replica in IDS}
        values |= {f"disk of replica {replica}": self.replicas.disk_mib(replica) for replica in IDS}
        for name, value in values.items():
            peaks = self.peaks.setdefault(name, [0, 0, 0])
            peaks[self.third()] = round(max(peaks[self.third()], value), 1)

    def report_progress(self) -> None:
        print(f"{(time.monotonic() - self.begin) / 60:4.1f} min: {self.counts['placed']} VMs placed; replica 1 uses "
              f"{self.replicas.resident_mib(1):.0f} MiB of memory and {self.replicas.disk_mib(1):.0f} MiB of disk",
              file=sys.stderr)

    def supervise(self, workers: list[Future[None]]) -> None:
        while time.monotonic() < self.begin + self.seconds:
            time.sleep(1)
            for worker in workers:
                if worker.done():
                    worker.result()
            self.sample()
            if time.monotonic() > self.begin + (self.counts["restarts"] + 1) * self.seconds / (RESTARTS + 1):
                self.restart()
                self.report_progress()

    def run(self) -> None:
        nodes = itertools.cycle(range(NODES))
        with ThreadPoolExecutor(4) as pool, self.mirror.watch:
            watcher = pool.submit(self.mirror.follow)
            workers = [pool.submit(self.repeat, *job) for job in (
                (STEP_SECONDS, self.placements.step),
                (5, lambda: drain(self.client, f"node-{next(nodes)}", self.counts)),
                (1, lambda: browse(self.client, self.replicas.http[1], self.counts)))]
            try:
                self.supervise([watcher, *workers])
            finally:
                self.stopping.set()
            for worker in workers:
                worker.result(timeout=120)
            self.check_nothing_is_lost()

    def check_nothing_is_lost(self) -> None:
        for replica, address in self.replicas.addresses.items():
            with Client([address], timeout=60) as client:
                listing = client.list_vms()
                vms = {(vm.tenant, vm.name): (vm.vm_id, vm.node_name) for vm in listing}
            assert {key: vm[0] for key, vm in vms.items()} == self.placements.acknowledged(), \
                f"the VMs of replica {replica} differ from the acknowledged ones"
            deadline = time.monotonic() + 60
            while self.mirror.vms != vms:
                assert time.monotonic() < deadline, f"the watch differs from the VMs of replica {replica}"
                time.sleep(0.1)

    def grown(self) -> list[str]:
        return [name for name, (first, second, last) in self.peaks.items() if last > MAX_GROWTH * max(first, second)]


def print_result(soak: Soak, output: str) -> None:
    if output == "json":
        print(json.dumps({"counts": soak.counts, "peak_mib": soak.peaks, "still_growing": soak.grown()}))
        return
    print(", ".join(f"{count} {name}" for name, count in sorted(soak.counts.items())))
    print("no acknowledged write was lost; peak MiB in each third of the run:")
    for name, peaks in soak.peaks.items():
        print(f"  {name:20}", *(f"{peak:7.1f}" for peak in peaks), "still growing" if name in soak.grown() else "")


def main() -> int:
    parser = argparse.ArgumentParser("tools/soak", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=int, default=30, choices=range(5, 1441), metavar="N",
                        help="duration, 5 to 1440; a short run may end before memory levels off (default: 30)")
    parser.add_argument("--seed", type=int, default=1, help="seed of the VM sizes and labels (default: 1)")
    parser.add_argument("--output", choices=("text", "json"), default="text", help="format of the result")
    parser.add_argument("--binaries", type=Path, required=True, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    directory = Path(tempfile.mkdtemp(prefix="blixard-soak-", dir="/var/tmp"))
    print(f"seed {arguments.seed}; data and logs are in {directory}", file=sys.stderr)
    try:
        with Replicas(arguments.binaries, directory) as replicas:
            for replica in IDS:
                replicas.start(replica)
            with Client(list(replicas.addresses.values()), timeout=60) as client:
                soak = Soak(replicas, client, 60 * arguments.minutes, arguments.seed)
                soak.run()
    except Exception:
        traceback.print_exc()
        return 1
    print_result(soak, arguments.output)
    if soak.grown():
        return 1
    shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())
