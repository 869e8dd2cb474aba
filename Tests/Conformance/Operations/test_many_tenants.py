"""What must keep working when a cluster has more tenants than one batch, page or search covers."""

import contextlib
import hashlib
import json
import re
import shutil
from pathlib import Path

import pytest

from api import Api
from backups import ROOT_KEY, backed_up, restored
from cluster import address, eventually, quell
from dark import admin, alive
from joining import joiner
from mails import hand
from rekeying import verb
from tenancy import Admin, add_tenants, logo


def test_mailto_of_a_tenant_that_a_restore_lost(fresh, tmp_path: Path) -> None:
    """The tenant has the highest ID of all, so a search in the order of IDs would come last."""
    one, reader = fresh("--mail-domain", "m.example.com"), address()
    node = one.node
    names = sorted((f"shop-{number}" for number in range(70)),
                   key=lambda name: hashlib.sha256(name.encode()).digest())
    with contextlib.closing(Admin(node)) as link:
        for name in names[:-1]:
            link.post("/v1/tenants", name=name)
        backup = backed_up(one, tmp_path / "backups")
        key = link.sign_up(names[-1])
    made = Api(node, key).ok("POST", "/v1/links", {"stream": "marketing", "addresses": [reader]})
    mailbox = re.findall("mailto:([^?>]+)", made["links"][0]["headers"]["List-Unsubscribe"])[0]

    node.kill()
    shutil.rmtree(node.data)
    restored(one, node, backup, tmp_path / "keys")
    alive(node)
    eventually(lambda: quell("recover", "accept", env=admin(node, one.admin_key)).returncode == 0,
               "accepted", every=0.2)
    node.wait_ready()
    with contextlib.closing(Admin(node)) as link:
        api = Api(node, link.sign_up(names[-1]))
    forged = mailbox[:30] + ("b" if mailbox[30] == "a" else "a") + mailbox[31:]
    assert hand(node, "Subject: unsubscribe\n\n", mailbox, forged, sender=reader) == [250, 550]
    checked = api.ok("POST", "/v1/check", {"stream": "marketing", "addresses": [reader]})
    assert checked["results"][0]["decision"] == "deny"


@pytest.mark.parametrize("count", [90, pytest.param(180, marks=pytest.mark.slow)])
def test_retiring_an_admin_key_in_batches(fresh, count: int) -> None:
    """Every setting is signed again exactly once, and is in effect before and after a restart.

    180 tenants have more settings than a node reviews, or hashes for repair, in one turn.
    """
    one = fresh()
    node = one.node
    keys = add_tenants(node, count)
    first = json.loads(verb(node, "admin-key", "list", "--json"))["admin_keys"][0]["id"]
    signed = verb(node, "admin-key", "show", first)
    one.admin_key = verb(node, "admin-key", "add", "next", *ROOT_KEY)
    said = verb(node, "admin-key", "rm", first, "--yes", *ROOT_KEY)
    assert 3 * len(keys) < int(re.findall(r"(\d+) settings", said)[0]) < 3 * len(keys) + 30, said

    def statuses() -> set[int]:
        path = "/v1/check?stream=*&address=a%40example.com"
        return {Api(node, key).send("GET", path).status for key in keys.values()}
    assert statuses() == {200}
    of_tenant = re.compile(r"^(tenant|key|token-key)\b", re.M)
    assert len(of_tenant.findall(signed)) >= 3 * count
    eventually(lambda: not of_tenant.search(verb(node, "admin-key", "show", first)), "the review")
    joiner(one, "n2", "z2", node.entry["peer"])
    assert verb(node, "repair", "--dry-run").endswith("all equal")
    node.stop()
    node.run()
    assert statuses() == {200}


@pytest.mark.parametrize("count", [1, pytest.param(2_600, marks=pytest.mark.slow)])
def test_apply_reads_a_large_export(cluster, tmp_path: Path, count: int) -> None:
    """The file has over 16 MiB; with 2,600 tenants, it also has over 200,000 values."""
    file, image = tmp_path / "settings.yaml", logo()
    topics = "".join(f"          t{number}: {{}}\n" for number in range(80))
    tenants = "".join(f'  c{number}:\n    pages:\n      logo: "{image}"\n    streams:\n'
                      f"      news:\n        class: marketing\n        topics:\n{topics}"
                      for number in range(count))
    comment = "#" * ((17 << 20) - len(tenants))
    file.write_text(f"{comment}\ntenants:\n{tenants}")
    last = f"c{count - 1}"
    said = verb(cluster.node, "settings", "apply", file, "--tenant", last, "--dry-run")
    assert f"{last}/news/t79" in said and "to apply (dry run)" in said, said
