"""One URL in front of a real node, whose connections and addresses fail as a test chooses.

Each connection has a role:

    healthy     passes requests to the node
    silent      passes them on, and loses the response
    reset       passes them on, and closes
    502         passes them on, and returns a gateway's error
    503         returns a balancer's error
    cut off     returns `unknown`
    denying     returns `unknown` in place of the node's `allow`

An address may also be `dead`, which ignores attempts to connect.
"""

import contextlib
import json
import socket
import subprocess
import threading
from pathlib import Path

from api import Api
from pretender import SILENCE, Pretender, reply, results

NAME, ADDRESSES = "quell.test", ("127.0.0.4", "127.0.0.5", "127.0.0.6")


def with_name(folder: Path) -> list:
    """The start of a command for which `NAME` resolves. Empty if the machine does not permit it."""
    (folder / "hosts").write_text("".join(f"{one} {NAME}\n" for one in ADDRESSES))
    start = ["unshare", "--map-root-user", "--mount", "sh", "-c",
             'mount --bind "$0" /etc/hosts && exec "$@"', folder / "hosts"]
    found = subprocess.run([*start, "getent", "ahostsv4", NAME], capture_output=True, text=True,
                           check=False).stdout
    return start if all(one in found for one in ADDRESSES) else []


class OneUrl(contextlib.ExitStack):
    """With `addresses`, the roles of the first two, the URL has a name with three addresses."""

    def __init__(self, cluster, addresses=()):
        super().__init__()
        self.api, self.lock = Api(cluster.node), threading.Lock()
        self.roles, self.upcoming = {}, ["healthy"]
        # The bodies that the node has received.
        self.passed = []
        # Called once, when the next request arrives.
        self.on_request = None
        self.servers = [self.enter_context(Pretender(self.respond, (ADDRESSES[-1], 0)))]
        port = self.servers[0].server_address[1]
        self.url = f"http://{NAME if addresses else ADDRESSES[-1]}:{port}"
        for host, role in zip(ADDRESSES, addresses, strict=False):
            if role == "dead":  # The kernel drops a SYN while the queue is full.
                self.enter_context(socket.create_server((host, port), backlog=0))
                self.enter_context(socket.create_connection((host, port)))
            else:
                self.servers.append(self.enter_context(
                    Pretender(lambda asked, role=role: self.play(role, asked), (host, port))))

    @property
    def asked(self):
        return [one for server in self.servers for one in server.asked]

    def change(self, old, new):
        """Gives a role to open connections, and roles to new ones, of which the last repeats."""
        self.roles, self.upcoming = dict.fromkeys(self.roles, old), list(new)
        self.passed.clear()

    def respond(self, asked):
        with self.lock:
            if self.on_request:
                self.on_request()
                self.on_request = None
            if asked.connection not in self.roles:
                self.roles[asked.connection] = self.upcoming[0]
                self.upcoming = self.upcoming[1:] or self.upcoming
        return self.play(self.roles[asked.connection], asked)

    def play(self, role, asked):
        if role == "cut off":
            return reply(results(asked, decision="unknown") | {"class": "transactional"})
        if role == "denying":
            found = self.api.ok("POST", asked.path, json.loads(asked.body))
            is_denied = found["results"][0]["decision"] == "deny"
            return reply(found) if is_denied else self.play("cut off", asked)
        if role == "503":
            return reply(b"<html>", "503 Down")
        self.passed.append(json.loads(asked.body))
        answer = self.api.send("POST", asked.path, json.loads(asked.body))
        return {"healthy": reply(answer.body, f"{answer.status} Forwarded"), "silent": SILENCE,
                "reset": None, "502": reply(b"<html>", "502 Bad Gateway")}[role]
