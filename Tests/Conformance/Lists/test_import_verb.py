"""`quell import`: what it says before it sends, and going on where an earlier run was cut off."""

import json
import os
import shutil
import threading


import pytest

from api import Api
from cluster import address, eventually, quell
from interrupted import held_at, kill_import

NEWS = ("--stream", "marketing", "--topic", "news")


def test_dry_run(tmp_path):
    """--dry-run says what would be read from which column, sends nothing and needs no cluster."""
    file = tmp_path / "people.csv"
    file.write_text(
        "Name;E-Mail;Grund\nAnn;ann@people.example;Hard Bounce\nBo;bo@people.example;\nCy;cy;\n")
    done = quell("import", file, "--dry-run", cwd=tmp_path)
    assert done.returncode == 65 and f"{file}:4: " in done.stderr
    assert "`;`" in done.stdout and "address from column 2 `E-Mail`" in done.stdout
    assert "2 people would be suppressed" in done.stdout
    assert "1 with the reason hard_bounce" in done.stdout
    assert "ann@people.example" not in done.stdout + done.stderr
    answer = json.loads(quell("import", "-", "--dry-run", "--json", stdin=file.read_text()).stdout)
    assert (answer["rows"], answer["people"], answer["invalid"]) == (3, 2, 1)


def test_nobody_found_is_no_success(api, tmp_path):
    """Exit code 65 and what was read, when a list suppresses nobody."""
    file = tmp_path / "people.csv"
    flags = ("--cluster", api.node.cluster.file, "--stream", "marketing")
    for text in ("address\n", f"email,status\n{address()},subscribed\n"):
        file.write_text(text)
        done = quell("import", file, *flags)
        assert done.returncode == 65 and "no recipient" in done.stderr, (text, done)
    file.write_text(f"address\n{address()}\n")
    done = quell("import", file, "--cluster", api.node.cluster.file)
    assert done.returncode == 64 and "--stream" in done.stderr


def test_import_verb(fresh, tmp_path):
    """`import FILE`; bad rows by line; exit 65 some rows rejected; `--json`."""
    cluster = fresh()
    list_file = tmp_path / "people.csv"
    rows = [f"verb{n}@people.example" for n in range(25_000)]
    rows[12_345] = "broken"
    list_file.write_text("address\n" + "\n".join(rows) + "\n")
    flags = ("--cluster", str(cluster.file), "--stream", "marketing", "--topic", "news")
    done = quell("import", str(list_file), *flags, "--json")
    assert done.returncode == 65, done
    answer = json.loads(done.stdout)
    assert (answer["rows"], answer["accepted"], answer["invalid"]) == (25_000, 24_999, 1)
    assert f"{list_file}:12347: " in done.stderr
    assert not list(tmp_path.glob("*.quell-import"))
    again = quell("import", str(list_file), *flags)
    assert again.returncode == 65 and "24999 already" in again.stdout
    piped = quell(
        "import", "-", *flags, "--format", "ndjson", stdin='{"address":"pipe@people.example"}')
    assert piped.returncode == 0 and "1 newly suppressed" in piped.stdout
    assert quell("import", str(tmp_path / "missing.csv"), *flags).returncode == 65
    assert quell("import", str(list_file), "--stream", "nowhere",
                 "--cluster", str(cluster.file)).returncode == 64


def test_import_goes_on(fresh, tmp_path):
    """An import that is cut off goes on with the first row that was not acknowledged."""
    cluster = fresh()
    list_file = tmp_path / "long.csv"
    rows = 400_000
    with open(list_file, "w", encoding="ascii") as out:
        out.write("address\n")
        out.writelines(f"long{n}@people.example\n" for n in range(rows))
    journal = kill_import(cluster, list_file, f"long{rows - 1}@people.example", *NEWS)
    again = quell("import", str(list_file), "--cluster", str(cluster.file),
                  "--stream", "marketing", "--topic", "news", "--json")
    assert again.returncode == 0 and "resuming after row" in again.stderr, again
    answer = json.loads(again.stdout)
    assert answer["rows"] == rows and answer["accepted"] + answer["already"] == rows
    assert not journal.exists()


def cut_off(cluster, list_file, rows=400_000):
    """An import of a long list that was killed behind some rows; returns its journal."""
    if not list_file.exists():
        list_file.write_text("address\n" + "".join(f"cut{n}@people.example\n" for n in range(rows)))
    return kill_import(cluster, list_file, list_file.read_text().split()[-1], *NEWS)


@pytest.mark.slow
def test_import_goes_on_only_with_its_own_rows(fresh, tmp_path):
    """Another cluster, a changed list, other options, a journal that names no cluster: the first
    row is the first again, and one line says why."""
    first, second = fresh(), fresh(name="other")
    people = tmp_path / "people.csv"
    journal = cut_off(first, people, rows=60_000)
    kept = journal.read_text()

    def run(cluster, *more):
        flags = ("--stream", "marketing", "--topic", "news", *more)
        done = quell("import", people, "--cluster", cluster.file, "--json", *flags)
        assert done.returncode == 0, done
        return json.loads(done.stdout)["earlier_rows"], done.stderr

    assert run(first)[0] > 0
    journal.write_text(kept)
    begun, said = run(second)
    assert begun == 0 and "beginning at the first row" in said and "another cluster" in said
    readers = [f"cut{n}@people.example" for n in range(0, 60_000, 7)]
    assert {r["decision"] for r in Api(second.node).check_many(readers)} == {"deny"}
    journal.write_text(kept)
    assert run(first, "--reason", "manual")[0] == 0
    journal.write_text(kept)
    about = people.stat()
    people.write_text(people.read_text().replace("cut0@", "new0@"))
    os.utime(people, ns=(about.st_atime_ns, about.st_mtime_ns))
    begun, said = run(first)
    assert begun == 0 and "the list has changed" in said
    # As the release before wrote it.
    journal.write_text(json.dumps({
        "scope": ["demo", "marketing", "news", "import"], "bytes": about.st_size,
        "modified": int(about.st_mtime),
        "progress": {"already": 0, "rows": 30_000, "accepted": 30_000, "invalid": 0}}))
    begun, said = run(second)
    assert begun == 0 and "beginning at the first row" in said


def test_an_import_that_0_9_0_began_starts_again_and_says_so(cluster, tmp_path):
    """An undo needs the ID of the first run too."""
    people = tmp_path / "people.csv"
    cut_off(cluster, people, rows=60_000)
    for journal in tmp_path.glob("*.quell-import*"):
        record = json.loads(journal.read_text())
        assert record["options"][:2] == ["stream=marketing", "topic=news"]
        record["options"] = [
            "marketing", "news", "", "", "",
            "RowChoices(takesAll: false, conditions: [], ignoredColumns: [], isExclusive: false, "
            "isStrict: false, attributeColumns: [], streamColumn: nil, topicColumn: nil, "
            'reason: nil, isForAllMail: false, stream: Optional("marketing"), '
            "essentialStreams: [], skipsResubscribed: false, allowsErasure: false, "
            "takesDomainRules: false)", "false", "0.9.0", "47a15c22"]
        journal.write_text(json.dumps(record))
    done = quell("import", people, *NEWS, "--cluster", cluster.file, "--json")
    assert done.returncode == 0 and json.loads(done.stdout)["earlier_rows"] == 0, done
    assert f"a separate import, with the ID {record['id']}" in done.stderr


def test_import_into_a_cluster_that_was_put_back(fresh, tmp_path):
    """The same cluster from an older copy of its disk lacks what the journal says is done."""
    cluster = fresh()
    cluster.node.stop()
    shutil.copytree(cluster.node.data, tmp_path / "empty")
    cluster.node.run()
    people = tmp_path / "people.csv"
    cut_off(cluster, people, rows=60_000)
    cluster.node.stop()
    shutil.rmtree(cluster.node.data)
    shutil.copytree(tmp_path / "empty", cluster.node.data)
    cluster.node.run()
    done = quell("import", people, "--cluster", cluster.file, "--stream", "marketing",
                 "--topic", "news", "--json")
    assert done.returncode == 0 and "the cluster lacks" in done.stderr, done
    answer = json.loads(done.stdout)
    assert answer["earlier_rows"] == 0 and answer["accepted"] + answer["already"] == 60_000
    readers = [f"cut{n}@people.example" for n in range(60_000)]
    assert {r["decision"] for r in Api(cluster.node).check_many(readers)} == {"deny"}


def test_import_over_a_restart(fresh, tmp_path):
    """The node is killed under an import and comes back: the command waits, no row is lost."""
    cluster = fresh()
    list_file = tmp_path / "over.csv"
    rows = 200_000
    with open(list_file, "w", encoding="ascii") as out:
        out.write("address\n")
        out.writelines(f"over{n}@people.example\n" for n in range(rows))
    result = {}

    def run(relayed):
        result["done"] = quell(
            "import", str(list_file), "--cluster", str(relayed),
            "--stream", "marketing", "--topic", "news", "--json")

    with held_at(cluster, f"over{rows - 1}@people.example") as (relayed, release):
        thread = threading.Thread(target=run, args=(relayed,))
        thread.start()
        eventually((tmp_path / "over.csv.quell-import").exists, "a first piece")
        cluster.node.kill()
        release()
        cluster.node.run()
        thread.join()
    assert result["done"].returncode == 0, result["done"]
    cluster.node.wait_ready()
    readers = [f"over{n}@people.example" for n in range(0, rows, 11)]
    assert {r["decision"] for r in Api(cluster.node).check_many(readers)} == {"deny"}
