"""Row etcd: the CPU time of a durable opt-out on three voters, beside a put into three etcd nodes.

Both sides get the same paced writes on ten connections without TLS. etcd gets them over gRPC at its
leader, which is its cheapest way.
"""

import contextlib
import functools
import http.client
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import cluster
from opting_out import costs
from processes import Failed, Server, tool
from rounds import alternate, warm_up
from sending_day import OPT_OUTS_PER_SECOND, Side
from session import Row, Session, paired

GOAL = 0.76


class Etcd(Server):
    """One member with the default settings, which flush each write on a majority."""

    def __init__(self, folder: Path, port: int, ports: list[int]) -> None:
        folder.mkdir()
        client, peer = (f"http://127.0.0.1:{port + offset}" for offset in (0, 1))
        members = ",".join(f"m{one}=http://127.0.0.1:{one + 1}" for one in ports)
        super().__init__("etcd", [
            tool("etcd"), "--name", f"m{port}", "--data-dir", folder / "data",
            "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--initial-cluster", members], port, folder / "log")

    def metric(self, name: str) -> float:
        """One number of /metrics."""
        lines = cluster.call(f"127.0.0.1:{self.port}", "GET", "/metrics").text.splitlines()
        return next(float(line.split()[1]) for line in lines if line.startswith(name + " "))


class EtcdWriters(Side):
    """Stores the body of each opt-out as a key."""

    @contextlib.contextmanager
    def connect(self) -> Iterator[Any]:
        import grpc  # Only this row needs it.
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
        with grpc.insecure_channel(f"127.0.0.1:{self.port}", options) as channel:
            grpc.channel_ready_future(channel).result(cluster.DEADLINE)
            yield functools.partial(
                channel.unary_unary("/etcdserverpb.KV/Put"), timeout=cluster.DEADLINE)

    def post(self, link: Any, path: str, body: str) -> None:
        # A PutRequest with only its key, field 1; a length below 128 takes one byte.
        link(b"\x0a" + bytes([len(body)]) + body.encode())


class QuellWriters(Side):
    """Posts opt-outs without TLS."""

    def connect(self) -> contextlib.closing[http.client.HTTPConnection]:
        link = cluster.Dialed("127.0.0.1", self.port, timeout=cluster.DEADLINE)
        link.connect()
        return contextlib.closing(link)


def written(side: Side, session: Session) -> int:
    """The writes of all rounds."""
    return round(sum(side.opt_out_rates) * session.seconds)


def etcd_rows(session: Session) -> list[Row]:
    """etcd: CPU time per opt-out on three voters, beside a put into three etcd nodes."""
    with session.nodes(3, "--worker-threads", "1") as nodes, contextlib.ExitStack() as stack:
        ports, members = [session.block() for _ in range(3)], []
        for port in ports:
            members.append(Etcd(session.folder("etcd"), port, ports))
            stack.callback(members[-1].stop)
        leader = cluster.eventually(
            lambda: next((one for one in members if one.metric("etcd_server_is_leader")), None),
            "a leader of etcd")
        theirs = EtcdWriters(leader.port, [one.pid for one in members], None, "-")
        ours = QuellWriters(cluster.split(nodes[0].http)[1], [node.pid for node in nodes], None,
                            nodes[0].cluster.api_key)
        warm_up(lambda: costs(theirs, session.seconds, []))
        costs(ours, session.seconds, nodes)
        measured = alternate(lambda: sum(costs(theirs, session.seconds, [])),
                             lambda: sum(costs(ours, session.seconds, nodes)),
                             session.rounds, session.say)
        if any(node.status()["marks"]["count"] != written(ours, session) for node in nodes):
            raise Failed("a voter lacks some of the opt-outs")
        if leader.metric("etcd_debugging_mvcc_keys_total") != written(theirs, session):
            raise Failed("etcd lacks some of the keys")
    slowest = (f"{min(side.opt_out_rates[1:], default=0):.0f}/s" for side in (ours, theirs))
    return [
        paired("etcd", f"CPU time per opt-out, {OPT_OUTS_PER_SECOND} per second, three voters | "
               "three etcd nodes", measured, "ms", f"<= {GOAL}", lambda ratio: ratio <= GOAL),
        Row("etcd", "writes in the slowest round", *slowest)]
