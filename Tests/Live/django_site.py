"""A Django site with allauth, two mail queues and Anymail, for gunicorn and a Celery worker.

A request names a function that sends mail, and the mail settings to run it with. The working
directory holds the database, Redis's socket and the results. Nothing here refers to Quell's
package, so the same code runs without it.
"""

import json
import time
from pathlib import Path
from typing import Any

import gevent.pool
from celery import Celery
from django.conf import settings
from django.core import mail
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.http import HttpRequest, HttpResponse
from django.test import Client, override_settings
from django.urls import include, path

settings.configure(
    SECRET_KEY="test", ALLOWED_HOSTS=["*"], ROOT_URLCONF=__name__, EMAIL_HOST="127.0.0.1",
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "site.db", "OPTIONS": {
        "timeout": 60, "init_command": "PRAGMA synchronous=OFF"}}},
    INSTALLED_APPS=["django.contrib.admin", "django.contrib.auth", "django.contrib.contenttypes",
                    "django.contrib.sessions", "allauth", "allauth.account", "mailer",
                    "post_office"],
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware",
                "django.contrib.auth.middleware.AuthenticationMiddleware",
                "allauth.account.middleware.AccountMiddleware"],
    TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True}],
    DEFAULT_FROM_EMAIL="shop@example.com", SERVER_EMAIL="site@example.com",
    ADMINS=[("Lea", "lea@example.com")], MAILER_USE_FILE_LOCK=False,
    ACCOUNT_LOGIN_BY_CODE_ENABLED=True, ACCOUNT_RATE_LIMITS=False)
application = get_wsgi_application()
app = Celery(broker="redis+socket:///proc/self/cwd/redis")  # A socket's path must be short.

# These need the settings.
from allauth.account.adapter import DefaultAccountAdapter  # noqa: E402
from django.contrib.auth.models import User  # noqa: E402
from mailer.engine import send_all  # noqa: E402
from mailer.models import Message, MessageLog  # noqa: E402
from post_office.mail import send_queued  # noqa: E402
from post_office.models import STATUS, Email, Log  # noqa: E402


class OwnAdapter(DefaultAccountAdapter):
    """Many sites replace this method."""

    def send_mail(self, template_prefix: str, email: str, context: dict[str, Any]) -> None:
        mail.send_mail("Your account", "Text", None, [email])


def install() -> None:
    """Creates the database."""
    call_command("migrate", verbosity=0)
    for name in ("ann", "lea"):
        User.objects.create(username=name, email=f"{name}@example.com", password="usable")


def page(url: str, has_own_adapter: bool = False) -> int:
    """Lea submits a form."""
    own = {"ACCOUNT_ADAPTER": f"{__name__}.OwnAdapter"} if has_own_adapter else {}
    with override_settings(**own):
        return Client().post(url, {"email": "lea@example.com"}).status_code


def report() -> None:
    """Mails the staff."""
    mail.mail_admins("Report", "Text")


def send(fail_silently: bool = False, **fields: Any) -> list[Any]:
    """The return value for one message, and Anymail's status and ID for each recipient."""
    message = mail.EmailMessage("Hello", "Text", "news@example.com")
    vars(message).update(fields)
    count = message.send(fail_silently)
    results = message.anymail_status.recipients if hasattr(message, "anymail_status") else {}
    return [count, {address: [one.status, one.message_id] for address, one in results.items()}]


def send_each(messages: list[dict[str, Any]]) -> None:
    """Makes a call for each message."""
    for fields in messages:
        send(**fields)


def mass_mail(people: list[str]) -> int:
    """Makes one call with a message for each recipient."""
    return mail.send_mass_mail([("Hello", "Text", "news@example.com", [one]) for one in people])


def resets(count: int) -> list[float]:
    """The seconds that each password reset takes. As many newsletters follow, all at once."""
    seconds = []
    for _ in range(count):
        start = time.monotonic()
        page("/auth/password_reset/")
        seconds.append(time.monotonic() - start)
    gevent.pool.Group().map(lambda _: send(True, to=["ann@example.com"]), range(count))
    return seconds


def empty_queues() -> dict[str, int]:
    """Makes three attempts, then counts and deletes the failures and the messages that are left."""
    for _ in range(3):
        if Message.objects.exists():
            send_all()
            Message.objects.retry_deferred()
        if Email.objects.exclude(status=STATUS.sent).update(scheduled_time=None):
            send_queued()
    failures = MessageLog.objects.filter(result="3"), Log.objects.filter(status=STATUS.failed)
    counts = {"failures": sum(rows.delete()[0] for rows in failures),
              "left": Message.objects.count() + Email.objects.exclude(status=STATUS.sent).count()}
    Message.objects.all().delete()
    Email.objects.all().delete()
    return counts


def attempt(order: dict[str, Any], is_last: bool) -> dict[str, Any] | None:
    """The order's result, or None if it has failed and has a retry left."""
    result = {}
    with override_settings(**order["settings"]):
        try:
            result["returned"] = globals()[order["function"]](**order["arguments"])
        except Exception as error:
            if not is_last:
                return None
            result["raised"] = type(error).__name__
        try:
            result.update(empty_queues())
        except Exception as error:
            result["crashed"] = repr(error)
    return result


@app.task(bind=True)
def work(task: Any, order: dict[str, Any]) -> None:
    """Runs one order, and writes its result to a file."""
    result = attempt(order, is_last=task.request.retries >= order["retries"])
    if result is None:
        # The retry can start at once, so the settings, which all greenlets share, must be restored.
        raise task.retry(countdown=0)
    Path("result.new").write_text(json.dumps(result))
    Path("result.new").rename("result")


def take_order(request: HttpRequest, server: str) -> HttpResponse:
    """Runs an order here, or passes it to Celery."""
    (work if server == "gunicorn" else work.delay)(json.loads(request.body))
    return HttpResponse()


urlpatterns = [path("accounts/", include("allauth.urls")), path("run/<server>", take_order),
               path("auth/", include("django.contrib.auth.urls"))]
