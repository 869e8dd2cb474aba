"""Deploy/kubernetes: accepted by the schemas of Kubernetes, and nodes start with its variables."""

import os
import subprocess
import sys

import pytest
import yaml

from cluster import ROOT

FOLDER = ROOT / "Deploy" / "kubernetes"
TOOLS = ROOT / ".build" / "tools"


@pytest.mark.parametrize("name", sorted(path.name for path in FOLDER.glob("*.yaml")))
@pytest.mark.integration
def test_the_schemas_accept_it(name):
    """No unknown field, no wrong type."""
    done = subprocess.run(
        [sys.executable, "-m", "kubernetes_validate", "--strict", FOLDER / name],
        env={**os.environ, "PYTHONPATH": str(TOOLS)}, capture_output=True, text=True, timeout=60,
        check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def variables(name):
    """What Kubernetes sets in a voter's pod."""
    parts = yaml.safe_load_all((FOLDER / "voters.yaml").read_text())
    pod = next(part for part in parts if part["kind"] == "StatefulSet")["spec"]["template"]["spec"]
    listed = pod["containers"][0]["env"]
    return {one["name"]: one.get("value", name).replace("$(QUELL_NAME)", name) for one in listed}


def test_its_variables_found_a_cluster(named):
    """Three pods by their names, on addresses and ports of this machine."""
    places = {f"quell-{at}": f"127.0.0.{at + 1}" for at in range(3)}
    named.move(suffix="quell-nodes", **places)
    for name, place in places.items():
        env = variables(name)
        env.update(
            QUELL_BASE_PORT=str(named.base), QUELL_LISTEN=place, QUELL_ADMIN_LISTEN=place,
            QUELL_DATA=str(named.folder / name), QUELL_LOOPS="1",
            QUELL_CLUSTER_KEY=str(named.folder / "keys" / "cluster.key"),
            QUELL_JOIN=env["QUELL_JOIN"].replace(":8103", f":{named.base + 3}"))
        named.run(name, env=env)
    named.wait()
