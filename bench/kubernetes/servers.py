"""The server processes of one round, with their directory, loopback ports and certificates."""
import contextlib
import os
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from workload import BenchmarkError

LOOPBACK = "127.0.0.1"
STARTUP_TIMEOUT_S = 120


def cpu_seconds_of(pid: int) -> float:
    # The ID that clock_getcpuclockid(3) returns on Linux. /proc only counts ticks of 10 ms.
    return time.clock_gettime(~pid << 3 | 2)


class Servers(contextlib.ExitStack):
    """Kills its processes and removes their files on exit."""

    def __init__(self) -> None:
        super().__init__()
        # /tmp may be a tmpfs, on which a sync costs nothing.
        parent = os.environ.get("TMPDIR") or "/var/tmp"
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="blixard-bench-", dir=parent)))
        self._processes: list[tuple[str, Path, subprocess.Popen[bytes]]] = []

    def create_certificates(self) -> None:
        """Writes NAME.pem, NAME.key and NAME-ca.pem for `server` and `client`, and both CAs to both-ca.pem."""
        self._issue("server", subject="/CN=server", alternative_name=f"IP:{LOOPBACK}")
        # Kubernetes reads the role from the organization, and Blixard from the URI.
        self._issue("client", subject="/O=system:masters/CN=client", alternative_name="URI:blixard:operator")
        authorities = [(self.directory / f"{name}-ca.pem").read_text() for name in ("server", "client")]
        (self.directory / "both-ca.pem").write_text("".join(authorities))

    def reserve_port(self) -> int:
        """Returns a free port. It stays bound until exit, so that only a server that names it can take it."""
        holder = self.enter_context(socket.socket())
        holder.bind((LOOPBACK, 0))
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        return int(holder.getsockname()[1])

    def start(self, program: Path, arguments: Sequence[str], environment: Mapping[str, str]) -> None:
        """Runs `program` in `directory`. It inherits no variables, which could name a proxy or another cluster."""
        log = self.directory / f"{program.name}-{len(self._processes)}.log"
        with log.open("wb") as output:
            process = self.enter_context(subprocess.Popen(
                [program, *arguments], cwd=self.directory, env=environment, stdin=subprocess.DEVNULL, stdout=output,
                stderr=output))
        self.callback(process.kill)
        self._processes.append((program.name, log, process))

    def check_alive(self) -> None:
        for name, log, process in self._processes:
            if process.poll() is not None:
                last_lines = "\n".join(log.read_text(errors="replace").splitlines()[-10:])
                raise BenchmarkError(f"{name} exited with code {process.returncode}:\n{last_lines}")

    def wait_until(self, is_ready: Callable[[], bool], name: str) -> None:
        deadline = time.monotonic() + STARTUP_TIMEOUT_S
        while not is_ready():
            self.check_alive()
            if time.monotonic() > deadline:
                raise BenchmarkError(f"{name} is not ready after {STARTUP_TIMEOUT_S} s")
            time.sleep(0.1)

    def cpu_seconds(self) -> dict[str, float]:
        """Returns the user and system time so far, summed over the processes of each program."""
        self.check_alive()
        seconds: dict[str, float] = {}
        for name, _, process in self._processes:
            seconds[name] = seconds.get(name, 0) + cpu_seconds_of(process.pid)
        return seconds

    def _issue(self, name: str, *, subject: str, alternative_name: str) -> None:
        authority = f"-subj /CN={name}-ca -addext keyUsage=critical,keyCertSign"
        leaf = (f"-subj {subject} -CA {name}-ca.pem -CAkey {name}-ca.key -addext basicConstraints=CA:FALSE "
                f"-addext subjectAltName={alternative_name}")
        for stem, flags in ((f"{name}-ca", authority), (name, leaf)):
            command = f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes {flags}"
            subprocess.run([*command.split(), "-keyout", f"{stem}.key", "-out", f"{stem}.pem"], cwd=self.directory,
                           check=True, capture_output=True)
