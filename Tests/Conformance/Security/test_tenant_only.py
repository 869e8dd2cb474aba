"""A tenant-only key reaches what an ordinary console key does, except the cluster's state."""

import json
import shutil

import pytest

from api import problem, takes_tenant
from backups import ROOT_KEY, backed_up, restored
from cluster import address, call, eventually, quell, raw
from dark import admin, alive
from rekeying import verb

CLUSTER_STATE = {"/v1/status", "/v1/members", "/v1/voters", "/v1/repair", "/v1/traffic"}
ADD = ("key", "add", "grace", "--tenant", "demo", "--scopes", "support", "--tenant-only")
ENTER = "\ue007"


def add_key(node, name, scopes, *flags):
    return verb(node, "key", "add", name, "--tenant", "demo", "--scopes", scopes, *flags)


def bearer(key):
    return {"Authorization": f"Bearer {key}"}


def post_key(node, **body):
    return call(node.admin, "POST", "/v1/keys", json.dumps({"tenant": "demo", "name": "k", **body}),
                {**bearer(node.cluster.admin_key), "Content-Type": "application/json"})


def whoami(node, key):
    return call(node.admin, "GET", "/v1/session", headers=bearer(key))


def session(node, key):
    """The headers of a browser that has logged in."""
    answer = call(node.admin, "POST", "/v1/session", headers=bearer(key))
    return {"Cookie": answer.header("set-cookie").split(";")[0],
            "Quell-Session": answer.json()["proof"]}


def routes(port):
    """Every route of a listener that needs a key."""
    paths = call(port, "GET", "/v1/openapi.json").json()["paths"]
    return [(method.upper(), path, "?tenant=demo" * takes_tenant(one))
            for path, item in paths.items() for method, one in item.items()
            if method != "parameters" and one["security"] and {} not in one["security"]]


def reached(port, every, headers):
    """The routes that refuse neither the caller nor, on a cache node, everybody."""
    answers = {(method, path): call(port, method, path + query, headers=headers)
               for method, path, query in every}
    return {route for route, answer in answers.items() if answer.status not in (401, 403)
            and not (answer.status == 503 and route[1] in CLUSTER_STATE)}


def walk(node, pairs):
    """Compares each tenant-only key and its session with an ordinary key of the same scopes."""
    private, public = routes(node.admin), routes(node.http)
    for ordinary, restricted in pairs:
        for key in ordinary, restricted:
            eventually(lambda key=key: whoami(node, key).status == 200, "the key at this node")
        usual = reached(node.admin, private, bearer(ordinary))
        assert {("GET", "/v1/status"), ("GET", "/v1/streams")} <= usual
        expected = {route for route in usual if route[1] not in CLUSTER_STATE}
        for headers in bearer(restricted), session(node, restricted):
            assert reached(node.admin, private, headers) == expected
            problem(call(node.admin, "GET", "/v1/status", headers=headers), 403)
            problem(call(node.admin, "GET", "/v1/streams?tenant=other", headers=headers), 403)
        assert reached(node.http, public, bearer(restricted)) \
            == reached(node.http, public, bearer(ordinary))
        for key in ordinary, restricted:
            info = raw(node.resp, f"AUTH {key}\r\nINFO\r\nQUIT\r\n".encode())
            assert b"# Server" in info and (b"# Clients" in info) == (key == ordinary), info


def test_every_route_throughout_a_keys_life(fresh, tmp_path):
    """On a voter and a cache node; after limits, a settings file, a retirement and a restore."""
    cluster = fresh(caches=1)
    node, cache = cluster.node, cluster.caches[0]
    verb(node, "tenant", "add", "other")
    pairs = [(add_key(node, f"own{n}", scopes, "--no-tenant-only"),
              add_key(node, f"staff{n}", scopes))
             for n, scopes in enumerate(["view", "support,addresses"])]
    walk(node, pairs)
    walk(cache, pairs)

    verb(node, "key", "set", "staff0", "--tenant", "demo", "--expires", "90d")
    (tmp_path / "settings.yaml").write_text(verb(node, "settings", "export"))
    verb(node, "settings", "apply", tmp_path / "settings.yaml")
    cluster.admin_key = verb(node, "admin-key", "add", "next", *ROOT_KEY)
    verb(node, "admin-key", "rm", "first", "--yes", *ROOT_KEY)
    cluster.file.write_text(json.dumps({**cluster.description, "admin_key": cluster.admin_key}))
    walk(node, pairs)
    cache.stop()
    cache.run()
    walk(cache, pairs)

    backup = backed_up(cluster, tmp_path / "backups")
    cache.kill()
    node.kill()
    shutil.rmtree(node.data)
    restored(cluster, node, backup, tmp_path / "keys")
    alive(node)
    env = admin(node, cluster.admin_key)
    eventually(lambda: "PAUSED" in quell("recover", env=env).stdout, "the restored node")
    assert call(node.admin, "GET", "/v1/status", headers=bearer(pairs[0][1])).status in (401, 403)
    verb(node, "recover", "accept")
    node.wait_ready()
    walk(node, pairs)
    rows = verb(node, "key", "list", "--tenant", "demo").splitlines()
    assert {row.split()[0] for row in rows if row.endswith("\ttenant only")} == {"staff0", "staff1"}


def test_invalid_requests_create_no_key(node):
    problem(post_key(node, scopes=["check"], tenant_only=True), 400)
    problem(post_key(node, scopes=["view"], tenant_only="true"), 400)
    made = post_key(node, scopes=["view"], tenant_only=False)
    assert made.status == 200 and "tenant_only" not in made.json()
    for name, more in (("absent", {}), ("null", {"tenant_only": None})):
        assert post_key(node, name=name, scopes=["view"], **more).json()["tenant_only"] is True


def test_the_key_and_the_audit_log_show_the_option(fresh):
    node = fresh().node
    assert whoami(node, verb(node, *ADD)).json()["tenant_only"] is True
    assert "key grace of demo: support (tenant only)" in verb(node, "trail")


def test_the_session_reports_a_frequency_cap(fresh):
    """The console needs that to explain a lookup's `unknown`."""
    node = fresh().node
    key = verb(node, *ADD)
    assert whoami(node, key).json()["rules_active"] is False
    done = quell("fn", "deploy", "--shipped", "cap", "--cluster", node.cluster.file)
    assert done.returncode == 0, done
    eventually(lambda: whoami(node, key).json()["rules_active"], "the cap is active")


@pytest.mark.slow
@pytest.mark.integration
def test_the_console_offers_only_usable_pages(node, tmp_path):
    """A bookmark of the Health page opens the Recipient page, and no request is refused."""
    from browser import Browser
    browser = Browser(tmp_path)
    try:
        browser.driver.get(f"http://{node.admin}/#health")
        browser.write("Admin key, or an API key of scope view or support", verb(node, *ADD) + ENTER)
        browser.write("Address", address() + ENTER)
        browser.reads("This address has no suppression records.", "Stop or resubscribe")
        browser.keep_picture("tenant-only")
        links = browser.driver.find_elements("css selector", "nav a")
        assert [link.text for link in links] == ["Recipient", "Deliverability", "Lists"]
        for link, words in zip(links[1:], ["By mailbox provider", "Topics"], strict=True):
            link.send_keys(ENTER)
            browser.reads(words)
        assert browser.complaints() == []
    finally:
        browser.close()
