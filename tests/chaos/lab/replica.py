"""A blixardd with its own volume, log reader and network namespace."""
import contextlib
import os
import shutil
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

from host import Daemon
from supervisor import expect, wait_for

from ..history import Kind
from .site import PORT, Service, Site, execute

CALLS_PER_SECOND = 100  # of each client
VOLUME_MIB = 256


class Replica:
    def __init__(self, site: Site, number: int, flags: list[str]) -> None:
        self.site, self.number = site, number
        self.name = f"replica-{number}"
        self.ip = site.replica_ips[number]
        self.address = f"{self.ip}:{PORT}"
        self.http_address = f"{self.ip}:{PORT + 1}"
        self.directory = site.directory / self.name
        self.volume = self.directory / "volume"
        self.data = self.volume / "data"
        self.volume.mkdir(parents=True)
        execute("mount", "-t", "tmpfs", "-o", f"size={VOLUME_MIB}m", "tmpfs", self.volume)
        self.renew_certificate()
        log = self.directory / "stderr"
        os.mkfifo(log)
        self._log_pipe = os.open(log, os.O_RDWR | os.O_NONBLOCK)  # keeps the reader alive across restarts
        self._log_reader = Daemon(["cat", log], site.directory / f"{self.name}.log")
        flags = [*flags, "--shutdown-delay-ms=600000"]
        self.service = Service(site, self.name, Kind.REPLICA_DOWN, self._command() + flags, log,
                               env={**os.environ, "CHAOS_CALLER": self.name})

    def renew_certificate(self) -> None:
        with self.site.lock:
            self.site.replica_ca.issue(self.directory / "replica", self.name, self.ip)

    def replace_data(self, source: Path | None) -> None:
        """Leaves the volume empty without a source. The replica must be down."""
        shutil.rmtree(self.data, ignore_errors=True)
        if source:
            shutil.copytree(source, self.data)

    @contextlib.contextmanager
    def other_volume(self, kind: Kind, source: Path | None) -> Iterator[None]:
        """Restarts the replica on other data, and afterwards on its own."""
        with self.site.history.during(kind, self.name):
            with self.service.killed():
                original = self.data.rename(self.volume / "original")
                self.replace_data(source)
            try:
                yield
            finally:
                with self.service.killed():
                    self.replace_data(None)
                    original.rename(self.data)

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """A restart ends the freeze before its span ends."""
        process = self.service.process
        with self.site.history.during(Kind.FROZEN, self.name), contextlib.ExitStack() as stack:
            if process:
                process.send_signal(signal.SIGSTOP)
                stack.callback(process.send_signal, signal.SIGCONT)
            yield

    @contextlib.contextmanager
    def cut_from(self, peer: "Replica") -> Iterator[None]:
        with self.site.history.during(Kind.LINK_CUT, self.name, peer=peer.name):
            with self.site.network.cut(self.ip, peer.ip):
                yield

    @contextlib.contextmanager
    def disk_full(self) -> Iterator[None]:
        """Shrinks the volume to what is in use, which is much cheaper than filling it."""
        with self.site.history.during(Kind.DISK_FULL, self.name):
            wait_for("the volume to shrink", lambda: self._resize(max(shutil.disk_usage(self.volume).used, 1)), 60)
            try:
                yield
            finally:
                expect(self._resize(VOLUME_MIB << 20), "cannot enlarge the volume")

    @contextlib.contextmanager
    def log_blocked(self) -> Iterator[None]:
        """Stops the log's reader and fills its pipe."""
        reader = self._log_reader.process
        with self.site.history.during(Kind.LOG_BLOCKED, self.name):
            reader.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, reader.pid, os.WSTOPPED)
            for size in 4096, 1:
                with contextlib.suppress(BlockingIOError):
                    while True:
                        os.write(self._log_pipe, bytes(size))
            try:
                yield
            finally:
                reader.send_signal(signal.SIGCONT)

    def _resize(self, size_bytes: int) -> bool:
        """Fails if more than that is in use."""
        command = ["mount", "--options-mode=ignore", "-o", f"remount,size={size_bytes}", str(self.volume)]
        return subprocess.run(command, capture_output=True).returncode == 0

    def _command(self) -> list[str]:
        site = self.site
        return [site.programs.blixardd, "serve", f"--id={self.number}", *site.peer_flags, f"--data-dir={self.data}",
                "--tls=only", f"--tls-ca={site.ca_bundle}", f"--tls-peer-ca={site.replica_ca.certificate}",
                f"--tls-cert={self.directory}/replica.pem", f"--tls-key={self.directory}/replica.key",
                f"--fence-command={site.directory}/fence", f"--maintenance-command={site.directory}/maintain",
                f"--client-calls-per-second={CALLS_PER_SECOND}", "--disk-reserve-mib=16", "--slow-disk-s=0",
                "--tick-ms=100", "--heartbeat-ticks=2", f"--http={self.http_address}"]
