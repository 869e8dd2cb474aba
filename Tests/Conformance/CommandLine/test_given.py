"""Keys and addresses from files, standard input or variables: nothing of them where others look.

The process list shows what stands on a command line, the shell remembers it, and what is printed
ends up in logs. So each verb takes them from elsewhere, and no error repeats a key.
"""

import contextlib
import os
import signal
import subprocess
from pathlib import Path

import pytest

from cluster import BINARY, DEADLINE, address, eventually, free_block, quell
from node_states import answers

SCOPE = ("--stream", "marketing", "--topic", "news")
WRONG = {
    "an API key": "qk_" + "WrongKeyOfAKnownText" * 2 + "abc",
    "an admin key": "qa_" + "WrongKeyOfAKnownText" * 2 + "abc",
    "hex digits": "0123456789abcdeffedcba9876543210" * 2,
    "something else": "WrongKeyOfAKnownText",
}


@pytest.fixture
def verb(cluster):
    """Runs a verb against the shared cluster."""
    def run(*arguments, **named):
        return quell(*arguments, "--cluster", cluster.file, **named)
    return run


@pytest.mark.parametrize("way", ["-", "--file"])
def test_addresses_from_elsewhere(verb, api, tmp_path, way):
    """`-` and `--file` in the place of an address; the answers call it by its line."""
    readers = [address() for _ in range(3)]
    text = "\r\n\n".join(readers)
    file = tmp_path / "people"
    file.write_text(text)
    words = [way] if way == "-" else [way, file]
    given = {"stdin": text if way == "-" else ""}
    asked = verb("check", *words, *SCOPE, **given)
    assert asked.returncode == 0 and asked.stdout.splitlines() == [f"allow\t{r}" for r in readers]
    linked = verb("link", *words, *SCOPE, **given)
    assert linked.returncode == 0 and linked.stdout.count("\nList-Unsubscribe: ") == 3, linked
    done = verb("suppress", *words, *SCOPE, **given)
    assert done.returncode == 0 and not any(reader in done.stdout for reader in readers)
    assert done.stdout.count("suppressed the address in line ") == 3 and "line 5" in done.stdout
    assert {found["decision"] for found in api.check_many(readers)} == {"deny"}
    shown = verb("show", *words, **given)
    assert shown.returncode == 0 and shown.stdout.count("\tid ") == 3
    assert not any(reader in shown.stdout for reader in readers)
    several = verb("consent", *words, *SCOPE, "--method", "phone", **given)
    assert several.returncode == 64 and "one address" in several.stderr
    file.write_text(readers[0] + "\n")
    given = {"stdin": readers[0] if way == "-" else ""}
    [observed] = api.ids(readers[0])
    lifted = verb(
        "consent", *words, *SCOPE, "--method", "phone", "--observed", observed, **given)
    assert lifted.returncode == 0 and readers[0] not in lifted.stdout, lifted
    assert api.decision(readers[0]) == "allow"


def test_nothing_given(verb, tmp_path):
    """An empty file or input is a mistake, not an answer."""
    (tmp_path / "empty").write_text("\n\n")
    for words in (["-"], ["--file", tmp_path / "empty"], [], ["a@b.org", "--file", "c"]):
        for name in ("check", "suppress", "link"):
            assert verb(name, *words, *SCOPE).returncode == 64
    assert verb("check", "--file", tmp_path / "nowhere", *SCOPE).returncode == 78


def test_an_address_opens_no_file(verb, tmp_path):
    """Scripts pass on what strangers type: no word in the place of an address names a file."""
    (tmp_path / "secret").write_text("a line of it")
    for word in (f"@{tmp_path}/secret", f"{tmp_path}/secret"):
        done = verb("check", word, *SCOPE)
        assert (done.returncode, done.stdout) == (1, f"deny\t{word}\tinvalid\n"), done


def test_keys_from_elsewhere(cluster, node, tmp_path):
    """A variable holds the key, names its file, or says that it comes on standard input."""
    file = tmp_path / "api-key"
    file.write_text(cluster.api_key + "\n")
    for value, stdin in ((cluster.api_key, ""), (f"@{file}", ""), ("-", cluster.api_key + "\n")):
        env = {"QUELL_URL": node.http, "QUELL_API_KEY": value}
        assert quell("check", address(), *SCOPE, env=env, stdin=stdin).returncode == 0, value
        env = {"QUELL_ADMIN_URL": node.admin,
               "QUELL_ADMIN_KEY": value.replace(cluster.api_key, cluster.admin_key)}
        file.write_text(cluster.admin_key)
        stdin = cluster.admin_key if stdin else ""
        assert quell("tenant", "list", env=env, stdin=stdin).returncode == 0, value
        file.write_text(cluster.api_key)


@pytest.mark.parametrize("word", ["@z", "@k/", "@.", "@/", "@"])
def test_key_file_that_is_none(word, tmp_path):
    """A short or odd path is a wrong path, not the end of the program."""
    for verb in (("status",), ("deployer", "add", word)):
        env = {"QUELL_ADMIN_URL": "http://127.0.0.1:9", "QUELL_ADMIN_KEY": word}
        done = quell(*verb, env=env, cwd=tmp_path)
        assert done.returncode == 78 and "contains no readable key" in done.stderr, done


def test_deployer_key_from_elsewhere(verb, tmp_path):
    """`deployer add` takes FILE, `@FILE` and `-`, and trusts the same key."""
    assert quell("init", tmp_path / "keys").returncode == 0
    file = tmp_path / "keys" / "deployer.key"
    said = {
        verb("deployer", "add", word, stdin=stdin).stdout
        for word, stdin in ((file, ""), (f"@{file}", ""), ("-", file.read_text()))}
    assert len(said) == 1 and said.pop().endswith(" may now sign functions\n")


def test_cluster_key_from_standard_input(tmp_path):
    """`serve --cluster-key -`: for a key that lies in no file of the machine."""
    keys, base = tmp_path / "keys", free_block()
    assert quell("init", keys).returncode == 0
    command = [
        BINARY, "serve", "--data", tmp_path / "data", "--cluster-key", "-", "--base-port", base]
    first = ["--bootstrap", "--voters", "n1", "--admin-key-file", keys / "admin.key"]
    with subprocess.Popen(
            [str(word) for word in command + first], stdin=subprocess.PIPE, cwd=tmp_path) as node:
        try:
            node.stdin.write((keys / "cluster.key").read_bytes())
            node.stdin.close()
            eventually(lambda: answers(base), "the node answers")
        finally:
            node.terminate()
    other = subprocess.run(
        [str(word) for word in command], input="0" * 64, text=True, capture_output=True,
        timeout=DEADLINE, check=False)
    assert other.returncode == 78 and "belongs to another cluster" in other.stderr, other


def everywhere(word):
    """Each verb with `word` where a key may stand, or where somebody may think so."""
    url = {"QUELL_URL": "127.0.0.1:1", "QUELL_ADMIN_URL": "127.0.0.1:1"}
    both = {**url, "QUELL_API_KEY": word, "QUELL_ADMIN_KEY": word}
    file = {**url, "QUELL_API_KEY": "@" + word, "QUELL_ADMIN_KEY": "@" + word}
    for env in (both, file):
        for line in ("check a@b.org --stream s", "suppress a@b.org --stream s", "show a@b.org",
                     "consent a@b.org --stream s --method m", "link a@b.org --stream s", "export",
                     "status", "members", "repair", "voters list", "tenant list", "stream list",
                     "topic list", "key list", "deployer list", "upgrade status", "fn list",
                     "fn status", "leave n9", "evict n9"):
            yield line.split(), env
    for option in (["deployer", "add"], ["serve", "--data", "nowhere", "--cluster-key"],
                   ["fn", "deploy", "here", "--deployer-key"]):
        yield [*option, word], both
        yield [*option, "@" + word], both
    if word.startswith("q"):
        for line in ("check a@b.org --stream s --key", "status", "export", "tenant list",
                     "show a@b.org", "status --cluster", "import --stream s", "serve --config"):
            yield [*line.split(), word], {}


@pytest.mark.parametrize("kind", WRONG)
def test_no_error_repeats_a_key(kind, tmp_path):
    """Whatever is wrong with it, and wherever it stands: no output has it."""
    word = WRONG[kind]
    quell("fn", "new", "here", cwd=tmp_path)
    for arguments, env in everywhere(word):
        done = quell(*arguments, env=env, cwd=tmp_path)
        assert done.returncode not in (0, 1), (arguments, done)
        assert word not in done.stdout + done.stderr, (arguments, done)


def test_a_refused_key_is_in_no_log(cluster, node):
    """A node that refuses a key writes none of it down."""
    for word in WRONG.values():
        env = {"QUELL_URL": node.http, "QUELL_API_KEY": word,
               "QUELL_ADMIN_URL": node.admin, "QUELL_ADMIN_KEY": word}
        for line in ("check a@b.org --stream marketing", "status", "export"):
            done = quell(*line.split(), env=env)
            assert done.returncode != 0 and word not in done.stdout + done.stderr, done
        assert word not in node.log.read_text()
    for entry in cluster.nodes:
        command = Path(f"/proc/{entry.pid}/cmdline").read_bytes().decode()
        assert cluster.admin_key not in command and cluster.api_key not in command


def core_bytes(pid):
    """The largest core dump that a process may leave, soft and hard."""
    limits = Path(f"/proc/{pid}/limits").read_text(encoding="ascii").splitlines()
    return next(line.split()[4:6] for line in limits if line.startswith("Max core file size"))


def catches(pid, number):
    """Whether a process answers a signal with code of its own."""
    status = Path(f"/proc/{pid}/status").read_text(encoding="ascii")
    return int(status.partition("SigCgt:")[2].split()[0], 16) >> (number - 1) & 1 == 1


@contextlib.contextmanager
def waiting_verb(**named):
    """A verb that holds a key and waits for addresses."""
    environment = {"PATH": os.environ["PATH"], "QUELL_URL": "127.0.0.1:1", "QUELL_API_KEY": "k",
                   "SWIFT_BACKTRACE": "enable=yes,color=no"}
    with subprocess.Popen(
            [BINARY, "check", "-", *SCOPE], env=environment, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **named) as verb_process:
        eventually(lambda: core_bytes(verb_process.pid) == ["0", "0"], "a verb without core dumps")
        yield verb_process


def test_no_process_shows_its_memory(node):
    """No core dumps, and no other process of the same user may look inside: nodes and verbs."""
    assert core_bytes(node.pid) == ["0", "0"]
    with waiting_verb(user=65_534 if os.geteuid() == 0 else None) as waiting:
        # The kernel gives the files of such a process to root (proc(5)).
        eventually(lambda: os.stat(f"/proc/{waiting.pid}/mem").st_uid == 0, "no way to look in")
        waiting.communicate(timeout=DEADLINE)


def test_a_crash_prints_no_memory():
    """Not even where backtraces are asked for: they would have registers and what they point to."""
    with waiting_verb() as waiting:
        eventually(lambda: not catches(waiting.pid, signal.SIGSEGV), "crashes are left alone")
        waiting.send_signal(signal.SIGSEGV)
        said, _ = waiting.communicate(timeout=DEADLINE)
    assert waiting.returncode == -signal.SIGSEGV
    # The libraries inside the program say that nobody is there to print one.
    assert said in (b"", b"swift runtime: unable to locate swift-backtrace; "
                    b"disabling backtracing.\n")
