"""etcd, kube-apiserver and kube-scheduler with mutual TLS and without rate limits."""
import json
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from kubernetes_api import NODES, PODS, ApiClient
from rounds import call_for_each
from servers import LOOPBACK, Servers
from workload import BenchmarkError, Machine

ZONE_LABEL = "topology.kubernetes.io/zone"


@dataclass(frozen=True)
class Setup:
    name: str
    etcd_members: int
    percentage_of_nodes_to_score: int  # 0: the default. The scheduler never stops below 100 feasible nodes.
    gogc: int  # Go's heap growth between garbage collections, in percent


SETUPS = (
    Setup("Kubernetes", etcd_members=3, percentage_of_nodes_to_score=0, gogc=100),
    Setup("Kubernetes tuned", etcd_members=1, percentage_of_nodes_to_score=1, gogc=400),
)


def quantities(machine: Machine) -> dict[str, str]:
    return {"cpu": f"{machine.vcpu_milli}m", "memory": f"{machine.memory_mib}Mi"}


def node_manifest(node: Machine) -> object:
    capacity = quantities(node) | {"pods": "110"}
    return {"apiVersion": "v1", "kind": "Node",
            "metadata": {"name": node.name, "labels": {ZONE_LABEL: node.zone, "kubernetes.io/hostname": node.name}},
            "status": {"capacity": capacity, "allocatable": capacity}}


def pod_manifest(vm: Machine) -> object:
    container = {"name": "vm", "image": "never-pulled", "resources": {"requests": quantities(vm)}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": vm.name},
            "spec": {"nodeSelector": {ZONE_LABEL: vm.zone}, "containers": [container]}}


class KubernetesSubject:
    def __init__(self, programs: Path, setup: Setup, servers: Servers, nodes: Sequence[Machine]) -> None:
        self._programs = programs
        self._setup = setup
        self._servers = servers
        port = servers.reserve_port()
        self._start_api_server(port, self._start_etcd())
        self._api = ApiClient(servers, port)
        servers.wait_until(lambda: self._api.responds("/readyz") and self._api.responds("/api/v1/namespaces/default"),
                           "kube-apiserver")
        call_for_each(lambda node: self._api.create(NODES, node_manifest(node)), nodes)
        # The scheduler lists all nodes before it binds a pod, so it knows them when the warm-up ends.
        self._start_scheduler(port)
        self._bindings = self._api.watch_bindings()

    def place(self, vms: Sequence[Machine]) -> None:
        call_for_each(lambda vm: self._api.create(PODS, pod_manifest(vm)), vms)
        for bound in range(len(vms)):
            if error := self._bindings.get():
                self._servers.check_alive()
                raise BenchmarkError(f"only {bound} of {len(vms)} pods are bound: {error}")

    def generator_cpu_seconds(self) -> float:
        return time.process_time()

    def list_hosts(self) -> dict[str, str]:
        return {pod["metadata"]["name"]: pod["spec"].get("nodeName", "") for pod in self._api.get(PODS)["items"]}

    def _start(self, program: str, *arguments: str) -> None:
        self._servers.start(self._programs / program, arguments, {"GOGC": str(self._setup.gogc)})

    def _reserve_url(self) -> str:
        return f"https://{LOOPBACK}:{self._servers.reserve_port()}"

    def _start_etcd(self) -> list[str]:
        """Returns the members' client URLs."""
        peers = {f"etcd-{member}": self._reserve_url() for member in range(self._setup.etcd_members)}
        clients = {name: self._reserve_url() for name in peers}
        for name in peers:
            self._start(
                "etcd", f"--name={name}", f"--data-dir={name}", "--logger=zap", "--enable-grpc-gateway=false",
                "--initial-cluster=" + ",".join(f"{peer}={url}" for peer, url in peers.items()),
                f"--listen-peer-urls={peers[name]}", f"--initial-advertise-peer-urls={peers[name]}",
                f"--listen-client-urls={clients[name]}", f"--advertise-client-urls={clients[name]}",
                "--client-cert-auth", "--cert-file=server.pem", "--key-file=server.key",
                "--trusted-ca-file=client-ca.pem",
                "--peer-client-cert-auth", "--peer-cert-file=server.pem", "--peer-key-file=server.key",
                "--peer-trusted-ca-file=server-ca.pem")
        return list(clients.values())

    def _start_api_server(self, port: int, etcd_urls: Sequence[str]) -> None:
        self._start(
            "kube-apiserver", f"--bind-address={LOOPBACK}", f"--secure-port={port}", f"--external-hostname={LOOPBACK}",
            # The reconciler rejects a loopback address. The service range is reserved for documentation.
            f"--advertise-address={LOOPBACK}", "--endpoint-reconciler-type=none",
            "--service-cluster-ip-range=192.0.2.0/24",
            "--tls-cert-file=server.pem", "--tls-private-key-file=server.key", "--client-ca-file=client-ca.pem",
            "--anonymous-auth=false", "--authorization-mode=RBAC", "--profiling=false",
            "--etcd-servers=" + ",".join(etcd_urls), "--etcd-cafile=server-ca.pem", "--etcd-certfile=client.pem",
            "--etcd-keyfile=client.key",
            f"--service-account-issuer=https://{LOOPBACK}:{port}", "--service-account-key-file=server.pem",
            "--service-account-signing-key-file=server.key",
            # Without a controller manager, no service account appears and no node loses its not-ready taint.
            "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition",
            "--enable-priority-and-fairness=false", "--max-requests-inflight=0", "--max-mutating-requests-inflight=0")

    def _start_scheduler(self, port: int) -> None:
        kubeconfig = {
            "apiVersion": "v1", "kind": "Config", "current-context": "bench",
            "contexts": [{"name": "bench", "context": {"cluster": "bench", "user": "bench"}}],
            "clusters": [{"name": "bench", "cluster": {"server": f"https://{LOOPBACK}:{port}",
                                                       "certificate-authority": "server-ca.pem"}}],
            "users": [{"name": "bench", "user": {"client-certificate": "client.pem", "client-key": "client.key"}}]}
        configuration = {
            "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
            "clientConnection": {"kubeconfig": "kubeconfig.json", "qps": 1_000_000, "burst": 1_000_000},
            "leaderElection": {"leaderElect": False}, "enableProfiling": False, "enableContentionProfiling": False,
            "percentageOfNodesToScore": self._setup.percentage_of_nodes_to_score}
        (self._servers.directory / "kubeconfig.json").write_text(json.dumps(kubeconfig))
        (self._servers.directory / "scheduler.json").write_text(json.dumps(configuration))
        self._start("kube-scheduler", "--config=scheduler.json", f"--bind-address={LOOPBACK}", "--secure-port=0")
