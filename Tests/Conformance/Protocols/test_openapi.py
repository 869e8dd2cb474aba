"""/v1/openapi.json: both listeners describe themselves, rightly.

openapi-spec-validator says whether the description is OpenAPI 3.1; schemathesis asks the running
node what the description says that it may be asked, and the opposite, and compares the answers.
`QUELL_EXAMPLES=1000` makes its fuzzing longer; QUELL_SEED begins elsewhere.
"""

import json
import os
import re
import subprocess

import pytest

from api import Api
from cluster import DEADLINE, ROOT, Cluster, address, call, eventually, quell

TOOLS = ROOT / ".build" / "tools"
EXAMPLES = os.environ.get("QUELL_EXAMPLES", "10")
SEED = os.environ.get("QUELL_SEED", "1")
# The node decides within milliseconds; a thousand examples of each operation take their time.
SECONDS = DEADLINE + 6 * int(EXAMPLES)
LISTENERS = ["public", "admin"]


@pytest.fixture(scope="module")
def described(tmp_path_factory):
    """A node of this test's own, whose settings strangers may change."""
    with Cluster(tmp_path_factory.mktemp("openapi") / "dev", "--worker-threads", "1") as made:
        # What schemathesis likes to begin with, so that it does not always hear 404.
        for verb in (["stream", "add", "0"], ["topic", "add", "0", "--stream", "0"],
                     ["addresses", "on"]):
            done = quell(*verb, "--cluster", made.file)
            assert done.returncode == 0, done
        yield made


def port(cluster, listener):
    """Host and port of a listener."""
    return cluster.node.http if listener == "public" else cluster.node.admin


def description(cluster, listener):
    """What the listener says of itself, to anybody."""
    answer = call(port(cluster, listener), "GET", "/v1/openapi.json")
    assert answer.status == 200 and answer.media_type == "application/json", answer
    return answer.json()


def resolved_paths(cluster, listener):
    """The paths of a description, with each named schema in place of its reference."""
    text = description(cluster, listener)

    def resolved(part):
        if isinstance(part, list):
            return [resolved(one) for one in part]
        if not isinstance(part, dict):
            return part
        if part.get("$ref", "").startswith("#/components/schemas/"):
            return resolved(text["components"]["schemas"][part["$ref"].rpartition("/")[2]])
        return {name: resolved(one) for name, one in part.items()}
    return resolved(text["paths"])


def tool(folder, *command, env=None):
    """Runs one of the tools that Scripts/setup.sh installed; what it leaves, it leaves there."""
    clean = {
        "PATH": "/usr/bin:/bin", "PYTHONPATH": str(TOOLS), "NO_COLOR": "1", "HOME": str(folder)}
    return subprocess.run(
        ["/usr/bin/python3", "-m", *map(str, command)], env={**clean, **(env or {})}, cwd=folder,
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=SECONDS, check=False)


@pytest.mark.parametrize("listener", LISTENERS)
@pytest.mark.integration
def test_is_openapi(described, listener, tmp_path):
    """An OpenAPI 3.1 description, valid by the specification's own schema."""
    file = tmp_path / "openapi.json"
    text = description(described, listener)
    assert text["openapi"].startswith("3.1.")
    file.write_text(json.dumps(text))
    done = tool(tmp_path, "openapi_spec_validator", file)
    assert done.returncode == 0, done.stdout + done.stderr


def reference():
    """The text of the two pages that describe the routes."""
    return "".join(
        (ROOT / "Docs" / "reference" / name).read_text() for name in ("http.md", "admin-api.md"))


@pytest.mark.parametrize("listener", LISTENERS)
def test_reference_has_every_route(described, listener):
    """The reference names each path that the node serves."""
    page = reference()
    for path in description(described, listener)["paths"]:
        name = re.sub(r"\{(\w+)\}", lambda part: part[1].upper(), path).replace("/PATH", "/...")
        assert name in page, f"neither http.md nor admin-api.md names {name}"


def members(schema):
    """Each member that a schema names, at any depth."""
    if isinstance(schema, list):
        schema = dict(enumerate(schema))
    if isinstance(schema, dict):
        yield from schema.get("properties", {})
        for part in schema.values():
            yield from members(part)


@pytest.mark.parametrize("listener", LISTENERS)
def test_reference_has_every_field(described, listener):
    """The page names each member and each parameter that the description has."""
    page = reference()
    said = set(re.findall(r"[\w-]+", " ".join(re.findall(r"(?s)```.*?```|`[^`]+`", page))))
    missing = set()
    for path, item in resolved_paths(described, listener).items():
        for method, operation in item.items():
            if method != "parameters":
                names = {one["name"] for one in operation.get("parameters", [])}
                missing |= {(path, name) for name in {*names, *members(operation)} - said}
    assert not missing, "neither in http.md nor in admin-api.md"


@pytest.mark.parametrize("listener", LISTENERS)
def test_schemas_have_names_and_operations_tags(described, listener):
    """Generators name their types and modules after them; a digit shows a clash of names."""
    text = description(described, listener)
    schemas = text["components"]["schemas"]
    assert not set(members(text["paths"])), "an object without a name"
    for name, schema in schemas.items():
        assert re.fullmatch(r"([A-Z][a-z]*)+", name), "give it a name with `Shape.named`"
        assert not set(members(list(schema.get("properties", {}).values()))), name
    used = {tuple(operation["tags"]) for item in text["paths"].values()
            for method, operation in item.items() if method != "parameters"}
    assert used == {(tag["name"],) for tag in text["tags"]}
    assert {"Problem", "CheckResult", "SuppressionRecord"} <= schemas.keys()


def test_fields_that_senders_can_misread_are_described(described):
    """A generated client shows these sentences, and its users may read nothing else."""
    check = "decision not_before reason rule_reason topic message attributes staleness_ms "
    wanted = {
        ("/v1/check", "post"): check + "preview",
        ("/v1/prepare", "post"): check + "headers url return_path class also refs",
        ("/v1/suppressions", "post"): "reason stream until occurred_at durability",
        ("/v1/consents", "post"): "observed evidence stopped_by",
        ("/v1/preferences", "put"): "version lift stopped_by"}

    def explained(part):
        if isinstance(part, list):
            part = dict(enumerate(part))
        if isinstance(part, dict):
            yield from (name for name, one in part.get("properties", {}).items()
                        if "description" in one)
            for one in part.values():
                yield from explained(one)
    paths = resolved_paths(described, "public")
    for (path, method), names in wanted.items():
        assert set(names.split()) - set(explained(paths[path][method])) == set(), path


def unsaid(value, schema, place):
    """Members of an answer that its schema does not name; one without members may have any."""
    for one in schema.get("anyOf", []):
        if one.get("type") != "null":
            schema = one
    if isinstance(value, list) and "items" in schema:
        return {name for one in value for name in unsaid(one, schema["items"], place)}
    if not isinstance(value, dict) or "properties" not in schema:
        return set()
    known = schema["properties"]
    return {f"{place} {name}" for name in value.keys() - known.keys()} | {
        name for member in value.keys() & known.keys()
        for name in unsaid(value[member], known[member], f"{place} {member}")}


def test_answers_have_no_other_members(fresh):
    """What nodes answer has no member that the description leaves out."""
    cluster, reader = fresh("--functions", "wasm", nodes=2), address()
    api, scope = Api(cluster.node), {"stream": "marketing", "topic": "news"}
    made = quell("key", "add", "pipeline", "--scopes", "deploy", "--functions", "greet",
                 "--cluster", cluster.file)
    assert made.returncode == 0, made
    api.suppress(reader)
    assert api.consent(reader, api.ids(reader)).status == 200
    eventually(lambda: "consents" in api.marks(reader)[0], "the consent beside its mark")
    asked = {
        "public": [
            ("get", "/v1/check", f"?stream=marketing&address={reader}", None),
            ("get", "/v1/suppressions", f"?address={reader}", None),
            ("post", "/v1/suppressions", "", {"address": reader, "stream": "transactional",
                                              "reason": "pause"}),
            ("post", "/v1/links", "", {**scope, "addresses": [reader]}),
            ("post", "/v1/prepare", "?signed", {**scope, "addresses": [reader, "nobody"]}),
            ("post", "/v1/import", "?stream=marketing&identify=1", [reader, "nobody", ""])],
        "admin": [
            ("get", f"/v1/{name}", "", None) for name in (
                "status", "members", "voters", "upgrade", "repair", "functions", "deployers",
                "tenants", "recovery", "admin-keys", "cluster-keys", "recovery-keys",
                "link-secrets")]
        + [("get", f"/v1/{name}", "?tenant=demo", None) for name in (
            "streams", "topics", "keys", "link-keys", "secrets")]
        + [("post", "/v1/repair", "", {"deep": True})]}
    missing = set()
    for listener, questions in asked.items():
        door = Api(cluster.node, None if listener == "public" else cluster.admin_key)
        paths = resolved_paths(cluster, listener)
        for method, path, query, body in questions:
            answer = call(
                port(cluster, listener), method.upper(), path + query,
                None if body is None else json.dumps(body),
                {"Authorization": f"Bearer {door.key}", "Content-Type": "application/json"})
            assert answer.status == 200, (path, answer)
            content = paths[path][method]["responses"]["200"]["content"]
            missing |= unsaid(answer.json(), content["application/json"]["schema"], path)
    assert not missing, "not in the description"


@pytest.mark.parametrize(
    "phases", ["coverage", pytest.param("coverage,fuzzing", marks=pytest.mark.slow)])
@pytest.mark.parametrize("listener", ["public", pytest.param("admin", marks=pytest.mark.slow)])
@pytest.mark.integration
def test_node_does_what_it_describes(described, listener, phases, tmp_path):
    """No undocumented status, type or body, no 5xx for bad input, no route without its key.

    `coverage` tries the boundaries of each parameter and field, and `fuzzing` random values.
    """
    scopes = "check,suppress,consent,import,export,link,changes,addresses"
    keys = {"public": described.add_key(scopes), "admin": described.admin_key}
    token = Api(described.node).token(address())
    done = tool(
        tmp_path, "schemathesis.cli", "--config-file",
        ROOT / "Tests" / "Conformance" / "Protocols" / "schemathesis.toml", "run",
        f"http://{port(described, listener)}/v1/openapi.json", "--max-examples", EXAMPLES,
        "--seed", SEED, "--phases", phases,
        env={"QUELL_KEY": keys[listener], "QUELL_TOKEN": token})
    print(done.stdout[-1_500:])
    assert done.returncode == 0, done.stdout[-20_000:] + done.stderr
    cases = re.search(r"(\d+) generated", done.stdout)
    assert cases and int(cases[1]) > 100, done.stdout[-2_000:]
