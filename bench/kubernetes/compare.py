"""Compares Blixard with kube-scheduler, kube-apiserver and etcd. Run it with tools/bench kubernetes.

Exit codes: 0 measured; 1 a round failed; 2 usage error, or missing traces or programs.
"""
import argparse
import functools
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

from blixard.errors import BlixardError

import report
from blixard_subject import BlixardSubject
from kubernetes_subject import SETUPS, KubernetesSubject, Setup
from programs import ensure_installed
from rounds import Round, StartSubject, measure
from servers import LOOPBACK
from workload import TRACE, BenchmarkError, Workload, read_workload


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--blixardd", type=Path, required=True, help="path of the program")
    parser.add_argument("--load-generator", type=Path, required=True, help="path of the program")
    parser.add_argument("--traces", type=Path, required=True, help=f"the directory that holds {TRACE}")
    parser.add_argument("--output", choices=("text", "json"), default="text", help="default: text")
    parser.add_argument("--rounds", type=int, default=5, help="default: 5")
    parser.add_argument("--quick", action="store_true", help="one round of 500 nodes and VMs instead of 5,000")
    parser.add_argument("--no-install", action="store_true", help="fail instead of downloading Kubernetes and etcd")
    arguments = parser.parse_args()
    for program in (arguments.blixardd, arguments.load_generator):
        if not program.is_file():
            parser.error(f"{program} not found")
    if arguments.rounds < 1:
        parser.error(f"--rounds: want at least 1, got {arguments.rounds}")
    if not (arguments.traces / TRACE).is_file():
        parser.error(f"--traces: {TRACE} not found in {arguments.traces}")
    return arguments


def isolate_client() -> None:
    """Keeps the user's credentials and proxy away from the Blixard client."""
    for name in [name for name in os.environ if name.startswith("BLIXARD_")]:
        del os.environ[name]
    os.environ["no_grpc_proxy"] = LOOPBACK


def list_wanted_setups() -> list[Setup]:
    """Follows bench/wanted_rows.h."""
    rows = os.environ.get("BLIXARD_BENCH_ROWS", ".*")
    return [setup for setup in SETUPS if re.fullmatch(rows, f"placements, {report.BLIXARD} vs {setup.name}")]


def run_rounds(blixard: StartSubject, setups: list[Setup], programs: Path, workload: Workload,
               count: int) -> dict[str, list[Round]]:
    systems: dict[str, StartSubject] = {
        report.BLIXARD: blixard,
        **{setup.name: functools.partial(KubernetesSubject, programs, setup) for setup in setups}}
    rounds: dict[str, list[Round]] = {name: [] for name in systems}
    for number in range(1, count + 1):
        for name, start in systems.items():
            measured = measure(start, workload)
            rounds[name].append(measured)
            print(f"round {number} of {count}, {name}: {measured.placements_per_s:.0f} VMs/s, "
                  f"{measured.server_cpu_us:.0f} us of server CPU each", file=sys.stderr)
    return rounds


def main() -> int:
    arguments = parse_arguments()
    size, count = (500, 1) if arguments.quick else (5000, arguments.rounds)
    setups = list_wanted_setups()
    isolate_client()
    # Unwinding stops the servers.
    for stop in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(stop, lambda number, _: sys.exit(128 + number))
    try:
        workload = read_workload(arguments.traces / TRACE, size)
        programs = ensure_installed(may_download=not arguments.no_install)
    except (BenchmarkError, OSError) as error:
        print(f"kubernetes: {error}", file=sys.stderr)
        return 2
    blixard = functools.partial(BlixardSubject, arguments.blixardd.resolve(), arguments.load_generator.resolve())
    try:
        results = report.results_of(run_rounds(blixard, setups, programs, workload, count))
    except (BenchmarkError, BlixardError, OSError, subprocess.CalledProcessError) as error:
        print(f"kubernetes: {error}", file=sys.stderr)
        return 1
    print(report.format_json(results) if arguments.output == "json" else report.format_text(results))
    return 0


if __name__ == "__main__":
    sys.exit(main())
