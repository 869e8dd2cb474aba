"""Row rotations: a start after years of key rotation, beside the same cluster before them."""

import contextlib
import os
import time

from api import Api
from cluster import Node, address
from processes import Failed
from rekeying import rotate_admin_key, states, verb
from releases import NEWEST
from rounds import Paired, repeated
from session import Row, Session, paired
from tenancy import Admin

ROTATIONS = int(os.environ.get("QUELL_BENCH_ROTATIONS", "20"))
LINK_ROTATIONS = 63 if NEWEST >= 8 else 15
"""Release 0.6.0 refuses further link secrets, which makes its start cheaper."""
TENANTS = 50
GOAL = 8


def start_seconds(node: Node) -> float:
    """Restarts a node, and returns its CPU time until it is ready."""
    node.stop()
    node.run()
    # The ID of clock_getcpuclockid(3). This clock includes threads that have exited.
    return time.clock_gettime(~node.pid << 3 | 2)


def starts(voter: Node, cache: Node, count: int) -> dict[str, list[float]]:
    """The CPU times of so many starts of each node; the voter starts alone."""
    of_cache = repeated(lambda: start_seconds(cache), count)
    cache.stop()
    of_voter = repeated(lambda: start_seconds(voter), count)
    cache.run()
    return {"cache node": of_cache, "voter": of_voter}


def rotate_link_secret(node: Node) -> None:
    """Replaces the link secret; the new one is used once a backup has it."""
    [used] = [key for key, state in states(node, "link-secret").items() if state == "used"]
    verb(node, "link-secret", "add")
    verb(node, "backup", "--to", f"{used}.qbk")
    verb(node, "link-secret", "rm", used)


def rotation_rows(session: Session) -> list[Row]:
    """rotations: a start before and after quarterly changes of the admin key and link secret."""
    with session.nodes(1, "--worker-threads", "1", "--busy-wait-us", "0", caches=1) as (voter,
                                                                                        cache):
        with contextlib.closing(Admin(voter)) as admin:
            keys = [admin.post("/v1/tenants", name=f"shop{number}", starter=True)["key"]
                    for number in range(TENANTS)]
        before = starts(voter, cache, session.rounds)
        for done in range(ROTATIONS):
            rotate_admin_key(voter.cluster, f"q{done}" if done else "first", f"q{done + 1}")
            if done < LINK_ROTATIONS:
                rotate_link_secret(voter)
        after = starts(voter, cache, session.rounds)
        if any(Api(node, key).decision(address(), topic="") != "allow"
               for node in (voter, cache) for key in keys):
            raise Failed("a tenant's check was not allowed after the rotations")
    rows = []
    for role in before:
        measured = Paired(before[role], after[role])
        row = paired(
            "rotations", f"CPU time of a {role}'s start after {ROTATIONS} quarterly rotations, "
            "beside the same cluster before them", measured, "ms", f"<= {GOAL}",
            lambda ratio: ratio <= GOAL, 1e3)
        session.say(f"{role}: {row.reference} before, {row.ours} after")
        row.samples, row.unit, row.most = measured.ratios, "times", GOAL
        rows.append(row)
    return rows
