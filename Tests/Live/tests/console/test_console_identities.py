"""The console for those whom the server knows by itself: by a certificate, or as users of SASL."""
import concurrent.futures
import json
import pathlib
import select
import shutil
import socket
import socketserver
import ssl
import struct
import tempfile
import threading
import time
import unittest

import harness
from harness import admin, browser, rawclient
from harness.browser import KEPT_MILLISECONDS
from harness.tls import KEYS, LONGEST_RELOAD_SECONDS, tls

ALICE = 'CN=alice,O=Aviary Test'
STORES = (f'ssl.quorum.keyStore.location={KEYS}/server.pem', f'ssl.quorum.trustStore.location={KEYS}/ca.pem')
BOTH = ('admin.portUnification=true', 'admin.needClientAuth=true', *STORES)
BY_CERTIFICATE = {'certificate': True}
PASSWORD = 'right'
BOB = {'user': 'bob', 'password': PASSWORD}
NODE = {'path': '/new', 'data': '', 'acl': 'auth::cdrwa'}
SET_ACL = 7
DEMANDING = ('enforce.auth.enabled=true', harness.SUPER_DIGEST)
REFUSED = (ssl.SSLError, ConnectionResetError, BrokenPipeError)


def only_for(scheme, name):
    return [(31, scheme, name)]


def folder(test):
    """For files that a server is to read, until the test is over."""
    directory = tempfile.TemporaryDirectory()
    test.addCleanup(directory.cleanup)
    return pathlib.Path(directory.name)


def with_bob(test):
    """The settings of a server with a user of SASL, whom ACLs may name."""
    file = folder(test) / 'jaas.conf'
    file.write_text('Server { org.apache.zookeeper.server.auth.DigestLoginModule required '
                    f'user_bob="{PASSWORD}"; }};\n')
    return (f'java.security.auth.login.config={file}',
            'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider')


class Case(unittest.TestCase):

    def start(self, *settings):
        server, self.admin = admin.standalone(*settings)
        self.addCleanup(server.stop)
        return server.start()

    def visitor(self, certificate):
        """One with a certificate of the fixtures, or with TLS alone."""
        return admin.Admin(self.admin.port, tls(certificate))

    def schemes(self, visitor, path, cookie):
        """Of those whom a node's ACL names, as one of them sees it."""
        status, _, body = visitor.ask(f'/api/node?path={path}', headers=cookie)
        self.assertEqual(200, status, body)
        return [entry['scheme'] for entry in json.loads(body)['acl']]


@unittest.skipIf(harness.is_apache(), 'Apache has no console')
class Certificates(Case):

    def test_only_certificates_of_the_own_authority_are_let_in(self):
        server = self.start('admin.forceHttps=true', 'admin.needClientAuth=true', *STORES)
        self.assertEqual(200, self.visitor('client.pem').ask('/livez')[0])
        self.assertNotIn('has no effect', server.log_text())
        for certificate in (None, 'client-otherca.pem', 'client-expired.pem'):
            with self.subTest(certificate), self.assertRaises(REFUSED):
                self.visitor(certificate).ask('/livez')
        with self.assertRaises(REFUSED):
            self.admin.ask('/livez')

    def test_a_server_without_members_has_the_keys_for_its_clients(self):
        server = self.start(*BOTH[:2], *(line.replace('.quorum', '') for line in STORES))
        self.assertEqual(ALICE, self.visitor('client.pem').send('login', BY_CERTIFICATE)[1]['user'])
        self.assertNotIn('has no effect', server.log_text())

    def test_a_certificate_is_asked_for_only_if_it_is_needed(self):
        self.start('admin.portUnification=true', *STORES)
        self.assertEqual(200, self.visitor(None).ask('/livez')[0])
        status, answer, _ = self.visitor('client.pem').send('login', BY_CERTIFICATE)
        self.assertEqual((403, 'This browser presented no client certificate.'), (status, answer['error']))

    def test_acls_name_certificates(self):
        client = self.start(*BOTH).client()
        self.assertEqual(rawclient.OK, client.create('/own', b'data', acl=only_for('x509', ALICE)).error)
        alice, dave = self.visitor('client.pem'), self.visitor('client-chain.pem')
        self.assertEqual([200, 403, 403], [visitor.ask('/api/node?path=/own')[0] for visitor in (alice, dave, self.admin)])

        snapshot = '/commands/snapshot'
        self.assertEqual([403, 403, 401], [visitor.ask(snapshot)[0] for visitor in (alice, dave, self.admin)])
        acl = rawclient.acl_list([*rawclient.ANYONE, *only_for('x509', ALICE)])
        self.assertEqual(rawclient.OK, client.call(SET_ACL, rawclient.text('/') + acl + struct.pack('>i', -1)).error)
        self.assertEqual([403, 403, 401], [visitor.exchange(snapshot, 'GET', {})[0] for visitor in (alice, dave, self.admin)])

    def test_a_certificate_that_the_configuration_names_takes_a_snapshot(self):
        self.start(*BOTH, f'administrators=x509:{ALICE}')
        self.assertEqual([200, 403], [self.visitor(name).exchange('/commands/snapshot', 'GET', {})[0]
                                      for name in ('client.pem', 'client-chain.pem')])

    def test_a_certificate_logs_in_and_its_cookie_is_worth_nothing_without_it(self):
        self.start(*BOTH)
        alice, dave = self.visitor('client.pem'), self.visitor('client-chain.pem')
        self.assertEqual(401, alice.send('create', NODE)[0])
        status, account, cookie = alice.send('login', BY_CERTIFICATE)
        self.assertEqual((200, ALICE, ALICE, True, 0), (
            status, *(account[name] for name in ('user', 'certificate', 'verified', 'nodes'))))
        self.assertEqual(403, alice.send('create', NODE, cookie)[0])
        self.assertEqual(200, alice.send('unlock', {}, cookie)[0])
        for name, other in (('another certificate', dave), ('no TLS', self.admin)):
            with self.subTest(name):
                self.assertEqual(401, other.send('create', NODE, cookie)[0])
                self.assertEqual(401, other.send('unlock', {}, cookie)[0])
                self.assertIsNone(json.loads(other.ask('/api/login', headers=cookie)[2])['user'])
                # Nor does trying to change the login change it.
                self.assertIsNone(other.send('lock', {}, cookie)[1]['user'])
        self.assertEqual(200, alice.send('create', NODE, cookie)[0])
        self.assertEqual(['x509'], self.schemes(alice, '/new', cookie))
        self.assertEqual(403, self.admin.send('login', BY_CERTIFICATE)[0])
        alice.send('logout', {}, cookie)
        self.assertEqual(401, alice.send('create', NODE, cookie)[0])

    def test_a_password_counts_beside_a_certificate(self):
        client = self.start(*BOTH).client()
        client.create('/own', b'data', acl=only_for('x509', ALICE))
        alice = self.visitor('client.pem')
        _, account, cookie = alice.send('login', BOB)
        self.assertEqual(('bob', False, 0), tuple(account[name] for name in ('user', 'verified', 'nodes')))
        alice.send('unlock', {}, cookie)
        self.assertEqual(200, alice.send('create', NODE, cookie)[0])
        self.assertEqual({'digest', 'x509'}, set(self.schemes(alice, '/new', cookie)))
        # Elsewhere the cookie is that of the password alone.
        self.assertEqual(200, self.admin.ask('/api/node?path=/new', headers=cookie)[0])
        self.assertEqual(403, self.admin.ask('/api/node?path=/own', headers=cookie)[0])

    def test_a_replaced_certificate_is_used(self):
        store = folder(self) / 'server.pem'
        shutil.copy(KEYS / 'server.pem', store)
        self.start('admin.forceHttps=true', f'ssl.quorum.keyStore.location={store}', STORES[1])
        before = self.certificate()
        shutil.copy(KEYS / 'server-ec.pem', store)
        harness.wait_until(lambda: self.certificate() != before, LONGEST_RELOAD_SECONDS, 'the new certificate')

    def certificate(self):
        connection = harness.wait_until(self.visitor(None).connect, what='that the admin server answers')
        try:
            return connection.sock.getpeercert(binary_form=True)
        finally:
            connection.close()


@unittest.skipIf(harness.is_apache(), 'Apache has no console')
class Passwords(Case):

    def test_the_password_of_a_sasl_user_makes_one_more_identity(self):
        client = self.start(*with_bob(self)).client()
        self.assertEqual(rawclient.OK, client.create('/own', b'data', acl=only_for('sasl', 'bob')).error)
        for password, verified, nodes, read in (('wrong', False, 0, 403), (PASSWORD, True, 1, 200)):
            with self.subTest(password):
                status, account, cookie = self.admin.send('login', {**BOB, 'password': password})
                self.assertEqual((200, 'bob', verified, nodes), (
                    status, *(account[name] for name in ('user', 'verified', 'nodes'))))
                self.assertEqual(read, self.admin.ask('/api/node?path=/own', headers=cookie)[0])
        self.admin.send('unlock', {}, cookie)
        self.assertEqual(200, self.admin.send('create', NODE, cookie)[0])
        self.assertEqual(['digest', 'sasl'], self.schemes(self.admin, '/new', cookie))

    def test_without_the_scheme_digest_a_password_can_be_wrong(self):
        self.start('DigestAuthenticationProvider.enabled=false', *with_bob(self))
        status, answer, _ = self.admin.send('login', {**BOB, 'password': 'wrong'})
        self.assertEqual((403, 'Wrong user name or password.'), (status, answer['error']))
        _, _, cookie = self.admin.send('login', BOB)
        self.admin.send('unlock', {}, cookie)
        self.assertEqual(200, self.admin.send('create', NODE, cookie)[0])
        self.assertEqual(['sasl'], self.schemes(self.admin, '/new', cookie))

    def test_guessing_is_throttled_on_many_connections_too(self):
        self.start(*with_bob(self))
        with concurrent.futures.ThreadPoolExecutor(9) as pool:
            answers = pool.map(lambda number: self.admin.send('login', {**BOB, 'password': f'{number}'}), range(200))
            self.assertIn(429, [status for status, _, _ in answers])


@unittest.skipIf(harness.is_apache(), 'Apache has no console')
class Demanded(Case):
    """Where clients have to log in before they ask, so have visitors."""

    def reads(self, cookie=None, calls=('children', 'node', 'below')):
        return {self.admin.ask(f'/api/{call}?path=/&from=0x1', headers=cookie)[0] for call in calls}

    def hears(self, client, cookie=None):
        """The kinds of events that a visitor is sent while a node is written."""
        connection = harness.wait_until(self.admin.connect)
        self.addCleanup(connection.close)
        connection.request('GET', '/api/events', headers=cookie or {})
        lines = iter(connection.getresponse().readline, b'')
        kinds = set()
        end = time.monotonic() + 2.5
        while time.monotonic() < end and 'change' not in kinds:
            self.assertEqual(rawclient.OK, client.call(rawclient.SET_DATA, rawclient.set_record('/seen', b'')).error)
            kinds.add(next(line for line in lines if line.startswith(b'event: ')).decode().split()[1])
        return kinds

    def test_nobody_sees_nodes_who_has_not_logged_in_as_clients_have_to(self):
        client = self.start(*DEMANDING, 'enforce.auth.schemes=sasl', *with_bob(self)).client()
        self.assertNotEqual(rawclient.OK, client.create('/seen', b'data').error)
        # By a password that any client may choose.
        _, _, stranger = self.admin.send('login', {**BOB, 'password': 'wrong'})
        for cookie in (None, stranger):
            self.assertEqual({401}, self.reads(cookie))
            self.assertEqual({200}, {self.admin.ask(f'/api/{call}', headers=cookie)[0]
                                     for call in ('state', 'ensemble', 'settings')})
        self.assertEqual(200, self.admin.send('unlock', {}, stranger)[0])
        self.assertEqual(401, self.admin.send('create', NODE, stranger)[0])

        _, account, bob = self.admin.send('login', BOB)
        self.assertIsNone(account['hidden'])
        self.assertEqual({200}, self.reads(bob))
        for cookie, status in ((None, 401), (stranger, 403), (bob, 403)):
            self.assertEqual({status}, self.reads(cookie, ('history', 'compare')))

    def test_changes_are_told_to_those_who_may_see_nodes(self):
        client = self.start(*DEMANDING, 'enforce.auth.schemes=digest').client()
        client.authenticate('digest', 'a:b')
        self.assertEqual(rawclient.OK, client.create('/seen', b'data').error)
        self.assertEqual({'state'}, self.hears(client))
        _, _, anybody = self.admin.send('login', BOB)
        self.assertIn('change', self.hears(client, anybody))

    def test_the_superuser_is_let_in_by_a_password(self):
        self.start(*DEMANDING, 'enforce.auth.schemes=x509')
        _, account, cookie = self.admin.send('login', {'user': 'super', 'password': 'secret'})
        self.assertTrue(account['superuser'])
        self.assertEqual({200}, self.reads(cookie))
        self.admin.send('unlock', {}, cookie)
        self.assertEqual(200, self.admin.send('create', NODE, cookie)[0])


class WithCertificate(socketserver.BaseRequestHandler):
    """Passes a browser's connection on with a certificate, which a browser would take from its own store."""

    def handle(self):
        with (socket.create_connection(('127.0.0.1', self.server.admin_port), 10) as plain,
              tls('client.pem').wrap_socket(plain, server_hostname='127.0.0.1') as secure):
            other = {self.request: secure, secure: self.request}
            while True:
                for source in select.select(list(other), [], [])[0]:
                    data = source.recv(65536)
                    while source is secure and secure.pending():
                        data += secure.recv(65536)
                    if not data:
                        return
                    other[source].sendall(data)


class Tunnel(socketserver.ThreadingTCPServer):
    daemon_threads = True
    block_on_close = False

    def __init__(self, admin_port):
        super().__init__(('127.0.0.1', 0), WithCertificate)
        self.admin_port = admin_port


class Pages(browser.Browser):

    def log_in(self, **fields):
        self.click('.account')
        self.wait_for('Log in', 'dialog h1')
        for name, text in fields.items():
            self.browser.execute_script('document.querySelector(arguments[0]).value = arguments[1]',
                                        f'dialog [autocomplete={name}]', text)

    def test_a_click_logs_in_with_a_certificate(self):
        client = self.start(*BOTH).client(timeout_milliseconds=KEPT_MILLISECONDS)
        client.create('/own', b'secret text', acl=only_for('x509', ALICE))
        tunnel = Tunnel(self.admin.port)
        self.addCleanup(tunnel.server_close)
        self.addCleanup(tunnel.shutdown)
        threading.Thread(target=tunnel.serve_forever, daemon=True).start()
        self.admin = admin.Admin(tunnel.server_address[1])
        self.open('tree', path='/own')
        self.wait_for('secret text', 'pre.data')
        self.log_in()
        self.wait_for(f'Log in as {ALICE}', 'dialog button')
        self.click('dialog .certificate')
        self.wait_for(ALICE, '.account')
        self.click('.account')
        self.wait_for('The ACLs of 1 node name this user.', 'dialog')
        self.click('dialog .choices button')
        self.wait_for('(unlocked)', '.account')

    def test_a_login_shows_what_was_hidden(self):
        client = self.start(*DEMANDING, 'enforce.auth.schemes=digest').client(timeout_milliseconds=KEPT_MILLISECONDS)
        client.authenticate('digest', 'a:b')
        client.create('/seen', b'data')
        self.open('activity')
        self.wait_for('Log in to see writes')
        self.open('tree')
        self.wait_for('Clients of this server have to log in by digest', '.node')
        self.log_in(username='super', **{'current-password': 'secret'})
        self.click('dialog .do')
        self.wait_for('seen', '.tree')
        # It also hears of changes from now on.
        client.create('/new', b'data')
        self.wait_for('new', '.tree')

    def test_a_sasl_user_whom_no_node_knows_has_the_right_password(self):
        self.start(*with_bob(self))
        self.open('tree')
        self.wait_for('Edit', '.tools')
        self.log_in(username='bob', **{'current-password': 'wrong'})
        self.click('dialog .do')
        self.wait_for('No node knows this user with this password.', 'dialog')
        self.browser.execute_script("document.querySelector('dialog [type=password]').value = arguments[0]", PASSWORD)
        self.click('dialog .do')
        self.wait_for('Log in', 'dialog', absent=True)
        self.click('.account')
        self.wait_for('No ACL names this user yet.', 'dialog')
