"""A real Prometheus that evaluates the shipped alert rules for some nodes."""

import contextlib
import json
import subprocess
from urllib.parse import urlencode

from cluster import ROOT, background, call
from ports import free_block

RULES = [str(ROOT / "Deploy" / "monitoring" / name) for name in ("alerts.yml", "objectives.yml")]


@contextlib.contextmanager
def prometheus(nodes, folder):
    """Yields a function that returns the labels of a query's results; none until it listens."""
    port = f"127.0.0.1:{free_block()}"
    (folder / "prometheus.yml").write_text(json.dumps({
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": RULES,
        "scrape_configs": [
            {"job_name": "quell", "static_configs": [{"targets": [n.admin for n in nodes]}]}]}))

    def query(expression):
        try:
            answer = call(port, "POST", "/api/v1/query", urlencode({"query": expression}),
                          {"Content-Type": "application/x-www-form-urlencoded"})
        except OSError:
            return []
        assert answer.status in (200, 503), answer
        return [row["metric"] for row in answer.json()["data"]["result"]] if (
            answer.status == 200) else []

    with background(
            ["prometheus", f"--config.file={folder}/prometheus.yml",
             f"--storage.tsdb.path={folder}/series", f"--web.listen-address={port}"],
            stderr=subprocess.DEVNULL):
        yield query
