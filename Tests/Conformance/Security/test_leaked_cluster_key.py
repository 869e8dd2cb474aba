"""After `cluster-key rm --leaked`, doctor fails until the older link secrets are retired."""

import json
import shutil

from backups import restored
from cluster import eventually, quell
from dark import admin, alive
from rekeying import states, verb


def test_doctor_fails_until_the_link_secrets_are_retired(fresh, tmp_path):
    """Routine rotation exposes nothing. Neither a repeated command nor a restore hides a leak."""
    one = fresh()
    node, backup = one.node, tmp_path / "quell.qbk"

    def run(*words):
        return quell(*words, env=admin(node, one.admin_key))

    def exposed():
        found = json.loads(run("doctor", "--json").stdout)["findings"]
        rows = [row for row in found if row["cause"] == "leaked_link_secret"]
        assert {row["kind"] for row in rows} <= {"bad"}
        return [name for name in states(node, "link-secret") if name in str(rows)]

    (old,) = states(node, "cluster-key")
    new = verb(node, "cluster-key", "add", one.dir / "keys/cluster.key")
    eventually(lambda: run("cluster-key", "use", new).returncode == 0, "the new key")
    verb(node, "link-secret", "add")
    older = list(states(node, "link-secret"))
    assert "link-secret" not in run("cluster-key", "rm", old).stderr and exposed() == []

    done = run("cluster-key", "rm", old, "--leaked")
    assert done.returncode == 0 and "quell link-secret add" in done.stderr, done
    assert exposed() == older == list(states(node, "link-secret"))
    verb(node, "link-secret", "add")
    for flags in (["--leaked"], []):
        verb(node, "cluster-key", "rm", old, *flags)
        assert exposed() == older

    verb(node, "backup", "--to", backup)
    node.kill()
    shutil.rmtree(node.data)
    restored(one, node, backup, tmp_path / "keys")
    alive(node)
    eventually(lambda: run("recover", "accept").returncode == 0, "the acceptance")
    node.wait_ready()
    verb(node, "backup", "--to", backup)
    for done_count, name in enumerate(older):
        assert exposed() == older[done_count:]
        verb(node, "link-secret", "rm", name)
    assert exposed() == []
