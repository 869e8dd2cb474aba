"""`quell check --file`: a list of any length, split into whom to write to and whom not."""

import json
import signal
import subprocess
import zipfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from api import Api
from cluster import BINARY, DEADLINE, Cluster, address, background, eventually, quell

NAMES = ("may-send.txt", "must-not.txt", "ask-again.txt")


def split(cluster, file, into, *flags, **named):
    """Runs the verb; its end and the three lists."""
    done = quell("check", "--file", file, "--stream", "marketing", "--topic", "news",
                 "--into", into, *flags, "--cluster", cluster.file, **named)
    return done, [(into / name).read_text().splitlines() if (into / name).exists() else None
                  for name in NAMES]


def test_an_audience_is_split(api, tmp_path):
    """Read as an import is; who left by the list's own word must not be written to either."""
    people = [address("crowd") for _ in range(12_000)]
    stopped = {people[n] for n in range(0, 12_000, 1_000)}
    for who in stopped:
        api.suppress(who)
    rows = [f'"{who}";Name;{"unsubscribed" if n == 5 else "active"}'
            for n, who in enumerate(people)]
    file, into = tmp_path / "crowd.csv", tmp_path / "split"
    file.write_text("\n".join(["E-Mail;Name;Status", *rows, "nobody;Name;active"]) + "\n")
    done, (send, stop, again) = split(api.node.cluster, file, into, "--json")
    assert done.returncode == 65 and f"{file}:12002: " in done.stderr, done
    assert {line.split("\t")[0] for line in stop} == {*stopped, people[5]}
    assert f"{people[5]}\tlist" in stop and f"{people[0]}\tunsubscribe" in stop
    assert send == [who for who in people if who not in stopped | {people[5]}] and not again
    told = json.loads(done.stdout)
    assert (told["may_send"], told["must_not"], told["ask_again"], told["rejected"]) == (
        11_987, 13, 0, 1)
    again, _ = split(api.node.cluster, into / NAMES[0], tmp_path / "once more")
    assert again.returncode == 0 and again.stdout.startswith("11987 allowed, 0 denied")
    lines = quell("check", "--file", into / NAMES[1], "--stream", "marketing", "--topic", "news",
                  "--cluster", api.node.cluster.file)
    assert lines.returncode == 1 and f"deny\t{people[0]}\tlist" in lines.stdout


def test_what_was_left_is_not_taken_for_the_answer(api, tmp_path):
    """A run that fails leaves no list that looks whole, also not that of an earlier run."""
    file = tmp_path / "list"
    file.write_text(address() + "\n")
    done, lists = split(api.node.cluster, file, tmp_path)
    assert done.returncode == 0 and len(lists[0]) == 1
    env = {"QUELL_URL": api.node.http, "QUELL_API_KEY": "qk_" + "x" * 43}
    done = quell("check", "--file", file, "--stream", "marketing", "--into", tmp_path, env=env)
    assert done.returncode == 77 and not (tmp_path / NAMES[0]).exists()


def test_one_row_that_says_stop_decides(api, tmp_path):
    """Wherever the other rows of that person stand."""
    stays, left = address(), address()
    file = tmp_path / "list"
    file.write_text(f"Email,Status\n{left},subscribed\n{stays},subscribed\n"
                    f"{left.upper()},unsubscribed\n{left},subscribed\n")
    done, lists = split(api.node.cluster, file, tmp_path)
    assert done.returncode == 1 and lists[0] == [stays] and len(lists[1]) == 3


def test_from_a_pipe(api):
    """A list that another program writes, with people who left by no column for a state."""
    stays, left = address(), address()
    done = quell("check", "--file", "/dev/stdin", "--stream", "marketing",
                 "--cluster", api.node.cluster.file,
                 stdin=f"email,unsubscribed_at\n{stays},\n{left},2024-05-01\n")
    assert (done.returncode, done.stdout) == (1, f"allow\t{stays}\ndeny\t{left}\tlist\n"), done


def test_who_is_asked_about_again(fresh, tmp_path):
    """With all their addresses, from the very file that the first run left."""
    cluster, into = fresh(), tmp_path / "split"
    one, two, other, three = (address("again") for _ in range(4))
    Api(cluster.node).suppress(other)
    file = tmp_path / "list.csv"
    file.write_text(f"email,email 2\n{one},\n{two},{other}\n{three},\n")
    cluster.node.stop()
    done, (_, _, again) = split(cluster, file, into)
    assert done.returncode == 2, done
    assert again == ["email,other emails", one, f"{two},{other}", three]
    cluster.node.run()
    env = {"QUELL_URL": cluster.node.http, "QUELL_API_KEY": "qk_" + "x" * 43}
    file = into / NAMES[2]
    done = quell("check", "--file", file, "--stream", "marketing", "--into", into, env=env)
    assert done.returncode == 77 and len(file.read_text().splitlines()) == 4, done
    done, lists = split(cluster, file, into)
    assert done.returncode == 1 and lists == [[one, three], [f"{two}\tunsubscribe"], []], done
    done, lists = split(cluster, into / NAMES[0], into)
    assert done.returncode == 64 and lists[0] == [one, three], done


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three nodes that tests of this module may end."""
    folder = tmp_path_factory.mktemp("audience") / "dev"
    with Cluster(folder, "--staleness-bound", "5s", nodes=3) as made:
        yield made


@pytest.mark.slow
def test_it_goes_on_at_other_nodes(three, tmp_path):
    """One killed, one frozen, and without a majority nobody may be written to."""
    people = [f"crowd{n}@people.example" for n in range(200_000)]
    file = tmp_path / "crowd.txt"
    file.write_text("\n".join(people) + "\n")
    stopped = people[150_000]
    Api(three.node).suppress(stopped)
    for node in three.nodes[1:]:
        eventually(lambda: Api(node).decision(stopped) == "deny", f"the opt-out at {node.name}")

    def allowed():
        return sum(node.metric('quell_check_decisions_total{decision="allow"}')
                   for node in three.nodes)

    def disturb(before=allowed()):
        eventually(lambda: allowed() > before + 1_000, "the first answers", every=0.01)
        three.nodes[1].kill()

    with ThreadPoolExecutor(1) as pool:
        killed = pool.submit(disturb)
        done, (send, stop, again) = split(three, file, tmp_path / "one")
        killed.result()
    assert done.returncode == 1 and stop == [f"{stopped}\tunsubscribe"] and not again, done
    assert len(send) == len(people) - 1
    three.nodes[1].run()
    three.nodes[2].pause()
    done, (send, stop, again) = split(three, file, tmp_path / "two")
    assert done.returncode == 1 and len(send) == len(people) - 1 and not again, done
    three.nodes[1].kill()
    file.write_text("\n".join(people[149_000:151_000]) + "\n")
    eventually(lambda: not three.nodes[0].is_ready(), "the lease ends")
    done, (send, stop, again) = split(three, file, tmp_path / "three")
    assert done.returncode == 2 and not send and stop == [f"{stopped}\tunsubscribe"], done
    assert len(again) == 1_999 and "some results are unknown" in done.stderr


def check_in_shell(api, folder, command):
    """Runs a shell command in which CHECK splits a list into the directory `split`."""
    check = f"'{BINARY}' check --stream marketing --into split --cluster '{api.node.cluster.file}'"
    return subprocess.run(["bash", "-c", command.replace("CHECK", check)], cwd=folder, env={},
                          capture_output=True, text=True, timeout=DEADLINE, check=False)


@pytest.mark.parametrize("command", [
    "CHECK --file list", "CHECK --file - < list", "cat list | CHECK --strict --file -",
    "gzip < list | CHECK --strict --file -", "CHECK --strict --file <(cat list)",
    "CHECK --strict --file <(cat list.zip)"])
def test_a_later_row_denies_an_earlier_one(api, tmp_path, command):
    stays, left = address(), address()
    (tmp_path / "list").write_text(
        f"email,status\n{left},subscribed\n{stays},subscribed\n{left},unsubscribed\n")
    with zipfile.ZipFile(tmp_path / "list.zip", "w") as archive:
        archive.write(tmp_path / "list", "list.csv")
    done = check_in_shell(api, tmp_path, command)
    assert done.returncode == 1, done
    assert (tmp_path / "split" / NAMES[0]).read_text().split() == [stays]


@pytest.mark.parametrize("command, kept", [
    ("CHECK --file absent", []), ("CHECK --file cut.xlsx", []), ("CHECK --file list --sheet 2", []),
    ("CHECK --file list --cluster absent", []), ("CHECK --where '' --file list", []),
    ("CHECK --unknown 1 --file=split/ask-again.txt", NAMES[2:]),
    ("cat cut.xlsx | CHECK --file -", NAMES[1:]),
    ("cat split/ask-again.txt | CHECK --file - --cluster absent", NAMES[1:]),
    ("sleep 0.1 | CHECK --file -", NAMES[1:]),
    ("CHECK --file split/ask-again.txt --sheet 2", NAMES[2:]),
    ("CHECK --file - --sheet 2 < split/may-send.txt", NAMES[:1])])
def test_a_failed_run_deletes_earlier_results_but_not_its_input(api, tmp_path, command, kept):
    (tmp_path / "list").write_text(address() + "\n")
    (tmp_path / "cut.xlsx").write_bytes(b"PK\x03\x04cut")
    assert check_in_shell(api, tmp_path, "CHECK --file list").returncode == 0
    assert check_in_shell(api, tmp_path, command).returncode > 2
    assert [name for name in NAMES if (tmp_path / "split" / name).exists()] == list(kept)


@pytest.mark.parametrize("command", [
    "FILTER | CHECK --file -", "CHECK --file <(FILTER)",
    "mkfifo pipe; FILTER > pipe & CHECK --file pipe",
    "mkfifo pipe; FILTER > pipe & CHECK --strict --file pipe"])
def test_a_slow_filter_keeps_its_input(api, tmp_path, command):
    stays, left = address(), address()
    api.suppress(left, topic="*")
    (tmp_path / "split").mkdir()
    (tmp_path / "split" / NAMES[0]).write_text(f"{stays}\n{left}\n")
    slow = "(sleep 2; cat split/may-send.txt)"
    done = check_in_shell(api, tmp_path, command.replace("FILTER", slow))
    assert done.returncode == 1, done
    assert (tmp_path / "split" / NAMES[0]).read_text().split() == [stays]


def test_a_usage_error_is_printed_before_the_wait_for_a_pipe(api, tmp_path):
    (tmp_path / "split").mkdir()
    (tmp_path / "split" / NAMES[0]).write_text(address() + "\n")
    done = check_in_shell(
        api, tmp_path, "until test -s errors; do sleep 0.1; done | CHECK --file - --bad 2> errors")
    assert done.returncode == 64 and "--bad" in (tmp_path / "errors").read_text(), done
    assert not (tmp_path / "split" / NAMES[0]).exists()


@pytest.mark.parametrize("rows, message", [
    ("email\\na@example.com\\nbroken\\n", "feed:3: "), ("", "feed"),
    ("name,age\\nAda,36\\n", "feed")])
def test_a_named_pipe_keeps_its_name(api, tmp_path, rows, message):
    (tmp_path / "split").mkdir()
    (tmp_path / "split" / NAMES[0]).write_text(address() + "\n")
    done = check_in_shell(api, tmp_path, f"mkfifo feed; printf '{rows}' > feed & CHECK --file feed")
    assert message in done.stderr and "standard input" not in done.stderr, done


def test_a_run_that_is_stopped_while_it_waits_leaves_no_old_result(api, tmp_path):
    (tmp_path / NAMES[0]).write_text(address() + "\n")
    command = [BINARY, "check", "--file", "-", "--stream", "marketing", "--into", tmp_path,
               "--cluster", api.node.cluster.file]
    with background(command, stdin=subprocess.PIPE) as process:
        def handles_signal():
            status = Path(f"/proc/{process.pid}/status").read_text()
            return int(status.split("SigCgt:")[1].split()[0], 16) >> (signal.SIGTERM - 1) & 1
        eventually(handles_signal, "the wait for the pipe")
        assert (tmp_path / NAMES[0]).exists()
        process.terminate()
        assert process.wait(DEADLINE) == -signal.SIGTERM
    assert not (tmp_path / NAMES[0]).exists()


def test_a_pipe_may_be_fed_from_the_earlier_results(api, tmp_path):
    first, again = address(), address()
    (tmp_path / "split").mkdir()
    for name in (*NAMES, "by-rule.csv"):
        (tmp_path / "split" / name).write_text(again + "\n")
    done = check_in_shell(
        api, tmp_path, f"(echo {first}; while test -e split/may-send.txt; do sleep 0.1; done; "
        "cat split/ask-again.txt) | CHECK --file -")
    assert done.returncode == 0, done
    assert {path.name: path.read_text().split() for path in (tmp_path / "split").iterdir()} == {
        NAMES[0]: [first, again], NAMES[1]: [], NAMES[2]: []}


@pytest.mark.parametrize("count", [1, 3_000])
def test_an_audience_spends_a_cap_only_on_request(fresh, count):
    one, text = fresh(), "".join(address() + "\n" for _ in range(count))

    def check(*flags, stream="marketing"):
        return quell("check", "--file", "-", "--stream", stream, *flags, "--cluster", one.file,
                     stdin=text)
    assert check().returncode == 0
    assert quell("fn", "deploy", "--shipped", "cap", "--cluster", one.file).returncode == 0
    probe = address()
    eventually(lambda: Api(one.node).check(probe).get("rule_reason") == "frequency_cap", "the cap")
    eventually(lambda: Api(one.node).decision(address()) == "allow", "the end of the cap's start")
    for _ in range(3):
        done = check()
        assert (done.returncode, done.stdout) == (64, "") and "--no-preview" in done.stderr, done
    assert check(stream="transactional").returncode == check("--preview").returncode == 0
    sent = [check("--message", "mon"), *(check("--no-preview") for _ in range(3))]
    assert [done.returncode for done in sent] == [0, 0, 0, 1]
