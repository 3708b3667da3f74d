"""Clients that know nothing about Blixard. Run by stock_clients_test.sh."""
import os
import pathlib
import socket
import subprocess
import tempfile
import time
import unittest

import grpc
from rpc.proto import placement_pb2 as pb
from rpc.proto import placement_pb2_grpc

SIZE = pb.Resources(vcpu_milli=1, memory_mib=1)
READ_TIMEOUT_S = 8
NGINX = """
daemon off; master_process off; pid nginx.pid; events {{}}
http {{
  access_log off;
  upstream replicas {{ {servers} }}
  server {{
    listen {address} http2 {ssl};
    ssl_certificate replica.pem; ssl_certificate_key replica.key;
    client_max_body_size 0;
    location / {{
      grpc_pass {scheme}://replicas;
      grpc_read_timeout {timeout}s;
      grpc_ssl_certificate client.pem; grpc_ssl_certificate_key client.key;
      grpc_ssl_verify on; grpc_ssl_name localhost;
      grpc_ssl_trusted_certificate replica-ca.pem;
    }}
  }}
}}
"""


def free_addresses(count: int) -> list[str]:
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    addresses = [f"127.0.0.1:{one.getsockname()[1]}" for one in sockets]
    for one in sockets:
        one.close()
    return addresses


def issue(name: str, alternative_names: str) -> str:
    """Creates a CA and one certificate, and returns the PEM of the CA."""
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256"
    leaf = (f"-CA {name}-ca.pem -CAkey {name}-ca.key"
            " -addext basicConstraints=CA:FALSE"
            f" -addext subjectAltName={alternative_names}")
    for stem, flags in ((f"{name}-ca", ""), (name, leaf)):
        command = (f"{new} -nodes -subj /CN={stem} -keyout {stem}.key"
                   f" -out {stem}.pem {flags}")
        subprocess.run(command.split(), check=True, capture_output=True)
    return pathlib.Path(f"{name}-ca.pem").read_text()


class PlaintextTest(unittest.TestCase):
    tls = False

    @classmethod
    def spawn(cls, *command: str) -> None:
        process = subprocess.Popen(command)
        cls.addClassCleanup(process.wait)
        cls.addClassCleanup(process.kill)

    @classmethod
    def setUpClass(cls) -> None:
        os.chdir(cls.enterClassContext(tempfile.TemporaryDirectory()))
        ca = issue("replica", "IP:127.0.0.1,DNS:localhost")
        client_ca = issue("client", "URI:blixard:operator")
        pathlib.Path("all.pem").write_text(ca + client_ca)
        cls.proxy, *cls.replicas = free_addresses(4)
        cls.start_replicas()
        cls.start_nginx()
        options = [("grpc.enable_http_proxy", 0)]
        credentials = grpc.ssl_channel_credentials(ca.encode())
        channel = (grpc.secure_channel(cls.proxy, credentials, options)
                   if cls.tls else grpc.insecure_channel(cls.proxy, options))
        cls.stub = placement_pb2_grpc.PlacementStub(channel)
        cls.register_node()

    @classmethod
    def start_replicas(cls) -> None:
        flags = [f"--peer={i}={at}" for i, at in enumerate(cls.replicas, 1)]
        if cls.tls:
            flags += ["--tls=only", "--tls-ca=all.pem",
                      "--tls-cert=replica.pem", "--tls-key=replica.key",
                      "--tls-peer-ca=replica-ca.pem"]
        for i in (1, 2, 3):
            cls.spawn(os.environ["BLIXARDD"], "serve", f"--id={i}",
                      f"--data-dir=data-{i}", "--election-ticks=40", *flags)

    @classmethod
    def start_nginx(cls) -> None:
        servers = [f"server {at} max_fails=0;" for at in cls.replicas]
        pathlib.Path("nginx.conf").write_text(NGINX.format(
            servers=" ".join(servers), address=cls.proxy,
            ssl="ssl" if cls.tls else "", timeout=READ_TIMEOUT_S,
            scheme="grpcs" if cls.tls else "grpc"))
        cls.spawn("nginx", "-p", os.getcwd(), "-e", "stderr",
                  "-c", "nginx.conf")

    @classmethod
    def register_node(cls) -> None:
        """Retries until the cluster has a leader and supports labels."""
        node = pb.RegisterNodeRequest(
            name="n1", traits={"labels": {"zone": "a"}},
            capacity={"vcpu_milli": 9000, "memory_mib": 9000})
        deadline = time.monotonic() + 60
        while True:
            try:
                cls.stub.RegisterNode(node, timeout=10)
                return
            except grpc.RpcError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.2)

    def grpcurl(self, *arguments: str) -> str:
        flags = ("-cacert replica-ca.pem -cert client.pem -key client.key"
                 if self.tls else "-plaintext")
        done = subprocess.run(["grpcurl", *flags.split(), *arguments],
                              capture_output=True, text=True, timeout=30)
        return done.stdout + done.stderr

    def test_writes_succeed_on_every_backend(self) -> None:
        for i in range(30):
            vm = pb.CreateVmRequest(name=f"vm-{i}", resources=SIZE)
            placed = self.stub.CreateVm(vm, timeout=10).placement
            found = self.stub.GetVm(pb.GetVmRequest(name=vm.name), timeout=10)
            self.assertEqual(found.vm.vm_id, placed.vm_id)

    def test_batches_succeed_on_every_backend(self) -> None:
        for stream in range(6):
            batches = (pb.PlaceVmsRequest(vms=[pb.NewVm(
                name=f"b-{stream}-{i}", resources=SIZE)]) for i in range(5))
            responses = self.stub.PlaceVms(batches, timeout=10)
            self.assertEqual([one.results[0].outcome for one in responses],
                             [pb.VM_OUTCOME_PLACED] * 5)

    def test_idle_watch_outlives_the_read_timeout(self) -> None:
        now = self.stub.ListVms(pb.ListVmsRequest()).applied_index
        watch = self.stub.Watch(pb.WatchRequest(after_index=now), timeout=60)
        time.sleep(READ_TIMEOUT_S + 2)
        self.stub.CreateVm(pb.CreateVmRequest(name="late", resources=SIZE))
        changes = next(one.changes for one in watch if one.changes)
        self.assertEqual(changes[0].vm_name, "late")

    def test_grpcurl_describes_every_service(self) -> None:
        described = self.grpcurl(self.replicas[0], "describe")
        for name in ("blixard.v1.Placement", "grpc.health.v1.Health",
                     "grpc.reflection.v1.ServerReflection"):
            self.assertIn(f"{name} is a service", described)

    def test_grpcurl_writes_anywhere_and_decodes_errors(self) -> None:
        for address in (self.proxy, *self.replicas):
            output = self.grpcurl("-d", '{"name": "missing"}', address,
                                  "blixard.v1.Placement/DeleteVm")
            self.assertIn('"reason": "NOT_FOUND"', output)


class TlsTest(PlaintextTest):
    tls = True


if __name__ == "__main__":
    unittest.main()
