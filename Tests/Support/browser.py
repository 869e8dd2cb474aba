"""Chromium without a window, and the accessibility rules of axe-core, for tests of pages.

Pages are read as people read them: by the text of buttons and labels, never by ids or classes.
"""

import contextlib
import os
from pathlib import Path

from selenium import webdriver
from selenium.common.exceptions import StaleElementReferenceException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from cluster import DEADLINE, ROOT, eventually

AXE = ROOT / ".build" / "python" / "axe_playwright_python" / "axe.min.js"
PICTURES = os.environ.get("QUELL_PICTURES")
"""A folder that keeps what the tests have seen."""


class Browser:
    """One window."""

    def __init__(self, folder: Path) -> None:
        options = webdriver.ChromeOptions()
        options.binary_location = "/usr/bin/chromium"
        for flag in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
                     "--disable-background-networking", "--no-first-run",
                     f"--user-data-dir={folder}"):
            options.add_argument(flag)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        self.driver = webdriver.Chrome(
            service=Service("/usr/bin/chromedriver"), options=options)
        self.driver.set_script_timeout(DEADLINE)

    def resize(self, width: int) -> None:
        """As wide as a desk's screen or a phone's, which is narrower than any window."""
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 600})

    def use_scheme(self, scheme: str) -> None:
        """Chooses the light or the dark color scheme."""
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {
            "features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def text(self) -> str:
        """What the page says now."""
        return self.driver.execute_script("return document.body.innerText")

    def reads(self, *words: str) -> None:
        """Waits until the page says all of this."""
        eventually(lambda: all(word in self.text() for word in words), f"{words} on the page")

    def named(self, tag: str, name: str):
        """The one visible element of this accessible name."""
        def found():
            with contextlib.suppress(StaleElementReferenceException):
                return [one for one in self.driver.find_elements(By.CSS_SELECTOR, tag)
                        if one.accessible_name == name and one.is_displayed()]
            return []
        return eventually(found, f"{tag} named {name!r}; the page says: {self.text()}")[0]

    def press(self, name: str) -> None:
        """Presses a button without a mouse."""
        button = self.named("button", name)
        self.driver.execute_script("arguments[0].focus()", button)
        button.send_keys(Keys.ENTER)

    def write(self, name: str, text: str) -> None:
        """Fills a field."""
        field = self.named("input", name)
        field.clear()
        field.send_keys(text)

    def findings(self) -> list[str]:
        """What axe-core finds wrong with the page, each with its place."""
        if not self.driver.execute_script("return 'axe' in window"):
            self.driver.execute_script(AXE.read_text(encoding="utf-8"))
        found = self.driver.execute_async_script(
            "const done = arguments[0]; axe.run({resultTypes: ['violations']})"
            ".then(r => done(r.violations), e => done([{id: String(e), nodes: []}]))")
        return [f"{one['id']}: {node['html']}" for one in found
                for node in one["nodes"] or [{"html": ""}]]

    def overflows(self) -> bool:
        """Whether somebody has to scroll sideways."""
        return self.driver.execute_script(
            "return document.documentElement.scrollWidth > document.documentElement.clientWidth")

    def complaints(self) -> list[str]:
        """What the browser itself has said since it was last asked."""
        return [one["message"] for one in self.driver.get_log("browser")
                if one["level"] in ("SEVERE", "WARNING")]

    def keep_picture(self, name: str) -> None:
        """Stores the whole page where pictures are wanted."""
        if PICTURES:
            size = self.driver.execute_script(
                "return [innerWidth, document.documentElement.scrollHeight]")
            self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
                "width": size[0], "height": size[1], "deviceScaleFactor": 1, "mobile": False})
            Path(PICTURES).mkdir(parents=True, exist_ok=True)
            self.driver.save_screenshot(str(Path(PICTURES) / f"{name}.png"))
            self.resize(size[0])

    def close(self) -> None:
        """Ends the browser."""
        self.driver.quit()
