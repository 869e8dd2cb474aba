"""A node remembers its clean comparisons and the damage that it has mended."""

import json
import re

from api import Api
from cluster import address, eventually, quell
from planted import delete


def test_comparisons_and_damage_survive_a_restart(fresh):
    """Any node names the damaged one, and a note changes no exit code."""
    three = fresh(nodes=3)
    first, _, victim = three.nodes
    for _ in range(8):
        Api(first).suppress(address())
    three.settle()

    def run(*words):
        return quell(*words, "--cluster", three.file)

    def notes():
        return [row["problem"] for row in first.status()["notes"] if row["cause"] == "damage_found"]

    def last_equal():
        return {peer["name"]: peer["last_equal"] for peer in victim.status()["peers"]}

    assert notes() == [] and victim.status()["last_damage"] is None
    victim.stop()
    delete(victim, count=5)
    victim.run()
    eventually(lambda: [", and mended 5 records" in text for text in notes()] == [True], "the note")
    done = eventually(lambda: (done := run("repair")).returncode == 0 and done, "a comparison")
    assert re.search(r"compared with 2 peers at 20\S+: 0 records differed", done.stdout), done
    eventually(lambda: last_equal()["n1"], "the peer's side of the comparison")
    assert victim.metric("quell_repair_clean_age_seconds") >= 0

    before = victim.status()
    eventually(lambda: len(json.loads((victim.data / "repair.json").read_text())["equalMillis"])
               == len([time for time in last_equal().values() if time]), "the file")
    victim.stop()
    victim.run(env={"QUELL_REPAIR_INTERVAL": "0"})
    after = victim.status()
    assert (after["last_damage"], after["mended"]) == (before["last_damage"], 5)
    eventually(lambda: last_equal().get("n1"), "the remembered comparison")
    status = eventually(lambda: (done := run("status")).returncode == 0 and notes() and done,
                        "a healthy cluster")
    assert "\tlast compared equal with n" in status.stdout and "n3 found damage" in status.stderr
    report = run("doctor").stdout
    assert "good\tn3 last compared equal with n" in report and "note\tn3 found damage" in report
