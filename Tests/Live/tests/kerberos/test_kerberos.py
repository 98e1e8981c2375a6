"""Clients and commands log in with Kerberos, against MIT's KDC."""
import os
import pathlib
import struct
import subprocess
import unittest

import harness
from harness import gssapi, rawclient, tools, zkcli
from harness.gssapi import AUTH_FAILED, SASL
from harness.marks import needs_apache_39, only_aviary, only_in_full
from harness.realm import MODULE, SASL_PROVIDER, TRUSTED, Realm, needs_kazoo_kerberos, needs_kdc
from harness.shell import Shell

SERVICE = 'zookeeper/localhost'
ALICE = 'sasl:alice@AVIARY.TEST'
REFUSED = (AUTH_FAILED, None)
DIGEST = 'org.apache.zookeeper.server.auth.DigestLoginModule required'


def sasl_identities(client):
    return [identity for identity in client.identities() if identity.startswith('sasl:')]


@needs_kdc
class KerberosCase(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.realm = Realm()
        cls.addClassCleanup(cls.realm.stop)

    @classmethod
    def prepare(cls, *lines, jaas=None, template=None):
        """A server that finds `krb5.conf` by Java's flag, and cannot write to the library's default directory."""
        flags = ' '.join(cls.realm.java_flags(jaas or cls.realm.section('Server', SERVICE)))
        server = harness.Server((SASL_PROVIDER, *lines), template=template)
        server.environment = {'JVMFLAGS': flags, 'JAVA_TOOL_OPTIONS': flags, 'KRB5_CONFIG': os.devnull,
                              'TMPDIR': '/nonexistent'}
        cls.addClassCleanup(server.stop)
        return server

    def connect(self, server, **options):
        client = server.client(**options)
        self.addCleanup(client.abandon)
        return client

    def caller(self, principal='alice', service=SERVICE, **options):
        return gssapi.Caller(self.realm, principal, service, **options)

    def identities(self, server, caller):
        client = self.connect(server)
        self.assertEqual((0, None), caller.log_in(client)[-1])
        return sasl_identities(client)

    def command(self, status, *words, **variables):
        run = subprocess.run([tools.binary(), *map(str, words)], capture_output=True, text=True, check=False,
                             stdin=subprocess.DEVNULL, timeout=tools.LONGEST_RUN_SECONDS,
                             env={**os.environ, **variables})
        self.assertEqual(status, run.returncode, run.stdout + run.stderr)
        return run.stdout + run.stderr


@only_aviary
class Clients(KerberosCase):
    """One server that requires SASL, and takes Kerberos and DIGEST-MD5."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        jaas = cls.realm.section('Server', SERVICE).replace('};', f'{DIGEST} user_bob="secret"; }};')
        cls.server = cls.prepare('sessionRequireClientSASLAuth=true', jaas=jaas).start()
        cls.hosts = f'localhost:{cls.server.port}'
        cls.keytab = cls.realm.keytab('alice')

    def java_identities(self, jaas, *flags):
        command = ['java', '-Xmx128m', '-XX:TieredStopAtLevel=1', '-cp', f'{harness.OTHER_JARS}/*',
                   *flags, *self.realm.java_flags(jaas), zkcli.MAIN, '-server', self.hosts]
        run = subprocess.run([*command, 'whoami'], capture_output=True, text=True, timeout=60, check=False)
        return [line.replace(' ', '') for line in run.stdout.splitlines() if line.startswith('sasl:')]

    @needs_apache_39
    def test_the_java_client_logs_in(self):
        self.assertEqual([ALICE], self.java_identities(self.realm.section('Client', 'alice')))

    @needs_apache_39
    def test_digest_md5_works_on_the_same_port(self):
        jaas = f'Client {{ {DIGEST} username="bob" password="secret"; }};'
        self.assertEqual(['sasl:bob'], self.java_identities(jaas, '-Dzookeeper.fips-mode=false'))

    @needs_kazoo_kerberos
    def test_kazoo_logs_in(self):
        from kazoo.client import KazooClient
        from kazoo.security import make_acl
        self.realm.kinit('alice')
        client = KazooClient(self.hosts, sasl_options={'mechanism': 'GSSAPI', 'service': 'zookeeper'})
        client.start()
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.create('/kazoo', acl=[make_acl('auth', '', all=True)])
        self.assertEqual([ALICE], [':'.join(entry.id) for entry in client.get_acls('/kazoo')[0]])

    def test_the_exchange_ends_with_a_null_token_with_or_without_mutual_authentication(self):
        for mutual, rounds in ((False, 2), (True, 3)):
            caller = self.caller(mutual=mutual)
            replies = caller.log_in(self.connect(self.server))
            self.assertEqual((rounds, (0, None), b'\1\1\0\0'), (len(replies), replies[-1], caller.offer))

    def test_requests_behind_the_last_token_wait_for_it(self):
        caller, client = self.caller(), self.connect(self.server)
        choice = caller.step(gssapi.send(client, caller.first)[1])
        requests = [client.encode(SASL, rawclient.buffer(choice))]
        requests += [client.encode(rawclient.CREATE, rawclient.create_record(f'/behind-{n}', b'')) for n in range(50)]
        client.socket.sendall(b''.join(requests))
        replies = [client.receive() for _ in requests]
        self.assertEqual([(xid, 0) for xid in range(2, 53)], [(reply.xid, reply.error) for reply in replies])

    def test_the_commands_log_in_with_a_keytab(self):
        login = ('--server', self.hosts, '--keytab', self.keytab)
        self.assertIn('alice@AVIARY.TEST', self.command(0, 'shell', 'whoami', *login))
        self.command(0, 'shell', *login, '--principal', 'alice', 'create', '/commands')
        self.assertIn('commands', self.command(0, 'tree', *login))
        self.command(0, 'lock', *login, '/commands/lock', '--', 'true')
        tickets = self.realm.issued('alice', SERVICE)
        self.command(0, 'bench', *login, '--seconds', '0.2', '--warm-up', '0', '--connections', '20')
        # All sessions of a process share one ticket.
        self.assertEqual(tickets + 1, self.realm.issued('alice', SERVICE))
        self.assertIn('commands', self.command(0, 'cshell', '-h', *login[1:], '-c', 'ls /'))

    def test_the_commands_log_in_with_the_tickets_of_kinit(self):
        self.realm.kinit('alice')
        self.assertIn('alice@AVIARY.TEST', self.command(0, 'shell', 'whoami', '--server', self.hosts, '--kerberos'))

    def test_the_commands_read_the_jaas_section_of_zkcli(self):
        self.realm.kinit('alice')
        guest = f'guest@{TRUSTED}'
        for jaas, principal in ((self.realm.section('Client', guest), guest),
                                (f'Client {{ {MODULE} required useTicketCache=true; }};', 'alice@AVIARY.TEST')):
            flags = ' '.join([*self.realm.java_flags(jaas), f'-Dzookeeper.server.principal={SERVICE}'])
            self.assertIn(principal, self.command(0, 'shell', '--server', self.server.hosts, 'whoami',
                                                  CLIENT_JVMFLAGS=flags, KRB5_CONFIG=os.devnull))

    def test_a_failed_command_names_the_service_that_it_tried(self):
        self.realm.keytab('HTTP/localhost')
        login = ('shell', 'ls', '/', '--keytab', self.keytab, '--server')
        self.assertRegex(self.command(1, *login, self.server.hosts), 'zookeeper/127.0.0.1.*not found in Kerberos')
        self.assertIn('refused the Kerberos login to HTTP/localhost',
                      self.command(1, *login, self.hosts, '--server-principal', 'HTTP/_HOST'))
        self.assertIn('no such file', self.command(2, 'shell', 'ls', '/', '--keytab', '/nonexistent'))

    def test_a_client_with_a_ticket_reconnects_while_the_kdc_is_frozen(self):
        shell = Shell(self, [tools.binary(), 'shell', '--server', self.hosts, '--keytab', str(self.keytab)])
        shell.expect('SyncConnected')
        with self.realm.frozen():
            self.server.restart()
            shell.expect('SyncConnected')
            shell.type('whoami')
            shell.expect('alice@AVIARY.TEST')
            self.assertIn('the KDC does not answer', self.command(
                2, 'tree', '--server', self.hosts, '--keytab', self.keytab, '--session-timeout', '4s'))


@only_aviary
class Refusals(KerberosCase):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.realm.keytab('HTTP/localhost')
        cls.realm.administer('HTTP/localhost', 'ktadd', '-norandkey', '-k', cls.realm.keytab(SERVICE))
        cls.server = cls.prepare().start()

    def assert_refused(self, client, reply):
        self.assertEqual(REFUSED, reply)
        self.assertRaises(ConnectionError, client.frame)

    def test_malformed_tokens_are_refused(self):
        for token in (b'', b'hello', b'\x60' + bytes(700), b'\x60' * 100_000):
            client = self.connect(self.server)
            self.assert_refused(client, gssapi.send(client, token))

    def test_a_token_after_a_completed_login_is_refused(self):
        client = self.connect(self.server)
        self.caller().log_in(client)
        self.assert_refused(client, gssapi.send(client, self.caller().first))

    def test_a_replayed_token_is_refused_even_after_a_restart(self):
        token = self.caller().first
        self.assertEqual(0, gssapi.send(self.connect(self.server), token)[0])
        self.assertEqual(REFUSED, gssapi.send(self.connect(self.server), token))
        self.server.restart()
        self.assertEqual(REFUSED, gssapi.send(self.connect(self.server), token))
        self.assertIn('Kerberos: Request is a replay', self.server.log_text())

    def test_encryption_wrong_services_impersonation_and_three_part_principals_are_refused(self):
        for caller in (self.caller(layer=gssapi.ENCRYPTION), self.caller(service='HTTP/localhost'),
                       self.caller(act_as='bob'), self.caller(act_as='super'), self.caller('a/b/c')):
            client = self.connect(self.server)
            self.assert_refused(client, caller.log_in(client)[-1])

    def test_a_principal_that_no_rule_maps_cannot_act_as_another(self):
        guest = f'guest@{TRUSTED}'
        for name in ('alice@AVIARY.TEST', 'alice', 'super'):
            client = self.connect(self.server)
            self.assert_refused(client, self.caller(guest, act_as=name).log_in(client)[-1])
        self.assertEqual([f'sasl:{guest}'], self.identities(self.server, self.caller(guest, act_as=guest)))

    def test_failures_do_not_lock_out_their_address(self):
        for _ in range(30):
            self.assertEqual(REFUSED, gssapi.send(self.connect(self.server), b'\x60'))
        self.assertEqual([ALICE], self.identities(self.server, self.caller(act_as='alice@AVIARY.TEST')))

    def test_a_token_sent_with_the_handshake_is_answered_first(self):
        record = rawclient.buffer(self.caller().first)
        early = rawclient.buffer(struct.pack('>ii', 1, SASL) + record) + rawclient.buffer(
            struct.pack('>ii', 2, rawclient.WHO_AM_I))
        client = self.connect(self.server, early=early)
        self.assertEqual([(1, 0), (2, 0)], [(reply.xid, reply.error) for reply in (client.receive(), client.receive())])

    def test_a_new_key_needs_no_restart_and_old_tickets_still_work(self):
        old = self.caller()
        self.realm.add_key(SERVICE)
        for caller in (old, self.caller()):
            self.assertEqual([ALICE], self.identities(self.server, caller))

    def test_allow_sasl_failed_clients_keeps_the_connection_without_an_identity(self):
        client = self.connect(self.prepare('allowSaslFailedClients=true').start())
        self.assertEqual((0, None), self.caller(act_as='bob').log_in(client)[-1])
        self.assertEqual([], sasl_identities(client))


class Identities(KerberosCase):

    HOST, REALM = 'kerberos.removeHostFromPrincipal=true', 'kerberos.removeRealmFromPrincipal=true'
    RULES = f'security.auth_to_local=RULE:[2:$1@$0](hbase@.*)s/.*/store/ RULE:[1:$1@$0](.*@{TRUSTED})s/@.*// DEFAULT'
    PRINCIPALS = ('alice', 'hbase/worker', f'guest@{TRUSTED}')
    TABLE = (((), ['alice@AVIARY.TEST', 'hbase/worker@AVIARY.TEST', 'guest@OTHER.TEST']),
             ((HOST, REALM), ['alice', 'hbase', 'guest@OTHER.TEST']),
             ((RULES, HOST), ['alice@AVIARY.TEST', 'store@AVIARY.TEST', 'guest@OTHER.TEST']),
             ((RULES, REALM), ['alice', 'store/worker', 'guest']))

    def check_table(self, template):
        for lines, names in self.TABLE:
            server = self.prepare(*lines, template=template).start()
            self.assertEqual([[f'sasl:{name}'] for name in names],
                             [self.identities(server, self.caller(principal)) for principal in self.PRINCIPALS])
            if template:
                self.assertIn(names[0], self.command(0, 'shell', '--server', f'localhost:{server.port}', '--keytab',
                                                     self.realm.keytab('alice'), 'whoami'))
            server.stop()

    def test_principals_map_to_the_expected_identities(self):
        self.check_table(None)

    @only_in_full
    @needs_apache_39
    def test_apache_maps_principals_to_the_same_identities(self):
        from harness.ensembles import APACHE_39_COMMAND
        self.check_table(APACHE_39_COMMAND)

    def test_the_superuser_is_compared_with_the_final_name(self):
        server = self.prepare(self.RULES, self.HOST, self.REALM, 'superUser=store').start()
        self.connect(server).create('/private', acl=[(31, 'sasl', 'nobody')])
        for principal, error in (('hbase/worker', rawclient.OK), ('alice', rawclient.NO_AUTH)):
            client = self.connect(server)
            self.caller(principal).log_in(client)
            self.assertEqual(error, client.call(rawclient.GET_DATA, rawclient.watch_record('/private')).error)


@only_aviary
class Startup(KerberosCase):

    def assert_unusable(self, message, *lines, jaas=None, **variables):
        server = self.prepare(*lines, jaas=jaas)
        for words in (['server'], ['config', 'check']):
            self.assertIn(message, self.command(2, *words, server.configuration, **server.environment | variables))
        self.assertEqual([], list(server.data.iterdir()))

    def test_mistakes_in_the_section_are_named(self):
        keytab = self.realm.keytab(SERVICE)
        for principal, file, message in (
                (SERVICE, '/nonexistent', f'no key for {SERVICE} in /nonexistent'),
                (SERVICE, self.realm.configuration, f'no key for {SERVICE} in {self.realm.configuration}'),
                ('zookeeper/other', keytab, f'no key for zookeeper/other in {keytab}'),
                ('alice', self.realm.keytab('alice'), 'needs a principal with a host'),
                ('*', keytab, 'needs a principal with a host'),
                ('zookeeper/${own.host}', keytab, 'uses ${own.host}, which is not set')):
            self.assert_unusable(message, jaas=self.realm.section('Server', principal, file))
        self.assert_unusable('needs a keytab', jaas=f'Server {{ {MODULE} required useTicketCache=true; }};')

    def test_a_wrong_rule_is_named(self):
        self.assert_unusable('suffix L', 'security.auth_to_local=RULE:[1:$1](.*)s/a/b/L DEFAULT')
        self.assert_unusable('RULE:[1:$2]', 'security.auth_to_local=DEFAULT RULE:[1:$2]')

    def test_a_wrong_krb5_conf_is_named(self):
        self.assert_unusable('/nonexistent', 'java.security.krb5.conf=/nonexistent')
        self.assert_unusable('cannot read krb5.conf', f"java.security.krb5.conf={self.realm.file('[realms')}")
        self.assert_unusable('needs a default_realm', f"java.security.krb5.conf={self.realm.file('')}",
                             'requireKerberosConfig=true')

    def test_a_missing_library_is_named(self):
        (self.realm.directory / 'libgssapi_krb5.so.2').touch()
        path = str(self.realm.directory)
        self.assert_unusable('install the package libgssapi-krb5-2', LD_LIBRARY_PATH=path)
        self.assertIn('install the package libgssapi-krb5-2',
                      self.command(2, 'shell', '--kerberos', 'ls', '/', LD_LIBRARY_PATH=path))

    def test_the_server_starts_and_accepts_without_a_kdc(self):
        jaas = self.realm.section('Server', 'zookeeper/${own.host}', f'file://{self.realm.keytab(SERVICE)}')
        server, caller = self.prepare(jaas=jaas), self.caller()
        server.environment['SERVER_JVMFLAGS'] = '-Down.host=localhost'
        with self.realm.frozen():
            self.command(0, 'config', 'check', server.configuration, **server.environment)
            self.assertEqual([ALICE], self.identities(server.start(), caller))

    def test_a_keytab_with_another_key_version_works_for_the_named_principal_only(self):
        keytab = self.realm.directory / 'by-password.keytab'
        for service in ('own/localhost', 'other/localhost'):
            self.realm.administer(service, 'addprinc', '-pw', 'first')
            self.realm.administer(service, 'cpw', '-pw', 'second')
            subprocess.run(['ktutil'], text=True, check=True, capture_output=True, input=(
                f'addent -password -p {service} -k 1 -e aes256-cts\nsecond\nwkt {keytab}\nquit\n'))
        server = self.prepare(jaas=self.realm.section('Server', 'own/localhost', keytab)).start()
        self.assertEqual([ALICE], self.identities(server, self.caller(service='own/localhost')))
        self.assertEqual(REFUSED, self.caller(service='other/localhost').log_in(self.connect(server))[-1])

    def test_a_server_without_kerberos_does_not_load_the_library(self):
        self.assertNotRegex(subprocess.check_output(['ldd', tools.binary()], text=True), 'krb5|gssapi')
        plain = harness.Server()
        self.addCleanup(plain.stop)
        for server, is_loaded in ((plain.start(), False), (self.prepare().start(), True)):
            self.assertEqual(is_loaded, 'libgssapi' in pathlib.Path(f'/proc/{server.process.pid}/maps').read_text())
