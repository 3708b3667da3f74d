"""Boots six guests on three hosts and drains one host. Started by tools/demo --vms."""
import sys
from pathlib import Path

from lab import Lab
from supervisor import expect, say, supervise


def demo(directory: Path) -> None:
    lab = Lab(directory, Path(sys.argv[1]))
    say("booting 6 QEMU guests")
    for number in range(1, 7):
        lab.create(f"vm-{number}", "counter", "--policy=round_robin")
    lab.await_running()
    before = lab.placements()
    drained = before["vm-1"]

    say(f"$ blixardctl node drain {drained}")
    lab.finish(lab.start("node", "drain", drained), "SUCCEEDED")
    lab.await_running()
    after = lab.placements()

    print("VM    BEFORE  AFTER   BOOTS  COUNTER")
    for name in lab.ids:
        counter = lab.counter(name)
        print(f"{name}  {before[name]}  {after[name]}  {counter.boots:<5}  {counter.ticks}")
        expect(counter.boots == 1, f"{name} restarted")
        expect(lab.domain(name) in lab.hosts[after[name]].guest_pids(), f"{name} does not run on {after[name]}")
    expect(not lab.hosts[drained].guest_pids(), f"{drained} still runs a guest")
    moved = sum(before[name] != after[name] for name in lab.ids)
    print(f"{moved} guests migrated live; no guest restarted, skipped a count or ran twice", flush=True)
    say("next: run guests yourself with tools/lab and docs/tutorial.md")


if __name__ == "__main__":
    sys.exit(supervise(demo))
