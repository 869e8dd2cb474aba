"""Laravel's mailers and queue workers with the PHP package, in two Debian releases."""

import contextlib
import json
import math
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from api import Api
from chroot import ENTER
from cluster import BINARY, DEADLINE, ROOT, Cluster, address, eventually
from installing import run
from mailers import LINK, blocks, outage, write
from milter import parsed
from pretender import Pretender, reply, results
from sending import CountingProxy, Sink, sending_cluster
from systems import debian

pytestmark = [pytest.mark.integration, pytest.mark.slow]

ANN, BOB, LEA, DEAD = (f"{name}@example.com" for name in ("ann", "bob", "lea", "dead"))
STREAMS = {"Newsletter": "marketing/news", "Digest": "marketing/news", "Offer": "deals",
           "Receipt": "transactional"}
QUEUE = f"Mail::to(['{ANN}', '{BOB}'])->queue(new Newsletter());"


@pytest.fixture(scope="module")
def own(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    folder = tmp_path_factory.mktemp("laravel")
    with sending_cluster(folder / "dev") as made:
        write(folder, {"settings.yaml": "tenants: {demo: {streams: {deals: {}}}}"})
        run(BINARY, "settings", "apply", folder / "settings.yaml", "--cluster",
            made.dir / "cluster.json")
        Api(made.node).suppress(LEA, "*", "*")
        Api(made.node).suppress(DEAD, "*", "*", "hard_bounce")
        yield made


class Shop(Sink):
    """An application and its mail server. `quell` holds the settings for all mailers."""

    def __init__(self, root: Path, cluster: Cluster) -> None:
        super().__init__()
        self.root, self.folder = root, Path(tempfile.mkdtemp(dir=root / "srv"))
        shutil.copytree(ROOT / "Clients/PHP/src", self.folder / "quell")
        shutil.copy(ROOT / "Tests/Live/applications/laravel_mailers.php", self.folder / "app.php")
        write(self.folder, {"config/app.php": "<?php return [];", "bootstrap/cache/.keep": "",
                            "db.sqlite": "", "log": "", "views/digest.blade.php": "Hello"})
        smtp = {"transport": "smtp", "host": "127.0.0.1", "port": self.port}
        self.quell: dict[str, Any] = {
            "nodes": f"http://{cluster.node.http}", "key": cluster.api_key, "streams": STREAMS,
            "unclassified": "refuse", "fail_open_after": DEADLINE}
        self.mailers: dict[str, dict[str, Any]] = {
            "smtp": smtp, "second": dict(smtp), "array": {"transport": "array"},
            "failover": {"transport": "failover", "mailers": ["smtp", "second"]}}
        self.config: dict[str, Any] = {
            "mail.default": "smtp", "mail.mailers": self.mailers, "mail.quell": self.quell}

    def add_quell_mailer(self, is_alone: bool = True) -> None:
        """Makes the default mailer one with the transport `quell`."""
        self.quell = self.mailers["quell"] = {"transport": "quell", "mailer": "smtp", **self.quell}
        self.mailers["around"] = {"transport": "failover", "mailers": ["quell", "second"]}
        self.config["mail.default"] = "quell"
        if is_alone:
            del self.config["mail.quell"]

    def command(self, code: str) -> list[str]:
        return ["unshare", "--mount", "sh", "-c", ENTER, str(self.root), "env", "-i", "-C",
                f"/srv/{self.folder.name}", "php", "app.php", json.dumps(self.config), code]

    def php(self, code: str) -> list[str]:
        """Runs code in a new process, and returns the printed lines."""
        return run(*self.command(code)).splitlines()

    @property
    def log(self) -> str:
        return (self.folder / "log").read_text()

    def __exit__(self, *details: object) -> None:
        super().__exit__(*details)
        shutil.rmtree(self.folder)


@pytest.fixture(params=["trixie", "sid"])
def shop(request: pytest.FixtureRequest, own: Cluster,
         tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shop]:
    with Shop(debian(tmp_path_factory, request.param), own) as made:
        yield made


def test_five_killed_workers_repeat_at_most_five_copies(shop: Shop, figure: Callable) -> None:
    people = [address() for _ in range(300)]
    shop.php(f"Mail::bcc({json.dumps(people)})->queue(new Newsletter('{LINK}'));")
    for limit in (1, 30, 140, 245, 290):  # Two of these attempts fill a page of the progress.
        shop.allow(limit)
        with subprocess.Popen(shop.command("work('--timeout=0');")) as worker:
            try:
                eventually(lambda limit=limit: len(shop.mails) == limit, "the copies")
            finally:
                worker.kill()
    shop.allow(math.inf)
    assert shop.php("work('--timeout=0');") == ["[]"]
    assert set(shop.recipients) == set(people) and len(shop.recipients) <= 305
    assert not [one for one in (shop.folder / "c").rglob("*") if one.is_file()]
    figure(f"{len(shop.recipients) - 300} repeated copies for 300 recipients")


@pytest.mark.parametrize("cache", ["file", "array"])
def test_a_job_that_times_out_continues_only_with_saved_progress(shop: Shop, cache: str) -> None:
    shop.config["cache.stores.file.driver"] = cache
    shop.php(QUEUE)
    shop.allow(1)
    # The alarm that ends a job's time goes off after the first copy.
    with subprocess.Popen(shop.command("work('--timeout=0');")) as worker:
        try:
            eventually(lambda: list(shop.folder.glob("c/*/*/*")) or "could not save" in shop.log,
                       "the first copy's progress")
            worker.send_signal(signal.SIGALRM)
            shop.allow(math.inf)
            worker.wait(DEADLINE)
        finally:
            worker.kill()
    assert shop.php("echo DB::table('jobs')->count();") == ["1" if cache == "file" else "0"]
    assert shop.php("work();") == ["[]"] and shop.recipients.count(ANN) == 1


def test_a_broken_cache_stops_no_mail(shop: Shop) -> None:
    shop.config["cache.stores.file.path"] = "log/cache"
    assert shop.php(QUEUE + "work();") == ["[]"] and shop.recipients == [ANN, BOB]
    assert shop.log.count("Quell could not save the progress") == 1


def test_mail_jobs_have_retries_unless_the_application_sets_some(shop: Shop, own: Cluster) -> None:
    twice = f"$mail = new Newsletter(); $mail->tries = 2; Mail::to('{LEA}')->queue($mail);"
    with outage(own, "stopped"):
        assert shop.php(twice + "work(); work();") == ["[0]", "[]"]
        assert shop.php(QUEUE + "work('--tries=2'); work('--tries=2');") == ["[0]", "[]"]
        assert shop.php(f"Mail::to('{ANN}')->queue(new Letter()); work();") == ["[]"]
        assert shop.php(QUEUE + "work(); DB::table('jobs')->update(['attempts' => 98]);"
                        "work(); work();")[2] == "[]"
        printed = shop.php(f"{QUEUE} notify('{ANN}'); work(); work(); work('--backoff=60');")
    for pauses, expected in zip(printed, (5, 10, 60), strict=True):
        # The clock may tick between Laravel's two readings.
        assert [expected - one in (0, 1) for one in json.loads(pauses)] == [True, True]
    shop.moods[BOB] = b"450 later"
    assert [len(json.loads(one)) for one in shop.php("work(); work();")] == [1, 0]
    shop.moods[BOB] = b"550 no"
    assert shop.php(f"Mail::to('{BOB}')->queue(new Newsletter()); work();") == ["[]"]
    assert shop.recipients == [ANN, ANN, BOB]


@pytest.mark.parametrize("settings", ["all mailers", "quell mailer"])
def test_the_applications_limits_win(shop: Shop, own: Cluster, settings: str) -> None:
    """Each line counts a job's attempts during an outage, up to five."""
    if settings == "quell mailer":
        shop.add_quell_mailer()
    cases = [("", "", 5), ("", "--tries=1", 1),
             ("", "--tries=3", 3), ("$mail->tries = 1;", "", 1),
             ("$mail->tries = 2;", "--tries=4", 2),
             ("$mail->maxExceptions = 2;", "--tries=4", 2),
             ("$mail->maxExceptions = 2;", "", 2),
             ("$mail->retryUntil = time() - 1;", "", 1),
             ("$mail->retryUntil = time() + 3600;", "--tries=1", 5)]
    with outage(own, "stopped"):
        assert shop.php("".join(
            f"$mail = new Newsletter(); {setting} attempts($mail, '{options}');"
            for setting, options, _ in cases)) == [str(count) for *_, count in cases]


@pytest.mark.parametrize("settings", ["all mailers", "quell mailer"])
def test_failures_that_are_not_quells(shop: Shop, settings: str) -> None:
    """Only a provider's rejection is final."""
    if settings == "quell mailer":
        shop.add_quell_mailer()
    assert shop.php(QUEUE + "DB::table('jobs')->update(['attempts' => 1]); work();") == ["[]"]
    assert shop.recipients == [ANN, BOB]
    for status, count in ((422, "1"), (429, "5"), (503, "5")):
        shop.mailers["smtp"] = {"transport": "provider", "status": status}
        assert shop.php("attempts(new Newsletter());") == [count]
        assert shop.log.count(f"The provider responds with {status}") == int(count)


def test_a_quell_mailers_job_outlasts_an_outage(shop: Shop, own: Cluster) -> None:
    shop.add_quell_mailer()
    shop.php(QUEUE)
    with outage(own, "stopped"):
        assert "[]" not in shop.php("work(); work();")
    assert shop.php("work();") == ["[]"] and shop.recipients == [ANN, BOB]
    assert not [one for one in (shop.folder / "c").rglob("*") if one.is_file()]


def test_jobs_stay_unchanged_unless_quell_can_stop_mail(shop: Shop) -> None:
    def tries() -> int | None:
        code = "echo DB::table('jobs')->latest('id')->value('payload');"
        return json.loads(shop.php(QUEUE + code)[0])["maxTries"]
    del shop.config["mail.quell"]
    assert tries() is None
    shop.quell["mode"] = "observe"
    shop.mailers["quell"] = {"transport": "quell", "mailer": "smtp", **shop.quell}
    assert tries() is None
    shop.mailers["strict"] = shop.mailers["quell"] | {"mode": "suppress"}
    assert tries() == 0


def test_another_worker_command_keeps_its_tries(shop: Shop) -> None:
    """Vapor's and RabbitMQ's commands extend Laravel's. A Letter fails, as it has no stream."""
    assert shop.php(f"""$worker = app(Illuminate\\Queue\\Console\\WorkCommand::class);
        Artisan::registerCommand((clone $worker)->setName('other:work'));
        Mail::to('{ANN}')->queue(new Letter());
        work('--tries=2', 'other:work'); work('--tries=2', 'other:work');""") == ["[0]", "[]"]


def test_a_postponed_job_waits_until_not_before(shop: Shop) -> None:
    later = {"decision": "deny", "not_before": "2099-01-01T00:00:00.000Z"}
    with Pretender(lambda asked: reply(results(asked, **later))) as node:
        shop.quell["nodes"] = node.url
        due = shop.php(QUEUE + """work('--tries=3 --backoff=60');
            echo gmdate('Y', DB::table('jobs')->value('available_at'));""")[1]
    assert due == "2099" and not shop.mails


@pytest.mark.parametrize("mode", ["enforce", "observe"])
@pytest.mark.parametrize("settings", ["all mailers", "quell mailer", "both"])
def test_each_mailer_checks_a_newsletter_once(
        shop: Shop, own: Cluster, settings: str, mode: str) -> None:
    with CountingProxy(own.node) as proxy:
        shop.quell.update(nodes=proxy.url, mode=mode)
        if settings != "all mailers":
            shop.add_quell_mailer(is_alone=settings != "both")
        names = [f"'{name}'" for name in shop.mailers if name != "array"]
        if shop.root.name == "sid":  # Laravel 10 has no on-demand mailers.
            names.append("config('mail.mailers.smtp')")
        assert shop.php("".join(f"attempt({name}, new Newsletter('{LINK}'), '{ANN}', '{LEA}');"
                                for name in names)) == ["none"] * len(names)
    assert proxy.paths == ["/v1/prepare" if mode == "enforce" else "/v1/observe"] * len(names)
    assert shop.recipients == ([ANN] if mode == "enforce" else [ANN, LEA]) * len(names)
    for mail in shop.mails if mode == "enforce" else []:
        message = parsed(mail.content)
        assert f"<{message.get_content().strip()}>" in message["List-Unsubscribe"]


@pytest.mark.parametrize("settings", ["quell mailer", "both"])
def test_a_quell_mailer_enforces_inside_another_mailer(shop: Shop, settings: str) -> None:
    shop.quell["mode"] = "observe"
    shop.add_quell_mailer(is_alone=settings != "both")
    shop.mailers.update(
        strict=shop.quell | {"mode": "enforce"}, watching=shop.quell | {"mailer": "strict"},
        spare={"transport": "failover", "mailers": ["strict", "second"]},
        rotating={"transport": "roundrobin", "mailers": ["spare"]})
    names = ["watching", "spare", "rotating"]
    assert shop.php("".join(f"attempt('{name}', new Newsletter(), '{ANN}', '{LEA}');"
                            for name in names)) == ["none"] * 3
    assert shop.recipients == [ANN] * 3


def test_a_failover_keeps_a_quell_mailers_return_path(shop: Shop, own: Cluster) -> None:
    shop.add_quell_mailer()
    assert shop.php(f"attempt('around', new Newsletter(), '{ANN}', '{LEA}');") == ["none"]
    mail, = shop.mails
    assert mail.sender == Api(own.node).prepare([ANN])[0]["return_path"]
    assert parsed(mail.content)["To"] == f"{ANN}, {LEA}"


def test_beside_a_quell_mailer_transports_keep_their_class(shop: Shop) -> None:
    shop.add_quell_mailer()
    assert shop.php(f"""foreach (['second', 'failover', 'around', 'quell'] as $name) {{
            echo class_basename(Mail::mailer($name)->getSymfonyTransport()), "\\n";
        }}
        Mail::mailer('second')->setSymfonyTransport(Mail::mailer('second')->getSymfonyTransport());
        attempt('second', new Newsletter(), '{ANN}', '{LEA}');""") == [
            "EsmtpTransport", "FailoverTransport", "FailoverTransport", "QuellTransport", "none"]
    assert shop.recipients == [ANN]


@pytest.mark.parametrize(("broken", "error"), [
    ({"key": "wrong"}, "Refused"), ({"classify": "array_keys"}, "Error")], ids=["key", "classify"])
def test_beside_a_broken_quell_mailer_only_known_marketing_mail_stops(
        shop: Shop, broken: dict[str, str], error: str) -> None:
    shop.quell.update(broken)
    shop.add_quell_mailer()
    receipt, newsletter = shop.php(f"""attempt('second', new Receipt(), '{ANN}');
        attempt('second', new Newsletter(), '{LEA}');""")
    assert receipt == "none" and newsletter.endswith(error) and shop.recipients == [ANN]


def test_the_settings_for_all_mailers_apply_to_all_mail(shop: Shop) -> None:
    assert shop.php(f"""attempt('second', new Letter(), '{ANN}');
        attempt('failover', new Receipt(), '{LEA}', '{DEAD}');""") == ["InvalidMessage", "none"]
    assert shop.recipients == [LEA]
    shop.mailers["quell"] = shop.config.pop("mail.quell")
    assert shop.php(f"attempt('smtp', new Letter(), '{ANN}');") == ["InvalidArgumentException"]


def test_beside_a_quell_mailer_only_marketing_mail_is_checked(shop: Shop, own: Cluster) -> None:
    shop.quell["unclassified"] = "marketing/news"
    shop.add_quell_mailer()
    kinds = ["Letter()", "Receipt()", "Newsletter()", "Offer()", f"Letter('{LINK}')"]
    code = "".join(f"attempt('second', new {kind}, '{DEAD}');" for kind in kinds)
    assert shop.php(code + f"attempt('around', new Receipt(), '{LEA}', '{DEAD}');") == ["none"] * 6
    assert shop.recipients == [DEAD, DEAD, LEA]
    offer = f"attempt('second', new Offer(), '{LEA}');"
    with outage(own, "stopped"):
        assert shop.php(code + f"attempt('array', new Newsletter(), '{ANN}');") == [
            "none", "none", "NotSent", "NotSent", "NotSent", "none"]
    shop.quell["key"] = "wrong"
    assert shop.php(offer) == ["Refused"]


@pytest.mark.parametrize(("key", "error"), [(None, "NotSent"), ("wrong", "Refused")])
def test_beside_a_quell_mailer_a_stream_of_unknown_class_is_not_sent(
        shop: Shop, own: Cluster, key: str | None, error: str) -> None:
    shop.quell.update(key=key or own.api_key, fail_open_streams=["login"],
                      streams=STREAMS | {"Letter": "login"})
    shop.add_quell_mailer()
    with contextlib.nullcontext() if key else outage(own, "stopped"):
        assert shop.php(f"""attempt('second', new Offer(), '{LEA}');
            attempt('second', new Receipt(), '{ANN}');
            attempt('second', new Letter(), '{BOB}');""") == [error, "none", "none"]
    assert shop.recipients == [ANN, BOB]


@pytest.mark.parametrize("mode", ["enforce", "observe"])
@pytest.mark.parametrize("name", ["smtp", "quell"])
def test_a_wrapped_mailer_keeps_its_addresses_and_methods(shop: Shop, name: str, mode: str) -> None:
    shop.quell.update(mode=mode, return_path=False)
    shop.mailers["smtp"].update({field: {"address": f"{field}@example.com", "name": "A"}
                                 for field in ("from", "to", "reply_to", "return_path")})
    if name == "quell":
        shop.add_quell_mailer()
    assert shop.php(f"""attempt('{name}', new Receipt(), '{ANN}');
        echo Mail::getSymfonyTransport()->getStream()->getPort();""") == ["none", str(shop.port)]
    mail, = shop.mails
    assert mail[:2] == ("return_path@example.com", ["to@example.com"])
    assert [parsed(mail.content)[field] for field in ("From", "Reply-To")] == [
        "A <from@example.com>", "A <reply_to@example.com>"]


@pytest.mark.parametrize(("shop", "transport"), [  # Laravel 10 has no transport for Resend.
    ("trixie", "ses"), ("sid", "ses"), ("sid", "ses-v2"), ("sid", "resend")], indirect=["shop"])
def test_laravels_own_provider_transports(shop: Shop, own: Cluster, transport: str) -> None:
    shop.mailers["smtp"] = {"transport": transport, "key": "none"}
    *requests, found = shop.php(f"""
        $sent = Mail::to(['{ANN}', '{LEA}'])->bcc('{BOB}')->send(new Newsletter('{LINK}'));
        echo $sent->getOriginalMessage()->getHeaders()->getHeaderBody('X-Message-ID')
            ?? $sent->getMessageId();""")
    assert found == "id-1"
    for request, answer in zip(requests, Api(own.node).prepare([ANN, BOB]), strict=True):
        assert {who for who in (ANN, BOB, LEA) if who in request} == {answer["address"]}
        fields = json.loads(request)
        raw = fields.get("RawMessage") or fields.get("Content", {}).get("Raw")
        links = (parsed(raw["Data"].encode()).get_all("List-Unsubscribe") if raw
                 else [fields["headers"]["List-Unsubscribe"]])
        assert links == [answer["headers"]["List-Unsubscribe"]]
    throttled = shop.php(QUEUE + "Sdk::$allowance = 1; work();" * 2)
    assert [who for line in throttled for who in (ANN, BOB) if who in line] == [ANN, BOB]
    assert throttled[-1] == "[]"


def test_the_fake_needs_no_node(shop: Shop) -> None:
    shop.quell.update(fake=True, nodes=None, key=None)
    assert shop.php(f"""attempt('array', new Offer('{LINK}'), '{ANN}');
        $sent = Mail::mailer('array')->getSymfonyTransport()->messages();
        app(Quell\\Fake::class)->click($sent[0]->getOriginalMessage()->getHtmlBody());
        attempt('smtp', new Offer(), '{ANN}', '{BOB}');""") == ["none", "none"]
    assert shop.recipients == [BOB]
    assert shop.log.count("Quell checks no real opt-outs") == 1


def test_the_guide_uses_the_fake_only_on_request(shop: Shop) -> None:
    cases = [("local", ""), ("local", "1"), ("testing", ""), ("production", "1")]
    assert shop.php("".join(
        f"""[$_SERVER['APP_ENV'], $_SERVER['QUELL_FAKE']] = ['{name}', '{wanted}'];
        echo (int) [{blocks("php.md", "php")[0]}]['quell']['fake'];"""
        for name, wanted in cases)) == ["0110"]
