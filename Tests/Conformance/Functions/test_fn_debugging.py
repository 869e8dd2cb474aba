"""An author finds mistakes from what `fn dev`, `fn logs`, `fn status` and a refusal print."""

import contextlib
import json
import os
import re
import subprocess

import pytest

from api import Api
from cluster import BINARY, Cluster, background, eventually, quell
from fn import CACHE, activation, admin, edit, get
from scripts import deploy, example, needs_engine, project, run
from terminal import at_terminal

pytestmark = [pytest.mark.slow, needs_engine]
LIMITS = "limits: {deadline_ms: 50}\n"
TALKER = """export default { fetch(request, env, { path }) {
  if (path !== "ok") console.log("saw", path);
  if (path.includes("@")) throw new RangeError(`no such reader: ${path}\\x1b[2J`);
  if (path === "many") for (let line = 0; line < 20; line++) console.warn(line);
  return new Response("%s");
} };"""
EXAMPLES = ["block-list", "branded-preferences", "quiet-hours", "role-accounts", "survey"]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("debugging") / "dev"
    with Cluster(folder, "--worker-threads", "1", "--busy-wait-us", "0", caches=1) as cluster:
        yield cluster


def script(parent, name, source, manifest=""):
    return project(parent, name, source, LIMITS + manifest, "src/index.js")


def debug_listing(cluster, node):
    return admin(cluster, node, "GET", "/v1/functions?debug=true").text


@contextlib.contextmanager
def developing(cluster, folder):
    """Runs `fn dev`, and yields a function that waits for a text on its standard error."""
    log = folder.parent / "dev.log"
    with open(log, "w") as errors, background(
            [BINARY, "fn", "dev", folder, "--json", "--cluster", cluster.file], text=True,
            stdout=subprocess.PIPE, stderr=errors,
            env={**CACHE, "PATH": os.environ["PATH"]}) as dev:
        assert "digest" in json.loads(dev.stdout.readline())

        def shows(text):
            eventually(lambda: text in log.read_text(), text)
            return log.read_text()
        yield shows


def test_dev_prints_lines_and_each_exception(site, tmp_path):
    with developing(site, script(tmp_path, "talker", TALKER % "hello")) as shows:
        version = activation(site, "talker")["digest"][:12]
        for name in ("ada", "bo"):
            get(site.caches[0], f"/f/talker/{name}@example.com")
            shows(f"c1 {version}: uncaught RangeError at src/index.js:3: no such reader: {name}@")
        get(site.node, "/f/talker/many")
        said = shows("raise `limits.host_calls`")
        eventually(lambda: get(site.node, "/f/talker/cy@example.com")
                   and "skipped a call" in debug_listing(site, site.node), "an open breaker")
        shows("opened a circuit breaker")
    assert said.index(f"c1 {version}: saw ada@") < said.index("no such reader: ada@")
    assert [said.count(text) for text in ("saw ada@", "reader: ada@", "\x1b")] == [1, 1, 0]
    assert f"n1 {version}: warning 14\n" in said
    others = run("logs", "talker", "--cluster", site.file) + admin(site, site.caches[0]).text
    assert "no such reader" not in others + site.caches[0].log.read_text()


def test_a_rule_that_sees_addresses_keeps_no_message(site, tmp_path):
    folder = script(tmp_path, "check", """export default { check({ address }) {
      // console.log("not this one");
      console.log(address.local);
      if (address.local === "secret") throw new Error(address.local);
      return "allow";
    } };""", "sees: [address]")
    (folder / "fixtures" / "smoke.http").write_text("GET /v1/check?stream=marketing&address=a@b.de")
    built = quell("fn", "test", folder, "--strict", env=CACHE)
    assert built.returncode == 0 and "src/index.js:3: warning: `console`" in built.stderr, built
    with developing(site, folder) as shows:
        Api(site.node).check("secret@example.com")
        said = shows("never for a rule that sees addresses")
    assert "Error at src/index.js:4" in said
    assert "secret" not in said + debug_listing(site, site.node)
    run("rm", "check", "--cluster", site.file)


def test_an_endless_loop(site, tmp_path):
    def rule(loop):
        folder = script(tmp_path, "loop", f"""export default {{ check({{ address }}) {{
          while ({loop});
          return "allow";
        }} }};""", "sees: [address]")
        edit(folder, "function.yaml", "kind: http",
             "kind: check\nclasses: [marketing, transactional]")
        (folder / "fixtures" / "smoke.http").write_text(request % "a@b.de")
        return folder
    request, long = "GET /v1/check?stream=marketing&address=%s", "a@" + "long." * 6 + "example"
    deploy(site, rule("false"))
    folder = rule("address.domain.length > 24")
    with background([BINARY, "fn", "deploy", folder, "--compare", "5m", "--cluster", site.file],
                    text=True, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                    env={**CACHE, "PATH": os.environ["PATH"]}) as job:
        eventually(lambda: Api(site.node).check(long) and job.poll() is not None, "the refusal")
        said = job.stderr.read()
    assert job.returncode == 1 and "difference: timeout" in said and "quell fn test" in said, said
    with developing(site, folder) as shows:
        Api(site.node).check(long)
        said = shows("timeout has no source line")
    assert "failed once" in said and "first request" not in said and "long." not in said
    run("rm", "loop", "--cluster", site.file)
    (folder / "fixtures" / "long.http").write_text(request % long)
    done = quell("fn", "test", folder, env=CACHE)
    assert re.search(r"long\.http.*deadline_ms", done.stdout + done.stderr), done


def test_a_refusal_lists_no_active_nodes(site, tmp_path):
    deploy(site, script(tmp_path, "quiet", TALKER % "hello"))
    words = ("fn", "deploy", script(tmp_path, "quiet", TALKER % "hi"), "--compare", "1s",
             "--cluster", site.file)
    code, shown = at_terminal(*words, env=CACHE)
    assert code == 75 and "did not promote" in shown and "n1" not in shown, shown
    piped = quell(*words, env=CACHE)
    assert (piped.returncode, piped.stdout) == (75, ""), piped


def test_other_nodes_keep_no_message(fresh, tmp_path):
    cluster = fresh()
    cluster.node.stop()
    cluster.node.run()
    deploy(cluster, script(tmp_path, "talker", TALKER % "hello"))
    get(cluster.node, "/f/talker/ada@example.com")
    listing = debug_listing(cluster, cluster.node)
    assert "RangeError at src/index.js:3" in listing and "no such reader" not in listing


def test_logs_and_status_tell_a_shadow_apart(site, tmp_path):
    old = deploy(site, script(tmp_path, "words", TALKER % "hello"))["digest"]
    new = deploy(site, script(tmp_path, "words", TALKER % "hi"), "--shadow", "100")["shadow"]
    get(site.node, "/f/words/once")

    def shown(verb):
        return at_terminal("fn", verb, "words", "--cluster", site.file)[1]
    eventually(lambda: "0 of 1 outcome changed" in (text := shown("status"))
               and "1 response differs" in text and "only its wording" in text, "the counts")
    assert "1 compared, 1 differ," in run("status", "words", "--cluster", site.file)
    lines = json.loads(run("logs", "words", "--json", "--cluster", site.file))["lines"]
    assert sorted(line["digest"] for line in lines) == sorted([old, new])
    assert sorted(re.findall(r"(\w+) +saw once", shown("logs"))) == sorted([old[:12], new[:12]])


def test_a_dry_run_refuses_what_nodes_refuse(site, tmp_path):
    folder = script(tmp_path, "beta", TALKER % "hello")
    edit(folder, "function.yaml", "1.0.0", "1.0 beta")
    problem = "function.yaml:2: version: is `1.0 beta`; use up to 32"
    for words, code in ((["build"], 0), (["test", "--no-strict"], 0), (["test"], 1)):
        done = quell("fn", *words, folder, env=CACHE)
        assert done.returncode == code and problem in done.stderr, done
    for flags in (["--dry-run"], []):
        assert problem in run("deploy", folder, *flags, "--cluster", site.file, code=64)
    built = folder / ".build" / "beta.qfn"
    assert "function.yaml" in run("deploy", built, "--dry-run", "--cluster", site.file, code=78)


@pytest.mark.parametrize("name", [*EXAMPLES, "check", "preferences", "unsubscribe"])
def test_examples_and_templates_pass_a_first_comparison(site, tmp_path, name):
    """Rules and pages are compared with the built-in function."""
    if name in EXAMPLES:
        example(tmp_path, name)
    else:
        run("new", name, "--language", "js", cwd=tmp_path)
    done = deploy(site, tmp_path / name, "--compare", "1s", "--min-calls", "0")
    assert done["outcome"] == "promoted"
    run("rm", done["name"], "--cluster", site.file)
