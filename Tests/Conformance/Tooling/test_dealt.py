"""dealt.py: of runs side by side each test is run by one, and none waits for the other."""

import subprocess
import xml.etree.ElementTree as ElementTree

from cluster import DEADLINE, ROOT

# The first one to begin ends last: whoever has it takes no other file.
FILES = {
    "test_a": "assert eventually(lambda: all(Path(name).exists() for name in 'bcd'), 'the others')",
    "test_b": "Path('b').touch()", "test_c": "Path('c').touch()", "test_d": "Path('d').touch()"}
TEST = """from pathlib import Path

from cluster import eventually


def test_it():
    {}
"""


def test_each_file_is_for_one_run(tmp_path):
    """A new file needs no list."""
    for name, line in FILES.items():
        (tmp_path / f"{name}.py").write_text(TEST.format(line))
    (tmp_path / "conftest.py").write_text((ROOT / "Tests" / "conftest.py").read_text())
    (tmp_path / "pytest.ini").write_text(f"[pytest]\npythonpath = '{ROOT / 'Tests' / 'Support'}'\n")
    (tmp_path / "deal").mkdir()
    command = ["/usr/bin/python3", "-m", "pytest", "-q", "--deal=deal", "--junitxml"]
    runs = [
        subprocess.Popen(
            [*command, f"{run}.xml"], cwd=tmp_path, stdout=subprocess.PIPE, text=True)
        for run in "12"]
    said = [run.communicate(timeout=DEADLINE)[0] for run in runs]
    assert [run.returncode for run in runs] == [0, 0], said
    taken = sorted(
        [case.get("classname") for case in ElementTree.parse(tmp_path / f"{run}.xml").iter(
            "testcase")] for run in "12")
    assert taken == [["test_a"], ["test_b", "test_c", "test_d"]], said
