"""Making links allocates almost nothing per message, and gives the bytes of earlier releases."""

import itertools
import sys
from pathlib import Path

import pytest

from api import Api
from cluster import BINARY, eventually
from preloaded import compiled
from releases import RELEASED, needs_released
from subscriber import run

MAIL = ("--mail-domain", "m.example.com")
NEWS = {"stream": "marketing", "topic": "news"}


@pytest.mark.skipif("debug" in BINARY.resolve().parts, reason="a debug build allocates in loops")
def test_allocations_per_message(fresh, tmp_path):
    node, counter = fresh(*MAIL).finalize().node, tmp_path / "allocations"
    counter.write_bytes(bytes(8))
    library = compiled(Path(__file__).with_name("allocations.c"), tmp_path)
    node.stop()
    node.run(env={"LD_PRELOAD": str(library), "ALLOCATIONS": str(counter)})
    people = [f"reader{number}@example.org" for number in range(5_000)]

    def counted():
        before = int.from_bytes(counter.read_bytes(), sys.byteorder)
        results = Api(node).prepare(people, tag="sale")
        assert all("return_path" in result for result in results)
        return (int.from_bytes(counter.read_bytes(), sys.byteorder) - before) / len(people)

    fewest = min(counted() for _ in range(3))  # the node's other threads allocate, too
    print(f"{fewest:.2f} allocations per message")
    assert 0 < fewest <= 4


FLAGS = [(), MAIL, (*MAIL, "--public-url", "https://" + "h" * 290)]


@needs_released
@pytest.mark.parametrize("flags", FLAGS)
def test_the_same_bytes_as_a_release(fresh, flags):
    """With and without an external ID, a tag and the address: token versions 1 to 8."""
    cluster = fresh(*flags, program=RELEASED)
    node = cluster.node
    people = [f" Ann.{'x' * size}x@{domain}" for size in range(0, 60, 3)
              for domain in ("gmail.com", "bücher.example", f"{'d' * 60}.{'e' * 60}.example")]
    refs = [{}, {"refs": [f"c{number}" for number in range(len(people))]}]
    tags = [{}, {"tag": "sale"}]
    routes = [("links", "links"), ("prepare", "results")]

    def responses():
        asked = {**NEWS, "addresses": people}
        return [Api(node).ok("POST", f"/v1/{path}", {**asked, **ref, **tag})[key]
                for (path, key), ref, tag in itertools.product(routes, refs, tags)]

    for stores_addresses in (False, True):
        if stores_addresses:
            short = Api(node).token(people[0])
            run(cluster, "addresses", "on", "--tenant", "demo")
            eventually(lambda old=short: Api(node).token(people[0]) != old, "a longer link")
        made = []
        for program in (RELEASED, BINARY):
            node.stop()
            node.run(command=[str(program), *node.command[1:]])
            made.append(list(itertools.chain(*responses())))
        for old, new in zip(*made, strict=True):
            assert new == old
