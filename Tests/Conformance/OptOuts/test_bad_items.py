"""One bad item never costs the valid opt-outs beside it, on any path that writes them."""

import json
import re
from collections.abc import Iterator

import pytest

import signing
from api import FORM, Api, problem
from cluster import Cluster, address, call, eventually, quell
from mails import hand
from resp_clients import dial

GONE, NEWS, STREAM = ("marketing", "gone"), ("marketing", "news"), ("marketing", "*")


def run(cluster: Cluster, *words: str) -> str:
    done = quell(*words, "--cluster", cluster.file)
    assert done.returncode == 0, done
    return done.stdout


@pytest.fixture(scope="module", name="one")
def _one(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A node with the webhook, the deleted topic `gone` and the deleted stream `old`."""
    with Cluster(tmp_path_factory.mktemp("items") / "dev", "--worker-threads", "1", "--mail-domain",
                 "m.example.com", "--authserv-id", "mx.example.com") as made:
        run(made, "fn", "deploy", "--shipped", "webhook")
        run(made, "stream", "add", "old", "--class", "marketing")
        run(made, "stream", "rm", "old")
        for verb in ("add", "rm"):
            run(made, "topic", verb, "gone", "--stream", "marketing")
        yield made


def scopes(cluster: Cluster, reader: str) -> set[tuple[str, str]]:
    return {(mark["stream"], mark["topic"])
            for mark in Api(cluster.node).marks(reader) if mark["suppressed"]}


def counted(cluster: Cluster, outcome: str) -> int:
    text = call(cluster.node.admin, "GET", "/metrics").text
    return sum(map(int, re.findall(rf'function_events_total{{.*"{outcome}"}} (\d+)', text)))


def between_complaints(cluster: Cluster, item: str, query: str = "") -> int:
    """Posts an item between two complaints, which must be stored; returns the status."""
    api, people = Api(cluster.node), [address(), address()]
    first, last = (json.dumps({"event": "spamreport", "email": who}) for who in people)
    answer = api.send("POST", f"/f/webhook/marketing{query}", f"[{first},{item},{last}]")
    assert [result.get("reason") for result in api.check_many(people)] == ["complaint"] * 2, answer
    return answer.status


@pytest.mark.parametrize("mapped, status, stored, logged", [
    ("marketing/gone", 200, GONE, ""), ("old", 200, ("old", "*"), ""),
    ("marketing/nwes", 200, STREAM, "unknown topic `nwes`"),
    ("marketing/" + "x" * 300, 200, STREAM, "unknown topic `?`"),
    ("nowhere/news", 404, ("*", "*"), "Unknown stream `nowhere`")],
    ids=["deleted topic", "deleted stream", "unknown topic", "long name", "unknown stream"])
def test_a_group_with_a_wrong_name(
        one: Cluster, mapped: str, status: int, stored: tuple[str, str], logged: str) -> None:
    reader, before = address(), counted(one, "widened")
    event = json.dumps({"event": "group_unsubscribe", "asm_group_id": 4, "email": reader})
    assert between_complaints(one, event, f"?group.4={mapped}") == status
    assert scopes(one, reader) == {stored}
    assert counted(one, "widened") == before + bool(logged)
    assert logged in run(one, "fn", "logs", "webhook")


@pytest.mark.parametrize("value", [
    "null", "NaN", r'"cut \ud83d"', '"a\tb"', r'"C:\dir"', "[" * 5_000 + "]" * 5_000,
    '{"bounce":' * 5_000 + "1" + "}" * 5_000], ids=lambda value: value[:10])
def test_an_odd_value_in_a_webhook(one: Cluster, value: str) -> None:
    """As an item it is reported; as a field it does not matter."""
    reader, before = address(), counted(one, "unread")
    assert between_complaints(one, value) == 422
    assert counted(one, "unread") == before + 1
    event = f'{{"subject":{value},"bounce":{value},"event":"unsubscribed","email":"{reader}"}}'
    assert between_complaints(one, event) == 200
    assert scopes(one, reader) == {STREAM}


def test_a_full_batch_of_mandrill(one: Cluster) -> None:
    """Each event repeats the opens of its message, so 1,000 of them exceed 4 MiB."""
    sign = signing.Mandrill(f"https://{one.node.http}/f/webhook")
    quell("fn", "secret", "set", "MANDRILL_WEBHOOK_KEY", "--cluster", one.file, stdin=sign.key)
    people, opens = [address() for _ in range(1_000)], [{"ua": "Mozilla" * 50 + '"}],\\'}] * 12
    events = [{"event": "spam", "msg": {"opens": opens, "email": who}} for who in people]
    body, headers = sign(json.dumps(events).encode())
    assert len(body) > 4_500_000
    answer = call(one.node.http, "POST", "/f/webhook", body, headers)
    assert (answer.status, answer.text) == (200, "1000 staged.\n")
    assert {result["reason"] for result in Api(one.node).check_many(people)} == {"complaint"}


@pytest.mark.parametrize("stream, topic", [GONE, ("old", "*")])
def test_every_path_stores_for_a_deleted_name(one: Cluster, stream: str, topic: str) -> None:
    api, people = Api(one.node), [address() for _ in range(5)]
    api.suppress(people[0], stream, topic)
    assert dial(one.node, one.api_key)(f"SADD {stream}:{topic} {people[1]}") == ":1"
    api.ok("POST", f"/v1/import?stream={stream}&topic={topic}", people[2], media_type="text/plain")
    api.ok("PUT", "/v1/preferences",
           {"address": people[3], "stream": stream, "topics": {topic: False}})
    reply = ("Authentication-Results: mx.example.com; dkim=pass header.d=example.org\n"
             f"From: {people[4]}\nSubject: Re: News\n\nunsubscribe\n")
    assert hand(one.node, reply, f"{stream}/{topic}@m.example.com", sender=people[4]) == [250]
    assert [scopes(one, who) for who in people] == [{(stream, topic)}] * 5
    exported = api.send("GET", "/v1/export").body
    assert api.ok("POST", "/v1/import", exported, media_type="application/x-ndjson")["invalid"] == 0
    assert api.consent(people[0], api.ids(people[0], topic), stream, topic).status == 200
    assert scopes(one, people[0]) == set()
    problem(api.send("GET", f"/v1/check?stream={stream}&topic={topic}&address={people[0]}"), 404)


def test_a_topic_is_deleted_while_its_page_is_open(one: Cluster) -> None:
    reader = address()
    run(one, "topic", "add", "brief", "--stream", "marketing")
    path = f"/u/{Api(one.node).token(reader)}?preferences"
    page = call(one.node.http, "GET", path).text
    box = page.partition("<span><bdi>brief</bdi>")[0].rpartition('value="')[2][:8]
    run(one, "topic", "rm", "brief", "--stream", "marketing")
    call(one.node.http, "POST", path, f"choice=topics&had={box}", {"Content-Type": FORM})
    assert scopes(one, reader) == {("marketing", "brief")}


@pytest.mark.parametrize("bad", [{"nwes": False}, {"nwes": True}, {"gone": True}])
def test_preferences_with_an_unknown_topic(one: Cluster, bad: dict[str, bool]) -> None:
    reader = address()
    body = {"address": reader, "stream": "marketing", "topics": {**bad, "news": False}}
    problem(Api(one.node).send("PUT", "/v1/preferences", body), 404)
    assert scopes(one, reader) == {NEWS}


def test_sadd_with_a_malformed_member(one: Cluster) -> None:
    first, last = address(), address()
    reply = dial(one.node, one.api_key)(f"SADD marketing:news {first} nobody {last}")
    assert reply.startswith("-REFUSED") and scopes(one, first) == scopes(one, last) == {NEWS}


def test_suppress_reads_past_many_malformed_lines(one: Cluster) -> None:
    reader = address()
    lines = "".join(f"nobody{number}\n" for number in range(12)) + reader
    done = quell("suppress", "-", "--stream", "marketing", "--cluster", one.file, stdin=lines)
    assert done.returncode == 65 and scopes(one, reader) == {STREAM}, done


def test_a_refused_webhook_key_is_logged_and_counted(one: Cluster) -> None:
    """An expired key also gets a status that each provider retries."""
    added = run(one, "key", "add", "brief", "--scopes", "suppress", "--json")
    run(one, "key", "set", "brief", "--expires", "1s")
    api, event = Api(one.node, json.loads(added)["key"]), {"event": "spam", "email": address()}
    eventually(lambda: api.send("GET", "/v1/suppressions").status == 401, "the key expires")
    metrics = call(one.node.admin, "GET", "/metrics").text
    assert re.search(r'quell_key_expiry_seconds{tenant="demo",key="brief"} \d{10}\n', metrics)
    before = counted(one, "refused")
    problem(api.send("POST", "/f/webhook", event), 503)
    problem(api.send("POST", "/f/webhook?provider=brevo", event), 429)
    problem(Api(one.node, "A" * 43).send("POST", "/f/webhook", event), 401)
    problem(Api(one.node).send("POST", "/f/webhook", " " * 4_300_000), 413)
    assert counted(one, "refused") == before + 4
    log = run(one, "fn", "logs", "webhook")
    assert "expired at" in log and "unknown or revoked" in log and "accepts up to" in log


def test_an_import_into_a_deleted_topic_warns(one: Cluster) -> None:
    for stream, topic in GONE, ("marketing", "news"):
        done = quell("import", "-", "--stream", stream, "--topic", topic, "--cluster", one.file,
                     stdin=f"email\n{address()}\n")
        assert done.returncode == 0, done
        assert ("warning" in done.stderr) == ((stream, topic) == GONE), done
