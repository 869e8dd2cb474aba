"""No request sees what another wrote, wherever in a script's memory that was."""

import random

from cluster import raw
from scripts import deploy, needs_engine, project

pytestmark = needs_engine
SCRIBBLER = """
    const table = new Uint32Array(100000).map((_, at) => at * 2654435761);
    const people = Array.from({ length: 2000 }, (_, at) => ({ name: `p${at}` }));
    let calls = 0;
    export default { async fetch(request, env, ctx) {
      const [action, text] = ctx.path.split("-"), at = Number(text);
      if (action === "poke") { table[at]++; people[at % 2000].name += "secret"; }
      if (action === "copy") table.copyWithin(at, 0, 3000);
      if (action === "hash") {
        table.set(new Uint32Array(await crypto.subtle.digest("SHA-256", new Uint8Array(at))), at);
      }
      if (action === "grow") new Uint8Array(at * 30).fill(9);
      if (action === "loop") for (let next = at; ; next += 1021) table[next % 100000]++;
      let sum = 0;
      if (action === "sum") {
        // A loop over the table would take most of the deadline on a slow machine.
        sum = new Uint32Array(await crypto.subtle.digest("SHA-256", table))[0];
        for (const person of people) sum += person.name.length;
      }
      return new Response(`[${calls++} ${sum}]`);
    } };"""


def test_no_write_outlives_its_request(cluster, tmp_path):
    limits = "limits: {deadline_ms: 50, memory_pages: 128}"
    deploy(cluster, project(tmp_path, "scribbler", SCRIBBLER, limits, entry="src/index.js"))
    dice = random.Random(1)

    def sum_after(actions):
        """One connection, so that one instance serves all of the requests."""
        paths = [f"{action}-{dice.randrange(90000)}" for action in actions]
        heads = [f"GET /f/scribbler/{path} HTTP/1.1\r\nHost: quell\r\n" for path in [*paths, "sum"]]
        requests = "\r\n".join(heads) + "Connection: close\r\n\r\n"
        answers = raw(cluster.node.http, requests.encode())
        assert answers.count(b"[0 0]") == len(actions) - actions.count("loop")
        return answers.rpartition(b"\r\n")[2]

    first = sum_after([])
    assert first.startswith(b"[0 ")
    # Small writes come first, so that pages are noted one by one before a call writes many.
    for last in ("poke", "grow", "hash", "loop", "copy", "grow"):
        small = dice.choices(["poke", "copy", "hash"], [8, 1, 1], k=300)
        assert sum_after(small) == first
        assert sum_after([*small, last]) == first
