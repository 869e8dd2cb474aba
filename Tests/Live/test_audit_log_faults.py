"""The audit log of a node whose checkpoints stall."""

import faults
from cluster import eventually, quell


def test_stored_entries_stay_readable_and_the_gap_is_reported(fresh, tmp_path):
    cluster = fresh()

    def run(*words):
        return quell(*words, "--cluster", cluster.file)

    run("tenant", "add", "earlier").check_returncode()
    fault = faults.Fault(faults.built(tmp_path), tmp_path, 1, "HANG", "state.mdb", sticky=True)
    cluster.node.stop()
    cluster.node.run(env=fault.env)
    fault.arm()
    run("tenant", "add", "later").check_returncode()
    done = run("trail")
    fault.end()
    assert done.returncode == 2 and "newest entries" in done.stderr, done
    assert "tenant earlier" in done.stdout and "tenant later" not in done.stdout
    eventually(lambda: run("trail").returncode == 0, "the checkpoint")
    assert "tenant later" in run("trail").stdout
