"""What senders and operators do at a healthy voter. Like them, it repeats a request after 503."""

import uuid
from typing import NamedTuple
from urllib.parse import urlencode

from api import FORM, Api
from cluster import call, eventually
from fn import admin

SCOPES = ["check", "link", "suppress", "consent", "import", "export", "changes", "addresses",
          "support"]
MARKETING, TRANSACTIONAL = "marketing", "receipts"


def unique(prefix):
    return f"{prefix}-{uuid.uuid4().hex[:8]}"


def successful(request):
    """The first response that is not 503, which must be 200."""
    answer = eventually(lambda: (got := request()).status != 503 and got, "a response", every=0.1)
    assert answer.status == 200, answer
    return answer


class Mail(NamedTuple):
    """One kind of mail, with the API key and the function that its sender uses."""

    tenant: str
    key: str
    stream: str = MARKETING
    topic: str = "news"
    function: str = "stop"

    @property
    def scope(self):
        return {"stream": self.stream, "topic": self.topic}

    @property
    def reason(self):
        """The reason that stops this mail."""
        return "manual" if self.stream == TRANSACTIONAL else "unsubscribe"


class Home:
    """The first voter, which keeps its majority in every test."""

    def __init__(self, cluster):
        self.cluster, self.node = cluster, cluster.node

    def admin(self, path, **body):
        return successful(lambda: admin(self.cluster, self.node, "POST", path, body)).json()

    def add_key(self, tenant):
        """The name and the text of a key with all scopes."""
        def create():  # with a new name each time, because a repeated name is refused
            body = {"tenant": tenant, "name": unique("key"), "scopes": SCOPES}
            return admin(self.cluster, self.node, "POST", "/v1/keys", body)
        made = successful(create).json()
        return made["name"], made["key"]

    def revoke(self, tenant, name):
        path = "/v1/keys?" + urlencode({"tenant": tenant, "name": name})
        successful(lambda: admin(self.cluster, self.node, "DELETE", path))

    def add_tenant(self, name):
        """Creates a tenant that stores addresses and has both classes of mail."""
        self.admin("/v1/tenants", name=name)
        self.admin("/v1/addresses", tenant=name, store_addresses=True)
        for stream, kind in (MARKETING, "marketing"), (TRANSACTIONAL, "transactional"):
            self.admin("/v1/streams", tenant=name, name=stream, essential=False, **{"class": kind})
            for topic in "news", "offers":
                self.admin("/v1/topics", tenant=name, stream=stream, name=topic)
        return Mail(name, self.add_key(name)[1])

    def activate(self, artifact):
        """Publishes and activates a version, without waiting for any other node to run it."""
        version = successful(lambda: admin(
            self.cluster, self.node, "POST", body=artifact, kind="application/octet-stream")).json()
        body = {"name": version["name"], "digest": version["digest"]}
        eventually(lambda: admin(self.cluster, self.node, "POST", "/v1/functions/activate",
                                 body).status == 200, f"the activation of {body}", every=0.05)

    def send(self, mail, method, path, body=None, **more):
        return successful(lambda: Api(self.node, mail.key).send(method, path, body, **more)).json()

    def page(self, path, form=None):
        """The text of a recipient's page, after this form if there is one."""
        return successful(lambda: call(
            self.node.http, "POST" if form else "GET", path, form and urlencode(form),
            {"Content-Type": FORM} if form else {})).text

    def links(self, mail, people, **more):
        return self.send(mail, "POST", "/v1/links", {"addresses": people} | mail.scope | more)[
            "links"]

    def suppress(self, mail, who, **more):
        body = {"address": who, "reason": mail.reason} | mail.scope | more
        self.send(mail, "POST", "/v1/suppressions", body)

    def records(self, mail, who):
        return self.send(mail, "GET", f"/v1/suppressions?address={who}")["marks"]

    def reasons(self, mail, people):
        """For each recipient, the reason of the record that stops this mail, or None."""
        found = {}
        for start in range(0, len(people), 5_000):
            body = mail.scope | {"addresses": people[start:start + 5_000]}

            def decided():
                results = self.send(mail, "POST", "/v1/check", body)["results"]
                return all(one["decision"] != "unknown" for one in results) and results
            found |= {one["address"]: one["reason"]
                      for one in eventually(decided, "decisions at the first voter", every=0.1)}
        return found
