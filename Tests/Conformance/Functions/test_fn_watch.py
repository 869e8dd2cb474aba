"""5xx responses, and canaries that are regional or watched. Only a cache node gets requests."""

import concurrent.futures
import json

import pytest

from cluster import Cluster, eventually, quell
from fn import activation, admin, get
from joining import joiner
from scripts import deploy, needs_engine, project

pytestmark = needs_engine
NEW = """export default { fetch(request, env, { path }) {
  if (path === "throw") throw new Error("bug");
  return new Response("new", { status: Number(path) || 200 });
} };"""
OLD = 'export default { fetch: () => new Response("old") };'
LIMITS = "limits: {deadline_ms: 50}"


def command(site, *words):
    return quell(*words, "--cluster", site.file)


def post(site, route, key=None, **body):
    return admin(site, site.node, "POST", f"/v1/functions/{route}", {"name": "mine", **body},
                 key=key)


@pytest.fixture(scope="module")
def deployed(tmp_path_factory):
    """A voter and a cache node of another region, with two versions of the function."""
    with Cluster(tmp_path_factory.mktemp("watch") / "dev", "--worker-threads", "1") as site:
        site.old = deploy(site, project(site.dir, "mine", OLD, LIMITS))["digest"]
        site.folder = project(site.dir, "mine", NEW, LIMITS)
        site.new = deploy(site, site.folder, "--canary", "1")["canary"]
        site.cache = joiner(site, "c1", "edge", site.node.entry["peer"],
                            flags=(("--storage-mode", "cache"), ("--region", "eu")))
        eventually(lambda: "eu\tc1\tready" in command(site, "members", "--caches").stdout, "c1")
        yield site


@pytest.fixture
def site(deployed):
    assert post(deployed, "activate", digest=deployed.old).status == 200
    # A node that skipped this change would keep the last canary's open circuit breaker.
    eventually(lambda: activation(deployed, "mine")["lagging"] == [], "the old version")
    return deployed


def try_with(site, path, **options):
    """Starts a canary, and sends it 25 requests."""
    assert post(site, "canary", percent=100, digest=site.new, **options).status == 200
    eventually(lambda: get(site.cache, "/f/mine/").text == "new", "the canary")
    for _ in range(25):
        get(site.cache, f"/f/mine/{path}")


@pytest.mark.parametrize("status, label, code", [(500, "other", 1), (503, "503", 0)])
def test_promoting_a_version_that_answers_5xx(site, status, label, code):
    try_with(site, status)
    eventually(lambda: activation(site, "mine")["results"]["responses_5xx"] == 25, "the counts")
    assert site.cache.metric('quell_function_responses_5xx_total{function="mine",'
                             f'version="{site.new[:12]}",status="{label}"}}') >= 25
    assert "25 got a 5xx" in command(site, "fn", "status", "mine").stderr
    assert "\tmine\t" in command(site, "members", "--caches").stdout
    done = command(site, "fn", "promote", "mine")
    assert done.returncode == code and "25 got a 5xx" in done.stderr, done
    assert code == 0 or command(site, "fn", "promote", "mine", "--force").returncode == 0


@pytest.mark.parametrize("path", ["throw", "500"])
def test_a_watched_canary_ends_without_a_command(site, path):
    try_with(site, path, watched=True, region="eu")
    ended = eventually(lambda: activation(site, "mine").get("reverted"), "the end of the canary")
    assert [vote["node"] for vote in ended["votes"]] == ["c1"]
    eventually(lambda: get(site.cache, "/f/mine/").text == "old", "the old version")


def test_a_canary_keeps_its_region(site):
    assert post(site, "canary", percent=5, digest=site.new, region="nowhere").status == 409
    first = deploy(site, site.folder, "--canary", "5", "--region", "eu")
    assert first["nodes"] == [{"name": "n1", "state": "excluded"}]
    assert command(site, "fn", "canary", "mine", "100").returncode == 0
    eventually(lambda: get(site.cache, "/f/mine/").text == "new", "the canary")
    assert get(site.node, "/f/mine/").text == "old"
    assert post(site, "promote", if_generation=first["generation"]).status == 409
    assert command(site, "fn", "canary", "mine", "100", "--region", "*").returncode == 0
    assert get(site.node, "/f/mine/").text == "new"


def test_a_watch_leaves_another_commands_canary_alone(site):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        watch = pool.submit(command, site, "fn", "deploy", site.folder, "--watch", "1h")
        eventually(lambda: post(site, "canary", percent=50).status == 200, "a wider canary")
    assert watch.result().returncode == 75 and "still runs" in watch.result().stderr
    assert activation(site, "mine")["trial"]["percent"] == 50


def test_a_fixture_that_gets_5xx(tmp_path):
    folder = project(tmp_path, "mine", NEW, LIMITS)
    (folder / "fixtures" / "surprise.http").write_text("GET 502\n")
    (folder / "fixtures" / "smoke.http").write_text("GET 500\n")
    (folder / "fixtures" / "smoke.txt").write_text("500 text/plain; charset=utf-8\n\nnew")
    done = quell("fn", "test", folder, "--strict")
    assert done.returncode == 0 and "status 500" not in done.stderr, done
    assert "surprise.http: warning: the response has status 502" in done.stderr


def test_silence_is_no_evidence(site):
    """A pipeline's key suffices. A tenant's key learns nothing about the lost node."""
    made = command(site, "key", "add", "ci", "--scopes", "deploy", "--functions", "mine", "--json")
    key, viewer = json.loads(made.stdout)["key"], site.add_key("view", sees_cluster=True)
    assert post(site, "activate", key, digest=site.new, keep_grant=True).status == 403

    def reason():
        done = quell("fn", "deploy", site.folder, "--watch", "1s", "--json", env={
            "QUELL_ADMIN_URL": site.node.admin, "QUELL_ADMIN_KEY": key,
            "QUELL_DEPLOYER_KEY": str(site.dir / "keys" / "deployer.key")})
        now = activation(site, "mine")
        assert done.returncode == 75 and now["digest"] == site.old and "trial" not in now, done
        assert done.stderr.splitlines()[-1].startswith("did not promote"), done
        return json.loads(done.stdout)["reason"]
    assert "too few calls" in reason()
    site.cache.kill()
    assert "did not report: c1" in reason()
    assert admin(site, site.node, path="/v1/status", key=viewer).json()["notes"] == []
    assert admin(site, site.node, path="/v1/members/caches", key=viewer).status == 403
    site.cache.run()
    eventually(lambda: activation(site, "mine")["unreported"] == [], "a restart ends the loss")
