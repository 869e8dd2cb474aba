"""Plays all cells of one state: each entrance, on each role, for each case that applies.

    prepare ─► fault ─► changes at the healthy voters ─► wait ─► requests ─► heal ─► read back
"""

import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from cluster import DEADLINE, address, eventually

from .entrances import ADDRESSES, CHECK, ENTRANCES, ERASURE, OPT_OUT, PAGE, REMOVAL
from .functions import Functions, forbidden
from .home import TRANSACTIONAL, Home, unique
from .promises import is_up_to_date, must_be_stored, required
from .protocols import DONE, LATER, impatiently, web
from .states import CACHES, ROLES, SITE, Subjects, responds

CLIENTS_PER_NODE = 128
"""Most writes to a cut-off node wait for a timeout, so they must all be in flight at once."""
PATIENCE_SECONDS = 3
"""Longer than a write waits for a majority."""
WRITES = (OPT_OUT, REMOVAL, ERASURE)


class Case(NamedTuple):
    """Whose mail a cell is about, and what happened to it during the fault."""

    name: str
    kinds: tuple
    tenant: str = "acme"
    is_transactional: bool = False
    needs: str = ""  # a trait of the entrance
    new: str = ""  # what is created during the fault
    revoked: str = ""  # when the key is revoked: `before` or `during` the fault
    stopped_by: str = ""  # a `record` or a `rule` from during the fault

    @property
    def is_governed(self):
        """Whether one of the rules that change applies to this mail."""
        return not self.is_transactional or self.tenant == "books"

    def applies_to(self, row):
        return (row.kind in self.kinds and self.needs in ("", *row.traits)
                and not (self.is_transactional and "marketing" in row.traits))


CASES = [
    Case("marketing", (*WRITES, CHECK, PAGE, ADDRESSES)),
    Case("second tenant", (OPT_OUT, REMOVAL), "books"),
    Case("transactional", (OPT_OUT, REMOVAL, CHECK), is_transactional=True),
    Case("new topic", (OPT_OUT, PAGE), new="topic"),
    Case("new tenant", (OPT_OUT, PAGE), new="tenant"),
    Case("new key", (OPT_OUT, PAGE), needs="key", new="key"),
    Case("new link key", (OPT_OUT, PAGE), "books", needs="link", new="link key"),
    Case("new function", (OPT_OUT,), needs="function", new="function"),
    Case("key revoked before", (OPT_OUT,), needs="key", revoked="before"),
    Case("key revoked meanwhile", (REMOVAL, ERASURE, CHECK, ADDRESSES), needs="key",
         revoked="during"),
    Case("opted out", (CHECK,), stopped_by="record"),
    Case("opted out of transactional mail", (CHECK,), is_transactional=True, stopped_by="record"),
    Case("opted out at the second tenant", (CHECK,), "books", stopped_by="record"),
    Case("opted out of a new topic", (CHECK,), new="topic", stopped_by="record"),
    Case("opted out at a new tenant", (CHECK,), new="tenant", stopped_by="record"),
    Case("stricter rule", (CHECK,), stopped_by="rule"),
    Case("stricter rule of the second tenant", (CHECK,), "books", True, stopped_by="rule"),
]


class Cell:
    """One entrance on one role in one state, for one case."""

    def __init__(self, state, role, entrance, case):
        self.state, self.role, self.entrance, self.case = state, role, entrance, case
        self.mail = self.who = self.request = self.stored = None
        self.replies = []

    def send(self, node):
        if "waits" in self.entrance.traits and not is_up_to_date(self):
            self.replies.append(impatiently(self.request, node, PATIENCE_SECONDS))
        else:
            self.replies.append(self.request(node))

    def got(self, outcome):
        return any(reply.outcome == outcome for reply in self.replies)

    def is_settled(self, outcome):
        return self.replies[-1].outcome == outcome

    @property
    def is_retried(self):
        """Whether the client was told to retry a request that the node must serve."""
        wanted = required(self)
        return bool(wanted) and wanted[0] != LATER and self.is_settled(LATER)

    def __str__(self):
        texts = dict.fromkeys(reply.text[:240] for reply in self.replies)
        return f"{self.entrance.name}, {self.case.name}: {' then '.join(list(texts)[-3:])}"


def each(work, items, threads=4):
    with ThreadPoolExecutor(threads) as pool:
        list(pool.map(work, items))


def wait_at_most(condition):
    """As `eventually`, but returns at the deadline, so that the report can name the cells."""
    end = time.monotonic() + DEADLINE
    eventually(lambda: condition() or time.monotonic() > end, "", 2 * DEADLINE, every=0.2)


class Table:
    """The cluster that all states share, with two tenants, two rules and a function."""

    def __init__(self, sites):
        self.sites, self.home, self.subjects = sites, Home(sites), Subjects(sites)
        self.functions, self.version = Functions(sites), 0
        self.tenants = {name: self.home.add_tenant(name) for name in ("acme", "books")}
        self.home.activate(self.functions.stop("stop"))
        self.deploy_rules()

    def deploy_rules(self):
        self.version += 1
        self.home.activate(self.functions.rule(self.version))
        self.home.activate(self.functions.rule(self.version, "books/strict", "transactional"))

    def play(self, state):
        """The state's cells, with their replies and with what is stored after healing."""
        cells = [Cell(state, role, row, case) for role in ROLES for case in CASES
                 for row in ENTRANCES if case.applies_to(row)
                 and not (role == SITE and "listener lmtp" in row.covers)]
        self.subjects.configure(state)
        keys = {when: self.home.add_key("acme") for when in ("before", "during")}
        mails = {case: self.tenants[case.tenant] for case in CASES}
        for case in CASES:
            if case.is_transactional:
                mails[case] = mails[case]._replace(stream=TRANSACTIONAL)
        checked = {case: forbidden(self.version + 1) if case.stopped_by == "rule" else address()
                   for case in CASES}

        def prepare(cell):
            cell.mail = used = mails[cell.case]
            cell.who = checked[cell.case] if cell.entrance.kind == CHECK else address()
            if cell.case.revoked:
                used = used._replace(key=keys[cell.case.revoked][1])
            cell.request = cell.entrance.prepare(self.home, used, cell.who)

        each(prepare, [cell for cell in cells if not cell.case.new])
        self.home.revoke("acme", keys["before"][0])
        self.subjects.await_health()
        self.warm_up(cells)
        try:
            self.subjects.begin(state)
            self.home.revoke("acme", keys["during"][0])
            self.change(mails, checked)
            changed = time.monotonic()
            each(prepare, [cell for cell in cells if cell.case.new])
            if not state.is_cut and not state.is_full and not state.restarts:
                self.subjects.await_health()
            self.subjects.complete(state, changed)
            each(self.use, [[cell for cell in cells if cell.role == role] for role in ROLES])
        finally:
            self.subjects.heal(state)
        self.subjects.await_health()
        self.read_back([cell for cell in cells if cell.entrance.kind in WRITES])
        return cells

    def await_function(self, node):
        key = self.tenants["acme"].key
        eventually(lambda: web(node.http, "POST", "/f/stop/", key=key).outcome == DONE,
                   f"{node.name} runs the function", every=0.1)

    def warm_up(self, cells):
        """Waits until each node runs the function and allows those whom the changes will stop."""
        for node in self.subjects.nodes.values():
            self.await_function(node)
        for cell in cells:
            if cell.entrance.name == "check_one" and not cell.case.new:
                node = self.subjects.nodes[cell.role]
                eventually(lambda: cell.request(node).outcome != LATER, f"{node.name} decides")

    def change(self, mails, checked):
        """Makes the changes that the nodes under test can miss."""
        self.deploy_rules()
        acme, name = self.tenants["acme"], unique("new")
        self.home.admin("/v1/topics", tenant="acme", stream=acme.stream, name=name)
        self.home.admin("/v1/link-keys", tenant="books")
        self.home.activate(self.functions.stop(name))
        made = {"topic": acme._replace(topic=name), "tenant": self.home.add_tenant(name),
                "key": acme._replace(key=self.home.add_key("acme")[1]),
                "link key": self.tenants["books"], "function": acme._replace(function=name)}
        for case in CASES:
            mails[case] = made.get(case.new, mails[case])
            if case.stopped_by == "record":
                self.home.suppress(mails[case], checked[case])

    def use(self, cells):
        """Sends the requests of one role at once, and retries those that the node must serve.

        The checks that must not allow are repeated meanwhile, which catches a starting node that
        allows too early.
        """
        state, role = cells[0].state, cells[0].role
        node = self.subjects.nodes[role]
        if state.restarts:
            eventually(lambda: responds(node), f"a response of {node.name}")
        if state.restarts and state.is_cut and role not in CACHES:
            self.await_function(node)  # it must keep clicks only once it has loaded its disk
        watched = [cell for cell in cells if cell.case.stopped_by]
        due = sorted(cells, key=lambda cell: not cell.case.stopped_by)

        def is_served():
            each(lambda cell: cell.send(node), due, CLIENTS_PER_NODE)
            retried = [cell for cell in cells if cell.is_retried]
            due[:] = dict.fromkeys(watched + retried)
            return not retried

        wait_at_most(is_served)

    def read_back(self, cells):
        """Notes in each cell what the first voter stores, once no node has anything to send."""
        by_mail = defaultdict(list)
        for cell in cells:
            by_mail[cell.mail].append(cell)

        def is_complete():
            for mail, group in by_mail.items():
                reasons = self.home.reasons(mail, [cell.who for cell in group])
                for cell in group:
                    cell.stored = reasons[cell.who]
            return all(cell.stored for cell in cells if must_be_stored(cell))

        wait_at_most(is_complete)
        self.sites.settle()
        is_complete()
