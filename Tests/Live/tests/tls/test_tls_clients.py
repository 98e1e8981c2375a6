"""Clients of every kind over TLS: who they are to the server, whom it refuses, and what it says.

The keys are those of Tests/Fixtures/security. Java's client 3.9 comes from the directory that
ZOOKEEPER_JARS names, Curator from that of CURATOR_JARS.
"""
import os
import re
import shutil
import socket
import ssl
import subprocess
import time
import unittest

import harness
import peers
from harness import bulk, rawclient
from harness.marks import CURATOR_JARS, needs_apache, needs_apache_39, needs_curator, needs_kazoo, only_aviary
from harness.tls import DEBIAN_JARS, JAVA, KEYS, LONGEST_RELOAD_SECONDS, LONGEST_RUN_SECONDS, LOOPBACK, SecureServer

PASSWORD = 'aviary-test'
ADDRESS_ONLY = ['ip:127.0.0.1']
ALICE = 'x509:CN=alice,O=Aviary Test'
SUPER_USER = 'X509AuthenticationProvider.superUser=CN=admin,O=Aviary Test'
CREATOR_ONLY = [(31, 'auth', '')]
AVIARY = harness.command_line(harness.server_template(), '{cfg}')[0]
LONGEST_START_SECONDS = 60

JAVA_FLAGS = list(harness.options.JAVA_TLS_FLAGS)
APACHE_39 = (f"{' '.join(JAVA)} -cp '{harness.OTHER_JARS}/*' "
             'org.apache.zookeeper.server.quorum.QuorumPeerMain {cfg}')


def zkcli(hosts, jars, flags, *script):
    """What Java's shell prints for some commands."""
    command = [*JAVA, *flags, '-cp', jars, 'org.apache.zookeeper.ZooKeeperMain', '-server', hosts]
    run = subprocess.run(command, input='\n'.join(script) + '\n', text=True, capture_output=True,
                         timeout=LONGEST_RUN_SECONDS)
    return run.stdout + run.stderr


class TLSCase(unittest.TestCase):
    """Tests that start servers of their own."""

    def start(self, *settings, template=None):
        server = SecureServer(settings, template)
        self.addCleanup(server.stop)
        return server.start(LONGEST_START_SECONDS)

    def assert_refused(self, server, certificate, port=None):
        """In TLS 1.3 the refusal comes with the first answer, and may be lost since both sides write."""
        with self.assertRaises((ssl.SSLError, ConnectionResetError, BrokenPipeError)) as refused:
            server.identities(certificate, port)
        self.assertNotIsInstance(refused.exception, ssl.SSLCertVerificationError)

    def wait_for_log(self, server, pattern, seconds=15.0):
        harness.wait_until(lambda: re.search(pattern, server.log_text()), seconds, f'{pattern!r} in the log')


class Clients(TLSCase):
    """Each client creates a node for itself alone, and reads to whom it belongs."""

    @classmethod
    def setUpClass(cls):
        cls.server = SecureServer((SUPER_USER,))
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()

    def check_zkcli(self, jars, path):
        printed = zkcli(self.server.secure_hosts, jars, JAVA_FLAGS,
                        f'create {path} data auth::cdrwa', f'getAcl {path}', 'whoami')
        self.assertIn("'x509,'CN=alice%2CO=Aviary Test\n: cdrwa", printed)
        self.assertRegex(printed, r'(?m)^x509: CN=alice,O=Aviary Test$')

    @needs_apache
    def test_java_client_3_8_with_its_defaults(self):
        self.check_zkcli(DEBIAN_JARS, '/java-3.8')

    @needs_apache_39
    @only_aviary
    def test_java_client_3_9_with_its_defaults(self):
        self.check_zkcli(f'{harness.OTHER_JARS}/*', '/java-3.9')

    @needs_curator
    @only_aviary
    def test_curator(self):
        command = [*JAVA, *JAVA_FLAGS, *peers.java_class('CuratorPeer', CURATOR_JARS),
                   self.server.secure_hosts, 'own', '/curator']
        run = subprocess.run(command, text=True, capture_output=True, timeout=LONGEST_RUN_SECONDS)
        self.assertEqual(run.stdout, f'{ALICE}\ndone\n', run.stderr)

    @needs_kazoo
    def test_kazoo(self):
        from kazoo.client import KazooClient
        from kazoo.security import CREATOR_ALL_ACL
        client = KazooClient(self.server.secure_hosts, use_ssl=True, ca=str(KEYS / 'ca.pem'),
                             certfile=str(KEYS / 'client.pem'), keyfile=str(KEYS / 'client.pem'),
                             check_hostname=True)
        client.start()
        try:
            client.create('/kazoo', acl=CREATOR_ALL_ACL)
            (entry,), _ = client.get_acls('/kazoo')
            self.assertEqual(f'{entry.id.scheme}:{entry.id.id}', ALICE)
        finally:
            client.stop()
            client.close()

    @only_aviary
    def test_a_client_that_checks_the_address_it_has_called(self):
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            with self.subTest(version.name):
                client = self.server.connect(version=version)
                self.assertEqual(client.identities(), [*ADDRESS_ONLY, ALICE])
                client.close_session()

    def test_every_certificate_is_let_in_or_refused_as_by_apache(self):
        lines = (KEYS / 'identities.tsv').read_text().splitlines()[1:]
        self.assertGreater(len(lines), 20)
        for certificate, expected in (line.split('\t') for line in lines):
            with self.subTest(certificate):
                if expected.startswith('refused'):
                    self.assert_refused(self.server, certificate)
                    continue
                name = expected.removesuffix(' and super')
                others = ['super:'] if name != expected else []
                self.assertCountEqual(self.server.identities(certificate), [*ADDRESS_ONLY, name, *others])

    def test_words_inside_tls(self):
        with self.server.open() as connection:
            connection.sendall(b'ruok')
            self.assertEqual(connection.recv(100), b'imok')


@only_aviary
class Shells(TLSCase):
    """Aviary's own shells, with certificates by options, and by the settings of Java's client."""

    def check(self, hosts, *options, **environment):
        # Apache takes seconds for its first handshake on a busy machine.
        command = [AVIARY, 'shell', '-waitforconnection', '-server', hosts, *map(str, options), 'whoami']
        run = subprocess.run(command, text=True, capture_output=True, timeout=LONGEST_RUN_SECONDS,
                             env=dict(os.environ, **environment))
        self.assertRegex(run.stdout, r'(?m)^x509: CN=alice,O=Aviary Test$', run.stderr)

    def check_all(self, server):
        self.check(server.secure_hosts, '--ca', KEYS / 'ca.pem', '--cert', KEYS / 'client.pem')
        properties = server.directory / 'client.properties'
        properties.write_text(''.join(flag.removeprefix('-D') + '\n' for flag in JAVA_FLAGS))
        self.check(server.secure_hosts, '--client-configuration', properties)
        self.check(server.secure_hosts, CLIENT_JVMFLAGS=' '.join(JAVA_FLAGS))

    def test_shell(self):
        self.check_all(self.start())

    @needs_apache_39
    def test_shell_with_apache_3_9(self):
        self.check_all(self.start(template=APACHE_39))

    def test_cshell(self):
        server = self.start()
        server.connect().create('/own', b'data', acl=CREATOR_ONLY)
        for certificate, code in (('client.pem', rawclient.OK), ('client-chain.pem', rawclient.NO_AUTH)):
            files = f'{KEYS}/ca.pem,{KEYS}/{certificate},{KEYS}/{certificate}'
            run = subprocess.run([AVIARY, 'cshell', '-s', files, '-h', server.secure_hosts, '-c', 'get /own'],
                                 text=True, capture_output=True, timeout=LONGEST_RUN_SECONDS)
            self.assertIn(f'/own: rc = {code}\n', run.stderr)


# A key store, and what the server says when it ends the start; nil: it serves.
CONVERT = r' is truncated, or a store of the type BCFKS; .*convert it: keytool -importkeystore '
NO_KEY = ' has no private key; a key store needs one, with its certificate'
KEY_STORES = {
    'non-ascii.p12': r' .*another password',
    'non-ascii.pem': r' .*password',
    'other-key-password.jks': r' has a key with a password of its own.* keytool -keypasswd ',
    'really-pkcs12.jks': None,
    'server-3des.p12': None,
    'server-ec.bcfks': CONVERT,
    'server-pbe3des.pem': None,
    'server-pbes2.pem': None,
    'server-pkcs1-encrypted.pem': None,
    'server-pkcs1.pem': None,
    'server-rc2.p12': None,
    'trust-leaves.pem': NO_KEY,
    'trust-without-marks.p12': NO_KEY,
    'trust.bcfks': CONVERT,
    'two-keys.jks': None,
    'two-keys.p12': None,
}
TRUST_STORES = {
    'trust.jks': None,
    'trust.p12': None,
    'stores/trust-without-marks.p12': None,
    'stores/trust.bcfks': CONVERT,
}
# Settings with which Apache starts, and then refuses everybody.
MISTAKES = {
    'ssl.clientAuth=required': r'ssl\.clientAuth.*need',
    'ssl.keyStore.password=wrong': r'server\.p12 has another password, or is damaged',
    'ssl.keyStore.location=/none.pem': r'/none\.pem cannot be opened',
    'ssl.keyStore.location=': r'ssl\.keyStore\.location',
}


@only_aviary
class Stores(TLSCase):

    def check(self, expected, *settings):
        """Starts a server that must serve, or end with status 2 and a line that matches."""
        if expected is None:
            server = self.start(*settings)
            self.assertEqual(server.identities(), [*ADDRESS_ONLY, ALICE])
            return server.stop()
        with self.assertRaises(harness.StartRefused) as refused:
            self.start(*settings)
        self.assertIn('the server ended with code 2\n', str(refused.exception))
        self.assertRegex(str(refused.exception), expected)

    def test_every_key_store_serves_or_ends_the_start(self):
        self.assertEqual({path.name for path in (KEYS / 'stores').iterdir()}, set(KEY_STORES))
        for name, expected in KEY_STORES.items():
            with self.subTest(name):
                path = KEYS / 'stores' / name
                self.check(expected and re.escape(str(path)) + expected,
                           f'ssl.keyStore.location={path}', f'ssl.keyStore.password={PASSWORD}')

    def test_every_trust_store_serves_or_ends_the_start(self):
        for name, expected in TRUST_STORES.items():
            with self.subTest(name):
                path = KEYS / name
                self.check(expected and re.escape(str(path)) + expected,
                           f'ssl.trustStore.location={path}', f'ssl.trustStore.password={PASSWORD}')

    def test_certificates_that_are_trusted_themselves(self):
        server = self.start(f'ssl.trustStore.location={KEYS}/stores/trust-leaves.pem')
        for name in ('client', 'client-expired', 'client-serverauth', 'client-otherca'):
            with self.subTest(name):
                self.assertIn('x509:CN=', server.identities(f'{name}.pem')[1])
        self.assert_refused(server, 'client-super.pem')

    def test_mistakes_end_the_start(self):
        for setting, expected in MISTAKES.items():
            with self.subTest(setting):
                store = () if 'location' in setting else (f'ssl.keyStore.location={KEYS}/server.p12',)
                self.check(expected, setting, *store)


@only_aviary
class Ports(TLSCase):

    def test_the_plain_port_takes_tls_with_the_demands_of_the_secure_port(self):
        server = self.start('ssl.enabledProtocols=TLSv1.3')
        self.assertEqual(server.client().identities(), ADDRESS_ONLY)
        self.assertEqual(server.identities(port=server.port), [*ADDRESS_ONLY, ALICE])
        for certificate in (None, 'client-otherca.pem', 'client-expired.pem', 'client-serverauth.pem'):
            with self.subTest(certificate):
                self.assert_refused(server, certificate, server.port)
        self.assertRaises(OSError, server.connect, port=server.port, version=ssl.TLSVersion.TLSv1_2)

    @staticmethod
    def waits_after_the_start(server):
        """The harness has tried the secure port, which reaches a limit of 1."""
        return harness.wait_until(lambda: bulk.monitored(server, 'tls_handshake_exceeded'))

    def test_slow_and_short_words_on_the_plain_port_take_no_place_of_a_handshake(self):
        server = self.start('netty.server.outstandingHandshake.limit=1')
        before = self.waits_after_the_start(server)
        connections = [socket.create_connection(server.address, 10) for _ in range(5)]
        for letter in b'ruok':
            self.assertEqual(before, bulk.monitored(server, 'tls_handshake_exceeded'))
            for connection in connections:
                connection.sendall(bytes([letter]))
        for connection in connections:
            with connection:
                connection.shutdown(socket.SHUT_WR)
                self.assertEqual(b'imok', connection.makefile('rb').read())

    def test_handshakes_on_the_plain_port_wait_their_turn_and_plaintext_does_not(self):
        server = self.start('netty.server.outstandingHandshake.limit=1')
        before = self.waits_after_the_start(server)

        # Each keeps the only place for a second, so together they would hold up a word for longer than its limit.
        stalled = [socket.create_connection(server.address, 10) for _ in range(40)]
        for connection in stalled:
            self.addCleanup(connection.close)
            connection.sendall(b'\x16')
        harness.wait_until(lambda: bulk.monitored(server, 'tls_handshake_exceeded') > before, what='that they wait')
        self.assertEqual('imok', server.words('ruok'))
        self.assertLessEqual(bulk.monitored(server, 'outstanding_tls_handshake'), 1)
        self.assertEqual(server.client().identities(), ADDRESS_ONLY)

        for connection in stalled[1:]:
            connection.close()
        self.assertIn(ALICE, server.identities(port=server.port))
        harness.wait_until(lambda: bulk.monitored(server, 'outstanding_tls_handshake') == 0, what='that all is over')

    @only_aviary
    def test_what_ports_see_is_counted(self):
        server = self.start('netty.server.outstandingHandshake.limit=2')

        def value(name):
            return int(re.search(rf'^zk_{name}\t(\d+)$', server.words('mntr'), re.M)[1])

        silent = [socket.create_connection((LOOPBACK, server.secure_port), 10) for _ in range(2)]
        harness.wait_until(lambda: value('tls_handshake_exceeded') > 0, what='that no more are accepted')
        # They hold up nobody for long.
        self.assertEqual([ALICE], [name for name in server.identities() if name.startswith('x509')])
        harness.wait_until(lambda: value('outstanding_tls_handshake') == 0, what='that all is over')
        for connection in silent:
            connection.close()
        # Each of these questions is a connection.
        plain = value('non_mtls_local_conn_count')
        server.connect().close_session()
        server.client().close_session()
        self.assertEqual(plain + 2, value('non_mtls_local_conn_count'))

    @only_aviary
    def test_unsuccessful_handshakes_are_those_of_tls(self):
        server = self.start()

        def assert_counted(count):
            harness.wait_until(lambda: bulk.monitored(server, 'unsuccessful_handshake') == count)

        server.connect().close_session()
        with self.assertRaises(rawclient.Refused):
            server.client(session=(0x1234, bytes(16)))
        assert_counted(0)

        self.assert_refused(server, None)
        assert_counted(1)

        distrustful = ssl.create_default_context()
        with socket.create_connection((LOOPBACK, server.secure_port), 10) as plain:
            self.assertRaises(ssl.SSLCertVerificationError, distrustful.wrap_socket, plain, server_hostname=LOOPBACK)
        assert_counted(2)

        self.assertRaises(ConnectionError, rawclient.RawClient, (LOOPBACK, server.secure_port))
        assert_counted(3)

    @only_aviary
    def test_a_client_that_leaves_without_close_notify_frees_its_slot(self):
        server = self.start('maxClientCnxns=10')
        for _ in range(50):
            with server.open() as connection:
                connection.sendall(b'ruok')
                self.assertEqual(connection.makefile('rb').read(), b'imok')

    def test_plain_words_on_the_port_for_tls(self):
        server = self.start()
        with socket.create_connection((LOOPBACK, server.secure_port), 10) as connection:
            connection.sendall(b'ruok')
            answer = connection.makefile('rb').read()
        self.assertEqual(answer.decode(), 'this port speaks TLS; health checks without a certificate can use '
                         f'{server.hosts}\n')

    def test_a_plain_client_on_the_port_for_tls(self):
        server = self.start()
        with self.assertRaises(ConnectionError):
            rawclient.RawClient((LOOPBACK, server.secure_port))
        self.check_for_way_out(server)

    @needs_apache
    def test_a_java_client_without_the_socket_for_tls(self):
        """It is told to encrypt, and does not, without a word."""
        server = self.start()
        printed = zkcli(server.secure_hosts, DEBIAN_JARS, ['-Dzookeeper.client.secure=true'], 'ls /')
        self.assertIn('ConnectionLoss', printed)
        self.check_for_way_out(server)

    def check_for_way_out(self, server):
        self.wait_for_log(
            server, f'{LOOPBACK} speaks plain ZooKeeper to secureClientPort {server.secure_port}; a Java '
            'client needs zookeeper.client.secure=true and zookeeper.clientCnxnSocket=')

    def test_a_tls_client_on_a_plain_port_without_unification(self):
        server = self.start('client.portUnification=false')
        with self.assertRaises(OSError):
            server.connect(port=server.port)
        self.wait_for_log(server, f'looks like TLS, .*; TLS is on port {server.secure_port}')


@only_aviary
class Replacement(TLSCase):

    def test_a_replaced_certificate_is_used_and_a_broken_one_is_not(self):
        changing, breaking = (self.start_with_copies() for _ in range(2))
        shutil.copy(KEYS / 'server-ec.pem', changing.directory / 'server.pem')
        shutil.copy(KEYS / 'other-ca.pem', changing.directory / 'ca.pem')
        (breaking.directory / 'server.pem').write_text('-----BEGIN CERTIFICATE-----\nhalf of i')
        began = time.monotonic()
        harness.wait_until(lambda: self.certificate(changing) == self.expected('server-ec.pem'),
                           LONGEST_RELOAD_SECONDS, 'the new certificate')
        self.assertIn('x509:CN=mallory,O=Aviary Test', changing.identities('client-otherca.pem'))
        self.assert_refused(changing, 'client.pem')
        left = max(1.0, began + LONGEST_RELOAD_SECONDS - time.monotonic())
        self.wait_for_log(breaking, r' error .*keeping the old certificates.*server\.pem', left)
        self.assertEqual(self.certificate(breaking), self.expected('server.pem'))
        self.assertIn(ALICE, breaking.identities())

    def start_with_copies(self):
        """A server whose stores are named as in a folder of its own."""
        server = SecureServer(('ssl.keyStore.location=server.pem', 'ssl.trustStore.location=ca.pem'))
        self.addCleanup(server.stop)
        for name in ('server.pem', 'ca.pem'):
            shutil.copy(KEYS / name, server.directory)
        return server.start()

    def certificate(self, server):
        with server.open() as connection:
            return connection.getpeercert(binary_form=True)

    def expected(self, name):
        found = re.search(r'-----BEGIN CERT.*?END CERTIFICATE-----', (KEYS / name).read_text(), re.DOTALL)
        return ssl.PEM_cert_to_DER_cert(found[0])


class Rules(TLSCase):

    def test_a_certificate_is_optional(self):
        server = self.start('ssl.clientAuth=want')
        self.assertEqual(server.identities(None), ADDRESS_ONLY)
        self.assertEqual(server.identities(), [*ADDRESS_ONLY, ALICE])
        self.assert_refused(server, 'client-otherca.pem')

    def test_a_certificate_is_not_asked_for(self):
        server = self.start('ssl.clientAuth=none')
        for certificate in (None, 'client.pem', 'client-otherca.pem'):
            self.assertEqual(server.identities(certificate), ADDRESS_ONLY)

    def test_a_certificate_is_needed(self):
        self.assert_refused(self.start(), None)

    def test_the_superuser_by_certificate(self):
        server = self.start(SUPER_USER)
        alice, dave, admin = map(server.connect, ('client.pem', 'client-chain.pem', 'client-super.pem'))
        alice.create('/own', b'data', acl=CREATOR_ONLY)
        errors = [client.call(rawclient.GET_DATA, rawclient.watch_record('/own')).error
                  for client in (alice, dave, admin)]
        self.assertEqual(errors, [rawclient.OK, rawclient.NO_AUTH, rawclient.OK])

    def test_nobody_without_a_certificate_may_do_anything(self):
        server = self.start('enforce.auth.enabled=true', 'enforce.auth.schemes=x509')
        self.assertEqual(server.connect().create('/own').error, rawclient.OK)
        self.assertEqual(server.client().create('/other').error, rawclient.MUST_AUTHENTICATE)

    @only_aviary
    def test_a_revoked_certificate(self):
        server = self.start(f'ssl.crlFile={KEYS}/ca.crl.pem')
        self.assertIn(ALICE, server.identities())
        self.assert_refused(server, 'client-revoked.pem')
        self.wait_for_log(server, 'CN=revoked,O=Aviary Test is revoked')
