"""What `quell import --stream` does with an export, whose rows name their own streams."""

import json

import pytest

from api import Api
from cluster import Cluster, address
from subscriber import run


@pytest.fixture(scope="module", name="one")
def _one(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("streams") / "dev", "--worker-threads", "1") as made:
        run(made, "stream", "add", "partners", "--class", "marketing")
        yield made


def export(*rows):
    return "email,stream,topic,reason,since,until,ref\n" + "".join(f"{row},,,\n" for row in rows)


def denied(cluster, reader):
    return [stream for stream in ("marketing", "partners", "transactional")
            if Api(cluster.node).decision(reader, stream, "*") == "deny"]


def test_a_marketing_stream_gets_the_opt_outs_too(one):
    new, known = address(), address()
    Api(one.node).suppress(known)
    rows = export(*(f"{reader},marketing,news,unsubscribe" for reader in (new, known)))
    done = json.loads(run(one, "import", "-", "--stream", "partners", "--json", stdin=rows).stdout)
    assert denied(one, new) == denied(one, known) == ["marketing", "partners"] == done["streams"]
    assert (done["accepted"], done["already"]) == (2, 0)
    run(one, "import", "--undo", done["id"], code=1)
    assert (denied(one, new), denied(one, known)) == ([], ["marketing"])


@pytest.mark.parametrize("stream", ["transactional", "*"])
def test_no_copy_stops_transactional_mail(one, stream):
    reader = address()
    rows = export(f"{reader},marketing,news,manual")
    done = run(one, "import", "-", "--stream", stream, stdin=rows)
    assert "no effect" in done.stderr and "streams written: marketing\n" in done.stderr
    answer = Api(one.node).send("POST", f"/v1/import?stream={stream}&copy_to_stream=true",
                                rows.encode(), headers={"Content-Type": "text/csv"}).json()
    assert "no effect" in answer["warnings"][0] and answer["copy_to_stream"] is False
    assert denied(one, reader) == ["marketing"]


@pytest.mark.parametrize("last, streams", [
    ("partners", ["marketing"]), ("marketing", ["marketing", "partners"])])
def test_a_row_in_a_later_piece_decides(one, last, streams):
    rows = [f"{last}{n}@example.org,marketing,news,unsubscribe" for n in range(10_001)]
    done = run(one, "import", "-", "--stream", "partners", "--sort-behind", "1",
               stdin=export(*rows, f"{address()},{last},*,unsubscribe"))
    assert done.stdout.startswith("10002 newly suppressed")
    assert [denied(one, f"{last}{n}@example.org") for n in (0, 10_000)] == [streams] * 2


def test_the_copy_replaces_a_missing_stream_but_no_missing_topic(one):
    first, second = address(), address()
    done = run(one, "import", "-", "--stream", "partners",
               stdin=export(f"{first},letters,*,unsubscribe"))
    assert "these streams of the export: letters" in done.stderr
    run(one, "import", "-", "--stream", "partners", code=65,
        stdin=export(f"{second},marketing,absent,unsubscribe"))
    assert denied(one, first) == denied(one, second) == ["partners"]
    run(one, "import", "-", "--stream", "partners", code=65,
        stdin=export(f"{address()},receipts,*,manual"))


def test_an_exception_is_not_copied(one):
    reader = address()
    run(one, "import", "-", "--stream", "partners", stdin=(
        "email,stream,topic,reason,since,until,ref,overrides_stream,overrides_reason\n"
        f"{reader},*,*,unsubscribe,,,,,\n{reader},marketing,news,exception,,,,*,unsubscribe\n"))
    assert Api(one.node).decision(reader) == "allow" and "partners" in denied(one, reader)


def test_an_export_by_hash_is_not_copied_and_says_so(one):
    reader = address()
    Api(one.node).suppress(reader)
    done = run(one, "import", "-", "--stream", "partners", stdin=run(one, "export").stdout)
    assert "no effect" in done.stderr and denied(one, reader) == ["marketing"]


def edited(header, kept):
    """An export of three new recipients with another header, and only some of its columns."""
    people = [address() for _ in range(3)]
    since = "2026-03-01T09:00:00.000Z"
    rows = [(people[0], "marketing", "news", "unsubscribe", since, "", ""),
            (people[1], "*", "*", "hard_bounce", since, "", ""),
            (people[2], "transactional", "receipts", "manual", since, "", "")]
    if header is None:
        names = ("address", "stream", "topic", "reason")
        return people, json.dumps([dict(zip(names, row[:4], strict=True)) for row in rows])
    return people, header + "".join("\n" + ",".join(row[int(at)] for at in kept) for row in rows)


def scopes(cluster, people):
    api = Api(cluster.node)
    return [[(mark["stream"], mark["topic"], mark["reason"]) for mark in api.marks(who)]
            for who in people]


EXPORTED = [[("marketing", "news", "unsubscribe")], [("*", "*", "hard_bounce")],
            [("transactional", "receipts", "manual")]]


@pytest.mark.parametrize("header, kept", [
    ("email,stream,topic,reason,since", "01234"), ("REASON,Topic,Stream,E-Mail", "3210"),
    ("email,subscription,topic,reason,since,until,ref", "0123456"),
    ("Who,List,Theme,Why,When", "01234"), ("", "0123456"), (None, "")])
def test_an_edited_export_keeps_its_scopes(one, header, kept):
    people, text = edited(header, kept)
    run(one, "import", "-", "--stream", "marketing", "--strict", stdin=text)
    assert scopes(one, people) == EXPORTED


def test_an_export_without_reasons_stops_no_more_transactional_mail(one):
    people, text = edited("email,stream,topic,since", "0124")
    assert "--reason" in run(one, "import", "-", stdin=text).stderr
    assert [denied(one, who) for who in people] == [
        ["marketing"], ["marketing", "partners"], ["transactional"]]


@pytest.mark.parametrize("header, kept, flags, first", [
    ("email,stream,reason,since", "0134", ("--topic-column", "none"), ("marketing", "*")),
    ("email,topic,reason,since", "0234", ("--stream-column", "none"), ("partners", "*")),
    ("email,topic,reason,List", "0231", ("--stream-column", "List"), ("marketing", "news"))])
def test_an_export_with_half_a_scope_is_refused(one, header, kept, flags, first):
    people, text = edited(header, kept)
    done = run(one, "import", "-", "--stream", "partners", code=64, stdin=text)
    assert flags[0] in done.stderr and scopes(one, people) == [[], [], []]
    run(one, "import", "-", "--stream", "partners", *flags, stdin=text)
    assert (*first, "unsubscribe") in scopes(one, people)[0]


def test_pauses_and_exceptions_in_an_edited_export(one):
    paused, back = address(), address()
    run(one, "import", "-", stdin=f"email,stream,topic,reason\n{paused},marketing,*,pause\n")
    assert Api(one.node).marks(paused)[0]["until"]
    rows = f"{back},*,*,unsubscribe,,\n{back},marketing,news,exception,*,unsubscribe\n"
    done = run(one, "import", "-", "--dry-run", code=65,
               stdin="email,stream,topic,reason,a,b\n" + rows)
    assert "overrides_stream" in done.stderr
    run(one, "import", "-",
        stdin="EMAIL,STREAM,TOPIC,REASON,OVERRIDES_STREAM,Overrides Reason\n" + rows)
    assert Api(one.node).decision(back) == "allow" and "partners" in denied(one, back)


@pytest.mark.parametrize("header, cells", [
    ("stream,reason", "broadcast,unsubscribe"), ("source,campaign,reason", "web,fall,unsubscribe"),
    ("tags,reason", "*,unsubscribe"), ("stream,topic,reason", "Broadcast,Fall Sale,unsubscribe")])
def test_columns_of_other_systems_are_no_scope(one, header, cells):
    reader = address()
    run(one, "import", "-", "--stream", "partners", stdin=f"email,{header}\n{reader},{cells}\n")
    assert scopes(one, [reader]) == [[("partners", "*", "unsubscribe")]]


@pytest.mark.parametrize("cells, stored", [
    ("newsletter,weekly,unsubscribe", ("partners", "*", "unsubscribe")),
    ("partners,weekly,", ("partners", "*", "import")), (",,", ("partners", "*", "import")),
    ("*,*,", ("*", "*", "import")),
    ("transactional,receipts,unsubscribe", ("transactional", "receipts", "manual"))])
def test_a_list_with_scopes_that_is_no_export(one, cells, stored):
    """Unknown names cost no opt-out, and a missing reason stops no password reset."""
    by_command, by_http = address(), address()
    text = f"email,stream,topic,reason\n{address()},partners,*,unsubscribe\n{{}},{cells}\n"
    run(one, "import", "-", "--stream", "partners", stdin=text.format(by_command))
    Api(one.node).ok("POST", "/v1/import?stream=partners", text.format(by_http),
                     media_type="text/csv")
    assert scopes(one, [by_command, by_http]) == [[stored], [stored]]


@pytest.mark.parametrize("row, stream", [
    ("transactional,reciepts,unsubscribe", "partners"), ("transactional,reciepts,manual", "*"),
    ("Transactional,receipts,manual", "*"), ("marketin,news,unsubscribe", "transactional")])
def test_a_mistyped_name_blocks_no_transactional_mail(one, row, stream):
    mistyped, other = address(), address()
    text = f"email,stream,topic,reason\n{mistyped},{row}\n{other},marketing,news,unsubscribe\n"
    run(one, "import", "-", "--stream", stream, code=65, stdin=text)
    assert scopes(one, [mistyped]) == [[]]
    kept = ("*", "*") if stream == "*" else ("marketing", "news")
    assert (*kept, "unsubscribe") in scopes(one, [other])[0]


@pytest.mark.parametrize("text", [
    "email,stream,topic\nWHO,outbound,alerts\n",
    '{"email":"WHO","stream":"outbound","topic":"alerts"}\n'], ids=["csv", "json"])
def test_another_systems_list_still_blocks_a_transactional_stream(one, text):
    reader = address()
    done = run(one, "import", "-", "--stream", "transactional", stdin=text.replace("WHO", reader))
    assert scopes(one, [reader]) == [[("transactional", "*", "manual")]]
    assert "--stream-column" in done.stderr


def test_a_scope_in_a_later_json_row_is_named(one):
    rows = [{"email": address()}, {"email": address(), "stream": "marketing", "topic": "*"}]
    done = run(one, "import", "-", "--stream", "partners", "--strict", code=64,
               stdin=json.dumps(rows))
    assert "--stream-column" in done.stderr
