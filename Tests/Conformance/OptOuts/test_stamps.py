"""What a node remembers of an `Idempotency-Key`: known again, however written, and dumb on a disk.

A digest of path and body without a key would let whoever has a disk try addresses against it. The
release before wrote such digests, and knows no others: what it stored must be understood here, and
what it is sent there.
"""

import json
import uuid

import lmdb

from api import Api, problem
from cluster import address, eventually
from planted import sealed

PATH = "/v1/suppressions"


def plain_digest(body):
    """SipHash-2-4 of path and body under the fixed key: what the release before remembers."""
    return sealed(PATH.encode(), body)[-8:]


def request(reader, request_id, **members):
    """Body and header of a suppression that can be repeated to the byte."""
    body = {"address": reader, "stream": "marketing", "topic": "news", **members}
    return json.dumps(body).encode(), {"Idempotency-Key": request_id}


def written(api, body, headers):
    """The id of a suppression that was taken."""
    return api.ok("POST", PATH, body, headers=headers)["id"]


def settled(node):
    """Waits until the state has everything, and the memory of requests has gone."""
    eventually(lambda: node.metric("quell_state_checkpoint_lag_changes") == 0, "all is merged")


def test_other_ways_to_write_the_same(fresh):
    """Blanks and the order of names change nothing, in memory and from the disk."""
    made = fresh()
    api, reader, name = Api(made.node), address(), uuid.uuid4().hex
    body, headers = request(reader, name)
    first = written(api, body, headers)
    members = list(json.loads(body).items())
    for indent in (None, 2):
        turned = json.dumps(dict(reversed(members)), indent=indent)
        assert written(api, turned, headers) == first
        made.node.stop()
        made.node.run()
        assert written(api, turned, headers) == first
        assert written(api, body, headers) == first
        other, _ = request(reader, name, reason="manual")
        problem(api.send("POST", PATH, other, headers=headers), 422)


def test_a_consent_says_the_same_in_any_order(api):
    """The same evidence in another order is the same consent; other evidence is another one."""
    reader, headers = address(), {"Idempotency-Key": uuid.uuid4().hex}
    api.suppress(reader)
    body = {"address": reader, "stream": "marketing", "topic": "news", "reason": "unsubscribe",
            "observed": api.ids(reader), "evidence": {"method": "phone", "by": "ann", "no": 17}}
    api.ok("POST", "/v1/consents", body, headers=headers)
    body["evidence"] = dict(reversed(body["evidence"].items()))
    api.ok("POST", "/v1/consents", json.dumps(body, indent=1), headers=headers)
    body["evidence"]["by"] = "bob"
    problem(api.send("POST", "/v1/consents", body, headers=headers), 422)


def test_a_disk_does_not_say_what_was_asked(fresh):
    """Nobody can try addresses against the log or state.mdb without the tenant's pepper."""
    cluster = fresh(nodes=3)
    asked = [request(address(), uuid.uuid4().hex) for _ in range(5)]
    for body, headers in asked:
        written(Api(cluster.node), body, headers)

    def search():
        for node in cluster.nodes:
            for name in ("1.log", "state.mdb"):
                content = (node.data / name).read_bytes()
                assert not any(plain_digest(body) in content for body, _ in asked), name
    search()
    for node in cluster.nodes:
        settled(node)
    search()


def test_what_the_release_before_remembers_is_known(fresh):
    """Within 24 hours of an upgrade a repetition is the same write, and another body is refused."""
    made = fresh()
    api, reader, name = Api(made.node), address(), uuid.uuid4().hex
    body, headers = request(reader, name)
    first = written(api, body, headers)
    made.node.stop()
    path = str(made.node.data / "state.mdb")
    with lmdb.open(path, subdir=False, max_dbs=64, map_size=1 << 36) as state:
        table = state.open_db(b"requests", create=False)
        with state.begin(db=table, write=True) as writing:
            [(key, value)] = list(writing.cursor())
            assert writing.delete(key)
            plain = bytes(255 - byte for byte in key)
            assert writing.put(plain, sealed(plain, plain_digest(body) + value[8:-8]))
    made.node.run()
    assert written(api, body, headers) == first
    other, _ = request(reader, name, topic="offers")
    problem(api.send("POST", PATH, other, headers=headers), 422)
