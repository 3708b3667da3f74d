"""Replicas that are named in /etc/hosts, while the name server is silent."""
import os
import select
import subprocess
import tempfile
from pathlib import Path

import grpc

import blixard
from blixard import errors, v1
from cluster import LARGE, ClusterTest, eventually, issue
from private_network import enter_private_network

# The replicas listen on IPv4 only, so dual.test needs its second address.
HOSTS = "127.0.0.1 localhost\n127.0.0.2 replica.test\n::1 dual.test\n127.0.0.2 dual.test\n"


class NamesTest(ClusterTest):
    next_port = 7000

    @classmethod
    def setUpClass(cls) -> None:
        cls.hosts, cls.name_server = enter_private_network()

    def _reserve_address(self) -> str:
        NamesTest.next_port += 1
        return f"replica.test:{self.next_port}"

    def setUp(self) -> None:
        self.hosts.write_text(HOSTS)
        self.files = files = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (files / "all.pem").write_text(issue(files, "replica", "DNS:replica.test,DNS:dual.test,DNS:moved.test")
                                       + issue(files, "client", "URI:blixard:operator"))
        self.tls = {"tls_ca": files / "replica-ca.pem", "tls_cert": files / "client.pem",
                    "tls_key": files / "client.key"}
        self.flags = [f"--{name.replace('_', '-')}={path}" for name, path in self.tls.items()]
        self.start(3, "--tls=only", f"--tls-ca={files}/all.pem", f"--tls-peer-ca={files}/replica-ca.pem",
                   f"--tls-cert={files}/replica.pem", f"--tls-key={files}/replica.key", **self.tls)
        self.port = self.addresses[0].partition(":")[2]

    def tearDown(self) -> None:
        queries = []
        while select.select([self.name_server], [], [], 0)[0]:
            queries.append(self.name_server.recv(4096))
        self.assertEqual([query for query in queries if b"absent" not in query], [])

    def run_ctl(self, endpoints: str, words: str, code: int = 0) -> str:
        done = subprocess.run([os.environ["BLIXARDCTL"], *self.flags, "--endpoints", endpoints, *words.split()],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=100)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def start_agent(self, endpoint: str) -> subprocess.Popen[str]:
        agent = self.enterContext(subprocess.Popen(
            [os.environ["BLIXARD_AGENT"], "--libvirt-uri=test:///default", f"--template-dir={self.files}", "--node=a",
             f"--endpoints={endpoint}", *self.flags], stderr=subprocess.PIPE, text=True))
        self.addCleanup(agent.kill)
        return agent

    def await_agent(self) -> None:
        eventually(lambda: any(node.status.incarnation for node in self.client.list_nodes()))

    def test_blixardctl(self) -> None:
        for words in ("node register a --vcpu 1 --memory 1", "node list", "cluster status", "cluster members",
                      f"backup save --folder {self.files}"):
            self.run_ctl(",".join(self.addresses), words)

    def test_agent(self) -> None:
        self.start_agent(self.addresses[0])
        self.await_agent()

    def test_python_watch_and_environment(self) -> None:
        position = self.client.list_nodes().applied_index
        self.client.register_node(name="a", capacity=LARGE)
        with self.connect(**self.tls).watch(after_index=position) as watch:
            self.assertGreater(next(watch).index, position)
        self.assertNotIn("GRPC_DNS_RESOLVER", os.environ)

    def test_first_write_at_a_follower_is_forwarded(self) -> None:
        credentials = grpc.ssl_channel_credentials(
            *(self.tls[name].read_bytes() for name in ("tls_ca", "tls_key", "tls_cert")))
        for number, address in enumerate(self.addresses):
            with grpc.secure_channel(address.replace("replica.test", "ipv4:127.0.0.2"), credentials,
                                     [("grpc.default_authority", address), ("grpc.enable_http_proxy", 0)]) as channel:
                request = v1.RegisterNodeRequest(name=f"n{number}", capacity=LARGE)
                channel.unary_unary("/blixard.v1.Placement/RegisterNode")(request.SerializeToString(), timeout=10)

    def test_every_address_of_a_name_is_tried(self) -> None:
        self.run_ctl(f"dual.test:{self.port}", "node list --stale")
        self.enterContext(blixard.Client(f"dual.test:{self.port}", **self.tls)).get_status()

    def test_name_without_an_answer_delays_no_other_endpoint_beyond_the_timeout(self) -> None:
        self.run_ctl(f"absent.test:1,{self.addresses[0]}", "node register a --vcpu 1 --memory 1")
        self.connect("absent.test:1", **self.tls).get_node(name="a")
        self.assertIn("DNS resolution failed", self.run_ctl("absent.test:1", "--timeout 1 node list", code=3))
        client = self.enterContext(blixard.Client("absent.test:1", timeout=1, **self.tls))
        self.assertRaisesRegex(errors.DeadlineExceededError, "DNS resolution failed", client.get_status)
        self.assertRaisesRegex(errors.DeadlineExceededError, "DNS resolution failed",
                               lambda: next(client.watch(after_index=1)))

    def test_certificate_must_have_the_name(self) -> None:
        self.hosts.write_text(HOSTS + "127.0.0.2 other.test\n")
        self.run_ctl(f"other.test:{self.port}", "--timeout 2 node list", code=3)
        client = self.enterContext(blixard.Client(f"other.test:{self.port}", timeout=1, **self.tls))
        self.assertRaises(errors.DeadlineExceededError, client.get_status)

    def test_running_clients_follow_a_name_to_its_new_address(self) -> None:
        self.hosts.write_text(HOSTS + "127.0.0.3 moved.test\n")
        client = self.enterContext(blixard.Client(f"moved.test:{self.port}", **self.tls))
        self.assertRaises(errors.DeadlineExceededError, client.with_options(timeout=1).get_status)
        agent = self.start_agent(f"moved.test:{self.port}")
        self.assertTrue(any("cannot reach moved.test" in line for line in agent.stderr or ()))
        with self.hosts.open("r+") as hosts:  # a lookup in a truncated file would go on to the DNS server
            hosts.write(HOSTS + "127.0.0.2 moved.test\n")
        client.get_status()
        self.await_agent()
