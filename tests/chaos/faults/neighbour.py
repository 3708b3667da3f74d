"""A second cluster on the same storage. Its guests and disks are ground truth like any others."""
from ..activity import Fault
from ..history import NEIGHBOUR, Kind
from ..lab.clients import Client, operation
from ..lab.site import PORT, Service

POPULATION = 8
LEAD = 3  # by how many VM IDs it gets ahead of the first cluster


class SecondCluster(Fault):
    """Runs another cluster on the shared storage, whose VMs come and go under the same IDs."""

    duration_s = (40, 80)
    weight = 3
    limit = 1

    def inject(self) -> None:
        self.claim("the second cluster")
        endpoints = [self._start_replica()]
        hosts = [self.cluster.add_host(NEIGHBOUR, endpoints=endpoints) for _ in range(2)]
        for host in hosts:
            host.install_bare_template()
            host.agent.release()
        client = Client(self.site, endpoints=endpoints)
        while self.hold(0.5):
            with client.attempt():
                self._step(client)

    def _start_replica(self) -> str:
        """It runs until the end, so that the first cluster keeps meeting its disks."""
        site, name = self.site, self.cluster.unique_name(f"{NEIGHBOUR}-replica")
        ip, stem = site.network.attach(name), site.directory / name
        command = [site.programs.blixardd, "serve", "--id=1", f"--peer=1={ip}:{PORT}", f"--data-dir={stem}",
                   "--tls=only", f"--tls-ca={site.ca_bundle}", f"--tls-peer-ca={site.replica_ca.certificate}",
                   f"--tls-cert={stem}.pem", f"--tls-key={stem}.key", "--disk-reserve-mib=16", "--tick-ms=100"]
        with site.lock:
            site.replica_ca.issue(stem, name, ip)
            Service(site, name, Kind.NEIGHBOUR_DOWN, command, stem.with_suffix(".log")).release()
        return f"{ip}:{PORT}"

    def _step(self, client: Client) -> None:
        """Goes through the IDs that the first cluster has used, and then races it for the next ones."""
        vms = sorted(client.api.list_vms(), key=lambda vm: vm.vm_id)
        used = [int(vm["identity"].partition("#")[2]) for vm in self.history.statuses[-1].vms.values()]
        if len(vms) >= POPULATION:
            name = self.random.choice(vms[:-LEAD]).name
            with operation(self.history, Kind.DELETE, name):
                client.api.delete_vm(name=name)
        if not vms or vms[-1].vm_id < max(used, default=0) + LEAD:
            vm = {"name": self.cluster.unique_name(NEIGHBOUR), "resources": {"vcpu_milli": 100, "memory_mib": 64}}
            is_bare = vms and vms[-1].vm_id + 1 in used and self.random.random() < 0.3
            client.api.submit_guests(vms=[vm], options={"template_name": "bare" if is_bare else "shared"})
