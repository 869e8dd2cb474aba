"""Row opt-out: opt-outs without other traffic, beside a reference that also makes them durable."""

import contextlib
import time
from concurrent.futures import ThreadPoolExecutor

import rounds
from cluster import Node
from processes import Failed, processor_seconds, settle
from rounds import Paired, alternate, warm_up
from sending_day import OPT_OUTS_PER_SECOND, WRITERS, Https, Side, durable_valkeys
from session import Row, Session, paired


def costs(side: Side, seconds: int, nodes: list[Node]) -> list[float]:
    """CPU ms per opt-out of each serving process, including the checkpoints of `nodes`."""
    with contextlib.ExitStack() as stack, ThreadPoolExecutor(WRITERS) as pool:
        links = [stack.enter_context(side.connect()) for _ in range(WRITERS)]
        before = {pid: processor_seconds(pid) for pid in side.pids}
        writers = side.start_writers(pool, links, time.monotonic(), seconds)
        count = sum(writer.result() for writer in writers)
        side.opt_out_rates.append(count / seconds)
        for node in nodes:
            settle(node)
        return [1e3 * (processor_seconds(pid) - used) / count for pid, used in before.items()]


def opt_out_rows(session: Session) -> list[Row]:
    """opt-out: CPU time per write on three voters, beside Node with three durable Valkeys."""
    https, in_valkeys = Https(session), []
    with session.nodes(3, "--worker-threads", "1") as nodes, durable_valkeys(session) as valkeys, \
            https.reference(session, valkeys, "durable") as theirs:
        ours = https.serve(nodes)

        def reference() -> float:
            in_node, *in_each_valkey = costs(theirs, session.seconds, [])
            in_valkeys.append(sum(in_each_valkey))
            return in_node + in_valkeys[-1]
        warm_up(lambda: costs(theirs, session.seconds, []))
        costs(ours, session.seconds, nodes)
        measured = alternate(reference, lambda: sum(costs(ours, session.seconds, nodes)),
                             session.rounds, session.say)
        if any(node.status()["marks"]["count"] != round(sum(ours.opt_out_rates) * session.seconds)
               for node in nodes):
            raise Failed("a voter lacks some of the opt-outs")
    name = f"CPU time per opt-out, {OPT_OUTS_PER_SECOND} per second over TLS, three voters"
    rows = [paired("opt-out", f"{name} | Node with three Valkeys", measured, "ms", "-",
                   lambda _: None)]
    if rounds.is_beside:
        return rows
    slowest = (f"{min(side.opt_out_rates[1:]):.0f}/s" for side in (ours, theirs))
    return rows + [
        paired("opt-out", f"{name} | the Valkeys without Node's share",
               Paired(in_valkeys, measured.ours), "ms", "-", lambda _: None),
        Row("opt-out", "opt-outs in the slowest round", *slowest)]
