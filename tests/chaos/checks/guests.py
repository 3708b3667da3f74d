"""Guarantees 2 and 3: a VM never runs twice, and no disk is booted or destroyed for a VM that does not own it."""
from collections.abc import Iterator

from ..history import FOREVER, History, Kind, Outcome, Span, name_of
from .violation import Violation


def accepts_two_copies(history: History, identity: str) -> bool:
    return any(create["restart_without_fence"] for create in history.find(Kind.CREATE, subject=name_of(identity)))


def check_single_copy(history: History) -> Iterator[Violation]:
    for second in history.find(Kind.GUEST):
        for first in history.find(Kind.GUEST, subject=second.subject, end=second.start):
            if first is second or first.end <= second.start or accepts_two_copies(history, second.subject):
                continue
            yield Violation(2, "unexplained-second-copy", second.start,
                            f"{second.subject} started on {second['host']} while it ran on {first['host']}",
                            (name_of(second.subject),))


def check_boots(history: History) -> Iterator[Violation]:
    for guest in history.find(Kind.GUEST):
        if (owner := guest["found"]) not in ("", guest.subject):
            yield Violation(3, "unexplained-foreign-disk", guest.start,
                            f"{guest.subject} booted the disk of {owner}", (name_of(guest.subject), name_of(owner)))


def find_deletions(history: History, identity: str, end: float) -> list[Span]:
    """The requests up to then with which a user meant to delete this VM, rather than a namesake."""
    return [each for each in history.find(Kind.DELETE, subject=name_of(identity), end=end)
            if each["outcome"] != Outcome.FAILED
            and (not each["vm_id"] or identity == f"{each.subject}#{each['vm_id']}")]


def check_destruction(history: History) -> Iterator[Violation]:
    for disk in history.find(Kind.DISK):
        name = name_of(disk.subject)
        if disk["in_use"]:
            yield Violation(3, "unexplained-destruction-in-use", disk.end,
                            f"the disk of {disk.subject} was destroyed while its guest ran", (name,))
        elif disk.end < FOREVER and not find_deletions(history, disk.subject, disk.end):
            if any(each["prompt"] for each in history.find(Kind.DELETE, subject=name, end=disk.end)):
                cause = "prune-deletes-namesake"
            else:
                cause = "unexplained-destruction"
            yield Violation(3, cause, disk.end,
                            f"the disk of {disk.subject} was destroyed, although no user has deleted that VM", (name,))


def check_releases(history: History) -> Iterator[Violation]:
    """A deletion that says that it has released the disks has done so. Covers the VMs whose names are unique."""
    for released in history.find(Kind.RELEASED):
        name, at = released.subject, released.start
        deletions = history.find(Kind.DELETE, subject=name)
        if not deletions or history.find(Kind.RESET, start=deletions[0].start, end=at):
            continue
        if history.find(Kind.CREATE, subject=name):
            for disk in history.find(Kind.DISK, start=at, end=at):
                if name_of(disk.subject) == name:
                    yield Violation(3, "unexplained-leak", at,
                                    f"the disks of {name} are said to be released, but {disk['path']} exists", (name,))
