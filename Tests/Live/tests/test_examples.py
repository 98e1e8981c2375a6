"""The example programs, run as a new user would."""
import concurrent.futures
import json
import os
import pathlib
import pty
import shutil
import subprocess
import tempfile
import threading
import unittest

import harness
from harness.cshell import CSHELL, TRANSCRIPT
from harness.shell import Shell

ROOT = harness.ROOT
PRESENCE = harness.BIN / 'Presence'
OPEN_NET_VM = harness.EXAMPLES / 'OpenNetVM'
NOT_BUILT = 'not built: Scripts/build --package-path Examples --product OpenNetVM'
ADDRESS = '02:00:00:00:00:07'


class Running:
    """A program whose lines of output can be waited for."""

    def __init__(self, *words, environment=None):
        self.lines = []
        # A terminal, as a user has: into a pipe the lines would come in blocks.
        self.terminal, inside = pty.openpty()
        self.process = subprocess.Popen([str(word) for word in words], stdin=subprocess.DEVNULL,
                                        stdout=inside, stderr=inside, env=environment)
        os.close(inside)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        left = b''
        try:
            while more := os.read(self.terminal, 4096):
                *lines, left = (left + more).split(b'\n')
                self.lines += [line.decode().strip() for line in lines]
        except OSError:
            pass  # The program has ended.

    def wait_for(self, line, times=1):
        harness.wait_until(lambda: self.lines.count(line) >= times, seconds=30,
                           what=f'{line!r} in {self.lines}')

    def stop(self):
        if self.process.returncode is not None:
            return
        self.process.kill()
        self.process.wait()
        self.reader.join()
        os.close(self.terminal)


@unittest.skipUnless(PRESENCE.exists(), 'not built: Scripts/build --product Presence')
@unittest.skipIf(harness.is_apache(), 'one server is enough to show an example')
class Presence(harness.ServerCase):
    def presence(self, name):
        running = Running(PRESENCE, self.server.hosts, name)
        self.addCleanup(running.stop)
        return running

    def test_people_come_and_go_and_a_restart_is_survived(self):
        alice = self.presence('alice')
        alice.wait_for('here: ["alice"]')
        bob = self.presence('bob')
        alice.wait_for('+ bob')
        bob.wait_for('here: ["alice", "bob"]')
        self.server.restart()
        # Both sessions and their nodes lived on.
        alice.wait_for('here: ["alice", "bob"]')
        bob.wait_for('here: ["alice", "bob"]', times=2)
        bob.stop()
        alice.wait_for('- bob')
        self.assertIsNone(alice.process.poll())


@unittest.skipIf(harness.is_apache(), 'the scripts start Aviary')
class OpenNetVM(unittest.TestCase):
    """Hosts are addresses of the loopback interface."""

    scripts = ROOT / 'Examples' / 'OpenNetVM'

    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix='aviary-onvm-'))
        self.addCleanup(shutil.rmtree, self.directory, True)
        self.port = harness.free_port()
        program = harness.command_line(harness.server_template(), '')[0]
        self.environment = {**os.environ, 'AVIARY': program, 'AVIARY_AUTH': f'digest:{harness.SUPER_USER}',
                            'ONVM_ZK_INIT': '127.0.10.1', 'ONVM_ZK_PORT': str(self.port)}
        line = f'server.1=127.0.10.1:2888:3888;127.0.10.1:{self.port}'
        first = self.directory / 'first'
        (first / 'data').mkdir(parents=True)
        (first / 'data' / 'myid').write_text('1')
        (first / 'data' / 'initialize').touch()
        (first / 'zoo.cfg').write_text('\n'.join((
            f'dataDir={first}/data', 'initLimit=10', 'syncLimit=5', 'tickTime=1000', 'standaloneEnabled=false',
            'reconfigEnabled=true', harness.SUPER_DIGEST, line, '')))
        with open(first / 'log', 'w', encoding='utf-8') as log:
            server = subprocess.Popen([program, 'server', first / 'zoo.cfg'], stdout=log, stderr=log)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)

    def run_script(self, name, *words, host=None, **variables):
        own = {'ONVM_ZK_IP': f'127.0.10.{host}', 'ONVM_ZK_DATA_DIR': str(self.directory / str(host))} if host else {}
        return subprocess.run([self.scripts / name, *words], env={**self.environment, **own, **variables},
                              capture_output=True, text=True, check=False, timeout=60)

    def members(self):
        run = subprocess.run([self.environment['AVIARY'], 'ensemble', '--json', '--server', f'127.0.10.1:{self.port}'],
                             capture_output=True, text=True, check=True, timeout=60)
        return {member['id']: member['mode'] for member in json.loads(run.stdout)['members']}

    def test_hosts_join_and_leave(self):
        missing = self.run_script('join', ONVM_ZK_IP='')
        self.assertEqual((2, True), (missing.returncode, 'ONVM_ZK_IP' in missing.stderr))
        for host in (2, 3):
            self.addCleanup(self.run_script, 'leave', host=host)
            joined = self.run_script('join', host=host)
            self.assertEqual(0, joined.returncode, joined.stderr)
        self.assertEqual({1: 'leader', 2: 'observer', 3: 'observer'}, self.members())
        self.assertEqual(0, self.run_script('join', host=2).returncode)
        manager = self.run_script('go', 'echo', 'manager', host=3, ONVM_DISTRIBUTED='1')
        self.assertEqual('manager -x\n', manager.stdout)
        self.assertEqual(0, self.run_script('leave', '3').returncode)
        left = self.run_script('leave', host=2)
        self.assertEqual(0, left.returncode, left.stderr)
        self.assertEqual({1: 'leader'}, self.members())

    def test_five_hosts_join_and_leave_at_once(self):
        hosts = range(2, 7)
        for host in hosts:
            self.addCleanup(self.run_script, 'leave', host=host)
        with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
            for script, observers in (('join', hosts), ('leave', ())):
                for run in [pool.submit(self.run_script, script, host=host) for host in hosts]:
                    self.assertEqual(0, run.result().returncode, run.result().stderr)
                self.assertEqual({1: 'leader'} | dict.fromkeys(observers, 'observer'), self.members())

    @unittest.skipUnless(OPEN_NET_VM.exists(), NOT_BUILT)
    def test_managers_on_two_observers_see_each_other(self):
        """Each knows only its own host's server."""
        managers = []
        for host in (2, 3):
            self.addCleanup(self.run_script, 'leave', host=host)
            joined = self.run_script('join', host=host)
            self.assertEqual(0, joined.returncode, joined.stderr)
            own = {'ONVM_DISTRIBUTED': '1', 'ONVM_ZK_IP': f'127.0.10.{host}'}
            managers.append(Running(OPEN_NET_VM, f'02:00:00:00:00:0{host}', environment={**self.environment, **own}))
            self.addCleanup(managers[-1].stop)
        for manager in managers:
            for host in (2, 3):
                harness.wait_until(lambda: any(f'02:00:00:00:00:0{host}' in line for line in manager.lines),
                                   seconds=30, what=f'host {host} in {manager.lines}')


@unittest.skipUnless(OPEN_NET_VM.exists(), NOT_BUILT)
@unittest.skipIf(harness.is_apache(), 'one server is enough to show an example')
class OpenNetVMManager(unittest.TestCase):
    def start(self, *settings, number=None):
        server = harness.Server(settings)
        self.addCleanup(server.stop)
        if number is not None:
            (server.data / 'myid').write_text(str(number))
            (server.data / 'initialize').touch()
        return server.start()

    def manage(self, server):
        running = Running(OPEN_NET_VM, '--server', server.hosts, ADDRESS)
        self.addCleanup(running.stop)
        return running

    def expect_lines(self, shell, typed, patterns):
        shell.type(typed)
        found = {}
        for pattern in patterns:
            found |= shell.expect(rf'\A{pattern}\n').groupdict()
        return found

    def test_the_c_shell_sees_a_manager_come(self):
        server = self.start()
        shell = Shell(self, [*CSHELL, server.hosts])
        shell.expect(r'Got a new session id: 0x\w+\n')
        (list_root, lines), _, _, get, change = TRANSCRIPT
        self.expect_lines(shell, list_root, lines)
        self.manage(server)
        shell.expect(r'\AWatcher CHILD_EVENT state = CONNECTED_STATE for path /\n')
        # While it registers, the transcript's node is created, read and changed, with the same output.
        self.expect_lines(shell, 'create /foo', (
            r'Creating \[/foo\] node', r'\[/foo\]: rc = 0', '\tname = /foo'))
        found = self.expect_lines(shell, *get) | self.expect_lines(shell, *change)
        self.assertEqual(found['created'], found['still'])
        self.assertGreater(int(found['changed'], 16), int(found['created'], 16))

        time, rc = r'time = \d+ msec', 'rc = 0'
        manager = harness.wait_until(lambda: names(server, '/managers'), what='a manager')[0]
        self.expect_lines(shell, 'ls /managers', (time, f'/managers: {rc}', f'\t{manager}', time))
        self.expect_lines(shell, f'get /managers/{manager}', (
            time, f'/managers/{manager}: {rc}', ' value_len = 17', ADDRESS, 'Stat:'))
        shell.expect(rf'\tephemeralOwner = {manager.removeprefix("0x")}\n')

    def test_ids_are_the_same_everywhere_whatever_the_number_of_the_server(self):
        """From 128 on, a session's id is negative where it is taken for a signed number."""
        for number in (1, 127, 128, 200, 255):
            with self.subTest(number=number):
                line = f'server.{number}=127.0.0.1:{harness.free_port()}:{harness.free_port()}'
                server = self.start('standaloneEnabled=false', 'initLimit=10', 'syncLimit=5', line, number=number)
                running = self.manage(server)
                shares = harness.wait_until(lambda: names(server, '/services/1'), what='a service')
                self.assertEqual(names(server, '/managers'), shares)
                self.assertEqual(number, int(shares[0], 16) >> 56)
                running.stop()
                server.stop()


def names(server, path):
    """The names of a node's children; none if it is not there."""
    run = subprocess.run([CSHELL[0], 'shell', '-server', server.hosts, '--json', 'ls', path],
                         capture_output=True, text=True, check=False, timeout=60)
    return json.loads(run.stdout)['children'] if run.returncode == 0 else []


if __name__ == '__main__':
    harness.main()
