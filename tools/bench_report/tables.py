"""Renders chosen results as Markdown tables."""

import re
import textwrap
from dataclasses import dataclass, replace

from .results import Result, Run, find, find_suffixes
from .units import quantity, scale_for

BOUND_INFIX = ": gap to "


@dataclass(frozen=True)
class Measured:
    """A baseline of the same run, which the JSON calls `peer`."""

    label: str
    peer: str


@dataclass(frozen=True)
class Published:
    """Another project's result, in the row's unit. Higher is better."""

    label: str
    value: float


@dataclass(frozen=True)
class Bound:
    """The best possible value, which the benchmark names in the result "SUBJECT: gap to BOUND"."""

    label: str


@dataclass(frozen=True)
class Row:
    label: str
    subject: str
    baseline: Measured | Published | Bound | None = None
    cpu_subject: str | None = None  # of the CPU time per call, which is shown beside this row if it was measured

    def find(self, runs: list[Run]) -> tuple[Run, Result]:
        return find(runs, self.subject, self.baseline.peer if isinstance(self.baseline, Measured) else None)

    def match_results(self) -> list[str]:
        """Returns a regular expression for each result that the row reads."""
        peer = f"(?: vs {re.escape(self.baseline.peer)})?" if isinstance(self.baseline, Measured) else ""
        expressions = [re.escape(subject) + peer for subject in (self.subject, self.cpu_subject) if subject]
        if isinstance(self.baseline, Bound):
            expressions.append(re.escape(self.subject + BOUND_INFIX) + ".+")
        return expressions


def compare(row: Row, result: Result, runs: list[Run]) -> tuple[float | None, float | None]:
    """Returns the baseline's value and the ratio."""
    if isinstance(row.baseline, Published):
        return row.baseline.value, result["value"] / row.baseline.value
    if isinstance(row.baseline, Bound):
        bound = float(find_suffixes(runs, row.subject + BOUND_INFIX)[0])
        return bound, min(bound, result["value"]) / max(bound, result["value"])
    return result["peer_value"], result["ratio"]


def cells(row: Row, runs: list[Run]) -> list[str]:
    _, result = row.find(runs)
    scale = scale_for(result["value"], result["unit"])
    low, high = result["lowest_value"], result["highest_value"]
    ours = [row.label, scale.format(result["value"]),
            "" if low is None or high is None else f"{scale.bare(low)}–{scale.bare(high)}"]
    theirs, ratio = compare(row, result, runs)
    if row.baseline is None or theirs is None:
        return ours + ["", ""]
    return ours + [f"{row.baseline.label}: {quantity(theirs, result['unit'])}",
                   "" if ratio is None else f"{ratio:.{2 if ratio < 10 else 0}f}"]


def cpu_cell(row: Row, runs: list[Run]) -> str:
    if row.cpu_subject is None:
        return ""
    try:
        _, result = replace(row, subject=row.cpu_subject).find(runs)
    except ValueError:
        return ""
    ours, theirs = quantity(result["value"], result["unit"]), result["peer_value"]
    return ours if row.baseline is None or theirs is None else f"{ours} vs. {quantity(theirs, result['unit'])}"


def provenance(rows: list[Row], runs: list[Run]) -> str:
    commits_by_machine: dict[str, list[str]] = {}
    for run, _ in (row.find(runs) for row in rows):
        commits_by_machine.setdefault(run.machine, []).append(f"`{run.commit}`")
    sources = [f"at {', '.join(dict.fromkeys(commits))} on {machine}"
               for machine, commits in commits_by_machine.items()]
    return textwrap.fill(f"Measured {'; '.join(sources)}.", 120)


def table(rows: list[Row], runs: list[Run]) -> str:
    """Omits empty columns, and ends with the commits and machines of the rows."""
    header = ["Benchmark", "Result", "Range", "Baseline", "Ratio", "Servers' CPU per call"]
    body = [[*cells(row, runs), cpu_cell(row, runs)] for row in rows]
    used = [i for i in range(len(header)) if any(line[i] for line in body)]
    lines = ["| " + " | ".join(line[i] for i in used) + " |" for line in [header, *body]]
    lines.insert(1, "|---" * len(used) + "|")
    return "\n".join([*lines, "", provenance(rows, runs), ""])
