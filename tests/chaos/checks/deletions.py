"""Guarantee 3: no VM is deleted that is protected, or that differs from the one that the user saw."""
from collections.abc import Iterator

from ..history import FOREVER, History, Kind
from .consistency import must_see
from .violation import Violation


def check_edited_vms(history: History) -> Iterator[Violation]:
    """After an acknowledged edit, a VM stays until a deletion by name, which is meant for whatever has that name."""
    for edit in history.find(Kind.EDIT):
        name = edit.subject
        until = min((each.start for each in history.find(Kind.DELETE, subject=name) if not each["vm_id"]),
                    default=FOREVER)
        for status in history.statuses:
            if edit.ok and name not in status.vms and status.end < until and must_see(history, edit, status):
                which = "protected" if edit["edit"] == "protect" else "unseen"
                yield Violation(3, f"unexplained-deletion-of-{which}-vm", status.end,
                                f"{name} is gone after the acknowledged edit '{edit['edit']}'", (name,))
