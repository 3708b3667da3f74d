"""Random edits of a manifest: predictions come true, safeguards stay, and a prune deletes only what was dropped."""
import copy
import json
import os
import random
import re
import subprocess
from typing import Any

from cluster import TINY, ClusterTest

SEED = int(os.environ.get("BLIXARD_TEST_SEED") or 1)
CLUSTERS = 4
RESIZES_PER_CLUSTER = 5  # each alone, since other changes leave a resize unpredicted
EDITS_PER_CLUSTER = 6

Object = dict[str, Any]

# A key is omitted where the value is None.
VALUES: dict[str, dict[str, list[Any]]] = {
    "vms": {"vcpu": [1, 2, 5, 9], "memory": [1, 2, 9, 17], "disk": [None, 10, 60, 110],
            "require": [None, "zone=north", "zone=south"], "groups": [None, "g"], "priority": [None, 1, 9],
            "policy": [None, "manual", "unknown"], "pinned": [None, True], "protected": [None, True],
            "template": ["t"], "gpus": [None, 1], "numa_cells": [None, 1], "local_disks": [None, True],
            "pools": [None, "p=5"], "stopped": [True], "wait": [True]},
    "nodes": {"vcpu": [4, 8], "memory": [8, 16], "disk": [None, 100, "unknown"], "gpus": [None, "T4"],
              "numa_cells": [None, 2], "labels": [{"zone": "north"}, {"zone": "south"}], "taints": [None, "x"],
              "reserved": [None, {"vcpu": 3}], "reserved_for": [[], "shop"], "overcommit": [None, {"vcpu": 2}]},
    "pools": {"capacity": [None, 5, 70], "default_storage": [None, True], "nodes": [None, "zone=north"]},
    "tenants": {"quota": [None, {"vcpu": 6}, {"vms": 3}], "max_priority": [None, 1], "max_pending": [None, 0]},
    "groups": {"rules": [{"apart": "node"}, {"together": "node"}, {"spread": "zone"}], "max_unavailable": [None, 0]},
    "settings": {"failover_reserve_percent": [None, 50], "max_pending": [200_000, 0]},
}
EDITS = ["resize", "add", "retire", "exchange", "unplug"] * 2 + ["drop", *VALUES]
COMMANDS = ["node cordon a", "pool set ceph --default-storage",
            "reservation create r --vcpu 4 --memory 8 --seconds 900 --require zone=north",
            "reservation create s --vcpu 1 --memory 1 --seconds 900 --gpus 1 --numa-cells 1 --require zone=east",
            "vm create queued --vcpu 8 --memory 1 --queue"]


def first_manifest() -> Object:
    return {"name": "app", "settings": [{}], "pools": [{"name": "p"}], "tenants": [{"name": "default"}],
            "groups": [{"name": "g", "rules": {"apart": "node"}}],
            "nodes": [{"name": name, "vcpu": vcpu, "memory": 16, "disk": 100, "gpus": "T4", "numa_cells": 2,
                       "labels": {"zone": zone}}
                      for name, zone, vcpu in (("a", "north", 8), ("spare", "east", 2), ("b", "south", 8))],
            "vms": [{"name": f"on-{node}", "vcpu": 1, "memory": 1, "disk": 10, "node": node, "protected": node == "a"}
                    for node in "ab"]}


class ApplyPropertyTest(ClusterTest):
    def setUp(self) -> None:
        print("seed", SEED)
        self.random = random.Random(SEED)

    def attempt(self, words: str, text: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([os.environ["BLIXARDCTL"], "--endpoints", self.addresses[0], *words.split()],
                              input=text, text=True, capture_output=True, timeout=120)

    def apply(self, manifest: Object, flag: str) -> list[Object]:
        text = json.dumps(manifest | {"settings": manifest["settings"][0]})
        done = self.attempt(f"apply -f - --prune -o json {flag}", text)
        return [{"result": "invalid"}] if done.returncode == 2 else json.loads(done.stdout).get("details", [])

    def change(self, section: str, target: Object, keys: list[str] | None = None) -> None:
        key = self.random.choice(keys or list(VALUES[section]))
        target[key] = self.random.choice(VALUES[section][key])

    def edit(self, manifest: Object, kind: str) -> None:
        vms = manifest["vms"]
        if kind == "add" or not vms:
            vms.append({"name": f"v{self.random.getrandbits(32)}", "vcpu": self.random.choice([1, 4, 8]), "memory": 1})
            for _ in range(2):
                self.change("vms", vms[-1])
        elif kind == "resize":
            self.change("vms", self.random.choice(vms), ["vcpu", "memory", "disk"])
        elif kind == "drop":
            vms.remove(self.random.choice(vms))
        elif kind == "exchange":
            vm = self.random.choice(vms)
            vm.update(template="t", keep_disks=vm.get("protected"), protected=not vm.get("protected"))
        elif kind == "unplug":
            self.random.choice(manifest["nodes"]).pop("gpus", None)
        elif kind == "retire" and manifest["nodes"][-1]["name"] != "b":
            manifest["nodes"].append(first_manifest()["nodes"][-1])
        elif kind == "retire":
            node = manifest["nodes"].pop()["name"]
            hosted = {vm.name for vm in self.client.list_vms() if vm.node_name == node}
            vms[:] = [vm for vm in vms if vm["name"] not in hosted]
        else:
            self.change(kind, self.random.choice(manifest[kind]))

    def safeguarded(self) -> set[str]:
        return {vm.name for vm in self.client.list_vms()
                if vm.status.options.protected or vm.status.guest_options.keep_disks}

    def settle(self) -> None:
        """A new operation runs the controllers, which could otherwise place a pending VM after the next dry run."""
        if list(self.client.list_pending_vms()):
            self.client.register_node(name="barrier", capacity=TINY)
            self.client.wait(self.client.drain_node(name="barrier"))
            self.client.remove_node(name="barrier")

    def check_edit(self, manifest: Object) -> bool:
        """Returns whether the manifest was applied in full."""
        safe = {vm["name"] for vm in manifest["vms"] if vm.get("protected") or vm.get("keep_disks")}
        safe &= self.safeguarded()
        predicted, real = self.apply(manifest, "--dry-run"), self.apply(manifest, "--yes")
        promises, results = ({each["result"] for each in details} for details in (predicted, real))
        if "failed" in promises or "unpredicted" not in promises:
            with self.subTest():
                self.assertEqual("failed" in promises, "failed" in results, f"\n{predicted}\n{real}")
        with self.subTest():
            self.assertLessEqual(safe, self.safeguarded(), f"\n{real}")
        self.settle()
        return results <= {"ok"}

    def test_predictions_come_true(self) -> None:
        outcomes = set()
        for _ in range(CLUSTERS):
            self.start(1, "--tick-ms=10")
            manifest = first_manifest()
            self.assertTrue(self.check_edit(manifest))
            for command in self.random.sample(COMMANDS, 3):
                self.attempt(command)
            mixed = [self.random.choices(EDITS, k=self.random.choice([1, 1, 2, 3])) for _ in range(EDITS_PER_CLUSTER)]
            for kinds in [["resize"]] * RESIZES_PER_CLUSTER + mixed:
                edited = copy.deepcopy(manifest)
                for kind in kinds:
                    self.edit(edited, kind)
                outcomes.add(is_applied := self.check_edit(edited))
                manifest = edited if is_applied else manifest
            self.kill(self.addresses[0])
        self.assertEqual(outcomes, {False, True})

    def test_neither_spelling_nor_a_broken_generator_prunes_a_vm(self) -> None:
        self.start(1, "--tick-ms=10")
        self.ctl("node register a --vcpu 64 --memory 64")
        documents = [json.dumps({"name": "app", "vms": [{"name": name, "vcpu": 1, "memory": 1}]})
                     for name in ("v", "0", "-0", "1.10", "1e3", "true", "9" * 25)]
        self.ctl("apply -f -", stdin="".join(documents))
        before = {vm.name: vm.vm_id for vm in self.client.list_vms()}
        for _ in range(20):
            parts = [re.sub(r'"(true|[-\d][\d.e]*)"', r"\1", each) if self.random.random() < 0.5 else each
                     for each in self.random.sample(documents, len(documents))]
            if is_broken := self.random.random() < 0.6:
                i = self.random.randrange(len(parts))
                parts[i] = self.random.choice(["null", "~", "[]", '{"vms": null}', '{"vms": [null]}',
                                               parts[i][:self.random.randrange(1, len(parts[i]))]])
            text = self.random.choice(["\n", "\n---\n"]).join(parts)
            self.ctl("apply -f - --prune --yes", code=2 if is_broken else 0, stdin=text)
            self.assertEqual({vm.name: vm.vm_id for vm in self.client.list_vms()}, before, text)
