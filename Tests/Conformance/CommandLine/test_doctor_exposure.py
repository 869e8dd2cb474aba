"""What `quell doctor` finds about link URLs, admin listeners, backups and expiring API keys."""

import json
import os
import tempfile

import pytest

from cluster import eventually, quell
from dark import admin
from joining import joiner
from rekeying import verb


def problems(*flags, **options):
    """The findings that are not good, one per line."""
    found = json.loads(quell("doctor", "--json", *flags, **options).stdout)["findings"]
    return "\n".join(one["text"] for one in found if one["kind"] != "good")


def test_one_admin_address_is_enough_to_compare_nodes(fresh):
    """The node reports its peers. No finding makes the command contact a link URL."""
    one = fresh("--public-url", "https://u.example")
    node, env = one.node, admin(one.node, one.admin_key)
    verb(node, "key", "add", "late", "--scopes", "check", "--expires", "90d", "--tenant", "demo")
    text = problems(env=env)
    assert not any(word in text for word in ("public_url", "admin port", "data disk", "expires"))
    verb(node, "key", "add", "soon", "--scopes", "check", "--expires", "3d", "--tenant", "demo")
    verb(node, "tenant", "domains", "demo", "--public-url", "http://u.demo.example")
    (one.dir / "backups").mkdir()
    second = joiner(one, "n2", "z2", node.entry["peer"], run=False)
    second.run(env={"QUELL_BACKUP": str(one.dir / "backups")})
    eventually(lambda: "n2: backups are on the data disk" in problems(env=env), "it hears of n2")
    text = problems(env=env)
    assert f"public_url differs (http://{second.http} on n2; https://u.example on n1)" in text
    assert f"n2: public_url http://{second.http} is not https" in text
    assert "tenant demo: public_url http://u.demo.example is not https" in text
    assert "API key soon of demo expires" in text and "late" not in text


def test_link_urls_of_a_development_cluster_may_differ(fresh):
    cluster = fresh(nodes=3)
    text = problems("--cluster", cluster.file)
    assert "public_url differs" not in text and "is not https" in text
    eventually(lambda: "bad\t" not in quell("doctor", "--cluster", cluster.file).stdout, "healthy")


def test_a_configuration_file(tmp_path):
    """The file is only read, so no listener is opened."""
    def found(*lines):
        (tmp_path / "quell.yaml").write_text("\n".join([f"data: {tmp_path}/data", *lines]))
        return problems("--config", "quell.yaml", cwd=tmp_path)
    wide = ("listen: 0.0.0.0", "advertise: 127.0.0.1", "insecure_listen: true")
    text = found(*wide, f"backup: {tmp_path}/not/yet/there")
    assert "quell.yaml: other machines can reach the admin port without TLS" in text, text
    assert "quell.yaml: backups are on the data disk" in text and "is not set" in text, text
    text = found(f"backup: {tmp_path}/spool", "backup_upload_command: test -s %p")
    assert "is not set" in text and "data disk" not in text, text
    if os.stat("/dev/shm").st_dev == os.stat(tmp_path).st_dev:
        pytest.skip("the test's directory is in /dev/shm, so there is no second file system")
    with tempfile.TemporaryDirectory(dir="/dev/shm") as other:
        text = found(*wide, "admin_listen: 127.0.0.1", f"backup: {other}")
    assert "is not set" in text and "admin port" not in text and "data disk" not in text, text
