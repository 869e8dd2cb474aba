"""A real Kubernetes control plane with kube-proxy and CoreDNS; kubelet.py runs its pods.

It changes routes, mounts and resolv.conf, so each test runs in network, mount and process
namespaces of its own. Nothing outlives the test, and nothing leaves the machine.
"""

import http.client
import json
import os
import ssl
import subprocess
import sys
import threading
import time

import pytest

from cluster import BINARY, DEADLINE, FULL, ROOT, eventually, exchange
from conda import from_conda
from kubelet import HOST, Pod

ISOLATED = "QUELL_TEST_ISOLATED"
NAMESPACE = "/api/v1/namespaces/default/"
CONTROLLERS = ("statefulset,deployment,replicaset,job,endpointslice,garbagecollector,"
               "serviceaccount,disruption,horizontalpodautoscaling,pvc-protection,"
               "persistentvolume-binder")


def on_kubernetes(test):
    """Runs a test with a `Kubernetes` as its argument, in a second pytest inside the namespaces."""
    def run(request, tmp_path):
        if not FULL:
            pytest.skip("starts a Kubernetes control plane; run `make release-check`")
        folders = [from_conda("bin/kube-proxy", "kubernetes").parent, from_conda("bin/helm").parent]
        if os.environ.get(ISOLATED):
            test(Kubernetes(tmp_path, ":".join(map(str, folders))))
            return
        done = subprocess.run(
            ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, "-um",
             "pytest", "-qs", f"--basetemp={tmp_path}/isolated", request.node.nodeid],
            env={**os.environ, ISOLATED: "yes"}, cwd=ROOT, stdin=subprocess.DEVNULL, check=False)
        assert done.returncode == 0, "the captured output has the failure"
    run.__doc__ = test.__doc__
    return pytest.mark.integration(run)


class Kubernetes:
    """A cluster of one node. `pods` has the newest pod of each name.

    A pod whose name is in `held` stays pending, as if its host were lost.
    """

    def __init__(self, folder, programs):
        self.folder, self.began = folder, time.monotonic()
        self.pods, self.held, self.resolver = {}, set(), None
        self.env = {"PATH": f"{programs}:/run/bin:/usr/sbin:/usr/bin:/bin", "HOME": str(folder),
                    "KUBECONFIG": str(folder / "kubeconfig"), "GOGC": "400"}
        (folder / "Deploy").symlink_to(ROOT / "Deploy")
        (folder / "tokens.csv").write_text("test,admin,admin,system:masters\n")
        (folder / "resolv.conf").write_text(
            f"nameserver {HOST}\noptions ndots:5\n"
            "search default.svc.cluster.local svc.cluster.local cluster.local\n")
        (folder / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {
                "server": f"https://{HOST}:6443", "certificate-authority": "api.crt"}}],
            "users": [{"name": "test", "user": {"token": "test"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        self.ok(f"""ip link set lo up
            ip link add name pods address 02:00:00:00:00:01 up type bridge
            ip addr add {HOST}/24 dev pods; ip route add 10.96.0.0/24 dev pods
            echo 1 >/proc/sys/net/ipv4/ip_forward
            mount --bind resolv.conf /etc/resolv.conf; mount -t tmpfs -o mode=755 none /run
            install -D /dev/null /run/bin/quell; mount --bind '{BINARY}' /run/bin/quell
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=api \
                -addext subjectAltName=IP:{HOST} -keyout api.key -out api.crt""")
        self.tls = ssl.create_default_context(cafile=folder / "api.crt")
        self.start_programs()
        self.cache_dns(0)
        threading.Thread(target=self.watch_pods, daemon=True).start()

    def start_programs(self):
        """Starts etcd, the API server, the controllers and kube-proxy."""
        self.start("etcd", "etcd", "--data-dir=/run/etcd")
        self.start(
            "api", "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379",
            f"--bind-address={HOST}", f"--advertise-address={HOST}", "--tls-cert-file=api.crt",
            "--tls-private-key-file=api.key", "--token-auth-file=tokens.csv",
            "--service-cluster-ip-range=10.96.0.0/24", "--service-account-issuer=test",
            "--service-account-key-file=api.crt", "--service-account-signing-key-file=api.key",
            "--enable-priority-and-fairness=false")

        def is_ready():
            try:
                return self.api("GET", "/readyz").status == 200
            except OSError:
                return False
        eventually(is_ready, "the API server", every=1)
        self.api("POST", "/api/v1/nodes", {
            "metadata": {"name": "host"},
            "status": {"addresses": [{"type": "InternalIP", "address": HOST}]}})
        self.start("controllers", "kube-controller-manager", "--kubeconfig=kubeconfig",
                   "--secure-port=0", "--leader-elect=false", f"--controllers={CONTROLLERS}")
        # The zeros keep kube-proxy from changing any setting of the whole machine.
        self.start("proxy", "kube-proxy", "--kubeconfig=kubeconfig", "--proxy-mode=nftables",
                   "--hostname-override=host", "--masquerade-all", "--conntrack-max-per-core=0",
                   "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0",
                   "--oom-score-adj=0")

    def add_image(self, tag, program):
        """Makes the pods with this image tag run another program."""
        path = f"/run/images/{tag}/quell"
        self.ok(f"install -D /dev/null {path}; mount --bind '{program}' {path}")

    def cache_dns(self, seconds):
        """Restarts CoreDNS with a cache of this many seconds."""
        if self.resolver:
            self.resolver.kill()
            self.resolver.wait(timeout=DEADLINE)
        (self.folder / "Corefile").write_text("\n".join([
            ".:53 {", f"bind {HOST}", "kubernetes cluster.local {", "kubeconfig kubeconfig test",
            f"ttl {seconds}", "}", f"cache {seconds}" if seconds else "", "}"]))
        self.resolver = self.start("dns", "coredns")
        eventually(lambda: self.shell("getent ahostsv4 kubernetes").returncode == 0, "CoreDNS")

    def watch_pods(self):
        """Starts a `Pod` for each new pod, and tells it of its deletion."""
        connection, known = http.client.HTTPSConnection(HOST, 6443, context=self.tls), {}
        connection.request("GET", NAMESPACE + "pods?watch=1&resourceVersion=0&timeoutSeconds=7200",
                           headers={"Authorization": "Bearer test"})
        for event in map(json.loads, connection.getresponse()):
            meta = event["object"]["metadata"]
            if not (pod := known.get(meta["uid"])):
                known[meta["uid"]] = pod = Pod(self, event["object"])
                self.pods = {**self.pods, pod.name: pod}
                pod.start()
            pod.meta = meta
            if "deletionTimestamp" in meta or event["type"] == "DELETED":
                pod.deleted_at = pod.deleted_at or time.monotonic()
                pod.deleted.set()

    def note(self, *words):
        """Adds a line to the story that a failed test prints."""
        print(f"{time.monotonic() - self.began:5.1f} s {' '.join(map(str, words))}\n", end="")

    def start(self, log, *command, env=None):
        """Starts a program, whose output goes to LOG.log."""
        with open(self.folder / f"{log}.log", "ab") as out:
            return subprocess.Popen(
                list(map(str, command)), env=env or self.env, cwd=self.folder,
                stdin=subprocess.DEVNULL, stdout=out, stderr=out, start_new_session=True)

    def api(self, method, path, body=None):
        """One request to the API server; a relative path is in the namespace `default`."""
        connection = http.client.HTTPSConnection(HOST, 6443, context=self.tls, timeout=DEADLINE)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        try:
            return exchange(
                connection, method, path if path.startswith("/") else NAMESPACE + path,
                body and json.dumps(body), {"Authorization": "Bearer test", "Content-Type": kind})
        finally:
            connection.close()

    def get(self, path):
        """One resource."""
        return self.api("GET", path).json()

    def shell(self, script, on=None):
        """Runs a script. With `on`, localhost is that pod, as after `kubectl port-forward`."""
        enter = ["nsenter", f"--net=/run/netns/{self.pods[on].net}"] if on else []
        return subprocess.run(
            [*enter, "bash", "-euc", script], env=self.env, cwd=self.folder, text=True,
            stdin=subprocess.DEVNULL, capture_output=True, timeout=DEADLINE + 300, check=False)

    def ok(self, script, on=None):
        """The output of a script that must succeed."""
        done = self.shell(script, on)
        assert done.returncode == 0, done
        return done.stdout
