"""Types the `console` blocks of a page into a shell, and compares the output with the page."""

import os
import pty
import re
import select
import shlex
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from cluster import BINARY, DEADLINE, ROOT, eventually, quell
from fn import CACHE
from planted import marks_in
from ports import free_block
from scripts import ENGINE
from terminal import visible

PAGE_PORT, PORTS = 8100, 30
HOME = "/home/you/quell"
# A page's token, which a later command of the page may repeat.
TOKEN = r"[A-Za-z0-9_-]{60,}"
VARIES = [
    (r"(?<=\S) {2,}", "\t"), (r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC", "TIME"), (TOKEN, "TOKEN"),
    (r"\b[0-9a-f]{16}\b", "ID"), (r"\(pid \d+\)", "(pid N)"),
    (r"(not yet on \w+): \d+", r"\1: N"),
    (r"\b[0-9a-f]{12}\b", "VERSION"), (r"\d+ ms", "N ms"), (r"[\d.]+ µs\t", "N µs\t"),
    (r"\d+ bytes of JavaScript", "N bytes of JavaScript"), (r"built in [\d.]+ s", "built in N s"),
    (r"[\d.]+( of 2048)? KiB", r"N\1 KiB"),
    (r"[\d.]+ s \(\d+ rows/s\)", "N s (N rows/s)")]
# A person types slower than a shell: these only ask, and are asked again until all has settled.
QUESTIONS = ("quell check", "quell status", "quell stats", "quell repair --dry-run")
DEPLOYMENT_GUIDE = "Docs/operating/deploy.md"


def commands(page: str) -> list[tuple[str, list[str]]]:
    """Each command of the page's `console` blocks, with the lines that it prints there."""
    found = []
    for block in re.findall(r"^```console\n(.*?)^```", (ROOT / page).read_text(), re.M | re.S):
        assert block.startswith("$ "), f"{page}: a block that begins with no command:\n{block}"
        for part in re.split(r"^\$ ", block, flags=re.M)[1:]:
            typed, lines = [], part.splitlines()
            while True:
                typed.append(lines.pop(0))
                if not typed[-1].endswith("\\"):
                    break
            found.append(("\n".join(typed), lines))
    assert found, f"{page} has no command"
    return found


def form(text: str) -> str:
    """The text without what no two runs share."""
    for pattern, name in VARIES:
        text = re.sub(pattern, name, text)
    return text


def matches(expected: list[str], printed: str) -> bool:
    """True when it is what the page shows; `...` there stands for anything."""
    shown = form("".join(line + "\n" for line in expected))
    parts = [re.escape(part) for part in re.split(r"^\.\.\.\n", shown, flags=re.M)]
    whole = printed if printed.endswith("\n") or not printed else printed + "\n"
    return re.fullmatch(r"(?:.*\n)*?".join(parts), form(whole)) is not None


class Reader:
    """Somebody with the page and a shell, in a folder that looks like the repository."""

    has_sudo = False

    def __init__(self, folder: Path) -> None:
        self.folder, self.base, self.tokens, self.background = folder, free_block(3), {}, []
        # Not ours: below `make test`, make would say that it is called by another one.
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(folder), **CACHE}
        for name in ("Makefile", "Scripts"):
            (folder / name).symlink_to(ROOT / name)
        for build in (".build/release", ".build-quick/debug"):
            (folder / build).mkdir(parents=True)
            (folder / build / "quell").symlink_to(BINARY)
        for name in ("functions", "wasmtime"):
            (folder / ".build" / name).symlink_to(ROOT / ".build" / name)
        # A cluster keeps its ports: from here on the page's own commands use free ones.
        for arguments in (["--detach", "--base-port", self.base], ["stop"]):
            done = quell("dev", *arguments, cwd=folder)
            assert done.returncode == 0, done
        self.open_shell(["bash", "--norc"])

    def open_shell(self, command: list[str | Path]) -> None:
        """Starts the shell, with a terminal as its output."""
        self.screen, terminal = pty.openpty()
        self.shell = subprocess.Popen(
            command, cwd=self.folder, stdin=subprocess.PIPE, stdout=terminal,
            stderr=subprocess.STDOUT, text=True, start_new_session=True,
            env=self.environment)
        os.close(terminal)
        # With -S, Python finds no installed package.
        self.shell.stdin.write("shopt -s expand_aliases; alias python3='/usr/bin/python3 -S'\n")

    def as_on_the_page(self, text: str) -> str:
        """Ports and folders as the page has them."""
        text = text.replace(str(BINARY.resolve()), f"{HOME}/.build/release/quell")
        text = re.sub(f"'({HOME}[^']*)'", r"\1", text.replace(str(self.folder), HOME))
        return re.sub(
            r"(127\.0\.0\.1:)(\d+)",
            lambda found: found[1] + str(int(found[2]) - self.base + PAGE_PORT)
            if 0 <= int(found[2]) - self.base < PORTS else found[0], text)

    def type(self, command: str) -> str:
        """What the shell prints for a command."""
        for shown, real in self.tokens.items():
            command = command.replace(shown, real)
        command = command.replace(f"127.0.0.1:{PAGE_PORT}", f"127.0.0.1:{self.base}")
        (self.folder / ".typed").write_text(command + "\n")
        self.shell.stdin.write(
            f"source '{self.folder}/.typed' </dev/null; status=$?; printf '\\0'\n")
        self.shell.stdin.flush()
        shown = b""
        while b"\0" not in shown:
            assert select.select([self.screen], [], [], DEADLINE)[0], f"{command} hangs: {shown}"
            shown += os.read(self.screen, 4096)
        return self.as_on_the_page(visible(shown.decode().replace("\0", "")))

    def leave_running(self, command: list[str]) -> Callable[[], str]:
        """Starts what stays in the foreground of another terminal; returns how to read it."""
        log = self.folder / f"terminal-{len(self.background)}.log"
        with open(log, "w", encoding="utf-8") as output:
            self.background.append(subprocess.Popen(
                command, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                env=self.environment))
        return lambda: self.as_on_the_page(log.read_text())

    def follow(self, command: str, expected: list[str]) -> None:
        """Types one command of a page and compares what it prints."""
        if command.startswith(("make", "sudo make")):
            return self.make(shlex.split(command, comments=True), expected)
        if command.startswith("sudo ") and not self.has_sudo:
            assert f"\n$ {command}\n" in (ROOT / DEPLOYMENT_GUIDE).read_text(), (
                f"no test runs `{command}`: it is not in {DEPLOYMENT_GUIDE}")
            return None
        if "--language ts" in command and not ENGINE.exists():
            pytest.skip("this build has no JavaScript engine; Scripts/javascript.sh says why")
        if command.startswith("kill -9"):
            self.rest()
        # A repair that finds nothing on the page only asks, too.
        may_repeat = command.startswith(QUESTIONS) or command == "quell repair" and all(
            line.split()[1] == "0" for line in expected[1:-1])
        end = time.monotonic() + DEADLINE
        while True:
            printed = self.type(command)
            if matches(expected, printed):
                break
            shown = "\n".join(expected)
            assert may_repeat and time.monotonic() < end, (
                f"$ {command}\n{printed}\n--- but the page says ---\n{shown}")
            time.sleep(0.2)
        shown, real = (re.findall(TOKEN, text) for text in ("\n".join(expected), printed))
        self.tokens.update(zip(shown, real))
        return None

    def rest(self) -> None:
        """Until the list that was imported is in the state of the node that is killed next."""
        exported = self.folder / "records.ndjson"
        if not exported.exists():
            return
        count = len(exported.read_text().splitlines())
        state = self.folder / ".quell" / "dev" / "n3"
        eventually(lambda: marks_in(state) >= count, "the marks are in n3's state")

    def make(self, words: list[str], expected: list[str]) -> None:
        """`make dev` runs without its build, which is here; of others make must know the target."""
        words = words[words.index("make"):]
        if words != ["make", "dev"]:
            subprocess.run([words[0], "-n", *words[1:]], cwd=ROOT, check=True, capture_output=True)
            return
        read = self.leave_running(["make", "-o", "quick", "dev"])
        eventually(lambda: "Press Ctrl-C" in read(), "`make dev` is ready")
        assert not expected or matches(expected, read()), read()

    def leave(self) -> None:
        """Ends the nodes, the shell and what ran beside it."""
        quell("dev", "stop", cwd=self.folder)
        self.shell.stdin.close()
        for process in [self.shell, *self.background]:
            if process is not self.shell and process.poll() is None:
                process.send_signal(signal.SIGINT)
            try:
                process.wait(timeout=DEADLINE)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
        os.close(self.screen)


class Operator(Reader):
    """A reader on a machine that has the Debian package, and no checkout."""

    has_sudo = True

    def __init__(self, folder: Path, package: Path) -> None:
        self.folder, self.base, self.tokens, self.background = folder, PAGE_PORT, {}, []
        self.environment = {"PATH": os.environ["PATH"]}
        self.open_shell([Path(__file__).with_name("installed_shell.sh"), package])
