"""Two quick clicks store what one click stores, on every page that Quell ships.

The test stops the browser's animation clock and sets it by hand. Each second click thus arrives at
a known age of the new page, as it would on the fastest line, however busy the machine is.
"""

import base64
import hmac
import json
from pathlib import Path

import pytest

from api import FORM, Api, Page, submit
from cluster import Cluster, address, call, eventually
from fn import manual_example, prebuilt
from scripts import deploy, example, needs_engine
from scripts import run as fn
from subscriber import manage_path, run

CONTROLS = """[...document.querySelectorAll('button, a[href^="?"]')]"""
LOGO = base64.b64decode(
    "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5E"
    "rkJggg==")
SECRET = "the previous system's key"


class Visitor:
    """A recipient with a mouse."""

    def __init__(self, browser, cluster):
        self.browser, self.api, self.reader = browser, Api(cluster.node), None
        self.script = browser.driver.execute_script
        self.command = browser.driver.execute_cdp_cmd

    def open(self, link):
        self.reader = address()
        self.command("Animation.enable", {})  # or each new page starts its clock again
        self.command("Animation.setPlaybackRate", {"playbackRate": 0})
        self.browser.driver.get(f"http://{self.api.node.http}{link(self.api, self.reader)}")
        self.painted()

    def painted(self):
        self.browser.driver.execute_async_script(
            "requestAnimationFrame(() => requestAnimationFrame(arguments[0]))")
        assert not self.script("return document.getAnimations().some(one => one.currentTime)")

    def stored(self):
        """The records, without the history of consents, which appears some time after a write."""
        return [{**mark, "consents": None} for mark in self.api.marks(self.reader)]

    def controls(self):
        return tuple(self.script(f"return {CONTROLS}.map(one => one.innerText)"))

    def age(self, millis):
        self.script("for (const one of document.getAnimations()) one.currentTime = arguments[0]",
                    millis)

    def click(self, place, count):
        for kind in ("mousePressed", "mouseReleased"):
            self.command("Input.dispatchMouseEvent", {
                "type": kind, "x": place[0], "y": place[1], "button": "left", "clickCount": count})

    def leave(self, action):
        self.script("window.isOld = true")
        action()
        eventually(lambda: self.script(
            "return !window.isOld && document.readyState == 'complete'"), "the next page")
        self.painted()

    def press(self, index):
        """Fills in the form and clicks; returns the place of the pointer."""
        place = self.script(f"""
            document.querySelector('[type=checkbox]:enabled, [type=radio]')?.click();
            for (const field of document.querySelectorAll('[maxlength]')) field.value = 'Moved';
            const control = {CONTROLS}[arguments[0]];
            control.scrollIntoView({{block: 'nearest'}});
            const box = control.getClientRects()[0];
            return [box.x + box.width / 2, box.y + box.height / 2]""", index)
        self.leave(lambda: self.click(place, 1))
        return place

    def is_unmoved_by(self, place):
        """Whether second clicks, there or on any control, press nothing and store nothing."""
        once = self.stored()
        others = self.script(f"""
            window.pressed = [];
            addEventListener('click', ({{target}}) => {{
                if (target.closest('a, button, label, input')) pressed.push(target.outerHTML) }});
            return {CONTROLS}.map(one => one.getClientRects()[0]).map(box => [box.x + 5, box.y + 5])
                .filter(([x, y]) => y < innerHeight)""")
        for millis in (100, 200, 300, 400):
            self.age(millis)
            self.click(place, 2)
        for other in others:
            self.click(other, 2)
        return self.script("return window.pressed") == [] and self.stored() == once

    def explore(self, link):
        """Presses each control of each page behind a link; returns how many there were."""
        self.open(link)
        seen = {self.controls()}
        paths = [[index] for index in range(len(self.controls()))]
        for path in paths:
            self.open(link)
            for index in path[:-1]:
                self.press(index)
                self.age(1000)
            name = self.controls()[path[-1]]
            assert self.is_unmoved_by(self.press(path[-1])), (path, name, self.browser.text())
            if (controls := self.controls()) not in seen:
                seen.add(controls)
                paths += [[*path, index] for index in range(len(controls))]
        return len(paths)


def message_link(api, reader):
    return f"/u/{api.token(reader)}"


def preferences_link(api, reader):
    return message_link(api, reader) + "?preferences"


def paused_manage_link(api, reader):
    api.suppress(reader, topic="*", reason="pause")
    return manage_path(api, reader)


def old_link(_, reader):
    signature = hmac.new(SECRET.encode(), reader.encode(), "sha256").hexdigest()
    return f"/unsubscribe?e={reader}&s={signature}"


def jwt_link(_, reader):
    def encoded(part):
        return base64.urlsafe_b64encode(part).decode().rstrip("=")
    signed = encoded(b'{"alg":"HS256"}') + "." + encoded(json.dumps({"email": reader}).encode())
    return f"/optout/{signed}.{encoded(hmac.digest(SECRET.encode(), signed.encode(), 'sha256'))}"


@pytest.fixture(scope="module", name="browser")
def _browser(tmp_path_factory):
    from browser import Browser
    made = Browser(tmp_path_factory.mktemp("browser"))
    yield made
    made.close()


def install(cluster: Cluster, name: str, folder: Path) -> None:
    if name in ("unsubscribe", "preferences"):
        fn("new", name, "--language", "ts", cwd=folder)
        deploy(cluster, folder / name)
    elif name == "swift-survey":
        deploy(cluster, prebuilt(manual_example("survey", folder)))
    elif name != "built-in":
        if name.endswith("-links"):
            for prefix in ("/unsubscribe", "/optout"):
                run(cluster, "fn", "prefix", "add", prefix)
            run(cluster, "fn", "secret", "set", "OLD_LINK_KEY", "--tenant", "demo", stdin=SECRET)
        deploy(cluster, example(folder, name))


@pytest.mark.integration
@pytest.mark.slow
@needs_engine
@pytest.mark.parametrize("name, links, controls", [
    ("built-in", [message_link, manage_path, paused_manage_link], 50),
    ("branded-preferences", [preferences_link], 6), ("survey", [message_link], 4),
    ("swift-survey", [message_link], 1), ("unsubscribe", [message_link], 1),
    ("preferences", [message_link], 4),
    ("old-links", [old_link], 1), ("jwt-links", [jwt_link], 1)])
def test_every_control_of_every_page(browser, fresh, tmp_path, name, links, controls):
    cluster = fresh()
    install(cluster, name, tmp_path)
    visitor = Visitor(browser, cluster)
    (tmp_path / "logo.png").write_bytes(LOGO)
    for is_branded in (False, True):
        if is_branded:
            run(cluster, "pages", "--name", "Acme Books", "--logo", tmp_path / "logo.png",
                "--color", "#7a1f5c", "--contact", "help@acme.example")
        for width in (390, 1280):
            browser.resize(width)
            count = sum(visitor.explore(link) for link in links)
            print(f"{name}, branded: {is_branded}, {width} px: {count} controls")
            assert count >= controls


@pytest.mark.slow
@pytest.mark.integration
def test_all_mail_and_the_link_to_the_choices(browser, cluster):
    """The first page takes a click at once, and Undo a second later, or at once by keyboard."""
    visitor = Visitor(browser, cluster)
    browser.resize(390)
    for undo in (lambda: (visitor.age(1000), visitor.press(0)),
                 lambda: visitor.leave(lambda: browser.press("Undo"))):
        visitor.open(message_link)
        assert visitor.is_unmoved_by(visitor.press(1))
        assert visitor.api.decision(visitor.reader, topic="offers") == "deny"
        undo()
        assert visitor.api.decision(visitor.reader) == "allow"
    visitor.open(message_link)
    assert visitor.is_unmoved_by(visitor.press(2)) and "Pause for 30 days" in visitor.controls()
    visitor.open(preferences_link)
    visitor.press(1)
    assert visitor.api.decision(visitor.reader) == "deny"


@pytest.mark.parametrize("query, form", [
    ("", "confirm=1"), ("", "confirm=1&scope=all"), ("?preferences", "choice=pause"),
    ("?preferences", "choice=all")])
def test_a_slow_line_sends_the_form_twice(cluster, query, form):
    """The recipient sees only the second response, whose Undo must not pretend to work."""
    api, reader = Api(cluster.node), address()
    path = message_link(api, reader) + query
    stored = []
    for _ in range(2):
        text = call(api.node.http, "POST", path, form, {"Content-Type": FORM}).text
        stored.append([(mark["stream"], mark["topic"], mark["reason"])
                       for mark in api.marks(reader)])
    assert stored[0] and stored[0] == stored[1]
    for undo in (one for one in Page(text).forms if "undo" in one.fields):
        said = submit(api.node, undo, path).text
        assert api.decision(reader) == "allow" or "still applies" in said
