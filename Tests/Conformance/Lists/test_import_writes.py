"""An import's write is its own: an undo restores the answers from before, and audits stay right."""

import json

import pytest

from api import Api, Page, submit, visit
from cluster import Cluster, address, eventually, quell
from fn import deploy_shipped
from imports import decisions, moment, post, undo
from subscriber import put, run

STREAM = "stream=marketing&reason=unsubscribe"
NEWS = STREAM + "&topic=news"


@pytest.fixture(scope="module", name="own")
def _own(tmp_path_factory):
    """Other tests of the shared cluster expect no undo's fence."""
    with Cluster(tmp_path_factory.mktemp("writes") / "dev", "--worker-threads", "1",
                 caches=1) as made:
        yield made


def take_back(api, reader):
    eventually(lambda: api.send(
        "GET", f"/v1/preferences?stream=marketing&address={reader}").status == 200, "the import")
    assert put(api, reader, {"news": True}).status == 200


def topics(api, reader):
    return [api.decision(reader, topic=topic) for topic in ("news", "offers")]


def press(node, reader, tag=None):
    """Unsubscribes on the page; returns what presses its undo button."""
    token = Api(node).token(reader, tag=tag)
    page = submit(node, Page(visit(node, "GET", token).text).form(), f"/u/{token}")
    return lambda: submit(node, Page(page.text).form("undo"), f"/u/{token}")


@pytest.mark.parametrize("count", [1, 20], ids=["written", "skipped"])
def test_an_undo_ends_no_exception(fresh, count):
    one, people = fresh(), [address() for _ in range(count)]
    node, api = one.node, Api(one.node)
    first = post(node, people, STREAM)
    one.settle()
    second = post(node, people, STREAM)
    take_back(api, people[0])
    third = post(node, people, STREAM)
    assert undo(node, first) == (0, count) and topics(api, people[0]) == ["deny", "deny"]
    assert undo(node, third) == (0, count) and topics(api, people[0]) == ["allow", "deny"]
    assert undo(node, second) == (count, 0) and set(decisions(api, *people)) == {"allow"}


@pytest.mark.parametrize("through_cache", [False, True])
def test_an_undo_restores_the_exception_to_another_source(own, through_cache):
    api, reader = Api(own.node), address()
    api.suppress(reader, topic="*")
    [before] = api.marks(reader)
    take_back(api, reader)
    ids = [post(own.caches[0] if through_cache else own.node, [reader], STREAM) for _ in range(2)]
    shown = api.marks(reader)[0]
    assert (shown["source"], shown["since"]) == ("api", before["since"])
    history = api.ok("GET", f"/v1/history?address={reader}")["history"]
    assert [line["import"] for line in history if "import" in line] == ids
    assert {line["source"] for line in history if "import" in line} == {"import"}
    assert undo(own.node, ids[0]) == (0, 1) and topics(api, reader) == ["deny", "deny"]
    assert undo(own.node, ids[1]) == (0, 1) and topics(api, reader) == ["allow", "deny"]


def test_a_later_opt_out_outlasts_the_undo(own):
    api, reader = Api(own.node), address()
    api.suppress(reader, topic="*")
    take_back(api, reader)
    api.suppress(reader, topic="*")
    undo(own.node, post(own.node, [reader], STREAM))
    assert topics(api, reader) == ["deny", "deny"]


@pytest.mark.parametrize("import_first", [True, False])
def test_a_click_and_an_import_are_undone_in_either_order(own, import_first):
    api, reader = Api(own.node), address()
    button = press(own.node, reader)
    id = post(own.node, [reader], NEWS)
    first, last = [lambda: undo(own.node, id), button][::1 if import_first else -1]
    first()
    assert api.decision(reader) == "deny"
    last()
    assert api.decision(reader) == "allow"


def test_an_import_that_goes_on_after_its_undo_counts(own):
    api, reader = Api(own.node), address()
    button = press(own.node, reader)
    id = post(own.node, [reader], NEWS)
    undo(own.node, id)
    post(own.node, [reader], f"{NEWS}&id={id}")
    assert button().status == 200 and api.decision(reader) == "deny"


def test_an_undo_by_tag_sees_past_an_undone_import(fresh):
    """The second import wrote one row again, and skipped the others."""
    one, people = fresh(), [address() for _ in range(20)]
    node, api = one.node, Api(one.node)
    alone, rewritten = address(), address()
    first = post(node, [alone, rewritten, *people], NEWS)
    one.settle()
    post(node, people, NEWS)
    post(node, [rewritten], NEWS)
    for reader in (alone, rewritten, people[0]):
        press(node, reader, "scanned")
    undo(node, first)
    api.ok("POST", "/v1/undo",
           {"tag": "scanned", "from": "2020-01-01", "to": "2999-01-01", "apply": True})
    assert decisions(api, alone, rewritten, people[0]) == ["allow", "deny", "deny"]


def test_an_undo_of_bounces_sees_past_an_undone_import(fresh):
    one, people = fresh(), [f"{name}@example.org" for name in ("once", "twice", "manual")]
    node, api, query = one.node, Api(one.node), "stream=*&reason=hard_bounce"
    deploy_shipped(one, "webhook")
    bounce = {"event": "bounce", "type": "bounce", "status": "5.1.1", "reason": "550 user unknown"}
    assert api.send("POST", "/f/webhook", [bounce | {"email": to} for to in people]).status == 200
    api.suppress(people[2], stream="*", topic="*", reason="hard_bounce")
    first = post(node, people, query)
    post(node, [people[1]], query)
    order = {"reason": "hard_bounce", "domain": "example.org", "from": "2020-01-01",
             "to": "2999-01-01", "apply": True}
    assert api.ok("POST", "/v1/undo", order)["hard_bounces"] == 0
    undo(node, first)
    assert api.ok("POST", "/v1/undo", order)["hard_bounces"] == 1
    assert decisions(api, *people) == ["allow", "deny", "deny"]


def test_a_new_node_has_the_history_of_its_first_write(fresh):
    """An undo by tag keeps every record whose history may be incomplete."""
    one, reader = fresh(), address()
    post(one.node, [reader], NEWS)
    one.settle()
    told = Api(one.node).ok("GET", f"/v1/history?address={reader}")
    audit_log = quell("trail", "--json", "--cluster", one.file).stdout.splitlines()
    first_setting = json.loads(audit_log[0])
    assert told["whole_since"] <= first_setting["at"] <= told["history"][0]["at"]


def later():
    """A time that is after everything so far, and before everything that follows."""
    first = moment()[:23]
    middle = eventually(lambda: (now := moment()[:23]) > first and now, "the next millisecond")
    eventually(lambda: moment()[:23] > middle, "the next millisecond")
    return middle + "Z"


def test_the_audit_agrees_after_imports_and_undos(own):
    api, reader, dated = Api(own.node), address(), address()
    rows = ["address,unsubscribed_at", f"{reader},", f"{dated},2020-02-03"]
    ids, log = [], []
    eventually(lambda: api.ok("GET", f"/v1/history?address={reader}")["whole_since"],
               "the history has begun")

    def load():
        ids.append(post(own.node, rows, STREAM + "&all=true&skip_resubscribed=false"))

    def consent():
        take_back(api, reader)
        assert api.consent(dated, api.ids(dated, "*"), topic="*").status == 200

    for change in (load, consent, load, consent, load, lambda: undo(own.node, ids[0]),
                   lambda: undo(own.node, ids[2]), load):
        change()
        sent = later()
        log += [(one, sent, api.decision(one)) for one in (reader, dated)]
        done = quell("audit", "--sent", "-", "--json", "--stream", "marketing", "--topic", "news",
                     "--grace", "0s", "--cluster", own.file,
                     stdin="address,sent\n" + "".join(f"{one},{at}\n" for one, at, _ in log))
        *found, summary = map(json.loads, done.stdout.splitlines())
        denied = {line for line, row in enumerate(log, 2) if row[2] == "deny"}
        lines = {row["line"] for row in found}
        assert lines <= denied and len(lines) + summary["unjudged"] >= len(denied), log
        # If a checkpoint falls into an undo, the history lacks the time of a removal.
        assert not summary["unjudged"] or len(log) > 10, done.stderr
    assert "2020-02-03" in run(own, "show", dated).stdout
