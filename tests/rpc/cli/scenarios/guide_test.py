"""The console sessions of the placement guides print what the guides show."""
import re

from cluster import ROOT, TIMEOUT_S, ClusterTest


def without_versions(text):
    return re.sub(r"(version: +)\d+", r"\1", text)


class GuideTest(ClusterTest):
    maxDiff = None

    def check_guide(self, name):
        sessions = re.findall(r"```console\n(.*?)```", (ROOT / "docs" / name).read_text("utf-8"), re.DOTALL)
        self.assertTrue(sessions)
        for step in "".join(sessions).split("$ blixardctl ")[1:]:
            command, _, shown = step.partition("\n")
            printed = self.begin(command).communicate(timeout=TIMEOUT_S)[0].decode()
            self.assertEqual(without_versions(printed), without_versions(shown), command)

    def test_scheduling(self):
        self.check_guide("scheduler.md")

    def test_resources(self):
        self.check_guide("resources.md")

    def test_groups(self):
        self.check_guide("groups.md")

    def test_updating(self):
        self.check_guide("updating.md")
