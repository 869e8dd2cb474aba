"""Answers a survey page, and reads where the answer is stored."""

import json
import urllib.parse

from api import FORM, Api, visit
from cluster import eventually


def post(node, token, **fields):
    """Submits a form; `form` is the field that makes it the page's own."""
    named = {"quell-form" if name == "form" else name: text for name, text in fields.items()}
    return visit(node, "POST", token, urllib.parse.urlencode(named), FORM)


def history(node, reader):
    """The feedback of each opt-out in a recipient's history."""
    events = Api(node).ok("GET", f"/v1/history?address={reader}")["history"]
    return [event.get("feedback") for event in events if event["event"] == "suppressed"]


def feed(node, after=""):
    """The entries from a cursor to the end of the feed, and the cursor there."""
    entries = []
    while True:
        answer = eventually(
            lambda after=after: (got := Api(node).send("GET", f"/v1/changes?after={after}")).status
            == 200 and got, "the feed")
        *more, end = [json.loads(line) for line in answer.body.splitlines()]
        entries, after = entries + more, end["cursor"]
        if end["staleness_ms"] is not None:
            return entries, after
