"""What the tests of deployed functions share: a folder, a deploy, a look at every node."""

import hashlib
import json
import os
import re
import shutil
import subprocess

from cluster import CACHE, DEADLINE, ROOT, call, eventually, quell
from once import built_once, shared_folder

# What stands before the 32 bytes of an Ed25519 seed (RFC 8410).
PKCS8 = bytes.fromhex("302e020100300506032b657004220420")
KIT = ROOT / "Functions"
# Later than any fixture: what passes every smoke request may fail all the same.
LATER = "nowMillis > 1_735_000_000_000"


def kit():
    """Builds the kit, once for all tests: a run that comes meanwhile waits for it."""
    def build(folder):
        for verb in ("new", "build"):
            done = quell("fn", verb, "kit", cwd=folder, env=CACHE, timeout=3 * DEADLINE)
            assert done.returncode == 0, done
    built_once("kit", build)


def fn(cluster, *arguments, code=0, cwd="/", timeout=DEADLINE):
    """`quell fn ...` against a cluster; its output."""
    if "--shipped" not in arguments:
        kit()
    told = ["--cluster", str(cluster.file)] if cluster else []
    done = quell("fn", *arguments, *told, cwd=str(cwd), timeout=timeout, env=CACHE)
    assert done.returncode == code, (arguments, done.returncode, done.stdout, done.stderr)
    return done.stdout if code == 0 else done.stderr + done.stdout


def deploy(cluster, folder, *flags, code=0):
    """`fn deploy --json`, decoded.

    Sources that an earlier test has deployed are not compiled again: their module goes to the nodes
    in a file, as the folder would, with the version that the manifest says now.
    """
    if code != 0:
        return fn(cluster, "deploy", str(folder), "--json", *flags, code=code)
    manifest = (folder / "function.yaml").read_text()
    version = re.search(r"^version: \S+", manifest, re.M)[0]
    sources = [manifest.replace(version, "")] + [
        (str(path.relative_to(folder)), path.read_bytes()) for path in sorted(folder.rglob("*"))
        if path.is_file() and folder / ".build" not in path.parents
        and path.name != "function.yaml"]
    kept = shared_folder() / f"{sha256(repr(sources).encode())}.artifact"
    if kept.exists():
        parts = unpacked(kept.read_bytes())
        said = re.sub(rb"^version: .*$", version.encode(), parts[0], flags=re.M)
        folder = folder / ".build" / "deployed.qfn"
        folder.parent.mkdir(exist_ok=True)
        folder.write_bytes(artifact(said, *parts[1:])[0])
    done = json.loads(fn(cluster, "deploy", str(folder), "--json", *flags))
    digest = done.get("canary") or done.get("shadow") or done["digest"]
    file = cluster.node.data / "functions" / f"{digest}.qfn"
    plain = file.read_bytes()[:-97] if file.exists() else b""  # without the deployer's signature
    if sha256(plain) == digest:
        partial = kept.with_suffix(f".{os.getpid()}")
        partial.write_bytes(plain)
        partial.replace(kept)
    return done


def deploy_shipped(cluster, name):
    """Deploys the module that the build made of a shipped function, which needs no compiler."""
    done = quell("fn", "deploy", "--shipped", name, "--cluster", cluster.file)
    assert done.returncode == 0, done


def admin(cluster, node, method="GET", path="/v1/functions", body=None, kind="application/json",
          key=None):
    """A call on a node's admin listener."""
    headers = {"Authorization": f"Bearer {key or cluster.admin_key}"}
    if body is not None:
        headers["Content-Type"] = kind
        body = body if isinstance(body, bytes) else json.dumps(body).encode()
    return call(node.admin, method, path, body, headers)


def function(node, name):
    """A node's element of `functions` in /v1/status."""
    return next((one for one in node.status()["functions"] if one["name"] == name), None)


def activation(cluster, name):
    """What the register of a function says, as n1 sees it."""
    rows = admin(cluster, cluster.node).json()["activations"]
    return next(row for row in rows if row["name"] == name)


def get(node, path):
    """A public GET."""
    return call(node.http, "GET", path)


def greets(node, words, path="/f/greet/Ada"):
    """Whether the node answers these words."""
    answer = get(node, path)
    return answer.status == 200 and answer.text == words


def edit(folder, path, old, new):
    """Replaces text in a file of a function."""
    file = folder / path
    text = file.read_text()
    assert old in text, (path, old)
    file.write_text(text.replace(old, new))


def drop_expected(folder, name):
    """Removes a fixture's expected text, after an edit that changes the function's answer."""
    edit(folder, "function.yaml", f"    expect: fixtures/{name}.txt\n", "")
    (folder / "fixtures" / f"{name}.txt").unlink()


def greet(folder, words="Hello"):
    """A folder `greet` as `fn new` writes it, with other words."""
    if not (folder / "greet").exists():
        done = quell("fn", "new", "greet", cwd=str(folder))
        assert done.returncode == 0, done.stderr
    if words != "Hello":
        edit(folder / "greet", "Sources/Greet.swift", '"Hello, "', f'"{words}, "')
        edit(folder / "greet", "fixtures/hello.txt", "Hello,", f"{words},")
        edit(folder / "greet", "fixtures/nobody.txt", "Hello,", f"{words},")
    return folder / "greet"


def shipped(name, folder):
    """A copy of a function of the source tree, to be changed."""
    subprocess.run(["cp", "-r", str(KIT / name), str(folder / name)], check=True)
    return folder / name


def shipped_module(name, folder):
    """Like `shipped`, for a test that changes only the manifest: it needs no compiler."""
    made = shipped(name, folder)
    shutil.copy(ROOT / ".build" / "functions" / f"{name}.wasm", made / "module.wasm")
    edit(made, "function.yaml", "sources: Sources", "wasm: module.wasm")
    return made


def printed(page, folder):
    """Writes the files that a page of Docs/functions prints; returns the function's folder."""
    text = (ROOT / "Docs" / "functions" / page).read_text(encoding="utf-8")
    files = re.findall(r"^`([\w./-]+)`:\n\n```\w*\n(.*?)^```", text, re.M | re.S)
    for path, content in files:
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(content, encoding="utf-8")
    return folder / files[0][0].split("/")[0]


def manual_example(name, folder):
    """Copies a function of Docs/functions/examples into a folder; returns the copy."""
    return shutil.copytree(ROOT / "Docs" / "functions" / "examples" / name, folder / name)


def prebuilt(folder):
    """Builds a folder once, so that later deploys with another manifest need no compiler."""
    source = (folder / "Sources" / "Entry.swift").read_bytes()
    kept = built_once(f"module-{sha256(source)}",
                      lambda place: (place / "module.wasm").write_bytes(built(folder)[1]))
    shutil.copy(kept / "module.wasm", folder)
    with open(folder / "function.yaml", "a", encoding="utf-8") as manifest:
        manifest.write("build: {wasm: module.wasm}\n")
    return folder


def runs(node, name, digest):
    """Waits until a node serves a version."""
    eventually(
        lambda: function(node, name) and function(node, name)["digest"] == digest,
        f"{node.name} runs {name} {digest[:8]}", every=0.05)


def has_noted(node, digest):
    """Waits until a node's disk says that a version serves: later than a deploy's answer."""
    shelf = node.data / "functions" / "shelf.txt"
    eventually(lambda: shelf.exists() and f"{digest}\n" in shelf.read_text(),
               f"{node.name} has noted that {digest[:8]} serves")


def sha256(data):
    """Lower-case digits."""
    return hashlib.sha256(data).hexdigest()


def built(folder):
    """Manifest, wasm and smoke requests of a folder, as they stand in its artifact."""
    fn(None, "build", str(folder))
    data = next((folder / ".build").glob("*.qfn")).read_bytes()
    assert data[-1] == 0, "signatures of an unsigned artifact"
    return unpacked(data[:-1])


def unpacked(data):
    """The parts of an artifact without its signatures."""
    assert data[:4] == b"QFN1"
    length = int.from_bytes(data[4:8], "big")
    manifest, rest = data[8:8 + length], data[8 + length:]
    length = int.from_bytes(rest[:4], "big")
    return manifest, rest[4:4 + length], rest[4 + length:]


def artifact(manifest, wasm, smoke, seed=None, folder=None):
    """The bytes of an artifact, signed where a deployer's seed is given; and its digest."""
    body = b"QFN1" + len(manifest).to_bytes(4, "big") + manifest
    body += len(wasm).to_bytes(4, "big") + wasm + smoke
    digest = hashlib.sha256(body).digest()
    if seed is None:
        return body + b"\0", digest.hex()
    key, said = folder / "key.der", folder / "said"
    key.write_bytes(PKCS8 + bytes.fromhex(seed))
    said.write_bytes(b"quell-function-1\0" + digest)
    command = ["openssl", "pkeyutl", "-sign", "-inkey", key, "-keyform", "DER", "-rawin", "-in",
               said]
    signature = subprocess.run(command, check=True, capture_output=True).stdout
    command = ["openssl", "pkey", "-in", key, "-inform", "DER", "-pubout", "-outform", "DER"]
    public = subprocess.run(command, check=True, capture_output=True).stdout[-32:]
    return body + b"\1" + public + signature, digest.hex()


def seed(cluster):
    """The deployer's key of a development cluster."""
    return (cluster.file.parent / "keys" / "deployer.key").read_text().strip()
