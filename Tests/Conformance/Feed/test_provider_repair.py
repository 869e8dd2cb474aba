"""`quell forward --repair` against a mock of each provider's list."""

import json
import re
import time

import pytest

from api import FORM, Api, problem, visit
from clock import shim
from cluster import BINARY, DEADLINE, background, call, eventually, outlast, quell
from forwarders import SECRET, Receiver
from provider_lists import LISTINGS, LISTS, Entry, ProviderList, Repairer, resubscribe
from subscriber import put, run

pytestmark = pytest.mark.slow
ADA, BOB, CY, DEE = PEOPLE = [f"{name}@example.com" for name in ("ada", "bob", "cy", "dee")]
KINDS = [pytest.param(kind, marks=[pytest.mark.integration] * (kind == "ses")) for kind in LISTS]
LONG_AGO = 1_600_000_000


def lists(mock, *people):
    eventually(lambda: set(mock.entries) == set(map(mock.key, people)), f"{people} are listed")


def doctor_says(cluster, text):
    eventually(lambda: text in quell("doctor", "--cluster", cluster.file).stdout, text, every=0.5)


@pytest.mark.parametrize("kind", KINDS)
def test_both_lists_become_equal(fresh, tmp_path, kind):
    """Lost webhooks on two pages, a deleted entry, the Undo button and a resubscription."""
    api, odd = Api((one := fresh()).node), "O'Neil+a/b@example.com"
    with ProviderList(kind, page=2) as mock:
        for who in (BOB, CY, DEE):
            mock.put(who, at=LONG_AGO)
        page = visit(one.node, "POST", token := api.token(odd), "confirm=1", FORM).text
        forwarder = Repairer(one, mock, tmp_path, [odd])
        assert forwarder.dry_run() == {odd: "restore", **dict.fromkeys([BOB, CY, DEE], "import")}
        assert not list(forwarder.folder.glob("state*")) and api.decision(BOB) == "allow"
        with forwarder:
            assert forwarder.rounds(1)["imported"] == 3
            mark, = api.marks(DEE)
            assert mark["since"].startswith("2020-09-13T12:26:40")
            assert mark["reason"] == ("complaint" if kind == "ses" else "unsubscribe")
            del mock.entries[mock.key(odd)]
            lists(mock, odd, BOB, CY, DEE)
            undo = re.search(r'name="undo" value="([^"]+)', page)[1]
            visit(one.node, "POST", token, "undo=" + undo, FORM)
            resubscribe(api, BOB)
            lists(mock, CY, DEE)
        assert forwarder.dry_run() == {} and not forwarder.conflicts()
        assert api.decision(odd) == api.decision(BOB) == "allow"


def test_pauses_exceptions_and_a_mass_change(fresh, tmp_path):
    """While a plan waits, opt-outs and expiries continue; a confirmation covers only its lines."""
    api = Api((one := fresh()).node)
    api.suppress(DEE, topic="*")
    assert put(api, DEE, {"news": True}).status == 200
    with (ProviderList("sendgrid") as mock,
          Repairer(one, mock, tmp_path, PEOPLE, "--max-changes", "0") as forwarder):
        api.suppress(ADA, reason="pause")
        api.suppress(BOB)
        lists(mock, ADA, BOB)
        resubscribe(api, BOB)
        mock.put(CY)
        plan = forwarder.rounds()
        assert plan["waiting"] == 2 and api.decision(CY) == "allow"
        doctor_says(one, "needs confirmation for 2 changes")
        one.node.kill()
        one.node.run(env=shim(one.dir) | {"CLOCKSHIM_AHEAD": str(31 * 86_400)})
        lists(mock, BOB, CY)
        confirm = ["forward", "--state", forwarder.state, "--confirm"]
        assert quell(*confirm, "0").returncode == 64
        forwarder.__exit__()
        assert quell(*confirm, plan["plan"]).returncode == 0
        api.suppress(BOB)
        mock.put("late@example.com")
        done = forwarder.__enter__().rounds(1)
        assert (done["imported"], done["deleted"], done["waiting"]) == (1, 0, 1), mock.entries
        assert (api.decision(CY), api.decision("late@example.com")) == ("deny", "allow")


def test_what_cannot_be_proved_is_a_conflict(fresh, tmp_path):
    """A lost state file, an undone import and a spam complaint; erasure cleans the file."""
    api = Api((one := fresh()).node)
    with ProviderList("postmark") as mock:
        api.suppress(ADA)
        with Repairer(one, mock, tmp_path, PEOPLE) as forwarder:
            lists(mock, ADA)
            assert quell(*forwarder.words, env=forwarder.env).returncode == 75
        forwarder.state.with_suffix(".entries").unlink()
        resubscribe(api, ADA)
        mock.put(BOB)
        mock.put(CY, reason="SpamComplaint")
        with forwarder:
            assert forwarder.rounds(1)["imported"] == 2
            resubscribe(api, CY)
            written, = api.ok("GET", "/v1/history?address=" + BOB)["history"]
            run(one, "import", "--undo", written["import"])
            forwarder.rounds()
            assert forwarder.conflicts() == set(mock.entries) == {ADA, BOB, CY}
            assert {row["decision"] for row in api.check_many(PEOPLE)} == {"allow"}
            doctor_says(one, "cannot delete 3 of")
            mock.intercept = lambda *_: (500, {})
            api.suppress(ADA, "*", "*", "erasure")
            eventually(lambda: forwarder.conflicts() == {BOB, CY}, "the erasure")
        assert not any(b"ada@" in file.read_bytes() for file in forwarder.folder.glob("state*"))
        run(one, "import", forwarder.state.with_suffix(".conflicts"), "--stream", "marketing")
        assert api.decision(BOB) == api.decision(CY) == "deny"


def test_a_lost_opt_out_after_the_history_has_expired(fresh, tmp_path):
    api, ahead = Api((one := fresh()).node), 40 * 86_400
    api.suppress(ADA)
    resubscribe(api, ADA)
    body = json.dumps({"tenant": "demo", "days": {"unsubscribe": 30}})
    headers = {"Authorization": f"Bearer {one.admin_key}", "Content-Type": "application/json"}
    assert call(one.node.admin, "POST", "/v1/retention", body, headers).status == 200
    one.node.kill()
    one.node.run(env=shim(one.dir) | {"CLOCKSHIM_AHEAD": str(ahead)})
    eventually(lambda: "incomplete" in api.ok("GET", "/v1/history?address=" + ADA), "the expiry")
    with ProviderList("sendgrid") as mock:
        mock.put(ADA, at=int(time.time()) + ahead)
        assert Repairer(one, mock, tmp_path, PEOPLE).dry_run() == {ADA: "import"}


def test_an_opt_out_just_before_the_deletion(fresh, tmp_path):
    """The second read sees its timestamp. An opt-out of one Mailgun tag is imported."""
    api = Api((one := fresh()).node)
    with ProviderList("mailgun") as mock, Repairer(one, mock, tmp_path, PEOPLE) as forwarder:
        def opt_out(_, path):
            if "/ada" in path:
                mock.entries[ADA] = Entry(later)
        mock.put(BOB, tags=("sale",))
        api.suppress(ADA)
        lists(mock, ADA, BOB)
        forwarder.rounds(1)
        outlast(3)
        later, mock.intercept = int(time.time()), opt_out
        resubscribe(api, ADA)
        eventually(lambda: api.decision(ADA) == "deny", "the new opt-out is imported", every=0.1)
        assert "DELETE" not in mock.requests and api.decision(BOB) == "deny"


def test_a_bad_listing_changes_nothing(fresh, tmp_path):
    api = Api((one := fresh()).node)
    with ProviderList("global") as mock:
        for who in (ADA, BOB):
            api.suppress(who)
        with Repairer(one, mock, tmp_path, PEOPLE) as forwarder:
            forwarder.rounds()
        outlast(1)
        resubscribe(api, BOB)
        row = mock.row(BOB, mock.entries[BOB])
        for first, rest, said in [
                ([], [], "is empty"), (json.dumps([row]).encode()[:-1], [], "cut off"),
                (b"<html>", [], "not JSON"), ({"errors": []}, [], "no list"),
                ([BOB], [], "no list"), ([{"email": BOB}], [], "no address, time"),
                ([row], [row], "repeats a page"), ([row], [], "is incomplete")]:
            mock.intercept = lambda _, path, pages=(rest, first): (
                "offset" in path and (200, pages[path.endswith("offset=0")]))
            done = quell(*forwarder.words, "--dry-run", env=forwarder.env)
            assert done.returncode == 2 and said in done.stderr and not done.stdout, done
        with forwarder:
            eventually(lambda: forwarder.events("repair_failed")[1:], "two failed rounds",
                       every=0.1)
            doctor_says(one, "does not complete its repair rounds")
            api.suppress(CY)
            lists(mock, ADA, BOB, CY)
            # The listing is good again, and a rate limit only delays the deletion.
            refusals = [(429, {})]
            mock.intercept = lambda method, _: method == "DELETE" and refusals and refusals.pop()
            lists(mock, ADA, CY)
            assert not refusals


def test_stored_addresses_replace_the_file(fresh, tmp_path):
    """From the feed, from the export, and after a backfill; an erasure cleans dead letters."""
    api = Api((one := fresh()).node)
    api.suppress(ADA)
    run(one, "addresses", "on")
    api.suppress(BOB)
    with ProviderList("sendgrid") as mock, Receiver() as receiver:
        with Repairer(one, mock, tmp_path, None) as forwarder:
            forwarder.rounds(1)
        assert set(mock.entries) == {BOB}
        done = quell(*forwarder.words, "--dry-run", env=forwarder.env)
        assert done.returncode == 1 and "1 recipients are missing" in done.stderr, done
        assert quell("addresses", "fill", "-", stdin=ADA, env=forwarder.env).returncode == 0
        mock.entries.clear()
        with forwarder:
            assert forwarder.rounds(1)["restored"] == 1 and set(mock.entries) == {ADA, BOB}
        assert "needs --addresses" in run(one, *forwarder.words, code=64).stderr
        (tmp_path / "secret").write_text(SECRET)
        receiver.refusals, dead = [400] * 9, tmp_path / "hook.dead"
        with background([BINARY, "forward", "--to", receiver.url + "/hook", "--attempts", "1",
                         "--secret", f"@{tmp_path}/secret", "--state", tmp_path / "hook"],
                        env=forwarder.env):
            eventually(lambda: dead.exists() and BOB in dead.read_text(), "a dead letter")
            api.suppress(BOB, "*", "*", "erasure")
            eventually(lambda: BOB not in dead.read_text(), "the erasure")
            assert ADA in dead.read_text() and json.loads(dead.read_text().splitlines()[0])
        with forwarder:
            forwarder.rounds(1)
            run(one, "addresses", "off", "--yes")
            assert forwarder.process.wait(DEADLINE) == 75


@pytest.mark.parametrize("is_retrying", [False, True])
def test_addresses_are_forgotten_when_turned_off(fresh, tmp_path, is_retrying):
    api = Api((one := fresh()).node)
    run(one, "addresses", "on")
    api.suppress(BOB)
    (tmp_path / "people").write_text(ADA)
    with ProviderList("postmark") as mock:
        mock.intercept = lambda method, _: is_retrying and method == "POST" and (503, {})
        with Repairer(one, mock, tmp_path, None, "--addresses", tmp_path / "people") as forwarder:
            eventually(lambda: "POST" in mock.requests, "the forwarder knows the address")
            run(one, "addresses", "off", "--yes")
            forwarder.rounds()
            mock.entries.clear()
            assert forwarder.rounds()["without_address"] == 1 and not mock.entries


def test_a_first_import(fresh, tmp_path):
    api = Api((one := fresh()).node)
    with ProviderList("postmark") as mock:
        forwarder = Repairer(one, mock, tmp_path, PEOPLE)
        words = ["import", mock.url, *forwarder.provider]
        assert "empty list" in run(one, *words, code=65).stderr
        mock.put(ADA, at=LONG_AGO)
        mock.put(BOB, reason="HardBounce")
        run(one, *words, "--dry-run")
        assert api.decision(ADA) == "allow"
        run(one, *words)
        assert [api.check(who)["reason"] for who in (ADA, BOB)] == ["unsubscribe", "import"]
        run(one, *words, "--reason", "hard_bounce")
        assert [api.check(who)["reason"] for who in (ADA, BOB)] == ["unsubscribe", "hard_bounce"]
        resubscribe(api, ADA)
        assert forwarder.dry_run() == {ADA: "delete"}
        mock.intercept = lambda _, path: path == LISTINGS["postmark"] and (401, {})
        assert "status 401" in run(one, *words, code=69).stderr


def test_an_entry_means_only_its_own_mailbox(fresh, tmp_path):
    """In a first import, in a round, and in the import of a file that a round has written."""
    api = Api((one := fresh()).node)
    with ProviderList("postmark") as mock:
        forwarder = Repairer(one, mock, tmp_path, PEOPLE)
        mock.put("-" + ADA, at=LONG_AGO)
        run(one, "import", mock.url, *forwarder.provider)
        mock.put("'" + BOB, at=LONG_AGO, reason="SpamComplaint")
        with forwarder:
            assert forwarder.rounds(1)["imported"] == 1
            resubscribe(api, "'" + BOB)
            forwarder.rounds()
    run(one, "import", forwarder.state.with_suffix(".conflicts"), "--stream", "marketing")
    assert api.decision("-" + ADA) == api.decision("'" + BOB) == "deny"
    assert api.decision(ADA) == api.decision(BOB) == "allow"


def test_a_forwarder_that_dies_in_every_round(fresh, tmp_path):
    with ProviderList("postmark") as mock:
        forwarder = Repairer(one := fresh(), mock, tmp_path, PEOPLE)
        mock.intercept = lambda _, path: path == LISTINGS["postmark"] and forwarder.process.kill()
        for _ in range(3):
            with forwarder:
                forwarder.process.wait(DEADLINE)
    doctor_says(one, "does not complete its repair rounds")


def test_a_lagging_and_a_stopped_forwarder(fresh):
    one = fresh()
    path = "/v1/changes/forwarder"
    body = {"service": "ses", "stream": "marketing", "class": "marketing", "id": 2}
    Api(one.node).ok("POST", path, {**body, "id": 1, "lagging": True})
    Api(one.node).ok("POST", path, body)
    doctor_says(one, "the ses forwarder 1 of demo (marketing/*) is over 10 minutes behind")
    one.node.kill()
    one.node.run(env=shim(one.dir) | {"CLOCKSHIM_AHEAD": "660"})
    eventually(lambda: Api(one.node).send("POST", path, body).status == 200, "the second reports")
    doctor_says(one, "forwarder 1 of demo (marketing/*) has not reported")
    left = run(one, "tenant", "forwarders", "demo", "--remove", "1").stdout
    assert left == "ses\tmarketing\t*\tmarketing\t2\n"
    assert "forwarder" not in quell("doctor", "--cluster", one.file).stdout.replace(
        str(one.dir), "")


def test_a_fresh_history_needs_a_majority(fresh):
    three = fresh(nodes=3)
    api, path = Api(three.node, three.add_key("history")), f"/v1/history?address={ADA}"
    Api(three.nodes[1]).suppress(ADA)
    eventually(lambda: api.send("GET", path).status == 200, "the key arrives")
    found = api.ok("GET", path + "&fresh=true")
    assert found["fresh"] and len(found["history"]) == 1
    erasure = {"address": ADA, "stream": "*", "reason": "erasure"}
    problem(api.send("POST", "/v1/suppressions", erasure), 403)
    for node in three.nodes[1:]:
        node.kill()
    problem(api.send("GET", path + "&fresh=true"), 503)


def test_a_dry_run_counts_what_it_cannot_compare(fresh, tmp_path):
    Api((one := fresh()).node).suppress(ADA, "*", "*", "erasure")
    with ProviderList("postmark") as mock:
        forwarder = Repairer(one, mock, tmp_path, [BOB])
        done = quell(*forwarder.words, "--dry-run", env=forwarder.env)
        (forwarder.folder / "people").write_text(ADA)
        (name, action), = forwarder.dry_run().items()
    assert re.fullmatch("erased:[0-9a-f]{32}", name) and action == "restore"
    assert "1 erased recipients and domain rules were not compared" in done.stderr
