"""Today's programs open each cluster and backup of the release in BLIXARD_STORED_RELEASE, and write on."""
import itertools
import os
import unittest
from typing import Any

import grpc
from google.protobuf import json_format

import contents
from blixard import v1
from cluster import eventually
from stored_cluster import RELEASES, StoredClusterTest

RELEASE = os.environ["BLIXARD_STORED_RELEASE"]
# The new objects have their own tenant and a tainted node, so they affect no stored VM.
NEW = "written-later"
SIZE = {"vcpu_milli": 1, "memory_mib": 1}


def contains(actual: Any, expected: Any) -> bool:
    if isinstance(expected, dict):
        return all(name in actual and contains(actual[name], each) for name, each in expected.items())
    if isinstance(expected, list):
        return len(actual) == len(expected) and all(map(contains, actual, expected))
    return actual == expected


class ReleaseTest(StoredClusterTest):
    def open_cluster(self, name: str) -> None:
        self.unpack(RELEASE, name)
        for directory in self.directory.iterdir():
            self.ctl(f"wal verify '{directory}/wal'")
        if self.expected.needs_forced_quorum:
            self.ctl(f"wal recover-membership '{self.data_dir(1)}/wal' --voters=1 --i-accept-data-loss")
        self.read_write_and_restart()

    def restore_backup(self, name: str) -> None:
        self.restore(RELEASE, name)
        self.ctl(f"backup verify '{RELEASES / RELEASE}/clusters/{name}.backup'", "is valid")
        self.read_write_and_restart()

    def read_write_and_restart(self) -> None:
        self.start_replicas()
        self.assert_contents()
        self.assert_membership()
        for id in self.expected.absent:
            self.ctl(f"cluster remove {id} --yes")
            self.expected.voters.remove(id)
        self.sequences = itertools.count(1)
        vm_id = self.create_node_and_vm()
        self.assert_retries_get_their_results()

        self.kill_replicas()
        self.start_replicas("--snapshot-entries=1")
        self.await_new_snapshots()
        self.kill_replicas()
        self.start_replicas()
        self.assert_every_replica_has(vm_id)
        self.assert_retries_get_their_results()
        self.write(v1.DeleteVmRequest(name=NEW, tenant=NEW))
        self.write(v1.RemoveNodeRequest(name=NEW))
        self.expected.unsettled.append(NEW)  # its tenant may remain
        self.assert_contents()
        self.assert_membership()

    def assert_membership(self) -> None:
        for status in self.statuses().values():
            self.assertEqual((list(status.members.voters), list(status.members.learners)),
                             (self.expected.voters, self.expected.learners))
            if self.expected.group_identity:
                self.assertEqual(f"{status.group_identity:016x}", self.expected.group_identity)

    def write(self, request: Any) -> Any:
        request.request_id.client_id = 1 << 62
        request.request_id.sequence = next(self.sequences)
        return self.call_until_answered(request)

    def create_node_and_vm(self) -> int:
        """Returns the VM's ID."""
        node = v1.RegisterNodeRequest(name=NEW, capacity=SIZE, traits={"taints": [{"key": NEW}]})
        self.assertGreater(self.write(node).node_id, self.highest("node_id"))
        vm = v1.CreateVmRequest(name=NEW, tenant=NEW, node=NEW, resources=SIZE, needs={"tolerations": [{"key": NEW}]})
        response = self.write(vm)
        self.assertGreater(response.placement.vm_id, max(self.highest("vm_id"), self.expected.lost_vm_id), response)
        self.assert_every_replica_has(response.placement.vm_id)
        return response.placement.vm_id

    def highest(self, field: str) -> int:
        return max(int(each.get(field, 0)) for each in self.expected.objects.values() if isinstance(each, dict))

    def assert_every_replica_has(self, vm_id: int) -> None:
        self.await_agreement()
        for id in self.running():
            vm = self.call_replica(id, v1.GetVmRequest(name=NEW, tenant=NEW, consistency=v1.CONSISTENCY_STALE)).vm
            self.assertEqual((vm.vm_id, vm.node_name), (vm_id, NEW), f"replica {id}")

    def assert_retries_get_their_results(self) -> None:
        for retry in self.expected.retries:
            request = json_format.ParseDict(retry["request"], getattr(v1, f"{retry['method']}Request")())
            try:
                response = contents.as_dict(self.call_until_answered(request))
            except grpc.RpcError as error:
                self.assertEqual(error.code().name, retry.get("error"), f"{retry}: {error.details()}")
            else:
                self.assertTrue("response" in retry and contains(response, retry["response"]), f"{retry}: {response}")

    def await_new_snapshots(self) -> None:
        """Writes until each replica has a snapshot of everything so far."""
        last_index = self.await_agreement().last_index

        def has_snapshots() -> bool:
            self.write(v1.SetQuotaRequest(tenant=NEW))
            return all(status.snapshot_index >= last_index for status in self.statuses().values())
        eventually(has_snapshots)


def load_tests(*_: object) -> unittest.TestSuite:
    """Returns a test for each archive and each backup."""
    cases = []
    for suffix, check in ((".tar.zst", ReleaseTest.open_cluster), (".backup", ReleaseTest.restore_backup)):
        for path in sorted((RELEASES / RELEASE / "clusters").glob(f"*{suffix}")):
            name = path.name.removesuffix(suffix)
            setattr(ReleaseTest, f"test_{check.__name__}_{name}", lambda self, run=check, name=name: run(self, name))
            cases.append(ReleaseTest(f"test_{check.__name__}_{name}"))
    assert cases, f"release {RELEASE} has no clusters"
    return unittest.TestSuite(cases)
