"""The pages on hosts and their guests print what they show."""
import time

from lab import PageTest


class HostPagesTest(PageTest):
    def create(self, vm: str, flags: str = "") -> None:
        self.shell(f"blixardctl vm create {vm} --vcpu 2 --memory 4 --disk 20 --template debian --await {flags}")

    def test_agent(self) -> None:
        self.open("agent.md", hosts="rack1-a")
        self.follow()

    def test_maintenance(self) -> None:
        self.open("maintenance.md", hosts="a b", varying=(r"(?<=blocked, )\d",))
        self.create("web-1")
        self.create("db-1", "--pinned")
        self.shell("blixardctl cluster settings --host-settle-seconds 0")
        self.follow(until="operation wait")
        drain = self.wait_for("blixardctl operation list --all", r"(\d+) +drain a")[1]
        self.aliases["operation wait 3"] = f"operation wait {drain}"
        self.follow(until="confirm b")
        self.assertEqual(self.hypervisors["b"].running, set())
        self.follow()

    def test_host_failure(self) -> None:
        self.open("host_failure.md", hosts="a b c")
        self.create("web-1")
        self.power_off("a")
        time.sleep(30)  # saves polling; with a shorter lease, a busy machine could silence the other nodes
        self.follow()
        self.assertEqual(self.hypervisors["b"].running, {"1"})

    def test_events(self) -> None:
        self.open("events.md", hosts="a b")
        self.create("web-1")
        self.shell("blixardctl node drain a; blixardctl vm stop web-1 --await")
        self.follow()

    def test_disks(self) -> None:
        self.open("disks.md", hosts="a")
        self.create("db-1")
        self.follow()

    def test_backup(self) -> None:
        self.open("backup.md", hosts="a b c", varying=(r"\d+ bytes", r"index \d+"))
        for number, host in enumerate("abc", 1):
            self.create(f"web-{number}", f"--node {host}")
        self.shell("blixardctl vm stop web-1 --await")
        self.follow(until="cluster problems")
        self.shell("blixardctl vm start web-1 --await; blixardctl vm stop web-2 --await")
        self.restore("nightly.backup")
        self.follow()
        self.wait_for("blixardctl cluster problems", "no problems")

    def test_ownership(self) -> None:
        self.open("ownership.md", hosts="a")
        self.create("web-1")
        self.power_on("twin", node="a")
        self.follow()
