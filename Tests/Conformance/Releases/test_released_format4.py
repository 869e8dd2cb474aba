"""The data that formats 4 to 8 added keeps its meaning (Tests/Released/README.md)."""

import re
import shlex
import time

import pytest

from api import Api, one_click
from cluster import call, eventually, quell
from fn import admin, fn
from samples import since, upgraded

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module", params=since(4))
def sample(request, tmp_path_factory):
    with upgraded(request.param, tmp_path_factory.mktemp("released")) as made:
        yield made


def known_part(found, expected):
    """A response without the fields that later releases have added."""
    if isinstance(found, dict) and isinstance(expected, dict):
        return {key: known_part(found[key], expected[key]) for key in expected if key in found}
    if isinstance(found, list) and isinstance(expected, list) and len(found) == len(expected):
        return [known_part(*pair) for pair in zip(found, expected, strict=True)]
    return found


def decides(node, checks):
    """Whether a node gives these decisions."""
    return all(
        Api(node).decision(person, asked["stream"], asked["topic"]) == decision
        for asked in checks for person, decision in asked["decisions"].items())


def unexpired(requests):
    today = time.strftime("%Y-%m-%d", time.gmtime())
    return [request for request in requests if request.get("until", "9999") >= today]


def assert_reads(cluster, told):
    for read in unexpired(told["reads"]):
        for node in cluster.nodes:
            answer = Api(node).send("GET", read["path"])
            assert answer.status == read["status"], (read["what"], answer)
            assert known_part(answer.json(), read["json"]) == read["json"], read["what"]


def test_reads_survive_finalize_and_old_tags_and_import_ids_work(sample):
    """One test, because the click and the undo change what the reads return."""
    cluster, _, told = sample
    assert_reads(cluster, told)
    cluster.finalize("--force")  # Keeps the release's own webhook.
    assert_reads(cluster, told)
    api, link = Api(cluster.node), told["tagged_link"]

    def clicks():
        rows = api.ok("GET", f"/v1/counts?by=tag&tag={link['tag']}")["counts"]
        return sum(row["suppressed"] for row in rows)

    before = clicks()
    assert one_click(cluster.node, link["path"].removeprefix("/u/")).status == 200
    assert api.decision(link["address"]) == "deny"
    eventually(lambda: clicks() == before + 1, "the click is counted")
    for step in told["undo"]:
        api.ok("POST", f"/v1/import?undo={step['id']}")
        eventually(lambda step=step: decides(cluster.node, step["checks"]), "the undo")


def test_old_links_show_titles_and_outlive_their_topic(sample):
    cluster, _, told = sample
    for language, title in told["titles"].items():
        page = call(cluster.node.http, "GET", told["link"], None, {"Accept-Language": language})
        assert title in page.text
    assert call(cluster.node.http, "GET", told["deleted_topic_link"]).status == 200


def test_the_settings_file_needs_no_change_and_the_steps_work(sample):
    """One test, because a step restores a topic that the file does not have."""
    cluster, extra, told = sample
    done = quell("settings", "apply", extra / told["settings"], "--prune", "--dry-run",
                 "--cluster", cluster.file)
    assert (done.returncode, done.stdout) == (0, "no changes\n"), done
    assert_steps(cluster, told)


def test_typescript_functions_run_build_and_deploy(sample, fresh):
    cluster, extra, told = sample
    wanted, new = told["typescript"], fresh()
    for name in wanted["folders"]:
        manifest = extra / name / "function.yaml"
        if "kind: check" in (text := manifest.read_text()) and "classes:" not in text:
            assert "classes: is missing" in fn(None, "test", str(extra / name), code=78)
            manifest.write_text(text + "classes: [marketing, transactional]\n")
        assert "passed" in fn(None, "test", str(extra / name))
        fn(new, "deploy", str(extra / f"{name}.qfn"))
    for node in (*cluster.nodes, new.node):
        eventually(lambda node=node: call(node.http, "GET", wanted["path"]).text == wanted["body"]
                   and decides(node, wanted["checks"]), "both functions run")


def test_finalize_waits_for_the_shipped_functions(sample):
    """The printed commands update them, and the webhook keeps its grant."""
    cluster, _, told = sample
    granted = [step for step in told.get("platform_steps", []) if step["what"] == "granted webhook"]

    def outdated():
        unmet = admin(cluster, cluster.node, "GET", "/v1/doctor").json()["unmet_preconditions"]
        return [(row["kind"], row["problem"].split()[0]) for row in unmet
                if row["cause"] == "shipped_outdated"]
    assert outdated() == ([("warning", "webhook")] if granted else [])
    done = quell("upgrade", "finalize", "--cluster", cluster.file)
    assert done.returncode == (64 if granted else 0), done
    for command in re.findall(r"`quell fn (deploy [^`]+)`", done.stderr):
        fn(cluster, *shlex.split(command))
    assert outdated() == []
    assert_steps(cluster, {"steps": granted})
    cluster.finalize("--force")  # Keeps the release's own webhook.


def assert_steps(cluster, told):
    for step in unexpired(told.get("steps", []) + told.get("platform_steps", [])):
        request = step["method"], step["path"], step.get("body")
        if step["key"] == "admin":
            answer = admin(cluster, cluster.node, *request)
        elif step.get("port") == "admin":
            answer = admin(cluster, cluster.node, *request, key=step["key"])
        elif step["key"]:
            answer = Api(cluster.node, step["key"]).send(*request)
        else:
            answer = call(cluster.node.http, *request,
                          {"Content-Type": "application/x-www-form-urlencoded"})
        assert answer.status == step.get("status", 200), (step["what"], answer)
        assert step["has"] in answer.text, (step["what"], answer)
