"""The rewinds of feature level 7: a held restore and a forced quorum."""
import contextlib
import time

from blixard import v1

from ..activity import Fault, Skipped
from ..history import LEASE_S, Kind, Span
from ..lab.clients import operation
from ..lab.site import execute
from .replicas import VOLUMES, Restore, save_backup

LEVEL = 7


def require_level(fault: Fault) -> None:
    if fault.client.api.get_feature_level() < LEVEL:
        raise Skipped(f"it needs feature level {LEVEL}")


class HeldRestore(Restore):
    """Restores with default flags while an agent is stopped. Later, the operator starts what should run."""

    aftermath_s = 45
    flags = ()

    def inject(self) -> None:
        require_level(self)
        super().inject()
        self.review()

    def move_on(self) -> None:
        """Stops the oldest VM. Its tenant leaves that alone, and so does not settle the difference."""
        vms = {name: vm for name, vm in self.history.statuses[-1].vms.items() if name.startswith("vm-")}
        if name := min(vms, key=lambda each: int(each.removeprefix("vm-")), default=""):
            with self.client.attempt(), operation(self.history, Kind.STOP, name):
                self.client.api.set_vm_state(tenant=vms[name]["tenant"], name=name, desired=v1.VM_STATE_STOPPED)
        self.hold()

    def review(self) -> None:
        reset = self.history.find(Kind.RESET)[-1]
        held = self.history.add(Span(Kind.HELD, "", reset.end))
        with self.pick_busy_host().agent.killed():
            self.sleep(self.random.choice([1, 4]) * LEASE_S)
        self.sleep(3 * LEASE_S)
        self.history.end(held)
        while self.sleep(1):
            with self.client.attempt():
                self.client.ctl("cluster", "start-restored", "--yes")
                for vm in self.client.api.list_vms():
                    # The cluster does not know that the VMs which move have shared storage.
                    if vm.status.unconfirmed and "found stopped on" in vm.status.message:
                        self.client.ctl("vm", "unblock", f"{vm.tenant or 'default'}/{vm.name}", "--yes")
                return


class ForcedQuorum(HeldRestore):
    """Forces a quorum on a replica that has missed writes. It serves alone, until a held restore brings three back."""

    duration_s = (2, 8)
    aftermath_s = 60
    weight = 1

    def inject(self) -> None:
        self.claim(VOLUMES)
        require_level(self)
        survivor = self.pick_replica()
        reads = [each for each in self.history.find(Kind.READ_SET, subject=survivor.name) if each.ok]
        if not (reads and self.cluster.have_agents_joined()) or self.history.find(Kind.RESET, start=reads[-1].start):
            raise Skipped("it is unknown which writes the survivor has")
        with contextlib.ExitStack() as lost:
            with survivor.service.killed():
                missed = {"backup_start": reads[-1].start, "backup_end": self.history.now()}
                self.hold()
                with self.history.during(Kind.RESET, "forced-quorum", **missed):
                    for replica in self.cluster.replicas:
                        if replica is not survivor:
                            lost.enter_context(replica.service.killed())
                    execute(self.site.programs.blixardctl, "wal", "recover-membership", survivor.data / "wal",
                            f"--voters={survivor.number}", "--i-accept-data-loss")
            self.sleep(3 * LEASE_S)
            self._rebuild()
        self.review()

    def _rebuild(self) -> None:
        """Waits out the other faults of the survivor."""
        while True:
            with self.client.attempt():
                start = self.history.now()
                return self.restore(save_backup(self), start, self.history.now())
            time.sleep(1)
