"""Docs/functions/forwarding.md: `quell forward --function` tells a CRM in the CRM's own format."""

import contextlib
import json
import shutil
import subprocess

import pytest

from api import Api, problem
from cluster import BINARY, Cluster, address, eventually, quell
from crm import CRM, suppress
from fn import deploy, edit, fn, get, manual_example, prebuilt
from surveys import post


@pytest.fixture(scope="module", name="crm")
def _crm(tmp_path_factory):
    folder = manual_example("crm", tmp_path_factory.mktemp("crm"))
    edit(folder, "Sources/Entry.swift", '("PATCH")', '("PATCH", accepted: [404])')
    return prebuilt(folder)


@pytest.fixture(scope="module", name="one")
def _one(tmp_path_factory, crm):
    with Cluster(tmp_path_factory.mktemp("forward") / "dev", "--worker-threads", "1") as made:
        deploy(made, crm)
        yield made


@pytest.fixture(name="forward")
def _forward(one, tmp_path):
    """Starts the forwarder and waits until it has a cursor; it ends with the test."""
    (tmp_path / "secret").write_bytes(b"\xef\xbb\xbfCRM_TOKEN = t0k=n\r\n")
    with contextlib.ExitStack() as stack:
        def start(url, *flags):
            started = subprocess.Popen(
                [BINARY, "forward", "--function", "crm", "--to", url, "--from-now",
                 "--secret", f"@{tmp_path}/secret", "--state", tmp_path / "place",
                 "--cluster", one.file, *flags],
                stdin=subprocess.DEVNULL, stderr=stack.enter_context(open(tmp_path / "log", "ab")))
            stack.callback(started.wait)
            stack.callback(started.kill)
            eventually((tmp_path / "place").exists, "its cursor")
            return started
        yield start


def test_requests_retries_and_the_cursor(one, forward, tmp_path):
    """A retry repeats only the failed request, and a restart continues behind the cursor."""
    with CRM() as server:
        server.statuses = {"busy": [503], "unknown": [404]}
        running = forward(server.url)
        running.kill()
        running.wait()
        for ref in ("a b/c", None, "busy", "unknown", "last"):
            suppress(one, ref)
        forward(server.url, "--metrics", tmp_path / "f.prom")
        eventually(lambda: "last" in server.contacts(), "the last contact")
        assert server.contacts() == ["a%20b%2Fc", "busy", "busy", "unknown", "last"]
        assert server.requests[0] == (
            "/api/contacts/a%20b%2Fc", "Bearer t0k=n", {"subscribed": False, "note": ""})
        counts = ("delivered_total 4\n", "skipped_total 1\n", "accepted_errors_total 1\n")
        eventually(lambda: all(line in (tmp_path / "f.prom").read_text() for line in counts),
                   "the metrics")
        assert "status 404 counts as delivered" in (tmp_path / "log").read_text()


@pytest.mark.slow
def test_dead_letters(one, forward, tmp_path):
    """A path that would leave `--to` is never sent. An erasure removes feedback from the file."""
    deploy(one, prebuilt(manual_example("survey", tmp_path)))
    api, reader, dead = Api(one.node), address(), tmp_path / "place.dead"
    with CRM() as server:
        server.statuses = {"rejected": [400]}
        forward(server.url, "--attempts", "1", "--metrics", tmp_path / "f.prom")
        suppress(one, "..")
        (link,) = api.ok("POST", "/v1/links", {
            "stream": "marketing", "addresses": [reader], "refs": ["rejected"]})["links"]
        post(one.node, link["token"], confirm="1", why='Too "many"')
        suppress(one, "next")
        eventually(lambda: "delivered_total 1\n" in (tmp_path / "f.prom").read_text(), "the next")
        assert server.contacts() == ["rejected", "next"]
        assert server.requests[0][2]["note"] == 'Too "many"'
        assert "dead_total 2\n" in (tmp_path / "f.prom").read_text()
        letters = [json.loads(line) for line in dead.read_text().splitlines()]
        assert [(entry["ref"], entry.get("feedback")) for entry in letters] \
            == [("..", None), ("rejected", 'Too "many"')]
        assert "no `.` or `..` segment" in (tmp_path / "log").read_text()
        assert "t0k" not in dead.read_text() + (tmp_path / "log").read_text()
        assert quell("erase", reader, "--cluster", one.file).returncode == 0
        eventually(lambda: "many" not in dead.read_text(), "the erasure")
        assert [json.loads(line)["ref"] for line in dead.read_text().splitlines()] == ["..", None]


def test_it_follows_the_active_version(one, forward, crm, tmp_path):
    """Without a function it waits and loses nothing; a deploy needs no restart."""
    folder = shutil.copytree(crm, tmp_path / "crm")
    edit(folder, "function.yaml", "1.0.0", "1.0.1")
    with CRM() as server:
        forward(server.url, "--attempts", "1")
        fn(one, "rm", "crm")
        suppress(one, "waits")
        eventually(lambda: "is active" in (tmp_path / "log").read_text(), "it says why it waits")
        assert not server.requests
        digest = deploy(one, folder)["digest"]
        eventually(lambda: server.contacts() == ["waits"], "the delivery")
        assert f"running crm {digest[:12]}" in (tmp_path / "log").read_text()


def test_refusals(one, crm, tmp_path):
    """A forwarder that could not work does not start, and nodes serve no such function."""
    with CRM() as server:
        for flags, code, says in (
                (("--function", "crm", "--to", server.url), 78, "needs the secret CRM_TOKEN"),
                (("--function", "nothing", "--to", server.url), 78, "No function of this name"),
                (("--function", "crm", "--to", server.url + "?a=b"), 64, "--to takes")):
            done = quell("forward", *flags, "--state", tmp_path / "place", "--cluster", one.file)
            assert done.returncode == code and says in done.stderr, done
    assert get(one.node, "/f/crm/").status == 404
    problem(Api(one.node).send("GET", "/v1/changes/function?name=unsubscribe"), 404)
    folder = shutil.copytree(crm, tmp_path / "crm")
    edit(folder, "function.yaml", "1.0.0", "1.0.2")
    done = quell("fn", "deploy", folder, "--canary", "10", "--cluster", one.file)
    assert done.returncode != 0 and "cannot have a canary" in done.stderr, done
    edit(folder, "fixtures/opt-out.txt", "/4711", "/4712")
    assert "expected `PATCH /contacts/4712`" in fn(None, "test", str(folder), code=1)
