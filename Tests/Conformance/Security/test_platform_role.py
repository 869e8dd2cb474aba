"""The limits of an admin key with the role `platform`; test_security.py lists its routes."""

import hashlib
import json
import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from api import Api, problem
from backups import ROOT_KEY
from cluster import Answer, Cluster, Node, call, eventually, quell
from dark import admin
from rekeying import verb

ROLE = ("--role", "platform", *ROOT_KEY, "--scopes")


def send(node: Node, key: str, request: str, **body: object) -> Answer:
    """Sends a request such as `GET /v1/tenants` to the admin listener."""
    headers = {"Authorization": f"Bearer {key}", "Content-Type": "application/json"}
    method, path = request.split()
    return call(node.admin, method, path, json.dumps(body) if body else None, headers)


class Platform:
    """A voter, a cache node, and the application's key."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.node = cluster, cluster.node
        self.key = verb(self.node, "admin-key", "add", "web", *ROLE, "check,link,webhook,view")

    def operator(self, command: str) -> str:
        """Runs a command with all rights."""
        return verb(self.node, *command.split())

    def run(self, command: str) -> str:
        """Runs a command of the application."""
        return verb(self.node, *command.split(), key=self.key)

    def refuses(self, why: str, request: str, **body: object) -> None:
        """Asserts that the role forbids a request."""
        answer = send(self.node, self.key, request, **body)
        problem(answer, 403)
        assert answer.json()["code"] == "restricted_key" and why in answer.text, answer


@pytest.fixture(scope="module", name="web")
def _web(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Platform]:
    with Cluster(tmp_path_factory.mktemp("role") / "dev", "--worker-threads", "1",
                 caches=1) as cluster:
        yield Platform(cluster)


def test_a_lost_sign_up_gets_a_new_key(web: Platform) -> None:
    """Of concurrent sign-ups at most one gets the key, and the application can replace it."""
    def sign_up(_: int) -> Answer:
        return send(web.node, web.key, "POST /v1/tenants", name="c-1", starter=True)

    with ThreadPoolExecutor(4) as pool:
        [made] = [answer for answer in pool.map(sign_up, range(4)) if answer.status == 200]
    problem(sign_up(0), 409)
    problem(send(web.node, web.key, "POST /v1/tenants", name="c-1"), 409)
    second = web.run("key add app2 --tenant c-1 --scopes check,link")
    done = quell("key", "rm", "app", "--tenant", "c-1", "--yes", env=admin(web.node, web.key))
    assert done.returncode == 0 and "a disconnected node, if there is one" in done.stderr, done
    assert Api(web.node, second).decision("ada@example.com", "marketing", "*") == "allow"
    problem(Api(web.node, made.json()["key"]).send("GET", "/v1/check"), 401)


def test_keys_beyond_the_role(web: Platform) -> None:
    """Other scopes, keys without a tenant, and every key of a tenant that holds a grant."""
    web.run("tenant add own --starter")
    web.operator(f"fn deploy --shipped webhook --cluster {web.cluster.file}")
    web.operator("key add ses --tenant own --scopes webhook")
    web.operator("fn grant add webhook --tenant own --key-name ses")
    web.operator("key add wide --tenant demo --scopes check,consent")
    web.operator("key add ci --tenant demo --scopes deploy --functions greet")
    web.operator("key add events --scopes feed")
    for tenant, name, scopes, why in [
            ("demo", "wide", ["check", "consent"], "`consent`"),
            ("demo", "ci", ["deploy"], "`deploy`"), ("*", "events", ["feed"], "feed keys"),
            ("own", "ses", ["webhook"], "grant"), ("own", "app", ["check"], "grant")]:
        web.refuses(why, "POST /v1/keys", tenant=tenant, name="new", scopes=scopes)
        web.refuses(why, "POST /v1/key-limits", tenant=tenant, name=name, rate_limit="1/h")
        web.refuses(why, f"DELETE /v1/keys?tenant={tenant}&name={name}")
        if tenant != "demo":
            web.refuses(why, f"GET /v1/keys?tenant={tenant}")
    staff = {"tenant": "demo", "name": "staff", "scopes": ["view"]}
    web.refuses("--no-tenant-only", "POST /v1/keys", **staff, tenant_only=False)
    problem(send(web.node, web.key, "POST /v1/keys", **staff, tenant_only="false"), 400)
    assert send(web.node, web.key, "POST /v1/keys", **staff).json()["tenant_only"] is True
    narrow = verb(web.node, "admin-key", "add", "narrow", *ROLE, "check")
    problem(send(web.node, narrow, "POST /v1/tenants", name="c-2", starter=True), 403)
    assert set(send(web.node, narrow, "POST /v1/tenants", name="c-2").json()) == {"name", "id"}


def test_limits_only_tighten(web: Platform) -> None:
    """A lower rate with a larger burst is looser too."""
    web.run("key add slow --tenant demo --scopes check --expires 30d --rate-limit 100/m")
    for field, value in [("expires", None), ("expires", "2099-01-01T00:00:00Z"),
                         ("rate_limit", None), ("rate_limit", "2/s"), ("rate_limit", "101/h")]:
        web.refuses("expiry", "POST /v1/key-limits", tenant="demo", name="slow", **{field: value})
    assert '"100/h"' in web.run("key set slow --tenant demo --expires 1d --rate-limit 100/h --json")


def test_adding_restores_and_alters_nothing(web: Platform) -> None:
    """A repeated addition still succeeds."""
    web.run("tenant add c-3")
    for command in 2 * ["stream add login --class transactional --essential",
                        "stream add bills --class transactional --no-essential",
                        "topic add due --stream bills"]:
        added = json.loads(web.run(f"{command} --tenant c-3 --json"))
        assert added.get("essential", False) == ("--essential" in command)
    web.run("topic set due --stream bills --title Reminders --tenant c-3")
    bills = {"tenant": "c-3", "name": "bills", "class": "transactional"}
    web.refuses("essential", "POST /v1/streams", **bills, essential=True)
    problem(send(web.node, web.key, "POST /v1/streams", tenant="c-3", name="bills"), 409)
    streams = json.loads(web.run("stream list --tenant c-3 --json"))["streams"]
    assert [stream["name"] for stream in streams if stream.get("essential")] == ["login"]
    web.refuses("off", "POST /v1/addresses", tenant="c-3", store_addresses=False)
    web.operator("topic rm due --stream bills --tenant c-3 --yes")
    web.refuses("restore", "POST /v1/topics", tenant="c-3", stream="bills", name="due")
    web.operator("stream rm bills --tenant c-3 --yes")
    web.refuses("restore", "POST /v1/streams", **bills)
    web.operator("tenant rm c-3 --yes")
    web.refuses("restore", "POST /v1/tenants", name="c-3", restore=True)
    problem(send(web.node, web.key, "POST /v1/tenants", name="c-3"), 409)


def test_a_role_is_listed_and_never_changes(web: Platform) -> None:
    """Not even a full admin can add the same key again with more rights."""
    listed = json.loads(web.operator("admin-key list --json"))
    [row] = [row for row in listed["admin_keys"] if row["name"] == "web"]
    assert (row["role"], row["scopes"]) == ("platform", ["check", "link", "view", "webhook"])
    eventually(lambda: "web, role platform: check," in web.operator("trail"), "the audit log")
    for path, more, status, why in [
            ("", {}, 409, "role cannot change"),
            ("/restricted", {"role": "platform", "scopes": ["consent"]}, 409, "role cannot change"),
            ("", {"role": "platform", "scopes": ["consent"]}, 400, "`role`"),
            ("", {"role": "viewer"}, 400, "`role`"), ("", {"role": ["platform"]}, 400, "`role`"),
            ("", {"scopes": ["consent"]}, 400, "`scopes`")]:
        answer = send(
            web.node, web.cluster.admin_key, f"POST /v1/admin-keys{path}", name="web",
            **more, public_key=re.findall(row["id"] + ".{48}", listed["roster"])[0],
            hash=hashlib.sha256(web.key.encode()).hexdigest(), generation=1, signature="0" * 128)
        assert answer.status == status and why in answer.text, answer


@pytest.mark.parametrize("flags, why", [
    ("--role platform", "both"), ("--scopes check", "both"),
    ("--role owner --scopes check", "must be platform"),
    ("--role platform --scopes chek", "must be a list"),
    ("--role platform --scopes check,deploy", "cannot have")])
def test_a_mistake_creates_no_admin(web: Platform, flags: str, why: str) -> None:
    """The error names the cause."""
    assert why in verb(web.node, "admin-key", "add", "typo", *flags.split(), *ROOT_KEY, code=64)
    assert "typo" not in web.operator("admin-key list")


def test_a_cache_node_enforces_the_role(web: Platform) -> None:
    """It serves these routes from its own copy of the settings."""
    cache = web.cluster.caches[0]
    eventually(lambda: send(cache, web.key, "GET /v1/tenants").status == 200, "the key is known")
    for request in ("GET /v1/status", "POST /v1/session", "GET /v1/keys?tenant=*",
                    "GET /v1/functions"):
        problem(send(cache, web.key, request), 403)
