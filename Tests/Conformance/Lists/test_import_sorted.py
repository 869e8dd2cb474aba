"""A long list is sorted on its way, and nothing but the speed shows it."""

import collections
import json

import pytest

from api import Api
from cluster import address, quell
from interrupted import kill_import

NEWS = ("--stream", "marketing", "--topic", "news")


def mixed(rows):
    """A list with everything that travels in a way of its own."""
    lines = ["email,reason,unsubscribed_at,status"]
    for n in range(rows):
        if n >= rows - 2_000:  # A last piece with nothing but rows that wait.
            lines.append(f"p{n}@people.example,,{'some day' if n % 1_000 == 7 else ''},inactive")
            continue
        lines.append({
            1: f"p{n}@people.example,complaint,2024-03-0{n % 9 + 1}T10:00:00Z,inactive",
            2: f"o’p{n}@people.example,,,inactive",
            3: f"broken {n},,,inactive",
            4: f"p{n}@people.example,,,subscribed",
            5: f"p{n - 5}@people.example,,,inactive",
            6: f"p{n}@people..example,,,inactive",
        }.get(n % 1_000, f"p{n}@people.example,,,inactive"))
    return "\n".join(lines) + "\n"


def imported(cluster, file, *flags, env=None):
    """The counts, and the lines that were said."""
    done = quell("import", file, "--cluster", cluster.file, "--json", *flags, env=env)
    assert done.returncode in (0, 65), done
    counts = json.loads(done.stdout)
    del counts["millis"], counts["id"]
    counts["people"] = counts.pop("accepted") + counts.pop("already")
    return counts, sorted(done.stderr.splitlines())


@pytest.mark.parametrize("behind", ["0", "1000"])
def test_sorted_or_not_is_the_same(fresh, tmp_path, behind):
    """The same counts, rejected lines and marks; in one round, and in several."""
    cluster = fresh()
    file = tmp_path / "people.csv"
    file.write_text(mixed(32_000))
    offers = ("--stream", "marketing", "--topic", "offers")
    counts, said = imported(cluster, file, *NEWS, "--sort-behind", behind)
    assert (counts, said) == imported(cluster, file, *offers)
    assert counts["rows"] == 32_000 and counts["invalid"] == 60 and counts["skipped"] == 30
    assert counts["dates_left_out"] == 2
    marks = collections.defaultdict(set)
    for line in quell("export", "--cluster", cluster.file).stdout.splitlines():
        row = json.loads(line)
        marks[row["topic"]].add((row["recipient"], row["reason"]))
    assert marks["news"] == marks["offers"] and len(marks["news"]) > 31_000


def test_buckets(api):
    """The first byte of each digest; 00 for what is no address."""
    people = [address() for _ in range(600)]
    digests = api.ok("POST", "/v1/people", {"addresses": people})["people"]

    def order(lines):
        return api.send("POST", "/v1/import/order", "\n".join(lines), media_type="text/plain")
    assert order([*people, "nobody"]).json()["buckets"] == "".join(d[:2] for d in digests) + "00"
    assert order(["a@people.example"] * 10_001).status == 400
    assert api.decision(people[0]) == "allow"


@pytest.mark.slow
def test_goes_on_in_the_sorted_order(fresh, tmp_path):
    """Cut off, it has sent the first buckets; it goes on only where it sorts as it did."""
    cluster = fresh()
    api = Api(cluster.node)
    people = [f"cut{n}@people.example" for n in range(120_000)]
    file = tmp_path / "people.csv"
    # All in one line, so that no line number tells the rows apart.
    file.write_text(json.dumps([{"email": person} for person in people]))
    sorts = (*NEWS, "--sort-behind", "0")
    sample = people[::40]
    digests = api.ok("POST", "/v1/people", {"addresses": sample})["people"]
    journal = kill_import(cluster, file, max(zip(digests, sample))[1], *sorts)
    kept = journal.read_text()
    first = [person for person, digest in zip(sample, digests) if digest < "10"]
    assert {answer["decision"] for answer in api.check_many(first)} == {"deny"}

    counts, _ = imported(cluster, file, *sorts)
    assert counts["earlier_rows"] > 0 and counts["people"] == len(people)
    assert {answer["decision"] for answer in api.check_many(sample)} == {"deny"}
    journal.write_text(kept)
    counts, said = imported(cluster, file, *NEWS)
    assert counts["earlier_rows"] == 0 and any("in another order" in line for line in said)


def test_no_room_to_sort(api, tmp_path):
    """Without a folder for its file the list goes as it stands, and one line says so."""
    people = [address() for _ in range(50)]
    file = tmp_path / "people.csv"
    file.write_text("\n".join(people))
    counts, said = imported(
        api.node.cluster, file, *NEWS, "--sort-behind", "0", env={"TMPDIR": str(tmp_path / "no")})
    assert counts["people"] == 50 and len(said) == 1 and "TMPDIR" in said[0]
    assert {answer["decision"] for answer in api.check_many(people)} == {"deny"}
