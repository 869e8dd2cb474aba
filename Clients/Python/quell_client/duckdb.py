"""Adds SQL functions to a DuckDB connection that call Quell through `arrow.py`."""

from typing import Any

from .arrow import Audience

# A SQL function never learns that a column has ended, and one part of a correct column can be all
# nulls or all `n/a`. This many different values without an address indicate a wrong column.
WRONG_COLUMN_VALUES = 100


def register(connection: Any, *, prefix: str = "quell", **options: Any) -> None:
    """Defines `quell_allowed(address)` and `quell_decision(address)`; `options` as for `Audience`.

    `quell_allowed` fails the query if Quell cannot decide about a row. Use another `prefix` to
    define the functions for a second mailing on the same connection.
    """
    audience = Audience(**options)

    def mask(addresses: Any) -> Any:
        found = audience.mask(addresses)
        if audience.is_all_invalid and len(addresses.unique()) >= WRONG_COLUMN_VALUES:
            raise ValueError(f"the argument of {prefix}_allowed contains no valid email address")
        return found
    functions = {"allowed": (mask, "BOOLEAN"),
                 "decision": (lambda addresses: audience.decisions(addresses)[0], "VARCHAR")}
    for name, (function, returns) in functions.items():
        # With `side_effects`, DuckDB does not reuse an answer from when it planned a statement.
        connection.create_function(
            f"{prefix}_{name}", function, ["VARCHAR"], returns, type="arrow",
            null_handling="special", side_effects=True)
