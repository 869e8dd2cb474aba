"""The in-memory fakes of both clients: the same steps give the same results as with a node."""

import asyncio
import random
import re
import subprocess
import sys
import uuid
from pathlib import Path
from typing import Any, Callable
from unittest.mock import ANY

import pytest

from api import one_click
from cluster import DEADLINE, ROOT, Cluster, address
from installing import examples, libraries
from node_package import Project, needs_node
from quell_client import Client, QuellError
from quell_client.testing import FakeQuell

Step = tuple[str, str, dict[str, Any]]
NEWS, OFFERS = ({"stream": "marketing", "topic": topic} for topic in ("news", "offers"))
MARKETING, RECEIPTS, ALL = ({"stream": name} for name in ("marketing", "transactional", "*"))
SCOPES = [NEWS, OFFERS, MARKETING, RECEIPTS, ALL]
REASONS = ["legal", "erasure", "complaint", "unsubscribe", "hard_bounce", "manual", "import",
           "soft_bounce", "pause"]
AGREED = {**MARKETING, "evidence": {"method": "form"}}
INVALID = ["", "nobody", "a b@example.org", "a@example..org", "a@example.org, b@example.org",
           "a@", "a@@example.org", "a" * 65 + "@example.org", "a@exa mple.org",
           "a..b@example.org", "a.@example.org", "a@-example.org", "a\u200b@example.org"]
UNUSUAL = ["a@localhost", "a@[192.0.2.1]", "a@example.org.", '"a b"@example.org', "é@example.org"]
# Each step with its result: a reason, an HTTP status, or what stops each topic. `#` is the run.
CONTRACT = [
    (("check", "ann#@bücher.example", NEWS), ""),
    (("click", "Ann <ANN#@bücher.example>", NEWS), ""),
    (("check", " ann#@xn--bcher-kva.example ", NEWS), "unsubscribe"),
    (("check", "ann#+a@bücher.example", NEWS), ""),
    (("check", "ann#@bücher.example", OFFERS), ""),
    (("check", "ann#@bücher.example", RECEIPTS), ""),
    *((("check", text, NEWS), "invalid") for text in INVALID),
    *((("check", text, NEWS), "") for text in UNUSUAL),
    (("check", "bob#@example.org", {"stream": "marketting"}), 404),
    (("click", "bob#@example.org", {**NEWS, "topic": "nwes"}), 404),
    (("suppress", "nobody", NEWS), 400),
    (("suppress", "bob#@example.org", {**NEWS, "reason": "bored"}), 400),
    (("suppress", "bob#@example.org", {**NEWS, "reason": "pause", "until": "2020-01-01"}), 400),
    (("read", "bob#@example.org", MARKETING), [[], [], []]),
    (("suppress", "bob#@example.org", MARKETING), "quorum"),
    (("set", "bob#@example.org", {**AGREED, "topics": {"news": True}}), 409),
    (("read", "bob#@example.org", MARKETING), [["unsubscribe"]] * 3),
    (("set", "cat#@example.org", {**AGREED, "topics": {"news": True}}), 400),
    (("set", "bob#@example.org", {**MARKETING, "topics": {"news": True}}), 400),
    (("set", "bob#@example.org", {**AGREED, "topics": {"news": True}}),
     [["unsubscribe"], [], ["unsubscribe"]]),
    (("read", "dan#@example.org", MARKETING), [[], [], []]),
    (("suppress", "dan#@example.org", NEWS), "quorum"),
    (("set", "dan#@example.org", {**AGREED, "topics": {"news": True, "offers": False}}), 409),
    (("check", "dan#@example.org", OFFERS), "unsubscribe"),
]
IN_NODE = """
    const { FakeQuell } = await import("quell-client"), fake = new FakeQuell(), both = [];
    const post = async (url) => (await fetch(url, { method: "POST" })).text();
    for (const [quell, click] of [[fake, (url) => fake.click(url)], [client(), post]]) {
      let version;
      const stops = (state) => [state, ...state.topics].map((one) => one.stoppedBy);
      const calls = {
        check: async (who, scope) => (await quell.check([who], scope)).toDrop[0]?.reason ?? "",
        click: async (who, scope) => {
          const { toSend, toDrop } = await quell.prepare([who], scope);
          for (const { url } of toSend) await click(url);
          return toDrop[0]?.reason ?? "";
        },
        suppress: async (who, options) => (await quell.suppress(who, options)).durability,
        read: async (who, scope) => stops({ version } = await quell.preferences(who, scope)),
        set: async (who, change) => stops(await quell.setPreferences(who, { ...change, version })),
      };
      const results = [];
      for (const [verb, who, options] of given.steps) {
        results.push(await calls[verb](who, options).catch((error) => error.status ?? `${error}`));
      }
      both.push(results);
    }
    return both;"""


def all_steps() -> list[Step]:
    """The contract, and then a seeded history for each of several recipients."""
    steps, chance = [step for step, _ in CONTRACT], random.Random(1)
    for number in range(25):
        who = f"reader{number}.#@example.org"
        steps.append(("read", who, MARKETING))
        for _ in range(5):
            scope = chance.choice(SCOPES)
            change = ("set", who, {
                **AGREED, "topics": {chance.choice(["news", "offers", "*"]): chance.random() < 0.7},
                "lift": chance.choice([[], ["complaint", "manual"]])})
            steps += chance.choice([
                [("suppress", who, {**scope, "reason": chance.choice(REASONS)})],
                [("suppress", who, scope)], [("click", who, scope)], [change],
                [("read", who, MARKETING), change]])
            steps += [("check", who, one) for one in SCOPES]
    run = uuid.uuid4().hex[:8]
    return [(verb, who.replace("#", run), options) for verb, who, options in steps]


def in_python(quell: Client, click: Callable[[str], object], steps: list[Step]) -> list[object]:
    """The result of each step."""
    versions = []

    def take(verb: str, who: str, options: dict[str, Any]) -> object:
        if verb == "check":
            return quell.check(who, **options).reason
        if verb == "suppress":
            return quell.suppress(who, **options).durability
        if verb == "click":
            prepared = quell.prepare(who, **options)
            if prepared.may_send:
                click(prepared.url)
            return prepared.reason
        if verb == "read":
            state = quell.preferences(who, **options)
            versions.append(state.version)
        else:
            state = quell.set_preferences(who, **options, version=versions[-1])
        return [one.stopped_by for one in (state, *state.topics.values())]
    results = []
    with quell:
        for step in steps:
            try:
                results.append(take(*step))
            except QuellError as error:
                results.append(error.status)
    return results


def assert_agree(steps: list[Step], fake: list[object], node: list[object]) -> None:
    """Names the first step that differs, with that recipient's earlier changes."""
    assert node[:len(CONTRACT)] == [result for _, result in CONTRACT]
    for index, step in enumerate(steps):
        assert fake[index] == node[index], "\n".join(
            str(one) for one in steps[:index + 1]
            if one is step or one[1] == step[1] and one[0] != "check")


def real_client(cluster: Cluster) -> Client:
    """A client that waits for a busy machine."""
    return Client([cluster.node.http], cluster.api_key, deadline=60)


def test_the_contract_in_python(fresh: Callable[[], Cluster]) -> None:
    cluster, fake, steps = fresh(), FakeQuell(), all_steps()
    assert_agree(steps, in_python(fake.client(deadline=60), fake.click, steps), in_python(
        real_client(cluster), lambda url: one_click(cluster.node, url.rpartition("/")[2]), steps))


@pytest.mark.slow
@pytest.mark.integration
@needs_node
def test_the_contract_in_node(fresh: Callable[[], Cluster], tmp_path: Path) -> None:
    cluster, steps = fresh(), all_steps()
    project = Project(tmp_path, [cluster.node.http], cluster.api_key)
    assert_agree(steps, *project.evaluate(IN_NODE, steps=steps))


@pytest.mark.parametrize("target", ["fake", "node"])
def test_the_calls_that_only_python_has(cluster: Cluster, target: str) -> None:
    who, key = address(), uuid.uuid4().hex
    with FakeQuell().client(deadline=60) if target == "fake" else real_client(cluster) as quell:
        first = quell.suppress(who, **NEWS, idempotency_key=key)
        assert quell.suppress(who, **NEWS, idempotency_key=key) == first
        with pytest.raises(QuellError, match="422"):
            quell.suppress(who, **OFFERS, idempotency_key=key)
        record, = quell.suppressions(who)
        assert record.items() >= {**NEWS, "reason": "unsubscribe", "suppressed": True}.items()
        later = quell.suppress(who, **NEWS)
        consent = quell.consent(who, **AGREED, topic="news", observed=record["ids"])
        assert consent == (1, [later.id], [{**NEWS, "reason": "unsubscribe", "since": ANY}])
        assert quell.consent(who, **AGREED, topic="news", observed=consent.left) == (1, [], [])
        prepared, (link,) = quell.prepare(who, **NEWS), quell.links([who], **NEWS)
        assert prepared.may_send and link.headers["List-Unsubscribe"] == f"<{link.url}>"
        assert quell.people([who.upper(), "nobody"]) == [prepared.person, None]


def test_own_streams_and_unsupported_calls() -> None:
    fake = FakeQuell({"digest": ["daily"]}, transactional=["account"])

    async def prepare() -> bool:
        return (await fake.async_client().prepare(address(), stream="account")).is_transactional
    assert asyncio.run(prepare())
    with fake.client() as quell:
        assert quell.check(address(), stream="digest", topic="daily").may_send
        for call in (lambda: next(quell.changes()), lambda: quell.import_list([address()], **ALL),
                     lambda: quell.suppress(domain="example.org", **ALL)):
            with pytest.raises(NotImplementedError, match="quell dev"):
                call()


@pytest.mark.integration
@needs_node
def test_the_examples_of_the_manual(tmp_path: Path) -> None:
    """They run without a node."""
    program = "\n".join([
        "import django.conf; django.conf.settings.configure()", *examples("testing.md"),
        "test_opt_out_and_outage(); test_newsletter()"])
    subprocess.run([sys.executable, "-c", program], check=True, timeout=DEADLINE,
                   env={"PYTHONPATH": f"{ROOT / 'Clients' / 'Python'}:{libraries()}"})
    page = (ROOT / "Docs" / "sending" / "testing.md").read_text()
    Project(tmp_path, [], "").run("test.mjs", re.search("```js\n(.*?)```", page, re.S)[1])
