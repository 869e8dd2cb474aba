"""What repair and `quell import --service` store for each kind of entry, and which they own."""

import json
import time

import pytest

from api import Api, problem
from clock import shim
from cluster import eventually, outlast, quell
from provider_lists import ProviderList, Repairer, resubscribe
from subscriber import run

ADA, BOB, CY, DEE = PEOPLE = [f"{name}@example.com" for name in ("ada", "bob", "cy", "dee")]
LONG_AGO = 1_600_000_000
RECEIPTS = ("--stream", "transactional", "--topic", "receipts")


def records(api, who):
    return {f"{mark['stream']}/{mark['topic']} {mark['reason']}"
            for mark in api.marks(who) if mark["suppressed"]}


@pytest.mark.parametrize("kind, flags, entries", [
    ("global", RECEIPTS, [({}, "*/* unsubscribe")]),
    ("mailgun", (), [({}, "*/* unsubscribe"), ({"tags": ["sale"]}, "marketing/* unsubscribe")]),
    ("mailgun", RECEIPTS, [({"tags": ["sale"]}, "*/* unsubscribe")]),
    ("postmark", RECEIPTS, [({}, "transactional/receipts manual"),
                            ({"reason": "SpamComplaint"}, "*/* complaint"),
                            ({"reason": "HardBounce"}, "*/* import")])])
def test_one_import_has_every_scope(fresh, tmp_path, kind, flags, entries):
    api = Api((one := fresh()).node)
    with ProviderList(kind) as mock:
        for who, (details, _) in zip(PEOPLE, entries, strict=False):
            mock.put(who, **details)
        words = ["import", mock.url, *Repairer(one, mock, tmp_path, PEOPLE).provider, *flags]
        done = run(one, *words, "--json")
    summary = json.loads(done.stdout)
    assert len(entries) == 1 or not summary["decisions"], "they would describe only one scope"
    assert summary["accepted"] == len(entries)
    assert ("bounces and complaints are not read" in done.stderr) == (kind != "postmark")
    for who, (_, record) in zip(PEOPLE, entries, strict=False):
        assert records(api, who) == {record}
    run(one, "import", "--undo", summary["id"])
    assert not any(records(api, who) for who in PEOPLE)


def test_an_import_skips_what_a_forwarder_has_added(fresh, tmp_path):
    api = Api((one := fresh()).node)
    api.suppress(ADA)
    with ProviderList("global") as mock:
        with Repairer(one, mock, tmp_path, PEOPLE) as forwarder:
            forwarder.rounds()
        words = ["import", mock.url, *forwarder.provider, "--json"]
        for accepted in (0, 1):
            summary = json.loads(run(one, *words).stdout)
            assert (summary["accepted"], summary["echoes"]) == (accepted, 1)
            mock.put(BOB)
        assert records(api, ADA) == {"marketing/news unsubscribe"}
        run(one, *words, "--all")
    assert "*/* unsubscribe" in records(api, ADA)
    body = {"service": "ses", "addresses": [ADA]}
    assert api.ok("POST", "/v1/import/echoes", body) == {"has_forwarder": False, "echoes": [False]}
    problem(api.send("POST", "/v1/import/echoes", {**body, "addresses": [ADA] * 201}), 400)


@pytest.mark.parametrize("flag, decision", [("--no-essential", "deny"), ("--essential", "allow")])
def test_leaving_a_transactional_stream_is_not_leaving_marketing(fresh, tmp_path, flag, decision):
    """An unsubscribe from all marketing is the entry's record only if the stream is essential."""
    api = Api((one := fresh()).node)
    run(one, "stream", "set", "transactional", flag)
    api.ok("POST", "/v1/import?stream=*&reason=unsubscribe", [{"address": ADA}])
    with ProviderList("postmark") as mock:
        mock.put(ADA, at=LONG_AGO)
        flags = ("--stream", "transactional", "--topic", "*", "--class", "transactional")
        with Repairer(one, mock, tmp_path, PEOPLE, *flags) as forwarder:
            done = forwarder.rounds(1)
    assert (done["imported"], done["conflicts"]) == ((1, 0) if decision == "deny" else (0, 1))
    assert api.decision(ADA, "transactional", "*") == decision


def test_an_entry_that_an_earlier_release_misplaced(fresh, tmp_path):
    """It is imported once more; a later import of the forwarder's own copy is not that entry."""
    api = Api((one := fresh()).node)
    row = {"address": ADA, "reason": "unsubscribe", "created_at": "2020-09-13T12:26:40Z"}
    api.ok("POST", "/v1/import?stream=marketing&topic=news", [row, {"address": BOB}])
    with ProviderList("global") as mock:
        mock.put(ADA, at=LONG_AGO)
        mock.put(BOB, at=LONG_AGO)
        with Repairer(one, mock, tmp_path, PEOPLE) as forwarder:
            assert forwarder.rounds(1)["imported"] == 1
            assert records(api, ADA) == {"marketing/news unsubscribe", "*/* unsubscribe"}
            history = api.ok("GET", "/v1/history?address=" + ADA)["history"]
            wide, = (write for write in history if write["stream"] == "*")
            run(one, "import", "--undo", wide["import"], code=1)
            forwarder.rounds()
            assert records(api, ADA) == {"marketing/news unsubscribe"}
            assert sum(done["imported"] for done in forwarder.events()) == 1
            assert forwarder.conflicts() == {BOB}
    assert records(api, BOB) == {"marketing/news import"}
    run(one, "import", forwarder.state.with_suffix(".conflicts"), *RECEIPTS)
    assert records(api, BOB) == {"marketing/news import", "*/* unsubscribe"}


def test_another_scope_imports_no_copy(fresh, tmp_path):
    """With its state the forwarder deletes its earlier entries, and without it reports them."""
    api = Api((one := fresh()).node)
    api.suppress(ADA)
    api.suppress(BOB, topic="offers")
    with ProviderList("global") as mock:
        with Repairer(one, mock, tmp_path, PEOPLE) as forwarder:
            forwarder.rounds()
        forwarder.words += ["--topic", "offers"]
        elsewhere = quell(*forwarder.words, "--state", tmp_path / "new", "--dry-run",
                          env=forwarder.env)
        assert {"action": "conflict", "address": ADA} in map(
            json.loads, elsewhere.stdout.splitlines())
        assert "stops all mail of the sendgrid account" in elsewhere.stderr
        with forwarder:
            assert forwarder.rounds(1)["restored"] == 0
            eventually(lambda: set(mock.entries) == {BOB}, "the list has the new scope")
    assert records(api, ADA) == {"marketing/news unsubscribe"}


def test_a_recipients_own_entry_and_an_expired_bounce(fresh, tmp_path):
    """Postmark names the author, so an old entry of a suppressed recipient is no copy."""
    api = Api((one := fresh()).node)
    api.suppress(ADA)
    with ProviderList("postmark") as mock:
        mock.put(ADA, reason="SpamComplaint")
        mock.put(BOB, reason="HardBounce")
        with Repairer(one, mock, tmp_path, PEOPLE) as forwarder:
            assert forwarder.rounds(1)["imported"] == 2
        assert "*/* complaint" in records(api, ADA) and records(api, BOB) == {"*/* soft_bounce"}
        one.node.kill()
        one.node.run(env=shim(one.dir) | {"CLOCKSHIM_AHEAD": str(15 * 86_400)})
        assert api.decision(BOB) == "allow" and forwarder.dry_run() == {}


def test_a_tag_beside_the_forwarders_own_entry(fresh, tmp_path):
    """The forwarder adds `*` to a Mailgun entry before any round has seen its tag."""
    api = Api((one := fresh()).node)
    api.suppress(ADA)
    with ProviderList("mailgun") as mock:
        mock.put(ADA, at=LONG_AGO, tags=("sale",))
        with Repairer(one, mock, tmp_path, PEOPLE) as forwarder:
            forwarder.rounds(3)
            assert mock.entries[ADA].tags == ("sale", "*") and not forwarder.conflicts()
    assert records(api, ADA) == {"marketing/news unsubscribe", "marketing/* unsubscribe"}


def test_each_kind_of_change_has_its_own_limit(fresh, tmp_path):
    api = Api((one := fresh()).node)
    for who in (ADA, BOB):
        api.suppress(who)
    with ProviderList("sendgrid") as mock:
        with Repairer(one, mock, tmp_path, PEOPLE, "--max-changes", "1") as forwarder:
            forwarder.rounds()
        for who in (ADA, BOB):
            resubscribe(api, who)
        mock.put(CY)
        with forwarder:
            done = forwarder.rounds(1)
    assert (done["imported"], done["deleted"], done["waiting"]) == (1, 0, 2)


@pytest.mark.slow
@pytest.mark.parametrize("kind, refreshes", [
    ("sendgrid", True), ("mailgun", False), ("mailgun", True)])
def test_who_owns_a_bulk_copy(fresh, tmp_path, kind, refreshes):
    """An opt-out that was on the list before the copy is never deleted."""
    api = Api((one := fresh()).node)
    people = [f"r{number}@example.com" for number in range(1_001)]
    api.ok("POST", "/v1/import?stream=marketing&topic=news", "\n".join(people),
           media_type="text/plain")
    one.settle()
    after_the_import = int(time.time()) + 1
    outlast(4)
    earlier, back = people[:5], people[5:10]
    with ProviderList(kind) as mock:
        mock.refreshes = refreshes
        # All addresses appear together, however the feed is cut into batches.
        with Repairer(one, mock, tmp_path, [ADA], "--repair-every", "1h") as forwarder:
            eventually(forwarder.events, "a round")
        for who in earlier:
            mock.put(who, at=after_the_import)
        (forwarder.folder / "people").write_text("\n".join(people))
        with forwarder:
            eventually(forwarder.events, "a round")
        assert len(mock.entries) == len(people) and len(mock.requests) < 30
        for who in earlier + back:
            resubscribe(api, who)
        planned = forwarder.dry_run()
    assert {planned[who] for who in earlier} == {"conflict"}
    actions = [planned[who] for who in back]
    if kind == "mailgun" and refreshes:
        # The forwarder looks up one address of each of its two requests.
        assert actions.count("conflict") >= len(back) - 2
    else:
        assert set(actions) == {"delete"}
