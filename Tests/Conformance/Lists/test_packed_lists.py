"""Docs/sending/import.md: Excel workbooks, zip archives and files of hashes."""

import gzip
import hashlib
import json
import subprocess
import zipfile
from pathlib import Path

import pytest

from api import Api
from cluster import BINARY, DEADLINE, address, eventually, quell
from interrupted import kill_import
from workbooks import archive, row, workbook

Done = subprocess.CompletedProcess[str]


def saved(folder: Path, content: str | bytes, name: str = "list.xlsx") -> Path:
    """A file with this content."""
    (folder / name).write_bytes(content.encode() if isinstance(content, str) else content)
    return folder / name


def run(api: Api, *words: object) -> Done:
    """A command for the topic that `Api` checks."""
    return quell(*words, "--stream", "marketing", "--topic", "news",
                 "--cluster", api.node.cluster.file)


def decisions(api: Api, *people: str) -> list[str]:
    """The node's decision about each recipient."""
    return [api.decision(who) for who in people]


def test_a_workbook_is_imported(api: Api, tmp_path: Path) -> None:
    """Every kind of string, skipped cells, Booleans, and row numbers as the sheet shows them."""
    shared, rich, inline, computed, stays = (address() for _ in range(5))
    strings = (f"<si><t>{shared}</t></si><si><r><t>{rich[:4]}</t></r><r><t>"
               f"{rich[4:].replace('@', '_x0040_')}</t></r><rPh><t>hint</t></rPh></si>")
    left, subscribed = '<c t="b"><v>0</v></c>', '<c t="b"><v>1</v></c>'
    rows = (
        row("Report") + row("Name", "Email", "Subscribed", attributes='r="3"')
        + row('Lee, "Ann"\nJr.', '<c t="s"><v>0</v></c>', left)
        + row('<c r="B5" t="s"><v>1</v></c>', left, attributes='hidden="1"')
        + row("Bo", inline, left)
        + row("Cy", f'<c t="str"><f>LOWER(D7)</f><v>{computed}</v></c>', left)
        + row("Di", stays, subscribed) + row("Ed", "broken", left, attributes='r="12"'))
    sheets = {"Notes": row("From the CRM"), "Left": rows, "New": ""}
    file = saved(tmp_path, workbook(sheets, strings))
    done = run(api, "import", file)
    assert done.returncode == 65 and f"{file}[Left]:12: " in done.stderr, done
    assert "`Notes` has no addresses" in done.stderr and "1 hidden" in done.stderr
    assert decisions(api, shared, rich, inline, computed, stays) == ["deny"] * 4 + ["allow"]


@pytest.mark.parametrize("properties, number, style, since", [
    ("", "45372", 1, "2024-03-21T00:00:00"), ("", "45355.586805555555", 2, "2024-03-04T14:05:00"),
    ('date1904="1"', "43910", 1, "2024-03-21T00:00:00")])
def test_date_cells(
        api: Api, tmp_path: Path, properties: str, number: str, style: int, since: str) -> None:
    """The cell's format makes a number a date, in either of Excel's calendars."""
    who = address()
    rows = row("Email", "Unsubscribed at") + row(who, f'<c s="{style}"><v>{number}</v></c>')
    done = run(api, "import", saved(tmp_path, workbook({"Left": rows}, properties=properties)))
    assert done.returncode == 0, done
    assert api.marks(who)[0]["since"].startswith(since)


def test_numbers_as_external_ids(api: Api, tmp_path: Path) -> None:
    """An ID is stored as the sheet shows it."""
    cells = {"12345678901": "<c><v>1.2345678901E10</v></c>", "45372": '<c s="3"><v>45372</v></c>',
             "00042": '<c s="4"><v>42</v></c>'}
    people = {ref: address() for ref in cells}
    rows = row("Email", "ID") + "".join(row(people[ref], cell) for ref, cell in cells.items())
    done = run(api, "import", saved(tmp_path, workbook({"Left": rows})), "--ref-column", "ID")
    assert done.returncode == 0, done
    eventually(lambda: [api.marks(who)[0].get("ref") for who in people.values()] == list(cells),
               "the external IDs")


@pytest.mark.parametrize("flag", ["--sheet", "--entry"])
def test_one_of_several_lists_must_be_chosen(api: Api, tmp_path: Path, flag: str) -> None:
    """Nothing is imported until the user names one."""
    people = {"members": address(), "leavers": address()}
    file = saved(tmp_path, archive(people) if flag == "--entry" else workbook(
        {name: row(who) for name, who in people.items()}))
    for choice in ((), (flag, "other")):
        done = run(api, "import", file, *choice)
        assert done.returncode == 64 and "`members`, `leavers`" in done.stderr, done
        assert flag in done.stderr
    assert decisions(api, *people.values()) == ["allow", "allow"]
    assert run(api, "import", file, flag, "leavers").returncode == 0
    assert decisions(api, *people.values()) == ["allow", "deny"]
    assert run(api, "check", "--file", file, flag, "1").stdout == f"allow\t{people['members']}\n"


def test_archives(api: Api, tmp_path: Path) -> None:
    """As macOS makes them, with a workbook inside, and through a pipe."""
    people = [address() for _ in range(3)]
    mac = {"out/": "", "out/a.csv": f"email\n{people[0]}\n".encode("utf-16"), "out/.DS_Store": "x",
           "__MACOSX/out/._a.csv": "x"}
    for files in (mac, {"a.xlsx": workbook({"Left": row(people[1])})}):
        done = run(api, "import", saved(tmp_path, archive(files), "list.zip"))
        assert done.returncode == 0, done
    subprocess.run(
        [BINARY, "import", "-", "--stream", "marketing", "--cluster", api.node.cluster.file],
        input=archive({"a.csv": people[2]}), check=True, timeout=DEADLINE)
    assert decisions(api, *people) == ["deny"] * 3


def test_other_commands_read_workbooks(api: Api, tmp_path: Path) -> None:
    """`suppress --file` and `audit --sent`."""
    who = address()
    done = run(api, "suppress", "--file", saved(tmp_path, workbook({"A": row(who)})))
    assert done.returncode == 0, done
    other = address()
    run(api, "import", saved(tmp_path, f"email,unsubscribed at\n{other},2024-01-01\n", "a.csv"))
    log = workbook({"Sent": row("address", "sent") + row(other, '<c s="2"><v>45372.5</v></c>')})
    done = run(api, "audit", "--sent", saved(tmp_path, log), "--zone", "UTC")
    assert done.returncode == 1 and "line 2\tsent 2024-03-21T12:00:00" in done.stdout, done
    assert api.decision(who) == "deny"


GOOD = "email\nann@people.example\n"
STORED = archive({"a.csv": GOOD}, zipfile.ZIP_STORED)
REFUSED = {
    "truncated": (lambda: STORED[:-30], "damaged"),
    "checksum": (lambda: STORED.replace(b"ann@", b"bob@"), "damaged"),
    "bomb": (lambda: archive({"a.csv": GOOD + "\n" * (40 << 20)}), "250 times"),
    "repeated string": (lambda: workbook(
        {"A": row('<c t="s"><v>0</v></c>') * 2000}, f"<si><t>@{'a' * 30_000}</t></si>"),
        "250 times"),
    "entities": (lambda: archive({"_rels/.rels": '<!DOCTYPE a [<!ENTITY b "c">]><a>&b;</a>'}),
                 "document type"),
    "missing string": (lambda: workbook({"A": row('<c t="s"><v>7</v></c>')}), "missing string"),
    "formula": (lambda: workbook({"A": row("a@people.example") + row("<c><f>B1</f><v/></c>")}),
                "row 2, column 1"),
    "ods": (lambda: archive({"mimetype": "application/vnd.oasis.opendocument.spreadsheet"}),
            "OpenDocument"),
    "incomplete": (lambda: archive({"[Content_Types].xml": "", "xl/a.xml": ""}), "incomplete"),
    "nested": (lambda: archive({"a.zip": STORED}), "another zip archive"),
}


@pytest.mark.parametrize("kind", REFUSED)
def test_what_cannot_be_unpacked(tmp_path: Path, kind: str) -> None:
    """One line names the cause, and no row is used."""
    content, cause = REFUSED[kind]
    done = quell("import", saved(tmp_path, content(), "list"), "--dry-run")
    assert (done.returncode, done.stdout) == (65, "") and done.stderr.count("\n") == 1, done
    assert cause in done.stderr


def test_the_import_of_an_archive_resumes(api: Api, tmp_path: Path) -> None:
    """The progress is kept beside the archive."""
    people = [f"zipped{n}@people.example" for n in range(20_001)]
    file = saved(tmp_path, archive({"a.csv": "\n".join(people)}), "list.zip")
    kill_import(api.node.cluster, file, people[-1], "--stream", "marketing", "--topic", "news")
    done = run(api, "import", file)
    assert done.returncode == 0 and "resuming after row" in done.stderr, done
    assert api.decision(people[-1]) == "deny"


def md5(text: str) -> str:
    """The MD5 hash of a text, in hexadecimal digits."""
    return hashlib.md5(text.encode()).hexdigest()


def sha256(text: str) -> str:
    """The SHA-256 hash of a text, in hexadecimal digits."""
    return hashlib.sha256(text.encode()).hexdigest()


@pytest.mark.parametrize("form", ["plain", "gzip", "utf-16", "zip", "xlsx"])
def test_hashes_are_matched(api: Api, tmp_path: Path, form: str) -> None:
    """Both algorithms and every case of the address, after many hashes of strangers."""
    people = [address("Mixed") for _ in range(5)]
    hashes = [md5(f"stranger{n}") for n in range(1500)] + [
        md5(people[0].lower()), sha256(people[1].lower()).upper(), "0x" + md5(people[2].upper()),
        sha256(people[3])]
    text = "\r\n".join(hashes)
    content = {
        "plain": text, "gzip": gzip.compress(text.encode()), "utf-16": text.encode("utf-16"),
        "zip": archive({"a.txt": text}), "xlsx": workbook({"A": "".join(map(row, hashes))})}[form]
    audience = saved(tmp_path, workbook({"All": "".join(map(row, ["Email", *people]))}))
    done = run(api, "import", saved(tmp_path, content, "hashes"), "--match", audience, "--json")
    assert done.returncode == 0 and json.loads(done.stdout)["accepted"] == 4, done
    assert "4 of 1504 hashed rows match the 5 recipients" in done.stderr
    assert decisions(api, *people) == ["deny"] * 4 + ["allow"]


def test_hashed_rows_keep_their_other_columns(api: Api, tmp_path: Path) -> None:
    """Also beside plain addresses; a row with neither is rejected."""
    bounced, stays, plain = address(), address(), address()
    hashes = saved(tmp_path, (
        f'email_md5,status,reason,note\n{md5("x")},unsubscribed,,"two\nlines"\n'
        f'"{md5(bounced)}",unsubscribed,hard bounce,\n{md5(stays)},subscribed,,\n'
        f'{plain},unsubscribed,,\n{md5("y")[:20]},unsubscribed,,\n'), "hashes.csv")
    audience = saved(tmp_path, f"{bounced}\n{stays}\n", "all.txt")
    done = run(api, "import", hashes, "--match", audience)
    assert done.returncode == 65 and f"{hashes}:7: " in done.stderr, done
    assert decisions(api, bounced, stays, plain) == ["deny", "allow", "deny"]
    assert {mark["reason"] for mark in api.marks(bounced)} == {"hard_bounce", "unsubscribe"}


@pytest.mark.parametrize("separator, encoding", [(";", "utf-16"), ("\t", "utf-8-sig")])
def test_hashed_rows_are_cut_like_any_list(tmp_path: Path, separator: str, encoding: str) -> None:
    """A quoted cell spans lines, a forgotten quote swallows no row, and errors name the line."""
    audience = saved(tmp_path, "a@people.example\nb@people.example\n", "all.txt")
    text = (f'md5,note\r\n{md5("x")},"two\r\nlines"\r\n{md5("a@people.example")},\r\n'
            f'{md5("y")},"open\r\n{md5("b@people.example")},\r\n').replace(",", separator)
    for rest, code, words in ("", 0, "2 of 4 hashed rows"), ("x" * 70_000, 65, "KiB at line 7"):
        hashes = saved(tmp_path, gzip.compress((text + rest).encode(encoding), 0), "hashes")
        done = quell("import", hashes, "--dry-run", "--match", audience)
        assert done.returncode == code and words in done.stderr, done


def test_hashes_that_cannot_be_matched(tmp_path: Path) -> None:
    """No match, another algorithm, a second kind of address and a missing flag are errors."""
    audience = saved(tmp_path, GOOD, "all.csv")
    sha1 = hashlib.sha1(b"ann@people.example").hexdigest()
    for text, flags, cause in (
            (md5("x"), ("--match", audience), "0 of 1 hashed rows"),
            (sha1, ("--match", audience), "no MD5 or SHA-256"),
            (f"{md5('x')},sender@people.example", ("--match", audience), "both a hash and"),
            (f"md5\n{md5('x')}\n", (), "--match")):
        done = quell("import", saved(tmp_path, text, "hashes"), "--dry-run", *flags)
        assert done.returncode == 65 and cause in done.stderr, done


def test_formulas_that_were_never_calculated(api: Api, tmp_path: Path) -> None:
    """A library stores 0 for each, and asks the spreadsheet program to calculate them."""
    rows = row("email", "unsubscribed") + row(address(), "<c><f>IF(2>1,1,0)</f><v>0</v></c>")
    rows += row(address(), "1")
    assert run(api, "import", saved(tmp_path, workbook({"List": rows}))).returncode == 0
    waiting = workbook({"List": rows}, properties='/><x:calcPr fullCalcOnLoad="1"')
    done = run(api, "import", saved(tmp_path, waiting))
    assert done.returncode != 0 and "formula" in done.stderr, done
