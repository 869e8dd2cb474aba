"""The system check for recipients that Anymail adds to each copy after Quell has checked it."""

import json
import sys

import pytest

from cluster import ROOT
from installing import libraries, run

pytestmark = pytest.mark.integration

OWN = "quell_client.django.EmailBackend"
BREVO = {"STREAM": "marketing", "DELIVERY_BACKEND": "anymail.backends.brevo.EmailBackend"}
ARCHIVE = {"bcc": ["archive@example.com"]}
CHECK = """
import json, sys
from django.conf import settings
from quell_client.django.apps import check_settings
settings.configure(**json.loads(sys.argv[1]))
print(*(one.id for one in check_settings()))
"""


@pytest.mark.parametrize("quell, more, is_error", [
    (BREVO, {"ANYMAIL": {"SEND_DEFAULTS": ARCHIVE}}, True),
    (BREVO, {"ANYMAIL_BREVO_SEND_DEFAULTS": {"esp_extra": ARCHIVE}}, True),
    (BREVO, {"MAILERS": {"a": {"BACKEND": OWN, "OPTIONS": {"send_defaults": ARCHIVE}}}}, True),
    (BREVO, {"ANYMAIL": {"SEND_DEFAULTS": {"reply_to": ["help@example.com"]}}}, False),
    (BREVO, {"ANYMAIL": {"SEND_DEFAULTS": ARCHIVE, "BREVO_SEND_DEFAULTS": {"bcc": []}}}, False),
    (BREVO | {"MODE": "observe"}, {"ANYMAIL": {"SEND_DEFAULTS": ARCHIVE}}, False),
    ({"STREAM": "marketing"}, {"ANYMAIL": {"SEND_DEFAULTS": ARCHIVE}}, False)])
def test_recipients_in_send_defaults(quell, more, is_error):
    paths = ROOT / "Clients" / "Python", libraries(), libraries("site")
    found = run(sys.executable, "-Bc", CHECK,
                json.dumps({"EMAIL_BACKEND": OWN, "QUELL": quell, **more}),
                env={"PYTHONPATH": ":".join(map(str, paths))})
    assert found.split() == ["quell.E004"] * is_error
