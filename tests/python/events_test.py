"""The history of events in the API, blixardctl, the dashboard and the log."""
import json
import tempfile
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

from blixard import errors, v1
from cluster import LARGE, SMALL, TINY, TOKENS, ClusterTest, eventually


class EventsTest(ClusterTest):
    def add_nodes(self):
        for name in "ab":
            self.client.register_node(name=name, capacity=LARGE)

    def connect_as(self, role):
        (self.files / role).write_text(TOKENS[role])
        return self.connect(tls_ca=self.ca, token_file=self.files / role)

    def test_move_is_shown_everywhere_and_survives_the_leader(self):
        log = self.enterContext(tempfile.NamedTemporaryFile("a"))
        self.start(3, log=log)
        self.add_nodes()
        self.client.create_vm(tenant="shop", name="v", resources=SMALL, node="a")
        self.assertEqual(list(self.client.list_events()), [])
        drain = self.client.drain_node(name="a")
        self.ctl("vm confirm shop/v")
        self.client.wait(drain)
        move = f"moved from a to b (drain, operation {drain.operation.id})"
        eventually(lambda: f"VM shop/v {move}" in Path(log.name).read_text())
        url = f"http://{self.http[self.leader()]}/dashboard/api/events?node=b"
        with build_opener(ProxyHandler({})).open(url) as response:
            self.assertEqual([event["object"]["kind"] for event in json.load(response)["events"]], ["MOVED"])

        eventually(lambda: self.client.get_operation(id=drain.operation.id).age_seconds >= 2)
        self.kill(self.leader())
        self.client.register_node(name="c", capacity=LARGE)
        self.assertGreaterEqual(self.client.get_operation(id=drain.operation.id).age_seconds, 2)
        for command in ("vm get shop/v", "events --vm shop/v", "events --node b --since 1h"):
            self.assertNotIn("drained", self.ctl(command, move))
        for command in ("node get a", "events --last 1"):
            self.assertNotIn(move, self.ctl(command, "drained"))
        for flags in ("--vm v", "--node c", "--until 1h", "--since 2999-01-01T00:00:00Z"):
            self.assertNotIn("drain", self.ctl(f"events {flags}"))
        for flags in ("--since yesterday", "--until=-1h", "--last 0", "--vm a/b/c", "--vm a/v --tenant b"):
            self.ctl(f"events {flags}", code=2)
        self.assertEqual(Path(log.name).read_text().count(move), 1)

    def test_node_does_not_inherit_the_events_of_a_namesake(self):
        self.start(1)
        self.add_nodes()
        self.client.wait(self.client.drain_node(name="a"))
        self.client.remove_node(name="a")
        self.client.register_node(name="a", capacity=LARGE)
        self.client.wait(self.client.fence_node(name="a"))
        self.assertNotIn("drained", self.ctl("node get a", "fenced (request"))
        self.ctl("events --node a", "drained", "fenced")

    def test_clean_stop_logs_the_last_events(self):
        log = self.enterContext(tempfile.NamedTemporaryFile("a"))
        self.start(1, log=log)
        self.add_nodes()
        self.client.create_vm(name="v", resources=SMALL, node="a")
        self.client.wait(self.client.fence_node(name="a"))
        eventually(lambda: "VM v moved from a to b" in Path(log.name).read_text())
        self.client.register_node(name="c", capacity=LARGE)
        self.client.wait(self.client.fence_node(name="b"))
        replica = self.replicas[self.addresses[0]]
        replica.terminate()
        replica.wait()
        self.assertEqual(Path(log.name).read_text().count("VM v moved from b to c"), 1)

    def test_tenant_sees_only_its_own(self):
        self.start_with_tls()
        self.add_nodes()
        for tenant in ("shop", "default"):
            self.client.create_vm(tenant=tenant, name=tenant, resources=SMALL, node="a")
        self.client.wait(self.client.fence_node(name="a"))
        for tenant, other in (("shop", "default"), ("default", "shop")):
            client = self.connect_as(f"tenant:{tenant}")
            self.assertEqual({event.vm for event in client.list_events(tenant=tenant, node="a")}, {tenant})
            self.assertEqual({event.vm for event in client.list_events()}, {tenant})
            self.assertRaises(errors.PermissionDeniedError, client.list_events, tenant=other)
        viewer = self.connect_as("viewer")
        self.assertEqual({event.vm for event in viewer.list_events()}, {"", "shop", "default"})

    def test_pages_have_every_event_once(self):
        self.start(1)
        self.add_nodes()
        self.ctl("cluster settings --recoveries-per-minute 1000")
        self.client.place_vms(vms=[{"name": f"v{i}", "resources": TINY, "node": "a"} for i in range(400)])
        self.client.wait(self.client.fence_node(name="a"))
        self.assertEqual([event.id for event in self.client.list_events()], list(range(1, 1202)))
        self.assertRaises(errors.InvalidArgumentError, self.client.list_events, last=1001)

    def test_remaining_time_falls_without_writes(self):
        self.start(1)
        self.add_nodes()
        slot = self.client.reserve_capacity(slot={"name": "r", "resources": SMALL}, count=1, seconds=3600)
        eventually(lambda: self.client.get_operation(id=slot.operation.id).remaining_seconds < 3599)

    def test_failing_fence_command(self):
        self.start(1, "--fence-command=/bin/false")
        self.add_nodes()
        self.ctl("cluster settings --lease-seconds 2")
        self.call(self.addresses[0], "Nodes/JoinNode", v1.JoinNodeRequest(node="a"), v1.JoinNodeResponse)
        eventually(lambda: v1.Problem.FAILED_FENCE in [each.kind for each in self.client.list_problems().problems])
        self.ctl("node get a", "fence error:", "fence failed (heartbeat): the command")
