"""DESIGN 10.1, first sentence: set-up asks nothing, `make test` is never green by accident."""

import ast
import os
import shlex
import subprocess

import pytest

from cluster import DEADLINE, ROOT

SETUP = ROOT / "Scripts" / "setup.sh"
TALLY = ROOT / "Scripts" / "tally.py"
LINT = ROOT / "Scripts" / "lint.py"


def test_setup_is_idempotent():
    """`make setup` (idempotent, asks nothing): done once, it has nothing to do."""
    for _ in range(2):
        done = subprocess.run(
            [SETUP], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=DEADLINE,
            check=True)
        assert done.stdout.endswith("setup: nothing to do\n") and done.stderr == ""


@pytest.mark.parametrize("file, place", [
    ("Tests/requirements.txt", "python"), ("Runtime/CWasmtime/requirements.txt", "wasmtime"),
    ("Scripts/requirements.txt", "lint"),
    pytest.param("Tests/requirements-integration.txt", "tools", marks=pytest.mark.integration),
    pytest.param("Tests/requirements-senders.txt", "senders", marks=pytest.mark.integration),
    pytest.param("Tests/requirements-site.txt", "site", marks=pytest.mark.integration),
    pytest.param("Tests/requirements-adapters.txt", "adapters", marks=pytest.mark.integration),
    pytest.param("Tests/requirements-django6.txt", "django6", marks=pytest.mark.integration)])
def test_setup_pins_what_comes_from_pypi(file, place):
    """Whatever is needed the set-up installs: what lies there is what is pinned, by hash."""
    pins = (ROOT / file).read_text()
    assert (ROOT / ".build" / place / "pins.txt").read_text() == pins
    lines = pins.replace("\\\n", "").splitlines()
    wanted = [line for line in lines if line and not line.startswith("#")]
    assert wanted and all("==" in line and "--hash=sha256:" in line for line in wanted)


def set_up(folder, system, *arguments, programs=()):
    """Runs the set-up as if on another system, with some programs replaced by shell commands."""
    for name, text in {"apt-get": "echo called >&2; exit 1", **dict(programs)}.items():
        script = folder / name
        script.write_text(f"#!/bin/sh\n{text}\n")
        script.chmod(0o755)
    (folder / "os-release").write_text('ID={}\nVERSION_ID="{}"\n'.format(*system.split()))
    env = {"PATH": f"{folder}:{os.environ['PATH']}", "OS_RELEASE": str(folder / "os-release")}
    return subprocess.run(
        [SETUP, *arguments], env={**os.environ, **env}, stdin=subprocess.DEVNULL,
        capture_output=True, text=True, timeout=DEADLINE, check=False)


def test_setup_without_root(tmp_path):
    """without root it prints the one apt line and stops."""
    done = set_up(tmp_path, "debian 12", "test", programs={
        "dpkg-query": "exit 1", "id": "echo 1000", "sudo": "exit 1"})
    assert done.returncode == 1 and done.stdout == ""
    said, line = done.stderr.splitlines()
    assert "root" in said
    words = shlex.split(line)
    assert words[:2] == ["apt-get", "update"] and "install" in words
    assert {"libuv1-dev", "liblmdb-dev", "node-llhttp", "python3-pytest"} <= set(words)


@pytest.mark.parametrize("system, parser", [
    ("debian 12", "node-llhttp"), ("debian 13", "libllhttp-dev")])
def test_each_target_installs_only_what_it_needs(tmp_path, system, parser):
    """No test tool for a build; no linter, mail server, browser or compiler for `make test`."""
    build, test, remaining = (
        set(set_up(tmp_path, system, "--list", target).stdout.split())
        for target in ("build", "test", "test-remaining"))
    heavy = {"postfix", "chromium", "golang-go", "rustc", "php-cli", "prometheus", "shellcheck"}
    assert parser in build and build < test and "python3-pytest" in test - build
    assert heavy <= remaining and not heavy & test


def test_setup_on_another_linux(tmp_path):
    """It names the libraries, continues if they are there, and never calls apt."""
    done = set_up(tmp_path, "fedora 42")
    assert done.returncode == 0 and done.stderr == "", done
    assert "found    header uv.h" in done.stdout and "MISSING" not in done.stdout
    done = set_up(tmp_path, "fedora 42", programs={"clang": "! grep -q lmdb.h"})
    assert done.returncode == 1 and "1 missing" in done.stderr, done
    assert "MISSING  header lmdb.h" in done.stdout


def test_setup_names_missing_files(tmp_path, monkeypatch):
    """The build needs Chart.js, and continues without the inputs of the JavaScript engine."""
    monkeypatch.setenv("FILE_ROOT", str(tmp_path))
    monkeypatch.delenv("QUELL_REQUIRE_JAVASCRIPT", raising=False)
    done = set_up(tmp_path, "fedora 42")
    assert done.returncode == 1 and "1 missing" in done.stderr, done
    assert "MISSING  file /usr/share/javascript/chart.js/chart.min.js" in done.stdout
    assert "wasi-libc), only for JavaScript" in done.stdout


def sleeps(node):
    """The lines of calls to time.sleep below a syntax node that are in no loop."""
    if isinstance(node, ast.Call) and ast.unparse(node.func) == "time.sleep":
        yield node.lineno
    if not isinstance(node, (ast.For, ast.While)):
        for child in ast.iter_child_nodes(node):
            yield from sleeps(child)


def test_no_test_sleeps_outside_a_loop():
    """A test waits for a state with `eventually`, or lets a timer run out with `outlast`."""
    assert list(sleeps(ast.parse("def f():\n  time.sleep(1)\nwhile 1: time.sleep(1)"))) == [2]
    assert not [f"{file}:{line}" for file in (ROOT / "Tests").rglob("*.py")
                if "Benchmarks" not in file.parts for line in sleeps(ast.parse(file.read_text()))]


def commands_of(*arguments, path=os.environ["PATH"]):
    """The commands that make would run."""
    done = subprocess.run(
        ["make", "-n", "--no-print-directory", *arguments], env={"PATH": path},
        cwd=ROOT, capture_output=True, text=True, check=True)
    return [shlex.split(line) for line in done.stdout.splitlines()]


@pytest.mark.parametrize("target, script, program", [
    ("run", "Scripts/build.sh", ".build/release/quell"),
    ("dev", "Scripts/quick.sh", ".build-quick/debug/quell")])
def test_make_run_is_dev(target, script, program):
    """Each sets up, makes its own build, and starts a local cluster in the foreground."""
    lines = commands_of(target)
    assert [line for line in lines if line[0].startswith("Scripts/")] == [
        ["Scripts/setup.sh"], [script]]
    assert lines[-1][:3] == ["exec", program, "dev"]


def test_all_tests_are_those_of_ci():
    in_ci = [line.split()[1] for line in (ROOT / ".ci" / "run").read_text().splitlines()
             if line.startswith("make ")]
    for arguments in (["test-all"], ["test", "INTEGRATION=yes"]):
        assert [line[-1] for line in commands_of(*arguments)] == in_ci


def test_the_core_files_exist():
    names = (ROOT / "Tests" / "core.txt").read_text().splitlines()
    assert all((ROOT / name).is_file() for name in names if name and not name.startswith("#"))


def test_an_untested_compiler_gets_a_warning(tmp_path):
    done = set_up(tmp_path, "fedora 42", programs={"swift": "echo 'Swift version 9.9 (x)'"})
    assert done.returncode == 0 and "and this is 9.9" in done.stderr, done


GREEN = '<testsuites><testsuite><testcase classname="a" name="b"/></testsuite></testsuites>'
RED = GREEN.replace("/></testsuite>", '><failure message="no"/></testcase></testsuite>')
SKIP = GREEN.replace("/></testsuite>", '><skipped message="no disk"/></testcase></testsuite>')


@pytest.mark.parametrize("status, text, code, last", [
    (0, GREEN, 0, "1 passed, 0 failed, 0 skipped"),
    (1, RED, 1, "0 passed, 1 failed, 0 skipped"),
    (0, RED, 1, "0 passed, 1 failed, 0 skipped"),
    (139, GREEN, 1, "1 passed, 1 failed, 0 skipped"),
    (0, "<testsuites/>", 1, "0 passed, 1 failed, 0 skipped"),
    (0, "<testsui", 1, "0 passed, 1 failed, 0 skipped"),
    (0, None, 1, "0 passed, 1 failed, 0 skipped"),
    (0, SKIP, 1, "0 passed, 0 failed, 1 skipped"),
])
def test_tally(tmp_path, status, text, code, last):
    """ending in `N passed, N failed, N skipped`; a crash, or a run of no test, is a failure."""
    result = tmp_path / "result.xml"
    if text is not None:
        result.write_text(text)
    done = subprocess.run(
        ["/usr/bin/python3", TALLY, f"Swift:{status}:{tmp_path}/none.xml,{result}"],
        capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert (done.returncode, done.stdout.splitlines()[-1]) == (code, last)
    assert text != SKIP or "no disk" in done.stdout, "a skip is shown with its reason"


@pytest.mark.parametrize("options, code", [([], 0), (["--no-skips"], 1)])
def test_a_skip_fails_only_the_release_check(tmp_path, options, code):
    (tmp_path / "green.xml").write_text(GREEN)
    (tmp_path / "skip.xml").write_text(SKIP)
    done = subprocess.run(
        ["/usr/bin/python3", TALLY, *options, "one:0:green.xml", "two:0:skip.xml"], cwd=tmp_path,
        capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert done.returncode == code and done.stdout.endswith("1 passed, 0 failed, 1 skipped\n")


def test_timings(tmp_path):
    """A file's tests are summed, and a runner that crashed does not hide the others."""
    (tmp_path / "phases").write_text(
        "build\t5\tcpu 0 0 0 0 0\ntests\t70\tcpu 7000 0 2000 2500 500\n"
        "done\t130\tcpu 10000 0 2000 11500 500\n")
    (tmp_path / "crashed.xml").write_text("<testsui")
    cases = "".join(f'<testcase classname="{name}" time="40"/>' for name in ("a", "b", "b"))
    (tmp_path / "one.xml").write_text(f'<testsuite name="pytest" time="121">{cases}</testsuite>')
    printed = subprocess.check_output(
        ["/usr/bin/python3", ROOT / "Scripts" / "timings.py", tmp_path, tmp_path / "all"],
        text=True)
    assert (tmp_path / "all").read_text() == "80.0\tb (one)\n40.0\ta (one)\n"
    assert [line.strip() for line in printed.splitlines()] == [
        "Runners", "2:01  one", "Slowest files", "1:20  b (one)", "0:40  a (one)", "Phases",
        "1:05  build (1.5 CPU minutes, 75% busy)", "1:00  tests (0.5 CPU minutes, 25% busy)",
        "2:05  total (2.0 CPU minutes, 50% busy)"]


def test_tally_ends_with_why_tests_failed(tmp_path):
    """Who sees only the end of a log sees each failure, and the beginning of its message."""
    (tmp_path / "red.xml").write_text(RED.replace('"no"', f'"assert 18 &#60;= 16{"&#10;x" * 50}"'))
    (tmp_path / "skip.xml").write_text(SKIP)
    done = subprocess.run(
        ["/usr/bin/python3", TALLY, f"one:1:{tmp_path}/red.xml", f"two:0:{tmp_path}/skip.xml"],
        capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert done.stdout.splitlines() == [
        "SKIPPED two a: b: no disk", "FAILED one a: b", "    assert 18 <= 16", *["    x"] * 3,
        "0 passed, 1 failed, 1 skipped"]


BAD = {
    "late.swift": "let a = 1;\n", "late.py": "import os\n", "late.sh": "#!/bin/bash\necho $1\n"}


def git(folder, *arguments):
    """Runs git in a repository of the test's own; returns what it prints."""
    names = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
    return subprocess.run(
        ["git", *names, *arguments], cwd=folder, capture_output=True, text=True, timeout=DEADLINE,
        check=True).stdout.strip()


def lint(folder):
    """Runs a repository's lint; exit status, output, and how the tally counts it."""
    done = subprocess.run(
        ["/usr/bin/python3", "Scripts/lint.py", "lint.xml"], cwd=folder, capture_output=True,
        text=True, timeout=DEADLINE, check=False)
    tally = subprocess.run(
        ["/usr/bin/python3", TALLY, f"lint:{done.returncode}:{folder}/lint.xml"],
        capture_output=True, text=True, timeout=DEADLINE, check=False)
    return done.returncode, done.stdout, tally.stdout.splitlines()[-1]


@pytest.fixture
def repository(tmp_path):
    """A small repository whose first commit, with files that no lint likes, is the release."""
    git(tmp_path, "init", "-q")
    (tmp_path / "Scripts").mkdir()
    (tmp_path / ".git" / "info").mkdir(exist_ok=True)
    (tmp_path / ".git" / "info" / "exclude").write_text("Scripts\n")
    (tmp_path / ".build").symlink_to(ROOT / ".build")
    for name, text in BAD.items():
        (tmp_path / name.replace("late", "old")).write_text(text + "# as it was\n" * 20)
    git(tmp_path, "add", "old.swift", "old.py", "old.sh")
    git(tmp_path, "commit", "-qm", "Release")
    for name in ("ruff.toml", ".eslintrc.json"):
        (tmp_path / name).write_text((ROOT / name).read_text())
    text = LINT.read_text().replace("7c32178", git(tmp_path, "rev-parse", "HEAD"))
    (tmp_path / "Scripts" / "lint.py").write_text(text)
    return tmp_path


def test_lint_leaves_older_files_alone(repository):
    """Only files added since the release are linted; one that was moved is none."""
    git(repository, "mv", "old.py", "moved.py")
    git(repository, "add", "--force", "Scripts")
    code, output, last = lint(repository)
    assert (code, last) == (0, "1 passed, 0 failed, 0 skipped"), output


@pytest.mark.parametrize("name", BAD)
def test_lint_finds(repository, name):
    """A file of each language that its tool finds fault with is a failed test, by name."""
    (repository / name).write_text(BAD[name])
    code, output, last = lint(repository)
    assert (code, last) == (1, "0 passed, 1 failed, 0 skipped") and name in output, output


@pytest.mark.slow
@pytest.mark.parametrize("name, text, tool", [
    ("Clients/Python/quell_client/late.py", "def untyped(a):\n    return a\n", "no-untyped-def"),
    ("Runtime/CConsole/late.js", "document.title.toFixed();\n", "TS2551"),
    ("Runtime/CConsole/late.js", "debugger;\n", "no-debugger")], ids=["mypy", "tsc", "eslint"])
def test_type_checkers_and_eslint_find(repository, name, text, tool):
    """Two tools read each of these files, and one of them finds the fault."""
    (repository / name).parent.mkdir(parents=True)
    (repository / name).write_text(text)
    git(repository, "add", name)
    code, output, last = lint(repository)
    assert (code, last) == (1, "1 passed, 1 failed, 0 skipped"), output
    assert name in output and tool in output, output


def test_lint_without_history(repository):
    """A clone that lacks the release says so, and counts as skipped."""
    script = repository / "Scripts" / "lint.py"
    script.write_text(LINT.read_text())
    code, output, last = lint(repository)
    assert (code, last) == (0, "0 passed, 0 failed, 1 skipped") and "no commit" in output
