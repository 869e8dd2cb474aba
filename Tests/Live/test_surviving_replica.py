"""When only a replica survives, the advice leads to its disk, which has more than the backup."""

import json
import re
import shlex
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from api import Api
from cluster import BINARY, DEADLINE, ROOT, Cluster, Node, address, eventually, quell, replaced
from dark import admin
from edge.states import responds

PLAYBOOK = (ROOT / "Deploy/playbooks/restore.md").read_text().replace("\\\n", "")


def advice(node: Node) -> list[str]:
    """The `restore` commands that `quell doctor` prints."""
    done = quell("doctor", "--json", env=admin(node, node.cluster.admin_key))
    texts = " ".join(finding["text"] for finding in json.loads(done.stdout)["findings"])
    return re.findall("`(quell restore [^`]*)`", texts)


def denied_count(node: Node, data: Path, keys: Path, people: list[str]) -> int:
    """Starts the node on a restored directory, and checks the recipients."""
    command = replaced(node.command, "--data", str(data))
    node.run(command=replaced(command, "--cluster-key", str(keys / "cluster.key")), wait=False)
    eventually(lambda: responds(node), "the restored node answers")
    count = sum(Api(node).decision(who) == "deny" for who in people)
    node.stop()
    return count


def test_restore_from_the_replica(fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    """Runs the commands of `doctor` and of the playbook. The path has a space."""
    cluster = fresh("--staleness-bound", "5s", nodes=4, name="the dev")
    *voters, replica = cluster.nodes
    (tmp_path / "backups").mkdir()
    backup = ("backup", "--to", tmp_path / "backups", "--cluster", cluster.file)
    eventually(lambda: quell(*backup).returncode == 0, "a backup", every=0.3)
    people = [address() for _ in range(40)]
    for who in people:
        Api(cluster.node).suppress(who)
    cluster.settle()
    environment = admin(replica, cluster.admin_key)
    for voter in voters[1:]:
        voter.kill()
    eventually(lambda: "recover --from n1" in quell("doctor", env=environment).stdout,
               "the advice while a voter survives", every=0.3)
    assert not advice(replica)
    voters[0].kill()

    (command,) = eventually(lambda: advice(replica), "the advice to restore", every=0.3)
    eventually(lambda: command in quell("recover", env=environment).stderr, "the same advice")
    replica.stop()
    done = quell(*shlex.split(command)[1:], cwd=tmp_path)
    assert done.returncode == 0, done
    restored = Path(f"{replica.data}-restored")
    assert denied_count(replica, restored, tmp_path / "new-keys", people) == 40

    shutil.copytree(replica.data, tmp_path / "replica")
    shutil.copy(cluster.dir / "keys/cluster.key", tmp_path / "old-cluster.key")
    shutil.copy(cluster.dir / "keys/recovery.key", tmp_path)
    (line,) = re.findall("sudo quell (restore replica .*)", PLAYBOOK)
    line = line.replace("/var/lib/quell", "data").replace("/etc/quell/keys", "keys")
    done = quell(*line.split(), cwd=tmp_path)
    assert done.returncode == 0, done
    assert denied_count(voters[0], tmp_path / "data", tmp_path / "keys", people) == 40


def test_a_restore_beside_the_units_data_warns(fresh: Callable[..., Cluster]) -> None:
    """`systemctl start quell` would start the old node, which fails closed for good."""
    cluster = fresh()
    node = cluster.node
    node.stop()
    script = 'mount -t tmpfs none /var/lib && ln -s "$0" /var/lib/quell && exec "$@"'

    def run(installed: Path, *command: str | Path) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["unshare", "--mount", "sh", "-c", script, installed, *command], cwd=cluster.dir,
            capture_output=True, text=True, timeout=DEADLINE, check=False)
    if run(node.data, "true").returncode != 0:
        pytest.skip("a private /var/lib needs root and mount namespaces")
    for name, source, installed in (("a", "/var/lib/quell/", node.data),
                                    ("b", node.data, cluster.dir / "b")):
        done = run(installed, BINARY, "restore", source, "--data", name, "--keys", f"keys-{name}",
                   "--old-cluster-key", "keys/cluster.key")
        assert done.returncode == 0, done
        assert ("Restore on a machine that has data" in done.stderr) == (name == "a")
    assert "## Restore on a machine that has data" in PLAYBOOK
