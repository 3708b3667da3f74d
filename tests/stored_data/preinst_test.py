"""Upgrades with dpkg in a scratch root. The packages have the real programs and preinst, but start no service."""
import hashlib
import os
import socket
import subprocess
import tempfile
from collections.abc import Callable
from pathlib import Path

from cluster import eventually, issue
from stored_cluster import StoredClusterTest


class PreinstTest(StoredClusterTest):
    def setUp(self) -> None:
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.work / "root"
        self.config = self.root / "etc/blixard/blixardd.conf"
        self.config.parent.mkdir(parents=True)
        (self.root / "var/lib/dpkg").mkdir(parents=True)
        closed_port = self.enterContext(socket.socket())
        closed_port.bind(("127.0.0.1", 0))
        self.stopped_peer = f'peer = ["1=127.0.0.1:{closed_port.getsockname()[1]}"]\n'
        for version in "0.7.0", "0.8.0", "2":
            self.build(version)

    def build(self, version: str) -> None:
        tree = self.work / version
        (tree / "usr/bin").mkdir(parents=True)
        for program in "blixardd", "blixardctl":
            (tree / "usr/bin" / program).symlink_to(Path(os.environ[program.upper()]).resolve())
        (tree / "DEBIAN").mkdir(mode=0o755)
        control = Path("packaging/blixard.control").read_text()
        (tree / "DEBIAN/control").write_text(f"{control}Version: {version}\nArchitecture: all\n")
        if version == "2":
            subprocess.run(["install", "-m", "0755", "packaging/preinst", tree / "DEBIAN"], check=True)
        subprocess.run(["dpkg-deb", "-Znone", "--build", tree], check=True, capture_output=True)

    def dpkg(self, *words: str | Path) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["dpkg", f"--root={self.root}", f"--log={self.work}/log", "--force-script-chrootless",
                               "--force-bad-path", "--force-unsafe-io", *words], capture_output=True, text=True)

    def upgrade(self, lines: str, damage: Callable[[], object] = lambda: None, installed: str = "0.8.0") -> str:
        """Returns the refusal, or "" after an upgrade. `damage` runs after the first installation."""
        self.assertEqual(self.dpkg("--install", self.work / f"{installed}.deb").returncode, 0)
        self.config.write_text(f'id = 1\ndata-dir = "/var/lib/blixard"\n{lines}')
        damage()
        done = self.dpkg("--install", self.work / "2.deb")
        status = self.dpkg("--status", "blixard").stdout
        self.assertIn("Status: install ok installed", status)
        self.assertIn(f"Version: {installed if done.returncode else 2}", status)
        return done.stderr if done.returncode else ""

    def enable_tls(self) -> dict[str, str]:
        issue(self.config.parent, "replica", "IP:127.0.0.1")
        return {"tls-ca": "replica-ca.pem", "tls-peer-ca": "replica-ca.pem", "tls-cert": "replica.pem",
                "tls-key": "replica.key"}

    def test_accepts_loopback_and_tls(self) -> None:
        tls = 'tls = "only"\n' + "".join(f'{name} = "{file}"\n' for name, file in self.enable_tls().items())
        for lines in self.stopped_peer, self.stopped_peer + tls:
            with self.subTest(lines):
                self.assertEqual(self.upgrade(lines), "")

    def test_the_conffile_is_that_of_the_last_release(self) -> None:
        """Every cluster edits it, so any change stops an unattended upgrade at dpkg's prompt."""
        self.assertEqual(hashlib.sha256(Path("packaging/blixardd.conf").read_bytes()).hexdigest(),
                         "7d342305cae6313eaf963a9db97bd8c92bf66f48cb41ffc3692b5848e5e11146")

    def test_refuses_an_invalid_file(self) -> None:
        self.assertIn(f"{self.config}:4: unknown setting", self.upgrade(self.stopped_peer + "colour = 1"))

    def test_damaged_program_is_replaced(self) -> None:
        program = self.root / "usr/bin/blixardd"
        original = Path(os.environ["BLIXARDD"]).read_bytes()

        def replace(content: bytes | None, mode: int) -> None:
            program.unlink()
            if content is not None:
                program.write_bytes(content)
                program.chmod(mode)

        for name, content, mode in (("missing", None, 0), ("empty", b"", 0o755), ("truncated", original[:4096], 0o755),
                                    ("overwritten", b"(", 0o755), ("not executable", original[:4096], 0o644),
                                    ("lacks a library", original.replace(b"libglog.so", b"libgone.so"), 0o755)):
            with self.subTest(name):
                self.assertEqual(self.upgrade(self.stopped_peer, lambda: replace(content, mode)), "")
                subprocess.run([program, "check-config", self.config], check=True, capture_output=True)

    def test_first_installation_checks_nothing(self) -> None:
        self.config.write_text("colour = 1")
        self.assertEqual(self.dpkg("--install", self.work / "2.deb").returncode, 0)

    def test_refuses_only_a_running_cluster_that_would_stay_below_level_9(self) -> None:
        files = self.enable_tls()
        self.unpack("0.7.0", "snapshot")
        peers = "peer = " + str([f"{id}={address}" for id, address in self.address.items()]).replace("'", '"') + "\n"
        held = peers + "hold-level = true\n"
        secured = held + 'tls = "only"\n' + "".join(f'{name} = "{file}"\n' for name, file in files.items())
        self.assertEqual(self.upgrade(held), "")

        self.start_replicas("--hold-level", "--tls=only",
                            *(f"--{name}={self.config.parent / file}" for name, file in files.items()))
        eventually(lambda: "Remove hold-level" in self.upgrade(secured))
        self.kill_replicas()

        self.start_replicas("--hold-level")
        eventually(lambda: "feature level 8" in self.upgrade(held, installed="0.7.0"))
        self.assertEqual(self.upgrade(peers, installed="0.7.0"), "")
        self.assertIn("feature level 8", self.upgrade(peers))  # another replica sets hold-level
        self.kill_replicas()

        self.start_replicas(ids=[1, 2])
        eventually(lambda: "dead members" in self.upgrade(peers))
        self.kill_replicas()

        self.start_replicas()
        eventually(lambda: self.client.get_feature_level() >= 9)
        self.assertEqual(self.upgrade(held), "")
