"""Tenants with rules of their own, for tests and benchmarks."""

import contextlib
import uuid
from pathlib import Path

from api import Api
from cluster import Cluster, address, eventually
from fn import admin, artifact, edit, seed, unpacked
from scripts import deploy, project
from tenancy import Admin

COUNTRY_RULE = """export default {
  check({ attributes: { country, age } }) {
    if (country === "DE") return { deny: "no_consent" };
    return Number(age) < 16 ? { deny: "too_young" } : "allow";
  },
};"""


def deploy_country_rule(cluster: Cluster, parent: Path, *flags: str) -> str:
    """Deploys a rule that requires `country`, and denies DE and an `age` below 16; its name."""
    terms = "requires: [country]\nreasons: [no_consent, too_young]\nlimits: {deadline_ms: 50}"
    folder = project(parent, "check", COUNTRY_RULE, terms)
    (folder / "fixtures" / "smoke.http").write_text(
        "GET /v1/check?stream=marketing&attributes.country=FR\n")
    edit(folder, "function.yaml", "name: check", "name: law")
    return deploy(cluster, folder, *flags)["name"]


def new_tenant(cluster: Cluster) -> tuple[str, str]:
    """The name and a sender's key of a tenant with marketing/news that every node serves."""
    name = f"t-{uuid.uuid4().hex[:8]}"
    with contextlib.closing(Admin(cluster.node)) as port:
        port.post("/v1/tenants", name=name)
        port.post("/v1/streams", tenant=name, name="marketing")
        port.post("/v1/topics", tenant=name, stream="marketing", name="news")
        scopes = ["check", "suppress", "link", "changes"]
        key = port.post("/v1/keys", tenant=name, name="sender", scopes=scopes)["key"]
    path = f"/v1/check?stream=marketing&topic=news&address={address()}"
    for node in cluster.nodes + cluster.caches:
        eventually(lambda node=node: Api(node, key).send("GET", path).status == 200, "the tenant")
    return name, key


def activate_for(cluster: Cluster, built: Path, tenant: str) -> str:
    """Makes an unsigned .qfn file a tenant's function, faster than `fn deploy`; its digest."""
    manifest, module, smoke = unpacked(built.read_bytes()[:-1])
    owned = manifest.replace(b"name: ", f"name: {tenant}/".encode(), 1)
    signed, digest = artifact(owned, module, smoke, seed(cluster), built.parent)
    published = admin(cluster, cluster.node, "POST", body=signed, kind="application/octet-stream")
    assert published.status == 200, published
    body = {"name": published.json()["name"], "digest": digest}
    eventually(
        lambda: admin(cluster, cluster.node, "POST", "/v1/functions/activate", body).status == 200,
        "the activation", every=0.05)
    return digest
