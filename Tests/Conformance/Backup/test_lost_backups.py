"""A node reports and replaces scheduled backups that were deleted or damaged."""

import json
import os

from api import Api
from backups import RECOVERY
from cluster import address, eventually, quell
from increments import increment


def delete(file):
    file.unlink()


def truncate(file):
    with open(file, "r+b") as stream:
        stream.truncate(file.stat().st_size - 40)


def extend(file):
    """A file this large is verified between inspections."""
    os.truncate(file, 40 << 20)


def overwrite(file, at=0):
    with open(file, "r+b") as stream:
        stream.seek(at)
        stream.write(bytes(16))


def overwrite_body(file):
    overwrite(file, file.stat().st_size - 100)


def test_lost_backups_are_reported_and_replaced(fresh, tmp_path):
    one = fresh()
    node = one.node
    Api(node).suppress(address())

    def is_reported():
        found = json.loads(quell("doctor", "--json", "--cluster", one.file).stdout)["findings"]
        return ("warning", "lost_backups") in [(each["kind"], each["cause"]) for each in found]

    def made():
        return node.log.read_text().count("scheduled backup was made")

    def lose(harm, folder, is_running):
        folder.mkdir()
        env, before = {"QUELL_BACKUP": str(folder)}, made()
        node.stop()
        node.run(env=env)
        full = increment(one, folder)
        eventually(lambda: made() > before, "the first backup")
        assert not is_reported()
        if not is_running:
            node.stop()
        harm(full)
        if not is_running:
            node.run(env=env)
            for words in (("add", "brief", "--scopes", "check"), ("rm", "brief")):
                assert quell("key", *words, "--cluster", one.file).returncode == 0
        eventually(lambda: made() > before + 1, f"another backup after {harm.__name__}")
        done = quell("restore", folder, "--data", f"{folder}-data", "--keys", f"{folder}-keys",
                     "--recovery-key", one.dir / RECOVERY)
        assert done.returncode == 0 and "restored 1 suppression record " in done.stdout, done
        eventually(is_reported, "the finding", every=0.3)

    for harm in (delete, truncate, extend, overwrite, overwrite_body):
        folder = tmp_path / harm.__name__
        lose(harm, folder, is_running=harm != overwrite_body)
    next(folder.glob("*.damaged")).unlink()
    assert "increment" in increment(one, folder).name
    eventually(lambda: not is_reported(), "the end of the finding", every=0.3)
