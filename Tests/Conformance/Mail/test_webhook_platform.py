"""One webhook URL serves every tenant, but only with the granted version and credential."""

import base64
import itertools
import json
import re
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest

import signing
from api import Api, problem
from cluster import (
    DEADLINE, Answer, Cluster, Dialed, address, call, eventually, exchange, quell, split)
from fn import admin, seed
from scripts import deploy, needs_engine, project, run

URL = "/f/webhook?tenant_tag=ses:tenant-name"
GRANTS = "/v1/functions/grants"
NUMBERS = itertools.count()
Event = dict[str, object]
BOUNCE = {"bounceType": "Permanent", "bounceSubType": "General"}


def event(tenant: str | None, who: str, kind: str = "complaint") -> Event:
    """An event of Amazon SES. The sender's own tag names another tenant."""
    tags = {"tenant": ["demo"], "ses:configuration-set": ["demo"], "campaign": ["sale"]}
    recipients = [{"emailAddress": who}]
    parts = {
        "complaint": ("Complaint", {"complainedRecipients": recipients}),
        "bounce": ("Bounce", BOUNCE | {"bouncedRecipients": recipients}),
        "listed": ("Bounce", BOUNCE | {"bouncedRecipients": recipients,
                                       "bounceSubType": "OnAccountSuppressionList"}),
        "subscription": ("Subscription", {"newTopicPreferences": {"topicSubscriptionStatus": [
            {"topicName": "offers", "subscriptionStatus": "OptOut"}]}})}
    name, details = parts[kind]
    at = time.strftime("%FT%TZ", time.gmtime()) if kind == "listed" else "2026-01-02T03:04:05.000Z"
    return {"eventType": name, name.lower(): details | {"timestamp": at},
            "mail": {"destination": [who],
                     "tags": tags | ({"ses:tenant-name": [tenant]} if tenant else {})}}


class Platform:
    """A cluster with the shipped webhook, and the platform's own tenant and key."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.keys = {"demo": cluster.api_key}
        self.run("fn", "deploy", "--shipped", "webhook")
        self.add("platform")
        self.key = self.set("keys", tenant="platform", name="ses", scopes=["webhook"])["key"]

    def run(self, *words: str) -> str:
        """All output of an admin's command, which must succeed."""
        done = quell(*words, "--cluster", self.cluster.file)
        assert done.returncode == 0, done
        return done.stdout + done.stderr

    def set(self, route: str, **body: object) -> dict:
        """Calls an admin route, which must succeed."""
        answer = admin(self.cluster, self.cluster.node, "POST", f"/v1/{route}", body)
        assert answer.status == 200, answer
        return answer.json()

    def add(self, name: str = "") -> str:
        """Creates a tenant with a key."""
        name = name or f"customer-{next(NUMBERS)}"
        self.set("tenants", name=name)
        self.keys[name] = self.set(
            "keys", tenant=name, name="own", scopes=["suppress", "consent"])["key"]
        return name

    def grant(self, function: str = "webhook") -> None:
        """Grants the active version for the platform's key."""
        self.set("functions/grants", name=function, tenant="platform", key="ses")

    def post(self, events: object, key: str = "", url: str = URL) -> Answer:
        """Reports events, by default with the platform's key."""
        return Api(self.cluster.node, key or self.key).send("POST", url, events)

    def api(self, tenant: str) -> Api:
        """The tenant's own access."""
        return Api(self.cluster.node, self.keys[tenant])

    def stored(self, who: str) -> dict[str, list[str]]:
        """The active suppressions of an address, at every tenant that has any."""
        found = {name: [f"{mark['stream']}/{mark['topic']} {mark['reason']}"
                        for mark in self.api(name).marks(who) if mark["suppressed"]]
                 for name in self.keys}
        return {name: marks for name, marks in found.items() if marks}


@pytest.fixture(scope="module", name="shared")
def _shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Platform]:
    with Cluster(tmp_path_factory.mktemp("platform") / "dev", "--worker-threads", "1") as cluster:
        yield Platform(cluster)


@pytest.fixture(name="platform")
def _platform(shared: Platform) -> Platform:
    shared.grant()
    return shared


def test_each_event_reaches_its_own_tenant(platform: Platform) -> None:
    """One address is hashed, scoped, counted and put in the history for each tenant."""
    first, second, third, who = platform.add(), platform.add(), platform.add(), address()
    for tenant in (second, third):
        platform.set("streams", tenant=tenant, name="news", **{"class": "marketing"})
    platform.set("topics", tenant=second, stream="news", name="offers")
    answer = platform.post(
        [event(first, who), event(second, who, "subscription"), event(third, who, "subscription")],
        url=f"{URL}&group.offers=news/offers")
    assert (answer.status, answer.text) == (200, "3 staged.\n"), answer
    assert platform.stored(who) == {
        first: ["*/* complaint"], second: ["news/offers unsubscribe"],
        third: ["news/* unsubscribe"]}

    def history() -> list[tuple[str, str, str]]:
        entries = platform.api(first).ok("GET", f"/v1/history?address={who}")["history"]
        return [(entry["reason"], entry["source"], entry["tag"]) for entry in entries]
    # A node stores the name of a new tag after it has answered.
    eventually(lambda: history() == [("complaint", "function", "sale")], "the history")

    def counts() -> dict[str, tuple[int, int]]:
        rows = admin(platform.cluster, platform.cluster.node, path="/v1/tenants/counts").json()
        return {row["tenant"]: (row["complaint"], row["unsubscribe"]) for row in rows["counts"]
                if row["tenant"] in (first, second, third)}
    eventually(lambda: counts() == {first: (1, 0), second: (0, 1), third: (0, 1)}, "the counts")


def test_an_echo_is_judged_by_its_own_tenants_records(platform: Platform) -> None:
    """Only the first tenant has a record that a forwarder can have copied."""
    first, second, who = platform.add(), platform.add(), address()
    assert platform.post([event(first, who)]).status == 200
    answer = platform.post([event(first, who, "listed"), event(second, who, "listed")],
                           url=f"{URL}&forwarder=copy")
    assert answer.text == "1 staged, 1 ignored as forwarded by Quell.\n", answer
    assert platform.stored(who) == {first: ["*/* complaint"], second: ["*/* pause"]}


@pytest.mark.parametrize("kind", ["bounce", "complaint"])
def test_only_an_entry_of_the_shared_list_expires(platform: Platform, kind: str) -> None:
    """It stays temporary however often SES reports it, and is no day of a soft bounce."""
    clinic, shared, own, direct = platform.add(), address(), address(), address()
    platform.run("tenant", "soft-bounces", clinic, "--count", "2", "--window", "60d")

    def listed(who: str, owner: str, days_ago: int = 0) -> Event:
        made, at = event(clinic, who, kind), time.gmtime(time.time() - days_ago * 86_400)
        made[kind] |= {f"{kind}SubType": f"On{owner}SuppressionList",
                       "timestamp": time.strftime("%FT%TZ", at)}
        return made

    for days_ago in 6, 4, 2:
        assert platform.post(listed(shared, "Account", days_ago)).status == 200
    platform.api(clinic).suppress(shared, "*", "*", "soft_bounce")
    assert {mark["reason"]: bool(mark["until"]) for mark in platform.api(clinic).marks(shared)} == {
        "pause": True, "soft_bounce": True}
    platform.post(listed(own, "Tenant"))
    platform.post(listed(direct, "Account"), platform.keys[clinic], "/f/webhook")
    assert platform.stored(own) == platform.stored(direct) == {clinic: ["*/* import"]}


def test_only_a_tag_of_ses_names_the_tenant(platform: Platform) -> None:
    """An event without the tag is not stored for the platform's own tenant either."""
    customer, who = platform.add(), address()
    problem(platform.post([event(None, who)]), 503)
    problem(platform.post([event(customer, who)], url="/f/webhook"), 503)
    for senders_tag in ("tenant", "ses:feedback-id-a", "ses:feedback-id-b"):
        url = f"/f/webhook?tenant_tag={senders_tag}"
        assert platform.post([event(customer, who)], url=url).status == 400
    assert platform.stored(who) == {}
    other_tag = "/f/webhook?tenant_tag=ses%3Aconfiguration-set"
    assert platform.post([event(customer, who)], url=other_tag).status == 200
    assert platform.stored(who) == {"demo": ["*/* complaint"]}


def test_a_customers_key_reaches_only_that_customer(platform: Platform) -> None:
    """So do the platform's other keys, and a customer's key with the granted key's name."""
    own, other = platform.add(), platform.add()
    namesake = platform.set("keys", tenant=own, name="ses", scopes=["webhook"])["key"]
    for key, tenant in ((namesake, own), (platform.keys["platform"], "platform")):
        who = address()
        refused = problem(platform.post([event(other, who), event(tenant, who)], key), 503)
        assert platform.stored(who) == {tenant: ["*/* complaint"]}
        unknown = problem(platform.post([event("absent", who)], key), 503)
        assert unknown["detail"] == refused["detail"]


def test_the_platforms_other_keys_must_name_a_tenant(platform: Platform) -> None:
    """A provider may still send the key that had the grant before. Customers need no name."""
    customer, who = platform.add(), address()
    events = [event(customer, who)]
    problem(platform.post(events, platform.keys["platform"], "/f/webhook"), 503)
    assert platform.stored(who) == {}
    assert platform.post(events, platform.keys[customer], "/f/webhook").status == 200
    assert platform.stored(who) == {customer: ["*/* complaint"]}


def test_sns_is_asked_for_the_granted_key(platform: Platform, tmp_path: Path) -> None:
    """SNS sends the URL's password only after a 401, whether or not its certificate is stored."""
    customer, who, sns = platform.add(), address(), signing.SNS(tmp_path)
    owner = platform.add()
    key = platform.set("keys", tenant=owner, name="ses", scopes=["webhook"])["key"]
    platform.set("functions/grants", name="webhook", tenant=owner, key="ses")
    body, headers = sns(json.dumps(event(customer, who)).encode())
    node, url = platform.cluster.node.http, f"{URL}&tenant={owner}"
    for name, value in (("SNS_TOPIC", sns.topic), ("SNS_CERTIFICATE", sns.certificate)):
        platform.set("secrets", tenant=owner, name=name, value=value)
        first = call(node, "POST", url, body, headers)
        assert first.status == 401 and "Basic" in first.header("WWW-Authenticate"), first
    basic = {"Authorization": "Basic " + base64.b64encode(f"quell:{key}".encode()).decode()}
    assert call(node, "POST", url, body, headers | basic).status == 200
    assert platform.stored(who) == {customer: ["*/* complaint"]}


def test_a_signature_that_omits_the_event_gets_no_grant(platform: Platform) -> None:
    """Mailgun signs only a time and a token."""
    owner = platform.add()
    platform.set("secrets", tenant=owner, name="MAILGUN_SIGNING_KEY", value="a signing key")
    body = {"name": "webhook", "tenant": owner, "secret": "MAILGUN_SIGNING_KEY"}
    refused = problem(admin(platform.cluster, platform.cluster.node, "POST", GRANTS, body), 409)
    assert "--key-name" in refused["detail"]


def test_a_customers_secret_reaches_only_that_customer(platform: Platform, tmp_path: Path) -> None:
    """The platform and the customer each have a topic of Amazon SNS."""
    own, other, sns = platform.add(), platform.add(), signing.SNS(tmp_path)
    platform.set("secrets", tenant="*", name="SNS_CERTIFICATE", value=sns.certificate)
    for tenant in ("platform", own):
        platform.set("secrets", tenant=tenant, name="SNS_TOPIC", value=f"{sns.topic}-{tenant}")
    platform.run("fn", "grant", "add", "webhook", "--tenant", "platform",
                 "--secret-name", "SNS_TOPIC")

    def send(signer: str, in_url: str, named: str) -> tuple[int, list[str]]:
        who = address()
        message = sns.envelope("Notification", Message=json.dumps(event(named, who)),
                               TopicArn=f"{sns.topic}-{signer}")
        answer = call(platform.cluster.node.http, "POST", f"{URL}&tenant={in_url}", *message)
        return answer.status, list(platform.stored(who))
    assert send("platform", "platform", other) == (200, [other])
    assert send(own, own, own) == (200, [own])
    assert send(own, own, other) == (503, [])
    assert send(own, "platform", other) == (401, [])
    problem(platform.post([event(other, address())]), 503)


def test_the_grant_covers_one_version(platform: Platform) -> None:
    """A canary gets none of the events, and `--no-keep-grant` leaves the grant behind."""
    customer = platform.add()

    def outcome(url: str = URL) -> tuple[int, list[str]]:
        who = address()
        return platform.post([event(customer, who)], url=url).status, list(platform.stored(who))
    platform.run("fn", "deploy", "--shipped", "webhook", "--message", "second", "--canary", "100")
    assert outcome() == (200, [customer])
    platform.run("fn", "promote", "webhook", "--force", "--no-keep-grant")
    assert outcome() == outcome("/f/webhook") == (503, [])
    assert "inactive" in platform.run("fn", "grant", "list")
    assert "grant_inactive" in quell("doctor", "--json", "--cluster", platform.cluster.file).stdout
    platform.grant()
    assert outcome() == (200, [customer])
    platform.run("fn", "rollback", "webhook", "--no-keep-grant")
    assert outcome() == (503, [])
    platform.grant()
    assert outcome() == (200, [customer])
    platform.run("fn", "grant", "rm", "webhook")
    assert outcome() == (503, [])
    assert json.loads(platform.run("fn", "grant", "list", "--json"))["grants"] == []
    assert "with the key ses of platform" in platform.run("trail", "--json")


def test_a_grant_is_not_lost_silently(platform: Platform) -> None:
    """An admin's activation moves it, and a deploy key's is refused."""
    customer, deploy = platform.add(), ("fn", "deploy", "--shipped", "webhook", "--message")

    def is_stored() -> bool:
        return platform.post([event(customer, address())]).status == 200
    assert "grant" not in platform.run(*deploy, "kept") and is_stored()
    assert "grant" not in platform.run(*deploy, "kept", "--dry-run")
    refused = quell(*deploy, "next", "--watch", "1s", "--cluster", platform.cluster.file)
    assert refused.returncode == 64 and "has a grant" in refused.stderr, refused
    platform.run(*deploy, "next", "--canary", "50")
    platform.run("fn", "promote", "webhook", "--no-keep-grant")
    for words in (["fn", "status"], ["status"]):
        assert "quell fn grant add webhook" in platform.run(*words)
    platform.run(*deploy, "last", "--canary", "50")
    for verb in ("promote", "rollback"):
        assert "grant" not in platform.run("fn", verb, "webhook") and is_stored()
    made = platform.run("key", "add", "ci", "--tenant", "platform", "--scopes", "deploy",
                        "--all-tenants", "--functions", "webhook")
    pipeline = {"QUELL_ADMIN_URL": platform.cluster.node.admin,
                "QUELL_ADMIN_KEY": re.search(r"qk_\S+", made)[0],
                "QUELL_DEPLOYER_KEY": seed(platform.cluster)}
    for words in ((*deploy, "key"), ("fn", "rollback", "webhook", "--no-keep-grant")):
        refused = quell(*words, env=pipeline)
        assert refused.returncode == 77 and "grant" in refused.stderr and is_stored(), refused
    platform.run("fn", "grant", "rm", "webhook")
    platform.run(*deploy, "last", "--keep-grant")
    assert not is_stored()


def test_an_unknown_tenant_is_delivered_again(platform: Platform) -> None:
    """The second delivery stores the missing event, and does not undo a resubscription."""
    known, who = platform.add(), address()
    batch = [event("later", who), event(known, who)]
    assert "`later`" in problem(platform.post(batch), 503)["detail"]
    assert platform.stored(who) == {known: ["*/* complaint"]}
    api = platform.api(known)
    observed = api.ids(who, "*", "complaint")
    assert api.consent(who, observed, "*", "*", "complaint").status == 200
    platform.add("later")
    assert platform.post(batch).status == 200
    assert platform.stored(who) == {"later": ["*/* complaint"]}


def test_only_a_purged_tenants_events_are_dropped(platform: Platform) -> None:
    """A deleted tenant has its events when it is restored."""
    deleted, purged, who = platform.add(), platform.add(), address()
    for tenant in (deleted, purged):
        platform.run("tenant", "rm", tenant)
    del platform.keys[purged]
    platform.set("tenants/purge", tenant=purged, now=True)
    answer = platform.post([event(purged, who), event(deleted, who)])
    assert (answer.status, answer.text) == (200, "1 staged, 1 dropped for purged tenants.\n")
    platform.run("tenant", "restore", deleted)
    assert platform.stored(who) == {deleted: ["*/* complaint"]}
    assert f"purged tenant `{purged}`" in platform.run("fn", "logs", "webhook")
    eventually(lambda: re.search(r'quell_function_events_total{.*outcome="purged"} 1\n',
                                 call(platform.cluster.node.admin, "GET", "/metrics").text),
               "the dropped event is counted")


def script(parent: Path, name: str, statement: str) -> Path:
    """A function that runs a statement for each `event` of the request."""
    folder = project(parent, name, f"""
        export default {{
          async fetch(request, _env, ctx) {{
            for (const event of await request.json()) {statement};
            return new Response("ok");
          }},
        }};""", "capabilities: {stage: [suppress]}\nlimits: {staged_effects: 10}\n"
        f"routes: [{{path: /f/{name}/*, methods: [POST]}}]", entry="src/index.js")
    (folder / "fixtures" / "smoke.http").write_text("POST x\n\n[]")
    return folder


@needs_engine
def test_suppress_ignores_an_events_own_tenant(platform: Platform, tmp_path: Path) -> None:
    """A script of release 0.5.0 may pass on all members of an event."""
    deploy(platform.cluster,
           script(tmp_path, "spread", 'ctx.suppress({ ...event, reason: "complaint" })'))
    customer, who = platform.add(), address()
    events = [{"tenant": "demo", "address": who}]
    assert platform.post(events, platform.keys[customer], "/f/spread").status == 200
    assert platform.stored(who) == {customer: ["*/* complaint"]}


@needs_engine
def test_a_script_names_tenants(platform: Platform, tmp_path: Path) -> None:
    """`fn test` compares the tenant, each function has its own grant, and a name is a string."""
    folder = script(tmp_path, "events", "ctx.suppressFor(event.account, event.what)")
    customer, who, other = platform.add(), address(), address()
    events = [{"account": customer,
               "what": {"address": who, "reason": "complaint", "unlessKnown": True}}]
    (folder / "fixtures" / "named.http").write_text(f"POST x\n\n{json.dumps(events)}")
    (folder / "src" / "index.test.js").write_text("""
        import { assert, context, test } from "quell:test";
        test("records the tenant", () => {
          const ctx = context();
          ctx.suppressFor("acme", { address: "ada@example.com", reason: "complaint" });
          assert.equal(ctx.suppressions[0].tenant, "acme");
        });""")
    for tenant, code in (("demo", 1), (customer, 0)):
        (folder / "fixtures" / "named.txt").write_text(
            f"200 text/plain; charset=utf-8\nSuppress: complaint * {who} for {tenant}\n\nok")
        assert ("other effects" in run("test", folder, code=code)) == bool(code)
    deploy(platform.cluster, folder)
    unnamed = [{"what": {"address": other, "reason": "complaint"}} | account
               for account in ({}, {"account": None}, {"account": 7})]
    problem(platform.post(events + unnamed, url="/f/events"), 503)
    assert platform.stored(who) == platform.stored(other) == {}
    platform.grant("events")
    problem(platform.post(unnamed + events, url="/f/events"), 503)
    assert (platform.stored(who), platform.stored(other)) == ({customer: ["*/* complaint"]}, {})


@needs_engine
def test_a_grant_covers_no_erasure(platform: Platform, tmp_path: Path) -> None:
    """Not even with a key that may erase in its own tenant."""
    deploy(platform.cluster, script(tmp_path, "erase", "ctx.suppressFor(event.tenant, event)"))
    platform.set("functions/grants", name="erase", tenant="platform", key="own")
    customer, who = platform.add(), address()
    events = [{"tenant": customer, "address": who, "reason": "erasure"}]
    problem(platform.post(events, platform.keys["platform"], "/f/erase"), 403)
    assert platform.stored(who) == {customer: ["*/* unsubscribe"]}
    platform.run("fn", "grant", "rm", "erase")


@pytest.mark.parametrize("status, wrong", [
    (404, {"name": "absent"}), (404, {"tenant": "absent"}), (404, {"digest": "0" * 12}),
    (409, {"key": "absent"}), (409, {"key": None, "secret": "POSTAL_PUBLIC_KEY"}),
    (409, {"key": None, "secret": "SNS_CERTIFICATE"}), (400, {"key": None}),
    (400, {"secret": "SNS_TOPIC"})])
def test_a_grant_that_cannot_work_is_refused(platform: Platform, status: int, wrong: dict) -> None:
    """The earlier grant stays."""
    body = {"name": "webhook", "tenant": "platform", "key": "ses"} | wrong
    problem(admin(platform.cluster, platform.cluster.node, "POST", GRANTS, body), status)
    assert platform.post([event("demo", address())]).status == 200


@pytest.mark.slow
def test_a_thousand_tenants_through_one_url(fresh: Callable[..., Cluster]) -> None:
    """10,000 requests, as Amazon SNS sends them, to three voters and a cache node."""
    cluster = fresh("--busy-wait-us", "0", nodes=3, caches=1)
    platform, nodes = Platform(cluster), cluster.nodes + cluster.caches
    platform.grant()
    feed_key = platform.set("keys", tenant="*", name="feed", scopes=["feed"])["key"]
    tenants = [f"t{number}" for number in range(1_000)]
    people = [address() for _ in range(10)]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda name: platform.set("tenants", name=name), tenants))
    # Every tenant has the same recipients, and its own number of complaints.
    events = [(tenant, who, "complaint" if place <= number % 10 else "bounce")
              for place, who in enumerate(people) for number, tenant in enumerate(tenants)]
    statuses: list[int] = []

    def deliver(lane: int) -> None:
        headers = {"Authorization": f"Bearer {platform.key}"}
        with closing(Dialed(*split(nodes[lane % 4].http), timeout=DEADLINE)) as connection:
            def send(body: str) -> bool:
                status = exchange(connection, "POST", URL, body, headers).status
                statuses.append(status)
                return status != 503
            for one in events[lane::32]:
                body = json.dumps({"Type": "Notification", "Message": json.dumps(event(*one))})
                eventually(lambda body=body: send(body), "the event is stored")
    began = time.monotonic()
    with ThreadPoolExecutor(32) as pool:
        list(pool.map(deliver, range(32)))
    seconds = time.monotonic() - began
    assert statuses.count(200) == len(events)

    hashes = {tenant: dict(zip(people, platform.set(
        f"people?tenant={tenant}", addresses=people)["people"])) for tenant in tenants}
    reasons = {"complaint": "complaint", "bounce": "hard_bounce"}
    fed, cursor = set(), "0"

    def has_all_entries() -> bool:
        nonlocal cursor
        answer = Api(cluster.nodes[1], feed_key).send("GET", f"/v1/changes/all?after={cursor}")
        assert answer.status == 200, answer
        *entries, last = map(json.loads, answer.text.splitlines())
        fed.update((entry["tenant"], entry["person"], entry["reason"]) for entry in entries)
        cursor = last["cursor"]
        return last["staleness_ms"] is not None and len(fed) >= len(events)
    eventually(has_all_entries, "the whole feed")
    assert fed == {(tenant, hashes[tenant][who], reasons[kind]) for tenant, who, kind in events}

    def counted() -> Counter:
        rows = json.loads(platform.run("stats", "--by", "tenant", "--json"))["counts"]
        return Counter({(row["tenant"], reason): row[reason]
                        for row in rows for reason in reasons.values()})
    wanted = Counter((tenant, reasons[kind]) for tenant, _, kind in events)
    eventually(lambda: counted() == wanted, "the counts of every tenant", every=1)
    cluster.settle()
    assert cluster.node.status()["marks"]["count"] == len(events)
    print(f"{len(events)} events for {len(tenants)} tenants in {seconds:.1f} s, "
          f"{statuses.count(503)} retries, {len(fed)} records in the feed")
