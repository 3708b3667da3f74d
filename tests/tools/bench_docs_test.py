"""Tests the generator of the benchmark tables and charts."""

import re
import shutil
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

from bench_docs import BLOCK, PAGES, RESULTS, update
from bench_report.charts import Chart, draw
from bench_report.results import Result, Run, parse_runs
from bench_report.selection import CHARTS, SLOWEST, TABLES, match_published_rows
from bench_report.tables import Bound, Measured, Published, Row, table
from bench_report.units import number, quantity

SOURCE = Path(__file__).resolve().parents[2]
FILES = (*PAGES, *CHARTS, RESULTS)


def result(subject: str, peer: str | None = None, ratio: float = 4) -> Result:
    return Result(group="raft", subject=subject, value=1500, unit="ns", lowest_value=900, highest_value=2000,
                  peer=peer, peer_value=1500 * ratio if peer else None, ratio=ratio if peer else None)


def first_row(row: Row, *results: Result) -> str:
    return table([row], [Run("abc", "m", list(results))]).splitlines()[2]


class FormatTest(unittest.TestCase):
    def test_rounds_numbers(self) -> None:
        self.assertEqual([number(n) for n in (0, 0.09984, 95.84, 99.99, 1291, 218_432.1, -11.54)],
                         ["0", "0.0998", "95.8", "100", "1,291", "218,000", "-11.5"])

    def test_chooses_readable_units(self) -> None:
        for value, unit, want in ((128e6, "ns", "128 ms"), (0.008, "ms", "8 µs"), (0.4, "ns", "0.400 ns"),
                                  (2.64, "thousand/s", "2,640/s"), (237, "", "237"), (95.8, "%", "95.8 %")):
            self.assertEqual(quantity(value, unit), want)

    def test_shows_the_chosen_baseline_even_if_it_wins(self) -> None:
        self.assertEqual(first_row(Row("A", "a", Measured("Y 1.0", "y")), result("a", "x"), result("a", "y", 0.5)),
                         "| A | 1.50 µs | 0.900–2 | Y 1.0: 750 ns | 0.50 |")

    def test_omits_other_baselines_and_empty_columns(self) -> None:
        self.assertEqual(first_row(Row("A", "a"), result("a", "x")), "| A | 1.50 µs | 0.900–2 |")

    def test_refuses_a_result_without_the_chosen_baseline(self) -> None:
        with self.assertRaisesRegex(ValueError, 'baseline "y"'):
            first_row(Row("A", "a", Measured("Y", "y")), result("a", "x"))

    def test_shows_cpu_time_beside_a_rate_with_the_same_baseline(self) -> None:
        results = (result("a", "y"), result("cpu", "x"), result("cpu", "y", 2))
        self.assertIn("| 4.00 | 1.50 µs vs. 3 µs |", first_row(Row("A", "a", Measured("Y", "y"), "cpu"), *results))
        self.assertEqual(first_row(Row("A", "a", cpu_subject="cpu"), *results), "| A | 1.50 µs | 0.900–2 | 1.50 µs |")

    def test_compares_with_upper_and_lower_bounds(self) -> None:
        for bound, want in ((3000, "| B: 3 µs | 0.50 |"), (750, "| B: 750 ns | 0.50 |")):
            self.assertIn(want, first_row(Row("A", "a", Bound("B")), result("a"), result(f"a: gap to {bound}")))

    def test_compares_with_a_published_result(self) -> None:
        self.assertIn("| P: 1 µs | 1.50 |", first_row(Row("A", "a", Published("P", 1000)), result("a")))

    def test_finds_the_slowest_workload_without_a_plugin(self) -> None:
        results = [result(f"remove + place, {name}") for name in ("a", "b", "custom_score")]
        results[1]["value"] = 1800
        results[2]["value"] = 1900
        self.assertIn("| 1.80 µs |", first_row(SLOWEST, *results))

    def test_names_only_the_runs_of_its_rows(self) -> None:
        runs = [Run(name * 3, machine, [result(name)]) for name, machine in zip("abcd", "mmnn")]
        self.assertEqual(table([Row(name, name) for name in "aabc"], runs).splitlines()[-1],
                         "Measured at `aaa`, `bbb` on m; at `ccc` on n.")

    def test_chart_has_proportional_bars_and_escaped_labels(self) -> None:
        svg = ElementTree.fromstring(draw(Chart("t", "ns", {"a < b": [10], "c": [40]})))
        short, long = (float(rect.attrib["width"]) for rect in svg.findall("{*}rect[@x]"))
        self.assertEqual(long, 4 * short)
        self.assertEqual([text.text for text in svg.findall("{*}text")], ["t", "a < b", "10 ns", "c", "40 ns"])


class PublishedRowsTest(unittest.TestCase):
    def test_matches_only_the_rows_and_baselines_that_are_shown(self) -> None:
        for row, is_shown in (("CreateVm, 64 in flight", True), ("CreateVm, 512 in flight", False),
                              ("CreateVm, 64 in flight vs etcd put", True),
                              ("CreateVm, 64 in flight vs no-op grpc::Server", False),
                              ("CreateVm, 64 in flight, mutual TLS, replicas' CPU per call", True),
                              ("Raft commits, gRPC, 4 KiB, 64 in flight", True),
                              ("remove + place, sizes15", True), ("remove + place, custom_score", True),
                              ("remove + place, cached_plugin", False), ("remove  place, sizes15", False),
                              ("empty nodes, W, 600 moves: gap to 237", True),
                              ("empty nodes, W, 600 moves: CPU time", False)):
            self.assertEqual(bool(re.fullmatch(match_published_rows(), row)), is_shown, row)


class UpdateTest(unittest.TestCase):
    """Works on a copy of the published files."""

    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in FILES:
            (self.root / name).parent.mkdir(exist_ok=True)
            shutil.copyfile(SOURCE / name, self.root / name)
        self.before = self.read()
        results = [each for run in parse_runs(self.before[RESULTS]) for each in run.results]
        self.full = [each for each in results if each["group"] != "kubernetes"]
        self.optional = [each for each in results if each["group"] == "kubernetes"]

    def read(self) -> dict[str, str]:
        return {name: (self.root / name).read_text("utf-8") for name in FILES}

    def changed_tables(self) -> set[str]:
        return {block[2] for page in PAGES for block in BLOCK.finditer(self.read()[page])
                if block[0] not in self.before[page]}

    def test_published_files_match_the_stored_results(self) -> None:
        update(self.root)
        self.assertEqual([name for name, text in self.read().items() if text != self.before[name]], [],
                         "run tools/bench_docs.py")

    def test_replaces_only_marked_blocks(self) -> None:
        update(self.root, Run("new", "m", self.full))
        for page in PAGES:
            self.assertEqual(BLOCK.sub("", self.read()[page]), BLOCK.sub("", self.before[page]))

    def test_full_run_replaces_all_but_the_optional_group(self) -> None:
        update(self.root, Run("new", "m", self.full))
        self.assertEqual(self.changed_tables(), set(TABLES) - {"kubernetes"})
        self.assertEqual([run.results for run in parse_runs(self.read()[RESULTS])], [self.optional, self.full])

    def test_stores_no_result_that_is_not_shown(self) -> None:
        update(self.root, Run("new", "m", [*self.full, result("a by-product")]))
        self.assertEqual(parse_runs(self.read()[RESULTS])[-1].results, self.full)

    def test_optional_group_replaces_only_its_table(self) -> None:
        update(self.root, Run("new", "m", self.optional))
        self.assertEqual(self.changed_tables(), {"kubernetes"})

    def test_incomplete_run_changes_nothing(self) -> None:
        for missing in ("", "CreateVm", "Raft commits, gRPC, 64 in flight"):
            with self.assertRaisesRegex(ValueError, f"no result.*{missing}"):
                update(self.root, Run("new", "m", [each for each in self.full if missing not in each["subject"]]))
            self.assertEqual(self.read(), self.before)


if __name__ == "__main__":
    unittest.main()
