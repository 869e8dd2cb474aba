"""Deploy/container: the image is built from the package and used as its first lines say.

The base image is a Debian of debootstrap, so no registry is asked.
"""

import re
import shutil
import subprocess

import pytest

from cluster import DEADLINE, ROOT, call, eventually
from debian import packed

FILE = ROOT / "Deploy" / "container" / "Containerfile"
BASE = "docker.io/library/debian:12-slim"
# Limits of its own it may only set where root may raise them.
SETTINGS = "[containers]\ndefault_ulimits = []\n"


def docker(*words, text=True, **named):
    """podman, which takes the same words; runc, as crun refuses mixed control groups."""
    done = subprocess.run(
        ["podman", "--runtime", "runc", "--cgroup-manager", "cgroupfs", *words],
        capture_output=True, text=text, timeout=3 * DEADLINE, check=False, **named)
    assert done.returncode == 0, (words, done.stdout, done.stderr)
    return done.stdout


@pytest.fixture
def image(tmp_path, full, monkeypatch):
    """`quell:0.10.0`, as the first line of the file makes it."""
    (tmp_path / "containers.conf").write_text(SETTINGS)
    monkeypatch.setenv("CONTAINERS_CONF", str(tmp_path / "containers.conf"))
    if not full:
        pytest.skip("downloads a Debian; in the full form: QUELL_LIVE=full")
    for program in ("podman", "runc", "debootstrap"):
        if shutil.which(program) is None:
            pytest.skip(f"{program} is not installed")
    packed()
    subprocess.run(["debootstrap", "--variant=minbase", "bookworm", tmp_path / "base"],
                   check=True, stdout=subprocess.DEVNULL, timeout=3 * DEADLINE)
    with subprocess.Popen(["tar", "-C", tmp_path / "base", "-c", "."],
                          stdout=subprocess.PIPE) as tar:
        docker("import", "-", BASE, stdin=tar.stdout)
    docker("build", "--pull=never", "--network", "host", "-t", "quell:0.10.0", "-f", FILE,
           ROOT / ".build" / "packages")
    yield "quell:0.10.0"
    docker("rmi", "--force", "quell:0.10.0", BASE)


@pytest.mark.integration
def test_as_its_first_lines_say(image, figure):
    """Built, `init`, started, a tenant added from inside; ended with 0."""
    lines = re.sub(r"\\\n#\s*", "", FILE.read_text())
    steps = [line.split()[1:] for line in re.findall(r"(?m)^# +(docker .*)$", lines)]
    assert [step[0] for step in steps] == ["build", "run", "run", "exec"]
    volumes = ("etc", "data")
    try:
        docker(*(word.replace("n1.example.com", "127.0.0.9") for word in steps[1]))
        # Without a network of its own, there are no ports to publish.
        started = re.sub(r"-p \S+ ", "", " ".join(steps[2])).split()
        docker(*started[:1], "--network", "host", *started[1:])
        eventually(lambda: answers("/livez"), "the node answers", every=0.2)
        key = docker(*steps[3]).strip()
        eventually(lambda: answers("/readyz"), "the node is ready", every=0.2)
        check = call("127.0.0.9:8100", "GET", "/v1/check?stream=marketing&address=ann@example.com",
                     headers={"Authorization": f"Bearer {key}"})
        assert check.json()["results"][0]["decision"] == "allow", check
        docker("stop", "--time", "15", "quell")
        assert docker("inspect", "--format", "{{.State.ExitCode}}", "quell").strip() == "0"
        figure("image: " + docker("image", "inspect", "--format", "{{.Size}}", image).strip())
    finally:
        subprocess.run(["podman", "rm", "--force", "quell"], capture_output=True, check=False)
        subprocess.run(["podman", "volume", "rm", *volumes], capture_output=True, check=False)


def answers(path):
    """Whether the node in the container says 200."""
    try:
        return call("127.0.0.9:8100", "GET", path).status == 200
    except OSError:
        return False
