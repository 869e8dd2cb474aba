"""Edge sites under traffic: far away and cut off, behind NAT, and while a rule keeps changing."""

import contextlib
import json
import time
from collections import Counter

import pytest

from api import Api
from cluster import DEADLINE, FULL, address, anonymous_bytes, eventually, outlast
from edge import entrances
from edge.distances import Distances, put_behind_nat
from edge.functions import Functions, forbidden
from edge.home import Home
from edge.protocols import ALLOW, DONE, LATER
from edge.sites import CLOCK_TOLERANCE, Sites
from edge.states import CONTACT_SECONDS, responds
from edge.traffic import flood, repeating
from namespaces import Unavailable
from scripts import needs_engine

ROUND_TRIPS = {"n4": 150, "c1": 20, "c2": 150, "c3": 400}
"""Milliseconds between each site and the voters."""
BOUND, CUT_SECONDS, FLOOD = (60, 600, 50_000) if FULL else (10, 30, 1_000)
OUTBOX = "quell_cache_outbox_entries"


def deploy(sites, artifact):
    """Runs `quell fn deploy` at the first voter."""
    file = sites.dir.parent / "rule.qfn"
    file.write_bytes(artifact)
    done = sites.cli(sites.node, "fn", "deploy", file, "--no-compare")
    assert done.returncode == 0, done


def await_allow(mail, *nodes):
    for node in nodes:
        check = entrances.check_one(None, mail, address())
        eventually(lambda: check(node).outcome == ALLOW, f"{node.name} allows", every=0.1)


class Site:
    """The recipients and the sender at one edge node, and what the node told them."""

    def __init__(self, node, home, mail):
        self.node, self.home, self.mail = node, home, mail
        self.has_link_keys = True
        self.clicks, self.unreadable = {}, 0
        self.stopped = [address(), forbidden(2)]  # by an opt-out and by a rule, during the cut
        self.allows, self.checks = [], 0

    def click(self):
        who, had_link_keys = address(), self.has_link_keys
        reply = entrances.one_click(self.home, self.mail, who)(self.node)
        assert reply.outcome in (DONE, LATER), reply
        if reply.outcome == DONE or had_link_keys and self.has_link_keys:
            self.clicks[who] = reply.outcome
        else:
            self.unreadable += 1

    def check(self):
        for who in self.stopped:
            asked = time.monotonic()
            self.checks += 1
            if entrances.check_one(None, self.mail, who)(self.node).outcome == ALLOW:
                self.allows.append(asked)


@pytest.fixture
def far_sites(tmp_path):
    """Three voters, and four edge nodes that have started at their distances."""
    try:
        network = Distances(3 + len(ROUND_TRIPS))
    except Unavailable as error:
        pytest.skip(f"no network namespaces with TAP devices here: {error}")
    with contextlib.closing(network), Sites(
            tmp_path / "dev", network, "--staleness-bound", f"{BOUND}s") as sites:
        for index, node in enumerate(sites.everyone[3:], 3):
            node.stop()
            network.set_round_trip(index, ROUND_TRIPS[node.name])
            sites.join_only(node, sites.nodes[:3])
            node.run()
        yield sites


@needs_engine
@pytest.mark.slow
@pytest.mark.alone
def test_every_site_is_cut_off(far_sites, figure):
    """No click that a node could read is lost, and no allow is older than the bound."""
    sites, home, functions = far_sites, Home(far_sites), Functions(far_sites)
    edge, (_, killed, flooded) = sites.everyone[3:], sites.caches
    mail = home.add_tenant("acme")
    home.activate(functions.rule(1))
    key_name, key = home.add_key("acme")
    opted_out = address()
    consent = entrances.consent(home, mail._replace(key=key), opted_out)
    crowd = [address() for _ in range(FLOOD)]
    links = [link for at in range(0, FLOOD, 1_000) for link in home.links(mail, crowd[at:][:1_000])]
    sites.catch_up(*edge)
    await_allow(mail, *edge)
    users = {node: Site(node, home, mail) for node in edge}

    with repeating([step for site in users.values() for step in (site.click, site.check)], 0.5):
        eventually(lambda: all(site.allows and DONE in list(site.clicks.values())
                               for site in users.values()), "traffic at every site", every=0.1)
        idle_bytes = anonymous_bytes(flooded.pid)
        sites.isolate(*edge)
        cut = time.monotonic()
        home.revoke("acme", key_name)
        for site in users.values():
            home.suppress(mail, site.stopped[0])
        home.activate(functions.rule(2))
        changed = time.monotonic()

        outlast(CONTACT_SECONDS + 1, cut)
        assert consent(sites.replica).outcome == LATER
        statuses = flood(flooded, links)
        assert set(statuses) == {503}, statuses
        eventually(lambda: flooded.metric(OUTBOX) >= FLOOD, "a full outbox", every=0.1)

        outlast(CUT_SECONDS / 2, cut)
        kept = eventually(lambda: killed.metric(OUTBOX), "clicks in the outbox", every=0.1)
        users[killed].has_link_keys = False
        killed.kill()
        killed.run(wait=False)
        eventually(lambda: responds(killed) and killed.metric(OUTBOX) >= kept, "the same outbox")

        outlast(CUT_SECONDS, cut)
        outlast(2 * BOUND, changed)
        assert consent(sites.replica).outcome == LATER
        entries, memory = flooded.metric(OUTBOX), [anonymous_bytes(flooded.pid)]
        file_bytes = (flooded.data / "outbox.mdb").stat().st_blocks * 512
        sites.network.heal()
        healed, left = time.monotonic(), []

        def is_empty():
            memory.append(anonymous_bytes(flooded.pid))
            left.append((time.monotonic(), flooded.metric(OUTBOX)))
            return left[-1][1] == 0
        eventually(is_empty, "an empty outbox", DEADLINE + FLOOD // 50, every=0.1)
        sites.catch_up(*edge)
        await_allow(mail, *edge)

    for node in sites.caches:
        eventually(lambda: node.metric(OUTBOX) == 0, f"an empty outbox at {node.name}", every=0.1)
    sites.settle()
    first_sent = next(at for at, count in left if count < entries)
    figure(f"cut off for {healed - cut:.0f} s; {killed.name} was killed with {kept:.0f} clicks in "
           "its outbox")
    figure(f"{flooded.name} emptied an outbox of {entries:.0f} clicks "
           f"({file_bytes / 2**20:.1f} MiB) {left[-1][0] - healed:.1f} s after healing, of which "
           f"{first_sent - healed:.1f} s until the first; memory {idle_bytes >> 20} MiB before, "
           f"{memory[0] >> 20} MiB with the outbox, at most {max(memory) >> 20} MiB while sending")
    faults = Counter()
    for node, site in users.items():
        clicked = [*site.clicks, *(crowd if node is flooded else [])]
        lost = list(home.reasons(mail, clicked).values()).count(None)
        late = sum(asked > changed + BOUND * CLOCK_TOLERANCE for asked in site.allows)
        figure(f"{node.name} at {ROUND_TRIPS[node.name]} ms: {lost} of {len(clicked)} readable "
               f"clicks lost, {site.unreadable} not counted after the kill; {late} of "
               f"{site.checks} checks allowed beyond the bound")
        faults += Counter({(node.name, "lost clicks"): lost, (node.name, "late allows"): late})
    assert not faults
    assert home.reasons(mail, [opted_out])[opted_out], "the revoked key removed an opt-out"


@pytest.mark.slow
@needs_engine
def test_updates_of_a_rule_postpone_no_mail(networks, tmp_path, figure):
    """Healthy nodes of each role keep deciding while one version after another is deployed."""
    updates, decided = 100 if FULL else 3, []
    with Sites(tmp_path / "dev", networks(5)) as sites:
        home, functions, nodes = Home(sites), Functions(sites), sites.everyone[2:]
        mail = home.add_tenant("acme")

        def update(version):
            deploy(sites, functions.rule(version))
            for node in nodes if version in (0, updates) else ():
                eventually(lambda: check(node, [forbidden(version)]) == ["deny"],
                           f"{node.name} runs version {version}", every=0.1)

        def check(node, people):
            return ["postponed" if result.get("not_before") else result["decision"]
                    for result in Api(node, mail.key).check_many(people)]

        def sender(node):
            return lambda: decided.extend(check(node, [address()]) + check(node, [
                address() for _ in range(10)]))

        sites.catch_up(*nodes)
        update(0)
        await_allow(mail, *nodes)
        with repeating([sender(node) for node in nodes], 0.05):
            eventually(lambda: "allow" in decided, "traffic")
            for version in range(1, updates + 1):
                update(version)
            outlast(BOUND + 1 if FULL else 0)  # a rule that is wrongly overdue shows only now
    counts = Counter(decided)
    figure(f"{updates} updates, decisions {dict(counts)}")
    # On a busy machine, a cache node's lookup can exceed its half second and return `unknown`.
    assert counts.keys() <= {"allow", "unknown"}, counts


def test_a_replica_behind_nat_is_no_finding(networks, tmp_path):
    """The replica opens its connections itself, and gets no datagram."""
    with Sites(tmp_path / "dev", networks(4, "namespaces")) as sites:
        replica = sites.replica

        def findings():
            """Those that name the replica, except for this machine's disk and the test's ports."""
            report = json.loads(sites.cli(sites.node, "doctor", "--json").stdout)
            return [one for one in report["findings"] if replica.name in one["text"]
                    and one.get("cause") not in ("disk_space", "engine_unsupported")
                    and "admin port" not in one["text"]]

        replica.stop()
        put_behind_nat(sites.network, 3)
        sites.join_only(replica, sites.nodes[:3])
        replica.run()
        outlast(60 if FULL else 12)  # time for the voters' probes to fail
        sites.catch_up(replica)
        eventually(lambda: not findings(), "no finding about the replica", every=0.5)
