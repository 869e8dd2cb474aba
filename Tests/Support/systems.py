"""Debian systems with other versions of the Ruby and PHP frameworks than this machine has.

Debian 13 has no Devise, Debian 12 has only Laravel 8, and unstable has the newest Symfony and
Laravel. To keep the downloads for the next run, name a folder in QUELL_TEST_SYSTEMS.
"""

import fcntl
import functools
import os
from pathlib import Path

import pytest

from chroot import inside
from installing import run

PHP = [*"php-cli php-curl php-sqlite3 php-laravel-framework".split(),
       *(f"php-symfony-{name}" for name in """amazon-mailer console doctrine-messenger
           framework-bundle http-client mailer mailgun-mailer messenger postmark-mailer
           sendgrid-mailer twig-bundle yaml""".split())]
PACKAGES = {
    "bookworm": "ruby-rails ruby-devise ruby-sqlite3 ruby-delayed-job-active-record".split(),
    "trixie": ["redmine", "redmine-sqlite", "ruby-delayed-job-active-record", *PHP],
    "sid": [*PHP, "php-symfony-resend-mailer"]}


def debian(folders: pytest.TempPathFactory, release: str) -> Path:
    """The root directory of a Debian release, with its packages."""
    folder = Path(os.environ.get("QUELL_TEST_SYSTEMS") or folders.getbasetemp() / "systems")
    return install(release, folder / release)


@functools.cache
def install(release: str, root: Path) -> Path:
    """Several runs of pytest may share the folder."""
    root.parent.mkdir(parents=True, exist_ok=True)
    with root.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not root.exists():
            run("debootstrap", "--variant=minbase", release, root)
        inside(root, "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "install", "-y",
               "--no-install-recommends", *PACKAGES[release])
    return root
