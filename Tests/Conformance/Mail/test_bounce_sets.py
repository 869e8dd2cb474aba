"""The figures in Docs/reference/performance.md: real bounces by mail, webhook and import."""

import json
import re
import smtplib
from collections.abc import Callable

import pytest

from api import Api
from bounce_sets import Sample, samples
from cluster import DEADLINE, Cluster, split
from fn import deploy_shipped
from mails import SHARED, expected

# Not labelled dead, but the text says that the mailbox or domain does not exist (model-labelled).
DEAD = set("""
    lhost-activehunter-02 lhost-amazonses-02 lhost-apachejames-01 lhost-courier-02
    lhost-exchange2003-04 lhost-ezweb-02 lhost-mailfoundry-01 lhost-messagingserver-06
    lhost-mfilter-01 lhost-mfilter-03 lhost-mfilter-04 lhost-mxlogic-03 lhost-postfix-03
    lhost-postfix-07 lhost-postfix-13 lhost-receivingses-01 lhost-receivingses-02
    lhost-sendmail-02 lhost-sendmail-19 lhost-sendmail-27 lhost-sendmail-40 lhost-sendmail-41
    lhost-surfcontrol-01 lhost-x1-01 lhost-x1-02 lhost-x1-03 lhost-x2-01 rfc3464-01 rfc3464-42
    rfc3464-52 rfc3464-53 rfc3464-54 rfc3464-59 rfc3464-66 rhost-gsuite-03 rhost-gsuite-04
    rhost-gsuite-05 rhost-gsuite-10 rhost-nttdocomo-01 rhost-nttdocomo-02 rhost-nttdocomo-03
    rhost-yahooinc-03
    """.split())
# Labelled dead, but the text names the sender, a DNS fault, a policy or no cause (model-labelled).
LIVING = set("""
    lhost-exim-30 lhost-exim-37 lhost-postfix-80 malformed-dns not-a-relay postfix-malformed
    rcpthosts relaying-denied rfc3464-06 rhost-aol-06 zonemta-101
    """.split())
# `550 5.1.1 Refused due to recipient preferences`: the status says that the mailbox is missing.
WRONGLY_HARD = {"rhost-facebook-03"}


def by_mail(api: Api, bounces: list[Sample]) -> dict[str, str]:
    """Many bounces share an address, so the reason is taken from the node's response."""
    found = {}
    links = api.links([one.mailed for one in bounces])
    with smtplib.LMTP(*split(api.node.entry["lmtp"]), timeout=DEADLINE) as client:
        client.ehlo()
        for one, link in zip(bounces, links, strict=True):
            client.mail("")
            client.rcpt(link["return_path"])
            code, text = client.data(re.sub(rb"\r\n?|\n", b"\r\n", one.mail))
            assert code == 250, (one.name, text)
            found[one.name] = text.decode().partition("suppressed, ")[2]
    return found


def by_reply(api: Api, bounces: list[Sample], path: str, **fields: str) -> dict[str, str]:
    """Posts each reply for an address of its own."""
    rows = {}
    for number, one in enumerate(one for one in bounces if one.reply):
        own = f"{path[1]}{number}.{one.mailed}"
        reply = re.sub(re.escape(one.mailed), own, one.reply, flags=re.I)
        rows[one.name] = {"email": own, "reason": reply, **fields}
    assert api.send("POST", path, json.dumps(list(rows.values()))).status == 200
    results = api.check_many([row["email"] for row in rows.values()])
    return {name: result["reason"] or "" for name, result in zip(rows, results, strict=True)}


@pytest.mark.slow
def test_real_bounces(fresh: Callable[..., Cluster]) -> None:
    """No further living address is hard, and 95% of dead ones get no more marketing mail."""
    if not expected():
        pytest.skip(f"{SHARED} is not there")
    cluster = fresh("--mail-domain", "m.example.com")
    deploy_shipped(cluster, "webhook")
    api, bounces = Api(cluster.node), samples()
    dead = {one.name for one in bounces if one.is_dead} - LIVING | DEAD
    results = {
        "mail": by_mail(api, bounces),
        "webhook": by_reply(api, bounces, "/f/webhook", event="bounce", type="bounce"),
        "import": by_reply(api, bounces, "/v1/import?stream=*&all=true")}
    misses = []
    for way, found in results.items():
        hard = {name for name, reason in found.items() if reason == "hard_bounce"}
        stopped = {name for name, reason in found.items() if reason}
        gone, living = found.keys() & dead, found.keys() - dead
        print(f"{way}: {len(gone)} dead, {len(gone & hard)} hard, {len(gone & stopped)} stopped; "
              f"{len(living)} living, {len(living & hard)} hard, {len(living & stopped)} stopped")
        misses += [(way, name) for name in sorted(living & hard - WRONGLY_HARD)]
        if len(gone & stopped) < 0.95 * len(gone):
            misses.append((way, "under 95%"))
    assert not misses
