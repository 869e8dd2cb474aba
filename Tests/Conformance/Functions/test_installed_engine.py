"""The JavaScript engine is compiled at install time, and only trusted machine code is loaded."""

import os
import shutil

import pytest

from cluster import BINARY, ROOT, quell
from scripts import ENGINE, needs_engine, project

pytestmark = needs_engine


@pytest.mark.slow
def test_only_intact_and_protected_code_is_used(tmp_path):
    program = shutil.copy(BINARY, tmp_path)
    (tmp_path / "wasmtime").symlink_to(ROOT / ".build" / "wasmtime")
    (tmp_path / "javascript").mkdir()
    for name in ("engine.wasm", "quell.d.ts", "esbuild"):
        shutil.copy(ENGINE.with_name(name), tmp_path / "javascript")
    rule = project(tmp_path, "check", 'export default { check: () => "allow" };')
    code, cache = tmp_path / "javascript" / "engine.code", tmp_path / "cache"

    def compiles():
        shutil.rmtree(cache, ignore_errors=True)
        done = quell("fn", "test", rule, env={"XDG_CACHE_HOME": str(cache)}, program=program)
        assert done.returncode == 0, done
        return any(cache.rglob("*.code"))

    assert quell("function-child", "precompile", program, program=program).returncode == 0
    assert not compiles()
    code.chmod(0o666)
    assert compiles()
    code.chmod(0o644)
    if os.geteuid() == 0:
        os.chown(code, 12345, -1)
        assert compiles()
        os.chown(code, 0, -1)
    damaged = bytearray(code.read_bytes())
    damaged[len(damaged) // 2] ^= 1
    code.write_bytes(damaged)
    assert compiles()
    os.unlink(program)
