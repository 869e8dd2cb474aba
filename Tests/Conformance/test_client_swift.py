"""The Swift library through failures: the program of Docs/workers.md, which `swift build
--build-tests` makes, decides about a whole campaign.
"""

import queue
import subprocess
import threading

import pytest

from cluster import ROOT
from test_client_python import FULL, Campaign, three  # noqa: F401 - pytest finds it here

WORKER = ROOT / ".build" / "debug" / "worker"


@pytest.mark.alone  # `make test` has built the worker by then
@pytest.mark.skipif(not WORKER.exists(), reason="the Swift tests are not built")
def test_a_campaign_through_failures(three):  # noqa: F811
    """Nodes are killed, stand still and start again: sent wrongly 0, sent twice 0, left out 0."""
    campaign = Campaign(three, 50_000 if FULL else 10_000)
    waiting, sent, decided = queue.Queue(), [], set()
    env = {"QUELL_KEY": three.api_key,
           "QUELL_NODES": " ".join(f"http://{node.http}" for node in three.nodes)}

    def work():
        while batch := waiting.get():
            done = subprocess.run(
                [WORKER, *batch], env=env, capture_output=True, text=True, timeout=60, check=True)
            words = dict(zip(batch, done.stdout.split(), strict=True))
            sent.extend(one for one, word in words.items() if word == "send")
            again = [one for one, word in words.items() if word == "keep"]
            decided.update(set(batch) - set(again))
            if again:
                waiting.put(again)

    def feed(part):
        for at in range(0, len(part), 250):
            waiting.put(part[at:at + 250])
    workers = [threading.Thread(target=work) for _ in range(4)]
    for worker in workers:
        worker.start()
    try:
        campaign.run(feed, decided.issuperset)
    finally:
        for _ in workers:
            waiting.put(None)
        for worker in workers:
            worker.join()
        campaign.client.close()
    campaign.judge(sent)
