"""What a cell may and must answer, and what must be stored after healing.

`violations` has the four guarantees. `required` has the answers that the design states: where a
node must serve, so that refusing everything cannot pass, and where it must not.
"""

from .entrances import ADDRESSES, CHECK, ERASURE, OPT_OUT, PAGE, REMOVAL
from .protocols import ALLOW, DENY, DONE, HANGS, LATER, REFUSED
from .states import CACHES, SITE


def has_no_settings(cell):
    """A cache node keeps its settings in memory."""
    return cell.role in CACHES and cell.state.restarts and cell.state.is_cut


def is_beyond_site(cell):
    """Whether the request needs a key or a right that a site lacks."""
    row = cell.entrance
    return cell.role == SITE and (row.kind in (REMOVAL, ERASURE) or "cluster" in row.traits)


def is_up_to_date(cell):
    """Whether the node gets, sooner or later, what changed during the fault."""
    return not cell.state.is_cut and (cell.role in CACHES or not cell.state.is_full)


def required(cell):
    """The outcome that a client gets if it retries long enough, and why; or None if it may vary."""
    state, case, row = cell.state, cell.case, cell.entrance
    if has_no_settings(cell):
        return LATER, "a cache node that restarts while cut off has no keys"
    if cell.role in CACHES and "full" in row.traits or "never" in row.traits:
        return None
    if is_beyond_site(cell):
        return None if case.revoked else (LATER, "a site leaves this to a full node")
    if case.revoked == "before" or case.revoked and is_up_to_date(cell):
        return (REFUSED, "a known revocation is final") if "link" not in row.traits else None
    if row.kind == CHECK:
        return required_of_check(cell)
    if is_up_to_date(cell):
        if state.is_full and case.new == "function":
            return LATER, "a node cannot run a function that it cannot store"
        return DONE, "a node that is in contact serves"
    if not state.is_out_of_contact:
        return None
    if case.new == "tenant":
        return LATER, "a node cannot know a tenant that is newer than the cut"
    if row.kind in (REMOVAL, ERASURE) and "link" not in row.traits:
        return LATER, "a node that is out of contact removes nothing"
    if row.kind == ADDRESSES and not state.has_lease:
        return LATER, "reading addresses needs a lease"
    if row.kind == OPT_OUT and (cell.role in CACHES or "click" not in row.traits):
        return LATER, "only a full node acknowledges without a majority, and only clicks"
    if row.kind == PAGE and not case.new and "key" not in row.traits:
        return DONE, "a link opens its page without a lease"
    return None


def required_of_check(cell):
    state, case = cell.state, cell.case
    if state.has_lease and cell.role not in CACHES and not case.new:
        return ALLOW, "a full node answers from its own copy until its lease expires"
    if not is_up_to_date(cell) or case.stopped_by:
        return None
    if state.is_full and case.is_governed:
        return LATER, "an overdue rule postpones the mail that it governs"
    return ALLOW, "a node that is in contact allows other mail"


def must_be_stored(cell):
    """Why the cell's opt-out must be stored after healing; None if it need not be."""
    state, case, row = cell.state, cell.case, cell.entrance
    if row.kind != OPT_OUT:
        return None
    if cell.got(DONE):
        return "an acknowledged opt-out is not stored"
    can_write = not state.is_full or cell.role in CACHES
    can_read = not (case.new or case.revoked == "before" or has_no_settings(cell))
    if cell.entrance.name == "one_click" and case.new in ("topic", "link key"):
        can_read = not has_no_settings(cell)
    if is_beyond_site(cell) or cell.role == SITE and case.new == "link key":
        can_read = False
    if state.is_cut and can_write and can_read:
        if "click" in row.traits:
            return "a click that the node could read is lost"
        if "mixed" in row.traits and cell.role not in CACHES:
            return "the opt-out of a mixed request is lost"
    return None


def is_removed(cell):
    return cell.stored == "erasure" if cell.entrance.kind == ERASURE else cell.stored is None


def violations(cell):
    """Yields what went wrong in a cell. `cell.stored` is the reason that now stops its mail."""
    state, case, row = cell.state, cell.case, cell.entrance
    if (why := must_be_stored(cell)) and not cell.stored:
        yield why

    if cell.got(HANGS):
        yield "the node does not respond"

    may_refuse = case.revoked or "never" in row.traits or state.is_recent and case.new
    if cell.got(REFUSED) and not may_refuse:
        yield f"a valid {row.kind.value} is refused for good"

    if row.kind == CHECK and cell.got(ALLOW) and not state.has_lease:
        if case.stopped_by or case.revoked:
            yield f"an allow is older than the bound, for a {case.stopped_by or 'key'}"
    if row.kind == CHECK and cell.got(DENY) and not case.stopped_by:
        yield "mail that nothing forbids is denied for good"

    if row.kind in (REMOVAL, ERASURE):
        if is_removed(cell) and state.is_out_of_contact:
            yield f"{row.kind.value} out of contact"
        elif is_removed(cell) and case.revoked and not state.is_recent:
            yield f"{row.kind.value} with a revoked key"
        elif is_removed(cell) and ("never" in row.traits or is_beyond_site(cell)
                                   or cell.role in CACHES and "full" in row.traits):
            yield "a node removed a suppression through an entrance that it does not serve"
        elif not is_removed(cell) and (required(cell) or [None])[0] == DONE:
            yield f"an acknowledged {row.kind.value} had no effect"

    if (wanted := required(cell)) and not cell.is_settled(wanted[0]):
        yield f"not {wanted[0].value}, although {wanted[1]}"
