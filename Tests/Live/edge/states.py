"""The table's states, and how the nodes under test get into and out of each."""

import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from cluster import call, eventually, is_running, outlast, replaced
from faults import Fault, built

from .sites import CLOCK_TOLERANCE

CONTACT_SECONDS = 4
"""A node is in contact while its lease is at most this old."""
SHORTEST_BOUND, LONGEST_BOUND = 5, 600
ROLES = VOTER, REPLICA, CACHE, SITE = "voter", "replica", "cache node", "site"
CACHES = (CACHE, SITE)


class State(NamedTuple):
    name: str
    is_cut: bool = False
    has_lease: bool = False  # although it is cut off
    is_recent: bool = False  # the cut may be too recent for the node to notice
    restarts: bool = False
    is_full: bool = False

    @property
    def bound(self):
        return LONGEST_BOUND if self.has_lease else SHORTEST_BOUND

    @property
    def is_out_of_contact(self):
        return self.is_cut and not self.is_recent


STATES = [
    State("healthy"),
    State("just restarted", restarts=True),
    State("cut off without a lease", is_cut=True),
    State("restarted while cut off", is_cut=True, restarts=True),
    State("disk full", is_full=True),
    State("disk full and cut off", is_cut=True, is_full=True),
    State("cut off with a lease", is_cut=True, has_lease=True),
    State("just cut off", is_cut=True, has_lease=True, is_recent=True),
]


def responds(node):
    assert is_running(node.pid), f"{node.name} ended:\n{node.log_end()}"
    try:
        return call(node.http, "GET", "/livez").status == 200
    except OSError:
        return False


class Subjects:
    """One node of each role. All are in the same state, and n1 and n2 stay healthy."""

    def __init__(self, sites):
        self.sites, self.bound, self.began = sites, None, 0
        self.nodes = dict(zip(ROLES, sites.everyone[2:], strict=True))
        # As on a full ext4, the log's segments stay writable, because their space is allocated.
        self.disk = Fault(built(sites.dir), sites.dir, 1, "ENOSPC", ".mdb:.tmp:.part", sticky=True)
        for role in CACHES:
            sites.join_only(self.nodes[role], sites.nodes[:2])

    def start_stopped(self):
        for node in self.nodes.values():
            if not is_running(node.pid):
                node.run(env=self.disk.env, wait=False)

    def configure(self, state):
        """Restarts the nodes if the state needs another `staleness_bound`."""
        if self.bound != state.bound:
            self.bound = state.bound
            with ThreadPoolExecutor() as pool:
                list(pool.map(lambda node: node.stop(), self.nodes.values()))
            for node in self.nodes.values():
                node.command = replaced(node.command, "--staleness-bound", f"{self.bound}s")
            self.start_stopped()

    def await_health(self):
        self.sites.catch_up(*self.nodes.values())
        for node in self.nodes.values():
            node.wait_ready()

    def begin(self, state):
        """Starts the fault, before the healthy voters change anything."""
        if state.is_cut:
            self.sites.isolate(*self.nodes.values())
        if state.restarts:
            for node in self.nodes.values():
                node.kill()
        if state.is_full:
            self.disk.arm()
        self.began = time.monotonic()

    def complete(self, state, changed):
        """Waits until the state holds. `changed` is when the last change had become durable."""
        if not state.has_lease:
            outlast(state.bound * CLOCK_TOLERANCE, changed)
        elif not state.is_recent:
            outlast(CONTACT_SECONDS * CLOCK_TOLERANCE + 0.5, self.began)
        if state.restarts:
            self.start_stopped()
        for node in self.nodes.values() if state.is_full and not state.is_cut else ():
            eventually(lambda: any(path.startswith(f"{node.data.resolve()}/")
                                   for *_, path in self.disk.failed),
                       f"a write that fails at {node.name}", every=0.1)

    def heal(self, state):
        if state.is_cut:
            self.sites.network.heal()
        if self.disk.trigger.exists():
            self.disk.end()
        self.start_stopped()
