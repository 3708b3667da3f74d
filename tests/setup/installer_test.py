"""A machine's installer, in namespaces with their own /etc, package database and network, and without systemd."""
import hashlib
import os
import re

from workstation import THREE, WorkstationTest, append, snapshot

SHIPPED = b"# as shipped\n"
CONFIG_FILES = {"blixard": ["blixardd.conf", "fence.toml"], "blixard-agent": ["agent.conf"]}
ENTER = """umask 077; mount --bind etc /etc; mount --bind lib /var/lib; mount -t tmpfs run /run; ip link set lo up
DPKG_ADMINDIR=$PWD exec "$@" """


class InstallerTest(WorkstationTest):
    def setUp(self) -> None:
        super().setUp()
        if os.geteuid() != 0 or self.attempt("unshare", "--mount", "--net", "which", "dpkg-query", "ip").returncode:
            self.skipTest("needs root, namespaces, dpkg and iproute2")
        self.etc = self.home / "etc"
        (self.etc / "blixard").mkdir(parents=True)
        (self.home / "lib").mkdir()
        users = {"root": 0, "blixard": 901, "blixard-agent": 902}.items()
        (self.etc / "passwd").write_text("".join(f"{name}:x:{uid}:{uid}::/:\n" for name, uid in users))
        (self.etc / "group").write_text("".join(f"{name}:x:{uid}:\n" for name, uid in users))
        self.unpack(*CONFIG_FILES)
        self.generate(THREE)

    def unpack(self, *packages: str) -> None:
        status = ""
        for package in packages:
            status += (f"\nPackage: {package}\nStatus: install ok installed\nVersion: 1\nArchitecture: all\n"
                       "Maintainer: none\nDescription: none\nConffiles:\n")
            for name in CONFIG_FILES[package]:
                (self.etc / "blixard" / name).write_bytes(SHIPPED)
                status += f" /etc/blixard/{name} {hashlib.md5(SHIPPED).hexdigest()}\n"
        (self.home / "status").write_text(status)

    def install(self, *flags: str, source: str = "prod/machines/a", code: int = 0) -> str:
        return self.execute("unshare", "--mount", "--net", "sh", "-ec", ENTER, "sh", f"{source}/install", *flags,
                            code=code)

    def expect_refusal(self, message: str, source: str = "prod/machines/a") -> None:
        before = snapshot(self.etc)
        self.assertIn(message, self.install(source=source, code=1))
        self.assertEqual(snapshot(self.etc), before)

    def expect_installed(self, name: str) -> None:
        self.assertEqual((self.etc / "blixard" / name).read_text(), (self.machines / "a" / name).read_text())

    def test_each_secret_is_readable_only_by_its_service(self) -> None:
        self.install()
        stats = {path.name: path.stat() for path in self.etc.glob("*/**/*")}
        self.assertEqual({name: (each.st_uid, each.st_gid, each.st_mode & 0o777)
                          for name, each in stats.items() if not each.st_mode & 0o004},
                         {"replica.key": (0, 901, 0o640), "agent.key": (0, 902, 0o640), "fence.toml": (901, 901, 0o600),
                          **dict.fromkeys(["serverkey.pem", "clientkey.pem", "installed.json"], (0, 0, 0o600))})

    def test_a_tie_breaker_gets_no_power_devices(self) -> None:
        self.generate("--tie-breaker d=127.0.0.4")
        self.install(source="prod/machines/d")
        self.assertIn("tie-breaker = true", (self.etc / "blixard/blixardd.conf").read_text())
        self.assertEqual((self.etc / "blixard/fence.toml").read_bytes(), SHIPPED)

    def test_a_replica_name_that_needs_a_name_server_is_a_warning(self) -> None:
        self.assertNotIn("/etc/hosts", self.install())
        self.generate("--replica d=d.site.test e=e.site.test --host h=h.site.test")
        for hosts, missing in [
            (None, ["d.site.test, e.site.test"]),
            (b"# 127.0.0.4 d.site.test\n127.0.0.5 e e.site.test.old # e.site.test\n", ["d.site.test, e.site.test"]),
            (b"d.site.test\n127.0.0.5 e.site.test\n", ["d.site.test"]),
            (b"# caf\xe9\n127.0.0.4\td D.Site.Test# replica\n\n::1 e.site.test", []),
        ]:
            with self.subTest(hosts):
                if hosts:
                    (self.etc / "hosts").write_bytes(hosts)
                self.assertEqual(re.findall("warning: /etc/hosts lacks (.*?);", self.install()), missing)
                self.expect_installed("agent.conf")

    def test_a_machine_with_only_an_agent_needs_the_replica_names_too(self) -> None:
        self.generate("--replica d=d.site.test --host h=127.0.0.5")
        self.assertIn("warning: /etc/hosts lacks d.site.test;", self.install(source="prod/machines/h"))

    def test_an_update_keeps_edited_files(self) -> None:
        self.install()
        for name in "agent.conf", "fence.toml":
            append(self.etc / "blixard" / name, "# mine\n")
        self.generate("--renew --replica d=127.0.0.4")
        self.assertIn("agent.conf.new", self.install())
        for name in "agent.conf", "fence.toml":
            self.assertIn("# mine", (self.etc / "blixard" / name).read_text())
        self.expect_installed("agent.pem")

    def test_a_reinstalled_package_is_configured_again(self) -> None:
        self.install()
        self.unpack(*CONFIG_FILES)
        self.install()
        self.expect_installed("blixardd.conf")

    def test_a_machine_that_was_set_up_by_hand_needs_force(self) -> None:
        for name in "blixardd.conf", "replicas.pem":
            (self.etc / "blixard" / name).write_text("mine")
        self.expect_refusal("/etc/blixard/blixardd.conf")
        self.install("--force")
        self.expect_installed("blixardd.conf")
        self.assertEqual([path.read_text() for path in self.etc.rglob("*.old-*")], ["mine", "mine"])

    def test_the_directory_of_another_machine_or_cluster_is_refused(self) -> None:
        self.generate(f"{THREE} d=[fd00::4]", directory="staging")
        self.expect_refusal("lacks fd00::4", "staging/machines/d")
        self.install()
        self.expect_refusal("is for machine b of cluster prod", "prod/machines/b")
        self.expect_refusal("is for machine a of cluster staging", "staging/machines/a")

    def test_the_data_of_an_earlier_cluster_is_not_inherited_unannounced(self) -> None:
        self.install()
        (self.home / "lib/blixard/1").mkdir(parents=True)
        (self.home / "lib/blixard/1/log").touch()
        self.assertNotIn("holds", self.install())
        self.generate(THREE, directory="again")
        self.expect_refusal("/var/lib/blixard/1 holds", "again/machines/a")
        self.assertIn("warning: /var/lib/blixard/1 holds", self.install("--force", source="again/machines/a"))

    def test_an_incomplete_copy_changes_nothing(self) -> None:
        (self.machines / "a/agent.conf").unlink()
        self.expect_refusal("agent.conf")

    def test_a_machine_needs_only_the_packages_of_its_roles(self) -> None:
        self.unpack("blixard-agent")
        self.expect_refusal("install the package blixard first")
        self.generate("--host h=127.0.0.4")
        self.install(source="prod/machines/h")
        self.assertIn('node = "h"', (self.etc / "blixard/agent.conf").read_text())
