"""How blixardctl reads manifests: formats, null, errors, directories and memory."""
import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import ClusterTest

NODE = {"name": "a", "vcpu": 16, "memory": 64}
VM = {"name": "db", "vcpu": 1, "memory": 1}


def run(*arguments: str, text: str = "", cap_mib: int = 0) -> "subprocess.CompletedProcess[str]":
    limit = ["prlimit", f"--data={cap_mib << 20}"] if cap_mib else []
    return subprocess.run([*limit, os.environ["BLIXARDCTL"], *arguments], input=text, text=True, capture_output=True,
                          timeout=900)


def one_vm(keys: str) -> str:
    return f"vms: [{{name: db, vcpu: 1, memory: 1, {keys}}}]\n"


class CheckWithoutClusterTest(unittest.TestCase):
    def errors(self, text: str, path: str = "-") -> list[tuple[int, str, str]]:
        done = run("apply", "--check", "-f", path, "-o", "json", text=text)
        errors = json.loads(done.stdout).get("errors", [])
        self.assertEqual(done.returncode, 2 if errors else 0, done.stderr)
        for each in errors:
            self.assertIn(each["message"], done.stderr)
        return [(each["line"], each["field"], each["message"]) for each in errors]

    def expect_error(self, text: str, line: int, field: str, message: str, path: str = "-") -> None:
        [error] = self.errors(text, path)
        self.assertEqual(error[:2], (line, field))
        self.assertIn(message, error[2])

    def test_every_error_is_reported_once_with_its_line_and_field(self) -> None:
        errors = self.errors("""\
settings: {lease_seconds: 0, failover_reserve_percent: 99}
nodes: [{name: a, labels: {"a b": c}, reserved: {memory: much}}]
x-size: &size {vcpu: many, memory: 1}
vms:
  - {<<: *size, name: v}
  - {<<: *size, name: v, colour: red}
  - name: w
    vcpu: 1
    vcpu: 2
    memory: lots
    disk: *unknown
    require: zone in (a
    policy: none
    labels: {"a b": c}
""")
        self.assertEqual([(line, field.partition("[")[0].removesuffix(".key")) for line, field, _ in errors], [
            (1, "failover_reserve_percent"), (1, "lease_seconds"), (2, "labels"), (2, "reserved.memory"), (3, "vcpu"),
            (6, ""), (6, "name"), (9, ""), (10, "memory"), (11, ""), (12, "require"), (13, "policy"), (14, "labels")])

    def test_errors_are_limited_and_escaped(self) -> None:
        done = run("apply", "--check", "-f", "-", text='labels: 1\n"\\e[2J": 1\nvms:\n' + "- 1\n" * 2000)
        self.assertIn("more than 1000 errors", done.stderr)
        self.assertEqual(done.stderr.count("\n"), 1001)
        self.assertNotIn("\x1b", done.stderr)

    def test_references_and_the_sizes_of_agents_are_left_to_the_cluster(self) -> None:
        self.assertEqual(self.errors("nodes: [{name: a}]\n" + one_vm("groups: g, storage_pool: p")), [])

    def test_list_or_mapping_without_a_value_warns(self) -> None:
        for text in (*(one_vm(f"{key}: ") for key in ("require", "labels", "prefer", "groups")),
                     "tenants: [{name: t, quota: }]", "tenants: [{name: t, quota: {resources: }}]"):
            done = run("apply", "--check", "-f", "-", text=text)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("has no value, and counts as empty: -:1", done.stderr)

    def test_scalar_without_a_value_is_refused(self) -> None:
        for key in ("tenant", "template", "disk", "pinned"):
            self.expect_error(one_vm(f"{key}: "), 1, key, "has no value")
        self.expect_error(one_vm("labels: {app: }"), 1, "labels.app", "has no value")
        self.expect_error("name:\n", 1, "name", "has no value")

    def test_null_is_neither_a_name_nor_an_item(self) -> None:
        self.expect_error(json.dumps({"vms": [{**VM, "name": None}]}), 1, "name", "")
        for key in ("groups", "require", "prefer"):
            self.expect_error(json.dumps({"vms": [{**VM, key: [None]}]}), 1, key, "got null")

    def test_json_has_lines_and_the_same_limits(self) -> None:
        self.expect_error(json.dumps({"vms": [{**VM, "priority": 1.5}]}, indent="\t"), 7, "priority", "whole number")
        self.expect_error('{"name": "a",\n"name": "a"}', 2, "", "repeated")
        self.expect_error('{"name": "a"}\n{"vms": [\n}', 3, "", "invalid JSON")
        self.expect_error('{"x-a": ' + "[" * 100_000, 1, "", "64 levels")
        self.assertEqual(self.errors('{"x-a": ' + "[" * 63 + "]" * 63 + "}"), [])

    def test_json_file_is_never_read_as_flow_style(self) -> None:
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "m.json")
        path.write_text('{"name": None}')
        self.expect_error("", 1, "", "invalid JSON", str(path))
        self.assertEqual(self.errors("{name: app}"), [])

    def test_implausible_memory_without_a_unit_is_refused(self) -> None:
        for form in ("nodes: [{name: a, %s}]", "vms: [{name: a, %s}]", "tenants: [{name: a, quota: {%s}}]"):
            for memory, code in (("16384", 2), ("512", 0), ("16384GiB", 0)):
                done = run("apply", "--check", "-f", "-", text=form % f"vcpu: 4, memory: {memory}")
                self.assertEqual((done.returncode, "state the unit" in done.stderr), (code, code != 0), done.stderr)


class ReadingTest(ClusterTest):
    def setUp(self) -> None:
        self.start(1)
        self.ctl("apply -f -", stdin=json.dumps({"nodes": [NODE]}))

    def test_null_is_like_an_omitted_key(self) -> None:
        self.ctl("apply -f -", stdin=json.dumps({"name": "app", "vms": [VM]}))
        unset = dict.fromkeys(["tenant", "template", "policy", "disk", "storage_pool", "user_data", "require"])
        texts = [json.dumps({"name": "app", "settings": None, "vms": [{**VM, **unset, "labels": {"x": None}}]})]
        texts += ["name: app\n" + one_vm(f"tenant: {null}") for null in ("null", "~", "Null", "NULL")]
        for text in texts:
            self.ctl("apply -f - --prune --yes", "0 created, 0 updated, 1 unchanged\n", stdin=text)
        self.ctl("diff -f -", stdin=json.dumps({"name": "app", "nodes": None, "vms": [VM]}))
        self.ctl("apply -f -", "create VM null/db", stdin=one_vm("tenant: 'null'"))

    def test_null_document_stops_a_prune_but_an_empty_one_does_not(self) -> None:
        first, second = (json.dumps({"name": "app", "vms": [{**VM, "name": name}]}) for name in "vw")
        self.ctl("apply -f -", "2 created", stdin=first + second)
        for text in f"{first}\nnull\n", f"{first}\n---\nnull\n", f"~\n---\n{first}":
            self.ctl("apply -f - --prune --yes", "the document is null", code=2, stdin=text)
            self.ctl("apply -f -", "1 unchanged", stdin=text)
        self.ctl("apply -f - --prune --yes", "1 deleted", stdin=f"---\n---\n{first}\n---\n{{}}\n---\n")

    def test_import_does_not_take_null_for_a_name(self) -> None:
        self.ctl("node import -", "name: the value is missing", code=1,
                 stdin="- {name: b, vcpu: 1, memory: 1}\n- {name: NULL, vcpu: 1, memory: 1}\n")

    def test_json_escapes_and_sequences_are_read(self) -> None:
        text = "".join(json.dumps({"vms": [{**VM, "name": name, "labels": {"x": "\U0001F680"}}]}) for name in "vw")
        self.ctl("apply -f -", "2 created", stdin=text)
        self.assertEqual(self.client.get_vm(name="w").labels["x"], "\U0001F680")

    def test_json_number_keeps_its_spelling_as_text(self) -> None:
        text = '{"vms": [{"name": "v", "vcpu": 1, "memory": 1, "labels": {"a": -0, "b": 0, "c": 1.10}}]}'
        self.ctl("apply -f -", "1 created", stdin=text)
        labels = self.client.get_vm(name="v").labels
        self.assertEqual([labels[key] for key in "abc"], ["-0", "0", "1.10"])

    def test_directory_is_one_manifest(self) -> None:
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ctl(f"apply -f {directory}", "has no .yaml", code=2)
        for name in ("u.yaml", "v.YML", "w.json", "x.yaml~", ".y.yaml", "z.md"):
            (directory / name).write_text(json.dumps({"name": "app", "vms": [{**VM, "name": name[0]}]}))
        self.ctl(f"apply -f {directory}", "3 created")
        (directory / "more").mkdir()
        (directory / "u.yaml").rename(directory / "more/u.yaml")
        self.ctl(f"apply -f {directory}", "warning: subdirectories", "2 unchanged")
        self.ctl(f"apply -f {directory} --prune --yes", "subdirectories", code=2)
        self.ctl(f"apply -f {directory} -f {directory}/more/ --prune --yes", "3 unchanged")
        (directory / "a.yaml").symlink_to("missing")
        (directory / "b.yaml").write_text("vms: [")
        self.ctl(f"apply -f {directory}", "a.yaml", "b.yaml:", "2 errors", code=2)

    def test_forms_that_the_cluster_normalizes_converge(self) -> None:
        text = json.dumps({"nodes": [{**NODE, "gpus": ["T4", "T4:2", "A100", "T4"]}],
                           "tenants": [{"name": "shop", "quota": {"vms": 2**64 - 1}}],
                           "groups": [{"name": "g", "rules": {"apart": "node"}}],
                           "vms": [{**VM, "groups": ["g", "g"]}]})
        self.ctl("apply -f -", "T4:3, A100:1, T4:1", stdin=text)
        self.ctl("diff -f -", stdin=text)

    def test_mac_prefix_is_shown_as_in_an_address(self) -> None:
        self.ctl("apply -f -", "mac_prefix: none -> 0a:1b", stdin="settings: {mac_prefix: 0x0a1b}")
        for text in ("settings:\n  mac_prefix: 0a:1b", self.ctl("export", 'mac_prefix: "0a:1b"')):
            self.ctl("diff -f -", stdin=text)


class MemoryTest(unittest.TestCase):
    def setUp(self) -> None:
        if "Sanitizer" in run("--version", cap_mib=512).stderr:
            self.skipTest("a sanitizer's shadow memory exceeds the cap")

    def test_too_many_values_are_refused_within_the_cap(self) -> None:
        text = "x-a: [" + "1," * 4_100_000 + "]"
        for cap_mib, message in ((512, "more than 4000000 values"), (100, "out of memory")):
            done = run("apply", "--check", "-f", "-", text=text, cap_mib=cap_mib)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(message, done.stderr)
