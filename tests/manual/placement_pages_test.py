"""The pages on placement print what they show."""
from lab import PageTest


class PlacementTest(PageTest):
    def test_scheduler(self) -> None:
        self.open("scheduler.md")
        self.follow()

    def test_resources(self) -> None:
        self.open("resources.md")
        self.follow()

    def test_groups(self) -> None:
        self.open("groups.md")
        self.follow()

    def test_pools(self) -> None:
        self.open("pools.md")
        self.follow()

    def test_updating(self) -> None:
        self.open("updating.md")
        self.follow()
