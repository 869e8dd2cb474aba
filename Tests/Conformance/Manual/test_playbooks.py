"""Each playbook's drill works as printed (Deploy/playbooks)."""

import os
import re
import subprocess

import pytest
import yaml

from cluster import BINARY, ROOT, free_block

BOOKS = sorted((ROOT / "Deploy/playbooks").glob("*.md"))
BOOKS.append(ROOT / "Docs/operating/key-rotation.md")


@pytest.mark.parametrize("book", BOOKS, ids=[book.stem for book in BOOKS])
def test_the_drill_works_as_printed(book, tmp_path):
    """The last block of commands, run in an empty directory."""
    drill = re.findall(r"```bash\n(.*?)```", book.read_text(), re.DOTALL)[-1]
    env = {**os.environ, "PORT": str(free_block(3)),
           "PATH": f"{BINARY.parent}:{os.environ['PATH']}"}
    try:
        done = subprocess.run(["bash", "-euo", "pipefail", "-c", drill], cwd=tmp_path, env=env,
                              capture_output=True, text=True, timeout=180)
    finally:
        subprocess.run([str(BINARY), "dev", "stop", "--dir", "drill"], cwd=tmp_path,
                       capture_output=True, timeout=60)
    assert done.returncode == 0, done.stdout + done.stderr
    if book.stem == "upgrade":
        states = re.findall(r"^disk format .*", done.stdout, re.MULTILINE)
        assert len(states) == 2, done.stdout
        assert all(state.endswith(", finalized") for state in states), done.stdout
    if book.stem == "outage":
        assert "not on a majority: 69" in done.stdout, done.stdout
        assert "Quell-Durability: local" in done.stdout and "all equal" in done.stdout, done.stdout


def test_who_is_woken_finds_the_alert():
    """The playbook names every alert that wakes somebody."""
    folder = BOOKS[0].parents[1] / "monitoring"
    files = [yaml.safe_load((folder / f"{name}.yml").read_text())
             for name in ("alerts", "anomalies", "objectives", "probe")]
    rules = [rule for file in files for group in file["groups"] for rule in group["rules"]]
    text = next(book for book in BOOKS if book.stem == "outage").read_text()
    for rule in rules:
        if rule.get("labels", {}).get("severity") == "page":
            assert f"`{rule['alert']}`" in text, rule["alert"]
