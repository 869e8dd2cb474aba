"""Docs/sending/change-feed.md: a reader hears of every mark, on whichever node it goes on."""

import http.client
import json
import threading

import pytest
import redis

from cluster import DEADLINE, Cluster, address, call, eventually, quell, split
from feeds import KINDS, changes, news


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three nodes that tests of this module may end."""
    with Cluster(tmp_path_factory.mktemp("feed") / "dev", "--worker-threads", "2", nodes=3) as made:
        yield made


def suppress(cluster, node, who, **more):
    """An opt-out through the API, acknowledged."""
    answer = call(node.http, "POST", "/v1/suppressions", json.dumps(
        {"address": who, "stream": "marketing", **more}),
        {"Authorization": f"Bearer {cluster.api_key}", "Content-Type": "application/json"})
    assert answer.status == 200, answer
    return answer.json()["id"]


def lift(cluster, node, who, observed):
    """A consent to one mark."""
    answer = call(node.http, "POST", "/v1/consents", json.dumps(
        {"address": who, "stream": "marketing", "reason": "unsubscribe", "observed": [observed],
         "evidence": {"method": "test"}}),
        {"Authorization": f"Bearer {cluster.api_key}", "Content-Type": "application/json"})
    assert answer.status == 200, answer


class Events(threading.Thread):
    """A reader of server-sent events: each as (type, id, fields)."""

    def __init__(self, node, key, after="$"):
        super().__init__(daemon=True)
        self.seen = []
        self.link = http.client.HTTPConnection(*split(node.http), timeout=10)
        self.link.request("GET", "/v1/changes", headers={
            "Authorization": f"Bearer {key}", "Accept": KINDS["events"], "Last-Event-ID": after})
        self.answer = self.link.getresponse()
        assert self.answer.status == 200
        assert self.answer.getheader("content-type") == KINDS["events"]
        self.start()

    def run(self):
        event = {}
        try:
            for line in self.answer:
                name, _, value = line.decode().rstrip("\n").partition(": ")
                if name:
                    event[name] = value
                    continue
                self.seen.append((event.get("event"), event["id"], json.loads(event["data"])))
                event = {}
        except (OSError, ValueError, AttributeError, http.client.HTTPException):
            pass  # the node ended, or the test

    def marks(self):
        """Those that are about a mark."""
        return [fields for kind, _, fields in list(self.seen) if kind is None]


def test_an_opt_out_on_one_node_is_a_line_on_another(three):
    """With the names and the person that export has; a consent is told as well."""
    first, second = three.nodes[0], three.nodes[1]
    reader = Events(second, three.api_key)
    who = address("followed")
    made = suppress(three, first, who)
    [mark] = eventually(reader.marks, "the opt-out")
    assert mark["stream"] == "marketing" and mark["topic"] == "*" and mark["suppressed"]
    assert mark["reason"] == "unsubscribe" and mark["source"] == "api" and mark["since"]
    assert len(mark["person"]) == 32
    lift(three, first, who, made)
    eventually(lambda: len(reader.marks()) > 1, "the consent")
    assert reader.marks()[-1]["person"] == mark["person"]
    assert not reader.marks()[-1]["suppressed"]
    eventually(lambda: [kind for kind, _, _ in reader.seen if kind == "fresh"], "a sign of life")


def test_a_cursor_goes_on_on_every_node_and_after_a_restart(three):
    """Nothing is missed; the same node repeats nothing, others little."""
    one, two, other = three.nodes
    eventually(lambda: not any(mark["suppressed"] for mark in changes(one, three.api_key)[0]),
               "the consent of the test before is told")
    state, cursor = changes(one, three.api_key)
    people = {mark["person"] for mark in state}
    suppress(three, two, address("first"))
    marks, after = news(one, three.api_key, cursor, wait="1s")
    assert len(marks) == 1 and marks[0]["suppressed"], "the same life goes on at its line"
    assert changes(one, three.api_key, after)[0] == []
    people.add(marks[0]["person"])
    three.settle()  # Otherwise n3 can store the two nodes' writes in the opposite order.
    suppress(three, one, address("second"))
    three.settle()
    marks, after = news(other, three.api_key, after, people)
    assert marks[-1]["person"] not in people, "another node has what is new"
    people.add(marks[-1]["person"])
    other.stop()
    suppress(three, one, address("third"))
    other.run()
    marks, after = news(other, three.api_key, after, people)
    assert marks[-1]["person"] not in people
    people.add(marks[-1]["person"])
    eventually(lambda: {mark["person"] for mark in changes(two, three.api_key)[0]} == people,
               "everybody at n2")


def test_a_large_import_is_followed_through_pages(three):
    """Each person once, over several answers, and whoever begins later finds them as well."""
    node = three.nodes[0]
    _, cursor = changes(node, three.api_key, "$")
    people = 12_000
    rows = "address\n" + "".join(f"imported{n}@example.org\n" for n in range(people))
    answer = call(node.http, "POST", "/v1/import?stream=marketing&topic=news", rows,
                  {"Authorization": f"Bearer {three.api_key}", "Content-Type": "text/csv"})
    assert answer.json()["accepted"] == people
    seen = []
    for _ in range(20):
        marks, cursor = changes(node, three.api_key, cursor, wait="1s")
        seen += [mark["person"] for mark in marks]
        if len(seen) >= people:
            break
    assert len(seen) == len(set(seen)) == people
    for each in three.nodes:
        eventually(lambda: each.status()["marks"]["count"] >= people, f"the list at {each.name}")
    three.settle()
    found, cursor = set(), "0"
    for page in range(20):
        marks, cursor = changes(three.nodes[page % 3], three.api_key, cursor, stream="marketing")
        found |= {mark["person"] for mark in marks}
        if not marks:
            break
    assert not marks and found >= set(seen), "the present state, on one node after the other"


def test_people_are_found_by_their_digest(three):
    """`POST /v1/people` says how a line names an address, in the order asked."""
    people = [address(f"Mixed{n}") for n in range(1_500)]
    _, cursor = changes(three.node, three.api_key, "$")
    suppress(three, three.node, people[1_200].upper())
    headers = {"Authorization": f"Bearer {three.api_key}", "Content-Type": "application/json"}
    answer = call(three.node.http, "POST", "/v1/people",
                  json.dumps({"addresses": [*people, "nobody"]}), headers)
    digests = answer.json()["people"]
    assert len(set(digests)) == len(digests) == 1_501 and digests[-1] is None
    [mark], _ = news(three.node, three.api_key, cursor, wait="1s")
    assert mark["person"] == digests[1_200]


def test_a_tenant_hears_of_its_own_people(three):
    """Also of the newest changes, and whichever loop tells them."""
    for words in (["tenant", "add", "other"],
                  ["key", "add", "reader", "--tenant", "other", "--scopes", "changes", "--json"]):
        done = quell(*words, "--cluster", three.file)
        assert done.returncode == 0, done
    key = json.loads(done.stdout)["key"]
    eventually(lambda: call(three.node.http, "GET", "/v1/changes?after=$", headers={
        "Authorization": f"Bearer {key}"}).status == 200, "the key is known")
    reader = Events(three.node, three.api_key)
    _, cursor = changes(three.node, key, "$")
    suppress(three, three.node, address("private"))
    eventually(reader.marks, "its own tenant hears of it")
    for after in ("0", cursor):
        assert changes(three.node, key, after, wait="1s")[0] == []


def test_a_revoked_key_hears_nothing_more(three):
    """Its answers end, at both doors, and what comes later is not told."""
    made = quell("key", "add", "leaver", "--scopes", "changes", "--cluster", three.file, "--json")
    key = json.loads(made.stdout)["key"]
    eventually(lambda: call(three.node.http, "GET", "/v1/changes?after=$", headers={
        "Authorization": f"Bearer {key}"}).status == 200, "the key is known")
    reader = Events(three.node, key)
    host, port = split(three.node.resp)
    with redis.Redis(host=host, port=port, password=key, socket_timeout=DEADLINE) as client:
        client.ping()
        refused = []

        def wait():
            try:
                client.xread({"changes": "$"}, block=25_000)
            except redis.AuthenticationError as error:
                refused.append(str(error))

        blocked = threading.Thread(target=wait)
        blocked.start()
        eventually(lambda: reader.seen, "it follows")
        assert quell("key", "rm", "leaver", "--cluster", three.file).returncode == 0
        eventually(lambda: not reader.is_alive(), "the events end")
        blocked.join(timeout=10)
        assert refused
    suppress(three, three.node, address("later"))
    assert reader.marks() == []


def test_what_a_reader_may_not(three):
    """Bad questions are told why."""
    headers = {"Authorization": f"Bearer {three.api_key}"}
    for query, status in {"after=x": 400, "wait=9999s": 400, "stream=nothing": 404}.items():
        answer = call(three.node.http, "GET", f"/v1/changes?{query}", headers=headers)
        assert answer.status == status, answer
    key = three.add_key("check", "export")
    headers = {"Authorization": f"Bearer {key}"}
    assert call(three.node.http, "GET", "/v1/changes", headers=headers).status == 403
