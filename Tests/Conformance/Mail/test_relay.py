"""Deploy/postfix between an application and a provider, with the settings that the manual shows."""

import base64
import contextlib
import os
import re
import signal
import smtplib
import ssl
import threading
import time
from types import SimpleNamespace

import pytest

from api import Api
from cluster import ROOT, Cluster, address, eventually
from milter import PLACEHOLDER, parsed
from postfix import Postfix
from sending import Session, Sink
from signing import openssl

pytestmark = pytest.mark.integration

IS_FULL = os.environ.get("QUELL_LIVE") == "full"
SECONDS = 1_200 if IS_FULL else 90
RULES = ("header Subject=Sale marketing/offers, from news@example.com marketing/news,"
         "from orders@example.com transactional, from login@example.com transactional")
OWN_LINK = "List-Unsubscribe: <https://app.example/u>\r\n"


def settings(page):
    """The lines of main.cf that a page shows."""
    text = (ROOT / "Docs" / "sending" / page).read_text()
    return "".join(re.findall(r"```ini\n(.*?)```", text, re.S))


class ProviderSession(Session):
    """Requires STARTTLS and a login, and delays its reply to DATA while it is throttled."""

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
                            b"AUTH PLAIN " + base64.b64encode(b"\0shop\0secret"))
                self.wfile = SimpleNamespace(write=self.reply, closed=True, close=lambda: None)
                super().handle()

    def expect(self, reply, command):
        """Disconnects unless this command follows the reply."""
        self.request.sendall(reply + b"\r\n")
        if not self.rfile.readline().startswith(command):
            raise ConnectionError

    def reply(self, line):
        """The sink's greeting becomes the reply to AUTH."""
        if line.startswith(b"354"):
            self.server.unthrottled.wait()
        self.request.sendall(line.replace(b"220 ", b"235 "))


class Relay(Postfix):
    """Postfix with its node and its provider."""

    def __init__(self, folder, node, provider, more):
        super().__init__(folder, "")
        folder.mkdir()
        self.node, self.api, self.provider = node, Api(node), provider
        (folder / "tls").write_bytes(openssl(
            "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
            "-keyout", "-", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"))
        provider.RequestHandlerClass, provider.unthrottled = ProviderSession, threading.Event()
        provider.unthrottled.set()
        provider.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        provider.tls.load_cert_chain(folder / "tls")
        host = f"[localhost]:{provider.port}"
        (folder / "provider").write_text(f"{host} shop:secret\n")
        (folder / "provider").chmod(0o600)
        # On a busy machine, the node may need longer than the usual deadline.
        self.use_shipped(node, {"/etc/ssl/certs/ca-certificates.crt": folder / "tls",
                                "quell_deadline = 2s": "quell_deadline = 60s"})
        shown = settings("milter.md").replace("[smtp.example.net]:587", host)
        assert f"relayhost = {host}" in shown
        self.settings += shown.replace("/etc/postfix", str(folder)) + more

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
            tmp_path / "dev", "--loops", "1", "--milter-listen", "127.0.0.1", "--milter-rules",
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
    relay, blocked, queued = start(), address(), address()
    count = 100 if IS_FULL else 3
    before, during, readers = ([address() for _ in range(count)] for _ in range(3))

    def median_delay(people):
        delays = []
        for one in people:
            started = time.monotonic()
            relay.send("login", [one], "X-Quell-Stream: transactional\r\n")
            assert b"X-Quell" not in relay.arrived([one])[0].content
            delays.append(time.monotonic() - started)
        return f"{sorted(delays)[count // 2] * 1000:.0f} ms"

    relay.api.suppress(blocked, reason="legal")
    relay.send("login", [blocked])
    relay.logs("milter triggers DISCARD")
    usual = median_delay(before)
    relay.provider.unthrottled.clear()
    relay.send("news", [queued])
    relay.logs(f"{queued}.*status=sent")
    relay.node.kill()
    relay.provider.unthrottled.set()
    relay.send("news", readers)
    disguised = [address() for _ in range(3)]
    relay.send("login", disguised[:1], "Subject: Sale\r\n" + OWN_LINK)
    relay.send("login", disguised[1:2], "X-Quell-Stream: marketing\r\n")
    relay.send("login", disguised[2:], "Subject: Sale\r\n", PLACEHOLDER)
    print(f"\nmedian delay of a reset: {usual} with Quell, {median_delay(during)} without")
    waiting = [queued, *readers, *disguised]
    for one in waiting:
        relay.logs(f"{one}.*status=deferred")
    assert relay.provider.recipients == before + during
    assert len(re.findall("quell-fail-open.*warning.*[Mm]ilter", relay.log)) == count
    relay.node.run()
    if not IS_FULL:  # The full drill waits for Postfix's own retry.
        relay.drain()
    assert len(relay.arrived(waiting)) == len(waiting)


def test_observe_mode_sends_everything(start):
    """Also mail that no rule matches, and while the node is down."""
    relay = start(settings("move-to-quell.md"))
    left, other, late = address(), address(), address()
    relay.api.suppress(left)
    relay.send("news", [left], OWN_LINK)
    relay.send("other", [other], OWN_LINK)
    eventually(lambda: [
        (row["rule"], row["outcome"]) for row in relay.api.ok("GET", "/v1/observations")["counts"]
    ] == [("from news@example.com", "unsubscribe"), ("unclassified", "error")], "the counts")
    relay.node.kill()
    relay.send("news", [late], OWN_LINK)
    for mail in relay.arrived([left, other, late]):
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
