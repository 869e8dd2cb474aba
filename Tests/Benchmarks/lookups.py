"""Row tables: a JavaScript rule with one lookup, beside the same rule without it."""

import os
import time
from collections.abc import Callable
from pathlib import Path

import cluster
import people
from deployed import deploy
from drivers import write_requests, wrk
from processes import Failed, processor_seconds
from rounds import alternate
from scripted import path
from session import Row, Session, paired

SIZES = [int(size) for size in os.environ.get("QUELL_TABLE_KEYS", "50000,500000").split(",")]
# Both rules allow all marketing mail, which is what is timed, so only the lookup differs.
RULE = "export default { check: (m) => %s && m.class === 'transactional' ? 'deny' : 'allow' };"
WITHOUT = RULE % "m.address"
WITH = "const listed = new LookupTable('listed');\n" + RULE % "listed.has(m.address)"


def rule(folder: Path, source: str, keys: int) -> Path:
    """A rule, with a table of the even people if `keys` is not 0."""
    folder.mkdir()
    (folder / "index.js").write_text(source)
    (folder / "smoke.http").write_text("GET /v1/check?stream=marketing&address=a@example.com\n")
    manifest = ("name: check\nversion: 1.0.0\nkind: check\nsees: [address]\n"
                "classes: [marketing, transactional]\n"
                "build: {entry: index.js}\nsmoke: [{request: smoke.http}]\n")
    if keys:
        people.write_csv(folder / "listed.csv", people.suppressed(keys))
        manifest += "tables: [{name: listed, file: listed.csv, keys: address}]\n"
    (folder / "function.yaml").write_text(manifest)
    return folder


def batch_rate(session: Session, node: cluster.Node, bodies: list[bytes]) -> float:
    """Messages per CPU second of the node, in compact batches."""
    headers = {"Authorization": f"Bearer {node.cluster.api_key}", "Content-Type": "text/plain",
               "Accept": "application/octet-stream"}
    used, end, count = processor_seconds(node.pid), time.monotonic() + session.seconds, 0
    while time.monotonic() < end:
        body = bodies[count // 10_000 % len(bodies)]
        verdicts = cluster.call(
            node.http, "POST", "/v1/check?stream=marketing&topic=news", body, headers).body
        if verdicts != b"\1" * 10_000:
            raise Failed(f"{verdicts.count(1)} of {len(verdicts)} messages were allowed")
        count += len(verdicts)
    return count / (processor_seconds(node.pid) - used)


def size_rows(session: Session, plain: cluster.Node, node: cluster.Node, keys: int) -> list[Row]:
    """Single checks and batches, over people from the whole table."""
    deploy(session, node, rule(session.dir / f"table-{keys}", WITH, keys))
    asked = people.sample(keys, 200_000)
    for person in asked[:100]:
        receipt = f"/v1/check?stream=transactional&address={person.decode()}"
        decision = cluster.call(node.http, "GET", receipt, headers={
            "Authorization": f"Bearer {node.cluster.api_key}"}).json()["results"][0]["decision"]
        if (decision == "allow") != bool(int(person[4:16]) % 2):
            raise Failed("the table gives a wrong answer; nothing is timed")
    bodies = [b"\n".join(asked[at:at + 10_000]) for at in range(0, len(asked), 10_000)]

    def single(one: cluster.Node) -> Callable[[], float]:
        port = cluster.split(one.http)[1]
        requests = write_requests(session.dir / f"tables-{port}.txt", map(path, asked[:50_000]),
                                  header=f"Authorization: Bearer {one.cluster.api_key}")
        return lambda: wrk(port, requests, 50, session.seconds).rate

    def batched(one: cluster.Node) -> Callable[[], float]:
        return lambda: batch_rate(session, one, bodies)

    rows = []
    for name, side in (("HTTP GET checks", single), ("batched messages per CPU second", batched)):
        reference, ours = side(plain), side(node)
        reference()
        ours()
        rows.append(paired(
            "tables", f"{name}, rule with one lookup in {keys:,} keys | without it",
            alternate(reference, ours, session.rounds, session.say), "k/s", ">= 0.8",
            lambda ratio: ratio >= 0.8, 1e-3))
    return rows


def table_rows(session: Session) -> list[Row]:
    """tables: the rate of a rule with one lookup, beside the same rule without it."""
    with session.node("--worker-threads", "1") as plain, \
            session.node("--worker-threads", "1") as node:
        deploy(session, plain, rule(session.dir / "no-table", WITHOUT, 0))
        return [row for keys in SIZES for row in size_rows(session, plain, node, keys)]
