"""A provider's stop is ignored only if a forwarder can have caused it."""

import contextlib
from collections.abc import Callable
from pathlib import Path

from api import Api
from clock import Steps
from cluster import Cluster, address, eventually, quell
from forwarders import program
from provider_lists import resubscribe
from samples import upgraded

SENDGRID = {"event": "dropped", "reason": "Unsubscribed Address"}
POSTMARK = {"RecordType": "SubscriptionChange", "Origin": "Customer", "SuppressSending": True}


def run(cluster: Cluster, *words: str) -> str:
    done = quell(*words, "--cluster", cluster.file)
    assert done.returncode == 0, done
    return done.stdout


def is_stored(api: Api, event: dict, left: str = "news", query: str = "", reader: str = "") -> bool:
    """Reports a stop for a recipient who has left a topic; the response must match the records."""
    reader = reader or address()
    api.suppress(reader, topic=left)
    answer = api.send("POST", f"/f/webhook{query}", {**event, "email": reader})
    stored = any(mark["stream"] == "*" for mark in api.marks(reader))
    assert answer.status == 200 and answer.text.startswith(f"{int(stored)} staged"), answer
    return stored


def test_only_an_announced_forwarder_has_echoes(
        fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    three = fresh(nodes=3)
    run(three, "fn", "deploy", "--shipped", "webhook")
    api = Api(three.nodes[2])
    assert is_stored(api, SENDGRID) and is_stored(api, POSTMARK)
    assert not is_stored(api, SENDGRID, query="?forwarder=copy")
    (tmp_path / "secret").write_text("invented")
    (tmp_path / "people").write_text(address())
    with contextlib.ExitStack() as stack:
        # Its only address is never suppressed, so the forwarder sends nothing to that URL.
        program(three, stack, "--service", "sendgrid", "--secret", f"@{tmp_path}/secret",
                "--to", f"http://{three.node.http}/v3/asm/suppressions/global",
                "--addresses", tmp_path / "people", "--state", tmp_path / "state",
                "--stream", "marketing", "--topic", "news", "--class", "marketing")
        eventually(lambda: not is_stored(api, SENDGRID), "the announcement arrives")
    listed = eventually(lambda: run(three, "tenant", "forwarders", "demo"), "the list")
    assert listed == "sendgrid\tmarketing\tnews\tmarketing\t" + (tmp_path / "state.id").read_text()
    assert not is_stored(api, SENDGRID, left="*")
    assert is_stored(api, SENDGRID, left="offers") and is_stored(api, POSTMARK)
    assert is_stored(api, SENDGRID, query="?forwarder=none")
    assert is_stored(api, {"event": "unsubscribe"})
    assert run(three, "tenant", "forwarders", "demo", "--remove", "ses") == listed
    assert run(three, "tenant", "forwarders", "demo", "--remove", "sendgrid") == ""
    eventually(lambda: is_stored(api, SENDGRID), "the removal arrives")


def test_the_echo_of_a_domain_rule_after_a_restart(fresh: Callable[..., Cluster]) -> None:
    one = fresh()
    run(one, "fn", "deploy", "--shipped", "webhook")
    run(one, "tenant", "domain-rules", "demo", "on")
    run(one, "suppress", "--domain", "corp.example", "--stream", "marketing", "--topic", "news")
    Api(one.node).ok("POST", "/v1/changes/forwarder", {
        "service": "sendgrid", "stream": "marketing", "topic": "news", "class": "marketing"})
    one.stop()
    api = Api(one.start().node)
    eventually(lambda: api.send("POST", "/f/webhook", []).status == 200, "the function runs")
    assert not is_stored(api, SENDGRID, "offers", reader="ada@corp.example")
    assert is_stored(api, SENDGRID, "offers")


def test_an_upgraded_tenant_may_have_a_forwarder(tmp_path: Path) -> None:
    with upgraded("unfinalized/format4", tmp_path) as (one, _, _):
        run(one, "fn", "deploy", "--shipped", "webhook")
        assert not is_stored(Api(one.node), POSTMARK)
        one.finalize()
        assert not is_stored(Api(one.node), POSTMARK)
        assert "skipped a stop" in run(one, "fn", "logs", "webhook")
        assert "tenant forwarders demo" in quell("doctor", "--cluster", one.file).stdout
        run(one, "tenant", "forwarders", "demo", "--remove", "all")
        assert is_stored(Api(one.node), POSTMARK)
        assert "tenant forwarders" not in quell("doctor", "--cluster", one.file).stdout


def test_a_second_account_at_a_repaired_provider(fresh: Callable[..., Cluster]) -> None:
    """No round sees its stops, so the node stores them, unless it may lack a copied record."""
    three = fresh(nodes=3)
    run(three, "fn", "deploy", "--shipped", "webhook")
    api, event = Api(three.node), {**POSTMARK, "MessageStream": "news"}
    api.ok("POST", "/v1/changes/forwarder", {
        "service": "postmark", "stream": "marketing", "topic": "news", "class": "marketing",
        "repair": True})
    assert is_stored(api, event, "offers") and not is_stored(api, event)
    assert not is_stored(api, event, "offers", "?forwarder=repair")
    for reason in ("pause", "unsubscribe"):
        Api(three.nodes[1]).suppress(reader := address(), reason=reason)
        assert not is_stored(api, event, "offers", reader=reader)
        resubscribe(api, reader)
        assert not is_stored(api, event, "offers", reader=reader)
    assert "forwarder-status" not in run(three, "trail")
    for node in three.nodes[1:]:
        node.kill()
    doubtful, own = address(), address()
    answer = api.send("POST", "/f/webhook", [
        {**event, "email": doubtful}, {**event, "email": own, "Origin": "Recipient"}])
    assert answer.status == 503 and "lacks current records" in answer.text
    assert api.decision(own) == "deny" != api.decision(doubtful)


def test_a_report_from_the_future_does_not_keep_a_forwarder_alive(fresh, tmp_path: Path) -> None:
    one, clock = fresh(), Steps(tmp_path)
    one.node.stop()
    one.node.run(env=clock.env)

    def report() -> None:
        Api(one.node).ok("POST", "/v1/changes/forwarder",
                         {"service": "ses", "stream": "marketing", "class": "marketing"})

    def is_stopped() -> bool:
        return any(each["cause"] == "forwarder_stopped" for each in one.node.status()["findings"])
    clock.set_ahead(86_400)
    report()
    clock.set_ahead(0)
    eventually(is_stopped, "a stopped forwarder")
    report()
    eventually(lambda: not is_stopped(), "a running forwarder")
