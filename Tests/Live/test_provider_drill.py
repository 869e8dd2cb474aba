"""Provider repair under random events on all sides, and with large lists.

QUELL_LIVE=full runs the full sizes, and adds the shipped CRM function.
"""

import contextlib
import random
import re
import time
from collections import Counter
from pathlib import Path

import pytest

from api import Api
from cluster import BINARY, DEADLINE, background, eventually, outlast, quell
from crm import CRM, Contact
from provider_lists import ProviderList, Repairer, resubscribe
from subscriber import run

pytestmark = pytest.mark.slow

POSTMARK = {"RecordType": "SubscriptionChange", "SuppressSending": True, "MessageStream": "news",
            "SuppressionReason": "ManualSuppression"}
OPT_OUTS = {"sendgrid": {"event": "group_unsubscribe", "asm_group_id": 42},
            "postmark": {**POSTMARK, "Origin": "Recipient"}}
ECHOES = {"sendgrid": {"event": "dropped", "reason": "Unsubscribed Address", "asm_group_id": 42},
          "postmark": {**POSTMARK, "Origin": "Customer"}}
EVENTS = {"in Quell": 2, "pause": 1, "at the provider": 3, "consent": 4, "deleted": 1, "echo": 2}


class PutContact(Contact):
    do_PUT = Contact.do_PATCH


class Recipients:
    """Makes events, and remembers what each recipient has asked for."""

    def __init__(self, api, seed):
        self.api, self.random = api, random.Random(seed)
        self.opted_out, self.in_race, self.unreported = set(), set(), set()
        self.real = Counter()  # the writes that opt-outs at providers can explain, by source

    def report(self, who, event):
        answer = self.api.send("POST", "/f/webhook/marketing/news?group.42=marketing/news",
                               {**event, "email": who})
        assert answer.status == 200, answer

    def act(self, who, mock):
        event, = self.random.choices(list(EVENTS), EVENTS.values())
        is_lost = self.random.random() < 0.1
        if event == "in Quell":
            self.api.suppress(who)
            self.opted_out.add(who)
        elif event == "pause":
            self.api.suppress(who, reason="pause")
        elif event == "consent":
            resubscribe(self.api, who)
            self.opted_out.discard(who)
            self.in_race.discard(who)
        elif event == "echo":
            if who in mock.added:
                self.report(who, ECHOES[mock.kind])
        elif event == "deleted":
            with mock.lock:
                entry = mock.entries.pop(who, None)
            if entry and entry.origin == "Recipient" and who in self.unreported:
                self.in_race.add(who)
        else:
            # Timestamps cannot tell two entries within seconds apart.
            outlast(mock.added.get(who, 0) + 4 - time.time())
            is_visible = mock.put(who)
            self.opted_out.add(who)
            self.real[who, "import"] += is_visible
            if is_lost:
                (self.unreported if is_visible else self.in_race).add(who)
            else:
                self.real[who, "function"] += 1
                self.report(who, OPT_OUTS[mock.kind])

    def stored_echoes(self, who):
        history = self.api.ok("GET", "/v1/history?address=" + who)["history"]
        writes = Counter("import" if "import" in one else one.get("source")
                         for one in history if one["topic"] != "offers")
        return sum(max(0, writes[source] - self.real[who, source])
                   for source in ("import", "function"))


def start_crm(stack, cluster, folder, people):
    rows = "".join(f"{who},{who.partition('@')[0]}\n" for who in people)
    Api(cluster.node).ok("POST", "/v1/import?stream=marketing&topic=offers&ref=id",
                         "email,id\n" + rows, media_type="text/csv")
    assert quell("fn", "new", "crm", "--like", "crm", cwd=folder).returncode == 0
    run(cluster, "fn", "deploy", folder / "crm")
    (folder / "secret").write_text("CRM_TOKEN=invented")
    crm = stack.enter_context(CRM())
    crm.RequestHandlerClass = PutContact
    stack.enter_context(background([
        BINARY, "forward", "--function", "crm", "--to", crm.url, "--secret", f"@{folder}/secret",
        "--state", folder / "crm.state", "--cluster", cluster.file]))
    return crm


def stopped_in(crm):
    latest = {path: body["active"] for path, _, body in crm.requests if "offers" not in path}
    return {path.split("/")[3] + "@example.com" for path, active in latest.items() if active}


@pytest.mark.parametrize("has_faults", [False, True])
def test_random_events(fresh, tmp_path, full, figure, has_faults):
    count, active, waves, each = (100_000, 1_000, 10, 500) if full else (100, 12, 4, 12)
    everyone = [f"r{number}@example.com" for number in range(count)]
    api = Api((cluster := fresh()).node)
    run(cluster, "fn", "deploy", "--shipped", "webhook")
    recipients, limits = Recipients(api, seed=1), random.Random(2)
    people = recipients.random.sample(everyone, active)
    with contextlib.ExitStack() as stack:
        crm = full and start_crm(stack, cluster, tmp_path, people)
        mocks = [stack.enter_context(ProviderList(kind)) for kind in OPT_OUTS]
        forwarders = [
            stack.enter_context(Repairer(cluster, one, tmp_path, everyone, "--max-changes", "9999"))
            for one in mocks]
        for mock, forwarder in zip(mocks, forwarders, strict=True):
            forwarder.rounds(seconds=600)
            mock.intercept = lambda *_: limits.random() < 0.05 and (429, {})
        exposed = [set(), set()]  # the entries that a fault can leave without an owner
        for wave in range(waves):
            for who in recipients.random.sample(people, each):
                recipients.act(who, recipients.random.choice(mocks))
                outlast(0.1)
            if has_faults and wave == waves // 2:
                for forwarder in forwarders:
                    forwarder.__exit__()
                killed = time.time()
                forwarders[0].state.with_suffix(".entries").unlink()
                forwarders[0].__enter__().rounds(1, 900)
                forwarders[1].__enter__()
                exposed = [set(mocks[0].entries),
                           {who for who, at in dict(mocks[1].added).items() if at > killed - 5}]
        # The round that is running, and then two quiet ones on each side.
        for forwarder in forwarders * 3:
            forwarder.rounds(1, 1_800)
        results = dict(zip(everyone, api.check_many(everyone), strict=True))
        denied = {who for who, result in results.items() if result["decision"] == "deny"}
        conflicts = [forwarder.conflicts() for forwarder in forwarders]
        for mock, found, possible in zip(mocks, conflicts, exposed, strict=True):
            assert set(mock.entries) ^ denied == found <= possible, mock.kind
        if crm:
            eventually(lambda: stopped_in(crm) == denied, "the CRM agrees", every=1)
    stored = {who for who in denied if results[who]["reason"] != "pause"}
    in_race = recipients.in_race.union(*(mock.added_twice for mock in mocks))
    # After a fault, an opt-out may be kept at its provider only: a conflict, now or after a pause.
    kept = recipients.unreported & exposed[0] & set(mocks[0].entries)
    lost = recipients.opted_out - stored - kept
    again = stored - recipients.opted_out
    echoes = sum(map(recipients.stored_echoes, people))
    figure(f"{count} recipients, {waves * each} events: {sum(map(len, conflicts))} conflicts; "
           f"opt-outs lost inside the race {len(lost & in_race)}, outside {len(lost - in_race)}; "
           f"{echoes} echoes stored; {len(again)} lost webhooks recovered after a consent")
    assert lost <= in_race and echoes == 0 and again <= recipients.unreported


def test_the_cost_of_a_round(fresh, tmp_path, full, figure):
    """With a SendGrid group, whose listing is one response and so needs the most memory."""
    for count in (100_000, 1_000_000) if full else (1_200,):
        (folder := tmp_path / str(count)).mkdir()
        cluster = fresh(directory=folder)
        people = [f"recipient.{number}@example.com" for number in range(count)]
        with ProviderList("sendgrid") as mock:
            forwarder = Repairer(cluster, mock, folder, people, "--repair-every", "2s")
            done = quell("import", forwarder.folder / "people", "--stream", "marketing",
                         env=forwarder.env, timeout=6 * DEADLINE)
            assert done.returncode == 0, done
            with forwarder:
                forwarder.rounds(1, 3_600 if full else DEADLINE)
                began, mock.requests = time.monotonic() + 2, []
                last = forwarder.rounds(1, 1_800)
                seconds, requests = time.monotonic() - began, len(mock.requests)
                status = Path(f"/proc/{forwarder.process.pid}/status").read_text()
        cluster.stop()
        megabytes = int(re.search(r"VmHWM:\s*(\d+)", status)[1]) * 1_024 / 1e6
        figure(f"{count} entries: {requests} requests, {seconds:.1f} s, {megabytes:.0f} MB")
        assert last["entries"] == count and requests <= 12 and megabytes < 512
        assert not any(last[name] for name in ("imported", "restored", "conflicts", "waiting"))
