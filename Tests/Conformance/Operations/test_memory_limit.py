"""Large batches share one memory budget, and nothing else is refused for it."""

import json
import socket
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from api import Api, one_click
from cluster import DEADLINE, address, anonymous_bytes, eventually, split
from fn import deploy_shipped
from webhook_batches import PATH, unsubscribes


def limited(cluster, limit):
    cluster.node.stop()
    cluster.node.run(env={"QUELL_MEMORY_LIMIT": limit})
    return cluster.node


def batch(count, name="a"):
    people = [f"{name}{number}@example.com" for number in range(count)]
    return json.dumps({"stream": "marketing", "topic": "news", "addresses": people})


def members(node, count):
    """The first line of the reply to SMISMEMBER with so many addresses."""
    words = ["SMISMEMBER", "marketing:news", *(f"a{at}@example.com" for at in range(count))]
    command = f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
    with socket.create_connection(split(node.resp), DEADLINE) as link, link.makefile("rb") as lines:
        link.sendall(f"AUTH {node.cluster.api_key}\r\n".encode())
        assert lines.readline() == b"+OK\r\n"
        link.sendall(command.encode())
        return lines.readline()


def test_a_node_at_its_limit_admits_one_large_batch_and_all_small_requests(fresh):
    cluster = fresh()
    deploy_shipped(cluster, "webhook")
    node = limited(cluster, "1MiB")
    api = Api(node)
    assert api.send("POST", "/v1/prepare", batch(1_000)).status == 200
    uploads = []

    def is_admitted():
        """The first batch may still hold its memory, in which case the upload is refused."""
        uploads.append(socket.create_connection(split(node.http), DEADLINE))
        uploads[-1].sendall(
            f"POST /v1/check HTTP/1.1\r\nHost: quell\r\nAuthorization: Bearer {api.key}\r\n"
            "Content-Type: text/plain\r\nContent-Length: 4000000\r\n"
            "Expect: 100-continue\r\n\r\n".encode())
        return uploads[-1].recv(12) == b"HTTP/1.1 100"
    eventually(is_admitted, "room for the upload")
    with uploads.pop() as upload:
        upload.sendall(bytes(3 << 20))
        # New connections reach both threads. The long addresses are refused before they are read.
        for path, body in [("/v1/prepare", batch(1_000)), ("/v1/links", batch(1_000)),
                           ("/v1/check", batch(2_000)), ("/v1/check", batch(1_000, "a" * 60)),
                           (PATH, unsubscribes(1_000)), (PATH, unsubscribes(200))] * 2:
            refused = api.send("POST", path, body)
            assert (refused.status, refused.header("Retry-After")) == (503, "2"), refused
        assert api.send("POST", "/v1/prepare", batch(150)).status == 200
        assert members(node, 1_000).startswith(b"-LIMITED this node is near its memory limit")
        assert members(node, 100) == b"*100\r\n"
        assert api.send("POST", PATH, unsubscribes(10)).status == 200
        assert one_click(node, api.token(address())).status == 200
        count = 13 + len(uploads)
        eventually(lambda: node.metric("quell_memory_refused_total") == count, "the count")
    eventually(lambda: api.send("POST", "/v1/prepare", batch(1_000)).status == 200, "free memory")
    eventually(lambda: members(node, 10_000) == b"*10000\r\n", "a batch over RESP")


@pytest.mark.alone
def test_a_burst_on_eight_threads_fits_512_mib(fresh):
    cluster = fresh("--worker-threads", "8", caches=0)
    node, body = limited(cluster, "512MiB"), batch(10_000)

    def burst(count):
        peak = 0
        with ThreadPoolExecutor(count) as pool:
            sent = [pool.submit(lambda: Api(node).send("POST", "/v1/prepare", body).status)
                    for _ in range(count)]
            while not all(one.done() for one in sent):
                peak = max(peak, anonymous_bytes(node.pid))
        return Counter(one.result() for one in sent), peak
    assert burst(16)[0] == {200: 16}
    statuses, peak = burst(150)
    assert set(statuses) <= {200, 503} and statuses[200] >= 16 and peak < 512 << 20
