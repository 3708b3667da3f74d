"""The machines of a cluster, as blixard-setup remembers them between runs."""
import dataclasses
import ipaddress
import re
from pathlib import Path

from managed_files import SetupError, read_json, require

INVENTORY = "setup.json"  # in the cluster's directory
DEFAULT_PORT = 7000
_DNS_LABEL = r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"


@dataclasses.dataclass
class Machine:
    name: str
    address: str
    port: int
    replica_id: int = 0  # 0: it runs no replica
    is_host: bool = False
    is_tie_breaker: bool = False

    @property
    def fences(self) -> bool:
        return bool(self.replica_id) and not self.is_tie_breaker

    @property
    def uri_host(self) -> str:
        return f"[{self.address}]" if ":" in self.address else self.address

    @property
    def has_dns_name(self) -> bool:
        try:
            ipaddress.ip_address(self.address)
        except ValueError:
            return True
        return False

    @property
    def probe(self) -> str:
        return f"{self.uri_host}:22"

    @property
    def endpoint(self) -> str:
        return f"{self.uri_host}:{self.port}"

    @property
    def data_dir(self) -> str:
        return f"/var/lib/blixard/{self.replica_id}"

    @property
    def peer(self) -> str:
        return f"{self.replica_id}={self.endpoint}"


def check_name(name: str) -> str:
    require(re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}", name),
            f"invalid name {name!r}: want 1 to 63 characters of A-Z a-z 0-9 . _ -, starting with a letter or digit")
    return name


def _normalize_address(text: str) -> str:
    try:
        address = ipaddress.ip_address(text.strip("[]"))
    except ValueError:
        require(len(text) <= 253 and re.fullmatch(rf"({_DNS_LABEL}\.)*(?!\d+$){_DNS_LABEL}", text),
                f"{text!r} is neither an IP address nor a DNS name")
        return text
    require(not (address.is_unspecified or address.is_multicast), f"other machines cannot connect to {address}")
    return str(address)


def parse_machine(text: str) -> Machine:
    match = re.fullmatch(r"([^=]*)=(\[[0-9a-fA-F:.]+\]|[^][:]+)(?::([0-9]{1,5}))?", text)
    if not match:
        raise SetupError(f"want NAME=ADDRESS[:PORT], with an IPv6 address in brackets, got {text!r}")
    port = int(match[3] or DEFAULT_PORT)
    require(0 < port < 65536, f"port: want 1 to 65535, got {port}")
    return Machine(check_name(match[1]), _normalize_address(match[2].lower()), port)


@dataclasses.dataclass
class Inventory:
    name: str
    random_id: str  # tells clusters of one name apart
    machines: list[Machine] = dataclasses.field(default_factory=list)
    initial_peers: list[str] = dataclasses.field(default_factory=list)  # the replicas that bootstrap the cluster
    last_replica_id: int = 0  # IDs are never reused
    digests: dict[str, str] = dataclasses.field(default_factory=dict)  # for ManagedFiles

    @staticmethod
    def read(path: Path) -> "Inventory":
        fields = read_json(path)
        try:
            fields["machines"] = [Machine(**each) for each in fields["machines"]]
            return Inventory(**fields)
        except (KeyError, TypeError):
            raise SetupError(f"{path} is damaged, or from a newer blixard-setup") from None

    @property
    def replicas(self) -> list[Machine]:
        return [machine for machine in self.machines if machine.replica_id]

    @property
    def fencing_replicas(self) -> list[Machine]:
        return [machine for machine in self.machines if machine.fences]

    @property
    def hosts(self) -> list[Machine]:
        return [machine for machine in self.machines if machine.is_host]

    @property
    def endpoints(self) -> list[str]:
        return [machine.endpoint for machine in self.replicas]

    @property
    def replica_dns_names(self) -> list[str]:
        """Every replica and agent must resolve these before any VM can start."""
        return [machine.address for machine in self.replicas if machine.has_dns_name]

    def find(self, name: str) -> Machine | None:
        return next((machine for machine in self.machines if machine.name == name), None)

    def add_host(self, wanted: Machine) -> None:
        self._find_or_add(wanted).is_host = True

    def add_replica(self, wanted: Machine, *, is_tie_breaker: bool = False) -> None:
        machine = self._find_or_add(wanted)
        if not machine.replica_id:
            self.last_replica_id += 1
            machine.replica_id, machine.port = self.last_replica_id, wanted.port
            machine.is_tie_breaker = is_tie_breaker
        require(machine.is_tie_breaker == is_tie_breaker,
                f"the replica on {machine.name} is {'a' if machine.is_tie_breaker else 'no'} tie-breaker; "
                f"to replace it, add --remove {machine.name}")
        require(machine.port == wanted.port, f"the replica on {machine.name} already has the port {machine.port}")
        require(self.endpoints.count(machine.endpoint) == 1, f"two replicas have the address {machine.endpoint}")

    def remove(self, name: str) -> Machine:
        machine = self.find(name)
        if not machine:
            raise SetupError(f"cluster {self.name} has no machine {name!r}")
        self.machines.remove(machine)
        return machine

    def _find_or_add(self, wanted: Machine) -> Machine:
        if known := self.find(wanted.name):
            require(known.address == wanted.address,
                    f"{known.name} already has the address {known.address}; to replace it, add --remove {known.name}. "
                    "If no machine is installed yet, delete the directory and start over instead")
            return known
        # Under two names, a host would lack its replica's label, and fencing it could cost the quorum.
        for other in self.machines:
            require(other.address != wanted.address or wanted.address in ("127.0.0.1", "::1", "localhost"),
                    f"{other.name} and {wanted.name} both have the address {other.address}; give a machine one name")
        self.machines.append(wanted)
        return wanted
