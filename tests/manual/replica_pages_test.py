"""The pages on replicas print what they show. tests/integration/runbook_test.sh follows their procedures."""
from cluster import LARGE, SMALL
from lab import PageTest

LEADER = (r"\d(?= is the leader)", r"(?<=leader )\d")


class ReplicaPagesTest(PageTest):
    def test_operating(self) -> None:
        self.open("operating.md", replicas=3, varying=LEADER)
        self.follow()

    def test_runbook(self) -> None:
        self.open("runbook.md", replicas=3, varying=LEADER)
        self.kill(self.addresses[1])
        self.follow()

    def test_backup(self) -> None:
        self.open("backup.md", varying=(r"\d+ bytes", r"index \d+"))
        for name in "abc":
            self.client.register_node(name=name, capacity=LARGE)
            self.client.create_vm(name=name, resources=SMALL)
        self.follow()
