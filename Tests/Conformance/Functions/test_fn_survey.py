"""Docs/functions/custom-pages.md: a page's own form, and the feedback that it attaches.

With QUELL_LIVE=full, 10,000 answers are read back after `kill -9`.
"""

import concurrent.futures
import os

import pytest

from api import FORM, Api, one_click, visit
from backups import RECOVERY
from cluster import DEADLINE, Cluster, Dialed, address, eventually, exchange, quell, split
from fn import deploy, manual_example, prebuilt, runs
from ledgers import later, retention, seal
from personal_data import files_with, rows
from planted import repair
from feeds import feed
from surveys import history, post

pytestmark = pytest.mark.slow
ANSWERS = 10_000 if os.environ.get("QUELL_LIVE") == "full" else 100
AWKWARD = 'Zu viele "Mails" \\ 🙁\n<b>","ref":"x'


@pytest.fixture(scope="module", name="survey")
def _survey(tmp_path_factory):
    return prebuilt(manual_example("survey", tmp_path_factory.mktemp("survey")))


@pytest.fixture(scope="module", name="three")
def _three(tmp_path_factory, survey):
    directory = tmp_path_factory.mktemp("forms") / "dev"
    with Cluster(directory, "--worker-threads", "1", "--staleness-bound", "5s", nodes=3,
                 caches=1) as made:
        runs(made.caches[0], "unsubscribe", deploy(made, survey)["digest"])
        yield made


def person(node, reader):
    """The recipient's hash."""
    return Api(node).ok("POST", "/v1/people", {"addresses": [reader]})["people"][0]


def told(node, reader, after=""):
    """The feedback in each of a recipient's entries."""
    own = person(node, reader)
    return [entry.get("feedback") for entry in feed(node, after)[0] if entry["person"] == own]


def test_an_own_form_is_no_opt_out(three):
    """Also when it is too long or malformed, at `?preferences`, and on a cache node."""
    api, reader = Api(three.node), address()
    token = api.token(reader)
    assert "Thank you" in post(three.node, token, form="survey").text
    assert "Thank you" in post(three.node, token + "?preferences", form="survey").text
    for node in (three.node, *three.caches):
        refused = post(node, token, form="survey", why="Because")
        assert refused.status == 409 and "was not saved" in refused.text, refused
    assert post(three.node, token, why="x" * 5_000, form="survey").status == 413
    assert visit(three.node, "POST", token, "why=100%&quell-form=survey", FORM).status == 413
    parts = "".join(f'--B\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{text}\r\n'
                    for name, text in (("why", "x" * 5_000), ("quell-form", "survey"))) + "--B--"
    assert visit(three.node, "POST", token, parts, "multipart/form-data; boundary=B").status == 413
    assert api.decision(reader) == "allow" and history(three.node, reader) == []
    assert post(three.node, token, why="x" * 5_000, form="survey", confirm="1").status == 200
    assert api.decision(reader) == "deny", "a long answer does not lose the opt-out beside it"


def test_feedback_with_the_opt_out(three):
    """One entry of the feed has both, and the history has it at once."""
    reader, (_, start) = address(), feed(three.node, "$")
    assert post(three.node, Api(three.node).token(reader), confirm="1", why=AWKWARD).status == 200
    assert history(three.node, reader) == [AWKWARD]
    assert eventually(lambda: told(three.node, reader, start), "an entry") == [AWKWARD]
    shown = quell("show", reader, "--history", "--cluster", three.file).stdout
    assert 'feedback: Zu viele "Mails" \\ 🙁\\n<b>' in shown, shown


@pytest.mark.parametrize("kind", ["nodes", "caches"])
def test_feedback_after_the_opt_out(three, kind):
    """It is a new entry of the feed, and does not stick to the recipient's next opt-out."""
    node, api, reader = getattr(three, kind)[0], Api(three.node), address()
    token = api.token(reader)
    assert "quell-form" in post(three.node, token, confirm="1").text
    # The cache node may query the voter that was not part of the majority.
    eventually(lambda: all(Api(voter).decision(reader) == "deny" for voter in three.nodes),
               "every voter has the opt-out")
    _, start = feed(three.node, "$")
    assert "shorten" in post(node, token, form="survey", why="é" * 512 + "x").text
    assert "shorten" in visit(node, "POST", token, "quell-form=survey&why=%E9", FORM).text
    stored = post(node, token, form="survey", why="é" * 512)
    assert "Thank you" in stored.text and stored.header("quell-durability") == "quorum", stored
    for other in three.nodes:
        eventually(lambda other=other: history(other, reader) == ["é" * 512], other.name)
    eventually(lambda: told(three.node, reader, start) == ["é" * 512], "a new entry")
    assert api.consent(reader, api.ids(reader)).status == 200
    assert one_click(three.node, token).status == 200
    assert history(three.node, reader) == ["é" * 512, None]
    eventually(lambda: told(three.node, reader) == [None], "the new opt-out has none")


def test_feedback_is_encrypted_and_erased(three):
    """A node that was off gets it, no file has the text, and an erasure deletes it everywhere."""
    reader, away = address(), three.nodes[2]
    token, digest = Api(three.node).token(reader), bytes.fromhex(person(three.node, reader))
    away.stop()
    post(three.node, token, confirm="1")
    assert post(three.node, token, form="survey", why="My secret reason " * 50).status == 200
    eventually(lambda: not three.node.metric("quell_state_checkpoint_lag_changes"), "a checkpoint")
    away.run()
    eventually(lambda: history(away, reader) == ["My secret reason " * 50], "the node catches up")
    three.settle()
    assert files_with([b"secret reason"], three.dir) == []
    assert repair(three)[0] == 0
    assert quell("erase", reader, "--cluster", three.file).returncode == 0
    assert post(three.node, token, form="survey", why="Again").status == 409
    assert post(three.node, token, confirm="1", why="Again").status == 200
    three.settle()
    for node in three.nodes:
        assert not any(history(node, reader)) and not any(told(node, reader))
    away.stop()
    assert rows(away.data, digest) == []
    away.run()


def test_answers_survive_kill(three):
    """Every node is killed right after the last answer; each has all of them afterwards."""
    readers = [address() for _ in range(ANSWERS)]
    tokens = [link["token"] for link in Api(three.node).links(readers)]
    _, start = feed(three.node, "$")

    def answer(lane):
        link = Dialed(*split(three.nodes[lane % 3].http), timeout=DEADLINE)
        for n in range(lane, ANSWERS, 24):
            why = f"why=Answer+{n}"
            for body in ["confirm=1", f"quell-form=s&{why}"] if n % 2 else [f"confirm=1&{why}"]:
                done = exchange(link, "POST", f"/u/{tokens[n]}", body, {"Content-Type": FORM})
                assert (done.status, done.header("quell-durability")) == (200, "quorum"), done
        link.close()

    with concurrent.futures.ThreadPoolExecutor(24) as pool:
        list(pool.map(answer, range(24)))
    for node in three.nodes:
        node.kill()
    for node in three.nodes:
        node.run(wait=False)
    for node in three.nodes:
        node.wait_ready()
    people = Api(three.node).ok("POST", "/v1/people", {"addresses": readers})["people"]
    expected = {(own, f"Answer {n}") for n, own in enumerate(people)}
    for node, after in zip(three.nodes, (start, "", "")):
        eventually(lambda node=node, after=after: expected <= {
            (entry["person"], entry.get("feedback")) for entry in feed(node, after)[0]},
            f"all answers at {node.name}", every=0.2)
    for n in range(0, ANSWERS, ANSWERS // 100 + 1):
        assert history(three.nodes[n % 3], readers[n]) == [f"Answer {n}"]


def test_fallback_backup_and_retention(fresh, survey, tmp_path):
    """The built-in page says that it keeps no answer. An increment of a backup has feedback that
    came after its opt-out. Old feedback expires, and its opt-out stays."""
    one, reader = fresh(), address()
    api = Api(one.node)
    token = api.token(reader)
    refused = post(one.node, token, form="survey", why="Because")
    assert refused.status == 409 and api.decision(reader) == "allow", refused
    deploy(one, survey)
    post(one.node, token, confirm="1")
    backups = tmp_path / "backups"
    backups.mkdir()
    assert quell("backup", "--to", backups, "--cluster", one.file).returncode == 0
    post(one.node, token, form="survey", why="Because")
    assert history(one.node, reader) == ["Because"]
    assert quell("backup", "--to", backups, "--increment", "--cluster", one.file).returncode == 0
    done = quell("restore", backups, "--data", tmp_path / "restored", "--keys", tmp_path / "keys",
                 "--recovery-key", one.dir / RECOVERY)
    assert done.returncode == 0, done
    assert len(rows(tmp_path / "restored", bytes.fromhex(person(one.node, reader)))) == 1
    seal(one, tmp_path / "ledger")
    retention(one, "unsubscribe=30d")
    later(one, 31, tmp_path)
    eventually(lambda: history(one.node, reader) == [None], "the feedback expires")


def test_status_has_the_cache_node_once(three):
    """A cache node is connected to two of the voters, whichever of the three is asked first."""
    for first in range(3):
        nodes = ",".join(node.admin for node in three.nodes[first:] + three.nodes[:first])
        known = {"QUELL_ADMIN_URL": nodes, "QUELL_ADMIN_KEY": three.admin_key}
        eventually(lambda known=known: quell("fn", "status", env=known).stdout.count(
            " (cache)\tactive\n") == 1, "one line for the cache node", every=0.2)
