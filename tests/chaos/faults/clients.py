"""Faults of clients and their credentials."""
from blixard import v1

from ..activity import Fault, Skipped
from ..history import Kind
from ..lab.clients import Client, operation
from ..lab.cluster import REGISTER
from ..lab.replica import CALLS_PER_SECOND
from ..workloads.register import increment, successor


def burst(client: Client, address: str, method: str, request: bytes) -> None:
    """Sends twice as many calls at once as the rate limit allows in a second."""
    with client.channel(address) as channel:
        invoke = channel.unary_unary(f"/blixard.v1.{method}")
        for call in [invoke.future(request, timeout=2) for _ in range(2 * CALLS_PER_SECOND)]:
            call.code()


class TenantBursts(Fault):
    """A tenant exceeds its rate limit every few seconds."""

    role = "tenant:blue"
    limit = 1

    def inject(self) -> None:
        replica, request = self.pick_replica(), v1.GetVmRequest(tenant="blue", name="missing")
        while self.hold(self.random.uniform(2, 6)):
            burst(self.client, replica.address, "Placement/GetVm", request.SerializeToString())


class NodeBursts(Fault):
    """A program with a node's role exceeds its rate limit every few seconds."""

    duration_s = (25, 60)
    limit = 1

    def inject(self) -> None:
        replica, host = self.pick_replica(), self.random.choice(self.cluster.hosts)
        client, request = Client(self.site, f"node:{host.node}"), v1.GetUserDataRequest(node=host.node)
        while self.hold(self.random.uniform(2, 4)):
            if not self.history.holds(Kind.POWER_OFF, Kind.HUNG, Kind.ISOLATED, subject=host.name):
                with self.history.during(Kind.NODE_BURST, host.name):
                    burst(client, replica.address, "Nodes/GetUserData", request.SerializeToString())


class ExpiredCertificate(Fault):
    """A node's certificate expires, and is renewed later."""

    duration_s = (10, 40)
    limit = 2
    VALID_S = 4

    def inject(self) -> None:
        host = self.pick_host()
        self.claim(f"the certificate of {host.name}")
        host.issue_certificate(self.VALID_S)
        host.restart_agent()
        self.hold(self.VALID_S - 1)  # the expiry is rounded down to a second
        with self.history.during(Kind.CERTIFICATE_EXPIRED, host.name):
            self.hold()
            host.issue_certificate()
            host.restart_agent()


class LostCredentials(Fault):
    """An agent has a certificate that the replicas do not trust, as after a CA rotation that has missed it."""

    duration_s = (15, 50)
    weight = 3
    limit = 2

    def inject(self) -> None:
        host = self.pick_busy_host()
        self.claim(f"the certificate of {host.name}")
        with self.history.during(Kind.CREDENTIALS_LOST, host.name):
            host.issue_certificate(ca=self.site.unknown_ca)
            host.restart_agent()
            self.hold()
            host.issue_certificate()
            host.restart_agent()


class ReplacedCertificate(Fault):
    """The certificates of a replica and a node are renewed while they are in use."""

    duration_s = (0, 0)

    def inject(self) -> None:
        self.pick_replica().renew_certificate()
        host = self.pick_host()
        self.claim(f"the certificate of {host.name}")
        host.issue_certificate()


class ConcurrentEdits(Fault):
    """Three more clients race to edit one object."""

    duration_s = (5, 20)
    limit = 2

    def inject(self) -> None:
        for _ in range(3):
            self.cluster.spawn(self._edit)
        self.hold()

    def _edit(self) -> None:
        client = Client(self.site)
        while self.hold(0.4 - self.history.now() % 0.4):  # all wake at the same time
            with client.attempt():
                increment(self.cluster, client)


class PreviousClient(Fault):
    """The previous release's blixardctl edits the same object as current clients. Needs --previous."""

    limit = 1

    def inject(self) -> None:
        if not (program := self.site.programs.previous_blixardctl):
            raise Skipped("no previous release was given")
        while self.hold(2):
            with self.client.attempt():
                node = self.client.api.get_node(name=REGISTER)
                value = successor(self.cluster, node.traits.labels["value"])
                with operation(self.history, Kind.SWAP, "previous blixardctl", value=value):
                    self.client.ctl("node", "set", REGISTER, f"--label=value={value}", f"--if-version={node.version}",
                                    program=program)


class ReleasedAgent(Fault):
    """A host without guests joins for good, with a blixard-agent of --previous or --programs."""

    duration_s = (0, 0)

    def inject(self) -> None:
        if not self.site.programs.libvirt_agents:
            raise Skipped("no directory with a blixard-agent was given")
        program = self.random.choice(self.site.programs.libvirt_agents)
        self.cluster.add_host("released", libvirt_agent=program).agent.release()
