"""Turns columns of Arrow data into the attributes of each row's check."""

# mypy: disable-error-code="import"

from typing import Any, Dict, List, Mapping, Optional, Sequence, Union

import pyarrow as pa

from .attributes import Pairs

# Names of attributes that are also the names of their columns, or each attribute's column.
AttributeColumns = Union[Sequence[str], Mapping[str, str]]


def columns_by_attribute(given: Optional[AttributeColumns], shared: Pairs) -> Dict[str, str]:
    """The column of each attribute. The node checks the attributes' names."""
    if isinstance(given, str):
        raise TypeError("`attribute_columns` is one text; put it into a list")
    columns = dict(given) if isinstance(given, Mapping) else {name: name for name in given or ()}
    if not all(isinstance(text, str) for text in [*columns, *columns.values()]):
        raise TypeError("`attribute_columns` lists names, or maps names to columns")
    for name, _ in shared:
        if name in columns:
            raise ValueError(f"`{name}` is in both `attributes` and `attribute_columns`")
    return columns


def as_texts(name: str, column: Any) -> List[Optional[str]]:
    """The values of a column as strings, such as `7`, `true` or `2030-01-31`; None for null."""
    if pa.types.is_dictionary(column.type):
        # PyArrow cannot decode a dictionary of views.
        column = column.cast(pa.dictionary(column.type.index_type, pa.large_string()))
    try:
        texts: List[Optional[str]] = column.cast(pa.large_string()).to_pylist()
    except (pa.ArrowNotImplementedError, pa.ArrowInvalid) as error:
        raise TypeError(f"the attribute `{name}` cannot be read as text: {error}") from None
    if pa.types.is_floating(column.type):
        return [None if text == "nan" else text for text in texts]
    return texts


def row_attributes(names: Sequence[str], columns: Sequence[Any], shared: Pairs) -> List[Pairs]:
    """The attributes of each row, including the shared ones."""
    return [shared + tuple((name, value) for name, value in zip(names, row) if value)
            for row in zip(*map(as_texts, names, columns))]
