"""The clients of the soak test. Tenants, groups, label keys and label values never repeat."""
import itertools
import random
import threading
import time
import urllib.request
from collections import Counter, deque
from concurrent.futures import ThreadPoolExecutor

from blixard import Client, errors, v1

NODES = 500
LIVE_TENANTS = 50
VMS_PER_TENANT = 100


class Placements:
    """Each step adds a tenant with a quota, a group and VMs, and removes the oldest tenant."""

    def __init__(self, client: Client, counts: Counter[str], seed: int) -> None:
        self.client = client
        self.counts = counts
        self.random = random.Random(seed)
        self.numbers = itertools.count()
        self.tenants: deque[tuple[str, dict[str, int]]] = deque()  # with the VM ID of each acknowledged name
        self.pool = ThreadPoolExecutor(8)

    def register_nodes(self) -> None:
        for i in range(NODES):
            self.client.register_node(name=f"node-{i}", capacity={"vcpu_milli": 96_000, "memory_mib": 786_432},
                                      traits={"labels": self.topology(i)})

    @staticmethod
    def topology(node: int) -> dict[str, str]:
        return {"zone": f"zone-{node % 3}", "rack": f"rack-{node // 20}"}

    def acknowledged(self) -> dict[tuple[str, str], int]:
        return {(tenant, name): vm_id for tenant, vms in self.tenants for name, vm_id in vms.items()}

    def step(self) -> None:
        number = next(self.numbers)
        node = number % NODES
        self.client.patch_node(name=f"node-{node}", labels={f"key-{number}": f"value-{number}"},
                               remove_labels=[f"key-{number - NODES}"] if number >= NODES else [])
        self.add_tenant(number)
        if len(self.tenants) > LIVE_TENANTS:
            self.remove_tenant()

    def add_tenant(self, number: int) -> None:
        tenant = f"tenant-{number}"
        self.client.set_quota(tenant=tenant, quota={"vms": VMS_PER_TENANT})
        self.client.create_group(name="web", tenant=tenant, rules=[{"kind": "APART"}])
        vms = [v1.NewVm(name=f"vm-{i}", labels={f"build-{number}": f"{self.random.getrandbits(128):x}"},
                        resources={"vcpu_milli": self.random.choice((1000, 2000, 4000)), "memory_mib": 4096},
                        needs={"groups": ["web"] if i < 10 else [],
                               "required": [{"key": "zone", "op": "NOT_IN", "values": [f"closed-{number}"]}]})
               for i in range(VMS_PER_TENANT)]
        results = self.client.place_vms(tenant=tenant, vms=vms).results
        unexpected = {result.outcome for result in results} - {v1.VM_OUTCOME_PLACED, v1.VM_OUTCOME_ASK_AGAIN}
        assert not unexpected, f"unexpected outcomes for {tenant}: {unexpected}"
        placed = {vm.name: result.vm_id for vm, result in zip(vms, results) if result.outcome == v1.VM_OUTCOME_PLACED}
        self.tenants.append((tenant, placed))
        self.counts["placed"] += len(placed)

    def remove_tenant(self) -> None:
        """A lost write makes one of these calls fail with NotFoundError."""
        tenant, vms = self.tenants.popleft()
        list(self.pool.map(lambda name: self.delete_vm(tenant, name), vms))
        self.client.delete_group(name="web", tenant=tenant)
        self.client.set_quota(tenant=tenant)
        self.counts["deleted"] += len(vms)

    def delete_vm(self, tenant: str, name: str) -> None:
        deadline = time.monotonic() + 60
        while True:
            try:
                self.client.delete_vm(name=name, tenant=tenant)
                return
            except errors.UnsuitableError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.05)  # the VM is migrating


def drain(client: Client, node: str, counts: Counter[str]) -> None:
    """Drains the node and confirms each migration as its owner."""
    operation = client.drain_node(name=node).operation
    while operation.state == v1.Operation.RUNNING:
        time.sleep(0.1)
        for step in client.list_steps(operation=operation.id):
            if step.awaits_owner:
                client.confirm_step(tenant=step.tenant, name=step.vm, generation=step.generation)
                counts["migrated"] += 1
        operation = client.get_operation(id=operation.id)
    assert operation.state == v1.Operation.SUCCEEDED, f"the drain of {node} did not succeed: {operation}"
    client.patch_node(name=node, cordoned=False)
    counts["drains"] += 1


def browse(client: Client, http: str, counts: Counter[str]) -> None:
    """Runs a short watch, and reads what a dashboard and a scraper read."""
    with client.watch(after_index=client.list_tenants().applied_index) as watch:
        threading.Timer(0.2, watch.close).start()
        for _ in watch:
            pass
    counts["watches"] += 1
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for path in ("metrics", "dashboard/api/overview", "dashboard/api/map", "dashboard/api/memory"):
        with opener.open(f"http://{http}/{path}", timeout=60) as response:
            response.read()


class Mirror:
    """The VMs according to one watch that lasts for the whole run."""

    def __init__(self, client: Client) -> None:
        self.watch = client.watch(after_index=client.list_vms().applied_index)
        self.vms: dict[tuple[str, str], tuple[int, str]] = {}

    def follow(self) -> None:
        for change in self.watch:
            if change.kind == v1.Change.VM:
                self.vms[change.tenant, change.vm_name] = (change.vm_id, change.node_name)
            elif change.kind == v1.Change.VM_GONE:
                del self.vms[change.tenant, change.vm_name]
