"""Deploy/balancer as it is shipped: a node that goes, or starts again, costs no caller an answer.

Real HAProxy and nginx on loopback, with the nodes' addresses, the port and the certificate put in.
"""

import http.client
import json
import re
import signal
import ssl
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from api import FORM, ONE_CLICK, Api
from balancers import FOLDER, filled, started
from cluster import DEADLINE, Cluster, address, eventually, free_block


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three nodes for both balancers."""
    with Cluster(tmp_path_factory.mktemp("balanced") / "dev", "--worker-threads", "2",
                 nodes=3) as made:
        yield made


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    """A certificate of our own, with its key."""
    folder = tmp_path_factory.mktemp("certificate")
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
         "-nodes", "-days", "2", "-subj", "/CN=localhost", "-keyout", folder / "quell.key",
         "-out", folder / "quell.crt"], check=True, capture_output=True, timeout=DEADLINE)
    (folder / "quell.pem").write_text(
        (folder / "quell.crt").read_text() + (folder / "quell.key").read_text())
    return folder


class Callers:
    """Opt-outs and checks through the balancer, each caller on a connection that it keeps."""

    def __init__(self, port, cluster, count=8):
        self.port, self.key = port, cluster.api_key
        self.context = ssl.create_default_context()
        self.context.check_hostname, self.context.verify_mode = False, ssl.CERT_NONE
        readers = [address() for _ in range(200)]
        self.tokens = [link["token"] for link in Api(cluster.node).links(readers)]
        self.done, self.failed, self.ends = 0, [], threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(at,)) for at in range(count)]
        for thread in self.threads:
            thread.start()

    def connection(self):
        """A new connection to the balancer."""
        return http.client.HTTPSConnection(
            "127.0.0.1", self.port, timeout=30, context=self.context)

    def run(self, at):
        """One after the other until the end; what fails is kept, and the connection renewed."""
        link = self.connection()
        body = json.dumps({"stream": "marketing", "topic": "news", "addresses": [address()]})
        while not self.ends.is_set():
            at += 1
            if at % 2:
                asked = ("POST", "/u/" + self.tokens[at % 200], ONE_CLICK, {"Content-Type": FORM})
            else:
                asked = ("POST", "/v1/check", body, {
                    "Content-Type": "application/json", "Authorization": f"Bearer {self.key}"})
            try:
                link.request(*asked)
                answer = link.getresponse()
                text = answer.read()
                if answer.status != 200:
                    self.failed.append((asked[1][:9], answer.status, text[:200]))
            except (OSError, http.client.HTTPException) as error:
                self.failed.append((asked[1][:9], repr(error)))
                link.close()
                link = self.connection()
            self.done += 1

    def go_on(self, count=100):
        """Waits for so many more requests."""
        aim = self.done + count
        eventually(lambda: self.done >= aim, f"{count} more requests")

    def finish(self):
        """Ends all callers."""
        self.ends.set()
        for thread in self.threads:
            thread.join(timeout=DEADLINE)


@pytest.fixture(params=["haproxy.cfg", "nginx.conf"])
def balanced(request, three, certificate, tmp_path):
    """A shipped file before three nodes: its name, and the port where it answers."""
    name, port = request.param, free_block()
    balancer = started(name, filled(name, three.nodes, port, certificate), tmp_path)

    def answers():
        assert balancer.poll() is None, f"{name} is refused"
        link = http.client.HTTPSConnection(
            "127.0.0.1", port, timeout=5, context=ssl._create_unverified_context())
        try:
            link.request("GET", "/readyz")
            return link.getresponse().status == 200
        except OSError:
            return False
        finally:
            link.close()
    try:
        eventually(answers, f"{name} answers")
        yield name, port
    finally:
        balancer.terminate()
        balancer.wait(timeout=DEADLINE)


@pytest.mark.integration
def test_no_request_fails(three, balanced, figure, full):
    """kill -9 of a node, then a node (at full length: each) started again, under load."""
    name, port = balanced
    callers = None
    try:
        callers = Callers(port, three)
        callers.go_on()
        three.nodes[2].kill()
        callers.go_on()
        three.nodes[2].run()
        for node in three.nodes[:3 if full else 1]:
            callers.go_on()
            assert node.stop() in (0, None)
            callers.go_on()
            node.run()
        callers.go_on()
    finally:
        if callers:
            callers.finish()
    figure(f"{name}: {callers.done} requests, {len(callers.failed)} failed")
    assert not callers.failed, callers.failed[:5]


@pytest.mark.integration
def test_two_of_three_voters_stand_still(three, balanced, figure, full):
    """Whoever clicks is answered by the one that is left, long before a default timeout of 60 s.

    Two machines that hang are the worst for a balancer: they take connections and say nothing.
    """
    name, port = balanced
    tokens = [link["token"] for link in
              Api(three.node).links([address() for _ in range(60 if full else 20)])]
    context = ssl._create_unverified_context()
    times = []

    def click(token):
        begun = time.monotonic()
        link = http.client.HTTPSConnection("127.0.0.1", port, timeout=DEADLINE, context=context)
        link.request("POST", "/u/" + token, ONE_CLICK, {"Content-Type": FORM})
        answer = link.getresponse()
        assert answer.status == 200, (answer.status, answer.read())
        assert answer.getheader("Quell-Durability") == "local"
        link.close()
        return time.monotonic() - begun

    try:
        for node in three.nodes[1:]:
            node.pause()
        # In waves: the first meets a balancer that knows nothing, the next one that has noticed.
        with ThreadPoolExecutor(10) as pool:
            for first in range(0, len(tokens), 10):
                times += pool.map(click, tokens[first:first + 10])
    finally:
        for node in three.nodes[1:]:
            node.signal(signal.SIGCONT)
        for node in three.nodes:
            node.wait_ready()
    figure(f"{name}: {len(times)} clicks answered, the longest after {max(times):.1f} s")


def test_both_health_checks_are_asked():
    """Opt-outs go where they can be written, checks where `allow` may be said."""
    text = (FOLDER / "haproxy.cfg").read_text()
    asked = {name: re.findall(r"uri (\S+)", lines)
             for name, lines in re.findall(r"(?m)^backend (\w+)\n((?:.+\n)*)", text)}
    assert asked == {"optouts": ["/readyz?for=unsubscribe"], "checks": ["/readyz"],
                     "functions": ["/readyz", "/readyz?for=unsubscribe"], "full_node": []}
