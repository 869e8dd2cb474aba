"""DESIGN 10.2 and 4, check: three answers, and only a positive allow means send."""

import datetime
import json
import urllib.parse

import pytest

from api import Api, problem
from cluster import address, eventually, quell

MALFORMED = ["", "nobody", "@example.org", "a@", "a b@example.org", "a@b@c", "a@exa mple.org",
             "x" * 400 + "@example.org", "a@" + "b" * 300 + ".org", "a@-.org"]


def test_get_shape(api, node):
    """-> 200 `{"results":[{"address","decision","reason","since"}],"staleness_ms","node"}`."""
    reader = address()
    query = urllib.parse.urlencode({"stream": "marketing", "topic": "news", "address": reader})
    body = api.ok("GET", "/v1/check?" + query)
    assert set(body) >= {"results", "staleness_ms", "node"}
    assert body["node"] == node.name and 0 <= body["staleness_ms"] <= 60_000
    assert body["results"] == [
        {"address": reader, "decision": "allow", "reason": None, "since": None}]


def test_since(api):
    """`since` RFC 3339 or null."""
    reader = address()
    before = datetime.datetime.now(datetime.timezone.utc)
    api.suppress(reader)
    result = api.check(reader)
    assert result["decision"] == "deny" and result["reason"] == "unsubscribe"
    since = datetime.datetime.fromisoformat(result["since"].replace("Z", "+00:00"))
    slack = datetime.timedelta(seconds=5)
    assert before - slack <= since <= datetime.datetime.now(datetime.timezone.utc) + slack


def test_post_in_order(api):
    """`POST /v1/check` `{"stream","topic","addresses":[...]}`, in the same order."""
    readers = [address() for _ in range(300)]
    for reader in readers[::7]:
        api.suppress(reader)
    mixed = readers + readers[::-1] + ["broken"]
    wanted = ["deny" if n % 7 == 0 else "allow" for n in range(300)]
    decisions = [result["decision"] for result in api.check_many(mixed)]
    assert decisions == wanted + wanted[::-1] + ["deny"]


@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_text_plain(api, end):
    """or `text/plain`, one address a line, with `?stream&topic`."""
    readers = [address() for _ in range(3)]
    api.suppress(readers[1])
    for last in ("", end):
        body = api.ok(
            "POST", "/v1/check?stream=marketing&topic=news", end.join(readers) + last,
            media_type="text/plain; charset=utf-8")
        assert [r["decision"] for r in body["results"]] == ["allow", "deny", "allow"]


@pytest.mark.parametrize("malformed", MALFORMED, ids=range(len(MALFORMED)))
def test_malformed(api, malformed):
    """a malformed address is `{"decision":"deny","reason":"invalid"}`."""
    result = api.check_many([malformed])[0]
    assert (result["decision"], result["reason"]) == ("deny", "invalid")
    result = api.check(malformed)
    assert (result["decision"], result["reason"]) == ("deny", "invalid")


@pytest.mark.parametrize("spell", [
    str.upper, lambda a: " " + a + " ", lambda a: a.replace("example", "EXAMPLE"),
], ids=["upper", "blanks", "domain"])
def test_spelling(api, spell):
    """A person who opted out is denied in any spelling of the same address (fails closed)."""
    reader = address()
    api.suppress(reader)
    assert api.check_many([spell(reader)])[0]["decision"] == "deny"


@pytest.mark.parametrize("plus", ["+", "%2B", "%2b"])
def test_plus(api, plus):
    """A plus in `address` is a plus, written as it is or as `%2B`; the query is decoded once."""
    for reader in (address("with+tag"), "+1555" + address("0100")):
        api.suppress(reader)
        written = reader.replace("+", plus)
        path = f"/v1/check?stream=marketing&topic=news&address={written}"
        result = api.ok("GET", path)["results"][0]
        assert (result["address"], result["decision"]) == (reader, "deny")
        assert len(api.ok("GET", f"/v1/suppressions?address={written}")["marks"]) == 1
        assert api.decision(reader.replace("+", "-")) == "allow"


def test_a_plus_that_may_be_a_blank(fresh):
    """Before a first letter it is read both ways, at a cache node too: whoever said stop wins."""
    cluster = fresh(caches=1)
    plussed, blanked, nobody = address(), address(), address()
    Api(cluster.node).suppress("+" + plussed)
    Api(cluster.node).suppress(blanked)

    def decided(node, written):
        """A cache node returns `unknown` while its upstream node is 0.5 s late."""
        def ask():
            path = f"/v1/check?stream=marketing&topic=news&address={written}"
            said = Api(node).ok("GET", path)["results"][0]["decision"]
            return (node is cluster.node or said != "unknown") and said
        return eventually(ask, f"a decision of {node.name}")

    for node in (cluster.node, *cluster.caches):
        for reader, decision in ((plussed, "deny"), (blanked, "deny"), (nobody, "allow")):
            assert decided(node, f"+{reader}") == decision
        assert decided(node, plussed) == "allow"


def test_every_address_has_its_result(api):
    """Each repeated `address` gets a result of its own, in order, with the address as asked."""
    readers = [address() for _ in range(150)]
    for reader in readers[::3]:
        api.suppress(reader)
    asked = readers + ['"odd\\"one', readers[0].upper(), ""]
    path = "/v1/check?stream=marketing&topic=news&" + urllib.parse.urlencode(
        [("Address" if n % 2 else "address", one) for n, one in enumerate(asked)])
    results = api.ok("GET", path)["results"]
    assert [result["address"] for result in results] == asked
    wanted = ["allow" if n % 3 else "deny" for n in range(150)] + ["deny"] * 3
    assert [result["decision"] for result in results] == wanted
    assert [result["address"] for result in api.check_many(asked)] == asked
    problem(api.send("GET", "/v1/suppressions?address=a@b.c&address=d@e.f"), 400)


def test_ten_thousand_odd_ones(api):
    """An answer has room for every address of the largest body, however it must be written."""
    lines = b"\n".join([b"\x01" * 418] * 10_000)
    body = api.ok("POST", "/v1/check?stream=marketing", lines, media_type="text/plain")
    assert len(body["results"]) == 10_000 and body["results"][9_999]["address"] == "\x01" * 418
    assert {result["reason"] for result in body["results"]} == {"invalid"}


def test_ten_thousand(api):
    """`addresses` (1..10,000)."""
    readers = [f"many{n}@example.org" for n in range(10_000)]
    assert {r["decision"] for r in api.check_many(readers)} == {"allow"}
    body = {"stream": "marketing", "topic": "news", "addresses": []}
    problem(api.send("POST", "/v1/check", body), 400)
    body["addresses"] = readers + ["one@example.org"]
    assert api.send("POST", "/v1/check", body).status in (400, 413)


@pytest.mark.parametrize("stream, topic", [
    ("nothing", "news"), ("marketing", "nothing"), ("marketing", "receipts"),
    ("transactional", "news"), ("", "news"), ("Marketing ", "news")])
def test_unknown_scope(api, stream, topic):
    """An unknown stream or topic is an error at every listener, never allow: 404."""
    query = urllib.parse.urlencode({"stream": stream, "topic": topic, "address": address()})
    answer = api.send("GET", "/v1/check?" + query)
    assert answer.status in ((400, 404) if stream == "" else (404,)), answer
    body = {"stream": stream, "topic": topic, "addresses": [address()]}
    answer = api.send("POST", "/v1/check", body)
    assert answer.status in ((400, 404) if stream == "" else (404,)), answer


def test_wider_scopes_deny(api):
    """deny if any live mark in scope {topic, stream `*`, tenant `*`} blocks."""
    stream_wide, tenant_wide = address(), address()
    api.suppress(stream_wide, topic="*")
    assert api.decision(stream_wide, topic="news") == "deny"
    assert api.decision(stream_wide, topic="offers") == "deny"
    api.suppress(tenant_wide, stream="*", topic="*")
    assert api.decision(tenant_wide, topic="offers") == "deny"


@pytest.mark.parametrize("reason", ["complaint", "legal", "erasure"])
def test_tenant_wide_reasons(api, reason):
    """complaint, legal, erasure are written tenant-wide whatever scope they were given."""
    reader = address()
    api.suppress(reader, topic="news", reason=reason)
    assert api.check(reader, topic="offers")["reason"] == reason
    blocked = "allow" if reason == "complaint" else "deny"
    assert api.decision(reader, "transactional", "receipts") == blocked


@pytest.mark.parametrize("reason, decision", [
    ("unsubscribe", "allow"), ("soft_bounce", "allow"), ("pause", "allow"), ("import", "allow"),
    ("hard_bounce", "deny"), ("manual", "deny")])
def test_transactional_class(api, reason, decision):
    """only hard_bounce, manual, legal, erasure block `transactional`."""
    reader = address()
    api.suppress(reader, "transactional", "receipts", reason=reason)
    assert api.decision(reader, "transactional", "receipts") == decision


def test_precedence(api):
    """the winning reason by precedence legal, erasure, complaint, unsubscribe (widest first),
    hard_bounce, manual, import, soft_bounce, pause."""
    reader = address()
    order = ["pause", "soft_bounce", "import", "manual", "hard_bounce", "unsubscribe",
             "complaint", "erasure", "legal"]
    for reason in order:
        api.suppress(reader, reason=reason)
        assert api.check(reader)["reason"] == reason


def test_lifting_one_reason_keeps_others(api):
    """lifting a bounce never lifts an unsubscribe."""
    reader = address()
    api.suppress(reader, reason="unsubscribe")
    api.suppress(reader, reason="hard_bounce")
    ids = api.ids(reader, reason="hard_bounce")
    assert api.consent(reader, ids, reason="hard_bounce").status == 200
    assert api.check(reader)["reason"] == "unsubscribe"


@pytest.fixture(scope="module")
def people(api):
    """Who stopped what: one topic of marketing, all of it, receipts, everything, nothing."""
    made = {name: address(name) for name in ("topic", "stream", "receipts", "tenant", "nobody")}
    api.suppress(made["topic"], topic="news")
    api.suppress(made["stream"], topic="*")
    api.suppress(made["receipts"], "transactional", "receipts", reason="unsubscribe")
    api.suppress(made["tenant"], stream="*", topic="*")
    return made


ANY_MARKETING, ANYTHING = {"topic", "stream", "tenant"}, {"topic", "stream", "receipts", "tenant"}
QUESTIONS = [
    ("stream=marketing", ANY_MARKETING), ("stream=marketing&topic=", ANY_MARKETING),
    ("stream=marketing&topic=*", ANY_MARKETING), ("Stream=marketing&Topic=*", ANY_MARKETING),
    ("stream=*", ANYTHING), ("stream=*&topic=*", ANYTHING), ("stream=%2A&topic=", ANYTHING),
    ("stream=marketing&topic=news", ANY_MARKETING), ("STREAM=marketing&TOPIC=news", ANY_MARKETING),
    ("stream=marketing&topic=offers", {"stream", "tenant"}),
    ("stream=marketing&Topic=offers", {"stream", "tenant"}),
    ("stream=marketing&topic=offers&trace=7&topic=offers", {"stream", "tenant"}),
    ("stream=marketing&trace=7", ANY_MARKETING),
    # An unsubscription stops no receipts; asked about any mail at all, everything counts.
    ("stream=transactional", set()),
]


@pytest.mark.parametrize("question, denied", QUESTIONS, ids=[one for one, _ in QUESTIONS])
def test_wide_questions(api, people, question, denied):
    """a missing, empty or `*` topic asks about any mail of the stream, `stream=*` about any mail of
    the tenant: denied if anything in it is. Names are read in any case."""
    def denials(results):
        named = dict(zip(people, results, strict=True))
        assert {result["decision"] for result in named.values()} <= {"allow", "deny"}
        return {name for name, result in named.items() if result["decision"] == "deny"}
    every = list(people.values())
    got = api.ok("GET", f"/v1/check?{question}&" + urllib.parse.urlencode(
        [("address", one) for one in every]))
    assert denials(got["results"]) == denied
    text = api.ok("POST", "/v1/check?" + question, "\n".join(every), media_type="text/plain")
    assert denials(text["results"]) == denied
    body = dict(urllib.parse.parse_qsl(question, keep_blank_values=True))
    assert denials(api.ok("POST", "/v1/check", {**body, "Addresses": every})["results"]) == denied


@pytest.mark.parametrize("question, named", [
    ("stream=marketing&topics=news", "topics"), ("stream=marketing&topic[]=news", "topic[]"),
    ("stream=marketing&list=news", "list"), ("stream=marketing&topic=news&Topic=offers", "topic"),
    ("stream=marketing&stream=transactional", "stream"), ("streem=marketing", "streem"),
])
def test_lost_words(api, question, named):
    """What may be meant as a part of the question, and would be ignored, is 400 with its name."""
    path = "/v1/check?" + question.replace("[", "%5B").replace("]", "%5D")
    answer = api.send("GET", f"{path}&address={address()}")
    assert f"`{named}`" in problem(answer, 400)["detail"]
    answer = api.send("POST", path, address(), media_type="text/plain")
    assert f"`{named}`" in problem(answer, 400)["detail"]
    pairs = [part.split("=") for part in question.split("&")]
    if len({name for name, _ in pairs}) == len(pairs):
        body = {**dict(pairs), "addresses": [address()]}
        assert f"`{named}`" in problem(api.send("POST", "/v1/check", body), 400)["detail"]


def test_wide_command_line(cluster, people):
    """`quell check` without `--topic`, and with `--stream '*'`; only exit code 0 means send."""
    def asked(name, *scope):
        done = quell("check", people[name], *scope, "--json", "--cluster", str(cluster.file))
        result = json.loads(done.stdout)["results"][0]
        assert result["address"] == people[name]
        assert (result["decision"], done.returncode) in (("allow", 0), ("deny", 1))
        return done.returncode
    for name in people:
        assert asked(name, "--stream", "marketing") == (name in ANY_MARKETING), name
        assert asked(name, "--stream", "*") == (name in ANYTHING), name
    assert asked("topic", "--stream", "marketing", "--topic", "offers") == 0


def test_wide_after_an_import(fresh):
    """A large import goes past the loops' own marks until it is checkpointed: who is denied for its
    topic is denied for any mail, on the node that took it and on every other."""
    cluster = fresh(nodes=3)
    apis = [Api(node) for node in cluster.nodes]
    for turn in range(3):
        readers = [f"{turn}x{n}@example.org" for n in range(80_000)]
        answer = apis[turn].ok(
            "POST", "/v1/import?stream=marketing&topic=offers", "address\n" + "\n".join(readers),
            media_type="text/csv")
        assert answer["accepted"] == len(readers)
        last = readers[-500:]
        for api in apis[turn:] + apis[:turn]:
            narrow = api.check_many(last, topic="offers")
            if api is apis[turn]:
                assert {result["decision"] for result in narrow} == {"deny"}
            else:
                # A peer may be in the middle of showing a change that no lease counts yet: the
                # filter has it first. The loop that does so answers this when its turn is over.
                api.node.status()
            for stream in ("marketing", "*"):
                wide = api.check_many(last, stream, "*")
                lost = [
                    a["address"] for a, b in zip(narrow, wide, strict=True)
                    if a["decision"] == "deny" and b["decision"] != "deny"]
                assert not lost, f"{len(lost)} allowed at {api.node.name}"
            assert api.decision("stranger@example.org", topic="*") == "allow", "closed, not shut"
