"""A terminal shows what a command really did, where that differs from what was typed."""

import re
import shutil

import pytest

from api import Api
from cluster import Cluster, eventually, quell
from mails import bounce, hand
from scripts import needs_engine
from terminal import at_terminal, commands

NEWS = "--stream marketing --topic news"
CONTACTS = "email,Status\na@example.com,subscribed\nb@example.com,unsubscribed\n"


@pytest.mark.parametrize("reason, mail", [
    ("complaint", "every marketing stream"), ("legal", "all mail"), ("manual", "marketing:news")])
def test_a_reason_that_ignores_the_topic(fresh, reason, mail):
    piped, shown = commands(fresh())
    assert f" for {mail}\n" in piped(f"suppress bo@example.com {NEWS} --reason {reason}")
    record = f"ada@example.com {NEWS} --reason {reason}"
    for command in (f"suppress {record}", "show ada@example.com", "show ada@example.com --history",
                    "report ada@example.com", f"consent {record} --method phone"):
        assert mail in (text := shown(command)), text
    for other, is_stopped in [("marketing --topic offers", mail != "marketing:news"),
                              ("transactional", mail == "all mail")]:
        assert ("deny" in shown(f"check ada@example.com --stream {other}")) == is_stopped
    removed = shown(f"consent {record} --method phone --observed {text.split()[-1]}")
    assert f" in {mail} (" in removed, removed


def test_an_unsubscribe_from_every_stream_is_not_called_all_mail(fresh):
    _, shown = commands(fresh())
    assert "for every marketing stream" in shown("suppress ada@example.com --stream *")
    assert "allow" in shown("check ada@example.com --stream transactional")


def test_an_ignored_key_variable_is_named(tmp_path):
    (tmp_path / ".quell").mkdir()
    with Cluster(tmp_path / ".quell" / "dev", "--worker-threads", "1"):
        for command, variable in [(f"check ada@example.com {NEWS}", "QUELL_API_KEY"),
                                  ("tenant list", "QUELL_ADMIN_KEY")]:
            done = quell(*command.split(), cwd=tmp_path, env={variable: "other"})
            assert done.returncode == 0 and f"cluster.json, not {variable};" in done.stderr, done
            assert not quell(*command.split(), cwd=tmp_path).stderr


def test_why_a_row_counts_as_an_opt_out(fresh):
    cluster = fresh()
    _, shown = commands(cluster)
    (cluster.dir / "two.csv").write_text(CONTACTS)
    (cluster.dir / "three.csv").write_text(CONTACTS + "c@example.com,pending\n")
    assert re.search(r"b@\S+ +opted out in this file", shown(f"check --file two.csv {NEWS}"))
    assert "(not recognized: `pending`)" in shown("import three.csv --dry-run")
    text = shown("import three.csv --dry-run --all")
    assert "under --all (`Status` is `subscribed`)" in text
    assert "no status column" not in text


def test_an_undone_import_is_no_consent(fresh):
    cluster = fresh()
    piped, shown = commands(cluster)
    (cluster.dir / "list.csv").write_text(CONTACTS)
    import_id = re.search(r"import ID (\w+)", piped(f"import list.csv {NEWS}"))[1]
    piped(f"import --undo {import_id}")
    eventually(lambda: "\tconsent" in piped("show b@example.com"), "the stored evidence")
    for command in ("show b@example.com", "show b@example.com --history", "trail"):
        text = shown(command)
        assert f"undid the import {import_id}" in text, text
        assert "resubscribed" not in text and "method" not in text, text


def assert_no_consent_is_shown(cluster, person, explanation):
    piped, shown = commands(cluster)
    eventually(lambda: "\tconsent" in piped(f"show {person}"), "the stored evidence")
    for command in (f"show {person}", f"show {person} --history"):
        text = shown(command)
        assert explanation in text, text
        assert not re.search("resubscribed|consented|method", text), text


def test_an_imported_exception_is_no_consent(fresh):
    cluster = fresh()
    piped, _ = commands(cluster)
    (cluster.dir / "list.csv").write_text(
        "email,stream,topic,reason,since,until,ref,overrides_stream,overrides_reason\n"
        "ada@example.com,marketing,*,unsubscribe,,,,,\n"
        "ada@example.com,marketing,news,exception,,,,marketing,unsubscribe\n")
    piped("import list.csv")
    assert_no_consent_is_shown(cluster, "ada@example.com", "an import restored this exception")


def test_a_bounce_on_probation_is_no_consent(fresh):
    cluster = fresh("--mail-domain", "m.example.com", "--mass-bounces", "2")
    for person in ("a@example.org", "b@example.org", "c@example.org"):
        text = bounce("550 5.1.1 User unknown", "5.1.1").replace("reader@example.net", person)
        (link,) = Api(cluster.node).links([person])
        assert hand(cluster.node, text, link["return_path"]) == [250]
    assert_no_consent_is_shown(cluster, "a@example.org", "with a soft bounce")


@needs_engine
def test_the_advice_after_publish_activates_that_version(fresh):
    cluster = fresh()
    _, shown = commands(cluster)
    quell("fn", "new", "greet", "--language", "ts", cwd=cluster.dir).check_returncode()
    text = shown("fn publish greet --message first")
    advice = re.search(r"published version (\w+) .*\n.* `deploy` in place of `publish`", text)
    assert f"greet now runs version {advice[1]}" in shown("fn deploy greet --message first")
    text = shown("fn shadow greet greet --percent 100")
    assert "whose results are discarded" in text and "recipients go to" not in text


def test_increments_without_their_full_backup(fresh):
    cluster = fresh()
    piped, shown = commands(cluster)
    (cluster.dir / "b").mkdir()
    full = piped("backup --to b").split("\t")[0]
    piped("backup --to b --increment")
    (cluster.dir / full).unlink()
    assert "increments alone cannot be restored" in shown("backup --check b")


def test_while_nodes_are_stopped(fresh):
    cluster = fresh(nodes=3)
    _, shown = commands(cluster)
    cluster.nodes[2].kill()
    texts = []
    eventually(lambda: texts.append(shown("status")) or "bring back n3" in texts[-1], "the advice")
    assert not re.search("Next: (allow TCP|add its admin address)", "".join(texts)), texts
    assert "The check is incomplete" in shown("seal ledger --check")
    cluster.nodes[1].kill()
    eventually(lambda: "senders must wait" in shown("status"), "the consequence")


def test_an_admin_key_by_its_name(fresh, tmp_path):
    cluster = fresh()
    piped, shown = commands(cluster)
    recovery = shutil.copy(cluster.dir / "keys" / "recovery.key", tmp_path)
    assert "cannot show it again" in shown(f"admin-key add grace --recovery-key {recovery}")
    first = piped("admin-key list").splitlines()
    first_id = next(line.split()[0] for line in first if line.endswith("first"))
    assert piped("admin-key show first") == piped(f"admin-key show {first_id}") != ""
    piped(f"admin-key rm grace --recovery-key {recovery}")
    assert "grace\tretired" in piped("admin-key list")


@pytest.mark.parametrize("command, part", [
    ("retention bounce=90d", "bounce=90d: start with a reason"),
    ("retention unsubscribe=3y", "such as unsubscribe=90d"),
    ("import --undo 123", "pass an import ID"), ("voters replace n1 --yes", "no option --yes"),
    ("key add ci --scopes deploy", "needs --functions"),
    (f"suppress ada@example.com {NEWS} --reason pause --until tomorrow", "a duration such as 30d")])
def test_a_mistake_is_named(cluster, command, part):
    code, text = at_terminal(*command.split(), "--cluster", cluster.file)
    assert code == 64 and part in text, text


def test_page_settings_are_a_table(fresh):
    piped, shown = commands(fresh())
    piped("pages --name Acme")
    assert shown("pages").split() == ["SETTING", "VALUE", "name", "Acme"]
    assert piped("pages") == '{"name":"Acme"}\n'
