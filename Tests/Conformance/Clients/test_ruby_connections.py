"""The Ruby client keeps its connections. test_integration_cases.py has those that go bad."""

import json
import os
from pathlib import Path

import pytest

from certificates import Authority
from cluster import ROOT, address
from configured import Configured
from installing import run
from pretender import Asked, Last, Pretender, reply, results

pytestmark = pytest.mark.integration

START = """
QUELL = Quell::Client.new(deadline: 300, tls: { ca_file: ENV["CA"] })
def ask(who = "ann@example.com")
  QUELL.check([who], stream: "marketing", tag: "may").all[0].then { _1.may_send? || _1.reason }
end
# A busy machine must not let a connection expire.
def keep_for(seconds)
  Quell::IdleConnections.send(:remove_const, :SECONDS)
  Quell::IdleConnections.const_set(:SECONDS, seconds)
end
keep_for(300)
"""


def ruby(code: str, url: str, key: str = "key", **variables: str) -> list:
    """The value of the code."""
    return json.loads(run(
        "ruby", "-I", ROOT / "Clients/Ruby/lib", "-rquell/client", "-e",
        f"{START}puts JSON.generate(begin\n{code}\nend)",
        env={"PATH": os.environ["PATH"], "QUELL_NODES": url, "QUELL_KEY": key, **variables}))


def allow(asked: Asked) -> bytes:
    return reply(results(asked))


@pytest.mark.parametrize("seconds, connections", [(300, 1), (0, 20)])
def test_a_connection_serves_calls_until_it_expires(seconds: int, connections: int) -> None:
    with Pretender(allow) as node:
        assert ruby(f"keep_for({seconds}); Array.new(20) {{ ask }}", node.url) == [True] * 20
    assert len(node.talks) == connections


def test_a_reset_is_repeated_once_and_counts_once() -> None:
    """The second call survives a reset. The third meets another on its new connection."""
    with Pretender(lambda asked: allow(asked) if len(node.asked) in (1, 3) else None) as node:
        found = ruby("Array.new(3) { ask == true }", node.url)
    assert found == [True, True, False] and len(node.talks) == 3
    bodies = [json.loads(one.body) for one in node.asked]
    assert ["tag" in one for one in bodies] == [True, True, False, True, False]
    assert bodies[1]["message"] == bodies[2]["message"] and bodies[2]["uncounted_tag"] == "may"


@pytest.mark.parametrize("head", ["", "Connection: close\r\n"])
def test_a_server_may_close_each_connection(head: str) -> None:
    with Pretender(lambda asked: Last(reply(results(asked), head=head))) as node:
        assert ruby("Array.new(20) { ask }", node.url) == [True] * 20
    assert len(node.asked) == 20


def test_threads_forks_and_signal_handlers_over_tls(tmp_path: Path) -> None:
    """Each gets its own answers, and a fork leaves its parent's connections intact."""
    root, gone = Authority(tmp_path), address()
    server = root.issue("server")
    with Configured(tmp_path, root, tls_cert=server.cert, tls_key=server.key) as secure:
        key, url = secure.add_tenant(scopes="check,suppress"), f"https://localhost:{secure.base}"
        threads, child, handler, kept = ruby("""
            QUELL.suppress(ENV["GONE"], stream: "marketing")
            def right? = Array.new(10) { [ask, ask(ENV["GONE"])] }.uniq == [[true, "unsubscribe"]]
            def ports
              ObjectSpace.each_object(OpenSSL::SSL::SSLSocket).reject(&:closed?)
                         .map { _1.to_io.local_address.ip_port }.sort
            end
            threads = Array.new(8) { Thread.new { right? } }.map(&:value)
            before = ports
            child = Process.wait2(fork { exit(right?) })[1].success?
            handled = Queue.new
            trap("USR1") { handled << right? }
            Process.kill("USR1", Process.pid)
            [threads, child, handled.pop, right? && (ports - before).empty? && ports.any?]
            """, url, key, CA=str(root.file), GONE=gone)
    assert threads == [True] * 8 and child and handler and kept
