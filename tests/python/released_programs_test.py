"""The programs of 0.3.0 beside the current ones."""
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

RELEASE = Path(os.environ.get("BLIXARD_RELEASED", ""), "9bf1152/bin/programs.tar.zst")


@unittest.skipUnless(RELEASE.exists() and shutil.which("zstd"), "needs zstd, and the programs in BLIXARD_RELEASED")
class ReleasedProgramsTest(ClusterTest):
    newer_flags = ()

    @classmethod
    def setUpClass(cls) -> None:
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        subprocess.run(["tar", "--zstd", "-xf", RELEASE, "-C", directory], check=True)
        cls.released = {name: str(next(directory.rglob(name))) for name in ("blixardd", "blixardctl")}

    def restart_as(self, program: str) -> None:
        address = self.addresses[0]
        self.kill(address)
        self.replicas[address] = self.enterContext(subprocess.Popen([program, *self.flags, "--hold-level"]))
        self.addCleanup(self.replicas[address].kill)

    def test_reads_and_retries_span_an_upgrade_and_its_rollback(self) -> None:
        with mock.patch.dict(os.environ, BLIXARDD=self.released["blixardd"]):
            self.start(1)
        self.flags = self.replicas[self.addresses[0]].args[1:]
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
