"""A manifest of 100,000 VMs under a memory cap. It takes minutes with an unoptimized blixardctl."""
import json

from cluster import ClusterTest
from manifest_reading_test import VM, run


def manifest(release: str) -> str:
    return json.dumps({
        "nodes": [{"name": f"n{i}", "vcpu": 200, "memory": 400, "labels": {"zone": "north"}} for i in range(1000)],
        "vms": [{**VM, "name": f"v{i}", "labels": {"release": release}, "require": "zone"} for i in range(100_000)]})


class LargeManifestTest(ClusterTest):
    def test_100000_vms_are_created_and_updated_within_512_mib(self) -> None:
        self.start(1)
        for verb, release, code, count in (("diff", "1", 1, "created"), ("apply", "1", 0, "created"),
                                           ("diff", "2", 1, "updated"), ("apply", "2", 0, "updated"),
                                           ("diff", "2", 0, "unchanged")):
            done = run("--endpoints", self.addresses[0], "-o", "json", verb, "-f", "-", text=manifest(release),
                       cap_mib=512)
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertGreaterEqual(json.loads(done.stdout)[count], 100_000)
