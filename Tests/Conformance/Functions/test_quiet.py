"""A check function that says "not before": every listener passes the time on, and nobody sends."""

import datetime
import functools
import json
import zoneinfo

import pytest
import redis

from api import Api
from cluster import Cluster, address, call, quell, split
from fn import deploy, edit, runs, shipped

# The zone is quiet all day; transactional mail goes on.
ENTRY = """
    private let quiet = QuietHours(from: 0, to: 24 * 60, in: Zone("ZONE"))

    /// Decides"""
RULE = """Door.permit(kind, length) { item, now in
            if item.streamClass == .transactional { return .allow }
            return quiet.end(at: now).map { .notBefore($0) } ?? .allow
        }"""


@functools.cache
def zone():
    """A time zone in which the day does not end while this file runs."""
    zones = map(zoneinfo.ZoneInfo, ("Europe/Berlin", "America/New_York"))
    return next(one for one in zones if datetime.datetime.now(one).hour < 23)


@pytest.fixture(scope="module")
def quiet(tmp_path_factory):
    """A node whose check keeps quiet hours."""
    folder = tmp_path_factory.mktemp("quiet")
    made = shipped("check", folder)
    edit(made, "Sources/Entry.swift", "\n    /// Decides", ENTRY.replace("ZONE", zone().key))
    edit(made, "Sources/Entry.swift",
         "Door.decide(kind, length) { item, now in Check.decide(item, nowMillis: now) }", RULE)
    edit(made, "function.yaml", "artifact_bytes: 8192", "artifact_bytes: 16384")
    with Cluster(folder / "dev", "--worker-threads", "1") as cluster:
        done = quell("stream", "add", "bills", "--class", "transactional", "--no-essential",
                     "--cluster", cluster.file)
        assert done.returncode == 0, done.stderr
        runs(cluster.node, "check", deploy(cluster, made)["digest"])
        yield cluster


def midnight():
    """The next one in the zone, as the API writes it; and in seconds."""
    now = datetime.datetime.now(zone())
    end = now.replace(hour=0, minute=0, second=0, microsecond=0) + datetime.timedelta(days=1)
    seconds = int(end.timestamp())
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC).strftime(
        "%Y-%m-%dT%H:%M:%S.000Z"), seconds


def test_http_says_when(quiet):
    """Beside the deny, for one address and in a batch; nothing where a mark denies."""
    stopped, reader, api = address(), address(), Api(quiet.node)
    assert api.suppress(stopped)["durability"] == "quorum"
    results = api.check_many([reader, stopped, "no address"])
    assert results[0] == {"address": reader, "decision": "deny", "reason": None, "since": None,
                          "not_before": midnight()[0], "rule": "check", "rule_reason": None}
    assert results[1]["reason"] and "not_before" not in results[1]
    assert "not_before" not in results[2]
    many = api.check_many([address() for _ in range(3_000)])
    assert {result.get("not_before") for result in many} == {midnight()[0]}


def test_prepare_and_the_compact_check_defer(quiet):
    """A deferred message gets no link, and a byte of its own."""
    [result] = Api(quiet.node).prepare([address()])
    assert result["decision"] == "deny" and "not_before" in result
    assert Api(quiet.node).compact([address(), "nobody"]) == [4, 2]


def test_resp_says_when(quiet):
    """`after:` is 0 for what may be sent, else the time; nil as ever where nobody may send."""
    host, port = split(quiet.node.resp)
    client = redis.Redis(host, port, password=quiet.api_key, decode_responses=True)
    reader, stopped = address(), address()
    assert client.sadd("marketing:news", stopped) == 1
    seconds = str(midnight()[1])
    assert client.get(f"allow:marketing:news:{reader}") is None
    assert client.sismember("marketing:news", reader) == 1
    assert client.get(f"after:marketing:news:{reader}") == seconds
    assert client.mget([f"after:marketing:news:{stopped}", f"after:bills:*:{reader}",
                        f"after:marketing:news:{reader}"]) == [None, "0", seconds]
    with pytest.raises(redis.ResponseError, match="REFUSED"):
        client.mget([f"after:marketing:news:{reader}", f"allow:marketing:news:{reader}"])


def test_the_command_line_says_when(quiet):
    """Exit code 1 and the time; with --json as the node says it."""
    reader = address()
    words = ("check", reader, "--stream", "marketing", "--cluster", quiet.file)
    done = quell(*words)
    assert (done.returncode, done.stdout) == (
        1, f"deny\t{reader}\tnot before {midnight()[0]}\n"), done.stderr
    assert json.loads(quell(*words, "--json").stdout)["results"][0]["not_before"] == midnight()[0]
    assert call(quiet.node.http, "GET", "/livez").status == 200
