"""`quell audit`: of a log of sent mail, exactly what went out after an opt-out."""

import json
import time

import pytest

from api import Api
from cluster import address, eventually, quell

DAY = 86_400


def audit(cluster, log, *flags, code=0, stdin=""):
    """The lines of `quell audit --json`: findings, and the sum."""
    done = quell("audit", "--sent", log, "--json", "--cluster", cluster.file, *flags,
                 timeout=600, stdin=stdin)
    assert done.returncode == code, (done.returncode, done.stdout[-2_000:], done.stderr)
    *found, total = map(json.loads, done.stdout.splitlines())
    return [one["line"] for one in found], total


def imported(cluster, folder, readers, when):
    """Opt-outs that came at another time than now, as a list brings them."""
    file = folder / f"{when}.csv"
    file.write_text("address,unsubscribed_at\n" + "".join(
        f"{reader},{time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(when))}\n"
        for reader in readers))
    done = quell("import", file, "--stream", "marketing", "--cluster", cluster.file, timeout=300)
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
        (free, now, "marketing", "news")]                    # 8: never stopped anything
    log = tmp_path / "sent.csv"
    log.write_text("address,sent,stream,topic\n" + "".join(
        ",".join(map(str, row)) + "\n" for row in rows))
    found, total = audit(cluster, log, "--transactional", "transactional", code=1)
    assert found == [3, 6]
    assert (total["messages"], total["violations"], total["unjudged"]) == (7, 2, 0)
    assert audit(cluster, log, "--transactional", "transactional", "--grace", "10d")[0] == []


def test_a_repeated_opt_out_keeps_its_first_time(cluster, tmp_path):
    """A second click moves the mark's date; mail between the two is found all the same."""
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


def test_what_cannot_be_read_is_not_left_out(cluster, tmp_path):
    """A row without a time is no proof: exit code 2, and the row is named."""
    log = tmp_path / "sent.csv"
    log.write_text(f"address,sent\n{address()},yesterday\n{address()},1795241199\n")
    done = quell("audit", "--sent", log, "--stream", "marketing", "--cluster", cluster.file)
    assert done.returncode == 2 and "line 2: its time" in done.stderr, done
    done = quell("audit", "--sent", log, "--cluster", cluster.file)
    assert done.returncode == 65 and "--stream" in done.stderr, done


@pytest.mark.alone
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
    assert (total["messages"], total["violations"], total["unjudged"]) == (1_000_000, 7, 0)
