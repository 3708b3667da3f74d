"""No replica listens beyond loopback unless `tls` is set."""
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import blixard
from private_network import ADDRESS, enter_private_network

HOSTS = f"127.0.0.1 localhost\n127.0.1.1 own.test\n{ADDRESS} remote.test\n127.0.0.1 both.test\n{ADDRESS} both.test\n"
LOCAL = 'peer = ["1=127.0.0.1:7000"]\n'
CLOSED = [LOCAL, 'peer = ["1=localhost:7000"]\n', 'peer = ["1=[::1]:7000"]\n', 'peer = ["1=own.test:7000"]\n',
          'peer = ["1=own.test:7000", "2=own.test:7001"]\n', 'peer = ["1=127.0.0.1:7000", "2=remote.test:7000"]\n',
          'peer = ["1=localhost:7000", "2=remote.test:7000"]\n', LOCAL + "http = 9100\n",
          LOCAL + 'http = "own.test:9100"\n', LOCAL + 'raft-address = ["1=127.0.0.1:7002"]\n',
          'peer = ["1=remote.test:7000"]\nlisten = "127.0.0.1:7000"\n']
OPEN = [f'peer = ["1={ADDRESS}:7000"]\n', 'peer = ["1=remote.test:7000"]\n', 'peer = ["1=both.test:7000"]\n',
        'peer = [\n  "2=127.0.0.1:7001",\n  "1=http://Remote.test:7000"\n]\n# tls = "off"\n',
        'peer = ["1=own.test:7000", "2=remote.test:7000"]\n',  # listens on all interfaces
        LOCAL + 'listen = "0.0.0.0:7000"\n', LOCAL + 'listen = "[::]:7000"\n', LOCAL + f'http = "{ADDRESS}:9100"\n',
        LOCAL + f'raft-listen = "{ADDRESS}:7002"\n', LOCAL + f'raft-address = ["1={ADDRESS}:7002"]\n',
        LOCAL + 'raft-address = ["1=own.test:7002", "2=remote.test:7002"]\n']


def setUpModule() -> None:
    enter_private_network().hosts.write_text(HOSTS)


class OpenPortTest(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.config = self.directory / "blixardd.conf"

    def run_daemon(self, command: str, lines: str) -> subprocess.CompletedProcess[str]:
        """A replica that accepts its settings exits with 1, because it cannot create its data directory."""
        self.config.write_text(f'id = 1\ndata-dir = "/proc/none"\n{lines}')
        return subprocess.run([os.environ["BLIXARDD"], *command.split(), self.config], capture_output=True, text=True)

    def test_an_address_beyond_loopback_needs_the_setting(self) -> None:
        for lines in OPEN:
            for command, accepted in ("check-config", 0), ("serve --config", 1):
                with self.subTest(lines, command=command):
                    done = self.run_daemon(command, lines)
                    self.assertEqual(done.returncode, 2, done.stderr)
                    self.assertIn("tls: required", done.stderr)
                    self.assertEqual(self.run_daemon(command, lines + 'tls = "off"').returncode, accepted)

    def test_loopback_needs_none(self) -> None:
        for lines in CLOSED:
            for command, accepted in ("check-config", 0), ("serve --config", 1):
                with self.subTest(lines, command=command):
                    self.assertEqual(self.run_daemon(command, lines).returncode, accepted)

    def test_printed_settings_do_not_choose_for_the_operator(self) -> None:
        printed = self.run_daemon("check-config", LOCAL).stdout
        for address, code in ("127.0.0.2", 0), (ADDRESS, 2):
            self.config.write_text(printed.replace("127.0.0.1", address))
            done = subprocess.run([os.environ["BLIXARDD"], "check-config", self.config], capture_output=True)
            self.assertEqual(done.returncode, code, done.stderr)

    def test_off_serves_the_network(self) -> None:
        replica = self.enterContext(subprocess.Popen([os.environ["BLIXARDD"], "serve", "--id=1", "--tls=off",
                                                      f"--peer=1={ADDRESS}:7000", f"--data-dir={self.directory}/data"]))
        self.addCleanup(replica.kill)
        with blixard.Client(f"{ADDRESS}:7000") as client:
            self.assertEqual(list(client.list_vms()), [])
