"""Docs/sending/change-feed.md, "External IDs": a sender's ID comes back with each change."""

import json

import pytest
import redis

from api import Api, one_click, problem
from cluster import DEADLINE, Cluster, address, eventually, quell, split
from feeds import changes, feed


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three nodes that tests of this module may end."""
    with Cluster(tmp_path_factory.mktemp("refs") / "dev", "--worker-threads", "2", nodes=3) as made:
        yield made


def names(cluster, node, cursor, people):
    """The `ref` of each line behind a cursor, by person; waits for those of these addresses."""
    wanted = set(Api(node).ok("POST", "/v1/people", {"addresses": people})["people"])
    found = {}

    def enough():
        nonlocal cursor
        marks, cursor = changes(node, cluster.api_key, cursor, wait="1s")
        found.update({mark["person"]: mark["ref"] for mark in marks})
        return wanted <= found.keys()

    eventually(enough, f"{len(people)} people")
    return found


def person(api, who):
    """How a line names an address."""
    return api.ok("POST", "/v1/people", {"addresses": [who]})["people"][0]


def test_a_link_says_whom_it_is_about(three):
    """Sealed in it, told with the click on every node, and by `show`; the link tells nothing."""
    api, other = Api(three.nodes[0]), Api(three.nodes[1])
    people = [address("linked") for _ in range(3)]
    links = api.ok("POST", "/v1/links", {
        "stream": "marketing", "topic": "news", "addresses": people,
        "refs": ["customer 4711", None, "ü" * 32]})["links"]
    assert [len(link["token"]) for link in links] == [176, 88, 176]
    assert len(links[0]["headers"]["List-Unsubscribe"]) < 870
    cursors = {node: changes(node, three.api_key, "$")[1] for node in three.nodes}
    for link in links:
        assert one_click(three.nodes[1], link["token"] + "%3E").status == 200
    for node, cursor in cursors.items():
        found = names(three, node, cursor, people)
        assert [found[person(api, who)] for who in people] == ["customer 4711", None, "ü" * 32]
    [mark] = eventually(lambda: "ref" in other.marks(people[0])[0] and other.marks(people[0]),
                        "the state has it")
    assert mark["ref"] == "customer 4711"
    assert "ref" not in other.marks(people[1])[0]


def test_a_suppression_may_say_it_and_the_last_word_counts(three):
    """A later one without it keeps the name; a repetition by key is the same write."""
    node, who = three.nodes[0], address("named")
    api = Api(node)
    _, cursor = changes(node, three.api_key, "$")
    body = {"address": who, "stream": "marketing", "ref": "A-1"}
    first, again = (
        api.ok("POST", "/v1/suppressions", body, headers={"Idempotency-Key": who})
        for _ in range(2))
    assert first["id"] == again["id"]
    assert names(three, node, cursor, [who]) == {person(api, who): "A-1"}
    api.ok("POST", "/v1/suppressions", {**body, "ref": "A-2"})
    api.ok("POST", "/v1/suppressions", {"address": who, "stream": "marketing"})
    eventually(lambda: api.marks(who)[0].get("ref") == "A-2", "the last word")
    for wrong in ("", "x" * 65, "a@example.org", "a\nb", 7):
        problem(api.send("POST", "/v1/suppressions", {**body, "ref": wrong}), 400)
        problem(api.send("POST", "/v1/links", {
            "stream": "marketing", "addresses": [who], "refs": [wrong]}), 400)
    problem(api.send("POST", "/v1/links", {
        "stream": "marketing", "addresses": [who], "refs": []}), 400)
    # A lifted mark still says whom it was about.
    _, cursor = feed(node, "$")
    [mark] = api.marks(who)
    assert api.consent(who, mark["ids"], topic="*").status == 200
    assert names(three, node, cursor, [who]) == {person(api, who): "A-2"}


def test_a_complaint_gets_the_id_of_an_earlier_opt_out(fresh):
    """Over HTTP, with or without `refs`, and over the Redis protocol."""
    one, who = fresh(), address()
    api = Api(one.node)
    api.ok("POST", "/v1/suppressions", {"address": who, "stream": "marketing", "ref": "C-1"})
    api.suppress(who, "*", "*", "complaint")
    expected = {"unsubscribe": "C-1", "complaint": "C-1"}

    def refs(entries):
        return {entry["reason"]: entry["ref"] for entry in entries}

    eventually(lambda: refs(changes(one.node, one.api_key, refs="recipient")[0]) == expected,
               "both records")
    assert refs(feed(one.node)[0]) == expected
    with redis.Redis(*split(one.node.resp), password=one.api_key, decode_responses=True,
                     socket_timeout=DEADLINE) as client:
        assert refs(entry for _, entry in client.xrange("changes")) == expected


def test_a_list_may_say_it(three, tmp_path):
    """In the column that is named, whatever its form; an export takes it with it, and back."""
    api, people = Api(three.nodes[0]), [address("listed") for _ in range(1_500)]
    file = tmp_path / "people.csv"
    rows = [f"{who};K{n};2024-01-02" for n, who in enumerate(people)]
    rows[7] = f"{people[7]};{people[7]};2024-01-02"
    file.write_text("\n".join(["E-Mail;Kundennummer;Datum", *rows]) + "\n")
    _, cursor = changes(three.nodes[1], three.api_key, "$")
    flags = ("--cluster", three.file, "--stream", "marketing", "--ref-column")
    done = quell("import", file, *flags, "kundennummer")
    assert done.returncode == 0 and f"{file}:9: 1 row suppressed" in done.stderr, done
    found = names(three, three.nodes[1], cursor, people)
    digests = api.ok("POST", "/v1/people", {"addresses": people})["people"]
    assert [found[digest] for digest in digests] == [
        None if n == 7 else f"K{n}" for n in range(len(people))]
    assert quell("import", file, *flags, "nothing").returncode == 65
    told = api.send("POST", "/v1/import?stream=marketing&ref=id", json.dumps(
        [{"email": people[7], "id": 7, "ref": "theirs"}]))
    assert told.status == 200, told
    rows = eventually(lambda: exported(api, digests[7]).get("ref") == "7" and {
        digest: exported(api, digest) for digest in digests[6:8]}, "the export has it")
    assert rows[digests[6]]["ref"] == "K6"
    row = {**rows[digests[6]], "ref": "K6 again"}
    assert api.ok("POST", "/v1/import", json.dumps(row) + "\n")["already"] == 1
    eventually(lambda: api.marks(people[6])[0]["ref"] == "K6 again", "taken back")


def exported(api, digest):
    """One person's row of the export."""
    rows = map(json.loads, api.send("GET", "/v1/export").text.splitlines())
    return next(row for row in rows if row["recipient"] == digest)


def test_a_node_that_was_away_has_it(three):
    """Also what it fetched afterwards, and after its next start."""
    node, away = three.nodes[0], three.nodes[2]
    api = Api(node)
    _, cursor = changes(node, three.api_key, "$")
    away.stop()
    people = [address("missed") for _ in range(40)]
    for n, who in enumerate(people):
        api.ok("POST", "/v1/suppressions", {"address": who, "stream": "marketing", "ref": f"M{n}"})
    away.run()
    three.settle()
    digests = api.ok("POST", "/v1/people", {"addresses": people})["people"]
    expected = {digest: f"M{n}" for n, digest in enumerate(digests)}
    assert names(three, away, cursor, people).items() >= expected.items()
    away.stop()
    away.run()
    state, cursor = {}, "0"
    while True:
        marks, cursor = changes(away, three.api_key, cursor)
        state.update({mark["person"]: mark["ref"] for mark in marks})
        if not marks:
            break
    assert state.items() >= expected.items()
