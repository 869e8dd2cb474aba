"""The JavaScript engine answers as that of the previous release.

`make release-check` runs this file with that engine's path in QUELL_RELEASED_ENGINE. The seed is
new in each run; QUELL_SEEDS=FIRST:COUNT repeats one.
"""

import os
import random
import struct

import pytest

from bare_engine import ENGINE, FORWARD, HTTP, LINK, ROOT, Script, body_of, pairs, request
from engine_memory import BODIES, CASES, fits, fitting_bodies, most

RELEASED = os.environ.get("QUELL_RELEASED_ENGINE")
FIRST, COUNT = map(
    int, os.environ.get("QUELL_SEEDS", f"{random.randrange(1 << 30)}:40").split(":"))
SOURCE = (ROOT / "Tests" / "Support" / "engine_cases.mjs").read_text()
# What this release has added to a message, because it verifies more algorithms.
ADDED_WORDS = b", or a public key's that the bundle names"
pytestmark = pytest.mark.skipif(not RELEASED, reason="run `make release-check PARTS=engine`")


def engines(kind=HTTP, **limits):
    """The released engine, this one, and this one without the reset."""
    return [Script(SOURCE, engine, kind, is_warm=is_warm, **limits)
            for engine, is_warm in ((RELEASED, False), (ENGINE, False), (ENGINE, True))]


def random_fields(group, seed, kind):
    """What a node may send, with invalid UTF-8 wherever a caller chooses the bytes."""
    pick = random.Random(seed).choice

    def text():
        return pick([b"", b"a", b"a=1&b", "é😀".encode(), b"de\xff", b"\xc3", b"x" * 200])

    def some(names):
        return pairs(*((pick(names), text()) for _ in range(pick([0, 1, 3, 40]))))

    fields = {1: bytes([pick(range(1, 6))]), 15: b"/f/a/", 2: f"{group}-{seed}".encode(),
              3: text(), 4: text(), 5: text(), 11: text(),
              13: some([b"x-a", b"x-b", b"content-type", b"accept-language"]),
              14: some([b"KEY", b"__proto__", b"0", b"OTHER"])}
    if kind == LINK:
        fields |= {6: bytes([pick(range(12))]), 7: pick([b"", bytes(range(32)), bytes(range(32))]),
                   8: text(), 9: text(), 10: text(), 11: pick([b"", b"stopped"]),
                   12: struct.pack("<IH4s", 7, 4, b"news") * pick([0, 1, 2]),
                   16: pick([b"", b"\1\3\2\0ab"]), 17: pick([b"", b"\1s\1t\4news"])}
    if kind == FORWARD:
        fields[3] = b'{"seed": %d}' % seed
    return fields


@pytest.mark.parametrize("group", [
    "json", "lists", "bytes", "urls", "queries", "headers", "responses", "btoa", "atob", "hashes",
    "assigned", "replaced", "globals"])
def test_values(group):
    scripts = engines(response_bytes=524_288)
    for seed in range(FIRST, FIRST + COUNT):
        asked = request({2: f"/{group}-{seed}".encode()})
        old, new, warm = (body_of(script.call(asked)).replace(ADDED_WORDS, b"").splitlines()
                          for script in scripts)
        assert new == old == warm, f"QUELL_SEEDS={seed}:1"
        assert any(b"Error: " not in line for line in old), "every case throws"


@pytest.mark.parametrize("group,kind", [
    ("requests", HTTP), ("results", HTTP), ("suppressions", HTTP), ("pages", LINK),
    ("bodies", HTTP), ("rejections", HTTP), ("deliveries", FORWARD)])
def test_answers(group, kind):
    """The whole response or the whole report of the exception, and the log."""
    scripts, answered = engines(kind), 0
    for seed in range(50 * FIRST, 50 * (FIRST + COUNT)):
        asked = request(random_fields(group, seed, kind), kind, is_rehearsal=seed % 10 == 0)
        old, new, warm = ((script.call(asked), script.lines) for script in scripts)
        assert new == old == warm, f"QUELL_SEEDS={seed // 50}:1"
        answered += isinstance(old[0], bytes)
    assert answered > 5 * COUNT


def test_recursion_goes_as_deep():
    source = """export default { fetch() {
      let depth = 0;
      try { (function down() { depth++; down(); })(); } catch { return new Response(depth); }
    } };"""
    old, new = (int(body_of(Script(source, one).call(request({})))) for one in (RELEASED, ENGINE))
    assert new >= old


@pytest.mark.parametrize("name", CASES)
def test_what_fitted_still_fits(name):
    """CI relies on the figure in CASES, which another libc may change a little."""
    fitted = most(RELEASED, name)
    assert fits(ENGINE, name, fitted)
    assert CASES[name][2] == pytest.approx(fitted, rel=0.03)


@pytest.mark.parametrize("name", BODIES)
def test_large_bodies_still_fit(name):
    """Near the limit a body could fit although a smaller one did not, so this tries many sizes."""
    known = BODIES[name][3]
    sizes = known + random.Random(FIRST).sample(range(known[0] // 2, known[-1] * 5 // 4), COUNT)
    fitted = fitting_bodies(RELEASED, name, sizes)
    assert fitted
    assert fitting_bodies(ENGINE, name, fitted) == fitted, f"QUELL_SEEDS={FIRST}:{COUNT}"
