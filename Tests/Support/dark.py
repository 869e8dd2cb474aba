"""Nodes that answer and are not ready: how tests of the worst day look at them."""

from api import Api
from cluster import call, eventually


def admin(node, key):
    """The variables with which a command reaches one node."""
    return {"QUELL_ADMIN_URL": f"http://{node.admin}", "QUELL_ADMIN_KEY": key}


def alive(node, env=None):
    """Starts a node that is not ready yet, and waits until it answers checks."""
    node.run(env=env, wait=False)

    def answers():
        try:
            return call(node.admin, "GET", "/livez", timeout=2).status == 200 and Api(
                node).send("GET", "/v1/suppressions?address=a%40example.org").status == 200
        except OSError:
            return False
    eventually(answers, f"{node.name} answers:\n{node.log_end()}")


def why_unready(node):
    """What /readyz says; nothing while nobody answers."""
    try:
        return call(node.admin, "GET", "/readyz", timeout=2).text
    except OSError:
        return ""


def decisions(node, readers):
    """What a node says of people."""
    return {result["decision"] for result in Api(node).check_many(readers)}


def snapshot(node) -> dict:
    """The files of a stopped node, as a snapshot of its disk keeps them."""
    return {path: path.read_bytes() for path in node.data.rglob("*") if path.is_file()}


def put_back(node, files: dict) -> None:
    """The same files with their old bytes: nothing in the directory tells that they are old."""
    for path in snapshot(node).keys() - files.keys():
        path.unlink()
    for path, content in files.items():
        path.write_bytes(content)
