"""Steps in the web console, for tests with a browser."""

from cluster import eventually

ENTER = "\ue007"
"""The Enter key in the WebDriver protocol."""


def enter(browser, node, key):
    """Opens the console of a node and logs in."""
    browser.driver.get(f"http://{node.admin}/")
    browser.driver.execute_script("localStorage.clear()")
    browser.driver.get(f"http://{node.admin}/")
    browser.write("Admin key, or an API key of scope view or support", key + ENTER)
    browser.named("button", "Log out")


def go(browser, page):
    """Follows a link of the head, without a mouse, and waits for the page."""
    browser.named("nav a", page).send_keys(ENTER)
    eventually(lambda: browser.driver.title == f"{page} - Quell", page)
    eventually(lambda: "One moment." not in browser.text(), f"{page} is filled")
