"""The chart as the guide installs it on control_plane.py, and senders that use its Services."""

import contextlib
import http.client
import itertools
import json
import os
import re
import signal
import ssl
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from cluster import DEADLINE, address, eventually, exchange

CHART = "Deploy/helm/quell"
VALUES = {
    "publicUrl": "https://unsubscribe.example.com",
    "config": {"worker_threads": 1, "busy_wait_us": 0},
    "settings": {"tenants": {"acme": {"streams": {"marketing": {"topics": ["news"]}}}}}}
PATIENCE_SECONDS = 8
"""How long a sender waits before it counts a request as failed."""


class Release:
    """The release `quell`, with Helm's `notes`, an API `key`, and `tls`, which trusts its CA."""

    def __init__(self, kube, chart=CHART, **values):
        self.kube = kube
        (kube.folder / "values.yaml").write_text(json.dumps(VALUES | values))
        self.notes = kube.ok(f"""quell init keys >/dev/null
            kubectl create secret generic quell-keys --from-file=keys/cluster.key \
                --from-file=keys/admin.key --from-file=keys/deployer.key \
                --from-file=keys/recovery.pub
            helm install quell {chart} --values values.yaml --wait
            kubectl get secret quell-internal-tls -o 'jsonpath={{.data.ca\\.crt}}' \
                | base64 -d >ca.crt""")
        kube.env.update(QUELL_ADMIN_URL="https://localhost:8101", QUELL_CA_FILE="ca.crt",
                        QUELL_ADMIN_KEY="@keys/admin.key")
        self.key = kube.ok("quell key add worker --tenant acme "
                           "--scopes check,link,suppress,resubscribe,export", "quell-0").strip()
        self.tls = ssl.create_default_context(cafile=kube.folder / "ca.crt")
        self.wait_until_served()
        self.wait_until_served("quell-voters")
        self.links = itertools.cycle(self.make_links(500))

    def upgrade(self, flags):
        """Runs `helm upgrade` with the values of the installation, and returns the notes."""
        return self.kube.ok(f"helm upgrade quell {CHART} --values values.yaml {flags}")

    def post(self, path, body, host):
        """The body of a 200 on a new connection, or else what went wrong."""
        connection = http.client.HTTPSConnection(
            host, 8100, context=self.tls, timeout=PATIENCE_SECONDS)
        headers = {"Authorization": f"Bearer {self.key}", "Content-Type": "application/json"}
        with contextlib.closing(connection):
            try:
                answer = exchange(connection, "POST", path, json.dumps(body), headers)
            except (OSError, http.client.HTTPException) as error:
                return repr(error)
        return answer.json() if answer.status == 200 else repr(answer)

    def check(self, reader, host="quell"):
        """The decision, or what went wrong."""
        got = self.post("/v1/check", {"stream": "marketing", "addresses": [reader]}, host)
        if isinstance(got, str):
            return got
        decision = got["results"][0]["decision"]
        return json.dumps(got) if decision == "unknown" else decision

    def opt_out(self, reader):
        """`stored`, or what went wrong."""
        got = self.post("/v1/suppressions", {"stream": "marketing", "address": reader}, "quell")
        return got if isinstance(got, str) else "stored"

    def make_links(self, count):
        """The paths of so many new recipients' unsubscribe links."""
        readers = [address() for _ in range(count)]
        got = self.post("/v1/links", {"stream": "marketing", "addresses": readers}, "quell-voters")
        links = set(re.findall(r"/u/[\w.-]+", json.dumps(got)))
        assert len(links) == count, got
        return links

    def click(self):
        """`stored`, or what went wrong, for one click through `quell-optouts` without a retry."""
        connection = http.client.HTTPSConnection(
            "quell-optouts", context=self.tls, timeout=PATIENCE_SECONDS)
        with contextlib.closing(connection):
            try:
                answer = exchange(connection, "POST", next(self.links),
                                  "List-Unsubscribe=One-Click",
                                  {"Content-Type": "application/x-www-form-urlencoded"})
            except (OSError, http.client.HTTPException) as error:
                return repr(error)
        return "stored" if answer.status == 200 else repr(answer)

    def wait_until_served(self, service="quell"):
        """Waits until kube-proxy lists only pods that know the key and have a lease.

        Each Service is routed separately, so one may work a second before another does.
        """
        eventually(lambda: all(self.check(address(), service) == "allow" for _ in range(20)),
                   f"decisions through the Service {service}", every=1)

    def wait_until_replaced(self, old, names):
        """Waits until these pods are ready, and newer than in `old`, an earlier `kube.pods`."""
        for name in sorted(names, reverse=True):
            eventually(lambda name=name: (pod := self.kube.pods.get(name)) is not old.get(name)
                       and pod.is_ready, f"a new, ready {name}")

    def lose(self, name, with_volume=False):
        """Kills a pod as `kill` does, and waits until checks work again."""
        self.kill(name, with_volume)
        self.wait_until_served()
        self.wait_for_clicks()

    def wait_for_clicks(self):
        """Waits until kube-proxy lists only pods that store opt-outs."""
        eventually(lambda: all(self.click() == "stored" for _ in range(10)), "clicks", every=1)

    def kill(self, name, with_volume=False):
        """Kills a pod. It returns with an empty volume, or else stays pending."""
        kube, old = self.kube, self.kube.pods[name]
        if with_volume:
            kube.ok(f"kubectl delete pvc data-{name} --wait=false")
        else:
            kube.held.add(name)
        os.kill(old.pid(), signal.SIGKILL)
        kube.ok(f"kubectl delete pod {name}")
        eventually(lambda: kube.pods[name] is not old, f"a new {name}")

    @contextlib.contextmanager
    def no_request_fails(self, what, only_clicks=False):
        """Sends a click, and an opt-out and a check through `quell`, twice a second meanwhile."""
        done, requests = threading.Event(), []
        kinds = [self.click] if only_clicks else [
            self.click, lambda: self.opt_out(address()), lambda: self.check(address())]

        def timed(request):
            return round(time.monotonic() - self.kube.began), request()

        def send():
            while not done.wait(0.5):
                requests.extend(pool.submit(timed, one) for one in kinds)
        with ThreadPoolExecutor(6 * PATIENCE_SECONDS) as pool:
            sender = threading.Thread(target=send, daemon=True)
            sender.start()
            try:
                yield
            finally:
                done.set()
                sender.join(DEADLINE)
        results = [request.result() for request in requests]
        failed = [result for result in results if result[1] not in ("stored", "allow")]
        self.kube.note(f"{what}: {len(failed)} of {len(results)} requests failed")
        assert results and not failed, failed
