"""`quell audit` gives the check's answer, or says that it cannot tell."""

import itertools
import json
import time
from collections import Counter

from api import Api
from cluster import address, eventually, quell

SCOPES = [("*", "*"), ("marketing", "*"), ("marketing", "news"), ("marketing", "offers"),
          ("transactional", "*"), ("transactional", "receipts")]


def audit(cluster, rows):
    """The exit code, the rows that the audit reports as violations, and its standard error."""
    log = "address,sent,stream,topic\n" + "".join(",".join(map(str, row)) + "\n" for row in rows)
    done = quell("audit", "--sent", "-", "--json", "--transactional", "transactional",
                 "--grace", "0s", "--cluster", cluster.file, stdin=log)
    found = [rows[json.loads(line)["line"] - 2] for line in done.stdout.splitlines()[:-1]]
    return done.returncode, found, done.stderr


def test_every_record_against_every_kind_of_mail(cluster):
    api, people = Api(cluster.node), []
    for (stream, topic), reason in itertools.product(SCOPES, ("unsubscribe", "manual", "legal")):
        if (stream, reason) != ("transactional", "unsubscribe"):
            people.append(address())
            api.suppress(people[-1], stream=stream, topic=topic, reason=reason)
    rows = [(person, int(time.time()) + 600, *scope) for person in people for scope in SCOPES]
    denied = [row for row in rows if api.decision(row[0], stream=row[2], topic=row[3]) == "deny"]
    assert 0 < len(denied) < len(rows)
    assert audit(cluster, rows)[:2] == (1, denied)


def test_a_full_history_is_not_called_complete(cluster):
    """The last opt-out finds no room in the history, so mail after it must not pass the audit."""
    api, reader = Api(cluster.node), address()
    for _ in range(35):
        api.suppress(reader)
        sent = int(time.time() * 1_000)
        assert api.consent(reader, api.ids(reader)).status == 200

    def history():
        return api.ok("GET", f"/v1/history?address={reader}")

    eventually(lambda: Counter(one["event"] for one in history()["history"])
               == {"suppressed": 32, "lifted": 35}, "a checkpoint that applies the limit")
    assert history()["whole_since"] is None
    code, _, errors = audit(cluster, [(reader, sent, "marketing", "news")])
    assert code == 2, errors
    assert audit(cluster, [(reader, sent, "marketing", "offers")])[0] == 0
