"""Titles, state, languages and looks of the pages that recipients see."""

import itertools
import json

import pytest

from api import FORM, Api, Page
from cluster import Cluster, address, call, eventually
from scripts import deploy, example, needs_engine, project
from subscriber import add_topic, manage_path, read, run

LANGUAGES = ["de", "fr", "es", "it", "pt", "pt-BR", "nl", "pl", "ar", "ja"]


@pytest.fixture(scope="module", name="shop")
def _shop(tmp_path_factory):
    """A sender with titles, a hidden topic, a light color and a sign-up page."""
    with Cluster(tmp_path_factory.mktemp("pages") / "dev", "--worker-threads", "2") as made:
        for name in ("events", "winback"):
            add_topic(made, name)
        for name, *flags in (
                ("news", "--title", "Weekly news", "--description", "New books, every Friday."),
                ("news", "--title", "Wochenpost", "--language", "de"),
                ("offers", "--title", "Offers & sales", "--description", "At most twice a month."),
                ("events", "--title", "Readings near you"), ("winback", "--hidden")):
            run(made, "topic", "set", name, "--stream", "marketing", *flags)
        run(made, "stream", "set", "marketing", "--title", "News and offers")
        run(made, "pages", "--name", "Acme Books", "--color", "#ffd400", "--contact",
            "help@acme.example", "--signup-url", "https://acme.example/subscribe")
        yield made


def page(cluster, path, language="en"):
    """The text of a page."""
    return call(cluster.node.http, "GET", path, headers={"Accept-Language": language}).text


def test_titles_and_state(shop):
    """Names give way to titles, a hidden topic is left out, and a stopped one says so."""
    api, reader = Api(shop.node), address()
    api.suppress(reader, topic="offers")
    path = f"/u/{api.token(reader)}"
    assert "Weekly news" in page(shop, path) and "Wochenpost" in page(shop, path, "de-AT")
    text = page(shop, path + "?preferences")
    assert "Offers &amp; sales" in text and "New books, every Friday." in text
    assert "winback" not in text and text.count(" checked>") == 2 and " disabled>" in text
    assert 'href="https://acme.example/subscribe"' in text
    assert "already" in page(shop, f"/u/{api.token(reader, topic='offers')}")
    topics = {topic["name"]: topic for topic in read(api, reader)["topics"]}
    assert topics["winback"]["hidden"] and topics["news"]["title"] == "Weekly news"


@pytest.mark.parametrize("language", LANGUAGES)
def test_no_english_sentence_is_left(shop, language):
    """Every page is whole in every built-in language."""
    api, reader = Api(shop.node), address()
    api.suppress(reader, topic="offers")
    english = json.loads(run(shop, "pages", "--sentences").stdout)["en"]
    starts = [start for start in (one.partition("{")[0] for one in english) if " " in start.strip()]
    link = f"/u/{api.token(reader)}"
    for path in (link, link + "?preferences", manage_path(api, reader), "/u/m/none", "/u/none"):
        text = page(shop, path, language)
        assert Page(text).language.lower() == language.lower(), path
        assert [start for start in starts if ">" + start in text] == [], path


@pytest.mark.parametrize("header, language", [
    ("pt-PT", "pt"), ("PT-br", "pt-BR"), ("xx, de;q=0.5", "de"), ("-", "en"), (",;,;q=", "en"),
    ('"><script>', "en"), ("a-" * 1_000, "en"), ("*", "en")])
def test_the_choice_of_language(shop, header, language):
    """A region falls back to its language, and nonsense to English."""
    text = page(shop, f"/u/{Api(shop.node).token(address())}", header)
    assert Page(text).language.lower() == language.lower() and "<script" not in text


@pytest.mark.parametrize("language", LANGUAGES)
def test_the_page_for_an_unsaved_answer(shop, language):
    """The built-in pages take no answers, and say so in the reader's language and the brand."""
    api, reader = Api(shop.node), address()
    answer = call(shop.node.http, "POST", f"/u/{api.token(reader)}?preferences", "quell-form=a",
                  {"Content-Type": FORM, "Accept-Language": language})
    assert answer.status == 409 and api.decision(reader) == "allow"
    assert Page(answer.text).language == language and "help@acme.example" in answer.text
    assert "answer" not in answer.text and "subscriptions" not in answer.text


@needs_engine
def test_a_script_gets_names_titles_and_state(shop, tmp_path):
    """Code names a topic by its name, whatever its title is in the reader's language."""
    deploy(shop, project(tmp_path, "preferences", """
        export default { fetch(request, env, { link }) {
          if (link.outcome === "chosen") link.suppress({ topic: "events" });
          const { stream, topic, streamTitle, topicTitle, topics, state } = link;
          return new Response(
            JSON.stringify({ names: [stream, topic, streamTitle, topicTitle], topics, state }));
        } };""", "capabilities: {stage: [suppress], forms: true}\nlimits: {staged_effects: 1}"),
           "--no-compare")
    api, reader = Api(shop.node), address()
    api.suppress(reader, topic="offers")
    path = f"/u/{api.token(reader)}?preferences"

    def post(body):
        return call(shop.node.http, "POST", path, body, {"Content-Type": FORM}).json()
    try:
        link = json.loads(page(shop, path, "de"))
        assert link["names"] == ["marketing", "news", "News and offers", "Wochenpost"]
        assert link["topics"] == ["news", "events", "offers"]
        state = link["state"]
        assert (state["subscription"], state["description"], state["signUpUrl"]) == (
            "subscribed", "New books, every Friday.", "https://acme.example/subscribe")
        assert [(one["title"], one["subscription"]) for one in state["choices"]] == [
            ("Wochenpost", "subscribed"), ("Readings near you", "subscribed"),
            ("Offers & sales", "stopped")]
        post(f"choice=topics&had={state['choices'][0]['id']}")
        assert (api.decision(reader), api.decision(reader, topic="events")) == ("deny", "deny")
        assert post("quell-form=a")["state"]["subscription"] == "stopped"
    finally:
        run(shop, "fn", "rm", "preferences")


def test_words_replace_whole_sentences(fresh, tmp_path):
    """One word does not make half a sentence."""
    cluster, file = fresh(), tmp_path / "words.json"
    file.write_text(json.dumps({"sv": {"Unsubscribe": "Avsluta"}}))
    run(cluster, "pages", "--words", file)
    text = page(cluster, f"/u/{Api(cluster.node).token(address())}", "sv")
    assert "Avsluta from" not in text and "Unsubscribe from" in text


@pytest.fixture
def window(shop, tmp_path):
    """A browser, and a function that checks its page in both color schemes at both widths."""
    from browser import Browser
    browser = Browser(tmp_path / "browser")

    def look(name, path=None, language="en"):
        browser.driver.execute_cdp_cmd(
            "Emulation.setUserAgentOverride", {"userAgent": "test", "acceptLanguage": language})
        if path:
            browser.driver.get(f"http://{shop.node.http}{path}")
        for width, scheme in itertools.product((1280, 390), ("dark", "light")):
            browser.resize(width)
            browser.use_scheme(scheme)
            assert browser.findings() == [] and not browser.overflows(), (name, scheme, width)
            browser.keep_picture(f"recipient-{name}-{scheme}-{width}")
    try:
        yield browser, look
    finally:
        browser.close()


@pytest.mark.slow
@pytest.mark.integration
def test_in_a_browser(shop, window):
    """axe-core finds nothing, nothing overflows, and a tick on a manage link resubscribes."""
    api, reader, (browser, look) = Api(shop.node), address(), window
    api.suppress(reader, topic="offers")
    link = f"/u/{api.token(reader)}"
    look("arabic", link + "?preferences", "ar")
    look("german", link, "de")
    look("expired", "/u/m/none")
    look("broken", link[:40])
    look("choices", link + "?preferences")
    look("manage", manage_path(api, reader))
    browser.named("input", "Offers & sales At most twice a month.").click()
    browser.press("Save my choices")
    browser.reads("Your choice is saved")
    look("saved")
    assert api.decision(reader, topic="offers") == "allow"
    look("unsubscribe", link)
    browser.press("Unsubscribe from Weekly news")
    browser.reads("15 minutes")
    look("done")
    browser.driver.execute_script("document.querySelector('[name=undo]').form.submit()")
    eventually(lambda: "15 minutes" not in browser.text(), "the page after the undo")
    look("undone")
    browser.driver.get(f"http://{shop.node.http}{link}?preferences")
    browser.press("Pause for 30 days")
    browser.reads("Your choice is saved")
    look("paused")
    browser.driver.execute_script(
        "const undo = document.querySelector('[name=undo]'); undo.value = 'A'; "
        "undo.form.submit()")
    eventually(lambda: "Your choice is saved" not in browser.text(), "the refusal")
    look("too-late")
    look("while-paused", link)
    api.suppress(reader)
    look("already", link)


@pytest.mark.slow
@pytest.mark.integration
@needs_engine
def test_a_survey_in_a_browser(shop, window, tmp_path):
    """The example's pages, and the built-in page for an answer that arrives after its removal."""
    api, (browser, look) = Api(shop.node), window

    def answer():
        look("survey-question", f"/u/{api.token(address())}")
        browser.press("Unsubscribe from Weekly news")
        browser.named("input", "Not relevant").click()
        look("survey")
        for scheme in ("dark", "light"):
            browser.use_scheme(scheme)
            color = browser.driver.execute_script(
                "return getComputedStyle(document.links[0]).color")
            assert (color == "rgb(255, 212, 0)") == (scheme == "dark"), "yellow only on black"
    deploy(shop, example(tmp_path, "survey"))
    try:
        answer()
        browser.press("Send")
        browser.reads("Thank you")
        look("survey-thanks")
        answer()
    finally:
        run(shop, "fn", "rm", "unsubscribe")
    browser.press("Send")
    browser.reads("Your answer was not saved", "This page does not accept answers.")
    look("unsaved")
