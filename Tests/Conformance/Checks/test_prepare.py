"""POST /v1/prepare and the compact check: both decide as the JSON check does.

test_fn_cap.py and test_quiet.py run them through deployed functions.
"""

import re
import signal

import pytest

from api import Api, one_click, problem
from cluster import Cluster, address, eventually
from statements import said
from subscriber import run

NEWS = {"stream": "marketing", "topic": "news"}
PATH = "/v1/check?stream=marketing&topic=news"
BYTES = "application/octet-stream"
LINK = {"url", "headers", "return_path"}
REASONS = {"unsubscribe": 11, "complaint": 12, "hard_bounce": 13, "soft_bounce": 14, "manual": 15,
           "import": 16, "legal": 17, "erasure": 18, "pause": 19}


@pytest.fixture(scope="module", name="pair")
def _pair(tmp_path_factory):
    """A voter and a cache node, with a mail domain and a rule against blocked.example."""
    with Cluster(tmp_path_factory.mktemp("prepare") / "dev", "--worker-threads", "1",
                 "--mail-domain", "m.example.com", caches=1) as made:
        run(made, "tenant", "domain-rules", "demo", "on")
        run(made, "suppress", "--domain", "blocked.example", "--stream", "*", "--reason", "legal")
        eventually(lambda: Api(made.caches[0]).decision("a@blocked.example") == "deny", "the rule")
        yield made


def decided(api, people, **more):
    """The first results without an `unknown`, which a cache node's slow upstream can cause."""
    def ask():
        results = api.prepare(people, **more)
        return all(result["decision"] != "unknown" for result in results) and results
    return eventually(ask, "a decision for everybody")


@pytest.mark.parametrize("count", [5, 128, 129, 700])
@pytest.mark.parametrize("kind", ["nodes", "caches"])
def test_a_check_with_a_link_for_each_allow(pair, kind, count):
    """In one turn or in pieces, each link and external ID stays with its own recipient."""
    voter, people = Api(pair.node), [address() for _ in range(count)]
    people[1:3] = ["no address", "Ann@Blocked.example"]
    voter.suppress(people[-2])
    asked = Api(getattr(pair, kind)[0])
    results = decided(asked, people, refs=[f"r{n}" for n in range(count)])

    checked = voter.check_many(people)
    assert [{name: result[name] for name in checked[0]} for result in results] == checked
    assert {n: result["reason"] for n, result in enumerate(results) if "url" not in result} == {
        1: "invalid", 2: "legal", count - 2: "unsubscribe"}
    hashes = voter.ok("POST", "/v1/people", {"addresses": people})
    assert [result["recipient"] for result in results] == hashes["people"]
    assert [result.get("also", []) for result in results] == hashes["also"]
    [link] = asked.ok("POST", "/v1/links", {
        **NEWS, "addresses": people[-1:], "refs": [f"r{count - 1}"]})["links"]
    assert results[-1].keys() >= LINK and results[-1]["headers"] == link["headers"]
    assert results[-1]["return_path"].endswith("@m.example.com")

    assert one_click(pair.node, results[-1]["url"].rpartition("/")[2]).status == 200
    assert [result["decision"] for result in voter.prepare([people[0], people[-1]])] == [
        "allow", "deny"]
    eventually(lambda: voter.marks(people[-1])[0].get("ref") == f"r{count - 1}", "the external ID")


def test_a_tag_counts_allows_and_clicks(pair):
    api = Api(pair.node)
    results = api.prepare([address(), address(), "a@blocked.example", ""], tag="spring")
    one_click(pair.node, results[0]["url"].rpartition("/")[2])
    assert api.compact([address(), "a@blocked.example"], "&tag=spring") == [1, 17]
    eventually(lambda: [(row["allowed"], row["suppressed"]) for row in api.ok(
        "GET", "/v1/counts?by=tag&tag=spring")["counts"]] == [(3, 1)], "the counts")


def test_the_response_names_the_class_and_can_be_signed(api):
    reader = address()
    api.suppress(reader, stream="*")
    for stream, decision in (("marketing", "deny"), ("transactional", "allow")):
        body = api.ok("POST", "/v1/prepare?signed", {"stream": stream, "addresses": [reader]})
        assert (body["class"], body["results"][0]["decision"]) == (stream, decision)
        assert said(body["statement"])["results"][0]["decision"] == decision
        assert "return_path" not in body["results"][0], "this cluster has no mail domain"


def test_prepare_needs_both_scopes(pair):
    body = {**NEWS, "addresses": [address()]}
    for scope, lacking in (("check", "link"), ("link", "check")):
        api = Api(pair.node, pair.add_key(scope))
        refused = problem(api.send("POST", "/v1/prepare", body), 403)
        assert f"`{lacking}`" in refused["detail"] and "--scopes check,link" in refused["detail"]
    Api(pair.node, pair.add_key("check", "link")).ok("POST", "/v1/prepare", body)


@pytest.mark.parametrize(("change", "status"), [
    ({"topic": "nwes"}, 404), ({"stream": "marketnig"}, 404), ({"topic": None, "topics": "x"}, 400),
    ({"addresses": []}, 400), ({"addresses": ["a@b.org"] * 10_001}, 400),
    ({"addresses": [None]}, 400), ({"refs": []}, 400), ({"refs": ["a@b.org"]}, 400)])
def test_a_wrong_request_is_refused(api, change, status):
    problem(api.send("POST", "/v1/prepare", {**NEWS, "addresses": [address()], **change}), status)


def test_a_node_without_a_lease_allows_nobody(fresh):
    """It makes no link, and still denies."""
    three = fresh("--staleness-bound", "5s", nodes=3)
    api, people = Api(three.node), [address(), address()]
    api.suppress(people[1])
    for node in three.nodes[1:]:
        node.kill()
    eventually(lambda: api.decision(people[0]) == "unknown", "the end of the lease")
    for times in (1, 300):
        assert [result["decision"] for result in api.prepare(people * times)] == [
            "unknown", "deny"] * times
        assert api.compact(people * times) == [0, 11] * times


def test_a_cache_node_without_upstream_allows_nobody(pair):
    cache = Api(pair.caches[0])
    pair.node.pause()
    try:
        assert [result["decision"] for result in cache.prepare([address()])] == ["unknown"]
        assert cache.compact([address(), "nobody"]) == [0, 2]
    finally:
        pair.node.signal(signal.SIGCONT)
    decided(cache, [address()])


@pytest.mark.parametrize("kind", ["nodes", "caches"])
def test_each_byte_says_why(pair, kind):
    people = {reason: address() for reason in REASONS}
    for reason, reader in people.items():
        Api(pair.node).suppress(reader, reason=reason)
    asked = [address(), "nobody", *people.values(), "b@blocked.example"]
    eventually(lambda: Api(getattr(pair, kind)[0]).compact(asked) == [1, 2, *REASONS.values(), 17],
               "the byte of each reason")


def test_the_largest_batch_keeps_its_order(api):
    """Long and international addresses are hashed by other code than the usual ones."""
    people = [address() for _ in range(10_000)]
    people[511], people[513] = address("x" * 40), f"Zoë.{address()}"
    stopped = [0, 511, 512, 513, 9_999]
    for place in stopped:
        api.suppress(people[place].upper())
    people[5], people[1_024] = "", "nobody"
    expected = [11 if n in stopped else 2 if n in (5, 1_024) else 1 for n in range(10_000)]
    assert api.compact(people) == expected
    assert [result["decision"] == "allow" for result in api.prepare(people)] == [
        byte == 1 for byte in expected]


def test_lines_as_people_bring_them(api):
    gone, other = address(), address()
    api.suppress(gone)
    for body, expected in (
            (f"{gone}\r\n{other}\r\n", [11, 1]), (f"{other}\n{gone}", [1, 11]),
            (f"\ufeff{gone}\n", [11]), ("\n", [2]), (f"\n\n <{gone}> \n\n", [2, 2, 11, 2])):
        answer = api.send("POST", PATH, body.encode(), {"Accept": BYTES}, "text/plain")
        assert list(answer.body) == expected, body
    assert answer.header("quell-node") == api.node.name
    assert re.fullmatch(r"\d+", answer.header("quell-staleness-ms"))


def test_errors_are_problem_documents(api):
    for path, body, status in (
            (PATH, "", 400), (PATH, "\n" * 10_001, 400), (PATH, "\n" * 4_000_000, 400),
            (PATH + "&signed", "a@b.org", 400), (PATH + "x", "a@b.org", 404)):
        problem(api.send("POST", path, body, {"Accept": BYTES}, "text/plain"), status)


@pytest.mark.parametrize(("accept", "expected"), [
    (BYTES, BYTES), ("Application/Octet-Stream, */*;q=0.1", BYTES),
    (f"application/json; q=0.5, {BYTES}", BYTES), ("*/*", "application/json"),
    (f"{BYTES}, application/json", "application/json"), (f"{BYTES};q=0", "application/json")])
def test_json_stays_the_default(api, accept, expected):
    answer = api.send("POST", "/v1/check", {**NEWS, "addresses": ["a@b.c"]}, {"Accept": accept})
    assert (answer.status, answer.media_type) == (200, expected)
