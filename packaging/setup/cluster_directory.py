"""Writes a cluster's directory from its inventory. Each step is idempotent, so a rerun finishes an interrupted one."""
import dataclasses
import tempfile
import tomllib
from pathlib import Path

import config_texts
from authority import Authority, address_name, create_authority, role_name
from inventory import INVENTORY, Inventory, Machine
from managed_files import ManagedFiles, SetupError, require, write_file, write_json

AUTHORITIES = ("replicas", "clients", "migration")
# A gRPC channel checks one name for all of its addresses. The CA tells clusters apart.
SHARED_NAME = "replicas.blixard.internal"


class ClusterDirectory:
    def __init__(self, root: Path, cluster: Inventory, *, before: Inventory, renews: bool) -> None:
        """Creates the CAs of a new directory. An existing one is only read, so that a refusal changes nothing."""
        self._root, self._cluster = root, cluster
        self._files = ManagedFiles(root, cluster.digests)
        if not (root / INVENTORY).exists():
            for name in AUTHORITIES:
                create_authority(root / "ca" / name, f"blixard {name} {cluster.random_id}")
        self._replicas, self._clients, self._migration = (
            Authority(root / "ca" / name, renews=renews) for name in AUTHORITIES)
        fence = root / "fence.toml"
        # A blank one would replace the machines' copies, and so turn fencing off.
        require(fence.exists() or not cluster.digests,
                f"{fence} is missing; copy it back from a replica's directory in {root / 'machines'}")
        self._writes_fence = not fence.exists() or fence.read_bytes() == config_texts.fence_config(before).encode()
        self._fence = config_texts.fence_config(cluster).encode() if self._writes_fence else fence.read_bytes()
        try:
            nodes = tomllib.loads(self._fence.decode("utf-8-sig")).get("nodes", {})
            self.unfenced_hosts = [host.name for host in cluster.hosts if not nodes.get(host.name, {}).get("levels")]
            self.former_hosts_with_devices = [host.name for host in before.hosts
                                              if nodes.get(host.name, {}).get("levels")]
            self.unlisted_hosts = [host for host in cluster.hosts if host.name not in nodes]
            self.hosts_probed_by_name = [host.name for host in cluster.hosts if host.has_dns_name
                                         and nodes.get(host.name, {}).get("probe", [host.probe]) == [host.probe]]
        except ValueError as error:
            raise SetupError(f"{fence}: {error}") from None
        except AttributeError:
            raise SetupError(f"{fence}: each node must be a table, e.g. [nodes.rack1-a]") from None

    def write(self, removed: list[Machine]) -> list[str]:
        """Returns warnings about edited files."""
        for machine in removed:
            self._retire(self._root / "machines" / machine.name)
        self._save_inventory()  # before any file uses a new ID
        if self._writes_fence:
            write_file(self._root / "fence.toml", self._fence)
        if not (self._root / "cluster.yaml").exists():
            write_file(self._root / "cluster.yaml", config_texts.manifest(self._cluster).encode())
        self._clients.issue(self._root / "operator", "operator", role_name("operator"))
        for machine in self._cluster.machines:
            self._write_machine(machine)
        self._save_inventory()
        return self._files.warnings

    def _save_inventory(self) -> None:
        write_json(self._root / INVENTORY, dataclasses.asdict(self._cluster))

    def _retire(self, home: Path) -> None:
        """A later machine of that name must not inherit its keys, or an edited file with its replica ID."""
        if home.exists():
            (self._root / "removed").mkdir(exist_ok=True)
            home.rename(tempfile.mkdtemp(dir=self._root / "removed", prefix=f"{home.name}-"))

    def _write_machine(self, machine: Machine) -> None:
        cluster, home = self._cluster, self._root / "machines" / machine.name
        packages = []
        contents = {"replicas.pem": self._replicas.pem}
        if machine.replica_id:
            packages.append("blixard")
            # Clients ignore the common name of a certificate that has DNS names, so it is repeated among them.
            common_name = f"replica-{machine.replica_id}"
            self._replicas.issue(home / "replica", common_name, address_name(machine.address),
                                 aliases=[common_name, SHARED_NAME])
            contents |= {"authorities.pem": self._replicas.pem + self._clients.pem,
                         "blixardd.conf": config_texts.replica_config(cluster, machine).encode()}
        if machine.fences:
            contents["fence.toml"] = self._fence
        if machine.is_host:
            packages.append("blixard-agent")
            self._clients.issue(home / "agent", machine.name, role_name(f"node:{machine.name}"))
            self._migration.issue(home / "libvirt", machine.name, address_name(machine.address))
            contents |= {"migration.pem": self._migration.pem,
                         "agent.conf": config_texts.agent_config(cluster, machine).encode()}
        for name, content in contents.items():
            self._files.update(f"machines/{machine.name}/{name}", content)
        # The installer travels with the files, so it matches them whichever packages the machine has.
        for name, mode in ("install", 0o700), ("managed_files.py", 0o600):
            write_file(home / name, Path(__file__).with_name(name).read_bytes(), mode)
        write_json(home / "machine.json", {
            "identity": f"machine {machine.name} of cluster {cluster.name} ({cluster.random_id})",
            "address": machine.address, "packages": packages, "omits": [] if machine.fences else ["fence.toml"],
            "data_dir": machine.data_dir if machine.replica_id else None,
            "replica_dns_names": cluster.replica_dns_names})
