"""`quell lint`: why a provider would show no button for a message."""

import json
import re
import subprocess
from email.message import EmailMessage

import pytest

from cluster import DEADLINE, ROOT, quell

SIGNED = "h=From:Subject:List-Unsubscribe:List-Unsubscribe-Post"
GOOD = {
    "DKIM-Signature": f"v=1; a=rsa-sha256; d=example.com; s=a;\r\n {SIGNED};\r\n b=x",
    "From": "News <news@example.com>",
    "List-Unsubscribe": f"<https://u.example.com/u/{'A' * 88}>, <mailto:a@m.example.com>",
    "List-Unsubscribe-Post": "List-Unsubscribe=One-Click",
}


def lint(fields, *flags):
    """What it says of a message with these fields."""
    text = "".join(f"{name}: {value}\r\n" for name, value in fields.items() if value) + "\r\nHello"
    return quell("lint", "-", *flags, stdin=text)


def test_a_good_message():
    """Nothing stands against a button: exit 0."""
    done = lint(GOOD)
    assert done.returncode == 0 and "qualifies for an Unsubscribe button" in done.stdout, done
    assert json.loads(lint(GOOD, "--json").stdout) == {"findings": []}
    assert quell("lint", "/no/such/message.eml").returncode == 64


@pytest.mark.parametrize("field, value, says", [
    ("List-Unsubscribe", "", "quell link"),
    ("List-Unsubscribe", "<http://u.example.com/u/A>", "only https"),
    ("List-Unsubscribe", "<mailto:a@m.example.com>", "no https link"),
    ("List-Unsubscribe", "=?utf-8?q?=3Chttps=3A//u=2Eexample=2Ecom/u/A?=\r\n =?utf-8?q?A=3E?=",
     "encoded by a mail library"),
    ("List-Unsubscribe", "<https://u.example.com/u/AAAA\r\n AAAA>", "folded inside <>"),
    ("List-Unsubscribe", "https://u.example.com/u/A, <mailto:a@m.example.com>", "outside <>"),
    ("CFBL-Address", "complaints@m.example.com; report=arf", "does not cover CFBL-Address"),
    ("List-Unsubscribe-Post", "", "is missing"),
    ("List-Unsubscribe-Post", "List-Unsubscribe=Yes", "what it must be"),
    ("DKIM-Signature", "", "is missing"),
    ("DKIM-Signature", "d=example.com; h=from:list-unsubscribe", "cover List-Unsubscribe-Post;"),
    ("DKIM-Signature", f"d=relay.example; {SIGNED}", "of relay.example, and From of example.com"),
    ("X-Long", "x" * 1_000, "characters"),
])
def test_what_stands_against_it(field, value, says):
    """One cause, one finding, exit 1."""
    done = lint({**GOOD, field: value})
    assert done.returncode == 1 and says in done.stdout, done
    assert done.stdout.count("\n") == 1, done


@pytest.mark.parametrize("signers, code", [
    (["news.example.com"], 1), (["news.example.com", "am.example.com"], 1),
    (["news.example.com", "a.m.example.com"], 1), (["news.example.com", "m.example.com"], 0),
    (["example.com"], 0)])
def test_the_cfbl_domain_must_sign(signers: list[str], code: int) -> None:
    """RFC 9477: without a signature of the address's domain, providers must not report."""
    signatures = "\r\nDKIM-Signature: ".join(
        f"d={signer}; {SIGNED}:CFBL-Address" for signer in signers)
    done = lint({**GOOD, "DKIM-Signature": signatures, "From": "hello@news.example.com",
                 "CFBL-Address": "complaints@M.example.com;report=arf"})
    assert done.returncode == code, done
    assert ("of m.example.com, the domain in CFBL-Address" in done.stdout) == bool(code), done


@pytest.mark.parametrize("encoding", ["7bit", "quoted-printable", "base64"])
@pytest.mark.parametrize("link, says", [
    ("https://QUELL_UNSUBSCRIBE_URL", "was not replaced"),
    ("quell_unsub\nscribe_url", "was not replaced"),
    ("https://click.example.com/?u=https%3A%2F%2FQUELL_UNSUBSCRIBE_URL", "was not replaced"),
    *((f"https://{typo}/", f"{typo} looks like") for typo in (
        "QUELL_UNSUBSCRIBE_LINK", "QUELL_UNSUBCRIBE_URL", "QUEL_UNSUBSCRIBE_URL",
        "quell-unsubscribe-url")),
    ("https://quell-unsubscribe.example.com/?unsubscribe_url=1", "")])
def test_a_dead_footer_link_is_a_finding(encoding, link, says):
    body = EmailMessage()
    body.set_content("Hello")
    body.add_alternative(f'{"." * 50}<a href="{link}">', subtype="html", cte=encoding)
    head = "".join(f"{name}: {value}\n" for name, value in GOOD.items())
    done = quell("lint", "-", "--json", stdin=f"From a Sat 10:00\n{head}{body.as_string()}")
    found = [f"{one['field']} {one['text']}" for one in json.loads(done.stdout)["findings"]]
    assert done.returncode == len(found) == bool(says) and says in "".join(found), done


def test_a_placeholder_in_a_header_is_a_finding():
    done = lint({**GOOD, "List-Unsubscribe": "<https://QUELL_UNSUBSCRIBE_URL>"})
    assert done.returncode == 1 and "QUELL_UNSUBSCRIBE_URL was not replaced" in done.stdout


@pytest.mark.integration
def test_real_signers(tmp_path):
    """OpenDKIM and dkimpy leave the one-click field out until they are told otherwise."""
    import dkim
    key, mail, settings = (tmp_path / name for name in ("key", "mail", "settings"))
    subprocess.run(["openssl", "genrsa", "-traditional", "-out", key, "2048"], check=True)
    fields = [f"{name}: {value}\r\n" for name, value in GOOD.items() if name != "DKIM-Signature"]
    mail.write_text("".join(fields) + "\r\nHello\r\n")

    def opendkim(more):
        settings.write_text(
            f"Mode s\nDomain example.com\nSelector a\nKeyFile {key}\nRequireSafeKeys no\n"
            f"Canonicalization relaxed/simple\nOversignHeaders From\n{more}")
        said = subprocess.check_output(
            ["/usr/sbin/opendkim", "-x", settings, "-t", mail, "-vvv"], text=True, timeout=DEADLINE)
        return lint({**GOOD, "DKIM-Signature": re.search("hvalue='([^']+)'", said)[1]})

    done = opendkim("")
    assert done.returncode == 1 and "cover List-Unsubscribe-Post" in done.stdout, done
    advice = re.search("`(SignHeaders [^`]+)`", done.stdout)[1]
    assert advice in (ROOT / "Docs" / "sending" / "links.md").read_text(encoding="utf-8")
    assert opendkim(advice + "\n").returncode == 0
    for names, code in ((None, 1), ([name.encode() for name in list(GOOD)[1:]], 0)):
        signature = dkim.sign(
            mail.read_bytes(), b"a", b"example.com", key.read_bytes(), include_headers=names)
        done = quell("lint", "-", stdin=(signature + mail.read_bytes()).decode())
        assert done.returncode == code, done
