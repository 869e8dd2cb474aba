"""Stored addresses: who writes them, who may read them, and when they disappear."""

import csv
import json
import re
import time

import lmdb
import pytest
import redis

from api import FORM, Api, Page, one_click, problem, submit, visit
from backups import backed_up
from clock import clock_at
from cluster import Cluster, address, call, eventually, quell, split
from feeds import changes
from mails import bounce, complaint, hand
from node_package import Project, needs_node
from personal_data import files_with, report
from quell_client import Client, QuellError
from subscriber import manage_path, put, run

OLD_SCOPES = ["check", "suppress", "consent", "import", "export", "link", "changes", "support"]
NEWS = {"stream": "marketing", "topic": "news"}
LONGEST = "L" * 64 + "@" + ".".join(["d" * 60] * 3) + ".abcdef"


def enabled(cluster):
    """Switches the option on; a key with every scope, once all nodes know it."""
    run(cluster, "addresses", "on")
    key = cluster.add_key(*OLD_SCOPES, "addresses")
    for node in cluster.nodes + cluster.caches:
        eventually(lambda node=node: Api(node, key).send(
            "POST", "/v1/people", {"addresses": ["a@b.example"]}).status == 200, node.name)
    return Api(cluster.node, key)


@pytest.fixture(scope="module", name="own")
def _own(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("addresses"), "--mail-domain", "m.example.com") as cluster:
        yield enabled(cluster)


def command(api, *words, code=0, stdin=""):
    done = quell(*words, env={"QUELL_URL": api.node.http, "QUELL_API_KEY": api.key}, stdin=stdin)
    assert done.returncode == code, done
    return done


def listed(api, query="limit=1000"):
    found, after = [], ""
    while after is not None:
        page = api.ok("GET", f"/v1/recipients?{query}&after={after}")
        found, after = found + page["recipients"], page["next"]
    return found


def named(api, query="limit=1000"):
    return {one["address"] for one in listed(api, query)}


def import_list(api, people, query="stream=marketing&topic=news"):
    return api.ok("POST", f"/v1/import?{query}", "\n".join(people) + "\n", media_type="text/plain")


def rows_on_disk(node):
    with lmdb.open(str(node.data / "state.mdb"), subdir=False, max_dbs=64, readonly=True) as state:
        table = state.open_db(b"evidence", create=False)
        with state.begin() as reading:
            return sum(key[32:] == b"\x1f" for key, _ in reading.cursor(table))


def by_redis(api, who):
    with redis.Redis(*split(api.node.resp), password=api.key) as client:
        client.sadd("marketing:news", who)


def by_reply(api, who, sender=None):
    to = re.search(r"mailto:([^?]+)", api.links([who])[0]["headers"]["List-Unsubscribe"])[1]
    assert hand(api.node, f"From: {sender or who}\nSubject: unsubscribe\n\n", to) == [250]


def by_bounce(api, who, *status):
    text = bounce(*status).replace("reader@example.net", who)
    hand(api.node, text, api.links([who])[0]["return_path"])


def by_complaint(api, who):
    link, = api.prepare([who], refs=["c-1"], tag="spring")
    hand(api.node, complaint(f"List-Unsubscribe: <{link['url']}>"), "complaints@m.example.com")


WRITERS = {
    "api": lambda api, who: api.suppress(f" <{who}> "),
    "click": lambda api, who: one_click(api.node, api.token(who) + ")."),
    "import": lambda api, who: import_list(api, [who]),
    "preferences": lambda api, who: put(api, who, {"news": False}),
    "manage link": lambda api, who: call(
        api.node.http, "POST", manage_path(api, who), "choice=all", {"Content-Type": FORM}),
    "hard bounce": lambda api, who: by_bounce(api, who, "550 5.1.1 User unknown", "5.1.1"),
    "soft bounce": lambda api, who: by_bounce(api, who, "552 5.2.2 Mailbox full", "5.2.2"),
    "redis": by_redis, "reply": by_reply, "complaint": by_complaint}


@pytest.mark.parametrize("writer", WRITERS)
def test_every_suppression_stores_its_address(own, writer):
    who, (_, cursor) = address("Ada"), changes(own.node, own.key, "$")
    WRITERS[writer](own, who)
    person, = own.ok("POST", "/v1/people", {"addresses": [who]})["people"]
    assert eventually(lambda: {
        one["address"] for one in changes(own.node, own.key, cursor, include="addresses")[0]
        if one["person"] == person}, "the feed's entry") == {who}
    assert who in named(own)
    assert report(own.node, who)["address_stored"]


def test_another_persons_address_is_not_stored(own):
    who, other = address(), address()
    by_reply(own, who, sender=other)
    assert own.decision(who) == "deny" and not {who, other} & named(own)


def test_the_latest_spelling_wins(own):
    who = address()
    own.suppress(who)
    own.suppress(who.upper(), topic="*")
    assert named(own) & {who, who.upper()} == {who.upper()}


def test_undo_and_repeats_still_name_the_suppression(own):
    who = address()
    token = own.token(who)
    page = visit(own.node, "POST", token, "confirm=1", FORM)
    assert own.decision(who) == "deny" and who not in page.text
    submit(own.node, Page(page.text).form("undo"), f"/u/{token}")
    assert own.decision(who) == "allow" and who not in named(own)
    assert own.suppress(who, request_id=who) == own.suppress(who, request_id=who)


def test_links_are_padded_and_fit_their_header(own, fresh):
    assert {len(own.token(who)) for who in ("a@b.example", "a" * 21 + "@b.example")} == {131}
    body = NEWS | {"addresses": [LONGEST], "refs": ["c-1"], "tag": "spring"}
    link, = own.ok("POST", "/v1/links", body)["links"]
    assert len(link["token"]) == 522 and one_click(own.node, link["token"]).status == 200
    assert LONGEST in named(own)
    narrow = enabled(fresh("--mail-domain", ".".join(["m" * 60] * 4)))
    assert len(narrow.ok("POST", "/v1/links", body)["links"][0]["token"]) == 180


def test_only_the_new_scope_reads_addresses(own):
    cluster, who = own.node.cluster, address()
    own.suppress(who)
    old = Api(own.node, cluster.add_key(*OLD_SCOPES))
    for path in "recipients", "export?include=addresses", "changes?include=exceptions,addresses":
        assert "`addresses`" in problem(old.send("GET", "/v1/" + path), 403)["detail"]
    problem(old.send("POST", "/v1/addresses", {"addresses": [who]}), 403)
    for api in old, own:
        for path in "/v1/export", "/v1/changes":
            text = api.send("GET", path).text
            assert "unsubscribe" in text and "address" not in text and who not in text
    path = f"/v1/recipients?limit=1000&tenant={cluster.description['tenant']}"
    for key, status in (cluster.admin_key, 403), (old.key, 403), (own.key, 200):
        answer = call(own.node.admin, "GET", path, headers={"Authorization": f"Bearer {key}"})
        assert (answer.status, who in answer.text) == (status, status == 200)


def test_pages_and_filters(own):
    people = {address() for _ in range(150)}
    for topic in "news", "offers", "*":
        import_list(own, people, f"stream=marketing&topic={topic}&reason=pause")
    found = listed(own, "limit=37&reason=pause&stream=marketing")
    assert sorted(one["address"] for one in found) == sorted(people)
    assert found == sorted(found, key=lambda one: one["recipient"])
    assert {len(one["records"]) for one in found} == {3}
    assert listed(own, "reason=pause&stream=transactional") == []
    assert len(command(own, "addresses", "list", "--json", "--limit", "7").stdout.splitlines()) == 7
    for query in "limit=0", "limit=1001", "limit=x", "after=12", "reason=x", "limit=1&limit=2":
        detail = problem(own.send("GET", "/v1/recipients?" + query), 400)["detail"]
        assert query.partition("=")[0] in detail
    problem(own.send("GET", "/v1/recipients?stream=misspelled"), 404)


def test_csv_cells_stay_text(own):
    own.ok("POST", "/v1/suppressions", NEWS | {"address": "=1+1@b.example", "ref": '=A("x",1)'})
    rows = csv.DictReader(command(own, "addresses", "list", "--csv").stdout.splitlines())
    assert {row["email"]: row["ref"] for row in rows}["<=1+1@b.example>"] == "'=A(\"x\",1)"


def test_python_client(own):
    own.suppress(address())
    own.suppress(address())
    with Client([own.node.http], own.key, deadline=60) as client:
        first = client.recipients(limit=1)
        second = client.recipients(after=first.next)
        assert first.recipients + second.recipients == listed(own)[:101]
        assert next(client.changes(addresses=True)).address == changes(
            own.node, own.key, include="addresses")[0][0]["address"]


@needs_node
@pytest.mark.integration
def test_node_client(own, tmp_path):
    own.suppress(address())
    page, change = Project(tmp_path, [own.node.http], own.key).evaluate("""
        const page = await client().recipients({ limit: 2, after: null });
        for await (const one of client().changes({ addresses: true })) {
          if (one.type === "change") return [page, one];
        }""")
    assert page["recipients"] == listed(own)[:2] and "address" in change


@pytest.mark.slow
@pytest.mark.integration
def test_console(own, tmp_path):
    from browser import Browser
    import_list(own, [address() for _ in range(1_100)])
    own.ok("POST", "/v1/suppressions", NEWS | {"address": "+1@b.example", "ref": '-"x",1'})
    browser, file = Browser(tmp_path), tmp_path / "demo-suppressions.csv"
    try:
        browser.driver.execute_cdp_cmd(
            "Page.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(tmp_path)})
        browser.driver.get(f"http://{own.node.admin}/#addresses")
        browser.write("Admin key, or an API key of scope view or support", own.key)
        browser.press("Log in")
        browser.press("Next page")
        browser.reads("Page 2", listed(own)[100]["address"] or "Not stored")
        assert browser.findings() == []
        browser.press("Download CSV")
        expected = command(own, "addresses", "list", "--csv").stdout
        eventually(lambda: file.exists() and file.read_text() == expected, "the same CSV")
    finally:
        browser.close()


def test_backfill_and_move_to_a_cluster_with_other_keys(fresh, tmp_path):
    source, target = fresh(), fresh(name="target")
    for cluster in source, target:
        run(cluster, "tenant", "domain-rules", cluster.description["tenant"], "on")
    api = Api(source.node)
    clicked, excepted, returned, erased, stranger = some = [address() for _ in range(5)]
    nightly, many = [address() for _ in range(20)], [address() for _ in range(300)]
    odd = ["-bob@b.example", "*@star.example", '"a, b"@b.example', "Jürgen@bücher.example"]
    old_link = api.token(clicked)
    import_list(api, nightly + many)
    api.suppress(excepted, topic="*")
    assert put(api, excepted, {"news": True}).status == 200
    api.suppress(returned)
    api.consent(returned, api.ids(returned))
    api.suppress(erased, reason="erasure")
    run(source, "suppress", "--domain", "corp.example", "--stream", "marketing")

    api = enabled(source)
    assert one_click(api.node, old_link).status == 200 and named(api) == {None}
    import_list(api, nightly)
    assert named(api) == {None, *nightly}
    before = api.send("GET", "/v1/export?match=all&include=exceptions").text
    done = command(api, "addresses", "fill", "-", "--json", stdin="\n".join(some + many))
    assert json.loads(done.stdout) == {"stored": 303, "skipped": 2, "invalid": 0}
    assert api.send("GET", "/v1/export?match=all&include=exceptions").text == before
    for who in odd:
        api.suppress(who, reason="pause")

    done = command(api, "export", "--match", "all", "--include", "addresses,exceptions")
    assert "1 of 327 suppressed recipients has no address (1 erased)" in done.stderr
    (tmp_path / "all.ndjson").write_text(done.stdout)
    moved = enabled(target)
    done = command(moved, "import", tmp_path / "all.ndjson", "--domain-rules", code=65)
    assert done.stderr.count("hashing key") == 1
    asked = [clicked, excepted, returned, stranger, *nightly, *many, *odd,
             "bob@b.example", "a@star.example", "a@corp.example"]
    for scope in ("marketing", "news"), ("marketing", "offers"), ("transactional", "*"):
        here, there = ([(one["decision"], one["reason"]) for one in side.check_many(asked, *scope)]
                       for side in (api, moved))
        assert here == there
    assert named(moved) == named(api)
    (first,), (second,) = api.marks(odd[0]), moved.marks(odd[0])
    assert (first["since"], first["until"]) == (second["since"], second["until"])
    assert "1 exception is left out" in command(api, "addresses", "list", "--csv").stderr


@pytest.mark.parametrize("text", ["{}", "{}\nb@b.example", "name,email\nAda,{}"])
def test_backfill_of_a_quoted_address(own, text):
    own.suppress(who := '"a,b"@b.example')
    done = command(own, "addresses", "fill", "-", "--json", stdin=text.format(who))
    assert json.loads(done.stdout)["stored"] == 1


def test_erasure_and_switching_off_reach_a_node_that_was_offline(fresh, tmp_path):
    cluster = fresh(nodes=3)
    api, away = enabled(cluster), cluster.nodes[2]
    erased, kept, late, new = people = [address() for _ in range(4)]
    link = api.token(erased)
    import_list(api, [erased, kept])
    assert named(Api(away, api.key)) == {erased, kept}
    away.kill()
    api.suppress(erased, reason="erasure")
    assert one_click(api.node, link).status == 200
    api.suppress(late)
    away.run()
    for node in cluster.nodes:
        eventually(lambda node=node: Api(node, api.key).send("GET", "/v1/export").status == 200,
                   f"{node.name} is up to date")
        for path in "recipients", "export?include=addresses", "changes?include=addresses":
            text = Api(node, api.key).send("GET", "/v1/" + path).text
            assert [who for who in people if who in text] == [kept, late], path
        assert rows_on_disk(node) == 2
    backed_up(cluster, tmp_path / "backups")
    assert files_with([who.encode() for who in people], cluster.dir, tmp_path / "backups") == []

    away.kill()
    api.suppress(address())
    assert "does not store" in run(cluster, "addresses", "off").stdout
    assert "addresses on" in problem(api.send("GET", "/v1/recipients"), 409)["detail"]
    with Client([api.node.http], api.key) as client, pytest.raises(QuellError):
        next(client.changes(addresses=True))
    assert len(api.token(new)) == 88
    eventually(lambda: not any(map(rows_on_disk, cluster.nodes[:2])), "the addresses are deleted")
    run(cluster, "addresses", "on")
    api.suppress(new)
    away.run()
    eventually(lambda: quell("repair", "--cluster", cluster.file).returncode == 0, "a repair")
    for node in cluster.nodes:
        assert named(Api(node, api.key)) == {None, new}
        eventually(lambda node=node: rows_on_disk(node) == 1, f"one address at {node.name}")


def test_a_recipient_who_returns_after_an_erasure(own):
    who = address()
    own.suppress(who, reason="erasure")
    assert who not in named(own)
    own.consent(who, own.ids(who, "*", "erasure"), "*", "*", "erasure")
    own.suppress(who)
    assert who in named(own)


def test_settings_file(own, tmp_path):
    text = run(own.node.cluster, "settings", "export").stdout
    assert "store_addresses: true" in text
    (tmp_path / "s.yaml").write_text(text.replace("addresses: true", "addresses: false"))
    done = quell("settings", "apply", tmp_path / "s.yaml", "--cluster", own.node.cluster.file)
    assert done.returncode != 0 and "addresses deletes them and needs --prune" in done.stderr
    assert "demo stores" in run(own.node.cluster, "addresses", "status").stdout


def test_switching_off_deletes_an_address_with_a_future_date(fresh, tmp_path):
    api = enabled(cluster := fresh())
    api.node.stop()
    api.node.run(env=clock_at(time.time() + 3 * 3_600, tmp_path))
    api.suppress(who := address())
    assert named(api) == {who}
    api.node.stop()
    api.node.run()
    run(cluster, "addresses", "off")
    eventually(lambda: rows_on_disk(api.node) == 0, "the address is deleted")
