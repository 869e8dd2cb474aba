"""Sends from Django through providers' real backends, all of which call the URL in the argument.

Each line of input has a backend, Quell's options and a message.
"""

import functools
import io
import json
import logging
import sys
from typing import Any

import boto3
import django
from django.conf import settings
from django.core import mail
from postmarker.django import backend as postmarker
from sendgrid.helpers.mail import Header, Personalization, To

from quell_client import Client
from quell_client.django import NotSent

API = sys.argv[1]
PATHS = {"BREVO": "", "MAILGUN": "", "MAILJET": "/v3.1", "POSTMARK": "", "RESEND": "",
         "SENDGRID": "/v3", "SPARKPOST": "", "MAILERSEND": ""}
settings.configure(
    EMAIL_BACKEND="quell_client.django.EmailBackend", USE_I18N=False,
    QUELL={"CLIENT": Client(deadline=300), "STREAM": "marketing", "TOPIC": "news",
           "FAIL_OPEN_AFTER": 300},
    SENDGRID_API_KEY="test", SENDGRID_HOST_URL=API, POSTMARK={"TOKEN": "test"},
    AWS_SES_REGION_ENDPOINT_URL=API, AWS_SES_AUTO_THROTTLE=None,
    ANYMAIL={"AMAZON_SES_CLIENT_PARAMS": {"endpoint_url": API},
             **{f"{name}_API_URL": API + path for name, path in PATHS.items()},
             **{f"{name}_{key}": "test" for name in PATHS
                for key in ("API_KEY", "API_TOKEN", "SECRET_KEY", "SERVER_TOKEN")}})
django.setup()
postmarker.PostmarkClient = functools.partial(postmarker.PostmarkClient, root_api_url=API)
# A new session would load the description of the API again for each message.
boto3.Session = boto3.session.Session = functools.cache(boto3.Session)


def personalization(address: str) -> Personalization:
    made = Personalization()
    made.add_to(To(address))
    made.add_header(Header("list-unsubscribe", "<https://old.example>"))
    made.dynamic_template_data = {"leave": "https://QUELL_UNSUBSCRIBE_URL"}
    return made


def send(backend: str, options: dict[str, Any], given: dict[str, Any]) -> None:
    message = mail.EmailMessage(given["subject"], given["text"], given["from"], given["to"],
                                cc=given["cc"], bcc=given["bcc"], headers=given["headers"])
    vars(message).update(given["attributes"])
    if hasattr(message, "sdk_objects"):
        message.personalizations = list(map(personalization, message.sdk_objects))
    connection = mail.get_connection(delivery_backend=backend, **options)
    try:
        connection.send_messages([message])
    except NotSent as error:
        connection.send_messages(error.unsent)


for line in sys.stdin:
    log, failure = io.StringIO(), None
    logging.getLogger("quell_client").handlers = [logging.StreamHandler(log)]
    try:
        send(*json.loads(line))
    except Exception as error:
        failure = f"{type(error).__name__}: {error}"
    print(json.dumps({"error": failure, "log": log.getvalue()}), flush=True)
