"""Cache nodes decide batches of new recipients by scans (Docs/operating/autoscaling.md)."""

import concurrent.futures
import signal

import pytest
import redis

from api import Api
from check_functions import check_function
from cluster import Cluster, address, eventually, quell
from fn import deploy

SET = "marketing:news"
SCANNED = "quell_cache_scanned_total"


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    """A full node and its cache node."""
    directory = tmp_path_factory.mktemp("scans") / "dev"
    with Cluster(directory, "--worker-threads", "1", caches=1) as cluster:
        yield cluster.node, cluster.caches[0]


def client(node):
    """redis-py, unmodified."""
    host, port = node.resp.split(":")
    return redis.Redis(host, int(port), username="demo", password=node.cluster.api_key)


def run(node, *words):
    """A command against the node's cluster, which must succeed."""
    done = quell(*words, "--cluster", node.cluster.file)
    assert done.returncode == 0, done


def decided(node, readers, **scope):
    """The results of a batch. On a busy machine an upstream node can be 0.5 s late."""
    def ask():
        results = Api(node).check_many(readers, **scope)
        return all(one["decision"] != "unknown" for one in results) and results
    return eventually(ask, f"a whole answer of {node.name}")


def members(node, readers):
    """The same by SMISMEMBER."""
    def ask():
        try:
            return asker.smismember(SET, readers)
        except redis.ResponseError as error:
            assert "STALE" in str(error), error
            return None
    with client(node) as asker:
        return eventually(ask, "an answer over RESP")


def strangers(count):
    """Addresses that nobody has checked."""
    unique = address()
    return [f"{n}.{unique}" for n in range(count)]


def test_a_scan_answers_as_a_full_node_and_stores_nothing(pair):
    """Decisions, reasons and times in their order, across pieces and messages."""
    full, cache = pair
    readers = strangers(4_500)
    for n, reason in enumerate(("unsubscribe", "complaint", "hard_bounce", "manual") * 3):
        Api(full).suppress(readers[n * 409], reason=reason, topic="news" if n % 2 else "*")
    readers[2_048], readers[17] = "not an address", readers[0]
    truth = decided(full, readers)
    assert sum(one["decision"] == "deny" for one in truth) == 14
    before = cache.metric(SCANNED)
    assert decided(cache, readers) == truth
    assert members(cache, readers) == [int(one["decision"] == "deny") for one in truth]
    assert cache.metric(SCANNED) - before >= 2 * (len(readers) - 1)
    assert cache.metric("quell_cache_people_count") == 0


def test_streams_and_topics_in_one_command(pair):
    """Each key of an MGET is decided for its own mail."""
    full, cache = pair
    readers = strangers(12)
    Api(full).suppress(readers[0])
    Api(full).suppress(readers[1], stream="*", topic="*", reason="hard_bounce")
    places = (SET, "marketing:offers", "transactional:receipts", "marketing:*")
    keys = [f"allow:{place}:{reader}" for reader in readers for place in places]
    with client(full) as direct, client(cache) as asker:
        truth = direct.mget(keys)
        assert truth[:8] == [None, b"1", b"1", None] + [None] * 4
        assert eventually(lambda: any(said := asker.mget(keys)) and said, "an allow") == truth


def test_prepare_and_the_compact_answer_are_scanned(pair):
    """Links are made over several turns, for the verdicts of one scan."""
    full, cache = pair
    readers, api = strangers(700), Api(cache)
    Api(full).suppress(readers[600])
    before = cache.metric(SCANNED)

    def prepared():
        body = {"stream": "marketing", "topic": "news", "addresses": readers}
        results = api.ok("POST", "/v1/prepare", body)["results"]
        return all(one["decision"] != "unknown" for one in results) and results

    def compact():
        headers = {"Accept": "application/octet-stream"}
        body = api.send("POST", "/v1/check?stream=marketing&topic=news",
                        "\n".join(readers).encode(), headers, media_type="text/plain").body
        return 0 not in body and body
    results = eventually(prepared, "prepared messages")
    assert [one["address"] for one in results] == readers
    assert [n for n, one in enumerate(results) if "url" not in one] == [600]
    codes = eventually(compact, "a compact answer")
    assert len(codes) == 700 and [n for n, code in enumerate(codes) if code != 1] == [600]
    assert cache.metric(SCANNED) - before >= 1_400


def test_concurrent_scans_get_their_own_verdicts(pair):
    """Requests share messages, and none gets another's answers."""
    full, cache = pair
    lists = [strangers(300 + n) for n in range(8)]
    for n, readers in enumerate(lists):
        Api(full).suppress(readers[n * 31])
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        said = list(pool.map(lambda readers: members(cache, readers), lists))
    assert said == [[int(at == n * 31) for at in range(300 + n)] for n in range(8)]


def test_repeated_batches_become_hits(pair):
    """And such an entry still hears of an opt-out."""
    full, cache = pair
    readers = strangers(20)
    hits = cache.metric("quell_cache_hits_total")

    def is_hit():
        for _ in range(6):
            assert members(cache, readers) == [0] * 20
        return cache.metric("quell_cache_hits_total") >= hits + 20
    eventually(is_hit, "hits", every=0.01)
    Api(full).suppress(readers[3])
    eventually(lambda: members(cache, readers)[3] == 1, "the denial")


def test_an_opt_out_taken_there_and_its_consent(pair):
    """The node remembers its opt-outs, which must not outweigh a later consent in a batch."""
    full, cache = pair
    reader = address()
    Api(cache).suppress(reader)
    assert members(cache, [reader, *strangers(20)]) == [1] + [0] * 20
    assert Api(full).consent(reader, Api(full).ids(reader)).status == 200
    eventually(lambda: members(cache, [reader, *strangers(20)]) == [0] * 21, "the consent")


def test_without_an_upstream_node_a_scan_allows_nobody(pair):
    """`unknown` over HTTP and -STALE over RESP, and answers again afterwards."""
    full, cache = pair
    full.pause()
    try:
        assert {one["decision"] for one in Api(cache).check_many(strangers(50))} == {"unknown"}
        with client(cache) as asker, pytest.raises(redis.ResponseError, match="STALE"):
            asker.smismember(SET, strangers(50))
    finally:
        full.signal(signal.SIGCONT)
    assert members(cache, strangers(50)) == [0] * 50


def test_domain_rules_and_exceptions(pair):
    """The upstream node applies both."""
    full, cache = pair
    run(full, "tenant", "domain-rules", "demo", "on")
    run(full, "suppress", "--domain", "blocked.example", "--stream", "*")
    api, reader = Api(full), address()
    api.suppress(reader, topic="*")
    state = api.ok("GET", f"/v1/preferences?stream=marketing&address={reader}")
    api.ok("PUT", "/v1/preferences", {
        "address": reader, "stream": "marketing", "version": state["version"],
        "topics": {"offers": True}, "evidence": {"method": "test"}})
    for topic, expected in (("news", "deny"), ("offers", "allow")):
        readers = [reader, f"{topic}@blocked.example", *strangers(20)]
        truth = decided(full, readers, topic=topic)
        assert [one["decision"] for one in truth[:3]] == [expected, "deny", "allow"]
        before = cache.metric(SCANNED)
        assert decided(cache, readers, topic=topic) == truth
        assert cache.metric(SCANNED) > before
    assert members(cache, ["resp@blocked.example", *strangers(20)]) == [1] + [0] * 20
    # Single checks are looked up, and the later ones are hits on two entries.
    hits = cache.metric("quell_cache_hits_total")

    def are_hits():
        assert Api(cache).decision("one@blocked.example") != "allow"
        return cache.metric("quell_cache_hits_total") >= hits + 3
    eventually(are_hits, "hits", every=0.01)


def test_concurrent_single_misses_answer_as_a_full_node(pair):
    """Each gets the verdict of its own address and domain; without an upstream node, `unknown`."""
    full, cache = pair
    run(full, "tenant", "domain-rules", "demo", "on")
    run(full, "suppress", "--domain", "single.example", "--stream", "*")
    readers = [*strangers(30), "a@single.example", "b@single.example"]
    for reader in readers[:30:3]:
        Api(full).suppress(reader)

    def single(reader):
        return eventually(
            lambda: (one := Api(cache).check(reader))["decision"] != "unknown" and one, "a verdict")
    eventually(lambda: Api(cache).decision("first@single.example") == "deny", "the domain rule")
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert list(pool.map(single, readers)) == decided(full, readers)
    full.pause()
    try:
        assert Api(cache).decision(address()) == "unknown"
    finally:
        full.signal(signal.SIGCONT)
    assert single(address())["decision"] == "allow"


def test_a_deployed_check_sees_scanned_recipients(pair, tmp_path):
    """It runs on the cache node, after the verdicts have arrived."""
    full, cache = pair
    deploy(full.cluster, check_function(tmp_path, "        _ = item\n        return .deny"))
    try:
        eventually(lambda: Api(cache).decision(address()) == "deny", "the function")
        assert {one["decision"] for one in decided(cache, strangers(600))} == {"deny"}
        assert members(cache, strangers(20)) == [1] * 20
    finally:
        run(full, "fn", "rm", "check")
