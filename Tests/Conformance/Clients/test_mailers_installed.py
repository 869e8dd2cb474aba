"""Installs the Ruby gem and the PHP package, and follows their guides in booted applications."""

import json
import re
import shutil
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

import pytest

from api import Api, Page
from cluster import ROOT, Cluster, address, background, eventually
from installing import environment, run
from mailers import blocks, write
from milter import parsed
from sending import MAIL_DOMAIN, Sink, sending_cluster

pytestmark = pytest.mark.integration

VERSION = json.loads((ROOT / "package.json").read_text())["version"]
RAILS = {
    "config/application.rb": """
require "bundler/setup"
require "logger"
require "rails"
require "action_mailer/railtie"
Bundler.require
class Shop < Rails::Application
  config.load_defaults Rails::VERSION::STRING.to_f
  config.root = Dir.pwd
  config.eager_load = false
  config.active_job.queue_adapter = :test
  config.action_mailer.delivery_method = :test
  config.action_mailer.raise_delivery_errors = false
end
""",
    "config/environment.rb": 'require_relative "application"\nShop.initialize!',
    "bin/rails": """#!/usr/bin/env ruby
APP_PATH = File.expand_path("../config/application", __dir__)
require "bundler/setup"
require "logger"
require "rails/commands"
""",
    "app/mailers/news_mailer.rb": """class NewsMailer < ActionMailer::Base
  def weekly(to) = mail(to:, from: "news@example.com", body: "https://QUELL_UNSUBSCRIBE_URL")
end""",
    "app/mailers/devise/mailer.rb": """class Devise::Mailer < ActionMailer::Base
  def reset_password_instructions(to) = mail(to:, from: "news@example.com", body: "Reset")
end""",
    "app/mailers/account_mailer.rb": "class AccountMailer < Devise::Mailer; end",
    "Gemfile": "".join(f'gem "{name}"\n' for name in (
        "railties", "actionmailer", "net-smtp", "net-imap", "net-pop"))}
SENDING = """
require_relative "config/environment"
%s
puts NewsMailer.weekly("bob@example.com").deliver_now!.quell_status.values
puts AccountMailer.reset_password_instructions("bob@example.com").deliver_now.quell_status.values
%s
NewsMailer.weekly("cy@example.com").deliver_later
queue = ActiveJob::Base.queue_adapter.enqueued_jobs
ActiveJob::Base.execute(queue.shift)
puts queue.size
"""
NGINX = """daemon off; master_process off; pid nginx.pid; events {}
http { access_log off; server { listen unix:%s; %s } }"""
SYMFONY = r"""<?php
require 'vendor/autoload.php';
foreach (['Bundle/FrameworkBundle', 'Component/Mailer', 'Component/Yaml', 'Bridge/Twig'] as $name) {
    require_once "Symfony/$name/autoload.php";
}
class Kernel extends Symfony\Component\HttpKernel\Kernel {
    use Symfony\Bundle\FrameworkBundle\Kernel\MicroKernelTrait;
}
%s
%s
$kernel = new Kernel('prod', false);
$kernel->boot();
foreach (['emails/news' => 'app.mailer', 'reset_password/email' => 'app.transport'] as $t => $id) {
    $kernel->getContainer()->get($id)->send((new Symfony\Bridge\Twig\Mime\TemplatedEmail())
        ->to('ann@example.com', 'bob@example.com')->htmlTemplate("$t.html.twig"));
}
"""
BUNDLES = r"""<?php return [
    Symfony\Bundle\FrameworkBundle\FrameworkBundle::class => ['all' => true],
    Quell\Symfony\QuellBundle::class => ['all' => true]];"""
SERVICES = r"""
framework:
  mailer:
    dsn: smtp://%s
    headers: {from: news@example.com, bcc: archive@example.com, X-Quell-Tag: spring}
services:
  app.mailer: {alias: mailer, public: true}
  app.transport: {alias: Symfony\Component\Mailer\Transport\TransportInterface, public: true}
  Twig\Loader\ArrayLoader:
    - {emails/news.html.twig: 'https://QUELL_UNSUBSCRIBE_URL', reset_password/email.html.twig: Hi}
  Twig\Environment: ['@Twig\Loader\ArrayLoader']
  Symfony\Bridge\Twig\Mime\BodyRenderer: ['@Twig\Environment']
  Symfony\Component\Mailer\EventListener\MessageListener:
    arguments: [null, '@Symfony\Bridge\Twig\Mime\BodyRenderer']
    tags: [kernel.event_subscriber]
"""


@pytest.fixture(scope="module")
def own(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with sending_cluster(tmp_path_factory.mktemp("guides") / "dev") as made:
        yield made


@pytest.fixture(scope="module")
def clone(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A repository of its own, so that uncommitted changes are tested too."""
    folder = tmp_path_factory.mktemp("quell")
    for name in ("Clients/Ruby", "Clients/PHP"):
        shutil.copytree(ROOT / name, folder / name)
    for name in ("composer.json", "Clients/quell-client.gemspec"):
        shutil.copy(ROOT / name, folder / name)
    for words in (["init", "-b", "main"], ["add", "."], ["commit", "-m", "Add the clients"]):
        run("git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words, cwd=folder)
    return folder


@pytest.mark.slow
def test_the_built_gem_matches_its_types(own: Cluster, clone: Path, tmp_path: Path) -> None:
    env = environment(own) | {"HOME": str(tmp_path), "GEM_HOME": str(tmp_path)}
    run("gem", "build", "--output", tmp_path / "a.gem", cwd=clone / "Clients/Ruby", env=env)
    run("gem", "install", "--local", "--no-document", "a.gem", cwd=tmp_path, env=env)
    env |= {"RBS_TEST_TARGET": "Quell::*", "RBS_TEST_OPT": f"-I gems/quell-client-{VERSION}/sig"}
    assert (tmp_path / f"gems/quell-client-{VERSION}/sig/quell.rbs").exists()
    printed = run("ruby", "-rrbs/test/setup", "-rquell/client", "-e",
                  "".join(blocks("rails.md", "ruby")[1:3]), cwd=tmp_path, env=env)
    assert re.fullmatch(r"ann@example.com https://\S+\n(bob@\S+ \S+\n)?true\n", printed)


@pytest.mark.slow
def test_the_rails_guide(own: Cluster, clone: Path, tmp_path: Path) -> None:
    settings, client, _, fake = blocks("rails.md", "ruby")
    add, generate = re.findall("`((?:bundle add|bin/rails) .*?)`",
                               (ROOT / "Docs/sending/rails.md").read_text())
    write(tmp_path, RAILS | {"app.rb": SENDING % (client, fake)})
    env = environment(own) | {"HOME": str(tmp_path), "GEM_HOME": str(tmp_path / "gems")}
    run(*add.replace("URL", str(clone)).split(), cwd=tmp_path, env=env)
    with pytest.raises(AssertionError, match="Cannot find NewsMailer#wekly"):
        run("ruby", *generate.split(), "NewsMailer#wekly", cwd=tmp_path, env=env)
    run("ruby", *generate.split(), cwd=tmp_path, env=env)
    assert (tmp_path / "config/initializers/quell.rb").read_text() == settings
    Api(own.node).suppress("bob@example.com", "marketing", "*")
    printed = run("ruby", "app.rb", cwd=tmp_path, env=env | {"RAILS_ENV": "production"})
    assert printed.split()[2:] == ["suppressed", "sent", "suppressed", "1"]
    # In development the fake decides only on request. It has no record of Bob.
    write(tmp_path, {"app.rb": SENDING % ("", fake)})
    assert run("ruby", "app.rb", cwd=tmp_path, env=env).split()[0] == "suppressed"
    with pytest.raises(AssertionError, match="QUELL_KEY"):
        run("ruby", "app.rb", cwd=tmp_path, env=env | {"QUELL_KEY": ""})
    printed = run("ruby", "app.rb", cwd=tmp_path, env=env | {"QUELL_KEY": "", "QUELL_FAKE": "1"})
    assert printed.split() == ["sent", "sent", "suppressed", "1"]


def test_the_rails_guide_routes_only_links(own: Cluster, tmp_path: Path) -> None:
    """The confirmation page's form also works behind the path that nginx removes."""
    def visit(path: str, *options: str) -> str:
        return run("curl", "-sSf", "--unix-socket", socket, *options, f"http://localhost{path}")

    socket, person = tmp_path / "s", address()
    route = blocks("rails.md", "nginx")[0].replace("127.0.0.1:8100", own.node.http)
    write(tmp_path, {"nginx.conf": NGINX % (socket, route)})
    link = f"/quell/u/{Api(own.node).token(person)}"
    with background(["nginx", "-p", tmp_path, "-e", "stderr", "-c", "nginx.conf"]):
        eventually(socket.exists, "nginx")
        form = Page(visit(link)).forms[0]
        visit(urllib.parse.urljoin(link, form.action), "-d", urllib.parse.urlencode(form.fields))
        with pytest.raises(AssertionError, match="404"):
            visit("/quell/u/../healthz", "--path-as-is")
    assert Api(own.node).decision(person) == "deny"


@pytest.mark.slow
@pytest.mark.parametrize("source", ["vcs", "artifact"])
def test_the_symfony_guide(own: Cluster, clone: Path, tmp_path: Path, source: str) -> None:
    env = environment(own) | {"HOME": str(tmp_path), "COMPOSER_ALLOW_SUPERUSER": "1"}
    url, version = f"file://{clone}", "dev-main"
    if source == "artifact":
        url, version = str(tmp_path / "built"), VERSION
        run("composer", "archive", "--dir", url, cwd=clone / "Clients/PHP", env=env)
    with Sink() as sink:
        write(tmp_path, {
            "composer.json": json.dumps({"require": {"quell/client": version}, "repositories": [
                {"type": source, "url": url}, {"packagist.org": False}]}),
            "config/bundles.php": BUNDLES, "config/services.yaml": SERVICES % sink.place,
            "config/packages/quell.yaml": blocks("php.md", "yaml")[0],
            "app.php": SYMFONY % tuple(blocks("php.md", "php")[1:])})
        run("composer", "install", "--no-interaction", cwd=tmp_path, env=env)
        printed = run("php", "app.php", cwd=tmp_path, env=env)
    assert re.fullmatch(r"ann@example.com https://\S+\nsuppressed", printed)
    ann, bob, archive = (f"{name}@example.com" for name in ("ann", "bob", "archive"))
    assert [one.recipients for one in sink.mails] == [[ann], [archive], [ann, bob, archive]]
    assert not any(b"X-Quell" in one.content for one in sink.mails)
    for one in sink.mails[:2]:
        message = parsed(one.content)
        assert f"<{message.get_body().get_content().strip()}>" in message["List-Unsubscribe"]
        assert one.sender.endswith(MAIL_DOMAIN)


def test_both_composer_files_agree() -> None:
    outer, inner = (json.loads((folder / "composer.json").read_text().replace("Clients/PHP/", ""))
                    for folder in (ROOT, ROOT / "Clients/PHP"))
    del outer["_comment"]
    assert outer | {"version": VERSION} == inner
