"""An export is complete, or it is refused or marked as incomplete."""

import json
import shutil
from datetime import datetime

from api import Api, problem
from backups import backed_up, restored
from cluster import address, eventually, quell
from dark import admin, alive


def test_a_node_that_is_cut_off_refuses(fresh):
    """Its lease is still valid for checks, but does not prove that an export is complete."""
    three = fresh(nodes=3)
    api = Api(three.node)
    Api(three.nodes[1]).suppress(address())
    before = datetime.now().timestamp() - 1
    answer = api.send("GET", "/v1/export")
    assert answer.text.count("\n") == 1 and answer.header("quell-freshness") == "current"
    assert datetime.fromisoformat(answer.header("quell-complete-until")).timestamp() >= before
    problem(api.send("GET", "/v1/export?allow_stale=perhaps"), 400)

    for node in three.nodes[1:]:
        node.kill()
    refused = quell("export", "--cluster", three.file)
    assert (refused.returncode, refused.stdout) == (69, ""), refused
    assert "--allow-stale" in refused.stderr
    assert problem(api.send("GET", "/v1/export"), 503)["code"] == "stale_export"
    stale = quell("export", "--allow-stale", "--cluster", three.file)
    assert (stale.returncode, stale.stdout) == (0, answer.text), stale
    assert "cannot confirm that it is up to date" in stale.stderr


def test_a_restored_node_exports_only_on_request(fresh, tmp_path):
    """The operator may need its records before `quell recover accept`."""
    one = fresh()
    Api(one.node).suppress(address())
    whole = quell("export", "--cluster", one.file)
    assert whole.stdout and not whole.stderr
    backup = backed_up(one, tmp_path / "backups")
    one.node.kill()
    shutil.rmtree(one.node.data)
    restored(one, one.node, backup, tmp_path / "keys")
    alive(one.node)
    # The keys of the backup cannot export yet, because they may have been revoked since.
    added = eventually(lambda: quell(
        "key", "add", "new", "--scopes", "export", "--tenant", one.description["tenant"], "--json",
        env=admin(one.node, one.admin_key)).stdout, "a new key")
    key = json.loads(added)["key"]
    env = {"QUELL_URL": one.node.http, "QUELL_API_KEY": key}
    refused = quell("export", env=env)
    assert refused.returncode and not refused.stdout and "--allow-stale" in refused.stderr, refused
    done = quell("export", "--allow-stale", env=env)
    assert (done.returncode, done.stdout) == (0, whole.stdout), done
    assert "recover accept" in done.stderr
    answer = Api(one.node, key).send("GET", "/v1/export?allow_stale=true")
    assert answer.header("quell-freshness") == "restored"
