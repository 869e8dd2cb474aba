"""Lookup tables: in `fn test`, on voters, a replica and a cache node, and on a damaged disk."""

import json
import shutil

import pytest

from api import Api
from cluster import Cluster, call, eventually, quell
from fn import CACHE, admin, fn, has_noted, manual_example, runs
from joining import joiner
from planted import repair_at
from rules import new_tenant
from scripts import deploy, example, needs_engine, project, run

pytestmark = needs_engine
PIECE = 393_216
PAGE = """
    import { html } from "quell";
    const notes = new LookupTable("notes");
    export default { fetch: (request, env, ctx) => new Response(html`${notes.get(ctx.path)}`) };
    """
NOTES = "tables: [{name: notes, file: notes.csv, keys: text, value: note}]"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Three voters and a cache node."""
    folder = tmp_path_factory.mktemp("tables") / "dev"
    with Cluster(folder, "--worker-threads", "1", "--repair-interval", "0", nodes=3,
                 caches=1) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def large(tmp_path_factory):
    """The example as a .qfn file that needs two pieces."""
    folder = example(tmp_path_factory.mktemp("large"), "block-list")
    rows = "".join(f"Reader{number}@Example.net\r\n" for number in range(42_000))
    (folder / "lists" / "addresses.csv").write_text(rows, encoding="utf-8-sig")
    run("build", folder)
    built = folder / ".build" / "block-list.qfn"
    listed = built.read_bytes().lower().replace(b"trap@example.net", b"", 1)  # A fixture has it.
    assert built.stat().st_size > PIECE and b"example.net" not in listed
    return built


def notes(parent, rows):
    folder = project(parent, "notes", PAGE, NOTES)
    (folder / "notes.csv").write_text(rows)
    return folder


def decides(node, expected, key=None):
    def has_decided():
        results = Api(node, key).check_many(list(expected))
        return [result["decision"] for result in results] == list(expected.values())
    eventually(has_decided, f"{node.name} decides {expected}")


def test_a_block_list_is_distributed_rolled_back_and_repaired(site, large, tmp_path):
    """For a second tenant too. A damaged file changes no answer."""
    listed = {"reader0@example.net": "deny", "READER41999@example.net": "deny",
              "reader42000@example.net": "allow", "trap@example.net": "allow",
              "ada@spamtrap.example": "deny"}
    digest = deploy(site, large)["digest"]
    _, key = new_tenant(site)
    deploy(site, example(tmp_path, "block-list"), "--no-compare")
    decides(site.caches[0], {"reader0@example.net": "allow", "trap@example.net": "deny"})
    run("rollback", "block-list", "--cluster", site.file)
    replica = joiner(site, "r1", "z9", site.node.entry["peer"])
    for node in [*site.nodes, *site.caches, replica]:
        runs(node, "block-list", digest)
        decides(node, listed, key)
    replica.stop()

    victim = site.nodes[2]
    file = victim.data / "functions" / f"{digest}.qfn"
    whole = file.read_bytes()

    def damage():
        with open(file, "r+b") as opened:
            opened.seek(len(whole) // 2)
            opened.write(b"\xff" * (len(whole) - len(whole) // 2))

    damage()
    decides(victim, listed)
    repair_at(site, victim, "--deep")
    eventually(lambda: file.read_bytes() == whole, "the file is written again")

    has_noted(victim, digest)
    victim.stop()
    damage()
    orphan = shutil.copy(file, file.with_name("0" * 64 + ".qfn"))
    victim.run(wait=False)
    blocked = [f"reader{number}@example.net" for number in range(50)]

    def is_repaired():
        try:
            answer = Api(victim).send("POST", "/v1/check", {
                "stream": "marketing", "topic": "news", "addresses": [*blocked, "a@example.com"]})
        except OSError:
            return False
        decisions = [result["decision"] for result in answer.json().get("results", [])]
        assert "allow" not in decisions[:-1]
        return decisions[-1:] == ["allow"]

    eventually(is_repaired, "the table is fetched again", every=0.01)
    assert file.read_bytes() == whole and not orphan.exists()


def test_a_table_that_was_not_signed_is_refused(site, large):
    """Pieces must follow each other, and a part of a file is not a version."""
    done = json.loads(run("publish", large, "--json", "--cluster", site.file))
    whole = (site.node.data / "functions" / f"{done['digest']}.qfn").read_bytes()

    def post(query, body):
        return admin(site, site.node, "POST", f"/v1/functions{query}", body,
                     "application/octet-stream")

    rest = f"?offset={PIECE}&digest={done['digest']}"
    assert post("", whole[:PIECE]).status == 400
    assert post(rest, whole[PIECE:]).status == 409
    assert post("?offset=0", whole[:PIECE]).json()["missing"] == len(whole) - PIECE
    changed = post(rest, whole[PIECE:-1] + bytes([whole[-1] ^ 1]))
    assert changed.status != 200 and "not the one that was signed" in changed.text
    assert (site.node.data / "functions" / f"{done['digest']}.qfn").read_bytes() == whole


@pytest.mark.slow
def test_a_tenant_takes_half_of_the_uploads(site, tmp_path):
    rows = "".join(f"reader{number}@example.net\n" for number in range(42_000))
    folder = example(tmp_path, "block-list")
    first, second = new_tenant(site)[0], new_tenant(site)[0]

    def begin(tenant, number):
        (folder / "lists" / "addresses.csv").write_text(f"{rows}other{number}@example.net\n")
        done = json.loads(run("publish", folder, "--tenant", tenant, "--json", "--cluster",
                              site.file))
        return (site.node.data / "functions" / f"{done['digest']}.qfn").read_bytes()[:PIECE]

    pieces = [begin(tenant, number) for number, tenant in enumerate([first] * 5 + [second])]
    statuses = [admin(site, site.node, "POST", "/v1/functions?offset=0", piece,
                      "application/octet-stream").status for piece in pieces]
    assert statuses == [200] * 4 + [503, 200]


def test_values_stay_text(site, tmp_path):
    deploy(site, notes(tmp_path, 'code;note\nA1;"<b>Tom & Zoë</b>; ""hi"""\n'))
    assert call(site.node.http, "GET", "/f/notes/A1").text == (
        "&lt;b&gt;Tom &amp; Zoë&lt;/b&gt;; &quot;hi&quot;")
    assert call(site.node.http, "GET", "/f/notes/a1").text == ""


def test_mistakes_are_named_before_a_deploy(tmp_path):
    folder = notes(tmp_path, "code,note\nA1,x\n\nA1,y\n")
    assert "notes.csv:4: line 2 has the same key" in run("test", folder, code=78)
    blocks = example(tmp_path, "block-list")
    for download in ("404: Not Found", '{"error":"forbidden"}', "# nothing today\n"):
        (blocks / "lists" / "domains.txt").write_text(download)
        assert "domains.txt" in run("test", blocks, code=78)
    with open(folder / "notes.csv", "wb") as file:
        file.truncate(65 << 20)
    assert "exceeds 64 MiB" in run("test", folder, code=78)
    folder = notes(tmp_path, "code,note\nA1,x\n")
    (folder / "src" / "index.test.js").write_text("""
        import { assert, test } from "quell:test";
        test("tables", () => {
          assert.equal(new LookupTable("notes").get("A1"), "x");
          assert.throws(() => new LookupTable("other"), /no table named "other"/);
          assert.throws(() => new LookupTable("notes").has(undefined), TypeError);
        });""")
    assert "tables" in run("test", folder)


def test_the_manuals_rule_in_swift(site, tmp_path):
    """A full batch fits into the rule's one page of memory."""
    fn(site, "deploy", str(manual_example("tiers", tmp_path)))
    expected = {"Trap@example.com": "deny", "ada@müller.example": "deny",
                "ada@partner.example": "allow"}
    expected |= {f"reader{number}@partner.example": "allow" for number in range(600)}
    for node in (site.node, *site.caches):
        decides(node, expected)
    fn(site, "rm", "tiers")


def test_a_published_list_deploys_unedited(cluster, api, tmp_path):
    """The example covers subdomains, and reports what its tables leave out."""
    folder = example(tmp_path, "block-list")
    domains = ["example.com", "xn--ls8h.example", *(f"burner{n}.example" for n in range(98))]
    (folder / "lists" / "domains.txt").write_text("\n".join(domains))
    (folder / "lists" / "addresses.csv").write_text(
        "@corp.example\nEmail,Personal email\ncy@example.net,cy@home.example\n")
    done = quell("fn", "deploy", folder, "--cluster", cluster.file, env=CACHE)
    assert done.returncode == 0, done
    for warning in ("domains.txt:2: warning: skipped 1 of 100 keys", "column 2 are not in",
                    "addresses.csv:1: warning: skipped as a title"):
        assert done.stderr.count(warning) == 1, done
    decides(api.node, {"a@burner7.example": "deny", "a@mx.r9.burner7.example": "deny",
                       "a@afterburner7.example": "allow", "cy@example.net": "deny"})
    for rows in (domains[:-1], ["*.example.org", *domains[2:] * 2],
                 [".example.org", *domains[2:] * 2]):
        (folder / "lists" / "domains.txt").write_text("\n".join(rows))
        assert "the key is not a domain" in run("test", folder, code=78)
