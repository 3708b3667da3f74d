"""The pages on placement and configuration print what they show."""
from lab import PageTest


class PlacementPagesTest(PageTest):
    def add_nodes(self, flags: str = "", **vcpus: int) -> None:
        for name, vcpu in vcpus.items():
            self.shell(f"blixardctl node register {name} --vcpu {vcpu} --memory 64 --label zone=north {flags}")

    def test_scheduler(self) -> None:
        self.open("scheduler.md")
        self.follow()

    def test_resources(self) -> None:
        self.open("resources.md")
        self.follow()

    def test_manifests(self) -> None:
        self.open("manifests.md")
        self.follow()

    def test_importing(self) -> None:
        self.open("importing.md")
        self.follow()

    def test_groups(self) -> None:
        self.open("groups.md")
        self.add_nodes(a=16, b=8)
        self.follow()

    def test_pools(self) -> None:
        self.open("pools.md")
        self.add_nodes("--disk 1000", a=16, b=16)
        self.shell("blixardctl vm create old --vcpu 2 --memory 4 --disk 300")
        self.follow()

    def test_blixardctl(self) -> None:
        self.open("blixardctl.md")
        self.add_nodes("--taint owner=db", a=16, b=16)
        self.shell("blixardctl vm create web-1 --vcpu 2 --memory 4 --tolerate owner")
        del self.environment["BLIXARD_ENDPOINTS"]  # it would override the context
        self.follow()

    def test_queue(self) -> None:
        self.open("queue.md")
        self.add_nodes(a=16)
        self.shell("blixardctl vm create job-1 --vcpu 12 --memory 32")
        self.follow()

    def test_balancing(self) -> None:
        self.open("balancing.md")
        self.add_nodes("--overcommit-vcpu 4", a=16, b=16, c=16)
        self.adopt(12, {"web-1": "a", "web-2": "a"})
        (self.directory / "load.csv").write_text("name,cpu_milli,memory_mib\n" + 288 * "web-1,10000,7168\n"
                                                 + 288 * "web-2,8000,6144\n")
        self.shell("blixardctl vm report-load load.csv")
        self.follow(until="--balancer-mode")
        self.shell("blixardctl vm delete web-1 web-2")
        self.follow(until="consolidate")
        self.shell("blixardctl cluster settings --balancer-mode off")
        self.adopt(2, {"app-1": "a", "app-2": "b", "app-3": "c"})
        self.follow()

    def adopt(self, vcpu: int, nodes: dict[str, str]) -> None:
        for vm, node in nodes.items():
            self.shell(f"blixardctl vm adopt {vm} --node {node} --vcpu {vcpu} --memory 8")
