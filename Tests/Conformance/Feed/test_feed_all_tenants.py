"""GET /v1/changes/all: one cursor follows every tenant, on any node, and only with a feed key."""

import contextlib
import itertools
import json
from collections.abc import Callable, Iterator
from pathlib import Path

import lmdb
import pytest

from api import Api, one_click, problem
from cluster import Cluster, Node, address, eventually, quell
from feeds import changes, feed
from forwarders import SECRET, Receiver, program
from purging import purge_everywhere, tenant_id
from quell_client import Client
from samples import upgraded

PATH = "/v1/changes/all"
NUMBERS = itertools.count()
Record = tuple[str, str]
"""A tenant's name and a recipient hash."""


def run(cluster: Cluster, *arguments: str) -> str:
    """The output of an admin's command, which must succeed."""
    done = quell(*arguments, "--cluster", cluster.file)
    assert done.returncode == 0, done
    return done.stdout.strip()


def feed_key(cluster: Cluster, name: str = "") -> str:
    """A new key of scope `feed` that every node accepts."""
    key = run(cluster, "key", "add", name or f"feed-{next(NUMBERS)}", "--scopes", "feed")
    eventually(lambda: all(Api(node, key).send("GET", f"{PATH}?after=$").status == 200
                           for node in cluster.nodes), "every node serves the feed")
    return key


class Customer:
    """A new tenant, which writes through the first node."""

    def __init__(self, cluster: Cluster) -> None:
        self.name = f"customer-{next(NUMBERS)}"
        run(cluster, "tenant", "add", self.name, "--starter")
        self.api = Api(cluster.node, run(cluster, "key", "add", "all", "--tenant", self.name,
                                         "--scopes", "suppress,consent,link,import,changes"))

    def records(self, addresses: list[str]) -> list[Record]:
        """How the feed names these recipients."""
        people = self.api.ok("POST", "/v1/people", {"addresses": addresses})["people"]
        return [(self.name, person) for person in people]

    def suppress(self, who: str = "") -> Record:
        """Stores an opt-out."""
        who = who or address()
        self.api.suppress(who, topic="*")
        return self.records([who])[0]


def poll(node: Node, key: str, after: str) -> tuple[list[dict], str]:
    """The entries after a cursor up to the end of the feed, and the cursor there."""
    return feed(node, after, key, PATH)


def named(entries: list[dict]) -> list[Record]:
    """The tenant and recipient of each entry, without the repeats that a slow reader gets."""
    return list(dict.fromkeys((entry["tenant"], entry["person"]) for entry in entries))


@pytest.fixture(scope="module")
def three(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Three nodes that tests of this module may stop."""
    with Cluster(tmp_path_factory.mktemp("all") / "dev", "--worker-threads", "1", nodes=3) as made:
        yield made


def test_changes_of_all_tenants_come_in_order_on_any_node(three: Cluster) -> None:
    """From memory, from the index on disk after a restart, and with a tenant that is new."""
    key, (first, second, third) = feed_key(three), three.nodes
    customers = [Customer(three), Customer(three)]
    _, start = poll(first, key, "$")
    third.stop()
    customers.append(Customer(three))
    who = address()
    wanted = [customers[n].suppress() for n in (0, 0, 1, 0, 2, 1)] + [customers[2].suppress(who)]
    entries, end = poll(first, key, start)
    assert named(entries) == wanted
    assert {(entry["stream"], entry["suppressed"]) for entry in entries} == {("marketing", True)}
    assert poll(first, key, end)[0] == []
    third.run()
    three.settle()
    for node in (second, third):
        entries, _ = poll(node, key, start)
        assert set(wanted) <= set(named(entries)), node.name
    entries, _ = poll(second, key, start)
    assert [record for record in named(entries) if record in wanted] == wanted
    api = customers[2].api
    assert api.consent(who, api.ids(who, topic="*"), topic="*").status == 200
    eventually(lambda: [(entry["tenant"], entry["person"], entry["suppressed"])
                        for entry in poll(third, key, end)[0]][-1:] == [(*wanted[-1], False)],
               "the consent")


def test_the_current_records_resume_after_every_entry(three: Cluster) -> None:
    """Also on another node, and where the next record belongs to the next tenant."""
    key = feed_key(three)
    wanted = {one.suppress() for one in (Customer(three), Customer(three)) for _ in range(2)}
    three.settle()
    entries, _ = poll(three.node, key, "")
    listed = [entry for entry in entries if entry["cursor"].count("-") == 3]
    assert wanted <= set(named(listed)) and len(named(listed)) == len(listed)
    for at, entry in enumerate(listed):
        rest, _ = poll(three.node, key, entry["cursor"])
        assert named([one for one in rest if one["cursor"].count("-") == 3]) == named(
            listed[at + 1:])
    rest, _ = poll(three.nodes[1], key, listed[1]["cursor"])
    assert set(named(listed[2:])) <= set(named(rest))
    problem(Api(three.node, key).send("GET", f"{PATH}?after={listed[0]['cursor'][:-1]}"), 400)


def test_keys_and_cursors_do_not_cross_between_the_feeds(three: Cluster) -> None:
    """A tenant's cursor here would skip the other tenants' earlier changes."""
    key, customer = feed_key(three, "crossing"), Customer(three)
    platform = Api(three.node, key)
    problem(customer.api.send("GET", PATH), 403)
    problem(Api(three.node, three.admin_key).send("GET", PATH), 401)
    problem(platform.send("GET", "/v1/changes"), 401)
    own, shared = changes(three.node, customer.api.key, "$")[1], poll(three.node, key, "$")[1]
    for answer in (platform.send("GET", f"{PATH}?after={own}"),
                   customer.api.send("GET", f"/v1/changes?after={shared}")):
        assert answer.status == 400 and "another feed" in answer.text, answer
    problem(platform.send("GET", f"{PATH}?stream=marketing"), 400)
    problem(platform.send("GET", f"{PATH}?include=addresses"), 403)


def test_a_deleted_tenant_is_reported_and_a_purged_one_is_not(three: Cluster) -> None:
    """A deleted tenant can be restored; a purged tenant's changes do not block later ones."""
    key, leaving, staying = feed_key(three), Customer(three), Customer(three)
    _, start = poll(three.node, key, "$")
    who = address()
    token, clicked = leaving.api.token(who, topic="*"), leaving.records([who])[0]
    wanted = [leaving.suppress(), staying.suppress(), clicked]
    run(three, "tenant", "rm", leaving.name, "--yes")
    assert one_click(three.node, token).status == 200
    assert named(poll(three.node, key, start)[0]) == wanted
    purge_everywhere(three, leaving.name)
    wanted = [wanted[1], staying.suppress()]
    assert named(poll(three.node, key, start)[0]) == wanted
    # After a restart the node has the changes only on disk.
    three.nodes[1].stop()
    three.nodes[1].run()
    for after in (start, ""):
        records = named(poll(three.nodes[1], key, after)[0])
        assert set(wanted) <= set(records)
        assert not {leaving.name, None} & {tenant for tenant, _ in records}


def test_the_forwarder_and_the_python_client(three: Cluster, tmp_path: Path) -> None:
    """Both name each change's tenant, and the forwarder exits when its key is revoked."""
    key = feed_key(three, "forwarder")
    customers = [Customer(three), Customer(three)]
    (tmp_path / "secret").write_text(SECRET)
    (tmp_path / "cluster.json").write_text(json.dumps({**three.description, "api_key": key}))
    _, start = poll(three.node, key, "$")
    wanted = [one.suppress() for one in customers]
    with Client([three.node.http], key) as client:
        read = itertools.islice(client.changes(after=start, all_tenants=True), 2)
        assert [(change.tenant, change.person) for change in read] == wanted
    with Receiver() as receiver, contextlib.ExitStack() as stack:
        forwarder = program(
            Cluster(tmp_path, base=three.base), stack, "--all-tenants", "--to",
            f"{receiver.url}/hook", "--secret", f"@{tmp_path}/secret", "--state", tmp_path / "at")
        eventually(lambda: set(wanted) <= set(named(receiver.marks)), "the current records")
        new = customers[0].suppress()
        eventually(lambda: new in named(receiver.marks), "a new opt-out")
        run(three, "key", "rm", "forwarder", "--tenant", "*", "--yes")
        eventually(forwarder.poll, "the forwarder exits")


def test_a_tenant_without_settings_blocks_no_other(fresh: Callable[..., Cluster]) -> None:
    """Its records are not skipped either: they come without a tenant's name."""
    cluster = fresh()
    key, lost, other = feed_key(cluster), Customer(cluster), Customer(cluster)
    wanted = {(None, lost.suppress()[1]), other.suppress()}
    cluster.settle()
    cluster.node.stop()
    setting = b"tenant/" + tenant_id(lost.name).hex().encode()
    with lmdb.open(str(cluster.node.data / "state.mdb"), subdir=False, max_dbs=64,
                   map_size=1 << 36) as state:
        settings, meta = (state.open_db(name, create=False) for name in (b"registers", b"meta"))
        with state.begin(db=settings, write=True) as writing:
            name, = [one for one in writing.cursor().iternext(values=False)
                     if one.endswith(setting)]
            writing.delete(name)
            writing.delete(b"settings_sum", db=meta)
    cluster.node.run()
    assert set(named(poll(cluster.node, key, "")[0])) == wanted


def test_records_from_before_the_upgrade(tmp_path: Path) -> None:
    """The index begins with format 7, so the earlier changes come as current records."""
    with upgraded("unfinalized/format4", tmp_path) as (cluster, _, told):
        earlier = Api(cluster.node).ok("POST", "/v1/people", {"addresses": told["opted_out"]})
        customer, key = Customer(cluster), feed_key(cluster)
        entries, end = poll(cluster.node, key, "")
        assert set(named(entries)) == {("demo", person) for person in earlier["people"]}
        later = customer.suppress()
        assert named(poll(cluster.node, key, end)[0]) == [later]
