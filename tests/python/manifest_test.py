"""blixardctl apply, diff and export."""
import json
import os
import re
import subprocess
from pathlib import Path
from unittest import mock

from blixard import v1
from cluster import SMALL, TOKENS, ClusterTest, eventually

NODES = "nodes: [{name: a, vcpu: 16, memory: 64}, {name: b, vcpu: 16, memory: 64}]\n"
EVERY_KEY = """
settings: {lease_seconds: 41, failover_reserve_percent: 5, balancer_mode: recommend, mac_prefix: 0x0a1b}
nodes:
  - name: a
    vcpu: 32
    memory: 128
    disk: 1TiB
    reserved: {vcpu: 2, memory: 512MiB}
    overcommit: {vcpu: 4, memory: 1.25}
    labels: {zone: north, note: "a: b # c", empty: "", "on": "null"}
    taints: [db=yes:NoSchedule]
    reserved_for: [shop]
    numa_cells: 2
    gpus: ["T4:2"]
    gpu_cells: [0, 1]
    resources: [licence=4]
    cell_resources: ["hugepages-2Mi=4096,4096"]
  - {name: b, disk: unknown, vcpu: 12, memory: 48, cells: [{vcpu: 8, memory: 32}, {vcpu: 4, memory: 16}]}
pools:
  - {name: ceph, nodes: [zone], capacity: 1000, overcommit: 1.5}
  - {name: vlan}
tenants:
  - {name: shop, max_priority: 7, max_pending: 3, quota: {vms: 9, vcpu: 20.5, memory: 99, disk: 500, gpus: 1.5}}
groups:
  - {name: g, tenant: shop, max_unavailable: 1, rules: [{apart: node}, {spread: zone, max_skew: 2, preferred: true}]}
vms:
  - name: v
    tenant: shop
    vcpu: 1.5
    memory: 2
    disk: 10
    labels: {app: web}
    require: ["zone in (north,south)"]
    prefer: [{selector: ssd, weight: 5}]
    tolerate: [db=yes]
    groups: [g]
    resources: [licence=1]
    gpus: 1
    gpu_models: [T4]
    gpu_locality: required
    numa_cells: 1
    huge_pages: 2MiB
    pools: [vlan]
    storage_pool: ceph
    priority: 3
    preemptible: true
    pinned: true
    restart_without_fence: true
    eviction: stop
"""
NAMED = "name: default\n"


def vms(*names, rest=""):
    return "vms:\n" + "".join(f"  - {{name: {name}, vcpu: 1, memory: 1, {rest}}}\n" for name in names)


class ManifestTest(ClusterTest):
    def setUp(self):
        self.start(1)

    def apply(self, text, *texts, flags="", code=0):
        return self.ctl(f"apply -f - {flags}", *texts, code=code, stdin=text)

    def join(self, node):
        host = {"capabilities": v1.HostStatus.Capability.values()[1:],
                "templates": [{"name": "debian", "prepares": True}]}
        request = v1.JoinNodeRequest(node=node, host=host)
        return self.call(self.addresses[0], "Nodes/JoinNode", request, v1.JoinNodeResponse).incarnation

    def position(self):
        return self.client.list_vms().applied_index

    def names(self):
        return sorted(vm.name for vm in self.client.list_vms())

    def test_example_of_the_manual_is_applied_once(self):
        text = re.search(r"```yaml\n(.*?)```", Path("docs/manifests.md").read_text(), re.DOTALL)[1]
        empty = self.position()
        self.ctl("diff -f -", "create VM shop/web-2", "differs", code=1, stdin=text)
        self.apply(text, "dry run", flags="--dry-run")
        self.assertEqual(self.position(), empty)
        self.apply(text, "6 created, 2 updated")
        self.assertEqual({vm.node_name for vm in self.client.list_vms()}, {"rack1-a", "rack2-a"})
        applied = self.position()
        self.apply(text, "0 created, 0 updated, 8 unchanged")
        self.ctl("diff -f -", stdin=text)
        self.assertEqual(self.position(), applied)

    def test_export_recreates_every_attribute_in_another_cluster(self):
        self.apply(EVERY_KEY)
        self.apply(EVERY_KEY, "0 created, 0 updated")
        exports = [self.ctl("export"), self.ctl("export -o json")]
        for key in set(re.findall(r"(\w+): ", EVERY_KEY)) - {"a", "cells"}:
            self.assertIn(f'"{key}"', exports[1])
        for text in exports:
            self.start(1)
            self.apply(text)
            self.assertEqual(self.ctl("export"), exports[0])
            self.ctl("diff -f -", stdin=EVERY_KEY)

    def test_dropped_attributes_are_removed(self):
        self.apply(NAMED + EVERY_KEY)
        bare = NAMED + """
settings: {lease_seconds: 40}
nodes: [{name: a, vcpu: 32, memory: 128, disk: 1TiB, labels: {zone: north}, numa_cells: 2, gpus: ["T4:2"],
         reserved_for: [],
         gpu_cells: [0, 1], resources: [licence=4], cell_resources: ["hugepages-2Mi=4096,4096"]}]
pools: [{name: ceph}]
tenants: [{name: shop}]
groups: [{name: g, tenant: shop, rules: {together: node}}]
vms: [{name: v, tenant: shop, vcpu: 1, memory: 2, disk: 10, numa_cells: 1}]
"""
        self.apply(bare, "0 created, 6 updated")
        self.apply(bare, "0 created, 0 updated")
        exported = self.ctl("export")
        for key in ("taints", "reserved", "quota", "max_priority", "max_unavailable", "require", "prefer", "tolerate",
                    "pinned", "app:", "ssd", ": 41"):
            self.assertNotIn(key, exported)
        self.assertEqual(self.client.get_vm(name="v", tenant="shop").needs.storage_pool, "ceph")

    def test_omitted_settings_are_kept_and_named(self):
        self.apply("name: site\nsettings: {balancer_mode: apply, migration_timeout_seconds: 14400}")
        said = self.apply("name: web\nsettings: {lease_seconds: 15}", "1 updated", "kept balancer_mode at apply",
                          "kept migration_timeout_seconds at 14400")
        self.assertEqual(said.count("kept"), 2, said)
        settings = self.client.get_settings().settings
        self.assertEqual((settings.lease_seconds, settings.migration_timeout_seconds, settings.balancer_mode,
                          settings.load_aware_placement), (15, 14400, settings.APPLY, True))
        self.ctl("diff -f -", stdin="settings: {}")
        self.assertNotIn("kept", self.apply("settings: {balancer_mode: off, migration_timeout_seconds: 1800, "
                                            "lease_seconds: 40}", "1 updated"))
        self.assertFalse(self.client.get_settings().settings.load_aware_placement)

    def test_omitted_reserved_for_is_kept_and_named(self):
        node = "nodes: [{name: a, vcpu: %d, memory: 8, %s}]"
        self.apply(node % (8, ""))
        self.ctl("node set a --reserved-for red")
        for text, updated in (node % (8, ""), 0), (node % (9, ""), 1), (node % (9, "reserved_for: null"), 0):
            self.apply(text, "kept reserved_for at red", f"{updated} updated")
            self.assertEqual(self.client.get_node(name="a").traits.tenants, ["red"])
        self.assertNotIn("kept", self.apply(node % (9, "reserved_for: []"), "1 updated"))
        self.assertEqual(self.client.get_node(name="a").traits.tenants, [])

    def test_placement_cordons_and_reported_hardware_are_kept(self):
        self.apply(NODES + vms("v"))
        node = self.client.get_vm(name="v").node_name
        self.ctl(f"node cordon {node}")
        self.client.register_node(name="h", capacity=SMALL)
        self.join("h")
        self.apply(NODES.replace("64}", "64, labels: {x: y}}").replace("]", ", {name: h, vcpu: 9, labels: {x: y}}]")
                   + vms("v", rest="labels: {x: y}"), "4 updated", "kept the hardware that the agent reports")
        self.assertEqual(self.client.get_vm(name="v").node_name, node)
        self.assertEqual(self.ctl("node list --state cordoned -o name"), node + "\n")
        self.assertEqual(self.client.get_node(name="h").capacity.vcpu_milli, 1000)

    def test_unquoted_values_stay_text(self):
        labels = {"a": "no", "b": "007", "c": "1.10", "d": "0x1F", "e": "1e3", "f": "2026-01-02"}
        self.apply(NODES + vms("007", rest="labels: " + json.dumps(labels).replace('"', "")))
        self.assertEqual(dict(self.client.get_vm(name="007").labels), labels | {"apply/manifest": "default"})
        self.ctl("diff -f -", stdin=self.ctl("export"))

    def test_an_error_anywhere_names_its_line_and_changes_nothing(self):
        before = self.position()
        for line, message in [
            ("{name: w, vcpu: 1, memory: 1, colour: red}", 'unknown key "colour"'),
            ("{name: w, vcpu: many, memory: 1}", "want a number"),
            ("{name: w, vcpu: 1}", "memory: is required"),
            ("{name: v, vcpu: 1, memory: 1}", "defined twice"),
            ("{name: w, name: x}", "repeated"),
            ("{name: 'a b', vcpu: 1, memory: 1}", "name"),
            ("{name: w, vcpu: 1, memory: 1, groups: [none]}", "neither in the file nor in the cluster"),
            ("{name: w, vcpu: 1, memory: 1, storage_pool: none}", "neither in the file nor in the cluster"),
            ("{name: w, vcpu: 1, memory: 1, require: 'zone in (a'}", "require"),
            ("{name: w, vcpu: 1, memory: 1, policy: none}", "policy"),
            ("{name: w, vcpu: 1, memory: 1, labels: {apply/manifest: x}}", "is set by apply"),
            ("{name: w, vcpu: 1, memory: 1, require: !gpu }", "in quotes"),
            ("*nothing", "unknown alias"),
            ("{name: w]", "invalid YAML"),
        ]:
            with self.subTest(line):
                self.apply(NODES + vms("v") + f"  - {line}\n", ":4: ", message, code=2)
        self.apply(NODES + "settings: {failover_reserve_percent: 99}\n", ":2: ", code=2)
        self.assertEqual(self.position(), before)

    def test_nesting_and_aliases_are_limited(self):
        self.apply("x-a: " + "[" * 1_000_000, "64 levels", code=2)
        bomb = "x-0: &a0 x\n" + "".join(f"x-{i}: &a{i} [{f'*a{i - 1},' * 9}]\n" for i in range(1, 30))
        self.apply(bomb, "counting each use of an alias", code=2)

    def test_a_vm_that_does_not_fit_fails_alone_and_prevents_pruning(self):
        self.apply(NODES + vms("old"))
        self.apply(NAMED + NODES + vms("v") + "  - {name: huge, vcpu: 99, memory: 1}\n", "huge", "insufficient vCPU",
                   "not attempted after the failure: delete VM old", "vcpu: 99 (fails)\n", "vcpu: 1\n",
                   flags="--prune --yes", code=1)
        self.assertEqual(self.names(), ["old", "v"])

    def test_prune_deletes_only_what_the_same_manifest_has_created(self):
        self.apply(NODES + vms("kept", "dropped", "moved"))
        self.client.create_vm(name="manual", resources=SMALL)
        self.apply(vms("manual", rest="labels: {x: y}"), "1 updated")
        self.apply("name: other\n" + vms("foreign", "moved"), "taken over from the manifest default")
        everything = self.names()
        self.apply(NODES + vms("kept"))
        self.apply(NAMED + NODES + vms("kept"), "delete VM dropped", "only with --yes", flags="--prune", code=1)
        for empty in ("", "# nothing\n", "vms: []\n", "settings: {}\n", NAMED, NODES, NAMED + NODES + "vms:\n"):
            self.apply(empty, "refuses", flags="--prune --yes", code=2)
        self.apply(NAMED + NODES, "/dev/null:1: the file is empty", flags="-f /dev/null --prune --yes", code=2)
        self.assertEqual(self.names(), everything)
        self.apply(NAMED + NODES + vms("kept"), "1 deleted", flags="--prune --yes")
        self.assertEqual(self.names(), ["foreign", "kept", "manual", "moved"])

    def test_manifest_name_belongs_to_its_tenant(self):
        self.apply(NODES)
        self.apply("name: app\n" + vms("v"), flags="--tenant shop")
        self.apply("name: app\n" + vms("w"), flags="--prune --yes")
        self.assertEqual(sorted(self.names()), ["v", "w"])
        self.apply("name: app\n" + vms("x"), "delete VM shop/v", flags="--tenant shop --prune --yes")

    def test_tenant_restricts_the_manifest_to_its_own_objects(self):
        position = self.position()
        for text in (NODES, "settings: {lease_seconds: 41}", "pools: [{name: p}]", "tenants: [{name: shop}]",
                     "groups: [{name: g, rules: {apart: node}}]"):
            self.apply(text, ":1:", "tenant shop", flags="--tenant shop", code=2)
        self.assertEqual(self.position(), position)

    def test_no_vm_starts_while_it_may_run_as_an_unknown_guest(self):
        self.apply(NODES + vms("lost"))
        self.client.delete_vm(name="lost")
        report = v1.ReportGuestsRequest(node="a", incarnation=self.join("a"), sequence=1, complete=True,
                                        unknown_vms=[1])
        self.call(self.addresses[0], "Nodes/ReportGuests", report, v1.ReportGuestsResponse)
        self.ctl("cluster problems", "unknown guests", "a: VM IDs 1", code=1)
        text = vms("lost", rest="template: debian")
        self.apply(text, "unknown guests", "vm adopt", code=1)
        self.apply(text, "create VM lost", "would refuse", "unknown guests", "vm adopt", ": lost\n", flags="--dry-run",
                   code=1)
        self.assertEqual(self.names(), [])
        self.apply(vms("idle", rest="stopped: true"), "1 created")
        self.ctl("vm adopt lost --node a --vcpu 1 --memory 1 --template debian --id 1")
        eventually(lambda: not self.client.list_problems().problems)
        self.apply(text + "  - {name: new, vcpu: 1, memory: 1}\n", "1 created, 0 updated", "kept keep_disks")

    def test_exported_vm_with_a_template_is_created_stopped(self):
        self.apply(NODES)
        self.join("a")
        self.apply(vms("v", rest="template: debian, restart_policy: never, user_data: secret"))
        exported = self.ctl("export")
        self.assertNotIn("secret", exported)
        self.start(1)
        self.apply(NODES)
        self.join("a")
        self.apply(exported, "created stopped, because disks follow VM IDs")
        self.assertEqual(self.ctl("vm list --state stopped -o name"), "v\n")

    def test_pending_vm_is_not_submitted_twice(self):
        text = vms("v", rest="wait: true, labels: {x: y}, require: ssd")
        self.apply(text, "1 created")
        self.apply(text, "0 created, 0 updated, 1 unchanged")

    def test_ten_thousand_vms_are_applied(self):
        text = "nodes: [{name: a, vcpu: 10000, memory: 10000}]\n" + vms(*(f"v{i}" for i in range(10_000)))
        self.apply(text, "10001 created")
        self.apply(text, "10001 unchanged")


class TenantManifestTest(ClusterTest):
    def test_tenant_manages_its_own_groups_and_vms(self):
        self.start_with_tls()
        self.client.register_node(name="a", capacity={"vcpu_milli": 8000, "memory_mib": 8192})
        self.client.create_vm(name="foreign", resources=SMALL)
        (self.files / "token").write_text("\ufeff" + TOKENS["tenant:shop"])
        flags = f"--tls-ca {self.ca} --token-file {self.files}/token --tenant shop"
        group = NAMED + "groups: [{name: g, tenant: shop, rules: {together: node}}]\n"
        self.ctl(f"apply -f - {flags}", "3 created", stdin=group + vms("v", "w", rest="groups: g"))
        self.ctl(f"apply -f - --prune --yes {flags}", "1 deleted", stdin=group + vms("v", rest="groups: g"))
        self.assertNotIn("foreign", self.ctl(f"export {flags}", "name: v"))
        self.ctl(f"apply -f - {flags}", "contradicts", code=2, stdin=vms("x", rest="tenant: other"))
        operator = f"--tls-ca {self.ca} --tls-cert {self.files}/client.pem --tls-key {self.files}/client.key"
        self.ctl(f"{operator} group set shop/g --max-unavailable 1")
        exported = self.ctl(f"{operator} export --tenant shop", "max_unavailable: 1")
        self.ctl(f"diff -f - {flags}", "may not read", stdin=exported)

    def test_tenant_of_the_credentials_is_the_default(self):
        self.start_with_tls()
        self.client.register_node(name="a", capacity={"vcpu_milli": 8000, "memory_mib": 8192})
        self.client.create_vm(name="foreign", resources=SMALL)
        (self.files / "token").write_text(TOKENS["tenant:shop"])
        shop = f"--tls-ca {self.ca} --token-file {self.files}/token"
        self.ctl(f"{shop} group add g --together node --tenant shop")
        self.ctl(f"{shop} vm create v --vcpu 1 --memory 1 --group g")
        self.ctl(f"{shop} apply -f -", "1 created", stdin=vms("w"))
        self.assertEqual(self.ctl(f"{shop} vm list -o name"), "shop/v\nshop/w\n")
        self.ctl(f"{shop} tenant get", "shop")
        self.ctl(f"{shop} group list", "shop/g")
        self.ctl(f"{shop} group violations", "no rules")
        completed = subprocess.check_output([os.environ["BLIXARDCTL"], "__complete", "--endpoints", self.addresses[0],
                                             *shop.split(), "vm", "stop", "w"], text=True)
        self.assertEqual(completed, "w\n")
        client = self.connect(tls_ca=self.ca, token_file=self.files / "token")
        self.assertEqual([vm.name for vm in client.list_vms()], ["v", "w"])
        self.assertEqual([vm.name for vm in self.client.list_vms()], ["foreign", "v", "w"])
        self.ctl(f"{shop} vm get foreign --tenant default", "restricted to tenant", code=1)
        operator = f"--tls-ca {self.ca} --tls-cert {self.files}/client.pem --tls-key {self.files}/client.key"
        self.ctl(f"{operator} vm list -o name", "foreign", "shop/v")
        self.kill(self.addresses[0])
        self.assertEqual(self.ctl(f"{shop} --timeout 1 vm list", code=3).count("blixardctl: "), 1)

    def test_certificate_overrides_a_token_of_lower_precedence(self):
        self.start_with_tls()
        self.client.register_node(name="a", capacity=SMALL)
        token, certificate, key = (self.files / name for name in ("token", "client.pem", "client.key"))
        token.write_text(TOKENS["tenant:shop"])
        self.enterContext(mock.patch.dict(os.environ, XDG_CONFIG_HOME=str(self.files)))
        self.ctl(f"context add shop --tls-ca {self.ca} --token-file {token}")
        self.ctl("--context shop node list", code=1)
        self.ctl(f"--context shop --tls-cert {certificate} --tls-key {key} node list")
        self.connect(context="shop", tls_cert=certificate, tls_key=key).get_node(name="a")
        os.environ["BLIXARD_TOKEN_FILE"] = str(token)
        self.ctl(f"--tls-ca {self.ca} --tls-cert {certificate} --tls-key {key} node list")
        self.connect(tls_ca=self.ca, tls_cert=certificate, tls_key=key).get_node(name="a")
