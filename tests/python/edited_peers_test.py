"""A restart with another list of peers does not change the quorum."""
import subprocess
from typing import cast

from cluster import ClusterTest


class EditedPeersTest(ClusterTest):
    def restart(self, address: str, *dropped: str) -> None:
        words = [word for word in cast(list[str], self.replicas[address].args) if not word.startswith(dropped)]
        self.replicas[address] = self.enterContext(subprocess.Popen(words))
        self.addCleanup(self.replicas[address].kill)

    def test_replica_that_lists_only_itself_acknowledges_nothing_alone(self) -> None:
        self.start(3)
        for address in self.addresses:
            self.kill(address)
        self.restart(self.addresses[0], "--peer=2", "--peer=3")
        self.client.get_status()
        self.ctl("--timeout 3 node register a --vcpu 1 --memory 1", code=3)
        for address in self.addresses[1:]:
            self.restart(address)
        self.ctl("node register a --vcpu 1 --memory 1")
