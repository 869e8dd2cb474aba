"""Functions/cap, deployed: at most three messages to a person in 24 hours, whoever asks where.

Names of messages are this test's own; RESP has no room for one, and there each question counts.
"""

import contextlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import urlencode

import pytest
import redis

from api import Api
from cluster import Cluster, address, call, eventually, quell, split
from fn import LATER, deploy, drop_expected, edit, fn, shipped
from statements import said as stated

pytestmark = pytest.mark.slow
THREADS = {"state", "state-disk", "state-remove"}


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three nodes that count."""
    folder = tmp_path_factory.mktemp("cap")
    with Cluster(folder / "dev", nodes=3) as cluster:
        deploy(cluster, shipped("cap", folder))
        for node in cluster.nodes:
            eventually(lambda node=node: allows(node, address()), f"{node.name} counts")
        all_keep(cluster, 3)
        yield cluster


def decision(node, person, message=None, stream="marketing", topic="news"):
    """What one question is answered."""
    query = {"stream": stream, "topic": topic, "address": person}
    if message is not None:
        query["message"] = message
    answer = call(node.http, "GET", f"/v1/check?{urlencode(query)}",
                  headers={"Authorization": f"Bearer {node.cluster.api_key}"})
    assert answer.status == 200, answer
    return answer.json()["results"][0]["decision"]


def allows(node, person, message=None, **place):
    """Whether it is allow; unknown would be a fault of the test's cluster."""
    said = decision(node, person, message, **place)
    assert said in ("allow", "deny"), said
    return said == "allow"


def kept(node, what="records"):
    """What a node says of the state that it keeps."""
    return node.metric(f"quell_function_kept_{what}")


def all_keep(cluster, count):
    """Waits until every node has so many: asking it would be a question that counts."""
    eventually(lambda: {kept(node) for node in cluster.nodes} == {count}, f"{count} everywhere")


def all_have_written(cluster, count):
    """The same, and on every disk. Both figures are of one moment, so the order matters."""
    all_keep(cluster, count)
    eventually(lambda: not any(kept(node, "unwritten_records") for node in cluster.nodes),
               "written")


def threads(node):
    """Names of a node's threads."""
    names = set()
    for name in Path(f"/proc/{node.pid}/task").glob("*/comm"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has ended meanwhile
            names.add(name.read_text().strip())
    return names


def test_three_a_day_when_questions_are_apart(three):
    """Each node knows what the others allowed, 0.3 s later at most: 3 in all."""
    person, allowed = address(), 0
    for count in range(9):
        node = three.nodes[count % 3]
        allowed += allows(node, person, f"m{count}")
        if count < 3:
            # A node that knows of the message says yes without counting it.
            for other in three.nodes:
                eventually(lambda other=other, count=count: allows(other, person, f"m{count}"),
                           "the others know")
    assert allowed == 3
    assert [allows(node, person, "m0") for node in three.nodes] == [True] * 3
    assert [allows(node, person, "m8") for node in three.nodes] == [False] * 3


def test_fifty_at_once_are_at_most_three_a_node(three):
    """The bound of the docs: cap x nodes, whatever comes at one moment."""
    person = address()
    with ThreadPoolExecutor(50) as pool:
        said = list(pool.map(
            lambda count: allows(three.nodes[count % 3], person, f"m{count}"), range(50)))
    assert 3 <= said.count(True) <= 9, said
    print("50 at once on three nodes, allowed:", said.count(True))


@pytest.mark.parametrize("count", [2, 600])
def test_prepare_makes_no_link_beyond_the_cap(three, count):
    """Nor does the compact check allow; the last recipient has had two messages before."""
    api, people = Api(three.node), [address() for _ in range(count)]
    assert allows(three.node, people[-1]) and allows(three.node, people[-1])
    for message, last in (("third", "allow"), ("third", "allow"), ("fourth", "deny")):
        said = [result["decision"] for result in api.prepare(people, message=message)]
        assert said == ["allow"] * (count - 1) + [last]
    assert api.compact(people, "&message=fourth") == [1] * (count - 1) + [3]


def test_without_a_name_each_question_counts(three):
    """GET without `message`, with an empty one, and RESP."""
    for ask in (lambda person: allows(three.node, person),
                lambda person: allows(three.node, person, "")):
        person = address()
        assert [ask(person) for _ in range(5)] == [True] * 3 + [False] * 2
    person = address()
    host, port = split(three.node.resp)
    with redis.Redis(host, port, password=three.api_key) as client:
        said = [client.get(f"allow:marketing:news:{person}") for _ in range(5)]
        assert said == [b"1"] * 3 + [None] * 2
        assert client.sismember("marketing:news", person) == 1
        # What follows in the same write waits, and comes in order.
        pipeline, other = client.pipeline(transaction=False), address()
        for _ in range(4):
            pipeline.get(f"allow:marketing:news:{other}")
        pipeline.ping()
        assert pipeline.execute() == [b"1"] * 3 + [None, True]


def test_a_refused_command_counts_nothing(three):
    """MGET with a good key before a bad one."""
    key = f"allow:marketing:news:{address()}"
    with redis.Redis(*split(three.node.resp), password=three.api_key) as client:
        for _ in range(3):
            with pytest.raises(redis.ResponseError):
                client.mget(key, "nonsense")
        assert client.get(key) == b"1"


def test_what_cannot_be_counted_waits(fresh, tmp_path):
    """Above a tenant's rate a message is put off, and not dropped like one above its cap. A cap
    without `state` that no fixture meets is named in the log.
    """
    cluster, folder = fresh(), shipped("cap", tmp_path)
    deploy(cluster, folder)
    api = Api(cluster.node)
    eventually(lambda: allows(cluster.node, address()), "it counts")

    def denied():
        tag = address()
        results = api.check_many([f"{n}.{tag}" for n in range(30_000)])
        return [result for result in results if result["decision"] == "deny"]

    denials = eventually(denied, "too many at once", every=0.01)
    assert all("not_before" in result for result in denials)
    edit(folder, "Sources/Cap.swift", "item.streamClass == .marketing", LATER)
    edit(folder, "function.yaml", "state:\n  lifetime: 24h ", "# ")
    drop_expected(folder, "marketing")
    deploy(cluster, folder, "--no-compare")
    assert "not_before" in api.check(address())
    assert "unless function.yaml has `state" in fn(cluster, "logs", "cap")


def test_only_what_would_be_allowed_counts(three):
    """Receipts are free, and a message that marks stop is not one of the three."""
    person = address()
    assert all(allows(three.node, person, stream="transactional", topic="receipts")
               for _ in range(5))
    Api(three.node).suppress(person, "marketing", "offers")
    assert not any(allows(three.node, person, topic="offers") for _ in range(5))
    assert [allows(three.node, person) for _ in range(4)] == [True] * 3 + [False]


def test_long_batches_count_as_single_questions_do(three):
    """1,500 people in one question, more than a turn answers; the same message again is free."""
    people = [address() for _ in range(1_500)]
    body = {"stream": "marketing", "topic": "news", "addresses": people}
    api = Api(three.node)

    def allowed(**more):
        rows = api.ok("POST", "/v1/check", {**body, **more})["results"]
        return [row["decision"] for row in rows].count("allow")

    assert [allowed(message="a"), allowed(message="a"), allowed(), allowed()] == [1_500] * 4
    assert allowed() == 0
    assert allowed(message="a") == 1_500


def test_counts_outlive_a_node(three):
    """A node that is killed, or loses its file, asks the others before it counts again."""
    person, node = address(), three.nodes[2]
    eventually(lambda: len({kept(each) for each in three.nodes}) == 1, "all know the same")
    before = kept(node)
    assert [allows(node, person, f"m{count}") for count in range(3)] == [True] * 3
    all_keep(three, before + 3)
    for loses in (False, True):
        node.kill()
        if loses:
            (node.data / "handlers.mdb").unlink()
        node.run()
        eventually(lambda: decision(node, person, "m0") == "allow", "it knows again")
        assert decision(node, person, "m9") == "deny"


def test_an_erasure_takes_the_counts(three):
    """From memory and file, also of a node that was off; a signed check counts as any does."""
    person, away = address(), three.nodes[2]
    eventually(lambda: len({kept(each) for each in three.nodes}) == 1, "all know the same")
    before = kept(three.node)
    answer = Api(three.node).ok("GET", f"/v1/check?stream=marketing&address={person}&signed")
    assert stated(answer["statement"])["results"][0]["decision"] == "allow"
    all_have_written(three, before + 1)
    away.stop()
    Api(three.node).suppress(person, "*", "*", "erasure")
    away.run()
    all_keep(three, before)
    digest = bytes.fromhex(
        Api(three.node).ok("POST", "/v1/people", {"addresses": [person]})["people"][0])
    away.stop()
    assert quell("scrub", "--data", away.data).returncode == 0
    assert digest not in (away.data / "handlers.mdb").read_bytes()
    away.run()
    all_keep(three, before)


def test_counts_outlive_all_nodes(three):
    """All are killed at once: what is a second old is on their disks."""
    person = address()
    eventually(lambda: len({kept(each) for each in three.nodes}) == 1, "all know the same")
    before = kept(three.node)
    assert [allows(three.node, person, f"m{count}") for count in range(2)] == [True] * 2
    all_have_written(three, before + 2)
    for node in three.nodes:
        node.kill()
    for node in three.nodes:
        node.run(wait=False)
    for node in three.nodes:
        node.wait_ready()
        eventually(lambda node=node: decision(node, person, "m0") == "allow", "it knows again")
    assert [allows(three.nodes[1], person, f"m{count}") for count in range(2, 5)] == [
        True, False, False]


def test_a_cap_and_a_time_in_one_function(tmp_path):
    """`.atMost` and `.notBefore` side by side, in one answer: neither is taken for the other."""
    folder = shipped("cap", tmp_path)
    edit(folder, "Sources/Cap.swift", ".atMost(3) : .allow",
         ".atMost(1) : .notBefore(4_000_000_000_000)")
    drop_expected(folder, "marketing")
    with Cluster(tmp_path / "dev", "--worker-threads", "1") as cluster:
        deploy(cluster, folder)
        node, person = cluster.node, address()
        eventually(lambda: allows(node, address()), "it counts")
        for _ in range(2):
            answer = Api(node).ok("POST", "/v1/check", {
                "stream": "transactional", "topic": "receipts", "addresses": [person]})
            assert answer["results"][0]["decision"] == "deny"
            assert answer["results"][0]["not_before"] == "2096-10-02T07:06:40.000Z"
        assert [allows(node, person) for _ in range(3)] == [True, False, False]
        host, port = split(node.resp)
        with redis.Redis(host, port, password=cluster.api_key) as client:
            person = address()
            asked = [f"after:{place}:{person}"
                     for place in ("marketing:news", "transactional:receipts")]
            assert client.mget(asked) == [b"0", b"4000000000"]
            assert client.mget(asked) == [None, b"4000000000"]


def test_a_name_may_be_a_number(three):
    """In JSON `7` is `"7"`; what is no name at all is passed over, and the question counts."""
    def said(message, person):
        body = {"stream": "marketing", "topic": "news", "addresses": [person], "message": message}
        return Api(three.node).ok("POST", "/v1/check", body)["results"][0]["decision"]

    person = address()
    assert [said(name, person) for name in (7, "7", 7, 7, 8)] == ["allow"] * 5
    for odd in ({"id": 7}, [7], True, None):
        person = address()
        assert [said(odd, person) for _ in range(4)] == ["allow"] * 3 + ["deny"]


def test_a_node_that_cannot_count_yet_says_nothing(tmp_path):
    """It has a file and lacks the function: a neighbour without a file waits until it has both."""
    with Cluster(tmp_path / "dev", "--worker-threads", "1", nodes=2) as cluster:
        deploy(cluster, shipped("cap", tmp_path))
        young, lacking = cluster.nodes
        eventually(lambda: allows(young, address()), "it counts")
        person = address()
        assert [allows(young, person, f"m{count}") for count in range(3)] == [True] * 3
        all_have_written(cluster, 4)
        for node in cluster.nodes:
            node.kill()
        (young.data / "handlers.mdb").unlink()
        for file in (lacking.data / "functions").glob("*.qfn"):
            file.unlink()
        for node in cluster.nodes:
            node.run(wait=False)
        for node in cluster.nodes:
            node.wait_ready()
        said = []
        eventually(lambda: said.append(decision(young, person, f"n{len(said)}"))
                   or decision(young, person, "m0") == "allow", "it knows again", every=0.01)
        # How many records each has: 0 would be a file that was removed.
        assert "allow" not in said, (said, kept(young), kept(lacking))


def test_nothing_is_there_while_nobody_counts(tmp_path):
    """No file, thread or frame before the first such function, nor after the last."""
    with Cluster(tmp_path / "dev", "--worker-threads", "1", nodes=3) as cluster:
        node = cluster.node

        def are_there():
            return {((each.data / "handlers.mdb").exists(), bool(THREADS & threads(each)))
                    for each in cluster.nodes}

        def sent():
            return [kept(each, "sent_bytes_total") for each in cluster.nodes]

        def work():
            for _ in range(20):
                Api(node).suppress(address())
            cluster.settle()

        work()
        assert are_there() == {(False, False)} and sent() == [0, 0, 0]
        folder = shipped("cap", tmp_path)
        deploy(cluster, folder)
        eventually(lambda: are_there() == {(True, True)}, "file and threads")
        eventually(lambda: allows(node, address()), "it counts")
        eventually(lambda: all(sent()), "frames")
        # The same function without a cap, twice: the version before may still be gone back to.
        edit(folder, "Sources/Cap.swift", ".atMost(3)", ".deny")
        edit(folder, "function.yaml", "state:\n  lifetime: 24h ", "# ")
        drop_expected(folder, "marketing")
        deploy(cluster, folder, "--no-compare")
        edit(folder, "function.yaml", "version: 1.1.0", "version: 1.1.1")
        deploy(cluster, folder)
        eventually(lambda: are_there() == {(False, False)}, "neither")
        before = sent()
        work()
        assert sent() == before
        assert {kept(each, "bytes") for each in cluster.nodes} == {0}


def test_a_manifest_says_for_how_long(tmp_path):
    """`state` has a lifetime of a minute to 35 days, and belongs to kind check."""
    folder = shipped("cap", tmp_path)
    last = "lifetime: 24h"
    for text in ("24", "0h", "36d", "day"):
        edit(folder, "function.yaml", last, f"lifetime: {text}")
        last = f"lifetime: {text}"
        words = fn(None, "build", str(folder), code=78)
        assert "state.lifetime" in words and "from 1m to 35d" in words, words
