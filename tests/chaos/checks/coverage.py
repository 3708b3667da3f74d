"""Counts what has happened in a run. A check says nothing about a run in which its subject never occurred."""
from ..history import NEIGHBOUR, History, Kind


def count_events(history: History) -> dict[str, int]:
    guests = history.find(Kind.GUEST)
    return {
        "writes": sum(each.ok for each in history.find(Kind.ADD, Kind.SWAP)),
        "reads": sum(each.ok for each in history.find(Kind.READ_SET, Kind.READ)),
        "batched": sum(each["calls"] for each in history.find(Kind.BATCHED)),
        "guests": len(guests),
        "neighbours": sum(guest.subject.startswith(NEIGHBOUR) for guest in guests),
        "migrations": sum(guest["ended_by"] == "migration" for guest in guests),
        "fences": sum(not each["spared"] for each in history.find(Kind.FENCE_COMMAND)),
        "spared": sum(bool(each["spared"]) for each in history.find(Kind.FENCE_COMMAND)),
        "recoveries": sum(later["host"] != guest["host"] for guest in guests if guest["ended_by"] == "power"
                          for later in history.find(Kind.GUEST, subject=guest.subject, start=guest.end)[1:2]),
        "releases": len(history.find(Kind.RELEASED)),
        "drains": len(history.find(Kind.DRAINED)),
        "patches": len(history.find(Kind.MAINTENANCE_COMMAND)),
        "drills": len(history.find(Kind.DRILL)),
        "prompts": sum(bool(each["prompt"]) for each in history.find(Kind.DELETE)),
        "edits": sum(each.ok for each in history.find(Kind.EDIT)),
        "holds": len(history.find(Kind.HELD)),
        "forced": len(history.find(Kind.RESET, subject="forced-quorum")),
    }


EVENTS = list(count_events(History()))
