"""A whole Django site behaves with the guide's settings as it does without Quell.

The site is django_site.py, under gunicorn and Celery with gevent. Lea has left the newsletter.
"""

import collections
import contextlib
import email
import itertools
import json
import re
import shutil
import socket
import statistics
import sys
import urllib.request
from pathlib import Path

import pytest

from api import Api
from cluster import DEADLINE, ROOT, background, eventually
from installing import environment, examples, libraries, run
from pretender import Pretender, reply
from sending import Sink, sending_cluster

pytestmark = pytest.mark.integration

SETTING, *_, MAILER, POST_OFFICE, ANYMAIL = examples("django.md")
QUEUES = {"direct": "", "mailer": MAILER, "post-office": POST_OFFICE}
SMTP = "django.core.mail.backends.smtp.EmailBackend"
ANN, BOB, CAT, LEA = (f"{name}@example.com" for name in ("ann", "bob", "cat", "lea"))
EVERYONE = {"to": [f"Ann Lee <{ANN}>", LEA], "cc": [BOB], "bcc": [CAT]}
# A function of the site, its arguments, and the mail server's or provider's next replies.
CASES = {
    "allauth reset": ("page", {"url": "/accounts/password/reset/"}, {}),
    "allauth code": ("page", {"url": "/accounts/login/code/", "has_own_adapter": True}, {}),
    "Django reset": ("page", {"url": "/auth/password_reset/"}, {}),
    "error report": ("report", {}, {}),
    "receipt": ("send", {**EVERYONE, "from_email": "orders@example.com"}, {}),
    "newsletter": ("send", EVERYONE, {}),
    "mass mail": ("mass_mail", {"people": [ANN, BOB]}, {})}
CASES_BY_DELIVERY = {
    "smtp": {
        "452 for one of two": ("send", {"to": [ANN, BOB]}, {BOB: b"452 full"}),
        "452 for all": ("send", {"to": [ANN]}, {ANN: b"452 full"}),
        "550 in mass mail": ("mass_mail", {"people": [ANN, BOB, CAT]}, {BOB: b"550 nobody"}),
        "451, silenced": ("send", {"to": [ANN], "fail_silently": True}, {ANN: b"greylist"}),
        "lost reply": ("send", {"to": [ANN]}, {ANN: b"lost"})},
    "anymail": {
        "newsletter with merge_data": (
            "send", {"to": [ANN, LEA, BOB], "merge_data": {ANN: {"n": 1}, BOB: {"n": 2}}}, {}),
        "429": ("send", {"to": [ANN, BOB]}, {ANN: b"429 Slow"}),
        "400, silenced": ("send", {"to": [ANN], "fail_silently": True}, {ANN: b"400 Bad"})}}
# What differs between two runs without Quell too.
VOLATILE = re.compile(r"(?m)^(Date|Message-ID):\s.*|http://testserver\S+")


class Site:
    """The running site, with its mail server and a mock of Brevo's API."""

    def __init__(self, folder, port, sink, provider):
        self.folder, self.port, self.sink, self.provider = folder, port, sink, provider
        self.accepted, provider.answer = [], self.as_brevo

    def as_brevo(self, asked):
        body = json.loads(asked.body)
        if not body.get("to") and not body.get("messageVersions"):
            return reply({"message": "to is missing"}, "400 Bad")
        for address, *_ in read_request(body):
            if mood := self.sink.moods.pop(address, None):
                return reply({}, mood.decode(), "Retry-After: 0\r\n")
        self.accepted.append(body)
        return reply({"messageId": "m1"}, "201 Created")

    def settings(self, mode, queue, delivery, quell):
        made = {"INSTALLED_APPS": [], "EMAIL_PORT": self.sink.port,
                "ANYMAIL": {"BREVO_API_KEY": "test", "BREVO_API_URL": self.provider.url}}
        exec(SETTING + QUEUES[queue] + ANYMAIL * (delivery == "anymail"), {}, made)
        del made["INSTALLED_APPS"]
        # post-office's threads would make the order of messages random.
        made.setdefault("POST_OFFICE", {})["THREADS_PER_PROCESS"] = 1
        made["QUELL"].update({"MODE": mode, "FAIL_OPEN_AFTER": 60, "WAIT": 60, **quell})
        if mode == "without":
            backend = made["QUELL"].get("DELIVERY_BACKEND", SMTP)
            made["EMAIL_BACKEND"] = made.pop("QUELL").get("QUEUE_BACKEND", backend)
            made["MAILER_EMAIL_BACKEND"] = backend
            made["POST_OFFICE"]["BACKENDS"] = {"default": backend}
        return made

    def run(self, function, arguments, moods, server="gunicorn", queue="direct", delivery="smtp",
            mode="enforce", retries=0, **quell):
        """The site's result, with the messages as they were `sent` and what each person `read`."""
        self.sink.moods, self.sink.mails, self.accepted = dict(moods), [], []
        order = {"function": function, "arguments": arguments, "retries": retries,
                 "settings": self.settings(mode, queue, delivery, quell)}
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            f"http://127.0.0.1:{self.port}/run/{server}", json.dumps(order).encode(),
            DEADLINE).close()
        file = self.folder / "result"
        eventually(file.exists, "the site's result")
        result = json.loads(file.read_text())
        file.unlink()
        assert "crashed" not in result, result
        mails = [(*mail[:2], VOLATILE.sub("X: x", mail.content.decode()))
                 for mail in self.sink.mails]
        bodies = [{**one, "textContent": VOLATILE.sub("", one["textContent"])}
                  for one in self.accepted]
        for body in bodies:
            body.get("headers", {}).pop("Message-ID", None)
        read = [*(one for mail in mails for one in read_mail(*mail)),
                *(one for body in bodies for one in read_request(body))]
        return {**result, "sent": mails + bodies, "read": sorted(read, key=str)}


def read_mail(_, recipients, content):
    message = email.message_from_string(content)
    shown = [email.utils.getaddresses(message.get_all(name, [])) for name in ("From", "To", "Cc")]
    return [(one, shown, message["Subject"], message.get_payload()) for one in recipients]


def read_request(body):
    return [(one["email"], one.get("name"), body["sender"], body["subject"], body["textContent"],
             part.get("params")) for part in (body, *body.get("messageVersions", ()))
            for field in ("to", "cc", "bcc") for one in part.get(field, ())]


def readers(result):
    return [address for address, *_ in result["read"]]


@pytest.fixture(scope="module")
def env(tmp_path_factory):
    paths = [ROOT / "Clients" / "Python", *map(libraries, ("senders", "site", "python"))]
    folder = tmp_path_factory.mktemp("quell")
    with sending_cluster(folder / "dev") as cluster:
        Api(cluster.node).suppress(LEA, topic="news")
        yield {**environment(cluster, *paths), "CELERY_SKIP_CHECKS": "1",
               "PYTHONPYCACHEPREFIX": str(folder / "compiled")}


@pytest.fixture(scope="module")
def site(env, tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    shutil.copy(Path(__file__).with_name("django_site.py"), folder)
    with contextlib.ExitStack() as stack:
        stack.enter_context(background(
            ["redis-server", "--port", "0", "--unixsocket", "redis", "--save", ""], cwd=folder))
        eventually((folder / "redis").exists, "Redis listens")
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        made = Site(folder, listener.getsockname()[1], stack.enter_context(Sink()),
                    stack.enter_context(Pretender(None)))

        def start(command):
            process = stack.enter_context(background(
                [sys.executable, "-m", *command.split()], env={**env, "HOME": str(folder)},
                cwd=folder, pass_fds=[listener.fileno()]))
            stack.callback(process.wait, DEADLINE)
            stack.callback(process.terminate)
        start(f"gunicorn -k gevent -t 0 -b fd://{listener.fileno()} django_site")
        assert "raised" not in made.run("install", {}, {}, mode="without")
        start("celery -q -A django_site worker -P gevent --prefetch-multiplier 0 "
              "--without-mingle --without-gossip --without-heartbeat")
        yield made


def summary(result):
    """A cell of the table."""
    value = result.get("returned")
    outcome = result.get("raised") or (value[0] if isinstance(value, list) else value)
    return f"{len(result['sent'])}/{len(result['read'])} {outcome}"


@pytest.mark.slow
@pytest.mark.parametrize("delivery", CASES_BY_DELIVERY)
@pytest.mark.parametrize("queue", QUEUES)
def test_only_suppressed_recipients_copies_and_links_differ(site, queue, delivery, full, figure):
    servers = ["gunicorn", "celery"] if full else ["gunicorn" if delivery == "smtp" else "celery"]
    has_all = full or queue == "direct" or delivery == "smtp"
    cases = {**(CASES if has_all else {}), **CASES_BY_DELIVERY[delivery]}
    for server, (name, case) in itertools.product(servers, cases.items()):
        without, observing, enforcing = results = [
            site.run(*case, server, queue, delivery, mode)
            for mode in ("without", "observe", "enforce")]
        if full:
            figure(" | ".join([server, queue, delivery, name, *map(summary, results)]))
        assert case[2] or (without["read"] and "raised" not in without), name
        assert observing == without, name
        is_marketing = case[0] in ("send", "mass_mail") and name != "receipt"
        for message in enforcing["sent"]:
            assert ("List-Unsubscribe" in str(message)) == is_marketing, name
            assert "X-Quell" not in str(message), name
        if name.startswith("newsletter"):
            without["read"] = [one for one in without["read"] if one[0] != LEA]
            if without["returned"][1]:
                without["returned"][1][LEA] = ["rejected", None]
        if is_marketing or delivery == "smtp":
            del without["sent"], enforcing["sent"]
        assert enforcing == without, name


@pytest.mark.slow
@pytest.mark.parametrize("delivery, mood", [("smtp", b"greylist"), ("anymail", b"503 Down")])
@pytest.mark.parametrize("server, queue", [
    ("gunicorn", "mailer"), ("gunicorn", "post-office"), ("celery", "direct")])
def test_a_retry_repeats_no_delivered_copy(site, server, queue, delivery, mood):
    """An equal second message is no retry."""
    result = site.run("send_each", {"messages": [{"to": [ANN, BOB, LEA, CAT]}] * 2}, {BOB: mood},
                      server, queue, delivery, retries=1)
    assert not site.sink.moods and "X-Quell" not in str(result["sent"])
    assert readers(result) == [ANN, ANN, BOB, BOB, CAT, CAT] and not result["left"]


def test_a_429_between_two_copies_is_retried_at_once(site):
    result = site.run("send", {"to": [ANN, BOB]}, {BOB: b"429 Slow"}, delivery="anymail",
                      RETURN_PATH=True)  # The default, which Brevo does not support
    assert readers(result) == [ANN, BOB]
    assert result["returned"] == [1, dict.fromkeys([ANN, BOB], ["queued", "m1"])]


def test_a_providers_template_gets_each_recipients_link(site):
    result = site.run("send", {
        "to": [ANN], "bcc": [BOB], "merge_data": {ANN: {"n": 1}},
        "merge_global_data": {"leave": "QUELL_UNSUBSCRIBE_URL"},
        "merge_headers": {ANN: {"List-Unsubscribe": "<https://old.example.com>"}}}, {},
        delivery="anymail")
    for body, address in zip(result["sent"], [ANN, BOB], strict=True):
        assert body["messageVersions"] == [{"to": [{"email": address}], "params": {"n": 1}}]
        assert f"<{body['params']['leave']}>" in body["headers"]["List-Unsubscribe"]


@pytest.mark.parametrize("queue", ["mailer", "post-office"])
def test_bad_messages_do_not_block_a_queue(site, queue):
    wrong = [{"X-Quell-Topic": "nwes"}, {"X-Quell-Topik": "news"}, {"X-Quell-Ref": ANN},
             {"List-Help": "QUELL_UNSUBSCRIBE_URL"}]
    messages = [*({"to": [ANN], "extra_headers": one} for one in wrong), {"to": [BOB]}]
    result = site.run("send_each", {"messages": messages}, {}, queue=queue)
    assert readers(result) == [BOB] and result["left"] == len(wrong)


@pytest.mark.slow
def test_resets_arrive_and_newsletters_do_not_while_all_nodes_are_stopped(
        site, tmp_path, full, figure):
    count = 100 if full else 10
    with sending_cluster(tmp_path / "dev", nodes=3 if full else 1) as cluster:
        stopped = {"NODES": [f"http://{node.http}" for node in cluster.nodes], "WAIT": 0,
                   "KEY": cluster.api_key, "FAIL_OPEN_AFTER": 1}
    without, enforcing = (site.run("resets", {"count": count}, {}, mode=mode, **stopped)
                          for mode in ("without", "enforce"))
    assert collections.Counter(readers(without)) == {LEA: count, ANN: count}
    assert readers(enforcing) == [LEA] * count
    added = [one - statistics.median(without["returned"]) for one in enforcing["returned"]]
    figure(f"{count} of {count} resets and 0 newsletters; added delay "
           f"{statistics.median(added) * 1000:.0f} ms in the median, at most {max(added):.2f} s")


UNDER_GEVENT = """
import sys, time
class SlowDisk:  # Threads that need this module at the same time wait for each other.
    def find_spec(self, name, *_, sleep=time.sleep):
        if name == "stringprep": sleep(0.3)
sys.meta_path.insert(0, SlowDisk())
from gevent import monkey; monkey.patch_all()
import asyncio, os, socket, gevent
from quell_client import Client
gevent.Timeout(120).start()
nodes = [os.environ["QUELL_NODES"].replace("127.0.0.1", "localhost")]
def check(client):
    return client.check("ann@example.com", stream="marketing").may_send
client = Client(nodes, deadline=120)
assert all(one.get() for one in [gevent.spawn(check, client) for _ in range(200)])
asyncio.run(asyncio.sleep(0))  # Raises if the client's loop counts as running here.
assert client.import_list(["gone@example.com"], stream="marketing").accepted == 1

silent = socket.create_server(("127.0.0.1", 0))
with Client([f"127.0.0.1:{silent.getsockname()[1]}"], deadline=3600) as other:
    waiting = gevent.spawn(other.check_many, ["ann@example.com"], stream="marketing")
    connection, _ = silent.accept()  # Other greenlets run during a call.
    waiting.kill()
    connection.makefile("rb").read()  # The abandoned call closes its connection.
if os.fork() == 0:
    os._exit(0 if check(client) else 1)
print(os.waitpid(-1, 0)[1], check(client))
"""


def test_the_client_under_gevent(env):
    assert run(sys.executable, "-c", UNDER_GEVENT, env=env) == "0 True\n"
