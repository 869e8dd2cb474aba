"""A topic that a recipient has taken back, in imports, the undo button and reports."""

import json
import re

import pytest

from api import FORM, visit
from cluster import address, eventually
from subscriber import put, run


def taken_back(api, **opt_out):
    """A recipient who has left the stream, or more, and gets only news."""
    reader = address()
    api.suppress(reader, topic="*", **opt_out)
    eventually(lambda: put(api, reader, {"news": True}).status == 200, "the exception")
    assert decisions(api, reader) == ["allow", "deny"]
    return reader


def decisions(api, reader):
    """For news and for offers."""
    return [api.decision(reader, topic=topic) for topic in ("news", "offers")]


def imported(cluster, reader, day, *flags):
    """The summary of importing one row for the whole stream."""
    done = run(cluster, "import", "-", "--stream", "marketing", "--all", "--json", *flags,
               stdin=f"email,unsubscribed_at\n{reader},{day}\n")
    summary = json.loads(done.stdout)
    return [summary[name] for name in ("accepted", "already", "before_consent", "resubscribed")]


@pytest.mark.parametrize("day", ["", "2020-01-01"])
def test_an_import_reports_that_it_ends_an_exception(cluster, api, day):
    """The row stops mail that was allowed, so it does not count as `already`."""
    reader = taken_back(api, reason="import")
    assert imported(cluster, reader, day, "--no-skip-resubscribed") == [1, 0, 1 if day else 0, 0]
    assert decisions(api, reader) == ["deny", "deny"]
    assert imported(cluster, reader, day) == [0, 1, 0, 0]


@pytest.mark.parametrize("opt_out", [{"reason": "import"}, {}, {"stream": "*"}])
def test_skip_resubscribed_keeps_an_exception(cluster, api, opt_out):
    """The earlier opt-out keeps the other topics stopped; a row without a date is imported."""
    reader = taken_back(api, **opt_out)
    assert imported(cluster, reader, "2020-01-01", "--skip-resubscribed") == [0, 0, 0, 1]
    assert decisions(api, reader) == ["allow", "deny"]
    assert imported(cluster, reader, "", "--skip-resubscribed") == [1, 0, 0, 0]
    assert decisions(api, reader) == ["deny", "deny"]


def test_a_pause_with_an_exception_skips_no_row(cluster, api):
    """The other topics would get mail again when the pause ends."""
    reader = taken_back(api, reason="pause")
    assert imported(cluster, reader, "2020-01-01", "--skip-resubscribed")[0] == 1
    assert decisions(api, reader) == ["deny", "deny"]


@pytest.mark.parametrize("query, form", [
    ("", "confirm=1"), ("", "confirm=1&scope=all"), ("?preferences", "choice=pause")])
def test_undo_restores_the_topic(api, node, query, form):
    """And only that topic."""
    reader = taken_back(api)
    token = api.token(reader) + query
    page = visit(node, "POST", token, form, FORM).text
    assert decisions(api, reader) == ["deny", "deny"]
    undo = re.search(r'name="undo" value="([^"]+)"', page)
    assert undo, page
    page = visit(node, "POST", token, f"undo={undo[1]}", FORM).text
    assert decisions(api, reader) == ["allow", "deny"] and "still applies" not in page


@pytest.mark.parametrize("stream, topic", [("*", "news"), ("marketing", "*")])
def test_no_undo_for_a_click_that_ends_an_exception(api, node, stream, topic):
    """The button could restore only a part of what the click changed."""
    reader = taken_back(api, stream=stream)
    page = visit(node, "POST", api.token(reader, topic=topic), "confirm=1&scope=all", FORM).text
    assert 'name="undo"' not in page and decisions(api, reader) == ["deny", "deny"]


def test_commands_say_whether_an_exception_is_in_effect(cluster, api):
    """A first consent and an exception are never described as removed suppressions."""
    reader = address()
    assert put(api, reader, {"offers": True}).status == 200
    for state in ("in effect", "ended"):
        api.suppress(reader, topic="*")
        if state == "in effect":
            assert put(api, reader, {"news": True}).status == 200
        for command in ("show", "report"):
            text = run(cluster, command, reader).stdout
            assert f"exception\t{state}" in text and "consent\trecorded" in text
    assert "agreed\tmarketing:news\texception" in run(cluster, "show", reader, "--history").stdout


def test_signed_statements_are_not_saved_as_a_page(cluster, tmp_path):
    """The operator would send the recipient a file that no browser can show."""
    page = tmp_path / "ada.html"
    done = run(cluster, "report", address(), "--format", "html", "--out", str(page), code=64)
    assert "> FILE.html" in done.stderr and not page.exists()
