"""Runs blixard-setup in an empty home directory."""
import json
import os
import shlex
import socket
import subprocess
import tempfile
import tomllib
import unittest
from pathlib import Path
from typing import Any

PROGRAM = Path("packaging/setup/blixard-setup").absolute()
THREE = "--machine a=127.0.0.1 b=127.0.0.2 c=127.0.0.3"


def snapshot(directory: Path) -> dict[str, bytes]:
    return {str(path.relative_to(directory)): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def append(path: Path, text: str) -> None:
    path.write_text(path.read_text() + text)


class WorkstationTest(unittest.TestCase):
    def setUp(self) -> None:
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.prod = self.home / "prod"
        self.machines = self.prod / "machines"

    def reserve(self, address: str = "127.0.0.1") -> str:
        """Returns an endpoint for a replica with --reuse-port."""
        holder = self.enterContext(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        holder.bind((address, 0))
        return f"{address}:{holder.getsockname()[1]}"

    def attempt(self, *command: str | Path) -> subprocess.CompletedProcess[str]:
        return subprocess.run(command, cwd=self.home, env={"HOME": str(self.home), "PATH": os.defpath}, timeout=120,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def execute(self, *command: str | Path, code: int = 0) -> str:
        done = self.attempt(*command)
        self.assertEqual(done.returncode, code, done.stdout)
        self.assertNotIn("Traceback", done.stdout)
        return done.stdout

    def generate(self, flags: str = "", *, code: int = 0, directory: str = "prod") -> str:
        return self.execute(PROGRAM, directory, *shlex.split(flags), code=code)

    def steps(self, flags: str = "", *, directory: str = "prod") -> list[str]:
        """Returns the next steps, without the warnings that may surround them."""
        printed = self.generate(f"{flags} -o json", directory=directory)
        return json.JSONDecoder().raw_decode(printed, printed.index("{\n"))[0]["next_steps"]

    def config(self, machine: str, name: str = "blixardd.conf") -> dict[str, Any]:
        return tomllib.loads((self.machines / machine / name).read_text())
