"""Certificates and revocation lists made by openssl, and connections that show them."""

import contextlib
import itertools
import os
import pathlib
import shlex
import shutil
import socket
import ssl
import subprocess
import tempfile
import time
import unittest

import harness
from harness import rawclient

CA = "basicConstraints=critical,CA:true\nkeyUsage=keyCertSign,cRLSign\n"
LEAF = "basicConstraints=CA:false\n"
HOST = LEAF + "subjectAltName=DNS:localhost,IP:127.0.0.1\n"
DAY = 86_400
CONFIGURATION = """[ca]
default_ca=own
[own]
database=index
serial=serial
new_certs_dir=.
default_md=default
default_crl_days=30
policy=policy
[policy]
commonName=optional
"""


def curve(bits):
    return f"EC -pkeyopt ec_paramgen_curve:P-{bits}"


def rsa(bits):
    return f"RSA -pkeyopt rsa_keygen_bits:{bits}"


class Folder:
    """Each certificate is NAME.crt and NAME.key, and NAME.pem with its chain and key."""

    def __init__(self):
        self.path = pathlib.Path(tempfile.mkdtemp(prefix="aviary-certificates-"))
        self.serials = itertools.count(0x1000)
        (self / "ca.cnf").write_text(CONFIGURATION)

    def __truediv__(self, name):
        return self.path / name

    def openssl(self, line, check=True):
        # Loading the system's CAs would take most of the time.
        done = subprocess.run(["openssl", *shlex.split(line)], cwd=self.path, capture_output=True, text=True,
                              env=dict(os.environ, SSL_CERT_FILE=os.devnull))
        if check and done.returncode:
            raise AssertionError(f"openssl {line}: {done.stderr}")
        return done.returncode == 0

    def join(self, target, *names):
        """Replaces the file atomically."""
        (self / "joined").write_bytes(b"".join((self / name).read_bytes() for name in names))
        return (self / "joined").rename(self / target)

    def issue(self, name, by=None, ext=LEAF, *, key=None, key_of=None, subject=None, options="", chain=(), valid=None):
        """Without `ext` it is of version 1. `valid` is its beginning and end, in seconds from now."""
        if key_of:
            self.join(f"{name}.key", f"{key_of}.key")
        else:
            self.openssl(f"genpkey -algorithm {key or curve(256)} -out {name}.key")
        (self / "ext").write_text(ext)
        self.openssl(f"req -new -key {name}.key -subj '{subject or '/CN=' + name}' -out request")
        common = f"-in request -out {name}.crt {'-extfile ext' if ext else ''}"
        if valid:
            (self / "index").write_text("")
            (self / "serial").write_text(f"{next(self.serials):X}\n")
            start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + offset)) for offset in valid)
            signer = f"-cert {by}.crt -keyfile {by}.key" if by else f"-selfsign -keyfile {name}.key"
            self.openssl(f"ca -config ca.cnf -batch -notext {signer} -startdate {start} -enddate {end} {common}")
        else:
            signer = f"-CA {by}.crt -CAkey {by}.key" if by else f"-signkey {name}.key"
            self.openssl(f"x509 -req {signer} -days 90 -set_serial {next(self.serials)} {options} {common}")
        self.join(f"{name}.pem", *(f"{each}.crt" for each in (name, *chain)), f"{name}.key")
        return name

    def revoke(self, issuer, *names):
        """Returns the name of the list."""
        (self / "index").write_text("")
        command = f"ca -config ca.cnf -cert {issuer}.crt -keyfile {issuer}.key"
        for name in names:
            self.openssl(f"{command} -revoke {name}.crt")
        self.openssl(f"{command} -gencrl -out {issuer}.crl")
        return f"{issuer}.crl"

    def context(self, name, protocol=ssl.PROTOCOL_TLS_CLIENT):
        """Shows the certificate however weak it is, and accepts any peer."""
        context = ssl.SSLContext(protocol)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        context.set_ciphers("DEFAULT:@SECLEVEL=0")
        context.load_cert_chain(self / f"{name}.pem")
        return context

    def stores(self, key="server.pem", trust="ca.crt", prefix="ssl."):
        return f"{prefix}keyStore.location={self / key}", f"{prefix}trustStore.location={self / trust}"


def gets_session(port, context):
    try:
        client = rawclient.RawClient(("127.0.0.1", port), tls=context, limit=60)
    except (ssl.SSLError, ConnectionError):
        return False
    client.abandon()
    return True


def answer(port, context, request, **options):
    """The first bytes of the answer; none if the certificate is refused."""
    with (contextlib.suppress(ssl.SSLError, ConnectionError),
          context.wrap_socket(socket.create_connection(("127.0.0.1", port), 60), **options) as connection):
        connection.sendall(request)
        return connection.recv(100)
    return b""


def aviary(*arguments, **options):
    return subprocess.run([harness.BIN / "aviary", *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=120, **options)


class CertificateCase(unittest.TestCase):
    """Has a CA, and certificates of it for a server and a client."""

    def setUp(self):
        self.folder = Folder()
        self.addCleanup(shutil.rmtree, self.folder.path)
        self.folder.issue("ca", ext=CA)
        self.folder.issue("server", "ca", HOST)
        self.folder.issue("client", "ca")

    def secure_server(self, *settings, template=None):
        """A server that is yet to be started, with TLS on its `secure_port`."""
        port = harness.free_port()
        own = (f"secureClientPort={port}", "secureClientPortAddress=127.0.0.1", harness.NETTY_FACTORY)
        server = harness.Server((*own, *settings), template)
        server.secure_port = port
        self.addCleanup(server.stop)
        return server
