"""Row prepare: the batches of the sending day on one node, without its opt-outs."""

import json
import time

import cluster
import rounds
from cluster import Node
from deployed import at_rest
from drivers import write_requests, wrk
from processes import Failed, metrics, run
from reading import decisions
from references import Valkey
from rounds import Paired, alternate, warm_up
from sending_day import (
    BATCH, PUBLIC_URL, Https, Side, batches, fill_nodes, fill_valkey, require_same_decisions)
from session import Row, Session, paired

CONNECTIONS = 12
"""Enough that each of two worker threads gets some."""


def set_mail_domain(node: Node) -> None:
    """Gives the tenant the mail domain of node_links.js."""
    run([cluster.BINARY, "tenant", "domains", node.cluster.description["tenant"], "--mail-domain",
         "m.example.com", "--cluster", node.cluster.file], 60)


def members(side: Side, body: str) -> set[str]:
    """The names of the members and headers of the allowed results."""
    return {name for result in side.results(body) if result["decision"] == "allow"
            for name in (*result, *result["headers"])}


def reference_rows(
        session: Session, name: str, bodies: list[str], ours: Side, equal: Side, signed: Side,
) -> list[Row]:
    """Quell beside the reference with the same links, and beside the one that only signs them."""
    for theirs in (equal, signed):
        require_same_decisions(ours, theirs, bodies[:5])
    if differing := members(ours, bodies[0]) ^ members(equal, bodies[0]):
        raise Failed(f"only one of Quell and Node returns {differing}; nothing is timed")

    def rate(side: Side) -> float:
        return side.run(bodies, session.seconds)

    def references() -> float:
        signed_rates.append(rate(signed))
        return rate(equal)
    signed_rates: list[float] = []
    warm_up(references)
    signed_rates.clear()
    measured = alternate(references, lambda: rate(ours), session.rounds, session.say)
    name = f"messages per CPU second, {name} | Node with Valkey"
    rows = [paired("prepare", f"{name}, the same links", measured, "k/s", "-",
                   lambda _: None, 1e-3)]
    if not rounds.is_beside:
        rows.append(paired("prepare", f"{name}, signed links", Paired(signed_rates, measured.ours),
                           "k/s", "-", lambda _: None, 1e-3))
    return rows


def clock_rate(session: Session, node: Node, body: str) -> float:
    """Messages per second over TLS. wrk leaves more of the cores to the node than Python would."""
    requests = write_requests(session.dir / "prepare.txt", ["/v1/prepare"], "POST", body,
                              f"Authorization: Bearer {node.cluster.api_key}")
    before, start = decisions(node), time.monotonic()
    wrk(cluster.split(node.http)[1], requests, CONNECTIONS, session.seconds, "https")
    # The node's count includes the batches that were under way when wrk stopped.
    counted = {word: count - before[word] for word, count in decisions(node).items()}
    seconds, total = time.monotonic() - start, sum(counted.values())
    at_rest(node)
    if counted["allow"] <= 0.8 * total:
        raise Failed(f"the batches were not allowed: {counted}")
    return total / seconds


def decision_log_row(session: Session, https: Https, plain: Side, bodies: list[str]) -> Row:
    """A node with `decision_log` beside one without, while the rule denies a tenth of the mail."""
    asked = [json.loads(body) for body in bodies]
    for batch in asked:
        batch["addresses"][::10] = [f"info@shop{n}.example" for n in range(BATCH // 10)]
    bodies, log = [json.dumps(batch) for batch in asked], session.dir / "decisions.log"
    with session.node("--worker-threads", "1", *PUBLIC_URL) as node:
        fill_nodes(session, [node])
        logged = https.serve([node], QUELL_DECISION_LOG=str(log))
        require_same_decisions(plain, logged, bodies[:5])
        measured = alternate(
            lambda: plain.run(bodies, session.seconds), lambda: logged.run(bodies, session.seconds),
            session.rounds, session.say)
        if dropped := metrics(node)["quell_access_log_dropped_total"]:
            raise Failed(f"the decision log dropped {dropped:,.0f} lines")
        denied = sum(decisions(node).values()) // 10
        cluster.eventually(
            lambda: log.read_bytes().count(b"\n") >= denied, "a line for each denial", 30)
    return paired(
        "prepare", "messages per CPU second, a tenth denied by a rule, with decision_log | without",
        measured, "k/s", ">= 0.9", lambda ratio: ratio >= 0.9, 1e-3)


def prepare_rows(session: Session) -> list[Row]:
    """prepare: batches with TLS and a rule, beside Node with Valkey, and on two worker threads."""
    https, bodies, rows = Https(session), batches(session.marks), []
    with session.node("--worker-threads", "1", *PUBLIC_URL) as node:
        fill_nodes(session, [node])
        ours = https.serve([node])
        if not rounds.is_beside:
            rows.append(decision_log_row(session, https, ours, bodies))
        with session.server(Valkey) as valkey, https.reference(session, [valkey]) as signed:
            fill_valkey(session, valkey)
            for mode, name in (("links", "a rule"), ("mail", "a rule and a mail domain")):
                if mode == "mail":
                    set_mail_domain(node)
                with https.reference(session, [valkey], mode) as equal:
                    rows += reference_rows(session, name, bodies, ours, equal, signed)
        with session.node("--worker-threads", "2", *PUBLIC_URL) as wide:
            fill_nodes(session, [wide])
            set_mail_domain(wide)
            require_same_decisions(ours, https.serve([wide]), bodies[:5])
            measured = alternate(
                lambda: clock_rate(session, node, bodies[0]),
                lambda: clock_rate(session, wide, bodies[0]), session.rounds, session.say)
    return rows + [paired(
        "prepare", "messages per second, a rule and a mail domain, two worker threads | one",
        measured, "k/s", "-", lambda _: None, 1e-3)]
