"""The feed, both exports, erasure and the access report agree with the check about exceptions."""

import json

import pytest

from api import Api, one_click
from cluster import Cluster, address, eventually
from feeds import changes
from imports import post, undo
from subscriber import put, run

MAIL = [("marketing", "news"), ("marketing", "offers"), ("transactional", "receipts")]


@pytest.fixture(scope="module", name="own")
def _own(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("readers") / "dev", "--worker-threads", "1") as made:
        yield made


def leave_but_news(api, reader, stream="marketing"):
    api.suppress(reader, stream=stream, topic="*")
    assert put(api, reader, {"news": True}).status == 200
    assert api.decision(reader) == "allow"


def test_the_feed_says_when_an_exception_ends_or_returns(own):
    api, reader = Api(own.node), address()
    cursor, active = changes(own.node, own.api_key, "$")[1], None

    def wait_for(expected):
        def follow():
            nonlocal cursor, active
            lines, cursor = changes(own.node, own.api_key, cursor, include="exceptions")
            active = [active, *(line["active"] for line in lines if "active" in line)][-1]
            return active is expected
        eventually(follow, f"active: {expected}")

    for _ in range(2):
        leave_but_news(api, reader)
        wait_for(True)
        api.suppress(reader, topic="*")
        wait_for(False)
    leave_but_news(api, reader)
    wait_for(True)
    id = post(own.node, [reader], "stream=marketing&reason=unsubscribe")
    wait_for(False)
    undo(own.node, id)
    wait_for(True)
    api.suppress(reader, stream="*", topic="*", reason="erasure")
    wait_for(False)


def test_an_erasure_ends_an_exception_for_good(own):
    api, reader = Api(own.node), address()
    leave_but_news(api, reader, "*")
    run(own, "erase", reader)
    page = run(own, "report", reader, "--format", "html").stdout
    assert "You can get this mail again" not in page
    erasure = api.ids(reader, "*", "erasure")
    assert api.consent(reader, erasure, "*", "*", "erasure").status == 200
    assert [api.decision(reader, *mail) for mail in MAIL] == ["deny", "deny", "allow"]
    assert put(api, reader, {"news": True}).status == 200
    assert [api.decision(reader, *mail) for mail in MAIL] == ["allow", "deny", "allow"]


def test_the_report_has_the_campaign_and_the_provider(own):
    api, reader = Api(own.node), address().split("@")[0] + "@gmail.com"
    assert one_click(own.node, api.token(reader, tag="debt-advice")).status == 200
    for flags in ([], ["--format", "html"], ["--json"]):
        text = eventually(lambda flags=flags: "debt-advice" in (
            out := run(own, "report", reader, *flags).stdout) and out, "the campaign")
        assert "gmail" in text.replace(reader, "")


def test_the_report_has_the_count_of_a_frequency_cap(fresh):
    one, reader = fresh(), address()
    run(one, "fn", "deploy", "--shipped", "cap")
    eventually(lambda: [Api(one.node).decision(reader) for _ in range(4)][-1] == "deny"
               and "frequency cap: 3" in run(one, "report", reader).stdout, "three messages")
    assert "3 counted" in run(one, "report", reader, "--format", "html").stdout
    assert "frequency cap" not in run(one, "report", address()).stdout


def answers(api, people):
    return [(result["decision"], result["reason"])
            for mail in MAIL for result in api.check_many(people, *mail)]


def fill(api):
    """Gives seven recipients a different state each."""
    people = [f"{name}@old.example.com" for name in "abcdefg"]
    api.ok("POST", "/v1/suppressions",
           {"address": people[0], "stream": "marketing", "topic": "news", "ref": "=1"})
    api.suppress(people[1], topic="*", reason="manual")
    api.suppress(people[2], stream="transactional", topic="*", reason="manual")
    api.suppress(people[3], stream="*", topic="*", reason="erasure")
    api.suppress(people[4], topic="offers", reason="pause")
    leave_but_news(api, people[5])
    leave_but_news(api, people[6], "*")
    eventually(lambda: api.marks(people[0])[0].get("ref"), "the external ID")
    return people


def test_the_export_of_addresses_imports_with_the_same_answers(fresh):
    one = fresh()
    api = Api(one.node)
    people = fill(api)
    listed = "\n".join(people)
    plain = run(one, "export", "--addresses", "-", stdin=listed)
    assert "2 exceptions are left out" in plain.stderr and ",exception," not in plain.stdout
    rows = run(one, "export", "--addresses", "-", "--include", "exceptions", stdin=listed).stdout
    for at, flags in enumerate([[], ["--stream", "*"], ["--stream", "transactional"]]):
        done = run(one, "import", "-", "--allow-erasure", *flags,
                   stdin=rows.replace("@old.", f"@new{at}."))
        assert "2 exceptions restored" in done.stderr
        moved = [each.replace("@old.", f"@new{at}.") for each in people]
        assert answers(api, moved) == answers(api, people)
        eventually(lambda who=moved[0]: api.marks(who)[0].get("ref") == "=1", "the external ID")
        assert api.marks(moved[4])[0]["until"] == api.marks(people[4])[0]["until"]

    assert "--allow-erasure" in run(one, "import", "-", stdin=rows.replace("@old.", "@b.")).stderr
    assert {row["reason"] for row in api.marks("d@b.example.com")} == {"legal"}
    done = run(one, "import", "-", code=65, stdin=rows.replace(",offers,", ",unknown,"))
    assert "a stream or topic that this tenant does not have" in done.stderr


def test_an_imported_exception_overrides_only_its_own_import(fresh):
    one = fresh()
    api = Api(one.node)
    people = fill(api)
    before = answers(api, people)
    rows = run(one, "export", "--include", "exceptions").stdout
    assert json.loads(run(one, "import", "-", "--json", stdin=rows).stdout)["exceptions"] == 2
    assert answers(api, people) == before

    api.suppress(people[5], topic="*")
    assert "another source" in run(one, "import", "-", code=65, stdin=rows).stderr
    assert [api.decision(each) for each in people[5:]] == ["deny", "allow"]
    answer = Api(one.node, one.add_key("import")).send(
        "POST", "/v1/import", rows, media_type="application/x-ndjson")
    done = answer.json()
    assert answer.status == 422
    assert done["invalid"] == 2 and "scope consent" in done["rejected"][0]["why"]


def imported_copy(cluster, reader):
    """The same mailbox at another domain, after the export of its address is imported."""
    other = "moved-" + reader.replace("@", "@new.")
    done = run(cluster, "export", "--addresses", "-", "--include", "exceptions", stdin=reader)
    run(cluster, "import", "-", stdin=done.stdout.replace(reader, other))
    return other


def test_an_imported_exception_does_not_override_a_domain_rule(fresh):
    one, reader = fresh(), "ada@blocked.example"
    api = Api(one.node)
    run(one, "tenant", "domain-rules", "demo", "on")
    leave_but_news(api, reader)
    rule = {"domain": "blocked.example", "stream": "marketing", "topic": "*",
            "reason": "unsubscribe"}
    eventually(lambda: api.send("POST", "/v1/suppressions", rule).status == 200, "domain rules")
    assert api.decision(reader) == api.decision(imported_copy(one, reader)) == "deny"


@pytest.mark.parametrize("stream", ["*", "marketing"])
def test_an_exception_to_a_pause_imports_back(fresh, stream):
    one, reader = fresh(), address()
    api = Api(one.node)
    api.suppress(reader, stream=stream, topic="*", reason="pause")
    assert put(api, reader, {"news": True}).status == 200
    rows = run(one, "export", "--include", "exceptions").stdout
    run(one, "import", "-", stdin=rows)
    for who in (reader, imported_copy(one, reader)):
        assert [api.decision(who, topic=name) for name in ("news", "offers")] == ["allow", "deny"]

    api.suppress(reader, stream=stream, topic="*", reason="pause")
    assert "another source" in run(one, "import", "-", code=65, stdin=rows).stderr
    assert api.decision(reader) == "deny"


def test_an_address_export_suppresses_no_other_spelling(own):
    api = Api(own.node)
    rows = "".join(f"{cell},marketing,news,unsubscribe,,,\n"
                   for cell in ("<-bob@exact.example>", "'q@exact.example", "a%41b@exact.example"))
    run(own, "import", "-", stdin="email,stream,topic,reason,since,until,ref\n" + rows)
    for meant, other in (("-bob", "bob"), ("'q", "q"), ("a%41b", "aAb")):
        results = api.check_many([f"{meant}@exact.example", f"{other}@exact.example"])
        assert [result["decision"] for result in results] == ["deny", "allow"], meant
