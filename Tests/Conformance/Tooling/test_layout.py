"""Test files share code only through support modules."""

import re

from cluster import ROOT


def test_no_module_imports_a_test_file():
    importers = [path.name for path in (ROOT / "Tests").rglob("*.py")
                 if re.search(r"^\s*(from|import) test_", path.read_text(), re.M)]
    assert not importers, "move what these files share to Tests/Support"
