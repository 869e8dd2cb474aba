"""Fuzzes the parsers that the JavaScript engine has in C, each against an independent reference.

    engine_fuzz.py SECONDS

libFuzzer cannot see into the sandbox, so inputs are random changes of the seeds below. The seed of
those changes is printed, and can be set in QUELL_FUZZ_SEED.
"""

import base64
import json
import os
import random
import re
import struct
import sys
import time

from bare_engine import Script, body_of, request

# Each target returns what the parser made, and for some what the library makes without it.
SOURCE = """
const shown = (value) => JSON.stringify(value, (_, part) =>
  typeof part === "number" ? (Object.is(part, -0) ? "-0" : `#${part}`) : part);
async function attempt(make) {
  try { return shown(await make()); } catch (error) { return error.name; }
}
const text = (bytes) => new TextDecoder().decode(bytes);
const latin1 = (bytes) => String.fromCharCode(...bytes);
const targets = {
  // The bytes after the body would complete it if the parser read them.
  json: (bytes) => ['"}]', "0", "e"].map((after) => () => {
    const response = new Response(latin1(bytes).replace(/[^]/g, " ") + after);
    response.body.set(bytes);
    response.body = response.body.subarray(0, bytes.length);
    return response.json();
  }).concat(() => JSON.parse(text(bytes))),
  longJSON: (bytes) => [() => new Response(bytes).json(), () => JSON.parse(text(bytes))],
  // A base, or a query of this length, is never given to C.
  url: (bytes) => [undefined, "x:/"].map((base) => () => new URL(`https://${text(bytes)}`, base)),
  query: (bytes) => [0, 2049].map(
    (n) => () => [...new URLSearchParams(text(bytes) + "&".repeat(n))]),
  atob: (bytes) => [() => atob(latin1(bytes))],
  btoa: (bytes) => [() => btoa(latin1(bytes))],
};
export default { async fetch(request, env, ctx) {
  const bytes = await request.bytes(), results = [];
  if (ctx.path === "status") {
    ctx.suppress({ address: "a@example.com", reason: "manual", bounceStatus: latin1(bytes) });
    ctx.refused = 1;
  }
  for (const make of targets[ctx.path]?.(bytes) ?? []) results.push(await attempt(make));
  return Response.json(results);
} };
"""
EVENT = (r'{"email":"zoë@example.com","at":1700000000,"ok":true,"x":[null,false,-0,1.5e-3],'
         r'"text":"a\n\"b\" \ud83d\ude00 😀","0":{"email":{},"__proto__":[]}}').encode()
WIDE = json.dumps({f"k{n}": {"k1": n} if n % 9 == 0 else n for n in range(70)}).encode()
JSON_PIECES = [*(bytes([byte]) for byte in b'{}[],:"\\ \t\n\r\0\x0b019.eE+-tfnu/\x7f\xc3\xa9\xff'),
               b"null", b'"a":', b"\\u00", b"\xef\xbb\xbf", b"\xed\xa0\x80", b"9007199254740993"]
URL_PIECES = [*(bytes([byte]) for byte in range(128)), b"/.", b"/..", b"%2e", b"%C3", b"%a9",
              b"%00", b"%ED%A0%80", b"%F0%9F%98%80", "é".encode(),
              *[b"/", b"?", b"&", b"=", b"%"] * 8]
BYTES = [bytes([byte]) for byte in range(256)]
# The seeds of each target, and the pieces to insert into them.
TARGETS = {
    "json": ([EVENT, b"[%s, %s]" % (EVENT, EVENT), b"-12", b'"abcdefghijklmnop"', b"true", b"[]",
              b"[" * 64 + b"1" + b"]" * 64, b'{"a":1,"a":2}', b"[123456789012345,0]"], JSON_PIECES),
    "longJSON": ([b"[%s]" % b",".join([one] * (34_000 // len(one))) for one in (EVENT, WIDE)],
                 JSON_PIECES),
    "url": ([b"quell.invalid/f/hook/a.b?x=1&y=%20", b"a/", b"a-1.example/?"], URL_PIECES),
    "query": ([b"a=1&b=%C3%A9+c&&d", b"=", b"x=" + b"y" * 2044], URL_PIECES),
    "atob": ([b"", b"QQ==", b"QUI=", b"+/+/", base64.b64encode(bytes(range(256)) * 6 + b"a")],
             BYTES + [b"=", b" ", b"A", b"z9"] * 64),
    "btoa": ([b"", b"a", bytes(range(256)) * 3], BYTES),
    "status": ([b"5.1.10", b"4.7.100", b"550", b" 5.0.0 "], [b".", b"0", b"4", b"5", b"8", b"x"]),
}


def changed(chance, seed, pieces):
    """A seed with up to three insertions, replacements, deletions or cuts."""
    for _ in range(chance.randrange(4)):
        at = chance.randint(0, len(seed))
        piece = chance.choice(pieces) if chance.random() < 0.8 else b""
        seed = seed[:at] + piece + seed[at + chance.choice([0, 0, 0, 1, 1, 1, 4, len(seed)]):]
    return seed


def expected_atob(given):
    digits = re.sub(rb"[\t\n\f\r ]", b"", given)
    digits = re.sub(rb"==?\Z", b"", digits) if len(digits) % 4 == 0 else digits
    if len(digits) % 4 == 1 or re.search(rb"[^A-Za-z0-9+/]", digits):
        return None
    return base64.b64decode(digits + b"==").decode("latin-1")


def expected_status(given):
    parts = re.fullmatch(rb"([45])(?:\.([0-7])\.(\d{1,3})|\d\d)", given.strip())
    return int((parts[1] + parts[2] + parts[3].zfill(3) if parts[2] else parts[0]) if parts else 0)


def check(script, target, given):
    """Fails if the parser and its reference differ; returns whether they accept the input."""
    response = script.call(request({2: target.encode(), 3: given}))
    results = json.loads(body_of(response))
    if target == "status":
        found, wanted = struct.unpack("<H", response[-2:])[0], expected_status(given)
    elif target in ("atob", "btoa"):
        found = None if results == ["InvalidCharacterError"] else json.loads(results[0])
        wanted = expected_atob(given) if target == "atob" else base64.b64encode(given).decode()
    else:
        found, wanted = set(results), {results[-1]}
    assert found == wanted, f"{target} of {given!r}"
    return bool(found) and not any(result.endswith("Error") for result in results)


def fuzz(target, seed, count):
    """Tries `count` inputs, or a twentieth as many long ones; returns the accepted share."""
    chance, (seeds, pieces) = random.Random(seed), TARGETS[target]
    script = Script(SOURCE, request_bytes=65_536, response_bytes=524_288, is_warm=True)
    count //= 20 if target == "longJSON" else 1
    inputs = (changed(chance, chance.choice(seeds), pieces) for _ in range(count))
    return sum(check(script, target, given) for given in inputs) / count


def main(seconds):
    first = seed = int(os.environ.get("QUELL_FUZZ_SEED", random.randrange(1 << 32)))
    print(f"fuzz: scripts  seed {seed}", flush=True)
    end = time.monotonic() + seconds
    while seed == first or time.monotonic() < end:
        for target in TARGETS:
            fuzz(target, seed, 1_000)
        seed += 1
    print(f"fuzz: scripts  {(seed - first) * 1_000} inputs for each of 6 parsers  0 findings")


if __name__ == "__main__":
    main(float(sys.argv[1]))
