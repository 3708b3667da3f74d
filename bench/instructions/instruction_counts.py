"""Counts the instructions per operation of the hot paths, and compares them with the counts that are recorded for the
same compiler version and architecture. Run it with tools/bench instructions.

Exit codes: 0 no regression, or nothing is recorded for this compiler; 1 a count rose by 10 % or more, the recorded
paths are not the measured ones, or counting failed; 2 usage error.
"""
import argparse
import json
import platform
import re
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

FAILING_RISE_PERCENT = 10
UPDATE = "tools/bench instructions --update-counts"

Counts = dict[str, float]  # instructions per operation, by path


def parse_profile(text: str) -> tuple[str, float]:
    """Returns the path and its count from one of the profiles that hot_paths.cc dumps."""
    label = re.search(r"^desc: Trigger: Client Request: ([1-9]\d*) (.+)$", text, re.MULTILINE)
    total = re.search(r"^totals: ([1-9]\d*)$", text, re.MULTILINE)
    if not label or not total:
        raise ValueError("a Callgrind profile has no name or no instructions")
    return label[2], round(int(total[1]) / int(label[1]), 1)


def measure(program: Path) -> tuple[str, Counts]:
    """Returns the program's compiler and its counts."""
    with tempfile.TemporaryDirectory() as directory:
        compiler = subprocess.check_output(
            ["valgrind", "--quiet", "--tool=callgrind", "--collect-atstart=no", "--callgrind-out-file=profile",
             program.resolve()], cwd=directory, text=True)
        profiles = sorted(Path(directory).glob("profile.*"), key=lambda path: int(path.suffix[1:]))
        if not profiles:
            raise ValueError(f"{program} dumped no profile")
        return f"{compiler.strip()}, {platform.machine()}", dict(parse_profile(path.read_text()) for path in profiles)


def read_recorded(path: Path) -> dict[str, Counts]:
    try:
        recorded: dict[str, Counts] = json.loads(path.read_text())
        if all(count > 0 for counts in recorded.values() for count in counts.values()):
            return recorded
    except (AttributeError, TypeError, ValueError):
        pass
    raise ValueError(f"{path}: want a JSON object with positive counts by compiler and path")


def rise_percent(count: float, recorded: float) -> float:
    return round(100 * (count / recorded - 1), 6)  # so that exactly 10 % is not 9.999... %


def has_regressed(count: float, recorded: float) -> bool:
    return rise_percent(count, recorded) >= FAILING_RISE_PERCENT


def find_failures(counts: Counts, recorded: Counts) -> list[str]:
    failures = [f'"{name}" is no longer measured' for name in recorded if name not in counts]
    for name, count in counts.items():
        if name not in recorded:
            failures.append(f'"{name}" has no recorded count')
        elif has_regressed(count, recorded[name]):
            failures.append(f'"{name}" rose from {recorded[name]} to {count} instructions')
    return failures


def format_text(counts: Counts, recorded: Counts) -> str:
    width = max(map(len, counts))
    lines = [f"{'subject':{width}}  instructions    recorded    change"]
    for name, count in counts.items():
        before = recorded.get(name)
        change = f"  {before:10.1f}  {rise_percent(count, before):+6.1f} %" if before else ""
        lines.append(f"{name:{width}}  {count:12.1f}{change}")
    return "\n".join(lines)


def format_json(counts: Counts, recorded: Counts) -> str:
    """Has the keys of bench/result.h and one object per line, as tools/json_lists.sh expects."""
    lines = []
    for name, count in counts.items():
        result: dict[str, object] = {"group": "instructions", "subject": name, "value": count, "unit": "instructions"}
        result |= dict.fromkeys(("peer", "peer_value", "ratio", "lowest_ratio", "highest_ratio", "target", "reached",
                                 "lowest_value", "highest_value"))
        if before := recorded.get(name):
            result.update(peer="recorded", peer_value=before, ratio=before / count,
                          target=f"< +{FAILING_RISE_PERCENT} %", reached=not has_regressed(count, before))
        lines.append(f"  {json.dumps(result)}")
    return "[\n" + ",\n".join(lines) + "\n]"


def run(arguments: argparse.Namespace) -> int:
    by_compiler = read_recorded(arguments.counts)
    compiler, counts = measure(arguments.program)
    recorded = by_compiler.get(compiler, {})
    print(f"compiler: {compiler}", file=sys.stderr)
    print((format_json if arguments.output == "json" else format_text)(counts, recorded))
    if arguments.update_counts:
        arguments.counts.write_text(json.dumps(by_compiler | {compiler: counts}, indent=2) + "\n")
    elif compiler not in by_compiler:
        print(f"Nothing was compared: this compiler has no counts. Before your change, run: {UPDATE}", file=sys.stderr)
    elif failures := find_failures(counts, recorded):
        print(*failures, f"If this is intended, run: {UPDATE}", sep="\n", file=sys.stderr)
        return 1
    return 0


def main(argv: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=Path, help="path of hot_paths")
    parser.add_argument("--counts", type=Path, default=Path(__file__).with_name("counts.json"),
                        help="the recorded counts; default: counts.json beside this script")
    parser.add_argument("--update-counts", action="store_true", help="replace this compiler's recorded counts")
    parser.add_argument("--output", choices=("text", "json"), default="text", help="default: text")
    try:
        return run(parser.parse_args(argv))
    except (OSError, ValueError, subprocess.CalledProcessError) as error:
        print(f"instructions: {error}", file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
