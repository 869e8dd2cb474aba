"""The upload command, small increments, and `restore --until` (Docs/operating/backup.md)."""

import json
import os
import shutil
import uuid
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest

from api import Api
from backups import RECOVERY, restored
from clock import shim
from cluster import address, call, eventually, is_running, quell
from dark import admin, alive
from fn import deploy, greet, greets
from increments import AGE, NONE, PENDING, backed_up, increment, uploading
from rekeying import verb

FAILURES = "quell_backup_upload_failures_total"
EAST = timezone(timedelta(hours=2))


def names(folder: Path) -> list[str]:
    """The backups in a directory, oldest first."""
    return [path.name for path in sorted(folder.glob("*.qbk"), key=os.path.getmtime)]


def test_only_uploaded_backups_count(fresh, tmp_path: Path) -> None:
    """Failures are retried and explained; a restart uploads nothing twice; a new command gets
    every file; a damaged file is never uploaded."""
    one, folder, remote = fresh(), tmp_path / "the spool", tmp_path / "remote"
    node, calls = one.node, tmp_path / "calls"
    Api(node).suppress(address())
    backed_up(one, "--to", tmp_path / "local.qbk")
    command = f'env >{tmp_path}/env; cp "%p" {remote}/%f && echo %f 100%% >>{calls}'
    uploading(one, folder, command)
    eventually(lambda: node.metric(FAILURES) >= 1, "a failed upload")
    assert (node.metric(AGE), node.metric(PENDING)) == (NONE, 1)
    eventually(lambda: "exited with 1: cp: cannot create" in node.log.read_text(), "the cause")
    findings = quell("doctor", env=admin(node, one.admin_key)).stdout
    assert "cannot upload its backups" in findings and "no backup" not in findings, findings
    assert "QUELL_" not in (tmp_path / "env").read_text()
    remote.mkdir()
    eventually(lambda: node.metric(AGE) < NONE, "the retry")
    (full,) = names(folder)
    assert full.endswith("-n1.qbk") and (remote / full).read_bytes() == (folder / full).read_bytes()

    uploading(one, folder, command)
    eventually(lambda: node.metric(AGE) < NONE, "the age after a restart")
    first, second = increment(one, folder), increment(one, folder)
    wanted = [f"{name} 100%" for name in (full, first.name, second.name)]
    eventually(lambda: calls.read_text().splitlines() == wanted, "each file once, in order")

    second.write_bytes(second.read_bytes()[:-1])
    (other := tmp_path / "other").mkdir()
    uploading(one, folder, f'cp "%p" {other}/%f')
    eventually(lambda: folder.joinpath(second.name + ".damaged").exists(), "the file is set aside")
    third = increment(one, folder)
    eventually(lambda: (other / third.name).exists() and node.metric(PENDING) == 0, "all uploaded")
    assert set(names(other)) == {full, first.name, third.name}
    assert quell("backup", "--check", other).returncode == 0


def test_an_increment_without_its_full_backup_does_not_count(fresh, tmp_path: Path) -> None:
    """And a command that hangs is stopped, with the programs that it started."""
    one, folder, pid = fresh(), tmp_path / "spool", tmp_path / "pid"
    folder.mkdir()
    backed_up(one, "--to", folder)[0].rename(tmp_path / "full.qbk")
    backed_up(one, "--to", folder / "quell-orphan.qbk", "--after", tmp_path / "full.qbk")
    command = f"case %p in *orphan*) ;; *) sleep 600 & echo $! >>{pid}; wait ;; esac"
    uploading(one, folder, command, QUELL_BACKUP_UPLOAD_TIMEOUT="1s")
    eventually(lambda: "stopped after 1 s" in one.node.log.read_text(), "the timeout")
    assert "quell-orphan.qbk" in one.node.log.read_text() and one.node.metric(AGE) == NONE
    assert one.node.stop() == 0
    eventually(lambda: not any(map(is_running, pid.read_text().split())), "no program is left")


@pytest.mark.slow
@pytest.mark.parametrize("delay", ["download", "upload", "failure"])
def test_increments_continue_during_a_full_backup(fresh, tmp_path: Path, delay: str) -> None:
    """An opt-out reaches the other site while a full backup does not finish."""
    one, folder, remote = fresh(), tmp_path / "spool", tmp_path / "remote"
    node, hold, held = one.node, tmp_path / "hold", tmp_path / "held"
    remote.mkdir()
    command = (f"case %f in *increment*) ;; *) test -e {hold} && touch {held} && sleep 90 ;; esac; "
               f'cp "%p" {tmp_path}/%f && mv {tmp_path}/%f {remote}')
    uploading(one, folder, command)
    eventually(lambda: node.metric(AGE) < NONE, "the first full backup")
    hold.touch()
    if delay == "failure":
        (folder / "quell-n1.part").mkdir()
    uploading(one, folder, command, **shim(tmp_path), QUELL_BACKUP_KEEP="1",
              QUELL_BACKUP_EVERY="2m", CLOCKSHIM_AHEAD="0" if delay == "download" else "130")
    if delay == "download":
        key = {"Authorization": f"Bearer {one.admin_key}", "Content-Type": "application/json"}
        eventually(lambda: call(node.admin, "POST", "/v1/backup", "{}", key).status == 200, "begun")
    else:
        eventually(lambda: len(names(remote)) == 2, "the increment that is due")
    before = len(names(remote))
    Api(node).suppress(reader := address())
    increment(one, folder)
    eventually(lambda: len(names(remote)) > before, "an increment with the opt-out")
    assert held.exists() == (delay == "upload")
    assert (node.metric("quell_backup_failures_count") > 0) == (delay == "failure")
    node.stop()
    shutil.rmtree(node.data)
    restored(one, node, remote, tmp_path / "keys")
    alive(node)
    assert Api(node).decision(reader) == "deny"


def test_a_badly_named_file_does_not_block_the_others(fresh, tmp_path: Path) -> None:
    """The increment after it is uploaded, but does not count without it."""
    one, folder, remote = fresh(), tmp_path / "spool", tmp_path / "remote"
    folder.mkdir()
    remote.mkdir()
    backed_up(one, "--to", folder)[0].rename(folder / "quell-a copy.qbk")
    later = backed_up(one, "--to", folder, "--increment")[0]
    uploading(one, folder, f'cp "%p" {remote}/%f')
    eventually(lambda: "rename the file" in one.node.log.read_text(), "the cause")
    assert (remote / later.name).exists() and one.node.metric(AGE) == NONE


@pytest.mark.parametrize("variables, said", [
    ({"QUELL_BACKUP_UPLOAD_COMMAND": "cp %p /mnt"}, "also set `backup`"),
    ({"QUELL_BACKUP_UPLOAD_COMMAND": "cp %%p %f", "QUELL_BACKUP": "b"}, "must contain %p")])
def test_a_command_that_would_upload_nothing(variables: dict[str, str], said: str) -> None:
    """The node refuses to start."""
    done = quell("serve", env=variables)
    assert done.returncode == 78 and said in done.stderr, done


def test_increments_do_not_repeat_settings_and_functions(fresh, tmp_path: Path) -> None:
    """They stay small, and a restore still has everything."""
    one, folder = fresh(), tmp_path / "spool"
    node = one.node
    for number in range(20):
        verb(node, "key", "add", f"worker-{number}", "--scopes", "check", "--tenant", "demo")
    function = greet(tmp_path)  # Compiling can outlast the minute between scheduled increments.
    uploading(one, folder, "test -f %p")
    eventually(lambda: node.metric(AGE) < NONE, "a full backup")
    deploy(one, function)
    key = one.add_key("check")
    large = increment(one, folder)
    Api(node).suppress(reader := address())
    small = increment(one, folder)
    functions = sum(file.stat().st_size for file in node.data.glob("functions/*.qfn"))
    assert small.stat().st_size < 3_000 < functions < large.stat().st_size < functions + 4_000

    node.kill()
    shutil.rmtree(node.data)
    restored(one, node, folder, tmp_path / "keys")
    alive(node)
    assert Api(node, key).decision(reader) == "deny"
    eventually(lambda: greets(node, "Hello, Ada!\n"), "the function")


def test_restore_until(fresh, tmp_path: Path) -> None:
    """The state of the last backup up to that time, also from a chain that is not the newest."""
    one, folder = fresh(), tmp_path / "backups"
    folder.mkdir()
    readers, files = [address() for _ in range(4)], []
    for reader, flags in zip(readers, ([], ["--increment"], ["--increment"], [])):
        Api(one.node).suppress(reader)
        file = backed_up(one, "--to", folder, *flags)[0]
        files.append(file.rename(folder / f"quell-{len(files)}.qbk"))

    def made(file: Path, plus: int = 0) -> str:
        millis = int.from_bytes(file.read_bytes()[15:23], "big") + plus
        return datetime.fromtimestamp(millis / 1000, EAST).isoformat(timespec="milliseconds")

    def restore(until: str, *sources: Path):
        into = tmp_path / uuid.uuid4().hex
        return quell("restore", *sources or [folder], "--until", until, "--data", into, "--keys",
                     f"{into}-keys", "--recovery-key", one.dir / RECOVERY, "--json")
    for until, sources, count in (
            (made(files[1]), [], 2), (made(files[1], -1), [], 1), (made(files[2]), files, 3),
            (made(files[3], 1), [], 4)):
        done = restore(until, *sources)
        assert done.returncode == 0 and json.loads(done.stdout)["marks"] == count, done
        assert ("are not restored" in done.stderr) == (count < 4)
    for until, sources, code, said in (
            (made(files[0], -1), [], 78, "the oldest backup was made at"),
            ("2026-12-22 14:30", [], 64, "not a time with a zone"),
            (made(files[3]), [one.node.data], 78, "only with backups")):
        done = restore(until, *sources)
        assert done.returncode == code and said in done.stderr, done
    until = made(files[1])
    files[1].unlink()
    done = restore(until)
    assert done.returncode == 2 and "is missing" in done.stderr, done


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to another user")
def test_root_restores_for_the_service_user(fresh, tmp_path: Path) -> None:
    """The files get the owner of the directory, of its parent, or the one of `--owner`."""
    one = fresh()
    backup = backed_up(one, "--to", tmp_path / "one.qbk")[0]

    def owners(folder: Path) -> set[tuple[int, int]]:
        return {(path.stat().st_uid, path.stat().st_gid) for path in (folder, *folder.rglob("*"))}

    def restore(into: Path, keys: Path, *flags: str):
        return quell("restore", backup, "--data", into, "--keys", keys,
                     "--recovery-key", one.dir / RECOVERY, *flags)
    for name in ("state", "volume"):
        (tmp_path / name).mkdir()
        os.chown(tmp_path / name, 8100, 8101)
    for into, flags, of_keys in (
            ("state", [], (0, 0)), ("volume/data", [], (0, 0)),
            ("named", ["--owner", "8100:8101"], (8100, 8101))):
        keys = tmp_path / uuid.uuid4().hex
        done = restore(tmp_path / into, keys, *flags)
        assert done.returncode == 0 and owners(tmp_path / into) == {(8100, 8101)}, done
        assert owners(keys) == {of_keys}
    assert "chown" in restore(tmp_path / "roots", tmp_path / "keys").stdout
    done = restore(tmp_path / "none", tmp_path / "no-keys", "--owner", "no-such-user")
    assert done.returncode == 64 and not (tmp_path / "none").exists(), done
