"""Keys and trust stores as people have them, their renewal, and what else decides who gets in by TLS."""

import re
import socket
import ssl
import subprocess
import time

import harness
from harness import admin, certificates, ensembles, quorum_ports
from harness.certificates import CA, DAY, HOST, LEAF, aviary, gets_session
from harness.marks import not_in_ci

SERVER_ONLY, CLIENT_ONLY = HOST + "extendedKeyUsage=serverAuth", HOST + "extendedKeyUsage=clientAuth"


class Files(certificates.CertificateCase):
    def assert_serves(self, *settings):
        server = self.secure_server(*settings).start()
        self.assertTrue(gets_session(server.secure_port, self.folder.context("client")))
        return server

    def test_a_private_key_in_a_separate_file_is_accepted(self):
        folder = self.folder
        self.assert_serves(*folder.stores("server.crt"))
        folder.join("fullchain.pem", "server.crt")
        server = self.assert_serves(*folder.stores("fullchain.pem"),
                                    f"ssl.keyStore.keyLocation={folder.path}/server.key")
        for identity in (["client.crt"], [folder.join("mine", "client.crt"), "--key", "client.key"]):
            done = aviary("shell", "--ca", "ca.crt", "--cert", *identity, "-server", f"localhost:{server.secure_port}",
                          "ls", "/", cwd=folder.path)
            self.assertIn("[zookeeper]", done.stdout)

    def test_a_key_store_may_have_an_empty_or_non_ascii_password(self):
        for password in ("", "Schlüssel 鍵"):
            for cipher in ("AES-256-CBC", "PBE-SHA1-3DES"):
                with self.subTest(password=password, cipher=cipher):
                    self.folder.openssl(f"pkcs12 -export -in server.pem -keypbe {cipher} -certpbe {cipher} "
                                        f"-passout 'pass:{password}' -out store.p12")
                    self.assert_serves(*self.folder.stores("store.p12"), f"ssl.keyStore.password={password}")

    def test_a_ca_is_read_from_der_pkcs7_and_concatenated_pem(self):
        folder = self.folder
        folder.openssl("x509 -in ca.crt -outform der -out ca.cer")
        for form in ("der", "pem"):
            folder.openssl(f"crl2pkcs7 -nocrl -certfile server.crt -certfile ca.crt -outform {form} -out {form}.p7b")
        (folder / "glued.pem").write_text((folder / "ca.crt").read_text().strip() + (folder / "server.crt").read_text())
        for name in ("ca.cer", "der.p7b", "pem.p7b", "glued.pem"):
            with self.subTest(name):
                self.assert_serves(*folder.stores(trust=name))

    def test_a_truncated_trust_store_is_refused(self):
        path = self.folder.join("trust.pem", "server.crt", "ca.crt")
        path.write_bytes(path.read_bytes()[:-100])
        with self.assertRaisesRegex(harness.StartRefused, "is it whole"):
            self.secure_server(*self.folder.stores(trust="trust.pem")).start()

    def test_without_a_trust_store_no_client_is_trusted(self):
        server = self.secure_server(self.folder.stores()[0]).start()
        self.assertFalse(gets_session(server.secure_port, self.folder.context("client")))
        harness.wait_until(lambda: "cannot be verified: trustStore.location is not set" in server.log_text())
        self.assertEqual(1, aviary("certificates", "check", server.configuration).returncode)

    def test_an_expiring_ca_is_reported(self):
        self.folder.issue("ca", ext=CA, key_of="ca", valid=(-DAY, DAY + 3600))
        server = self.assert_serves(*self.folder.stores())
        self.assertIn("zk_tls_certificate_days_left\t1\n", server.words("mntr"))
        self.assertRegex(aviary("certificates", "check", server.configuration).stdout, r"CN=ca in \S+ expires on")

    def test_a_client_file_never_leads_to_plaintext_by_mistake(self):
        server = self.assert_serves(*self.folder.stores())
        stores = "zookeeper.ssl.keystore.location=client.pem\nzookeeper.ssl.truststore.location=ca.crt\n"
        for line, status in {"ssl.client.enable=true": 0, 'client.secure="true"': 0, "client.secure=yes": 2,
                             "secure=true": 2}.items():
            (self.folder / "client.properties").write_text(f"{stores}zookeeper.{line}\n")
            port = server.port if status else server.secure_port
            done = aviary("shell", "-client-configuration", "client.properties", "-server", f"localhost:{port}",
                          "ls", "/", cwd=self.folder.path)
            self.assertEqual(status, done.returncode, done.stdout)


class Handshakes(certificates.CertificateCase):
    def test_the_request_for_a_certificate_names_the_cas(self):
        server = self.secure_server(*self.folder.stores()).start()
        command = ["openssl", "s_client", "-connect", f"127.0.0.1:{server.secure_port}", "-cert", "client.pem"]
        shown = subprocess.run(command, cwd=self.folder.path, input="", capture_output=True, text=True).stdout
        self.assertRegex(shown, r"Acceptable client certificate CA names\nCN ?= ?ca\n")

    def test_resuming_a_session_does_not_outlast_the_certificate(self):
        port = self.secure_server(*self.folder.stores()).start().secure_port
        self.folder.issue("brief", self.folder.issue("sub", "ca", CA), chain=["sub"], valid=(-DAY, 8))
        expired = time.time() + 9
        sessions = {}
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            context = self.folder.context("brief")
            context.maximum_version = version
            for is_resumed in (False, True):
                plain = socket.create_connection(("127.0.0.1", port))
                with context.wrap_socket(plain, session=sessions.get(context)) as connection:
                    connection.sendall(b"ruok")
                    self.assertEqual((b"imok", is_resumed), (connection.recv(4), connection.session_reused))
                    sessions[context] = connection.session
        harness.wait_until(lambda: time.time() > expired)
        for context, session in sessions.items():
            self.assertEqual(b"", certificates.answer(port, context, b"ruok", session=session))

    def test_a_huge_handshake_is_refused_unread(self):
        server = self.secure_server(*self.folder.stores()).start()
        self.folder.issue("huge", "ca", chain=["ca"] * 200)
        self.assertFalse(gets_session(server.secure_port, self.folder.context("huge")))
        harness.wait_until(lambda: "sends a TLS handshake of more than" in server.log_text())
        self.assertIn("zk_auth_failed_count\t1\n", server.words("mntr"))

    def test_the_admin_port_admits_the_superuser_certified_by_the_client_ca(self):
        folder, port = self.folder, harness.free_port()
        folder.issue("member", folder.issue("members-ca", ext=CA), HOST)
        self.secure_server(
            *folder.stores(), *folder.stores("member.pem", "members-ca.crt", "ssl.quorum."), *admin.ADMIN_SETTINGS,
            f"admin.serverPort={port}", "admin.forceHttps=true", "admin.needClientAuth=true",
            "X509AuthenticationProvider.superUser=CN=admin").start()
        self.assertEqual(200, admin.Admin(port, folder.context(folder.issue("admin", "ca"))).ask("/api/history")[0])
        for name in ("client", folder.issue("forged", subject="/CN=admin")):
            self.assertEqual(b"", certificates.answer(port, folder.context(name), b"GET /livez HTTP/1.0\r\n\r\n"))


@not_in_ci
class Members(certificates.CertificateCase):
    def ensemble(self, *settings, key="server.pem", trust="ca.crt", own=lambda member: ()):
        lines = ("sslQuorum=true", *self.folder.stores(key, trust, "ssl.quorum."), *settings)
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, settings=lines)
        self.addCleanup(ensemble.stop)
        for member in ensemble.members:
            quorum_ports.set_lines(member, *own(member))
        ensemble.start().wait_until_in_step()
        return ensemble

    def test_members_accept_the_key_types_and_purposes_that_apache_accepts(self):
        folder = self.folder
        folder.issue("p521", "ca", HOST, key=certificates.curve(521))
        folder.issue("ed25519", "ca", HOST, key="ED25519")
        folder.issue("called", "ca", SERVER_ONLY)
        folder.issue("calling", "ca", CLIENT_ONLY)
        folder.join("both.pem", "called.pem", "calling.pem")
        for key, *settings in (["p521"], ["p521", "ssl.quorum.enabledProtocols=TLSv1.2"], ["ed25519"], ["both"],
                               ["called", "ssl.quorum.clientAuth=none"]):
            with self.subTest(key):
                ensemble = self.ensemble(*settings, key=f"{key}.pem")
                self.assertEqual(2, len(ensemble.followers()))
                ensemble.kill_all()

    def test_a_client_of_a_shared_ca_cannot_join(self):
        self.folder.issue("app", "ca", LEAF + "extendedKeyUsage=clientAuth,serverAuth")
        self.folder.issue("neighbour", "ca", CLIENT_ONLY)
        for allowed in (False, True):
            leader = self.ensemble("reconfigEnabled=true", "client.portUnification=true", *self.folder.stores(),
                                   f"ssl.quorum.allowUnlistedServers={allowed}").leader()
            port = int(re.search(r"quorumPort=(\d+)", leader.words("conf"))[1])
            for name, expected in {"app": allowed, "neighbour": False, "server": True}.items():
                with quorum_ports.encrypted(port, self.folder / f"{name}.pem") as connection:
                    self.assertEqual(expected, quorum_ports.asks_for_the_tree(connection, 9) is not None, name)
            self.assertIn("ssl.quorum.allowUnlistedServers=true", leader.log_text())

    def test_a_renewal_that_would_break_the_next_election_is_refused(self):
        folder = self.folder
        for number in (1, 2, 3):
            folder.join(f"{number}.pem", "server.pem")
            folder.join(f"{number}.trust", "ca.crt")
        ensemble = self.ensemble(
            own=lambda member: folder.stores(f"{member.identity}.pem", f"{member.identity}.trust", "ssl.quorum."))
        folder.issue("1", "ca", SERVER_ONLY)
        folder.issue("2", folder.issue("next", ext=CA), HOST)
        folder.join("2.trust", "next.crt")
        folder.issue("3", "ca", LEAF + "subjectAltName=DNS:elsewhere")
        reasons = {1: "is not for clients", 2: "would break the next election", 3: "is for elsewhere"}
        for number, reason in reasons.items():
            harness.wait_until(lambda n=number, r=reason: r in ensemble[n].log_text(), 60, reason)
            self.assertEqual(1, ensemble[number].monitored("tls_reload_failed"))
        self.assertIn("were refused", aviary("doctor", ensemble[1].hosts).stdout)
        ensemble[3].kill()
        ensemble.wait_for_leader()
        folder.issue("1", "ca", HOST)
        harness.wait_until(lambda: "reloaded the certificates" in ensemble[1].log_text(), 60)
        self.assertEqual(0, ensemble[1].monitored("tls_reload_failed"))

    def test_a_certificate_of_a_new_ca_is_used_once_the_others_trust_it(self):
        folder = self.folder
        folder.issue("next", ext=CA)
        for number in (1, 2, 3):
            folder.join(f"{number}.pem", "server.pem")
            folder.join(f"{number}.trust", "ca.crt", *(["next.crt"] if number < 3 else []))
        ensemble = self.ensemble(
            own=lambda member: folder.stores(f"{member.identity}.pem", f"{member.identity}.trust", "ssl.quorum."))
        folder.issue("1", "next", HOST)
        harness.wait_until(lambda: "would break the next election: server 3" in ensemble[1].log_text(), 60)
        folder.join("3.trust", "ca.crt", "next.crt")
        harness.wait_until(lambda: "reloaded the certificates" in ensemble[1].log_text(), 60)
        folder.join("1.trust", "next.crt")
        harness.wait_until(lambda: "would break the next election: server 2" in ensemble[1].log_text(), 60)

    def test_der_files_may_be_concatenated(self):
        folder = self.folder
        folder.issue("other", ext=CA)
        for name, revoked in {"other": [], "ca": ["client"]}.items():
            folder.openssl(f"x509 -in {name}.crt -outform DER -out {name}.cer")
            folder.openssl(f"crl -in {folder.revoke(name, *revoked)} -outform DER -out {name}.list")
        for kind in ("cer", "list"):
            (folder / kind).write_bytes(b"".join((folder / f"{name}.{kind}").read_bytes() for name in ("other", "ca")))
        server = self.secure_server(*folder.stores(trust="cer"), f"ssl.crlFile={folder.path}/list").start()
        self.assertTrue(gets_session(server.secure_port, folder.context("server")))
        self.assertFalse(gets_session(server.secure_port, folder.context("client")))
