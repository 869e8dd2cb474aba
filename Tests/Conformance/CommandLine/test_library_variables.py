"""Commands use QUELL_NODES and QUELL_KEY last, only as a pair, and never for the admin API."""

import shutil
import socket
from pathlib import Path
from typing import Dict, Iterator, Tuple

import pytest

from cluster import Cluster, address, quell

CHECK: Tuple[str, ...] = ("check", address(), "--stream", "marketing", "--topic", "news")
WRONG_KEY: str = "qk_" + "0" * 43


@pytest.fixture
def uncalled() -> Iterator[str]:
    """The URL of a listener to which no command may connect."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield f"http://127.0.0.1:{listener.getsockname()[1]}"
        listener.setblocking(False)
        with pytest.raises(BlockingIOError):
            listener.accept()


def test_the_pair_names_a_cluster(cluster: Cluster) -> None:
    """The values have the forms that the libraries accept."""
    url = f"http://{cluster.node.http}"
    env: Dict[str, str] = {"QUELL_NODES": f" {url}/, {url}\n", "QUELL_KEY": cluster.api_key + "\n"}
    done = quell(*CHECK, env=env)
    assert (done.returncode, done.stderr) == (0, ""), done
    assert quell(*CHECK, env={**env, "QUELL_KEY": WRONG_KEY}).returncode == 77
    done = quell(*CHECK, env={**env, "QUELL_API_KEY": WRONG_KEY})
    assert done.returncode == 0 and "the key in QUELL_KEY, not QUELL_API_KEY" in done.stderr, done


def test_every_other_source_comes_first(cluster: Cluster, uncalled: str, tmp_path: Path) -> None:
    """Each source keeps its own nodes and its own key, and the command names its choice."""
    env: Dict[str, str] = {"QUELL_NODES": uncalled, "QUELL_KEY": WRONG_KEY}
    home: Dict[str, str] = {"HOME": str(tmp_path)}
    added = quell("context", "add", "prod", "--url", cluster.node.http, "--key", "-",
                  stdin=cluster.api_key, env=home)
    assert added.returncode == 0, added
    pair: Dict[str, str] = {"QUELL_URL": cluster.node.http, "QUELL_API_KEY": cluster.api_key}
    for done, source in (
        (quell(*CHECK, "--cluster", cluster.file, env=env), None),
        (quell(*CHECK, env={**env, **pair}), "QUELL_URL"),
        (quell(*CHECK, env={**env, **pair, "QUELL_NODES": f"http://{cluster.node.http}/"}), None),
        (quell(*CHECK, env={**env, **home}), "the context prod"),
    ):
        notes = [line.partition("note: ")[2] for line in done.stderr.splitlines()]
        assert notes == ([f"using {source}, not QUELL_NODES"] if source else []), done
        assert done.returncode == 0, done


def test_a_local_cluster_overrides_no_other(
    cluster: Cluster, uncalled: str, tmp_path: Path
) -> None:
    """Beside one, a command refuses if QUELL_NODES or the current context names another."""
    (tmp_path / ".quell" / "dev").mkdir(parents=True)
    shutil.copy(cluster.file, tmp_path / ".quell" / "dev")
    home: Dict[str, str] = {"HOME": str(tmp_path)}
    added = quell("context", "add", "prod", "--url", uncalled, "--key", "-", stdin=WRONG_KEY,
                  env=home)
    assert added.returncode == 0, added
    suppress = ("suppress", *CHECK[1:], "--reason", "unsubscribe")
    for env, other in ((home, "--context prod"), ({"QUELL_NODES": uncalled}, "QUELL_NODES")):
        for words in (suppress, ("tenant", "list")):
            done = quell(*words, env=env, cwd=tmp_path)
            assert done.returncode == 78 and other in done.stderr, done
        done = quell(*CHECK, "--cluster", ".quell/dev/cluster.json", env=env, cwd=tmp_path)
        assert done.returncode == 0, done
    same = f"http://localhost:{cluster.node.http.rpartition(':')[2]}"
    assert quell(*CHECK, env={"QUELL_NODES": same}, cwd=tmp_path).returncode == 0


@pytest.mark.parametrize(("nodes", "key", "message"), [
    ("QUELL_NODES", "QUELL_API_KEY", "QUELL_NODES is set but QUELL_KEY is not"),
    ("QUELL_URL", "QUELL_KEY", "QUELL_KEY is sent only to the nodes of QUELL_NODES"),
    ("QUELL_ADMIN_URL", "QUELL_KEY", "QUELL_KEY is sent only to the nodes of QUELL_NODES"),
])
def test_half_a_pair_is_refused(uncalled: str, nodes: str, key: str, message: str) -> None:
    """The key could belong to another cluster."""
    done = quell(*CHECK, env={nodes: uncalled, key: WRONG_KEY})
    assert done.returncode == 78 and message in done.stderr, done


@pytest.mark.parametrize("nodes", ["QUELL_NODES", "QUELL_ADMIN_URL"])
def test_admin_commands_ignore_the_pair(cluster: Cluster, uncalled: str, nodes: str) -> None:
    """Even if QUELL_KEY holds the admin key."""
    done = quell("tenant", "list", env={nodes: uncalled, "QUELL_KEY": cluster.admin_key})
    assert done.returncode == 78 and "admin commands do not use QUELL_NODES" in done.stderr, done


def test_a_preview_still_calls_no_node(uncalled: str, tmp_path: Path) -> None:
    """`import --dry-run` worked without a cluster before commands read these variables."""
    (tmp_path / "list.csv").write_text(f"email\n{address()}\n")
    preview = ("import", tmp_path / "list.csv", "--stream", "marketing", "--dry-run")
    plain = quell(*preview)
    done = quell(*preview, env={"QUELL_NODES": uncalled, "QUELL_KEY": WRONG_KEY})
    assert (done.returncode, done.stdout, done.stderr) == (0, plain.stdout, plain.stderr), done
