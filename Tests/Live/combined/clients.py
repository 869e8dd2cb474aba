"""The senders, recipients and feed readers. Each tells the judge what it was promised."""

import collections
import contextlib
import functools
import http.client
import json
import random
import time

from api import FORM, ONE_CLICK
from cluster import Answer, Dialed, address, eventually, exchange, outlast, split
from edge.functions import forbidden
from edge.traffic import repeating

from .judge import OTHER

PATIENCE_SECONDS = 8
"""A node responds within 4 seconds, also if it must refuse."""
LINKS_PER_ROUND = 600
OVERLOAD_CALLERS = 150
"""At each node. One thread drives them, because hundreds would starve the other clients."""
NO_RESPONSE = Answer(0, [], b"no response")
IDLE = collections.defaultdict(collections.deque)
"""The open connections to each process. A TLS handshake costs more than ten requests."""


def request(node, path, body=None, key=None):
    """A GET, or a POST of a form or a dictionary."""
    headers = {"Authorization": f"Bearer {key}"} if key else {}
    if body is not None:
        headers["Content-Type"] = "application/json" if isinstance(body, dict) else FORM
        body = json.dumps(body) if isinstance(body, dict) else body
    idle = IDLE[node.http, node.pid]
    try:
        connection = idle.popleft()
    except IndexError:
        connection = Dialed(*split(node.http), timeout=PATIENCE_SECONDS)
    try:
        answer = exchange(connection, "POST" if body else "GET", path, body, headers)
    except (OSError, http.client.HTTPException):
        connection.close()
        return NO_RESPONSE
    idle.append(connection)
    return answer


def close_connections():
    while IDLE:
        for connection in IDLE.popitem()[1]:
            connection.close()


@contextlib.contextmanager
def overloading(nodes, path):
    """Within the block, many callers at each node repeat a request, whatever its response."""
    def repeat(callers):
        callers.rotate()
        caller = callers[0]
        try:
            if caller.sock and random.random() < 0.03:
                caller.close()  # leaves unanswered
            elif caller.sock:
                caller.getresponse().read()
            caller.request("GET", path)
        except (OSError, http.client.HTTPException):
            caller.close()
            outlast(0.1)

    with contextlib.ExitStack() as stack:
        crowds = [collections.deque(
            stack.enter_context(contextlib.closing(
                Dialed(*split(node.http), timeout=PATIENCE_SECONDS)))
            for _ in range(OVERLOAD_CALLERS)) for node in nodes]
        for crowd in crowds:
            with contextlib.suppress(OSError):  # the node may have another fault
                for caller in crowd:  # first, because handshakes are slow under the load
                    caller.connect()
        for caller in (caller for crowd in crowds for caller in crowd if caller.sock):
            with contextlib.suppress(OSError):
                caller.request("GET", path)
        with repeating([functools.partial(repeat, crowd) for crowd in crowds], 0.001):
            yield


def decisions(node, mail, people):
    """The response to a check, and its decisions. Postponed mail counts as `unknown`."""
    answer = request(node, "/v1/check", mail.scope | {"addresses": people}, mail.key)
    if answer.status != 200:
        return answer, ["unknown"] * len(people)
    return answer, ["unknown" if one.get("not_before") else one["decision"]
                    for one in answer.json()["results"]]


class FeedReader:
    """Follows one tenant's feed, and moves between the nodes with its cursor."""

    def __init__(self, sites, judge, mail):
        self.sites, self.judge, self.mail = sites, judge, mail
        self.node, self.cursor, self.records = sites.node, "0", {}

    def read(self):
        """Reads one response; returns the time until which the reader has every entry, or 0."""
        began = time.monotonic()
        answer = request(self.node, f"/v1/changes?after={self.cursor}", key=self.mail.key)
        self.judge.responded(began, self.node, "feed", answer)
        rows = list(map(json.loads, answer.text.splitlines())) if answer.status == 200 else [{}]
        for row in rows:
            if "person" in row:
                self.records[row["person"], row["reason"]] = row["suppressed"]
            self.cursor = row.get("cursor", self.cursor)
        if answer.status != 200 or random.random() < 0.1:
            self.node = random.choice(self.sites.nodes)
        age = rows[-1].get("staleness_ms")
        return 0 if age is None else began - (age + 1) / 1_000

    def catch_up(self):
        since = time.monotonic()
        eventually(lambda: self.read() > since, "the end of the feed", every=0.1)


class Clients:
    """Makes the steps that threads repeat for the whole seed."""

    def __init__(self, sites, judge):
        self.sites, self.judge, self.links = sites, judge, collections.deque()
        self.readers = [FeedReader(sites, judge, mail) for mail in sites.mails]

    def steps(self):
        return [self.resubscribe, self.call_function, *(reader.read for reader in self.readers),
                *(functools.partial(step, node) for node in self.sites.everyone
                  for step in (self.opt_out, self.check))]

    def prepare_links(self):
        """Call this while the cluster is healthy."""
        while len(self.links) < LINKS_PER_ROUND:
            made = []
            for mail in self.sites.mails:
                people = [address() for _ in range(100)]
                made += [(mail, who, link["token"]) for who, link in
                         zip(people, self.sites.home.links(mail, people), strict=True)]
            self.links.extend(random.sample(made, len(made)))

    def suppress(self, node, mail, who):
        began = time.monotonic()
        body = mail.scope | {"address": who, "reason": mail.reason}
        answer = request(node, "/v1/suppressions", body, mail.key)
        self.judge.responded(began, node, "opt-out", answer)
        return answer

    def opt_out(self, node):
        """By a click or the API; the node must then respect its own acknowledgment."""
        pid = node.pid
        if random.random() < 0.5 and len(self.links) > len(self.sites.everyone):
            began, (mail, who, token) = time.monotonic(), self.links.popleft()
            answer = request(node, f"/u/{token}", ONE_CLICK)
            self.judge.responded(began, node, "click", answer)
        else:
            mail, who = random.choice(self.sites.mails), address()
            answer = self.suppress(node, mail, who)
        if answer.status == 200:
            is_local = answer.header("quell-durability") == "local"
            self.judge.acknowledged(mail, [who], only_at=node if is_local else None)
            if decisions(node, mail, [who])[1] == ["allow"] and node.pid == pid:
                self.judge.find(OTHER, f"{node.name} allowed {who} after it acknowledged")

    def check(self, node):
        """A stranger must be allowed, and no recipient whom an old opt-out or rule stops."""
        began, mail = time.monotonic(), random.choice(self.sites.mails)
        people = self.judge.old_opt_outs(mail, began, random.choice([2, 12]))
        rules = self.judge.old_rules(mail, began)
        stopped = people + [forbidden(rule.number) for rule in rules]
        answer, (stranger, *said) = decisions(node, mail, [address(), *stopped])
        self.judge.responded(began, node, "check", answer, stranger)
        self.judge.decided(node, people, said[:len(people)])
        self.judge.decided_by_rules(node, rules, said[len(people):])
        if (key := self.judge.old_revoked_key(began)) and random.random() < 0.2:
            self.judge.decided(node, ["a revoked key"],
                               decisions(node, mail._replace(key=key), [address()])[1])

    def call_function(self):
        began, node = time.monotonic(), random.choice(self.sites.everyone)
        self.judge.responded(began, node, "function", request(node, "/f/hello/Ada"))

    def resubscribe(self):
        """An opt-out, its consent at another node, and sometimes a second opt-out."""
        mail, who = random.choice(self.sites.mails), address()
        first = self.suppress(entrance := random.choice(self.sites.everyone), mail, who)
        if first.status != 200 or entrance is self.sites.site:  # a site returns no ID
            return
        began, node = time.monotonic(), random.choice(self.sites.nodes)
        answer = request(node, "/v1/consents", mail.scope | {
            "address": who, "reason": mail.reason, "observed": [first.json()["id"]],
            "evidence": {"method": "form"}}, mail.key)
        self.judge.responded(began, node, "consent", answer)
        if random.random() < 0.5:
            if self.suppress(random.choice(self.sites.everyone), mail, who).status == 200:
                self.judge.acknowledged(mail, [who])
        elif answer.status == 200 and entrance in self.sites.nodes:
            # A cache node repeats a slow write at another voter, whose ID this consent lacks.
            self.judge.consented(mail, who)
