"""Deploy/postfix between an application and a provider, with the settings that the manual shows."""

import base64
import contextlib
import os
import re
import signal
import smtplib
import ssl
import subprocess
import threading
import time
from types import SimpleNamespace

import pytest

from api import Api
from cluster import DEADLINE, ROOT, Cluster, address, eventually
from milter import PLACEHOLDER, parsed
from postfix import Postfix
from sending import Session, Sink
from signing import openssl

pytestmark = [pytest.mark.slow, pytest.mark.integration]

IS_FULL = os.environ.get("QUELL_LIVE") == "full"
SECONDS = 1_200 if IS_FULL else DEADLINE
RULES = ("header Subject=Sale marketing/offers, from news@example.com marketing/news,"
         "from orders@example.com transactional, from login@example.com transactional,"
         "user listmonk@example.com marketing/news")
TRANSACTIONAL = "X-Quell-Stream: transactional\r\n"
SALE = "Subject: Sale\r\n"
LIST_ID = "List-Id: <app.example.com>\r\n"
OWN_LINK = "List-Unsubscribe: <https://app.example/u>\r\n"


def settings(page, language="ini"):
    """The lines of main.cf, or of another file, that a page shows."""
    text = (ROOT / "Docs" / "sending" / page).read_text()
    return "".join(re.findall(rf"```{language}\n(.*?)```", text, re.S))


class ProviderSession(Session):
    """Requires STARTTLS and a login, and delays its reply to DATA while it is throttled.

    Mail to an `urgent` recipient is never delayed, so only Postfix can make it wait."""

    is_urgent = False

    def handle(self):
        """Accepts messages after the login."""
        with contextlib.suppress(OSError):
            self.expect(b"220 provider", b"EHLO")
            self.expect(b"250-provider\r\n250 STARTTLS", b"STARTTLS")
            self.request.sendall(b"220 ready\r\n")
            with self.server.tls.wrap_socket(self.request, server_side=True) as self.request:
                self.rfile.close()
                self.rfile = self.request.makefile("rb")
                self.rfile.readline()
                self.expect(b"250-provider\r\n250 AUTH PLAIN",
                            b"AUTH PLAIN " + base64.b64encode(self.server.login))
                self.lines = self.rfile
                self.rfile = SimpleNamespace(readline=self.read, close=self.lines.close)
                self.wfile = SimpleNamespace(write=self.reply, closed=True, close=lambda: None)
                super().handle()

    def read(self):
        """The next line."""
        line = self.lines.readline()
        if line.startswith(b"RCPT"):
            self.is_urgent = b"<urgent" in line
        return line

    def expect(self, reply, command):
        """Disconnects unless this command follows the reply."""
        self.request.sendall(reply + b"\r\n")
        if not self.rfile.readline().startswith(command):
            raise ConnectionError

    def reply(self, line):
        """The sink's greeting becomes the reply to AUTH."""
        if line.startswith(b"354") and not self.is_urgent:
            self.server.unthrottled.wait()
        self.request.sendall(line.replace(b"220 ", b"235 "))


class Relay(Postfix):
    """Postfix with its node and its provider."""

    def __init__(self, folder, node, provider, more):
        super().__init__(folder, "")
        folder.mkdir()
        self.node, self.api, self.provider = node, Api(node), provider
        (folder / "tls.pem").write_bytes(openssl(
            "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
            "-keyout", "-", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"))
        host = self.serve(provider, "shop")
        (folder / "provider").write_text(f"{host} shop:secret\n")
        (folder / "sasl").mkdir()
        (folder / "sasl" / "smtpd.conf").write_text(
            settings("milter.md", "text").replace("/etc", str(folder)))
        (folder / "provider").chmod(0o600)
        # On a busy machine, the node may need longer than the usual deadline.
        self.use_shipped(node, {"/etc/ssl/certs/ca-certificates.crt": folder / "tls.pem",
                                "quell_deadline = 2s": "quell_deadline = 60s"})
        shown = settings("milter.md").replace("[smtp.example.net]:587", host)
        assert f"relayhost = {host}" in shown
        self.settings += shown.replace("/etc/postfix", str(folder)) + more

    def serve(self, sink, user):
        """Makes a sink a provider that accepts this user; returns its name for Postfix."""
        sink.RequestHandlerClass, sink.unthrottled = ProviderSession, threading.Event()
        sink.unthrottled.set()
        sink.login = f"\0{user}\0secret".encode()
        sink.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        sink.tls.load_cert_chain(self.dir / "tls.pem")
        return f"[localhost]:{sink.port}"

    def median_delay(self, sender, people):
        """Sends one password reset after the other, and waits for each."""
        delays = []
        for one in people:
            started = time.monotonic()
            self.send(sender, [one], TRANSACTIONAL)
            assert b"X-Quell" not in self.arrived([one])[0].content
            delays.append(time.monotonic() - started)
        return f"{sorted(delays)[len(people) // 2] * 1000:.0f} ms"

    def send(self, sender, recipients, head="", body="Hello"):
        """One message to each recipient; the application sees no error."""
        content = f"From: {sender}@example.com\r\n{head}\r\n{body}\r\n"
        with smtplib.SMTP("127.0.0.1", self.port, timeout=SECONDS) as client:
            for one in recipients:
                assert client.sendmail(f"{sender}@example.com", [one], content) == {}

    def arrived(self, recipients):
        """Waits for mail to all of them, and returns it."""
        eventually(lambda: set(recipients) <= set(self.provider.recipients), "the mail", SECONDS)
        return [mail for mail in self.provider.mails if mail.recipients[0] in recipients]

    def logs(self, pattern, count=1):
        """Waits for so many matches in the log."""
        eventually(lambda: len(re.findall(pattern, self.log)) >= count, pattern, SECONDS,
                   every=2 if count > 1_000 else 0.05)

    def drain(self):
        """Has Postfix attempt all deferred mail, until the queue is empty."""
        def is_empty():
            self.flush()
            return not any(names for queue in ("maildrop", "incoming", "active", "deferred") * 2
                           for _, _, names in os.walk(self.dir / "queue" / queue))
        eventually(is_empty, "an empty queue", SECONDS, every=5 if IS_FULL else 0.5)


@pytest.fixture(name="start")
def _start(tmp_path):
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Cluster(
            tmp_path / "dev", "--worker-threads", "1", "--milter-listen", "127.0.0.1",
            "--milter-rules",
            RULES, "--mail-domain", "m.example.com", "--public-url", "https://u.example.com"))
        provider = stack.enter_context(Sink())
        yield lambda more="": stack.enter_context(
            Relay(tmp_path / "mail", cluster.node, provider, more))


def test_an_opt_out_stops_queued_mail_of_its_topic(start):
    """The copies wait in the active queue, and the first ones already have their connection."""
    relay = start()
    readers = [address() for _ in range(4_499 if IS_FULL else 18)]
    leavers = readers[::9]
    relay.provider.unthrottled.clear()
    relay.send("news", readers)
    relay.send("orders", leavers)
    relay.send("offers", leavers[:1], "Subject: Sale\r\n")
    relay.logs(r"quell-split.*status=sent", len(readers) + len(leavers) + 1)
    for one in leavers:
        relay.api.suppress(one)
    relay.provider.unthrottled.set()
    relay.drain()
    assert sorted((mail.sender, *mail.recipients) for mail in relay.provider.mails) == sorted(
        [("news@example.com", one) for one in set(readers) - set(leavers)]
        + [("orders@example.com", one) for one in leavers] + [("offers@example.com", leavers[0])])
    for mail in relay.provider.mails:
        assert b"quell-recheck" not in mail.content.lower()
        assert (b"<https://u.example.com/u/" in mail.content) != mail.sender.startswith("orders")

    dead = address()
    relay.provider.moods[dead] = b"550 5.1.1 User unknown"
    relay.send("orders", [dead])
    [bounce] = relay.arrived(["orders@example.com"])
    assert f"Final-Recipient: rfc822; {dead}".encode() in bounce.content


def test_an_outage_stops_all_but_sign_in_mail(start):
    """A deny holds before it, and the waiting mail leaves after it."""
    relay = start("quell_fail_open_header = no\n")
    blocked, left, queued, held = (address() for _ in range(4))
    relay.api.suppress(blocked, reason="legal")
    relay.api.suppress(left, topic="offers")
    relay.send("login", [blocked])
    relay.send("login", [left], SALE)
    relay.logs("milter triggers DISCARD", 2)
    relay.provider.unthrottled.clear()
    relay.send("login", [queued], SALE)
    relay.logs(f"{queued}.*status=sent")
    relay.send("login", [held], SALE + "X-Quell-Topic: autumn\r\n")
    relay.logs(f"{held}.*status=deferred")
    relay.node.kill()
    relay.provider.unthrottled.set()
    relay.flush()
    relay.logs(f"{held}.*status=deferred.*Service unavailable")

    marketing = "X-Quell-Stream: marketing\r\n"
    attached = (LIST_ID + "Content-Type: message/rfc822\r\n", TRANSACTIONAL + "\r\nHello")
    waiting = {address(): mail for mail in [
        ("news",), ("orders", TRANSACTIONAL), ("login", SALE + OWN_LINK), ("login", marketing),
        ("login", TRANSACTIONAL, PLACEHOLDER), ("login", *attached)]}
    ambiguous = {address(): ("login", head)
                 for head in (marketing + TRANSACTIONAL, TRANSACTIONAL + marketing + LIST_ID)}
    resets = {address(): ("login", head)
              for head in ("", TRANSACTIONAL + LIST_ID, LIST_ID + TRANSACTIONAL)}
    for one, (sender, *content) in (waiting | ambiguous | resets).items():
        relay.send(sender, [one], *content)
    for mail in relay.arrived(resets):
        assert b"Quell" not in mail.content
    for one in (queued, *waiting, *ambiguous):
        relay.logs(f"{one}.*:({relay.port + 3}|{relay.provider.port}),.*status=deferred|"
                   f"{one}.*relay=none.*status=deferred")
    assert sorted(relay.provider.recipients) == sorted(resets)
    assert len(re.findall("quell-fail-open.*warning.*[Mm]ilter", relay.log)) == len(resets)
    relay.node.run()

    def has_sent_the_rest():
        if not IS_FULL:  # The full drill waits for Postfix's own retry.
            relay.flush()
        return sorted(relay.provider.recipients) == sorted([queued, *waiting, *resets])
    eventually(has_sent_the_rest, "the waiting mail", SECONDS, every=1)


def test_resets_overtake_a_newsletter_of_the_same_sender(start):
    """The provider is throttled, and the node runs, is stopped, and is frozen."""
    relay = start(f"quell_fail_open_senders =\nquell_deadline = {2 if IS_FULL else 1}s\n")
    readers = [address() for _ in range(5_000 if IS_FULL else 8)]
    late = [address() for _ in range(200 if IS_FULL else 2)]
    leavers, resets, receipt = readers[::7] + late, [], address("urgent")

    def send_resets(state):
        people = [address("urgent") for _ in range(100 if IS_FULL else 1)]
        print(f"\nmedian delay of a reset, node {state}: {relay.median_delay('hello', people)}")
        resets.extend(people)

    relay.provider.unthrottled.clear()
    relay.send("hello", readers, SALE)
    relay.logs(r"quell-split.*status=sent", len(readers))
    for one in leavers:
        relay.api.suppress(one, topic="offers")
    relay.send("orders", [receipt])
    relay.arrived([receipt])
    send_resets("running")
    relay.node.kill()
    relay.send("hello", late[::2], SALE)
    send_resets("stopped")
    relay.node.run()
    relay.node.pause()
    try:
        relay.provider.unthrottled.set()
        relay.send("hello", late[1::2], SALE)
        relay.flush()
        send_resets("frozen")
        assert relay.provider.recipients == [receipt, *resets]
    finally:
        relay.node.signal(signal.SIGCONT)
    relay.drain()
    assert sorted(relay.provider.recipients) == sorted({receipt, *resets, *readers} - {*leavers})
    assert {mail.sender for mail in relay.provider.mails[1:]} == {"hello@example.com"}


def test_logins_own_relays_and_large_mail(start, tmp_path):
    """The login also classifies a message that made the second pass."""
    with Sink() as own:
        relay = start(
            f"sender_dependent_relayhost_maps = regexp:{{{{ /^blog@/ [localhost]:{own.port} }}}}\n"
            f"smtp_sasl_password_maps = texthash:{tmp_path}/mail/provider,"
            " inline:{ blog@example.com=blog:secret }\n"
            "smtp_sender_dependent_authentication = yes\nmynetworks =\n")
        relay.serve(own, "blog")
        # Debian 12 reads this folder instead of cyrus_sasl_config_path.
        (relay.dir / "conf" / "sasl").symlink_to(relay.dir / "sasl")
        subprocess.run(["/usr/sbin/saslpasswd2", "-p", "-f", relay.dir / "sasldb2",
                        "-c", "-u", "example.com", "listmonk"], input=b"password", check=True)
        (relay.dir / "sasldb2").chmod(0o644)
        reader, customer = address(), address()
        attachment = base64.encodebytes(bytes(25 << 20)).replace(b"\n", b"\r\n")
        with smtplib.SMTP("localhost", relay.port, timeout=SECONDS) as client:
            with pytest.raises(smtplib.SMTPNotSupportedError):
                client.login("listmonk@example.com", "password")
            client.starttls(context=ssl.create_default_context(cafile=relay.dir / "tls.pem"))
            with pytest.raises(smtplib.SMTPAuthenticationError):
                client.login("listmonk@example.com", "wrong")
            with pytest.raises(smtplib.SMTPRecipientsRefused):
                client.sendmail("blog@example.com", [reader], "\r\nHello\r\n")
            client.login("listmonk@example.com", "password")
            client.sendmail("blog@example.com", [reader], LIST_ID + "\r\nHello\r\n")
            client.sendmail("orders@example.com", [customer], (
                b"From: orders@example.com\r\nContent-Type: application/pdf\r\n"
                b"Content-Transfer-Encoding: base64\r\n\r\n" + attachment))
        eventually(lambda: own.recipients == [reader], "the sender's own relay", SECONDS)
        assert own.mails[0].sender == "blog@example.com"
        assert b"<https://u.example.com/u/" in own.mails[0].content
        is_whole = relay.arrived([customer])[0].content.endswith(attachment)
        assert is_whole


def test_observe_mode_sends_everything(start):
    """Also mail that no rule matches, and while the node is down; urgent mail goes first."""
    relay = start(settings("move-to-quell.md"))
    left, other, receipt, reset = address(), address(), address("urgent"), address("urgent")
    early, late = ([address() for _ in range(8)] for _ in range(2))
    relay.api.suppress(left)
    relay.send("news", [left], OWN_LINK)
    relay.send("other", [other], OWN_LINK)
    eventually(lambda: [
        (row["rule"], row["outcome"]) for row in relay.api.ok("GET", "/v1/observations")["counts"]
    ] == [("from news@example.com", "unsubscribe"),
          ("unclassified", "error")], "the counts")
    relay.provider.unthrottled.clear()
    relay.send("news", early, OWN_LINK)
    relay.logs(r"quell-split.*status=sent", 2 + len(early))
    relay.send("orders", [receipt], OWN_LINK)
    relay.arrived([receipt])
    relay.node.kill()
    relay.send("news", late, OWN_LINK)
    relay.logs(r"quell-split.*status=sent", 3 + len(early + late))
    subprocess.run(
        ["/usr/sbin/sendmail", "-C", relay.dir / "conf", "-f", "news@example.com", reset],
        input=f"From: news@example.com\n{TRANSACTIONAL}{OWN_LINK}\nHello\n", text=True, check=True)
    relay.arrived([reset])
    relay.provider.unthrottled.set()
    for mail in relay.arrived([left, other, receipt, reset, *early, *late]):
        assert parsed(mail.content).get_all("List-Unsubscribe") == ["<https://app.example/u>"]
        assert mail.sender == parsed(mail.content)["From"]


def test_a_hung_node_and_an_untrusted_provider(start):
    """Sign-in mail passes the milter after the deadline, and stops at the wrong certificate."""
    relay = start("quell_deadline = 1s\nsmtp_tls_CAfile =\n")
    relay.node.pause()
    try:
        relay.send("login", [address()])
        relay.logs("status=deferred.*certificate not (trusted|verified)")
    finally:
        relay.node.signal(signal.SIGCONT)
    assert not relay.provider.mails
