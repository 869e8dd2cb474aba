"""What the manual says about one tenant's suppressions.

Write this file from the manual alone. It imports nothing of Quell's and never calls a node.

A record is a set of numbered writes, and is active while it has any. A consent removes the writes
that the caller saw. An exception applies while it covers all writes of its record.
"""

from collections import Counter, defaultdict
from typing import NamedTuple

PEOPLE = ["ada@example.com", "bob@example.com", "cy@example.org"]
TRANSACTIONAL = "tx"
ESSENTIAL = "login"
TRANSACTIONAL_CLASS = {TRANSACTIONAL, ESSENTIAL}
TOPICS = {"m": ["news", "offers", "old"], "p": ["deals"], TRANSACTIONAL: ["receipts"],
          ESSENTIAL: []}
SOFT_BOUNCE_DAYS = 2
"""Soft bounces on this many days make the suppression permanent."""

PRECEDENCE = ["legal", "erasure", "complaint", "unsubscribe", "hard_bounce", "manual", "import",
              "soft_bounce", "pause"]
STOP_TRANSACTIONAL = {"legal", "erasure", "hard_bounce", "manual"}
TENANT_WIDE = {"legal", "erasure", "complaint"}
TEMPORARY = {"soft_bounce", "pause"}
REMOVED_BY_PREFERENCES = {"unsubscribe", "import", "pause"}
UNDOABLE_IMPORTS = 4
MAYBE_UNDONE = "maybe undone"
"""The source of a write that an undo was allowed to leave."""


def domain_of(address):
    return address.partition("@")[2]


def opt_out_reason(stream):
    """The reason that an opt-out gets by default."""
    return "manual" if stream == TRANSACTIONAL else "unsubscribe"


def stored_for_essential(reason):
    """The stream, topic and reason that a write to the essential stream gets; None is no reason."""
    return ESSENTIAL if reason == "manual" else "*", "*", reason or "unsubscribe"


class Record(NamedTuple):
    """A suppression record of an address or a domain."""

    owner: str
    stream: str
    topic: str
    reason: str

    @property
    def is_domain_rule(self):
        return "@" not in self.owner

    def covers(self, stream, topic):
        """Whether it stops a check of this stream and topic, exceptions aside."""
        if stream in TRANSACTIONAL_CLASS and self.reason not in STOP_TRANSACTIONAL:
            return False
        if "*" in (self.stream, stream):
            return True
        return self.stream == stream and ("*" in (self.topic, topic) or self.topic == topic)


class Model:
    """The state of one tenant."""

    def __init__(self):
        self.topics = {stream: list(topics) for stream, topics in TOPICS.items()}
        self.deleted = set()  # (stream, topic), or (stream, "*") for a stream
        self.retention = set()  # the reasons whose history is kept for 30 days
        self.last_write = 0
        self.writes = defaultdict(dict)  # record -> {write number: its source}
        self.exceptions = defaultdict(set)  # (record, stream, topic) -> the writes that it covers
        self.soft_bounce_days = defaultdict(set)
        self.made_permanent = set()
        self.ever_permanent = set()
        self.ever_removed = set()  # the records that a write may have been removed from
        self.removed_long_ago = set()  # the same, before the days were skipped
        self.erased = set()
        self.named = set()  # the addresses that a tenant with that option stores
        self.times_imported = Counter()
        # Simultaneous writes may be counted twice or not at all.
        self.least_counted, self.most_counted = Counter(), Counter()

    def all_scopes(self):
        """Each stream and topic that a check could name, including deleted ones."""
        return [("*", "*")] + [
            (stream, topic) for stream, topics in self.topics.items() for topic in [*topics, "*"]]

    def exists(self, stream, topic):
        return not {(stream, topic), (stream, "*")} & self.deleted

    def scopes(self):
        return [scope for scope in self.all_scopes() if self.exists(*scope)]

    def records(self, *owners):
        """The active records of these addresses and domains."""
        return [record for record, writes in self.writes.items()
                if writes and record.owner in owners]

    def expires(self, record):
        return record.reason in TEMPORARY and record not in self.made_permanent

    def has_exception(self, record, stream, topic):
        return any(self.writes[record].keys() <= self.exceptions.get((record, stream, name), set())
                   for name in (topic, "*"))

    def stops(self, address, stream, topic):
        """The records that stop this mail."""
        return [record for record in self.records(address, domain_of(address))
                if record.covers(stream, topic) and not self.has_exception(record, stream, topic)]

    def verdict(self, address, stream, topic):
        """The reason that a check reports, or `allow`."""
        reasons = (record.reason for record in self.stops(address, stream, topic))
        return min(reasons, key=PRECEDENCE.index, default="allow")

    def verdicts(self, scopes):
        return {(who, *scope): self.verdict(who, *scope) for scope in scopes for who in PEOPLE}

    def on_repaired_list(self, stream, topic):
        """The addresses that provider repair keeps on the list for this mail."""
        return {who for who in PEOPLE for record in self.stops(who, stream, topic)
                if record.reason == "pause" or not self.expires(record)}

    def is_stopped_for_good(self, address, stream, topic):
        """Whether one permanent record of the address already stops all of this marketing mail."""
        parts = [(s, t) for s, t in self.all_scopes()
                 if stream in ("*", s) and topic in ("*", t) and s not in TRANSACTIONAL_CLASS]
        return any(
            not self.expires(record)
            and record.stream in ("*", stream) and record.topic in ("*", topic)
            and not any(self.has_exception(record, *part) for part in parts)
            for record in self.records(address))

    def add(self, owner, stream, topic, reason, source="api", counted=True):
        """Adds a write, whose number is then `last_write`; returns its record."""
        if reason in TENANT_WIDE or stream == "*":
            stream = topic = "*"
        record = Record(owner, stream, topic, reason)
        if counted and not self.writes[record]:
            self.least_counted[record[1:]] += 1
            self.most_counted[record[1:]] += 1
        self.last_write += 1
        self.writes[record][self.last_write] = source
        if reason not in TEMPORARY:
            self.ever_permanent.add(record)
        if source != MAYBE_UNDONE:
            self.store_address(owner)
        if reason == "erasure":
            self.named.discard(owner)
            self.erased.add(owner)
            for key in [key for key in self.exceptions if key[0].owner == owner]:
                del self.exceptions[key]
        return record

    def store_address(self, owner):
        if "@" in owner and not self.writes.get(Record(owner, "*", "*", "erasure")):
            self.named.add(owner)

    def add_simultaneous(self, owner, stream, topic, reason):
        """Adds a write whose node may have missed another change to the record."""
        self.most_counted[self.add(owner, stream, topic, reason, counted=False)[1:]] += 1

    def add_soft_bounce(self, address, stream, topic, day):
        record = self.add(address, stream, topic, "soft_bounce")
        self.soft_bounce_days[record].add(day)
        if len(self.days_bounced(address)) >= SOFT_BOUNCE_DAYS:
            self.made_permanent.add(record)
            self.ever_permanent.add(record)

    def days_bounced(self, address):
        return {day for record, days in self.soft_bounce_days.items() if record.owner == address
                for day in days}

    def remove(self, record, is_removed=lambda number, source: True):
        """Removes the writes that the function selects."""
        if any(is_removed(*write) for write in self.writes[record].items()):
            self.ever_removed.add(record)
        self.writes[record] = {number: source for number, source in self.writes[record].items()
                               if not is_removed(number, source)}
        if not self.writes[record]:
            self.made_permanent.discard(record)
            self.soft_bounce_days.pop(record, None)

    def add_import(self, address, stream, topic, reason, import_id):
        self.times_imported[self.add(address, stream, topic, reason, import_id, counted=False)] += 1

    def undo_import(self, import_id):
        for record, times in self.times_imported.items():
            if times <= UNDOABLE_IMPORTS:
                self.remove(record, lambda _, source: source == import_id)
            elif import_id in self.writes[record].values():
                self.ever_removed.add(record)
                self.writes[record] = {number: MAYBE_UNDONE if source == import_id else source
                                       for number, source in self.writes[record].items()}
                self.add(*record, MAYBE_UNDONE, counted=False)  # an exception may end too

    def learn_of_undo(self, record, is_active, active_exceptions):
        """Removes the writes that may have been undone, if the record's state shows they were."""
        kept = set(self.writes[record]) if is_active else set()
        for stream, topic in active_exceptions:
            kept &= self.exceptions.get((record, stream, topic), set())
        self.remove(record, lambda number, source: source == MAYBE_UNDONE and number not in kept)

    def turn_on(self, address, stream, topic, seen, reasons):
        """Resubscribes a recipient who has seen the writes up to the number `seen`."""
        for record in self.records(address):
            if record.reason not in reasons or not record.covers(stream, topic):
                continue
            if record.stream == stream and topic in ("*", record.topic):
                self.remove(record, lambda number, _: number <= seen)
            else:
                self.exceptions[record, stream, topic] |= {
                    number for number in self.writes[record] if number <= seen}

    def has_forgotten_removal(self, address, stream, topic):
        """Whether retention may have deleted a removed suppression of this mail."""
        return any(record.owner in (address, domain_of(address)) and record.covers(stream, topic)
                   for record in self.removed_long_ago if record.reason in self.retention)

    def expire(self):
        """Lets every pause and temporary soft bounce run out."""
        self.removed_long_ago = set(self.ever_removed)
        for record in filter(self.expires, self.records(*PEOPLE)):
            self.writes[record] = {}
            self.removed_long_ago.add(record)  # A later consent still names the expired write.
