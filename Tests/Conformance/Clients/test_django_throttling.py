"""What the Django backend does with a provider's sending limit, through Anymail's real backends."""

import json
import sys

import pytest

from cluster import DEADLINE, ROOT
from installing import environment, libraries
from mailers import Application
from pretender import Pretender, reply
from sending import sending_cluster

pytestmark = pytest.mark.integration

ANN, BOB, CY = PEOPLE = [f"{name}@example.org" for name in ("ann", "bob", "cy")]
SES = "anymail.backends.amazon_ses.EmailBackend"
THROTTLED = "ACCOUNT_THROTTLED"
# Calls `send` until it succeeds, as the guide's loop does, and reports each call's statuses.
PROGRAM = """
import functools, json, sys, boto3, django.conf, django.core.mail, quell_client
from django.core.mail.backends.base import BaseEmailBackend
from quell_client.django import NotSent, is_throttled
boto3.session.Session = functools.cache(boto3.Session)
django.conf.settings.configure(
    EMAIL_BACKEND="quell_client.django.EmailBackend", DEFAULT_FROM_EMAIL="shop@example.com",
    QUELL={"CLIENT": quell_client.Client(deadline=float(sys.argv[2])), "RETURN_PATH": False,
           "STREAM": "marketing"},
    ANYMAIL={"SPARKPOST_API_KEY": "test", "SPARKPOST_API_URL": sys.argv[1],
             "AMAZON_SES_CLIENT_PARAMS": {"endpoint_url": sys.argv[1]}})
class Wrapper(BaseEmailBackend):
    def send_messages(self, messages):
        return django.core.mail.get_connection(sys.argv[3]).send_messages(messages)
for line in sys.stdin:
    options, attributes = json.loads(line)
    message, calls = django.core.mail.EmailMessage(), []
    vars(message).update(attributes)
    for _ in range(5):
        try:
            django.core.mail.get_connection(**options).send_messages([message])
            break
        except Exception as error:
            if not (isinstance(error, NotSent) or is_throttled(error)):
                break
        finally:
            calls.append(" ".join(message.quell_status.values()))
    print(json.dumps({"value": calls}), flush=True)
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    paths = [ROOT / "Clients" / "Python", *map(libraries, ("senders", "site", "adapters"))]
    with sending_cluster(tmp_path_factory.mktemp("limits") / "dev") as cluster, \
            Pretender(None) as api, Application(
                [sys.executable, "-c", PROGRAM, api.url, str(DEADLINE), SES],
                AWS_ACCESS_KEY_ID="test", AWS_SECRET_ACCESS_KEY="test", AWS_MAX_ATTEMPTS="1",
                AWS_DEFAULT_REGION="us-east-1", AWS_EC2_METADATA_DISABLED="true",
                **environment(cluster, *paths)) as application:
        yield api, application


BATCH, RECEIPT = {"keep_batches": True}, {"stream": "transactional"}
WRAPPED = {**RECEIPT, "delivery_backend": "__main__.Wrapper"}


@pytest.mark.parametrize("options, statuses, requests, calls", [
    ({}, {BOB: THROTTLED}, [[ANN], [BOB], [BOB], [CY]], ["sent unsent unsent"]),
    ({}, {BOB: "TEMPLATE_NOT_FOUND"}, [[ANN], [BOB]], ["sent unsent unsent"]),
    (BATCH, {BOB: THROTTLED}, [PEOPLE, [BOB]], ["sent unsent sent"]),
    (BATCH | {"wait": 1}, {BOB: "TRANSIENT_FAILURE"}, [PEOPLE, [BOB]], []),
    (BATCH, dict.fromkeys(PEOPLE, THROTTLED), [PEOPLE] * 2, ["unsent unsent unsent"]),
    (BATCH, {ANN: "MESSAGE_REJECTED", CY: THROTTLED}, [PEOPLE, [CY]], ["refused sent unsent"]),
    (RECEIPT, {BOB: THROTTLED}, [PEOPLE, [BOB]], ["sent unsent sent"]),
    (WRAPPED, {BOB: THROTTLED}, [PEOPLE, [BOB]], ["sent unsent sent"])])
def test_only_throttled_entries_of_a_template_are_sent_again(
        site, options, statuses, requests, calls):
    (api, application), left, seen = site, dict(statuses), []

    def answer(asked):
        seen.append([entry["Destination"]["ToAddresses"][0]
                     for entry in json.loads(asked.body)["BulkEmailEntries"]])
        return reply({"BulkEmailEntryResults": [
            {"Status": left.pop(one, "SUCCESS")} for one in seen[-1]]})
    api.answer = answer
    found = application.do({"delivery_backend": SES, "wait": 0, **options},
                           {"to": PEOPLE, "template_id": "news", "merge_data": {}})
    assert seen == requests
    if statuses.get(BOB) != "TEMPLATE_NOT_FOUND":
        calls = [*calls, "refused sent sent" if "refused" in str(calls) else "sent sent sent"]
    assert found == calls


@pytest.mark.parametrize("wait, calls", [(0, ["sent unsent unsent"]), (5, [])])
def test_status_420_is_retried(site, wait, calls):
    api, application = site
    api.asked.clear()
    api.answer = lambda _: (
        reply({"errors": []}, "420 Exceed Sending Limit", "Retry-After: 0\r\n")
        if len(api.asked) == 2 else reply({"results": {
            "id": "1", "total_accepted_recipients": 1, "total_rejected_recipients": 0}}))
    options = {"delivery_backend": "anymail.backends.sparkpost.EmailBackend", "wait": wait}
    assert application.do(options, {"to": PEOPLE, "body": "x"}) == [*calls, "sent sent sent"]
    assert [json.loads(one.body)["recipients"][0]["address"]["email"] for one in api.asked] == [
        ANN, BOB, BOB, CY]
