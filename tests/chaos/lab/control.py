"""The socket on which agents reach their hypervisors, and the replicas' commands reach the hosts' power.

A connection carries one line of words. The response is "ok" and the result, or an error message.
"""
import contextlib
import functools
import socket
import struct
import sys

from ..history import Kind
from .cluster import Cluster
from .hypervisor import Refused

COMMAND = """#!{python} -IS
import _socket, os, sys
control = _socket.socket(_socket.AF_UNIX)
control.connect("{path}")
control.sendall(" ".join(["{verb}", sys.argv[1], os.environ["CHAOS_CALLER"], "\\n"]).encode())
sys.exit(control.recv(100) != b"ok 0")
"""


class ControlServer:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        path = cluster.site.directory / "control.sock"
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(str(path))
        self._listener.listen(256)
        for verb in "fence", "maintain", "released":
            program = cluster.site.directory / verb
            program.write_text(COMMAND.format(python=sys.executable, path=path, verb=verb))
            program.chmod(0o755)

    def serve(self) -> None:
        while True:
            connection, _ = self._listener.accept()
            self._cluster.spawn(functools.partial(self._respond, connection), awaited=False)

    def _respond(self, connection: socket.socket) -> None:
        with connection, contextlib.suppress(ConnectionError):  # the caller may have been killed
            pid, _, _ = struct.unpack("3i", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
            if words := connection.recv(4096).decode().split():
                try:
                    result = self._dispatch(pid, words[0], words[1:])
                    connection.sendall(f"ok {'' if result is None else result}".encode())
                except Refused as error:
                    connection.sendall(str(error).encode())

    def _dispatch(self, pid: int, verb: str, words: list[str]) -> object:
        hosts = self._cluster.all_hosts
        if verb == "fence":
            return self._cluster.fence(hosts[words[0]], caller=words[1])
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
