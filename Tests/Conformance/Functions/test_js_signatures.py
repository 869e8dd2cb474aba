"""Public-key signatures in `crypto.subtle`, and the scripts that wait for format 10."""

import base64
import json
import random
import shutil
import subprocess
import time
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa, utils
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from api import Api
from cluster import DEADLINE, ROOT, address, call
from fn import unpacked
from releases import NEWEST
from scripts import deploy, example, needs_engine, project, run

pytestmark = [pytest.mark.slow, needs_engine]
CASES = ROOT / "Tests" / "Support" / "signature_cases.mjs"
JOSE = Path("/usr/share/nodejs/jose-browser-runtime")
SHA256 = hashes.SHA256()
READS_AUTHORIZATION = """callers: [{proof: function, tenant: demo}]
capabilities: {stage: [suppress]}
headers: [Authorization]"""


def text(content):
    return base64.b64encode(content).decode()


def url_text(number, count):
    return base64.urlsafe_b64encode(number.to_bytes(count, "big")).decode().rstrip("=")


def signer(kind, seeded):
    """A key's algorithm, its raw and JWK forms, its public half, and a function that signs."""
    if kind == "Ed25519":
        key = ed25519.Ed25519PrivateKey.from_private_bytes(seeded.randbytes(32))
        raw = key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
        jwk = {"kty": "OKP", "crv": kind, "x": url_text(int.from_bytes(raw, "big"), 32)}
        return {"name": kind}, raw, jwk, key.public_key(), key.sign
    if kind == "P-256":
        key = ec.derive_private_key(seeded.getrandbits(255), ec.SECP256R1())
        point = key.public_key().public_numbers()
        form = seeded.choice([PublicFormat.UncompressedPoint, PublicFormat.CompressedPoint])
        return (
            {"name": "ECDSA", "namedCurve": kind, "hash": "SHA-256"},
            key.public_key().public_bytes(Encoding.X962, form),
            {"kty": "EC", "crv": kind, "x": url_text(point.x, 32), "y": url_text(point.y, 32)},
            key.public_key(),
            lambda message: b"".join(
                half.to_bytes(32, "big")
                for half in utils.decode_dss_signature(key.sign(message, ec.ECDSA(SHA256)))))
    key = rsa.generate_private_key(65537, kind)
    jwk = {"kty": "RSA", "n": url_text(key.public_key().public_numbers().n, kind // 8), "e": "AQAB"}
    return ({"name": "RSASSA-PKCS1-v1_5", "hash": "SHA-256"}, None, jwk, key.public_key(),
            lambda message: key.sign(message, padding.PKCS1v15(), SHA256))


def cases_of(kind, seeded):
    """For each format: a valid signature, and then four altered signatures or messages."""
    algorithm, raw, jwk, public, sign = signer(kind, seeded)
    spki = public.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    message = seeded.randbytes(seeded.choice([0, 1, 200]))
    good = sign(message)
    flipped = bytearray(good)
    flipped[seeded.randrange(len(good))] ^= 1 << seeded.randrange(8)
    attempts = [[text(signature), text(signed)] for signature, signed in (
        (good, message), (flipped, message), (good, message + b"."), (good[:-1], message),
        (bytes(len(good)), message))]
    keys = {"jwk": jwk, "spki": text(spki)} | ({"raw": text(raw)} if raw else {})
    return [{"format": form, "key": key, "algorithm": algorithm, "attempts": attempts}
            for form, key in keys.items()]


@pytest.fixture(scope="module", name="cases")
def _cases():
    seeded = random.Random(1)
    return [case for kind in ["Ed25519", "P-256"] * 8 + [1024, 2048, 4096]
            for case in cases_of(kind, seeded)]


@pytest.fixture(scope="module", name="ask")
def _ask(cluster, tmp_path_factory):
    deploy(cluster, project(
        tmp_path_factory.mktemp("keys"), "keys", CASES.read_text(),
        "routes: [{path: /f/keys/*, methods: [GET, POST]}]\nlimits: {deadline_ms: 50}",
        "src/index.js"))
    return lambda case: Api(cluster.node).ok("POST", "/f/keys/", case)


def test_only_the_genuine_signature_passes(ask, cases):
    for case in cases:
        assert ask(case)[4:] == [True, False, False, False, False], case


@pytest.mark.integration
def test_node_agrees(ask, cases):
    if not shutil.which("node"):
        pytest.skip("node is missing; run `make test-integration`")
    done = subprocess.run(["node", "--input-type=module", "-e", f"""
        import {{ readFileSync }} from "node:fs";
        import {{ result }} from {json.dumps(str(CASES))};
        const results = await Promise.all(JSON.parse(readFileSync(0)).map(result));
        console.log(JSON.stringify(results));"""],
        input=json.dumps(cases), capture_output=True, text=True, timeout=DEADLINE, check=True)
    assert [ask(case) for case in cases] == json.loads(done.stdout)


def test_unfit_keys_are_refused(ask, cases):
    edwards, curve, long = cases[0], cases[3], cases[-2]
    for case, change, error in [
            (edwards, {"key": edwards["key"] | {"d": "AA"}}, "DataError"),
            (edwards, {"key": curve["key"]}, "DataError"),
            (edwards, {"format": "spki", "key": cases[4]["key"]}, "DataError"),
            (edwards, {"format": "raw", "key": text(bytes(31))}, "DataError"),
            (curve, {"key": curve["key"] | {"use": "enc"}}, "DataError"),
            (curve, {"algorithm": curve["algorithm"] | {"hash": "SHA-1"}}, "NotSupportedError"),
            (long, {"key": long["key"] | {"n": url_text(1 << 511, 64)}}, "DataError"),
            (long, {"key": long["key"] | {"n": url_text(1 << 4096, 513)}}, "DataError"),
            (long, {"format": "spki", "key": cases[-1]["key"][:-8]}, "DataError")]:
        assert ask(case | change) == error, change


@pytest.mark.parametrize("code, level", [
    ('crypto.subtle.importKey("raw", key(), "Ed25519", false, ["verify"])', 2),
    ('crypto.subtle.importKey("raw", key("ECDSA"), { name: "HMAC" }, false, ["verify"])', 1),
    ("Uint8Array.fromHex(key)", 2),
    ("Uint8Array.fromHex ? Uint8Array.fromHex(key) : null", 1),
])
def test_only_a_script_that_uses_something_new_has_level_2(tmp_path, code, level):
    folder = project(tmp_path, "level", f"""
        export default {{ fetch: () => new Response("ok"), unused: (key) => {code} }};""")
    run("build", folder)
    manifest = unpacked(next((folder / ".build").glob("*.qfn")).read_bytes())[0]
    assert f"javascript: {level}\n" in manifest.decode()


def test_what_is_new_waits_for_finalize(fresh, tmp_path):
    """The previous release could not load such a version."""
    cluster = fresh(release=NEWEST - 1)
    cluster.node.stop()
    cluster.node.run()
    plain = 'export default { fetch: () => new Response("ok"), unused: (key) => %s };'
    deploy(cluster, project(tmp_path, "old", plain % 'crypto.subtle.digest("SHA-1", key)'))
    folders = [project(tmp_path, f"new{at}", plain % code, manifest) for at, (code, manifest) in
               enumerate([
                   ('crypto.subtle.importKey("raw", key, "Ed25519", false, [])', ""),
                   ("Uint8Array.fromHex(key)", ""),
                   ("key", READS_AUTHORIZATION),
               ])]
    for folder in folders:
        assert "finalize" in run("deploy", folder, "--cluster", cluster.file, code=64)
    cluster.finalize()
    for folder in folders:
        deploy(cluster, folder)


def test_a_function_reads_authorization_without_quell_keys(cluster, tmp_path):
    deploy(cluster, project(tmp_path, "echo", """export default {
      fetch: (request) => Response.json(request.headers.get("authorization")) };""",
                            READS_AUTHORIZATION))

    def seen(value):
        return call(cluster.node.http, "GET", "/f/echo/", None, {"Authorization": value}).json()
    for key in (cluster.api_key, cluster.admin_key, "qr_" + "a" * 43, "qs_" + "a" * 91):
        for value in (f"Bearer {key}", key, f"Token a.b.c, key=\"{key}\"", f"Bearer my-{key}-1",
                      "Basic " + text(f"user:{key}".encode()),
                      "basic " + text(f"{key}:".encode()).rstrip("=")):
            assert seen(value) is None, value
    for value in ("Basic " + text(b"user:word"), "Bearer qk_short", f"Bearer a.b.qk_{'a' * 83}"):
        assert seen(value) == value


def test_the_example_stores_only_a_genuine_complaint(cluster, tmp_path):
    _, _, jwk, _, sign = signer("Ed25519", random.Random(2))
    deploy(cluster, example(tmp_path, "jwt-webhook"), "--var", f"PUBLIC_KEY={jwk['x']}",
           "--var", "ISSUER=provider.example", "--var", "AUDIENCE=demo")
    api = Api(cluster.node)
    for audience, answer in (("demo", (200, "deny")), ("other", (401, "allow"))):
        claims = {"iss": "provider.example", "aud": audience, "exp": time.time() + DEADLINE}
        signed = b"e30." + base64.urlsafe_b64encode(json.dumps(claims).encode()).rstrip(b"=")
        token = signed + b"." + base64.urlsafe_b64encode(sign(signed)).rstrip(b"=")
        reader = address()
        status = Api(cluster.node, token.decode()).send(
            "POST", "/f/jwt-webhook/", {"type": "complaint", "email": reader}).status
        assert (status, api.decision(reader)) == answer


@pytest.mark.integration
def test_jose_verifies_tokens_within_the_default_limits(cluster, tmp_path):
    if not JOSE.exists():
        pytest.skip("node-jose-browser-runtime is missing; run `make test-integration`")
    folder = project(tmp_path, "jose", """
        import { jwtVerify } from "./jose/jwt/verify.js";
        import { importJWK } from "./jose/key/import.js";
        export default { async fetch(request) {
          if (!request.body) return new Response("ok");
          const { jwk, alg, token } = await request.json();
          return Response.json(await jwtVerify(token, await importJWK(jwk, alg))
            .then(({ payload }) => payload, (error) => error.code));
        } };""", "routes: [{path: /f/jose/*, methods: [GET, POST]}]")
    shutil.copytree(JOSE, folder / "src" / "jose")
    deploy(cluster, folder)
    for kind, name in (("Ed25519", "EdDSA"), ("P-256", "ES256"), (2048, "RS256")):
        _, _, jwk, _, sign = signer(kind, random.Random(3))
        signed = base64.urlsafe_b64encode(b'{"alg":"%b"}' % name.encode()).rstrip(b"=") + b".e30"
        for message, answer in ((signed, {}), (b"", "ERR_JWS_SIGNATURE_VERIFICATION_FAILED")):
            token = signed + b"." + base64.urlsafe_b64encode(sign(message)).rstrip(b"=")
            body = {"jwk": jwk, "alg": name, "token": token.decode()}
            assert Api(cluster.node).ok("POST", "/f/jose/", body) == answer
