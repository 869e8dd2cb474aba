"""Small C files that a real process loads with LD_PRELOAD, to meet another clock, disk or port."""

import subprocess
from pathlib import Path


def compiled(source: Path, directory: Path | str) -> Path:
    """The source as a library in the directory; built once there."""
    library = Path(directory) / source.with_suffix(".so").name
    if not library.exists():
        subprocess.run(
            ["clang", "-shared", "-fPIC", "-O1", "-Wall", "-Wextra", "-Werror", "-o", library,
             source, "-ldl"], check=True)
    return library
