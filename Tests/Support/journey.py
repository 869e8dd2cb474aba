"""Runs the manual's commands on a node from `quell init`, which has none of the demo's defaults."""

import contextlib
import os
import re
import shlex
import subprocess
import textwrap
from collections.abc import Iterator
from pathlib import Path

from cluster import BINARY, CACHE, DEADLINE, ROOT, Node, call, eventually, free_block, quell
from tours import matches


def section(page: str, heading: str | None = None) -> str:
    """The text of a page below Docs, or of one section without its subsections."""
    text = (ROOT / "Docs" / page).read_text()
    return re.split(r"\n##+ ", text.split(f"# {heading}\n")[1])[0] if heading else text


def blocks(text: str, language: str) -> list[str]:
    """The code blocks in one language, including those inside lists."""
    found = re.findall(rf"(?ms)^ *```{language}\n(.*?)^ *```", text)
    return [textwrap.dedent(block) for block in found]


def steps(page: str, heading: str | None = None) -> list[tuple[str, list[str]]]:
    """Each command of the `console` blocks, with the lines that it prints there."""
    step = r"(?m)^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)"
    found = [(command, shown.splitlines()) for block in blocks(section(page, heading), "console")
             for command, shown in re.findall(step, block)]
    assert found, f"{page} has no command in {heading}"
    return found


class Installation:
    """One node, and an operator's shell in `folder` that keeps its exported variables.

    Only `sudo quell` has the admin key, until `become_admin`. The manual's ports and system folders
    are mapped to those of the test. `Api(site.node, key)` calls the node.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = self.dir = folder
        self.base, self.children, self.api_key = free_block(), {}, None
        self.config = folder / "etc/quell/quell.yaml"
        (folder / "bin").mkdir(parents=True)
        (folder / "bin" / "quell").symlink_to(BINARY)
        (folder / ".exports").touch()
        http, admin, resp = (f"127.0.0.1:{self.base + offset}" for offset in range(3))
        done = quell("init", "--config", self.config, "--public-url", f"http://{http}")
        assert done.returncode == 0, done
        self.admin_key = (self.config.parent / "keys" / "admin.key").read_text().strip()
        deployer_key = (self.config.parent / "keys" / "deployer.key").read_text().strip()
        self.admin = (f"QUELL_ADMIN_URL={admin} QUELL_ADMIN_KEY={self.admin_key} "
                      f"QUELL_DEPLOYER_KEY={deployer_key}")
        self.replacements = {
            "127.0.0.1:8100": http, "127.0.0.1:8101": admin,
            **{f"https://n{number}.example.com:8100": http for number in (1, 2, 3)},
            "/usr/share/doc/quell": shlex.quote(str(ROOT)),
            **{path: f"{folder}{path}" for path in ("/etc/", "/mnt/", "/var/lib/")}}
        self.node = Node(self, {
            "name": "n1", "pid": None, "http": http, "admin": admin, "resp": resp,
            "data": self.config.parent / "quell-data",
            "command": [str(BINARY), "serve", "--config", str(self.config), "--base-port",
                        str(self.base), "--worker-threads", "1"]})

    def start(self) -> None:
        """Starts the node, and waits until it accepts the admin key."""
        process = self.node.run(wait=False)

        def responds() -> bool:
            assert process.poll() is None, self.node.log_end()
            with contextlib.suppress(OSError):
                headers = {"Authorization": f"Bearer {self.admin_key}"}
                return call(self.node.admin, "GET", "/v1/tenants", headers=headers).status == 200
            return False
        eventually(responds, "the node has started")

    def restart(self, settings: str) -> None:
        """Appends lines of the manual to the configuration, and restarts the node."""
        assert self.node.stop() == 0, self.node.log_end()
        self.config.write_text(self.config.read_text() + self.local(settings))
        self.node.run()

    def local(self, text: str) -> str:
        """The text with this test's addresses and folders."""
        return re.sub("|".join(map(re.escape, self.replacements)),
                      lambda found: self.replacements[found[0]], text)

    def run(self, command: str) -> subprocess.CompletedProcess[str]:
        """Runs one command line, which may fail."""
        script = (f'sudo() {{ env -i PATH="$PATH" HOME="$HOME" {self.admin} "$@"; }}\n'
                  "source ~/.exports; trap 'export -p >~/.exports' EXIT\n" + self.local(command))
        return subprocess.run(
            ["bash", "-o", "pipefail", "-c", script], cwd=self.folder, text=True,
            env={"PATH": f"{self.folder}/bin:{os.environ['PATH']}", "HOME": str(self.folder),
                 **CACHE},
            stdin=subprocess.DEVNULL, capture_output=True, timeout=DEADLINE, check=False)

    def type(self, command: str, shown: list[str] | None = None) -> str:
        """The output of a command that must succeed, and print the lines `shown` if given."""
        done = self.run(command)
        assert done.returncode == 0, f"$ {command}\n{done.stdout}{done.stderr}"
        assert not shown or matches(shown, done.stdout), f"$ {command}\n{done.stdout}"
        return done.stdout

    def follow(self, page: str, heading: str | None = None) -> list[str]:
        """Types the commands of a page or section in order, and returns their outputs."""
        return [self.type(command, shown) for command, shown in steps(page, heading)]

    def add_starter_tenant(self) -> None:
        """Creates `acme` as the deployment guide does; the shell then uses `app.key`."""
        self.follow("operating/deploy.md", "Create a tenant")
        self.api_key = (self.folder / "app.key").read_text().strip()
        self.node.wait_ready()

    def become_admin(self) -> None:
        """Lets commands without `sudo` reach both listeners. They get no default tenant."""
        self.type(f"export {self.admin} QUELL_URL={self.node.http}")


@contextlib.contextmanager
def installed(folder: Path) -> Iterator[Installation]:
    """A running node without tenants, for the length of a block."""
    site = Installation(folder)
    try:
        site.start()
        yield site
    finally:
        for process in site.children.values():
            process.kill()
            process.wait()
        for segment in site.node.data.glob("[0-9]*.log"):
            segment.unlink()
