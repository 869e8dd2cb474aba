"""What Quell reads in mails of real servers, beside what another reader found in them."""

import json
import struct
import subprocess
import tarfile

import pytest

from cluster import BINARY
from mails import SHARED, expected

KINDS = ["other", "noise", "stop", "complaint", "dead", "bounce"]

# The other reader calls these filtered, in the servers' own words the user is unknown.
UNKNOWN = {
    "lhost-activehunter-02", "lhost-exchange2003-04", "lhost-mailfoundry-01", "lhost-office365-04",
    "lhost-postfix-07", "lhost-receivingses-02", "lhost-sendmail-48", "lhost-x1-01", "lhost-x1-03",
    "lhost-x2-01", "rfc3464-42", "rfc3464-57"}


@pytest.fixture(scope="module", name="read")
def _read():
    """Reads mails as a node does, in the process that it has for it; the kind of each."""
    if not expected():
        pytest.skip(f"{SHARED} is not there: 315 mails of real servers")
    with subprocess.Popen([BINARY, "mail-child"], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as child:
        def frame():
            count, = struct.unpack(">I", child.stdout.read(4))
            return child.stdout.read(count)

        assert frame() == b""

        def read(mail):
            child.stdin.write(struct.pack(">I", len(mail) + 1) + b"\0" + mail)
            child.stdin.flush()
            return KINDS[frame()[0]]
        yield read
        child.stdin.close()


def test_bounces_and_complaints(read):
    """Dead addresses are found, and nothing else is taken for one."""
    reports = {}
    for line in expected().read_text(encoding="utf-8").splitlines():
        entry = json.loads(line)
        reports[entry["file"]] = entry["reports"]
    found, missed, wrong, differing = [], [], [], set()
    complaints = 0
    with tarfile.open(SHARED / "mails.tar.gz") as mails:
        for member in mails:
            name = member.name.rpartition("/")[2]
            if name not in reports or not reports[name]:
                continue
            kind = read(mails.extractfile(member).read())
            complaints += kind == "complaint"
            if all(report["hard"] for report in reports[name]):
                (found if kind == "dead" else missed).append(name)
            elif kind == "dead":
                if {report["reason"] for report in reports[name]} == {"filtered"}:
                    differing.add(name.removesuffix(".eml"))
                else:
                    wrong.append(name)
    print(f"{len(found)} found, {len(missed)} missed, {len(wrong)} wrong, "
          f"{len(differing)} differing, {complaints} complaints")
    assert not wrong
    assert differing <= UNKNOWN
    assert len(found) >= 91 and len(missed) <= 4, missed
    assert complaints == 6
