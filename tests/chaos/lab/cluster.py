"""Three replicas and their hosts, and the threads that act on them."""
import contextlib
import dataclasses
import itertools
import random
import threading
import time
import traceback
from collections.abc import Callable

from supervisor import wait_for

from ..history import LEASE_S, Kind
from .clients import Client
from .host import Host, create_shared_storage
from .hypervisor import HOST_VCPUS, Disks
from .replica import Replica
from .site import Site

REGISTER = "register"  # the node whose label is the compare-and-swap register
TINY = {"vcpu_milli": 1, "memory_mib": 1}
SETUP_TIMEOUT_S = 120

Patch = Callable[[Host], int]  # returns the exit code of the maintenance command


def size(vcpus: int) -> dict[str, int]:
    return {"vcpu_milli": vcpus * 1000, "memory_mib": vcpus * 1024}


@dataclasses.dataclass(frozen=True)
class Layout:
    seed: int
    host_weights: list[int]  # how often each host is picked; a skew makes faults meet
    replica_hosts: list[int]  # the index of each replica's host; empty: they have machines of their own
    mass_failure_percent: int
    replica_flags: list[str]
    uses_blixard_fence: bool  # otherwise the fence command only powers the host off


class Cluster:
    def __init__(self, site: Site, layout: Layout) -> None:
        self.site, self.history, self.layout = site, site.history, layout
        self.healing = threading.Event()  # ends all faults and workloads
        self.errors: list[str] = []  # of the harness itself
        self.threads: list[threading.Thread] = []
        self.claims: set[str] = set()
        self.patch: Patch = self.reboot
        self.disks = Disks(site.history)
        self._numbers = itertools.count(1)
        self._random = random.Random(layout.seed)
        create_shared_storage(site)
        self.replicas = [Replica(site, number, layout.replica_flags) for number in site.replica_ips]
        self.hosts = [Host(site, self.disks, f"host-{i + 1}") for i in range(len(layout.host_weights))]
        self.all_hosts = {host.name: host for host in self.hosts}  # also those that faults add
        for replica, index in zip(self.replicas, layout.replica_hosts):
            self.hosts[index].replica = replica

    def start(self) -> None:
        with self.history.during(Kind.SETUP):
            for replica in self.replicas:
                replica.service.release()
            client = Client(self.site)
            wait_for("the cluster to accept its settings", lambda: self.configure(client), SETUP_TIMEOUT_S)
        for host in self.hosts:
            host.agent.release()
            time.sleep(0.1)  # eight programs that start at once would stall a small machine

    def configure(self, client: Client) -> bool:
        """Gives a new cluster its settings and nodes. Idempotent; returns whether it has succeeded."""
        with client.attempt():
            settings = {"lease_seconds": LEASE_S, "restart_backoff_seconds": 1, "failover_reserve_percent": 0,
                        "mass_failure_percent": self.layout.mass_failure_percent,
                        "host_settle_seconds": 15}  # all hosts share one boot ID; a late reboot comes within 12 s
            client.api.update_settings(settings=settings)
            registered = {node.name for node in client.api.list_nodes()}
            if REGISTER not in registered:
                client.api.register_node(name=REGISTER, capacity=TINY, traits={"labels": {"value": "0"}})
            for host in self.hosts:
                labels = {"host": host.name} | ({"blixard/replica": str(host.replica.number)} if host.replica else {})
                if host.name not in registered:
                    client.api.register_node(name=host.name, capacity=size(HOST_VCPUS),
                                             traits={"labels": labels, "disk_unknown": True})
            return True
        return False

    def have_agents_joined(self) -> bool:
        """As of a status that was read after the latest setup."""
        statuses = self.history.statuses
        return (bool(statuses) and not self.history.find(Kind.SETUP, start=statuses[-1].start)
                and all(host.name in statuses[-1].nodes for host in self.hosts))

    def unique_name(self, prefix: str) -> str:
        return f"{prefix}-{next(self._numbers)}"

    def add_host(self, prefix: str, node: str = "", libvirt_agent: str = "",
                 endpoints: list[str] | None = None, host_id: str = "") -> Host:
        host = Host(self.site, self.disks, self.unique_name(prefix), node, libvirt_agent, endpoints, host_id)
        with self.site.lock:
            self.all_hosts[host.name] = host
        return host

    def spawn(self, function: Callable[[], object], *, awaited: bool = True) -> None:
        """Runs it in a thread. Healing is complete when all awaited threads have ended."""
        def run() -> None:
            try:
                function()
            except Exception:
                self.errors.append(traceback.format_exc())
        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        if awaited:
            self.threads.append(thread)

    def keep(self, condition: contextlib.AbstractContextManager[object], seconds: float) -> None:
        """Enters the context now, and leaves it in the background."""
        def leave() -> None:
            with stack:
                self.healing.wait(seconds)
        stack = contextlib.ExitStack()
        stack.enter_context(condition)
        self.spawn(leave)

    def fence(self, host: Host, caller: str) -> int:
        """The plain fence command. An operator powers the host on again later."""
        self.history.event(Kind.FENCE_COMMAND, host.name, caller=caller)
        self.keep(host.powered_off("fence"), self._random.uniform(5, 30))
        return 0

    def maintain(self, host: Host, caller: str) -> int:
        """The maintenance command."""
        patch = self.patch
        with self.history.during(Kind.MAINTENANCE_COMMAND, host.name, caller=caller, patch=patch.__name__) as span:
            code = span.detail["code"] = patch(host)
        return code

    def reboot(self, host: Host) -> int:
        with host.powered_off("maintenance"):
            self.healing.wait(self._random.choice((1, 3, 8, 20)))
        return 0

    def supervise(self) -> None:
        while True:
            with self.site.lock:
                self.disks.poll()
                for service in self.site.services:
                    service.restart_if_exited()
            time.sleep(0.5)
