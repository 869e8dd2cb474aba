"""The milter's modes and outage option, its decoded header rules, and observe mode's counts."""

import base64

import pytest

from api import Api, problem
from cluster import Cluster, address, eventually, quell
from milter import PLACEHOLDER, MailServer, port_of

RULES = ("header Subject=Grüße im März marketing/offers, header X-Kind=sale marketing/offers,"
         "sender cron@example.com skip, sender login@example.com transactional,"
         "default marketing/news")
FLAGS = ("--milter-listen", "127.0.0.1", "--milter-rules", RULES, "--mail-domain", "m.example.com",
         "--public-url", "https://u.example.com")
HELLO = b"List-Unsubscribe: <https://app.example/u>\r\n\r\nHello\r\n"
NEWS, LOGIN = "news@example.com", "login@example.com"


@pytest.fixture(scope="module", name="nodes")
def _nodes(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("modes") / "dev", "--loops", "1", *FLAGS,
                 caches=1) as made:
        yield made


@pytest.fixture(name="server")
def _server(nodes):
    with MailServer(port_of(nodes.node)) as made:
        yield made


def observe(node, addresses, **body):
    """The outcomes of POST /v1/observe."""
    return Api(node).ok("POST", "/v1/observe", {"addresses": addresses, **body})["outcomes"]


def test_all_observations_are_in_one_report(nodes):
    """From the milter and HTTP, on a voter and a cache node; no message changes."""
    eventually(lambda: Api(nodes.caches[0]).decision(address()) == "allow", "a lease")
    for node in (nodes.node, *nodes.caches):
        left = address()
        Api(nodes.node).suppress(left)
        with MailServer(port_of(node)) as server:
            for head, recipient, sender in (
                    (b"X-Quell-Tag: spring\r\n", left, NEWS), (b"", left, LOGIN), (b"", "a@", NEWS),
                    (b"", left, "cron@example.com"), (b"X-Quell-Stream: nwes\r\n", left, NEWS),
                    (b"X-Quell-Steam: a\r\n", left, NEWS)):
                assert server.send(head + HELLO, recipient, sender=sender, mode="observe") == (
                    "accept", sender, head + HELLO)
        assert observe(node, [left, address()], stream="marketing", rule="news") == [
            "unsubscribe", "allow"]
        assert observe(node, [left], stream="nwes", rule="message") == ["error"]
        assert observe(node, [left] * 500, outcome="skip", rule="x" + "ü" * 40) == ["skip"] * 500
    expected = [
        "rule,stream,topic,outcome,recipients", "message,,,error,4", "news,marketing,*,allow,2",
        "news,marketing,*,unsubscribe,2", "sender cron@example.com,,,skip,2",
        "sender login@example.com,transactional,*,allow,2", "unclassified,,,error,2",
        "unclassified,marketing,news,invalid,2", "unclassified,marketing,news,unsubscribe,2",
        f"x{'ü' * 31},,,skip,1000"]
    eventually(lambda: quell("stats", "--observed", "--csv", "--cluster", nodes.file)
               .stdout.splitlines() == expected, "the report", every=0.2)
    assert not any(row["allowed"] for row in Api(nodes.node).ok("GET", "/v1/counts")["counts"])


def test_malformed_requests_are_refused(nodes):
    """A sender cannot report a decision, and an ignored filter would give a wrong number."""
    api = Api(nodes.node)
    for body in ({}, {"outcome": "allow"}, {"outcome": "skip", "addresses": ["a"] * 501}):
        problem(api.send("POST", "/v1/observe", {"addresses": ["a"], **body}), 400)
    for path in ("observations?reason=legal", "observations?by=tag", "counts?by=rule"):
        problem(api.send("GET", f"/v1/{path}"), 400)


def test_observing_spends_no_cap(fresh):
    """The recipient still gets three messages afterwards."""
    one, reader = fresh(*FLAGS), address()
    assert quell("fn", "deploy", "--shipped", "cap", "--cluster", one.file).returncode == 0

    def has_whole_cap(person):
        return [Api(one.node).decision(person) for _ in range(4)] == ["allow"] * 3 + ["deny"]
    eventually(lambda: has_whole_cap(address()), "the cap")
    with MailServer(port_of(one.node)) as server:
        for _ in range(4):
            assert server.send(HELLO, reader, mode="observe").decision == "accept"
            assert observe(one.node, [reader], stream="marketing") == ["allow"]
    assert has_whole_cap(reader)


def test_nothing_is_counted_before_finalization(tmp_path):
    """A node of 0.3.0 would report the rows as allows."""
    one = Cluster(tmp_path / "dev", "--loops", "1", *FLAGS)
    one.start(release=4).stop()
    with one, MailServer(port_of(one.node)) as server:
        api = Api(one.node)
        assert server.send(HELLO, address(), mode="observe").decision == "accept"
        problem(api.send("POST", "/v1/observe", {"addresses": ["a"], "outcome": "skip"}), 409)
        problem(api.send("GET", "/v1/observations"), 409)
        one.finalize()
        eventually(lambda: api.send("GET", "/v1/observations").status == 200, "the new format")
        observe(one.node, ["a"], outcome="skip")
        eventually(lambda: api.ok("GET", "/v1/observations?by=outcome")["counts"] == [
            {"outcome": "skip", "recipients": 1}], "only the later one")


def test_suppress_mode_keeps_headers_and_sender(nodes, server):
    """It still drops recipients and replaces a placeholder; a misspelled option defers."""
    reader = address()
    assert server.send(b"X-Quell-Topic: news\r\n" + HELLO, reader, mode="suppress") == (
        "accept", NEWS, HELLO)
    sent = server.send(HELLO + PLACEHOLDER.encode(), reader, mode="suppress")
    assert sent.content.startswith(HELLO + b"https://u.example.com/u/")
    assert "quell_mode must be" in server.send(HELLO, reader, mode="Observe").decision
    assert "must be yes or no" in server.send(HELLO, reader, keep_sender="true").decision
    Api(nodes.node).suppress(reader)
    assert server.send(HELLO, reader, mode="suppress").decision == "discard"


def test_only_transactional_mail_fails_open(fresh):
    """The node runs, but cannot decide."""
    one = fresh(*FLAGS, caches=1)
    with MailServer(port_of(one.caches[0])) as server:
        eventually(lambda: server.send(HELLO, address()).decision == "accept", "a lease")
        one.node.kill()
        assert server.send(HELLO, address(), sender=LOGIN, fail_open="yes") == (
            "accept", LOGIN, HELLO)
        assert "unknown" in server.send(HELLO, address(), sender=LOGIN).decision
        assert "unknown" in server.send(
            HELLO + PLACEHOLDER.encode(), address(), sender=LOGIN, fail_open="yes").decision
        assert "marketing mail from" in server.send(HELLO, address(), fail_open="yes").decision
    assert one.caches[0].metric('quell_milter_messages_total{outcome="unchecked"}') == 1


def word(text, charset="utf-8"):
    """An encoded word."""
    return f"=?{charset}?B?{base64.b64encode(text.encode(charset)).decode()}?="


@pytest.mark.parametrize("head", [
    "Subject: GRÜßE  im\n\tMÄRZ", "Subject: " + word("Gru\u0308ße im Ma\u0308rz"),
    f"Subject: {word('Grü')}\n {word('ße')} im {word('März €', 'windows-1252')}",
    'Subject: [Shop]"=?ISO-8859-1*de?Q?Gr=FC=DFe_im_M=E4rz?="',
    "X-Kind: " + word("Май SALE", "koi8-r")])
def test_header_rules_match_decoded_text(server, head):
    """In any case, folding, normalization and encoding."""
    assert server.send(head + "\n\nHello\n", address()).mail["List-Id"].startswith("<offers.")


def test_an_unreadable_header_does_not_fall_through(server):
    """The next rule could name the wrong stream."""
    for head in ("Subject: " + word("Grüße im März", "iso-8859-2"),
                 "X-Kind: " + word("sale", "utf-16")):
        assert "cannot read the charset" in server.send(head + "\n\n", address()).decision
        named = server.send(head + "\nX-Quell-Stream: marketing/news\n\nHello\n", address())
        assert named.mail["List-Id"].startswith("<news.")
