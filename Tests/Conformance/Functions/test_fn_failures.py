"""Versions that throw, loop or exhaust memory neither lose an opt-out nor loosen a rule."""

import json
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import redis

from api import Api
from cluster import Cluster, Node, address, call, eventually, quell, split
from fn import CACHE, activation, admin, edit, fn
from scripts import deploy, needs_engine, project, run

pytestmark = [pytest.mark.slow, needs_engine]
languages = pytest.mark.parametrize("language", ["js", "swift"])
# A version fails on an address that starts with one of these words.
FAULTS = ("throw", "loop", "memory")
WEBHOOK = ("capabilities: {stage: [suppress]}\nlimits: {staged_effects: 1}\n"
           "routes: [{path: /f/shop/*, methods: [POST]}]\n")
IGNORES = 'export default { fetch: () => new Response("ignored"), check: () => "allow" };'
SCRIPT = """
    function fail(text) {
      if (text.startsWith("throw")) throw new Error(text);
      if (text.startsWith("loop")) for (;;) {}
      if (text.startsWith("memory")) for (const all = [];;) all.push(new Uint8Array(500000));
    }
    export default {
      async fetch(request, env, ctx) {
        const address = await request.text();
        fail(address);
        if (address) ctx.suppress({ address, reason: "complaint" });
        return new Response("stored");
      },
      check({ address: { local } }) {
        fail(local);
        if (local.startsWith("later")) return { notBefore: 4000000000000 };
        return local.startsWith("blocked") ? "deny" : "allow";
      },
    };"""
SWIFT = """
import FunctionKit

nonisolated(unsafe) var kept: [UInt8] = []

func fail(_ text: [UInt8]) {
    if text.holds("throw", at: 0) { fatalError() }
    if text.holds("loop", at: 0) { while true {} }
    if text.holds("memory", at: 0) {
        while unsafe kept.count < 1_000_000 { unsafe kept.append(contentsOf: text) }
    }
}

@_expose(wasm, "quell_handle")
@_cdecl("quell_handle")
public func handle(_ kind: Int32, _ length: Int32) -> Int32 {
    if kind == Int32(AbiKind.check.rawValue) {
        return Door.examine(kind, length) { _, details, _ in
            fail(details.localPart)
            if details.localPart.holds("later", at: 0) { return .notBefore(4_000_000_000_000) }
            return details.localPart.holds("blocked", at: 0) ? .deny : .allow
        }
    }
    return Door.direct(kind, length) { request, context in
        fail(request.body)
        if !request.body.isEmpty { context.suppress(address: request.body, .complaint) }
        return Response(status: 200, contentType: "text/plain", body: [])
    }
}
"""
Faulty = Callable[[str, str, str], Path]


@pytest.fixture(scope="module")
def four(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Three voters and a cache node, each with one worker thread."""
    folder = tmp_path_factory.mktemp("failures") / "dev"
    with Cluster(folder, "--worker-threads", "1", nodes=3, caches=1) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def faulty(tmp_path_factory: pytest.TempPathFactory) -> Faulty:
    """Makes a new version of the faulty function. Its Swift module is compiled once."""
    swift = project(tmp_path_factory.mktemp("swift"), "shop", "", WEBHOOK)
    edit(swift, "function.yaml", "entry: src/index.ts", "sources: Sources")
    # A rule has one page by default, and the module must be able to exhaust its memory.
    edit(swift, "function.yaml", "staged_effects: 1", "staged_effects: 1, memory_pages: 1")
    (swift / "Sources").mkdir()
    (swift / "Sources" / "Entry.swift").write_text(SWIFT)
    fn(None, "build", str(swift))

    def make(language: str, name: str, manifest: str) -> Path:
        folder = project(tmp_path_factory.mktemp("v"), name, SCRIPT, manifest)
        edit(folder, "function.yaml", "1.0.0", folder.parent.name)
        if language == "swift":
            (folder / "module.wasm").write_bytes((swift / ".build" / "shop.wasm").read_bytes())
            edit(folder, "function.yaml", "entry: src/index.ts", "wasm: module.wasm")
        return folder
    return make


def report(node: Node, recipient: str) -> int:
    """Posts an opt-out to the webhook, and returns the status."""
    key = {"Authorization": f"Bearer {node.cluster.api_key}"}
    return call(node.http, "POST", "/f/shop/", recipient, key).status


def outcomes(api: Api, recipients: list[str], stream: str = "marketing") -> list[str]:
    """For each recipient: allow, deny, later (by the rule) or postponed (by a failure)."""
    results = api.check_many(recipients, stream, "news" if stream == "marketing" else "receipts")
    return [one["decision"] if not one.get("not_before")
            else "later" if one["not_before"].startswith("2096") else "postponed"
            for one in results]


def postponed(node: Node, name: str, digest: str) -> float:
    """The counter that pages the operator."""
    return node.metric(
        f'quell_function_postponed_total{{function="{name}",version="{digest[:12]}"}}')


def stays_active(cluster: Cluster, done: dict, failures: int) -> None:
    """Every voter has reported its failures, and none has voted for a rollback."""
    def reports() -> list[dict]:
        row = activation(cluster, done["name"])
        assert row["generation"] == done["generation"], row
        return [one for one in row["reports"] if one["node"] in ("n1", "n2", "n3")]
    eventually(lambda: [one["failed"] >= failures for one in reports()] == [True] * 3, "reports")
    assert not any(one["broken"] for one in reports())


def is_rolled_back(cluster: Cluster, name: str, digest: str) -> None:
    """Waits until the voters have ended a version."""
    eventually(lambda: activation(cluster, name).get("reverted", {}).get("digest") == digest,
               "the automatic rollback")


@languages
@pytest.mark.parametrize("flags", [(), ("--canary", "100")], ids=["active", "canary"])
def test_an_acknowledged_opt_out_is_stored(
        four: Cluster, faulty: Faulty, tmp_path: Path, language: str, flags: tuple) -> None:
    """The previous version, which ignores the event, never answers in place of the new one."""
    deploy(four, project(tmp_path, "shop", IGNORES, WEBHOOK), "--no-compare")
    done = deploy(four, faulty(language, "shop", WEBHOOK + "failure: {policy: last-good}"), *flags,
                  "--no-compare")
    digest = done.get("canary", done["digest"])
    for node, fault in zip(four.nodes, FAULTS, strict=True):
        recipients = [address(fault)] + [address() for _ in range(20)]
        assert [report(node, one) for one in recipients] == [503] + [200] * 20
        assert outcomes(Api(node), recipients[1:]) == ["deny"] * 20
        assert postponed(node, "shop", digest) == 1
    for node in four.nodes[:2] if flags else four.nodes:
        assert [report(node, address(fault)) for fault in FAULTS] == [503] * 3
    if flags:
        is_rolled_back(four, "shop", digest)
    else:
        stays_active(four, done, 4)


def test_use_previous_permits_fallback_and_rollback(
        four: Cluster, faulty: Faulty, tmp_path: Path) -> None:
    """The author declares that the previous version handles the same events."""
    deploy(four, project(tmp_path, "shop", SCRIPT.replace("fail(address);", ""), WEBHOOK),
           "--no-compare")
    done = deploy(four, faulty("js", "shop", WEBHOOK + "failure: {use_previous: true}"),
                  "--no-compare")
    for node in four.nodes:
        recipients = [address(fault) for fault in FAULTS]
        assert [report(node, one) for one in recipients] == [200] * 3
        assert outcomes(Api(node), recipients) == ["deny"] * 3
    is_rolled_back(four, "shop", done["digest"])


@languages
def test_a_failure_postpones_only_its_message(
        four: Cluster, faulty: Faulty, tmp_path: Path, language: str) -> None:
    """An active rule fails on 1% of an audience, then on the retries, and stays active."""
    deploy(four, project(tmp_path, "check", IGNORES), "--no-compare")
    done = deploy(four, faulty(language, "check", "sees: [address]"), "--no-compare")
    cache = four.caches[0]
    eventually(lambda: done["digest"] in [
        one["digest"] for one in admin(four, cache).json()["functions"]]
        and outcomes(Api(cache), [address("blocked"), address()]) == ["deny", "allow"],
        "the cache node serves it", every=0.05)
    audience = [address(word) for fault in FAULTS * 2
                for word in [fault] + ["later", "blocked", "reader"] * 33]
    for node in [*four.nodes, cache]:
        api = Api(node)
        assert outcomes(api, audience) == (["postponed"] + ["later", "deny", "allow"] * 33) * 6
        for retried in audience[::100]:
            assert outcomes(api, [retried]) == ["postponed"]
        assert outcomes(api, [address("blocked"), address()]) == ["deny", "allow"]
        assert postponed(node, "check", done["digest"]) == 12
    stays_active(four, done, 7)
    bad = address("throw")
    failed = Api(four.node).prepare([address(), bad])
    logs = run("logs", "check", "--cluster", four.file)
    assert f"failed for recipient {failed[1]['recipient']}: " in logs
    assert bad.partition("@")[0] not in logs


@languages
@pytest.mark.parametrize("trial", ["canary", "shadow"])
def test_a_failing_canary_or_shadow_of_a_rule_ends(
        four: Cluster, faulty: Faulty, tmp_path: Path, language: str, trial: str) -> None:
    """Until then the active rule decides."""
    deploy(four, project(tmp_path, "check", SCRIPT.replace("fail(local);", ""), "sees: [address]"),
           "--no-compare")
    folder = faulty(language, "check", "sees: [address]\nclasses: [marketing]")
    done = deploy(four, folder, f"--{trial}", "100", "--no-compare")

    def has_ended() -> bool:
        for node in four.nodes:
            for fault in FAULTS:
                found = outcomes(Api(node), [address(fault), address("blocked"), address()])
                assert found == ["allow", "deny", "allow"]
        return "reverted" in activation(four, "check")
    eventually(has_ended, "the end of the trial", every=0.05)
    is_rolled_back(four, "check", done[trial])


def test_a_breaker_spares_other_callers_and_classes(four: Cluster, faulty: Faulty) -> None:
    """Batches on which the rule only loops open the breaker of that key's marketing mail."""
    deploy(four, faulty("js", "check", "sees: [address]"), "--no-compare")
    api = Api(four.node, four.add_key("check"))

    def is_open() -> bool:
        assert set(outcomes(api, [address("loop") for _ in range(100)])) == {"postponed"}
        rows = admin(four, four.node).json()["functions"]
        return next(one for one in rows if one["name"] == "check")["failures"]["breaker_open"] > 0
    eventually(is_open, "the breaker opens", every=0.01)
    assert outcomes(api, [address(), address("blocked")], "transactional") == ["allow", "deny"]
    assert outcomes(Api(four.node), [address(), address("blocked")]) == ["allow", "deny"]


@languages
def test_a_rule_governs_only_its_classes(four: Cluster, faulty: Faulty, language: str) -> None:
    """Also when one RESP command mixes the classes, with and without a failure."""
    deploy(four, faulty(language, "check", "sees: [address]\nclasses: [marketing]"), "--no-compare")
    recipients = [address(word) for word in ("reader", "blocked", *FAULTS)]
    assert outcomes(Api(four.node), recipients, "transactional") == ["allow"] * 5
    keys = [f"allow:{scope}:{one}" for one in recipients
            for scope in ("transactional:receipts", "marketing:news")]
    allowed = [True, True] + [True, False] * 4
    with redis.Redis(*split(four.node.resp), password=four.api_key) as client:
        for count in (5, 10):
            assert [one is not None for one in client.mget(keys[:count])] == allowed[:count]


def test_a_shadow_with_fewer_classes_loosens(four: Cluster, faulty: Faulty) -> None:
    """It would allow mail that the active rule denies, so it cannot be promoted."""
    deploy(four, faulty("js", "check", "sees: [address]"), "--no-compare")
    deploy(four, faulty("js", "check", "sees: [address]\nclasses: [marketing]"), "--shadow", "100")

    def has_loosened() -> bool:
        assert outcomes(Api(four.node), [address("blocked")], "transactional") == ["deny"]
        return any(one["loosened"] for one in activation(four, "check")["reports"])
    eventually(has_loosened, "the comparison")
    assert "the active version denies" in run("promote", "check", "--cluster", four.file, code=1)


def test_a_fixture_outside_the_classes_is_allowed(tmp_path: Path) -> None:
    """`fn test` gives the result that a node would give."""
    folder = project(
        tmp_path, "check", 'export default { check: () => "deny" };', "classes: [transactional]")
    (folder / "fixtures" / "smoke.txt").write_text("deny\n")
    assert "allow, expected deny" in run("test", folder, code=1)


@pytest.mark.parametrize("statement, warning", [
    ("", ""), ("while (calls > 100) {}", "raise `limits.deadline_ms`"),
    ("kept.push(new Uint8Array(100000));", "out of memory")])
def test_the_tools_run_a_full_batch(
        four: Cluster, tmp_path: Path, statement: str, warning: str) -> None:
    """They warn about a rule that passes its fixture and fails on 512 copies of it."""
    folder = project(tmp_path, "check", f"""
        let calls = 0;
        const kept = [];
        export default {{ check() {{ calls++; {statement} return "allow"; }} }};""")
    run("build", folder)
    target = ("--cluster", four.file)
    for words in (("test", folder), ("deploy", folder, "--no-compare", *target),
                  ("deploy", folder / ".build" / "check.qfn", *target)):
        done = quell("fn", *words, "--json", env=CACHE)
        assert done.returncode == 0 and json.loads(done.stdout)["name"] == "check", done
        assert warning in done.stderr and ("batch" in done.stderr) == bool(warning), done
    assert outcomes(Api(four.node), [address() for _ in range(200)]) == ["allow"] * 200


@pytest.mark.parametrize("name, manifest, message", [
    ("check", "classes: []", "classes: is empty"),
    ("check", "# classes:", "`classes: [marketing]`, or `classes: [marketing, transactional]`"),
    ("check", "classes: [news]", "choose among marketing, transactional"),
    ("shop", "classes: [marketing]", "only kind check"),
    ("check", "failure: {use_previous: true}", "only an http function that can suppress"),
    ("shop", WEBHOOK + "failure: {policy: last-good}", "`policy: last-good` has no effect")])
def test_a_key_without_effect_is_reported(
        tmp_path: Path, name: str, manifest: str, message: str) -> None:
    """It is an error, unless earlier releases accepted the manifest."""
    done = quell("fn", "test", project(tmp_path, name, IGNORES, manifest), env=CACHE)
    assert message in done.stderr and (done.returncode == 0) == ("last-good" in manifest), done
