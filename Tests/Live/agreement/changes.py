"""Each way to change a recipient's state.

A change takes the tenant and a `Step` with the random choices. It makes the change in the cluster,
and then in the model. It returns False if there is nothing to do, such as no import to undo. Where
the manual allows two outcomes, the model takes the one that happened.
"""

import contextlib
import re
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple
from urllib.parse import urlencode, urlparse

from cluster import BINARY, background, eventually
from mails import hand
from provider_lists import ProviderList

from .model import (
    ESSENTIAL, PEOPLE, PRECEDENCE, REMOVED_BY_PREFERENCES, TRANSACTIONAL, Record, domain_of,
    opt_out_reason, stored_for_essential)
from .tenant import FORWARDED, TAG, checkboxes, owner_field
from .testbed import DAY, VOTERS
from .wire import Resp, request

CHANGES, WEIGHTS = {}, {}
NEED_ALL_NODES = set()
"""The changes that wait until no node is down."""

OTHERS = [f"other{number}@example.net" for number in range(20)]
"""An import skips repeated rows only in a list of at least 16."""
UNDO_BUTTON_SECONDS = 14 * 60


class Step(NamedTuple):
    """The random choices for one change."""

    change: str
    who: str
    stream: str
    topic: str
    voter: str
    node: str  # a voter or a cache node
    number: int  # for further choices

    @property
    def scope(self):
        return self.stream, self.topic

    @property
    def edge(self):
        """As `node`, but sometimes the site; for the changes that a site can make."""
        return self.pick(["c1", "s1"], salt=1) if self.node == "c1" else self.node

    def pick(self, options, salt=0):
        """One of the options. Choices with different salts are independent."""
        return options[(self.number >> 10 * salt & 0x3FF) % len(options)]


def change(weight, needs_all_nodes=False):
    """Registers a change, and how often it occurs compared with the others."""
    def register(function):
        CHANGES[function.__name__], WEIGHTS[function.__name__] = function, weight
        if needs_all_nodes:
            NEED_ALL_NODES.add(function.__name__)
        return function
    return register


# Links and pages. The links are from the start, so their topic may have been deleted since.

def click(tenant, node, step):
    tenant.page(node, tenant.link_path(step.who, *step.scope), {"List-Unsubscribe": "One-Click"})


@change(3)
def one_click(tenant, step):
    click(tenant, step.edge, step)
    tenant.model.add(step.who, *step.scope, opt_out_reason(step.stream))


def send_mail(tenant, step):
    header = tenant.links[step.who, *step.scope]["headers"]["List-Unsubscribe"]
    to = re.search(r"mailto:([^?>]+)", header)[1]
    text = f"From: {step.who}\nTo: {to}\nSubject: unsubscribe\n\nunsubscribe\n"
    node = tenant.testbed.nodes[step.voter]
    eventually(lambda: hand(node, text, to, sender=step.who) == [250], "the mail is accepted")


@change(1)
def unsubscribe_mail(tenant, step):
    send_mail(tenant, step)
    tenant.model.add(step.who, *step.scope, opt_out_reason(step.stream))


def press(tenant, node, path, form, records, source=TAG):
    """Presses a button that writes these records. Its undo removes those that stop more mail."""
    model = tenant.model
    page = tenant.page(node, path, form)
    are_new = [not model.writes[record] and not model.is_stopped_for_good(*record[:3])
               for record in records]
    # The button for all mail counts once, although it also stops the link's topic.
    all_mail = [record for record in records if record.stream == "*" and not model.writes[record]]
    undone = []
    for record, is_new in zip(records, are_new, strict=True):
        model.add(*record, source, counted=not all_mail or record in all_mail)
        if is_new:
            undone.append((record, model.last_write))
    if records and (token := re.search(r'name="undo" value="([^"]+)"', page)):
        deadline = time.monotonic() + UNDO_BUTTON_SECONDS
        tenant.undo_buttons[records[0].owner] = path, token[1], undone, deadline


def save_topics(tenant, step, path, source):
    """Toggles one box of the preference center, and saves the page."""
    page, seen = tenant.page(step.voter, path), tenant.model.last_write
    boxes = checkboxes(page)
    toggled = step.pick(list(boxes), salt=1)
    ticked = [topic for topic, (_, state) in boxes.items()
              if state != "disabled" and (state == "checked") != (topic == toggled)]
    form = [("choice", "topics"), *(("send", boxes[topic][0]) for topic in ticked),
            *re.findall(r'name="(had|off)" value="(\w*)"', page)]
    unticked = [topic for topic in boxes if topic not in ticked] if ticked else ["*"]
    stopped = [Record(step.who, "m", topic, "unsubscribe") for topic in unticked]
    press(tenant, step.voter, path, form, stopped, source)
    for topic in ticked:
        if not boxes[topic][1]:
            tenant.model.turn_on(step.who, "m", topic, seen, {"unsubscribe", "import"})


@change(4)
def confirm_page(tenant, step):
    own = Record(step.who, "m", step.topic if step.stream == "m" else "news", "unsubscribe")
    form, records = step.pick([
        ({"confirm": 1}, [own]), ({"confirm": 1}, [own]),
        ({"confirm": 1, "scope": "all"}, [own, Record(step.who, "*", "*", "unsubscribe")])])
    press(tenant, step.node, tenant.link_path(*own[:3]), form, records)


@change(1.5)
def preference_center(tenant, step):
    save_topics(tenant, step, tenant.link_path(step.who) + "?preferences", TAG)


@change(2)
def pause(tenant, step):
    press(tenant, step.node, tenant.link_path(step.who) + "?preferences", {"choice": "pause"},
          [Record(step.who, "m", "*", "pause")])


@change(5)
def manage_link(tenant, step):
    body = {"address": step.who, "stream": "m"}
    path = urlparse(tenant.json(step.voter, "POST", "/v1/preferences/links", body)["url"]).path
    if step.pick([True, False]) and 'value="resume"' in tenant.page(step.voter, path):
        tenant.page(step.voter, path, {"choice": "resume"})
        tenant.model.turn_on(step.who, "m", "*", tenant.model.last_write, {"pause"})
    else:
        save_topics(tenant, step, path, "manage")


@change(4)
def undo_button(tenant, step):
    path, token, writes, deadline = tenant.undo_buttons.pop(step.who, (None, None, [], 0))
    if time.monotonic() > deadline:
        return False
    tenant.page(step.node, path, {"undo": token})
    for record, undone in writes:
        tenant.model.remove(record, lambda number, _: number == undone)


@change(2)
def undo_campaign(tenant, step):
    model, testbed = tenant.model, tenant.testbed
    body = {"tag": TAG, "from": testbed.now(days_ago=99), "to": testbed.now(), "apply": True}
    tenant.json(step.voter, "POST", "/v1/undo", body)
    for record in model.records(*PEOPLE):
        if set(model.writes[record].values()) != {TAG}:
            continue
        # A record stays if its history may be incomplete.
        may_stay = (record.owner in model.erased or len(model.writes[record]) > 1
                    or testbed.days_ahead and record.reason in model.retention)
        if not (may_stay and tenant.write_ids(step.voter, record)):
            model.remove(record)


# Suppressions by the sender.

def suppress(tenant, node, step, reason, **more):
    body = {"address": step.who, "stream": step.stream, "topic": step.topic, "reason": reason}
    tenant.json(node, "POST", "/v1/suppressions", body | more)


@change(4)
def api(tenant, step):
    reasons = ["unsubscribe"] * 5 + ["import", "manual", "complaint", "hard_bounce", "legal"]
    reason = "manual" if step.stream == TRANSACTIONAL else step.pick(reasons)
    suppress(tenant, step.node, step, reason)
    tenant.model.add(step.who, *step.scope, reason)


@change(0.7)
def erasure(tenant, step):
    suppress(tenant, step.node, step, "erasure")
    tenant.model.add(step.who, *step.scope, "erasure")


@change(3)
def soft_bounce(tenant, step):
    # After a consent, the earlier dates that this change uses would not count.
    if step.stream == TRANSACTIONAL or step.who in (
            tenant.restarted_bounce_count | tenant.model.erased):
        return False
    days_ago = 10 - min(len(tenant.model.days_bounced(step.who)), 9)
    occurred_at = tenant.testbed.now(days_ago)
    suppress(tenant, step.node, step, "soft_bounce", occurred_at=occurred_at)
    tenant.model.add_soft_bounce(step.who, *step.scope, day=occurred_at[:10])


@change(1, needs_all_nodes=True)
def domain_rule(tenant, step):
    if not tenant.has_domain_rules:
        tenant.admin("domain-rules", step.voter, domain_rules=True)
        tenant.has_domain_rules = True
        for node in VOTERS:
            tenant.wait_for_admin(node, "domain_rules")
    reasons = ["unsubscribe", "unsubscribe", "manual", "legal"]
    reason = "manual" if step.stream == TRANSACTIONAL else step.pick(reasons)
    body = {"domain": domain_of(step.who), "stream": step.stream, "topic": step.topic}
    tenant.json(step.voter, "POST", "/v1/suppressions", body | {"reason": reason})
    tenant.model.add(domain_of(step.who), *step.scope, reason)


def sadd(tenant, step, members, replies):
    """Repeats the command, as a client would, until the reply matches the pattern."""
    command = ("SADD", f"{step.stream}:{step.topic}", *members)
    with contextlib.closing(Resp(tenant.testbed.nodes[step.edge].resp, tenant.key)) as client:
        eventually(lambda: re.match(replies, client.exchange([command])[0]), command, every=0.2)
    for who in set(members) & set(PEOPLE):
        tenant.model.add(who, *step.scope, "manual", counted=False)


@change(1)
def redis(tenant, step):
    sadd(tenant, step, [step.who], "[01]$")


# Provider webhooks.

def post_events(tenant, node, events, query="", status=200):
    """Posts SendGrid's events. Each gets a time of its own, or it would count as a redelivery."""
    moment = int(time.time()) + tenant.testbed.days_ahead * 86_400
    events = [event | {"timestamp": moment, "sg_event_id": f"{tenant.model.last_write}-{place}"}
              if isinstance(event, dict) else event for place, event in enumerate(events)]
    answer = tenant.send(node, tenant.request("POST", f"/f/webhook/m?{query}", events))
    assert answer.status == status, answer


def left_group(address, group):
    return {"email": address, "event": "group_unsubscribe", "asm_group_id": group}


def post_as_platform(tenant, step, record):
    """Posts an event of Amazon SES to the URL of all tenants."""
    stream, topic, reason = record
    left = {"unsubscribeAll": stream == "*",
            "topicSubscriptionStatus": [{"topicName": topic, "subscriptionStatus": "OptOut"}]}
    kind, details = (
        ("complaint", {"complainedRecipients": [{"emailAddress": step.who}]})
        if reason == "complaint" else ("subscription", {"newTopicPreferences": left}))
    event = {"eventType": kind.title(), kind: details | {"timestamp": tenant.testbed.now()},
             "mail": {"destination": [step.who], "tags": {"ses:tenant-name": [tenant.name]}}}
    path = "/f/webhook/m?tenant_tag=ses:tenant-name&group.news=m/news"
    answer = tenant.send(step.node, request(tenant.testbed.platform_key, "POST", path, event))
    assert answer.status == 200, answer


@change(2)
def webhook(tenant, step):
    """The event comes with the tenant's own key, or with the platform's."""
    event, *record = step.pick([
        ({"email": step.who, "event": "unsubscribe"}, "*", "*", "unsubscribe"),
        ({"email": step.who, "event": "spamreport"}, "*", "*", "complaint"),
        (left_group(step.who, 7), "m", "news", "unsubscribe")])
    if step.pick([True, False], salt=1):
        post_as_platform(tenant, step, record)
    else:
        post_events(tenant, step.node, [event], "group.7=m/news")
    tenant.model.add(step.who, *record)


@change(0)
def mailbox_outage(tenant, step):
    """A bounce has its status code at every voter, and an admin's undo removes only the bounce."""
    record = Record(step.who, "*", "*", "hard_bounce")
    if record in tenant.model.ever_permanent or step.who in tenant.model.erased:
        return False
    post_events(tenant, step.node, [{"email": step.who, "event": "bounce", "status": "5.1.1"}])
    tenant.model.add(*record)
    for node in VOTERS:
        eventually(lambda node=node: "5.1.1" in [
            event.get("bounce_status") for event in
            tenant.json(node, "GET", f"/v1/history?address={step.who}")["history"]], "the status")
    tenant.admin_call(step.voter, "POST", f"/v1/undo?tenant={tenant.name}", {
        "reason": "hard_bounce", "domain": "*", "from": tenant.testbed.now(1),
        "to": tenant.testbed.now(-1), "apply": True})
    tenant.model.remove(record)


@change(0)
def inferred_opt_out(tenant, step):
    """A group with a mistyped transactional topic stops only marketing mail."""
    post_events(tenant, step.node, [left_group(step.who, 8)], f"group.8={TRANSACTIONAL}/recipts")
    tenant.model.add(step.who, "*", "*", "unsubscribe")


@change(0)
def essential_link(tenant, step):
    if not tenant.model.exists(TRANSACTIONAL, "*"):
        return False
    tenant.set_essential(step.voter, True)
    click(tenant, step.edge, step._replace(stream=TRANSACTIONAL, topic="*"))
    tenant.set_essential(step.voter, False)
    tenant.model.add(step.who, "*", "*", "unsubscribe")


@change(1)
def provider_stop(tenant, step):
    """The provider reports an entry of its list, which is an echo if the forwarder put it there."""
    event = {"email": step.who, "event": "dropped", "reason": "Unsubscribed Address"}
    post_events(tenant, step.voter, [event])
    if not any(record.owner in (step.who, domain_of(step.who)) and record.covers(*FORWARDED)
               for record in tenant.model.ever_permanent):
        tenant.model.add(step.who, "m", "*", "unsubscribe")


@change(0)  # the runner adds it to all sequences at once, because a round takes seconds
def repair_round(tenant, step):
    """A new forwarder repairs a list that has only an opt-out whose webhook was lost."""
    model, state, log = tenant.model, tenant.folder / "repair", tenant.folder / "repair.log"
    if not tenant.json(step.voter, "GET", f"/v1/history?address={step.who}")["whole_since"]:
        return False  # with a truncated history, the entry's origin is uncertain
    with ProviderList("sendgrid") as mock, open(log, "wb") as output:
        # However late the forwarder starts, the entry is newer than its state.
        mock.put(step.who, at=int(time.time()) + tenant.testbed.days_ahead * DAY + 600)
        words = [BINARY, "forward", "--service", "sendgrid", "--repair", "--json", "--to", mock.url,
                 "--secret", f"@{tenant.file('repair.key', 'id:key')}", "--state", state,
                 "--addresses", tenant.audience, "--stream", FORWARDED[0], "--topic", FORWARDED[1],
                 "--class", "marketing", "--repair-every", "5s"]
        with background(words, env=tenant.environment(step.voter), stdout=output):
            eventually(lambda: '"repaired"' in log.read_text(), "a repair round", every=0.1)
    model.add_import(step.who, *FORWARDED, "unsubscribe", "repair")
    listed, wanted = set(mock.entries) - set(OTHERS), model.on_repaired_list(*FORWARDED)
    assert listed == wanted, f"the provider lists {listed}, expected {wanted}"
    # Its announcement would change which later events are echoes.
    tenant.delete("forwarders", step.voter, id=int(state.with_suffix(".id").read_text()))
    path = f"/v1/forwarders?tenant={tenant.name}"
    eventually(lambda: all(len(tenant.admin_call(node, "GET", path)["forwarders"]) == 1
                           for node in VOTERS), "the forwarder is removed")


# Imports.

def import_list(tenant, node, people, stream, topic, reason, bad_rows=()):
    path = "/v1/import?" + urlencode({"stream": stream, "topic": topic, "reason": reason})
    # With an ID from the start, a request that is repeated after a 503 is the same import.
    import_id = tenant.json(node, "POST", path + "&identify=1", "email\n", "text/csv")["id"]
    rows = "\n".join(["email", *bad_rows, *people, *OTHERS])
    if stream not in ("*", TRANSACTIONAL) and len(people) == 1 and not bad_rows:
        # The same list as the export of a stream that this tenant does not have.
        path += "&copy_to_stream=true"
        rows = "email,stream,topic,reason,since,until\n" + "".join(
            f"{who},elsewhere,*,{reason},,\n" for who in (*people, *OTHERS))
    has_bounced = bad_rows and reason == "unsubscribe"
    if has_bounced:
        rows = "email,status,reason\n" + "".join(
            f"{who},unsubscribed,hard bounce\n" for who in (*bad_rows, *people))
    done = tenant.json(node, "POST", f"{path}&id={import_id}", rows, "text/csv")
    assert done["invalid"] == len(bad_rows), done
    tenant.imports.append((import_id, people, stream, topic, reason))
    tenant.versions.clear()  # a skipped row has no new ID, so an earlier version would remove it
    for who in people:
        tenant.model.add_import(who, stream, topic, reason, import_id)
        if has_bounced:
            tenant.model.add_import(who, stream, topic, "hard_bounce", import_id)


@change(6)
def new_import(tenant, step, bad_rows=()):
    reason = "manual" if step.stream == TRANSACTIONAL else step.pick(["import", "unsubscribe"])
    people = sorted({step.who, step.pick(PEOPLE, salt=1)})
    import_list(tenant, step.node, people, *step.scope, reason, bad_rows)


@change(5)
def repeat_import(tenant, step):
    if not tenant.imports:
        return False
    import_list(tenant, step.node, *tenant.imports[-1][1:])


@change(5)
def undo_import(tenant, step):
    if not tenant.imports:
        return False
    import_id, *_ = tenant.imports.pop(step.pick([-1, -2][:len(tenant.imports)]))
    tenant.json(step.voter, "POST", f"/v1/import?undo={import_id}", "", "text/csv")
    tenant.model.undo_import(import_id)


# Consents and preferences.

def post_consent(tenant, node, record, write_ids):
    tenant.json(node, "POST", "/v1/consents", owner_field(record.owner) | {
        "stream": record.stream, "topic": record.topic, "reason": record.reason,
        "observed": write_ids, "evidence": {"method": "phone"}})


@change(8)
def consent(tenant, step):
    # Every second one removes a record that preferences cannot, so that sequences do not get stuck.
    records = sorted(tenant.model.records(step.who, domain_of(step.who)),
                     key=lambda record: (record.reason in REMOVED_BY_PREFERENCES, record))
    if not records:
        return False
    record = step.pick([records[0], step.pick(records, salt=1)])
    post_consent(tenant, step.voter, record, tenant.write_ids(step.voter, record))
    tenant.model.remove(record)
    if record.reason == "soft_bounce":
        tenant.restarted_bounce_count.add(step.who)
    # A backfill must not bring the suppression back, or end an exception.
    if tenant.stores_addresses and not record.is_domain_rule and step.pick([True, False], salt=2):
        tenant.json(step.voter, "POST", "/v1/addresses", {"addresses": [step.who]})
        tenant.model.store_address(step.who)


def read_version(tenant, node, address, stream):
    path = f"/v1/preferences?address={address}&stream={stream}"
    version = tenant.json(node, "GET", path)["version"]
    tenant.versions[address, stream] = version, tenant.model.last_write


def put_preferences(tenant, node, address, stream, topics, **more):
    """The response's status."""
    body = {"address": address, "stream": stream, "topics": topics, "evidence": {"method": "form"}}
    return tenant.send(node, tenant.request("PUT", "/v1/preferences", body | more)).status


@change(10)
def preferences(tenant, step, is_late=False):
    model = tenant.model
    stream, topic = ("m", "news") if step.stream == "*" else step.scope
    if not model.exists(stream, topic):
        return False
    if not is_late or (step.who, stream) not in tenant.versions:
        read_version(tenant, step.voter, step.who, stream)
    version, seen = tenant.versions[step.who, stream]
    is_on = step.pick([True] * 4 + [False])
    lift = step.pick([[], [], ["manual", "complaint"]], salt=1)
    status = put_preferences(
        tenant, step.voter, step.who, stream, {topic: is_on}, version=version, lift=lift)
    if status != 200:
        is_erased = model.writes[Record(step.who, "*", "*", "erasure")]
        assert status == 409 and is_on and (seen < model.last_write or is_erased), status
    elif is_on:
        model.turn_on(step.who, stream, topic, seen, REMOVED_BY_PREFERENCES | set(lift))
    else:
        model.add(step.who, stream, topic, opt_out_reason(stream))


@change(2)
def late_preferences(tenant, step):
    """Saves a form that was built some steps ago."""
    return preferences(tenant, step, is_late=True)


# Every way to write to the essential stream. The runner adds them, with that stream in the step.

def essential_api(tenant, step, reason):
    body = {"address": step.who, "stream": ESSENTIAL, "reason": reason}
    answer = tenant.send(step.node, tenant.request("POST", "/v1/suppressions", body))
    assert answer.status == (200 if reason else 422), answer
    tenant.model.add(step.who, *stored_for_essential(reason))


def essential_import(tenant, step, reason):
    path = f"/v1/import?stream={ESSENTIAL}" + f"&reason={reason}" * bool(reason)
    answer = tenant.send(step.node, tenant.request("POST", path, step.who, "text/csv"))
    assert answer.status == (200 if reason else 422), answer
    tenant.model.add_import(step.who, *stored_for_essential(reason), answer.json()["id"])


def essential_opt_out(tenant, step, way):
    if way == "click":
        click(tenant, step.edge, step)
    elif way == "mail":
        send_mail(tenant, step)
    elif way == "page":
        tenant.page(step.node, tenant.link_path(step.who, *step.scope), {"confirm": 1})
    elif way == "manage_link":
        body = {"address": step.who, "stream": ESSENTIAL}
        url = tenant.json(step.voter, "POST", "/v1/preferences/links", body)["url"]
        tenant.page(step.voter, urlparse(url).path, {"choice": "all"})
    elif way == "webhook":
        post_events(tenant, step.node, [left_group(step.who, 9)], f"group.9={ESSENTIAL}")
    else:
        assert put_preferences(tenant, step.voter, step.who, ESSENTIAL, {"*": False}) == 422
    tenant.model.add(step.who, *stored_for_essential("unsubscribe"))


ESSENTIAL_WRITES = {"essential_redis": redis} | {
    f"{write.__name__}_{choice}": lambda tenant, step, write=write, choice=choice:
        write(tenant, step, choice)
    for write, choices in (
        (essential_api, [None, "unsubscribe", "complaint", "manual"]),
        (essential_import, [None, "unsubscribe", "complaint", "manual"]),
        (essential_opt_out, ["click", "mail", "page", "manage_link", "webhook", "preferences"]))
    for choice in choices}
CHANGES |= ESSENTIAL_WRITES
WEIGHTS |= dict.fromkeys(ESSENTIAL_WRITES, 0)


# Simultaneous writes, each at another node. Their order must not matter.

def at_once(step, *calls):
    """Makes the calls together, and passes each a voter of its own; returns their results."""
    first = VOTERS.index(step.voter)
    with ThreadPoolExecutor(len(calls)) as pool:
        return list(pool.map(lambda call, node: call(node), calls, VOTERS[first:] + VOTERS[:first]))


@change(1, needs_all_nodes=True)
def simultaneous_opt_outs(tenant, step):
    reason = opt_out_reason(step.stream)
    at_once(step, lambda node: click(tenant, node, step), lambda node: click(tenant, node, step),
            lambda node: suppress(tenant, node, step, reason))
    for _ in VOTERS:
        tenant.model.add_simultaneous(step.who, *step.scope, reason)


@change(2, needs_all_nodes=True)
def consent_during_opt_out(tenant, step):
    records = sorted(record for record in tenant.model.records(step.who)
                     if record.reason == opt_out_reason(record.stream))
    if not records:
        return False
    record = step.pick(records)
    write_ids = tenant.write_ids(step.voter, record)
    again = step._replace(stream=record.stream, topic=record.topic)
    at_once(step, lambda node: post_consent(tenant, node, record, write_ids),
            lambda node: suppress(tenant, node, again, record.reason))
    tenant.model.remove(record)
    tenant.model.add_simultaneous(*record)


@change(2, needs_all_nodes=True)
def preferences_during_opt_out(tenant, step):
    read_version(tenant, step.voter, step.who, "m")
    version, seen = tenant.versions[step.who, "m"]
    status, _ = at_once(
        step,
        lambda node: put_preferences(tenant, node, step.who, "m", {"news": True}, version=version),
        lambda node: click(tenant, node, step))
    assert status in (200, 409), status
    if status == 200:
        tenant.model.turn_on(step.who, "m", "news", seen, REMOVED_BY_PREFERENCES)
    tenant.model.add_simultaneous(step.who, *step.scope, opt_out_reason(step.stream))


@change(1.5, needs_all_nodes=True)
def import_undo_during_opt_out(tenant, step):
    if not tenant.imports:
        return False
    import_id, people, stream, topic, reason = tenant.imports.pop()
    again = step._replace(who=step.pick(people), stream=stream, topic=topic)
    path = f"/v1/import?undo={import_id}"
    at_once(step, lambda node: tenant.json(node, "POST", path, "", "text/csv"),
            lambda node: suppress(tenant, node, again, reason))
    tenant.model.undo_import(import_id)
    tenant.model.add_simultaneous(again.who, stream, topic, reason)


# Batches with bad items, whose valid opt-outs must all be stored.

@change(1.5)
def webhook_with_bad_items(tenant, step):
    other = step.pick([who for who in PEOPLE if who != step.who])
    bad = step.pick([None, "text", {"event": "unheard-of", "email": other},
                     {"event": "unsubscribe"}], salt=1)
    scope = "/".join(name for name in step.scope if name != "*") or "*"
    events = [left_group(other, 8), bad, left_group(step.who, 7)]
    post_events(tenant, step.node, events, f"group.7={scope}&group.8=m/misspelled", status=422)
    tenant.model.add(other, "m", "*", "unsubscribe")
    tenant.model.add(step.who, *step.scope, opt_out_reason(step.stream))


@change(1)
def import_with_bad_rows(tenant, step):
    new_import(tenant, step, bad_rows=["no address", "nobody@"])


@change(0.7)
def redis_with_bad_member(tenant, step):
    sadd(tenant, step, ["no address", step.who], "-REFUSED.*address")


@change(1)
def preferences_with_unknown_topic(tenant, step):
    stream, topic = ("m", "news") if step.stream == "*" else step.scope
    topics = {"misspelled": False, topic: False}
    assert put_preferences(tenant, step.voter, step.who, stream, topics) == 404
    tenant.model.add(step.who, stream, topic, opt_out_reason(stream))


# Settings. None of them removes a suppression.

@change(0.7, needs_all_nodes=True)
def add_topic(tenant, step):
    if "new" in tenant.model.topics["m"]:
        return False
    tenant.admin("topics", step.voter, stream="m", name="new")
    tenant.model.topics["m"].append("new")
    tenant.wait_for_settings()


@change(1.5, needs_all_nodes=True)
def delete_topic(tenant, step):
    stream, topic = step.pick([("m", "old"), ("m", "offers"), ("p", "deals")])
    if not tenant.model.exists(stream, topic):
        return False
    tenant.delete("topics", step.voter, stream=stream, topic=topic)
    tenant.model.deleted.add((stream, topic))
    tenant.wait_for_settings()


@change(1.5, needs_all_nodes=True)
def restore_topic(tenant, step):
    deleted = sorted(scope for scope in tenant.model.deleted if tenant.model.exists(scope[0], "*"))
    if not deleted:
        return False
    stream, topic = step.pick(deleted)
    tenant.admin("topics", step.voter, stream=stream, name=topic)
    tenant.model.deleted.remove((stream, topic))
    tenant.wait_for_settings()


@change(1, needs_all_nodes=True)
def delete_stream(tenant, step):
    stream = step.pick(["p", TRANSACTIONAL])
    if not tenant.model.exists(stream, "*"):
        return False
    tenant.delete("streams", step.voter, stream=stream)
    tenant.model.deleted.add((stream, "*"))
    tenant.wait_for_settings()


@change(1.5, needs_all_nodes=True)
def restore_stream(tenant, step):
    deleted = sorted(stream for stream, topic in tenant.model.deleted if topic == "*")
    if not deleted:
        return False
    stream = step.pick(deleted)
    tenant.add_stream(stream, step.voter)
    tenant.model.deleted.remove((stream, "*"))
    tenant.wait_for_settings()


@change(0.7, needs_all_nodes=True)
def delete_and_restore_tenant(tenant, step):
    """A recipient clicks a link while the tenant is deleted."""
    tenant.stop()
    tenant.delete("tenants", step.voter)
    tenant.wait_for_settings(is_deleted=True)
    one_click(tenant, step)
    tenant.admin("tenants", step.pick(VOTERS), name=tenant.name, restore=True)
    tenant.wait_for_settings()
    tenant.start_forwarder()


@change(1, needs_all_nodes=True)
def retention(tenant, step):
    reasons = step.pick([REMOVED_BY_PREFERENCES, set(PRECEDENCE) - {"erasure"}])
    tenant.admin("retention", step.voter, days=dict.fromkeys(reasons, 30))
    tenant.model.retention |= reasons
