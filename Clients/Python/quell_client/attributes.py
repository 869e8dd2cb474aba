"""The attributes that a sender passes to the cluster's rules, such as a recipient's country."""

from typing import Iterable, List, Mapping, Optional, Tuple, Union

Attributes = Mapping[str, Optional[str]]
# For all addresses of a call, or an entry for each.
ManyAttributes = Union[Attributes, Iterable[Optional[Attributes]]]
# The same in a form that can be a key.
Pairs = Tuple[Tuple[str, str], ...]
# The most that one address's attributes add to a request: 1,024 bytes, each of them escaped.
ATTRIBUTES_COST = 6 * 1024 + 128


def pairs(attributes: Optional[Attributes]) -> Pairs:
    """The attributes that have a value. The node checks their names and sizes."""
    if attributes is None:
        return ()
    if not isinstance(attributes, Mapping) or not all(
            isinstance(name, str) and (value is None or isinstance(value, str))
            for name, value in attributes.items()):
        raise TypeError("`attributes` maps names to strings or None")
    return tuple(sorted((name, value) for name, value in attributes.items() if value))


def materialized_attributes(
        attributes: Optional[ManyAttributes],
        count: int) -> Union[Attributes, List[Optional[Attributes]], None]:
    """Reads an iterable, which must have an entry for each of `count` addresses."""
    if attributes is None or isinstance(attributes, Mapping):
        return attributes
    each = list(attributes)
    if len(each) != count:
        raise ValueError("`attributes` is one mapping, or has one entry for each address")
    return each


def header_pairs(text: str) -> Pairs:
    """Reads a header such as `country=DE; plan=pro`."""
    parts = [part.partition("=") for part in text.split(";") if part.strip()]
    if not all(sign for _, sign, _ in parts):
        raise ValueError("write pairs such as `country=DE; plan=pro`")
    return tuple((name.strip(), value.strip()) for name, _, value in parts)
