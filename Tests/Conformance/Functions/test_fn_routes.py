"""Paths of a function's own, below a prefix that an admin has allowed; messages of versions."""

import json

import pytest

from api import Api
from cluster import Cluster, address, call, eventually, quell
from fn import admin, deploy, drop_expected, edit, fn, get, greet, shipped_module

SAYS = """for part in [request.base, request.path, request.query] {
                    body.append(contentsOf: part)
                    body.append("|")
                }
                body.append(request.method == .post ? "POST" : "GET")"""


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three voters."""
    with Cluster(tmp_path_factory.mktemp("routes") / "dev", "--worker-threads", "1",
                 nodes=3) as cluster:
        yield cluster


def says(folder, name, *paths):
    """A function that answers with its name and what it is asked."""
    made = quell("fn", "new", name, cwd=str(folder))
    assert made.returncode == 0, made.stderr
    source = folder / name
    handler = next(file for file in (source / "Sources").iterdir() if file.name != "Entry.swift")
    text = handler.read_text()
    begin, end = text.index('body.append("Hello, ")'), text.index('body.append("!\\n")')
    handler.write_text(text[:begin] + f'body.append("{name}|")\n' + SAYS + text[end + 18:])
    routes = "".join(f"  - path: {path}\n" for path in paths)
    edit(source, "function.yaml", "    methods: [GET, HEAD]\n", routes)
    drop_expected(source, "hello")
    drop_expected(source, "nobody")
    return source


def say(node, path, body=None):
    """What the function at a path says that it was asked; its status where it says nothing."""
    answer = call(node.http, "POST" if body else "GET", path, body)
    return answer.text if answer.status == 200 else answer.status


def everywhere(cluster, path, words):
    """Waits until every node answers so."""
    for node in cluster.nodes:
        eventually(lambda node=node: say(node, path) == words, f"{path} at {node.name}")


@pytest.mark.slow
def test_a_function_has_its_own_paths(three, tmp_path):
    """Refused until an admin allows them; the most specific one answers; method, path and query
    arrive; `fn ls` shows them; a rollback takes them back.
    """
    shop = says(tmp_path, "shop", "/pages/*", "/pages/offer")
    edit(shop, "fixtures/hello.http", "GET /f/shop/Ada", "GET /pages/Ada")
    told = deploy(three, shop, code=64)
    assert "fn prefix add /pages" in told and say(three.node, "/pages/x") == 404, told
    assert "/pages" in fn(three, "prefix", "add", "/pages")
    assert fn(three, "prefix", "ls") == "/pages\n"
    deploy(three, shop)
    everywhere(three, "/pages/a/b?c=%64", "shop|/pages/|a/b|c=%64|GET")
    everywhere(three, "/pages", "shop|/pages||||GET".replace("||||", "|||"))
    assert say(three.node, "/pages/offer") == "shop|/pages/offer|||GET"
    assert say(three.node, "/pages/x", b"a=b") == "shop|/pages/|x||POST"
    assert say(three.node, "/f/shop/x") == "shop|/f/shop/|x||GET"
    assert say(three.node, "/pagesx") == 404 and say(three.node, "/other") == 404
    assert "\t/pages/* /pages/offer" in fn(three, "ls")

    shoes = says(tmp_path, "shoes", "/pages/shoes/*")
    deploy(three, shoes)
    everywhere(three, "/pages/shoes/7", "shoes|/pages/shoes/|7||GET")
    edit(shoes, "function.yaml", "/pages/shoes/*", "/pages/offer")
    told = deploy(three, shoes, code=64)
    assert "/pages/offer belongs to shop." in told, told
    assert say(three.node, "/pages/shoes/7") == "shoes|/pages/shoes/|7||GET"

    edit(shop, "function.yaml", "  - path: /pages/offer\n", "  - path: /pages/late\n")
    deploy(three, shop)
    everywhere(three, "/pages/late", "shop|/pages/late|||GET")
    fn(three, "rollback", "shop")
    everywhere(three, "/pages/late", "shop|/pages/|late||GET")
    everywhere(three, "/pages/offer", "shop|/pages/offer|||GET")

    fn(three, "prefix", "rm", "/pages", "--force")
    everywhere(three, "/pages/offer", 404)
    assert say(three.node, "/f/shop/x") == "shop|/f/shop/|x||GET"


@pytest.mark.slow
def test_a_link_has_the_senders_own_path(three, tmp_path):
    """`/choices/TOKEN` is the page of preferences. Links stand in mail for years: they open after a
    rollback, too, and no other function is told one.
    """
    fn(three, "prefix", "add", "/choices")
    api = Api(three.node)
    everybody = shipped_module("preferences", tmp_path)
    edit(everybody, "function.yaml", "routes:\n", "routes:\n  - path: /choices/*\n")
    deploy(three, everybody)
    deploy(three, says(tmp_path, "shop", "/choices/shop/*"))
    token = api.token(address())
    page = get(three.node, f"/u/{token}?preferences").text
    for node in three.nodes:
        eventually(lambda node=node: get(node, f"/choices/{token}").text == page, "the page")
    reader, other = address(), address()

    def click(path, who):
        body = b"List-Unsubscribe=One-Click"
        assert api.decision(who) == "allow"
        assert call(three.node.http, "POST", f"{path}/{api.token(who)}", body).status == 200
        eventually(lambda: api.decision(who) == "deny", "the opt-out")

    click("/choices", reader)
    click("/choices/shop", other)
    fn(three, "rollback", "preferences")
    assert "<h1>Unsubscribe</h1>" in get(three.node, f"/choices/{token}").text
    fn(three, "prefix", "rm", "/choices", "--force")
    eventually(lambda: get(three.node, "/choices/shop/x").status == 404, "the end of the prefix")
    click("/choices", address())
    assert get(three.node, "/choices/" + 88 * "x").status == 404


OWN = ["/v1/*", "/V1/check", "/v2/x", "/u/*", "/f/other/*", "/x/*", "/healthz", "/livez", "/*",
       "/pages/../v1/*", "//pages", "/pages/", "/pa ges", "/p%61ges", "pages", "/" + 64 * "x"]


@pytest.mark.parametrize("path", OWN)
def test_no_path_is_quells_own(tmp_path, path):
    """Whoever builds it is told so."""
    folder = greet(tmp_path)
    edit(folder, "function.yaml", "path: /f/greet/*", f'path: "{path}"')
    text = fn(None, "build", str(folder), code=78)
    assert "routes.path: is `" in text and "write `/f/greet/*`, or" in text, text


def test_no_prefix_is_quells_own(three):
    """Nor can an admin allow one."""
    for path in ["/", "", "/v1", "/u", "/f", "/f/greet", "/readyz", "/pages/", "/pages/*", "/a/b"]:
        body = {"prefix": path}
        refused = admin(three, three.node, "POST", "/v1/functions/prefixes", body)
        assert refused.status == 400, (path, refused)


@pytest.mark.slow
def test_a_version_has_a_message(three, tmp_path):
    """As text, whatever it holds; with time and author, and for a file that was built before."""
    folder = greet(tmp_path)
    message = "-x $(id) `id` \"a\" 'b' <b>, %41\\n\n\x1b[31mrot\tÄ 😀"
    fn(three, "deploy", str(folder), "--message", message)
    row = json.loads(fn(three, "versions", "greet", "--json"))["versions"][0]
    assert row["message"] == message and row["state"] == "active" and row["signed_by"], row
    shown = message.replace("\n", "\\n").replace("\x1b", "\\u{1B}").replace("\t", "\\t")
    for verb in (["versions", "greet"], ["ls"], ["status", "greet"]):
        text = fn(three, *verb)
        assert shown in text and "\x1b" not in text, text
    fn(None, "build", str(folder))
    fn(three, "deploy", str(folder / ".build" / "greet.qfn"), "--message", "@again")
    rows = json.loads(fn(three, "versions", "greet", "--json"))["versions"]
    assert [(row["message"], row["state"]) for row in rows] == [
        ("@again", "active"), (message, "kept")]
    assert "1024 bytes" in fn(three, "deploy", str(folder), "--message", 1025 * "x", code=78)
    assert get(three.node, "/f/greet/Ada").text == "Hello, Ada!\n"
