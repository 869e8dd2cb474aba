"""A forwarder to a provider is healthy only while it delivers every opt-out."""

import json

import pytest

from api import Api
from clock import shim
from cluster import DEADLINE, eventually, quell
from provider_lists import LISTS, ProviderList, Repairer
from subscriber import run

ADA, BOB, CY = PEOPLE = [f"{name}@example.com" for name in ("ada", "bob", "cy")]
NO_STREAM = 422, {"ErrorCode": 1226, "Message": "The message stream was not found."}


def findings(cluster):
    return {one["cause"] for one in cluster.node.status()["findings"]
            if one["cause"].startswith("forwarder")}


def undelivered(forwarder):
    """The ID and the causes in STATE.undelivered."""
    try:
        lines = forwarder.state.with_suffix(".undelivered").read_text().splitlines()
    except FileNotFoundError:
        return None, []
    head, *rows = map(json.loads, lines)
    return head["plan"], sorted(row["cause"] for row in rows)


@pytest.mark.parametrize("kind, response, said", [
    ("postmark", NO_STREAM, "no such message stream on this server (status 422, error code 1226)"),
    ("mailgun", (404, {"message": "Domain not found"}), "no such domain")])
def test_the_list_must_exist(fresh, tmp_path, kind, response, said):
    with ProviderList(kind) as mock:
        mock.intercept = lambda *_: response
        forwarder = Repairer(fresh(), mock, tmp_path, PEOPLE)
        done = quell(*forwarder.words, env=forwarder.env)
    assert done.returncode == 78 and said in done.stderr, done
    assert mock.agents == {"quell-forward"}


def test_a_stream_that_is_deleted_later(fresh, tmp_path):
    api = Api((one := fresh()).node)
    with ProviderList("postmark") as mock, Repairer(one, mock, tmp_path, PEOPLE) as forwarder:
        forwarder.rounds(1)
        mock.intercept = lambda method, _: method == "POST" and NO_STREAM
        api.suppress(ADA)
        assert forwarder.process.wait(DEADLINE) == 78


def test_refused_and_unnamed_opt_outs(fresh, tmp_path):
    """They are reported, also after a restart, until they are listed or acknowledged."""
    api = Api((one := fresh()).node)
    with ProviderList("postmark") as mock:
        mock.intercept = lambda method, _: method == "POST" and (422, {"ErrorCode": 300})
        forwarder = Repairer(one, mock, tmp_path, [ADA], "--metrics", tmp_path / "forward.prom")

        def dry_run():
            return quell(*forwarder.words, "--dry-run", env=forwarder.env).returncode
        for who in (ADA, BOB):
            api.suppress(who)
        api.suppress(CY, "*", "*", "erasure")
        with forwarder:
            causes = ["no_address", "no_address", "refused"]
            eventually(lambda: undelivered(forwarder)[1] == causes, "all three")
            eventually(lambda: findings(one) == {"forwarder_undelivered"}, "the finding")
            assert "the opt-outs of 3 of" in quell("doctor", "--cluster", one.file).stdout
            mock.put(BOB, at=1, origin="Customer")
            eventually(lambda: undelivered(forwarder)[1] == causes[1:], "one is listed")
        with forwarder:
            forwarder.rounds()
            assert findings(one) == {"forwarder_undelivered"} and dry_run() == 1
            assert "undelivered_recipients 2\n" in (tmp_path / "forward.prom").read_text()
            confirm = ["forward", "--state", forwarder.state, "--confirm"]
            assert quell(*confirm, "0").returncode == 64
            assert "acknowledged 2" in quell(*confirm, undelivered(forwarder)[0]).stdout
            eventually(lambda: not findings(one), "the acknowledgment")
            assert dry_run() == 0
            api.suppress("new@example.com")
            eventually(lambda: undelivered(forwarder)[1] == ["no_address"], "a later opt-out")
    assert not any(b"@" in file.read_bytes() for file in forwarder.folder.glob("state.[au]*"))


def test_an_erasure_alone_fails_the_dry_run(fresh, tmp_path):
    api = Api((one := fresh()).node)
    run(one, "addresses", "on")
    api.suppress(ADA)
    api.suppress(ADA, "*", "*", "erasure")
    with ProviderList("sendgrid") as mock:
        forwarder = Repairer(one, mock, tmp_path, None)
        assert quell(*forwarder.words, "--dry-run", env=forwarder.env).returncode == 1
        mock.put(ADA)
        assert forwarder.dry_run() == {}


def test_without_repair(fresh, tmp_path):
    """A refused key is reported at once. A refused address that the list has is delivered."""
    api = Api((one := fresh()).node)
    api.suppress(ADA)
    with ProviderList("postmark") as mock:
        mock.put(ADA, reason="SpamComplaint")
        mock.intercept = lambda _, path: path == LISTS["postmark"] and (401, {"ErrorCode": 10})
        forwarder = Repairer(one, mock, tmp_path, PEOPLE)
        start = forwarder.words.index("--repair")
        del forwarder.words[start:forwarder.words.index("--json")]
        with forwarder:
            eventually(lambda: findings(one) == {"forwarder_undelivered"}, "the finding")
            assert "status 401, error code 10" in forwarder.events("retry")[0]["error"]
            mock.intercept = lambda *_: None
            eventually(lambda: not findings(one), "the delivery")
    assert len(forwarder.state.with_suffix(".owed").read_text().splitlines()) == 1


def test_a_change_of_scope_leaves_no_stopped_forwarder(fresh):
    one = fresh()
    body = {"service": "ses", "stream": "marketing", "class": "marketing", "id": 1}
    Api(one.node).ok("POST", "/v1/changes/forwarder", body)
    one.node.kill()
    one.node.run(env=shim(one.dir) | {"CLOCKSHIM_AHEAD": "660"})
    eventually(lambda: findings(one) == {"forwarder_stopped"}, "it has stopped")
    Api(one.node).ok("POST", "/v1/changes/forwarder", {**body, "topic": "news"})
    eventually(lambda: not findings(one), "it runs with another scope")
