"""The access log, request IDs, counters by status and tenant, and refused keys."""

import contextlib
import json

import pytest
import redis

from cluster import address, exchange, quell, raw
from configured import ADMIN, CHECK, RESP, Configured


@pytest.fixture(scope="module")
def logging(tmp_path_factory):
    """A node with an access log and two tenants; `other` is a key that may only check."""
    folder = tmp_path_factory.mktemp("logs")
    with Configured(folder, access_log=folder / "access.log") as node:
        node.add_tenant()
        node.other = node.add_tenant("books", "check")
        yield node


def entry(node, answer):
    """The line of the access log for a response."""
    def find():
        lines = (node.folder / "access.log").read_text().split("\n")[:-1]
        return [line for line in map(json.loads, lines)
                if line["request.id"] == answer.header("x-request-id")]
    (line,) = node.until(find, "the line is written")
    return line["listener"], line["method"], line["route"], line["status"], line["tenant"]


def test_access_log_has_routes_and_no_secrets(logging):
    """Immediate, deferred, streamed and refused responses are logged, without their URLs."""
    reader, key = address(), logging.key
    link = quell("link", reader, "--stream", "marketing", env=logging.env).stdout.splitlines()[0]
    token = link.rpartition("/")[2]
    click = logging.call(f"/u/{token}", method="POST", body="List-Unsubscribe=One-Click",
                         content_type="application/x-www-form-urlencoded")
    assert entry(logging, click) == ("http", "POST", "/u/{token}", 200, "acme")
    for path, options, expected in (
            (CHECK + reader, {"key": key}, ("http", "GET", "/v1/check", 200, "acme")),
            (CHECK + reader, {"key": key, "x_request_id": reader},
             ("http", "GET", "/v1/check", 200, "acme")),
            ("/v1/export", {"key": key}, ("http", "GET", "/v1/export", 200, "acme")),
            ("/v1/export", {"key": logging.other}, ("http", "GET", "/v1/export", 403, "books")),
            (f"/{reader}/{token}", {}, ("http", "GET", "-", 404, None)),
            ("/v1/status", {"offset": ADMIN}, ("admin", "GET", "/v1/status", 401, None))):
        assert entry(logging, logging.call(path, **options)) == expected
    assert b"X-Request-Id: " in raw(f"127.0.0.1:{logging.base}", f"GET {reader}\r\n\r\n".encode())
    logging.until(lambda: '"status":400' in (logging.folder / "access.log").read_text(), "a 400")
    written = (logging.folder / "access.log").read_text() + logging.log.read_text()
    assert [secret for secret in (reader, token, key, logging.other) if secret in written] == []


def test_pipelined_requests_keep_their_ids(logging):
    """Each response of one write carries the ID of its own request."""
    requests = "".join(
        f"GET /livez HTTP/1.1\r\nHost: a\r\nX-Request-Id: trace-{number}\r\n{last}\r\n"
        for number, last in enumerate(("", "", "Connection: close\r\n")))
    responses = raw(f"127.0.0.1:{logging.base}", requests.encode()).split(b"alive\n")[:-1]
    assert [response.split(b"\r\n")[1] for response in responses] == [
        b"X-Request-Id: trace-%d" % number for number in range(3)]


def test_counters_by_status_and_tenant(logging):
    """Requests of two tenants and of nobody, in turn on one connection."""
    names = [
        f'quell_http_responses_total{{listener="http",status="{status}",tenant="{tenant}"}}'
        for status, tenant in ((200, "acme"), (200, "books"), (404, "books"), (200, ""))]
    names.append('quell_resp_commands_total{tenant="books"}')
    before = [logging.metric(name) for name in names]
    with contextlib.closing(logging.connect()) as link:
        for path, key in [(CHECK + "a@example.org", logging.key), ("/livez", ""),
                          (CHECK + "a@example.org", logging.other)] * 3 + [
                              ("/v1/check?stream=none&address=a@example.org", logging.other)]:
            exchange(link, "GET", path, headers={"Authorization": f"Bearer {key}"})
    with redis.Redis("127.0.0.1", logging.base + RESP, password=logging.other) as client:
        assert client.get("allow:marketing:*:a@example.org") == b"1"
    assert [logging.metric(name) - old for name, old in zip(names, before)] == [3, 3, 1, 3, 1]
    anonymous = logging.metric("quell_process_anonymous_bytes")
    assert 1 << 20 < anonymous < logging.metric("quell_process_resident_bytes")


def test_refused_keys_are_counted_and_logged_sparingly(logging):
    """All are counted. The log has the client's address, not the key, and not every attempt."""
    name = 'quell_auth_refused_total{{listener="{}",cause="invalid"}}'
    answer = logging.call("/v1/status", ADMIN, key="guess-0", x_request_id="attempt")
    assert answer.status == 401 and logging.metric(name.format("admin")) == 1
    line = logging.until(lambda: logging.logged("a key was refused"), "the line")[-1]
    assert (line["client"], line["request.id"]) == ("127.0.0.1", "attempt")
    request = f"GET {CHECK}a@example.org HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer guess-1\r\n"
    raw(f"127.0.0.1:{logging.base}",
        (f"{request}\r\n" * 199 + f"{request}Connection: close\r\n\r\n").encode())
    assert logging.call(CHECK + "a@example.org").status == 401, "no key is no refused key"
    assert logging.metric(name.format("http")) == 200
    assert len(logging.logged("a key was refused")) < 100 and "guess" not in logging.log.read_text()


def test_rotation_and_turning_off(logging):
    """SIGHUP reopens the file. Without a log, only a client's own ID is returned."""
    file = logging.folder / "access.log"
    file.rename(logging.folder / "access.log.1")
    logging.reload()
    assert entry(logging, logging.call("/livez"))[2] == "/livez"
    logging.reload(access_log="off")
    logging.until(lambda: not logging.call("/livez").header("x-request-id"), "no more IDs")
    assert logging.call("/livez", x_request_id="mine").header("x-request-id") == "mine"
    logging.reload(access_log=file)
    logging.until(lambda: logging.call("/livez").header("x-request-id"), "IDs again")
    assert entry(logging, logging.call("/livez")) and "mine" not in file.read_text()


def test_resp_auth_on_a_joining_node_says_try_again(tmp_path):
    """A node that has not reached its cluster does not call a key wrong, as HTTP does not."""
    node = Configured(tmp_path, bootstrap=None)
    node.write(join=f"127.0.0.1:{node.base + 9}")
    with node:
        node.until(lambda: node.call(CHECK + "a@example.org", key="qk_a").status == 503, "a 503")
        replies = raw(f"127.0.0.1:{node.base + RESP}",
                      b"AUTH qk_a\r\nHELLO 3 AUTH default qk_a\r\nGET a\r\nQUIT\r\n").split(b"\r\n")
        assert [reply.split()[0] for reply in replies[:3]] == [b"-LOADING", b"-LOADING", b"-NOAUTH"]
        assert node.metric('quell_auth_refused_total{listener="resp",cause="invalid"}') == 0
