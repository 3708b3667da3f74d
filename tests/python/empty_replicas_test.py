"""Two of three replicas start on empty directories, while the third is down."""
import subprocess
import tempfile
from unittest import mock

import grpc
from cluster import LARGE, ClusterTest, eventually

from blixard import v1

WAIT = "has an empty data directory and waits for the initial voters [3]"


class EmptyReplicasTest(ClusterTest):
    def restart(self, address: str, command: list[str]) -> None:
        self.kill(address)
        self.replicas[address] = self.enterContext(subprocess.Popen(command))
        self.addCleanup(self.replicas[address].kill)

    def awaited_by(self, address: str) -> list[int]:
        try:
            status = self.call(address, "Cluster/GetStatus", v1.GetStatusRequest(), v1.ReplicaStatus)
        except grpc.RpcError:
            return []
        return list(status.awaited_founders)

    def test_they_found_no_second_cluster_and_name_the_missing_voter(self) -> None:
        self.start(3)
        self.client.register_node(name="a", capacity=LARGE)
        commands = {address: list(process.args) for address, process in self.replicas.items()}
        for address in self.addresses:
            self.kill(address)
        for address in self.addresses[:2]:
            empty = f"--data-dir={self.enterContext(tempfile.TemporaryDirectory())}"
            self.restart(address, [empty if word.startswith("--data-dir") else word for word in commands[address]])
        eventually(lambda: all(self.awaited_by(address) == [3] for address in self.addresses[:2]))

        self.assertNotIn("quorum of voters", self.ctl("cluster health", WAIT, code=1))
        with mock.patch.object(self, "addresses", self.addresses[:2]):  # the error names only the last attempt
            self.ctl("--timeout=8 vm delete v", "waits for the initial voters", code=3)
        with self.assertRaisesRegex(grpc.RpcError, "waits for the initial voters"):
            self.call(self.addresses[0], "Placement/DeleteVm", v1.DeleteVmRequest(name="v"), v1.DeleteVmResponse)

        for address, command in commands.items():
            self.restart(address, command)
        self.assertEqual([node.name for node in self.connect().list_nodes()], ["a"])
