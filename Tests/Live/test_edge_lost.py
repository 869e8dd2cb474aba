"""The playbook "An edge machine is lost", each command run once and as it is printed.

Only the tenant's name is replaced. The remaining nodes share the operator's key file, which stands
in for copying it. A replica and a cache node are lost, and keep running with the old file.
"""

import json
import os
import re
import shutil
import subprocess

import pytest

from api import Api, Page, one_click, submit, visit
from cluster import BINARY, DEADLINE, ROOT, address, eventually, quell, replaced
from dark import admin
from joining import joiner
from member import Ended, Member
from planted import linked
from rekeying import states, verb

BOOK = (ROOT / "Deploy/playbooks/edge-lost.md").read_text().replace("acme", "demo")
STEPS = [re.findall(r"^ {8}(\S.*)", step, re.M) for step in re.split(r"(?m)^\d+\. ", BOOK)[1:]]


def play(cluster):
    """Runs one step at a time, and yields its output."""
    env = {"PATH": f"{BINARY.parent}:{os.environ['PATH']}", "HOME": "/nonexistent",
           "QUELL_URL": f"http://{cluster.node.http}", **admin(cluster.node, "@keys/admin.key")}
    for lines in STEPS:
        script = "\n".join(lines)
        done = subprocess.run(
            ["bash", "-euxo", "pipefail", "-c", script], cwd=cluster.dir, env=env,
            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=DEADLINE)
        assert done.returncode == 0, done.stdout + done.stderr
        env.update(re.findall(r"(?m)^export (\w+)=(.*)", script))
        yield done.stdout


def undo_button(node, reader):
    """Unsubscribes on the page, and returns a function that presses its undo button."""
    token = Api(node).token(reader)
    done = submit(node, Page(visit(node, "GET", token).text).form(), f"/u/{token}")
    form = Page(done.text).form("undo")
    assert Api(node).decision(reader) == "deny"
    return lambda: submit(node, form, f"/u/{token}")


def is_accepted(node, key):
    answer = Api(node, key).send("GET", "/v1/check?stream=marketing&address=a%40example.org")
    return {200: True, 401: False}[answer.status]


def doctor(node, key):
    return json.loads(quell("doctor", "--edge", "--json", env=admin(node, key)).stdout)["findings"]


@pytest.mark.slow
def test_an_edge_machine_is_lost(fresh, tmp_path):
    three = fresh(nodes=3, caches=2)
    node, api, (kept, cache), old_admin = three.node, Api(three.node), three.caches, three.admin_key
    old_file = shutil.copy(three.dir / "keys/cluster.key", tmp_path / "old.key")
    cache.stop()
    cache.run(command=replaced(cache.command, "--cluster-key", old_file))
    replica = joiner(three, "e1", "z4", node.entry["peer"], flags=[("--cluster-key", old_file)])
    linked(*three.nodes, replica)
    site, unknown, view = (
        verb(node, "key", "add", name, "--tenant", "demo", "--scopes", scope, "--no-tenant-only")
        for name, scope in (("site", "check"), ("unknown", "check"), ("doctor", "view")))
    for edge in replica, cache:
        eventually(lambda edge=edge: "there is no backup" in str(doctor(edge, view)), "findings")

    early, late, blocked, mailed, missed = (address() for _ in range(5))
    undo_early, undo_late = undo_button(node, early), undo_button(node, late)
    sent_link = api.token(mailed)
    api.suppress(blocked, "*", "*", "legal")
    (three.dir / "before.ndjson").write_text(quell("export", "--cluster", three.file).stdout)
    assert api.consent(blocked, api.ids(blocked, "*", "legal"), "*", "*", "legal").status == 200
    (three.dir / "unsubscribes.csv").write_text(f"email\n{missed}\n")
    (three.dir / "new-secret.txt").write_text("replaced")
    (three.dir / "backups").mkdir()
    steps = play(three)

    next(steps)  # The admin key.
    three.admin_key = (three.dir / "keys/grace.key").read_text().strip()
    verb(node, "status", key=old_admin, code=77)

    next(steps)  # The cluster key.
    old_key = old_file.read_text().strip()
    assert old_key not in (three.dir / "keys/cluster.key").read_text()
    for voter in three.nodes:
        eventually(lambda voter=voter: "retired" in quell(
            "cluster-key", "list", env=admin(voter, three.admin_key)).stdout, "the revocation")
        with pytest.raises(Ended):
            Member(bytes.fromhex(old_key)).link(voter.entry["peer"])
    eventually(lambda: Api(cache).decision(address()) == "unknown", "the cache node is cut off")
    eventually(lambda: any(one["kind"] == "bad" for one in doctor(cache, view)), "its finding")

    next(steps)  # The eviction.
    assert "e1\tevicted" in verb(node, "members")

    undo_early()
    assert api.decision(early) == "allow", "the old link secret outlives the cluster key"
    next(steps)  # The link secret.
    assert list(states(node, "link-secret").values()) == ["retired", "used"]
    undo_late()
    assert api.decision(late) == "deny"
    assert one_click(node, sent_link).status == 200 and api.decision(mailed) == "deny"

    next(steps)  # The signing key.
    signers = dict(line.split("\t")[1:3] for line in verb(node, "proof", "keys").splitlines())
    assert list(signers) == ["retired", "signing"]

    next(steps)  # The site's API key.
    assert not is_accepted(node, site)
    assert is_accepted(node, (three.dir / "site2.key").read_text().strip())

    assert is_accepted(node, unknown), "a planted key outlives every rotation"
    assert "key unknown of demo" in next(steps)
    assert not is_accepted(node, unknown)

    next(steps)  # The function secrets.
    assert "MAILGUN_SIGNING_KEY" in verb(node, "fn", "secret", "list", "--tenant", "demo")

    assert {api.decision(one) for one in (early, blocked, missed)} == {"allow"}
    next(steps)  # The missing opt-outs.
    assert {api.decision(one) for one in (early, blocked, missed)} == {"deny"}

    backups = set((three.dir / "backups").glob("*.qbk"))
    (published,) = steps  # The backup and the public key.
    assert signers["signing"] in published and signers["retired"] not in published
    assert set((three.dir / "backups").glob("*.qbk")) > backups
    for each in *three.nodes, kept:
        eventually(lambda each=each: [Api(each).decision(one) for one in (missed, address())]
                   == ["deny", "allow"], f"{each.name} serves")
    assert all(Api(edge).decision(missed) != "deny" for edge in (replica, cache))

    # The manual warns that the retired key still decrypts a later disk.
    node.stop()
    verb(node, "restore", node.data, "--data", tmp_path / "copy", "--keys", tmp_path / "keys",
         "--old-cluster-key", old_file)
