"""Docs/sending/milter.md: the files of Deploy/postfix, with a real Postfix and OpenDKIM.

Only ports, folders, the relay host, and the user and log of OpenDKIM differ from the files."""

import base64
import contextlib
import os
import re
import select
import smtplib
import socket
import socketserver
import ssl
import subprocess
import threading
import time
from typing import NamedTuple

import pytest
import yaml

from api import FORM, ONE_CLICK, Api, visit
from cluster import DEADLINE, ROOT, Cluster, address, background, eventually, is_heard, quell
from milter import PLACEHOLDER, parsed, port_of
from postfix import Postfix, shipped
from sending import Sink, dkim_key
from signing import openssl

pytestmark = [pytest.mark.slow, pytest.mark.integration]

PAGE = (ROOT / "Docs" / "sending" / "milter.md").read_text(encoding="utf-8")
NEWS = ("From: News <news@example.com>\r\nSubject: News\r\nMIME-Version: 1.0\r\n"
        "List-Unsubscribe: <https://app.example/u>\r\nContent-Type: text/html\r\n\r\n"
        f'{"<b>x</b>" * 122}<a href="{PLACEHOLDER}">Unsubscribe</a>\r\n')
"""Postfix breaks its long line within the placeholder."""


class Local(socketserver.ThreadingTCPServer):
    """A server on a free port that runs a function for each connection."""

    daemon_threads = True

    def __init__(self, serve):
        super().__init__(("127.0.0.1", 0), lambda link, *_: serve(link))
        self.port = self.server_address[1]
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


def accept_logins(link):
    """Dovecot's authentication protocol, which accepts every PLAIN login."""
    link.sendall(b"VERSION\t1\t2\nMECH\tPLAIN\tplaintext\nSPID\t1\nCUID\t1\nDONE\n")
    for line in link.makefile("rb"):
        if line.startswith(b"AUTH"):
            user = base64.b64decode(line.partition(b"resp=")[2]).split(b"\0")[1]
            link.sendall(b"OK\t%s\tuser=%s\n" % (line.split(b"\t")[1], user))


def relay(link, port, commands):
    """Passes a connection on to the milter, and notes the command of each packet that it sends."""
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as milter:
        for end in (link, milter):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        heard = b""
        while part := (source := select.select([link, milter], [], [])[0][0]).recv(1 << 16):
            heard += part if source is milter else b""
            while len(heard) >= (length := 4 + int.from_bytes(heard[:4], "big")):
                commands.append(chr(heard[4]))
                heard = heard[length:]
            (link if source is milter else milter).sendall(part)


class Site(NamedTuple):
    """A mail server, and what is around it."""

    cluster: Cluster
    mail: Postfix
    sink: Sink
    commands: list[str]

    def send(self, *recipients, content=NEWS, login=""):
        """Sends as an application does, and asserts that it sees no error."""
        with smtplib.SMTP("127.0.0.1", self.mail.port, timeout=DEADLINE) as client:
            if login:
                client.starttls(context=ssl.create_default_context(cafile=self.mail.dir / "tls"))
                client.login(login, "password")
            assert client.sendmail("app@example.com", recipients, content) == {}

    def arrived(self, recipient):
        """Waits for the one message to this recipient."""
        eventually(lambda: recipient in self.sink.recipients, f"mail to {recipient}")
        [mail] = [one for one in self.sink.mails if recipient in one.recipients]
        assert mail.recipients == [recipient]
        return mail

    def dropped(self, recipient):
        """Waits until the milter has discarded the message to this recipient."""
        eventually(lambda: self.mail.said(recipient, "milter triggers DISCARD action"), "dropped")
        assert recipient not in self.sink.recipients


@contextlib.contextmanager
def running(folder, has_sasl):
    """The set-up of the page. With SASL it also has a relay that watches the milter."""
    keys = yaml.safe_load(re.search(r"```yaml\n(.*?)```", PAGE, re.S)[1])
    by_login = ["user listmonk marketing/news", "user shop transactional"] if has_sasl else []
    keys["milter_rules"] = ",".join(by_login + keys["milter_rules"])
    del keys["lmtp_listen"], keys["postfix_listen"]  # `quell dev` always sets them
    flags = [word for key, value in keys.items() for word in ("--" + key.replace("_", "-"), value)]
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Cluster(folder / "dev", "--worker-threads", "1", *flags))
        sink, commands, milter = stack.enter_context(Sink()), [], port_of(cluster.node)
        mail = Postfix(folder / "mail", "")
        mail.dir.mkdir()
        mail.sink, signer = sink.port, mail.port + 5
        mail.use_shipped(cluster.node, {":8891": f":{signer}"})
        if has_sasl:
            logins, tls = stack.enter_context(Local(accept_logins)), mail.dir / "tls"
            tls.write_bytes(openssl(
                "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                "-keyout", "-", "-subj", "/CN=mail", "-addext", "subjectAltName=IP:127.0.0.1"))
            mail.settings += (
                f"smtpd_sasl_type = dovecot\nsmtpd_sasl_path = inet:127.0.0.1:{logins.port}\n"
                f"smtpd_tls_chain_files = {tls}\nsmtpd_tls_security_level = may\n"
                "quell_logins = yes\n")
            milter = stack.enter_context(
                Local(lambda link: relay(link, port_of(cluster.node), commands))).port
        mail.settings += f"quell_milter = inet:127.0.0.1:{milter}\n"
        (folder / "key").write_bytes(dkim_key())
        (folder / "opendkim.conf").write_text("RequireSafeKeys no\n" + shipped("opendkim.conf", {
            "/etc/dkimkeys/mail.private": folder / "key", "inet:8891": f"inet:{signer}",
            "/run/opendkim": folder, "UserID opendkim\n": "", "Syslog yes": "Syslog no"}))
        stack.enter_context(
            background(["/usr/sbin/opendkim", "-f", "-x", folder / "opendkim.conf"]))
        eventually(lambda: is_heard(signer), "OpenDKIM listens")
        stack.enter_context(mail)
        yield Site(cluster, mail, sink, commands)


@pytest.fixture(scope="module", name="site")
def _site(tmp_path_factory):
    with running(tmp_path_factory.mktemp("milter"), has_sasl=False) as made:
        yield made


def assert_signed(mail):
    """dkimpy verifies the signature, and `quell lint` finds nothing."""
    import dkim
    record = b"v=DKIM1; p=" + base64.b64encode(
        openssl("rsa", "-pubout", "-outform", "DER", said=dkim_key()))
    assert dkim.verify(mail.content, dnsfunc=lambda *_, **__: record), mail.content
    done = quell("lint", "-", stdin=mail.content.decode())
    assert done.returncode == 0, (done.stdout, mail.content)


def test_four_recipients(site):
    """Two get their own signed link, one is dropped, and one becomes a hard bounce."""
    api = Api(site.cluster.node)
    ann, bo, stopped, dead = (address(name) for name in ("ann", "bo", "stopped", "dead"))
    api.suppress(stopped)
    site.sink.moods[dead] = b"550 5.1.1 User unknown"
    site.send(ann, stopped, dead, bo)
    site.dropped(stopped)
    eventually(lambda: api.check(dead)["reason"] == "hard_bounce", "the hard bounce")
    for reader in (ann, bo):
        mail = site.arrived(reader)
        assert_signed(mail)
        message = parsed(mail.content)
        url = re.match("<([^>]+)>", message["List-Unsubscribe"])[1]
        assert f'<a href="{url}">' in message.get_content() and "@m.example.com" in mail.sender
        assert api.decision(reader) == "allow"
        visit(site.cluster.node, "POST", url.rpartition("/")[2], ONE_CLICK, FORM)
        assert api.decision(reader) == "deny"
    assert "app@example.com" not in site.sink.recipients, "the application got a bounce"
    assert not re.search("warning: (?!.*overriding earlier entry)", site.mail.log), site.mail.log


def test_a_batch_goes_on_after_a_suppressed_recipient(site):
    """One message each on one connection; a 554 made Django's `send_mass_mail` stop there."""
    count = 1_000 if os.environ.get("QUELL_LIVE") == "full" else 8
    people, started = [address() for _ in range(count)], time.monotonic()
    Api(site.cluster.node).suppress(people[1])
    with smtplib.SMTP("127.0.0.1", site.mail.port, timeout=DEADLINE) as client:
        for reader in people:
            assert client.sendmail("app@example.com", [reader], NEWS) == {}
    eventually(lambda: set(people) - set(site.sink.recipients) == {people[1]}, "the others")
    print(f"\n{count / (time.monotonic() - started):.0f} messages a second")
    site.dropped(people[1])


def test_no_campaign_passes_as_transactional(site):
    """With the page's rules, whatever its From address, and without a login."""
    stopped, other = address(), address()
    for reader in (stopped, other):
        Api(site.cluster.node).suppress(reader)
    content = "From: editor@example.com\r\nSubject: a\r\n\r\nHello\r\n"
    site.send(stopped, content="X-Listmonk-Campaign: 1\r\n" + content)
    site.send(other, content=content)
    eventually(lambda: site.mail.said(other, "no stream for this message"), "the mail waits")
    site.dropped(stopped)


def test_the_sendmail_command(site):
    """As PHP's `mail()` uses it for WordPress."""
    reader, stopped = address(), address()
    Api(site.cluster.node).suppress(stopped)
    subprocess.run(
        ["/usr/sbin/sendmail", "-C", site.mail.dir / "conf", "-t", "-i"], check=True, text=True,
        input=f"To: {reader}\nBcc: {stopped}\n" + NEWS.replace("\r", ""))
    assert_signed(site.arrived(reader))
    site.dropped(stopped)


def test_port_25_takes_only_inbound_mail(site):
    """Nothing leaves through it without a check."""
    api, reader = Api(site.cluster.node), address()
    box = api.links([reader])[0]["headers"]["List-Unsubscribe"].partition("<mailto:")[2]
    with smtplib.SMTP("127.0.0.1", site.mail.port + 2, timeout=DEADLINE) as client:
        refused = client.sendmail(
            reader, [box.partition("?")[0], "a@example.org"], "Subject: unsubscribe\r\n\r\n")
    assert list(refused) == ["a@example.org"]
    eventually(lambda: api.decision(reader) == "deny", "the opt-out")


def test_mail_waits_for_quell_and_for_a_misspelled_topic(site):
    """The application sees no error, and nothing is lost."""
    reader, early = address(), address()
    site.send(early, content="X-Quell-Topic: autumn\r\n" + NEWS)
    eventually(lambda: site.mail.said(early, "status=deferred"), "the mail waits")
    assert "`marketing/autumn` is not a known" in site.mail.run("postqueue", "-p")
    site.cluster.node.kill()
    site.send(reader)
    eventually(lambda: site.mail.said(reader, "status=deferred"), "the mail waits")
    assert site.mail.said(reader, "451 4.7.1 Service unavailable"), site.mail.log
    assert not {reader, early} & set(site.sink.recipients)
    site.cluster.node.run()
    done = quell("topic", "add", "autumn", "--stream", "marketing", "--cluster", site.cluster.file)
    assert done.returncode == 0, done

    def delivered():
        site.mail.flush()
        return {reader, early} <= set(site.sink.recipients)
    eventually(delivered, "the mail leaves the queue", every=0.3)
    assert_signed(site.arrived(reader))
    assert b"X-Quell" not in site.arrived(early).content


def test_a_login_chooses_the_stream_in_one_round_trip(tmp_path):
    """The login survives the split and is not disclosed; a client cannot claim one in a header."""
    with running(tmp_path, has_sasl=True) as site:
        reader, stopped, other = address(), address(), address()
        Api(site.cluster.node).suppress(stopped)
        content = "From: a@example.com\r\nSubject: a\r\n\r\nHello\r\n"
        site.send(reader, stopped, content=content, login="listmonk")
        site.send(other, content="X-Quell-User: listmonk\r\n" + content, login="shop")
        assert_signed(site.arrived(reader))
        site.dropped(stopped)
        assert b"listmonk" not in site.arrived(reader).content + site.arrived(other).content
        assert b"List-Unsubscribe" not in site.arrived(other).content
        # Postfix waits once for each decision, and once for the negotiation of a connection.
        assert sorted(one for one in site.commands if one not in "Omheb") == ["c", "c", "d"]
