"""Writes wait until the leader has upgraded older data, which needs every member. A new cluster needs a quorum."""
import json
import urllib.error
import urllib.request

import grpc

from blixard import v1
from cluster import LARGE, eventually
from stored_cluster import Expected, StoredClusterTest

LABELLED_NODE = v1.RegisterNodeRequest(name="later", capacity=LARGE, traits={"labels": {"rack": "1"}})


class GateTest(StoredClusterTest):
    def fetch(self, id: int, path: str) -> str:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            return opener.open(f"http://{self.http[self.address[id]]}{path}", timeout=60).read().decode()
        except urllib.error.HTTPError as error:
            return error.read().decode()

    def refusal(self, id: int) -> str:
        """Returns the message of a write's retryable refusal, or "" after another error, e.g. during an election."""
        with self.assertRaises(grpc.RpcError) as caught:
            self.call_replica(id, LABELLED_NODE)
        error = caught.exception
        is_refused = (error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED
                      and b"LEVEL_TOO_LOW" in dict(error.trailing_metadata())["grpc-status-details-bin"])
        return error.details() if is_refused else ""

    def listing_flags(self) -> set[bool]:
        """Agents change no guest until their flag is true. Those of the previous release read the first one."""
        node = next(key.split()[1].split("/")[0] for key in self.expected.objects if key.startswith("assignment "))
        incarnation = self.call_until_answered(v1.GetNodeRequest(name=node)).node.status.incarnation
        listing = self.call_until_answered(v1.ListAssignmentsRequest(node=node, incarnation=incarnation))
        return {listing.records_low_space, listing.records_file_systems}

    def assert_waits(self, holder: str, step: str) -> None:
        self.assert_contents()
        for id in self.running():
            eventually(lambda: holder in (message := self.refusal(id)) and step in message)
        self.ctl("cluster health", "writes and failover wait", holder, step, code=1)
        self.ctl("--timeout 3 node register later --vcpu 1 --memory-gib 1", holder, step, code=3)
        leader = self.await_agreement().replica_id
        eventually(lambda: "\nblixard_awaits_upgrade 1\n" in self.fetch(leader, "/metrics"))
        eventually(lambda: "awaits its upgrade" in self.fetch(leader, "/readyz/writes"))
        self.assert_contents()

    def assert_is_upgraded_without_a_client(self, index_before: int) -> None:
        eventually(lambda: all(status.state_machine_level == 9 for status in self.statuses().values()))
        leader = self.await_agreement().replica_id
        eventually(lambda: "\nblixard_awaits_upgrade 0\n" in self.fetch(leader, "/metrics"))
        backup = self.directory / "upgraded.backup"
        eventually(lambda: self.await_agreement().state_index > index_before)
        self.ctl(f"backup save '{backup}'")  # only an upgraded state of level 0 or 1 can be saved
        self.call_until_answered(LABELLED_NODE)
        self.await_agreement()

    def test_absent_member_holds_the_upgrade_until_it_starts(self) -> None:
        self.unpack("0.1.0", "log")
        self.start_replicas(ids=[1, 2])
        self.assert_waits("replica 3 is unreachable", "start or remove it")
        self.ctl(f"backup save '{self.directory}/early.backup'", "until it has been upgraded", code=1)
        index_before = self.await_agreement().state_index
        self.start_replicas(ids=[3])
        self.assert_is_upgraded_without_a_client(index_before)

    def test_absent_member_can_be_removed(self) -> None:
        self.unpack("0.4.0", "founded")
        self.start_replicas()
        self.assert_waits("replica 3 is unreachable", "start or remove it")
        index_before = self.await_agreement().state_index
        self.ctl("cluster remove 3 --yes")
        self.assert_is_upgraded_without_a_client(index_before)

    def test_hold_level_keeps_older_data_unchanged(self) -> None:
        self.unpack("0.7.0", "log")
        self.start_replicas("--hold-level")
        self.assert_waits("sets --hold-level", "restart it without the flag")
        self.assertEqual(self.listing_flags(), {False})
        index_before = self.await_agreement().state_index
        self.kill_replicas()
        self.start_replicas()
        self.assert_is_upgraded_without_a_client(index_before)
        self.assertEqual(self.listing_flags(), {True})

    def test_new_cluster_starts_at_level_9_while_its_level_is_held(self) -> None:
        self.prepare(Expected("new", [1, 2, 3], {}))
        self.start_replicas("--hold-level")
        self.await_agreement()
        self.stop_replica(3)
        self.call_until_answered(LABELLED_NODE)
        self.ctl("node set later --label zone=a")
        self.assertEqual(self.client.get_feature_level(), 9)
        self.assertFalse(any(status.awaits_upgrade for status in self.statuses().values()))

    def test_restore_upgrades_a_backup_offline(self) -> None:
        report = self.restore("0.1.0", "snapshot", "--output json")
        self.assertEqual(json.loads(report)["feature_level"], 9)
        self.start_replicas("--hold-level")
        self.assert_contents()
        self.call_until_answered(LABELLED_NODE)
