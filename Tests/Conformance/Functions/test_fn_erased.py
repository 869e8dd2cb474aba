"""Erasing a tenant frees its branding, and the functions and tables that only it uses."""

from collections.abc import Callable
from pathlib import Path

from api import Api, one_click, visit
from cluster import Cluster, Node, address, eventually, quell
from fn import admin, get, has_noted, runs
from personal_data import files_with
from rules import new_tenant
from scripts import deploy, needs_engine, project

pytestmark = needs_engine
RULE = """const notes = new LookupTable("notes");
export default { check: () => notes.has("1") ? "deny" : "allow" };"""
TABLE = "tables: [{name: notes, file: notes.csv, keys: text, column: id, value: note}]"
HOOK = 'export default { fetch: () => new Response("ok") };'
STAGES = "capabilities: {stage: [suppress]}\nlimits: {staged_effects: 1, deadline_ms: 50}\n"


def deploy_rule(cluster: Cluster, parent: Path, tenant: str, note: str) -> str:
    """Deploys a tenant's rule that denies all mail, with this text in its table; its digest."""
    folder = project(parent, "check", RULE, TABLE + "\nlimits: {deadline_ms: 50}")
    (folder / "notes.csv").write_text(f"id,note\n1,{note}\n")
    return str(deploy(cluster, folder, "--tenant", tenant)["digest"])


def deployed(node: Node) -> set[str]:
    """The deployed functions that a node runs."""
    return {row["name"] for row in node.status()["functions"] if row["source"] == "deployed"}


def test_on_every_node(fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    """Also on a cache node, and on a voter that was offline. Another tenant keeps its own."""
    site = fresh(nodes=3, caches=1)
    node, away, nodes = site.node, site.nodes[2], site.nodes + site.caches
    (gone, key), (stays, other_key) = new_tenant(site), new_tenant(site)
    reader = address()
    token = Api(node, key).token(reader)
    branding = {"tenant": gone, "pages": {"name": "Departed Brand"}}
    assert admin(site, node, "POST", "/v1/pages", branding).status == 200
    deploy_rule(site, tmp_path, gone, "private note of an old version")
    digests = {f"{gone}/check": deploy_rule(site, tmp_path, gone, "private note"),
               f"{stays}/check": deploy_rule(site, tmp_path, stays, "kept note")}
    deploy(site, project(tmp_path, "hook", HOOK))
    callers = f"{STAGES}callers: [{{proof: function, tenant: {gone}}}]"
    digests["hook"] = deploy(
        site, project(tmp_path, "hook", HOOK + "// private note", callers),
        "--no-compare")["digest"]
    for one in nodes:
        for name, digest in digests.items():
            runs(one, name, digest)
            has_noted(one, digest)
        assert files_with([b"private note"], one.data / "functions")

    assert quell("tenant", "rm", gone, "--cluster", site.file).returncode == 0
    assert deployed(node) == set(digests), "a deleted tenant can be restored with its functions"
    assert "Departed Brand" in visit(node, "GET", token).text
    away.stop()
    assert quell("tenant", "rm", gone, "--erase", "--cluster", site.file).returncode == 0
    away.run()

    def is_freed(one: Node) -> bool:
        names = {file.stem for file in (one.data / "functions").glob("*.qfn")}
        # The other tenant's rule, and the first version of the shared function.
        return len(names) == 2 and deployed(one) == {f"{stays}/check"}
    for one in nodes:
        eventually(lambda one=one: is_freed(one), f"{one.name} has freed the functions")
        assert files_with([b"private note"], one.data / "functions") == []
        assert get(one, "/f/hook/").status == 404, "the older version does not take over"
        eventually(lambda one=one: Api(one, other_key).decision(reader) == "deny", "the other rule")
        page = visit(one, "GET", token)
        assert page.status == 200 and "Departed Brand" not in page.text
    assert gone + "/" not in admin(site, node).text
    assert admin(site, node, path=f"/v1/pages?tenant={gone}&include=deleted").json()["pages"] == {}
    assert one_click(node, token).status == 200
    stored = admin(site, node, path=f"/v1/suppressions?tenant={gone}&address={reader}").json()
    assert [row["reason"] for row in stored["marks"]] == ["unsubscribe"]


def test_a_lost_version_does_not_stop_an_erasure(
        fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    """The command warns. A purge is refused until the function is removed."""
    site = fresh(nodes=1)
    node, (gone, _) = site.node, new_tenant(site)
    has_noted(node, deploy(site, project(tmp_path, "hook", HOOK))["digest"])
    node.stop()
    for file in (node.data / "functions").glob("*.qfn"):
        file.unlink()
    node.run()
    done = quell("tenant", "rm", gone, "--erase", "--cluster", site.file)
    assert done.returncode == 0 and "lacks the active version of hook" in done.stderr, done
    eventually(lambda: "\terased" in quell("tenant", "list", "--cluster", site.file).stdout,
               "the erasure")
    purge = {"tenant": gone, "now": True}
    refused = admin(site, node, "POST", "/v1/tenants/purge", purge)
    assert refused.status == 503 and "active version of hook" in refused.text, refused
    assert quell("fn", "rm", "hook", "--cluster", site.file).returncode == 0
    done = quell("tenant", "rm", gone, "--erase", "--cluster", site.file)
    assert done.returncode == 0 and "warning" not in done.stderr, done
    assert admin(site, node, "POST", "/v1/tenants/purge", purge).status == 200
