"""Lints and type-checks what was added since release 0.1.0; each file and tool counts as a test.

    Scripts/lint.py [RESULTS.xml]

Swift files go through `swift format lint --strict`, Python through `ruff check`, shell scripts
through `shellcheck`, and JavaScript through eslint. The Python client also goes through
`mypy --strict`, and the console's script through `tsc --checkJs`. TypeScript goes through
`tsc --strict`, and what esbuild makes of it through eslint. Ruby goes through RuboCop, its types
through `rbs validate`, and the PHP package through PHP_CodeSniffer. Older files are left alone,
renamed ones as well: reformatting them would only hide who wrote which line and why.
"""

import os
import re
import subprocess
import sys
import time
import xml.etree.ElementTree as ElementTree
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
# The commit of release 0.1.0: all that was there before it stays as it is.
RELEASE = "7c32178"
STRICT_TSC = [
    "tsc", "--strict", "--noEmit", "--target", "es2022", "--lib", "es2022", "--module", "es2022",
    "--moduleResolution", "node", "--resolveJsonModule", "--allowSyntheticDefaultImports",
    "--typeRoots", os.devnull]
# Each tool's command, and the files that it checks as a regular expression.
TOOLS = {
    "swift-format": (r".*\.swift", ["swift", "format", "lint", "--strict"]),
    "ruff": (r".*\.py", [
        str(ROOT / ".build" / "lint" / "bin" / "ruff"), "check", "--no-cache", "--quiet",
        "--output-format", "concise"]),
    "shellcheck": (r".*\.sh", ["shellcheck", "--external-sources", "--format", "gcc"]),
    "mypy": (r"Clients/Python/quell_client/.*\.py|Scripts/timings\.py", [
        "mypy", "--strict", "--cache-dir", os.devnull]),
    "eslint": (r".*\.[cm]?js", ["eslint", "--format", "unix"]),
    "tsc": (r"Runtime/CConsole/.*\.js", [
        "tsc", "--allowJs", "--checkJs", "--noEmit", "--skipLibCheck", "--target", "es2021",
        "--lib", "es2022,dom,dom.iterable", "--typeRoots", os.devnull]),
    "tsc-engine": (r"Runtime/JavaScriptEngine/library/.*\.ts", STRICT_TSC),
    "tsc-examples": (
        r"Functions/examples/.*\.ts", [*STRICT_TSC, "Runtime/JavaScriptEngine/quell.d.ts"]),
    "tsc-node": (r"Clients/Node/src/.*\.ts", [
        "tsc", "--strict", "--noImplicitReturns", "--noUnusedLocals", "--noEmit", "--target",
        "es2022", "--lib", "es2022,dom", "--module", "node16", "--skipLibCheck", "--types", "node",
        "--typeRoots", ".build/node-types/node_modules/@types"]),
    "eslint-ts": (r".*(?<!\.d)\.ts", [str(ROOT / "Scripts" / "eslint-ts.sh")]),
    "rubocop": (r".*\.(rb|gemspec)", [
        "rubocop", "--config", "Clients/Ruby/.rubocop.yml", "--cache", "false", "--format",
        "emacs"]),
    # Debian puts Ruby's version in the name of the `rbs` program.
    "rbs": (r".*\.rbs", [
        "ruby", "-rrbs", "-rrbs/cli", "-e", "RBS::CLI.new(stdout: $stdout, stderr: $stderr)"
        ".run([*ARGV.map { |file| '-I' + file }, 'validate', '--silent'])"]),
    "phpcs": (r"(Clients/PHP|Tests)/.*\.php", [
        "phpcs", "--standard=Clients/PHP/phpcs.xml", "--report=emacs"]),
}
# Debian's eslint finds its modules there even under a Node that is not Debian's.
ENVIRONMENT = {**os.environ, "NODE_PATH": "/usr/share/nodejs"}
# Ends a tool that hangs. In CI, the linters share the cores with a release build, and
# take several times as long as on an idle machine.
SECONDS = 3600


def run(command):
    """Exit status and output of a command in the repository."""
    try:
        done = subprocess.run(
            command, cwd=ROOT, env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, timeout=SECONDS, check=False)
    except (OSError, subprocess.TimeoutExpired) as error:
        return 127, f"{error}; `make check` installs what is missing"
    return done.returncode, done.stdout


def added():
    """The files added since the release, untracked ones too; None where the history lacks it.

    Renames are followed commit by commit: compared at once, an old file that was moved and then
    much changed would look like another one.
    """
    if run(["git", "cat-file", "-e", RELEASE + "^{commit}"])[0] != 0:
        return None
    options = ["-M", "-l0", "--diff-filter=AR", "--name-status", "-z"]
    status, past = run(
        ["git", "log", "--reverse", "--topo-order", "--format=", *options, RELEASE + "..HEAD"])
    failed, present = run(["git", "diff", *options, "HEAD"])
    if status != 0 or failed != 0:
        sys.exit(f"lint: git failed: {past}{present}")
    names, words = set(), iter((past + present).split("\0"))
    for word in words:
        kind = word.strip()
        if kind == "A":
            names.add(next(words))
        elif kind.startswith("R"):
            before, after = next(words), next(words)
            if before in names:
                names.add(after)
    names.update(run(["git", "ls-files", "--others", "--exclude-standard"])[1].splitlines())
    return sorted(name for name in names if (ROOT / name).exists())


def findings(tool, files):
    """What the tool says, by file; under the tool's own name what names no file."""
    status, output = run([*TOOLS[tool][1], *files])
    found = {}
    for line in output.splitlines():
        name = re.split("[:(]", line)[0].removeprefix(str(ROOT) + "/")
        if name in files:
            found.setdefault(name, []).append(line)
    if status != 0 and not found:
        found[tool] = [output or f"exit status {status}"]
    return found


def main(results=None):
    """Prints the findings and writes them as JUnit XML; answers the exit status."""
    suite = ElementTree.Element("testsuite", name="lint")
    names, is_clean, start = added(), True, time.monotonic()
    if names is None:
        case = ElementTree.SubElement(suite, "testcase", classname="lint", name="added files")
        reason = f"this clone has no commit {RELEASE}, so nobody can tell which files are newer"
        ElementTree.SubElement(case, "skipped", message=reason)
        print(f"lint: skipped: {reason}")
    for tool in TOOLS if names is not None else ():
        files = [name for name in names if re.fullmatch(TOOLS[tool][0], name)]
        found = findings(tool, files) if files else {}
        for name in sorted({*files, *found}):
            case = ElementTree.SubElement(suite, "testcase", classname=tool, name=name)
            if name in found:
                is_clean = False
                text = "\n".join(found[name])
                ElementTree.SubElement(case, "failure", message=text)
                print(text)
    suite.set("time", f"{time.monotonic() - start:.1f}")
    print(f"lint: {len(suite)} checks in {suite.get('time')} s")
    if results:
        ElementTree.ElementTree(suite).write(results)
    return 0 if is_clean else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
