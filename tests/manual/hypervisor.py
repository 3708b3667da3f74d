"""A hypervisor in memory for tests/chaos/agent. libvirt's test driver cannot migrate, and QEMU is too slow for CI."""
import contextlib
import socketserver
import threading
from collections.abc import Iterator
from pathlib import Path

_LOCK = threading.Lock()  # of all hosts, since a migration changes two


class Hypervisor:
    """The methods up to `serving` are the agent's requests."""

    def __init__(self, peers: dict[str, "Hypervisor"]) -> None:
        self._peers = peers
        self._domains: dict[str, tuple[str, str]] = {}  # the start generation and owner ID, by VM ID
        self.running: set[str] = set()

    def read_host(self) -> str:
        return "16000 65536"

    def list_active(self) -> str:
        return " ".join(f"{vm} {self._domains[vm][0]}" for vm in self.running)

    def inspect(self, vm: str) -> str:
        state = "running" if vm in self.running else "stopped" if vm in self._domains else "absent"
        generation, owner = self._domains.get(vm, ("0", ""))
        return f"{state} {generation} 0 {owner}"

    def start(self, vm: str, generation: str, _name: str, _template: str, owner: str = "") -> None:
        self._domains[vm] = generation, owner
        self.running.add(vm)

    def shutdown(self, vm: str) -> None:
        self.running.discard(vm)

    kill = shutdown

    def remove(self, vm: str) -> None:
        self._domains.pop(vm, None)

    def check_receive(self) -> None:
        """Every host can receive."""

    def send(self, vm: str, target: str) -> None:
        self.running.remove(vm)
        self._peers[target]._domains[vm] = self._domains[vm]
        self._peers[target].running.add(vm)

    def cancel_send(self, _vm: str) -> None:
        """A transfer takes no time, so none is in flight."""

    @contextlib.contextmanager
    def serving(self, directory: Path) -> Iterator[None]:
        hypervisor = self

        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                with contextlib.suppress(ConnectionError):  # the agent may have been killed
                    if words := self.rfile.readline().decode().split():
                        with _LOCK:
                            result = getattr(hypervisor, words[0])(*words[1:])
                        self.wfile.write(f"ok {result or ''}".encode())

        with contextlib.chdir(directory):  # the whole path may be too long for a socket
            server = socketserver.UnixStreamServer("hypervisor.sock", Handler)
        with server:
            threading.Thread(target=server.serve_forever, args=(0.1,)).start()
            try:
                yield
            finally:
                server.shutdown()
