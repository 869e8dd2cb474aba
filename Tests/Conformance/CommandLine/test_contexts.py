"""The command line finds clusters that `quell dev` did not start; the doctor, what will hurt."""

import json
import stat

import pytest

from cluster import Cluster, address, quell, split


@pytest.fixture
def home(tmp_path):
    """A user without any context; runs verbs as that user."""
    def run(*words, **variables):
        return quell(*words, cwd=tmp_path, env={"HOME": str(tmp_path), **variables})
    run.folder = tmp_path
    return run


def nowhere(node):
    """An address of this machine where nobody listens."""
    return f"127.0.0.1:{split(node.http)[1] + 9}"


def test_a_context_is_found_by_every_verb(cluster, node, home):
    """Added once, a cluster needs neither flag nor variable; its key stays in its own file."""
    (home.folder / "worker.key").write_text(cluster.api_key + "\n")
    (home.folder / "admin.key").write_text(cluster.admin_key + "\n")
    done = home(
        "context", "add", "prod", "--url", f"{nowhere(node)},{node.http}", "--key", "worker.key",
        "--admin-url", node.admin, "--admin-key", "@admin.key", "--tenant", "demo")
    assert (done.returncode, done.stdout) == (0, "prod is the current context\n"), done
    kept = home.folder / ".config" / "quell" / "contexts.json"
    assert stat.S_IMODE(kept.stat().st_mode) == 0o600 and cluster.api_key not in kept.read_text()
    checked = ("check", address(), "--stream", "marketing", "--topic", "news")
    assert home(*checked).returncode == 0, "the second node is asked where the first is gone"
    assert home("status").returncode == 0 and home("key", "list").returncode == 0
    assert "* prod" in home("context", "list").stdout
    assert home(*checked, "--context", "other").returncode == 78
    # A variable wins over what is merely current.
    refused = home(*checked, QUELL_URL=nowhere(node), QUELL_API_KEY=cluster.api_key)
    assert refused.returncode == 69, refused
    # One half of another cluster is no reason to change this one.
    mixed = home("stream", "add", "oops", QUELL_URL=node.http, QUELL_API_KEY=cluster.api_key)
    assert mixed.returncode == 78 and "QUELL_URL is set but" in mixed.stderr, mixed
    # A key alone is for the nodes of the context.
    wrong = home(*checked, QUELL_API_KEY="qk_" + "0" * 43)
    assert wrong.returncode == 77, wrong
    assert home("context", "rm", "prod").returncode == 0 and home(*checked).returncode == 78


@pytest.mark.parametrize("words, said", [
    (["add", "a"], "--url"), (["add", "a", "--url", "n1:8100"], "used together"),
    (["use", "a"], "no context"), (["rm", "a"], "no context"),
    (["add", "a", "--url", "n1:8100", "--key", "qk_secret"], "no readable key")])
def test_what_is_no_context(home, words, said):
    """Each with its cause; a key on the command line is refused and not repeated."""
    done = home("context", *words)
    assert done.returncode in (64, 78) and said in done.stderr, done
    assert "qk_secret" not in done.stderr and not (home.folder / ".config").exists()


def test_several_nodes_in_a_variable(cluster, node, home):
    """The next one is asked when one cannot be reached, and `status` says who was not."""
    done = home("check", address(), "--stream", "marketing", "--topic", "news",
                QUELL_URL=f"{nowhere(node)},{node.http}", QUELL_API_KEY=cluster.api_key)
    assert done.returncode == 0, done
    done = home("status", QUELL_ADMIN_URL=f"{node.admin} {nowhere(node)}",
                QUELL_ADMIN_KEY=cluster.admin_key)
    assert done.returncode == 2 and "not reached" in done.stdout, done


def findings(done):
    """What the doctor says, by kind."""
    return [(one["kind"], one["text"]) for one in json.loads(done.stdout)["findings"]]


def test_the_doctor_misses_a_backup(tmp_path, home):
    """Of a cluster that has none."""
    with Cluster(tmp_path / "dev") as own:
        env = {"QUELL_ADMIN_URL": own.node.admin, "QUELL_ADMIN_KEY": own.admin_key}
        found = findings(home("doctor", "--json", **env))
    advice = "schedule backups in quell.yaml, or run `quell backup --to DIR`"
    assert ("warning", f"there is no backup: {advice}") in found, found


def test_the_doctor_finds_what_will_hurt(cluster, node, home):
    """A key that others can read, a single voter, a misspelled variable; each with its cure."""
    assert home("init", "--public-url", "http://127.0.0.1:8100").returncode == 0
    env = {"QUELL_ADMIN_URL": node.admin, "QUELL_ADMIN_KEY": cluster.admin_key}
    (home.folder / "quell-data").mkdir()
    (home.folder / "keys" / "cluster.key").chmod(0o644)
    done = home("doctor", "--config", "quell.yaml", "--json", QUELL_STALENES_BOUND="5s",
                QUELL_HTTP_PORT="tcp://10.0.0.1:80", QUELL_SERVICE_HOST="10.0.0.1", **env)
    found = findings(done)
    text = "\n".join(text for kind, text in found if kind in ("bad", "warning"))
    assert done.returncode == 1 and "cluster.key can be read by others: chmod 600" in text, found
    assert "did you mean QUELL_STALENESS_BOUND" in text and "one voter" in text, text
    assert "QUELL_HTTP_PORT" not in text and "QUELL_SERVICE_HOST" not in text, text


def test_the_doctor_says_what_it_cannot_see(home):
    """Without a cluster to ask there is no clean bill of health."""
    done = home("doctor", "--json")
    assert done.returncode == 2 and findings(done)[-1][0] == "unseen", done
