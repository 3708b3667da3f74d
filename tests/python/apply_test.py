"""Ownership, safeguards, concurrent writers, batches and predictions of blixardctl apply."""
import contextlib
import json
import os
import pty
import random
import subprocess
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import blixard
from cluster import SMALL, TOKENS, ClusterTest, eventually

OWNER = "apply/manifest"
NODES = [{"name": name, "vcpu": 16, "memory": 64, "labels": {"zone": zone}}
         for name, zone in (("a", "north"), ("b", "south"))]
SEED = int(os.environ.get("BLIXARD_TEST_SEED") or 1)


def vm(name: str, **keys: Any) -> dict[str, Any]:
    return {"name": name, "vcpu": 1, "memory": 1} | keys


def manifest(*vms: dict[str, Any], name: str = "app", **sections: Any) -> str:
    return json.dumps({"name": name, "vms": vms} | sections, indent=1)


class ApplyCase(ClusterTest):
    def setUp(self) -> None:
        self.start(1)
        self.apply(manifest(name="site", nodes=NODES))

    def apply(self, text: str, *texts: str, flags: str = "", code: int = 0) -> str:
        return self.ctl(f"apply -f - {flags}", *texts, code=code, stdin=text)

    def command(self, words: str) -> list[str]:
        return [os.environ["BLIXARDCTL"], "--endpoints", self.addresses[0], *words.split()]

    def details(self, text: str, flags: str = "") -> dict[str, Any]:
        done = subprocess.run(self.command(f"apply -f - -o json {flags}"), input=text, text=True, capture_output=True)
        details = {each["name"]: each for each in json.loads(done.stdout)["details"]}
        self.assertEqual(done.returncode, any(each["result"] == "failed" for each in details.values()), done.stderr)
        return details

    def create_with_owner(self, owner: str, **fields: Any) -> None:
        """As a generated client does, which sends the label."""
        request = blixard.v1.CreateVmRequest(resources=SMALL, labels={OWNER: owner}, **fields)
        self.call(self.addresses[0], "Placement/CreateVm", request, blixard.v1.CreateVmResponse)

    def owners(self) -> dict[str, str]:
        return {each.name: each.manifest for each in self.client.list_vms()}


class OwnershipTest(ApplyCase):
    def test_owner_cannot_be_copied(self) -> None:
        self.create_with_owner("app", name="adopted", node="a", runs=True)
        self.ctl(f"vm create copy --vcpu 1 --memory 1 --label {OWNER}=app", "dropped the label")
        self.ctl(f"vm set copy --label {OWNER}=app", "read-only", code=2)
        self.assertEqual(self.owners(), {"adopted": "", "copy": ""})
        self.ctl(f"node register c --vcpu 1 --memory 1 --label {OWNER}=app", "dropped the label")
        self.ctl("node import -", "dropped label", stdin=f"name,vcpu,memory_gib,labels\nd,1,1,{OWNER}=app\n")
        self.assertEqual([node.manifest for node in self.client.list_nodes()], ["site", "site", "", ""])

    def test_label_of_a_new_object_counts_whatever_else_its_request_sets(self) -> None:
        v1, labels = blixard.v1, {OWNER: "app"}
        for name, ratios in ("c", {}), ("d", {"vcpu": 2000, "memory": 1000, "disk": 1000}):
            node = v1.RegisterNodeRequest(name=name, capacity=SMALL, traits={"labels": labels, "overcommit": ratios})
            self.call(self.addresses[0], "Placement/RegisterNode", node, v1.RegisterNodeResponse)
            self.assertEqual(self.client.get_node(name=name).manifest, "app")
        for name, fields in ("plain", {}), ("ranked", {"options": {"priority": 1}}):
            vms = v1.SubmitVmsRequest(vms=[{"name": name, "resources": SMALL, "labels": labels}], **fields)
            self.call(self.addresses[0], "Operations/SubmitVms", vms, v1.OperationResponse)
        self.assertEqual(self.owners(), {"plain": "app", "ranked": "app"})

    def test_clones_made_with_the_python_client_are_not_pruned(self) -> None:
        text = manifest(vm("v", labels={"x": "y"}), name="site", nodes=NODES)
        self.apply(text)
        spec: dict[str, Any] = {"resources": SMALL, "labels": self.client.get_vm(name="v").labels}
        self.client.create_vm(name="created", **spec)
        self.client.place_vms(vms=[{"name": "placed"}], like=spec)
        self.client.submit_vms(vms=[spec | {"name": "submitted"}], options={"priority": 1})
        self.client.submit_guests(vms=[spec | {"name": "guest"}], options={"template_name": "t"})
        self.client.register_node(name="c", capacity=SMALL, traits={
            "labels": self.client.get_node(name="a").traits.labels,
            "overcommit": {"vcpu": 2000, "memory": 1000, "disk": 1000}})
        self.assertNotIn("delete", self.apply(text, flags="--prune --yes"))
        self.assertEqual(len(self.ctl("vm list -l x=y -o name").split()), 5)

    def test_owner_survives_label_changes(self) -> None:
        self.apply(manifest(vm("placed"), vm("pending", vcpu=99, wait=True)))
        for name in ("placed", "pending"):
            self.ctl(f"vm set {name} --label x=y")
            self.client.update_vm(name=name, labels={"labels": {"z": "1"}})
        self.client.update_node(name="a", traits={"labels": {"x": "y"}})
        self.client.patch_node(name="b", replace_traits={})
        self.assertEqual(self.ctl(f"node list -l {OWNER}=site -o name"), "a\nb\n")
        self.apply(manifest(vm("new")), "2 deleted", flags="--prune --yes")

    def test_removing_the_label_by_name_ends_the_ownership(self) -> None:
        self.apply(manifest(vm("placed"), vm("pending", vcpu=99, wait=True), name="site"))
        for subject in ("vm set placed", "vm set pending", "node set b"):
            self.ctl(f"{subject} --remove-label {OWNER} --label {OWNER}=other", "read-only", code=2)
            self.ctl(f"{subject} --remove-label {OWNER}")
        self.assertNotIn("delete", self.apply(manifest(name="site", nodes=NODES[:1]), flags="--prune --yes"))

    def test_manifest_adopts_the_pin_budget_and_reserve_that_have_no_author(self) -> None:
        group = {"name": "g", "rules": {"apart": "node"}}
        vms = [vm("v", template="t"), vm("w", template="t", vcpu=99, wait=True)]
        bare = manifest(*vms, settings={}, groups=[group])
        full = json.loads(manifest(*(each | {"pinned": True, "protected": True, "keep_disks": True} for each in vms),
                                   settings={"mac_prefix": 0x0a1b, "failover_reserve_percent": 5},
                                   groups=[group | {"max_unavailable": 1}]))
        for changes, counts in ((False, "0 updated, 4 unchanged"), (True, "4 updated")):
            self.apply(json.dumps(full | {"name": None}))  # records no author
            self.ctl("diff -f -", stdin=json.dumps(full | {"name": "default"}))
            self.assertFalse(self.client.get_vm(name="v").status.pinned_by)
            if changes:
                full["settings"]["lease_seconds"] = 50
                full["groups"][0]["rules"] = {"apart": "zone"}
                full["vms"] = [each | {"priority": 1, "memory": 2} for each in full["vms"]]
            self.assertNotIn("warning", self.apply(json.dumps(full | {"name": "default"}), counts))
            self.apply(json.dumps(full | {"name": "other"}))  # too late to become the author
            lifted = self.apply(bare.replace('"app"', '"default"'), "kept protected", "kept keep_disks",
                                "kept mac_prefix", "4 updated")
            self.assertNotRegex(lifted, "kept (pinned|max_unavailable|failover)")

    def test_only_the_field_manifest_of_a_patch_changes_the_owner(self) -> None:
        self.create_with_owner("app", name="v")
        self.assertRaisesRegex(blixard.errors.RpcError, "read-only", self.client.patch_vm, name="v",
                               remove_all_labels=True, labels={OWNER: "other"})
        self.assertRaisesRegex(blixard.errors.RpcError, "read-only", self.client.patch_node, name="a",
                               replace_traits={"labels": {OWNER: "other"}})
        self.assertRaisesRegex(blixard.errors.RpcError, "read-only", self.client.patch_vm, name="v",
                               if_version=self.client.get_vm(name="v").version, remove_all_labels=True,
                               labels={OWNER: "other"})
        self.assertRaisesRegex(blixard.errors.RpcError, "read-only", self.client.patch_node, name="a",
                               if_version=self.client.get_node(name="a").version, disk_unknown=True,
                               replace_traits={"labels": {OWNER: "other"}})
        self.assertEqual(self.owners(), {"v": "app"})
        self.client.patch_vm(name="v", manifest="other")
        self.assertEqual(self.owners(), {"v": "other"})

    def test_vm_that_an_older_apply_put_in_the_tenant_null_is_not_replaced(self) -> None:
        self.create_with_owner("app", name="db", tenant="null")
        for flags in ("", "--dry-run", "--prune --yes"):
            self.apply(manifest(vm("db", tenant=None)), "null/db", 'tenant: "null"', flags=flags, code=1)
        self.assertEqual(self.ctl("vm list -o name"), "null/db\n")
        self.apply(manifest(vm("db"), vm("db", tenant="null")), "1 created", flags="--dry-run")
        self.apply(manifest(vm("db", tenant="default")), "1 created", "1 deleted", flags="--prune --yes")

    def test_export_does_not_mean_the_vms_of_the_contexts_tenant(self) -> None:
        environment = os.environ | {"XDG_CONFIG_HOME": self.enterContext(tempfile.TemporaryDirectory())}

        def run(words: str) -> str:
            return subprocess.check_output([os.environ["BLIXARDCTL"], *words.split()], env=environment, text=True)
        self.apply(manifest(vm("w")))
        run(f"context add shop --endpoints {self.addresses[0]} --tenant shop")
        self.apply(run("--context shop export --tenant default"), "contradicts", flags="--tenant shop", code=2)

    def test_takeover_needs_a_flag_across_scopes_and_for_objects_without_an_owner(self) -> None:
        self.client.create_vm(name="manual", resources=SMALL)
        self.apply(manifest(vm("manual")), "no manifest owns", flags="--prune")
        self.apply(manifest(vm("w")), flags="--tenant shop")
        exported = self.ctl("export")
        self.apply(exported, "0 updated")
        for flags in ("", "--dry-run"):
            self.apply("name: all\n" + exported, "shop/app", "--take-over", flags=flags, code=1)
        self.assertEqual(self.owners(), {"manual": "", "w": "shop/app"})
        self.apply(exported, "with a name", flags="--take-over", code=2)
        self.apply("name: all\n" + exported, "4 updated", flags="--take-over")
        self.assertEqual(self.owners(), {"manual": "all", "w": "all"})
        self.assertEqual(self.client.get_node(name="a").manifest, "all")

    def test_only_its_author_removes_a_safeguard_of_a_vm(self) -> None:
        for key, command in (("pinned", "vm set --pinned"), ("protected", "vm set --protected"),
                             ("keep_disks", "vm set --keep-disks")):
            for name, more in ((key, {}), (f"{key}-pending", {"vcpu": 99, "wait": True})):
                bare = vm(name, template="t", **more)
                for _ in ("at the creation", "by an update"):
                    self.apply(manifest(bare | {key: True}))
                    self.apply(json.dumps({"vms": [bare]}), f"kept {key}", "1 unchanged")
                    self.apply(manifest(bare), f"{key}: true -> (none)")
                self.apply(manifest(bare | {key: True}))
                self.ctl(f"{command} {name}")
                self.apply(manifest(bare | {key: False}), f"kept {key}", "1 unchanged")

    def test_failed_exchange_of_safeguards_leaves_one(self) -> None:
        self.ctl("tenant set default --max-priority 0")
        self.apply(manifest(vm("v", protected=True), vm("w", template="t", keep_disks=True)))
        self.apply(manifest(vm("v", template="t", keep_disks=True), vm("w", template="t", protected=True, priority=1)),
                   "2 failed", code=1)
        for each in self.client.list_vms():
            self.assertTrue(each.status.options.protected or each.status.guest_options.keep_disks, each.name)

    def test_manifests_without_a_name_are_different_authors(self) -> None:
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

        def apply(file: str, expected: str, **keys: Any) -> None:
            (directory / file).write_text(text := json.dumps({"vms": [vm("v", **keys)]}))
            self.ctl(f"apply -f {file if file == '-' else directory / file}", expected, stdin=text)
        apply("mine", "1 created", protected=True)
        apply("other", "kept protected")
        apply("-", "kept protected")
        apply("mine", "protected: true -> (none)")
        apply("-", "1 updated", protected=True)
        apply("-", "kept protected")

    def test_only_its_author_removes_a_budget_a_reserve_or_a_mac_prefix(self) -> None:
        group = {"name": "g", "rules": {"apart": "node"}}
        full = manifest(settings={"mac_prefix": 0x0a1b, "failover_reserve_percent": 5},
                        groups=[group | {"max_unavailable": 1}])
        bare = manifest(settings={}, groups=[group])
        self.apply(full)
        self.assertNotIn("kept", self.apply(bare, "2 updated"))
        self.apply(full, "2 updated")
        self.client.update_settings(settings={"mac_prefix": 0x0a1b, "failover_reserve_percent": 6})
        self.ctl("group set g --max-unavailable 2")
        self.apply(bare, "kept mac_prefix", "kept failover_reserve_percent", "kept max_unavailable", "0 updated")

    def test_manifest_named_default_prunes_with_a_warning(self) -> None:
        for scope in ("", "--tenant shop"):
            self.apply(manifest(vm("mine"), vm("old"), name="default"), flags=scope)
            for flag in ("--dry-run", "--yes"):
                self.apply(manifest(vm("mine"), name="default"), "choose another name", "1 deleted",
                           flags=f"{scope} --prune {flag}")
            self.apply(json.dumps({"vms": [vm("theirs")]}), flags=scope)
            self.apply(manifest(vm("mine")), "taken over", flags=f"{scope} --prune --yes")
        self.assertEqual(len(list(self.client.list_vms())), 4)

    def test_host_of_a_replica_keeps_its_label_until_the_replica_moves(self) -> None:
        hosts = "node list -l blixard/replica -o name"
        self.ctl("node set a --label blixard/replica=1")
        self.apply(manifest(name="site", nodes=[NODES[0] | {"labels": {}}]), "kept the label", "1 updated")
        self.assertEqual(self.ctl(hosts), "a\n")
        self.apply(manifest(name="site", nodes=[NODES[0], NODES[1] | {"labels": {"blixard/replica": "1"}}]))
        self.assertEqual(self.ctl(hosts), "b\n")

    def test_protected_vm_is_not_pruned(self) -> None:
        self.apply(manifest(vm("v"), vm("db", protected=True)))
        for flags in ("--dry-run", "--yes"):
            self.apply(manifest(vm("v")), "protected", flags=f"--prune {flags}", code=1)
        self.assertIn("db", self.owners())


class ConcurrencyTest(ApplyCase):
    @contextlib.contextmanager
    def open_prompt(self, text: str, *texts: str, code: int) -> Iterator[None]:
        """The block runs while apply --prune waits for its answer."""
        file = self.enterContext(tempfile.NamedTemporaryFile("w"))
        print(text, file=file, flush=True)
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        child = self.enterContext(subprocess.Popen(self.command(f"apply --prune -f {file.name}"), stdin=theirs,
                                                   stdout=theirs, stderr=theirs))
        self.addCleanup(child.kill)
        os.close(theirs)
        seen = b""
        while b'"yes"' not in seen:
            seen += os.read(ours, 4096)
        yield
        os.write(ours, b"yes\n")
        with contextlib.suppress(OSError):
            while more := os.read(ours, 4096):
                seen += more
        self.assertEqual(child.wait(), code, seen)
        for each in texts:
            self.assertIn(each, seen.decode())

    def test_prune_deletes_only_what_it_has_listed(self) -> None:
        self.apply(manifest(vm("keep"), vm("db"), vm("moved"), vm("old")))
        with self.open_prompt(manifest(vm("keep")), "1 deleted, 2 failed", code=1):
            self.client.delete_vm(name="db")
            self.apply(manifest(vm("db")))
            self.apply(manifest(vm("moved"), name="other"))
        self.assertEqual(self.owners(), {"keep": "app", "db": "app", "moved": "other"})

    def test_concurrent_change_is_not_overwritten(self) -> None:
        self.apply(manifest(vm("v"), vm("old")))
        for change in (lambda n: manifest(vm("v", priority=n)),
                       lambda n: manifest(vm("v"), tenants=[{"name": "shop", "quota": {"vms": n}}]),
                       lambda n: manifest(vm("v"), pools=[{"name": "p", "capacity": n}])):
            with self.open_prompt(change(1), "1 failed", code=1):
                self.apply(change(2))
            self.ctl("diff -f -", stdin=change(2))

    def test_equal_applies_both_succeed(self) -> None:
        self.apply(manifest(vm("v"), vm("old")))
        text = manifest(vm("v", vcpu=2, priority=1), vm("w"), vm("x", priority=1), vm("y", priority=1),
                        groups=[{"name": "g", "rules": {"apart": "node"}}], pools=[{"name": "p"}])
        with self.open_prompt(text, "0 created, 0 updated, 7 unchanged", code=0):
            self.apply(text, flags="--prune --yes")

    def test_own_changes_do_not_break_later_preconditions(self) -> None:
        for n in (1, 2):
            self.apply(manifest(vm("v", vcpu=n, priority=n, template="t", keep_disks=True, protected=n == 2),
                                settings={"max_pending": 50 + n}, tenants=[{"name": "default", "max_priority": n}]))

    def test_pending_vms_are_pruned_and_updated_although_the_apply_makes_room(self) -> None:
        waiting = {"require": "zone=east", "wait": True}
        self.apply(manifest(vm("dropped", **waiting), vm("changed", **waiting)))
        self.apply(manifest(vm("changed", vcpu=2, priority=1, **waiting), pools=[{"name": f"p{i}"} for i in range(20)],
                            nodes=[NODES[0] | {"name": "c", "labels": {"zone": "east"}}]),
                   "1 updated", "1 deleted", flags="--prune --yes")
        self.assertEqual(eventually(self.owners), {"changed": "app"})
        self.assertEqual(self.client.get_vm(name="changed").vm_id, 1)

    def test_placed_vm_is_updated_unless_it_was_also_edited_or_replaced(self) -> None:
        def pending(*names: str, **keys: Any) -> str:
            return manifest(*(vm(name, require="zone=east", wait=True, **keys) for name in names))
        self.apply(manifest(vm("old")))
        self.apply(pending("placed", "edited", "replaced"))
        with self.open_prompt(pending("placed", "edited", "replaced", priority=1), "1 updated", "2 failed", code=1):
            self.client.patch_vm(name="edited", labels={"x": "y"})
            self.client.delete_vm(name="replaced")
            self.apply(pending("replaced"))
            self.client.patch_node(name="a", labels={"zone": "east"})
            eventually(lambda: len(self.owners()) == 4)
        self.assertEqual([each.name for each in self.client.list_vms() if each.status.options.priority], ["placed"])

    def test_preempted_vm_is_pruned_after_it_was_placed_again(self) -> None:
        self.apply(manifest(vm("victim", vcpu=16, require="zone=north", preemptible=True)))
        self.ctl("vm create urgent --vcpu 16 --memory 1 --require zone=north --priority 9 --preempt --queue")
        eventually(lambda: list(self.client.list_steps()))
        self.client.confirm_step(name="victim")
        eventually(lambda: "urgent" in self.owners())
        with self.open_prompt(manifest(pools=[{"name": "p"}]), "1 deleted", code=0):
            self.client.patch_node(name="b", labels={"zone": "north"})
            eventually(lambda: "victim" in self.owners())

    def test_pending_gang_is_not_pruned_and_blocks_no_other_change(self) -> None:
        member = {"resources": SMALL | {"vcpu_milli": 99_000}, "labels": {OWNER: "app"}}
        self.client.submit_vms(vms=[member | {"name": name} for name in "xy"], wait=True, manifest="app")
        for flags in ("--dry-run", "--yes"):
            self.apply(manifest(vm("v")), "pending gang", "1 created", flags=f"--prune {flags}", code=1)

    def test_await_returns_once_the_vms_run(self) -> None:
        text = manifest(vm("v", require="zone=east", wait=True), vm("idle", stopped=True))
        self.apply(text, "2 created", "pending", flags="--await --max-seconds 1", code=1)
        with ThreadPoolExecutor() as pool:
            applied = pool.submit(self.apply, text, flags="--await")
            self.ctl("node set a --label zone=east")
            eventually(lambda: "v" in self.owners())
            for step in self.client.list_steps():
                self.client.confirm_step(name=step.vm)
            applied.result()


class PlanningTest(ApplyCase):
    def test_export_applies_to_an_empty_cluster(self) -> None:
        self.ctl("vm create shop/db --vcpu 7 --memory 28 --require zone=north --preemptible")
        self.ctl("vm create m --vcpu 1 --memory 1 --policy manual --node b")
        self.ctl("vm create n --vcpu 2 --memory 8 --policy manual --node a")
        self.ctl("vm create app --vcpu 12 --memory 48")
        self.apply(manifest(vm("pending", vcpu=16, policy="manual", node="a", wait=True)))
        exported = self.ctl("export")
        self.start(1)
        self.apply(exported, "cannot predict", "node a", flags="--dry-run")
        self.apply(exported)
        self.assertEqual(self.ctl("export"), exported)
        self.apply(manifest(vm("x", policy="manual")), "needs the key node", code=2)

    def test_ids_follow_the_file_unless_an_earlier_vm_could_displace_a_later_one(self) -> None:
        self.apply(manifest(name="site", nodes=[node | {"gpus": "T4"} for node in NODES],
                            tenants=[{"name": "lab", "quota": {"vms": 1}}],
                            groups=[{"name": "g", "rules": {"apart": "node"}}]))
        for first, second, order in (
                ({"wait": True}, {"vcpu": 8}, "xy"),
                ({"tenant": "shop"}, {"gpus": 1, "groups": "g"}, "xy"),
                ({"vcpu": 4, "require": "zone=south"}, {"vcpu": 16}, "xy"),
                ({"vcpu": 9}, {"vcpu": 8}, "yx"),
                ({"gpus": 1}, {"gpus": 1}, "yx"),
                ({"groups": "g"}, {"groups": "g"}, "yx"),
                ({"tenant": "lab", "wait": True}, {"tenant": "lab"}, "y")):
            self.apply(manifest(vm("x", **first), vm("y", require="zone=north", priority=-1, **second)))
            placed = sorted(self.client.list_vms(), key=lambda each: each.vm_id)
            self.assertEqual("".join(each.name for each in placed), order, (first, second))
            for each in placed:
                self.client.delete_vm(name=each.name, tenant=each.tenant)

    def test_empty_text_converges_or_is_refused(self) -> None:
        self.apply(manifest(vm("local", disk=1, local_disks=True), vm("pooled", disk=1, storage_pool="p"),
                            nodes=[node | {"disk": 9} for node in NODES],
                            pools=[{"name": "ceph", "default_storage": True}, {"name": "p"}]))
        text = manifest(*(vm(name, disk=1, storage_pool="", template="") for name in ("new", "local", "pooled")))
        self.apply(text, "storage_pool: p -> (none)", "1 created, 1 updated, 1 unchanged")
        self.apply(text, "3 unchanged")
        self.assertEqual(self.client.get_vm(name="new").needs.storage_pool, "ceph")
        self.apply(manifest(vm("v", template="", keep_disks=True),
                            tenants=[{"name": "shop", "quota": {"memory": "", "disk": ""}}]), "3 errors", code=2)

    def test_side_effects_and_ignored_keys_are_named(self) -> None:
        self.assertNotIn("warning", self.apply(manifest(vm("v", node="a", template="t"), vm("w", node="a"))))
        self.apply(manifest(vm("v", stopped=True, node="b", template="t", user_data="key")), "vm stop", "vm migrate",
                   "user_data applies only")
        self.apply(manifest(vm("v", groups="g", template="t"), vm("w", groups="g"),
                            groups=[{"name": "g", "rules": {"apart": "node"}}]), "group g violates")
        self.apply(manifest(name="site", nodes=[NODES[0] | {"vcpu": 1}]), "overfull node a")

    def test_refused_resize_is_predicted_with_its_fields(self) -> None:
        self.apply(manifest(vm("v", node="a"), vm("w", node="a")))
        for flags in ("--dry-run", ""):
            detail = self.details(manifest(vm("v", vcpu=16)), flags)["v"]
            self.assertEqual([detail[key] for key in ("action", "kind", "line", "code", "fields")],
                             ["update", "vm", 4, "RESOURCE_EXHAUSTED",
                              [{"path": "vcpu", "before": "1", "after": "16"}]])
            self.assertEqual(self.details(manifest(vm("v", vcpu=15)), flags)["v"]["result"], "ok")

    def results(self, *vms: dict[str, Any]) -> list[str]:
        """The predicted and the real result for the VM v."""
        return [self.details(manifest(*vms), flags)["v"]["result"] for flags in ("--dry-run", "")]

    def test_disk_that_predates_the_default_pool_grows_on_its_node(self) -> None:
        self.ctl("node set a --disk 100")
        self.apply(manifest(vm("v", disk=10, node="a")))
        self.ctl("pool set ceph --default-storage")
        self.assertEqual(self.results(vm("v", disk=101)), ["failed", "failed"])
        self.ctl("pool set ceph --capacity 5")
        self.assertEqual(self.results(vm("v", disk=100)), ["ok", "ok"])
        self.assertEqual(self.results(vm("v", disk=100, vcpu=2)), ["ok", "ok"])
        self.ctl("pool set ceph --capacity 500")
        self.ctl("node set a --disk 50")
        self.assertEqual(self.results(vm("v", disk=100, vcpu=3)), ["ok", "ok"])

    def test_measured_memory_limits_new_vms_but_no_resize(self) -> None:
        self.ctl("node set a --overcommit-memory 2")
        self.apply(manifest(vm("v", node="a"), vm("busy", node="a", memory=60)))
        self.client.report_load(vms=[{"name": "busy", "cpu_milli": [100] * 12, "memory_mib": 61440}])

        def predict(**sections: Any) -> str:
            text = manifest(vm("new", memory=30, require="zone=north"), **sections)
            return self.details(text, "--dry-run")["new"]["result"]
        self.assertEqual(predict(settings={"migrations_per_node": 3}), "ok")
        for settings in {"load_aware_placement": True}, {"balancer_mode": "apply"}:
            with self.subTest(settings):
                self.assertEqual(predict(settings=settings), "unpredicted")
        self.ctl("cluster settings --load-aware-placement on")
        eventually(lambda: predict() == "failed")
        self.assertEqual(self.results(vm("v", memory=30)), ["unpredicted", "ok"])

    def test_removal_of_reserved_hardware_is_not_promised(self) -> None:
        self.ctl("node set a --gpu T4")
        self.ctl("reservation create r --vcpu 1 --memory 1 --gpus 1 --seconds 900")
        text = manifest(name="site", nodes=NODES)
        self.assertEqual([self.details(text, flags)["a"]["result"] for flags in ("--dry-run", "")],
                         ["unpredicted", "failed"])

    def test_prune_of_a_node_that_a_pending_vm_awaits_is_not_promised(self) -> None:
        def prune(flag: str) -> str:
            return self.details(manifest(name="site", nodes=NODES[:1]), f"--prune {flag}")["b"]["result"]
        whole_node: dict[str, Any] = {"vcpu": 16, "require": "zone=south"}
        self.apply(manifest(vm("v", **whole_node), vm("own", wait=True, **whole_node), name="site"))
        self.assertEqual(prune("--dry-run"), "ok")
        self.apply(manifest(vm("other", wait=True, **whole_node)))
        self.assertEqual([prune("--dry-run"), prune("--yes")], ["unpredicted", "failed"])

    def test_growth_beside_a_reservation_is_not_promised(self) -> None:
        self.apply(manifest(vm("v", node="a")))
        self.ctl("reservation create r --tenant shop --vcpu 1 --memory 1 --require zone=north --seconds 900")
        self.assertEqual(self.results(vm("v", vcpu=2)), ["ok", "ok"])
        self.ctl("reservation create r --vcpu 8 --memory 1 --require zone=north --seconds 900")
        self.assertEqual(self.results(vm("v", vcpu=8)), ["unpredicted", "failed"])

    def test_resize_that_depends_on_the_guest_is_not_promised(self) -> None:
        self.ctl("node set a --disk 100 --resource hugepages-1Gi=8")
        guest = vm("v", template="t", memory=4, huge_pages="1GiB", disk=10, node="a")
        join = blixard.v1.JoinNodeRequest(node="a", host={"capabilities": ["HUGE_PAGES"], "more_templates": True})
        self.call(self.addresses[0], "Nodes/JoinNode", join, blixard.v1.JoinNodeResponse)
        self.apply(manifest(guest))
        self.assertEqual(self.results(guest | {"memory": 2}), ["unpredicted", "failed"])
        self.ctl("pool set ceph --capacity 20 --default-storage")
        self.assertEqual(self.results(guest | {"disk": 30})[0], "unpredicted")

    def test_quota_is_predicted_across_batches(self) -> None:
        self.apply(manifest(tenants=[{"name": "default", "quota": {"vms": 1}}]))
        vms = (vm("v"), vm("w", preemptible=True))
        self.apply(manifest(*vms), "quota", "1 would fail", flags="--dry-run", code=1)
        self.apply(manifest(*vms, tenants=[{"name": "default"}]), "cannot predict", flags="--dry-run")

    def test_dry_run_agrees_with_apply_wherever_it_predicts(self) -> None:
        print("seed", SEED)
        rng = random.Random(SEED)
        self.apply(manifest(name="site", nodes=NODES, tenants=[{"name": "shop", "quota": {"vcpu": 12}}],
                            groups=[{"name": "g", "rules": {"apart": "node"}}]))
        seen = set()
        for turn in range(40):
            kinds = rng.sample([{}, {"tenant": "shop"}, {"preemptible": True}, {"tenant": "shop", "stopped": True}],
                               rng.choice([1, 1, 2]))
            needs = [{}, {}, {"require": "zone=north"}, {"require": "zone=south"}, {"groups": "g"}]
            vms = [vm(f"v{turn}-{i}", vcpu=rng.choice([1, 2, 3, 6, 9, 17]), **rng.choice(kinds), **rng.choice(needs))
                   for i in range(rng.randint(1, 6))]
            predicted, real = ({name: each["result"] for name, each in self.details(manifest(*vms), flags).items()}
                               for flags in ("--dry-run", ""))
            if "unpredicted" not in predicted.values():
                self.assertEqual(predicted, real, vms)
                seen |= set(real.values())
            elif "failed" in predicted.values():
                self.assertIn("failed", real.values(), vms)
            for each in self.client.list_vms():
                if rng.random() < 0.7:
                    self.client.delete_vm(name=each.name, tenant=each.tenant)
        self.assertEqual(seen, {"ok", "failed"})


class CountLimitsTest(ApplyCase):
    def check_limit(self, section: str, limit: int, **keys: Any) -> None:
        def text(first: int, end: int) -> str:
            objects: dict[str, Any] = {section: [{"name": f"x{i}"} | keys for i in range(first, end)]}
            return manifest(**objects)

        self.apply(text(0, limit - 1))
        self.assertNotIn("cannot predict", self.apply(text(limit - 2, limit), flags="--dry-run"))
        self.apply(text(limit - 2, limit + 1), "cannot predict", f"limit of {limit} {section}", flags="--dry-run")
        self.apply(text(limit - 2, limit + 1), "1 created", "1 failed", code=1)

    def test_groups_of_a_tenant(self) -> None:
        self.check_limit("groups", 1000, tenant="shop", rules={"apart": "node"})

    def test_pools_that_fit_only_singly(self) -> None:
        self.check_limit("pools", 4096)


class RolesTest(ApplyCase):
    def setUp(self) -> None:
        self.start_with_tls()
        self.client.register_node(name="a", capacity={"vcpu_milli": 8000, "memory_mib": 8192})

    def credentials(self, token: str) -> str:
        (self.files / "token").write_text(token)
        return f"--tls-ca {self.ca} --token-file {self.files}/token"

    def test_tenant_applies_after_a_pin_of_the_operator(self) -> None:
        shop = self.credentials(TOKENS["tenant:shop"])
        self.apply(manifest(vm("w"), vm("old")), flags=shop)
        self.client.set_vm_options(name="w", tenant="shop", options={"pinned": True})
        self.apply(manifest(vm("w")), "kept pinned", "1 deleted", flags=f"{shop} --prune --yes")
        self.apply(manifest(vm("x", pinned=True)), "role operator", flags=f"{shop} --dry-run", code=1)

    def test_tenant_is_warned_when_its_vm_excludes_its_node(self) -> None:
        shop = self.credentials(TOKENS["tenant:shop"])
        self.apply(manifest(vm("v"), vm("w"), vm("x")), flags=shop)
        self.assertNotIn("warning", self.apply(manifest(vm("v", require="!ssd")), flags=shop))
        self.apply(manifest(vm("v", require="ssd")), "warning: VM shop/v: node a does not match", flags=shop)
        self.ctl(f"vm set w x --require ssd {shop}", "VM shop/w: node a does not", "VM shop/x: node a does not")

    def test_diff_exits_with_1_only_for_a_difference(self) -> None:
        text = manifest(vm("v", priority=1), vm("huge", vcpu=99, priority=1))
        viewer = self.credentials(TOKENS["viewer"])
        self.ctl(f"diff -f - {viewer}", "differs", "1 would fail", "cannot predict", code=1, stdin=text)
        self.ctl(f"diff -f - {viewer}", "empty", code=2)
        self.ctl(f"diff -f - {self.credentials('d' * 64)}", code=2, stdin=text)
