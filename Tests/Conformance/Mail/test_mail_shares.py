"""One tenant's inbound mail leaves room for the others, at the parser and in the review folder."""

import contextlib
import os
import select
import signal
import smtplib
from pathlib import Path

import pytest

from api import Api
from cluster import DEADLINE, Cluster, address, command_line, split
from mails import hand

DOMAIN = "m.example.com"


@pytest.fixture(scope="module")
def mailed(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("shares") / "dev", "--worker-threads", "1",
                 "--mail-domain", DOMAIN) as cluster:
        yield cluster.node


def unfinished(stack, node, recipient, text):
    """A connection that has sent all of a mail but its final dot."""
    client = smtplib.LMTP(*split(node.entry["lmtp"]), timeout=DEADLINE)
    stack.callback(client.close)
    client.ehlo()
    client.mail("reader@example.net")
    client.rcpt(recipient)
    assert client.docmd("DATA")[0] == 354
    client.send(text)
    return client


def test_one_domain_takes_half_of_the_parsers_queue(mailed):
    person, away = address(), "Auto-Submitted: auto-replied\r\nSubject: Away\r\n\r\nAway.\r\n"
    assert hand(mailed, away, "info@shop.example") == [250]
    parser, = [int(pid) for one in Path(f"/proc/{mailed.pid}/task").glob("*/children")
               for pid in one.read_text().split() if "mail-child" in command_line(pid)]
    with contextlib.ExitStack() as stack:
        flood = [unfinished(stack, mailed, f"n{n}@shop.example", away) for n in range(270)]
        stop = unfinished(stack, mailed, Api(mailed).links([person])[0]["return_path"],
                          f"From: {person}\r\nSubject: Re: News\r\n\r\nstop\r\n")
        os.kill(parser, signal.SIGSTOP)
        try:
            for client in [*flood, stop]:
                client.send(".\r\n")
            select.select([flood[-1].sock], [], [], DEADLINE)
            assert Api(mailed).decision(person) == "allow"
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.kill(parser, signal.SIGCONT)
        refused = [b"too many messages" in client.getreply()[1] for client in flood]
        assert stop.getreply()[0] == 250 and Api(mailed).decision(person) == "deny"
    # The parser may have taken one mail out of the queue.
    assert refused.count(False) in (256, 257)


def test_one_domain_takes_half_of_the_review_folder(mailed):
    person = address()

    def ask(recipient):
        question = f"From: {person}\nSubject: Re: News\n\nWhen does the shop open?\n"
        return hand(mailed, question, recipient, sender=person)
    assert ask("info@shop.example") == [250]
    first, = mailed.data.glob("review/new/*")
    for number in range(4_094):
        os.link(first, mailed.data / "review" / "cur" / f"{number}{first.name}:2,S")
    assert [ask("sales@SHOP.example") for _ in range(2)] == [[250], [451]]
    assert ask(Api(mailed).links([person])[0]["return_path"]) == [250]
