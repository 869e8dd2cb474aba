"""A compiler warning stops a build only with QUELL_STRICT. Unsafe code always stops it."""

import os
import shutil
import subprocess

import pytest

from cluster import BINARY, DEADLINE, ROOT
from mailers import write

ENTRY = """{}
@_expose(wasm, "quell_handle") @_cdecl("quell_handle")
public func handle(_ kind: Int32, _ length: Int32) -> Int32 {{ {} }}
"""
WARNING = ENTRY.format('#warning("a new diagnostic")', "0")
UNSAFE = ENTRY.format("", "UnsafePointer<Int32>(bitPattern: Int(length))?.pointee ?? 0")


@pytest.mark.slow
@pytest.mark.parametrize("command", [["Scripts/wasm.sh"], [BINARY, "fn", "build", "Functions/a"]],
                         ids=["make", "fn build"])
@pytest.mark.parametrize("source, strict, builds, said", [
    (WARNING, "", True, "a new diagnostic"), (WARNING, "yes", False, "a new diagnostic"),
    (UNSAFE, "", False, "unsafe")], ids=["warning", "strict", "unsafe"])
def test_build(tmp_path, command, source, strict, builds, said):
    """The kit has one line in each module, so that a build takes seconds."""
    shim = (ROOT / "Functions" / "shim.c").read_text()
    write(tmp_path, {
        "Sources/Suppression/A.swift": "public enum A {}\n", "Sources/shim.c": shim,
        "Sources/FunctionKit/B.swift": "public enum B {}\n", "Functions/shim.c": shim,
        "Functions/a/Sources/Entry.swift": source, "Functions/a/fixtures/a.http": "GET /f/a/\n",
        "Functions/a/function.yaml": 'name: a\nversion: "1"\nkind: http\nlimits:\n'
        "  memory_pages: 1\n  artifact_bytes: 8192\nsmoke:\n  - request: fixtures/a.http\n"})
    shutil.copytree(ROOT / "Scripts", tmp_path / "Scripts")
    done = subprocess.run(
        command, cwd=tmp_path, capture_output=True, text=True, timeout=DEADLINE, check=False,
        env={"PATH": os.environ["PATH"], "QUELL_STRICT": strict, "XDG_CACHE_HOME": str(tmp_path),
             "QUELL_FUNCTION_KIT": str(tmp_path / "Sources")})
    assert (done.returncode == 0) == builds and said in done.stderr, done
