"""A list reaches TMPDIR only encrypted, because a deleted file's blocks stay on the disk."""

import hashlib
import socket
import subprocess
import zipfile
from pathlib import Path

import pytest

from api import Api
from cluster import BINARY, DEADLINE, address, eventually
from nameless import temporary_bytes
from subscriber import run

PEOPLE = [f"p{number}@people.example" for number in range(5_000)]
LIST = "email\n" + "\n".join(PEOPLE) + "\n"


@pytest.mark.parametrize("command", [
    'cat list.csv | "$0" import -',
    'cat list.csv | "$0" check --file -',
    '"$0" import list.zip',
    'cat list.zip | "$0" import -',
    'cat list.zip | "$0" import - --no-strict',
    '"$0" import hashes.txt --match list.csv',
])
def test_a_stored_list(command: str, tmp_path: Path) -> None:
    """The command has stored its list when it first calls the node, which never answers."""
    (tmp_path / "list.csv").write_text(LIST)
    (tmp_path / "hashes.txt").write_text(
        "\n".join(hashlib.sha256(person.encode()).hexdigest() for person in PEOPLE))
    with zipfile.ZipFile(tmp_path / "list.zip", "w") as archive:
        archive.writestr("list.csv", LIST)
    source, _, call = command.rpartition(" | ")
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(DEADLINE)
        env = {"TMPDIR": str(tmp_path), "HOME": str(tmp_path), "QUELL_API_KEY": "qk_unused",
               "QUELL_URL": f"http://127.0.0.1:{silent.getsockname()[1]}"}
        script = f"exec {call} --stream marketing < <({source or 'true'})"
        with subprocess.Popen(["bash", "-c", script, BINARY], cwd=tmp_path, env=env) as child:
            try:
                with silent.accept()[0]:
                    content = temporary_bytes(child.pid, tmp_path)
            finally:
                child.kill()
    assert len(content) >= len(LIST) - len("email\n") and content.count(b"people.example") == 0


def test_sorted_rows(api: Api, tmp_path: Path) -> None:
    """The rows of one recipient fill one bucket, so a short list is enough to reach the disk."""
    person = address()
    words = ["import", "-", "--no-strict", "--sort-behind", "0", "--stream", "marketing",
             "--cluster", api.node.cluster.file]
    with subprocess.Popen([BINARY, *words], stdin=subprocess.PIPE, text=True,
                          env={"TMPDIR": str(tmp_path), "HOME": str(tmp_path)}) as child:
        assert child.stdin
        child.stdin.write(f"{person}\n" * 100_000)
        child.stdin.flush()
        content = eventually(lambda: temporary_bytes(child.pid, tmp_path), "sorted rows")
    assert content.count(person.encode()) == 0
    assert child.returncode == 0 and api.decision(person) == "deny"


def test_addresses_of_another_command_in_an_archive(api: Api, tmp_path: Path) -> None:
    person = address()
    with zipfile.ZipFile(tmp_path / "list.zip", "w") as archive:
        archive.writestr("list.txt", f"{person}\n")
    run(api.node.cluster, "suppress", "--file", tmp_path / "list.zip", "--stream", "marketing")
    assert api.decision(person) == "deny"
