"""The lifetime of a client, and its conveniences."""
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

import grpc

import blixard
from blixard import errors, v1
from cluster import LARGE, SMALL, ClusterTest

FORK = """
import os, sys, blixard
client = blixard.Client(sys.argv[1])
client.get_status()
if sys.argv[2] == "closed":
    client.close()
if sys.argv[2] == "failed":
    try:
        client.get_node(name="absent")
    except blixard.errors.NotFoundError as error:
        kept = error
if sys.argv[2] in ("watching", "watched"):
    next(watch := client.watch(after_index=0))
if sys.argv[2] == "watched":
    watch.close()
if (child := os.fork()) == 0:
    try:
        print(blixard.Client(sys.argv[1]).get_feature_level() > 0, flush=True)
    except blixard.errors.BlixardError as error:
        print(error, flush=True)
    os._exit(0)
os.waitpid(child, 0)
blixard.Client(sys.argv[1]).get_status()
"""

# Prints how many of gRPC's threads are left at the fork. Hooks run in reverse order, so this one follows the package's.
FORK_AFTER_DROP = """
import os, sys, time
os.register_at_fork(before=lambda: print(len(os.listdir("/proc/self/task")) - 1, flush=True))
import blixard
client = blixard.Client(sys.argv[1])
client.get_status()
time.sleep(2.1)
del client
if (child := os.fork()) == 0:
    os._exit(0)
os.waitpid(child, 0)
"""


class ClientTest(ClusterTest):
    def setUp(self):
        self.start(1)
        self.client.register_node(name="a", capacity=LARGE, traits={"labels": {"zone": "x", "cores": "16"}})

    def fork(self, state):
        return subprocess.check_output([sys.executable, "-c", FORK, self.addresses[0], state], text=True, timeout=60)

    def test_child_of_a_process_with_an_idle_client_works(self):
        for state in "open", "closed", "failed", "watched":
            self.assertEqual(self.fork(state), "True\n", state)

    @unittest.skipUnless(grpc.__version__.startswith("1.51.") and sys.version_info < (3, 13), "may hang in the fork")
    def test_child_of_a_watching_process_raises_instead_of_hanging(self):
        self.assertIn("use the start method spawn", self.fork("watching"))

    def test_fork_waits_for_grpc_to_shut_down_after_a_client_is_garbage_collected(self):
        self.assertEqual(subprocess.check_output([sys.executable, "-c", FORK_AFTER_DROP, self.addresses[0]],
                                                 text=True, timeout=60), "0\n")

    def test_last_client_closes_the_connections(self):
        with ThreadPoolExecutor(1) as thread, blixard.Client(self.addresses).with_options(timeout=60) as client:
            with client.with_options(tenant="shop"):
                pass
            with client.watch(after_index=0) as changes:
                next(changes)
                rest = thread.submit(list, changes)
                client.close()
                self.assertRaisesRegex(errors.BlixardError, "closed", rest.result, 60)

    def test_derived_client_leaves_the_connections_to_the_first(self):
        with self.client.with_options(timeout=60) as other:
            other.get_status()
        self.assertEqual(self.client.get_node(name="a").name, "a")

    def test_closing_during_calls_raises_only_blixard_errors(self):
        def call_until_closed(client):
            with self.assertRaises(errors.BlixardError):
                while True:
                    client.get_status()

        with ThreadPoolExecutor(4) as threads:
            for _ in range(10):
                with self.connect() as client:
                    calls = [threads.submit(call_until_closed, client) for _ in range(4)]
                    client.get_status()
                for call in calls:
                    call.result()

    def test_endpoints_may_be_urls(self):
        with blixard.Client(f"http://{self.addresses[0]}/") as client:
            self.assertEqual(client.get_node(name="a").name, "a")

    def test_watch_starts_from_now(self):
        with self.client.watch() as changes:
            self.client.create_vm(name="v", resources=SMALL)
            self.assertEqual(next(changes).vm_name, "v")

    def test_wait_takes_a_response(self):
        response = self.client.drain_node(name="a")
        self.client.wait(response, timeout=60)
        self.assertEqual(self.client.get_operation(id=response.operation.id).state, v1.Operation.SUCCEEDED)

    def test_selector_means_what_it_does_in_blixardctl(self):
        for text in ("zone=x", "zone!=x", "zone in (x, y),!gpu", "zone notin (x)", "gpu", "cores>8", "cores<8",
                     'gpu=""', 'gpu!=""', 'zone notin (x, "")'):
            found = self.client.list_nodes(labels=blixard.selector(text))
            self.assertEqual([node.name for node in found], self.ctl(f"node list -o name -l '{text}'").split(), text)
        for text in ("", "a,", "a in (b", "a b", "a!=", "a=,b", "a in ()", "a notin (b,)"):
            self.assertRaises(ValueError, blixard.selector, text)

    def test_version_is_that_of_the_programs(self):
        self.assertIn(f" {blixard.__version__}", " " + self.ctl("version"))
