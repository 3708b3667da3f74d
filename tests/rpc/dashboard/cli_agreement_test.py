"""The dashboard shows the amounts, names, facts and next steps of blixardctl."""
import re

from selenium.webdriver.common.keys import Keys

import browser
from cluster import SMALL, eventually


class CliAgreementTest(browser.BrowserTest):
    def test_amounts_are_exact(self) -> None:
        self.start(1)
        self.ctl("node register big --vcpu 64 --memory-gib 8192")
        self.ctl("vm create a --tenant green --vcpu 1.25 --memory-gib 2000")
        self.ctl("vm create b --tenant green --vcpu 18.711 --memory-gib 5260")
        self.ctl("tenant set green --vcpu 20 --memory-gib 7300")
        self.ctl("pool set ceph --capacity 1234567")
        self.open("tenants", "7,260 GiB of 7,300 GiB")
        self.await_text("19.961 of 20")
        self.open("vms", "1.25\t2,000 GiB")
        self.open("vm?tenant=green&name=a", "1.25 vCPU, 2000 GiB memory")
        self.open("pools", "0 of 1,234,567")

    def test_copied_name_works_in_the_advised_command_and_in_a_search(self) -> None:
        self.start(1)
        for name in ("a", "b"):
            self.add_node(name, "z", "r")
        for tenant, node in (("green", "a"), ("blue", "b")):
            self.client.create_vm(name="web-1", tenant=tenant, resources=SMALL, node=node)
        self.client.drain_node(name="a")
        self.open("activity", "awaits confirmation)")
        self.assert_shows_output_of("operation steps")
        [name] = set(self.texts("a[href*=web-1]"))
        self.ctl(re.search(r"run blixardctl (.*)\.", self.text())[1].replace("NAME", name))
        self.await_text("moved from a to b")
        self.assertIn("VM green/web-1", self.texts("td"))
        self.press("/", name, Keys.ENTER)
        self.await_text("Search: green/web-1")
        self.assertEqual(self.texts("td:first-child"), ["green/web-1"])

    def test_problems_have_their_explanations(self) -> None:
        self.start(3)
        for name in ("a", "b"):
            self.add_node(name, "z", "r")
            self.ctl(f"vm create on-{name} --tenant green --vcpu 60 --memory-gib 1 --node {name}")
        self.ctl("node drain a b --no-wait")
        self.ctl("node set a --vcpu 10")
        self.open("", "Blocked operations: 2.")
        self.await_text("a: by 50 vCPU")
        self.assert_shows_output_of("cluster problems")

        follower = next(address for address in self.addresses[1:] if address != self.leader())
        self.kill(follower)
        trouble = eventually(lambda: re.search(r"replica \d: unreachable from leader.*", self.text()))
        self.ctl("cluster health", trouble[0], code=1)

    def test_objects_have_the_same_facts(self) -> None:
        self.start(1)
        self.fill()
        self.ctl("pool set licences --capacity 10 --overcommit 1.5 --nodes zone=east")
        self.ctl("group add db --tenant shop --apart node")
        self.ctl("group add db --apart node")
        self.ctl("group set db --tenant shop --max-unavailable 1")
        self.ctl("vm create db-1 --tenant shop --vcpu 1 --memory-gib 1 --local-disks --pool licences=2 --group db")
        self.client.submit_vms(tenant="shop", vms=[{"name": "big", "resources": {**SMALL, "vcpu_milli": 64_500}}],
                               wait=True)
        self.open("vm?tenant=shop&name=db-1", "licences=2")
        self.assert_shows_output_of("vm get shop/db-1")
        self.open("node?name=gpu-1", "Node gpu-1")
        self.assert_shows_output_of("node get gpu-1")
        self.open("pools", "zone=east; capacity 10 x1.5")
        self.open("groups", "shop/db\t1\t")
        self.await_text("anti-affinity by node; max unavailable 1")
        self.follow("shop/db", "Members of group shop/db")
        self.assertEqual(self.texts("td:first-child"), ["shop/db-1"])
        self.open("vms?group=db", "No placed VM matches")
        self.open("tenants", "Use and quota")
        self.follow("shop", "shop/big")
        self.assertNotIn("huge", self.text())

    def test_event_of_a_deleted_vm_leads_to_its_history(self) -> None:
        self.start(3)
        for name in ("a", "b"):
            self.add_node(name, "z", "r")
        self.client.create_vm(name="old", resources=SMALL, node="a")
        self.ctl("vm migrate old --to b --auto-confirm")
        self.client.delete_vm(name="old")
        self.open("activity", "moved from a to b")
        self.evaluate("document.querySelector('section:last-child a[href*=old]').click()")
        self.await_text("This VM does not exist")
        self.await_text("moved from a to b")

        self.client.create_vm(name="old", resources=SMALL)
        self.await_text("A newer one is named old")
        self.await_text("moved from a to b")
        for address in self.addresses[1:]:
            self.kill(address)
        self.open("vm?name=never", "This VM does not exist")
        self.await_text("may be stale", "#stale")
