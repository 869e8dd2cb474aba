"""A command reads a saved text file correctly, or names its encoding as the cause."""

import json
import subprocess

import pytest

from api import Api
from cluster import BINARY, CACHE, DEADLINE, Cluster, address, quell

NEWS = ("--stream", "marketing", "--topic", "news")
READ = ["utf-8", "utf-8-sig", "utf-16"]
REFUSED = ["cp1252", "utf-16-le"]


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("text") / "dev", "--worker-threads", "1") as made:
        yield made


class Saved:
    """Runs commands on files in one encoding."""

    def __init__(self, cluster, folder, encoding):
        self.cluster, self.folder, self.encoding = cluster, folder, encoding

    def file(self, text, name="saved"):
        (self.folder / name).write_bytes(text.replace("\n", "\r\n").encode(self.encoding))
        return self.folder / name

    def run(self, *words, code=0, piped=None, env=None):
        """The output; None after a refusal, which must name the encoding."""
        if env is None:
            words += ("--cluster", self.cluster.file)
        done = subprocess.run(
            [BINARY, *words], input=piped.read_bytes() if piped else b"", capture_output=True,
            env={**CACHE, **(env or {})}, cwd=self.folder, timeout=DEADLINE, check=False)
        if self.encoding in REFUSED:
            assert done.returncode == 78 and b"not UTF-8 text" in done.stderr, done
            return None
        assert done.returncode == code, done
        return (done.stdout + done.stderr).decode()


@pytest.fixture(params=READ + REFUSED)
def saved(request, one, tmp_path):
    return Saved(one, tmp_path, request.param)


def test_addresses(saved, one):
    person = "müller." + address()
    file = saved.file(person + "\n \n")
    is_read = saved.run("suppress", "--file", file, *NEWS) is not None
    assert Api(one.node).decision(person) == ("deny" if is_read else "allow")
    for words, code, part in [
            (("check", "-", *NEWS), 1, f"deny\t{person}\tunsubscribe"),
            (("show", "--file", file), 0, "marketing:news\tunsubscribe"),
            (("link", "--file", file, *NEWS), 0, "List-Unsubscribe:"),
            (("consent", "--file", file, *NEWS, "--method", "phone"), 1, "--observed"),
            (("report", "--file", file), 0, person), (("erase", "--file", file), 0, "Erased on")]:
        output = saved.run(*words, code=code, piped=file)
        assert not is_read or part in output, words


def test_a_line_separator_in_a_line_makes_no_second_address(one):
    person = address()
    done = quell("suppress", "--file", "-", *NEWS, "--cluster", one.file,
                 stdin=f"ann\u2028{person}\n")
    assert done.returncode != 0 and Api(one.node).decision(person) == "allow", done


def test_keys(saved, one):
    file = saved.file(one.api_key + "\u00a0\n")
    for key in f"@{file}", "-":
        saved.run("check", address(), *NEWS, piped=file,
                  env={"QUELL_URL": one.node.http, "QUELL_API_KEY": key})


def test_configuration(saved):
    saved.run("config", "check", "--config", saved.file("name: n1\n# Zürich\n"), env={})


def test_manifest(saved):
    (saved.folder / "greet").mkdir()
    saved.file("name: greet\nzürich: 1\n", "greet/function.yaml")
    output = saved.run("fn", "build", "greet", code=78, env={})
    assert output is None or "function.yaml:2" in output and "zürich" in output


def test_pages_and_settings(saved, one):
    words = {"de": {"Unsubscribe": f"Kündigen {saved.encoding}"}}
    file = saved.file(json.dumps(words, ensure_ascii=False))
    if saved.run("pages", "--tenant", "demo", "--words", file) is not None:
        shown = quell("pages", "--tenant", "demo", "--cluster", one.file).stdout
        assert json.loads(shown)["words"] == words
    file = saved.file("tenants:\n  new:\n    pages: {name: Bücher}\n")
    for source in file, "-":
        output = saved.run("settings", "apply", source, "--dry-run", piped=file)
        assert output is None or '"Bücher"' in output


def test_cluster_file_and_contexts(saved, one):
    text = json.dumps(json.loads(one.file.read_text()) | {"note": "ü"}, ensure_ascii=False)
    saved.run("tenant", "list", "--cluster", saved.file(text), env={})
    (saved.folder / "quell").mkdir()
    saved.file('{"contexts": {}, "current": "ü"}', "quell/contexts.json")
    output = saved.run("context", "list", "--json", env={"XDG_CONFIG_HOME": str(saved.folder)})
    assert output is None or json.loads(output)["current"] == "ü"


def test_statements(saved, one):
    receipt = quell("suppress", address(), *NEWS, "--receipt", "--cluster", one.file).stdout
    key = quell("proof", "--cluster", one.file).stdout.strip()
    # A statement is ASCII, which Windows-1252 does not change.
    file = saved.file(receipt + "ü" * (saved.encoding == "cp1252"))
    for source in file, "-":
        saved.run("verify", source, "--key", key, piped=file, env={})


def test_secrets(saved):
    file = saved.file("grün\n")
    for source in f"@{file}", "-":
        saved.run("fn", "secret", "set", "WORD", source, "--tenant", "demo", piped=file)
    file = saved.file("# Zürich\nbroken\n")
    output = saved.run("forward", "--to", "kafka://127.0.0.1:1/topic", "--secret", f"@{file}",
                       "--state", "state", code=78)
    assert output is None or "--secret, line 2:" in output


def test_an_address_with_a_lost_character_is_invalid(one):
    """Another program's decoder has replaced the character, so the recipient is unknown."""
    done = quell("check", "m\ufffdller@example.com", *NEWS, "--cluster", one.file)
    assert done.returncode == 1 and done.stdout.endswith("\tinvalid\n"), done
