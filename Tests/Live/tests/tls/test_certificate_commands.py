"""What `aviary certificates` and a later `aviary init` do to a directory, and what a server makes of its settings."""
import concurrent.futures
import os
import re
import shutil
import socket
import subprocess
import urllib.request

import harness
from harness import rawclient, recordings
from harness.initialized import InitCase
from harness.isolated import free_base_port
from harness.marks import needs_kazoo, needs_openssl, only_in_full

if harness.optional('kazoo'):
    from kazoo.exceptions import NoAuthError
    from kazoo.security import OPEN_ACL_UNSAFE

THREE = '192.0.2.1,192.0.2.2,192.0.2.3'


class DirectoryCase(InitCase):

    def setUp(self):
        super().setUp()
        self.ends(0, 'init', 'orders', '--servers', THREE, '--clients', 'app,jobs')
        self.orders = self.folder / 'orders'

    def run_tool(self, *words):
        """The servers do not exist, so no command asks them."""
        asks = words[0] == 'init' or words[1] in ('renew', 'revoke')
        return super().run_tool(*words, *['--offline'] * asks)

    def files(self):
        return {path: path.read_bytes() for path in self.orders.rglob('*') if path.is_file()}

    def keep(self, name, copy):
        return shutil.copy(self.orders / name, self.folder / copy)

    def verdict(self, certificate):
        """What the first server says of a client's certificate."""
        run = self.run_tool('certificates', 'check', 'orders/192.0.2.1/zoo.cfg', '--client', certificate)
        return re.search(f'{re.escape(str(certificate))} is (.*)', run.stdout)[1]

    def refused(self, *words):
        """Runs a command that must fail and change nothing, and returns its message."""
        before = self.files()
        run = self.run_tool(*words)
        self.assertEqual((2, before), (run.returncode, self.files()), run.stderr)
        return run.stderr


class Revoking(DirectoryCase):
    APP = 'orders/clients/app/app.pem'

    def test_an_identity_loses_all_its_certificates_until_it_is_renewed_by_name(self):
        first = self.keep('clients/app/app.pem', 'first.pem')
        self.assertEqual([self.APP], self.value('certificates', 'renew', 'orders', 'app')['renewed'])
        second = self.keep('clients/app/app.pem', 'second.pem')
        self.assertEqual('accepted', self.verdict(first))
        report = self.value('certificates', 'revoke', 'orders', 'app')
        self.assertEqual((2, []), (len(report['revoked']), report['missingSettings']))
        self.assertEqual([f'orders/{host}/clients-crl.pem' for host in THREE.split(',')], report['files'])
        self.assertEqual(report, self.value('certificates', 'revoke', 'orders', 'app'))
        self.assertNotIn(self.APP, self.value('certificates', 'renew', 'orders', '--all')['renewed'])
        self.ends(0, 'certificates', 'renew', 'orders', 'app')
        self.ends(0, 'certificates', 'revoke', 'orders', 'jobs')
        self.assertEqual('accepted', self.verdict(self.APP))
        for certificate in (first, second):
            self.assertIn('is revoked', self.verdict(certificate))
        self.findings('orders', code=0)

    def states(self):
        listed = self.value('certificates', 'list', 'orders', '--offline')['certificates']
        return [(row['subject'].split(',')[0], row['state']) for row in listed if '/clients/' in row['file']]

    def test_the_list_has_every_certificate_with_its_state(self):
        self.ends(0, 'certificates', 'renew', 'orders', 'app')
        self.ends(0, 'certificates', 'revoke', 'orders', 'jobs')
        self.assertEqual([('CN=admin', 'current'), ('CN=app', 'current'), ('CN=app', 'replaced'),
                          ('CN=jobs', 'revoked')], self.states())

    def test_simultaneous_revocations_are_all_listed(self):
        names = [f'client{number}' for number in range(6)]
        self.ends(0, 'init', 'orders', '--clients', ','.join(names))
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            list(pool.map(lambda name: self.ends(0, 'certificates', 'revoke', 'orders', name), names))
        revoked = [name for name, state in self.states() if state == 'revoked']
        self.assertEqual([f'CN={name}' for name in names], revoked)
        self.assertEqual((self.orders / 'authority/clients-crl.pem').read_text(),
                         (self.orders / '192.0.2.3/clients-crl.pem').read_text())

    def test_only_replaced_certificates_or_one_file_can_be_revoked(self):
        self.assertIn('no record', self.refused('certificates', 'revoke', 'orders', 'app', '--replaced'))
        old, jobs = self.keep('clients/app/app.pem', 'old.pem'), self.keep('clients/jobs/jobs.pem', 'jobs.pem')
        self.ends(0, 'certificates', 'renew', 'orders', 'app')
        self.ends(0, 'certificates', 'revoke', 'orders', 'app', '--replaced')
        self.ends(0, 'certificates', 'revoke', 'orders', '--file', jobs)
        self.assertEqual('accepted', self.verdict(self.APP))
        for certificate in (old, jobs):
            self.assertIn('is revoked', self.verdict(certificate))

    def test_nothing_changes_for_unknown_names_foreign_files_or_a_damaged_list(self):
        self.ends(0, 'init', 'others')
        self.assertIn('clients/app', self.refused('certificates', 'revoke', 'orders', 'app', 'nobody'))
        self.refused('certificates', 'revoke', 'orders')
        self.refused('certificates', 'revoke', 'orders', '--file', 'others/clients/admin/admin.pem')
        shutil.copy(self.folder / 'others/clients/admin/admin.pem', self.folder / self.APP)
        self.assertIn('cannot renew', self.refused('certificates', 'renew', 'orders', '--all'))
        revocations = self.orders / 'authority/clients-crl.pem'
        for damaged in (revocations.read_text()[:150], ''):
            revocations.write_text(damaged)
            self.assertIn('clients-crl.pem', self.refused('certificates', 'revoke', 'orders', 'jobs'))

    @needs_openssl
    def test_openssl_agrees_with_the_lists(self):
        member = self.keep('192.0.2.2/member.pem', 'member.pem')
        self.ends(0, 'certificates', 'revoke', 'orders', '192.0.2.2')
        own = self.orders / '192.0.2.1'
        run = subprocess.run(['openssl', 'verify', '-x509_strict', '-crl_check', '-CAfile', own / 'members-ca.pem',
                              '-CRLfile', own / 'members-crl.pem', own / 'member.pem', member],
                             text=True, capture_output=True, timeout=60)
        self.assertEqual(f'{own}/member.pem: OK\n', run.stdout)
        self.assertIn('certificate revoked', run.stderr)


class Renewing(DirectoryCase):

    def test_a_renewed_key_stays_readable_for_its_group_and_for_nobody_else(self):
        key = self.init(name='other') / 'localhost/server.pem'
        key.chmod(0o644)
        self.ends(0, 'certificates', 'renew', 'other', '--all')
        self.assertEqual(0o640, key.stat().st_mode & 0o777)

    def test_the_connect_string_lacks_a_server_while_it_is_revoked(self):
        self.ends(0, 'init', 'other', '--servers', '192.0.2.1,192.0.2.2,192.0.2.3')
        servers = self.folder / 'other/clients/servers.txt'
        self.assertIn('still a voter', self.ends(0, 'certificates', 'revoke', 'other', '192.0.2.3'))
        self.assertEqual('192.0.2.1:2281,192.0.2.2:2281\n', servers.read_text())
        self.ends(0, 'certificates', 'renew', 'other', './192.0.2.3')
        self.assertEqual('192.0.2.1:2281,192.0.2.2:2281,192.0.2.3:2281\n', servers.read_text())
        self.ends(2, 'init', 'other', '--clients', 'my app')


class Deploying(InitCase):
    """A server that runs from a copy of its folder, as on another machine."""

    def setUp(self):
        super().setUp()
        self.orders = self.init('--clients', 'app,jobs', '--at', self.folder / 'remote')
        self.remote = shutil.copytree(self.orders / 'localhost', self.folder / 'remote')
        self.stale = shutil.copytree(self.orders, self.folder / 'stale')
        self.start()

    def start(self):
        self.server = self.serve(self.remote / 'zoo.cfg')
        self.wait_until_serving(self.remote / 'zoo.cfg')

    def copy(self, source):
        for file in source.glob('localhost/*.pem'):
            shutil.copy(file, self.remote)

    def restart(self):
        """Quicker than waiting for a reload."""
        self.server.kill()
        self.server.wait()
        self.start()

    def step(self, code, step, directory='orders'):
        run = self.run_tool('certificates', 'rotate-ca', directory, step)
        self.assertEqual(code, run.returncode, run.stderr)
        return run.stderr

    def pending(self):
        [server] = self.value('certificates', 'list', 'orders')['servers']
        return [os.path.basename(path) for path in server['pending']]

    def test_a_rotation_does_not_run_ahead_of_the_servers(self):
        self.assertEqual('', self.step(0, 'add'))
        for step, previous, file in (('reissue', 'add', 'clients-ca.pem'), ('retire', 'reissue', 'server.pem')):
            self.assertIn(f'step {previous} are not loaded yet on localhost', self.step(2, step))
            self.assertEqual([file], self.pending())
            self.copy(self.orders)
            self.restart()
            self.assertEqual([], self.pending())
            self.assertEqual('', self.step(0, step))
        self.assertIn('use the current copy', self.step(2, 'add', 'stale'))
        for words in ('certificates renew stale app', 'certificates revoke stale app', 'init stale --clients new'):
            run = self.run_tool(*words.split())
            self.assertEqual((2, True), (run.returncode, 'use the current copy' in run.stderr), words)
        self.server.kill()
        self.server.wait()
        self.assertIn('localhost cannot be reached', self.step(0, 'add'))

    @needs_kazoo
    def test_a_revocation_closes_a_connection_from_before_a_rotation(self):
        revoked, other = self.kazoo(self.orders, 'jobs'), self.kazoo(self.orders, 'app')
        for step in ('add', 'reissue', 'retire'):
            self.ends(0, 'certificates', 'rotate-ca', 'orders', step, '--offline')
        for client in ('jobs', 'admin'):
            self.ends(0, 'certificates', 'revoke', 'orders', client, '--offline')
        self.copy(self.orders)
        harness.wait_until(lambda: not revoked.connected, 60, 'that the connection is closed')
        self.assertTrue(other.exists('/'))

    def test_a_server_that_refuses_the_new_administrator_is_reported_as_outdated(self):
        for step in ('add', 'reissue'):
            self.ends(0, 'certificates', 'rotate-ca', 'orders', step, '--offline')
        self.assertIn('not loaded yet on localhost', self.step(2, 'retire'))

    def test_a_list_from_a_stale_copy_readmits_nobody(self):
        app = shutil.copytree(self.orders / 'clients/app', self.folder / 'app')
        self.ends(0, 'certificates', 'revoke', 'orders', 'app')
        self.assertEqual(['clients-crl.pem'], self.pending())
        self.copy(self.orders)
        self.restart()
        run = self.run_tool('certificates', 'revoke', 'stale', 'jobs')
        self.assertEqual((0, True), (run.returncode, 'an outdated copy' in run.stderr), run.stderr)
        self.copy(self.stale)
        harness.wait_until(lambda: 'lacks 1 of the earlier' in (self.folder / 'remote.log').read_text(), 60, 'a reload')
        address = (self.orders / 'clients/servers.txt').read_text().strip()
        for step in (lambda: None, self.restart):
            step()
            for client in (app, self.orders / 'clients/jobs'):
                self.assert_found('does not accept', client / 'client.properties', '--ask', address)
            self.assertIn('lack earlier entries', self.ends(
                1, 'doctor', '--client-dir', self.orders / 'clients/admin', '--seconds', 0, '--only', 'revocations'))

    def test_the_check_of_a_directory_reads_its_own_files(self):
        self.ends(0, 'init', 'others', '--servers', THREE, '--at', '/nonexistent/aviary', '--data-dir', '/nonexistent')
        self.findings('others', code=0)


class OneMachine(InitCase):

    def test_the_doctor_names_a_dead_member_once(self):
        # The client's folder has its TLS port, and the member list its plaintext port.
        port = free_base_port()
        self.ends(0, 'init', 'trial', '--servers', 'localhost,localhost,localhost', '--port', port)
        names = ('localhost', 'localhost-2', 'localhost-3')
        configurations = [self.folder / 'trial' / name / 'zoo.cfg' for name in names]
        servers = [self.serve(each) for each in configurations]
        self.wait_until_serving(*configurations)
        servers[0].kill()
        servers[0].wait()
        harness.wait_until(lambda: any('Mode: leader' in self.says(each, 'srvr') for each in configurations[1:]), 60)

        found = self.lines('doctor', '--only', 'unreachable', '--client-dir', 'trial/clients/admin', code=1)
        self.assertEqual([f'localhost:{port}'],
                         [each['problem'].split()[0] for each in found if each['severity'] == 'serious'])


class RunningEnsemble(InitCase):

    def setUp(self):
        super().setUp()
        self.orders = self.init('--servers', 'localhost,localhost,localhost')
        self.configurations = sorted(self.orders.glob('*/zoo.cfg'))
        self.servers = [self.serve(each) for each in self.configurations]
        self.wait_until_serving(*self.configurations)

    def test_a_revocation_that_would_lose_quorum_is_refused(self):
        names = [each.parent.name for each in self.configurations]
        self.assertIn('not a quorum', self.run_tool('certificates', 'revoke', 'orders', *names[1:]).stderr)
        self.ends(0, 'certificates', 'revoke', 'orders', names[2])
        servers = (self.orders / 'clients/servers.txt').read_text()
        self.assertIn(f'-server {servers}', (self.orders / 'clients/admin/client.properties').read_text())

    def test_a_backup_records_whether_its_member_was_in_sync(self):
        member = self.configurations[0]
        self.ends(0, 'shell', '--client-dir', 'orders/clients/admin', 'create', '/node')
        self.assertIs(True, self.value('backup', member, 'current')['inSync'])
        self.assertIsNone(self.value('backup', member.parent / 'data', 'unknown')['inSync'])
        for server in self.servers[1:]:
            server.kill()
        harness.wait_until(lambda: 'Mode' not in self.says(member, 'srvr'), 60, 'that the member stops serving')
        for words in (('backup', member, 'old'), ('data', 'verify', 'old'), ('restore', 'old', 'restored')):
            run = self.run_tool(*words)
            self.assertEqual(1 if words[0] == 'backup' else 0, run.returncode, run.stderr)
            self.assertRegex(run.stderr, r'was not in sync.* of 20\d\d-')


@only_in_full
class RunningRotation(InitCase):

    def test_members_that_get_a_new_ca_and_its_certificates_at_once_load_both(self):
        folder = self.init('--servers', 'localhost,localhost')
        configurations = sorted(folder.glob('*/zoo.cfg'))
        for configuration in configurations:
            self.serve(configuration)
        self.wait_until_serving(*configurations)
        for step in ('add', 'reissue'):
            self.ends(0, 'certificates', 'rotate-ca', 'orders', step, '--only', 'members', '--offline')
        for configuration in configurations:
            log = self.folder / f'{configuration.parent.name}.log'
            harness.wait_until(lambda log=log: 'reloaded the certificates' in log.read_text(), 60, 'a reload')

        def failed_logins():
            return [line for line in self.says(configurations[0], 'mntr').splitlines() if 'zk_auth_failed' in line]
        [before] = failed_logins()
        self.ends(0, 'doctor', '--client-dir', folder / 'clients/admin', '--seconds', 0, '--only', 'certificates')
        self.assertEqual([before], failed_logins())


class Rotating(DirectoryCase):

    def rotate(self, step, *words):
        return self.value('certificates', 'rotate-ca', 'orders', step, '--offline', *words)['files']

    def refused_step(self, step):
        return self.refused('certificates', 'rotate-ca', 'orders', step, '--offline')

    def test_rotation_steps_are_ordered_and_repeatable_and_keep_revocations(self):
        app, jobs = self.keep('clients/app/app.pem', 'app.pem'), self.keep('clients/jobs/jobs.pem', 'jobs.pem')
        self.ends(0, 'certificates', 'revoke', 'orders', 'jobs')
        self.assertIn('orders add', self.refused_step('reissue'))
        for step, wrong in (('add', 'retire'), ('reissue', 'add')):
            listed, files = self.rotate(step), self.files()
            self.assertEqual((listed, files), (self.rotate(step), self.files()))
            self.assertIn('the next step', self.refused_step(wrong))
            self.ends(0, 'init', 'orders', '--clients', f'after-{step}')
            self.assertEqual('accepted', self.verdict(app))
            self.assertIn('is revoked', self.verdict(jobs))
            self.findings('orders', code=0)
        self.rotate('retire')
        self.assertIn('which is not in', self.verdict(app))
        self.take_a_step_back(app, jobs)
        self.assertFalse((self.orders / 'clients/jobs/jobs.pem').exists())
        self.ends(0, 'certificates', 'renew', 'orders', 'jobs')
        self.findings('orders', code=0)
        self.assertIn('clients CA 3', self.ends(0, 'certificates', 'rotate-ca', 'orders', 'add', '--offline'))

    def take_a_step_back(self, app, jobs):
        for name in ('clients-ca.pem', 'clients-crl.pem'):
            with open(self.orders / '192.0.2.1' / name, 'a', encoding='utf-8') as file:
                file.write((self.orders / 'authority/retired-clients-1' / name).read_text())
        self.assertEqual('accepted', self.verdict(app))
        self.assertIn('is revoked', self.verdict(jobs))
        self.assertEqual(0o600, (self.orders / 'authority/retired-clients-1/clients-ca-key.pem').stat().st_mode & 0o777)

    def test_interrupted_steps_finish_when_they_are_run_again(self):
        authority = self.orders / 'authority'
        self.assertFalse([file for file in self.rotate('add', '--only', 'members') if 'clients' in file])
        (authority / 'members-ca-added.pem').rename(authority / 'members-ca-issuing.pem')
        self.assertIn('orders reissue', self.refused_step('retire'))
        self.rotate('reissue')
        (authority / 'members-ca-issuing.pem').rename(authority / 'members-ca-retiring.pem')
        shutil.copy(authority / 'members-ca-retiring.pem', authority / 'members-ca-key.pem')
        self.rotate('retire')
        self.assertEqual((authority / 'members-ca.pem').read_text(),
                         (self.orders / '192.0.2.3/members-ca.pem').read_text())
        self.findings('orders', code=0)

    def test_a_ca_that_the_operator_has_added_stays_trusted(self):
        self.ends(0, 'init', 'others')
        with open(self.orders / '192.0.2.1/clients-ca.pem', 'a', encoding='utf-8') as file:
            file.write((self.folder / 'others/clients/admin/ca.pem').read_text())
        for step in ('add', 'reissue', 'retire'):
            self.rotate(step)
        self.assertEqual('accepted', self.verdict('others/clients/admin/admin.pem'))


class Growing(DirectoryCase):

    def test_a_new_server_has_the_settings_of_the_others_and_an_unused_number(self):
        with open(self.orders / '192.0.2.1/zoo.cfg', 'a', encoding='utf-8') as file:
            file.write('snapCount=5000\n')
        self.ends(0, 'certificates', 'revoke', 'orders', '192.0.2.3')
        before, repeated = self.files(), self.value('init', 'orders', '--servers', THREE)
        self.assertEqual((False, before), (repeated['changed'], self.files()))
        self.assertIn('192.0.2.3 is there already, but is revoked', repeated['notes'][-1])
        self.refused('init', 'orders', '--servers', '192.0.2.4', '--data-dir', '/srv/data')
        added = self.value('init', 'orders', '--servers', '192.0.2.1,192.0.2.4,192.0.2.5')
        self.assertEqual([4, 5], [server['id'] for server in added['servers']])
        text = (self.orders / '192.0.2.5/zoo.cfg').read_text()
        self.assertEqual(['1', '2', '5'], re.findall(r'(?m)^server\.(\d)=', text))
        self.assertIn('\nsnapCount=5000\n', text)
        self.assertEqual((self.orders / 'authority/members-crl.pem').read_text(),
                         (self.orders / '192.0.2.5/members-crl.pem').read_text())
        self.findings('orders', code=0)

    def test_a_new_server_on_the_same_machine_has_its_own_ports(self):
        self.ends(0, 'init', 'trial', '--servers', 'localhost,localhost', '--metrics-port', '7000')
        self.ends(0, 'init', 'trial', '--servers', 'localhost,localhost,localhost')
        file = self.folder / 'trial/localhost-3/zoo.cfg'
        keys = ('secureClientPort', 'clientPort', 'admin.serverPort', 'metricsProvider.httpPort', 'server.3')
        self.assertEqual(['2283', '2183', '8082', '7002', 'localhost:2890:3890;127.0.0.1:2183'],
                         [self.setting(file, key) for key in keys])

    def test_init_refuses_to_add_a_server_to_a_standalone_setup(self):
        self.ends(0, 'init', 'single')
        self.ends(2, 'init', 'single', '--servers', '192.0.2.4')


class Starting(InitCase):

    def start(self, folder):
        configuration = folder / 'localhost/zoo.cfg'
        server = self.serve(configuration)
        self.wait_until_serving(configuration)
        return server

    @needs_kazoo
    def test_the_root_is_closed_once_and_each_client_owns_a_subtree(self):
        folder = self.init('--clients', 'app,jobs')
        server = self.start(folder)
        app = self.kazoo(folder, 'app')
        self.assertEqual(['app', 'jobs', 'zookeeper'], sorted(app.get_children('/')))
        app.create('/app/mine')
        for path in ('/other', '/jobs/mine', '/zookeeper/mine', '/zookeeper/quota/jobs'):
            self.assertRaises(NoAuthError, app.create, path)
        self.assertRaises(NoAuthError, app.set_acls, '/', OPEN_ACL_UNSAFE)
        self.assertRaises(NoAuthError, app.delete, '/jobs')
        self.kazoo(folder, 'admin').set_acls('/', OPEN_ACL_UNSAFE)
        server.kill()
        server.wait()
        self.start(folder)
        self.kazoo(folder, 'app').create('/other')

    @needs_kazoo
    def test_network_backups_follow_the_snapshot_switch_unless_they_have_their_own(self):
        folder = self.init('--no-isolated')
        configuration = folder / 'localhost/zoo.cfg'
        for status, out in ((0, 'allowed'), (2, 'refused')):
            server = self.serve(configuration)
            self.wait_until_serving(configuration)
            run = self.run_tool('backup', out, '--client-dir', folder / 'clients/admin')
            self.assertEqual((status, status != 0), (run.returncode, 'networkBackup.enabled' in run.stderr), run.stderr)
            server.kill()
            server.wait()
            configuration.write_text(configuration.read_text().replace('networkBackup.enabled=true', ''))

    def test_existing_data_keeps_its_open_root(self):
        folder = self.init('--clients', 'app')
        shutil.copytree(recordings.unpacked('0.1.0') / 'data', folder / 'localhost/data', dirs_exist_ok=True)
        with open(folder / 'localhost/zoo.cfg', 'a', encoding='utf-8') as file:
            file.write('extendedTypesEnabled=true\n')
        self.start(folder)
        app = self.kazoo(folder, 'app')
        self.assertEqual([OPEN_ACL_UNSAFE] * 2, [app.get_acls(path)[0] for path in ('/', '/app')])
        app.create('/other')

    def test_mistakes_in_the_initial_tree_are_refused(self):
        configuration = self.init() / 'localhost/zoo.cfg'
        text = configuration.read_text()
        for value in ('app:CN=a', '/a/b:CN=a', '/zookeeper:CN=a', '/a', '/a:', '/..:CN=a'):
            configuration.write_text(f'{text}initialTree.subtrees={value}\n')
            self.assertIn('initialTree.subtrees has', self.run_tool('server', configuration).stderr, value)

    def test_a_second_data_directory_is_refused(self):
        self.init()
        (self.folder / 'data').mkdir()
        run = self.run_tool('server', 'orders/localhost/zoo.cfg')
        self.assertEqual(2, run.returncode)
        self.assertRegex(run.stderr, 'dataDir=data is ambiguous: both .*/data and .*/orders/localhost/data exist')
        self.assertEqual([], os.listdir(self.folder / 'data'))
        self.findings('orders', code=0)

    def test_an_empty_dynamic_file_is_named(self):
        (self.folder / 'members').write_text('')
        (self.folder / 'zoo.cfg').write_text('dataDir=data\ndynamicConfigFile=members\n')
        self.assertIn('members: lists no server', self.run_tool('server', 'zoo.cfg').stderr)

    def test_the_metrics_port_serves_prometheus_and_no_data(self):
        port = harness.free_port()
        self.start(self.init('--metrics-port', port))
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        # An address that the admin port does not listen on.
        harness.wait_until(lambda: rawclient.try_ask(('127.0.0.2', port), 'GET /metrics HTTP/1.0\r\n\r\n'))
        self.assertIn(b'aviary_build_info', opener.open(f'http://127.0.0.2:{port}/metrics').read())
        with self.assertRaisesRegex(OSError, '404'):
            opener.open(f'http://127.0.0.2:{port}/api/node?path=/')

    def test_systemd_is_notified_when_the_ports_are_open_and_at_the_stop(self):
        configuration = self.init() / 'localhost/zoo.cfg'
        for name in (f'{self.folder}/notify', f'@{self.folder}/notify'):
            with self.subTest(name), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
                manager.bind(name.replace('@', '\0'))
                manager.settimeout(harness.LONGEST_START_SECONDS)
                server = self.serve(configuration, f'env NOTIFY_SOCKET={name} {harness.DEFAULT}')
                self.assertEqual(b'READY=1', manager.recv(100))
                self.assertEqual('imok', self.says(configuration, 'ruok'))
                server.terminate()
                self.assertEqual(b'STOPPING=1', manager.recv(100))
                self.assertEqual(0, server.wait(30))
