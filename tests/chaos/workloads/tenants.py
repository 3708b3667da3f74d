"""The tenants' work."""
from typing import Any

from blixard import v1
from supervisor import wait_for

from ..activity import Workload
from ..history import Kind
from ..lab.clients import operation
from ..lab.cluster import size

TENANT = "blue"
ON_A_HOST = [{"key": "host", "op": "EXISTS"}]  # other nodes only hold the data of the register and the set
LABELS = {"guest": "true"}


class VmLifecycle(Workload):
    """A tenant creates, stops, starts, restarts and deletes VMs. It never reuses a name."""

    role = f"tenant:{TENANT}"
    pause_s = (0.3, 1.5)
    chance = 1
    POPULATION = 16
    LONG_LIVED = 10  # the oldest VMs are left alone, since each request ends the outage that a check is timing

    def prepare(self) -> None:
        """On a cluster that cannot start guests, most checks would pass."""
        for _ in range(self.POPULATION):
            with self.client.attempt():
                self._create()
            self.sleep(0.1)
        wait_for("the first guests to start", lambda: len(self.history.find(Kind.GUEST)) >= self.POPULATION / 2, 60)
        self.sleep(1)

    def step(self) -> None:
        vms = {name: vm for name, vm in self.history.statuses[-1].vms.items() if name.startswith("vm-")}
        if len(vms) < self.POPULATION:
            for _ in range(min(self.POPULATION - len(vms), 4)):
                self._create()
            self.sleep(1)  # until the status lists them
            return
        name = self.random.choice(sorted(vms, key=lambda each: int(each.removeprefix("vm-")))[self.LONG_LIVED:])
        if vms[name]["desired"] == "RUNNING":
            kind = self.random.choice([Kind.STOP, Kind.STOP, Kind.RESTART, Kind.DELETE, None, None, None])
        else:
            kind = self.random.choice([Kind.START, Kind.DELETE])
        if kind:
            with operation(self.history, kind, name):
                self._change(kind, name)

    def _create(self) -> None:
        name, is_local = self.cluster.unique_name("vm"), self.random.random() < 0.25
        options: dict[str, Any] = {
            "template_name": "local" if is_local else "shared",
            "restart_without_fence": not is_local and self.random.random() < 0.1,
            "eviction": self.random.choice([v1.EVICTION_STRATEGY_MIGRATE] * 4 + [v1.EVICTION_STRATEGY_STOP,
                                                                                 v1.EVICTION_STRATEGY_RESTART])}
        vm = {"name": name, "resources": size(self.random.randint(1, 2)), "labels": LABELS,
              "node": self.pick_host().name if self.random.random() < 0.5 else "",
              "needs": {"required": ON_A_HOST, "local_disks": is_local, "policy": "most_available"}}
        with operation(self.history, Kind.CREATE, name, **options):
            self.client.api.submit_guests(vms=[vm], options=options)

    def _change(self, kind: Kind, name: str) -> None:
        api = self.client.api
        if kind == Kind.DELETE:
            api.delete_vm(name=name)
        elif kind == Kind.RESTART:
            api.restart_vm(name=name)
        else:
            api.set_vm_state(name=name, desired=v1.VM_STATE_RUNNING if kind == Kind.START else v1.VM_STATE_STOPPED)
