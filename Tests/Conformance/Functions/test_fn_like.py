"""Functions that begin as one of those that Quell comes with, and fixtures that people write."""

import json

import pytest

from cluster import DEADLINE, quell
from fn import edit, fn, greet, shipped


@pytest.mark.parametrize("model", [
    "cap", *(pytest.param(name, marks=pytest.mark.slow)
             for name in ("webhook", "preferences", "unsubscribe"))])
def test_what_quell_comes_with(tmp_path, model):
    """`fn new --like` writes a folder that passes its own test, whatever it is called."""
    made = quell("fn", "new", "ours", "--like", model, cwd=str(tmp_path))
    assert made.returncode == 0, made
    told = fn(None, "test", str(tmp_path / "ours"))
    assert f"\n{'ours' if model in ('cap', 'webhook') else model}: " in told, told
    assert "passed" in told and "FAILED" not in told, told


@pytest.mark.slow
def test_a_module_within_its_limit_in_an_earlier_release_builds(tmp_path):
    """The webhook is smaller when it is linked with the kit's objects, as in 0.5.0."""
    folder = shipped("webhook", tmp_path)
    usual = json.loads(fn(None, "build", folder, "--json"))["wasm_bytes"]
    edit(folder, "function.yaml", "artifact_bytes: 131072", f"artifact_bytes: {usual - 1}")
    tested = fn(None, "test", folder, "--json", timeout=3 * DEADLINE)  # It compiles the kit again.
    assert json.loads(tested)["wasm_bytes"] < usual
    too_large = greet(tmp_path)
    edit(too_large, "function.yaml", "artifact_bytes: 16384", "artifact_bytes: 4096")
    assert "limits.artifact_bytes: is 4096" in fn(None, "build", too_large, code=78)


@pytest.mark.slow
def test_rules_for_messages_are_tried(tmp_path):
    """A fixture asks at a time of its own, and says in words what is to be answered."""
    assert quell("fn", "new", "check", cwd=str(tmp_path)).returncode == 0
    folder = tmp_path / "check"
    edit(folder, "Sources/Entry.swift", "Door.decide(kind, length) { item, now in Check.decide("
         "item, nowMillis: now) }", """Door.permit(kind, length) { item, now in
            guard item.streamClass == .marketing else { return .allow }
            let quiet = QuietHours(from: 21 * 60, to: 8 * 60, in: Zone("Europe/Berlin"))
            if let end = quiet.end(at: now) { return .notBefore(end) }
            return .deny
        }""")
    edit(folder, "function.yaml", "artifact_bytes: 8192", "artifact_bytes: 16384")
    edit(folder, "function.yaml", "fixtures/marketing.http", "fixtures/late.http\n"
         "    expect: fixtures/late.txt")
    question = folder / "fixtures" / "late.http"
    answer = folder / "fixtures" / "late.txt"
    question.write_text("GET /v1/check?stream=marketing\nDate: 2026-12-22T22:30:00Z\n")
    answer.write_text("not before 2026-12-23T07:00:00Z\n")
    assert "passed" in fn(None, "test", str(folder))
    question.write_text("GET /v1/check?stream=transactional\n")
    told = fn(None, "test", str(folder), code=1)
    assert "allow, expected not before 2026-12-23T07:00:00Z" in told, told
    answer.write_text("perhaps\n")
    assert "`perhaps` is not a decision" in fn(None, "test", str(folder), code=78)
