"""A sender on a fresh installation gets a contact list every night, and mails what remains."""

import re
import sys
from pathlib import Path

from api import Api
from cluster import eventually
from journey import Installation, installed, section, steps
from scripts import ENGINE

NIGHTLY = ("sending/import.md", "Import a list every night")
MONDAY = ("email,status,vip\nada@firm.com.ar,active,yes\nbo@example.com,active,no\n"
          "cy@example.com,unsubscribed,no\n")
FRIDAY = MONDAY + "di@example.com,complained,no\ned@example.com,cleaned,no\n"
CHECK = "quell check --file contacts.csv --stream marketing"


def advice(site: Installation, command: str) -> str:
    """The flags that the refusal of a command advises."""
    done = site.run(command)
    assert done.returncode == 64, done
    return re.search(r"(?:--[a-z-]+ '[^']*' ?)+", done.stderr).group()


def mailed(site: Installation, flags: str, folder: str) -> list[str]:
    done = site.run(f"{CHECK} {flags} --into {folder}")
    assert done.returncode == 1, done
    return (site.folder / folder / "may-send.txt").read_text().split()


def decisions(site: Installation, *people: str) -> list[str]:
    return [one["decision"] for one in Api(site.node).check_many(list(people), topic="*")]


def import_bad_deliveries(site: Installation, job: str) -> None:
    """A table that loses its states after the first request's rows, and a list of end dates."""
    rows = "email,status\n" + "hal@example.com,unsubscribed\n" * 10_001 + "bo@example.com,\n"
    (site.folder / "table.csv").write_text(rows)
    for command in (f"cat table.csv | TMPDIR=/nonexistent {job}",
                    job.replace(" - ", " <(cat table.csv) ")):
        done = site.run(command)
        assert done.returncode == 64 and "1 doubtful row" in done.stderr, done
    (site.folder / "ends.csv").write_text(
        "email,reason,expires_at\nfay@example.com,soft-bounce,2099-01-01\n"
        "gus@example.com,hard-bounce,2020-01-01\n")
    for flag in ("--dry-run", ""):
        said = site.type(f"cat ends.csv | {job} {flag} 2>&1")
        assert "1 row, starting at line 3: the end date is not kept" in said
    assert decisions(site, "bo@example.com", "gus@example.com", "hal@example.com") == [
        "allow", "deny", "deny"]


def apply_a_huge_file(site: Installation) -> None:
    measure = ("import resource as r, subprocess, sys; subprocess.run(sys.argv[1:]);"
               "print(r.getrusage(r.RUSAGE_CHILDREN).ru_maxrss)")
    done = site.run(
        f"truncate -s 2G huge; {sys.executable} -c '{measure}' quell settings apply huge; rm huge")
    assert "larger than 1 GiB" in done.stderr and int(done.stdout) < 512 * 1024, done


def deploy_a_block_list(site: Installation) -> None:
    page = section("functions/lookup-tables.md", "A block list for all tenants")
    new, deploy = re.findall(r"`(quell fn (?:new|deploy) .*?)`", page)
    site.type(new)
    lists = site.folder / "block-list" / "lists"
    (lists / "domains.txt").write_text(
        "com.ar\nedu.pl\nco.id\nburner.com.ar\nhost.example\nburner.host.example\ntmp.de\n")
    (lists / "exceptions.txt").write_text("host.example\n")
    site.type(deploy)
    expected = {"a@firm.com.ar": "allow", "a@cs.uni.edu.pl": "allow", "a@shop.co.id": "allow",
                "a@club.host.example": "allow", "a@mx.burner.com.ar": "deny", "a@co.id": "deny",
                "a@burner.host.example": "deny", "a@mx.tmp.de": "deny"}
    eventually(lambda: decisions(site, *expected) == list(expected.values()), "the rule decides")


def test_a_list_arrives_every_night(tmp_path: Path) -> None:
    """The flags that Quell advises on Monday still hold for Friday's new kinds of opt-out."""
    with installed(tmp_path) as site:
        site.add_starter_tenant()
        site.become_admin()
        contacts = site.folder / "contacts.csv"
        contacts.write_text(MONDAY)
        job = steps(*NIGHTLY)[-1][0]
        assert advice(site, job.split(" ", 1)[1].replace("--ignore-column vip", "--dry-run")) == (
            "--ignore-column 'vip'")
        subscribers = advice(site, f"{CHECK} --only status=active")
        site.follow(*NIGHTLY)

        contacts.write_text(FRIDAY)
        assert mailed(site, subscribers, "friday") == ["ada@firm.com.ar", "bo@example.com"]
        site.type(job)
        assert decisions(site, *re.findall(r"\w+@[\w.]+", FRIDAY)) == ["allow"] * 2 + ["deny"] * 3

        import_bad_deliveries(site, job.removesuffix(" < contacts.csv"))
        apply_a_huge_file(site)
        if ENGINE.exists():
            deploy_a_block_list(site)
        assert mailed(site, subscribers, "saturday") == ["ada@firm.com.ar", "bo@example.com"]
