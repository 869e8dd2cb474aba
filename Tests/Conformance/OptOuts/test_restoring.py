"""A deleted tenant, stream or topic can be restored, and a rename cannot lose its opt-outs."""

import json
import shutil
import uuid

import pytest

from api import Api, one_click, problem
from backups import backed_up, restored
from cluster import Cluster, address, eventually, quell
from dark import alive
from fn import admin
from mails import hand
from samples import upgraded
from subscriber import everywhere, run


@pytest.fixture(scope="module", name="one")
def _one(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("restoring") / "dev", "--worker-threads", "1",
                 "--mail-domain",
                 "m.example.com", "--authserv-id", "mx.example.com") as made:
        yield made


class Shop:
    """A tenant of one test's own, in which one recipient has left the topic `news`."""

    def __init__(self, cluster):
        self.cluster, self.name, self.reader = cluster, f"t{uuid.uuid4().hex[:8]}", address()
        self.file = {"streams": {"marketing": {"topics": {
            "news": {"title": {"en": "Weekly"}}, "offers": {}}}}}
        self.apply(self.file)
        self.api = Api(cluster.node, self.add_key("all"))
        self.api.suppress(self.reader)

    def run(self, *words, **more):
        return run(self.cluster, *words, "--tenant", self.name, **more)

    def add_key(self, name):
        scopes = "check,suppress,consent,link,export,import"
        return json.loads(self.run("key", "add", name, "--scopes", scopes, "--json").stdout)["key"]

    def apply(self, tenant, *flags, code=0):
        text = json.dumps({"tenants": {self.name: tenant}})
        return self.run("settings", "apply", "-", *flags, code=code, stdin=text)

    def exported(self):
        return self.run("settings", "export").stdout


def asked(api, reader, topic="news"):
    return api.send("GET", f"/v1/check?address={reader}&stream=marketing&topic={topic}")


@pytest.mark.parametrize("streams, deleted", [
    ({"marketing": {"topics": ["letter", "offers"]}}, "topic {}/marketing/news"),
    ({"promotions": {"topics": ["news", "offers"]}}, "stream {}/marketing"),
    ({"marketing": {"topics": ["offers"]}, "news": {}}, "topic {}/marketing/news")],
    ids=["topic", "stream", "topic becomes a stream"])
def test_a_rename_is_refused_and_can_be_reverted(one, streams, deleted):
    shop, renamed = Shop(one), {"streams": streams}
    shop.api.suppress(address())
    shop.api.suppress(back := address())
    assert shop.api.consent(back, shop.api.ids(back)).status == 200
    before, token = shop.exported(), shop.api.token(late := address())
    done = shop.apply(renamed, "--prune", "--yes", code=64)
    assert f"- {deleted.format(shop.name)}  [2 opt-outs]\n" in done.stdout
    assert "--unrelated" in done.stderr and "`title`" in done.stderr
    done = shop.apply(renamed, "--prune", "--dry-run", "--json")
    assert json.loads(done.stdout)["changes"][-1]["opt_outs"] == 2 and "--unrelated" in done.stderr
    assert f"omits {deleted.format(shop.name)} (2 opt-outs)" in shop.apply(renamed, code=64).stderr
    assert shop.exported() == before

    shop.apply(renamed, "--prune", "--yes", "--unrelated")
    problem(asked(shop.api, shop.reader), 404)
    assert one_click(one.node, token).status == 200
    done = shop.apply(shop.file, "--prune", "--yes")
    assert f"+ {deleted.format(shop.name)}  [restored]\n" in done.stdout
    assert [shop.api.decision(who) for who in (shop.reader, late, back)] == [
        "deny", "deny", "allow"]
    assert shop.exported() == before


def test_without_prune_only_omitted_opt_outs_stop_an_addition(one):
    shop = Shop(one)
    shop.apply({"streams": {"marketing": {"topics": ["news", "deals"]}}})
    shop.apply({"streams": {"marketing": {"topics": ["deals"]}}})
    added = {"streams": {"marketing": {"topics": ["events"]}}}
    shop.apply(added, code=64)
    assert "events" not in shop.exported()
    shop.apply(added, "--unrelated")
    assert [shop.api.decision(shop.reader, topic=topic) for topic in ("news", "events")] == [
        "deny", "allow"]


def test_a_revert_cannot_lose_the_opt_outs_of_the_new_name(one):
    shop = Shop(one)
    shop.apply({"streams": {"marketing": {"topics": ["news", "deals"]}}}, "--prune", "--yes")
    shop.api.suppress(address(), topic="deals")
    assert "deals (1 opt-out)" in shop.apply(shop.file, "--prune", "--yes", code=64).stderr


def test_a_topic_cannot_leave_the_opt_outs_of_its_stream_behind(one):
    shop = Shop(one)
    shop.api.suppress(address(), topic="*")
    moved = {"streams": {"marketing": {"topics": ["news"]}, "shop": {"topics": ["offers"]}}}
    for flags in ((), ("--prune", "--yes")):
        assert "whole stream marketing (1)" in shop.apply(moved, *flags, code=64).stderr
    shop.apply({"streams": {"marketing": {"topics": ["news", "deals"]}}}, "--prune", "--yes")


def test_a_file_restores_a_tenant(one):
    """With its keys, except the revoked ones, and with the opt-outs that arrived meanwhile."""
    shop, clicked, wrote = Shop(one), address(), address()
    revoked = [Api(one.node, shop.add_key(name)) for name in ("before", "after")]
    token, [link] = shop.api.token(clicked), shop.api.links([wrote])
    mailbox = link["headers"]["List-Unsubscribe"].partition("mailto:")[2].split("?")[0].strip(">")
    shop.run("key", "rm", "before")
    before, everything = shop.exported(), run(one, "settings", "export").stdout
    done = run(one, "settings", "apply", "-", "--prune", "--yes", code=64,
               stdin=everything.replace(shop.name, "renamed"))
    assert f"tenant {shop.name} (1 opt-out) and adds tenant renamed" in done.stderr

    run(one, "tenant", "rm", shop.name)
    problem(asked(shop.api, shop.reader), 401)
    shop.run("key", "rm", "after")
    assert one_click(one.node, token).status == 200
    assert hand(one.node, f"From: {wrote}\nSubject: unsubscribe\n\n", mailbox) == [250]
    assert "with its API keys" in shop.apply(shop.file, "--prune", code=64).stderr
    assert shop.apply(shop.file, "--prune", "--yes").stdout.startswith(
        f"+ tenant {shop.name}  [restored]\n1 change applied")
    assert {shop.api.decision(who) for who in (shop.reader, clicked, wrote)} == {"deny"}
    assert [asked(api, shop.reader).status for api in revoked] == [401, 401]
    assert shop.exported() == before
    assert f"restoration of tenant {shop.name}" in run(one, "trail").stdout

    run(one, "tenant", "rm", shop.name, "--erase")
    assert "permanently" in run(one, "tenant", "add", shop.name, code=64).stderr
    assert "permanently" in shop.apply(shop.file, code=78).stderr


def test_a_stream_keeps_its_class_and_its_deleted_topics(one):
    shop = Shop(one)
    shop.run("topic", "rm", "offers", "--stream", "marketing")
    shop.run("stream", "rm", "marketing")
    done = shop.run("stream", "add", "marketing", "--class", "transactional", code=64)
    assert "pass its class" in done.stderr
    assert "restored" in shop.run("stream", "add", "marketing").stdout
    assert shop.api.decision(shop.reader) == "deny"
    problem(asked(shop.api, shop.reader, "offers"), 404)


@pytest.mark.parametrize("item", [("topic", "news", "--stream", "marketing"),
                                  ("stream", "marketing")], ids=["topic", "stream"])
def test_records_of_a_deleted_item(one, tmp_path, item):
    """They can be exported and imported, audited, and removed by a consent."""
    shop = Shop(one)
    api, reader = shop.api, shop.reader
    env = {"QUELL_URL": f"http://{one.node.http}", "QUELL_API_KEY": api.key}
    shop.run(item[0], "rm", *item[1:])
    [row] = map(json.loads, (export := quell("export", env=env).stdout).splitlines())
    assert (row["stream"], row["topic"], row["suppressed"]) == ("marketing", "news", True)
    (tmp_path / "export.ndjson").write_text(export)
    assert quell("import", tmp_path / "export.ndjson", env=env).returncode == 0
    log = f"address,topic,sent\n{reader},news,2099-01-01T00:00:00Z\n"
    done = quell("audit", "--sent", "-", "--stream", "marketing", env=env, stdin=log)
    assert done.returncode == 1 and "; 1 sent more than" in done.stdout, done
    assert api.consent(reader, api.ids(reader)).status == 200
    shop.run(item[0], "add", *item[1:])
    assert api.decision(reader) == "allow"


def test_an_admin_records_a_consent_for_a_deleted_tenant(one):
    shop = Shop(one)
    consent = {"address": shop.reader, "stream": "marketing", "topic": "news",
               "reason": "unsubscribe", "observed": shop.api.ids(shop.reader),
               "evidence": {"method": "phone"}}
    run(one, "tenant", "rm", shop.name)
    assert admin(one, one.node, "POST", f"/v1/consents?tenant={shop.name}", consent).status == 200
    assert "restored" in run(one, "tenant", "restore", shop.name).stdout
    assert shop.api.decision(shop.reader) == "allow"


def test_a_new_customer_cannot_take_a_deleted_tenants_name(one):
    shop = Shop(one)
    run(one, "tenant", "rm", shop.name)
    assert admin(one, one.node, "POST", "/v1/tenants", {"name": shop.name}).status == 409
    refused = run(one, "tenant", "add", shop.name, code=64)
    assert f"quell tenant restore {shop.name}" in refused.stderr
    assert asked(shop.api, shop.reader).status == 401
    assert "Unknown tenant" in run(one, "tenant", "restore", "mistyped", code=64).stderr
    assert "restored" in run(one, "tenant", "restore", shop.name).stdout
    assert "restored" not in run(one, "tenant", "restore", shop.name).stdout
    assert shop.api.decision(shop.reader) == "deny"


def test_every_node_follows_and_so_does_a_backup(fresh, tmp_path):
    """Requests go to different nodes without a pause, and one voter misses most of them."""
    four, reader = fresh(nodes=3, caches=1), address()
    first, second, away = four.nodes
    Api(first).suppress(reader)

    def change(node, method, topic="news"):
        body = {"tenant": "demo", "stream": "marketing", "name": topic}
        query = f"?tenant=demo&stream=marketing&topic={topic}"
        answer = admin(four, node, method, "/v1/topics" + query * (method == "DELETE"),
                       body if method == "POST" else None)
        assert answer.status in (200, 503), answer
        return answer.status == 200 and answer.json()

    assert eventually(lambda: change(away, "DELETE"), "the deletion")["restorable"]
    for node in four.nodes + four.caches:
        eventually(lambda node=node: asked(Api(node), reader).status == 404, node.name)
    away.stop()
    for node, method in [(first, "POST"), (second, "DELETE"), (first, "DELETE"), (second, "POST")]:
        eventually(lambda node=node, method=method: change(node, method), method)
    away.run()
    for node in four.nodes + four.caches:
        eventually(lambda node=node: asked(Api(node), reader).status == 200, node.name)
    everywhere(four, reader, {"news": "deny"})

    Api(first).suppress(reader, topic="offers")
    eventually(lambda: change(first, "DELETE", "offers"), "the deletion")
    backup = backed_up(four, tmp_path / "backups")
    for node in four.nodes + four.caches:
        node.kill()
    shutil.rmtree(first.data)
    restored(four, first, backup, tmp_path / "keys")
    alive(first)
    assert Api(first).decision(reader) == "deny"
    # Until its first lease, the node cannot be sure that the topic is still deleted.
    eventually(lambda: asked(Api(first), reader, "offers").status == 404, "the deleted topic")
    assert eventually(lambda: change(first, "POST", "offers"), "the restoration")["restored"]
    assert Api(first).decision(reader, topic="offers") == "deny"


def test_a_deletion_before_format_5_stays_final(tmp_path):
    with upgraded("unfinalized/format4", tmp_path) as (old, _, told):
        run(old, "topic", "rm", "offers", "--stream", "marketing")
        done = run(old, "topic", "add", "offers", "--stream", "marketing", code=64)
        assert "permanently" in done.stderr
        run(old, "settings", "apply", "-", "--prune", "--yes", code=78,
            stdin=told["settings_before_deletion"])
