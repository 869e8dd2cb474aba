"""The site of `make manual` has no broken link, and its search finds the right pages.

questions.tsv has a new user's questions, each with the pages that answer it (model-labelled).
"""

import functools
import http.server
import os
import shutil
import signal
import socket
import subprocess
import threading
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urljoin, urlsplit

import pytest

from cluster import DEADLINE, ROOT, eventually, is_heard

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(not shutil.which("mkdocs"), reason="`mkdocs` is not on this machine")]


def build(root, site):
    return subprocess.run(
        ["mkdocs", "build", "--strict", "-f", root / "Scripts/manual/mkdocs.yml", "-d", site],
        capture_output=True, text=True, timeout=DEADLINE, check=False)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    done = build(ROOT, folder)
    assert done.returncode == 0, done.stderr
    return folder


class Html(HTMLParser):
    """The IDs and URLs in a page."""

    def __init__(self, text):
        super().__init__()
        self.ids, self.links, self.loaded = {""}, set(), set()
        self.feed(text)

    def handle_starttag(self, tag, attrs):
        for name, value in attrs:
            if name == "id":
                self.ids.add(value)
            elif name in ("href", "src"):
                (self.links if tag == "a" else self.loaded).add(value)


def test_every_link_of_the_site_leads_somewhere(site):
    pages = {f"/{page.relative_to(site)}": Html(page.read_text()) for page in site.rglob("*.html")}
    assert len(pages) > len(list(ROOT.glob("Docs/**/*.md"))) > 90
    files = {f"/{file.relative_to(site)}" for file in site.rglob("*") if file.is_file()}
    broken = []
    for path, page in pages.items():
        for link in page.links | page.loaded:
            url = urlsplit(urljoin(path, link))
            target = unquote(url.path) + ("index.html" if url.path.endswith("/") else "")
            if url.scheme or url.netloc:
                assert not (url.netloc and link in page.loaded), f"{path} loads {link}"
            elif target not in files or url.fragment and url.fragment not in pages[target].ids:
                broken.append(f"{path}: {link}")
    assert broken == []


def test_the_navigation_has_every_page(site):
    """A new page needs its line in Docs/README.md."""
    listed = Html((site / "search.html").read_text()).links
    pages = {f"./{page.relative_to(ROOT).with_suffix('.html')}" for page in ROOT.glob("Docs/*/*.md")
             if page.parent.name != "decisions"}
    assert pages - listed == set()


def test_a_broken_link_fails_the_build(tmp_path):
    shutil.copytree(ROOT / "Scripts/manual", tmp_path / "Scripts/manual")
    (tmp_path / "Docs").mkdir()
    (tmp_path / "README.md").write_text("# Quell\n")
    (tmp_path / "Docs/README.md").write_text("# Manual\n\n[a](lost.md) [b](../README.md#lost)\n")
    done = build(tmp_path, tmp_path / "site")
    assert done.returncode != 0
    assert "Docs/lost.md leads to no file" in done.stderr and "no heading #lost" in done.stderr


@pytest.fixture(scope="module")
def reader(site, tmp_path_factory):
    """A browser, and the address at which it finds the site."""
    from browser import Browser
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=site)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        browser = Browser(tmp_path_factory.mktemp("chromium"))
        try:
            yield browser, f"http://127.0.0.1:{server.server_port}/"
        finally:
            browser.driver.quit()
            server.shutdown()


@pytest.fixture
def search(reader):
    """Types a query into the home page's search box, and returns the pages of the results."""
    browser, home = reader
    browser.resize(1280)

    def results(query):
        browser.driver.get(home)
        browser.driver.find_element("name", "q").send_keys(query + "\n")
        urls = eventually(lambda: browser.driver.execute_script(
            "return [...document.querySelectorAll('#results a')]"
            ".map(link => link.pathname)"), f"results for {query}")
        return [url[1:].replace(".html", ".md") for url in urls]
    return results


@pytest.mark.slow
def test_a_phone_shows_the_content_first(reader):
    browser, home = reader
    browser.resize(375)
    for page in ("", "Docs/reference/admin-api.html", "Docs/reference/configuration.html"):
        browser.driver.get(home + page)
        assert browser.driver.find_element("tag name", "h1").location["y"] < 200, page
        assert browser.driver.execute_script("return document.documentElement.scrollWidth") <= 375


@pytest.mark.slow
def test_tables_fit_a_laptop(reader):
    browser, home = reader
    browser.resize(1366)
    wide = []
    for page in sorted(ROOT.glob("Docs/**/*.md")):
        browser.driver.get(f"{home}{page.relative_to(ROOT).with_suffix('.html')}".replace(
            "README", "index"))
        wide += browser.driver.execute_script(
            "return [...document.querySelectorAll('table')]"
            ".filter(table => table.scrollWidth > table.clientWidth + 1)"
            ".map(table => `${location.pathname}: ${table.rows[0].innerText}`)")
    assert wide == []


@pytest.mark.slow
def test_search_answers_ten_of_twelve_questions(search):
    lines = Path(__file__).with_name("questions.tsv").read_text().splitlines()
    missed = {}
    for question, pages in (line.split("\t") for line in lines):
        first = search(question)[:3]
        print(question, first)
        if not set(first) & set(pages.split()):
            missed[question] = first
    assert len(lines) == 12 and len(missed) <= 2, missed


@pytest.mark.slow
def test_search_takes_punctuation_as_text(search):
    assert "Docs/sending/import.md" in search("import: --ignore-column")[:3]


@pytest.mark.slow
def test_make_manual_serves_more_pages_than_a_browser_has_connections(tmp_path):
    from browser import Browser
    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]
    server = subprocess.Popen(["make", "manual", f"PORT={port}"], cwd=ROOT, start_new_session=True)
    browser = Browser(tmp_path)
    try:
        eventually(lambda: is_heard(port), "the site is built")
        # A blocked page waits for a minute, until an earlier page's connection ends.
        browser.driver.set_page_load_timeout(40)
        for page in sorted(ROOT.glob("Docs/operating/*.md"))[:10]:
            path = page.relative_to(ROOT).with_suffix(".html")
            browser.driver.get(f"http://127.0.0.1:{port}/{path}")
            heading = browser.driver.find_element("tag name", "h1").text
            assert page.read_text().startswith(f"# {heading}\n")
    finally:
        browser.driver.quit()
        os.killpg(server.pid, signal.SIGTERM)
        server.wait(DEADLINE)
