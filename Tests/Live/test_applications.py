"""Whole Ruby and PHP applications with their guides' settings, and Debian's newer frameworks.

Each application in applications/ sends a newsletter through its queue, and password resets to Ann,
to Lea, who has left the newsletter, and to a dead address.
"""

import functools
import json
import os
import re
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from api import Api
from chroot import inside
from cluster import ROOT, Cluster, eventually
from installing import environment, run
from mailers import LINK, blocks, outage, write
from milter import parsed
from sending import MAIL_DOMAIN, Mail, Sink, assert_lint_passes, sending_cluster
from systems import debian

pytestmark = [pytest.mark.integration, pytest.mark.slow]

PROGRAMS = {
    "devise": ("bookworm", "ruby", "devise.rb"), "redmine": ("trixie", "ruby", "redmine.rb"),
    "symfony": ("trixie", "php", "symfony.php"), "laravel": ("trixie", "php", "laravel.php"),
    "newest-symfony": ("sid", "php", "symfony.php"),
    "newest-laravel": ("sid", "php", "laravel.php")}
ANN, BOB, LEA, DEAD = (f"{name}@example.com" for name in ("ann", "bob", "lea", "dead"))
OWN_LINK = "https://shop.example.com/unsubscribe"
DATABASE = "production: {adapter: sqlite3, database: db.sqlite}"
REDMINE_DATA = "var/lib/dbconfig-common/sqlite3/redmine/instances/default"
REDMINE_MAIL = """default:
  email_delivery:
    delivery_method: :smtp
    smtp_settings: {address: 127.0.0.1, port: %d}
"""
# Tokens, times and MIME boundaries, which differ between two runs without Quell too.
VOLATILE = re.compile(
    r'(?<=token=)[\w-]+|(?<=/reset/)\w+|boundary=.*|^(Date|Message-ID|Content-ID):.*|\.\d{14}\.')
ADDED_HEADERS = ("List-Unsubscribe", "List-Unsubscribe-Post", "CFBL-Address", "CFBL-Feedback-ID")


@pytest.fixture(scope="module")
def system(tmp_path_factory: pytest.TempPathFactory) -> Callable[[str], Path]:
    """Returns the root directory of a Debian release, with its packages."""
    return functools.partial(debian, tmp_path_factory)


@pytest.fixture(scope="module")
def own(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with sending_cluster(tmp_path_factory.mktemp("applications") / "dev") as made:
        Api(made.node).suppress(LEA)
        Api(made.node).suppress(DEAD, "*", "*", "hard_bounce")
        yield made


class Site(Sink):
    """A new installation of one application, and its mail server. Without a mode, it has no Quell.
    """

    def __init__(self, name: str, system: Callable[[str], Path], cluster: Cluster,
                 mode: str | None) -> None:
        super().__init__()
        release, self.interpreter, self.program = PROGRAMS[name]
        self.root, self.mode = system(release), mode
        # Beside Debian's Redmine, whose symbolic links are relative.
        self.folder = Path(tempfile.mkdtemp(dir=self.root / "usr/share"))
        self.variables = environment(cluster) | {
            "PATH": "/usr/bin", "LANG": "C.UTF-8", "RAILS_ENV": "production",
            "SECRET_KEY_BASE": "0" * 64, "SMTP_PORT": self.port,
            "FOOTER_LINK": LINK if mode == "enforce" else OWN_LINK}
        shutil.copytree(ROOT / "Tests/Live/applications", self.folder / "program")
        shutil.copytree(ROOT / "Clients" / {"ruby": "Ruby", "php": "PHP"}[self.interpreter],
                        self.folder / "quell")
        getattr(self, f"install_{Path(self.program).stem}")()

    def settings(self, page: str, language: str) -> str:
        """The first such example of a guide, in this site's mode."""
        return re.sub("enforce|observe", self.mode, blocks(page, language)[0], count=1)

    def add_gem(self, gemfile: str, gems: str, mailers: dict[str, str]) -> None:
        """Adds `gems`, and follows the Rails guide with other names for its `mailers`."""
        gems += " delayed_job_active_record"
        lines = [f'gem "{name}"' for name in gems.split()]
        if self.mode:
            lines.append('gem "quell-client", path: "quell"')
            settings = self.settings("rails.md", "ruby")
            for shown, actual in mailers.items():
                settings = settings.replace(shown, actual)
            write(self.folder, {"config/initializers/quell.rb": settings})
        write(self.folder, {gemfile: "\n".join(lines), "config/database.yml": DATABASE})

    def add_composer_package(self) -> None:
        """Composer also records the package's service provider for Laravel."""
        write(self.folder, {"composer.json": json.dumps({
            **({"require": {"quell/client": "*"}} if self.mode else {}),
            "autoload": {"psr-4": {"App\\": "app/"}},
            "repositories": [{"type": "path", "url": "quell"}, {"packagist.org": False}]})})
        run("composer", "install", "--no-interaction", cwd=self.folder, env={
            "PATH": os.environ["PATH"], "HOME": str(self.folder), "COMPOSER_ALLOW_SUPERUSER": "1"})

    def install_devise(self) -> None:
        self.add_gem("Gemfile", "rails devise sqlite3 net-smtp net-imap net-pop", {})

    def install_redmine(self) -> None:
        """A copy of Debian's, with an instance of its own that shares the compiled assets."""
        shutil.copytree(self.root / "usr/share/redmine", self.folder, symlinks=True,
                        ignore=shutil.ignore_patterns("Gemfile.lock", "database.yml", "instances"),
                        dirs_exist_ok=True)
        for file in (self.root / REDMINE_DATA).glob("redmine_default*"):  # With SQLite's log
            shutil.copy(file, self.folder / file.name.replace("redmine_default", "db.sqlite"))
        write(self.folder, {
            "instances/default/config/database.yml": DATABASE,
            "instances/default/config/configuration.yml": REDMINE_MAIL % self.port,
            "config/additional_environment.rb": "config.active_job.queue_adapter = :delayed_job"})
        (self.folder / "instances/default/public").symlink_to("/var/lib/redmine/default/public")
        self.add_gem("Gemfile.local", "", {
            "Devise::Mailer#reset_password_instructions": "Mailer#lost_password",
            "NewsMailer": "Mailer#news_added"})

    def install_symfony(self) -> None:
        self.add_composer_package()
        bundles = [rf"Symfony\Bundle\{name}Bundle\{name}Bundle" for name in ("Framework", "Twig")]
        if self.mode:
            bundles.append(r"Quell\Symfony\QuellBundle")
            write(self.folder, {"config/packages/quell.yaml": self.settings("php.md", "yaml")})
        write(self.folder, {
            "config/bundles.php": "<?php return [%s];" % ",".join(
                f"{name}::class => ['all' => true]" for name in bundles),
            "templates/emails/news.html.twig": '<p>Grüße! <a href="{{ link }}">Unsubscribe</a>',
            "templates/reset_password/email.html.twig": "<p>Hello, {{ email.to[0].address }}"})

    def install_laravel(self) -> None:
        self.add_composer_package()
        entry = self.settings("php.md", "php") if self.mode else ""
        write(self.folder, {
            "config/app.php": "<?php return ['name' => 'Shop', 'url' => 'https://example.com'];",
            "config/mail.php": f"<?php return ['default' => 'smtp', {entry}];",
            "views/news.blade.php": "<x-mail::message>\nGrüße! [Unsubscribe]({{ $link }})\n"
                                    "</x-mail::message>",
            "bootstrap/cache/.keep": "", "db.sqlite": ""})

    def do(self, command: str) -> str:
        """Runs `send` or `work` in a process of its own."""
        return inside(self.root, "env", "-i", "-C", f"/usr/share/{self.folder.name}",
                      *(f"{name}={value}" for name, value in self.variables.items()),
                      self.interpreter, f"program/{self.program}", command).strip()

    def __exit__(self, *details: object) -> None:
        super().__exit__(*details)
        shutil.rmtree(self.folder)


def is_reset(mail: Mail) -> bool:
    return "password" in parsed(mail.content)["Subject"].lower()


def described(mail: Mail) -> list[Any]:
    """The headers and the decoded content of each part."""
    return [([VOLATILE.sub("", f"{name}: {value}") for name, value in part.items()],
             None if part.is_multipart() else VOLATILE.sub("", part.get_content()))
            for part in parsed(mail.content).walk()]


def without_quells_changes(mail: Mail, original: Mail) -> list[Any]:
    """Describes a copy of a newsletter with the application's own link and list headers."""
    link = parsed(mail.content)["List-Unsubscribe"].split(",")[0].strip("<> ")
    added = ADDED_HEADERS + (() if parsed(original.content)["List-Id"] else ("List-Id",))
    assert link in parsed(mail.content).get_body().get_content()
    return [(sorted(one for one in headers if one.split(":")[0] not in added),
             content and content.replace(link, OWN_LINK)) for headers, content in described(mail)]


@pytest.mark.parametrize("name", PROGRAMS)
def test_without_quell_observing_and_enforcing(
        name: str, system: Callable[[str], Path], own: Cluster, figure: Callable) -> None:
    def observed() -> dict[str, int]:
        counts = Api(own.node).ok("GET", "/v1/observations")["counts"]
        return {outcome: sum(row["recipients"] for row in counts if row["outcome"] == outcome)
                for outcome in ("allow", "unsubscribe", "hard_bounce", "error")}

    before, runs = observed(), []
    for mode in (None, "observe", "enforce"):
        with Site(name, system, own, mode) as site:
            site.do("send")
            assert site.do("work") == "0"
            runs.append(sorted(site.mails, key=lambda one: (is_reset(one), one.recipients)))
    plain, observing, enforcing = runs
    assert [one.recipients for one in plain if is_reset(one)] == [[ANN], [DEAD], [LEA]]
    assert {ANN, BOB, LEA} <= {who for one in plain if not is_reset(one) for who in one.recipients}

    assert [(*one[:2], described(one)) for one in observing] == [
        (*one[:2], described(one)) for one in plain]
    expected = {"allow": 4, "unsubscribe": 1, "error": 0,
                "hard_bounce": sum(DEAD in one.recipients for one in plain)}
    eventually(lambda: observed() == {key: before[key] + expected[key] for key in before},
               "the counts", every=0.2)

    assert [(is_reset(one), *one.recipients) for one in enforcing] == [
        (False, ANN), (False, BOB), (True, ANN), (True, LEA)]
    for copy in enforcing:
        original, = (one for one in plain
                     if is_reset(one) == is_reset(copy) and copy.recipients[0] in one.recipients)
        assert copy.sender.endswith(MAIL_DOMAIN)
        if is_reset(copy):
            assert described(copy) == described(original)
        else:
            assert without_quells_changes(copy, original) == [
                (sorted(headers), content) for headers, content in described(original)]
            assert_lint_passes(copy)
    figure(f"{len(plain)} messages without Quell and observing, {len(enforcing)} enforcing")


@pytest.mark.parametrize("name", PROGRAMS)
def test_the_queue_outlasts_an_outage(
        name: str, system: Callable[[str], Path], own: Cluster) -> None:
    """Resets leave at once. The newsletter is retried more often than Messenger's default."""
    with Site(name, system, own, "enforce") as site:
        with outage(own, "stopped"):
            site.do("send")
            for _ in range(4 if site.interpreter == "php" else 1):
                assert site.do("work") != "0", "the newsletter is lost"
        assert site.recipients == [ANN, LEA, DEAD] and all(map(is_reset, site.mails))
        if name != "redmine":  # Redmine only logs a mail server's error, also without Quell.
            site.moods[BOB] = b"450 later"
            assert site.do("work") == "1" and site.recipients[3:] == [ANN]
        assert site.do("work") == "0" and sorted(site.recipients[3:]) == [ANN, BOB]


@pytest.mark.parametrize(("release", "selection", "versions"), [
    ("trixie", "rails or symfony or php_providers", "ruby ruby-actionmailer ruby-mail redmine"),
    ("sid", "symfony or php_providers", "")], ids=["trixie", "sid"])
def test_the_packages_with_newer_frameworks(system: Callable[[str], Path], figure: Callable,
                                            release: str, selection: str, versions: str) -> None:
    """Repeats the packages' own tests and the shared table of cases with newer frameworks."""
    root, tests = system(release), ROOT / "Tests/Conformance/Clients"
    variables = {**os.environ, "QUELL_TEST_MAILERS_ROOT": str(root), "QUELL_LIVE": ""}
    printed = run(sys.executable, "-m", "pytest", "-q", "-m", "not slow", "-k", selection,
                  tests / "test_mailers.py", tests / "test_integration_cases.py",
                  tests / "test_php_providers.py", env=variables)
    assert "skipped" not in printed
    figure(printed.splitlines()[-1] + "; " + inside(
        root, "dpkg-query", "-W", "-f", "${Package} ${Version}; ", *versions.split(),
        "php-cli", "php-symfony-mailer", "php-laravel-framework"))
