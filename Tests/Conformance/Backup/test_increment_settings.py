"""Increments omit the settings that their chain has, and a restore still gets every setting."""

import contextlib
import json
import shutil
from pathlib import Path

from api import Api
from backups import RECOVERY, restored
from cluster import Cluster, address, eventually, quell
from dark import alive
from increments import backed_up
from rekeying import verb
from tenancy import Admin

SMALL_BYTES = 4_000
"""Less than one tenant's logo."""


def sign_up(one: Cluster, *names: str) -> None:
    """Adds branded tenants."""
    with contextlib.closing(Admin(one.node)) as admin:
        for name in names:
            admin.sign_up(name)


def increment(one: Cluster, folder: Path) -> Path:
    """Makes an increment after one opt-out."""
    Api(one.node).suppress(address())
    file, _, marks = backed_up(one, "--to", folder, "--increment")
    assert marks.endswith("changed"), marks
    return Path(file)


def exported(one: Cluster) -> dict:
    """The settings of all tenants, by name."""
    return dict(json.loads(verb(one.node, "settings", "export", "--json"))["tenants"])


def accept(one: Cluster) -> None:
    """Starts the restored node, and accepts the restore."""
    alive(one.node)
    variables = {"QUELL_ADMIN_URL": f"http://{one.node.admin}", "QUELL_ADMIN_KEY": one.admin_key}
    eventually(lambda: quell("recover", "accept", env=variables).returncode == 0, "accepted",
               every=0.2)
    one.node.wait_ready()


def test_no_setting_depends_on_one_increment(fresh, tmp_path: Path) -> None:
    """A new tenant is in two increments and no later one, so either of the two can be lost."""
    one, folder = fresh(), tmp_path / "backups"
    folder.mkdir()
    sign_up(one, "first", "second")
    backed_up(one, "--to", folder)
    files = [increment(one, folder)]
    sign_up(one, "late")
    files += [increment(one, folder) for _ in range(3)]
    sizes = [file.stat().st_size for file in files]
    assert [size < SMALL_BYTES for size in sizes] == [True, False, False, True], sizes
    assert max(sizes) < 14_000, "only one tenant has changed"
    expected = exported(one)

    one.node.kill()
    shutil.rmtree(one.node.data)
    files[1].unlink()
    keys = tmp_path / "keys"
    done = quell("restore", folder, "--data", one.node.data, "--keys", keys, "--zone", "z1",
                 "--name", one.node.name, "--recovery-key", one.dir / RECOVERY)
    assert done.returncode == 2 and "is missing" in done.stderr, done
    shutil.copy(keys / "cluster.key", one.dir / "keys/cluster.key")
    one.admin_key = (keys / "admin.key").read_text().strip()
    accept(one)
    assert exported(one) == expected and "late" in expected


def test_only_the_same_chain_counts(fresh, tmp_path: Path) -> None:
    """An increment has what went only into another chain, or into a file that was discarded."""
    one, folder, other = fresh(), tmp_path / "backups", tmp_path / "other"
    for place in (folder, other):
        place.mkdir()
        backed_up(one, "--to", place)
    sign_up(one, "elsewhere")
    for place in (other, other):
        increment(one, place)
    increment(one, folder).unlink()
    increment(one, folder)
    expected = exported(one)

    one.node.kill()
    shutil.rmtree(one.node.data)
    restored(one, one.node, folder, tmp_path / "keys")
    accept(one)
    assert exported(one) == expected and "elsewhere" in expected


def test_nodes_that_take_turns(fresh, tmp_path: Path) -> None:
    """A node omits what it wrote itself earlier in the chain, also after other nodes' files."""
    three, folder = fresh(nodes=3), tmp_path / "backups"
    folder.mkdir()
    sign_up(three, "first")
    three.node.stop()
    three.node.run(env={"QUELL_BACKUP": str(folder), "QUELL_BACKUP_EVERY": "1h"})
    verb(three.node, "backup", "--to", folder)
    for node in three.nodes[1:]:
        verb(node, "backup", "--to", folder, "--increment")
    before = set(folder.glob("*.qbk"))
    verb(three.node, "key", "add", "leaked", "--scopes", "check", "--tenant", "demo")
    verb(three.node, "key", "rm", "leaked", "--tenant", "demo")
    scheduled = eventually(lambda: set(folder.glob("*.qbk")) - before, "an increment").pop()
    assert scheduled.name.endswith("-increment.qbk") and scheduled.stat().st_size < SMALL_BYTES


def test_no_new_setting_depends_on_a_full_backup(fresh, tmp_path: Path) -> None:
    """The first increment repeats what the backup before the full one lacked."""
    one, folder = fresh(), tmp_path / "backups"
    folder.mkdir()
    sign_up(one, "first", "second")
    backed_up(one, "--to", folder)
    sign_up(one, "late")
    backed_up(one, "--to", folder)
    sizes = [increment(one, folder).stat().st_size for _ in range(2)]
    assert SMALL_BYTES < sizes[0] < 14_000 and sizes[1] < SMALL_BYTES, sizes
