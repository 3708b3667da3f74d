"""Commands print the messages that the table in docs/blixardctl.md names."""
import json
import os
import re
import shlex
import subprocess
import tempfile
from pathlib import Path
from typing import Any
from unittest import mock

from google.protobuf import descriptor_pb2, json_format, message_factory
from google.protobuf.message import Message

from cluster import ClusterTest

SECTION = Path("docs/blixardctl.md").read_text().split("### JSON\n")[1]
COMMANDS = set(re.findall(r"(?m)^#### blixardctl (.*)$", Path("docs/cli.md").read_text())) | {
    "apply", "diff", "events", "export", "rebalance", "replay", "watch"}
MESSAGE = r"`([A-Z]\w+|\{\})`"
SIZE = "--vcpu 1 --memory 1"

# In the order in which they run. A command's first message in the table applies, unless one follows "=>".
SCENARIO = f"""
node register a --vcpu 16 --memory 64; node register b --vcpu 16 --memory 64; node get a; node list; node top
node set a --label x=y; node cordon a b; node uncordon a b; node import {{nodes}}; node remove c
node set a --label x=z --dry-run => SelectedObjects
group add g --apart node; group set g --spread x; group get g; group list; group violations; group remove g
tenant set t --vms 5; tenant get t; tenant list
vm create v {SIZE}; vm adopt w --node a {SIZE}; vm place x y {SIZE}; vm import {{vms}}; vm get v; vm list; vm top
vm create z {SIZE} --dry-run => TryVmsResponse; vm create z {SIZE} --priority 1 => OperationResponse
vm count {SIZE}; vm explain next {SIZE}; vm pending; vm report-load {{load}}; vm set v --vcpu 2; vm delete x
vm set v --vcpu 99 => PatchVmResponse; vm stop y; vm start y; vm migrate w --to b --dry-run
pool set san --capacity 10; pool list; pool join san; disk list; node drain a --dry-run
reservation create r --count 1 {SIZE} --seconds 3600; reservation list; operation list; operation get 1
operation steps; maintenance status; events; rebalance --goal consolidate; watch --after 1 --count 1
cluster balancer; cluster capacity; cluster health; cluster members; cluster problems; cluster status
cluster settings; cluster fencing; cluster owner; cluster fencing --pause => OperationResponse
cluster start-restored --dry-run
apply -f {{manifest}}; diff -f {{manifest}}; apply -f {{nodes}} => ManifestErrors
context add c --endpoints 127.0.0.1:1; context show c; context list; context remove c
backup save {{home}}/backup; backup verify {{home}}/backup
backup restore {{home}}/backup --to {{home}}/restored --peer 1=127.0.0.1:1
"""
FILES = {"nodes": "name,vcpu,memory\nc,1,1\n", "vms": "name,node,vcpu,memory\ni,a,1,1\n",
         "load": "name,cpu_milli\nv,100\n", "manifest": "tenants: [{name: m, quota: {vms: 1}}]\n"}


def read_table() -> dict[str, list[str]]:
    """Returns the messages by command. A verb alone belongs to the preceding command's object."""
    table = {}
    for commands, messages in re.findall(r"(?m)^\| (`.*) \| (.*) \|$", SECTION.split("These commands also")[0]):
        noun = ""
        for command in re.findall("`(.*?)`", commands):
            noun = command.rpartition(" ")[0] or noun
            table[command if " " in command or not noun else f"{noun} {command}"] = re.findall(MESSAGE, messages)
    return table


def load_messages() -> dict[str, type[Message]]:
    with tempfile.NamedTemporaryFile() as output:
        subprocess.run(["protoc", "--include_imports", "-o", output.name, "rpc/proto/operations.proto",
                        "rpc/proto/output.proto"], check=True)
        return message_factory.GetMessages(descriptor_pb2.FileDescriptorSet.FromString(output.read()).file)


class JsonOutputTest(ClusterTest):
    def setUp(self) -> None:
        self.table = read_table()
        self.messages = load_messages()

    def check(self, document: dict[str, Any], name: str) -> None:
        """The document has no unknown key, and every key that is always printed."""
        if name == "{}":
            return self.assertEqual(document, {})
        fields = json_format.ParseDict(document, self.messages["blixard.v1." + name]()).DESCRIPTOR.fields
        self.assertLessEqual({field.name for field in fields if not field.has_presence}, set(document))

    def run_json(self, line: str) -> list[dict[str, Any]]:
        done = subprocess.run([os.environ["BLIXARDCTL"], "--output", "json", *shlex.split(line)],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)
        self.assertTrue(done.stdout, done.stderr)
        return [json.loads(each) for each in done.stdout.splitlines()]

    def test_wal_commands_print_their_messages(self) -> None:
        self.start(1)
        self.kill(self.addresses[0])
        directory = next(flag.removeprefix("--data-dir=") for flag in self.replicas[self.addresses[0]].args
                         if flag.startswith("--data-dir="))
        for command in "wal inspect", "wal verify":
            self.check(self.run_json(f"{command} {directory}/wal")[0], self.table[command][0])
        first, *_, last = self.run_json(f"wal dump {directory}/wal")
        for document, name in zip((first, last), self.table["wal dump"], strict=True):
            self.check(document, name)

    def test_named_commands_and_messages_exist(self) -> None:
        self.assertLessEqual(set(self.table), COMMANDS)
        for name in set(re.findall(MESSAGE, SECTION)) - {"{}"}:
            self.assertIn("blixard.v1." + name, self.messages)

    def test_commands_print_their_messages(self) -> None:
        self.start(1)
        home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, XDG_CONFIG_HOME=str(home), BLIXARD_ENDPOINTS=self.addresses[0]))
        for name, text in FILES.items():
            (home / name).write_text(text)
        for step in re.split("; |\n", SCENARIO.strip().format(home=home, **{name: home / name for name in FILES})):
            line, _, stated = step.partition(" => ")
            command = next(each for each in COMMANDS if f"{line} ".startswith(f"{each} "))
            with self.subTest(line):
                for document in self.run_json(line):
                    if command.startswith(("group get", "group list", "tenant get", "tenant list")):
                        del document["budgets" if command.startswith("group") else "limits"]
                    self.check(document["plan"] if command == "rebalance" else document,
                               stated or self.table.get(command, ["OperationResponse"])[0])
