"""An upstream node enforces a site's rights, whatever is sent with the site's key file."""

import json
import os
import struct

import pytest
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from api import Api
from cluster import Cluster, address, eventually
from mails import bounce, hand
from member import FRAME, READY, Ended, Member, derived, field
from rekeying import verb
from site_nodes import (
    MARKS, NEWS, SiteConnection, add_site_key, listed, lookup, record_key, settings_in, site_port,
    suppress, tenant_id, write)

UNSUBSCRIBE, HARD_BOUNCE, ERASURE, PAUSE = 1, 3, 8, 9
FUNCTION = 6
OTHER = tenant_id("globex") + bytes(range(16))
SENT_SETTINGS = {"site", "tenant", "token-key", "stream", "topic", "key", "voters", "format",
                 "deployer"}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("sites") / "dev", "--worker-threads", "2",
                 "--site") as made:
        verb(made.node, "tenant", "add", "globex")
        yield made
        assert made.node.is_ready()


@pytest.fixture(scope="module")
def key(cluster):
    return add_site_key(cluster, "tokyo", "demo")


@pytest.fixture
def site(node, key):
    connection = SiteConnection(key).link(site_port(node))
    yield connection
    connection.close()


def closes(node, key, message, kind=FRAME):
    """Whether the node closes the connection; if not, it has answered a later lookup."""
    site = SiteConnection(key).link(site_port(node))
    try:
        site.send(message, kind)
        site.send(lookup())
        site.next(MARKS)
    except Ended:
        return True
    finally:
        site.close()
    return False


def test_a_site_reads_and_suppresses_a_known_address(site, api):
    ada = address()
    person = site.person("demo", ada)
    site.send(lookup(person))
    assert site.next(MARKS).endswith(bytes(4))
    assert site.is_stored(suppress(record_key(person, UNSUBSCRIBE)))
    assert api.decision(ada) == "deny"
    assert any(one[1] == NEWS and person in one for one in site.received)


def test_a_subscription_for_all_sends_no_record_but_a_site_denies_at_once(cluster, node, key, api):
    """A fourth connection that asks about a recipient subscribes all connections."""
    ada = address()
    *asking, stranger = [SiteConnection(key).link(site_port(node)) for _ in range(5)]
    person = stranger.person("demo", ada)
    for one in asking:
        one.send(lookup(person))
        one.next(MARKS)
    assert Api(cluster.site).decision(ada) == "allow"
    # The gap precedes the acknowledgment of the site's own, later write on each connection.
    api.suppress(ada, "*", "*", "unsubscribe")
    Api(cluster.site).suppress(address(), "*", "*", "unsubscribe")
    assert Api(cluster.site).decision(ada) == "deny"
    stranger.send(lookup())
    stranger.next(MARKS)
    assert not any(person in one for one in stranger.received)
    for one in (*asking, stranger):
        one.close()


@pytest.mark.slow
def test_only_the_permitted_sources_and_reasons_are_stored(site):
    def stored(entry):
        return {number for number in range(256)
                if site.is_stored(entry(site.person("demo", address()), number))}

    assert stored(lambda who, n: suppress(record_key(who, UNSUBSCRIBE), n)) == {1, 2, 3, 5, 6}
    assert stored(lambda who, n: listed(who, UNSUBSCRIBE, n)) == {5}
    reasons = set(range(1, 10)) - {ERASURE}
    assert stored(lambda who, n: suppress(record_key(who, n), 3)) == reasons
    assert stored(listed) == reasons
    expiring = stored(lambda who, n: suppress(record_key(who, n), 3, 4_000_000_000))
    assert expiring and not expiring & {UNSUBSCRIBE, 2, 3, 7, ERASURE}


def test_a_site_removes_no_suppression_and_writes_nothing_else(site, api):
    ada, bo = address(), address()
    person = site.person("demo", ada)
    record = record_key(person, UNSUBSCRIBE)
    assert site.is_stored(suppress(record))
    write_id = site.received[-1][19:43]
    refused = {
        "consent": b"\2" + record + b"\0\1" + write_id + field(b"{}"),
        "setting": b"\3" + field(b"undo") + struct.pack(">QBI", 9, 0, 0) + field(b"") * 2,
        "erasure": suppress(record_key(person, ERASURE), 3),
        "endless expiry": suppress(record_key(person, PAUSE), 3, 2**64 - 1),
        "dated list": listed(person, UNSUBSCRIBE, tail=struct.pack(">Q", 5), flags=1),
        "import": listed(person, UNSUBSCRIBE, tail=struct.pack(">QQ", 6, 5), flags=2),
        "other tenant": suppress(record_key(OTHER, UNSUBSCRIBE)),
        "other tenant's list": listed(OTHER, UNSUBSCRIBE),
        "other tenant's text": b"\x08\0\1" + record_key(OTHER, UNSUBSCRIBE) + b"\1x",
        "the platform": suppress(record_key(bytes(8) + person[8:], UNSUBSCRIBE))}
    permitted = suppress(record_key(site.person("demo", bo), UNSUBSCRIBE))
    for name, entry in refused.items():
        assert not site.is_stored(permitted, entry), name
    assert (api.decision(ada), api.decision(bo)) == ("deny", "allow")
    assert site.is_stored(permitted), "the connection stays open"


def test_a_site_gives_a_recipient_few_records_in_unknown_scopes(node, site, api):
    ada = address()
    person = site.person("demo", ada)
    invented = [suppress(record_key(person, UNSUBSCRIBE, struct.pack(">II", 77, n + 1)))
                for n in range(33)]
    assert not site.is_stored(*invented)
    assert site.is_stored(*invented[:32])
    site.send(write(os.urandom(16), invented[32]))
    assert site.next(70)[16] != 0
    assert site.is_stored(invented[0]), "an existing record"
    assert site.is_stored(suppress(record_key(person, UNSUBSCRIBE)))
    assert api.decision(ada) == "deny"


def test_an_expired_pause_reports_no_external_id_as_resubscribed(node, site, api):
    ada = address()
    api.ok("POST", "/v1/suppressions",
           {"address": ada, "stream": "*", "reason": "unsubscribe", "ref": "customer 4711"})
    person = site.person("demo", ada)
    assert site.is_stored(suppress(record_key(person, PAUSE), 3, 1_000))
    reader = Api(node, verb(node, "key", "add", "crm", "--tenant", "demo", "--scopes", "changes"))

    def entries():
        lines = map(json.loads, reader.send("GET", "/v1/changes").text.splitlines())
        return {(one["suppressed"], one["ref"]) for one in lines
                if one.get("person") == person[8:].hex()}

    eventually(lambda: len(entries()) == 2, "both records in the feed")
    assert entries() == {(True, "customer 4711"), (False, None)}


def test_nor_does_an_expired_pause_after_a_consent(node, site, api):
    ada = address()
    api.ok("POST", "/v1/suppressions",
           {"address": ada, "stream": "*", "reason": "unsubscribe", "ref": "customer 4712"})
    person = site.person("demo", ada)
    assert site.is_stored(suppress(record_key(person, PAUSE), 3, 4_000_000_000))
    (pause,) = (mark for mark in api.marks(ada) if mark["reason"] != "unsubscribe")
    assert api.consent(ada, pause["ids"], "*", "*", pause["reason"]).status == 200
    reader = Api(node, verb(node, "key", "add", "erp", "--tenant", "demo", "--scopes", "changes"))

    def last_ref():
        lines = map(json.loads, reader.send("GET", "/v1/changes").text.splitlines())
        return [one["ref"] for one in lines
                if one.get("person") == person[8:].hex() and not one["suppressed"]][-1:]

    eventually(lambda: last_ref() == ["customer 4712"], "the consent in the feed")
    assert site.is_stored(suppress(record_key(person, PAUSE), 3, 1_000))
    eventually(lambda: last_ref() == [None], "the expired pause in the feed")


def test_a_site_removes_no_hard_bounce_through_probation(fresh):
    """An odd author of a function's write stands for the domain of a reported bounce."""
    cluster = fresh("--site", "--mail-domain", "m.example.com", "--mass-bounces", "2")
    api, ada = Api(cluster.node), address()
    api.suppress(ada, "*", "*", "hard_bounce")
    site = SiteConnection(add_site_key(cluster, "tokyo")).link(site_port(cluster.node))

    def report(who, why):
        return suppress(record_key(site.person("demo", who), why), FUNCTION)

    assert site.is_stored(report(ada, HARD_BOUNCE), report(address(), UNSUBSCRIBE), actor=77)
    for _ in range(3):
        assert site.is_stored(report(address(), HARD_BOUNCE), actor=77)
    site.close()

    def reasons(who):
        return [mark["reason"] for mark in api.marks(who) if mark["suppressed"]]

    # Once these later bounces are on probation, the node has dealt with the site's too.
    for person in ("a@example.org", "b@example.org"):
        text = bounce("550 5.1.1 User unknown", "5.1.1").replace("reader@example.net", person)
        assert hand(cluster.node, text, api.links([person])[0]["return_path"]) == [250]
    eventually(lambda: reasons("a@example.org") == ["soft_bounce"], "a real probation")
    assert reasons(ada) == ["hard_bounce"]


def test_a_site_cannot_occupy_a_request_id_of_another_site(cluster, node, site, api):
    other = SiteConnection(add_site_key(cluster, "osaka", "demo")).link(site_port(node))
    request, people = os.urandom(16), [address(), address()]
    for one, who in zip((site, other), people):
        one.send(write(request, suppress(record_key(one.person("demo", who), UNSUBSCRIBE))))
        assert one.next(70)[:17] == request + b"\0"
    other.close()
    assert [api.decision(who) for who in people] == ["deny", "deny"]


def test_every_other_message_closes_the_connection(node, key):
    scan = struct.pack(">BBQBH", 1, 100, 1, 0, 1)
    group = bytes(8) + struct.pack(">BBH", 1, 0, 1) + bytes(16)
    kept = {
        "lookup": lookup(tenant_id("demo") + bytes(16)), "scan": scan + tenant_id("demo") + group,
        "have": b"\1\x30\0", "want": b"\1\x31" + bytes(36), "vote": b"\1\x34" + bytes(7) + b"\1\1",
        "report": b"\1\x35\0", "rows": b"\1\x60\0\0", "key uses": b"\1\x58"}
    assert [name for name, message in kept.items() if closes(node, key, message)] == []
    closing = {
        "other tenant's lookup": lookup(tenant_id("demo") + bytes(16), OTHER),
        "other tenant's scan": scan + tenant_id("globex") + group,
        "settings": struct.pack(">BBQBI", 1, 67, 0, 1, 0),
        "beat": struct.pack(">BBQQBI", 1, 68, 0, 1, 0, 0),
        "want log": b"\1\x5a" + bytes(8) + field(b"f"), "caches": b"\1\x5c",
        "full nodes": b"\1\x5d", "purged": b"\1\x5e" + bytes(8)}
    assert [name for name, message in closing.items() if not closes(node, key, message)] == []
    assert [kind for kind in range(5, 12) if not closes(node, key, bytes(8), kind)] == []


@pytest.mark.slow
def test_no_message_of_members_is_accepted(node, key):
    """Pulls, repairs and history transfers are the only ways to list records."""
    permitted = {*range(48, 54), 64, 69, 88, 89, 91, 96, 100, 104}
    assert [(kind, length) for kind in set(range(128)) - permitted for length in (0, 8, 14, 16)
            if not closes(node, key, bytes([1, kind]) + bytes(length))] == []


def test_a_site_receives_no_secret_and_nothing_of_another_tenant(cluster, node, site):
    verb(node, "stream", "add", "hidden", "--class", "marketing", "--tenant", "globex")
    verb(node, "topic", "add", "last", "--stream", "marketing", "--tenant", "demo")
    while b"last" not in site.received[-1]:
        site.next(67)
    settings = settings_in(site.received)
    assert {name.removeprefix("cluster/").split("/")[0] for name in settings} <= SENT_SETTINGS
    assert not any(signed for _, signed in settings.values())
    everything = b"".join(site.received)
    for text in (b"globex", b"hidden", tenant_id("globex")):
        assert text not in everything

    # A cache node with the cluster key shows what the stored settings look like.
    cluster_key = bytes.fromhex((cluster.dir / "keys" / "cluster.key").read_text().split()[-1])
    stored = stored_settings(node, cluster_key)
    assert not any(name.startswith("site-key/") for name in stored)
    encrypted = {name: value[-61:] for name, (value, _) in stored.items()
                 if name.startswith(("tenant/", "token-key/", "cluster/secret"))}
    assert not any(value in everything for value in encrypted.values())
    secret = decrypted(cluster_key, b"quell-cluster-secret-1", encrypted["cluster/secret"], "")
    withheld = [cluster_key, secret]
    name = next(name for name in settings if name.startswith("token-key/"))
    master = decrypted(secret, b"quell-sealed-token-master-1", encrypted[name], name)
    context = stored[name][0][:12]
    assert derived(master, context, b"quell-link-1") in everything, "the control"
    withheld += [master] + [
        derived(master, context, f"quell-{use}-1{part}".encode())
        for use in ("consent", "undo", "evidence", "preferences") for part in ("", "-iv")]
    assert not any(one in everything for one in withheld)


def decrypted(key, purpose, encrypted, name):
    box = ChaCha20Poly1305(derived(key, b"", purpose))
    return box.decrypt(encrypted[1:13], encrypted[13:], encrypted[:1] + name.encode())


def stored_settings(node, cluster_key):
    class CacheNode(Member):
        def hello(self, exchange):
            whole = super().hello(exchange)
            return whole[:29] + b"\0" + whole[30:]

    cache = CacheNode(cluster_key).link(node.entry["peer"])
    received = []
    while not any(one[1] == 67 and one[10] for one in received):
        kind, body = cache.frame()
        received += [body] if kind == FRAME else []
    cache.close()
    return settings_in(received)


def test_an_altered_hello_gets_no_reply(node, key):
    site = SiteConnection(key)
    hello = site.greeting()
    for at in (0, 4, 7, 10, 41, 42, len(hello) - 1):
        with pytest.raises(Ended):
            site.dial(site_port(node), hello[:at] + bytes([hello[at] ^ 1]) + hello[at + 1:])
    with pytest.raises(Ended):
        site.dial(site_port(node), hello[:10] + bytes(32) + hello[42:])
    with pytest.raises(Ended):
        site.dial(node.entry["peer"], hello)
    for flags in (1, 2):
        with pytest.raises(Ended):
            SiteConnection(key, flags).link(site_port(node))


def test_a_replayed_hello_does_not_disturb_the_site(node, key):
    site = SiteConnection(key)
    hello = site.greeting()
    site.greeting = lambda: hello
    site.link(site_port(node))
    replay = SiteConnection(key)
    replay.dial(site_port(node), hello)
    replay.sealer = site.sealer
    counter, site.sealer.counter = site.sealer.counter, 0
    replay.send(bytes(4), READY)
    with pytest.raises(Ended):
        replay.take(1_000)
    site.sealer.counter = counter
    site.send(lookup())
    site.next(MARKS)
    site.close()


def test_revocation_closes_the_connection_for_good(cluster, node):
    file = add_site_key(cluster, "stolen")
    site = SiteConnection(file).link(site_port(node))
    verb(node, "site-key", "rm", "stolen")
    with pytest.raises(Ended):
        site.send(lookup())
        site.next(MARKS)
    with pytest.raises(Ended):
        site.link(site_port(node))
    assert "existed" in verb(node, "site-key", "add", "stolen", code=64)
