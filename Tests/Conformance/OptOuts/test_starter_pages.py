"""The pages of a stream named `marketing` that has no title and no topics."""

import json
import re
from pathlib import Path

import pytest

from api import FORM, Api, Page, submit
from cluster import Cluster, address, call
from subscriber import manage_path, run

# The words for "marketing mail" and for "topics".
WORDS = {
    "en": ("marketing mail", "topic"), "de": ("werbe-e-mails", "them"),
    "fr": ("marketing", "sujet"), "es": ("comercial", "temas"),
    "it": ("e-mail di marketing", "argoment"), "pt": ("de marketing", "temas"),
    "pt-BR": ("de marketing", "assunto"), "nl": ("marketingmails", "onderwerp"),
    "pl": ("marketingow", "temat"), "ar": ("تسويقية", "مواضيع"), "ja": ("宣伝メール", "トピック")}


def starter(cluster: Cluster, name: str) -> Api:
    run(cluster, "tenant", "add", name, "--starter")
    key = run(cluster, "key", "add", "site", "--tenant", name, "--scopes", "link,resubscribe")
    return Api(cluster.node, key.stdout.strip())


@pytest.fixture(scope="module", name="acme")
def _acme(cluster: Cluster) -> Api:
    return starter(cluster, "acme")


def page(api: Api, path: str, language: str = "en", form: str | None = None) -> str:
    answer = call(api.node.http, "POST" if form else "GET", path, form,
                  {"Accept-Language": language, "Content-Type": FORM})
    assert answer.status == 200, answer
    return answer.text


@pytest.mark.parametrize("language", WORDS)
def test_pages_speak_of_marketing_mail_and_offer_no_topics(acme: Api, language: str) -> None:
    who, (mail, topics) = address(), WORDS[language]
    link = f"/u/{acme.token(who, topic='*')}"
    managed = manage_path(acme, who)
    for path, form in ((link, None), (link + "?preferences", None), (managed, None),
                       (link + "?preferences", "choice=pause"), (link, "confirm=1"), (link, None),
                       (managed, None)):
        html = page(acme, path, language, form)
        text = re.sub("<.*?>", "", html.partition("</style>")[2]).lower()
        assert Page(html).language == language and ">marketing<" not in html, html
        assert mail in text and topics not in text, text


@pytest.mark.parametrize("button, stream", [(0, "marketing"), (1, "*")])
def test_each_button_keeps_its_scope(acme: Api, button: int, stream: str) -> None:
    who = address()
    link = f"/u/{acme.token(who, topic='*')}"
    submit(acme.node, Page(page(acme, link)).forms[button], link)
    assert (stream, "*") == min((mark["stream"], mark["topic"]) for mark in acme.marks(who))


def test_own_words_titles_and_topics_stay(cluster: Cluster, tmp_path: Path) -> None:
    api, words = starter(cluster, "books"), tmp_path / "words.json"
    link = f"/u/{api.token(address(), topic='*')}"
    words.write_text(json.dumps({
        "de": {"Unsubscribe from {list}": "Schluss mit {list}"},
        "sv": {"Unsubscribe": "Avsluta", "Unsubscribe from {list}": "Avsluta {list}"}}))
    run(cluster, "pages", "--tenant", "books", "--words", words)
    assert "Schluss mit marketing" in page(api, link, "de")
    assert "Avsluta marketing" in page(api, link, "sv")
    run(cluster, "topic", "add", "news", "--stream", "marketing", "--tenant", "books")
    assert "single topics" in page(api, link)
    assert "Unsubscribe from news" in page(api, f"/u/{api.token(address())}")
    run(cluster, "stream", "set", "marketing", "--tenant", "books", "--title", "New books")
    assert "Unsubscribe from New books" in page(api, link)


@pytest.mark.parametrize("language, words", [
    ("en", "all mail"), ("de", "alle E-Mails"), ("fr", "tous les"), ("es", "todos los"),
    ("it", "tutte le"), ("pt", "todos os"), ("pt-BR", "todos os"), ("nl", "alle e-mails"),
    ("pl", "wszystkie"), ("ar", "جميع"), ("ja", "すべて")])
def test_the_result_of_all_mail_says_so(acme: Api, language: str, words: str) -> None:
    for query, form in (("", "confirm=1&scope=all"), ("?preferences", "choice=all")):
        html = page(acme, f"/u/{acme.token(address(), topic='*')}{query}", language, form)
        assert Page(html).language == language and words in html, html


def test_own_words_for_the_result_of_all_mail_stay(cluster: Cluster, tmp_path: Path) -> None:
    api, words = starter(cluster, "maps"), tmp_path / "words.json"
    old = "No more mail of this kind will be sent to you by {sender}."
    own = {"en": "Farewell from", "de": "Ade sagt", "sv": "Inget mer"}
    words.write_text(json.dumps({
        language: {old: text + " {sender}.", "You are unsubscribed": "OK"}
        for language, text in own.items()}))
    run(cluster, "pages", "--tenant", "maps", "--words", words)
    for language, text in {**own, "fr": "tous les"}.items():
        link = f"/u/{api.token(address(), topic='*')}"
        assert text in page(api, link, language, "confirm=1&scope=all")
