"""Installs the Ruby gem and the PHP package, and follows their guides in booted applications."""

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster import ROOT, Cluster
from installing import environment, run
from mailers import blocks, write
from milter import parsed
from sending import MAIL_DOMAIN, Sink, sending_cluster

pytestmark = pytest.mark.integration

VERSION = json.loads((ROOT / "package.json").read_text())["version"]
RAILS = """
require "bundler/setup"
require "logger"
require "rails"
require "action_mailer/railtie"
Bundler.require
class Shop < Rails::Application
  config.load_defaults Rails::VERSION::STRING.to_f
  config.eager_load = false
  config.active_job.queue_adapter = :test
  config.action_mailer.delivery_method = :test
  config.action_mailer.raise_delivery_errors = false
end
Shop.initialize!
class NewsMailer < ActionMailer::Base
  def weekly(to) = mail(to:, from: "news@example.com", body: "https://QUELL_UNSUBSCRIBE_URL")
end
module Devise
  class Mailer < ActionMailer::Base
    def reset(to) = mail(to:, from: "news@example.com", body: "Reset")
  end
end
class AccountMailer < Devise::Mailer; end
%s
puts NewsMailer.weekly("bob@example.com").deliver_now!.quell_status.values
puts AccountMailer.reset("bob@example.com").deliver_now.quell_status.values
%s
NewsMailer.weekly("cy@example.com").deliver_later
queue = ActiveJob::Base.queue_adapter.enqueued_jobs
ActiveJob::Base.execute(queue.shift)
puts queue.size
"""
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


def test_the_built_gem_matches_its_types(own: Cluster, clone: Path, tmp_path: Path) -> None:
    env = environment(own) | {"HOME": str(tmp_path), "GEM_HOME": str(tmp_path)}
    run("gem", "build", "--output", tmp_path / "a.gem", cwd=clone / "Clients/Ruby", env=env)
    run("gem", "install", "--local", "--no-document", "a.gem", cwd=tmp_path, env=env)
    env |= {"RBS_TEST_TARGET": "Quell::*", "RBS_TEST_OPT": f"-I gems/quell-client-{VERSION}/sig"}
    assert (tmp_path / f"gems/quell-client-{VERSION}/sig/quell.rbs").exists()
    printed = run("ruby", "-rrbs/test/setup", "-rquell/client", "-e",
                  "".join(blocks("rails.md", "ruby")[1:3]), cwd=tmp_path, env=env)
    assert re.fullmatch(r"ann@example.com https://\S+\ntrue\n", printed)


def test_the_rails_guide(own: Cluster, clone: Path, tmp_path: Path) -> None:
    settings, client, _, fake = blocks("rails.md", "ruby")
    add, = re.findall("`(bundle add .*?)`", (ROOT / "Docs/sending/rails.md").read_text())
    write(tmp_path, {
        "Gemfile": 'gem "railties"\ngem "actionmailer"\ngem "net-smtp"\ngem "net-imap"\n'
                   'gem "net-pop"\n',
        "config/initializers/quell.rb": settings, "app.rb": RAILS % (client, fake)})
    env = environment(own) | {"HOME": str(tmp_path), "GEM_HOME": str(tmp_path / "gems")}
    run(*add.replace("URL", f"file://{clone}").split(), cwd=tmp_path, env=env)
    printed = run("ruby", "app.rb", cwd=tmp_path, env=env | {"RAILS_ENV": "production"})
    assert printed.split()[2:] == ["suppressed", "sent", "suppressed", "1"]
    # In development the fake decides only on request. It has no record of Bob.
    write(tmp_path, {"app.rb": RAILS % ("", fake)})
    assert run("ruby", "app.rb", cwd=tmp_path, env=env).split()[0] == "suppressed"
    with pytest.raises(AssertionError, match="QUELL_KEY"):
        run("ruby", "app.rb", cwd=tmp_path, env=env | {"QUELL_KEY": ""})
    printed = run("ruby", "app.rb", cwd=tmp_path, env=env | {"QUELL_KEY": "", "QUELL_FAKE": "1"})
    assert printed.split() == ["sent", "sent", "suppressed", "1"]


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
