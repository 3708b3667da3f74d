"""The programs of the clients' pages boot a guest and delete it."""
import sys
from pathlib import Path

from cluster import eventually
from lab import PageTest


class ClientPagesTest(PageTest):
    def boot_and_delete(self, page: str) -> None:
        self.open(page, hosts="a")
        (self.directory / "python3").symlink_to(sys.executable)
        (self.directory / "rpc").mkdir()
        (self.directory / "rpc/proto").symlink_to(Path("rpc/proto").absolute())
        self.environment.update(PYTHONPATH=str(Path("python/src").absolute()), PYTHONDONTWRITEBYTECODE="1")
        self.follow()
        self.assertFalse(list(self.client.list_vms()))
        eventually(lambda: not self.hypervisors["a"].running)

    def test_python(self) -> None:
        self.boot_and_delete("python.md")

    def test_calling(self) -> None:
        self.boot_and_delete("calling.md")
