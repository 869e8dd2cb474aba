"""Every disk of a cluster is gone, and one backup is left (Docs/operating/backup.md)."""

import json
import re
import shutil

import lmdb
import pytest

from api import Api, one_click, problem
from backups import RECOVERY, backed_up, restored, told
from cluster import address, call, eventually, quell
from dark import admin, alive, decisions, why_unready
from fn import deploy, greet, greets
from planted import sealed


def test_all_disks_are_lost(fresh, tmp_path):
    """Every opt-out that was acknowledged before the backup is denied after it, nobody is allowed
    before `quell recover accept`, and old links, API keys and functions work."""
    three = fresh("--staleness-bound", "5s", nodes=3)
    nodes, old_admin = three.nodes, three.admin_key
    old_link, clicked = Api(nodes[0]).token(sent := address()), [address() for _ in range(30)]
    for at, reader in enumerate(clicked):
        answer = one_click(nodes[at % 3], Api(nodes[at % 3]).token(reader))
        assert answer.status == 200 and answer.header("quell-durability") == "quorum"
    deploy(three, greet(tmp_path))
    changed, old = address(), Api(nodes[0])
    old.suppress(changed)
    assert old.consent(changed, old.ids(changed)).status == 200
    history = eventually(lambda: told(nodes[0], changed, 2), "an opt-out and its consent")
    backup = backed_up(three, tmp_path / "backups")
    late = [address() for _ in range(10)]
    for at, reader in enumerate(late):
        assert one_click(nodes[at % 3], Api(nodes[at % 3]).token(reader)).status == 200
    for node in nodes:
        node.kill()
    for node in nodes:
        shutil.rmtree(node.data)

    restored(three, nodes[0], backup, tmp_path / "keys")
    alive(nodes[0])
    assert decisions(nodes[0], clicked) == {"deny"}
    assert told(nodes[0], changed, 2) == history, "what happened before the backup"
    assert decisions(nodes[0], [*late, sent, address()]) == {"unknown"}
    assert one_click(nodes[0], old_link).status == 200, "a link from before the backup"
    assert decisions(nodes[0], [sent]) == {"deny"}
    eventually(lambda: greets(nodes[0], "Hello, Ada!\n"), "the function that was deployed")
    eventually(lambda: "restored" in why_unready(nodes[0]), "it says why")

    # What was revoked after the backup must do no harm: these keys are as old as it is.
    api = Api(nodes[0])
    ids = api.ids(clicked[0])
    assert "recover accept" in problem(api.consent(clicked[0], ids), 403)["detail"]
    assert quell("status", env=admin(nodes[0], old_admin)).returncode == 77
    shown = quell("recover", env=admin(nodes[0], three.admin_key))
    assert shown.returncode == 1 and "consent" in shown.stdout, shown

    for node in nodes[1:]:
        alive(node)  # one after the other: two that join at once wait for each other
        eventually(lambda node=node: not node.status()["joining"], f"{node.name} has all")
        assert decisions(node, clicked) == {"deny"}
    hands = admin(nodes[0], three.admin_key)
    eventually(lambda: quell("voters", "add", "n2", "n3", env=hands).returncode == 0,
               "three voters", every=0.5)

    def seated():
        listed = json.loads(quell("voters", "list", "--json", env=hands).stdout)
        return not listed["joint"] and sum(v["seated"] for v in listed["voters"]) == 3
    eventually(seated, "three voters have caught up", every=0.2)
    for node in nodes:
        assert decisions(node, [*late, address()]) == {"unknown"}, "nobody has accepted"
    accepted = eventually(
        lambda: (done := quell("recover", "accept", env=hands)).returncode == 0 and done,
        "accepted", every=0.2)
    assert "may be missing" in accepted.stdout
    for node in nodes:
        node.wait_ready()
        assert decisions(node, [address()]) == {"allow"}
        assert decisions(node, [*clicked, sent]) == {"deny"}
        eventually(lambda node=node: greets(node, "Hello, Ada!\n"), f"the function on {node.name}")
    assert api.consent(clicked[0], ids).status == 200, "the old key may lift again"


def off_for_an_hour(node):
    """Makes the last note of a stopped node older, as on a disk from a snapshot."""
    path = str(node.data / "state.mdb")
    with lmdb.open(path, subdir=False, max_dbs=64, map_size=1 << 36) as state:
        meta = state.open_db(b"meta", create=False)
        with state.begin(db=meta, write=True) as writing:
            found = writing.get(b"last_note")[:16]
            older = (int.from_bytes(found[:8], "big") - 3_600_000).to_bytes(8, "big") + found[8:]
            assert writing.put(b"last_note", sealed(b"last_note", older))


def noted(node):
    """Whether a node has written down that it lives."""
    with lmdb.open(str(node.data / "state.mdb"), subdir=False, max_dbs=64, readonly=True) as state:
        with state.begin(db=state.open_db(b"meta", create=False)) as reading:
            return reading.get(b"last_note") is not None


def test_a_single_voter_holds(fresh):
    one = fresh()
    node = one.node
    eventually(lambda: noted(node), "a note", every=0.2)
    node.kill()
    off_for_an_hour(node)
    node.run(env={"QUELL_MAX_OFFLINE_ACTION": "hold"}, wait=False)
    eventually(lambda: "hold" in why_unready(node), "held")
    assert decisions(node, [address()]) == {"unknown"}
    assert one_click(node, Api(node).token(reader := address())).status == 200
    for words in ("key", "add", "import", "--tenant", "demo", "--scopes", "import"), (
            "recover", "accept"):
        done = quell(*words, env=admin(node, one.admin_key))
        assert done.returncode == 0, done
    node.wait_ready()
    assert decisions(node, [reader]) == {"deny"} and decisions(node, [address()]) == {"allow"}


def test_snapshots_and_a_survivor(fresh, tmp_path):
    """Disks that were put back allow nobody where that is configured, or once they are held; and
    what only a surviving disk has is merged with a backup."""
    three = fresh("--staleness-bound", "5s", nodes=3)
    nodes, first, readers = three.nodes, three.nodes[0], [address() for _ in range(5)]
    for reader in readers:
        assert one_click(first, Api(first).token(reader)).status == 200
    for node in nodes:
        eventually(lambda node=node: noted(node), f"a note of {node.name}", every=0.2)
    for node in nodes:
        node.kill()
    for node in nodes[:2]:
        off_for_an_hour(node)
    for node in nodes:
        node.run(env={"QUELL_MAX_OFFLINE_ACTION": "hold"}, wait=False)
    for node in nodes[:2]:
        eventually(lambda node=node: "hold" in why_unready(node), "held")
        assert decisions(node, [address()]) == {"unknown"}
        assert node.status()["off"]["from"] < node.status()["off"]["until"]
    # The third was off for a moment only: what held voters say gives it no lease, and its word is
    # enough for all of them.
    eventually(lambda: "no lease" in why_unready(nodes[2]), "not held itself")
    for _ in range(20):
        answer = one_click(nodes[2], Api(nodes[2]).token(address()))
        assert answer.header("quell-durability") == "quorum", answer
        assert decisions(nodes[2], [address()]) == {"unknown"}
    for node in nodes[1:]:
        eventually(lambda node=node: quell("tenant", "add", node.name, env=admin(
            node, three.admin_key)).returncode == 0, "a setting during the hold")
    hands = admin(nodes[2], three.admin_key)

    def accepted():
        return quell("recover", "accept", env=hands).returncode == 0
    eventually(accepted, "accepted", every=0.2)
    for node in nodes:
        node.wait_ready()
    held = quell("recover", "hold", env=hands)
    assert held.returncode == 0, held
    for node in nodes:
        eventually(lambda node=node: decisions(node, [address()]) == {"unknown"}, "held by hand")
        assert decisions(node, readers) == {"deny"}
    eventually(accepted, "accepted again", every=0.2)
    for node in nodes:
        node.wait_ready()
    backup = backed_up(three, tmp_path / "backups")

    for node in nodes[1:]:
        node.kill()
        shutil.rmtree(node.data)
    reader = address()
    answer = one_click(first, Api(first).token(reader))
    assert answer.status == 200 and answer.header("quell-durability") == "local", answer
    first.kill()
    old = first.data.rename(tmp_path / "survivor")
    # Both know that earlier holds were accepted; that opens nothing here.
    restored(three, first, backup, tmp_path / "keys", old)
    alive(first)
    assert decisions(first, [*readers, reader]) == {"deny"}
    assert decisions(first, [address()]) == {"unknown"}


@pytest.fixture(scope="module")
def backup(cluster, tmp_path_factory):
    """A backup of the shared node, which has some marks by now."""
    Api(cluster.node).suppress(address())
    return backed_up(cluster, tmp_path_factory.mktemp("backups"))


def test_one_flipped_byte_is_found(cluster, backup, tmp_path):
    """Wherever it is, without a key; and nothing is restored from such a file."""
    assert quell("backup", "--check", backup).returncode == 0
    whole = backup.read_bytes()
    broken = tmp_path / "broken.qbk"
    for at in (0, 20, len(whole) // 2, len(whole) - 40, len(whole) - 1):
        broken.write_bytes(whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1:])
        assert quell("backup", "--check", broken).returncode == 1, at
    for part in (whole[:-1], whole[:len(whole) // 2], whole + b"\0"):
        broken.write_bytes(part)
        assert quell("backup", "--check", broken).returncode == 1, len(part)
    done = quell("restore", broken, "--data", tmp_path / "data", "--recovery-key",
                 cluster.dir / RECOVERY, "--keys", tmp_path / "keys")
    assert done.returncode == 65 and "damaged" in done.stderr, done
    assert not (tmp_path / "data").exists() and not list((tmp_path / "keys").iterdir())


def test_another_recovery_key_opens_nothing(backup, tmp_path):
    """A backup is sealed for the key of its own cluster."""
    assert quell("init", tmp_path / "other").returncode == 0
    done = quell("restore", backup, "--data", tmp_path / "data", "--recovery-key",
                 tmp_path / "other/recovery.key", "--keys", tmp_path / "keys")
    assert done.returncode == 65 and "another recovery key" in done.stderr, done
    assert not (tmp_path / "data").exists()


def test_a_directory_with_data_is_left_alone(cluster, backup, tmp_path):
    """A restore fills an empty directory and no other."""
    done = quell("restore", backup, "--data", cluster.node.data, "--recovery-key",
                 cluster.dir / RECOVERY, "--keys", tmp_path / "keys")
    assert done.returncode == 78 and "holds data already" in done.stderr, done
    assert cluster.node.is_ready()


def test_old_backups_go(cluster, backup):
    """`--keep` counts backups of this cluster, and leaves other files."""
    other = backup.parent / "quell-notes.qbk"
    other.write_text("not a backup")
    done = quell("backup", "--to", backup.parent, "--keep", "1", "--cluster", cluster.file)
    assert done.returncode == 0, done
    left = set(backup.parent.iterdir())
    assert len(left) == 2 and other in left, left
    kept = (left - {other}).pop()
    kept.rename(backup)  # for the tests beside this one
    other.unlink()


def backup_age(node):
    """Seconds since the last backup that a node knows of."""
    page = call(node.admin, "GET", "/metrics").text
    return float(re.search(r"^quell_backup_age_seconds (\S+)$", page, re.MULTILINE).group(1))


def test_a_node_backs_up_by_itself(fresh, tmp_path):
    """Into the directory of its configuration, once in the time that is set, restarts or not."""
    one, folder = fresh(), tmp_path / "backups"
    folder.mkdir()
    reader = address()
    Api(one.node).suppress(reader)

    def made():
        return sorted(folder.glob("*.qbk"))
    env = {"QUELL_BACKUP": str(folder), "QUELL_BACKUP_EVERY": "1m", "QUELL_BACKUP_KEEP": "2"}
    for _ in range(2):
        one.node.stop()
        one.node.run(env=env)
        eventually(lambda: backup_age(one.node) < 60, "a young backup")
        assert len(made()) == 1, made()
    checked = quell("backup", "--check", made()[0])
    assert checked.returncode == 0 and "\t1 marks" in checked.stdout, checked


def test_failed_backups_are_counted_until_one_succeeds(fresh, tmp_path):
    """The alert QuellBackupFails reads this metric."""
    one = fresh()
    folder = tmp_path / "unmounted"
    one.node.stop()
    one.node.run(env={"QUELL_BACKUP": str(folder), "QUELL_BACKUP_EVERY": "1m"})
    eventually(lambda: one.node.metric("quell_backup_failures_count") >= 1, "a failure")
    folder.mkdir()
    eventually(lambda: one.node.metric("quell_backup_failures_count") == 0, "a backup")
    assert list(folder.glob("*.qbk"))


def test_a_link_key_that_leaked(cluster, api, node):
    """A new key seals; the old one opens links that were sent, and lifts nothing any more."""
    def verb(*words):
        done = quell("link-key", *words, "--json", "--cluster", cluster.file)
        assert done.returncode == 0, done
        return json.loads(done.stdout)
    reader, other = address(), address()
    link = api.token(reader)
    assert api.suppress(other)["durability"] == "quorum"
    ids = api.ids(other)
    old = [key["id"] for key in verb("list")["link_keys"] if not key["retired"]]
    refused = quell("link-key", "rm", old[0], "--cluster", cluster.file)
    assert len(old) > 1 or refused.returncode == 64 and "add" in refused.stderr, refused
    new = verb("add")["id"]
    for key in old:
        verb("rm", key)
    assert [key["id"] for key in verb("list")["link_keys"] if not key["retired"]] == [new]
    eventually(lambda: api.token(reader) != link, "links have the new key")
    assert one_click(node, link).status == 200
    assert api.decision(reader) == "deny"
    assert api.consent(other, ids).status != 200, "sealed by a key that somebody else has"
    assert api.decision(other) == "deny"
    assert api.consent(other, api.ids(other)).status == 200
