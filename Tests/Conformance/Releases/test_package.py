"""`make package`: what the packages hold, and that the program runs where no Swift is.

Tests/Live/test_debian.py installs the package on a Debian of its own; this is the quick form.
"""

import os
import re
import shutil
import subprocess

import pytest

from chroot import use_every_library
from cluster import DEADLINE, ROOT, Cluster, call, eventually, free_block
from conda import from_conda
from once import built_once
from tours import Operator, commands

pytestmark = pytest.mark.slow
URL = ("--public-url", "https://unsubscribe.example.com")
UNIT = ROOT / "Deploy" / "systemd" / "quell.service"


def build_packages(folder):
    """Builds both packages, and unpacks the tarball beside them."""
    subprocess.run([ROOT / "Scripts" / "package.sh", "quick", folder], check=True, timeout=DEADLINE)
    tarball, = folder.glob("*.tar.gz")
    subprocess.run(["tar", "-xzf", tarball, "-C", folder], check=True, timeout=DEADLINE)


@pytest.fixture(scope="module")
def packages():
    """The Debian package, not compressed, and the unpacked tarball."""
    folder = built_once("packages", build_packages)
    return next(folder.glob("*.deb")), next(filter(os.path.isdir, folder.iterdir()))


def needed(program):
    """The libraries that a program is linked with, and where they are found."""
    text = subprocess.run(["ldd", program], capture_output=True, text=True, check=True).stdout
    return dict(re.findall(r"(\S+) => (\S+)", text))


def test_no_swift_is_needed(packages):
    """Only what a Debian has, and what the tarball brings."""
    _, folder = packages
    libraries = needed(folder / "bin" / "quell")
    assert not [name for name in libraries if "swift" in name.lower() or "Foundation" in name]
    usual = re.compile(r"lib(c|m|pthread|dl|rt|gcc_s|stdc\+\+)\.so")
    for name, path in libraries.items():
        if not usual.match(name):
            assert path.startswith(str(folder)), f"{name} is not in the tarball"


def test_the_package_has_all_of_it(packages):
    """Program, engine, functions, unit and manual; users other than root read them."""
    text = subprocess.run(
        ["dpkg-deb", "-c", packages[0]], capture_output=True, text=True, check=True).stdout
    modes = {line.split()[5][1:]: line.split()[0] for line in text.splitlines()}
    assert modes["/etc/quell/keys/"] == "drwx------", "keys are copied there before `quell init`"
    for path in (
            "/usr/bin/quell", "/usr/lib/quell/functions/unsubscribe.wasm",
            "/usr/lib/quell/wasmtime/_libwasmtime.so", "/lib/systemd/system/quell.service",
            "/usr/share/doc/quell/quell.example.yaml", "/usr/share/doc/quell/copyright",
            "/etc/quell/"):
        assert modes[path][7] == "r", path
    depends = subprocess.run(
        ["dpkg-deb", "-f", packages[0], "Depends"], capture_output=True, text=True,
        check=True).stdout
    assert {"adduser", "libuv1", "liblmdb0", "libssl3"} <= set(re.findall(r"[\w-]+", depends))
    assert not re.search("libzip|libunistring", depends), "Debian 13 has other names for them"
    assert {"/usr/lib/quell/libzip.so", "/usr/lib/quell/libunistring.so"} <= {
        path.rstrip(".0123456789") for path in modes}


@pytest.mark.integration
def test_the_tarball_on_glibc_2_34(packages, tmp_path):
    """In a root that has nothing but RHEL 9's versions of the C and C++ libraries."""
    if os.confstr("CS_GNU_LIBC_VERSION") != "glibc 2.36" or os.geteuid() != 0:
        pytest.skip("needs root, and a build on Debian 12")
    shutil.copytree(from_conda("x86_64-conda-linux-gnu/sysroot/lib64"), tmp_path / "lib64")
    for name in ("libstdc++.so.6", "libgcc_s.so.1"):
        shutil.copy(from_conda(f"lib/{name}"), tmp_path / "lib64")
    for name in ("proc", "dev", "srv", "tmp", "var", "var/tmp"):
        (tmp_path / name).mkdir()
    shutil.copytree(packages[1], tmp_path / "opt", copy_function=os.link)
    use_every_library(tmp_path, "/opt/bin/quell")


def test_typescript_needs_only_the_tarball(packages, tmp_path):
    """No program is in PATH: the engine, its types, esbuild and the examples all ship."""
    for words in (["new", "rules", "--like", "role-accounts"], ["test", "rules"]):
        done = subprocess.run(
            [packages[1] / "bin" / "quell", "fn", *words], cwd=tmp_path, capture_output=True,
            env={"HOME": str(tmp_path), "PATH": ""}, text=True, timeout=DEADLINE, check=False)
        assert done.returncode == 0, done
    assert "index.test.ts: allows transactional mail\tpassed" in done.stdout
    pinned = (ROOT / ".build/javascript/esbuild").read_bytes()
    assert [path.read_bytes() == pinned for path in packages[1].rglob("esbuild")] == [True]


@pytest.mark.integration
def test_the_units_are_sound(packages, tmp_path):
    """systemd reads them without a complaint."""
    names = [unit.name.replace("@.", "@crm.") for unit in UNIT.parent.glob("*.service")]
    assert len(names) == 2
    for unit, name in zip(UNIT.parent.glob("*.service"), names):
        text = unit.read_text().replace("/usr/bin/quell", str(packages[1] / "bin" / "quell"))
        (tmp_path / name).write_text(text)
    done = subprocess.run(
        ["systemd-analyze", "verify", *(tmp_path / name for name in names)], capture_output=True,
        text=True, timeout=DEADLINE, check=False)
    assert (done.returncode, done.stderr) == (0, ""), done


def test_both_packages_carry_the_documentation(packages):
    """Man pages, completions, and every file of the manual, including subfolders and images."""
    text = subprocess.run(
        ["dpkg-deb", "-c", packages[0]], capture_output=True, text=True, check=True).stdout
    readable = {line.split()[5][1:] for line in text.splitlines() if line[7] == "r"}
    for path in ("man/man1/quell.1.gz", "man/man1/quell.fn.deploy.1.gz",
                 "bash-completion/completions/quell", "fish/vendor_completions.d/quell.fish"):
        assert f"/usr/share/{path}" in readable and (packages[1] / "share" / path).stat().st_size
    assert "/usr/share/zsh/vendor-completions/_quell" in readable
    assert (packages[1] / "share/zsh/site-functions/_quell").stat().st_size
    manual = [path.relative_to(ROOT) for path in (ROOT / "Docs").rglob("*") if path.is_file()]
    assert {"images", "reference"} <= {path.parent.name for path in manual}
    for path in manual:
        assert f"/usr/share/doc/quell/{path}" in readable and (packages[1] / "doc" / path).exists()


def test_two_commands_from_the_tarball(packages, tmp_path):
    """`quell init`, and the line that it prints, start a node; no variable is set."""
    program, home = packages[1] / "bin" / "quell", {"HOME": str(tmp_path)}
    made = subprocess.run(
        [program, "init", "--config", "node/quell.yaml", *URL], cwd=tmp_path, env=home,
        capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert made.returncode == 0, made.stderr
    words = made.stdout.rpartition("Start the node: ")[2].split()
    assert words[:3] == ["quell", "serve", "--config"], made.stdout
    again = subprocess.run(
        [program, "init", "--config", "node/quell.yaml", *URL], cwd=tmp_path, env=home,
        capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert again.returncode == 78 and "exists" in again.stderr, "nothing is written over"
    port = free_block()
    node = subprocess.Popen(
        [program, *words[1:]], cwd="/", env={"QUELL_BASE_PORT": str(port)},
        stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def waits():
        assert node.poll() is None
        try:
            return "no tenant" in call(f"127.0.0.1:{port}", "GET", "/readyz").text
        except OSError:
            return False
    try:
        eventually(waits, "the node waits for its first tenant")
    finally:
        node.terminate()
        assert node.wait(timeout=DEADLINE) == 0


def test_the_same_words_on_each_of_three(packages, tmp_path):
    """Only the first voter makes a cluster key; the others are told where to take it from."""
    voters = "n1=10.0.0.1,n2=n2.example.com,n3=10.0.0.3"

    def init(name):
        return subprocess.run(
            [packages[1] / "bin" / "quell", "init", "--config", f"{name}/quell.yaml", "--name",
             name, "--voters", voters, "--insecure-listen", *URL], cwd=tmp_path,
            env={"HOME": str(tmp_path)}, capture_output=True, text=True, timeout=DEADLINE,
            check=False)

    early = init("n2")
    assert early.returncode == 78 and "copy it from n1" in early.stderr and "n1" in early.stderr
    assert init("n1").returncode == 0
    (tmp_path / "n2" / "keys").mkdir(parents=True, exist_ok=True)
    os.link(tmp_path / "n1" / "keys" / "cluster.key", tmp_path / "n2" / "keys" / "cluster.key")
    assert init("n2").returncode == 0
    assert not (tmp_path / "n2" / "keys" / "admin.key").exists()
    text = (tmp_path / "n2" / "quell.yaml").read_text()
    for line in (
            "voters: [n1, n2, n3]", "join: [10.0.0.1:8103, 10.0.0.3:8103]",
            "advertise: n2.example.com", "listen: 0.0.0.0", "admin_listen: 127.0.0.1"):
        assert line in text.splitlines(), (line, text)


@pytest.mark.parametrize("more, holds", [(["--host", "127.0.0.1"], "all"), (["--cache"], "cache")])
def test_one_more_for_a_cluster_that_runs(packages, tmp_path, more, holds):
    """`quell init --join` writes what a node, or a cache node, needs beside the cluster key."""
    with Cluster(tmp_path / "dev") as cluster:
        words = [packages[1] / "bin" / "quell", "init", "--config", "quell.yaml", "--name", "n9",
                 "--join", f"127.0.0.1:{cluster.base + 3}", *more, *URL]

        def init():
            return subprocess.run(
                words, cwd=tmp_path, env={"HOME": str(tmp_path)}, capture_output=True, text=True,
                timeout=DEADLINE, check=False)
        early = init()
        assert early.returncode == 78 and "copy it from 127.0.0.1" in early.stderr, early
        (tmp_path / "keys").mkdir()
        os.link(cluster.dir / "keys" / "cluster.key", tmp_path / "keys" / "cluster.key")
        made = init()
        assert made.returncode == 0, made
        port = free_block()
        node = subprocess.Popen(
            [words[0], "serve", "--config", tmp_path / "quell.yaml"], cwd="/",
            env={"QUELL_BASE_PORT": str(port)}, stdin=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL)

        def is_ready():
            assert node.poll() is None
            try:
                return call(f"127.0.0.1:{port + 1}", "GET", "/readyz").status == 200
            except OSError:
                return False
        try:
            eventually(is_ready, "it has joined")
            status = call(f"127.0.0.1:{port + 1}", "GET", "/v1/status",
                          headers={"Authorization": f"Bearer {cluster.admin_key}"}).json()
            assert status["holds"] == holds
        finally:
            node.terminate()
            assert node.wait(timeout=DEADLINE) == 0


@pytest.mark.parametrize("words, said", [
    (["--join", "n1"], "--name"), (["--join", "n1", "--name", "n4"], "--host"),
    (["--cache"], "with --join"), (["--host", "a", "--voters", "n1=a"], "leave out --host"),
    (["--join", "n1", "--voters", "n1=10.0.0.1"], "either")])
def test_half_a_join_is_refused(packages, tmp_path, words, said):
    """Each with what is missing; nothing is written."""
    done = subprocess.run(
        [packages[1] / "bin" / "quell", "init", "--config", "quell.yaml", *words], cwd=tmp_path,
        env={"HOME": str(tmp_path)}, capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert done.returncode == 64 and said in done.stderr, done
    assert not list(tmp_path.iterdir())


def with_simulations(page: str) -> list[tuple[str, list[str]]]:
    """The guide's commands, and between them those of move_to_quell.md."""
    name = "Tests/Conformance/Releases/move_to_quell.md"
    steps, simulated = commands(page), iter(commands(name))
    for part in (ROOT / name).read_text().split("## Before `")[1:]:
        at, = (at for at, step in enumerate(steps) if step[0].startswith(part.split("`")[0]))
        steps[at:at] = [next(simulated) for _ in range(part.count("\n$ "))]
    return steps


def test_move_to_quell(packages, tmp_path):
    """The guide works as printed, from the installed package and its one settings file."""
    if subprocess.run(["unshare", "--mount", "--net", "true"], check=False).returncode:
        pytest.skip("installing the package needs root, with mount and network namespaces")
    page = "Docs/sending/move-to-quell.md"
    settings, = re.findall(r"^```yaml\n(.*?)^```", (ROOT / page).read_text(), re.M | re.S)
    operator = Operator(tmp_path, packages[0])
    try:
        operator.follow(f"cat >settings.yaml <<'END'\n{settings}END", [])
        for command, expected in with_simulations(page):
            operator.follow(command, expected)
            assert operator.type("echo $status") == (
                "1\n" if any(line.startswith("deny") for line in expected) else "0\n"), command
    finally:
        operator.leave()


def test_the_rails_guide_prepares_a_node(packages, tmp_path):
    """Its first steps lead from the installed package to a key that can create a link."""
    if subprocess.run(["unshare", "--mount", "--net", "true"], check=False).returncode:
        pytest.skip("installing the package needs root, with mount and network namespaces")
    *steps, add_key = re.findall("`(sudo .*?)`", (ROOT / "Docs/sending/rails.md").read_text())
    operator = Operator(tmp_path, packages[0])
    try:
        for command in steps:
            operator.follow(command, ["..."])
        operator.type(f"export QUELL_URL=127.0.0.1:8100 QUELL_API_KEY=$({add_key})")
        link = operator.type("quell link ada@example.com --stream marketing")
        assert link.startswith("https://shop.example.com/quell/u/")
    finally:
        operator.leave()
