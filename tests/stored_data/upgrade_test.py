"""A rolling upgrade from the previous release, whose programs are in the directory BLIXARD_PREVIOUS_BIN.

tools/check_upgrade builds them and runs this test. The client and the agent stay at that release, as they do until the
last step of docs/upgrading.md.
"""
import itertools
import json
import os
import subprocess
import threading
from pathlib import Path

from blixard import v1
from cluster import eventually
from stored_cluster import Expected, StoredClusterTest

PREVIOUS = Path(os.environ["BLIXARD_PREVIOUS_BIN"])
OLD_DAEMON = str(PREVIOUS / "blixardd")
NEW_DAEMON = os.environ["BLIXARDD"]
# Each release then starts from snapshots and log tails of the other.
SNAPSHOTS = "--snapshot-entries=10"
WRITES_PER_STEP = 12
TEMPLATE = """<domain type='test'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>default</tenant></template></metadata>
  <os><type>hvm</type></os>
</domain>
"""


def old_ctl(endpoints: str, command: str) -> str:
    done = subprocess.run([PREVIOUS / "blixardctl", f"--endpoints={endpoints}", "--timeout=120", *command.split()],
                          capture_output=True, text=True)
    assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
    return done.stdout


class Writer(threading.Thread):
    """Creates VMs and deletes every third, until it is stopped or a write fails."""

    def __init__(self, endpoints: str) -> None:
        super().__init__()
        self.vm_ids: dict[str, int] = {}  # as acknowledged
        self.writes = 0
        self.pause = threading.Lock()  # no write is in flight while another thread holds it
        self._endpoints = endpoints
        self._stopping = threading.Event()
        self._error: Exception | None = None

    def run(self) -> None:
        try:
            for number in itertools.takewhile(lambda _: not self._stopping.is_set(), itertools.count()):
                with self.pause:
                    self._create(f"vm-{number}")
                    if number % 3 == 2:
                        self._delete(f"vm-{number - 1}")
                self._stopping.wait(0.001)  # Python's locks are not fair
        except Exception as error:
            self._error = error

    def _create(self, name: str) -> None:
        printed = old_ctl(self._endpoints, f"vm create {name} --vcpu 0.001 --memory-gib 1MiB --node pool --output json")
        self.vm_ids[name] = int(json.loads(printed)["placement"]["vm_id"])
        self.writes += 1

    def _delete(self, name: str) -> None:
        old_ctl(self._endpoints, f"vm delete {name}")
        del self.vm_ids[name]
        self.writes += 1

    def check(self) -> None:
        if self._error:
            raise self._error

    def await_writes(self, count: int) -> None:
        target = self.writes + count
        eventually(lambda: self.writes >= target or self._error)
        self.check()

    def stop(self) -> None:
        self._stopping.set()
        self.join()


class UpgradeTest(StoredClusterTest):
    def setUp(self) -> None:
        self.prepare(Expected("A new cluster of the previous release.", voters=[1, 2, 3], objects={}))
        self.endpoints = ",".join(self.addresses)
        self.start_replicas(SNAPSHOTS, program=OLD_DAEMON)
        eventually(lambda: all(status.state_machine_level for status in self.statuses().values()))
        old_ctl(self.endpoints, "node register pool --vcpu 1000 --memory-gib 1000")
        self.start_agent()
        old_ctl(self.endpoints, "vm create guest --vcpu 1 --memory-gib 1 --template plain --node host --await "
                                "--max-seconds 120")
        self.writer = Writer(self.endpoints)
        self.writer.start()
        self.addCleanup(self.writer.stop)

    def start_agent(self) -> None:
        (self.directory / "plain.xml").write_text(TEMPLATE)
        agent = self.enterContext(subprocess.Popen([
            PREVIOUS / "blixard-agent", "--libvirt-uri=test:///default", f"--template-dir={self.directory}",
            "--node=host", f"--endpoints={self.endpoints}"]))
        self.addCleanup(agent.kill)
        eventually(lambda: "host" in [node.name for node in self.call_until_answered(v1.ListNodesRequest()).nodes])
        eventually(lambda: self.call_until_answered(v1.GetNodeRequest(name="host")).node.status.host.templates)

    def roll(self, program: str, *flags: str) -> None:
        """Restarts each replica with `program`, and makes it lead, so that the others apply what it writes.

        After each replica, the writes pause for a comparison of the digests.
        """
        for id in self.running():
            self.stop_replica(id)
            self.writer.await_writes(2)
            self.start_replicas(SNAPSHOTS, *flags, ids=[id], program=program)
            committed = max(status.commit_index for status in self.statuses().values())
            eventually(lambda: self.statuses()[id].applied_index >= committed)
            old_ctl(self.endpoints, f"cluster transfer {id}")
            self.writer.await_writes(WRITES_PER_STEP)
            with self.writer.pause:
                self.await_agreement()

    def levels(self) -> set[tuple[int, int]]:
        return {(status.raft_level, status.state_machine_level) for status in self.statuses().values()}

    def get_guest(self) -> v1.Vm:
        return self.call_until_answered(v1.GetVmRequest(name="guest")).vm

    def test_upgrade_roll_back_and_upgrade_again(self) -> None:
        guest = self.get_guest()
        self.writer.await_writes(WRITES_PER_STEP)
        old_levels = self.levels()

        self.roll(NEW_DAEMON, "--hold-level")
        self.assertEqual(self.levels(), old_levels)
        self.roll(OLD_DAEMON)
        self.assertEqual(self.levels(), old_levels)
        self.roll(NEW_DAEMON)

        self.writer.stop()
        self.writer.check()
        eventually(lambda: not self.await_agreement().level_holders)
        self.assertGreaterEqual(min(self.levels()), max(old_levels))
        for id in self.running():
            listed = self.call_replica(id, v1.ListVmsRequest(consistency=v1.CONSISTENCY_STALE, page_size=10_000))
            self.assertEqual({vm.name: vm.vm_id for vm in listed.vms}, self.writer.vm_ids | {"guest": guest.vm_id},
                             f"replica {id}")
        status = self.get_guest().status
        self.assertEqual((status.observed, status.generation), (v1.VM_STATE_RUNNING, guest.status.generation))
        self.ctl("vm restart guest --await --max-seconds 120", "is running")
        self.ctl("cluster health")
