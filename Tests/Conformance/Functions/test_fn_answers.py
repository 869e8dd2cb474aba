"""Headers and redirects of functions, what is told of calls that fail, and how a function ends."""

import itertools
import json
import re

import pytest

from cluster import Cluster, call, eventually, quell
from fn import admin, deploy, edit, fn, function, get, greet, greets, runs, shipped_module

NUMBERS = itertools.count()
# The path says what to do.
BODY = """if request.path.equals("there") {
                var place: [UInt8] = []
                place.append("https://example.org/a?b=c")
                return Response.redirect(to: place)
            }
            if request.path.holds("say:", at: 0) {
                let parts = request.path.split(separator: 0x3a, omittingEmptySubsequences: false)
                let headers = NamedValues([(name: Array(parts[1]), value: Array(parts[2]))])
                return Response(status: 200, contentType: request.path, body: [], headers: headers)
            }
            if request.path.equals("index") { body.append(request.path[request.path.count]) }
            if request.path.equals("nil") { body = request.headers["X-None"]! }
            if request.path.equals("overflow") { body.append(request.path[0] + 200) }
            if request.path.equals("memory") { while true { body.append(contentsOf: body + [1]) } }
            if request.path.equals("long") { while body.count > 1 { body[0] = body[1] &+ body[0] } }
            body.append("!\\n")"""


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """A node with a function that does as it is told."""
    yield from told(tmp_path_factory.mktemp("answers"))


@pytest.fixture(scope="module")
def failing(tmp_path_factory):
    """Another one, for what fails."""
    yield from told(tmp_path_factory.mktemp("failing"))


def told(folder):
    """The node and the function's folder."""
    source = greet(folder)
    edit(source, "Sources/Greet.swift", 'body.append("!\\n")', BODY)
    with Cluster(folder / "dev", "--worker-threads", "1") as cluster:
        runs(cluster.node, "greet", deploy(cluster, source)["digest"])
        yield cluster, source


def sender(cluster):
    """A key of its own: after three failures a sender is refused for a while."""
    name = f"k{next(NUMBERS)}"
    done = quell("key", "add", name, "--scopes", "check", "--cluster", cluster.file)
    assert done.returncode == 0, done.stderr
    return {"Authorization": f"Bearer {done.stdout.split()[-1]}"}


def test_a_redirect(one):
    """303 with its place, and nothing cached."""
    answer = get(one[0].node, "/f/greet/there")
    assert (answer.status, answer.header("location")) == (303, "https://example.org/a?b=c")
    assert answer.header("cache-control") == "no-store"


@pytest.mark.parametrize("name, value, status", [
    ("X-Mine", "yes", 200), ("Cache-Control", "max-age=60", 200), ("Set-Cookie", "a=b", 200),
    ("Content-Length", "1", 503), ("Transfer-Encoding", "chunked", 503), ("Location", "/x", 503),
    ("Quell-Durability", "quorum", 503), ("Bad Name", "x", 503), ("", "x", 503)])
def test_headers_of_an_answer(one, name, value, status):
    """The function's own, once; what frames an answer or speaks for the node fails the call."""
    path = f"/f/greet/say:{name}:{value}".replace(" ", "%20")
    answer = call(one[0].node.http, "GET", path, None, sender(one[0]))
    assert answer.status == status, answer
    if status == 200:
        assert answer.header(name) == value


def line_of(source, text):
    """Where something stands in the function."""
    lines = (source / "Sources/Greet.swift").read_text().splitlines()
    return next(number for number, line in enumerate(lines, 1) if text in line)


@pytest.mark.slow
@pytest.mark.parametrize("path, why", [
    ("index", "index out of range"), ("nil", "unexpectedly found nil"),
    ("overflow", "arithmetic overflow"), ("memory", "out of memory; raise `memory_pages`"),
    ("long", "not done within `deadline_ms`")])
def test_what_is_told_of_a_failure(failing, path, why):
    """Cause, function and line, and the kind of request without what stands in it."""
    cluster, source = failing
    # What fails several senders is asked no more, so each is a version of its own.
    text = re.sub("version: .*", f"version: 1.0.{next(NUMBERS)}",
                  (source / "function.yaml").read_text())
    (source / "function.yaml").write_text(text)
    # Built anew: the names for the lines below are kept by whoever builds.
    digest = json.loads(fn(cluster, "deploy", source, "--json"))["digest"]
    runs(cluster.node, "greet", digest)
    answer = call(cluster.node.http, "GET", f"/f/greet/{path}?who=ada&b", None, sender(cluster))
    assert answer.status == 503
    lines = fn(cluster, "logs", "greet").splitlines()
    [fault] = [line for line in lines if f"fault {why}" in line and digest[:12] in line]
    place = f"Greet.handle(_:_:), Sources/Greet.swift:{line_of(source, chr(34) + path + chr(34))};"
    assert place in fault, fault
    assert f"GET, path of {len(path)} bytes, query who,?" in fault, fault
    assert "ada" not in fault.replace(digest[:12], ""), fault  # hex digits can spell it


def test_a_fixture_that_fails(tmp_path):
    """`fn test` says the same before anything is deployed, in whichever folder it is typed."""
    source = greet(tmp_path)
    edit(source, "Sources/Greet.swift", 'body.append("!\\n")',
         "body.append([1, 2, 3][request.path.count])")
    said = fn(None, "test", "greet", code=1, cwd=tmp_path)
    line = line_of(source, "[1, 2, 3]")
    assert f"FAILED: index out of range in Greet.handle(_:_:), Sources/Greet.swift:{line}" in said


def test_a_function_is_removed_and_comes_back(one):
    """404 on every loop; a rollback, and a deploy, bring it back."""
    cluster, source = one
    gone = json.loads(fn(cluster, "rm", "greet", "--json"))
    assert gone["name"] == "greet" and gone["digest"] is None
    eventually(lambda: get(cluster.node, "/f/greet/Ada").status == 404, "the end")
    assert function(cluster.node, "greet") is None
    fn(cluster, "rm", "greet", code=64)
    fn(cluster, "rollback", "greet")
    eventually(lambda: greets(cluster.node, "Hello, Ada!\n"), "the version before")
    fn(cluster, "rm", "greet")
    deploy(cluster, source)
    eventually(lambda: greets(cluster.node, "Hello, Ada!\n"), "the same anew")


def test_back_to_the_built_in(one, tmp_path):
    """Whatever was deployed before, the node's own `unsubscribe` serves again."""
    cluster, _ = one
    made = shipped_module("unsubscribe", tmp_path)
    for version in ("2.0.0", "3.0.0"):
        text = (made / "function.yaml").read_text()
        (made / "function.yaml").write_text(
            "\n".join(f"version: {version}" if line.startswith("version:") else line
                      for line in text.splitlines()) + "\n")
        runs(cluster.node, "unsubscribe", deploy(cluster, made)["digest"])
    fn(cluster, "rm", "unsubscribe")
    eventually(
        lambda: function(cluster.node, "unsubscribe")["source"] == "built-in", "the built-in")
    assert admin(cluster, cluster.node, "DELETE", "/v1/functions?name=unsubscribe").status == 404
