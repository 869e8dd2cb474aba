"""The Node client, installed from its package.

test_workers.py and test_client_campaigns.py also run it against broken, frozen and killed nodes.
"""

import json
import shutil
import tarfile
from pathlib import Path
from typing import Callable

import pytest

from api import Api
from certificates import Authority
from cluster import ROOT, Cluster, Node, address
from configured import Configured
from node_package import NODE_TYPES, Project, documented, execute, installed, needs_node
from pretender import SILENCE, Asked, Last, Pretender, reply, results
from sending import CountingProxy

pytestmark = [pytest.mark.integration, needs_node]


@pytest.fixture
def project(tmp_path: Path, node: Node, api: Api) -> Project:
    """A project that uses the shared node."""
    return Project(tmp_path, [f"http://{node.http}"], api.key)


def problem(status: str, detail: str) -> bytes:
    """An error response as a node sends it."""
    return reply({"detail": detail}, status)


def test_import_and_require_give_the_same_classes(project: Project) -> None:
    """And installing the package installs nothing else."""
    assert project.evaluate("""
        const required = (await import("node:module")).createRequire(import.meta.url);
        return required("quell-client").Quell === Quell;""") is True
    names = {one.name for one in installed().iterdir() if not one.name.startswith(".")}
    assert names == {"quell-client", "nodemailer"}


@pytest.mark.slow
def test_install_from_a_git_url(tmp_path: Path) -> None:
    """npm builds the package with TypeScript and Node's types, from a registry on loopback."""
    outer, inner = (json.loads((folder / "package.json").read_text())
                    for folder in (ROOT, ROOT / "Clients" / "Node"))
    assert {key for key in outer | inner if outer.get(key) != inner.get(key)} == {
        "//", "scripts", "type"}
    clone, project = tmp_path / "quell", tmp_path / "project"
    shutil.copytree(ROOT / "Clients" / "Node", clone / "Clients" / "Node")
    for name in ("package.json", ".gitignore"):
        shutil.copy(ROOT / name, clone)
    for words in (["init"], ["add", "."], ["commit", "-m", "Add the client"]):
        execute(clone, "git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words)
    compiler = Path(shutil.which("tsc")).resolve().parents[1]
    packages = {
        "typescript": (compiler, ["package.json", "bin", "lib/*tsc.js", "lib/lib*.d.ts"]),
        "@types%2fnode": (NODE_TYPES / "@types" / "node", ["*"])}
    for name, (folder, patterns) in packages.items():
        with tarfile.open(tmp_path / f"{name}.tgz", "w", dereference=True) as archive:
            for file in (one for pattern in patterns for one in folder.glob(pattern)):
                archive.add(file, "package" / file.relative_to(folder))

    def serve(asked: Asked) -> bytes:
        name = asked.path[1:]
        if name not in packages:
            return reply((tmp_path / name).read_bytes())
        manifest = json.loads((packages[name][0] / "package.json").read_text())
        release = manifest | {"dependencies": {}, "dist": {"tarball": f"{registry.url}/{name}.tgz"}}
        return reply({"name": manifest["name"], "versions": {manifest["version"]: release}})
    project.mkdir()
    (project / "package.json").write_text("{}")
    with Pretender(serve) as registry:
        execute(project, "npm", "install", f"git+file://{clone}", HOME=str(tmp_path),
                npm_config_registry=registry.url, npm_config_audit="false",
                npm_config_update_notifier="false")
    assert [one.name for one in (project / "node_modules").glob("[!.]*")] == ["quell-client"]
    assert execute(project, "node", "--input-type=module", "-e", """
        import { FakeQuell } from "quell-client";
        const { toSend } = await new FakeQuell().check(["ann@example.com"], { stream: "*" });
        console.log(toSend.length);""") == "1\n"


@pytest.mark.slow
def test_the_types_need_no_other_package(project: Project) -> None:
    """They compile in both kinds of module, and refuse the mistakes that they are meant to."""
    program = """
        import { Quell, useQuell } from "quell-client";
        declare const transporter: { sendMail(mail: { to: string }): Promise<unknown> };
        export async function use(quell: Quell): Promise<unknown> {
          const answers = await quell.prepare([{ address: "a@x.org", id: 1 }], { stream: "s" });
          const fields: [number, string] = [answers.toSend[0].recipient.id, answers.toSend[0].url];
          // @ts-expect-error: a suppressed recipient has no link
          answers.toDrop[0].url;
          // @ts-expect-error: only lists are checked
          await quell.check("a@x.org", { stream: "s" });
          const sent = await useQuell(transporter, quell).sendMail({ to: "", quell: { tag: "t" } });
          return [fields, sent.recipients[0].status];
        }"""
    for name in ("use.mts", "use.cts"):
        (project.folder / name).write_text(program)
    assert execute(
        project.folder, "tsc", "--strict", "--noEmit", "--skipDefaultLibCheck", "--module",
        "node16", "--target", "es2022", "--typeRoots", "none", "use.mts", "use.cts") == ""


def test_the_documented_prepare(project: Project, api: Api) -> None:
    """One invalid address does not fail the others."""
    allowed, stopped = address(), address()
    api.suppress(stopped)
    lines = project.run("prepare.mjs", documented(2), stopped, f"Ann <{allowed}>", "nobody")
    sent, *dropped = [line.split() for line in lines.splitlines()]
    assert sent[:2] == ["send", allowed] and "/u/" in sent[2]
    assert dropped == [["drop", stopped, "unsubscribe"], ["drop", "nobody", "invalid"]]


def test_display_names(project: Project, api: Api) -> None:
    """A name is removed. Text with a second address is never reduced to the allowed one."""
    ann, bob = address(), address()
    api.suppress(bob)
    forms = ["Ann Lee <{}>", '"Lee, Ann <x>" <{}>', "Lee, Ann <{}>", " <{}>\r\n", "{} (Ann)",
             "Änn 李 <{}>", "{0} <{0}>", '"ann@home.example" <{}>']
    invalid = [f"{bob}, Ann <{ann}>", f"Bob <{bob}>, Ann <{ann}>", f"{bob} <{ann}>",
               f'"{bob}", <{ann}>', f"Ann <{ann}>, {bob}", f"{ann}, {bob}", f"{ann}\r\nBcc: {bob}",
               "", "\ud800@example.com", "a\0@example.com", "a" * 5_000_000 + "@example.com"]
    asked = [form.format(who) for who in (ann, bob) for form in forms]
    asked += [*invalid, {"address": ann}]
    allowed, denied = project.evaluate("""
        const { toSend, toDrop } = await client().check(given.asked, NEWS);
        return [toSend.map((one) => one.address), toDrop.map((one) => one.reason)];""", asked=asked)
    assert allowed == [ann] * (len(forms) + 1)
    assert denied == ["unsubscribe"] * len(forms) + ["invalid"] * len(invalid)


def test_nothing_can_be_mistaken_for_true(project: Project) -> None:
    """The usual mistakes throw, also without `await`, and an old or copied allow allows nothing."""
    errors, states = project.evaluate("""
        const quell = client(), answers = await quell.check([given.who], NEWS);
        const [one] = answers.toSend;
        const errors = await Promise.all([
          () => { if (quell.check(given.who, NEWS)) return; },
          () => [given.who].filter((who) => quell.prepare(who, NEWS)),
          () => { const [first] = answers; },
          () => one != "deny",
          () => quell.check([given.who], { stream: "marketing", topics: "news" }),
          () => quell.prepare([given.who], { ...NEWS, refs: ["a@b"] }),
        ].map(failure));
        const states = [one.maySend, JSON.parse(JSON.stringify(one)).maySend ?? false];
        const now = Date.now();
        Date.now = () => now + 61_000; // The machine has slept.
        return [errors.map((error) => error.name), [...states, one.maySend, one.askAgain]];
        """, who=address())
    assert errors == ["TypeError"] * 6 and states == [True, False, False, True]


def test_concurrent_calls_are_joined(project: Project, node: Node, api: Api) -> None:
    """5,000 checks are one request, and each gets its own answer. Other questions share a pool."""
    people = [address() for _ in range(5_000)]
    api.suppress(people[4_321])
    with CountingProxy(node) as proxy, Pretender(lambda asked: reply(results(asked))) as other:
        denied = project.evaluate("""
            const [quell, other] = given.urls.map((nodes) => client({ nodes }));
            await Promise.all(given.people.slice(0, 200).map(
              (who) => other.check([who], { ...NEWS, message: who })));
            const all = await Promise.all(given.people.map((who) => quell.check([who], NEWS)));
            return all.flatMap((answers, index) => answers.toSend.length ? [] : index);
            """, people=people, urls=[proxy.url, other.url])
    assert denied == [4_321] and proxy.paths == ["/v1/check"]
    assert len(other.asked) == 200 and len(other.talks) <= 32


def test_a_refusal_is_an_error_and_an_outage_is_not(project: Project, node: Node) -> None:
    """One node that does not know a topic yet, or a proxy's 404, is no refusal."""
    answers = [lambda _: problem("404 Not Found", "Unknown topic"), lambda _: SILENCE,
               lambda _: problem("503 Busy", "Joining"), lambda _: reply(b"<html>", "404 No"),
               lambda asked: reply(results(asked, url="u", headers={"List-Unsubscribe": "a\nb"}))]
    with (Pretender(answers[0]) as lagging, Pretender(answers[1]) as silent,
          Pretender(answers[2]) as joining, Pretender(answers[3]) as proxy,
          Pretender(answers[4]) as odd):
        errors, counts = project.evaluate("""
            const ask = (options, topic = "news") =>
              client(options).prepare([given.who], { ...NEWS, topic });
            const errors =
              await Promise.all([() => ask({}, "nwes"), () => ask({ key: "k" })].map(failure));
            const all = await Promise.all([
              ...given.lists.map((nodes) => ask({ nodes })),
              ask({ nodes: given.silent, deadlineMs: 50 })]);
            return [errors, all.map((one) => [one.toSend.length, one.toRetry.length])];
            """, who=address(), silent=silent.url, lists=[
                [lagging.url, node.http], [lagging.url, joining.url], [proxy.url], [odd.url]])
    assert [(one["name"], one["status"], one["mayRetry"]) for one in errors] == [
        ("QuellError", 404, False), ("QuellError", 401, False)]
    assert "Unknown topic" in errors[0]["text"]
    assert counts == [[1, 0]] + [[0, 1]] * 4


def test_suppress_and_preferences(project: Project, node: Node, api: Api) -> None:
    """A repeated write keeps its key, and a stale form does not undo an opt-out."""
    who = address().replace("@", "+tag@")
    with Pretender(lambda _: None) as broken:
        lost, stored, conflict, topics, link = project.evaluate("""
            const who = `Ann <${given.who}>`;
            const quell = client({ nodes: [given.broken, given.node] });
            const stream = "marketing";
            const on = ({ version }) => quell.setPreferences(
              who, { stream, version, topics: { news: true }, evidence: { method: "form" } });
            const news = ({ topics }) => topics.find(({ name }) => name === "news").stoppedBy;
            const lost = await failure(() => client({ nodes: given.broken }).suppress(who, NEWS));
            const before = await quell.preferences(who, { stream });
            const { idempotencyKey } = lost;
            const stored = await quell.suppress(who, { ...NEWS, idempotencyKey });
            const conflict = await failure(() => on(before));
            const stopped = await quell.preferences(who, { stream });
            const after = await on(stopped);
            const link = await quell.manageLink(who, { stream });
            return [lost, stored, conflict, [before, stopped, after].map(news), link];
            """, who=who, broken=broken.url, node=node.http)
    assert lost["mayRetry"] and broken.asked[0].headers["idempotency-key"] == lost["idempotencyKey"]
    assert stored["durability"] == "quorum" and conflict["status"] == 409
    assert topics == [[], ["unsubscribe"], []] and "/u/m/" in link["url"]
    assert api.decision(who) == "allow"


def test_the_documented_feed(tmp_path: Path, fresh: Callable[[], Cluster]) -> None:
    """It prints each change, and resumes after its cursor. A wrong key is an error."""
    api = Api(fresh().node)
    project, people = Project(tmp_path, [api.node.http], api.key), [address(), address()]
    hashes, refusal = project.evaluate("""
        return [await client().people(given.people),
                await failure(() => client({ key: "k" }).changes().next())];""", people=people)
    assert refusal["status"] == 401
    for who, person in zip(people, hashes):
        api.suppress(who)
        assert project.run("feed.mjs", documented(4)) == f"{person} news true\n"


def events(*blocks: str) -> bytes:
    """A feed that ends after these events."""
    head = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nConnection: close\r\n\r\n"
    return Last((head + "".join(blocks)).encode())


def change(cursor: str) -> str:
    """The event of one change."""
    return f"id: {cursor}\ndata: {json.dumps({'person': 'ab', 'suppressed': True})}\n\n"


def test_the_feed_fails_over_and_ages(project: Project) -> None:
    """It resumes after the last whole event, and a slow reader is not told that it is fresh."""
    def second(_: Asked) -> bytes:
        return events(change("2"), 'event: fresh\nid: 3\ndata: {"staleness_ms":5}\n\n')
    with (Pretender(lambda _: events(change("1"), change("2")[:-9])) as cut,
          Pretender(second) as whole, Pretender(lambda _: problem("503 Busy", "No lease")) as down):
        seen, outage = project.evaluate("""
            const quell = client({ nodes: given.nodes }), seen = [];
            for await (const event of quell.changes({ after: "$" })) {
              seen.push(event);
              if (event.cursor === "2") await sleep(200);
              if (event.type === "fresh") quell.close();
            }
            for await (const event of client({ nodes: given.down }).changes()) return [seen, event];
            """, nodes=[cut.url, whole.url], down=down.url)
    assert [one.asked[0].headers["last-event-id"] for one in (cut, whole)] == ["$", "1"]
    assert [one["cursor"] for one in seen] == ["1", "2", "3"] and seen[2]["stalenessMs"] >= 200
    assert outage["type"] == "disconnected" and "No lease" in outage["reason"]


def test_tls(tmp_path: Path) -> None:
    """A private authority and a client certificate. Without either, nothing is allowed."""
    root = Authority(tmp_path)
    server, own = root.issue("server"), root.issue("client")
    with Configured(tmp_path, root, tls_cert=server.cert, tls_key=server.key) as secure:
        key = secure.add_tenant(scopes="check,changes")
        secure.reload(tls_client_ca=root.file, tls_client_auth=["http"])
        project = Project(tmp_path, [f"https://localhost:{secure.base}"], key)
        said, event = project.evaluate("""
            const [ca, cert, key] = given.files.map((file) => readFileSync(file));
            const ask = (tls) => client({ tls }).check(["a@example.com"], { stream: "marketing" });
            const all = await Promise.all([{ ca, cert, key }, { ca }, { cert, key }].map(ask));
            const said = all.map(({ toSend, toRetry }) => `${toSend[0] ?? toRetry[0]}`);
            const feed = client({ tls: { ca, cert, key } }).changes();
            for await (const event of feed) return [said, event];
            """, files=[str(root.file), str(own.cert), str(own.key)])
    assert said[0] == "send" and said[1].startswith("retry") and event["type"] == "fresh"
    assert said[2].startswith("retry") and "certificate" in said[2]


def test_attributes_and_the_rules_reason(project: Project) -> None:
    """Joined calls keep each recipient's attributes, and a bad one fails only its own call."""
    def deny(asked: Asked) -> bytes:
        return reply(results(asked, decision="deny", rule="acme/law", rule_reason="no_consent"))
    with Pretender(deny) as node:
        found = project.evaluate("""
            const quell = client({ nodes: given.url });
            const ask = (to, more) => quell.check(to, { ...NEWS, preview: true, ...more });
            const [{ toDrop }] = await Promise.all([
              ask(["a@example.com", "b@example.com"], { attributes: [{ country: "DE" }, null] }),
              ask(["c@example.com"], { attributes: { country: "FR", plan: undefined } })]);
            const bad = await failure(() => ask(["d@example.com"], { attributes: { age: 3 } }));
            return [toDrop[0].reason, toDrop[0].rule, toDrop[0].ruleReason, JSON.stringify(bad)];
            """, url=node.url)
    assert found[:3] == ["function", "acme/law", "no_consent"] and "`age`" in found[3]
    [body] = [json.loads(asked.body) for asked in node.asked]
    assert body["attributes"] == [{"country": "DE"}, None, {"country": "FR"}] and body["preview"]
