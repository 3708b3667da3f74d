#!/usr/bin/env python3
"""Publishes benchmark results.

Regenerates the charts and the tables between <!-- bench:NAME --> and <!-- /bench --> in docs/benchmarks.md and
README.md, and stores their results in bench/results.json. Writes nothing if a published row is missing. Without files,
it renders the stored results again, e.g. after a change to tools/bench_report/selection.py.
"""

import argparse
import json
import os
import platform
import re
import sys
from pathlib import Path

from bench_report.charts import draw
from bench_report.results import Run, add_run, format_runs, keep_subjects, parse_runs
from bench_report.selection import CHARTS, TABLES, match_published_rows
from bench_report.tables import table

RESULTS = "bench/results.json"
PAGES = ("docs/benchmarks.md", "README.md")
BLOCK = re.compile(r"(<!-- bench:(\w+) -->\n).*?(<!-- /bench -->)", re.DOTALL)


def update(root: Path, new: Run | None = None) -> None:
    runs = parse_runs((root / RESULTS).read_text("utf-8"))
    if new is not None:
        runs = add_run(runs, new)
    runs = keep_subjects(runs, match_published_rows())

    def replace(match: re.Match[str]) -> str:
        if match[2] not in TABLES:
            raise ValueError(f'a page has the unknown table "{match[2]}"')
        return match[1] + table(TABLES[match[2]], runs) + match[3]

    texts = {page: BLOCK.sub(replace, (root / page).read_text("utf-8")) for page in PAGES}
    texts |= {path: draw(chart(runs)) for path, chart in CHARTS.items()}
    texts[RESULTS] = format_runs(runs)
    for path, text in texts.items():
        (root / path).write_text(text, "utf-8")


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
    parser.add_argument("--commit", help="the measured commit; required with files")
    parser.add_argument("--machine", help="hardware; default: this machine")
    parser.add_argument("--print-rows", action="store_true",
                        help="print a regular expression for the published rows, then exit")
    parser.add_argument(
        "files", nargs="*", type=Path, help="from tools/bench --output=json"
    )
    args = parser.parse_args()
    if args.print_rows:
        print(match_published_rows())
        return
    if bool(args.commit) != bool(args.files):
        parser.error("give both --commit and files, or neither")
    try:
        results = [r for f in args.files for r in json.loads(f.read_bytes())]
        run = Run(args.commit, args.machine or this_machine(), results) if args.files else None
        update(Path(__file__).resolve().parent.parent, run)
    except KeyError as error:
        sys.exit(f"bench_docs: a result lacks the field {error}")
    except (OSError, ValueError) as error:
        sys.exit(f"bench_docs: {error}")


if __name__ == "__main__":
    main()
