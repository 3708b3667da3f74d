"""Neither a restart nor a forced quorum takes the initial voters from a wrong list."""
import subprocess
from pathlib import Path
from typing import cast

from cluster import ClusterTest, eventually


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

    def first_directory(self) -> Path:
        words = cast(list[str], self.replicas[self.addresses[0]].args)
        return next(Path(word.partition("=")[2]) for word in words if word.startswith("--data-dir="))

    def recover_first(self, initial_voters: str, text: str, code: int = 0) -> None:
        for address in self.addresses:
            self.kill(address)
        self.ctl(f"wal recover-membership {self.first_directory()}/wal --voters 1 --i-accept-data-loss "
                 f"--initial-voters {initial_voters}", text, code=code)

    def test_forced_quorum_refuses_other_initial_voters(self) -> None:
        self.start(3)
        for wrong in ("1,2", "1", "1,2,4", "1,2,3,4"):
            self.recover_first(wrong, "began with [1,2,3]", code=2)
        self.recover_first("3,2,1", "voters=(1)")
        self.restart(self.addresses[0])
        self.ctl("node register a --vcpu 1 --memory 1")

    def test_forced_quorum_starts_from_the_snapshot_that_the_replica_will_use(self) -> None:
        self.start(3, "--snapshot-entries=2")
        eventually(lambda: list(self.first_directory().glob("snapshots/*.snapshot")))
        self.recover_first("1,2", "voters=(1)")
        self.restart(self.addresses[0])
        self.ctl("node register a --vcpu 1 --memory 1")
