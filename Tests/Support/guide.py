"""The programs of Clients/Examples and Docs/sending/clients.md, built and running."""

import os
import re
import shutil
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from cluster import DEADLINE, ROOT
from node_package import install

JARS = ":".join(f"/usr/share/java/jackson-{part}.jar" for part in (
    "core", "annotations", "databind"))
# `Scripts/quick.sh worker` makes it; another package would build all of this one anew.
WORKER = Path(os.environ.get("QUELL_TEST_WORKER", ROOT / ".build-quick" / "debug" / "worker"))
TOOLS = {"python": sys.executable, "swift": str(WORKER), "js": "node", "java": "javac", "go": "go",
         "php": "php"}
# Where Debian has them; its own Node looks there by itself.
MODULES = "/usr/share/nodejs"
ENV = {"PATH": os.environ["PATH"], "HOME": str(Path.home()), "NODE_PATH": MODULES,
       "PYTHONPATH": str(ROOT / "Clients" / "Python"),
       # Java spends most of its time on making itself faster.
       "JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}


def cases(clients):
    """Test parameters; all languages but Python and Swift are integration tests."""
    return [pytest.param(name, marks=[] if name.split()[0] in ("python", "swift")
                         else [pytest.mark.integration]) for name in clients]


def selected(request):
    """The languages that this run has selected from the requesting file, if they can run here."""
    words = {word for item in request.session.items if item.module is request.module
             for word in item.name.partition("[")[2].rstrip("]").split()}
    return [language for language in TOOLS if language in words and not lack(language)]


def programs(language):
    """The manual's programs in this language."""
    name = {"js": "reference/resp.md", "swift": "sending/swift.md"}[language]
    page = (ROOT / "Docs" / name).read_text()
    return re.findall(rf"^```{language}\n(.*?)^```", page, re.M | re.S)


def example(name):
    """The text of a file in Clients/Examples."""
    return (ROOT / "Clients" / "Examples" / name).read_text()


def source(language):
    """The program that reads addresses and prints a word for each."""
    if language == "swift":
        return (ROOT / "Clients" / "Swift" / "main.swift").read_text()
    names = {"python": "check.py", "java": "Check.java", "js": "check.mjs"}
    return example(names.get(language, f"check.{language}"))


def lack(language):
    """Why the language's program cannot run here; None where it can."""
    if shutil.which(TOOLS[language]):
        return None
    return ("the Swift tests are not built" if language == "swift"
            else f"`{TOOLS[language]}` is not on this machine")


def run(folder, *command, **variables):
    """What a program prints, word by word."""
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=DEADLINE,
                          check=False, env=ENV | variables)
    assert done.returncode == 0, done
    return done.stdout.split()


def compiled(language, folder):
    """Writes the program to its file, and returns the command that runs it."""
    if language == "swift":
        return [WORKER]
    tool = TOOLS[language]
    file = folder / {"js": "check.mjs", "java": "Check.java"}.get(language, f"check.{language}")
    file.write_text(source(language))
    if language == "js":
        install(folder)
    if language == "java":
        run(folder, tool, "-cp", JARS, file)
        return ["java", "-cp", f"{folder}:{JARS}", "Check"]
    if language == "go":
        run(folder, tool, "build", file)
        return [folder / "check"]
    return [tool, file]


class Program:
    """One that runs for the length of a block; `cache` names RESP listeners."""

    def __init__(self, command, nodes, key, cache=None):
        env = ENV | {"QUELL_NODES": " ".join(nodes), "QUELL_KEY": key}
        if cache:
            env["QUELL_CACHE"] = " ".join(f"redis://{one}" for one in cache)
        self.process = subprocess.Popen(
            command, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")

    def lines(self, people):
        """Word and address of each line that it prints about these people."""
        overdue = threading.Timer(DEADLINE, self.process.kill)
        overdue.start()
        try:
            self.process.stdin.write(" ".join(people) + "\n")
            self.process.stdin.flush()
            said = [self.process.stdout.readline().split() for _ in people]
        finally:
            overdue.cancel()
        assert all(len(line) == 2 for line in said), f"it has ended, or printed {said[:3]}"
        return said

    def ask(self, *people):
        """Its word for each, in their order."""
        words = {who: word for word, who in self.lines(people)}
        return [words[who] for who in people]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()
