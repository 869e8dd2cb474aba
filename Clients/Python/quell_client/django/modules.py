"""The entries of `TRANSACTIONAL_MODULES`.

`=shop` is that module alone, and `shop.*` is the package with all its submodules. A plain `shop`
could mean either, so it is an error for a submodule.
"""

import importlib.util
from pathlib import Path
from typing import Iterable, List, Optional


def module_name(entry: str) -> str:
    """The module or package that an entry names."""
    return entry[1:] if entry.startswith("=") else entry.removesuffix(".*")


def package_of(module: str, entries: Iterable[str]) -> Optional[str]:
    """The name in the first entry that covers this module."""
    for entry in entries:
        name = module_name(entry)
        if module == name or (module.startswith(f"{name}.") and not entry.startswith("=")):
            return name
    return None


def is_certain(module: str, entries: Iterable[str]) -> bool:
    """Whether an entry covers this module, however a plain name was meant."""
    return package_of(module, (
        f"={entry}" if entry == module_name(entry) else entry for entry in entries)) is not None


def ambiguity(entry: str) -> str:
    """The error message for a plain entry that has submodules."""
    return (f"{entry!r} in QUELL['TRANSACTIONAL_MODULES'] is ambiguous; write '={entry}' for the "
            f"module alone, or '{entry}.*' for the whole package")


def submodules(name: str) -> List[str]:
    """The modules and packages directly in a package, which are not imported for this."""
    try:
        spec = importlib.util.find_spec(name)
    except (ImportError, ValueError):
        return []
    folders = (spec.submodule_search_locations or []) if spec else []
    # `pkgutil` would miss folders without `__init__.py`, as `management/commands` often is.
    found = {path.relative_to(folder).with_suffix("").parts[0]
             for folder in folders for path in Path(folder).rglob("*.py")}
    return [f"{name}.{one}" for one in sorted(found - {"__init__"})]
