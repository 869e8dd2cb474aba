"""At a terminal, the compliance commands say what they found without the manual's help."""

import re

from cluster import eventually
from terminal import at_terminal, commands

NEWS = "--stream marketing --topic news"


def test_the_audit_log_has_a_sentence_for_each_change(fresh):
    cluster = fresh()
    piped, shown = commands(cluster)
    (cluster.dir / "secret").write_text("value")
    changes = {
        "stream add alerts --class transactional --no-essential": "added the stream alerts of demo",
        "stream rm alerts": "deleted the stream alerts of demo",
        "stream add alerts --class transactional": "restored the stream alerts of demo",
        "key add shop --scopes check": "added the API key shop of demo, with scopes check",
        "key set shop --rate-limit 5/s": "rate limit 5/s for the API key shop of demo",
        "key rm shop": "revoked the API key shop of demo",
        "fn secret set SHOP @secret": "set or deleted the secret SHOP of demo",
        "fn prefix add /pages": "the route prefix /pages",
        "retention hard_bounce=90d": "changed the retention setting of demo: hard_bounce=90d",
        "pages --name Acme": "changed the unsubscribe pages of demo",
        "erase ada@example.com": "erased a recipient of demo, source: api",
        "seal ledger": "added ledger checkpoint 1: "}
    for command in changes:
        piped(command)
    log = shown("trail")
    assert re.search("(?s)" + ".*".join(map(re.escape, changes.values())), log), log


def test_seal_says_whether_it_compared_anything(fresh):
    cluster = fresh()
    _, shown = commands(cluster)
    first = shown("seal ledger")
    assert "nothing to compare yet" in first and "Added checkpoint 1" in first
    assert "No tampering found" in shown("seal ledger --check")
    wrong = shown("seal elsewhere --check")
    assert "Found 1 mismatch" in wrong and "No tampering" not in wrong and "is new" not in wrong


def test_verify_shows_a_receipt(fresh):
    cluster = fresh()
    piped, shown = commands(cluster)
    (cluster.dir / "receipt").write_text(piped(f"suppress ada@example.com {NEWS} --receipt"))
    _, text = at_terminal("verify", cluster.dir / "receipt", "--key", piped("proof").strip())
    assert re.fullmatch(
        r"Receipt for ada@example.com \(tenant demo\):\n"
        r"  marketing:news: suppressed \(unsubscribe\), since .* UTC\n"
        r"  acknowledged by n1 at .* UTC, stored on n1\n"
        r"Valid: 1 statement is signed by this key and unchanged.\n", text), text
    assert "Exported 1 suppression record. " in shown("export")
    eventually(lambda: "RECIPIENT HASH" in shown("stats --events --from 1h"), "the event")


def test_audit_names_the_time_column_as_the_file_does(fresh):
    cluster = fresh()
    _, shown = commands(cluster)
    (cluster.dir / "sent.csv").write_text("email,Sent_At\nada@example.com,2026-01-01T00:00:00Z\n")
    assert "from the column `Sent_At`" in shown(f"audit --sent sent.csv {NEWS}")


def test_link_key_list_shows_which_key_new_links_use(fresh):
    piped, shown = commands(fresh())
    old = piped("link-key list").split()[0]
    piped("link-key add")
    states = dict(re.findall(r"(?m)^(\w+) .* UTC +(.*)", shown("link-key list")))
    assert states.pop(old) == "its earlier links still work"
    assert list(states.values()) == ["used for new links"]
