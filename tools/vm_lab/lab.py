"""Three replicas and some emulated hosts on this machine."""
import json
import socket
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from guest import Counter, install_templates, parse_counter
from host import Daemon, Host, give_to_libvirt
from supervisor import expect, say, wait_for


def free_addresses(count: int) -> list[str]:
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    addresses = [f"127.0.0.1:{each.getsockname()[1]}" for each in sockets]
    for each in sockets:
        each.close()
    return addresses


class Lab:
    def __init__(self, directory: Path, built: Path, hosts: int = 3, agent_flags: Sequence[str] = (),
                 replica_flags: Sequence[str] = (), cores: int = 64, dashboard: bool = False) -> None:
        """`built` is the directory that tools/build prints."""
        self.directory = directory
        self.built = built
        self.ids: dict[str, int] = {}  # by VM name
        self.shown: dict[str, str] = {}
        directory.chmod(0o711)
        self.shared = directory / "shared"
        self.shared.mkdir()
        install_templates(self.shared)
        give_to_libvirt(self.shared)

        say("starting 3 replicas")
        http, *self.addresses = free_addresses(4)
        self.dashboard_url = f"http://{http}/" if dashboard else ""
        self.peer_flags = [f"--peer={number}={address}" for number, address in enumerate(self.addresses, 1)]
        self.replicas = {
            address: Daemon([built / "rpc/daemon/blixardd", "serve", f"--id={number}", *self.peer_flags,
                             f"--data-dir={directory}/replica-{number}", *replica_flags,
                             *([f"--http={http}"] if dashboard and number == 1 else [])],
                            directory / f"replica-{number}.log")
            for number, address in enumerate(self.addresses, 1)}

        names = [f"host-{number + 1}" for number in range(hosts)]
        say(f"starting libvirtd and blixard-agent for {', '.join(names)}")
        agent = [f"{built}/agent/blixard-agent", "--endpoints", ",".join(self.addresses), f"--vcpu={cores}",
                 "--memory-mib=1024", f"--template-dir={self.shared}", "--stop-timeout-s=1", *agent_flags]
        self.hosts: dict[str, Host] = {}
        for name in names:  # one at a time, so that node IDs and placements are the same in every run
            self.hosts[name] = Host(directory / name, agent)
            wait_for(f"{name} to join", lambda: self.nodes().get(name, {}).get("incarnation"))

    def call(self, *arguments: str) -> Any:
        """Runs blixardctl without the user's contexts, and returns its JSON output."""
        result = subprocess.run(
            [self.built / "rpc/cli/blixardctl", "--endpoints", ",".join(self.addresses), "--timeout=60",
             "--output=json", *arguments], env={"HOME": str(self.directory)}, capture_output=True, text=True)
        expect(result.returncode == 0, f"blixardctl {' '.join(arguments)} failed: {result.stdout}{result.stderr}")
        return json.loads(result.stdout)

    def start(self, *command: str) -> str:
        """Starts an operation and returns its ID."""
        return str(self.call(*command, "--no-wait")["operation"]["id"])

    def finish(self, operation: str, state: str) -> Any:
        """Waits for the operation to end in `state`, and returns it."""
        def get() -> Any:
            self.show_progress()
            return self.call("operation", "get", operation)["operation"]
        wait_for(f"operation {operation} to end", lambda: get()["state"] not in ("RUNNING", "CANCELLING"))
        ended = get()
        expect(ended["state"] == state, f"want {state}, got {ended}")
        return ended

    def show_progress(self) -> bool:
        """Prints the VMs whose state has changed. Returns whether all are running."""
        for name, vm in self.vms().items():
            state = vm["status"]["observed"].removeprefix("VM_STATE_").lower()
            text = f"migrating to {vm['status']['target']}" if state == "migrating" else f"{state} on {vm['node_name']}"
            if self.shown.get(name) != text:
                say(f"  {name}: {text}")
            self.shown[name] = text
        return all(text.startswith("running") for text in self.shown.values())

    def nodes(self) -> dict[str, Any]:
        """The status of each node."""
        return {node["name"]: node.get("status", {}) for node in self.call("node", "list").get("nodes", [])}

    def vms(self) -> dict[str, Any]:
        return {vm["name"]: vm for vm in self.call("vm", "list").get("vms", [])}

    def placements(self) -> dict[str, str]:
        return {name: vm["node_name"] for name, vm in self.vms().items()}

    def create(self, name: str, template: str, *flags: str) -> None:
        self.call("vm", "create", name, "--vcpu=1", "--memory-gib=16MiB", "--template", template, *flags)
        self.ids[name] = int(self.vms()[name]["vm_id"])

    def domain(self, name: str) -> str:
        return f"blixard-{self.ids[name]}"

    def counter(self, name: str) -> Counter:
        """Fails if the guest ever ran twice."""
        log = self.shared / f"{self.ids[name]}.serial"
        return parse_counter(name, log.read_text() if log.exists() else "")

    def await_counting(self) -> None:
        before = {name: self.counter(name).ticks for name in self.ids}
        for name, ticks in before.items():
            wait_for(f"{name} to count", lambda: self.counter(name).ticks > ticks + 5)

    def await_running(self) -> None:
        wait_for("all VMs to be reported as running", self.show_progress)
        self.await_counting()
