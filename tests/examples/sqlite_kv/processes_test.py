#!/usr/bin/python3
"""Runs the example as real processes: kills, new members, and directories that do not match."""
import collections
import os
import random
import shutil
import subprocess
import time
import unittest
from collections.abc import Callable

from group import PROGRAM, SNAPSHOT_ENTRIES, GroupTest, Replica, wait_until

# As in tests/seed.h.
SEED = int(os.environ.get("BLIXARD_TEST_SEED") or 1)
KILLS = 4 if os.environ.get("BLIXARD_SEARCHES") == "short" else 200
COPY_MOMENTS = ("sending", "receiving", "install")


class ProcessesTest(GroupTest):
    def count_feeds(self, replica: Replica) -> int:
        line = f"feeding replica {self.replicas.index(replica) + 1} "
        return sum(line in each for other in self.replicas for each in other.log)

    def miss_writes(self, victim: Replica) -> Callable[[], bool]:
        """Returns whether a feed has begun since."""
        self.assertEqual(victim.kill(), -9, "".join(victim.log))
        self.await_increments(5 * SNAPSHOT_ENTRIES)  # the others compact their logs
        feeds = self.count_feeds(victim)
        victim.start()
        return lambda: self.count_feeds(victim) > feeds

    def find_leader(self, follower: Replica) -> Replica:
        return next((each for each in self.replicas if each is not follower and self.leads(each)), follower)

    def kill_during(self, moment: str, victim: Replica, generator: random.Random) -> tuple[Replica, set[str]]:
        """Returns the killed replica and what it was in the middle of, which may differ from `moment`."""
        delay = generator.random()
        hit = set()
        if moment in (*COPY_MOMENTS, "feeding"):
            is_fed = self.miss_writes(victim)  # also in place of a copy, if it had not caught up since its last one
            restarted = time.monotonic()

            def got_the_log() -> bool:
                """Neither a copy nor a new feed begins if an earlier feed goes on, or the leader has not compacted."""
                # A read blocks, so it would spoil the timing of an early kill.
                return is_fed() or (time.monotonic() > restarted + 3 and victim.ask("get hits").startswith("ok "))

        if moment == "any":
            time.sleep(0.2 * delay)
        elif moment == "feeding":
            # No feed follows a copy that was quicker than the next checkpoint.
            wait_until(lambda: is_fed() or any("sync ended" in line for line in victim.log), moment)
            if is_fed():
                hit.add("feeding")
            if delay < 0.5:
                victim = self.find_leader(victim)
        elif moment in ("sending", "receiving"):
            receiver = victim
            wait_until(lambda: "full" in receiver.unfinished_snapshots() or receiver.step == "install" or got_the_log()
                       or any("install ended" in line for line in receiver.log), "a transfer")
            time.sleep(0.02 * delay)
            if moment == "sending":
                victim = self.find_leader(receiver)
            victim.process.kill()
            if "full" in receiver.unfinished_snapshots():
                hit.add("receiving" if victim is receiver else "sending")
        elif moment == "checkpoint":
            victim.kill_at = ("sync", 0.002 * delay)
            wait_until(lambda: victim.process.poll() is not None, moment)
        else:
            victim.kill_at = ("install", 0.02 * delay)
            wait_until(lambda: victim.process.poll() is not None or got_the_log(), moment)
        self.assertEqual(victim.kill(), -9, "".join(victim.log))
        if victim.step == "sync" or "checkpoint" in victim.unfinished_snapshots():
            hit.add("checkpoint")
        if victim.step == "install":
            hit.add("install")
        return victim, hit

    def search_kills(self, moments: tuple[str, ...], count: int, *flags: str) -> None:
        print(f"seed {SEED}", flush=True)
        generator = random.Random(SEED)
        for _ in range(3):
            self.start(3, "--retained-bytes", "1", *flags)
        self.fill(300, 16000)  # a transfer takes more than one tick
        hits: collections.Counter[str] = collections.Counter()
        kills = 0
        with self.busy():
            # A kill can come too late on a busy machine, so the search goes on until it has hit each moment.
            while (missed := [moment for moment in moments if not hits[moment]]) or kills < count:
                self.assertLess(kills, count + 100, f"never hit {missed}")
                moment = generator.choice(missed or ["any", "any", "any", *moments])
                victim, hit = self.kill_during(moment, generator.choice(self.replicas), generator)
                victims = self.replicas if generator.random() < 0.1 else [victim]
                for each in victims:
                    self.assertEqual(each.kill(), -9, "".join(each.log))
                for each in victims:
                    each.start()
                hits.update(hit)
                kills += 1
                self.await_increments(2)
        print(f"{kills} kills, {len(self.increments)} increments, hits: {dict(hits)}", flush=True)
        self.check_replicas_agree()

    def test_increments_are_applied_once_despite_kills(self) -> None:
        self.search_kills(("checkpoint", "feeding", *COPY_MOMENTS), KILLS, "--no-prefer-log")

    def test_increments_are_applied_once_despite_kills_with_the_log_preferred(self) -> None:
        self.search_kills(("checkpoint", "feeding"), KILLS // 4)

    def test_replica_that_was_away_needs_no_copy(self) -> None:
        for _ in range(3):
            self.start(3, "--retained-bytes", "1")
        with self.busy():
            self.await_increments(2)
            follower = next(each for each in self.replicas if not self.leads(each))
            wait_until(self.miss_writes(follower), "a feed")
        self.check_replicas_agree()
        self.assertNotIn("install started", "".join(follower.log))

    def add_member(self, *flags: str) -> None:
        number = len(self.replicas) + 1
        member = self.start(number, "--join", *flags)
        for _ in range(2):
            self.assertEqual(self.insist(f"add {number} {self.peers[number - 1]}"), "ok")
        self.assertEqual(self.insist("get key1", [member]), "ok v")
        wait_until(lambda: any("install ended: OK" in line for line in member.log), "the full snapshot")

    def test_member_joins_a_busy_group(self) -> None:
        for _ in range(3):
            self.start(3, "--retained-bytes", "4096")
        self.fill(8 * SNAPSHOT_ENTRIES)
        with self.busy():
            self.await_increments(5)
            self.add_member()
            self.await_increments(5)
        self.check_replicas_agree()

    def test_member_joins_an_idle_group(self) -> None:
        self.start(1, "--retained-bytes", "1")
        self.fill(4 * SNAPSHOT_ENTRIES)
        self.add_member()
        self.check_replicas_agree()

    def test_group_survives_a_failure_after_a_replacement(self) -> None:
        for _ in range(3):
            self.start(3, "--retained-bytes", "1")
        self.fill(4 * SNAPSHOT_ENTRIES)
        self.replicas[0].kill()
        self.start(4, "--join")
        self.assertEqual(self.insist(f"add 4 {self.peers[3]}"), "ok")
        for _ in range(2):
            self.assertEqual(self.insist("remove 1"), "ok")
        self.replicas[1].kill()
        self.assertEqual(self.insist(f"{self.register()} 1 increment hits"), "ok 1")
        self.assertEqual(self.insist("get key1", self.replicas[3:]), "ok v")

    def test_voter_that_lost_its_disk_is_not_reported_as_added(self) -> None:
        for _ in range(3):
            self.start(3)
        self.fill(1)
        lost = next(each for each in self.replicas if not self.leads(each))
        number = self.replicas.index(lost) + 1
        self.assertEqual(self.insist("get key1", [lost]), "ok v")
        lost.kill()
        shutil.rmtree(lost.directory)
        lost.start("--join")
        wait_until(lambda: "with a new ID" in self.insist(f"add {number} {self.peers[number - 1]}"), "the refusal")

    def test_database_and_log_are_refused_without_each_other(self) -> None:
        replica = self.start(1)
        self.fill(2 * SNAPSHOT_ENTRIES)
        wait_until(lambda: list(replica.directory.glob("raft/snapshots/*.snapshot")), "a checkpoint")
        self.check_refused(replica, str(replica.directory))  # it is in use
        replica.kill()
        self.check_refused(replica, "is a checkpoint", "--no-checkpoints")
        self.assertEqual(len(replica.rows()), 2 * SNAPSHOT_ENTRIES)

        replica.database.rename(self.directory / "saved")
        self.check_refused(replica, "put back this replica's latest database")
        replica.database.rename(self.directory / "empty")
        (self.directory / "saved").rename(replica.database)
        replica.start()
        self.assertEqual(self.insist("get key50"), "ok v")
        replica.kill()

        shutil.rmtree(replica.directory / "raft")
        for _ in range(2):
            self.check_refused(replica, "is not in the log")

    def test_state_is_rebuilt_without_checkpoints_and_kept_when_they_are_turned_on(self) -> None:
        replica = self.start(1)
        replica.kill()
        replica.start("--no-checkpoints")
        self.fill(2 * SNAPSHOT_ENTRIES)
        client = self.register()
        for sequence, flags in enumerate((["--no-checkpoints"], [], []), 1):
            self.assertEqual(self.insist(f"{client} {sequence} increment hits"), f"ok {sequence}")
            replica.kill()
            replica.start(*flags)
            self.assertEqual(self.insist(f"{client} {sequence} increment hits"), f"ok {sequence}")
            self.assertEqual(self.insist("get key1"), "ok v")

    def test_bad_requests_get_errors(self) -> None:
        self.start(1)
        client = self.register()
        self.assertEqual(self.insist(f"{client} 1 put key text"), "ok")
        for line in ("", "get", "get two words", "put key value", "0 1 put a b", "99 1 put a b", "add 2", "add 0 a:1",
                     "remove", "remove 0", "remove 1", "remove 2 3", f"{client} 0 put a b", f"{client} {2**63} put a b",
                     f"{client} 2", f"{client} 3 increment key", f"{client} 4 put key {'v' * 20000}"):
            self.assertRegex(self.insist(line), "^error: ", line[:50])
        self.assertEqual(self.insist("get key"), "ok text")

        def is_reuse_refused() -> bool:  # from feature level 1 on, which a new group reaches soon
            other = self.register()
            self.insist(f"{other} 1 put a b")
            return self.insist(f"{other} 1 put a c").startswith("error: refused")

        wait_until(is_reuse_refused, "the refusal of a reused number")

    def test_exit_codes(self) -> None:
        valid = ["--directory", str(self.directory), "--peers", self.peers[0], "--id"]
        for arguments, code in ((["--help"], 0), ([*valid, "1"], 0), ([], 2), ([*valid, "2"], 2), ([*valid, "x"], 2),
                                ([*valid, "1", "--snapshot-entries", "0"], 2),
                                ([*valid, "1", "--retained-bytes", "-1"], 2), ([*valid, "1", "--cluster", "0"], 2),
                                (["--directory", str(self.directory), "--id", "1"], 2)):
            self.assertEqual(subprocess.run([PROGRAM, *arguments], input=b"", capture_output=True).returncode, code,
                             arguments)


if __name__ == "__main__":
    unittest.main(verbosity=2)
