"""`quell settings export` and `apply`: Docs/operating/settings.md."""

import json
import os
import pty
import re
import subprocess

import pytest
import yaml

from api import Api
from cluster import (
    BINARY, DEADLINE, ROOT, Cluster, address, background, call, eventually, free_block, quell)
from dark import admin
from pretender import Pretender, reply

GUIDE = re.findall(r"```yaml\n(.*?)```", (ROOT / "Docs/operating/settings.md").read_text(), re.S)[0]


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """A node of this file's own; each test has its own tenant."""
    with Cluster(tmp_path_factory.mktemp("settings") / "dev", "--worker-threads", "1") as made:
        yield made


def settings(cluster, *words, code=0, stdin=""):
    """Runs `quell settings`."""
    done = quell("settings", *words, "--cluster", cluster.file, stdin=stdin)
    assert done.returncode == code, done
    return done


def apply(cluster, tenants, *flags, code=0):
    """Applies these tenants from standard input."""
    text = yaml.safe_dump({"tenants": tenants}, allow_unicode=True)
    return settings(cluster, "apply", "-", *flags, code=code, stdin=text)


def exported(cluster, tenant):
    """One tenant, as an independent YAML reader understands the export."""
    return yaml.safe_load(settings(cluster, "export", "--tenant", tenant).stdout)["tenants"][tenant]


def writes(cluster):
    """How many writes the node has logged, and so how many settings."""
    return cluster.node.metric("quell_log_records_total")


def test_export_edit_dry_run_and_apply_twice(one, tmp_path):
    """The dry run and the second apply write nothing, and senders can use what the first added."""
    file = tmp_path / "settings.yaml"
    text = settings(one, "export", "--tenant", "demo").stdout
    file.write_text(text)
    assert settings(one, "apply", file, "--tenant", "demo", "--prune").stdout == "no changes\n"
    file.write_text(text.replace("          news: {}\n", "          news: {}\n          events:\n")
                    + '    pages: {name: Demo Books, color: "#7a1f5c"}\n'
                    + "    public_url: https://u.demo.example\n")
    diff = ["+ tenant demo: public_url = https://u.demo.example",
            '+ tenant demo: pages.color = "#7a1f5c"', "+ tenant demo: pages.name = Demo Books",
            "+ topic demo/marketing/events"]
    before = writes(one)
    assert settings(one, "apply", file, "--dry-run").stdout.splitlines() == [
        *diff, "4 changes to apply (dry run)"]
    assert settings(one, "export", "--tenant", "demo").stdout == text and writes(one) == before
    assert settings(one, "apply", file).stdout.splitlines() == [*diff, "4 changes applied"]
    applied = writes(one)
    assert applied > before
    assert settings(one, "apply", file).stdout == "no changes\n" and writes(one) == applied
    link = Api(one.node).links([address()], topic="events")[0]
    assert link["url"].startswith("https://u.demo.example/u/")
    assert "Demo Books" in call(one.node.http, "GET", "/u/" + link["token"]).text


def test_a_shorter_retention_is_a_deletion(one):
    """It needs --prune and a confirmation; a longer period, or one for a new tenant, does not."""
    apply(one, {"brief": {"retention": {"import": "60d"}}})
    apply(one, {"brief": {"retention": {"import": "90d"}}})
    shorter = {"brief": {"retention": {"import": "40d"}, "streams": ["a"]}}
    done = apply(one, shorter, "--dry-run")
    assert "[deletes older history]" in done.stdout and "needs --prune" in done.stderr, done
    assert "needs --prune" in apply(one, shorter, "--yes", code=64).stderr
    assert "--yes" in apply(one, shorter, "--prune", "--tenant", "brief", code=64).stderr
    assert exported(one, "brief") == {"retention": {"import": "90d"}}
    apply(one, shorter, "--prune", "--yes", "--tenant", "brief")
    done = quell("retention", "--tenant", "brief", "--cluster", one.file)
    assert "import\t40 days" in done.stdout, done


def test_the_guides_file_founds_a_new_cluster(tmp_path):
    """A node without any tenant is not ready, and takes the file all the same."""
    base = free_block()
    assert quell("init", "--public-url", "https://u.example", cwd=tmp_path).returncode == 0
    env = {"QUELL_ADMIN_URL": f"127.0.0.1:{base + 1}",
           "QUELL_ADMIN_KEY": f"@{tmp_path}/keys/admin.key"}
    command = [BINARY, "serve", "--config", "quell.yaml", "--base-port", str(base),
               "--worker-threads", "1"]
    with background(command, cwd=tmp_path, stderr=subprocess.DEVNULL):
        eventually(lambda: quell("tenant", "list", env=env).returncode == 0, "it answers")
        done = quell("settings", "apply", "-", env=env, stdin=GUIDE)
        assert done.returncode == 0 and "+ tenant acme\n" in done.stdout, done
        assert yaml.safe_load(quell("settings", "export", env=env).stdout) == yaml.safe_load(GUIDE)


def test_only_prune_removes_and_only_yes_deletes(one):
    """What a file omits stays, down to one translation; an empty text clears one setting."""
    full = {"streams": {"a": {"topics": ["x", "y"]},
                        "b": {"class": "transactional", "essential": False}},
            "pages": {"name": "P", "contact": "p@example.com",
                      "words": {"de": {"Undo": "Nein"}, "fr": {"Undo": "Non"}}},
            "retention": {"import": "40d"}}
    apply(one, {"pruned": full, "neighbor": {}})
    before = exported(one, "pruned")
    small = {"pruned": {"streams": {"a": {"topics": ["x"]}},
                        "pages": {"words": {"de": {"Undo": "Nein"}}}}}
    done = apply(one, small, "--json", "--tenant", "pruned")
    assert json.loads(done.stdout)["changes"] == []
    assert {"stream pruned/b", "tenant pruned: pages.words.fr.Undo"} <= set(
        json.loads(done.stdout)["kept"])
    done = apply(one, small, "--prune", code=64)
    assert "--yes" in done.stderr and "- tenant neighbor  [0 opt-outs]" in done.stdout
    assert exported(one, "pruned") == before
    apply(one, {"pruned": {"pages": {"name": ""}}})
    del before["pages"]["name"]
    assert exported(one, "pruned") == before
    apply(one, small, "--prune", "--yes", "--tenant", "pruned")
    assert exported(one, "pruned") == {
        "streams": {"a": {"class": "marketing", "topics": {"x": {}}}},
        "pages": {"words": {"de": {"Undo": "Nein"}}}}
    assert exported(one, "neighbor") == {}
    full["streams"]["b"]["class"] = "marketing"
    done = apply(one, {"pruned": full}, code=78)
    assert "stream pruned/b has the class transactional" in done.stderr, done
    assert "retention" not in exported(one, "pruned"), "an error stops the run before any change"
    done = apply(one, {"pruned": {"streams": {"a": {"class": "transactional"}}}}, code=78)
    assert "cannot be changed" in done.stderr, done


def test_a_terminal_is_asked(one, tmp_path):
    """Only `yes` deletes; any other answer also leaves the additions out."""
    apply(one, {"asked": {"streams": ["old"]}})
    file = tmp_path / "asked.yaml"
    file.write_text("tenants: {asked: {streams: [new]}}")
    for typed, code, left in ((b"y\n", 1, "old"), (b"\x04", 1, "old"), (b"yes\n", 0, "new")):
        keyboard, terminal = pty.openpty()
        os.write(keyboard, typed)
        done = subprocess.run(
            [BINARY, "settings", "apply", file, "--prune", "--tenant", "asked", "--cluster",
             one.file], stdin=terminal, capture_output=True, text=True, timeout=DEADLINE,
             check=False)
        os.close(keyboard)
        os.close(terminal)
        assert done.returncode == code and "will delete stream asked/old" in done.stderr
        assert list(exported(one, "asked")["streams"]) == [left]


def test_any_text_survives_an_export(one, tmp_path):
    """Also in the encodings that editors write, and with anchors."""
    texts = ["no", "null", "1e3", "a: b", " #x ", "-", "'\"\\", "\x1b[2J\n\x85\u202e\ufeff", "é😀",
             "#7a1f5c", "a\u200fb", "<<", "~", "a\nb", "2024-01-01"]
    words = {"no": {text: text for text in texts} | {"k" * 1100: "long"}}
    tenant = {"pages": {"name": "true", "words": words},
              "streams": {"2024": {"class": "marketing"}}}
    apply(one, {"007": tenant})
    assert exported(one, "007") == tenant
    as_json = json.loads(settings(one, "export", "--tenant", "007", "--json").stdout)
    assert as_json == {"tenants": {"007": tenant}}
    text, file = settings(one, "export", "--tenant", "007").stdout, tmp_path / "saved.yaml"
    assert "\x1b" not in text
    for encoding in ("utf-8-sig", "utf-16"):
        file.write_bytes(text.replace("\n", "\r\n").encode(encoding))
        assert settings(one, "apply", file, "--prune", "--tenant", "007").stdout == "no changes\n"
    settings(one, "apply", "-", stdin="tenants:\n  t1: &usual\n    streams: [a]\n"
             "    pages: {name: One}\n  t2: {<<: *usual, pages: {name: Two}}\n")
    assert exported(one, "t2") == {
        "pages": {"name": "Two"}, "streams": {"a": {"class": "marketing"}}}


BOMB = "".join(f"    a{n}: &a{n} [{', '.join([f'*a{n - 1}' if n else 'x'] * 9)}]\n"
               for n in range(12))
HEAD = "tenants:\n  bad:\n"


@pytest.mark.parametrize("text, said", [
    ("", "expected `tenants:`"), ("tenant: {}", ":1: unknown key `tenant`; did you mean"),
    ("tenants:", ":1: `tenants` has no value"), (HEAD + "    streams:", "`streams` has no value"),
    (HEAD + "    streams: {a: {topics: }}", "`topics` has no value"),
    (HEAD + "    steams: [a]", ":3: unknown key `steams`; did you mean `streams`"),
    (HEAD + "    pages:\n      color: #7a1f5c", ":4: `color` has no value"),
    (HEAD + "    pages:\n      color: '#fffffg'", ":4: pages.color"),
    (HEAD + "    pages: {colour: ''}", ":3: pages.colour"),
    (HEAD + "    retention: {import: 3d}", "30d to 36500d"),
    (HEAD + "    public_url: u.example", ":3: public_url"),
    (HEAD + "    streams: [News]", "not a valid stream name"),
    (HEAD + "    streams: {a: {class: bulk}}", "marketing or transactional"),
    (HEAD + "  bad:", "`bad` is set twice"), (HEAD + "\tstreams: [a]", ":3: not YAML"),
    (HEAD + "    pages: {name: Caf\xe9}", "not UTF-8"), (HEAD + BOMB, "too many values"),
    (HEAD + "    pages: {words: {de: {Undo: " + "x" * 25_000 + "}}}", "`pages` is too large"),
], ids=lambda value: value[-24:].strip())
def test_a_bad_file_changes_nothing(one, tmp_path, text, said):
    """The error names the file, the line and the cause."""
    (tmp_path / "bad.yaml").write_bytes(text.encode("latin-1"))
    done = settings(one, "apply", tmp_path / "bad.yaml", "--tenant", "bad", code=78)
    assert "bad.yaml" in done.stderr and said in done.stderr, done
    assert "bad" not in call(one.node.admin, "GET", "/v1/tenants", None, {
        "Authorization": f"Bearer {one.admin_key}"}).text.split('"')


def test_settings_of_a_newer_release_are_kept(one):
    """Even by --prune, and where the route replaces all pages at once."""
    answers = {
        "/v1/status": one.node.status() | {"lease": {"valid": True, "staleness_ms": 0}},
        "/v1/tenants": {"tenants": [{"name": "new", "id": "1"}]},
        "/v1/streams": {"streams": []}, "/v1/topics": {"topics": []},
        "/v1/domains": {"public_url": None, "track_url": "https://t.example"},
        "/v1/pages": {"pages": {"name": "Old", "contact": "a@example.com", "banner": {"a": 1}}},
        "/v1/domain-rules": {"domain_rules": False}, "/v1/soft-bounces": {"count": 0},
        "/v1/addresses": {"store_addresses": False},
        "/v1/retention": {"days": {"future_reason": 50}}}
    with Pretender(lambda asked: reply(answers[asked.path.partition("?")[0]])) as newer:
        env = {"QUELL_ADMIN_URL": newer.url, "QUELL_ADMIN_KEY": one.admin_key}
        done = quell("settings", "export", env=env)
        assert "banner" not in done.stdout and "new: pages.banner" in done.stderr, done
        done = quell("settings", "apply", "-", "--prune", env=env,
                     stdin="tenants: {new: {pages: {name: New}}}")
    assert done.returncode == 0, done
    assert [json.loads(asked.body) for asked in newer.asked if asked.body] == [
        {"tenant": "new", "pages": {"banner": {"a": 1}, "name": "New"}}]


def test_a_node_without_a_majority_does_not_say_no_changes(one):
    """Its lease is valid, but older than the command."""
    old = one.node.status() | {"lease": {"valid": True, "staleness_ms": 30_000}}
    with Pretender(lambda _: reply(old)) as cut_off:
        env = admin(one.node, one.admin_key) | {"QUELL_ADMIN_URL": cut_off.url}
        done = quell("settings", "apply", "-", env=env, stdin="tenants: {}")
    assert done.returncode == 69 and "may have outdated settings" in done.stderr, done


def test_a_language_may_be_respelled(one):
    """`pt-br` and `pt-BR` are one language, so the second title replaces the first."""
    for language, title in (("pt-br", "Velho"), ("pt-BR", "Novo")):
        stream = {"class": "marketing", "title": {language: title}}
        apply(one, {"respelled": {"streams": {"a": stream}}})
    assert list(exported(one, "respelled")["streams"]["a"]["title"].values()) == ["Novo"]


def test_titles_soft_bounces_and_domain_rules(one):
    """They survive an export, and enabling domain rules needs a confirmation and is permanent."""
    news = {"title": {"en": "News", "no": "Nyheter"}, "description": {"en": "On Fridays: books"}}
    full = {"soft_bounces": {"count": 3, "window_days": 60}, "streams": {"a": {
        "class": "marketing", "title": {"en": "A"},
        "topics": {"news": news, "old": {"hidden": True}}}}}
    apply(one, {"titled": full})
    assert exported(one, "titled") == full
    ruled = {**full, "domain_rules": True}
    assert "permanently turn on" in apply(one, {"titled": ruled}, code=64).stderr
    assert "[permanent" in apply(one, {"titled": ruled}, "--yes").stdout
    before, own = writes(one), ("--prune", "--yes", "--tenant", "titled")
    assert apply(one, {"titled": exported(one, "titled")}, *own).stdout == "no changes\n"
    for wrong, said in (
            (full, "cannot be turned off"),
            ({**ruled, "soft_bounces": {"count": 3, "window_days": 20}}, "must be 29 to 365"),
            ({**ruled, "soft_bounces": {"window_days": 60}}, "to turn the rule off"),
            ({**ruled, "streams": {"a": {"title": "A"}}}, "must map languages"),
            ({**ruled, "streams": {"a": {"hidden": "maybe"}}}, "true or false")):
        assert said in apply(one, {"titled": wrong}, *own, code=78).stderr
    assert writes(one) == before and exported(one, "titled") == ruled
    apply(one, {"titled": {"soft_bounces": {"count": "", "window_days": ""}, "streams": {"a": {
        "topics": {"news": {"title": {"no": ""}}, "old": {"hidden": False}}}}}})
    left = exported(one, "titled")
    assert "soft_bounces" not in left and left["streams"]["a"]["topics"] == {
        "news": {**news, "title": {"en": "News"}}, "old": {}}
