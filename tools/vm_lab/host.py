"""An emulated host: an agent and a private, unprivileged libvirtd."""
import os
import signal
import subprocess
import uuid
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from supervisor import expect, process_stat, wait_for

NOBODY = 65534


def give_to_libvirt(directory: Path) -> None:
    if os.getuid() == 0:
        for path in directory, *directory.rglob("*"):
            os.chown(path, NOBODY, NOBODY, follow_symlinks=False)


class Daemon:
    """A process that can be killed and started again."""

    def __init__(self, command: Sequence[str | Path], log: Path, **options: Any) -> None:
        self.command, self.log, self.options = command, log, options
        self.start()

    def start(self) -> None:
        with self.log.open("a") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            **self.options)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Host:
    def __init__(self, directory: Path, agent_command: Sequence[str | Path], migration_uri: str = "") -> None:
        self.name = directory.name
        self.directory = directory
        self.uri = f"qemu+unix:///session?socket={directory}/run/libvirt/libvirt-sock"
        self.configure_libvirtd()
        self.libvirtd = self.start_libvirtd()
        self.agent = Daemon(
            [*agent_command, "--node", self.name, "--libvirt-uri", self.uri,
             "--migration-uri", migration_uri or self.uri],
            directory.with_suffix(".agent.log"))

    def configure_libvirtd(self) -> None:
        for name in "run", "drivers", "cfg/libvirt":
            (self.directory / name).mkdir(parents=True)
        # With only this driver, libvirtd leaves the machine's networks and devices alone.
        drivers = list(Path("/usr").glob("lib*/*/libvirt/connection-driver/libvirt_driver_qemu.so"))
        drivers += Path("/usr").glob("lib*/libvirt/connection-driver/libvirt_driver_qemu.so")
        expect(drivers, "libvirt's QEMU driver is not installed")
        (self.directory / "drivers" / drivers[0].name).symlink_to(drivers[0])
        # libvirt refuses to migrate between hosts with the same UUID.
        (self.directory / "cfg/libvirt/libvirtd.conf").write_text(f'host_uuid = "{uuid.uuid4()}"\n')
        (self.directory / "cfg/libvirt/qemu.conf").write_text('stdio_handler = "file"\nmax_core = 0\n')
        give_to_libvirt(self.directory)

    def start_libvirtd(self) -> Daemon:
        paths = {"HOME": "", "XDG_RUNTIME_DIR": "run", "XDG_CONFIG_HOME": "cfg", "XDG_CACHE_HOME": "cache",
                 "LIBVIRT_DRIVER_DIR": "drivers"}
        environment = {name: str(self.directory / path) for name, path in paths.items()}
        environment.update(PATH=os.environ["PATH"] + ":/usr/sbin", LIBVIRT_AUTOSTART="0")
        command, user = self.libvirtd_command()
        return Daemon(command, self.directory.with_suffix(".libvirtd.log"), env=environment, cwd="/", **user)

    def libvirtd_command(self) -> tuple[list[str], dict[str, Any]]:
        """Also returns the options of Popen that drop the privileges."""
        return ["libvirtd"], {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.getuid() == 0 else {}

    def virsh(self, *arguments: str) -> str:
        """Returns the standard output, which is empty after an error."""
        environment = {**os.environ, "LIBVIRT_AUTOSTART": "0", "LC_ALL": "C"}
        return subprocess.run(["virsh", "--quiet", "--connect", self.uri, *arguments], env=environment,
                              capture_output=True, text=True).stdout.strip()

    def guest_pids(self) -> dict[str, int]:
        """By domain name."""
        files = self.directory.glob("run/libvirt/qemu/run/blixard-*.pid")
        return {file.stem: int(file.read_text()) for file in files}

    def power_off(self) -> None:
        self.agent.kill()
        self.libvirtd.kill()
        pids = self.guest_pids().values()
        for pid in filter(process_stat, pids):
            os.kill(pid, signal.SIGKILL)
        wait_for(f"the guests of {self.name} to end", lambda: not any(map(process_stat, pids)))

    def power_on(self) -> None:
        self.libvirtd.start()
        self.agent.start()
