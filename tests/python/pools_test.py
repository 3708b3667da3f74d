"""Pools, CPU features, eviction strategies and cell resources, through blixardctl and the Python client."""
import json

from blixard import errors, v1
from cluster import LARGE, SMALL, ClusterTest, eventually


class PoolsTest(ClusterTest):
    def test_three_hosts_share_one_pool(self):
        self.start(3)
        for node in "abc":
            self.ctl(f"node register {node} --vcpu 8 --memory-gib 8 --disk-gib 1000 --label zone=north")
        self.ctl("vm create old --vcpu 1 --memory-gib 1 --disk-gib 300 --node a")
        self.ctl("vm create local --vcpu 1 --memory-gib 1 --disk-gib 900 --node c --local-disks")
        self.ctl("pool set san --nodes zone=north --capacity 1000 --default-storage")
        self.ctl("pool set other --default-storage", "already has the default", code=1)
        self.ctl("pool join san --dry-run", "1 VMs with 300 GiB would join")
        self.ctl("pool join san --output json", '"joined":["old"]')
        self.ctl("vm create new --vcpu 1 --memory-gib 1 --disk-gib 600 --node a")
        self.ctl("vm create more --vcpu 1 --memory-gib 1 --disk-gib 101", 'capacity in pool "san" (3)', code=1)
        self.ctl("vm set new --disk-gib 701", 'pool "san"', code=1)
        self.ctl("vm get new", "on pool san")
        self.ctl("node drain a --dry-run", "migrate new", "migrate old")
        self.ctl("cluster capacity", "local disks", code=1)
        self.ctl("vm migrate local --to b", "--disks-moved", code=1)
        self.ctl("vm migrate local --to b --disks-moved --already-done")
        self.kill(self.leader())
        [pool] = self.client.list_pools()
        self.assertEqual((pool.name, pool.used, pool.claims, pool.nodes), ("san", 900, 2, 3))
        self.client.set_pool(name="san", overcommit=2000)
        self.ctl("pool list", "2000", "capacity 1000 x2")
        self.ctl("pool delete san", "san", code=1)

    def test_pools_are_listed_in_pages_and_must_exist(self):
        self.start(1)
        self.client.register_node(name="a", capacity=LARGE)
        with self.assertRaises(errors.PoolNotFoundError):
            self.client.create_vm(name="v", resources=SMALL, needs={"pools": [{"name": "p0"}]})
        names = sorted(f"p{i}" for i in range(130))
        for name in names:
            self.client.set_pool(name=name, selector={"expressions": [{"key": "rack", "values": ["1"]}]})
        self.assertEqual([pool.name for pool in self.client.list_pools()], names)
        self.ctl("vm explain v --vcpu 1 --memory-gib 1 --pool p0", 'pool "p0" not reachable')
        self.client.delete_pool(name="p0")
        self.ctl("pool list p0", "not found", code=1)

    def test_drain_stops_a_vm_only_on_request(self):
        self.start(1)
        for node, features in ("a", "aes,avx2"), ("b", "aes"):
            self.client.register_node(name=node, capacity=LARGE)
            self.ctl(f"node set {node} --cpu-features {features}")
        self.ctl("vm create v --vcpu 1 --memory-gib 1 --node a")
        self.client.set_cpu_features(vm="v", features=["avx2"])
        self.assertEqual(json.loads(self.ctl("vm get v -o json"))["vm"]["status"]["cpu_features"], ["avx2"])
        self.assertEqual(json.loads(self.ctl("node get a -o json"))["node"]["status"]["cpu_features"], ["aes", "avx2"])
        self.ctl("node drain a --dry-run", "avx2", "--eviction restart", code=1)
        self.ctl("node drain a --dry-run --fallback restart", "stop v on a", "start v on b")
        self.ctl("vm set v --eviction stop")
        self.ctl("node drain a --auto-confirm", "1 stopped until the uncordon")
        self.assertTrue(self.client.get_vm(name="v").status.stopped_by_drain)
        self.ctl("node uncordon a")
        eventually(lambda: list(self.client.list_steps()))  # the controller starts it in a later write
        self.ctl("vm confirm v", "on a is running")

    def test_host_registers_huge_pages_and_gpu_cells(self):
        self.start(1)
        self.client.register_node(name="small", capacity=SMALL)
        cell = {"vcpu_milli": 8000, "memory_mib": 16_384}
        request = v1.RegisterHostRequest(
            node="a", capacity={"vcpu_milli": 16_000, "memory_mib": 32_768}, cells=[cell, cell],
            gpus=[{"model": "T4", "count": 2}], gpu_cells=[1, 1],
            huge_pages={"sizes": [{"page_mib": 1024, "pages": [8, 8]}]})
        for _ in range(2):
            self.call(self.leader(), "Nodes/RegisterHost", request, v1.RegisterHostResponse)
        self.assertEqual(self.client.get_node(name="a").capacity.memory_mib, 16_384)
        create = "vm create --vcpu 1 --numa-cells 1 --huge-pages 1Gi"
        self.ctl(f"{create} big --memory-gib 9", "NUMA cell", code=1)
        self.ctl(f"{create} v --memory-gib 6 --gpus 1 --gpu-locality required", "NUMA cell 1")
        self.ctl(f"{create} w --memory-gib 6 --gpus 1 --gpu-locality required", "GPU", code=1)
        self.ctl(f"{create} w --memory-gib 6 --gpus 1 --gpu-locality preferred", "NUMA cell 0")
        self.ctl(f"{create} huge --memory-gib 5", "insufficient huge pages", code=1)
        self.ctl("tenant set blue --memory-gib 512M")
        self.ctl(f"{create} tiny --memory-gib 1M --tenant blue", "quota", code=1)
        self.ctl("node set a --cell-resource sriov=2,0")
        self.ctl("node get a", "hugepages-1Gi: 12/16 used; by cell 6/8, 6/8", "T4 on NUMA cell 1", "0/2, 0/0")

    def test_refused_submission_says_whether_its_cause_passes(self):
        def retry_seconds(template, **needs):
            request = v1.SubmitVmsRequest(vms=[{"name": "new", "resources": SMALL, "needs": needs}],
                                          options={"template_name": template})
            response = self.call(self.addresses[0], "Operations/SubmitVms", request, v1.OperationResponse)
            self.assertTrue(response.no_fit and response.HasField("retry_seconds"), response)
            return response.retry_seconds

        self.start(1)
        self.client.update_settings(settings={"lease_seconds": 3600})
        self.client.register_node(name="a", capacity=LARGE)
        self.call(self.addresses[0], "Nodes/JoinNode",
                  v1.JoinNodeRequest(node="a", host={"templates": [{"name": "debian"}]}), v1.JoinNodeResponse)
        self.assertEqual(retry_seconds("absent"), 3)
        self.client.set_pool(name="licence", capacity=1)
        claim = [{"name": "licence", "amount": 1}]
        self.client.submit_vms(vms=[{"name": "old", "resources": SMALL, "needs": {"pools": claim}}],
                               options={"template_name": "debian"})
        self.assertEqual(retry_seconds("debian", pools=claim), 0)
        self.client.delete_vm(name="old")
        self.assertEqual(retry_seconds("debian", pools=claim), 150)
