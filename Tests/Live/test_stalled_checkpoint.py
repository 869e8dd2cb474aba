"""Reads that need a checkpoint wait for it, and never present an incomplete result."""

import json
import subprocess
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from api import Api, problem
from cluster import BINARY, DEADLINE, Cluster, Dialed, address, background, split
from faults import Fault, built

ROWS = 34_000
"""More than a worker thread keeps in its own memory."""
LAST = f"r{ROWS - 1}@example.org"


@pytest.fixture
def stalled(fresh: Callable[..., Cluster], tmp_path: Path) -> Iterator[tuple[Cluster, Fault]]:
    """A node that has acknowledged a large import, and whose database takes no writes."""
    cluster = fresh()
    fault = Fault(built(tmp_path), tmp_path, 1, "HANG", "state.mdb", sticky=True)
    cluster.node.stop()
    cluster.node.run(env=fault.env)
    fault.arm()
    rows = "".join(f"r{number}@example.org\n" for number in range(ROWS))
    Api(cluster.node).ok(
        "POST", "/v1/import?stream=marketing&topic=news", rows, media_type="text/csv")
    yield cluster, fault
    fault.trigger.unlink(missing_ok=True)


def test_a_list_waits_for_an_acknowledged_import(stalled: tuple[Cluster, Fault]) -> None:
    """On both listeners and in `quell show`. Other recipients' lists do not wait."""
    cluster, fault = stalled
    node, path = cluster.node, f"/v1/suppressions?address={LAST}"
    show = [BINARY, "show", LAST, "--json", "--cluster", cluster.file]
    with (closing(Dialed(*split(node.http), timeout=DEADLINE)) as public,
          closing(Dialed(*split(node.admin), timeout=DEADLINE)) as admin,
          background(show, stdout=subprocess.PIPE, text=True) as command):
        public.request("GET", path, headers={"Authorization": f"Bearer {cluster.api_key}"})
        admin.request("GET", path + "&tenant=demo",
                      headers={"Authorization": f"Bearer {cluster.admin_key}"})
        assert Api(node).marks(address()) == []
        assert Api(node).decision(LAST) == "deny"
        fault.end()
        for connection in public, admin:
            body = json.load(connection.getresponse())
            assert [mark["source"] for mark in body["marks"]] == ["import"], body
        assert '"import"' in command.communicate(timeout=DEADLINE)[0]


@pytest.mark.slow
def test_a_read_gives_up_on_a_hung_disk(stalled: tuple[Cluster, Fault]) -> None:
    """After 60 seconds without a checkpoint."""
    cluster, fault = stalled
    api = Api(cluster.node)
    answer = api.send("GET", f"/v1/suppressions?address={LAST}")
    assert "does not finish a write" in problem(answer, 503)["detail"]
    fault.end()
    assert api.marks(LAST)
