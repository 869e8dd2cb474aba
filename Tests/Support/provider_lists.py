"""A provider's suppression list that can be listed and deleted from, and a repairing forwarder.

Docs/decisions/0074 names the sources that the mock follows.
"""

import base64
import bisect
import http.server
import json
import subprocess
import threading
import time
from datetime import datetime, timedelta, timezone
from typing import NamedTuple
from urllib.parse import parse_qsl, quote, unquote

from cluster import BINARY, DEADLINE, eventually, quell
from provider_mocks import MOST, PATHS, Service

LISTS = {**PATHS, "global": "/v3/asm/suppressions/global"}
LISTINGS = {**PATHS, "sendgrid": "/v3/asm/suppressions", "global": "/v3/suppression/unsubscribes",
            "postmark": PATHS["postmark"] + "/dump"}
SCOPES = ("changes", "link", "export", "import", "history")


class Entry(NamedTuple):
    at: int
    origin: str = "Recipient"
    reason: str = "ManualSuppression"
    tags: tuple = ("*",)


class ProviderList(http.server.ThreadingHTTPServer):
    """One list. `intercept(method, path)` may return a status and a body to send instead."""

    daemon_threads = True
    refreshes = False
    """Whether adding an entry again changes its timestamp."""
    checks_signatures = True

    def __init__(self, kind, page=1_000):
        super().__init__(("127.0.0.1", 0), Request)
        self.kind, self.page, self.service = kind, page, kind.replace("global", "sendgrid")
        self.url = f"http://127.0.0.1:{self.server_port}{LISTS[kind]}"
        self.entries, self.order, self.lock = {}, [], threading.Lock()
        self.requests, self.added, self.added_twice = [], {}, set()
        self.agents = set()
        self.intercept = lambda method, path: None
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def key(self, address):
        return address if self.kind == "ses" else address.lower()

    def put(self, address, **details):
        """Adds an entry, unless there is one; returns whether it did."""
        entry = Entry(**{"at": int(time.time()), **details})
        return self.entries.setdefault(self.key(address), entry) is entry

    def add(self, address, reason):
        """Adds an entry as the API does; returns Postmark's status."""
        if self.put(address, origin="Customer", reason=reason):
            self.added[address] = time.time()
            return "Suppressed"
        self.added_twice.add(address)
        entry = self.entries[self.key(address)]
        self.entries[self.key(address)] = entry._replace(
            at=int(time.time()) if self.refreshes else entry.at,
            tags=tuple(dict.fromkeys([*entry.tags, "*"])))
        return "Failed" if entry.reason == "SpamComplaint" else "Suppressed"

    def row(self, address, entry):
        if self.kind == "ses":
            reason = "BOUNCE" if entry.reason == "HardBounce" else "COMPLAINT"
            return {"EmailAddress": address, "Reason": reason, "LastUpdateTime": entry.at + .5}
        if self.kind == "global":
            return {"email": address, "created": entry.at}
        if self.kind == "sendgrid":
            return {"email": address, "group_id": 42, "group_name": '"}]', "created_at": entry.at}
        if self.kind == "mailgun":
            at = time.strftime("%a, %d %b %Y %H:%M:%S UTC", time.gmtime(entry.at))
            return {"address": address, "tags": entry.tags, "created_at": at}
        at = datetime.fromtimestamp(entry.at, timezone(timedelta(hours=-5))).isoformat()
        return {"EmailAddress": address, "SuppressionReason": entry.reason, "CreatedAt": at,
                "Origin": entry.origin}

    def listing(self, query):
        start = int(query.get("offset") or query.get("NextToken", "0").strip("+/="))
        size = min(self.page, int(query.get("limit") or query.get("PageSize") or 100))
        assert self.kind != "global" or size <= 500
        if "EmailAddress" in query:
            names = [self.key(query["EmailAddress"])]
        elif "email" in query:
            names = [one for one in list(self.entries) if one.startswith(query["email"].lower())]
        elif self.kind in ("sendgrid", "postmark"):
            names = list(self.entries)
        else:
            if "address" in query:
                start = bisect.bisect(self.order, query["address"])
            elif start == 0:
                self.order = sorted(self.entries)
            names = self.order[start:start + size]
        rows = [self.row(one, entry) for one in names if (entry := self.entries.get(one))]
        if self.kind == "ses":
            token = f"+/{start + size}==" if start + size < len(self.order) else None
            return {"NextToken": token, "SuppressedDestinationSummaries": rows}
        if self.kind == "mailgun":
            link = f"{self.url}?page=next&address={quote(''.join(names[-1:]))}&limit={size}"
            return {"items": rows, "paging": {"next": link}}
        if self.kind == "sendgrid":
            rows.append({"email": "other-group@example.com", "group_id": 7, "created_at": 1})
        return {"Suppressions": rows} if self.kind == "postmark" else rows


class Request(Service):
    """Checks the key, and serves the list."""

    ses_reasons = ("COMPLAINT", "BOUNCE")

    def verify(self, body):
        if self.server.checks_signatures:
            super().verify(body)

    def serve(self, path, query, body):
        mock, own = self.server, LISTS[self.server.kind]
        if self.command == "GET" and path == LISTINGS[mock.kind]:
            return 200, mock.listing(query)
        if path in ("/v2/email/account", "/v3/asm/groups/42", "/message-streams/news"):
            reasons = {"SuppressedReasons": ["BOUNCE", "COMPLAINT"]}
            return 200, {"id": 42, "SuppressionAttributes": reasons}
        if body:
            named = self.addresses(mock.service, body)
            assert 1 <= len(named) <= MOST[mock.service]
            if path == own + "/search":
                return 200, [one for one in map(mock.key, named) if one in mock.entries]
            assert path in (own, own + "/delete")
            reason = "HardBounce" if b'"BOUNCE"' in body else "ManualSuppression"
            rows = []
            for one in named:
                if path != own:
                    assert mock.entries.pop(mock.key(one), Entry(0)).reason != "SpamComplaint"
                status = mock.add(one, reason) if path == own else "Deleted"
                rows.append({"EmailAddress": one, "Status": status})
            return 200, {"Suppressions": rows}
        folder, _, name = path.rpartition("/")
        assert folder == own and name
        address = mock.key(unquote(name))
        if not (entry := mock.entries.get(address)):
            return 404, {"message": "not found"}
        if self.command == "DELETE":
            del mock.entries[address]
            return (204, b"") if mock.service == "sendgrid" else (200, {})
        row = mock.row(address, entry)
        return 200, {"SuppressedDestination": row} if mock.kind == "ses" else row

    def do_GET(self):
        mock, body = self.server, self.rfile.read(int(self.headers["Content-Length"] or 0))
        mock.agents.add(self.headers["User-Agent"])
        if mock.kind == "ses":
            self.verify(body)
        else:
            key = self.headers["Authorization"] or self.headers["X-Postmark-Server-Token"]
            assert key.split()[-1] in ("id:key", base64.b64encode(b"api:id:key").decode())
        path, _, query = self.path.partition("?")
        with mock.lock:
            mock.requests.append(self.command)
            status, answer = (mock.intercept(self.command, self.path)
                              or self.serve(path, dict(parse_qsl(query)), body))
        self.send_response(status)
        self.end_headers()
        self.wfile.write(answer if isinstance(answer, bytes) else json.dumps(answer).encode())

    do_POST = do_PUT = do_DELETE = do_GET


class Repairer:
    """`quell forward --repair` for marketing/news, with a key that has only the needed scopes."""

    def __init__(self, cluster, mock, folder, people, *flags):
        self.folder, self.process = folder / mock.kind, None
        self.folder.mkdir()
        self.state = self.folder / "state"
        (self.folder / "secret").write_text("id:key")
        key = cluster.add_key(*SCOPES, *([] if people else ["addresses"]))
        self.env = {"QUELL_URL": cluster.node.http, "QUELL_API_KEY": key, "AWS_REGION": "eu-west-1"}
        self.provider = ["--service", mock.service, "--secret", f"@{self.folder}/secret",
                         "--stream", "marketing", "--topic", "news"]
        self.words = ["forward", *self.provider, "--to", mock.url, "--class", "marketing",
                      "--state", self.state, "--repair", "--repair-every", "1s", "--json", *flags]
        if people:
            (self.folder / "people").write_text("\n".join(people))
            self.words += ["--addresses", self.folder / "people"]

    def __enter__(self):
        with open(self.folder / "events", "wb") as events:
            self.process = subprocess.Popen([BINARY, *self.words], env=self.env, stdout=events)
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def events(self, name="repaired"):
        assert self.process.poll() is None, "the forwarder has exited"
        lines = (self.folder / "events").read_text().split("\n")[:-1]
        return [json.loads(line) for line in lines if f'"event":"{name}"' in line]

    def rounds(self, count=2, seconds=DEADLINE):
        """Waits for more rounds to end; the first may have begun already. Returns the last."""
        goal = len(self.events()) + count
        return eventually(lambda: self.events()[goal - 1:], "repair rounds", seconds, 0.1)[-1]

    def conflicts(self):
        lines = self.state.with_suffix(".conflicts").read_text().splitlines()
        return {json.loads(line)["address"] for line in lines}

    def dry_run(self):
        """The action for each address."""
        done = quell(*self.words, "--dry-run", env=self.env)
        assert done.returncode == bool(done.stdout), done
        return {row["address"]: row["action"] for row in map(json.loads, done.stdout.splitlines())}


def resubscribe(api, address):
    """A consent to each record that stops marketing/news."""
    for mark in api.marks(address):
        if mark["ids"] and mark["topic"] in ("news", "*"):
            names = mark["stream"], mark["topic"], mark["reason"]
            assert api.consent(address, mark["ids"], *names).status == 200
