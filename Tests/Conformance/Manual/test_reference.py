"""The reference pages are written from their sources, and the manual's links lead somewhere."""

import json
import re

import pytest

import generated
from cluster import ROOT, quell

REFERENCE = ROOT / "Docs" / "reference"
COMMANDS = REFERENCE / "command-line.md"
EXAMPLE = ROOT / "quell.example.yaml"


def leaves(command, above=()):
    """Each visible command that can be run: its words, and its part of the help's dump."""
    for below in command.get("subcommands", []):
        if below["shouldDisplay"] and below["commandName"] != "help":
            is_default = below["commandName"] == command.get("defaultSubcommand")
            path = (*above, f"[{below['commandName']}]" if is_default else below["commandName"])
            if "subcommands" in below:
                yield from leaves(below, path)
            else:
                yield " ".join(path), below


def flags(command):
    return {name["name"] for argument in command["arguments"]
            for name in argument.get("names") or [] if name["kind"] == "long"}


@pytest.fixture(scope="module")
def commands():
    done = quell("--experimental-dump-help")
    assert done.returncode == 0, done
    found = dict(leaves(json.loads(done.stdout)["command"]))
    assert len(found) > 90, found
    return found


def test_command_line(commands):
    """Each command has a row, in the groups of `quell --help`."""
    text, listed = "", []
    for title, lines in re.findall(r"(?m)^(.+) SUBCOMMANDS:\n((?: .*\n)+)", quell("--help").stdout):
        group = re.findall(r"(?m)^  (\S+)", lines)
        names = [name for name in commands if name.split()[0] in group]
        rows = [[f"`{name}`", commands[name]["abstract"]] for name in names]
        text += f"## {title.capitalize()} commands\n\n"
        text += generated.table(["Command", "Description"], rows) + "\n"
        listed += names
    assert sorted(listed) == sorted(commands)
    generated.check(COMMANDS, "commands", text)
    asking = ", ".join(f"`{name}`" for name in sorted(commands) if "yes" in flags(commands[name]))
    generated.check(COMMANDS, "confirmed", f"These commands can ask for confirmation: {asking}.")


def test_configuration():
    generated.check(
        REFERENCE / "configuration.md", "keys", generated.included(EXAMPLE, "#", "yaml"))


def test_example_says_which_keys_have_no_flag(commands):
    """It says so in the key's comment, or for the whole section. Ports are named together."""
    with_flag, without = set(), set()
    for section in EXAMPLE.read_text().split("\n# --- ")[1:]:
        pieces = re.split(r"(?m)^(?:# )?([a-z_]+): .*\n", section)
        for comment, key in zip(pieces[::2], pieces[1::2]):
            has_none = ("These keys have no flags" in pieces[0]
                        or "It has no flag" in comment.replace("\n# ", " ")
                        or key.endswith("_port") and key != "base_port")
            (without if has_none else with_flag).add(key.replace("_", "-"))
    assert with_flag == flags(commands["serve"]) - {"config", "help", "version"}
    assert without and not without & with_flag


def test_javascript():
    source = ROOT / "Runtime" / "JavaScriptEngine" / "quell.d.ts"
    generated.check(
        REFERENCE / "javascript.md", "declarations", generated.included(source, "//", "ts"))


def test_exit_codes():
    """Each code that the program can end with is explained."""
    source = (ROOT / "Sources" / "CommandSupport" / "Failure.swift").read_text()
    codes = re.findall(r"(?m)^    case \S+ = (\d+)$", source)
    assert len(codes) > 8, codes
    assert [code for code in codes if f"\n| {code} |" not in COMMANDS.read_text()] == []


def anchors(page):
    """The names that a page's headings have in links, as GitHub and GitLab make them."""
    text = re.sub(r"(?ms)^```.*?^```", "", page.read_text())
    headings = re.findall(r"(?m)^#+ (.+)$", text)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_links_lead_somewhere():
    """Each link between the pages finds its file, and the heading in it."""
    pages = [*ROOT.glob("*.md"), *(page for folder in ("Clients", "Deploy", "Docs", "Tests")
                                   for page in (ROOT / folder).rglob("*.md"))]
    links = [
        (page, link) for page in pages
        for link in re.findall(r"\]\(([^)\s]+)\)", page.read_text()) if "://" not in link]
    assert len(links) > 150, len(links)
    broken = []
    for page, link in links:
        path, _, anchor = link.partition("#")
        target = (page.parent / path).resolve() if path else page
        if not target.exists() or (anchor and anchor not in anchors(target)):
            broken.append(f"{page.relative_to(ROOT)}: {link}")
    assert not broken, "links that lead nowhere"
