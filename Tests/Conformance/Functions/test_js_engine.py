"""The parts of the script library that are written in C: their parsers, memory and speed."""

import json

import pytest

from api import Api
from bare_engine import ENGINE, Script, body_of, request
from engine_fuzz import TARGETS, fuzz
from engine_memory import BODIES, CASES, fits, fitting_bodies
from scripts import deploy, needs_engine, project

pytestmark = needs_engine


@pytest.mark.slow
@pytest.mark.parametrize("target", TARGETS)
def test_a_parser_agrees_with_its_reference(target):
    """`make fuzz TARGET=scripts` tries new seeds."""
    assert fuzz(target, seed=1, count=400) > 0.1


@pytest.mark.parametrize("name", CASES)
def test_what_fitted_in_release_0_8_still_fits(name):
    assert fits(ENGINE, name, CASES[name][2])


@pytest.mark.parametrize("name", BODIES)
def test_a_large_body_that_fitted_in_release_0_8_still_fits(name):
    sizes = BODIES[name][3]
    assert fitting_bodies(ENGINE, name, sizes) == set(sizes)


def test_from_hex():
    script = Script("""export default { fetch: () => Response.json(
      ["", "00fF9a", "abc", "0g", "@0", "0 ", "é", 12].map((digits) => {
        try { return [...Uint8Array.fromHex(digits)]; } catch (error) { return error.name; }
      })) };""")
    assert json.loads(body_of(script.call(request({})))) == [
        [], [0, 255, 154], *["SyntaxError"] * 5, "TypeError"]


def test_a_pattern_may_nest_hundreds_of_groups():
    """Generated patterns do, and the compiler's inlining decides how many fit into the stack."""
    script = Script("""const pattern = new RegExp(`${"(?:".repeat(800)}a${")".repeat(800)}`);
      export default { fetch: () => Response.json(pattern.test("a")) };""")
    assert body_of(script.call(request({}))) == b"true"


@pytest.mark.alone
def test_a_webhook_stores_8000_opt_outs_in_one_call(fresh, tmp_path):
    """Quell's own `ctx.suppress` must not use up the deadline."""
    one = fresh()
    deploy(one, project(tmp_path, "crm", """
        export default { async fetch(request, env, ctx) {
          for (const event of request.body ? await request.json() : []) {
            ctx.suppress({ address: event.email, reason: "unsubscribe", stream: "marketing" });
          }
          return new Response("ok");
        } };""", """capabilities: {stage: [suppress]}
routes: [{path: /f/crm/*, methods: [POST]}]
limits: {deadline_ms: 50, staged_effects: 8192, request_bytes: 1081344, response_bytes: 524288,
  memory_pages: 256}"""))
    api, people = Api(one.node), [f"reader{n}@example.com" for n in range(8_000)]
    events = json.dumps([{"email": person} for person in people]).encode()
    assert api.send("POST", "/f/crm/", events).status == 200
    decisions = [result["decision"] for result in api.check_many([*people, "other@example.com"])]
    assert decisions == ["deny"] * 8_000 + ["allow"]
