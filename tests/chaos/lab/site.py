"""The infrastructure that all machines share: the network, the certificate authorities and process supervision."""
import contextlib
import dataclasses
import datetime
import functools
import ipaddress
import itertools
import subprocess
import threading
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, ClassVar

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from host import Daemon
from supervisor import expect

from ..history import History, Kind, Span

PORT = 7000
YEAR_S = 365 * 86400


@dataclasses.dataclass(frozen=True)
class Programs:
    blixardd: str
    blixardctl: str
    chaos_agent: str
    templates: str  # the directory of cloud-image.prepare and cloud-image.release
    libvirt_agents: list[str]  # released builds of blixard-agent
    previous_blixardctl: str  # empty: none


def execute(*command: str | Path, stdin: str = "") -> None:
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, start_new_session=True)
    expect(done.returncode == 0, f"{' '.join(map(str, command))} failed: {done.stderr.strip()}")


class Network:
    """Each machine has a network namespace. The harness's own namespace routes between them, and has no uplink."""

    def __init__(self) -> None:
        self._subnets = itertools.count(1)
        self._priorities = itertools.count(1)
        execute("ip", "link", "set", "lo", "up")
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")

    def attach(self, name: str) -> str:
        """Creates the namespace, and returns its IP address."""
        subnet = next(self._subnets)
        router, address, link = f"10.0.{subnet}.1", f"10.0.{subnet}.2", f"link{subnet}"
        execute("ip", "-batch", "-", stdin=f"netns add {name}\n"
                f"link add name {link} type veth peer name eth0 netns {name}\n"
                f"address add {router}/24 dev {link}\nlink set {link} up\n")
        execute(*self.enter(name), "ip", "-batch", "-", stdin=f"address add {address}/24 dev eth0\n"
                f"link set lo up\nlink set eth0 up\nroute add default via {router}\n")
        return address

    def enter(self, name: str) -> list[str]:
        return ["nsenter", f"--net=/run/netns/{name}"]

    @contextlib.contextmanager
    def cut(self, client: str, server: str = "all") -> Iterator[None]:
        """Silently drops the packets of the client's connections. The server's connections to it still work."""
        priority = next(self._priorities)
        execute("ip", "-batch", "-", stdin=(
            f"rule add priority {priority} from {client} to {server} ipproto tcp dport {PORT} blackhole\n"
            f"rule add priority {priority} from {server} to {client} ipproto tcp sport {PORT} blackhole\n"))
        try:
            yield
        finally:
            execute("ip", "-batch", "-", stdin=2 * f"rule delete priority {priority}\n")


class Authority:
    """A CA. Unlike `openssl x509`, it can issue a certificate that expires in seconds."""

    _leaf_keys: ClassVar[dict[Path, ec.EllipticCurvePrivateKey]] = {}

    def __init__(self, certificate: Path) -> None:
        self.certificate = certificate
        self._key = ec.generate_private_key(ec.SECP256R1())
        certificate.write_bytes(self._sign(certificate.stem, self._key, x509.BasicConstraints(True, None), YEAR_S))

    def issue(self, stem: Path, name: str, identity: str, seconds: float = YEAR_S) -> None:
        """Writes STEM.pem and STEM.key for a role's URI or an IP address. A renewal by any CA keeps the key."""
        if stem not in self._leaf_keys:
            self._leaf_keys[stem] = ec.generate_private_key(ec.SECP256R1())
            stem.with_suffix(".key").write_bytes(self._leaf_keys[stem].private_bytes(
                serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        names = x509.SubjectAlternativeName([
            x509.UniformResourceIdentifier(identity) if identity.startswith("blixard:")
            else x509.IPAddress(ipaddress.ip_address(identity))])
        stem.with_suffix(".next").write_bytes(self._sign(name, self._leaf_keys[stem], names, seconds))
        stem.with_suffix(".next").rename(stem.with_suffix(".pem"))

    def _sign(self, name: str, key: ec.EllipticCurvePrivateKey, extension: x509.ExtensionType, seconds: float) -> bytes:
        subject, issuer = (x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, each)])
                           for each in (name, self.certificate.stem))
        now = datetime.datetime.now(datetime.timezone.utc)
        builder = (x509.CertificateBuilder().subject_name(subject).issuer_name(issuer).public_key(key.public_key())
                   .serial_number(x509.random_serial_number()).add_extension(extension, critical=False)
                   .not_valid_before(now - datetime.timedelta(days=1))
                   .not_valid_after(now + datetime.timedelta(seconds=seconds)))
        return builder.sign(self._key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)


class Site:
    def __init__(self, directory: Path, programs: Programs, history: History) -> None:
        self.directory, self.programs, self.history = directory, programs, history
        # Guards the state of all machines, so that the history orders their changes exactly.
        self.lock = threading.RLock()
        self.services: list[Service] = []
        self.network = Network()
        self.replica_ca = Authority(directory / "replica-ca.pem")
        self.client_ca = Authority(directory / "client-ca.pem")
        self.unknown_ca = Authority(directory / "unknown-ca.pem")
        self.ca_bundle = directory / "ca-bundle.pem"
        self.ca_bundle.write_text(self.replica_ca.certificate.read_text() + self.client_ca.certificate.read_text())
        self.replica_ips = {number: self.network.attach(f"replica-{number}") for number in (1, 2, 3)}
        self.endpoints = [f"{ip}:{PORT}" for ip in self.replica_ips.values()]
        self.peer_flags = [f"--peer={number}={address}" for number, address in enumerate(self.endpoints, 1)]


class Service:
    """A program in a machine's namespace, which runs unless something holds it down. A new one has one hold."""

    def __init__(self, site: Site, name: str, down: Kind, command: Sequence[str | Path], log: Path,
                 **options: Any) -> None:
        self._site, self._name, self._down_kind = site, name, down
        # Linux may schedule by session first, and in a shared one a busy machine would starve the others.
        self._launch = functools.partial(Daemon, [*site.network.enter(name), *command], log, start_new_session=True,
                                         **options)
        self._daemon: Daemon | None = None
        self._holds = 1
        self._down: Span = site.history.begin(down, name)
        site.services.append(self)

    @property
    def process(self) -> "subprocess.Popen[bytes] | None":
        daemon = self._daemon
        return daemon.process if daemon else None

    def hold(self) -> None:
        with self._site.lock:
            self._holds += 1
            if self._daemon:
                self._down = self._site.history.begin(self._down_kind, self._name)
                self._kill(self._daemon)
                self._daemon = None

    def release(self) -> None:
        with self._site.lock:
            self._holds -= 1
            if not self._holds:
                self._daemon = self._launch()
                self._site.history.end(self._down)

    @contextlib.contextmanager
    def killed(self) -> Iterator[None]:
        self.hold()
        try:
            yield
        finally:
            self.release()

    def restart(self) -> None:
        """The moment in between does not count as down."""
        with self._site.lock:
            if self._daemon:
                self._kill(self._daemon)
                self._daemon.start()

    def restart_if_exited(self) -> None:
        """Does what systemd would."""
        with self._site.lock:
            if self.process and self.process.poll() is not None:
                self.restart()

    def _kill(self, daemon: Daemon) -> None:
        if (code := daemon.process.poll()) is not None:
            log = (self._site.directory / f"{self._name}.log").read_text(errors="replace").replace("\0", "")
            self._site.history.event(Kind.CRASH, self._name, code=code, output=log.splitlines()[-3:])
        daemon.kill()
