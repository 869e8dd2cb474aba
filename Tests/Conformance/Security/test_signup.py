"""A sign-up key creates starter tenants and brands them; its customers outlive it."""

import json
import shutil
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from api import Api, one_click, problem, visit
from backups import ROOT_KEY, backed_up, restored
from cluster import Answer, Cluster, Node, address, call, eventually, quell
from dark import admin, alive
from rekeying import states, verb

PLATFORM = ("--tenant", "*")


@pytest.fixture(scope="module", name="three")
def _three(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    folder = tmp_path_factory.mktemp("signup") / "dev"
    with Cluster(folder, "--worker-threads", "1", nodes=3, caches=1) as cluster:
        yield cluster


def new_name() -> str:
    """A name that no tenant or key has."""
    return f"shop-{uuid.uuid4().hex[:8]}"


def post(node: Node, key: str, path: str, **body: object) -> Answer:
    """Calls the admin listener."""
    headers = {"Authorization": f"Bearer {key}", "Content-Type": "application/json"}
    return call(node.admin, "POST", path, json.dumps(body), headers)


def sign_up(node: Node, key: str, name: str) -> Answer:
    """Requests a starter tenant."""
    return post(node, key, "/v1/tenants", name=name, starter=True)


def decided_sign_up(node: Node, key: str, name: str) -> Answer:
    """Repeats the request after a 503, as the manual tells a client to."""
    decided: Answer = eventually(
        lambda: (answer := sign_up(node, key, name)).status != 503 and answer, "a decision")
    return decided


def brand(node: Node, key: str, tenant: str, title: str = "Acme Books") -> Answer:
    """Sets the name on a tenant's pages."""
    return post(node, key, "/v1/pages", tenant=tenant, pages={"name": title})


def new_key(cluster: Cluster, *flags: str, name: str | None = None) -> str:
    """Creates a sign-up key, and waits until every member knows it."""
    key = verb(cluster.node, "key", "add", name or new_name(), "--scopes", "signup", *flags)
    for node in cluster.nodes:
        eventually(lambda node=node: brand(node, key, "none").status == 404, "the key is known")
    return key


def wait_for_customer(nodes: list[Node], key: str, title: str) -> None:
    """Waits until each node creates the customer's links, and shows its branding."""
    def is_served(node: Node) -> bool:
        body = {"stream": "marketing", "addresses": [address()]}
        links = Api(node, key).send("POST", "/v1/links", body)
        return links.status == 200 and title in visit(
            node, "GET", links.json()["links"][0]["token"]).text

    for node in nodes:
        eventually(lambda node=node: is_served(node), f"{node.name} serves {title}")


def test_the_commands_create_and_brand_a_tenant(three: Cluster) -> None:
    """Every node accepts the settings, and the audit log names the key."""
    node, name, key = three.node, new_name(), new_key(three, name="onboarding")
    app = verb(node, "tenant", "add", name, "--starter", key=key)
    verb(node, "pages", "--tenant", name, "--name", "Acme Books", key=key)
    assert json.loads(verb(node, "pages", "--tenant", name, key=key)) == {"name": "Acme Books"}
    wait_for_customer(three.nodes + three.caches, app, "Acme Books")
    api, person = Api(node, app), address()
    assert one_click(node, api.token(person, stream="transactional", topic="*")).status == 200
    assert api.decision(person, "marketing", "") == "deny"
    assert api.decision(person, "transactional", "") == "allow"
    assert any("key onboarding" in line and f"tenant {name}" in line
               for line in verb(node, "trail").splitlines())
    assert "onboarding\tsignup\tlast used" in verb(node, "key", "list", *PLATFORM)
    assert not any(one.metric("quell_register_refused_total") for one in three.nodes)


def test_a_name_is_given_out_once(three: Cluster) -> None:
    """Whoever created the tenant, and also after its deletion, erasure and purge."""
    node, key = three.node, new_key(three)
    name, empty = new_name(), new_name()
    app = sign_up(node, key, name).json()["key"]
    verb(node, "tenant", "add", empty)
    for taken in (name, empty, "demo"):
        assert "qk_" not in str(problem(sign_up(node, key, taken), 409))
    problem(sign_up(node, three.admin_key, name), 409)
    problem(post(node, key, "/v1/tenants", name=new_name()), 403)
    # An admin who repeats the name, as `settings apply` does, changes neither key nor creator.
    verb(node, "tenant", "add", name)
    assert brand(node, key, name).status == 200
    wait_for_customer([node], app, "Acme Books")
    verb(node, "tenant", "rm", name, "--yes")
    problem(post(node, key, "/v1/tenants", name=name, starter=True, restore=True), 403)
    problem(sign_up(node, key, name), 409)
    problem(brand(node, key, name), 404)
    verb(node, "tenant", "restore", name)
    wait_for_customer([node], app, "Acme Books")
    verb(node, "tenant", "rm", name, "--erase", "--yes")
    problem(sign_up(node, key, name), 409)
    assert post(node, three.admin_key, "/v1/tenants/purge", tenant=name, now=True).status == 200
    problem(sign_up(node, key, name), 409)


def test_a_key_brands_only_its_own_tenants(three: Cluster) -> None:
    """It cannot tell another tenant from a free name, and sets no link host at all."""
    node, key, other, name = three.node, new_key(three), new_key(three), new_name()
    assert sign_up(node, key, name).status == 200
    details = {problem(brand(node, other, tenant), 404)["detail"]
               for tenant in (name, "demo", new_name())}
    assert len(details) == 1
    verb(node, "pages", "--tenant", name, key=other, code=64)
    problem(post(node, key, "/v1/domains", tenant=name, public_url="https://u.example.com"), 403)


def test_one_of_concurrent_sign_ups_succeeds(three: Cluster) -> None:
    """On different nodes, by two sign-up keys and an admin; the winner's key keeps working."""
    keys = [new_key(three), new_key(three), three.admin_key]
    requests = [(node, key) for node in three.nodes for key in keys]
    for name in (new_name(), new_name(), new_name()):
        with ThreadPoolExecutor(len(requests)) as pool:
            answers = list(pool.map(lambda one, name=name: decided_sign_up(*one, name), requests))
        assert sorted(answer.status for answer in answers) == [200] + [409] * 8, answers
        (node, key), made = next(
            pair for pair in zip(requests, answers, strict=True) if pair[1].status == 200)
        assert brand(node, key, name).status == 200
        wait_for_customer(three.nodes, made.json()["key"], "Acme Books")


def test_platform_keys_have_one_scope_and_limits(three: Cluster) -> None:
    """No tenant's key gets a platform scope, and no platform key a tenant's."""
    node = three.node
    for tenant, scopes in (("demo", ["signup"]), ("demo", ["feed"]), ("demo", ["check", "feed"]),
                           ("*", ["check"]), ("*", ["signup", "feed"]), ("*", ["signup", "view"])):
        made = post(node, three.admin_key, "/v1/keys", tenant=tenant, name="k", scopes=scopes)
        problem(made, 400)
    verb(node, "key", "add", "k", "--scopes", "signup", "--replaces", "none", code=64)
    verb(node, "key", "add", "k", "--scopes", "check", "--replaces", "none", code=64)
    key = new_key(three, name="limited")
    verb(node, "key", "set", "limited", *PLATFORM, "--rate-limit", "1/h", "--expires", "1d")
    assert [sign_up(node, key, new_name()).status for _ in range(2)] == [200, 429]
    eventually(lambda: any("key set limited --tenant '*'" in finding["next"]
                           for finding in node.status()["findings"]), "a warning of the expiry")


def test_customers_outlive_the_key_and_its_admin(
    fresh: Callable[..., Cluster], tmp_path: Path
) -> None:
    """After a rotation, a revocation, the admin's retirement, a restart and a restore."""
    one = fresh()
    node, old = one.node, new_key(one, name="old")
    app = sign_up(node, old, "acme").json()["key"]
    assert brand(node, old, "acme", "First").status == 200
    new = new_key(one, "--replaces", "old")
    verb(node, "key", "rm", "old", *PLATFORM, "--yes")
    problem(sign_up(node, old, "late"), 401)
    problem(brand(node, old, "acme"), 401)
    first = next(iter(states(node, "admin-key")))
    one.admin_key = verb(node, "admin-key", "add", "grace", *ROOT_KEY)
    verb(node, "admin-key", "rm", first, *ROOT_KEY)
    wait_for_customer([node], app, "First")
    for key, title in ((one.admin_key, "Second"), (new, "Third")):
        assert brand(node, key, "acme", title).status == 200
        wait_for_customer([node], app, title)
    node.stop()
    node.run()
    wait_for_customer([node], app, "Third")

    one.file.write_text(json.dumps({**one.description, "admin_key": one.admin_key}))
    backup = backed_up(one, tmp_path / "backups")
    node.kill()
    shutil.rmtree(node.data)
    restored(one, node, backup, tmp_path / "keys")
    alive(node)
    wait_for_customer([node], app, "Third")
    problem(sign_up(node, new, "early"), 401)
    eventually(lambda: quell("recover", "accept", env=admin(node, one.admin_key)).returncode == 0,
               "the restore is accepted")
    assert brand(node, new, "acme", "Fourth").status == 200
    wait_for_customer([node], app, "Fourth")
    problem(sign_up(node, old, "late"), 401)
    problem(sign_up(node, new, "acme"), 409)


def test_a_sign_up_without_a_majority_leaves_the_name_free(three: Cluster) -> None:
    """The repeat succeeds on another node."""
    key, name = new_key(three), new_name()
    for node in three.nodes[1:]:
        node.kill()
    problem(sign_up(three.node, key, name), 503)
    for node in three.nodes[1:]:
        node.run(wait=False)
    for node in three.nodes:
        node.wait_ready()
    made = decided_sign_up(three.nodes[1], key, name)
    assert made.status == 200 and brand(three.nodes[1], key, name).status == 200
    wait_for_customer(three.nodes, made.json()["key"], "Acme Books")
