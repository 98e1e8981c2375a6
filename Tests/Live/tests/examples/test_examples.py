"""The example programs, run as a new user would."""
import concurrent.futures
import contextlib
import fcntl
import json
import os
import pathlib
import pty
import re
import select
import shutil
import signal
import socket
import socketserver
import subprocess
import tempfile
import termios
import threading
import unittest

import harness
from harness.cshell import CSHELL, TRANSCRIPT
from harness.marks import only_in_full, timed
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


@timed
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
class OpenNetVMCase(unittest.TestCase):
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
            'reconfigEnabled=true', harness.SUPER_DIGEST, harness.options.loops_setting(), line, '')))
        self.voter = self.start_server(first / 'zoo.cfg')
        self.addCleanup(self.kill_servers)

    def start_server(self, configuration):
        with open(configuration.parent / 'log', 'a', encoding='utf-8') as log:
            server = subprocess.Popen([self.environment['AVIARY'], 'server', configuration], stdout=log, stderr=log)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        return server

    def variables(self, host, **others):
        own = {'ONVM_ZK_IP': f'127.0.10.{host}', 'ONVM_ZK_DATA_DIR': str(self.directory / str(host))} if host else {}
        return {**self.environment, **own, **others}

    def run_script(self, name, *words, host=None, **variables):
        return subprocess.run([self.scripts / name, *words], env=self.variables(host, **variables),
                              capture_output=True, text=True, check=False, timeout=60)

    def succeed(self, name, *words, **variables):
        run = self.run_script(name, *words, **variables)
        self.assertEqual(0, run.returncode, run.stderr)

    def refused(self, reason, name, *words, **variables):
        run = self.run_script(name, *words, **variables)
        self.assertEqual((1, ''), (run.returncode, run.stdout), run.stderr)
        self.assertIn(reason, run.stderr)

    def aviary(self, *words):
        subprocess.run([self.environment['AVIARY'], *words, '--server', f'127.0.10.1:{self.port}'],
                       env=self.environment, capture_output=True, check=True, timeout=60)

    def server_of(self, host):
        """The pid of the host's server, if the scripts have started one and it runs."""
        file = self.directory / str(host) / 'server.pid'
        pid = int(file.read_text() or 0) if file.exists() else 0
        return pid if is_alive(pid) else None

    def crash(self, host):
        if pid := self.server_of(host):
            os.kill(pid, signal.SIGKILL)
            harness.wait_until(lambda: not is_alive(pid), what='the end of the server')

    def kill_servers(self):
        for file in self.directory.glob('*/server.pid'):
            self.crash(file.parent.name)

    def members(self):
        run = subprocess.run([self.environment['AVIARY'], 'ensemble', '--json', '--server', f'127.0.10.1:{self.port}'],
                             capture_output=True, text=True, check=True, timeout=60)
        return {member['id']: member['mode'] for member in json.loads(run.stdout)['members']}


@timed
class OpenNetVM(OpenNetVMCase):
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


@timed
class OpenNetVMIds(OpenNetVMCase):
    def join_without_record(self, host, number):
        """Leaves what the join of an earlier release left, without starting the server."""
        line = f'server.{number}=127.0.10.{host}:2888:3888:observer;127.0.10.{host}:{self.port}'
        data = self.directory / str(host)
        data.mkdir()
        (data / 'myid').write_text(f'{number}\n')
        (data / 'zoo.cfg').write_text('\n'.join((
            'standaloneEnabled=false', 'reconfigEnabled=true', 'tickTime=2000', 'initLimit=10', 'syncLimit=5',
            f'dataDir={data}', f'server.1=127.0.10.1:2888:3888:participant;127.0.10.1:{self.port}', line, '')))
        self.reconfig('-add', line)

    def reconfig(self, *words):
        self.aviary('shell', 'reconfig', *words)

    def test_a_removed_host_stays_out_until_it_joins_with_a_new_id(self):
        self.succeed('join', host=2)
        self.crash(2)
        self.succeed('leave', '2')
        self.succeed('join', host=3)
        self.assertEqual({1: 'leader', 3: 'observer'}, self.members())
        self.refused('it was removed', 'go', 'echo', 'manager', host=2, ONVM_DISTRIBUTED='1')
        self.assertIsNone(self.server_of(2))
        self.succeed('leave', host=2)
        self.succeed('join', host=2)
        self.assertEqual({1: 'leader', 3: 'observer', 4: 'observer'}, self.members())

    def test_ids_that_an_earlier_release_gave_out_are_not_reused(self):
        self.join_without_record(2, number=2)
        self.reconfig('-remove', '2')
        self.succeed('join', host=3)
        self.assertEqual({1: 'leader', 101: 'observer'}, self.members())

    def test_a_host_whose_id_an_earlier_release_reused_leaves_its_successor_alone(self):
        self.join_without_record(2, number=2)
        self.reconfig('-remove', '2')
        self.join_without_record(3, number=2)
        self.succeed('join', host=3)
        self.refused('server 2 is at 127.0.10.3', 'join', host=2)
        self.assertFalse((self.directory / '2' / 'server.log').exists())
        self.succeed('leave', host=2, ONVM_ZK_IP='')
        self.assertEqual({1: 'leader', 2: 'observer'}, self.members())

    @only_in_full
    def test_a_new_server_does_not_start_from_the_data_of_an_earlier_one(self):
        """The member list in that data has the new id at another address."""
        self.succeed('join', host=2)
        self.succeed('leave', host=2)
        self.aviary('shell', 'set', '/last-server-id', '1')
        self.aviary('shell', 'delete', '/zookeeper/config/removed')
        self.succeed('join', host=3, ONVM_ZK_DATA_DIR=str(self.directory / '2'))
        self.assertEqual({1: 'leader', 2: 'observer'}, self.members())
        self.assertEqual(1, len(list(self.directory.glob('2/version-2.*'))))

    @only_in_full
    def test_ids_continue_beyond_one_byte(self):
        self.aviary('shell', 'create', '/last-server-id', '254')
        self.succeed('join', host=2)
        # 257 has the low byte of the voter's id.
        self.assertEqual({1: 'leader', 258: 'observer'}, self.members())

    def test_a_refused_join_leaves_nothing_behind(self):
        self.refused('aviary: ', 'join', host=2, AVIARY_AUTH='digest:super:wrong')
        self.assertEqual((None, False), (self.server_of(2), (self.directory / '2' / 'myid').exists()))
        self.succeed('join', host=2)
        self.refused('correct the variable', 'join', host=2, ONVM_ZK_IP='127.0.10.3')
        self.refused('correct the variable', 'leave', host=2, ONVM_ZK_IP='127.0.10.3')
        elsewhere = str(self.directory / 'reinstalled')
        self.refused('another server listens', 'join', host=2, ONVM_ZK_DATA_DIR=elsewhere)
        self.assertEqual({1: 'leader', 2: 'observer'}, self.members())
        self.crash(2)
        self.refused('`leave 2`', 'join', host=2, ONVM_ZK_DATA_DIR=elsewhere)

    @only_in_full
    def test_joins_at_once_on_one_host_add_one_server(self):
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            for run in [pool.submit(self.succeed, 'join', host=2) for _ in range(2)]:
                run.result()
        self.assertEqual({1: 'leader', 2: 'observer'}, self.members())

    @only_in_full
    def test_a_member_starts_without_the_entry_host_and_waits_out_an_outage(self):
        self.succeed('join', host=2)
        self.crash(2)
        self.voter.kill()
        self.voter.wait()
        join = Running(self.scripts / 'join', environment=self.variables(2, ONVM_ZK_INIT='127.0.10.9'))
        self.addCleanup(join.stop)
        join.wait_for('join: waiting for the ensemble, to check that server 2 is still a member')
        self.assertIsNone(self.server_of(2))
        self.start_server(self.directory / 'first' / 'zoo.cfg')
        self.assertEqual(0, join.process.wait(60))
        self.assertEqual({1: 'leader', 2: 'observer'}, self.members())

    @only_in_full
    def test_a_voter_starts_although_the_ensemble_cannot_answer_without_it(self):
        self.succeed('join', host=2)
        self.aviary('ensemble', 'promote', '2')
        self.crash(2)
        self.succeed('join', host=2)
        self.assertEqual({'leader', 'follower'}, set(self.members().values()))


@timed
class OpenNetVMGo(OpenNetVMCase):
    # A manager behind a wrapper, which passes no signal on. Both print their pids.
    WRAPPED = 'sleep 600 & echo $$ $!; wait'

    def go(self, manager, **options):
        """Returns the process of go, and the pids that the manager prints."""
        process = subprocess.Popen([self.scripts / 'go', 'sh', '-c', manager], stdout=subprocess.PIPE, text=True,
                                   stderr=subprocess.PIPE, env=self.variables(2, ONVM_DISTRIBUTED='1'), **options)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.stderr.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        pids = [int(word) for word in process.stdout.readline().split()]
        if not pids:
            self.fail(process.stderr.read())
        return process, pids

    def test_stopping_go_stops_everything_that_it_started(self):
        for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT, signal.SIGKILL):
            with self.subTest(signal=number.name):
                go, pids = self.go(self.WRAPPED, start_new_session=True, preexec_fn=default_signals)
                pids.append(self.server_of(2))
                go.send_signal(number)
                self.assertEqual(-number, go.wait(60))
                if number == signal.SIGKILL:
                    harness.wait_until(lambda: not any(map(is_alive, pids)), 60, 'the end of all processes')
                self.assertEqual([], [pid for pid in pids if is_alive(pid)])

    def go_in_terminal(self, manager):
        """Returns the process of go, the pids that the manager prints, and the terminal's keyboard."""
        terminal, inside = pty.openpty()
        self.addCleanup(os.close, terminal)
        self.addCleanup(os.close, inside)

        def take_terminal():
            default_signals()
            fcntl.ioctl(0, termios.TIOCSCTTY, 0)

        return *self.go(manager, stdin=inside, start_new_session=True, preexec_fn=take_terminal), terminal

    def test_ctrl_c_lets_the_manager_shut_down_first(self):
        manager = f'trap "echo stopping; read status < /dev/tty; exit \\$status" INT; {self.WRAPPED}'
        go, pids, terminal = self.go_in_terminal(manager)
        pids.append(self.server_of(2))
        os.write(terminal, b'\x03')
        self.assertEqual('stopping\n', go.stdout.readline())
        self.assertEqual('observer', self.members()[2])
        os.write(terminal, b'7\n')
        self.assertEqual(7, go.wait(60))
        self.assertEqual([], [pid for pid in pids if is_alive(pid)])

    def test_the_status_of_a_manager_that_ends_at_ctrl_c_is_kept(self):
        # As on a busy machine, go runs last, and learns of the signal and of the manager's end at once.
        processors = os.sched_getaffinity(0)
        self.addCleanup(os.sched_setaffinity, 0, processors)
        os.sched_setaffinity(0, {min(processors)})
        go, _, terminal = self.go_in_terminal(f'trap "exit 7" INT; {self.WRAPPED}')
        os.sched_setscheduler(go.pid, os.SCHED_IDLE, os.sched_param(0))
        os.write(terminal, b'\x03')
        self.assertEqual(7, go.wait(60))

    def test_the_children_of_a_crashed_manager_are_stopped(self):
        run = self.run_script('go', 'sh', '-c', 'sleep 600 & echo $!; kill -9 $$', host=2, ONVM_DISTRIBUTED='1')
        self.assertEqual((128 + signal.SIGKILL, False), (run.returncode, is_alive(int(run.stdout))))

    def test_the_server_runs_until_the_last_manager_of_its_host_ends(self):
        first, _ = self.go(self.WRAPPED)
        server = self.server_of(2)
        self.assertEqual(3, self.run_script('go', 'sh', '-c', 'exit 3', host=2, ONVM_DISTRIBUTED='1').returncode)
        self.assertTrue(is_alive(server))
        first.terminate()
        first.wait(60)
        self.assertFalse(is_alive(server))

    def test_a_stale_pid_file_stops_no_other_process(self):
        self.succeed('join', host=2)
        self.crash(2)
        (self.directory / '2' / 'server.pid').write_text(f'{self.voter.pid}\n')
        self.succeed('leave', host=2)
        self.assertEqual({1: 'leader'}, self.members())

    @only_in_full
    def test_a_manager_that_ignores_sigterm_is_killed(self):
        go, pids = self.go(f'trap "" TERM; {self.WRAPPED}')
        go.terminate()
        go.wait(60)
        self.assertEqual([], [pid for pid in pids if is_alive(pid)])


def default_signals():
    """A test that runs in the background, or under nohup, inherits these as ignored."""
    for number in (signal.SIGINT, signal.SIGHUP):
        signal.signal(number, signal.SIG_DFL)


def is_alive(pid):
    try:
        return pathlib.Path(f'/proc/{pid}/stat').read_text().rpartition(') ')[2][0] != 'Z'
    except OSError:
        return False


@timed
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


@timed
@unittest.skipUnless((harness.EXAMPLES / 'Gateway').exists(), 'not built: Scripts/build --package-path Examples')
@unittest.skipIf(harness.is_apache(), 'one server is enough to show an example')
class LostReplies(harness.ServerCase):
    def ask(self, program, request, marker):
        """The answer of a program whose connection breaks after it has sent a write that contains `marker`."""
        target = self.server.address

        class Relay(socketserver.BaseRequestHandler):
            def handle(self):
                with socket.create_connection(target) as server, contextlib.suppress(ConnectionError):
                    other = {self.request: server, server: self.request}
                    while True:
                        source = select.select(list(other), [], [])[0][0]
                        if not (chunk := source.recv(1 << 16)):
                            return
                        other[source].sendall(chunk)
                        if source is self.request and marker in chunk:
                            # The reply, or a notification of the write.
                            server.recv(1)
                            return

        relay = socketserver.ThreadingTCPServer(('127.0.0.1', 0), Relay)
        self.addCleanup(relay.server_close)
        threading.Thread(target=relay.serve_forever).start()
        self.addCleanup(relay.shutdown)
        running = Running(harness.EXAMPLES / program[0], *program[1:], '--server', '%s:%d' % relay.server_address)
        self.addCleanup(running.stop)
        port = harness.wait_until(lambda: re.search(r':(\d+) \(pid', ' '.join(running.lines)), 60, 'its address')[1]
        with socket.create_connection(('127.0.0.1', int(port)), 60) as client, client.makefile() as answers:
            def answer():
                client.sendall(request + b'\n')
                line = answers.readline()
                return not line.startswith('only the leader') and line

            return harness.wait_until(answer, 60, 'that it leads')

    def test_a_metadata_server_does_not_deny_a_write_that_may_be_done(self):
        self.assertRegex(self.ask(['MetadataServers'], b'put report disk-1', b'disk-1'), '^unknown: ')
        harness.wait_until(lambda: names(self.server, '/metadata/files') == ['report'], what='the file')

    def test_a_gateway_does_not_deny_a_calculation_that_may_be_stored(self):
        self.assertRegex(self.ask(['Gateway', '--role', 'gateway'], b'submit plot 3', b'"steps"'), '^unknown: ')
        harness.wait_until(lambda: len(names(self.server, '/gateway/calculations')) == 1, what='the calculation')


def names(server, path):
    """The names of a node's children; none if it is not there."""
    run = subprocess.run([CSHELL[0], 'shell', '-server', server.hosts, '--json', 'ls', path],
                         capture_output=True, text=True, check=False, timeout=60)
    return json.loads(run.stdout)['children'] if run.returncode == 0 else []
