"""What `fn deploy` and `fn rollback` refuse without any option."""

import contextlib
import json
import os
import re
import shutil
import subprocess

import pytest

from api import Api
from cluster import BINARY, CACHE, DEADLINE, address, background, call, eventually, quell
from fn import activation, admin, edit
from scripts import deploy, example, needs_engine, project, run

pytestmark = needs_engine
HOOK = """export default { async fetch(request, env, ctx) {
  const e = await request.json();
  if (%s) ctx.suppress({ address: e.email, reason: "unsubscribe" });
  return new Response("ok");
} };"""
PAGE = """export default { fetch: (request, env, { link }) => new Response(
  link.outcome === "page" ? '<form %s><button name="confirm">Stop</button></form>' : "Done",
  { headers: { "content-type": "text/html" } }) };"""


def hook(parent, name, condition):
    """A webhook that stores an opt-out if an expression is true. Only its fixture has `list`."""
    folder = project(
        parent, name, HOOK % condition,
        f"capabilities: {{stage: [suppress]}}\nroutes: [{{path: /f/{name}/*, methods: [POST]}}]",
        "src/index.js")
    (folder / "fixtures" / "smoke.http").write_text(
        'POST ok\n\n{"email": "ada@example.com", "list": "news"}')
    return folder


def attempt(cluster, *words):
    return quell("fn", *words, "--cluster", cluster.file, env=CACHE)


def report(cluster, name):
    assert Api(cluster.node).send("POST", f"/f/{name}/", {"email": address()}).status == 200


def serve_100_calls(cluster, digest, request):
    for _ in range(100):
        request()
    eventually(lambda: any(row["digest"] == digest and row["calls"] >= 100 for row in admin(
        cluster, cluster.node).json()["figures"]), "the figures")


@contextlib.contextmanager
def deploying(cluster, folder, *flags):
    with background([BINARY, "fn", "deploy", folder, *flags, "--cluster", cluster.file], text=True,
                    stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                    env={**CACHE, "PATH": os.environ["PATH"]}) as job:
        yield job


@pytest.mark.parametrize("flags", [(), ("--canary", "10"), ("--watch", "1h")], ids=str)
def test_a_loss_in_a_fixture_is_refused_without_a_shadow(cluster, tmp_path, flags):
    good = deploy(cluster, hook(tmp_path, "fixed", "true"))
    done = attempt(cluster, "deploy", hook(tmp_path, "fixed", "false"), *flags)
    assert done.returncode == 1 and "--accept loses_unsubscribe@" in done.stderr, done
    assert activation(cluster, "fixed")["generation"] == good["generation"]


def test_a_version_that_can_no_longer_suppress_needs_accept(cluster, tmp_path):
    deploy(cluster, hook(tmp_path, "muted", "true"))
    folder = hook(tmp_path, "muted", "false")
    edit(folder, "function.yaml", "capabilities: {stage: [suppress]}", "")
    option = json.loads(attempt(cluster, "deploy", folder, "--json").stdout)["accept"]
    assert deploy(cluster, folder, "--accept", option)["generation"] == 2


def test_a_version_with_traffic_is_compared_in_a_shadow(cluster, tmp_path):
    """Missing traffic then fails no deploy, unless the command asks for calls."""
    good = deploy(cluster, hook(tmp_path, "busy", "true"))["digest"]
    serve_100_calls(cluster, good, lambda: report(cluster, "busy"))
    with deploying(cluster, hook(tmp_path, "busy", "e.list")) as job:
        eventually(lambda: report(cluster, "busy") or job.poll() is not None, "the refusal")
        assert job.returncode == 1 and "loses_unsubscribe: in traffic" in job.stderr.read()
    assert activation(cluster, "busy")["digest"] == good
    assert "compared 0 calls" in deploy(cluster, hook(tmp_path, "busy", "e.email"))["reason"]


def test_a_canary_continues_after_a_refused_deploy(cluster, tmp_path):
    good = deploy(cluster, hook(tmp_path, "tried", "true"))["digest"]
    serve_100_calls(cluster, good, lambda: report(cluster, "tried"))
    deploy(cluster, hook(tmp_path, "tried", "e.email"), "--canary", "30", "--no-compare")
    canary = activation(cluster, "tried")["trial"]
    with deploying(cluster, hook(tmp_path, "tried", "e.list")) as job:
        eventually(lambda: report(cluster, "tried") or job.poll() is not None, "the refusal")
        assert job.returncode == 1 and "loses_unsubscribe: in traffic" in job.stderr.read()
    row = activation(cluster, "tried")
    assert (row["digest"], row.get("trial")) == (good, canary)


def test_the_canary_of_a_refused_version_ends(cluster, tmp_path):
    good = deploy(cluster, hook(tmp_path, "ended", "true"))["digest"]
    serve_100_calls(cluster, good, lambda: report(cluster, "ended"))
    bad = hook(tmp_path, "ended", "e.list")
    deploy(cluster, bad, "--canary", "30", "--no-compare")
    with deploying(cluster, bad) as job:
        eventually(lambda: report(cluster, "ended") or job.poll() is not None, "the refusal")
        assert job.returncode == 1 and "loses_unsubscribe: in traffic" in job.stderr.read()
    row = activation(cluster, "ended")
    assert (row["digest"], row.get("trial")) == (good, None)


def test_a_refused_deploy_prints_no_active_nodes_in_a_pipe(cluster, tmp_path):
    deploy(cluster, hook(tmp_path, "piped", "true"))
    done = attempt(cluster, "deploy", hook(tmp_path, "piped", "false"))
    assert (done.returncode, done.stdout) == (1, ""), done


@pytest.mark.slow
@pytest.mark.parametrize("had", ['.slice(1).join("")', '.join(",")'])
def test_a_page_lists_every_ticked_topic_in_had(cluster, tmp_path, had):
    """As a first version, and beside a correct one."""
    good, bad = example(tmp_path, "branded-preferences"), tmp_path / "bad"
    shutil.copytree(good, bad)
    edit(bad, "src/index.ts", '=> id).join("")', f"=> id){had}")
    manifest = bad / "function.yaml"
    manifest.write_text(re.sub(r"^ +expect: .*\n", "", manifest.read_text(), flags=re.M))
    for expected in bad.glob("fixtures/*.txt"):
        expected.unlink()
    for _ in range(2):
        done = attempt(cluster, "deploy", bad)
        assert done.returncode == 1, done
        assert re.search("difference: form: .*`had` must list", done.stderr), done
        deploy(cluster, good)
    run("rm", "preferences", "--cluster", cluster.file)


def test_a_cancelled_watch_ends_its_canary(cluster, tmp_path):
    good = deploy(cluster, hook(tmp_path, "watched", "true"))["digest"]
    with deploying(cluster, hook(tmp_path, "watched", "e.email"), "--watch", "1h") as job:
        eventually(lambda: "trial" in activation(cluster, "watched"), "the canary")
        job.terminate()
        assert job.wait(DEADLINE) == 75
    row = activation(cluster, "watched")
    assert row["digest"] == good and "trial" not in row


def test_a_first_page_needs_one_opt_out_button(cluster, tmp_path):
    for name in ("unsubscribe", "preferences"):
        done = attempt(cluster, "deploy", project(tmp_path, name, PAGE % ""))
        assert done.returncode == 1 and "no working opt-out button" in done.stderr, done
        deploy(cluster, project(tmp_path, name, PAGE % 'method="post"'))


def test_a_page_view_in_traffic_keeps_its_opt_out_buttons(cluster, tmp_path):
    """No fixture asks for the German page."""
    stop, pause = (f'<button name="choice" value="{one}">Stop</button>' for one in ("all", "pause"))

    def page(german):
        return project(tmp_path, "preferences", """export default { fetch: (request) =>
          new Response(`<form method="post">${request.headers.get("Accept-Language") === "de"
            ? '%s' : '%s'}</form>`, { headers: { "content-type": "text/html" } }) };"""
                       % (german, stop + pause))

    def view():
        path = f"/u/{Api(cluster.node).token(address())}?preferences"
        assert call(cluster.node.http, "GET", path, None, {"Accept-Language": "de"}).status == 200

    def deployed(german):
        with deploying(cluster, page(german)) as job:
            eventually(lambda: view() or job.poll() is not None, "the result")
            return job.returncode, job.stderr.read()
    good = deploy(cluster, page(stop + pause), "--no-compare")["digest"]
    serve_100_calls(cluster, good, view)
    code, text = deployed(stop.replace('"all"', '"alle"') + pause)
    assert code == 1 and "--accept form@" in text, text
    assert re.search("form: in traffic .* no working button for `choice=all`", text), text
    assert activation(cluster, "preferences")["digest"] == good
    code, text = deployed(
        pause + '<button name="choice" value="new">Neu</button></form><form method="post">'
        '<input type="hidden" name="choice" value="all"><input type="submit" class="red">')
    assert code == 0 and "as a shadow" in text, text
    assert activation(cluster, "preferences")["digest"] != good
    run("rm", "preferences", "--cluster", cluster.file)


def test_a_rollback_to_the_good_version_is_safe_after_any_failed_deploy(cluster, tmp_path):
    """The nodes know nothing of one that fails before its upload."""
    deploy(cluster, hook(tmp_path, "scripted", "true"))
    good = deploy(cluster, hook(tmp_path, "scripted", "e.email"))["digest"]
    for condition in ("no syntax", "false"):
        assert attempt(cluster, "deploy", hook(tmp_path, "scripted", condition)).returncode != 0
        assert attempt(cluster, "rollback", "scripted", "--to", good).returncode == 0
        assert activation(cluster, "scripted")["digest"] == good


def test_a_rollback_undoes_only_a_deploy_that_happened(cluster, tmp_path):
    def rule(number, verdict="deny"):
        source = f'export default {{ number: {number}, check: () => "{verdict}" }};'
        return project(tmp_path, "check", source)

    def rollback(*flags):
        return attempt(cluster, "rollback", "check", *flags)
    digests = [deploy(cluster, rule(number))["digest"] for number in range(3)]
    for expected in (digests[1], digests[0]):
        assert rollback().returncode == 0 and activation(cluster, "check")["digest"] == expected
    assert "`quell fn rm check`" in rollback().stderr
    deploy(cluster, rule(3))
    wrong = [attempt(cluster, "deploy", rule(number, "allow")).stderr for number in (4, 5)]
    wrong = [re.search(r"did not promote version (\w+)", text)[1] for text in wrong]
    refused = rollback()
    assert not any(digest in refused.stderr.partition("takes any of")[2] for digest in wrong)
    assert refused.returncode == 64 and activation(cluster, "check")["digest"] != digests[0]
    previous = re.search(r"The previous version is (\w+)", refused.stderr)[1]
    assert rollback("--to", previous).returncode == 0
    assert activation(cluster, "check")["digest"] == digests[0]
    run("rm", "check", "--cluster", cluster.file)
