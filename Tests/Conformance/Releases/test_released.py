"""Directories that released versions wrote open whole: what was there then is there now.

Tests/Released/README.md describes the samples.
"""

import pytest

from api import Api, call, visit
from clock import clock_at
from cluster import eventually
from samples import KILLED, SAMPLE_DAY, accept, exported, once_per_format, running, unpack

# The time and method of each sample's consents, by commit. Release 0.1.0 stored no time.
CONSENTS = {
    "7c32178": [(None, "double-opt-in")],
    "e8ccb23": [("2026-12-26T18:43:28.439Z", "double-opt-in")],
    "219feb6": [("2026-12-28T09:30:42.885Z", "double-opt-in"),
                ("2026-12-28T09:31:16.278Z", "settings page")],
    "3de15da": [("2026-12-31T04:49:01.170Z", "double-opt-in"),
                ("2026-12-31T04:49:08.323Z", "settings page")],
    "538252a": [("2027-01-01T10:44:08.475Z", "double-opt-in"),
                ("2027-01-01T10:44:30.757Z", "settings page")],
    "656a973": [("2027-01-02T10:04:53.027Z", "double-opt-in"),
                ("2027-01-02T10:05:06.329Z", "settings page")],
    "1e75f19": [("2027-01-03T06:34:36.381Z", "double-opt-in"),
                ("2027-01-03T06:36:42.980Z", "settings page")],
    "4fac0d12": [("2027-01-04T13:16:21.104Z", "double-opt-in"),
                 ("2027-01-04T13:16:45.409Z", "settings page")],
    "47a15c22": [("2027-01-05T11:54:11.472Z", "double-opt-in"),
                 ("2027-01-05T11:54:31.177Z", "settings page")],
}
# The records of tenants that the sample's export does not cover, as that release counted them.
OTHER_RECORDS = {"3de15da": 3, "538252a": 3, "656a973": 3, "1e75f19": 4, "4fac0d12": 4,
                 "47a15c22": 4}


def consents(api, told):
    """Every consent of the people whom the sample names."""
    people = {person for asked in told["checks"] for person in asked["decisions"]}
    return [
        consent for person in people for mark in api.marks(person)
        for consent in mark.get("consents", ())]


@pytest.mark.parametrize("name", once_per_format(1))
def test_what_a_release_wrote_is_there(name, tmp_path):
    """Settings, marks, links and functions. Copied directories count as put back, so nobody is
    allowed before `quell recover accept`; whoever was denied is."""
    told = unpack(name, tmp_path)
    told["commit"] = KILLED.get(name, told["commit"])
    with running(tmp_path, told, clock_at(SAMPLE_DAY, tmp_path)) as cluster:
        if name in KILLED:
            cluster.settle()
        for node in cluster.nodes:
            answers(node, told)
        assert len(cluster.digests()) == 1
        accept(cluster)
        for node in cluster.nodes:
            node.wait_ready()
            for asked in told["checks"]:
                people = asked["decisions"]
                found = Api(node).check_many(list(people), asked["stream"], asked["topic"])
                assert [now["decision"] for now in found] == list(people.values())
        cluster.finalize("--force")  # Keeps the release's own webhook.
        for node in cluster.nodes:
            answers(node, told)


def answers(node, told):
    """A node says what its release would have said."""
    log = node.log.read_text()
    # Releases up to 0.2.0 log "not believed" where later ones log "not trusted".
    assert "not believed" not in log and "not trusted" not in log, log
    assert "cannot be used" not in log, log
    others = OTHER_RECORDS.get(told["commit"], 0)
    assert node.status()["marks"]["count"] == len(told["marks"]) + others
    api = Api(node)
    for asked in told["checks"]:
        people = asked["decisions"]
        found = api.check_many(list(people), asked["stream"], asked["topic"])
        for (person, then), now in zip(people.items(), found):
            allowed = ("allow", "unknown") if then == "allow" else (then,)
            assert now["decision"] in allowed, (person, asked["stream"], asked["topic"], now)
    assert exported(api, told) == sorted(told["marks"])
    assert sorted(consents(api, told), key=lambda consent: consent["at"]) == [
        {"at": at, "evidence": {"method": method}} for at, method in CONSENTS[told["commit"]]]
    assert visit(node, "GET", told["link"].removeprefix("/u/")).status == 200
    function = told["function"]
    eventually(
        lambda: call(node.http, "GET", function["path"]).text == function["body"],
        "the deployed function answers")
