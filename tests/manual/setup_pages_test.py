"""The pages on setting up and monitoring a cluster print what they show."""
from lab import PageTest


class SetupTest(PageTest):
    def test_setup(self) -> None:
        self.open("setup.md", replicas=3, varying=(r"replica \d is the leader",))
        self.follow()

    def test_monitoring(self) -> None:
        self.open("monitoring.md")
        self.shell("blixardctl node register a --vcpu 4 --memory-gib 16")
        self.follow()
