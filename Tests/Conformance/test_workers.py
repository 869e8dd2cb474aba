"""Docs/workers.md: each program of the page is run as it is printed there.

Every other node that the programs ask is a broken one, which says `allow` and must not be believed.
"""

import contextlib
import os
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from cluster import ROOT, address
from pretender import SILENCE, Last, Pretender, reply, results

JARS = ":".join(f"/usr/share/java/jackson-{part}.jar" for part in (
    "core", "annotations", "databind"))
TOOLS = {"js": "node", "java": "javac", "go": "go", "php": "php", "swift": "swift"}
# `swift build --build-tests` makes it; another package would build all of this one anew.
WORKER = ROOT / ".build" / "debug" / "worker"
# Javac spends most of its time on making itself faster.
JAVA = {"JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}
# Where Debian has them; its own Node looks there by itself.
MODULES = "/usr/share/nodejs"



def mixed(asked):
    """A node's answer with everything that it may say."""
    said = [{"decision": "allow"}, {"decision": "deny", "reason": "complaint"},
            {"decision": "deny", "not_before": "2030-01-31T07:00:00.000Z"}, {"decision": "unknown"}]
    return reply({"results": [
        {"address": one, "reason": None, **word} for one, word in zip(asked.addresses, said)]})


ODD = [
    lambda _: None, lambda _: reply(b"<html>allow</html>"), lambda _: reply({}),
    lambda asked: reply(results(asked), "500 Broken"),
    lambda asked: reply(results(asked), "302 Found", "Location: /v1/check\r\n"),
    lambda asked: reply(results(asked, address="eve@example.com")),
    lambda asked: reply({"results": results(asked)["results"][1:]}),
    lambda asked: reply({"results": results(asked)["results"][::-1]}),
    lambda asked: reply({"results": ["allow"] * len(asked.addresses)}),
    lambda asked: Last(reply(results(asked))[:-20]),
    lambda asked: reply(results(asked, decision="unknown"))]


def programs(language):
    """The page's programs in this language."""
    page = (ROOT / "Docs" / "workers.md").read_text()
    return re.findall(rf"^```{language}\n(.*?)^```", page, re.M | re.S)


def run(folder, *command, **variables):
    """What a program prints, word by word."""
    done = subprocess.run(
        command, cwd=folder, capture_output=True, text=True, timeout=300, check=False,
        env={"PATH": os.environ["PATH"], "HOME": str(Path.home()), "NODE_PATH": MODULES,
             **variables})
    assert done.returncode == 0, done
    return done.stdout.split()


def compiled(language, folder):
    """Writes the language's first program to its file, and returns the command that runs it."""
    file = {"js": "check.mjs", "java": "Check.java"}.get(language, f"check.{language}")
    tool = TOOLS[language]
    if language == "swift":
        source = (ROOT / "Clients" / "Swift" / "main.swift").read_text()
        assert source.endswith(programs(language)[1]), "the page has another program"
        return [WORKER]
    (folder / file).write_text(programs(language)[0])
    if language == "java":
        run(folder, tool, "-cp", JARS, file, **JAVA)
        return ["java", "-cp", f".:{JARS}", "Check"]
    if language == "go":
        run(folder, tool, "build", file)
        return ["./check"]
    return [tool, file]


def rounds(language):
    """How many questions are asked: in the short form one of Java, as it is slow to start."""
    return 1 if language == "java" and os.environ.get("QUELL_LIVE") != "full" else 2


@pytest.fixture(scope="module")
def people(api):
    """Two people, one of whom has opted out."""
    both = [address(), address()]
    api.suppress(both[1])
    return both


@pytest.fixture(scope="module")
def said(node, api, people, tmp_path_factory):
    """What each program says of a real node behind broken ones, and of every word."""
    with contextlib.ExitStack() as stack:
        def urls(*answers):
            return [stack.enter_context(Pretender(answer)).url for answer in answers]
        questions = [
            ([*urls(*ODD), f"http://{node.http}"], [*people, "nobody"]),
            (urls(mixed, lambda _: SILENCE, *ODD[:3]),
             ["a@x.org", "b@x.org", "c@x.org", "d@x.org"])]

        def answers(language):
            folder = tmp_path_factory.mktemp(language)
            command = compiled(language, folder)
            return [
                run(folder, *command, *asked, QUELL_NODES=" ".join(nodes), QUELL_KEY=api.key,
                    **JAVA)
                for nodes, asked in questions[:rounds(language)]]
        pool = stack.enter_context(ThreadPoolExecutor(len(TOOLS)))
        yield {language: pool.submit(answers, language)
               for language, tool in TOOLS.items()
               if (WORKER.exists() if language == "swift" else shutil.which(tool))}


@pytest.mark.parametrize("language", TOOLS)
def test_a_program_of_the_page(said, language):
    """Broken nodes are passed over, and each word of a whole answer is understood."""
    if language not in said:
        pytest.skip("the Swift tests are not built" if language == "swift"
                    else f"`{TOOLS[language]}` is not on this machine")
    assert said[language].result() == [
        ["send", "drop", "drop"], ["send", "drop", "keep", "keep"]][:rounds(language)]


def test_the_redis_client(node, api, people, tmp_path):
    """`"1"` alone means send."""
    if not shutil.which("node"):
        pytest.skip("`node` is not on this machine")
    (tmp_path / "check.mjs").write_text(programs("js")[1])
    (tmp_path / "node_modules").symlink_to(MODULES)
    assert run(tmp_path, "node", "check.mjs", *people, "nobody", QUELL_KEY=api.key,
               QUELL_RESP=f"redis://{node.resp}") == ["send", "keep", "keep"]
