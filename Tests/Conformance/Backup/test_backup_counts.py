"""Campaign counts and events in backups (Docs/sending/campaigns.md)."""

import shutil

from api import Api
from backups import restored
from cluster import address, eventually, quell
from counts import NEWS, click, counted, events, links
from dark import admin, alive
from increments import AGE, NONE, increment, uploading


def test_counts_survive_a_restore_and_keep_increments_small(fresh, tmp_path):
    """A full backup and its increments restore exact counts, and counting goes on from there."""
    one, folder = fresh(), tmp_path / "spool"
    node, api, expected = one.node, Api(one.node), {"spring": 3}
    first = links(node, [address() for _ in range(5)], "spring")
    for link in first[:3]:
        click(node, link)
    eventually(lambda: counted(node, "tag") == expected, "the first clicks")
    uploading(one, folder, "test -f %p")
    eventually(lambda: node.metric(AGE) < NONE and node.is_ready(), "a full backup")
    allowed = {f"campaign-{number}": 1 for number in range(200)}
    for tag in allowed:
        api.ok("POST", "/v1/check", {"addresses": [address()], **NEWS, "tag": tag})
    eventually(lambda: counted(node, "tag", "allowed") == allowed, "the allows")
    large = increment(one, folder)
    click(node, first[3])
    eventually(lambda: counted(node, "tag") == {"spring": 4}, "the later click")
    small = increment(one, folder)
    assert small.stat().st_size < 3_000 and large.stat().st_size > 8_000
    listed = events(node, "spring")

    node.kill()
    shutil.rmtree(node.data)
    restored(one, node, folder, tmp_path / "keys")
    alive(node)
    eventually(lambda: quell("recover", "accept", env=admin(node, one.admin_key)).returncode == 0,
               "accepted", every=0.2)
    eventually(lambda: counted(node, "tag") == {"spring": 4}, "the restored counts")
    assert counted(node, "tag", "allowed") == allowed
    assert len(listed) == 4 and events(node, "spring") == listed
    for link in first:
        click(node, link)
    eventually(lambda: len(events(node, "spring")) == 9, "the clicks after the restore")
    assert counted(node, "tag") == {"spring": 5}
