"""What a custom page gets without asking: a working Undo, and a guard against double clicks."""

import pytest

from api import FORM, Api, Page, submit
from cluster import address, call
from scripts import deploy, needs_engine, project

pytestmark = needs_engine
# Like a template library, it escapes or encodes all but letters and digits.
PAGE = r"""export default { fetch(request, env, { link }) {
  const escaped = link.undoToken.replace(/[^a-z0-9]/gi, (one) => `&#${one.charCodeAt(0)};`);
  if (link.outcome === "one-click") return new Response("Done.");
  const field = link.outcome === "confirmed" ? `name="undo" value="${escaped}"` : 'name="confirm"';
  const head = link.outcome === "undone" ? "" : "<head><title>Mail</title></head>";
  return new Response(`${head}<form method="post"><button ${field}>Press</button></form>`,
    { status: link.recipient ? 200 : 404, headers: { "Content-Type": "text/html" } });
} };"""


@pytest.fixture(scope="module", name="api")
def _api(cluster, tmp_path_factory):
    deploy(cluster, project(tmp_path_factory.mktemp("page"), "unsubscribe", PAGE))
    return Api(cluster.node)


def post(api, path, form="confirm=1"):
    return call(api.node.http, "POST", path, form, {"Content-Type": FORM}).text


def test_undo_works_on_a_page_that_escapes_its_values(api):
    reader = address()
    path = f"/u/{api.token(reader)}"
    undo = Page(post(api, path)).form("undo")
    assert api.decision(reader) == "deny"
    submit(api.node, undo, path)
    assert api.decision(reader) == "allow"


def test_the_node_guards_each_page_that_follows_a_click(api):
    """test_double_clicks.py shows in a browser that the style works."""
    path = f"/u/{api.token(address())}"
    confirmed = post(api, path)
    pages = [confirmed, submit(api.node, Page(confirmed).form("undo"), path).text] + [
        call(api.node.http, "GET", path + "?preferences", None, {"Sec-Fetch-Site": site}).text
        for site in ("same-origin", "cross-site")]
    assert [page.count("pointer-events:none") for page in pages] == [1, 1, 1, 0]
    assert "</style></head>" in confirmed
    assert post(api, path, "List-Unsubscribe=One-Click") == "Done."
