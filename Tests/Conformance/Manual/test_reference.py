"""Docs/reference has all that the program itself tells of: verbs, flags, keys, exit codes."""

import json
import re

import pytest

from cluster import ROOT, quell

REFERENCE = ROOT / "Docs" / "reference"
COMMANDS = (REFERENCE / "command-line.md").read_text()
KEYS = (REFERENCE / "configuration.md").read_text()
# Said once for all verbs, and what every program has.
COMMON = {"cluster", "context", "file", "json", "help", "version", "ca-file", "client-cert",
          "client-key"}
# `add`, `list` and `rm` of these are said in one sentence.
REGISTERS = {"tenant", "stream", "topic", "key", "link-key", "deployer"}


def verbs(command, above=()):
    """Path and long flags of each verb that `--help` shows, deepest ones alone."""
    for below in command.get("subcommands", []):
        if not below.get("shouldDisplay", True) or below["commandName"] == "help":
            continue
        is_default = below["commandName"] == command.get("defaultSubcommand")
        path = above if is_default else (*above, below["commandName"])
        if len(below.get("subcommands", [])) > 1:
            yield from verbs(below, path)
            continue
        names = [name for one in below.get("arguments", []) for name in one.get("names") or []]
        yield " ".join(path), {name["name"] for name in names if name["kind"] == "long"}


@pytest.fixture(scope="module")
def told():
    """What the program says of itself."""
    done = quell("--experimental-dump-help")
    assert done.returncode == 0, done
    found = dict(verbs(json.loads(done.stdout)["command"]))
    assert len(found) > 50, found
    return found


def section(verb):
    """The parts of the page that have a row for this verb."""
    first = re.escape(verb.split(" ")[0])
    parts = re.split(r"(?m)^## ", COMMANDS)
    return "\n".join(part for part in parts if re.search(rf"(?m)^\|.*`{first}\b", part))


def test_command_line(told):
    """Each verb has its row, and each of its flags stands in that part of the page."""
    missing = []
    for verb, flags in told.items():
        words = verb.split(" ")
        is_said = words[0] in REGISTERS and words[-1] in ("add", "list", "rm")
        if not is_said and f"`{verb}" not in COMMANDS:
            missing.append(verb)
        page = KEYS.replace("_", "-") if verb == "serve" else section(verb)
        missing += [
            f"{verb} --{flag}" for flag in flags - COMMON
            if not re.search(rf"(`|--){flag}\b", page)]
    assert not missing, "not in Docs/reference"


def test_configuration(told):
    """Each key of the example file stands in the reference; it is a flag, or the page says no."""
    example = (ROOT / "quell.example.yaml").read_text()
    keys = set(re.findall(r"(?m)^#? ?([a-z_]+):(?: |$)", example))
    assert len(keys) > 30, keys
    assert {key for key in keys if f"`{key}`" not in KEYS} == set()
    flags = {flag.replace("-", "_") for flag in told["serve"]}
    without = KEYS.partition("have no flags of their own")[2].partition(":")[0]
    ports = {key for key in keys if key.endswith("_port") and key != "base_port"}
    assert {key for key in keys - flags - ports if f"`{key}`" not in without} == set()


def test_exit_codes():
    """Each code that the program can end with is explained."""
    source = (ROOT / "Sources" / "CommandSupport" / "Failure.swift").read_text()
    codes = re.findall(r"(?m)^    case \S+ = (\d+)$", source)
    assert len(codes) > 8, codes
    assert [code for code in codes if f"\n| {code} |" not in COMMANDS] == []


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
