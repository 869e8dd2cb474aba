"""Custom pages with images and styles, in TypeScript and Swift, and the shipped preference page."""

import base64
import json
import random

import pytest

from api import FORM, Api, Page, visit
from cluster import Cluster, address, eventually, quell
from fn import fn
from scripts import deploy, example, needs_engine, project, run

pytestmark = needs_engine
TITLE = '<img src=x onerror="alert(1)"> & Offers'
PAGE_BYTES = 128 * 1024
IMAGE = b"\x89PNG\r\n\x1a\n" + random.Random(1).randbytes(90_000)
URL = "data:image/png;base64," + base64.b64encode(IMAGE).decode()


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """One node, whose tenant has a name and titles."""
    with Cluster(tmp_path_factory.mktemp("pages") / "dev", "--worker-threads", "1") as cluster:
        for words in (["pages", "--name", "Example Books"],
                      ["topic", "set", "offers", "--stream", "marketing", "--title", TITLE],
                      ["topic", "set", "news", "--stream", "marketing", "--title", "New releases",
                       "--description", "The week's books, every <b>Friday</b>."]):
            done = quell(*words, "--cluster", cluster.file)
            assert done.returncode == 0, done
        yield cluster


def shows_the_image(cluster):
    """A page of 128 KiB arrives whole, before and after an opt-out."""
    reader = address()
    token = Api(cluster.node).token(reader)
    eventually(lambda: URL in visit(cluster.node, "GET", token).text, "the custom page")
    page = visit(cluster.node, "GET", token)
    assert len(page.body) == PAGE_BYTES and 'a>b{content:"\\é"}' in page.text
    assert page.header("content-security-policy").endswith("; img-src data:")
    assert URL in visit(cluster.node, "POST", token, "confirm=1", FORM).text
    assert Api(cluster.node).decision(reader) == "deny"


def add_files(folder):
    """The image and a style sheet."""
    (folder / "logo.png").write_bytes(IMAGE)
    (folder / "page.css").write_text('a>b{content:"\\é"}\n')


def test_a_script_serves_128_kib(one, tmp_path):
    """Without the limit, the error says what to write."""
    source = f"""import {{ html }} from "quell";
        import logo from "./logo.png";
        import style from "./page.css";
        export default {{ fetch: () => new Response(html.raw(
          String(html`<style>${{html.raw(style)}}</style><img src="${{logo}}">`)
            .padEnd({PAGE_BYTES - 1}))) }};"""
    folder = project(tmp_path, "unsubscribe", source)
    add_files(folder / "src")
    assert "raise it in function.yaml, up to 133120" in run("test", folder, code=1)
    project(tmp_path, "unsubscribe", source, "limits: {response_bytes: 133121}")
    assert "133120 at most" in run("test", folder, code=78)
    deploy(one, project(
        tmp_path, "unsubscribe", source, "limits: {response_bytes: 133120, deadline_ms: 50}"),
        "--no-compare")
    shows_the_image(one)


def test_swift_serves_128_kib(one, tmp_path):
    """With the files beside its sources, and the limits that the manual gives."""
    sources = tmp_path / "Sources"
    sources.mkdir()
    add_files(sources)
    (sources / "Entry.swift").write_text(f"""import FunctionKit
        @_expose(wasm, "quell_handle")
        @_cdecl("quell_handle")
        public func handle(_ kind: Int32, _ length: Int32) -> Int32 {{
            Door.link(kind, length) {{ _, _ in
                var body: [UInt8] = []
                body.append(EmbeddedFiles.`page.css`)
                body.append(EmbeddedFiles.`logo.png`)
                body.append("Swift")
                while body.count < {PAGE_BYTES} {{ body.append(0x20) }}
                return Response(status: 200, contentType: "text/html", body: body)
            }}
        }}""")
    (tmp_path / "page.http").write_text("GET /u/TOKEN\n")
    (tmp_path / "function.yaml").write_text(json.dumps({
        "name": "unsubscribe", "version": "1", "kind": "unsubscribe",
        "limits": {"response_bytes": 133120, "memory_pages": 16, "artifact_bytes": 262144,
                   "deadline_ms": 50},
        "smoke": [{"request": "page.http"}]}))
    fn(one, "deploy", str(tmp_path), "--no-compare")
    token = Api(one.node).token(address())
    eventually(lambda: "Swift" in visit(one.node, "GET", token).text, "the Swift page")
    shows_the_image(one)


@pytest.fixture(scope="module")
def branded(one, tmp_path_factory):
    """The node with the example deployed."""
    deploy(one, example(tmp_path_factory.mktemp("example"), "branded-preferences"))
    token = Api(one.node).token(address()) + "?preferences"
    eventually(lambda: "Need a break?" in visit(one.node, "GET", token).text, "the example")
    return one


def test_the_example_shows_the_state(branded):
    """A pause, a bounce and an opt-out from all mail; transactional mail has no pause."""
    node, api, reader = branded.node, Api(branded.node), address()
    token = api.token(reader) + "?preferences"
    assert "paused marketing for 30" in visit(node, "POST", token, "choice=pause", FORM).text
    assert "paused until" in visit(node, "GET", token).text
    api.suppress(reader, reason="hard_bounce", stream="*", topic="*")
    assert "cannot deliver" in visit(node, "GET", token).text
    done = visit(node, "POST", token, "choice=all", FORM)
    assert "from all our mail" in done.text
    assert "from all our mail" in visit(node, "GET", token).text
    assert Page(done.text).tags.count("img") == 1
    receipt = api.token(address(), stream="transactional", topic="receipts") + "?preferences"
    text = visit(node, "GET", receipt).text
    assert "Unsubscribe from everything" in text and "Pause for" not in text


@pytest.mark.slow
@pytest.mark.integration
def test_the_example_in_a_browser(branded, tmp_path):
    """Its logo and styles load, titles stay text, and the unticked topic stops."""
    from browser import Browser
    api, reader = Api(branded.node), address()
    url = f"http://{branded.node.http}/u/{api.token(reader)}?preferences"

    def decisions():
        return [api.decision(reader, topic=topic) for topic in ("news", "offers")]

    browser = Browser(tmp_path)
    try:
        for width, scheme in ((390, "dark"), (1280, "light")):
            browser.use_scheme(scheme)
            browser.resize(width)
            browser.driver.get(url)
            browser.reads("Example Books", TITLE, "every <b>Friday</b>")
            assert browser.driver.execute_script(
                "return [[...document.images].map(image => image.naturalWidth),"
                " getComputedStyle(document.querySelector('h1')).fontFamily]"
            ) == [[48], 'Georgia, "Times New Roman", serif']
            browser.keep_picture(f"branded-{width}")
            assert browser.findings() == [] and not browser.overflows()
        browser.named("input", TITLE).click()
        browser.press("Save my choices")
        browser.reads("Your choice is saved", TITLE)
        browser.keep_picture("branded-saved")
        assert "New releases" not in browser.text() and browser.findings() == []
        assert decisions() == ["allow", "deny"]
        browser.press("Undo")
        browser.reads("Your choice was undone")
        eventually(lambda: decisions() == ["allow", "allow"], "the undo")
        assert [said for said in browser.complaints() if "favicon" not in said] == []
    finally:
        browser.close()
