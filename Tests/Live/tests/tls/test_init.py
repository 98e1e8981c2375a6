"""The short path to an encrypted ensemble: what `aviary init` makes serves on Aviary and on Apache's servers,
clients get in with its certificates and nobody else does, and `aviary certificates` finds what is wrong."""
import os
import re
import shutil
import stat
import unittest

import harness
from harness import admin
from harness.initialized import NETTY, InitCase
from harness.marks import needs_kazoo, needs_openssl, timed

kazoo = harness.optional('kazoo')
if kazoo:
    from kazoo.client import KazooClient
    from kazoo.security import make_acl

APACHE = harness.APACHE.replace(harness.JARS, f"'{harness.OTHER_JARS}/*'")
THREE = ('127.0.0.1', '127.0.0.2', '127.0.0.3')


@timed
class Files(InitCase):

    def test_every_file_is_there_and_only_secrets_are_closed(self):
        folder = self.init('--servers', ','.join(THREE), '--clients', 'app, jobs')
        names = {str(path.relative_to(folder)) for path in folder.rglob('*') if path.is_file()}
        expected = {f'authority/{side}-ca{key}.pem' for side in ('clients', 'members') for key in ('', '-key')}
        expected |= {'authority/clients-crl.pem', 'authority/members-crl.pem'}
        for host in THREE:
            expected |= {f'{host}/{name}' for name in (
                'zoo.cfg', 'data/myid', 'server.pem', 'member.pem', 'clients-ca.pem', 'members-ca.pem',
                'clients-crl.pem', 'members-crl.pem', 'session-secret')}
        for client in ('admin', 'app', 'jobs'):
            expected |= {f'clients/{client}/{name}' for name in (
                f'{client}.pem', 'ca.pem', 'client.properties', 'README.md')}
        expected.add('clients/admin/password.txt')
        self.assertEqual(expected | {'clients/servers.txt'}, names)
        for path in folder.rglob('*.pem'):
            is_secret = 'PRIVATE KEY' in path.read_text()
            self.assertEqual(0o600 if is_secret else 0o644, stat.S_IMODE(path.stat().st_mode), path)

    def test_nothing_is_overwritten_and_clients_can_be_added(self):
        folder = self.init()
        before = {path: path.read_bytes() for path in folder.rglob('*') if path.is_file()}
        self.assertFalse(self.value('init', 'orders')['changed'])
        self.assertFalse(self.value('init', 'orders', '--servers', 'localhost')['changed'])
        added = self.value('init', 'orders', '--clients', 'admin,late')
        self.assertEqual(['late'], [client['name'] for client in added['clients']])
        self.assertEqual(before, {path: path.read_bytes() for path in before})
        self.findings('orders', code=0)

    def test_the_same_arguments_change_nothing_and_contradicting_ones_are_refused(self):
        words = {'--servers': 'a.example=10.0.0.1,b.example,c.example', '--clients': 'app', '--at': '/etc/aviary',
                 '--data-dir': '/srv/data', '--log-dir': '/srv/log', '--metrics-port': '7000', '--port': '3281'}

        def init(options):
            return 'init', 'orders', '--offline', *(f'{key}={value}' for key, value in options.items())

        self.assertTrue(self.value(*init(words))['changed'])
        before = {path: path.read_bytes() for path in self.folder.rglob('*') if path.is_file()}
        self.assertFalse(self.value(*init(words))['changed'])
        for key, value in (('--at', '/opt'), ('--data-dir', '/srv/other'), ('--log-dir', '/srv/other'),
                           ('--metrics-port', '7001'), ('--port', '4281'), ('--servers', 'a.example=10.0.0.2')):
            self.ends(2, *init({**words, key: value}))
        self.assertEqual(before, {path: path.read_bytes() for path in self.folder.rglob('*') if path.is_file()})

    def test_the_cas_alone_issue_for_clients_and_renew_nothing(self):
        lost = self.init().rename(self.folder / 'lost')
        shutil.copytree(lost / 'authority', self.folder / 'orders' / 'authority')
        for words in (('init', 'orders'), ('certificates', 'renew', 'orders', '--all')):
            self.assertIn('is lost', self.run_tool(*words).stderr)
            self.ends(2, *words)

        self.ends(0, 'init', 'orders', '--clients', 'admin')
        self.assert_found('admin.pem is accepted', 'lost/localhost/zoo.cfg', '--client', 'orders/clients/admin/admin.pem',
                          weight='ok', code=0)

        shutil.copytree(lost / 'localhost', self.folder / 'orders' / 'localhost')
        self.assertTrue(self.value('init', 'orders')['changed'])
        self.assertNotIn('SERVER:', (self.folder / 'orders/clients/admin/README.md').read_text())

    def test_a_folder_that_was_copied_back_with_a_dynamic_file_can_be_checked(self):
        folder = self.init('--servers', ','.join(THREE), '--at', '/etc/aviary') / THREE[0]
        text, dynamic = (folder / 'zoo.cfg').read_text(), 'zoo.cfg.dynamic.100000000'
        (folder / dynamic).write_text(''.join(re.findall(r'(?m)^server\..*\n', text)))
        (folder / 'zoo.cfg').write_text(re.sub(r'(?m)^server\..*\n', '', text) + f'dynamicConfigFile=/etc/aviary/{dynamic}\n')
        self.findings('orders', code=0)

    def test_servers_that_have_certificates_get_none_from_new_cas(self):
        folder = self.init()
        refusal = self.run_tool('init', 'again', '--for', folder / 'localhost' / 'zoo.cfg')
        self.assertEqual(2, refusal.returncode)
        self.assertIn('ssl.keyStore.location', refusal.stderr)
        self.assertEqual(['orders'], os.listdir(self.folder))

    def test_a_directory_with_other_files_is_left_alone(self):
        (self.folder / 'orders').mkdir()
        (self.folder / 'orders' / 'mine').write_text('mine')
        self.ends(2, 'init', 'orders')
        self.assertEqual(['orders'], os.listdir(self.folder))
        self.assertEqual(['mine'], os.listdir(self.folder / 'orders'))

    def test_names_that_no_subject_or_file_takes_are_refused(self):
        for words in (('orders,2',), ('orders', '--clients', 'a/b'), ('orders', '--servers', 'a b;c'),
                      ('orders', '--at', 'here'), ('.',), ('orders', '--data-dir', 'here'),
                      ('orders', '--servers', 'clients'), ('orders', '--metrics-port', '0'),
                      ('orders', '--servers', 'localhost,localhost', '--data-dir', '/srv/data')):
            self.ends(2, 'init', *words)
        self.assertEqual([], os.listdir(self.folder))

    def test_servers_on_one_machine_have_ports_of_their_own(self):
        self.ends(0, 'init', 'trial', '--servers', 'localhost,localhost,localhost')
        folder = self.folder / 'trial'
        ports = [self.setting(folder / name / 'zoo.cfg', 'secureClientPort')
                 for name in ('localhost', 'localhost-2', 'localhost-3')]
        self.assertEqual(['2281', '2282', '2283'], ports)

    def test_ports_move_together(self):
        self.ends(0, 'init', 'trial', '--servers', 'localhost,localhost', '--port', '12281')
        text = (self.folder / 'trial' / 'localhost' / 'zoo.cfg').read_text()
        self.assertIn('server.1=localhost:12888:13888;127.0.0.1:12181\nserver.2=localhost:12889:13889;127.0.0.1:12182\n', text)
        self.assertRegex(text, '(?s)secureClientPort=12281.*clientPort=12181')
        for port in ('0', '70000'):
            self.ends(2, 'init', 'other', '--port', port)

    def test_paths_are_absolute_where_the_place_is_known(self):
        self.ends(0, 'init', 'orders', '--at', '/etc/aviary')
        configuration = self.folder / 'orders' / 'localhost' / 'zoo.cfg'
        self.assertEqual('/etc/aviary/data', self.setting(configuration, 'dataDir'))
        self.assertEqual('/etc/aviary/server.pem', self.setting(configuration, 'ssl.keyStore.location'))


@timed
class Existing(InitCase):

    def test_an_ensemble_without_tls_gets_certificates_and_the_steps(self):
        existing = self.folder / 'zoo.cfg'
        existing.write_text(f'dataDir={self.folder}/data\nclientPort=2181\ninitLimit=10\nsyncLimit=5\n'
                            'server.1=127.0.0.1:2888:3888\nserver.5=127.0.0.2:2888:3888\n'
                            'server.7=127.0.0.3:2888:3888:observer\n')
        before = existing.read_text()
        self.ends(0, 'init', 'orders', '--for', 'zoo.cfg', '--clients', 'app')
        self.assertEqual(before, existing.read_text())
        self.assertEqual([], list(self.folder.rglob('session-secret')))
        steps = (self.folder / 'orders' / 'RESTARTS.md').read_text()
        place = f'{os.path.realpath(self.folder)}/member.pem'
        order = ['portUnification=true', f'ssl.quorum.keyStore.location={place}', 'sslQuorum=true',
                 'Delete the line `portUnification=true`']
        self.assertEqual(order, sorted(order, key=steps.index))
        # Each step is part of a configuration that works.
        shutil.copytree(self.folder / 'orders' / '127.0.0.1', self.folder, dirs_exist_ok=True)
        for block in re.findall(r'```properties\n(.*?)```', steps, re.DOTALL):
            existing.write_text(existing.read_text() + block)
            self.findings('zoo.cfg', code=0)
        self.assertNotIn('replaces the value', self.run_tool('config', 'check', 'zoo.cfg').stdout)

    def steps_for(self, *lines):
        (self.folder / 'zoo.cfg').write_text('\n'.join(['dataDir=data', 'initLimit=10', 'syncLimit=5', *lines]))
        self.ends(0, 'init', 'orders', '--for', 'zoo.cfg')
        return (self.folder / 'orders' / 'RESTARTS.md').read_text()

    def test_client_ports_leave_the_lines_with_their_hosts_before_clients_move(self):
        steps = self.steps_for('server.1=127.0.0.1:2888:3888;127.0.0.1:2185', 'server.2=127.0.0.2:2888:3888;2186',
                               'server.3=127.0.0.3:2888:3888:observer')
        blocks = re.findall(r'```properties\n(.*?)```', steps.partition('Now clients can move')[0], re.DOTALL)
        lines = ('server.1=127.0.0.1:2888:3888:participant\nserver.2=127.0.0.2:2888:3888:participant\n'
                 'server.3=127.0.0.3:2888:3888:observer\n')
        self.assertEqual(['clientPort=2185\nclientPortAddress=127.0.0.1\n', 'clientPort=2186\n', lines], blocks[:-1])

    def test_a_reconfiguration_comes_before_the_edits_and_the_restart(self):
        (self.folder / 'data').mkdir()
        (self.folder / 'data' / 'myid').write_text('1')
        steps = self.steps_for('server.1=127.0.0.1:2888:3888;2181', 'server.2=127.0.0.2:2888:3888;2181',
                               'reconfigEnabled=true')
        order = ['reconfig -v', 'clientPort=2181', 'secureClientPort=', 'Restart the servers', '## Step 2']
        self.assertEqual(order, sorted(order, key=steps.index))

    def test_a_single_server_s_port_leaves_its_line_too(self):
        steps = self.steps_for('server.1=localhost:2888:3888;2185', 'reconfigEnabled=true')
        self.assertRegex(steps, r'(?s)clientPort=2185\n.*server.1=localhost:2888:3888:participant\n.*sport = :2185')


@timed
class Renewing(InitCase):

    def test_only_what_ends_soon_is_renewed_and_authorities_stay(self):
        folder = self.init('--servers', ','.join(THREE))
        keys = [*folder.glob('*/server.pem'), *folder.glob('*/member.pem'), *folder.glob('clients/*/admin.pem')]
        before = {path: path.read_bytes() for path in folder.rglob('*.pem')}
        self.assertEqual([], self.value('certificates', 'renew', 'orders')['renewed'])
        renewed = self.value('certificates', 'renew', 'orders', '--all')['renewed']
        self.assertEqual({str(path.relative_to(self.folder)) for path in keys}, set(renewed))
        for path, content in before.items():
            self.assertEqual(path in keys, content != path.read_bytes(), path)
            if path in keys:
                self.assertEqual(0o600, stat.S_IMODE(path.stat().st_mode))
        self.findings('orders', code=0)

    def test_a_member_that_has_lost_one_certificate_is_not_half_renewed_or_half_revoked(self):
        folder = self.init('--servers', ','.join(THREE), '--clients', 'app')
        for name in ('server.pem', 'member.pem'):
            lost = folder / THREE[0] / name
            away = lost.rename(self.folder / 'away')
            before = {path: path.read_bytes() for path in folder.rglob('*.pem')}
            for verb, *names in (('renew',), ('renew', THREE[0]), ('revoke', THREE[0])):
                result = self.run_tool('certificates', verb, 'orders', *names, '--offline')
                self.assertEqual(2, result.returncode, result.stdout)
                self.assertIn(f'{THREE[0]}/{name} is missing', result.stderr)
            self.assertEqual(before, {path: path.read_bytes() for path in folder.rglob('*.pem')})

            self.ends(0, 'certificates', 'renew', 'orders', THREE[1], 'app', '--offline')
            away.rename(lost)

    def test_other_directories_are_refused(self):
        self.ends(2, 'certificates', 'renew', '.')


@timed
class Serving(InitCase):

    def test_a_doctor_without_a_certificate_leaves_no_warning_in_the_log(self):
        configuration = self.init() / 'localhost' / 'zoo.cfg'
        self.serve(configuration)
        self.wait_until_serving(configuration)
        self.run_tool('doctor', f'127.0.0.1:{self.plain_port(configuration)}', '--seconds', '0')
        log = self.folder / 'localhost.log'
        harness.wait_until(lambda: 'before it authenticated' in log.read_text(), 30, 'the refusal in the log')
        self.assertNotRegex(log.read_text(), 'warning.*before it authenticated')

    def test_a_port_with_tls_and_plaintext_is_not_said_to_need_certificates(self):
        configuration = self.init() / 'localhost' / 'zoo.cfg'
        self.serve(configuration)
        self.wait_until_serving(configuration)
        self.assert_found('also accepts plaintext', '--ask', f'127.0.0.1:{self.plain_port(configuration)}',
                          weight='note', code=0)

    @needs_kazoo
    def test_one_server_takes_clients_with_certificates_only(self):
        folder = self.init('--clients', 'app')
        configuration = folder / 'localhost' / 'zoo.cfg'
        # Only then is TLS on the plain port a mistake.
        configuration.write_text(configuration.read_text() + 'client.portUnification=false\n')
        self.serve(configuration)
        self.wait_until_serving(configuration)
        self.assertTrue((folder / 'localhost' / 'data' / 'version-2').is_dir())
        self.assertEqual('imok', self.says(configuration, 'ruok'))
        app, admin = self.kazoo(folder, 'app'), self.kazoo(folder, 'admin')
        app.create('/app/mine', b'secret', acl=[make_acl('auth', '', all=True)])
        self.assertEqual('CN=app,O=orders', app.get_acls('/app/mine')[0][0].id.id)
        self.assertEqual(b'secret', admin.get('/app/mine')[0])
        plain = KazooClient(f'127.0.0.1:{self.plain_port(configuration)}', timeout=10)
        self.addCleanup(plain.stop)
        plain.start(15)
        with self.assertRaises(Exception):
            plain.get_children('/')
        self.asks_the_port(folder, configuration)

    def asks_the_port(self, folder, configuration):
        port = self.setting(configuration, 'secureClientPort')
        self.assert_found('requires a certificate', '--ask', f'localhost:{port}', weight='ok', code=0)
        self.assert_found('accepts this client', 'orders', '--ask', f'localhost:{port}', weight='ok', code=0)
        properties = 'orders/clients/app/client.properties'
        self.assert_found('accepts this client', properties, '--ask', f'127.0.0.1:{port}', weight='ok', code=0)
        # The second mistake: a client with TLS on the plain port.
        self.assert_found('without TLS', '--ask', f'127.0.0.1:{self.plain_port(configuration)}')
        self.init(name='others')
        self.assert_found('does not accept', 'others/clients/admin/client.properties', '--ask', f'localhost:{port}')
        self.assert_found('cannot be asked', '--ask', f'127.0.0.1:{harness.free_port()}')

    def test_the_administrator_logs_in_to_its_pages_with_the_password(self):
        folder = self.init()
        configuration = folder / 'localhost' / 'zoo.cfg'
        pages = admin.Admin(harness.free_port())
        with open(configuration, 'a', encoding='utf-8') as file:
            file.write(f'admin.serverPort={pages.port}\n')
        self.serve(configuration)
        self.wait_until_serving(configuration)
        self.assertEqual(401, pages.ask('/api/node?path=/')[0])
        password = folder / 'clients' / 'admin' / 'password.txt'
        self.assertEqual(0o600, stat.S_IMODE(password.stat().st_mode))
        _, account, cookie = pages.send('login', {'user': 'super', 'password': password.read_text().strip()})
        self.assertTrue(account['superuser'])
        self.assertEqual(200, pages.ask('/api/node?path=/', headers=cookie)[0])

    def test_snapshots_over_http_are_off_only_where_apache_may_read_the_file(self):
        for name, words, status in (('isolated', (), 200), ('shared', ('--no-isolated',), 503)):
            with self.subTest(name):
                folder = self.init(*words, name=name)
                configuration = folder / 'localhost' / 'zoo.cfg'
                self.assertEqual(status == 503, 'admin.restore.enabled=false' in configuration.read_text())
                pages = admin.Admin(harness.free_port())
                with open(configuration, 'a', encoding='utf-8') as file:
                    file.write(f'admin.serverPort={pages.port}\n')
                self.serve(configuration)
                self.wait_until_serving(configuration)
                password = (folder / 'clients' / 'admin' / 'password.txt').read_text().strip()
                credentials = {'Authorization': f'digest super:{password}'}
                self.assertEqual(401, pages.exchange('/commands/snapshot', 'GET', {})[0])
                self.assertEqual(status, pages.exchange('/commands/snapshot', 'GET', credentials)[0])

    @needs_kazoo
    def test_three_members_serve_a_client_at_each(self):
        folder = self.init('--servers', ','.join(THREE), '--clients', 'app')
        configurations = [folder / host / 'zoo.cfg' for host in THREE]
        for configuration in configurations:
            self.serve(configuration)
        self.serves_at_each(folder, configurations)

    def serves_at_each(self, folder, configurations):
        self.wait_until_serving(*configurations)
        modes = sorted(re.search('Mode: (.*)', self.says(file, 'srvr'))[1] for file in configurations)
        self.assertEqual(['follower', 'follower', 'leader'], modes)
        own = folder / 'clients' / 'admin'
        state = self.value('ensemble', 'status', '--server', (folder / 'clients' / 'servers.txt').read_text().strip(),
                           '--ca', own / 'ca.pem', '--cert', own / 'admin.pem')
        self.assertEqual(1, state['mayFail'], state)
        for word in ('conf', 'cons', 'dirs'):
            self.assertNotIn('whitelist', self.says(configurations[0], word))
        self.assertIn('whitelist', self.says(configurations[0], 'dump'), 'it shows protected paths')
        # Apache's servers make no subtree.
        self.kazoo(folder, 'admin').ensure_path('/app')
        for number, (host, configuration) in enumerate(zip(THREE, configurations)):
            port = self.setting(configuration, 'secureClientPort')
            client = self.kazoo(folder, 'app', f'{host}:{port}', check_hostname=True)
            client.create(f'/app/at-{number}', b'', acl=[make_acl('auth', '', all=True)])
            client.sync('/')
            self.assertEqual(number + 1, len(client.get_children('/app')))
            self.assert_found('TLS 1.3 and 1.2', '--ask', f'{host}:{port}', weight='ok', code=0)

    @needs_kazoo
    @unittest.skipUnless(harness.has_other_jars(), 'ZOOKEEPER_JARS names no release 3.9')
    def test_apache_serves_from_the_same_folders(self):
        folder = self.init('--servers', ','.join(THREE), '--clients', 'app', '--no-isolated', '--closed-root')
        configurations = [folder / host / 'zoo.cfg' for host in THREE]
        for configuration in configurations:
            self.serve(configuration, APACHE, configuration.parent)
        self.serves_at_each(folder, configurations)
        self.assertNotIn('whitelist', self.says(configurations[0], 'hash'))


@timed
class Mistakes(InitCase):
    """The ten commonest, and what `aviary certificates check` says. The second is with the ports."""

    def setUp(self):
        super().setUp()
        self.orders = self.init('--servers', ','.join(THREE), '--clients', 'app')
        self.server = self.orders / '127.0.0.1'
        self.file = self.server / 'zoo.cfg'

    def change(self, old, new, file=None):
        file = file or self.file
        text = file.read_text()
        self.assertIn(old, text)
        file.write_text(text.replace(old, new))

    def test_nothing_is_wrong_before(self):
        self.findings('orders', code=0)

    def test_1_a_java_client_that_speaks_plain_text(self):
        properties = self.orders / 'clients' / 'app' / 'client.properties'
        self.change(f'zookeeper.clientCnxnSocket={NETTY}\n', '', properties)
        self.assert_found(f'without TLS.*{NETTY}', properties)

    def test_3_a_certificate_for_another_host(self):
        shutil.copy(self.orders / '127.0.0.2' / 'member.pem', self.server / 'member.pem')
        self.assert_found('member.pem is for 127.0.0.2, .* 127.0.0.1; make one', self.file)

    def test_4_an_authority_that_is_missing_on_one_side(self):
        self.init(name='others')
        self.assert_found('CN=admin,O=others was issued by CN=others clients CA,O=others, which is not in',
                          self.file, '--client', 'others/clients/admin/admin.pem')

    def test_5_a_health_check_without_a_certificate(self):
        text = re.sub(r'(?m)^clientPort.*\n|;127.*$', '', self.file.read_text())
        self.file.write_text(text)
        self.assert_found('health checks need a certificate', self.file, weight='note', code=0)

    @needs_openssl
    def test_6_a_certificate_that_ends_or_has_ended(self):
        self.issue(self.server / 'server.pem', '/O=orders/CN=127.0.0.1', 'subjectAltName=IP:127.0.0.1', days='10')
        self.assert_found('server.pem expires on .* in (9|10) days', self.file, weight='note', code=0)
        self.issue(self.server / 'server.pem', '/O=orders/CN=127.0.0.1', 'subjectAltName=IP:127.0.0.1', days='0')
        self.assert_found('server.pem expired on ', self.file)

    def test_7_versions_that_some_clients_do_not_speak(self):
        self.change('=TLSv1.3,TLSv1.2', '=TLSv1.3')
        self.assert_found('3.8 speak TLS 1.2 only', self.file, weight='note', code=0)
        self.change('=TLSv1.3', '=TLSv1.2')
        self.assert_found('3.9.2 to 3.9.5 speak TLS 1.3 only', self.file, weight='note', code=0)

    @needs_openssl
    def test_8_a_trust_store_made_by_openssl(self):
        self.openssl('pkcs12', '-export', '-nokeys', '-in', self.server / 'clients-ca.pem', '-passout', 'pass:secret',
                     '-out', self.server / 'trust.p12')
        self.change('clients-ca.pem\n', 'trust.p12\nssl.trustStore.password=secret\n')
        self.assert_found('marks no certificate as trusted', self.file, weight='note', code=0)

    def test_9_a_secure_port_without_netty(self):
        self.change('serverCnxnFactory=', '#')
        self.assert_found('serverCnxnFactory=.*Netty', self.file, weight='apache', code=0)

    def test_10_sasl_users_after_an_upgrade(self):
        (self.server / 'users').write_text('ann:secret\n')
        self.file.write_text(self.file.read_text() + f'sasl.usersFile={self.server}/users\n')
        self.assert_found('zookeeper.fips-mode=false', self.file, weight='note', code=0)

    @needs_openssl
    def test_a_member_s_certificate_for_servers_only(self):
        self.issue(self.server / 'member.pem', '/O=orders/CN=127.0.0.1', 'subjectAltName=IP:127.0.0.1',
                   'extendedKeyUsage=serverAuth', issuer='members')
        self.assert_found('member.pem is not for clients', self.file)

    def test_member_lines_that_send_curator_to_a_port_without_tls(self):
        self.assertNotIn('Curator', str(self.findings(self.file, code=0)))
        self.file.write_text(self.file.read_text() + 'client.portUnification=false\n')
        self.assert_found('Curator with TLS', self.file, weight='note', code=0)
        self.file.write_text(re.sub(r'(?m);127.*$', '', self.file.read_text()))
        self.assertNotIn('Curator', str(self.findings(self.file, code=0)))

    def test_port_unification_is_printed_as_it_is_stated(self):
        text = self.file.read_text()
        for stated in ([], ['client.portUnification=false'], ['client.portUnification=true']):
            self.file.write_text(text + '\n'.join(stated))
            printed = self.run_tool('config', 'check', self.file).stdout
            self.assertIn('secureClientPort=', printed)
            self.assertEqual(stated, re.findall(r'(?m)^client.portUnification=.*', printed))

    @needs_openssl
    def test_a_wrong_password_in_a_file(self):
        self.openssl('pkcs12', '-export', '-in', self.server / 'server.pem', '-passout', 'pass:secret',
                     '-out', self.server / 'server.p12')
        (self.server / 'password').write_text('wrong\n')
        self.change('server.pem\n', f'server.p12\nssl.keyStore.passwordPath={self.server}/password\n')
        self.assert_found('has another password, .*; check the password in .*/password$', self.file)

    def test_a_superuser_that_matches_nobody(self):
        self.change('CN=admin,O=orders', 'cn=admin, o=orders')
        self.assert_found('write CN=admin,O=orders', self.file)

    def test_keys_that_nothing_uses(self):
        self.change('secureClientPort=', '#')
        self.assert_found('needs secureClientPort', self.file)

    def test_a_key_that_everybody_can_read(self):
        (self.server / 'server.pem').chmod(0o644)
        self.assert_found('chmod 600', self.file, weight='note', code=0)

    def test_one_authority_for_clients_and_members(self):
        self.change('members-ca.pem', 'clients-ca.pem')
        self.assert_found('CN=orders clients CA,O=orders is trusted for clients and for members', self.file,
                          weight='apache')
