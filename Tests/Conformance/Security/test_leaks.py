"""Each key leaked: Docs/operating/key-rotation.md as printed, on three nodes that serve meanwhile.

`pytest -s` prints commands, seconds and failed requests of each.
"""

import os
import re
import subprocess
import time

import pytest

from api import Api, one_click
from cluster import BINARY, DEADLINE, ROOT, Cluster, address, eventually, quell
from fn import CACHE, deploy, greet, greets
from rekeying import sending, states, verb

pytestmark = pytest.mark.slow
BOOK = (ROOT / "Docs/operating/key-rotation.md").read_text()
STEPS = dict(re.findall(r"(?ms)^## ([^\n]+)\n(?:(?!^## ).)*?```sh\n(.*?)```", BOOK))


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """One cluster loses all its keys, one after the other."""
    with Cluster(tmp_path_factory.mktemp("leaks") / "dev", "--worker-threads", "1",
                 nodes=3) as cluster:
        (cluster.dir / "backups").mkdir()
        yield cluster


def played(cluster, title, leaked, **more):
    """Runs a section under load, which goes on for some requests behind it; returns its output."""
    env = {"PATH": f"{BINARY.parent}:{os.environ['PATH']}", "HOME": "/nonexistent", **CACHE,
           "QUELL_ADMIN_URL": f"http://{cluster.node.admin}", "QUELL_ADMIN_KEY": "@keys/admin.key",
           "LEAKED": leaked, **more}
    with sending(cluster) as senders:
        began = time.monotonic()
        done = subprocess.run(["bash", "-euo", "pipefail", "-c", STEPS[title]], cwd=cluster.dir,
                              env=env, capture_output=True, text=True, timeout=DEADLINE)
        seconds, count = time.monotonic() - began, senders.count
        assert done.returncode == 0, done.stdout + done.stderr
        eventually(lambda: senders.count >= count + 28, "each node is asked afterwards")
    commands = [line for line in STEPS[title].splitlines() if not line.startswith("#")]
    print(f"\n{title}: {len(commands)} commands, {seconds:.1f} s, "
          f"{len(senders.failed)} of {senders.count} requests failed")
    return done.stdout + done.stderr


def used(cluster, kind):
    """The id of the key in use."""
    return next(id for id, state in states(cluster.node, kind).items() if state == "used")


def test_every_section_is_played():
    """A section that is added gets its test."""
    assert len(STEPS) == 6, list(STEPS)


def test_the_recovery_key(three, tmp_path):
    """The next backup opens with the new key alone, and the old one names nobody any more."""
    old, leaked = tmp_path / "old.key", used(three, "recovery-key")
    old.write_text((three.dir / "keys/recovery.key").read_text())
    played(three, "The recovery key", leaked)
    assert list(states(three.node, "recovery-key").values()) == ["retired", "used"]
    backup = max((three.dir / "backups").iterdir())
    for key, is_open in ((old, False), (three.dir / "keys/recovery.key", True)):
        done = quell("restore", backup, "--data", tmp_path / key.stem, "--recovery-key", key,
                     "--keys", tmp_path / f"{key.stem}-keys")
        assert (done.returncode == 0) == is_open, done
    for words in (("admin-key", "add", "eve"), ("recovery-key", "add", tmp_path / "eve")):
        assert "has not signed" in verb(three.node, *words, "--recovery-key", old, code=64)
    assert "has not signed" in verb(three.node, "recovery-key", "add", tmp_path / "eve", code=64)


def test_an_admin_key(three):
    """It opens no port; what it had set stands, and is listed."""
    old = three.admin_key
    said = played(three, "An admin key", next(iter(states(three.node, "admin-key"))))
    assert "tenant demo\n" in said and "stream marketing of demo" in said, said
    three.admin_key = (three.dir / "keys/grace.key").read_text().strip()
    (three.dir / "keys/admin.key").write_text(three.admin_key)
    three.file.write_text(three.file.read_text().replace(old, three.admin_key))
    for node in three.nodes:
        assert sorted(states(node, "admin-key").values()) == ["first\tretired", "grace"]
        verb(node, "status", key=old, code=77)


def test_the_cluster_key(three):
    """No link ends."""
    before = [node.log.read_text().count("unlinked") for node in three.nodes]
    played(three, "The cluster key", used(three, "cluster-key"))
    for node in three.nodes:
        assert list(states(node, "cluster-key").values()) == ["retired", "used"]
    assert [node.log.read_text().count("unlinked") for node in three.nodes] == before


@pytest.mark.parametrize("title", ["The link secret", "A link key"])
def test_keys_of_links(three, title):
    """A link that was sent stops mail; what the old key has sealed lifts nothing."""
    api, reader, other = Api(three.node), address(), address()
    link = api.token(reader)
    api.suppress(other)
    ids = api.ids(other)
    live = [id for id, rest in (line.split("\t", 1) for line in verb(
        three.node, "link-key", "list", "--tenant", "demo").splitlines()) if "retired" not in rest]
    leaked = used(three, "link-secret") if "secret" in title else live[-1]
    played(three, title, leaked, TENANT="demo")
    for node in three.nodes:
        assert Api(node).token(reader) != link and one_click(node, link).status == 200
        assert Api(node).consent(other, ids).status != 200
    assert api.decision(reader) == "deny" and api.decision(other) == "deny"
    assert api.consent(other, api.ids(other)).status == 200


def test_a_deployers_key(three, tmp_path):
    """What it has signed is named for as long as it serves, and it signs nothing more."""
    folder = greet(tmp_path)
    digest = deploy(three, folder)["digest"]
    leaked = verb(three.node, "deployer", "list").split("\t")[1]
    said = played(three, "A deployer's key", leaked, FUNCTION=str(folder))
    assert re.findall(r"still runs.*", said) == [f"still runs, signed by first: greet {digest}"]
    assert all(greets(node, "Hello, Ada!\n") for node in three.nodes)
    assert "revoked" in verb(three.node, "deployer", "add", "keys/deployer.key", code=64)
