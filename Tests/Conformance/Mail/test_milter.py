"""Docs/sending/milter.md: what the milter does with each kind of message, and its bounds."""

import base64
import contextlib
import struct
from email import policy
from email.message import EmailMessage

import pytest
import yaml

from api import FORM, ONE_CLICK, Api, visit
from cluster import Cluster, address, eventually, quell, raw
from configured import Configured
from journey import blocks, section
from milter import OFFSET, PLACEHOLDER, MailServer, packet, parsed, port_of

RULES = ("user Listmonk demo@marketing/news, header List-Id=Offers marketing/offers,"
         "from @shop.example.com transactional, sender cron@example.com skip,"
         "sender news@example.com marketing/news, header X-Listmonk-Campaign marketing")
FLAGS = ("--milter-listen", "127.0.0.1", "--milter-rules", RULES, "--mail-domain", "m.example.com",
         "--public-url", "https://unsubscribe.example.com")
HELLO = "Subject: News\n\nHello\n"
RECEIVED = "Received: by mail.example.com (Postfix) id 1"


def run(cluster, *words):
    """A command that must succeed."""
    done = quell(*words, "--cluster", cluster.file)
    assert done.returncode == 0, done


@pytest.fixture(scope="module", name="pair")
def _pair(tmp_path_factory):
    """A voter and a cache node."""
    with Cluster(tmp_path_factory.mktemp("milter") / "dev", "--worker-threads", "1", *FLAGS,
                 caches=1) as made:
        run(made, "tenant", "domain-rules", "demo", "on")
        yield made


@pytest.fixture(name="server")
def _server(pair):
    with MailServer(port_of(pair.node)) as made:
        yield made


def counted(node, outcome):
    """The messages with this outcome so far."""
    return node.metric(f'quell_milter_messages_total{{outcome="{outcome}"}}')


def decided(server, content, recipient):
    """Sends a message again while its status is unknown, as after a cache node's slow lookup."""
    def attempt():
        result = server.send(content, recipient)
        return "suppression status unknown" not in result.decision and result
    return eventually(attempt, "a decision")


def test_the_link_unsubscribes_its_recipient(pair):
    """On a full node and on a cache node; the next message is then discarded."""
    for node in (pair.node, *pair.caches):
        reader, other = address(), address()
        with MailServer(port_of(node)) as server:
            eventually(lambda: server.send(HELLO, address()).decision == "accept", "a lease")
            before = [counted(node, outcome) for outcome in ("prepared", "dropped")]
            sent = decided(server, HELLO, reader)
            assert sent.sender.endswith("@m.example.com") and sent.mail.get_content() == "Hello\r\n"
            assert sent.mail["List-Unsubscribe-Post"] == ONE_CLICK
            token = sent.url.rpartition("/")[2]
            assert visit(node, "POST", token, ONE_CLICK, FORM).status == 200
            assert server.send(HELLO, reader.upper()).decision == "discard"
            assert decided(server, HELLO, other).decision == "accept"
            assert decided(server, "X-Quell-Topic: offers\n" + HELLO, reader).decision == "accept"
        assert [counted(node, "prepared"), counted(node, "dropped")] == [
            before[0] + 3, before[1] + 1]


def test_domain_rules_and_bad_addresses(pair, server):
    """A malformed recipient is not dropped in silence."""
    run(pair, "suppress", "--domain", "blocked.example", "--stream", "*")
    assert server.send(HELLO, "ada@blocked.example").decision == "discard"
    assert server.send(HELLO, "ada@").decision == "553 5.1.3 Quell: not an address"


@pytest.mark.parametrize("head, envelope, place", [
    ("Subject: a", {}, "news.marketing"),
    ("X-Quell-Stream: marketing/offers", {}, "offers.marketing"),
    ("x-quell-stream:\n  marketing \nX-QUELL-TOPIC: offers", {}, "offers.marketing"),
    ("X-Quell-Stream: marketing", {}, "news.marketing"),
    ("X-Quell-Stream: marketing/*", {}, "marketing"),
    ("X-Quell-Message: issue 12", {}, "news.marketing"),
    ("X-Quell-Stream: marketing", {"sender": "cron@example.com"}, "marketing"),
    ("X-Quell-Stream: marketing", {"sender": ""}, "marketing"),
    ("X-Listmonk-Campaign: 1", {"sender": "a@example.com"}, "marketing"),
    ("From: a@shop.example.com", {"login": "listmonk"}, "news.marketing"),
    (f"X-Quell-User: listmonk\n{RECEIVED}", {"sender": "a@example.com"}, "news.marketing"),
])
def test_rules_and_headers_choose_the_topic(server, head, envelope, place):
    """The headers that chose do not reach the recipient, and an empty sender stays empty."""
    sent = server.send(f"{head}\n\nHello\n", address(), **envelope)
    assert sent.mail["List-Id"] == f"<{place}.demo.m.example.com>"
    assert b"x-quell" not in sent.content.lower()
    assert (sent.sender == "") == (envelope.get("sender") == "")


def test_the_rules_for_mailing_lists(tmp_path):
    """A member who has left gets Mailman's notices, but no post and no other bulk mail."""
    shown, = blocks(section("sending/milter.md", "Mailing lists"), "yaml")
    rules = ",".join(yaml.safe_load(shown)["milter_rules"])
    own, left = "List-Id: <news.lists.example.com>\n", address()
    bulk, bounces = "Precedence: bulk\n", "news-bounces@lists.example.com"
    with (Cluster(tmp_path / "dev", *FLAGS[:3], rules, *FLAGS[4:]) as one,
          MailServer(port_of(one.node)) as server):
        Api(one.node).suppress(left)
        assert server.send(own + bulk + HELLO, left, sender=bounces).decision == "accept"
        assert "no stream" in server.send(bulk + HELLO, left).decision
        for target in "<mailto:news@lists.example.com>", "NO":
            post = f"{own}{bulk}List-Post: {target}\n{HELLO}"
            assert server.send(post, left, sender=bounces).decision == "discard"


def test_the_applications_headers_are_replaced(pair, server):
    """As listmonk and Mautic send them; the List-Id stays, and here chooses the topic."""
    own = (f"List-Unsubscribe: <https://app.example/u>\nlist-unsubscribe: <{PLACEHOLDER}>\n"
           f"List-Unsubscribe-Post: {ONE_CLICK}\nList-Id: <offers.app.example>\n")
    mail = server.send(own + HELLO, address()).mail
    [link], [_] = mail.get_all("List-Unsubscribe"), mail.get_all("List-Unsubscribe-Post")
    assert link.startswith("<https://unsubscribe.example.com/u/")
    assert mail.get_all("List-Id") == ["<offers.app.example>"]
    reader = address()
    Api(pair.node).suppress(reader, topic="offers")
    assert server.send(own + HELLO, reader).decision == "discard"


def test_transactional_mail_has_no_button(pair, server):
    """An unsubscribe from the news does not stop it, and a hard bounce does."""
    reader, receipt = address(), 'From: "Shop, a@b" <Till@Shop.example.com>\n' + HELLO
    Api(pair.node).suppress(reader)
    sent = server.send(receipt, reader)
    assert sent.mail.keys() == ["From", "Subject"] and sent.sender.endswith("@m.example.com")
    Api(pair.node).suppress(reader, stream="*", topic="*", reason="hard_bounce")
    assert server.send(receipt, reader).decision == "discard"


@pytest.mark.parametrize("content, sender", [
    (HELLO, "cron@example.com"),
    (f"Auto-Submitted: auto-replied\n\n{PLACEHOLDER}\n", ""),
    ("Content-Type: multipart/report; boundary=a\n\n--a\n\nGone\n--a--\n", "")])
def test_skipped_mail_and_bounces_pass_unchanged(pair, server, content, sender):
    """Also to several recipients, and to a suppressed one."""
    reader = address()
    Api(pair.node).suppress(reader)
    assert server.send(content, reader, address(), sender=sender) == (
        "accept", sender, content.replace("\n", "\r\n").encode())


def test_a_tag_counts_the_message_and_its_click(pair, server):
    """Mail libraries encode a tag that is not ASCII."""
    sent = server.send("X-Quell-Tag: =?utf-8?q?Fr=C3=BCh?=\n =?UTF-8?B?bGluZw==?=\n" + HELLO,
                       address())
    visit(pair.node, "POST", sent.url.rpartition("/")[2], ONE_CLICK, FORM)
    eventually(lambda: [
        (row["allowed"], row["suppressed"]) for row in Api(pair.node).ok(
            "GET", "/v1/counts?by=tag")["counts"] if row["tag"] == "Frühling"] == [(1, 1)],
        "the counts")


@pytest.mark.parametrize("encoding", ["quoted-printable", "base64", "8bit"])
def test_the_placeholder_in_a_newsletter(server, encoding):
    """Text and HTML beside an image, with the placeholder at every column of an encoded line."""
    text = "".join(f"{'ü' + 'x' * column} {PLACEHOLDER}\n" for column in range(45, 80)) + "-- \n"
    html = f'<p>{"é " * 20_000}\n<a href="{PLACEHOLDER}?preferences">=</a></p>\n'
    mail = EmailMessage(policy=policy.SMTP)
    mail.set_content(text, cte=encoding)
    mail.add_alternative(html, subtype="html", cte=encoding)
    mail.add_attachment(bytes(range(256)), maintype="image", subtype="png")
    before, sent = parsed(mail.as_bytes()), server.send(mail.as_bytes(), address())
    for kind, original in (("plain", text), ("html", html)):
        arrived = sent.mail.get_body([kind]).get_content().replace("\r\n", "\n")
        assert arrived == original.replace(PLACEHOLDER, sent.url)
    assert [part.get_content_type() for part in sent.mail.walk()] == [
        part.get_content_type() for part in before.walk()]
    assert sent.content.endswith(mail.as_bytes().partition(b"Content-Type: image/png")[2])
    assert max(map(len, sent.content.split(b"\r\n"))) <= 998


def test_quoted_printable_stays_safe_for_any_relay(server):
    """Each byte that needs an escape, at each position of the eight that are read together."""
    text = "".join(f"{'x' * column}{odd}{rest}\n" for column in range(18)
                   for odd in " \t=\x01\x7fé" for rest in ("", "y" * 9)) + PLACEHOLDER + "\n"
    mail = EmailMessage(policy=policy.SMTP)
    mail.set_content(text, cte="quoted-printable")
    sent = server.send(mail.as_bytes(), address())
    assert sent.mail.get_content().replace("\r\n", "\n") == text.replace(PLACEHOLDER, sent.url)
    for line in sent.content.partition(b"\r\n\r\n")[2].decode("ascii").split("\r\n"):
        assert line.replace("\t", " ").isprintable() and line == line.rstrip()


@pytest.mark.parametrize("body, expected", [
    (f'<a href="http://{PLACEHOLDER.lower()}/">', '<a href="{}">'),
    ("Stop: QUELL_UNSUBSC\n RIBE_URL.", "Stop: {}."),
    (f"{'x' * 950} {PLACEHOLDER}", "x" * 950 + " {}")])
def test_the_placeholder_as_editors_and_servers_leave_it(server, body, expected):
    """With a scheme before it, broken by Postfix, and in a line that becomes too long."""
    sent = server.send(f"Content-Transfer-Encoding: 7bit\n\n{body}\n", address())
    assert sent.mail.get_content() == expected.format(sent.url) + "\r\n"
    assert len(sent.mail.get_all("Content-Transfer-Encoding")) == 1
    assert max(map(len, sent.content.split(b"\r\n"))) <= 998


def within(kind, part):
    """A multipart message with one part."""
    return f"Content-Type: multipart/{kind}; boundary=a\n\n--a\n{part}\n--a--\n"


def encoded(head, charset="utf-8"):
    """A part that has the placeholder in base64."""
    text = base64.b64encode(PLACEHOLDER.encode(charset)).decode()
    return f"{head}\nContent-Transfer-Encoding: base64\n\n{text}\n"


NESTED = "".join(f"Content-Type: multipart/mixed; boundary={n}\n\n--{n}\n" for n in range(12))
MISTAKES = {
    "no stream for this message": (HELLO, "a@example.com"),
    "add an X-Quell-Stream header": ("Auto-Submitted: auto-generated\n" + HELLO, ""),
    "or a rule in milter_rules": (f"{RECEIVED}\nX-Quell-User: listmonk\n{HELLO}", "a@example.com"),
    "`marketting` is not a known stream": ("X-Quell-Stream: marketting\n" + HELLO,),
    "`marketing/nwes` is not a known": ("X-Quell-Topic: nwes\n" + HELLO,),
    "name is empty": ("X-Quell-Stream: \n" + HELLO,),
    "another tenant": (f"X-Quell-User: listmonk\n{RECEIVED}\nX-Quell-Stream: b@marketing\n\n",),
    "different topics": ("X-Quell-Stream: marketing/news\nX-Quell-Topic: offers\n\n",),
    "given twice": ("X-Quell-Stream: marketing\nX-Quell-Stream: transactional\n\n",),
    "unknown header x-quell-steam": ("X-Quell-Steam: marketing\n\n",),
    "Name a campaign": ("X-Quell-Tag: ada@example.com\n\n",),
    "another charset": ("X-Quell-Tag: =?iso-8859-1?q?=FC?=\n\n",),
    "in the header subject": (f"Subject: {PLACEHOLDER}\n\n",),
    "of transactional": (f"X-Quell-Stream: transactional\nList-Unsubscribe: <{PLACEHOLDER}>\n\n",),
    "milter_rules skip": (encoded("Subject: a"), "cron@example.com"),
    "in a signed part": (within("signed", f"\n{PLACEHOLDER}"),),
    "in an attachment": (within("mixed", encoded("Content-Disposition: attachment")),),
    "an attachment": (within("mixed", "Content-Type: message/rfc822\n\n" + encoded("To: a")),),
    "UTF-16": (encoded("Content-Type: text/plain; charset=utf-16", "utf-16"),),
    "unknown transfer encoding": (f"Content-Transfer-Encoding: x-own\n\n{PLACEHOLDER}\n",),
    "outside the MIME parts": (within("mixed", "\nHello") + PLACEHOLDER,),
    "end of another URL": (f"Subject: a\n\nhttps://app.example/admin/{PLACEHOLDER}\n",),
    "longer word": (f"Subject: a\n\n{PLACEHOLDER}S\n",),
    "encoded URL": (f"Subject: a\n\nhttps://t.example/?url=http%3A%2F%2F{PLACEHOLDER}\n",),
    "no plain boundary": ("Content-Type: multipart/mixed\n\nHello\n",),
    "more than 100 times": (HELLO + f"{PLACEHOLDER}\n" * 101,),
    "more than 10 deep": (NESTED,),
    "more than 1000 MIME parts": (within("mixed", "\n--a\n" * 1_000),),
    "more than 1000 header fields": ("To: a\n" * 1_000 + HELLO,),
}


@pytest.mark.parametrize("says", MISTAKES)
def test_a_mistake_defers_the_message(pair, server, says):
    """The reply names the cause, and the next message on the connection passes."""
    content, sender, *_ = *MISTAKES[says], "news@example.com"
    before = counted(pair.node, "misconfigured")
    decision = server.send(content, address(), sender=sender).decision
    assert decision.startswith("451 4.3.0 Quell: ") and says in decision, decision
    assert counted(pair.node, "misconfigured") == before + 1
    assert server.send(HELLO, address()).decision == "accept"


def test_a_message_that_was_not_split_is_deferred(server):
    """Its recipients would share one link."""
    assert server.send(HELLO, address(), address()).decision.startswith(
        "451 4.3.0 Quell: the message has 2 recipients; split it first")


def test_an_abort_forgets_the_message(server):
    """Its login and its recipient do not count for the next one."""
    server.link.sendall(
        packet(b"DM", "{auth_authen}", "listmonk") + packet(b"M", "<a@example.com>")
        + packet(b"R", f"<{address()}>") + packet(b"A"))
    assert "no stream" in server.send(HELLO, address(), sender="a@example.com").decision
    assert server.send(HELLO, address()).decision == "accept"


def test_older_mail_servers(pair):
    """One that waits for each reply works; one that cannot change the sender gets no mail out."""
    with MailServer(port_of(pair.node), version=2, flags=0x7F) as server:
        assert server.version == 2 and server.send(HELLO, address()).url
    with MailServer(port_of(pair.node), actions=0x3F) as server:
        assert "milter_protocol = 6" in server.send(HELLO, address()).decision


OFFER = packet(b"O", raw=struct.pack(">III", 6, 0x1FF, 0x1FFFFF))


@pytest.mark.parametrize("said", [
    b"GET / HTTP/1.1\r\n\r\n", b"\0\0\0\0", packet(b"E"), packet(b"O", raw=b"\6"), OFFER + OFFER,
    OFFER + packet(b"E"), OFFER + packet(b"?"), OFFER + struct.pack(">I", (1 << 20) + 1),
    OFFER + packet(b"M", "<>") + packet(b"L", raw=b"To") + packet(b"E")])
def test_what_is_not_the_protocol_closes_the_connection(pair, said):
    """No message is accepted."""
    answer = raw(f"127.0.0.1:{port_of(pair.node)}", said)
    assert len(answer) == (17 if said.startswith(OFFER) else 0), answer


def test_memory_is_bounded(pair, server):
    """For one message, and for all that are in progress; afterwards the memory is free again."""
    image = b"Content-Type: image/png\r\nContent-Transfer-Encoding: base64\r\n\r\n"
    assert "larger than 48 MiB" in server.send(image + b"A" * (48 << 20), address()).decision
    with contextlib.ExitStack() as stack:
        for sender in ("<>", "<news@shop.example>"):
            # Without flags, the milter confirms each chunk.
            slow = stack.enter_context(MailServer(port_of(pair.node), flags=0))
            for said in (packet(b"M", sender), *[packet(b"B", raw=b"A" * 1_000_000)] * 31):
                slow.tell(said, 0)
        assert "too many large" in server.send(image + b"A" * (8 << 20), address()).decision
        assert server.send(HELLO, address()).decision == "accept"
    eventually(lambda: server.send(image + b"A" * (8 << 20), address()).decision == "accept",
               "the memory is free")


def test_one_senders_domain_takes_half_of_the_memory(pair, server):
    large = b"Content-Type: image/png\r\nContent-Transfer-Encoding: base64\r\n\r\n"
    large += b"A" * (8 << 20)
    with MailServer(port_of(pair.node), flags=0) as slow:
        for said in (packet(b"M", "<cron@EXAMPLE.com>"),
                     *[packet(b"B", raw=b"A" * 1_000_000)] * 35):
            slow.tell(said, 0)
        assert "too many large" in server.send(large, address()).decision
        assert server.send(large[:500_000], address()).decision == "accept"
        with MailServer(port_of(pair.node)) as other:
            listed = b"List-Id: Offers\r\n" + large
            assert other.send(listed, address(), sender="a@shop.example").decision == "accept"


def test_a_frequency_cap_counts_a_retry_once(fresh):
    """Messages that reuse a Message-ID differ in their queue ID."""
    one, reader = fresh(*FLAGS), address()
    run(one, "fn", "deploy", "--shipped", "cap")
    with MailServer(port_of(one.node)) as server:
        def decisions(person, ids):
            return [server.send(f"{RECEIVED}{id}\nMessage-ID: <a@b>\n{HELLO}", person).decision
                    for id in ids]
        eventually(lambda: decisions(address(), "abcd") == ["accept"] * 3 + ["discard"], "the cap")
        assert decisions(reader, "aaabbcda") == ["accept"] * 6 + ["discard", "accept"]
        other = address()
        assert {server.send(f"{RECEIVED}{id}\nX-Quell-Message: 7\n{HELLO}", other).decision
                for id in "abcd"} == {"accept"}


def test_unknown_defers(fresh):
    """A cache node whose upstream node is gone does not know a new recipient."""
    one = fresh(*FLAGS, caches=1)
    with MailServer(port_of(one.caches[0])) as server:
        eventually(lambda: server.send(HELLO, address()).decision == "accept", "a lease")
        before = counted(one.caches[0], "deferred")
        one.node.kill()
        assert server.send(HELLO, address()).decision == (
            "451 4.3.0 Quell: suppression status unknown, try again later")
    assert counted(one.caches[0], "deferred") == before + 1


def test_rules_are_validated_and_reloaded(tmp_path):
    """A reload applies to a connection that is open."""
    node = Configured(tmp_path, milter_listen="127.0.0.1")
    for rules, says in ((["sender news marketing"], "is not a rule"), (["user a"], "is not a rule"),
                        (["from *@example.com a"], "is not a rule"),
                        (["default skip", "user a b"], "put `default` last")):
        node.write(milter_rules=rules)
        done = quell("config", "check", node.file)
        assert done.returncode != 0 and "milter_rules: " in done.stderr and says in done.stderr
    node.write(milter_rules=None)
    with node, node.until(lambda: MailServer(node.base + OFFSET), "the milter") as server:
        assert "no stream" in server.send(HELLO, address()).decision
        node.reload(milter_rules=["default skip"])
        eventually(lambda: server.send(HELLO, address()).decision == "accept", "the new rule")
