"""Every client gets into a server made by `aviary init` with the lines of its README, and the server's log
tells why one does not that makes one of the common mistakes.

Java's client 3.9 comes from the directory that ZOOKEEPER_JARS names, Curator from that of CURATOR_JARS, and
SECURE_C_SHELL names a `cli_mt` that was built with OpenSSL, which Debian's is not.
"""
import os
import re
import socket
import ssl
import subprocess
import unittest

import harness
import peers
from harness import rawclient
from harness.initialized import NETTY, InitCase
from harness.marks import CURATOR_JARS, needs_apache, needs_apache_39, needs_curator, needs_kazoo, needs_openssl
from harness.tls import DEBIAN_JARS, JAVA, LONGEST_RUN_SECONDS

OWN = 'x509:CN=app,O=orders'
C_SHELL = os.environ.get('SECURE_C_SHELL', '')


class ServerCase(InitCase):
    """One server with the certificates and the configuration of `aviary init`."""

    def setUp(self):
        super().setUp()
        self.orders = self.init('--clients', 'app')
        self.app = self.orders / 'clients' / 'app'
        self.configuration = self.orders / 'localhost' / 'zoo.cfg'

    def start(self, **changes):
        """Serves, with some lines of the configuration changed."""
        text = self.configuration.read_text()
        for key, value in changes.items():
            text, count = re.subn(rf'(?m)^{re.escape(key.replace("_", "."))}=.*$', f'{key.replace("_", ".")}={value}',
                                  text)
            self.assertEqual(1, count, key)
        self.configuration.write_text(text)
        self.serve(self.configuration)
        self.wait_until_serving(self.configuration)
        self.port = int(self.setting(self.configuration, 'secureClientPort'))
        self.hosts = f'localhost:{self.port}'

    def log(self):
        return (self.folder / 'localhost.log').read_text()

    def wait_for_log(self, pattern):
        harness.wait_until(lambda: re.search(pattern, self.log()), 15, f'{pattern!r} in the log')

    def context(self, certificate=None, authority=None):
        context = ssl.create_default_context(cafile=authority or self.app / 'ca.pem')
        context.load_cert_chain(certificate or self.app / 'app.pem')
        return context

    def java(self, jars):
        """Java's shell, started in the client's directory as its README says."""
        command = [*JAVA, '-cp', jars, 'org.apache.zookeeper.ZooKeeperMain', '-client-configuration',
                   'client.properties', '-server', self.hosts]
        run = subprocess.run(command, input='create /app/java data auth::cdrwa\ngetAcl /app/java\n', text=True,
                             capture_output=True, timeout=LONGEST_RUN_SECONDS, cwd=self.app)
        return run.stdout + run.stderr


class Clients(ServerCase):

    def setUp(self):
        super().setUp()
        self.start()

    @needs_apache
    def test_java_3_8(self):
        self.assertIn("'x509,'CN=app%2CO=orders\n: cdrwa", self.java(DEBIAN_JARS))

    @needs_apache_39
    def test_java_3_9(self):
        self.assertIn("'x509,'CN=app%2CO=orders\n: cdrwa", self.java(f'{harness.OTHER_JARS}/*'))

    @needs_curator
    def test_curator(self):
        lines = (self.app / 'client.properties').read_text().splitlines()
        flags = [f'-D{line}' for line in lines if line and not line.startswith('#')]
        command = [*JAVA, *flags, *peers.java_class('CuratorPeer', CURATOR_JARS), self.hosts, 'own', '/app/curator']
        run = subprocess.run(command, text=True, capture_output=True, timeout=LONGEST_RUN_SECONDS, cwd=self.app)
        self.assertEqual(run.stdout, f'{OWN}\ndone\n', run.stderr)

    @needs_kazoo
    def test_kazoo(self):
        from kazoo.security import CREATOR_ALL_ACL
        client = self.kazoo(self.orders, 'app')
        client.create('/app/kazoo', acl=CREATOR_ALL_ACL)
        (entry,), _ = client.get_acls('/app/kazoo')
        self.assertEqual(OWN, f'{entry.id.scheme}:{entry.id.id}')

    @unittest.skipUnless(C_SHELL, 'SECURE_C_SHELL names no cli_mt that was built with OpenSSL')
    def test_c(self):
        run = subprocess.run([C_SHELL, '-s', 'ca.pem,app.pem,app.pem', '-h', self.hosts, '-c', 'get /'], cwd=self.app,
                             text=True, capture_output=True, timeout=LONGEST_RUN_SECONDS)
        self.assertIn('/: rc = 0', run.stdout + run.stderr)

    def test_a_client_that_dials_addresses(self):
        """As Go's does: it resolves the name first, and wants the certificate to be for the address."""
        client = rawclient.RawClient(('127.0.0.1', self.port), tls=self.context())
        self.assertIn(OWN, client.identities())
        client.close_session()


class Mistakes(ServerCase):
    """The log's line for each. The ninth is none here, and the tenth happens in the client only."""

    def refused(self, context, host='127.0.0.1', port=None):
        with self.assertRaises(OSError):
            with socket.create_connection(('127.0.0.1', port or self.port), 10) as plain:
                with context.wrap_socket(plain, server_hostname=host) as connection:
                    connection.sendall(b'ruok')
                    # In TLS 1.3 the refusal comes with the first answer.
                    self.assertEqual(b'', connection.recv(100))
                    raise ConnectionResetError

    @needs_apache
    def test_1_a_java_client_that_speaks_plain_text(self):
        self.start()
        file = self.app / 'client.properties'
        file.write_text(file.read_text().replace(f'zookeeper.clientCnxnSocket={NETTY}\n', ''))
        self.assertIn('ConnectionLoss', self.java(DEBIAN_JARS))
        self.wait_for_log(f'127.0.0.1 speaks plain ZooKeeper to secureClientPort {self.port}; .*={NETTY}')

    def test_2_tls_on_the_plain_port(self):
        self.configuration.write_text(self.configuration.read_text() + 'client.portUnification=false\n')
        self.start()
        self.refused(self.context(), port=self.plain_port(self.configuration))
        self.wait_for_log(f' looks like TLS, .*; TLS is on port {self.port}')

    def test_3_a_certificate_for_another_host(self):
        self.start()
        self.refused(self.context(), host='zk1.example')
        self.wait_for_log(r'127.0.0.1 refuses our certificate; .*server\.pem is for localhost, ')

    def test_4_an_authority_that_is_missing_on_one_side(self):
        self.start()
        others = self.init(name='others') / 'clients' / 'admin'
        self.refused(self.context(certificate=others / 'admin.pem'))
        self.wait_for_log('CN=admin,O=others was issued by CN=others clients CA,O=others, which is not in')
        self.refused(self.context(authority=others / 'ca.pem'))
        self.wait_for_log('127.0.0.1 refuses our certificate; .* issued by CN=orders clients CA,O=orders')

    def test_5_a_health_check_without_a_certificate(self):
        self.start()
        with socket.create_connection(('127.0.0.1', self.port), 10) as connection:
            connection.sendall(b'ruok')
            answer = connection.makefile().read()
        self.assertEqual('this port speaks TLS; health checks without a certificate can use 127.0.0.1:'
                         f'{self.plain_port(self.configuration)}\n', answer)

    @needs_openssl
    def test_6_a_certificate_that_has_ended(self):
        self.issue(self.app / 'old.pem', '/O=orders/CN=app', 'keyUsage=digitalSignature', days='0')
        self.start()
        self.refused(self.context(certificate=self.app / 'old.pem'))
        self.wait_for_log('127.0.0.1 .*CN=app,O=orders expired on ')

    @needs_openssl
    def test_6_a_server_s_certificate_that_has_ended(self):
        server = self.configuration.parent
        self.issue(server / 'server.pem', '/O=orders/CN=localhost', 'subjectAltName=IP:127.0.0.1', days='0')
        self.start()
        self.wait_for_log(r'warning .*server\.pem expired on ')
        self.refused(self.context())
        self.wait_for_log(r'127.0.0.1 refuses our certificate; .* and expires \d')

    def test_7_no_version_in_common(self):
        self.start(ssl_enabledProtocols='TLSv1.3')
        context = self.context()
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        self.refused(context)
        self.wait_for_log('127.0.0.1.* has no TLS version in common with us; ssl.enabledProtocols has TLSv1.3 ')

    @needs_openssl
    def test_8_a_trust_store_made_by_openssl(self):
        server = self.configuration.parent
        self.openssl('pkcs12', '-export', '-nokeys', '-in', server / 'clients-ca.pem', '-passout', 'pass:',
                     '-out', server / 'trust.p12')
        self.start(ssl_trustStore_location='trust.p12')
        self.wait_for_log(r'trust\.p12 marks no certificate as trusted')
        rawclient.RawClient(('127.0.0.1', self.port), tls=self.context()).close_session()
