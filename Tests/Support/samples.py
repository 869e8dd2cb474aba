"""Opens the data directories that released versions wrote."""

import json
import re
import subprocess
from contextlib import contextmanager

import lmdb
import pytest

from api import Api, call
from cluster import BINARY, ROOT, Cluster, eventually, free_block, quell
from once import built_once
from scripts import needs_engine

SAMPLES = ROOT / "Tests" / "Released"
NAMES = sorted(archive.name.removesuffix(".tar.gz") for archive in SAMPLES.glob("*.tar.gz"))
# Each of these continues the sample of an earlier commit.
KILLED = {"0.9.0-format2-killed": "7c32178", "0.9.0-format3-killed": "e8ccb23",
          "0.9.0-format8-killed": "4fac0d12"}
# 2027-01-06: every sample has been written, and none of their pauses has ended.
SAMPLE_DAY = 1_799_193_600
# A sample with JavaScript makes each node compile the engine, for which a node allows 60 seconds.
START_SECONDS = 120
# The code that a sample's nodes compiled at their first start, by admin key and path.
COMPILED = {}


def since(first_format):
    """The names of the samples from this format on. From format 4 on, they contain scripts."""
    formats = {name: int(re.search(r"format(\d+)", name)[1]) for name in NAMES}
    return [pytest.param(name, marks=[needs_engine] if number >= 4 else [])
            for name, number in formats.items() if number >= first_format]


def once_per_format(first_format):
    """As `since`, but a sample whose other files repeat those of another sample is `slow`."""
    repeats = {"0.7.0-format8", *KILLED}
    return [pytest.param(*one.values, marks=[*one.marks, pytest.mark.slow])
            if one.values[0] in repeats else one for one in since(first_format)]


def described(directory, told, flags=()):
    """A cluster.json for unpacked directories: their voters on free ports."""
    base = free_block(3)
    ports = {data.name: base + 10 * at for at, data in enumerate(sorted(directory.glob("n[123]")))}
    nodes = []
    for name, port in ports.items():
        peers = ",".join(f"127.0.0.1:{other + 3}" for other in ports.values() if other != port)
        nodes.append({
            "name": name, "pid": 0, "data": str(directory / name),
            "http": f"127.0.0.1:{port}", "admin": f"127.0.0.1:{port + 1}",
            "resp": f"127.0.0.1:{port + 2}", "peer": f"127.0.0.1:{port + 3}",
            "policy": f"127.0.0.1:{port + 4}", "socketmap": f"127.0.0.1:{port + 5}",
            "command": [
                str(BINARY), "serve", "--name", name, "--zone", "z" + name[1:],
                "--data", str(directory / name), "--base-port", str(port),
                *([] if "--public-url" in flags else ["--public-url", f"http://127.0.0.1:{port}"]),
                *(["--join", peers] if peers else []),
                "--cluster-key", str(directory / "keys" / "cluster.key"),
                "--functions", "wasm", "--worker-threads", "2", *flags]})
    keys = {key: told[key] for key in ("tenant", "api_key", "admin_key")}
    (directory / "cluster.json").write_text(json.dumps({**keys, "nodes": nodes}))
    return base


def unpack(name, directory):
    """Unpacks a sample; returns what its nodes must answer."""
    archive = SAMPLES / f"{name}.tar.gz"
    unpacked = built_once(archive.name, lambda folder: subprocess.run(
        ["tar", "xzf", archive, "-C", folder], check=True))
    subprocess.run(["cp", "-a", *unpacked.iterdir(), directory], check=True)
    return json.loads((SAMPLES / f"{name}.json").read_text())


def in_place(name, directory):
    """As `unpack`, but each data directory passes for the one that its node wrote."""
    told = unpack(name, directory)
    for state in directory.glob("*/state.mdb"):
        forget_birth(state.parent)
    return told


@contextmanager
def running(directory, told, env=None, flags=()):
    """The voters of a sample."""
    cluster = Cluster(directory, base=described(directory, told, flags), nodes=3)
    cluster.read()
    compiled = COMPILED.setdefault(told["admin_key"], {})
    for path, code in compiled.items():
        (directory / path).parent.mkdir(0o700, exist_ok=True)
        (directory / path).write_bytes(code)
    try:
        start(cluster, env)
        compiled.update({file.relative_to(directory): file.read_bytes()
                         for file in directory.glob("n?/functions/*.code")})
        yield cluster
    finally:
        cluster.stop()


@contextmanager
def upgraded(name, directory, *flags):
    """A sample as after an upgrade in place: its ready nodes, its other files, its answers."""
    told = in_place(name, directory)
    with running(directory, told, flags=flags) as cluster:
        for node in cluster.nodes:
            node.wait_ready()
        yield cluster, directory / "extra", told


def start(cluster, env=None):
    """Starts all nodes, which need each other."""
    for node in cluster.nodes:
        node.run(env, wait=False)
        cluster.node_pids.add(node.pid)
    for node in cluster.nodes:
        eventually(lambda node=node: serves(node), f"{node.name} answers:\n{node.log_end()}",
                   seconds=START_SECONDS, every=0.1)


def forget_birth(directory):
    """Makes a copied data directory pass for the one that its node wrote."""
    with lmdb.open(str(directory / "state.mdb"), subdir=False, max_dbs=64) as state:
        with state.begin(write=True, db=state.open_db(b"meta", create=False)) as writing:
            assert writing.delete(b"born")


def serves(node):
    """True once a node answers opt-outs: its settings are read, and it listens."""
    try:
        return call(node.http, "GET", "/readyz?for=unsubscribe").status == 200
    except OSError:
        return False


def denies(node, readers):
    """True once a node that has just started denies all of them; it may never allow one."""
    said = {each["decision"] for each in Api(node).check_many(readers)}
    assert "allow" not in said, node.name
    return said == {"deny"}


def exported(api, told):
    """The export, without fields that its rows have got since."""
    known = {key for mark in told["marks"] for key in json.loads(mark)}
    path = told.get("export", "/v1/export")
    # A copied cluster waits for `quell recover accept`.
    export = api.send("GET", path + ("&" if "?" in path else "?") + "allow_stale=true")
    rows = [json.loads(row) for row in export.text.splitlines()]
    return sorted(
        json.dumps({key: row[key] for key in row if key in known}, separators=(",", ":"))
        for row in rows)


def accept(cluster):
    """`quell recover accept`, once the voters have found each other."""
    eventually(lambda: quell("recover", "accept", "--cluster", cluster.file).returncode == 0,
               "the operator's acceptance", every=0.2)
