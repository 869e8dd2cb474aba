"""Functions that verify their own callers (`proof: function`), and the examples built on that."""

import base64
import hashlib
import hmac
import json
import re
import shutil
import time
import urllib.parse
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from api import FORM, Api
from cluster import ROOT, Cluster, address, call, eventually, quell
from fn import CACHE, admin, edit, fn, seed
from scripts import deploy, example, needs_engine, project, run

pytestmark = [pytest.mark.slow, needs_engine]
SECRET = "the key of the previous system"
JOSE = Path("/usr/share/nodejs/jose-browser-runtime")
STAGES = "capabilities: {stage: [suppress]}\nlimits: {staged_effects: 1, deadline_ms: 50}\n"
OPEN = """export default { fetch(request, env, ctx) {
  if (ctx.path === "throw") throw new Error("malformed");
  if (ctx.path.includes("@")) ctx.suppress({ address: ctx.path, reason: "manual" });
  return new Response(env.WORD ?? "none");
} };"""


def verifies(tenant):
    """The manifest of a function that suppresses for this tenant."""
    return f"{STAGES}callers: [{{proof: function, tenant: {tenant}}}]\n"


def command(cluster, *words):
    """The JSON output of a command."""
    done = quell(*words, "--cluster", cluster.file, "--json")
    assert done.returncode == 0, done
    return json.loads(done.stdout)


def set_secret(cluster, name, value, tenant="demo"):
    """Stores a tenant's secret."""
    body = {"tenant": tenant, "name": name, "value": value}
    assert admin(cluster, cluster.node, "POST", "/v1/secrets", body).status == 200


@pytest.fixture(scope="module")
def two(tmp_path_factory):
    """A voter and a cache node, with the tenants demo and acme."""
    folder = tmp_path_factory.mktemp("callers") / "dev"
    with Cluster(folder, "--worker-threads", "1", caches=1) as cluster:
        command(cluster, "tenant", "add", "acme")
        for prefix in ("/unsubscribe", "/optout"):
            command(cluster, "fn", "prefix", "add", prefix)
        for name in ("OLD_LINK_KEY", "STRIPE_WEBHOOK_SECRET"):
            set_secret(cluster, name, SECRET)
        yield cluster


def send(node, method, path, body=None, **headers):
    """A request without an API key, unless a header has one."""
    return call(node.http, method, path, body,
                {name.replace("_", "-"): value for name, value in headers.items()})


def click(node, path):
    """A mailbox provider's one-click request."""
    return send(node, "POST", path, "List-Unsubscribe=One-Click", Content_Type=FORM)


def base64url(data):
    """Without padding."""
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def jwt(person, secret=SECRET, algorithm="HS256", **claims):
    """A token for an address."""
    signed = ".".join(base64url(json.dumps(part).encode())
                      for part in ({"alg": algorithm}, {"email": person, **claims}))
    signature = hmac.digest(secret.encode(), signed.encode(), "sha256")
    return f"{signed}.{'' if algorithm == 'none' else base64url(signature)}"


def hmac_link(person, secret=SECRET):
    """A link of the example `old-links`."""
    signature = hmac.new(secret.encode(), person.encode(), "sha256").hexdigest()
    return f"/unsubscribe?e={urllib.parse.quote(person, safe='@+')}&s={signature}"


def jwt_link(person, secret=SECRET):
    """An expired link of the example `jwt-links`."""
    return "/optout/" + jwt(person, secret, exp=1)


@pytest.mark.parametrize("name, link", [("old-links", hmac_link), ("jwt-links", jwt_link)])
def test_old_links(two, tmp_path, name, link):
    """The page changes nothing, its button and one-click unsubscribe, and a forgery does not."""
    deploy(two, example(tmp_path, name))
    api = Api(two.node)
    for node in (two.node, two.caches[0]):
        reader, clicker, victim = "a+" + address(), address(), address()
        eventually(lambda node=node, reader=reader: send(node, "GET", link(reader)).status == 200,
                   "the node serves the page")
        assert reader in send(node, "GET", link(reader)).text
        assert send(node, "HEAD", link(reader)).status == 200
        assert api.decision(reader) == "allow"
        for forged in (link(victim, "another key"), link(victim, ""), link(victim)[:-2],
                       "/optout/" + jwt(victim, algorithm="none"), f"/unsubscribe?e={victim}"):
            assert click(node, forged).status == 404
        pressed, clicked = send(node, "POST", link(reader), ""), click(node, link(clicker))
        for answer in (pressed, clicked):
            assert answer.status == 200 and "You are unsubscribed." in answer.text, answer
        assert [api.decision(one) for one in (reader, clicker, victim)] == ["deny", "deny", "allow"]


def test_an_old_token_with_the_length_of_a_quell_token(two, tmp_path):
    """It reaches the function, while Quell's own links still work below the prefix."""
    deploy(two, example(tmp_path, "jwt-links"))
    api = Api(two.node)
    people = [f"{'x' * count}@short.example" for count in range(10, 28)]
    assert {86, 87, 88} & {len(jwt(one).rsplit(".", 1)[0].replace(".", "")) for one in people}
    for person in people:
        assert click(two.node, "/optout/" + jwt(person)).status == 200
        assert api.decision(person) == "deny"
    reader = address()
    assert click(two.node, "/optout/" + api.token(reader)).status == 200
    assert api.decision(reader) == "deny"


def test_the_guide_names_a_function_of_the_example():
    """The guide names the part that a user must change."""
    text = (ROOT / "Docs" / "functions" / "verify-callers.md").read_text()
    [name] = re.findall(r"change the function `(\w+)`", text)
    assert f"function {name}(" in (ROOT / "Functions/examples/old-links/src/index.ts").read_text()


@pytest.mark.integration
def test_jose_verifies_a_token(two, tmp_path):
    """Debian's package, unchanged."""
    if not JOSE.exists():
        pytest.skip("node-jose-browser-runtime is missing; run `make test-integration`")
    folder = project(tmp_path, "jose", """
        import { jwtVerify } from "./jose/jwt/verify.js";
        export default { async fetch(request, env, ctx) {
          const key = new TextEncoder().encode(env.OLD_LINK_KEY);
          try {
            const { payload } = await jwtVerify(ctx.path, key, { algorithms: ["HS256"] });
            ctx.suppress({ address: payload.email, reason: "unsubscribe" });
            return new Response("done");
          } catch (error) { return new Response(error.code, { status: 404 }); }
        } };""", verifies("demo") + "secrets: [OLD_LINK_KEY]")
    shutil.copytree(JOSE, folder / "src" / "jose")
    deploy(two, folder)
    api, reader, victim = Api(two.node), address(), address()
    assert click(two.node, "/f/jose/" + jwt(reader)).text == "done"
    assert click(two.node, "/f/jose/" + jwt(victim, "other")).text \
        == "ERR_JWS_SIGNATURE_VERIFICATION_FAILED"
    assert (api.decision(reader), api.decision(victim)) == ("deny", "allow")


def test_a_webhook_signed_as_stripe_signs(two, tmp_path):
    """With a large body and two signatures; not with an old or a wrong one."""
    deploy(two, example(tmp_path, "stripe"))

    def post(person, secrets, age=0):
        now = int(time.time()) - age
        body = json.dumps({"type": "customer.deleted", "created": now, "note": "é" * 15_000,
                           "data": {"object": {"email": person}}})
        header = f"t={now}" + "".join(
            ",v1=" + hmac.new(key.encode(), f"{now}.{body}".encode(), "sha256").hexdigest()
            for key in secrets)
        status = send(two.node, "POST", "/f/stripe/", body, Stripe_Signature=header).status
        return status, Api(two.node).decision(person)
    assert post(address(), ["retired", SECRET]) == (200, "deny")
    assert post(address(), [SECRET], age=3_600) == (401, "allow")
    assert post(address(), ["other"]) == (401, "allow")
    assert post(address(), []) == (401, "allow")


def test_ses_events_through_eventbridge(two, tmp_path):
    """The reply decides about a bounce. An unknown event gets a status that is retried."""
    run("new", "ses", "--like", "ses-events", cwd=tmp_path)
    deploy(two, tmp_path / "ses")
    api = Api(two.node)

    def post(detail):
        person = address()
        body = json.dumps({"time": time.strftime("%FT%TZ", time.gmtime()), "detail": {
            "mail": {"destination": ["PERSON"]}, **detail}}).replace("PERSON", person)
        status = send(two.node, "POST", "/f/ses/", body, X_Quell_Key=two.api_key,
                      User_Agent="Amazon/EventBridge/ApiDestinations").status
        return status, api.check(person).get("reason")

    def bounce(kind, subtype, **recipient):
        return post({"bounce": {"bounceType": kind, "bounceSubType": subtype,
                                "bouncedRecipients": [{"emailAddress": "PERSON", **recipient}]}})
    assert bounce("Permanent", "General", diagnosticCode="550 5.1.1 user unknown") \
        == (200, "hard_bounce")
    assert bounce("Permanent", "General", diagnosticCode="550 5.7.1 blocked using Spamhaus") \
        == (200, None)
    assert two.node.metric("quell_bounce_sender_refusals_total") == 1
    for status, kept in ("5.1.10", "5.1.10"), ("550", "550"), ("user unknown", None):
        who = address()
        assert bounce("Permanent", "General", emailAddress=who, status=status)[0] == 200
        entry, = api.ok("GET", f"/v1/history?address={who}")["history"]
        assert entry.get("bounce_status") == kept
    assert bounce("Transient", "General") == (200, None)
    assert bounce("Permanent", "UnsubscribedRecipient") == (200, "unsubscribe")
    for preferences in ({"unsubscribeAll": True}, {"topicSubscriptionStatus": [
            {"topicName": "news", "subscriptionStatus": "OptOut"}]}):
        assert post({"subscription": {"newTopicPreferences": preferences}}) == (200, "unsubscribe")
    assert post({"eventType": "Delivery"}) == (200, None)
    assert post({"eventType": "Novelty"}) == (503, None)


def test_it_acts_for_its_tenant_on_post_only(two, tmp_path):
    """Whatever API key the request has, and only once its secrets are set."""
    deploy(two, project(tmp_path, "own", OPEN, verifies("acme") + "secrets: [WORD]"))
    key = command(two, "key", "add", "sender", "--tenant", "acme", "--scopes", "check")["key"]

    def decisions(person):
        return [Api(two.node, one).decision(person, "*", "*") for one in (key, two.api_key)]
    person = address()
    set_secret(two, "WORD", "of demo")
    unset = click(two.node, f"/f/own/{person}")
    assert unset.status == 503 and "WORD is not set" in unset.text, unset
    set_secret(two, "WORD", "of acme", "acme")
    eventually(lambda: send(two.node, "GET", "/f/own/").text == "of acme", "the secret is set")
    assert send(two.node, "GET", f"/f/own/{person}").status == 503
    assert "only on POST" in run("logs", "own", "--cluster", two.file)
    assert decisions(person) == ["allow", "allow"]
    for bearer in (two.api_key, "not a key"):
        answer = send(two.node, "POST", f"/f/own/{person}", "", Authorization=f"Bearer {bearer}")
        assert (answer.status, answer.text) == (200, "of acme")
    assert decisions(person) == ["deny", "allow"]


def test_requests_that_throw_do_not_stop_an_opt_out(two, tmp_path):
    """Behind a proxy, all callers have one address, and so one circuit breaker."""
    deploy(two, project(tmp_path, "fragile", OPEN, verifies("demo")))
    assert {click(two.node, "/f/fragile/throw").status for _ in range(10)} == {503}
    person = address()
    assert click(two.node, f"/f/fragile/{person}").status == 200
    assert Api(two.node).decision(person) == "deny"


def test_only_an_admin_approves_it(two, tmp_path):
    """The tenant's own deploy key can then update the code, but not change the tenant."""
    keys = {tenant: command(two, "key", "add", "ci", "--tenant", tenant, "--scopes", "deploy",
                            "--functions", "approved")["key"] for tenant in ("acme", "demo")}

    def attempt(key, manifest, word, *flags):
        folder = project(tmp_path, "approved", OPEN.replace("none", word), manifest)
        done = quell("fn", "deploy", folder, *flags, env={
            **CACHE, "QUELL_ADMIN_URL": two.node.admin, "QUELL_ADMIN_KEY": key,
            "QUELL_DEPLOYER_KEY": seed(two)})
        served = send(two.node, "GET", "/f/approved/").text == word
        assert served == (done.returncode == 0), done
        return "served" if served else done.stderr
    assert "An admin has to" in attempt(keys["acme"], verifies("acme"), "one")
    assert "unknown tenant acne" in attempt(two.admin_key, verifies("acne"), "two")
    assert attempt(two.admin_key, verifies("acme"), "three") == "served"
    assert attempt(keys["acme"], verifies("acme"), "four") == "served"
    assert "An admin has to" in attempt(keys["acme"], verifies("demo"), "five", "--no-compare")
    for manifest in (verifies("acme"), ""):
        assert "another tenant" in attempt(keys["demo"], manifest, "six")


def test_a_version_that_trusts_the_node_gets_no_unverified_request(two, tmp_path):
    """Neither as a canary nor as the previous version."""
    trusting = STAGES + "routes: [{path: /f/mixed/*, methods: [POST]}]"
    deploy(two, project(tmp_path, "mixed", OPEN, trusting))
    source = OPEN.replace('=== "throw"', '!== "ok"')
    deploy(two, project(tmp_path, "mixed", source,
                        verifies("demo") + "failure: {use_previous: true}"), "--no-compare")
    person = address()
    assert click(two.node, f"/f/mixed/{person}").status == 503
    assert Api(two.node).decision(person) == "allow"
    for manifest in (trusting, verifies("acme")):
        done = quell("fn", "deploy", project(tmp_path, "mixed", OPEN, manifest), "--canary", "50",
                     "--cluster", two.file, "--no-compare", env=CACHE)
        assert done.returncode != 0 and "need the same" in done.stderr, done


@pytest.mark.parametrize("callers, said", [
    ("[{proof: function}]", "write `tenant: NAME`"),
    ("[{proof: basic, tenant: demo}]", "write nothing beside it"),
    ("[{proof: function, tenant: demo}, {proof: basic}]", "remove the others"),
    ("[{proof: function, tenant: demo}]\nroutes: [{path: /f/bad/*, methods: [GET]}]",
     "do not accept POST")])
def test_a_mistake_in_the_manifest_is_named(tmp_path, callers, said):
    """Before anything is built."""
    assert said in run("test", project(tmp_path, "bad", OPEN, f"{STAGES}callers: {callers}"),
                       code=78)


def test_a_fixture_that_suppresses_on_get_fails(tmp_path):
    """As that request would on a node."""
    folder = project(tmp_path, "eager", OPEN, verifies("demo"))
    edit(folder, "fixtures/smoke.http", "ok", "ada@example.com")
    assert "only on POST" in run("test", folder, code=1)


def test_a_swift_function_verifies_a_link(two, tmp_path):
    """The guide's example handler, with other paths for digests and public keys."""
    source = (ROOT / "Docs" / "functions" / "examples" / "OldLink.swift").read_text()
    folder = project(tmp_path, "native", "", verifies("demo") + "secrets: [OLD_LINK_KEY]")
    edit(folder, "function.yaml", "build: {entry: src/index.ts}\n", "")
    (folder / "Sources").mkdir()
    (folder / "Sources" / "Entry.swift").write_text(source + """
        @_expose(wasm, "quell_handle")
        @_cdecl("quell_handle")
        public func handle(_ kind: Int32, _ length: Int32) -> Int32 {
            Door.direct(kind, length) { request, context in
                guard let bytes = [UInt8](base64: request.path), !bytes.isEmpty
                else { return oldLink(request, &context) }
                if bytes.count > 96 {
                    let isGood = SignatureAlgorithm.ed25519.verify(
                        Array(bytes[32..<96]), of: Array(bytes[96...]), key: Array(bytes[..<32]))
                    return Response(status: isGood ? 200 : 401, contentType: "text/plain", body: [])
                }
                let body = [SecureHash.sha1, .sha256, .sha384, .sha512].flatMap {
                    $0.digest(of: bytes) + $0.hmac(of: bytes, key: [])
                }
                return Response(status: 200, contentType: "text/plain", body: body)
            }
        }
        """)
    fn(two, "deploy", str(folder))
    api, reader, victim = Api(two.node), address(), address()
    genuine, forged = (link.replace("/unsubscribe", "/f/native/")
                       for link in (hmac_link(reader), hmac_link(victim, "other")))
    assert send(two.node, "GET", genuine).status == 200 and api.decision(reader) == "allow"
    assert (click(two.node, genuine).status, click(two.node, forged).status) == (200, 404)
    assert (api.decision(reader), api.decision(victim)) == ("deny", "allow")
    key = Ed25519PrivateKey.generate()
    signed = key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw) + key.sign(b"one")
    assert [send(two.node, "GET", "/f/native/" + base64url(signed + message)).status
            for message in (b"one", b"two")] == [200, 401]
    for data in (b"\xfb\xff", b"abc", b"\xff\xfe\xfd\xfc"):
        assert send(two.node, "GET", "/f/native/" + base64url(data)).body == b"".join(
            hashlib.new(name, data).digest() + hmac.digest(b"", data, name)
            for name in ("sha1", "sha256", "sha384", "sha512"))
