"""The PHP client's sign-up calls, and the Symfony bundle's settings for the client."""

import json
from pathlib import Path
from typing import Any

import pytest

from cluster import ROOT, Cluster, address
from installing import run
from mailers import Application, write
from pretender import Pretender, reply

pytestmark = pytest.mark.integration

KERNEL = r"""<?php
foreach (['Bundle/FrameworkBundle', 'Component/Mailer', 'Component/Yaml'] as $name) {
    require_once "Symfony/$name/autoload.php";
}
spl_autoload_register(fn ($class) => str_starts_with($class, 'Quell\\')
    && is_file($file = $argv[1] . strtr(substr($class, 5), '\\', '/') . '.php') && require $file);
class Kernel extends Symfony\Component\HttpKernel\Kernel {
    use Symfony\Bundle\FrameworkBundle\Kernel\MicroKernelTrait;
}
$kernel = new Kernel('prod', false);
$kernel->boot();
echo count($kernel->getContainer()->get('client')->check(['a@example.org'], ...$argv[2] === 'fake'
    ? ['digests', 'daily'] : ['marketing'])->toSend);
"""
BUNDLES = r"""<?php return [
    Symfony\Bundle\FrameworkBundle\FrameworkBundle::class => ['all' => true],
    Quell\Symfony\QuellBundle::class => ['all' => true]];"""
EVIDENCE = {"method": "double-opt-in"}


@pytest.mark.parametrize("kind", ["node", "fake"])
def test_the_bundle_configures_the_client(cluster: Cluster, tmp_path: Path, kind: str) -> None:
    settings = {"unclassified": "digests/daily", "fake": kind == "fake", "key": cluster.api_key,
                "nodes": f"http://{cluster.node.http}"}
    write(tmp_path, {
        "app.php": KERNEL, "composer.json": "{}", "config/bundles.php": BUNDLES,
        "config/services.yaml": json.dumps({
            "framework": {"mailer": {"dsn": "null://null"}}, "quell": settings,
            "services": {"client": {"alias": r"Quell\Client", "public": True}}})})
    assert run("php", "app.php", ROOT / "Clients/PHP/src", kind, cwd=tmp_path) == "1"


@pytest.mark.parametrize("client", [{}, {"nodes": None}], ids=["node", "fake"])
def test_a_recipient_signs_up_again(cluster: Cluster, client: dict[str, Any]) -> None:
    who = address().replace("@", "+news@")

    def sign_up(version: str | None) -> dict[str, Any]:
        return app.attempt("setPreferences", who, "marketing", {"news": True}, version, EVIDENCE)

    def allowed() -> list[bool]:
        return [bool(app.do("check", [who], "marketing", one)[0]) for one in ("news", "offers")]

    with Application("symfony") as app:
        app.configure(cluster, None, client)
        app.do("suppress", who, "marketing", None, "import")
        shown = app.do("preferences", f"A <{who}>", "marketing")
        assert shown["topics"]["news"]["stopped_by"] == ["import"]
        assert "Refused" in sign_up(None)["error"]
        assert sign_up(shown["version"])["value"]["topics"]["news"]["allowed"]
        assert allowed() == [True, False]
        app.do("setPreferences", who, "marketing", {"news": False})
        assert "Conflict" in sign_up(shown["version"])["error"] and allowed() == [False, False]
        app.do("suppress", who, "marketing", None, "complaint")
        state = sign_up(app.do("preferences", who, "marketing")["version"])["value"]
        assert "complaint" in state["topics"]["news"]["stopped_by"]


@pytest.mark.parametrize(("status", "error", "requests"), [
    ("409 Conflict", "Conflict", 1), ("503 Busy", "Unavailable", 2), ("200 OK", "Unavailable", 2)])
def test_only_a_conflict_ends_a_sign_up_at_the_first_node(
        cluster: Cluster, status: str, error: str, requests: int) -> None:
    answer = reply({"detail": "No."}, status)
    with (Pretender(lambda _: answer) as one, Pretender(lambda _: answer) as other,
          Application("symfony") as app):
        app.configure(cluster, None, {"nodes": [one.url, other.url]})
        done = app.attempt("setPreferences", address(), "marketing", {"news": True}, "1", EVIDENCE)
    assert error in done["error"] and len(one.asked + other.asked) == requests
