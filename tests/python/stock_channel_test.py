"""A plain gRPC channel with the settings of docs/calling.md."""
import json
import re
import signal
from pathlib import Path

import grpc

from blixard import v1
from cluster import ClusterTest, eventually

PAGE = Path("docs/calling.md").read_text()
OPTIONS = [(name, int(value)) for name, value in re.findall(r"`(grpc\.[\w.]+)=(\d+)`", PAGE)]
SERVICE_CONFIG = json.loads(PAGE.split("serviceConfig = `")[1].split("`")[0])


class StockChannelTest(ClusterTest):
    def open(self, *omitted: str) -> grpc.Channel:
        config = json.dumps({key: value for key, value in SERVICE_CONFIG.items() if key not in omitted})
        return self.enterContext(grpc.insecure_channel("ipv4:" + ",".join(self.addresses), [
            *OPTIONS, ("grpc.service_config", config), ("grpc.enable_http_proxy", 0)]))

    def test_watch_notices_a_replica_that_hangs(self) -> None:
        self.start(1)
        # gRPC's default waits 20 s for the answer to a ping.
        watch = self.open().unary_stream("/blixard.v1.Placement/Watch")(b"", timeout=28)
        next(watch)
        self.replicas[self.addresses[0]].send_signal(signal.SIGSTOP)
        self.assertRaises(grpc.RpcError, list, watch)
        self.assertEqual(watch.code(), grpc.StatusCode.UNAVAILABLE)

    def test_stale_read_without_a_quorum_needs_a_channel_without_the_health_check(self) -> None:
        request = v1.ListNodesRequest(consistency=v1.CONSISTENCY_STALE).SerializeToString()

        def reads(channel: grpc.Channel, timeout: float) -> bool:
            call = channel.unary_unary("/blixard.v1.Placement/ListNodes").future(request, timeout=timeout)
            return call.exception() is None
        self.start(3)
        checked = self.open()
        self.assertTrue(reads(checked, 60))
        for address in self.addresses[1:]:
            self.kill(address)
        eventually(lambda: not reads(checked, 1))
        self.assertTrue(reads(self.open(*re.findall(r"a channel without `(\w+)`", PAGE)), 10))
