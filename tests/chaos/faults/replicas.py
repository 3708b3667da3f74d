"""Faults of replicas. Those that touch a volume exclude each other, so that a quorum of disks always survives."""
import contextlib
import time
from pathlib import Path
from typing import ClassVar

from blixard import v1

from ..activity import Fault, Skipped
from ..history import Kind
from ..lab.clients import operation
from ..lab.cluster import TINY, size
from ..lab.replica import Replica
from ..lab.site import execute

VOLUMES = "the replicas' storage"


def save_backup(fault: Fault) -> Path:
    backup = fault.site.directory / fault.cluster.unique_name("backup")
    fault.client.ctl("backup", "save", str(backup))
    return backup


def unpack_backup(fault: Fault, backup: Path, *flags: str) -> Path:
    """Returns a data directory with a new cluster identity."""
    data = backup.with_suffix(".data")
    execute(fault.site.programs.blixardctl, "backup", "restore", backup, f"--to={data}", *flags,
            *fault.site.peer_flags)
    return data


class KillReplica(Fault):
    """Kills a replica with SIGKILL."""

    duration_s = (1, 30)

    def inject(self) -> None:
        with self.pick_replica().service.killed():
            self.hold()


class StopReplica(Fault):
    """Sends SIGTERM to a replica, which serves on during a long shutdown delay, and then restarts it."""

    duration_s = (10, 35)

    def inject(self) -> None:
        replica = self.pick_replica()
        self.claim(f"the process of {replica.name}")
        process = replica.service.process
        if not (process and self.hold(5) and replica.service.process is process):
            raise Skipped("only a replica that has started has a shutdown delay")
        with self.history.during(Kind.REPLICA_DOWN, replica.name):
            process.terminate()
            while replica.service.process is process and self.hold(0.2):
                pass
            replica.service.restart()


class FreezeReplica(Fault):
    """Pauses a replica with SIGSTOP."""

    duration_s = (1, 25)

    def inject(self) -> None:
        replica = self.pick_replica()
        self.claim(f"the process of {replica.name}")
        with replica.frozen():
            self.hold()


class Partition(Fault):
    """Cuts a replica off from one or both of its peers. Clients still reach it."""

    limit = 2

    def inject(self) -> None:
        replica = self.pick_replica()
        peers = [peer for peer in self.cluster.replicas if peer is not replica]
        for peer in self.random.sample(peers, self.random.randint(1, 2)):
            self.cut(replica, peer)
        self.hold()

    def cut(self, replica: Replica, peer: Replica) -> None:
        self.cleanup.enter_context(replica.cut_from(peer))
        self.cleanup.enter_context(peer.cut_from(replica))


class OneWayPartition(Partition):
    """Drops only the connections that one side of a link opens."""

    def cut(self, replica: Replica, peer: Replica) -> None:
        client, server = self.random.sample([replica, peer], 2)
        self.cleanup.enter_context(client.cut_from(server))


class EmptyVolume(Fault):
    """Restarts a replica on an empty data directory, as after a failed mount."""

    duration_s = (15, 50)

    def inject(self) -> None:
        self.claim(VOLUMES)
        with self.pick_replica().other_volume(Kind.EMPTY_VOLUME, None):
            self.hold()


class ForeignVolume(Fault):
    """Restarts a replica on the volume of another cluster with the same IDs."""

    def inject(self) -> None:
        self.claim(VOLUMES)
        with self.pick_replica().other_volume(Kind.FOREIGN_VOLUME, unpack_backup(self, save_backup(self))):
            self.hold()


class FullDisk(Fault):
    """Fills a replica's volume, while a bulk import uses up its preallocated log."""

    duration_s = (50, 85)
    limit = 1
    needs = ("failure-drills",)
    BATCHES = 160  # of 220 KiB, for the current log segment and a spare one of 16 MiB each

    def inject(self) -> None:
        self.claim(VOLUMES)
        node = self.cluster.unique_name("inventory")
        self.client.api.register_node(name=node, capacity=size(1000))
        # A log entry stores equal labels once, and so does the state. So they differ only within a batch.
        vms = [v1.NewVm(node=node, resources=TINY, labels={f"{key:063}": f"{i:063}" for key in range(64)})
               for i in range(28)]
        with self.pick_replica(leader_chance=0.3).disk_full():
            for batch in range(self.BATCHES):
                if not self.hold(0.01):
                    break
                with self.client.attempt(), operation(self.history, Kind.IMPORT):
                    for i, vm in enumerate(vms):
                        vm.name = f"{node}-{batch}-{i}"
                    self.client.api.place_vms(tenant="inventory", vms=vms)
            self.hold()


class BlockedLog(Fault):
    """Stops the reader of one replica's standard error, or of all."""

    duration_s = (20, 60)

    def inject(self) -> None:
        self.claim("the log collector")
        for replica in self.cluster.replicas if self.random.random() < 0.3 else [self.pick_replica(leader_chance=0.8)]:
            self.cleanup.enter_context(replica.log_blocked())
        self.hold()


class Restore(Fault):
    """Takes a backup, and later restores all replicas from it with --no-hold."""

    duration_s = (2, 25)
    aftermath_s = 30
    weight: ClassVar[float] = 2
    limit = 1
    flags: tuple[str, ...] = ("--no-hold",)

    def inject(self) -> None:
        self.claim(VOLUMES)
        if not self.cluster.have_agents_joined():
            raise Skipped("a restored cluster would not wait for hosts that join after the backup")
        backup_start = self.history.now()
        backup = save_backup(self)
        backup_end = self.history.now()
        self.move_on()
        self.restore(backup, backup_start, backup_end)

    def move_on(self) -> None:
        """What happens between the backup and the restore."""
        self.hold()

    def restore(self, backup: Path, backup_start: float, backup_end: float) -> None:
        with self.history.during(Kind.RESET, "restore", backup_start=backup_start, backup_end=backup_end):
            with contextlib.ExitStack() as stopped:
                for replica in self.cluster.replicas:
                    stopped.enter_context(replica.service.killed())
                data = unpack_backup(self, backup, *self.flags)
                for replica in self.cluster.replicas:
                    replica.replace_data(data)
                self._stop_guests_of_copies()

    def _stop_guests_of_copies(self) -> None:
        """The procedure asks this for hosts that may have taken over a node since the backup."""
        with self.site.lock:
            for host in self.cluster.all_hosts.values():
                if host.node != host.name and host.agent.process:
                    host.restart_agent()
                    host.hypervisor.power_off()


class Reinstall(Fault):
    """Sets the cluster up again on the same storage. One replica may miss that, and return with its old volume."""

    duration_s = (15, 25)
    aftermath_s = 20
    limit = 1

    def inject(self) -> None:
        self.claim(VOLUMES)
        absent = self.pick_replica() if self.random.random() < 0.5 else None
        with self.history.during(Kind.SETUP), contextlib.ExitStack() as absence:
            self._clear_hosts()
            if absent:
                absence.enter_context(absent.service.killed())
            self._wipe([replica for replica in self.cluster.replicas if replica is not absent])
            if absent:
                self.hold(self.seconds / 3)
                with self.history.during(Kind.STALE_VOLUME, absent.name):
                    absence.close()
                    self.hold()
                    self._wipe(self.cluster.replicas)  # the operator notices, and starts over
            while not self.cluster.configure(self.client):
                time.sleep(0.5)

    def _clear_hosts(self) -> None:
        """Stops the agents until the cluster is configured, and ends their guests. Some keep their domains."""
        for host in list(self.cluster.all_hosts.values()):
            self.cleanup.enter_context(host.agent.killed())
        with self.site.lock:
            for host in self.cluster.all_hosts.values():
                host.hypervisor.power_off()
                if self.random.random() < 0.5:
                    host.hypervisor.domains.clear()

    def _wipe(self, replicas: list[Replica]) -> None:
        with self.history.during(Kind.RESET, "reinstall", backup_start=-1, backup_end=-1):
            with contextlib.ExitStack() as stopped:
                for replica in replicas:
                    stopped.enter_context(replica.service.killed())
                    replica.replace_data(None)
