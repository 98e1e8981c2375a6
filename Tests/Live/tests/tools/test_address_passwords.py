"""No command repeats the password of an address that was written for another system."""
import os
import unittest
from unittest import mock

import harness
from harness.tools import ToolCase

PASSWORD = 'walnuts'
COMMANDS = (
    'shell --server {} ls /', 'shell connect {}', 'shell {} ls /', 'cshell {} cmd:ls', 'tree --server {}', 'tree {}',
    'tree / {}', 'lock --server {} /a -- true', 'status {}', 'doctor {}', 'bench {}', 'backup {} out',
    'ensemble status {}', 'ensemble add {}', 'ensemble add 4={}', 'init new --servers {}', '{}')


@unittest.skipIf(harness.is_apache(), 'these are about the tools of Aviary')
class AddressPasswords(ToolCase):

    def assert_refuses_discreetly(self, *words):
        run = self.run_tool(*words)
        self.assertNotEqual(0, run.returncode)
        self.assertRegex(run.stdout + run.stderr, r'\*\*\*|the address|server 1 of|line of server 4|N=host')
        self.assertNotIn(PASSWORD, run.stdout + run.stderr)

    def test_a_refused_argument_is_reported_without_its_password(self):
        host = f'127.0.0.1:{harness.free_port()}'
        for address in (f'zk://ops:{PASSWORD}@{host}/app', f'{host}?user=ops&password={PASSWORD}',
                        f'ops:{PASSWORD}%40{host}'):
            for command in COMMANDS:
                with self.subTest(command=command, address=address):
                    self.assert_refuses_discreetly(*command.format(address).split())

    def test_a_refused_variable_is_reported_without_its_password(self):
        address = f'zk://ops:{PASSWORD}@127.0.0.1:{harness.free_port()}'
        with mock.patch.dict(os.environ, AVIARY_SERVER=address):
            self.assert_refuses_discreetly('shell', 'ls', '/')
            self.assert_refuses_discreetly('status')

    def test_a_password_after_a_chroot_is_not_repeated(self):
        server = harness.Server().start()
        self.addCleanup(server.stop)
        for suffix in (f'/app?password={PASSWORD}', f'/ops:{PASSWORD}@x'):
            for command in ('shell --server {} ls /', 'tree --server {}'):
                with self.subTest(command=command, suffix=suffix):
                    self.assert_refuses_discreetly(*command.format(server.hosts + suffix).split())

    def test_an_address_in_the_configuration_is_named_by_its_line(self):
        for line in ('server.1={}:2888:3888', 'clientPortAddress={}', 'secureClientPortAddress={}',
                     'admin.serverAddress={}', 'metricsProvider.httpHost={}'):
            with self.subTest(line):
                address = line.format(f'ops:{PASSWORD}@127.0.0.1')
                (self.folder / 'zoo.cfg').write_text(f'dataDir=data\nclientPort=2181\n{address}\n')
                run = self.run_tool('config', 'check', 'zoo.cfg')
                self.assertIn('zoo.cfg:3', run.stdout + run.stderr)
                self.assertNotIn(PASSWORD, run.stdout + run.stderr)

    def test_a_chroot_with_an_at_sign_is_used_and_printed(self):
        server = harness.Server().start()
        self.addCleanup(server.stop)
        server.client().create('/app@prod')
        address = f'{server.hosts}/app@prod'
        self.assertIn(f'Connecting to {address}\n', self.ends(0, 'shell', '--server', address, 'ls', '/'))
