"""Whole rollouts with `fn deploy --compare`, by a pipeline with a deploy key.

Three voters, a replica and two cache nodes run, and only the last three get traffic. The table of
verdicts is in ComparisonVerdictTests.swift.
"""

import contextlib
import itertools
import json
import os
import re
import signal
import subprocess

import pytest

from api import Api
from cluster import BINARY, CACHE, DEADLINE, Cluster, address, background, eventually, quell
from fn import activation, admin, edit, get
from joining import joiner
from scripts import deploy, example, needs_engine, project

pytestmark = [pytest.mark.slow, needs_engine]
HOOK = """export default { async fetch(request, env, ctx) {
  const e = await request.json();
  %s
  return new Response("ok");
} };"""
STORE = 'if (e.event === "stop") ctx.suppress({ address: e.email, reason: "unsubscribe" });'
SPAM = 'if (e.event === "spam") ctx.suppress({ address: e.email, reason: "complaint" });'
MANIFEST = """capabilities: {stage: [suppress]}
routes: [{path: /f/hook/*, methods: [POST]}]
limits: {deadline_ms: 50, staged_effects: %d}"""
NUMBERS = itertools.count()


def hook(parent, code=STORE, effects=4, events=(("stop", "unsubscribe"),)):
    """A webhook with a fixture for each event. Unlike traffic, a fixture has the field `list`."""
    folder = project(parent / f"v{next(NUMBERS)}", "hook", HOOK % code, MANIFEST % effects,
                     entry="src/index.js")
    (folder / "fixtures" / "smoke.http").unlink()
    for event, reason in events:
        body = json.dumps({"event": event, "email": "ada@example.com", "list": "news"})
        (folder / "fixtures" / f"{event}.http").write_text(f"POST /f/hook/\n\n{body}")
        (folder / "fixtures" / f"{event}.txt").write_text(
            f"200 text/plain; charset=utf-8\nSuppress: {reason} * ada@example.com\n\nok")
    smoke = [f"{{request: fixtures/{one}.http, expect: fixtures/{one}.txt}}" for one, _ in events]
    edit(folder, "function.yaml", "{request: fixtures/smoke.http}", ", ".join(smoke))
    return folder


class Site:
    """A cluster, its edge nodes and the pipeline's credentials."""

    def __init__(self, cluster, edge):
        self.cluster, self.edge, self.opted_out = cluster, edge, []
        made = self.command("key", "add", "ci", "--scopes", "deploy", "--all-tenants", "--json",
                            "--functions", "hook,first,block-list,unsubscribe,crm")
        self.env = {**CACHE, "PATH": os.environ["PATH"], "QUELL_ADMIN_URL": cluster.node.admin,
                    "QUELL_ADMIN_KEY": json.loads(made.stdout)["key"],
                    "QUELL_DEPLOYER_KEY": str(cluster.dir / "keys" / "deployer.key")}

    def command(self, *words):
        return quell(*words, "--cluster", self.cluster.file)

    def row(self, name="hook"):
        return activation(self.cluster, name)

    def activate(self, folder):
        """An admin deploys it without a comparison."""
        done = deploy(self.cluster, folder, "--no-compare")
        eventually(lambda: self.row(done["name"])["lagging"] == []
                   and self.row(done["name"])["unreported"] == [], "the version on all nodes")
        return done["digest"]

    def quietly(self, folder, *flags):
        """A comparison without traffic."""
        return quell("fn", "deploy", folder, "--compare", "1s", "--json", *flags, env=self.env)

    @contextlib.contextmanager
    def comparing(self, folder, *flags, time="3s", env=None):
        """Holds the command still while its shadow runs, so that the block has enough time.

        Afterwards, the process has `said` (standard error) and `result` (its JSON).
        """
        with background([BINARY, "fn", "deploy", folder, "--compare", time, "--json", *flags],
                        env={**self.env, **(env or {})}, text=True, stdout=subprocess.PIPE,
                        stderr=subprocess.PIPE) as job:
            job.said = ""
            while not (line := job.stderr.readline()).startswith("comparing"):
                assert line, job.said
                job.said += line
            job.send_signal(signal.SIGSTOP)
            yield job
            job.send_signal(signal.SIGCONT)
            job.wait(DEADLINE)
            job.said += job.stderr.read()
            job.result = json.loads(job.stdout.read() or "null")

    def send_events(self, *events, calls=12, key=None):
        """Sends these events to each edge node until that many calls were compared."""
        def has_enough():
            for node, event in itertools.product(self.edge, events):
                reader = address()
                answer = Api(node, key).send("POST", "/f/hook/", {"event": event, "email": reader})
                if answer.status == 200 and event == "stop":
                    self.opted_out.append(reader)
            return self.row().get("comparison", {"calls": calls})["calls"] >= calls
        eventually(has_enough, "compared calls", every=0.3)

    def has_every_opt_out(self):
        return eventually(lambda: {one["decision"] for one in Api(self.cluster.node).check_many(
            self.opted_out)} == {"deny"}, "every acknowledged opt-out")


def edge_node(cluster, name, mode):
    return joiner(cluster, name, "edge", *(node.entry["peer"] for node in cluster.nodes),
                  flags=(("--storage-mode", mode), ("--region", "eu")))


def voters(folder):
    return Cluster(folder / "dev", "--worker-threads", "1", "--busy-wait-us", "0", nodes=3)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with voters(tmp_path_factory.mktemp("compare")) as cluster:
        modes = {"r1": "all", "c1": "cache", "c2": "cache"}
        yield Site(cluster, [edge_node(cluster, *pair) for pair in modes.items()])


def test_a_webhook_that_stores_nothing_loses_no_opt_out(site, tmp_path):
    good = site.activate(hook(tmp_path))
    with site.comparing(hook(tmp_path, "if (e.list) " + STORE), "--force") as job:
        site.send_events("stop")
        assert "loses_unsubscribe: " in site.command("fn", "status", "hook").stderr
        assert re.search(r"^note\t.*shadow", site.command("doctor").stdout, re.M)
    assert job.returncode == 1 and job.result["outcome"] == "unhealthy", job.said
    assert "returned 200 with 1 suppression, and the new one returned 200 with 0" in job.said
    assert re.search(r"--accept loses_unsubscribe@[0-9a-f]{12}$", job.said), job.said
    assert site.command("fn", "rollback", "hook").returncode == 64
    assert not any(reader in job.said for reader in site.opted_out)
    assert site.row()["digest"] == good and "trial" not in site.row()
    assert site.has_every_opt_out()


def test_a_new_event_with_its_fixture_is_promoted(site, tmp_path):
    old = site.activate(hook(tmp_path))
    new = hook(tmp_path, SPAM + STORE, events=(("stop", "unsubscribe"), ("spam", "complaint")))
    with site.comparing(new) as job:
        site.send_events("stop", calls=30)
        eventually(lambda: Api(site.edge[1]).send(
            "POST", "/f/hook/", {"event": "spam", "email": address()}).status == 200, "a complaint")
    assert job.returncode == 0 and job.result["outcome"] == "promoted", job.said
    assert site.row()["digest"] == job.result["digest"] != old


def test_accept_passes_one_pair_of_versions(site, tmp_path):
    """The loss is in traffic, so the voters would refuse an ordinary promotion."""
    site.activate(hook(tmp_path))
    less = hook(tmp_path, "if (e.list) " + STORE, effects=3)
    option = json.loads(site.quietly(less).stdout)["accept"]
    assert option.startswith("manifest@")
    option = "loses_unsubscribe," + option
    with site.comparing(less, "--accept", option, "--message", "on purpose") as job:
        site.send_events("stop")
    assert job.returncode == 0, job.said
    later = site.quietly(hook(tmp_path, effects=2), "--accept", option)
    assert later.returncode == 1 and "ignoring --accept" in later.stderr, later


def test_a_cancelled_job_leaves_no_shadow(site, tmp_path):
    good = site.activate(hook(tmp_path))
    with site.comparing(hook(tmp_path, "if (e.email) " + STORE), time="1h") as job:
        job.terminate()
    assert job.returncode == 75 and "interrupted" in job.result["reason"], job.said
    assert site.row()["digest"] == good and "trial" not in site.row()


def test_a_first_version_and_a_forwarder(site, tmp_path):
    done = site.quietly(project(tmp_path, "first", "export default {fetch: () => new Response()}"))
    assert done.returncode == 0 and "none was compared" in done.stderr, done
    assert site.row("first")["digest"] == json.loads(done.stdout)["digest"]
    done = site.quietly(example(tmp_path, "crm"))
    assert done.returncode == 64 and "without --compare" in done.stderr, done


def test_a_crash_ends_the_comparison_at_once(site, tmp_path):
    good = site.activate(hook(tmp_path))
    with site.comparing(hook(tmp_path, "e.list.trim();" + STORE), time="1h") as job:
        site.send_events("stop", calls=1)
    assert job.returncode == 1 and "accept" not in job.result, job.said
    assert "the new version failed: TypeError at src/index.js:3" in job.said
    assert site.row()["digest"] == good and site.has_every_opt_out()


def test_a_quiet_function_and_a_killed_job(site, tmp_path):
    site.activate(hook(tmp_path))
    new = hook(tmp_path, "if (e.email) " + STORE)
    with site.comparing(new, time="1h") as job:
        job.kill()
    assert site.row()["trial"]["kind"] == "shadow"
    done = site.quietly(new)
    assert done.returncode == 75 and "--min-calls 0" in done.stderr, done
    assert site.quietly(new, "--min-calls", "0").returncode == 0


def test_a_nightly_table_passes_unless_it_is_cut_short(site, tmp_path):
    folder = example(tmp_path, "block-list")

    def download(numbers):
        rows = "".join(f"reader{number}@example.net\n" for number in numbers)
        (folder / "lists" / "addresses.csv").write_text(rows)
        return folder
    site.activate(download(range(500)))
    with site.comparing(download(range(5, 510))) as job:
        batch = [f"reader{number}@example.net" for number in range(100)]
        eventually(lambda: Api(site.edge[0]).check_many(batch)
                   and site.row("block-list")["comparison"]["changed"], "a change", every=0.3)
    assert job.returncode == 0 and "deny_to_allow" in job.said, job.said
    done = site.quietly(download(range(5, 55)))
    assert done.returncode == 1 and json.loads(done.stdout)["accept"].startswith("table@"), done


def test_a_wrong_list_of_the_right_size(site, tmp_path):
    """It ends every denial, which is a tenth of the mail."""
    folder = example(tmp_path, "block-list")

    def download(name):
        rows = "".join(f"{name}{number}@example.net\n" for number in range(10))
        (folder / "lists" / "addresses.csv").write_text(rows)
        return folder

    def compare(*flags):
        with site.comparing(download("other"), *flags) as job:
            batch = [f"reader{number}@example.net" for number in range(100)]
            eventually(lambda: Api(site.edge[1]).check_many(batch)
                       and site.row("block-list")["comparison"]["changed"], "a change", every=0.3)
        return job
    good = site.activate(download("reader"))
    job = compare()
    assert job.returncode == 1 and site.row("block-list")["digest"] == good, job.said
    assert re.search(r"stopped [1-9]\d*0 messages, and the new one 0\n", job.said), job.said
    assert "the active version gave the reason `blocked_address`" in job.said
    assert "reader" not in job.said and "permitted" not in job.said
    assert compare("--accept", job.result["accept"]).returncode == 0
    done = site.quietly(download("reader"))
    assert done.returncode == 0 and "warning: no call was compared" in done.stderr, done


def test_a_button_that_posts_nothing(site, tmp_path):
    assert quell("fn", "new", "unsubscribe", "--language", "ts", cwd=tmp_path).returncode == 0
    folder = tmp_path / "unsubscribe"
    site.activate(folder)
    edit(folder, "src/index.ts", "Unsubscribe from", "Stop mail from")
    assert site.quietly(folder, "--min-calls", "0").returncode == 0
    edit(folder, "src/index.ts", ' method="post"', "")
    done = site.quietly(folder, "--min-calls", "0")
    assert done.returncode == 1 and json.loads(done.stdout)["accept"].startswith("form@"), done


def test_a_grant_needs_an_admin_and_is_kept(site, tmp_path):
    def version(condition):
        folder = hook(tmp_path, condition + STORE.replace("suppress(", 'suppressFor("demo", '))
        edit(folder, "fixtures/stop.txt", "example.com", "example.com for demo")
        return folder
    site.activate(version(""))
    assert site.command("tenant", "add", "platform").returncode == 0
    platform = ("--tenant", "platform")
    made = site.command("key", "add", "events", "--scopes", "webhook", "--json", *platform)
    granted = site.command("fn", "grant", "add", "hook", "--key-name", "events", *platform)
    assert granted.returncode == 0, granted
    new = version("if (e.email) ")
    before = admin(site.cluster, site.cluster.node).json()["versions"]
    assert site.quietly(new).returncode == 77
    assert len(admin(site.cluster, site.cluster.node).json()["versions"]) == len(before)
    with site.comparing(new, env={"QUELL_ADMIN_KEY": site.cluster.admin_key}) as job:
        site.send_events("stop", key=json.loads(made.stdout)["key"])
    assert job.returncode == 0 and site.row()["granted"] == job.result["digest"], job.said
    assert site.command("fn", "grant", "rm", "hook").returncode == 0


def test_only_a_node_lost_during_the_comparison_prevents_it(site, tmp_path):
    site.activate(hook(tmp_path))
    new, lost = hook(tmp_path, "if (e.email) " + STORE), site.edge[2]
    with site.comparing(new) as job:
        site.send_events("stop")
        lost.kill()
        eventually(lambda: site.row()["unreported"] == ["c2"], "the loss")
    assert job.returncode == 75 and job.result["accept"].startswith("nodes@"), job.said
    assert "c2" in job.result["reason"]
    done = site.quietly(new, "--min-calls", "0")
    assert done.returncode == 0 and "not waiting for c2" in done.stderr, done
    lost.run()


def test_dev_prints_a_failed_call(site, tmp_path):
    """The previous save answers in its place, so the caller sees nothing."""
    source = "export default { fetch(request, env, { path }) { %s; return new Response('ok'); } };"
    deploy(site.cluster, project(tmp_path, "live", source % "", entry="src/index.js"))
    folder = project(tmp_path, "live", source % "if (path === 'x') env.missing.trim()",
                     entry="src/index.js")
    log = tmp_path / "dev.log"
    with open(log, "w") as errors, background(
            [BINARY, "fn", "dev", folder, "--json", "--cluster", site.cluster.file], text=True,
            stdout=subprocess.PIPE, stderr=errors,
            env={**CACHE, "PATH": os.environ["PATH"]}) as dev:
        assert json.loads(dev.stdout.readline())["generation"] == 2
        assert get(site.cluster.node, "/f/live/x").text == "ok"
        eventually(lambda: re.search("n1: failed once .*TypeError", log.read_text()), "the failure")
