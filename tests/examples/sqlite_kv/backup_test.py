#!/usr/bin/python3
"""Backs up the example's processes, and founds new groups from the backups."""
import contextlib
import re
import shutil
import sqlite3
import subprocess
import unittest
from pathlib import Path

from group import ENGINE, PROGRAM, SNAPSHOT_ENTRIES, GroupTest, Replica, wait_until

sqlite_only = unittest.skipUnless(ENGINE == "sqlite", "it opens the database with SQLite")


class BackupTest(GroupTest):
    def setUp(self) -> None:
        super().setUp()
        self.backups = 0

    def back_up(self, replica: Replica) -> Path:
        self.backups += 1
        file = self.directory / f"backup {self.backups}"
        self.assertEqual(self.insist(f"backup {file}", [replica]), "ok")
        self.assertEqual(list(self.directory.glob("*.unfinished")), [])
        return file

    def run_restore(self, file: Path, directory: Path, *flags: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([PROGRAM, "--directory", directory, "--restore", file, *flags], input="",
                              capture_output=True, text=True)

    def check_restore_fails(self, file: Path, directory: Path, message: str) -> None:
        result = self.run_restore(file, directory, "--id", "1", "--cluster", "2")
        self.assertEqual(result.returncode, 1, result.stderr)
        self.assertIn(message, result.stderr)

    def restore(self, file: Path, cluster: int, number: int = 1) -> None:
        result = self.run_restore(file, self.directory / f"{cluster}-{number}", "--id", str(number), "--cluster",
                                  str(cluster))
        self.assertEqual(result.returncode, 0, result.stderr)

    def join(self, cluster: int, number: int, peers: list[str]) -> Replica:
        replica = Replica(self.directory / f"{cluster}-{number}", [
            "--id", str(number), "--cluster", str(cluster), "--join", "--snapshot-entries", str(SNAPSHOT_ENTRIES),
            "--peers", *peers])
        self.addCleanup(replica.kill)
        return replica

    def replace_group(self, file: Path, cluster: int, size: int = 1) -> None:
        for replica in self.replicas:
            replica.kill()
        self.restore(file, cluster)
        self.replicas = [self.join(cluster, number, self.peers[:size]) for number in range(1, size + 1)]
        for number in range(2, size + 1):
            self.assertEqual(self.insist(f"add {number} {self.peers[number - 1]}"), "ok")

    def back_up_one_key(self) -> Path:
        replica = self.start(1)
        self.fill(1)
        file = self.back_up(replica)
        replica.kill()
        return file

    def test_backup_during_writes_becomes_three_equal_replicas(self) -> None:
        for _ in range(3):
            self.start(3)
        self.fill(100, 16000)
        with self.busy():
            self.await_increments(10)
            follower = next(each for each in self.replicas if not self.leads(each))
            acknowledged = max(self.increments)
            file = self.back_up(follower)
            self.await_increments(10)
        written = len(self.increments)

        self.replace_group(file, cluster=2, size=3)
        restored = int(self.insist("get hits").removeprefix("ok "))
        self.assertTrue(acknowledged <= restored < written, (acknowledged, restored, written))
        self.increments = list(range(1, restored + 1))
        with self.busy():
            for victims in (self.replicas, self.replicas[:1], self.replicas):
                for victim in victims:
                    self.assertEqual(victim.kill(), -9, "".join(victim.log))
                for victim in victims:
                    victim.start()
                self.await_increments(SNAPSHOT_ENTRIES)
        self.check_replicas_agree()
        self.assertEqual(len(self.replicas[2].rows()), 101)

    def test_follower_without_a_quorum_takes_no_backup(self) -> None:
        for _ in range(2):
            self.start(2)
        self.fill(1)
        self.replicas[0].kill()
        self.replicas[1].kill()
        self.replicas[1].start()
        self.assertRegex(self.replicas[1].ask(f"backup {self.directory}/stale"), "^retry: (?!the process is dead)")
        self.assertEqual(list(self.directory.glob("stale*")), [])

    def write_and_read(self, group: list[Replica], key: str) -> tuple[int, dict[bytes, bytes]]:
        """Increments the key, and returns the group's term and rows."""
        client = self.insist("register", group).removeprefix("ok ")
        self.assertRegex(self.insist(f"{client} 1 increment {key}", group), "^ok ")
        with contextlib.closing(sqlite3.connect(self.back_up(group[0]))) as database:
            (term,) = database.execute("SELECT term FROM last_entry").fetchone()
            return term, dict(database.execute("SELECT * FROM map"))

    @sqlite_only
    def test_former_group_runs_beside_one_that_reuses_a_member(self) -> None:
        for _ in range(3):
            self.start(3)
        self.fill(1)
        file = self.back_up(self.replicas[0])
        index = next(index for index, each in enumerate(self.replicas) if not self.leads(each))
        self.replicas[index].kill()
        former = self.replicas[:index] + self.replicas[index + 1:]
        peers = [self.peers[i if i == index else 3 + i] for i in range(3)]
        founder = (index + 1) % 3 + 1
        self.restore(file, cluster=2, number=founder)
        new = [self.join(2, founder, peers)]
        rounds = 0

        def read_terms() -> tuple[int, int]:
            nonlocal rounds
            rounds += 1
            terms = []
            for group, key in ((former, "former"), (new, "new")):
                term, rows = self.write_and_read(group, key)
                self.assertEqual(rows, {b"key1": b"v", key.encode(): str(rounds).encode()})
                terms.append(term)
            self.assertLess(terms[0], 1000)
            self.assertGreater(terms[1], 10**9)
            return terms[0], terms[1]

        def meet_former_group(member: Replica) -> None:
            seen = len(member.log)
            wait_until(lambda: any("got cluster 1" in line for line in member.log[seen:]), "a former member's call")

        def are_terms_unchanged() -> bool:  # a busy machine can cause an election
            before = read_terms()
            if len(new) > 1:
                new.pop().kill()
            new.append(self.join(2, index + 1, peers))
            meet_former_group(new[1])
            self.assertEqual(self.insist(f"add {index + 1} {peers[index]}", new), "ok")
            return read_terms() == before

        self.assertTrue(any(are_terms_unchanged() for _ in range(5)))
        self.assertEqual(self.insist("get new", new[1:]), f"ok {rounds}")
        self.assertEqual(self.insist("get former", new[1:]), "not found")

    def test_clients_of_earlier_groups_are_refused(self) -> None:
        self.start(1)
        old = [self.register() for _ in range(3)]
        self.assertEqual(self.insist(f"{old[0]} 1 increment hits"), "ok 1")
        first = self.back_up(self.replicas[0])
        for cluster, is_of_restored_group in ((2, False), (3, False), (4, True)):
            file = self.back_up(self.replicas[0]) if is_of_restored_group else first
            old.append(self.register())  # after the backup
            self.replace_group(file, cluster)
            new = [self.register() for _ in range(len(old) + 1)]
            for client in old:
                self.assertEqual(self.insist(f"{client} 2 increment hits"), "error: unknown client; register again")
            self.assertEqual(self.insist(f"{new[0]} 1 increment hits"), "ok 3" if is_of_restored_group else "ok 2")
            old += new

    def test_backup_replaces_nothing(self) -> None:
        replica = self.start(1)
        self.fill(1)
        file = self.back_up(replica)
        for name in ("", file, replica.database, replica.directory, f"{self.directory}/", self.directory / "no/parent"):
            self.assertRegex(self.insist(f"backup {name}"), "^error: ", name)
        self.assertEqual(list(self.directory.rglob("*.unfinished")), [])
        self.replace_group(file, cluster=2)
        self.assertEqual(self.insist("get key1"), "ok v")

    def test_restore_replaces_no_data(self) -> None:
        file = self.back_up_one_key()
        replica = self.replicas[0]
        self.check_restore_fails(file, replica.directory, "already holds a replica's data")
        replica.start()
        self.fill(2)
        self.check_restore_fails(file, replica.directory, str(replica.directory))  # it is in use
        replica.kill()
        shutil.rmtree(replica.directory / "raft")
        self.check_restore_fails(file, replica.directory, "has other data")
        self.assertEqual(len(replica.rows()), 2)

        # A database that has lost its log is a backup too.
        own = replica.database / "current" if ENGINE == "rocksdb" else replica.database
        replica.directory.rename(self.directory / "2-1")
        self.replace_group(self.directory / "2-1" / own.relative_to(replica.directory), cluster=2)
        self.assertEqual(self.insist("get key2"), "ok v")

        without_rows = self.join(3, 1, self.peers[1:2])
        without_rows.kill()
        without_rows.command.remove("--join")
        without_rows.start()
        self.insist("register", [without_rows])
        without_rows.kill()
        self.check_restore_fails(file, without_rows.directory, "already holds a replica's data")
        without_rows.start()
        self.assertEqual(self.insist("get key1", [without_rows]), "not found")

    def test_interrupted_restore_does_not_start_and_can_be_repeated(self) -> None:
        file = self.back_up_one_key()
        for cluster, unwritten in ((2, "."), (3, "raft"), (4, "raft/snapshots")):
            self.restore(file, cluster)
            directory = self.directory / f"{cluster}-1"
            shutil.rmtree(directory / unwritten)
            if unwritten == ".":
                (directory / f"map.{ENGINE}.unfinished/work/map").mkdir(parents=True)
            for flags in ([], ["--cluster", str(cluster)], ["--cluster", str(cluster), "--join"]):
                start = [PROGRAM, "--directory", directory, "--id", "1", "--peers", self.peers[1], *flags]
                self.assertEqual(subprocess.run(start, input=b"", capture_output=True).returncode, 1, flags)
            self.replace_group(file, cluster)
            self.assertEqual(self.insist("get key1"), "ok v")

    def test_bad_restores_are_refused(self) -> None:
        empty = self.back_up(self.start(1))
        target = self.directory / "target"
        self.check_restore_fails(empty, target, "has no last entry")
        self.check_restore_fails(self.directory / "missing", target, "No such file")
        (self.directory / "text").write_text("not a database\n" * 100)
        self.check_restore_fails(self.directory / "text", target, "is not a")
        for flags in (["--id", "1"], ["--id", "0", "--cluster", "2"], ["--id", "1", "--cluster", "0"],
                      ["--id", "1", "--cluster", "2", "--no-checkpoints"]):
            self.assertEqual(self.run_restore(empty, target, *flags).returncode, 2, flags)

    @sqlite_only
    def test_damaged_backup_is_refused(self) -> None:
        replica = self.start(1)
        self.fill(3)
        file = self.back_up(replica)
        with contextlib.closing(sqlite3.connect(file)) as database:
            (index_end,) = database.execute(
                "SELECT rootpage * page_size FROM sqlite_schema, pragma_page_size WHERE type = 'index'").fetchone()
        content = file.read_bytes()
        key = content.rindex(b"key3", 0, index_end)
        file.write_bytes(content[:key] + b"key4" + content[key + 4:])  # only in the index, so every row still reads
        self.check_restore_fails(file, self.directory / "target", "is damaged")

    @unittest.skipUnless(ENGINE == "rocksdb", "its backup is a directory")
    def test_backup_with_a_truncated_file_is_refused(self) -> None:
        replica = self.start(1)
        for keys in (1, 2, 3):  # each restart flushes a table, which adds to the MANIFEST
            self.fill(keys)
            replica.kill()
            replica.start()
        backup = self.back_up(replica)
        files = [file for file in backup.rglob("*") if file.is_file() and file.stat().st_size > 0]
        self.assertTrue(any(file.name.startswith("MANIFEST") for file in files), files)
        for file in files:
            content = file.read_bytes()
            for size in (0, len(content) // 2):
                with self.subTest(file=file.name, size=size):
                    file.write_bytes(content[:size])
                    self.check_restore_fails(backup, self.directory / "target", "is damaged")
            file.write_bytes(content)
        self.replace_group(backup, cluster=2)
        self.assertEqual(self.insist("get key3"), "ok v")

    @sqlite_only
    def test_import_of_utf16_names_the_encoding(self) -> None:
        file = self.directory / "import.sqlite"
        with contextlib.closing(sqlite3.connect(file)) as database:
            database.executescript("PRAGMA encoding = 'UTF-16'; CREATE TABLE settings (name, value);")
        self.check_restore_fails(file, self.directory / "target", "encoding is UTF-16")

    @sqlite_only
    def test_import_as_in_the_manual(self) -> None:
        script = re.search(r"```sql\n(.*?)```", Path("docs/checkpoints.md").read_text(), re.DOTALL)[1]
        rows, last_entry = script.split("CREATE TABLE last_entry")
        file = self.directory / "import.sqlite"
        with contextlib.closing(sqlite3.connect(file)) as database:
            database.executescript("CREATE TABLE settings (name, value); INSERT INTO settings VALUES ('a', 7);")
            database.executescript(rows)
            self.check_restore_fails(file, self.directory / "2-1", "rows but no last entry")
            (self.directory / "1").mkdir()
            shutil.copy(file, self.directory / "1/map.sqlite")
            replica = self.start(1)
            replica.process.wait()
            self.check_refused(replica, "rows but no last entry")
            database.executescript("CREATE TABLE last_entry" + last_entry)
        self.replace_group(file, cluster=2, size=2)
        for replica in self.replicas:
            self.assertEqual(self.insist("get a", [replica]), "ok 7")
        self.assertEqual(self.insist(f"{self.register()} 1 increment a"), "ok 8")
        self.check_replicas_agree()


if __name__ == "__main__":
    unittest.main(verbosity=2)
