"""A single node that runs from a configuration file, for tests of TLS, listeners and reloads."""

import contextlib
import http.client
import json
import re
import signal
import socket
import subprocess
from pathlib import Path

from cluster import BINARY, DEADLINE, eventually, exchange, free_block, quell

HTTP, ADMIN, RESP, PEER, METRICS, ACME = 0, 1, 2, 3, 7, 8
"""Offsets from the base port."""

CHECK = "/v1/check?stream=marketing&address="


def listening(pid):
    """The IPv4 addresses and TCP ports on which a process listens."""
    owned = set()
    for file in Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            owned.add(str(file.readlink()))
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return {
        (socket.inet_ntoa(bytes.fromhex(row[1][:8])[::-1]), int(row[1][9:], 16))
        for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in owned}


class Configured:
    """`quell serve --config`; with an authority, its clients use TLS."""

    def __init__(self, folder, authority=None, flags=(), **settings):
        self.folder, self.authority, self.flags = folder, authority, flags
        self.base, self.file, self.log = free_block(), folder / "quell.yaml", folder / "log"
        self.context = authority.context() if authority else None
        self.process = self.key = None
        assert quell("init", folder / "keys").returncode == 0
        self.admin_key = (folder / "keys" / "admin.key").read_text().strip()
        self.settings = {
            "bootstrap": True, "data": folder / "data", "base_port": self.base,
            "cluster_key": folder / "keys" / "cluster.key", "worker_threads": 1,
            "acme_port": self.base + ACME, "log_format": "json"}
        self.write(**{"public_url": self.url(), **settings})

    def write(self, **changes):
        """Changes keys of the file; None removes one."""
        self.settings = {
            key: value for key, value in {**self.settings, **changes}.items() if value is not None}
        self.file.write_text("".join(
            f"{key}: {json.dumps(value, default=str)}\n" for key, value in self.settings.items()))

    def __enter__(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [BINARY, "serve", "--config", self.file, *self.flags], env={}, cwd=self.folder,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            self.until(lambda: "started" in self.log.read_text(), "the node has started")
        except BaseException:
            self.process.kill()
            raise
        return self

    def __exit__(self, *_):
        self.process.terminate()
        assert self.process.wait(timeout=DEADLINE) == 0, self.log.read_text()
        for segment in self.folder.glob("data/[0-9]*.log"):
            segment.unlink()

    def until(self, condition, what):
        """Waits for a condition, through which the node may refuse connections but must run."""
        def holds():
            assert self.process.poll() is None, self.log.read_text()
            with contextlib.suppress(OSError):
                return condition()
            return None
        return eventually(holds, what, every=0.03)

    def logged(self, message):
        """The JSON log lines whose message contains this text."""
        lines = self.log.read_text().split("\n")[:-1]
        events = [json.loads(line) for line in lines if line.startswith("{")]
        return [event for event in events if message in event["message"]]

    def reload(self, **changes):
        """Changes the file and sends SIGHUP; returns the log line with the result."""
        before = len(self.logged("configuration"))
        self.write(**changes)
        self.process.send_signal(signal.SIGHUP)
        return self.until(lambda: self.logged("configuration")[before:], "the reload")[0]

    def connect(self, offset=HTTP, context=None):
        """An HTTP connection to one of its ports."""
        context, port = context or self.context, self.base + offset
        if context is None:
            return http.client.HTTPConnection("127.0.0.1", port, timeout=DEADLINE)
        return http.client.HTTPSConnection("127.0.0.1", port, timeout=DEADLINE, context=context)

    def call(self, path, offset=HTTP, method="GET", body=None, key=None, **headers):
        """One request on a new connection; `x_request_id` is the header X-Request-Id."""
        fields = {name.replace("_", "-"): value for name, value in headers.items()}
        if key:
            fields["Authorization"] = f"Bearer {key}"
        with contextlib.closing(self.connect(offset)) as link:
            return exchange(link, method, path, body, fields)

    def metric(self, name, offset=ADMIN):
        """One sample of /metrics; 0 if it is not there."""
        found = re.search(rf"^{re.escape(name)} (\S+)$", self.call("/metrics", offset).text, re.M)
        return float(found[1]) if found else 0

    def url(self, offset=HTTP):
        """The address of one of its ports."""
        return f"{'https' if self.authority else 'http'}://127.0.0.1:{self.base + offset}"

    @property
    def env(self):
        """The variables with which commands reach it."""
        found = {"QUELL_ADMIN_URL": self.url(ADMIN), "QUELL_ADMIN_KEY": self.admin_key,
                 "QUELL_URL": self.url(), "QUELL_API_KEY": self.key or ""}
        return {**found, "QUELL_CA_FILE": str(self.authority.file)} if self.authority else found

    def add_tenant(self, name="acme", scopes="check,suppress,link,import,export"):
        """Creates a tenant with the stream `marketing`, and returns its key once that works."""
        self.until(lambda: quell("tenant", "add", name, env=self.env).returncode == 0, "a tenant")
        assert quell("stream", "add", "marketing", "--tenant", name, env=self.env).returncode == 0
        key = quell(
            "key", "add", "worker", "--tenant", name, "--scopes", scopes, env=self.env
        ).stdout.strip()
        self.key = self.key or key
        self.until(lambda: self.call("/readyz").status == 200, "the node is ready")
        return key
