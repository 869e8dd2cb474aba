"""The Helm chart: lint, the schemas of Kubernetes, and its pods as local processes (pods.py)."""

import base64
import os
import re
import shutil
import signal
import ssl
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from cluster import DEADLINE, ROOT, eventually, quell
from pods import CHART, Manifest, Pods, helm, only, render

pytestmark = pytest.mark.integration

URL = {"publicUrl": "https://unsubscribe.example.com"}
USUAL = {**URL, "backup": {"destination": "offsite:bucket/quell"},
         "settings": {"tenants": {"acme": {"streams": {"marketing": {"topics": ["news"]}}}}}}
OTHER = {
    **URL, "restore": True, "tls": {"enabled": False}, "serviceAccountName": "quell",
    "image": {"pullSecrets": ["registry"], "digest": "sha256:" + "ab" * 32},
    "podAnnotations": {"a": "b"}, "podLabels": {"team": "mail"}, "priorityClassName": "mail",
    "extraEnv": [{"name": "TZ", "value": "UTC"}], "extraVolumes": [{"name": "x", "emptyDir": {}}],
    "extraVolumeMounts": [{"name": "x", "mountPath": "/x"}],
    "service": {"optOutsType": "LoadBalancer", "optOutsAnnotations": {"a": "b"}},
    "voters": {"count": 5, "storage": {"className": "fast"}, "nodeSelector": {"a": "b"},
               "tolerations": [{"operator": "Exists"}]},
    "metrics": {"podMonitor": True, "podMonitorLabels": {"release": "prometheus"}},
    "networkPolicy": {"resp": []}}
FORWARDERS = {"forwarders": {"crm": {
    "to": "https://quell-0.quell-nodes:8100/hook", "secret": "quell-crm", "args": ["--from-now"],
    "env": [{"name": "TZ", "value": "UTC"}]}}}
VOTERS = ("quell-0", "quell-1", "quell-2")


def test_lint_and_schemas(tmp_path: Path) -> None:
    """No unknown field and no wrong type, with the usual values and with most others."""
    done = helm("lint", "--strict", values=USUAL)
    assert done.returncode == 0, done
    other = render(OTHER | FORWARDERS)
    # A PodMonitor is not part of Kubernetes, so there is no schema for it here.
    other.remove(only(other, "PodMonitor"))
    (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(render(USUAL) + other))
    done = subprocess.run(
        [sys.executable, "-m", "kubernetes_validate", "--strict", tmp_path / "all.yaml"],
        env={**os.environ, "PYTHONPATH": str(ROOT / ".build" / "tools")}, capture_output=True,
        text=True, timeout=DEADLINE, check=False)
    assert done.returncode == 0 and "WARN" not in done.stdout, done.stdout + done.stderr
    rules = only(other, "NetworkPolicy")["spec"]["ingress"]
    assert all(rule["from"] for rule in rules), "a rule without peers admits everybody"
    assert {port["port"] for rule in rules for port in rule["ports"]} == {8100, 8101, 8103, 8107}
    version = yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"]
    assert version in quell("--version").stdout


def test_only_voters_listen_for_sites() -> None:
    assert "site_listen" not in yaml.safe_dump_all(render(USUAL))
    peers = [{"ipBlock": {"cidr": "192.0.2.0/24"}}]
    parts = render(USUAL | {"sites": {"enabled": True}, "networkPolicy": {"sites": peers}})
    assert yaml.safe_dump_all(parts).lower().count("site_listen") == 1
    selected = [part["spec"]["selector"].get("statefulset.kubernetes.io/pod-name")
                for part in parts if part["metadata"]["name"].startswith("quell-sites-")]
    assert selected == list(VOTERS)
    rules = only(parts, "NetworkPolicy")["spec"]["ingress"]
    assert [rule["from"] for rule in rules if rule["ports"][0]["port"] == 8109] == [peers]


@pytest.mark.parametrize("flags, values, bootstraps", [
    ((), {}, True), (("--is-upgrade",), {}, False), (("--is-upgrade",), {"bootstrap": True}, False),
    (("--is-upgrade",), {"bootstrapInUpgrade": True}, True),
    ((), {"bootstrap": False}, False), ((), {"restore": True}, False)])
def test_only_an_installation_bootstraps(
        flags: tuple[str, ...], values: Manifest, bootstraps: bool) -> None:
    done = helm("template", "quell", *flags, "--show-only", "templates/voters.yaml",
                values=USUAL | values)
    assert done.returncode == 0, done
    assert ("QUELL_BOOTSTRAP" in done.stdout) == ("admin.key" in done.stdout) == bootstraps


def test_the_job_passes_unrelated_only_on_request() -> None:
    for values, flag in (({}, ""), ({"settingsUnrelated": True}, " --unrelated")):
        container, = only(render(USUAL | values), "Job")["spec"]["template"]["spec"]["containers"]
        assert f"/settings.yaml{flag}\n" in container["command"][-1]


def test_platform_values_reach_the_pods() -> None:
    """The operator's labels, variables and volumes, and the alerts as they are shipped."""
    parts = render({**OTHER, **USUAL, "restore": False, "metrics": {"alerts": True}})
    for kind in ("StatefulSet", "Deployment", "Job"):
        pod = only(parts, kind)["spec"]["template"]
        container = pod["spec"]["containers"][0]
        assert pod["metadata"]["labels"]["team"] == pod["spec"]["priorityClassName"] == "mail"
        assert container["image"] == "quell@" + OTHER["image"]["digest"]
        if kind != "Job":
            assert container["env"][-1] == OTHER["extraEnv"][0]
            assert OTHER["extraVolumeMounts"][0] in container["volumeMounts"]
            assert OTHER["extraVolumes"][0] in pod["spec"]["volumes"]
    assert only(parts, "PrometheusRule")["spec"]["groups"] == [
        group for name in ("alerts", "anomalies", "objectives")
        for group in yaml.safe_load((ROOT / f"Deploy/monitoring/{name}.yml").read_text())["groups"]]


@pytest.mark.parametrize("voters, wait, delay", [
    ({}, 600, 35), ({"stopWaitSeconds": 0, "readyDelaySeconds": 0}, 0, 0), ({"count": 1}, 125, 0),
    ({"count": 5, "stopWaitSeconds": 2_000_000, "readyDelaySeconds": 9}, 2_000_000, 9)])
def test_stop_wait_and_ready_delay(voters: Manifest, wait: int, delay: int) -> None:
    """Cache nodes and a sole voter wait only for calls. The limit fits into the grace period."""
    parts = render(USUAL | {"voters": voters})
    for kind, expected in (("StatefulSet", (wait, delay)), ("Deployment", (min(wait, 125), 0))):
        pod = only(parts, kind)["spec"]["template"]["spec"]
        container = pod["containers"][0]
        limit = re.search(r">= (\d+)", container["lifecycle"]["preStop"]["exec"]["command"][-1])
        delayed = re.search(r">= (\d+)", str(container["readinessProbe"]))
        assert tuple(int(found[1]) if found else 0 for found in (limit, delayed)) == expected
        assert pod["terminationGracePeriodSeconds"] == 145 + expected[0]
        for probe in ("startupProbe", "livenessProbe"):
            assert container[probe]["terminationGracePeriodSeconds"] == 25, "a hung node waits"


def test_applications_get_the_voters() -> None:
    """The notes name the Service first, unless the certificate may lack its name."""
    def addresses(values: Manifest) -> list[str]:
        done = helm("install", "--dry-run=client", "quell", values=USUAL | values)
        return re.findall(r"//([\w.-]+)\.default\.svc:8100", done.stdout.partition("\nNOTES:")[2])
    assert addresses({}) == ["quell-voters", "quell"]
    assert addresses({"tls": {"internalSecret": "own"}}) == [
        *(f"{name}.quell-nodes" for name in VOTERS), "quell"]
    parts = render(USUAL)
    (service,) = (part["spec"] for part in parts
                  if (part["kind"], part["metadata"]["name"]) == ("Service", "quell-voters"))
    assert service["selector"] == only(parts, "StatefulSet")["spec"]["selector"]["matchLabels"]
    assert [part["metadata"]["name"] for part in parts
            if "publishNotReadyAddresses" in part.get("spec", {})] == ["quell-nodes"]
    pem = base64.b64decode(only(parts, "Secret")["data"]["tls.crt"]).decode()
    assert b"quell-voters.default.svc" in ssl.PEM_cert_to_DER_cert(pem)


def overlaid(defaults: Manifest, values: Manifest) -> Manifest:
    """The values, with a default for each key that they lack."""
    return defaults | {key: overlaid(defaults.get(key, {}), one) if isinstance(one, dict) else one
                       for key, one in values.items()}


@pytest.mark.slow
@pytest.mark.parametrize("earlier", sorted(ROOT.glob("Tests/Released/*-helm-values.yaml")),
                         ids=lambda path: path.stem)
def test_reused_values(earlier: Path, tmp_path: Path) -> None:
    """With `--reuse-values`, the installed chart's defaults take the place of values.yaml."""
    chart = shutil.copytree(CHART, tmp_path / "quell")
    shutil.copy(earlier, chart / "values.yaml")
    old, new = (yaml.safe_load(path.read_text()) for path in (earlier, CHART / "values.yaml"))
    usual = USUAL | {"tls": {"internalSecret": "own"}}  # A generated certificate is random.
    for values in (usual, OTHER | FORWARDERS):
        assert render(values, chart) == render(overlaid(old, values))

    first = '{{- include "quell.defaults" . -}}\n'
    for template in chart.glob("templates/[!_]*"):
        assert template.read_text().startswith(first), template.name
    (chart / "templates" / "seen.yaml").write_text(first + "kind: Seen\nall: {{ toJson .Values }}")
    expected = overlaid(overlaid(new, old), usual)
    del expected["networkPolicy"]["http"]  # Its default would open the port again.
    seen = only(render(usual | {"networkPolicy": {"http": None}}, chart), "Seen")["all"]
    assert seen == expected, "add each new key of values.yaml to _defaults.tpl"


@pytest.mark.parametrize("release, values, said", [
    ("quell", {}, "set publicUrl"), ("quell", {**URL, "voters": {"count": 2}}, "count"),
    ("quell", {**URL, "backups": {}}, "backups"), ("a" * 19, URL, "shorter release name"),
    ("quell", URL, "set settings.tenants"),
    ("quell", {**USUAL, "forwarders": {"crm": {"to": "redis://a/b"}}}, "secret"),
    ("quell", {**USUAL, "config": {"base_port": 9000}}, "remove config.base_port"),
    ("quell", {**USUAL, "config": {"http_port": 9000}}, "remove config.http_port"),
    ("quell", {**USUAL, "podLabels": {"app.kubernetes.io/name": "a"}}, "remove podLabels"),
    ("quell", {**USUAL, "image": {"digest": "latest"}}, "digest"),
    ("quell", {**USUAL, "publicUrl": "unsubscribe.example.com"}, "publicUrl"),
    ("quell", {**USUAL, "caches": {"minReplicas": 21}}, "must not exceed"),
    ("quell", {**USUAL, "service": {"optOutsType": "Loadbalancer"}}, "optOutsType"),
    ("quell", {**URL, "backup": {"destination": "bucket/quell"}}, "destination")])
def test_values_that_cannot_work(release: str, values: Manifest, said: str) -> None:
    """Helm refuses them before anything is installed."""
    done = helm("template", release, values=values)
    assert done.returncode != 0 and said in done.stderr, done


PERSISTENT = {"config": {"cache_disk": "persistent"}}


@pytest.mark.parametrize("values, warnings", [
    ({}, ["frequency cap"]), (PERSISTENT, ["emptyDir", "frequency cap"]),
    ({"extraEnv": [{"name": "QUELL_CACHE_DISK", "value": "persistent"}]},
     ["emptyDir", "frequency cap"]),
    (PERSISTENT | {"caches": {"enabled": False}}, [])])
def test_warnings_about_cache_nodes(values: Manifest, warnings: list[str]) -> None:
    """The values still render, because earlier releases accepted them."""
    done = helm("install", "--dry-run=client", "quell", values=USUAL | values)
    assert done.returncode == 0, done
    notes = done.stdout.partition("\nNOTES:")[2]
    assert notes.count("WARNING") == len(warnings) and all(one in notes for one in warnings)


def test_keda_keeps_nodes_with_an_outbox(tmp_path: Path) -> None:
    """Evaluates the manual's trigger with Prometheus. KEDA itself does not run here."""
    page = (ROOT / "Docs" / "operating" / "autoscaling.md").read_text()
    scaled = yaml.safe_load(page.split("```yaml")[1].split("```")[0])
    (trigger,) = (one for one in scaled["spec"]["triggers"] if "outbox" in one["metadata"]["query"])
    # For a `Value`, Kubernetes multiplies the present number of pods by result / threshold.
    assert (trigger["metricType"], trigger["metadata"]["threshold"]) == ("Value", "1")
    series = [{"series": f'quell_cache_outbox_entries{{job="quell-caches", instance="{name}"}}',
               "values": values} for name, values in (("c1", "0x20"), ("c2", "0 0 70 3 0x16"))]
    checks = [{"expr": trigger["metadata"]["query"], "eval_time": f"{minute}m",
               "exp_samples": [{"labels": "{}", "value": factor}]}
              for minute, factor in ((1, 0), (2, 1), (3, 1), (15, 0))]
    (tmp_path / "test.yml").write_text(yaml.safe_dump(
        {"tests": [{"interval": "1m", "input_series": series, "promql_expr_test": checks}]}))
    subprocess.run(["promtool", "test", "rules", tmp_path / "test.yml"], check=True,
                   timeout=DEADLINE)


@pytest.fixture
def pods(networks, tmp_path: Path) -> Iterator[Pods]:
    """With the Secrets that the manual creates; rclone's remote is a directory in each pod."""
    made = Pods(tmp_path, networks(len(Pods.KINDS), "namespaces"))
    assert quell("init", tmp_path / "keys").returncode == 0
    made.files["quell-keys"] = {
        name: (tmp_path / "keys" / name).read_bytes()
        for name in ("cluster.key", "admin.key", "deployer.key", "recovery.pub")}
    made.files["quell-rclone"] = {"rclone.conf": b"[offsite]\ntype = alias\nremote = /tmp/s3\n"}
    yield made
    made.close()


def ready(pods: Pods, *names: str) -> None:
    """Waits until the nodes may return `allow`, the voters vote, and the readiness probes pass."""
    for name in names:
        for path in ("/readyz?for=voter" if name in VOTERS else "/readyz", ""):
            eventually(lambda name=name, path=path: pods.probe(name, path=path) == "ready",
                       f"{name} is ready", every=0.1)


def ok(pods: Pods, *words: object) -> str:
    """The output of a command at the second voter, which must succeed."""
    done = pods.forwarded("quell-1", *words)
    assert done.returncode == 0, done
    return done.stdout


def verdict(pods: Pods, name: str, reader: str) -> str:
    """What a pod answers over TLS."""
    done = pods.forwarded(name, "quell", "check", reader, "--stream", "marketing")
    return done.stdout.split("\t")[0] or done.stderr


def catches(pid: int, number: int) -> bool:
    """Whether a process has a handler for a signal."""
    mask = Path(f"/proc/{pid}/status").read_text().partition("SigCgt:")[2].split()[0]
    return bool(int(mask, 16) >> (number - 1) & 1)


def run_forwarder(pods: Pods) -> None:
    """Runs its pod in the finished Job's place, until it has read the feed and saved a cursor."""
    key = ok(pods, "quell", "key", "add", "crm", "--tenant", "acme", "--scopes", "changes")
    eventually(lambda: "crm" in pods.forwarded(
        "quell-0", "quell", "key", "list", "--tenant", "acme").stdout, "the key arrives")
    pods.files["quell-crm"] = {"api.key": key.encode(), "secret": b"whsec_" + b"A" * 32}
    usual, pods.parts = pods.parts, [{**part, "kind": "Job"} for part in render(USUAL | FORWARDERS)
                                     if part["metadata"]["name"] == "quell-forward-crm"]
    forwarder = pods.start("job")
    eventually((pods.volume("job", "state") / "state").exists, "the forwarder's cursor")
    forwarder.kill()
    pods.parts = usual


@pytest.mark.slow
def test_install_lost_volume_and_restore(pods: Pods, tmp_path: Path) -> None:
    """The procedures of Docs/operating/docker-kubernetes.md, one after the other."""
    values = {**USUAL, "preStopSeconds": 0, "config": {"worker_threads": 1},
              "voters": {"readyDelaySeconds": 0}}
    pods.install(values)
    assert "annotations" not in only(pods.parts, "Job")["metadata"], "a hook would never run"
    for name in pods.KINDS:
        pods.start(name)
    assert pods.running["job"].wait(timeout=DEADLINE) == 0, pods.log("job")
    ready(pods, *VOTERS, "quell-caches-1")
    assert pods.start("job").wait(timeout=DEADLINE) == 0, pods.log("job")
    assert ok(pods, "quell", "key", "list", "--tenant", "acme").count("readiness") == 1
    for kind in ("startupProbe", "livenessProbe"):
        assert pods.probe("quell-0", kind) == pods.probe("quell-caches-1", kind) == "ready"
    (tmp_path / "worker.key").write_text(
        ok(pods, "quell", "key", "add", "worker", "--tenant", "acme", "--scopes", "check,suppress"))
    ok(pods, "quell", "suppress", "ada@example.com", "--stream", "marketing")
    eventually(lambda: verdict(pods, "quell-caches-1", "ada@example.com") == "deny", "the cache")
    assert verdict(pods, "quell-caches-1", "grace@example.com") == "allow"
    run_forwarder(pods)

    # A terminating pod fails the balancer's health check, and still stores opt-outs.
    assert pods.pre_stop("quell-0").wait(timeout=DEADLINE) == 0
    for path in ("/readyz?for=unsubscribe", "/readyz", "/readyz?for=voter"):
        eventually(lambda path=path: "stopping" in pods.probe("quell-0", path=path), path)
    assert pods.probe("quell-0") == "ready", "a slow load balancer may still send it clicks"
    done = pods.forwarded("quell-0", "quell", "suppress", "bo@example.com", "--stream", "marketing")
    assert done.returncode == 0 and pods.probe("quell-0", "livenessProbe") == "ready", done

    # The founder loses its volume while it may still create a cluster.
    assert pods.stop("quell-0") == 0
    shutil.rmtree(tmp_path / "quell-0")
    pods.start("quell-0")
    eventually(lambda: pods.probe("quell-0", path="/readyz") == "ready", "it has caught up")
    assert "does not count as a voter" in pods.probe("quell-0")

    # Meanwhile, another voter's hook waits until its limit, or until the repair.
    pods.install(values | {"voters": {"stopWaitSeconds": 3}})
    limited = pods.pre_stop("quell-2")
    pods.install(values)
    patient = pods.pre_stop("quell-2")
    assert "stopWaitSeconds has passed; must not stop" in limited.communicate(timeout=DEADLINE)[1]
    assert limited.returncode != 0 and patient.poll() is None
    ok(pods, "quell", "voters", "replace", "quell-0")
    assert patient.wait(timeout=DEADLINE) == 0 and pods.stop("quell-2") == 0
    pods.start("quell-2")
    ready(pods, *VOTERS)

    # A revocation starts a backup at once; the new volume has none from before the opt-out.
    ok(pods, "quell", "key", "rm", "readiness", "--tenant", "acme")
    bucket = tmp_path / "quell-0" / "scratch" / "s3" / "bucket" / "quell"
    eventually(lambda: "a backup was uploaded" in pods.log("quell-0").rpartition('"started"')[2],
               "an upload", every=0.1)
    shutil.copytree(bucket, tmp_path / "backups")
    pods.close()
    for name in pods.KINDS:
        shutil.rmtree(tmp_path / name)
    done = quell("restore", "backups", "--data", "restored", "--keys", "new-keys", "--name",
                 "quell-0", "--zone", "quell-0", "--recovery-key", "keys/recovery.key",
                 cwd=tmp_path)
    assert done.returncode == 0, done
    pods.files["quell-keys"] = {key.name: key.read_bytes() for key in tmp_path.glob("new-keys/*")}
    pods.install({**values, "restore": True})
    deleted = pods.start("quell-0", pods.spec("quell-0")["initContainers"][0])
    eventually(lambda: catches(deleted.pid, signal.SIGTERM), "as process 1, it needs a handler")
    deleted.terminate()
    assert deleted.wait(timeout=DEADLINE) == 1
    waiting = {name: pods.start(name, pods.spec(name)["initContainers"][0]) for name in VOTERS}
    for name in VOTERS[1:]:
        assert waiting[name].wait(timeout=DEADLINE) == 0
        pods.start(name)
    assert waiting["quell-0"].poll() is None
    volume = pods.volume("quell-0", "data")
    subprocess.run(["cp", "-r", tmp_path / "restored", volume / "new"], check=True)
    subprocess.run(["chown", "-R", "8100:8100", volume / "new"], check=True)
    (volume / "new").rename(volume / "data")
    assert waiting["quell-0"].wait(timeout=DEADLINE) == 0
    pods.start("quell-0")
    for words in (("voters", "add", *VOTERS[1:]), ("recover", "accept")):
        eventually(lambda words=words: pods.forwarded("quell-0", "quell", *words).returncode == 0,
                   " ".join(words), every=0.3)
    ready(pods, *VOTERS)
    assert verdict(pods, "quell-2", "ada@example.com") == "deny"
    # The change of voters may still be completing, and a node needs a lease from the new ones.
    eventually(lambda: verdict(pods, "quell-2", "grace@example.com") == "allow", "a lease")

    # A voter without a majority is ready, so that it still gets clicks.
    pods.close()
    pods.start("quell-2")
    eventually(lambda: pods.probe("quell-2") == "ready", "ready for opt-outs", every=0.1)
    assert "no lease" in pods.probe("quell-2", path="/readyz")

    # A pod with damaged data stays alive for `kubectl exec`.
    assert pods.stop("quell-2") == 0
    data = pods.volume("quell-2", "data") / "data"
    os.truncate(data / "state.mdb", 8_192)
    damaged = pods.start("quell-2")
    eventually(lambda: "waiting for an operator" in pods.log("quell-2"), "the pod waits")
    assert quell("recover", "set-aside", "--data", data).returncode == 0
    assert damaged.wait(timeout=DEADLINE) == 75
