"""Increments between full backups, and chains that have a hole (Docs/operating/backup.md)."""

import json
import re
import shutil
import time

from api import Api
from backups import RECOVERY, ROOT_KEY, restored, told
from cluster import address, eventually, quell
from dark import admin, alive, decisions
from increments import backed_up
from rekeying import states, verb


def test_a_chain_is_restored_and_its_hole_is_named(fresh, tmp_path):
    """Opt-outs, lists, consents and revocations of each increment are there. Without the one in
    the middle, the last is merged and the moment is that of the first."""
    one, folder = fresh(), tmp_path / "backups"
    node, api = one.node, Api(one.node)
    folder.mkdir()
    lifted, monday, tuesday, wednesday = (address() for _ in range(4))
    listed = [address() for _ in range(50)]
    key = one.add_key("check")
    name = json.loads(quell("key", "list", "--json", "--cluster", one.file).stdout)
    name = next(row["name"] for row in name["keys"] if row["name"].startswith("key-"))
    for reader in (lifted, monday):
        api.suppress(reader)
    _, full_moment, marks = backed_up(one, "--to", folder, "--increment")
    assert marks == "2 marks", "there is none to add to"
    api.suppress(tuesday)
    middle, _, marks = backed_up(one, "--to", folder, "--increment")
    assert marks == "1 marks changed"
    api.suppress(wednesday)
    assert api.consent(lifted, api.ids(lifted)).status == 200
    done = quell("import", "-", "--stream", "marketing", "--cluster", one.file,
                 stdin="\n".join(listed))
    assert done.returncode == 0, done
    assert quell("key", "rm", name, "--cluster", one.file).returncode == 0
    history = eventually(lambda: told(node, lifted, 2), "an opt-out and its consent")
    last, last_moment, marks = backed_up(one, "--to", tmp_path / "last.qbk", "--after", middle)
    assert marks == "52 marks changed"
    last = last.rename(folder / "quell-last.qbk")
    digest = node.status()["marks"]["digest"]
    assert quell("backup", "--check", folder).stdout.count("\n") == 3
    assert quell("backup", "--check", last).returncode == 0

    def restore(*sources, into):
        return quell("restore", *sources, "--data", tmp_path / into, "--keys",
                     tmp_path / f"{into}-keys", "--recovery-key", one.dir / RECOVERY)
    whole = restore(folder, into="whole").stdout
    assert f"opt-outs made after {last_moment[:19].replace('T', ' ')} UTC" in whole
    alone = restore(middle, last, into="alone")
    assert alone.returncode == 65 and "name a full backup" in alone.stderr, alone
    aside = middle.rename(tmp_path / middle.name)
    made = re.search(r"\d\d-\d\d\.\d+Z", middle.name)[0].replace("-", ":")
    for checked in (folder, last):
        done = quell("backup", "--check", checked)
        assert done.returncode == 1 and f"{made} is missing" in done.stderr, done
    done = restore(folder, into="hole")
    assert done.returncode == 2 and f"{made} is missing" in done.stderr, done
    assert f"opt-outs made after {full_moment[:19].replace('T', ' ')} UTC" in done.stdout
    assert "restored 53 suppression records" in done.stdout
    assert backed_up(one, "--to", folder, "--increment")[2] == "53 marks changed", "over the hole"
    assert restore(folder, into="closed").returncode == 0, "the new increment closes the gap"
    newest = max(folder.glob("*-increment.qbk"))
    newest.write_bytes(b"")
    aside.rename(middle)
    done = restore(folder, "--json", into="unreadable")
    assert done.returncode == 2 and newest.name in done.stderr, done
    assert json.loads(done.stdout)["complete"] is False
    newest.unlink()
    aside = middle.rename(tmp_path / middle.name)

    node.kill()
    shutil.rmtree(node.data)
    restored(one, node, folder, tmp_path / "keys", aside)
    alive(node)
    assert decisions(node, [monday, tuesday, wednesday, *listed]) == {"deny"}
    assert node.status()["marks"]["digest"] == digest and told(node, lifted, 2) == history
    assert Api(node, key).send("GET", "/v1/suppressions?address=a%40example.org").status == 401


def test_a_missing_directory_is_refused(cluster, tmp_path):
    """A path that ends in a slash never names the backup file; one without a slash does."""
    done = quell("backup", "--to", f"{tmp_path}/unmounted/", "--cluster", cluster.file)
    assert done.returncode == 78 and "no such directory" in done.stderr, done
    assert not list(tmp_path.iterdir())
    done = quell("backup", "--to", tmp_path / "unmounted", "--cluster", cluster.file)
    assert done.returncode == 0 and "is not a directory" in done.stderr, done


def test_a_revocation_starts_an_increment(fresh, tmp_path):
    """The schedule would wait for an hour; and increments go with their full backup."""
    one, folder = fresh(), tmp_path / "backups"
    folder.mkdir()
    assert quell("key", "add", "leaked", "--scopes", "check", "--cluster", one.file).returncode == 0
    full = backed_up(one, "--to", folder)[0].rename(folder / "quell-first.qbk")
    one.node.stop()
    one.node.run(env={"QUELL_BACKUP": str(folder)})
    assert quell("key", "rm", "leaked", "--cluster", one.file).returncode == 0
    added = eventually(lambda: list(folder.glob("*-increment.qbk")), "an increment")
    assert set(folder.glob("*.qbk")) == {full, *added}
    eventually(lambda: "made and verified" in one.node.log.read_text().rpartition("started")[2],
               "it is over")
    newer = backed_up(one, "--to", folder, "--keep", "1")[0]
    assert list(folder.iterdir()) == [newer]


def test_changed_keys_start_a_backup(fresh, tmp_path):
    """A retired admin key stays so through a restore, and those that wake up are named. Heads
    from the future neither stop the schedule nor hide what it makes."""
    one, folder = fresh(), tmp_path / "backups"
    node, old = one.node, one.admin_key
    folder.mkdir()
    (first,) = states(node, "admin-key")
    grace = verb(node, "admin-key", "add", "grace", *ROOT_KEY)
    full = backed_up(one, "--to", folder)[0].read_bytes()
    for name, made in (("ahead", int(time.time() + 86_400) * 1000), ("never", 2**64 - 1)):
        (folder / f"quell-{name}.qbk").write_bytes(full[:15] + made.to_bytes(8, "big") + full[23:])
    node.stop()
    node.run(env={"QUELL_BACKUP": str(folder)})

    def made(count):
        eventually(lambda: node.log.read_text().count("scheduled backup was made") >= count,
                   "a backup")
    one.admin_key = grace
    verb(node, "admin-key", "rm", first, *ROOT_KEY)
    made(1)
    assert list(folder.glob("*-increment.qbk")) and "skipping a file" in node.log.read_text()
    (folder / "quell-never.qbk").unlink()  # its header is invalid, which is exit code 2
    done = quell("restore", folder, "--data", tmp_path / "data", "--keys", tmp_path / "new",
                 *ROOT_KEY, "--zone", "z1", cwd=one.dir)
    assert done.returncode == 0 and "dated in the future" in done.stderr, done
    count = node.log.read_text().count("scheduled backup was made")
    verb(node, "recovery-key", "add", tmp_path / "next", *ROOT_KEY)
    made(count + 1)

    node.stop()
    shutil.rmtree(node.data)
    shutil.move(tmp_path / "data", node.data)
    shutil.copy(tmp_path / "new/cluster.key", one.dir / "keys/cluster.key")
    one.admin_key = (tmp_path / "new/admin.key").read_text().strip()
    alive(node)
    shown = quell("recover", env=admin(node, one.admin_key)).stdout
    assert re.findall(r"admin key \w+ (.*)", shown) == ["grace\tsleeps"], shown
    sleeper = re.search(r"admin key (\w+)", shown)[1]
    eventually(lambda: quell("admin-key", "rm", sleeper, *ROOT_KEY, cwd=one.dir,
                             env=admin(node, one.admin_key)).returncode == 0, "retired", every=0.2)
    eventually(lambda: quell("recover", "accept", env=admin(node, one.admin_key)).returncode == 0,
               "accepted", every=0.2)
    for key in (old, grace):
        verb(node, "status", key=key, code=77)


def test_a_backup_that_is_not_whole_removes_none(fresh, tmp_path):
    """Not even one that is whole until an earlier moment."""
    three, folder = fresh(nodes=3), tmp_path / "backups"
    folder.mkdir()
    whole = backed_up(three, "--to", folder)[0]
    single = shutil.copy(whole, tmp_path / "quell.qbk")
    for node in three.nodes[1:]:
        node.kill()
    assert "no old backup was removed" in verb(
        three.node, "backup", "--to", folder, "--keep", "1", code=2)
    assert whole.exists() and len(list(folder.iterdir())) == 2
    message = verb(three.node, "backup", "--to", single, code=2)
    assert single.read_bytes() == whole.read_bytes() and "was not replaced" in message
    verb(three.node, "backup", "--check", f"{single}.incomplete")


def test_a_new_recovery_key_begins_a_chain(fresh, tmp_path):
    """What was sealed for the old one is destroyed, so nothing may add to it."""
    one, folder = fresh(), tmp_path / "backups"
    folder.mkdir()
    Api(one.node).suppress(address())
    backed_up(one, "--to", folder)
    old = one.dir / "keys" / "recovery.key"
    leaked = quell("recovery-key", "list", "--cluster", one.file).stdout.split()[0]
    for words in (("add", tmp_path / "next", "--recovery-key", old),
                  ("rm", leaked, "--recovery-key", tmp_path / "next" / "recovery.key")):
        done = quell("recovery-key", *words, "--cluster", one.file)
        assert done.returncode == 0, done
    assert backed_up(one, "--to", folder, "--increment")[2] == "1 marks"
