"""The files that blixard-setup writes, keeps and refuses to write."""
import re
import shutil

from workstation import THREE, WorkstationTest, append, snapshot


class DirectoryTest(WorkstationTest):
    def expect_refusal(self, flags: str, message: str, code: int = 1, directory: str = "prod") -> None:
        before = snapshot(self.home)
        self.assertIn(message, self.generate(flags, code=code, directory=directory))
        self.assertEqual(snapshot(self.home), before)

    def changed_by(self, flags: str) -> set[str]:
        before = snapshot(self.prod)
        self.generate(flags)
        after = snapshot(self.prod)
        return {name for name in before if before[name] != after.get(name)}

    def test_each_certificate_is_valid_under_its_own_ca_only(self) -> None:
        self.generate(THREE)
        for name, issuer in [("operator", "clients"), ("machines/a/agent", "clients"),
                             ("machines/a/replica", "replicas"), ("machines/a/libvirt", "migration")]:
            for ca in "replicas", "clients", "migration":
                self.execute("openssl", "verify", "-x509_strict", "-purpose", "sslclient", "-CAfile",
                             f"prod/ca/{ca}.pem", f"prod/{name}.pem", code=0 if ca == issuer else 2)

    def test_a_machine_gets_only_the_secrets_of_its_roles(self) -> None:
        self.generate("--replica r=127.0.0.1 --host h=127.0.0.2")
        files = snapshot(self.machines)
        self.assertEqual({name for name, content in files.items() if b"PRIVATE KEY" in content},
                         {"r/replica.key", "h/agent.key", "h/libvirt.key"})
        self.assertNotIn("h/fence.toml", files)
        keys = [path.read_bytes() for path in self.prod.rglob("*.key")]
        self.assertEqual(len(set(keys)), len(keys))
        self.assertEqual([path for path in self.home.rglob("*") if path.stat().st_mode & 0o077], [])

    def test_dns_names_and_ipv6_addresses(self) -> None:
        self.generate("--machine a.1=Localhost:7001 b=[0::1]")
        self.assertEqual(self.config("b")["peer"], ["1=localhost:7001", "2=[::1]:7000"])
        self.assertEqual(self.config("b", "agent.conf")["migration-uri"], "qemu+tls://[::1]/system")
        self.assertEqual(self.config("b", "fence.toml")["nodes"],
                         {"a.1": {"probe": ["localhost:22"]}, "b": {"probe": ["[::1]:22"]}})
        for name, *check in ("a.1", "-verify_hostname", "localhost"), ("b", "-verify_ip", "::1"):
            self.execute("openssl", "verify", *check, "-CAfile", "prod/ca/replicas.pem",
                         self.machines / name / "replica.pem")

    def test_a_repeated_command_changes_nothing(self) -> None:
        self.generate(THREE)
        for flags in THREE, "", "--machine c=127.0.0.3 a=127.0.0.1":
            self.assertEqual(self.changed_by(flags), set())

    def test_a_renewal_changes_only_certificates(self) -> None:
        self.generate("--machine a=127.0.0.1")
        self.assertEqual(self.changed_by("--renew"),
                         {"operator.pem", *(f"machines/a/{name}.pem" for name in ("agent", "libvirt", "replica"))})
        self.assertEqual(len(snapshot(self.prod / "ca/issued")), 8)

    def test_a_deleted_key_is_replaced_with_its_certificate(self) -> None:
        self.generate(THREE)
        (self.machines / "a/agent.key").unlink()
        self.assertEqual(self.changed_by(""), {"machines/a/agent.pem"})

    def test_a_later_replica_joins_and_the_first_ones_stay(self) -> None:
        self.generate(THREE)
        self.assertEqual(self.changed_by("--machine d=127.0.0.4"),
                         {"setup.json", "fence.toml",
                          *(f"machines/{name}/{file}" for name in "abc" for file in ("agent.conf", "fence.toml"))})
        self.assertNotIn("join", self.config("a"))
        self.assertEqual((self.config("d")["id"], self.config("d")["join"]), (4, True))

    def test_a_single_replica_gets_join_when_the_cluster_grows(self) -> None:
        self.generate("--replica a=127.0.0.1 --host b=127.0.0.2")
        self.assertNotIn("join", self.config("a"))
        self.assertIn("node set b --label blixard/replica=2", self.generate("--replica b=127.0.0.2"))
        self.assertTrue(self.config("a")["join"])

    def test_a_replacement_inherits_neither_id_nor_key(self) -> None:
        self.generate(THREE)
        append(self.machines / "c/blixardd.conf", "# mine\n")
        append(self.prod / "fence.toml", 'levels = [[{agent = "fence_dummy"}]]\n')
        former = snapshot(self.machines / "c")
        printed = self.generate("--remove c --machine c=127.0.0.3")
        self.assertIn("correct c in prod/fence.toml", printed)
        self.assertEqual(re.findall("blixardctl --context prod cluster (.*)", printed),
                         ["remove 3", "add 4 127.0.0.3:7000", "promote 4"])
        self.assertEqual(self.config("c")["data-dir"], "/var/lib/blixard/4")
        self.assertNotEqual((self.machines / "c/replica.key").read_bytes(), former["replica.key"])
        self.assertEqual([snapshot(each) for each in (self.prod / "removed").iterdir()], [former])

    def test_edited_files_stay(self) -> None:
        self.generate(THREE)
        edited = [self.prod / name for name in ("cluster.yaml", "fence.toml", "machines/a/agent.conf")]
        for path in edited:
            append(path, "# mine\n")
        self.assertNotIn("warning", self.generate("--renew"))
        self.assertIn("agent.conf.new", self.generate("--machine d=127.0.0.4"))
        for path in *edited, self.machines / "a/fence.toml", self.machines / "d/fence.toml":
            self.assertTrue(path.read_text().endswith("# mine\n"), path)
        self.assertIn("127.0.0.4:7000", self.config("a", "agent.conf.new")["endpoints"])

    def test_hosts_without_a_power_device_are_named(self) -> None:
        self.assertIn("devices of a, b, c in", self.generate(THREE))
        append(self.prod / "fence.toml", 'levels = [[{agent = "fence_dummy"}]]\n')
        self.assertIn("devices of a, b, d in", self.generate("--host d=127.0.0.4"))

    def test_a_new_host_is_told_of_its_namesakes_power_device(self) -> None:
        self.generate(THREE)
        append(self.prod / "fence.toml", 'levels = [[{agent = "fence_dummy"}]]\n')
        self.generate("--remove c")
        self.assertIn("already has a power device for c", self.generate("--host c=127.0.0.4"))
        self.assertNotIn("already has", self.generate("--replica c=127.0.0.4"))

    def test_a_ca_file_may_lack_its_last_newline(self) -> None:
        self.generate(THREE)
        authority = self.prod / "ca/replicas.pem"
        authority.write_text(authority.read_text().rstrip())
        self.generate()
        self.execute("openssl", "verify", "-CAfile", self.machines / "a/authorities.pem", "prod/operator.pem")

    def test_invalid_machines_are_usage_errors(self) -> None:
        for text in ["a", "=localhost", "..=localhost", "a/b=localhost", "a" * 64 + "=localhost", "a=", 'a=x"y',
                     "a=x\ny", "a=::1", "a=[abc]", "a=0.0.0.0", "a=127.0.0.256", "a=localhost:0", "a=localhost:65536"]:
            with self.subTest(text):
                self.expect_refusal(f"--machine '{text}'", "argument --machine", code=2)

    def test_contradictions_change_nothing(self) -> None:
        self.expect_refusal("--renew", "holds no cluster yet")
        self.expect_refusal(THREE, "invalid name", directory="my cluster")
        self.generate(THREE)
        for flags, message in [("--host d=127.0.0.4 a=127.0.0.5", "already has the address"),
                               ("--replica a=127.0.0.1:7001", "already has the port"),
                               ("--host d=127.0.0.2", "one name"), ("--replica d=127.0.0.1", "two replicas"),
                               ("--remove d", "no machine"), ("--remove a --remove b --remove c", "last replica")]:
            self.expect_refusal(flags, message)

    def test_a_damaged_directory_never_gets_new_cas(self) -> None:
        self.generate(THREE)
        intact = snapshot(self.prod)
        for name, content in [("setup.json", None), ("setup.json", b"{"), ("setup.json", b"{}"),
                              ("ca/clients.key", None), ("ca/clients.key", b""), ("ca/clients.pem", b""),
                              ("ca/clients.key", intact["ca/replicas.key"]),
                              ("fence.toml", None), ("fence.toml", b"["), ("fence.toml", b"nodes = 1")]:
            (self.prod / name).unlink()
            if content is not None:
                (self.prod / name).write_bytes(content)
            self.expect_refusal(f"{THREE} --renew", name)
            (self.prod / name).write_bytes(intact[name])

    def test_another_clusters_context_is_not_replaced(self) -> None:
        self.generate(THREE)
        self.expect_refusal(THREE, "already has a context prod", directory="other/prod")

    def test_edited_endpoints_stay_until_the_cluster_starts_over(self) -> None:
        self.generate(THREE)
        contexts = self.home / ".config/blixard/contexts.json"
        contexts.write_text(contexts.read_text().replace("127.0.0.1", "localhost"))
        self.assertIn("kept the context", self.generate("--replica d=127.0.0.4"))
        self.assertIn("localhost", contexts.read_text())
        shutil.rmtree(self.prod)
        self.generate(THREE)
        self.assertNotIn("localhost", contexts.read_text())
