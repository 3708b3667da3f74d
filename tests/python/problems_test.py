"""The list of problems in the API, blixardctl, the metrics and the dashboard."""
import json
import os
import re
import subprocess
import tempfile
from urllib.request import ProxyHandler, build_opener

import grpc
from blixard import v1
from cluster import SMALL, ClusterTest, eventually


class ProblemsTest(ClusterTest):
    def setUp(self):
        self.start(1)
        self.ctl("node register a --vcpu 4 --memory 4 --label zone=x")
        self.ctl("node register b --vcpu 4 --memory 4 --label zone=y")

    def get(self, path):
        with build_opener(ProxyHandler({})).open(f"http://{self.http[self.addresses[0]]}/{path}") as response:
            return response.read().decode()

    def expect(self, kind, text):
        """Waits for a problem, and checks that everything reports it."""
        found = eventually(lambda: [problem for problem in self.client.list_problems().problems
                                    if problem.kind == v1.Problem.Kind.Value(kind)])[0]
        self.ctl("cluster problems", found.summary, text, code=1)
        eventually(lambda: f'blixard_problems{{kind="{kind.lower()}"}} {found.count}\n' in self.get("metrics"))
        self.assertIn(found.summary, json.dumps(json.loads(self.get("dashboard/api/overview"))["overview"]))
        self.ctl("cluster health", "see blixardctl cluster problems")

    def expect_none(self):
        eventually(lambda: not self.client.list_problems().problems)
        self.ctl("cluster problems", "no problems")
        eventually(lambda: not re.search(r"blixard_problems\S+ [1-9]", self.get("metrics")))

    def test_clone_that_differs_only_in_its_boot_id(self):
        codes = []

        def join(boot):
            try:
                request = v1.JoinNodeRequest(node="a", host_id="image", hardware_ids=[7], boot_id=boot)
                return self.call(self.addresses[0], "Nodes/JoinNode", request, v1.JoinNodeResponse).incarnation
            except grpc.RpcError as error:
                codes.append(error.code())
                return 0

        def is_refused():
            self.call(self.addresses[0], "Nodes/Heartbeat", heartbeat, v1.HeartbeatResponse)
            self.assertEqual(join(2), 0)
            return v1.Problem.CONTESTED_NODE in [each.kind for each in self.client.list_problems().problems]

        self.ctl("cluster settings --lease-seconds 16")
        self.client.create_vm(name="v", resources=SMALL, node="a")
        heartbeat = v1.HeartbeatRequest(node="a", incarnation=join(1))
        eventually(is_refused)
        self.assertEqual(codes.pop(), grpc.StatusCode.FAILED_PRECONDITION)
        self.assertEqual(set(codes), {grpc.StatusCode.ABORTED})
        self.expect("CONTESTED_NODE", "blixardctl node rebind a")
        self.ctl("node rebind a")
        self.assertNotEqual(join(2), 0)
        self.ctl("node get a", "host refused", "rebound")

    def test_unusable_template(self):
        def join(problem):
            host = {"templates": [{"name": "archive", "problem": problem, "storage_failed": bool(problem)},
                                  {"name": "draft", "problem": "invalid XML"}, {"name": "web"}]}
            self.call(self.addresses[0], "Nodes/JoinNode", v1.JoinNodeRequest(node="a", host=host), v1.JoinNodeResponse)

        join("its storage hangs")
        self.expect("UNUSABLE_TEMPLATE", "a: archive: its storage hangs\n")
        join("")
        self.expect_none()

    def test_changed_network_cards(self):
        def join(card):
            request = v1.JoinNodeRequest(request_id={"client_id": 8, "sequence": card}, node="a", host_id="machine",
                                         hardware_ids=[card], checks_owner=True)
            self.call(self.addresses[0], "Nodes/JoinNode", request, v1.JoinNodeResponse)

        self.client.create_vm(name="v", resources=SMALL, node="a")
        join(1)
        with self.assertRaisesRegex(grpc.RpcError, "network cards"):
            join(2)
        self.expect("CONTESTED_NODE", "cards have changed; if it is the same host, run blixardctl node rebind a")

    def test_overfull_node(self):
        self.expect_none()
        self.ctl("vm import -", stdin="name,node,vcpu,memory\nbig,a,4.5,5\n")
        self.expect("OVERFULL_NODE", "a: by 0.5 vCPU, 1024 MiB of memory")
        self.ctl("vm delete big")
        self.expect_none()

    def test_preemption_does_not_make_a_node_overfull(self):
        self.ctl("vm create job --vcpu 4 --memory 4 --require zone=x --priority=-1 --preemptible")
        self.ctl("vm create db --vcpu 4 --memory 4 --require zone=x --preempt")
        self.ctl("vm get job", "stopping")
        self.ctl("vm import -", stdin="name,node,vcpu,memory\nbig,b,5,1\n")
        self.expect("OVERFULL_NODE", "b: by 1 vCPU")
        self.assertNotIn("a: by", self.ctl("cluster problems", code=1))

    def test_overfull_extended_resource(self):
        self.ctl("node set a --resource fpga=2")
        self.ctl("vm create v --vcpu 1 --memory 1 --resource fpga=2")
        self.expect_none()
        self.ctl("node set a --resource fpga=1")
        self.expect("OVERFULL_NODE", "a: by 1 of fpga")

    def test_violated_rule(self):
        self.ctl("group add g --apart zone")
        for name in "vw":
            self.client.create_vm(name=name, resources=SMALL, needs={"groups": ["g"]})
        self.expect_none()
        self.ctl("node set b --label zone=x")
        self.expect("VIOLATED_GROUP", "g: 2 members in x, where 1 may be")

    def test_required_constraints(self):
        self.client.set_pool(name="net", selector={"expressions": [{"key": "zone", "values": ["y"]}]})
        self.ctl("vm create blue/v --vcpu 1 --memory 1 --require zone=x --prefer rack=1")
        self.ctl("vm create w --vcpu 1 --memory 1 --pool net")
        self.expect_none()
        self.ctl("vm set blue/v --require zone=y", "warning: VM blue/v: node a does not match")
        self.expect("MISPLACED_VM", "blue/v: node a does not match its selector for the label zone")
        self.ctl("node set a --label zone=y")
        self.expect_none()
        self.ctl("node set b --label zone=z", "warning: VM w: node b")
        self.expect("MISPLACED_VM", "w: node b does not reach its pool net")

    def test_command_warns_only_of_the_vms_that_it_misplaces(self):
        self.ctl("pool set net")
        for name in "uvw":
            self.ctl(f"vm create {name} --vcpu 0.1 --memory 0.125 --node a --require zone=x")
        self.ctl("vm create p --vcpu 0.1 --memory 0.125 --pool net")
        manifest = "vms: [{name: w, vcpu: 0.1, memory: 0.125, require: zone=y}]"
        for command, vm in (("pool set net --nodes zone=z", "p"), ("vm migrate u --to b --already-done", "u"),
                            ("vm adopt old --vcpu 1 --memory 1 --node b --require zone=x", "old"),
                            ("apply -f -", "w"), ("node set a --label zone=z", "v")):
            self.assertEqual(re.findall(r"warning: VM (\w+): node", self.ctl(command, stdin=manifest)), [vm], command)

    def test_warning_does_not_come_from_a_reused_list(self):
        least = {"vcpu_milli": 1, "memory_mib": 1}
        for batch in range(8):
            self.client.place_vms(vms=[{"name": f"v{batch}-{i}", "resources": least} for i in range(1000)])
        self.ctl("vm set v0-0 v0-1 --require zone=z", "warning: VM v0-0", "warning: VM v0-1")

    def test_paused_fencing_of_a_node(self):
        self.client.pause_fencing(node="a")
        self.expect("NODE_FENCING_PAUSED", "\n  a\n")
        self.assertRegex(self.ctl("node get a"), "fencing: +paused")
        self.client.pause_fencing()
        eventually(lambda: [each.Kind.Name(each.kind) for each in self.client.list_problems().problems]
                   == ["FENCING_PAUSED"])
        self.client.pause_fencing(resume=True)
        self.client.pause_fencing(node="a", resume=True)
        self.expect_none()

    def test_blocked_operation(self):
        self.ctl("vm create v --vcpu 1 --memory 1 --require zone=x")
        self.client.drain_node(name="a")
        self.expect("BLOCKED_OPERATION", "drain a: VM default/v")
        self.ctl("vm create blue/w --vcpu 1 --memory 1 --require zone=y")
        self.client.drain_node(name="b")
        eventually(lambda: self.client.list_problems().problems[0].count == 2)
        self.expect("BLOCKED_OPERATION", "drain b: VM blue/w")

    def test_exhausted_reserve(self):
        self.ctl("vm create v --vcpu 3 --memory 1 --node a")
        self.ctl("cluster settings --failover-reserve-percent 50")
        self.expect_none()
        self.ctl("node cordon b")
        self.expect("EXHAUSTED_RESERVE", "failover reserve")

    def test_silent_node(self):
        self.ctl("cluster settings --lease-seconds 2")
        self.call(self.addresses[0], "Nodes/JoinNode", v1.JoinNodeRequest(node="a"), v1.JoinNodeResponse)
        self.expect("SILENT_NODE", "\n  a: once its host is powered off, run blixardctl node fence a --incarnation 1\n")

    def test_fenced_node_says_what_its_recovery_waits_for(self):
        self.client.create_vm(name="v", resources=SMALL, node="a")
        self.ctl("vm migrate v --to b", "awaits confirmation")
        recovery = self.client.fence_node(name="a").operation
        eventually(lambda: self.client.get_operation(id=recovery.id).reason)
        self.expect("FENCED_NODE", f"a: recovery operation {recovery.id} is unfinished: VM default/v: waiting for")

    def test_node_that_has_not_reported_since_a_restore(self):
        address = self.addresses[0]
        self.ctl("cluster settings --lease-seconds 300")
        self.call(address, "Nodes/JoinNode", v1.JoinNodeRequest(node="a"), v1.JoinNodeResponse)
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.ctl(f"backup save {directory}/backup")
        self.kill(address)
        self.ctl(f"backup restore {directory}/backup --to {directory}/data --peer 1={address}")
        restored = self.enterContext(subprocess.Popen([
            os.environ["BLIXARDD"], "serve", "--id=1", f"--data-dir={directory}/data", f"--peer=1={address}",
            "--reuse-port", f"--http={self.http[address]}", "--log-level=error"]))
        self.addCleanup(restored.kill)
        self.expect("UNREPORTED_NODE", "\n  a\n")
        self.ctl("apply -f -", "since the restore", code=1, stdin="vms: [{name: v, vcpu: 1, memory: 1}]")
