"""Listeners with their own addresses, `quell config check`, and the reload on SIGHUP."""

import contextlib
import json
import signal
import socket

import pytest

from certificates import Authority
from cluster import DEADLINE, call, exchange, quell
from configured import ADMIN, METRICS, PEER, RESP, Configured, listening


def test_only_the_listeners_that_are_on(tmp_path):
    """Peers and metrics have their own addresses, and no client port is open."""
    with Configured(
            tmp_path, listen="off", peer_listen="127.0.0.2", metrics_listen="127.0.0.1") as node:
        node.until(lambda: "no tenant" in node.call("/readyz", METRICS).text, "the workers run")
        assert listening(node.process.pid) == {
            ("127.0.0.2", node.base + PEER), ("127.0.0.1", node.base + METRICS)}
        assert node.metric("quell_process_resident_bytes", METRICS) > 1 << 20
        for path in ("/", "/v1/status", "/v1/tenants"):
            assert node.call(path, METRICS, key=node.admin_key).status == 404


def test_admin_routes_work_without_the_public_listener(tmp_path):
    """A single node without HTTP or peers still answers the console's check."""
    with Configured(tmp_path, http_listen=False, peer_listen="off") as node:
        node.until(lambda: quell("tenant", "add", "a", env=node.env).returncode == 0, "a tenant")
        assert quell("stream", "add", "marketing", "--tenant", "a", env=node.env).returncode == 0
        path = "/v1/check?tenant=a&stream=marketing&address=ada@example.com"
        node.until(lambda: "allow" in node.call(path, ADMIN, key=node.admin_key).text, "an allow")
        assert {port - node.base for _, port in listening(node.process.pid)} == {ADMIN, RESP}


def test_config_check(tmp_path):
    """It lists the listeners, and names the line and the cause of each error."""
    issued = Authority(tmp_path).issue("node")
    tls = {"tls_cert": issued.cert, "tls_key": issued.key}
    node = Configured(tmp_path, listen="192.0.2.1", resp_listen="off", **tls)
    valid = dict(node.settings)
    assert json.loads(quell("config", "check", node.file, "--json").stdout)["listeners"] == [
        {"name": name, "address": f"192.0.2.1:{node.base + offset}", "encryption": encryption}
        for name, offset, encryption in (
            ("http", 0, "tls"), ("admin", 1, "tls"), ("peer", 3, "encrypted"))]
    placeholder = tmp_path / "credential"
    placeholder.write_text("none")
    for changes, text in (
            ({"tls_listeners": ["http"]}, "the admin listener does not use TLS"),
            ({"tls_listeners": ["peer"]}, "`peer` is not one of the TLS listeners"),
            ({"lmtp_listen": "192.0.2.1"}, "the lmtp listener does not use TLS"),
            ({"tls_cert": None}, "tls_key: has no effect without tls_cert"),
            ({"tls_key": [issued.key] * 2}, "2 keys for 1 certificates"),
            ({"tls_client_ca": issued.cert}, "both tls_client_ca and tls_client_auth"),
            ({"tls_client_ca": issued.cert, "tls_client_auth": "resp", "tls_listeners": "http"},
             "`resp` is not one of the TLS listeners"),
            ({"peer_listen": "off", "voters": "n1,n2,n3"}, "needs its peer listener"),
            ({"http_listen": "192.0.2.1:443"}, "without a port"),
            ({"metrics_listen": "0.0.0.0", "metrics_port": node.base}, "share a port"),
            ({"acme_listen": "0.0.0.0"}, "set acme_dir"),
            ({"acme_dir": node.file}, "is not a directory"),
            ({"access_log": tmp_path / "absent" / "log"}, "access log does not exist"),
            ({"access_log": tmp_path}, "cannot write the access log"),
            ({"cluster_key": node.file}, "no cluster key"),
            ({"cluster_key": placeholder}, "systemd did not find /etc/quell/keys/cluster.key"),
            ({"tls_crt": "a"}, "did you mean `tls_cert`")):
        node.settings = dict(valid)
        node.write(**changes)
        done = quell("config", "check", node.file)
        assert done.returncode == 78 and text in done.stderr and not done.stdout, (changes, done)
    assert not (tmp_path / "data").exists()


def test_config_check_warns(tmp_path):
    """About a listener that TLS leaves out, and an upload command that may overwrite its files."""
    issued = Authority(tmp_path).issue("node")
    node = Configured(
        tmp_path, listen="192.0.2.1", admin_listen="127.0.0.1", insecure_listen=True,
        tls_cert=issued.cert, tls_key=issued.key, tls_listeners=["http"], backup=tmp_path,
        backup_upload_command="cp %p one-file")
    done = quell("config", "check", node.file)
    assert done.returncode == 0 and "the resp listener is open" in done.stderr, done
    assert "has no %f" in done.stderr and "http listener" not in done.stderr, done
    node.write(tls_listeners=None, backup_upload_command="cp %p to/%f")
    done = quell("config", "check", node.file)
    assert done.returncode == 0 and "is open" not in done.stderr and "%f" not in done.stderr, done


def test_config_check_of_an_empty_file(tmp_path):
    """It is valid, but probably not the file that was meant."""
    for text, is_empty in (("", True), ("# name: n1\n", True), ("name: n1\n", False)):
        (tmp_path / "quell.yaml").write_text(text)
        done = quell("config", "check", tmp_path / "quell.yaml")
        assert done.returncode == 0 and ("has no settings" in done.stderr) == is_empty, done


def test_config_check_of_a_cache_node(tmp_path):
    """It has no peer listener."""
    file = tmp_path / "cache.yaml"
    file.write_text("name: c1\nstorage_mode: cache\njoin: [127.0.0.1:8103]\n"
                    "public_url: https://unsubscribe.example.com\n")
    done = quell("config", "check", file, "--json")
    assert done.returncode == 0, done
    assert [row["name"] for row in json.loads(done.stdout)["listeners"]] == [
        "http", "admin", "resp"]


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    """A node whose `mass_bounces` comes from a flag."""
    with Configured(tmp_path_factory.mktemp("reload"), flags=("--mass-bounces", "5")) as node:
        node.until(lambda: node.call("/livez"), "it answers")
        yield node


def test_reload_applies_and_names_what_needs_a_restart(running):
    """The idle timeout applies at once; the other changes are named, at every reload."""
    result = running.reload(idle_timeout="1s", worker_threads=3, mass_bounces=7)
    assert (result["message"], result["keys"]) == ("reloaded the configuration", "idle_timeout")
    assert running.logged("overrides")[-1]["keys"] == "mass_bounces"
    assert running.reload()["keys"] == "none"
    assert [line["keys"] for line in running.logged("need a restart")] == ["worker_threads"] * 2
    assert running.metric("quell_config_restart_keys") == 1
    with contextlib.closing(running.connect()) as link:
        assert exchange(link, "GET", "/livez").status == 200
        assert link.sock.recv(1) == b"", "closed long before the default of 620 s"
    running.reload(idle_timeout=None, worker_threads=1, mass_bounces=None)
    assert running.metric("quell_config_restart_keys") == 0


@pytest.mark.parametrize("key, value, cause", [
    ("idle_timeout", "soon", "quell.yaml:"), ("access_log", "absent/log", "cannot be opened")])
def test_failed_reload_changes_nothing(running, key, value, cause):
    """The valid change beside the invalid one is not applied either."""
    result = running.reload(proxy_protocol="127.0.0.1", **{key: value})
    assert result["level"] == "error" and cause in result["cause"]
    assert running.metric("quell_config_reload_failed_state") == 1
    assert call(f"127.0.0.1:{running.base}", "GET", "/livez").status == 200
    assert running.reload(proxy_protocol=None, **{key: None})["keys"] == "none"
    assert running.metric("quell_config_reload_failed_state") == 0


def test_tls_is_not_turned_on_by_a_reload(running):
    """The node stays plain, and says so instead of reporting success."""
    issued = Authority(running.folder).issue("node")
    assert running.reload(tls_cert=issued.cert, tls_key=issued.key)["keys"] == "none"
    assert running.logged("need a restart")[-1]["keys"] == "tls_cert,tls_key"
    assert running.call("/livez").status == 200
    running.reload(tls_cert=None, tls_key=None)


def test_log_level_changes(running):
    """At level `error`, a refused key is counted but not logged."""
    def refuse():
        with socket.create_connection(("127.0.0.1", running.base + RESP), DEADLINE) as link:
            link.sendall(b"AUTH wrong\r\n")
            assert link.recv(100).startswith(b"-WRONGPASS")
    running.write(log_level="error", access_log="stdout")
    running.process.send_signal(signal.SIGHUP)
    running.until(lambda: running.call("/livez").header("x-request-id"), "the reload")
    refuse()
    assert not running.logged("a key was refused")
    running.reload(log_level=None, access_log=None)
    refuse()
    assert len(running.until(lambda: running.logged("a key was refused"), "the line")) == 1
    assert running.metric('quell_auth_refused_total{listener="resp",cause="invalid"}') == 2
