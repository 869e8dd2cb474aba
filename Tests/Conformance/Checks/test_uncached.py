"""A denial whose record is not in the page cache reads few pages, and holds up few others."""

import json
import os
import re
import signal
from collections.abc import Callable

import pytest
import redis

from api import Api
from cluster import DEADLINE, Cluster, Dialed, eventually, split
from page_cache import disk_bytes, evict

RECORDS, DENIALS = 10_000, 20


def test_an_uncached_denial_reads_at_most_four_pages(fresh: Callable[..., Cluster]) -> None:
    node = fresh().node
    node.stop()
    node.run(command=[*node.command, "--verify-rate", "0"])
    api, people = Api(node), [f"reader{number}@example.org" for number in range(RECORDS)]
    api.ok("POST", "/v1/import?stream=marketing&topic=news", "\n".join(["address", *people]),
           media_type="text/csv")
    eventually(lambda: node.status()["marks"]["count"] == RECORDS, "the checkpoint")

    def singly() -> list[str]:
        return [api.decision(person) for person in people[:DENIALS]]

    def in_a_batch() -> list[str]:
        return [result["decision"] for result in api.check_many(people[:DENIALS])]
    for check in (singly, in_a_batch):
        check()  # This loads the program's own pages.
        try:
            evict(node)
        except OSError as error:
            pytest.skip(str(error))
        before = disk_bytes(node, "serving")
        assert check() == ["deny"] * DENIALS
        read = disk_bytes(node, "serving") - before
        if read == 0:
            pytest.skip("this file system keeps the pages, or does not count its reads")
        assert read / DENIALS <= 4 * os.sysconf("SC_PAGESIZE"), check.__name__


def test_a_batch_that_reads_the_disk_lets_a_later_one_pass(fresh, tmp_path):
    node, log = fresh("--worker-threads", "1").node, tmp_path / "access.log"
    node.stop()
    node.run(env={"QUELL_VERIFY_RATE": "0", "QUELL_ACCESS_LOG": str(log)})
    api, people = Api(node), [f"reader{number}@example.org" for number in range(60_000)]
    api.ok("POST", "/v1/import?stream=*&reason=hard_bounce", "\n".join(["address", *people]),
           media_type="text/csv")
    eventually(lambda: node.status()["marks"]["count"] == len(people), "the checkpoint")
    mixed = [one for at in range(500) for one in (people[at], f"stranger{at}@example.org")]
    batches = {"cold": people[:500] + mixed[1:24:2], "warm": mixed[1::2]}
    api.check_many(mixed)  # This loads the program's own pages.
    try:
        evict(node)
    except OSError as error:
        pytest.skip(str(error))
    before, links = disk_bytes(node, "serving"), {}
    node.pause()
    for name, addresses in batches.items():
        links[name] = Dialed(*split(node.http), timeout=DEADLINE)
        links[name].request("POST", "/v1/check?stream=marketing&topic=news", "\n".join(addresses), {
            "Authorization": f"Bearer {api.key}", "Content-Type": "text/plain",
            "X-Request-Id": f"{name}-batch"})
    node.signal(signal.SIGCONT)
    found = {name: [one["decision"] for one in json.load(link.getresponse())["results"]]
             for name, link in links.items()}
    assert found == {"cold": ["deny"] * 500 + ["allow"] * 12, "warm": ["allow"] * 500}
    if disk_bytes(node, "serving") == before:
        pytest.skip("this file system keeps the pages, or does not count its reads")
    eventually(lambda: log.read_text().count("-batch") == 2, "the access log")
    assert re.findall(r"(\w+)-batch", log.read_text()) == ["warm", "cold"]

    evict(node)
    assert [one["decision"] for one in api.check_many(mixed)] == ["deny", "allow"] * 500
    evict(node)
    with redis.Redis(*split(node.resp), password=api.key) as client:
        assert client.smismember("transactional:*", mixed) == [1, 0] * 500
