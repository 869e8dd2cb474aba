"""Deploy/monitoring: rules that hold, and no metric without its alert or its reason.

promtool checks and unit-tests the rules; Docs/reference/metrics.md is written from the rules, the
metric table and what a live node exports, so that no metric is forgotten or misspelt unseen.
"""

import json
import re
import shutil
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
import yaml

import generated
from cluster import BINARY, DEADLINE, ROOT, address, call, free_block, quell
from journey import steps

FOLDER = ROOT / "Deploy" / "monitoring"
PAGE = ROOT / "Docs" / "reference" / "metrics.md"
SOURCE = ROOT / "Runtime" / "NodeShared" / "Metrics" / "MetricsNames.swift"
PARTS = re.compile(r"_(bucket|sum|count)$")


def promtool(*arguments):
    """Runs promtool in the folder; it must succeed."""
    assert shutil.which("promtool"), "promtool is missing; run `make test-integration`"
    done = subprocess.run(
        ["promtool", *arguments], cwd=FOLDER, capture_output=True, text=True, timeout=DEADLINE,
        check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


@pytest.fixture(scope="module")
def alerts():
    """Every alert by name; those of objectives.yml and probe.yml read what others make."""
    rules = [
        rule for name in ("alerts.yml", "anomalies.yml")
        for group in yaml.safe_load((FOLDER / name).read_text())["groups"]
        for rule in group["rules"]]
    found = {rule["alert"]: rule for rule in rules if "alert" in rule}
    recorded = [rule for rule in rules if "record" in rule]
    assert len(found) + len(recorded) == len(rules) >= 20, "an alert's name stands once"
    for rule in found.values():
        for made in recorded:
            rule["expr"] = rule["expr"].replace(made["record"], made["expr"])
    return found


@pytest.fixture(scope="module")
def exported(cluster, node):
    """The names that a live node exports, by their TYPE lines, and the same by its samples."""
    text = call(node.admin, "GET", "/metrics").text
    types = dict(re.findall(r"^# TYPE (\S+) (\S+)$", text, re.M))
    for line in text.splitlines():
        if line and not line.startswith("#"):
            name = re.match(r"[a-z0-9_]+", line)[0]
            assert name in types or types.get(PARTS.sub("", name)) == "histogram", line
    return set(types)


@pytest.mark.integration
def test_rules_are_valid():
    """Prometheus accepts every rule."""
    assert "SUCCESS" in promtool(
        "check", "rules", "alerts.yml", "anomalies.yml", "objectives.yml", "probe.yml",
        "forwarders.yml")


@pytest.mark.slow
@pytest.mark.integration
def test_rules_fire_when_they_must():
    """What must fire does, and what must not does not."""
    tests = sorted(path.name for path in FOLDER.glob("*_test.yml"))
    assert len(tests) == 3 and "SUCCESS" in promtool("test", "rules", *tests)


@pytest.mark.parametrize("name", ["anomalies.yml", "dashboard.json", "objectives.yml"])
def test_what_is_drawn_and_promised_exists(exported, name):
    """No panel and no objective reads a metric that no node exports."""
    text = (FOLDER / name).read_text()
    if name.endswith(".json"):
        panels = [panel for panel in json.loads(text)["panels"] if panel["type"] != "row"]
        text = "\n".join(target["expr"] for panel in panels for target in panel["targets"])
    read = set(re.findall(r"\bquell_\w+", text))
    unknown = {metric for metric in read - exported if PARTS.sub("", metric) not in exported}
    assert read and not unknown


@pytest.mark.parametrize("severity, receivers", [("page", "chat,pager"), ("ticket", "mail")])
@pytest.mark.integration
def test_each_severity_reaches_somebody(severity, receivers):
    """Alertmanager takes the shipped file, and sends each kind of alert where the table says."""
    file = str(FOLDER / "alertmanager.yml")
    for words, said in (
            (["check-config", file], "SUCCESS"),
            (["config", "routes", "test", f"--config.file={file}", f"severity={severity}"],
             receivers)):
        done = subprocess.run(
            ["amtool", *words], capture_output=True, text=True, timeout=DEADLINE, check=False)
        assert done.returncode == 0 and said in done.stdout, done


def test_the_probe_tells_what_somebody_outside_meets(cluster, node, tmp_path):
    """A click is answered and known; a node that is not there is found, but is no outage."""
    key = cluster.add_key("check", "link", "consent")  # The scopes that the script asks for.
    env = {"PATH": f"{BINARY.parent}:/usr/bin:/bin", "QUELL_API_KEY": key,
           "QUELL_PROBE_ADDRESS": address(), "QUELL_PROBE_TOPIC": "news"}

    def probe(*nodes):
        done = subprocess.run(
            [FOLDER / "probe.sh", tmp_path, *nodes], env=env, capture_output=True, text=True,
            timeout=DEADLINE, check=False)
        page = (tmp_path / "quell_probe.prom").read_text()
        state = re.search(r"^quell_probe_good_state (\d)$", page, re.M)[1]
        return done.returncode, state, "disturbed" in (tmp_path / "status.html").read_text()

    env["QUELL_PROBE_TURNS"] = "100"
    assert probe(node.http) == probe(node.http) == (0, "1", False)
    env["QUELL_PROBE_TURNS"] = "1"
    absent = f"127.0.0.1:{free_block()}"
    assert probe(node.http, absent) == (1, "0", False)
    assert probe(absent) == (1, "0", True)


@pytest.mark.slow
def test_the_probe_ignores_one_dead_voter(fresh, tmp_path):
    """The manual's command works with TLS. A node that still allows the mail is an outage."""
    three = fresh("--tls", nodes=3)
    (command, _), ca = steps("operating/monitoring.md")[-1], three.dir / "tls" / "ca.pem"
    assert quell("stream", "add", "probe", "--cluster", three.file).returncode == 0
    (tmp_path / "probe.key").write_text(three.api_key)
    command = command.replace("/usr/share/doc/quell", '"$DOCS"').replace("/var/lib/prometheus/", "")
    for node in three.nodes:
        command = command.replace(f"{node.name}.example.com:8100", node.http)

    def probe(turns, more=""):
        done = subprocess.run(
            ["bash", "-c", f"{command} {more}"], cwd=tmp_path, timeout=DEADLINE, check=False, env={
                "PATH": f"{BINARY.parent}:/usr/bin:/bin", "QUELL_CA_FILE": ca, "DOCS": ROOT,
                "CURL_CA_BUNDLE": ca, "QUELL_PROBE_TURNS": str(turns)})
        text = "".join(file.read_text() for file in (tmp_path / "node-exporter").iterdir())
        states = dict(re.findall(r"(?m)^quell_probe_(\w+)_state (\d)$", text))
        return done.returncode, states["good"], states["working"], "disturbed" in text

    assert probe(10 * DEADLINE) == (0, "1", "1", False)
    three.nodes[2].kill()
    # A survivor may lag behind the consent or the click. The probe waits at least 5 s for each.
    assert probe(50) == (1, "0", "1", False)
    with HTTPServer(("127.0.0.1", 0), AllowsAll) as stale:
        threading.Thread(target=stale.serve_forever, daemon=True).start()
        assert probe(1, f"127.0.0.1:{stale.server_port}") == (1, "0", "0", True)
        stale.shutdown()


class AllowsAll(BaseHTTPRequestHandler):
    """A node that no opt-out reaches."""

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        result = {"address": "probe@quell.invalid", "decision": "allow", "reason": None}
        body = json.dumps({"results": [result], "staleness_ms": 0, "node": "n4"}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET


@pytest.mark.integration
def test_node_page_is_prometheus_text(node):
    """promtool reads a live page; words of taste (names of units) it may say."""
    page = call(node.admin, "GET", "/metrics").body
    done = subprocess.run(
        ["promtool", "check", "metrics"], input=page, capture_output=True, timeout=DEADLINE,
        check=False)
    assert done.returncode in (0, 3) and b"parsing" not in done.stderr, done.stderr


@pytest.fixture(scope="module")
def helps(node):
    """The name and text of each HELP line of a live node."""
    return re.findall(r"^# HELP (\S+) (.*)$", call(node.admin, "GET", "/metrics").text, re.M)


def metrics_of(rule, exported):
    return {metric if metric in exported else PARTS.sub("", metric)
            for metric in re.findall(r"quell_\w+", rule["expr"])}


def test_every_metric_has_a_help_line(helps, exported):
    assert sorted(name for name, _ in helps) == sorted(exported)
    for name, text in helps:
        assert re.fullmatch(r"[A-Z][^\\]{10,}\.", text), f"{name}: no usable help text"


def other_alerts(alerts, exported):
    """The rows of the alerts that read no node's metric directly."""
    for path in sorted(FOLDER.glob("*.yml")):
        groups = yaml.safe_load(path.read_text()).get("groups", [])
        names = [rule["alert"] for group in groups for rule in group["rules"] if "alert" in rule]
        names = [name for name in names
                 if name not in alerts or not metrics_of(alerts[name], exported)]
        if names:
            yield [f"[{path.name}](../../Deploy/monitoring/{path.name})",
                   ", ".join(f"`{name}`" for name in names)]


def test_every_metric_has_an_alert_or_a_reason(exported, helps, alerts):
    """An alert reads the metric, or the metric table says why none does. The page shows which."""
    text, listed = "", set()
    for title, cases in re.findall(r"(?s)// MARK: ([^\n]+)\n\n(.*?\n)\n", SOURCE.read_text()):
        rows = []
        for comment, name in re.findall(r'((?: *// .*\n)*) *case \w+ = "(\w+)"', cases):
            reason = comment.replace("//", "").strip()
            readers = [f"`{alert}`" for alert, rule in alerts.items()
                       if name in metrics_of(rule, exported)]
            assert bool(readers) != reason.startswith("No alert: "), (name, readers, reason)
            rows.append([f"`{name}`", dict(helps)[name], ", ".join(readers) or reason])
            listed.add(name)
        text += f"## {title}\n\n{generated.table(['Metric', 'Description', 'Alerts'], rows)}\n"
    assert listed == exported
    text += "## Other alerts\n\n"
    text += generated.table(["Rule file", "Alerts"], list(other_alerts(alerts, exported)))
    generated.check(PAGE, "metrics", text)


def test_every_alert_reads_what_exists(exported, alerts):
    for name, rule in alerts.items():
        read = metrics_of(rule, exported)
        assert read <= exported and (read or "up{" in rule["expr"]), f"{name} reads {read}"


def test_every_alert_tells_what_to_do(alerts):
    """A severity somebody can act on, a summary, a description with the first command."""
    for name, rule in alerts.items():
        assert re.fullmatch(r"Quell[A-Z]\w+", name)
        assert rule["labels"]["severity"] in ("page", "ticket"), name
        notes = rule["annotations"]
        assert notes["summary"] and len(notes["summary"]) < 120, name
        assert re.search(r"First: `[^`]+`", notes["description"]), f"{name}: no first command"
