"""A signed webhook is stored for a tenant only if the signature or the URL identifies it."""

import json
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

import signing
from api import Api, problem
from cluster import Answer, Cluster, address, call, eventually, quell
from fn import admin, deploy_shipped, fn

Signer = Callable[[bytes], tuple[bytes, dict[str, str]]]
TRIED = 8


class Platform:
    """A node with the shipped webhook, and two more tenants than it tries a signature with."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        ids = {f"t{number}": self.post("/v1/tenants", name=f"t{number}")["id"]
               for number in range(TRIED + 2)}
        # The node tries tenants in the order of their IDs.
        self.tenants = sorted(ids, key=lambda name: int(ids[name], 16))
        self.keys = {name: self.post("/v1/keys", tenant=name, name="k", scopes=["suppress"])["key"]
                     for name in self.tenants}

    def post(self, path: str, **body: object) -> dict[str, str]:
        """Changes a setting."""
        answer = admin(self.cluster, self.cluster.node, "POST", path, body)
        assert answer.status == 200, answer
        return dict(answer.json())

    def store(self, name: str, values: list[str]) -> list[bool]:
        """Gives each of the first tenants its value of a secret; whether the node warned."""
        return ["?tenant=" in self.post("/v1/secrets", tenant=tenant, name=name, value=value)
                .get("warning", "") for tenant, value in zip(self.tenants, values)]

    def complain(self, sign: Signer, query: str = "") -> tuple[Answer, list[str]]:
        """Reports a complaint; the response, and the tenants that have stored it."""
        person = address()
        body, headers = sign(json.dumps({"event": "spamreport", "email": person}).encode())
        answer = call(self.cluster.node.http, "POST", f"/f/webhook{query}", body,
                      {"Content-Type": "application/json", **headers})
        return answer, [name for name, key in self.keys.items()
                        if Api(self.cluster.node, key).marks(person)]

    def expect(self, sign: Signer, status: int, stored: list[str], query: str = "") -> Answer:
        """Asserts what becomes of a complaint, once the worker thread has every secret."""
        newest = self.post("/v1/keys", tenant="demo", name=address().partition("@")[0],
                           scopes=["check"])["key"]
        eventually(lambda: Api(self.cluster.node, newest).send(
            "GET", "/v1/check?stream=marketing&address=a@example.org").status == 200, "settings")
        answer, found = self.complain(sign, query)
        assert (answer.status, found) == (status, stored), answer
        return answer


@pytest.fixture(scope="module", name="platform")
def _platform(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Platform]:
    with Cluster(tmp_path_factory.mktemp("tenants") / "dev", "--worker-threads", "1") as cluster:
        deploy_shipped(cluster, "webhook")
        yield Platform(cluster)


def mailgun(key: str, age: int = 0) -> Signer:
    """Signs the event as Mailgun would report it."""
    def sign(body: bytes) -> tuple[bytes, dict[str, str]]:
        event = {"event-data": {"event": "complained", "recipient": json.loads(body)["email"]}}
        signed: tuple[bytes, dict[str, str]] = signing.Mailgun(key, age)(json.dumps(event).encode())
        return signed
    return sign


def test_a_shared_key_needs_the_tenant_in_the_url(platform: Platform) -> None:
    """The command warns, the webhook refuses, and the finding and the log name the remedy."""
    first, second, third = platform.tenants[:3]
    assert platform.store("MAILGUN_SIGNING_KEY", ["shared", "second", "third"]) == [False] * 3
    platform.expect(mailgun("shared"), 200, [first])
    done = quell("fn", "secret", "set", "MAILGUN_SIGNING_KEY", "--tenant", second,
                 "--cluster", platform.cluster.file, stdin="shared")
    assert done.returncode == 0 and f"warning: the tenant {first} " in done.stderr, done
    assert "?tenant=" in problem(platform.expect(mailgun("shared"), 503, []), 503)["detail"]
    platform.expect(mailgun("shared"), 200, [second], f"?tenant={second}")
    platform.expect(mailgun("third"), 200, [third])
    platform.expect(mailgun("unknown"), 401, [])
    finding, = eventually(lambda: [one for one in platform.cluster.node.status()["findings"]
                                   if one["cause"] == "webhook_tenant"], "the finding")
    assert "?tenant=" in finding["next"]
    assert f"fits both {first} and {second}" in fn(platform.cluster, "logs", "webhook")


def test_a_misspelled_tenant_is_logged_as_such(platform: Platform) -> None:
    """The log blames the secret only for a tenant that exists."""
    platform.expect(signing.Svix(b"any"), 401, [], "?tenant=dmeo")
    log = fn(platform.cluster, "logs", "webhook")
    assert "?tenant= is unknown" in log and "RESEND_SIGNING_SECRET is not set" not in log
    platform.expect(signing.Svix(b"any"), 401, [], "?tenant=demo")
    assert "RESEND_SIGNING_SECRET is not set" in fn(platform.cluster, "logs", "webhook")


def test_more_tenants_than_the_node_tries(platform: Platform) -> None:
    """A tenant that is not tried loses no event, and its copy of a listed key is noticed."""
    signers = [signing.Svix(name.encode()) for name in platform.tenants]
    secrets = [signer.secret for signer in signers]
    secrets[-1] += "\n" + secrets[1].removeprefix("whsec_")
    assert platform.store("RESEND_SIGNING_SECRET", secrets) == [False] * TRIED + [True] * 2
    last = platform.tenants[-1]
    platform.expect(signers[0], 200, platform.tenants[:1])
    platform.expect(signers[1], 503, [])
    platform.expect(signers[-1], 503, [])
    platform.expect(signers[-1], 200, [last], f"?tenant={last}")
    platform.expect(signers[0], 401, [], f"?tenant={last}")
    platform.expect(signing.Svix(b"expired", age=2 * 86_400), 401, [])


def test_one_public_key_in_two_forms(platform: Platform, tmp_path: Path) -> None:
    """The last tenant has the first one's key, as PEM."""
    signer = signing.SendGrid(tmp_path)
    pem = signing.openssl("ec", "-in", signer.key, "-pubout").decode()
    platform.store("SENDGRID_PUBLIC_KEY", [signer.public, *"ABCDEFGH", "I"])
    platform.expect(signer, 200, platform.tenants[:1])
    platform.post("/v1/secrets", tenant=platform.tenants[-1], name="SENDGRID_PUBLIC_KEY", value=pem)
    platform.expect(signer, 503, [])


def test_amazon_sns(platform: Platform, tmp_path: Path) -> None:
    """SNS needs a 401 to send its password. A tenant without the certificate still counts."""
    signer = signing.SNS(tmp_path)
    topics = [f"{signer.topic}-{name}" for name in platform.tenants]
    platform.store("SNS_TOPIC", topics)
    platform.store("SNS_CERTIFICATE", [signer.certificate])
    challenge = platform.expect(signer, 401, [])
    assert challenge.header("WWW-Authenticate").startswith("Basic")
    platform.store("SNS_TOPIC", [signer.topic])
    platform.expect(signer, 200, platform.tenants[:1])
    platform.store("SNS_TOPIC", [signer.topic, f"{topics[1]} {signer.topic}"])
    assert platform.expect(signer, 401, []).header("WWW-Authenticate").startswith("Basic")
