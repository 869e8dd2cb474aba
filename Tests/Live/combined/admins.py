"""Contradicting admin commands on both sides of the faults, and what must stand afterwards.

Each round has a tenant of its own. For each of its settings, an admin sends one value to a node
with a fault, repeats that if it fails, and then sends another value to the other nodes.
"""

import contextlib
import http.client
import json
import random
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from cluster import address, call, eventually
from edge.home import Mail, unique

from .clients import NO_RESPONSE, PATIENCE_SECONDS, decisions, request
from .judge import OTHER, OVERTURNED


@dataclass
class Setting:
    """One field of the row with this name, in a list that cache nodes also serve."""

    listing: str
    name: str
    member: str
    values: tuple
    change: Callable
    """The method, path and body of the request that sets a value."""
    allowed: set
    """The last acknowledged value, and those of later requests that may have changed it."""
    late: set = field(default_factory=set)
    """The values of failed requests that the design lets win over a later one."""


def settings_of(tenant):
    def post(route, **body):
        return "POST", f"/v1/{route}", {"tenant": tenant} | body

    def topic(is_deleted):
        if is_deleted:
            return "DELETE", f"/v1/topics?tenant={tenant}&stream=marketing&topic=news", None
        return post("topics", stream="marketing", name="news")

    def prefix(path):
        if path:
            return "POST", "/v1/functions/prefixes", {"prefix": path}
        return "DELETE", f"/v1/functions/prefixes?prefix=/{tenant}", None

    streams, topics, keys = (f"{kind}?tenant={tenant}" for kind in ("streams", "topics", "keys"))
    other = f"{tenant}-2"
    return [
        Setting(streams, "offers", "class", ("transactional", "marketing"),
                lambda kind: post("streams", name="offers", essential=False, **{"class": kind}),
                {None}),
        Setting(streams, "transactional", "essential", (None, True),
                lambda on: post("essential", stream="transactional", essential=bool(on)), {True}),
        Setting(topics, "news", "deleted", (True, False), topic, {False}),
        Setting(keys, "app", "rate_limit", ("900/s", "800/s"),
                lambda rate: post("key-limits", name="app", rate_limit=rate), {None}),
        Setting(keys, "worker", "name", ("worker", "worker"),
                lambda name: post("keys", name=name, scopes=["check"]), {None}),
        Setting("tenants", other, "name", (other, other),
                lambda name: ("POST", "/v1/tenants", {"name": name, "starter": True}), {None}),
        Setting("functions/prefixes", f"/{tenant}", "prefix", (None, f"/{tenant}"), prefix,
                {f"/{tenant}"})]


class Admins:
    def __init__(self, sites, judge):
        self.sites, self.judge = sites, judge
        self.settings, self.current, self.keys = [], [], []
        self.has_wrong_clock = self.must_be_held = self.may_be_held = False

    def send(self, node, method, path, body=None):
        headers = {"Authorization": f"Bearer {self.sites.admin_key}",
                   "Content-Type": "application/json"}
        with contextlib.suppress(OSError, http.client.HTTPException):
            return call(node.admin, method, path, body and json.dumps(body), headers,
                        PATIENCE_SECONDS)
        return NO_RESPONSE

    def prepare(self, has_wrong_clock):
        """Call this while the cluster is healthy."""
        home, tenant = self.sites.home, unique("shop")
        self.keys.append(home.admin("/v1/tenants", name=tenant, starter=True)["key"])
        home.admin("/v1/topics", tenant=tenant, stream="marketing", name="news")
        home.admin("/v1/functions/prefixes", prefix=f"/{tenant}")
        self.sites.catch_up(*self.sites.nodes)
        self.current, self.has_wrong_clock = settings_of(tenant), has_wrong_clock
        self.settings += self.current
        self.must_be_held = self.may_be_held = False

    def play(self, affected, holds, chance):
        faulty = [node for node in self.sites.nodes if node in affected] or self.sites.nodes
        others = [node for node in self.sites.nodes if node not in affected] or self.sites.nodes

        def contradict(setting, seed):
            own = random.Random(seed)
            first, second = own.sample(setting.values, 2)
            attempts = (first, [own.choice(faulty)] * 2), (second, own.choices(others, k=3))
            for value, nodes in attempts:
                for node in nodes:
                    if self.change(node, setting, value):
                        break

        with ThreadPoolExecutor(len(self.current)) as pool:
            jobs = pool.map(contradict, self.current, [chance.random() for _ in self.current])
            if holds:
                self.hold([chance.choice(faulty), chance.choice(others)], chance.random() < 0.5)
            list(jobs)

    def change(self, node, setting, value):
        """Returns False if an admin would try again."""
        began, (method, path, body) = time.monotonic(), setting.change(value)
        answer = self.send(node, method, path, body)
        self.judge.say(f"    {node.name}: {setting.name} {setting.member}={value}: {answer.status}")
        self.judge.counts[f"admin commands with status {answer.status}"] += 1
        if answer.status == 200:
            setting.allowed = {value}
            self.keys += filter(None, [answer.json().get("key")])
        elif answer.status in (0, 503):
            self.judge.failed(began, node, f"{method} {path}", answer.text[-160:])
            if "nothing was changed" not in answer.text.lower():
                setting.allowed.add(value)
                if limit := self.stated_limit(method, path, answer):
                    setting.late.add(value)
                    self.judge.limits[limit] += 1
            return False
        elif answer.status != 409 or setting.allowed == {None}:
            self.judge.find(OTHER, f"{node.name} refused {method} {path} for good: {answer}")
        return True

    def stated_limit(self, method, path, answer):
        """Why this failed request may win over a later one, or None."""
        if method == "DELETE" and "prefixes" in path:
            return "an emergency removal arrives late"
        if answer.status and "may still take effect" not in answer.text:
            return None
        if method == "DELETE":
            return "a deletion was cut off after its lease"
        return "a wrong clock numbered a failed write" if self.has_wrong_clock else None

    def hold(self, nodes, accepts):
        """A hold that fails may still arrive, also after an acceptance."""
        def succeeds(node, action):
            status = self.send(node, "POST", "/v1/recovery", {"action": action}).status
            self.judge.say(f"    {node.name}: recover {action}: {status}")
            self.judge.counts[f"`recover {action}` with status {status}"] += 1
            return status == 200

        self.judge.held_until = float("inf")
        for node in nodes:
            if succeeds(node, "hold"):
                self.must_be_held = not accepts
                self.may_be_held |= not (accepts and succeeds(node, "accept"))
                return
            self.may_be_held = True

    def await_hold(self):
        """After the faults, an acknowledged hold reaches every node."""
        for node in self.sites.everyone if self.must_be_held else ():
            eventually(lambda node=node: request(node, "/readyz").status == 503 and decisions(
                node, self.sites.mails[0], [address()])[1] == ["unknown"], f"a hold at {node.name}")

    def compare(self, node):
        """Call this when the node has caught up."""
        rows = {}
        settings = [] if node is self.sites.site else self.settings  # a site refuses admin keys
        for listing in {setting.listing for setting in settings}:
            answer = self.send(node, "GET", f"/v1/{listing}")
            assert answer.status == 200, answer
            listed, = answer.json().values()
            rows |= {(listing, row.get("name") or row["prefix"]): row for row in listed}
        for setting in settings:
            value = rows.get((setting.listing, setting.name), {}).get(setting.member)
            if value not in setting.allowed | setting.late:
                self.judge.find(OVERTURNED, f"{node.name} has {setting.member}={value} for "
                                f"{setting.name} in {setting.listing}, not {setting.allowed}")
        for number, key in enumerate(self.keys):
            if decisions(node, Mail("", key, topic="*"), [address()])[0].status != 200:
                self.judge.find(OVERTURNED, f"{node.name} refuses the issued key {number}")
