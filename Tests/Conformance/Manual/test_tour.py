"""The commands in README.md and Docs/getting-started run as printed, with the output shown there.

All `console` blocks of a page are typed in order into one shell at a terminal, in a folder that
looks like the repository without its tests. Times, links, IDs and column widths are compared by
their form, everything else word by word; ports are mapped to those of the page.
Commands that would install a system service are not run here. They must be the same lines that
Tests/Live/debian.py runs from the deployment guide.
"""

import re

import pytest

from cluster import ROOT, quell
from scripts import needs_engine
from tours import Reader, commands, matches

PAGES = sorted(
    str(page.relative_to(ROOT)) for page in (ROOT / "Docs" / "getting-started").glob("*.md"))
# Each page works alone, and the tutorials also work after the README.
TOURS = [[page] for page in PAGES] + [["README.md", *(
    f"Docs/getting-started/{name}.md" for name in ("quick-start", "first-function"))]]


def tour(pages):
    """A test case, which is skipped if it deploys a script and the build has no engine."""
    has_script = any("--language ts" in (ROOT / page).read_text() for page in pages)
    return pytest.param(pages, marks=[needs_engine] if has_script else [], id=" ".join(pages))


@pytest.mark.parametrize("pages", map(tour, TOURS))
def test_page(pages, tmp_path):
    """Every command of the page does what the page shows."""
    folder = tmp_path / "José Projects"
    folder.mkdir()
    reader = Reader(folder)
    try:
        for page in pages:
            for command, expected in commands(page):
                reader.follow(command, expected)
    finally:
        reader.leave()


@needs_engine
def test_tutorial_shows_the_generated_handler(tmp_path):
    """The code in the tutorial is the handler that `quell fn new` writes."""
    page = (ROOT / "Docs" / "getting-started" / "first-function.md").read_text()
    shown, = re.findall(r"^```ts\n(.*?)^```", page, re.M | re.S)
    done = quell("fn", "new", "greet", "--language", "ts", cwd=tmp_path)
    assert done.returncode == 0, done
    assert shown == (tmp_path / "greet" / "src" / "index.ts").read_text()


@pytest.mark.parametrize("line, is_right", [
    ("2 marks\tid 0123456789abcdef", True), ("3 marks\tid 0123456789abcdef", False),
    ("2 marks\tid fedcba9876543210", True), ("2 marks", False),
    ("2 marks\tid 0123456789abcdef\nmore", False)])
def test_a_wrong_line_is_seen(line, is_right):
    """Ids may differ, words, numbers and further lines may not."""
    assert matches(["2 marks\tid fb7b622c136ccaa1"], line + "\n") is is_right
    shown = ["first", "...", "2 marks\tid fb7b622c136ccaa1"]
    assert matches(shown, f"first\n1\n{line}") is is_right
