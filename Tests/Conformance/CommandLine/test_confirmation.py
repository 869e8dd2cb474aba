"""Commands name their cluster when there is a choice, and ask before they destroy something."""

import contextlib
import json
import os
import pty
import subprocess
import uuid

import pytest

from api import Api
from cluster import BINARY, DEADLINE, ROOT, Cluster, address, eventually, quell

ID = "0123456789abcdef"
SESSION = ["/usr/bin/setsid", "--wait", "--ctty"]
COMMANDS = [
    "tenant rm demo", "tenant rm demo --erase", "stream rm marketing",
    "topic rm news --stream marketing", "key rm worker", "tenant domain-rules demo on",
    "retention complaint=90d", "erase ada@example.com", "evict n9", "leave n9", "upgrade finalize",
    "fn rm greet", f"fn ban {ID}", "fn secret rm KEY", f"deployer rm {ID * 4}",
    f"admin-key rm {ID} --recovery-key absent", f"recovery-key rm {ID} --recovery-key absent",
    f"cluster-key rm {ID}", "link-key rm 1", "link-secret rm 1", f"import --undo {ID}"]


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """A node that a wrong answer may harm, in `.quell/dev`."""
    folder = tmp_path_factory.mktemp("asked") / ".quell"
    folder.mkdir()
    with Cluster(folder / "dev", "--worker-threads", "1") as cluster:
        yield cluster


def at_terminal(cluster, words, typed, starter=(), **streams):
    """The exit code of a command whose streams are a terminal, and what that shows."""
    keyboard, terminal = pty.openpty()
    os.write(keyboard, typed)
    done = subprocess.run(
        [*starter, BINARY, *words.split(), "--cluster", cluster.file],
        env={}, timeout=DEADLINE, check=False,
        **{"stdin": terminal, "stdout": terminal, "stderr": terminal, **streams})
    os.close(terminal)
    shown = b""
    with contextlib.suppress(OSError):
        while part := os.read(keyboard, 4096):
            shown += part
    os.close(keyboard)
    return done.returncode, shown.decode()


def topics(cluster):
    """The names of the topics that are not deleted."""
    lines = quell("topic", "list", "--stream", "marketing", "--cluster", cluster.file).stdout
    return {line.split("\t")[1] for line in lines.splitlines() if "deleted" not in line}


@pytest.mark.parametrize("words", COMMANDS)
def test_no_changes_nothing(one, words):
    """The question has the cluster and the effect, and the manual lists the command."""
    code, shown = at_terminal(one, words, b"no\n")
    assert code == 1 and "This will " in shown and "nothing was changed" in shown, shown
    listener = one.node.http if words.startswith(("erase", "import")) else one.node.admin
    assert f"Cluster: {one.file} (" in shown and listener in shown, shown
    assert Api(one.node).decision("ada@example.com") == "allow"
    page = (ROOT / "Docs" / "reference" / "command-line.md").read_text()
    assert f"`{words.split()[0]}" in page.split("## Confirmation")[1].split("\n## ")[0]


@pytest.mark.parametrize("flags, typed, streams, deletes", [
    ("", "NAME\n", {}, True), ("", "yes\n", {}, False), ("", "\n", {}, False),
    ("", "\x04", {}, False), ("--yes", "no\n", {}, True),
    ("", "no\n", {"stdin": subprocess.DEVNULL}, True),
    ("", "no\n", {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}, True),
    ("", "no\n", {"stdout": subprocess.PIPE}, False),
    ("", "no\n", {"starter": SESSION}, False),
    ("", "no\n", {"starter": [*SESSION, "/bin/sh", "-c", '"$@"; exit $?', "sh"]}, True)],
    ids=["name", "yes", "enter", "end", "flag", "script", "captured", "piped", "job", "shell"])
def test_who_is_asked(one, flags, typed, streams, deletes):
    """A deletion needs the name, except from a script or with --yes."""
    name = f"topic-{uuid.uuid4().hex[:8]}"
    quell("topic", "add", name, "--stream", "marketing", "--cluster", one.file).check_returncode()
    eventually(lambda: name in topics(one), "the topic")
    code, shown = at_terminal(one, f"topic rm {name} --stream marketing {flags}",
                              typed.replace("NAME", name).encode(), **streams)
    assert code == (0 if deletes else 1), shown
    assert ("until you add it again" in shown) == (not deletes or "NAME" in typed), shown
    eventually(lambda: (name not in topics(one)) == deletes, "the result")


def test_a_purge_needs_the_name(one):
    """The question shows what will be deleted."""
    for verb in ("add", "rm"):
        quell("tenant", verb, "left", "--cluster", one.file).check_returncode()
    code, shown = at_terminal(one, "tenant purge left --now", b"yes\n")
    assert code == 1 and "suppression records (0 active)" in shown, shown
    assert "left" in quell("tenant", "list", "--cluster", one.file).stdout
    assert at_terminal(one, "tenant purge left --now", b"left\n")[0] in (0, 2)
    assert "left" not in quell("tenant", "list", "--cluster", one.file).stdout


def test_the_cluster_is_named_when_there_is_a_choice(one, tmp_path):
    """Once, on standard error; never with a single candidate, or with a flag."""
    beside_dev, key = one.dir.parent.parent, one.api_key

    def said(*words, cwd=tmp_path, **variables):
        done = quell(*words, cwd=cwd, env={"HOME": str(tmp_path), **variables}, stdin=key)
        assert done.returncode == 0 and "note" not in done.stdout, done
        return done.stderr

    check = ("check", address(), "--stream", "marketing")
    variables = {"QUELL_URL": one.node.http, "QUELL_API_KEY": key}
    assert said(*check, cwd=beside_dev) == said(*check, **variables) == ""
    assert said("context", "add", "prod", "--url", one.node.http, "--key", "-") == ""
    assert said(*check) == said(*check, "--context", "prod", cwd=beside_dev) == ""
    dev = "note: using .quell/dev/cluster.json\n"
    assert said(*check, cwd=beside_dev) == said("stream", "list", cwd=beside_dev) == dev
    assert said(*check, **variables) == "note: using QUELL_URL, not the context prod\n"
    for words in (("use", "prod"), ("list",)):
        assert "QUELL_URL overrides the context prod" in said("context", *words, **variables)
    said("context", "add", "staging", "--url", one.node.http, "--key", "-")
    assert said(*check) == "note: using the context staging\n"
    (tmp_path / ".config" / "quell" / "contexts.json").write_text(json.dumps([]))
    assert said(*check, cwd=beside_dev) == ""


def test_a_streams_class_is_named(one):
    """When it is only the default, and when it is in the way."""
    flags = ("--cluster", one.file)
    assert "cannot be changed" in quell("stream", "add", "plain", *flags).stderr
    assert quell("stream", "add", "said", "--class", "marketing", *flags).stderr == ""
    done = quell("stream", "add", "plain", "--class", "transactional", *flags)
    assert done.returncode != 0 and "with the class marketing" in done.stderr, done
