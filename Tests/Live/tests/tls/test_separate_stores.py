"""ZooKeeper 3.10's stores for the two roles of TLS, and keys below `ssl.` that Aviary does not know."""

import json
import os
import random
import re
import shutil
import socket
import ssl
import unittest

import harness
from harness import ensembles, quorum_ports
from harness.certificates import CA, DAY, aviary
from harness.separate_stores import CLIENT_STORES, MEMBER_STORES, Stores

LOOPBACK = "127.0.0.1"
OBSERVER = 9
WAIT_SECONDS = 60
MAIN = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
SEED = int(os.environ.get("AVIARY_SEED", "1"))


class StoresCase(unittest.TestCase):
    def setUp(self):
        self.stores = Stores()
        self.addCleanup(shutil.rmtree, self.stores.path)

    def for_clients(self, stores=CLIENT_STORES):
        self.secure = (LOOPBACK, harness.free_port())
        return [f"secureClientPort={self.secure[1]}", f"secureClientPortAddress={LOOPBACK}", harness.NETTY_FACTORY,
                *self.stores.lines(stores)]

    def for_members(self, stores=MEMBER_STORES):
        """The settings of a sole voter, with an observer that the test can play."""
        self.quorum = (LOOPBACK, harness.free_port())
        return ["initLimit=10", "syncLimit=5", "standaloneEnabled=false", "sslQuorum=true", *self.stores.lines(stores),
                f"server.1={LOOPBACK}:{self.quorum[1]}:{harness.free_port()}", self.observer()]

    def observer(self):
        return f"server.{OBSERVER}={LOOPBACK}:{harness.free_port()}:{harness.free_port()}:observer"

    def server(self, *settings):
        server = harness.Server(settings)
        self.addCleanup(server.stop)
        (server.data / "myid").write_text("1")
        return server

    def admitted(self):
        return self.stores.clients_admitted(self.secure), self.stores.members_admitted(self.quorum, OBSERVER)

    def migrate(self, server, *words, flags=""):
        """Moves a server of Apache's that has this server's zoo.cfg."""
        (server.directory / "saved").write_text(f"java {flags} {MAIN} {server.configuration}\n")
        return aviary("migrate", "--command-line", "saved", *words, cwd=server.directory)


class Admission(StoresCase):
    def test_the_store_for_callers_replaces_the_common_one(self):
        self.server(*self.for_clients(), *self.for_members()).start()
        self.assertEqual((["application"], ["caller"]), self.admitted())

    def test_without_it_the_common_store_counts(self):
        common = [{key: name for key, name in stores.items() if ".server." not in key and ".client." not in key}
                  for stores in (CLIENT_STORES, MEMBER_STORES)]
        common[1]["ssl.quorum.keyStore"] = "web-server.pem"
        self.server(*self.for_clients(common[0]), *self.for_members(common[1])).start()
        self.assertEqual((["web-server"], ["web-server"]), self.admitted())

    def test_the_stores_may_be_flags_with_passwords_of_their_own(self):
        stores = self.stores
        stores.openssl("pkcs12 -export -in caller.pem -passout pass:first -out caller.p12")
        stores.openssl("pkcs12 -export -nokeys -in applications-ca.crt -passout pass:second -out applications.p12")
        (stores / "password").write_text("second")
        flags = {"quorum.client.keyStore.location": stores / "caller.p12", "quorum.client.keyStore.password": "first",
                 "quorum.server.trustStore.location": stores / "callers-ca.crt",
                 "server.trustStore.location": stores / "applications.p12", "server.trustStore.type": "PKCS12",
                 "server.trustStore.passwordPath": stores / "password"}
        server = self.server(*(line for line in (*self.for_clients(), *self.for_members())
                               if not re.match(r"ssl\.(quorum\.)?(server|client)\.", line)))
        server.environment = {"JVMFLAGS": " ".join(f"-Dzookeeper.ssl.{key}={value}" for key, value in flags.items())}
        server.start()
        self.assertEqual((["application"], ["caller"]), self.admitted())

    def test_a_missing_store_never_falls_back_to_the_common_one(self):
        for key in ("ssl.server.trustStore", "ssl.quorum.server.trustStore", "ssl.quorum.client.keyStore"):
            server = self.server(*self.for_clients(), *self.for_members())
            quorum_ports.set_lines(server, f"{key}.location={self.stores / 'missing.pem'}")
            with self.subTest(key), self.assertRaisesRegex(harness.StartRefused, r"(?s)ended.*missing\.pem"):
                server.start()

    def test_a_move_copies_every_store(self):
        server = self.server(*self.for_clients(), *self.for_members())
        done = self.migrate(server, "out")
        self.assertEqual(0, done.returncode, done.stdout)
        for name in {*CLIENT_STORES.values(), *MEMBER_STORES.values()} - {"server.pem", "caller.pem"}:
            (self.stores / name).unlink()
        server.configuration = server.directory / "out/zoo.cfg"
        self.assertNotIn(str(self.stores.path), server.configuration.read_text())
        server.start()
        self.assertEqual((["application"], ["caller"]), self.admitted())

    def test_members_with_single_purpose_certificates_elect_leaders(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3,
                                      settings=("sslQuorum=true", *self.stores.lines(MEMBER_STORES)))
        self.addCleanup(ensemble.stop)
        leader = ensemble.start().leader()
        leader.kill()
        ensemble.wait_for_leader(other_than=leader)
        ensemble.wait_until_in_step()


class Reloads(StoresCase):
    """A server looks at its files every ten seconds. So each file changes on a server of its own, all at once."""

    def test_each_trust_store_is_reloaded_unless_it_is_broken(self):
        stores = self.stores
        stores.issue_for("newcomer", stores.issue("next-ca", ext=CA), "clientAuth")
        for name in ("applications", "callers", "broken"):
            stores.join(f"{name}.trust", "callers-ca.crt" if name == "callers" else "applications-ca.crt")
        damaged = self.server(*self.for_clients(CLIENT_STORES | {"ssl.server.trustStore": "broken.trust"})).start()
        damaged_port = self.secure
        self.server(*self.for_clients(CLIENT_STORES | {"ssl.server.trustStore": "applications.trust"})).start()
        self.server(*self.for_members(MEMBER_STORES | {"ssl.quorum.server.trustStore": "callers.trust"})).start()
        names = ("application", "caller", "newcomer", "web-server")

        def admitted():
            return stores.clients_admitted(self.secure, names), stores.members_admitted(self.quorum, OBSERVER, names)

        self.assertEqual((["application"], ["caller"]), admitted())
        stores.join("applications.trust", "next-ca.crt")
        stores.join("callers.trust", "callers-ca.crt", "next-ca.crt")
        stores.join("broken.trust", "ca.cnf")
        harness.wait_until(lambda: "zk_tls_reload_failed\t1\n" in damaged.words("mntr"), WAIT_SECONDS)
        harness.wait_until(lambda: admitted() == (["newcomer"], ["caller", "newcomer"]), WAIT_SECONDS)
        self.assertEqual(["application"], stores.clients_admitted(damaged_port, names))

    def test_a_renewed_certificate_for_calling_is_used_unless_the_others_refuse_it(self):
        stores = self.stores
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, settings=("sslQuorum=true", *stores.lines(MEMBER_STORES)))
        self.addCleanup(ensemble.stop)
        for member in ensemble.members:
            own = stores.join(f"{member.identity}.pem", "caller.pem")
            quorum_ports.set_lines(member, f"ssl.quorum.client.keyStore.location={own}")
        ensemble.start()
        stores.issue("1", "callers-ca", f"subjectAltName=IP:{LOOPBACK}\nextendedKeyUsage=clientAuth\n",
                     valid=(-DAY, 20 * DAY + 3600))
        stores.issue_for("2", "servers-ca", "clientAuth")
        harness.wait_until(lambda: ensemble[1].monitored("tls_certificate_days_left") == 20, WAIT_SECONDS)
        harness.wait_until(lambda: ensemble[2].monitored("tls_reload_failed") == 1, WAIT_SECONDS)
        ensemble[3].kill()
        ensemble.wait_for_leader()


class Tools(StoresCase):
    def check(self, server, *words):
        return aviary("certificates", "check", server.configuration, *words, cwd=self.stores.path)

    def test_the_check_judges_a_client_by_the_store_for_callers(self):
        server = self.server(*self.for_clients(), *self.for_members())
        for words, status in (((), 0), (("--client", "application.pem"), 0), (("--client", "web-server.pem"), 1)):
            done = self.check(server, *words)
            self.assertEqual(status, done.returncode, done.stdout)

    def test_the_check_finds_a_member_that_the_others_would_refuse(self):
        for change in ({"ssl.quorum.client.keyStore": "callers-server.pem"},
                       {"ssl.quorum.client.keyStore": "web-server.pem"},
                       {"ssl.quorum.server.trustStore": "servers-ca.crt"},
                       {"ssl.quorum.trustStore": "callers-ca.crt"}):
            done = self.check(self.server(*self.for_members(MEMBER_STORES | change)))
            self.assertEqual(1, done.returncode, f"{change}\n{done.stdout}")

    def test_the_check_reports_an_expiring_ca_of_the_callers(self):
        self.stores.issue("applications-ca", ext=CA, key_of="applications-ca", valid=(-DAY, DAY + 3600))
        self.assertRegex(self.check(self.server(*self.for_clients())).stdout, r"CN=applications-ca in \S+ expires on")

    def test_a_client_file_prefers_the_key_store_for_calling(self):
        self.server(*self.for_clients()).start()
        address = f"localhost:{self.secure[1]}"
        for keys, is_admitted in (
                ({"ssl.client.keyStore": "application.pem"}, True),
                ({"ssl.client.keyStore": "application.pem", "ssl.keyStore": "server.pem"}, True),
                ({"ssl.client.keyStore": "web-server.pem", "ssl.keyStore": "application.pem"}, False)):
            # A client ignores the store for callers.
            trust = {"ssl.trustStore": "servers-ca.crt", "ssl.server.trustStore": "applications-ca.crt"}
            lines = ["client.secure=true", "clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
                     *self.stores.lines(keys | trust)]
            (self.stores / "client.properties").write_text("".join(f"zookeeper.{line}\n" for line in lines))
            for words in (("shell", "-client-configuration", "client.properties", "-server", address, "ls", "/"),
                          ("certificates", "check", "client.properties", "--ask", address)):
                done = aviary(*words, cwd=self.stores.path)
                self.assertEqual(is_admitted, done.returncode == 0, f"{keys}\n{done.stdout}")


class UnknownKeys(StoresCase):
    """Such a key may decide who is admitted, in a later release of Apache's or as a typo."""

    SIDES = {"clients": "ssl.", "members": "ssl.quorum."}

    def site(self, sides, *lines):
        return self.server(*(self.for_clients() if "clients" in sides else ()),
                           *(self.for_members() if "members" in sides else ()), *lines)

    def statuses(self, sides, key, as_flag):
        """The results of `config check`, which exits with 1 for a warning, and of a move."""
        flag = f"-Dzookeeper.{key}=true" if as_flag else ""
        server = self.site(sides, *([] if as_flag else [f"{key}=true"]))
        return (aviary("config", "check", server.configuration, env=os.environ | {"SERVER_JVMFLAGS": flag}),
                self.migrate(server, flags=flag))

    def drawn_key(self, draw, prefix):
        """A known key without one of its letters."""
        name = draw.choice(("server.trustStore.location", "client.keyStore.location", "trustStore.location",
                            "clientAuth", "hostnameVerification", "ciphersuites", "enabledProtocols"))
        at = draw.randrange(len(name))
        return prefix + name[:at] + name[at + 1:]

    def test_it_is_an_error_only_where_its_side_has_tls(self):
        draw = random.Random(SEED)
        for sides in ((), ("clients",), ("members",), ("clients", "members")):
            for side, prefix in self.SIDES.items():
                for as_flag in (False, True):
                    key = self.drawn_key(draw, prefix)
                    with self.subTest(seed=SEED, sides=sides, key=key, as_flag=as_flag):
                        check, move = self.statuses(sides, key, as_flag)
                        self.assertEqual((2, 1) if side in sides else (1, 0), (check.returncode, move.returncode),
                                         check.stdout + move.stdout)
                        self.assertIn(key, check.stdout)
                        self.assertIn(key, move.stdout)

    def test_the_server_stops_and_a_move_can_give_the_key_up(self):
        key = "ssl.server.allowedNames"
        server = self.site(["clients"], f"{key}=app")
        with self.assertRaisesRegex(harness.StartRefused, rf"(?s)ended.*{key}"):
            server.start()
        errors = json.loads(self.migrate(server, "--json").stdout.splitlines()[0])["errors"]
        self.assertEqual([key], [each["subject"] for each in errors])
        self.assertEqual(0, self.migrate(server, "out", "--set", f"{key}=").returncode)
        server.configuration = server.directory / "out/zoo.cfg"
        quorum_ports.set_lines(server, "requireData=false")
        server.start()

    def test_a_unified_port_counts_as_tls(self):
        server = self.server("client.portUnification=true", *self.stores.lines(CLIENT_STORES), "ssl.unheardOf=true")
        self.assertEqual(2, aviary("config", "check", server.configuration).returncode)

    def test_a_port_for_metrics_with_https_counts_too(self):
        lines = [*self.stores.lines({"metricsProvider.ssl.keyStore": "server.pem"}), "metricsProvider.ssl.need=true",
                 "metricsProvider.ssl.need.client.auth=false",
                 "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"]
        for key, status in (("httpPort", 1), ("httpsPort", 2)):
            done = aviary("config", "check", self.server(*lines, f"metricsProvider.{key}=7000").configuration)
            self.assertEqual((status, True), (done.returncode, "metricsProvider.ssl.need " in done.stdout), done.stdout)

    def test_javas_flag_for_revocation_is_not_dropped(self):
        environment = os.environ | {"SERVER_JVMFLAGS": "-Dcom.sun.net.ssl.checkRevocation=true"}
        revoked = self.stores / self.stores.revoke("applications-ca")
        for sides, lines, status in (((), (), 0), (["clients"], (), 2), (["members"], (), 2),
                                     (["clients"], ["ssl.crl=false"], 0), (["clients"], [f"ssl.crlFile={revoked}"], 0),
                                     (self.SIDES, ["ssl.crl=false"], 2)):
            done = aviary("config", "check", self.site(sides, *lines).configuration, env=environment)
            self.assertEqual(status, done.returncode, f"{sides} {lines}\n{done.stdout}")

    def test_the_keys_of_clients_and_keys_outside_ssl_stop_nothing(self):
        keys = {"ssl.client.keyStore.location": self.stores / "application.pem", "ssl.client.keyStore.type": "PEM",
                "ssl.client.keyStore.password": "unused", "ssl.hostnameVerification": "true",
                "ssl.sslProvider": "JDK", "client.secure": "true", "unheardOf": "true", "sslUnheardOf": "true"}
        flags = " ".join(f"-Dzookeeper.{key}={value}" for key, value in keys.items())
        for lines, given in (([f"{key}={value}" for key, value in keys.items()], ""), ([], flags)):
            server = self.site(self.SIDES, *lines)
            server.environment = {"JVMFLAGS": given}
            done = self.migrate(server, flags=given)
            self.assertEqual(0, done.returncode, done.stdout)
            server.start()


class Counters(StoresCase):
    def test_each_failed_handshake_counts_once_as_a_failed_login(self):
        server = self.server(*self.for_clients()).start()

        def counts():
            return re.findall(r"(?m)^zk_(?:auth_failed_count|unsuccessful_handshake)\t(\d+)$", server.words("mntr"))

        self.assertTrue(self.stores.gets_session(self.secure, "application"))
        self.assertEqual(["0", "0"], counts())
        self.assertFalse(self.stores.gets_session(self.secure, "web-server"))
        harness.wait_until(lambda: counts() == ["1", "1"], what="that a refused client counts")

        distrustful = ssl.create_default_context(cafile=self.stores / "callers-ca.crt")
        with self.assertRaises(ssl.SSLCertVerificationError), socket.create_connection(self.secure) as plain:
            distrustful.wrap_socket(plain, server_hostname=LOOPBACK)
        harness.wait_until(lambda: counts() == ["2", "2"], what="that a client that refuses the server counts")
