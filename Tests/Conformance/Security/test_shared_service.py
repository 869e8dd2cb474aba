"""One cluster for many tenants: their domains, limits of API keys, and rotation of keys."""

import http.client
import json
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from api import FORM, ONE_CLICK, Api, one_click, problem
from cluster import DEADLINE, Cluster, address, call, eventually, quell, split
from dark import admin
from mails import hand
from rekeying import states, verb
from statements import openssl_agrees, public_key, verify

CHECK = "/v1/check?stream=marketing&topic=news&address=a%40example.org"
GET = "GET allow:marketing:news:a@example.org"
DEMO = ("--tenant", "demo")


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three voters and a cache node, with two worker threads each."""
    with Cluster(tmp_path_factory.mktemp("shared") / "dev", "--worker-threads", "2",
                 "--mail-domain",
                 "m.example.com", nodes=3, caches=1) as made:
        yield made


def rows(node):
    """The tenant's API keys at one node, by name."""
    answer = call(node.admin, "GET", "/v1/keys?tenant=demo", None,
                  {"Authorization": f"Bearer {node.cluster.admin_key}"})
    return {row["name"]: row for row in answer.json()["keys"]} if answer.status == 200 else {}


def new_key(cluster, name, scopes, *flags):
    """Creates a key, and waits until every node has it."""
    key = verb(cluster.node, "key", "add", name, "--scopes", scopes, *DEMO, *flags)
    for node in cluster.nodes + cluster.caches:
        eventually(lambda node=node: name in rows(node), f"the key is at {node.name}")
    return key


def expire_soon(node, name, *flags):
    """Lets a key expire in a second. The node refuses that if it waits longer for a lease."""
    def is_set():
        done = quell("key", "set", name, "--expires", "1s", *flags,
                     env=admin(node, node.cluster.admin_key))
        assert done.returncode == 0 or "a time in the future" in done.stderr, done
        return done.returncode == 0
    eventually(is_set, "the expiry is set")


class Session:
    """An authenticated RESP connection."""

    def __init__(self, node, key):
        self.stream = socket.create_connection(split(node.resp), timeout=DEADLINE).makefile("rwb")
        self.greeting = self.ask(f"AUTH {key}")[0]

    def ask(self, *commands):
        """The replies to pipelined commands, without the lengths of bulk strings."""
        self.stream.write("".join(f"{command}\r\n" for command in commands).encode())
        self.stream.flush()
        lines = (line.decode().strip() for line in self.stream if line != b"$1\r\n")
        return [next(lines) for _ in commands]


def test_a_tenant_has_its_own_domains(three):
    """On every node, for that tenant only; its links and mailboxes work, and so do earlier ones."""
    node, cache, readers = three.node, three.caches[0], [address() for _ in range(3)]
    verb(node, "tenant", "add", "acme")
    verb(node, "stream", "add", "marketing", "--tenant", "acme")
    verb(node, "topic", "add", "news", "--stream", "marketing", "--tenant", "acme")
    key = verb(node, "key", "add", "all", "--scopes", "check,link", "--tenant", "acme")
    earlier = Api(node, key).token(readers[0])
    verb(node, "tenant", "domains", "acme", "--public-url", "https://u.acme.example/")
    verb(node, "tenant", "domains", "acme", "--mail-domain", "m.acme.example")
    eventually(lambda: "@m.acme.example" in Api(cache, key).send("POST", "/v1/links", {
        "stream": "marketing", "addresses": readers}).text, "the cache node has them")
    links = Api(cache, key).links(readers + [address() for _ in range(300)])
    for link in (links[1], links[-1], Api(node, key).links(readers)[1]):
        assert link["url"] == "https://u.acme.example/u/" + link["token"]
        assert link["headers"]["List-Id"] == "<news.marketing.acme.m.acme.example>"
        assert link["return_path"].endswith("@m.acme.example")
    assert ".acme." not in json.dumps(Api(node).links(readers)[0]["headers"])
    assert one_click(node, earlier).status == one_click(node, links[1]["token"]).status == 200
    mailbox = links[2]["headers"]["List-Unsubscribe"].partition("<mailto:")[2].partition("?")[0]
    assert hand(node, "Subject: unsubscribe\r\n\r\n", mailbox) == [250]
    assert [Api(node, key).decision(reader) for reader in readers] == ["deny"] * 3
    for flag, wrong in (("--public-url", "https://a.example/\r\nBcc: x"), ("--public-url", "a.b"),
                        ("--public-url", "https:///u"), ("--mail-domain", "a.example>, <x")):
        verb(node, "tenant", "domains", "acme", flag, wrong, code=64)
    for path in ("/", "/optout", "/u/"):
        done = quell("tenant", "domains", "acme", "--public-url", "https://u.acme.example" + path,
                     "--cluster", three.file)
        assert done.returncode == 0 and ("has a path" in done.stderr) == (path != "/"), done
    verb(node, "tenant", "domains", "acme", "--public-url", "")
    link = Api(node, key).links(readers)[0]
    assert link["url"].startswith("http://127.") and "@m.acme." in link["return_path"]
    assert "mail_domain=m.acme.example of acme" in verb(node, "trail")


def test_one_rate_limit_for_all_threads_and_listeners_of_a_node(three):
    """Each node has its own, also a cache node; links and other keys are never limited."""
    key = new_key(three, "slow", "check,suppress,import,view", "--rate-limit", "12/h",
                  "--no-tenant-only")
    bearer = {"Authorization": f"Bearer {key}"}
    for node in (three.node, three.caches[0]):
        api, session, reader = Api(node, key), Session(node, key), address()
        assert [api.send("GET", CHECK).status for _ in range(8)] == [200] * 8
        assert session.ask(GET, GET, GET) == ["1"] * 3
        assert call(node.admin, "GET", "/v1/status", None, bearer).status == 200
        for answer in (
                *(api.send("GET", CHECK) for _ in range(4)),
                api.send("POST", "/v1/suppressions", {"address": reader, "stream": "marketing"}),
                api.send("POST", "/v1/import?stream=marketing", reader, media_type="text/csv"),
                api.send("POST", "/f/webhook/", {}),
                call(node.admin, "GET", "/v1/status", None, bearer)):
            assert "12/h" in problem(answer, 429)["detail"]
            assert 0 < int(answer.header("retry-after")) <= 300
        replies = session.ask(GET, f"SISMEMBER marketing:news {reader}", f"SADD *:* {reader}")
        assert all(line.startswith("-LIMITED") for line in replies), replies
        assert Api(node).decision(reader) == "allow", "a refused write is not stored"
        clicked = call(node.http, "POST", "/u/" + Api(node).token(reader), ONE_CLICK,
                       {"Content-Type": FORM, **bearer})
        assert clicked.status == 200 and Api(node).decision(reader) == "deny"
    slow = Api(three.node, key)
    verb(three.node, "stream", "add", "unrelated", *DEMO)
    assert slow.send("GET", CHECK).status == 429, "a change of settings resets no limit"
    done = quell("check", address(), "--stream", "marketing",
                 env={"QUELL_URL": three.node.http, "QUELL_API_KEY": key})
    assert done.returncode in (2, 69) and "rate limit" in done.stderr, done
    verb(three.node, "key", "set", "slow", "--rate-limit", "5/s", *DEMO)
    eventually(lambda: slow.send("GET", CHECK).status == 429, "the new limit is reached", every=0)
    eventually(lambda: slow.send("GET", CHECK).status == 200, "the allowance returns")
    verb(three.node, "key", "set", "slow", "--rate-limit", "none", *DEMO)
    assert {slow.send("GET", CHECK).status for _ in range(30)} == {200}


def test_a_key_expires_everywhere(three):
    """Also for what it has open, without any change of settings at that moment."""
    node, cache = three.node, three.caches[0]
    key = new_key(three, "brief", "check,changes,view", "--expires", "2099-01-31")
    deploys = new_key(three, "ci", "deploy", "--functions", "greet")
    assert rows(cache)["brief"]["expires"] == "2099-01-31T23:59:59.000Z"
    sessions = [Session(node, key), Session(cache, key)]
    feed = http.client.HTTPConnection(*split(node.http), timeout=DEADLINE)
    feed.request("GET", "/v1/changes", headers={
        "Authorization": f"Bearer {key}", "Accept": "text/event-stream"})
    events = feed.getresponse()
    assert events.status == 200 and [one.ask(GET) for one in sessions] == [["1"]] * 2
    for name in ("ci", "brief"):
        head = {"Authorization": f"Bearer {three.admin_key}", "Content-Type": "application/json"}
        past = json.dumps({"tenant": "demo", "name": name, "expires": "2020-01-01T00:00:00Z"})
        problem(call(node.admin, "POST", "/v1/key-limits", past, head), 400)
        # The node waits at most 2.5 s for a lease before it compares the time with its clock.
        verb(node, "key", "set", name, "--expires", "3s", *DEMO)
    for at in (node, cache):
        eventually(lambda at=at: Api(at, key).send("GET", CHECK).status == 401, "it expires")
        for _ in range(4):
            assert "expired at" in problem(Api(at, key).send("GET", CHECK), 401)["detail"]
        for path, text in (("/v1/status", key), ("/v1/functions", deploys)):
            problem(call(at.admin, "GET", path, None, {"Authorization": f"Bearer {text}"}), 401)
        assert Session(at, key).greeting.startswith("-WRONGPASS")
    assert all(one.ask(GET)[0].startswith("-NOAUTH") for one in sessions)
    with pytest.raises((http.client.IncompleteRead, ConnectionError)):
        events.read()
    assert "\texpired 20" in verb(node, "key", "list", *DEMO)
    verb(node, "key", "set", "brief", "--expires", "never", *DEMO)
    assert Api(node, key).send("GET", CHECK).status == 200
    for flag, wrong in (("--expires", "soon"), ("--rate-limit", "0/s"), ("--rate-limit", "5")):
        verb(node, "key", "add", "wrong", "--scopes", "check", flag, wrong, *DEMO, code=64)
    assert "wrong" not in rows(node)
    assert "such as 90d" in verb(node, "key", "set", "brief", "--expires", "90", *DEMO, code=64)


def test_manage_links_have_the_tenants_url_and_expire_with_their_key(three):
    """The page of a manage link is a use of the key's rights."""
    node, own = three.node, ("--tenant", "books")
    verb(node, "tenant", "add", "books")
    verb(node, "stream", "add", "marketing", *own)
    verb(node, "tenant", "domains", "books", "--public-url", "https://u.books.example")
    key = verb(node, "key", "add", "site", "--scopes", "consent", *own)
    url = Api(node, key).ok(
        "POST", "/v1/preferences/links", {"address": address(), "stream": "marketing"})["url"]
    path = url.removeprefix("https://u.books.example")
    assert path.startswith("/u/m/") and call(node.http, "GET", path).status == 200
    expire_soon(node, "site", *own)
    eventually(lambda: "has expired" in call(node.http, "GET", path).text, "the link ends")


def test_limits_and_last_use_of_a_support_key(three):
    """They apply on the admin port too."""
    node, key = three.node, new_key(three, "desk", "support", "--rate-limit", "2/h")
    paths = [f"/v1/preferences?tenant=demo&stream=marketing&address={address()}",
             "/v1/counts?tenant=demo"]

    def status(path):
        return call(node.admin, "GET", path, None, {"Authorization": f"Bearer {key}"}).status
    assert [status(path) for path in paths * 2] == [200, 200, 429, 429]
    eventually(lambda: rows(node)["desk"]["last_used"], "its use is recorded")
    expire_soon(node, "desk", "--rate-limit", "none", *DEMO)
    eventually(lambda: [status(path) for path in paths] == [401, 401], "it expires")


def test_last_use_reaches_every_node(three):
    """From a cache node over HTTP, and from a voter over RESP."""
    keys = {name: new_key(three, name, "check") for name in ("by-http", "by-resp", "unused")}
    assert Api(three.caches[0], keys["by-http"]).send("GET", CHECK).status == 200
    assert Session(three.nodes[2], keys["by-resp"]).ask(GET) == ["1"]
    for node in three.nodes + three.caches:
        for name in ("by-http", "by-resp"):
            eventually(lambda node=node, name=name: rows(node)[name]["last_used"], "it arrives")
        assert rows(node)["unused"]["last_used"] is None
    listed = verb(three.node, "key", "list", *DEMO)
    assert "by-http\tcheck\tlast used 20" in listed and "unused\tcheck\tno use recorded" in listed


def test_old_receipts_verify_after_a_rotation(three, tmp_path):
    """New ones have a new key, on every node; a ledger goes on, and a retired key is left out."""
    def receipt(node):
        body = {"address": address(), "stream": "marketing"}
        return Api(node).ok("POST", "/v1/suppressions?receipt", body)["receipt"]

    def published():
        return quell("proof", "--cluster", three.file).stdout.strip()
    node, old_key, old = three.node, public_key(three), receipt(three.node)
    three.settle()
    seal = ("seal", tmp_path / "ledger", "--cluster", three.file)
    assert quell(*seal).returncode == 0
    assert "in use" in verb(node, "proof", "retire", old_key[:16], code=64)
    verb(node, "proof", "rotate")
    new_key_text = public_key(three)
    assert published() == f"{new_key_text},{old_key}"
    for other in three.nodes + three.caches:
        eventually(lambda other=other: call(other.http, "GET", "/v1/proof").json()["key"]
                   == new_key_text, "it signs with the new key")
    new = receipt(three.caches[0])
    assert verify(f"{old}\n{new}", published()).returncode == 0
    assert verify(new, old_key).returncode == 1 and openssl_agrees(new, new_key_text, tmp_path)
    assert quell(*seal, "--check").returncode == 0
    verb(node, "proof", "retire", old_key[:16])
    assert published() == new_key_text and verify(old, published()).returncode == 1
    assert verify(old, old_key).returncode == 0
    assert [line.split("\t")[1] for line in verb(node, "proof", "keys").splitlines()] == [
        "retired", "signing"]


def test_concurrent_recovery_keys_converge(three):
    """One of three commands succeeds, and every node encrypts backups for that key."""
    current = "keys/recovery.key"
    for turn in range(3):
        def add(node, turn=turn, current=current):
            return quell("recovery-key", "add", f"next-{turn}-{node.name}", "--recovery-key",
                         current, env=admin(node, three.admin_key), cwd=three.dir)
        with ThreadPoolExecutor(3) as pool:
            results = list(pool.map(add, three.nodes))
        winners = [node for node, done in zip(three.nodes, results) if done.returncode == 0]
        assert len(winners) == 1, results
        current = f"next-{turn}-{winners[0].name}/recovery.key"
        wanted = (three.dir / current).with_suffix(".pub").read_text()[:16]
        for node in three.nodes:
            eventually(lambda node=node, wanted=wanted: states(node, "recovery-key").get(wanted)
                       == "used", f"{node.name} uses the winner")
    assert all("different recovery keys" not in node.log.read_text() for node in three.nodes)


def test_a_key_with_a_limit_and_a_rotated_signing_key_survive_a_restart(fresh):
    one = fresh()
    node = one.node
    key = verb(node, "key", "add", "k", "--scopes", "check", "--rate-limit", "1/h", *DEMO)
    verb(node, "proof", "rotate")
    assert Api(node, key).send("GET", CHECK).status == 200
    eventually(lambda: rows(node)["k"]["last_used"], "its use is recorded")
    before = (rows(node)["k"], public_key(one))
    node.stop()
    node.run()
    eventually(lambda: (rows(node)["k"], public_key(one)) == before, "all is as before")
    assert before[0]["rate_limit"] == "1/h"
