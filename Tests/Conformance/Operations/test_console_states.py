"""The console shows no old or bad state as good, and shows the result of every action."""

import signal

import pytest

from api import Api
from cluster import FULL, Cluster, address, call, eventually, quell
from console import ENTER, enter, go
from fn import activation, admin, edit
from joining import joiner
from scripts import deploy, needs_engine, project

pytestmark = [pytest.mark.integration, pytest.mark.slow, needs_engine]
HOOK = """export default { async fetch(request, env, ctx) {
  const address = await request.text();
  if (address === "error") return new Response("no", { status: 500 });
  if (address.startsWith("log")) console.log(address);
  if (address.includes("@") && %s) ctx.suppress({ address, reason: "unsubscribe" });
  return new Response("ok");
} };"""
MANIFEST = """capabilities: {stage: [suppress]}
routes: [{path: /f/hook/*, methods: [POST]}]
limits: {deadline_ms: 50, staged_effects: 1}"""
REVERSED = "a\u2069\u202eb \u05d0\u05d1 12"


@pytest.fixture(scope="module")
def browser(tmp_path_factory):
    from browser import Browser
    made = Browser(tmp_path_factory.mktemp("chromium"))
    yield made
    made.close()


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Three voters, a cache node in the region eu, and a webhook that stores opt-outs."""
    folder = tmp_path_factory.mktemp("states")
    with Cluster(folder / "dev", "--worker-threads", "1", "--repair-interval", "0",
                 "--staleness-bound", "5s", nodes=3) as made:
        made.cache = joiner(made, "c1", "edge", made.node.entry["peer"],
                            flags=(("--storage-mode", "cache"), ("--region", "eu")))
        deploy(made, hook(folder, "true"))
        eventually(lambda: len(figures(made)) == 4, "the webhook on all nodes")
        yield made


@pytest.fixture
def shadow(site):
    """A shadow that loses every opt-out, and has lost three."""
    losing = hook(site.dir, "false")
    assert quell("fn", "shadow", "hook", str(losing), "--percent", "100",
                 "--cluster", site.file).returncode == 0
    eventually(lambda: activation(site, "hook")["lagging"] == [], "the shadow on all nodes")

    def has_lost():
        post(site.node, address())
        return activation(site, "hook")["comparison"]["changed"] >= 3
    eventually(has_lost, "three lost opt-outs")
    yield
    admin(site, site.node, "POST", "/v1/functions/shadow", {"name": "hook", "percent": 0})


def hook(parent, condition):
    """A webhook that stores an opt-out if this JavaScript expression is true."""
    folder = project(parent, "hook", HOOK % condition, MANIFEST)
    (folder / "fixtures" / "smoke.http").write_text("POST /f/hook/\n\nfine")
    return folder


def figures(site):
    return admin(site, site.node).json()["figures"]


def post(node, body):
    headers = {"Authorization": f"Bearer {node.cluster.api_key}", "Content-Type": "text/plain"}
    answer = call(node.http, "POST", "/f/hook/", body.encode(), headers)
    assert answer.status not in (401, 404), answer


def run(browser, script, *arguments):
    return browser.driver.execute_script(script, *arguments)


def refresh(browser):
    """Refreshes the page as its timer does."""
    run(browser, "return fill(visit)")


def rows(browser, *first):
    """The cells of each row that starts with one of these, and whether any is green."""
    return run(browser, """return [...document.querySelectorAll("tbody tr")]
        .filter(row => arguments[0].includes(row.cells[0].textContent))
        .map(row => [[...row.cells].map(cell => cell.textContent), !!row.querySelector(".well")])
        """, first)


def is_announced_in_view(browser, words):
    return run(browser, """return [...document.querySelectorAll("[role=alert], [role=status]")]
        .filter(one => one.textContent.includes(arguments[0]))
        .map(one => one.getBoundingClientRect())
        .some(box => box.top >= 0 && box.bottom <= innerHeight)""", words)


def block(browser, *patterns):
    browser.driver.execute_cdp_cmd("Network.enable", {})
    browser.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": list(patterns)})


def check_looks(browser, name):
    for width, scheme in [(390, "dark"), (1280, "light")] if FULL else [(390, "dark")]:
        browser.resize(width)
        browser.use_scheme(scheme)
        browser.keep_picture(f"{name}-{width}")
        assert browser.findings() == [] and not browser.overflows()


def test_figures_name_their_node_and_region(site):
    found = {one["node"]: (one["id"], one["region"]) for one in figures(site)}
    assert found["n1"] == (site.node.status()["node_id"], "local")
    cache, = admin(site, site.node, path="/v1/members/caches").json()["caches"]
    assert found["c1"] == (cache["id"], "eu")


def test_a_handler_that_fails_in_one_region(browser, site):
    enter(browser, site.node, site.admin_key)
    go(browser, "Functions")

    def is_shown():
        post(site.cache, "error")
        post(site.node, "fine")
        found = {cells[0]: cells for cells, _ in rows(browser, "All regions", "eu", "local")}
        return (found["eu"][4], found["local"][4]) == ("failing", "no errors") and found
    found = eventually(is_shown, "the page refreshes itself", every=0.3)
    assert found["All regions"][2] == found["eu"][2] != found["local"][2] == "0"
    assert "Failing in eu." in browser.text()
    browser.keep_picture("region")
    go(browser, "Health")
    browser.reads("function hook failed", "Open Functions")
    assert "`" not in browser.text()
    assert "quell fn logs hook" in run(
        browser, "return [...document.querySelectorAll('code')].map(one => one.textContent)")


def test_rates_skip_counts_that_are_new_or_have_fallen(browser, site):
    enter(browser, site.node, site.admin_key)
    go(browser, "Lists")
    browser.driver.refresh()  # The Health page may still be reading the functions.
    browser.reads("Topics")
    steps = [
        (0, [("a", "v1", 100, 0), ("b", "v1", 500, 0)]),
        (30, [("a", "v1", 110, 5), ("b", "v1", 7, 0), ("c", "v1", 9000, 9000)]),
        (60, [("a", "v2", 400, 9), ("b", "v1", 10, 0)]),
        (600, [("a", "v2", 900, 9)]),
    ]
    # Each error is a failed call that also got a 503.
    rates = run(browser, """return (async () => {
        const rates = [];
        for (const [seconds, all] of arguments[0]) {
          Date.now = () => seconds * 1000;
          const figures = all.map(([id, digest, calls, failed]) => ({ node: "c1", name: "f", id,
            digest, calls, failed, responses_5xx: failed, responses_503: failed }));
          window.fetch = async () => Response.json({ figures, activations: [] });
          rates.push(totalRate((await functionListing()).figures));
        }
        return rates;
      })()""", steps)
    assert rates == [None, {"calls": 20, "errors": 10}, {"calls": 6, "errors": 0}, None]


def health_with(browser, path, change):
    """The text of Health after `change`, a script, has edited one route's response, `body`."""
    run(browser, f"""window.realFetch ??= fetch;
        window.fetch = async (url, options) => {{
          const response = await realFetch.call(window, url, options);
          if (!response.url.split("?")[0].endsWith("{path}")) return response;
          const body = await response.json();
          {change};
          return Response.json(body);
        }}""")
    refresh(browser)
    return browser.text()


def test_health_counts_cache_nodes_and_silent_members(browser, site):
    enter(browser, site.node, site.admin_key)
    browser.reads("Zones")
    for change in ('body.caches[0].state = "loading"', 'body.caches[0].lagging = ["hook"]'):
        assert "is healthy" not in health_with(browser, "/caches", change)
        assert not rows(browser, "c1")[0][1]
    health_with(browser, "/caches", 'body.unreported = ["n2"]')
    assert run(browser, """return [...document.querySelectorAll("[aria-label=Zones] tbody tr")]
        .reduce((sum, row) => sum + Number(row.cells[1].textContent), 0)""") == 2


def test_a_rule_that_denies_everything(browser, site):
    folder = project(site.dir, "strict", 'export default { check: () => ({ deny: "closed" }) };',
                     "reasons: [closed]\nlimits: {deadline_ms: 50}")
    edit(folder, "function.yaml", "kind: http",
         "kind: check\nclasses: [marketing, transactional]")
    (folder / "fixtures" / "smoke.http").write_text("GET /v1/check?stream=marketing&address=a@b.de")
    deploy(site, folder, "--shadow", "100")
    eventually(lambda: Api(site.node).check(address())
               and activation(site, "strict")["comparison"]["changed"], "a denial")
    enter(browser, site.node, site.admin_key)
    browser.reads("The shadow is stricter in over a fifth of outcomes.")
    assert "is healthy" not in browser.text()
    go(browser, "Functions")
    assert "the new version gave the reason closed" in rows(browser, "allow_to_deny")[0][0][3]
    browser.press("Promote strict")
    assert "over a fifth" in run(browser, "return document.querySelector('dialog').innerText")
    admin(site, site.node, "POST", "/v1/functions/shadow", {"name": "strict", "percent": 0})


def test_a_shadow_that_loses_opt_outs(browser, site, shadow):
    enter(browser, site.node, site.admin_key)
    browser.reads("hook runs a shadow", "The shadow loses opt-outs.")
    go(browser, "Functions")
    (kind, _), = rows(browser, "loses_unsubscribe")
    assert kind[1] == "loses opt-outs" and int(kind[2]) >= 3 and "with 0 suppressions" in kind[3]
    assert "healthy" not in browser.text() and "No error." not in browser.text()
    check_looks(browser, "shadow")

    browser.resize(390)
    browser.named("summary", "Recent log lines").send_keys(ENTER)
    browser.press("Promote hook")
    assert "loses opt-outs" in run(browser, "return document.querySelector('dialog').innerText")
    browser.press("Promote")
    browser.reads("nothing was promoted")
    assert run(browser, "return scrollY") > 500
    post(site.cache, "log this line")
    eventually(lambda: refresh(browser) or "log this line" in browser.text(), "the open log grows")
    assert is_announced_in_view(browser, "nothing was promoted")
    assert browser.driver.switch_to.active_element.accessible_name == "Promote hook"
    browser.keep_picture("refusal")

    browser.press("End shadow hook")
    browser.press("End shadow")
    browser.named("button", "Roll back hook")
    assert is_announced_in_view(browser, "The shadow of hook has ended.")


def test_a_failing_canary_has_its_own_row(browser, site):
    failing = hook(site.dir, "true")
    edit(failing, "src/index.ts", '"error"', '"new"')
    deploy(site, failing, "--canary", "100", "--region", "eu", "--no-compare")
    enter(browser, site.node, site.admin_key)
    browser.reads("hook runs a canary", "100 % in eu")
    go(browser, "Functions")

    def is_shown():
        post(site.cache, "new")
        refresh(browser)
        return "The canary is failing." in browser.text()
    eventually(is_shown, "the canary's errors", every=0.3)
    assert rows(browser, "Canary, wherever it runs")[0][0][4] == "failing"
    eventually(lambda: "canary errors" in rows(browser, "eu")[0][0][4], "the canary's region")
    browser.keep_picture("failing-canary")
    browser.press("End canary hook")
    browser.press("End canary")
    browser.reads("The canary of hook has ended.")


def test_a_rollback_does_not_undo_an_unseen_change(browser, site):
    enter(browser, site.node, site.admin_key)
    go(browser, "Functions")
    assert run(browser, """arguments[0].click();
        return getComputedStyle(document.querySelector("dialog button")).pointerEvents""",
               browser.named("button", "Roll back hook")) == "none", "a double click confirms"
    newer = deploy(site, hook(site.dir, "1"))["digest"]
    browser.press("Roll back")
    browser.reads("has another generation")
    assert activation(site, "hook")["digest"] == newer


def test_a_cache_node_shows_what_it_knows(browser, site):
    enter(browser, site.cache, site.admin_key)
    browser.reads("Lease", "ms old", "Open the console of a voter")
    assert "No current data" not in browser.text()
    browser.keep_picture("cache-health")
    go(browser, "Functions")
    browser.reads("knows only its own calls")
    assert "All regions" not in browser.text() and "Roll back" not in browser.text()
    for page in ["Voters and repair", *(["Traffic", "Deliverability"] if FULL else [])]:
        go(browser, page)
        browser.reads("Open the console of a voter")


@pytest.mark.parametrize("page, pattern, remains", [
    ("Health", "*/v1/status", "Round trip"),
    ("Health", "*/v1/members", "Lease"), ("Health", "*/v1/functions", "Cache nodes"),
    ("Voters and repair", "*/v1/voters", "Compare"), ("Lists", "*/v1/topics*", "demo"),
    ("Deliverability", "*by=provider*", "By day"), ("Recipient", "*/v1/history*", "Allowed"),
    ("Recipient", "*/v1/check*", "no suppression"),
])
def test_a_failed_request_spoils_only_its_section(browser, site, page, pattern, remains):
    block(browser, pattern)
    try:
        enter(browser, site.node, site.admin_key)
        go(browser, page)
        if page == "Recipient":
            browser.write("Address", address() + ENTER)
        browser.reads("No current data", remains)
        assert "is healthy" not in browser.text()
    finally:
        block(browser)


def test_a_change_that_partly_fails_reports_both_parts(browser, site):
    reader, api = address(), Api(site.node)
    api.suppress(reader)
    enter(browser, site.node, site.admin_key)
    go(browser, "Recipient")
    browser.write("Address", reader + ENTER)
    browser.press("Stop or resubscribe")
    for name in ("offers (marketing)", "news (marketing): Unsubscribed"):
        browser.named("input", name).send_keys(" ")
    browser.named("select", "How they agreed").send_keys("By phone")
    browser.write("Where the consent is recorded", "ticket 7")
    block(browser, "*/v1/consents*")
    try:
        browser.press("Save")
        browser.reads("does not respond")
    finally:
        block(browser)
    assert is_announced_in_view(browser, "Stopped: offers (marketing).")
    assert is_announced_in_view(browser, "does not respond")


def test_text_cannot_reverse_its_neighbours(browser, site):
    deploy(site, hook(site.dir, "2"), "--message", REVERSED)
    enter(browser, site.node, site.admin_key)
    go(browser, "Functions")
    browser.reads("a\\u{2069}\\u{202E}b")
    # Without isolation, the number would be drawn to the left of the Hebrew word.
    word, digits = run(browser, """const word = document.querySelector("td bdi");
        word.parentNode.style.whiteSpace = "nowrap";
        const after = document.createRange();
        after.selectNode(word.nextSibling);
        return [word, after].map(one => one.getBoundingClientRect().left)""")
    assert word < digits


def test_a_node_that_hangs_turns_the_page_grey(browser, site):
    enter(browser, site.nodes[1], site.admin_key)
    browser.reads("alive")
    color = "return getComputedStyle(document.querySelector('.well')).color"
    green = run(browser, color)
    site.nodes[1].pause()
    try:
        eventually(lambda: run(browser, "visit.filledAt -= 20_000") or
                   is_announced_in_view(browser, "out of date") and run(browser, color) != green,
                   "the notice")
    finally:
        site.nodes[1].signal(signal.SIGCONT)
    eventually(lambda: refresh(browser) or "out of date" not in browser.text(), "current data")


def test_nodes_that_are_down_are_grey(browser, site, shadow):
    """This test comes last, because it leaves three nodes down."""
    post(site.nodes[2], "fine")
    site.nodes[2].kill()
    site.cache.kill()
    enter(browser, site.node, site.admin_key)
    browser.reads("voter n3 is unreachable", "cache node c1 in region eu")
    check_looks(browser, "down")
    for page, names in (("Health", ["n3", "c1"]), ("Functions", ["n3", "c1", "eu"]),
                        ("Voters and repair", ["n3"])):
        go(browser, page)
        for name in names:
            found = rows(browser, name)
            assert found, (page, name)
            for cells, is_green in found:
                assert not is_green and {
                    "unreachable", "lost", "not reporting", "not connected", "no figures from c1",
                } & set(cells), (page, cells)
        browser.keep_picture("down-" + page.split()[0])
    browser.press("Compare")
    browser.reads("The comparison with n3 did not complete.")
    assert "All nodes have" not in browser.text()

    site.nodes[1].kill()
    go(browser, "Recipient")
    eventually(lambda: is_announced_in_view(browser, "This node is not ready"), "no majority")
