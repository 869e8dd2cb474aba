"""Row slow-lines: replicas that have missed an import, beside plain TCP over the same lines."""

import concurrent.futures
import contextlib
import time

from cluster import Node, eventually, outlast
from edge.distances import Distances
from edge.thin_lines import VOTERS, Shape, ThinSites, is_current
from session import Row, Session, middle

ADDRESSES_COUNT = 100_000
PAGES_BYTES = 1_700_000
"""What the pages with those addresses take."""
PATIENCE_SECONDS = 300
MOST_TIME, MOST_BYTES = 3, 1.5

LOSSY = Shape(10_000, 300, loss_percent=2)
SHAPES = [Shape(1_000, 600), Shape(700, 80), LOSSY, LOSSY, LOSSY, Shape(256, 600, reset_seconds=60)]
"""A line that is listed several times is judged by its medians."""


def catch_up(sites: ThinSites, site: Node) -> tuple[float, int]:
    """Restores a line: the seconds until its replica is current, and the bytes sent to it."""
    sites.reconnect(site)
    line = sites.lines[site]
    while not is_current(site, line.since):
        if time.monotonic() > line.since + PATIENCE_SECONDS:
            return float("inf"), line.bytes_down
        outlast(0.5)
    return time.monotonic() - line.since, line.bytes_down


def row(shape: Shape, ours: list[tuple[float, int]], plain: list[tuple[float, int]]) -> Row:
    """The row of one shape. Plain TCP does not survive resets, so such a line has no reference."""
    seconds, size = map(middle, zip(*ours))
    is_finished = seconds <= PATIENCE_SECONDS
    name = f"a replica has missed {ADDRESSES_COUNT:,} imported addresses: {shape}"
    figure = f"{f'{seconds:.0f} s' if is_finished else 'unfinished'}, {size / 1e6:.1f} MB"
    if not plain:
        return Row("slow-lines", name, figure, goal="finishes", is_met=is_finished)
    plain_seconds, plain_size = map(middle, zip(*plain))
    time_ratio, size_ratio = seconds / plain_seconds, size / plain_size
    return Row(
        "slow-lines", name, figure, f"{plain_seconds:.0f} s, {plain_size / 1e6:.1f} MB",
        f"{time_ratio:.2f}, {size_ratio:.2f}", f"<= {MOST_TIME}, <= {MOST_BYTES}",
        time_ratio <= MOST_TIME and size_ratio <= MOST_BYTES)


def slow_line_rows(session: Session) -> list[Row]:
    """slow-lines: replicas catch up over slow, lossy and resetting lines, side by side."""
    with contextlib.closing(Distances(VOTERS + len(SHAPES))) as network, \
            ThinSites(session.folder("node"), network, SHAPES) as sites, \
            concurrent.futures.ThreadPoolExecutor(len(SHAPES)) as pool:
        steady = [site for site, line in sites.lines.items() if not line.shape.reset_seconds]
        for site in sites.lines:
            site.stop()  # so that plain TCP has the line to itself
        plain = dict(zip(steady, pool.map(lambda s: sites.copy_plainly(s, PAGES_BYTES), steady)))
        for site in sites.lines:
            site.run(wait=False)
        for site in sites.lines:
            site.wait_ready()
        sites.disconnect()
        path = session.csv(ADDRESSES_COUNT)
        done = sites.cli(sites.node, "import", path, "--stream", "marketing", "--topic", "news")
        assert done.returncode == 0, done
        eventually(lambda: all(voter.status()["marks"]["count"] == ADDRESSES_COUNT
                               for voter in sites.nodes[:VOTERS]), "the import on every voter")
        ours = dict(zip(sites.lines, pool.map(lambda site: catch_up(sites, site), sites.lines)))
    return [row(shape, *([figures[site] for site in figures if sites.lines[site].shape == shape]
                         for figures in (ours, plain)))
            for shape in dict.fromkeys(SHAPES)]
