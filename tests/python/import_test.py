"""Inventories that an import could misread."""
import tempfile

from cluster import ClusterTest

HOSTS = """Host,Datacenter,Cluster,in Maintenance Mode,# Cores,# Memory
core-1,East,Core,False,16,262144
core-2,East,Core,False,16,262144
edge-1,East,Edge,False,16,262144
west-1,West,Core,False,16,262144
"""
VMS = """VM,Powerstate,Template,CPUs,Memory,Datacenter,Cluster,Host
directory,poweredOn,False,4,16384,East,Core,core-1
gateway,poweredOn,False,8,65536,East,Edge,edge-1
mirror,poweredOn,False,8,65536,West,Core,west-1
"""
RULES = "VM,CPUs,Memory,Datacenter,Cluster,Host,Cluster rule(s),Cluster rule name(s)\n"


class ImportTest(ClusterTest):
    def setUp(self):
        self.start(1)

    def nodes(self):
        return {node.name: node for node in self.client.list_nodes()}

    def import_rules(self, rows, *expected):
        """Each row is a VM's name, datacenter, kinds of rules and names of rules."""
        hosts = {"East": "core-1", "West": "west-1"}
        text = "".join(f"{vm},1,1024,{datacenter},Core,{hosts[datacenter]},{kinds},{names}\n"
                       for vm, datacenter, kinds, names in rows)
        return self.ctl("vm import - --format rvtools", *expected, stdin=RULES + text)

    def groups_by_vm(self):
        return {vm.name: list(vm.needs.groups) for vm in self.client.list_vms()}

    def test_vm_stays_in_its_vsphere_cluster(self):
        self.ctl("node import -", "detected --format rvtools", stdin=HOSTS)
        self.ctl("vm import - --format rvtools", "3 created", stdin=VMS)
        self.ctl("node drain core-1 --dry-run", "core-2")
        self.assertNotIn("may move", self.ctl("vm import - --format rvtools", "3 unchanged", stdin=VMS))

    def test_repeated_import_warns_about_vms_that_may_leave_their_cluster(self):
        self.ctl("node import - --format rvtools", stdin=HOSTS)
        self.ctl("vm import - --format rvtools --any-cluster", stdin=VMS)
        self.ctl("vm import - --format rvtools", "may move to another cluster", "cluster=Edge", stdin=VMS)
        self.assertFalse(self.client.get_vm(name="gateway").needs.required)

    def test_vm_of_a_standalone_host_stays_out_of_clusters(self):
        self.ctl("node import - --format rvtools", stdin=HOSTS + "lab,East,,False,16,262144\n")
        text = VMS + "sandbox,poweredOn,False,1,1024,East,,lab\n"
        self.ctl("vm import - --format rvtools", "4 created", stdin=text)
        self.ctl("node drain lab --dry-run", "label selector mismatch", code=1)
        self.assertNotIn("may move", self.ctl("vm import - --format rvtools", stdin=text))
        self.ctl("vm set sandbox --remove-require cluster")
        self.ctl("vm import - --format rvtools", "--require '!cluster'", stdin=text)

    def test_rules_of_clusters_with_one_name_stay_separate(self):
        self.ctl("node import - --format rvtools", stdin=HOSTS)
        text = RULES + ("a,1,1024,East,Core,core-1,Affinity,pair\nb,1,1024,West,Core,west-1,Affinity,pair\n"
                        "c,1,1024,East,Core,core-1,Affinity,own\n")
        self.ctl("vm import - --format rvtools", "3 created", stdin=text)
        self.assertEqual([group.name for group in self.client.list_groups()],
                         ["Core.own", "East.Core.pair", "West.Core.pair"])

    def test_rules_of_separate_files_stay_separate(self):
        self.ctl("node import - --format rvtools", stdin=HOSTS)
        east = [("a", "East", "Anti Affinity", "pair"), ("b", "East", "Affinity", "same")]
        west = [("c", "West", "Affinity", "pair"), ("d", "West", "Affinity", "same")]
        self.import_rules(east)
        self.import_rules(west)
        self.import_rules(west + east, "4 unchanged")
        self.import_rules([("e", "West", "Affinity", "same"), ("f", "East", "Affinity", "same")])
        self.assertEqual(self.groups_by_vm(), {"a": ["Core.pair"], "b": ["Core.same"], "c": ["West.Core.pair"],
                                               "d": ["West.Core.same"], "e": ["West.Core.same"], "f": ["Core.same"]})

    def test_part_of_a_file_finds_the_groups_of_the_whole(self):
        self.ctl("node import - --format rvtools", stdin=HOSTS)
        rows = [("a", "East", "Affinity", "pair"), ("b", "West", "Affinity", "pair")]
        self.import_rules(rows)
        self.import_rules(rows[:1], "1 unchanged")
        self.import_rules([("c", "East", "Affinity", "pair")])
        self.assertEqual(self.groups_by_vm()["c"], ["East.Core.pair"])

    def test_rules_whose_names_collide_stay_separate(self):
        self.ctl("node import - --format rvtools", stdin=HOSTS)
        rows = [("a", "East", "Affinity", "db rule"), ("b", "East", "Affinity", "db-rule"),
                ("c", "East", "Affinity;Affinity", "db rule;db-rule")]
        self.assertNotIn("another rule", self.import_rules(rows))
        groups = self.groups_by_vm()
        self.assertNotEqual(groups["a"], groups["b"])
        self.assertCountEqual(groups["c"], groups["a"] + groups["b"])
        self.import_rules(rows[::-1], "3 unchanged")
        for row in rows:
            self.import_rules([row], "1 unchanged")

    def test_rule_does_not_join_a_group_of_the_opposite_kind(self):
        self.ctl("node import - --format rvtools", stdin=HOSTS)
        self.ctl("group add Core.pair --apart node")
        self.import_rules([("a", "East", "Affinity", "pair"), ("b", "East", "Affinity", "pair")])
        self.assertEqual(list(self.client.list_violations()), [])
        self.assertRegex(self.groups_by_vm()["a"][0], r"^Core\.pair-[0-9a-f]{8}$")

    def test_import_names_the_vms_that_an_earlier_one_put_in_the_wrong_group(self):
        self.ctl("node import - --format rvtools", stdin=HOSTS)
        self.import_rules([("a", "East", "Affinity", "pair"), ("b", "West", "", "")])
        self.client.patch_vm(name="b", groups=["Core.pair"])
        self.import_rules([("a", "East", "Affinity", "pair"), ("b", "West", "Affinity", "pair")],
                          "1 updated", "group Core.pair, which belongs to another rule", ": b\n")
        self.assertEqual(self.groups_by_vm(), {"a": ["Core.pair"], "b": ["Core.pair", "West.Core.pair"]})

    def test_blocked_drain_says_what_the_hosts_of_the_cluster_lack(self):
        self.ctl("node import - --format rvtools", stdin=HOSTS)
        self.ctl("vm import - --format rvtools",
                 stdin=RULES + "".join(f"v{i},1,1024,East,Core,core-{i},Anti Affinity,apart\n" for i in (1, 2)))
        self.ctl("node drain core-1 --dry-run", "group rule violation", code=1)

    def test_a_column_has_one_unit(self):
        self.ctl("node import -", "MiB", code=2, stdin="name,vcpu,memory\na,8,16384\nb,32,262144\n")
        text = "name,vcpu,memory,disk\na,8,16384,102400\n"
        flags = "--column 'memory=memory:UNIT' --column 'disk=disk:UNIT'"
        self.ctl("node import -", flags, code=2, stdin=text)
        self.assertEqual(self.nodes(), {})
        self.ctl("node import - " + flags.replace("UNIT", "MiB"), "1 created", stdin=text)
        self.assertEqual(self.nodes()["a"].capacity.disk_gib, 100)

    def test_row_in_another_encoding_changes_nothing(self) -> None:
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write("name,vcpu,memory,datacenter\na,8,16,München\n".encode())
            self.ctl(f"node import {file.name}", "1 created")
            before = self.nodes()
            file.write("b,8,16,München\n".encode("cp1252"))
            self.ctl(f"node import {file.name}", f"{file.name}:3: not UTF-8", code=2)
        self.assertEqual(self.nodes(), before)

    def test_label_lists_are_split_or_refused(self):
        cells = ["note=don't move,zone=b", '{"zone":"b","ssd":"true"}', "zone=b;ssd=true", "ssd='a, b', zone='b'",
                 "{'zone': 'b', 'note': 'it's'}", "ssd=true zone=b"]
        rows = "".join('n%d,8,16,"%s"\n' % (i, cell.replace('"', '""')) for i, cell in enumerate(cells))
        self.ctl("node import -", "5 created", "1 failed", code=1, stdin="name,vcpu,memory,labels\n" + rows)
        self.assertEqual([(node.traits.labels["zone"], len(node.traits.labels)) for node in self.nodes().values()],
                         [("b", 2)] * 5)

    def test_subtotals_and_comments_are_no_hosts(self):
        self.ctl("node import -", "commented out",
                 stdin="name,vcpu,memory\na,8,16\ntotal-1,8,16\nRack 1 Total,16,32\n#retired,8,16\n")
        self.assertEqual(list(self.nodes()), ["a", "total-1"])

    def test_numbered_host_is_no_comment(self):
        self.ctl("node import -", "commented out",
                 stdin="name,vcpu,memory\n#7,8,16\n#8b left,9,16\n#2 more are ordered,,\n#10.0.0.7,10,16\n")
        self.assertEqual(sorted(node.capacity.vcpu_milli for node in self.nodes().values()), [8000, 9000])

    def test_item_without_a_node_does_not_resize_a_namesake_with_a_template(self) -> None:
        self.ctl("node register a --vcpu 16 --memory-gib 64")
        self.ctl("vm create db --vcpu 4 --memory-gib 8 --template t")
        self.ctl("vm create old --vcpu 4 --memory-gib 8 --stopped")
        self.ctl("vm import - --keep-stopped", "has a template: db",
                 stdin="name,vcpu,memory,node,state\ndb,1,1,,stopped\nold,1,1,,stopped\n")
        self.assertEqual({vm.name: vm.resources.memory_mib for vm in self.client.list_vms()}, {"db": 8192, "old": 1024})

    def test_yaml_is_read(self):
        self.ctl("node import -", "detected --format kubectl", stdin="""apiVersion: v1
kind: List
items:
- kind: Node
  metadata: {name: a, labels: {release: 1.10}}
  spec: {unschedulable: true}
  status: {allocatable: {cpu: 8, memory: 16Gi}}
""")
        node = self.nodes()["a"]
        self.assertEqual((node.capacity.memory_mib, node.traits.labels["release"]), (16384, "1.10"))
        self.assertEqual(self.ctl("node list --state cordoned -o name"), "a\n")

    def test_offline_proxmox_node_without_a_size_is_skipped(self):
        self.ctl("node import - --format proxmox", "1 created", "down and have no size", stdin="""[
{"type": "node", "node": "a", "status": "online", "maxcpu": 8, "maxmem": 17179869184},
{"type": "node", "node": "b", "status": "offline"}]""")
