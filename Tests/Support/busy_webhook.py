"""A webhook that takes as long as its caller asks, and the ways to call it as a tenant."""

import base64
import hashlib
import hmac
import json
import statistics
import time
from pathlib import Path

from cluster import Cluster, call, eventually, quell
from scripts import deploy, project

SOURCE = """
    export default {
      async fetch(request, env, ctx) {
        const event = await request.json();
        for (let i = 0, x = 0; i < (event.work ?? 0); i++) x = (x * 31 + i) % 1000003;
        if (event.email && STORES) {
          ctx.suppress({ address: event.email, reason: "unsubscribe", stream: "marketing" });
        }
        return new Response(`${Date.now()}`);
      },
    };
"""
LIMITS = "limits: {deadline_ms: 50}\n"
STORING = """capabilities: {stage: [suppress]}
callers: [{proof: basic}, {proof: hmac, header: X-Signature, secret: SHOP_KEY}]
limits: {deadline_ms: 50, staged_effects: 1, request_bytes: 1048576}
"""
SECRET = b"a secret of the shop"
CREDENTIALS = ("bearer", "basic", "signature", "nothing")

Request = tuple[str, bytes, dict[str, str]]
"""The path, the body and the headers of a POST."""


class BusyWebhook:
    """`crm` stores opt-outs for a tenant, and `open` needs no credential."""

    def __init__(self, cluster: Cluster, folder: Path, tenant: str, key: str) -> None:
        self.node, self.tenant, self.key = cluster.node, tenant, key
        (folder / "secret").write_bytes(SECRET)
        done = quell("fn", "secret", "set", "SHOP_KEY", f"@{folder / 'secret'}", "--tenant", tenant,
                     "--cluster", cluster.file)
        assert done.returncode == 0, done
        for name, stores, manifest in (("crm", "true", STORING), ("open", "false", LIMITS)):
            routes = f"routes: [{{path: /f/{name}/*, methods: [POST]}}]\n"
            made = project(folder, name, SOURCE.replace("STORES", stores), routes + manifest)
            (made / "fixtures" / "smoke.http").write_text(f"POST /f/{name}/\n\n{{}}")
            deploy(cluster, made)
        for node in cluster.nodes:
            eventually(lambda http=node.http: all(
                call(http, "POST", *self.request(kind, 0)).status == 200 for kind in CREDENTIALS),
                "the functions serve")

    def request(self, credential: str, work: int, email: str | None = None) -> Request:
        body = json.dumps({"work": work, "email": email}).encode()
        headers = {
            "bearer": {"Authorization": f"Bearer {self.key}"},
            "basic": {
                "Authorization": "Basic " + base64.b64encode(f"q:{self.key}".encode()).decode()},
            "signature": {"X-Signature": hmac.new(SECRET, body, hashlib.sha256).hexdigest()},
            "nothing": {}}[credential]
        path = "/f/open/" if credential == "nothing" else f"/f/crm/?tenant={self.tenant}"
        return path, body, {"Content-Type": "application/json", **headers}

    def work_for(self, milliseconds: float) -> int:
        """The `work` for which a call takes about that long on an idle core of this machine."""
        cpu_clock = ~self.node.pid << 3 | 2  # What clock_getcpuclockid(3) returns on Linux.

        def cost(work: int) -> float:
            """In CPU seconds, because on a busy machine every call also waits for a core."""
            before = time.clock_gettime(cpu_clock)
            call(self.node.http, "POST", *self.request("nothing", work))
            return time.clock_gettime(cpu_clock) - before

        def seconds(work: int) -> float:
            return statistics.median(cost(work) for _ in range(15))
        return int(40 * milliseconds / max(seconds(40_000) - seconds(0), 0.001))
