"""The Spark example of the manual on two executors: 20 million Parquet rows, while nodes fail.

It runs only after `make setup FOR=spark`. Without `QUELL_LIVE=full` it uses 200,000 rows.
"""

import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from api import Api
from cluster import DEADLINE, eventually, quell
from installing import examples, installed, libraries, line_count
from rules import deploy_country_rule
from spark_driver import started

pytestmark = [pytest.mark.integration, pytest.mark.alone]

EXAMPLE, *_, BY_REASON = examples("spark.md")
COUNTRIES = ["FR", "DE", None]
STEP = 20
WRITE = """
    import duckdb
    for part in range(4):
        duckdb.execute(f'''COPY (
            SELECT range AS id, 'reader' || range || '@example.org' AS email, range % 7 AS segment
            FROM range({part * count // 4}, {(part + 1) * count // 4})
            ) TO '{source}/{part}.parquet' ''')
    """
SUMMARY = """
    import duckdb
    rows = duckdb.read_parquet(f"{destination}/*.parquet")
    result = [rows.columns, *rows.aggregate(
        f"count(*), sum(id), count(*) FILTER (id % {step} = 0)").fetchall()[0]]
    """
DECISIONS = """
    from quell_client.spark import with_decisions
    rows = spark.sql('''SELECT *, array(1) AS `a.b`, timestamp'2030-01-31 07:00' AS at FROM VALUES
        ('Ann <reader0@example.org>'), ('reader1@example.org'), (NULL) AS people(Email)''')
    found = with_decisions(rows, "email", stream="marketing", topic=topic, wait=0).collect()
    assert [row[:3] for row in found] == [tuple(row) for row in rows.collect()]
    assert found[0].__fields__ == [*rows.columns, "quell_decision", "quell_reason"]
    result = [row[3:] for row in found]
    """
WITH_COUNTRIES = """
    rows = spark.read.parquet(source).where(f"id < {count}")
    rows.selectExpr("email", "array('FR', 'DE', NULL)[id % 3] AS Country").write.parquet(countries)
    """
ALLOWED = 'quell_check_decisions_total{decision="allow"}'


def test_an_audience_on_spark(fresh, tmp_path, full, figure):
    libraries("spark", "spark")
    count, source = 20_000_000 if full else 200_000, tmp_path / "source"
    cluster = fresh("--staleness-bound", "5s", nodes=3)
    first, second, last = cluster.nodes
    source.mkdir()
    (tmp_path / "stopped").write_text(
        "".join(f"reader{n}@example.org\n" for n in range(0, count, STEP)))
    expected = [["id", "email", "segment"], count - count // STEP,
                sum(range(count)) - sum(range(0, count, STEP)), 0]
    assert line_count(EXAMPLE) <= 5
    site = installed(tmp_path)
    nodes = " ".join(node.http for node in cluster.nodes)
    with started(tmp_path, site, QUELL_NODES=nodes, QUELL_KEY=cluster.api_key) as spark, \
            ThreadPoolExecutor(1) as pool:
        done = quell("import", tmp_path / "stopped", "--stream", "marketing", "--topic", "news",
                     "--cluster", cluster.file, timeout=2 * DEADLINE)
        assert done.returncode == 0, done
        cluster.settle()
        for node in cluster.nodes:
            eventually(lambda node=node: Api(node).decision("reader0@example.org") == "deny"
                       and node.is_ready(), "the list")
        spark.run(WRITE, count=count, source=source)
        assert spark.run(DECISIONS, topic="news") == [
            ["deny", "import"], ["allow", None], ["deny", "invalid"]]
        assert "Unknown topic" in spark.ask(DECISIONS, topic="nwes")["error"]
        assert "no valid email address" in spark.ask("""
            from quell_client.spark import allowed
            allowed(spark.sql("SELECT 'Ann' AS name"), "name", stream="marketing")""")["error"]

        law, ruled = deploy_country_rule(cluster, tmp_path), min(count, 1_000_000)
        spark.run(WITH_COUNTRIES, source=source, count=ruled, countries=tmp_path / "countries")
        began = time.monotonic()
        found = spark.run(BY_REASON + "result = counts.collect()", source=tmp_path / "countries")
        figure(f"{ruled:,} rows with a country rule: {time.monotonic() - began:.1f} s")
        results = {"FR": ("allow", None, None, None), "DE": ("deny", None, law, "no_consent"),
                   None: ("later", None, law, "missing_attribute:country")}
        assert {tuple(row[:4]): row[4] for row in found} == Counter(
            results[COUNTRIES[n % 3]] if n % STEP else ("deny", "import", None, None)
            for n in range(ruled))
        assert quell("fn", "rm", law, "--cluster", cluster.file).returncode == 0

        for name in ("all nodes", "one killed"):
            began, before = time.monotonic(), first.metric(ALLOWED)
            files = {"source": source, "destination": tmp_path / name.replace(" ", "-")}
            job = pool.submit(spark.run, EXAMPLE, **files)
            if name == "one killed":
                eventually(lambda: first.metric(ALLOWED) > before or job.done(), "the job",
                           every=0.05)
                first.kill()
            job.result()
            figure(f"{count:,} rows, {name}: {time.monotonic() - began:.1f} s")
            assert spark.run(SUMMARY, step=STEP, **files) == expected

        second.kill()
        eventually(lambda: not last.is_ready(), "the lease has expired")
        failed = spark.ask(EXAMPLE, source=source, destination=tmp_path / "none")
        assert "Quell cannot decide" in failed["error"]
        assert not list((tmp_path / "none").glob("[!_.]*"))
        assert spark.run(DECISIONS, topic="news")[1] == ["unknown", None]
    for file in tmp_path.rglob("*.parquet"):
        file.unlink()
