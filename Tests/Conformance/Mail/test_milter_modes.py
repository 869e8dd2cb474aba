"""The milter's modes and outage option, its decoded header rules, and observe mode's counts."""

import base64
import re
import socket

import pytest

from api import Api, problem
from cluster import DEADLINE, Cluster, address, eventually, quell, split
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
    with Cluster(tmp_path_factory.mktemp("modes") / "dev", "--worker-threads", "1", *FLAGS,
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
        assert "unknown" in server.send(HELLO, address(), fail_open="yes").decision
    assert one.caches[0].metric('quell_milter_messages_total{outcome="unchecked"}') == 1


def test_marketing_mail_on_the_fail_open_route_is_checked(nodes, server):
    """The count raises the alert."""
    left = address()
    Api(nodes.node).suppress(left)
    assert server.send(HELLO, left, fail_open="yes").decision == "discard"
    sent = server.send(HELLO, address(), fail_open="yes", keep_sender="yes", queues="yes")
    assert sent.url.startswith("https://u.example.com/")
    assert sent.sender == "news@example.coM" and "X-Quell-Recheck" in sent.mail
    assert server.send(HELLO, left, sender=LOGIN, fail_open="yes").decision == "accept"
    assert nodes.node.metric('quell_milter_messages_total{outcome="misrouted"}') == 2


def test_the_sender_selects_the_queue(server):
    """Settings that expect a check at delivery but have no queues would lose that check."""
    def queued(sender, **options):
        sent = server.send(HELLO, address(), sender=sender, mode="suppress", **options)
        return sent.sender, "X-Quell-Recheck" in sent.mail
    for own, changed in ((NEWS, "news@example.coM"), (LOGIN, "login@example.CoM"),
                         ("A@WEB2.EXAMPLE", "A@WEB2.EXAMplE"), ("a@web-1", "a@weB-1"), ("", "")):
        assert queued(own, queues="yes") == (changed, True)
    assert queued(NEWS, queues="yes", recheck="yes") == ("news@example.coM", True)
    assert queued(LOGIN, queues="yes", fail_open="yes") == (LOGIN, False)
    assert queued(NEWS, queues="yes", fail_open="yes") == ("news@example.coM", True)
    assert re.match("4.*Deploy/postfix", server.send(HELLO, address(), recheck="yes").decision)


def test_only_the_denied_delivery_fails_permanently(nodes):
    """`@aborted` repeats the connection's last denial once, and never that of an earlier copy."""
    eventually(lambda: Api(nodes.caches[0]).decision(address()) == "allow", "a lease")
    left, aborted = address(), "@aborted status"
    Api(nodes.node).suppress(left)
    denied, allowed, failing = (f"@recheck quell-recheck.{text.encode().hex()}." for text in (
        f"marketing/news {left}", f"marketing/news {address()}", f"nwes {left}"))
    steps = [(aborted, "NOTFOUND"), (denied, "OK"), (aborted, "OK"), (aborted, "NOTFOUND"),
             (denied, "OK"), (allowed, "NOTFOUND"), (aborted, "NOTFOUND"),
             (denied, "OK"), (failing, "TEMP"), (aborted, "NOTFOUND")]
    for node in (nodes.node, *nodes.caches):
        with socket.create_connection(("127.0.0.1", split(node.http)[1] + 5), DEADLINE) as link:
            link.sendall("".join(f"{len(key)}:{key}," for key, _ in steps).encode())
            link.shutdown(socket.SHUT_WR)
            replies = b"".join(iter(lambda: link.recv(4096), b"")).decode()
        assert re.findall(r"\d:([A-Z]+) ", replies) == [reply for _, reply in steps]


def test_observe_mode_names_senders_and_causes(fresh):
    """Many senders do not displace a rule that is first used after them."""
    node = fresh(*FLAGS).node
    with MailServer(port_of(node)) as server:
        heads = ["From: Billing <Invoices+42@example.com>", "X-Quell-Topik: a",
                 "X-Quell-Stream: nwes", *(f"From: u{at}@example.com" for at in range(510))]
        for head, sender in [*((head, NEWS) for head in heads), ("Subject: a", LOGIN)]:
            server.send(head + "\n\nHello\n", "a@example.org", sender=sender, mode="observe",
                        observe_details="yes")

    def counts():
        rows = Api(node).ok("GET", "/v1/observations?by=rule")["counts"]
        return {row["rule"]: row["recipients"] for row in rows}
    eventually(lambda: sum(counts().values()) == 514 and counts().keys() >= {
        "unclassified: from invoices@example.com", "error: unknown header x-quell-topik",
        "error: `nwes` is not a known stream or topic", f"sender {LOGIN}"}, "the counts")
    assert len(counts()) == 252


def word(text, charset="utf-8"):
    """An encoded word."""
    return f"=?{charset}?B?{base64.b64encode(text.encode(charset)).decode()}?="


@pytest.mark.parametrize("head", [
    "Subject: GRÜßE  im\n\tMÄRZ", "Subject: " + word("Gru\u0308ße im Ma\u0308rz"),
    f"Subject: {word('Grü')}\n {word('ße')} im {word('März €', 'windows-1252')}",
    'Subject: [Shop]"=?ISO-8859-1*de?Q?Gr=FC=DFe_im_M=E4rz?="',
    "X-Kind: " + word("Май SALE", "koi8-r"), "X-Kind: " + word("sale", "utf-16"),
    "Subject: " + word("Grüße im März", "iso-8859-2")])
def test_header_rules_match_decoded_text(server, head):
    """In any case, folding, normalization and encoding."""
    assert server.send(head + "\n\nHello\n", address()).mail["List-Id"].startswith("<offers.")


@pytest.mark.parametrize("charset", ["ks_c_5601-1987", "iso-8859-8-i", "gb_2312-80"])
def test_the_charset_names_of_mail_programs_are_read(server, charset):
    """iconv knows them by other names. The header matches no rule, and defers nothing."""
    sent = server.send(f"X-Kind: =?{charset}?Q?other?=\n\nHello\n", address())
    assert sent.decision == server.send("X-Kind: other\n\nHello\n", address()).decision


def test_an_unreadable_header_does_not_fall_through(server):
    """The next rule could name the wrong stream."""
    for head in ("Subject: =?x-unknown?Q?Gr=FC=DFe_im_M=E4rz?=", "X-Kind: =??Q?other?="):
        assert "cannot read the charset" in server.send(head + "\n\n", address()).decision
        named = server.send(head + "\nX-Quell-Stream: marketing/news\n\nHello\n", address())
        assert named.mail["List-Id"].startswith("<news.")
