"""Builds histories for the tests. Each test has a history that violates a guarantee, and neighbours that do not."""
import unittest
from typing import Any

from ..history import FOREVER, History, Kind, Outcome, Span, Status
from . import find_violations

Part = Span | list[Status]


def span(kind: Kind, subject: str, start: float, end: float = FOREVER, **detail: Any) -> Span:
    return Span(kind, subject, start, end, detail)


def call(kind: Kind, subject: str, at: float, outcome: Outcome = Outcome.OK, **detail: Any) -> Span:
    return span(kind, subject, at, at + 0.5, outcome=outcome, **detail)


def guest(host: str, start: float, end: float = FOREVER, identity: str = "vm#1", **detail: Any) -> Span:
    return span(Kind.GUEST, identity, start, end, **{"host": host, "disk": "1.qcow2", "found": "", **detail})


def restore(at: float, backup: float) -> Span:
    return span(Kind.RESET, "restore", at, at + 1, backup_start=backup, backup_end=backup + 1)


def reinstall(at: float) -> Span:
    return span(Kind.RESET, "reinstall", at, at + 1, backup_start=-1, backup_end=-1)


def statuses(start: int, end: int, *, term: int = 1, node: dict[str, Any] | None = None,
             vm: dict[str, Any] | None = None, **problems: list[str]) -> list[Status]:
    """One per second, with the node "a". The VM "vm" is listed if `vm` is given, which overrides its fields.

    A problem's subject is "NAME" or "NAME: MESSAGE".
    """
    nodes = {"a": {"state": "READY", "cordoned": False, **(node or {})}, "spare": {"state": "READY", "cordoned": False}}
    vms = {} if vm is None else {"vm": {"identity": "vm#1", "node": "a", "desired": "RUNNING", "observed": "RUNNING",
                                        "stopped_by_drain": False, **vm}}
    listed = {kind: {each.partition(": ")[0]: each.partition(": ")[2] for each in subjects}
              for kind, subjects in problems.items()}
    return [Status(at + 0.1, at + 0.2, term, "r1", nodes, vms, listed, []) for at in range(start, end)]


def build(*parts: Part) -> History:
    history = History()
    for part in parts:
        if isinstance(part, Span):
            history.add(part)
        else:
            history.statuses += part
    return history


class CheckTest(unittest.TestCase):
    def fires(self, keys: str, *parts: Part) -> None:
        """All checks together find exactly these comma-separated violations."""
        self.assertEqual(", ".join(sorted(each.key for each in find_violations(build(*parts)))), keys)

    def quiet(self, *parts: Part) -> None:
        self.fires("", *parts)
