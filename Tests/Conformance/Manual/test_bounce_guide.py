"""The bounce guide leads from a blocked password reset back to a message that may be sent."""

import contextlib
import json
import sqlite3
import sys
from pathlib import Path

from api import Api
from cluster import ROOT, address
from journey import Installation, installed, steps

PAGE = "sending/bounces.md"
ADA = "ada@example.com"
SCOPES = "check,suppress,resubscribe"


def bounce(api: Api, *people: str) -> None:
    events = [{"event": "bounce", "email": who, "reason": "550 5.1.1 user unknown"}
              for who in people]
    assert api.send("POST", "/f/webhook", events).status == 200


def reasons(api: Api, who: str) -> list[str]:
    return sorted(mark["reason"] for mark in api.marks(who) if mark["suppressed"])


def staff(site: Installation, tenant: str) -> Api:
    key = site.type(f"sudo quell key add staff --tenant {tenant} --scopes {SCOPES}")
    return Api(site.node, key.strip())


def test_from_a_bounce_to_a_delivered_message(tmp_path: Path) -> None:
    with installed(tmp_path) as site:
        site.replacements["python3"] = f"PYTHONPATH='{ROOT}/Clients/Python' {sys.executable} -B"
        site.add_starter_tenant()
        site.follow("sending/provider-webhooks.md", "Provider webhooks")
        (complain, _), (check, _) = steps("sending/provider-webhooks.md", "Test the webhook")
        site.type(complain)
        assert site.run(check).stdout.split()[:3] == ["deny", "test@example.com", "complaint"]
        bounce(Api(site.node, (tmp_path / "reports.key").read_text().strip()), ADA)
        assert Api(site.node).decision(ADA, "transactional", "*") == "deny"
        find_the_cause(site)
        site.follow(PAGE, "Let a locked-out user retry")
        assert Api(site.node).prepare([ADA], "transactional", "*")[0]["decision"] == "allow"
        acme = staff(site, "acme")
        retry_again(site, acme)
        undo_an_outage(site, acme)


def find_the_cause(site: Installation) -> None:
    heading = "Find out why an address bounced"
    assert "5.1.1" not in site.follow(PAGE, heading)[-1], "piped output keeps its columns"
    show, cause = steps(PAGE, heading)[-1][0], "5.1.1 (the mailbox does not exist)"
    assert f"status {cause}" in site.type(f"script -qec '{show}' /dev/null")
    assert '"bounce_status":"5.1.1"' in site.type(f"{show} --json")
    for flags in "", "--format html":
        assert cause in site.type(f"QUELL_API_KEY=@support.key quell report {ADA} {flags}")


def retry_again(site: Installation, acme: Api) -> None:
    command, answer = steps(PAGE, "Let a locked-out user retry")[-1]

    def retry(who: str) -> None:
        site.type(command.replace(ADA, who), answer)

    bounce(acme, ADA)
    for who in ADA.upper(), address(), "no-address":
        retry(who)
    assert reasons(acme, ADA) == ["hard_bounce"]
    others = ["complaint", "import", "legal", "manual", "pause", "soft_bounce", "unsubscribe"]
    for reason in others:
        acme.suppress(ADA, "*", "*", reason)
    with contextlib.closing(sqlite3.connect(site.folder / "retries.db")) as database, database:
        database.execute("UPDATE retries SET at = at - 86401")
    retry(ADA)
    assert reasons(acme, ADA) == others


def undo_an_outage(site: Installation, acme: Api) -> None:
    tenants = {"acme": acme}
    for name in "bakery", "clinic":
        site.type(f"sudo quell tenant add {name} --starter")
        tenants[name] = staff(site, name)
    before = site.node.metric("quell_bounce_hard_total")
    for api in tenants.values():
        bounce(api, "bob@example.net", "cy@example.net", "gone@example.org")
        api.suppress("cy@example.net", "*", "*", "complaint")
    assert site.node.metric("quell_bounce_hard_total") == before + 9
    site.type("sudo quell tenant rm clinic")
    counts = "".join(f"{name}\t2\t0\t0\t0\n" for name in tenants)
    assert site.follow(PAGE, "Undo for all tenants") == [counts, counts]
    site.type("sudo quell tenant restore clinic")
    for api in tenants.values():
        assert api.decision("bob@example.net", "transactional", "*") == "allow"
        assert reasons(api, "cy@example.net") == ["complaint"]
        assert reasons(api, "gone@example.org") == ["hard_bounce"]
    assert acme.ok("GET", "/v1/history?address=bob@example.net")["history"][-1]["admin"] == "first"
    again = site.run(steps(PAGE, "Undo for all tenants")[-1][0] + " --json")
    assert (again.returncode, json.loads(again.stdout)["tenants"]) == (1, [])
