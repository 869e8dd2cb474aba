"""Certificate authorities and certificates for tests of TLS."""

import dataclasses
import datetime
import ipaddress
import ssl
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa

PEM = serialization.Encoding.PEM


@dataclasses.dataclass
class Issued:
    """The files of a certificate and its key, and the certificate as a handshake shows it."""

    cert: Path
    key: Path
    der: bytes


def subject(name):
    """A distinguished name with only a common name."""
    return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])


def alternative(name):
    """A host name or an IP address as a subject alternative name."""
    try:
        return x509.IPAddress(ipaddress.ip_address(name))
    except ValueError:
        return x509.DNSName(name)


class Authority:
    """A root authority in a folder, or an intermediate one below `parent`."""

    def __init__(self, folder, name="ca", parent=None, days=(-1, 365)):
        self.folder, self.name = folder, name
        self.key = ec.generate_private_key(ec.SECP256R1())
        usage = x509.KeyUsage(False, False, False, False, False, True, True, False, False)
        own = (parent or self).sign(
            name, self.key, days, x509.BasicConstraints(True, None), usage).public_bytes(PEM)
        self.chain = own if parent else b""
        self.file = folder / f"{name}.pem"
        self.file.write_bytes(own)

    def sign(self, name, key, days, *extensions):
        """A certificate that is valid between two numbers of days from now."""
        now = datetime.datetime.now(datetime.timezone.utc)
        made = x509.CertificateBuilder(
            subject(self.name), subject(name), key.public_key(), x509.random_serial_number()
        ).not_valid_before(now + datetime.timedelta(days[0])).not_valid_after(
            now + datetime.timedelta(days[1]))
        for extension in (
                *extensions, x509.SubjectKeyIdentifier.from_public_key(key.public_key()),
                x509.AuthorityKeyIdentifier.from_issuer_public_key(self.key.public_key())):
            made = made.add_extension(extension, isinstance(extension, x509.BasicConstraints))
        return made.sign(self.key, hashes.SHA256())

    def issue(self, file, *names, days=(-1, 30), rsa_bits=None, password=None):
        """Writes FILE.pem and FILE.key for these names, by default for loopback."""
        key = (rsa.generate_private_key(65537, rsa_bits) if rsa_bits
               else ec.generate_private_key(ec.SECP256R1()))
        names = [alternative(name) for name in names or ("localhost", "127.0.0.1")]
        made = self.sign(file, key, days, x509.SubjectAlternativeName(names))
        issued = Issued(self.folder / f"{file}.pem", self.folder / f"{file}.key",
                        made.public_bytes(serialization.Encoding.DER))
        issued.key.write_bytes(key.private_bytes(
            PEM, serialization.PrivateFormat.PKCS8,
            serialization.BestAvailableEncryption(password) if password
            else serialization.NoEncryption()))
        issued.cert.write_bytes(made.public_bytes(PEM) + self.chain)
        return issued

    def context(self, client=None):
        """A client's context that trusts this authority, with a client certificate if given."""
        context = ssl.create_default_context(cafile=self.file)
        if client:
            context.load_cert_chain(client.cert, client.key)
        return context


def client_hello():
    """The first bytes that a TLS client sends."""
    outgoing = ssl.MemoryBIO()
    session = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(
        ssl.MemoryBIO(), outgoing, server_hostname="localhost")
    try:
        session.do_handshake()
    except ssl.SSLWantReadError:
        return outgoing.read()
    raise AssertionError("a handshake finished without a server")
