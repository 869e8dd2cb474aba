"""Reads the change feed."""

import json

from cluster import call, eventually

KINDS = {"lines": "application/x-ndjson", "events": "text/event-stream"}


def changes(node, key, after="", **query):
    """One answer as lines: the marks, and the place behind them."""
    fields = "&".join(f"{name}={value}" for name, value in {"after": after, **query}.items())
    answer = call(node.http, "GET", f"/v1/changes?{fields}",
                  headers={"Authorization": f"Bearer {key}"})
    assert answer.status == 200, answer
    assert answer.media_type == KINDS["lines"]
    *marks, last = [json.loads(line) for line in answer.text.splitlines()]
    assert set(last) == {"cursor", "staleness_ms"}
    return marks, last["cursor"]


def news(node, key, after, known=(), **query):
    """The first answer behind a cursor that names somebody who is not known yet."""
    def ask():
        marks, cursor = changes(node, key, after, **query)
        return any(mark["person"] not in known for mark in marks) and (marks, cursor)
    return eventually(ask, f"a change at {node.name}")
