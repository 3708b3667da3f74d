"""The socket on which agents reach their hypervisors, and the replicas' commands reach the hosts' power.

A connection carries one line of words. The response is "ok" and the result, or an error message.
"""
import contextlib
import functools
import socket
import struct
import sys
from pathlib import Path

from ..history import Kind
from .cluster import Cluster
from .hypervisor import Refused
from .power import PowerDevices

COMMAND = """#!{python} -IS
import _socket, os, sys
control = _socket.socket(_socket.AF_UNIX)
control.connect("{path}")
control.sendall(" ".join(["{verb}", sys.argv[1], os.environ["CHAOS_CALLER"], "\\n"]).encode())
sys.exit(control.recv(100) != b"ok 0")
"""
# The connection stays open until blixard-fence has ended.
SHIPPED_FENCE_COMMAND = """#!{python} -IS
import _socket, os, sys
control = _socket.socket(_socket.AF_UNIX)
control.connect("{path}")
control.sendall(" ".join(["blixard-fence", sys.argv[1], os.environ["CHAOS_CALLER"], "\\n"]).encode())
control.recv(100)
os.set_inheritable(control.fileno(), True)
os.execve({program!r}, [{program!r}, *sys.argv[1:]], os.environ | {{"BLIXARD_FENCE_CONFIG": "{config}"}})
"""
FENCE_AGENT = """#!{python} -IS
import _socket, sys
options = dict(line.strip().split("=", 1) for line in sys.stdin)
if options["action"] == "metadata":
    sys.exit(1)
control = _socket.socket(_socket.AF_UNIX)
control.connect("{path}")
control.sendall("power {{plug}} {{device}} {{action}}\\n".format(**options).encode())
sys.exit(int(control.recv(100).split()[1]))
"""
BLIXARD_FENCE = Path(__file__).resolve().parents[3] / "packaging/fence/blixard-fence"


class ControlServer:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        path = cluster.site.directory / "control.sock"
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(str(path))
        self._listener.listen(256)
        self._power = PowerDevices(cluster)
        scripts = {"fence": SHIPPED_FENCE_COMMAND if cluster.layout.uses_blixard_fence else COMMAND,
                   "power": FENCE_AGENT, "maintain": COMMAND, "released": COMMAND}
        for verb, script in scripts.items():
            program = cluster.site.directory / verb
            program.write_text(script.format(python=sys.executable, path=path, verb=verb, program=str(BLIXARD_FENCE),
                                             config=self._power.config))
            program.chmod(0o755)

    def serve(self) -> None:
        while True:
            connection, _ = self._listener.accept()
            self._cluster.spawn(functools.partial(self._respond, connection), awaited=False)

    def _respond(self, connection: socket.socket) -> None:
        with connection, contextlib.suppress(ConnectionError):  # the caller may have been killed
            pid, _, _ = struct.unpack("3i", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
            words = connection.recv(4096).decode().split()
            if words[:1] == ["blixard-fence"]:
                command = self._power.begin_command(self._cluster.all_hosts[words[1]], caller=words[2])
                with contextlib.suppress(ConnectionError):
                    connection.sendall(b"ok")
                    connection.recv(1)
                self._cluster.history.end(command)
            elif words:
                try:
                    result = self._dispatch(pid, words[0], words[1:])
                    connection.sendall(f"ok {'' if result is None else result}".encode())
                except Refused as error:
                    connection.sendall(str(error).encode())

    def _dispatch(self, pid: int, verb: str, words: list[str]) -> object:
        hosts = self._cluster.all_hosts
        if verb == "fence":
            return self._cluster.fence(hosts[words[0]], caller=words[1])
        if verb == "power":
            return self._power.switch(hosts[words[0]], device=words[1], action=words[2])
        if verb == "maintain":
            return self._cluster.maintain(hosts[words[0]], caller=words[1])
        if verb == "released":
            self._cluster.history.event(Kind.RELEASE_PROGRAM, words[0], host=words[1])
            return 0
        with self._cluster.site.lock:
            host = next((each for each in hosts.values() if each.agent.process and each.agent.process.pid == pid), None)
            if not host:
                raise Refused("the agent has been killed")
            if verb != "send":
                return getattr(host.hypervisor, verb)(*map(int, words[:1]), *words[1:])
        if len(words) < 2:
            raise Refused("the target has no migration address")
        host.hypervisor.send(int(words[0]), hosts[words[1]].hypervisor)
        return None
