"""A list that is imported again grows nothing, and its rows still count for an undo."""

import datetime

import pytest

import corruption
from aged import table
from api import Api, one_click, problem
from cluster import eventually, quell
from imports import decisions, moment, post, undo

NEWS = "stream=marketing&topic=news"


def people(prefix, count=40):
    return [f"{prefix}{at}@example.org" for at in range(count)]


def records(cluster):
    """The records, their history and external IDs, once the state has every write."""
    cluster.settle()
    return [table(cluster.node, name) for name in (b"marks", b"history", b"evidence")]


def test_nights_with_restarts_change_no_record(fresh):
    """With dates and external IDs, and also where a click came first; a changed row is written."""
    one, listed = fresh(), people("night")
    node, api = one.node, Api(one.node)
    rows = ["address,id,unsubscribed_at", *(f"{each},{each[:-12]},2020-02-03" for each in listed)]
    query = f"{NEWS}&reason=unsubscribe&ref=id"
    assert one_click(node, api.token(listed[0])).status == 200
    post(node, rows, query)
    first = records(one)
    # Otherwise a mistyped ID would keep rows from being skipped for years.
    problem(api.send("POST", "/v1/import?undo=f8677a1c40e5b3d2"), 400)
    for _ in range(2):
        node.stop()
        node.run()
        post(node, rows, query)
    assert records(one) == first

    today = datetime.datetime.now(datetime.UTC).isoformat()
    rows[2:5] = [f"{listed[1]},renamed,2020-02-03", f"{listed[2]},night2,2019-01-01",
                 f"{listed[3]},night3,{today}"]
    post(node, rows, query)
    assert sum(first[0][key] != value for key, value in records(one)[0].items()) == 3
    assert api.marks(listed[1])[0]["ref"] == "renamed"
    assert api.check(listed[2])["since"].startswith("2019-01-01")


@pytest.mark.parametrize("order", [(0, 1, 2), (2, 1, 0), (1, 0, 2)])
def test_skipped_rows_stay_until_their_last_import_is_undone(fresh, order):
    """The later imports repeat 40 and 20 rows of the first, and write none of them."""
    one, shared, own = fresh(), people("shared"), people("own", 5)
    node, api = one.node, Api(one.node)
    lists = [shared + own, shared, shared[:20]]
    ids = [post(node, lists[0])]
    first = records(one)
    ids += [post(node, rows) for rows in lists[1:]]
    assert records(one) == first
    for done, at in enumerate(order, 1):
        left = {each for other in order[done:] for each in lists[other]}
        assert undo(node, ids[at]) == (len(set(lists[at]) - left), len(set(lists[at]) & left))
        assert decisions(api, *lists[0]) == [
            "deny" if each in left else "allow" for each in lists[0]]


def test_an_undo_keeps_rows_that_rest_on_a_write_which_it_replaced(fresh):
    """The third import is written in the place of the first, on which the second rests."""
    one, listed = fresh(), people("rest")
    node, api = one.node, Api(one.node)
    first = post(node, listed)
    one.settle()
    second, third = post(node, listed), post(node, listed[:1])
    assert undo(node, third) == (0, 1) and undo(node, first) == (0, 40)
    assert set(decisions(api, *listed)) == {"deny"}
    assert undo(node, second) == (40, 0)


def test_an_undo_by_time_leaves_an_import_that_was_repeated(fresh):
    one, listed, begun = fresh(), people("timed"), moment()
    post(one.node, listed)
    one.settle()
    post(one.node, listed)
    done = Api(one.node).ok(
        "POST", f"/v1/import?{NEWS}&undo={begun}", "\n".join(listed), media_type="text/csv")
    assert (done["accepted"], done["already"]) == (0, 40)


def test_a_short_list_stops_growing_after_five_nights(fresh):
    one, listed = fresh(), people("short", 2)
    for _ in range(5):
        post(one.node, listed)
    settled = records(one), table(one.node, b"index")
    one.node.stop()
    one.node.run()
    post(one.node, listed)
    assert (records(one), table(one.node, b"index")) == settled


def test_a_consent_and_an_undo_at_other_nodes(fresh):
    """Whoever resubscribed is suppressed again. The undo goes to a node that was off."""
    three, listed = fresh(nodes=3), people("three")
    first, second, third = three.nodes
    # Another node would learn only a moment later that this list is durable, and write the rows.
    earlier = post(second, listed)
    three.settle()
    third.stop()
    back = Api(first)
    observed = back.ids(listed[0], reason="import")
    assert back.consent(listed[0], observed, reason="import").status == 200
    before = table(second, b"marks")
    later = post(second, listed)
    eventually(lambda: sum(before[key] != value
                           for key, value in table(second, b"marks").items()) == 1, "one write")
    third.run()
    assert undo(third, earlier) == (0, 39)
    three.settle()
    assert {each for node in three.nodes for each in decisions(Api(node), *listed)} == {"deny"}
    assert undo(first, later) == (40, 0)
    assert "undo/" not in quell("trail", "--cluster", three.file).stdout


def test_a_damaged_index_blocks_an_undo_only_if_a_note_is_lost(fresh):
    """The undo cannot tell whom a damaged note protected, so it removes nothing."""
    one, listed = fresh(), people("damaged")
    node, api = one.node, Api(one.node)
    api.suppress("click@example.org")
    alone, first = post(node, people("alone")), post(node, listed)
    one.settle()
    post(node, listed)

    def damage(opening):
        node.stop()
        (dot,) = (key for key, value in table(node, b"index").items() if value.startswith(opening))
        (row,) = (row for row in corruption.rows(node, b"index")[1] if row.key == dot)
        corruption.flip_bit(node, row.value_at[20])
        node.run()
    damage(b"\x01")
    assert undo(node, alone) == (40, 0)
    damage(b"\x03\x01\x09")
    problem(api.send("POST", f"/v1/import?undo={first}"), 503)
    assert set(decisions(api, *listed)) == {"deny"}
