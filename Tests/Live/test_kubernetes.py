"""The Helm chart with real controllers, Services and DNS (`make release-check`)."""

import base64
import json
import re
import ssl

import pytest
from quell_client import Client

from cluster import ROOT, address, call, eventually, outlast, quell
from control_plane import on_kubernetes
from helm_release import CHART, Release
from releases import RELEASED

MANUAL = (ROOT / "Docs" / "operating" / "docker-kubernetes.md").read_text()
VOTERS = [f"quell-{n}" for n in range(5)]
ENDLESS = "voters.stopWaitSeconds=86400"
"""With this limit, a voter that waits without need fails the test."""
CUT = ("nft 'add table ip cut; add chain ip cut in { type filter hook input priority 0; };"
       "add rule ip cut in th dport 8103 drop; add rule ip cut in th sport 8103 drop'")
VALUES = {
    "publicUrl": "https://unsubscribe.example.com", "priorityClassName": "mail",
    "podLabels": {"team": "mail"}, "extraEnv": [{"name": "TZ", "value": "UTC"}],
    "voters": {"count": 5, "storage": {"size": "20480Mi", "className": "growable"}},
    "metrics": {"alerts": True, "podMonitor": True}, "image": {"tag": "missing"},
    "settings": {"tenants": {"acme": {"streams": {"marketing": {"topics": ["news"]}}}}}}


def commands(heading):
    """The commands in a section of the guide."""
    section = MANUAL.partition(f"# {heading}\n")[2].partition("\n#")[0]
    return re.findall(r"^\$ ((?:.*\\\n)*.*)", section, re.M)


def resource(version, kind, name, **fields):
    """One manifest."""
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def definition(kind):
    """A kind of the Prometheus Operator, without its schema."""
    plural = kind.lower() + "s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return resource(
        "apiextensions.k8s.io/v1", "CustomResourceDefinition", f"{plural}.monitoring.coreos.com",
        spec={"group": "monitoring.coreos.com", "scope": "Namespaced",
              "names": {"kind": kind, "plural": plural},
              "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]})


PLATFORM = [
    definition("PrometheusRule"), definition("PodMonitor"),
    resource("scheduling.k8s.io/v1", "PriorityClass", "mail", value=1000),
    resource("storage.k8s.io/v1", "StorageClass", "growable", provisioner="example.com/disks",
             allowVolumeExpansion=True),
    *(resource("v1", "PersistentVolume", f"disk-{n}", spec={
        "storageClassName": "growable", "capacity": {"storage": "20Gi"},
        "accessModes": ["ReadWriteOncePod"],
        "csi": {"driver": "disks.example.com", "volumeHandle": str(n)}}) for n in range(5))]


@on_kubernetes
def test_install_upgrade_shrink_and_grow(kube):
    """No upgrade deletes a voter unasked, and the manual's commands grow the volumes."""
    ok, shell, values = kube.ok, kube.shell, kube.folder / "values.yaml"
    values.write_text(json.dumps(VALUES))
    (kube.folder / "platform.json").write_text("".join(map(json.dumps, PLATFORM)))
    chart = f"quell {CHART} --values values.yaml"

    def listed(kind):
        items = json.loads(ok(f"kubectl get {kind} -o json"))["items"]
        return {item["metadata"]["name"]: item for item in items}

    def pods():
        return {name: pod["metadata"]["uid"] for name, pod in listed("pods").items()
                if name in VOTERS}

    ok("kubectl apply -f platform.json")
    ok("kubectl wait --for condition=established crd --all")
    ok("kubectl create service clusterip quell-voters --tcp=80")
    assert "quell-voters is not part of this release" in ok(f"helm install {chart}")
    eventually(lambda: len(pods()) == 5 and all(
        claim["status"]["phase"] == "Bound" for claim in listed("pvc").values()),
        "five pods with their volumes", every=1)
    assert listed("pods")["quell-0"]["spec"]["priority"] == 1000
    assert "QuellChecksUnknown" in json.dumps(listed("prometheusrules"))
    certificate = listed("secrets")["quell-internal-tls"]["data"]
    assert "QUELL_BOOTSTRAP" in json.dumps(listed("statefulsets")["quell"]["spec"])
    ok(f"helm upgrade {chart}")
    assert "QUELL_BOOTSTRAP" not in json.dumps(listed("statefulsets")["quell"]["spec"])
    assert listed("secrets")["quell-internal-tls"]["data"] == certificate

    for more, missing in (("", "quell-3 quell-4"), (",voters.removed={quell-4}", "quell-3")):
        done = shell(f"helm upgrade {chart} --set 'voters.count=3{more}'")
        assert done.returncode and f"`quell voters remove {missing}`" in done.stderr, done
    assert listed("statefulsets")["quell"]["spec"]["replicas"] == 5
    three = {**VALUES["voters"], "count": 3, "removed": ["quell-3", "quell-4"]}
    values.write_text(json.dumps({**VALUES, "voters": three}))
    ok(f"helm upgrade {chart}")
    eventually(lambda: len(pods()) == 3, "three pods", every=1)

    three["storage"] = {"size": "40Gi", "className": "growable"}
    values.write_text(json.dumps({**VALUES, "voters": three}))
    done = shell(f"helm upgrade {chart}")
    assert done.returncode and "Grow the volumes" in done.stderr, done
    patch, orphan, upgrade = commands("Grow the volumes")
    ok(patch)
    before = pods()
    ok(orphan)
    assert pods() == before, "deleting the StatefulSet must not delete a pod"
    ok(upgrade)
    template = listed("statefulsets")["quell"]["spec"]["volumeClaimTemplates"][0]
    for claim in (template, *(listed("pvc")[f"data-quell-{n}"] for n in range(3))):
        assert claim["spec"]["resources"]["requests"]["storage"] == "40Gi"
    eventually(lambda: sum("ownerReferences" in pod["metadata"] for name, pod
                           in listed("pods").items() if name in VOTERS) == 3, "adopted", every=1)


@on_kubernetes
def test_healthy_updates_with_a_dns_cache(kube):
    """Each voter returns at a new address, which the others resolve up to 30 seconds later."""
    release = Release(kube)
    kube.cache_dns(30)
    with release.no_request_fails("helm upgrade"):
        old = kube.pods
        release.upgrade(f"--set {ENDLESS}")
        release.wait_until_replaced(old, VOTERS[:3])
    with release.no_request_fails("two voters deleted together"):
        old = kube.pods
        kube.ok("kubectl delete pod quell-1 quell-2 --wait=false")
        release.wait_until_replaced(old, VOTERS[1:3])


@on_kubernetes
def test_update_while_a_voter_is_down(kube):
    """Kubernetes deletes the last voter regardless. The second update's image cannot be pulled."""
    release = Release(kube, voters={"stopWaitSeconds": 86400, "readyDelaySeconds": 0})
    release.lose("quell-0", with_volume=True)
    eventually(lambda: "voter" in kube.pods["quell-0"].probed, "quell-0 does not vote")
    with release.no_request_fails("an update that waits for the repair"):
        old = kube.pods
        release.upgrade("--set voters.stopWaitSeconds=60")
        eventually(old["quell-2"].deleted.is_set, "the deletion")
        outlast(15)
        assert old["quell-2"].is_running()
        kube.ok("quell voters replace quell-0", "quell-1")
        release.wait_until_replaced(old, VOTERS[:3])

    release.lose("quell-0")
    last = kube.pods["quell-2"]
    with release.no_request_fails("until the hook's limit"):
        release.upgrade("--set image.tag=missing")
        eventually(last.deleted.is_set, "the deletion")
        outlast(60, since=last.deleted_at)
    eventually(lambda: not last.is_running(), "the limit")
    assert last.hook_code == 3


@on_kubernetes
def test_five_voters(kube):
    """Growing as the guide says, an update within Helm's default timeout, and two voters down."""
    release, old = Release(kube), kube.pods
    five = f"--set voters.count=5,{ENDLESS}"
    release.upgrade(five)
    eventually(lambda: kube.shell("quell voters add quell-3 quell-4", "quell-0").returncode == 0,
               "five voters", every=2)
    release.wait_until_replaced(old, VOTERS)
    kube.cache_dns(30)
    with release.no_request_fails("helm upgrade --wait"):
        old = kube.pods
        release.upgrade(five + ",podAnnotations.update=second --wait")
        release.wait_until_replaced(old, VOTERS)
    release.lose("quell-0")
    release.lose("quell-1")
    with release.no_request_fails("a restart while two are down"):
        old = kube.pods
        kube.ok("kubectl rollout restart statefulset quell")
        eventually(old["quell-4"].deleted.is_set, "the deletion")
        outlast(15)
        assert old["quell-4"].is_running()
        kube.held.remove("quell-0")
        release.wait_until_replaced(old, ["quell-4"])


@on_kubernetes
def test_services(kube):
    """The address in the notes serves every route, and workers leave a pod that is cut off."""
    release = Release(kube, voters={"readyDelaySeconds": 0})
    url, bulk = re.findall(r"https://[\w-]+\.default\.svc:8100", release.notes)

    def every_route_works():
        release.wait_until_served("quell-voters")
        for _ in range(30):
            with Client([url], release.key, tls=release.tls) as client:
                assert client.preferences(address(), stream="marketing")
                client.history(address())
    every_route_works()

    workers = [Client([bulk], release.key, tls=release.tls) for _ in range(30)]

    def unknowns():
        return sum(one.check(address(), stream="marketing").is_unknown for one in workers)
    assert unknowns() == 0
    cache = next(pod for name, pod in kube.pods.items() if "-caches-" in name
                 and kube.ok("ss -Htn state established sport = :8100", name))
    kube.ok(CUT, cache.name)
    eventually(lambda: not cache.is_ready, "the cache pod leaves the Service")
    release.wait_until_served()
    unknowns()
    assert unknowns() == 0

    # A voter that is cut off can store opt-outs, but must leave while others answer checks.
    kube.ok(CUT, "quell-1")
    eventually(lambda: not kube.pods["quell-1"].is_ready, "the voter leaves the Services")
    every_route_works()
    release.wait_until_served()
    with release.no_request_fails("one voter cut off"):
        outlast(10)
    assert not kube.pods["quell-1"].is_ready

    release.lose("quell-1")
    every_route_works()


@on_kubernetes
def test_clicks_without_a_majority(kube):
    """The last voter stays in `quell-optouts`, also after a restart and while others return."""
    release = Release(kube)
    release.kill("quell-0")
    release.kill("quell-1")
    release.wait_for_clicks()
    with release.no_request_fails("two voters down", only_clicks=True):
        eventually(lambda: "lease" in kube.pods["quell-2"].probed, "the lease expires")
        outlast(10)
    old = kube.pods
    kube.ok("kubectl delete pod quell-2")
    release.wait_until_replaced(old, ["quell-2"])
    release.wait_for_clicks()
    with release.no_request_fails("the majority returns", only_clicks=True):
        kube.held.clear()
        release.wait_until_served()
        outlast(10)


@pytest.mark.skipif(not RELEASED.exists(), reason="needs 0.9.0; run `make release-check`")
@on_kubernetes
def test_upgrade_from_0_9_0_stop_and_start(kube):
    """The old image stops, its certificate stays until it is renewed, and a full stop is quick."""
    kube.ok(f"git -C '{ROOT}' archive --prefix old/ 47a15c22 Deploy | tar x")
    kube.add_image("0.9.0", RELEASED)
    release, reader = Release(kube, f"old/{CHART}"), address()
    assert release.opt_out(reader) == "stored"
    upgrade = f"helm upgrade quell {CHART} --reuse-values --set {ENDLESS}"

    # The new chart with the old image first, so that the next update runs the hook on that image.
    for more, version in (",image.tag=0.9.0,voters.readyDelaySeconds=0", "0.9.0"), (
            ",image.tag=,voters.readyDelaySeconds=35", quell("--version").stdout.split()[1]):
        old = kube.pods
        assert "https://quell-voters.default.svc:8100" in kube.ok(upgrade + more)
        release.wait_until_replaced(old, VOTERS[:3])
        assert [old[name].hook_code for name in VOTERS[:3]] == [0, 0, 0]
        metrics = call(kube.pods["quell-0"].ip + ":8107", "GET", "/metrics").text
        assert f'version="{version}"' in metrics

    def served():
        return {ssl.get_server_certificate((kube.pods[name].ip, 8100)) for name in VOTERS[:3]}

    *trust, replace = commands("Renew the certificate")
    earlier = served()
    kube.ok("\n".join(trust))
    mounted = base64.b64decode(kube.get("secrets/quell-internal-tls")["data"]["ca.crt"])
    release.tls = ssl.create_default_context(cadata=mounted.decode())
    assert release.check(reader) == "deny"
    with release.no_request_fails("a new certificate"):
        kube.ok(replace)
        for name in VOTERS[:3]:
            kube.pods[name].update_secrets()
        eventually(lambda: not served() & earlier, "the new certificate without a restart", every=1)
    kube.ok(upgrade)
    assert base64.b64decode(kube.get("secrets/quell-internal-tls")["data"]["ca.crt"]) == mounted

    old = kube.pods
    kube.note("a full stop begins")
    kube.ok("kubectl scale statefulset quell --replicas 0")
    eventually(lambda: not any(old[name].is_alive() for name in VOTERS[:3]), "a full stop")
    kube.cache_dns(30)
    kube.note("a cold start begins")
    kube.ok("kubectl scale statefulset quell --replicas 3")
    release.wait_until_replaced(old, VOTERS[:3])
    eventually(lambda: release.check(reader, "quell-voters") == "deny", "the opt-out")
    kube.note("uninstalling begins")
    kube.ok("helm uninstall quell")
    eventually(lambda: not any(pod.is_running() for pod in kube.pods.values()), "no pod runs")
