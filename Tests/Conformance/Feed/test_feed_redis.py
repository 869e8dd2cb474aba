"""The feed of changes for Redis clients: redis-py as it comes."""

import subprocess
import time

import pytest
import redis

from api import Api
from cluster import BINARY, DEADLINE, address, split
from feeds import changes
from subscriber import put, run


@pytest.fixture
def cluster(fresh):
    """Not the shared node: these tests read all of a node's records, and one adds 500,000."""
    return fresh()


@pytest.fixture
def api(cluster):
    """An HTTP client of that node."""
    return Api(cluster.node)


@pytest.fixture
def reader(cluster):
    """A Redis client of that node."""
    host, port = split(cluster.node.resp)
    with redis.Redis(host=host, port=port, password=cluster.api_key, decode_responses=True,
                     socket_timeout=DEADLINE) as client:
        yield client


def entries(reply):
    """The entries of the one stream."""
    return reply[0][1] if reply else []


def test_a_blocked_reader_hears_at_once(reader, api):
    """And goes on behind the last id; without a change it gets nothing, in its time."""
    link = reader.connection_pool.get_connection("XREAD")
    # The node serves both commands in one turn, so PONG shows that XREAD has arrived.
    link.send_packed_command(link.pack_commands(
        [("PING",), ("XREAD", "BLOCK", 20_000, "STREAMS", "changes", "$")]))
    assert link.read_response() == "PONG"
    api.suppress(address())
    (place, fields), = entries(link.read_response())
    change = dict(zip(fields[::2], fields[1::2]))
    assert change["suppressed"] == "1" and change["stream"] == "marketing"
    assert len(change["person"]) == 32 and change["ref"] == change["until"] == ""
    began = time.monotonic()
    assert not entries(reader.xread({"changes": place}, block=300))
    assert time.monotonic() - began > 0.25


def test_ranges(reader, api):
    """From the start in pieces, each once; an entry itself, and what is behind it."""
    for _ in range(3):
        api.suppress(address())
    first = reader.xrange("changes", "-", "+", count=2)
    assert len(first) == 2
    rest = reader.xrange("changes", f"({first[1][0]}", "+", count=1)
    assert rest[0][0] not in {place for place, _ in first}
    assert reader.xrange("changes", first[1][0], "+", count=1) == [first[1]]


def test_only_the_last_page_is_short(reader, cluster, api, tmp_path):
    """Exceptions, which RESP omits, do not shorten a page; nor does the work limit of one turn."""
    for who in [address() for _ in range(30)]:
        api.suppress(who, topic="*")
        assert put(api, who, {"news": True}).status == 200
    people = tmp_path / "people.csv"
    # The longest external IDs, for a large reply.
    people.write_text("email,id\n" + "".join(f"p{n}@people.example,{n:064}\n" for n in range(1200)))
    run(cluster, "import", people, "--stream", "marketing", "--ref-column", "id")
    for count in (400, 1_000, 1_100):
        found = page = reader.xrange("changes", "-", "+", count=count)
        while len(page) == count:
            page = reader.xrange("changes", f"({page[-1][0]}", "+", count=count)
            found = found + page
        assert len(found) == len({change["person"] for _, change in found}) == 1_230
    assert len(entries(reader.xread({"changes": "0"}))) == 1_000


def test_a_reply_larger_than_the_write_queue(reader, cluster, tmp_path):
    """It arrives whole, before the reply to the next command."""
    people = tmp_path / "people.csv"
    people.write_text("".join(f"p{n}@people.example\n" for n in range(20_000)))
    run(cluster, "import", people, "--stream", "marketing")
    page, pong = reader.pipeline().xrange("changes", count=10**9).ping().execute()
    assert pong and len({change["person"] for _, change in page}) == 20_000


@pytest.mark.parametrize("count", [1, 10])
def test_pages_of_changes_from_the_disk(reader, cluster, api, count):
    """After a restart, no change is in memory. Every page still moves the reader on."""
    api.suppress(address())
    place = reader.xrange("changes")[-1][0]
    api.suppress(address())
    place = entries(reader.xread({"changes": place}, block=20_000))[-1][0]
    for _ in range(25):
        api.suppress(address(), topic="offers")
    cluster.node.stop()
    cluster.node.run()
    reader.connection_pool.disconnect()
    found = []
    while page := entries(reader.xread({"changes": place}, count=count)):
        place = page[-1][0]
        found += [change["person"] for _, change in page if change["topic"] == "offers"]
    assert len(set(found)) == 25  # a restart repeats some


def test_what_is_no_question(reader):
    """Other streams, ranges and groups are refused, and the connection stays."""
    for command in ("XREAD STREAMS other 0", "XREAD COUNT 0 STREAMS changes 0",
                    "XRANGE changes - 5-5", "XREAD STREAMS changes x", "XLEN changes"):
        with pytest.raises(redis.ResponseError):
            reader.execute_command(*command.split())
    assert reader.ping()


def test_the_newer_protocol(cluster, api):
    """RESP3 has the stream as a map."""
    api.suppress(address())
    port = str(split(cluster.node.resp)[1])
    done = subprocess.run(
        ["redis-cli", "-3", "-p", port, "XREAD", "COUNT", "1", "STREAMS",
         "changes", "0"], env={"REDISCLI_AUTH": cluster.api_key, "PATH": "/usr/bin:/bin"},
        capture_output=True, text=True, timeout=DEADLINE, check=True)
    words = done.stdout.split()
    assert words[0] == "changes" and "person" in words and "suppressed" in words


@pytest.mark.slow
def test_a_reader_beside_a_large_import(reader, cluster, api, tmp_path):
    """While the marks are on their way to the disk nothing has come, which is no error."""
    _, place = changes(cluster.node, cluster.api_key, "$")
    people = tmp_path / "people.csv"
    people.write_text("".join(f"beside{n}@people.example\n" for n in range(500_000)))
    running = subprocess.Popen(
        [BINARY, "import", people, "--stream", "marketing", "--cluster", cluster.file],
        stdout=subprocess.DEVNULL)
    until = time.monotonic() + 12
    while running.poll() is None or time.monotonic() < until:
        place = next((entry[0] for entry in reversed(entries(
            reader.xread({"changes": place}, block=100)))), place)
        assert api.decision(address()) == "allow"
    assert running.returncode == 0
