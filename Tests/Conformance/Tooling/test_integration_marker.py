"""integration.py refuses third-party programs here, whether or not they are installed."""

import subprocess

import pytest


def test_a_program_is_refused():
    with pytest.raises(AssertionError, match="may run /usr/sbin/nginx"):
        subprocess.run(["/usr/sbin/nginx", "-v"], check=False)
