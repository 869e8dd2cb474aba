"""Scripts/javascript.sh without QuickJS's source, and with a wrong one. apt is a stub here."""

import os
import shutil
import subprocess

import pytest

from cluster import DEADLINE, ROOT
from scripts import ENGINE, needs_engine

pytestmark = needs_engine


@pytest.fixture
def build(tmp_path):
    """Runs the script in an empty tree, on a machine whose apt fails."""
    for folder in ("Scripts", "bin"):
        (tmp_path / folder).mkdir()
    shutil.copy(ROOT / "Scripts" / "javascript.sh", tmp_path / "Scripts")
    for folder in ("Runtime", "Sources"):
        (tmp_path / folder).symlink_to(ROOT / folder)
    (tmp_path / "bin" / "apt-get").write_text("#!/bin/sh\nexit 100\n")
    (tmp_path / "bin" / "apt-get").chmod(0o755)

    def run(has_engine=False, **variables):
        done = subprocess.run(
            [tmp_path / "Scripts" / "javascript.sh"], capture_output=True, text=True,
            timeout=DEADLINE,
            env={"PATH": f"{tmp_path}/bin:{os.environ['PATH']}", **variables}, check=False)
        assert (tmp_path / ENGINE.relative_to(ROOT)).exists() == has_engine
        return done.returncode, done.stderr
    return run


def test_the_build_continues_without_the_source(build):
    """Unless the engine is required, as for a package and in CI."""
    code, said = build()
    assert code == 0 and "WITHOUT JavaScript" in said and "QUELL_QUICKJS_TARBALL" in said
    code, said = build(QUELL_REQUIRE_JAVASCRIPT="yes")
    assert code == 1 and "cannot fetch" in said


def test_another_tarball_is_refused(build):
    """A wrong hash is an error, not a missing source."""
    code, said = build(QUELL_QUICKJS_TARBALL=str(ROOT / "LICENSE"))
    assert code == 1 and "SHA-256" in said


def test_a_missed_download_of_esbuild_is_tried_again(build, tmp_path):
    """The engine is up to date, as after a first build without a network."""
    shutil.copytree(ENGINE.parent, tmp_path / ENGINE.parent.relative_to(ROOT),
                    ignore=shutil.ignore_patterns("esbuild"))
    for _ in range(2):
        code, said = build(has_engine=True)
        assert code == 0 and "cannot fetch the pinned esbuild" in said
    assert build(has_engine=True, QUELL_REQUIRE_JAVASCRIPT="yes")[0] == 1
