"""Generated certificate chains on every port and in the Swift client, beside Apache 3.9 and `openssl verify`."""

import contextlib
import dataclasses
import socket
import ssl
import struct
import subprocess

import harness
from harness import admin, certificates, ensembles
from harness.certificates import CA, DAY, LEAF, curve, rsa
from harness.marks import needs_apache_39, needs_openssl, not_in_ci

PSS = "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:"
NO_IDS = "authorityKeyIdentifier=none\nsubjectKeyIdentifier=none\n"
NO_SIGNING = "basicConstraints=critical,CA:true\nkeyUsage=critical,digitalSignature\n"
PAST, FUTURE = (-2 * DAY, -DAY), (DAY, 2 * DAY)
# An observer's introduction, and the type of a leader's answer.
OBSERVER_INFO = struct.pack(">iqiqiqi", 16, 0, 20, 9, 0x10000, 0, -1)
LEADER_INFO = struct.pack(">i", 17)


@dataclasses.dataclass
class Row:
    name: str
    # What the log says of a client that shows it; None: it is accepted.
    refusal: str | None = None
    # Whether a server may show it, where that is different.
    for_servers: bool | None = None
    # Words of docs/compatibility.md, where Apache decides otherwise.
    documented: str | None = None


class Table:
    def __init__(self, folder):
        self.folder = folder
        self.issue = folder.issue
        self.trusted = ["ca"]
        self.rows = [*self.algorithms(), *self.leaves(), *self.issuers(), *self.constraints(), *self.paths(),
                     *self.revoked()]
        folder.join("trust.pem", *(f"{name}.crt" for name in self.trusted))

    def trust(self, name, by=None, ext=CA, **options):
        self.trusted.append(self.issue(name, by, ext, **options))
        return name

    def below(self, name, issuer_ext, ext=LEAF, issuer=None, **options):
        """A leaf with an intermediate of its own."""
        self.issue(f"{name}-ca", "ca", issuer_ext, **(issuer or {}))
        return self.issue(name, f"{name}-ca", ext, chain=[f"{name}-ca"], **options)

    def deep(self, name, count, root="ca", first=CA, order=-1):
        chain = [self.issue(f"{name}-0", root, first)]
        for number in range(1, count):
            chain.append(self.issue(f"{name}-{number}", chain[-1], CA))
        return self.issue(name, chain[-1], chain=chain[::order])

    def algorithms(self):
        issue, trust = self.issue, self.trust
        trust("rsa-ca", key=rsa(2048))
        for name, key in {"rsa": rsa(2048), "p384": curve(384), "p521": curve(521), "ed25519": "ED25519"}.items():
            yield Row(issue(name, "ca", key=key))
            yield Row(issue(f"by-{name}", trust(f"{name}-root", key_of=name)))
        yield Row(issue("pss", "rsa-ca", options=PSS + "32"))
        yield Row(issue("pss-sha512-long-salt", "rsa-ca", options=f"-sha512 {PSS}max"))
        yield Row(issue("pss-root", trust("pss-ca", key_of="rsa-ca", options=PSS + "max")))
        issue("not-rsa-ca", ext=CA, key_of="rsa", subject="/CN=rsa-ca")
        yield Row(issue("pss-forged", "not-rsa-ca", LEAF + NO_IDS, options=PSS + "max"), "signature is not its")
        yield Row(issue("sha1", "rsa-ca", options="-sha1"))
        yield Row(issue("md5", "rsa-ca", options="-md5"), "signed with MD5")
        yield Row(issue("rsa-768", "ca", key=rsa(768)), "RSA key of 768 bits")
        yield Row(issue("rsa-1024", "ca", key=rsa(1024)), "RSA key of 1024 bits", documented="2048 bits")
        yield Row(issue("by-rsa-1024", trust("small-ca", key_of="rsa-1024")), "1024 bits", documented="2048 bits")
        yield Row(issue("ed448", "ca", key="ED448"), "not RSA, ECDSA or Ed25519", documented="Ed448")
        yield Row(issue("pss-key", "ca", key="RSA-PSS"), "not RSA, ECDSA or Ed25519", documented="RSASSA-PSS")

    def leaves(self):
        def leaf(name, ext="", **options):
            return self.issue(name, "ca", LEAF + ext, **options)

        yield Row(leaf("plain"))
        yield Row(self.issue("version-1", "ca", ""))
        yield Row(leaf("expired", valid=PAST), "expired on")
        yield Row(leaf("early", valid=FUTURE), "is not valid before")
        yield Row(leaf("both-purposes", "extendedKeyUsage=critical,clientAuth,serverAuth"))
        yield Row(leaf("any-purpose", "extendedKeyUsage=anyExtendedKeyUsage"))
        yield Row(leaf("client-only", "extendedKeyUsage=clientAuth"), for_servers=False)
        yield Row(leaf("server-only", "extendedKeyUsage=serverAuth"), "extended key usage", for_servers=True)
        yield Row(leaf("code-signing", "extendedKeyUsage=codeSigning"), "extended key usage")
        yield Row(leaf("enciphers-only", "keyUsage=critical,keyEncipherment", key_of="rsa"), "digitalSignature")
        yield Row(leaf("netscape-client", "nsCertType=client"), for_servers=False)
        yield Row(leaf("netscape-server", "nsCertType=server"), "nsCertType", for_servers=True)
        yield Row(leaf("unknown-extension", "1.2.3.4=DER:0500"))
        yield Row(leaf("unknown-critical", "1.2.3.4=critical,DER:0500"), "critical extension")
        yield Row(leaf("critical-policies", "certificatePolicies=critical,1.2.3.4"))
        yield Row(leaf("no-subject", "subjectAltName=critical,DNS:app.example", subject="/"))
        yield Row(leaf("no-name", subject="/"), "has no subject", for_servers=True)
        yield Row(leaf("named-like-its-ca", NO_IDS, subject="/CN=ca"))
        yield Row(self.issue("self-signed"), "which is not in")
        yield Row(self.issue("self-signed-as-ca", ext=LEAF + NO_IDS, subject="/CN=ca"), "signature is not its")
        yield Row(self.trust("pinned", ext=LEAF))
        yield Row(self.trust("pinned-expired", ext=LEAF, valid=PAST))

    def issuers(self):
        issue, trust, below = self.issue, self.trust, self.below
        yield Row(below("intermediate", CA))
        yield Row(below("by-a-client", LEAF), "is not a CA")
        yield Row(below("by-version-1", ""), " CA")
        yield Row(below("by-no-constraints", "keyUsage=keyCertSign"), "is not a CA")
        yield Row(below("by-non-signer", NO_SIGNING), "keyCertSign")
        yield Row(below("by-expired", CA, issuer={"valid": PAST}), "expired on")
        yield Row(below("by-early", CA, issuer={"valid": FUTURE}), "is not valid before")
        yield Row(below("by-unknown-critical", CA + "1.2.3.4=critical,DER:0500"), "critical extension")
        yield Row(below("by-server-ca", CA + "extendedKeyUsage=serverAuth"))
        yield Row(issue("by-pinned", "pinned"), "is not a CA")
        yield Row(issue("by-pinned-version-1", trust("old", "ca", "")), " CA", documented="version 1")
        yield Row(issue("by-non-signing-root", trust("non-signing-root", ext=NO_SIGNING)), "keyCertSign")
        yield Row(issue("by-expired-root", trust("expired-root", valid=PAST)))
        yield Row(issue("by-trusted-intermediate", trust("trusted-intermediate", issue("other", ext=CA))))
        yield Row(issue("stranger", "other", chain=["other"]), "which is not in")
        yield Row(issue("by-impostor", issue("impostor", ext=CA, subject="/CN=ca")), "with another key")
        yield Row(issue("forged", "impostor", LEAF + NO_IDS), "signature is not its")
        yield Row(issue("issuer-in-capitals", issue("capitals", ext=CA, key_of="ca", subject="/CN=CA")))

    def constraints(self):
        def limited(name, limit, names="", subject="/CN=some app"):
            ext = LEAF + (f"subjectAltName={names}" if names else "")
            return self.below(name, f"{CA}nameConstraints=critical,{limit}", ext, subject=subject)

        dns, net, out = "permitted;DNS:example.org", "permitted;IP:10.0.0.0/255.0.0.0", "name constraints"
        directory = "permitted;dirName:d\n[d]\nO=acme"
        yield Row(limited("dns-in", dns, "DNS:a.example.org"))
        yield Row(limited("dns-out", dns, "DNS:badexample.org"), out)
        yield Row(limited("dns-excluded", "excluded;DNS:example.org", "DNS:a.example.org"), out)
        yield Row(limited("common-name-in", dns, subject="/CN=a.example.org"))
        yield Row(limited("common-name-out", dns, subject="/CN=localhost"), out)
        yield Row(limited("address-in", f"{net},{dns}", "IP:10.1.2.3,DNS:example.org"))
        yield Row(limited("address-out", net, "IP:127.0.0.1"), out)
        yield Row(limited("address-excluded", net.replace("permitted", "excluded"), "IP:10.1.2.3"), out)
        yield Row(limited("mail-in", "permitted;email:example.org", "email:a@example.org"))
        yield Row(limited("mail-out-after-address", f"{net},permitted;email:a.org", "IP:10.1.2.3,email:a@b.org"), out)
        yield Row(limited("directory-in", directory, subject="/O=acme/CN=app"))
        yield Row(limited("directory-out", directory, subject="/O=other/CN=app"), out)
        root = self.trust("limited-root", ext=f"{CA}nameConstraints=critical,{dns}")
        yield Row(self.issue("outside-root", root, LEAF + "subjectAltName=DNS:b.org"), out, documented="constraints")
        explicit = CA + "certificatePolicies=1.2.3.4\npolicyConstraints=critical,requireExplicitPolicy:0"
        yield Row(self.below("policy-met", explicit, LEAF + "certificatePolicies=1.2.3.4"))
        yield Row(self.below("policy-missing", explicit), "explicit policy")
        yield Row(self.below("inhibits-any-policy", CA + "inhibitAnyPolicy=critical,0"))

    def paths(self):
        issue, last = self.issue, CA.replace("CA:true", "CA:true,pathlen:0")
        yield Row(self.deep("four-deep", 4))
        yield Row(self.deep("out-of-order", 3, order=1))
        yield Row(self.deep("too-deep", 10), "more than 10")
        yield Row(self.deep("past-path-length", 2, first=last), "path length")
        yield Row(self.deep("past-root", 1, self.trust("last-root", ext=last)), "path length", documented="path length")
        yield Row(issue("with-root", "intermediate-ca", chain=["intermediate-ca", "ca"]))
        yield Row(issue("without-intermediate", "intermediate-ca"), "which is not in")
        yield Row(issue("with-unrelated", "ca", chain=["other"]))
        issue("old-copy", "ca", CA, key_of="intermediate-ca", subject="/CN=intermediate-ca", valid=PAST)
        yield Row(issue("renewed-intermediate", "intermediate-ca", chain=["old-copy", "intermediate-ca"]))
        issue("cross", "ca", CA, key_of="other", subject="/CN=other")
        yield Row(issue("cross-signed", "other", chain=["other", "cross"]))
        for name in ("one", "two"):
            yield Row(issue(f"rotated-{name}", self.trust(f"twin-{name}", subject="/CN=twin")), documented="one name")
        yield Row(issue("rotated-without-ids", "twin-one", LEAF + NO_IDS), documented="one name")
        maze = [issue(f"maze-{n}", ext=f"{CA}subjectAltName=DNS:n{n}", key_of="other", subject="/CN=maze")
                for n in range(9)]
        yield Row(issue("lost-in-a-maze", maze[0], chain=maze), "which is not in")

    def revoked(self):
        names = [
            self.issue("revoked", "ca"), self.trust("revoked-pinned", "ca", LEAF), self.below("revoked-issuer", CA),
            self.issue("revoked-anchor", self.trust("revoked-trusted-ca", "ca")),
            self.issue("revoked-by-intermediate", "intermediate-ca", chain=["intermediate-ca"]),
        ]
        self.folder.join(
            "all.crl", self.folder.revoke("ca", *names[:2], "revoked-issuer-ca", "revoked-trusted-ca"),
            self.folder.revoke("intermediate-ca", names[-1]))
        return (Row(name, "is revoked", documented="crlFile") for name in names)


@needs_openssl
class Chains(certificates.CertificateCase):
    def test_each_chain_is_accepted_or_refused_as_expected(self):
        rows = Table(self.folder).rows
        self.assertGreaterEqual(len(rows), 60)
        stores = self.folder.stores(trust="trust.pem")
        quorum, https, crl = harness.free_port(), harness.free_port(), self.folder / "all.crl"
        server = self.secure_server(
            *stores, *self.folder.stores(trust="trust.pem", prefix="ssl.quorum."), f"ssl.crlFile={crl}",
            f"ssl.quorum.crlFile={crl}", "sslQuorum=true", "ssl.quorum.hostnameVerification=false", "initLimit=10",
            "syncLimit=5", "standaloneEnabled=false", f"server.1=127.0.0.1:{quorum}:{harness.free_port()}",
            *admin.ADMIN_SETTINGS, f"admin.serverPort={https}", "admin.forceHttps=true", "admin.needClientAuth=true",
            template=harness.DEFAULT + " --log-level debug")
        (server.data / "myid").write_text("1")
        server.start()
        admin.Admin(https, self.folder.context("client")).ask("/livez")
        for row in rows:
            with self.subTest(row.name):
                context, for_clients = self.folder.context(row.name), row.refusal is None
                for_servers = for_clients if row.for_servers is None else row.for_servers
                self.check_client_port(server, row, context)
                request = b"GET /livez HTTP/1.0\r\n\r\n"
                self.assertEqual(for_clients, b" 200 " in certificates.answer(https, context, request), "admin port")
                is_member = certificates.answer(quorum, context, OBSERVER_INFO).startswith(LEADER_INFO)
                self.assertEqual(for_clients and for_servers, is_member, "quorum port")
                # The client has no setting for revocation lists.
                self.assertEqual(for_servers or row.refusal == "is revoked", self.client_accepts(row.name), "client")

    @not_in_ci
    @needs_apache_39
    def test_apache_agrees_unless_the_difference_is_documented(self):
        rows = Table(self.folder).rows
        stores = self.folder.stores(trust="trust.pem")
        apache = self.secure_server(*stores, template=ensembles.APACHE_39_COMMAND).start(120)
        for row in rows:
            with self.subTest(row.name):
                self.compare(row, certificates.gets_session(apache.secure_port, self.folder.context(row.name)))

    def test_a_malformed_extension_is_refused(self):
        """OpenSSL does not load such a certificate, so the Swift client presents it."""
        self.folder.issue("odd", "ca", LEAF + "2.5.29.37=critical,DER:0500")
        server = self.secure_server(*self.folder.stores()).start()
        shell = subprocess.Popen(
            [harness.BIN / "aviary", "shell", "--ca", "ca.crt", "--cert", "odd.pem", "-server",
             f"localhost:{server.secure_port}", "ls", "/"],
            cwd=self.folder.path, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(shell.wait)
        self.addCleanup(shell.kill)
        harness.wait_until(lambda: "malformed extension" in server.log_text(), 60)

    def check_client_port(self, server, row, context):
        start = len(server.log_text())
        self.assertEqual(row.refusal is None, certificates.gets_session(server.secure_port, context), "client port")
        if row.refusal:
            harness.wait_until(lambda: row.refusal in server.log_text()[start:], what=f"a line with {row.refusal!r}")

    def compare(self, row, apache_accepts):
        accepted = row.refusal is None
        options = "-auth_level 1 -purpose sslclient -partial_chain -trusted trust.pem"
        openssl_accepts = self.folder.openssl(f"verify {options} -untrusted {row.name}.pem {row.name}.crt", check=False)
        self.assertFalse(accepted and not apache_accepts and not openssl_accepts, "both others refuse it")
        if accepted != apache_accepts:
            page = (harness.ROOT / "docs" / "compatibility.md").read_text()
            self.assertTrue(row.documented, "Apache decides otherwise")
            self.assertIn(row.documented, page.partition("## Certificates")[2].partition("\n## ")[0])

    def client_accepts(self, name):
        """Whether the Swift client sends anything to a server that shows this chain."""
        settings = self.folder / "client.properties"
        settings.write_text("zookeeper.ssl.hostnameVerification=false\n")
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.settimeout(60)
            shell = subprocess.Popen(
                [harness.BIN / "aviary", "shell", "--ca", self.folder / "trust.pem", "--client-configuration", settings,
                 "-server", f"127.0.0.1:{listener.getsockname()[1]}", "ls", "/"],
                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            context = self.folder.context(name, ssl.PROTOCOL_TLS_SERVER)
            try:
                with (contextlib.suppress(ssl.SSLError, ConnectionError),
                      context.wrap_socket(listener.accept()[0], server_side=True) as connection):
                    return bool(connection.recv(1))
                return False
            finally:
                shell.kill()
                shell.wait()
