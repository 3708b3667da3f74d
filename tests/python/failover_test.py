"""Calls while real replicas die or hang."""
import signal
from concurrent.futures import ThreadPoolExecutor

import grpc
from blixard import Client, errors, v1
from cluster import LARGE, TINY, ClusterTest
from fake_replica import fake_replica


class FailoverTest(ClusterTest):
    def start_with_node(self, *flags):
        self.start(3, *flags)
        self.client.register_node(name="n1", capacity=LARGE)
        return self.leader()

    def test_leader_killed_between_commit_and_response(self):
        leader = self.start_with_node()
        committed = []

        def lose_response(request, context):
            if not committed:
                fields = {field.name: value for field, value in request.ListFields()}
                committed.append(self.connect(leader).create_vm(**fields))
                self.kill(leader)
            context.abort(grpc.StatusCode.UNAVAILABLE, "the leader died")

        with fake_replica(CreateVm=lose_response) as proxy:
            placed = self.connect(proxy).create_vm(name="a", resources=TINY)
        self.assertEqual([placed], committed)
        self.assertEqual([vm.vm_id for vm in self.client.list_vms()], [placed.vm_id])

    def test_concurrent_writes_take_effect_once_when_the_leader_is_killed(self):
        leader = self.start_with_node()
        client = self.connect(leader)

        def place(number):
            if number == 100:
                self.kill(leader)
            vm = {"name": str(number), "resources": TINY}
            placed = client.create_vm(**vm) if number % 2 else client.place_vms(vms=[vm]).results[0]
            return vm["name"], placed.vm_id

        with ThreadPoolExecutor(16) as pool:
            acknowledged = dict(pool.map(place, range(300)))
        self.assertEqual({vm.name: vm.vm_id for vm in client.list_vms()}, acknowledged)

    def test_call_leaves_a_hung_leader(self):
        leader = self.start_with_node()
        client = self.connect(leader)
        client.get_status()
        self.replicas[leader].send_signal(signal.SIGSTOP)
        self.assertEqual(client.create_vm(name="a", resources=TINY).node_name, "n1")

    def test_redirect_reaches_a_leader_that_was_not_listed(self):
        leader = self.start_with_node("--no-forwarding")
        with Client([address for address in self.addresses if address != leader]) as client:
            self.assertEqual(client.create_vm(name="a", resources=TINY).node_name, "n1")

    def test_only_stale_reads_work_without_a_quorum(self):
        leader = self.start_with_node()
        client = self.connect(leader, timeout=1)
        for address in set(self.addresses) - {leader}:
            self.kill(address)
        for method, unknown in ((client.remove_node, True), (client.get_node, False)):
            with self.assertRaises(errors.DeadlineExceededError) as raised:
                method(name="n1")
            self.assertEqual(raised.exception.outcome_unknown, unknown)
        self.assertEqual(self.client.get_node(name="n1", consistency=v1.CONSISTENCY_STALE).name, "n1")
