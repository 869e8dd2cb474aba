"""A stand-in for the kubelet and the scheduler, for control_plane.py.

Each pod gets a new address, its volumes, variables and user, and runs as process 1 on a read-only
root. An image is this build's program, unless its tag was given to `add_image`; the tag `missing`
is never pulled. Startup and readiness probes, preStop hooks and grace periods are honoured, and a
test can update the mounted Secrets. Liveness probes, resource limits and network policies are not.
"""

import base64
import contextlib
import itertools
import os
import re
import shlex
import signal
import subprocess
import threading
import time
from pathlib import Path

from cluster import call

HOST = "10.244.0.1"
NUMBERS = itertools.count(2)
RESTART_SECONDS = 10


class Pod(threading.Thread):
    """One pod, from its creation to its deletion."""

    def __init__(self, kube, manifest):
        super().__init__(daemon=True)
        self.kube, self.meta, self.spec = kube, manifest["metadata"], manifest["spec"]
        self.name = self.meta["name"]
        number = next(NUMBERS)
        self.net, self.ip = f"pod{number}", f"10.244.0.{number}"
        self.deleted, self.is_ready, self.probed = threading.Event(), False, ""
        self.process, self.env, self.hook_code = None, {}, None
        self.deleted_at = None

    def run(self):
        """Binds the pod to the only node, and runs its containers until it is deleted."""
        kube, net, main = self.kube, self.net, self.spec["containers"][0]
        kube.api("POST", f"pods/{self.name}/binding",
                 {"metadata": {"name": self.name}, "target": {"name": "host"}})
        kube.ok(f"""ip netns add {net}
            ip link add name {net} up master pods type veth peer name eth0 netns {net}
            ip -n {net} link set lo up; ip -n {net} link set eth0 up
            ip -n {net} addr add {self.ip}/24 dev eth0; ip -n {net} route add default via {HOST}""")
        self.report("Pending")
        while self.name in kube.held or main["image"].endswith(":missing"):
            if self.deleted.wait(0.3):
                break
        while not self.deleted.is_set():
            code = self.supervise(main)
            if self.spec["restartPolicy"] == "Never":
                self.report("Failed" if code else "Succeeded")
                self.deleted.wait()
            else:
                self.report("Running")
                self.deleted.wait(RESTART_SECONDS)
        kube.ok(f"ip link del {net}; ip netns del {net}")
        kube.api("DELETE", f"pods/{self.name}",
                 {"gracePeriodSeconds": 0, "preconditions": {"uid": self.meta["uid"]}})

    def report(self, phase, is_ready=False):
        """Stores the pod's status."""
        if is_ready != self.is_ready:
            self.kube.note(self.name, self.ip, "is ready" if is_ready else "is not ready")
        self.is_ready = is_ready
        ready = {"type": "Ready", "status": str(is_ready),
                 "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
        self.kube.api("PATCH", f"pods/{self.name}/status", {
            "metadata": {"uid": self.meta["uid"]},
            "status": {"phase": phase, "podIP": self.ip, "podIPs": [{"ip": self.ip}],
                       "conditions": [ready]}})

    def volume(self, name):
        """The directory of a volume, with the files of its Secret or ConfigMap."""
        (listed,) = (one for one in self.spec["volumes"] if one["name"] == name)
        owner = self.net + name
        if claim := listed.get("persistentVolumeClaim"):
            owner = self.kube.get("persistentvolumeclaims/" + claim["claimName"])["metadata"]["uid"]
        path = self.kube.folder / "volumes" / owner
        path.mkdir(parents=True, exist_ok=True)
        os.chown(path, 0, self.spec["securityContext"]["fsGroup"])
        path.chmod(0o2775)
        if source := listed.get("secret"):
            data = self.kube.get("secrets/" + source["secretName"])["data"]
            files = {key: base64.b64decode(text) for key, text in data.items()}
        elif source := listed.get("configMap"):
            data = self.kube.get("configmaps/" + source["name"])["data"]
            files = {key: text.encode() for key, text in data.items()}
        else:
            return path
        for item in source.get("items") or [{"key": key, "path": key} for key in files]:
            (path / item["path"]).write_bytes(files[item["key"]])
            (path / item["path"]).chmod(source["defaultMode"])
        return path

    def update_secrets(self):
        """Writes the present contents of the mounted Secrets, as the kubelet does each minute."""
        for listed in self.spec["volumes"]:
            if "secret" in listed:
                self.volume(listed["name"])

    def as_user(self, command):
        """The command with the pod's user and group."""
        user = self.spec["securityContext"]
        return ["setpriv", "--reuid", user["runAsUser"], "--regid", user["runAsGroup"],
                "--clear-groups", "--no-new-privs", *command]

    def launch(self, container):
        """Starts a container; the image's entry point is `quell`."""
        tag = container["image"].rpartition(":")[2]
        self.env = {"PATH": f"/run/images/{tag}:/run/bin:/usr/sbin:/usr/bin:/bin"}
        for one in container["env"]:
            value = self.name if "valueFrom" in one else one.get("value", "")
            self.env[one["name"]] = re.sub(
                r"\$\((\w+)\)", lambda found: self.env.get(found[1], found[0]), value)
        steps = [["mount", "-t", "tmpfs", "none", "/var/lib"]]
        # /tmp comes last, because it can hide this test's own directory.
        for mount in sorted(container["volumeMounts"], key=lambda one: one["mountPath"] == "/tmp"):
            steps += [["mkdir", "-p", mount["mountPath"]],
                      ["mount", "--bind", *(["-r"] if mount.get("readOnly") else []),
                       self.volume(mount["name"]), mount["mountPath"]]]
        command = container.get("command", ["quell"]) + container.get("args", [])
        steps += [["cd", "/"], ["mount", "-o", "remount,bind,ro", "/"],
                  ["exec", *self.as_user(command)]]
        script = "\n".join(shlex.join(map(str, step)) for step in steps)
        return self.kube.start(
            self.name, "nsenter", f"--net=/run/netns/{self.net}", "unshare", "--pid",
            "--mount-proc", "--kill-child", "sh", "-ec", script, env=self.env)

    def supervise(self, container):
        """Runs a container, reports its probes, and returns its exit code."""
        self.process = process = self.launch(container)
        threading.Thread(target=self.terminate, args=(container, process), daemon=True).start()
        startup, readiness = container.get("startupProbe"), container.get("readinessProbe")
        results = []
        self.report("Running", not readiness)
        while process.poll() is None:
            if startup and self.passes(container, startup):
                startup = None
            if readiness and not startup:
                results.append(self.passes(container, readiness))
                count = readiness["failureThreshold" if self.is_ready else "successThreshold"]
                if results[-count:] == [not self.is_ready] * count:
                    self.report("Running", not self.is_ready)
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait((startup or readiness or {}).get("periodSeconds"))
        self.kube.note(self.name, "exits with", process.returncode)
        return process.returncode

    def passes(self, container, probe):
        """Runs a probe, and keeps its output in `probed`."""
        if "exec" in probe:
            # Killing nsenter instead would leave a zombie that keeps the container from exiting.
            command = ["timeout", probe["timeoutSeconds"], *probe["exec"]["command"]]
            try:
                done = subprocess.run(self.inside(command), env=self.env, capture_output=True,
                                      text=True, check=False)
            except (OSError, ValueError):
                return False
            self.probed = done.stdout
            return done.returncode == 0
        asked = probe["httpGet"]
        port = {one["name"]: one["containerPort"] for one in container["ports"]}[asked["port"]]
        try:
            answer = call(
                f"{self.ip}:{port}", "GET", asked["path"], timeout=probe["timeoutSeconds"])
        except OSError:
            return False
        self.probed = answer.text
        return answer.status == 200

    def inside(self, command):
        """The command as `kubectl exec` runs it."""
        return list(map(str, ["nsenter", "-n", "-m", "-p", "-t", self.pid(),
                              *self.as_user(command)]))

    def is_running(self):
        """Whether the container runs."""
        return self.process is not None and self.process.poll() is None

    def pid(self):
        """The container's process 1, as the test sees it."""
        return int(Path("/proc/{0}/task/{0}/children".format(self.process.pid)).read_text())

    def terminate(self, container, process):
        """After the deletion: the preStop hook, SIGTERM, and SIGKILL when the grace period ends."""
        self.deleted.wait()
        if process.poll() is not None:
            return
        self.kube.note(self.name, "is deleted")
        end = time.monotonic() + self.meta.get("deletionGracePeriodSeconds", 0)
        # The container can exit at any step.
        regardless = contextlib.suppress(subprocess.TimeoutExpired, OSError, ValueError)
        if hook := container.get("lifecycle", {}).get("preStop"):
            with regardless:
                self.hook_code = self.kube.start(
                    self.name, *self.inside(hook["exec"]["command"]), env=self.env
                ).wait(end - time.monotonic())
        with regardless:
            os.kill(self.pid(), signal.SIGTERM)
            process.wait(max(2, end - time.monotonic()))
        with regardless:
            os.kill(self.pid(), signal.SIGKILL)
