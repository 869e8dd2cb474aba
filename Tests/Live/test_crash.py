"""kill -9 under load: an acknowledged opt-out is there after the restart, every time."""

import random
import subprocess


from api import Api
from load import lost, readers_with_tokens
from under_load import stormed

CLIENTS = 64


def test_kill_under_load(fresh, full, figure):
    """20 rounds of `kill -9` under 64 concurrent one-click clients: acknowledged and lost: 0."""
    made, dice = fresh(), random.Random(1)
    node, everyone, total = made.node, [], 0
    for round_ in range(20 if full else 4):
        readers, tokens = readers_with_tokens(Api(node), 4_000)
        storm = stormed(node, tokens, CLIENTS, dice.uniform(0.05, 1.0), node.kill)
        kept = [readers[person] for person in storm.acknowledged]
        everyone += kept
        total += len(kept)
        node.run()
        missing = lost(node, everyone)
        assert missing == 0, f"round {round_}: {missing} of {len(everyone)} acknowledged are lost"
    figure(f"{total} acknowledged, {lost(node, everyone)} lost")
    assert total >= 100, "the storm did not reach the node"


def test_kill_during_replay(fresh, full, figure):
    """A node killed while it starts again loses nothing either."""
    made, dice = fresh(), random.Random(1)
    node = made.node
    readers, tokens = readers_with_tokens(Api(node), 4_000)
    storm = stormed(node, tokens, CLIENTS, 1.0, node.kill)
    kept = [readers[person] for person in storm.acknowledged]
    for _ in range(20 if full else 5):
        child = node.run(wait=False)
        try:
            child.wait(timeout=dice.uniform(0.001, 0.15))
        except subprocess.TimeoutExpired:
            pass
        node.kill()
    node.run()
    figure(f"{len(kept)} acknowledged, {lost(node, kept)} lost")
    assert kept and lost(node, kept) == 0
