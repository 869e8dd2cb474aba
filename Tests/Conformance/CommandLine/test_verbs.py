"""DESIGN 10.1, the client verbs and their exit codes, as a shell script would use them."""

import json
import shutil

import pytest

from cluster import address, free_block, quell

SCOPE = ("--stream", "marketing", "--topic", "news")


@pytest.fixture
def verb(cluster):
    """Runs a verb against the shared cluster."""
    def run(*arguments, **named):
        return quell(*arguments, "--cluster", cluster.file, **named)
    return run


def test_check_suppress_check(verb):
    """Exit codes: 0 ok/allow, 1 deny."""
    reader = address()
    allowed = verb("check", reader, *SCOPE)
    assert allowed.returncode == 0 and "allow" in allowed.stdout, allowed
    assert verb("suppress", reader, *SCOPE).returncode == 0
    denied = verb("check", reader, *SCOPE)
    assert denied.returncode == 1, denied
    assert "deny" in denied.stdout and "unsubscribe" in denied.stdout
    assert denied.stderr == ""


def test_reason_and_default_topic(verb, api):
    """with `--stream`, `--topic` (default `*`), `--reason` (suppress: `unsubscribe`)."""
    reader, other = address(), address()
    assert verb("suppress", reader, "--stream", "marketing").returncode == 0
    assert api.check(reader, topic="offers")["reason"] == "unsubscribe"
    assert verb("suppress", other, *SCOPE, "--reason", "manual").returncode == 0
    assert api.check(other)["reason"] == "manual"


def test_json(verb):
    """`--json`: the shape of the HTTP answer."""
    reader = address()
    body = json.loads(verb("check", reader, *SCOPE, "--json").stdout)
    assert body["results"][0]["decision"] == "allow"
    body = json.loads(verb("suppress", reader, *SCOPE, "--json").stdout)
    assert body["durability"] == "quorum"
    body = json.loads(verb("show", reader, "--json").stdout)
    assert body["marks"][0]["reason"] == "unsubscribe" and body["marks"][0]["ids"]


def test_show(verb):
    """`show ADDRESS`: for people; names the scope and the reason."""
    reader = address()
    assert verb("show", reader).returncode == 0
    verb("suppress", reader, *SCOPE)
    shown = verb("show", reader)
    assert shown.returncode == 0
    for word in ("marketing", "news", "unsubscribe"):
        assert word in shown.stdout, shown.stdout


def test_link(verb, node):
    """`link ADDRESS` prints a link that opens."""
    done = verb("link", address(), *SCOPE)
    assert done.returncode == 0 and f"http://{node.http}/u/" in done.stdout, done


def test_consent(verb, api):
    """`consent`: without observed ids it lifts nothing and hands them out; with them, it lifts."""
    reader = address()
    api.suppress(reader)
    asked = verb("consent", reader, *SCOPE, "--reason", "unsubscribe", "--method", "phone")
    assert asked.returncode not in (0, 69, 70), asked
    assert api.decision(reader) == "deny"
    observed = [part for id in api.ids(reader) for part in ("--observed", id)]
    done = verb(
        "consent", reader, *SCOPE, "--reason", "unsubscribe", "--method", "phone", *observed)
    assert done.returncode == 0, done
    assert api.decision(reader) == "allow"


def test_consent_names_what_stands_for_another_reason(verb, api):
    """Who lifts an unsubscribe beside a complaint hears of the complaint, and how to name it."""
    reader = address()
    api.suppress(reader, reason="complaint")
    done = verb("consent", reader, *SCOPE, "--method", "phone")
    assert done.returncode == 1 and "--reason complaint" in done.stdout, done
    words = done.stdout.split("repeat the command with:")[1].replace("'", "").split()
    asked = verb("consent", reader, *words, "--method", "phone")
    ids = asked.stdout.split("--observed ")[1:]
    named = [part for id in ids for part in ("--observed", id.strip())]
    assert verb("consent", reader, *words, "--method", "phone", *named).returncode == 0
    assert api.decision(reader) == "allow"
    assert "no other suppression" in verb("consent", reader, *SCOPE, "--method", "phone").stdout


def test_consent_to_what_stood_before(verb, api):
    """Who names an old id is told that mail stays stopped, and by what."""
    reader = address()
    api.suppress(reader)
    old = api.ids(reader)
    api.suppress(reader)
    words = ("consent", reader, *SCOPE, "--method", "phone")
    done = verb(*words, "--observed", old[0])
    assert done.returncode == 1 and "still suppressed" in done.stdout, done
    assert api.decision(reader) == "deny"
    left = done.stdout.split("--observed ")[1:]
    assert [id.strip() for id in left] == api.ids(reader)
    named = (part for id in left for part in ("--observed", id.strip()))
    assert verb(*words, *named).returncode == 0
    assert api.decision(reader) == "allow"


def test_a_line_that_is_no_address(verb, api, tmp_path):
    """`suppress --file` takes every other line, and names this one."""
    readers = [address(), address()]
    file = tmp_path / "people"
    file.write_text(f"{readers[0]}\nnobody\n{readers[1]}\n")
    done = verb("suppress", "--file", file, *SCOPE)
    assert done.returncode == 65 and "line 2" in done.stderr and "1 of 3" in done.stderr, done
    assert [api.decision(reader) for reader in readers] == ["deny", "deny"]
    wrong = verb("suppress", "--file", file, "--stream", "nowhere")
    assert wrong.returncode in (64, 65) and "stream" in wrong.stderr, wrong


def test_status(verb, node):
    """`quell status --json`: nodes as `GET /v1/status`; the top level adds `equal`."""
    done = verb("status", "--json")
    assert done.returncode == 0, done
    body = json.loads(done.stdout)
    assert body["equal"] is True and [one["name"] for one in body["nodes"]] == ["n1"]
    assert body["nodes"][0]["node_id"] == node.status()["node_id"]
    people = verb("status")
    assert people.returncode == 0 and "n1" in people.stdout


def test_registers(verb, api):
    """`tenant|stream|topic|key add|list|rm`."""
    assert "demo" in verb("tenant", "list").stdout
    streams = verb("stream", "list").stdout
    assert "marketing" in streams and "transactional" in streams
    for topic in ("news", "offers"):
        assert topic in verb("topic", "list", "--stream", "marketing").stdout
    assert verb("topic", "add", "events", "--stream", "marketing").returncode == 0
    assert api.decision(address(), topic="events") == "allow"
    reader = address()
    api.suppress(reader, topic="events")
    assert api.decision(reader, topic="events") == "deny"
    assert verb("topic", "rm", "events", "--stream", "marketing").returncode == 0


def test_key_lifecycle(verb, cluster, node):
    """API keys: added with scopes, listed without the secret, removed for ever."""
    from api import Api, problem
    made = json.loads(verb("key", "add", "worker", "--scopes", "check", "--json").stdout)
    assert Api(node, made["key"]).decision(address()) == "allow"
    listed = verb("key", "list")
    assert "worker" in listed.stdout and made["key"] not in listed.stdout
    assert verb("key", "rm", "worker").returncode == 0
    problem(
        Api(node, made["key"]).send("GET", "/v1/check?stream=marketing&topic=news&address=a@b.org"),
        401)


def test_environment(cluster, node):
    """else `QUELL_URL` + `QUELL_API_KEY` (`QUELL_ADMIN_URL` + `QUELL_ADMIN_KEY`)."""
    env = {"QUELL_URL": f"http://{node.http}", "QUELL_API_KEY": cluster.api_key}
    assert quell("check", address(), *SCOPE, env=env).returncode == 0
    env = {"QUELL_ADMIN_URL": f"http://{node.admin}", "QUELL_ADMIN_KEY": cluster.admin_key}
    assert quell("status", env=env).returncode == 0


def test_default_cluster(cluster, tmp_path):
    """else `.quell/dev/cluster.json`."""
    (tmp_path / ".quell" / "dev").mkdir(parents=True)
    shutil.copy(cluster.file, tmp_path / ".quell" / "dev" / "cluster.json")
    assert quell("check", address(), *SCOPE, cwd=tmp_path).returncode == 0


def test_not_permitted(cluster, node):
    """77 not permitted."""
    env = {"QUELL_URL": f"http://{node.http}", "QUELL_API_KEY": "wrong"}
    assert quell("check", address(), *SCOPE, env=env).returncode == 77
    env["QUELL_API_KEY"] = cluster.add_key("check")
    assert quell("suppress", address(), *SCOPE, env=env).returncode == 77


def test_unreachable(cluster):
    """69 unreachable: and never allow."""
    env = {"QUELL_URL": f"http://127.0.0.1:{free_block()}", "QUELL_API_KEY": cluster.api_key}
    done = quell("check", address(), *SCOPE, env=env)
    assert done.returncode == 69 and "allow" not in done.stdout, done


@pytest.mark.parametrize("arguments", [
    ("nothing",), ("check",), ("check", "a@example.org", "--no-such-flag"),
    ("suppress", "a@example.org", "--stream"), ("dev", "--nodes", "many")])
def test_usage(arguments):
    """64 usage: with a word on stderr, nothing on stdout."""
    done = quell(*arguments)
    assert done.returncode == 64 and done.stderr and not done.stdout, done


def test_no_cluster(tmp_path):
    """78 configuration: no cluster named and none found here."""
    done = quell("check", "a@example.org", *SCOPE, cwd=tmp_path)
    assert done.returncode == 78 and "--cluster" in done.stderr, done
    done = quell("check", "a@example.org", *SCOPE, "--cluster", tmp_path / "none.json")
    assert done.returncode == 78 and "none.json" in done.stderr, done


def test_malformed_and_unknown(verb):
    """1 deny (a malformed address is never mailed); an unknown topic is an error, never 0 or 1."""
    assert verb("check", "nobody", *SCOPE).returncode == 1
    done = verb("check", address(), "--stream", "marketing", "--topic", "nothing")
    assert done.returncode not in (0, 1) and done.stderr, done


def test_secret_never_on_the_command_line(verb):
    """A reader's address goes to stdout only when asked to show; errors do not repeat it."""
    reader = address()
    done = verb("suppress", reader, "--stream", "nothing")
    assert done.returncode != 0 and reader not in done.stderr


def test_doctor_knows_the_variables_of_the_clients(tmp_path):
    names = ("QUELL_NODES", "QUELL_KEY", "QUELL_CACHE", "QUELL_ON_REFUSAL", "QUELL_NONSENSE")
    done = quell("doctor", env=dict.fromkeys(names, "1"), cwd=tmp_path)
    assert done.stdout.count("read by nothing") == 1, done


def test_init_and_dev_write_the_new_names(fresh, tmp_path):
    """In the configuration file, and in the commands of cluster.json."""
    cluster = fresh("--write-policy", "strict", caches=1)
    flags = set(cluster.caches[0].command)
    assert {"--postfix-listen", "--storage-mode", "--write-policy"} <= flags
    assert not {"--mail-listen", "--holds", "--policy"} & flags
    done = quell("init", "--config", cluster.dir / "c9.yaml", "--name", "c9", "--cache",
                 "--join", cluster.node.entry["peer"], "--public-url", "https://u.example")
    assert done.returncode == 0, done
    assert "storage_mode: cache" in (cluster.dir / "c9.yaml").read_text().splitlines()
    done = quell("dev", "--dir", tmp_path / "old", "--loops", "1")
    assert done.returncode == 64 and "rename it to --worker-threads" in done.stderr, done


def test_dev_restarts_a_folder_whose_commands_have_former_flags(fresh):
    """Release 0.9.0 wrote such a flag into cluster.json as the user had typed it."""
    cluster = fresh("--write-policy", "strict")
    cluster.stop()
    cluster.file.write_text(cluster.file.read_text().replace("--write-policy", "--policy"))
    cluster.start()
    assert cluster.node.is_ready() and "--policy" not in cluster.node.command
