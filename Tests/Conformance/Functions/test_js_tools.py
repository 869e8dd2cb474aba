"""`quell fn new`, `build` and `test` for TypeScript and JavaScript. No test here needs a node."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from api import FORM, Api, visit
from cluster import BINARY, DEADLINE, ROOT, quell
from conda import from_conda
from fn import CACHE, edit
from scripts import example, line_of, needs_engine, project, run

pytestmark = needs_engine
NO_TOOLS = {"PATH": "/nonexistent", "QUELL_ESBUILD": "/nonexistent"}
LIBRARY = ROOT / ".build" / "wasmtime" / "wasmtime" / "linux-x86_64" / "_libwasmtime.so"
CASES = Path(__file__).with_name("web-cases.js")
OK = 'export default { fetch: () => new Response("ok") };\n'


@pytest.mark.parametrize("name", ["greet", "check", "unsubscribe", "preferences"])
def test_a_new_function_passes_its_tests(tmp_path, name):
    """Each template, with its fixtures and its test file."""
    run("new", name, "--language", "ts", cwd=tmp_path)
    rows = json.loads(run("test", name, "--json", cwd=tmp_path))["fixtures"]
    assert [row["passed"] for row in rows] == [True] * (3 if name == "check" else 2), rows
    assert rows[-1]["fixture"].startswith("src/index.test.ts: ")


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.parametrize("language", ["ts", "js"])
def test_the_templates_are_well_typed(tmp_path, language):
    """With the tsconfig.json and quell.d.ts that `fn new` writes."""
    tsc = from_conda("lib/node_modules/typescript/bin/tsc")
    for name in ("greet", "check", "unsubscribe"):
        run("new", name, "--language", language, cwd=tmp_path)
        done = subprocess.run(
            [tsc, "-p", name], cwd=tmp_path, capture_output=True, text=True, timeout=DEADLINE,
            check=False)
        assert done.returncode == 0, done.stdout


def test_what_each_language_needs(tmp_path):
    """One .js file needs no tool. The errors for the others say what to do."""
    for language in ("js", "ts", "swift"):
        run("new", language, "--language", language, cwd=tmp_path, env=NO_TOOLS)
    assert "passed" in run("test", "js", cwd=tmp_path, env=NO_TOOLS)
    assert "unset QUELL_ESBUILD" in run("test", "ts", cwd=tmp_path, env=NO_TOOLS, code=78)
    assert "--language ts" in run("test", "swift", cwd=tmp_path, env=NO_TOOLS, code=78)
    (tmp_path / "js" / "src" / "word.js").write_text('export default "Hello";\n')
    edit(tmp_path / "js", "src/index.js", "/** @type", 'import word from "./word.js";\n/** @type')
    edit(tmp_path / "js", "src/index.js", "`Hello", "`${word}")
    assert "needs esbuild" in run("test", "js", cwd=tmp_path, env=NO_TOOLS, code=78)
    assert "passed" in run("test", "js", cwd=tmp_path)
    assert "does not exist in ts" in run(
        "new", "x", "--like", "cap", "--language", "ts", cwd=tmp_path, code=64)


def test_a_check_has_the_web_classes_that_it_names(tmp_path):
    """Each global of a page is there for a check too; a check that names none is smaller."""
    def peak(name, condition):
        (tmp_path / name).mkdir()
        run("new", "check", "--language", "ts", cwd=tmp_path / name)
        edit(tmp_path / name / "check", "src/index.ts", "export default",
             f'if (!({condition})) throw new Error("missing");\nexport default')
        return float(re.search(r"peak ([\d.]+) of", run("test", "check", cwd=tmp_path / name))[1])

    library = (ROOT / "Runtime/JavaScriptEngine/library/library.ts").read_text()
    names = re.findall(r"\w+", re.search(r"assign\(globalThis, \{(.*?)\}", library, re.S)[1])
    assert "URL" in names
    plain = peak("plain", "console.log")
    for name in names:
        assert peak(name, f'typeof {name} === "function"') > plain + 64


def test_a_build_without_the_engine_says_so(tmp_path):
    """The program alone, away from .build/javascript."""
    folder = project(tmp_path, "plain", OK)
    program = tmp_path / "a" / "b" / "bin" / "quell"
    program.parent.mkdir(parents=True)
    shutil.copy(BINARY, program)
    done = subprocess.run(
        [program, "fn", "test", folder], capture_output=True, text=True, timeout=DEADLINE,
        check=False, env={"PATH": os.environ["PATH"], "QUELL_WASM_ENGINE": str(LIBRARY)})
    program.unlink()
    assert done.returncode == 78 and "has no JavaScript engine" in done.stderr, done


@pytest.mark.parametrize("entry, source, said", [
    ("src/index.ts", "// one\nconst a: number = ;\n", "src/index.ts:2"),
    ("src/index.js", "\ufeff// one\r\n\r\nconst a = ;\r\n", "SyntaxError at src/index.js:3"),
    ("src/index.ts", "type A = 1;\n\nJSON.parse('{');\n" + OK, "SyntaxError at src/index.ts:3"),
    ("src/index.ts", "for (;;) {}\n" + OK, "top level of the script failed"),
    ("src/index.ts", "await new Promise(() => {});\n" + OK, "never settles"),
    ("src/index.ts", "globalThis.a = 'x'.repeat(5e6);\n" + OK, "raise `memory_pages`"),
    ("src/index.ts", "export default { check() {} };\n", "has no fetch"),
    ("src/index.ts", "import 'node:fs';\n" + OK, "src/index.ts:1"),
    ("src/index.ts", "import 'quell:test';\n" + OK, 'cannot import "quell:test"'),
], ids=["syntax", "syntax-js", "throws", "loops", "waits", "large", "export", "node", "test"])
def test_a_broken_script_is_refused_at_build_time(tmp_path, entry, source, said):
    """No artifact is written."""
    folder = project(tmp_path, "broken", source, entry=entry)
    assert said in run("build", folder, code=78)
    assert not list(folder.glob(".build/*.qfn"))


def test_an_oversized_bundle_names_file_and_line(tmp_path):
    """The manifest's line, and the source line at which the bundle passes the limit."""
    folder = project(tmp_path, "large", f"\n\nglobalThis.a = '{'x' * 5000}';\n{OK}",
                     "limits: {artifact_bytes: 4096}")
    said = run("build", folder, code=78)
    assert "function.yaml:6: limits.artifact_bytes" in said and "src/index.ts:3" in said, said


def test_the_digest_does_not_depend_on_the_folder(tmp_path):
    """Nor on where the command is typed."""
    (tmp_path / "deep" / "er").mkdir(parents=True)
    near, far = example(tmp_path, "survey"), example(tmp_path / "deep" / "er", "survey")
    assert json.loads(run("build", ".", "--json", cwd=near))["digest"] == json.loads(
        run("build", far, "--json"))["digest"]


def test_every_fixture_and_test_file_runs(tmp_path):
    """Also those that `smoke` does not list. A failure names the line."""
    folder = project(tmp_path, "many", OK)
    for number in range(20):
        (folder / "fixtures" / f"{number}.http").write_text("GET x\n")
    (folder / "fixtures" / "7.txt").write_text("200 text/plain; charset=utf-8\n\nother")
    (folder / "src" / "empty.test.ts").write_text("export {};\n")
    (folder / "src" / "sums.test.ts").write_text("""import { assert, test } from "quell:test";
        let count: number = 0;
        test("counts", () => assert.equal(++count, 1));
        test("starts afresh", () => assert.equal(++count, 1));
        test("fails later", async () => {
          await null;
          assert.deepEqual({ a: [1] }, { a: [2] });
        });""")
    rows = json.loads(run("test", folder, "--json", code=1))["fixtures"]
    failed = {row["fixture"]: row["problem"] for row in rows if not row["passed"]}
    assert len(rows) == 25 and len(failed) == 3, rows
    assert 'body "ok", expected "other"' in failed["fixtures/7.http"]
    assert "defines no test" in failed["src/empty.test.ts"]
    assert failed["src/sums.test.ts: fails later"] == (
        'AssertionError at src/sums.test.ts:7: {"a":[1]}, expected {"a":[2]}')


def test_byte_order_marks_are_ignored(tmp_path):
    """In an imported text file, a request and an expected answer."""
    folder = project(tmp_path, "check", """import list from "./list.txt";
        export default { check: () => list.startsWith("a.example") ? "deny" : "allow" };""")
    for path, text in (("src/list.txt", "a.example\r\nb.example\r\n"), ("fixtures/a.txt", "deny\n"),
                       ("fixtures/a.http", "GET /v1/check?stream=marketing\n")):
        (folder / path).write_text(text, encoding="utf-8-sig")
    assert "fixtures/a.http\tpassed" in run("test", folder)


def test_mistakes_in_a_project_are_named(tmp_path):
    """An answer that `smoke` does not name, a misspelled parameter, and no `build`."""
    folder = project(tmp_path, "check", 'export default { check: () => "allow" };')
    (folder / "fixtures" / "smoke.txt").write_text("deny\n")
    assert "against smoke.txt\tFAILED: allow, expected deny" in run("test", folder, code=1)
    (folder / "fixtures" / "smoke.http").write_text("GET /v1/check?stream=a&adress=b\n")
    assert "`adress=b` is not known" in run("test", folder, code=78)
    edit(folder, "function.yaml", "build: {entry: src/index.ts}\n", "")
    assert "add `build: {entry: src/index.ts}`" in run("test", folder, code=78)


def test_an_unexpected_request_is_shown(tmp_path):
    """With its method and path."""
    folder = example(tmp_path, "crm")
    (folder / "fixtures" / "opt-out.txt").write_text("skip\n")
    assert re.search(r"1 requests, expected 0: `[A-Z]+ /", run("test", folder, code=1))


def test_a_form_without_the_capability_is_reported(tmp_path, fresh):
    """By the deploy, and once in the function's log."""
    one = fresh()
    folder = project(tmp_path, "unsubscribe", """export default {
        fetch: () => new Response('<input name="quell-form">') };""")
    done = quell("fn", "deploy", folder, "--no-compare", "--cluster", one.file, env=CACHE)
    assert done.returncode == 0 and "{forms: true}" in done.stderr, done
    token = Api(one.node).token("ada@example.com")
    for _ in range(2):
        assert visit(one.node, "POST", token, "quell-form=s&why=x", FORM).status == 409
    assert run("logs", "unsubscribe", "--cluster", one.file).count("a form was refused") == 1


@pytest.mark.parametrize("verdict, said", [
    ("undefined", "check must return"), ("true", "check must return"),
    ('"Allow"', "check must return"), ("({ atMost: 3, notBefore: 2e12 })", "check must return"),
    ("({ atMost: 65 })", "from 0 to 64"), ("({ notBefore: 1.8e9 })", "Unix milliseconds"),
    ("({ deny: true, notBefore: 2e12 })", "name of a reason"),
    ("message.address.domain", "add `sees: [address]`"), ("({ atMost: 3 })", "state:")])
def test_an_unclear_verdict_is_an_error(tmp_path, verdict, said):
    """It is never read as an allow."""
    folder = project(tmp_path, "check", f"export default {{ check: (message) => {verdict} }};")
    assert said in run("test", folder, code=1)


@pytest.mark.parametrize("name, statement, said", [
    ("hook", '[1].forEach(async () => { await null; throw new Error("late"); })', "ts:1: late"),
    ("hook", 'ctx.suppress({ address: "a@example.com", reason: "manual", at: 1.8e9 })',
     "Unix milliseconds"),
    ("unsubscribe", 'ctx.link.attachFeedback("why")', "forms: true")],
    ids=["rejection", "seconds", "feedback"])
def test_lost_work_fails_the_call(tmp_path, name, statement, said):
    """The error names the cause."""
    folder = project(tmp_path, name, f"export default {{ fetch(request, env, ctx) {{ {statement};"
                     ' return new Response("ok"); } };')
    if name == "unsubscribe":
        (folder / "fixtures" / "smoke.http").write_text("POST /u/TOKEN\n\nconfirm=1")
    assert said in run("test", folder, code=1)


def test_an_exception_names_the_imported_file(tmp_path):
    """Through the line table, past types and comments that the bundle lacks."""
    folder = project(tmp_path, "lines", """
        import { pick } from "./pick";
        export default { fetch: () => new Response(pick(null)) };""")
    (folder / "src" / "pick.ts").write_text(
        "// A comment.\ninterface Box {\n  text: string;\n}\n\nexport function pick(box: Box) {\n"
        "  return [\n    1,\n    box.text,\n  ].join();\n}\n")
    assert "TypeError at src/pick.ts:9: cannot read property" in run("test", folder, code=1)
    folder = project(tmp_path, "zone", """
        import { TimeZone } from "quell";
        export default { fetch: () => new Response(new TimeZone("Mars/Olympus").name) };""")
    assert f"RangeError at {line_of(folder, 'Mars')}" in run("test", folder, code=1)


def test_the_web_api(tmp_path):
    """The cases in web-cases.js, whose expected values the next test confirms with Node."""
    folder = project(tmp_path, "web", OK)
    shutil.copy(CASES, folder / "src")
    (folder / "src" / "web.test.ts").write_text("""import { assert, test } from "quell:test";
        import { html } from "quell";
        import "./web-cases.js";
        for (const [body, expected] of globalThis.cases) {
          test(JSON.stringify(expected), async () => assert.deepEqual(await body(), expected));
        }
        test("html", () => assert.equal(
          String(html`<a b="${`"'<&>`}">${["<", html`<i>`, null, false, 0]}${html.raw("<b>")}`),
          '<a b="&quot;&#39;&lt;&amp;&gt;">&lt;<i>0<b>'));
        test("error classes", () => {
          assert.throws(() => null.a, TypeError);
          assert.throws(() => assert.throws(() => null.a, RangeError), /not a RangeError/);
        });
        test("a rejection that is handled later", async () => {
          const early = Promise.reject(new Error());
          await null;
          try { await early; } catch {}
          await Promise.allSettled([Promise.reject(1), (async () => { throw 2; })()]);
        });
        test("Intl", () => assert.throws(
          () => new Date().toLocaleString("de", { timeZone: "Asia/Tokyo" }), /TimeZone/));""")
    assert run("test", folder).count("\tpassed\t") > 35


@pytest.mark.integration
def test_node_agrees_with_the_cases():
    """Node implements the same standards."""
    if not shutil.which("node"):
        pytest.skip("node is missing; run `make test-integration`")
    done = subprocess.run(["node", "-e", f"""require({json.dumps(str(CASES))});
        (async () => {{ for (const [body, expected] of cases)
          require("assert").deepStrictEqual(await body(), expected); }})()"""],
                          capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("manifest, body", [
    ("sees: [address]", """
        const { address } = message({ address: " <Zoë+X@Bücher.Example.> " });
        assert.deepEqual(address, { local: "zoë+x", domain: "xn--bcher-kva.example" });
        assert.equal(message({ address: "a@faß.de" }).address.domain, "xn--fa-hia.de");
        assert.equal(message({ address: "ada@" }).address.local, "ada");
        assert.throws(() => message({ tag: "may" }).tag, /add `tag` to `sees`/);
        assert.throws(() => message().attributes, /add `attributes` to `sees`/);"""),
    ("sees: [tenant, attributes]", """
        assert.throws(() => message({ address: "a@example.com" }).address, /sees: .address./);
        const { tenant, attributes } = message({ attributes: { country: "DE", plan: "" } });
        assert.deepEqual([tenant, attributes], ["demo", { country: "DE" }]);
        assert.equal(attributes.constructor, undefined);""")], ids=["address", "context"])
def test_a_test_message_is_what_a_node_passes(tmp_path, manifest, body):
    """Also at the top level of a test file."""
    folder = project(tmp_path, "check", 'export default { check: () => "allow" };', manifest)
    (folder / "src" / "index.test.js").write_text(
        f'import {{ assert, message, test }} from "quell:test";\n'
        f'function body() {{ {body} }}\nbody();\ntest("message", body);')
    done, is_invalid = quell("fn", "test", folder, "--no-strict", env=CACHE), "ada@" in body
    assert quell("fn", "test", folder, env=CACHE).returncode == is_invalid
    assert done.returncode == 0 and done.stdout.count("\tpassed\t") == 2, done
    assert ('no rule for "ada@"' in done.stderr) == is_invalid


def test_warm_calls_keep_memory_flat(tmp_path):
    """Each call leaves a cycle behind, which only the collector frees. About 10,000 fit."""
    calls = 2_000_000 if os.environ.get("QUELL_LIVE") == "full" else 120_000
    folder = project(tmp_path, "check", """
        const table = new Set(Array.from({ length: 3000 }, (_, at) => `domain-${at}.example`));
        export default { check(message) {
          const cycle = { text: message.recipient + Math.random() };
          cycle.self = cycle;
          return table.has(cycle.text) ? "deny" : "allow";
        } };""", "isolation: warm\nlimits: {deadline_ms: 50}")
    run("build", folder)
    done = subprocess.run(
        [BINARY, "function-child", "script-cost", LIBRARY, "wide", folder / ".build" / "check.qfn",
         Path(CACHE["XDG_CACHE_HOME"]) / "quell" / "code", "warm", str(calls)],
        capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert done.returncode == 0, done.stderr
    early, late = map(int, done.stdout.split()[1:])
    print(f"{calls:,} warm calls: {early:,} resident bytes after a tenth, {late:,} at the end")
    assert 0 < late < early + 2**20
