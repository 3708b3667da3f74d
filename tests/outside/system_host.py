"""Hosts as the packages set them up: libvirtd runs as root, and QEMU and the agent as users of their own."""
import os
import shutil
import subprocess
import uuid
from pathlib import Path

from host import Daemon
from supervisor import expect


def shell(script: str, **variables: object) -> str:
    result = subprocess.run(["sh", "-euc", script], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                            env={**os.environ, **{name: str(value) for name, value in variables.items()}})
    expect(result.returncode == 0, f"{script} failed: {result.stdout}{result.stderr}")
    return result.stdout.strip()


def install_packages(directory: Path, built: Path) -> None:
    """All users, files and devices exist only in this process's namespaces. libvirtd gets no cgroups to change."""
    expect(os.environ["OUTER_MOUNTS"] != os.readlink("/proc/self/ns/mnt"), "this needs a mount namespace of its own")
    shutil.copy(built / "agent/blixard-agent", directory)
    (directory / "blixardctl").symlink_to(built / "rpc/cli/blixardctl")
    os.environ.update(PATH=f"{directory}:{os.environ['PATH']}:/usr/sbin", HOME=str(directory), LC_ALL="C",
                      LIBVIRT_DEFAULT_URI="qemu:///system", LIBVIRT_DRIVER_DIR=f"{directory}/drivers")
    shell("""
        ip link set lo up
        ip address add 127.0.0.2/8 dev lo  # with only 127.0.0.1, getaddrinfo takes IPv4 for absent
        ! mountpoint -q /sys/fs/cgroup || umount --lazy /sys/fs/cgroup
        mkdir $lab/srv $lab/drivers
        for path in /run /var/log /usr/share/doc; do mount -t tmpfs -o mode=755 lab $path; done
        for path in /etc /var/lib /var/cache; do
          mkdir -p /run/layers$path/upper /run/layers$path/work
          mount -t overlay -o lowerdir=$path,upperdir=/run/layers$path/upper,workdir=/run/layers$path/work lab $path
          mkdir -p $path/libvirt $path/blixard
          for name in libvirt blixard; do mount -t tmpfs -o mode=755 lab $path/$name; done
        done
        mount --bind $lab/srv /srv
        ln -s /usr/lib/*/libvirt/connection-driver/libvirt_driver_qemu.so $lab/drivers
        getent passwd libvirt-qemu || adduser --system --group --no-create-home libvirt-qemu
        sh packaging/agent/postinst configure
        mkdir /etc/blixard/templates /run/lock
        examples=/usr/share/doc/blixard-agent/examples
        install -D -t $examples packaging/agent/cloud-image.* packaging/agent/storage.conf
        sed -i "s/type='kvm'/type='qemu'/" $examples/cloud-image.xml
        printf 'max_core = 0\\nnamespaces = []\\nsecurity_driver = "none"\\n' >/etc/libvirt/qemu.conf
        """, lab=directory)


class SystemHost:
    """Host "a" is qemu:///system. The other has its libvirt directories in a further mount namespace."""

    def __init__(self, directory: Path, name: str) -> None:
        home = directory / name
        home.mkdir()
        address = "127.0.0.1" if name == "a" else "127.0.0.2"
        (home / "conf").write_text(
            f'host_uuid = "{uuid.uuid4()}"\nunix_sock_group = "libvirt"\nunix_sock_rw_perms = "0770"\n'
            f'auth_unix_rw = "none"\nlisten_tls = 0\nlisten_tcp = 1\nauth_tcp = "none"\nlisten_addr = "{address}"\n')
        self.uri = f"qemu+tcp://{address}/system"
        own_directories = "" if name == "a" else f"""
            mount --bind {home} /run
            for path in /etc/libvirt/qemu /var/lib/libvirt; do mkdir -p $path; mount -t tmpfs lab $path; done"""
        Daemon(["unshare", "--mount", "sh", "-ec", f"{own_directories}\nvirtlogd & exec libvirtd -l -f {home}/conf"],
               directory / f"{name}.libvirtd.log")
        self.agent = Daemon(
            ["setpriv", "--reuid=blixard-agent", "--regid=blixard-agent", "--init-groups", "--no-new-privs",
             "blixard-agent", f"--node={name}", f"--endpoints={os.environ['BLIXARD_ENDPOINTS']}", "--vcpu=64",
             "--stop-timeout-s=0", f"--migration-uri={self.uri}",
             *([] if name == "a" else [f"--libvirt-uri={self.uri}"])], directory / f"{name}.agent.log", cwd="/")
