"""A small hypervisor whose guests are processes that write to real disk files.

It plays the part of libvirtd: it outlives the agent, and keeps its domain definitions across reboots. It never refuses
a second copy of a guest, like storage without locks. Callers hold the site's lock, except for `send`.
"""
import dataclasses
import fcntl
import os
import random
import re
import signal
import struct
import subprocess
import time
from pathlib import Path

from ..history import FOREVER, History, Kind, Span
from .site import Site

HOST_VCPUS = 8
QEMU_WRITE_LOCK_BYTE = 101  # the shipped release program looks for this lock
GUEST_PROGRAM = 'while echo "owner=$0"; do read -r -t 1; done'


class Refused(Exception):
    """The agent gets this error."""


class Disks:
    """Knows whose data each disk file holds, and notices when a file is destroyed."""

    def __init__(self, history: History) -> None:
        self._history = history
        self._open: list[tuple[Span, int]] = []

    def claim(self, path: Path, disk: int, identity: str) -> str:
        """Writes the guest's first record, and returns the author of the last one before it."""
        self.poll()
        owners: list[bytes] = re.findall(rb"owner=(\S+)\n", os.pread(disk, 256, max(os.fstat(disk).st_size - 256, 0)))
        os.write(disk, f"owner={identity}\n".encode())
        if not any(span.subject == identity and span["path"] == str(path) for span, _ in self._open):
            file = os.open(f"/proc/self/fd/{disk}", os.O_PATH)  # a duplicate would keep the guest's lock
            self._open.append((self._history.begin(Kind.DISK, identity, path=str(path)), file))
        return owners[-1].decode() if owners else ""

    def poll(self) -> None:
        for span, file in list(self._open):
            if os.fstat(file).st_nlink == 0:
                guests = self._history.find(Kind.GUEST, subject=span.subject, start=FOREVER)
                self._history.end(span, in_use=any(guest["disk"] == span["path"] for guest in guests))
                self._open.remove((span, file))
                os.close(file)


@dataclasses.dataclass
class Domain:
    identity: str
    template: str
    generation: int
    owner: str


@dataclasses.dataclass
class Guest:
    process: "subprocess.Popen[bytes]"
    span: Span
    pause: Span | None = None


class Hypervisor:
    def __init__(self, site: Site, host: str, disks: Disks) -> None:
        self._site, self._history, self._host, self._disks = site, site.history, host, disks
        self.domains: dict[int, Domain] = {}
        self.guests: dict[int, Guest] = {}
        self._transfers: dict[int, Domain] = {}  # both ends hold the same object while the transfer lives

    def read_host(self) -> str:
        return f"{HOST_VCPUS * 1000} {HOST_VCPUS * 1024}"

    def list_active(self) -> str:
        return " ".join(f"{vm} {-guest.process.pid if guest.pause else guest.process.pid}"
                        for vm, guest in self.guests.items())

    def inspect(self, vm: int) -> str:
        guest, domain = self.guests.get(vm), self._transfers.get(vm) or self.domains.get(vm)
        if vm in self._transfers:
            state = "sending" if guest else "receiving"
        else:
            state = "running" if guest else "stopped" if domain else "absent"
        generation, owner = (domain.generation, domain.owner) if domain else (0, "")
        return f"{state} {generation} {int(bool(guest and guest.pause))} {owner}"

    def start(self, vm: int, generation: str, name: str, template: str, owner: str = "") -> None:
        self._check_inactive(vm)
        self.domains[vm] = Domain(f"{name}#{vm}", template, int(generation), owner)
        self.check_receive()
        self._boot(vm, *self._open_disk(vm, template))

    def shutdown(self, vm: int) -> None:
        if vm in self.guests and not self.guests[vm].pause:
            self._end(vm, "agent")

    def kill(self, vm: int) -> None:
        self.cancel_send(vm)
        if vm in self.guests:
            self._end(vm, "agent")

    def resume(self, vm: int) -> None:
        guest = self.guests.get(vm)
        if guest and guest.pause and not self._history.holds(Kind.STORAGE_LOST, subject=self._host):
            self._history.end(guest.pause)
            guest.pause = None
            guest.process.send_signal(signal.SIGCONT)

    def remove(self, vm: int) -> None:
        self._check_inactive(vm)
        self.domains.pop(vm, None)

    def check_receive(self) -> None:
        if self._history.holds(Kind.POWER_OFF, Kind.HYPERVISOR_BROKEN, subject=self._host):
            raise Refused("the host cannot run guests")

    def send(self, vm: int, target: "Hypervisor") -> None:
        """Migrates the guest live. The switchover is atomic, so it never causes a second copy by itself."""
        with self._site.lock:
            if vm not in self.guests or vm in self._transfers:
                raise Refused("the guest is not running")
            target._check_inactive(vm)
            token = self._transfers[vm] = target._transfers[vm] = dataclasses.replace(self.domains[vm])
        time.sleep(random.Random(vm).uniform(0.2, 2))
        with self._site.lock:
            ends = [end for end in (self, target) if end._transfers.get(vm) is token]
            for end in ends:
                del end._transfers[vm]
            if len(ends) < 2 or self.guests[vm].pause:
                raise Refused("the migration was aborted")
            target.check_receive()
            path, disk = target._open_disk(vm, self.domains[vm].template)
            self._end(vm, "migration")
            target.domains[vm] = self.domains[vm]
            target._boot(vm, path, disk)

    def cancel_send(self, vm: int) -> None:
        self._transfers.pop(vm, None)

    def identities(self) -> list[str]:
        return [guest.span.subject for guest in self.guests.values()]

    def pause_all(self) -> None:
        """As QEMU does after an I/O error."""
        for guest in self.guests.values():
            guest.process.send_signal(signal.SIGSTOP)
            guest.pause = guest.pause or self._history.begin(Kind.PAUSED, guest.span.subject)

    def power_off(self) -> None:
        self._transfers.clear()
        for vm in list(self.guests):
            self._end(vm, "power")

    def _check_inactive(self, vm: int) -> None:
        if vm in self.guests or vm in self._transfers:
            raise Refused("the domain is active")

    def _open_disk(self, vm: int, template: str) -> tuple[Path, int]:
        path = (self._site.directory / self._host / "mounts" / template / f"{vm}.qcow2").resolve()
        try:
            disk = os.open(path, os.O_RDWR | os.O_APPEND)
        except FileNotFoundError:
            raise Refused(f"cannot open {path}") from None
        lock = struct.pack("hhqqi4x", fcntl.F_RDLCK, os.SEEK_SET, QEMU_WRITE_LOCK_BYTE, 1, 0)
        fcntl.fcntl(disk, fcntl.F_OFD_SETLK, lock)
        return path, disk

    def _boot(self, vm: int, path: Path, disk: int) -> None:
        identity = self.domains[vm].identity
        found = self._disks.claim(path, disk, identity)
        process = subprocess.Popen(["bash", "-c", GUEST_PROGRAM, identity], stdin=subprocess.PIPE, stdout=disk,
                                   stderr=subprocess.DEVNULL)
        os.close(disk)
        span = self._history.begin(Kind.GUEST, identity, host=self._host, disk=str(path), found=found)
        self.guests[vm] = Guest(process, span)

    def _end(self, vm: int, ended_by: str) -> None:
        self._disks.poll()  # while the disk is still in use
        self.cancel_send(vm)
        guest = self.guests.pop(vm)
        self._history.end(guest.span, ended_by=ended_by)
        with guest.process:
            guest.process.kill()
        if guest.pause:
            self._history.end(guest.pause)
