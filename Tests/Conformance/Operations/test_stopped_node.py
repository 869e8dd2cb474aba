"""What an operator sees of a node that is down, damaged or has a new disk, and can do about it."""

import json
import shutil

from api import Api
from cluster import DEADLINE, address, eventually, quell
from pages import PAGE, Pages
from planted import delete, fill, repair_at
from terminal import at_terminal


def doctor(folder, data):
    """Without `public_url`, so that the command contacts no other machine."""
    (folder / "quell.yaml").write_text(f"data: {data}\n")
    return quell("doctor", "--config", "quell.yaml", cwd=folder).stdout


def zero_page(node):
    file = Pages(node.data / "state.mdb")
    file.write(file.of["registers"][0], bytes(PAGE))


def test_doctor_names_why_the_node_stopped(fresh, tmp_path):
    one = fresh()
    node, key = one.node, one.dir / "keys/cluster.key"
    assert "unmounted does not exist" in doctor(tmp_path, tmp_path / "unmounted")
    assert quell(*node.command[1:]).returncode == 75, "a second process is not the node's failure"
    assert "not running" not in doctor(tmp_path, node.data)
    node.stop()
    assert "bad\tn1 is not running, and has recorded no failure" in doctor(tmp_path, node.data)
    right = key.read_text()
    key.write_text("ab" * 32)
    assert node.run(wait=False).wait(DEADLINE) == 78
    said = doctor(tmp_path, node.data)
    assert "cluster.key: does not decrypt" in said and "can be used" not in said, said
    key.write_text(right)
    node.run()
    node.stop()
    assert "does not decrypt" not in doctor(tmp_path, node.data)
    zero_page(node)
    assert node.run(wait=False).wait(DEADLINE) == 78
    assert f"`quell recover set-aside --data {node.data}`" in doctor(tmp_path, node.data)


def test_a_damaged_voter_waits_and_is_replaced(fresh):
    three = fresh(nodes=3)
    node, target = three.nodes[1], ("--cluster", three.file)
    node.stop()
    Api(three.node).suppress(address())
    zero_page(node)

    def wait(count):
        child = node.run(env={"QUELL_DAMAGED_DATA_ACTION": "wait"}, wait=False)
        eventually(lambda: node.log.read_text().count("waiting for an operator") == count, "a wait")
        return child
    wait(1)
    assert node.stop() == 0
    child = wait(2)
    said = eventually(lambda: "voter n2 is" in (text := quell("status", *target).stderr) and text,
                      "the finding", every=0.5)
    assert "damaged pages" in said and "quell dev stop" in said and "systemctl" not in said, said
    assert child.poll() is None
    assert quell("recover", "set-aside", "--data", node.data).returncode == 0
    assert child.wait(DEADLINE) == 75
    node.run()
    done = eventually(lambda: (run := quell("repair", *target)).returncode == 0 and run,
                      "a comparison with the new n2", every=0.5)
    assert done.stdout.count("n2\t") == 1, done
    eventually(lambda: "n2 has a new disk" in quell("doctor", *target).stdout, "advice", every=0.5)
    eventually(lambda: "not queried" not in (shown := at_terminal("status", *target)[1])
               and "n2 has a new disk" in shown and " behind" not in shown,
               "a status without the former n2", every=0.5)
    eventually(lambda: "the new n2 replaces" in at_terminal("voters", "replace", "n2", *target)[1],
               "the replacement", every=0.5)


def test_corrupt_rows_are_a_finding(fresh):
    one = fresh()
    Api(one.node).suppress(address())
    one.node.stop()
    file = Pages(one.node.data / "state.mdb")
    value = next(iter(file.rows["index"].values()))
    file.write(0, file.content.replace(value, value[:-8] + bytes(8)))
    one.node.run()
    assert repair_at(one, one.node, "--deep")[0] == 1
    eventually(lambda: "bad\tn1 has corrupt rows (index)" in quell(
        "doctor", "--cluster", one.file).stdout, "the finding", every=0.3)


def test_restore_reports_a_loss_that_only_the_digest_shows(fresh, tmp_path):
    """Also the second time, although the first restore has opened the directory."""
    one, new = fresh(), tmp_path / "new"
    fill(one, 20, tmp_path)
    one.node.stop()
    delete(one.node, every=7)
    for _ in range(2):
        done = quell("restore", one.node.data, "--data", new, "--keys", new / "keys", "--json",
                     "--old-cluster-key", one.dir / "keys/cluster.key")
        assert done.returncode == 2 and not json.loads(done.stdout)["complete"], done
        shutil.rmtree(new)
