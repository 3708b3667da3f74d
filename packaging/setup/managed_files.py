"""Writes files atomically, and keeps those that the user has edited. Shared by blixard-setup and its installer."""
import hashlib
import json
import os
import shutil
import tempfile
from pathlib import Path
from typing import Any


class SetupError(Exception):
    """Its message says what failed and what to do."""


def require(condition: object, message: str) -> None:
    if not condition:
        raise SetupError(message)


def write_file(path: Path, content: bytes, mode: int = 0o600, owner: tuple[str, str] | None = None) -> None:
    """The file appears complete, with its mode, user and group, or not at all."""
    path = path.resolve()
    path.parent.mkdir(parents=True, exist_ok=True)
    descriptor, draft = tempfile.mkstemp(dir=path.parent, prefix=f".{path.name}.")
    try:
        with open(descriptor, "wb") as file:
            file.write(content)
            file.flush()
            os.fsync(descriptor)
        if owner:
            shutil.chown(draft, *owner)
        os.chmod(draft, mode)
        os.replace(draft, path)
    finally:
        Path(draft).unlink(missing_ok=True)


def read_json(path: Path) -> dict[str, Any]:
    try:
        value = json.loads(path.read_bytes())
    except ValueError as error:
        raise SetupError(f"{path} is not valid JSON: {error}") from None
    require(isinstance(value, dict), f"{path} does not hold a JSON object")
    return dict(value)


def write_json(path: Path, value: object) -> None:
    write_file(path, (json.dumps(value, indent=2) + "\n").encode())


def digest(content: bytes) -> str:
    """MD5, so that it compares with dpkg's record of a config file."""
    return hashlib.md5(content, usedforsecurity=False).hexdigest()


class ManagedFiles:
    """Files below `root`. `digests` has the version of each that was last written; the caller stores it."""

    def __init__(self, root: Path, digests: dict[str, str]) -> None:
        self.root = root
        self.digests = digests
        self.warnings: list[str] = []

    def is_edited(self, name: str, content: bytes) -> bool:
        path = self.root / name
        return path.exists() and digest(path.read_bytes()) not in (self.digests.get(name), digest(content))

    def update(self, name: str, content: bytes, mode: int = 0o600, owner: tuple[str, str] | None = None) -> None:
        """An edited file stays. If it misses a change, the new version goes beside it as NAME.new."""
        path = self.root / name
        if not self.is_edited(name, content):
            write_file(path, content, mode, owner)
            self.digests[name] = digest(content)
        elif digest(content) != self.digests.get(name):
            write_file(Path(f"{path}.new"), content, mode, owner)
            self.warnings.append(f"kept {path}, which was edited; compare it with {path.name}.new")
