"""Runs the pods of a rendered Helm chart as local processes. This is not Kubernetes.

Each pod gets a network namespace, its Service's DNS name, its volumes at their mount paths, its
variables, its user and a read-only root. The program is this build's, in place of the image's.
Nothing here schedules pods, balances a Service or enforces a network policy.
"""

import base64
import os
import re
import shlex
import subprocess
from pathlib import Path
from typing import Any

import yaml

import dial
from cluster import BINARY, DEADLINE, ROOT, call
from conda import from_conda
from namespaces import Namespaces

CHART = ROOT / "Deploy" / "helm" / "quell"
Manifest = dict[str, Any]


def helm(*words: object, values: Manifest, chart: Path = CHART) -> subprocess.CompletedProcess[str]:
    """Runs a command that needs no cluster, with these values."""
    return subprocess.run(
        [from_conda("bin/helm"), *map(str, words), chart, "--values", "-"],
        input=yaml.safe_dump(values), env={"HOME": "/nonexistent"}, capture_output=True, text=True,
        timeout=DEADLINE, check=False)


def render(values: Manifest, chart: Path = CHART) -> list[Manifest]:
    """The manifests of the release `quell`."""
    done = helm("template", "quell", values=values, chart=chart)
    assert done.returncode == 0, done.stderr
    return [part for part in yaml.safe_load_all(done.stdout) if part]


def only(parts: list[Manifest], kind: str) -> Manifest:
    """The one manifest of a kind."""
    (found,) = (part for part in parts if part["kind"] == kind)
    return found


class Pods:
    """Three voters, a cache node and the Job of one release."""

    KINDS = {"quell-0": "StatefulSet", "quell-1": "StatefulSet", "quell-2": "StatefulSet",
             "quell-caches-1": "Deployment", "job": "Job"}

    def __init__(self, folder: Path, network: Namespaces) -> None:
        self.folder, self.parts = folder, list[Manifest]()
        self.hosts = {name: network.host(at) for at, name in enumerate(self.KINDS)}
        self.files: dict[str, dict[str, bytes]] = {}
        self.running: dict[str, subprocess.Popen[bytes]] = {}

    def install(self, values: Manifest) -> None:
        """Renders the chart. A Secret that exists is kept, as the chart's `lookup` does."""
        self.parts = render(values)
        for part in self.parts:
            name, content = part["metadata"]["name"], part.get("data", {})
            if part["kind"] == "Secret":
                self.files.setdefault(name, {k: base64.b64decode(v) for k, v in content.items()})
            elif part["kind"] == "ConfigMap":
                self.files[name] = {key: text.encode() for key, text in content.items()}
        service = only(self.parts, "StatefulSet")["spec"]["serviceName"]
        (self.folder / "hosts").write_text("127.0.0.1 localhost\n" + "".join(
            f"{host} {name}.{service}\n" for name, host in self.hosts.items()) + "".join(
            f"{self.hosts[f'quell-{at}']} quell-ready.default.svc.cluster.local.\n"
            for at in range(3)))

    def spec(self, name: str) -> Manifest:
        """A pod's specification."""
        return only(self.parts, self.KINDS[name])["spec"]["template"]["spec"]

    def volume(self, name: str, volume: str) -> Path:
        """The directory of a pod's volume, with the files of its Secret or ConfigMap."""
        spec, path = self.spec(name), self.folder / name / volume
        group = spec["securityContext"]["fsGroup"]
        path.mkdir(parents=True, exist_ok=True)
        os.chown(path, 0, group)
        path.chmod(0o2775)
        claims = only(self.parts, self.KINDS[name])["spec"].get("volumeClaimTemplates", [])
        (listed,) = (one for one in spec["volumes"] + [claim["metadata"] for claim in claims]
                     if one["name"] == volume)
        if source := listed.get("secret") or listed.get("configMap"):
            files = self.files[source.get("secretName") or source["name"]]
            for old in path.iterdir():
                old.unlink()
            for item in source.get("items") or [{"key": key, "path": key} for key in files]:
                (path / item["path"]).write_bytes(files[item["key"]])
                (path / item["path"]).chmod(source.get("defaultMode", 0o644))
        return path

    def start(self, name: str, container: Manifest | None = None) -> subprocess.Popen[bytes]:
        """Starts a pod's container; the image's entry point is `quell`."""
        spec = self.spec(name)
        container, user = container or spec["containers"][0], spec["securityContext"]
        env = {"PATH": "/run/bin:/usr/sbin:/usr/bin:/bin"}
        for one in container["env"]:
            assert "value" in one or one["valueFrom"]["fieldRef"]["fieldPath"] == "metadata.name"
            env[one["name"]] = re.sub(
                r"\$\((\w+)\)", lambda found: env.get(found[1], found[0]), one.get("value", name))
        steps = [["mount", "--bind", self.folder / "hosts", "/etc/hosts"],
                 ["mount", "-t", "tmpfs", "none", "/run"],
                 ["mount", "-t", "tmpfs", "none", "/var/lib"],
                 ["install", "-D", "/dev/null", "/run/bin/quell"],
                 ["mount", "--bind", BINARY, "/run/bin/quell"]]
        # /tmp comes last, because it can hide this test's own directory.
        for mount in sorted(container["volumeMounts"], key=lambda one: one["mountPath"] == "/tmp"):
            steps += [["mkdir", "-p", mount["mountPath"]],
                      ["mount", "--bind", *(["-r"] if mount.get("readOnly") else []),
                       self.volume(name, mount["name"]), mount["mountPath"]]]
        steps += [["mount", "-o", "remount,bind,ro", "/"],
                  ["exec", "setpriv", "--reuid", user["runAsUser"], "--regid", user["runAsGroup"],
                   "--clear-groups", "--no-new-privs", *container.get("command", ["quell"]),
                   *container.get("args", [])]]
        script = "\n".join(shlex.join(map(str, step)) for step in steps)
        with open(self.folder / f"{name}.log", "ab") as log:
            self.running[name] = subprocess.Popen(
                [*dial.prefix(self.hosts[name]), "unshare", "--mount", "sh", "-ec", script],
                env=env, cwd="/", stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self.running[name]

    def log(self, name: str) -> str:
        """Everything that a pod has printed."""
        return (self.folder / f"{name}.log").read_text()

    def probe(self, name: str, kind: str = "readinessProbe", path: str = "") -> str:
        """`ready` if the probe passes, or else the answer; `path` asks the same port for more."""
        assert self.running[name].poll() is None, self.log(name)
        container = self.spec(name)["containers"][0]
        if not path and "exec" in container[kind]:
            done = subprocess.run(
                ["nsenter", "-n", "-m", "-t", str(self.running[name].pid),
                 *container[kind]["exec"]["command"]], env={"PATH": "/usr/bin:/bin"},
                capture_output=True, text=True, timeout=DEADLINE, check=False)
            return done.stdout if done.returncode else "ready"
        asked = container["livenessProbe" if path else kind]["httpGet"]
        port = {one["name"]: one["containerPort"] for one in container["ports"]}[asked["port"]]
        try:
            answer = call(f"{self.hosts[name]}:{port}", "GET", path or asked["path"])
        except OSError as error:
            return str(error)
        return "ready" if answer.status == 200 else answer.text

    def pre_stop(self, name: str) -> subprocess.Popen[str]:
        """Starts the preStop hook. The node is not process 1 here, so the hook gets its real ID."""
        hook = self.spec(name)["containers"][0]["lifecycle"]["preStop"]["exec"]["command"]
        words = [word.replace("-USR1 1;", f"-USR1 {self.running[name].pid};") for word in hook]
        assert " ".join(words).count(f"kill -USR1 {self.running[name].pid};") == (
            " ".join(hook).count("kill")), "a signal would reach this machine's process 1"
        return subprocess.Popen(
            [*dial.prefix(self.hosts[name]), *words],
            env={"PATH": "/usr/bin:/bin", "QUELL_METRICS_LISTEN": "0.0.0.0"},
            stderr=subprocess.PIPE, text=True)

    def stop(self, name: str) -> int:
        """Runs the preStop hook, sends SIGTERM, and returns the exit code."""
        spec = self.spec(name)
        assert self.pre_stop(name).wait(timeout=DEADLINE) == 0
        self.running[name].terminate()
        code = self.running[name].wait(timeout=spec["terminationGracePeriodSeconds"])
        del self.running[name]
        return code

    def forwarded(self, name: str, *words: object) -> subprocess.CompletedProcess[str]:
        """Runs a program that reaches a pod on loopback, as through `kubectl port-forward`."""
        (self.folder / "ca.crt").write_bytes(self.files["quell-internal-tls"]["ca.crt"])
        env = {"PATH": f"{BINARY.parent}:/usr/bin:/bin", "QUELL_CA_FILE": "ca.crt",
               "QUELL_ADMIN_URL": "https://localhost:8101", "QUELL_URL": "https://localhost:8100",
               "QUELL_ADMIN_KEY": self.files["quell-keys"]["admin.key"].decode().strip(),
               "QUELL_API_KEY": "@worker.key"}
        return subprocess.run(
            [*dial.prefix(self.hosts[name]), *map(str, words)], env=env, cwd=self.folder,
            capture_output=True, text=True, timeout=DEADLINE, check=False)

    def close(self) -> None:
        """Kills what still runs."""
        for process in self.running.values():
            process.kill()
            process.wait(timeout=DEADLINE)
        self.running.clear()
