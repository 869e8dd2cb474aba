"""The examples of Functions/examples, copied with `fn new --like` and used as the manual says.

With QUELL_LIVE=full, 10,000 survey answers are read back after `kill -9`.
"""

import concurrent.futures
import datetime
import json
import os
import re
import subprocess
import urllib.parse
import zoneinfo

import pytest
import redis

from api import FORM, Api, visit
from cluster import (
    BINARY, DEADLINE, ROOT, Cluster, Dialed, address, background, eventually, exchange, split)
from crm import CRM, Contact, suppress
from fn import edit
from postfix_policy import ask
from scripts import deploy, example, needs_engine, project, run
from feeds import feed
from surveys import history, post

pytestmark = [pytest.mark.slow, needs_engine]
EXAMPLES = ROOT / "Functions" / "examples"
ANSWERS = 10_000 if os.environ.get("QUELL_LIVE") == "full" else 48


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """One node, with the listeners for Postfix."""
    folder = tmp_path_factory.mktemp("examples") / "dev"
    with Cluster(folder, "--worker-threads", "1", "--mail-domain", "m.example.com") as cluster:
        yield cluster


@pytest.mark.parametrize("name", sorted(path.name for path in EXAMPLES.iterdir()))
def test_every_fixture_of_an_example_passes(tmp_path, name):
    """Each request in fixtures/ is run, and `fn new --like` knows each folder."""
    rows = json.loads(run("test", example(tmp_path, name), "--json"))["fixtures"]
    requests = {f"fixtures/{path.name}" for path in (EXAMPLES / name / "fixtures").iterdir()
                if path.suffix != ".txt"}
    assert requests <= {row["fixture"] for row in rows if row["passed"]}


@pytest.mark.parametrize("page, name", [("forwarding", "crm"), ("rules", "quiet-hours")])
def test_the_manual_shows_the_example(page, name):
    """The page's last TypeScript block is the example's source."""
    text = (ROOT / "Docs" / "functions" / f"{page}.md").read_text()
    shown = re.findall(r"^```ts\n(.*?)^```", text, re.M | re.S)[-1]
    assert (EXAMPLES / name / "src" / "index.ts").read_text().endswith(shown)


def test_role_accounts(one, tmp_path):
    """Over HTTP, RESP and Postfix's policy protocol. The function cannot log an address."""
    folder = example(tmp_path, "role-accounts")
    edit(folder, "src/index.ts", "    if (ROLES", "    console.log(local);\n    if (ROLES")
    edit(folder, "src/domains.json", "competitor.example", "müller.de")
    assert "xn-- form" in run("build", folder, code=78)
    edit(folder, "src/domains.json", "müller.de", "Competitor.Example")
    deploy(one, folder)
    verdicts = {"xyzzy@example.com": "allow", "Info+x@Example.com": "deny",
                "zoë@EU.disposable.example": "deny", "ada@notdisposable.example": "allow"}
    people, expected = list(verdicts) * 300, list(verdicts.values()) * 300
    assert [result["decision"] for result in Api(one.node).check_many(people)] == expected
    client = redis.Redis(*split(one.node.resp), password=one.api_key)
    assert client.smismember("marketing:news", people[:4]) == [0, 1, 1, 0]
    question = b"request=smtpd_access_policy\npolicy_context=marketing\nrecipient=%s\n\n"
    assert b"REJECT" in ask(one.node.entry["policy"], question % b"ada@competitor.example")
    assert b"DUNNO" in ask(one.node.entry["policy"], question % b"ada@example.com")
    assert run("logs", "role-accounts", "--cluster", one.file) == ""
    run("rm", "role-accounts", "--cluster", one.file)


@pytest.mark.parametrize("is_night", [True, False], ids=["night", "day"])
def test_quiet_hours(one, tmp_path, is_night):
    """In a zone where it is now the middle of the night, or of the day."""
    now = datetime.datetime.now(datetime.UTC)
    zones = ["Pacific/Honolulu", "America/Denver", "America/Sao_Paulo", "UTC", "Asia/Dubai",
             "Asia/Bangkok", "Asia/Tokyo", "Pacific/Auckland"]
    hours = range(0, 6) if is_night else range(10, 19)
    local = next(time for name in zones
                 if (time := now.astimezone(zoneinfo.ZoneInfo(name))).hour in hours)
    folder = example(tmp_path, "quiet-hours")
    edit(folder, "src/index.ts", "Europe/Berlin", local.tzinfo.key)
    for path in folder.glob("fixtures/*.txt"):
        edit(folder, "function.yaml", f"    expect: fixtures/{path.name}\n", "")
        path.unlink()
    deploy(one, folder)
    api, reader = Api(one.node), address()
    if is_night:
        morning = local.replace(hour=8, minute=0, second=0, microsecond=0)
        assert datetime.datetime.fromisoformat(api.check(reader)["not_before"]).timestamp() \
            == morning.timestamp()
        batch = api.check_many([address() for _ in range(1000)])
        assert {result["not_before"] for result in batch} == {api.check(reader)["not_before"]}
    else:
        eventually(lambda: api.decision(address()) == "allow", "the node counts")
        assert [api.decision(reader) for _ in range(4)] == ["allow"] * 3 + ["deny"]
    run("rm", "quiet-hours", "--cluster", one.file)


def test_survey(one, tmp_path):
    """A recipient unsubscribes, answers and undoes it. Every answer outlives `kill -9`."""
    deploy(one, example(tmp_path, "survey"))
    api, reader = Api(one.node), address()
    token = api.token(reader)
    done = post(one.node, token, confirm="1")
    assert "Why are you leaving?" in done.text and api.decision(reader) == "deny"
    assert "not saved" in post(one.node, token, form="survey", comment="x" * 2000).text
    assert "Thank you" in post(one.node, token, form="survey", why="Other", comment="🙁 <b>").text
    assert history(one.node, reader) == ["Other: 🙁 <b>"]
    undo = re.search(r'name="undo" value="([^"]+)"', done.text)[1]
    assert "was undone" in post(one.node, token, undo=undo).text
    assert api.decision(reader) == "allow"

    readers = [address() for _ in range(ANSWERS)]
    tokens = [link["token"] for link in api.links(readers)]

    def answer(lane):
        link = Dialed(*split(one.node.http), timeout=DEADLINE)
        for at in range(lane, ANSWERS, 24):
            for fields in ({"confirm": 1}, {"quell-form": "survey", "why": f"Answer {at}"}):
                page = exchange(link, "POST", f"/u/{tokens[at]}", urllib.parse.urlencode(fields),
                                {"Content-Type": FORM})
            assert page.status == 200 and "Thank you" in page.text, page
        link.close()
    with concurrent.futures.ThreadPoolExecutor(24) as pool:
        list(pool.map(answer, range(24)))
    one.node.kill()
    one.node.run()
    people = api.ok("POST", "/v1/people", {"addresses": readers})["people"]
    expected = {(person, f"Answer {at}") for at, person in enumerate(people)}
    eventually(lambda: expected <= {(entry["person"], entry.get("feedback"))
                                    for entry in feed(one.node)[0]}, "all answers", every=0.2)
    eventually(lambda: "Stop all mail from" in visit(one.node, "GET", token).text, "the page")


class PutContact(Contact):
    """The example's CRM takes PUT."""

    do_PUT = Contact.do_PATCH


def test_crm(one, tmp_path):
    """The forwarder runs it with its secret, retries a 404, and skips a change without `ref`."""
    deploy(one, example(tmp_path, "crm"))
    (tmp_path / "secret").write_text("CRM_TOKEN=t0ken\n")
    with CRM() as server, background(
            [BINARY, "forward", "--function", "crm", "--to", server.url, "--from-now", "--secret",
             f"@{tmp_path}/secret", "--state", tmp_path / "place", "--cluster", one.file],
            stdin=subprocess.DEVNULL):
        server.RequestHandlerClass = PutContact
        server.statuses = {"unsubscribe": [404]}
        eventually((tmp_path / "place").exists, "its cursor")
        for ref in ("a/b", None, "last"):
            suppress(one, ref)
        eventually(lambda: len(server.requests) == 3, "three requests")
        found = [(re.sub("[0-9a-f]{32}", "HASH", path), *rest) for path, *rest in server.requests]
        assert found == [
            (f"/api/contacts/{ref}/addresses/HASH/opt-outs/marketing%3Anews/unsubscribe",
             "Bearer t0ken", {"active": True, "until": None}) for ref in ("a%2Fb", "a%2Fb", "last")]
        body = {"address": address(), "stream": "marketing"}
        Api(one.node).ok("POST", "/v1/suppressions", {**body, "reason": "pause", "ref": "ada"})
        Api(one.node).ok("POST", "/v1/suppressions", {**body, "reason": "complaint"})
        person, = Api(one.node).ok("POST", "/v1/people", {"addresses": [body["address"]]})["people"]
        complaint = f"ada/addresses/{person}/opt-outs/*%3A*/complaint"
        eventually(lambda: complaint in server.contacts(), "the complaint")
        assert server.requests[3][2]["until"], "the end of the pause"
        suppress(one, "last")
        eventually(lambda: len({path for path in server.contacts() if "last/" in path}) == 2,
                   "another address of a contact has its own record")


def test_a_forwarder_cannot_skip_by_accident(tmp_path):
    """Returning nothing is an error; only null skips."""
    folder = example(tmp_path, "crm")
    edit(folder, "src/index.ts", "return null", "return undefined")
    assert "forward must return null" in run("test", folder, code=1)


@pytest.mark.parametrize("result, said", [
    ('new Request("/a", { body: "b" })', "GET request cannot have a body"),
    ('{ method: "GET", json: 1 }', "GET request cannot have a body"),
    ('new Request("/a", { method: "PUT", body: { a: 1 } })', "use JSON.stringify")])
def test_a_forwarder_cannot_lose_a_body(tmp_path, result, said):
    """The other side might answer such a request with 200."""
    folder = example(tmp_path, "crm")
    edit(folder, "src/index.ts", "return null", f"return {result}")
    assert said in run("test", folder, code=1)


def test_a_form_reaches_the_function_that_rendered_it(one, tmp_path):
    """At `?preferences`, where both functions have pages. A shadow does not count."""
    source = """export default { fetch: (request, env, { link }) => new Response(
        "NAME", { status: link.outcome === "bad-token" ? 404 : 200 }) };"""
    first, second = (
        project(tmp_path, name, source.replace("NAME", name), "capabilities: {forms: true}")
        for name in ("unsubscribe", "preferences"))
    token = Api(one.node).token(address()) + "?preferences"

    def pages():
        return {post(one.node, token, confirm="1").text, post(one.node, token, form="a").text}
    deploy(one, first, "--no-compare")
    deploy(one, second, "--shadow", "100")
    assert pages() == {"unsubscribe"}
    run("promote", "preferences", "--cluster", one.file)
    eventually(lambda: pages() == {"preferences"}, "the new version has both")
    for name in ("unsubscribe", "preferences"):
        run("rm", name, "--cluster", one.file)
