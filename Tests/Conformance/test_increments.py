"""Increments between full backups, and chains that have a hole (Docs/backup.md)."""

import json
import re
import shutil

from api import Api
from cluster import address, eventually, quell
from dark import alive, decisions
from test_backup import RECOVERY, restored, told


def backed_up(cluster, *flags):
    """Makes one: its file, the moment that it names, and what it says of its marks."""
    done = quell("backup", *flags, "--cluster", cluster.file)
    assert done.returncode == 0, done
    path, whole, marks = done.stdout.splitlines()[0].split("\t")
    return cluster.dir / path, whole.removeprefix("whole until "), marks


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
    assert f"opt-outs from {last_moment} on" in restore(folder, into="whole").stdout
    alone = restore(middle, last, into="alone")
    assert alone.returncode == 65 and "name a full one" in alone.stderr, alone
    aside = middle.rename(tmp_path / middle.name)
    made = re.search(r"\d\d-\d\d\.\d+Z", middle.name)[0].replace("-", ":")
    for checked in (folder, last):
        done = quell("backup", "--check", checked)
        assert done.returncode == 1 and f"{made} is missing" in done.stderr, done
    done = restore(folder, into="hole")
    assert done.returncode == 0 and f"{made} is missing" in done.stderr, done
    assert f"opt-outs from {full_moment} on" in done.stdout and "restored 53 marks" in done.stdout
    assert backed_up(one, "--to", folder, "--increment")[2] == "53 marks changed", "over the hole"
    max(folder.glob("*-increment.qbk")).unlink()

    node.kill()
    shutil.rmtree(node.data)
    restored(one, node, folder, tmp_path / "keys", aside)
    alive(node)
    assert decisions(node, [monday, tuesday, wednesday, *listed]) == {"deny"}
    assert node.status()["marks"]["digest"] == digest and told(node, lifted, 2) == history
    assert Api(node, key).send("GET", "/v1/suppressions?address=a%40example.org").status == 401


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
    eventually(lambda: "has proved itself" in one.node.log.read_text().rpartition("started")[2],
               "it is over")
    newer = backed_up(one, "--to", folder, "--keep", "1")[0]
    assert list(folder.iterdir()) == [newer]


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
