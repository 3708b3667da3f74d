"""Measures an idle agent with 50 QEMU guests. Started by tools/demo --vms --footprint."""
import os
import sys
import time
from pathlib import Path

from lab import Lab
from supervisor import process_stat, say, supervise

GUESTS = 50
SECONDS = 300  # one full cycle of the agent's periodic inspection


def cpu_seconds(pid: int) -> float:
    user, system = process_stat(pid)[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def memory_mib(pid: int) -> dict[str, float]:
    rows = [line.split() for line in Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()[1:]]
    return {row[0].rstrip(":"): int(row[1]) / 1024 for row in rows}


def measure(directory: Path) -> None:
    lab = Lab(directory, Path(sys.argv[1]), hosts=1)
    say(f"booting {GUESTS} QEMU guests")
    for number in range(GUESTS):
        lab.create(f"vm-{number}", "counter")
    lab.await_running()

    say(f"measuring for {SECONDS} s")
    host = lab.hosts["host-1"]
    pids = {"blixard-agent": host.agent.process.pid, "libvirtd": host.libvirtd.process.pid}
    before = {name: cpu_seconds(pid) for name, pid in pids.items()}
    time.sleep(SECONDS)
    for name, pid in pids.items():
        memory = memory_mib(pid)
        print(f"{name}: {(cpu_seconds(pid) - before[name]) / SECONDS:.2%} of a core, {memory['Rss']:.1f} MiB resident "
              f"({memory['Pss']:.1f} proportional, {memory['Anonymous']:.1f} anonymous)")
    lab.await_running()


if __name__ == "__main__":
    sys.exit(supervise(measure))
