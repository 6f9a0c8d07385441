"""The console in Debian's Chromium."""

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from .run import Failure, check


class Browser:
    def __init__(self, run):
        options = webdriver.ChromeOptions()
        for flag in ("headless", "no-sandbox", "disable-gpu", "disable-dev-shm-usage", "no-proxy-server",
                     "disable-background-networking", "disable-component-update",
                     "host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*", f"user-data-dir={run.folder}/chromium"):
            options.add_argument(f"--{flag}")
        self.run, self.origin = run, ""
        self.driver = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
        self.resize(1400)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.driver.quit()

    def resize(self, width):
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                    {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": False})

    def text(self):
        return self.driver.execute_script("return document.querySelector('main')?.innerText ?? ''")

    def find(self, selector):
        return self.driver.find_elements(By.CSS_SELECTOR, selector)

    def expect(self, *texts):
        def shows():
            text = self.text()
            return text and "Loading…" not in text and all(wanted in text for wanted in texts)

        try:
            self.run.wait_until(shows, 25, f"{texts} at {self.driver.current_url}")
        except Failure as failure:
            raise Failure(f"{failure}\n{self.text()[:2000]}") from None

    def open(self, page, *texts):
        self.driver.get(f"{self.origin}/#/{page}")
        self.expect(*texts)

    def press(self, label, within="", confirm=False):
        """With the keyboard. `within` is an XPath."""
        path = f"{within}//*[self::a or self::button][contains(., '{label}')]"
        self.driver.find_element(By.XPATH, path).send_keys(Keys.ENTER)
        if confirm:
            self.driver.switch_to.alert.accept()

    def log_in(self, origin, user="postgres"):
        self.origin = origin
        self.open("statements", "Log in")
        self.find("[name=user]")[0].send_keys(Keys.CONTROL, "a", Keys.NULL, user, Keys.ENTER)
        self.expect(f"Log out {user}")

    def inspect(self, name):
        """Checks what must hold on every page, and saves a screenshot if they are wanted."""
        if self.run.options.screenshots:
            self.driver.save_screenshot(f"{self.run.options.screenshots}/{name}.png")
        check(not self.find("main img"), f"{name}: markup was interpreted")
        check("NaN" not in self.text() and "Invalid Date" not in self.text(), f"{name}: {self.text()}")
        self.run.wait_until(lambda: self.driver.execute_script("return document.body.scrollWidth <= innerWidth"), 5,
                            f"{name} fits the window")
        problems = [entry for entry in self.driver.get_log("browser") if entry["source"] != "network"]
        check(not problems, f"{name}: {problems}")


def add_screenshots_option(parser):
    parser.add_argument("--screenshots", metavar="DIRECTORY", help="save one of each page")
