"""The command line. This module needs no third-party package, so that --help works before any is installed."""
import argparse
import random
import shlex
from collections.abc import Callable
from pathlib import Path

from .checks.coverage import EVENTS

DESCRIPTION = """\
Runs three blixardd with TLS and eight hosts under a random schedule of work and faults, and checks
the guarantees of docs/guarantees.md against ground truth. Each run has its own namespaces, and
leaves no process or file behind. tests/chaos/README.md describes the checks."""

EPILOG = """\
Examples:
  tools/chaos                                     # one random schedule
  tools/chaos --seed 1 --minutes 30 --jobs 4 --artifacts found
  tools/chaos --seed 17 --known /dev/null         # also show the timelines of known violations
  tools/chaos --faults restore,power-loss --workloads vm-lifecycle,drains
  tools/chaos --previous release/0.8.0

Exit codes: 0 no unknown violation; 1 an unknown violation, or a required event is missing; 2 wrong
usage, or a run could not be set up or finished; 3 inconclusive, because the machine stalled in every
run; 130 interrupted."""


def in_range(low: int, high: int) -> Callable[[str], int]:
    def integer(text: str) -> int:
        if not low <= int(text) <= high:
            raise argparse.ArgumentTypeError(f"want {low} to {high}, got {text}")
        return int(text)
    return integer


def names(text: str) -> list[str]:
    return [name for name in text.split(",") if name]


def directory(text: str) -> Path:
    if not Path(text).is_dir():
        raise argparse.ArgumentTypeError(f"directory {text} not found")
    return Path(text).resolve()


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("tools/chaos", "%(prog)s [OPTIONS]", DESCRIPTION, EPILOG, allow_abbrev=False,
                                     formatter_class=lambda prog: argparse.RawDescriptionHelpFormatter(prog, width=100))
    add = parser.add_argument
    add("--seed", metavar="N", type=in_range(0, 2**53), default=random.randrange(10**6),
        help="seed of the first schedule; later ones count up (default: random)")
    add("--minutes", metavar="N", type=in_range(0, 100_000), default=0,
        help="start new schedules for this many minutes of wall-clock time (default: one schedule per job)")
    add("--jobs", metavar="N", type=in_range(1, 256), default=1, help="schedules that run at once (default: 1)")
    add("--schedule-seconds", metavar="N", type=in_range(10, 900), default=90,
        help="length of each schedule, without setup and healing; 10 to 900 (default: 90)")
    add("--faults", metavar="A,B", type=names, help="inject these faults (default: the seed picks 3 to 6)")
    add("--workloads", metavar="A,B", type=names, help="run these workloads (default: the seed picks)")
    add("--programs", metavar="DIR", type=directory,
        help="directory with blixardd and blixardctl of this or the previous release, and optionally "
             "blixard-agent, chaos-agent, cloud-image.prepare and cloud-image.release (default: build this checkout "
             "as tools/test does)")
    add("--previous", metavar="DIR", type=directory,
        help="directory with the previous release's blixardctl, and optionally its blixard-agent "
             "(default: skip the faults that need them)")
    add("--known", metavar="FILE", type=Path, help="known violations (default: tests/chaos/known_violations.txt)")
    add("--require", metavar="A,B", type=names, default=[],
        help=f"fail unless these events occur: {', '.join(EVENTS)} (default: none)")
    add("--artifacts", metavar="DIR", type=Path,
        help="save each run's recording and logs in DIR/SEED (default: save nothing)")
    add("--output", choices=["text", "json"], default="text",
        help="format of the summary; with json, progress goes to standard error (default: text)")
    add("--no-install", action="store_true", help="fail instead of installing missing Debian packages")
    add = parser.add_mutually_exclusive_group().add_argument
    add("--list", action="store_true", help="list the faults and workloads, and exit")
    add("--dry-run", action="store_true", help="print the seed's schedule, and exit")
    add("--recheck", metavar="DIR", type=directory, help="check the recordings that --artifacts has saved, and exit")
    return parser.parse_args()


def repeat_command(arguments: argparse.Namespace, seed: int) -> str:
    words = ["tools/chaos", f"--seed={seed}", f"--schedule-seconds={arguments.schedule_seconds}"]
    for flag in "faults", "workloads", "programs", "previous", "known":
        if (value := getattr(arguments, flag)) is not None:
            words.append(f"--{flag}={','.join(value) if isinstance(value, list) else value}")
    return shlex.join(words)


if __name__ == "__main__":
    parse_arguments()
