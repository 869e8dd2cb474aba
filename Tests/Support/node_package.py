"""The Node client as its users get it: built by `npm pack` and installed outside the checkout."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

from cluster import DEADLINE, ROOT
from once import built_once

NODEMAILER = Path("/usr/share/nodejs/nodemailer")
NODE_TYPES = ROOT / ".build" / "node-types" / "node_modules"
ENV = {"PATH": os.environ["PATH"]}
NEWS = {"stream": "marketing", "topic": "news"}

needs_node = pytest.mark.skipif(
    not (all(map(shutil.which, ("node", "npm", "tsc"))) and NODEMAILER.exists()),
    reason="node, npm, tsc or Nodemailer is missing; run `make setup FOR=test-integration`")


def execute(folder: Path, *command: object, **variables: str) -> str:
    """The output of a command that must succeed."""
    done = subprocess.run(
        list(map(str, command)), cwd=folder, env=ENV | variables, stdin=subprocess.DEVNULL,
        capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def installed() -> Path:
    """The `node_modules` of a project with the package and Debian's Nodemailer."""
    return built_once("node-package", pack_and_install) / "project" / "node_modules"


def pack_and_install(top: Path) -> None:
    """Builds the package, and installs it into the folder `project`."""
    source, project = top / "source", top / "project"
    shutil.copytree(ROOT / "Clients" / "Node", source,
                    ignore=shutil.ignore_patterns("dist", "node_modules", "*.tgz"))
    (source / "node_modules").symlink_to(NODE_TYPES)
    npm = ("npm", "--offline", "--no-audit", "--no-fund", "--no-update-notifier")
    execute(source, *npm, "pack", HOME=str(top))
    project.mkdir()
    (project / "package.json").write_text("{}")
    execute(project, *npm, "install", *source.glob("*.tgz"), HOME=str(top))
    shutil.rmtree(source)
    (project / "node_modules" / "nodemailer").symlink_to(NODEMAILER)


def install(folder: Path) -> Path:
    """Makes the package available to programs in a folder."""
    (folder / "node_modules").symlink_to(installed())
    return folder


def documented(number: int) -> str:
    """A program of the Node.js guide."""
    page = (ROOT / "Docs" / "sending" / "node.md").read_text()
    return re.findall(r"^```js\n(.*?)^```", page, re.M | re.S)[number]


PRELUDE = """
import { readFileSync } from "node:fs";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { createTransport } from "nodemailer";
import { Quell, QuellError, SendError, useQuell } from "quell-client";
const given = JSON.parse(readFileSync("given.json", "utf8"));
const NEWS = { stream: "marketing", topic: "news" };
// A busy test machine must cause neither a second request nor a timeout.
const client = (options) => new Quell({ hedgeAfterMs: 30_000, deadlineMs: 60_000, ...options });
const failure = async (call) => {
  try {
    await call();
  } catch (error) {
    return { ...error, name: error.name, text: error.message };
  }
  throw new Error(`no error from ${call}`);
};
"""


class Project:
    """A user's project, whose programs get the nodes and the key from the environment."""

    def __init__(self, folder: Path, nodes: list[str], key: str) -> None:
        self.folder = install(folder)
        self.env = {"QUELL_NODES": " ".join(nodes), "QUELL_KEY": key}

    def run(self, name: str, program: str, *arguments: str, **variables: str) -> str:
        """The output of a program."""
        (self.folder / name).write_text(program)
        return execute(self.folder, "node", name, *arguments, **self.env | variables)

    def evaluate(self, body: str, **given: object) -> Any:
        """What the body of an async function returns. It can use the names of `PRELUDE`."""
        (self.folder / "given.json").write_text(json.dumps(given))
        program = f"{PRELUDE}console.log(JSON.stringify(await (async () => {{{body}}})()));"
        return json.loads(self.run("test.mjs", program))
