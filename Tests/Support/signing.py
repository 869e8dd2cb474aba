"""How e-mail services sign what they send, with keys of the test's own."""

import base64
import hashlib
import hmac
import json
import subprocess
import time
import urllib.parse
from pathlib import Path


def openssl(*arguments, said=b""):
    """Runs openssl; its output."""
    return subprocess.run(
        ["openssl", *map(str, arguments)], input=said, check=True, capture_output=True).stdout


class SendGrid:
    """ECDSA over the time and the body, in two headers."""

    def __init__(self, folder):
        self.key = folder / "sendgrid.pem"
        self.key.write_bytes(openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout"))
        public = openssl("ec", "-in", self.key, "-pubout", "-outform", "DER")
        self.public = base64.b64encode(public).decode()

    def __call__(self, body):
        now = str(int(time.time()))
        signature = openssl("dgst", "-sha256", "-sign", self.key, said=now.encode() + body)
        name = "X-Twilio-Email-Event-Webhook-"
        return body, {
            name + "Signature": base64.b64encode(signature).decode(), name + "Timestamp": now}


class Mailgun:
    """HMAC over a time and a token, in the body."""

    def __init__(self, key="key-of-mailgun", age=0):
        self.key, self.age = key, age

    def __call__(self, body):
        now, token = str(int(time.time()) - self.age), hashlib.sha256(body).hexdigest()[:50]
        said = hmac.new(self.key.encode(), (now + token).encode(), hashlib.sha256).hexdigest()
        signed = {"signature": {"timestamp": now, "token": token, "signature": said}}
        return json.dumps({**signed, **json.loads(body)}).encode(), {}


class SNS:
    """RSA over some fields of an envelope, under a certificate."""

    topic = "arn:aws:sns:eu-west-1:123456789012:mail"
    link = "https://sns.eu-west-1.amazonaws.com/"

    def __init__(self, folder, version="2"):
        self.key, self.version = folder / "sns.pem", version
        certificate = folder / "certificate.pem"
        openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", self.key, "-out",
                certificate, "-subj", "/CN=sns.amazonaws.com", "-days", "2")
        self.certificate = certificate.read_text()

    def envelope(self, kind, **fields):
        """A signed message of a kind."""
        message = {
            "Type": kind, "MessageId": "22b80b92-fdea-4c2c-8f9d-bdfb0c7bf324",
            "TopicArn": self.topic, "Timestamp": "2026-11-21T06:06:39.084Z", **fields}
        names = sorted(set(message) & {
            "Message", "MessageId", "Subject", "SubscribeURL", "Timestamp", "Token", "TopicArn",
            "Type"})
        text = "".join(f"{name}\n{message[name]}\n" for name in names).encode()
        digest = "-sha256" if self.version == "2" else "-sha1"
        signature = openssl("dgst", digest, "-sign", self.key, said=text)
        message |= {
            "SignatureVersion": self.version, "Signature": base64.b64encode(signature).decode(),
            "SigningCertURL": self.link + "SimpleNotificationService-0a1b.pem"}
        return json.dumps(message).encode(), {
            "x-amz-sns-message-type": kind, "Content-Type": "text/plain; charset=UTF-8"}

    def __call__(self, body):
        return self.envelope("Notification", Message=body.decode())


class Svix:
    """HMAC over an ID, a time and the body, as Resend sends it."""

    def __init__(self, key: bytes = b"a key of twenty-four bytes", age: int = 0) -> None:
        self.key, self.age = key, age
        self.secret = "whsec_" + base64.b64encode(key).decode()

    def __call__(self, body: bytes) -> tuple[bytes, dict[str, str]]:
        now = str(int(time.time()) - self.age)
        code = hmac.digest(self.key, f"msg_1.{now}.".encode() + body, "sha256")
        return body, {"svix-id": "msg_1", "svix-timestamp": now,
                      "svix-signature": f"v1,AAAA v1,{base64.b64encode(code).decode()}"}


class Postal:
    """RSA over the body."""

    def __init__(self, folder: Path) -> None:
        self.key = folder / "postal.pem"
        self.key.write_bytes(openssl("genrsa", "2048"))
        self.public = openssl("rsa", "-in", self.key, "-pubout").decode()

    def __call__(self, body: bytes) -> tuple[bytes, dict[str, str]]:
        signature = openssl("dgst", "-sha256", "-sign", self.key, said=body)
        return body, {"X-Postal-Signature-256": base64.b64encode(signature).decode()}


class Mandrill:
    """HMAC-SHA-1 over the URL and the only field of a form."""

    def __init__(self, url: str, key: str = "key-of-mandrill") -> None:
        self.url, self.key = url, key

    def __call__(self, body: bytes) -> tuple[bytes, dict[str, str]]:
        code = hmac.digest(self.key.encode(), f"{self.url}mandrill_events".encode() + body, "sha1")
        return urllib.parse.urlencode({"mandrill_events": body}).encode(), {
            "Content-Type": "application/x-www-form-urlencoded",
            "X-Mandrill-Signature": base64.b64encode(code).decode()}


def basic(key):
    """A key as the password of a URL, which clients send as `Authorization: Basic`."""
    pair = base64.b64encode(f"quell:{key}".encode()).decode()
    return lambda body: (body, {"Authorization": f"Basic {pair}"})


def header(name, value):
    """One header more."""
    return lambda body: (body, {name: value})
