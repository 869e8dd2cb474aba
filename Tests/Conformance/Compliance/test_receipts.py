"""Receipts, signed checks and reports: checked by somebody who knows a public key alone."""

import base64
import hashlib
import html
import json
import time

import pytest

from api import FORM, ONE_CLICK, Api, Page, one_click, problem, submit, visit
from cluster import Cluster, address, call, eventually, quell
from statements import openssl_agrees, public_key, said, verify


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three voters and a cache node."""
    folder = tmp_path_factory.mktemp("receipts") / "dev"
    with Cluster(folder, "--worker-threads", "1", nodes=3, caches=1) as made:
        yield made


def receipt(cluster, reader):
    """Suppresses by the command line, and returns what it prints."""
    done = quell("suppress", reader, "--stream", "marketing", "--topic", "news", "--receipt",
                 "--cluster", cluster.file)
    assert done.returncode == 0, done
    return done.stdout.strip()


def test_a_receipt_is_checked_offline(three, tmp_path):
    """What, when, where durable; by our program and by OpenSSL, and by no other key."""
    reader, key = address(), public_key(three)
    text = receipt(three, reader)
    assert quell("proof", "--cluster", three.file).stdout.strip() == key
    told = said(text)
    assert (told["kind"], told["address"], told["durability"]) == ("receipt", reader, "quorum")
    assert told["marks"] == [{"stream": "marketing", "topic": "news", "reason": "unsubscribe",
                              "since": Api(three.node).marks(reader)[0]["since"]}]
    assert len(told["durable_on"]) >= 2
    done = verify(text, key)
    assert done.returncode == 0 and reader in done.stdout, done
    assert "durable (quorum) on " + ", ".join(told["durable_on"]) in done.stdout
    assert openssl_agrees(text, key, tmp_path)

    head, _, signature = text.split(".")
    earlier = json.dumps({**told, "at": "2020-01-01T00:00:00.000Z"}).encode()
    changed = ".".join([head, base64.urlsafe_b64encode(earlier).decode().rstrip("="), signature])
    assert not openssl_agrees(changed, key, tmp_path)
    for wrong, by in ((changed, key), (text[:-9], key), (text, "58" + "66" * 31), ("", key),
                      (text + "\n" + changed, key)):
        done = verify(wrong, by)
        assert (done.returncode, done.stdout) == (1, ""), done
    assert verify(text, "abc").returncode == 64


def test_a_click_has_one_where_it_asks(three):
    """In a header, and on the page; an undo has none, and a cache node names no disks."""
    node, key = three.node, public_key(three)
    token = Api(node).token(address())
    assert one_click(node, token).header("quell-receipt") is None
    text = visit(node, "POST", token + "?receipt", ONE_CLICK, FORM).header("quell-receipt")
    assert said(text)["link_sha256"] == hashlib.sha256(token.encode()).hexdigest()
    assert verify(text, key).returncode == 0

    token = Api(node).token(address()) + "?receipt"
    done = submit(node, Page(visit(node, "GET", token).text).form(), f"/u/{token}")
    assert done.header("quell-receipt") in html.unescape(done.text)
    undone = submit(node, Page(done.text).form("undo"), f"/u/{token}")
    assert undone.status == 200 and undone.header("quell-receipt") is None

    reader = address()
    token = Api(node).token(reader) + "?receipt"
    text = visit(three.caches[0], "POST", token, ONE_CLICK, FORM).header("quell-receipt")
    assert said(text)["durable_on"] == [] and verify(text, key).returncode == 0
    eventually(lambda: Api(node).decision(reader) == "deny", "it counts")


def test_strangers_get_one_signature_a_second(three):
    """The loop that answers `GET /v1/proof` takes opt-outs as well."""
    def head():
        return call(three.node.http, "GET", "/v1/proof").json()["statement"]

    began = time.monotonic()
    heads = {head() for _ in range(30)}
    assert len(heads) <= 2 + time.monotonic() - began
    eventually(lambda: head() not in heads, "a newer one")


def test_a_signed_check(three):
    """The statement says what the answer says, of one address and of a long list."""
    api, gone, free = Api(three.node), address(), address()
    api.suppress(gone)
    path = "/v1/check?stream=marketing&topic=news"
    assert "statement" not in api.ok("GET", f"{path}&address={free}")
    answer = api.ok("GET", f"{path}&address={gone}&address={free}&message=m1&signed")
    told = said(answer["statement"])
    assert told["results"] == answer["results"] and told["results"][0]["decision"] == "deny"
    assert (told["stream"], told["topic"], told["message"]) == ("marketing", "news", "m1")
    many = api.ok("POST", "/v1/check?signed", {
        "stream": "marketing", "addresses": [f"list.{n}@people.example" for n in range(600)]})
    assert said(many["statement"])["results"] == many["results"]
    assert verify(answer["statement"] + "\n" + many["statement"], public_key(three)).returncode == 0


def test_the_regulators_question(three, tmp_path):
    """One command; its file tells the same offline, and shows when a node's part is left out."""
    api, reader, file = Api(three.node), address(), tmp_path / "report.txt"
    api.suppress(reader)
    since = api.marks(reader)[0]["since"]
    assert api.consent(reader, api.ids(reader), method="phone").status == 200
    done = quell("report", reader, "--out", file, "--cluster", three.file)
    assert done.returncode == 0, done
    assert f"The first opt-out was at {since[:19].replace('T', ' ')} UTC." in done.stdout
    assert "Of 1 suppression in the history, 1 no longer applies" in done.stdout
    assert '"method":"phone"' in done.stdout
    assert all(f"\t{node.name} at " in done.stdout for node in three.nodes)
    offline = verify(file.read_text(), public_key(three))
    assert offline.returncode == 0, offline
    assert offline.stdout.splitlines()[:-1] == done.stdout.splitlines()[:-1]
    assert "marketing:news\tallowed again since" in done.stdout
    saved = "\ufeff" + file.read_text().replace("\n", "\r\n")
    assert verify(saved, public_key(three)).stdout == offline.stdout, "as an editor saves it"
    part = verify("\n".join(file.read_text().split()[:2]), public_key(three))
    assert part.returncode == 2 and "no up-to-date statement from n3." in part.stdout

    api.suppress(reader)
    again = quell("report", reader, "--cluster", three.file).stdout
    assert "allowed again from" in again and f" to {api.marks(reader)[0]['since']}\n" in again

    path = f"/v1/report?address={reader}"
    poor = said(Api(three.node, three.add_key("suppress")).ok("GET", path)["statement"])
    assert "phone" not in json.dumps(poor) and poor["evidence_shown"] is False
    problem(Api(three.node, three.add_key("check")).send("GET", path), 403)


def test_a_receipt_names_no_disk_that_lacks_it(three):
    """Not a node that is off; and without a majority there is no receipt."""
    three.nodes[2].stop()
    assert said(receipt(three, address()))["durable_on"] == ["n1", "n2"]
    three.nodes[1].stop()
    refused = Api(three.node).send(
        "POST", "/v1/suppressions?receipt", {"address": address(), "stream": "marketing"})
    assert "receipt" not in problem(refused, 503)
