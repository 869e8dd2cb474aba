"""Lists with subscription states: `import`, the HTTP route and `check --file` never guess."""

import datetime
import gzip
import json
import re
import shlex
from urllib.parse import quote

import pytest

from api import Api, problem
from cluster import address, eventually, quell
from sample_lists import AMBIGUOUS, CLEAR, People

NEWS = ("--stream", "marketing", "--topic", "news")
PLACE = "/v1/import?stream=marketing&topic=news"


def run(api, *words, **named):
    return quell(*words, *NEWS, "--cluster", api.node.cluster.file, **named)


def post(api, text, query=""):
    return api.send("POST", PLACE + query, text, media_type="application/octet-stream")


def listed_as_left(done):
    return [line.split("\t")[1] for line in done.stdout.splitlines() if line.endswith("\tlist")]


@pytest.mark.parametrize("name", CLEAR)
def test_only_those_who_left_are_stopped(api, tmp_path, name):
    """By `check --file`, by `import` and by the route."""
    people = People(CLEAR[name], tmp_path)
    assert listed_as_left(run(api, "check", "--file", people.file)) == people.left
    assert run(api, "import", people.file).returncode == 0
    assert people.denied(api) == people.left
    people = People(CLEAR[name], tmp_path)
    assert post(api, people.text).status == 200 and people.denied(api) == people.left


@pytest.mark.parametrize("name", AMBIGUOUS)
def test_an_ambiguous_list_is_refused(api, tmp_path, name):
    """No doubtful row is written until a condition says which value means opt-out."""
    template, shown, condition = AMBIGUOUS[name]
    people = People(template, tmp_path)
    for words in (("import", people.file), ("import", "-"), ("check", "--file", people.file)):
        done = run(api, *words, stdin=people.text)
        assert done.returncode == 64 and "allow" not in done.stdout, done
        assert shown in done.stderr and "--where" in done.stderr and "--all" in done.stderr
    detail = problem(post(api, people.text), 400)["detail"]
    assert shown in detail and "`where=" in detail and "`all=true`" in detail
    assert people.denied(api) == people.left[:-1]
    checked = run(api, "check", "--file", people.file, "--where", condition)
    assert listed_as_left(checked) == people.left
    assert run(api, "import", people.file, "--where", condition).returncode == 0
    assert people.denied(api) == people.left
    people = People(template, tmp_path)
    assert post(api, people.text, "&where=" + quote(condition)).status == 200
    assert people.denied(api) == people.left


def printed_flags(text, name):
    """The flags of this name in a message, as a shell reads them; placeholders are left out."""
    flags = re.findall(rf"--{name} (?:'[^']*'|\\')+", text)
    return shlex.split(" ".join(flag for flag in flags if "=VALUE" not in flag))


@pytest.mark.parametrize("columns, stays, left", [
    ("No Bulk Emails (User Opt Out)", "0", "1"), ("do_not_solicit", "", "x"),
    ("Exclude from Ann's newsletter", "FALSE", "TRUE"), ("opt_out_channel", "", "email"),
    ("dnc_legacy", "", "2024-05-01"), ("optout_a,optout_events", "0,0", "0,1")])
def test_an_opt_out_column_beside_a_subscription(api, tmp_path, columns, stays, left):
    """The list is refused, and the flag in the refusal settles it."""
    people = People(f"email,Do Not Email,{columns}\nSTAYS,0,{stays}\nLEFT,1,{stays}\nLEFT,0,{left}",
                    tmp_path)
    assert run(api, "check", "--file", people.file).returncode == 64
    problem(post(api, people.text), 400)
    done = run(api, "import", people.file)
    assert done.returncode == 64 and people.denied(api) == people.left[:1], done
    flags = printed_flags(done.stderr, "where")
    assert listed_as_left(run(api, "check", "--file", people.file, *flags)) == people.left
    assert run(api, "import", people.file, *flags).returncode == 0
    assert people.denied(api) == people.left


@pytest.mark.parametrize("template", [
    "email,active\nLEFT,t\nSTAYS,f", "email,status\nLEFT,Active\nSTAYS,removed",
    "email,reason,enabled\nLEFT,unsubscribe,1\nSTAYS,unsubscribe,0",
    '{"email":"LEFT","is_active":true}\n{"email":"STAYS","is_active":false}'])
def test_a_block_list(api, tmp_path, template):
    """`active` is guessed only on request, and each reading has its flag."""
    people = People(template, tmp_path)
    warned = run(api, "import", people.file, "--dry-run", "--no-strict")
    assert warned.returncode == 0 and "block list" in warned.stderr, warned
    for source in (people.file, "-"):
        done = run(api, "import", source, stdin=people.text)
        assert done.returncode == 64 and not set(people.denied(api)) & set(people.stays), done
    assert "`only=" in problem(post(api, people.text), 400)["detail"]
    usual = run(api, "import", people.file, "--dry-run", *printed_flags(done.stderr, "where"))
    assert (usual.returncode, usual.stdout) == (0, warned.stdout)
    assert "block list" not in usual.stderr
    flags = printed_flags(warned.stderr, "only")
    done = run(api, "import", people.file, *flags)
    assert done.returncode == 0 and "warning" not in done.stderr, done
    assert people.denied(api) == people.left
    people = People(template, tmp_path)
    assert post(api, people.text, "&only=" + quote(flags[1])).status == 200
    assert people.denied(api) == people.left


def test_only_overrules_other_columns(api, tmp_path):
    people = People("email,list,status\nLEFT,a,active\nSTAYS,b,cleaned", tmp_path)
    done = run(api, "check", "--file", people.file, "--only", "list=a")
    assert listed_as_left(done) == people.left and "1 row with a value" in done.stderr, done
    for flags in (("--only", "lost=a"), ("--only", "list=a", "--where", "list=b")):
        assert run(api, "import", people.file, *flags).returncode == 64
    assert run(api, "import", people.file, "--only", "list=a").returncode == 0
    assert people.denied(api) == people.left


@pytest.mark.parametrize("header, usual, last, flags, code", [
    ("subscribed,gesperrt_kz", "yes,0", "yes,1", (), 64),
    ("code,optout_events", "A,0", "A,1", ("--where", "code=B"), 64),
    ("Zustand", "aktiv", "beendet", (), 64), ("Art", "subscribed", "gone", (), 64),
    ("topic", "news", "offers", (), 64),
    ("status,city", "active,Bern", "unsubscribed,Rome", (), 0)])
def test_strict_judges_the_whole_file(tmp_path, header, usual, last, flags, code):
    """The last row, far behind the first thousand, raises a doubt or removes one."""
    file = tmp_path / "list.csv"
    file.write_text(f"email,{header}\n" + f"a@people.example,{usual}\n" * 1_100
                    + f"b@people.example,{last}\n")
    assert quell("import", file, "--dry-run", "--no-strict", *flags).returncode != 64
    done = quell("import", file, "--dry-run", *flags)
    assert done.returncode == code, done
    assert not code or f"`{header.split(',')[-1]}`" in done.stderr


@pytest.mark.parametrize("column", ["subscriber_type", "type", "x"])
def test_unknown_values_beside_unsubscribed(api, tmp_path, column):
    """Buttondown calls its subscribers `regular`."""
    people = People(f"email,{column}\nSTAYS,regular\nLEFT,unsubscribed", tmp_path)
    assert run(api, "import", people.file).returncode == 64 and people.denied(api) == people.left


def test_empty_cells_beside_opt_out_dates(api, tmp_path):
    """An audience and an opt-out list with gaps look the same."""
    people = People("email,unsubscribed_at\nSTAYS,\nLEFT,2024-05-01", tmp_path)
    done = run(api, "import", people.file)
    assert done.returncode == 64 and "`(a date)` in 1 row" in done.stderr, done
    assert run(api, "import", people.file, "--where", "unsubscribed_at=*").returncode == 0
    assert people.denied(api) == people.left


def test_all_suppresses_every_row(api, tmp_path):
    """listmonk's `status` describes the account, also in an export of unsubscribed people."""
    template = "email,status\nLEFT,enabled\nLEFT,blocklisted"
    people = People(template, tmp_path)
    assert run(api, "import", people.file, "--all").returncode == 0
    assert people.denied(api) == people.left
    people = People(template, tmp_path)
    assert post(api, people.text, "&all=true").status == 200 and people.denied(api) == people.left


def test_conditions_that_miss(api, tmp_path):
    """A wrong column is refused, a wrong value is pointed out, and other columns still stop."""
    people = People("email,consent_code,unsubscribed\nSTAYS,A,no\nLEFT,A,yes", tmp_path)
    for flags in (("--where", "code=B"), ("--where", "B"), ("--where", "consent_code=B", "--all")):
        assert run(api, "import", people.file, *flags).returncode == 64
    problem(post(api, people.text, "&where=code%3DB"), 400)
    problem(post(api, people.text, "&all=perhaps"), 400)
    done = run(api, "import", people.file, "--where", "consent_code=B")
    assert "no row has the value `b`" in done.stderr and people.denied(api) == people.left


@pytest.mark.parametrize("column, values", [
    ("vip", ("true", "false")), ("unsubscribe_source", ("link", "support")),
    ("state", ("CA", "OK")), ("status", ("gold", "silver")), ("newsletter", ("Spring", "Fall"))])
def test_a_guess_about_an_unfamiliar_column(api, tmp_path, column, values):
    """Everybody is suppressed, with a warning that names the column."""
    people = People(f"email,{column}\nLEFT,{values[0]}\nLEFT,{values[1]}", tmp_path)
    done = run(api, "import", people.file, "--no-strict")
    assert done.returncode == 0 and f"not interpreted: `{column}`" in done.stderr, done
    assert people.denied(api) == people.left
    assert f"`{column}`" in post(api, people.text, "&strict=false").json()["warnings"][0]


def test_the_summary_names_column_and_value(api, tmp_path):
    people = People("email,status,blocked\nSTAYS,active,no\nSTAYS,active,no\nLEFT,active,yes\n"
                    "LEFT,cleaned,no", tmp_path)
    assert run(api, "import", people.file).stdout.splitlines()[1:] == [
        "  1 row read as an opt-out, because `status` is `cleaned`",
        "  1 row read as an opt-out, because `blocked` is `yes`",
        "  2 rows skipped, because `blocked` is `no`"]
    decisions = json.loads(run(api, "import", people.file, "--json").stdout)["decisions"]
    assert decisions[2] == {"action": "skip", "column": "blocked", "value": "no", "count": 2}
    assert post(api, people.text).json()["decisions"] == decisions


def test_values_that_are_not_shown(api):
    """Neither an address nor a terminal's control sequence gets into a message."""
    text = f"email,consent\n{address()},x@people.example\n{address()},\x1b[2Jgone\n"
    done = run(api, "import", "-", stdin=text)
    assert done.returncode == 64 and "`(other text)` in 2 rows" in done.stderr, done
    assert "@" not in done.stderr and "\x1b" not in done.stderr


def test_a_sign_up_date_is_no_opt_out_date(api):
    def since(who):
        # Null for a moment after another test's large import.
        return eventually(lambda: api.check(who)["since"], "the time of the suppression")
    contact, dated, bounced = address(), address(), address()
    done = run(api, "import", "-",
               stdin=f"email,status,created_at\n{contact},unsubscribed,2021-03-01\n")
    assert "sign-up date" in done.stderr and not since(contact).startswith("2021")
    post(api, f"email,subscribed,created_at,email_unsubscribed_at\n{dated},no,2021-03-01,"
              "2022-04-01 10:00:00.1 +0000 UTC\n")
    assert since(dated).startswith("2022-04-01T10")
    post(api, f"email,status,created\n{bounced},5.1.1,2021-03-01\n")
    assert since(bounced).startswith("2021-03-01")


def test_a_cell_erases_only_with_a_flag(api):
    def reasons(who):
        return [mark["reason"] for mark in api.marks(who)]
    people = [address() for _ in range(4)]
    done = run(api, "import", "-", stdin=f"email,reason\n{people[0]},GDPR\n")
    assert "--allow-erasure" in done.stderr
    answer = post(api, f"email,status\n{people[1]},erased\n").json()
    assert "allow_erasure" in answer["warnings"][0]
    run(api, "import", "-", "--allow-erasure", stdin=f"email,reason\n{people[2]},GDPR\n")
    post(api, f"email,reason\n{people[3]},GDPR\n", "&allow_erasure=true")
    assert [reasons(who) for who in people] == [["import"], ["import"], ["erasure"], ["erasure"]]


def test_rows_older_than_a_consent(api):
    """Counted always; skipped if the consent covers the mail that the row stops."""
    counted, skipped, wider = people = [address() for _ in range(3)]
    for who in people:
        api.suppress(who)
        assert api.consent(who, api.ids(who)).status == 200
    row = "email,unsubscribed_at\n{},2020-01-01\n".format
    done = run(api, "import", "-", "--json", "--no-skip-resubscribed", stdin=row(counted))
    assert json.loads(done.stdout)["before_consent"] == 1 and "resubscribed later" in done.stderr
    done = run(api, "import", "-", "--json", stdin=row(skipped))
    assert done.returncode == 0 and json.loads(done.stdout)["resubscribed"] == 1, done
    answer = api.ok("POST", "/v1/import?stream=marketing&skip_resubscribed=true", row(wider),
                    media_type="text/csv")
    assert (answer["before_consent"]["count"], answer["resubscribed"]["count"]) == (1, 0)
    assert [api.decision(who) for who in people] == ["deny", "allow", "deny"]


def test_a_day_may_end_after_a_consent(api):
    who = address()
    api.suppress(who)
    assert api.consent(who, api.ids(who)).status == 200
    day = datetime.datetime.now(datetime.UTC).date()
    run(api, "import", "-", "--skip-resubscribed", stdin=f"email,unsubscribed_at\n{who},{day}\n")
    assert api.decision(who) == "deny"


def test_a_chosen_segment_has_no_opt_out_date(api):
    """Its `created_at` is the sign-up date; the time of a chosen event is that of the opt-out."""
    def since(column, value):
        who = address()
        post(api, f"email,{column},created_at\n{who},{value},2021-03-01\n", f"&where=2%3D{value}")
        return eventually(lambda: api.check(who)["since"], "the time of the suppression")
    assert not since("segment", "left").startswith("2021")
    assert since("event", "unsubscribe").startswith("2021")


@pytest.mark.parametrize("columns, cells, reason", [
    ("status,bounce_type", "unsubscribed,soft", "unsubscribe"),
    ("status,bounce_type,expires", "unsubscribed,soft,2020-01-01", "unsubscribe"),
    ("subscribed,reason", "no,pause", "import"),
    ("status,unsubscribed_at", "soft_bounce,2024-05-01", "import"),
    ("status,bounce_type,bounced_at", "bounced,soft,2024-05-01", "soft_bounce")])
def test_a_reason_that_expires_hides_no_opt_out(api, columns, cells, reason):
    who = address()
    assert run(api, "import", "-", stdin=f"email,{columns}\n{who},{cells}\n").returncode == 0
    assert [mark["reason"] for mark in api.marks(who)] == [reason]


@pytest.mark.parametrize("column, reason", [
    ("has_hard_bounced", "hard_bounce"), ("marked_email_as_spam", "complaint"),
    ("IsSpamComplaining", "complaint"), ("email_invalid", "import")])
def test_the_name_of_a_column_gives_the_reason(api, column, reason):
    who = address()
    row = json.dumps({"email": who, "unsubscribed": False, column: True})
    assert run(api, "import", "-", stdin=row + "\n").returncode == 0
    assert [mark["reason"] for mark in api.marks(who)] == [reason]


def test_a_list_check_names_what_it_did_not_read(api, tmp_path):
    """Unknown values beside an opt-out, and codes in a column that `--where` does not name."""
    people = People("email,source\nLEFT,List Unsubscribe\nSTAYS,Bounce Rule", tmp_path)
    assert "not interpreted: `source`" in run(api, "check", "--file", people.file).stderr
    people = People("email,permission,deliverability\nLEFT,O,D\nSTAYS,I,U", tmp_path)
    done = run(api, "check", "--file", people.file, "--where", "permission=O", "--no-strict")
    assert "not interpreted: `deliverability`" in done.stderr, done


def test_an_undone_import_is_no_consent(api):
    who = address()
    text = f"email,unsubscribed_at\n{who},2020-01-01\n"
    post(api, text)
    eventually(lambda: post(api, text, "&undo=2019-01-01").status == 200, "the undo")
    assert api.decision(who) == "allow"
    assert post(api, text, "&skip_resubscribed=true").json()["accepted"] == 1


def test_repeated_rows_count_once(fresh):
    """Within one request, across the requests of one command, and in a dry run."""
    api = Api(fresh().node)

    def twice(count):
        rows = "".join(address() + "\n" for _ in range(count))
        return rows + rows.upper()
    answer = post(api, twice(2_000)).json()
    assert (answer["accepted"], answer["already"]) == (2_000, 2_000)
    text = twice(10_000)
    assert json.loads(run(api, "import", "-", "--json", stdin=text).stdout)["accepted"] == 10_000
    dry = quell("import", "-", "--dry-run", "--json", stdin=twice(3))
    assert json.loads(dry.stdout)["people"] == 3


def test_may_send_has_the_mailbox_that_was_read(api, tmp_path):
    people = [sign + address() for sign in ("-", "=", "'", "%20", "")]
    named = "-" + address()
    file = tmp_path / "list.csv"
    file.write_text("email\n" + "\n".join([*people, f"Carl <{named}>"]) + "\n")
    assert run(api, "check", "--file", file, "--into", tmp_path / "out").returncode == 0
    assert (tmp_path / "out" / "may-send.txt").read_text().split() == [*people, named]


def test_a_star_inside_an_address_is_literal(api):
    star = "sales*@star.example"
    assert "literal mailbox" in run(api, "suppress", star).stderr
    assert "literal mailbox" in run(api, "import", "-", stdin=f"{address()}\n{star}\n").stderr
    assert "literal mailbox" in post(api, star + "\n").json()["warnings"][0]
    assert run(api, "suppress", address()).stderr == ""


@pytest.mark.parametrize("body, why", [
    (b"PAR1\x15\x04\x15 \x00\nann@parquet.example\n\x00PAR1", "Parquet"),
    (gzip.compress(b"email\na@people.example\n" + b"x\n" * 50_000), "rows were rejected"),
    (gzip.compress(b"email\na@people.example\n" + (b" " * 9_999 + b"\n") * 2_000), "expands"),
], ids=["parquet", "rejected rows", "expansion"])
def test_what_is_no_list_is_refused(api, tmp_path, body, why):
    assert why in problem(post(api, body), 400)["detail"]
    (tmp_path / "list").write_bytes(body)
    done = run(api, "import", tmp_path / "list")
    assert done.returncode == 65 and why in done.stderr.splitlines()[-1], done.stderr[-500:]
    assert api.decision("ann@parquet.example") == "allow"


@pytest.mark.parametrize("around, is_partial", [
    ({"NextToken": "c2Vj"}, True), ({"paging": {"next": "https://example.com/2"}}, True),
    ({"has_more": True}, True), ({"total_items": 2}, True),
    ({"NextToken": None, "has_more": False, "next": "", "total": 1}, False)])
def test_one_page_of_several(api, around, is_partial):
    """The members around the rows show that the saved response is incomplete."""
    who = address()
    text = json.dumps({"items": [{"email": who, "next": "x"}], **around})
    done = run(api, "import", "-", stdin=text)
    assert (done.returncode, "one page" in done.stderr) == (64 * is_partial, is_partial), done
    assert api.decision(who) == "deny"
    done = run(api, "import", "-", "--no-strict", stdin=text)
    assert (done.returncode, "one page" in done.stderr) == (0, is_partial), done
    for query, status in (("", 400 if is_partial else 200), ("&strict=false", 200)):
        answer = api.send("POST", f"/v1/import?stream=marketing{query}", text,
                          media_type="application/json")
        assert answer.status == status, answer.body


@pytest.mark.parametrize("count", [1, 1_500])
def test_a_flag_in_every_row_is_no_doubt(api, count):
    """It divides no rows, over HTTP as for the command."""
    rows = [{"email": address(), "imported": True} for _ in range(count)]
    for text in (json.dumps(rows), "\n".join(map(json.dumps, rows))):
        assert post(api, text).status == 200
        assert run(api, "import", "-", stdin=text).returncode == 0


@pytest.mark.parametrize("number, time", [("45730", "00:00"), ("45730.75", "18:00")])
def test_day_numbers_are_dates(api, number, time):
    """A spreadsheet writes them once a column has lost its format."""
    who = address()
    post(api, f"email,unsubscribed_at\n{who},{number}\n")
    assert api.marks(who)[0]["since"].startswith(f"2025-03-14T{time}")


@pytest.mark.parametrize("stream, stopping", [("*", 2), ("marketing", 1), ("transactional", 3)])
def test_the_summary_names_the_effects(api, stream, stopping):
    """Rows that expire, and rows that stop password resets."""
    rows = {address(): reason for reason in ("soft bounce", "manual", "legal", "unsubscribe")}
    text = "email,reason\n" + "".join(f"{who},{reason}\n" for who, reason in rows.items())
    done = quell("import", "-", "--stream", stream, "--cluster", api.node.cluster.file, stdin=text)
    assert "1 row will expire" in done.stderr, done
    assert re.search(rf"{stopping} rows? will stop transactional", done.stderr), done
    assert [api.decision(who, "transactional", "*") for who in rows].count("deny") == stopping
