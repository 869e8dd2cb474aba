"""A cluster with TLS and no proxy, as the deploy page sets it up; and certbot under load."""

import contextlib
import itertools
import json
import re
import shlex
import shutil
import socket
import ssl
import subprocess
import threading
import time

import pytest

from certificates import Authority
from cluster import (
    BINARY, DEADLINE, ROOT, background, call, eventually, exchange, free_block, is_heard, quell)
from configured import ACME, CHECK, Configured, listening
from journey import section
from quell_client import Client

pytestmark = pytest.mark.integration

HOSTS = {"n1": "127.0.39.1", "n2": "127.0.39.2", "n3": "127.0.39.3", "c1": "127.0.39.4"}


def output(*command, **options):
    """What a program prints; it must succeed."""
    done = subprocess.run(
        [str(part) for part in command], capture_output=True, text=True, timeout=DEADLINE,
        check=False, **options)
    assert done.returncode == 0, done
    return done.stdout


def need(*programs):
    """Skips the test unless the programs are installed."""
    for program in programs:
        if not shutil.which(program):
            pytest.skip(f"{program} is not installed; run `make test-integration`")


def start_as_printed(folder, authority, stack):
    """Runs the page's `quell init` commands with loopback addresses, and starts the nodes."""
    text = (section("operating/deploy.md", "Deploy with TLS")
            + section("operating/change-nodes.md", "Add a cache node")).replace("\\\n", "")
    nodes = {}
    for name, command in re.findall(r"(?m)^(\w+)\$ sudo quell (init .*)$", text):
        home, issued = folder / name, authority.issue(name, HOSTS[name])
        (home / "keys").mkdir(parents=True)
        if nodes:
            shutil.copy(folder / "n1" / "keys" / "cluster.key", home / "keys")
        command = re.sub(r"\b([nc]\d)\.example\.com", lambda found: HOSTS[found[1]], command)
        command = command.replace("/etc/quell/tls/cert.pem", str(issued.cert))
        command = command.replace("/etc/quell/tls/key.pem", str(issued.key))
        done = quell(*shlex.split(command), "--config", home / "quell.yaml")
        assert done.returncode == 0, done
        with open(home / "log", "wb") as log:
            nodes[name] = stack.enter_context(background(
                [BINARY, "serve", "--config", home / "quell.yaml", "--worker-threads", "1",
                 "--metrics-listen", HOSTS[name]], env={}, stdout=log, stderr=log))
    assert list(nodes) == list(HOSTS)
    return nodes


def test_three_voters_and_a_cache_node(tmp_path, figure):
    """No port answers plain text; curl, redis-cli, the Python client and Prometheus connect."""
    need("prometheus")
    authority = Authority(tmp_path)
    ca = str(authority.file)
    with contextlib.ExitStack() as stack:
        nodes = start_as_printed(tmp_path, authority, stack)
        env = {"QUELL_CA_FILE": ca, "QUELL_ADMIN_KEY": f"@{tmp_path}/n1/keys/admin.key",
               "QUELL_ADMIN_URL": ",".join(f"https://{host}:8101" for host in HOSTS.values())}
        eventually(lambda: quell("tenant", "add", "acme", env=env).returncode == 0, "founded")
        output(BINARY, "stream", "add", "marketing", "--tenant", "acme", env=env)
        key = output(BINARY, "key", "add", "worker", "--tenant", "acme", "--scopes",
                     "check,suppress", env=env).strip()
        eventually(lambda: quell("status", env=env).returncode == 0, "all are ready", every=0.2)
        with Client([f"https://{HOSTS['n1']}:8100"], key, tls=authority.context()) as client:
            assert client.check("ada@example.com", stream="marketing").may_send
            client.suppress("ada@example.com", stream="marketing")
        for name, host in HOSTS.items():
            ports = {port for _, port in listening(nodes[name].pid)}
            assert ports - {8103} == {8100, 8101, 8102, 8107}
            for port in (8100, 8101, 8107):
                assert "requires TLS" in call(f"{host}:{port}", "GET", "/livez").text
            assert "requires TLS" in output("redis-cli", "-h", host, "-p", 8102, "PING")
            eventually(lambda host=host: '"deny"' in output(
                "curl", "-sS", "--cacert", ca, "-H", f"Authorization: Bearer {key}",
                f"https://{host}:8100{CHECK}ada@example.com"), f"{name} denies")
            eventually(lambda host=host: output(
                "redis-cli", "--tls", "--cacert", ca, "-h", host, "-p", 8102, "-a", key, "GET",
                "allow:marketing:*:grace@example.com") == "1\n", f"{name} allows")
        web = f"127.0.0.1:{free_block()}"
        (tmp_path / "prometheus.yml").write_text(json.dumps({"scrape_configs": [{
            "job_name": "quell", "scheme": "https", "scrape_interval": "1s",
            "tls_config": {"ca_file": ca},
            "static_configs": [{"targets": [f"{host}:8107" for host in HOSTS.values()]}]}]}))
        stack.enter_context(background(
            ["prometheus", f"--config.file={tmp_path}/prometheus.yml",
             f"--web.listen-address={web}", f"--storage.tsdb.path={tmp_path}/series"],
            stderr=subprocess.DEVNULL))

        def scraped():
            with contextlib.suppress(OSError):
                answer = call(web, "GET", "/api/v1/query?query=sum(quell_node_ready_state)")
                return '"4"]' in answer.text
            return False
        eventually(scraped, "Prometheus sees four ready nodes", every=0.2)
    figure("each server: 2 files, and 4 commands (2 to install them, init, start); cluster.key "
           "is copied to 3")


class Load:
    """Checks on kept connections and on new ones, until the end of the block."""

    def __init__(self, node):
        self.node, self.failures, self.shown = node, [], set()
        self.count, self.is_over = itertools.count(), threading.Event()
        self.threads = [
            threading.Thread(target=self.run, args=(is_kept,)) for is_kept in (True, False) * 2]

    def run(self, is_kept):
        """One client; it does not repeat a request that fails."""
        link = self.node.connect()
        while not self.is_over.is_set():
            try:
                answer = exchange(link, "GET", CHECK + "ada@example.com",
                                  headers={"Authorization": f"Bearer {self.node.key}"})
                assert answer.json()["results"][0]["decision"] == "allow", answer
                self.shown.add(link.sock.getpeercert(True))
                next(self.count)
            except Exception as error:
                self.failures.append(repr(error))
                link.close()
            if not is_kept:
                link.close()
        link.close()

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        for thread in self.threads:
            thread.join(DEADLINE)


@contextlib.contextmanager
def pebble(folder, authority, challenge_port):
    """Let's Encrypt's test server on loopback; yields its directory's URL and its root."""
    base, issued = free_block(), authority.issue("pebble")
    (folder / "pebble.json").write_text(json.dumps({"pebble": {
        "listenAddress": f"127.0.0.1:{base}", "managementListenAddress": f"127.0.0.1:{base + 1}",
        "certificate": str(issued.cert), "privateKey": str(issued.key),
        "httpPort": challenge_port, "tlsPort": base + 2}}))
    env = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"}
    with open(folder / "pebble.log", "wb") as log, background(
            [shutil.which("pebble"), "-config", folder / "pebble.json"], env=env, stdout=log,
            stderr=log):
        eventually(lambda: is_heard(base) and is_heard(base + 1), "pebble listens", every=0.1)
        root = output("curl", "-fsS", "--cacert", authority.file,
                      f"https://127.0.0.1:{base + 1}/roots/0")
        yield f"https://127.0.0.1:{base}/dir", root


class ByName(Configured):
    """A node whose certificate names `localhost` alone."""

    def url(self, offset=0):
        return super().url(offset).replace("127.0.0.1", "localhost")

    def connect(self, offset=0, context=None):
        link = super().connect(offset, context)
        link.host = "localhost"
        return link


@pytest.mark.slow
def test_certbot_under_load(tmp_path, full, figure):
    """A node without a certificate gets its first one; renewals then fail no request."""
    need("certbot", "pebble")
    authority, web = Authority(tmp_path), tmp_path / "www"
    web.mkdir()
    page = (ROOT / "Docs" / "operating" / "tls.md").read_text()
    hook = tmp_path / "install-certificate"
    hook.write_text(re.search(r"```sh\n(.*?)```", page, re.S)[1]
                    .replace("/etc/quell/tls", str(tmp_path)).replace(" -g quell", ""))
    hook.chmod(0o755)
    node = ByName(tmp_path, authority, tls_cert=tmp_path / "cert.pem", tls_key=tmp_path / "key.pem",
                  acme_dir=web, acme_listen="127.0.0.1", worker_threads=2)
    with node, pebble(tmp_path, authority, node.base + ACME) as (directory, root):
        def certbot():
            output("certbot", "certonly", "--webroot", "-w", web, "-d", "localhost",
                   "--deploy-hook", hook, "--server", directory, "--force-renewal", "-n",
                   "--agree-tos", "--register-unsafely-without-email",
                   *(f"--{kind}-dir={tmp_path}/{kind}" for kind in ("config", "work", "logs")),
                   env={"PATH": "/usr/bin:/bin", "REQUESTS_CA_BUNDLE": str(authority.file)})
            leaf = (tmp_path / "cert.pem").read_text().partition(ssl.PEM_FOOTER)
            return ssl.PEM_cert_to_DER_cert(leaf[0] + leaf[1])
        assert node.logged("waiting for a certificate")
        node.until(lambda: is_heard(node.base), "the node listens")
        with pytest.raises(OSError), socket.create_connection(("127.0.0.1", node.base)) as link:
            node.context.wrap_socket(link, server_hostname="localhost")
        issued = [certbot()]
        with open(authority.file, "a", encoding="ascii") as trusted:
            trusted.write(root)
        node.context = authority.context()
        node.until(lambda: node.call("/livez"), "the first certificate is in use")
        node.add_tenant()
        begun = time.monotonic()
        with Load(node) as load:
            eventually(lambda: load.shown, "the load runs")
            for _ in range(5 if full else 1):
                issued.append(certbot())
                eventually(lambda: issued[-1] in load.shown, "the renewal is in use")
        assert load.failures == [] and load.shown == set(issued)
        figure(f"renewals: {len(issued) - 1}; {next(load.count):,} checks in "
               f"{time.monotonic() - begun:.0f} s, 0 failed")
