"""The pages on replicas print what they show. tests/integration/runbook_test.sh follows their procedures."""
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
