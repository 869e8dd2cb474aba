"""Adds SQL functions to a DuckDB connection that call Quell through `arrow.py`."""

# mypy: disable-error-code="import"

from inspect import Parameter, Signature
from typing import Any, Dict, Tuple

import pyarrow as pa

from .arrow import Audience

# A SQL function never learns that a column has ended, and one part of a correct column can be all
# nulls or all `n/a`. This many different values without an address indicate a wrong column.
WRONG_COLUMN_VALUES = 100
EXPLANATION = ["decision", "reason", "rule", "rule_reason"]


def register(connection: Any, *, prefix: str = "quell", **options: Any) -> None:
    """Defines `quell_allowed(address)` and `quell_decision(address)`; `options` as for `Audience`.

    `quell_allowed` fails the query if Quell cannot decide about a row. Use another `prefix` to
    define the functions for a second mailing on the same connection.

    Each of `attribute_columns` adds an argument after the address. `explain=True` also defines
    `quell_explain`, which returns a struct of `decision`, `reason`, `rule` and `rule_reason`.
    """
    audience = Audience(**options)

    def mask(*columns: Any) -> Any:
        addresses, found = columns[0], audience.mask(*columns)
        if audience.is_all_invalid and len(addresses.unique()) >= WRONG_COLUMN_VALUES:
            raise ValueError(f"the argument of {prefix}_allowed contains no valid email address")
        return found

    def explain(*columns: Any) -> Any:
        return pa.StructArray.from_arrays(audience.decisions(*columns), EXPLANATION)
    functions: Dict[str, Tuple[Any, str]] = {
        "allowed": (mask, "BOOLEAN"),
        "decision": (lambda *columns: audience.decisions(*columns)[0], "VARCHAR")}
    if audience.explains:
        fields = ", ".join(f"{name} VARCHAR" for name in EXPLANATION)
        functions["explain"] = (explain, f"STRUCT({fields})")
    arguments = ["VARCHAR"] * (1 + len(audience.attribute_columns))
    for name, (function, returns) in functions.items():
        # DuckDB counts the parameters in a function's signature.
        function.__signature__ = Signature(
            [Parameter(f"column{at}", Parameter.POSITIONAL_ONLY) for at in range(len(arguments))])
        # With `side_effects`, DuckDB does not reuse an answer from when it planned a statement.
        connection.create_function(
            f"{prefix}_{name}", function, arguments, returns, type="arrow",
            null_handling="special", side_effects=True)
