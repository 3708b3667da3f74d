"""Config, token and certificate files, as Windows programs save them."""
import codecs
import os
import subprocess
from pathlib import Path

from blixard import errors
from cluster import TOKENS, ClusterTest

CONFIG = ('id = 1\npeer = ["1=127.0.0.1:7000"]\ndata-dir = "data"\ntls = "only"\ntls-ca = "all.pem"\n'
          'tls-peer-ca = "replica-ca.pem"\ntls-cert = "replica.pem"\ntls-key = "replica.key"\ntokens = "tokens"\n')
WIDE = ((codecs.BOM_UTF16_LE, "utf-16-le"), (codecs.BOM_UTF16_BE, "utf-16-be"), (b"", "utf-16-le"))


class EncodingsTest(ClusterTest):
    def setUp(self) -> None:
        self.start_with_tls()
        (self.files / "blixardd.conf").write_text(CONFIG)
        (self.files / "token").write_text(TOKENS["viewer"] + "\n")

    def copy(self, name: str, prefix: bytes, encoding: str = "utf-8") -> Path:
        """Saves a file again under another name, since the replica watches the original."""
        path = self.files / ("saved-" + name)
        path.write_bytes(prefix + (self.files / name).read_text().replace("\n", "\r\n").encode(encoding))
        return path

    def check_config(self, name: str, path: Path) -> "subprocess.CompletedProcess[str]":
        """Checks the config with `path` in place of the file `name`."""
        if name != "blixardd.conf":
            (self.files / "changed.conf").write_text(CONFIG.replace(f'"{name}"', f'"{path}"'))
            path = self.files / "changed.conf"
        return subprocess.run([os.environ["BLIXARDD"], "check-config", path], capture_output=True, text=True)

    def test_files_of_a_replica(self) -> None:
        for name in "blixardd.conf", "tokens", "all.pem", "replica.pem", "replica.key":
            with self.subTest(name):
                for prefix in codecs.BOM_UTF8, b"# B\xfcro\n":
                    done = self.check_config(name, self.copy(name, prefix))
                    self.assertEqual(done.returncode, 0, done.stderr)
                for wide in WIDE:
                    done = self.check_config(name, self.copy(name, *wide))
                    self.assertEqual(done.returncode, 2)
                    self.assertIn(f"saved-{name} is UTF-16; save it as UTF-8", done.stderr)

    def test_both_clients_drop_the_mark_of_utf8(self) -> None:
        ca, token = (self.copy(name, codecs.BOM_UTF8) for name in ("replica-ca.pem", "token"))
        self.ctl(f"node list --tls-ca {ca} --token-file {token}")
        self.assertEqual(list(self.connect(tls_ca=ca, token_file=token).list_nodes()), [])

    def test_both_clients_name_utf16(self) -> None:
        for wide in WIDE:
            for ca, token in ((self.copy("replica-ca.pem", *wide), self.files / "token"),
                              (self.ca, self.copy("token", *wide))):
                self.ctl(f"node list --tls-ca {ca} --token-file {token}", "is UTF-16; save it as UTF-8", code=2)
                with self.assertRaisesRegex(errors.ConfigError, "is UTF-16; save it as UTF-8"):
                    self.connect(tls_ca=ca, token_file=token)
