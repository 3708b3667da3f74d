"""The published measurements: a JSON list of runs, each with its commit, machine and results."""

import json
import re
from dataclasses import dataclass, replace
from typing import TypedDict

# Groups that `tools/bench all` leaves out.
OPTIONAL_GROUPS = {"kubernetes"}


class Result(TypedDict):
    """One object of the JSON that bench/result.cc prints. Its other keys are stored, but not read."""

    group: str
    subject: str
    value: float
    lowest_value: float | None
    highest_value: float | None
    unit: str
    peer: str | None
    peer_value: float | None
    ratio: float | None


@dataclass(frozen=True)
class Run:
    commit: str
    machine: str
    results: list[Result]


def parse_runs(text: str) -> list[Run]:
    return [Run(run["commit"], run["machine"], run["results"]) for run in json.loads(text)]


def format_runs(runs: list[Run]) -> str:
    """Has one result per line, for grep and for readable diffs."""
    def format_run(run: Run) -> str:
        results = ",\n".join(f"  {json.dumps(result)}" for result in run.results)
        source = f'"commit": {json.dumps(run.commit)}, "machine": {json.dumps(run.machine)}'
        return f'{{{source}, "results": [\n{results}\n]}}'

    return "[\n" + ",\n".join(map(format_run, runs)) + "\n]\n"


def add_run(runs: list[Run], new: Run) -> list[Run]:
    """Drops the results that `new` supersedes.

    An optional group supersedes only itself. Any other run supersedes all groups that are not optional, so that old
    results cannot fill the gaps of an incomplete run.
    """
    groups = {result["group"] for result in new.results}
    if not groups:
        raise ValueError("the files have no results")

    def is_kept(result: Result) -> bool:
        return result["group"] not in groups and (groups <= OPTIONAL_GROUPS or result["group"] in OPTIONAL_GROUPS)

    older = [replace(run, results=list(filter(is_kept, run.results))) for run in runs]
    return [run for run in older if run.results] + [new]


def keep_subjects(runs: list[Run], expression: str) -> list[Run]:
    return [replace(run, results=[result for result in run.results if re.fullmatch(expression, result["subject"])])
            for run in runs]


def find(runs: list[Run], subject: str, peer: str | None = None) -> tuple[Run, Result]:
    """Without `peer`, any baseline matches. Raises ValueError if there is no such result."""
    for run in runs:
        for result in run.results:
            if result["subject"] == subject and peer in (None, result["peer"]):
                return run, result
    raise ValueError(f'no result for "{subject}"' + (f' with the baseline "{peer}"' if peer else ""))


def find_suffixes(runs: list[Run], prefix: str) -> list[str]:
    """Returns the rest of each subject that starts with `prefix`. Raises ValueError if there is none."""
    subjects = [result["subject"] for run in runs for result in run.results]
    suffixes = [subject.removeprefix(prefix) for subject in subjects if subject.startswith(prefix)]
    if not suffixes:
        raise ValueError(f'no result for "{prefix}..."')
    return suffixes
