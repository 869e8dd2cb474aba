"""`quell export --addresses`: the way out, as Docs/sending/import.md describes it."""

import csv
import io
import zipfile

import pytest

from api import Api
from cluster import Cluster
from subscriber import run

LIST = ("Name;E-Mail;Status\r\nAda;Ada@Example.com;subscribed\r\n"
        "Bob;bob@example.com;unsubscribed\r\n"
        "Cy;cy@example.com;subscribed\r\nDi;di@example.com;subscribed\r\n"
        "Ed;ed@blocked.example;subscribed\r\nFay;+fay@example.com;subscribed\r\n"
        "Ada again;Ada@Example.com;subscribed\r\n")
ROWS = [
    ("<+fay@example.com>", "marketing", "news", "unsubscribe", "'=1+1,\"x\""),
    ("Ada@Example.com", "*", "*", "complaint", ""),
    ("Ada@Example.com", "marketing", "news", "unsubscribe", ""),
    ("bob@example.com", "marketing", "news", "pause", ""),
    ("ed@blocked.example", "*", "*", "legal", "")]


@pytest.fixture(scope="module", name="leaving")
def _leaving(tmp_path_factory):
    """Cy has resubscribed, Di has never left, and two others are not in the list."""
    with Cluster(tmp_path_factory.mktemp("leaving") / "dev", "--worker-threads", "1") as made:
        api = Api(made.node)
        run(made, "tenant", "domain-rules", "demo", "on")
        run(made, "suppress", "--domain", "blocked.example", "--stream", "*", "--reason", "legal")
        for name in ("ada", "cy", "gone", "lost"):
            api.suppress(f"{name}@example.com")
        api.suppress("ada@example.com", reason="complaint")
        api.suppress("bob@example.com", reason="pause")
        api.ok("POST", "/v1/suppressions", {
            "address": "+fay@example.com", "stream": "marketing", "topic": "news",
            "ref": '=1+1,"x"'})
        assert api.consent("cy@example.com", api.ids("cy@example.com")).status == 200
        yield made


def rows(done):
    """The output, sorted, without its times."""
    return sorted((row["email"], row["stream"], row["topic"], row["reason"], row["ref"])
                  for row in csv.DictReader(io.StringIO(done.stdout)))


def test_active_suppressions_get_their_addresses(leaving, tmp_path):
    with zipfile.ZipFile(tmp_path / "crm.zip", "w") as archive:
        archive.writestr("crm.csv", LIST.encode("utf-16"))
    done = run(leaving, "export", "--addresses", tmp_path / "crm.zip")
    assert rows(done) == ROWS
    assert "3 of 5 suppressed recipients matched, 2 are not in" in done.stderr
    assert "crm.zip" in done.stderr and "also block blocked.example" in done.stderr
    for row in csv.DictReader(io.StringIO(done.stdout)):
        assert row["since"].endswith("Z") and bool(row["until"]) == (row["reason"] == "pause")


def test_a_cluster_with_another_hashing_key_imports_the_output(leaving, fresh):
    exported = run(leaving, "export", "--addresses", "-", stdin=LIST).stdout
    other = fresh()
    run(other, "import", "-", "--stream", "marketing", stdin=exported)
    people = [line.split(";")[1] for line in LIST.splitlines()[1:]]
    assert [(result["decision"], result["reason"]) for result in Api(other.node).check_many(
        people)] == [(result["decision"], result["reason"]) for result in Api(
            leaving.node).check_many(people)]


def test_a_list_of_several_batches(leaving):
    people = [f"r{n}@example.org" for n in range(10_001)] + ["lost@example.com"]
    done = run(leaving, "export", "--addresses", "-", stdin="\n".join(people))
    assert [row[0] for row in rows(done)] == ["lost@example.com"]


def test_a_doubtful_result_is_no_success(leaving, tmp_path):
    broken = run(leaving, "export", "--addresses", "-", code=65,
                 stdin="email\nlost@example.com\ngone.example.com\n")
    assert len(rows(broken)) == 1 and ":3:" in broken.stderr
    wrong = run(leaving, "export", "--addresses", "-", code=65, stdin="di@example.com\n")
    assert "check that this is the right list" in wrong.stderr
    assert not run(leaving, "export", "--addresses", "-", code=64).stdout
    assert not run(leaving, "export", "--addresses", tmp_path / "missing.csv", code=78).stdout
    run(leaving, "export", "--addresses", "-", "--json", code=64, stdin=LIST)
    run(leaving, "export", "--column", "email", code=64)


def test_a_second_reading_is_reported(leaving, tmp_path):
    """The row is true, but its address is not the one in the list."""
    listed = tmp_path / "dash.csv"
    listed.write_text("email\n-bob@example.com\n")
    done = run(leaving, "export", "--addresses", str(listed))
    assert "\nbob@example.com," in done.stdout and "1 row is for a second reading" in done.stderr
