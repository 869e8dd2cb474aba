"""A drill's backups never enter a real restore, and never displace production's."""

import hashlib
import json
import re
import shutil
import uuid
from datetime import UTC, datetime

import pytest

from api import Api
from backups import RECOVERY, restored
from cluster import Cluster, address, eventually, quell
from dark import admin, alive
from increments import AGE, NONE, uploading
from rekeying import verb

MADE = slice(15, 23)


class Drill:
    """Production and a restored copy, which have both written to one bucket."""

    def __init__(self, real, spare, folder):
        self.real, self.spare, self.folder = real, spare, folder
        self.bucket = folder / "bucket"
        self.bucket.mkdir()
        self.early, self.late = address(), address()
        Api(real.node).suppress(self.early)
        self.first = self.back_up(real)
        spare.node.kill()
        shutil.rmtree(spare.node.data)
        shutil.copy(real.dir / RECOVERY, spare.dir / RECOVERY)
        restored(spare, spare.node, self.bucket, folder / "keys")
        spare.api_key = real.api_key
        alive(spare.node)
        accept(spare)
        api = Api(spare.node)
        assert api.consent(self.early, api.ids(self.early)).status == 200
        self.signed_up = self.back_up(spare)
        Api(real.node).suppress(self.late)
        self.second = self.back_up(real)
        verb(spare.node, "tenant", "rm", "demo", "--yes")
        env = admin(spare.node, spare.admin_key)
        eventually(lambda: quell("tenant", "purge", "demo", "--now", "--yes", env=env).returncode
                   == 0, "the purge")
        assert verb(spare.node, "tenant", "list") == ""
        self.purged = self.back_up(spare)

    def back_up(self, cluster):
        path = self.bucket / f"quell-{uuid.uuid4().hex}.qbk"
        verb(cluster.node, "backup", "--to", path)
        return path

    def copy(self, *files):
        """A new directory with only these backups."""
        folder = self.folder / uuid.uuid4().hex
        folder.mkdir()
        for file in files:
            shutil.copy(file, folder)
        return folder

    def restore(self, *words):
        into = self.folder / uuid.uuid4().hex
        done = quell("restore", *words, "--data", into, "--keys", f"{into}-keys", "--json",
                     "--recovery-key", self.real.dir / RECOVERY)
        assert done.returncode == 0 or not (into / "state.mdb").exists(), done
        return done

    def records(self, *words):
        done = self.restore(*words)
        assert done.returncode == 0, done
        return json.loads(done.stdout)["marks"]


def accept(cluster):
    env = admin(cluster.node, cluster.admin_key)
    eventually(lambda: quell("recover", "accept", env=env).returncode == 0, "the acceptance")
    cluster.node.wait_ready()


def made_millis(file):
    return int.from_bytes(file.read_bytes()[MADE], "big")


def backdate(file, days):
    body = bytearray(file.read_bytes()[:-32])
    body[MADE] = (made_millis(file) - days * 86_400_000).to_bytes(8, "big")
    file.write_bytes(body + hashlib.sha256(body).digest())


@pytest.fixture(scope="module")
def drill(tmp_path_factory):
    folder, flags = tmp_path_factory.mktemp("drill"), ("--worker-threads", "1")
    with Cluster(folder / "real", *flags) as real, Cluster(folder / "spare", *flags) as spare:
        yield Drill(real, spare, folder)


def test_a_drill_is_refused_until_a_history_is_chosen(drill):
    """Whether the drill's file or production's is the newest, and however they are named."""
    for sources in ([drill.bucket], [drill.copy(drill.first, drill.signed_up, drill.second)],
                    [drill.second, drill.purged], [drill.first, drill.signed_up],
                    [drill.copy(drill.first), drill.copy(drill.purged)]):
        done = drill.restore(*sources)
        assert done.returncode == 78 and "--history original" in done.stderr, done
    listed = re.findall(r"--history (\S+) .*backups from 20\S+ to (20\S+)",
                        drill.restore(drill.bucket).stderr)
    (original, _), (copy, last) = listed
    assert drill.records(drill.bucket, "--history", original) == 2
    assert "restore again" not in drill.restore(drill.bucket, "--history", original).stderr
    assert drill.records(drill.signed_up, drill.second, "--history", copy) == 1
    assert drill.restore(drill.bucket, "--history", last).returncode == 78
    assert drill.restore(drill.bucket, "--history", "newest").returncode == 64


def test_until_does_not_hide_that_production_went_on(drill):
    def made(file):
        time = datetime.fromtimestamp(made_millis(file) / 1000, UTC)
        return time.isoformat(timespec="milliseconds")
    assert drill.restore(drill.bucket, "--until", made(drill.signed_up)).returncode == 78
    assert drill.records(drill.bucket, "--until", made(drill.first)) == 1


def test_an_ordinary_restore_needs_no_option(drill):
    """The old history has no file from after the new one began."""
    folder = drill.copy(drill.first, drill.signed_up)
    done = drill.restore(folder)
    assert done.returncode == 0 and "restoring only the history 20" in done.stderr, done
    assert quell("backup", "--check", folder).returncode == 0


def test_check_reports_the_second_history(drill):
    done = quell("backup", "--check", drill.bucket, "--json")
    assert done.returncode == 1 and "a second live history" in done.stderr, done
    rows = json.loads(done.stdout)["backups"]
    assert [row["path"] for row in rows if row["history"] == "original"] == [
        str(drill.first), str(drill.second)]


def test_keep_counts_only_its_own_history(drill):
    folder = drill.copy(drill.second, drill.signed_up)

    def removed():
        made = verb(drill.spare.node, "backup", "--to", folder, "--keep", "1", "--json")
        return json.loads(made)["removed"]
    assert removed() == [str(folder / drill.signed_up.name)]
    backdate(folder / drill.second.name, 29)
    assert str(folder / drill.second.name) not in removed()
    backdate(folder / drill.second.name, 1)
    assert str(folder / drill.second.name) in removed()


def test_an_increment_builds_on_its_own_history(drill):
    """In each turn, the newest file is the other cluster's."""
    folder = drill.copy(drill.second)
    verb(drill.spare.node, "backup", "--to", folder)
    for cluster in (drill.real, drill.spare, drill.real):
        made = json.loads(verb(cluster.node, "backup", "--to", folder, "--increment", "--keep", "1",
                               "--json"))
        assert made["increment"] and made["removed"] == []


def test_a_recovery_continues_the_history(drill):
    verb(drill.real.node, "recover", "hold")
    accept(drill.real)
    folder = drill.copy(drill.second)
    made = verb(drill.real.node, "backup", "--to", folder, "--keep", "1", "--json")
    assert json.loads(made)["removed"] == [str(folder / drill.second.name)]


def test_a_drills_data_directory_is_not_merged(drill):
    drill.spare.node.stop()
    done = drill.restore(drill.copy(drill.first), drill.spare.node.data,
                         "--old-cluster-key", drill.folder / "keys/cluster.key")
    assert done.returncode == 78 and "belongs to the history 20" in done.stderr, done


def test_the_schedule_ignores_the_drills_files(drill):
    """A recent backup of the drill is neither counted, uploaded nor deleted."""
    folder, remote = drill.copy(drill.signed_up, drill.purged), drill.copy()
    uploading(drill.real, folder, f'cp "%p" {remote}/%f')
    eventually(lambda: drill.real.node.metric(AGE) < NONE, "an uploaded backup")
    assert drill.records(remote) == 2
    assert {drill.signed_up.name, drill.purged.name} < {path.name for path in folder.iterdir()}
