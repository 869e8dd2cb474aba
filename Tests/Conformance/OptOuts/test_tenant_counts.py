"""Counts by tenant: `GET /v1/tenants/counts` and `quell stats --by tenant`."""

import json
from collections.abc import Callable

from api import Api, problem
from cluster import Cluster, address, eventually, quell
from fn import admin
from rules import new_tenant
from tenancy import add_tenants

PATH = "/v1/tenants/counts"


def test_one_request_names_the_tenant_with_most_complaints(fresh: Callable[..., Cluster]) -> None:
    """Among more tenants than one turn reads; observed mail and idle tenants are left out."""
    one = fresh()
    node, target = one.node, ("--cluster", one.file)
    keys = add_tenants(node, 150)
    del keys["t0"]
    for key in keys.values():
        Api(node, key).ok("POST", "/v1/suppressions",
                          {"address": address(), "stream": "*", "reason": "hard_bounce"})
    noisy, key = new_tenant(one)
    api, place = Api(node, key), {"stream": "marketing", "tag": "sale"}
    people = [f"p{n}@{'example.org' if n < 200 else 'gmail.com'}" for n in range(300)]
    api.ok("POST", "/v1/check", {"addresses": people, **place})
    api.ok("POST", "/v1/observe", {"addresses": people, "stream": "marketing"})
    for person, tag in zip(people, ["sale", "sale", None]):
        api.ok("POST", "/v1/suppressions",
               {"address": person, "stream": "*", "reason": "complaint", "tag": tag})
    api.suppress(people[3])
    Api(node).suppress(address(), reason="complaint")
    first = {"tenant": noisy, "deleted": False, "allowed": 300, "suppressed": 4, "unsubscribe": 1,
             "complaint": 3, "hard_bounce": 0, "soft_bounce": 0, "tagged_complaints": 2,
             "allowed_at_gmail": 100, "complaint_percent": 1.0}

    def counts(query: str = "") -> list[dict[str, object]]:
        return list(admin(one, node, path=PATH + query).json()["counts"])
    eventually(lambda: counts()[:1] == [first] and len(counts()) == 151, "the counts", every=0.2)
    assert [(row["tenant"], row["complaint"], row["hard_bounce"]) for row in counts()[1:]] == [
        ("demo", 1, 0), *((name, 0, 1) for name in sorted(keys))]
    assert counts("?to=2020-01-01") == []
    for query in ("?tenant=demo", "?reason=complaint", "?from=2030-01-02&to=2030-01-01"):
        problem(admin(one, node, path=PATH + query), 400)

    assert quell("tenant", "rm", noisy, *target).returncode == 0
    stats = ("stats", "--by", "tenant", *target)
    assert json.loads(quell(*stats, "--json").stdout)["counts"][0] == {**first, "deleted": True}
    assert quell(*stats, "--csv", "--from", "7d").stdout.splitlines()[:3] == [
        "tenant,complaint,complaint_percent,unsubscribe,hard_bounce,soft_bounce,allowed",
        f"{noisy},3,1.0,1,0,0,300", "demo,1,,0,0,0,0"]
    assert quell(*stats, "--tag", "sale").returncode == 64
    assert quell("stats", "--by", "tenant,day", *target).returncode == 64
