"""Finds what Scripts/setup.sh has installed from conda-forge (Tests/conda.txt)."""

from pathlib import Path

import pytest

from cluster import ROOT


def from_conda(name: str, folder: str = "conda") -> Path:
    """The path of a file below the installation; skips the test if it is missing."""
    path = ROOT / ".build" / folder / name
    if not path.exists():
        pytest.skip(f"{name} is missing; install micromamba and run `make test-integration`")
    return path
