"""The programs of 0.3.0 and 0.4.0 beside the current ones."""
import json
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any
from unittest import mock

from cluster import LARGE, ClusterTest

from blixard import precondition

OWNER = "apply/manifest"


class Release040Test(ClusterTest):
    commit = "0d84a3d"
    placement = "--policy manual --node a"
    newer_flags = ()

    @classmethod
    def setUpClass(cls) -> None:
        archive = Path(os.environ.get("BLIXARD_RELEASED", ""), cls.commit, "bin/programs.tar.zst")
        if not (archive.exists() and shutil.which("zstd")):
            raise unittest.SkipTest("needs zstd, and the programs in BLIXARD_RELEASED")
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        subprocess.run(["tar", "--zstd", "-xf", archive, "-C", directory], check=True)
        cls.released = {name: str(next(directory.rglob(name))) for name in ("blixardd", "blixardctl")}

    def start_released(self) -> None:
        with mock.patch.dict(os.environ, BLIXARDD=self.released["blixardd"]):
            self.start(1)
        self.flags = self.replicas[self.addresses[0]].args[1:]

    def restart_as(self, program: str) -> None:
        address = self.addresses[0]
        self.kill(address)
        self.replicas[address] = self.enterContext(subprocess.Popen([program, *self.flags, "--hold-level"]))
        self.addCleanup(self.replicas[address].kill)

    def test_export_at_a_held_level_is_readable_after_the_rollback(self) -> None:
        self.start_released()
        self.ctl("node register a --vcpu 8 --memory-gib 8")
        self.ctl(f"vm create v --vcpu 1 --memory-gib 1 {self.placement}")
        self.restart_as(os.environ["BLIXARDD"])
        exports = [self.ctl(f"--timeout 60 export {flags}") for flags in ("", "--output json")]

        self.restart_as(self.released["blixardd"])
        with mock.patch.dict(os.environ, BLIXARDCTL=self.released["blixardctl"]):
            for exported in exports:
                self.ctl("--timeout 60 diff -f -", stdin=exported)


class Release030Test(Release040Test):
    commit = "9bf1152"
    placement = ""  # its manifests have no key `node`, which a manual VM needs

    def use_released_cli(self) -> None:
        self.start(1)
        self.enterContext(mock.patch.dict(os.environ, BLIXARDCTL=self.released["blixardctl"]))

    def apply(self, name: str) -> None:
        size = {"vcpu": 1, "memory": 1}
        self.ctl("apply -f -", stdin=json.dumps({
            "name": name, "nodes": [{"name": "a", "vcpu": 8, "memory": 8}],
            "vms": [{"name": "v", **size}, {"name": "w", "stopped": True, **size}]}))

    def owners(self) -> dict[str, str]:
        return {each.name: each.manifest for each in (*self.client.list_nodes(), *self.client.list_vms())}

    def test_only_apply_changes_the_owner(self) -> None:
        self.use_released_cli()
        self.apply("first")
        for command in "vm update v", "vm update v --vcpu 2", "vm set v", "node update a", "node set a":
            self.ctl(f"{command} --label {OWNER}=other", "read-only", code=2)
        for command in "vm update v", "node update a":
            self.ctl(f"{command} --label {OWNER}=first")
            self.ctl(f"{command} --label x=y")
        self.assertEqual(self.owners(), dict.fromkeys("avw", "first"))
        self.apply("second")
        self.assertEqual(self.owners(), dict.fromkeys("avw", "second"))

    def test_imports_and_adoption_do_not_copy_the_owner(self) -> None:
        self.use_released_cli()
        self.ctl("node import -", stdin=f"name,vcpu,memory_gib,labels\na,8,8,{OWNER}=app\n")
        self.ctl("node import - --overcommit-vcpu 4", stdin=f"name,vcpu,memory_gib,labels\nb,8,8,{OWNER}=app\n")
        rows = "".join(f"{row},1,1,{OWNER}=app\n" for row in ("u,a,running", "v,a,stopped", "w,,stopped"))
        self.ctl("vm import - --keep-stopped", stdin="name,node,state,vcpu,memory_gib,labels\n" + rows)
        self.ctl(f"vm adopt x --node a --vcpu 1 --memory 1 --label {OWNER}=app")
        self.assertEqual(self.owners(), dict.fromkeys("abuvwx", ""))

    def test_reads_and_retries_span_an_upgrade_and_its_rollback(self) -> None:
        self.start_released()
        client = self.client.with_options(timeout=60)
        client.register_node(name="a", capacity=LARGE)
        update: dict[str, Any] = {"name": "a", "traits": {}, "request_id": {"client_id": 1, "sequence": 1}}
        client.update_node(**update)
        seen = precondition(client.get_settings())

        self.restart_as(os.environ["BLIXARDD"])
        client.update_node(**update)
        settings = client.get_settings().settings
        settings.max_pending = 7
        client.update_settings(settings=settings, precondition=seen)

        self.restart_as(self.released["blixardd"])
        self.assertEqual(client.get_settings().settings, settings)
