"""blixardctl on several objects: names, selectors and listings."""
import json
import os
import tempfile
from unittest import mock

from cluster import ClusterTest


class BulkTest(ClusterTest):
    def setUp(self):
        self.start(1)
        for name, zone, vcpu in (("a", "north", 8), ("b", "north", 32), ("c" * 40, "south", 16)):
            self.ctl(f"node create {name} --vcpu {vcpu} --memory 64 --label zone={zone}")
        for name, app, tenant in (("w1", "web", "default"), ("w2", "web", "default"), ("d", "db", "default"),
                                  ("w1", "web", "blue")):
            self.ctl(f"vm create {name} --vcpu 1 --memory 1 --label app={app} --tenant {tenant} --node a")

    def names(self, command):
        return self.ctl(command + " -o name").split()

    def test_selector_acts_on_the_matching_nodes(self):
        self.ctl("node cordon -l zone=north --dry-run", "dry run: node cordon a\ndry run: node cordon b\n")
        self.assertEqual(self.names("node list --state cordoned"), [])
        self.ctl("node cordon -l zone=north")
        self.assertEqual(self.names("node list --state cordoned"), ["a", "b"])
        self.ctl("node uncordon a b")
        self.assertEqual(self.names("node list --state cordoned"), [])

    def test_selector_stays_within_one_tenant(self):
        self.ctl("vm delete -l app=web", "warning: ", "other tenants: blue (1)")
        self.assertCountEqual(self.names("vm list"), ["d", "blue/w1"])
        self.ctl("vm stop -l app=web", "other tenants: blue (1)", "no VM of tenant default", code=1)
        self.assertNotIn("warning", self.ctl("vm stop -l app=db"))

    def test_printed_names_keep_their_meaning_in_a_context_with_a_tenant(self):
        self.enterContext(mock.patch.dict(os.environ, XDG_CONFIG_HOME=self.enterContext(tempfile.TemporaryDirectory())))
        self.ctl("context add blue --tenant blue")
        self.ctl("--context blue node drain a --dry-run", "drain a", "default/w1", "blue/w1")
        self.ctl("--context blue vm set default/w1 --require zone=west", "warning: VM default/w1")
        self.ctl("vm stop w1")
        self.ctl("--context blue events --tenant default", "VM default/w1")
        self.ctl("--context blue vm delete " + " ".join(self.names("--context blue vm list --tenant default")))
        self.assertEqual(self.names("vm list"), ["blue/w1"])

    def test_a_printed_name_is_not_taken_for_a_flag_or_a_command(self):
        for name in ("-lapp", "list", "node"):
            self.ctl(f"vm create default/{name} --vcpu 1 --memory 1 --label odd=yes")
            self.ctl("vm delete " + " ".join(self.names("vm list -l odd")))
            self.assertEqual(len(self.names("vm list")), 4)

    def test_selector_that_matches_nothing_or_is_empty_changes_nothing(self):
        self.ctl("vm delete -l app=none", "no VM of tenant default matches", code=1)
        for selector in ("''", "' '", ","):
            self.ctl(f"vm delete -l {selector}", code=2)
        self.ctl("vm delete d -l app=web", code=2)
        self.ctl("vm delete", "name is required", code=2)
        self.assertEqual(len(self.names("vm list")), 4)

    def test_names_are_accepted_as_they_are_printed(self):
        self.ctl("vm set --label seen=yes " + " ".join(self.names("vm list")))
        self.assertEqual(len(self.names("vm list -l seen=yes")), 4)
        self.assertEqual(self.ctl("vm delete d default/d --dry-run").splitlines(), [
            "warning: this dry run cannot predict whether the cluster accepts vm delete", "dry run: vm delete d"])
        self.ctl("vm get blue/w1 --tenant red", "contradicts", code=2)

    def test_one_mistyped_name_changes_nothing(self):
        self.ctl("vm delete w1 typo w2", "typo", "nothing was changed", code=1)
        self.assertEqual(len(self.names("vm list")), 4)

    def test_a_refusal_does_not_stop_the_others(self):
        self.ctl("node remove a b", "node a: ", "1 of 2 failed", code=1)
        self.assertEqual(self.names("node list"), ["a", "c" * 40])

    def test_json_has_a_line_for_each_object(self):
        self.assertEqual(len([json.loads(line) for line in self.ctl("vm get w1 w2 -o json").splitlines()]), 2)

    def test_listings_filter_and_sort(self):
        self.ctl("vm stop d")
        self.ctl("vm confirm d")
        self.assertEqual(self.names("vm list --state stopped"), ["d"])
        self.assertEqual(self.names("vm list --tenant default --sort name --reverse"), ["w2", "w1", "d"])
        self.assertEqual(self.names("node ls --sort vms --reverse")[0], "a")
        self.ctl("vm list --node typo", "typo", "not found", code=1)
        self.ctl("vm list --group typo", "typo", code=1)

    def test_columns_fit_long_names_and_labels_are_shown_on_request(self):
        header, *rows = self.ctl("node list").splitlines()
        self.assertEqual({row.index("ready") for row in rows}, {header.index("state")})
        self.assertNotIn("north", "".join(rows))
        self.ctl("node list --show-labels", "zone=north")

    def test_aliases_and_conventional_commands(self):
        self.ctl("group create g --apart zone")
        self.ctl("group show g", "zone")
        self.ctl("group rm g")
        self.ctl("grup create g --apart zone", "grup", code=2)
        self.assertEqual(self.ctl("help vm create"), self.ctl("vm create --help"))
        self.assertEqual(self.ctl("version"), self.ctl("--version"))
