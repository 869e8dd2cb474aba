"""`quell tenant export`: a tenant's records, history and consent evidence, also after deletion."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

from api import Api, problem
from cluster import Cluster, address, eventually, quell
from dark import admin as admin_env
from fn import admin
from personal_data import PLAIN, history, known
from rules import new_tenant


def exported(*words: object, code: int = 0, **options: Any) -> tuple[list[dict[str, Any]], str]:
    """The lines of the export of `demo`, and the command's standard error."""
    done = quell("tenant", "export", "demo", *words, **options)
    assert done.returncode == code, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()], done.stderr


def test_before_and_after_the_deletion(fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    """It agrees with the export and the history that the tenant's own key gets."""
    one, reader = fresh(), address()
    api, target = Api(one.node), ("--cluster", one.file)
    digest = known(one, reader).hex()
    people = [address() for _ in range(2_500)]
    for reason in ("unsubscribe", "manual"):
        api.ok("POST", f"/v1/import?stream=marketing&reason={reason}", people)
    Api(one.node, new_tenant(one)[1]).suppress(address())
    own = [json.loads(line) for line in quell("export", *target).stdout.splitlines()]
    events = history(api, reader)
    answer = admin(one, one.node, path="/v1/tenants/export?tenant=demo")
    assert answer.header("content-type") == "application/x-ndjson"
    page = answer.text.splitlines()
    assert json.loads(page[-1])["next"] == json.loads(page[-2])["recipient"], "several pages"

    assert quell("tenant", "rm", "demo", *target).returncode == 0
    (tmp_path / "list.csv").write_text("\n".join(["email", reader, *people[1:], address()]))
    lines, said = exported(*target, "--addresses", tmp_path / "list.csv")
    assert "exported 2501 recipients; 2500 found" in said
    assert [row for line in lines for row in line["records"]] == own
    assert {line.get("address") for line in lines} == {None, reader, *people[1:]}
    line = next(line for line in lines if line["recipient"] == digest)
    assert (line["address"], line["history"]) == (reader, events)
    assert line["records"][0]["ref"] == PLAIN[0]
    assert line["history"][1]["evidence"] == {"method": "phone", "record": PLAIN[1]}

    problem(admin(one, one.node, path="/v1/tenants/export?tenant=demo&after=00"), 400)
    problem(admin(one, one.node, path="/v1/tenants/export?tenant=nobody"), 404)
    assert quell("tenant", "rm", "demo", "--erase", *target).returncode == 0
    lines, said = exported(*target, code=2)
    assert len(lines) == 2_501 and "was erased" in said


def test_an_unreadable_row_fails(fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    """The export is still complete, and names the recipients of the other rows."""
    one, reader = fresh(), address()
    Api(one.node).suppress(reader)
    (tmp_path / "list.csv").write_text(f"email\n{reader}\nnot an address\n")
    lines, said = exported("--cluster", one.file, "--addresses", tmp_path / "list.csv", code=65)
    assert [line["address"] for line in lines] == [reader] and "1 row could not be read" in said


def test_a_node_that_missed_a_consent(fresh: Callable[..., Cluster]) -> None:
    """It reports the gap until repair has filled it, and exports nothing without a majority."""
    three, reader = fresh("--repair-interval", "0", nodes=3), address()
    api, away = Api(three.node), three.nodes[2]
    env = admin_env(away, three.admin_key)
    three.settle()
    away.stop()
    for _ in range(2):
        api.suppress(reader)
        assert api.consent(reader, api.ids(reader)).status == 200
    # After a restart the peers have only the merged record to send.
    for node in three.nodes[:2]:
        node.stop()
    for node in three.nodes:
        node.run(wait=False)
    for node in three.nodes:
        node.wait_ready()
    three.settle()
    assert "history of 1 recipient is incomplete" in exported(code=2, env=env)[1]
    eventually(lambda: quell("repair", env=env).returncode == 0, "repair", every=0.3)
    events = exported(env=env)[0][0]["history"]
    assert ["evidence" in event for event in events] == [False, True] * 2
    for node in three.nodes[:2]:
        node.stop()
    assert exported(code=69, env=env)[0] == []
