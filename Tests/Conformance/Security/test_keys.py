"""Keys that change: what a retired one is still good for, and nodes that were off meanwhile."""

import base64
import shutil
import struct

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from api import Api, one_click
from backups import ROOT_KEY
from cluster import DEADLINE, address, call, eventually, quell, replaced
from dark import admin, alive
from joining import joiner
from member import Ended, Member, derived, field
from planted import linked
from pretender import Pretender, reply
from rekeying import sending, states, verb


def stream(cluster, name, admin_key, final=False, generation=999, is_wrong=False):
    """The register of a stream, as Docs/internals/formats.md has it, signed by some admin key."""
    secret = base64.urlsafe_b64decode(admin_key[3:] + "=")
    key = Ed25519PrivateKey.from_private_bytes(derived(secret, b"", b"quell-admin-ed25519-1"))
    tenant = int(verb(cluster.node, "tenant", "list").split("\t")[1].split()[0], 16)
    number = int(streams(cluster.node).get(name, {"id": "7"})["id"], 16)
    value = struct.pack(">QI", tenant, number) + field(name.encode()) + b"\1"
    signed = field(f"stream/{tenant:016x}/{number:08x}".encode())
    signed += struct.pack(">QBI", generation, final, len(value)) + value
    signed += field(key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw))
    return signed + field(key.sign(b"quell-register-1\0" + signed + b"!" * is_wrong))


def streams(node):
    """The streams of the tenant at one node, by name."""
    answer = call(node.admin, "GET", "/v1/streams?tenant=demo",
                  headers={"Authorization": f"Bearer {node.cluster.admin_key}"})
    return {one["name"]: one for one in answer.json()["streams"]} if answer.status == 200 else {}


def member(cluster, line=0):
    """A peer with one of the keys in the cluster's file."""
    return Member(bytes.fromhex((cluster.dir / "keys/cluster.key").read_text().split()[line]))


def offer(node, *registers):
    """A peer gives a node these registers, as writes of its own."""
    peer = member(node.cluster).link(node.entry["peer"])
    changes = [struct.pack(">BBQQQQB", 1, 3, peer.node, peer.epoch, at, 1 << 56, 0) + register
               for at, register in enumerate(registers, 1)]
    peer.say(struct.pack(">BBI", 1, 1, len(changes))
             + b"".join(struct.pack(">I", len(change)) + change for change in changes))
    peer.close()


def refused(node):
    """Settings of peers that this node has not believed."""
    return node.metric("quell_register_refused_total")


def replace_admin(cluster):
    """Retires the first admin key with a second one; returns the text of the first."""
    node, old = cluster.node, cluster.admin_key
    first = next(iter(states(node, "admin-key")))
    cluster.admin_key = verb(node, "admin-key", "add", "grace", *ROOT_KEY)
    verb(node, "admin-key", "rm", first, *ROOT_KEY)
    return old


def signed_by_sign_up_key(text: str, name: str, value: bytes) -> bytes:
    """A setting as a sign-up key would sign it."""
    secret = base64.urlsafe_b64decode(text[3:] + "=")
    key = Ed25519PrivateKey.from_private_bytes(derived(secret, b"", b"quell-deploy-ed25519-1"))
    signed = field(name.encode()) + struct.pack(">QBI", 999, False, len(value)) + value
    signed += field(key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw))
    return signed + field(key.sign(b"quell-register-1\0" + signed))


def test_a_peer_cannot_widen_a_sign_up_key(fresh) -> None:
    """Of three settings that a peer offers, only the one that the route permits takes effect."""
    node = fresh().node
    key = verb(node, "key", "add", "onboarding", "--scopes", "signup")
    verb(node, "tenant", "add", "acme", "--starter", key=key)
    ids = dict(line.split("\t") for line in verb(node, "tenant", "list").splitlines())
    before = verb(node, "stream", "list", "--tenant", "acme")
    branding = [
        signed_by_sign_up_key(
            key, f"pages/{ids[name]}", bytes.fromhex(ids[name]) + field(b'{"name":"Offered"}'))
        for name in ("demo", "acme")]
    # Under another ID, the stream would hide the real one and its opt-outs.
    twin = signed_by_sign_up_key(key, f"stream/{ids['acme']}/ffffffff", bytes.fromhex(
        ids["acme"] + "ffffffff") + field(b"marketing") + b"\1")
    offer(node, twin, *branding)
    eventually(lambda: "Offered" in verb(node, "pages", "--tenant", "acme"), "its own branding")
    eventually(lambda: refused(node) == 1, "the other branding is reported")
    assert verb(node, "pages", "--tenant", "demo") == "{}"
    assert verb(node, "stream", "list", "--tenant", "acme") == before


def test_a_wrong_signature_and_a_retired_one(fresh):
    """Offered by a peer to each node: refused there, while the same by a good key is believed."""
    three = fresh(nodes=3, caches=1)
    old = replace_admin(three)
    eventually(lambda: "signing: admin grace; retired: admin first" in verb(three.node, "trail"),
               "the trail names who was retired")
    wrong = stream(three, "marketing", three.admin_key, final=True, is_wrong=True)
    retired = stream(three, "marketing", old, final=True)
    for node in three.nodes:
        eventually(lambda node=node: streams(node), "the new key counts")
        eventually(lambda node=node: "first\tretired" in states(node, "admin-key").values(),
                   "the old key is retired")
        assert refused(node) == 0, "what the old key signed in its time is no forgery"
        offer(node, wrong, retired)
        eventually(lambda node=node: refused(node) == 2, f"{node.name} refuses both")
    assert all("a key that was retired" in node.log.read_text() for node in three.nodes)
    offer(three.node, stream(three, "later", three.admin_key))
    for node in three.nodes + three.caches:
        eventually(lambda node=node: "later" in streams(node), "a good one is believed")
        assert not streams(node)["marketing"]["deleted"]
        assert Api(node).decision(address()) == "allow"


def test_the_node_that_hears_the_thief_first(fresh):
    """It believes until it hears of the retirement; then all are equal, also after a start."""
    three = fresh(nodes=3)
    *others, late = three.nodes
    wanted = streams(late)
    stolen = [stream(three, "marketing", three.admin_key, final=True),
              stream(three, "spam", three.admin_key)]
    late.stop()
    replace_admin(three)
    verb(three.node, "stream", "add", "offers", "--tenant", "demo")
    wanted["offers"] = streams(three.node)["offers"]
    for node in others:
        node.stop()
    alive(late)
    offer(late, *stolen)
    eventually(lambda: Api(late).send(
        "GET", "/v1/check?stream=spam&address=a%40example.org").status == 200, "it believes")
    for node in others:
        node.run(wait=False)
    late.wait_ready()
    eventually(lambda: streams(late) == wanted, "the thief's settings go, and what stood is back")
    late.stop()
    late.run()
    fourth = joiner(three, "n4", "z4", late.entry["peer"])
    for node in (*three.nodes, fourth):
        node.wait_ready()
        assert streams(node) == wanted, node.name


def test_two_recovery_keys_at_once_are_told(fresh):
    """The log names a second successor, and `list` a node that goes by it; not one that lags."""
    one = fresh()
    node, secret = one.node, base64.urlsafe_b64decode(one.admin_key[3:] + "=")
    key = Ed25519PrivateKey.from_private_bytes(derived(secret, b"", b"quell-admin-ed25519-1"))
    founder = key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
    value = field(founder) + field(bytes(range(64)))
    signed = field(b"recovery/" + founder.hex().encode())
    signed += struct.pack(">QBI", 1, False, len(value)) + value + field(founder)
    offer(node, signed + field(key.sign(b"quell-register-1\0" + signed)))
    eventually(lambda: "nodes use different recovery keys" in node.log.read_text(), "it is told")
    for rows, code in (([], 0), ([{"id": "ab" * 8, "state": "used"}], 1)):
        with Pretender(lambda _, rows=rows: reply({"recovery_keys": rows})) as other:
            env = admin(node, one.admin_key)
            env["QUELL_ADMIN_URL"] += f",{other.url}"
            done = quell("recovery-key", "list", env=env)
        assert done.returncode == code, done
        assert ("encrypts backups for abab" in done.stderr) == bool(code), done


def test_more_settings_than_one_write_takes(fresh):
    """They are signed again in parts, and the key is retired behind the last."""
    one = fresh()
    head = {"Authorization": f"Bearer {one.admin_key}", "Content-Type": "application/json"}
    for n in range(260):
        body = f'{{"tenant":"demo","name":"s{n}"}}'
        assert call(one.node.admin, "POST", "/v1/streams", body, head).status == 200
    before = streams(one.node)
    verb(one.node, "status", key=replace_admin(one), code=77)
    assert streams(one.node) == before


def test_voters_outlive_the_key_that_named_them(fresh):
    """A second admin goes on with copied disks, in an era, and is retired; voters still change."""
    three = fresh(nodes=3)
    replace_admin(three)
    for node in three.nodes:
        node.stop()
        shutil.move(node.data, node.data.with_suffix(".old"))
        shutil.copytree(node.data.with_suffix(".old"), node.data)
    for node in three.nodes:
        alive(node)
    hands = admin(three.node, three.admin_key)
    eventually(lambda: quell("recover", "accept", env=hands).returncode == 0, "accepted", every=0.2)
    for node in three.nodes:
        node.wait_ready()
    grace = next(id for id, name in states(three.node, "admin-key").items() if name == "grace")
    three.admin_key = verb(three.node, "admin-key", "add", "ada", *ROOT_KEY)
    verb(three.node, "admin-key", "rm", grace, *ROOT_KEY)
    fourth = joiner(three, "n4", "z3", three.node.entry["peer"])
    linked(*three.nodes, fourth)
    verb(three.node, "voters", "replace", "n3", "--by", "n4")
    eventually(lambda: fourth.role() == "voter", "n4 votes")
    three.node.stop()
    three.node.run()
    assert refused(fourth) == 0 and "not trusted" not in three.node.log.read_text()


def own_files(cluster, tmp_path):
    """Gives each node a cluster.key of its own, as on machines of their own."""
    files = {}
    for node in cluster.nodes + cluster.caches:
        files[node.name] = shutil.copy(cluster.dir / "keys/cluster.key", tmp_path / node.name)
        node.stop()
        node.command = replaced(node.command, "--cluster-key", files[node.name])
        node.run()
    linked(*cluster.nodes)
    return files


def test_a_full_key_file_loses_no_key(tmp_path):
    """Its first line may be the key in use."""
    file, text = tmp_path / "cluster.key", "".join(f"{n:064x}\n" for n in range(1, 15))
    file.write_text(text)
    file.chmod(0o600)
    assert quell("cluster-key", "add", file).returncode == 0
    done = quell("cluster-key", "add", file)
    assert done.returncode == 78 and "already has 15 keys" in done.stderr, done
    assert file.read_text().startswith(text) and len(file.read_text().split()) == 15


@pytest.mark.slow
def test_the_cluster_key_changes(fresh, tmp_path):
    """With a cache node, a voter that is off, a peer that has only the old key, and a joiner."""
    three = fresh(nodes=3, caches=1)
    files, shared = own_files(three, tmp_path), three.dir / "keys/cluster.key"
    (first, second, off), (cache,) = three.nodes, three.caches
    (old,) = states(first, "cluster-key")
    new = verb(first, "cluster-key", "add", shared)
    assert "no such key" in verb(first, "cluster-key", "use", new, code=64)
    shutil.copy(shared, files[first.name])
    assert "No majority" in verb(first, "cluster-key", "use", new, code=64)
    off.stop()
    eventually(lambda: Api(cache).decision(address()) == "allow", "the cache node has holders")
    with sending(three, [first, second, cache]):
        shutil.copy(shared, files[second.name])
        verb(first, "cluster-key", "use", new)
        lacking = verb(first, "cluster-key", "rm", old, code=64)
        assert off.name in lacking and cache.name in lacking, lacking
        shutil.copy(shared, files[cache.name])
        eventually(lambda: cache.name not in states(first, "cluster-key")[new], "it shows the key")
        thief = member(three).link(second.entry["peer"])
        assert off.name in verb(first, "cluster-key", "rm", old, "--leaked")
        with pytest.raises(Ended):
            for _ in range(10_000):
                thief.say(struct.pack(">BBQ", 1, 3, 0))
        for node in (first, second):
            with pytest.raises(Ended):
                member(three).link(node.entry["peer"])
    reader = address()
    Api(first).suppress(reader)
    alive(off)
    assert Api(off).decision(reader) == "unknown", "with the old key alone it is cut off"
    shutil.copy(shared, files[off.name])
    eventually(lambda: Api(off).decision(reader) == "deny", "with the file it links again")
    eventually(lambda: states(off, "cluster-key")[old] == "retired", "and learns")

    lines = shared.read_text().split()
    off.stop()
    files[off.name].write_text(lines[0])
    assert off.run(wait=False).wait(timeout=DEADLINE) == 78 and "was retired" in off.log_end()
    files[off.name].write_text(lines[1])
    off.run()
    only = [("--cluster-key", files[off.name])]
    assert Api(joiner(three, "n4", "z4", off.entry["peer"], flags=only)).decision(reader) == "deny"


def test_a_restore_after_all_keys_changed(fresh, tmp_path):
    """Retired keys stay so, and a link opens whose key and secret came after all but the backup."""
    one = fresh()
    node, reader = one.node, address()
    old = replace_admin(one)
    grace = one.admin_key
    verb(node, "cluster-key", "use", verb(node, "cluster-key", "add", "keys/cluster.key"))
    verb(node, "link-secret", "add")
    assert "in use" in verb(node, "link-secret", "rm", "0" * 16, code=64), "no backup has the next"
    verb(node, "backup", "--to", tmp_path / "quell.qbk")
    verb(node, "link-secret", "rm", "0" * 16)
    link = Api(node).token(reader)
    node.stop()
    shutil.rmtree(node.data)
    done = quell("restore", tmp_path / "quell.qbk", "--data", node.data, "--keys", tmp_path / "new",
                 *ROOT_KEY, "--zone", "z1", cwd=one.dir)
    assert done.returncode == 0, done
    node.command = replaced(node.command, "--cluster-key", tmp_path / "new/cluster.key")
    one.admin_key = (tmp_path / "new/admin.key").read_text().strip()
    alive(node)
    assert one_click(node, link).status == 200 and Api(node).decision(reader) == "deny"
    hands = admin(node, one.admin_key)
    eventually(lambda: quell("recover", "accept", env=hands).returncode == 0, "accepted", every=0.2)
    second = joiner(one, "n2", "z2", node.entry["peer"])
    for each in (node, second):
        verb(each, "stream", "add", f"of-{each.name}", "--tenant", "demo", key=grace)
        verb(each, "status", key=old, code=77)
        assert refused(each) == 0
    assert verb(second, "admin-key", "add", "ada", *ROOT_KEY).startswith("qa_")


def test_a_cluster_can_have_64_link_secrets(fresh):
    """The cluster's own secret is the first."""
    cluster = fresh()
    headers = {"Authorization": f"Bearer {cluster.admin_key}"}
    answers = [call(cluster.node.admin, "POST", "/v1/link-secrets", None, headers)
               for _ in range(64)]
    assert [answer.status for answer in answers] == [200] * 63 + [409]
    assert "64 link secrets" in answers[-1].text
