"""Each way to read a recipient's state.

A reader takes the tenant and a voter's name. It returns two dictionaries, which must be equal: what
it found, and what the model expects. `tenant.verdicts` has the expected reason, or `allow`, for
each address, stream and topic.
"""

import contextlib
import csv
import json
import os
from urllib.parse import urlencode

from milter import MailServer, port_of
from statements import said

from .changes import OTHERS
from .model import PEOPLE, TEMPORARY, TRANSACTIONAL, Record, domain_of
from .tenant import FORWARDED, checkboxes, owner_field, successful
from .testbed import VOTERS
from .wire import Connection, Resp

READERS, INTERVALS = {}, {}

RECORD_FIELDS = ("stream", "topic", "reason", "overrides_stream", "overrides_reason")
COMPACT_BYTES = {
    1: "allow", 11: "unsubscribe", 12: "complaint", 13: "hard_bounce", 14: "soft_bounce",
    15: "manual", 16: "import", 17: "legal", 18: "erasure", 19: "pause"}


def reader(every):
    """Registers a reader that runs after every so many steps, and with all others twice.

    A reader that keeps state between steps needs 1. One that starts a process gets None.
    """
    def register(function):
        READERS[function.__name__], INTERVALS[function.__name__] = function, every
        return function
    return register


def reasons(tenant, found):
    """Compares reasons, in the order of `tenant.verdicts`."""
    return dict(zip(tenant.verdicts, found, strict=True)), tenant.verdicts


def decision(verdict):
    return "allow" if verdict == "allow" else "deny"


def decisions(tenant, found, words=None):
    """Compares decisions, in the order of `tenant.verdicts`; `words` translates a protocol's."""
    found = [(words or {}).get(word, word) for word in found]
    return (dict(zip(tenant.verdicts, found, strict=True)),
            {question: decision(verdict) for question, verdict in tenant.verdicts.items()})


def records(tenant, rows):
    """Compares the active records, given as pairs of an address and a row, and their expiry."""
    model, found = tenant.model, {}
    for who, row in rows:
        key = (who, row["stream"], row["topic"], row["reason"])
        expires = row.get("until") and found.get(key) != "permanent"
        found[key] = "expires" if expires else "permanent"
    return found, {(who, *record[1:]): "expires" if model.expires(record) else "permanent"
                   for who in PEOPLE for record in model.records(who, domain_of(who))}


def json_lines(text):
    return [json.loads(line) for line in text.splitlines() if line]


def for_each_person(tenant, node, route):
    answers = tenant.get_all(node, [f"{route}?address={who}" for who in PEOPLE])
    return [(who, answer.json()) for who, answer in zip(PEOPLE, answers, strict=True)]


# Checks.

def post_batches(tenant, node, route, more=list):
    requests = [tenant.request("POST", route, {
        "stream": stream, "topic": topic, "addresses": PEOPLE + more()})
        for stream, topic in tenant.model.scopes()]
    return reasons(tenant, [
        result["reason"] or result["decision"] for answer in tenant.exchange(node, requests)
        for result in successful(answer).json()["results"][:len(PEOPLE)]])


def strangers():
    """Addresses that no cache has seen, which make a cache node treat the batch as a scan."""
    prefix = os.urandom(6).hex()
    return [f"{prefix}@{prefix}{number}.example.net" for number in range(20)]


def check_batch(tenant, node):
    return post_batches(tenant, node, "/v1/check", lambda: ["no address"])


def learn_of_undos(model, rows):
    """Shows the model what the undos beyond the manual's limit have left."""
    for record in model.records(*PEOPLE):
        own = rows[record.owner]
        is_active = any(
            row["suppressed"] and (row["stream"], row["topic"], row["reason"]) == record[1:]
            for row in own)
        model.learn_of_undo(record, is_active, [
            (row["stream"], row["topic"]) for row in own if row.get("active")
            and (row["overrides_stream"], "*", row["overrides_reason"]) == record[1:]])


@reader(every=1)
def every_voter(tenant, node):
    """The records of all voters, and the checks of one. After it, a change can use any voter."""
    owners = PEOPLE + sorted(set(map(domain_of, PEOPLE))) * tenant.has_domain_rules
    paths = ["/v1/suppressions?" + urlencode(owner_field(owner)) for owner in owners]
    states = {}
    for voter in VOTERS:
        rows = {owner: answer.json()["marks"]
                for owner, answer in zip(owners, tenant.get_all(voter, paths), strict=True)}
        states[voter] = {
            (owner, *map(row.get, RECORD_FIELDS), row["suppressed"], row.get("active"),
             *sorted(row["ids"])) for owner in owners for row in rows[owner]}
    shared = set.intersection(*states.values())
    if differences := {voter: state - shared for voter, state in states.items() if state != shared}:
        return differences, {}

    learn_of_undos(tenant.model, rows)
    tenant.verdicts = tenant.model.verdicts(tenant.model.scopes())
    found, expected = check_batch(tenant, node)
    found_records, expected_records = records(tenant, [
        (who, row) for who in PEOPLE for row in rows[who] + rows.get(domain_of(who), [])
        if row["suppressed"]])
    return found | found_records, expected | expected_records


@reader(every=4)
def check_one(tenant, node):
    paths = [f"/v1/check?address={who}&stream={stream}&topic={topic}"
             for who, stream, topic in tenant.verdicts]
    results = [answer.json()["results"][0] for answer in tenant.get_all(node, paths)]
    return reasons(tenant, [result["reason"] or result["decision"] for result in results])


@reader(every=4)
def check_compact(tenant, node):
    requests = [
        tenant.request("POST", f"/v1/check?stream={stream}&topic={topic}", "\n".join(PEOPLE),
                       "text/plain", accept="application/octet-stream")
        for stream, topic in tenant.model.scopes()]
    body = b"".join(successful(answer).body for answer in tenant.exchange(node, requests))
    return reasons(tenant, [COMPACT_BYTES.get(byte, byte) for byte in body])


@reader(every=4)
def prepare(tenant, node):
    return post_batches(tenant, node, "/v1/prepare")


def set_members(tenant, node, more=list):
    commands = [("SMISMEMBER", f"{stream}:{topic}", *PEOPLE, *more())
                for stream, topic in tenant.model.scopes()]
    with contextlib.closing(Resp(tenant.testbed.nodes[node].resp, tenant.key)) as client:
        found = [one for reply in client.exchange(commands) for one in reply[:len(PEOPLE)]]
    return decisions(tenant, found, {"0": "allow", "1": "deny"})


@reader(every=4)
def redis(tenant, node):
    return set_members(tenant, node)


@reader(every=1)
def redis_client_cache(tenant, _):
    node = tenant.testbed.nodes["n2"]  # always the same, so that the client keeps replies
    client = tenant.connections.pop((node.pid, "resp"), None)
    if not client:
        client = Resp(node.resp, tenant.key)
        assert client.exchange([("CLIENT", "TRACKING", "ON")]) == ["OK"]
    found = client.get_cached([f"allow:{s}:{t}:{who}" for who, s, t in tenant.verdicts])
    tenant.connections[node.pid, "resp"] = client
    return decisions(tenant, found, {"1": "allow", None: "deny"})


@reader(every=1)
def cache_node(tenant, _):
    return check_one(tenant, "c1")


@reader(every=8)
def cache_node_scan(tenant, node):
    if node == "n1":
        return set_members(tenant, "c2", strangers)
    return post_batches(tenant, "c2", "/v1/check", strangers)


@reader(every=1)
def site(tenant, _):
    return check_one(tenant, "s1")


@reader(every=8)
def site_scan(tenant, _):
    return post_batches(tenant, "s1", "/v1/check", strangers)


def mail_questions(tenant):
    """Each address with its stream and topic as Postfix names them."""
    return [(who, f"{tenant.name}@{stream}" + f"/{topic}" * (topic != "*"))
            for who, stream, topic in tenant.verdicts]


@reader(every=4)
def postfix_policy(tenant, node):
    with contextlib.closing(Connection(tenant.testbed.nodes[node].entry["policy"])) as server:
        server.socket.sendall("".join(
            f"request=smtpd_access_policy\npolicy_context={context}\nrecipient={who}\n\n"
            for who, context in mail_questions(tenant)).encode())
        found = [(server.line() + server.line()).split()[0] for _ in tenant.verdicts]
    return decisions(tenant, found, {b"action=DUNNO": "allow", b"action=REJECT": "deny"})


@reader(every=4)
def postfix_socketmap(tenant, node):
    keys = [f"{context} {who}" for who, context in mail_questions(tenant)]
    with contextlib.closing(Connection(tenant.testbed.nodes[node].entry["socketmap"])) as server:
        server.socket.sendall("".join(f"{len(key)}:{key}," for key in keys).encode())
        found = []
        for _ in keys:
            length = b"".join(iter(lambda: server.replies.read(1) or b":", b":"))
            found.append(server.replies.read(int(length) + 1)[:8])
    return decisions(tenant, found, {b"NOTFOUND": "allow", b"OK disca": "deny"})


@reader(every=8)
def milter(tenant, node):
    with MailServer(port_of(tenant.testbed.nodes[node])) as server:
        found = [server.send(f"X-Quell-Stream: {context}\n\nHello\n", who).decision
                 for who, context in mail_questions(tenant)]
    return decisions(tenant, found, {"accept": "allow", "discard": "deny"})


@reader(every=None)
def check_command(tenant, node):
    """Starts a process for each scope, so it takes only one, and another each time."""
    scopes = tenant.model.scopes()
    stream, topic = scopes[tenant.model.last_write % len(scopes)]
    lines = tenant.command([node], "check", "--file", tenant.audience, "--stream", stream,
                           "--topic", topic, exit_codes=(0, 1)).splitlines()
    return ({(who, stream, topic): line.split()[0] for who, line in zip(PEOPLE, lines)},
            {(who, stream, topic): decision(tenant.verdicts[who, stream, topic]) for who in PEOPLE})


# What a recipient sees.

@reader(every=1)
def preferences(tenant, node):
    streams = [stream for stream, topic in tenant.model.scopes()[1:] if topic == "*"]
    asked = [(who, stream) for who in PEOPLE for stream in streams]
    paths = [f"/v1/preferences?address={who}&stream={stream}" for who, stream in asked]
    found, expected = {}, {}
    for (who, stream), answer in zip(asked, tenant.get_all(node, paths), strict=True):
        state = answer.json()
        for row in [state, *state["topics"]]:
            found[who, stream, row.get("name", "*")] = row["allowed"], set(row["stopped_by"])
    for question in tenant.verdicts:
        if question[1] != "*":
            stops = tenant.model.stops(*question)
            expected[question] = not stops, {
                "domain" if record.is_domain_rule else record.reason for record in stops}
    return found, expected


@reader(every=4)
def preference_center(tenant, node):
    """A box stays ticked during a pause, after a bounce and under a domain rule."""
    pages = tenant.get_all(node, [tenant.link_path(who) + "?preferences" for who in PEOPLE])
    found = {(who, topic): state == "checked" for who, page in zip(PEOPLE, pages, strict=True)
             for topic, (_, state) in checkboxes(page.text).items()}
    return found, {
        (who, topic): all(record.is_domain_rule or record.reason in TEMPORARY | {"hard_bounce"}
                          for record in tenant.model.stops(who, stream, topic))
        for who, stream, topic in tenant.verdicts if stream == "m" and topic != "*"}


# History and reports.

@reader(every=1)
def history(tenant, node):
    return records(tenant, [
        (who, event) for who, body in for_each_person(tenant, node, "/v1/history")
        for event in body["history"] if event.get("stands")])


@reader(every=8)
def history_after_retention(tenant, node):
    """No opt-out is listed that was removed before the retention period."""
    oldest = tenant.testbed.now(days_ago=31)
    return {(who, event["id"]): event for who, body in for_each_person(tenant, node, "/v1/history")
            for event in body["history"]
            if event["event"] == "suppressed" and event["reason"] in tenant.model.retention
            and (event.get("lifted") or oldest) < oldest}, {}


@reader(every=8)
def report(tenant, node):
    rows = []
    for who, body in for_each_person(tenant, node, "/v1/report"):
        stated = said(body["statement"])
        rows += [(who, row) for row in stated["marks"] if row["suppressed"]]
        rows += [(who, row) for row in stated["history"] if row.get("domain") and row.get("stands")]
    return records(tenant, rows)


@reader(every=8)
def counts(tenant, node):
    since = tenant.testbed.now(days_ago=99)[:10]
    answer, = tenant.get_all(node, [f"/v1/counts?by=stream,topic,reason&from={since}"])
    found = {(row["stream"], row["topic"], row["reason"]): row["suppressed"]
             for row in answer.json()["counts"] if row["suppressed"]}
    least, most = tenant.model.least_counted, tenant.model.most_counted
    nearest = {key: max(least[key], min(found.get(key, 0), most[key])) for key in most}
    return found, {key: count for key, count in nearest.items() if count}


def audit_at(tenant, nodes, sent):
    """The log has a message for each question after each step; the denied ones are violations."""
    def run(messages):
        # --no-strict demands a verdict also for mail from before a restore.
        log = tenant.file("sent.csv", "address,stream,topic,sent\n" + "".join(
            ",".join(message) + "\n" for message in messages))
        *findings, summary = json_lines(tenant.command(
            nodes, "audit", "--sent", log, "--transactional", TRANSACTIONAL, "--grace", "0s",
            "--no-strict", "--json", exit_codes=(0, 1, 2)))
        return {messages[finding["line"] - 2] for finding in findings}, summary["unjudged"]

    violations, unjudged = run(list(sent))
    denied = {message for message, verdict in sent.items() if verdict != "allow"}
    # The audit may say that it cannot tell, but only where history may have been deleted.
    oldest = tenant.testbed.now(days_ago=30) if tenant.model.retention else ""
    doubtful = {message for message in sent
                if message[0] in tenant.model.erased or message[3] < oldest}
    missed = denied & doubtful - violations
    if len(missed) <= unjudged:
        denied -= missed
    if nodes == ["restored"]:
        # Its history is complete only from the restore, so it cannot tell a suppression that
        # retention deleted from one that it missed. It must judge every other message.
        doubtful |= {message for message in sent.keys() - denied
                     if tenant.model.has_forgotten_removal(*message[:3])}
        certain = [message for message in sent if message not in doubtful]
        unjudged, doubtful = run(certain)[1] if certain else 0, set()
    return (dict.fromkeys(violations, "violation") | {"unjudged": unjudged},
            dict.fromkeys(denied, "violation") | {"unjudged": min(unjudged, len(doubtful))})


@reader(every=None)
def audit(tenant, _):
    return audit_at(tenant, VOTERS, tenant.sent)


# Exports, the change feed and the forwarder, which name recipients by their hashes.

def active_rows(tenant, rows):
    """Pairs of an address and a row. A reader of the feed must apply `until` itself."""
    now = tenant.testbed.now()
    return [(who, row) for row in rows for who in PEOPLE
            if (row.get("until") or now) >= now and (
                who == tenant.addresses.get(row.get("person") or row["recipient"])
                or domain_of(who) == row.get("domain"))]


def suppressions(tenant, rows):
    return records(tenant, active_rows(tenant, [row for row in rows if row["suppressed"]]))


def decisions_from(tenant, rows):
    """Decides each check as a program would that has copied the records and the exceptions."""
    own = active_rows(tenant, rows)

    def decide(address, stream, topic):
        mine = [row for who, row in own if who == address]
        excepted = {
            Record(address, row["overrides_stream"], "*", row["overrides_reason"]) for row in mine
            if row.get("active") and row["stream"] == stream and row["topic"] in (topic, "*")}
        active = {Record(row.get("domain") or address, row["stream"], row["topic"], row["reason"])
                  for row in mine if row["suppressed"]}
        return "deny" if any(one.covers(stream, topic) for one in active - excepted) else "allow"
    return decisions(tenant, [decide(*question) for question in tenant.verdicts])


def follow_feed(tenant, node, query=""):
    """The latest entry of each record. Each call continues where the last one ended."""
    feed = tenant.feeds[query]
    answer, = tenant.get_all(node, [f"/v1/changes?after={feed['cursor']}{query}"])
    for entry in json_lines(answer.text):
        if "person" in entry:
            feed["entries"][entry["person"], *map(entry.get, RECORD_FIELDS)] = entry
        feed["cursor"] = entry["cursor"]
    return feed["entries"].values()


def exported(tenant, node, query=""):
    return json_lines(tenant.get_all(node, ["/v1/export?match=all" + query])[0].text)


@reader(every=1)
def feed(tenant, node):
    return suppressions(tenant, follow_feed(tenant, node))


@reader(every=1)
def feed_with_exceptions(tenant, node):
    return decisions_from(tenant, follow_feed(tenant, node, "&include=exceptions"))


@reader(every=8)
def export(tenant, node):
    return suppressions(tenant, exported(tenant, node))


@reader(every=8)
def export_with_exceptions(tenant, node):
    return decisions_from(tenant, exported(tenant, node, "&include=exceptions"))


@reader(every=4)
def stored_addresses(tenant, node):
    """The list of recipients, and the addresses in it, in the export and in the feed."""
    if not tenant.stores_addresses:
        return {}, {}
    page, changes = tenant.get_all(node, ["/v1/recipients", "/v1/changes?include=addresses"])
    listed = [one | row for one in page.json()["recipients"] for row in one["records"]]
    found, expected = {}, {}
    for ours, theirs in suppressions(tenant, listed), decisions_from(tenant, listed):
        found, expected = found | ours, expected | theirs
    for name, rows in (("list", listed), ("feed", json_lines(changes.text)),
                       ("export", exported(tenant, node, "&include=addresses"))):
        for row in rows:
            if who := tenant.addresses.get(row.get("person") or row.get("recipient")):
                found.setdefault((name, who), set()).add(row["address"])
                expected[name, who] = {who if who in tenant.model.named else None}
    return found, expected


@reader(every=None)
def export_addresses(tenant, node):
    # The command exits with 65 if only the other rows of an import are suppressed.
    text = tenant.command([node], "export", "--addresses", tenant.audience,
                          "--include", "exceptions", exit_codes=(0, 65))
    tenant.exported_addresses = text
    return records(tenant, [(row["email"], row) for row in csv.DictReader(text.splitlines())
                            if row["reason"] != "exception"])


@reader(every=None)
def provider_repair(tenant, node):
    """Repair restores exactly the wanted entries, and plans no change to one that is listed.

    It only reports that an old entry of the global list may hide an opt-out of all marketing.
    """
    def planned(listed):
        port = tenant.testbed.provider.server_port
        lines = tenant.command(
            [node], "forward", "--service", "sendgrid", "--repair", "--dry-run",
            "--to", f"http://127.0.0.1:{port}/v3/asm/suppressions/global",
            "--secret", f"@{tenant.file('listed', ','.join(['key', *listed]))}",
            "--addresses", tenant.audience, "--stream", FORWARDED[0], "--topic", FORWARDED[1],
            "--class", "marketing", "--state", tenant.folder / "none", exit_codes=(0, 1))
        # The model does not follow the rows that only lengthen an import.
        return {who: action for action, who in map(str.split, lines.splitlines())
                if who not in OTHERS}

    model = tenant.model
    wanted = model.on_repaired_list(*FORWARDED)
    shown = {who: f"erased:{digest}" if model.writes.get(Record(who, "*", "*", "erasure")) else who
             for digest, who in tenant.addresses.items()}
    narrower = {who for who in wanted if not any(
        record.stream == "*" and (record.reason == "pause" or not model.expires(record))
        for record in model.stops(who, *FORWARDED))}
    found = planned([]) | {(who, "listed"): "differs" for who, action in planned(PEOPLE).items()
                           if action != "conflict" or who not in narrower}
    return found, {shown[who]: "restore" for who in wanted} | {
        (who, "listed"): "differs" for who in PEOPLE if who not in wanted}


@reader(every=1)
def forwarder(tenant, _):
    """The provider's list has each permanent suppression. The forwarder never removes one."""
    def covered(among):
        return {who for who in PEOPLE for record in among
                if record.owner in (who, domain_of(who)) and record.covers(*FORWARDED)}

    model = tenant.model
    listed = set(tenant.testbed.provider.lists[tenant.name]) & set(PEOPLE)
    due = covered([one for one in model.ever_permanent
                   if model.writes[one] and not model.expires(one)])
    return (dict.fromkeys(listed, "listed"),
            dict.fromkeys(due | listed & covered(model.ever_permanent), "listed"))
