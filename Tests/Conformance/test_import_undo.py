"""A wrong list is taken back: who was suppressed by it alone gets mail again, and nobody else."""

import datetime

import pytest

from api import Api, one_click
from cluster import address, eventually, quell

PLACE = ("--stream", "marketing", "--topic", "news")


def moment():
    """Now, as a command line takes it."""
    return datetime.datetime.now(datetime.UTC).isoformat().replace("+00:00", "Z")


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
    assert done.stdout.startswith("303 lifted, 1 stand from before, 0 rejected"), done
    assert {api.decision(reader) for reader in wrong} == {"allow"}
    assert {api.decision(reader) for reader in (earlier, clicked, complained, later)} == {"deny"}
    again = lists(people, "--undo", begun)
    assert again.stdout.startswith("0 lifted, 1 stand from before"), again
    assert lists(wrong).stdout.startswith("300 newly"), "it may be imported again"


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
        done = quell("import", tmp_path / "list.csv", *PLACE, "--undo", begun, env=env,
                     timeout=300)
        # The command waits for half a minute; a busy disk may take longer.
        return done if done.returncode != 69 else None
    done = eventually(undone, "the disk has the list", 300)
    assert done.returncode == 0 and done.stdout.startswith("40000 lifted, 0 stand"), done
    eventually(lambda: {api.decision(reader) for reader in people[::3_999]} == {"allow"}, "allowed")


def test_rows_with_dates_have_those(lists, api):
    """A mark is as old as its row says; whoever names that time lifts it."""
    reader, begun = address(), moment()
    rows = ["address,created_at", f"{reader},2020-02-03T04:05:06Z"]
    assert lists(rows).returncode == 0 and api.decision(reader) == "deny"
    assert lists(rows, "--undo", begun).returncode == 1 and api.decision(reader) == "deny"
    assert lists(rows, "--undo", "2020-02-03").returncode == 0 and api.decision(reader) == "allow"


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
