"""Where a function's log can be read: `fn logs` with cache nodes, and the node's own log."""

import json
import re

import pytest

from cluster import BINARY, Cluster, background, eventually, quell
from configured import Configured
from fn import admin, get
from scripts import deploy, needs_engine, project, run

pytestmark = needs_engine
TALKER = """export default { fetch(request, env, { path }) {
  if (path.startsWith("throw")) throw new RangeError(path);
  if (path === "burst") for (let at = 1; at <= 100; at++) console.log(`burst ${at}`);
  else console.warn(decodeURIComponent(path));
  return new Response("ok");
} };"""
LIMITS = "limits: {host_calls: 128, log_bytes: 16384, deadline_ms: 50}"


def through(cluster, *nodes):
    """The variables of a command that knows only these nodes."""
    return {"QUELL_ADMIN_URL": ",".join(node.admin for node in nodes),
            "QUELL_ADMIN_KEY": cluster.admin_key}


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    """A voter and a cache node with the function."""
    folder = tmp_path_factory.mktemp("logs")
    with Cluster(folder / "dev", "--worker-threads", "1", caches=1) as cluster:
        deploy(cluster, project(folder, "talker", TALKER, LIMITS))
        eventually(lambda: get(cluster.caches[0], "/f/talker/early").status == 200,
                   "the cache node serves it")
        eventually(lambda: (cluster.caches[0].name, "warning early") in logs(cluster, cluster.node),
                   "the cache node's line")
        yield cluster


def logs(cluster, *nodes):
    """The rows of `fn logs`."""
    rows = json.loads(run("logs", "talker", "--json", env=through(cluster, *nodes)))["lines"]
    return [(row["node"], row["line"]) for row in rows]


def test_a_cache_node_is_included(pair):
    """Through its upstream node; and only once if the command also asks it directly."""
    cache = pair.caches[0]
    get(cache, "/f/talker/edge")
    get(cache, "/f/talker/throw-ada@example.com")
    for nodes in ([pair.node], [pair.node, cache]):
        rows = logs(pair, *nodes)
        assert rows.count((cache.name, "warning edge")) == 1, rows
        faults = [(node, line) for node, line in rows if line.startswith("fault ")]
        assert len(faults) == 1 and faults[0][0] == cache.name, rows
        assert faults[0][1].startswith("fault RangeError at src/index.ts:2; once")
    assert "ada@" not in str(rows)
    assert "edge" not in pair.node.log_end() + cache.log_end()
    assert admin(pair, pair.node, "GET", "/v1/functions/logs?name=Not%20one").status == 404


def test_following_accounts_for_every_line(pair, tmp_path):
    """Each line of a burst is printed once or counted as dropped, on both kinds of node."""
    said, noted = tmp_path / "said", tmp_path / "noted"
    with said.open("w") as out, noted.open("w") as err, background(
            [BINARY, "fn", "logs", "talker", "--follow"], env=through(pair, pair.node),
            stdout=out, stderr=err):
        for node in (pair.node, pair.caches[0]):
            def follows(word, node=node):
                get(node, f"/f/talker/{word}-{node.name}")
                eventually(lambda: f"\twarning {word}-{node.name}\n" in said.read_text(), word)

            follows("before")
            for _ in range(3):
                assert get(node, "/f/talker/burst").status == 200
            follows("after")
            printed = re.findall(rf"^{node.name}\t.*\tnote burst \d+$", said.read_text(), re.M)
            dropped = re.findall(rf"dropped (\d+) lines? from {node.name}\n", noted.read_text())
            assert len(printed) + sum(map(int, dropped)) == 300, (len(printed), dropped)


def test_the_nodes_log(tmp_path):
    """Only `all` lets text from a request into it, and that text cannot forge a line."""
    with Configured(tmp_path, function_log="failures") as node:
        node.add_tenant()
        key = tmp_path / "signing.key"
        assert quell("deployer", "add", key, "--make", env=node.env).returncode == 0
        run("deploy", project(tmp_path, "talker", TALKER, LIMITS),
            env={**node.env, "QUELL_DEPLOYER_KEY": str(key)})
        node.until(lambda: node.call("/f/talker/ada@example.com%0Anext").status == 200, "it serves")
        node.call("/f/talker/throw-ada@example.com")
        failure = node.until(lambda: node.logged("a function failed"), "the failure")[0]
        assert (failure["function"], failure["count"], failure["detail"]) == (
            "talker", "1", "RangeError at src/index.ts:2")
        assert "ada@" not in node.log.read_text()

        assert node.reload(function_log="all")["keys"] == "function_log"
        line = node.until(lambda: node.logged("a function logged"), "the line")[0]
        assert (line["level"], line["line"]) == ("warning", "warning ada@example.com\\nnext")
        assert node.call("/f/talker/burst").status == 200
        node.until(lambda: "burst 100" in node.log.read_text(), "the burst")
        dropped = sum(int(row["count"]) for row in node.logged("lines were dropped"))
        assert node.log.read_text().count("note burst ") + dropped == 100
        assert len(node.logged("a function failed")) == 1


def test_a_logged_error_names_the_file_and_line(pair, tmp_path):
    """Also in a line that is cut. The script itself still sees positions in the bundle."""
    folder = project(tmp_path, "catcher", """import { recipient } from "./parse";
        import { need } from "shape";
        export default { async fetch(request, env, { path }) {
          if (path === "ok") return new Response("ok");
          const caught = (body) => { try { body(); } catch (error) { return error; } };
          const error = caught(() => recipient({}));
          console.error("error", error);
          console.error("stack", error.stack);
          console.error("nested", { error });
          console.error("long", "x".repeat(300), error);
          console.error("late", "x".repeat(300), error.stack);
          console.error("cut", "x".repeat(239), "<bundle>:1:1234");
          console.error("package", caught(need));
          await request.json().catch((failure) => console.error("library", failure));
          console.error("plain <bundle>:x <b> <bundle>:1");
          return new Response(error.stack);
        } };""", LIMITS)
    (folder / "src" / "parse.ts").write_text(
        "export function recipient(event) {\n  return event.data.email;\n}\n")
    (folder / "node_modules" / "shape").mkdir(parents=True)
    (folder / "node_modules" / "shape" / "index.js").write_text(
        'export function need() { throw new RangeError("no field"); }')
    deploy(pair, folder)
    stack = get(pair.node, "/f/catcher/all").text
    assert "<bundle>:1:" in stack and ".ts" not in stack
    said = run("logs", "catcher", env=through(pair, pair.node))
    lines = dict(re.findall(r"error (\w+) (.*)", said))
    assert lines["error"] == (
        "TypeError: cannot read property 'email' of undefined at src/parse.ts:2")
    assert re.findall(r"src/[\w.:]+", lines["stack"])[:2] == ["src/parse.ts:2", "src/index.ts:6"]
    assert lines["nested"] == '{"error":{}} at src/parse.ts:2'
    assert lines["long"] == lines["late"] == "x" * 251 + " at src/parse.ts:2"
    assert lines["cut"].startswith("x" * 239 + " <bundle>:1:1 at ")
    assert lines["package"] == (
        "RangeError: no field at node_modules/shape/index.js:1, called from src/index.ts:5")
    assert re.fullmatch("SyntaxError: .* at src/index.ts:14", lines["library"])
    assert lines["plain"] == "<bundle>:x <b> <bundle>:1"
