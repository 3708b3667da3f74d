"""Runs a shell in which blixardctl reaches a new lab. Started by tools/lab."""
import os
import subprocess
import sys
import time
from pathlib import Path

from host import Host
from lab import Lab
from supervisor import say, supervise, wait_for

# The hosts' processes are children of this one, so the command leaves a request and waits until it is gone.
POWER_COMMAND = """#!/bin/sh
case $* in
  "on host-"[123] | "off host-"[123]) ;;
  *) echo "usage: power on|off host-1|host-2|host-3" >&2; exit 2 ;;
esac
touch "$LAB/$2.$1"
while [ -e "$LAB/$2.$1" ]; do sleep 0.1; done
echo "$2 is $1"
"""


def serve_power_requests(host: Host) -> None:
    for state in "off", "on":
        request = host.directory.with_suffix(f".{state}")
        if not request.exists():
            continue
        is_on = host.libvirtd.process.returncode is None
        if state == "off" and is_on:
            host.power_off()
        elif state == "on" and not is_on:
            host.power_on()
        request.unlink()


def start_shell(lab: Lab) -> subprocess.Popen[bytes]:
    commands, work = lab.directory / "bin", lab.directory / "work"
    commands.mkdir()
    work.mkdir()
    (commands / "blixardctl").symlink_to(lab.built / "rpc/cli/blixardctl")
    (commands / "power").write_text(POWER_COMMAND)
    (commands / "power").chmod(0o755)
    # The user's variables, contexts and startup files could point blixardctl at a real cluster.
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("BLIXARD_", "BASH_"))}
    environment.update(BLIXARD_ENDPOINTS=",".join(lab.addresses), XDG_CONFIG_HOME=str(lab.directory / "config"),
                       PATH=f"{commands}:{os.environ['PATH']}", LAB=str(lab.directory), DASHBOARD=lab.dashboard_url,
                       PS1="lab$ ", HISTFILE=str(lab.directory / "history"))
    return subprocess.Popen(["bash", "--norc"], cwd=work, env=environment)


def run(directory: Path) -> None:
    lab = Lab(directory, Path(sys.argv[1]).resolve(), cores=4, agent_flags=["--numa=false"], dashboard=True)
    for name in lab.hosts:
        wait_for(f"the templates of {name}",
                 lambda: lab.call("node", "get", name)["node"]["status"].get("host", {}).get("templates"))
    say(f"dashboard: {lab.dashboard_url}\nthe lab is ready: follow docs/tutorial.md, and type exit to stop it")
    shell = start_shell(lab)
    while shell.poll() is None:
        for host in lab.hosts.values():
            serve_power_requests(host)
        time.sleep(0.2)


if __name__ == "__main__":
    sys.exit(supervise(run))
