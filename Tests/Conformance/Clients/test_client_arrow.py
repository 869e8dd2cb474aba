"""The Arrow function of the Python client, and DuckDB and Parquet on top of it."""

import importlib
import sys
from pathlib import Path
from types import ModuleType, SimpleNamespace

import pytest

from api import Api
from cluster import address, eventually
from installing import examples, libraries
from pretender import Pretender, reply
from quell_client import QuellError
from rules import deploy_country_rule, new_tenant
from sending import CountingProxy
from subscriber import run

pytestmark = pytest.mark.integration

NEWS = {"stream": "marketing", "topic": "news"}
_, DUCKDB, PARQUET, POLARS, _ = examples("spark.md")


@pytest.fixture(scope="module")
def modules():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "path", [str(libraries()), *sys.path])
        names = {"pa": "pyarrow", "parquet": "pyarrow.parquet", "dataset": "pyarrow.dataset",
                 "arrow": "quell_client.arrow"}
        yield SimpleNamespace(**{key: importlib.import_module(name) for key, name in names.items()})


@pytest.fixture(name="pa")
def _pa(modules):
    return modules.pa


@pytest.fixture(name="arrow")
def _arrow(modules, cluster, monkeypatch):
    monkeypatch.setenv("QUELL_NODES", cluster.node.http)
    monkeypatch.setenv("QUELL_KEY", cluster.api_key)
    return modules.arrow


@pytest.fixture(scope="module")
def gone(node):
    reader = address()
    Api(node).suppress(reader)
    return reader


def compact(code_of):
    """A mock node that answers each line with a code."""
    return Pretender(lambda asked: reply(
        bytes(map(code_of, asked.body.splitlines())),
        head="Content-Type: application/octet-stream\r\n"))


def test_each_row_gets_the_answer_for_its_own_address(pa, arrow, gone):
    """No value may shift the rows after it, whatever the column's type and offset."""
    ann = address()
    rows = [(None, "invalid"), (f"{ann}\n{ann}", "invalid"), (gone, "unsubscribe"), (ann, None),
            (f"Gone <{gone}>", "unsubscribe"), (f"Ann <{ann}>", None), (f" {ann}\r\n", None),
            (f"{gone}, A <{ann}>", "invalid"), ("x" * (5 << 20), "invalid"),
            ("zoë@bücher.example", None), (gone.upper(), "unsubscribe"), ("", "invalid"),
            (f"{ann} (Ann)", None)]
    for chosen in (rows, [rows[2], rows[3], rows[0]], rows[1:4], rows[8:], rows[-2:-1],
                   rows[-1:]):
        plain = pa.array(["skipped", *(value for value, _ in chosen)])
        for column in (plain, plain.cast(pa.large_string()), plain.cast(pa.string_view()),
                       plain.dictionary_encode()):
            found = arrow.with_decisions(pa.record_batch({"Email": column})[1:], "email", **NEWS)
            assert found["quell_reason"].to_pylist() == [reason for _, reason in chosen]
            assert found["quell_decision"].to_pylist() == [
                "deny" if reason else "allow" for _, reason in chosen]


def test_columns_are_kept_and_batches_are_full(pa, arrow, node, gone):
    emails = [gone if n % 10 == 0 else f"row{n}@example.org" for n in range(10_001)]
    table = pa.table({"id": range(10_001), "email": emails, "tags": [["a"]] * 10_001})
    with CountingProxy(node) as proxy:
        kept = arrow.allowed(table, "email", **NEWS, nodes=[proxy.url])
    assert kept.schema == table.schema and proxy.paths == ["/v1/check"] * 2
    assert kept["id"].to_pylist() == [n for n in range(10_001) if n % 10]
    assert arrow.allowed(table[:0], "email", **NEWS).schema == table.schema
    assert arrow.allowed(table[:20].to_reader(), "email", **NEWS).read_all().num_rows == 18


def test_mistakes_are_errors(pa, arrow):
    table = pa.table({"id": [1], "email": [address()]})
    with pytest.raises(QuellError, match="Unknown topic"):
        arrow.with_decisions(table, "email", stream="marketing", topic="nwes")
    with pytest.raises(TypeError, match="strings"):
        arrow.allowed(table, "id", **NEWS)
    with pytest.raises(ValueError, match="mail"):
        arrow.allowed(table, "mail", **NEWS)
    with pytest.raises(ValueError, match="quell_decision"):
        arrow.with_decisions(arrow.with_decisions(table, "email", **NEWS), "email", **NEWS)


def test_undecided_rows_fail_or_are_marked(pa, arrow):
    table = pa.table({"email": ["1", "0", "4", "3", "200"]})
    with compact(int) as mock:
        options = {**NEWS, "nodes": [mock.url], "wait": 0}
        assert arrow.with_decisions(table, "email", **options)["quell_decision"].to_pylist() == [
            "allow", "unknown", "later", "deny", "deny"]
        with pytest.raises(QuellError, match="cannot decide about 1 rows"):
            arrow.allowed(table, "email", **options, drop_later=True)
        decided = table.take([0, 2, 3, 4])
        with pytest.raises(QuellError, match="postponed 1 rows"):
            arrow.allowed(decided, "email", **options)
        assert arrow.allowed(decided, "email", **options, drop_later=True).num_rows == 1


def test_only_unknown_rows_go_to_the_next_node(pa, arrow):
    with compact(int) as cut_off, compact(lambda line: 1 if line == b"0" else 12) as well:
        found = arrow.with_decisions(pa.table({"email": ["11", "00", "11", "0"]}), "email", **NEWS,
                                     nodes=[cut_off.url, well.url])
    assert found["quell_reason"].to_pylist() == ["unsubscribe", "complaint", "unsubscribe", None]
    assert well.asked[0].body == b"00\n0\n"


@pytest.mark.parametrize("answer, cause", [
    (reply(b"\1\1", head="Content-Type: application/json\r\n"), "another media type"),
    (reply(b"\1", head="Content-Type: application/octet-stream\r\n"), "1 answers to 2")])
def test_an_answer_that_does_not_fit_allows_no_row(pa, arrow, answer, cause):
    with Pretender(lambda _: answer) as mock, pytest.raises(QuellError, match=cause):
        arrow.allowed(pa.table({"email": ["a", "b"]}), "email", **NEWS, nodes=[mock.url], wait=0)


@pytest.fixture
def files(modules, gone, tmp_path):
    """The variables of the manual's examples: a partitioned source, and a destination."""
    emails = [gone if n % 10 == 0 else None if n == 1 else f"row{n}@example.org"
              for n in range(5_000)]
    table = modules.pa.table({"id": range(5_000), "email": emails, "half": [0, 1] * 2_500})
    modules.parquet.write_to_dataset(table, tmp_path / "source", partition_cols=["half"])
    (tmp_path / "out").mkdir()
    return {"source": tmp_path / "source", "destination": tmp_path / "out" / "allowed.parquet"}


ALLOWED_IDS = [n for n in range(2, 5_000) if n % 10]


def test_parquet(modules, arrow, files):
    with compact(lambda line: 0 if line == b"row4999@example.org" else 1) as mock:
        with pytest.raises(QuellError, match="cannot decide"):
            arrow.filter_parquet(*files.values(), "email", **NEWS, nodes=[mock.url], wait=0)
    assert not list(files["destination"].parent.iterdir())
    exec(PARQUET, files)
    assert files["counts"] == {"allow": 4_499, "unsubscribe": 500, "invalid": 1}
    written = modules.parquet.read_table(files["destination"])
    assert written.column_names == ["id", "email", "half"]
    assert sorted(written["id"].to_pylist()) == ALLOWED_IDS


def test_duckdb(arrow, files, gone):
    files["source"] = f"{files['source']}/*/*.parquet"
    exec(DUCKDB, files)
    assert sorted(row[0] for row in files["audience"].fetchall()) == ALLOWED_IDS
    connection = files["connection"]
    assert connection.execute("SELECT quell_decision(?), quell_allowed(NULL)", [gone]
                              ).fetchall() == [("deny", False)]
    with compact(lambda _: 0) as mock:
        files["register"](connection, prefix="cut", **NEWS, nodes=[mock.url], wait=0)
        with pytest.raises(files["duckdb"].Error, match="cannot decide"):
            connection.read_parquet(files["source"]).filter("cut_allowed(email)").fetchall()


@pytest.mark.parametrize("kind", ["String", "Categorical", "Binary"])
def test_polars(arrow: ModuleType, gone: str, kind: str) -> None:
    """Polars stores strings as views, also inside other types."""
    import polars
    texts = ["a", "longer than twelve bytes", None]
    frame = polars.DataFrame({
        "email": polars.Series([gone, address(), None]).cast(getattr(polars, kind)), "name": texts,
        "orders": [[{"item": text}] for text in texts],
        "pair": polars.Series([[text] * 2 for text in texts], dtype=polars.Array(polars.String, 2)),
        "plan": polars.Series(texts, dtype=polars.Enum(texts[:2]))})
    names = {"frame": frame}
    exec(POLARS, names)
    assert names["audience"].schema == frame.schema
    assert names["audience"].rows() == [frame.row(1)]
    marked = polars.DataFrame(arrow.with_decisions(frame, "email", **NEWS))
    assert marked["quell_reason"].to_list() == ["unsubscribe", None, "invalid"]


def test_parquet_files_that_differ(
        modules: SimpleNamespace, arrow: ModuleType, tmp_path: Path) -> None:
    """Later files have more columns or wider types, and partition values look like numbers."""
    source, out, ann = tmp_path / "run=1" / "source", tmp_path / "out.parquet", address()

    def write(folder: str, **row: object) -> None:
        (source / folder).mkdir(parents=True, exist_ok=True)
        modules.parquet.write_table(modules.pa.Table.from_pylist([row]), source / folder / "part")
    write("year=2026/zip=01234", email=ann, year=2026, name=None)
    write("year=2026/zip=1234", name="Ann", email=ann, year=2026, coupon="A1")
    write("year=2026/zip=__HIVE_DEFAULT_PARTITION__", email=ann, year=2026)
    assert arrow.filter_parquet(source, out, "email", **NEWS) == {"allow": 3}
    assert modules.parquet.read_table(out).to_pydict() == {
        "email": [ann] * 3, "year": [2026] * 3, "name": [None, "Ann", None],
        "coupon": [None, "A1", None], "zip": ["01234", "1234", None]}
    with pytest.raises(ValueError, match="part has no column `coupon`"):
        arrow.filter_parquet(source, out, "email", attribute_columns=["coupon"], **NEWS)
    for row, cause in (({"Email": ann}, "zip=9/part has no column `email`"),
                       ({"email": ann, "coupon": 7}, "conflicting columns.*coupon")):
        write("year=2026/zip=9", year=2026, **row)
        with pytest.raises(ValueError, match=cause):
            arrow.filter_parquet(source, out, "email", **NEWS)


def test_a_column_without_addresses_is_an_error(
        modules: SimpleNamespace, arrow: ModuleType, gone: str, tmp_path: Path) -> None:
    """One valid address in the last batch is enough, even if it is suppressed."""
    import duckdb

    from quell_client.duckdb import register
    names = modules.pa.table({"email": [None, *(f"Reader {n}" for n in range(100))]})
    modules.parquet.write_table(names, tmp_path / "in")
    connection = duckdb.connect()
    register(connection, **NEWS)
    for call in (
            lambda: arrow.allowed(names, "email", **NEWS),
            lambda: arrow.allowed(names.to_batches()[0][:1], "email", **NEWS),
            lambda: arrow.allowed(connection.sql("SELECT 'Ann' email"), "email", **NEWS).read_all(),
            lambda: arrow.filter_parquet(tmp_path / "in", tmp_path / "out", "email", **NEWS),
            lambda: connection.from_arrow(names).filter("quell_allowed(email)").fetchall()):
        with pytest.raises((ValueError, duckdb.Error), match="no valid email address"):
            call()
    assert [file.name for file in tmp_path.iterdir()] == ["in"]
    late = modules.pa.concat_tables([names, modules.pa.table({"email": [gone]})])
    assert arrow.allowed(late, "email", **NEWS).num_rows == 0


def test_attributes_come_from_columns(modules, fresh, tmp_path):
    """Each row has its own attributes and its own explanation, in Arrow, Parquet and DuckDB."""
    import duckdb

    from quell_client.duckdb import register
    pa, arrow, one = modules.pa, modules.arrow, fresh()
    tenant, key = new_tenant(one)
    law, gone = deploy_country_rule(one, tmp_path, "--tenant", tenant), address()
    Api(one.node, key).suppress(gone)
    asked = {**NEWS, "nodes": [one.node.http], "key": key}
    options = {**asked, "attribute_columns": {"country": "Land", "age": "age"}}
    rows = [((address(), "FR", 30), ("allow", None, None, None)),
            ((f"Uwe <{address()}>", "DE", None), ("deny", None, law, "no_consent")),
            ((address(), "FR", 7), ("deny", None, law, "too_young")),
            ((address(), None, 30), ("later", None, law, "missing_attribute:country")),
            ((gone, "DE", 30), ("deny", "unsubscribe", None, None)),
            ((None, "FR", 30), ("deny", "invalid", None, None))] * 1_700
    table = pa.table(list(zip(*(cells for cells, _ in rows))), names=["email", "land", "age"])
    expected = [result for _, result in rows]
    encoded = table.set_column(1, "land", table["land"].cast(pa.string_view()).dictionary_encode())
    found = arrow.with_decisions(encoded, "email", explain=True, **options)
    assert found.column_names[5:] == ["quell_rule", "quell_rule_reason"]
    assert [tuple(row.values())[3:] for row in found.to_pylist()] == expected
    few = table.slice(0, 12)
    assert arrow.with_decisions(few, "email", **options).column_names[3:] == [
        "quell_decision", "quell_reason"]
    shared = arrow.with_decisions(few, "email", explain=True, attributes={"country": "DE"}, **asked)
    assert shared["quell_rule_reason"].to_pylist()[:4] == ["no_consent"] * 4
    for given in (options, asked):
        with pytest.raises(QuellError, match=f"rule {law}: missing_attribute:country"):
            arrow.allowed(few, "email", **given)
    for more, error, cause in (
            ({"attribute_columns": ["contry"]}, ValueError, "0 columns are named `contry`"),
            ({"attribute_columns": "land"}, TypeError, "put it into a list"),
            ({"attribute_columns": {"Land": "land"}}, QuellError, "a-z"),
            ({"attributes": {"country": "DE"}}, ValueError, "in both"),
            ({"key": one.api_key[:-4] + "AAAA"}, QuellError, "401")):
        with pytest.raises(error, match=cause):
            arrow.with_decisions(few, "email", **{**options, **more})
    modules.parquet.write_table(few, tmp_path / "in")
    assert arrow.filter_parquet(
        tmp_path / "in", tmp_path / "out", "email", explain=True, drop_later=True, **options) == {
            "allow": 2, "unsubscribe": 2, "invalid": 2, f"rule {law}: no_consent": 2,
            f"rule {law}: too_young": 2, f"rule {law}: missing_attribute:country": 2}
    connection = duckdb.connect()
    register(connection, explain=True, drop_later=True, **options)
    cells = "email, land, age::VARCHAR"
    found = connection.from_arrow(few).select(
        f"quell_explain({cells}), quell_allowed({cells}), quell_decision({cells})").fetchall()
    assert [(tuple(why.values()), *rest) for why, *rest in found] == [
        (result, result[0] == "allow", result[0]) for result in expected[:12]]


@pytest.mark.parametrize("explain", [False, True])
def test_a_cap_is_spent_only_on_request(pa, arrow, fresh, explain):
    one, probe = fresh(), address()
    run(one, "fn", "deploy", "--shipped", "cap")
    eventually(lambda: Api(one.node).check(probe).get("rule_reason") == "frequency_cap", "the cap")
    eventually(lambda: Api(one.node).decision(address()) == "allow", "the end of the cap's start")
    table = pa.table({"email": [address()]})

    def allowed(**options):
        return len(arrow.allowed(table, "email", **NEWS, nodes=[one.node.http], key=one.api_key,
                                 explain=explain, drop_later=True, **options))
    with pytest.raises(QuellError, match="preview=False"):
        allowed()
    assert [allowed(preview=True), allowed(message="mon")] == [1, 1]
    assert [allowed(preview=False) for _ in range(3)] == [1, 1, 0]
