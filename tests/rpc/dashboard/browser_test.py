"""The dashboard in headless Chromium."""
import itertools
import re
import signal
from concurrent.futures import ThreadPoolExecutor

from selenium.webdriver.common.actions.action_builder import ActionBuilder
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

import browser
from cluster import SMALL, TINY, TOKENS, eventually
from dashboard_cluster import MARKUP

SHOWN_MARKUP = MARKUP.replace("\u202e", r"\u202e").replace("\n", r"\u000a")
VIEWS = {
    "": "Healthy",
    "nodes?resource=gpu": "All nodes",
    "vms?sort=-memory": "Trainer",
    "groups": "anti-affinity",
    "pools": "0 of 500",
    "node?name=gpu-1": "T4, 0/1 used, failed",
    "vm?tenant=shop&name=Trainer": "gpu-1",
    "search?q=1": "web-1",
    "activity": "awaits confirmation",
    "tenants": "34 of 100",
    "memory": "scheduler_names",
}


class NavigationTest(browser.BrowserTest):
    def focused(self):
        return self.evaluate("document.activeElement.ariaLabel") or ""

    def count_tiles(self):
        return self.evaluate("document.querySelectorAll('.tile').length")

    def is_in_window(self, selector: str) -> bool:
        top = self.evaluate(f"document.querySelector('{selector}').getBoundingClientRect().top")
        return 0 <= top < self.evaluate("window.innerHeight")

    def test_every_view_fits_a_desktop_and_a_phone_without_errors(self):
        self.start(1)
        self.fill()
        self.client.set_pool(name="ceph", capacity=500)
        self.ctl("group add db --apart node")
        for width, scheme in itertools.product((1280, 360), ("light", "dark")):
            self.resize(width)
            self.use_scheme(scheme)
            for route, text in VIEWS.items():
                self.open(route, text)
                self.screenshot(f"{route.split('?')[0] or 'overview'}-{width}-{scheme}")
                self.assertLessEqual(self.evaluate("document.documentElement.scrollWidth"), width, route)
                self.assertNotRegex(self.evaluate("document.body.innerText"), r"undefined|NaN|\[object", route)
        self.assertEqual(self.browser.get_log("browser"), [])
        for resource in self.evaluate("performance.getEntriesByType('resource').map((entry) => entry.name)"):
            self.assertTrue(resource.startswith(self.url("/")), resource)

    def test_phone_shows_the_state_and_node_of_a_vm_with_a_long_name(self) -> None:
        self.start(1)
        self.add_node("n" * 40, "z", "r")
        self.client.create_vm(name="v" * 40, resources=SMALL)
        self.resize(360)
        self.open("vms", "v" * 40)
        visible = self.evaluate("""[...document.querySelectorAll('td > *')]
            .filter((each) => each.getBoundingClientRect().right <= 340).map((each) => each.textContent)""")
        self.assertEqual(visible, ["v" * 40, "running", "n" * 40])

    def test_only_a_node_that_is_not_ready_stands_out(self) -> None:
        self.start(1)
        for name in ("a", "b"):
            self.add_node(name, "z", "r")
        self.client.fence_node(name="b")
        self.open("nodes", "All nodes")
        self.assertEqual([each.text for each in self.browser.find_elements(By.CSS_SELECTOR, "td .bad")], ["fenced"])

    def test_labels_and_parameters_stay_text(self):
        self.start(1)
        self.fill()
        self.open("vm?tenant=shop&name=Trainer", f"note={SHOWN_MARKUP}")
        self.open("search?q=<img src=x>", "Search: <img src=x>")
        self.open("node?name=<img src=x>", 'got "<img src=x>"')
        self.open("nodes", f"Rack {SHOWN_MARKUP}")
        self.browser.find_element(By.CSS_SELECTOR, "h3 a").click()
        self.await_text(f"All nodes / Zone {SHOWN_MARKUP}")
        self.assertEqual(self.count_tiles(), 1)
        self.assertEqual(self.evaluate("document.images.length"), 0)
        self.assertEqual(self.browser.execute_script(
            "try { document.body.innerHTML = '<b>'; } catch (error) { return error.name; }"), "TypeError")

    def test_keyboard_reaches_nodes_and_keeps_its_place_during_updates(self):
        self.start(1)
        for name in ("a", "b", "c"):
            self.add_node(name, "z", "r")
        self.open("nodes", "Rack r")
        eventually(lambda: self.press(Keys.TAB) or self.focused().startswith("a,"))
        self.press(Keys.END, Keys.ARROW_LEFT)
        self.assertEqual(self.focused(), "b, CPU 0%")
        self.client.create_vm(name="web", resources={**SMALL, "vcpu_milli": 32_000}, node="b")
        eventually(lambda: self.focused() == "b, CPU 50%")
        self.press(Keys.ENTER)
        self.await_text("Node b")
        self.press("/", "WEB", Keys.ENTER)
        self.await_text("Search: WEB")
        self.press(Keys.TAB, Keys.ENTER)
        self.await_text("VM web")

    def test_tables_filter_and_sort(self):
        self.start(1)
        self.fill()
        self.open("vms", "Trainer")
        self.browser.find_element(By.NAME, "label").send_keys("!note", Keys.ENTER)
        rows = "[...document.querySelectorAll('tbody tr')].map((row) => row.cells[0].innerText).join()"
        eventually(lambda: "Trainer" not in self.evaluate(rows))
        for order in ("web-1.*web-2", "web-2.*web-1"):
            shown = self.browser.current_url
            self.browser.find_element(By.CSS_SELECTOR, "th a").click()
            eventually(lambda: self.browser.current_url != shown and re.search(order, self.evaluate(rows)))
            eventually(lambda: self.evaluate("document.querySelector('th a').href") != self.browser.current_url)

    def test_large_fleet_is_paged_and_zooms_from_zones_to_nodes(self):
        self.start(1)
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda i: self.add_node(f"n{i}", f"z{i % 2}", f"r{i}"), range(700)))
        self.open("nodes", "Zone z1: 350 nodes")
        self.screenshot("zones")
        self.assertEqual(self.count_tiles(), 600)
        self.browser.find_elements(By.LINK_TEXT, "Next")[-1].click()  # the map's, below the table's
        eventually(lambda: self.count_tiles() == 100)
        self.browser.find_element(By.PARTIAL_LINK_TEXT, "Zone z1: 350 nodes").click()
        self.await_text("Each tile is a node")
        self.assertEqual(self.count_tiles(), 350)
        self.assertEqual(self.browser.get_log("browser"), [])

    def test_stale_data_is_marked_until_the_replica_returns(self):
        self.start(3)
        self.open("", "Healthy")
        first, *others = self.addresses
        self.replicas[first].send_signal(signal.SIGSTOP)
        self.await_text("Stale data from", "#stale")
        self.await_text("Capacity")
        self.screenshot("stale")
        self.replicas[first].send_signal(signal.SIGCONT)
        self.await_text("Live", "#source")
        for address in others:
            self.kill(address)
        self.await_text("may be stale", "#stale")
        self.await_text("no leader")

    def test_token_signs_in(self):
        self.start_with_tls()
        self.browser.get(self.url("/"))
        self.await_text("authentication required", "#login")
        self.press(TOKENS["tenant:shop"], Keys.ENTER)
        self.await_text("permission denied", "#login")
        self.screenshot("login")
        self.press(TOKENS["viewer"], Keys.ENTER)
        self.await_text("Capacity")
        self.browser.refresh()
        self.await_text("Capacity")
        self.browser.find_element(By.ID, "sign-out").click()
        self.await_text("Sign in", "#login")
        self.browser.refresh()
        self.await_text("authentication required", "#login")

    def test_signing_out_and_in_need_no_response(self) -> None:
        self.start_with_tls()
        self.add_node("secret", "z", "r")
        self.browser.get(self.url("/#/nodes"))
        self.await_text("authentication required", "#login")
        self.press(TOKENS["viewer"], Keys.ENTER)
        self.await_text("secret")
        replica = self.replicas[self.addresses[0]]
        replica.send_signal(signal.SIGSTOP)
        self.assertNotIn("secret", self.browser.execute_script(
            "document.getElementById('sign-out').click(); return document.documentElement.outerHTML"))
        self.press(TOKENS["viewer"], Keys.ENTER)
        self.await_text("Retrying", "#stale")
        replica.send_signal(signal.SIGCONT)
        self.await_text("secret")

    def test_pager_stays_under_the_pointer_and_back_returns_to_the_row(self) -> None:
        self.start(1)
        self.add_node("n", "z", "r")
        self.client.place_vms(vms=[{"name": f"v{i:03}", "resources": TINY} for i in range(160)])
        self.open("vms?sort=name", "1–50 of 160")
        self.await_text("Live", "#source")
        self.evaluate("window.scrollTo(0, document.body.scrollHeight)")
        spot = self.evaluate("document.querySelector('.pager a:last-of-type').getBoundingClientRect()")
        for rows in ("51–100", "101–150"):
            self.evaluate("window.scrollTo(0, document.body.scrollHeight)")
            mouse = ActionBuilder(self.browser)
            mouse.pointer_action.move_to_location(spot["x"] + 5, spot["y"] + 5).click()
            mouse.perform()
            self.await_text(f"{rows} of 160")
            self.assertTrue(self.is_in_window("tbody tr"))
        self.screenshot("pager")
        self.follow("Previous", "51–100 of 160")

        self.evaluate("window.scrollTo(0, document.body.scrollHeight)")
        position = self.evaluate("window.scrollY")
        self.follow("v099", "VM v099")
        self.browser.back()
        eventually(lambda: self.evaluate("window.scrollY") == position)
        self.follow("First", "1–50 of 160")

    def test_tile_of_a_rack_leads_to_its_nodes(self) -> None:
        self.start(1)
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda i: self.add_node(f"n{i}", "z", f"r{i // 40}"), range(640)))
        self.open("nodes", "Each tile is a rack")
        self.browser.find_element(By.CSS_SELECTOR, "[aria-label^='Rack r2,']").click()
        self.await_text("All nodes / Zone z / Rack r2")
        eventually(lambda: self.is_in_window(".tile") and self.evaluate("document.activeElement.tagName") == "MAIN")
        self.assertCountEqual(self.texts("td:first-child"), [f"n{i}" for i in range(80, 120)])
        self.screenshot("rack")

    def test_tiles_show_whole_names_and_the_fullest_stands_out(self) -> None:
        self.start(1)
        names = [f"frankfurt-hall-7-row-12-position-{i}" for i in (1, 2)]
        for name in names:
            self.add_node(name, "z", "r")
        self.client.create_vm(name="v", resources={**SMALL, "vcpu_milli": 63_900}, node=names[1])
        self.open("nodes", f"{names[1]}\n99")
        self.assertTrue(self.evaluate("""[...document.querySelectorAll('.tile span')]
            .every((each) => each.scrollWidth <= each.clientWidth)"""))
        for scheme in ("light", "dark"):
            self.use_scheme(scheme)
            card, empty, full = (sum(map(int, re.findall(r"\d+", self.evaluate(
                f"getComputedStyle(document.querySelector('{each}')).backgroundColor"))))
                for each in ("section", ".tile.heat-0", ".tile.heat-4"))
            self.assertGreater(abs(full - card), 3 * abs(empty - card), scheme)

    def test_wrapped_rows_have_a_heading_above_each_cell(self) -> None:
        self.start(1)
        self.ctl("group add db --apart node")
        self.resize(390)
        self.open("groups", "anti-affinity")
        self.assertFalse(self.browser.find_element(By.TAG_NAME, "thead").is_displayed())
        self.assertEqual(self.evaluate("""[...document.querySelectorAll('td')]
            .map((each) => getComputedStyle(each, '::before').content)"""), ['"Group"', '"Members"', '"Rules"'])
