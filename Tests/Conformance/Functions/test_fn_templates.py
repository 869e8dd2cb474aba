"""Every example and template passes the plain `fn deploy`, first and after a harmless edit."""

import pytest
import yaml

from cluster import DEADLINE, ROOT, Cluster
from fn import activation, fn, manual_example
from scripts import needs_engine, run

pytestmark = needs_engine
SCRIPTS = [("--like", path.name) for path in sorted((ROOT / "Functions/examples").iterdir())] + [
    ("--language", "ts"), ("--language", "js")]
SWIFT = [("--language", "swift")] + [
    ("--like", path.parent.name) for path in sorted(ROOT.glob("Functions/*/function.yaml"))]
MANUAL = sorted(path.parent.name for path in ROOT.glob("Docs/functions/examples/*/Sources"))


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("sources") / "dev", "--worker-threads", "1") as cluster:
        for prefix in ("/optout", "/unsubscribe"):
            run("prefix", "add", prefix, "--cluster", cluster.file)
        yield cluster


def deploys_twice(cluster, folder, command):
    """Sets what the manifest requires, and edits its version in between."""
    file = folder / "function.yaml"
    manifest = yaml.safe_load(file.read_text())
    for secret in manifest.get("secrets", []):
        run("secret", "set", secret, "--env", "VALUE", "--cluster", cluster.file,
            env={"VALUE": "an invented secret"})
    flags = [f"--var={name}={manifest['variables'][name]}"
             for name in manifest.get("required_variables", [])]
    digests = set()
    for version in (manifest["version"], "9.9.9"):
        file.write_text(file.read_text().replace(
            f"\nversion: {manifest['version']}", f"\nversion: {version}"))
        command("deploy", folder, *flags)
        digests.add(activation(cluster, manifest["name"])["digest"])
    assert len(digests) == 2
    run("rm", manifest["name"], "--cluster", cluster.file)


@pytest.mark.slow
@pytest.mark.parametrize("model", SCRIPTS, ids=lambda model: model[1])
def test_a_script(one, tmp_path, model):
    run("new", model[1], *model, cwd=tmp_path)
    deploys_twice(one, tmp_path / model[1], lambda *words: run(*words, "--cluster", one.file))


@pytest.mark.slow
@pytest.mark.parametrize("model", SWIFT, ids=lambda model: model[1])
def test_a_swift_template(one, tmp_path, model):
    run("new", model[1], *model, cwd=tmp_path)
    deploys_twice(one, tmp_path / model[1], lambda *words: fn(one, *words, timeout=3 * DEADLINE))


@pytest.mark.slow
@pytest.mark.parametrize("name", MANUAL)
def test_a_swift_example_of_the_manual(one, tmp_path, name):
    deploys_twice(one, manual_example(name, tmp_path), lambda *words: fn(one, *words))
