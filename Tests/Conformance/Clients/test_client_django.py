"""The Django backend under Django 5 and 6, from an installed wheel, sending to an SMTP sink."""

import collections
import contextlib
import email
import email.policy
import json
import re
import subprocess
from pathlib import Path

import pytest

import cluster
from api import Api, one_click
from cluster import address, background, eventually
from installing import environment, examples, installed, with_django
from pretender import SILENCE, reply
from sending import MAIL_DOMAIN, CountingProxy, Sink, assert_lint_passes, sending_cluster

pytestmark = pytest.mark.integration

SETTING, MAILERS, MARKED, RETRY_LOOP, *_ = examples("django.md")
APPS = ["django.contrib.auth", "django.contrib.contenttypes"]
TEMPLATES = [{"BACKEND": "django.template.backends.django.DjangoTemplates", "OPTIONS": {"loaders": [
    ["django.template.loaders.locmem.Loader", {"subject": "Reset", "body": "Your link"}]]}}]


class Shop:
    """A running application, its mail server, and the proxy through which it reaches Quell."""

    def __init__(self, process, sink, proxy):
        self.process, self.sink, self.proxy, self.log = process, sink, proxy, []

    def ask(self, code, **variables):
        self.process.stdin.write(json.dumps([code, variables]) + "\n")
        self.process.stdin.flush()
        answer = json.loads(self.process.stdout.readline())
        self.log = answer["log"]
        return answer

    def run(self, code, **variables):
        """The value that the code leaves in `result`."""
        answer = self.ask(code, **variables)
        assert "error" not in answer, answer["error"]
        return answer["result"]

    def fails(self, code, **variables):
        """The last line of the code's traceback."""
        return self.ask(code, **variables)["error"].splitlines()[-1]


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    with sending_cluster(tmp_path_factory.mktemp("django") / "dev") as made:
        yield made


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    return installed(tmp_path_factory.mktemp("wheel"))


@contextlib.contextmanager
def started(major, own, site, settings):
    """`settings` is a function of the sink."""
    python, libraries = with_django(major)
    with Sink() as sink, CountingProxy(own.node) as proxy:
        every = {"DEFAULT_FROM_EMAIL": "Shop <shop@example.com>", "INSTALLED_APPS": APPS,
                 "TEMPLATES": TEMPLATES, "SECRET_KEY": "test", **settings(sink)}
        with background(
                [python, Path(__file__).with_name("django_shell.py"), json.dumps(every)],
                env=environment(own, site, *libraries, nodes=proxy.url), cwd=site.parent,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            shop = Shop(process, sink, proxy)
            version, file = shop.run("import django, quell_client\n"
                                     "result = django.VERSION[0], quell_client.__file__")
            assert version == major and Path(file).is_relative_to(site)
            yield shop


def assigned(example):
    """The settings that an example of the manual makes."""
    names = {"INSTALLED_APPS": list(APPS)}
    exec(example, {}, names)
    return names


GUIDES = assigned(SETTING)["QUELL"]


@pytest.fixture(scope="module", params=[pytest.param(5, marks=pytest.mark.slow), 6],
                ids=["django5", "django6"])
def running(request, own, site):
    with started(request.param, own, site, lambda sink: {
            **assigned(SETTING), "EMAIL_HOST": "127.0.0.1", "EMAIL_PORT": sink.port}) as shop:
        yield shop


@pytest.fixture
def shop(running):
    forward = running.proxy.answer
    running.sink.mails.clear()
    running.proxy.asked.clear()
    yield running
    running.proxy.answer = forward


def stopped(own, **named):
    reader = address()
    Api(own.node).suppress(reader, **named)
    return reader


def parsed(mail):
    return email.message_from_bytes(mail.content, policy=email.policy.default)


def link(mail):
    return re.search(rb"List-Unsubscribe: <(https://[^>\s]+)>", mail.content)[1].decode()


def test_one_setting(own, shop):
    """send_mass_mail: one round trip, no mail to the suppressed, and headers that pass the lint."""
    ann, gone, bob = address(), stopped(own), address()
    people = [f"Ann Lee <{ann}>", f'"Gone, G." <{gone}>', "nobody", f"{bob} (Bob)"]
    assert shop.run("result = mail.send_mass_mail([('Hi', 'x', None, [one]) for one in people])",
                    people=people) == 2
    assert shop.proxy.paths == ["/v1/prepare"] and shop.sink.recipients == [ann, bob]
    assert "not one valid" in shop.log[0]
    for mail in shop.sink.mails:
        assert_lint_passes(mail)
        assert mail.sender.endswith("@" + MAIL_DOMAIN)
        assert parsed(mail)["From"] == "Shop <shop@example.com>"
    assert one_click(own.node, link(shop.sink.mails[0]).rpartition("/")[2]).status == 200
    assert shop.run("result = mail.send_mail('Hi', 'x', None, [ann])", ann=ann) == 0


def test_each_of_to_cc_and_bcc_gets_an_own_copy(own, shop):
    to, cc, bcc, gone, hidden = address(), address(), address(), stopped(own), stopped(own)
    count, status, after = shop.run("""
        headers = {"X-Quell-Topic": "news", "List-Id": "<own.example.com>"}
        message = mail.EmailMultiAlternatives(
            "Hi", "Leave: QUELL_UNSUBSCRIBE_URL", to=[to, gone], cc=[f"Cy <{cc}>", to.upper()],
            bcc=[bcc, hidden], headers=headers)
        message.attach_alternative('<a href="QUELL_UNSUBSCRIBE_URL">Leave</a>', "text/html")
        message.attach("a.txt", "attached", "text/plain")
        result = message.send(), message.quell_status, [headers, message.body, message.bcc]
        """, to=to, cc=cc, bcc=bcc, gone=gone, hidden=hidden)
    assert count == 1 and [mail.recipients for mail in shop.sink.mails] == [[to], [cc], [bcc]]
    assert status == dict.fromkeys([to, cc, bcc], "sent") | dict.fromkeys(
        [gone, hidden], "suppressed")
    assert after == [{"X-Quell-Topic": "news", "List-Id": "<own.example.com>"},
                     "Leave: QUELL_UNSUBSCRIBE_URL", [bcc, hidden]]
    assert len({parsed(mail)["Message-ID"] for mail in shop.sink.mails}) == 1
    for mail, made in zip(shop.sink.mails, Api(own.node).links([to, cc, bcc])):
        message = parsed(mail)
        assert link(mail) == made["url"]
        assert message.get_all("To") == [f"{to}, {gone}"] and message["Cc"].startswith("Cy <")
        assert message.get_all("List-Id") == ["<own.example.com>"]
        assert bcc.encode() not in mail.content and b"X-Quell" not in mail.content
        for kind in ("plain", "html"):
            assert link(mail) in message.get_body([kind]).get_content()
        assert len(list(message.iter_attachments())) == 1


def test_the_envelope_has_only_the_address_that_was_checked(own, shop):
    """Django would rewrite each of these addresses, most of them to one that has opted out."""
    for gone in ("out@example.org", "out@strasse.example"):
        Api(own.node).suppress(gone)
    odd = ["=?utf-8?q?out?=@example.org", '"=?utf-8?q?out?="@example.org', "out@straße.example",
           "out@\uff45xample.org", "out@exam\u00adple.org", "out(x)@example.org",
           '"o\\ut"@example.org', "rené@example.org"]
    statuses = shop.run("""
        messages = [mail.EmailMessage("Hi", "x", to=[one]) for one in people]
        mail.get_connection().send_messages(messages)
        result = [status for one in messages for status in one.quell_status.values()]
        """, people=[*odd, "ok@Bücher.example", '"ok"@example.org', "dot@example.org."])
    assert shop.sink.recipients == ["ok@xn--bcher-kva.example", "ok@example.org", "dot@example.org"]
    assert set(statuses[:-3]) <= {"invalid", "suppressed"} and statuses[-3:] == ["sent"] * 3


def test_a_bad_entry_stops_no_other_recipient(shop):
    ann, bob, cat, dan = people = [address() for _ in range(4)]
    bad = ["nobody", "a@example.org, b@example.org", "Ö\nBcc: x@example.org", "rené@example.org"]
    assert shop.run("""
        messages = [mail.EmailMessage("Hi", "x", to=to, cc=cc) for to, cc in lists]
        result = mail.get_connection().send_messages(messages), messages[0].quell_status
        """, lists=[([f"Zoë <{ann}>", *bad], bad), ([f"Müller, Zoë <{bob}>"], []),
                    ([f"Lee, J. <{cat}>", f"=?utf-8?q?a=0Ab?= <{dan}>"], [])]
        ) == [3, {ann: "sent", **dict.fromkeys(bad, "invalid")}]
    assert shop.sink.recipients == people
    assert [[(one.display_name, one.addr_spec) for one in parsed(mail)["To"].addresses]
            for mail in shop.sink.mails[:3]] == [
        [("Zoë", ann)], [("Müller, Zoë", bob)], [("Lee, J.", cat), ("a b", dan)]]


@pytest.mark.parametrize("moods", [[b"452 full", b"550 nobody"], [b"550 nobody", b"spam"]])
def test_the_documented_loop_survives_refusals(shop, moods):
    people = [address() for _ in range(3)]
    shop.sink.moods.update(zip(people, moods))
    shop.run("from unittest import mock\n"
             "messages = [mail.EmailMessage('Hi', 'x', to=[one]) for one in people]\n"
             "settings.QUELL = quell\nwith mock.patch('time.sleep'):\n    exec(loop)",
             people=people, loop=RETRY_LOOP, quell=GUIDES)
    assert shop.sink.recipients == [people[2]] + [people[0]] * (b"452 full" in moods)


@pytest.mark.parametrize("status, expected", [(429, [0, 1, 1]), (401, [0, 1])])
def test_the_documented_loop_retries_only_a_providers_rate_limit(shop, status, expected):
    assert shop.run("""
        from contextlib import suppress
        from unittest import mock
        class APIError(Exception):
            status_code = status
        backend = "django.core.mail.backends.dummy.EmailBackend"
        settings.QUELL |= {"DELIVERY_BACKEND": backend}
        messages = [mail.EmailMessage("Hi", "x", to=[one]) for one in people]
        with mock.patch(backend + ".send_messages", side_effect=[1, APIError(), 1]) as send:
            with mock.patch("time.sleep"), suppress(APIError):
                exec(loop)
        result = [people.index(call.args[0][0].to[0]) for call in send.call_args_list]
        """, people=[address(), address()], status=status, loop=RETRY_LOOP) == expected


def test_a_recipient_that_a_subclass_adds_is_checked(own, shop):
    ann, gone = address(), stopped(own)
    shop.run("""
        class Archived(mail.EmailMessage):
            def recipients(self):
                return [*super().recipients(), gone]
        Archived("Hi", "x", to=[ann]).send()
        """, ann=ann, gone=gone)
    assert shop.sink.recipients == [ann]


def test_a_password_reset_is_transactional(own, shop):
    """It reaches a recipient who unsubscribed, but not a dead address; `email_user` does not."""
    gone, dead = stopped(own), stopped(own, stream="*", topic="*", reason="hard_bounce")
    shop.run("""
        from django.contrib.auth.forms import PasswordResetForm
        from django.contrib.auth.models import User
        for one in people:
            PasswordResetForm().send_mail("subject", "body", {}, None, one)
            User(email=one).email_user("Sale", "x")
        """, people=[gone, dead])
    mail, = shop.sink.mails
    assert mail.recipients == [gone] and parsed(mail)["Subject"] == "Reset"
    assert b"List-" not in mail.content and mail.sender.endswith(MAIL_DOMAIN)


def test_ways_to_choose_the_stream(own, shop):
    Api(own.node).suppress("ann@example.com", topic="news")
    shop.run(f"settings.QUELL = quell\n{MARKED}", quell=GUIDES)
    sale, receipt = shop.sink.mails
    assert link(sale) in parsed(sale).get_content() and b"List-" not in receipt.content
    assert json.loads(shop.proxy.asked[0].body)["tag"] == "spring-sale"
    assert shop.run("""
        def send(**options):
            return mail.send_mail("Hi", "x", None, ["ann@example.com"],
                                  connection=mail.get_connection(**options))
        result = [send(), send(topic="offers")]
        settings.QUELL |= {"TOPIC": "news"}
        result += [send(), send(stream="transactional")]
        settings.QUELL |= {"TRANSACTIONAL_MODULES": ["shop.views"]}
        result += [send()]
        """) == [0, 1, 0, 1, 1]


def test_mistakes_are_errors(shop):
    send = "mail.EmailMessage('Hi', 'x', to=['a@example.org'], headers=headers).send()"
    assert "Unknown topic" in shop.fails(send, headers={"X-Quell-Topic": "nwes"})
    assert "X-Quell-Topik is unknown" in shop.fails(send, headers={"X-Quell-Topik": "news"})
    assert "different topics" in shop.fails(
        send, headers={"X-Quell-Stream": "marketing/news", "X-Quell-Topic": "offers"})
    assert "cannot replace" in shop.fails(send, headers={"List-Help": "<QUELL_UNSUBSCRIBE_URL>"})
    assert "does not replace" in shop.fails("""
        from quell_client import Client
        message = mail.EmailMultiAlternatives("Hi", "x", to=["a@example.org"])
        message.attach_alternative("QUELL_UNSUBSCRIBE_URL", "text/html")
        Client().prepare("a@example.org", stream="marketing").apply(message)""")
    assert "TOPIK" in shop.fails("settings.QUELL |= {'TOPIK': 'news'}\n" + send, headers={})
    assert not shop.sink.mails


def answering(shop, words):
    """Changes the results for some addresses, on the way back from the node."""
    forward = shop.proxy.answer

    def answer(asked):
        body = json.loads(forward(asked).partition(b"\r\n\r\n")[2])
        for result in body["results"]:
            result.update(words.get(result["address"], {}))
        return reply(body)
    shop.proxy.answer = answer


def test_unknown_sends_nothing_of_the_batch(shop):
    ann, bob = address(), address()
    answering(shop, {bob: {"decision": "unknown"}})
    send = """
        settings.QUELL |= {"WAIT": 0}
        result = mail.send_mass_mail([("Hi", "x", None, [one]) for one in people], **options)"""
    assert "NotSent: Quell cannot decide" in shop.fails(send, people=[ann, bob], options={})
    assert shop.run(send, people=[ann, bob], options={"fail_silently": True}) == 0
    assert "2 messages were not sent" in shop.log[0] and not shop.sink.mails


def test_staff_hears_of_errors_while_quell_is_down(shop):
    shop.proxy.answer = lambda _: None
    shop.run("""
        import django, logging
        ops = "ops@example.com"
        settings.ADMINS = [("Ops", ops) if django.VERSION < (6,) else ops]
        logging.getLogger("django.request").error("Quell is down")
        """)
    assert shop.sink.recipients == ["ops@example.com"] and not shop.proxy.asked


def test_an_allow_that_has_expired_is_checked_again(own, shop):
    """The second recipient unsubscribes while the first message takes over a minute."""
    ann, bob = address(), address()
    assert shop.run("""
        from unittest import mock
        from django.core.mail.backends.smtp import EmailBackend as SMTP
        from quell_client import Client, answers
        send, now = SMTP.send_messages, answers.boot_seconds

        def slowly(backend, messages):
            Client().suppress(bob, stream="marketing")
            answers.boot_seconds = lambda: now() + 61
            return send(backend, messages)
        try:
            with mock.patch.object(SMTP, "send_messages", slowly):
                result = mail.send_mail("Hi", "x", None, [ann, bob])
        finally:
            answers.boot_seconds = now
        """, ann=ann, bob=bob) == 1
    assert shop.sink.recipients == [ann]


RETRY = """
    messages = [mail.EmailMessage("Hi", "x", to=to) for to in lists]
    connection = mail.get_connection(**options)
    try:
        first = connection.send_messages(messages)
    except OSError as error:
        first = [type(error).__name__, error.sent, len(error.unsent)]
    statuses = [status for message in messages for status in message.quell_status.values()]
    result = first, statuses, connection.send_messages(messages)
    """


@pytest.mark.parametrize("mood, options, first, statuses", [
    (b"450 later", {}, ["NotSent", 2, 1], ["sent", "unsent", "sent"]),
    (b"550 nobody", {}, ["SMTPRecipientsRefused", 2, 0], ["sent", "refused", "sent"]),
    (b"spam", {}, ["SMTPDataError", 2, 0], ["sent", "refused", "sent"]),
    (b"greylist", {}, ["NotSent", 2, 1], ["sent", "unsent", "sent"]),
    (b"lost", {}, ["SMTPServerDisconnected", 1, 1], ["sent", "uncertain", "unsent"]),
    (b"421 bye", {"fail_silently": True}, 2, ["sent", "unsent", "sent"]),
    (b"lost", {"fail_silently": True}, 2, ["sent", "uncertain", "sent"])])
def test_a_retry_sends_nothing_twice(shop, mood, options, first, statuses):
    people = [address() for _ in range(3)]
    shop.sink.moods[people[1]] = mood
    assert shop.run(RETRY, lists=[[one] for one in people], options=options) == [
        first, statuses, statuses.count("unsent")]
    assert sorted(shop.sink.recipients) == sorted(
        one for one, status in zip(people, statuses) if status != "refused")
    assert not any(people[1] in line for line in shop.log)


@pytest.mark.parametrize("mood", [b"550 nobody", b"spam"])
def test_a_final_refusal_of_one_recipient_is_no_error(shop, mood):
    """As with Django's own backend. The call is complete, so the message can be sent again."""
    ann, bob = address(), address()
    shop.sink.moods[ann] = mood
    assert shop.run(RETRY, lists=[[ann, bob]], options={}) == [1, ["refused", "sent"], 1]
    assert shop.sink.recipients == [bob, ann, bob]


def test_a_changed_message_is_a_new_message(shop):
    """Also after a failed call, which an unchanged message would continue."""
    ann, bob = address(), address()
    shop.sink.moods[bob] = b"450 later"
    shop.run("""
        message = mail.EmailMessage("One", "x", to=[ann, bob])
        mail.get_connection(fail_silently=True).send_messages([message])
        message.subject = "Two"
        message.send()
        """, ann=ann, bob=bob)
    assert shop.sink.recipients == [ann, ann, bob]


def test_a_cap_and_a_campaign_count_a_retry_once(own, shop):
    """Two messages to one recipient count twice, and the retried copy's link keeps its tag."""
    ann, bob = address(), address()
    shop.sink.moods[bob] = b"450 later"
    shop.run(RETRY, lists=[[ann], [bob], [ann]], options={"tag": "autumn"})
    assert shop.sink.recipients == [ann, ann, bob]
    bodies = [json.loads(asked.body) for asked in shop.proxy.asked]
    assert [len({one["message"] for one in bodies if who in one["addresses"]})
            for who in (ann, bob)] == [2, 1]
    assert sum(len(one["addresses"]) for one in bodies if one.get("tag")) == 3
    assert link(shop.sink.mails[2]) == Api(own.node).prepare([bob], tag="autumn", topic="*")[0][
        "url"]


def test_a_temporary_refusal_of_one_recipient_raises(shop):
    """Otherwise the caller would not send it again."""
    ann, bob = address(), address()
    shop.sink.moods[ann] = b"450 later"
    assert shop.run(RETRY + "connection.send_messages(messages)", lists=[[ann, bob]], options={}
                    ) == [["NotSent", 1, 1], ["unsent", "sent"], 1]
    assert shop.sink.recipients == [bob, ann, ann, bob]


def test_a_connection_that_died_while_idle_loses_no_mail(shop):
    ann = address()
    assert shop.run("""
        import contextlib, socket
        message = mail.EmailMessage("Hi", "x", to=[ann])
        with mail.get_connection() as connection:
            connection._backend.connection.sock.shutdown(socket.SHUT_RDWR)
            with contextlib.suppress(OSError):
                connection.send_messages([message])
            result = message.quell_status[ann], connection.send_messages([message])
        """, ann=ann) == ["unsent", 1]
    assert shop.sink.recipients == [ann]


def test_a_postponed_recipient_is_reported(shop):
    ann, bob = address(), address()
    answering(shop, {ann: {"decision": "deny", "not_before": "2030-01-31T07:00:00.000Z"}})
    assert shop.run("""
        from quell_client.django import NotSent
        try:
            mail.send_mail("Hi", "x", None, [ann, bob])
        except NotSent as error:
            result = error.not_before.year, error.unsent[0].quell_status
        """, ann=ann, bob=bob) == [2030, {ann: "postponed", bob: "sent"}]


def test_apply_without_the_backend(shop):
    """Also after pickling, as a task queue does."""
    ann = address()
    shop.run("""
        import pickle
        from quell_client import Client
        message = mail.EmailMessage("Hi", "x", to=[f"Lee, Ann <{ann}>"])
        Client().prepare(ann, stream="marketing", ref="customer 4711").apply(message)
        plain = mail.get_connection("django.core.mail.backends.smtp.EmailBackend")
        plain.send_messages([pickle.loads(pickle.dumps(message))])
        """, ann=ann)
    mail, = shop.sink.mails
    assert_lint_passes(mail)
    assert mail.sender.endswith(MAIL_DOMAIN)


def test_another_delivery_backend(own, shop):
    ann = address()
    assert shop.run("""
        settings.QUELL |= {"DELIVERY_BACKEND": "django.core.mail.backends.locmem.EmailBackend",
                           "RETURN_PATH": False}
        mail.send_mail("Hi", "x", "shop@example.com", people)
        result = [(one.from_email, one.to) for one in mail.outbox]
        """, people=[ann, stopped(own)]) == [["shop@example.com", [ann]]]


WRAPPED = """
    import copy, pickle
    from django.core.mail.backends import base, smtp
    from quell_client.django import EmailBackend
    from unittest import mock
    result = []

    class ByHeaders(base.BaseEmailBackend):
        def send_messages(self, messages):
            one, built = messages[0], messages[0].message()
            result.append([*built.get_all("To", []), *built.get_all("Cc", []), *one.bcc])
            assert str([one.to, one.cc, one.bcc, one.extra_headers]).count("@example.org") == 1
            return 1

    class Logging(base.BaseEmailBackend):
        def send_messages(self, messages):
            messages[0].message()
            inner = ByHeaders() if by_headers else self.inner()
            return inner.send_messages([eval(passed)(messages[0])])

        inner = smtp.EmailBackend

    class Signing(Logging):
        class inner(smtp.EmailBackend):
            def _send(self, one):
                text = one.message().as_bytes().replace(b"\\n", b"\\r\\n")
                return not self.connection.sendmail(one.from_email, one.recipients(), text)

    class Subclass(smtp.EmailBackend):
        def send_messages(self, messages):
            return (ByHeaders() if by_headers else super()).send_messages(messages)

    def with_reply_to(message):
        made = copy.copy(message)
        made.extra_headers = {**message.extra_headers, "Reply-To": "help@example.com"}
        return made

    with mock.patch.object(base, "Own", eval(outer), create=True):
        EmailBackend(delivery_backend=base.__name__ + ".Own", stream=stream).send_messages(
            [mail.EmailMessage("Invoice", "x", **fields)])
    """


@pytest.mark.parametrize("outer, passed, stream", [
    pytest.param(outer, passed, stream, marks=[pytest.mark.slow] * (stream != usual))
    for stream in ("transactional", "marketing") for outer, passed, usual in [
        ("Logging", "lambda one: pickle.loads(pickle.dumps(one))", "marketing"),
        ("Logging", "with_reply_to", "marketing"), ("Logging", "lambda one: one", None),
        ("Signing", "lambda one: one", "transactional"), ("Subclass", None, "transactional")]])
def test_behind_a_wrapper_only_smtp_shows_the_other_recipients(own, shop, outer, passed, stream):
    ann, bob, cy = (f"{name}@example.org" for name in ("ann", "bob", "cy"))
    gone = stopped(own, stream="*", topic="*", reason="legal")
    given = {"outer": outer, "passed": passed, "stream": stream,
             "fields": {"to": [gone, ann], "cc": [bob], "bcc": [cy], "headers": {"Resent-To": bob}}}
    assert shop.run(WRAPPED, **given, by_headers=True) == [[ann], [bob], [cy]]
    shop.run(WRAPPED, **given, by_headers=False)
    shop.run(WRAPPED, **given | {"fields": {"bcc": [ann, bob]}}, by_headers=False)
    assert shop.sink.recipients == [ann, bob, cy, ann, bob]
    assert [(one["To"], one["Cc"]) for one in map(parsed, shop.sink.mails)] == [
        *[(f"{gone}, {ann}", bob)] * 3, *[(None, None)] * 2]
    assert parsed(shop.sink.mails[0]).get_all("Resent-To") == [bob]
    # Django 5 builds a shallow copy's message from the original.
    if passed == "with_reply_to" and shop.run("import django; result = django.VERSION[0]") > 5:
        assert parsed(shop.sink.mails[0])["Reply-To"] == "help@example.com"


def test_the_mailers_setting(own, site):
    def settings(sink):
        made = assigned(MAILERS)
        for mailer in made["MAILERS"].values():
            mailer["OPTIONS"].update(host="127.0.0.1", port=sink.port)
        return made
    reader = stopped(own, topic="offers")
    with started(6, own, site, settings) as shop:
        assert shop.run("""
            import warnings
            warnings.simplefilter("error")
            result = [mail.send_mail("Hi", "x", None, [reader], using=name)
                      for name in ("default", "news")]
            """, reader=reader) == [0, 1]
        assert_lint_passes(shop.sink.mails[0])


def test_the_order_of_header_connection_callback_rule_and_module(shop):
    shop.run("""
        settings.QUELL |= {
            "RULES": ["header Subject=große auswahl marketing/offers", "sender @ops.example skip",
                      "from news@example.com marketing/news", "default marketing/offers"],
            "CLASSIFY": lambda message: "marketing" if message.body == "call" else None,
            "TRANSACTIONAL_MODULES": ["shop.*"]}
        def send(subject="Hi", body="x", sender="News <NEWS@example.com>", **more):
            mail.EmailMessage(subject, body, sender, [ann], **more).send()
        send(body="call", headers={"X-Quell-Stream": "transactional"})
        send(body="call", connection=mail.get_connection(topic="offers"))
        send(body="call")
        send(subject="=?utf-8?q?Gro=C3=9Fe?=  Auswahl")
        send()
        send(sender="a@sub.ops.example")
        settings.QUELL["TRANSACTIONAL_MODULES"] = ["sho"]
        send(sender=None)
        send(sender="a@ops.example", headers={"X-Quell-Tag": "none"})
        """, ann=address())
    assert ["{stream}/{topic}".format(**json.loads(one.body)) for one in shop.proxy.asked] == [
        "transactional/*", "marketing/offers", "marketing/*", "marketing/offers", "marketing/news",
        "transactional/*", "marketing/offers"]
    skipped = shop.sink.mails[7]
    assert skipped.sender == "a@ops.example" and not re.search(b"List-|X-Quell", skipped.content)


@pytest.mark.parametrize("entry, streams", [
    ("shop.news", "mtm"), ("shop.*", "ttm"), ("=shop", "tmm"), ("=shop.news", "mtm")])
def test_spellings_of_transactional_modules(shop, entry, streams):
    shop.run("""
        settings.QUELL |= {"TRANSACTIONAL_MODULES": [entry]}
        for __name__ in ("shop", "shop.news", "shopping"):
            mail.send_mail("Hi", "x", None, [ann])
        """, entry=entry, ann=address())
    assert "".join(json.loads(one.body)["stream"][0] for one in shop.proxy.asked) == streams


def test_an_ambiguous_entry_raises_where_it_decides(shop):
    send = """
        settings.QUELL |= {"TRANSACTIONAL_MODULES": ["shop", "shop.receipts"], "MODE": mode}
        result = mail.EmailMessage("Hi", "x", to=[ann], headers=headers).send()"""
    given = {"ann": address(), "headers": {}, "mode": "enforce", "__name__": "shop.news"}
    assert "write '=shop' for the module alone, or 'shop.*'" in shop.fails(send, **given)
    assert not shop.sink.mails
    for change in ({"__name__": "shop"}, {"__name__": "shop.receipts"}, {"mode": "observe"},
                   {"headers": {"X-Quell-Stream": "marketing"}}):
        assert shop.run(send, **given | change) == 1


@pytest.mark.parametrize("quell", [{}, GUIDES, {"RULES": ["default refuse"], "STREAM": "skip"}],
                         ids=["no STREAM", "the guide", "a rule"])
def test_unclassified_mail_raises_and_resets_still_arrive(own, shop, quell):
    gone = stopped(own)
    for send in ("mail.send_mail('Order', 'x', None, [gone], fail_silently=True)",
                 "mail.EmailMessage(to=[gone], headers={'X-Quell-Topic': 'news'}).send()"):
        error = shop.fails(f"settings.QUELL = quell\n{send}", quell=quell, gone=gone)
        assert "names no stream" in error and "QUELL['STREAM']" in error
    assert not shop.proxy.asked
    assert shop.run("""
        from django.contrib.auth.forms import PasswordResetForm
        settings.QUELL = quell
        for sender in (None, "news@example.com"):
            PasswordResetForm().send_mail("subject", "body", {}, sender, gone)
        result = [mail.EmailMessage(to=[gone], headers={"X-Quell-Stream": one}).send()
                  for one in ("transactional", "marketing")]
        """, quell=quell, gone=gone) == [1, 0]
    assert shop.sink.recipients == [gone] * 3


@pytest.mark.parametrize("stream", [None, "refuse", "skip"])
def test_a_connections_topic_needs_a_stream(shop, stream):
    assert "stream" in shop.fails("""
        settings.QUELL = {"STREAM": stream}
        mail.send_mail("Hi", "x", None, [ann], connection=mail.get_connection(topic="news"))
        """, stream=stream, ann=address())
    assert not shop.sink.mails and not shop.proxy.asked


def test_unclassified_mail_can_be_skipped(own, shop):
    assert shop.run("""
        settings.QUELL = {"STREAM": "skip"}
        result = mail.send_mail("Hi", "x", None, [gone])""", gone=stopped(own)) == 1
    assert not shop.proxy.asked


def test_a_check_lists_the_submodules_of_an_ambiguous_entry(shop, tmp_path):
    (tmp_path / "store" / "management").mkdir(parents=True)
    for name in ("__init__", "news", "management/digest"):
        (tmp_path / "store" / f"{name}.py").touch()
    ambiguous, malformed = shop.run("""
        import sys
        from django.core.checks import run_checks
        sys.path.append(folder)
        settings.QUELL |= {"TRANSACTIONAL_MODULES": [
            "store", "=store", "store.*", "store.news", "no.such", "store*"]}
        result = [str(one) for one in run_checks() if one.id.startswith("quell.")]
        """, folder=str(tmp_path))
    assert "E003" in ambiguous and "which has store.management, store.news." in ambiguous
    assert "W006" in malformed and "'store*'" in malformed


def test_the_fast_search_finds_what_the_pattern_finds(shop):
    pieces = ["QUELL_UNSUBSCRIBE_URL", "q\r\nuEll _unsubscribe_url", "quell_", "Q", "HTTP://",
              "https://", "/", "ß"]
    assert shop.run("""
        import itertools
        from quell_client.django.placeholders import PATTERN, replaced
        result = [text for text in map("".join, itertools.product(pieces, repeat=4))
                  if replaced(text, repr) != PATTERN.sub(repr, text)]
        """, pieces=pieces) == []


QUEUE, OWN = "quell_client.django.QueueBackend", "quell_client.django.EmailBackend"
MAILER, NAMED = "mailer.backend.DbBackend", {"STREAM": "marketing"}


@pytest.mark.parametrize("quell, more, found", [
    (GUIDES, {}, []),
    (GUIDES, assigned(MAILERS), []),
    (GUIDES, {"MAILERS": {"news": {"BACKEND": OWN, "OPTIONS": {"topic": "news"}}}}, ["E002"]),
    ({"RULES": ["default skip"]}, {}, []),
    ({}, {}, ["E002"]),
    (NAMED, {"EMAIL_BACKEND": MAILER, "MAILER_EMAIL_BACKEND": OWN}, ["W002"]),
    ({**NAMED, "QUEUE_BACKEND": MAILER}, {"EMAIL_BACKEND": QUEUE}, ["W003"]),
    ({**NAMED, "DELIVERY_BACKEND": MAILER}, {}, ["W004"]),
    ({**NAMED, "DELIVERY_BACKEND": "no.such.Backend"}, {}, ["I001"]),
    *[(wrong, {}, ["E001"]) for wrong in [
        {"MODE": "obsrve"}, {"RULES": "default skip"}, {"RULES": ["from example.com skip"]},
        {"RULES": ["default skip", "header A skip"]}, {"CLASSIFY": "no.such"},
        {"FAIL_OPEN_STREAMS": ["marketing"]}, {"FAIL_OPEN_AFTER": "1s"}]]])
def test_system_checks(shop, quell, more, found):
    assert shop.run("""
        from django.core.checks import WARNING, run_checks
        from django.test import override_settings
        with override_settings(QUELL=quell, **more):
            result = [one.id[6:] for one in run_checks() if one.id.startswith("quell.")]
            assert not any(one.is_serious(WARNING) for one in run_checks() if "quell.I" in one.id)
        """, quell=quell, more=more) == found


def test_suppress_mode_keeps_the_sites_own_headers(own, shop):
    ann = address()
    shop.run("""
        settings.QUELL |= {"MODE": "suppress"}
        mail.EmailMessage("Hi", "QUELL_UNSUBSCRIBE_URL", to=people, headers={
            "List-Unsubscribe": "<https://shop.example.com/leave>", "X-Quell-Topic": "news"}).send()
        """, people=[stopped(own), ann])
    mail, = shop.sink.mails
    assert mail[:2] == ("shop@example.com", [ann]) and link(mail).endswith("/leave")
    assert not re.search(b"X-Quell|List-Unsubscribe-Post|CFBL", mail.content)
    assert Api(own.node).links([ann])[0]["url"] in parsed(mail).get_content()


OUTAGE = """
    from quell_client import Client
    settings.QUELL |= {"FAIL_OPEN_STREAMS": ["transactional"], "FAIL_OPEN_AFTER": 60, "WAIT": 0,
                       "CLIENT": Client(), **quell}
    messages = [mail.EmailMessage("Hi", text, to=to, headers={"X-Quell-Stream": stream})
                for stream, text, to in rows]
    from unittest import mock
    # A pause that does not fit into the deadline leaves one attempt, with time for a slow machine.
    with mock.patch("quell_client.django.deciding.PAUSE_SECONDS", 60):
        mail.get_connection(fail_silently=True).send_messages(messages)
    result = [status for message in messages for status in message.quell_status.values()]
    """


def test_only_undecided_transactional_mail_fails_open(own, shop):
    ann, held = address(), address()
    dead = stopped(own, stream="*", topic="*", reason="hard_bounce")
    answering(shop, {ann: {"decision": "unknown"},
                     held: {"decision": "deny", "not_before": "2030-01-31T07:00:00.000Z"}})
    assert shop.run(OUTAGE, quell={}, rows=[
        ("marketing", "x", [ann]), ("transactional", "QUELL_UNSUBSCRIBE_URL", [ann]),
        ("transactional", "x", [dead, ann, held])]) == [
            "unsent", "unsent", "suppressed", "unchecked", "postponed"]
    assert [mail[:2] for mail in shop.sink.mails] == [("shop@example.com", [ann])]
    assert "sent 1 recipients of stream transactional unchecked (1 since start)" in shop.log[0]


@pytest.mark.parametrize("answer, seconds, status", [
    (None, 60, "unchecked"), (SILENCE, 0.05, "unchecked"),
    (reply(b"", "503 Down"), 60, "unchecked"), (reply(b"", "429 Slow"), 60, "unchecked"),
    (reply({"detail": "wrong key"}, "401 No"), 60, "unsent"),
    (reply(b"<html>", "403 Proxy"), 60, "unsent")])
def test_what_counts_as_an_outage(shop, answer, seconds, status):
    shop.proxy.answer = lambda _: answer
    assert shop.run(OUTAGE, quell={"FAIL_OPEN_AFTER": seconds},
                    rows=[("transactional", "x", [address()])]) == [status]
    assert len(shop.sink.mails) == (status == "unchecked")


def test_a_stalled_node_does_not_use_up_the_deadline(own, shop):
    """The second of six addresses answers, long before the client's own `hedge_after`."""
    dead, forward = stopped(own, stream="*", topic="*", reason="legal"), shop.proxy.answer
    answers = [SILENCE]
    shop.proxy.answer = lambda asked: answers.pop() if answers else forward(asked)
    code = OUTAGE.replace("Client()", "Client(nodes, hedge_after=600)")
    assert shop.run(code, quell={"FAIL_OPEN_AFTER": 14}, nodes=[shop.proxy.url] * 6,
                    rows=[("transactional", "x", [dead])]) == ["suppressed"]


def test_a_listed_marketing_stream_fails_closed(shop):
    ann = address()
    answering(shop, {ann: {"decision": "unknown"}})
    forward = shop.proxy.answer

    def as_marketing(asked):
        asked.body = asked.body.replace(b"campaigns", b"marketing")
        return forward(asked)
    shop.proxy.answer = as_marketing
    assert shop.run(OUTAGE, quell={"FAIL_OPEN_STREAMS": ["campaigns"]},
                    rows=[("campaigns", "x", [ann])]) == ["unsent"]
    assert "Remove the marketing stream campaigns" in shop.log[0] and not shop.sink.mails


OBSERVE = """
    from unittest import mock
    from quell_client.django import observing
    observing.observer.__init__()
    settings.QUELL |= {"MODE": "observe", **quell}
    with mock.patch.multiple("quell_client.observing", DEADLINE_SECONDS=60, PAUSE_SECONDS=600):
        result = [mail.EmailMessage("Hi", "x", to=people, headers=one).send() for one in headers]
    """


@pytest.mark.parametrize("quell, requests", [
    ({}, 1), ({"CLASSIFY": "json.loads"}, 1), ({"NODES": "x"}, 0), ({"RULES": ["nonsense"]}, 0)])
def test_observe_mode_survives_outages_and_mistakes(own, shop, quell, requests):
    """After the first failure it makes no further request."""
    shop.proxy.answer = lambda _: reply(b"", "503 Down")
    people = [address(), stopped(own)]
    assert shop.run(OBSERVE, quell=quell, people=people, headers=[{"X-Quell-X": "1"}, {}]) == [1, 1]
    assert [mail.recipients for mail in shop.sink.mails] == [people] * 2
    assert shop.proxy.paths == ["/v1/observe"] * requests
    assert "2 recipients were not observed" in shop.log[-1]


def test_observe_mode_counts_by_rule_stream_and_reason(own, shop):
    def counts():
        done = cluster.quell("stats", "--observed", "--json", "--cluster", own.file)
        return collections.Counter({
            (row["rule"], row["stream"], row["outcome"]): row["recipients"]
            for row in json.loads(done.stdout)["counts"]})
    before, people = counts(), [address(), stopped(own), "rené@example.org"]
    shop.run(OBSERVE, people=people, quell={
        "RULES": ["header A transactional", "header B skip"], "OBSERVE_DETAILS": True,
        "DELIVERY_BACKEND": "django.core.mail.backends.dummy.EmailBackend"},
        headers=[{}, {"A": "1"}, {"B": "1"}, {"X-Quell-Topic": "nwes"}, {"X-Quell-X": "1"}])
    assert set(shop.proxy.paths) == {"/v1/observe"}
    assert "does not know the stream or topic marketing/nwes" in shop.log[0]
    eventually(lambda: (counts() - before).total() == 15, "all recipients are counted")
    assert counts() - before == {
        **{("unclassified: module shop.views", "marketing", one): 1
           for one in ("allow", "unsubscribe", "invalid")},
        ("header A", "transactional", "allow"): 2, ("header A", "transactional", "invalid"): 1,
        ("header B", None, "skip"): 3, ("message", None, "error"): 3,
        ("error: X-Quell-X is unknown", None, "error"): 3}


@pytest.mark.parametrize("stream", [None, "refuse"])
def test_observe_mode_sends_and_counts_mail_without_a_stream(shop, stream):
    assert shop.run(OBSERVE, people=[address()], headers=[{}],
                    quell={"STREAM": stream, "OBSERVE_DETAILS": True}) == [1]
    asked, = (json.loads(one.body) for one in shop.proxy.asked)
    assert (asked["rule"], asked["outcome"]) == ("unclassified: module shop.views", "error")


def test_observe_mode_names_a_bounded_number_of_sources(shop):
    """Behind a queue that recorded no module, the sender stands in for it."""
    shop.proxy.answer = lambda _: reply({"outcomes": []})
    senders = [f"Shop <s{n % 60}+{n}@example.com>" for n in range(61)]
    shop.run(OBSERVE, __name__="mailer.engine", people=[address()],
             headers=[{"From": one} for one in senders],
             quell={"DELIVERY_BACKEND": "django.core.mail.backends.dummy.EmailBackend",
                    "OBSERVE_DETAILS": True})
    shop.run(OBSERVE, people=[address()], headers=[{}], quell={})
    named = [f"unclassified: from s{n}@example.com" for n in range(50)]
    assert [json.loads(one.body).get("rule") for one in shop.proxy.asked] == [
        *named, *[None] * 10, named[0], None]


def test_the_connections_and_the_callbacks_choice_survive_a_queue(shop):
    shop.run("""
        settings.QUELL |= {"QUEUE_BACKEND": "django.core.mail.backends.locmem.EmailBackend"}
        mail.outbox = []
        for options in ({"topic": "news", "tag": "may"}, {"classify": lambda _: "transactional"}):
            mail.send_mail("Hi", "x", None, [ann], connection=mail.get_connection(queue, **options))
        mail.get_connection().send_messages(mail.outbox)
        mail.outbox = []
        """, ann=address(), queue=QUEUE)
    bodies = [json.loads(asked.body) for asked in shop.proxy.asked]
    assert [(one["stream"], one["topic"], one.get("tag")) for one in bodies] == [
        ("marketing", "news", "may"), ("transactional", "*", None)]
    assert [b"X-Quell" in mail.content for mail in shop.sink.mails] == [False, False]


def test_a_delivery_backend_can_filter_recipients_and_report_on_the_message(own, shop):
    """As django-ses does, whose errors are no `OSError`."""
    ann, bob = address(), address()
    assert shop.run("""
        from unittest import mock
        path = "django.core.mail.backends.dummy.EmailBackend"
        settings.QUELL |= {"MODE": "suppress", "DELIVERY_BACKEND": path}
        class Throttled(Exception):
            response = {"ResponseMetadata": {"HTTPStatusCode": 400}}
        def send(_, messages):
            del messages[0].to[0]
            messages[0].extra_headers["status"], messages[0].tried = 400, messages[0].recipients()
            raise Throttled()
        message = mail.EmailMessage("Hi", "x", to=people)
        with mock.patch(path + ".send_messages", send):
            result = message.send(fail_silently=True), message.extra_headers, message.tried
        """, people=[stopped(own), ann, bob]) == [0, {"status": 400}, [bob]]


def test_attributes_reach_the_check(shop):
    shop.run("""
        mail.EmailMessage("Hi", "x", None, [ann],
                          headers={"X-Quell-Attributes": "country=DE; plan = pro"}).send()
        """, ann=address())
    assert json.loads(shop.proxy.asked[0].body)["attributes"] == {"country": "DE", "plan": "pro"}
    assert b"X-Quell" not in shop.sink.mails[0].content
