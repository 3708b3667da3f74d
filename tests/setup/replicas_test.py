"""Real replicas on loopback, with the files of blixard-setup and with the package's config file."""
import os
import re
import shlex
import subprocess
import tomllib
from pathlib import Path

from cluster import eventually
from workstation import WorkstationTest

CTL, DAEMON = (os.path.abspath(os.environ[name]) for name in ("BLIXARDCTL", "BLIXARDD"))


class ReplicasTest(WorkstationTest):
    def serve(self, *flags: str) -> subprocess.Popen[bytes]:
        replica = self.enterContext(subprocess.Popen([DAEMON, "serve", "--reuse-port", "--log-level=error", *flags],
                                                     cwd=self.home))
        self.addCleanup(replica.kill)
        return replica

    def start(self, name: str) -> None:
        self.serve(f"--config={self.machines / name}/blixardd.conf", f"--data-dir={name}", "--fence-command=/bin/false")

    def ctl(self, command: str) -> str:
        return self.execute(CTL, *shlex.split(command))

    def await_success(self, command: str) -> None:
        eventually(lambda: self.attempt(CTL, *shlex.split(command)).returncode == 0)

    def follow(self, steps: list[str]) -> None:
        for step in steps:
            if step.startswith("blixardctl "):
                self.await_success(step.removeprefix("blixardctl "))

    def test_a_tie_breaker_passes_the_leadership_on(self) -> None:
        self.generate(f"--replica a={self.reserve()} b={self.reserve()} --tie-breaker c={self.reserve()}")
        for name in "abc":
            self.start(name)
        self.ctl("context use prod")
        self.await_success("cluster transfer 3")
        eventually(lambda: re.search("replica [12] is the leader", self.attempt(CTL, "cluster", "health").stdout))

    def test_a_cluster_forms_takes_its_manifest_and_grows(self) -> None:
        names = ["a", "null", "1.10"]  # YAML must take them as text
        self.generate("--machine " + " ".join(f"{name}={self.reserve()}" for name in names))
        for name in names:
            self.start(name)
        self.ctl("context use prod")
        self.await_success("cluster health")
        # No agent reports the hardware here.
        manifest = self.prod / "cluster.yaml"
        self.ctl(f"apply --check -f {manifest}")
        manifest.write_text(manifest.read_text().replace(", labels", ", vcpu: 8, memory: 32, labels"))
        self.await_success(f"apply -f {manifest}")
        self.assertEqual(self.ctl("node list -l blixard/replica=3 -o name"), "1.10\n")
        for setting in "failover_reserve_percent: 34", "default_policy: most_available", "timeout_seconds: 14400":
            self.assertIn(setting, self.ctl("export"))

        self.ctl("node set a --label rack=r1 --overcommit-vcpu 4 --reserved-for shop")
        self.ctl("cluster settings --failover-reserve-percent 10")
        self.ctl("node register d --vcpu 8 --memory-gib 32")
        before = self.ctl("export")
        added = self.reserve()
        steps = self.steps(f"--machine d={added}")
        self.start("d")
        self.follow(steps)
        eventually(lambda: "4 of 4 voters" in self.attempt(CTL, "cluster", "health").stdout)
        self.assertIn(added, self.ctl("context show"))
        self.assertEqual(self.ctl("node list -l blixard/replica=4 -o name"), "d\n")

        # Without its replica, d loses that label, and nothing else has changed.
        self.follow(self.steps("--remove d --host d=127.0.0.1"))
        self.assertEqual(self.ctl("export"), before)

    def test_only_the_operator_lists_vms(self) -> None:
        address = self.reserve()
        self.generate(f"--machine a={address}")
        self.start("a")
        self.await_success("--context prod vm list")
        for name in "libvirt", "agent":
            stem = self.machines / "a" / name
            done = self.attempt(CTL, "--context=prod", f"--tls-cert={stem}.pem", f"--tls-key={stem}.key",
                                "--timeout=2", "vm", "list")
            self.assertIn(done.returncode, (1, 3), done.stdout)
        self.execute(CTL, f"--endpoints={address}", "--timeout=2", "vm", "list", code=3)
        self.execute("openssl", "verify", "-CAfile", self.machines / "a" / self.config("a")["tls-ca"],
                     self.machines / "a/libvirt.pem", code=2)

    def test_the_current_context_stays(self) -> None:
        self.ctl(f"context add lab --endpoints {self.reserve()} --tenant shop")
        self.ctl("context use lab")
        before = self.ctl("context show")
        self.generate(f"--machine a={self.reserve()}")
        self.assertEqual(self.ctl("context show"), before)

    def test_the_packaged_example_has_a_new_data_directory(self) -> None:
        text = Path("packaging/blixardd.conf").read_text()
        example = tomllib.loads("\n".join(re.findall(r"^#   (.*)", text, re.MULTILINE)))
        self.assertNotEqual(example["data-dir"], tomllib.loads(text)["data-dir"])

    def test_a_changed_replica_id_is_told_the_remedy(self) -> None:
        address = self.reserve()
        first = self.serve("--id=1", f"--peer=1={address}", "--data-dir=data")
        self.await_success(f"--endpoints {address} cluster health")
        first.kill()
        first.wait()
        self.assertIn("give every replica a new data directory", self.execute(
            DAEMON, "serve", "--reuse-port", "--id=2", f"--peer=2={address}", "--data-dir=data", code=1))
