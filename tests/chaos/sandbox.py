"""Runs one schedule in new user, PID, mount and network namespaces.

The kernel removes all of a run's processes, files and links when the namespace's first process ends, however that
happens. The job arrives on standard input, whose end aborts the run, and the recording leaves on standard output.
"""
import dataclasses
import json
import os
import subprocess
import sys
import threading
import time
import traceback
from pathlib import Path
from typing import Any

from supervisor import Failure, expect, wait_for

from .activity import FAULTS, WORKLOADS
from .checks.consistency import AVAILABLE_S
from .checks.status import STEP_S, is_listed
from .history import History, Kind
from .lab.cluster import SETUP_TIMEOUT_S, Cluster
from .lab.control import ControlServer
from .lab.site import Programs, Site, execute
from .observers import ReplicaProbe, StatusObserver, watch_for_stalls
from .schedule import Schedule

UNSHARE = ["unshare", "--map-root-user", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
DIRECTORY = Path("/run/chaos")  # on a tmpfs that only the sandbox sees
HEAL_TIMEOUT_S = 90
MAX_LOG_BYTES = 1 << 20


def environment() -> dict[str, str]:
    """Without the user's endpoints, contexts and proxies."""
    kept = {name: os.environ[name] for name in ("PYTHONPATH", "LD_LIBRARY_PATH") if name in os.environ}
    return {**kept, "PATH": os.environ["PATH"] + ":/usr/sbin:/sbin", "HOME": str(DIRECTORY), "TMPDIR": str(DIRECTORY),
            "GRPC_VERBOSITY": "NONE", "GRPC_ENABLE_FORK_SUPPORT": "0"}


def find_obstacle() -> str:
    """Says why this machine cannot run a sandbox. Empty if it can."""
    probe = "mount -t tmpfs tmpfs /run && ip link add type veth && ip rule add ipproto tcp dport 1 blackhole"
    done = subprocess.run([*UNSHARE, "sh", "-c", probe], env=environment(), capture_output=True, text=True)
    return "" if done.returncode == 0 else done.stderr.strip() or "unshare failed"


class Sandbox:
    """The outside of a run."""

    def __init__(self, schedule: Schedule, programs: Programs) -> None:
        self._schedule = schedule
        job, lifeline = os.pipe()
        # The shell stays as the first process, and reaps orphans.
        command = [*UNSHARE, "sh", "-c", '"$@"; exit', "sh", sys.executable, "-B", "-m", __name__]
        self._process = subprocess.Popen(command, stdin=job, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                         env=environment(), cwd="/", start_new_session=True)
        os.close(job)
        self._lifeline = open(lifeline, "w")
        print(json.dumps([dataclasses.asdict(schedule), vars(programs)]), file=self._lifeline, flush=True)

    def abort(self) -> None:
        self._lifeline.close()

    def wait(self) -> dict[str, Any]:
        """Returns the recording, with the keys schedule, history, seconds, errors and logs."""
        try:
            output, messages = self._process.communicate(timeout=self._schedule.seconds + 1000)
        except subprocess.TimeoutExpired:
            self._process.kill()
            output, messages = self._process.communicate()
        self.abort()
        if self._process.returncode == 0:
            recording = json.loads(output)
        else:
            recording = {"history": History().to_json(), "seconds": 0, "logs": {},
                         "errors": [f"the sandbox ended with code {self._process.returncode}: {messages}"]}
        return {"schedule": dataclasses.asdict(self._schedule), **recording}


def start(cluster: Cluster) -> None:
    cluster.spawn(ControlServer(cluster).serve, awaited=False)
    cluster.spawn(cluster.supervise, awaited=False)
    watch_for_stalls(cluster)
    cluster.start()
    cluster.spawn(StatusObserver(cluster).run, awaited=False)
    for replica in cluster.replicas:
        probe = ReplicaProbe(cluster, replica)
        cluster.spawn(probe.run, awaited=False)
        cluster.spawn(probe.count_batched_calls, awaited=False)
    wait_for("the agents to join", lambda: cluster.have_agents_joined() or cluster.errors, SETUP_TIMEOUT_S)


def disturb(cluster: Cluster, schedule: Schedule) -> None:
    workloads = [WORKLOADS[name](cluster, seed) for name, seed in schedule.workloads.items()]
    for workload in workloads:
        workload.prepare()
    for workload in workloads:
        cluster.spawn(workload.run)
    origin = time.monotonic()
    for each in schedule.injections:
        time.sleep(max(origin + each.at_s - time.monotonic(), 0))
        cluster.spawn(FAULTS[each.fault](cluster, each.seed, each.seconds).run)
    time.sleep(max(origin + schedule.seconds - time.monotonic(), 0))


def heal(cluster: Cluster) -> None:
    """Ends all faults, and observes until the cluster has converged or has had the time to."""
    history = cluster.history
    cluster.healing.set()
    wait_for("the faults to end", lambda: not any(thread.is_alive() for thread in cluster.threads), HEAL_TIMEOUT_S)
    with history.during(Kind.HEALED) as healed:
        since = healed.start + 2
        while history.now() < since + AVAILABLE_S and not is_available(cluster, since):
            time.sleep(0.5)
        while history.now() < since + AVAILABLE_S + STEP_S and is_available(cluster, since) and has_silent_vm(history):
            time.sleep(1)
    for replica in cluster.replicas:
        ReplicaProbe(cluster, replica).record_lost_data()


def is_available(cluster: Cluster, since: float) -> bool:
    """Whether the cluster has acknowledged a write since then, and every replica has served a read."""
    readers = {read.subject for read in cluster.history.find(Kind.READ_SET, start=since) if read.ok}
    return cluster.history.statuses[-1].start > since and len(readers) == len(cluster.replicas)


def has_silent_vm(history: History) -> bool:
    """Whether a VM that should run neither does nor is a problem."""
    status = history.statuses[-1]
    return any(vm["desired"] == "RUNNING" and not vm["stopped_by_drain"] and not is_listed(history, status, name)
               and not history.holds(Kind.GUEST, subject=vm["identity"]) for name, vm in status.vms.items())


def record(schedule: Schedule, programs: Programs) -> dict[str, Any]:
    history = History()
    errors: list[str] = []
    try:
        execute("mount", "-t", "tmpfs", "tmpfs", DIRECTORY.parent)
        DIRECTORY.mkdir()
        os.chdir(DIRECTORY)  # for core dumps
        cluster = Cluster(Site(DIRECTORY, programs, history), schedule.layout)
        errors = cluster.errors
        start(cluster)
        disturb(cluster, schedule)
        heal(cluster)
        cluster.site.lock.acquire()  # the ground truth stays as it is
    except Failure as failure:
        errors.append(str(failure))
    except Exception:
        errors.append(traceback.format_exc())
    stored = history.to_json()
    logs = {log.name: log.read_text(errors="replace").replace("\0", "")[-MAX_LOG_BYTES:]
            for log in DIRECTORY.glob("*.log")}
    return {"history": stored, "seconds": history.now(), "errors": errors, "logs": logs}


def exit_with_parent() -> None:
    sys.stdin.read()
    os._exit(1)


def main() -> None:
    expect(os.getpid() == 2, "this module mounts over /run, so only tools/chaos may start it")
    schedule, programs = json.loads(sys.stdin.readline())
    threading.Thread(target=exit_with_parent, daemon=True).start()
    print(json.dumps(record(Schedule.from_json(schedule), Programs(**programs))), flush=True)
    os._exit(0)


if __name__ == "__main__":
    main()
