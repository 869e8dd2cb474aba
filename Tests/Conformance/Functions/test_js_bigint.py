"""The corrections of QuickJS's BigInt, and deployed scripts whose results a correction changes."""

import json
import shutil
import subprocess

import pytest

from bare_engine import Script, body_of, request
from cluster import BINARY, DEADLINE, ROOT, Cluster, eventually, quell
from fn import get
from scripts import ENGINE, needs_engine, project

pytestmark = needs_engine
CASES = ROOT / "Tests" / "Support" / "bigint_cases.mjs"


@pytest.mark.slow
@pytest.mark.integration
def test_bigint_agrees_with_node():
    if not shutil.which("node"):
        pytest.skip("node is missing; run `make test-integration`")
    expected = subprocess.run(["node", "--input-type=module", "-e", f"""
        import {{ results }} from {json.dumps(str(CASES))};
        for (let seed = 0; seed < 50; seed++) console.log(results(seed));"""],
        capture_output=True, timeout=DEADLINE, check=True).stdout.splitlines()
    script = Script(CASES.read_text(), response_bytes=524_288)
    found = [line for seed in range(50)
             for line in body_of(script.call(request({2: b"%d" % seed}))).splitlines()]
    assert len(found) == 5000
    assert [pair for pair in zip(found, expected, strict=True) if pair[0] != pair[1]][:3] == []


@pytest.mark.slow
def test_a_deployed_script_outlives_a_change_of_the_engine(tmp_path):
    """Also on a node that must fetch it. The earlier engine words one error differently."""
    earlier = shutil.copy(BINARY, tmp_path)
    (tmp_path / "wasmtime").symlink_to(ROOT / ".build" / "wasmtime")
    (tmp_path / "javascript").mkdir()
    for name in ("quell.d.ts", "esbuild"):
        shutil.copy(ENGINE.with_name(name), tmp_path / "javascript")
    (tmp_path / "javascript" / ENGINE.name).write_bytes(
        ENGINE.read_bytes().replace(b"not a redirect status", b"NOT A REDIRECT STATUS"))
    assert quell("function-child", "precompile", earlier, program=earlier).returncode == 0
    folder = project(tmp_path, "words", """export default { fetch() {
      try { Response.redirect("/", 200); } catch (error) { return new Response(error.message); }
    } };""")
    manifest = folder / "function.yaml"
    manifest.write_text(manifest.read_text().replace(".http}", ".http, expect: fixtures/ok.txt}"))
    (folder / "fixtures" / "ok.txt").write_text(
        "200 text/plain; charset=utf-8\n\nNOT A REDIRECT STATUS")
    cluster = Cluster(tmp_path / "dev", caches=1)
    try:
        cluster.start(program=earlier)
        done = quell("fn", "deploy", folder, "--cluster", cluster.file, program=earlier)
        assert done.returncode == 0, done
        for node in (cluster.node, *cluster.caches):
            node.stop()
            if node is not cluster.node:
                shutil.rmtree(node.data / "functions")
            node.run(command=[str(BINARY), *node.command[1:]])
            eventually(lambda node=node: get(node, "/f/words/").text == "not a redirect status",
                       f"{node.name} serves it")
        eventually(lambda: "words on n1 is active, but its fixture fixtures/smoke.http fails"
                   in quell("doctor", "--cluster", cluster.file).stdout, "the finding")
        done = quell("fn", "deploy", folder, "--cluster", cluster.file)
        assert done.returncode != 0 and "NOT A REDIRECT STATUS" in done.stdout + done.stderr
    finally:
        cluster.stop()
