"""Fills, hangs and breaks the shared storage under guests of the shipped template, which keep growing their disks.

Each host reaches the storage through a bindfs process of its own. While that is stopped, accesses block as on a hard
NFS mount. Once it is killed, they fail.
"""
import ctypes
import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from guest import assemble
from host import NOBODY, Daemon, Host, give_to_libvirt
from lab import Lab
from supervisor import expect, say, supervise, wait_for

BUILT = Path(sys.argv[1])
CLONE_NEWNS = 0x20000


def execute(*command: str | Path) -> None:
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


class StorageHost(Host):
    """Its libvirtd and agent run in the mount namespace of its bindfs."""

    def __init__(self, lab: Lab, name: str) -> None:
        root = lab.directory
        # libvirt migrates only disks on a network file system, and knows GlusterFS by this name.
        options = "subtype=glusterfs,attr_timeout=0,entry_timeout=0"
        self.mount = Daemon(["unshare", "--mount", "bindfs", "-f", "--multithreaded", "-o", options, root / "storage",
                             root / "vms"], root / f"{name}.mount.log")
        pid = self.mount.process.pid
        wait_for(f"the mount of {name}", Path(f"/proc/{pid}/root{root}/vms/images").exists)
        self.nsenter = ["nsenter", f"--target={pid}", "--mount", f"--setuid={NOBODY}", f"--setgid={NOBODY}"]
        super().__init__(root / name, [
            *self.nsenter, "env", f"VM_DIR={root}/vms", f"TMPDIR={root}/{name}", root / "blixard-agent", "--vcpu=16",
            f"--endpoints={','.join(lab.addresses)}", f"--template-dir={root}/templates", "--stop-timeout-s=0"])
        wait_for(f"{name} to join", lambda: lab.nodes().get(name, {}).get("incarnation"))
        wait_for(f"the template of {name}", lambda: "grow" in str(lab.call("node", "get", name)))

    def libvirtd_command(self) -> tuple[list[str], dict[str, Any]]:
        return [*self.nsenter, "libvirtd"], {}


def install_template(lab: Lab) -> None:
    """The shipped disks and programs, under emulation and without a network. The lab reads the console's log."""
    root = lab.directory
    assemble(root / "guest.img", "GROW")
    execute("qemu-img", "convert", "-O", "qcow2", root / "guest.img", root / "storage/images/grow.qcow2")
    text = Path("packaging/agent/cloud-image.xml").read_text()
    text = text.replace("/srv/vms/${id}-console.log", f"{lab.shared}/${{id}}.serial").replace("/srv/vms", f"{root}/vms")
    domain = ElementTree.fromstring(text)
    domain.set("type", "qemu")
    for devices in domain.findall("devices"):
        devices[:] = [device for device in devices if device.tag in ("disk", "serial")]
    ElementTree.ElementTree(domain).write(root / "templates/grow.xml")
    for kind in "prepare", "release":
        shutil.copy(f"packaging/agent/cloud-image.{kind}", root / f"templates/grow.{kind}")


class Scenarios:
    def __init__(self, directory: Path) -> None:
        self.lab = Lab(directory, BUILT, hosts=0)
        self.storage = directory / "storage"
        for name in "storage", "vms", "templates":
            (directory / name).mkdir()
        execute("mount", "-t", "tmpfs", "-o", "size=192m,mode=2770", "storage", self.storage)
        (self.storage / "images").mkdir()
        install_template(self.lab)
        give_to_libvirt(self.storage)
        shutil.copy(BUILT / "agent/blixard-agent", directory)  # where any user can run it
        self.lab.call("pool", "set", "shared", "--default-storage")
        self.a, self.b = StorageHost(self.lab, "a"), StorageHost(self.lab, "b")

    def problems(self) -> str:
        return subprocess.run([BUILT / "rpc/cli/blixardctl", "--endpoints", ",".join(self.lab.addresses), "cluster",
                               "problems"], env={"HOME": str(self.lab.directory)}, capture_output=True,
                              text=True).stdout

    def await_problems(self, *patterns: str) -> None:
        wait_for(f"the problems {patterns}", lambda: all(re.search(each, self.problems()) for each in patterns))
        say(self.problems())

    def create(self, name: str, node: str) -> None:
        self.lab.create(name, "grow", "--disk-gib=1", f"--node={node}", "--await")

    def delete(self, name: str) -> None:
        self.lab.call("vm", "delete", name, "--yes", "--await", "--max-seconds=300")
        expect(not list(self.storage.glob(f"{self.lab.ids.pop(name)}[.-]*")), f"files of {name} are left")
        self.lab.shown.pop(name, None)

    def expect_guests(self, **wanted: tuple[str, int]) -> None:
        """The node of each guest, and how often it has booted."""
        self.lab.await_running()
        found = {name: (node, self.lab.counter(name).boots) for name, node in self.lab.placements().items()}
        expect(found == wanted, f"want {wanted}, got {found}")

    def full(self) -> None:
        self.create("old", "a")
        self.lab.call("vm", "stop", "old", "--await")
        execute("fallocate", "--length=128M", self.storage / f"{self.lab.ids['old']}.qcow2")
        for name in "a1", "a2", "b1", "b2":
            self.create(name, name[0])
            wait_for(f"{name} to count", lambda: self.lab.counter(name).ticks)
        subprocess.run(["cp", "/dev/zero", self.storage / "ballast"], stderr=subprocess.DEVNULL)
        self.await_problems("Unhealthy nodes: 2", "resume by themselves", "storage is almost full: 2")
        self.delete("old")
        self.await_problems("^no problems")
        self.expect_guests(a1=("a", 1), a2=("a", 1), b1=("b", 1), b2=("b", 1))
        (self.storage / "ballast").unlink()

    def migration(self) -> None:
        """The target opens the disk's backing file again, after the image has been replaced."""
        image = self.storage / "images/grow.qcow2"
        execute("qemu-img", "create", "-f", "qcow2", self.storage / "download", "1M")
        execute("install", "-m", "0444", self.storage / "download", image)
        self.lab.finish(self.lab.start("vm", "migrate", "a2", "--to=b"), "SUCCEEDED")
        domain = ElementTree.fromstring(self.b.virsh("dumpxml", self.lab.domain("a2")))
        [base] = [Path(source.attrib["file"]).name for source in domain.findall(".//backingStore/source")]
        execute("qemu-img", "compare", "-U", self.storage / "base" / base, self.lab.directory / "guest.img")
        execute("qemu-img", "convert", "-O", "qcow2", self.lab.directory / "guest.img", image)
        self.expect_guests(a1=("a", 1), a2=("b", 1), b1=("b", 1), b2=("b", 1))
        self.delete("a2")
        self.delete("b2")

    def hung_everywhere(self) -> None:
        """Only host b gets its storage back."""
        for host in self.a, self.b:
            host.mount.process.send_signal(signal.SIGSTOP)
        self.await_problems(*(f"{name}: the storage of {self.lab.directory}/vms does not respond" for name in "ab"))
        self.b.mount.process.send_signal(signal.SIGCONT)
        self.await_problems("Unhealthy nodes: 1")
        ticks = self.lab.counter("b1").ticks
        wait_for("b1 to go on", lambda: self.lab.counter("b1").ticks > ticks + 5)
        expect(self.lab.placements() == {"a1": "a", "b1": "b"} and self.a.guest_pids(), "a guest has left its host")

    def hung_on_one_host(self) -> None:
        self.lab.start("node", "drain", "a", "--fallback=restart")
        self.await_problems("drain a: .*does not respond")
        self.a.agent.process.terminate()
        wait_for("the agent to exit", lambda: self.a.agent.process.poll() == 0)
        self.a.libvirtd.kill()
        for pid in self.a.guest_pids().values():
            os.kill(pid, signal.SIGKILL)
        self.a.mount.kill()  # last, so that no guest sees an error
        self.lab.call("node", "fence", "a", "--yes", "--force")
        self.expect_guests(a1=("b", 2), b1=("b", 1))

    def failing(self) -> None:
        self.b.mount.kill()
        self.await_problems("b: all of its guests have paused with I/O errors")
        self.await_problems("b: the storage of .* fails: Transport endpoint is not connected")


def run(directory: Path) -> None:
    # The supervisor stays outside, so that it can remove the mount points.
    expect(ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0, "cannot create a mount namespace; run this as root")
    execute("mount", "--make-rprivate", "/")
    scenarios = Scenarios(directory)
    for scenario in (scenarios.full, scenarios.migration, scenarios.hung_everywhere, scenarios.hung_on_one_host,
                     scenarios.failing):
        say(f"scenario: {scenario.__name__}")
        scenario()


if __name__ == "__main__":
    sys.exit(supervise(run))
