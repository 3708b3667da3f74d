"""Replicas of examples/sqlite_kv as real processes, or with KV_ENGINE=rocksdb those of examples/rocksdb_kv."""
import contextlib
import os
import socket
import sqlite3
import subprocess
import tempfile
import threading
import time
import unittest
from collections.abc import Callable, Iterator
from pathlib import Path

ENGINE = os.environ.get("KV_ENGINE", "sqlite")
PROGRAM = f"examples/{ENGINE}_kv/{ENGINE}_kv"
SNAPSHOT_ENTRIES = 25
PATIENCE_SECONDS = 120


def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(0.001)


class Replica:
    def __init__(self, directory: Path, arguments: list[str]) -> None:
        self.directory = directory
        self.database = directory / f"map.{ENGINE}"
        self.command = [PROGRAM, "--directory", str(directory), *arguments]
        self.lock = threading.Lock()
        self.start()

    def start(self, *flags: str) -> None:
        with self.lock:
            self.log: list[str] = []
            self.step = ""  # "sync" or "install", while the log shows that it is in progress
            self.kill_at: tuple[str, float] | None = None  # a step, and the seconds after its start
            self.process = subprocess.Popen([*self.command, *flags], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                            stderr=subprocess.PIPE, text=True)
        self.log_reader = threading.Thread(target=self.read_log)
        self.log_reader.start()

    def read_log(self) -> None:
        for line in self.process.stderr:
            self.log.append(line)
            for step in ("sync", "install"):
                if f"] {step} ended" in line:
                    self.step = ""
                elif f"] {step} started" in line:
                    self.step = step
                    if self.kill_at and self.kill_at[0] == step:
                        time.sleep(self.kill_at[1])
                        self.process.kill()

    def kill(self) -> int:
        """Returns the exit code, which is -9 unless the process had ended by itself."""
        self.process.kill()
        self.log_reader.join()
        with self.lock:
            for pipe in (self.process.stdin, self.process.stdout, self.process.stderr):
                with contextlib.suppress(BrokenPipeError):
                    pipe.close()
        return self.process.wait()

    def ask(self, line: str) -> str:
        with self.lock:
            try:
                print(line, file=self.process.stdin, flush=True)
                response = self.process.stdout.readline()
            except (BrokenPipeError, ValueError):
                response = ""
        return response[:-1] if response.endswith("\n") else "retry: the process is dead"

    def unfinished_snapshots(self) -> set[str]:
        """Returns their kinds, by the format version in each header."""
        kinds = set()
        for path in self.directory.glob("raft/snapshots/*.unfinished"):
            with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
                kinds.add({b"\1": "full", b"\2": "checkpoint"}.get(file.read(17)[16:], "empty"))
        return kinds

    def rows(self) -> list[tuple[bytes, bytes]]:
        if ENGINE == "rocksdb":
            words = subprocess.check_output(["tests/examples/rocksdb_kv/print_map", self.database], text=True)
            return [(bytes.fromhex(key), bytes.fromhex(value))
                    for key, value in (line.split(" ") for line in words.splitlines())]
        with contextlib.closing(sqlite3.connect(self.database)) as database:
            assert database.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
            return database.execute("SELECT * FROM map ORDER BY key").fetchall()


class GroupTest(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(dir=os.environ["TEST_TMPDIR"])))
        with contextlib.ExitStack() as stack:
            listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(6)]
            self.peers = [f"127.0.0.1:{listener.getsockname()[1]}" for listener in listeners]
        self.replicas: list[Replica] = []
        self.increments: list[int] = []  # the acknowledged values of "hits"

    def start(self, peers: int, *flags: str) -> Replica:
        number = str(len(self.replicas) + 1)
        replica = Replica(self.directory / number, [
            "--id", number, "--peers", *self.peers[:peers], "--snapshot-entries", str(SNAPSHOT_ENTRIES), *flags])
        self.replicas.append(replica)
        self.addCleanup(replica.kill)
        return replica

    def insist(self, line: str, replicas: list[Replica] | None = None) -> str:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < deadline:
            for replica in replicas or self.replicas:
                response = replica.ask(line)
                if not response.startswith("retry: "):
                    return response
            time.sleep(0.02)
        self.fail(f"{line[:50]}: {response}\n" + "\n".join("".join(each.log[-20:]) for each in self.replicas))

    def register(self) -> str:
        return self.insist("register").removeprefix("ok ")

    def fill(self, keys: int, value_bytes: int = 1) -> None:
        client = self.register()
        for key in range(1, keys + 1):
            self.assertEqual(self.insist(f"{client} {key} put key{key} {'v' * value_bytes}"), "ok")

    @contextlib.contextmanager
    def busy(self) -> Iterator[None]:
        """Increments one key from two clients, which also repeat requests that were acknowledged."""
        stop = threading.Event()
        failures = []

        def increment(client: str) -> None:
            try:
                responses = []
                while not stop.wait(0.004):
                    responses.append(self.insist(f"{client} {len(responses) + 1} increment hits"))
                    self.increments.append(int(responses[-1].removeprefix("ok ")))
                    if len(responses) % 8 == 0:
                        self.assertEqual(self.insist(f"{client} {len(responses) - 7} increment hits"), responses[-8])
            except Exception as failure:
                failures.append(failure)

        clients = [threading.Thread(target=increment, args=[self.register()]) for _ in range(2)]
        for client in clients:
            client.start()
        try:
            yield
        finally:
            stop.set()
            for client in clients:
                client.join()
            if failures:
                raise failures[0]

    def await_increments(self, count: int) -> None:
        goal = len(self.increments) + count
        wait_until(lambda: len(self.increments) >= goal, "increments")

    def check_replicas_agree(self) -> None:
        count = len(self.increments)
        self.assertEqual(sorted(self.increments), list(range(1, count + 1)))
        for replica in self.replicas:
            self.assertEqual(self.insist("get hits", [replica]), f"ok {count}" if count else "not found")
        for replica in self.replicas:
            self.assertEqual(replica.kill(), -9)
            self.assertEqual(replica.rows(), self.replicas[0].rows())

    def check_refused(self, replica: Replica, message: str, *flags: str) -> None:
        result = subprocess.run([*replica.command, *flags], input="", capture_output=True, text=True)
        self.assertEqual(result.returncode, 1, result.stderr)
        self.assertIn(message, result.stderr)

    def leads(self, replica: Replica) -> bool:
        return replica.ask("leader") == f"ok {self.replicas.index(replica) + 1}"
