"""Runs the manual's recipes and the messages' remedies on the shipped template, under qemu:///system.

The commands are read from the manual and from the messages. The guest keeps a counter on its disk and prints it to
its console, so the boot log shows any loss of data.
"""
import os
import pty
import re
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

from guest import assemble
from lab import Lab
from supervisor import expect, say, supervise, wait_for
from system_host import SystemHost, install_packages, shell

BUILT = Path(sys.argv[1])
MANUAL = "".join(Path(f"docs/{page}.md").read_text() for page in ("agent", "setup", "templates", "guests"))
VMS, TEMPLATES = Path("/srv/vms"), Path("/etc/blixard/templates")
SMALL = "--vcpu 1 --memory-gib 32MiB"
# The hosts share this machine's files, and have no systemd.
STAND_INS = 'ssh() { shift; (eval "$*"); }; scp() { :; }; systemctl() { :; }'


def follow(text: str, **variables: object) -> str:
    """Runs the manual's one block of commands that contains `text`."""
    [block] = [each for each in re.findall(r"```sh\n(.*?)```", MANUAL, re.S) if text in each]
    script = block.replace("sudo ", "").replace("--vcpu 2 --memory-gib 4", SMALL)
    return shell(f"{STAND_INS}\ncd\n{script}", **variables)


def await_output(command: str, pattern: str) -> str:
    """Waits until blixardctl prints the pattern, and returns the match or its group."""
    found: list[str] = []

    def matches() -> bool:
        found.extend(re.findall(pattern, shell(f"blixardctl {command} 2>&1 || true")))
        return bool(found)
    wait_for(f"{command} to print {pattern}", matches)
    return found[0]


class Vm:
    def __init__(self, lab: Lab, name: str, flags: str = "--await", template: str = "debian") -> None:
        if name not in lab.vms():
            shell(f"blixardctl vm create {name} {SMALL} --node a --template {template} {flags}")
        self.lab, self.name, self.id = lab, name, lab.vms()[name]["vm_id"]
        self.domain, self.disk = f"blixard-{self.id}", VMS / f"{self.id}.qcow2"
        self.log = VMS / f"{self.id}-console.log"

    def do(self, verb: str) -> None:
        shell(f"blixardctl vm {verb} {self.name} --await --max-seconds 300")

    def follow(self, text: str) -> str:
        return follow(text, vm=self.name, id=self.id)

    def says(self, pattern: str) -> str:
        return await_output(f"vm get {self.name}", pattern)

    def guest(self) -> Any:
        return self.lab.vms()[self.name]["status"]["guest"]

    def counts(self) -> list[int]:
        text = self.log.read_text(errors="replace") if self.log.exists() else ""
        return [int(count, 16) for count in re.findall(r"([0-9A-F]{8})\n", text)]

    def count_on(self) -> int:
        before = len(self.counts())
        wait_for(f"{self.name} to count", lambda: len(self.counts()) > before + 5)
        return self.counts()[-1]

    def expect_no_loss(self) -> None:
        self.count_on()
        counts = self.counts()
        expect(counts == sorted(set(counts)), f"{self.name} went back in time: {counts}")

    def signal(self, number: int) -> None:
        os.kill(int(Path(f"/run/libvirt/qemu/{self.domain}.pid").read_text()), number)

    def delete(self) -> None:
        self.do("delete --yes")
        expect(not list(VMS.glob(f"{self.id}[.-]*")), f"files of {self.name} are left: {os.listdir(VMS)}")


def copy_template(name: str, old: str = "", new: str = "") -> None:
    shell(f"cd {TEMPLATES}; cp debian.prepare {name}.prepare; cp debian.release {name}.release\n"
          f"ln -sf debian.qcow2 {VMS}/images/{name}.qcow2")
    (TEMPLATES / "draft").write_text((TEMPLATES / "debian.xml").read_text().replace(old, new, 1))
    (TEMPLATES / "draft").rename(TEMPLATES / f"{name}.xml")
    await_output("node get a", rf"{name} \(prepare")


class Scenarios:
    def __init__(self, directory: Path) -> None:
        install_packages(directory, BUILT)
        self.lab = Lab(directory, BUILT, hosts=0)
        os.environ["BLIXARD_ENDPOINTS"] = ",".join(self.lab.addresses)
        self.lab.call("cluster", "settings", "--restart-backoff-seconds=1", "--load-interval-seconds=3")
        assemble(directory / "guest.img", "STORE")
        shell("cd; qemu-img convert -O qcow2 guest.img download.qcow2")
        for step in "storage.conf", "type bridge", "2770", "--default-storage":
            follow(step)
        self.hosts = {}
        for name in "ab":  # in turn, so that QEMU is probed once
            self.hosts[name] = SystemHost(directory, name)
            await_output(f"node get {name}", r"(?s)state: +ready.*debian \(prepare, release\)")

    def _restore(self) -> None:
        shell("cd; blixardctl backup save backup; blixardctl backup restore backup --no-hold --to restored $peers",
              peers=" ".join(self.lab.peer_flags))
        for replica in self.lab.replicas.values():
            replica.kill()
        for number, replica in enumerate(self.lab.replicas.values(), 1):
            shell(f"cd; rm -r replica-{number}; cp -a restored replica-{number}")
            replica.start()
        await_output("node list", r"(?s)ready.*ready")

    def first_vm(self) -> None:
        shell("blixardctl node cordon b")
        follow("web.yaml")
        shell("blixardctl node uncordon b")
        vm = Vm(self.lab, "web-1")
        expect(vm.says(r"boot log: +on a: (.*)") == str(vm.log), "vm get must name the boot log")
        terminal, console = pty.openpty()
        command = "exec " + vm.says(r"console: +on a: (.*)")
        with subprocess.Popen(command, shell=True, stdin=console, stdout=console) as virsh, open(terminal) as screen:
            os.close(console)
            expect(any(re.search("[0-9A-F]{8}", line) for line in screen), "the console must show the guest")
            virsh.kill()
        shell("blixardctl vm set web-1 --vcpu 2 --disk-gib 21")
        vm.says("restart the VM")
        vm.do("stop")
        shell(f"chown root:root {vm.disk}")  # as libvirt leaves it on NFS
        vm.do("start")
        expect(str(21 << 30) in shell(f"virsh domblkinfo {vm.domain} vda"), "the disk must have grown")
        vm.expect_no_loss()
        vm.delete()

    def snapshots(self) -> None:
        vm = Vm(self.lab, "db")
        [base] = VMS.glob("base/*")
        image = base.read_bytes()
        for recipe in "blockcommit", "qemu-img commit":
            shell(f"virsh snapshot-create-as {vm.domain} nightly --disk-only --atomic")
            vm.says("cannot migrate: +it has snapshots")
            vm.count_on()
            if recipe == "blockcommit":
                shell(f"! virsh blockcommit {vm.domain} vda --active --pivot")
            else:
                vm.do("stop")
            vm.follow(recipe)
            wait_for("the block to end", lambda: not re.search("snapshots|nightly", str(vm.guest())))
            vm.do("restart")
            vm.expect_no_loss()
        expect(base.read_bytes() == image, "the shared image has changed")
        await_output("node drain a --dry-run", "not on shared storage")
        vm.delete()

    def backup(self) -> None:
        vm = Vm(self.lab, "db")
        before = vm.count_on()
        vm.follow("backup-begin")
        after = vm.count_on()
        expect(not vm.guest().get("changed_disks"), "a backup must not block the VM")
        vm.do("stop")
        lines = len(vm.counts())
        vm.follow("qemu-img convert")
        vm.count_on()
        expect(before < vm.counts()[lines] < after, f"want {before} to {after}, got {vm.counts()[lines]}")
        vm.delete()

    def image_update(self) -> None:
        """The first VM's disk builds on the operator's file until its restart."""
        shell(f"install tests/agent/testdata/0.7.0.prepare {TEMPLATES}/debian.prepare")
        vms = [Vm(self.lab, "direct")]
        vms[0].count_on()
        shell(f"install packaging/agent/cloud-image.prepare {TEMPLATES}/debian.prepare")
        vms[0].do("restart")
        for version, recipe in (1, "2770"), (2, "debian.latest"):
            shell(f"cd; qemu-io -c 'write -P {version} 512k 4' download.qcow2")  # where its counter starts
            follow(recipe)
            vms.append(Vm(self.lab, f"version-{version}"))
            expect(vms[-1].count_on() >> 24 == version, "a new VM must get the new image")
        for version, vm in enumerate(vms):
            vm.do("restart")
            vm.expect_no_loss()
            expect(vm.counts()[-1] >> 24 == version, f"{vm.name} must keep its image")
            expect("/images/" not in shell(f"virsh dumpxml {vm.domain}"), f"{vm.name} uses the operator's file")
            vm.delete()
        unused = follow("--backing-chain").split()
        expect(len(unused) == 3, f"want three unused copies, got {unused}")

    def moved_disk(self) -> None:
        copy_template("moved")
        vm = Vm(self.lab, "db", template="moved")
        shell(f"virsh blockcopy {vm.domain} vda {VMS}/copy-{vm.id}.qcow2 --transient-job --pivot")
        vm.count_on()
        vm.do("stop")
        vm.says("into the template")
        copy_template("moved", "${id}.qcow2", "copy-${id}.qcow2")
        wait_for("the block to end", lambda: not vm.guest().get("changed_disks"))
        vm.do("start")
        vm.expect_no_loss()
        vm.delete()

    def departure(self) -> None:
        vm = Vm(self.lab, "db")
        vm.count_on()
        self.hosts["a"].agent.kill()  # it would abort the migration
        shell(f"virsh migrate --live --p2p --tunnelled --persistent --unsafe {vm.domain} '{self.hosts['b'].uri}'")
        self.hosts["a"].agent.start()
        wait_for("the departure", lambda: vm.guest().get("departure"))
        vm.says("--already-done")
        shell("blixardctl vm migrate db --to b --already-done")
        vm.says("console: +on b")
        vm.expect_no_loss()
        vm.delete()

    def local_disks(self) -> None:
        vm = Vm(self.lab, "db", "--await --local-disks")
        vm.count_on()
        await_output("vm migrate db --to b", "--disks-moved")
        vm.do("stop")
        shell("blixardctl vm migrate db --to b --disks-moved")
        vm.do("start")
        vm.expect_no_loss()
        vm.delete()

    def undeclared_local_disks(self) -> None:
        shell("blixardctl pool delete shared")
        db, archive = Vm(self.lab, "db"), Vm(self.lab, "archive")
        archive.do("stop")
        db.says("disks: +on a local file system")
        await_output("cluster problems",
                     r"(?s)cannot be recovered.*: 2\..*db: .*pool set NAME --nodes SELECTOR --default-storage")
        await_output("cluster capacity", "archive +it has local disks")
        for _ in db, archive:
            shell(await_output("node drain a --fallback restart", r"local disks.* run (blixardctl .* --eviction stop)"))
        await_output("node drain a", "succeeded")
        expect(set(self.lab.placements().values()) == {"a"}, "the VMs must stay with their disks")
        shell("! blixardctl node remove a --yes; blixardctl node uncordon a")
        db.expect_no_loss()
        follow("--default-storage")
        await_output("cluster problems", "no problems")
        shell("blixardctl vm migrate archive --to b")
        db.delete()
        archive.delete()

    def firmware(self) -> None:
        shell("cp /usr/share/seabios/bios-256k.bin /srv/code; truncate -s 128K /srv/vars")
        flash = "<loader type='pflash' readonly='yes'>/srv/code</loader><nvram template='/srv/vars'>{}</nvram></os>"
        copy_template("flash", "</os>", flash.format(""))
        vm = Vm(self.lab, "db", template="flash")
        vm.says("on its host: +firmware variables")
        vm.do("stop")
        vm.follow("_VARS.fd")
        copy_template("flash", "</os>", flash.format("/srv/vms/${id}.nvram"))
        vm.do("start")
        vm.do("stop")
        shell("blixardctl vm migrate db --to b")
        vm.do("start")
        (VMS / f"{vm.id}.nvram").unlink()
        vm.delete()

    def disk_in_use(self) -> None:
        """A guest that the cluster does not know uses the disk, as after a mistaken fence."""
        vm = Vm(self.lab, "db")
        vm.do("stop")
        shell(f"chmod 660 {vm.disk}\n"  # as 0.3.0 made it
              f"virsh dumpxml {vm.domain} | sed '/<uuid>/d; s/>{vm.domain}</>stray</' | virsh create /dev/stdin")
        shell("blixardctl vm delete db --yes")
        operation = f"operation get {max(int(each['id']) for each in self.lab.call('operation', 'list')['operations'])}"
        shell(await_output(operation, r"run (chown \S+ \S+qcow2)"))
        await_output(operation, "still in use")
        expect(vm.disk.exists(), "the disk of a running guest was removed")
        shell(f"virsh destroy stray; chown blixard-agent {vm.disk} || true")
        await_output(operation, "were released")
        expect(not vm.disk.exists(), "the disk must go once it is free")

    def foreign_disk(self) -> None:
        vm = Vm(self.lab, "db", "--stopped")
        vm.disk.write_text("another cluster's")
        shell("blixardctl vm start db")
        vm.says("delete this VM and create it again")
        vm.do("delete --yes")
        expect(vm.disk.read_text() == "another cluster's", "a foreign disk was changed")
        vm = Vm(self.lab, "db")
        vm.count_on()
        vm.do("stop")
        self._restore()
        vm.disk.with_suffix(".owner").write_text("0123456789abcdef\n")  # an ID that the backup lacks
        shell("blixardctl vm start db")
        shell(vm.says(r"run (blixardctl cluster owner --inherit \w+)"))
        vm.expect_no_loss()
        vm.delete()

    def handover(self) -> None:
        shell(f"blixardctl vm adopt old-1 --node a {SMALL}")
        vm = Vm(self.lab, "old-1")
        shell(f"cd; install -o blixard-agent -m 0666 download.qcow2 {vm.disk}")
        follow("vm set old-1")
        vm.count_on()
        expect(vm.disk.with_suffix(".owner").exists(), "the disk must be marked at its first use")
        vm.delete()

    def frozen_guest(self) -> None:
        frozen = Vm(self.lab, "frozen")
        frozen.signal(signal.SIGSTOP)
        frozen.says("does not respond")
        other = Vm(self.lab, "other")
        await_output("vm top", r"other +a +\d")
        frozen.delete()
        other.delete()


def run(directory: Path) -> None:
    scenarios = Scenarios(directory)
    for name in sys.argv[2:] or [name for name in vars(Scenarios) if not name.startswith("_")]:
        say(f"scenario: {name}")
        getattr(scenarios, name)()


if __name__ == "__main__":
    sys.exit(supervise(run))
