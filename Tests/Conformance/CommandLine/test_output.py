"""Everyday commands print tables and plain words at a terminal, and stable rows in a pipe."""

import datetime
import json
import re
import shutil

import pytest

from backups import RECOVERY, backed_up, restored
from cluster import Cluster, eventually, quell
from dark import admin, alive
from releases import RELEASED, needs_released
from terminal import at_terminal

NEWS = "--stream marketing --topic news"
SOON = f"{datetime.date.today() + datetime.timedelta(days=30)}T00:00:00Z"
PERIOD = f"--from {datetime.date.today() - datetime.timedelta(days=1)} --to {SOON}"
# Each command, and some of what a terminal shows, with ` | ` between columns.
EVERYDAY = [
    ("status", "n1"), ("members", "n1"), ("voters list", "n1"), ("repair", "nothing to compare"),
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
    ("report ada@example.com", "unsubscribe | removed"),
    ("erase bob@example.com", "all mail | erasure | suppressed"),
    (f"import list.csv {NEWS} --dry-run", "Nothing was changed"),
    (f"import list.csv {NEWS}", "2 newly suppressed, 0 already suppressed"),
    ("check ada@example.com --stream marketting", "quell: Unknown stream `marketting`;"),
    ("tenant add acme", "ready to use"), ("tenant domains acme", "SETTING | VALUE"),
    ("stream list --tenant acme", "acme has no streams"),
    ("tenant rm acme", "deleted the tenant acme"), ("tenant list", "TENANT | ID | STATE"),
    ("stream add alerts --class transactional --no-essential", "ready to use"),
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
    ("recover", "needs no recovery"), ("pages --tenant demo", "uses the default unsubscribe pages"),
    ("fn secret list", "demo has no secrets"), ("fn rm cap", "cap is deactivated"),
    (f"check --file list.csv {NEWS} --into out", "directory out: may-send.txt, must-not.txt"),
    ("suppress eve@example.com --stream * --reason hard_bounce", "for all mail"),
    (f"consent eve@example.com {NEWS} --method phone", "The address has other suppressions."),
    (f"undo --reason hard_bounce --domain example.com {PERIOD}", "Not removed: 1 hard bounce "),
    (f"undo --tag sale {PERIOD}", "only removes opt-outs that were made on an unsubscribe page"),
    (f"audit --sent sent.csv {NEWS}", "REASON\n2 | cy@example.com | "),
    ("proof", "Pass it to `quell verify FILE --key`")]
PRIVATE_WORDS = r"\b(marks?|lifted|stands|owed|seated|is there|is ended|Not Found)\b|\t"
VARIES = [
    (r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d", "TIME"), (r"TIME\.\d{3}", "TIME.MS"),
    (r"127\.0\.0\.1:\d+", "HOST"), (r"[\w-]{40,}", "TOKEN"), (r"\b[0-9a-f]{6,}\b", "HEX"),
    (r"[\d.]+ (ms|s|rows/s)\b", r"N \1"), (r"dev-\w+", "KEY"), (r"(?m)^[0-9a-f]+\t", "HEX\t"),
    # The changelog names this change.
    (r"shipped-cap-[\d.]+", "1.0.0"),
    # On a busy machine, `quell dev` can repeat its first write, which adds a second link key.
    (r"\A(HEX\tTIME\.MSZ\n)\1\Z", r"\1")]


def play(cluster, run):
    """Yields the exit code and the output of each everyday command."""
    (cluster.dir / "list.csv").write_text("email\ncy@example.com\ndee@example.com\n")
    (cluster.dir / "sent.csv").write_text(f"email,sent_at\ncy@example.com,{SOON}\n")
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
    """Tab-separated rows and exit codes are the release's, apart from IDs and times."""
    def session(name, program):
        def run(*words, cwd):
            # The upgrade steps: the cap keeps its name, and the new command creates the stream.
            if "--shipped" in words and not program:
                words += ("--name", "check")
            if words[:2] == ("fn", "rm"):
                words = ("fn", "rm", "check", *words[3:])
            done = quell(*words, cwd=cwd, program=None if "--no-essential" in words else program)
            return done.returncode, done.stdout
        for code, text in play(fresh(name=name), run):
            for pattern, word in VARIES:
                text = re.sub(pattern, word, text)
            yield code, [line for line in text.splitlines() if "\t" in line]

    different = {}
    for (command, part), ours, theirs in zip(
            EVERYDAY, session("ours", None), session("theirs", RELEASED), strict=True):
        if ours != theirs:
            different[command] = (ours, theirs)
        assert ours[0] in (0, 1) or "Unknown" in part, command
    assert not different, json.dumps(different, indent=1)


def test_a_sentence_has_one_wording(fresh):
    """A pipe gets the sentences that a terminal shows."""
    sentences = {
        "tenant add acme", "tenant rm acme", "topic rm outages --stream alerts", "recover",
        "stream rm alerts", f"suppress ada@example.com {NEWS} --ref 17",
        f"import list.csv {NEWS} --dry-run", f"import list.csv {NEWS}",
        f"consent eve@example.com {NEWS} --method phone", f"undo --tag sale {PERIOD}"}

    def piped(*words, cwd):
        done = quell(*words, cwd=cwd)
        return done.returncode, done.stdout
    for (command, part), (_, text) in zip(EVERYDAY, play(fresh(), piped), strict=True):
        if command in sentences:
            sentences.remove(command)
            assert part in text, command
    assert not sentences


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """Runs a command on a node of this file's own."""
    with Cluster(tmp_path_factory.mktemp("output") / "dev", "--worker-threads", "1") as cluster:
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
    *[(command, "the address `nobody` is not a valid e-mail address") for command in (
        f"suppress nobody {NEWS}", "show nobody", "show nobody --history", f"link nobody {NEWS}",
        f"consent nobody {NEWS} --method phone", "report nobody", "erase nobody --yes")],
    (f"suppress a@example.com {NEWS} --reason=nope", "quell: --reason must be one of"),
    (f"link a@example.com {NEWS} --ref a@b", "quell: --ref must have no `@`"),
    ("show history --history", "the address `history` is not a valid e-mail address"),
    ("stats --from 2020-02-01 --to 2020-01-01", "quell: --to is earlier than --from"),
    ("stats --by nope", "quell: --by must be"),
    ("undo --tag a --from 1h --to 0s --apply --dry-run", "either --apply or --dry-run")])
def test_errors_name_the_mistake(run, command, error):
    done = run(command)
    assert (done.returncode, done.stdout) == (64, "") and error in done.stderr, done


@pytest.mark.parametrize("command, code", [("suppress", 65), ("link", 64), ("show", 64)])
def test_a_bad_address_in_a_file_is_named_by_its_line(run, tmp_path, command, code):
    (tmp_path / "list").write_text("eve@example.com\n\nnobody\n")
    done = run(f"{command} --file {tmp_path / 'list'} {'' if command == 'show' else NEWS}")
    assert done.returncode == code and "nobody" not in done.stderr, done
    assert "the address in line 3 is not a valid e-mail address" in done.stderr


def test_a_bad_option_is_named_for_each_line_of_a_file(run, tmp_path):
    (tmp_path / "list").write_text("eve@example.com\nmax@example.com\n")
    done = run(f"suppress --file {tmp_path / 'list'} {NEWS} --reason nope")
    assert "line 2: --reason must be one of" in done.stderr, done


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


def test_one_of_a_kind_is_singular(fresh, tmp_path):
    cluster = ("--cluster", fresh().file)
    (tmp_path / "list.csv").write_text("email\nada@example.com\nnobody\n")
    for command, *parts in [
            (f"import list.csv {NEWS} --dry-run", "1 person would be", "; 1 row rejected"),
            (f"import list.csv {NEWS}", "1 newly suppressed"),
            ("export --addresses list.csv", "1 row written; 1 of 1 suppressed recipient ")]:
        _, shown = at_terminal(*command.split(), *cluster, cwd=tmp_path)
        assert all(part in shown for part in parts), shown
    piped = quell(*f"import list.csv {NEWS} --dry-run".split(), *cluster, cwd=tmp_path).stdout
    assert "1 person would be suppressed: 1 with the reason import; 1 row rejected" in piped


@pytest.mark.parametrize("count, note", [
    (1, "list.csv:3: 1 row skipped: "),
    (2, "list.csv:3: 2 rows skipped, the first at this line: ")])
def test_an_import_names_the_first_skipped_row(tmp_path, count, note):
    rows = "".join(f"r{n}@example.com,subscribed\n" for n in range(count))
    (tmp_path / "list.csv").write_text("email,status\nada@example.com,unsubscribed\n" + rows)
    assert note in at_terminal("import", "list.csv", "--dry-run", cwd=tmp_path)[1]


def test_restore_counts_suppression_records(fresh, tmp_path):
    cluster = fresh()
    quell(*f"suppress ada@example.com {NEWS}".split(), "--cluster", cluster.file).check_returncode()
    words = ("restore", backed_up(cluster, tmp_path / "b"), "--recovery-key",
             cluster.dir / RECOVERY)
    _, shown = at_terminal(*words, "--data", "one", "--keys", "keys1", cwd=tmp_path)
    assert "restored 1 suppression record to one" in shown
    piped = quell(*words, "--data", "two", "--keys", "keys2", cwd=tmp_path).stdout
    assert "restored 1 suppression record to two" in piped


def test_recovery_in_plain_words(fresh, tmp_path):
    """A check that follows `recover accept` at once is answered."""
    cluster = fresh()
    backup = backed_up(cluster, tmp_path / "b")
    cluster.node.kill()
    shutil.rmtree(cluster.node.data)
    restored(cluster, cluster.node, backup, tmp_path / "keys")
    alive(cluster.node)
    env = admin(cluster.node, cluster.admin_key)
    eventually(lambda: "PAUSED" in quell("recover", env=env).stdout, "the restored node")
    _, shown = at_terminal("recover", env=env)
    assert "PAUSED: no check returns allow" in shown and "suspended until you accept" in shown
    _, shown = at_terminal("recover", "accept", env=env)
    assert cluster.node.status()["lease"]["valid"]
    assert "Sending is allowed again" in shown and "is enabled again" in shown


def test_the_audit_log_has_no_hashes_at_a_terminal(fresh, tmp_path):
    cluster = fresh()
    backed_up(cluster, tmp_path)
    target = ("--cluster", cluster.file)
    eventually(lambda: "\tbackup\t" in quell("trail", *target).stdout, "the backup's entry")
    _, shown = at_terminal("trail", *target)
    assert re.search(r"admin key `first` +made a backup", shown), shown
    assert "added the topic news of demo" in shown
    assert not re.search(r"[0-9a-f]{16}", shown), shown


def test_the_advice_to_make_a_backup_can_be_run(fresh, tmp_path):
    cluster = ("--cluster", fresh().file)
    _, shown = at_terminal("status", *cluster)
    advice = re.search(r"there is no backup\s+Next: .*`quell (.*?)`", shown)
    assert advice, shown
    quell(*advice[1].replace("DIR", str(tmp_path)).split(), *cluster).check_returncode()
    eventually(lambda: "no backup" not in at_terminal("status", *cluster)[1], "the backup counts")


def test_fn_status_explains_a_superseded_version(fresh):
    cluster = ("--cluster", fresh().file)
    for command in ("fn deploy --shipped cap", "fn rm cap"):
        quell(*command.split(), *cluster).check_returncode()
    _, shown = at_terminal("fn", "status", "cap", *cluster)
    assert "UTC, signed with the deployer key `first`" in shown
    assert re.search(r"n1 +not in use", shown)
    piped = quell("fn", "status", "cap", *cluster).stdout
    assert " by first" in piped and "  n1\tready\n" in piped


def test_stats_explains_its_period_and_columns(fresh):
    """Only below a table at a terminal."""
    cluster = ("--cluster", fresh().file)
    quell(*f"suppress ada@example.com {NEWS}".split(), *cluster).check_returncode()
    eventually(lambda: "unsubscribe" in quell("stats", *cluster).stdout, "the count")
    today = datetime.datetime.now(datetime.timezone.utc).date()
    start, end = today - datetime.timedelta(days=2), today + datetime.timedelta(days=1)
    for flags, period in [("", "The 30 days up to today"),
                          (f"--to {end}", f"The 30 days up to {end}"),
                          (f"--from {start}", f"From {start} up to today")]:
        _, shown = at_terminal("stats", *flags.split(), *cluster)
        assert f"\n\n{period}, in UTC.\nSUPPRESSED counts " in shown
        assert "ALLOWED" not in shown
    quell(*f"check bob@example.com {NEWS} --tag sale".split(), *cluster).check_returncode()
    eventually(lambda: "\nALLOWED counts " in at_terminal("stats", *cluster)[1], "the allow")
    assert "UTC" not in quell("stats", *cluster).stdout + at_terminal("stats", "--csv", *cluster)[1]


def test_dev_greets_with_its_cache_nodes(tmp_path):
    cluster = Cluster(tmp_path / "dev", "--worker-threads", "1", caches=2)
    try:
        code, shown = at_terminal("dev", "--detach", "--dir", cluster.dir, *cluster.flags)
    finally:
        cluster.stop()
    assert code == 0 and "1 voter and 2 cache nodes are ready; their files are in" in shown
