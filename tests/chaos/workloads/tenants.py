"""The tenants' work."""
import json
import os
import select
import subprocess
from typing import Any

from blixard import v1
from supervisor import wait_for

from ..activity import Workload
from ..history import Kind
from ..lab.clients import operation
from ..lab.cluster import size

TENANT = "blue"
ON_A_HOST = [{"key": "host", "op": "EXISTS"}]  # other nodes only hold the data of the register and the set
LABELS = {"guest": "true"}


class VmLifecycle(Workload):
    """A tenant creates, stops, starts, restarts and deletes VMs. It never reuses a name."""

    role = f"tenant:{TENANT}"
    pause_s = (0.3, 1.5)
    chance = 1
    POPULATION = 16
    LONG_LIVED = 10  # the oldest VMs are left alone, since each request ends the outage that a check is timing

    def prepare(self) -> None:
        """On a cluster that cannot start guests, most checks would pass."""
        for _ in range(self.POPULATION):
            with self.client.attempt():
                self._create()
            self.sleep(0.1)
        wait_for("the first guests to start", lambda: len(self.history.find(Kind.GUEST)) >= self.POPULATION / 2, 60)
        self.sleep(1)

    def step(self) -> None:
        vms = {name: vm for name, vm in self.history.statuses[-1].vms.items() if name.startswith("vm-")}
        if len(vms) < self.POPULATION:
            for _ in range(min(self.POPULATION - len(vms), 4)):
                self._create()
            self.sleep(1)  # until the status lists them
            return
        name = self.random.choice(sorted(vms, key=lambda each: int(each.removeprefix("vm-")))[self.LONG_LIVED:])
        if vms[name]["desired"] == "RUNNING":
            kind = self.random.choice([Kind.STOP, Kind.STOP, Kind.RESTART, Kind.DELETE, None, None, None])
        else:
            kind = self.random.choice([Kind.START, Kind.DELETE])
        if kind:
            with operation(self.history, kind, name):
                self._change(kind, name)

    def _create(self) -> None:
        name, is_local = self.cluster.unique_name("vm"), self.random.random() < 0.25
        options: dict[str, Any] = {
            "template_name": "local" if is_local else "shared",
            "restart_without_fence": not is_local and self.random.random() < 0.1,
            "eviction": self.random.choice([v1.EVICTION_STRATEGY_MIGRATE] * 4 + [v1.EVICTION_STRATEGY_STOP,
                                                                                 v1.EVICTION_STRATEGY_RESTART])}
        vm = {"name": name, "resources": size(self.random.randint(1, 2)), "labels": LABELS,
              "node": self.pick_host().name if self.random.random() < 0.5 else "",
              "needs": {"required": ON_A_HOST, "local_disks": is_local, "policy": "most_available"}}
        with operation(self.history, Kind.CREATE, name, **options):
            self.client.api.submit_guests(vms=[vm], options=options)

    def _change(self, kind: Kind, name: str) -> None:
        api = self.client.api
        if kind == Kind.DELETE:
            api.delete_vm(name=name)
        elif kind == Kind.RESTART:
            api.restart_vm(name=name)
        else:
            api.set_vm_state(name=name, desired=v1.VM_STATE_RUNNING if kind == Kind.START else v1.VM_STATE_STOPPED)


class Manifests(Workload):
    """A tenant applies and prunes a manifest. During the prompt, a colleague may replace the VM by a namesake."""

    role = "tenant:green"
    pause_s = (3, 12)
    chance = 0.2

    def step(self) -> None:
        name = self.cluster.unique_name("app")
        self.client.ctl("apply", "-f", self._write_manifest(name, [name]))
        seen = self.client.api.get_vm(name=name).vm_id
        self.sleep(2)
        keyboard, terminal = os.openpty()
        self.cleanup.callback(os.close, keyboard)
        self.cleanup.callback(os.close, terminal)
        command = self.client.command("apply", "--prune", "-f", self._write_manifest(name, []))
        prune = self.cleanup.enter_context(subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal))
        self.cleanup.callback(prune.kill)
        if not self._await_prompt(keyboard):
            return
        if self.random.random() < 0.5:
            self._replace(name, seen)
        with self.history.during(Kind.DELETE, name, vm_id=seen, prompt=True):
            os.write(keyboard, b"yes\n")
            while prune.poll() is None and self.sleep(0.2):
                pass

    def _write_manifest(self, manifest: str, names: list[str]) -> str:
        """The group keeps the manifest from being empty, which --prune refuses."""
        vms = [{"name": name, "vcpu": 0.1, "memory": "64MiB", "template": "shared", "require": "host", "labels": LABELS}
               for name in names]
        groups = [{"name": "apps", "tenant": "green", "rules": [{"apart": "node"}]}]
        path = self.site.directory / f"{manifest}.json"
        path.write_text(json.dumps({"name": manifest, "groups": groups, "vms": vms}))
        return str(path)

    def _await_prompt(self, keyboard: int) -> bool:
        shown = b""
        while b'"yes"' not in shown:
            if not select.select([keyboard], [], [], 5)[0]:
                return False
            shown += os.read(keyboard, 4096)
        return True

    def _replace(self, name: str, seen: int) -> None:
        with operation(self.history, Kind.DELETE, name, vm_id=seen):
            self.client.api.delete_vm(name=name)
        vm = {"name": name, "resources": {"vcpu_milli": 100, "memory_mib": 64}, "labels": LABELS,
              "needs": {"required": ON_A_HOST}}
        self.client.api.submit_guests(vms=[vm], options={"template_name": "shared"})
        self.sleep(3)
