"""Tests the comparison of measured instruction counts with the recorded ones."""
import contextlib
import io
import json
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from instruction_counts import Counts, main, parse_profile

RECORDED = {"g++ 12": {"pool": 33.0, "plan": 5000.0}, "g++ 14": {"pool": 20.0, "plan": 4000.0}}


class ProfileTest(unittest.TestCase):
    def test_divides_by_the_operations(self) -> None:
        self.assertEqual(parse_profile("part: 1\ndesc: Trigger: Client Request: 4 pool: hit\n\ntotals: 90\n"),
                         ("pool: hit", 22.5))

    def test_rejects_an_unnamed_or_empty_profile(self) -> None:
        for text in ("desc: Trigger: Program termination\ntotals: 9", "desc: Trigger: Client Request: 4 a\ntotals: 0"):
            self.assertRaises(ValueError, parse_profile, text)


class ComparisonTest(unittest.TestCase):
    def setUp(self) -> None:
        self.file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "counts.json"
        self.file.write_text(json.dumps(RECORDED))
        self.output = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.errors = self.enterContext(contextlib.redirect_stderr(io.StringIO()))

    def compare(self, compiler: str, counts: Counts, *flags: str) -> int:
        with mock.patch("instruction_counts.measure", return_value=(compiler, counts)):
            return main(["hot_paths", f"--counts={self.file}", *flags])

    def test_fails_from_ten_percent_even_if_another_path_improves(self) -> None:
        self.assertEqual(self.compare("g++ 12", {"pool": 36.2, "plan": 100}), 0)
        self.assertEqual(self.compare("g++ 12", {"pool": 36.3, "plan": 100}), 1)
        self.assertIn('"pool" rose from 33.0 to 36.3', self.errors.getvalue())
        self.assertEqual(json.loads(self.file.read_text()), RECORDED)

    def test_compares_only_with_the_same_compiler(self) -> None:
        self.assertEqual(self.compare("g++ 14", RECORDED["g++ 12"]), 1)
        self.assertEqual(self.compare("g++ 13", RECORDED["g++ 12"]), 0)
        self.assertIn("Nothing was compared", self.errors.getvalue())

    def test_a_new_or_removed_path_needs_an_update(self) -> None:
        self.assertEqual(self.compare("g++ 12", {"pool": 33}), 1)
        self.assertEqual(self.compare("g++ 12", RECORDED["g++ 12"] | {"apply": 1}), 1)

    def test_an_update_keeps_other_compilers(self) -> None:
        self.assertEqual(self.compare("g++ 12", {"pool": 99}, "--update-counts"), 0)
        self.assertEqual(json.loads(self.file.read_text()), RECORDED | {"g++ 12": {"pool": 99}})

    def test_json_marks_the_regression(self) -> None:
        self.assertEqual(self.compare("g++ 12", {"pool": 66, "plan": 5000}, "--output=json"), 1)
        self.assertEqual([(row["ratio"], row["reached"]) for row in json.loads(self.output.getvalue())],
                         [(0.5, False), (1, True)])

    def test_a_damaged_file_is_not_overwritten(self) -> None:
        for text in ("", "[]", '{"a": 1}', '{"a": {"pool": 0}}', '{"a": {"pool": "1"}}'):
            self.file.write_text(text)
            self.assertEqual(self.compare("g++ 12", {"pool": 1}, "--update-counts"), 1)
            self.assertEqual(self.file.read_text(), text)


if __name__ == "__main__":
    unittest.main()
