import unittest

from ..history import Kind, Span
from ..report import Run, exit_code, summarize
from .fixtures import guest, span
from .violation import KNOWN_VIOLATIONS, parse_known

FENCE = span(Kind.FENCE_COMMAND, "a", 50, 50, caller="r1")
OUTAGE = span(Kind.AGENT_DOWN, "a", 49)
STALL = span(Kind.STALL, "", 40, 45)


def judge(*spans: Span, seed: int = 1, errors: tuple[str, ...] = ()) -> Run:
    recording = {"history": {"spans": [vars(each) for each in spans], "statuses": []}, "schedule": {"seed": seed},
                 "seconds": 100, "errors": list(errors), "repeat": "tools/chaos --seed=1"}
    return Run.judge(recording, {"4 unexplained-early-fence"})


class VerdictTest(unittest.TestCase):
    def expect_exit_code(self, code: int, *runs: Run) -> None:
        self.assertEqual(exit_code(summarize(list(runs))), code)

    def test_entry_covers_one_cause_of_its_guarantee(self) -> None:
        self.expect_exit_code(0, judge(FENCE, OUTAGE))
        self.expect_exit_code(1, judge(FENCE))

    def test_stall_voids_time_bounds_but_not_safety(self) -> None:
        self.expect_exit_code(3, judge(FENCE, STALL))
        self.expect_exit_code(0, judge(FENCE, STALL), judge())
        self.expect_exit_code(1, judge(guest("a", 1), guest("b", 2), STALL))

    def test_stall_excuses_a_timeout_but_no_exception(self) -> None:
        self.expect_exit_code(2, judge(errors=("timed out",)))
        self.expect_exit_code(3, judge(STALL, errors=("timed out",)))
        self.expect_exit_code(2, judge(STALL, errors=("Traceback",)))

    def test_required_event_must_occur(self) -> None:
        self.assertEqual(exit_code(summarize([judge()], ["fences"])), 1)
        self.assertEqual(exit_code(summarize([judge(FENCE, OUTAGE)], ["fences"])), 0)
        self.assertEqual(exit_code(summarize([judge(STALL)], ["fences"])), 3)

    def test_failure_shows_guarantee_timeline_and_command(self) -> None:
        self.assertRegex(str(judge(FENCE)), r"(?s)guarantee 4 violated.*50\.0 +fence_command a.*tools/chaos --seed=1")

    def test_summary_says_how_often_and_how_soon(self) -> None:
        cause, = summarize([judge(FENCE, OUTAGE, seed=3), judge(FENCE, OUTAGE, seed=2), judge()])["causes"]
        self.assertEqual((cause["schedules"], cause["first_seed"], cause["first_search_s"]), (2, 2, 150))


class KnownViolationsTest(unittest.TestCase):
    def test_entry_needs_a_cause_and_a_sentence(self) -> None:
        self.assertEqual(parse_known("# comment\n\n4 some-cause: A sentence.\n"), {"4 some-cause"})
        for line in "4: All of it.", "4 *: All of it.", "4 some-cause", "4 unexplained-fence: Any fence.":
            with self.subTest(line), self.assertRaises(ValueError):
                parse_known(line)

    def test_every_listed_cause_has_a_test(self) -> None:
        tests = "".join(file.read_text() for file in KNOWN_VIOLATIONS.parent.glob("checks/*_test.py"))
        untested = [key for key in parse_known(KNOWN_VIOLATIONS.read_text()) if key.split()[1] not in tests]
        self.assertEqual(untested, [])
