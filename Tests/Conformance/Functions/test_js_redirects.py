"""A name in a redirect's target does not cost the opt-out."""

import pytest

from api import Api
from cluster import address
from scripts import deploy, needs_engine, project

pytestmark = needs_engine
HANDLER = """export default { async fetch(request, env, ctx) {
  if (request.method !== "POST") return new Response("ok");
  const { email, name } = await request.json(), location = `/thanks?a=%20&name=${name}`;
  ctx.suppress({ address: email, reason: "unsubscribe" });
  return ctx.path === "helper"
    ? Response.redirect(location, 303) : new Response(null, { status: 303, headers: { location } });
} };"""


@pytest.fixture(scope="module", name="api")
def _api(cluster, tmp_path_factory):
    deploy(cluster, project(
        tmp_path_factory.mktemp("leave"), "leave", HANDLER,
        "capabilities: {stage: [suppress]}\nroutes: [{path: /f/leave/*, methods: [POST]}]"))
    return Api(cluster.node)


@pytest.mark.parametrize("path", ["helper", "header"])
@pytest.mark.parametrize("name, encoded", [
    ("Zoë", "Zo%C3%AB"), ("Ada L", "Ada%20L"), ("a\tb\x7f", "a%09b%7F"), ("\ud83d", "%EF%BF%BD")],
    ids=["accent", "space", "controls", "half-emoji"])
def test_the_location_is_encoded(api, path, name, encoded):
    reader = address()
    answer = api.send("POST", f"/f/leave/{path}", {"email": reader, "name": name})
    assert (answer.status, answer.header("Location")) == (303, f"/thanks?a=%20&name={encoded}")
    assert api.decision(reader) == "deny"
