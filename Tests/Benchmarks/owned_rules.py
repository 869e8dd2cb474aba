"""Row rules: memory and check rate with one tenant's rule, and with a rule for each of many."""

import os

import cluster
import people
from deployed import KNOWN, fn, new_rule, told
from drivers import write_requests, wrk
from processes import Failed
from rules import activate_for, new_tenant
from scripted import DENIED, path
from session import Row, middle

TENANTS = int(os.environ.get("QUELL_BENCH_RULES", "100"))
"""Tenants with a rule each, in the second measurement."""


def denied_by(node, key):
    """The rule that denies a role account for this key's tenant."""
    answer = cluster.call(
        node.http, "GET", path(DENIED[0]), headers={"Authorization": f"Bearer {key}"})
    return answer.json()["results"][0].get("rule")


def measure(session, node, tenants):
    """Checks per second while the requests go round the tenants, and the node's memory then."""
    asked = people.sample(KNOWN, 20_000)
    keys = [key for _, key in tenants]
    lines = [f"{path(person)}\tBearer {keys[at % len(keys)]}" for at, person in enumerate(asked)]
    requests = write_requests(session.dir / "rules.txt", lines, header="Authorization: none")
    for name, key in tenants:
        cluster.eventually(lambda n=name, k=key: denied_by(node, k) == f"{n}/check", "the rule")
    port = cluster.split(node.http)[1]
    rates = [wrk(port, requests, 50, session.seconds).rate for _ in range(session.rounds)]
    for name, _ in (tenants[0], tenants[-1]):
        if told(node, f"{name}/check")["calls"] < 2:
            raise Failed(f"the checks did not reach the rule of {name}")
    return rates, cluster.anonymous_bytes(node.pid)


def rule_rows(session):
    """rules: the role-accounts example as each tenant's own rule, on one worker thread."""
    new_rule(session, "owned")
    fn(session, "build", "owned")
    rows, tenants = [], []
    with session.node("--worker-threads", "1") as node:
        for count in (1, TENANTS):
            while len(tenants) < count:
                tenants.append(new_tenant(node.cluster))
                activate_for(node.cluster, session.dir / "owned/.build/check.qfn", tenants[-1][0])
            rates, memory = measure(session, node, tenants)
            rows.append(Row(
                "rules", f"HTTP GET check with {count} tenants' rules; anonymous memory",
                f"{middle(rates) / 1e3:.1f} k/s; {memory / 2**20:.0f} MiB",
                figures={"tenants": count, "rates": rates, "anonymous_bytes": memory}))
    return rows
