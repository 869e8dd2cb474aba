"""Quell keeps its guarantees under random, combined faults, and heals after each round.

`make release-check` plays one short seed, and `make live` 20 new ones. The package `combined` has
the parts. With `-s`, pytest prints each fault and command. These variables choose what is played:

    QUELL_SEEDS=FIRST:COUNT     the seeds
    QUELL_SEED_SECONDS=120      the time after which a seed begins no further round
    QUELL_FAULTS=kill,deaf      only these faults, one in each round
"""

import os
import random

import pytest

from api import Api
from cluster import FULL, address, eventually
from combined import clients, faults, rounds
from combined.deployment import BOUND, REGIONS, Deployment
from combined.judge import LATE, LOST, MISSED, OVERTURNED, SPREAD, UNHEALED
from combined.rounds import Seed

pytestmark = [pytest.mark.slow, pytest.mark.alone]
SEEDS = os.environ.get("QUELL_SEEDS", f"{random.randrange(10**9)}:20" if FULL else "1:1")
FIRST, COUNT = map(int, SEEDS.split(":"))
SECONDS = int(os.environ.get("QUELL_SEED_SECONDS", 120 if FULL else 60))
ONLY = os.environ.get("QUELL_FAULTS")


@pytest.fixture(autouse=True)
def connections():
    yield
    clients.close_connections()


@pytest.mark.parametrize("number", range(FIRST, FIRST + COUNT))
def test_seed(number, networks, tmp_path, figure):
    """With an even seed, a node that was killed has usually been offline beyond `max_offline`."""
    max_offline = "10m" if number % 2 else f"{BOUND}s"
    with Deployment(tmp_path, networks(len(REGIONS), "namespaces"), max_offline) as sites:
        seed = Seed(sites, number, ONLY.split(","), 1) if ONLY else Seed(sites, number)
        try:
            seed.play(SECONDS)
        finally:
            figure(seed.judge.summary())
    if found := [f"{kind}: {text}" for kind, texts in seed.judge.findings.items()
                 for text in texts[:10]]:
        pytest.fail("\n".join([*found, f"repeat with QUELL_SEEDS={number}:1"]), pytrace=False)


def test_planted_faults_are_reported(networks, tmp_path, monkeypatch):
    """The test breaks each promise behind the judge's back."""
    def wider_than_declared(sites, node, _):
        sites.halt(sites.replica)
        yield [node]
        sites.resume(sites.replica)

    def never_mended(sites, node, _):
        sites.halt(node)
        yield [node]

    for play in wider_than_declared, never_mended:
        monkeypatch.setitem(faults.KINDS, play.__name__, faults.Kind(play, "caches", ()))
    with Deployment(tmp_path, networks(len(REGIONS), "namespaces"), "10m") as sites:
        seed, mail = Seed(sites, 1, ["wider_than_declared"], 1), sites.mails[1]
        api, findings, removed = Api(sites.node, mail.key), seed.judge.findings, address()
        assert api.consent(removed, [api.suppress(removed)["id"]]).status == 200
        seed.judge.acknowledged(mail, [removed])
        api.suppress(address())
        seed.clients.readers[1].cursor = "$"
        with seed.traffic():
            eventually(lambda: findings[LATE], "an allow beyond the bound")
            assert seed.play_round(1)
        assert not findings[OVERTURNED]
        tenant = seed.admins.current[0].listing.partition("=")[2]
        sites.home.admin("/v1/key-limits", tenant=tenant, name="app", rate_limit="700/s")
        seed.compare_at_rest()
        assert len(findings[OVERTURNED]) == len(sites.everyone) - 1  # not at the site
        assert findings[LOST] == [removed] and all(removed in text for text in findings[LATE])
        assert findings[MISSED] and not findings[UNHEALED]
        assert "n4, check" in findings[SPREAD][0]

        seed.kinds = ["never_mended"]
        monkeypatch.setattr(rounds, "DEADLINE", 3)
        assert not seed.play_round(2) and findings[UNHEALED]
