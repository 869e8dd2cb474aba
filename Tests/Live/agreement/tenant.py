"""The tenant of one sequence: its key, its connections, its links and its forwarder."""

import re
import subprocess
import threading
from collections import defaultdict
from urllib.parse import urlencode

from cluster import BINARY, eventually, quell

from .model import ESSENTIAL, PEOPLE, SOFT_BOUNCE_DAYS, TRANSACTIONAL, TRANSACTIONAL_CLASS, Model
from .testbed import CACHES, VOTERS
from .wire import Http, request

KEY_SCOPES = ["check", "suppress", "consent", "import", "export", "link", "changes"]
TAG = "spring"
ADMIN_CALLS = threading.Semaphore(16)
"""A closed connection counts against the admin listener's 64 until the node has noticed."""
FORWARDED = ("m", "news")
"""The stream and topic whose suppressions the forwarder copies."""


class Refused(Exception):
    """A node or a command did not give an answer."""


def successful(answer):
    if answer.status != 200:
        raise Refused(answer)
    return answer


def owner_field(owner):
    """The request field that names an address or a domain."""
    return {"address" if "@" in owner else "domain": owner}


def checkboxes(page):
    """The value and state of each topic's box: `checked`, `disabled` or empty."""
    boxes = re.findall(r'name="send" value="(\w+)" ?(\w*)><span><bdi>(\w+)', page)
    return {topic: (value, state) for value, state, topic in boxes}


class Tenant:
    """A tenant with the model's streams and topics."""

    def __init__(self, testbed, name, stores_addresses=False):
        self.testbed, self.name, self.model = testbed, name, Model()
        self.folder = testbed.cluster.dir.parent / name
        self.folder.mkdir()
        self.audience = self.file("audience.txt", "\n".join(PEOPLE) + "\n")
        self.connections, self.forwarder = {}, None
        self.has_domain_rules = False
        self.stores_addresses = stores_addresses

        # What earlier changes left for later ones.
        self.undo_buttons = {}
        self.versions = {}
        self.imports = []
        self.restarted_bounce_count = set()

        # What readers keep between steps.
        self.verdicts = {}
        self.sent = {}  # (address, stream, topic, time) -> the verdict at that time
        self.exported_addresses = ""
        self.feeds = defaultdict(lambda: {"cursor": "0", "entries": {}})

    def create(self, node="n1"):
        """Creates the tenant and its key."""
        self.admin("tenants", node, name=self.name)
        for stream, topics in self.model.topics.items():
            self.add_stream(stream, node)
            for topic in topics:
                self.admin("topics", node, stream=stream, name=topic)
        self.admin("soft-bounces", node, count=SOFT_BOUNCE_DAYS, window_days=60)
        scopes = KEY_SCOPES
        if self.stores_addresses:
            self.admin("addresses", node, store_addresses=True)
            scopes = [*scopes, "addresses"]
        self.key = self.admin("keys", node, name="all", scopes=scopes)["key"]

    def start(self):
        """Creates the tenant, the links of its mail, and its forwarder."""
        self.create()
        self.wait_for_settings()
        hashes = self.json("n1", "POST", "/v1/people", {"addresses": PEOPLE})["people"]
        self.addresses = dict(zip(hashes, PEOPLE, strict=True))
        self.links = {}
        for stream, topic in self.model.scopes():
            body = {"stream": stream, "topic": topic, "addresses": PEOPLE, "tag": TAG}
            links = self.json("n1", "POST", "/v1/links", body)["links"]
            self.links |= {(who, stream, topic): link for who, link in zip(PEOPLE, links)}
        self.start_forwarder()
        for node in VOTERS:
            self.wait_for_admin(node, "forwarders")

    def add_stream(self, stream, node="n1"):
        kind = "transactional" if stream in TRANSACTIONAL_CLASS else "marketing"
        self.admin("streams", node, name=stream, essential=stream == ESSENTIAL, **{"class": kind})

    def wait_for_admin(self, node, setting):
        """Waits until a setting is on at this node."""
        path = f"/v1/{setting.replace('_', '-')}?tenant={self.name}"
        eventually(lambda: self.admin_call(node, "GET", path)[setting], f"{setting} at {node}")

    def wait_for_settings(self, is_deleted=False):
        """Waits until every node refuses checks of the deleted names, and of no others."""
        scopes = self.model.all_scopes()
        checks = [self.request("GET", f"/v1/check?stream={s}&topic={t}&address={PEOPLE[0]}")
                  for s, t in scopes]
        expected = [401 if is_deleted else 200 if self.model.exists(*s) else 404 for s in scopes]
        for node in VOTERS + CACHES:
            eventually(lambda: [one.status for one in self.exchange(node, checks)] == expected,
                       f"the statuses {expected} for checks at {node}", every=0.05)

    def wait_for_purge(self):
        """Waits until every member has deleted the tenant."""
        path = f"/v1/tenants/purge?tenant={self.name}"
        eventually(lambda: self.admin_call("n1", "GET", path)["finished"], "the end of the purge")

    def set_essential(self, voter, is_on):
        """Changes that setting of the transactional stream, and waits until every page shows it."""
        self.admin("essential", voter, stream=TRANSACTIONAL, essential=is_on)
        path = self.link_path(PEOPLE[0], TRANSACTIONAL, "*")
        for node in VOTERS + CACHES:
            eventually(lambda: ("essential messages" in self.page(node, path)) == is_on,
                       f"the page of {node}", every=0.05)

    def start_forwarder(self):
        port = self.testbed.provider.server_port
        with open(self.folder / "forward.log", "ab") as log:
            self.forwarder = subprocess.Popen(
                [BINARY, "forward", "--service", "sendgrid", "--class", "marketing",
                 "--to", f"http://127.0.0.1:{port}/v3/asm/suppressions/global",
                 "--secret", f"@{self.file('secret', self.name)}", "--addresses", self.audience,
                 "--stream", FORWARDED[0], "--topic", FORWARDED[1],
                 "--state", self.folder / "forward.state"],
                env=self.environment("n1"), stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self):
        """Stops the forwarder and closes the connections."""
        if self.forwarder:
            self.forwarder.kill()
            self.forwarder.wait()
        while self.connections:
            self.connections.popitem()[1].close()

    def file(self, name, text):
        (self.folder / name).write_text(text)
        return self.folder / name

    def environment(self, *nodes):
        urls = ",".join(self.testbed.nodes[node].http for node in nodes)
        return {"QUELL_URL": urls, "QUELL_API_KEY": self.key, **self.testbed.clock}

    def command(self, nodes, *words, exit_codes=(0,)):
        """The output of a command that calls these nodes."""
        done = quell(*words, env=self.environment(*nodes))
        if done.returncode not in exit_codes:
            raise Refused(done)
        return done.stdout

    def request(self, *parts, **named):
        return request(self.key, *parts, **named)

    def exchange(self, name, requests, listener="http"):
        """The responses to these requests, over the connection to the node's present process."""
        node = self.testbed.nodes[name]
        place = (node.pid, listener)
        connection = self.connections.pop(place, None) or Http(getattr(node, listener))
        try:
            answers = connection.exchange(requests)
        except BaseException:
            connection.close()
            raise
        # The admin listener has room for 64 connections, which many sequences would fill.
        if connection.is_open and listener != "admin":
            self.connections[place] = connection
        else:
            connection.close()
        return answers

    def send(self, node, prepared, listener="http"):
        """The response to one request. After a 503, the manual tells clients to repeat it."""
        def attempt():
            answer, = self.exchange(node, [prepared], listener)
            return answer.status != 503 and answer
        return eventually(attempt, f"{node} serves {prepared[:40]}", every=0.2)

    def json(self, node, *parts, **named):
        return successful(self.send(node, self.request(*parts, **named))).json()

    def get_all(self, node, paths):
        answers = self.exchange(node, [self.request("GET", path) for path in paths])
        return [successful(answer) for answer in answers]

    def page(self, node, path, form=None):
        """A recipient's page, or the response to its form."""
        parts = ("POST", path, urlencode(form)) if form else ("GET", path, "")
        prepared = request(None, *parts, "application/x-www-form-urlencoded")
        return successful(self.send(node, prepared)).text

    def link_path(self, address, stream="m", topic="news"):
        return "/u/" + self.links[address, stream, topic]["token"]

    def admin_call(self, node, *parts):
        key = self.testbed.nodes[node].cluster.admin_key
        with ADMIN_CALLS:
            return successful(self.send(node, request(key, *parts), "admin")).json()

    def admin(self, route, node="n1", **body):
        owner = {} if route == "tenants" else {"tenant": self.name}
        return self.admin_call(node, "POST", f"/v1/{route}", owner | body)

    def delete(self, route, node, **query):
        self.admin_call(node, "DELETE", f"/v1/{route}?{urlencode({'tenant': self.name, **query})}")

    def write_ids(self, node, record):
        """The IDs of a record's active writes."""
        path = "/v1/suppressions?" + urlencode(owner_field(record.owner))
        return [one for row in self.json(node, "GET", path)["marks"] for one in row["ids"]
                if (row["stream"], row["topic"], row["reason"]) == record[1:]]
