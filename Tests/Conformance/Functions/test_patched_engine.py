"""An operator can run a patched wasmtime library by giving its path and its SHA-256."""

import hashlib
import json
import os
import shutil
from datetime import datetime

import pytest

from clock import clock_at
from cluster import ROOT, eventually, quell
from fn import get, shipped_module
from scripts import deploy, needs_engine, project
from wasm_modules import running_modules


def test_a_patched_library_needs_its_hash_and_compiles_again(tmp_path):
    shipped, = (ROOT / ".build" / "wasmtime").glob("wasmtime/linux-*/_libwasmtime.so")
    patched = tmp_path / "libwasmtime.so"
    patched.write_bytes(shipped.read_bytes() + b"patched")
    digest = hashlib.sha256(patched.read_bytes()).hexdigest()
    path, pin = {"QUELL_WASM_ENGINE": str(patched)}, {"QUELL_WASM_ENGINE_SHA256": digest.upper()}
    with running_modules(tmp_path) as deployed:
        before = set(deployed.node.data.rglob("*.code"))
        for incomplete in (path, pin):
            assert deployed.replace(env=incomplete).engine() is None
            assert "QUELL_WASM_ENGINE_SHA256" in deployed.function("check")["error"]
        assert digest[:12] in deployed.replace(env=path | pin).engine()
        assert deployed.function("unsubscribe")["source"] != "built-in"
        deployed.opts_out()
        assert len(set(deployed.node.data.rglob("*.code")) - before) == len(before) > 0


def test_commands_remember_a_verified_library_and_nodes_do_not(tmp_path):
    shipped, = (ROOT / ".build" / "wasmtime").glob("wasmtime/linux-*/_libwasmtime.so")
    library, note = tmp_path / "libwasmtime.so", tmp_path / "quell" / "verified-engine"
    shutil.copy(shipped, library)
    note.parent.mkdir()
    env = {"QUELL_WASM_ENGINE": str(library), "XDG_CACHE_HOME": str(tmp_path)}
    folder = shipped_module("check", tmp_path)

    def is_accepted(**variables):
        done = quell("fn", "test", folder, env=env | variables)
        assert done.returncode == 0 or "(its SHA-256 is" in done.stderr, done
        return done.returncode == 0

    assert is_accepted() and not is_accepted(QUELL_WASM_ENGINE_SHA256="0" * 64)
    digest = note.read_text().split()[0]
    # The last byte is in the section headers, which the loader ignores. Size and time stay.
    before = library.stat()
    with library.open("r+b") as file:
        file.seek(-1, os.SEEK_END)
        file.write(b"x")
    os.utime(library, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert not is_accepted()

    # A forged note shows who reads it: only a command, and only if no other user can write it.
    now = library.stat()
    seconds, nanoseconds = divmod(now.st_ctime_ns, 10**9)
    note.write_text(f"{digest} {now.st_dev}:{now.st_ino}:{now.st_size}:{seconds}.{nanoseconds}")
    assert is_accepted()
    with running_modules(tmp_path) as deployed:
        assert deployed.replace(env=env).engine() is None
    note.chmod(0o666)
    assert not is_accepted()


@pytest.mark.slow
@needs_engine
@pytest.mark.integration
def test_the_long_term_line_runs_and_doctor_knows_each_end_of_support(tmp_path):
    library, = (ROOT / ".build" / "wasmtime-lts").glob("wasmtime/linux-*/_libwasmtime.so")
    env = {"QUELL_WASM_ENGINE": str(library),
           "QUELL_WASM_ENGINE_SHA256": hashlib.sha256(library.read_bytes()).hexdigest()}

    def notes(day):
        clock = clock_at(datetime.fromisoformat(f"{day}T12:00+00:00").timestamp(), tmp_path)
        done = quell("doctor", "--json", "--cluster", deployed.cluster.file, env=clock)
        return [(one["kind"], one["text"].split(" has ")[0])
                for one in json.loads(done.stdout)["findings"]
                if one["cause"] == "engine_unsupported"]

    with running_modules(tmp_path) as deployed:
        deploy(deployed.cluster, project(tmp_path, "loops", """
            export default { fetch(request, env, { path }) {
              while (path === "forever");
              return new Response("ok");
            } };"""))
        assert (notes("2027-01-20"), notes("2027-01-21")) == ([], [("note", "wasmtime 51 on n1")])
        assert "(48.0.0)" in deployed.replace(env=env).engine()
        assert deployed.function("unsubscribe")["source"] != "built-in"
        deployed.opts_out()
        eventually(lambda: get(deployed.node, "/f/loops/").text == "ok", "the script runs")
        assert get(deployed.node, "/f/loops/forever").status >= 500
        assert deployed.function("loops")["failures"]["deadline"] == 1
        assert (notes("2028-08-20"), notes("2028-08-21")) == ([], [("note", "wasmtime 48 on n1")])
