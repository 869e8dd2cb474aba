"""An operator's journey with site keys: add, serve, revoke, replace and restore."""

import json
import shutil
from urllib.parse import urlparse

import pytest

from api import Api, one_click, problem, visit
from backups import backed_up, restored
from cluster import Cluster, address, call, eventually, quell
from dark import alive
from fn import admin, deploy_shipped
from rekeying import rotate_admin_key, verb
from scripts import deploy, needs_engine, project
from site_nodes import add_site_key, site_node, site_port


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("sites") / "dev", "--worker-threads", "2",
                 "--site") as made:
        yield made


def listed(node):
    rows = admin(node.cluster, node, path="/v1/site-keys").json()["site_keys"]
    return {row["name"]: row for row in rows}


def test_a_site_checks_and_takes_clicks_with_no_other_key(cluster, node, api):
    site, ada = cluster.site, address()
    assert not any("/keys/" in word for word in site.command)
    assert Api(site).decision(ada) == "allow"
    token = Api(site).token(ada)
    assert token == api.token(ada)
    assert one_click(site, token).status == 200
    assert (api.decision(ada), Api(site).decision(ada)) == ("deny", "deny")
    eventually(lambda: node.metric('quell_site_writes_total{site="demo"}') > 0, "a counted write")
    eventually(lambda: listed(node)["demo"]["nodes"] == ["s1"], "the site's node in the list")
    eventually(lambda: "demo" in verb(node, "members", "--caches"), "the site among cache nodes")


def test_a_site_responds_with_503_to_what_it_cannot_do(cluster, api):
    site, ada = cluster.site, address()
    page = visit(site, "POST", api.token(ada), "confirm=1", "application/x-www-form-urlencoded")
    assert page.status == 200 and 'name="undo"' not in page.text
    manage = {"address": ada, "stream": "marketing"}
    path = urlparse(api.ok("POST", "/v1/preferences/links", manage)["url"]).path
    assert call(site.http, "GET", path).status == 503
    problem(Api(site).send("POST", "/v1/preferences/links", manage), 503)
    problem(Api(site).consent(ada, api.ids(ada)), 503)
    erasure = {"address": ada, "stream": "*", "reason": "erasure"}
    problem(Api(site).send("POST", "/v1/suppressions", erasure), 503)
    problem(Api(site).send("POST", "/v1/import?stream=marketing", f"email\n{ada}\n",
                           media_type="text/csv"), 503)
    problem(admin(cluster, site, path="/v1/tenants"), 503)
    assert api.decision(ada) == "deny"


def test_a_key_for_one_tenant_serves_no_other(cluster, node):
    verb(node, "tenant", "add", "globex")
    verb(node, "stream", "add", "marketing", "--class", "marketing", "--tenant", "globex")
    other = verb(node, "key", "add", "app", "--tenant", "globex", "--scopes", "check,link")
    site = site_node(cluster, "e1", add_site_key(cluster, "customer", "demo"))
    assert listed(node)["customer"]["tenants"] == ["demo"]
    assert Api(site).decision(address()) == "allow"
    stranger, mail = Api(site, other), {"address": address(), "stream": "marketing"}
    problem(stranger.send("GET", f"/v1/check?stream=marketing&address={address()}"), 401)
    problem(stranger.send("POST", "/v1/prepare", mail), 401)
    problem(stranger.send("POST", "/v1/suppressions", {**mail, "reason": "unsubscribe"}), 503)
    assert one_click(site, Api(node, other).token(address(), topic="*")).status == 503
    site.stop()


def test_a_revoked_site_keeps_its_clicks_for_its_next_key(cluster, node, api):
    file, ada = add_site_key(cluster, "tokyo"), address()
    site = site_node(cluster, "e2", file)
    assert Api(site).decision(ada) == "allow"
    verb(node, "site-key", "rm", "tokyo")
    assert listed(node)["tokyo"]["revoked"]
    assert one_click(site, api.token(ada)).status == 503
    assert (api.decision(ada), Api(site).decision(ada)) == ("allow", "deny")
    assert Api(cluster.site).decision(address()) == "allow", "other sites are not affected"
    add_site_key(cluster, "tokyo2").replace(file)
    eventually(lambda: api.decision(ada) == "deny", "the click arrives")
    eventually(lambda: site.metric("quell_cache_outbox_entries") == 0, "an empty outbox")
    site.stop()


def test_a_site_runs_functions_but_verifies_no_webhook(cluster, api):
    deploy_shipped(cluster, "webhook")
    ada = address()
    event = {"RecordType": "SpamComplaint", "Email": ada}
    eventually(lambda: Api(cluster.site).send("POST", "/f/webhook", event).status == 200,
               "the function at the site")
    assert api.decision(ada) == "deny"
    assert call(cluster.site.http, "POST", "/f/webhook", json.dumps(event)).status == 503


@needs_engine
def test_a_site_has_only_the_functions_of_its_tenants(cluster, node, tmp_path):
    verb(node, "tenant", "add", "acme")
    source = 'export default { fetch() { return new Response("%s"); } };'
    manifest = ("callers: [{proof: function, tenant: acme}]\n"
                "capabilities: {stage: [suppress]}\nlimits: {staged_effects: 1}")
    owned = deploy(cluster, project(tmp_path, "owned", source % "private", manifest))["digest"]
    shared = deploy(cluster, project(tmp_path, "shared", source % "public"))["digest"]
    file = add_site_key(cluster, "narrow", "demo")
    site = site_node(cluster, "e3", file)

    def stored():
        return {one.stem for one in (site.data / "functions").glob("*.qfn")}

    def status(name):
        return call(site.http, "GET", f"/f/{name}/").status

    eventually(lambda: status("shared") == 200, "the shared function")
    assert shared in stored() and owned not in stored() and status("owned") == 503
    for name, tenant, expected in (("wide", "acme", 200), ("narrow2", "demo", 503)):
        add_site_key(cluster, name, tenant).replace(file)
        eventually(lambda expected=expected: status("owned") == expected, f"the key {name}")
    eventually(lambda: owned not in stored(), "the deletion")
    assert shared in stored()
    site.stop()


def test_only_an_admin_manages_site_keys(cluster, node):
    for method in ("GET", "POST", "DELETE"):
        answer = admin(cluster, node, method, "/v1/site-keys?name=demo", {"name": "mine"},
                       key=cluster.api_key)
        assert answer.status in (401, 403), answer
    assert "Unknown tenant" in verb(node, "site-key", "add", "x", "--tenant", "nobody", code=64)


@pytest.mark.parametrize(("flags", "named"), [
    (["--storage-mode", "cache", "--lmtp-listen", "127.0.0.1"], "--lmtp-listen"),
    (["--storage-mode", "cache", "--site-listen", "127.0.0.1"], "--site-listen"),
    ([], "cache")])
def test_a_site_refuses_what_needs_the_cluster_key(cluster, node, tmp_path, flags, named):
    done = quell("serve", "--data", tmp_path / "data", "--site-key", cluster.dir / "s1.key",
                 "--join", site_port(node), *flags)
    assert done.returncode != 0 and named in done.stderr, done


def test_init_configures_a_site(cluster, tmp_path):
    done = quell("init", "--name", "e9", "--join", "n1,n2", "--site-key", cluster.dir / "s1.key",
                 "--public-url", "https://u.example", cwd=tmp_path)
    assert done.returncode == 0, done
    assert "n1:8109" in (tmp_path / "quell.yaml").read_text()
    assert [one.name for one in tmp_path.rglob("*.key")] == ["site.key"]
    assert (tmp_path / "site.key").stat().st_mode & 0o777 == 0o600


def test_a_new_admin_key_keeps_revocations_and_a_restore_drops_site_keys(fresh, tmp_path):
    cluster = fresh("--site")
    node = cluster.node
    add_site_key(cluster, "stolen")
    verb(node, "site-key", "rm", "stolen")
    rotate_admin_key(cluster, "first", "second")
    assert {name: row["revoked"] for name, row in listed(node).items()} == {
        "demo": False, "stolen": True}
    eventually(lambda: Api(cluster.site).decision(address()) == "allow", "the site still serves")

    cluster.file.write_text(json.dumps({**cluster.description, "admin_key": cluster.admin_key}))
    backup = backed_up(cluster, tmp_path / "backups")
    node.kill()
    shutil.rmtree(node.data)
    restored(cluster, node, backup, tmp_path / "keys")
    alive(node)
    eventually(lambda: admin(cluster, node, path="/v1/site-keys").status == 200, "the admin API")
    assert listed(node) == {}
