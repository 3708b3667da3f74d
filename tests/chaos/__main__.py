"""Finds the programs, runs schedules in parallel, and reports."""
import argparse
import concurrent.futures
import dataclasses
import itertools
import json
import os
import signal
import subprocess
import sys
import time
import traceback
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from supervisor import SIGNALS, Failure, expect, say

from .activity import FAULTS, WORKLOADS
from .checks.coverage import EVENTS
from .checks.violation import KNOWN_VIOLATIONS, parse_known
from .history import History
from .lab.site import Programs
from .options import parse_arguments, repeat_command
from .report import Run, exit_code, format_summary, summarize
from .sandbox import Sandbox, find_obstacle
from .schedule import Schedule, draw

ROOT = Path(__file__).resolve().parents[2]
PACKAGES = {"blixardd": "rpc/daemon", "blixardctl": "rpc/cli", "blixard-agent": "agent",
            "chaos-agent": "tests/chaos/agent"}
STAGGER_S = 16 / (os.cpu_count() or 1)  # between the starts of two runs, whose setup needs the most CPU


def find_program(directory: Path | None, name: str, *, required: bool = False) -> str:
    """Looks in the directory itself, and where Bazel puts the program."""
    candidates = [directory / name, directory / PACKAGES[name] / name] if directory else []
    found = next((str(path) for path in candidates if path.is_file() and os.access(path, os.X_OK)), "")
    expect(found or not (directory and required), f"{directory} has no executable {name}")
    return found


def find_programs(arguments: argparse.Namespace) -> Programs:
    """Builds those that --programs does not supply."""
    given: Path | None = arguments.programs
    previous = find_program(arguments.previous, "blixardctl", required=True)
    paths = {name: find_program(given, name, required=name != "chaos-agent")
             for name in ("blixardd", "blixardctl", "chaos-agent")}
    if targets := [f"//{PACKAGES[name]}:{name}" for name, path in paths.items() if not path]:
        build = subprocess.run([ROOT / "tools/build", "--as-tests", *targets], stdout=subprocess.PIPE, text=True)
        expect(build.returncode == 0, "the build has failed")
        paths = {name: path or find_program(Path(build.stdout.strip()), name) for name, path in paths.items()}
    templates = given if given and (given / "cloud-image.prepare").exists() else ROOT / "packaging/agent"
    agents = [find_program(each, "blixard-agent") for each in (arguments.previous, given)]
    return Programs(paths["blixardd"], paths["blixardctl"], paths["chaos-agent"], str(templates),
                    [agent for agent in agents if agent], previous)


def draw_schedule(arguments: argparse.Namespace, seed: int) -> Schedule:
    return draw(seed, arguments.schedule_seconds, arguments.faults, arguments.workloads)


def search(arguments: argparse.Namespace, programs: Programs) -> Iterator[dict[str, Any]]:
    """Yields the recordings as their runs end."""
    deadline = time.monotonic() + 60 * arguments.minutes
    seeds = itertools.takewhile(lambda seed: seed < arguments.seed + arguments.jobs or time.monotonic() < deadline,
                                itertools.count(arguments.seed))
    running: dict[concurrent.futures.Future[dict[str, Any]], Sandbox] = {}
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        try:
            while True:
                if len(running) < arguments.jobs and (seed := next(seeds, None)) is not None:
                    say(f"seed {seed}: running")
                    sandbox = Sandbox(draw_schedule(arguments, seed), programs)
                    running[pool.submit(sandbox.wait)] = sandbox
                if not running:
                    return
                for future in concurrent.futures.wait(running, STAGGER_S).done:
                    del running[future]
                    recording = future.result()
                    recording["repeat"] = repeat_command(arguments, recording["schedule"]["seed"])
                    if arguments.artifacts:
                        save(recording, arguments.artifacts / str(recording["schedule"]["seed"]))
                    yield recording
        finally:
            for sandbox in running.values():
                sandbox.abort()


def save(recording: dict[str, Any], directory: Path) -> None:
    directory.mkdir(exist_ok=True)
    for name, text in recording.pop("logs").items():
        (directory / name).write_text(text)
    (directory / "recording.json").write_text(json.dumps(recording))


def load(file: Path) -> dict[str, Any]:
    try:
        stored = json.loads(file.read_text())
        History.from_json(stored["history"])
        return {key: stored[key] for key in ("schedule", "history", "seconds", "errors", "repeat")}
    except (KeyError, TypeError, ValueError) as error:
        raise Failure(f"{file} is not a recording of this version: {error!r}") from None


def report(arguments: argparse.Namespace, recordings: Iterator[dict[str, Any]], known: set[str]) -> int:
    """After an interrupt, it summarizes the runs that have ended."""
    runs, is_interrupted = [], False
    try:
        for recording in recordings:
            runs.append(Run.judge(recording, known))
            print(runs[-1], file=sys.stderr if arguments.output == "json" else sys.stdout, flush=True)
    except KeyboardInterrupt:
        is_interrupted = True
    summary = summarize(runs, arguments.require)
    print(json.dumps(summary) if arguments.output == "json" else format_summary(summary))
    return 130 if is_interrupted else exit_code(summary)


def list_activities(output: str) -> None:
    listing = {"faults": {name: FAULTS[name].__doc__ for name in sorted(FAULTS)},
               "workloads": {name: WORKLOADS[name].__doc__ for name in sorted(WORKLOADS)}}
    if output == "json":
        return print(json.dumps(listing))
    for title, descriptions in listing.items():
        print(f"{title}:", *(f"  {name:21} {text}" for name, text in descriptions.items()), sep="\n")


def load_known(path: Path) -> set[str]:
    try:
        return parse_known(path.read_text())
    except ValueError as error:
        raise Failure(f"{path}: {error}") from None


def main(arguments: argparse.Namespace) -> int:
    for name in arguments.faults or []:
        expect(name in FAULTS, f'fault "{name}" not found; see --list')
    for name in arguments.workloads or []:
        expect(name in WORKLOADS, f'workload "{name}" not found; see --list')
    for name in arguments.require:
        expect(name in EVENTS, f'event "{name}" not found; see --help')
    known = load_known(arguments.known or KNOWN_VIOLATIONS)
    if arguments.list:
        list_activities(arguments.output)
        return 0
    if arguments.dry_run:
        schedule = draw_schedule(arguments, arguments.seed)
        print(json.dumps(dataclasses.asdict(schedule)) if arguments.output == "json" else schedule)
        return 0
    if arguments.recheck:
        files = sorted(arguments.recheck.rglob("recording.json"))
        expect(files, f"{arguments.recheck} has no recording.json")
        return report(arguments, map(load, files), known)
    obstacle = find_obstacle()
    expect(not obstacle, f"this machine does not permit the namespaces that a run needs: {obstacle}")
    if arguments.artifacts:
        arguments.artifacts.mkdir(parents=True, exist_ok=True)
    programs = find_programs(arguments)
    say("\n".join(f"{name}: {path}" for name, path in vars(programs).items() if path))
    return report(arguments, search(arguments, programs), known)


if __name__ == "__main__":
    for number in SIGNALS:
        signal.signal(number, signal.default_int_handler)
    try:
        sys.exit(main(parse_arguments()))
    except (Failure, OSError) as problem:
        say(f"tools/chaos: {problem}")
        sys.exit(2)
    except KeyboardInterrupt:
        sys.exit(130)
    except Exception:
        traceback.print_exc()
        sys.exit(2)  # Python's own code would mean a violation
