#!/usr/bin/env python3
"""Regenerates the result tables in docs/benchmarks.md and README.md.

Replaces the text between <!-- bench:NAME --> and <!-- /bench -->, where NAME
is a benchmark group, "run" or "headlines". Writes nothing unless the results
cover every table, so the pages never mix runs. An optional group is the
exception: it is measured alone, and its table names its own run.
"""

import argparse
import json
import math
import os
import platform
import re
import sys
from pathlib import Path
from typing import TypedDict

PAGES = ("docs/benchmarks.md", "README.md")
BLOCK = re.compile(r"(<!-- bench:(\w+) -->\n).*?(<!-- /bench -->)", re.DOTALL)

# Groups that `tools/bench all` leaves out.
OPTIONAL_GROUPS = {"kubernetes"}

# The rows of the README: (subject, baseline) and the name to show.
HEADLINES: dict[tuple[str, str | None], str] = {
    ("CreateVm, 64 in flight", "etcd put"):
        "Create a VM, 64 calls in flight",
    ("CreateVm, 64 in flight, p99", "etcd put"):
        "Create a VM, 64 calls in flight, p99 latency",
    ("create + delete, five dashboards open, 100,000 nodes", "none open"):
        "Create and delete VMs, 100,000 nodes, five dashboards open",
    ("remove + place, hosts_azure_zones", None):
        "Remove and place a VM, 100,000 mixed nodes",
    ("VMs placed, Huawei C1", None):
        "VMs placed, of 4,998 in a Huawei trace",
    ("empty nodes, W, 600 moves", None):
        "Empty nodes of 1,460, after up to 600 migrations",
    ("Raft commits, TCP, 1 in flight", "C-raft 0.15"):
        "Raft commits over TCP, 1 in flight",
    ("Raft commits, TCP, 512 in flight", "C-raft 0.15"):
        "Raft commits over TCP, 512 in flight",
    ("pool acquire + release, 1 thread", "mimalloc"):
        "Acquire and release a pooled object, 1 thread",
}

# Constants that bench/allocations prints; the pages show only measurements.
UNMEASURED_BASELINES = ("guide's claim, before", "guide's claim, after")

# Comparisons that the pages omit, as patterns of "SUBJECT vs BASELINE". Our
# own result is still shown.
UNFAIR_COMPARISONS = (
    r"in flight.*mutual TLS.* vs etcd",  # etcd 3.4 has a slow path for TLS
    r" vs scan$",  # padded rows, and no selectors or booking
    r" vs (first fit|threshold)$",  # weak alternatives
)


class Result(TypedDict):
    """One object of the JSON that bench/result.cc prints."""

    group: str
    subject: str
    value: float
    lowest_value: float | None
    highest_value: float | None
    unit: str
    peer: str | None
    peer_value: float | None
    ratio: float | None


def number(value: float | None) -> str:
    """Keeps three significant digits, or four for values in the thousands."""
    if value is None:
        return ""
    if value >= 10_000:
        value = float(f"{value:.3g}")
    if value == int(value):
        return f"{value:,.0f}"
    decimals = max(0, 2 - math.floor(math.log10(abs(value))))
    return f"{value:,.{decimals}f}"


def publishable(results: list[Result]) -> list[Result]:
    """Drops unmeasured and unfair baselines, and multiples of them."""
    kept: list[Result] = []
    for result in results:
        if result["peer"] in UNMEASURED_BASELINES or result["unit"] == "scans":
            continue
        comparison = f"{result['subject']} vs {result['peer']}"
        if any(re.search(unfair, comparison) for unfair in UNFAIR_COMPARISONS):
            result = result.copy()
            result["peer"] = result["peer_value"] = result["ratio"] = None
        if not kept or result_cells(kept[-1]) != result_cells(result) or result["peer"]:
            kept.append(result)
    return kept


def result_cells(result: Result) -> list[str]:
    low, high = number(result["lowest_value"]), number(result["highest_value"])
    value = f"{number(result['value'])} {result['unit']}".strip()
    return [result["subject"].strip(), value, f"{low}–{high}" if low else ""]


def baseline_cells(result: Result) -> list[str]:
    if result["peer"] is None:
        return ["", ""]
    baseline = f"{result['peer']}: {number(result['peer_value'])}"
    return [baseline, number(result["ratio"])]


def table(results: list[Result]) -> str:
    """Lists each subject once, with a further row for each extra baseline."""
    compared = {r["subject"] for r in results if r["peer"]}
    rows: list[list[str]] = []
    previous = None
    for result in results:
        if result["peer"] is None and result["subject"] in compared:
            continue
        cells = result_cells(result)
        shown = [""] * len(cells) if cells == previous else cells
        rows.append(shown + baseline_cells(result))
        previous = cells
    header = ["Benchmark", "Result", "Range", "Baseline", "Ratio"]
    used = [i for i in range(len(header)) if any(row[i] for row in rows)]
    return "".join(
        "| " + " | ".join(row[i] for i in used) + " |\n"
        for row in [header, ["---"] * len(header), *rows]
    )


def headline(results: list[Result], subject: str, peer: str | None) -> Result:
    """Returns a copy of the result, under its display name."""
    for result in results:
        if (result["subject"], result["peer"]) == (subject, peer):
            shown = result.copy()
            shown["subject"] = HEADLINES[subject, peer]
            return shown
    raise ValueError(f'no result for "{subject}" with baseline {peer}')


def block(name: str, results: list[Result], run: str) -> str:
    if name == "run":
        return run
    if name == "headlines":
        return table([headline(results, *key) for key in HEADLINES])
    group = [r for r in results if r["group"] == name]
    if not group:
        raise ValueError(f'no results for group "{name}"')
    text = table(group)
    return f"{run}\n{text}" if name in OPTIONAL_GROUPS else text


def is_kept(name: str, results: list[Result]) -> bool:
    """Whether the block belongs to another kind of run than the results."""
    groups = {r["group"] for r in results}
    if name in OPTIONAL_GROUPS:
        return name not in groups
    return bool(groups) and groups <= OPTIONAL_GROUPS


def update(root: Path, results: list[Result], run: str) -> None:
    def replace(match: re.Match[str]) -> str:
        if is_kept(match[2], results):
            return match[0]
        return match[1] + block(match[2], publishable(results), run) + match[3]

    texts = {
        page: BLOCK.sub(replace, (root / page).read_text("utf-8"))
        for page in PAGES
    }
    for page, text in texts.items():
        (root / page).write_text(text, "utf-8")


def this_machine() -> str:
    cpus = Path("/proc/cpuinfo").read_text()
    model = re.search(r"model name\s*: (.*)", cpus)
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return (
        f"{len(os.sched_getaffinity(0))} CPUs "
        f"({model[1] if model else platform.machine()}), "
        f"{memory / 2**30:.0f} GiB, "
        f"{platform.freedesktop_os_release()['PRETTY_NAME']}"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--commit", required=True, help="the measured commit")
    parser.add_argument("--machine", help="hardware; default: this machine")
    parser.add_argument(
        "files", nargs="+", type=Path, help="from tools/bench --output=json"
    )
    args = parser.parse_args()
    try:
        machine = args.machine or this_machine()
        run = f"Measured at commit `{args.commit}` on {machine}.\n"
        results = [r for f in args.files for r in json.loads(f.read_bytes())]
        update(Path(__file__).resolve().parent.parent, results, run)
    except KeyError as error:
        sys.exit(f"bench_docs: a result lacks the field {error}")
    except (OSError, ValueError) as error:
        sys.exit(f"bench_docs: {error}")


if __name__ == "__main__":
    main()
