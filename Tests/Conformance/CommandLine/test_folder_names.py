"""Quell works when its own folder, or the user's, has a name that a URL would escape."""

import shutil

from cluster import BINARY, ROOT, quell
from scripts import needs_engine


@needs_engine
def test_a_function_is_created_tested_and_deployed(tmp_path, fresh):
    name = "José Projects 100%41"
    folder = tmp_path / name
    (folder / "bin").mkdir(parents=True)
    program = shutil.copy(BINARY, folder / "bin")
    for part in ("wasmtime", "javascript", "functions"):
        (folder / part).symlink_to(ROOT / ".build" / part)
    for part in ("Sources", "Functions"):
        (folder / part).symlink_to(ROOT / part)
    cluster = fresh(directory=folder, program=program)
    for words in (["new", "hello", "--language", "js"], ["test", "hello"],
                  ["deploy", "hello", "--cluster", cluster.file],
                  ["new", "copy", "--like", "check"],
                  ["deploy", "--shipped", "webhook", "--cluster", cluster.file]):
        done = quell("fn", *words, cwd=folder, program=program)
        assert done.returncode == 0, done
    assert [path.name for path in tmp_path.iterdir()] == [name]
