"""A pipeline deploys over https with a key for its own functions, which does nothing else."""

import json
import re
import socket
import ssl
import subprocess
import threading

import pytest

from api import problem
from cluster import Cluster, address, call, eventually, quell, split
from fn import (
    CACHE, admin, artifact, built, deploy, fn, function, greet, greets, seed)

pytestmark = pytest.mark.slow


class Proxy:
    """Ends TLS before a port, as a proxy does that stands beside a node."""

    def __init__(self, folder, port, name="localhost"):
        self.certificate, key = folder / f"{name}.pem", folder / f"{name}.key"
        kind = "DNS" if name == "localhost" else "IP"
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-days", "2", "-subj", "/CN=quell", "-addext",
             f"subjectAltName={kind}:{name}", "-keyout", key, "-out", self.certificate],
            check=True, capture_output=True)
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(self.certificate, key)
        self.target = split(port)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        """Takes connections until the listener closes."""
        while True:
            try:
                link, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self.carry, args=(link,), daemon=True).start()

    def carry(self, link):
        """Both directions of one connection; a client that distrusts us says so and goes."""
        try:
            with self.context.wrap_socket(link, server_side=True) as near, \
                    socket.create_connection(self.target) as far:
                back = threading.Thread(target=pump, args=(far, near), daemon=True)
                back.start()
                pump(near, far)
                back.join()
        except OSError:
            link.close()

    def close(self):
        """Takes nobody any more."""
        self.listener.close()


def pump(source, sink):
    """Copies until one side ends."""
    try:
        while piece := source.recv(65_536):
            sink.sendall(piece)
        sink.shutdown(socket.SHUT_WR)
    except OSError:
        return


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """One node."""
    with Cluster(tmp_path_factory.mktemp("pipeline") / "dev", "--worker-threads", "1") as made:
        yield made


@pytest.fixture(scope="module")
def key(cluster):
    """A key that deploys `greet`."""
    done = quell("key", "add", "ci", "--scopes", "deploy", "--functions", "greet",
                 "--cluster", cluster.file, "--json")
    assert done.returncode == 0, done
    made = json.loads(done.stdout)
    assert made["scopes"] == ["deploy"] and made["functions"] == ["greet"]
    return made["key"]


@pytest.fixture(scope="module")
def proxy(cluster, tmp_path_factory):
    """TLS before the admin port."""
    made = Proxy(tmp_path_factory.mktemp("tls"), cluster.node.admin)
    yield made
    made.close()


def test_a_whole_pipeline(cluster, key, proxy, tmp_path):
    """Build, deploy the file over https, try another as a canary, promote it, go back."""
    folder = greet(tmp_path)
    variables = {
        **CACHE, "QUELL_ADMIN_URL": f"https://localhost:{proxy.port}", "QUELL_ADMIN_KEY": key,
        "QUELL_DEPLOYER_KEY": seed(cluster), "SSL_CERT_FILE": str(proxy.certificate)}

    def run(*words, code=0):
        done = quell("fn", *words, env=variables)
        assert done.returncode == code, (words, done.returncode, done.stdout, done.stderr)
        return done.stdout + done.stderr

    built = json.loads(run("build", str(folder), "--json"))
    file = folder / ".build" / "greet.qfn"
    before = file.read_bytes()
    assert json.loads(run("deploy", str(file), "--json"))["digest"] == built["digest"]
    assert file.read_bytes() == before
    assert greets(cluster.node, "Hello, Ada!\n")
    greet(tmp_path, "Servus")
    run("deploy", str(folder), "--canary", "10")
    run("promote", "greet")
    assert greets(cluster.node, "Servus, Ada!\n")
    run("rollback", "greet")
    assert greets(cluster.node, "Hello, Ada!\n")
    assert built["digest"][:12] in run("status", "greet")
    # What the key has signed is believed after a restart too.
    cluster.node.kill()
    cluster.node.run()
    eventually(lambda: greets(cluster.node, "Hello, Ada!\n"), "it serves again")
    assert function(cluster.node, "greet")["generation"] == 4


def test_a_signed_file_needs_no_deployer_key(cluster, key, tmp_path):
    """It is published as it is; one that nobody trusts is refused by the node."""
    folder = greet(tmp_path, "Moin")
    fn(None, "build", str(folder))
    file = folder / ".build" / "greet.qfn"
    variables = {"QUELL_ADMIN_URL": cluster.node.admin, "QUELL_ADMIN_KEY": key}
    own = {**variables, "QUELL_DEPLOYER_KEY": "5" * 64}
    done = quell("fn", "publish", file, env=own)
    assert done.returncode == 77 and "not signed by a key that this cluster" in done.stderr, done
    done = quell("fn", "publish", file, env=variables)
    assert done.returncode == 78 and "deployer" in done.stderr, done
    file.write_bytes(b"QFN1 but no more")
    done = quell("fn", "publish", file, env=own)
    assert done.returncode == 78 and "damaged" in done.stderr, done


def test_what_the_key_cannot_do(cluster, key, tmp_path):
    """Other functions, bans, people and settings: refused, with the reason."""
    port, headers = cluster.node.admin, {"Authorization": f"Bearer {key}"}
    for path, body in (
            ("activate", {"name": "check", "digest": "0" * 64}), ("rollback", {"name": "check"}),
            ("canary", {"name": "check", "percent": 0}),
            ("shadow", {"name": "check", "percent": 0}),
            ("promote", {"name": "check"}), ("probe", {"name": "check"})):
        answer = call(port, "POST", f"/v1/functions/{path}", json.dumps(body),
                      {**headers, "Content-Type": "application/json"})
        assert "deploys greet and nothing else" in problem(answer, 403)["detail"]
    for method, path in (
            ("POST", "/v1/functions/ban"), ("GET", "/v1/deployers"),
            ("GET", "/v1/keys?tenant=demo"), ("POST", "/v1/keys"),
            ("GET", "/v1/status"), ("POST", "/v1/tenants")):
        problem(call(port, method, path, "{}" if method == "POST" else None, headers), 403)
    for path in (f"/v1/check?stream=marketing&address={address()}", "/v1/export"):
        problem(call(cluster.node.http, "GET", path, headers=headers), 403)
    assert quell("fn", "new", "other", cwd=tmp_path).returncode == 0
    done = quell("fn", "deploy", tmp_path / "other", env={
        **CACHE, "QUELL_ADMIN_URL": port, "QUELL_ADMIN_KEY": key,
        "QUELL_DEPLOYER_KEY": seed(cluster)})
    assert done.returncode == 77 and "deploys greet and nothing else" in done.stderr, done


def test_the_key_reaches_no_secret(cluster, tmp_path):
    """Only those that the version names which an admin activated last, however long ago."""
    done = quell("key", "add", "told", "--scopes", "deploy", "--functions", "told",
                 "--cluster", cluster.file)
    env = {**CACHE, "QUELL_ADMIN_URL": cluster.node.admin, "QUELL_ADMIN_KEY": done.stdout.strip(),
           "QUELL_DEPLOYER_KEY": seed(cluster)}
    assert quell("fn", "new", "told", cwd=tmp_path).returncode == 0
    folder, versions = tmp_path / "told", iter(range(2, 99))
    manifest, *module = built(folder)

    def named(secrets):
        """A version that names these secrets and is the same otherwise."""
        said = manifest.replace(b"version: 0.1.0", b"version: 0.1.%d" % next(versions))
        assert said != manifest
        said += b"secrets: %s\n" % secrets.encode() if secrets else b""
        (tmp_path / "told.qfn").write_bytes(artifact(said, *module)[0])
        return tmp_path / "told.qfn"

    def tries(secrets, *flags):
        """The pipeline deploys another version: whether it may, and why not."""
        done = quell("fn", "deploy", named(secrets), *flags, env=env)
        assert done.returncode in (0, 77), done
        assert done.returncode == 0 or "an admin activated last" in done.stderr, done
        return done.returncode == 0

    assert not tries("A")
    assert tries("") and not tries("A") and not tries("A", "--canary", "10")
    with open(folder / "function.yaml", "a", encoding="utf-8") as file:
        file.write("secrets: [A]\n")
    deploy(cluster, folder)
    assert tries("A") and not tries("A,B") and not tries("B", "--shadow", "10")
    # More versions than a node keeps for their own sake.
    assert [tries("") for _ in range(5)] == [True] * 5
    assert tries("A") and not tries("B")
    # What an admin takes away does not come back with a rollback.
    fn(cluster, "deploy", named(""))
    done = quell("fn", "rollback", "told", env=env)
    assert done.returncode == 77 and "secrets: A" in done.stderr, done


def test_the_key_sees_its_own_functions(cluster, key, tmp_path):
    """Of others their names and what serves: no log, no counts, no faults."""
    deploy(cluster, greet(tmp_path))
    assert quell("fn", "new", "other", cwd=tmp_path).returncode == 0
    digest = deploy(cluster, tmp_path / "other")["digest"]
    answer = call(cluster.node.admin, "GET", "/v1/functions",
                  headers={"Authorization": f"Bearer {key}"}).json()
    rows = {row["name"]: row for row in answer["functions"]}
    assert "log" in rows["greet"] and "faults" in rows["greet"]
    assert rows["other"] == {
        "name": "other", "digest": digest, "generation": 1, "source": "deployed"}
    for part in ("activations", "versions"):
        assert {row["name"] for row in answer[part]} == {"greet"}
    # Nothing to show is not the same as nothing there.
    env = {"QUELL_ADMIN_URL": cluster.node.admin, "QUELL_ADMIN_KEY": key}
    for verb in ("logs", "status", "versions"):
        done = quell("fn", verb, "other", env=env)
        assert done.returncode == 77 and "not one of the functions that this" in done.stderr, done
        assert quell("fn", verb, "greet", env=env).returncode == 0
    whole = admin(cluster, cluster.node).json()
    assert all("log" in row for row in whole["functions"] if row["name"] in ("greet", "other"))


def test_a_deleted_tenant_deploys_nothing(cluster):
    """Its keys end with it, this one too."""
    assert quell("tenant", "add", "shop", "--cluster", cluster.file).returncode == 0
    done = quell("key", "add", "ci", "--tenant", "shop", "--scopes", "deploy", "--functions",
                 "greet", "--cluster", cluster.file)
    env = {"QUELL_ADMIN_URL": cluster.node.admin, "QUELL_ADMIN_KEY": done.stdout.strip()}
    assert quell("fn", "status", env=env).returncode == 0
    assert quell("tenant", "rm", "shop", "--cluster", cluster.file).returncode == 0
    assert quell("fn", "status", env=env).returncode == 77


def test_a_revoked_key_deploys_no_more(cluster, tmp_path):
    """What it deployed goes on."""
    done = quell("key", "add", "old", "--scopes", "deploy", "--functions", "greet",
                 "--cluster", cluster.file)
    deploy(cluster, greet(tmp_path))
    env = {"QUELL_ADMIN_URL": cluster.node.admin, "QUELL_ADMIN_KEY": done.stdout.strip()}
    assert quell("fn", "status", env=env).returncode == 0
    assert quell("key", "rm", "old", "--cluster", cluster.file).returncode == 0
    assert quell("fn", "status", env=env).returncode == 77
    assert greets(cluster.node, "Hello, Ada!\n")


def test_keys_are_made_whole(cluster):
    """`deploy` stands alone and names functions."""
    for body, words in (
            ({"scopes": ["deploy"]}, "must name"),
            ({"scopes": ["deploy", "check"]}, "cannot be combined"),
            ({"scopes": ["deploy"], "functions": ["No!"]}, "must name"),
            ({"scopes": ["check"], "functions": ["greet"]}, "only with the scope deploy")):
        answer = admin(cluster, cluster.node, "POST", "/v1/keys",
                       {"tenant": "demo", "name": "bad", **body})
        assert words in problem(answer, 400)["detail"]


def test_certificates_are_checked(cluster, proxy, tmp_path):
    """Unknown issuer, another host, no TLS at all: a reason, and no key has left."""
    def said(port, host="localhost", trusted=proxy.certificate):
        env = {"QUELL_ADMIN_URL": f"https://{host}:{port}", "QUELL_ADMIN_KEY": cluster.admin_key,
               "SSL_CERT_FILE": str(trusted)}
        done = quell("fn", "list", env=env)
        assert cluster.admin_key not in done.stdout + done.stderr
        return done.returncode, done.stderr

    assert said(proxy.port)[0] == 0
    looked = quell("doctor", env={
        "QUELL_ADMIN_URL": f"https://localhost:{proxy.port}", "QUELL_ADMIN_KEY": cluster.admin_key,
        "SSL_CERT_FILE": str(proxy.certificate)})
    assert f"localhost:{proxy.port} ends in 1 day: renew it" in looked.stdout, looked
    code, words = said(proxy.port, trusted="/dev/null")
    assert code == 78 and re.search("certificate is refused: self.signed", words), words
    code, words = said(proxy.port, host="127.0.0.1")
    assert code == 78 and "IP address mismatch" in words, words
    code, words = said(split(cluster.node.admin)[1])
    assert code == 78 and "TLS" in words, words
    by_number = Proxy(tmp_path, cluster.node.admin, "127.0.0.1")
    assert said(by_number.port, "127.0.0.1", by_number.certificate)[0] == 0
    by_number.close()


def test_no_error_repeats_a_key(cluster, tmp_path):
    """Keys in the place of files, and files in the place of keys."""
    folder, secret = greet(tmp_path), "ab" * 31 + "zz"
    for env in ({"QUELL_DEPLOYER_KEY": secret}, {"QUELL_DEPLOYER_KEY": "@" + secret}):
        done = quell("fn", "publish", folder, "--cluster", cluster.file, env={**CACHE, **env})
        assert done.returncode == 78 and secret not in done.stdout + done.stderr, done
        assert "QUELL_DEPLOYER_KEY" in done.stderr
    done = quell("fn", "publish", folder, "--cluster", cluster.file, "--deployer-key",
                 seed(cluster), env=CACHE)
    assert done.returncode == 78 and seed(cluster) not in done.stdout + done.stderr, done
