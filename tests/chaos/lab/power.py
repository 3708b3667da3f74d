"""What blixard-fence sees of the hosts: a greeting on a network of its own, a BMC and a PDU outlet."""
import contextlib
import dataclasses
import functools
import random
import socket
import threading

from ..history import Kind, Span, answers
from .cluster import Cluster
from .host import Host

ROUTER = "10.0.1.1"  # an address of the harness's namespace, which all replicas reach
BOOT_S = (1, 3, 8, 20)
ENTRY = """[nodes.{name}]
probe = ["{ip}:{port}"]
levels = [[{{agent = "./power", plug = "{name}", device = "bmc"}}],
          [{{agent = "./power", plug = "{name}", device = "pdu"}}]]
"""


@dataclasses.dataclass
class Outlet:
    on: threading.Event = dataclasses.field(default_factory=threading.Event)
    command: Span | None = None  # the latest one for its host


class PowerDevices:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self._history = cluster, cluster.history
        self._outlets: dict[str, Outlet] = {}
        self._random = random.Random(cluster.layout.seed)
        self.config = cluster.site.directory / "fence.toml"
        self.config.touch()

    def begin_command(self, host: Host, caller: str) -> Span:
        """Adds the host to the configuration when it is first needed, since faults add hosts."""
        with self._cluster.site.lock:
            if host.name not in self._outlets:
                self._outlets[host.name] = Outlet()
                self._outlets[host.name].on.set()
                listener = socket.create_server((ROUTER, 0))
                self._cluster.spawn(functools.partial(self._greet, host, listener), awaited=False)
                entry = ENTRY.format(name=host.name, ip=ROUTER, port=listener.getsockname()[1])
                self.config.with_suffix(".next").write_text(self.config.read_text() + entry)
                self.config.with_suffix(".next").rename(self.config)
            command = self._history.begin(Kind.FENCE_COMMAND, host.name, caller=caller, probes=True)
            self._outlets[host.name].command = command
            return command

    def switch(self, host: Host, device: str, action: str) -> int:
        """Returns the exit code of a fence agent. A BMC dies with its host's supply."""
        with self._cluster.site.lock:
            outlet = self._outlets[host.name]
            outages = self._history.find(Kind.POWER_OFF, subject=host.name, start=self._history.now())
            if device == "bmc" and any(each["by"] == "fault" for each in outages):
                return 1
            if action == "on":
                outlet.on.set()
            elif action == "off" and outlet.on.is_set():
                outlet.on = threading.Event()
                off = contextlib.ExitStack()
                off.enter_context(host.powered_off("fence"))
                self._cluster.spawn(functools.partial(self._boot, host, off, outlet.on))
            return 2 if action == "status" and not outlet.on.is_set() else 0

    def _boot(self, host: Host, off: contextlib.ExitStack, on: threading.Event) -> None:
        """Healing also powers on a host whose command was killed. A running one would fail at the host's greeting."""
        with off:
            while not on.wait(0.2):
                commands = self._history.find(Kind.FENCE_COMMAND, subject=host.name, start=self._history.now())
                if self._cluster.healing.is_set() and not commands:
                    break
            self._cluster.healing.wait(self._random.choice(BOOT_S))

    def _greet(self, host: Host, listener: socket.socket) -> None:
        """The connection stays open and silent for as long as the host cannot answer."""
        while True:
            with listener.accept()[0] as connection, contextlib.suppress(ConnectionError):
                connection.settimeout(0.2)
                while not answers(self._history, host.name, self._history.now(), self._history.now()):
                    with contextlib.suppress(TimeoutError):
                        connection.recv(1)
                        break  # the command has given up
                else:
                    connection.sendall(b"SSH-2.0-chaos\r\n")
                    if command := self._outlets[host.name].command:
                        command.detail["spared"] = True
