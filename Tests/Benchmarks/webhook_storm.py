"""Rows of fairness: what other tenants get while one tenant's webhook of 20 ms is overloaded."""

import asyncio
import contextlib
import itertools
import statistics
import time
from collections.abc import AsyncIterator, Callable, Iterator

from api import FORM, ONE_CLICK, Api, one_click
from balancers import filled, started
from busy_webhook import CREDENTIALS, BusyWebhook, Request
from cluster import Node, address, call, eventually, is_heard, split
from processes import Failed
from rules import new_tenant
from session import Row, Session

CALL_SECONDS, PATIENCE_SECONDS = 0.02, 2
CHECK = "/v1/check?stream=marketing&topic=news&address=ann@example.com"


async def post(target: str, request: Request, count: int | None = 1) -> int:
    """Sends a request `count` times on a new connection, or without end; the last status."""
    path, body, headers = request
    fields = {"Host": "quell", "Content-Length": len(body), **headers}
    head = f"POST {path} HTTP/1.1\r\n" + "".join(f"{n}: {v}\r\n" for n, v in fields.items())
    reader, writer = await asyncio.open_connection(*split(target))
    with contextlib.closing(writer):
        for _ in itertools.islice(itertools.count(), count):
            writer.write(head.encode() + b"\r\n" + body)
            answer = (await reader.readuntil(b"\r\n\r\n")).lower()
            await reader.readexactly(int(answer.partition(b"content-length:")[2].split()[0]))
    return int(answer.split()[1])


@contextlib.asynccontextmanager
async def storm(target: str, request: Request, connections: int) -> AsyncIterator[None]:
    """Patient callers that resend at once; they have filled the queue when the block begins."""
    callers = [asyncio.create_task(post(target, request, None)) for _ in range(connections)]
    await asyncio.sleep(7)
    yield
    for caller in callers:
        caller.cancel()
    await asyncio.gather(*callers, return_exceptions=True)
    await asyncio.sleep(connections * CALL_SECONDS)  # The calls of departed callers still run.


async def failed_checks(target: str, key: str, request: Request) -> int:
    failed = 0
    async with storm(target, request, 450):
        for _ in range(10):
            answer = await asyncio.to_thread(
                call, target, "GET", CHECK, None, {"Authorization": f"Bearer {key}"})
            failed += b'"allow"' not in answer.body
            await asyncio.sleep(0.5)
    return failed


async def click_seconds(node: Node, request: Request) -> float:
    def click(token: str) -> None:
        if one_click(node, token).status != 200:
            raise Failed("a click failed")
    tokens = [link["token"] for link in Api(node).links([address() for _ in range(20)])]
    async with storm(node.http, request, 250):
        return statistics.median(
            [await asyncio.to_thread(timed, lambda one=token: click(one)) for token in tokens])


async def share_in_time(node: Node, request: Request, call_seconds: float) -> float:
    """Calls arrive at twice the capacity for 10 s; the share of the second half with a 200."""
    calls, begun = [], time.monotonic()
    while (due := len(calls) * call_seconds / 2) < 10:
        await asyncio.sleep(begun + due - time.monotonic())
        calls.append(asyncio.create_task(
            asyncio.wait_for(post(node.http, request), PATIENCE_SECONDS)))
    late = (await asyncio.gather(*calls, return_exceptions=True))[len(calls) // 2:]
    return late.count(200) / len(late)


async def failed_beside_flood(target: str, node: Node, request: Request) -> int:
    """For 30 s, 500 calls a second are each given up after 1 s; counts failures in the last 5 s."""
    async def status(request: Request, seconds: float) -> int | None:
        with contextlib.suppress(OSError, EOFError):
            return await asyncio.wait_for(post(target, request), seconds)
        return None

    check: Request = (
        "/v1/check", b'{"stream": "marketing", "addresses": ["ann@example.com"]}',
        {"Content-Type": "application/json", "Authorization": f"Bearer {node.cluster.api_key}"})
    others = [check] * 10 + [(f"/u/{link['token']}", ONE_CLICK.encode(), {"Content-Type": FORM})
                             for link in Api(node).links([address() for _ in range(10)])]
    calls, probes, begun = [], [], time.monotonic()
    while (due := len(calls) / 500) < 30:
        await asyncio.sleep(begun + due - time.monotonic())
        calls.append(asyncio.create_task(status(request, 1)))
        if due >= 25 and len(calls) % 125 == 0:
            probes.append(asyncio.create_task(status(others.pop(), 5)))
    await asyncio.gather(*calls)
    return sum(one != 200 for one in await asyncio.gather(*probes))


@contextlib.contextmanager
def balanced(session: Session, name: str, nodes: list[Node]) -> Iterator[str]:
    """The address of a shipped load balancer."""
    port = session.block()
    with started(name, filled(name, nodes, port, None), session.dir) as balancer:
        try:
            eventually(lambda: is_heard(port), name)
            yield f"127.0.0.1:{port}"
        finally:
            balancer.terminate()


def flood_row(session: Session, name: str, title: str) -> Row:
    with session.nodes(3, "--worker-threads", "1") as nodes:
        hook, work = deployed(session, nodes[0])
        with balanced(session, name, nodes) as target:
            failed = asyncio.run(failed_beside_flood(target, nodes[0], hook.request("basic", work)))
    return Row("fairness", f"clicks and checks that fail behind {title} beside 500 calls a second",
               f"{failed} of 20", goal="0", is_met=not failed)


def timed(action: Callable[[], object]) -> float:
    """The seconds that an action takes."""
    begun = time.monotonic()
    action()
    return time.monotonic() - begun


def deployed(session: Session, node: Node) -> tuple[BusyWebhook, int]:
    folder = session.folder("webhook")
    folder.mkdir()
    hook = BusyWebhook(node.cluster, folder, *new_tenant(node.cluster))
    return hook, hook.work_for(1e3 * CALL_SECONDS)


def webhook_rows(session: Session) -> list[Row]:
    rows = [flood_row(session, "haproxy.cfg", "HAProxy"), flood_row(session, "nginx.conf", "nginx")]
    with session.nodes(3, "--worker-threads", "1") as nodes:
        hook, work = deployed(session, nodes[0])
        with balanced(session, "haproxy.cfg", nodes) as target:
            for credential in CREDENTIALS:
                failed = asyncio.run(failed_checks(
                    target, nodes[0].cluster.api_key, hook.request(credential, work)))
                rows.append(Row("fairness", f"checks that fail behind HAProxy beside 450 callers "
                                f"({credential})", f"{failed} of 10", goal="0", is_met=not failed))
    with session.node("--worker-threads", "1") as node:
        hook, work = deployed(session, node)
        request = hook.request("basic", work)
        cost = min(timed(lambda: call(node.http, "POST", *request)) for _ in range(40))
        calls = asyncio.run(click_seconds(node, hook.request("basic", work, address()))) / cost
        share = asyncio.run(share_in_time(node, request, cost))
    return rows + [
        Row("fairness", "a click beside 250 callers, in calls of their webhook", f"{calls:.1f}",
            goal="at most 5", is_met=calls <= 5),
        Row("fairness", "calls answered within 2 s at twice the webhook's capacity", f"{share:.0%}",
            goal="at least 40%", is_met=share >= 0.4)]
