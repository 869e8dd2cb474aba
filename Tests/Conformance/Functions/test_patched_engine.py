"""An operator can run a patched wasmtime library by giving its path and its SHA-256."""

import hashlib

from cluster import ROOT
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
