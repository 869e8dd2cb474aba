"""DESIGN 10.2 and 10.1, import and export: lists of any length, streamed, resumable, honest."""

import gzip
import json
import shutil
import socket
from datetime import datetime, timezone

import pytest

from api import FORM, Api, problem
from cluster import DEADLINE, address, outlast, quell, split

CSV, NDJSON = "text/csv", "application/x-ndjson"
PLACE = "/v1/import?stream=marketing&topic=news"


def post(api, text, media_type=CSV, path=PLACE):
    return api.ok("POST", path, text, media_type=media_type)


def counts(answer):
    return tuple(answer[name] for name in ("accepted", "already", "invalid"))


def test_csv(api):
    """streamed CSV (header row with `address`, optional `reason`, `created_at`, others ignored;
    BOM, CRLF, quotes) -> `{"accepted","already","invalid","rejected":[{"line","why"}]}`."""
    plain, quoted, complained, old = (address() for _ in range(4))
    text = (
        "\ufeffname,Address,reason,created_at\r\n"
        f'"Doe, ""J""",{plain},,\r\n'
        f'x,"{quoted}",,\r\n'
        f"x,{complained},complaint,\r\n"
        "x,not an address,,\r\n"
        f"x,{old},,2020-02-03T04:05:06Z\r\n"
        f"x,{plain},,\r\n"
        "x,,,\r\n")
    answer = post(api, text.encode())
    assert set(answer) == {"accepted", "already", "invalid", "rejected", "id"}
    assert counts(answer) == (4, 1, 2)
    assert [row["line"] for row in answer["rejected"]] == [5, 8]
    assert all(row["why"] and "@" not in row["why"] for row in answer["rejected"])
    assert [api.check(a)["reason"] for a in (plain, quoted, complained, old)] == [
        "import", "import", "complaint", "import"]
    assert api.check(old)["since"].startswith("2020-02-03T04:05:06")
    # complaint is written tenant-wide whatever scope it was given.
    assert api.decision(complained, topic="offers") == "deny"
    assert api.decision(plain, topic="offers") == "allow"


def test_ndjson(api):
    """or NDJSON `{"address":...}`, by Content-Type."""
    readers = [address() for _ in range(3)]
    lines = [json.dumps({"address": reader, "more": {"a": [1]}}) for reader in readers]
    lines.insert(1, "{broken")
    answer = post(api, "\n".join(lines), NDJSON)
    assert counts(answer) == (3, 0, 1) and answer["rejected"][0]["line"] == 2
    assert all(api.decision(reader) == "deny" for reader in readers)


@pytest.mark.parametrize("media_type", [
    CSV, NDJSON, "text/plain; charset=utf-8", "text/tab-separated-values", "application/json",
    "application/octet-stream", "application/gzip", "application/x-www-form-urlencoded"])
def test_judged_by_its_bytes(api, media_type):
    """Programs call a list what they like, and curl calls everything a form."""
    plain, listed, packed = (address() for _ in range(3))
    assert counts(post(api, f"address\n{plain}\n", media_type)) == (1, 0, 0)
    assert counts(post(api, json.dumps([{"email": listed}]), media_type)) == (1, 0, 0)
    small = gzip.compress(f"address\n{packed}\n".encode())
    answer = api.ok(
        "POST", PLACE, small, media_type=media_type, headers={"Content-Encoding": "gzip"})
    assert counts(answer) == (1, 0, 0)
    assert [api.decision(one) for one in (plain, listed, packed)] == ["deny"] * 3


def test_column(api):
    """`?column=` names the addresses where the list has two of them."""
    sender, reader = address(), address()
    text = f"owner,to whom\n{sender},{reader}\n"
    answer = post(api, text, path=PLACE + "&column=to%20whom")
    assert counts(answer) == (1, 0, 0)
    assert [api.decision(one) for one in (sender, reader)] == ["allow", "deny"]


def test_nothing_is_dropped_over_a_date_or_a_reason(api):
    """The person is suppressed; the answer says how often it left something out, and where."""
    readers = [address() for _ in range(4)]
    text = "address,reason,created_at\n" + "".join(
        f"{reader},{reason},{date}\n" for reader, reason, date in zip(
            readers, ("", "tired of it all", "", "unsubscribe"), ("", "", "some day", "soon")))
    answer = post(api, text)
    assert counts(answer) == (4, 0, 0)
    assert answer["dates_left_out"] == {"count": 2, "line": 4}
    assert answer["reasons_left_out"] == {"count": 1, "line": 3}
    assert {api.decision(reader) for reader in readers} == {"deny"}


def test_a_transactional_stream_is_stopped(api):
    """Whoever imports into a transactional stream means that very mail."""
    plain, gone = address(), address()
    text = f"address,reason\n{plain},\n{gone},Unsubscribed\n"
    assert counts(post(api, text, path="/v1/import?stream=transactional")) == (2, 0, 0)
    for reader in (plain, gone):
        assert api.decision(reader, stream="transactional", topic="receipts") == "deny"


def test_who_wants_mail_is_skipped(api):
    """An audience has people who may be written to; they are counted and left alone."""
    gone, here = address(), address()
    answer = post(api, f"email,status\n{here},subscribed\n{gone},unsubscribed\n")
    assert counts(answer) == (1, 0, 0) and answer["skipped"] == {"count": 1, "line": 2}
    assert [api.decision(one) for one in (here, gone)] == ["allow", "deny"]


def test_both_spellings_and_one_row(api):
    """Where an address may mean two people both are suppressed, and the row counts once."""
    reader = address()
    assert counts(post(api, f"address\n'{reader}\n")) == (1, 0, 0)
    assert api.decision(reader) == "deny"


def until(api, reader, reason):
    """When the one mark for a reason ends, in seconds from now; None for never."""
    mark, = (mark for mark in api.marks(reader) if mark["reason"] == reason)
    if "until" not in mark:
        return None
    end = datetime.fromisoformat(mark["until"].replace("Z", "+00:00"))
    return (end - datetime.now(timezone.utc)).total_seconds()


def test_what_ends_by_itself(api):
    """soft_bounce and pause end, counted from the import or from `until`; nothing ends sooner for
    a second row, and nothing else ends."""
    full, away, named, late, gone = (address() for _ in range(5))
    text = (
        "address,reason,until\n"
        f"{full},soft_bounce,\n{away},pause,\n{named},soft_bounce,2100-01-01T00:00:00Z\n"
        f"{late},soft_bounce,2020-01-01T00:00:00Z\n{gone},hard_bounce,2100-01-01T00:00:00Z\n"
        f"{named},soft_bounce,\n")
    answer = post(api, text)
    assert counts(answer) == (4, 1, 0) and answer["skipped"] == {"count": 1, "line": 5}
    day = 86_400
    assert 13.9 * day < until(api, full, "soft_bounce") <= 14 * day
    assert 29.9 * day < until(api, away, "pause") <= 30 * day
    assert until(api, named, "soft_bounce") > 20_000 * day
    assert until(api, gone, "hard_bounce") is None
    assert {api.decision(one) for one in (full, away, named, gone)} == {"deny"}
    assert api.decision(late) == "allow"
    again = post(api, f"address\n{named}\n{full}\n", path=PLACE + "&reason=soft_bounce")
    assert counts(again) == (0, 2, 0)
    assert until(api, named, "soft_bounce") > 20_000 * day


def test_already_describes_the_state_before(api):
    """`already` in an import describes the state before; the write is acknowledged all the same."""
    readers = [address() for _ in range(5)]
    text = "address\n" + "\n".join(readers)
    assert counts(post(api, text)) == (5, 0, 0)
    assert counts(post(api, text)) == (0, 5, 0)
    other = "/v1/import?stream=marketing&topic=news&reason=manual"
    assert counts(post(api, text, path=other)) == (5, 0, 0)


def test_lifted_then_imported_again(api):
    """Suppress always mints a new dot: a list after a consent denies again."""
    reader = address()
    post(api, f"address\n{reader}\n")
    ids = api.ids(reader, reason="import")
    assert api.consent(reader, ids, reason="import").status == 200
    assert api.decision(reader) == "allow"
    assert counts(post(api, f"address\n{reader}\n")) == (1, 0, 0)
    assert api.decision(reader) == "deny"


def test_malformed(api, cluster):
    """400 malformed, 401 key, 403 scope, 404 unknown stream or topic, 415."""
    nobody = api.send("POST", PLACE, "name,town\nAnn,Bern\n", media_type=CSV)
    assert "address" in problem(nobody, 400)["detail"]
    problem(api.send("POST", PLACE, "", media_type=CSV), 400)
    problem(api.send("POST", PLACE, "address\n", media_type="image/png"), 415)
    problem(api.send("POST", PLACE, "address\n", media_type="multipart/form-data"), 415)
    without = api.send("POST", "/v1/import", "address\na@b.example\n", media_type=CSV)
    assert "stream" in problem(without, 400)["detail"]
    problem(api.send("POST", "/v1/import?stream=nowhere", "address\n", media_type=CSV), 404)
    problem(api.send("POST", PLACE + "&reason=because", "address\n", media_type=CSV), 400)
    problem(api.send("GET", PLACE), 405)
    problem(Api(api.node, "wrong").send("POST", PLACE, "address\n", media_type=CSV), 401)
    checker = Api(api.node, cluster.add_key("check"))
    problem(checker.send("POST", PLACE, "address\n", media_type=CSV), 403)
    problem(checker.send("GET", "/v1/export"), 403)
    # A bad row costs that row alone, also an unclosed quote; Windows-1252 is a rejected guess.
    good = address()
    body = b'address\n"unclosed\n\xff\xfe@b.example\n' + good.encode() + b"\n"
    sent = api.send("POST", PLACE, body, media_type=CSV)
    assert (sent.status, counts(sent.json())) == (422, (2, 0, 2))
    assert [r["line"] for r in sent.json()["rejected"]] == [2, 3]
    assert api.decision(good) == "deny"


def test_line_ends_that_curl_took_out(api):
    """curl -d @FILE sends a list as one line: refused, not read as one odd person."""
    first, second = address(), address()
    answer = api.send("POST", PLACE, f"Email,Name{first},Ann{second},Bo", media_type=FORM)
    assert "--data-binary" in problem(answer, 400)["detail"]
    assert counts(post(api, f"{first}, {second}", media_type=FORM)) == (2, 0, 0)


def test_chunked_in_odd_pieces(api):
    """Lists are streamed: chunked, cut anywhere, larger than any buffer."""
    readers = [address() for _ in range(30_000)]
    text = ("address\r\n" + "\r\n".join(readers) + "\r\n").encode()
    connection = socket.create_connection(split(api.node.http), timeout=DEADLINE)
    connection.sendall((
        f"POST {PLACE} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {api.key}\r\n"
        "Content-Type: text/csv\r\nTransfer-Encoding: chunked\r\n"
        "Connection: close\r\n\r\n").encode())
    size = 1
    while text:
        piece, text = text[:size], text[size:]
        connection.sendall(b"%x\r\n%s\r\n" % (len(piece), piece))
        size = size * 3 % 99_991 + 1
    connection.sendall(b"0\r\n\r\n")
    answer = b""
    while part := connection.recv(65_536):
        answer += part
    assert answer.startswith(b"HTTP/1.1 200"), answer[:200]
    assert counts(json.loads(answer.split(b"\r\n\r\n", 1)[1])) == (30_000, 0, 0)
    decisions = {result["decision"] for result in api.check_many(readers[::10])}
    assert decisions == {"deny"}


def test_large_import_denies_at_once(fresh):
    """Every acknowledged row is denied, by every loop, during and after; after kill -9 as well."""
    node = fresh().node
    api = Api(node)
    readers = [f"bulk{n}@people.example" for n in range(150_000)]
    lifted = readers[:50]
    for reader in lifted[:10]:
        api.suppress(reader, reason="import")
        assert api.consent(reader, api.ids(reader, reason="import"), reason="import").status == 200
        assert api.decision(reader) == "allow"
    text = "address\n" + "\n".join(readers)
    answer = api.send("POST", PLACE, text.encode(), media_type=CSV).json()
    assert counts(answer) == (150_000, 0, 0)
    assert {r["decision"] for r in api.check_many(readers[::3])} == {"deny"}
    assert {api.decision(reader) for reader in lifted} == {"deny"}
    node.kill()
    node.run()
    node.wait_ready()
    assert {r["decision"] for r in api.check_many(readers[::7])} == {"deny"}
    assert {api.decision(reader) for reader in lifted} == {"deny"}


def test_export(fresh):
    """`GET /v1/export` -> NDJSON stream, every mark once, nothing acknowledged missing."""
    cluster = fresh()
    api = Api(cluster.node)
    readers = [address() for _ in range(3_000)]
    post(api, "address\n" + "\n".join(readers))
    api.suppress(readers[0], topic="offers", reason="manual")
    ids = api.ids(readers[1], reason="import")
    api.consent(readers[1], ids, reason="import")
    answer = api.send("GET", "/v1/export")
    assert answer.status == 200 and answer.media_type == "application/x-ndjson"
    rows = [json.loads(line) for line in answer.text.splitlines()]
    assert len(rows) == 3_001
    keys = {(row["recipient"], row["stream"], row["topic"], row["reason"]) for row in rows}
    assert len(keys) == 3_001
    assert sum(not row["suppressed"] for row in rows) == 1
    assert sum(row["topic"] == "offers" and row["reason"] == "manual" for row in rows) == 1
    printed = quell("export", "--cluster", str(cluster.file))
    assert printed.returncode == 0 and len(printed.stdout.splitlines()) == 3_001


def proof(api, reader):
    """Through which door the mark came, and when."""
    [mark] = api.marks(reader)
    return mark["source"], mark["since"]


def test_export_comes_back(fresh, tmp_path):
    """`quell export > marks.ndjson; quell import marks.ndjson`, also after the cluster was emptied:
    each row into its own stream and topic, until its own end, and nobody who was lifted."""
    cluster = fresh()
    api = Api(cluster.node)
    cluster.node.stop()
    shutil.copytree(cluster.node.data, tmp_path / "empty")
    cluster.node.run()
    news, offers, all_mail, away, lifted = (address() for _ in range(5))
    api.suppress(news)
    api.suppress(offers, topic="offers")
    api.suppress(all_mail, stream="*", topic="*", reason="complaint")
    post(api, f"address,reason,until\n{away},pause,2100-01-01\n")
    api.suppress(lifted)
    assert api.consent(lifted, api.ids(lifted)).status == 200
    proofs = {reader: proof(api, reader) for reader in (news, offers, all_mail)}
    assert {source for source, _ in proofs.values()} == {"api"}
    marks = tmp_path / "marks.ndjson"
    marks.write_text(quell("export", "--cluster", cluster.file).stdout)
    assert len(marks.read_text().splitlines()) == 5

    again = quell("import", marks, "--cluster", cluster.file)
    assert again.returncode == 0, again
    assert "0 newly suppressed, 4 already suppressed, 0 rejected" in again.stdout
    assert {reader: proof(api, reader) for reader in proofs} == proofs, "a list is no click"

    cluster.node.stop()
    shutil.rmtree(cluster.node.data)
    shutil.copytree(tmp_path / "empty", cluster.node.data)
    cluster.node.run()
    assert api.decision(news) == "allow"
    back = quell("import", "-", "--cluster", cluster.file, stdin=marks.read_text())
    assert back.returncode == 0, back
    assert "4 newly suppressed, 0 already suppressed, 0 rejected" in back.stdout
    assert [api.decision(news, topic=topic) for topic in ("news", "offers")] == ["deny", "allow"]
    assert [api.decision(offers, topic=topic) for topic in ("news", "offers")] == ["allow", "deny"]
    assert api.decision(all_mail, stream="transactional", topic="*") == "allow"
    assert api.decision(all_mail, topic="offers") == "deny"
    assert until(api, away, "pause") > 20_000 * 86_400
    assert api.decision(lifted) == "allow"


def test_digests_of_others_are_refused(fresh, api, tmp_path):
    """Nobody may be told "suppressed" for a digest that no check will ever ask, by either door."""
    other = fresh()
    Api(other.node).suppress(address())
    row = quell("export", "--cluster", other.file).stdout
    sent = api.send("POST", "/v1/import", row, media_type=NDJSON)
    answer = sent.json()
    assert sent.status == 422
    assert counts(answer) == (0, 0, 1) and "pepper" in answer["rejected"][0]["why"]
    marks = tmp_path / "marks.ndjson"
    marks.write_text(row)
    done = quell("import", marks, "--cluster", api.node.cluster.file)
    assert done.returncode == 65 and f"{marks}:1: " in done.stderr and "pepper" in done.stderr

    # The release before named no pepper: the refusal says how to vouch for the file.
    old = {name: value for name, value in json.loads(row).items() if name != "pepper"}
    marks.write_text(json.dumps(old) + "\n")
    done = quell("import", marks, "--cluster", other.file)
    assert done.returncode == 65 and '"pepper":"' in done.stderr
    own = done.stderr.split('"pepper":"', 1)[1][:16]
    marks.write_text(json.dumps({**old, "pepper": own}) + "\n")
    assert quell("import", marks, "--cluster", other.file).returncode == 0


def test_batch_of_ten_thousand(api):
    """`addresses` (1..10,000) in the same order, answered over several turns."""
    readers = [address() for _ in range(10_000)]
    post(api, "address\n" + "\n".join(readers[::5]))
    results = api.check_many(readers)
    assert [r["decision"] for r in results] == [
        "deny" if n % 5 == 0 else "allow" for n in range(10_000)]


@pytest.mark.parametrize("count, at_cache", [(2, False), (2, True), (1_024, False)])
def test_a_repeated_sadd_keeps_the_date(fresh, count, at_cache):
    """Also at a cache node, and where the stored addresses exceed one request."""
    import redis
    cluster = fresh(caches=int(at_cache))
    assert quell("addresses", "on", "--cluster", cluster.file).returncode == 0
    api, readers = Api(cluster.node), [address() for _ in range(count)]
    first, second = (
        redis.Redis(*split(node.resp), username="demo", password=cluster.api_key)
        for node in (cluster.node, cluster.caches[0] if at_cache else cluster.node))
    first.sadd("marketing:news", *readers[1:])
    before = api.marks(readers[-1])[0]
    outlast(1)
    second.sadd("marketing:news", *readers)
    after = api.marks(readers[-1])[0]
    assert after["since"] == before["since"] < api.marks(readers[0])[0]["since"]
    history = api.ok("GET", f"/v1/history?address={readers[-1]}")["history"]
    assert max(one["at"] for one in history) > before["since"]


def test_large_sadd(fresh):
    """SADD of 1,000 members is one write; each is denied, and a consent for one lifts one."""
    cluster = fresh()
    api = Api(cluster.node)
    import redis
    host, port = split(cluster.node.resp)
    client = redis.Redis(host=host, port=port, username="demo", password=cluster.api_key)
    readers = [address() for _ in range(1_000)]
    assert client.sadd("marketing:news", *readers) == 1_000
    assert client.sadd("marketing:news", *readers[:10], address()) == 1
    assert set(client.smismember("marketing:news", readers)) == {1}
    ids = api.ids(readers[3], reason="manual")
    assert api.consent(readers[3], ids, reason="manual").status == 200
    assert [api.decision(r) for r in readers[2:5]] == ["deny", "allow", "deny"]
