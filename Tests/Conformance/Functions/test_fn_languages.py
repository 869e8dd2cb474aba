"""Functions in ordinary Swift, and in C and Rust as Docs/functions/swift.md has them."""

import re
import shlex
import subprocess
from pathlib import Path

import pytest

from cluster import DEADLINE, ROOT, Cluster, eventually, quell
from fn import deploy, edit, fn, greet, greets, manual_example

PAGE = ROOT / "Docs" / "functions" / "swift.md"
WASM = Path("/usr/lib/rustlib/wasm32-unknown-unknown")


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """One node."""
    with Cluster(tmp_path_factory.mktemp("languages") / "dev", "--worker-threads", "1") as cluster:
        yield cluster


def blocks(kind):
    """What the page shows of one kind."""
    return re.findall(rf"^```{kind}\n(.*?)^```$", PAGE.read_text(), re.MULTILINE | re.DOTALL)


@pytest.mark.parametrize("source, compiler", [
    ("hello.c", "clang"), pytest.param("hello.rs", "rustc", marks=pytest.mark.integration)])
def test_the_page_builds(one, tmp_path, source, compiler):
    """The example folder builds with the command that the page prints."""
    [command] = [line[2:] for block in blocks("console") for line in block.splitlines()
                 if line.startswith(f"$ {compiler} ")]
    words = shlex.split(command)
    if compiler == "rustc":
        if not WASM.exists() or not list(WASM.parents[2].glob("bin/wasm-ld-*")):
            pytest.skip("Debian's rustc for wasm is missing; run `make test-integration`")
        words[0] = "/usr/bin/rustc"
    assert source in words
    folder = manual_example("hello", tmp_path)
    edit(folder, "function.yaml", "1.0.0", f"1.0.{len(compiler)}")
    subprocess.run(words, cwd=folder, check=True, timeout=DEADLINE)
    assert "passed" in fn(None, "test", str(folder))
    deploy(one, folder)
    eventually(lambda: greets(one.node, "Hello, Eve!\n", "/f/hello/Eve"), "it serves")
    assert greets(one.node, "Hello, !\n", "/f/hello/")


PLAIN = """let text = String(decoding: request.path, as: UTF8.self)
            let seen: Set<String> = ["Eve", text]
            print("\\(seen.count) seen")
            if text == "Ada", UInt64(body.count) * UInt64(seen.count) == 20 { body.append("?") }
            body.append("!\\n")"""


@pytest.mark.slow
def test_ordinary_swift(one, tmp_path):
    """`print`, `String ==`, `Set`, 64-bit products; what has no room is named."""
    folder = greet(tmp_path)
    edit(folder, "Sources/Greet.swift", 'body.append("!\\n")', PLAIN)
    edit(folder, "fixtures/hello.txt", "Ada!", "Ada?!")
    edit(folder, "function.yaml", "artifact_bytes: 16384", "artifact_bytes: 131072")
    edit(folder, "function.yaml", "failure:", "capabilities: {log: true}\nfailure:")
    assert "limits.memory_pages: is 1 and" in fn(None, "test", str(folder), code=78)
    edit(folder, "function.yaml", "memory_pages: 1", "memory_pages: 2")
    deploy(one, folder)
    eventually(lambda: greets(one.node, "Hello, Ada?!\n"), "it serves")
    assert "note 2 seen" in fn(one, "logs", "greet")


ZERO = """static char in[17408], out[512];
static unsigned table[8];
__attribute__((export_name("quell_abi"))) int abi(void) { return 0x10000; }
__attribute__((export_name("quell_io"))) unsigned *io(void) {
    table[0] = (unsigned)in, table[1] = sizeof in, table[2] = (unsigned)out, table[3] = sizeof out;
    return table;
}
__attribute__((export_name("quell_handle"))) int handle(int kind, int length) {
    return (length - 64) / 32;
}
"""


def test_verdict_zero_and_unlisted_fixtures(one, tmp_path):
    """Byte 0 passes as `deny`. A fixture outside `smoke` fails `fn test` and a deploy."""
    (tmp_path / "fixtures").mkdir()
    for name, text in {
            "zero.c": ZERO, "fixtures/a.http": "GET /v1/check?stream=marketing\n",
            "fixtures/a.txt": "deny\n",
            "function.yaml": "name: check\nversion: 1.0.0\nkind: check\nbuild: {wasm: zero.wasm}\n"
                             "classes: [marketing, transactional]\n"
                             "smoke: [{request: fixtures/a.http, expect: fixtures/a.txt}]\n",
    }.items():
        (tmp_path / name).write_text(text)
    subprocess.run(
        ["clang", "--target=wasm32", "-Os", "-nostdlib", "zero.c", "-o", "zero.wasm",
         "-Wl,--no-entry,-z,stack-size=8192,--initial-memory=65536,--max-memory=65536"],
        cwd=tmp_path, check=True, timeout=DEADLINE)
    assert "passed" in fn(None, "test", str(tmp_path))
    (tmp_path / "fixtures" / "b.http").write_text("GET /v1/check?stream=marketing\n")
    (tmp_path / "fixtures" / "b.txt").write_text("allow\n")
    assert "b.http\tFAILED: deny, expected allow" in fn(None, "test", str(tmp_path), code=1)
    done = quell("fn", "deploy", tmp_path, "--cluster", one.file)
    assert done.returncode == 78 and "b.http: deny, expected allow" in done.stderr, done
    (tmp_path / "fixtures" / "b.txt").write_text("deny\n")
    fn(one, "deploy", str(tmp_path))
    fn(one, "rm", "check")
    (tmp_path / "fixtures" / "a.http").write_text("GET /v1/check?stream=marketing&adress=b\n")
    assert "`adress=b` is not known" in fn(None, "test", str(tmp_path), code=78)
