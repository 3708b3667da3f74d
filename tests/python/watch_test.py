"""Watches against real replicas."""
import signal
import threading
from itertools import islice

from blixard import errors
from cluster import LARGE, TINY, ClusterTest


def take(watch, count):
    return "".join(change.vm_name for change in islice(watch, count))


class WatchTest(ClusterTest):
    def start_watch(self, replicas, **options):
        self.start(replicas)
        self.client.register_node(name="n1", capacity=LARGE)
        self.watched = self.leader()
        position = self.client.list_vms().applied_index
        return self.enterContext(self.connect(self.watched, **options).watch(after_index=position))

    def place(self, names):
        self.client.place_vms(like={"resources": TINY}, vms=[{"name": name} for name in names])

    def check_resumes_after(self, signal_number):
        watch = self.start_watch(3)
        self.place("abc")
        self.assertEqual(take(watch, 2), "ab")
        self.replicas[self.watched].send_signal(signal_number)
        self.place("de")
        self.assertEqual(take(watch, 3), "cde")

    def test_resumes_without_gaps_or_duplicates_after_a_crash(self):
        self.check_resumes_after(signal.SIGKILL)

    def test_resumes_after_a_shutdown(self):
        self.check_resumes_after(signal.SIGTERM)

    def test_resumes_when_its_replica_hangs(self):
        self.check_resumes_after(signal.SIGSTOP)

    def test_position_advances_by_whole_log_entries(self):
        watch = self.start_watch(1)
        self.place("ab")
        self.place("c")
        for expected in ("abc", "c"):
            next(watch)
            with self.client.watch(after_index=watch.position) as resumed:
                self.assertEqual(take(resumed, len(expected)), expected)

    def test_close_from_another_thread_ends_the_iteration(self):
        watch = self.start_watch(1)
        threading.Timer(0.2, watch.close).start()
        self.assertEqual(list(watch), [])

    def test_unknown_position_expires(self):
        self.start(1)
        self.assertRaises(errors.WatchExpiredError, next, self.client.watch(after_index=10**9))

    def test_gives_up_when_no_replica_is_left(self):
        watch = self.start_watch(1, timeout=0.5)
        self.kill(self.watched)
        self.assertRaises(errors.DeadlineExceededError, next, watch)
