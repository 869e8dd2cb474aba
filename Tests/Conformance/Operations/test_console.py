"""The console: what it shows and does is what the API does, for whom the key of the log-in allows.

`QUELL_PICTURES=FOLDER` keeps a picture of each page at 1,280 and 390 pixels.
"""

import contextlib
import json
import re
import urllib.parse

import pytest

from api import Api, one_click, problem
from cluster import Cluster, address, call, eventually, quell
from console import ENTER, enter, go
from fn import deploy, edit, greet
from planted import delete, linked
from tenancy import Admin

DOWN = "\ue015"
"""The down arrow."""

PAGES = ["Health", "Traffic", "Deliverability", "Recipient", "Suppression list", "Functions",
         "Lists", "Voters and repair"]


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three voters that compare only when told."""
    with Cluster(tmp_path_factory.mktemp("console") / "dev", "--worker-threads", "1",
                 "--staleness-bound", "5s", "--repair-interval", "0", nodes=3) as made:
        yield made


@pytest.fixture(scope="module")
def browser(tmp_path_factory):
    """One browser for all of this file; each test logs in anew."""
    from browser import Browser
    made = Browser(tmp_path_factory.mktemp("chromium"))
    yield made
    made.close()


def bearer(key):
    """The header of a program."""
    return {"Authorization": f"Bearer {key}"}


def log_in(node, key, **headers):
    """A log-in as the page does it: its cookie, and its headers for what follows."""
    answer = call(node.admin, "POST", "/v1/session", headers={**bearer(key), **headers})
    assert answer.status == 200, answer
    cookie = answer.header("set-cookie")
    return cookie, {
        "Cookie": cookie.split(";")[0], "Quell-Session": answer.json()["proof"],
        "Host": node.admin}


def ask(node, headers, path="/v1/status", method="GET", body=None, **query):
    """One request on the admin port."""
    if body is not None:
        headers = {**headers, "Content-Type": "application/json"}
    text = urllib.parse.urlencode(query, quote_via=urllib.parse.quote)
    return call(node.admin, method, f"{path}?{text}" if text else path,
                None if body is None else json.dumps(body), headers)


def test_files_need_nothing_from_outside(node):
    """Three files, without a key; nothing in them is fetched elsewhere or runs inside the page."""
    for path, kind in (("/", "text/html"), ("/console.css", "text/css"),
                       ("/console.js", "text/javascript")):
        answer = call(node.admin, "GET", path)
        assert answer.status == 200 and answer.media_type == kind
        policy = answer.header("content-security-policy")
        assert "default-src 'none'" in policy and "unsafe" not in policy
        assert "frame-ancestors 'none'" in policy
        assert not re.search(r"https?://|innerHTML|\bon\w+=|style=", answer.text)
        assert call(node.http, "GET", path).status == 404, "not on the public port"


def test_log_in_needs_both_halves(three):
    """The cookie alone, which other ports of the host get, opens nothing; nor does the proof."""
    node, other = three.nodes[:2]
    cookie, headers = log_in(node, three.admin_key)
    for word in ("HttpOnly", "SameSite=Strict", "Path=/v1/", "Max-Age=28800"):
        assert word in cookie
    assert three.admin_key not in cookie and "Secure" not in cookie
    assert "Secure" in log_in(node, three.admin_key, Origin="https://quell.example")[0]
    assert ask(node, headers).status == 200
    assert ask(other, headers).status == 200, "no node remembers it, and each knows it"
    for missing in ("Cookie", "Quell-Session"):
        problem(ask(node, {name: value for name, value in headers.items() if name != missing}), 401)
    _, again = log_in(node, three.admin_key)
    problem(ask(node, {**headers, "Quell-Session": again["Quell-Session"]}), 401)
    ended = ask(node, headers, "/v1/session", "DELETE")
    assert ended.status == 200 and "Max-Age=0" in ended.header("set-cookie")


def test_log_in_ends_with_its_key(three):
    """A key that is revoked opens nothing any more, whatever cookie it is in."""
    done = quell("key", "add", "guest", "--scopes", "view", "--cluster", three.file, "--json")
    _, headers = log_in(three.node, json.loads(done.stdout)["key"])
    assert ask(three.node, headers, "/v1/session").json() == {
        "role": "view", "tenant": "demo", "name": "guest", "tenant_only": True,
        "rules_active": False}
    assert quell("key", "rm", "guest", "--cluster", three.file).returncode == 0
    problem(ask(three.node, headers), 401)


def test_team_looks_at_its_own_tenant(three):
    """Scope `view`: the cluster's state, own people and lists; nothing else, and no change."""
    node, headers = three.node, bearer(three.add_key("view", sees_cluster=True))
    reader = address()
    Api(node).suppress(reader)
    assert quell("tenant", "add", "rival", "--cluster", three.file).returncode == 0
    for path in ("/v1/status", "/v1/members", "/v1/voters", "/v1/repair"):
        assert ask(node, headers, path).status == 200, path
    for path in ("/v1/streams", "/v1/topics"):
        assert ask(node, headers, path, tenant="demo").status == 200, path
    for path in ("/v1/streams", "/v1/topics", "/v1/suppressions", "/v1/check"):
        problem(ask(node, headers, path, tenant="rival"), 403)
    marks = ask(node, headers, "/v1/suppressions", tenant="demo", address=reader).json()["marks"]
    assert [mark["suppressed"] for mark in marks] == [True]
    place = {"address": reader, "stream": "marketing", "topic": "news", "reason": "unsubscribe"}
    for path, body in (("/v1/suppressions", place), ("/v1/repair", {}), ("/v1/consents", {
            **place, "observed": marks[0]["ids"], "evidence": {"method": "phone"}})):
        problem(ask(node, headers, path, "POST", body, tenant="demo"), 403)
    assert Api(node).decision(reader) == "deny"


def test_admin_port_answers_as_the_public_one(three):
    """A person's check, marks and consent: one answer at both ports, with the same refusals."""
    node, api, reader = three.node, Api(three.node), address()
    headers, place = bearer(three.admin_key), {"stream": "marketing", "topic": "news"}
    stop = {"address": reader, **place, "reason": "manual"}
    assert ask(node, headers, "/v1/suppressions", "POST", stop, tenant="demo").status == 200
    asked = ask(node, headers, "/v1/check", tenant="demo", address=reader, **place)
    assert asked.json()["results"] == [api.check(reader)]
    marks = ask(node, headers, "/v1/suppressions", tenant="demo", address=reader).json()["marks"]
    assert marks == api.marks(reader) and marks[0]["suppressed"]
    lift = {**stop, "evidence": {"method": "phone"}}
    unnamed = ask(node, headers, "/v1/consents", "POST", lift, tenant="demo")
    assert problem(unnamed, 409)["ids"] == marks[0]["ids"]
    named = {**lift, "observed": marks[0]["ids"]}
    unproved = {**named, "evidence": {}}
    problem(ask(node, headers, "/v1/consents", "POST", unproved, tenant="demo"), 400)
    lifted = ask(node, headers, "/v1/consents", "POST", named, tenant="demo")
    assert lifted.json() == {"covered": 1, "left": [], "stopped_by": []}
    eventually(lambda: api.decision(reader) == "allow", "lifted")
    problem(ask(node, headers, "/v1/check", address=reader, **place), 400)
    problem(ask(node, headers, "/v1/check", tenant="nobody", address=reader, **place), 404)


def emulate(browser, scheme):
    """Chooses the light or the dark color scheme."""
    browser.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {
        "features": [{"name": "prefers-color-scheme", "value": scheme}]})


def look(browser, name):
    """Checks the page at the present width in both schemes, and keeps the pictures."""
    width = browser.driver.execute_script("return innerWidth")
    for scheme in ("dark", "light"):
        emulate(browser, scheme)
        browser.keep_picture(f"console-{name}-{scheme}-{width}")
        assert browser.findings() == [] and not browser.overflows(), (name, scheme)


@pytest.mark.slow
@pytest.mark.parametrize("width", [1280, 390])
@pytest.mark.integration
def test_every_page_is_accessible(browser, three, width):
    """axe-core finds nothing on any page, nobody scrolls sideways, the browser refuses nothing."""
    browser.resize(width)
    browser.driver.get(f"http://{three.node.admin}/")
    browser.driver.execute_script("localStorage.clear()")
    browser.driver.get(f"http://{three.node.admin}/")
    browser.named("button", "Log in")
    look(browser, "log-in")
    enter(browser, three.node, three.admin_key)
    browser.complaints()
    for page in PAGES:
        go(browser, page)
        if page == "Recipient":
            reader = address()
            Api(three.node).suppress(reader)
            browser.write("Address", reader + ENTER)
            browser.reads("Suppression records", "Unsubscribed")
        look(browser, page.split()[0].lower())
        assert browser.complaints() == [], page
    # The rules are at work: a button without a name is one that they know.
    browser.driver.execute_script(
        "document.querySelector('main').append(document.createElement('button'))")
    assert any(one.startswith("button-name") for one in browser.findings())


@pytest.mark.integration
def test_health_names_what_is_wrong(browser, three):
    """Who is missing is said at the top, within seconds and by itself."""
    browser.resize(390)
    enter(browser, three.node, three.admin_key)
    browser.reads("there is no backup", "n1", "n2", "n3")
    eventually(lambda: "unreachable" not in browser.text(), "all are reached")
    three.nodes[1].stop()
    try:
        browser.reads("bring back n2", "the cluster tolerates: 0")
    finally:
        three.nodes[1].run()
    eventually(lambda: "tolerates: 1" in browser.text(), "well again, and the page says so")


@pytest.mark.integration
def test_lift_a_person_with_evidence(browser, three):
    """Ask, look, lift with evidence; what people wrote stays text."""
    reader, api = address(), Api(three.node)
    api.suppress(reader)
    enter(browser, three.node, three.add_key("support"))
    go(browser, "Recipient")
    browser.write("Address", reader + ENTER)
    browser.reads("Stopped", "Unsubscribed", "news (marketing)")
    assert "All marketing mail Partly stopped" in " ".join(browser.text().split())
    browser.press("Stop or resubscribe")
    browser.press("Cancel")
    assert api.decision(reader) == "deny"
    browser.press("Stop or resubscribe")
    browser.named("input", "news (marketing): Unsubscribed").send_keys(" ")
    browser.named("select", "How they agreed").send_keys(DOWN)
    browser.write("Where the consent is recorded", "<img src=x onerror=alert(1)>")
    assert browser.findings() == []
    browser.press("Save")
    browser.reads("Removed: news (marketing), Unsubscribed.")
    eventually(lambda: api.decision(reader) == "allow", "lifted")
    eventually(lambda: api.marks(reader)[0].get("consents"), "the evidence is there")
    browser.write("Address", reader + ENTER)
    browser.reads("<img src=x onerror=alert(1)>", "History")
    assert browser.driver.execute_script("return document.images.length") == 0


@pytest.mark.slow
@pytest.mark.integration
def test_support_turns_one_topic_back_on(browser, three):
    """The wide opt-out stays, and so does one that arrives while the dialog is open."""
    reader, api = address(), Api(three.node)
    api.suppress(reader, stream="*", topic="*")
    enter(browser, three.node, three.add_key("support"))
    go(browser, "Recipient")

    def choose_news():
        browser.press("Stop or resubscribe")
        browser.named("input", "Only news (marketing)").send_keys(" ")
        browser.named("select", "How they agreed").send_keys(DOWN)
        browser.write("Where the consent is recorded", "ticket 7")
    browser.write("Address", reader + ENTER)
    choose_news()
    api.suppress(reader)
    browser.press("Save")
    browser.reads("has opted out since")
    assert api.decision(reader) == "deny"
    choose_news()
    browser.named("input", "news (marketing)").send_keys(" ")
    browser.press("Save")
    browser.reads("because you also chose to stop it")
    assert api.decision(reader) == "deny"
    choose_news()
    for width in (390, 1280):
        browser.resize(width)
        look(browser, "dialog")
    browser.press("Save")
    browser.reads("Resubscribed: news (marketing). Still stopped: offers (marketing).",
                  'Exception to "All mail: Unsubscribed"\tin effect', "ticket 7")
    assert (api.decision(reader), api.decision(reader, topic="offers")) == ("allow", "deny")
    for width in (390, 1280):
        browser.resize(width)
        look(browser, "exception")


@pytest.mark.slow
@pytest.mark.integration
def test_team_finds_no_button_that_changes(browser, three):
    """A log-in of scope `view` sees its people, and nothing that it may not press."""
    reader = address()
    Api(three.node).suppress(reader)
    enter(browser, three.node, three.add_key("view", sees_cluster=True))
    eventually(lambda: browser.driver.title == "Recipient - Quell", "the tenant's first page")
    for page in PAGES:
        go(browser, page)
        if page == "Recipient":
            browser.write("Address", reader + ENTER)
            browser.reads("Unsubscribed")
        buttons = browser.driver.execute_script(
            "return [...document.querySelectorAll('button')].map(one => one.textContent)")
        assert set(buttons) <= {"Log out", "Look up"}, (page, buttons)
    browser.press("Log out")
    browser.reads("You are logged out.")


@pytest.mark.slow
@pytest.mark.integration
def test_roll_a_function_back(browser, three, tmp_path):
    """The version before serves again."""
    folder = greet(tmp_path)
    first = deploy(three, folder)["digest"]
    edit(folder, "Sources/Greet.swift", '"Hello, "', '"Welcome, "')
    edit(folder, "fixtures/hello.txt", "Hello,", "Welcome,")
    edit(folder, "fixtures/nobody.txt", "Hello,", "Welcome,")
    second = deploy(three, folder)["digest"]
    assert first != second
    enter(browser, three.node, three.admin_key)
    go(browser, "Functions")
    browser.reads(second[:12], "greet")
    browser.press("Roll back greet")
    browser.press("Roll back")
    browser.reads(f"Rolled back greet to {first[:12]}.")
    eventually(lambda: call(three.node.http, "GET", "/f/greet/Ada").text.startswith("Hello"),
               "the first version answers")

    deploy(three, folder, "--canary", "10")
    go(browser, "Health")
    go(browser, "Functions")
    browser.reads("Running as a canary", "10 %")
    browser.keep_picture("canary")
    assert browser.findings() == []
    browser.press("Promote greet")
    browser.press("Promote")
    browser.reads("The canary of greet has ended.")
    eventually(lambda: call(three.node.http, "GET", "/f/greet/Ada").text.startswith("Welcome"),
               "the canary answers everybody")


@pytest.mark.slow
@pytest.mark.integration
def test_cache_nodes(browser, fresh):
    """A lost cache node is a problem, and stays in the list."""
    one = fresh(caches=1)
    cache = one.caches[0]
    enter(browser, one.node, one.admin_key)
    browser.reads("Cache nodes", cache.name)
    cache.kill()
    browser.reads(f"cache node {cache.name} in region local crashed", "lost")
    assert browser.findings() == []


@pytest.mark.slow
@pytest.mark.integration
def test_traffic(browser, fresh):
    """Plots, budgets and lists say what the node has done; a team sees its own lists alone."""
    one = fresh()
    api, readers = Api(one.node), [address() for _ in range(3)]
    for reader in readers:
        one_click(one.node, api.token(reader))
    api.check_many(readers + [address() for _ in range(1_200)])
    assert quell("import", "-", "--stream", "marketing", "--cluster", one.file,
                 stdin="".join(f"list.{n}@people.example\n" for n in range(2_500))).returncode == 0
    browser.resize(1280)
    enter(browser, one.node, one.admin_key)
    go(browser, "Traffic")
    browser.reads("Opt-outs by link\n3 in total", "Checks allowed\n1,200 in total", "0 of 1,203",
                  "100 %", "2,500")
    bars = browser.driver.execute_script(
        "return [...document.querySelectorAll('figure path')].map(one => one.getBBox().height > 0)")
    assert bars == [True, True, False, True, True, False]
    browser.keep_picture("traffic")
    assert quell("tenant", "add", "rival", "--cluster", one.file).returncode == 0
    rival = json.loads(quell("key", "add", "look", "--tenant", "rival", "--scopes", "view",
                             "--no-tenant-only", "--json", "--cluster", one.file).stdout)["key"]
    traffic = ask(one.node, bearer(rival), "/v1/traffic").json()
    assert traffic["imports"] == [] and not any(traffic["minutes"].values())
    assert ask(one.node, bearer(rival), "/v1/counts", tenant="rival").json()["counts"] == []
    problem(ask(one.node, bearer(rival), "/v1/counts", tenant="demo"), 403)


def test_support_changes_recipients_only(three):
    """Scope `support` stops mail for its own tenant, and cannot erase or operate."""
    node, headers = three.node, bearer(three.add_key("support"))
    stop = {"address": address(), "stream": "marketing", "reason": "manual"}
    assert ask(node, headers, "/v1/suppressions", "POST", stop, tenant="demo").status == 200
    problem(ask(node, headers, "/v1/suppressions", "POST", stop, tenant="rival"), 403)
    for reason in ("legal", "erasure"):
        body = {"address": address(), "stream": "*", "reason": reason}
        problem(ask(node, headers, "/v1/suppressions", "POST", body, tenant="demo"), 403)
    problem(ask(node, headers, "/v1/repair", "POST", {}), 403)
    change = {"address": address(), "stream": "marketing", "topics": {"news": False}}
    assert ask(node, headers, "/v1/preferences", "PUT", change, tenant="demo").status == 200
    for key, tenant in ((headers, "rival"), (bearer(three.add_key("view")), "demo")):
        problem(ask(node, key, "/v1/preferences", "PUT", change, tenant=tenant), 403)


@pytest.mark.slow
@pytest.mark.integration
def test_deliverability(browser, fresh, tmp_path):
    """The page plots a tenant's counts; it and the HTML report pass axe-core in both schemes."""
    one = fresh()
    api = Api(one.node)
    for tag, domain in (("spring", "gmail.com"), ("<b>sale</b>", "yahoo.com")):
        people = [f"p{n}@{domain}" for n in range(1_000)]
        place = {"stream": "marketing", "topic": "news", "tag": tag}
        api.ok("POST", "/v1/check", {"addresses": people, **place})
        for person, reason in zip(people, ["unsubscribe"] * 5 + ["complaint", "hard_bounce"]):
            where = place if reason == "unsubscribe" else {"stream": "*", "tag": tag}
            api.ok("POST", "/v1/suppressions", {"address": person, "reason": reason, **where})
    for number in range(3):
        api.suppress(f"untagged{number}@yahoo.com", reason="complaint")
    eventually(lambda: [(row["suppressed"], row["allowed"]) for row in api.ok(
        "GET", "/v1/counts?by=tag")["counts"]] == [(3, 0)] + [(7, 1_000)] * 2, "the counts")
    report = tmp_path / "report.html"
    report.write_text(quell("report", people[0], "--format", "html", "--cluster", one.file).stdout)
    key = one.add_key("view")
    for scheme, width in (("dark", 390), ("dark", 1280), ("light", 390), ("light", 1280)):
        emulate(browser, scheme)
        browser.resize(width)
        browser.driver.get(report.as_uri())
        browser.reads(people[0])
        browser.keep_picture(f"report-{scheme}-{width}")
        assert browser.findings() == [] and not browser.overflows()
        enter(browser, one.node, key)
        browser.complaints()
        go(browser, "Deliverability")
        browser.reads("By mailbox provider", "Not reported by Gmail", "<b>sale</b>",
                      "0.10 %, at or above 0.1 %; omits 3 without a tag")
        browser.keep_picture(f"deliverability-{scheme}-{width}")
        assert browser.findings() == [] and browser.complaints() == [] and not browser.overflows()


@pytest.mark.slow
@pytest.mark.integration
def test_gmail_does_not_dilute_the_complaint_rate(browser, fresh):
    one = fresh()
    api = Api(one.node)
    people = [f"_p{n}@{'example.org' if n < 250 else 'gmail.com'}" for n in range(2_000)]
    api.ok("POST", "/v1/check", {"addresses": people, "stream": "marketing", "tag": "sale"})
    api.ok("POST", "/v1/suppressions",
           {"address": people[0], "reason": "complaint", "stream": "*", "tag": "sale"})
    eventually(lambda: [(row["suppressed"], row["allowed"]) for row in api.ok(
        "GET", "/v1/counts?by=tag")["counts"]] == [(1, 2_000)], "the counts")
    enter(browser, one.node, one.add_key("view"))
    go(browser, "Deliverability")
    browser.reads("By campaign", "sale")
    assert "0.40 %, at or above 0.3 %" in browser.text().partition("By campaign")[2]
    assert "Complaints by tenant" not in browser.text()
    enter(browser, one.node, one.admin_key)
    go(browser, "Deliverability")
    browser.named("summary", "Complaints by tenant").send_keys(ENTER)
    browser.reads("most complaints first")
    table = browser.text().partition("most complaints first")[2].partition("Period")[0]
    assert "demo" in table and "0.40 %, at or above 0.3 %" in table
    assert browser.findings() == [] and not browser.overflows()


@pytest.mark.slow
@pytest.mark.integration
def test_repair_with_its_differences(browser, three, tmp_path):
    """Marks that are missing on one node are counted, then mended."""
    victim = three.nodes[2]
    fill_more(three, 300, tmp_path)
    victim.stop()
    planted = delete(victim, every=10)
    victim.run(wait=False)
    linked(victim)
    assert planted >= 30
    enter(browser, three.node, three.admin_key)
    go(browser, "Voters and repair")
    browser.press("Compare")
    browser.reads(f"{planted} records differ.", "n3")
    browser.press("Compare and repair")
    browser.reads(f"{planted} records differed and were repaired.")
    browser.press("Compare")
    browser.reads("All nodes have the same records.")
    eventually(victim.is_ready, "n3 trusts itself again")


@pytest.mark.slow
@pytest.mark.integration
def test_lists_of_many_tenants(browser, fresh):
    """The page loads 20 tenants; the search reaches the others, and survives adding a stream."""
    one = fresh()
    with contextlib.closing(Admin(one.node)) as admin:
        for number in range(24):
            admin.post("/v1/tenants", name=f"shop-{number:02}")
    browser.resize(390)
    enter(browser, one.node, one.admin_key)
    go(browser, "Lists")
    assert "Showing 20 of 25 tenants." in browser.text() and "shop-23" not in browser.text()
    browser.write("Tenant name begins with", "Shop-23" + ENTER)
    browser.reads("Showing 1 of 1 tenants.", "shop-23")
    browser.write("New stream", "alerts" + ENTER)
    browser.reads("Added: alerts.", "shop-23", "In stream")
    assert "alerts" in quell("stream", "list", "--tenant", "shop-23", "--cluster", one.file).stdout
    assert browser.findings() == [] and not browser.overflows()


def fill_more(cluster, count, tmp_path):
    """Imports people beside those that earlier tests have left."""
    file = tmp_path / "list.csv"
    file.write_text("\n".join(f"list.{n}@people.example" for n in range(count)))
    done = quell("import", str(file), "--cluster", str(cluster.file), "--stream", "marketing")
    assert done.returncode == 0, done.stderr
    for node in cluster.nodes:  # digests are equal before the first checkpoint, too
        eventually(lambda: node.status()["marks"]["count"] >= count, f"the list at {node.name}")
    cluster.settle()
