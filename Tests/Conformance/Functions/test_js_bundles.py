"""What the bundler makes of a project: its size, its imports, and positions in errors."""

import base64
import json

import pytest

from scripts import needs_engine, project, run

pytestmark = needs_engine
OK = 'export default { fetch: () => new Response("ok") };\n'


def passes(folder, imports, *pairs):
    """Runs a test file in which each expression must equal its value."""
    (folder / "src" / "a.test.ts").write_text(
        f'import {{ assert, test }} from "quell:test";\n{imports}\n' + "".join(
            f"test('{at}', async () => assert.equal({expression}, {json.dumps(value)}));\n"
            for at, (expression, value) in enumerate(pairs)))
    assert run("test", folder).count("\tpassed\t") == 1 + len(pairs)


def test_a_bundle_fits_once_it_is_minified(tmp_path):
    """The line table included; and an error at its far end still names its line."""
    steps = "".join(f"""
        (theRunningTotalSoFar: number, theStepToTakeNext: number): number => {{
          const theTotalAfterThisStep = theRunningTotalSoFar + theStepToTakeNext * {at};
          return theTotalAfterThisStep % (theStepToTakeNext + theTotalAfterThisStep);
        }},""" for at in range(400))
    source = f"const steps = [{steps}\n];\n" + (
        "export default { fetch: (request) => new Response(\n"
        "  steps.length + request.missing.name) };\n")
    assert len(source) > 100_000
    folder = project(tmp_path, "small", source, "limits: {artifact_bytes: 25000}")
    assert "TypeError at src/index.ts:1604: cannot read" in run("test", folder, code=1)


@pytest.mark.parametrize("statement", [
    "env.missing.name;", "env.missing();", "throw new TypeError(text);", "new env.Missing();",
    "for (const one of env.missing) text += one;", "text += env.missing[text];",
    "text += 1n + text.length;", "env.missing.name = text;"])
def test_an_error_names_its_line_among_neighbours(tmp_path, statement):
    """After characters that esbuild and the engine count differently."""
    folder = project(tmp_path, "near", f"""import {{ html }} from "quell";
        export default {{ fetch(request, env) {{
          let text = String(html`é{"😀" * 60}`);
          text = text.trim();
          {statement}
          text = text.trim();
          return new Response(text.trim());
        }} }};""")
    assert "TypeError at src/index.ts:5:" in run("test", folder, code=1)


def test_functions_and_classes_keep_their_names(tmp_path):
    """A script may decide by them."""
    passes(project(tmp_path, "names", OK),
           "class HardBounce extends Error {}\nfunction first() {}\nconst second = () => {};",
           ("new HardBounce().constructor.name", "HardBounce"),
           ("first.name + second.name", "firstsecond"))


def test_packages_are_bundled_for_a_browser(tmp_path):
    """The field as a path and as a table, and the conditions of `exports`."""
    folder = project(tmp_path, "packages", OK)
    for name, fields in {
            "path": {"main": "node.js", "browser": "web.js"},
            "table": {"main": "main.js", "browser": {"./node.js": "./web.js", "fs": False}},
            "exported": {"exports": {"browser": "./web.js", "default": "./node.js"}},
            "worker": {"exports": {"worker": "./web.js", "browser": "./node.js"}}}.items():
        package = folder / "node_modules" / name
        package.mkdir(parents=True)
        (package / "package.json").write_text(json.dumps(fields))
        (package / "main.js").write_text('require("fs"); module.exports = require("./node.js");')
        (package / "node.js").write_text('module.exports = require("node:os").type();')
        (package / "web.js").write_text('module.exports = "web " + process.env.NODE_ENV;')
    names = [package.name for package in (folder / "node_modules").iterdir()]
    passes(folder, "".join(f'import {name} from "{name}";' for name in names),
           *((name, "web production") for name in names))


def test_styles_and_images_are_imported(tmp_path):
    """An image's URL has no character that would end an attribute or a `url()`."""
    folder = project(tmp_path, "files", OK)
    svg = b'<svg xmlns="http://www.w3.org/2000/svg"><path fill="#fff" d=\'M0 0\'/></svg>'
    png, css = b"\x89PNG\r\n\x1a\n" + bytes(range(256)), 'a > b::after { content: "é" }\n'
    for name, content in (("a.svg", svg), ("b.svg", svg), ("c.svg", svg), ("a.png", png),
                          ("a.css", css.encode("utf-8-sig"))):
        (folder / "src" / name).write_bytes(content)
    url = "data:image/svg+xml;base64," + base64.b64encode(svg).decode()
    passes(folder,
           'import svg from "./a.svg"; import png from "./a.png"; import css from "./a.css";',
           ("svg", url), ('(await import("./b.svg")).default', url), ('require("./c.svg")', url),
           ("png", "data:image/png;base64," + base64.b64encode(png).decode()), ("css", css))
