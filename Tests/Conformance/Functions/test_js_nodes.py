"""JavaScript functions on three voters and a cache node: what holds for Swift holds for them."""

import json
import os
import subprocess

import pytest

from api import Api, one_click, visit
from cluster import BINARY, Cluster, address, background, call, eventually, quell
from fn import CACHE, activation, admin, artifact, edit, get, seed, unpacked
from scripts import deploy, line_of, needs_engine, project, run

pytestmark = needs_engine
COUNTER = """
    let count = 0;
    const loaded = [Date.now(), Math.random()];
    export default { fetch(request, env, ctx) {
      // Grows the memory beyond the image.
      const padding = "x".repeat(300000);
      globalThis.last = [globalThis.last, ctx.path].join();
      Array.prototype.marks = (Array.prototype.marks ?? 0) + 1;
      return Response.json({ count: ++count, last, marks: [].marks, loaded, now: Date.now(),
        random: Math.random(), padded: padding.length });
    } };"""
FAILING = """
    const down = (depth: number): number => down(depth + 1) + 1;
    export default { async fetch(request: Request, env, { path }) {
      await null;
      if (path.startsWith("throw")) throw Object.assign(new Error(path), { name: path });
      if (path === "loop") for (;;) { try { for (;;) {} } catch {} }
      if (path === "regex") /(a+)+$/.test("a".repeat(60) + "b");
      if (path === "jobs") for (;;) await null;
      if (path === "deep") down(0);
      if (path === "json") JSON.parse("[".repeat(100000));
      if (path === "full") for (const all = [];;) all.push(new Uint8Array(20000));
      if (path === "never") await new Promise(() => {});
      return new Response(path === "large" ? "x".repeat(20000) : "second");
    } };"""


@pytest.fixture(scope="module")
def four(tmp_path_factory):
    """Three voters and a cache node."""
    folder = tmp_path_factory.mktemp("scripts") / "dev"
    with Cluster(folder, "--worker-threads", "1", nodes=3, caches=1) as cluster:
        yield cluster


def listed(cluster, node, name):
    """A node's own entry for a function; empty while it has none."""
    rows = admin(cluster, node).json()["functions"]
    return next((row for row in rows if row["name"] == name), {})


def everywhere(cluster, folder):
    """Deploys, and waits for the cache node too."""
    done = deploy(cluster, folder)
    eventually(lambda: listed(cluster, cluster.caches[0], done["name"]).get("digest")
               == done["digest"], "the cache node serves it", every=0.05)
    return done


def words(text):
    """A handler that always returns one text."""
    return f'export default {{ fetch: () => new Response("{text}") }};'


@pytest.mark.parametrize("isolation", ["strict", "reset"])
def test_a_global_is_gone_in_the_next_request(four, tmp_path, isolation):
    """On every node, from one image. The clock and the random numbers are the request's."""
    everywhere(four, project(tmp_path, "counter", COUNTER, f"isolation: {isolation}"))
    nodes = four.nodes + four.caches
    answers = [get(node, f"/f/counter/{node.name}{at}").json() for node in nodes for at in range(3)]
    assert {(one["count"], one["marks"], one["last"].count(",")) for one in answers} == {(1, 1, 1)}
    assert len({one["random"] for one in answers}) == len(answers)
    assert {tuple(one["loaded"]) for one in answers} == {(0, answers[0]["loaded"][1])}
    assert min(one["now"] for one in answers) > 1_735_000_000_000
    images = {listed(four, node, "counter")["image"] for node in nodes}
    assert len(images) == 1 and len(images.pop()) == 64


def test_warm_memory_belongs_to_one_tenant(four, tmp_path):
    """It is kept between requests with a key, and reset for a request without one."""
    deploy(four, project(tmp_path, "warm", COUNTER, "isolation: warm"))
    key = {"Authorization": f"Bearer {four.api_key}"}
    counts = [call(four.node.http, "GET", "/f/warm/", headers=headers).json()["count"]
              for headers in (key, key, {}, {}, key)]
    assert counts == [1, 2, 1, 1, 1]


@pytest.mark.slow
@pytest.mark.parametrize("name, paths, failures, lines", [
    ("throws", ["throw-ada@example.com", "never", "large"], {"trap": 2, "bad_response": 1},
     {"exception at ": "throw Object"}),
    ("loops", ["loop", "regex", "jobs"], {"deadline": 3}, {}),
    ("overflows", ["deep", "json", "full"], {"trap": 2, "stack": 1},
     {"too deep a recursion at ": "const down", "out of memory at ": "all.push"})])
def test_each_failure_ends_in_the_fallback(four, tmp_path, name, paths, failures, lines):
    """The previous version answers the same request. The log has the line, but no message."""
    deploy(four, project(tmp_path, name, words("first")))
    folder = project(tmp_path, name, FAILING, "limits: {deadline_ms: 20}")
    deploy(four, folder)
    for path in paths:
        assert get(four.node, f"/f/{name}/{path}").text == "first", path
        assert get(four.node, f"/f/{name}/fine").text == "second", path
    entry = listed(four, four.node, name)
    assert {cause: count for cause, count in entry["failures"].items() if count} == failures
    logs = run("logs", name, "--cluster", four.file, env={"XDG_CACHE_HOME": "/nonexistent"})
    for said, source in lines.items():
        assert said + line_of(folder, source) in logs, logs
    assert "ada@" not in logs + json.dumps(entry) + four.node.log_end()


def test_requests_secrets_logs_and_suppressions(four, tmp_path):
    """A webhook that uses what its manifest grants."""
    deploy(four, project(tmp_path, "hook", """
        export default { async fetch(request, env, ctx) {
          const url = new URL(request.url);
          if (request.method !== "POST") return new Response("smoke");
          const { email } = await request.json();
          // Nothing awaits this.
          [email].forEach(async (address) => {
            for (let turn = 0; turn < 9; turn++) await null;
            ctx.suppress({ address, reason: "complaint", stream: "marketing", at: new Date() });
          });
          const padding = new Uint8Array(300000);
          for (let line = 0; line < 100; line++) console.warn("line", { line });
          const seen = [url.pathname, url.searchParams.get("q"), env, [...request.headers.keys()]];
          return Response.json(seen, {
            status: 201, headers: { Location: new URL("../x", url).href, "X-Id": "7" } });
        } };""", "routes: [{path: /f/hook/*, methods: [POST]}]\nheaders: [X-Event]\n"
        "variables: {BRAND: Bücher}\nsecrets: [KEY]\nlimits: {staged_effects: 4}\n"
        "capabilities: {stage: [suppress]}"))
    done = quell("fn", "secret", "set", "KEY", "--cluster", four.file, stdin="s3cret")
    assert done.returncode == 0, done
    reader = address()

    def post():
        return call(four.node.http, "POST", "/f/hook/a/b?q=1+2", json.dumps({"email": reader}), {
            "Authorization": f"Bearer {four.api_key}", "X-Event": "1", "X-Other": "2",
            "Content-Type": "application/json"})
    eventually(lambda: "s3cret" in post().text, "the secret has arrived")
    answer = post()
    assert (answer.status, answer.header("Location"), answer.header("X-Id")) == (
        201, "/f/hook/x", "7")
    assert answer.json() == [
        "/f/hook/a/b", "1 2", {"BRAND": "Bücher", "KEY": "s3cret"}, ["content-type", "x-event"]]
    assert Api(four.node).check(reader)["reason"] == "complaint"
    assert 'warning line {"line":15}' in listed(four, four.node, "hook")["log"]


def test_a_check_sees_names_and_fails_closed(four, tmp_path):
    """Also on the cache node. An exception delays the message."""
    for topic in ("retired", "broken"):
        done = quell("topic", "add", topic, "--stream", "marketing", "--cluster", four.file)
        assert done.returncode == 0, done
    everywhere(four, project(tmp_path, "check", """
        export default { async check({ stream, topic }) {
          if (topic === "broken") throw new Error();
          return stream === "marketing" && topic === "retired" ? "deny" : "allow";
        } };"""))
    for node in (four.node, four.caches[0]):
        api = Api(node)
        eventually(lambda api=api: api.decision(address()) == "allow", "it has a lease")
        assert api.decision(address(), topic="retired") == "deny"
        failed = api.check(address(), topic="broken")
        assert failed["decision"] == "deny" and failed["not_before"]
    run("rm", "check", "--cluster", four.file)


@pytest.mark.slow
def test_a_rollback_does_not_drop_all_rules(fresh, tmp_path):
    """Neither when the stored versions run out, nor after an automatic rollback."""
    cluster = fresh()
    api = Api(cluster.node)

    def rule(number, body='return "deny";', flags=()):
        source = f"export default {{ number: {number}, check(message) {{ {body} }} }};"
        return deploy(cluster, project(tmp_path, "check", source), *flags)

    def refusal():
        done = quell("fn", "rollback", "check", "--cluster", cluster.file)
        assert api.decision(address()) == "deny"
        return done.stderr if done.returncode else ""

    rule(4)
    rule(5, 'if (message.topic) throw new Error(); return "deny";', ("--canary", "100"))

    def is_rolled_back():
        api.decision(address(), topic="news")
        return "reverted" in activation(cluster, "check")
    eventually(is_rolled_back, "the automatic rollback", every=0.02)
    assert "already rolled check back" in refusal()

    for number in range(4):
        rule(number)
    assert "--to DIGEST" in "".join(refusal() for _ in range(4))
    done = quell("fn", "rm", "check", "--cluster", cluster.file)
    assert done.returncode == 0, done
    eventually(lambda: api.decision(address()) == "allow", "the built-in function")


def test_a_page_cannot_lose_an_opt_out(four, tmp_path):
    """Not by throwing, and not by ignoring the request for all mail."""
    deploy(four, project(tmp_path, "unsubscribe", """
        export default { fetch(request, env, { link }) {
          if (link.outcome === "one-click") throw new Error();
          return new Response(`${link.outcome} ${link.stream} ${link.topic}`);
        } };"""), "--no-compare")
    api, first, second = Api(four.node), address(), address()
    assert one_click(four.node, api.token(first)).status == 200
    assert api.decision(first) == "deny"
    page = visit(four.node, "POST", api.token(second), b"confirm=1&scope=all",
                 "application/x-www-form-urlencoded")
    assert page.text == "confirmed-all marketing news"
    assert api.decision(second, topic="offers") == "deny"
    run("rm", "unsubscribe", "--cluster", four.file)


def test_shadow_canary_and_rollback(four, tmp_path):
    """The same commands as for a module."""
    def served():
        return {get(four.node, f"/f/steps/{at}").text for at in range(40)}
    deploy(four, project(tmp_path, "steps", words("old")))
    folder = project(tmp_path, "steps", words("new"))
    deploy(four, folder, "--shadow", "100")
    assert served() == {"old"}
    deploy(four, folder, "--canary", "50")
    assert served() == {"old", "new"}
    run("promote", "steps", "--cluster", four.file)
    assert served() == {"new"}
    run("rollback", "steps", "--cluster", four.file)
    assert served() == {"old"}


def test_dev_deploys_each_save_that_passes(four, tmp_path):
    """A failing test file keeps the active version."""
    run("new", "live", "--language", "ts", cwd=tmp_path)
    folder = tmp_path / "live"
    with background([BINARY, "fn", "dev", folder, "--json", "--cluster", four.file], text=True,
                    stdout=subprocess.PIPE, env={**CACHE, "PATH": os.environ["PATH"]}) as dev:
        assert json.loads(dev.stdout.readline())["generation"] == 1
        edit(folder, "src/index.ts", "whoever you are", "stranger")
        while "index.test.ts:6" not in (line := dev.stdout.readline()):
            assert "error" in json.loads(line)
        assert "whoever" in get(four.node, "/f/live/").text
        edit(folder, "src/index.test.ts", "whoever you are", "stranger")
        eventually(lambda: "stranger" in get(four.node, "/f/live/").text, "the new version")


def unsigned(tmp_path):
    """The bytes of a built artifact."""
    folder = project(tmp_path, "plain", words("plain"))
    run("build", folder)
    return (folder / ".build" / "plain.qfn").read_bytes()


def test_nodes_check_signature_and_level(four, tmp_path):
    """An unsigned artifact, and one for a later API."""
    def publish(content):
        return admin(four, four.node, "POST", body=content, kind="application/octet-stream")
    content = unsigned(tmp_path)
    assert "not signed" in publish(content).text
    manifest, *rest = unpacked(content[:-1])
    later = manifest.replace(b"javascript: 1", b"javascript: 3")
    assert "newer JavaScript API" in publish(artifact(later, *rest, seed(four), tmp_path)[0]).text
