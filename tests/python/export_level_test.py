"""blixardctl export at a feature level that still allows a rollback."""
import json

from cluster import ClusterTest
from fake_replica import relay

# The settings that the releases after 0.3.0, the first with manifests, have added, by feature level.
ADDED_KEYS = {6: {"guest_boot_seconds", "host_settle_seconds", "recovery_hold_seconds"}, 7: {"default_policy"}}


class ExportLevelTest(ClusterTest):
    def setUp(self) -> None:
        self.start(1)
        self.ctl("node register a --vcpu 8 --memory-gib 8")
        self.ctl("vm create placed --vcpu 1 --memory-gib 1 --policy manual --node a")

    def export(self, level: int) -> str:
        """Also checks that the export describes the cluster."""
        real = self.addresses
        with relay(real[0], level=level) as address:
            self.addresses = [address]
            text = self.ctl("export --output json")
        self.addresses = real
        self.ctl("diff -f -", stdin=text)
        return text

    def exported_keys(self, level: int) -> set[str]:
        exported = json.loads(self.export(level))
        return {key for each in (exported["settings"], *exported["nodes"], *exported["vms"]) for key in each}

    def test_only_settings_appear_with_their_level(self) -> None:
        self.ctl("apply -f -", stdin="vms: [{name: pending, vcpu: 8, memory: 1, node: a, wait: true}]")
        for level, added in ADDED_KEYS.items():
            with self.subTest(level=level):
                self.assertEqual(self.exported_keys(level) - self.exported_keys(level - 1), added)

    def test_manual_vm_applies_to_an_empty_cluster(self) -> None:
        exported = self.export(5)
        self.start(1)
        self.ctl("apply -f -", stdin=exported)
        self.assertEqual(self.client.get_vm(name="placed").node_name, "a")
