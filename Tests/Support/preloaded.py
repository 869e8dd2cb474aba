"""Small C files that a real process loads with LD_PRELOAD, to meet another clock, disk or port."""

import shutil
import subprocess
from pathlib import Path

from once import built_once


def compiled(source: Path, directory: Path | str) -> Path:
    """The source as a library in the directory; it is compiled once for all tests."""
    library = Path(directory) / source.with_suffix(".so").name
    if not library.exists():
        built = built_once(library.name, lambda folder: subprocess.run(
            ["clang", "-shared", "-fPIC", "-O1", "-Wall", "-Wextra", "-Werror", "-o",
             folder / library.name, source, "-ldl"], check=True))
        shutil.copy(built / library.name, library)
    return library
