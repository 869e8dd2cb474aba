"""In a list, a flag outranks a guess, and a guess that remains is reported."""

import gzip
import json
import re
import shlex
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path

import pytest

from api import Api, problem
from cluster import Cluster, address, eventually, quell
from sample_lists import AMBIGUOUS, FLAGGED, People, as_flags, records
from subscriber import run

NEWS = ("--stream", "marketing", "--topic", "news")


@pytest.fixture(scope="module", autouse=True)
def _essential_stream(cluster: Cluster) -> None:
    run(cluster, "stream", "add", "login", "--class", "transactional", "--essential")


def first_flags(refusal: str) -> list[str]:
    """The first run of flags with values in a message, as a shell reads them."""
    found = re.search(r"(?:--[a-z-]+ '[^']*' ?)+|--all", refusal)
    assert found and "VALUE" not in found.group(), refusal
    return shlex.split(found.group())


def denied_by_list(cluster: Cluster, people: People, *flags: str) -> list[str]:
    done = quell("check", "--file", people.file, *NEWS, *flags, "--cluster", cluster.file)
    assert done.returncode in (0, 1), done
    return [line.split("\t")[1] for line in done.stdout.splitlines() if line.endswith("\tlist")]


@pytest.mark.parametrize("name", FLAGGED)
def test_what_is_stored(cluster: Cluster, api: Api, name: str) -> None:
    template, query, expected = FLAGGED[name]
    by_command, by_http = address(), address()
    run(cluster, "import", "-", *as_flags(query), stdin=template.replace("LEFT", by_command))
    api.ok("POST", f"/v1/import?{query}", template.replace("LEFT", by_http), media_type="text/csv")
    assert records(api, by_command) == records(api, by_http) == [expected]


@pytest.mark.parametrize("template", [
    "email,blocked\n{},true", "email,blocked,unsubscribed\n{},true,true",
    "email,do_not_contact,unsubscribed\n{},true,true", "email,reason\n{},blocklisted"])
def test_only_a_reason_blocks_an_essential_stream(cluster: Cluster, api: Api,
                                                  template: str) -> None:
    """The name of a column, or a word that shows no cause, is no reason."""
    by_command, by_http = address(), address()
    run(cluster, "import", "-", "--stream", "login", code=64, stdin=template.format(by_command))
    answer = api.send("POST", "/v1/import?stream=login", template.format(by_http),
                      media_type="text/csv")
    assert (answer.status, answer.json()["without_reason"]) == (422, {"count": 1, "line": 2})
    assert records(api, by_command) == records(api, by_http) == [("*", "*", "unsubscribe")]
    run(cluster, "import", "-", "--stream", "login", "--reason", "manual",
        stdin=template.format(by_command))
    assert ("login", "*", "manual") in records(api, by_command)


@pytest.mark.parametrize("template, query, warning", [
    (*FLAGGED["a log"][:2], "stored for all streams"),
    ("email,reason\nLEFT,do not contact", "stream=*", "stops only marketing mail"),
    ("email,expires_at\nLEFT,2020-03-01", "stream=marketing", "end date is not kept"),
    ("email,do_not_contact\nLEFT,true", "stream=*", "stops only marketing mail"),
    (*FLAGGED["topics for all mail"][:2], "topics are not kept"),
    (*FLAGGED["topics for all mail in JSON"][:2], "topics are not kept"),
    (*FLAGGED["ignored streams for all mail"][:2], "topics are not kept"),
    (FLAGGED["a renamed stream column"][0], "stream=marketing&topic_column=Theme",
     "column `Kind` is not read"),
    ("email,list\nLEFT,absent", "stream=marketing&topic_column=list", "not have")])
def test_a_warning(cluster: Cluster, api: Api, template: str, query: str, warning: str) -> None:
    text = template.replace("LEFT", address())
    printed = run(cluster, "import", "-", *as_flags(query), stdin=text).stderr
    answer = api.ok("POST", f"/v1/import?{query}", text, media_type="text/csv")
    for said in (printed, " ".join(answer["warnings"])):
        assert warning in said and "no effect" not in said


@pytest.mark.parametrize("head, why", [
    ("corp.example\nfirm.example", "2 rows, starting at line 1: skipped as a title"),
    ("corp.example\nemail", "looks like an address or a domain")])
def test_a_domain_is_no_title(cluster: Cluster, api: Api, head: str, why: str) -> None:
    """The import stores the addresses and fails, because the domain would still get mail."""
    first, second = address(), address()
    words = ("import", "-", "--stream", "marketing")
    assert why in run(cluster, *words, code=64, stdin=f"{head}\n{first}").stderr
    answer = api.send("POST", "/v1/import?stream=marketing", f"{head}\n{second}",
                      media_type="text/csv")
    assert answer.status == 400 and why in answer.json()["detail"]
    assert api.decision(first) == api.decision(second) == "deny"
    assert why in run(cluster, *words, "--no-strict", stdin=f"{head}\n{first}").stderr
    run(cluster, *words, stdin=f"Unsubscribes.CSV\nemail\n{first}")
    run(cluster, *words, "--column", "user.login", stdin=f"user.login\n{first}")


def test_a_dry_run_in_the_body_is_refused(api: Api) -> None:
    """Also after more rows than the node samples, and for an undo."""
    people = [address() for _ in range(1_100)]
    path, who = "/v1/import?stream=marketing", people[0]
    late = json.dumps({"addresses": people, "note": '"}' * 40_000, "dryRun": "yes"}, indent=1)
    for body in ({"dry_run": True, "addresses": people[:2]}, {"address": who, "dry_run": 1}, late,
                 gzip.compress(late.encode())):
        assert "no dry run" in problem(api.send("POST", path, body), 400)["detail"]
    assert api.decision(who) == "allow"
    done = api.ok("POST", path, late.replace('"yes"', 'false, "job": {"dry_run": true}'))
    assert done["accepted"] == len(people)
    problem(api.send("POST", f"/v1/import?undo={done['id']}", {"dry_run": True}), 400)
    assert api.ok("POST", f"/v1/import?undo={done['id']}", {"dry_run": False})["accepted"] == 1_100


def test_a_title_needs_no_warning(cluster: Cluster) -> None:
    text = f"Report of 01.03.2026 for example.com\nemail,first.name\n{address()},Ada\n"
    assert "title" not in run(cluster, "import", "-", *NEWS, stdin=text).stderr


def test_topics_need_one_stream(cluster: Cluster, api: Api) -> None:
    who = address()
    text = f"email,topic,reason,since\n{who},news,unsubscribe,2026-03-01T09:00:00.000Z\n"
    refusal = run(cluster, "import", "-", "--stream", "marketing", code=64, stdin=text).stderr
    run(cluster, "import", "-", "--stream", "marketing", *first_flags(refusal), stdin=text)
    assert records(api, who) == [("marketing", "news", "unsubscribe")]


@pytest.mark.parametrize("template", ["email,list,reason\n{},receipts,manual\n",
                                      '{{"email":"{}","list":"receipts","reason":"manual"}}\n'])
def test_a_block_of_a_topic_is_not_widened(cluster: Cluster, api: Api, template: str) -> None:
    who = address()
    run(cluster, "import", "-", "--stream", "*", "--topic-column", "list", code=65,
        stdin=template.format(who))
    assert not records(api, who)


def test_a_preview_knows_the_essential_streams(cluster: Cluster, api: Api) -> None:
    who = address()
    for name in ("an essential answer", "an essential stream in a column"):
        template, query, _ = FLAGGED[name]
        done = run(cluster, "import", "-", *as_flags(query), "--dry-run", "--json",
                   stdin=template.replace("LEFT", who))
        assert json.loads(done.stdout)["reasons"] == [{"reason": "unsubscribe", "count": 1}]
    assert not records(api, who)


def test_only_a_missing_stream_is_called_missing(cluster: Cluster) -> None:
    """An unsubscribe from an essential stream is stored for all marketing mail."""
    text = f"email,stream,topic\n{address()},login,*\n{address()},absent,*\n"
    done = run(cluster, "import", "-", *NEWS, "--reason", "unsubscribe", stdin=text)
    assert "these streams of the export: absent. " in done.stderr


STRICT = {
    "shopify": "Email,Accepts Email Marketing,Tax Exempt\n"
               "STAYS,yes,no\nLEFT,no,no\nSTAYS,yes,yes",
    "ghost": "email,subscribed_to_emails,complimentary_plan\n"
             "STAYS,true,false\nLEFT,false,false\nSTAYS,true,true",
    "two columns that count": "email,status,unsubscribed_at,vip\n"
                              "STAYS,subscribed,,no\nLEFT,cleaned,,no\n"
                              "LEFT,subscribed,2026-03-01,no\nSTAYS,subscribed,,yes",
    "an unknown state too": "email,status,vip\nSTAYS,subscribed,no\nLEFT,gone,no\n"
                            "LEFT,unsubscribed,no\nSTAYS,subscribed,yes",
    "an active column": "email,active,vip\nSTAYS,true,no\nLEFT,false,no\nSTAYS,true,yes",
    "a plain list": "email,vip\nLEFT,yes\nLEFT,no",
    **{name: AMBIGUOUS[name][0] for name in (
        "a third state", "a box that is ticked or empty", "double opt-in", "the last opt-out",
        "a compound beside a state", "a known value beside the chosen one")},
}


@pytest.mark.parametrize("name", STRICT)
def test_the_first_flag_of_a_refusal_works(
        cluster: Cluster, api: Api, tmp_path: Path, name: str) -> None:
    people = People(STRICT[name], tmp_path)
    refusal = run(cluster, "import", people.file, *NEWS, "--strict", code=64).stderr
    run(cluster, "import", people.file, *NEWS, "--strict", *first_flags(refusal))
    assert people.denied(api) == people.left


@pytest.mark.parametrize("template, condition", [
    ("email,status\nSTAYS,subscribed\nLEFT,unsubscribed\nLEFT,pending", "status=Subscribed"),
    (STRICT["shopify"], "Accepts Email Marketing=yes"),
    (STRICT["two columns that count"], "status=subscribed"),
    ("email,status\nLEFT,unsubscribed", "status=subscribed"),
    ("email,status\nSTAYS,active\nLEFT,unsubscribed", "status=active"),
    ("email,status\nSTAYS,confirmed\nLEFT,cancelled", "status=confirmed"),
    ("email,status\nSTAYS,member\nLEFT,cleaned", "status=member"),
    ("email,Art\nSTAYS,aktiv\nLEFT,abgemeldet", "Art=aktiv"),
    ("email,unsubscribed_at\nSTAYS,\nLEFT,2026-03-01", "unsubscribed_at="),
    ("email,accepts_marketing\nSTAYS,yes\nLEFT,no", "2=yes"),
    ('{"email":"STAYS","opted_out":false}\n{"email":"LEFT","opted_out":true}', "opted_out=false")])
def test_only_does_not_mail_those_who_left(
        cluster: Cluster, tmp_path: Path, template: str, condition: str) -> None:
    people = People(template, tmp_path)
    for source, *strict in ([people.file], ["-", "--strict"]):
        done = run(cluster, "check", "--file", source, *NEWS, "--only", condition, *strict,
                   code=64, stdin=people.text)
        assert done.stdout == ""
        assert denied_by_list(cluster, people, *strict, *first_flags(done.stderr)) == people.left
    assert quell("import", people.file, "--dry-run", "--only", condition).returncode != 64


@pytest.mark.parametrize("template, column", [
    ("email,status,Blocked\nSTAYS,subscribed,yes\nLEFT,cleaned,no", "blocked"),
    ("email,status,Work email\nLEFT,unsubscribed,STAYS", "3"),
    ('{"email":"STAYS","status":"subscribed","plan":{"status":"cancelled"}}\n'
     '{"email":"LEFT","status":"cleaned","plan":{"status":"active"}}', "plan.status")])
def test_an_ignored_column(
        cluster: Cluster, api: Api, tmp_path: Path, template: str, column: str) -> None:
    people = People(template, tmp_path)
    assert denied_by_list(cluster, people, "--strict", "--ignore-column", column) == people.left
    path = f"/v1/import?stream=marketing&strict=true&ignore_column={column}&ignore_column=vip"
    answer = api.ok("POST", path, people.text, media_type="text/plain")
    assert answer["warnings"] == ["the list has no column `vip` to ignore"]
    assert people.denied(api) == people.left
    run(cluster, "import", people.file, *NEWS, "--ignore-column", column, "--where", f"{column}=x",
        code=64)


@pytest.mark.parametrize("name", ["a log", "a log in JSON"])
def test_a_scope_cannot_be_ignored(cluster: Cluster, name: str) -> None:
    run(cluster, "import", "-", *NEWS, "--ignore-column", "topic", code=64,
        stdin=FLAGGED[name][0].replace("LEFT", address()))


def test_strict_refuses_a_misspelled_opt_out(cluster: Cluster, tmp_path: Path) -> None:
    """Also after the first rows. Another value that no row has may just not occur today."""
    people = People("email,status\n" + "STAYS,subscribed\n" * 1100 + "LEFT,unsubscribed", tmp_path)
    wrong = ("--strict", "--only", "status=unsubscibed")
    run(cluster, "import", people.file, *NEWS, *wrong, code=64)
    done = run(cluster, "check", "--file", people.file, *NEWS, *wrong, code=64)
    assert done.stdout == ""
    assert denied_by_list(cluster, people, "--strict", *first_flags(done.stderr)) == people.left
    assert not denied_by_list(cluster, people, "--strict", "--only", "status=cleaned")
    assert not denied_by_list(cluster, people, "--no-strict", *wrong[1:])


def test_only_is_judged_by_all_rows(cluster: Cluster, tmp_path: Path) -> None:
    late = People("email,status\n" + "STAYS,active\n" * 1100 + "LEFT,unsubscribed", tmp_path)
    for source in (late.file, "-"):
        done = run(cluster, "check", "--file", source, *NEWS, "--only", "status=active", code=64,
                   stdin=late.text)
        assert done.stdout == ""
    # The last row shows that `pending` is not this list's word for its subscribers.
    held = People("email,status\nSTAYS,cleaned\n" + "LEFT,pending\n" * 1100 + "STAYS,active",
                  tmp_path)
    assert denied_by_list(cluster, held, "--only", "status=pending") == held.left
    blocks = People("email,status\nLEFT,active\nSTAYS,removed\nSTAYS,inactive", tmp_path)
    assert denied_by_list(cluster, blocks, "--only", "status=active") == blocks.left


def test_a_similar_code_is_no_misspelling(cluster: Cluster, tmp_path: Path) -> None:
    codes = People("email,status\nLEFT,5.1.1\nSTAYS,5.2.2", tmp_path)
    flags = ("--strict", "--only", "status=5.1.1", "--only", "status=5.1.2")
    assert denied_by_list(cluster, codes, *flags) == codes.left


def test_only_still_selects_active_rows(cluster: Cluster, tmp_path: Path) -> None:
    people = People("email,active\nLEFT,true\nSTAYS,false", tmp_path)
    assert denied_by_list(cluster, people, "--only", "active=true") == people.left


@pytest.mark.parametrize("template", [
    "email,opt_in\nSTAYS,single\nSTAYS,double\nSTAYS,yes\nLEFT,no",
    '{"email":"STAYS","opt_in":"single"}\n{"email":"LEFT","opt_in":"unsubscribed"}'])
def test_an_attribute_raises_no_doubt(cluster: Cluster, tmp_path: Path, template: str) -> None:
    people = People(template, tmp_path)
    flags = ("--strict", "--attribute-column", "opt_in")
    assert denied_by_list(cluster, people, *flags) == people.left


@pytest.mark.parametrize("column, code", [
    ("no_email_opens", 0), ("not_emailed_yet", 0), ("do_not_email_yet", 64),
    ("no_marketing_copenhagen", 64)])
def test_an_activity_is_no_opt_out(cluster: Cluster, column: str, code: int) -> None:
    text = f"email,{column}\n{address()},true\n{address()},false\n"
    done = run(cluster, "check", "--file", "-", *NEWS, "--no-strict", code=code, stdin=text)
    assert f"`{column}`" in done.stderr
    run(cluster, "check", "--file", "-", *NEWS, "--strict", code=64, stdin=text)


def test_a_possible_opt_out_is_refused_as_an_attribute(cluster: Cluster) -> None:
    text = f"email,no_marketing_copenhagen\n{address()},true\n{address()},false\n"
    run(cluster, "check", "--file", "-", *NEWS, "--attribute-column", "no_marketing_copenhagen",
        code=64, stdin=text)


@pytest.mark.parametrize("template", ["email,since\n{},2026-03-01\n",
                                      '{{"email":"{}","since":"2026-03-01"}}\n'])
def test_an_export_without_scopes_warns_of_its_times(cluster: Cluster, template: str) -> None:
    done = run(cluster, "import", "-", *NEWS, "--skip-resubscribed",
               stdin=template.format(address()))
    assert "only the time of the first opt-out" in done.stderr


def test_an_opt_out_that_was_repeated_after_a_consent(fresh: Callable[..., Cluster]) -> None:
    """The recipient signs up at the new cluster, and then clicks an old link again."""
    old, new = fresh(name="old"), fresh(name="new")
    run(old, "addresses", "on")
    before, after = Api(old.node), Api(new.node)
    again, stays = address(), address()
    exporter = Api(old.node, old.add_key("export", "addresses"))

    def export() -> str:
        answer = exporter.send("GET", "/v1/export?include=addresses")
        assert answer.status == 200, answer.text
        return answer.text

    for who in (again, stays):
        before.suppress(who)
    first = export()
    run(new, "import", "-", stdin=first)
    for who in (again, stays):
        assert after.consent(who, after.ids(who)).status == 200
    before.suppress(again)
    second = eventually(lambda: (rows := export()) != first and rows, "the later opt-out")
    rows = [json.loads(line) for line in second.splitlines()]
    assert [row["since"] for row in rows] == [
        json.loads(line)["since"] for line in first.splitlines()]
    older = "".join(json.dumps(row | {"latest": None}) + "\n" for row in rows)
    warned = run(new, "import", "-", "--skip-resubscribed", stdin=older)
    assert "only the time of the first opt-out" in warned.stderr
    done = run(new, "import", "-", "--skip-resubscribed", stdin=second)
    assert "warning" not in done.stderr
    assert [after.decision(who) for who in (again, stays)] == ["deny", "allow"]


def test_an_opt_out_that_was_imported_after_a_consent(fresh: Callable[..., Cluster]) -> None:
    """The record of a list that repeats an opt-out equals that of one which does not."""
    old, new = fresh(name="old"), fresh(name="new")
    run(old, "addresses", "on")
    after = Api(new.node)
    once, twice, by_http = address(), address(), address()
    for who in (once, twice, by_http):
        after.suppress(who)
        assert after.consent(who, after.ids(who)).status == 200
    dates = [(who, "2026-03-01") for who in (once, twice, by_http)]
    dates.append((twice, datetime.now(UTC).date().isoformat()))
    run(old, "import", "-", *NEWS, "--reason", "unsubscribe",
        stdin="email,unsubscribed_at\n" + "".join(f"{who},{day}\n" for who, day in dates))
    export = Api(old.node, old.add_key("export", "addresses")).send(
        "GET", "/v1/export?include=addresses").text
    rows = {json.loads(line)["address"]: line + "\n" for line in export.splitlines()}
    assert len({(row["since"], row["latest"]) for row in map(json.loads, rows.values())}) == 1
    done = run(new, "import", "-", "--skip-resubscribed", stdin=rows[once] + rows[twice])
    assert ":1: warning: 2 rows suppressed although `since` is before" in done.stderr
    assert [after.decision(who) for who in (once, twice)] == ["deny", "deny"]
    answer = after.ok("POST", "/v1/import?skip_resubscribed=true", rows[by_http],
                      media_type="application/x-ndjson")
    assert answer["imported_after_consent"] == {"count": 1, "line": 1}
