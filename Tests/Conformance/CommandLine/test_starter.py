"""The short set-up protects password resets, and the commands warn of steps that endanger them."""

import json
import subprocess
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest

from api import Api, one_click, problem
from cluster import Answer, Cluster, address, eventually, quell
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
    assert post(one, "/v1/streams", **stream, essential=None).json()["essential"] is False


def test_a_topic_on_an_essential_stream(one: Cluster, tenant: str) -> None:
    """`topic add`, `stream set` and `doctor` warn, and their exit codes stay."""
    def warns(*words: str) -> bool:
        return "has topics" in run(one, *words, "--tenant", tenant).stderr

    def doctor() -> tuple[int, bool]:
        done = quell("doctor", "--cluster", one.file)
        return done.returncode, f"transactional of {tenant} is essential but" in done.stdout

    run(one, "tenant", "add", tenant, "--starter")
    assert not warns("topic", "add", "news", "--stream", "marketing")
    assert not warns("stream", "set", "transactional", "--essential")
    code, is_noted = doctor()
    assert not is_noted
    assert warns("topic", "add", "receipts", "--stream", "transactional")
    assert doctor() == (code, True)
    assert not warns("stream", "set", "transactional", "--no-essential")
    assert warns("stream", "set", "transactional", "--essential")
    run(one, "topic", "rm", "receipts", "--stream", "transactional", "--tenant", tenant, "--yes")
    assert doctor() == (code, False)


def test_apply_warns_before_it_removes_essential(one: Cluster, tenant: str, tmp_path: Path) -> None:
    """With an older file and --prune, and with `essential: false`; neither needs --yes."""
    def warns(*flags: str) -> bool:
        done = run(one, "settings", "apply", file, "--tenant", tenant, *flags)
        return f"warning: the stream {tenant}/transactional will no longer" in done.stderr

    run(one, "tenant", "add", tenant, "--starter")
    text = run(one, "settings", "export", "--tenant", tenant).stdout
    file = tmp_path / "settings.yaml"
    file.write_text(text.replace("essential: true", ""))
    assert not warns() and warns("--prune", "--dry-run") and warns("--prune")
    assert streams(one, tenant)["transactional"] == "transactional"
    file.write_text(text)
    assert not warns("--prune")
    file.write_text(text.replace("essential: true", "essential: false"))
    assert warns()


@pytest.mark.parametrize("host, is_open", [("n1.example.com", True), ("127.0.0.11", False)])
def test_init_warns_of_unencrypted_ports(tmp_path: Path, host: str, is_open: bool) -> None:
    """Exactly when it writes `insecure_listen`."""
    file = tmp_path / "quell.yaml"
    done = quell("init", "--config", file, "--host", host, "--public-url", "https://u.example.com")
    assert done.returncode == 0, done
    assert ("insecure_listen" in file.read_text(), "insecure_listen" in done.stderr) == (
        is_open, is_open)
