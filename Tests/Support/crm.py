"""A mock CRM for `forward` functions."""

import http.server
import json
import threading

from api import Api
from cluster import address


class CRM(http.server.ThreadingHTTPServer):
    """Records requests, and answers each path with the statuses that a test has queued for it."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Contact)
        self.requests, self.statuses = [], {}
        self.url = f"http://127.0.0.1:{self.server_address[1]}/api"
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def contacts(self):
        """The contact of each request, in order."""
        return [path.removeprefix("/api/contacts/") for path, _, _ in self.requests]


class Contact(http.server.BaseHTTPRequestHandler):
    """One request."""

    def do_PATCH(self):
        """Records it."""
        body = json.loads(self.rfile.read(int(self.headers["content-length"])))
        self.server.requests.append((self.path, self.headers["authorization"], body))
        queued = self.server.statuses.get(self.path.rsplit("/", 1)[1])
        self.send_response(queued.pop(0) if queued else 204)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        """Says nothing."""


def suppress(cluster, ref):
    """Suppresses a new recipient with this external ID."""
    body = {"address": address(), "stream": "marketing", "topic": "news", "ref": ref}
    Api(cluster.node).ok("POST", "/v1/suppressions", body)
