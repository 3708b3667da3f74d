"""Measured load, rolling maintenance and the failover reserve, through blixardctl and the Python client."""
import tempfile
from pathlib import Path

import grpc
from blixard import _status, errors, v1
from cluster import LARGE, SMALL, TOKENS, ClusterTest, eventually


class BalancingTest(ClusterTest):
    def setUp(self):
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def report(self, rows, *texts, code=0):
        (self.scratch / "load.csv").write_text("name,cpu_milli\n" + rows)
        self.ctl(f"vm report-load {self.scratch}/load.csv", *texts, code=code)

    def test_balancer_relieves_a_node_and_a_new_leader_waits_for_samples(self):
        self.start(3)
        for node in "ab":
            self.ctl(f"node register {node} --vcpu 8 --memory-gib 8")
        for vm in "xy":
            self.ctl(f"vm create {vm} --vcpu 4 --memory-gib 1 --node a")
        self.ctl("node top", "unknown", "2 VMs unmeasured")
        self.report("x,9001\nnone,1\n", "want at most 9000", "VM none: VM not found", code=1)
        self.report("x,5000\ny,4000\n" * 12, "2 VMs")
        self.ctl("node top --limit 1", "9.00", "overloaded")
        self.assertEqual([(vm.name, vm.cpu_milli) for vm in self.client.list_vm_loads()], [("x", 5000), ("y", 4000)])
        self.ctl("rebalance --goal load", 'node "a" goes from 11')
        for address in self.addresses:
            replica = self.connect(address)
            self.assertEqual(len(replica.plan_rebalance(goal=v1.REBALANCE_GOAL_LOAD, max_moves=9).steps), 1)
            self.assertEqual(next(replica.list_node_loads()).load.cpu_milli, 9000)

        self.kill(self.leader())
        self.ctl("cluster settings --balancer-mode recommend")
        eventually(lambda: self.client.get_balancer().plan.vms_without_history == 2)
        self.ctl("vm top --node a", "unknown")
        self.client.report_load(vms=[{"name": vm, "cpu_milli": [4500] * 12} for vm in "xy"])
        self.ctl("cluster settings --balancer-mode apply")
        [step] = eventually(lambda: self.client.get_balancer().plan.steps)
        self.ctl("cluster balancer", "apply", step.reason)
        eventually(lambda: self.client.get_vm(name=step.vm).status.target == "b")

    def test_waiting_move_does_not_exhaust_memory_that_a_new_vm_has_taken(self) -> None:
        # The two moves of the plan bring 28 GiB in use, and 56 GiB of bookings.
        for new_gib, moves in (36, 2), (37, 1):
            self.start(1)
            for node in "ab":
                self.ctl(f"node register {node} --vcpu 16 --memory-gib 64 --overcommit-vcpu 4 --overcommit-memory 2")
            self.ctl("vm place w x y z --node a --vcpu 8 --memory-gib 28")
            self.client.report_load(vms=[{"name": vm, "cpu_milli": [6500] * 12, "memory_mib": 14336} for vm in "wxyz"])
            self.ctl("cluster settings --balancer-mode apply --migrations-per-node 1")
            [plan] = eventually(lambda: list(self.client.list_operations(kind=v1.Operation.REBALANCE)))
            self.ctl(f"vm place new --node b --vcpu 1 --memory-gib {new_gib}")
            self.ctl(f"operation wait {plan.id} --auto-confirm", f"{moves} of 2", code=2 - moves)

    def test_vm_that_a_maintenance_has_stopped_keeps_its_memory(self) -> None:
        self.start(1)
        for node in "abc":
            self.ctl(f"node register {node} --vcpu 16 --memory-gib 64 --overcommit-memory 2")
        self.ctl("vm create x --node a --vcpu 1 --memory-gib 40 --eviction stop")
        self.ctl("vm create y --node b --vcpu 1 --memory-gib 40")
        self.client.report_load(vms=[{"name": vm, "cpu_milli": [100], "memory_mib": 40960} for vm in "xy"])
        self.ctl("maintenance start --all-nodes --auto-confirm")
        self.ctl("cluster settings --balancer-mode apply")
        eventually(lambda: "is maintaining nodes" in str(self.client.get_balancer()))
        self.ctl("maintenance confirm a --auto-confirm")
        self.assertEqual(self.client.get_vm(name="y").node_name, "c")

    def connect_as(self, role):
        (self.scratch / role).write_text(TOKENS[role])
        return self.connect(tls_ca=self.ca, token_file=self.scratch / role)

    def test_tenants_see_only_their_load_and_report_none(self):
        self.start_with_tls()
        self.client.register_node(name="a", capacity=LARGE)
        for tenant in "shop", "other":
            self.client.create_vm(name="v", tenant=tenant, resources=SMALL)
        shop = self.connect_as("tenant:shop")
        self.assertEqual([vm.tenant for vm in shop.list_vm_loads(tenant="shop")], ["shop"])
        viewer = self.connect_as("viewer")
        self.assertEqual(len(list(viewer.list_node_loads())), 1)
        for call in (shop.get_balancer, lambda: list(shop.list_node_loads()), shop.report_load, viewer.report_load,
                     lambda: list(shop.list_vm_loads(tenant="other")), lambda: viewer.start_maintenance(selector={})):
            self.assertRaises(errors.PermissionDeniedError, call)

    def test_reserve_refuses_new_vms_and_growth_but_not_a_drain(self):
        self.start(1)
        for node in "ab":
            self.ctl(f"node register {node} --vcpu 8 --memory-gib 8")
        self.ctl("cluster settings --failover-reserve-percent 50")
        self.ctl("vm create v --vcpu 7 --memory-gib 4")
        self.ctl("vm create w --vcpu 2 --memory-gib 1", "failover reserve", code=1)
        self.ctl("vm create w --vcpu 1 --memory-gib 4 --node b")
        self.ctl("vm set w --memory-gib 5", "failover reserve", code=1)
        self.ctl("cluster settings", "the failover reserve is 8 vCPUs and 8 GiB")
        self.ctl("node drain a --auto-confirm")

    def start_with_command(self, script, *flags):
        """Three replicas, whose hosts are the nodes 1 to 3."""
        command = self.scratch / "maintain"
        command.write_text(f'#!/bin/sh\ncd {self.scratch}\necho "$1" >>log\n{script}\n')
        command.chmod(0o755)
        self.start(3, f"--maintenance-command={command}", *flags)
        self.ctl("cluster settings --host-settle-seconds 0")
        for number in "123":
            self.ctl(f"node register {number} --vcpu 8 --memory-gib 8 --label blixard/replica={number}")

    def maintained(self):
        log = self.scratch / "log"
        return log.read_text().split() if log.exists() else []

    def test_operator_confirms_each_node(self):
        self.start(1)
        for node in "ab":
            self.ctl(f"node register {node} --vcpu 8 --memory-gib 8")
        self.ctl("vm create v --vcpu 1 --memory-gib 1")
        self.ctl("maintenance start --nodes ''", "invalid selector", code=2)
        self.ctl("maintenance start --all-nodes --dry-run", "maintain node a", "maintain node b")
        self.ctl("vm create pinned --vcpu 1 --memory-gib 1 --node b --local-disks")
        self.ctl("maintenance start --all-nodes --fallback stop --dry-run", "stop pinned on b")
        self.ctl("vm delete pinned")
        self.ctl("maintenance start --all-nodes --auto-confirm", "maintenance confirm a")
        self.ctl("node uncordon a", "must stay cordoned", code=1)
        self.ctl("maintenance confirm a --auto-confirm", "maintenance confirm b")
        self.ctl("maintenance confirm b --failed --message 'no disk'")
        self.ctl("maintenance status", "failed", "no disk", "finished nodes: a")
        self.assertEqual([node.traits.cordoned for node in self.client.list_nodes()], [False, True])
        self.ctl("maintenance start --all-nodes --skip-finished", "maintenance confirm b")
        self.ctl("maintenance confirm b", "succeeded, 1 of 1")
        self.assertEqual([node.traits.cordoned for node in self.client.list_nodes()], [False, False])
        self.ctl("maintenance start --all-nodes --skip-finished", "no rolling maintenance to continue", code=1)

    def test_refusal_is_described_for_every_reason(self):
        for reason in [*v1.Reason.values(), 99]:
            no_fit = v1.NoFit(nodes=1, filters=[{"name": "san", "nodes": 1, "reason": reason}])
            self.assertIn('"san"', _status._describe(no_fit))

    def test_parallel_maintenance_keeps_the_load_spread_and_needs_its_command(self):
        self.start(1)
        for node in "abcdefgh":
            self.ctl(f"node register {node} --vcpu 16 --memory-gib 64 --overcommit-vcpu 4")
        vms = [f"{node}{i}" for node in "abcd" for i in range(3)]
        for vm in vms:
            self.ctl(f"vm create {vm} --vcpu 4 --memory-gib 4 --node {vm[0]}")
        self.report("".join(f"{vm},4000\n" for vm in vms) * 12)
        self.ctl("cluster settings --load-aware-placement on --balancer-mode recommend")
        eventually(lambda: self.client.get_balancer().HasField("plan"))
        self.ctl("maintenance start --all-nodes --run-command --dry-run", "no maintenance-command", code=1)
        self.ctl("maintenance start --all-nodes --parallel 4 --auto-confirm")
        for node in "abcdefgh":
            self.ctl(f"maintenance confirm {node} --auto-confirm")
        self.assertEqual([node.name for node in self.client.list_node_loads() if node.above_threshold], [])

    def test_node_that_stays_overloaded_is_a_problem(self):
        self.start(1)
        for node in "ab":
            self.ctl(f"node register {node} --vcpu 8 --memory-gib 8 --overcommit-vcpu 4")
        self.ctl("vm place x y --vcpu 8 --memory-gib 1 --node a --local-disks")
        self.report("x,6000\ny,6000\n" * 12)
        self.ctl("cluster settings --balancer-mode apply")
        eventually(lambda: "pinned" in str(self.client.list_problems()))
        self.ctl("cluster problems", "Nodes that stay overloaded: 1", "a: its CPU demand", code=1)
        self.ctl("cluster balancer", "node a stays overloaded: its VMs are pinned")

    def test_changed_and_deleted_lifetimes_no_longer_count(self):
        self.start(1)
        place = "vm place --vcpu 4 --memory-gib 8 --policy lifetime_aware"
        for node, seconds in (("hour", 31536000), ("weeks", 1728000)):
            self.ctl(f"node register {node} --vcpu 32 --memory-gib 64")
            self.ctl(f"{place} on-{node} --node {node} --lifetime-s {seconds}")
        self.ctl(f"{place} new --lifetime-s 1900800 --dry-run", "hour")
        self.ctl(f"{place} mistake --node hour --lifetime-s 31536000")
        self.ctl("vm delete mistake")
        self.ctl("vm set on-hour --lifetime-s 3600")
        self.ctl(f"{place} new --lifetime-s 1900800", "weeks")

    def test_wrong_replica_label_and_wrong_column_are_refused(self):
        self.start(1)
        self.ctl("node register a --vcpu 8 --memory-gib 8 --label blixard/replica=01")
        self.ctl("maintenance start --all-nodes", "is not the ID of a replica", code=1)
        (self.scratch / "load.csv").write_text("name,cpu_milli,tennant\nv,1,shop\n")
        self.ctl(f"vm report-load {self.scratch}/load.csv", "only the columns", code=2)

    def test_command_runs_for_no_leaders_host_and_stops_at_a_failure(self):
        self.start_with_command('[ ! -e fail ] || { echo "no firmware" >&2; exit 3; }')
        self.ctl("maintenance start --all-nodes --parallel 3 --run-command")
        self.assertEqual(self.maintained(), ["1", "2", "3"])
        self.assertNotEqual(self.leader(), self.addresses[2])
        (self.scratch / "fail").touch()
        self.ctl("maintenance start --all-nodes --run-command", "no firmware", code=1)
        self.assertEqual(self.maintained(), ["1", "2", "3", "1"])

    def test_fence_does_not_count_on_a_replica_that_a_failed_fence_has_stopped(self):
        command = self.scratch / "fence"
        command.write_text(f'#!/bin/sh\ncd {self.scratch}\nmv "pid$1" "off$1" && kill -9 $(cat "off$1")\nexit 1\n')
        command.chmod(0o755)
        self.start_with_command("", f"--fence-command={command}")
        self.ctl("cluster settings --mass-failure-percent 100")
        leader = self.leader()
        with grpc.insecure_channel(leader) as channel:
            for number, address in enumerate(self.addresses, 1):
                if address != leader:
                    (self.scratch / f"pid{number}").write_text(str(self.replicas[address].pid))
                    join = v1.JoinNodeRequest(node=str(number))
                    channel.unary_unary("/blixard.v1.Nodes/JoinNode")(join.SerializeToString())
        self.ctl("cluster settings --lease-seconds 2")
        eventually(lambda: list(self.scratch.glob("off*")) and v1.Problem.FENCE_AWAITS_QUORUM in [
            each.kind for each in self.client.list_problems().problems])
        self.assertEqual(len(list(self.scratch.glob("off*"))), 1)

    def begin_shutdown(self, address: str) -> None:
        self.replicas[address].terminate()
        eventually(lambda: self.call(address, "Cluster/GetStatus", v1.GetStatusRequest(), v1.ReplicaStatus).read_error)

    def test_replica_that_is_shutting_down_holds_a_hand_over_and_a_fence(self) -> None:
        self.shutdown_delay_ms = 600_000
        self.start_with_command("", f"--fence-command={self.scratch}/maintain")
        self.begin_shutdown(self.addresses[2])
        eventually(lambda: self.leader() != self.addresses[2])
        self.ctl("maintenance start --all-nodes --run-command --no-wait")
        eventually(lambda: self.maintained() or "shutting down" in str(list(self.client.list_operations())))
        self.assertEqual(self.maintained(), [])
        self.call(self.leader(), "Nodes/JoinNode", v1.JoinNodeRequest(node="2"), v1.JoinNodeResponse)
        self.ctl("cluster settings --mass-failure-percent 100 --lease-seconds 2")
        eventually(lambda: self.maintained() or "FENCE_AWAITS_QUORUM" in str(self.client.list_problems()))
        self.assertEqual(self.maintained(), [])

    def test_leader_that_is_shutting_down_starts_no_command(self) -> None:
        self.shutdown_delay_ms = 600_000
        self.start(1, "--maintenance-command=/bin/false")
        self.ctl("node register a --vcpu 8 --memory-gib 8")
        self.begin_shutdown(self.addresses[0])
        self.ctl("maintenance start --all-nodes --run-command --no-wait")
        eventually(lambda: "the leader is shutting down" in str(list(self.client.list_operations())))

    def test_timeout_pauses_and_an_unhealthy_cluster_holds_the_next_host(self):
        self.start_with_command("exec sleep 60", "--maintenance-timeout-s=1")
        self.ctl("maintenance start --all-nodes --run-command", "outcome of the command is unknown", code=1)
        self.ctl("maintenance resume", "confirm first", code=1)
        self.kill(self.addresses[0])
        self.client.confirm_maintenance(node="1")
        self.ctl("maintenance resume --no-wait")
        [operation] = self.client.list_operations(kind=v1.Operation.MAINTAIN)
        eventually(lambda: "replica 1 is" in self.client.get_operation(id=operation.id).reason)
        self.ctl("maintenance cancel")
        self.assertEqual(self.maintained(), ["1"])
