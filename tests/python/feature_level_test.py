"""The Python client and blixardctl, with a cluster below the feature level that they need."""
import json
import tempfile
from typing import Any

import grpc
from cluster import LARGE, SMALL, ClusterTest
from fake_replica import Script, fail, fake_replica, relay

from blixard import errors, v1
from blixard._field_levels import OLDEST_CLUSTER_LEVEL

TOO_LOW = f"needs feature level {OLDEST_CLUSTER_LEVEL} and the cluster is at level"


def levels(*reported: int) -> Script:
    return Script(*(v1.GetFeatureLevelResponse(feature_level=level) for level in reported))


class ScriptedReplicaTest(ClusterTest):
    def serve(self, **handlers: Any) -> None:
        self.addresses = [self.enterContext(fake_replica(**handlers))]
        self.client = self.connect()

    def test_write_waits_for_the_level_and_later_ones_do_not_ask(self) -> None:
        writes, probes = Script(v1.DeleteVmResponse()), levels(0, 7, OLDEST_CLUSTER_LEVEL)
        self.serve(DeleteVm=writes, GetFeatureLevel=probes)
        for name in "ab":
            self.client.delete_vm(name=name)
        self.assertEqual(len(writes.requests), 2)
        self.assertEqual([probe.consistency for probe in probes.requests],
                         [v1.CONSISTENCY_STALE, v1.CONSISTENCY_LINEARIZABLE, v1.CONSISTENCY_LINEARIZABLE])

    def test_refusal_of_a_cluster_that_is_raising_itself_is_retried(self) -> None:
        writes = Script(fail("RESOURCE_EXHAUSTED", v1.ErrorInfo(reason="LEVEL_TOO_LOW")), v1.DeleteVmResponse())
        self.serve(DeleteVm=writes)
        self.client.delete_vm(name="a")
        self.assertEqual(len(writes.requests), 2)

    def test_replica_that_cannot_tell_its_level_gets_no_write_and_no_selector(self) -> None:
        writes, reads = Script(v1.DeleteVmResponse()), Script(v1.ListVmsResponse(vms=[{"name": "v"}]))
        self.serve(DeleteVm=writes, ListVms=reads, GetFeatureLevel=fail("UNIMPLEMENTED"))
        self.assertRaisesRegex(errors.LevelTooLowError, "upgrade every replica", self.client.delete_vm, name="v")
        self.assertRaisesRegex(errors.LevelTooLowError, "upgrade every replica", self.client.list_vms, tenant="t")
        for command in "vm delete -l app=none", "vm list -l app=none", "node cordon a", "export":
            self.ctl(command, "upgrade every replica", code=1)
        self.assertEqual((writes.requests, reads.requests), ([], []))

    def test_unknown_method_says_to_upgrade(self) -> None:
        self.serve()
        for command in "node get a", "tenant get t", "node cordon a", "events", "pool list":
            self.ctl(command, "does not support this method; upgrade every replica", code=1)


class LowLevelTest(ClusterTest):
    """A real replica, behind a relay that reports a lower level."""

    def setUp(self) -> None:
        self.start(1)
        self.client.register_node(name="a", capacity=LARGE)
        self.client.create_vm(name="v", resources=SMALL)
        self.client.create_group(name="g", rules=[{"kind": "APART"}])

    def report(self, level: int, **responses: bytes) -> None:
        reported = v1.GetFeatureLevelResponse(feature_level=level).SerializeToString()
        self.addresses = [self.enterContext(relay(self.addresses[0], GetFeatureLevel=reported, **responses))]

    def test_reads_work(self) -> None:
        self.report(0)
        self.assertEqual([vm.name for vm in self.connect().list_vms(tenant="default", node="a")], ["v"])
        for command in "vm get default/v", "vm list --node a", "node get a", "group list", "tenant list", "events":
            self.ctl(command)
        self.assertEqual([vm["name"] for vm in json.loads(self.ctl("export -o json"))["vms"]], ["v"])

    def test_writes_name_the_level_and_change_nothing(self) -> None:
        before = self.ctl("export")
        self.report(OLDEST_CLUSTER_LEVEL - 1)
        with self.assertRaisesRegex(errors.LevelTooLowError, TOO_LOW) as raised:
            self.connect(timeout=3).delete_vm(name="v")
        self.assertEqual((raised.exception.code, raised.exception.outcome_unknown),
                         (grpc.StatusCode.RESOURCE_EXHAUSTED, False))
        nodes = self.enterContext(tempfile.NamedTemporaryFile("w", suffix=".csv"))
        print("name,vcpu,memory,zone\nb,8,8,z", file=nodes, flush=True)
        for command in ("vm set v --vcpu 2", "cluster settings --max-pending 1", f"node import {nodes.name}",
                        f"node import {nodes.name} --dry-run", "apply -f -"):
            self.ctl(f"--timeout 3 {command}", TOO_LOW, code=3, stdin="nodes: [{name: b, vcpu: 1, memory: 1}]")
        self.assertEqual(self.ctl("export"), before)

    def test_read_with_a_field_of_a_higher_level_is_refused(self) -> None:
        self.report(4)
        self.assertRaisesRegex(errors.LevelTooLowError, "needs feature level 5", self.connect(timeout=3).explain_vm,
                               vm={"name": "w", "resources": SMALL, "needs": {"local_disks": True}})
        self.ctl("--timeout 3 vm count --vcpu 1 --memory 1 --local-disks", "needs feature level 5", code=3)

    def test_refusal_names_the_members_that_hold_the_level(self) -> None:
        holders = b"replica 1 sets --hold-level"
        # The package has no ListMembersResponse. This is its field 5, level_holders.
        self.report(0, ListMembers=bytes([5 << 3 | 2, len(holders)]) + holders)
        self.ctl("--timeout 3 node cordon a", "replica 1 sets --hold-level", code=3)
        self.assertNotIn("--hold-level", self.ctl("node get absent", code=1))
