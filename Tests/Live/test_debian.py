"""Docs/operating/deploy.md as it is printed, on Debian 12 machines without Swift.

Some minutes, most of them downloads; with QUELL_LIVE=full only.
"""

import re
import time

import pytest

from cluster import ROOT, eventually
from debian import Debians, missing, packed

pytestmark = pytest.mark.integration

CLICK = """
quell check ada@example.com --stream marketing
curl -fs -d List-Unsubscribe=One-Click "{link}"
quell check ada@example.com --stream marketing || echo "exit $?"
"""


@pytest.fixture(scope="module")
def machines(tmp_path_factory, full):
    """Four of them, and the tarball in the /srv of the last."""
    if not full:
        pytest.skip("downloads a Debian; in the full form: QUELL_LIVE=full")
    if program := missing():
        pytest.skip(f"{program} is not installed; run `make test-integration`")
    tarball = packed()
    made = Debians(tmp_path_factory.mktemp("debian"), 4)
    try:
        made["n4"].ok("mkdir /srv/tarball; chmod 777 /srv/tarball")
        target = made["n4"].folder / "srv" / "tarball" / "quell.tar.gz"
        target.write_bytes(tarball.read_bytes())
        yield made
    finally:
        made.close()


def clicked(machine, link, url="http://127.0.0.1:8100"):
    """Allowed before the click, denied after it; the link leads to a node and not to a balancer."""
    link = re.sub("https://[^/]+", url, link)
    text = machine.type(CLICK.format(link=link))
    return re.search(r"(?s)^allow\t.*You are unsubscribed.*^deny\t.*^exit 1", text, re.M)


def ready(machine):
    """Waits for its node."""
    probe = "curl -fs http://127.0.0.1:8101/readyz || curl -fsk https://127.0.0.1:8101/readyz"
    eventually(lambda: machine.run(probe).returncode == 0, f"{machine.name} is ready", every=0.1)


def test_the_tarball_as_a_normal_user(machines, figure):
    """Unpacked, `init`, the line that it prints; no root, nothing installed."""
    begun = time.monotonic()
    machines["n4"].ok("""
        adduser --quiet --disabled-password --gecos '' ada
        su ada -c '
            cd /srv/tarball; tar -xzf quell.tar.gz; export PATH=$(echo $PWD/quell-*/bin):$PATH
            quell init --public-url http://127.0.0.1:8100 >said
            $(tail -n 1 said | cut -d : -f 2) >log 2>&1 & echo $! >/srv/tarball/pid'
        """)
    admin = "QUELL_ADMIN_URL=127.0.0.1:8101 QUELL_ADMIN_KEY=@keys/admin.key"
    text = machines["n4"].ok(f"""
        cd /srv/tarball; export PATH=$(echo $PWD/quell-*/bin):$PATH
        until {admin} quell tenant add acme; do sleep 0.1; done
        {admin} quell stream add marketing --tenant acme
        {admin} quell key add worker --tenant acme --scopes check,link >worker.key
        export QUELL_URL=127.0.0.1:8100 QUELL_API_KEY=@worker.key
        until curl -fs http://127.0.0.1:8101/readyz; do sleep 0.1; done
        """ + CLICK.format(
            link='$(quell link ada@example.com --stream marketing | head -1)'))
    assert "You are unsubscribed" in text and "exit 1" in text, text
    figure(f"unpacked and clicked in {time.monotonic() - begun:.1f} s")
    machines["n4"].ok("kill $(cat /srv/tarball/pid); rm -r /srv/tarball")


def test_install(machines, figure):
    """A cluster of one by three commands, on a machine without Swift."""
    first = machines["n1"]
    assert first.run("command -v swift || ls -d /opt/swift").returncode != 0
    begun = time.monotonic()
    machines.follow("Install a single node")
    link = machines.follow("Create a tenant", url="127.0.0.1:8100")[-1].splitlines()[0]
    ready(first)
    assert clicked(first, link)
    figure(f"installed and clicked in {time.monotonic() - begun:.1f} s")
    assert first.ok("stat -c %U /proc/$(systemctl show -P MainPID quell)") == "quell\n"
    first.ok("systemctl stop quell; rm -r /var/lib/quell/*")
    assert first.run("systemctl start quell").returncode != 0, "no second cluster on an empty disk"
    assert first.ok("ls /etc/quell/founding").startswith("founded-")
    first.ok("apt-get purge -y quell; test -e /var/lib/quell/state.mdb; test -e /etc/quell/keys")
    first.ok("rm -r /etc/quell /var/lib/quell")


def test_three_nodes_and_one_more(machines, figure):
    """The cluster of the page; then a fourth node, a lost disk, and what operators type daily."""
    begun = time.monotonic()
    machines.issue_certificates()
    for name in ("n1", "n2", "n3", "n4"):
        machines.follow("Deploy with TLS", 0, on=name)
    machines.follow("Deploy with TLS", 1)
    first = machines["n1"]
    eventually(lambda: first.run("sudo quell tenant list").returncode == 0, "founded", every=0.2)
    link = machines.follow("Create a tenant")[-1].splitlines()[0]
    for name in ("n1", "n2", "n3"):
        ready(machines[name])
    assert clicked(first, link, "https://n3.example.com:8100")
    figure(f"three nodes installed and clicked in {time.monotonic() - begun:.1f} s")

    machines.follow("Add a node")
    ready(machines["n4"])
    assert "n4\talive" in first.ok("sudo quell members")

    machines["n2"].ok("systemctl stop quell; rm -r /var/lib/quell/*")
    machines.follow("Replace a failed disk")
    ready(machines["n2"])
    eventually(lambda: first.ok("sudo quell voters list").count("seated") == 3, "seated")
    assert first.run("sudo quell status").returncode == 0

    pid = "systemctl show -P MainPID quell"
    before = first.ok(pid)
    first.ok("sudo apt-get install -y --reinstall ./quell_*.deb")
    assert first.ok(pid) not in (before, "0\n"), "a new package starts the node again"
    ready(first)
    figure("doctor: " + first.run("sudo quell doctor").stdout.replace("\n", "; "))


def test_two_balancers_with_one_address(machines, figure):
    """keepalived.conf and haproxy.cfg as shipped, on n1 and n2: whoever has the address may go."""
    shipped, network = ROOT / "Deploy" / "balancer", machines.network
    shared = network.host(99)
    certificate = machines["n1"].ok("""
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 \
            -subj /CN=unsubscribe.example.com -keyout key -out certificate 2>/dev/null
        cat certificate key""")
    haproxy = (shipped / "haproxy.cfg").read_text()
    for at in range(3):
        assert f"10.0.0.{at + 1}:8100" in haproxy
        haproxy = haproxy.replace(
            f"10.0.0.{at + 1}:8100", f"{network.host(at)}:8100 ssl verify none")
    keepalived = (shipped / "keepalived.conf").read_text().replace("10.0.0.100", shared)
    assert shared in keepalived
    second = keepalived.replace("state MASTER", "state BACKUP").replace(
        "priority 100", "priority 90")
    for name, text in (("n1", keepalived), ("n2", second)):
        etc = machines[name].folder / "etc"
        (etc / "haproxy" / "haproxy.cfg").write_text(haproxy)
        (etc / "haproxy" / "quell.pem").write_text(certificate)
        (etc / "keepalived" / "keepalived.conf").write_text(text)
        machines[name].ok("systemctl restart haproxy keepalived")

    def holders():
        return [name for name in ("n1", "n2")
                if f" {shared}/" in machines[name].ok("ip -4 -o addr show eth0")]

    def answers():
        return machines["n3"].run(
            f"curl -fsk --max-time 2 https://{shared}/readyz").returncode == 0
    eventually(lambda: holders() == ["n1"] and answers(), "n1 has the address", every=0.2)
    for gone, left in (("systemctl stop haproxy", "its HAProxy ended"),
                       ("systemctl stop keepalived", "the machine went away")):
        machines["n1"].ok(gone)
        begun = time.monotonic()
        eventually(lambda: holders() == ["n2"] and answers(), "n2 has it", every=0.1)
        figure(f"{left}: answered again after {time.monotonic() - begun:.1f} s")
        machines["n1"].ok("systemctl start haproxy keepalived")
        eventually(lambda: holders() == ["n1"] and answers(), "n1 again", every=0.2)
