"""The package in a Debian 13 root: it installs, runs, and restores as the playbook says.

It downloads a Debian, so it runs only with QUELL_LIVE=full. The root has no systemd: the node is
started as the service's user, with the service's command.
"""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from chroot import inside, use_every_library
from cluster import DEADLINE, ROOT, free_block
from debian import packed

PLAYBOOK = (ROOT / "Deploy" / "playbooks" / "restore.md").read_text()
UNIT = (ROOT / "Deploy" / "systemd" / "quell.service").read_text()
SERVICE = """
install -o quell /etc/quell/keys/cluster.key /run/cluster.key
export QUELL_BASE_PORT={port}
QUELL_CLUSTER_KEY=/run/cluster.key setpriv --reuid quell --regid quell --clear-groups {command} &
trap 'kill $!; wait' EXIT
export QUELL_ADMIN_URL=127.0.0.1:$(({port} + 1)) QUELL_ADMIN_KEY=@/etc/quell/keys/admin.key
until quell recover accept; do kill -0 $!; sleep 0.2; done
quell status --json || true
"""


@pytest.mark.integration
def test_the_package_on_debian_13(tmp_path: Path, full: bool) -> None:
    """apt resolves its dependencies; root restores, and the user `quell` serves."""
    if not full:
        pytest.skip("downloads a Debian; in the full form: QUELL_LIVE=full")
    system = tmp_path / "trixie"
    subprocess.run(["debootstrap", "--variant=minbase", "trixie", system],
                   check=True, stdout=subprocess.DEVNULL, timeout=3 * DEADLINE)
    shutil.copy(next(packed().parent.glob("quell_*.deb")), system / "srv" / "quell.deb")
    inside(system, "apt-get", "install", "-y", "--no-install-recommends", "/srv/quell.deb")
    assert (system / "etc" / "debian_version").read_text().startswith("13")
    use_every_library(system, "/usr/bin/quell")

    steps = re.findall(r"(?m)^ +sudo (quell (?:restore|init) (?:.*\\\n)*.*)$", PLAYBOOK)[:2]
    script = "cd /srv; mkdir backups; mv one.qbk backups/quell-1.qbk; cp dev/keys/recovery.key .\n"
    script += "\n".join(steps).replace("n1.example.com", "127.0.0.1")
    script = re.sub(r"--tls-\w+ \S+", "", script)
    script += SERVICE.format(port=free_block(), command=re.search("ExecStart=(.*)", UNIT)[1])
    assert re.search(r'"marks": ?\{"count": ?1\b', inside(system, "bash", "-euc", script))
    assert inside(system, "stat", "-c", "%U", "/etc/quell/keys/cluster.key") == "root\n"
