"""Takes a Linux guest from one command through two drains to its deletion, on hosts that talk over TCP.

Each host has a network namespace on a bridge, where the replica and qemu-nbd listen.
"""
import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from guest import parse_counter
from host import NOBODY, Daemon, Host, give_to_libvirt
from supervisor import expect, say, supervise, wait_for

BUILT, KERNEL = map(Path, sys.argv[1:])
BRIDGE = "10.77.0.254"
SECRET = "# password: correct horse"
MODULES = ("drivers/virtio", "drivers/block/virtio_blk.ko", "drivers/net/virtio_net.ko", "drivers/net/net_failover.ko",
           "net/core/failover.ko", "fs/isofs", "drivers/cdrom", "drivers/acpi/button.ko", "drivers/input/evdev.ko")
TEMPLATE = """<domain type='qemu'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>default</tenant></template></metadata>
  <os>
    <type arch='x86_64' machine='pc'>hvm</type>
    <kernel>DIR/vmlinuz</kernel><initrd>DIR/initrd</initrd><cmdline>quiet console=ttyS1 no_timer_check</cmdline>
  </os>
  <features><acpi/></features>
  <devices>
    <disk type='network'>
      <driver name='qemu' type='raw'/>
      <source protocol='nbd' name='${id}'><host name='BRIDGE' port='1080${id}'/></source>
      <target dev='vda' bus='virtio'/>
    </disk>
    <disk type='file'>
      <driver name='qemu' type='raw'/><source file='DIR/vms/${id}-seed.img'/><target dev='vdb' bus='virtio'/><readonly/>
    </disk>
    <interface type='ethernet'>
      <mac address='${mac}'/><target dev='tap0' managed='no'/><model type='virtio'/><driver name='qemu'/>
    </interface>
    <serial type='file'><source path='DIR/${id}.count' append='on'/></serial>
    <serial type='file'><source path='DIR/${id}.console' append='on'/></serial>
    <controller type='usb' model='none'/><memballoon model='none'/>
  </devices>
</domain>"""
# The shipped programs, and a storage server that exports the disk while it exists.
PREPARE = """#!/bin/sh -e
VM_DIR=DIR/vms DIR/cloud-image.prepare
chmod a+r "DIR/vms/$BLIXARD_VM_ID-seed.img"
[ -e "DIR/$BLIXARD_VM_ID.pid" ] || nsenter --net=/proc/STORAGE/ns/net qemu-nbd --fork --persistent --shared=4 \\
  --pid-file="DIR/$BLIXARD_VM_ID.pid" --bind=BRIDGE --port="1080$BLIXARD_VM_ID" --export-name="$BLIXARD_VM_ID" \\
  --format=qcow2 "DIR/vms/$BLIXARD_VM_ID.qcow2" </dev/null >/dev/null 2>&1
"""
# The first attempt fails if qemu-nbd still holds its lock.
RELEASE = """#!/bin/sh
[ ! -e "DIR/$BLIXARD_VM_ID.pid" ] || kill "$(cat "DIR/$BLIXARD_VM_ID.pid")"
VM_DIR=DIR/vms exec DIR/cloud-image.release
"""


def run(command, *prefix, **options):
    return subprocess.run([*prefix, *command.split()], check=True, capture_output=True, text=True, **options).stdout


def build_guest(shared, root):
    modules = next(KERNEL.glob("**/lib/modules/*"))
    target = root / "lib/modules" / modules.name
    for name in "bin", "dev", "proc", "sys", target:
        (root / name).mkdir(parents=True)
    for pattern in MODULES:
        for module in [*modules.glob(f"kernel/{pattern}*"), *modules.glob(f"kernel/{pattern}/*")]:
            if module.is_file():
                shutil.copy(module, target)
    shutil.copy(shutil.which("busybox"), root / "bin")
    (root / "bin/sh").symlink_to("busybox")
    shutil.copy(Path(__file__).with_name("linux_guest_init.sh"), root / "init")
    run(f"busybox depmod -b {root} {modules.name}")
    files = "\n".join(str(path.relative_to(root)) for path in sorted(root.rglob("*")))
    run(f"busybox cpio -o -H newc -F {shared}/initrd", input=files, cwd=root)
    shutil.copy(next(KERNEL.glob("boot/vmlinuz-*")), shared / "vmlinuz")


def install_template(shared):
    (shared / "vms/images").mkdir(parents=True)
    run(f"qemu-img create -f qcow2 {shared}/vms/images/linux.qcow2 64M")
    for kind in "prepare", "release":
        shutil.copy(BUILT / f"packaging/agent/cloud-image.{kind}", shared)
    for kind, text in ("xml", TEMPLATE), ("prepare", PREPARE), ("release", RELEASE):
        path = shared / f"linux.{kind}"
        path.write_text(text.replace("=DIR", f"={shared}").replace("DIR/", f"{shared}/").replace("BRIDGE", BRIDGE)
                        .replace("STORAGE", str(os.getpid())))
        path.chmod(0o755)


class NetworkedHost(Host):
    def __init__(self, directory, number, agent_command):
        self.address = f"10.77.0.{number}"
        holder = Daemon(["unshare", "--net", "sleep", "infinity"], directory.with_suffix(".namespace.log")).process.pid
        wait_for("the namespace", lambda: os.readlink(f"/proc/{holder}/ns/net") != os.readlink("/proc/self/ns/net"))
        self.enter = ["nsenter", f"--net=/proc/{holder}/ns/net"]
        run(f"ip link add veth{number} master br0 up type veth peer name eth0 netns {holder}")
        for command in (f"address add {self.address}/24 dev eth0", f"tuntap add tap0 mode tap user {NOBODY}",
                        "link set tap0 address 02:00:00:00:00:01", "address add 192.168.77.1/24 dev tap0",
                        "link set tap0 up", "link set eth0 up", "link set lo up"):
            run(f"ip {command}", *self.enter)
        super().__init__(directory, [*self.enter, *agent_command], f"qemu+tcp://{self.address}/session")

    def configure_libvirtd(self):
        super().configure_libvirtd()
        with open(self.directory / "cfg/libvirt/libvirtd.conf", "a") as config:
            config.write('listen_tcp = 1\nlisten_tls = 0\nauth_tcp = "none"\n')
        (self.directory / "pki").mkdir()
        with open(self.directory / "cfg/libvirt/qemu.conf", "a") as config:
            config.write(f'migrate_tls_x509_cert_dir = "{self.directory}/pki"\n')

    def libvirtd_command(self):
        return [*self.enter, f"--setuid={NOBODY}", f"--setgid={NOBODY}", "libvirtd", "--listen"], {}

    def issue_certificates(self, authority):
        pki = self.directory / "pki"
        shutil.copy(authority / "ca-cert.pem", pki)
        for role in "server", "client":
            run(f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN={self.name} -CA {authority}/ca-cert.pem "
                f"-CAkey {authority}/ca-key.pem -addext subjectAltName=IP:{self.address} -addext "
                f"basicConstraints=CA:FALSE -keyout {pki}/{role}-key.pem -out {pki}/{role}-cert.pem")
        give_to_libvirt(pki)


class Scenario:
    def __init__(self, directory):
        self.directory, self.shared = directory, directory / "shared"
        directory.chmod(0o711)
        self.shared.mkdir()
        build_guest(self.shared, directory / "initramfs")
        install_template(self.shared)
        give_to_libvirt(self.shared)
        # The hosts' libvirtd is unprivileged, so this mount namespace gets a tun device with Debian's usual mode.
        run("mount -t tmpfs -o mode=755 tun /dev/net")
        run("mknod -m 666 /dev/net/tun c 10 200")
        for command in "link set lo up", "link add br0 up type bridge", f"address add {BRIDGE}/24 dev br0":
            run(f"ip {command}")
        Daemon([BUILT / "rpc/daemon/blixardd", "serve", "--id=1", f"--peer=1={BRIDGE}:7000", "--tls=off",
                f"--data-dir={directory}/replica", f"--audit-log={directory}/audit.log"], directory / "replica.log")
        agent = [BUILT / "agent/blixard-agent", f"--endpoints={BRIDGE}:7000", f"--template-dir={self.shared}",
                 "--vcpu=4", "--memory-mib=1024", "--migration-bandwidth-mib=16"]
        self.first = NetworkedHost(directory / "host-1", 1, [*agent, "--migration-transport=tls"])
        self.second = NetworkedHost(directory / "host-2", 2, agent)
        for name in "host-1", "host-2":
            wait_for(f"{name} to join", lambda: "linux (prepare, release)" in self.ctl(f"node get {name}", code=None))
        self.ctl("cluster settings --mac-prefix=0a:1b --restart-backoff-seconds=1")

    def ctl(self, command, code=0, **options):
        done = subprocess.run([BUILT / "rpc/cli/blixardctl", f"--endpoints={BRIDGE}:7000", *command.split()],
                              env={"HOME": str(self.directory)}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, **options)
        expect(code in (None, done.returncode), f"{command}: want exit code {code}, got: {done.stdout}")
        return done.stdout

    def read(self, name):
        path = self.shared / name
        return path.read_text() if path.exists() else ""

    def await_writes(self):
        """Fails if the guest has lost a write, or has run twice."""
        before = parse_counter("web", self.read("1.count")).ticks
        wait_for("the guest to write", lambda: parse_counter("web", self.read("1.count")).ticks > before + 5)
        expect(parse_counter("web", self.read("1.count")).boots == 1, "the guest found an empty disk again")

    def create(self):
        say("creating the guest")
        self.ctl("vm create web --vcpu=1 --memory-gib=160MiB --disk-gib=1 --node=host-1 --template=linux "
                 "--user-data=- --await", input=SECRET + "\n")
        self.await_writes()
        for text in SECRET, 'local-hostname: "web"', "0a:1b:00:00:00:01", str(1 << 21):
            expect(text in self.read("1.console"), f"the guest did not see {text}: {self.read('1.console')}")
        wait_for("the IP address", lambda: "192.168.77.2" in self.ctl("vm get web"), 90)

    def drain(self, source, target):
        say(f"draining {source.name}")
        before = len(self.read("1.count"))
        output = self.ctl(f"node drain {source.name} --max-seconds=300")
        expect("% copied" in output and "two copies" not in output, output)
        expect(len(self.read("1.count")) > before, "the guest wrote nothing during the drain")
        expect(json.loads(self.ctl("vm get web --output=json"))["vm"]["node_name"] == target.name, "it did not move")
        self.await_writes()
        expect(self.read("1.console").count(SECRET) == 1, "the guest has rebooted")
        self.ctl(f"node uncordon {source.name}")

    def migrate(self):
        expect("ca-cert.pem" in self.ctl("vm migrate web --to=host-2", code=1), "the transfer needed no certificates")
        run(f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=authority -addext keyUsage=keyCertSign "
            f"-keyout {self.directory}/ca-key.pem -out {self.directory}/ca-cert.pem")
        for host in self.first, self.second:
            host.issue_certificates(self.directory)
        self.drain(self.first, self.second)
        self.drain(self.second, self.first)

    def stop_and_start(self):
        say("stopping it, and starting it without and with its disk")
        expect("killed" not in self.ctl("vm stop web --await"), "the guest did not shut down")
        disk = self.shared / "vms/1.qcow2"
        disk.rename(self.shared / "away")
        expect("the VM has run" in self.ctl("vm start web --await", code=1), "prepare did not notice")
        self.ctl("vm stop web --await")
        (self.shared / "away").rename(disk)

    def power_off(self):
        say("running a guest that powers itself off")
        self.ctl("vm create job --vcpu=1 --memory-gib=160MiB --node=host-2 --template=linux --user-data=- "
                 "--restart-policy=on-failure --await", input="poweroff -f\n")
        wait_for("the job to end", lambda: "powered off" in self.ctl("vm get job"))
        expect(json.loads(self.ctl("vm get job --output=json"))["vm"]["status"]["desired"] == "VM_STATE_STOPPED",
               "the job will restart")
        say("terminating its process instead")
        self.ctl("vm set web --restart-policy=on-failure")
        self.ctl("vm start web --await")
        os.kill(self.first.guest_pids()["blixard-1"], signal.SIGTERM)
        wait_for("the restart", lambda: "failures" in self.ctl("vm get web"), 60)

    def delete(self):
        say("deleting both")
        wait_for("the second boot", lambda: self.read("1.console").count(SECRET) >= 2)
        shown = self.ctl("vm get web --output=json") + self.ctl("vm list --output=json")
        for name in "web", "job":
            expect("released" in self.ctl(f"vm delete {name} --await --max-seconds=120"), f"{name} kept its disks")
        left = sorted(os.listdir(self.shared / "vms"))
        expect(left == ["base", "images"], f"left behind: {left}")
        copies = os.listdir(self.shared / "vms/base")
        expect(len(copies) == 1, f"want one copy of the image for both VMs, got {copies}")
        logs = "".join(log.read_text(errors="replace") for log in self.directory.glob("*.log"))
        expect("SubmitGuests" in logs and "user_data" not in logs.replace("has_user_data", ""), "see the audit log")
        expect("correct horse" not in shown + logs, "the user data is shown")


def main(directory):
    scenario = Scenario(directory)
    for step in scenario.create, scenario.migrate, scenario.stop_and_start, scenario.power_off, scenario.delete:
        step()


sys.exit(supervise(main))
