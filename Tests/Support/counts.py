"""Clicks tagged links, and reads the counts."""

from api import Api, one_click

NEWS = {"stream": "marketing", "topic": "news"}


def links(node, people, tag):
    """The links of a campaign."""
    return Api(node).ok("POST", "/v1/links", {"addresses": people, **NEWS, "tag": tag})["links"]


def click(node, link):
    """Presses the button of a mail program."""
    assert one_click(node, link["token"]).status == 200


def counted(node, by, field="suppressed", **filters):
    """The counts that are not zero, by one dimension."""
    query = "".join(f"&{name}={value}" for name, value in filters.items())
    answer = Api(node).send("GET", f"/v1/counts?by={by}{query}")
    rows = answer.json()["counts"] if answer.status == 200 else []
    return {row[by]: row[field] for row in rows if row[field]}


def events(node, tag):
    """The first page of a campaign's events."""
    return Api(node).ok("GET", f"/v1/events?tag={tag}")["events"]
