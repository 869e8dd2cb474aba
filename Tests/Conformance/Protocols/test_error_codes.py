"""The errors that a caller acts on have a `code`, and the OpenAPI description lists the codes."""

import json
import re
from typing import Any, Dict, Optional

import pytest

from api import problem
from cluster import ROOT, Cluster, call

LINKS: Dict[str, Any] = {"stream": "marketing", "topic": "news", "addresses": ["a@b.example", "c"]}


@pytest.mark.parametrize(("listener", "request_line", "body", "status", "code"), [
    ("http", "GET /v1/suppressions?address=nobody", None, 400, "invalid_address"),
    ("http", "POST /v1/links", LINKS, 400, "invalid_address"),
    ("http", "GET /v1/nothing", None, 404, "unknown_path"),
    ("admin", "GET /v1/nothing", None, 404, "unknown_path"),
    ("admin", "GET /v1/streams?tenant=none", None, 404, "unknown_tenant"),
    ("http", "GET /v1/check?stream=none&address=a@b.example", None, 404, "unknown_stream"),
    ("http", "POST /v1/links", {**LINKS, "topic": "none"}, 404, "unknown_topic"),
    ("admin", "DELETE /v1/keys?tenant=demo&name=none", None, 404, "unknown_key"),
    ("admin", "DELETE /v1/secrets?tenant=demo&name=NONE", None, 404, "unknown_secret"),
    ("admin", "POST /v1/voters", {"action": "replace", "name": "n9"}, 409, "unknown_voter"),
    ("admin", "POST /v1/voters", {"action": "add", "names": ["n8", "n9"]}, 409,
     "node_not_connected"),
    ("http", "GET /v1/suppressions", None, 400, None),
])
def test_code(cluster: Cluster, listener: str, request_line: str, body: object, status: int,
              code: Optional[str]) -> None:
    """The code is the only new member, and other errors have none."""
    method, path = request_line.split()
    key = cluster.admin_key if listener == "admin" else cluster.api_key
    found = problem(call(
        getattr(cluster.node, listener), method, path, json.dumps(body) if body else None,
        {"Authorization": f"Bearer {key}", "Content-Type": "application/json"}), status)
    assert found.pop("code", None) == code, found
    assert found.keys() == {"type", "title", "status", "detail"}


def test_description_lists_the_codes(cluster: Cluster) -> None:
    """They are examples, because an `enum` would make generated clients refuse later codes."""
    page = (ROOT / "Docs" / "reference" / "http.md").read_text()
    section = page.split("### Error codes\n")[1].split("\n#")[0]
    schemas = call(cluster.node.http, "GET", "/v1/openapi.json").json()["components"]["schemas"]
    code = schemas["Problem"]["properties"]["code"]
    assert sorted(code["examples"]) == sorted(re.findall(r"(?m)^\| `(\w+)`", section))
    assert "enum" not in code and "code" not in schemas["Problem"]["required"]
