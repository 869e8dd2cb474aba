"""The cluster that the sequences share: three voters, two cache nodes, a site and a provider."""

import contextlib
import http.server
import json
import signal
import threading
import time
from collections import defaultdict
from datetime import UTC, datetime

from clock import shim
from cluster import eventually, quell

FLAGS = ["--mail-domain", "m.example.com", "--milter-listen", "127.0.0.1", "--busy-wait-us", "0",
         "--site"]
VOTERS, CACHES = ["n1", "n2", "n3"], ["c1", "c2", "s1"]
DAY = 86_400
DAYS_OFFLINE = 40
"""Longer than a pause, a soft bounce and the shortest retention period."""


class Provider(http.server.BaseHTTPRequestHandler):
    """SendGrid's suppression list, one for each API key."""

    def do_GET(self):
        """For a dry run of repair: the API key names the addresses that were listed long ago."""
        names = self.headers["Authorization"].split(",")[1:] * self.path.endswith("offset=0")
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps([{"email": one, "created": 1} for one in names]).encode())

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        key = self.headers["Authorization"].removeprefix("Bearer ")
        self.server.lists[key].update(body["recipient_emails"])
        self.send_response(201)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        """Logs nothing."""


class Testbed:
    """A running cluster with the webhook deployed."""

    __test__ = False

    def __init__(self, cluster):
        self.cluster = cluster
        self.nodes = {node.name: node for node in [*cluster.nodes, *cluster.caches, cluster.site]}
        self.days_ahead = 0
        self.clock = {}  # the environment that gives a process the cluster's time
        self.provider = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Provider)
        self.provider.lists = defaultdict(set)
        threading.Thread(target=self.provider.serve_forever, daemon=True).start()
        self.run("fn", "deploy", "--shipped", "webhook", "--cluster", cluster.file)
        self.run("tenant", "add", "platform", "--cluster", cluster.file)
        self.platform_key = self.run("key", "add", "ses", "--tenant", "platform", "--scopes",
                                     "webhook", "--cluster", cluster.file).strip()
        self.run("fn", "grant", "add", "webhook", "--tenant", "platform", "--key-name", "ses",
                 "--cluster", cluster.file)
        # One voter answers compact checks from memory, and the others from the records.
        with self.killed("n2"):
            self.nodes["n2"].command += ["--denial-memory", "2MiB"]

    def close(self):
        self.provider.shutdown()
        self.provider.server_close()

    def run(self, *words):
        done = quell(*words, env=self.clock)
        assert done.returncode == 0, done
        return done.stdout

    def now(self, days_ago=0):
        """The cluster's time in RFC 3339 format."""
        moment = datetime.fromtimestamp(time.time() + (self.days_ahead - days_ago) * DAY, UTC)
        return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")

    @contextlib.contextmanager
    def killed(self, name):
        self.nodes[name].kill()
        yield
        self.nodes[name].run(env=self.clock)

    @contextlib.contextmanager
    def frozen(self, name):
        node = self.nodes[name]
        node.pause()
        try:
            yield
        finally:
            node.signal(signal.SIGCONT)
        eventually(node.is_ready, f"{name} is ready again")

    def skip_days(self):
        """Restarts all nodes with a clock that is `DAYS_OFFLINE` days later."""
        for node in self.nodes.values():
            node.kill()
        self.days_ahead += DAYS_OFFLINE
        self.clock = shim(self.cluster.dir) | {"CLOCKSHIM_AHEAD": str(self.days_ahead * DAY)}
        for node in self.nodes.values():
            node.run(env=self.clock, wait=False)
        for node in self.nodes.values():
            node.wait_ready()
