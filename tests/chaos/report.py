"""The verdict on one run, its timeline, and the summary of a search."""
import dataclasses
from collections.abc import Sequence
from typing import Any

from .checks import find_violations
from .checks.coverage import EVENTS, count_events
from .checks.violation import Violation
from .history import FOREVER, History, Kind, name_of

TIMELINE_S = 90  # before a violation
# A timeline has these only for the subjects of its violation.
ROUTINE = {Kind.GUEST, Kind.PAUSED, Kind.DISK, Kind.ADD, Kind.READ_SET, Kind.READ, Kind.SWAP, Kind.CREATE, Kind.START,
           Kind.STOP, Kind.RESTART, Kind.MIGRATE, Kind.DELETE, Kind.RELEASED, Kind.RELEASE_PROGRAM, Kind.IMPORT,
           Kind.EDIT, Kind.BATCHED}


def format_timeline(history: History, violation: Violation) -> list[str]:
    entries = []
    booted = history.statuses[0].start if history.statuses else 0
    for span in history.find(*Kind, start=max(violation.at_s - TIMELINE_S, booted), end=violation.at_s):
        if span["skipped"] or (span.kind in ROUTINE and name_of(span.subject) not in violation.subjects):
            continue
        until = "" if span.end - span.start < 0.1 else "to the end" if span.end == FOREVER else f"to {span.end:.1f}"
        detail = [f"{key}={round(value, 1) if isinstance(value, float) else value}"
                  for key, value in span.detail.items() if value and key != "elements"]
        entries.append((span.start, until, " ".join(filter(None, [span.kind, span.subject, *detail]))))
    shown = ""
    for status in history.statuses:
        words = [f"status: {status.leader} leads"]
        words += [f"{name} is {vm['observed']} on {vm['node']}" for name, vm in status.vms.items()
                  if name in violation.subjects]
        words += [f"{kind} {','.join(subjects)}" for kind, subjects in status.problems.items()]
        if 0 <= violation.at_s - status.end <= TIMELINE_S and shown != "; ".join(words):
            shown = "; ".join(words)
            entries.append((status.end, "", shown))
    return [f"{at:7.1f} {until:10} {text}" for at, until, text in sorted(entries)]


@dataclasses.dataclass
class Run:
    seed: int
    seconds: float
    repeat: str  # the command
    stall_s: float  # the longest; 0: none
    errors: list[str]  # of the harness
    faults: list[str]  # one for each injection that took place
    events: dict[str, int]
    known: list[Violation]
    unknown: list[Violation]
    timelines: dict[str, list[str]]  # of the unknown violations, by key

    @classmethod
    def judge(cls, recording: dict[str, Any], known: set[str]) -> "Run":
        history = History.from_json(recording["history"])
        stall_s = max((stall.end - stall.start for stall in history.stalls()), default=0)
        # After an error of the harness, its ground truth may be wrong.
        has_bug = any(error.startswith("Traceback") for error in recording["errors"])
        violations = [] if has_bug else find_violations(history)
        unknown = [each for each in violations if each.key not in known]
        return cls(recording["schedule"]["seed"], recording["seconds"], recording["repeat"], stall_s,
                   recording["errors"] if has_bug or not stall_s else [],
                   [fault.subject for fault in history.find(Kind.FAULT) if not fault["skipped"]], count_events(history),
                   [each for each in violations if each.key in known], unknown,
                   {each.key: format_timeline(history, each) for each in unknown})

    @property
    def is_conclusive(self) -> bool:
        return not self.stall_s and not self.errors

    def __str__(self) -> str:
        verdict = ("FAILED" if self.unknown else "ERROR" if self.errors else
                   f"inconclusive, the machine stalled for {self.stall_s:.1f} s" if self.stall_s else "ok")
        lines = [f"seed {self.seed}: {verdict} ({self.seconds:.0f} s; {', '.join(sorted(set(self.faults)))})"]
        lines += [f"  known: {each.key}, at {each.at_s:.1f} s" for each in self.known]
        for each in self.unknown:
            lines += [f"  guarantee {each.guarantee} violated at {each.at_s:.1f} s ({each.cause}): {each.message}",
                      *self.timelines[each.key]]
        lines += [f"  error: {error}" for error in self.errors]
        if self.unknown or self.errors:
            lines.append(f"  repeat with: {self.repeat}")
        return "\n".join(lines)


def summarize(runs: list[Run], required: Sequence[str] = ()) -> dict[str, Any]:
    """`first_search_s` adds up the runs in the order of their seeds, so it does not depend on --jobs."""
    causes: dict[str, dict[str, Any]] = {}
    elapsed = 0.0
    runs = sorted(runs, key=lambda run: run.seed)
    for run in runs:
        for each in run.known + run.unknown:
            causes.setdefault(each.key, {
                "guarantee": each.guarantee, "cause": each.cause, "known": each in run.known, "schedules": 0,
                "first_seed": run.seed, "first_at_s": round(each.at_s), "first_search_s": round(elapsed + each.at_s),
            })["schedules"] += 1
        elapsed += run.seconds
    conclusive = [run for run in runs if run.is_conclusive]
    events = {name: sum(run.events[name] for run in conclusive) for name in EVENTS}
    return {"conclusive": len(conclusive), "inconclusive": len(runs) - len(conclusive),
            "conclusive_s": round(sum(run.seconds for run in conclusive)),
            "failed": sum(bool(run.unknown) for run in runs), "errors": sum(bool(run.errors) for run in runs),
            "events": events, "missing_events": [name for name in required if conclusive and not events[name]],
            "causes": [causes[key] for key in sorted(causes)], "runs": [dataclasses.asdict(run) for run in runs]}


def format_summary(summary: dict[str, Any]) -> str:
    row = "{:<9} {:<44} {:<5} {:>9} {:>10} {:>6} {:>15}".format
    lines = [row("guarantee", "cause", "known", "schedules", "first seed", "at (s)", "search time (s)")]
    lines += [row(each["guarantee"], each["cause"], "yes" if each["known"] else "NO", each["schedules"],
                  each["first_seed"], each["first_at_s"], each["first_search_s"]) for each in summary["causes"]]
    total = ("schedules: {conclusive} conclusive ({conclusive_s} s), {inconclusive} inconclusive; {failed} with an "
             "unknown violation, {errors} with an error").format(**summary)
    events = "events: " + ", ".join(f"{count} {name}" for name, count in summary["events"].items())
    missing = [f"FAILED: no conclusive run had any {name}" for name in summary["missing_events"]]
    return "\n".join([*(lines if summary["causes"] else []), events, *missing, total])


def exit_code(summary: dict[str, Any]) -> int:
    if summary["failed"] or summary["missing_events"]:
        return 1
    return 2 if summary["errors"] else 0 if summary["conclusive"] else 3
