"""What a handler may see beside the request, and what it may say: headers, variables and secrets
that its manifest names, and lines in its log.
"""

import re
import subprocess

import pytest

from cluster import BINARY, Cluster, background, call, eventually, quell
from fn import deploy, edit, fn, function, greet, has_noted, runs

GRANTS = """headers: [User-Agent, X-Forwarded-For]
variables:
  BRAND: "Ärger & Söhne, 100% = gut"
secrets: [GREETING]
capabilities: {log: True}
smoke: """

SAYS = """body.append("!\\n")
            for value in [request.headers["user-agent"], request.headers["X-Forwarded-For"],
                request.headers["Cookie"], request.variables["BRAND"],
                request.variables["GREETING"], request.variables["OTHER"]] {
                if let value { body.append(contentsOf: value) } else { body.append("-") }
                body.append("|")
            }
            log(request.path, .warning)"""


@pytest.fixture(scope="module")
def told(tmp_path_factory):
    """A node with a function that says all that it is told."""
    folder = tmp_path_factory.mktemp("told")
    source = greet(folder)
    edit(source, "Sources/Greet.swift", 'body.append("!\\n")', SAYS)
    edit(source, "function.yaml", "smoke: ", GRANTS)
    for name, who in (("hello", "Ada"), ("nobody", "whoever you are")):
        (source / "fixtures" / f"{name}.txt").write_text(
            f"200 text/plain; charset=utf-8\n\nHello, {who}!\n"
            + ("Curl" if name == "hello" else "-")
            + "|-|-|Ärger & Söhne, 100% = gut|GREETING|-|")
    (source / "fixtures/hello.http").write_text(
        "GET /f/greet/Ada\nUser-Agent: Curl\nCookie: none\n")
    with Cluster(folder / "dev", "--worker-threads", "1") as cluster:
        runs(cluster.node, "greet", deploy(cluster, source)["digest"])
        yield cluster, source


def ask(cluster, path="Ada", **headers):
    """What the function says that it is told."""
    answer = call(cluster.node.http, "GET", f"/f/greet/{path}", None,
                  {name.replace("_", "-"): value for name, value in headers.items()})
    assert answer.status == 200, answer
    return answer.text.split("\n")[1].split("|")[:-1]


def secret(cluster, *words, stdin=""):
    """`quell fn secret`."""
    done = quell("fn", "secret", *words, "--cluster", cluster.file, stdin=stdin)
    assert done.returncode == 0, done.stderr


def test_headers_that_the_manifest_names(told):
    """Those alone, whatever else the request brings."""
    cluster, _ = told
    assert ask(cluster, User_Agent="me", Cookie="a=b")[:3] == ["me", "-", "-"]
    assert ask(cluster, X_Forwarded_For="10.0.0.1, 10.0.0.2")[1] == "10.0.0.1, 10.0.0.2"


def test_variables_and_secrets(told):
    """A variable as it stands in the manifest. A secret as the caller's tenant has set it, else as
    everybody's, and no other.
    """
    cluster, _ = told
    assert ask(cluster)[3:] == ["Ärger & Söhne, 100% = gut", "-", "-"]
    assert "GREETING is not set for requests without a key" in fn(cluster, "logs", "greet")
    secret(cluster, "set", "GREETING", "--tenant", "*", stdin="Salve")
    secret(cluster, "set", "OTHER", "--tenant", "*", stdin="unseen")
    eventually(lambda: ask(cluster)[4:] == ["Salve", "-"], "the secret")
    secret(cluster, "set", "GREETING", stdin="Moin")
    key = {"Authorization": f"Bearer {cluster.api_key}"}
    eventually(lambda: ask(cluster, **key)[4] == "Moin", "the tenant's own")
    assert ask(cluster)[4] == "Salve"


def test_the_log_has_what_was_said(told):
    """With its weight, and without what the fixtures say."""
    cluster, _ = told
    ask(cluster, "Grace")
    lines = fn(cluster, "logs", "greet").splitlines()
    assert any(line.endswith("\twarning Grace") for line in lines), lines
    assert not any(line.endswith("\twarning ") for line in lines), lines


def test_the_log_is_followed(told, tmp_path):
    """Each line once, with its time, across a restart and a deploy."""
    cluster, source = told
    said = tmp_path / "said"
    with said.open("w") as file, background(
            [BINARY, "fn", "logs", "greet", "--follow", "--cluster", cluster.file],
            stdout=file, stderr=subprocess.STDOUT):
        def follows(who):
            ask(cluster, who)
            eventually(lambda: f"\twarning {who}\n" in said.read_text(), who)

        follows("One")
        has_noted(cluster.node, function(cluster.node, "greet")["digest"])
        cluster.node.kill()
        cluster.node.run()
        follows("Two")
        edit(source, "function.yaml", "version: 0.1.0", "version: 0.1.1")
        ask(cluster, "Three")
        runs(cluster.node, "greet", deploy(cluster, source)["digest"])
        follows("Four")
    lines = [line.split("\t") for line in said.read_text().splitlines()]
    words = [text.removeprefix("warning ") for _, _, text in lines]
    assert [word for word in words if word in ("One", "Two", "Three", "Four")] == [
        "One", "Two", "Three", "Four"]
    assert all(re.fullmatch(r"[\d-]{10}T[\d:.]{12}Z", at) for _, at, _ in lines), lines
    fn(cluster, "rollback", "greet")
    assert "\twarning Four\n" in fn(cluster, "logs", "greet"), "of the version that was taken back"


@pytest.mark.parametrize("line, words", [
    ("headers: [Authorization]", "cannot read the caller's key"),
    ("headers: User-Agent", "is not a list of plain values"),
    ("headers: [a b]", "write names of headers"),
    ("variables: {brand: x}", "A-Z 0-9 _"),
    ("variables: [A]", "is not a mapping"),
    ("secrets: [A, A]", "must be unique"),
    ("callers: [{proof: basic}]", "only a function of kind http that stages"),
])
def test_a_manifest_that_cannot_be_taken(tmp_path, line, words):
    """Refused with file, line, key and what to write instead."""
    folder = greet(tmp_path)
    edit(folder, "function.yaml", "smoke: ", f"{line}\nsmoke: ")
    said = fn(None, "build", str(folder), code=78)
    key = line.split(":")[0]
    assert f"function.yaml:16: {key}: " in said and words in said, said
