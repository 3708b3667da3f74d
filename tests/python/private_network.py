"""Runs a test module in network and mount namespaces of its own, with its own /etc/hosts and a silent name server."""
import os
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import NamedTuple

ADDRESS = "10.99.0.1"  # of this machine, but not loopback
_INSIDE = "BLIXARD_PRIVATE_NETWORK"
_UNSHARE = ["unshare", "--map-root-user", "--net", "--mount"]


class PrivateNetwork(NamedTuple):
    hosts: Path  # mounted on /etc/hosts
    name_server: socket.socket  # has the queries, which are neither answered nor refused


def enter_private_network() -> PrivateNetwork:
    """Call it before the first test. Starts the process again in the namespaces."""
    if _INSIDE not in os.environ:
        if subprocess.run([*_UNSHARE, "ip", "link", "set", "lo", "up"]).returncode != 0:
            raise unittest.SkipTest("needs user namespaces and iproute2")
        os.execvpe(_UNSHARE[0], [*_UNSHARE, *sys.orig_argv], os.environ | {_INSIDE: "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["ip", "address", "replace", f"{ADDRESS}/32", "dev", "lo"], check=True)
    directory = Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    for name, text in (("hosts", "127.0.0.1 localhost\n"), ("nsswitch.conf", "hosts: files dns\n"),
                       ("resolv.conf", "nameserver 127.0.0.53\noptions timeout:30 attempts:5\n")):
        (directory / name).write_text(text)
        subprocess.run(["mount", "--bind", directory / name, f"/etc/{name}"], check=True)
    name_server = unittest.enterModuleContext(socket.socket(type=socket.SOCK_DGRAM))
    name_server.bind(("127.0.0.53", 53))
    return PrivateNetwork(directory / "hosts", name_server)
