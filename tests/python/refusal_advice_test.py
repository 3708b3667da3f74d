"""What blixardctl adds to a refusal, by its reason."""
from unittest import mock

import grpc
from cluster import LARGE, SMALL, ClusterTest
from fake_replica import fake_replica


class RefusalAdviceTest(ClusterTest):
    def test_level_that_is_too_low_names_the_members_that_hold_it(self) -> None:
        with mock.patch("cluster.eventually"):  # the level never rises
            self.start(1, "--hold-level")
        self.client.register_node(name="a", capacity=LARGE)
        self.ctl("--timeout 5 cluster settings --mac-prefix 0a:1b", "replica 1 sets --hold-level", code=3)
        self.assertNotIn("--hold-level", self.ctl("node get absent", code=1))

    def test_unknown_method_is_explained_even_without_a_message(self) -> None:
        with fake_replica(GetFeatureLevel=lambda _, call: call.abort(grpc.StatusCode.UNIMPLEMENTED, "")) as address:
            self.addresses = [address]
            self.ctl("export", "blixardctl: the replica does not support", "needs a newer blixardd", code=1)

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
