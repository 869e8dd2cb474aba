"""The drills in Deploy/playbooks work, and the outage playbook names every alert that pages."""

import os
import subprocess

import pytest
import yaml

from cluster import BINARY, DEADLINE, ROOT, free_block

PLAYBOOKS = ROOT / "Deploy" / "playbooks"


@pytest.mark.slow
@pytest.mark.parametrize("name", ["key-rotation", "majority", "outage", "restore", "upgrade"])
def test_the_drill_works(name, tmp_path):
    """Each script runs in an empty directory."""
    env = {**os.environ, "PORT": str(free_block(3)),
           "PATH": f"{BINARY.parent}:{os.environ['PATH']}"}
    try:
        done = subprocess.run([PLAYBOOKS / "drills" / f"{name}.sh"], cwd=tmp_path, env=env,
                              capture_output=True, text=True, timeout=DEADLINE)
    finally:
        subprocess.run([str(BINARY), "dev", "stop", "--dir", "drill"], cwd=tmp_path,
                       capture_output=True, timeout=DEADLINE)
    assert done.returncode == 0, done.stdout + done.stderr
    if name == "upgrade":
        assert done.stdout.count("The cluster is finalized on data format") == 2, done.stdout
    if name == "outage":
        assert "not on a majority: 69" in done.stdout, done.stdout
        assert "Quell-Durability: local" in done.stdout and "all equal" in done.stdout, done.stdout


def test_who_is_woken_finds_the_alert():
    """The playbook names every alert that wakes somebody."""
    folder = PLAYBOOKS.parent / "monitoring"
    files = [yaml.safe_load((folder / f"{name}.yml").read_text())
             for name in ("alerts", "anomalies", "objectives", "probe")]
    rules = [rule for file in files for group in file["groups"] for rule in group["rules"]]
    text = (PLAYBOOKS / "outage.md").read_text()
    for rule in rules:
        if rule.get("labels", {}).get("severity") == "page":
            assert f"`{rule['alert']}`" in text, rule["alert"]
