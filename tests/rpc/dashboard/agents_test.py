"""What the dashboard shows of a drain and of a lost host, with agents on libvirt's test driver."""
import os
import re
import subprocess
import tempfile
from pathlib import Path

import browser
from cluster import eventually

TEMPLATE = """<domain type='test'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>green</tenant></template></metadata>
  <os><type>hvm</type></os>
</domain>
"""


class AgentsTest(browser.BrowserTest):
    def start_agent(self, node: str) -> subprocess.Popen[bytes]:
        templates = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (templates / "small.xml").write_text(TEMPLATE)
        agent = self.enterContext(subprocess.Popen([
            os.environ["BLIXARD_AGENT"], "--libvirt-uri=test:///default", f"--template-dir={templates}",
            f"--node={node}", f"--endpoints={self.addresses[0]}"]))
        self.addCleanup(agent.kill)
        eventually(lambda: any(each.name == node and each.status.incarnation for each in self.client.list_nodes()))
        return agent

    def start_guest(self, flags: str = "") -> subprocess.Popen[bytes]:
        """Runs green/web-1 on host-1, and returns that host's agent."""
        agent = self.start_agent("host-1")
        self.ctl(f"vm create web-1 --tenant green --vcpu 1 --memory-gib 1 --template small --queue {flags}")
        self.await_guest("running", "host-1")
        return agent

    def await_guest(self, state: str, node: str) -> None:
        self.open("vms", f"green/web-1\t{state}\t{node}")

    def test_drain_is_blocked_until_a_host_joins(self) -> None:
        self.start(1)
        self.start_guest("--eviction restart")  # the test driver cannot migrate
        self.ctl("node drain host-1 --no-wait")
        self.open("", "Blocked operations: 1.")
        self.assert_shows_output_of("cluster problems")
        self.screenshot("blocked-drain")
        self.follow("Activity", "(drain host-1)")
        self.await_text("blocked, 0 of 1 done: VM green/web-1: ")
        self.open("nodes", "ready, cordoned")

        self.start_agent("host-2")
        self.await_guest("running", "host-2")
        self.open("activity", "succeeded, 1 of 1 done")
        self.await_text("from host-1 to host-2")
        self.screenshot("finished-drain")
        self.open("", "Healthy")
        self.assertEqual(self.browser.get_log("browser"), [])

    def test_lost_host_is_fenced_with_the_command_on_the_page(self) -> None:
        self.start(1)
        self.ctl("cluster settings --mass-failure-percent 100 --lease-seconds 4")
        self.start_guest().kill()
        self.open("", "Silent nodes: 1.")
        self.assert_shows_output_of("cluster problems")
        self.screenshot("lost-host")
        command = re.search(r"blixardctl (node fence host-1 --incarnation \d+)", self.text())
        self.assertIsNotNone(command, self.text())
        self.follow("host-1", "Node host-1")
        self.assert_shows_output_of("node get host-1")
        self.assertEqual(self.texts(".badge.bad"), ["silent", "running, node silent"])

        self.ctl(f"{command[1]} --yes --no-wait")
        self.open("", "Fenced nodes: 1.")
        self.await_text("unavailable nodes, included above: 1")
        self.ctl("cluster settings --lease-seconds 600")  # a busy machine must not silence the next host
        self.start_agent("host-2")
        self.await_guest("running", "host-2")
        self.follow("green/web-1", "VM green/web-1")
        self.assert_shows_output_of("vm get green/web-1")
        self.assertEqual(self.browser.get_log("browser"), [])
