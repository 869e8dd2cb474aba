"""The plain `quell fn` commands do no harm: to other clusters, tenants, rules and opt-outs."""

import hmac
import json
import shutil

import pytest

from api import Api
from cluster import BINARY, Cluster, address, call, eventually, quell
from fn import CACHE, activation, admin, edit, unpacked
from private_etc import run_installed
from scripts import deploy, example, needs_engine, project, run

pytestmark = needs_engine
KEY = "invented signing key"
MARKETING = "classes: [marketing]"
STORES = """export default { async fetch(request, env, ctx) {
  for (const { email } of JSON.parse(await request.text() || "[]"))
    ctx.suppress({ address: email, reason: "unsubscribe" });
  return new Response("ok");
} };"""


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("defaults") / "dev", "--worker-threads", "1") as cluster:
        yield cluster


def command(cluster, *words, code=0, stdin=None):
    done = quell(*words, "--cluster", cluster.file, env=CACHE, stdin=stdin)
    assert done.returncode == code, done
    return done.stdout + done.stderr


def active(cluster):
    rows = admin(cluster, cluster.node).json()["activations"]
    return {row["name"] for row in rows if row["digest"]}


def test_fn_dev_uses_only_the_local_cluster(one, tmp_path):
    """Neither the variables' cluster nor their deployer key is used."""
    folder = project(tmp_path, "draft", 'export default { fetch: () => new Response("ok") };')
    env = {**CACHE, "QUELL_ADMIN_URL": one.node.admin, "QUELL_ADMIN_KEY": one.admin_key,
           "QUELL_DEPLOYER_KEY": str(one.dir / "keys" / "deployer.key")}
    words = ("fn", "dev", folder, "--rounds", "1")
    done = quell(*words, env=env, cwd=tmp_path)
    assert done.returncode == 78 and "quell dev --detach" in done.stderr, done
    assert "draft" not in active(one)
    shutil.copytree(one.dir / "keys", tmp_path / ".quell" / "dev" / "keys")
    shutil.copy(one.file, tmp_path / ".quell" / "dev")
    others = {**env, "QUELL_ADMIN_KEY": "qa_" + "0" * 43, "QUELL_DEPLOYER_KEY": "1" * 64}
    done = quell(*words, env=others, cwd=tmp_path)
    assert "draft" in active(one), done


def test_a_deploy_on_the_node_uses_its_deployer_key(one, tmp_path):
    """The key is where `quell init` wrote it, until the operator moves it off the node."""
    folder = project(tmp_path, "installed", 'export default { fetch: () => new Response("ok") };')
    shutil.copytree(one.dir / "keys", tmp_path / "keys")
    (tmp_path / "quell.yaml").write_text(f"base_port: {one.node.http.split(':')[1]}\n")
    done = run_installed(tmp_path, BINARY, "fn", "deploy", folder)
    assert done.returncode == 0 and "installed" in active(one), done
    (tmp_path / "keys" / "deployer.key").unlink()
    done = run_installed(tmp_path, BINARY, "fn", "deploy", folder)
    assert done.returncode == 78 and "set QUELL_DEPLOYER_KEY" in done.stderr, done


def test_a_rule_needs_a_tenant_in_a_tenants_context(one, tmp_path):
    env = {**CACHE, "HOME": str(tmp_path),
           "QUELL_DEPLOYER_KEY": str(one.dir / "keys" / "deployer.key")}
    quell("context", "add", "demo", "--admin-url", one.node.admin, "--admin-key", "-", "--tenant",
          "demo", stdin=one.admin_key, env=env).check_returncode()
    folder = project(tmp_path, "check", 'export default { check: () => "allow" };', MARKETING)
    assert quell("fn", "deploy", folder, "--dry-run", env=env).returncode == 0
    command(one, "tenant", "add", "second")
    for verb in ("deploy", "publish"):
        done = quell("fn", verb, folder, env=env)
        assert done.returncode == 64 and "--tenant demo, or --tenant '*'" in done.stderr, done
    assert not {"check", "demo/check"} & active(one)
    for tenant, name in (("demo", "demo/check"), ("*", "check")):
        done = quell("fn", "deploy", folder, "--tenant", tenant, "--json", env=env)
        assert json.loads(done.stdout)["name"] == name, done
        command(one, "fn", "rm", name)


def test_rules_from_examples_run_side_by_side(one, tmp_path):
    """A cap named `check` gets no second one beside it unasked."""
    for name, model in (("roles", "role-accounts"), ("check", "quiet-hours")):
        run("new", name, "--like", model, cwd=tmp_path)
        assert deploy(one, tmp_path / name)["name"] == name
    assert "--name check" in command(one, "fn", "deploy", "--shipped", "cap", code=64)
    assert "cap" not in active(one)
    command(one, "fn", "deploy", "--shipped", "cap", "--name", "cap")
    command(one, "fn", "deploy", "--shipped", "cap")
    assert {"roles", "check", "cap"} <= active(one)
    for name in ("roles", "check", "cap"):
        command(one, "fn", "rm", name)


@pytest.mark.parametrize("name, more, status", [
    ("hook", "routes: [{path: /f/hook/*, methods: [POST]}]", 200),
    ("small", "routes: [{path: /f/small/*, methods: [POST]}]\nlimits: {memory_pages: 20}", 413),
    ("open", "callers: [{proof: function, tenant: demo}]", 413)])
def test_a_webhook_needs_no_limits(one, tmp_path, name, more, status):
    """A function that anybody can call, or that has little memory, takes only small batches."""
    folder = project(tmp_path, name, STORES, f"capabilities: {{stage: [suppress]}}\n{more}")
    (folder / "fixtures" / "smoke.http").write_text("POST ok\n")
    deploy(one, folder)
    api = Api(one.node)
    for count, expected in ((20, 200), (300, status)):
        people = [address() for _ in range(count)]
        events = [{"email": each, "subject": "x" * 300} for each in people]
        assert api.send("POST", f"/f/{name}/", events).status == expected
        assert {row["decision"] for row in api.check_many(people)} == {
            "deny" if expected == 200 else "allow"}


def test_old_links_keep_their_secret_and_prefix(one, tmp_path):
    """Blank space around the secret is no part of it, and neither item is removed while in use."""
    def click():
        reader = address()
        signature = hmac.new(KEY.encode(), reader.encode(), "sha256").hexdigest()
        answer = call(one.node.http, "POST", f"/unsubscribe?e={reader}&s={signature}",
                      b"List-Unsubscribe=One-Click",
                      {"Content-Type": "application/x-www-form-urlencoded"})
        return answer.status == 200 and Api(one.node).decision(reader) == "deny"
    secret = ("fn", "secret", "set", "OLD_LINK_KEY")
    assert "empty" in command(one, *secret, stdin=" \n", code=64)
    command(one, *secret, stdin=f" {KEY} \n\n")
    command(one, "fn", "prefix", "add", "/unsubscribe")
    deploy(one, example(tmp_path, "old-links"))
    eventually(click, "a click is stored")
    (tmp_path / "key.txt").write_text(f"{KEY}\t\r\n\r\n", encoding="utf-16")
    command(one, *secret, f"@{tmp_path / 'key.txt'}")
    removals = [("fn", "secret", "rm", "OLD_LINK_KEY"), ("fn", "prefix", "rm", "/unsubscribe")]
    for words in removals:
        assert "in use by old-links" in command(one, *words, code=64)
        assert click()
    for words in removals:
        command(one, *words, "--force")
    eventually(lambda: not click(), "the links have stopped")


@pytest.mark.parametrize("name", ["old-links", "ses-events", "crm", "quiet-hours"])
def test_expected_texts_may_have_crlf_and_final_space(tmp_path, name):
    folder = example(tmp_path, name)
    assert (folder / ".gitattributes").read_text() == "fixtures/** -text\n"
    for path in folder.glob("fixtures/*.txt"):
        path.write_bytes((path.read_bytes().rstrip() + b" \n\n").replace(b"\n", b"\r\n"))
    run("test", folder)


def test_an_artifact_has_the_exact_expected_text(one, tmp_path):
    """The previous release compares bytes. Space inside the text still counts."""
    folder = project(tmp_path, "lines", 'export default { fetch: () => new Response("a\\nb") };')
    edit(folder, "function.yaml", "smoke.http}", "smoke.http, expect: fixtures/smoke.txt}")
    expected = folder / "fixtures" / "smoke.txt"
    head = b"200 text/plain; charset=utf-8\r\n\r\n"
    expected.write_bytes(head + b"a \r\nb")
    assert 'body "a' in run("test", folder, code=1)
    expected.write_bytes(head + b"a\r\nb\r\n")
    run("build", folder)
    smoke = unpacked((folder / ".build" / "lines.qfn").read_bytes())[2]
    assert b"a\nb" in smoke and b"a\r\nb" not in smoke
    built = json.loads(run("build", folder, "--json"))["digest"]
    assert deploy(one, folder)["digest"] == built == activation(one, "lines")["digest"]
