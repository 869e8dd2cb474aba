"""Every guarantee holds at every entrance, on every role, in every state.

A cell is one entrance (edge/entrances.py) on a voter, a replica, a cache node or a site's node, in
one state (edge/states.py), for one kind of mail or change (edge/cells.py). After healing,
edge/promises.py requires that an acknowledged opt-out is stored, that no valid opt-out was refused
for good, that no allow was older than the bound, and that no suppression was removed out of
contact.
"""

import contextlib
import re
from collections import defaultdict

import pytest

from cluster import ROOT, call
from edge.cells import Table
from edge.entrances import ENTRANCES, WITHOUT_CELLS
from edge.promises import violations
from edge.protocols import resp
from edge.sites import Sites
from edge.states import ROLES, STATES
from networked import namespaces
from proxies import Proxies
from scripts import needs_engine

pytestmark = needs_engine
NODES = 6


@pytest.fixture(scope="module")
def table(tmp_path_factory):
    with contextlib.closing(namespaces(NODES)[0] or Proxies(NODES)) as network:
        with Sites(tmp_path_factory.mktemp("edge") / "dev", network, "--site") as sites:
            yield Table(sites)


@pytest.fixture(scope="module", params=STATES, ids=lambda state: state.name.replace(" ", "_"))
def cells(request, table):
    return table.play(request.param)


def test_every_entrance_has_a_row(table):
    """A new public route, RESP command or listener needs a row, or a reason to have none."""
    node, key = table.sites.node, table.sites.api_key
    listed = {name for row in ENTRANCES for name in row.covers}.union(*WITHOUT_CELLS.values())

    paths = call(node.http, "GET", "/v1/openapi.json").json()["paths"]
    found = {f"{method.upper().replace('HEAD', 'GET')} {path}" for path in paths
             for method in paths[path] if method not in ("parameters", "options")}
    example = (ROOT / "quell.example.yaml").read_text()
    found |= {f"listener {name}" for name in re.findall(r"(?m)^# (\w+)_port:", example)}
    commands = {name for name in listed if name.startswith("RESP ")}
    assert found == listed - commands

    # A node tells only how many commands it has.
    assert resp(node, f"AUTH {key}", "COMMAND COUNT").text == str(len(commands))
    for name in commands:
        assert "unknown command" not in resp(node, f"AUTH {key}", name.split()[1]).text


@pytest.mark.parametrize("role", ROLES, ids=lambda role: role.replace(" ", "_"))
@pytest.mark.slow
def test_edge_table(cells, role, figure):
    own = [cell for cell in cells if cell.role == role]
    failures = defaultdict(list)
    for cell in own:
        if violation := next(violations(cell), None):
            failures[violation].append(cell)
    failed = sum(map(len, failures.values()))
    figure(f"{failed} of {len(own)} cells failed; the table has {len(cells) * len(STATES)}")
    if failed:
        pytest.fail("\n".join(
            f"{violation} ({len(group)} cells)" + "".join(f"\n    {cell}" for cell in group)
            for violation, group in failures.items()), pytrace=False)
