"""Slips of a user that blixardctl and the Python client notice, and what dry runs admit that they do not know."""
import json
import os
import pty
import shlex
import subprocess
import tempfile
from typing import Any

from blixard import errors, v1
from cluster import LARGE, SMALL, ClusterTest


class SlipCase(ClusterTest):
    def setUp(self) -> None:
        self.start(1)
        self.environment = os.environ | {"XDG_CONFIG_HOME": self.enterContext(tempfile.TemporaryDirectory()),
                                         "BLIXARD_ENDPOINTS": self.addresses[0]}
        self.client.register_node(name="a", capacity=LARGE | {"disk_gib": 100})
        self.client.create_vm(name="db", resources=SMALL)

    def run_ctl(self, words: str, **options: Any) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([os.environ["BLIXARDCTL"], *shlex.split(words)], env=self.environment, text=True,
                              timeout=120, **options)

    def warnings(self, words: str, text: str = "") -> str:
        """Returns the standard error of a command that succeeds and prints valid JSON."""
        done = self.run_ctl(f"-o json {words}", input=text, capture_output=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        json.loads(done.stdout)
        return done.stderr


class CommandLineTest(SlipCase):
    def prompt(self, words: str) -> str:
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, b"no\n")
        self.assertEqual(self.run_ctl(words, stdin=theirs, stderr=theirs).returncode, 1)
        shown = b""
        while b"blixardctl:" not in shown:
            shown += os.read(ours, 4096)
        return shown.decode()

    def test_context_commands_name_the_variables_that_override_them(self) -> None:
        for verb in f"add staging --endpoints {self._reserve_address()}", "use staging", "list", "show":
            self.assertIn("BLIXARD_ENDPOINTS", self.warnings(f"context {verb}"))
        self.environment.update(BLIXARD_ENDPOINTS="", BLIXARD_CONTEXT="staging")
        self.assertEqual(self.warnings(f"context add lab --endpoints {self.addresses[0]}"), "")
        self.assertIn("BLIXARD_CONTEXT=staging", self.warnings("context use lab"))

    def test_prompt_names_a_context_only_if_its_endpoints_are_in_use(self) -> None:
        self.warnings(f"context add staging --endpoints {self._reserve_address()}")
        self.warnings("context add lab")
        self.environment["BLIXARD_CONTEXT"] = "staging"
        for flags in "", f"--context staging --endpoints {self.addresses[0]}":
            self.assertIn(f"of cluster {self.addresses[0]} ", self.prompt(f"vm delete db {flags}"))
        self.assertIn("of cluster lab ", self.prompt("vm delete db --context lab"))

    def test_empty_value_warns(self) -> None:
        self.assertIn("--node has an empty value", self.warnings("vm list --node ''"))
        self.assertIn('--node= takes "a"', self.warnings("vm list --node= a"))
        self.assertEqual(self.warnings("vm list --node a --stale"), "")

    def test_unset_variable_selects_nothing(self) -> None:
        for words in ("vm delete db --tenant ''", "vm delete --tenant= default db", "--context '' vm delete db",
                      "vm delete db --context ''", "vm delete /db", "vm delete -l ''", "vm delete --selector= '!x'",
                      "vm delete -l env!=", "vm delete -l 'env notin ()'", "vm list --tenant ''",
                      "--endpoints '' vm delete db", "vm delete db --tenant=", "context add c --tenant ''"):
            with self.subTest(words):
                self.assertEqual(self.run_ctl(words, capture_output=True).returncode, 2)
                self.client.get_vm(name="db")

    def test_empty_label_is_selected_with_quotes(self) -> None:
        self.client.create_vm(name="blank", resources=SMALL, labels={"env": ""})
        self.assertEqual(self.ctl("""vm list -o name -l 'env=""'"""), "blank\n")

    def test_flag_is_not_taken_for_a_value(self) -> None:
        for words in ("--remove-label --dry-run", "--remove-label= --dry-run", "--label --output=json",
                      "--remove-group -o"):
            self.ctl(f"vm set db --memory 2 {words}", "needs a value", code=2)
        self.assertEqual(self.client.get_vm(name="db").resources.memory_mib, 1024)
        self.ctl("vm set db --remove-label=--dry-run --priority -1 --remove-label --other", "updated")

    def test_events_take_days_dates_and_times_without_a_zone(self) -> None:
        self.client.fence_node(name="a")
        self.assertIn("fenced", events := self.ctl("events --last 1000 --node a"))
        for past in "2d", "1.5d12h", "2020-03-01", "2020-03-01T08:00", "2020-03-01 08:00:30", "2020-03-01T08:00+01:00":
            self.ctl(f"events --node a --since '{past}'", events.split()[3])
            self.assertNotIn("fenced", self.ctl(f"events --until '{past}'"))
        for invalid in "d", "-2d", "1h2d", "2d3", "2020-02-30", "20-03-01":
            self.ctl(f"events --since={invalid}", "want a duration", code=2)

    def test_pruning_an_absent_section_warns(self) -> None:
        nodes, vms = "nodes: [{name: b, vcpu: 1, memory: 1}]\n", "vms: [{name: v, vcpu: 2, memory: 1}]\n"
        self.warnings("apply -f -", "name: m\n" + nodes + vms)
        self.ctl("diff -f - --prune", "no file has the key nodes", stdin="name: m\n" + vms, code=1)
        self.assertEqual(self.warnings("apply -f - --prune --dry-run", f"name: m\n{nodes}---\nvms: []\n"), "")
        self.assertRegex(self.warnings("apply -f - --prune --yes", "name: m\n" + nodes), "the key vms.*: VM v\n")

    def test_refusal_to_prune_the_last_vm_names_a_command_that_deletes_it(self) -> None:
        for scope in "", "--tenant shop":
            self.ctl(f"apply -f - {scope}", stdin="name: m\nvms: [{name: v, vcpu: 1, memory: 1}]")
            refusal = self.ctl(f"apply -f - --prune --yes {scope}", stdin="name: m\nvms: []", code=2)
            self.ctl(refusal.partition("with blixardctl ")[2], "v deleted")

    def test_import_warns_when_it_replaces_what_an_agent_has_reported(self) -> None:
        header = "name,vcpu,memory,zone\n"
        self.assertEqual(self.warnings("node import -", header + "a,32,64,x"), "")
        self.call(self.addresses[0], "Nodes/JoinNode", v1.JoinNodeRequest(node="a"), v1.JoinNodeResponse)
        self.assertEqual(self.warnings("node import -", header + "a,32,64,y"), "")
        for flags in "--dry-run", "":
            self.assertIn("an agent has reported", self.warnings(f"node import - {flags}", header + "a,32,512,y"))


class DryRunTest(SlipCase):
    def import_vms(self, rows: str, *texts: str, code: int = 0) -> str:
        """Checks the dry run and then the real import."""
        text = "name,node,vcpu,memory,disk,labels\n" + rows
        return "".join(self.ctl(f"vm import - {flag}", *texts, stdin=text, code=code) for flag in ("--dry-run", ""))

    def test_dry_run_without_a_prediction_says_so(self) -> None:
        self.ctl("vm set db --disk 5")
        self.ctl("pool set small --capacity 1")
        for words in "vm set db --memory 4000", "node remove a", "pool join small", "tenant set t --vms 1":
            self.assertIn("cannot predict", self.warnings(f"{words} --dry-run"))
        rivals = "name,node,vcpu,memory,state\nu,,40,1,stopped\nv,,40,1,stopped"
        self.assertIn("cannot predict", self.warnings("vm import - --keep-stopped --dry-run", rivals))
        self.assertEqual(self.warnings("vm stop db --dry-run"), "")

    def test_dry_run_checks_preconditions(self) -> None:
        self.ctl("group add g --apart node")
        self.ctl("vm create queued --vcpu 999 --memory 1 --queue")
        vm, node = self.client.get_vm(name="db"), self.client.get_node(name="a")
        for words, read in (("vm delete db", vm), ("vm set db --vcpu 2", vm), ("node cordon a", node),
                            ("node uncordon -l '!x'", node), ("node remove a", node),
                            ("vm delete queued", next(self.client.list_pending_vms(name="queued"))),
                            ("group remove g", next(self.client.list_groups())),
                            ("tenant set t --vms 1", self.client.get_tenant(tenant="t"))):
            self.ctl(f"{words} --dry-run --if-version {read.version}")
            self.ctl(f"{words} --dry-run --if-version 1", "--if-version", code=1)
            if read in (vm, node):
                self.ctl(f"{words} --dry-run --if-id 1")
                self.ctl(f"{words} --dry-run --if-id 99", "--if-id", code=1)

    def test_imported_disk_counts_against_its_pool_and_not_its_node(self) -> None:
        self.ctl("pool set san --capacity 1000 --default-storage")
        self.ctl("node set a --taint x=y")
        self.ctl("tenant set default --vms 3")
        self.assertNotIn("overfull", self.import_vms("u,a,1,1,50,\nv,a,1,1,300,", "2 created"))
        self.assertNotIn("overfull", self.import_vms("u,a,1,1,200,", "1 updated"))
        self.import_vms("u,a,1,1,600,\nv,a,1,1,600,", 'pool "san"', "1 updated, 0 unchanged, 1 failed", code=1)
        self.import_vms("v,a,1,1,900,\nu,a,1,1,100,", "2 updated")

    def test_size_that_only_the_cluster_refuses_leaves_the_other_changes(self) -> None:
        self.ctl("node register b --vcpu 8 --memory 8 --numa-cells 2")
        self.ctl("vm create v --vcpu 1 --memory 1 --numa-cells 1 --node b")
        text = "name,node,vcpu,memory,labels,state\nv,b,6,1,x=y,stopped"
        self.assertIn("cannot predict", self.warnings("vm import - --keep-stopped --dry-run", text))
        self.ctl("vm import - --keep-stopped", "NUMA", "1 updated, 0 unchanged, 1 failed", stdin=text, code=1)
        vm = self.client.get_vm(name="v")
        self.assertEqual((vm.resources.vcpu_milli, vm.labels["x"], vm.status.observed),
                         (1000, "y", v1.VM_STATE_STOPPED))


class PythonArgumentsTest(SlipCase):
    def test_listed_vm_supplies_its_tenant_name_and_precondition(self) -> None:
        self.client.create_vm(tenant="ci", name="db", resources=SMALL)
        [vm] = self.client.list_vms(tenant="ci")
        self.client.patch_vm(vm, labels={"x": "y"})
        self.assertRaises(errors.VersionMismatchError, self.client.delete_vm, vm)
        self.client.set_vm_options(vm, options={"preemptible": True}, precondition=None)
        self.client.with_options(tenant="ci").delete_vm(self.client.get_vm(name="db"))
        self.assertEqual([each.tenant for each in self.client.list_vms()], ["ci"])
        self.client.delete_vm(self.client.get_vm(vm))
        self.assertFalse(list(self.client.list_vms()))

    def test_tenant_none_is_the_clients_tenant_except_in_a_filter(self) -> None:
        ci = self.client.with_options(tenant="ci")
        ci.create_vm(name="db", resources=SMALL, tenant=None)
        self.assertEqual(ci.get_vm(name="db", tenant=None).tenant, "ci")
        self.assertCountEqual([vm.tenant for vm in ci.list_vms(tenant=None)], ["ci", ""])
        ci.delete_vm(name="db", tenant=None)
        self.assertEqual([vm.tenant for vm in self.client.list_vms()], [""])

    def test_other_objects_go_only_to_their_own_methods(self) -> None:
        client = self.client
        client.create_group(name="db", rules=[{"kind": "APART"}])
        client.set_pool(name="a")
        [group], [pool], [node], [vm] = (client.list_groups(), client.list_pools(), client.list_nodes(),
                                         client.list_vms())
        for method, wrong in ((client.delete_vm, group), (client.delete_group, vm), (client.remove_node, pool),
                              (client.delete_pool, node), (client.create_vm, vm)):
            self.assertRaises(TypeError, method, wrong)
        self.assertRaises(TypeError, client.delete_vm, vm, tenant="ci")
        client.delete_group(group)
        client.delete_pool(pool)
        client.patch_node(node, cordoned=True)
        client.patch_tenant(next(client.list_tenants()), quota={"vms": 7})
        client.cancel_operation(client.submit_vms(vms=[{"name": "v", "resources": SMALL}], wait=True).operation)
        self.assertFalse([*client.list_groups(), *client.list_pools(), *client.list_pending_vms()])
        self.assertTrue(client.get_node(node).traits.cordoned)
        self.assertEqual(client.get_tenant(tenant="default").quota.vms, 7)

    def test_string_for_a_list_is_one_item(self) -> None:
        self.client.register_node(name="b", capacity=SMALL, traits={"tenants": "shop", "labels": {"zone": "x"}})
        self.client.patch_node(name="b", remove_labels="zone")
        traits = self.client.get_node(name="b").traits
        self.assertEqual((list(traits.tenants), dict(traits.labels)), (["shop"], {}))
        self.client.create_group(name="web", rules=[{"kind": "APART"}])
        self.client.place_vms(vms=[{"name": "v", "resources": SMALL, "needs": {"groups": "web"}}])
        self.assertEqual(self.client.get_vm(name="v").needs.groups, ["web"])
