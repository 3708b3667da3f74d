"""The cluster's entry in the contexts file of blixardctl, which is the message Contexts of rpc/proto/output.proto."""
import os
from pathlib import Path

from managed_files import read_json, require, write_json


class OperatorContext:
    """Never changes which context is current, so that no later command goes to another cluster unannounced."""

    def __init__(self, name: str, directory: Path) -> None:
        self._path = Path(os.environ.get("XDG_CONFIG_HOME") or Path.home() / ".config") / "blixard/contexts.json"
        self._file = read_json(self._path) if self._path.exists() else {}
        contexts = self._file.setdefault("contexts", [])
        require(isinstance(contexts, list) and all(isinstance(each, dict) for each in contexts),
                f"{self._path} does not hold a list of contexts")
        ours = {"name": name, "tls_ca": str(directory / "ca/replicas.pem"),
                "tls_cert": str(directory / "operator.pem"), "tls_key": str(directory / "operator.key")}
        if not any(each.get("name") == name for each in contexts):
            contexts.append(ours)
        self._entry = next(each for each in contexts if each.get("name") == name)
        self.is_foreign: bool = self._entry.get("tls_ca") != ours["tls_ca"]

    def save(self, endpoints: list[str], *, former: list[str]) -> bool:
        """Returns false, and keeps the entry, if the user has given it another CA or other endpoints."""
        if self.is_foreign or (former and self._entry.get("endpoints") not in (None, former, endpoints)):
            return False
        self._entry["endpoints"] = endpoints
        write_json(self._path, self._file)
        return True
