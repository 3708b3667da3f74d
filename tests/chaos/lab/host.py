"""A host: its power, storage, templates, agent and hypervisor, and possibly a replica."""
import contextlib
import shlex
import shutil
from collections.abc import Iterator
from pathlib import Path

from ..history import Kind
from .hypervisor import Disks, Hypervisor
from .replica import Replica
from .site import YEAR_S, Authority, Service, Site, execute

TEMPLATES = ("local", "shared")  # named after the storage that they use
DOMAIN_XML = """<domain type='kvm'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>*</tenant></template></metadata>
  <os><type>hvm</type></os>
  <devices><disk type='file'><source file='{mount}/${{id}}.qcow2'/></disk></devices>
</domain>
"""


def create_shared_storage(site: Site) -> None:
    images = site.directory / "shared/images"
    images.mkdir(parents=True)
    for template in TEMPLATES:
        execute("qemu-img", "create", "-f", "qcow2", images / f"{template}.qcow2", "1M")


class Host:
    def __init__(self, site: Site, disks: Disks, name: str, node: str = "", libvirt_agent: str = "",
                 endpoints: list[str] | None = None, host_id: str = "") -> None:
        """The agent starts once it is released. With `libvirt_agent`, that program runs on libvirt's test driver."""
        self.site, self.history, self.name, self.node = site, site.history, name, node or name
        self.host_id = host_id or name
        self.directory = site.directory / name
        self.ip = site.network.attach(name)
        self._endpoints = endpoints or site.endpoints
        self.replica: Replica | None = None
        self.hypervisor = Hypervisor(site, name, disks)
        self._install()
        self.issue_certificate()
        self.agent = Service(site, name, Kind.AGENT_DOWN, self._agent_command(libvirt_agent),
                             site.directory / f"{name}.log", cwd=self.directory)

    def issue_certificate(self, seconds: float = YEAR_S, ca: Authority | None = None) -> None:
        (ca or self.site.client_ca).issue(self.directory / "node", self.node, f"blixard:node:{self.node}", seconds)

    def install_bare_template(self) -> None:
        """Adds a template on the shared storage that has no programs, so only the agent checks the marks."""
        (self.directory / "mounts/bare").symlink_to("shared")
        self._define("bare")

    def restart_agent(self) -> None:
        self.history.event(Kind.AGENT_RESTART, self.name)
        self.agent.restart()

    @contextlib.contextmanager
    def powered_off(self, by: str) -> Iterator[None]:
        """Kills all of the host's processes. They start again when the last of these contexts ends."""
        services = [self.agent] + ([self.replica.service] if self.replica else [])
        with self.site.lock:
            replica = self.replica.name if self.replica and self.replica.service.process else ""
            span = self.history.begin(Kind.POWER_OFF, self.name, by=by, guests=self.hypervisor.identities(),
                                      replica=replica)
            for service in services:
                service.hold()
            self.hypervisor.power_off()
        try:
            yield
        finally:
            with self.site.lock:
                self.history.end(span)
                for service in services:
                    service.release()

    @contextlib.contextmanager
    def hung(self) -> Iterator[None]:
        """Stops all of the host's programs but its guests."""
        with self.history.during(Kind.HUNG, self.name), self.agent.killed():
            with self.replica.service.killed() if self.replica else contextlib.nullcontext():
                yield

    @contextlib.contextmanager
    def isolated(self, fully: bool) -> Iterator[None]:
        """Cuts the agent off from the replicas. Storage, migrations and the host's replica use other networks."""
        with self.history.during(Kind.ISOLATED, self.name, fully=fully), self.site.network.cut(self.ip):
            yield

    @contextlib.contextmanager
    def storage_lost(self) -> Iterator[None]:
        with contextlib.ExitStack() as stack:
            with self.site.lock:
                stack.enter_context(self._hidden("mounts", Kind.STORAGE_LOST, guests=self.hypervisor.identities()))
                self.hypervisor.pause_all()
            yield

    def templates_lost(self) -> contextlib.AbstractContextManager[None]:
        return self._hidden("templates", Kind.TEMPLATES_LOST)

    def hypervisor_broken(self) -> contextlib.AbstractContextManager[object]:
        """The host can neither start nor receive guests, but looks healthy."""
        return self.history.during(Kind.HYPERVISOR_BROKEN, self.name)

    @contextlib.contextmanager
    def _hidden(self, name: str, kind: Kind, **detail: object) -> Iterator[None]:
        """Hides a directory until the last span of this kind ends."""
        path, aside = self.directory / name, self.directory / f"{name}.hidden"
        with self.site.lock:
            if path.exists():
                path.rename(aside)
            span = self.history.begin(kind, self.name, **detail)
        try:
            yield
        finally:
            with self.site.lock:
                self.history.end(span)
                if not self.history.holds(kind, subject=self.name):
                    aside.rename(path)

    def _define(self, template: str) -> None:
        xml = DOMAIN_XML.format(mount=self.directory / "mounts" / template)
        (self.directory / "templates" / f"{template}.xml").write_text(xml)

    def _install(self) -> None:
        root = self.site.directory
        shutil.copytree(root / "shared/images", self.directory / "local/images")
        for name in "mounts", "templates":
            (self.directory / name).mkdir()
        links = {"mounts/local": self.directory / "local", "mounts/shared": root / "shared",
                 "ca.pem": self.site.replica_ca.certificate, "hypervisor.sock": root / "control.sock"}
        for name, target in links.items():
            (self.directory / name).symlink_to(target)
        record = f' && CHAOS_CALLER={self.name} {root}/released "$BLIXARD_VM_NAME#$BLIXARD_VM_ID"'
        for template in TEMPLATES:
            self._define(template)
            for kind, epilogue in ("prepare", ""), ("release", record):
                shipped = shlex.quote(str(Path(self.site.programs.templates, f"cloud-image.{kind}")))
                program = self.directory / "templates" / f"{template}.{kind}"
                program.write_text(f"#!/bin/sh\nVM_DIR={self.directory}/mounts/{template} sh {shipped}{epilogue}\n")
                program.chmod(0o755)

    def _agent_command(self, libvirt_agent: str) -> list[str]:
        endpoints = ",".join(self._endpoints)
        if not libvirt_agent:
            return [self.site.programs.chaos_agent, self.node, endpoints, self.name, self.host_id]
        return [libvirt_agent, f"--node={self.node}", f"--endpoints={endpoints}", "--libvirt-uri=test:///default",
                "--template-dir=.", "--tls-ca=ca.pem", "--tls-cert=node.pem", "--tls-key=node.key"]
