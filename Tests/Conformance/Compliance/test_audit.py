"""`quell audit`: of a log of sent mail, exactly what went out after an opt-out."""

import gzip
import json
import time

import pytest

from api import Api
from cluster import DEADLINE, address, eventually, quell

DAY = 86_400


def audit(cluster, log, *flags, code=0, stdin=""):
    """The lines of `quell audit --json`: findings, and the sum."""
    done = quell("audit", "--sent", log, "--json", "--cluster", cluster.file, *flags,
                 timeout=2 * DEADLINE, stdin=stdin)
    assert done.returncode == code, (done.returncode, done.stdout[-2_000:], done.stderr)
    *found, total = map(json.loads, done.stdout.splitlines())
    return [one["line"] for one in found], total


def imported(cluster, folder, readers, when):
    """Opt-outs that came at another time than now, as a list brings them."""
    file = folder / f"{when}.csv"
    file.write_text("address,unsubscribed_at\n" + "".join(
        f"{reader},{time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(when))}\n"
        for reader in readers))
    done = quell("import", file, "--stream", "marketing", "--cluster", cluster.file)
    assert done.returncode == 0, done.stderr


def test_mail_after_an_opt_out(cluster, tmp_path):
    """Before, after, of another topic, transactional, lifted in time: each is judged by itself."""
    api, now = Api(cluster.node), int(time.time())
    gone, lifted, back, free = (address() for _ in range(4))
    imported(cluster, tmp_path, [gone], now - 10 * DAY)
    for reader in (lifted, back):
        api.suppress(reader)
    assert api.consent(lifted, api.ids(lifted)).status == 200
    assert api.consent(back, api.ids(back)).status == 200
    api.suppress(back)
    eventually(lambda: len(api.ok("GET", f"/v1/history?address={back}")["history"]) == 3, "all")
    rows = [
        (gone, now - 11 * DAY, "marketing", "news"),         # 2: before
        (gone, now - 9 * DAY, "marketing", "news"),          # 3: after
        (gone, now - 9 * DAY, "transactional", "receipts"),  # 4: a receipt
        (lifted, now + DAY, "marketing", "news"),            # 5: had agreed again
        (back, now + DAY, "marketing", "news"),              # 6: had stopped it again
        (back, now + DAY, "marketing", "offers"),            # 7: another topic
        (free, now + DAY, "marketing", "news")]              # 8: never stopped anything
    log = tmp_path / "sent.csv"
    log.write_text("address,sent,stream,topic\n" + "".join(
        ",".join(map(str, row)) + "\n" for row in rows))
    found, total = audit(cluster, log, "--transactional", "transactional", code=1)
    assert found == [3, 6]
    assert (total["messages"], total["violations"]) == (7, 2)
    assert total["unjudged"] == total["before_history"] == 2, "lines 2 and 4"
    assert audit(cluster, log, "--transactional", "transactional", "--grace", "10d",
                 code=2)[0] == []


def test_a_repeated_opt_out_keeps_its_first_time(cluster, tmp_path):
    """Mail between two opt-outs is found."""
    api, reader, now = Api(cluster.node), address(), int(time.time())
    imported(cluster, tmp_path, [reader], now - 5 * DAY)
    imported(cluster, tmp_path, [reader], now - DAY)
    eventually(lambda: len(api.ok("GET", f"/v1/history?address={reader}")["history"]) == 2, "both")
    text = f"to,at\n{reader},{now - 3 * DAY}\n"
    assert audit(cluster, "-", "--stream", "marketing", code=1, stdin=text)[0] == [2]


def test_deadlines(cluster, tmp_path):
    """Each law's count of what was too late, from the first opt-out, weekends left out."""
    reader, friday = address(), 1_700_222_400  # 2023-11-17T12:00:00Z
    imported(cluster, tmp_path, [reader], friday)
    wider = quell("import", "-", "--stream", "*", "--cluster", cluster.file,
                  stdin=f"address,unsubscribed_at\n{reader},2023-11-30T12:00:00Z\n")
    assert wider.returncode == 0, wider
    eventually(lambda: len(Api(cluster.node).ok(
        "GET", f"/v1/history?address={reader}")["history"]) == 2, "both")
    delays = [30, 3_600, 2 * DAY, 2 * DAY + 1, 14 * DAY, 14 * DAY + 1]
    done = quell("audit", "--sent", "-", "--stream", "marketing", "--deadlines", "--json",
                 "--cluster", cluster.file,
                 stdin="to,at\n" + "".join(f"{reader},{friday + delay}\n" for delay in delays))
    assert done.returncode == 1, done
    late = {row["deadline"]: row["late"]
            for row in map(json.loads, done.stdout.splitlines()) if "deadline" in row}
    assert late == {"gdpr": 5, "providers": 3, "can_spam": 1, "casl": 1}


@pytest.mark.parametrize("left, sent, flags, late", [
    # Sunday evening in California, which is Monday in UTC.
    ("2023-11-05T20:00:00-08:00", "2023-11-19T10:00:00-08:00", [], (1, 1)),
    ("2023-11-05T20:00:00-08:00", "2023-11-19T18:00:00Z", ["--zone", "-08:00"], (1, 1)),
    ("2023-11-05T20:00:00-08:00", "2023-11-19T18:00:00Z", [], (0, 1)),
    # Monday morning in Japan, which is Sunday in UTC.
    ("2023-11-06T05:00:00+09:00", "Sun, 19 Nov 2023 10:00:00 +0900", [], (0, 0))])
def test_business_days_are_the_senders(cluster, left, sent, flags, late):
    """The zone is that of `--zone` or of the row; without either, both counts are given."""
    reader = address()
    assert quell("import", "-", "--stream", "marketing", "--cluster", cluster.file,
                 stdin=f"address,unsubscribed_at\n{reader},{left}\n").returncode == 0
    done = quell("audit", "--sent", "-", "--stream", "marketing", "--deadlines", "--json", *flags,
                 "--cluster", cluster.file, stdin=f'to,at\n{reader},"{sent}"\n')
    [row] = [row for row in map(json.loads, done.stdout.splitlines())
             if row.get("deadline") == "can_spam"]
    assert (row["late"], row["late_in_any_zone"]) == late


def test_what_cannot_be_read_is_not_left_out(cluster, tmp_path):
    """A row without a time is no proof: exit code 2, and the row is named."""
    log = tmp_path / "sent.csv"
    log.write_text(f"address,sent\n{address()},yesterday\n{address()},1795241199\n")
    done = quell("audit", "--sent", log, "--stream", "marketing", "--cluster", cluster.file)
    assert done.returncode == 2 and "line 2: its send time" in done.stderr, done
    done = quell("audit", "--sent", log, "--cluster", cluster.file)
    assert done.returncode == 65 and "--stream" in done.stderr, done


WHEN = "2066-07-01T10:00:00Z"  # within the history of a cluster that the test starts
LOGS = {
    "spreadsheet": "Versand Juli\r\n\r\nE-Mail;Datum\r\n{0};01.07.2066 10:00\r\n".encode(),
    "day": b"Email Address,Sent At\r{0},20660701\r",
    "names": f'to,sent\n"Ann <ok@people.example>, Bob <{{0}}>",{WHEN}\n'.encode(),
    "link": f"to,sent\nmailto:{{0}}\u00a0,{WHEN}\n".encode(),
    "copy": f"to,cc,sent,stream\nok@people.example,{{0}},{WHEN},Marketing\n".encode(),
    "lines": f'subject,to,sent\n"one\ntwo",{{0}},{WHEN}\n'.encode(),
    "quote": (f'to,sent,subject\nok@people.example,{WHEN},"Sale\n{{0}},{WHEN},Hi\n'
              f'ok@people.example,{WHEN},12"\n').encode(),
    "other": f"from,to,Cc 2,sent\nnews@shop.example,ok@people.example,{{0}},{WHEN}\n".encode(),
    "last": f"email,date,Last sent\n{{0}},2026-01-01,{WHEN}\n".encode(),
    "both": f"address,user_email,sent\n{{0}},ok@people.example,{WHEN}\n".encode(),
    "json": f'{{"To":["ok@people.example","{{0}}"],"Timestamp":"{WHEN}"}}\n'.encode(),
}


@pytest.mark.parametrize("form", ["utf-8", "utf-8-sig", "utf-16", "gzip"])
def test_logs_as_people_have_them(cluster, tmp_path, form):
    """Each has one message to somebody who had opted out before."""
    reader = address()
    imported(cluster, tmp_path, [reader], 1_780_300_000)
    for name, text in LOGS.items():
        text = text.replace(b"{0}", reader.encode())
        (tmp_path / name).write_bytes(
            gzip.compress(text) if form == "gzip" else text.decode().encode(form))
        total = audit(cluster, tmp_path / name, "--stream", "marketing", code=1)[1]
        assert (total["violations"], total["unjudged"]) == (1, 0), name


def test_nothing_doubtful_passes(cluster, tmp_path):
    """Each such row is named with its cause, and the others are judged all the same."""
    reader = address()
    imported(cluster, tmp_path, [reader], 1_782_900_000)
    text = (f"to,sent,topic\nBob Smith,{WHEN},\n{reader},46204,\n{reader},2026-07-01 11:00,\n"
            f"{address()},2026-08-01,Summer Sale\n{address()},2066-07-01,news\n")
    flags = ("audit", "--sent", "-", "--stream", "marketing", "--cluster", cluster.file)
    done = quell(*flags, stdin=text)
    assert done.returncode == 2 and "4 could not be judged" in done.stdout, done
    for said in ("2: it has no valid address", "3: its send time is neither",
                 "4: its time is not exact",
                 '5: no node knows the stream and topic "marketing:summer sale"'):
        assert f"line {said}" in done.stderr
    assert "line 4\t" in quell(*flags, "--zone", "UTC", stdin=text).stdout
    assert "; 0 sent more than" in quell(*flags, "--zone", "+02:00", stdin=text).stdout
    assert quell(*flags, stdin="to,sent\n").returncode == 2
    for clock, code in (("09:00", 2), ("11:00", 1)):
        apart = f"to,date,time\n{reader},2026-07-01,{clock}\n"
        assert quell(*flags, "--zone", "UTC", stdin=apart).returncode == code
    assert quell(*flags, stdin=f"from,to,sent\n{reader},{address()},2066-08-01\n").returncode == 0
    other = f"who,when\n{reader},2026-08-01\n"
    assert quell(*flags, stdin=other).returncode == 65
    named = quell(*flags, "--address-column", "Who", "--time-column", "when", stdin=other)
    assert named.returncode == 1


@pytest.mark.parametrize("header, rows, found, unjudged, messages", [
    ("timestamp,event", ["open", "spamreport", "dropped", "bounce", "delivered"], [6], 0, 1),
    ("timestamp,type", ["email.opened", "email.sent", "newsletter"], [3, 4], 0, 2),
    ("timestamp,event,message_id",
     ["delivered,a", "processed,a", "processed,b", "dropped,b", "delivered,c"], [3, 6], 0, 2),
    ("Date,Status", ["rejected", "sent", "opened", "mystery"], [3], 2, 3),
    ("sent_at,status", ["suppressed", "opened", "gold", "queued"], [3, 4], 1, 3),
    ("date,state", ["CA"], [2], 0, 1)])
def test_only_sent_mail_counts(cluster, tmp_path, header, rows, found, unjudged, messages):
    """Every row is dated after the opt-out; `--only` overrules the reading."""
    reader = address()
    imported(cluster, tmp_path, [reader], 1_780_300_000)
    text = f"email,{header}\n" + "".join(f"{reader},{WHEN},{row}\n" for row in rows)
    lines, total = audit(cluster, "-", "--stream", "marketing", code=1, stdin=text)
    assert (lines, total["unjudged"], total["messages"]) == (found, unjudged, messages)
    assert total["skipped"] == len(rows) - messages
    only = f"{header.split(',')[1]}={rows[0].split(',')[0]}"
    assert audit(cluster, "-", "--stream", "marketing", "--only", only, code=1,
                 stdin=text)[0][0] == 2


def test_mail_from_before_the_history(cluster):
    """After a move, an opt-out that was removed on the old cluster has left no trace."""
    later = int(time.time()) + DAY
    old, new = (f"to,sent\n{address()},{when}\n" for when in ("2020-01-01T10:00:00Z", later))
    flags = ("--stream", "marketing")
    done = quell("audit", "--sent", "-", *flags, "--cluster", cluster.file, stdin=old)
    assert done.returncode == 2 and "cannot tell" in done.stderr, done
    for flag, code, unjudged in (("--strict", 2, 1), ("--no-strict", 0, 0)):
        total = audit(cluster, "-", *flags, flag, code=code, stdin=old)[1]
        assert (total["unjudged"], total["before_history"]) == (unjudged, 1)
    assert audit(cluster, "-", *flags, stdin=new)[1]["before_history"] == 0
    audit(cluster, "-", *flags, "--moved-at", "2099-01-01T00:00:00Z", code=2, stdin=new)


@pytest.mark.alone
@pytest.mark.slow
def test_a_million_messages(fresh, tmp_path):
    """7 of 1,000,000 went out after an opt-out, and these 7 are found."""
    cluster, now = fresh(), int(time.time())
    stopped = [f"gone.{n}@people.example" for n in range(50_000)]
    imported(cluster, tmp_path, stopped, now - 10 * DAY)
    planted = {n * 142_857 + 5: stopped[n * 7_001] for n in range(7)}
    with open(tmp_path / "sent.csv", "w", encoding="utf-8") as log:
        log.write("address,sent,topic\n")
        for n in range(1_000_000):
            if n in planted:
                log.write(f"{planted[n]},{now - 9 * DAY},news\n")
            elif n % 200 == 0:
                log.write(f"{stopped[n // 200]},{now - 11 * DAY},news\n")
            else:
                log.write(f"reader.{n}@people.example,{now - 9 * DAY},news\n")
    started = time.monotonic()
    found, total = audit(cluster, tmp_path / "sent.csv", "--stream", "marketing", code=1)
    print(f"{total}, {time.monotonic() - started:.1f} s")
    assert found == [n + 2 for n in sorted(planted)]
    assert (total["messages"], total["violations"]) == (1_000_000, 7)
    assert total["unjudged"] == total["before_history"] == 1_000_000 - 7
