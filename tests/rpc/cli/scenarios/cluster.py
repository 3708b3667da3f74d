"""A test case with its own single-replica cluster on the loopback interface."""
import json
import os
import shlex
import shutil
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(os.environ["BLIXARD_ROOT"])
SMALL = "--vcpu 1 --memory-gib 1"
TIMEOUT_S = 120


class ClusterTest(unittest.TestCase):
    daemon_flags = ""
    client_flags = ""
    uses_tls = False

    def setUp(self):
        self.directory = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.directory)
        port = socket.socket()  # keeps the port across restarts
        self.addCleanup(port.close)
        port.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        port.bind(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{port.getsockname()[1]}"
        if self.uses_tls:
            self.enable_tls()
        self.start()

    def enable_tls(self):
        if not shutil.which("openssl"):
            self.skipTest("openssl is not installed")
        self.make_certificate("ca", "")
        for name, san in [("replica", "IP:127.0.0.1"), ("operator", "URI:blixard:operator"),
                          ("blue", "URI:blixard:tenant:blue"), ("red", "URI:blixard:tenant:red")]:
            self.make_certificate(name, f"-CA ca.pem -CAkey ca.key -addext subjectAltName={san} "
                                        "-addext basicConstraints=CA:FALSE")
        self.daemon_flags += (" --tls only --tls-ca ca.pem --tls-peer-ca ca.pem"
                              " --tls-cert replica.pem --tls-key replica.key")
        self.log_in("operator")

    def make_certificate(self, name, flags):
        command = (f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} "
                   f"-keyout {name}.key -out {name}.pem {flags}")
        subprocess.run(command.split(), cwd=self.directory, check=True, capture_output=True)

    def log_in(self, name):
        self.client_flags = f"--tls-ca ca.pem --tls-cert {name}.pem --tls-key {name}.key"

    def spawn(self, program, arguments, **options):
        process = subprocess.Popen([program, *shlex.split(arguments)], cwd=self.directory, stdin=subprocess.DEVNULL,
                                   env={**os.environ, "XDG_CONFIG_HOME": self.directory}, **options)
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process

    def start(self, data="data"):
        self.server = self.spawn(ROOT / "rpc/daemon/blixardd",
                                 f"serve --id 1 --peer 1={self.address} --reuse-port --data-dir {data} "
                                 f"--tick-ms 10 --log-level error --shutdown-delay-ms 0 {self.daemon_flags}")
        self.wait_until_ready()

    def wait_until_ready(self):
        # The client retries this write until the cluster accepts writes.
        self.ctl("node cordon absent", "absent", code=1)

    def stop(self):
        self.server.terminate()
        self.assertEqual(self.server.wait(TIMEOUT_S), 0)

    def begin(self, command, stderr=subprocess.STDOUT):
        """Starts blixardctl without waiting for it."""
        return self.spawn(ROOT / "rpc/cli/blixardctl", f"--endpoints {self.address} {self.client_flags} {command}",
                          stdout=subprocess.PIPE, stderr=stderr)

    def finish(self, process, *texts, code=0):
        """Checks the exit code and that the output contains all `texts`. Returns the output."""
        output = process.communicate(timeout=TIMEOUT_S)[0].decode()
        self.assertEqual(process.returncode, code, f"{process.args[3:]}: {output}")
        for text in texts:
            self.assertIn(text, output)
        return output

    def ctl(self, command, *texts, code=0):
        return self.finish(self.begin(command), *texts, code=code)

    def concurrently(self, *commands):
        return [self.finish(process) for process in [self.begin(command) for command in commands]]

    def json(self, command, code=0):
        return json.loads(self.finish(self.begin(f"--output json {command}", stderr=None), code=code))

    def add_node(self, name, vcpu=16, memory_gib=64, flags=""):
        self.ctl(f"node register {name} --vcpu {vcpu} --memory-gib {memory_gib} {flags}")

    def add_zones(self, *zones):
        for zone in zones:
            self.add_node(zone, flags=f"--label zone={zone}")

    def node(self, name):
        return self.json(f"node get {name}")["node"]

    def vm(self, name):
        return self.json(f"vm get {name}")["vm"]

    def quota(self, tenant):
        return self.json(f"tenant get {tenant}")["tenant"]["quota"]

    def hosts(self):
        """Returns the node of every VM, sorted."""
        return sorted(vm["node_name"] for vm in self.json("vm list")["vms"])
