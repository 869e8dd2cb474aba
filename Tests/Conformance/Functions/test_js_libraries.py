"""Handlers that use other people's libraries and tools: hidden errors, and the causes shown."""

import json
import shutil
from datetime import datetime, timedelta, timezone

import pytest

from api import Api, visit
from cluster import address, call, eventually, quell
from fn import get
from scripts import ENGINE, deploy, needs_engine, project, run

pytestmark = [pytest.mark.slow, needs_engine]
OK = 'export default { fetch: () => new Response("ok") };\n'
HOOK = "capabilities: {stage: [suppress]}\nroutes: [{path: /f/hook/*, methods: [POST]}]\n"
TEST = 'import { assert, context, test } from "quell:test";\n'
needs_shipped_esbuild = pytest.mark.skipif(
    not ENGINE.with_name("esbuild").exists(), reason="Scripts/javascript.sh fetched no esbuild")


def write(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
    return folder


def problems(folder, paths):
    """The problem of a fixture for each path, or None."""
    write(folder, {f"fixtures/{path}.http": f"GET {path}\n" for path in paths})
    rows = json.loads(quell("fn", "test", folder, "--json").stdout)["fixtures"]
    found = {row["fixture"]: row["problem"] for row in rows}
    return [found[f"fixtures/{path}.http"] for path in paths]


def test_a_webhook_stores_its_opt_outs_or_fails(fresh, tmp_path):
    """Also when it catches a lack of memory, or leaves the work to `waitUntil`."""
    one = fresh()
    deploy(one, project(tmp_path, "hook", """
        export default { async fetch(request, env, ctx) {
          const batch = await request.json().catch(() => []);
          const job = (async () => {
            for (const { email } of batch) {
              await ctx.suppress({ address: email, reason: "unsubscribe" });
            }
          })();
          job.catch(() => {});
          ctx.waitUntil(job);
          return new Response("ok");
        } };""", HOOK + "limits: {staged_effects: 4, request_bytes: 262144, memory_pages: 32}"))

    def outcome(*others, **members):
        reader = address()
        body = json.dumps([{"email": reader, **members}, *others])
        answer = call(one.node.http, "POST", "/f/hook/", body,
                      {"Authorization": f"Bearer {one.api_key}"})
        return answer.status, Api(one.node).decision(reader)
    assert outcome(padding=[{}] * 50_000) == (503, "allow")
    assert outcome({"email": None}) == (503, "allow")
    assert outcome() == (200, "deny")
    eventually(lambda: "raise `memory_pages`" in run("logs", "hook", "--cluster", one.file), "log")


@pytest.mark.parametrize("name, result", [
    ("check", '"allow"'), ("unsubscribe", 'new Response("ok")')])
def test_a_caught_lack_of_memory_fails_the_call(tmp_path, name, result):
    folder = project(tmp_path, name, f"""
        const handle = () => {{
          try {{ handle.kept = new Uint8Array(5e7); }} catch {{}}
          return {result};
        }};
        export default {{ check: handle, fetch: handle }};""")
    assert "FAILED: out of memory" in run("test", folder, code=1)


def test_wait_until_needs_a_job_that_ends(tmp_path):
    folder = write(project(tmp_path, "jobs", """
        export default { fetch(request, env, { path, waitUntil }) {
          waitUntil({ never: new Promise(() => {}), uncalled: async () => {} }[path]);
          return new Response("ok");
        } };"""), {"fixtures/a.http": "GET never\n", "fixtures/b.http": "GET uncalled\n",
                   "src/a.test.js": TEST + 'test("job", () => context().waitUntil('
                   'Promise.reject(new Error("lost"))));'})
    said = run("test", folder, code=1)
    for words in ("smoke.http\tpassed", "never settles", "not a function", "a.test.js:2: lost"):
        assert words in said


def test_dates_with_an_offset(tmp_path):
    """Python writes each text and knows its time."""
    cases = {}
    for minutes in (-720, -300, -210, 0, 120, 345):
        time = datetime(2027, 1, 4, 11, 19, tzinfo=timezone(timedelta(minutes=minutes)))
        texts = [str(time), str(time).removesuffix(":00"), time.isoformat(" ", "microseconds"),
                 time.isoformat(" ", "minutes"), time.isoformat(), *map(time.strftime, (
                     "%F %T%z", "%F %T %z", "%m/%d/%Y %T%z", "%a, %d %b %Y %T %z",
                     "%a %b %d %T%z %Y", "%a %b %d %Y %T GMT%z"))]
        if not minutes:
            texts += ["2027-01-04 11:19", "11:19-2027-01-04", "11:19-04-Jan-2027",
                      "Jan 4 11:19-2027 UTC", "2027-01-04-11:19:00-UTC"]
        cases |= dict.fromkeys(texts, time.timestamp() * 1000)
    cases["2027-01-04 11:19:00-25:00"] = float("nan")
    folder = write(project(tmp_path, "dates", OK), {"src/a.test.js": TEST + f"""
        for (const [text, time] of Object.entries({json.dumps(cases)})) {{
          test(text, () => assert.deepEqual([Date.parse(text), +new Date(text)], [time, time]));
        }}"""})
    assert run("test", folder).count("\tpassed\t") == 1 + len(cases)


@pytest.fixture(params=["shipped", "system"])
def esbuild(request):
    """The environment for each esbuild. On Debian 12, the system's is 0.17."""
    return {"QUELL_ESBUILD": shutil.which("esbuild")} if request.param == "system" else {}


def test_missing_apis_are_named(tmp_path, esbuild):
    """But not a local name, a text, unused code, a tested feature or a polyfill."""
    folder = write(project(tmp_path, "apis", """\
        import { hour, later } from "@dates/zones";
        globalThis.structuredClone ??= (value) => value;
        globalThis.kept = [hour, later, "é😀 Temporal.Now", (Blob) => new Blob(),
          (a) => a.process.exit() + structuredClone(a) + a.toLocaleString(),
          (a) => a.toLocaleDateString("de-DE"),
          () => globalThis.crypto?.randomUUID(),
          () => new ReadableStream()];
        """ + OK), {"node_modules/@dates/zones/index.js": """export function hour(timeZone) {
          if (typeof Intl === "undefined") return NaN;
          try { return new Intl.DateTimeFormat("en", { timeZone }); } catch { return Intl.a; } }
        export const later = (job) => typeof setImmediate == "function" ? setImmediate(job) : job();
        globalThis.debounce = (job) => setTimeout(job, 1);
        export const unused = () => Buffer.from("");"""})
    done = quell("fn", "test", "--strict", ".", cwd=folder, env=esbuild)
    assert done.returncode == 0 and '`TimeZone` from "quell"' in done.stderr, done
    assert [" ".join(line.split()[:2]) for line in done.stderr.splitlines()] == [
        "./node_modules/@dates/zones/index.js:3: `Intl`",
        "./node_modules/@dates/zones/index.js:5: `setTimeout`",
        "./src/index.ts:5: `toLocaleDateString`",
        "./src/index.ts:6: `crypto.randomUUID`", "./src/index.ts:7: `ReadableStream`"]


@pytest.mark.parametrize("env", [{}, {"QUELL_ESBUILD": "/nonexistent"}], ids=["with", "without"])
def test_a_single_file_is_examined_with_or_without_esbuild(tmp_path, env):
    source = OK + "// Not a Blob.\nconst hour = () => new Intl.DateTimeFormat('a File.');"
    done = quell("fn", "build", project(tmp_path, "one", source, entry="src/a.js"), env=env)
    warning, = done.stderr.splitlines()
    assert done.returncode == 0 and "one/src/a.js:3: `Intl` is not available" in warning


def test_a_failed_fixture_shows_its_log_and_what_differs(tmp_path):
    head = "200 text/plain; charset=utf-8\n"
    folder = write(project(tmp_path, "hook", """
        export default { fetch(request, env, ctx) {
          console.error("in", ctx.path, "\\x1b[2J");
          for (const address of request.method === "POST" ? ["a@example.com", "b@example.com"] : [])
            ctx.suppress({ address, reason: "complaint", stream: "marketing" });
          return new Response("");
        } };""", HOOK + "limits: {staged_effects: 4}"), {
        "fixtures/a.http": "POST first\n", "fixtures/b.http": "GET second\n",
        "fixtures/a.txt": head + "Suppress: complaint marketing a@example.com\n"
        "Suppress: manual * b@example.com\n\n", "fixtures/b.txt": head + "x-id: 7\n\n"})
    said = run("test", folder, code=1)
    assert said.count("fixtures/a.http: error in first") == 1
    assert "in ok" not in said and "\x1b" not in said and "missing `x-id: 7`" in said
    assert ("unexpected `Suppress: complaint marketing b@example.com`; "
            "missing `Suppress: manual * b@example.com`") in said


def test_refused_headers_and_errors_of_packages_are_named(fresh, tmp_path):
    """In tests and in logs. A repeated `nosniff` is sent once."""
    nosniff = {"X-Content-Type-Options": "nosniff"}
    refused = {"server": "mine", "x-content-type-options": "other", "x-name": "Zoë",
               "location": "/", "ada.lovelace": "1", "x-lines": "a\nb"}
    folder = write(project(tmp_path, "named", f"""import {{ need }} from "shape";
        export default {{ fetch(request, env, {{ path }}) {{
          if (path === "package") need(60);
          const value = {json.dumps(refused)}[path];
          return new Response("ok", {{ headers: value ? [[path, value]] : {nosniff} }});
        }} }};"""), {"node_modules/shape/index.js": """export function need(depth) {
          if (depth === 0) throw new RangeError("no field");
          return need(depth - 1) + 1; }"""})
    one = fresh()
    deploy(one, folder)
    deploy(one, project(tmp_path, "unsubscribe", OK.replace('"ok"', f'"ok",{{headers:{nosniff}}}')),
           "--no-compare")
    page = visit(one.node, "GET", Api(one.node).token(address()))
    for answer in (get(one.node, "/f/named/"), page):
        assert answer.text == "ok" and [value for _, value in answer.headers].count("nosniff") == 1

    place = "RangeError at node_modules/shape/index.js:2, called from src/index.ts:3"
    for wanted, problem in zip([*refused, place], problems(folder, [*refused, "package"]),
                               strict=True):
        assert wanted in problem
    for path in ("server", "ada.lovelace", "package"):
        assert get(one.node, f"/f/named/{path}").status >= 500
    logs = run("logs", "named", "--cluster", one.file)
    assert place in logs and "the header `server`" in logs and "lovelace" not in logs
    page = project(tmp_path, "preferences", OK.replace('"ok"', '"ok", { headers: { "x-a": "1" } }'))
    assert "cannot set the header `x-a`" in run("test", page, code=1)


def test_an_oversized_bundle_lists_its_largest_inputs(tmp_path):
    folder = project(tmp_path, "large", 'import "@big/one"; import "./own";' + OK,
                     "limits: {artifact_bytes: 4096}")
    filler = f'globalThis.a += "{"x" * 3000}";'
    write(folder, {"node_modules/@big/one/index.js": 'import "./b.js";' + filler,
                   "node_modules/@big/one/b.js": filler, "src/own.ts": filler})
    said = run("build", folder, code=78)
    assert "are node_modules/@big/one (60" in said and "bytes), src/own.ts (30" in said


@needs_shipped_esbuild
def test_a_new_project_can_use_typescript_5(tmp_path):
    run("new", "greet", "--language", "ts", cwd=tmp_path)
    write(tmp_path / "greet", {"src/one.json": "1", "src/new.test.ts": TEST + """
        import one from "./one.json" with { type: "json" };
        function same<const T>(value: T) { return value; }
        const fixed = (method, { name }) => () => name;
        class A { @fixed get() { return "plain"; } }
        test("syntax", () => {
          const seen = [same(one), new A().get()];
          { using held = { [Symbol.dispose]: () => seen.push("disposed") }; }
          assert.deepEqual(seen, [1, "get", "disposed"]);
        });"""})
    assert "syntax\tpassed" in run("test", tmp_path / "greet")


DECORATED = """let kind = "";
    function seen(_: any, second: any) { kind = typeof second == "string" ? "legacy" : "standard"; }
    class A { @seen get() {} }
    export default { fetch: () => new Response(kind) };"""


@needs_shipped_esbuild
@pytest.mark.parametrize("place", ["tsconfig.json", "../tsconfig.json", "base.json"])
def test_a_decorator_needs_a_choice(tmp_path, place):
    """In the nearest tsconfig.json, or in a file that it extends."""
    folder = project(tmp_path, "chooses", DECORATED)
    assert "src/index.ts: has a decorator" in run("build", folder, code=78)
    if place == "base.json":
        write(folder, {"tsconfig.json": {"extends": "./base.json"}})
    write(folder, {place: {"compilerOptions": {"target": "es2022"}}})
    assert "set `experimentalDecorators`" in run("build", folder, code=78)
    for setting, kind in (True, "legacy"), (False, "standard"):
        write(folder, {place: {"compilerOptions": {"experimentalDecorators": setting}},
                       "fixtures/smoke.txt": f"200 text/plain; charset=utf-8\n\n{kind}"})
        done = quell("fn", "test", folder)
        assert (done.returncode, done.stderr) == (0, ""), done


@needs_shipped_esbuild
def test_shared_code_with_a_decorator_needs_its_own_choice(tmp_path):
    write(tmp_path / "shared", {"index.ts": DECORATED})
    folder = write(project(tmp_path, "uses", 'export { default } from "../../shared";'), {
        "tsconfig.json": {"compilerOptions": {"experimentalDecorators": True}}})
    assert "shared/index.ts: has a decorator" in run("build", folder, code=78)


@needs_shipped_esbuild
def test_the_esbuild_in_path_has_no_effect(tmp_path):
    """Class fields follow `target`. A chosen esbuild that ignores the decorators' kind fails."""
    folder = write(project(tmp_path, "fields", """
        class Base { constructor() { this.field = 1; } }
        class A extends Base { field: number; }
        export default { fetch: () => Response.json([new A().field]) };"""), {
        "tsconfig.json": {"compilerOptions": {"target": "es2020", "experimentalDecorators": True}},
        "fixtures/smoke.txt": "200 application/json\n\n[1]"})
    other = write(tmp_path / "bin", {"esbuild": f"""#!/bin/sh
        [ "$1" = --version ] && echo 0.17.0 || exec {ENGINE.with_name("esbuild")} "$@" """})
    (other / "esbuild").chmod(0o755)
    for path in str(other), "":
        done = quell("fn", "test", folder, env={"PATH": path})
        assert (done.returncode, done.stderr) == (0, ""), done
    write(folder, {"src/index.ts": DECORATED})
    assert "unset QUELL_ESBUILD" in run(
        "build", folder, env={"QUELL_ESBUILD": str(other / "esbuild")}, code=78)


@needs_shipped_esbuild
def test_shared_code_keeps_its_own_tsconfig(tmp_path, esbuild):
    write(tmp_path, {
        "shared/tsconfig.json": {"compilerOptions": {"jsxFactory": "String"}},
        "shared/tag.tsx": "export default <ok/>;"})
    folder = project(
        tmp_path, "uses", 'import tag from "../../shared/tag";' + OK.replace('"ok"', "tag"))
    write(folder, {"fixtures/smoke.txt": "200 text/plain; charset=utf-8\n\nok"})
    done = quell("fn", "test", folder, env=esbuild)
    assert "smoke.txt\tpassed" in done.stdout, done


@needs_shipped_esbuild
def test_shared_code_may_ask_for_legacy_decorators(tmp_path):
    write(tmp_path / "shared", {
        "tsconfig.json": {"compilerOptions": {"experimentalDecorators": True}},
        "index.ts": "function noted() {} class A { @noted get() {} }"})
    folder = write(project(tmp_path, "mixed", 'import "../../shared";' + OK), {
        "tsconfig.json": {"compilerOptions": {"experimentalDecorators": False}}})
    done = quell("fn", "test", folder)
    assert (done.returncode, done.stderr) == (0, ""), done
