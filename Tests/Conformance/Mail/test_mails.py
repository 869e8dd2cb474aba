"""What Quell reads in mails of real servers, beside what another reader found in them."""

import collections
import json
import re
import struct
import subprocess
import tarfile

import pytest

from api import Api
from cluster import BINARY, address
from mails import SHARED, expected, hand

KINDS = ["other", "noise", "stop", "complaint", "dead", "bounce"]

# Where Quell and sisimai differ; Docs/decisions/0034 has the rule. Hard only for sisimai:
#   postfix-80, exim-37  The server refused the sender, not the recipient.
#   trendmicro-03        "Invalid recipient" appears only in the returned message.
#   sendmail-15          The name that does not resolve is a mail host's, not the domain's.
#   postfix-05           "User unknown" comes with the temporary code 450.
#   v5sendmail-04        The replies for several recipients run together.
# Hard only for Quell: in rfc3464-01, the status 5.1.1 outranks "disk space" in the text. The others
# say that the user is unknown, and mention neither DATA nor a policy.
# Hard for neither: sendmail-48 has 5.7.1, the status for a policy. In office365-04 and rfc3464-57,
# "550 : User unknown" names no recipient, and KDDI sends that reply to DATA.
MISSED = {"lhost-exim-37", "lhost-postfix-80", "lhost-sendmail-15", "lhost-trendmicro-03",
          "lhost-postfix-05", "lhost-v5sendmail-04"}
UNKNOWN = {
    "lhost-activehunter-02", "lhost-exchange2003-04", "lhost-mailfoundry-01", "lhost-postfix-07",
    "lhost-receivingses-02", "lhost-x1-01", "lhost-x1-03", "lhost-x2-01", "rfc3464-01",
    "rfc3464-42"}
UNREAD = {f"lhost-dragonfly-{number:02}" for number in (4, 10, 22, 24, 26)}


@pytest.fixture(scope="module", name="labelled")
def _labelled():
    """The mails by name, under what the other reader takes them for."""
    if not expected():
        pytest.skip(f"{SHARED} is not there: 315 mails of real servers")
    entries = map(json.loads, expected().read_text(encoding="utf-8").splitlines())
    reports = {entry["file"]: entry["reports"] for entry in entries}
    found = collections.defaultdict(dict)
    with tarfile.open(SHARED / "mails.tar.gz") as mails:
        for member in mails:
            name = member.name.rpartition("/")[2]
            if name not in reports:
                continue
            said = reports[name]
            label = ("nothing" if not said else "hard" if all(one["hard"] for one in said)
                     else "complaint" if said[0]["feedback"] == "abuse" else "other")
            found[label][name.removesuffix(".eml")] = mails.extractfile(member).read()
    return found


@pytest.fixture(scope="module", name="read")
def _read():
    """Reads mails without a sender, as bounces come, in a node's process for it; their kind."""
    with subprocess.Popen([BINARY, "mail-child"], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as child:
        def frame():
            count, = struct.unpack(">I", child.stdout.read(4))
            return child.stdout.read(count)

        assert frame() == b""

        def read(mail):
            child.stdin.write(struct.pack(">I", len(mail) + 1) + b"\1" + mail)
            child.stdin.flush()
            return KINDS[frame()[0]]
        yield read
        child.stdin.close()


def test_bounces(labelled, read):
    """Dead addresses are found, and where the two readers differ the docs say so."""
    kinds = {label: {name: read(mail) for name, mail in mails.items()}
             for label, mails in labelled.items()}
    dead = {label: {name for name, kind in found.items() if kind == "dead"}
            for label, found in kinds.items()}
    for label, found in sorted(kinds.items()):
        print(f"the other reader's {label}: {len(dead[label])} of {len(found)} taken for dead")
    assert set(kinds["hard"]) - dead["hard"] == MISSED and len(dead["hard"]) == 89
    assert dead["other"] == UNKNOWN
    assert dead["nothing"] == UNREAD
    assert {name for found in kinds.values() for name, kind in found.items()
            if kind == "complaint"} == set(kinds["complaint"])


def test_complaints_find_their_person(labelled, fresh):
    """Each provider's report, had the message in it been ours: by any one of its sealed fields."""
    node = fresh("--mail-domain", "m.example.com").node
    api = Api(node)
    assert len(labelled["complaint"]) == 6
    for name, mail in labelled["complaint"].items():
        text = mail.decode("ascii", "ignore").replace("\r", "")
        at = re.search(r"(?im)^Content-Type: message/rfc822.*\n(.+\n)*\n", text).end()
        for field in ("List-Unsubscribe", "CFBL-Feedback-ID", "Return-Path"):
            person = address()
            link, = api.links([person])
            value = link["headers"].get(field, f"<{link['return_path']}>")
            ours = f"{text[:at]}{field}: {value}\n{text[at:]}"
            assert hand(node, ours, "complaints@m.example.com") == [250]
            assert [mark["reason"] for mark in api.marks(person)] == ["complaint"], (name, field)
    print("6 of 6 complaints with their person")
