"""What blixardctl adds to a refusal, by its reason."""
from cluster import LARGE, SMALL, ClusterTest


class RefusalAdviceTest(ClusterTest):
    def test_only_a_blocked_drain_suggests_a_fallback(self) -> None:
        self.start(1)
        self.client.register_node(name="a", capacity=LARGE)
        self.client.create_vm(name="v", resources=SMALL)
        self.assertNotIn("--fallback", self.ctl("node drain absent", code=1))
        for flags in "--dry-run", "":
            self.ctl(f"node drain a {flags}", "node drain a --fallback stop", code=1)

    def test_refused_removal_of_a_group_is_called_a_removal(self) -> None:
        self.start(1)
        self.client.create_group(name="g", rules=[{"kind": "APART"}])
        self.client.submit_vms(vms=[{"name": "v", "resources": SMALL, "needs": {"groups": ["g"]}}], wait=True)
        self.ctl("group remove g", 'cannot remove group "g"', code=1)
