"""Creates many tenants through the admin API, for tests and benchmarks."""

import base64
import contextlib
import json
import os
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from cluster import DEADLINE, Dialed, Node, exchange, split

CONNECTIONS = 4


def logo() -> str:
    """A data URL with the start and the end of a PNG image, and 5,000 random bytes between."""
    image = b"\x89PNG\r\n\x1a\n\0" + os.urandom(5_000) + b"\0\0\0\0IEND\xaeB`\x82"
    return "data:image/png;base64," + base64.b64encode(image).decode()


class Admin:
    """One kept connection to a node's admin listener."""

    def __init__(self, node: Node) -> None:
        self.connection = Dialed(*split(node.admin), timeout=DEADLINE)
        self.headers = {"Authorization": f"Bearer {node.cluster.admin_key}",
                        "Content-Type": "application/json"}

    def post(self, path: str, **body: object) -> Any:
        """The JSON response, which must be a success."""
        answer = exchange(self.connection, "POST", path, json.dumps(body), self.headers)
        assert answer.status == 200, answer
        return answer.json()

    def add_key(self, tenant: str, name: str) -> str:
        """The text of a new API key that may check and suppress."""
        made = self.post("/v1/keys", tenant=tenant, name=name, scopes=["check", "suppress"])
        return str(made["key"])

    def sign_up(self, name: str) -> str:
        """Adds a tenant with streams and a logo of 5 KB, and returns its API key."""
        key = self.post("/v1/tenants", name=name, starter=True)["key"]
        self.post("/v1/pages", tenant=name, pages={"logo": logo()})
        return str(key)

    def close(self) -> None:
        """Closes the connection."""
        self.connection.close()


def add_tenants(node: Node, count: int) -> dict[str, str]:
    """Adds tenants with one API key each, and returns the keys by tenant name."""
    def add(first: int) -> dict[str, str]:
        keys = {}
        with contextlib.closing(Admin(node)) as admin:
            for name in (f"t{number}" for number in range(first, count, CONNECTIONS)):
                admin.post("/v1/tenants", name=name)
                keys[name] = admin.add_key(name, "sender")
        return keys

    with ThreadPoolExecutor(CONNECTIONS) as pool:
        return {name: key for keys in pool.map(add, range(CONNECTIONS))
                for name, key in keys.items()}
