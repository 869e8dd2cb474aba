"""A campaign through failures by each program of Docs/sending/clients.md, all of them at once.

Each decides about 2,500 people, with `QUELL_LIVE=full` about 50,000, while a node is killed, one
stands still and one is started again; `-s` prints the figures. As the guide says, people are asked
about at selection too. So caches hold allows of those who opt out while a node stands still.
"""

import collections
import contextlib
import queue
import threading

import pytest

from campaigns import FULL, Campaign, _three  # noqa: F401 - pytest finds it here
from guide import TOOLS, Program, cases, compiled, lack, selected, source

CLIENTS = [*TOOLS, "python with cache", "swift with cache"]

pytestmark = [pytest.mark.alone, pytest.mark.slow]


class Sender(threading.Thread):
    """The queue before one program; what is `unknown` goes back into it."""

    def __init__(self, program, wavering):
        super().__init__(daemon=True)
        self.program, self.wavering = program, wavering
        self.waiting, self.sent, self.decided = queue.Queue(), [], set()

    def run(self):
        """Until it gets None."""
        while batch := self.waiting.get():
            said = self.program.lines(batch)
            self.sent += [who for word, who in said if word == "send"]
            if again := [who for word, who in said if word == "unknown"]:
                self.waiting.put(again)
            self.program.lines(self.wavering)
            self.decided.update(set(batch) - set(again))


@pytest.fixture(scope="module")
def ended(request, three, tmp_path_factory):  # noqa: F811
    """The campaign, and whom each client sent it."""
    campaign = Campaign(three, 50_000 if FULL else 2_500)
    commands = {language: compiled(language, tmp_path_factory.mktemp(language))
                for language in selected(request)}
    urls = [f"http://{node.http}" for node in three.nodes]
    with contextlib.ExitStack() as stack:
        stack.callback(campaign.client.close)
        senders = {}
        for name in CLIENTS:
            if command := commands.get(name.split()[0]):
                cache = [node.resp for node in three.nodes] if "cache" in name else None
                program = stack.enter_context(Program(command, urls, three.api_key, cache))
                senders[name] = sender = Sender(program, campaign.wavering)
                sender.start()
                stack.callback(sender.waiting.put, None)

        def feed(part):
            for sender in senders.values():
                for at in range(0, len(part), 125):
                    sender.waiting.put(part[at:at + 125])

        def is_done(part):
            assert all(sender.is_alive() for sender in senders.values()), "a program has ended"
            return all(sender.decided.issuperset(part) for sender in senders.values())
        campaign.run(feed, is_done)
    return campaign, {name: sender.sent for name, sender in senders.items()}


@pytest.mark.parametrize("name", cases(CLIENTS))
def test_a_campaign_through_failures(ended, name):
    """Sent wrongly 0, sent twice 0, left out 0."""
    campaign, sent = ended
    language = name.split()[0]
    if name not in sent:
        pytest.skip(lack(language))
    times = collections.Counter(sent[name])
    print(f"\n{name}: {len(campaign.people)} people, sent {len(times)}, "
          f"wrongly {len(campaign.stopped & times.keys())}, twice {times.total() - len(times)}, "
          f"{sum(map(bool, source(language).splitlines()))} lines of program")
    campaign.judge(sent[name])
