"""A server that takes questions as a node does and answers whatever a test wants.

It is what a client may meet by mistake: a proxy's error page, half an answer, another program on
the port. Each connection has a thread; `asked` keeps every request in the order of their arrival.
"""

import json
import socketserver
import threading

ALLOW = {"decision": "allow", "reason": None, "since": None}
# To be answered in place of bytes: nothing, until the client hangs up.
SILENCE = b""


class Last(bytes):
    """An answer behind which the connection ends."""


class Asked:
    """One request."""

    def __init__(self, line, headers, body):
        self.path, self.headers, self.body = line.split()[1], headers, body

    @property
    def addresses(self):
        """Whom it is about."""
        return json.loads(self.body)["addresses"]


def reply(body, status="200 OK", head=""):
    """An answer as bytes; anything but bytes is sent as JSON."""
    body = body if isinstance(body, bytes) else json.dumps(body).encode()
    start = f"HTTP/1.1 {status}\r\nContent-Length: {len(body)}\r\n{head}\r\n"
    return start.encode() + body


def results(asked, **changed):
    """What a node says of all addresses: allow, but for the members that are changed."""
    return {"results": [{"address": one, **ALLOW, **changed} for one in asked.addresses],
            "staleness_ms": 1, "node": "n1"}


class Pretender(socketserver.ThreadingTCPServer):
    """Answers each request with `answer(asked)`, and closes where that is None."""

    daemon_threads, allow_reuse_address, request_queue_size = True, True, 128

    def __init__(self, answer, at=("127.0.0.1", 0)):
        super().__init__(at, Talk)
        self.answer, self.asked, self.talks = answer, [], []
        self.url = f"http://{at[0]}:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Talk(socketserver.StreamRequestHandler):
    """One connection."""

    disable_nagle_algorithm = True

    def handle(self):
        """Reads requests until one of both sides ends."""
        self.server.talks.append(self)
        try:
            while line := self.rfile.readline().decode():
                fields = iter(lambda: self.rfile.readline().decode().strip(), "")
                headers = dict(field.lower().split(": ", 1) for field in fields)
                body = self.rfile.read(int(headers.get("content-length", 0)))
                asked = Asked(line, headers, body)
                asked.connection = self
                self.server.asked.append(asked)
                answer = self.server.answer(asked)
                if answer is None:
                    return
                if answer is SILENCE:
                    self.rfile.read(1)
                    return
                self.wfile.write(answer)
                if isinstance(answer, Last):
                    return
        except ConnectionError:
            pass  # The client has heard enough.
