"""Real replicas on loopback. Tests run from the workspace root; BLIXARDD and BLIXARDCTL name the programs."""
import hashlib
import os
import shlex
import socket
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

import grpc

import blixard

NEWEST_LEVEL = 9
SMALL = {"vcpu_milli": 1000, "memory_mib": 1024}
LARGE = {"vcpu_milli": 64_000, "memory_mib": 65_536}
TINY = {"vcpu_milli": 1, "memory_mib": 1}
TOKENS = {"tenant:shop": "a" * 64, "tenant:default": "b" * 64, "viewer": "c" * 64}


def issue(directory, name, alternative_name):
    """Creates NAME-ca.pem, and NAME.pem with NAME.key. Returns the CA's PEM."""
    leaf = (f"-CA {name}-ca.pem -CAkey {name}-ca.key -addext basicConstraints=CA:FALSE "
            f"-addext subjectAltName={alternative_name}")
    for stem, flags in ((f"{name}-ca", "-addext keyUsage=critical,keyCertSign"), (name, leaf)):
        command = (f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={stem} "
                   f"-keyout {stem}.key -out {stem}.pem {flags}")
        subprocess.run(command.split(), cwd=directory, check=True, capture_output=True)
    return (directory / f"{name}-ca.pem").read_text()


def eventually(probe):
    """Polls until `probe` returns a true value, and returns that value."""
    deadline = time.monotonic() + 60
    while not (value := probe()):
        assert time.monotonic() < deadline, "the condition did not become true"
        time.sleep(0.05)
    return value


class ClusterTest(unittest.TestCase):
    shutdown_delay_ms = 0

    def start(self, count, *flags, log=None, **credentials):
        """Starts `count` replicas and connects `self.client` to them. The file `log` gets all that they log."""
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.addresses = [self._reserve_address() for _ in range(count)]
        peers = [f"--peer={i}={address}" for i, address in enumerate(self.addresses, 1)]
        self.http = {address: self._reserve_address() for address in self.addresses}
        self.replicas = {}
        for i, address in enumerate(self.addresses, 1):
            self.replicas[address] = self.enterContext(subprocess.Popen([
                os.environ["BLIXARDD"], "serve", f"--id={i}", f"--data-dir={directory / str(i)}", "--reuse-port",
                f"--http={self.http[address]}", f"--log-level={'info' if log else 'error'}",
                f"--shutdown-delay-ms={self.shutdown_delay_ms}", *peers, *flags], stderr=log))
            self.addCleanup(self.replicas[address].kill)
        self.client = self.connect(**credentials)
        # A replica that a test stopped any earlier would keep the cluster at a lower level.
        eventually(lambda: self.client.get_feature_level() == NEWEST_LEVEL)
        eventually(lambda: self.client.list_vms().applied_index > 0)  # the leader records the level in the state

    def start_with_tls(self, *flags):
        """Starts one replica that accepts TOKENS. `self.client` has an operator's certificate."""
        self.files = files = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ca = files / "replica-ca.pem"
        (files / "all.pem").write_text(issue(files, "replica", "IP:127.0.0.1")
                                       + issue(files, "client", "URI:blixard:operator"))
        (files / "tokens").write_text("".join(f"{hashlib.sha256(token.encode()).hexdigest()} {role} {token[0]}\n"
                                              for role, token in TOKENS.items()))
        self.start(1, "--tls=only", f"--tls-ca={files}/all.pem", f"--tls-peer-ca={self.ca}", f"--tokens={files}/tokens",
                   f"--tls-cert={files}/replica.pem", f"--tls-key={files}/replica.key", *flags,
                   tls_ca=self.ca, tls_cert=files / "client.pem", tls_key=files / "client.key")

    def connect(self, first=None, **options):
        """Returns a client that tries the address `first` before the replicas."""
        return self.enterContext(blixard.Client([first or self.addresses[0], *self.addresses], **options))

    def ctl(self, command, *texts, code=0, stdin=""):
        """Runs blixardctl, checks that it prints all `texts`, and returns what it has printed."""
        done = subprocess.run([os.environ["BLIXARDCTL"], "--endpoints", ",".join(self.addresses),
                               *shlex.split(command)], input=stdin, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=120)
        self.assertEqual(done.returncode, code, done.stdout)
        for text in texts:
            self.assertIn(text, done.stdout)
        return done.stdout

    def call(self, address, method, request, response_type):
        """One attempt, like a generated client's."""
        with grpc.insecure_channel(address) as channel:
            stub = channel.unary_unary(f"/blixard.v1.{method}", type(request).SerializeToString,
                                       response_type.FromString)
            return stub(request, timeout=60)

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
