"""Random events at a provider mean the same whether webhooks or provider repair bring them.

Each sequence is played in two tenants with a list and a repairing forwarder each. One tenant gets
every webhook, and the other none. Both must agree with the table in the manual's page on repair.
"""

import contextlib
import itertools
import json
import random
import time
from typing import NamedTuple

from api import Api
from cluster import call, outlast
from provider_lists import ProviderList, Repairer
from subscriber import EVIDENCE

TOPICS = {"m": ["news", "offers"], "p": ["deals"], "tx": ["digest", "resets"]}
MAIL = frozenset((stream, topic) for stream, topics in TOPICS.items() for topic in topics)
MARKETING = frozenset(mail for mail in MAIL if mail[0] != "tx")
FACTS = {"global": ["everything"], "sendgrid": ["list"], "mailgun": ["everything", "tags"],
         "postmark": ["list", "complaint", "bounce"], "ses": ["complaint", "bounce"]}
ENTRIES = {"complaint": {"reason": "SpamComplaint"}, "bounce": {"reason": "HardBounce"},
           "tags": {"tags": ("sale",)}}
SCOPES = [("m", "news"), ("m", "*"), ("tx", "digest"), ("tx", "*")]
EVENTS = {"at the provider": 6, "in Quell": 2, "consent": 4, "one topic": 1, "deleted": 1,
          "echo": 1}
REPLY = "550 5.1.1 User unknown"
LONG_AGO = 1_600_000_000


class Setup(NamedTuple):
    """A provider's list, and the flags of its forwarder."""

    kind: str
    stream: str
    topic: str
    mail_class: str


SETUPS = [Setup(kind, *scope, mail_class) for kind, scope, mail_class
          in itertools.product(FACTS, SCOPES, ("marketing", "transactional"))]


def mail_of(stream, topic):
    return {mail for mail in MAIL if mail[0] == stream and topic in ("*", mail[1])}


def stopped_by(fact, setup, by_webhook):
    """The mail that a fact stops. Only a webhook has a bounce's reply and a tag's mapping."""
    if fact == "list" or fact == "tags" and by_webhook:
        return mail_of(setup.stream, setup.topic)
    if fact == "tags" and setup.stream != "tx":
        return mail_of(setup.stream, "*")
    return MAIL if fact == "bounce" and by_webhook else MARKETING


def webhook_body(kind, fact, who):
    """The provider's event; the fact `echo` is its report of an entry that Quell has added."""
    now = time.time()
    if kind in ("global", "sendgrid"):
        event = {"everything": {"event": "unsubscribe"},
                 "list": {"event": "group_unsubscribe", "asm_group_id": 42},
                 "echo": {"event": "dropped", "reason": "Unsubscribed Address"}}[fact]
        return [{"email": who, "timestamp": int(now), "sg_event_id": str(now), **event}]
    if kind == "mailgun":
        event = {"event": "unsubscribed", "tags": ["sale"] * (fact == "tags")}
        if fact == "echo":
            event = {"event": "failed", "severity": "permanent", "reason": "suppress-unsubscribe"}
        return {"event-data": {"recipient": who, "timestamp": now, **event}}
    if kind == "postmark":
        change = {"RecordType": "SubscriptionChange", "Recipient": who, "SuppressSending": True,
                  "SuppressionReason": "ManualSuppression", "MessageStream": "news"}
        return {"list": {**change, "Origin": "Recipient"}, "echo": {**change, "Origin": "Customer"},
                "complaint": {"RecordType": "SpamComplaint", "Email": who},
                "bounce": {"RecordType": "Bounce", "Type": "HardBounce", "Email": who,
                           "Details": f"smtp;{REPLY}"}}[fact]
    recipient = {"emailAddress": who}
    if fact == "complaint":
        return {"notificationType": "Complaint", "mail": {},
                "complaint": {"complainedRecipients": [recipient]}}
    if fact == "bounce":
        recipient |= {"status": "5.1.1", "diagnosticCode": f"smtp; {REPLY}"}
    return {"notificationType": "Bounce", "mail": {}, "bounce": {
        "bounceType": "Permanent", "bouncedRecipients": [recipient],
        "bounceSubType": "General" if fact == "bounce" else "OnAccountSuppressionList"}}


class Side:
    """One tenant, its list, and the mail that must be stopped for each recipient."""

    def __init__(self, cluster, name, setup, people, gets_webhooks):
        self.cluster, self.node, self.name = cluster, cluster.node, name
        self.setup, self.gets_webhooks = setup, gets_webhooks
        self.stopped = {who: set() for who in people}
        self.admin("tenants", name=name)
        for stream, topics in TOPICS.items():
            mail_class = "transactional" if stream == "tx" else "marketing"
            self.admin("streams", name=stream, essential=False, **{"class": mail_class})
            for topic in topics:
                self.admin("topics", stream=stream, name=topic)
        self.api = Api(self.node, self.add_key("check", "suppress", "consent"))
        self.mock = ProviderList(setup.kind)
        self.mock.checks_signatures = False
        (folder := cluster.dir.parent / name).mkdir()
        self.forwarder = Repairer(self, self.mock, folder, people, "--stream", setup.stream,
                                  "--topic", setup.topic, "--class", setup.mail_class)

    def admin(self, route, **body):
        headers = {"Authorization": f"Bearer {self.cluster.admin_key}",
                   "Content-Type": "application/json"}
        owner = {} if route == "tenants" else {"tenant": self.name}
        answer = call(self.node.admin, "POST", f"/v1/{route}", json.dumps(owner | body), headers)
        assert answer.status == 200, answer
        return answer.json()

    def add_key(self, *scopes):
        return self.admin("keys", name=scopes[0], scopes=scopes)["key"]

    def report(self, fact, who):
        if self.gets_webhooks:
            scope = f"{self.setup.stream}/{self.setup.topic}".removesuffix("/*")
            path = f"/f/webhook/{scope}?group.42={scope}&group.sale={scope}"
            answer = self.api.send("POST", path, webhook_body(self.setup.kind, fact, who))
            assert answer.status == 200, answer

    def list_long_ago(self, who, fact):
        self.mock.put(who, at=LONG_AGO, **ENTRIES.get(fact, {}))
        self.stopped[who] |= stopped_by(fact, self.setup, by_webhook=False)

    def stop_at_provider(self, who, fact):
        # Timestamps cannot tell two entries within seconds apart.
        outlast(self.mock.added.pop(who, 0) + 4 - time.time())
        # No round sees the entry before its webhook has arrived.
        with self.mock.lock:
            assert self.mock.put(who, **ENTRIES.get(fact, {}))
            self.report(fact, who)
        self.stopped[who] |= stopped_by(fact, self.setup, self.gets_webhooks)

    def stop_in_quell(self, who, stream, topic):
        self.api.suppress(who, stream, topic, "manual" if stream == "tx" else "unsubscribe")
        self.stopped[who] |= mail_of(stream, topic)

    def consent(self, who):
        for mark in self.api.marks(who):
            if mark["suppressed"]:
                names = mark["stream"], mark["topic"], mark["reason"]
                assert self.api.consent(who, mark["ids"], *names).status == 200
        self.stopped[who] = set()

    def take_news_back(self, who):
        version = self.api.ok("GET", f"/v1/preferences?stream=m&address={who}")["version"]
        self.api.ok("PUT", "/v1/preferences", {
            "address": who, "stream": "m", "topics": {"news": True}, "version": version,
            "evidence": EVIDENCE})
        self.stopped[who].discard(("m", "news"))

    def denied(self):
        people = list(self.stopped)
        found = {who: set() for who in people}
        for mail in MAIL:
            for who, result in zip(people, self.api.check_many(people, *mail), strict=True):
                assert result["decision"] != "unknown", result
                if result["decision"] == "deny":
                    found[who].add(mail)
        return found


class Sequence:
    """The same events on both sides."""

    def __init__(self, cluster, setup, seed, people_count):
        self.setup, self.seed, self.random = setup, seed, random.Random(f"{seed} {setup}")
        self.people = [f"r{number}@example.com" for number in range(people_count)]
        self.facts = {who: set() for who in self.people}  # since the recipient's last consent
        self.events_count = 0
        self.doubtful = "doubtful@example.com"
        self.sides = [
            Side(cluster, f"t{SETUPS.index(setup)}-{int(gets_webhooks)}", setup,
                 [*self.people, self.doubtful], gets_webhooks) for gets_webhooks in (True, False)]

    def fill_lists(self):
        """Entries from before the forwarder; one of them may be a copy of a record in Quell."""
        for who in (*self.people[:len(self.people) // 3], self.doubtful):
            fact = self.random.choice(FACTS[self.setup.kind])
            self.facts[who] = {fact}
            for side in self.sides:
                side.list_long_ago(who, fact)
        self.copied = self.setup.stream, TOPICS[self.setup.stream][0]
        for side in self.sides:
            side.stop_in_quell(self.doubtful, *self.copied)

    def possible_events(self, who):
        """A provider sends no mail to a listed address, so its recipient cannot react to any."""
        listed = [who in side.mock.entries for side in self.sides]
        is_stopped = any(side.stopped[who] for side in self.sides)
        is_blocked = self.facts[who] & {"complaint", "bounce"}
        is_possible = {
            "at the provider": not any(listed), "in Quell": True, "consent": is_stopped,
            "one topic": is_stopped and not is_blocked, "deleted": all(listed),
            "echo": listed[0] and who in self.sides[0].mock.added}
        return {event: weight for event, weight in EVENTS.items() if is_possible[event]}

    def act(self, who):
        possible = self.possible_events(who)
        event, = self.random.choices(list(possible), possible.values())
        fact = self.random.choice(FACTS[self.setup.kind])
        scope = self.random.choice([*SCOPES, ("m", "offers"), ("p", "deals")])
        self.events_count += 1
        for side in self.sides:
            if event == "at the provider":
                side.stop_at_provider(who, fact)
                self.facts[who].add(fact)
            elif event == "in Quell":
                side.stop_in_quell(who, *scope)
            elif event == "consent":
                side.consent(who)
                self.facts[who] = set()
            elif event == "one topic":
                side.take_news_back(who)
            elif event == "echo":
                side.report("echo", who)
            else:
                with side.mock.lock:
                    side.mock.entries.pop(who, None)

    def settle(self):
        """The round that is running and a whole one, on each side."""
        goals = [len(side.forwarder.events()) + 2 for side in self.sides]
        for side, goal in zip(self.sides, goals, strict=True):
            side.forwarder.rounds(max(goal - len(side.forwarder.events()), 0))

    def disagreements(self):
        answers = [side.denied() for side in self.sides]
        for side, found in zip(self.sides, answers, strict=True):
            expected = dict(side.stopped)
            if self.doubtful in side.forwarder.conflicts():
                expected[self.doubtful] = mail_of(*self.copied)
            yield from (f"{side.name} {self.setup}, seed {self.seed}: {who} is denied "
                        f"{sorted(found[who])}, expected {sorted(mail)}"
                        for who, mail in expected.items() if found[who] != mail)
        yield from (f"{self.setup}, seed {self.seed}: webhooks change the answers for {who}"
                    for who in self.people if answers[0][who] != answers[1][who]
                    and not self.facts[who] & {"bounce", "tags"})

    def play(self, waves_count):
        """Returns the first disagreements; each wave has one event for each recipient."""
        self.fill_lists()
        with contextlib.ExitStack() as stack:
            for side in self.sides:
                stack.enter_context(side.mock)
                stack.enter_context(side.forwarder)
            self.settle()
            found = list(self.disagreements())
            for _ in range(waves_count):
                if found:
                    break
                for who in self.people:
                    self.act(who)
                self.settle()
                found = list(self.disagreements())
        return found
