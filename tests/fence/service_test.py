"""blixard-fence as the fence command of real replicas. A node's agent joins, and is never heard again."""
import time

from blixard import errors, v1
from cluster import ClusterTest, eventually
from rack import FENCE, HANG, RackTest

LEASE_S = 1  # no node here sends heartbeats, so a stall cannot silence a healthy one


class ServiceTest(RackTest, ClusterTest):
    def start_fencing(self, replicas, *flags, lease_s=LEASE_S):
        self.start(replicas, f"--fence-command={FENCE}", *flags)
        eventually(lambda: self.client.get_feature_level() >= 6)
        self.ctl(f"cluster settings --lease-seconds {lease_s}")
        self.ctl("node register a --vcpu 8 --memory-gib 8")

    def join(self):
        self.call(self.leader(), "Nodes/JoinNode", v1.JoinNodeRequest(node="a"), v1.JoinNodeResponse)

    def is_fenced(self):
        return self.client.get_node(name="a").status.state == v1.NodeStatus.FENCED

    def test_host_that_answers_is_a_problem_whose_remedy_works(self):
        self.configure([self.device("bmc")], probe=[self.host("answering", ["bmc"])], power_on=False)
        self.start_fencing(1, lease_s=3)  # the leader retries once per lease, which races with the remedy
        self.join()
        eventually(lambda: v1.Problem.FAILED_FENCE in [each.kind for each in self.client.list_problems().problems])
        self.ctl("cluster problems",
                 "ssh root@REPLICA blixard-fence --no-probe a 1 && blixardctl node fence a --incarnation 1 --force",
                 code=1)
        self.ctl("node fence a --incarnation 1 --yes", "has just answered", code=1)
        with self.assertRaisesRegex(errors.BlixardError, "has just answered"):
            self.client.with_options(timeout=2).fence_node(name="a", incarnation=1)
        self.assertEqual(self.log(), [])
        self.fence("--no-probe a 1")
        self.ctl("node fence a --incarnation 1 --force --yes")
        self.assertTrue(self.is_fenced())

    def test_leader_refuses_a_clients_fence_until_the_heartbeats_are_overdue(self) -> None:
        self.start(3)
        self.client.register_node(name="a", capacity=v1.Resources(vcpu_milli=1000, memory_mib=1024))
        self.join()
        with self.assertRaisesRegex(errors.BlixardError, "not overdue"):
            self.client.with_options(timeout=2).fence_node(name="a", incarnation=1)
        with self.assertRaisesRegex(errors.BlixardError, "not overdue"):
            self.client.with_options(timeout=2).fence_nodes(nodes=[{"name": "a", "incarnation": 1}])
        self.client.fence_node(name="a", incarnation=1, dry_run=True)
        self.assertFalse(self.is_fenced())
        self.client.fence_node(name="a", incarnation=1)  # the client retries
        self.assertTrue(self.is_fenced())

    def test_slowly_booting_host_is_cut_once_even_if_on_hangs(self):
        self.configure([self.device("bmc", after_on=HANG)], probe=[self.host("refusing")], timeout_s=15)
        self.start_fencing(1, "--fence-timeout-s=30")
        self.join()
        eventually(self.is_fenced)
        time.sleep(LEASE_S + 3)  # a retry would come after a lease, and needs time to start
        self.assertEqual(self.log(), ["off bmc", "status bmc", "on bmc"])
        self.assertEqual(self.states("bmc"), ["on"])

    def test_next_leader_finishes_the_fence_of_the_leaders_own_host(self):
        self.start_fencing(3)
        leader = self.leader()
        power_loss = f'rm "$device.after-off"; kill -KILL {self.replicas[leader].pid}; sleep 600'
        self.configure([self.device("bmc", after_off=power_loss)])
        self.ctl(f"node set a --label blixard/replica={self.addresses.index(leader) + 1}")
        self.join()
        self.replicas[leader].wait(60)
        eventually(self.is_fenced)
        self.assertEqual(self.log()[:2], ["off bmc", "off bmc"])
        self.assertEqual(self.states("bmc"), ["on"])
