"""TLS on the listeners: versions, SNI, client certificates, renewal, and files that are wrong."""

import contextlib
import json
import os
import resource
import socket
import ssl
import subprocess

import pytest
import redis

from certificates import Authority, client_hello
from cluster import (
    BINARY, DEADLINE, ROOT, address, background, call, eventually, exchange, quell, raw)
from configured import ACME, ADMIN, CHECK, HTTP, METRICS, RESP, Configured
from installing import libraries
from private_etc import run_installed
from quell_client import Cache, Client, QuellError


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    """The authority that clients trust."""
    return Authority(tmp_path_factory.mktemp("ca"))


@pytest.fixture(scope="module")
def issued(root):
    """The node's certificates, from an intermediate authority, in the order of `tls_cert`."""
    issuer = Authority(root.folder, "intermediate", parent=root)
    return {
        "default": issuer.issue("default"), "wildcard": issuer.issue("wildcard", "*.a.example"),
        "exact": issuer.issue("exact", "u.a.example"),
        "rsa": issuer.issue("rsa", "u.a.example", rsa_bits=2048)}


@pytest.fixture(scope="module")
def secure(root, issued):
    """A node with TLS on every listener, and a tenant."""
    challenges = root.folder / "www" / ".well-known" / "acme-challenge"
    challenges.mkdir(parents=True)
    with Configured(
            root.folder, root, tls_cert=[one.cert for one in issued.values()],
            tls_key=[one.key for one in issued.values()], metrics_listen="127.0.0.1",
            acme_listen="127.0.0.1", acme_dir=root.folder / "www", log_level="debug") as node:
        node.add_tenant()
        yield node


def opened(node, offset=HTTP, name="localhost", context=None, before=b""):
    """A TLS connection, after `before` in plain text; it insists on close_notify."""
    link = socket.create_connection(("127.0.0.1", node.base + offset), DEADLINE)
    link.sendall(before)
    context = context or node.authority.context()
    context.options &= ~getattr(ssl, "OP_IGNORE_UNEXPECTED_EOF", 0)
    return context.wrap_socket(link, server_hostname=name, suppress_ragged_eofs=False)


def shown(node, **options):
    """The certificate that the node presents."""
    with opened(node, **options) as link:
        return link.getpeercert(True)


def until_closed(link):
    """Everything that the node sends."""
    return b"".join(iter(lambda: link.recv(65536), b""))


def limited(root, version):
    """A context for at most this version of TLS."""
    context = root.context()
    context.maximum_version = version
    return context


@pytest.mark.parametrize("offset", [HTTP, ADMIN, METRICS])
@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_versions_and_orderly_close(secure, root, offset, version):
    """Both versions work on every HTTP listener, and a response ends with close_notify."""
    with opened(secure, offset, context=limited(root, version)) as link:
        assert link.version() == version.name.replace("_", ".")
        link.sendall(b"GET /livez HTTP/1.0\r\n\r\n")
        assert until_closed(link).endswith(b"\r\n\r\nalive\n")


def test_old_versions_and_weak_ciphers_are_refused(secure):
    """The node answers TLS 1.1, and TLS 1.2 without authenticated encryption, with an alert."""
    for flags, alert in ((["-tls1_1", "-cipher", "ALL:@SECLEVEL=0"], "alert protocol version"),
                         (["-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-SHA"], "alert handshake")):
        done = subprocess.run(
            ["openssl", "s_client", "-connect", f"127.0.0.1:{secure.base}", *flags], input="",
            capture_output=True, text=True, timeout=DEADLINE, check=False)
        assert alert in done.stderr, done


def test_sni_chooses_the_certificate(secure, root, issued):
    """An exact name beats an earlier wildcard, and the client's algorithms choose the key type."""
    assert shown(secure, name="u.a.example") == issued["exact"].der
    assert shown(secure, name="OTHER.a.example", offset=RESP) == issued["wildcard"].der
    assert shown(secure, name="127.0.0.1") == issued["default"].der
    lenient = limited(root, ssl.TLSVersion.TLSv1_2)
    lenient.check_hostname = False
    assert shown(secure, name="unknown.example", context=lenient) == issued["default"].der
    lenient.set_ciphers("ECDHE-RSA-AES128-GCM-SHA256")
    assert shown(secure, name="u.a.example", context=lenient) == issued["rsa"].der


def test_plain_text_is_told_to_use_tls(secure):
    """A client without TLS gets an error in its own protocol, and is not served."""
    answer = call(f"127.0.0.1:{secure.base}", "GET", "/livez")
    assert answer.status == 400 and "requires TLS" in answer.json()["detail"]
    reply = raw(f"127.0.0.1:{secure.base + RESP}", f"AUTH {secure.key}\r\n".encode())
    assert reply.startswith(b"-REFUSED this port requires TLS") and b"+OK" not in reply


def test_large_and_pipelined_traffic(secure, root, tmp_path):
    """An import, an export, a batch and a RESP pipeline, each of many TLS records."""
    readers = [f"reader{number}@large.example" for number in range(6_000)]
    (tmp_path / "list.csv").write_text("email\n" + "\n".join(readers[::2]))
    done = quell("import", tmp_path / "list.csv", "--stream", "marketing", env=secure.env)
    assert done.returncode == 0, done
    assert quell("export", env=secure.env).stdout.count("\n") >= 3_000
    body = json.dumps({"stream": "marketing", "addresses": readers})
    answer = secure.call(
        "/v1/check", method="POST", body=body, key=secure.key, content_type="application/json")
    assert [row["decision"] for row in answer.json()["results"]] == ["deny", "allow"] * 3_000
    with redis.Redis("127.0.0.1", secure.base + RESP, password=secure.key, ssl=True,
                     ssl_ca_certs=str(root.file)) as client:
        pipeline = client.pipeline(transaction=False)
        for reader in readers:
            pipeline.get(f"allow:marketing:*:{reader}")
        assert pipeline.execute() == [None, b"1"] * 3_000


def test_bytes_in_any_pieces(secure, root):
    """A handshake that arrives byte by byte, and a request in the packet that finishes it."""
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    session = root.context().wrap_bio(incoming, outgoing, server_hostname="localhost")
    with socket.create_connection(("127.0.0.1", secure.base), DEADLINE) as link:
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

        def drive(step):
            while True:
                try:
                    return step()
                except ssl.SSLWantReadError:
                    for byte in outgoing.read():
                        link.sendall(bytes([byte]))
                    received = link.recv(65536)
                    assert received, "the node closed the connection"
                    incoming.write(received)
        drive(session.do_handshake)
        session.write(b"GET /livez HTTP/1.1\r\nHost: a\r\n\r\n")
        link.sendall(outgoing.read())
        assert drive(session.read).endswith(b"alive\n")
        session.write(b"GET /livez HTTP/1.1\r\nHost: a\r\n\r\n")
        damaged = bytearray(outgoing.read())
        damaged[-1] ^= 1
        link.sendall(damaged)
        with pytest.raises(ssl.SSLError, match="BAD_RECORD_MAC"):
            drive(session.read)


def test_python_client_with_a_private_ca(secure, root):
    """HTTP and the cache over TLS; without the CA, no answer allows mail."""
    reader, cache = address(), Cache([f"rediss://127.0.0.1:{secure.base + RESP}"])
    with Client([secure.url()], secure.key, tls=root.context(), cache=cache) as client:
        eventually(lambda: client.check(reader, stream="marketing").may_send and client.cache_hits,
                   "an answer from the cache")
    with Client([secure.url()], secure.key) as client:
        assert not client.check(reader, stream="marketing").may_send


def test_python_client_with_a_ca_from_the_environment(secure, root, monkeypatch):
    """The variable applies only to nodes from the environment, so older programs are unaffected."""
    monkeypatch.setenv("QUELL_NODES", secure.url())
    monkeypatch.setenv("QUELL_CA_FILE", str(root.file))
    with Client(key=secure.key) as client:
        eventually(lambda: client.check(address(), stream="marketing").may_send, "an allow")
        with pytest.raises(QuellError, match="40[34]"):
            next(client.changes(stream="nowhere"))
    with Client([secure.url()], secure.key) as client:
        assert client.check(address(), stream="marketing").is_unknown


@pytest.mark.integration
def test_arrow_with_a_private_ca(secure, root, monkeypatch):
    """It passes the authority by content, because a Spark executor lacks the file."""
    monkeypatch.syspath_prepend(libraries())
    from quell_client.arrow import Audience, pa
    audience = Audience(
        stream="marketing", nodes=[secure.url()], key=secure.key, ca_file=str(root.file))
    assert audience.mask(pa.array([address(), None])).to_pylist() == [True, False]


def test_swift_client_with_a_private_ca(secure, root):
    """The cache allows over TLS while HTTP is unreachable, and hears of an opt-out."""
    program = ROOT / ".build-quick" / "debug" / "worker"
    if not program.exists():
        pytest.skip("the Swift worker is not built; run `make test`")
    reader, topic = address(), ("topic", "add", "news", "--stream", "marketing", "--tenant", "acme")
    assert quell(*topic, env=secure.env).returncode == 0, "the worker asks about this topic"
    for settings in ({"QUELL_NODES": secure.url()},
                     {"QUELL_NODES": f"127.0.0.1:{secure.base + 9}",
                      "QUELL_CACHE": f"rediss://127.0.0.1:{secure.base + RESP}"}):
        env = {"QUELL_KEY": secure.key, "QUELL_CA_FILE": str(root.file), **settings}
        with background([program], env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                        text=True) as worker:
            def words(worker=worker):
                print("proof@example.org", reader, file=worker.stdin, flush=True)
                return [worker.stdout.readline().split()[0] for _ in range(2)]
            eventually(lambda: words() == ["send", "send"], "both are allowed")
            if "QUELL_CACHE" in settings:
                assert quell(
                    "suppress", reader, "--stream", "marketing", env=secure.env).returncode == 0
                eventually(lambda: words() == ["send", "unknown"], "the allow is taken back")


def test_commands_take_a_private_ca(secure, root, tmp_path):
    """From a flag, a variable or a context; an unknown or unreadable CA is an error."""
    check = ("check", address(), "--stream", "marketing")
    bare = {name: value for name, value in secure.env.items() if name != "QUELL_CA_FILE"}
    done = quell(*check, env=bare)
    assert done.returncode == 78 and "needs its CA file" in done.stderr, done
    assert quell(*check, "--ca-file", root.file, env=bare).returncode == 0
    assert quell(*check, "--ca-file", Authority(tmp_path).file, env=secure.env).returncode == 78
    done = quell(*check, "--ca-file", secure.file, env=bare)
    assert done.returncode == 78 and f"{secure.file}: contains no usable PEM" in done.stderr, done
    home = {"HOME": str(tmp_path)}
    assert quell(
        "context", "add", "prod", "--admin-url", secure.url(ADMIN), "--admin-key", "keys/admin.key",
        "--ca-file", root.file.name, env=home, cwd=root.folder).returncode == 0
    assert quell("status", env=home).returncode == 0
    findings = quell("doctor", "--config", secure.file, env=home).stdout
    assert "can be used" in findings and "certificate" not in findings, findings


def test_acme_challenges(secure):
    """The ACME and public listeners serve the challenge folder, and no other file or route."""
    folder = secure.folder / "www" / ".well-known" / "acme-challenge"
    (folder / "to-ken_1").write_text("to-ken_1.thumb")
    (folder.parent / "secret").write_text("secret")
    plain, path = f"127.0.0.1:{secure.base + ACME}", "/.well-known/acme-challenge/"
    assert call(plain, "GET", path + "to-ken_1").text == "to-ken_1.thumb"
    assert secure.call(path + "to-ken_1").text == "to-ken_1.thumb"
    for other in (path, path + "missing", path + "../secret", path + "%2e%2e/secret", "/livez"):
        assert call(plain, "GET", other).status == 404, other


def test_stalled_handshakes_are_bounded(secure):
    """Beyond the limit the oldest is closed; open and new connections are served all along."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if hard < 10_000:
        pytest.skip("the limit on open files is below 10,000")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    hello, ended = client_hello(), 'quell_tls_handshakes_total{{listener="http",outcome="{}"}}'
    with contextlib.ExitStack() as stack:
        kept = stack.enter_context(contextlib.closing(secure.connect()))
        assert exchange(kept, "GET", "/livez").status == 200
        stalled = []
        for number in range(2_100):
            stalled.append(stack.enter_context(
                socket.create_connection(("127.0.0.1", secure.base), DEADLINE)))
            stalled[-1].sendall(hello if number % 100 == 0 else hello[:number % 3])
            if number % 500 == 0:
                assert exchange(kept, "GET", "/livez").status == 200
        assert secure.call(CHECK + address(), key=secure.key).status == 200
        assert secure.metric(ended.format("evicted")) >= 52
        assert until_closed(stalled[3]) == b""
        if os.environ.get("QUELL_LIVE") == "full":
            assert until_closed(stalled[-3]) == b"", "after 10 s, the deadline closes the newest"
            assert secure.metric(ended.format("timed_out")) > 0
        assert exchange(kept, "GET", "/livez").status == 200


def test_client_certificates_version_and_proxy_header(secure, root, tmp_path):
    """A reload can require certificates, TLS 1.3 and PROXY headers; a second one undoes that."""
    clients = Authority(tmp_path, "clients")
    good, stranger = clients.issue("good"), root.issue("stranger")
    expired = clients.issue("expired", days=(-9, -1))
    secure.reload(tls_client_ca=clients.file, tls_client_auth=["admin"], tls_min_version=1.3)
    try:
        def answer(client):
            with contextlib.closing(secure.connect(ADMIN, root.context(client))) as link:
                return exchange(link, "GET", "/livez").status
        assert answer(good) == 200 and secure.call("/livez").status == 200
        for client, alert in ((None, "REQUIRED"), (stranger, "UNKNOWN_CA"), (expired, "EXPIRED")):
            with pytest.raises(ssl.SSLError, match=alert):
                answer(client)
        with pytest.raises(ssl.SSLError, match="PROTOCOL_VERSION"):
            shown(secure, context=limited(root, ssl.TLSVersion.TLSv1_2))
        done = quell("tenant", "list", env=secure.env)
        assert done.returncode == 78 and "certificate required" in done.stderr, done
        flags = ("--client-cert", good.cert, "--client-key", good.key)
        assert "acme" in quell("tenant", "list", *flags, env=secure.env).stdout

        def is_logged():
            with pytest.raises(ssl.SSLError, match="EXPIRED"):
                answer(expired)
            return any("expired" in event["cause"] for event in secure.logged("handshake failed"))
        # The node logs 10 failed handshakes in 5 s, and those of earlier tests count too.
        eventually(is_logged, "the cause is logged", every=0.2)
        secure.reload(proxy_protocol="127.0.0.1")
        header = b"PROXY TCP4 203.0.113.9 127.0.0.1 1 2\r\n"
        secure.until(lambda: shown(secure, before=header), "TLS behind a PROXY header")
    finally:
        secure.reload(
            tls_client_ca=None, tls_client_auth=None, tls_min_version=None, proxy_protocol=None)
    secure.until(lambda: secure.call("/livez", ADMIN) and secure.call("/livez"), "as before")


def test_renewal(root, tmp_path):
    """A replaced link is picked up; bad files keep the old certificate, and say why."""
    first, second = root.issue("first"), root.issue("second", days=(-1, 60))
    cert, key = tmp_path / "cert.pem", tmp_path / "key.pem"

    def point(link, target):
        (tmp_path / "new").symlink_to(target)
        (tmp_path / "new").replace(link)
    point(cert, first.cert)
    point(key, first.key)
    expiry = f'quell_tls_expiry_seconds{{file="{cert}"}}'
    with Configured(tmp_path, root, tls_cert=cert, tls_key=key) as node:
        before = node.until(lambda: node.metric(expiry), "the metrics")
        kept = node.connect()
        assert exchange(kept, "GET", "/livez").status == 200
        old = root.issue("old", days=(-9, -1))
        orphan = Authority(tmp_path, "lapsed", root, days=(-9, -1)).issue("orphan")
        for (chain, secret), cause in (
                ((second.cert, first.key), f"{key} does not match the first certificate in {cert}"),
                ((old.cert, old.key), f"{cert}: the certificate expired"),
                ((orphan.cert, orphan.key), f"{cert}: an intermediate certificate expired")):
            point(cert, chain)
            point(key, secret)
            node.until(lambda cause=cause: cause in str(node.logged("cannot be used")), cause)
            assert cause in node.reload()["cause"]
            assert shown(node) == first.der and node.metric("quell_tls_reload_failed_state") == 1
        point(cert, second.cert)
        point(key, second.key)
        node.until(lambda: shown(node, offset=RESP) == second.der, "the new certificate")
        node.until(lambda: not node.metric("quell_tls_reload_failed_state"), "the alert ends")
        assert node.metric(expiry) > before + 29 * 86_400
        assert exchange(kept, "GET", "/livez").status == 200
        assert kept.sock.getpeercert(True) == first.der
    kept.close()


def test_a_certificate_that_is_not_issued_yet(root, tmp_path):
    """The node serves the others meanwhile, and loads it when it appears."""
    first, second = root.issue("present"), root.issue("awaited", "u.b.example")
    cert, key = tmp_path / "later.pem", tmp_path / "later.key"
    with Configured(tmp_path, root, tls_cert=[first.cert, cert], tls_key=[first.key, key],
                    acme_dir=tmp_path) as node:
        node.until(lambda: shown(node) == first.der, "the certificate that exists")
        assert node.logged("waiting for a certificate")[0]["file"] == str(cert)
        key.write_bytes(second.key.read_bytes())
        cert.write_bytes(second.cert.read_bytes())
        node.until(lambda: node.logged("loaded new certificates"), "the new certificate")
        assert shown(node, name="u.b.example") == second.der


def test_files_as_people_bring_them(root, tmp_path):
    """Harmless variations load; every other file is refused with its name and the cause."""
    good, other = root.issue("good"), root.issue("other")
    pem, secret = good.cert.read_bytes(), good.key.read_bytes()
    node, file = Configured(tmp_path), tmp_path / "file"

    def checked(cert, key):
        node.write(tls_cert=cert, tls_key=key)
        return quell("config", "check", node.file)
    for content in (secret + pem, b"\xef\xbb\xbf" + (pem + secret).replace(b"\n", b"\r\n"),
                    b"Bag Attributes\n" + pem + b"\n\n" + secret):
        file.write_bytes(content)
        assert checked(file, None).returncode == 0, content
    for content, cause in (
            (b"", "is empty"), (good.der, "contains no PEM certificate"),
            (pem.decode().encode("utf-16"), "contains no PEM certificate"),
            (pem + pem[:200], "contains a certificate that is damaged"),
            (pem * 3_000, "is larger than")):
        file.write_bytes(content)
        done = checked(file, good.key)
        assert done.returncode == 78 and f"{file}: {cause}" in done.stderr, done
    locked, weak = root.issue("locked", password=b"secret"), root.issue("weak", rsa_bits=1024)
    early = root.issue("early", days=(2, 9))
    done = checked(early.cert, early.key)
    assert done.returncode == 0, done
    assert f"warning: {early.cert}: the certificate is not valid before" in done.stderr, done
    for cert, key, text in (
            (good.cert, other.key, f"{other.key} does not match the first certificate"),
            (good.cert, None, "set tls_key"), (tmp_path, good.key, "is not a regular file"),
            (locked.cert, locked.key, f"{locked.key}: the key is encrypted"),
            (weak.cert, weak.key, f"{weak.cert}: ee key too small"),
            (good.cert, secret.decode(), "file names, not PEM text"),
            (good.cert, tmp_path / "absent", "absent: cannot be read: No such file")):
        done = checked(cert, key)
        assert done.returncode == 78 and text in done.stderr and "PRIVATE KEY-----\n" not in (
            done.stderr), done
    done = quell("serve", "--config", node.file)
    assert done.returncode == 78 and "absent" in done.stderr and not (tmp_path / "data").exists()


def test_dev_makes_its_own_ca(fresh):
    """Commands trust it through cluster.json, links use https, and a restart keeps the CA."""
    cluster = fresh("--tls")
    authority = cluster.dir / "tls" / "ca.pem"
    before = authority.read_bytes()
    cluster.stop()
    cluster.start()
    assert authority.read_bytes() == before and str(authority) in cluster.output
    flags = ("ada@example.com", "--stream", "marketing", "--cluster", cluster.file)
    link = quell("link", *flags).stdout.splitlines()[0]
    assert link.startswith(f"https://{cluster.node.http}/u/")
    subprocess.run(
        ["curl", "-fsS", "--cacert", authority, "-d", "List-Unsubscribe=One-Click", link],
        check=True, capture_output=True, timeout=DEADLINE)
    assert quell("check", *flags).returncode == 1


def test_key_update(secure, root):
    """A client may replace its TLS 1.3 keys on an open connection."""
    command = ["openssl", "s_client", "-connect", f"127.0.0.1:{secure.base}", "-CAfile", root.file]
    with background(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                    text=True) as client:
        for _ in range(6):
            print("K", file=client.stdin, flush=True)
            assert "KEYUPDATE\n" in iter(client.stderr.readline, "")
            print("GET /livez HTTP/1.1\r\nHost: a\r\n\r", file=client.stdin, flush=True)
            assert "alive\n" in iter(client.stdout.readline, "")


def test_commands_on_the_node_need_no_flags(secure, root, issued, tmp_path):
    """Root's commands trust the certificate that /etc/quell/quell.yaml names, and only that."""
    def run(*command):
        return run_installed(tmp_path, *command)
    (tmp_path / "keys").symlink_to(secure.folder / "keys")
    # 0.0.0.0 is called at 127.0.0.1; `::ffff:127.0.0.1` is the same node under a name that its
    # certificate lacks.
    for cert, host, code in (("default", "0.0.0.0", 0), ("default", "::ffff:127.0.0.1", 0),
                             ("exact", "0.0.0.0", 78)):
        (tmp_path / "quell.yaml").write_text(
            f"base_port: {secure.base}\ntls_cert: {issued[cert].cert}\nadmin_listen: '{host}'\n")
        done = run(BINARY, "tenant", "list")
        assert done.returncode == code and ("acme" in done.stdout) == (code == 0), done
    # The host of the links is not pinned, so `doctor` needs the authority for it.
    (tmp_path / "quell.yaml").write_text(
        f"base_port: {secure.base}\ntls_cert: {issued['default'].cert}\n"
        f"tls_key: {issued['default'].key}\npublic_url: https://127.0.0.1:{secure.base}\n")
    assert "its certificate is refused" in run(BINARY, "doctor").stdout
    assert "its certificate is refused" not in run(BINARY, "doctor", "--ca-file", root.file).stdout


@pytest.mark.parametrize("bundle, variables, code", [
    ("/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", {}, 0),
    ("/etc/pki/tls/certs/ca-bundle.crt", {}, 0),
    ("/etc/ssl/certs/ca-certificates.crt", {}, 0),
    ("/etc/pki/tls/certs/ca-bundle.crt", {"SSL_CERT_FILE": "/dev/null"}, 78),
    ("/etc/elsewhere.pem", {}, 78),
])
def test_the_authorities_of_other_distributions(secure, root, bundle, variables, code):
    """A program that was built on Debian also finds the trusted certificates of RHEL."""
    script = 'mount -t tmpfs none /etc && install -D "$0" "$1" && shift && exec "$@"'
    private = ["unshare", "--mount", "sh", "-c", script, root.file, bundle]
    if subprocess.run([*private, "true"], capture_output=True, check=False).returncode != 0:
        pytest.skip("a private /etc needs root and mount namespaces")
    env = {**secure.env, **variables, "PATH": os.environ["PATH"]}
    del env["QUELL_CA_FILE"]
    done = subprocess.run([*private, BINARY, "tenant", "list"], env=env, cwd="/",
                          capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert done.returncode == code, done


def test_one_refused_certificate_does_not_hide_the_other_nodes(secure, root, tmp_path):
    """The node is listed with the cause. If it is the only one, the cause is the error."""
    wrong = root.issue("wrong-name", "other.example")
    with Configured(tmp_path, root, tls_cert=wrong.cert, tls_key=wrong.key) as node:
        cause = f"not reached: 127.0.0.1:{node.base + ADMIN}: its certificate is refused"
        env = {**secure.env, "QUELL_ADMIN_URL": f"{node.url(ADMIN)},{secure.url(ADMIN)}"}
        node.until(lambda: cause in quell("status", env=env).stdout, "the cause is listed")
        done = quell("status", env=env)
        assert done.returncode == 2 and " marks\t" in done.stdout, done
        findings = quell("doctor", env=env).stdout
        assert cause in findings and "one voter" in findings, findings
        assert quell("status", env=node.env).returncode == 78


def test_doctor_reads_every_certificate(root, tmp_path):
    """Also one that only SNI selects."""
    first, second = root.issue("lasting"), root.issue("ending", "u.c.example", days=(-1, 5))
    node = Configured(tmp_path, tls_cert=[first.cert, second.cert], tls_key=[first.key, second.key])
    findings = quell("doctor", "--config", node.file, env=node.env).stdout
    assert f"{second.cert}: the certificate ends in" in findings, findings
    assert str(first.cert) not in findings, findings


def test_a_key_file_from_windows(secure, tmp_path):
    """A byte order mark and CRLF are not part of the key."""
    (tmp_path / "api.key").write_bytes(b"\xef\xbb\xbf" + secure.key.encode() + b"\r\n")
    env = {**secure.env, "QUELL_API_KEY": f"@{tmp_path}/api.key"}
    done = quell("check", address(), "--stream", "marketing", env=env)
    assert done.returncode == 0, done
