"""Which suppressions a handler's status permits, and how its author learns of the others."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from api import Api
from cluster import Cluster, Node, address, call, quell
from fn import CACHE, fn, greet, runs
from scripts import deploy, needs_engine, project, run

pytestmark = needs_engine
STAGES = """callers: [{proof: function, tenant: demo}]
capabilities: {stage: [suppress]}
limits: {staged_effects: 8, deadline_ms: 50}
"""
SCRIPT = """export default { async fetch(request, env, ctx) {
  if (request.method !== "POST") return new Response("ok");
  const { status, keep, effects } = await request.json();
  for (const effect of effects) ctx.suppress(effect);
  ctx.keepSuppressions = keep;
  const headers = status >= 300 && status < 400 ? { location: "/thanks" } : {};
  return new Response("", { status, headers });
} };"""
SWIFT = """import FunctionKit
enum Greet {
    static func handle(_ request: Request, _ context: inout Context) -> Response {
        context.suppress(address: request.path, .unsubscribe)
        context.suppress(address: request.path, topic: [0x61], .manual)
        return .redirect(to: "/thanks")
    }
}"""
UNIT_TEST = """import { context, test } from "quell:test";
test("misspelled", () => context().suppress({ address: "a@b.example", steam: "news" }));"""
# Reason, stream, and whether a redirect stores it.
EFFECTS = [("unsubscribe", "marketing", True), ("unsubscribe", "", True),
           ("complaint", "invoices", True), ("unsubscribe", "invoices", False),
           ("manual", "marketing", False), ("hard_bounce", "", False)]


@pytest.fixture(scope="module")
def two(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A voter and a cache node, with the transactional stream `invoices`."""
    with Cluster(tmp_path_factory.mktemp("discarded") / "dev", "--worker-threads", "1",
                 caches=1) as cluster:
        done = quell("stream", "add", "invoices", "--class", "transactional", "--no-essential",
                     "--cluster", cluster.file)
        assert done.returncode == 0, done
        yield cluster


def stored(node: Node, status: int, keep: bool = False) -> list[bool]:
    """Has the script suppress one recipient for each of EFFECTS."""
    effects = [{"address": address(), "reason": reason, "stream": stream}
               for reason, stream, _ in EFFECTS]
    answer = Api(node).send("POST", "/f/old", {"status": status, "keep": keep, "effects": effects})
    assert answer.status == status, answer
    api = Api(node.cluster.node)
    return [any(api.decision(effect["address"], stream, "*") == "deny"
                for stream in ("marketing", "invoices")) for effect in effects]


def test_the_status_decides(two: Cluster, tmp_path: Path) -> None:
    """A redirect stores opt-outs from marketing mail; the node logs and counts all others."""
    digest = deploy(two, project(tmp_path, "old", SCRIPT, STAGES))["digest"]
    for node in (two.node, two.caches[0]):
        runs(node, "old", digest)
        assert stored(node, 303) == [kept for _, _, kept in EFFECTS]
        assert not any(stored(node, 400))
        assert all(stored(node, 303, keep=True) + stored(node, 200))
        metrics = call(node.admin, "GET", "/metrics").text
        assert re.findall(r'"old".*outcome="discarded"} (\d+)', metrics) == [str(3 + len(EFFECTS))]
    log = run("logs", "old", "--cluster", two.file)
    for line in ("(manual) because the status is 303", "(unsubscribe) because the status is 400",
                 "transactional stream `invoices`"):
        assert line in log
    assert "@" not in log


def test_warnings_and_strict(tmp_path: Path) -> None:
    """With `--no-strict`, the fixtures still pass."""
    folder = project(tmp_path, "old", SCRIPT, STAGES)
    cases = {"clean": (303, {"tag": "spring"}, ""),
             "error": (400, {}, "(unsubscribe) because the status is 400"),
             "redirect": (302, {"reason": "manual"}, "`keepSuppressions`"),
             "ref": (200, {"ref": "4711"}, "ignores `ref`"),
             "long-tag": (200, {"tag": "x" * 65}, "up to 64 bytes"),
             "reserved-tag": (200, {"tag": "other"}, "is reserved")}
    for name, (status, extra, _) in cases.items():
        effect = {"address": "ada@example.com", "reason": "unsubscribe", **extra}
        (folder / "fixtures" / f"{name}.http").write_text(
            "POST /f/old\n\n" + json.dumps({"status": status, "effects": [effect]}))
    (folder / "src" / "index.test.ts").write_text(UNIT_TEST)
    expected = {f"fixtures/{name}.http": text for name, (_, _, text) in cases.items() if text}
    expected["src/index.test.ts: misspelled"] = "ignores `steam`"
    lenient = quell("fn", "test", folder, "--no-strict", env=CACHE)
    strict = quell("fn", "test", folder, "--json", env=CACHE)
    assert (lenient.returncode, strict.returncode) == (0, 1), (lenient, strict)
    problems = {row["fixture"]: row["problem"] for row in json.loads(strict.stdout)["fixtures"]
                if not row["passed"]}
    assert set(problems) == set(expected)
    for name, text in expected.items():
        warning = problems[name].removesuffix(" (--no-strict permits this)")
        assert text in warning and f"{name}: {warning}" in lenient.stderr


@pytest.mark.parametrize("status, reason, problem", [
    (303, "manual", "discarded a suppression"), (299, "unsubscribe", "refuse the status 299")])
def test_a_deploy_is_strict(
        two: Cluster, tmp_path: Path, status: int, reason: str, problem: str) -> None:
    """Also with a file that was built before."""
    name = f"status-{status}"
    folder = project(tmp_path, name, SCRIPT, STAGES)
    effects = [{"address": "ada@example.com", "reason": reason}]
    (folder / "fixtures" / "smoke.http").write_text(
        "POST ok\n\n" + json.dumps({"status": status, "effects": effects}))
    assert problem in run("test", folder, code=1)
    run("build", folder)
    for source in (folder, folder / ".build" / f"{name}.qfn"):
        assert problem in run("deploy", source, "--cluster", two.file, code=78)
    assert name not in run("versions", "--json", "--cluster", two.file)
    deploy(two, folder, "--no-strict")


@pytest.mark.slow
def test_a_swift_handler(two: Cluster, tmp_path: Path) -> None:
    """It follows the same rules."""
    folder = greet(tmp_path)
    (folder / "function.yaml").write_text(
        f"name: greet\nversion: 1.0.0\nkind: http\n{STAGES}"
        "smoke: [{request: fixtures/hello.http}]\n")
    for path in (folder / "fixtures").iterdir():
        path.unlink()
    (folder / "fixtures" / "hello.http").write_text("POST /f/greet/ada@example.com\n")
    (folder / "Sources" / "Greet.swift").write_text(SWIFT)
    output = fn(None, "test", folder, code=1)
    assert "`keepsStaged`" in output and "`topic` without its `stream`" in output
    assert "--no-strict" in fn(two, "deploy", folder, code=78)
    fn(two, "deploy", folder, "--no-strict")
    api, who = Api(two.node), address()
    assert api.send("POST", f"/f/greet/{who}", {}).status == 303
    assert [api.decision(who), api.decision(who, "invoices", "*")] == ["deny", "allow"]
