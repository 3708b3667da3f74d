"""The dashboard in headless Chromium. Screenshots go to the test's undeclared outputs."""
import os
import re
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from cluster import SMALL, TOKENS, eventually
from dashboard_cluster import MARKUP, DashboardTest

SHOWN_MARKUP = MARKUP.replace("\u202e", r"\u202e").replace("\n", r"\u000a")
VIEWS = {
    "": "Healthy",
    "nodes?resource=gpu": "All nodes",
    "vms?sort=-memory": "Trainer",
    "groups": "Groups",
    "pools": "0 of 500",
    "node?name=gpu-1": "T4 failed",
    "vm?tenant=shop&name=Trainer": "gpu-1",
    "search?q=1": "web-1",
    "activity": "awaits confirmation",
    "tenants": "34 of 100",
    "memory": "scheduler_names",
}


class BrowserTest(DashboardTest):
    def setUp(self):
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        options.accept_insecure_certs = True
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        for flag in ("headless", "disable-gpu", "disable-quic", "no-first-run", "disable-background-networking",
                     "disable-component-update", "disable-sync", "no-proxy-server", "window-size=1280,900",
                     *(["no-sandbox"] if os.geteuid() == 0 else [])):
            options.add_argument(f"--{flag}")
        self.browser = webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options)
        self.addCleanup(self.browser.quit)

    def evaluate(self, expression):
        return self.browser.execute_script(f"return {expression}")

    def await_text(self, text, selector="main"):
        visible = f"document.querySelector('{selector}:not([hidden])')?.innerText ?? ''"
        eventually(lambda: text in self.evaluate(visible))

    def open(self, route, text):
        self.browser.get(self.url(f"/#/{route}"))
        self.await_text(text)

    def press(self, *keys):
        webdriver.ActionChains(self.browser).send_keys(*keys).perform()

    def focused(self):
        return self.evaluate("document.activeElement.ariaLabel") or ""

    def count_tiles(self):
        return self.evaluate("document.querySelectorAll('.tile').length")

    def resize(self, width: int) -> None:
        self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 500})

    def screenshot(self, name):
        if directory := os.environ.get("TEST_UNDECLARED_OUTPUTS_DIR"):
            self.browser.save_screenshot(f"{directory}/{name}.png")

    def test_every_view_fits_a_desktop_and_a_phone_without_errors(self):
        self.start(1)
        self.fill()
        self.client.set_pool(name="ceph", capacity=500)
        for width in (1280, 360):
            self.resize(width)
            for route, text in VIEWS.items():
                self.open(route, text)
                self.screenshot(f"{route.split('?')[0] or 'overview'}-{width}")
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
        self.open("node?name=<img src=x>", 'node "<img src=x>" not found')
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
        self.browser.find_elements(By.LINK_TEXT, "Next page")[-1].click()  # the map's, below the table's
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
        self.await_text("There is no leader")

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
        self.await_text("authentication required", "#login")
