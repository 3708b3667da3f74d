"""The probe, the time limits and the configuration of blixard-fence."""
import subprocess
import sys

from rack import FENCE, RackTest

# Runs the command with a resolver that needs nearly all of the probe's time.
SLOW_LOOKUP = """import runpy, socket, sys, time
look_up = socket.getaddrinfo
socket.getaddrinfo = lambda *arguments, **options: time.sleep(4.5) or look_up(*arguments, **options)
runpy.run_path(sys.argv.pop(1), run_name="__main__")
"""


class ProbeTest(RackTest):
    def test_one_answer_spares_the_host_with_a_constant_reason(self):
        addresses = [self.host(kind, ["bmc"]) for kind in ("hung", "refusing", "answering", "answering")]
        reasons = set()
        for probe in addresses[:3], addresses[3:]:
            self.configure([self.device("bmc")], probe=probe, power_on=False)
            reasons.add(self.fence("a 7", "ssh root@REPLICA blixard-fence --no-probe a 7 && "
                                          "blixardctl node fence a --incarnation 7", code=1))
        self.assertEqual(len(reasons), 1)
        self.fence("--probe a", "answers", code=1)
        self.assertEqual(self.log(), [])
        self.fence("--no-probe a 7")
        self.assertEqual(self.states("bmc"), ["off"])

    def test_the_kernel_alone_is_no_answer(self):
        self.configure([self.device("bmc")], probe=map(self.host, ("hung", "closing", "refusing")), power_on=False)
        self.fence("a 1")
        self.assertEqual(self.states("bmc"), ["off"])

    def test_host_that_cannot_be_asked_is_spared(self):
        self.configure([self.device("bmc")], probe=["empty..label:22"], power_on=False)  # fails without a DNS query
        self.fence("a 1", "cannot look up", "--no-probe", code=1)
        self.assertEqual(self.log(), [])
        self.fence("--no-probe a 1", "a was powered off")

    def test_examples_run_the_command_on_a_replica(self):
        examples = self.fence("--help").partition("Examples")[2].splitlines()
        self.assertEqual([line.split()[0] for line in examples if "blixard-fence" in line], ["ssh", "ssh"])

    def test_slow_lookup_is_not_taken_for_silence(self):
        self.configure([self.device("bmc")], probe=[self.host("hung")], power_on=False)  # it might yet have greeted
        done = subprocess.run([sys.executable, "-c", SLOW_LOOKUP, FENCE, "a", "1"], capture_output=True, text=True)
        self.assertEqual(self.log(), [])
        self.assertIn("cannot look up", done.stderr)

    def test_probe_alone_needs_no_devices(self):
        self.configure(nodes={"b": {"probe": [self.host("refusing")]}})
        self.fence("--probe a")
        self.fence("--probe b")
        self.fence("--probe c", "not listed", code=2)
        self.fence("b 1", "has no levels", code=2)


class SlowDeviceTest(RackTest):
    def test_check_fails_a_device_that_is_too_slow_for_its_level(self):
        slow = {"agent": self.script("slow", "#!/bin/sh\n! grep -q action=status || sleep 1.2\n")}
        self.configure([slow], [self.device("pdu")], timeout_s=10)
        self.fence("--check", "a: slow: status took", "limit of 1.1 s", " timeout-s", "fence-timeout-s", code=1)
        self.configure([slow], probe=[self.host("answering")], timeout_s=10)  # a dead host's probe takes 5 s
        self.fence("--check", "a: slow: status took", "limit of 1.0 s", code=1)
        self.configure([slow], [self.device("pdu")], timeout_s=600)
        self.assertEqual(self.fence("--check"), "a: ok\n")

    def test_check_shows_the_error_of_a_device_that_fails_slowly(self):
        dead = self.script("dead", "#!/bin/sh\n! grep -q action=status || sleep 1.2\necho ERROR: no route; exit 1\n")
        self.configure([{"agent": dead}], probe=[self.host("answering")], timeout_s=10)
        self.assertEqual(self.fence("--check", code=1), "a: dead: status exited with code 1: no route\n")

    def test_only_a_fence_that_times_out_names_the_settings(self):
        hung = {"agent": self.script("hung", "#!/bin/sh\n! grep -q action=off || exec sleep 600\n")}
        self.configure([hung], *[[{"agent": "./absent"}]] * 4, timeout_s=10)  # five levels leave the first 1.3 s
        self.fence("a 1", "off timed out", " timeout-s", "fence-timeout-s", code=1)
        self.configure([self.device("bmc", before_off="echo ERROR: Connection timed out; exit 2")])
        self.assertNotIn("timeout-s", self.fence("a 1", code=1))


class ConfigurationTest(RackTest):
    def test_bad_entry_is_refused_and_touches_nothing(self):
        good = self.device("bmc")
        renamed = self.script("renamed", "#!/bin/sh\necho action=metadata | exec /usr/sbin/fence_brocade\n")
        for level, text in [([], "a level is empty"), (good, "list of lists"), ([{"plug": 1}], "with an agent"),
                            *(([good | {key: "on"}], f'"{key}" is not allowed')
                              for key in ("action", "method", "version", "help")),
                            ([good | {"plug": 1.10}], "plug must be"),
                            ([good | {"network-fencing": 1}], "is not allowed"),
                            ([good | {"password": "xyzzy\naction=on"}], "one line"),
                            ([good | {"password": ["xyzzy"]}], "one line"),
                            ([good | {" action": "on"}], "name of an option"),
                            *(([{"agent": agent}], "not the agent of a power device")
                              for agent in ("fence_scsi", "/usr/sbin/fence_ifmib", "fence_kdump", renamed))]:
            with self.subTest(level):
                self.configure([good], level)
                self.assertNotIn("xyzzy", self.fence("a 1", text, code=2))
        self.assertEqual(self.log(), [])

    def test_bad_file_or_usage_is_refused(self):
        for text, message in [("[", "fence.toml"), ("power_on = false", "unknown key"), ("timeout-s = 1", "want 10"),
                              ('power-on = "no"', "true or false"), ("", 'node "a" is not listed'),
                              ("[nodes.a]\nlevels = []", "probe must be"), ("[nodes.a]\nprobes = []", "unknown key"),
                              ('[nodes.a]\nprobe = ["127.0.0.1"]', "HOST:PORT"), ("nodes.a = 1", "must be a table")]:
            self.config.write_text(text)
            self.fence("a 1", message, code=2)
        self.config.unlink()
        self.fence("--probe a", "No such file", code=2)
        for arguments in "", "a", "a b", "--probe a 1", "--check --no-probe a":
            self.fence(arguments, "usage:", code=2)

    def test_file_may_have_a_byte_order_mark_and_crlf(self):
        self.configure([self.device("bmc")], power_on=False)
        self.config.write_text(self.config.read_text(), encoding="utf-8-sig", newline="\r\n")
        self.fence("--check", "a: ok")

    def test_misplaced_device_shows_no_password(self):
        self.configure(probe=[[self.device("bmc") | {"password": "xyzzy"}]])
        self.assertNotIn("xyzzy", self.fence("a 1", "probe must be", code=2))

    def test_unquoted_name_with_dots_gets_a_hint(self):
        self.config.write_text("[nodes.a.lab]\nprobe = []")
        self.fence("--check a.lab", 'write [nodes."a.lab"]', code=1)

    def test_mistake_in_another_entry_prevents_no_fence(self):
        self.configure([self.device("bmc")], nodes={"b": {"levels": [[]]}}, power_on=False)
        self.fence("a 1")

    def test_check_reports_each_problem_and_changes_nothing(self):
        def node(*devices, probe=()):
            return {"probe": list(probe), "levels": [list(devices)]}
        pdu = {"agent": self.script("pdu", "#!/bin/sh\n"), "ip": "127.0.0.1"}
        self.configure([self.device("bmc")], [pdu | {"plug": 1}], probe=[self.host("answering")], timeout_s=600, nodes={
            "b": node(pdu | {"plug": "2,3"}, self.device("dark", "off"), probe=[self.host("refusing")]),
            "c": node({"agent": pdu["agent"], "ipaddr": "127.0.0.1", "port": 3, "password": "other"}),
            "d": node(pdu | {"plug": 4}, pdu | {"plug": 4}, self.device("dead", before_status="exit 1"))})
        self.assertEqual(self.fence("--check a"), "a: ok\n")
        self.fence("--check a e", "e: is not listed", code=1)
        self.fence("--check c", "is shared with b", code=1)
        self.config.chmod(0o644)
        self.fence("--check", "a: ok", "b: probe 127.0.0.1", "dark: is off", "is shared with c", "twice in level 1",
                   "dead: status exited with code 1", "warning: other users can read", code=1)
        self.assertEqual({line.split()[0] for line in self.log()}, {"status"})
