"""The server as a process: what it says when it starts, why it refuses to, and how it ends."""
import pathlib
import re
import resource
import signal
import socket
import struct
import subprocess
import tempfile
import time
import unittest

import harness

LONGEST_RUN_SECONDS = 20
HANDSHAKE = struct.pack('>iiqiqi16s?', 45, 0, 0, 30000, 0, 16, bytes(16), False)


@unittest.skipIf(harness.is_apache(), 'these are about what Aviary says')
class Process(unittest.TestCase):

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix='aviary-process-')
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.port = harness.free_port()

    def command(self, *arguments):
        words = harness.command_line(harness.server_template(), '{cfg}')
        return [word for word in words if word != '{cfg}'] + list(map(str, arguments))

    def configuration(self, *lines, data=None):
        file = self.folder / 'zoo.cfg'
        own = (f'dataDir={data or self.folder / "data"}', f'clientPort={self.port}',
               'clientPortAddress=127.0.0.1')
        file.write_text('\n'.join((*own, *lines, harness.options.loops_setting())) + '\n')
        return file

    def refused(self, *lines, data=None):
        """Starts a server that must not start; returns its exit code and what it wrote."""
        run = subprocess.run(self.command(self.configuration(*lines, data=data)), text=True,
                             capture_output=True, timeout=LONGEST_RUN_SECONDS, cwd=self.folder)
        self.assertNotEqual(0, run.returncode)
        errors = [line for line in run.stderr.splitlines() if line.startswith('aviary: ')]
        self.assertEqual(1, len(errors), run.stderr)
        return run.returncode, errors[0]

    def running(self, *lines):
        server = harness.Server(lines)
        self.addCleanup(server.stop)
        return server.start()

    def test_a_start_says_where_it_listens_and_where_the_data_is(self):
        server = self.running()
        # It is printed when the port is open, so that a client may be faster.
        line = harness.wait_until(lambda: re.search(r'(?m)^Aviary .*', server.log_text()), what='the start line')[0]
        if (harness.ROOT / '.git').exists():
            self.assertRegex(line, r'^Aviary [0-9.]+(-rc\.\d+)?\+[0-9a-f]{8,}(-dirty)? listens on ')
        self.assertIn(f'127.0.0.1:{server.port}', line)
        self.assertIn(str(server.data), line)

    def test_the_first_line_names_the_build_even_if_it_is_a_warning(self):
        server = self.running('noSuchKey=1', 'norThisOne=1')
        started = harness.wait_until(lambda: re.search(r'(?m)^Aviary (\S+) ', server.log_text()), what='the start line')
        first, second, *_ = server.log_text().splitlines()
        self.assertIn(f' version={started[1]}', first)
        self.assertNotIn(' version=', second)

    def test_without_a_file_it_serves_this_machine_from_a_directory_here(self):
        with socket.socket() as probe:
            if probe.connect_ex(('127.0.0.1', 2181)) == 0:
                self.skipTest('something listens on port 2181')
        process = subprocess.Popen(self.command(), cwd=self.folder, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True)
        try:
            line = process.stdout.readline()
            self.assertRegex(line, r'127\.0\.0\.1:2181.*\./aviary-data')
            self.assertTrue((self.folder / 'aviary-data' / 'version-2').is_dir())
        finally:
            process.terminate()
            self.assertEqual(0, process.wait(LONGEST_RUN_SECONDS))
            process.stdout.close()

    def test_clients_of_this_machine_may_come_over_a_socket(self):
        path = self.folder / 'client.sock'
        server = self.running(f'clientSocket={path}')
        for _ in range(2):
            with socket.socket(socket.AF_UNIX) as client:
                client.connect(str(path))
                client.sendall(HANDSHAKE)
                self.assertEqual(30000, struct.unpack('>iii', client.recv(4096)[:12])[2])
                self.assertIn('/127.0.0.1:0[', server.words('cons'))
            # What a killed server left there is no obstacle.
            server.kill()
            self.assertTrue(path.exists())
            server.start()
        server.terminate()
        self.assertFalse(path.exists())

    def test_a_socket_that_cannot_be_made_is_named(self):
        code, line = self.refused(f'clientSocket={self.folder}/absent/client.sock')
        self.assertEqual(1, code)
        self.assertIn('absent/client.sock', line)
        self.assertIn('clientSocket', line)

    def test_a_port_in_use_is_named(self):
        with socket.socket() as taken:
            taken.bind(('127.0.0.1', self.port))
            taken.listen()
            code, line = self.refused()
        self.assertIn(f'127.0.0.1:{self.port}', line)
        self.assertIn('clientPort', line)

    def test_a_member_with_the_number_of_another_is_pointed_to_its_myid(self):
        data = self.folder / 'data'
        data.mkdir()
        (data / 'myid').write_text('2\n')
        # The second address is for documentation, and no machine's.
        code, line = self.refused('initLimit=10', 'syncLimit=5', 'electionPortBindRetry=1', 'admin.enableServer=false',
                                  f'server.1=127.0.0.1:{harness.free_port()}:{harness.free_port()}',
                                  'server.2=192.0.2.5:2888:3888')
        self.assertIn('192.0.2.5:3888', line)
        self.assertIn('myid', line)

    def test_a_directory_that_cannot_be_made_is_named(self):
        code, line = self.refused(data='/proc/nowhere')
        self.assertIn('/proc/nowhere', line)
        self.assertIn('dataDir', line)

    def test_two_servers_do_not_share_a_directory(self):
        server = self.running()
        code, line = self.refused(data=server.data)
        self.assertIn('another server', line)
        self.assertIn(str(server.data), line)

    def test_a_flipped_byte_in_a_log_stops_the_start_and_is_placed(self):
        server = self.running()
        client = server.client()
        for number in range(20):
            client.create(f'/n{number}')
        server.kill()
        log = next(iter(sorted((server.data / 'version-2').glob('log.*'))))
        content = bytearray(log.read_bytes())
        at = content.index(b'/n10')
        content[at + 1] ^= 1
        log.write_bytes(content)
        code, line = self.refused(data=server.data)
        self.assertIn(str(log), line)
        self.assertRegex(line, r'offset \d+')

    def test_a_bad_value_is_refused_with_file_and_line(self):
        code, line = self.refused('tickTime=soon')
        self.assertEqual(2, code)
        self.assertRegex(line, r'zoo\.cfg:4: .*tickTime')

    def test_a_missing_file_is_refused(self):
        run = subprocess.run(self.command(self.folder / 'none.cfg'), text=True,
                             capture_output=True, timeout=LONGEST_RUN_SECONDS)
        self.assertEqual(2, run.returncode)
        self.assertIn('none.cfg', run.stderr)

    def test_an_unknown_key_is_warned_about_by_name(self):
        server = self.running('noSuchKey=1')
        self.assertIn('noSuchKey', server.log_text())

    def test_other_signals_do_it_no_harm(self):
        server = self.running()
        client = server.client()
        for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2, signal.SIGQUIT):
            server.process.send_signal(number)
        harness.wait_until(lambda: 'zk_server_state' in server.log_text(), what='the state that SIGQUIT asks for')
        harness.wait_until(lambda: 'SIGHUP' in server.log_text(), what='the reload')
        # `cons` names the client.
        harness.wait_until(lambda: f'sid=0x{client.session[0]:x}' in server.log_text(), what='the client')
        client.create('/after')
        self.assertIsNone(server.process.poll())

    def test_sighup_during_startup_reloads_the_configuration_afterwards(self):
        server = harness.Server(['initLimit=10', 'syncLimit=5', 'standaloneEnabled=false', 'electionPortBindRetry=0',
                                 f'server.1=127.0.0.1:{harness.free_port()}:{self.port}'])
        self.addCleanup(server.stop)
        (server.data / 'myid').write_text('1')
        with socket.create_server(('127.0.0.1', self.port)):
            server.spawn()
            harness.wait_until(lambda: f':{self.port}' in server.log_text(), what='a warning about the election port')
            with server.configuration.open('a') as file:
                file.write('\ntenant.app.path=/app\n')
            server.process.send_signal(signal.SIGHUP)
        harness.wait_until(lambda: 'SIGHUP: reloaded' in server.log_text(), what='the reload')
        harness.wait_until(lambda: 'app_tenant' in server.words('mntr'), what='the new tenant')

    def test_a_client_that_is_cut_off_is_in_the_log_with_the_key_to_change(self):
        server = self.running('jute.maxbuffer=2000')
        with socket.create_connection(('127.0.0.1', server.port)) as browser:
            browser.sendall(b'GET / HTTP/1.1\r\n\r\n')
            self.assertEqual(b'', browser.recv(100))
        with self.assertRaises(Exception):
            server.client().create('/large', bytes(5000))
        harness.wait_until(lambda: 'jute.maxbuffer=2000' in server.log_text(), what='the limit')
        self.assertRegex(server.log_text(), r'warning +Len error 50\d\d: .* remote=127\.0\.0\.1:')
        self.assertIn('looks like HTTP', server.log_text())

    def test_signals_end_it_cleanly(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            server = self.running()
            client = server.client()
            server.process.send_signal(number)
            self.assertEqual(0, server.process.wait(LONGEST_RUN_SECONDS), number)
            client.abandon()

    def test_five_thousand_clients_may_arrive_at_once(self):
        server = self.running()
        count = min(5000, allowed_files() - 100)
        connections = []
        try:
            for _ in range(count):
                connection = socket.socket()
                connection.setblocking(False)
                connection.connect_ex(server.address)
                connections.append(connection)
            for connection in connections:
                connection.settimeout(10)
                send_when_connected(connection, HANDSHAKE)
            answered = sum(1 for connection in connections if len(connection.recv(64)) == 41)
            self.assertEqual(count, answered)
        finally:
            for connection in connections:
                connection.close()
        harness.wait_until(lambda: 'Connections: 1\n' in server.words('srvr'), what='all closed')


def send_when_connected(connection, data):
    end = time.monotonic() + 10
    while True:
        try:
            connection.sendall(data)
            return
        except (BlockingIOError, OSError):
            if time.monotonic() > end:
                raise
            time.sleep(0.01)


def allowed_files():
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    return hard
