"""The examples of Docs/sending/python.md as printed, with the client installed by pip."""

import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from api import Api
from cluster import address, eventually
from installing import environment, examples, installed, libraries, line_count, run
from sending import MAIL_DOMAIN, CountingProxy, Sink, assert_lint_passes, sending_cluster

pytestmark = [pytest.mark.slow, pytest.mark.integration]

SMTPLIB, ASYNCIO, _, _, PREFERENCES, IMPORT, _ = examples("python.md")
OPT_IN, = examples("preferences.md")
# What an application has without Quell.
APPLICATION = """
import asyncio, smtplib, sys
from email.message import EmailMessage

port, addresses = int(sys.argv[1]), sys.argv[2:]

def compose(address, url):
    message = EmailMessage()
    message["From"], message["To"], message["Subject"] = "news@example.com", address, "News"
    message.set_content(f"Unsubscribe: {url}")
    return message
"""
PROGRAMS = {
    "smtplib": f"smtp = smtplib.SMTP('127.0.0.1', port, 'localhost')\n{SMTPLIB}",
    "aiosmtplib": ASYNCIO + """
import aiosmtplib
smtp = aiosmtplib.SMTP(hostname="127.0.0.1", port=port, local_hostname="localhost")

async def main():
    async with smtp:
        await send_all(addresses)
asyncio.run(main())
"""}


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    with sending_cluster(tmp_path_factory.mktemp("installed") / "dev") as made:
        yield made


@pytest.fixture(scope="module", params=["wheel", "git"])
def site(request, tmp_path_factory):
    return installed(tmp_path_factory.mktemp(request.param), request.param)


@pytest.mark.parametrize("library", PROGRAMS)
def test_a_batch_takes_one_round_trip_and_passes_the_lint(own, site, library):
    assert line_count(SMTPLIB) <= 5
    ann, gone, bob = address(), address(), address()
    Api(own.node).suppress(gone)
    with Sink() as sink, CountingProxy(own.node) as proxy:
        run(sys.executable, "-c", APPLICATION + PROGRAMS[library], sink.port,
            f"Ann Lee <{ann}>", gone, "nobody", bob,
            env=environment(own, site, libraries(), nodes=proxy.url), cwd=site.parent)
    assert proxy.paths == ["/v1/prepare"] and sorted(sink.recipients) == sorted([ann, bob])
    for mail in sink.mails:
        assert_lint_passes(mail)
        assert mail.sender.endswith(MAIL_DOMAIN) and b"\r\nList-Unsubscribe: <https" in mail.content


def test_the_asyncio_example_checks_shortly_before_it_sends(own, site):
    """A recipient far down the list opts out while the first messages are sent."""
    people = [address() for _ in range(101)]
    with Sink(is_held=True) as sink, ThreadPoolExecutor(1) as pool:
        sink.allow(1)
        program = pool.submit(
            run, sys.executable, "-c", APPLICATION + PROGRAMS["aiosmtplib"], sink.port, *people,
            env=environment(own, site, libraries()), cwd=site.parent)
        eventually(lambda: sink.mails or program.done(), "the first message")
        Api(own.node).suppress(people[-1])
        sink.allow(len(people))
        program.result()
    assert sorted(sink.recipients) == sorted(people[:-1])


def test_the_examples_that_change_records(own, site):
    reader, listed, api = address(), address(), Api(own.node)
    api.suppress(reader)
    (site.parent / "unsubscribed.csv").write_text(f"email\n{listed}\n")
    leave = "quell.suppress(address, stream='marketing', topic='news')\n"
    program = "".join([f"address = '{reader}'\n", PREFERENCES, leave, OPT_IN, IMPORT])
    printed = run(sys.executable, "-c", program, env=environment(own, site), cwd=site.parent)
    assert printed == "1 new, 0 rejected: []\n" and api.decision(listed) == "deny"
    assert [record["topic"] for record in api.marks(reader) if record["suppressed"]] == ["offers"]


def test_double_opt_in_works_after_any_kind_of_leaving(own, site):
    """And it fails visibly after a complaint, or an opt-out between sign-up and confirmation."""
    sign_up, confirm = OPT_IN.split("\n\n")
    left, imported, stream, complained, again = people = [address() for _ in range(5)]
    program = f"""if True:
        from quell_client import Client
        quell = Client(deadline=60)
        quell.suppress({left!r}, stream="marketing", topic="news")
        quell.import_list([{imported!r}], stream="marketing")
        quell.suppress({stream!r}, stream="marketing")
        quell.suppress({complained!r}, stream="*", reason="complaint")
        for address in {people}:
            exec({sign_up!r})
            if address == {again!r}:
                quell.suppress(address, stream="marketing")
            try:
                exec({confirm!r})
            except Exception as error:
                print(type(error).__name__)"""
    printed = run(sys.executable, "-c", program, env=environment(own, site), cwd=site.parent)
    api = Api(own.node)
    assert printed.split() == ["RuntimeError", "QuellError"]
    assert [api.decision(one) for one in people] == ["allow"] * 3 + ["deny"] * 2
    assert api.decision(imported, topic="offers") == "deny"
