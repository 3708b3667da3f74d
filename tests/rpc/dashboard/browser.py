"""Drives headless Chromium. Screenshots go to the test's undeclared outputs."""
import os
import shutil
from typing import Any

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By

from cluster import eventually
from dashboard_cluster import DashboardTest


class BrowserTest(DashboardTest):
    def setUp(self) -> None:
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

    def evaluate(self, expression: str) -> Any:
        return self.browser.execute_script(f"return {expression}")

    def text(self, selector: str = "main") -> str:
        return self.evaluate(f"document.querySelector('{selector}:not([hidden])')?.innerText ?? ''")

    def texts(self, selector: str) -> list[str]:
        return self.evaluate(f"[...document.querySelectorAll('{selector}')].map((each) => each.innerText)")

    def await_text(self, text: str, selector: str = "main") -> None:
        try:
            eventually(lambda: text in self.text(selector))
        except AssertionError:
            self.assertIn(text, self.text("body"))
            raise

    def open(self, route: str, text: str) -> None:
        self.browser.get(self.url(f"/#/{route}"))
        self.await_text(text)

    def follow(self, link: str, text: str) -> None:
        self.browser.find_element(By.LINK_TEXT, link).click()
        self.await_text(text)

    def press(self, *keys: str) -> None:
        webdriver.ActionChains(self.browser).send_keys(*keys).perform()

    def resize(self, width: int) -> None:
        self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 500})

    def use_scheme(self, scheme: str) -> None:
        self.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {
            "features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def screenshot(self, name: str) -> None:
        if directory := os.environ.get("TEST_UNDECLARED_OUTPUTS_DIR"):
            self.browser.save_screenshot(f"{directory}/{name}.png")

    def assert_shows_output_of(self, command: str) -> None:
        """Waits until the page has each line that the command prints before its events, ignoring the layout."""
        def missing() -> list[str]:
            page = " ".join(self.text().replace(":", " ").split())
            output = self.ctl(command, code=1 if command == "cluster problems" else 0).partition("\nevents:")[0]
            lines = [" ".join(line.replace(":", " ").split()) for line in output.splitlines()
                     if not line.startswith("blixardctl:")]
            self.assertGreater(len(lines), 0)
            return [line for line in lines if line not in page]
        try:
            eventually(lambda: not missing())
        except AssertionError:
            self.assertEqual(missing(), [], self.text())
