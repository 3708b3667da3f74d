"""One `set` changes every field of its object, and never leaves it half changed in silence."""
import contextlib
import json
import os
import subprocess
from collections.abc import Callable, Iterator
from unittest import mock

from cluster import LARGE, SMALL, TOKENS, ClusterTest, eventually
from fake_replica import relay

from blixard import v1

GUESSES = {"vm": ["update", "options", "pin", "unpin", "set-template", "cpu-features"],
           "node": ["update", "cpu-features"], "tenant": ["quota", "limits"], "group": ["budget"]}


class SetTest(ClusterTest):
    def setUp(self) -> None:
        self.start(1, "--tick-ms=10")
        self.client.register_node(name="a", capacity=LARGE)
        self.create("x")

    def create(self, name: str) -> None:
        self.client.create_vm(name=name, resources=SMALL, labels={"app": "web"})

    def replace(self) -> None:
        self.client.delete_vm(name="x")
        self.create("x")

    def vm(self, name: str = "x") -> v1.Vm:
        return self.client.get_vm(name=name)

    @contextlib.contextmanager
    def after(self, method: str, action: Callable[[], object]) -> Iterator[None]:
        """Runs `action` between blixardctl's first call of `method` and its next call."""
        actions = {method: action}
        with relay(self.addresses[0], lambda called: actions.pop(called, lambda: None)()) as address:
            with mock.patch.object(self, "addresses", [address]):
                yield
        self.assertFalse(actions)

    def test_vm_set_changes_every_field(self) -> None:
        output = self.ctl("vm set x --vcpu 2 --priority 3 --pinned --protected --preemptible --eviction stop "
                          "--restart-without-fence --keep-disks --restart-policy never --cpu-features avx,aes")
        self.assertEqual(output, "VM x updated\n")
        options = v1.VmOptions(priority=3, pinned=True, protected=True, preemptible=True, restart_without_fence=True,
                               eviction="EVICTION_STRATEGY_STOP")
        vm = self.vm()
        self.assertEqual((vm.resources.vcpu_milli, vm.status.options, vm.status.cpu_features),
                         (2000, options, ["aes", "avx"]))
        self.assertEqual(vm.status.guest_options, v1.GuestOptions(keep_disks=True, restart_policy="NEVER"))
        json.loads(self.ctl("vm set x --pinned=false --remove-cpu-features -o json"))
        status = self.vm().status
        self.assertEqual((status.options.pinned, status.options.protected, status.cpu_features), (False, True, []))
        self.ctl("vm stop x")
        self.ctl("vm confirm x")
        self.ctl("vm set -l app=web --template t --priority 4 --keep-disks=false --label a=b")
        self.assertEqual((self.vm().status.options.template_name, self.vm().status.options.priority), ("t", 4))

    def test_a_flag_that_is_false_or_mistyped_changes_nothing(self) -> None:
        for command in "vm set x --protected", "vm set x --pinned", "pool set p --default-storage", "vm delete x --yes":
            for value in "maybe", "x", "9" * 20:
                self.ctl(f"{command}={value}", "want true or false", code=2)
        for command, fields in (("vm set x", "gpus numa-cells storage-pool alternatives"),
                                ("tenant set t", "vms vcpu memory-gib disk-gib gpus")):
            flags = " ".join(f"--remove-{field}=false" for field in fields.split())
            self.ctl(f"{command} {flags}", "nothing to change", code=2)

    def test_a_refusal_or_a_dry_run_changes_nothing(self) -> None:
        self.ctl("tenant set default --max-priority 5")
        self.ctl("group add g --apart node")
        before = self.ctl("export")
        for command, code in (("vm set x --vcpu 2 --keep-disks --priority 6", 1), ("vm set x --vcpu 99 --pinned", 1),
                              ("vm set x --keep-disks --template t", 1), ("vm set x --priority 6 --dry-run", 1),
                              ("vm set x --label a=b --template ''", 2), ("vm set x --pinned --vcpu 2 --if-id 9", 1),
                              ("vm set x --pinned --keep-disks --if-version 9", 1),
                              ("node set a --label a=b --cpu-features 'a b'", 2),
                              ("node set a --label a=b --cpu-features avx --if-version 9", 1),
                              ("tenant set t --max-pending 1 --if-version 9", 1),
                              ("group set g --max-unavailable 1 --if-version 9", 1)):
            self.ctl(command, "nothing was changed", code=code)
        self.ctl("vm set x --pinned --if-version 9", "has changed", code=1)
        for command in ("vm set x --pinned --vcpu 2", "tenant set t --vms 1 --max-pending 1",
                        "group set g --max-unavailable 1"):
            self.ctl(f"{command} --dry-run", "dry run")
            self.ctl(command.split(" --")[0], "nothing to change", code=2)
        self.assertEqual(self.ctl("export"), before)

    def test_a_late_refusal_names_the_flags_that_were_not_applied(self) -> None:
        with self.after("PatchVm", lambda: self.client.set_tenant_limits(limits={"max_priority": 0})):
            output = self.ctl("vm set x --vcpu 2 --keep-disks --priority 1 --pinned",
                              "incomplete: applied all flags except --priority, --pinned\n", code=1)
        self.assertNotIn("updated", output)
        vm = self.vm()
        self.assertEqual((vm.resources.vcpu_milli, vm.status.guest_options.keep_disks, vm.status.options.pinned),
                         (2000, True, False))

    def test_a_late_refusal_of_protection_keeps_the_disks(self) -> None:
        self.ctl("vm set x --keep-disks")
        with self.after("PatchVm", lambda: self.client.set_tenant_limits(limits={"max_priority": 0})):
            self.ctl("vm set x --vcpu 2 --keep-disks=false --protected --priority 1", "incomplete", code=1)
        self.assertTrue(self.vm().status.guest_options.keep_disks)

    def test_a_dry_run_lists_exactly_the_vms_that_would_change(self) -> None:
        self.ctl("vm set x --protected")
        self.ctl("vm create y --vcpu 1 --memory 1 --stopped --label app=web")
        for verb, flags in ("set", "--template t"), ("delete", ""):
            with self.subTest(verb):
                output = self.ctl(f"vm {verb} -l app=web {flags} --dry-run", f"dry run: vm {verb} y\n", code=1)
                self.assertNotIn(f"dry run: vm {verb} x", output)
                self.ctl(f"vm {verb} x {flags} --dry-run", code=1)
                self.ctl(f"vm {verb} -l app=web {flags}", "1 of 2 failed", code=1)

    def test_only_the_vm_that_was_read_changes(self) -> None:
        with self.after("PatchVm", self.replace):
            self.ctl("vm set x --vcpu 2 --pinned", "was replaced", code=1)
        with self.after("SetVmOptions", lambda: self.client.patch_vm(name="x", labels={"app": "db"})):
            self.ctl("vm set -l app=web --vcpu 2 --pinned", "nothing was changed", code=1)
        self.assertEqual((self.vm().resources.vcpu_milli, self.vm().status.options.pinned), (1000, False))
        self.ctl(f"vm set x --vcpu 2 --pinned --if-version {self.vm().version}")

    def test_a_pending_vm_is_followed_to_its_node_but_not_to_a_namesake(self) -> None:
        self.ctl("vm create p --vcpu 64 --memory 1 --queue --queue-seconds 900", "pending")
        with self.after("PatchVm", lambda: eventually(lambda: not list(self.client.list_pending_vms()))):
            self.ctl("vm set p --vcpu 1 --priority 2")
        self.assertEqual(self.vm("p").status.options.priority, 2)
        self.ctl("vm delete x")
        self.ctl("vm create x --vcpu 64 --memory 1 --queue --queue-seconds 900", "pending")
        with self.after("PatchVm", self.replace):
            self.ctl("vm set x --label a=b --priority 2", "was replaced", code=1)
        self.assertEqual(self.vm().status.options.priority, 0)

    def test_nodes_tenants_and_groups(self) -> None:
        self.ctl("node set a --cordoned --cpu-features avx")
        node = self.client.get_node(name="a")
        self.assertEqual((node.traits.cordoned, node.status.cpu_features), (True, ["avx"]))
        self.ctl(f"node set a --cordoned=false --remove-cpu-features --if-version {node.version}")
        node = self.client.get_node(name="a")
        self.assertEqual((node.traits.cordoned, node.status.cpu_features), (False, []))
        self.ctl("tenant set t --vms 3 --max-priority 7")
        self.ctl(f"tenant set t --max-pending 0 --if-version {self.client.get_tenant(tenant='t').version}")
        self.assertRegex(self.ctl("tenant get t", "limit 3"), r"max priority: +7\nmax pending: +0\n")
        self.ctl("group add g --apart node")
        self.ctl("group add t/g --apart node")
        self.ctl("group set g t/g --spread zone --max-unavailable 0")
        self.ctl("group set g t/g --max-unavailable 2")
        self.ctl("group set g --remove-max-unavailable")
        self.ctl("group get t/g", "spread by zone; max unavailable 2")
        self.assertEqual(self.ctl("group list").count("max unavailable"), 1)

    def test_vm_list_notes_pending_vms_on_standard_error(self) -> None:
        def note(*flags: str) -> str:
            return subprocess.run([os.environ["BLIXARDCTL"], "--endpoints", self.addresses[0], "vm", "list", *flags],
                                  check=True, capture_output=True, text=True).stderr
        self.assertEqual(note(), "")
        self.ctl("vm create p --vcpu 64 --memory 1 --queue")
        self.ctl("vm create t/p --vcpu 64 --memory 1 --queue")
        self.assertEqual(note(), "note: 2 VMs are pending; see blixardctl vm pending\n")
        self.assertIn("1 VM is pending", note("--tenant=t", "--output=json"))
        self.assertEqual(note("--tenant=u"), "")

    def test_misused_queue_flags_are_usage_errors(self) -> None:
        for flags, error in (("--queue-seconds 3", "--queue-seconds requires --queue\n"),
                             ("--queue --queue-seconds x", "--queue-seconds: want"), ("--queue", "VMs with --queue,")):
            self.ctl(f"vm place p q --vcpu 1 --memory 1 {flags}", error, code=2)

    def test_natural_guesses_are_usage_errors(self) -> None:
        before = self.ctl("export")
        for kind, verbs in GUESSES.items():
            for verb in verbs:
                name = "a" if kind == "node" else "x"
                for words in name, f"{name} --label a=b":
                    self.ctl(f"{kind} {verb} {words}", f'unknown command "{verb}"', " set", code=2)
        for verb in "create", "place":
            for flags in "--wait", "--queue --wait-seconds 3":
                self.ctl(f"vm {verb} big --vcpu 99 --memory 1 {flags}", "unknown flag --wait", code=2)
        self.assertEqual(self.ctl("export"), before)

    def test_json_of_groups_and_tenants_has_their_budgets_and_limits(self) -> None:
        def listed(command: str, key: str, *fields: str) -> list[list[object]]:
            return [[each[field] for field in fields] for each in json.loads(self.ctl(f"{command} -o json"))[key]]

        def budgets(command: str) -> list[list[object]]:
            return listed(f"group {command}", "budgets", "tenant", "group", "max_unavailable")

        def limits(command: str) -> list[list[object]]:
            return listed(f"tenant {command}", "limits", "tenant", "max_priority", "max_pending")
        for group in "g", "t/g", "u/g", "plain":
            self.ctl(f"group add {group} --apart node")
        for number, group in enumerate(["g", "t/g", "u/g"]):
            self.ctl(f"group set {group} --max-unavailable {number}")
        self.assertCountEqual(budgets("list"), [["", "g", 0], ["t", "g", 1], ["u", "g", 2]])
        self.assertCountEqual(budgets("list --tenant t"), [["", "g", 0], ["t", "g", 1]])
        self.assertEqual((budgets("get t/g"), budgets("get plain")), ([["t", "g", 1]], []))
        self.assertEqual(listed("group get g", "budgets", "version"),
                         [[each.version] for each in self.client.list_disruption_budgets() if not each.tenant])
        self.ctl("tenant set t --max-priority 1 --max-pending 2")
        self.ctl("tenant set idle --max-priority 3 --max-pending 4")
        self.assertCountEqual(limits("list"), [["t", 1, 2], ["idle", 3, 4]])
        self.assertEqual((limits("get t"), limits("get u")), ([["t", 1, 2]], []))


class TenantRoleTest(ClusterTest):
    def test_a_field_for_operators_stops_the_whole_change(self) -> None:
        self.start_with_tls()
        (self.files / "token").write_text(TOKENS["tenant:shop"])
        tenant = f"--tls-ca {self.ca} --token-file {self.files}/token"
        self.client.register_node(name="a", capacity=LARGE)
        self.ctl(f"{tenant} vm create shop/x --vcpu 1 --memory 1")
        self.ctl(f"{tenant} group add shop/g --apart node")
        for command in ("vm set x --vcpu 2 --pinned", "group set shop/g --apart zone --max-unavailable 0"):
            self.ctl(f"{tenant} {command}", "nothing was changed", code=1)
        self.ctl(f"{tenant} vm set x --memory 2 --protected")
        self.ctl(f"{tenant} vm get x", "1 vCPU, 2 GiB", "protected")
        self.assertNotIn("zone", self.ctl(f"{tenant} group get shop/g"))
        self.ctl(f"{tenant} tenant get", "shop")
        for command, key in ("group get shop/g", "budgets"), ("tenant get", "limits"):  # which it may not read
            self.assertNotIn(key, json.loads(self.ctl(f"{tenant} {command} -o json")))
