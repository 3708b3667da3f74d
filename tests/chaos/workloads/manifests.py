"""A tenant's manifests, and a colleague who changes their VMs at the worst moment."""
import contextlib
import json
import os
import select
import subprocess

from ..activity import Workload
from ..history import Kind
from ..lab.clients import operation
from .tenants import LABELS, ON_A_HOST

EDITS = ["replace", "replace-by-apply", "take-over", "label", "protect", "add"]


class Manifests(Workload):
    """A tenant applies and prunes a manifest, while a colleague replaces, takes over, edits and protects its VMs."""

    role = "tenant:green"
    pause_s = (1, 6)
    chance = 0.3

    def step(self) -> None:
        manifest = self.cluster.unique_name("manifest")
        edits = {self.cluster.unique_name("app"): edit for edit in self.random.sample(EDITS, 3)}
        untouched = self.cluster.unique_name("app")
        listed = [untouched, *(name for name, edit in edits.items() if edit != "add")]
        self._apply(manifest, listed)
        for name in untouched, *edits:
            self.cleanup.callback(self._remove, name)
        seen = {name: self.client.api.get_vm(name=name).vm_id for name in listed}
        if self.random.random() < 0.2:
            pending = self.cluster.unique_name("app")
            self.cleanup.callback(self._remove, pending)
            self._apply(manifest, [pending], require=["host", "nowhere"], wait=True)
            edits[pending] = "place"
        if self.random.random() < 0.3:
            bystander = self.cluster.unique_name("app")
            self.cleanup.callback(self._remove, bystander)
            self._edit(self.random.choice(["add-unnamed", "clone"]), bystander, manifest, seen)
        self.sleep(2)
        if self.random.random() < 0.2:
            self._edit("protect", untouched, manifest, seen)
        self._prune(manifest, edits, seen)
        self.sleep(3)  # until a status shows the result

    def _prune(self, manifest: str, edits: dict[str, str], seen: dict[str, int]) -> None:
        """The last edit races with the deletions, and the others happen during the prompt."""
        keyboard, terminal = os.openpty()
        self.cleanup.callback(os.close, keyboard)
        self.cleanup.callback(os.close, terminal)
        command = self.client.command("apply", "--prune", "-f", self._write_manifest(manifest, []))
        prune = self.cleanup.enter_context(subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal))
        self.cleanup.callback(prune.kill)
        if not self._await_prompt(keyboard):
            return
        *early, last = edits
        for name in early:
            self._edit(edits[name], name, manifest, seen)
        with contextlib.ExitStack() as deletions:
            for name, vm_id in seen.items():
                deletions.enter_context(self.history.during(Kind.DELETE, name, vm_id=vm_id, prompt=True))
            os.write(keyboard, b"yes\n")
            self.sleep(self.random.uniform(0, 0.02))
            self._edit(edits[last], last, manifest, seen)
            while prune.poll() is None and self.sleep(0.2):
                pass

    def _edit(self, edit: str, name: str, manifest: str, seen: dict[str, int]) -> None:
        with self.client.attempt():
            api = self.client.api
            if edit.startswith("replace"):
                self._delete(name, vm_id=seen[name])
            with operation(self.history, Kind.EDIT, name, edit=edit):
                if edit in ("replace", "clone"):
                    labels = LABELS | ({"apply/manifest": f"green/{manifest}"} if edit == "clone" else {})
                    vm = {"name": name, "resources": {"vcpu_milli": 100, "memory_mib": 64}, "labels": labels,
                          "needs": {"required": ON_A_HOST}}
                    api.submit_guests(vms=[vm], options={"template_name": "shared"})
                elif edit == "label":
                    api.patch_vm(name=name, labels={"edited": "true"})
                elif edit == "place":  # it gets a disk, which the user has not agreed to lose
                    api.patch_vm(name=name, remove_required=["nowhere"])
                    self.sleep(1)
                    api.get_vm(name=name)  # fails while it is pending
                elif edit == "protect":
                    api.set_vm_options(name=name, options={"protected": True})
                elif edit == "add-unnamed":
                    self._apply("", [name])
                else:
                    self._apply(f"other-{manifest}" if edit == "take-over" else manifest, [name])
            if edit == "protect":
                self._delete(name, vm_id=seen[name])  # must fail

    def _delete(self, name: str, **detail: object) -> None:
        with operation(self.history, Kind.DELETE, name, **detail):
            self.client.api.delete_vm(name=name)

    def _remove(self, name: str) -> None:
        with self.client.attempt():
            self.client.api.set_vm_options(name=name, options={"protected": False})
            self._delete(name)

    def _apply(self, manifest: str, names: list[str], **keys: object) -> None:
        self.client.ctl("apply", "-f", self._write_manifest(manifest, names, **keys))

    def _write_manifest(self, manifest: str, names: list[str], **keys: object) -> str:
        """The group keeps the manifest from being empty, which --prune refuses."""
        vms = [{"name": name, "vcpu": 0.1, "memory": "64MiB", "template": "shared", "require": "host", "labels": LABELS}
               | keys for name in names]
        groups = [{"name": "apps", "tenant": "green", "rules": [{"apart": "node"}]}]
        path = self.site.directory / f"{self.cluster.unique_name('file')}.json"
        path.write_text(json.dumps({"name": manifest or None, "groups": groups, "vms": vms}))
        return str(path)

    def _await_prompt(self, keyboard: int) -> bool:
        shown = b""
        while b'"yes"' not in shown:
            if not select.select([keyboard], [], [], 5)[0]:
                return False
            shown += os.read(keyboard, 4096)
        return True
