"""Config files of blixardd, as people mistype them."""
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import issue


class DaemonConfigTest(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def check(self, lines):
        path = self.directory / "blixardd.conf"
        path.write_text('id = 1\npeer = ["1=127.0.0.1:7000"]\n' + lines + "\n")
        return subprocess.run([os.environ["BLIXARDD"], "check-config", path], capture_output=True, text=True)

    def test_values_that_would_be_taken_literally_are_refused(self):
        for value in ('"/data', "'/data", '/data"', "\u201c/data\u201d", '"/data" old', '"/data";', "/data;",
                      "/data ; note", "~/data", '"~/data"', "$HOME/data"):
            with self.subTest(value):
                done = self.check(f"data-dir = {value}")
                self.assertEqual(done.returncode, 2, done.stdout)
                self.assertIn("data-dir", done.stderr)

    def test_unusual_values_are_kept(self):
        for value, path in (('"/my data" # note', "/my data"), ('"/a;b"', "/a;b"), ("/a~b$c", "/a~b$c")):
            self.assertIn(path, self.check(f"data-dir = {value}").stdout)

    def test_a_setting_and_its_negation_are_one_setting(self):
        for line, value in (("", "false"), ("tenant-disk-forget = true", "true"), ("no-tenant-disk-forget", "false"),
                            ("no-tenant-disk-forget = true", "false"), ("no-tenant-disk-forget = false", "true")):
            self.assertIn(f"\ntenant-disk-forget={value}\n", self.check(f'data-dir = "d"\n{line}').stdout, line)
        for lines in "no-tenant-disk-forget = false\ntenant-disk-forget = false", "no-tenant-disk-forget = maybe":
            self.assertEqual(self.check(f'data-dir = "d"\n{lines}').returncode, 2, lines)

    def test_missing_input_file_is_found_beside_the_config_file(self):
        issue(self.directory, "replica", "IP:127.0.0.1")
        done = self.check('data-dir = "data"\ntls = "only"\ntls-ca = "replica-ca.pem"\ntls-cert = "replica.pem"\n'
                          'tls-key = "replica.key"\ntls-peer-ca = "replica-ca.pem"')
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(str(self.directory / "replica.pem"), done.stdout)
        self.assertNotIn(str(self.directory / "data"), done.stdout)
