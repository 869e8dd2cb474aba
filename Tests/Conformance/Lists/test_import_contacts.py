"""`--contacts`: an export that has lost its subscription states suppresses no subscriber."""

import json

import pytest

from api import problem
from cluster import address, quell
from imports import decisions

PLACE = "/v1/import?stream=marketing&contacts=true"
BAD_NIGHTS = [
    ("", "", ""), (",name", ",Ada", ",Bob"), (",status", ",", ","), (",status", ",#N/A", ",#N/A"),
    (",status", ",#REF!", ",#REF!"), (",left_on", ",", ",2024-03-21"),
    (",status", ",subscribed", ",gone"), (",status", ",", ",unsubscribed"),
    (",reason", ",", ",unsubscribed"), (",has_hard_bounced", ",false", ",false"),
    (",status,opt_out", ",subscribed,#REF!", ",subscribed,#REF!"),
    (",status,unsubscribed_at", ",subscribed,#REF!", ",unsubscribed,#REF!"),
    (",status,reason", ",subscribed,#VALUE!", ",unsubscribed,#VALUE!")]
"""The columns after the address, a subscriber's cells, and the cells of someone who has left."""


def run(api, *words, **named):
    return quell("import", *words, "--stream", "marketing", "--cluster", api.node.cluster.file,
                 **named)


def post(api, text, query=""):
    return api.send("POST", PLACE + query, text, media_type="text/plain")


def night(columns, stays, leaves):
    people = address(), address()
    return people, f"email{columns}\n{people[0]}{stays}\n{people[1]}{leaves}\n"


def as_json(text):
    names, *rows = (line.split(",") for line in text.splitlines())
    return "".join(
        json.dumps({name.replace("email", "address"): cell
                    for name, cell in zip(names, row, strict=True) if cell}) + "\n" for row in rows)


@pytest.mark.parametrize("columns, stays, leaves", BAD_NIGHTS)
def test_a_row_without_a_state_is_doubtful(api, columns, stays, leaves):
    people, text = night(columns, stays, leaves)
    done = run(api, "-", "--contacts", stdin=text)
    assert done.returncode == 64, done
    assert "--all" not in done.stderr
    for body in text, as_json(text):
        problem(post(api, body), 400)
    assert decisions(api, *people) == ["allow", "deny" if "unsubscribed" in leaves else "allow"]


@pytest.mark.parametrize("columns, stays, leaves, flags, is_settled", [
    (",status", ",subscribed", ",unsubscribed", [], True),
    (",status,reason", ",subscribed,", ",unsubscribed,too many messages", [], True),
    (",status,reason", ",subscribed,", ",,too many messages", ["--where", "reason=*"], True),
    (",active", ",true", ",false", ["--strict"], True),
    (",code", ",A", ",B", ["--where", "code=B"], True),
    (",code", ",A", ",B", ["--only", "code=B"], True),
    (",consent", ",true", ",", ["--where", "consent="], True),
    (",code,status", ",,subscribed", ",B,", ["--where", "code=B"], True),
    (",code,status", ",,subscribed", ",B,", ["--only", "code=B"], False),
    (",code", ",", ",B", ["--where", "code=B"], False),
    (",code", ",#N/A", ",B", ["--where", "code=B"], False),
    (",status", ",subscribed", ",unsubscribed", ["--ignore-column", "status"], False),
    (",status", ",subscribed", ",unsubscribed", ["--all"], False)])
def test_what_settles_a_row(api, columns, stays, leaves, flags, is_settled):
    expected = ["allow", "deny" if is_settled or "B" in leaves else "allow"]
    people, text = night(columns, stays, leaves)
    done = run(api, "-", "--contacts", *flags, stdin=text)
    assert (done.returncode, decisions(api, *people)) == (0 if is_settled else 64, expected), done
    people, text = night(columns, stays, leaves)
    answer = post(api, text, "&" + "=".join([flags[0][2:].replace("-", "_"), *flags[1:]])
                  if flags else "")
    assert (answer.status, decisions(api, *people)) == (200 if is_settled else 400, expected)


@pytest.mark.parametrize("columns, stays, leaves, named", [
    (",state", ",subscribed", ",", "state"),
    (",status,opt_out", ",subscribed,#REF!", ",subscribed,#REF!", "opt_out")])
def test_the_refusal_names_the_column(api, columns, stays, leaves, named):
    detail = problem(post(api, night(columns, stays, leaves)[1]), 400)["detail"]
    assert f"in that line, `{named}` is empty or not recognized" in detail


@pytest.mark.parametrize("spelling", ["@", "%40"])
def test_a_late_row(api, tmp_path, spelling):
    """The opt-outs before and after it are stored."""
    first, late, last = people = address(), address(), address()
    text = (f"email,status\n{first},unsubscribed\n" + "stays@example.org,subscribed\n" * 1_200
            + f"{late.replace('@', spelling)},\n{last},unsubscribed\n")
    (tmp_path / "list.csv").write_text(text)
    for words in ["-"], ["/dev/stdin"], [tmp_path / "list.csv"], ["-", "--dry-run"]:
        done = run(api, *words, "--contacts", stdin=text)
        assert done.returncode == 64 and "line 1203 has none (1 of 1203 rows)" in done.stderr, done
    answer = problem(post(api, text), 400)
    assert (answer["already"], answer["doubtful"]) == (2, {"count": 1, "line": 1_203})
    assert decisions(api, *people) == ["deny", "allow", "deny"]


def test_advice_says_when_it_would_suppress_every_row(api):
    def said(*cells, flags=()):
        return run(api, "-", "--strict", *flags, stdin=night(*cells)[1]).stderr

    assert "--ignore-column 'vip'. That suppresses every row." in said(",vip", ",yes", ",no")
    assert "--ignore-column 'vip'. Otherwise" in said(
        ",vip,status", ",yes,subscribed", ",no,subscribed")
    active = ",status", ",active", ",active"
    assert "--only 'status=active', which would suppress every row" in said(*active)
    assert "--only" not in said(*active, flags=["--contacts"])
    quiet = ",status", ",subscribed", ",subscribed"
    assert "--all, which suppresses them all" in said(*quiet)
    assert "--all" not in said(*quiet, flags=["--contacts"])
