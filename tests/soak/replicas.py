"""Three blixardd processes on loopback that can be restarted and measured."""
import contextlib
import os
import socket
import subprocess
from pathlib import Path

IDS = (1, 2, 3)


class Replicas(contextlib.ExitStack):
    def __init__(self, binaries: Path, directory: Path) -> None:
        super().__init__()
        self.binaries = binaries
        self.directory = directory
        self.addresses = {replica: self._reserve_address() for replica in IDS}
        self.http = {replica: self._reserve_address() for replica in IDS}
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        for replica in IDS:
            self.callback(self.stop, replica, kill=True)

    def _reserve_address(self) -> str:
        holder = self.enter_context(socket.socket())
        holder.bind(("127.0.0.1", 0))
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        return f"127.0.0.1:{holder.getsockname()[1]}"

    def start(self, replica: int) -> None:
        with open(self.directory / f"{replica}.log", "ab") as log:
            self.processes[replica] = subprocess.Popen([
                self.binaries / "rpc/daemon/blixardd", "serve", f"--id={replica}", "--reuse-port",
                f"--data-dir={self.directory / str(replica)}", f"--http={self.http[replica]}",
                "--scheduler-cache-mib=2",  # a large cache fills so slowly that it looks like a leak
                *(f"--peer={peer}={address}" for peer, address in self.addresses.items())], stderr=log)

    def stop(self, replica: int, *, kill: bool) -> None:
        if process := self.processes.pop(replica, None):
            (process.kill if kill else process.terminate)()
            process.wait()

    def check_alive(self) -> None:
        for replica, process in self.processes.items():
            assert process.poll() is None, f"replica {replica} exited with code {process.returncode}"

    def transfer_leadership(self, replica: int) -> None:
        subprocess.run([self.binaries / "rpc/cli/blixardctl", "--endpoints", ",".join(self.addresses.values()),
                        "cluster", "transfer", str(replica)], check=True, stdout=subprocess.DEVNULL)

    def resident_mib(self, replica: int) -> float:
        pages = int(Path(f"/proc/{self.processes[replica].pid}/statm").read_text().split()[1])
        return pages * os.sysconf("SC_PAGE_SIZE") / 2**20

    def disk_mib(self, replica: int) -> float:
        total = 0
        for path in (self.directory / str(replica)).rglob("*"):
            with contextlib.suppress(FileNotFoundError):
                total += path.stat().st_blocks * 512
        return total / 2**20
