"""Imports, exports and batches of one tenant never starve another's on a loop."""

import contextlib
import json
import re
import select
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

import dial
from api import problem
from cluster import (
    DEADLINE, Cluster, Dialed, address, call, eventually, quell, split, thread_states)
from configured import CHECK, Configured


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """One node with one loop, and a second tenant with a stream and a key for everything."""
    with Cluster(tmp_path_factory.mktemp("shares") / "dev", "--worker-threads", "1") as cluster:
        told = ("--cluster", str(cluster.file), "--tenant", "other", "--json")
        for words in (("tenant", "add", "other", *told[:2], "--json"),
                      ("stream", "add", "marketing", *told),
                      ("key", "add", "main", "--scopes", "check,import,export", *told)):
            done = quell(*words)
            assert done.returncode == 0, done.stderr
        cluster.other_key = json.loads(done.stdout)["key"]
        eventually(lambda: call(
            cluster.node.http, "GET", "/v1/check?stream=marketing&address=a@example.org",
            headers={"Authorization": f"Bearer {cluster.other_key}"}).status == 200, "the key")
        yield cluster


def begun(cluster, key, seconds):
    """An import whose list does not end: its connection, and what was answered so far."""
    link = dial.connect(*split(cluster.node.http), DEADLINE)
    link.sendall((
        f"POST /v1/import?stream=marketing HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {key}\r\n"
        f"Content-Type: text/csv\r\nContent-Length: 1000\r\n\r\nemail\n{address()}\n").encode())
    link.settimeout(seconds)
    try:
        return link, link.recv(65_536)
    except TimeoutError:
        return link, b""


def test_one_tenant_never_has_all_places(one):
    """One tenant gets half of the 32 places for imports, then 503 with Retry-After; others go on.
    """
    with contextlib.ExitStack() as stack:
        def begin(key, seconds=0.05):
            link, answer = begun(one, key, seconds)
            stack.enter_context(link)
            return answer

        answers = [begin(one.api_key) for _ in range(16)]
        answers += [begin(one.api_key, DEADLINE) for _ in range(4)]
        assert answers[:16] == [b""] * 16
        for answer in answers[16:]:
            assert answer.startswith(b"HTTP/1.1 503 "), answer
            assert b"\r\nRetry-After: 2\r\n" in answer and b"32 concurrent" in answer
        assert [begin(one.other_key) for _ in range(8)] == [b""] * 8
        done = call(
            one.node.http, "POST", "/v1/import?stream=marketing", f"email\n{address()}\n",
            {"Authorization": f"Bearer {one.api_key}", "Content-Type": "text/csv"})
        problem(done, 503)
    eventually(lambda: call(
        one.node.http, "POST", "/v1/import?stream=marketing", f"email\n{address()}\n",
        {"Authorization": f"Bearer {one.api_key}", "Content-Type": "text/csv"}).status == 200,
        "places are free again")


@pytest.mark.alone
def test_many_batches_of_one_tenant_delay_another_tenants_by_one(one):
    """Another tenant's batch, sent behind 24 of one tenant, is answered before most of them."""
    people = json.dumps({"stream": "marketing", "addresses": [
        f"p{n}@example.org" for n in range(10_000)]})
    answered = []

    def finish(link):
        answer = link.getresponse()
        assert answer.status == 200 and answer.read()
        answered.append(link)
        link.close()

    links = [Dialed(*split(one.node.http), timeout=DEADLINE) for _ in range(25)]
    with ThreadPoolExecutor(len(links)) as pool:
        # All requests wait in their sockets before the node sees the first.
        one.node.pause()
        try:
            for link, key in zip(links, [one.api_key] * 24 + [one.other_key]):
                link.request("POST", "/v1/check", people, {
                    "Authorization": f"Bearer {key}", "Content-Type": "application/json"})
            finished = pool.map(finish, links)
        finally:
            one.node.signal(signal.SIGCONT)
        list(finished)
    assert answered.index(links[-1]) < 12


def test_a_single_check_does_not_wait_behind_small_batches(tmp_path):
    """It arrives last. The access log has the order of the responses, whatever the machine does."""
    log = tmp_path / "access.log"
    people = json.dumps({"stream": "marketing", "addresses": [address() for _ in range(100)]})
    with Configured(tmp_path, access_log=log) as node, contextlib.ExitStack() as stack:
        bulk, other = ({"Authorization": f"Bearer {node.add_tenant(name)}",
                        "Content-Type": "application/json"} for name in ("bulk", "other"))
        links = [stack.enter_context(contextlib.closing(node.connect())) for _ in range(25)]
        for link in links:
            link.request("GET", "/livez")
            link.getresponse().read()
        node.process.send_signal(signal.SIGSTOP)
        try:
            eventually(lambda: thread_states(node.process.pid) == {"T"}, "a stopped node")
            for link in links[:-1]:
                link.request("POST", "/v1/prepare", people, {**bulk, "X-Request-Id": "race-batch"})
            links[-1].request("GET", CHECK + address(), None, {**other, "X-Request-Id": "race-one"})
        finally:
            node.process.send_signal(signal.SIGCONT)
        assert [link.getresponse().status for link in links] == [200] * 25
        eventually(lambda: log.read_text().count("race-") == 25, "the access log")
    assert re.findall(r"race-(\w+)", log.read_text())[0] == "one"


@pytest.mark.alone
def test_many_imports_of_one_tenant_do_not_starve_anothers(one):
    """Of eleven equal lists, ten of one tenant, the other tenant's is done first."""
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(contextlib.closing(Dialed(*split(one.node.http),
                                                               timeout=DEADLINE)))
                 for _ in range(11)]
        # Otherwise, on a busy machine, the first import can end before the last one is sent.
        one.node.pause()
        try:
            for number, link in enumerate(links):
                key = one.other_key if link is links[-1] else one.api_key
                people = "email\n" + "".join(f"m{number}.{n}@example.org\n" for n in range(20_000))
                link.request("POST", "/v1/import?stream=marketing", people,
                             {"Authorization": f"Bearer {key}", "Content-Type": "text/csv"})
        finally:
            one.node.signal(signal.SIGCONT)
        first, _, _ = select.select([link.sock for link in links], [], [], DEADLINE)
        assert [link.getresponse().status for link in links] == [200] * 11
        assert links[-1].sock in first
