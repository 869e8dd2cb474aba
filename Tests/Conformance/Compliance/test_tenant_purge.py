"""`quell tenant purge`: its refusals, the audit log, backups and restores."""

import json
import shutil
from collections.abc import Callable
from pathlib import Path

from api import Api, one_click, problem
from backups import restored
from cluster import Cluster, address, eventually, quell
from dark import admin as admin_variables
from fn import admin
from ledgers import seal
from personal_data import known
from purging import purge, purge_everywhere, stored_rows, tenant_id

ROUTE = "/v1/tenants/purge"


def refusal(cluster: Cluster, *words: object) -> str:
    """The message of a command that is refused."""
    done = quell(*words, "--cluster", cluster.file)
    assert done.returncode == 64, done
    return done.stderr


def output(cluster: Cluster, *words: object) -> str:
    """What a command that succeeds prints."""
    done = quell(*words, "--cluster", cluster.file)
    assert done.returncode == 0, done
    return done.stdout


def test_refusals_and_effects(fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    """Only a deleted tenant, only on request; afterwards the name is taken for ever."""
    one, reader = fresh(), address()
    known(one, reader)
    api = Api(one.node)
    api.suppress(address())
    token = api.token(reader)
    (tmp_path / "all.yaml").write_text(output(one, "settings", "export"))
    seal(one, tmp_path / "ledger")

    assert "Unknown tenant" in refusal(one, "tenant", "purge", "nobody", "--now", "--yes")
    assert "tenant rm demo" in refusal(one, "tenant", "purge", "demo", "--now", "--yes")
    output(one, "tenant", "rm", "demo")
    assert "60 days" in refusal(one, "tenant", "purge", "demo", "--yes")
    assert "pass --yes" in refusal(one, "tenant", "purge", "demo", "--now")
    assert "records (1 active)" in output(one, "tenant", "purge", "demo", "--now", "--dry-run")
    problem(admin(one, one.node, "POST", ROUTE, {"tenant": "demo", "now": True, "dry": True}), 400)
    assert one_click(one.node, token).status == 200, "nothing was purged so far"

    purge_everywhere(one, "demo")
    assert stored_rows(one.node, "demo") == {}
    assert json.loads(purge(one, "demo", "--json").stdout) == {
        "name": "demo", "purged": True, "finished": True, "unfinished": [], "unreachable": []}
    assert admin(one, one.node, "POST", ROUTE, {"tenant": "demo"}).json()["finished"]
    assert one_click(one.node, token).status == 404
    problem(api.send("GET", f"/v1/check?stream=marketing&address={reader}"), 401)
    assert admin(one, one.node, path="/v1/tenants").json()["tenants"] == []
    for words in (("add", "demo"), ("add", "demo", "--starter"), ("restore", "demo")):
        assert "was purged" in refusal(one, "tenant", *words)
    applied = quell("settings", "apply", tmp_path / "all.yaml", "--dry-run", "--cluster", one.file)
    assert applied.returncode != 0 and "cannot be used again" in applied.stderr, applied

    entries = admin(one, one.node, path="/v1/trail").json()["acts"]
    assert [(entry["by"], entry["what"]) for entry in entries if "purge" in json.dumps(entry)] == [
        ("admin first", f"purged the tenant demo ({tenant_id('demo').hex()})")]
    assert "No tampering found" in seal(one, tmp_path / "ledger")


def test_backups_and_restores(fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    """One source with the order keeps the tenant purged. Without one, the purge is repeated."""
    one, folder = fresh(), tmp_path / "backups"
    node = one.node
    folder.mkdir()
    known(one, address())

    def back_up() -> dict[str, object]:
        return dict(json.loads(output(one, "backup", "--to", folder, "--increment", "--json")))

    def restore(keys: str, *sources: object) -> dict[str, str]:
        node.kill()
        shutil.rmtree(node.data)
        restored(one, node, sources[0], tmp_path / keys, *sources[1:])
        node.run(wait=False)
        variables = admin_variables(node, one.admin_key)
        eventually(lambda: quell("tenant", "list", env=variables).returncode == 0, "the node")
        return variables

    def finish_restore(variables: dict[str, str]) -> None:
        eventually(lambda: stored_rows(node, "demo").keys() <= {"index"}, "the rows are deleted")
        eventually(lambda: quell("recover", "accept", env=variables).returncode == 0, "accepted")
        eventually(lambda: admin(one, node, path=ROUTE + "?tenant=demo").json()["finished"],
                   "the index is swept")
        assert stored_rows(node, "demo") == {}

    older = back_up()
    output(one, "tenant", "rm", "demo")
    assert back_up()["increment"]
    purge_everywhere(one, "demo")
    newer = back_up()
    assert (older["marks"], newer["marks"], newer["increment"]) == (1, 0, False)
    assert [back_up()["increment"] for _ in range(2)] == [True, True]

    variables = restore("both", older["path"], newer["path"])
    assert quell("tenant", "list", env=variables).stdout == ""
    finish_restore(variables)

    variables = restore("older", older["path"])
    assert stored_rows(node, "demo")["marks"] == 1
    assert quell("tenant", "rm", "demo", env=variables).returncode == 0
    assert admin(one, node, "POST", ROUTE, {"tenant": "demo", "now": True}).status == 200
    finish_restore(variables)
