"""Docs/sending/clients.md: each program of the page is run as it is printed there.

Every other node that the programs ask is a broken one, which says `allow` and must not be believed.
"""

import contextlib
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import address
from guide import MODULES, TOOLS, Program, cases, compiled, lack, programs, run, selected
from pretender import SILENCE, Last, Pretender, reply, results

pytestmark = pytest.mark.slow
FOUR = ["a@x.org", "b@x.org", "c@x.org", "d@x.org"]


def mixed(asked):
    """A node's answer with everything that it may say."""
    said = [{"decision": "allow"}, {"decision": "deny", "reason": "complaint"},
            {"decision": "deny", "not_before": "2030-01-31T07:00:00.000Z"}, {"decision": "unknown"}]
    return reply({"results": [
        {"address": one, "reason": None, **word} for one, word in zip(asked.addresses, said)]})


ODD = [
    lambda _: None, lambda _: reply(b"<html>allow</html>"), lambda _: reply({}),
    lambda asked: reply(results(asked), "500 Broken"),
    lambda asked: reply(results(asked), "302 Found", "Location: /v1/check\r\n"),
    lambda asked: reply(results(asked, address="eve@example.com")),
    lambda asked: reply({"results": results(asked)["results"][1:]}),
    lambda asked: reply({"results": results(asked)["results"][::-1]}),
    lambda asked: reply({"results": ["allow"] * len(asked.addresses)}),
    lambda asked: Last(reply(results(asked))[:-20]),
    lambda asked: reply(results(asked, decision="unknown"))]


@pytest.fixture(scope="module")
def people(api):
    """Two people, one of whom has opted out."""
    both = [address(), address()]
    api.suppress(both[1])
    return both


def heard(language, folder, node, key, people):
    """What a program says behind broken nodes, beside a silent one, and of a long list."""
    command, found = compiled(language, folder), {}
    with contextlib.ExitStack() as stack:
        def start(*answers, real=()):
            nodes = [stack.enter_context(Pretender(answer)) for answer in answers]
            urls = [one.url for one in nodes] + list(real)
            return stack.enter_context(Program(command, urls, key)), nodes
        program, _ = start(*ODD, real=[f"http://{node.http}"])
        found["broken"] = program.ask(*people, "nobody")
        # Without the broken nodes, whose long responses would use up the client's deadline.
        program, _ = start(real=[f"http://{node.http}"])
        found["long"] = program.ask(*(f"long{n}@example.org" for n in range(10_000)), *people)
        program, _ = start(lambda _: SILENCE, mixed)
        found["words"] = program.ask(*FOUR)
        program, (silent, _) = start(lambda _: SILENCE, mixed)
        found["hedged"] = [program.ask(FOUR[0]) for _ in range(6)]
        found["waited"] = len(silent.asked)
    return found


@pytest.fixture(scope="module")
def running(request, node, api, people, tmp_path_factory):
    """All languages side by side, since each waits for its deadline once."""
    with ThreadPoolExecutor(len(TOOLS)) as pool:
        yield {language: pool.submit(
            heard, language, tmp_path_factory.mktemp(language), node, api.key, people)
            for language in selected(request)}


@pytest.fixture(params=cases(TOOLS))
def said(running, request):
    """Of one language."""
    if request.param not in running:
        pytest.skip(lack(request.param))
    return running[request.param].result()


def test_broken_nodes_are_passed_over(said):
    """Whatever they allow."""
    assert said["broken"] == ["send", "drop", "drop"]


def test_a_list_longer_than_a_node_takes(said):
    """It goes in parts, and each word stays with its address."""
    assert said["long"] == ["send"] * 10_001 + ["drop"]


def test_each_word_and_the_deadline(said):
    """Whom one node does not know, a silent one holds up no longer than the deadline."""
    assert said["words"] == ["send", "drop", "later", "unknown"]


def test_a_silent_node_is_not_waited_for(said):
    """Nor is it asked first again and again."""
    assert said["hedged"] == [["send"]] * 6 and 1 <= said["waited"] <= 3


@pytest.mark.integration
def test_the_redis_client(node, api, people, tmp_path):
    """`"1"` alone means send."""
    if not shutil.which("node"):
        pytest.skip("`node` is not on this machine")
    (tmp_path / "check.mjs").write_text(programs("js")[0])
    (tmp_path / "node_modules").symlink_to(MODULES)
    assert run(tmp_path, "node", "check.mjs", *people, "nobody", QUELL_KEY=api.key,
               QUELL_RESP=f"redis://{node.resp}") == ["send", "keep", "keep"]
