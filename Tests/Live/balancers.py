"""Starts the load balancer configurations of the Deploy folder."""

import re
import subprocess

from cluster import ROOT

FOLDER = ROOT / "Deploy" / "balancer"


def filled(name, nodes, port, certificate):
    """The shipped file with this machine's addresses; each that is replaced must be there.

    Without a certificate, the balancer serves plain HTTP.
    """
    text = (FOLDER / name).read_text()
    changes = [(f"10.0.0.{number}:8100", node.http) for number, node in enumerate(nodes, 1)]
    if name == "haproxy.cfg":
        changes += [("bind :443", f"bind 127.0.0.1:{port}"), ("/etc/haproxy", str(certificate))]
    else:
        changes += [("listen 443", f"listen 127.0.0.1:{port}"), ("/etc/nginx", str(certificate))]
    for old, new in changes:
        assert old in text, f"{name} has no {old}"
        text = text.replace(old, new)
    if certificate is None:
        text = re.sub(r" ssl (crt .*|http2)| *ssl_certificate.*", "", text)
    return text


def with_full_node(name, text, address, authority=None):
    """Enables the lines for a site's full node, which has TLS if it has an authority."""
    if name == "nginx.conf" and authority:
        text = re.sub(r"(?m)^( *)#tls ", r"\1", text)
    else:
        text = re.sub(r"# (server .*10\.1\.0\.1)", r"\1", text)
    if not authority:
        text = re.sub(r" ssl verify .*", "", text)
    return (text.replace("10.1.0.1:8100", address).replace("n1.example.com", "localhost")
            .replace("/etc/ssl/certs/ca-certificates.crt", str(authority)))


def started(name, text, folder):
    """The balancer's process, in the foreground."""
    if name == "haproxy.cfg":
        (folder / name).write_text(text)
        return subprocess.Popen(["/usr/sbin/haproxy", "-db", "-f", folder / name])
    (folder / name).write_text(
        f"daemon off;\npid {folder}/nginx.pid;\nevents {{}}\nhttp {{\naccess_log off;\n"
        + "client_body_buffer_size 1m;\n"  # A worker cannot write below pytest's folder.
        + "".join(f"{kind}_temp_path {folder}/{kind};\n" for kind in (
            "client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        + text + "}\n")
    return subprocess.Popen(["/usr/sbin/nginx", "-p", folder, "-e", "stderr", "-c", folder / name])
