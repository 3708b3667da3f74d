"""Replicas on loopback that start on the stored data of a release.

    class FoundersTest(StoredClusterTest):
        def test_two_of_three_answer_reads(self) -> None:
            self.unpack("0.4.0", "founded")
            self.start_replicas("--hold-level", ids=[1, 2])
            self.assert_contents()
"""
import dataclasses
import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import grpc
from google.protobuf.message import Message

import contents
from blixard import v1
from cluster import ClusterTest, eventually

RELEASES = Path(__file__).parent / "releases"
_CHANNEL_OPTIONS = (("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", -1),
                    ("grpc.use_local_subchannel_pool", 1))
_RETRYABLE = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.RESOURCE_EXHAUSTED)


@dataclasses.dataclass
class Expected:
    """The JSON file beside an archive. README.md describes the keys."""

    about: str
    voters: list[int]
    objects: contents.Objects
    learners: list[int] = dataclasses.field(default_factory=list)
    joined: list[int] = dataclasses.field(default_factory=list)
    absent: list[int] = dataclasses.field(default_factory=list)
    needs_forced_quorum: bool = False
    group_identity: str = ""
    lost_vm_id: int = 0
    unsettled: list[str] = dataclasses.field(default_factory=list)
    retries: list[dict[str, Any]] = dataclasses.field(default_factory=list)

    @classmethod
    def read(cls, release: str, name: str) -> "Expected":
        return cls(**json.loads((RELEASES / release / "clusters" / f"{name}.json").read_text()))


class StoredClusterTest(ClusterTest):
    """Begin with `unpack`, `restore` or `prepare`. ClusterTest's `client`, `ctl`, `call` and `http` then work too."""

    def prepare(self, expected: Expected) -> None:
        """Reserves an empty directory, and addresses for all members."""
        self.expected = expected
        # As in volatile_directory.h: in memory, a busy disk does not delay the replicas.
        in_memory = os.access("/dev/shm", os.W_OK) and shutil.disk_usage("/dev/shm").free >= 1 << 30
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(
            prefix=f"blixard_test.{os.getpid()}.", dir="/dev/shm" if in_memory else None)))
        self.address = {id: self._reserve_address() for id in expected.voters + expected.learners}
        self.addresses = list(self.address.values())
        self.http = {address: self._reserve_address() for address in self.addresses}
        self.replicas: dict[str, subprocess.Popen[bytes]] = {}
        self.client = self.connect(timeout=120)
        self.addCleanup(self.kill_replicas)

    def unpack(self, release: str, name: str) -> None:
        """Creates the data directories of a stored cluster."""
        self.prepare(Expected.read(release, name))
        archive = RELEASES / release / "clusters" / f"{name}.tar.zst"
        subprocess.run(["tar", "--zstd", "--no-same-owner", "-C", self.directory, "-xf", archive], check=True)

    def restore(self, release: str, name: str, *flags: str) -> str:
        """Creates the data directory of replica 1 from a stored backup. Returns what blixardctl has printed."""
        saved = Expected.read(release, name)
        self.prepare(Expected(saved.about, [1], contents.kept_by_a_restore(saved.objects), lost_vm_id=saved.lost_vm_id,
                              unsettled=saved.unsettled))
        backup = RELEASES / release / "clusters" / f"{name}.backup"
        return self.ctl(f"backup restore '{backup}' --to '{self.data_dir(1)}' --peer 1={self.address[1]} "
                        + " ".join(flags))

    def data_dir(self, id: int) -> Path:
        return self.directory / f"replica-{id}"

    def log(self, id: int) -> str:
        """Returns what the replica has logged in all its runs."""
        return (self.directory / f"replica-{id}.log").read_text(errors="replace")

    def start_replicas(self, *flags: str, ids: Iterable[int] | None = None, program: str | None = None) -> None:
        """Starts these replicas, by default all that are not absent, and does not wait for them."""
        peers = [f"--peer={id}={address}" for id, address in self.address.items()]
        for id in [id for id in self.address if id not in self.expected.absent] if ids is None else ids:
            address = self.address[id]
            self.assertNotIn(address, self.replicas, f"replica {id} is running")
            # A log may hold its members' addresses, which another test could be using.
            command = [program or os.environ["BLIXARDD"], "serve", f"--id={id}", f"--data-dir={self.data_dir(id)}",
                       *peers, "--force-peer-addresses", "--reuse-port", f"--http={self.http[address]}",
                       "--shutdown-delay-ms=0", *(["--join"] if id in self.expected.joined else []), *flags]
            with open(self.directory / f"replica-{id}.log", "a") as log:
                self.replicas[address] = subprocess.Popen(command, stderr=log)

    def running(self) -> list[int]:
        """Returns the IDs of the started replicas. Fails if one has ended by itself."""
        ids = [id for id, address in self.address.items() if address in self.replicas]
        for id in ids:
            if (code := self.replicas[self.address[id]].poll()) is not None:
                self.fail(f"replica {id} has exited with code {code}:\n{self.log(id)[-4000:]}")
        return ids

    def stop_replica(self, id: int) -> None:
        """Shuts the replica down with SIGTERM."""
        process = self.replicas[self.address[id]]
        process.terminate()
        self.assertEqual(process.wait(120), 0, self.log(id)[-4000:])
        del self.replicas[self.address[id]]

    def kill_replicas(self) -> None:
        for address in list(self.replicas):
            self.kill(address)
            del self.replicas[address]

    def channel(self, id: int) -> grpc.Channel:
        """Returns a new channel. One that has failed would take seconds to notice that its replica is back."""
        return grpc.insecure_channel(self.address[id], _CHANNEL_OPTIONS)

    def call_replica(self, id: int, request: Message) -> Any:
        """Makes one attempt at the method that takes `request`. Raises grpc.RpcError."""
        with self.channel(id) as channel:
            return contents.call(channel, request)

    def call_until_answered(self, request: Message) -> Any:
        """Retries at the running replicas, like a stock client. Raises grpc.RpcError for a final error."""
        def attempt() -> list[Any]:
            for id in self.running():
                try:
                    return [self.call_replica(id, request)]
                except grpc.RpcError as error:
                    details = dict(error.trailing_metadata() or ()).get("grpc-status-details-bin", b"")
                    if error.code() not in _RETRYABLE and b"NotLeader" not in details:
                        raise
            return []
        return eventually(attempt)[0]

    def statuses(self) -> dict[int, v1.ReplicaStatus]:
        """Returns the status of each running replica, once all of them answer."""
        def ask() -> dict[int, v1.ReplicaStatus]:
            try:
                return {id: self.call_replica(id, v1.GetStatusRequest()) for id in self.running()}
            except grpc.RpcError as error:
                if error.code() not in _RETRYABLE:
                    raise
                return {}
        return eventually(ask)

    def await_agreement(self) -> v1.ReplicaStatus:
        """Waits until the running replicas have applied the leader's log, and compares their digests.

        Returns the leader's status. It writes nothing.
        """
        def caught_up() -> list[v1.ReplicaStatus]:
            statuses = sorted(self.statuses().values(), key=lambda status: status.role != v1.ROLE_LEADER)
            self.assertEqual([status.failure for status in statuses if status.failure], [])
            leader = statuses[0]
            has_applied = all((status.term, status.applied_index, status.state_index)
                              == (leader.term, leader.last_index, leader.state_index) for status in statuses)
            return statuses if leader.role == v1.ROLE_LEADER and has_applied else []
        statuses = eventually(caught_up)
        self.assertEqual({status.replica_id: status.state_digest for status in statuses},
                         {status.replica_id: statuses[0].state_digest for status in statuses})
        return statuses[0]

    def assert_contents(self) -> None:
        """Compares each running replica's own state with `self.expected`. It writes nothing."""
        self.await_agreement()
        expected = self.expected.objects
        agents = {key.split()[1].split("/")[0] for key in expected if contents.kind_of(key) == "assignment"}
        assignments = contents.list_assignments(self.call_until_answered, agents)
        for id in self.running():
            with self.channel(id) as channel:
                actual = contents.list_objects(channel, map(contents.kind_of, expected))
                contents.add_details(channel, actual, expected)
            if found := list(contents.differences(expected, actual | assignments, self.expected.unsettled)):
                self.fail(f"replica {id} has {len(found)} differences:\n" + "\n".join(found[:50]))
