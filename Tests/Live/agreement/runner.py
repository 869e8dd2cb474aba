"""Makes a sequence of changes from each seed, and plays the sequences in one cluster.

Each sequence has its own tenant. All take their steps together, so that they share the waiting, the
faults and the clock. A step is one change, followed by the readers.
"""

import contextlib
import random
import time
import traceback
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from cluster import DEADLINE, outlast

from . import copies
from .changes import CHANGES, ESSENTIAL_WRITES, NEED_ALL_NODES, WEIGHTS, Step
from .model import ESSENTIAL, PEOPLE
from .readers import INTERVALS, READERS
from .tenant import Refused, Tenant
from .testbed import VOTERS, Testbed

STEPS = 40
SKIP_DAYS_BEFORE_STEP = 29
ALL_READERS_AFTER_STEPS = {SKIP_DAYS_BEFORE_STEP - 1, STEPS - 1}
FAULTS = 3
AFTER_A_PURGE = ["every_voter", "history", "feed", "export", "counts"]
"""The readers of the other tenants; together they use every table that a purge changes."""
SCOPE_WEIGHTS = {
    ("m", "news"): 4, ("m", "*"): 4, ("*", "*"): 2, ("m", "offers"): 1, ("m", "old"): 1,
    ("p", "deals"): 1, ("tx", "receipts"): 1}


def steps_of(seed):
    """Each sequence leaves out some kinds of change, so that the others meet more often."""
    rng = random.Random(seed)
    names = [name for name in CHANGES if WEIGHTS[name] and rng.random() < 0.65]
    voters = VOTERS[:rng.choice([1, 3])]
    return [
        Step(name, *rng.choices(PEOPLE, [6, 1, 2]),
             *rng.choices(list(SCOPE_WEIGHTS), SCOPE_WEIGHTS.values())[0],
             rng.choice(voters), rng.choice(voters * 2 + ["c1"]), rng.getrandbits(30))
        for name in rng.choices(names, [WEIGHTS[name] for name in names], k=STEPS)]


def faults_of(seed):
    """The steps during which a node is down, with the fault and the node."""
    rng = random.Random(seed)
    kinds = [Testbed.killed, Testbed.frozen]
    return {number: (kinds[place % 2], rng.choice(["n2", "n3", "c1"]))
            for place, number in enumerate(rng.sample(range(STEPS), FAULTS))}


class Sequence:
    """The steps of one seed, and the disagreements that they led to."""

    def __init__(self, testbed, seed, wrong_readers):
        self.seed, self.steps, self.wrong_readers = seed, steps_of(seed), wrong_readers
        self.tenant = Tenant(testbed, f"seed{seed}", stores_addresses=seed % 2 == 1)
        self.log = []
        self.disagreements = {}  # reader -> its first one
        self.changes_made, self.answers_compared = Counter(), Counter()

    @property
    def has_ended(self):
        """Once the records differ from the model's, later steps would show nothing new."""
        return bool(self.disagreements.keys() & {"every_voter", "an exception"})

    def disagree(self, name, details):
        self.disagreements[name] = "\n    ".join([
            f"seed {self.seed}: {name}", *details, "after these steps:", *self.log])

    def attempt(self, action, *arguments):
        """Runs a method unless the sequence has ended; an exception ends only this sequence."""
        if not self.has_ended:
            try:
                action(self, *arguments)
            except Exception:
                self.disagree("an exception", traceback.format_exc().splitlines())

    def compare(self, name, read, seconds):
        """Reads until the answers are the expected ones: most readers lag behind a write."""
        if name in self.disagreements:
            return
        deadline, pause = time.monotonic() + seconds, 0.05
        while True:
            try:
                found, expected = read()
            except (Refused, OSError, ValueError) as error:
                found, expected = {"error": repr(error)}, {}
            if found == expected or time.monotonic() >= deadline:
                break
            outlast(pause)
            pause = min(pause * 1.5, 2)
        self.answers_compared[name] += len(found.keys() | expected.keys())
        if found != expected:
            self.disagree(name, [
                f"{key}: found {found.get(key)}, expected {expected.get(key)}"
                for key in expected | found if found.get(key) != expected.get(key)][:5])

    def start(self):
        self.tenant.start()

    def change(self, number, down=None, **choices):
        step = self.steps[number]._replace(**choices)
        if down:
            voter = "n1" if step.voter == down else step.voter
            step = step._replace(voter=voter, node=voter)
        self.log.append(f"{number}: {' '.join(map(str, step))}" + f" ({down} is down)" * bool(down))
        if CHANGES[step.change](self.tenant, step) is False:
            self.log.pop()
        else:
            self.changes_made[step.change] += 1

    def change_during_fault(self, number, down):
        if self.steps[number].change not in NEED_ALL_NODES:
            self.change(number, down)

    def change_after_fault(self, number):
        if self.steps[number].change in NEED_ALL_NODES:
            self.change(number)

    def stop_marketing(self, number):
        """These changes would hide most later ones, so a sequence ends with one of them."""
        self.change(number, change="mailbox_outage")
        self.change(number, change=["inferred_opt_out", "essential_link"][self.seed % 2],
                    who=PEOPLE[1])

    def repair(self, number):
        self.change(number, change="repair_round", who=self.steps[number].pick(PEOPLE))
        # The copies are made from the last export, which must include this change.
        self.read("n1", [name for name, every in INTERVALS.items()
                         if every == 1 or number == STEPS - 1])

    def resume_days_later(self):
        self.log.append("40 days pass")
        self.tenant.model.expire()
        self.tenant.undo_buttons.clear()
        self.tenant.start_forwarder()
        self.read("n1", [name for name, every in INTERVALS.items() if every])

    def read(self, node, names):
        tenant, model = self.tenant, self.tenant.model
        for name in names:
            if not self.has_ended:
                self.compare(name, lambda: READERS[name](tenant, node), DEADLINE)
        for name, read in self.wrong_readers.items():
            # The real readers have waited for the change, so a difference is not a delay.
            self.compare(name, lambda: read(tenant, node), 0)
        # For the audit, mail is sent now, in a millisecond that no change shares.
        outlast(0.002)
        now = tenant.testbed.now()
        outlast(0.002)
        tenant.sent |= {(*question, now): verdict
                        for question, verdict in model.verdicts(model.all_scopes()).items()}

    def read_after(self, number):
        node = self.steps[number].pick(VOTERS, salt=2)
        self.read(node, [
            name for name, every in INTERVALS.items()
            if number in ALL_READERS_AFTER_STEPS or every and (self.seed + number) % every == 0])

    def read_copies(self):
        for name, read in copies.comparisons(self.tenant):
            self.compare(name, read, DEADLINE)

    def write_to_essential(self):
        """Comes last, as it stops everyone's marketing mail. Consecutive seeds use every way."""
        names = list(ESSENTIAL_WRITES)
        for number, who in enumerate(PEOPLE):
            name = names[(self.seed * len(PEOPLE) + number) % len(names)]
            self.change(number, change=name, who=who, stream=ESSENTIAL, topic="*")
        self.read("n1", [name for name, every in INTERVALS.items() if every])

    def purge(self):
        """Ends the sequence. Postfix has no API key that would stop working, so it is asked too."""
        tenant = self.tenant
        self.log.append("the tenant is purged")
        tenant.stop()
        tenant.delete("tenants", "n1")
        tenant.admin("tenants/purge", "n2", now=True)
        tenant.wait_for_purge()
        tenant.wait_for_settings(is_deleted=True)
        for node in VOTERS:
            found, _ = READERS["postfix_policy"](tenant, node)
            assert "allow" not in found.values(), found


def play(cluster, seeds, wrong_readers=None):
    """Plays the sequences of these seeds in a new cluster, and returns them."""
    with contextlib.ExitStack() as stack:
        testbed = stack.enter_context(contextlib.closing(Testbed(cluster)))
        sequences = [Sequence(testbed, seed, wrong_readers or {}) for seed in seeds]
        for sequence in sequences:
            stack.callback(sequence.tenant.stop)
        pool = stack.enter_context(ThreadPoolExecutor(len(sequences)))

        def together(action, *arguments):
            list(pool.map(lambda sequence: sequence.attempt(action, *arguments), sequences))

        together(Sequence.start)
        first_backup = copies.back_up(testbed, "first")
        faults = faults_of(seeds[0])
        repair_after = random.Random(f"repair {seeds[0]}").randrange(STEPS // 4, STEPS)
        for number in range(STEPS):
            if number == SKIP_DAYS_BEFORE_STEP:
                for sequence in sequences:
                    sequence.tenant.stop()
                testbed.skip_days()
                together(Sequence.resume_days_later)
            if number in faults:
                fault, node = faults[number]
                with fault(testbed, node):
                    together(Sequence.change_during_fault, number, node)
                together(Sequence.change_after_fault, number)
            else:
                together(Sequence.change, number)
            if number == STEPS - 1:
                together(Sequence.stop_marketing, number)
            together(Sequence.read_after, number)
            if number == repair_after:
                together(Sequence.repair, number)
        copies.start_copies(testbed, first_backup)
        together(Sequence.read_copies)
        together(Sequence.write_to_essential)
        sequences[0].attempt(Sequence.purge)
        for sequence in sequences[1:]:
            sequence.attempt(Sequence.read, "n3", AFTER_A_PURGE)
    return sequences
