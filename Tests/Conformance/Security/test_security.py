"""The node enforces the credential that the manual names for each route and command.

The routes' credentials come from the listeners' OpenAPI descriptions, as the API's pages do. Each
route and command is asked without a key, with one that lacks the scope, and with another tenant's.
The last tests list everything that each kind of key can reach.
"""

import json
import re
import shutil
import socket
from collections.abc import Callable
from pathlib import Path

import pytest

from api import Api, problem, takes_tenant
from backups import ROOT_KEY, backed_up, restored
from cluster import DEADLINE, Cluster, address, call, eventually, quell
from dark import admin, alive
from rekeying import verb
from statements import said

SCOPES = ["check", "suppress", "consent", "import", "export", "link", "changes", "view", "support",
          "webhook", "resubscribe", "addresses", "history"]
SET = "marketing:news"
COMMANDS = {
    "AUTH": "{key}", "HELLO": "2 AUTH default {key}", "QUIT": "", "RESET": "",
    "GET": f"allow:{SET}:a@b.org", "MGET": f"allow:{SET}:a@b.org", "EXISTS": f"allow:{SET}:a@b.org",
    "SISMEMBER": f"{SET} a@b.org", "SMISMEMBER": f"{SET} a@b.org", "SADD": f"{SET} a@b.org",
    "SREM": f"{SET} a@b.org", "PING": "", "ECHO": "a", "CLIENT": "ID", "COMMAND": "COUNT",
    "XREAD": "STREAMS changes $", "XRANGE": "changes - +",
    "INFO": "", "SELECT": "0", "MULTI": "", "EXEC": "", "DISCARD": "", "UNWATCH": ""}
# What `reached` returned for each kind of API key on a node of release 0.5.0.
RELEASED = Path(__file__).with_name("permissions-0.5.0.json")
REFUSED = ("-NOAUTH", "-NOPERM", "-WRONGPASS")
CLUSTER_STATE = ("/v1/status", "/v1/members", "/v1/voters", "/v1/repair", "/v1/traffic")


class Tenants:
    """A cluster with two tenants: `demo`, and one whose key has every scope there."""

    def __init__(self, cluster):
        self.cluster, self.node = cluster, cluster.node
        self.paths = {
            listener: call(port, "GET", "/v1/openapi.json").json()["paths"]
            for listener, port in (("public", self.node.http), ("admin", self.node.admin))}
        self.by_scope = {scope: cluster.add_key(scope, sees_cluster=True) for scope in SCOPES}
        self.run("tenant", "add", "other")
        for tenant in "demo", "other":
            self.run("addresses", "on", "--tenant", tenant)
        made = self.run(
            "key", "add", "all", "--tenant", "other", "--scopes", ",".join(SCOPES), "--json",
            "--no-tenant-only")
        self.other = json.loads(made)["key"]

    def run(self, *words):
        """A verb of the command line that must succeed."""
        done = quell(*words, "--cluster", self.cluster.file)
        assert done.returncode == 0, done
        return done.stdout

    def operations(self, listener):
        """Method, path and description of all that a listener says it answers."""
        return [(method.upper(), path, operation) for path, item in self.paths[listener].items()
                for method, operation in item.items() if method != "parameters"]

    def resp(self, command, key=None):
        """The first line that a command is answered with, after AUTH with this key."""
        host, port = self.node.resp.split(":")
        with socket.create_connection((host, int(port)), timeout=DEADLINE) as link:
            stream = link.makefile("rwb")
            for line in ([f"AUTH {key}"] if key else []) + [command]:
                stream.write(line.encode() + b"\r\n")
                stream.flush()
                answer = stream.readline().decode()
        return answer


@pytest.fixture(scope="module")
def tenants(tmp_path_factory):
    """The cluster for all of this file."""
    with Cluster(tmp_path_factory.mktemp("security") / "dev", "--worker-threads", "1") as made:
        yield Tenants(made)


def who_may(tenants, command):
    """The credential or the scope that a RESP command needs."""
    line = f"{command} {COMMANDS[command]}".strip()
    def is_served(key):
        filled = line.format(key=key or tenants.by_scope["link"])
        return not tenants.resp(filled, key).startswith(REFUSED)
    if is_served(None):
        return "none"
    served = [scope for scope, key in tenants.by_scope.items() if is_served(key)]
    if served == SCOPES:
        return "any API key"
    assert len(served) < 2, f"{command} is served to {served}: give that a row of its own"
    return served[0] if served else "always refused"


def test_every_command_is_known(tenants):
    """A RESP command that this file does not know has no row, and nobody tried its door."""
    answer = tenants.resp("COMMAND COUNT", tenants.by_scope["check"])
    assert int(answer[1:]) == len(COMMANDS), "a new command: add it to COMMANDS"


def test_each_command_needs_its_scope(tenants):
    """The credentials are those of Docs/reference/resp.md."""
    needs = {}
    for command in COMMANDS:
        needs.setdefault(who_may(tenants, command), []).append(command)
    assert {who: " ".join(commands) for who, commands in needs.items()} == {
        "none": "AUTH HELLO QUIT RESET", "check": "GET MGET EXISTS SISMEMBER SMISMEMBER",
        "suppress": "SADD", "always refused": "SREM", "changes": "XREAD XRANGE",
        "any API key": "PING ECHO CLIENT COMMAND INFO SELECT MULTI EXEC DISCARD UNWATCH"}


def ask(port, method, path, key=None, body=None, media_type=None):
    """One request, with or without a key."""
    headers = {"Authorization": f"Bearer {key}"} if key else {}
    if media_type:
        headers["Content-Type"] = media_type
    return call(port, method, re.sub(r"\{\w+\}", "none", path), body, headers)


def refused(answer, method, status):
    """Refused with this status; HEAD has no problem document."""
    if method == "HEAD":
        assert answer.status == status, answer
    else:
        problem(answer, status)


def test_no_key(tenants):
    """401 on every route that asks for a key, without one and with one that is none."""
    asked = 0
    for listener, port in (("public", tenants.node.http), ("admin", tenants.node.admin)):
        for method, path, operation in tenants.operations(listener):
            if not operation["security"] or {} in operation["security"]:
                continue
            for key in (None, "wrong", tenants.other[:-1]):
                refused(ask(port, method, path, key), method, 401)
                asked += 1
    assert asked > 100


def test_wrong_scope(tenants):
    """403 for each API key but that of the scope; no API key opens a route of the admin port."""
    for method, path, operation in tenants.operations("public"):
        if not operation["security"] or {} in operation["security"]:
            continue
        wanted = [one["key"] for one in operation["security"]]
        for scope, key in tenants.by_scope.items():
            if [scope] not in wanted:
                refused(ask(tenants.node.http, method, path, key), method, 403)
    for method, path, operation in tenants.operations("admin"):
        if operation["security"]:
            refused(ask(tenants.node.admin, method, path, tenants.cluster.api_key), method, 401)


def test_console_and_deploy_keys_open_no_admin_route(tenants):
    """403, also where the request names the key's own tenant."""
    deploys = tenants.run("key", "add", "cd", "--scopes", "deploy", "--functions", "greet").strip()
    asked = set()
    for method, path, operation in tenants.operations("admin"):
        if operation["x-access"] == "an admin key":
            asked.add(path)
            for key, tenant in ((tenants.by_scope["view"], "demo"), (tenants.other, "other"),
                                (tenants.by_scope["support"], "demo"), (deploys, "demo")):
                answer = ask(tenants.node.admin, method, f"{path}?tenant={tenant}", key)
                refused(answer, method, 403)
    assert asked >= {"/v1/tenants/export", "/v1/people", "/v1/tenants/counts", "/v1/tenants/purge",
                     "/v1/functions/grants"}


def test_admin_key_is_no_api_key(tenants):
    """401: the admin key opens no route of the public port."""
    for method, path, operation in tenants.operations("public"):
        if operation["security"] and {} not in operation["security"]:
            refused(ask(tenants.node.http, method, path, tenants.cluster.admin_key), method, 401)


def test_another_tenants_key(tenants):
    """Another tenant's key finds neither streams nor people of this one, whatever it asks."""
    own, reader = Api(tenants.node), address()
    own.suppress(reader)
    own.suppress(address(), reason="hard_bounce")
    ids = own.ids(reader)
    place = {"stream": "marketing", "topic": "news"}
    query = f"stream=marketing&topic=news&address={reader}"
    consent = {"address": reader, "reason": "unsubscribe", "observed": ids,
               "evidence": {"method": "theft"}}
    own.ok("POST", "/v1/observe", {**place, "addresses": [reader]})
    eventually(lambda: own.ok("GET", "/v1/observations")["counts"], "the observation")
    samples = {
        "check-get": (f"?{query}", None, 404), "check-head": (f"?{query}", None, 404),
        "check-post": ("", {**place, "addresses": [reader]}, 404),
        "suppressions-get": (f"?address={reader}", None, 200),
        "suppressions-head": (f"?address={reader}", None, 200),
        "suppress-post": ("", {**place, "address": reader}, 404),
        "history-get": (f"?address={reader}", None, 200),
        "report-get": (f"?address={reader}", None, 200),
        "consent-post": ("", {**place, **consent}, 404),
        "undo-post": ("", {"reason": "hard_bounce", "domain": "*", "from": "2020-01-01",
                           "to": "2099-01-01", "apply": True}, 200),
        "preferences-get": (f"?stream=marketing&address={reader}", None, 404),
        "setPreferences-put": (
            "", {"stream": "marketing", "address": reader, "topics": {"news": False}}, 404),
        "manageLink-post": ("", {"stream": "marketing", "address": reader}, 404),
        "prepare-post": ("", {**place, "addresses": [reader]}, 404),
        "links-post": ("", {**place, "addresses": [reader]}, 404),
        "imports-post": ("?stream=marketing", [reader], 404), "export-get": ("", None, 200),
        "counts-get": ("", None, 200), "events-get": ("", None, 200),
        "observe-post": ("", {**place, "addresses": [reader]}, 200),
        "observations-get": ("", None, 200),
        "recipients-get": ("", None, 200), "fillAddresses-post": ("", {"addresses": [reader]}, 200),
        "importOrder-post": ("", [reader], 415), "forwardFunction-get": ("?name=crm", None, 404),
        "announceForwarder-post": ("", {**place, "service": "ses", "class": "marketing"}, 404),
        "importEchoes-post": ("", {"service": "ses", "addresses": [reader]}, 200),
        "allChanges-get": ("", None, 403),
        "changes-get": ("", None, 200), "people-post": ("", {"addresses": [reader]}, 200)}
    for method, path, operation in tenants.operations("public"):
        if operation["security"] and {} not in operation["security"]:
            query, body, status = samples[operation["operationId"]]
            answer = ask(
                tenants.node.http, method, path + query, tenants.other,
                None if body is None else json.dumps(body), body and "application/json")
            assert answer.status == status, (operation["operationId"], answer)
            if operation["operationId"] == "changes-get":
                assert set(answer.json()) == {"cursor", "staleness_ms"}, "no line, only the end"
            elif operation["operationId"] in ("counts-get", "events-get", "recipients-get"):
                assert answer.json()[operation["operationId"].removesuffix("-get")] == []
            elif operation["operationId"] == "fillAddresses-post":
                assert answer.json() == {"stored": 0, "skipped": 1, "invalid": 0}
            elif operation["operationId"] == "importEchoes-post":
                assert answer.json()["echoes"] == [False]
            elif operation["operationId"] == "observe-post":
                assert answer.json() == {"outcomes": ["error"]}
            elif operation["operationId"] == "observations-get":
                assert {row["outcome"] for row in answer.json()["counts"]} <= {"error"}
            elif operation["operationId"] == "people-post":
                assert answer.json() != own.send("POST", "/v1/people", body).json()
            elif operation["operationId"] == "report-get":
                told = said(answer.json()["statement"])
                assert told["marks"] == told["history"] == [] and told["tenant"] != "demo"
            elif operation["operationId"] == "undo-post":
                assert answer.json()["kept"] == 0
                assert own.ok("POST", "/v1/undo", body)["kept"] == 1
            elif status == 200:
                assert answer.body == b"" or answer.json().get("history") == [] or re.fullmatch(
                    rb'\{"marks":\[\],"recipient":"\w{32}"\}', answer.body), answer
    whole = ask(tenants.node.http, "POST", "/v1/consents", tenants.other,
                json.dumps({"stream": "*", **consent}), "application/json")
    problem(whole, 400)
    assert own.decision(reader) == "deny" and own.ids(reader) == ids


def test_no_response_names_another_tenant(tenants):
    """Except `/metrics`, which test_metrics_key.py covers."""
    tenants.run("tenant", "add", "rival")
    assert "rival" in ask(tenants.node.admin, "GET", "/v1/tenants", tenants.cluster.admin_key).text
    deploys = tenants.run("key", "add", "ci", "--scopes", "deploy", "--functions", "greet").strip()
    served = set()
    for listener, port in (("public", tenants.node.http), ("admin", tenants.node.admin)):
        for method, path, _ in tenants.operations(listener):
            if method != "GET" or path == "/metrics":
                continue
            for key in (None, tenants.other, deploys):
                answer = ask(port, method, path, key)
                assert not re.search(r"\brival\b", answer.text), (path, answer)
                if answer.status == 200:
                    served.add(path)
    assert served >= {"/v1/status", "/v1/functions", "/v1/traffic", "/v1/members"}


def test_another_tenants_key_over_resp(tenants):
    """The same over RESP: no user name of ours, no set of ours."""
    assert tenants.resp(f"AUTH demo {tenants.other}").startswith("-WRONGPASS")
    for command in ("GET", "MGET", "EXISTS", "SISMEMBER", "SMISMEMBER", "SADD", "SREM"):
        answer = tenants.resp(f"{command} {COMMANDS[command]}", tenants.other)
        assert answer.startswith(("-REFUSED", "-NOPERM")), (command, answer)


def reached(tenants: Tenants, key: str) -> set[str]:
    """The routes and RESP commands that require a key and do not refuse this one."""
    found = set()
    for listener, port in (("public", tenants.node.http), ("admin", tenants.node.admin)):
        for method, path, operation in tenants.operations(listener):
            if operation["security"] and {} not in operation["security"]:
                query = "?tenant=demo" * takes_tenant(operation)
                if ask(port, method, path + query, key).status not in (401, 403):
                    found.add(f"{listener} {method} {path}")
    for command, arguments in COMMANDS.items():
        line = f"{command} {arguments.format(key=key)}".strip()
        if command not in ("QUIT", "RESET") and not tenants.resp(line, key).startswith(REFUSED):
            found.add(f"RESP {command}")
    return found


def released_kinds(tenants: Tenants) -> dict[str, str]:
    """A key of each scope of release 0.5.0, one with all of them, and the widest deploy key."""
    deploys = tenants.run(
        "key", "add", "wide", "--scopes", "deploy", "--functions", "greet", "--all-tenants")
    widest = tenants.cluster.add_key(*SCOPES, sees_cluster=True)
    return {**tenants.by_scope, "all": widest, "deploy": deploys.strip()}


def test_released_keys_gained_nothing(tenants: Tenants) -> None:
    """Each kind of API key reaches exactly what it did in release 0.5.0."""
    released: dict[str, str] = json.loads(RELEASED.read_text())
    for kind, key in released_kinds(tenants).items():
        expected = {place for place, kinds in released.items() if kind in kinds.split()}
        assert reached(tenants, key) == expected, kind


@pytest.mark.parametrize("scope, expected", [
    ("signup", {"admin POST /v1/tenants", "admin GET /v1/pages", "admin POST /v1/pages"}),
    ("feed", {"public GET /v1/changes/all"})])
def test_what_a_platform_key_reaches(tenants: Tenants, scope: str, expected: set[str]) -> None:
    """No other route or command, no console session, and nothing once it is revoked."""
    key = tenants.run("key", "add", scope, "--scopes", scope).strip()
    assert reached(tenants, key) == expected
    session = ask(tenants.node.admin, "POST", "/v1/session", key)
    assert session.status in (401, 403) and session.header("set-cookie") is None
    for user in ("demo", "*"):
        assert tenants.resp(f"AUTH {user} {key}").startswith("-WRONGPASS")
    tenants.run("key", "rm", scope, "--tenant", "*", "--yes")
    assert not reached(tenants, key)


def test_a_platform_key_calls_no_function_that_suppresses(tenants: Tenants) -> None:
    """The route of functions takes a key only for some, so `reached` leaves it out."""
    tenants.run("fn", "deploy", "--shipped", "webhook")
    events = json.dumps([{"event": "spamreport", "email": address()}])
    keys = {scope: tenants.cluster.add_key(scope) for scope in ("signup", "feed", "webhook")}
    statuses = {
        scope: ask(tenants.node.http, "POST", "/f/webhook?tenant=demo", key, events,
                   "application/json").status
        for scope, key in keys.items()}
    assert statuses == {"signup": 401, "feed": 401, "webhook": 200}


@pytest.mark.slow
def test_restrictions_outlive_an_admin_and_a_restore(
    fresh: Callable[..., Cluster], tmp_path: Path
) -> None:
    """The role `platform` and its staff keys reach the same routes after each new signature."""
    one = fresh()
    own, node = Tenants(one), one.node
    web = verb(node, "admin-key", "add", "web", "--role", "platform", "--scopes", ",".join(SCOPES),
               *ROOT_KEY)
    expected = {web: {"admin DELETE /v1/keys", "admin POST /v1/key-limits"} | {
        f"admin {method} /v1/{name}" for method in ("GET", "POST")
        for name in ("tenants", "streams", "topics", "keys", "pages", "labels", "addresses")}}
    for scope in ("view", "support"):
        staff = verb(node, "key", "add", scope, "--tenant", "demo", "--scopes", scope,
                     "--tenant-only", key=web)
        expected[staff] = {place for place in reached(own, own.by_scope[scope])
                           if not place.endswith(CLUSTER_STATE)}

    def walk() -> None:
        for key, places in expected.items():
            assert reached(own, key) == places

    walk()
    one.admin_key = verb(node, "admin-key", "add", "grace", *ROOT_KEY)
    verb(node, "admin-key", "rm", "first", *ROOT_KEY, "--yes")
    walk()
    one.file.write_text(json.dumps({**one.description, "admin_key": one.admin_key}))
    backup = backed_up(one, tmp_path / "backups")
    node.kill()
    shutil.rmtree(node.data)
    restored(one, node, backup, tmp_path / "keys")
    alive(node)
    assert not reached(own, web)
    eventually(lambda: quell("recover", "accept", env=admin(node, one.admin_key)).returncode == 0,
               "the restore is accepted")
    node.wait_ready()
    walk()
    verb(node, "admin-key", "rm", "web", *ROOT_KEY, "--yes")
    expected[web] = set()
    walk()
