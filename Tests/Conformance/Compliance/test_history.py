"""What happened to a person: every change, in order, whichever node saw it."""

import json

import pytest

from api import Api, one_click, problem
from cluster import Cluster, address, eventually, quell
from personal_data import history


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three voters."""
    with Cluster(tmp_path_factory.mktemp("history") / "dev", "--worker-threads", "1",
                 nodes=3) as made:
        yield made


def shown(cluster, reader, code=0):
    """`quell show --history --json`."""
    done = quell("show", reader, "--history", "--json", "--cluster", cluster.file)
    assert done.returncode == code, done
    return json.loads(done.stdout)


def test_every_change_stays(three):
    """Opted out, lifted with evidence, opted out again by a click: three lines on every node."""
    reader, api = address(), Api(three.node)
    api.suppress(reader)
    first = api.marks(reader)[0]
    assert api.consent(reader, api.ids(reader), method="phone").status == 200
    eventually(lambda: api.decision(reader) == "allow", "lifted")
    assert one_click(three.nodes[1], api.token(reader)).status == 200
    for node in three.nodes:
        told = Api(node)
        eventually(lambda told=told: len(history(told, reader)) == 3, f"all of it at {node.name}")
        out, lifted, again = history(told, reader)
        assert (out["event"], out["source"], out["stands"]) == ("suppressed", "api", False)
        assert out["at"] == first["since"] and out["lifted"] == lifted["at"]
        assert lifted["event"] == "lifted" and lifted["evidence"]["method"] == "phone"
        assert (again["source"], again["stands"]) == ("one-click", True) and "lifted" not in again
        assert {line["topic"] for line in (out, lifted, again)} == {"news"}


def test_a_change_is_there_with_its_answer(three):
    """No checkpoint is waited for; and the command says which nodes keep each line."""
    reader, api = address(), Api(three.node)
    for count in (2, 4):
        api.suppress(reader)
        assert api.consent(reader, api.ids(reader), method="phone").status == 200
        lines = history(api, reader)
        assert [line["event"] for line in lines] == ["suppressed", "lifted"] * (count // 2)
        assert lines[-2]["lifted"] == lines[-1]["at"] and lines[-1]["evidence"]["method"] == "phone"
    assert api.ok("GET", f"/v1/report?address={reader}") and history(api, reader) == lines
    eventually(lambda: [line["nodes"] for line in shown(three, reader)["history"]]
               == [["n1", "n2", "n3"]] * 4, "on every node")


def test_evidence_is_for_who_may_lift(three):
    """A key without the scope `consent` sees that somebody was lifted, and not how they agreed."""
    reader, api = address(), Api(three.node)
    api.suppress(reader)
    api.consent(reader, api.ids(reader))
    eventually(lambda: len(history(api, reader)) == 2, "both lines")
    poor = Api(three.node, three.add_key("suppress"))
    assert "evidence" not in history(poor, reader)[1]
    problem(Api(three.node, three.add_key("check")).send(
        "GET", f"/v1/history?address={reader}"), 403)


def test_command_joins_what_nodes_saw(three):
    """A node that was away has the sum; the others have its parts, and the command has all."""
    reader, api = address(), Api(three.node)
    away = three.nodes[2]
    away.stop()
    for _ in range(2):
        api.suppress(reader)
        assert api.consent(reader, api.ids(reader)).status == 200
        eventually(lambda: api.decision(reader) == "allow", "lifted")
    eventually(lambda: len(history(api, reader)) == 4, "four lines")
    told = shown(three, reader, code=2)
    assert len(told["history"]) == 4 and told["unreached"] == [away.http]
    away.run()
    eventually(lambda: Api(away).marks(reader), "the mark came")
    told = shown(three, reader)
    assert [line["event"] for line in told["history"]] == ["suppressed", "lifted"] * 2
    assert told["unreached"] == [] and told["whole_since"]
    text = quell("show", reader, "--history", "--cluster", three.file).stdout
    assert "by api\tlifted 2" in text and "The history is complete since" in text


def test_a_repeated_opt_out_keeps_its_start(three):
    """`since` is that of the first click on every node, until the recipient resubscribes."""
    reader, api = address(), Api(three.node)
    token = api.token(reader)
    assert one_click(three.node, token).status == 200
    since = eventually(lambda: api.check(reader)["since"], "the first click")
    for count in (2, 3):
        assert one_click(three.node, token).status == 200
        eventually(lambda count=count: len(history(api, reader)) == count, "the next click")
    assert history(api, reader)[-1]["at"] > since
    three.settle()
    [person] = api.ok("POST", "/v1/people", {"addresses": [reader]})["people"]
    for told in map(Api, three.nodes):
        [row] = [json.loads(line) for line in told.send("GET", "/v1/export").text.splitlines()
                 if person in line]
        assert told.check(reader)["since"] == told.marks(reader)[0]["since"] == since
        assert row["since"] == since
    assert api.consent(reader, api.ids(reader)).status == 200
    api.suppress(reader)
    assert api.check(reader)["since"] == history(api, reader)[-1]["at"]


def test_a_repeated_consent_lifts_nothing(three):
    """The command succeeds again, and does not claim a second removal."""
    reader, api = address(), Api(three.node)
    id = api.suppress(reader)["id"]
    first, again = (
        quell("consent", reader, "--stream", "marketing", "--topic", "news", "--method", "phone",
              f"--observed={id}", "--cluster", three.file) for _ in range(2))
    assert first.stdout.startswith("removed 1 "), first
    assert again.returncode == 0 and again.stdout.startswith("nothing to remove"), again
    assert api.consent(reader, [id]).json() == {
        "covered": 1, "already": 1, "left": [], "stopped_by": []}


def test_a_consent_dates_an_opt_out_that_a_repeat_has_replaced(three):
    """A checkpoint comes between the repeat and the consent; the next consent keeps that time."""
    reader, api = address(), Api(three.node)
    first, second = (api.suppress(reader)["id"] for _ in range(2))
    three.settle()
    assert api.consent(reader, [first]).status == 200
    replaced, repeat, consent = history(api, reader)
    assert replaced.get("lifted") == consent["at"] and not replaced["stands"]
    assert repeat["stands"] and "lifted" not in repeat
    three.settle()
    assert api.consent(reader, [second]).status == 200
    three.settle()
    for node in three.nodes:
        replaced, repeat, *consents = history(Api(node), reader)
        assert [replaced["lifted"], repeat["lifted"]] == [one["at"] for one in consents]
