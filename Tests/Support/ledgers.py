"""Ledger checkpoints, edits of stored history, and retention."""

import json
import time

import lmdb

from api import Api
from clock import clock_at
from cluster import quell
from planted import sealed
from statements import said

DAY = 86_400


def seal(cluster, ledger, *flags, code=0, env=None):
    """What `quell seal` prints."""
    done = quell("seal", ledger, *flags, "--cluster", cluster.file, env=env)
    assert done.returncode == code, done
    return done.stdout + done.stderr


def stated(node, reader):
    """A node's report; it waits until the state has all that the node knows."""
    return said(Api(node).ok("GET", f"/v1/report?address={reader}")["statement"])


def edit(node, table, digest, change):
    """Has a person's row replaced by those that `change` makes of it, with right checksums."""
    with lmdb.open(str(node.data / "state.mdb"), subdir=False, max_dbs=64,
                   map_size=1 << 36) as state:
        with state.begin(db=state.open_db(table, create=False), write=True) as writing:
            key, value = next((bytes(key), bytes(value)) for key, value in writing.cursor()
                              if key[8:24].hex() == digest)
            writing.delete(key)
            for new_key, new_value in change(key, value[:-8]):
                writing.put(new_key, sealed(new_key, new_value))


def flipped(at):
    """One bit of a value."""
    return lambda key, value: [(key, value[:at] + bytes([value[at] ^ 1]) + value[at + 1:])]


def events(node, reader):
    """What a node's state has of somebody."""
    return [line["event"] for line in stated(node, reader)["history"]]


def later(cluster, days, folder):
    """The one node goes on so many days from now; returns that clock."""
    clock = clock_at(time.time() + days * DAY, folder)
    cluster.node.stop()
    cluster.node.run(env=clock)
    return clock


def retention(cluster, *rules):
    """The days of each reason."""
    done = quell("retention", *rules, "--json", "--cluster", cluster.file)
    assert done.returncode == 0, done
    return json.loads(done.stdout)["days"]


def lift(api, reader, reason="unsubscribe"):
    """Opts out, and agrees again."""
    api.suppress(reader, reason=reason)
    assert api.consent(reader, api.ids(reader, reason=reason), reason=reason).status == 200
