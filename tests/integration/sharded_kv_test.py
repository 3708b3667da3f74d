#!/usr/bin/python3
"""examples/sharded_kv loses no acknowledged write in its 1,000 groups when its processes are killed."""
import os
import random
import socket
import subprocess
import tempfile
import threading
import time
import unittest

PROGRAM = "examples/sharded_kv/sharded_kv"
IDS = (1, 2, 3)


def free_addresses(count):
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    addresses = [f"127.0.0.1:{listener.getsockname()[1]}" for listener in sockets]
    for listener in sockets:
        listener.close()
    return addresses


class ShardedKvTest(unittest.TestCase):
    def setUp(self):
        self.directory = self.enterContext(tempfile.TemporaryDirectory(dir=os.environ["TEST_TMPDIR"]))
        self.peers = free_addresses(len(IDS))
        self.flags = []
        self.processes = {}
        self.addCleanup(lambda: self.reap(list(self.processes)))

    def start(self, ids):
        for id in ids:
            command = [PROGRAM, "--id", str(id), "--peers", *self.peers, "--directory", f"{self.directory}/{id}"]
            self.processes[id] = subprocess.Popen(command + self.flags, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                  bufsize=0)

    def kill(self, ids):
        for id in ids:
            self.processes[id].kill()

    def reap(self, ids):
        self.kill(ids)
        for id in ids:
            self.processes.pop(id).communicate()

    def ask(self, id, line):
        """Returns an empty answer if the process is dead."""
        try:
            self.processes[id].stdin.write(line.encode() + b"\n")
        except BrokenPipeError:
            return ""
        return self.processes[id].stdout.readline().decode().strip()

    def insist(self, line, ids=None):
        deadline = time.monotonic() + 240
        while time.monotonic() < deadline:
            for id in ids or self.processes:
                answer = self.ask(id, line)
                if answer.startswith(("ok", "value", "not found")):
                    return answer
            time.sleep(0.05)
        self.fail(f"{line}: {answer}")

    def test_acknowledged_writes_survive_kills(self):
        self.start(IDS)
        generator = random.Random(1)
        acknowledged = []
        for victims in ((2,), IDS):
            for _ in range(300):
                key = f"key{generator.getrandbits(64)}"
                self.assertEqual(self.insist(f"put {key} of {key}"), "ok")
                acknowledged.append(key)
            killer = threading.Timer(generator.uniform(0.1, 0.3), self.kill, [victims])
            killer.start()
            while killer.is_alive():
                key = f"key{generator.getrandbits(64)}"
                if any(self.ask(id, f"put {key} of {key}") == "ok" for id in IDS):
                    acknowledged.append(key)
            self.reap(victims)
            self.start(victims)
        self.reap([1])
        for key in acknowledged:
            self.assertEqual(self.insist(f"get {key}"), f"value of {key}")
        self.assertEqual(self.insist("get other"), "not found")
        self.assertEqual(self.ask(2, "delete key"), "error want put KEY VALUE, get KEY, join KEY or move KEY ID")

    def test_shard_moves_to_another_process_and_back(self):
        self.peers = free_addresses(4)
        self.flags = ["--shards", "4", "--founders", "3"]
        self.start((1, 2, 3, 4))
        self.insist("put key kept")
        for source, target in ((1, 4), (4, 1)):
            self.assertEqual(self.ask(target, "join key"), "ok")
            self.insist(f"move key {target}", [source])
            self.reap((source, target))
            self.start((source, target))
            self.assertEqual(self.ask(source, "get key"), "error this process has no replica of the shard")
            self.assertEqual(self.insist("get key", [target]), "value kept")


if __name__ == "__main__":
    unittest.main(verbosity=2)
