"""`quell audit` gives the check's answer, or says that it cannot tell."""

import itertools
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from api import Api
from cluster import address, eventually, quell
from fn import admin
from subscriber import put, read

SCOPES = [("*", "*"), ("marketing", "*"), ("marketing", "news"), ("marketing", "offers"),
          ("transactional", "*"), ("transactional", "receipts")]


def audit(cluster, rows):
    """The exit code, the rows that the audit reports as violations, and its standard error."""
    log = "address,sent,stream,topic\n" + "".join(",".join(map(str, row)) + "\n" for row in rows)
    done = quell("audit", "--sent", "-", "--json", "--grace", "0s", "--cluster", cluster.file,
                 stdin=log)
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


def history(api, reader):
    return api.ok("GET", f"/v1/history?address={reader}")


def moment():
    """A time, in milliseconds, that lies strictly between the last write and the next."""
    def later(than):
        while (now := int(time.time() * 1_000)) <= than:
            pass
        return now
    between = later(later(later(0)))
    later(later(between))
    return between


def test_repeats_do_not_push_changes_out_of_the_history(cluster):
    """Each message gets the answer that a check gave at its time, before and after a checkpoint."""
    api, reader, rows, denied = Api(cluster.node), address(), [], []

    def send():
        for topic in ("news", "offers"):
            rows.append((reader, moment(), "marketing", topic))
            if api.decision(reader, topic=topic) == "deny":
                denied.append(rows[-1])

    for _ in range(2):
        for wanted in ({"news": True}, {"*": True}):
            for _ in range(35):
                api.suppress(reader, topic="*")
            send()
            assert put(api, reader, wanted).status == 200
            send()
    assert len(denied) == 10
    assert audit(cluster, rows) == (1, denied, "")
    cluster.settle()
    assert audit(cluster, rows) == (1, denied, "")
    told = history(api, reader)
    assert len(told["history"]) < 60 and (told["whole_since"], told["incomplete"]) == (None, [])


def test_many_changes_in_a_row_are_all_there(cluster):
    api, reader = Api(cluster.node), address()
    for count in range(1, 41):
        api.suppress(reader)
        sent = moment()
        assert api.consent(reader, api.ids(reader)).status == 200
        assert len(history(api, reader)["history"]) == 2 * count
    cluster.settle()
    assert history(api, reader)["whole_since"]
    assert audit(cluster, [(reader, sent, "marketing", "news")])[0] == 1
    assert audit(cluster, [(reader, moment(), "marketing", "news")])[0] == 0


@pytest.mark.slow
def test_a_full_history_is_not_called_complete(cluster):
    """The last opt-out finds no room in the history, so mail after it must not pass the audit."""
    api, reader = Api(cluster.node), address()
    for _ in range(514):
        written = api.suppress(reader)["id"]
        sent = moment()
        assert api.consent(reader, [written]).status == 200
    eventually(lambda: len(history(api, reader)["history"]) == 512 + 514, "the limit applies")
    told = history(api, reader)
    assert told["whole_since"] is None and told["incomplete"] == [
        {"stream": "marketing", "topic": "news", "reason": "unsubscribe", "id": None}]
    code, _, errors = audit(cluster, [(reader, sent, "marketing", "news")])
    assert code == 2 and "incomplete" in errors, errors
    assert audit(cluster, [(reader, sent, "marketing", "offers")])[0] == 0


def test_a_pause_counts_until_it_ends(cluster):
    api, reader, now = Api(cluster.node), address(), int(time.time())
    api.suppress(reader, reason="pause")
    rows = [(reader, now + days * 86_400, "marketing", "news") for days in (29, 31)]
    assert audit(cluster, rows) == (1, rows[:1], "")


def test_mail_of_deleted_streams(fresh):
    one, reader = fresh(), address()
    Api(one.node).suppress(reader, stream="*", topic="*")
    rows = [(reader, moment(), *scope) for scope in SCOPES[1:]]
    for stream in ("marketing", "transactional"):
        path = f"/v1/streams?tenant=demo&stream={stream}"
        assert admin(one, one.node, "DELETE", path, None).status == 200
    assert audit(one, rows) == (1, rows[:3], "")
    assert audit(one, [(address(), moment(), "marketing", "unheard-of")])[0] == 2


def test_a_late_consent_to_a_repeated_opt_out(cluster):
    """History has no time for the first write's removal, which came after its replacement."""
    api, reader = Api(cluster.node), address()
    eventually(lambda: history(api, reader)["whole_since"], "the first checkpoint")
    first = api.suppress(reader)["id"]
    rows = [(reader, moment(), "marketing", "*")]
    api.suppress(reader)
    api.suppress(reader, topic="*")
    assert put(api, reader, {"offers": True}).status == 200  # the audit now needs the history
    cluster.settle()
    assert api.consent(reader, [first]).status == 200
    assert audit(cluster, rows) == (1, rows, "")


def test_an_exception_that_missed_a_simultaneous_opt_out(cluster):
    """Only the second consent covers that opt-out, although the first may be dated after it."""
    api, rows = Api(cluster.node), []
    with ThreadPoolExecutor(1) as pool:
        for _ in range(60):
            api.suppress(reader := address(), topic="*")
            version = read(api, reader)["version"]
            racing = pool.submit(put, api, reader, {"news": True}, version)
            api.suppress(reader, topic="*")
            assert racing.result().status in (200, 409) and api.decision(reader) == "deny"
            rows.append((reader, moment(), "marketing", "news"))
            assert put(api, reader, {"news": True}).status == 200
    assert history(api, reader)["history"][-1]["evidence"] == {"method": "settings page"}
    code, found, errors = audit(cluster, rows)
    assert (code, len(found), errors) == (1, len(rows), "")
