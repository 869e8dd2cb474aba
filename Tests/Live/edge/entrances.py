"""The table's rows: each way to opt out, to check, to remove a suppression or to read addresses.

A row is a function of a healthy voter, a kind of mail and a recipient. It prepares what the client
needs, such as a link, and returns the request as a function of the node under test.
"""

import re
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from enum import Enum
from typing import NamedTuple
from urllib.parse import urlencode, urlparse

from cluster import address
from mails import bounce, complaint

from .home import unique
from .protocols import ALLOW, DENY, LATER, decision, form, lmtp, milter, postfix, resp, web


class Kind(Enum):
    OPT_OUT = "opt-out"
    CHECK = "check"
    REMOVAL = "removal"
    ERASURE = "erasure"
    PAGE = "page"
    ADDRESSES = "addresses"


OPT_OUT, CHECK, REMOVAL, ERASURE, PAGE, ADDRESSES = Kind


class Entrance(NamedTuple):
    """One row. Its traits are:

    key         the request depends on an API key
    link        it carries a link's token
    function    it calls a deployed function
    click       a recipient will not repeat it, so a running node must keep it
    marketing   it does not apply to transactional mail
    full        cache nodes do not serve it
    cluster     it needs the cluster key, so sites do not serve it
    mixed       it also has a consent, so a node that is out of contact keeps only its opt-out
    waits       a node that is cut off or cannot write may take a minute or more to respond
    never       no node serves it
    """

    name: str
    kind: Kind
    covers: list[str]
    traits: list[str]
    prepare: Callable


ENTRANCES = []
WITHOUT_CELLS = {
    "reads records, counts or history, and decides nothing": [
        "GET /v1/suppressions", "GET /v1/preferences", "GET /v1/history", "GET /v1/report",
        "GET /v1/proof", "GET /v1/counts", "GET /v1/events", "GET /v1/observations", "RESP XRANGE",
        "RESP XREAD", "POST /v1/import/echoes", "GET /v1/changes/all"],
    "computes a link or a hash, and stores nothing": [
        "POST /v1/links", "POST /v1/preferences/links", "POST /v1/people", "POST /v1/import/order"],
    "writes, but no suppression record": ["POST /v1/addresses", "POST /v1/changes/forwarder"],
    "counts what a check would decide, for mail that is sent anyway": ["POST /v1/observe"],
    "cannot suppress, because only POST can": ["GET /f/{name}/{path}"],
    "is about the node or the connection": [
        "GET /livez", "GET /readyz", "GET /v1/openapi.json", "GET /v1/changes/function",
        *(f"RESP {name}" for name in
          "PING ECHO CLIENT COMMAND INFO SELECT QUIT RESET DISCARD UNWATCH".split())],
    "serves only other nodes, probes or a certificate authority": [
        "listener peer", "listener site", "listener metrics", "listener acme"],
    "has a row for each of its routes or commands": ["listener http", "listener resp"],
}
"""The entrances through which no recipient is suppressed or allowed, by the reason."""
EVIDENCE = {"evidence": {"method": "form"}}


def entrance(kind, covers, traits=""):
    def register(prepare):
        ENTRANCES.append(
            Entrance(prepare.__name__, kind, covers.split(", "), traits.split(), prepare))
        return prepare
    return register


def api(mail, method, path, body=None, **more):
    return lambda node: web(node.http, method, path, body, mail.key, **more)


def console(mail, method, path, body):
    return lambda node: web(node.admin, method, f"{path}?tenant={mail.tenant}", body, mail.key)


def link_path(home, mail, who, **more):
    return "/u/" + home.links(mail, [who], **more)[0]["token"]


def manage_path(home, mail, who):
    body = {"address": who, "stream": mail.stream}
    return urlparse(home.send(mail, "POST", "/v1/preferences/links", body)["url"]).path


def topics_form(page, topic, is_ticked):
    """The form of a preference center, with one box set and the others as they are."""
    boxes = re.findall(r'name="send" value="(\w+)" ?(\w*)><span><bdi>([\w-]+)', page)
    assert topic in [name for *_, name in boxes], page
    return [("choice", "topics"), *re.findall(r'name="(had|off)" value="(\w*)"', page), *(
        ("send", value) for value, state, name in boxes
        if (is_ticked if name == topic else state == "checked"))]


def preferences(home, mail, who, topics):
    body = {"address": who, "stream": mail.stream, "topics": topics}
    if any(topics.values()):
        read = home.send(mail, "GET", f"/v1/preferences?address={who}&stream={mail.stream}")
        body |= {"version": read["version"], "lift": ["manual"]} | EVIDENCE
    return body


def import_list(mail, text, **query):
    return api(mail, "POST", "/v1/import?" + urlencode(mail.scope | query), text,
               headers={"Content-Type": "text/csv"})


def set_name(mail):
    return f"{mail.stream}:{mail.topic}"


def mail_place(mail):
    return f"{mail.tenant}@{mail.stream}/{mail.topic}"


# Opt-outs.

@entrance(OPT_OUT, "POST /u/{token}", "link click")
def one_click(home, mail, who):
    path = link_path(home, mail, who)
    return lambda node: form(node, path, {"List-Unsubscribe": "One-Click"})


@entrance(OPT_OUT, "POST /u/{token}", "link click")
def confirm_all_mail(home, mail, who):
    path = link_path(home, mail, who)
    return lambda node: form(node, path, {"confirm": 1, "scope": "all"})


@entrance(OPT_OUT, "POST /u/{token}", "link click marketing")
def pause(home, mail, who):
    path = link_path(home, mail, who) + "?preferences"
    return lambda node: form(node, path, {"choice": "pause"})


@entrance(OPT_OUT, "POST /u/{token}", "link click marketing")
def untick_topic(home, mail, who):
    path = link_path(home, mail._replace(topic="news"), who) + "?preferences"
    fields = topics_form(home.page(path), mail.topic, False)
    return lambda node: form(node, path, fields)


@entrance(OPT_OUT, "POST /u/m/{token}", "link key click marketing cluster")
def untick_on_manage_page(home, mail, who):
    path = manage_path(home, mail, who)
    fields = topics_form(home.page(path), mail.topic, False)
    return lambda node: form(node, path, fields)


@entrance(OPT_OUT, "POST /f/{name}/{path}", "key function click")
def function(_, mail, who):
    body = {"address": who, "reason": mail.reason} | mail.scope
    return api(mail, "POST", f"/f/{mail.function}/", body)


@entrance(OPT_OUT, "POST /v1/suppressions", "key")
def suppress(_, mail, who):
    return api(mail, "POST", "/v1/suppressions", {"address": who} | mail.scope)


@entrance(OPT_OUT, "listener admin", "key full")
def suppress_in_console(_, mail, who):
    return console(mail, "POST", "/v1/suppressions", {"address": who} | mail.scope)


@entrance(OPT_OUT, "PUT /v1/preferences", "key full")
def turn_topic_off(home, mail, who):
    return api(mail, "PUT", "/v1/preferences", preferences(home, mail, who, {mail.topic: False}))


@entrance(OPT_OUT, "PUT /v1/preferences", "key full mixed")
def turn_one_off_and_one_on(home, mail, who):
    home.suppress(mail, who, topic="offers")
    topics = {mail.topic: False, "offers": True}
    return api(mail, "PUT", "/v1/preferences", preferences(home, mail, who, topics))


@entrance(OPT_OUT, "POST /v1/import", "key waits cluster")
def import_row(_, mail, who):
    return import_list(mail, f"email\n{who}\n")


@entrance(OPT_OUT, "RESP AUTH, RESP SADD", "key")
def sadd(_, mail, who):
    return lambda node: resp(node, f"AUTH {mail.key}", f"SADD {set_name(mail)} {who}")


@entrance(OPT_OUT, "RESP HELLO, RESP MULTI, RESP EXEC", "key")
def sadd_in_transaction(_, mail, who):
    return lambda node: resp(node, f"HELLO 2 AUTH {mail.tenant} {mail.key}", "MULTI",
                             f"SADD {set_name(mail)} {who}", "EXEC")


@entrance(OPT_OUT, "listener lmtp", "link")
def unsubscribe_mail(home, mail, who):
    header = home.links(mail, [who])[0]["headers"]["List-Unsubscribe"]
    to, subject = re.search(r"mailto:([^?>]+)\?subject=([^>&]+)", header).groups()
    text = f"From: {who}\nTo: {to}\nSubject: {subject}\n\nunsubscribe\n"
    return lambda node: lmtp(node, text, to, who)


@entrance(OPT_OUT, "listener lmtp", "link marketing")
def reply_mail(home, mail, who):
    to = f"{mail.tenant}={mail.stream}/{mail.topic}@m.example.com"
    url = home.links(mail, [who])[0]["url"]
    text = f"From: {who}\nTo: {to}\nSubject: Re: News\n\nUnsubscribe me\n\n> {url}\n"
    return lambda node: lmtp(node, text, to, who)


@entrance(OPT_OUT, "listener lmtp", "link marketing")
def complaint_mail(home, mail, who):
    header = home.links(mail, [who])[0]["headers"]["List-Unsubscribe"]
    text = complaint(f"List-Unsubscribe: {header}")
    return lambda node: lmtp(node, text, "complaints@m.example.com")


@entrance(OPT_OUT, "listener lmtp", "link")
def bounce_mail(home, mail, who):
    to = home.links(mail, [who])[0]["return_path"]
    return lambda node: lmtp(node, bounce("550 5.1.1 User unknown", "5.1.1", about=who), to)


# The pages on which a recipient opts out.

@entrance(PAGE, "GET /u/{token}", "link")
def open_link(home, mail, who):
    path = link_path(home, mail, who)
    return lambda node: web(node.http, "GET", path)


@entrance(PAGE, "GET /u/m/{token}", "link key marketing cluster")
def open_manage_link(home, mail, who):
    path = manage_path(home, mail, who)
    return lambda node: web(node.http, "GET", path)


# Checks. The recipient is the first of each batch.

def first_result(answer):
    return decision(answer.json()["results"][0])


def strangers():
    """Enough unseen recipients to make a cache node scan a batch."""
    return [address() for _ in range(9)]


@entrance(CHECK, "GET /v1/check", "key")
def check_one(_, mail, who):
    query = urlencode({"address": who} | mail.scope)
    return api(mail, "GET", f"/v1/check?{query}", read=first_result)


@entrance(CHECK, "POST /v1/check", "key")
def check_batch(_, mail, who):
    body = {"addresses": [who, *strangers()]} | mail.scope
    return api(mail, "POST", "/v1/check", body, read=first_result)


@entrance(CHECK, "POST /v1/check", "key")
def check_compact(_, mail, who):
    return api(mail, "POST", "/v1/check?" + urlencode(mail.scope), "\n".join([who, *strangers()]),
               headers={"Content-Type": "text/plain", "Accept": "application/octet-stream"},
               read=lambda answer: {0: LATER, 1: ALLOW, 4: LATER}.get(answer.body[0], DENY))


@entrance(CHECK, "POST /v1/prepare", "key")
def prepare(_, mail, who):
    return api(mail, "POST", "/v1/prepare", {"addresses": [who]} | mail.scope, read=first_result)


@entrance(CHECK, "listener admin", "key full")
def check_in_console(_, mail, who):
    query = urlencode({"tenant": mail.tenant, "address": who} | mail.scope)
    return lambda node: web(node.admin, "GET", f"/v1/check?{query}", None, mail.key, first_result)


def resp_check(mail, command, allowed):
    return lambda node: resp(node, f"AUTH {mail.key}", command, meanings={allowed: ALLOW})


@entrance(CHECK, "RESP GET", "key")
def get_allow(_, mail, who):
    return resp_check(mail, f"GET allow:{set_name(mail)}:{who}", "1")


@entrance(CHECK, "RESP MGET", "key")
def mget_after(_, mail, who):
    keys = " ".join(f"after:{set_name(mail)}:{one}" for one in (who, *strangers()))
    return resp_check(mail, f"MGET {keys}", "0")


@entrance(CHECK, "RESP EXISTS", "key")
def exists(_, mail, who):
    return resp_check(mail, f"EXISTS allow:{set_name(mail)}:{who}", "1")


@entrance(CHECK, "RESP SISMEMBER", "key")
def sismember(_, mail, who):
    return resp_check(mail, f"SISMEMBER {set_name(mail)} {who}", "0")


@entrance(CHECK, "RESP SMISMEMBER", "key")
def smismember(_, mail, who):
    return resp_check(mail, " ".join(["SMISMEMBER", set_name(mail), who, *strangers()]), "0")


@entrance(CHECK, "listener milter")
def milter_message(_, mail, who):
    return lambda node: milter(node, mail_place(mail), who)


@entrance(CHECK, "listener policy")
def postfix_policy(_, mail, who):
    text = f"request=smtpd_access_policy\npolicy_context={mail_place(mail)}\nrecipient={who}\n\n"
    meanings = {"=DUNNO": ALLOW, "=REJECT": DENY, "=DEFER": LATER}
    return lambda node: postfix(node, "policy", text, "\n\n", meanings)


@entrance(CHECK, "listener socketmap")
def postfix_socketmap(_, mail, who):
    key = f"{mail_place(mail)} {who}"
    meanings = {":NOTFOUND": ALLOW, ":OK discard": DENY, ":TEMP": LATER}
    return lambda node: postfix(node, "socketmap", f"{len(key)}:{key},", ",", meanings)


# Removals. Each row first stores the suppression that its request removes.

def consent_body(home, mail, who):
    home.suppress(mail, who)
    (record,) = home.records(mail, who)
    return {"address": who, "reason": mail.reason,
            "observed": record["ids"]} | mail.scope | EVIDENCE


def recent_period():
    now = datetime.now(UTC)
    return {name: (now + timedelta(hours=hours)).strftime("%Y-%m-%dT%H:%M:%SZ")
            for name, hours in (("from", -1), ("to", 1))}


@entrance(REMOVAL, "POST /v1/consents", "key full")
def consent(home, mail, who):
    return api(mail, "POST", "/v1/consents", consent_body(home, mail, who))


@entrance(REMOVAL, "listener admin", "key full")
def consent_in_console(home, mail, who):
    return console(mail, "POST", "/v1/consents", consent_body(home, mail, who))


@entrance(REMOVAL, "PUT /v1/preferences", "key full")
def turn_topic_on(home, mail, who):
    home.suppress(mail, who)
    return api(mail, "PUT", "/v1/preferences", preferences(home, mail, who, {mail.topic: True}))


@entrance(REMOVAL, "PUT /v1/preferences", "key full marketing")
def add_exception(home, mail, who):
    home.suppress(mail, who, topic="*")
    return api(mail, "PUT", "/v1/preferences", preferences(home, mail, who, {mail.topic: True}))


@entrance(REMOVAL, "POST /u/m/{token}", "link key full marketing")
def tick_on_manage_page(home, mail, who):
    home.suppress(mail, who)
    path = manage_path(home, mail, who)
    fields = topics_form(home.page(path), mail.topic, True)
    return lambda node: form(node, path, fields)


@entrance(REMOVAL, "POST /u/{token}", "link")
def undo_button(home, mail, who):
    path = link_path(home, mail, who)
    token = re.search(r'name="undo" value="([^"]+)"', home.page(path, {"confirm": 1}))[1]
    return lambda node: form(node, path, {"undo": token})


@entrance(REMOVAL, "POST /v1/undo", "key full marketing waits")
def undo_campaign(home, mail, who):
    tag = unique("tag")
    home.page(link_path(home, mail, who, tag=tag), {"confirm": 1})
    return api(mail, "POST", "/v1/undo", {"tag": tag, "apply": True} | recent_period())


@entrance(REMOVAL, "POST /v1/import", "key full waits")
def undo_import(home, mail, who):
    path = "/v1/import?" + urlencode(mail.scope)
    known = home.send(mail, "POST", f"{path}&identify=1", "email\n", media_type="text/csv")["id"]
    home.send(mail, "POST", f"{path}&id={known}", f"email\n{who}\n", media_type="text/csv")
    return import_list(mail, "", undo=known)


@entrance(REMOVAL, "RESP SREM", "key never")
def srem(home, mail, who):
    home.suppress(mail, who)
    return lambda node: resp(node, f"AUTH {mail.key}", f"SREM {set_name(mail)} {who}")


# Erasures, which remove a recipient's history and evidence.

@entrance(ERASURE, "POST /v1/suppressions", "key")
def erase(_, mail, who):
    return api(mail, "POST", "/v1/suppressions",
               {"address": who, "stream": "*", "reason": "erasure"})


@entrance(ERASURE, "POST /v1/import", "key waits")
def erase_by_import(_, mail, who):
    return import_list(mail, f"email,reason\n{who},erasure\n", stream="*", topic="*",
                       allow_erasure="true")


@entrance(ERASURE, "POST /f/{name}/{path}", "key")
def erase_by_function(_, mail, who):
    return api(mail, "POST", f"/f/{mail.function}/", {"address": who, "reason": "erasure"})


# Stored addresses.

@entrance(ADDRESSES, "GET /v1/recipients", "key full waits")
def list_recipients(_, mail, __):
    return api(mail, "GET", "/v1/recipients?limit=1")


@entrance(ADDRESSES, "GET /v1/export", "key full waits")
def export_addresses(_, mail, __):
    return api(mail, "GET", "/v1/export?include=addresses&allow_stale=true")


@entrance(ADDRESSES, "GET /v1/changes", "key full")
def follow_addresses(_, mail, __):
    return api(mail, "GET", "/v1/changes?include=addresses&after=$")
