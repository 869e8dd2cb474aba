"""Lets MkDocs build the manual from the repository's pages as they are.

The site has `Docs` and every file that its links lead to, at the same paths as in the repository.
Pages are rendered as CommonMark with tables and GitHub's anchors, because MkDocs's own dialect
breaks lists that contain code. A broken link is a warning, which fails a strict build.
"""

import logging
import posixpath
import re
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt
from markdown_it.token import Token
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page
from mkdocs.structure.toc import get_toc

ROOT = Path(__file__).resolve().parents[2]
CONTENTS = "Docs/README.md"
SHOWN_AS_THEY_ARE = (".md", ".png", ".svg")
MARKDOWN = MarkdownIt("commonmark").enable("table")
log = logging.getLogger("mkdocs.manual")
# MkDocs would list each page that is not in the navigation, such as the decisions, at every start.
logging.getLogger("mkdocs.structure.nav").setLevel(logging.WARNING)
parsed: dict[str, list[Token]] = {}


def links(page: str) -> Iterator[tuple[Token, str, str, str]]:
    """Each local link or image: its token, its URL's attribute, its file and its anchor."""
    for token in (child for block in parsed[page] for child in block.children or ()):
        attribute = {"link_open": "href", "image": "src"}.get(token.type)
        if attribute and not (url := urlsplit(token.attrs[attribute])).scheme:
            path = posixpath.join(posixpath.dirname(page), unquote(url.path)) if url.path else page
            yield token, attribute, posixpath.normpath(path), unquote(url.fragment)


def parse(page: str) -> list[Token]:
    """The page's tokens. Each heading has its anchor as `id`, and its plain text in `meta`."""
    tokens, anchors = MARKDOWN.parse((ROOT / page).read_text(encoding="utf-8")), []
    for heading, inline in zip(tokens, tokens[1:]):
        if heading.type == "heading_open":
            heading.meta["text"] = "".join(child.content for child in inline.children)
            anchor = re.sub(r"[^\w\- ]", "", heading.meta["text"].lower()).replace(" ", "-")
            repeats = anchors.count(anchor)
            heading.attrs["id"] = f"{anchor}-{repeats}" if repeats else anchor
            anchors.append(anchor)
    return tokens


def headings(page: str) -> list[Token]:
    return [token for token in parsed[page] if token.type == "heading_open"]


def on_config(config: MkDocsConfig) -> None:
    """Each section of the contents that has a bulleted list becomes a section of the navigation."""
    config.nav = [{"Overview": "README.md"}, {"Contents": CONTENTS}]
    for section in (ROOT / CONTENTS).read_text(encoding="utf-8").split("\n## ")[1:]:
        bullets = "".join(re.findall(r"(?m)^- .*\n(?:  .*\n)*", section + "\n"))
        entries = [
            {(title[0].upper() + title[1:]).replace("`", ""): posixpath.normpath(f"Docs/{path}")}
            for title, path in re.findall(r"\[([^]]+)\]\(([^)#]+\.md)\)", bullets)]
        if entries:
            config.nav.append({section.partition("\n")[0]: entries})


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Replaces the files of `Docs` by its pages and everything that they link to."""
    site = {file.src_uri: file for file in files
            if not Path(file.abs_src_path).is_relative_to(ROOT / "Docs")}
    pending = ["README.md", *(str(page.relative_to(ROOT)) for page in ROOT.glob("Docs/**/*.md"))]
    parsed.clear()
    while pending:
        path = pending.pop()
        if path in site or path.startswith("../") or not (ROOT / path).is_file():
            continue
        file = site[path] = File(path, str(ROOT), config.site_dir, use_directory_urls=False)
        if path.endswith(".md"):
            parsed[path] = parse(path)
            pending += [target for _, _, target, _ in links(path)]
        elif not path.endswith(SHOWN_AS_THEY_ARE):
            # A browser would otherwise download the file instead of showing it.
            file.url, file.abs_dest_path = file.url + ".txt", file.abs_dest_path + ".txt"
    return Files(list(site.values()))


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    """Leaves MkDocs's own renderer only the title."""
    return markdown.partition("\n")[0]


def on_page_content(_html: str, page: Page, files: Files, **_: object) -> str:
    path = page.file.src_uri
    for token, attribute, target, anchor in links(path):
        file = files.get_file_from_path(target)
        if file is None:
            log.warning("%s: the link to %s leads to no file", path, target)
        elif anchor and (target not in parsed or
                         all(one.attrs["id"] != anchor for one in headings(target))):
            log.warning("%s: %s has no heading #%s", path, target, anchor)
        else:
            token.attrs[attribute] = file.url_relative_to(page.file) + (anchor and f"#{anchor}")
    title, *sections = (
        {"level": int(one.tag[1]), "id": one.attrs["id"], "name": one.meta["text"], "children": []}
        for one in headings(path))
    page.toc = get_toc([title | {"children": sections}])
    return MARKDOWN.renderer.render(parsed[path], MARKDOWN.options, {})
