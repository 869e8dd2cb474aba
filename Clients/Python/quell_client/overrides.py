"""Calls methods that a subclass may have overridden with the keywords of an earlier release."""

import inspect
from typing import Any, Callable, Collection, Dict


def newer_keywords(method: Callable[..., object], dispensable: Collection[str] = (),
                   **given: object) -> Dict[str, Any]:
    """The keywords to pass: those that `method` names, and those that have a value.

    A `dispensable` keyword is also left out if it has a value that `method` cannot take.
    """
    named = inspect.signature(method).parameters
    takes_any = any(one.kind is one.VAR_KEYWORD for one in named.values())
    return {name: value for name, value in given.items()
            if name in named or (value and (takes_any or name not in dispensable))}
