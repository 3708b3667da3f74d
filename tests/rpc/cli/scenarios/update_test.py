"""A set command changes only what it names."""
from cluster import SMALL, ClusterTest

TRAITS = "--label zone=n --taint owner=db --gpu T4:2 --overcommit-vcpu 4 --resource ports=4 --numa-cells 2"
HOST = "--reserved-vcpu 2 --disk-unknown --failed-gpu 1 --reserved-for blue"


class PatchTest(ClusterTest):
    def test_node_set_keeps_what_it_does_not_name(self):
        self.add_node("a", flags=f"{TRAITS} {HOST} --cordoned")
        traits = self.node("a")["traits"]
        self.ctl("node set a --label rack=7 --overcommit-memory 1.5")
        self.ctl("node list", "reserved for blue", "host reserves 2 vCPU", "/unknown", "failed GPU 1")
        traits["labels"]["rack"] = "7"
        traits["overcommit"]["memory"] = 1500
        self.assertEqual(self.node("a")["traits"], traits)

    def test_every_node_attribute_can_be_removed(self):
        self.add_node("a", flags=f"{TRAITS} {HOST}")
        self.add_node("plain")
        self.ctl("node set a --remove-label zone --remove-taint owner --remove-gpu T4 --remove-resource ports "
                 "--remove-overcommit --remove-numa-cells --remove-reserved --remove-reserved-for blue --disk-gib 0")
        self.assertEqual(self.node("a").get("traits"), self.node("plain").get("traits"))

    def test_only_matching_taints_are_removed(self):
        self.add_node("a", flags="--taint k=v --taint k=v:PreferNoSchedule")
        self.ctl("node set a --remove-taint k=other --remove-taint k:NoSchedule")
        self.assertEqual(self.node("a")["traits"]["taints"], [{"key": "k", "value": "v", "only_if_need_be": True}])

    def test_vm_set_keeps_what_it_does_not_name(self):
        self.add_node("a", flags=TRAITS)
        self.ctl(f"vm create v {SMALL} --label a=1 --tolerate * --gpus 1 --gpu-model T4 --require zone=n --prefer ssd "
                 "--require zone||rack --resource ports=1 --numa-cells 1 --policy random")
        needs = self.vm("v")["needs"]
        self.ctl("vm set v --vcpu 2 --label b=2 --gpus 2", "GPUs 0,1")
        needs["gpus"]["count"] = 2
        self.assertEqual(self.vm("v")["needs"], needs)
        self.ctl("vm get v", "a=1", "b=2", "2 vCPU, 1 GiB", "2 GPUs of model T4", "zone=n", " || ", "ssd", "ports=1")
        self.ctl("vm set v --remove-label a --remove-tolerate * --remove-gpus --remove-require zone --policy '' "
                 "--remove-prefer ssd --remove-alternatives --remove-resource ports --remove-numa-cells")
        vm = self.vm("v")
        self.assertEqual((vm["labels"], vm["gpus"], vm["cells"]), ({"b": "2"}, [], []))
        self.assertFalse(any(vm.get("needs", {}).values()), vm)

    def test_tenant_set_keeps_other_limits(self):
        self.ctl("tenant set b --vms 5 --vcpu 8 --resource ports=3 --resource seats=1")
        self.ctl("tenant set b --gpus 0 --remove-vcpu --remove-resource seats")
        self.assertEqual(self.quota("b"), {"vms": 5, "gpu_milli": 0, "others": {"ports": 3}})

    def test_gpus_can_be_added_removed_and_marked_as_failed(self):
        self.add_node("g", flags="--gpu T4:2")
        self.ctl(f"vm create plain {SMALL}")
        self.ctl("node set g --gpu T4:1")
        self.ctl("node set g --gpu T4:2 --failed-gpu 0")
        self.ctl(f"vm create v {SMALL} --gpus 1", "[GPU 1]")
        self.ctl(f"vm create w {SMALL} --gpus 1", code=1)
        self.ctl("node set g --gpu T4:1", "GPU", code=1)
        self.ctl("node set g --failed-gpu 2", code=2)
        self.ctl("node get g", "0: T4, 0/1 used, failed", "1: T4, 1/1 used")
        self.ctl("node set g --remove-failed-gpu 0")
        self.ctl(f"vm create w {SMALL} --gpus 1", "[GPU 0]")

    def test_cells_follow_the_capacity(self):
        self.add_node("a", flags="--numa-cells 2")
        self.ctl("node set a --memory-gib 128")
        self.assertEqual(self.node("a")["traits"]["cells"], [{"vcpu_milli": 8000, "memory_mib": 65536}] * 2)

    def test_flags_without_an_effect_are_usage_errors(self):
        for kind in ["node", "vm", "tenant", "group"]:
            self.ctl(f"{kind} set a", "nothing to change", code=2)
        for flags in ["--remove-label zone=n", "--vcpu 0", "--if-version 0 --vcpu 1", "--if-version '' --vcpu 1"]:
            self.ctl(f"node set a {flags}", flags.split()[0], code=2)


class ConcurrencyTest(ClusterTest):
    def test_concurrent_changes_of_different_fields_all_take_effect(self):
        self.add_node("a")
        self.ctl(f"vm create v {SMALL}")
        for size in range(2, 10):
            self.concurrently(f"node set a --vcpu {size * 10}", f"node set a --memory-gib {size * 10}",
                              f"node set a --label round={size}", "node cordon a",
                              f"vm set v --vcpu {size}", f"vm set v --memory-gib {size}")
            self.ctl("node list --show-labels", f"{size}.0/{size}0.0", f"round={size}", "cordoned")
            self.ctl("node get a", f"{size}0 vCPU, {size}0 GiB", f" {size} vCPU, {size} GiB")
            self.ctl("node uncordon a")

    def test_stale_version_changes_nothing(self):
        self.add_node("a")
        self.ctl(f"vm create v {SMALL}")
        self.ctl("group add g --apart node")
        for change, read in [("node set a --vcpu ", lambda: self.node("a")),
                             ("vm set v --vcpu ", lambda: self.vm("v")),
                             ("tenant set b --vms ", lambda: self.json("tenant get b")["tenant"]),
                             ("group set g --spread zone:", lambda: self.json("group list")["groups"][0])]:
            version = read()["version"]
            self.assertLess(version, 2**53)
            self.ctl(f"{change}2 --if-version {version}")
            changed = read()
            self.ctl(f"{change}3 --if-version {version}", "version", code=1)
            self.assertEqual(read(), changed)
