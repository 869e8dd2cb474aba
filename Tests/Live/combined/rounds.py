"""Plays one seed.

    faults and commands ─► mend ─► wait for health, or follow the advice ─► compare ─► next round

A round has one fault or up to four. With several, only safety and healing are judged, and an
admin may also hold the cluster.
"""

import contextlib
import itertools
import json
import random
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from api import Api
from cluster import DEADLINE, address, eventually, outlast
from edge.traffic import repeating

from . import faults
from .admins import Admins
from .clients import Clients, decisions, request
from .deployment import BOUND
from .judge import OTHER, UNHEALED, Judge
from .operators import RULES, Operator

PAUSE_SECONDS = 1
"""Between two steps of one client, which makes about 20 requests a second in all."""
ADVICE_SECONDS = 15
"""How long an operator lets the cluster heal by itself, and waits after each command."""


class Seed:
    """The rounds of one seed on one deployment."""

    def __init__(self, sites, number, kinds=tuple(faults.KINDS), single_share=0.5):
        self.sites, self.number, self.kinds, self.single_share = sites, number, kinds, single_share
        self.judge = Judge()
        self.clients, self.operator = Clients(sites, self.judge), Operator(sites, self.judge)
        self.admins, self.lasting = Admins(sites, self.judge), []

    def play(self, seconds):
        with self.traffic():
            end = time.monotonic() + seconds
            for number in itertools.count(1):
                if not self.play_round(number):
                    return
                if time.monotonic() > end:
                    break
        self.compare_at_rest()

    @contextlib.contextmanager
    def traffic(self):
        for name in RULES:
            self.operator.activate_rule(name)
        self.operator.back_up(self.sites.node)
        assert not self.judge.failures, self.judge.failures
        self.clients.prepare_links()
        for node in self.sites.nodes:
            self.copy_disk(node)
        assert self.await_health() == [], "the cluster is not healthy before the first fault"
        with repeating([*self.clients.steps(), self.supervise], PAUSE_SECONDS):
            yield

    def supervise(self):
        """Starts a node again that has exited by itself, as systemd does."""
        for node in self.sites.exited():
            self.judge.find(OTHER, f"{node.name} exited:\n{node.log_end()[-600:]}")
            self.sites.resume(node)

    def copy_disk(self, node):
        node.pause()
        self.sites.copy(node.data, self.sites.copy_of(node))
        node.signal(signal.SIGCONT)

    # One round.

    def choose_faults(self, chance):
        """Pairs of a fault's name and a node."""
        chosen, claimed = [], set()
        for _ in range(1 if chance.random() < self.single_share else chance.randint(2, 4)):
            kind = faults.KINDS[name := chance.choice(self.kinds)]
            node = chance.choice(getattr(self.sites, kind.targets))
            claims = {what if what in faults.SINGLE else (what, node) for what in kind.claims}
            if not claims & claimed:
                claimed |= claims
                chosen.append((name, node))
        return chosen

    def play_round(self, number):
        """Returns whether the cluster has healed."""
        chance, judge = random.Random(f"{self.number}/{number}"), self.judge
        chosen = self.choose_faults(chance)
        name = f"round {number}: " + ", ".join(f"{kind} {node.name}" for kind, node in chosen)
        lost = [node for kind, node in chosen if "lost disk" in faults.KINDS[kind].claims]
        self.clients.prepare_links()
        self.operator.prepare_keys()
        self.admins.prepare(has_wrong_clock="clock_step" in dict(chosen))
        judge.say(name)
        judge.counts["rounds with one fault" if len(chosen) == 1 else "rounds with more"] += 1
        began = time.monotonic()
        affected = self.break_and_mend(chosen, chance, random.Random(f"{self.number}/{name}"))
        self.admins.await_hold()
        # A voter without its witness file needs the others, which another fault may have hit.
        is_unwitnessed = len(chosen) > 1 and "lost_witness" in dict(chosen)
        commands = self.await_health(bool(lost) or is_unwitnessed or self.admins.may_be_held)
        while self.lasting:
            next(self.lasting.pop(), None)
        if commands is None:
            judge.find(UNHEALED, name)
            return False
        if len(chosen) == 1:
            judge.review_round(name, began, affected)
            if "recover accept" in commands:
                judge.find(OTHER, f"{name} needed `quell recover accept`")
        if any(self.operator.back_up(node) for node in lost):
            judge.find(UNHEALED, f"{name}; the node makes no backup")
        else:
            healer = "the named command" if commands else "themselves"
            judge.counts[f"rounds healed by {healer}"] += 1
        judge.healed()
        self.compare()
        for node in lost:  # an older copy would be of a node that was replaced
            self.copy_disk(node)
            self.sites.catch_up(*self.sites.everyone)
        return True

    def break_and_mend(self, chosen, chance, admins_chance):
        """Returns the nodes that the faults have affected."""
        affected, active, commands = set(), [], []
        pids = [node.pid for node in self.sites.everyone]

        def own_chance():
            return random.Random(chance.random())

        def start_command():
            node = chance.choice(
                [one for one in self.sites.nodes if len(chosen) > 1 or one not in affected])
            commands.append(pool.submit(chance.choice(self.operator.actions), node, own_chance()))

        with ThreadPoolExecutor(4) as pool:
            try:
                if len(chosen) > 1:
                    start_command()
                for name, node in chosen:
                    outlast(chance.uniform(0, 2))
                    self.judge.say(f"    {name} {node.name}")
                    playing = self.lasting if faults.KINDS[name].lasts else active
                    playing.append(faults.KINDS[name].play(self.sites, node, own_chance()))
                    affected.update(next(playing[-1]))
                    if "lost disk" in faults.KINDS[name].claims:
                        self.judge.lost_disk(node)
                holds = len(chosen) > 1 and admins_chance.random() < 0.5
                commands.append(pool.submit(self.admins.play, affected, holds, admins_chance))
                for _ in range(2):
                    start_command()
                    outlast(chance.uniform(2, BOUND))
            finally:
                for fault in chance.sample(active, len(active)):
                    outlast(chance.uniform(0, 1))
                    next(fault, None)
                # A stated limit: a node that restarts has forgotten the addresses of its peers.
                while self.lasting and pids != [node.pid for node in self.sites.everyone]:
                    next(self.lasting.pop(), None)
                self.judge.say("    mended")
        for command in commands:
            command.result()
        return affected

    def await_health(self, may_intervene=False):
        """The commands that were needed, or None if the cluster does not become healthy.

        Without `may_intervene`, no advice is followed.
        """
        began = advised = time.monotonic()
        commands, voters = [], itertools.cycle(self.sites.voters)
        while time.monotonic() < began + DEADLINE:
            voter = next(voters)
            if all(request(node, "/readyz").status == 200 for node in self.sites.everyone) and not (
                    self.operator.complaints(voter)):
                self.sites.catch_up(*self.sites.everyone)
                self.judge.say(f"    healthy after {time.monotonic() - began:.1f} s")
                return commands
            if may_intervene and time.monotonic() > advised + ADVICE_SECONDS and (
                    command := self.operator.follow_advice(voter)):
                commands.append(command)
                advised = time.monotonic()
            outlast(1)
        for voter in self.sites.voters:
            self.judge.say(f"    doctor on {voter.name}: {self.operator.complaints(voter)}")
        return None

    # Comparisons, in a healthy cluster.

    def compare(self):
        """Every node has every opt-out, consent, rule and setting."""
        sites, judge = self.sites, self.judge
        promised = {mail: judge.promised(mail) for mail in sites.mails}
        sites.catch_up(*sites.everyone)
        for node in sites.everyone:
            for mail, wanted in promised.items():
                judge.review_recipients(node, wanted, self.decide(node, mail, list(wanted)))
            self.admins.compare(node)
            for _, key in judge.revoked[-3:]:
                if decisions(node, sites.mails[0]._replace(key=key), [address()])[0].status != 401:
                    judge.find(OTHER, f"{node.name} does not refuse a revoked key")
            for mail in self.operator.topics[-3:]:
                if decisions(node, mail, [address()])[0].status != 200:
                    judge.find(OTHER, f"{node.name} lacks the topic {mail.topic}")

    @staticmethod
    def decide(node, mail, people):
        def decided(some):
            said = decisions(node, mail, some)[1]
            return "unknown" not in said and said
        return [decision for at in range(0, len(people), 500) for decision in eventually(
            lambda: decided(people[at:at + 500]), f"decisions at {node.name}", every=0.2)]

    def compare_at_rest(self):
        """Without traffic, the nodes are equal, the feeds are complete and the backups whole."""
        sites, judge = self.sites, self.judge
        for node in sites.caches:
            eventually(lambda: node.metric("quell_cache_outbox_entries") == 0, "an empty outbox")
        self.compare()
        if self.operator.run(sites.node, "backup", "--check", sites.backups):
            judge.find(OTHER, "the backups are damaged")
        if len({sites.cli(node, "settings", "export").stdout for node in sites.nodes}) > 1:
            judge.find(OTHER, "the nodes' settings differ")
        for reader in self.clients.readers:
            exports = [self.export(node, reader.mail) for node in sites.nodes]
            if len(set(exports)) > 1:
                judge.find(OTHER, f"the nodes' exports of {reader.mail.tenant} differ")
            reader.catch_up()
            judge.review_feed(reader.records, list(map(json.loads, exports[0])))
        # Only now, because it would hide differences. It may still have to copy history.
        if self.operator.run(sites.node, "repair", "--deep"):
            judge.find(OTHER, "`quell repair` fails in a healthy cluster")

    @staticmethod
    def export(node, mail):
        answer = Api(node, mail.key).send("GET", "/v1/export")
        assert answer.status == 200, answer
        return frozenset(answer.text.splitlines())
