"""The comparison finds what a faulty reader could change, and ignores what later releases add."""
import unittest

from contents import Objects, differences, kept_by_a_restore

EXPECTED = {
    "vm /web": {"vm_id": "1", "gpus": [0, 1], "status": {"desired": "RUNNING", "observed": "FAILED"}},
    "vm /db": {"vm_id": "2", "cells": [1]},
    "event 1": "STARTED web",
}


class DifferencesTest(unittest.TestCase):
    def compare(self, changes: Objects, *unsettled: str) -> list[str]:
        actual = {key: value for key, value in (EXPECTED | changes).items() if value is not None}
        return list(differences(EXPECTED, actual, unsettled))

    def test_accepts_later_fields_and_events(self) -> None:
        self.assertEqual(self.compare({"vm /db": {"vm_id": "2", "cells": [1], "later": 1}, "event 2": "STOPPED"}), [])

    def test_finds_lost_and_added_objects(self) -> None:
        self.assertEqual(self.compare({"vm /db": None, "event 1": None, "vm /new": {}}),
                         ["vm /new is unexpected", "vm /db is missing", "event 1 is missing"])

    def test_finds_changed_and_lost_fields(self) -> None:
        self.assertEqual(self.compare({"vm /db": {"cells": [0]}}),
                         ["vm /db: cells[0]: want 1, got 0", "vm /db: vm_id: want '2', got None"])

    def test_finds_a_field_that_the_release_listed_as_unset(self) -> None:
        self.assertEqual(self.compare({"vm /db": {"vm_id": "2", "cells": [1], "status": {"observed": "FAILED"}}}),
                         ["vm /db: status.observed: want None, got 'FAILED'"])

    def test_an_unsettled_object_may_gain_fields_but_not_lose_them(self) -> None:
        self.assertEqual(self.compare({"vm /db": {"vm_id": "2", "cells": [1], "gpus": [3]}, "vm /db-2": {}}, "db*"), [])
        self.assertEqual(self.compare({"vm /db": {"cells": [1]}}, "db*"), ["vm /db: vm_id: want '2', got None"])

    def test_ignores_a_field_that_is_null(self) -> None:
        self.assertEqual(list(differences({"group /a": {"members": None}}, {"group /a": {"members": 2}})), [])

    def test_a_restore_keeps_the_desired_state_but_no_operation(self) -> None:
        kept = kept_by_a_restore(EXPECTED | {"operation 1": {"id": "1"}})
        self.assertEqual(kept, EXPECTED | {"vm /web": {"vm_id": "1", "gpus": [0, 1], "status": {"desired": "RUNNING"}}})
