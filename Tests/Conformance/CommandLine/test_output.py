"""Everyday commands print tables and plain words at a terminal, and released lines in a pipe."""

import datetime
import json
import re

import pytest

from cluster import Cluster, eventually, quell
from releases import RELEASED, needs_released, released_format
from terminal import at_terminal

NEWS = "--stream marketing --topic news"
SOON = f"{datetime.date.today() + datetime.timedelta(days=30)}T00:00:00Z"
# Each command, and some of what a terminal shows, with ` | ` between columns.
EVERYDAY = [
    ("status", "n1"), ("members", "n1"), ("voters list", "n1"), ("repair", ""),
    ("upgrade status", "NODE | NEWEST SUPPORTED FORMAT"),
    ("stats", "Nothing was recorded"),
    (f"check ada@example.com {NEWS}", "DECISION | ADDRESS\nallow | ada@example.com"),
    ("show ada@example.com", "has no suppression records"),
    (f"link ada@example.com {NEWS}", "List-Unsubscribe:"),
    (f"suppress ada@example.com {NEWS} --ref 17", "for marketing:news"),
    (f"suppress bob@example.com --stream marketing --reason pause --until {SOON}", "all marketing"),
    (f"check ada@example.com bob@example.com cy@example.com {NEWS}", "cy@example.com | - | -"),
    ("show ada@example.com", "marketing:news | unsubscribe | suppressed"),
    (f"consent ada@example.com {NEWS} --method phone", "--observed"),
    (f"consent ada@example.com {NEWS} --method phone --observed ID", "removed 1 suppression"),
    ("show ada@example.com --history", "resubscribed | marketing:news"),
    ("report ada@example.com", "unsubscribe | no longer in effect"),
    ("erase bob@example.com", "all mail | erasure | in effect"),
    (f"import list.csv {NEWS} --dry-run", "Nothing was changed"),
    (f"import list.csv {NEWS}", "2 newly suppressed, 0 already suppressed"),
    ("check ada@example.com --stream marketting", "quell: Unknown stream `marketting`;"),
    ("tenant add acme", "ready to use"), ("tenant domains acme", "SETTING | VALUE"),
    ("stream list --tenant acme", "acme has no streams"),
    ("tenant rm acme", "deleted the tenant acme"), ("tenant list", "TENANT | ID | STATE"),
    ("stream add alerts --class transactional", "ready to use"),
    ("topic add outages --stream alerts", "ready to use"),
    ("topic rm outages --stream alerts", "deleted the topic"), ("topic list", " | deleted"),
    ("stream rm alerts", "deleted the stream"), ("stream list", "STREAM | CLASS | ID | STATE"),
    ("key add shop --scopes check,link --expires 90d --rate-limit 9/s --tenant other", "again"),
    ("key list --tenant other", "shop | check,link | active | no use recorded"),
    ("key rm shop --tenant other", "revoked"), ("key rm shpo", "Unknown key `shpo`;"),
    ("admin-key list", "ID | NAME | STATE"), ("cluster-key list", " | in use"),
    ("link-key list", "ID | CREATED | STATE"), ("deployer list", "NAME | PUBLIC KEY"),
    ("proof keys", " | signing | "), ("retention hard_bounce=90d", "hard_bounce | 90 days"),
    ("fn deploy --shipped cap", "NODE | STATE\nn1 | active"),
    ("fn list", "FUNCTION | SOURCE | VERSION"), ("fn versions", " | active | "),
    ("backup --to b.qbk", "b.qbk was written: full backup, "),
    ("backup --check b.qbk", "b.qbk is intact: full backup, "),
    ("fn secret list", "demo has no secrets"), ("fn rollback check", "built-in")]
PRIVATE_WORDS = r"\b(marks?|lifted|stands|owed|seated|is there|is ended|Not Found)\b|\t"
VARIES = [
    (r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d", "TIME"), (r"TIME\.\d{3}", "TIME.MS"),
    (r"127\.0\.0\.1:\d+", "HOST"), (r"[\w-]{40,}", "TOKEN"), (r"\b[0-9a-f]{6,}\b", "HEX"),
    (r"[\d.]+ (ms|s|rows/s)\b", r"N \1"), (r"dev-\w+", "KEY"), (r"(?m)^[0-9a-f]+\t", "HEX\t")]


def play(cluster, run):
    """Yields the exit code and the output of each everyday command."""
    (cluster.dir / "list.csv").write_text("email\ncy@example.com\ndee@example.com\n")
    quell("tenant", "add", "other", "--cluster", cluster.file).check_returncode()
    text = ""
    for command, _ in EVERYDAY:
        words = [text.split()[-1] if word == "ID" else word for word in command.split()]
        code, text = run(*words, "--cluster", cluster.file, cwd=cluster.dir)
        yield code, text


def test_at_a_terminal(fresh):
    """No command needs the glossary. `pytest -s` prints the session."""
    for (command, part), (_, shown) in zip(EVERYDAY, list(play(fresh(), at_terminal)), strict=True):
        print(f"$ quell {command}\n{shown}")
        assert part in re.sub(" {2,}", " | ", shown), command
        assert not re.search(PRIVATE_WORDS, shown), command


@needs_released
def test_in_a_pipe(fresh):
    """Standard output and exit codes are the release's, apart from IDs and times."""
    def session(name, program):
        def run(*words, cwd):
            done = quell(*words, cwd=cwd, program=program)
            return done.returncode, done.stdout
        for code, text in play(fresh(name=name), run):
            for pattern, word in VARIES:
                text = re.sub(pattern, word, text)
            yield code, text

    different = {}
    for (command, part), ours, theirs in zip(
            EVERYDAY, session("ours", None), session("theirs", RELEASED), strict=True):
        if ours != theirs:
            different[command] = (ours, theirs)
        assert ours[0] in (0, 1) or "Unknown" in part, command
    assert not different, json.dumps(different, indent=1)


# Releases before 0.3.0 lack some of these commands.
test_in_a_pipe.__test__ = not RELEASED.exists() or released_format() >= 4


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """Runs a command on a node of this file's own."""
    with Cluster(tmp_path_factory.mktemp("output") / "dev", "--loops", "1") as cluster:
        yield lambda command: quell(*command.split(), "--cluster", cluster.file)


def test_aliases(run):
    """They name commands, but never replace an argument."""
    for word in ("rm", "remove", "delete"):
        run(f"topic add {word} --stream marketing").check_returncode()
        run(f"topic {word} {word} --stream marketing").check_returncode()
        assert re.search(rf"\t{word}\t\w+\tdeleted", run("topic ls").stdout)
    assert run("fn ls").stdout == run("fn list").stdout != ""


@pytest.mark.parametrize("command, error", [
    ("chekc", "unknown command `chekc`; did you mean `quell check`?"),
    ("tenant lsit", "did you mean `quell tenant list`?"), ("deploy", "`quell fn deploy`?"),
    ("unsubscribe", "`quell suppress`?"), ("fn xyzzy", "`quell fn --help` lists the commands"),
    ("check a@example.com --steam marketing", "option `--steam`; did you mean `--stream`?"),
    ("consent a@example.com --stream marketing --metho=phone", "did you mean `--method`?"),
    ("check a@example.com --stream marketing --tenant demo", "use the tenant of their API key"),
    ("stream list --tenant nope", "quell: Unknown tenant `nope`;"),
    ("topic list --stream nope", "Unknown stream `nope`;"),
    ("link a@example.com --stream marketing --topic nope", "Unknown topic `nope` of"),
    ("check marketing --stream a@example.com", "Unknown stream;"),
    ("fn secret rm NOPE", "Unknown secret `NOPE`;"), ("link-key rm 1234", "Unknown key `1234`;"),
    (f"deployer rm {'ab' * 32}", "Unknown deployer key;"),
    ("tenant rm nope --dry-run", "Unknown tenant `nope`;"),
    ("stream rm nope --dry-run", "Unknown stream `nope`;"),
    ("topic rm news --stream transactional --dry-run", "Unknown topic `news`;"),
    ("key rm nope --dry-run", "Unknown key `nope`;"),
    ("undo --tag a --from 1h --to 0s --apply --dry-run", "either --apply or --dry-run")])
def test_errors_name_the_mistake(run, command, error):
    done = run(command)
    assert (done.returncode, done.stdout) == (64, "") and error in done.stderr, done


def test_a_dry_run_changes_nothing(run):
    run("key add spare --scopes check").check_returncode()
    before = eventually(lambda: "spare" in (log := run("trail").stdout) and log, "the audit log")
    for command in ("tenant rm demo", "tenant rm demo --erase", "stream rm marketing",
                    "topic rm news --stream marketing", "key rm spare", "erase ada@example.com",
                    "fn deploy --shipped cap"):
        done = run(f"{command} --dry-run --json")
        assert json.loads(done.stdout)["effect"].startswith("This would "), done
    assert run("trail").stdout == before
    assert run(f"check ada@example.com {NEWS}").returncode == 0
    assert run("fn versions").stdout == "" and "revoked" not in run("key list").stdout


def test_the_hint_for_a_domain_rule_says_that_it_affects_everyone(fresh):
    """Following the hint resubscribes more than the one recipient."""
    cluster = ("--cluster", fresh().file)
    for command in ("tenant domain-rules demo on", "suppress --domain example.org"):
        quell(*command.split(), *cluster).check_returncode()
    _, shown = at_terminal(*f"consent ada@example.org {NEWS} --method phone".split(), *cluster)
    assert "removes the rule for everyone at example.org" in shown
