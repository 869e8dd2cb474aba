"""Filters a Spark DataFrame on its executors, which call Quell through `arrow.py`.

Both functions are lazy, as all transformations are: each action checks the rows again.
"""

# mypy: disable-error-code="import"

from typing import Any, Callable, Dict, Iterator, List

from pyspark.sql.types import StringType, StructField, StructType

from .arrow import Audience, column_index, no_address, require_new_columns


def allowed(frame: Any, column: str, **options: Any) -> Any:
    """The rows whose address in `column` is allowed, with all columns; `options` as for `Audience`.

    The job fails if Quell cannot decide about a row. This call reads the column up to its first
    address, and raises `ValueError` if it has rows but no address.
    """
    audience, index = audience_of(frame, options), address_index(frame, column)
    # An executor cannot tell: one partition of a correct column may have no address.
    looks_valid = f"cast(c{index} as string) rlike '.@.+[.].'"
    if not frame.isStreaming and renamed(frame).where(looks_valid).isEmpty():
        if not frame.isEmpty():
            raise no_address(column)

    def keep(batches: Iterator[Any]) -> Iterator[Any]:
        for batch in batches:
            yield audience.allowed(batch, index)
    return mapped(frame, keep, [])


def with_decisions(frame: Any, column: str, **options: Any) -> Any:
    """All rows, with `quell_decision` (`allow`, `deny`, `later`, `unknown`) and `quell_reason`.

    With `explain=True`, the rows also get `quell_rule` and `quell_rule_reason`.
    """
    audience, index = audience_of(frame, options), address_index(frame, column)
    require_new_columns(frame.columns, audience.added_columns)

    def decide(batches: Iterator[Any]) -> Iterator[Any]:
        for batch in batches:
            yield audience.with_decisions(batch, index)
    return mapped(frame, decide, audience.added_columns)


def audience_of(frame: Any, options: Dict[str, Any]) -> Audience:
    """An audience that finds its attribute columns under the names that `renamed` gives them."""
    audience = Audience(**options)
    audience.attribute_columns = {
        name: f"c{index}" for name, index
        in zip(audience.attribute_columns, audience.attribute_indices(frame.columns))}
    return audience


def mapped(frame: Any, change: Callable[[Iterator[Any]], Iterator[Any]], added: List[str]) -> Any:
    """`mapInArrow` under neutral column names, because it fails on dots and duplicate names."""
    neutral = renamed(frame)
    fields = [*neutral.schema.fields, *(StructField(name, StringType()) for name in added)]
    return neutral.mapInArrow(change, StructType(fields)).toDF(*frame.columns, *added)


def renamed(frame: Any) -> Any:
    """The frame with the column names `c0`, `c1` and so on."""
    return frame.toDF(*(f"c{index}" for index in range(len(frame.columns))))


def address_index(frame: Any, column: str) -> int:
    """The position of the address column. A mistake is reported before the job starts."""
    index = column_index(frame.columns, column)
    kind = frame.schema.fields[index].dataType.simpleString()
    if not kind.startswith(("string", "varchar", "char", "binary")):
        raise TypeError(f"the address column must contain strings, not {kind}")
    return index
