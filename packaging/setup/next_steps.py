"""The steps that carry a change of the inventory to the machines and the running cluster, in a safe order.

A step is a shell command, or a sentence that may end in ", run COMMAND".
"""
import shlex
from pathlib import Path
from typing import TYPE_CHECKING

from config_texts import fence_entry, reserve_percent
from inventory import Inventory, Machine

if TYPE_CHECKING:
    from cluster_directory import ClusterDirectory


def _listed(machines: list[Machine]) -> str:
    return ", ".join(machine.name for machine in machines)


def _names(machines: list[Machine]) -> list[str]:
    return [machine.name for machine in machines]


def _for_each(machines: list[Machine], command: str) -> list[str]:
    return [f"for m in {shlex.join(_names(machines))}; do {command}; done"] if machines else []


def _stop_agent(host: Machine) -> str:
    """A running agent would register a removed node again. By now, the name may lead to the host's successor."""
    return shlex.join(["ssh", f"root@{host.address}", "systemctl", "disable", "--now", "blixard-agent"])


class NextSteps:
    """Setup uses no network, so a step that depends on whether a host is alive begins with that condition."""

    def __init__(self, path: Path, directory: "ClusterDirectory", *, before: Inventory, cluster: Inventory,
                 removed: list[Machine]) -> None:
        # scp would take such a path for an option or a remote file.
        self._path = path.absolute() if str(path).startswith("-") or ":" in str(path) else path
        self._directory, self._before, self._cluster, self._removed = directory, before, cluster, removed
        self._old_hosts = [machine for machine in removed if machine.is_host]
        # A new host takes over the node of its name.
        self._retired = [host for host in self._old_hosts if host.name not in _names(cluster.hosts)]
        # These must be empty before their successors are installed. The others' VMs can move to the new hosts.
        self._displaced = [host for host in self._old_hosts if any(
            host.name == machine.name or host.address == machine.address for machine in cluster.machines)]

    def all(self) -> list[str]:
        return [*self._enter_devices(), *self._list_names(),
                *(self._change_cluster() if self._before.machines else self._create_cluster()), *self._check_devices()]

    def _create_cluster(self) -> list[str]:
        return [*self._install(self._cluster.machines),
                self._ctl("apply", "--take-over", "-f", self._path / "cluster.yaml")]

    def _change_cluster(self) -> list[str]:
        # The replicas leave first, so that the quorum needs no host that a later step powers off.
        steps = [self._ctl("cluster", "remove", machine.replica_id) for machine in self._removed if machine.replica_id]
        steps += [f"if {host.name} is dead: once its host is powered off, run "
                  + shlex.join(["blixardctl", "node", "fence", host.name, "--context", self._cluster.name])
                  for host in self._old_hosts]
        return [*steps, *self._vacate_displaced_hosts(), *self._install_all(), *self._prepare_nodes(),
                *self._remove_nodes(), *self._set_reserve()]

    def _ctl(self, *words: object) -> str:
        return shlex.join(["blixardctl", "--context", self._cluster.name, *map(str, words)])

    def _enter_devices(self) -> list[str]:
        """An edited fence.toml is never changed, so the step shows the entries that it lacks."""
        edits = [f"{edit} of {', '.join(names)}" for edit, names in (
            ("the power devices", self._directory.unfenced_hosts),
            ("an IP address in the probe", self._directory.hosts_probed_by_name)) if names]
        if not edits:
            return []
        step = (f"enter {' and '.join(edits)} in {self._path}/fence.toml, run {self._rerun()}, "
                "ignore the steps that it prints, and continue with this list, which no later run repeats")
        entries = "".join(map(fence_entry, self._directory.unlisted_hosts)).rstrip()
        return [f"{step}. Add these entries:{entries}" if entries else step]

    def _rerun(self) -> str:
        return shlex.join(["blixard-setup", str(self._path)])

    def _list_names(self) -> list[str]:
        names = ", ".join(self._cluster.replica_dns_names)
        return [f"list {names} in /etc/hosts of every machine, so that the cluster starts and recovers VMs "
                "without a name server"] if names else []

    def _install(self, machines: list[Machine]) -> list[str]:
        source = shlex.quote(str(self._path / "machines"))
        return _for_each(machines, f"scp -r {source}/$m root@$m: && ssh root@$m $m/install")

    def _install_all(self) -> list[str]:
        """install can restart a running replica, which would cost two voters their quorum. So new voters come first."""
        joining = [machine for machine in self._cluster.replicas if machine.replica_id > self._before.last_replica_id]
        steps = self._install(joining)
        for machine in joining:
            steps += [self._ctl("cluster", "add", machine.replica_id, machine.endpoint),
                      self._ctl("cluster", "promote", machine.replica_id)]
        return steps + self._install([machine for machine in self._cluster.machines if machine not in joining])

    def _prepare_nodes(self) -> list[str]:
        """Labels each host whose replica has changed. Applying the manifest would reset the operator's changes."""
        former = {host.name: host.replica_id for host in self._before.hosts}
        steps = []
        for host in self._cluster.hosts:
            if host.replica_id != former.get(host.name):
                steps.append(f"wait until {self._ctl('node', 'list')} shows {host.name}")
            if host.replica_id != former.get(host.name, 0):
                flag = ("--label", f"blixard/replica={host.replica_id}") if host.replica_id else (
                    "--remove-label", "blixard/replica")
                steps.append(self._ctl("node", "set", host.name, *flag))
            if host.name in _names(self._old_hosts):
                steps.append(f"if you have drained {host.name}, run {self._ctl('node', 'uncordon', host.name)}")
        return steps

    def _drain(self, hosts: list[Machine]) -> str:
        return (f"to empty {_listed(hosts)}, which stops the VMs whose eviction strategy is restart or stop, "
                f"run {self._ctl('node', 'drain', *_names(hosts))}")

    def _await_empty(self, hosts: list[Machine]) -> str:
        return (f"wait until {self._ctl('node', 'list')} shows no VMs on {_listed(hosts)}; "
                "those with the eviction strategy stop stay until you migrate them")

    def _may_stay(self, host: Machine) -> bool:
        """Whether the machine may have been removed only to change its replica."""
        return any((each.name, each.address) == (host.name, host.address) for each in self._cluster.hosts)

    def _vacate_displaced_hosts(self) -> list[str]:
        steps = []
        for host in self._displaced:
            condition = f"if {host.name} is alive" + (" and other hardware replaces it" if self._may_stay(host) else "")
            steps += [f"{condition}, {step}"
                      for step in (self._drain([host]), self._await_empty([host]), f"run {_stop_agent(host)}")]
        return steps + self._forget_devices(self._displaced)

    def _remove_nodes(self) -> list[str]:
        if not self._retired:
            return []
        remaining = [host for host in self._retired if host not in self._displaced]
        steps = [self._drain(remaining)] if remaining else []  # succeeds on a fenced node too
        steps.append(self._await_empty(self._retired))
        steps += [f"if {host.name} is alive, run {_stop_agent(host)}" for host in remaining]
        steps.append(self._ctl("node", "remove", *_names(self._retired)))
        steps += [f"if {host.name} is dead, wipe it before it boots again, or its agent registers the node again"
                  for host in self._retired]
        edits = self._forget_devices(remaining)
        return steps + edits + (self._install(self._cluster.fencing_replicas) if edits else [])

    def _forget_devices(self, hosts: list[Machine]) -> list[str]:
        """A host keeps its power device for as long as it has VMs, which could not be recovered without it."""
        fence = self._path / "fence.toml"
        steps = [f"delete {host.name} from {fence}" if host in self._retired else
                 f"correct {host.name} in {fence}: with a former host's power device, its successor's VMs can run twice"
                 for host in hosts if host.name in self._directory.former_hosts_with_devices]
        return [*steps, f"{self._rerun()} >/dev/null"] if steps else []

    def _set_reserve(self) -> list[str]:
        count = len(self._cluster.hosts)
        if count in (0, len(self._before.hosts)):
            return []
        purpose = (f"to replace the failover reserve with the share of one of {count} equal hosts" if count > 1 else
                   "to turn off the failover reserve, which is of no use to a single host")
        command = self._ctl("cluster", "settings", "--failover-reserve-percent", reserve_percent(count))
        return [f"{purpose}, run {command}"]

    def _check_devices(self) -> list[str]:
        """Only blixard-fence validates fence.toml, and only on a replica can it try the devices."""
        hosts = shlex.join(_names(self._cluster.hosts))
        check = f"ssh root@$m runuser -u blixard -- blixard-fence --check {hosts}"
        return _for_each(self._cluster.fencing_replicas, check) if hosts else []
