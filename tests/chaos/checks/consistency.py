"""Guarantee 1: no acknowledged write is lost, and reads are linearizable."""
import signal
from collections.abc import Iterator

from ..history import History, Kind, Outcome, Span, Status
from .violation import Violation

AVAILABLE_S = 40  # after the last fault


def must_see(history: History, earlier: Span, later: Span | Status) -> bool:
    """Whether `earlier` had completed before `later` began, and is part of every backup restored in between."""
    return earlier.end < later.start and all(
        earlier.end < reset["backup_start"] for reset in history.find(Kind.RESET, start=earlier.start, end=later.end))


def may_see(history: History, write: Span, read: Span) -> bool:
    """False if the write has failed, began after the read, or was rolled back before it."""
    return write["outcome"] != Outcome.FAILED and write.start < read.end and not any(
        reset["backup_end"] < write.start and write.end < reset.start and reset.end < read.start
        for reset in history.spans[Kind.RESET])


def violation(symptom: str, read: Span | Status, message: str, *subjects: str) -> Violation:
    return Violation(1, f"unexplained-{symptom}", read.end, message, subjects)


def check_set(history: History) -> Iterator[Violation]:
    """Each read has every element that was acknowledged or read before it, and none that cannot exist."""
    adds = {add.subject: add for add in history.find(Kind.ADD)}
    witnesses = {name: add for name, add in adds.items() if add.ok}  # the first proof that an element exists
    for read in sorted((each for each in history.find(Kind.READ_SET) if each.ok), key=lambda each: each.end):
        for name in sorted(witnesses.keys() - read["elements"]):
            if must_see(history, witnesses[name], read):
                yield violation("lost-write", read, f"a read at {read.subject} lacks {name}, which existed "
                                f"at {witnesses[name].end:.1f} s", name)
        for name in read["elements"]:
            if name not in adds or not may_see(history, adds[name], read):
                yield violation("phantom-read", read,
                                f"a read at {read.subject} has {name}, which is not in this cluster's history", name)
            elif name not in witnesses or read.end < witnesses[name].end:
                witnesses[name] = read


def check_register(history: History) -> Iterator[Violation]:
    """Successful swaps form one chain, so linearizability needs no search: positions are unique and never fall."""
    swaps = {swap["value"]: swap for swap in history.find(Kind.SWAP)}
    done = [(int(each["value"].partition("-")[0]), each) for each in history.find(Kind.READ, Kind.SWAP) if each.ok]
    for index, (position, later) in enumerate(done):
        value = later["value"]
        if position and (value not in swaps or not may_see(history, swaps[value], later)):
            yield violation("phantom-read", later, f"{later.subject} read {value}, which was never written")
        for earlier_position, earlier in done[:index]:
            if earlier_position > position and must_see(history, earlier, later):
                yield violation("stale-read", later, f"the register went from {earlier['value']} to {value}",
                                earlier.subject, later.subject)
            elif (earlier_position == position and earlier["value"] != value
                  and not history.find(Kind.RESET, start=earlier.start, end=max(earlier.end, later.end))):
                yield violation("lost-update", later, f"both {earlier['value']} and {value} have replaced "
                                "the same version of the register", earlier.subject, later.subject)


def check_vm_records(history: History) -> Iterator[Violation]:
    """A VM is listed as its tenant last asked. So other checks can take the listed desired state for the truth."""
    wanted = {Kind.CREATE: "RUNNING", Kind.START: "RUNNING", Kind.RESTART: "RUNNING", Kind.STOP: "STOPPED",
              Kind.DELETE: "absent"}
    for name in (create.subject for create in history.find(Kind.CREATE)):
        writes = [each for each in history.find(*wanted, subject=name) if each["outcome"] != Outcome.FAILED]
        for status in history.statuses:
            begun = [write for write in writes if write.start < status.end]
            if begun and all(write.ok and must_see(history, write, status) for write in begun):
                listed = status.vms[name]["desired"] if name in status.vms else "absent"
                if listed != wanted[begun[-1].kind]:
                    yield violation("lost-write", status,
                                    f"{name} is {listed} after an acknowledged {begun[-1].kind}", name)


def check_availability(history: History) -> Iterator[Violation]:
    """A replica that never serves again would hide the loss of its data."""
    for healed in history.find(Kind.HEALED):
        reads = history.find(Kind.READ_SET, start=healed.start)
        missing = [f"read at {name}" for name in sorted({read.subject for read in reads})
                   if not any(read.ok and read.subject == name for read in reads)]
        if not any(add.ok for add in history.find(Kind.ADD, start=healed.start)):
            missing.append("write")
        if missing and healed.end - healed.start >= AVAILABLE_S:
            yield Violation(1, "unexplained-unavailability", healed.end,
                            f"no {' or '.join(missing)} has succeeded within {AVAILABLE_S} s of the last fault")


def check_crashes(history: History) -> Iterator[Violation]:
    """A program may exit with an error if its volume is bad. It may never crash."""
    for crash in history.find(Kind.CRASH):
        since, at, code = crash.start - 2, crash.start, crash["code"]
        has_reason = history.find(Kind.EMPTY_VOLUME, Kind.FOREIGN_VOLUME, Kind.STALE_VOLUME, Kind.DISK_FULL,
                                  subject=crash.subject, start=since, end=at)
        if code == -signal.SIGKILL or (code > 0 and has_reason):
            continue
        yield Violation(0, "unexplained-crash", at, f"{crash.subject} has exited with code {code}")
