"""`crypto.subtle` and `classifyBounce` under `quell fn test`, which uses a node's host."""

import hashlib
import hmac
import json

from scripts import needs_engine, project, run

pytestmark = needs_engine
OK = 'export default { fetch: () => new Response("ok") };\n'
HASHES = {"SHA-1": "sha1", "SHA-256": "sha256", "SHA-384": "sha384", "SHA-512": "sha512"}
# RFC 4231, section 4: key, data, and the start of HMAC-SHA-256, -384 and -512.
RFC_4231 = [
    (b"\x0b" * 20, b"Hi There", "b0344c61d8db3853", "afd03944d8489562", "87aa7cdea5ef619d"),
    (b"Jefe", b"what do ya want for nothing?",
     "5bdcc146bf60754e", "af45d2e376484031", "164b7a7bfcf819e2"),
    (b"\xaa" * 20, b"\xdd" * 50, "773ea91e36800e46", "88062608d3e6ad8a", "fa73b0089d56a284"),
    (bytes(range(1, 26)), b"\xcd" * 50,
     "82558a389a443c0e", "3e8a69b7783c2585", "b0ba465637458c69"),
    (b"\x0c" * 20, b"Test With Truncation",
     "a3b6167473100ee0", "3abf34c3503b2a23", "415fad6271580a53"),
    (b"\xaa" * 131, b"Test Using Larger Than Block-Size Key - Hash Key First",
     "60e431591ee0b67f", "4ece084485813e90", "80b24263c7c1a3eb"),
    (b"\xaa" * 131, b"This is a test using a larger than block-size key and a larger than "
     b"block-size data. The key needs to be hashed before being used by the HMAC algorithm.",
     "9b09ffa71b942fcb", "6617178e941f020d", "e37b6a775dc87dba")]
PRELUDE = """import { assert, test } from "quell:test";
    const { subtle } = crypto;
    const bytes = (hex) => Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16));
    const key = (raw, hash = "SHA-256", usages = ["sign", "verify"]) =>
      subtle.importKey("raw", raw, { name: "HMAC", hash }, false, usages);
    const same = (buffer, hex) => assert.deepEqual(new Uint8Array(buffer), bytes(hex));
"""


def passed(tmp_path, source):
    """The number of tests in a test file, all of which pass."""
    folder = project(tmp_path, "tested", OK)
    (folder / "src" / "all.test.ts").write_text(source)
    return run("test", folder).count("\tpassed\t") - 1


def test_the_vectors_of_rfc_4231(tmp_path):
    """Python supplies the rest of each value, and those of SHA-1."""
    rows = []
    for key, data, *starts in RFC_4231:
        macs = [hmac.new(key, data, name).hexdigest() for name in HASHES.values()]
        assert [mac[:16] for mac in macs[1:]] == starts
        rows += [[name, key.hex(), data.hex(), mac] for name, mac in zip(HASHES, macs, strict=True)]
    assert passed(tmp_path, PRELUDE + f"for (const row of {json.dumps(rows)})" + """
      test(row[0], async () => {
        const [hash, raw, data, mac] = row;
        const imported = await key(bytes(raw), hash);
        const fits = (hex) => subtle.verify("HMAC", imported, bytes(hex), bytes(data));
        same(await subtle.sign("HMAC", imported, bytes(data)), mac);
        assert.ok(await fits(mac));
        const other = mac.slice(0, -1) + (mac.endsWith("0") ? "1" : "0");
        for (const wrong of [other, mac.slice(0, 32), mac + "00", ""]) {
          assert.ok(!await fits(wrong));
        }
      });""") == 28


def test_digests_keys_and_errors(tmp_path):
    """A view into a buffer, memory that the call has added, and the standard's error names."""
    rows = [[name, *(hashlib.new(own, data).hexdigest() for data in (b"", b"\2\3", bytes(900_000)))]
            for name, own in HASHES.items()]
    assert passed(tmp_path, PRELUDE + f"for (const row of {json.dumps(rows)})" + """
      test(row[0], async () => {
        same(await subtle.digest(row[0], new ArrayBuffer(0)), row[1]);
        const view = new DataView(bytes("01020304").buffer, 1, 2);
        same(await subtle.digest({ name: row[0].toLowerCase() }, view), row[2]);
        same(await subtle.digest(row[0], new Uint8Array(900000)), row[3]);
      });
      const one = bytes("01");
      const jwk = (fields) => subtle.importKey(
        "jwk", { kty: "oct", k: "-_8", ...fields },
        { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
      test("a key is a copy, also from a JWK", async () => {
        const raw = bytes("fbff");
        const imported = await key(raw);
        raw.fill(0);
        assert.deepEqual(
          await subtle.sign("HMAC", imported, one), await subtle.sign("HMAC", await jwk(), one));
        assert.deepEqual(
          imported.algorithm, { name: "HMAC", hash: { name: "SHA-256" }, length: 16 });
      });
      for (const [name, body] of [
        ["NotSupportedError", () => subtle.digest("MD5", one)],
        ["NotSupportedError", () => subtle.importKey("raw", one, "AES-GCM", false, ["sign"])],
        ["TypeError", () => subtle.digest("SHA-256", "text")],
        ["TypeError", () => subtle.verify("HMAC", key(one), one, one)],
        ["DataError", () => key(new TextEncoder().encode(undefined))],
        ["DataError", () => jwk({ alg: "HS512" })],
        ["SyntaxError", () => key(one, "SHA-256", [])],
        ["InvalidAccessError", async () =>
          subtle.sign("HMAC", await key(one, "SHA-1", ["verify"]), one)],
      ]) test(name, async () => assert.equal(await body().catch((error) => error.name), name));
      """) == 13


def test_endless_hashing_is_stopped(tmp_path):
    """The node hashes outside the sandbox, where no deadline interrupts it."""
    folder = project(tmp_path, "endless", """export default { fetch() {
      for (const bytes = new Uint8Array(500000);;) crypto.subtle.digest("SHA-512", bytes);
    } };""")
    assert "deadline" in run("test", folder, code=1)


def test_an_older_script_finds_no_crypto(tmp_path):
    """One that would call `randomUUID` if there were a `crypto` keeps working."""
    folder = project(tmp_path, "older", """export default { fetch: () =>
      new Response(typeof crypto === "undefined" ? "fallback" : crypto.randomUUID()) };""")
    assert "passed" in run("test", folder)


def test_the_bounce_classifier(tmp_path):
    """Each class, and a failed lookup of a host that is not the recipient's domain."""
    lookup = ("Host or domain name not found. Name service error for name=%s type=A: "
              "Host not found")
    rows = [
        ["5.1.1", "550 5.1.1 No such user", "hard", "hard_bounce"],
        [552, "Mailbox full", "soft", "soft_bounce"],
        [None, "554 5.7.1 Client host blocked using Spamhaus", "not_about_recipient", None],
        [None, None, "unknown", "soft_bounce"],
        ["5.4.4", lookup % "example.com", "hard", "hard_bounce"],
        ["5.4.4", lookup % "mx.example.net", "not_about_recipient", None]]
    assert passed(tmp_path, """import { assert, test } from "quell:test";
      import { classifyBounce } from "quell";
      test("text", () => assert.throws(() => classifyBounce("550 No such user"), TypeError));
      """ + f"for (const [status, diagnostic, found, reason] of {json.dumps(rows)})" + """
        test(found, () => assert.deepEqual(
          classifyBounce({ status, diagnostic, address: "ada@example.com" }),
          { class: found, reason }));""") == 7
