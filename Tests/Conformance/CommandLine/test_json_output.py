"""`--json` of the commands that build their own result, such as backup, report and seal."""

import base64
import datetime
import http.server
import json
import subprocess
import threading

import pytest

from api import Api
from cluster import BINARY, Cluster, address, background, eventually, quell
from statements import public_key, said, verify


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """A node of this file's own, because backups and checkpoints change what a node stores."""
    with Cluster(tmp_path_factory.mktemp("json") / "dev", "--worker-threads", "1") as made:
        yield made


def result(*arguments, code=0, **options):
    """The single line of JSON that a command prints."""
    done = quell(*arguments, "--json", **options)
    assert done.returncode == code and done.stdout.count("\n") == 1, done
    return json.loads(done.stdout)


def suppressed(cluster):
    """A new recipient who has opted out, and their hash."""
    api, reader = Api(cluster.node), address()
    api.suppress(reader)
    path = f"/v1/report?address={reader}"
    eventually(lambda: said(api.ok("GET", path)["statement"])["history"], "it is in the history")
    return reader, api.ok("POST", "/v1/people", {"addresses": [reader]})["people"][0]


def test_backup_and_restore(fresh, tmp_path):
    """A full backup, an increment, their check, a restore, and the removal of both."""
    cluster, folder = fresh(), tmp_path / "backups"
    folder.mkdir()
    backup = ("backup", "--to", folder, "--cluster", cluster.file)
    for _ in range(2):
        suppressed(cluster)
    full = result(*backup)
    assert full == {
        "path": str(next(folder.iterdir())), "whole_until": full["whole_until"], "marks": 2,
        "increment": False, "complete": True, "removed": []}
    age = datetime.datetime.now(datetime.UTC) - datetime.datetime.fromisoformat(full["whole_until"])
    assert abs(age.total_seconds()) < 600
    suppressed(cluster)
    more = result(*backup, "--increment")
    assert (more["increment"], more["marks"]) == (True, 1)

    rows = [{name: made[name] for name in ("path", "whole_until", "marks", "increment")}
            for made in (full, more)]
    assert result("backup", "--check", folder) == {
        "backups": rows, "whole_until": more["whole_until"], "faults": []}
    data, keys = tmp_path / "data", tmp_path / "keys"
    assert result("restore", folder, "--data", data, "--keys", keys, "--name", "n7",
                  "--recovery-key", cluster.dir / "keys/recovery.key") == {
        "data": str(data), "marks": 3, "whole_until": more["whole_until"], "name": "n7",
        "zone": "z1", "cluster_key_file": str(keys / "cluster.key"),
        "admin_key_file": str(keys / "admin.key"), "warnings": [], "complete": True}
    assert result("scrub", "--data", data) == {"data": str(data), "not_scrubbed": []}

    assert set(result(*backup, "--keep", "1")["removed"]) == {full["path"], more["path"]}
    last = next(folder.iterdir())
    last.write_bytes(last.read_bytes()[:-1])
    damaged = result("backup", "--check", folder, code=1)
    assert (damaged["backups"], damaged["whole_until"]) == ([], None)
    assert len(damaged["faults"]) == 1 and str(last) in damaged["faults"][0]


def test_a_backup_does_not_replace_one_of_the_same_second(one, tmp_path):
    """Every name of the next minutes is taken, and each of those files stays as it is."""
    now = datetime.datetime.now(datetime.UTC)
    taken = [tmp_path / f"quell-{now + datetime.timedelta(seconds=second):%Y-%m-%dT%H-%M-%S}Z.qbk"
             for second in range(-5, 300)]
    for path in taken:
        path.write_bytes(b"earlier")
    made = result("backup", "--to", tmp_path, "--cluster", one.file)["path"]
    assert {path.read_bytes() for path in taken} == {b"earlier"}
    assert result("backup", "--check", made)["faults"] == []


def test_a_backup_on_standard_output_takes_no_json(one):
    """JSON after the backup's bytes would damage the backup."""
    done = quell("backup", "--to", "-", "--json", "--cluster", one.file)
    assert (done.returncode, done.stdout) == (64, "") and "--json" in done.stderr, done


def test_report_and_erase(one, tmp_path):
    """Both print the merged history and each node's statement, decoded and signed."""
    reader, person = suppressed(one)
    report = result("report", reader, "--cluster", one.file)
    assert [(line["stream"], line["topic"], line["reason"], line["nodes"])
            for line in report["history"]] == [("marketing", "news", "unsubscribe", ["n1"])]
    assert (report["missing"], report["erased"], report["path"]) == ([], [], None)
    assert report["statements"] == [said(text) for text in report["signed"]]
    assert [(each["address"], each["person"]) for each in report["statements"]] == [
        (reader, person)]
    assert report["key"] == public_key(one)
    assert verify(report["signed"][0], report["key"]).returncode == 0

    out = tmp_path / "certificate.txt"
    erased = result("erase", reader, "--out", out, "--cluster", one.file)
    assert (erased["erased"], erased["not_erased"], erased["path"]) == (["n1"], [], str(out))
    assert out.read_text().split() == erased["signed"]
    assert "erasure" in [line["reason"] for line in erased["history"]]


def test_seal_and_proof(one, tmp_path):
    """A checkpoint, a comparison that adds none, the signed head, and a wrong ledger."""
    suppressed(one)
    first = result("seal", tmp_path / "ledger", "--cluster", one.file)
    assert first["seal"] == 1 and first["new"] == first["facts"] > 0
    assert (first["findings_count"], first["findings"], first["unread"]) == (0, [], [])
    again = result("seal", tmp_path / "ledger", "--check", "--cluster", one.file)
    assert (again["seal"], again["head"], again["ledger_mismatch"]) == (None, None, None)
    assert again["facts"] >= first["facts"]

    proof = result("proof", "--cluster", one.file)
    assert proof["key"] == public_key(one)
    assert said(proof["statement"])["ledger"]["head"] == first["head"]

    wrong = result("seal", tmp_path / "other", "--cluster", one.file, code=1)
    assert (wrong["seal"], wrong["findings_count"]) == (None, 1)
    assert first["head"] in wrong["ledger_mismatch"] and not (tmp_path / "other").exists()


def test_forward(fresh, tmp_path):
    """One line for each attempt, visible while the command runs."""
    statuses = [503, 400, 204]

    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            """Responds with the next status."""
            self.rfile.read(int(self.headers["content-length"]))
            self.send_response(statuses.pop(0))
            self.send_header("Content-Length", "0")
            self.end_headers()

    def lines(count):
        def read():
            found = (tmp_path / "out").read_text().split("\n")[:-1]
            return len(found) >= count and [json.loads(line) for line in found]
        return eventually(read, f"{count} lines")

    cluster, place = fresh(), tmp_path / "place"
    suppressed(cluster)
    (tmp_path / "secret").write_text("whsec_" + base64.b64encode(bytes(24)).decode())
    with http.server.HTTPServer(("127.0.0.1", 0), Receiver) as server, \
            open(tmp_path / "out", "wb") as out:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            with background(
                    [BINARY, "forward", "--to", f"http://127.0.0.1:{server.server_port}/hook",
                     "--secret", f"@{tmp_path}/secret", "--state", place, "--attempts", "1",
                     "--cluster", cluster.file, "--json"], stdin=subprocess.DEVNULL, stdout=out):
                lines(2)
                suppressed(cluster)
                retry, dead, delivered = lines(3)
        finally:
            server.shutdown()
    assert (retry["event"], retry["marks"], retry["error"]) == ("retry", 1, "status 503")
    assert (dead["event"], dead["marks"], dead["cursor"]) == ("dead_letter", 1, retry["cursor"])
    assert "status 400" in dead["error"]
    assert (delivered["event"], delivered["marks"], delivered["error"]) == ("delivered", 1, None)
    assert delivered["cursor"] not in ("", dead["cursor"])


def test_commands_that_need_no_node(tmp_path):
    """Contexts are listed without their keys; a new cluster key is named by its ID."""
    home = {"env": {"HOME": str(tmp_path)}}
    row = {"name": "prod", "nodes": ["n1:8100"], "admin_nodes": [], "tenant": None}
    added = result("context", "add", "prod", "--url", "n1:8100", "--key", "-", stdin="qk_x", **home)
    assert added == {"current": "prod", "contexts": [row]}
    assert result("context", "use", "prod", **home) == result("context", "list", **home) == added
    assert result("context", "rm", "prod", **home) == {"current": None, "contexts": []}

    assert quell("init", tmp_path / "keys").returncode == 0
    made = result("cluster-key", "add", tmp_path / "keys/cluster.key")
    assert list(made) == ["id"] and len(bytes.fromhex(made["id"])) == 8
