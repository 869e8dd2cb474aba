"""Cache nodes answer like the others, and lose no write (Docs/operating/autoscaling.md)."""

import concurrent.futures
import contextlib
import json
import shutil
import signal
import threading
import time

import pytest
import redis

from api import Api, Page, one_click, problem, submit, visit
from check_functions import check_function
from cluster import Cluster, address, call, eventually, outlast, quell
from fn import deploy, greet, greets
from joining import joiner
from relay import Wire

BOUND = 5
SET = "marketing:news"


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three voters and two cache nodes of this file's own."""
    flags = ("--worker-threads", "2", "--staleness-bound", f"{BOUND}s")
    directory = tmp_path_factory.mktemp("caches") / "dev"
    with Cluster(directory, *flags, nodes=3, caches=2) as cluster:
        yield cluster


def client(node):
    """redis-py, unmodified."""
    host, port = node.resp.split(":")
    return redis.Redis(host, int(port), username="demo", password=node.cluster.api_key)


def known(api, readers):
    """The first allow or deny about each: a holder that is 0.5 s late makes a passing `unknown`."""
    said = {}

    def is_whole():
        left = [reader for reader in readers if reader not in said]
        for reader, result in zip(left, api.check_many(left)):
            if result["decision"] != "unknown":
                said[reader] = result["decision"]
        return len(said) == len(readers)

    eventually(is_whole, f"answers of {api.node.name}")
    return [said[reader] for reader in readers]


def vouched(api, reader, topic="news"):
    """The same by GET: the first whole answer that is not `unknown`."""
    def ask():
        body = api.ok("GET", f"/v1/check?stream=marketing&topic={topic}&address={reader}")
        return body["results"][0]["decision"] != "unknown" and body
    return eventually(ask, f"an answer of {api.node.name}")


def decided(api, reader, **scope):
    """The decision of that answer."""
    return vouched(api, reader, **scope)["results"][0]["decision"]


def member(asker, reader):
    """The same by SISMEMBER: the first answer that is not STALE."""
    def ask():
        try:
            return [asker.sismember(SET, reader)]
        except redis.ResponseError as error:
            assert "STALE" in str(error), error
            return None
    return eventually(ask, "an answer over RESP")[0]


@contextlib.contextmanager
def paused(*nodes):
    """These processes stand still for the length of a block."""
    for node in nodes:
        node.pause()
    try:
        yield
    finally:
        for node in nodes:
            node.signal(signal.SIGCONT)


def test_shape(three):
    """`quell dev --caches 2` starts c1 and c2 behind the others; they are no members."""
    assert [node.name for node in three.caches] == ["c1", "c2"]
    for node in three.caches:
        assert node.entry["holds"] == "cache"
        eventually(lambda: len(node.status()["peers"]) == 2 and node.is_ready(), "two holders")
        status = node.status()
        assert (status["holds"], status["role"], status["ready"]) == ("cache", "edge", True)
        assert status["marks"]["count"] == 0 and len(status["peers"]) == 2
    for node in three.nodes:
        eventually(lambda: len(node.status()["peers"]) >= 2, "both other voters")
        status = node.status()
        assert status["holds"] == "all" and len(status["peers"]) == 2
    members = json.loads(quell("members", "--json", "--cluster", three.file).stdout)
    assert {row["name"] for row in members["members"]} == {"n1", "n2", "n3"}
    stopped = quell("status", "--cluster", three.file)
    assert stopped.returncode == 0, stopped


def test_it_finds_the_holder_of_its_zone(three):
    """Also one that stands last in `--join`, as where all nodes have one configuration."""
    peers = [node.entry["peer"] for node in three.nodes]
    node = joiner(three, "near", "z3", *peers, flags=(("--storage-mode", "cache"),))
    eventually(lambda: "n3" in {peer["name"] for peer in node.status()["peers"]}, "n3")
    eventually(lambda: Api(node).decision(address()) == "allow", "an answer")
    assert node.stop() == 0


def test_checks(three):
    """HTTP and RESP, single and in bulk: what a node that holds all would say, with its age."""
    voter, readers = Api(three.nodes[2]), [address() for _ in range(1_500)]
    for reader in readers[::100]:
        voter.suppress(reader)
    truth = [result["decision"] for result in voter.check_many(readers)]
    for holder in three.nodes[:2]:
        eventually(lambda: known(Api(holder), readers) == truth, f"the opt-outs at {holder.name}")
    for node in three.caches:
        api = Api(node)
        assert known(api, readers) == truth
        assert api.decision("nobody") == "deny"
        body = vouched(api, readers[1])
        assert body["node"] == node.name and 0 <= body["staleness_ms"] < BOUND * 1_000
        with client(node) as asker:
            assert member(asker, readers[0]) == 1 and member(asker, readers[1]) == 0
            fresh = address()
            keys = f"allow:{SET}:{fresh}", f"allow:{SET}:{readers[0]}"
            said = eventually(lambda: any(found := asker.mget(*keys)) and found, "an allow")
            assert said == [b"1", None]


def test_an_allow_turns_to_deny_at_once(three):
    """Opted out at a voter: a cache node that has just allowed is told, and need not ask again."""
    node, asked_again = three.caches[0], 0
    with client(node) as asker:
        for n in range(100):
            reader = address()
            assert member(asker, reader) == 0
            misses = node.metric("quell_cache_misses_total")
            Api(three.nodes[n % 3]).suppress(reader)
            eventually(lambda: member(asker, reader) == 1, "a denial", every=0)
            asked_again += node.metric("quell_cache_misses_total") > misses
    # Without news every entry would have to expire; on a machine that stalls, some do.
    assert asked_again < 50


def test_opt_outs_taken_there(three):
    """On a majority before yes, denied there at once, and everywhere; RESP, API, link and form."""
    for node in three.caches:
        api = Api(node)
        readers = [address() for _ in range(4)]
        assert decided(api, readers[0]) == "allow"
        answer = one_click(node, api.token(readers[0]))
        assert answer.status == 200 and answer.header("quell-durability") == "quorum", answer
        assert api.suppress(readers[1])["durability"] == "quorum"
        with client(node) as asker:
            assert asker.sadd(SET, *readers[2:]) == 2
        assert {result["decision"] for result in api.check_many(readers)} == {"deny"}
        for voter in three.nodes:
            eventually(
                lambda: {result["decision"] for result in Api(voter).check_many(readers)}
                == {"deny"}, "a denial on every voter")
        mark = Api(three.nodes[0]).marks(readers[1])[0]
        assert Api(three.nodes[0]).consent(readers[1], mark["ids"]).status == 200
        eventually(lambda: api.decision(readers[1]) == "allow", "the consent")


def test_a_repeat_is_one_write(three):
    """An `Idempotency-Key` comes to the holder that knows it."""
    api, reader = Api(three.caches[0]), address()
    first = [api.suppress(reader, request_id="one")["id"] for _ in range(3)]
    assert len(eventually(lambda: Api(three.nodes[0]).ids(reader), "the mark")) == 1, first
    other = {"address": address(), "stream": "marketing", "topic": "news"}
    refused = api.send("POST", "/v1/suppressions", other, {"Idempotency-Key": "one"})
    problem(refused, 422)


def test_the_page_takes_back_its_own_click(three):
    """The undo of a page that a cache node gave, asked there too."""
    node, reader = three.caches[0], address()
    token = Api(node).token(reader)
    page = Page(visit(node, "GET", token).text)
    done = submit(node, page.form(), f"/u/{token}")
    assert done.status == 200 and Api(node).decision(reader) == "deny", done
    undone = submit(node, Page(done.text).form("undo"), f"/u/{token}")
    assert undone.status == 200, undone
    eventually(lambda: Api(node).decision(reader) == "allow", "the undo")


def test_a_list(three):
    """A list that is sent to a cache node is on all voters when it says so."""
    readers = [address() for _ in range(3_000)]
    one_click(three.nodes[0], Api(three.nodes[0]).token(readers[0], topic="*"))
    for voter in three.nodes[1:]:
        eventually(lambda: Api(voter).decision(readers[0]) == "deny", "the click on every voter")
    body = "\n".join(["email", *readers]).encode()
    api = Api(three.caches[1])
    path = "/v1/import?stream=marketing&reason=unsubscribe"
    answer = api.ok("POST", path, body, media_type="text/csv")
    assert answer["accepted"] == len(readers), answer
    assert {result["decision"] for result in api.check_many(readers)} == {"deny"}
    for voter in three.nodes:
        eventually(
            lambda: {result["decision"] for result in Api(voter).check_many(readers)} == {"deny"},
            "the list on every voter")
    # Rows that end stand beside others in one part.
    mixed = "\n".join(["email,reason", f"{readers[0]},unsubscribe", f"{address()},unsubscribe",
                       f"{address()},soft_bounce", f"{address()},pause"])
    answer = api.ok(
        "POST", "/v1/import?stream=marketing", mixed.encode(), media_type="text/csv")
    assert answer["accepted"] == 4, answer
    assert all(node.is_ready() for node in three.nodes)
    # The click that was there before is still the one that counts.
    marks = Api(three.nodes[0]).marks(readers[0])
    assert [mark["source"] for mark in marks] == ["one-click"], marks


def test_nodes_come_and_go_under_load(three):
    """SIGTERM ends a cache node without a failed request: what it has taken, it answers."""
    first = three.nodes[0].entry["peer"]
    # One click waits in one of two loops, and the other one ends before it is answered.
    for n, count in enumerate((1, 1, 8, 8)):
        node = joiner(three, f"c2{n}", "z1", first, flags=(("--storage-mode", "cache"),))
        results, threads = [], []

        def click(token, node=node, results=results):
            barrier.wait()
            results.append(one_click(node, token).status)
        barrier = threading.Barrier(count + 1)
        tokens = [Api(three.nodes[1]).token(address()) for _ in range(count)]
        threads = [threading.Thread(target=click, args=[token]) for token in tokens]
        for thread in threads:
            thread.start()
        # Any voter may be its upstream node. With all frozen, every click waits in the node.
        with paused(three.nodes[0]), paused(three.nodes[1]), paused(three.nodes[2]):
            barrier.wait()
            eventually(lambda: node.status()["owed"] == count, "all clicks in the node", every=0.01)
            node.signal(signal.SIGTERM)
            time.sleep(0.2)
        for thread in threads:
            thread.join()
        assert node.reap() == 0 and results == [200] * count, results


def test_a_silent_holder_costs_no_click(three):
    """SIGSTOP of a holder: what it was handed goes to the other one, while the caller waits."""
    node = three.caches[0]
    api = Api(node)
    eventually(lambda: len(node.status()["peers"]) == 2, "two holders")
    names = {peer["name"] for peer in node.status()["peers"]}
    for holder in [one for one in three.nodes if one.name in names]:
        links = [api.token(address()) for _ in range(8)]
        with paused(holder):
            assert [one_click(node, token).status for token in links] == [200] * 8


def test_what_it_cannot_do_is_said(three):
    """Marks are listed, and settings changed, where they are kept."""
    node = three.caches[0]
    api = Api(node)
    for method, path, body in (
            ("GET", "/v1/export", None), ("GET", "/v1/suppressions?address=a@example.org", None),
            ("POST", "/v1/consents", {})):
        assert "Use a node that holds all" in problem(api.send(method, path, body), 503)["detail"]
    both = {"QUELL_URL": f"{node.http},{three.node.http}", "QUELL_API_KEY": three.api_key}
    assert quell("show", address(), env=both).returncode == 0, "the next node is asked"
    headers = {"Authorization": f"Bearer {three.admin_key}", "Content-Type": "application/json"}
    for method, path in (("POST", "/v1/tenants"), ("POST", "/v1/repair"), ("GET", "/v1/voters")):
        refused = call(node.admin, method, path, b"{}" if method == "POST" else None, headers)
        assert "holds all" in problem(refused, 503)["detail"]
        assert refused.json()["code"] == "cache_node"


def test_settings_and_functions_reach_it(three, tmp_path):
    """A topic, a key and a function, deployed at a voter, serve at the cache nodes."""
    done = quell("topic", "add", "caches", "--stream", "marketing", "--cluster", three.file)
    assert done.returncode == 0, done
    for node in three.caches:
        eventually(
            lambda: call(
                node.http, "GET", "/v1/check?stream=marketing&topic=caches&address=a@example.org",
                headers={"Authorization": f"Bearer {three.api_key}"}).status == 200, "the topic")
    deploy(three, greet(tmp_path))
    deny = check_function(tmp_path, "        _ = item\n        return .deny")
    for node in three.caches:
        eventually(lambda: greets(node, "Hello, Ada!\n"), "the function")
        assert decided(Api(node), address()) == "allow"
    deploy(three, deny)
    late = joiner(three, "c9", "z1", three.nodes[0].entry["peer"],
                  flags=(("--storage-mode", "cache"),))
    try:
        # Never an allow without the `check` that is active.
        assert decided(Api(late), address()) == "deny"
        for node in three.caches:
            eventually(lambda: Api(node).decision(address()) == "deny", "the check")
    finally:
        late.stop()
        quell("fn", "rm", "check", "--cluster", three.file)
    for node in three.caches:
        eventually(lambda: Api(node).decision(address()) == "allow", "no check")


def test_people_of_a_large_list_are_denied_at_once(three, tmp_path):
    """While a voter's disk takes it in: no `unknown`, and no allow that a voter would not say."""
    readers = [f"large.{n}@people.example" for n in range(70_000)]
    file = tmp_path / "list.csv"
    file.write_text("\n".join(["email", *readers]), encoding="ascii")
    done = quell("import", file, "--stream", "marketing", "--topic", "news", "--cluster",
                 three.file)
    assert done.returncode == 0, done
    asked = readers[::7] + [address() for _ in range(100)]
    # One voter may be behind the majority, and be the holder that answers.
    for voter in three.nodes:
        eventually(lambda voter=voter: all(
            result["decision"] == "deny" for result in Api(voter).check_many(readers[6::7])), "all")
        voter.status()
    api, began = Api(three.caches[0]), time.monotonic()
    decisions = [result["decision"] for result in api.check_many(asked)]
    if time.monotonic() - began >= 0.5:  # only a scan's timeout may cause an `unknown`
        late = iter(known(api, [one for one, said in zip(asked, decisions) if said == "unknown"]))
        decisions = [next(late) if said == "unknown" else said for said in decisions]
    assert decisions == ["deny"] * 10_000 + ["allow"] * 100


def test_it_begins_with_nothing_and_leaves_without_a_word(three):
    """kill -9, an empty directory, ready within seconds; nobody has to evict anybody."""
    before = {node.status()["node_id"] for node in three.nodes}
    node = three.caches[1]
    for _ in range(3):
        node.kill()
        shutil.rmtree(node.data)
        began = time.monotonic()
        node.run()
        print(f"ready after {time.monotonic() - began:.2f} s")
        assert decided(Api(node), address()) == "allow"
    eventually(lambda: node.status()["format"]["disk"] == node.status()["format"]["runs"],
               "the newest format")
    files = [path for path in node.data.rglob("*") if path.is_file()]
    assert sum(path.stat().st_blocks * 512 for path in files) < 4 << 20, files
    assert node.stop() == 0
    for voter in three.nodes:
        rows = json.loads(quell("members", "--json", "--cluster", three.file).stdout)["members"]
        assert {row["node_id"] for row in rows} == before
        assert len(voter.status()["peers"]) == 2
    node.run()


def test_machines_made_from_one_image(three):
    """Copies of one data directory serve side by side; one of a node that holds all is refused."""
    copies, first = [], three.nodes[0].entry["peer"]
    image = three.caches[0]
    image.stop()
    try:
        for name in ("i1", "i2"):
            shutil.copytree(image.data, three.dir / name)
            copies.append(joiner(three, name, "z1", first, flags=(("--storage-mode", "cache"),)))
        for node in copies:
            eventually(lambda: node.status()["peers"], f"an upstream node of {node.name}")
        assert [decided(Api(node), address()) for node in copies] == ["allow"] * 2
        assert not any(node.status()["cloned"] for node in [*three.nodes, *copies])
    finally:
        for node in copies:
            node.stop()
        image.run()
    voter = three.nodes[2]
    voter.stop()
    flags = (("--storage-mode", "cache"), ("--data", voter.data))
    done = quell(*joiner(three, "i3", "z1", first, flags=flags, run=False).command[1:])
    voter.run()
    assert done.returncode == 78 and "a directory of its own" in done.stderr, done


def test_asleep_for_longer_than_the_bound(three):
    """SIGSTOP past S: what was opted out meanwhile is denied by the first answer after it."""
    node = three.caches[0]
    api = Api(node)
    readers = [address() for _ in range(200)]
    assert set(known(api, readers)) == {"allow"}
    with paused(node):
        for reader in readers:
            Api(three.nodes[0]).suppress(reader)
        outlast(BOUND + 0.5)
    decisions = [result["decision"] for result in api.check_many(readers)]
    assert "allow" not in decisions, decisions
    eventually(lambda: api.decision(readers[0]) == "deny", "a holder again")


def test_without_holders_nobody_is_allowed(three):
    """All holders stand still: `unknown`, not ready, and no opt-out is promised."""
    node = three.caches[0]
    api, reader = Api(node), address()
    assert decided(api, reader) == "allow"
    token = api.token(address())
    with paused(*three.nodes):
        outlast(2.2)
        assert api.decision(reader) == "unknown"
        assert one_click(node, token).status == 503
        eventually(lambda: api.send("GET", "/readyz").status == 503, "not ready")
    eventually(lambda: api.send("GET", "/readyz").status == 200, "ready")
    eventually(lambda: api.decision(reader) == "allow", "an answer")


def test_without_a_majority_a_balancer_sends_clicks_elsewhere(three):
    """A voter would take them as `local`; here they are refused, so it must not say ready."""
    def status():
        return call(three.caches[0].http, "GET", "/readyz?for=unsubscribe").status

    with paused(*three.nodes[1:]):
        eventually(lambda: status() == 503, "not ready for opt-outs")
    eventually(lambda: status() == 200, "ready for them")


def test_holders_that_answer_a_hello_late(three):
    """It has gone on to others meanwhile; it ends with two links, and keeps them."""
    peers = [node.entry["peer"] for node in three.nodes]
    node = joiner(three, "patient", "z1", *peers, flags=(("--storage-mode", "cache"),), run=False)
    with paused(*three.nodes):
        node.run(wait=False)
        outlast(1.7)
    node.wait_ready()

    logs = [None]

    def is_calm():
        logs.append(node.log.read_text())
        return logs[-1] == logs[-2] and len(node.status()["peers"]) == 2

    eventually(is_calm, "no more links that come and go", every=2)
    assert node.stop() == 0


@pytest.mark.parametrize("holds", ["cache", "all"])
def test_another_cluster_key_is_named(three, tmp_path, holds):
    """By the node that gets no link, where its operator looks; so is a misspelled variable."""
    (tmp_path / "other.key").write_text("ab" * 32)
    node = joiner(three, f"lost-{holds}", "z1", three.node.entry["peer"], run=False,
                  flags=(("--storage-mode", holds), ("--cluster-key", tmp_path / "other.key")))
    node.run(env={"QUELL_STALENES_BOUND": "5s"}, wait=False)
    eventually(lambda: "another cluster key" in node.log.read_text(), "the cause in the log")
    eventually(lambda: "--join" in call(node.admin, "GET", "/readyz").text, "and in /readyz")
    assert "did you mean QUELL_STALENESS_BOUND" in node.log.read_text()
    node.kill()


@pytest.mark.slow
def test_a_holder_that_dies_costs_no_answer(three):
    """kill -9 of the holder that is asked: the other one answers, also what waits."""
    node = three.caches[0]
    api = Api(node)
    eventually(lambda: len(node.status()["peers"]) == 2, "two holders")
    names = {peer["name"] for peer in node.status()["peers"]}
    for holder in [one for one in three.nodes if one.name in names]:
        holder.kill()
        for _ in range(50):
            assert decided(api, address()) == "allow"
            reader = address()
            assert one_click(node, api.token(reader)).status == 200
            assert api.decision(reader) == "deny"
        holder.run()
        # The next one may die once there is another again.
        eventually(lambda: len(node.status()["peers"]) == 2, "two holders")


@pytest.fixture
def wired(three):
    """A cache node behind two relays."""
    wires = [Wire(node) for node in three.nodes[:2]]
    node = joiner(
        three, f"w{time.monotonic_ns()}", "z1", *[wire.address for wire in wires],
        flags=(("--storage-mode", "cache"),))
    yield node, wires
    node.stop()
    for wire in wires:
        wire.listener.close()


@pytest.mark.slow
@pytest.mark.parametrize("way", ["up", "down"])
def test_links_cut_in_one_direction(three, wired, way):
    """Neither allows what the others deny: at first by silence, and after S in any case."""
    node, wires = wired
    api, readers = Api(node), [address() for _ in range(50)]
    assert set(known(api, readers)) == {"allow"}
    for wire in wires:
        wire.held = {way}
    for reader in readers:
        Api(three.nodes[2]).suppress(reader)
    durable = time.monotonic()
    while time.monotonic() < durable + BOUND + 1:
        asked = time.monotonic()
        decisions = {result["decision"] for result in api.check_many(readers)}
        assert "allow" not in decisions or asked < durable + 2.5, (asked - durable, decisions)
        time.sleep(0.01)
    # It succeeds only if the node has found its way to the third voter by now.
    status = one_click(node, api.token(clicker := address())).status
    assert status == 503 or Api(three.nodes[2]).decision(clicker) == "deny"
    for wire in wires:
        wire.held = set()
    eventually(lambda: api.decision(readers[0]) == "deny", "a holder again")


def test_an_answer_that_comes_late_is_old(wired):
    """`staleness_ms` counts from the moment at which the question left."""
    node, wires = wired
    for wire in wires:
        wire.delay = 0.2
    eventually(lambda: vouched(Api(node), address())["staleness_ms"] >= 200, "a late answer")
    late = [vouched(Api(node), address()) for _ in range(5)]
    assert all(
        body["staleness_ms"] >= 200 and body["results"][0]["decision"] == "allow"
        for body in late), late


@pytest.mark.slow
def test_more_settings_than_a_link_takes_at_once(three):
    """A cache node starts beside 1.3 MB of settings, and is not ready before it has the last."""
    headers = {"Authorization": f"Bearer {three.admin_key}", "Content-Type": "application/json"}

    def add(n):
        body = {"tenant": "*", "name": f"LARGE_{n}", "value": "x" * 8_000}
        return call(
            three.nodes[0].admin, "POST", "/v1/secrets", json.dumps(body), headers).status

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert set(pool.map(add, range(160))) == {200}
    done = quell("topic", "add", "last", "--stream", "marketing", "--cluster", three.file)
    assert done.returncode == 0, done
    node = joiner(three, "c8", "z1", three.nodes[0].entry["peer"],
                  flags=(("--storage-mode", "cache"),))
    assert decided(Api(node), address(), topic="last") == "allow"
    assert node.stop() == 0
    # Those that were linked before have heard of each.
    api, path = Api(three.caches[0]), f"/v1/check?stream=marketing&topic=last&address={address()}"
    eventually(lambda: api.send("GET", path).status == 200, "the last topic")
    assert decided(api, address(), topic="last") == "allow"


def test_bad_starts(tmp_path):
    """Flags that make no sense together are refused with what to do."""
    key = tmp_path / "keys"
    assert quell("init", "keys", cwd=str(tmp_path)).returncode == 0
    for flags, said in (
            (("--storage-mode", "cache"), "--join"),
            (("--storage-mode", "cache", "--join", "127.0.0.1:1", "--bootstrap"),
             "cannot create a cluster"),
            (("--cache-memory", "1MiB"), "16MiB to 64GiB")):
        done = quell(
            "serve", "--data", tmp_path / "data", "--cluster-key", key / "cluster.key", *flags)
        assert done.returncode == 78 and said in done.stderr, done


def test_the_upstream_node_denies_what_it_has_acknowledged(tmp_path):
    """A check without a topic reads the record, which the worker thread must have by then."""
    with Cluster(tmp_path / "dev", "--worker-threads", "1", caches=1) as cluster:
        edge, voter = Api(cluster.caches[0]), Api(cluster.node)
        known(edge, [address()])
        for _ in range(400):
            reader = address()
            edge.suppress(reader, topic="*")
            assert voter.decision(reader, topic="*") == "deny"
