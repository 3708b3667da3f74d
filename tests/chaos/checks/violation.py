"""Violations, the list of known ones, and the queries that several checks share."""
import dataclasses
import re
from collections.abc import Callable
from pathlib import Path

from ..history import LEASE_S, History, Kind, Status

KNOWN_VIOLATIONS = Path(__file__).parents[1] / "known_violations.txt"

# A replica certainly cannot vote during the first kinds, and may be unable to during the others.
REPLICA_LOST = (Kind.REPLICA_DOWN, Kind.EMPTY_VOLUME, Kind.FOREIGN_VOLUME)
REPLICA_TROUBLE = (*REPLICA_LOST, Kind.FROZEN, Kind.LINK_CUT, Kind.STALE_VOLUME, Kind.DISK_FULL, Kind.CRASH)


@dataclasses.dataclass(frozen=True)
class Violation:
    guarantee: int  # its number in docs/guarantees.md; 0: a program has crashed
    cause: str  # starts with "unexplained-" unless the ground truth shows a specific cause
    at_s: float
    message: str
    subjects: tuple[str, ...] = ()  # whose routine events belong in the timeline

    @property
    def key(self) -> str:
        return f"{self.guarantee} {self.cause}"


def parse_known(text: str) -> set[str]:
    """Returns the keys of the listed violations. Raises ValueError."""
    keys = set()
    for number, line in enumerate(text.splitlines(), 1):
        if line.strip() and not line.startswith("#"):
            if not (entry := re.fullmatch(r"(\d [a-z0-9-]+): \S.*", line)):
                raise ValueError(f'line {number} is not of the form "GUARANTEE cause-slug: one sentence"')
            if "unexplained" in entry[1]:
                raise ValueError(f"line {number} lists a symptom; make the check name its cause")
            keys.add(entry[1])
    return keys


def find_sustained(history: History, seconds: float,
                   condition: Callable[[Status], object]) -> list[tuple[Status, Status]]:
    """Returns the first and last status of each period of that length in which the condition held throughout.

    Time counts only while one leader keeps acknowledging writes, because a new or paused leader restarts all leases.
    """
    periods: list[tuple[Status, Status]] = []
    first, previous = None, None
    for status in history.statuses:
        if previous and (status.term != previous.term or status.end - previous.end > LEASE_S / 2):
            first = None
        if history.find(Kind.SETUP, Kind.RESET, start=(previous or status).start, end=status.end):
            first = None
        elif not condition(status):
            first = None
        elif not first:
            first = status
        elif status.start - first.end >= seconds:
            periods.append((first, status))
            first = status  # the next period may have another cause
        previous = status
    return periods


def shares_node_name(history: History, host: str, at: float) -> bool:
    """Whether the host is, or has recently been, one of two with the same node name."""
    return any(host in (copied.subject, copied["copy"])
               for copied in history.find(Kind.COPIED, start=at - 5 * LEASE_S, end=at))
