#!/usr/bin/python3
"""What history and proof cost: bytes a change, and clicks a second beside another build.

    Tests/Benchmarks/history_cost.py --before OTHER/quell

Bytes are pages in use of the tables `history` and `evidence`, and bytes of the ledger, over the
number of changes. Clicks are measured as in row c of `make bench`, the two builds by turns.
"""

import argparse
import contextlib
import statistics
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "Support"), str(HERE.parent / "Live")]

import aged  # noqa: E402 - found by the line above
import cluster  # noqa: E402
from api import Api, one_click  # noqa: E402
from processes import settle  # noqa: E402
from session import Session  # noqa: E402
from writing import Clicks  # noqa: E402


def table_bytes(node: cluster.Node) -> int:
    """Pages that `history` and `evidence` take."""
    sizes = aged.table_bytes(node)
    return sizes["history"] + sizes["evidence"]


def sealed_bytes(node: cluster.Node, ledger: Path) -> tuple[int, float]:
    """Seals; the size of the ledger then, and the seconds."""
    begun = time.monotonic()
    done = cluster.quell("seal", ledger, "--cluster", node.cluster.file, timeout=3_600)
    assert done.returncode == 0, done
    return sum(file.stat().st_size for file in ledger.iterdir()), time.monotonic() - begun


def measure_bytes(session: Session, count: int) -> None:
    """Everybody opts out, then once more, and then agrees again."""
    with session.node() as node, ThreadPoolExecutor(16) as pool:
        api, ledger = Api(node), session.dir / "ledger"
        readers = [f"reader.{n}@people.example" for n in range(count)]
        tokens = [link["token"] for link in api.links(readers)]

        def click(n: int) -> int:
            return one_click(node, tokens[n]).status

        def lift(n: int) -> int:
            return api.consent(readers[n], api.ids(readers[n])).status

        steps: dict[str, Callable[[int], int]] = {
            "a first opt-out": click, "a repeated one": click, "a consent that lifts it": lift}
        before = table_bytes(node), sealed_bytes(node, ledger)[0]
        for name, step in steps.items():
            assert set(pool.map(step, range(count))) == {200}
            settle(node)
            kept, (size, seconds) = table_bytes(node), sealed_bytes(node, ledger)
            print(f"{name}: {(kept - before[0]) / count:.0f} B on a node, "
                  f"{(size - before[1]) / count:.0f} B in the ledger; sealed in {seconds:.1f} s")
            before = kept, size


def measure_clicks(session: Session, other: Path) -> None:
    """One node of each build, 64 connections."""
    own = cluster.BINARY
    with contextlib.ExitStack() as stack:
        cluster.BINARY = other
        before = Clicks(session, stack.enter_context(session.node()))
        cluster.BINARY = own
        after = Clicks(session, stack.enter_context(session.node()))
        rounds = [(before.run(64).rate, after.run(64).rate) for _ in range(session.rounds + 1)][1:]
    ratios = sorted(ours / theirs for theirs, ours in rounds)
    theirs, ours = (statistics.median(side) for side in zip(*rounds, strict=True))
    print(f"clicks a second: {theirs:.0f} before, {ours:.0f} after; ratio "
          f"{statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})")


def main() -> None:
    """Prints the figures."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--before", type=Path, help="the build to compare clicks with")
    parser.add_argument("--people", type=int, default=20_000, help="for the bytes")
    parser.add_argument("--rounds", type=int, default=7, help="of 2 s for each build")
    called = parser.parse_args()
    session = Session(0, 0, called.rounds, 2, 23_000)
    try:
        measure_bytes(session, called.people)
        if called.before:
            measure_clicks(session, called.before.resolve())
    finally:
        session.close()


if __name__ == "__main__":
    main()
