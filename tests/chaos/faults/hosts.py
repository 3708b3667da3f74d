"""Faults of hosts, and of the maintenance command that patches them."""
from ..activity import Fault
from ..history import Kind
from ..lab.cluster import Patch
from ..lab.host import Host


class PowerLoss(Fault):
    """Kills a host's agent, guests and replica, for long enough that it should be fenced."""

    duration_s = (15, 60)
    weight = 4

    def inject(self) -> None:
        with self.pick_busy_host().powered_off("fault"):
            self.hold()


class Reboot(Fault):
    """Power-cycles a host, which returns around the end of its lease."""

    duration_s = (0.5, 14)

    def inject(self) -> None:
        with self.pick_busy_host().powered_off("fault"):
            self.hold()


class DeadAgent(Fault):
    """Kills an agent, while its guests run on."""

    duration_s = (3, 50)
    weight = 2

    def inject(self) -> None:
        with self.pick_busy_host().agent.killed():
            self.hold()


class HungHost(Fault):
    """A host accepts connections but answers none until it is power-cycled, while its guests run on."""

    duration_s = (15, 60)
    weight = 3

    def inject(self) -> None:
        host, since = self.pick_busy_host(), self.history.now()
        with host.hung():
            while not self.history.find(Kind.POWER_OFF, subject=host.name, start=since) and self.hold(0.5):
                pass


class RestartAgents(Fault):
    """Restarts one agent after another, as a package upgrade does."""

    duration_s = (2, 8)
    weight = 2
    limit = 2

    def inject(self) -> None:
        self.claim("the package manager")
        for host in self.cluster.hosts:
            host.restart_agent()
            self.sleep(self.seconds / len(self.cluster.hosts))


class IsolateHost(Fault):
    """Partitions an agent from all replicas, and often its host from their probes, while its guests run on."""

    def inject(self) -> None:
        with self.pick_busy_host().isolated(fully=self.random.random() < 0.5):
            self.hold()


class LostStorage(Fault):
    """Unmounts a host's storage, so that its guests pause with I/O errors."""

    duration_s = (15, 50)

    def inject(self) -> None:
        with self.pick_busy_host().storage_lost():
            self.hold()


class LostTemplates(Fault):
    """Removes a host's template directory."""

    def inject(self) -> None:
        with self.pick_busy_host().templates_lost():
            self.hold()


class CopiedConfiguration(Fault):
    """Boots another host with the node name and the role of an existing one, and often its machine ID."""

    duration_s = (15, 50)
    limit = 1

    def inject(self) -> None:
        original = self.pick_busy_host()
        copy = self.cluster.add_host("copy", node=original.node, host_id=self.random.choice(["", original.host_id]))
        with self.history.during(Kind.COPIED, original.name, copy=copy.name):
            copy.agent.release()
            self.hold()
            with self.site.lock:
                copy.agent.hold()
                self.history.begin(Kind.POWER_OFF, copy.name, by="operator")
                copy.hypervisor.power_off()


def roll_out(fault: Fault, patch: Patch) -> None:
    """Makes the maintenance command run `patch` while the fault lasts."""
    fault.claim("the maintenance command")
    fault.cluster.patch = patch
    fault.hold()
    fault.cluster.patch = fault.cluster.reboot


class BadPatch(Fault):
    """Hosts return from maintenance without their templates, their storage or a working hypervisor."""

    duration_s = (20, 50)
    needs = ("rolling-maintenance",)

    def inject(self) -> None:
        breakage = self.random.choice([Host.templates_lost, Host.storage_lost, Host.hypervisor_broken])

        def damage(host: Host) -> int:
            self.cluster.keep(breakage(host), self.seconds)
            return self.cluster.reboot(host)
        roll_out(self, damage)


class FailedPatch(Fault):
    """The maintenance command fails, and leaves the host off."""

    duration_s = (20, 50)
    needs = ("rolling-maintenance",)

    def inject(self) -> None:
        def fail(host: Host) -> int:
            self.cluster.keep(host.powered_off("maintenance"), self.seconds)
            return 1
        roll_out(self, fail)


class LateReboot(Fault):
    """The maintenance command returns some seconds before the host reboots."""

    duration_s = (20, 50)
    needs = ("rolling-maintenance",)

    def inject(self) -> None:
        def return_early(host: Host) -> int:
            self.cluster.spawn(lambda: self.sleep(self.random.uniform(4, 12)) and self.cluster.reboot(host))
            return 0
        roll_out(self, return_early)
