"""The steps that blixard-setup prints for an existing cluster, and the operator's work that it keeps."""
import re
import tomllib

from workstation import WorkstationTest, append, snapshot

DEVICE = 'levels = [[{agent = "fence_dummy"}]]\n'


class LaterRunsTest(WorkstationTest):
    def alternative_names(self, name: str) -> str:
        return self.execute("openssl", "x509", "-noout", "-ext", "subjectAltName", "-in", f"prod/{name}.pem")

    def test_steps_change_only_the_named_machines_and_end_with_the_check(self) -> None:
        first = self.steps("--machine a=127.0.0.1 --replica r=127.0.0.2")
        self.assertIn("apply --take-over", first[-2])
        self.assertIn("blixard-fence --check a;", first[-1])
        self.assertIn("again resets", (self.prod / "cluster.yaml").read_text().splitlines()[0])
        for flags, commands, replicas, hosts in [
            ("--renew", [], "a r", "a"),
            ("--host h=127.0.0.3", [], "a r", "a h"),
            ("--host r=127.0.0.2", ["node set r --label blixard/replica=2"], "a r", "a r h"),
            ("--remove h --replica s=127.0.0.4", ["cluster add 3 127.0.0.4:7000", "cluster promote 3", "node remove h"],
             "a r s", "a r"),
            ("--remove r --machine r=127.0.0.2", ["cluster remove 2", "cluster add 4 127.0.0.2:7000",
                                                  "cluster promote 4", "node set r --label blixard/replica=4"],
             "a s r", "a r"),
            ("--remove r --host r=127.0.0.2", ["cluster remove 4", "node set r --remove-label blixard/replica"],
             "a s", "a r"),
        ]:
            with self.subTest(flags):
                steps = self.steps(flags)
                self.assertEqual(re.findall("(?m)^blixardctl --context prod (.*)", "\n".join(steps)), commands)
                self.assertNotIn("cluster.yaml", "".join(steps))
                self.assertEqual(steps[-1], f"for m in {replicas}; do "
                                            f"ssh root@$m runuser -u blixard -- blixard-fence --check {hosts}; done")

    def test_running_replicas_restart_only_after_the_new_ones_vote(self) -> None:
        self.generate("--replica a=127.0.0.1 b=127.0.0.2 c=127.0.0.3")
        for flags, expected in [
            ("--remove b --replica d=127.0.0.4", ["remove 2", "in d", "add 4", "promote 4", "in a c"]),
            ("--replica e=127.0.0.5 f=127.0.0.6",
             ["in e f", "add 5", "promote 5", "add 6", "promote 6", "in a c d"]),
            ("--remove e", ["remove 5", "in a c d f"]),
        ]:
            with self.subTest(flags):
                steps = "\n".join(self.steps(flags))
                self.assertEqual(re.findall(r"(?:remove|add|promote) \d|in .*(?=; do scp)", steps), expected)

    def test_the_reserve_follows_the_number_of_hosts(self) -> None:
        for flags, percents in [("--machine a=127.0.0.1 b=127.0.0.2", []),  # the manifest sets it
                                ("--host c=127.0.0.3", ["34"]), ("--replica r=127.0.0.4", []), ("--renew", []),
                                ("--remove c --host d=127.0.0.5", []), ("--host r=127.0.0.4", ["25"]),
                                ("--remove d --remove r", ["50"]), ("--remove b", ["0"]),
                                ("--replica s=127.0.0.6", []), ("--remove a", [])]:
            with self.subTest(flags):
                self.assertEqual(re.findall(r"(?m)cluster settings --failover-reserve-percent (\d+)$",
                                            "\n".join(self.steps(flags))), percents)

    def test_removed_hosts_are_drained_together_and_fenced_only_once_they_are_off(self) -> None:
        self.generate("--machine a=127.0.0.1 --host b=127.0.0.2 c=[::1] --replica r=127.0.0.4")
        self.assertNotIn(" node ", self.generate("--remove r"))
        steps = self.steps("--remove b --remove c")
        self.assertEqual([step for step in steps if "node fence" in step],
                         [f"if {name} is dead: once its host is powered off, run blixardctl node fence {name} "
                          "--context prod" for name in "bc"])
        drains = [step for step in steps if "node drain" in step]
        self.assertEqual(len(drains), 1)
        self.assertRegex(drains[0], "which stops .*, run blixardctl --context prod node drain b c$")
        self.assertIn("if c is alive, run ssh root@::1 systemctl disable --now blixard-agent", steps)
        self.assertIn("blixardctl --context prod node remove b c", steps)

    def test_a_machine_that_may_stay_is_drained_only_for_other_hardware(self) -> None:
        self.generate("--machine a=127.0.0.1 b=127.0.0.2")
        steps = self.steps("--remove b --machine b=127.0.0.2")
        self.assertNotIn("node remove", "".join(steps))
        self.assertEqual([step.partition(",")[0] for step in steps if re.search("node drain|systemctl", step)],
                         ["if b is alive and other hardware replaces it"] * 2)

    def test_the_list_overrides_the_steps_of_the_run_that_it_asks_for(self) -> None:
        self.generate("--replica a=127.0.0.1 b=127.0.0.2 c=127.0.0.3")
        self.assertIn("ignore the steps that it prints", self.steps("--remove b --machine d=127.0.0.4")[0])
        self.assertNotIn("cluster add", self.generate())

    def test_a_new_host_gets_its_entry_for_fence_toml(self) -> None:
        self.assertNotIn("blixard-fence", self.generate("--replica a=127.0.0.1"))  # there is no host to check
        self.assertNotIn("[nodes", self.generate("--host b=127.0.0.2"))
        self.assertEqual(self.config("a", "fence.toml")["nodes"], {"b": {"probe": ["127.0.0.2:22"]}})

        fence = self.prod / "fence.toml"
        append(fence, DEVICE)
        edited = fence.read_text()
        entry = self.steps("--host c=[::1]")[0].partition("\n")[2]
        self.assertEqual(fence.read_text(), edited)
        nodes = tomllib.loads(edited + entry.replace("# levels", "levels"))["nodes"]
        self.assertEqual((nodes["c"]["probe"], len(nodes["c"]["levels"])), (["[::1]:22"], 1))

    def test_a_probe_with_a_dns_name_is_named_until_it_is_replaced(self) -> None:
        self.assertIn("IP address in the probe of b in", self.steps("--machine a=127.0.0.1 --host b=localhost")[0])
        fence = self.prod / "fence.toml"
        self.assertEqual(re.findall("probe = (.*)  # .*IP address", fence.read_text()), ['["localhost:22"]'])
        fence.write_text(fence.read_text().replace("# levels", "levels"))
        self.assertIn("IP address in the probe of b in", self.steps()[0])
        fence.write_text(fence.read_text().replace("localhost", "127.0.0.2"))
        self.assertNotIn("IP address", self.generate())

    def test_the_names_of_replicas_go_into_etc_hosts_before_any_install(self) -> None:
        self.assertNotIn("/etc/hosts", self.generate("--machine a=127.0.0.1 --host h=h.site.test", directory="other"))
        for flags, names in [("--machine a=a.site.test b=127.0.0.2 --tie-breaker c=C.site.test",
                              "a.site.test, c.site.test"),
                             ("--host h=127.0.0.4", "a.site.test, c.site.test"),
                             ("--remove a --replica d=d.site.test", "c.site.test, d.site.test")]:
            with self.subTest(flags):
                self.assertIn(f"list {names} in /etc/hosts of every machine",
                              "\n".join(self.steps(flags)).partition("/install")[0])

    def test_a_tie_breaker_never_fences(self) -> None:
        first = self.steps("--machine a=127.0.0.1 b=127.0.0.2 --tie-breaker c=127.0.0.3")
        for steps in first, self.steps(), self.steps("--tie-breaker c=127.0.0.3"):
            self.assertRegex(steps[-1], "^for m in a b; .* --check a b;")
            self.assertEqual(self.config("c")["peer"], self.config("a")["peer"])
            self.assertTrue(self.config("c")["tie-breaker"])
            self.assertNotIn("fence-command", self.config("c"))
            self.assertNotIn("tie-breaker", self.config("a"))
            self.assertEqual(sorted(path.parent.name for path in self.machines.glob("*/fence.toml")), ["a", "b"])
        self.assertIn("c (127.0.0.3): replica 3, tie-breaker", self.generate())

    def test_only_a_new_replica_becomes_a_tie_breaker_and_not_the_last_that_fences(self) -> None:
        self.generate("--machine a=127.0.0.1 --tie-breaker c=127.0.0.3")
        before = snapshot(self.prod)
        for flags, message in (("--tie-breaker a=127.0.0.1", "is no tie-breaker; to replace it, add --remove a"),
                               ("--replica c=127.0.0.3", "is a tie-breaker; to replace it, add --remove c"),
                               ("--remove a", "all replicas would be tie-breakers")):
            self.assertIn(message, self.generate(flags, code=1))
            self.assertEqual(snapshot(self.prod), before)
        self.generate("--remove c --replica c=127.0.0.3")
        self.assertIn("fence-command", self.config("c"))

    def test_replicas_share_a_name_that_a_renewal_does_not_repeat(self) -> None:
        for flags in "--machine a=127.0.0.1 b=localhost", "--renew":
            self.generate(flags)
            for machine, own in ("a", "IP Address:127.0.0.1, DNS:replica-1"), ("b", "DNS:localhost, DNS:replica-2"):
                self.assertEqual(self.alternative_names(f"machines/{machine}/replica").splitlines()[1].strip(),
                                 f"{own}, DNS:replicas.blixard.internal")

    def test_a_renewal_keeps_the_alternative_names(self) -> None:
        self.generate("--machine a=127.0.0.1")
        agent = self.alternative_names("machines/a/agent")
        stems = {"machines/a/replica": "replicas", "machines/a/libvirt": "migration"}
        for stem, ca in stems.items():
            self.execute("openssl", "req", "-x509", "-CA", f"prod/ca/{ca}.pem", "-CAkey", f"prod/ca/{ca}.key",
                         "-key", f"prod/{stem}.key", "-subj", "/CN=a", "-out", f"prod/{stem}.pem",
                         "-addext", "subjectAltName=IP:127.0.0.1,IP:127.0.1.1,DNS:localhost")
        by_hand = {stem: (self.alternative_names(stem), (self.prod / f"{stem}.pem").read_bytes()) for stem in stems}
        (self.machines / "a/libvirt.key").unlink()
        (self.machines / "a/agent.pem").write_text("damaged")
        self.generate("--renew")
        for stem, (names, certificate) in by_hand.items():
            added = ", DNS:replica-1, DNS:replicas.blixard.internal" if stem.endswith("replica") else ""
            self.assertEqual(self.alternative_names(stem), f"{names.rstrip()}{added}\n")
            self.assertNotEqual((self.prod / f"{stem}.pem").read_bytes(), certificate)
        self.assertEqual(self.alternative_names("machines/a/agent"), agent)
