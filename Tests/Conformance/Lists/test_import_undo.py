"""A wrong list is taken back: who was suppressed by it alone gets mail again, and nobody else."""

import concurrent.futures
import json
import re

import pytest

from api import Api, one_click, problem
from cluster import address, eventually, quell
from imports import decisions, moment, post, undo
from interrupted import kill_import
from samples import upgraded

PLACE = ("--stream", "marketing", "--topic", "news")


@pytest.fixture
def lists(cluster, node, tmp_path):
    """Writes a list and runs `quell import` on it."""
    def run(people, *flags, key=cluster.api_key, place=PLACE):
        (tmp_path / "list.csv").write_text("".join(f"{person}\n" for person in people))
        return quell("import", tmp_path / "list.csv", *place, *flags,
                     env={"QUELL_URL": node.http, "QUELL_API_KEY": key})
    return run


def test_only_the_wrong_list_is_lifted(lists, api, node):
    """Those of an earlier list, who clicked before or after, or complained, stay suppressed."""
    wrong = [address() for _ in range(300)]
    earlier, clicked, complained, later = (address() for _ in range(4))
    assert lists([earlier]).returncode == 0
    api.suppress(complained, reason="complaint")

    assert one_click(node, api.token(clicked)).status == 200
    begun = moment()
    people = [*wrong, earlier, clicked, complained, later]
    assert lists(people).returncode == 0
    assert one_click(node, api.token(later)).status == 200
    assert {api.decision(reader) for reader in people} == {"deny"}

    done = lists(people, "--undo", begun)
    assert done.returncode == 1, done
    assert done.stdout.startswith("303 removed, 1 kept from before, 0 rejected"), done
    assert {api.decision(reader) for reader in wrong} == {"allow"}
    assert {api.decision(reader) for reader in (earlier, clicked, complained, later)} == {"deny"}
    again = lists(people, "--undo", begun)
    assert again.stdout.startswith("0 removed, 1 kept from before"), again
    assert lists(wrong).stdout.startswith("300 newly"), "it may be imported again"


@pytest.mark.slow
def test_a_large_list_right_after_it(fresh, tmp_path):
    """What the state does not show yet is waited for, and all of it is lifted."""
    cluster = fresh()
    api, env = Api(cluster.node), {
        "QUELL_URL": cluster.node.http, "QUELL_API_KEY": cluster.api_key}
    people = [f"person{at}@example.org" for at in range(40_000)]
    (tmp_path / "list.csv").write_text("\n".join(people))
    begun = moment()
    assert quell("import", tmp_path / "list.csv", *PLACE, env=env).returncode == 0

    def undone():
        done = quell("import", tmp_path / "list.csv", *PLACE, "--undo", begun, env=env)
        # The command waits for half a minute; a busy disk may take longer.
        return done if done.returncode != 69 else None
    done = eventually(undone, "the disk has the list")
    assert done.returncode == 0 and done.stdout.startswith("40000 removed, 0 kept"), done
    eventually(lambda: {api.decision(reader) for reader in people[::3_999]} == {"allow"}, "allowed")


def test_a_time_undoes_rows_with_dates_and_reasons(lists, api):
    """The time at which the import began undoes it, whatever dates and reasons its rows have."""
    readers, shared, begun = [address(), address()], address(), moment()
    rows = ["address,reason,created_at", f"{readers[0]},,2020-02-03T04:05:06Z",
            f"{readers[1]},complaint,2021-01-01T00:00:00Z", f"{shared},,"]
    assert lists(rows).returncode == 0 and lists([shared]).returncode == 0
    # Null for a moment after another test's large import.
    since = eventually(lambda: api.check(readers[0])["since"], "the time of the suppression")
    assert since == "2020-02-03T04:05:06.000Z"
    assert lists(rows, "--undo", moment()).stdout.startswith("0 removed, 3 kept")
    assert lists(rows, "--undo", begun).stdout.startswith("2 removed, 1 kept")
    assert decisions(api, *readers, shared) == ["allow", "allow", "deny"]


def test_a_time_leaves_another_import_with_another_reason(lists, api):
    shared, begun = address(), moment()
    rows = ["address,reason", f"{shared},complaint"]
    assert lists(rows).returncode == 0 and lists([shared]).returncode == 0
    done = lists(rows, "--undo", begun)
    assert done.returncode == 1 and done.stdout.startswith("0 removed, 1 kept"), done
    assert api.decision(shared) == "deny"


def test_an_id_counts_who_stays_for_another_reason(cluster, api, node):
    """A click is a record of its own; an opt-out from another stream does not count."""
    clicked, elsewhere = address(), address()
    id = post(node, [clicked, elsewhere])
    assert one_click(node, api.token(clicked)).status == 200
    api.suppress(elsewhere, stream="transactional", topic="*", reason="manual")
    done = quell("import", "--undo", id, "--cluster", cluster.file)
    assert done.returncode == 1 and done.stdout.startswith("1 suppression removed, 1 stay"), done
    assert decisions(api, clicked, elsewhere) == ["deny", "allow"]


@pytest.mark.parametrize("flags, said", [
    (["--undo", "yesterday"], "must be the time"),
    (["--undo", "2026-01-01", "--reason", "complaint"],
     "Only suppressions with the reason `import`")])
def test_what_cannot_be_taken_back(lists, flags, said):
    """Nothing is lifted by half a command."""
    done = lists([address()], *flags)
    assert done.returncode == 64 and said in done.stderr, done


def test_a_transactional_stream_and_a_key_that_may_not(cluster, lists):
    """Marks there are like clicks; and who may import may not lift."""
    done = lists([address()], "--undo", moment(), place=("--stream", "transactional"))
    assert done.returncode == 64 and "POST /v1/consents" in done.stderr, done
    made = quell("key", "add", "lists", "--scopes", "import", "--cluster", cluster.file)
    done = lists([address()], "--undo", moment(), key=made.stdout.strip())
    assert done.returncode == 77 and "scope consent" in done.stderr, done


def test_an_unsubscribe_from_marketing_keeps_no_one_out_of_an_essential_stream(cluster, lists, api):
    assert quell("stream", "add", "login", "--class", "transactional", "--essential",
                 "--cluster", cluster.file).returncode == 0
    left, bounced = address(), address()
    api.suppress(left, stream="*", topic="*", reason="unsubscribe")
    api.suppress(bounced, stream="*", topic="*", reason="hard_bounce")
    stored = lists([left, bounced], "--reason", "manual", place=("--stream", "login"))
    id = re.search(r"import ID ([0-9a-f]{16})", stored.stdout)[1]
    done = quell("import", "--undo", id, "--cluster", cluster.file)
    assert [api.decision(who, "login", "*") for who in (left, bounced)] == ["allow", "deny"]
    assert done.stdout.startswith("1 suppression removed, 1 stays"), done


def test_an_id_undoes_every_date_and_reason(cluster, lists, api):
    """Also in a transactional stream, where a complaint writes two records."""
    reasons = ["unsubscribe", "complaint", "hard_bounce", "soft_bounce", "pause", "manual", ""]
    for place in (PLACE, ("--stream", "transactional")):
        people = [address() for _ in reasons]
        rows = ["address,reason,created_at", *(
            f"{person},{reason},2020-02-03" for person, reason in zip(people, reasons))]
        id = re.search(r"import ID ([0-9a-f]{16})", lists(rows, place=place).stdout)[1]
        assert all(any(mark["suppressed"] for mark in api.marks(person)) for person in people)
        done = lists(rows, "--undo", id, place=place)
        assert done.returncode == 0, done
        assert done.stdout.startswith("7 suppressions removed, 0 stay"), done
        assert not any(mark["suppressed"] for person in people for mark in api.marks(person))
    again = quell("import", "--undo", id, "--cluster", cluster.file)
    assert again.returncode == 1 and "no active suppression" in again.stderr, again
    stopped, *_, lifted = api.ok("GET", f"/v1/history?address={people[0]}")["history"]
    assert stopped["import"] == lifted["evidence"]["import"] == id and lifted["key"]
    eventually(lambda: id in quell("trail", "--cluster", cluster.file).stdout, "in the audit log")


def test_an_id_leaves_what_others_wrote(api, node):
    """An opt-out under the same reason stays, whether it came before the import or after it."""
    before, after, alone = address(), address(), address()
    assert one_click(node, api.token(before)).status == 200
    id = post(node, [before, after, alone], "stream=marketing&topic=news&reason=unsubscribe")
    api.suppress(after)
    assert undo(node, id)[0] == 1
    assert decisions(api, before, after, alone) == ["deny", "deny", "allow"]


@pytest.mark.parametrize("order", [(0, 1, 2), (2, 1, 0), (1, 0, 2)])
def test_overlapping_imports_are_undone_in_any_order(api, node, order):
    """A recipient stays suppressed until the last import that lists them is undone."""
    shared = address()
    ids = [post(node, [shared, address()]) for _ in order]
    for at in order[:-1]:
        assert undo(node, ids[at]) == (1, 1) and undo(node, ids[at]) == (0, 0)
        assert api.decision(shared) == "deny"
    assert undo(node, ids[order[-1]]) == (2, 0) and api.decision(shared) == "allow"


def test_an_undo_names_what_it_removes_if_the_record_stays(api, node):
    """The history dates the removal by it if a checkpoint comes between the undo's two writes."""
    shared = address()
    ids = [post(node, [shared, address()]) for _ in range(2)]
    assert undo(node, ids[0]) == (1, 1)
    *writes, consent = api.ok("GET", f"/v1/history?address={shared}")["history"]
    removed = [write for write in writes if not write["stands"]]
    assert consent["evidence"].get("covers") == [removed[-1]["id"]]
    assert {write["lifted"] for write in removed} == {consent["at"]}


def test_repeats_within_an_import_and_too_many_imports(api, node):
    """One import may name somebody any number of times; of too many imports, none lifts them."""
    repeated, crowded = address(), address()
    id = post(node, [repeated])
    for _ in range(6):
        assert post(node, [repeated], f"stream=marketing&topic=news&id={id}") == id
    assert undo(node, id) == (1, 0)
    for id in [post(node, [crowded]) for _ in range(6)]:
        assert undo(node, id)[0] == 0
    assert decisions(api, repeated, crowded) == ["allow", "deny"]


def test_an_id_needs_its_tenant_and_the_scope(fresh):
    """Another tenant's key removes nothing, nor does a key without the scope consent."""
    cluster = fresh()  # other tests need the shared cluster to have one tenant
    node, api, reader = cluster.node, Api(cluster.node), address()
    id = post(node, [reader])
    problem(Api(node, cluster.add_key("import")).send("POST", f"/v1/import?undo={id}"), 403)
    problem(api.send("POST", "/v1/import?stream=marketing&id=mine", reader, None, "text/csv"), 400)
    assert quell("tenant", "add", "other", "--cluster", cluster.file).returncode == 0
    other = quell("key", "add", "undo", "--tenant", "other", "--scopes", "import,consent",
                  "--cluster", cluster.file).stdout.strip()
    assert Api(node, other).ok("POST", f"/v1/import?undo={id}")["accepted"] == 0
    preview = quell("import", "--undo", id, "--dry-run", "--cluster", cluster.file)
    assert preview.returncode == 64 and api.decision(reader) == "deny"


def test_an_import_over_several_nodes_is_undone_from_any(fresh):
    """Pieces go to two voters and a cache node; the undo goes to a node that was off."""
    three = fresh(nodes=3, caches=1)
    first, second, third = three.nodes
    third.stop()
    wrong, shared = [address() for _ in range(3)], address()
    id = post(first, [wrong[0], shared])
    for person, taker in zip(wrong[1:], (second, three.caches[0])):
        post(taker, [person, wrong[0]], f"stream=marketing&topic=news&id={id}")
    right = post(first, [shared])
    third.run()
    assert undo(third, id) == (3, 1)
    for each in three.nodes:
        eventually(lambda each=each: decisions(Api(each), *wrong, shared)
                   == ["allow"] * 3 + ["deny"], f"undone at {each.name}")
    assert undo(second, right) == (1, 0)
    three.settle()
    assert {Api(each).decision(shared) for each in three.nodes} == {"allow"}


def test_a_resumed_import_keeps_its_id(fresh, tmp_path):
    """One ID undoes the pieces of both runs, right after the import."""
    cluster, file = fresh(), tmp_path / "long.csv"
    people = [f"person{at}@example.org" for at in range(25_000)]
    file.write_text("\n".join(people))
    kill_import(cluster, file, people[-1], *PLACE)
    resumed = json.loads(quell("import", file, *PLACE, "--json", "--cluster", cluster.file).stdout)
    assert resumed["earlier_rows"] > 0
    done = quell("import", "--undo", resumed["id"], "--cluster", cluster.file)
    assert done.returncode == 0, done
    assert done.stdout.startswith("25000 suppressions removed, 0 stay"), done
    assert set(decisions(Api(cluster.node), *people[::97])) == {"allow"}
    assert not list(tmp_path.glob("long.csv.*"))


def test_an_undo_by_id_keeps_what_an_import_without_one_wrote(tmp_path):
    with upgraded("unfinalized/format3", tmp_path) as (cluster, _, told):
        node, early, late = cluster.node, told["imported"], address()
        assert undo(node, post(node, [early, late])) == (1, 1)
        assert decisions(Api(node), early, late) == ["deny", "allow"]


@pytest.mark.slow
def test_a_large_undo_leaves_room_for_the_api(fresh):
    """The other imports' rows are written again, far more of them than a node keeps in memory."""
    node = fresh().node
    api, listed = Api(node), [f"large{at}@example.org" for at in range(40_000)]
    first, *_ = [post(node, listed) for _ in range(4)]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        undone, writes = pool.submit(undo, node, first), 0
        while not undone.done():
            api.suppress(address())
            writes += 1
    assert undone.result() == (0, len(listed)) and writes > 0


def test_the_id_of_many_imports_is_explained(cluster, node):
    done = quell("import", "--undo", "0000000000000002",
                 env={"QUELL_URL": node.http, "QUELL_API_KEY": cluster.api_key})
    assert done.returncode != 0 and "quell consent" in done.stderr
