"""Storage that hangs, returns errors or is frozen, under agents on libvirt's test driver.

Each host has the templates "web" and "archive" in directories of its own. All faults begin at once, since the agent
takes a minute to report one.
"""
import contextlib
import ctypes
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from host import Daemon
from lab import Lab
from supervisor import expect, say, supervise, wait_for

BUILT = Path(sys.argv[1])
CLONE_NEWNS = 0x20000
TEMPLATE = """<domain type='test'><os><type>hvm</type></os>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>default</tenant></template></metadata>
  <devices><disk type='file'><source file='{}/${{id}}.img'/><target dev='vda'/></disk></devices></domain>"""
SILENT, FAILS = "does not respond", "fails: Transport endpoint is not connected"


def start_agent(lab: Lab, name: str) -> Daemon:
    home = lab.directory / name
    for template in "web", "archive":
        (home / template).mkdir(parents=True)
        (home / f"{template}.xml").write_text(TEMPLATE.format(home / template))
    return Daemon([BUILT / "agent/blixard-agent", "--libvirt-uri=test:///default", f"--template-dir={home}",
                   f"--node={name}", f"--endpoints={','.join(lab.addresses)}", "--numa=false"],
                  home.with_suffix(".log"))


def hang(directory: Path) -> int:
    """Mounts a FUSE file system whose server never answers. Once the result is closed, every call fails."""
    server = os.open("/dev/fuse", os.O_RDWR)
    options = f"fd={server},rootmode=40000,user_id=0,group_id=0"
    expect(ctypes.CDLL(None).mount(b"hung", bytes(directory), b"fuse", 0, options.encode()) == 0, "cannot mount")
    return server


@contextlib.contextmanager
def frozen(directory: Path) -> Iterator[None]:
    script = 'truncate -s 32M "$0.img"; mkfs.ext4 -q "$0.img"; mount -o loop "$0.img" "$0"; fsfreeze --freeze "$0"'
    subprocess.run(["sh", "-ec", script, directory], check=True)
    try:
        yield
    finally:
        subprocess.run(["fsfreeze", "--unfreeze", directory], check=True)


def await_problems(lab: Lab, **wanted: dict[str, str]) -> None:
    """For each kind, all of its nodes, with a pattern for the message."""
    def are_listed() -> bool:
        said = subprocess.run([BUILT / "rpc/cli/blixardctl", "--endpoints", ",".join(lab.addresses), "--output=json",
                               "cluster", "problems"], env={"HOME": str(lab.directory)}, capture_output=True).stdout
        listed = {problem["kind"]: {each["name"]: each["message"] for each in problem["subjects"]}
                  for problem in json.loads(said).get("problems", [])}
        return all(listed.get(kind, {}).keys() == nodes.keys()
                   and all(re.search(pattern, listed[kind][node]) for node, pattern in nodes.items())
                   for kind, nodes in wanted.items())
    say(f"waiting for {wanted}")
    wait_for("these problems", are_listed)


def run(directory: Path) -> None:
    # The supervisor stays outside, so that it can remove the mount points.
    expect(ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0, "cannot create a mount namespace; run this as root")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    lab = Lab(directory, BUILT, hosts=0)
    agents = {name: start_agent(lab, name) for name in ("hangs", "frozen", "fails", "lost", "spare")}
    for name in agents:
        wait_for(f"the templates of {name}",
                 lambda: name in lab.nodes() and "archive" in str(lab.call("node", "get", name)))
    for name in "hangs", "frozen", "lost":
        lab.create(name, "web", f"--node={name}", "--await")

    hang(directory / "hangs/web")
    for path in "fails/web", "fails/archive", "lost/archive":
        os.close(hang(directory / path))
    archive_server = hang(directory / "spare/archive")
    agents["spare"].kill()
    agents["spare"].start()
    with frozen(directory / "frozen/web"):
        stalled = f"{SILENT}; .*guests that use it are stalled"
        await_problems(lab, UNHEALTHY_NODE={"hangs": stalled, "frozen": stalled, "fails": FAILS},
                       UNUSABLE_TEMPLATE={"lost": f"^archive: .*{FAILS}", "spare": f"^archive: .*{SILENT}"})
        agents["lost"].kill()
        lab.call("node", "fence", "lost", "--yes", "--force")
        lab.create("new", "web", "--await")
        lab.call("vm", "create", "old", "--vcpu=1", "--memory-gib=16MiB", "--template=archive", "--queue")
        wanted = {"hangs": "hangs", "frozen": "frozen", "lost": "spare", "new": "spare"}
        wait_for(f"the placements {wanted}", lambda: lab.placements() == wanted and lab.show_progress())
        lab.call("node", "cordon", "frozen")

    subprocess.run(["umount", "--no-canonicalize", "--lazy", directory / "spare/archive"], check=True)
    os.close(archive_server)
    await_problems(lab, UNHEALTHY_NODE={"hangs": SILENT, "fails": FAILS}, UNUSABLE_TEMPLATE={})
    wait_for("the queued VM", lambda: lab.placements().get("old") == "spare")


if __name__ == "__main__":
    sys.exit(supervise(run))
