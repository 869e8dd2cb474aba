"""The short set-up protects password resets, and the commands refuse steps that endanger them."""

import json
import subprocess
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest

from api import Api, one_click, problem
from cluster import Answer, Cluster, address, eventually, quell
from configured import Configured
from fn import admin


@pytest.fixture(scope="module", name="one")
def _one(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with Cluster(tmp_path_factory.mktemp("starter") / "dev", "--worker-threads", "1") as cluster:
        yield cluster


@pytest.fixture(name="tenant")
def _tenant() -> str:
    return f"shop-{uuid.uuid4().hex[:8]}"


def run(cluster: Cluster, *words: object, code: int = 0) -> subprocess.CompletedProcess[str]:
    """Runs a command, which must exit with this code."""
    done: subprocess.CompletedProcess[str] = quell(*words, "--cluster", cluster.file)
    assert done.returncode == code, done
    return done


def post(cluster: Cluster, path: str, **body: object) -> Answer:
    """Calls the admin listener."""
    answer: Answer = admin(cluster, cluster.node, "POST", path, body)
    return answer


def streams(cluster: Cluster, tenant: str) -> dict[str, str]:
    """The class of each stream, or `essential`."""
    rows = json.loads(run(cluster, "stream", "list", "--tenant", tenant, "--json").stdout)
    return {row["name"]: "essential" if row.get("essential") else row["class"]
            for row in rows["streams"]}


def apply(cluster: Cluster, tenant: str, listed: str, *flags: str,
          code: int = 0) -> subprocess.CompletedProcess[str]:
    """Applies a file with these streams, given in YAML."""
    done: subprocess.CompletedProcess[str] = quell(
        "settings", "apply", "-", "--tenant", tenant, *flags, "--cluster", cluster.file,
        stdin=f"tenants: {{{tenant}: {{streams: {listed}}}}}")
    assert done.returncode == code, done
    return done


def test_a_starter_tenant_keeps_its_password_resets(one: Cluster, tenant: str) -> None:
    """The printed key prepares mail, and can do nothing else."""
    key, = run(one, "tenant", "add", tenant, "--starter").stdout.splitlines()
    assert streams(one, tenant) == {"marketing": "marketing", "transactional": "essential"}
    api, person = Api(one.node, key), address()
    eventually(lambda: api.send("GET", "/v1/export").status == 403, "the key is known")
    assert api.prepare([person], "marketing", "")[0]["decision"] == "allow"
    assert one_click(one.node, api.token(person, stream="transactional", topic="*")).status == 200
    assert api.decision(person, "marketing", "") == "deny"
    assert api.decision(person, "transactional", "") == "allow"


def test_the_starter_changes_no_tenant_that_is_in_use(one: Cluster, tenant: str) -> None:
    """It completes an empty tenant, but shows no key twice and restores no deleted tenant."""
    problem(post(one, "/v1/tenants", name="demo", starter=True), 409)
    assert streams(one, "demo")["transactional"] == "transactional"
    run(one, "tenant", "add", tenant)
    made = post(one, "/v1/tenants", name=tenant, starter=True).json()
    assert (made["streams"], made["key_name"], made["scopes"]) == (
        ["marketing", "transactional"], "app", ["check", "link"])
    assert run(one, "tenant", "add", tenant, "--starter", code=64).stdout == ""
    run(one, "tenant", "add", tenant + "-gone")
    run(one, "tenant", "rm", tenant + "-gone", "--yes")
    problem(post(one, "/v1/tenants", name=tenant + "-gone", starter=True, restore=True), 409)


def test_adding_an_essential_stream_prints_the_response(one: Cluster, tenant: str) -> None:
    run(one, "tenant", "add", tenant)
    done = run(one, "stream", "add", "login", "--tenant", tenant, "--class", "transactional",
               "--essential", "--json")
    assert json.loads(done.stdout)["essential"] is True


def test_creating_a_stream_honours_essential(one: Cluster, tenant: str) -> None:
    """No repeat removes the setting, and a refusal creates no stream."""
    run(one, "tenant", "add", tenant)
    stream = {"tenant": tenant, "name": "account", "class": "transactional"}
    problem(post(one, "/v1/streams", tenant=tenant, name="offers", essential=True), 409)
    assert not streams(one, tenant)
    assert post(one, "/v1/streams", **stream, essential=False).json()["essential"] is False
    assert post(one, "/v1/streams", **stream, essential=True).json()["essential"] is True
    assert post(one, "/v1/streams", **stream).status == 200
    kept = post(one, "/v1/streams", **stream, essential=False).json()
    assert kept["essential"] is True and "/v1/essential" in kept["warning"]
    assert streams(one, tenant) == {"account": "essential"}


def test_a_flag_that_is_no_boolean_is_refused(one: Cluster, tenant: str) -> None:
    """A 200 would report success for a stream whose password resets an opt-out can stop."""
    values = ("true", "yes", 1, "false", 0, "", {"seats": 3})
    for value in values:
        added = post(one, "/v1/tenants", name=tenant, starter=value)
        assert "`starter` must be true or false" in problem(added, 400)["detail"]
    assert tenant not in run(one, "tenant", "list").stdout
    assert "key" not in post(one, "/v1/tenants", name=tenant, starter=None).json()
    stream = {"tenant": tenant, "name": "account", "class": "transactional"}
    for value in values:
        made = post(one, "/v1/streams", **stream, essential=value)
        assert "`essential` must be true or false" in problem(made, 400)["detail"]
    assert streams(one, tenant) == {}


def test_a_new_transactional_stream_needs_a_choice(one: Cluster, tenant: str) -> None:
    """By command, request and file. A stream that exists needs none."""
    def add(*words: str, code: int = 0) -> str:
        return run(one, "stream", "add", *words, "--tenant", tenant, code=code).stderr

    run(one, "tenant", "add", tenant)
    login = {"tenant": tenant, "name": "login", "class": "transactional"}
    assert "--no-essential" in add("login", "--class", "transactional", code=64)
    assert "--class" in add("transactional", code=64)
    for body in (login, login | {"essential": None}, {"tenant": tenant, "name": "transactional"}):
        problem(post(one, "/v1/streams", **body), 422)
    for listed, missing in (("[first, transactional]", "`class`"),
                            ("{first: {}, login: {class: transactional}}", "`essential`")):
        assert missing in apply(one, tenant, listed, code=78).stderr
    assert streams(one, tenant) == {}
    add("login", "--class", "transactional", "--essential")
    add("digest", "--class", "transactional", "--no-essential")
    add("digest", "--class", "transactional")
    add("login", "--class", "transactional", "--no-essential", code=64)
    assert apply(one, tenant, "{digest: {class: transactional}}").stdout == "no changes\n"
    assert streams(one, tenant) == {"login": "essential", "digest": "transactional"}
    exported = json.loads(run(one, "settings", "export", "--tenant", tenant, "--json").stdout)
    assert exported["tenants"][tenant]["streams"] == {
        "login": {"class": "transactional", "essential": True},
        "digest": {"class": "transactional", "essential": False}}


def test_an_essential_stream_takes_no_new_topic(one: Cluster, tenant: str) -> None:
    """By command, request or file; a refused file changes nothing."""
    run(one, "tenant", "add", tenant, "--starter")
    before = run(one, "settings", "export", "--tenant", tenant).stdout
    run(one, "topic", "add", "digest", "--stream", "transactional", "--tenant", tenant, code=64)
    problem(post(one, "/v1/topics", tenant=tenant, stream="transactional", name="digest"), 409)
    for stream in ("transactional: {topics: [digest]}",
                   "login: {class: transactional, essential: true, topics: [digest]}"):
        done = apply(one, tenant, f"{{first: {{}}, {stream}}}", code=78)
        assert "takes no new topic" in done.stderr
    assert run(one, "settings", "export", "--tenant", tenant).stdout == before
    apply(one, tenant, "{transactional: {essential: false, topics: [digest]}}")


def test_a_stream_with_topics_becomes_essential(one: Cluster, tenant: str, tmp_path: Path) -> None:
    """`stream set` and `doctor` warn. The topic stays, and the export founds a cluster."""
    def is_noted() -> bool:
        return f"of {tenant} is essential but" in quell("doctor", "--cluster", one.file).stdout

    apply(one, tenant, "{bills: {class: transactional, essential: false, topics: [due]}}")
    assert not is_noted()
    assert "has topics" in run(
        one, "stream", "set", "bills", "--essential", "--tenant", tenant).stderr
    assert is_noted()
    run(one, "topic", "add", "due", "--stream", "bills", "--tenant", tenant)
    file = tmp_path / "settings.yaml"
    text = run(one, "settings", "export", "--tenant", tenant).stdout
    file.write_text(text.replace(tenant, f"{tenant}-2"))
    run(one, "settings", "apply", file, code=78)
    file.write_text(text)
    assert run(one, "settings", "apply", file).stdout == "no changes\n"
    with Configured(tmp_path) as empty:
        empty.until(lambda: quell("settings", "export", env=empty.env).returncode == 0, "a lease")
        assert quell("settings", "apply", file, env=empty.env).returncode == 0
        assert quell("settings", "export", "--tenant", tenant, env=empty.env).stdout == text
    run(one, "topic", "rm", "due", "--stream", "bills", "--tenant", tenant, "--yes")
    run(one, "topic", "add", "due", "--stream", "bills", "--tenant", tenant, code=64)
    run(one, "settings", "apply", file, code=78)


def test_only_false_removes_essential(one: Cluster, tenant: str) -> None:
    """Neither --prune nor an empty text does."""
    run(one, "tenant", "add", tenant, "--starter")
    for flags in ((), ("--prune",)):
        done = apply(one, tenant, "[marketing, transactional]", *flags)
        assert (done.stdout, done.stderr) == ("no changes\n", "")
    apply(one, tenant, '{transactional: {essential: ""}}', code=78)
    assert streams(one, tenant)["transactional"] == "essential"
    apply(one, tenant, "{transactional: {essential: false}}")
    assert streams(one, tenant)["transactional"] == "transactional"


@pytest.mark.parametrize("flag, value", [
    ("--host", "n1.example.com"), ("--host", "192.0.2.1"),
    ("--voters", "n1=192.0.2.1,n2=192.0.2.2,n3=192.0.2.3")])
def test_init_opens_no_plain_port_unasked(tmp_path: Path, flag: str, value: str) -> None:
    words = ("init", flag, value, "--public-url", "https://u.example.com")
    done = quell(*words, cwd=tmp_path)
    assert done.returncode == 64 and not list(tmp_path.iterdir()), done
    assert all(word in done.stderr for word in (flag, "--tls-cert", "--insecure-listen")), done
    assert quell(*words, "--insecure-listen", cwd=tmp_path).returncode == 0
    lines = (tmp_path / "quell.yaml").read_text().splitlines()
    assert {"insecure_listen: true", "admin_listen: 127.0.0.1"} <= set(lines)


def test_init_needs_a_public_url(tmp_path: Path) -> None:
    for flags in ((), ("--name", "c1", "--cache", "--join", "127.0.0.1")):
        done = quell("init", *flags, cwd=tmp_path)
        assert done.returncode == 64 and "--public-url" in done.stderr, done
        assert not list(tmp_path.iterdir())
    done = quell("init", "--host", "127.0.0.11", "--public-url", "https://u.example", cwd=tmp_path)
    assert done.returncode == 0 and "insecure" not in (tmp_path / "quell.yaml").read_text()
