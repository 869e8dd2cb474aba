"""The generated parts of the manual's pages.

A page commits such a part between two markers, so that reading or building the manual needs no
program:

    <!-- generated NAME: QUELL_REWRITE=1 make check ONLY=TEST -->
    ...
    <!-- end -->

The test that the marker names builds the text from its source, and passes it to `check`.
"""

import os
import re
from pathlib import Path


def check(page: Path, name: str, text: str) -> None:
    """Fails unless the part `name` of the page is `text`. With QUELL_REWRITE=1, writes it."""
    whole = page.read_text()
    parts = list(re.finditer(
        rf"(?ms)^<!-- generated {re.escape(name)}: ([^\n]+) -->\n(.*?)^<!-- end -->$", whole))
    assert len(parts) == 1, f"{page.name} needs one pair of markers for `{name}`"
    part, wanted = parts[0], "\n" + text.strip("\n") + "\n\n"
    if os.environ.get("QUELL_REWRITE") == "1":
        page.write_text(whole[:part.start(2)] + wanted + whole[part.end(2):])
    else:
        assert part[2] == wanted, f"{page.name} is out of date; run `{part[1]}`"


def table(header: list[str], rows: list[list[str]]) -> str:
    """A Markdown table. Each cell becomes one line, in which `|` is escaped."""
    def line(cells: list[str]) -> str:
        return "| " + " | ".join(" ".join(c.split()).replace("|", "\\|") for c in cells) + " |\n"

    return line(header) + "|---" * len(header) + "|\n" + "".join(map(line, rows))


def included(source: Path, comment: str, language: str) -> str:
    """A source file as the sections of a page in Docs/reference.

    Each comment `--- Title ---` begins a section. The comment lines directly below it become
    prose, in which the paths of pages are links. The rest of the section is a code block.
    """
    sections = re.findall(
        rf"(?ms)^{comment} --- ([^\n]+) -+\n(.*?)^\n(.*?)(?=^{comment} --- |\Z)",
        source.read_text())
    text = ""
    for title, prose, code in sections:
        prose = re.sub(rf"(?m)^{comment} ", "", prose)
        prose = re.sub(r"\bDocs/(\S+\.md)", r"[\1](../\1)", prose)
        prose = re.sub(r"\bDeploy/\S+\.md", r"[\g<0>](../../\g<0>)", prose)
        text += f"## {title}\n\n{prose}".rstrip() + f"\n\n```{language}\n{code.strip()}\n```\n\n"
    return text
