"""DESIGN 4 and 10.2: the result page takes back its own click, and nothing older."""

import pytest

from api import FORM, Page, one_click, submit, visit
from cluster import address, call, eventually


def press(node, token):
    """The page's first button; returns the page behind it."""
    return submit(node, Page(visit(node, "GET", token).text).form(), f"/u/{token}")


def test_undo_on_the_result_page(api, node):
    """the result page carries a sealed undo token naming exactly the dots of that response."""
    reader = address()
    token = api.token(reader)
    form = Page(visit(node, "GET", token).text).form()
    undo = Page(submit(node, form, f"/u/{token}").text).form("undo")
    assert api.decision(reader) == "deny"
    answer = submit(node, undo, f"/u/{token}")
    assert answer.status == 200 and answer.media_type == "text/html", answer
    eventually(lambda: api.decision(reader) == "allow", "the undo is seen")

    one_click(node, token)
    assert api.decision(reader) == "deny"
    submit(node, undo, f"/u/{token}")
    assert api.decision(reader) == "deny", "an old undo lifts only what it names"


def test_undo_cannot_be_forged(api, node):
    """a sealed undo token: changed, or used with another person's link, it lifts nothing."""
    reader, other = address(), address()
    undos = {}
    for person in (reader, other):
        token = api.token(person)
        form = Page(visit(node, "GET", token).text).form()
        undos[person] = (token, Page(submit(node, form, f"/u/{token}").text).form("undo"))
    token, undo = undos[other]
    name, value = max(undo.fields.items(), key=lambda field: len(field[1]))
    middle = len(value) // 2
    undo.fields[name] = value[:middle] + ("A" if value[middle] != "A" else "B") + value[middle + 1:]
    submit(node, undo, f"/u/{token}")
    assert api.decision(other) == "deny"
    undo.fields[name] = undos[reader][1].fields.get(name, value)
    submit(node, undo, f"/u/{token}")
    assert api.decision(other) == "deny", "another person's undo lifts nothing of mine"


BEFORE = {
    "one click": lambda api, node, reader: one_click(node, api.token(reader)),
    "the page": lambda api, node, reader: press(node, api.token(reader)),
    "the API": lambda api, node, reader: api.suppress(reader),
    "the API, wider": lambda api, node, reader: api.suppress(reader, topic="*"),
    "a complaint": lambda api, node, reader: api.suppress(reader, reason="complaint"),
    "an import": lambda api, node, reader: api.ok(
        "POST", "/v1/import?stream=marketing&topic=news&reason=unsubscribe",
        f"address\n{reader}\n", media_type="text/csv"),
}


@pytest.mark.parametrize("door", BEFORE)
def test_undo_takes_back_nothing_older(api, node, door):
    """S1: an opt-out is never undone except by a consent that names it. Who was opted out before
    the click finds no undo on its page, and an undo of an earlier page lifts nothing else.
    """
    reader = address()
    token = api.token(reader)
    BEFORE[door](api, node, reader)
    assert api.decision(reader) == "deny"
    page = press(node, token)
    assert page.status == 200 and page.header("quell-durability") == "quorum"
    assert "undo" not in page.text.lower() and "<h1>You are unsubscribed</h1>" in page.text
    assert api.decision(reader) == "deny"


@pytest.mark.parametrize("door", BEFORE)
def test_undo_leaves_what_came_later(api, node, door):
    """An opt-out by another door behind the click stands after the click's undo."""
    reader = address()
    token = api.token(reader)
    undo = Page(press(node, token).text).form("undo")
    BEFORE[door](api, node, reader)
    assert submit(node, undo, f"/u/{token}").status == 200
    assert api.decision(reader) == "deny"


def test_click_and_undo_again_and_again(api, node):
    """The verdict after an undo is the one before the click, every time."""
    reader = address()
    token = api.token(reader)
    for _ in range(5):
        page = press(node, token)
        assert api.decision(reader) == "deny"
        submit(node, Page(page.text).form("undo"), f"/u/{token}")
        eventually(lambda: api.decision(reader) == "allow", "the undo is seen")


def test_undo_of_all_mail_leaves_the_older_topic(api, node):
    """Of two marks that one button writes, the undo takes back the one that was not there."""
    reader = address()
    token = api.token(reader)
    api.suppress(reader)
    everything = Page(visit(node, "GET", token).text).forms[1]
    assert everything.fields.get("scope") == "all"
    page = submit(node, everything, f"/u/{token}")
    assert api.decision(reader, topic="offers") == "deny"
    submit(node, Page(page.text).form("undo"), f"/u/{token}")
    eventually(lambda: api.decision(reader, topic="offers") == "allow", "all mail is back")
    assert api.decision(reader) == "deny", "but for what was stopped before"


def test_undo_behind_a_pause(api, node):
    """Behind a pause, a click for good has something to take back: the pause, which stands."""
    reader = address()
    token = api.token(reader)
    call(node.http, "POST", f"/u/{token}?preferences", "choice=pause", {"Content-Type": FORM})
    assert api.check(reader)["reason"] == "pause"
    undo = Page(press(node, token).text).form("undo")
    assert api.check(reader)["reason"] == "unsubscribe"
    submit(node, undo, f"/u/{token}")
    eventually(lambda: api.check(reader)["reason"] == "pause", "the pause is back")


def test_undo_on_a_receipts_link(api, node):
    """An unsubscribe leaves receipts alone: a click that stops them has something to take back."""
    reader = address()
    receipts = {"stream": "transactional", "topic": "receipts"}
    token = api.token(reader, **receipts)
    api.suppress(reader, reason="unsubscribe", **receipts)
    assert api.decision(reader, **receipts) == "allow"
    undo = Page(press(node, token).text).form("undo")
    assert api.decision(reader, **receipts) == "deny"
    assert 'name="undo"' not in press(node, token).text
    submit(node, undo, f"/u/{token}")
    assert api.decision(reader, **receipts) == "deny", "the second click stands"


@pytest.mark.parametrize("query", ["", "?preferences"])
@pytest.mark.parametrize("other", [None, "unsubscribe", "complaint", "pause"])
def test_the_page_after_an_undo_agrees_with_the_check(api, node, query, other):
    """It promises mail only if nothing else stops it."""
    reader = address()
    token = api.token(reader)
    undo = Page(press(node, token).text).form("undo")
    if other:
        api.suppress(reader, reason=other)
    text = submit(node, undo, f"/u/{token}{query}").text
    assert api.decision(reader) == ("deny" if other else "allow")
    promise = "may send you mail" if query else "may again receive mail"
    assert (promise in text, "still applies" in text) == (not other, bool(other))
