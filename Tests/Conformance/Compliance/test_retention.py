"""`quell retention`: what has ended goes after its days, and nothing else does."""

import time

import pytest

from api import Api
from cluster import address, eventually, outlast, quell
from ledgers import edit, events, later, lift, retention, seal, stated


def test_only_what_has_ended_goes(fresh, tmp_path):
    """Not before its day, not of another reason, not what stands, not the consent in force."""
    one, ledger = fresh(), tmp_path / "ledger"
    api = Api(one.node)
    back, again, twice, other, young, late = (address() for _ in range(6))
    seal(one, ledger)
    lift(api, back)
    lift(api, back)
    lift(api, again)
    lift(api, late)
    lift(api, other, "manual")
    for reader in (again, twice, twice, young):
        api.suppress(reader)
    sent = f"to,sent\n{back},{int(time.time())}\n"
    assert events(one.node, young)
    seal(one, ledger)
    assert retention(one, "unsubscribe=30d", "pause=60d") == {"unsubscribe": 30, "pause": 60}
    clock = later(one, 29, tmp_path)
    api.suppress(late)
    assert api.consent(young, api.ids(young)).status == 200
    assert len(events(one.node, back)) == 4
    assert "deleted by a retention rule" not in seal(one, ledger, env=clock)

    clock = later(one, 31, tmp_path)
    eventually(lambda: events(one.node, back) == ["lifted"], "the consent in force alone")
    assert events(one.node, again) == ["suppressed"]
    assert events(one.node, late) == ["lifted", "suppressed"], "why mail was allowed of late"
    assert events(one.node, twice) == ["suppressed"] * 2
    assert events(one.node, other) == events(one.node, young) == ["suppressed", "lifted"]
    assert [api.decision(reader) for reader in (back, again, twice)] == ["allow", "deny", "deny"]
    assert retention(one, "unsubscribe=forever") == retention(one) == {"pause": 60}
    assert "one that has ended may be gone" in quell("report", back, "--cluster", one.file).stdout
    done = quell("audit", "--sent", "-", "--stream", "marketing", "--cluster", one.file, stdin=sent)
    assert done.returncode == 2 and "may have expired" in done.stderr, done
    seal(one, ledger, code=1)  # by the sealer's own clock it is too early
    assert "deleted by a retention rule: 12" in seal(one, ledger, env=clock)
    assert "unsubscribe=30d" in quell("trail", "--cluster", one.file).stdout


def test_a_replaced_opt_out_counts_from_the_consent_that_removed_it(fresh, tmp_path):
    """`events` waits for a checkpoint, which stores the first opt-out as replaced, not removed."""
    one, ledger = fresh(), tmp_path / "ledger"
    api, early, late = Api(one.node), address(), address()
    firsts = {reader: api.suppress(reader)["id"] for reader in (early, late)}
    for reader in firsts:
        api.suppress(reader)
        assert events(one.node, reader) == ["suppressed"] * 2
    seal(one, ledger)
    retention(one, "unsubscribe=30d")
    assert api.consent(early, [firsts[early]]).status == 200
    seal(one, ledger)
    clock = later(one, 29, tmp_path)
    assert api.consent(late, [firsts[late]]).status == 200
    seal(one, ledger, env=clock)

    clock = later(one, 31, tmp_path)
    eventually(lambda: events(one.node, early) == ["suppressed", "lifted"], "the repeat alone")
    assert events(one.node, late) == ["suppressed", "suppressed", "lifted"]
    assert [api.decision(reader) for reader in firsts] == ["deny"] * 2
    assert "deleted by a retention rule" in seal(one, ledger, env=clock)


def test_a_repeat_that_no_node_stored_is_not_missing_after_retention(fresh, tmp_path):
    """Retention deletes the 32 rows which show that a node left later repeats out."""
    one, ledger = fresh(), tmp_path / "ledger"
    api, again, back = Api(one.node), address(), address()
    retention(one, "unsubscribe=30d")
    for repeats in (40, 2):
        for reader in (again, back):
            for _ in range(repeats):
                api.suppress(reader)
            assert len(events(one.node, reader)) == 33
        seal(one, ledger)
    for reader in (again, back):
        assert api.consent(reader, api.ids(reader)).status == 200
    outlast(0.002)  # Retention keeps a consent unless an opt-out has a later time.
    api.suppress(again)
    assert events(one.node, again)[-2:] == ["lifted", "suppressed"]
    seal(one, ledger)

    clock = later(one, 31, tmp_path)
    left = {again: ["suppressed"], back: ["lifted"]}
    eventually(lambda: {reader: events(one.node, reader) for reader in left} == left, "the last")
    assert "No tampering found" in seal(one, ledger, env=clock)


def test_it_excuses_nothing_else(fresh, tmp_path):
    """A seal misses an opt-out or a consent in force however old, and what has ended of late."""
    one, ledger = fresh(), tmp_path / "ledger"
    api, old, young, back, often = Api(one.node), address(), address(), address(), address()
    lift(api, back)
    retention(one, "unsubscribe=30d")
    for reader in (old, old, young, *[often] * 40):
        api.suppress(reader)
    digests = [stated(one.node, reader)["person"] for reader in (old, often, young, back)]
    seal(one, ledger)
    clock = later(one, 40, tmp_path)
    seal(one, ledger, env=clock)
    assert api.consent(young, api.ids(young)).status == 200
    assert len(events(one.node, young)) == 2
    seal(one, ledger, env=clock)
    one.node.stop()
    for table, digest in zip([b"history"] * 3 + [b"evidence"], digests, strict=True):
        edit(one.node, table, digest, lambda key, value: [])
    one.node.run(env=clock)
    text = seal(one, ledger, code=1, env=clock)
    assert all(f"missing\ton every node\tperson {digest}" in text for digest in digests), text


@pytest.mark.parametrize("rule", [
    "unsubscribe=29d", "unsubscribe=30", "unsubscribe=30s", "erasure=90d", "bounce=90d", "="])
def test_what_is_refused(cluster, rule):
    """With the rules beside it, since what is deleted does not come back."""
    done = quell("retention", "manual=90d", rule, "--cluster", cluster.file)
    assert done.returncode == 64, done
    assert retention(cluster) == {}
