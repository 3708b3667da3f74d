"""Real replicas on loopback. Tests run from the workspace root; BLIXARDD and BLIXARDCTL name the programs."""
import os
import socket
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

import blixard

SMALL = {"vcpu_milli": 1000, "memory_mib": 1024}
LARGE = {"vcpu_milli": 64_000, "memory_mib": 65_536}
TINY = {"vcpu_milli": 1, "memory_mib": 1}


def eventually(probe):
    """Polls until `probe` returns a true value, and returns that value."""
    deadline = time.monotonic() + 60
    while not (value := probe()):
        assert time.monotonic() < deadline, "the condition did not become true"
        time.sleep(0.05)
    return value


class ClusterTest(unittest.TestCase):
    def start(self, count, *flags, **credentials):
        """Starts `count` replicas and connects `self.client` to them."""
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.addresses = [self._reserve_address() for _ in range(count)]
        peers = [f"--peer={i}={address}" for i, address in enumerate(self.addresses, 1)]
        self.replicas = {}
        for i, address in enumerate(self.addresses, 1):
            self.replicas[address] = self.enterContext(subprocess.Popen([
                os.environ["BLIXARDD"], "serve", f"--id={i}", f"--data-dir={directory / str(i)}", "--reuse-port",
                "--log-level=error", *peers, *flags]))
            self.addCleanup(self.replicas[address].kill)
        self.client = self.connect(**credentials)
        eventually(lambda: self.client.get_feature_level() >= 4)

    def connect(self, first=None, **options):
        """Returns a client that tries the address `first` before the replicas."""
        return self.enterContext(blixard.Client([first or self.addresses[0], *self.addresses], **options))

    def leader(self):
        return eventually(lambda: self.client.get_status().leader_address)

    def kill(self, address):
        self.replicas[address].kill()
        self.replicas[address].wait()

    def _reserve_address(self):
        # Holding the port keeps other tests from taking it, even after the replica is killed.
        holder = self.enterContext(socket.socket())
        holder.bind(("127.0.0.1", 0))
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        return f"127.0.0.1:{holder.getsockname()[1]}"
