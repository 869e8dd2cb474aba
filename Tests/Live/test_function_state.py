"""What functions count never stands in the way of marks: its disk full, and its threads held.

The state of functions has a file, two threads and frames of its own. Here each is taken away while
people unsubscribe and senders ask: those answers must go on coming, whatever happens to counts.
"""

import time

import pytest

from api import FORM, ONE_CLICK, Api
from cluster import DEADLINE, Cluster, address, call, eventually
from faults import Fault, built
from fn import deploy, shipped
from stall import may_trace, stalled

# Far more than any answer takes on a busy machine; one that waited for state would never come.
PATIENCE = DEADLINE
ROUNDS = 40


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three nodes that count; the file of the last one is under a shim that is not yet armed."""
    folder = tmp_path_factory.mktemp("state")
    fault = Fault(built(folder), folder, 1, "ENOSPC", "handlers.mdb", sticky=True)
    with Cluster(folder / "dev", nodes=3) as cluster:
        deploy(cluster, shipped("cap", folder))
        last = cluster.nodes[2]
        assert last.stop() in (0, None)
        last.run(env=fault.env)
        for node in cluster.nodes:
            eventually(lambda node=node: asked(node, address()) == "allow", f"{node.name} counts")
        yield cluster, last, fault


def asked(node, person, stream="marketing", topic="news"):
    """What a check says, which may take as long as a test is patient."""
    answer = call(
        node.http, "GET", f"/v1/check?stream={stream}&topic={topic}&address={person}",
        headers={"Authorization": f"Bearer {node.cluster.api_key}"}, timeout=PATIENCE)
    assert answer.status == 200, answer
    return answer.json()["results"][0]["decision"]


def marks_go_on(node):
    """Opt-outs are taken and obeyed, and free mail is allowed; returns the longest wait."""
    api, longest = Api(node), 0.0
    for _ in range(ROUNDS):
        person, begun = address(), time.monotonic()
        assert asked(node, person, "transactional", "receipts") == "allow"
        answer = call(node.http, "POST", f"/u/{api.token(person)}", ONE_CLICK,
                      {"Content-Type": FORM}, timeout=PATIENCE)
        assert answer.status == 200, answer
        assert asked(node, person) == "deny"
        longest = max(longest, time.monotonic() - begun)
    return longest


def test_full_disk(three, figure):
    """Nothing can be written: counts go on in memory, marks as ever; with room all is written."""
    _, node, fault = three
    fault.arm()
    person = address()
    assert [asked(node, person) for _ in range(4)] == ["allow"] * 3 + ["deny"]
    eventually(lambda: fault.failed, "a write that was refused")
    figure(f"disk full: longest of {ROUNDS} opt-outs with two checks "
           f"{marks_go_on(node) * 1e3:.0f} ms")
    eventually(lambda: node.metric("quell_function_kept_unwritten_records") >= 3, "unwritten")
    fault.end()
    eventually(lambda: node.metric("quell_function_kept_unwritten_records") == 0, "all written")


@pytest.mark.parametrize("thread", ["state-disk", "state"])
def test_thread_stands_still(three, figure, thread):
    """A flush that never ends delays nobody; without the thread that counts, a cap says no."""
    if not may_trace():
        pytest.skip("ptrace of another process is refused here")
    cluster, node, _ = three
    person = address()
    with stalled(node.pid, thread):
        said = [asked(node, person) for _ in range(4)]
        assert said == (["deny"] * 4 if thread == "state" else ["allow"] * 3 + ["deny"])
        figure(f"{thread} stands still: longest of {ROUNDS} opt-outs with two checks "
               f"{marks_go_on(node) * 1e3:.0f} ms")
        assert asked(cluster.node, address()) == "allow"
    eventually(lambda: asked(node, address()) == "allow", "it counts again")
