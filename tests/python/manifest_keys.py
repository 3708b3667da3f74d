"""docs/manifest_keys.md is current, and its defaults are those of apply."""
import os
import re
import subprocess
from pathlib import Path

from cluster import ClusterTest

PAGE = Path("docs/manifest_keys.md").read_text()
# Each <SECTION> or <SECTION PREFIX> stands for the keys there whose default is a value.
MANIFEST = """
settings: {<settings>}
nodes: [{name: a, vcpu: 8, memory: 8, reserved: {<nodes reserved.>}, overcommit: {<nodes overcommit.>}, <nodes>}]
pools: [{name: p, <pools>}]
tenants: [{name: t, <tenants>}]
groups: [{name: g, rules: [{spread: node, <groups rules[].>}]}]
vms:
  - {name: v, vcpu: 1, memory: 1, <vms>}
  - {name: w, vcpu: 1, memory: 1, prefer: [{selector: ssd, <vms prefer[].>}]}
"""


class ManifestKeysTest(ClusterTest):
    def test_the_page_is_current(self) -> None:
        generated = subprocess.check_output(["tools/manifest_reference", os.environ["BLIXARDCTL"]], text=True)
        self.assertEqual(PAGE, generated, "run tools/cli_reference")

    def test_stating_the_defaults_changes_nothing(self) -> None:
        def defaults(placeholder: re.Match[str]) -> str:
            section, _, prefix = placeholder[1].partition(" ")
            table = PAGE.split(f"## {section}\n")[1].split("##")[0]
            keys = re.findall(rf"^\| `{re.escape(prefix)}(\w+)` \|[^|]+\| `([^`]+)` \|", table, re.MULTILINE)
            self.assertTrue(keys, placeholder[0])
            return ", ".join(f"{key}: {value}" for key, value in keys)
        self.start(1)
        self.ctl("apply -f -", stdin=re.sub("<.*?>", "", MANIFEST))
        self.ctl("diff -f -", stdin=re.sub("<(.*?)>", defaults, MANIFEST))
