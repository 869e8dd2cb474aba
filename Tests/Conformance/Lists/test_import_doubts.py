"""An import stores every recognized opt-out and no doubtful row, and then names what decides."""

import json
import shlex

import pytest

from api import problem
from cluster import address
from imports import decisions
from quell_client import Client, QuellError
from sample_lists import People, records
from subscriber import run

NEWS = ("--stream", "marketing", "--topic", "news")
PLACE = "/v1/import?stream=marketing&topic=news"
BOM = b"\xef\xbb\xbf"

# A list whose `LEFT` rows are recognized opt-outs, and an option that its failure names.
DOUBTFUL = {
    "an unknown state": ("email,status\nSTAYS,subscribed\nSTAYS,pending\nLEFT,unsubscribed",
                         "where"),
    "only unknown states": ("email,status\nSTAYS,gold\nSTAYS,silver", "all"),
    "a new column": ("email,status,vip\nSTAYS,subscribed,no\nSTAYS,subscribed,yes\n"
                     "LEFT,unsubscribed,no", "ignore-column"),
    "a flag in a plain list": ("email,robinson\nSTAYS,yes\nSTAYS,no", "where"),
    "a flag beside reasons": ("email,reason,vip\nLEFT,spam,yes\nSTAYS,,no", "ignore-column"),
    "a block list": ("email,active\nSTAYS,true\nSTAYS,false", "only"),
    "a block that has ended": ("email,reason,active\nLEFT,spam,1\nSTAYS,spam,0", "only"),
    "an inactive contact who left": (
        "email,active,unsubscribed_at\nSTAYS,1,\nSTAYS,0,\nLEFT,0,2024-05-01", "only"),
    "nobody has left": ("email,name,unsubscribed\nSTAYS,Ann,\nSTAYS,Bo,", "all"),
    "no date yet": ("email,unsubscribed_at\nSTAYS,", "all"),
    "no source yet": ("email,unsubscribe_source\nSTAYS,", "all"),
    "an empty state": ("email,state\nSTAYS,subscribed\nSTAYS,", "all"),
    "no state in JSON": ('{"email":"STAYS"}\n{"email":"STAYS","status":"subscribed"}', "all"),
    "never subscribed": ("email,status\nSTAYS,never subscribed\nLEFT,cleaned",
                         "skip-never-subscribed"),
    "not subscribed": ("email,status\nSTAYS,not subscribed\nLEFT,unsubscribed",
                       "skip-never-subscribed"),
    "a broken formula": ("email,unsubscribed_at\nSTAYS,#REF!\nLEFT,2024-05-01", "where"),
    "text in a subscriber's row": (
        "email,status,reason\nSTAYS,subscribed,met at a fair\nLEFT,unsubscribed,bored", "where"),
    "an unclear channel": ("email,channel\nSTAYS,phone\nLEFT,email", "ignore-column"),
    **{f"only {name}": (f"email,{name}\nSTAYS,1\nSTAYS,0", "where")
       for name in ("active_subscription", "login_blocked", "bounce_count")},
    "an instruction as a tag": ("email,tags\nSTAYS,customer\nLEFT,do-not-email", "where"),
    "one of several tags": ('email,tags\nSTAYS,customer\nLEFT,"customer, unsubscribed"', "where"),
    "no reason for leaving": ("email,unsubscribe_reason\nSTAYS,\nLEFT,too many", "where"),
    "a log of events": ("email,event\nSTAYS,open\nLEFT,unsubscribe", "where"),
    "a login without a consent": (
        '{"email":"STAYS","state":"disabled","email_marketing_consent":null}\n'
        '{"email":"STAYS","state":"enabled","email_marketing_consent":{"state":"subscribed"}}',
        "ignore-column"),
    "text beside an empty state": ("email,status,reason\nSTAYS,,moved\nLEFT,,spam", "where"),
    "a channel in the app": ("email,channel\nSTAYS,in_app\nSTAYS,text\nLEFT,email", "only"),
}


def post(api, body, query="", media_type="text/csv"):
    return api.send("POST", PLACE + query, body, media_type=media_type)


@pytest.fixture(name="client")
def _client(cluster):
    with Client([cluster.node.http], cluster.api_key) as client:
        yield client


@pytest.mark.parametrize("name", DOUBTFUL)
def test_the_rule_holds_for_files_pipes_http_and_python(cluster, api, client, tmp_path, name):
    template, option = DOUBTFUL[name]
    parameter = f"`{option.replace('-', '_')}="
    for is_piped in False, True:
        people = People(template, tmp_path)
        done = run(cluster, "import", "-" if is_piped else people.file, *NEWS, "--json", code=64,
                   stdin=people.text)
        assert f"--{option}" in done.stderr and people.denied(api) == people.left
        assert json.loads(done.stdout)["accepted"] == len(people.left)
    people = People(template, tmp_path)
    answer = problem(post(api, people.text), 400)
    assert parameter in answer["detail"] and people.denied(api) == people.left
    assert (answer["accepted"], answer["invalid"]) == (len(people.left), 0) and answer["id"]
    people = People(template, tmp_path)
    with pytest.raises(QuellError, match=f"{parameter}.*ID is"):
        client.import_list(people.file, stream="marketing")
    assert people.denied(api) == people.left


def test_opt_outs_after_a_late_doubt_are_stored(cluster, api, tmp_path):
    template = ("email,status\nLEFT,unsubscribed\n" + "s@people.example,subscribed\n" * 1_200
                + "STAYS,pending\nLEFT,unsubscribed")
    people = People(template, tmp_path)
    assert problem(post(api, people.text), 400)["doubtful"] == {"count": 1, "line": 1_203}
    assert people.denied(api) == people.left
    for flags in [], ["--no-strict"]:
        people = People(template, tmp_path)
        done = run(cluster, "import", "-", *NEWS, *flags, code=64, stdin=people.text)
        assert "1 doubtful row" in done.stderr and people.denied(api) == people.left


def test_the_command_judges_the_first_row_by_the_last(cluster, api, tmp_path):
    people = People("email,vip\nSTAYS,no\n" + "s@people.example,no\n" * 1_200 + "STAYS,yes",
                    tmp_path)
    run(cluster, "import", "-", *NEWS, code=64, stdin=people.text)
    assert people.denied(api) == []


def test_a_stream_fails_for_a_row_that_it_held_back(api, tmp_path):
    """Its last row shows that the list is no block list, but too late for an inactive one."""
    active = "s@people.example,active\n" * 1_200
    people = People(f"email,status\n{active}LEFT,unsubscribed", tmp_path)
    assert post(api, people.text).status == 200
    people = People(f"email,status\nSTAYS,inactive\n{active}LEFT,unsubscribed", tmp_path)
    assert "`where=status=inactive`" in problem(post(api, people.text), 400)["detail"]
    assert people.denied(api) == people.left


@pytest.mark.parametrize("template, flags", [
    ("email,name\nLEFT,Ann\nLEFT,", ""), ("email,reason\nLEFT,spam\nLEFT,", ""),
    ("email,city,state\nLEFT,Fresno,CA\nLEFT,,", ""), ("email,stream\nLEFT,outbound", ""),
    ("email,status\nSTAYS,subscribed\nLEFT,not subscribed", ""),
    ("email,channel\nSTAYS,SMS\nSTAYS,push\nLEFT,email\nLEFT,web", ""),
    ("email,channel,status\nSTAYS,sms,unsubscribed\nLEFT,email,unsubscribed", ""),
    ("email,channel\nLEFT,sms\nSTAYS,email", "--where channel=sms"),
    ("email,signup_channel\nLEFT,sms", ""), ("email,customer\nLEFT,0\nLEFT,1", "--ref-column 2"),
    ("email,status,channel\nLEFT,unsubscribed,phone\nSTAYS,subscribed,email", ""),
    ("email,channel,status\nSTAYS,sms,unsubscribed\nLEFT,email,unsubscribed",
     "--only status=unsubscribed"),
    ("email,active\nSTAYS,true\nLEFT,false", "--no-strict"),
    ("email,status\nLEFT,gold\nLEFT,silver", "--no-strict"),
    ("email,unsubscribed\nSTAYS,\nLEFT,yes", "--where unsubscribed=yes")])
def test_a_list_without_a_doubt(cluster, api, tmp_path, template, flags):
    people = People(template, tmp_path)
    run(cluster, "import", people.file, *NEWS, *shlex.split(flags))
    assert people.denied(api) == people.left


def test_python_takes_the_options_that_decide(api, client, tmp_path):
    for template, option in [
            ("email,active\nLEFT,true\nSTAYS,false", {"only": "active=true"}),
            ("email,vip\nLEFT,yes\nLEFT,no", {"ignore_column": ["vip"]}),
            ("email,vip\nLEFT,yes\nLEFT,no", {"strict": False}),
            ("email,status\nLEFT,never subscribed", {"skip_never_subscribed": False})]:
        people = People(template, tmp_path)
        client.import_list(people.file, stream="marketing", **option)
        assert people.denied(api) == people.left


def resubscribed(api):
    who = address()
    api.suppress(who)
    assert api.consent(who, api.ids(who)).status == 200
    return who


@pytest.mark.parametrize("columns, cells, decision", [
    ("status,unsubscribed_at", "unsubscribed,2020-01-01", "allow"),
    ("unsubscribed_at,bounced_at", "2020-01-01,", "allow"),
    ("name,created_at", "Ann,2020-01-01", "deny"),
    ("status,bounced_at", "unsubscribed,2020-01-01", "deny"),
    ("status,suppressed_at", "unsubscribed,2020-01-01", "deny"),
    ("opted_out_at,unsubscribed_at", "2020-01-01,2021-01-01", "deny"),
    ("stream,topic,reason,since", "marketing,news,unsubscribe,2020-01-01T09:00:00.000Z", "deny")])
def test_only_the_date_of_an_opt_out_yields_to_a_consent(cluster, api, columns, cells, decision):
    people = [resubscribed(api) for _ in range(4)]
    lists = [f"email,{columns}\n{who},{cells}\n" for who in people]
    run(cluster, "import", "-", *NEWS, stdin=lists[0])
    run(cluster, "import", "-", *NEWS, "--sort-behind", "0", stdin=lists[1])
    assert post(api, lists[2]).status == 200
    run(cluster, "import", "-", *NEWS, "--no-skip-resubscribed", stdin=lists[3])
    assert decisions(api, *people) == [decision] * 3 + ["deny"]


@pytest.mark.parametrize("flags", [[], ["--sort-behind", "0"]])
def test_each_row_has_its_own_kind_of_date(cluster, api, flags):
    dates = {resubscribed(api): name for name in ("unsubscribed_at", "created_at")}
    text = "".join(json.dumps({"email": who, name: "2020-01-01"}) + "\n"
                   for who, name in dates.items())
    run(cluster, "import", "-", *NEWS, "--all", *flags, stdin=text)
    assert decisions(api, *dates) == ["allow", "deny"]


def test_a_wildcard_is_rejected(cluster, api):
    star, other = "*@star.example", address()
    assert "--domain " in run(cluster, "suppress", star, *NEWS, code=64).stderr
    done = run(cluster, "import", "-", *NEWS, code=65, stdin=f"{star}, {other}\n")
    assert "--domain-rules" in done.stderr
    assert "domain_rules" in post(api, f"email\n{star}\n").json()["rejected"][0]["why"]
    assert decisions(api, star, other) == ["allow", "deny"]
    assert post(api, f"email,reason\n{star},hard bounce\n").status == 200
    assert records(api, star) == [("marketing", "news", "hard_bounce")]


def test_a_domain_above_the_addresses_is_no_title(cluster, api, tmp_path):
    people = People("@corp.example\n@firm.example\nLEFT", tmp_path)
    said = run(cluster, "import", people.file, *NEWS, code=65).stderr
    assert "list:1: " in said and "list:2: " in said and people.denied(api) == people.left


def test_a_rejected_opt_out_fails_the_request(api, client):
    kept = address()
    text = "email,stream,topic,reason,since,until\n" + "".join(
        f"{who},{stream},*,unsubscribe,,\n"
        for who, stream in [(kept, "marketing"), (address(), "absent"), ("nobody", "marketing")])
    answer = api.send("POST", "/v1/import", text, media_type="text/csv")
    counts = answer.json()
    assert (answer.status, counts["invalid"], counts["valid_rejected"]) == (422, 2, 1)
    assert api.decision(kept) == "deny"
    again = api.ok("POST", f"/v1/import?id={counts['id']}", text, media_type="text/csv")
    assert again["valid_rejected"] == 1
    with pytest.raises(QuellError, match="line 3: names a stream") as raised:
        client.import_list(text.encode(), stream=None)
    assert raised.value.status == 422
    assert post(api, f"email\n{kept}\nnobody\n").status == 200


@pytest.mark.parametrize("template", ["email,name\n{},Ann\n", '{{"email":"{}"}}\n'])
def test_an_address_that_is_not_utf_8(cluster, api, client, tmp_path, template):
    file = tmp_path / "list"

    def saved():
        who = "ł" + address()
        file.write_bytes(template.format(who).encode("cp1250"))
        return who
    who = saved()
    assert "not UTF-8" in run(cluster, "import", file, *NEWS, code=65).stderr
    assert post(api, file.read_bytes()).status == 422
    run(cluster, "check", "--file", file, *NEWS, "--into", tmp_path / "split", code=65)
    assert not (tmp_path / "split" / "may-send.txt").read_text()
    assert api.decision(who) == "allow"
    run(cluster, "import", file, *NEWS, "--encoding", "windows-1250")
    run(cluster, "check", "--file", file, *NEWS, "--encoding", "windows-1250", code=1)
    for send in (lambda: post(api, file.read_bytes(), "&charset=cp1250"),
                 lambda: post(api, file.read_bytes(), media_type='text/csv; charset="cp1250"'),
                 lambda: client.import_list(file, stream="marketing", encoding="cp1250")):
        who = saved()
        send()
        assert api.decision(who) == "deny"
    run(cluster, "import", file, *NEWS, "--encoding", "klingon", code=64)


def test_windows_1252_is_still_stored(cluster, api, tmp_path):
    file, plain, guessed = tmp_path / "list", address(), "mü" + address()
    file.write_bytes(f"email,name\nJürgen <{plain}>,Müller\n".encode("cp1252"))
    run(cluster, "import", file, *NEWS)
    file.write_bytes(f"email\n{guessed}\n".encode("cp1252"))
    run(cluster, "import", file, *NEWS, code=65)
    assert decisions(api, plain, guessed) == ["deny", "deny"]


def test_json_with_a_byte_order_mark(api):
    people = [address() for _ in range(3)]
    joined = b"".join(BOM + json.dumps({"email": who}).encode() + b"\n" for who in people[:2])
    assert post(api, joined).json()["accepted"] == 2
    one = {"address": people[2], "stream": "marketing"}
    api.ok("POST", "/v1/suppressions", BOM + json.dumps(one).encode())
    assert decisions(api, *people) == ["deny"] * 3


def test_a_doubtful_audience_allows_nobody(cluster, tmp_path):
    text = "email,robinson\n" + f"{address()},no\n" * 1_200 + f"{address()},yes\n"
    run(cluster, "check", "--file", "-", *NEWS, "--into", tmp_path, code=64, stdin=text)
    assert not (tmp_path / "may-send.txt").exists()
    run(cluster, "check", "--file", "-", *NEWS, "--no-strict", stdin=text)


@pytest.mark.parametrize("template, advice, wrong", [
    ("email,status,channel\nSTAYS,,phone\nSTAYS,subscribed,email", "--where", "--only"),
    ("email,event\nSTAYS,open\nLEFT,unsubscribe\nSTAYS,delivered", "event=unsub", "event=open"),
    ("email,status\nSTAYS,subscribed\nSTAYS,pending\nSTAYS,non-subscribed",
     "--skip-never-subscribed", "status=non-subscribed"),
    ('{"email":"STAYS"}\n{"email":"LEFT","unsubscribed":true}', "unsubscribed=true",
     "That suppresses every row"),
])
def test_the_advice_suppresses_no_subscriber(cluster, tmp_path, template, advice, wrong):
    said = run(cluster, "import", People(template, tmp_path).file, *NEWS, code=64).stderr
    assert advice in said and wrong not in said


@pytest.mark.parametrize("template", [
    "email,status\nLEFT,unsubscribed by user request", "email,status\nLEFT,pending\nLEFT,pending",
    "email,status\nLEFT,unsubscribed by user request\nSTAYS,customer",
    "email,subscribed\nLEFT,not any more"])
def test_an_audience_with_only_unknown_states(cluster, tmp_path, template):
    words = ("check", "--file", People(template, tmp_path).file, *NEWS)
    done = run(cluster, *words, code=64)
    assert done.stdout == "" and "most likely" not in done.stderr
    run(cluster, *words, "--all")


@pytest.mark.parametrize("template", [
    'email,tags\nSTAYS,customer\nLEFT,"customer, spring sale, black friday, vip, unsubscribed"',
    "email,status,notes\nSTAYS,subscribed,met at a fair\nLEFT,subscribed,do not contact",
    "email,status,history\nSTAYS,subscribed,unsubscribed|resubscribed\nLEFT,cleaned,"])
def test_an_objection_among_tags_or_notes(cluster, tmp_path, template):
    people = People(template, tmp_path)
    done = run(cluster, "check", "--file", people.file, *NEWS, code=1)
    assert done.stdout == f"allow\t{people.stays[0]}\ndeny\t{people.left[0]}\tlist\n"


def test_the_notes_describe_the_rows(cluster):
    text = f"email,channel,status\n{address()},sms,spam\n{address()},email,spam\n"
    said = run(cluster, "import", "-", *NEWS, "--only", "status=spam", stdin=text).stderr
    assert "1 row skipped: the row shows no opt-out from email" in said
    said = run(cluster, "import", "-", *NEWS, "--only", "channel=email", stdin=text).stderr
    assert "did not match `--only`; `--where` takes" in said
    said = run(cluster, "import", "-", *NEWS, "--domain-rules", "--dry-run",
               stdin="*@star.example\n").stderr
    assert "whole domain" in said and "example.com" not in said
