"""Output says what happened, in the words of the command line, and is safe to print."""
import signal

from cluster import SMALL, ClusterTest

CONTROLS = "\x1b[31mx\nrow\x7f\x9b\u202e"
ESCAPED = r"\x1b[31mx\nrow\x7f\u009b\u202e"


class EscapingTest(ClusterTest):
    def check_escaped(self, command, code=0):
        output = self.ctl(command, code=code)
        self.assertIn(r"[31mx\nrow", output)
        self.assertTrue(output.replace("\n", "").isprintable(), repr(output))

    def test_stored_text_is_escaped(self):
        self.add_node("a", flags=f"--label 'zone={CONTROLS}'")
        self.ctl("group add g --apart zone")
        self.ctl(f"vm create v {SMALL} --group g --label 'note={CONTROLS}'")
        self.ctl("vm list --show-labels", ESCAPED)
        self.assertEqual(self.vm("v")["labels"], {"note": CONTROLS})
        for command in ["vm list --show-labels", "vm get v", "node list --show-labels", "node get a",
                        "--output json vm get v", "export", "export -o json",
                        f"vm adopt w {SMALL} --node a --group g", "group violations", f"backup save '{CONTROLS}'"]:
            self.check_escaped(command)

    def test_errors_are_escaped(self):
        for flag in ["--policy", "--require", "--label", "--tenant", "--gpus", "--output", "--resource"]:
            self.check_escaped(f"vm create v {SMALL} {flag} '{CONTROLS}'", code=2)
        self.check_escaped(f"vm '{CONTROLS}'", code=2)
        self.check_escaped(f"wal verify '{CONTROLS}'", code=2)

    def test_invalid_utf8_is_refused(self):
        self.assertEqual(self.ctl(f"vm create v {SMALL} --label k=caf\udce9", code=2),
                         'blixardctl: "caf\\xe9" is not valid UTF-8\n')


class LocationTest(ClusterTest):
    def setUp(self):
        super().setUp()
        self.add_node("g", flags="--gpu T4:4 --numa-cells 2")

    def test_responses_listings_and_watches_name_cells_and_gpus(self):
        self.ctl("vm adopt old --node g --vcpu 8 --memory-gib 4 --on-cells 0 --on-gpus 0,2", "[NUMA cell 0, GPUs 0,2]")
        spec = f"{SMALL} --gpus 2 --numa-cells 1"
        for command in [f"vm place v {spec} --dry-run", f"vm place v {spec}", "vm get v", "vm list",
                        "watch --after 0 --count 3"]:
            self.ctl(command, "g [NUMA cell 1, GPUs 1,3]")
        self.ctl("node list", "4/4 GPUs used")
        self.ctl("node get g", "0: 8/8 vCPU, 4/32 GiB", "1: 1/8 vCPU, 1/32 GiB", "3: T4, 1/1 used")
        self.ctl("vm delete v")
        placement = self.json(f"vm create v {spec}")["placement"]
        self.assertEqual((placement["node_name"], placement["cells"], placement["gpus"]), ("g", [1], [1, 3]))

    def test_adoption_checks_the_indexes(self):
        for flags, code in [("--on-gpus 4", 1), ("--on-cells 2", 1), ("--on-gpus 1,1", 2), ("--on-gpus 1 --gpus 2", 2)]:
            self.ctl(f"vm adopt v --node g {SMALL} {flags}", code=code)

    def test_resize_names_the_new_cell_or_the_obstacle(self):
        for name in "xy":
            self.ctl(f"vm adopt {name} --node g --vcpu 4 --memory-gib 4 --on-cells 0")
        self.ctl("vm set y --vcpu 6", "[NUMA cell 1]")
        self.ctl("vm set y --vcpu 9", "NUMA", code=1)


class WatchTest(ClusterTest):
    def test_says_what_changed(self):
        self.add_node("a")
        for command in ["node cordon a", "node uncordon a", "node set a --label x=y"]:
            self.ctl(command)
        details = [line.partition("(")[2] for line in self.ctl("watch --after 0 --count 4").splitlines()]
        self.assertEqual(details, ["added)", "cordoned)", "uncordoned)", "labels changed)"])

    def test_future_position_is_refused(self):
        self.ctl("watch --after 99999", "cannot continue the watch", code=1)

    def test_position_from_before_a_restore_is_refused(self):
        self.add_node("a")
        self.ctl("backup save b")
        for number in range(6):
            self.ctl(f"vm create old{number} {SMALL}")
        position = self.json("vm list")["applied_index"]
        watch = self.begin(f"--timeout 600 watch --after {position - 1}")
        self.assertIn(b"old5", watch.stdout.readline())
        watch.send_signal(signal.SIGSTOP)  # until the new log has passed its position
        self.stop()
        self.ctl(f"backup restore b --to restored --peer 1={self.address}")
        self.start("restored")
        for number in range(10):
            self.ctl(f"vm create new{number} {SMALL}")
        watch.send_signal(signal.SIGCONT)
        self.assertNotIn("VM new", self.finish(watch, "cannot continue the watch", code=1))
        self.ctl(f"watch --after {position}", "cannot continue the watch", code=1)


class WordingTest(ClusterTest):
    def test_node_flag_is_binding_as_its_help_says(self):
        self.add_node("small", 1)
        self.add_node("big")
        self.ctl("vm create --help", "fail if the VM does not fit")
        self.ctl("vm create v --vcpu 2 --memory-gib 1 --node small", "insufficient vCPU", code=1)

    def test_listings_show_ratios_exact_numbers_and_extended_resources(self):
        self.add_node("a", flags="--overcommit-vcpu 4 --resource nvidia.com/gpu=2")
        self.ctl("tenant set b --vms 1234567 --vcpu 1234567.5 --resource nvidia.com/gpu=3")
        self.ctl(f"vm create v --tenant b {SMALL} --resource nvidia.com/gpu=2")
        self.ctl("node list", "overcommit vCPU x4")
        self.ctl("node get a", "nvidia.com/gpu: 2/2 used")
        self.ctl("tenant list", "1/1234567 ", "1/1234567.5", "nvidia.com/gpu 2/3")

    def test_errors_name_commands_and_values(self):
        self.add_node("a")
        self.ctl("tenant set default --vms 0")
        errors = self.ctl(f"vm create v {SMALL}", "blixardctl tenant", code=1)
        errors += self.ctl(f"vm create v {SMALL} --policy best", "valid policies: balanced", code=2)
        self.assertNotRegex(errors, r"policies\.h|ListTenants")
