"""Injects faults under six QEMU guests, whose serial counters reveal every restart and every second copy."""
import os
import re
import shutil
import signal
import sys
import time
from pathlib import Path

from guest import parse_counter
from lab import Lab
from supervisor import Failure, expect, say, supervise, wait_for


def check_the_witness():
    expect(parse_counter("vm", "00000001\n00000002\n000" "00000001\n0").boots == 2, "a reboot went unnoticed")
    for values in [1, 2, 3, 1, 4], [1, 2, 3, 3], [1, 3]:
        try:
            parse_counter("vm", "".join(f"{value:08X}\n" for value in values))
        except Failure:
            continue
        raise Failure(f"the counter check accepts {values}")


class Faults:
    def __init__(self, directory):
        self.lab = lab = Lab(directory, Path(sys.argv[1]), agent_flags=["--migration-bandwidth-mib=1"])
        lab.call("cluster", "settings", "--lease-seconds=15", "--restart-backoff-seconds=1")
        for number in range(6):
            numa = ["--numa-cells=1"] if number == 0 else []
            lab.create(f"vm-{number}", "ballast", "--policy=round_robin", *numa)
        self.boots = dict.fromkeys(lab.ids, 1)
        self.verify()

    def verify(self):
        lab = self.lab
        lab.await_running()
        boots = {name: lab.counter(name).boots for name in lab.ids}
        expect(boots == self.boots, f"boots: want {self.boots}, got {boots}")
        for host in lab.hosts.values():
            domains = {lab.domain(name) for name in self.vms_on(host)}
            wait_for(f"{host.name} to have only {domains}",
                     lambda: set(host.virsh("list", "--all", "--name").split()) == domains)

    def vms_on(self, host):
        return [name for name, node in self.lab.placements().items() if node == host.name]

    def host_of(self, name):
        return self.lab.hosts[self.lab.placements()[name]]

    def is_copying(self, source, name):
        return re.search(r"Data processed: +[1-9]", source.virsh("domjobinfo", self.lab.domain(name)))

    def await_transfer(self, source, names):
        wait_for("memory to be copied", lambda: any(self.is_copying(source, name) for name in names))

    def migrate(self, name):
        """Returns the operation and both hosts while the guest's memory is being copied."""
        source = self.host_of(name)
        target = next(host for host in self.lab.hosts.values() if host is not source)
        operation = self.lab.start("vm", "migrate", name, "--to", target.name)
        self.await_transfer(source, [name])
        return operation, source, target

    def drain_survives_leader_agent_and_libvirtd(self):
        lab = self.lab
        source = self.host_of("vm-0")
        names = self.vms_on(source)
        members = lab.call("cluster", "status")["members"]
        leader = next(lab.replicas[each["address"]] for each in members if each["replica_id"] == each["leader_id"])
        operation = self.lab.start("node", "drain", source.name)
        for daemon in leader, source.libvirtd, source.agent:
            self.await_transfer(source, names)
            daemon.kill()
            time.sleep(2)
            daemon.start()
        expect(self.lab.finish(operation, "SUCCEEDED")["failed"] > 0, "the faults interrupted no migration")
        expect(not source.guest_pids(), "the drained host still runs a guest")
        target = self.host_of("vm-0")
        wait_for("vm-0 to be pinned again", lambda: "<vcpupin" in target.virsh("dumpxml", lab.domain("vm-0")))
        lab.call("node", "uncordon", source.name)

    def migration_completes_without_either_agent(self):
        operation, source, target = self.migrate("vm-1")
        source.agent.kill()
        target.agent.kill()
        target.agent.start()
        wait_for("the guest to arrive", lambda: target.virsh("domstate", self.lab.domain("vm-1")) == "running")
        source.agent.start()
        self.lab.finish(operation, "SUCCEEDED")
        expect(self.host_of("vm-1") is target, "the VM is not recorded at the target")

    def restarted_agent_cancels_its_predecessors_migration(self):
        operation, source, _ = self.migrate("vm-2")
        source.agent.kill()
        self.lab.call("operation", "cancel", operation)
        source.agent.start()
        self.lab.finish(operation, "CANCELLED")
        expect(self.host_of("vm-2") is source, "the VM moved")

    def guest_stays_when_the_targets_libvirtd_dies(self):
        operation, source, target = self.migrate("vm-2")
        target.libvirtd.kill()
        time.sleep(2)
        target.libvirtd.start()
        self.lab.finish(operation, "FAILED")
        expect(self.host_of("vm-2") is source, "the VM moved")

    def signal_guest(self, name, number):
        os.kill(self.host_of(name).guest_pids()[self.lab.domain(name)], number)

    def crashed_guest_restarts(self):
        self.signal_guest("vm-3", signal.SIGKILL)
        self.boots["vm-3"] += 1
        wait_for("the restart", lambda: self.lab.counter("vm-3").boots == self.boots["vm-3"])
        expect(self.lab.vms()["vm-3"]["status"]["failures"] == 1, "the crash was not reported")

    def frozen_guest_can_be_stopped(self):
        self.signal_guest("vm-4", signal.SIGSTOP)
        self.lab.call("vm", "stop", "vm-4")
        wait_for("the stop", lambda: self.lab.vms()["vm-4"]["status"]["observed"] == "VM_STATE_STOPPED")
        expect(self.lab.domain("vm-4") not in self.host_of("vm-4").guest_pids(), "a stopped guest has a process")
        self.lab.call("vm", "start", "vm-4")
        self.boots["vm-4"] += 1

    def dead_host_is_recovered_only_after_its_fence(self):
        lab = self.lab
        host = self.host_of("vm-5")
        names = self.vms_on(host)
        host.agent.kill()
        wait_for("the lease to expire", lambda: lab.nodes()[host.name]["state"] == "SILENT")
        self.verify()
        expect(self.vms_on(host) == names, "VMs left a silent host")
        host.power_off()
        self.lab.finish(self.lab.start("node", "fence", host.name, "--yes"), "SUCCEEDED")
        for name in names:
            self.boots[name] += 1
        self.verify()
        host.power_on()
        wait_for("the fence to lift", lambda: lab.nodes()[host.name]["state"] == "READY")

    def guests_survive_an_outage_and_a_restore(self):
        lab = self.lab
        backup, restored = f"{lab.directory}/backup", f"{lab.directory}/restored"
        lab.call("backup", "save", backup)
        lab.create("late", "counter")
        self.boots["late"] = 1
        lab.await_running()
        host = self.host_of("late")
        for replica in lab.replicas.values():
            replica.kill()
        lab.await_counting()
        lab.call("backup", "restore", backup, "--to", restored, *lab.peer_flags)
        for number, replica in enumerate(lab.replicas.values(), 1):
            shutil.rmtree(lab.directory / f"replica-{number}")
            shutil.copytree(restored, lab.directory / f"replica-{number}")
            replica.start()
        wait_for("all nodes to report", lambda: all(node["state"] == "READY" for node in lab.nodes().values()))
        expect(lab.nodes()[host.name]["unknown_vms"] == [lab.ids["late"]], "the unknown guest was not reported")
        lab.await_counting()
        for command in "destroy", "undefine":
            host.virsh(command, lab.domain("late"))
        wait_for("the report to clear", lambda: not lab.nodes()[host.name].get("unknown_vms"))
        del lab.ids["late"], self.boots["late"]


def run(directory):
    check_the_witness()
    faults = Faults(directory)
    for step in (faults.drain_survives_leader_agent_and_libvirtd,
                 faults.migration_completes_without_either_agent,
                 faults.restarted_agent_cancels_its_predecessors_migration,
                 faults.guest_stays_when_the_targets_libvirtd_dies,
                 faults.crashed_guest_restarts,
                 faults.frozen_guest_can_be_stopped,
                 faults.dead_host_is_recovered_only_after_its_fence,
                 faults.guests_survive_an_outage_and_a_restore):
        say(step.__name__)
        step()
        faults.verify()
    say(f"all guests run and none ran twice; boots: {faults.boots}")


if __name__ == "__main__":
    sys.exit(supervise(run))
