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

import generated
from api import Api
from api_pages import ApiPage, operations
from cluster import DEADLINE, ROOT, Cluster, address, call, eventually, quell

TOOLS = ROOT / ".build" / "tools"
EXAMPLES = os.environ.get("QUELL_EXAMPLES", "10")
SEED = os.environ.get("QUELL_SEED", "1")
# The node decides within milliseconds; a thousand examples of each operation take their time.
SECONDS = DEADLINE + 6 * int(EXAMPLES)
LISTENERS = ["public", "admin"]
# GET routes that need a running backup, a deployed function or a key of another kind.
UNASKED = {"/v1/backup/pieces", "/v1/changes/function", "/v1/changes/all", "/v1/functions/logs"}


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


def test_api_pages_are_up_to_date(described):
    """The manual's two API pages list the routes and fields that the listeners describe."""
    public = ApiPage(description(described, "public"))
    generated.check(ROOT / "Docs" / "reference" / "http.md", "routes", public.text())
    admin = ApiPage(description(described, "admin"), public)
    generated.check(ROOT / "Docs" / "reference" / "admin-api.md", "routes", admin.text())


def members(schema):
    """Each member that a schema names, at any depth."""
    if isinstance(schema, list):
        schema = dict(enumerate(schema))
    if isinstance(schema, dict):
        yield from schema.get("properties", {})
        for part in schema.values():
            yield from members(part)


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


@pytest.mark.parametrize("listener", LISTENERS)
def test_every_field_has_a_description(described, listener):
    """A generated client shows these sentences, and its users may read nothing else."""
    text = description(described, listener)
    fields = {f"{name}.{field}": one for name, schema in text["components"]["schemas"].items()
              for field, one in schema.get("properties", {}).items()}
    for _, path, operation in operations(text):
        for one in text["paths"][path].get("parameters", []) + operation.get("parameters", []):
            fields[f"{operation['operationId']}?{one['name']}"] = one
    missing = [name for name, one in fields.items() if not one.get("description", "").endswith(".")]
    assert fields and not missing, "add them to Runtime/NodeAPI/Description/Meanings"


def test_every_meaning_is_used(described):
    """A meaning whose field or schema was renamed or removed would stay unnoticed."""
    texts = json.dumps([description(described, listener) for listener in LISTENERS])
    meanings = [
        " ".join(meaning.split())
        for file in (ROOT / "Runtime" / "NodeAPI" / "Description" / "Meanings").glob("?*Meanings.*")
        for meaning in re.findall(r"(?m)^ {10}\S[^:]*: (.*(?:\n {12}.*)*)", file.read_text())]
    assert meanings and not [one for one in meanings if json.dumps(one) not in texts]


def test_checks_read_no_other_fields(described):
    """Checks ignore unknown names. Other routes refuse or report what their description lacks."""
    source = (ROOT / "Runtime" / "WorkerCore" / "Checks" / "CheckQuestion.swift").read_text()
    read = set(re.findall(r'(?:isNamed|name\.equals)\("(\w+)"\)', source))
    schemas = description(described, "public")["components"]["schemas"]
    assert read - {"tag_links"} == set(schemas["CheckRequest"]["properties"])
    # Prepare refuses `preview`, and reads `refs` itself.
    assert read - {"preview"} == set(schemas["PrepareRequest"]["properties"]) - {"refs"}


def test_routes_write_no_other_fields(described):
    """This also finds the fields that only a rare state produces, but knows only their names."""
    known = set(members([description(described, listener) for listener in LISTENERS]))
    writes = re.compile(
        r'\b(?:field|key|moment|sortedNames|strings|texts|objects)\(\s*"([a-z]\w*)"')
    written = {
        (name, file.name) for module in ("AdminAPI", "ChangeFeed", "Imports", "NodeAPI", "Records",
                                         "Serving", "WorkerCore")
        for file in (ROOT / "Runtime" / module).rglob("*.swift")
        # These write into a signed statement or a stored value, which a response has as a whole.
        if file.name not in ("Receipt.swift", "ReportRoute.swift", "ImportUndoJob.swift")
        for name in writes.findall(file.read_text())}
    assert len(written) > 300 and not {one for one in written if one[0] not in known}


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
    assert quell("addresses", "on", "--cluster", cluster.file).returncode == 0
    reading = cluster.add_key("check,suppress,consent,import,export,link,changes,addresses")
    api.suppress(reader)
    assert api.consent(reader, api.ids(reader)).status == 200
    eventually(lambda: "consents" in api.marks(reader)[0], "the consent beside its mark")
    asked = {
        "public": [
            ("post", "/v1/suppressions", "", {"address": reader, "stream": "transactional",
                                              "reason": "pause"}),
            ("post", "/v1/links", "", {**scope, "addresses": [reader]}),
            ("post", "/v1/prepare", "?signed", {**scope, "addresses": [reader, "nobody"]}),
            ("post", "/v1/import", "?stream=marketing&identify=1", [reader, "nobody", ""])],
        "admin": [("post", "/v1/repair", "", {"deep": True})]}
    values = {"tenant": "demo", "stream": "marketing", "address": reader, "name": "webhook"}
    for listener, questions in asked.items():
        for method, path, operation in operations(description(cluster, listener)):
            names = [one["name"] for one in operation.get("parameters", [])
                     if one.get("required") or one["name"] == "address"]
            is_asked = path not in UNASKED and (listener, path) != ("admin", "/v1/recipients")
            if method == "GET" and path.startswith("/v1/") and is_asked:
                query = "?" + "&".join(f"{name}={values[name]}" for name in names)
                questions.append(("get", path, query, None))
    missing = set()
    for listener, questions in asked.items():
        key = reading if listener == "public" else cluster.admin_key
        paths = resolved_paths(cluster, listener)
        for method, path, query, body in questions:
            answer = call(
                port(cluster, listener), method.upper(), path + query,
                None if body is None else json.dumps(body),
                {"Authorization": f"Bearer {key}", "Content-Type": "application/json"})
            assert answer.status == 200, (path, answer)
            content = paths[path][method]["responses"]["200"]["content"]
            schema = content[answer.media_type]["schema"]
            for line in answer.text.splitlines():
                missing |= unsaid(json.loads(line), schema.get("x-line", schema), path)
    assert not missing, "not in the description"


@pytest.mark.slow
@pytest.mark.parametrize("phases", ["coverage", "coverage,fuzzing"])
@pytest.mark.parametrize("listener", ["public", "admin"])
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
