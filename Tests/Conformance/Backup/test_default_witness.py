"""Nodes from `quell init` serve no old copy of their data, and need no command otherwise."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster import BINARY, DEADLINE, background, eventually, quell
from machines import ADA, Site

GRACE, LATE = ((f"{name}@example.com", *ADA[1:]) for name in ("grace", "late"))


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    made = Site(tmp_path)
    made.init(1)
    made.found()
    yield made
    for n in list(made.running):
        made.kill(n)


def witness(site: Site, n: int) -> Path:
    return site.home(n) / "founding" / "witness"


def stop(site: Site, *nodes: int) -> None:
    for n in nodes:
        eventually((site.home(n) / "quell-data" / "witness-path").exists, "the file's record")
    for n in nodes:
        site.running[n].terminate()
    assert not any(site.running.pop(n).wait(timeout=DEADLINE) for n in nodes)


def serve(site: Site, *nodes: int) -> None:
    for n in nodes:
        site.start(n)
    for n in nodes:
        site.prints(n, "allow", "check", *GRACE)


@contextmanager
def rolled_back(site: Site, *nodes: int) -> Iterator[None]:
    """Stops the nodes, and undoes the block's writes. Files keep their inodes, as in a snapshot."""
    def files() -> list[Path]:
        return [path for n in nodes for path in (site.home(n) / "quell-data").rglob("*")
                if path.is_file()]
    stop(site, *nodes)
    copy = {path: path.read_bytes() for path in files()}
    yield
    for path in set(files()) - copy.keys():
        path.unlink()
    for path, content in copy.items():
        path.write_bytes(content)


def lose_the_last_opt_out(site: Site, *nodes: int) -> None:
    with rolled_back(site, *nodes):
        serve(site, *nodes)
        site.succeeds(1, "suppress", *LATE)
        stop(site, *nodes)


def return_to_an_old_copy(site: Site, *nodes: int) -> None:
    lose_the_last_opt_out(site, *nodes)
    for n in nodes:
        site.start(n)
    for n in nodes:
        def has_noticed(n: int = n) -> bool:
            assert "allow" not in site.run([n], "check", *LATE).stdout
            return "STUCK" in site.run([n], "recover").stdout
        eventually(has_noticed, "the loss is reported", every=0.2)
    site.succeeds(1, "recover", "accept")
    for n in nodes:
        site.prints(n, "allow", "check", *GRACE)


def test_a_single_voter(site: Site) -> None:
    """It is moved with its witness file, then without it, and then loses an opt-out."""
    def move(name: str, *ignored: str) -> None:
        stop(site, 1)
        old, site.folder = site.home(1), site.folder / name
        shutil.copytree(old, site.home(1), ignore=shutil.ignore_patterns(*ignored))
        config = site.home(1) / "quell.yaml"
        config.write_text(config.read_text().replace(str(old), str(site.home(1))))
        shutil.rmtree(old)
    move("whole")
    serve(site, 1)
    move("partly", "founding")
    site.start(1)
    site.prints(1, "is missing, so its data may be an old copy", "doctor")
    assert "quell recover accept" in (site.home(1) / "log").read_text()
    assert "unknown" in site.run([1], "check", *GRACE).stdout
    site.succeeds(1, "recover", "accept")
    eventually(witness(site, 1).exists, "a new file")
    return_to_an_old_copy(site, 1)


def test_a_second_configuration_has_a_file_of_its_own(site: Site, tmp_path: Path) -> None:
    """Otherwise a drill would replace the evidence of the stopped production node."""
    stop(site, 1)
    evidence, config = witness(site, 1).read_bytes(), site.home(1) / "drill.yaml"
    assert quell("init", tmp_path / "keys").returncode == 0
    config.write_text(f"bootstrap: true\ndata: {tmp_path}/drill\nbase_port: {site.port(2)}\n"
                      f"cluster_key: {tmp_path}/keys/cluster.key\nworker_threads: 1\n")
    with background([BINARY, "serve", "--config", config], env={}):
        eventually((tmp_path / "drill" / "witness-path").exists, "the drill's file")
    assert witness(site, 1).read_bytes() == evidence


def test_three_voters(site: Site) -> None:
    """One loses its witness file and one its disk, and then all lose an opt-out."""
    site.grow()
    stop(site, 2)
    witness(site, 2).unlink()
    serve(site, 2)
    eventually(witness(site, 2).exists, "a new file")
    eventually(witness(site, 3).exists, "the file that outlasts the disk")
    site.lose_disk(3)
    site.start(3)
    site.replace(3)
    assert "witness" not in site.run([1, 2, 3], "doctor").stdout
    return_to_an_old_copy(site, 1, 2, 3)


def fail_closed_without_n1(site: Site) -> None:
    for n in 2, 3:
        site.start(n)

    def has_noticed() -> bool:
        assert not any("allow" in site.run([n], "check", *LATE).stdout for n in (2, 3))
        return any("lists writes that the node lacks" in site.run([n], "doctor").stdout
                   for n in (2, 3))
    eventually(has_noticed, "the loss is reported", every=0.2)


@pytest.mark.slow
def test_without_the_voter_that_took_the_opt_out(site: Site) -> None:
    """The other two are a majority, so one of them must have noted it while it stopped."""
    site.grow()
    lose_the_last_opt_out(site, 1, 2, 3)
    fail_closed_without_n1(site)


@pytest.mark.slow
def test_the_voter_that_took_the_opt_out_exits_first(site: Site) -> None:
    """With n3 off, only n1 can tell n2 that a majority has the opt-out."""
    site.grow()
    with rolled_back(site, 1, 2, 3):
        serve(site, 1, 2)
        site.succeeds(1, "suppress", *LATE)
        stop(site, 1)
        stop(site, 2)
    fail_closed_without_n1(site)


@pytest.mark.slow
def test_an_opt_out_that_was_stored_without_a_lease(site: Site) -> None:
    """With n3 off and n1's file missing, n1 and n2 are a majority that confirms no lease."""
    site.grow()
    with rolled_back(site, 1, 2, 3):
        witness(site, 1).unlink()
        for n in 1, 2:
            site.start(n)
        site.prints(1, '"quorum"', "suppress", *LATE, "--json")
        assert "unknown" in site.run([2], "check", *GRACE).stdout
        stop(site, 1, 2)
    fail_closed_without_n1(site)
