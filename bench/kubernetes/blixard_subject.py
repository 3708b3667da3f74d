"""Three blixardd replicas with mutual TLS and default settings.

The C++ client sends the measured calls (load_generator.cc). The Python client sets up and lists the cluster.
"""
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path

import blixard
from blixard import errors

from rounds import IN_FLIGHT, call_for_each
from servers import LOOPBACK, Servers, cpu_seconds_of
from workload import BenchmarkError, Machine

REPLICAS = 3
LABELS_LEVEL = 1  # the feature level that node labels and selectors need


class BlixardSubject:
    def __init__(self, blixardd: Path, generator: Path, servers: Servers, nodes: Sequence[Machine]) -> None:
        addresses = [f"{LOOPBACK}:{servers.reserve_port()}" for _ in range(REPLICAS)]
        for replica in range(1, REPLICAS + 1):
            servers.start(blixardd, [
                "serve", f"--id={replica}", f"--data-dir=replica-{replica}", "--reuse-port",
                *(f"--peer={peer}={address}" for peer, address in enumerate(addresses, 1)),
                "--tls=only", "--tls-cert=server.pem", "--tls-key=server.key", "--tls-ca=both-ca.pem",
                "--tls-peer-ca=server-ca.pem"], {})
        self._connect(servers, addresses)
        servers.wait_until(self._is_ready, "blixardd")
        addresses.insert(0, self._client.get_status().leader_address)
        self._connect(servers, addresses)
        call_for_each(self._register, nodes)
        self._generator = servers.enter_context(subprocess.Popen(
            [str(generator), str(IN_FLIGHT), "server-ca.pem", "client.pem", "client.key", *addresses],
            cwd=servers.directory, env=dict[str, str](), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        servers.callback(self._generator.kill)

    def place(self, vms: Sequence[Machine]) -> None:
        assert self._generator.stdin and self._generator.stdout
        lines = "\n".join(f"{vm.name} {vm.zone} {vm.vcpu_milli} {vm.memory_mib}" for vm in vms)
        print(len(vms), lines, file=self._generator.stdin, flush=True)
        if (status := self._generator.stdout.readline().strip()) != "OK":
            raise BenchmarkError(f"creating VMs failed: {status or 'the load generator exited'}")

    def generator_cpu_seconds(self) -> float:
        return time.process_time() + cpu_seconds_of(self._generator.pid)

    def list_hosts(self) -> dict[str, str]:
        return {vm.name: vm.node_name for vm in self._client.list_vms()}

    def _connect(self, servers: Servers, addresses: Sequence[str]) -> None:
        files = servers.directory
        self._client = servers.enter_context(blixard.Client(
            addresses, tls_ca=files / "server-ca.pem", tls_cert=files / "client.pem", tls_key=files / "client.key"))

    def _is_ready(self) -> bool:
        try:
            return bool(self._client.with_options(timeout=2).get_feature_level() >= LABELS_LEVEL)
        except errors.DeadlineExceededError:
            return False

    def _register(self, node: Machine) -> None:
        self._client.register_node(name=node.name,
                                   capacity={"vcpu_milli": node.vcpu_milli, "memory_mib": node.memory_mib},
                                   traits={"labels": {"zone": node.zone, "hostname": node.name}})
