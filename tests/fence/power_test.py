"""How blixard-fence switches a host's power devices."""
import os
import signal
import subprocess
import time
from pathlib import Path

from cluster import eventually
from rack import DUMMY, FENCE, HANG, RackTest

# `off` ends at a fixed time after the test's start, however busy the machine is.
SLOW_AGENT = """#!/bin/sh
case $(cat) in
  *action=off) printf off >"$0.state"; while [ "$(date +%s%N)" -lt {off_until_ns} ]; do sleep 0.1; done ;;
  *action=status) exit 2 ;;
  *action=on) sleep 5.5; printf on >"$0.state" ;;
esac
"""


def has_ended(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z"
    except OSError:
        return True


class PowerTest(RackTest):
    def test_level_is_cut_confirmed_and_turned_on_after_a_pause(self) -> None:
        self.configure([self.device("left"), self.device("right", "off")], [self.device("unused")])
        start = time.monotonic()
        self.fence("a 1", "a was powered off and on again")
        self.assertGreaterEqual(time.monotonic() - start, 5)
        self.assertEqual([line.split()[0] for line in self.log()], ["off", "off", "status", "status", "on", "on"])
        self.assertEqual(self.states("left", "right"), ["on", "on"])

    def test_pause_leaves_a_slow_device_time_to_turn_on(self) -> None:
        slow = self.script("slow", SLOW_AGENT.format(off_until_ns=time.time_ns() + 11 * 10**9))
        self.configure([self.device("slow.state", agent=slow)], timeout_s=21)
        self.fence("a 1", "off and on again")
        self.assertEqual(self.states("slow.state"), ["on"])

    def test_agent_is_a_name_or_a_path(self) -> None:
        self.configure([self.device("named", agent="fence_dummy"), self.device("path", agent=DUMMY)], power_on=False)
        self.fence("a 1")
        self.assertEqual(self.states("named", "path"), ["off", "off"])

    def test_failed_level_is_restored_and_the_next_one_tried(self) -> None:
        self.configure([self.device("left"), self.device("stuck", before_off="exit 0")],
                       [self.device("missing", agent="./absent")], [self.device("pdu")], power_on=False)
        self.fence("a 1", "stuck: is still on", "level 2: absent")
        self.assertEqual(self.states("left", "stuck", "pdu"), ["on", "on", "off"])

    def test_only_a_confirmed_off_succeeds(self) -> None:
        for name, faults in {"silent": {"before_status": "exit 1"}, "killed": {"before_status": "kill -INT $$"},
                             "broken": {"before_off": "exit 2", "before_status": "exit 2"}}.items():
            self.configure([self.device(name, **faults)])
            self.fence("a 1", f"{name}: ", code=1)
            self.assertEqual(self.states(name), ["on"])

    def test_hung_agent_is_killed_with_its_children_and_leaves_time_for_the_next_level(self) -> None:
        self.configure([self.device("bmc", before_off=HANG, before_on="exit 1")], [self.device("pdu")], timeout_s=24,
                       power_on=False)
        self.fence("a 1", "off timed out", "fence-timeout-s")
        self.assertEqual(self.states("pdu"), ["off"])
        eventually(lambda: has_ended(int((self.rack / "bmc.pid").read_text())))

    def test_run_after_a_kill_at_any_step_finishes_the_work(self) -> None:
        steps = [f"{when}_{action}" for action in ("off", "status", "on") for when in ("before", "after")]
        self.configure(nodes={step: {"probe": [], "levels": [[self.device(step, **{step: HANG})]]} for step in steps})

        def start(step: str) -> subprocess.Popen[bytes]:
            return self.enterContext(subprocess.Popen([FENCE, step, "1"], process_group=0))
        for step, run in [(step, start(step)) for step in steps]:
            eventually((self.rack / f"{step}.pid").exists)
            os.killpg(run.pid, signal.SIGKILL)
            eventually(lambda: has_ended(int((self.rack / f"{step}.pid").read_text())))
            (self.rack / f"{step}.{step.replace('_', '-')}").unlink()
        self.assertEqual(self.states(*steps), ["on", "off", "off", "off", "off", "on"])
        self.assertEqual([run.wait() for run in list(map(start, steps))], [0] * len(steps))
        self.assertEqual(self.states(*steps), ["on"] * len(steps))

    def test_password_is_only_on_standard_input(self) -> None:
        for key, leak in [("password", 'echo "$options" | tr "\\n" " "'), ("pasword", "echo ERROR: bad xyzzy%27pl"),
                          ("community", 'echo "$options" | grep community')]:
            secret = {key: "xyzzy'plugh"}
            record = f'echo "$@" "$(env)" >"$device.seen"; {leak}; exit 1'
            self.configure([self.device("bmc", before_off=record, before_status=record, before_on="exit 0") | secret])
            self.assertNotIn("xyzzy", self.fence("a 1", "hidden", code=1) + self.fence("--check", "hidden", code=1))
            self.assertNotIn("xyzzy", self.states("bmc.seen")[0])
        self.configure([self.device("bmc", before_off="echo 12:00 ERROR: no route; exit 1") | secret])
        self.fence("a 1", "off exited with code 1: no route", code=1)


class WiringTest(RackTest):
    def test_device_of_another_host_fails_and_is_turned_on_again(self) -> None:
        for power_on in True, False:
            self.configure([self.device("other")], probe=[self.host("hung"), self.host("answering")], power_on=power_on)
            printed = self.fence("--no-probe a 1", "other: off does not switch this host", code=1)
            self.assertNotIn("powered off", printed)
            self.assertEqual(self.states("other"), ["on"])

    def test_level_that_misses_a_supply_is_followed_by_the_next(self) -> None:
        left, right = self.device("left"), self.device("right")
        self.configure([left], [left, right], probe=[self.host("answering", ["left", "right"])], power_on=False)
        self.fence("--no-probe a 1", "warning: level 1", "does not switch this host", "a was powered off")
        self.assertEqual(self.log()[:3], ["off left", "status left", "on left"])
        self.assertEqual(self.states("left", "right"), ["off", "off"])

    def test_host_that_returns_after_the_first_probe_is_not_reported_off(self) -> None:
        (self.rack / "supply").write_text("off")
        other = self.device("other", after_off='printf on >"${device%/*}/supply"')
        self.configure([other], probe=[self.host("answering", ["supply"])])
        self.fence("a 1", "does not switch this host", code=1)
