"""Creates many tenants through the admin API, for tests and benchmarks."""

import contextlib
import json
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from cluster import DEADLINE, Dialed, Node, exchange, split

CONNECTIONS = 4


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
