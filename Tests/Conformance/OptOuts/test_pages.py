"""The look of a tenant's pages: set once, on all of them, and text stays text."""

import base64
import json
import struct
import zlib

import pytest

from api import Api, Page, one_click, problem, submit, visit
from cluster import Cluster, address, call, eventually, quell

NAME = "Acme <b>&</b> \"Books\""
HEBREW = {
    "Unsubscribe": "הסרה מרשימת התפוצה",
    "This link belongs to mail from": "קישור זה שייך לדואר מאת",
    "about": "בנושא",
    "Nothing has changed yet. Choose what should stop:": "דבר לא השתנה עדיין. מה להפסיק?",
    "Unsubscribe from": "הסרה מ:",
    "Unsubscribe from all mail by": "הסרה מכל הדואר של",
    "Need help?": "צריכים עזרה? <script>"}


def png():
    """A purple bar."""
    def chunk(kind, body):
        return (struct.pack(">I", len(body)) + kind + body
                + struct.pack(">I", zlib.crc32(kind + body)))
    lines = (b"\0" + b"\x7a\x1f\x5c" * 120) * 40
    return (b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", struct.pack(">IIBBBBB", 120, 40, 8, 2, 0, 0, 0))
            + chunk(b"IDAT", zlib.compress(lines)) + chunk(b"IEND", b""))


@pytest.fixture(scope="module")
def acme(tmp_path_factory):
    """A node whose tenant has all five settings, given in two steps."""
    folder = tmp_path_factory.mktemp("pages")
    (folder / "logo.png").write_bytes(png())
    (folder / "words.json").write_text(json.dumps({"he": HEBREW}))
    with Cluster(folder / "dev", "--worker-threads", "1") as made:
        for flags in (["--name", NAME, "--color", "#7a1f5c", "--contact", "help@acme.example"],
                      ["--logo", folder / "logo.png", "--words", folder / "words.json"]):
            done = quell("pages", *flags, "--cluster", made.file)
            assert done.returncode == 0, done
        yield made


def test_all_pages_at_once(acme):
    """Question, result, undo, preferences, and a link that is cut."""
    node, reader = acme.node, address()
    token = Api(node).token(reader)
    question = visit(node, "GET", token)
    result = submit(node, Page(question.text).form(), f"/u/{token}")
    assert Api(node).decision(reader) == "deny"
    undone = submit(node, Page(result.text).form("undo"), f"/u/{token}")
    eventually(lambda: Api(node).decision(reader) == "allow", "its undo works")
    broken = visit(node, "GET", token[:40])
    assert broken.status == 404
    for page in (question, result, undone, visit(node, "GET", token + "?preferences"), broken):
        assert 'href="mailto:help@acme.example"' in page.text and "#7a1f5c" in page.text
        assert base64.b64encode(png()).decode() in page.text
        assert "Acme &lt;b&gt;&amp;&lt;/b&gt; &quot;Books" in page.text and NAME not in page.text
        assert page.header("content-security-policy").endswith("; img-src data:")
    for other in (one_click(node, token), visit(node, "GET", "x" * 88)):
        assert "acme" not in other.text.lower()
        assert "<img" not in other.text
        assert other.header("content-security-policy").endswith("; img-src data:")


@pytest.mark.slow
@pytest.mark.integration
def test_right_to_left(acme, tmp_path):
    """In the tenant's words for who reads them; in a browser, with no finding of axe-core."""
    path = "/u/" + Api(acme.node).token(address())

    def page(languages):
        return call(acme.node.http, "GET", path, headers={"Accept-Language": languages}).text
    hebrew = page("sv, he-IL;q=0.9, en;q=0.8")
    assert '<html lang="he" dir="rtl">' in hebrew and "script" not in Page(hebrew).tags
    assert HEBREW["Unsubscribe from"] + " news" in hebrew and "Unsubscribe" not in hebrew
    assert Page(page("en, he")).language == Page(page("")).language == "en"

    from browser import Browser
    browser = Browser(tmp_path)
    try:
        browser.driver.execute_cdp_cmd(
            "Emulation.setUserAgentOverride", {"userAgent": "test", "acceptLanguage": "he"})
        for width in (1280, 390):
            browser.resize(width)
            browser.driver.get(f"http://{acme.node.http}{path}")
            browser.reads(HEBREW["Need help?"], NAME)
            assert browser.driver.execute_script("return document.images[0].naturalWidth") == 120
            browser.keep_picture(f"recipient-{width}")
            assert browser.findings() == [] and not browser.overflows()
    finally:
        browser.close()


@pytest.mark.parametrize("pages", [
    {"signup_url": "javascript:x"}, {"color": "red;}"}, {"contact": "javascript:alert(1)"},
    {"contact": 'https://a.example/"onclick="x'}, {"logo": "data:image/svg+xml;base64,PHN2Zz4="},
    {"logo": 'data:image/png;base64,iVBORw0KGg"x'}, {"name": "a\nb"}, {"name": ""},
    {"words": {'x"': {}}}, {"words": {"de": {"Undo": 1}}}, {"colour": "#000000"}, []])
def test_what_is_refused(acme, pages):
    """What nobody could read, and what would be more than text."""
    headers = {"Authorization": f"Bearer {acme.admin_key}", "Content-Type": "application/json"}
    body = json.dumps({"tenant": "demo", "pages": pages})
    problem(call(acme.node.admin, "POST", "/v1/pages", body, headers), 422 if pages else 400)


def test_what_would_not_show(fresh, tmp_path):
    """A logo that is cut off is refused, and a key that no page has is named."""
    flags = ("--cluster", fresh().file)
    (tmp_path / "cut.png").write_bytes(png()[:-30])
    assert "a whole PNG" in quell("pages", "--logo", tmp_path / "cut.png", *flags).stderr
    words = json.loads(quell("pages", "--sentences").stdout)
    words["en"] |= {"Unsubscibe": "x", "Nothing has changed.": "y"}
    (tmp_path / "words.json").write_text(json.dumps(words))
    done = quell("pages", "--words", tmp_path / "words.json", *flags)
    assert done.returncode == 0 and "Unsubscribe from {list}" in words["en"]
    assert len(done.stderr.splitlines()) == 1 and '"Unsubscibe" is on no' in done.stderr


def test_words_for_the_former_english(fresh, tmp_path):
    """Whole sentences and pieces, as earlier releases keyed them, translate the reworded page."""
    cluster = fresh()
    (tmp_path / "words.json").write_text(json.dumps({
        "he": HEBREW, "de": {"Unsubscribe from all mail by {sender}": "Nie mehr {sender}"},
        "en": {"This link belongs to mail from": "Sent by"}}))
    done = quell("pages", "--words", tmp_path / "words.json", "--cluster", cluster.file)
    assert (done.returncode, done.stderr) == (0, "")
    path = "/u/" + Api(cluster.node).token(address())

    def page(language):
        return call(cluster.node.http, "GET", path, headers={"Accept-Language": language}).text
    eventually(lambda: "Nie mehr demo" in page("de"), "the tenant's words")
    assert HEBREW["Unsubscribe from all mail by"] + " demo" in page("he")
    assert HEBREW["This link belongs to mail from"] in page("he")
    assert "Sent by <b" in page("en") and "Unsubscribe from all mail from demo" in page("en")


def test_a_setting_ends(acme):
    """An empty one; the others stay."""
    assert quell("pages", "--logo", "", "--words", "", "--cluster", acme.file).returncode == 0
    assert json.loads(quell("pages", "--cluster", acme.file).stdout) == {
        "name": NAME, "color": "#7a1f5c", "contact": "help@acme.example"}
    assert "<img" not in visit(acme.node, "GET", Api(acme.node).token(address())).text
