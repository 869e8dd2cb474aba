"""Runs `quell forward` and the servers that it delivers to."""

import contextlib
import http.server
import os
import socket
import subprocess
import sys
import threading

import pytest

from cluster import BINARY, ROOT

sys.path.append(str(ROOT / ".build" / "python"))
from standardwebhooks.webhooks import Webhook, WebhookVerificationError  # noqa: E402

SECRET, OTHER = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "whsec_" + "A" * 32


class Receiver(http.server.ThreadingHTTPServer):
    """A server that takes webhooks, and refuses as a test wants."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Delivery)
        self.refusals, self.marks, self.ids = [], [], []
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def stopped(self):
        """Who must not be written to any more."""
        return {mark["person"] for mark in self.marks if mark["suppressed"]}


class Delivery(http.server.BaseHTTPRequestHandler):
    """One message, judged by the library that receivers use."""

    def do_POST(self):
        """Verifies it, then answers as the test wants."""
        body = self.rfile.read(int(self.headers["content-length"]))
        message = Webhook(SECRET).verify(body, dict(self.headers))
        with pytest.raises(WebhookVerificationError):
            Webhook(OTHER).verify(body, dict(self.headers))
        assert message["type"] == "marks.changed" and self.path == "/hook"
        self.server.ids.append(self.headers["webhook-id"])
        status = self.server.refusals.pop(0) if self.server.refusals else 204
        if status == 204:
            self.server.marks += message["data"]["marks"]
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        """Says nothing."""


def program(cluster, stack, *flags):
    """`quell forward` with these flags; it ends with the stack."""
    started = subprocess.Popen(
        [BINARY, "forward", "--cluster", cluster.file, *flags],
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
    stack.callback(started.wait)
    stack.callback(started.kill)
    return started


def server(stack, *command):
    """A server of another system, which ends with the stack."""
    started = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
    stack.callback(started.wait)
    stack.callback(started.kill)
    return started


def reachable(port):
    """Whether somebody listens there."""
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
        return True
    return False


def nonblocking(process):
    """What it has said so far on standard error."""
    os.set_blocking(process.stderr.fileno(), False)
    process.said = getattr(process, "said", "") + (process.stderr.read() or b"").decode()
    return process.said
