"""The dashboard's memory query, against a replica that tracks its allocations."""
import itertools
import os
from unittest import mock

from cluster import TINY, eventually
from dashboard_cluster import DashboardTest


class AllocationSitesTest(DashboardTest):
    def test_sites_are_off_by_default(self):
        self.start(1)
        memory = self.query("memory")["memory"]
        self.assertEqual(memory["tracking"], "NO_SITES")
        self.assertNotIn("sites", memory)

    def test_top_sites_are_sorted_and_symbolized(self):
        self.enterContext(mock.patch.dict(os.environ, BLIXARD_TRACK_ALLOCATION_SITES="sampled"))
        self.start(1)
        self.add_node("n", "z", "r")
        numbers = itertools.count()

        def allocate():
            self.client.place_vms(vms=[{"name": f"v{next(numbers)}", "resources": TINY} for _ in range(1000)])
            return self.query("memory")["memory"]
        # Sampling is random, so no fixed workload guarantees ten sites.
        eventually(lambda: len(allocate().get("sites", [])) >= 10)
        memory = allocate()
        self.assertEqual(memory["tracking"], "SAMPLED_SITES")
        sizes = [int(site["bytes"]) for site in memory["sites"]]
        self.assertEqual(len(sizes), 10)
        self.assertEqual(sizes, sorted(sizes, reverse=True))
        self.assertTrue(any("blixard::" in frame for site in memory["sites"] for frame in site["frames"]), memory)
