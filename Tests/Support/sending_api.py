"""One mock for the sending APIs of several providers, which works out what each person receives."""

import base64
import json
import re
import threading
import urllib.parse
from collections import Counter
from typing import Any, NamedTuple

from milter import parsed
from pretender import Asked, Pretender, reply

# The lists whose entries are separate messages.
BATCHES = ("messages", "personalizations", "messageversions", "bulkemailentries", "recipients")
RECIPIENTS = re.compile(r"to|cc|bcc|address|destination(s\.member\.\d+)?")
ADDRESS = re.compile(r"\w+@example\.org")
# By path, the headers for which SendGrid and Mailjet refuse a message.
RESERVED = {"/v3/mail/send": {"to", "cc", "bcc", "from"}, "/v3.1/send": {"list-id"}}
Fields = dict[str, Any]


class Received(NamedTuple):
    """One person's mail. `content` has everything except the headers."""

    address: str
    headers: list[tuple[str, str]]
    content: str

    def header(self, name: str) -> list[str]:
        return [value for own, value in self.headers if own.lower() == name.lower()]


def fields_of(body: bytes) -> Fields:
    """JSON or either kind of form."""
    if body.startswith(b"--"):
        head = b'Content-Type: multipart/mixed; boundary="%s"\r\n\r\n' % body.split()[0][2:]
        return {one.get_param("name", header="Content-Disposition"):
                one.get_payload(decode=True).decode() for one in parsed(head + body).iter_parts()}
    if body[:1] in b"[{":
        fields = json.loads(body)
        return {"messages": fields} if isinstance(fields, list) else fields
    return {name: ", ".join(every) for name, every in urllib.parse.parse_qs(body.decode()).items()}


def flattened(fields: Fields) -> tuple[Fields, list[tuple[str, str]]]:
    """The fields without their wrappers and with names in lower case, and the headers."""
    rest, headers = {}, []
    for name, value in fields.items():
        key = name.lower()
        if key in ("globals", "content", "simple", "raw") and isinstance(value, dict):
            inner, more = flattened(value)
            rest, headers = rest | inner, headers + more
        elif key in ("message", "data", "rawmessage.data"):
            message = parsed(value.encode() if key == "message" else base64.b64decode(value))
            rest["text"] = message.get_body("plain").get_content()
            headers += [(own, str(text).strip()) for own, text in message.items()]
        elif key in ("headers", "replacementheaders"):
            headers += value.items() if isinstance(value, dict) else [
                tuple(text for _, text in sorted(one.items())) for one in value]
        elif key.startswith("h:"):
            headers.append((name[2:], value))
        else:
            rest[key] = value
    return rest, headers


def mails_of(request: Fields) -> list[Received]:
    shared, common = flattened(request)
    entries = next((shared.pop(key) for key in BATCHES if key in shared), [{}])
    by_address, mails = json.loads(shared.pop("recipient-variables", "{}")), []
    for own, headers in map(flattened, entries):
        fields = shared | own
        headers += [one for one in common if one[0] not in dict(headers)]
        if "address" in fields:
            fields["address"] = fields["address"]["email"]
        lists = [fields[key] for key in fields if RECIPIENTS.fullmatch(key)]
        for who in ADDRESS.findall(str(lists)):
            text = json.dumps([headers, str([shared, own])])
            # Mailgun and SparkPost fill in each recipient's headers.
            for name, value in (by_address.get(who) or own.get("substitution_data", {})).items():
                for form in (f"%recipient.{name}%", "{{" + name + "}}"):
                    text = text.replace(form, json.dumps(str(value))[1:-1])
            mails.append(Received(who, *json.loads(text)))
    return mails


def success(path: str, people: list[str]) -> bytes:
    """Has the fields that any of the adapters reads."""
    each = [{"ErrorCode": 0, "Message": "OK", "MessageID": "1", "To": one} for one in people]
    return reply(each if path.startswith("/email/batch") else {
        **({} if path == "/v3.1/send" else each[0]),
        "id": "1", "message": "Queued", "MessageId": "1", "messageId": "1",
        "Messages": [{"Status": "success", "To": [{"Email": one, "MessageID": 1}]}
                     for one in people],
        "results": {"id": "1", "total_accepted_recipients": len(people),
                    "total_rejected_recipients": 0},
    }, "202 Accepted" if path == "/v3/mail/send" else "200 OK",
        "X-Message-Id: 1\r\nContent-Type: application/json\r\n")


class SendingApi(Pretender):
    """`throttles` holds the number of requests for each address that meet the rate limit."""

    def __init__(self) -> None:
        super().__init__(self.respond)
        self.inbox: list[Received] = []
        self.throttles: Counter[str] = Counter()
        self.throttle_status = 429
        self.lock = threading.Lock()

    def respond(self, asked: Asked) -> bytes:
        mails = mails_of(fields_of(asked.body))
        people, is_ses_v1 = [one.address for one in mails], asked.body.startswith(b"Action=")
        if any(one.header(name) for one in mails for name in RESERVED.get(asked.path, ())):
            return reply({}, "400 Reserved Header")
        with self.lock:
            throttled = [one for one in people if self.throttles[one]]
            self.throttles.subtract(throttled)
        if asked.path.endswith("/outbound-bulk-emails"):
            self.inbox.extend(one for one in mails if one.address not in throttled)
            return reply({"BulkEmailEntryResults": [
                {"Status": "ACCOUNT_THROTTLED" if one in throttled else "SUCCESS"}
                for one in people]})
        if throttled and is_ses_v1:
            return reply(b"<a><Error><Code>Throttling</Code></Error></a>", "400 Bad Request")
        if throttled:
            return reply({"ErrorCode": 429, "Message": "Slow", "message": "Slow", "errors": []},
                         f"{self.throttle_status} Too Many Requests", "Retry-After: 0\r\n")
        self.inbox.extend(mails)
        if is_ses_v1:
            return reply(b"<a><SendRawEmailResult><MessageId>1</MessageId></SendRawEmailResult>"
                         b"<ResponseMetadata><RequestId>1</RequestId></ResponseMetadata></a>")
        return success(asked.path, people)
