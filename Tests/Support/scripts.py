"""What the tests of JavaScript functions share: projects, and commands that need no compiler."""

import json
import os
import textwrap

import pytest

from cluster import ROOT, quell
from fn import CACHE

ENGINE = ROOT / ".build" / "javascript" / "engine.wasm"
needs_engine = pytest.mark.skipif(
    not ENGINE.exists() and not os.environ.get("QUELL_REQUIRE_JAVASCRIPT"),
    reason="this build has no JavaScript engine; Scripts/javascript.sh says why")
FIXTURES = {"check": "GET /v1/check?stream=marketing\n", "http": "GET ok\n",
            "unsubscribe": "GET /u/TOKEN\n", "preferences": "GET /u/TOKEN\n"}


def run(*arguments, code=0, cwd="/", env=None):
    """`quell fn ...`; its standard output, or all of its output if it is to fail."""
    done = quell("fn", *arguments, cwd=str(cwd), env={**CACHE, **(env or {})})
    assert done.returncode == code, (arguments, done.returncode, done.stdout, done.stderr)
    return done.stdout if code == 0 else done.stderr + done.stdout


def deploy(cluster, folder, *flags):
    """`fn deploy --json`, decoded."""
    return json.loads(run("deploy", folder, "--json", "--cluster", cluster.file, *flags))


def project(parent, name, source, manifest="", entry="src/index.ts"):
    """A function of one file, with one smoke request."""
    kind = name if name in FIXTURES else "http"
    if kind == "check" and "classes:" not in manifest:
        manifest += "\nclasses: [marketing, transactional]"
    folder = parent / name
    for part in ("src", "fixtures"):
        (folder / part).mkdir(parents=True, exist_ok=True)
    (folder / entry).write_text(textwrap.dedent(source))
    (folder / "fixtures" / "smoke.http").write_text(FIXTURES[kind])
    (folder / "function.yaml").write_text(
        f"name: {name}\nversion: 1.0.0\nkind: {kind}\nbuild: {{entry: {entry}}}\n"
        f"smoke: [{{request: fixtures/smoke.http}}]\n{manifest}\n")
    return folder


def example(parent, name):
    """A copy of an example, made as the manual says."""
    run("new", name, "--like", name, cwd=parent)
    return parent / name


def line_of(folder, text):
    """`src/index.ts:N` for the line that contains a text."""
    lines = (folder / "src" / "index.ts").read_text().splitlines()
    return f"src/index.ts:{next(at for at, line in enumerate(lines, 1) if text in line)}"
