"""The rule for parameters: no route carries out a dry run, and unknown names are refused."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from api import FORM, Api, one_click, problem
from cluster import Answer, Cluster, address, call, eventually
from subscriber import put

HEADER = "Quell-Unknown-Parameters"
EXEMPT = {"/v1/check", "/v1/prepare", "/v1/observe", "/u/{token}", "/u/m/{token}",
          "/f/{name}/{path}"}
OPT_OUTS = {("post", "/v1/suppressions"), ("put", "/v1/preferences")}
# This needs a key without a tenant.
OTHER_KEYS = {"/v1/changes/all"}
# These take a POST, but change nothing.
READING = {"/v1/links", "/v1/people", "/v1/import/order", "/v1/import/echoes",
           "/v1/preferences/links", "/v1/functions/plan", "/v1/functions/probe"}


class Site:
    """A node whose two listeners are called with keys that may do everything."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.api = Api(cluster.node)
        key = cluster.add_key("check", "link", "suppress", "consent", "import", "export",
                              "changes", "addresses")
        self.listeners = {"public": (cluster.node.http, key),
                          "admin": (cluster.node.admin, cluster.admin_key)}
        eventually(lambda: self.send("public", "GET", "/v1/counts").status == 200, "the key")

    def send(self, listener: str, method: str, path: str, body: object = None,
             media_type: str = "application/json") -> Answer:
        """One request; a body that is no text is sent as JSON."""
        port, key = self.listeners[listener]
        text = body if body is None or isinstance(body, str) else json.dumps(body)
        answer: Answer = call(
            port, method, path, text, {"Authorization": f"Bearer {key}",
                                       "Content-Type": media_type})
        return answer

    def state(self) -> list[Any]:
        """The audit log, which has every change of a setting, the tenants and the members."""
        answers = [self.send("admin", "GET", f"/v1/{name}") for name in ("trail", "tenants")]
        assert [answer.status for answer in answers] == [200, 200], answers
        members = self.send("admin", "GET", "/v1/members").json()["members"]
        return [*(answer.json() for answer in answers), [member["state"] for member in members]]


@pytest.fixture(scope="module", name="site")
def _site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with Cluster(tmp_path_factory.mktemp("parameters") / "dev", "--worker-threads", "1") as cluster:
        yield Site(cluster)


@pytest.mark.parametrize("listener, fewest", [("public", 7), ("admin", 50)])
def test_no_route_carries_out_a_dry_run(site: Site, listener: str, fewest: int) -> None:
    """The description lists the route table, so a new route is tested without a change here."""
    paths = site.send(listener, "GET", "/v1/openapi.json").json()["paths"]
    writing = [(method.upper(), path, item[method]) for path, item in paths.items()
               for method in ("post", "put", "delete")
               if method in item and path not in EXEMPT | READING]
    assert len(writing) >= fewest
    before = site.state()
    for method, path, operation in writing:
        answers = [site.send(listener, method, path + "?dry_run=true", {})]
        types = list(operation.get("requestBody", {}).get("content", ["application/json"]))
        # Repair and purge have a dry run, and the body of an import or an upload is a file.
        if types == ["application/json"] and path not in ("/v1/repair", "/v1/tenants/purge"):
            answers.append(site.send(listener, method, path, {"dry_run": True}))
        for answer in answers:
            assert "`dry_run`" in problem(answer, 400)["detail"], (method, path)
    assert site.state() == before


@pytest.mark.parametrize("query, body", [
    ("dry_run", None), ("dry_run=1", None), ("DRY_RUN=True", None), ("dry-run=yes", None),
    ("dryRun=All", None), ("dry%5Frun=true", None), ("dry_run=false&dry_run=true", None),
    ("", '{"dry_run":"true"}'), ("", "dry_run=true")])
def test_a_dry_run_erases_no_tenant(site: Site, query: str, body: str | None) -> None:
    """However it is spelled, also in a body that the route does not read."""
    before = site.state()
    path = f"/v1/tenants?tenant=demo&erase=true&{query}"
    problem(site.send("admin", "DELETE", path, body, FORM), 400)
    assert site.state() == before


def test_a_dry_run_suppresses_no_recipient(site: Site) -> None:
    """The same requests take effect with a false `dry_run`."""
    people = [address() for _ in range(3)]

    def send(value: bool) -> list[int]:
        bodies = [{"address": person, "stream": "*"} for person in people]
        return [answer.status for answer in (
            site.send("public", "POST", f"/v1/import?stream=marketing&dry_run={value}",
                      f"email\n{people[0]}\n", "text/csv"),
            site.send("public", "POST", "/v1/suppressions", {**bodies[1], "dry_run": value}),
            site.send("public", "POST", f"/v1/suppressions?dry_run={value}&malformed=%",
                      bodies[2]))]
    assert send(True) == [400] * 3
    assert [site.api.decision(person) for person in people] == ["allow"] * 3
    assert send(False) == [200] * 3
    assert [site.api.decision(person) for person in people] == ["deny"] * 3


def test_routes_that_write_nothing_accept_a_dry_run(site: Site) -> None:
    """So does repair, which has one."""
    links = site.send("public", "POST", "/v1/links",
                      {"stream": "marketing", "addresses": [address()], "dry_run": True})
    assert (links.status, links.header(HEADER)) == (200, None)
    repair = site.send("admin", "POST", "/v1/repair", {"dry_run": True})
    assert (repair.status, repair.header(HEADER)) == (200, None)


@pytest.mark.parametrize("listener", ["public", "admin"])
def test_every_route_refuses_an_unknown_name(site: Site, listener: str) -> None:
    """The error names it, and nothing changes."""
    before = site.state()
    for path, item in site.send(listener, "GET", "/v1/openapi.json").json()["paths"].items():
        for method in {"get", "post", "put", "delete"} & item.keys():
            if (path in EXEMPT | OTHER_KEYS or (method, path) in OPT_OUTS
                    or not path.startswith("/v1/")):
                continue
            answers = [site.send(listener, method.upper(), path + "?colour=red")]
            if list(item[method].get("requestBody", {}).get("content", [])) == ["application/json"]:
                answers.append(site.send(listener, method.upper(), path, {"colour": "red"}))
            for answer in answers:
                if (listener, path, answer.status) != ("admin", "/v1/recipients", 403):
                    assert "`colour`" in problem(answer, 400)["detail"], (method, path)
    assert site.state() == before


def test_an_import_with_an_unknown_name_stores_nothing(site: Site) -> None:
    """`preview` belongs to checks."""
    person = address()
    answer = site.send("public", "POST", "/v1/import?stream=marketing&preview=true", person,
                       "text/plain")
    assert "`preview`" in problem(answer, 400)["detail"]
    assert site.api.decision(person) == "allow"


@pytest.mark.parametrize("listener, query", [("public", "?"), ("admin", "?tenant=demo&")])
@pytest.mark.parametrize("method, path, fields", [
    ("POST", "/v1/suppressions", {}), ("PUT", "/v1/preferences", {"topics": {"news": False}})])
def test_an_opt_out_with_an_unknown_name_is_stored(
        site: Site, listener: str, query: str, method: str, path: str,
        fields: dict[str, object]) -> None:
    """It is then refused only if the name may have meant a topic."""
    for in_query, in_body, name, status in [
            ("", {"customer": 4711}, "customer", 200), ("page=2", {}, "page", 200),
            ("", {"subTopic": "news"}, "subTopic", 400), ("topic=news", {}, "topic", 400)]:
        person = address()
        body = {"address": person, "stream": "marketing", **fields, **in_body}
        answer = site.send(listener, method, path + query + in_query, body)
        assert (answer.status, answer.header(HEADER)) == (status, name), answer
        assert status == 200 or f"`{name}`" in answer.json()["detail"]
        assert site.api.decision(person) == "deny"


def test_a_resubscription_with_an_unknown_name_is_refused(site: Site) -> None:
    """Its opt-outs are stored."""
    person = address()
    site.api.suppress(person)
    answer = put(site.api, person, {"news": True, "offers": False}, preview=True)
    assert "`preview`" in problem(answer, 400)["detail"]
    assert [site.api.decision(person, topic=one) for one in ("news", "offers")] == ["deny"] * 2


def test_probes_list_unknown_names(site: Site) -> None:
    """In a bounded header, without their control characters."""
    odd = site.send("admin", "GET", "/livez?a%0D%0Ab:%20%C3%A4=1")
    assert (odd.status, odd.header(HEADER)) == (200, "a?b???")
    many = "&".join(f"{number}{'x' * 100}" for number in range(30))
    listed = site.send("public", "GET", f"/readyz?{many}").header(HEADER).split(", ")
    assert [len(name) for name in listed] == [40] * 16


def test_closed_bodies_and_exempt_routes_are_unchanged(site: Site) -> None:
    """A one-click unsubscribes whatever its URL has."""
    closed = {"tenant": "demo", "stream": "transactional", "essential": False, "more": 1}
    assert "`more`" in problem(site.send("admin", "POST", "/v1/essential", closed), 400)["detail"]
    person = address()
    check = site.send("public", "POST", "/v1/check?dry_run=true",
                      {"stream": "marketing", "topic": "news", "addresses": [person]})
    click = one_click(site.cluster.node, site.api.token(person) + "?dry_run=true")
    assert [(one.status, one.header(HEADER)) for one in (check, click)] == [(200, None)] * 2
    assert site.api.decision(person) == "deny"
