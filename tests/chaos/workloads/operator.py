"""The work of an operator who follows the guides."""
from blixard import v1

from ..activity import Skipped, Workload
from ..checks.status import DRILL_S
from ..history import Kind
from ..lab.clients import operation
from ..lab.cluster import size
from ..observers import add_element

FALLBACKS = [v1.EVICTION_STRATEGY_MIGRATE, v1.EVICTION_STRATEGY_RESTART] + 3 * [v1.EVICTION_STRATEGY_STOP]
RESERVATION_S = 60
PATIENCE_S = 12  # with an operation that makes no progress


def uncordon(workload: Workload, name: str) -> None:
    """Retries until it succeeds, or healing has begun."""
    while True:
        with workload.client.attempt():
            workload.client.api.patch_node(name=name, cordoned=False)
            return
        if not workload.sleep(1):
            return


class Migrations(Workload):
    """Migrates VMs."""

    pause_s = (1, 4)

    def step(self) -> None:
        if vms := self.history.statuses[-1].vms:
            name, target = self.random.choice(sorted(vms)), self.random.choice(["", self.pick_host().name])
            with operation(self.history, Kind.MIGRATE, name, target=target):
                self.client.api.migrate_vm(tenant=vms[name]["tenant"], name=name, target=target)


class Reservations(Workload):
    """Reserves a slot on one host."""

    pause_s = (2, 15)
    chance = 0.5

    def step(self) -> None:
        host = self.pick_host()
        slot = {"name": self.cluster.unique_name("slot"), "resources": size(1),
                "needs": {"required": [{"key": "host", "values": [host.name]}]}}
        with operation(self.history, Kind.RESERVE, host.name):
            self.client.api.reserve_capacity(tenant="red", slot=slot, count=1, seconds=RESERVATION_S)


class Drains(Workload):
    """Drains a host, powers it off for a while if that has succeeded, and uncordons it."""

    def step(self) -> None:
        host, fallback = self.pick_host(), self.random.choice(FALLBACKS)
        self.claim(f"the cordon of {host.name}")
        self.cleanup.callback(uncordon, self, host.name)
        with operation(self.history, Kind.DRAIN, host.name, fallback=fallback) as request:
            drain = self.client.api.drain_node(name=host.name, fallback=fallback)
        self.client.api.wait(drain, timeout=PATIENCE_S)
        if self.history.find(Kind.RESET, Kind.SETUP, start=request.start):
            return
        with self.history.during(Kind.DRAINED, host.name), host.powered_off("drain"):
            self.sleep(self.random.uniform(2, 25))


class RollingMaintenance(Workload):
    """Rolls the maintenance command through a few hosts."""

    chance = 0.25

    def step(self) -> None:
        names = sorted({self.pick_host().name for _ in range(5)})
        for name in names:
            self.claim(f"the cordon of {name}")
        fallback, parallel = self.random.choice(FALLBACKS), self.random.choice([1, 1, 2])
        with self.client.attempt():
            with operation(self.history, Kind.ROLLOUT, hosts=names, fallback=fallback, parallel=parallel):
                self.client.api.start_maintenance(selector={"expressions": [{"key": "host", "values": names}]},
                                                  parallel=parallel, run_command=True, fallback=fallback)
        if not self._follow():
            return
        cordoned = [node.name for node in self.client.api.list_nodes() if node.name in names and node.traits.cordoned]
        if cordoned and self.sleep(self.random.uniform(10, 45)):  # until the operator looks into it
            for name in cordoned:
                if not self.history.holds(Kind.MAINTENANCE_COMMAND, subject=name):
                    uncordon(self, name)

    def _follow(self) -> bool:
        """Returns true once no rolling maintenance is in progress, and false when healing begins."""
        stuck_s = 0
        while self.sleep(1):
            with self.client.attempt():
                rollouts = list(self.client.api.list_operations(kind=v1.Operation.MAINTAIN))
                if not rollouts:
                    return True
                self._confirm_unknown_outcomes(rollouts[0])
                stuck_s = stuck_s + 1 if rollouts[0].blocked or rollouts[0].maintenance.paused else 0
                if stuck_s > PATIENCE_S:
                    self.client.api.cancel_operation(id=rollouts[0].id)
        return False

    def _confirm_unknown_outcomes(self, rollout: v1.Operation) -> None:
        for node in rollout.maintenance.nodes:
            is_busy = self.history.holds(Kind.MAINTENANCE_COMMAND, Kind.POWER_OFF, subject=node.name)
            if node.phase == v1.Maintenance.Node.OUTCOME_UNKNOWN and not is_busy:
                with operation(self.history, Kind.RESUME, node.name):
                    self.client.api.confirm_maintenance(node=node.name)
                    self.client.api.pause_maintenance(resume=True)


class FailureDrills(Workload):
    """Kills a replica whenever cluster health claims to tolerate that, until a write succeeds."""

    pause_s = (4, 12)

    def step(self) -> None:
        with self.history.during(Kind.TOLERANCE) as claim:
            claim.detail["failures"] = self.client.ctl("cluster", "health", codes=(0, 1)).get("may_fail", 0)
        if not claim["failures"]:
            raise Skipped()
        replica = self.pick_replica(leader_chance=0.3)
        with self.history.during(Kind.DRILL, replica.name, asked=claim.start) as drill, replica.service.killed():
            while not drill["survived"] and self.history.now() < drill.start + DRILL_S and self.sleep(0.2):
                with self.client.attempt():
                    add_element(self.cluster, self.client)
                    drill.detail["survived"] = True
