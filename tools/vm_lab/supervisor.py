"""Runs a scenario in a temporary directory, then ends every process that it started."""
import ctypes
import os
import signal
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class Failure(Exception):
    pass


def say(message: str) -> None:
    print(message, file=sys.stderr, flush=True)


def expect(condition: object, message: str) -> None:
    if not condition:
        raise Failure(message)


def wait_for(description: str, condition: Callable[[], object], seconds: float = 300) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        expect(time.monotonic() < deadline, f"timed out waiting for {description}")
        time.sleep(0.5)


def process_stat(pid: int) -> list[str]:
    """The fields of /proc/PID/stat from the third (state) on; empty if the process is gone."""
    try:
        return Path(f"/proc/{pid}/stat").read_text(errors="replace").rpartition(")")[2].split()
    except OSError:
        return []


def children() -> list[int]:
    pids = [int(name) for name in os.listdir("/proc") if name.isdigit()]
    return [pid for pid in pids if process_stat(pid)[1:2] == [str(os.getpid())]]


def kill_descendants() -> None:
    while pids := children():
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
            os.waitpid(pid, 0)


def run_scenario(scenario: Callable[[Path], None], directory: Path) -> int:
    try:
        scenario(directory)
        sys.stdout.flush()
        return 0
    except Failure as failure:
        for log in sorted(directory.glob("*.log")):
            say("\n".join([f"--- {log.name}"] + log.read_text(errors="replace").splitlines()[-20:]))
        say(f"error: {failure}")
    except Exception:
        traceback.print_exc()
    return 1


def supervise(scenario: Callable[[Path], None]) -> int:
    """Returns an exit code. QEMU detaches from libvirtd, so this process adopts it as a subreaper."""
    expect(ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == 0, "cannot become a subreaper")
    for number in SIGNALS:
        signal.signal(number, signal.default_int_handler)
    # Not under TMPDIR: the paths of QEMU's sockets must stay below 108 bytes.
    with tempfile.TemporaryDirectory(prefix="blixard-", dir="/tmp") as directory:
        child = os.fork()
        if child == 0:
            code = 130
            try:
                code = run_scenario(scenario, Path(directory))
            finally:
                os._exit(code)
        try:
            while (ended := os.wait())[0] != child:
                pass
            return 0 if ended[1] == 0 else 1
        except KeyboardInterrupt:
            return 130
        finally:
            for number in SIGNALS:
                signal.signal(number, signal.SIG_IGN)
            kill_descendants()
