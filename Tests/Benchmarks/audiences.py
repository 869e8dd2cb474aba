"""Rows arrow and spark: filtering a table of addresses with the Python client."""

import functools
import shutil
import sys
import time

import people
import spark_driver
from cluster import ROOT
from processes import Failed, processor_seconds
from references import Redis
from rounds import alternate
from session import Row, Session, middle, paired

CLIENT = ROOT / "Clients" / "Python"
ROWS_PER_CORE_GOAL = 1.5e6
# One row in `every` is suppressed, and neighbours are far apart in the list.
WRITE = """
import duckdb
for part in range(2):
    duckdb.execute(f'''COPY (
        SELECT range AS id, printf('user%012d@example.com',
            (range * 1000003 % {2 * marks}) | (range % {every} > 0)::BIGINT) AS email
        FROM range({part * count // 2}, {(part + 1) * count // 2})
        ) TO '{source}/{part}.parquet' ''')
"""
QUELL = """
from quell_client.spark import allowed
rows = allowed(spark.read.parquet(source), "email", stream="marketing", topic="news")
"""
REDIS = """
def keep(batches):
    import hiredis, pyarrow.compute, redis
    server = redis.Redis("127.0.0.1", port)
    for batch in batches:
        found = server.smismember(key, batch.column("email").to_pylist())
        yield batch.filter(pyarrow.compute.equal(pyarrow.array(found), 0))
rows = spark.read.parquet(source)
rows = rows.mapInArrow(keep, rows.schema)
"""
TIMED = """
import time, duckdb
began = time.monotonic()
rows.write.mode("overwrite").parquet(destination)
seconds = time.monotonic() - began
result = seconds, duckdb.sql(f"SELECT count(*) FROM '{destination}/*.parquet'").fetchall()[0][0]
"""


def arrow_rows(session: Session) -> list[Row]:
    """arrow: rows a second through the Arrow function, per core of client and node together."""
    sys.path[:0] = [str(CLIENT), str(spark_driver.BUILT / "senders")]
    sample = people.sample(session.marks, min(session.marks, 500_000))
    # The node reads the record of each denied row, so their share decides the rate.
    cleaner = [one for at, one in enumerate(sample) if int(one[4:16]) % 2 or at % 19 == 0]
    return [arrow_row(session, sample, "half"), arrow_row(session, cleaner, "5%")]


def arrow_row(session: Session, sample: list[bytes], share: str) -> Row:
    """The rate for one list of addresses, of which `share` are suppressed."""
    import pyarrow
    from quell_client.arrow import allowed
    node = session.full_node()
    table = pyarrow.table({"id": range(len(sample)), "email": [one.decode() for one in sample]})
    expected = sum(int(one[4:16]) % 2 for one in sample)
    rates, shares = [], []
    for turn in range(session.rounds):
        count, end = 0, time.monotonic() + session.seconds
        own, its = time.process_time(), processor_seconds(node.pid)
        while time.monotonic() < end:
            kept = allowed(table, "email", stream="marketing", topic="news", nodes=[node.http],
                           key=node.cluster.api_key)
            if kept.num_rows != expected:
                raise Failed(f"{kept.num_rows:,} rows were allowed, not {expected:,}")
            count += len(sample)
        own, its = time.process_time() - own, processor_seconds(node.pid) - its
        rates.append(count / (own + its))
        shares.append(own / (own + its))
        session.say(f"round {turn + 1}: {rates[-1]:,.0f} rows/s, {shares[-1]:.0%} in the client")
    return Row(
        "arrow", f"Arrow filter, {share} suppressed: rows per CPU second of client and node",
        f"{middle(rates) / 1e6:.3g} M/s", goal=">= 1.5 M/s",
        is_met=middle(rates) >= ROWS_PER_CORE_GOAL,
        figures={"ours": rates, "client_share": shares})


def spark_rows(session: Session) -> list[Row]:
    """spark: a Parquet job on two executors, beside the same job over Redis SMISMEMBER."""
    if not (spark_driver.BUILT / "spark").exists():
        raise Failed("Spark is missing; run `make setup FOR=spark`")
    node, folder = session.full_node(), session.folder("spark")
    count = 2 * session.marks * max(1, session.seconds // 2)
    files = {"source": folder / "source", "destination": folder / "destination"}
    files["source"].mkdir(parents=True)
    with session.server(Redis) as redis, spark_driver.started(
            folder, CLIENT, QUELL_NODES=node.http, QUELL_KEY=node.cluster.api_key) as spark:
        connection = people.Resp(redis.port)
        people.add(connection, people.suppressed(session.marks))
        connection.close()

        def rate(job: str, every: int) -> float:
            seconds, kept = spark.run(job + TIMED, port=redis.port, key=people.SET, **files)
            if kept != count - count // every:
                raise Failed(f"{kept:,} of {count:,} rows were allowed, not all but 1 in {every}")
            return count / seconds
        rows = []
        for share, every in (("half", 2), ("5%", 20)):
            spark.run(WRITE, marks=session.marks, count=count, every=every, **files)
            jobs = [functools.partial(rate, job, every) for job in (REDIS, QUELL)]
            jobs[0](), jobs[1]()  # The first jobs start the workers and warm up the JVMs.
            rows.append(paired(
                "spark", f"Spark job over {count:,} Parquet rows, {share} suppressed | Redis "
                "SMISMEMBER with hiredis", alternate(jobs[0], jobs[1], session.rounds, session.say),
                "M/s", "> 1", lambda ratio: ratio > 1, scale=1e-6))
    shutil.rmtree(folder)
    return rows
