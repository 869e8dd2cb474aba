"""Every released client in an interpreted language checks, prepares and opts out with this node.

The sources come from the release's commit, so no release is built.
"""

import re
import shlex
import sys

import pytest

from api import Api
from cluster import ROOT, address
from installing import environment, run

pytestmark = [pytest.mark.integration, pytest.mark.slow]

COMMITS = dict(re.findall(r"\[([\d.]+)\]=(\w+)", (ROOT / "Scripts" / "released.sh").read_text()))
# For each language: the first release with a client, a command, and a program. The program prints
# whether it may send, the link, and whether it must drop the mail after the opt-out.
CLIENTS = {
    "Python": ("0.2.0", f"PYTHONPATH=Clients/Python {shlex.quote(sys.executable)} program", """
import os, quell_client
who, news = os.environ["READER"], {"stream": "marketing", "topic": "news"}
with quell_client.Client([os.environ["QUELL_NODES"]], os.environ["QUELL_KEY"]) as quell:
    print(quell.check(who, **news).may_send)
    has_prepare = hasattr(quell, "prepare")  # From 0.3.0 on.
    print((quell.prepare(who, **news) if has_prepare else quell.links([who], **news)[0]).url)
    quell.suppress(who, **news)
    print(not quell.check(who, **news).may_send)"""),
    "Node": ("0.3.0", "tsc -p Clients/Node && node program", """
const quell = new (require("./Clients/Node").Quell)(), who = process.env.READER;
const news = { stream: "marketing", topic: "news" };
(async () => {
  console.log((await quell.check([who], news)).toSend.length === 1);
  console.log((await quell.prepare([who], news)).toSend[0].url);
  await quell.suppress(who, news);
  console.log((await quell.check([who], news)).toDrop.length === 1);
  quell.close();
})();"""),
    "Ruby": ("0.5.0", "ruby -I Clients/Ruby/lib program", """
require "quell/client"
quell, who, news = Quell::Client.new, ENV["READER"], { stream: "marketing", topic: "news" }
puts quell.check([who], **news).to_send.any?, quell.prepare([who], **news).to_send[0].url
quell.suppress(who, **news)
puts quell.check([who], **news).to_drop.any?"""),
    "PHP": ("0.5.0", "php program", r"""<?php
spl_autoload_register(fn ($class) => require 'Clients/PHP/src/' . substr($class, 6) . '.php');
[$quell, $who] = [new Quell\Client(), getenv('READER')];
echo json_encode((bool) $quell->check([$who], 'marketing', 'news')->toSend), "\n";
echo $quell->prepare([$who], 'marketing', 'news')->toSend[0]->url, "\n";
$quell->suppress($who, 'marketing', 'news');
echo json_encode((bool) $quell->check([$who], 'marketing', 'news')->toDrop), "\n";"""),
}


@pytest.mark.parametrize("language, release", [
    (language, release) for language, (first, _, _) in CLIENTS.items()
    for release in list(COMMITS)[list(COMMITS).index(first):]])
def test_client(cluster, tmp_path, language, release):
    _, command, program = CLIENTS[language]
    reader = address()
    run("git", "archive", "-o", tmp_path / "client.tar", COMMITS[release], f"Clients/{language}",
        cwd=ROOT)
    (tmp_path / "program").write_text(program)
    allowed, link, dropped = run("sh", "-c", f"tar xf client.tar && {command}", cwd=tmp_path,
                                 env=environment(cluster) | {"READER": reader}).split()
    assert allowed.lower() == dropped.lower() == "true" and "/u/" in link
    assert Api(cluster.node).decision(reader) == "deny"
