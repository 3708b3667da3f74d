"""The balancer spreads out QEMU guests that burn CPU. Then all hosts are rebooted, and no guest restarts."""
import sys
import time
from pathlib import Path

from lab import Lab
from supervisor import expect, say, supervise, wait_for

BURNERS = "burner-1", "burner-2", "burner-3"
# It asks the test to reboot the host, and returns afterwards.
COMMAND = """#!/bin/sh
touch "$0.$1"
while [ -e "$0.$1" ]; do sleep 0.1; done
"""


def spread_out(lab):
    lab.call("cluster", "settings", "--load-interval-seconds=2", "--load-threshold-percent=55", "--lease-seconds=15")
    for name in lab.hosts:
        lab.call("node", "set", name, "--overcommit-vcpu=8")
    for name in BURNERS:
        lab.create(name, "burner")
    lab.create("idle", "counter")
    lab.await_running()
    before = lab.placements()
    expect(len(set(before.values())) == 1, f"the default policy did not pack the VMs: {before}")

    def demands():
        return {vm["name"]: vm.get("cpu_milli") for vm in lab.call("vm", "top")["vms"] if vm.get("memory_mib")}
    # With fewer free cores than guests, only their time on the run queue makes up the demand.
    wait_for("a core of demand per burner", lambda: all((demands().get(name) or 0) > 850 for name in BURNERS))
    say(f"demands: {demands()}")
    lab.call("cluster", "settings", "--balancer-mode=apply", "--load-aware-placement=on")
    wait_for("a host per burner",
             lambda: lab.show_progress() and len({lab.placements()[name] for name in BURNERS}) == 3)
    lab.call("cluster", "settings", "--balancer-mode=off", "--host-settle-seconds=0")  # all share one boot ID


def reboot_all(lab, command):
    operation = lab.start("maintenance", "start", "--all-nodes", "--run-command")
    for name, host in lab.hosts.items():
        request = command.with_suffix(f".{name}")
        wait_for(f"the turn of {name}", lambda: lab.show_progress() and request.exists())
        expect(not host.guest_pids(), f"{name} still runs a guest")
        say(f"rebooting {name}")
        host.power_off()
        if name == "host-1":
            wait_for("the lease to expire", lambda: lab.nodes()[name]["state"] == "SILENT")
            time.sleep(5)
        host.power_on()
        request.unlink()
    lab.finish(operation, "SUCCEEDED")


def run(directory):
    command, fence = directory / "maintain", directory / "fence"
    for program, text in (command, COMMAND), (fence, '#!/bin/sh\ntouch "$0.ran"\n'):
        program.write_text(text)
        program.chmod(0o755)
    lab = Lab(directory, Path(sys.argv[1]), cores=2,
              replica_flags=[f"--maintenance-command={command}", f"--fence-command={fence}"])
    spread_out(lab)
    reboot_all(lab, command)
    lab.await_running()
    boots = {name: lab.counter(name).boots for name in lab.ids}
    expect(set(boots.values()) == {1}, f"a guest restarted: {boots}")
    expect(not fence.with_suffix(".ran").exists(), "a host in maintenance was fenced")
    say("all hosts were rebooted, and no guest restarted")


if __name__ == "__main__":
    sys.exit(supervise(run))
