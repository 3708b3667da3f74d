"""Tests the generator of the benchmark tables."""

import tempfile
import unittest
from pathlib import Path

from bench_docs import HEADLINES, Result, number, table, update


def result(subject: str, peer: str | None) -> Result:
    return Result(
        group="raft", subject=subject, value=1.5, unit="ns",
        lowest_value=1.25, highest_value=2,
        peer=peer, peer_value=6 if peer else None, ratio=4 if peer else None,
    )


def page(name: str, body: str = "old\n") -> str:
    return f"before\n<!-- bench:{name} -->\n{body}<!-- /bench -->\nafter\n"


class FormatTest(unittest.TestCase):
    def test_rounds_numbers(self) -> None:
        self.assertEqual(
            [number(n) for n in (0, 0.09984, 95.84, 1291, 218_432.1)],
            ["0", "0.0998", "95.8", "1,291", "218,000"],
        )

    def test_lists_a_subject_once_with_all_baselines(self) -> None:
        text = table([result("a", peer) for peer in (None, "x", "y")])
        self.assertEqual(
            text.splitlines()[2:],
            ["| a | 1.50 ns | 1.25–2 | x: 6 | 4 |", "|  |  |  | y: 6 | 4 |"],
        )

    def test_omits_empty_columns(self) -> None:
        self.assertNotIn("Baseline", table([result("a", None)]))


class UpdateTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.docs = self.root / "docs/benchmarks.md"
        self.docs.parent.mkdir()
        self.docs.write_text(page("run") + page("raft"))
        (self.root / "README.md").write_text(page("headlines"))
        self.results = [result(*key) for key in HEADLINES]

    def test_replaces_only_marked_blocks(self) -> None:
        update(self.root, self.results, "new\n")
        self.assertEqual(
            self.docs.read_text("utf-8"),
            page("run", "new\n") + page("raft", table(self.results)),
        )

    def test_only_the_readme_has_display_names(self) -> None:
        update(self.root, self.results, "new\n")
        readme = (self.root / "README.md").read_text("utf-8")
        for (subject, _), name in HEADLINES.items():
            self.assertIn(f"| {name} | 1.50 ns |", readme)
            self.assertIn(f"| {subject} |", self.docs.read_text("utf-8"))

    def test_shows_a_result_once_without_its_unfair_baselines(self) -> None:
        subject = "VMs placed, Azure"
        unfair = [result(subject, peer) for peer in ("first fit", "threshold")]
        update(self.root, self.results + unfair, "new\n")
        self.assertEqual(
            self.docs.read_text("utf-8"),
            page("run", "new\n") + page("raft", table(self.results + [result(subject, None)])),
        )

    def test_incomplete_run_changes_nothing(self) -> None:
        for first, missing in ((len(self.results), "raft"), (1, "CreateVm")):
            with self.assertRaisesRegex(ValueError, missing):
                update(self.root, self.results[first:], "new\n")
            self.assertEqual(self.docs.read_text(), page("run") + page("raft"))

    def test_full_run_keeps_an_optional_table(self) -> None:
        self.docs.write_text(page("kubernetes"))
        update(self.root, self.results, "new\n")
        self.assertEqual(self.docs.read_text(), page("kubernetes"))

    def test_optional_group_replaces_only_its_table(self) -> None:
        others = page("run") + page("raft")
        self.docs.write_text(others + page("kubernetes", ""))
        optional = result("a", "x")
        optional["group"] = "kubernetes"
        update(self.root, [optional], "new\n")
        self.assertEqual(
            self.docs.read_text("utf-8"),
            others + page("kubernetes", "new\n\n" + table([optional])),
        )
        readme = (self.root / "README.md").read_text()
        self.assertEqual(readme, page("headlines"))


if __name__ == "__main__":
    unittest.main()
