"""A denial whose record is not in the page cache reads only the pages that lead to it."""

import os
from collections.abc import Callable

import pytest

from api import Api
from cluster import Cluster, eventually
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
