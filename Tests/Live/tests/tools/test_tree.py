"""`aviary tree` into a pipe, and on a pseudo terminal, where a person opens and closes nodes."""
import json
import os
import pty
import re
import select
import signal
import subprocess
import termios
import time

import harness
from harness import rawclient, typist

TREE = [str(harness.BIN / 'aviary'), 'tree']
ENVIRONMENT = dict(os.environ, LC_ALL='C.UTF-8', NO_COLOR='1')
UP, DOWN, RIGHT, LEFT = '\x1b[A', '\x1b[B', '\x1b[C', '\x1b[D'
PAGE_DOWN, END = '\x1b[6~', '\x1b[F'
FRAME = re.compile(r'\x1b\[H((?:(?!\x1b\[H).)*?)\x1b\[J\x1b\[\d+H([^\x1b]*)\x1b\[K', re.DOTALL)
SESSION = '139ff8ba6820064'

# A cluster of Apache Helix.
CLUSTER = '''
CONFIGS/CLUSTER CONFIGS/PARTICIPANT CONFIGS/RESOURCE
INSTANCES/localhost_8901/CURRENTSTATES/139ff8ba6820064/test-db
INSTANCES/localhost_8901/ERRORS INSTANCES/localhost_8901/HEALTHREPORT
INSTANCES/localhost_8901/MESSAGES INSTANCES/localhost_8901/STATUSUPDATES
INSTANCES/localhost_8902/CURRENTSTATES PROPERTYSTORE
STATEMODELDEFS/LeaderStandby STATEMODELDEFS/MasterSlave STATEMODELDEFS/OnlineOffline
STATEMODELDEFS/STORAGE_DEFAULT_SM_SCHEMATA
'''.split()
PICTURE = '''\
▾ {top}
  ▾ CONFIGS
      CLUSTER
      PARTICIPANT
      RESOURCE
  ▾ INSTANCES
    ▾ localhost_8901
      ▾ CURRENTSTATES
        ▾ 139ff8ba6820064
            test-db
        ERRORS
        HEALTHREPORT
        MESSAGES
        STATUSUPDATES
    ▸ localhost_8902
    PROPERTYSTORE
  ▾ STATEMODELDEFS
      LeaderStandby
      MasterSlave
      OnlineOffline
      STORAGE_DEFAULT_SM_SCHEMATA
'''


class TreeCase(harness.ServerCase):
    def setUp(self):
        super().setUp()
        self.client = self.server.client()
        self.addCleanup(self.client.abandon)
        self.client.create(self.path)

    def create(self, *names, data=b'', flags=0):
        """Nodes below the test's own, and their parents."""
        for name in names:
            words = name.split('/')
            for count in range(1, len(words)):
                self.client.create('/'.join((self.path, *words[:count])))
            self.assertEqual(self.client.create(f'{self.path}/{name}', data, flags).error, 0)

    def create_many(self, count):
        """So many children, in one transaction."""
        self.client.call(rawclient.MULTI, rawclient.multi_record(
            [(rawclient.CREATE, rawclient.create_record(f'{self.path}/n{number:05}', b''))
             for number in range(count)]))

    def packets(self):
        """How many the server has received."""
        return int(re.search(r'Received: (\d+)', self.server.words('srvr')).group(1))


class Printed(TreeCase):
    def tree(self, *words, code=0):
        run = subprocess.run([*TREE, '--server', self.server.hosts, *words], env=ENVIRONMENT,
                             capture_output=True, text=True, timeout=60)
        self.assertEqual(run.returncode, code, run.stderr)
        self.assertEqual(bool(run.stderr), code != 0)
        return run.stdout if code == 0 else run.stderr

    def test_a_helix_cluster_is_drawn_with_some_subtrees_expanded(self):
        self.create(*CLUSTER)
        opened = ('CONFIGS', 'STATEMODELDEFS', f'INSTANCES/localhost_8901/CURRENTSTATES/{SESSION}')
        expand = [word for name in opened for word in ('--expand', f'{self.path}/{name}')]
        self.assertEqual(self.tree(self.path, '--depth', '1', *expand),
                         PICTURE.format(top=self.path))

    def test_a_small_tree_is_open_and_depth_closes_it(self):
        self.create('a/b/c', 'd')
        top = self.path
        self.assertEqual(self.tree(top), f'▾ {top}\n  ▾ a\n    ▾ b\n        c\n    d\n')
        self.assertEqual(self.tree(top, '--depth', '2'), f'▾ {top}\n  ▾ a\n    ▸ b\n    d\n')
        self.assertEqual(self.tree(top, '--depth', '0'), f'▸ {top}\n')

    def test_sizes_and_ephemeral_nodes(self):
        self.create('a/b', data=b'12345')
        self.create('e', data=b'1', flags=rawclient.EPHEMERAL)
        self.assertEqual(
            self.tree('-s', '--depth', '1', self.path),
            f'▾ {self.path}\n  ▸ a  1 child\n    e  1 byte  ephemeral\n')

    def test_json_for_programs(self):
        self.create('a/b', data=b'12345')
        lines = [json.loads(line) for line in self.tree('--json', '--depth', '1', self.path).splitlines()]
        self.assertEqual([(line['path'], line['open'], line['more']) for line in lines],
                         [(self.path, True, 0), (f'{self.path}/a', False, 1)])
        self.assertEqual(lines[1]['numChildren'], 1)

    def test_many_children_are_counted_and_the_first_shown(self):
        self.create_many(2500)
        before = self.packets()
        lines = self.tree(self.path).splitlines()
        # A question for each node that is shown, and not one for each that there is.
        self.assertLess(self.packets() - before, 130)
        self.assertEqual(len(lines), 102)
        self.assertEqual(lines[1].strip(), 'n00000')
        self.assertEqual(lines[-1], '    … 2400 more')
        self.create('n02000/x')
        lines = self.tree('--depth', '1', '--expand', f'{self.path}/n02000', self.path).splitlines()
        self.assertEqual(lines[-4:], ['    n00099', '  ▾ n02000', '      x', '    … 2399 more'])

    def test_a_name_cannot_move_the_cursor(self):
        self.create('a\u202eb')
        self.assertEqual(self.tree(self.path), f'▾ {self.path}\n    a\\u{{202e}}b\n')

    def test_what_may_not_be_read_is_named(self):
        self.create('open')
        self.client.create(f'{self.path}/half', acl=[(4, 'world', 'anyone')])
        self.client.create(f'{self.path}/half/x')
        self.assertEqual(self.tree('-s', self.path).splitlines()[1:], [
            '    half  may not be read', '    open'])
        self.assertEqual(self.tree(self.path).splitlines()[1:], ['    half  may not be read', '    open'])

    def test_who_may_read_it_sees_it(self):
        self.client.authenticate('digest', 'bob:secret')
        self.client.create(f'{self.path}/own', acl=[(31, 'auth', '')])
        self.client.create(f'{self.path}/own/x')
        self.assertEqual(self.tree('-s', self.path).splitlines()[1:], ['    own  may not be read'])
        self.assertEqual(
            self.tree('-s', '--auth', 'digest:bob:secret', self.path).splitlines()[1:],
            ['  ▾ own', '      x'])

    def test_exit_codes_and_complaints(self):
        self.assertIn('there is no /none', self.tree('/none', code=1))
        self.assertIn("'x' is not a path", self.tree('x', code=2))
        self.assertIn('is not below', self.tree('/a', '--expand', '/b', code=2))
        self.assertIn('--follow needs a terminal', self.tree('--follow', code=2))
        self.assertIn('refuses connections', self.tree(
            '--server', f'127.0.0.1:{harness.free_port()}', '--session-timeout', '0.2', code=2))


class Screen(typist.Typist):
    """What is on the terminal, and the line that is selected."""

    def __init__(self, case, path, hosts, *options):
        super().__init__(case, hosts, command=(*TREE, '--follow', path, *options, '--server'))
        self.case = case

    def lines(self):
        frames = FRAME.findall(self.shown)
        if not frames:
            return [], None, ''
        text, status = frames[-1]
        lines = [line.removesuffix('\x1b[K') for line in text.replace('\r', '').split('\n')[:-1]]
        selected = next((line for line in lines if line.startswith('\x1b[7m')), '')
        plain = [re.sub(r'\x1b\[\d*m', '', line) for line in lines]
        return plain, re.sub(r'\x1b\[\d*m', '', selected).strip(), status

    def wait_for(self, condition, what):
        end = time.monotonic() + 15
        while not condition(*self.lines()):
            left = end - time.monotonic()
            if left < 0 or not select.select([self.master], [], [], left)[0]:
                raise harness.TooLong(f'{what} is not there but {self.lines()}')
            self.shown += os.read(self.master, 1 << 20).decode(errors='replace')

    def wait_for_end(self):
        """Reads all that there is until nobody has the terminal any more."""
        try:
            while select.select([self.master], [], [], 15)[0]:
                self.shown += os.read(self.master, 65536).decode(errors='replace')
        except OSError:
            return self.process.wait(15)
        raise harness.TooLong('the program goes on')

    def wait_for_lines(self, *expected):
        """Below the top, which is the test's own."""
        self.wait_for(lambda lines, *_: lines[1:] == list(expected), expected)

    def wait_for_selected(self, start):
        self.wait_for(lambda _, selected, __: (selected or '').startswith(start), start)


class OnATerminal(TreeCase):
    def screen(self, *options):
        return Screen(self, self.path, self.server.hosts, *options)

    def test_arrows_open_and_close_nodes(self):
        self.create('a/b/c', 'd')
        screen = self.screen('--depth', '1')
        screen.wait_for_lines('  ▸ a  1 child', '    d')
        screen.type(DOWN + RIGHT)
        screen.wait_for_lines('  ▾ a', '    ▸ b  1 child', '    d')
        screen.type(DOWN + RIGHT)
        screen.wait_for_lines('  ▾ a', '    ▾ b', '        c', '    d')
        screen.type(DOWN)
        screen.wait_for_selected('c')
        # From a leaf to its parent, which is open and closes then.
        screen.type(LEFT + LEFT)
        screen.wait_for_lines('  ▾ a', '    ▸ b  1 child', '    d')

    def test_changes_appear_as_they_happen(self):
        self.create('a')
        screen = self.screen()
        screen.wait_for_lines('    a')
        self.create('b', data=b'123', flags=rawclient.EPHEMERAL)
        screen.wait_for_lines('    a', '    b  3 bytes  ephemeral')
        self.client.call(rawclient.SET_DATA, rawclient.set_record(f'{self.path}/a', b'1234'))
        screen.wait_for_lines('    a  4 bytes', '    b  3 bytes  ephemeral')
        # Inside a node that is closed, its number of children is all that is shown.
        self.create('a/x')
        screen.wait_for_lines('  ▸ a  4 bytes  1 child', '    b  3 bytes  ephemeral')
        self.client.call(rawclient.DELETE, rawclient.version_record(f'{self.path}/b'))
        screen.wait_for_lines('  ▸ a  4 bytes  1 child')

    def test_when_the_selected_node_is_deleted_the_one_above_is_selected(self):
        self.create('a', 'b', 'c')
        screen = self.screen()
        screen.wait_for_lines('    a', '    b', '    c')
        screen.type(DOWN + DOWN)
        screen.wait_for_selected('b')
        self.client.call(rawclient.DELETE, rawclient.version_record(f'{self.path}/b'))
        screen.wait_for_lines('    a', '    c')
        screen.wait_for_selected('a')

    def test_only_what_is_opened_is_read(self):
        self.create_many(2500)
        before = self.packets()
        screen = self.screen('--depth', '0')
        screen.wait_for(lambda lines, *_: lines == [f'▸ {self.path}  2500 children'], 'the top')
        self.assertLess(self.packets() - before, 20)
        screen.type(RIGHT)
        screen.wait_for(lambda lines, *_: '    n00005' in lines, 'a child')
        screen.type(PAGE_DOWN)
        screen.wait_for_selected('n00027')
        screen.type(END)
        screen.wait_for_selected('… 2400 more')
        screen.type(RIGHT)
        screen.wait_for(lambda lines, *_: '    n00100' in lines, 'the next')
        screen.wait_for_selected('n00099')
        screen.type(END)
        screen.wait_for_selected('… 2300 more')
        # For each node that is shown a watch and a question, and a second look at some.
        self.assertLess(self.packets() - before, 1000)

    def test_it_goes_on_when_the_server_is_back(self):
        server = harness.Server().start()
        self.addCleanup(server.stop)
        screen, impatient = (Screen(self, '/', server.hosts) for _ in range(2))
        impatient.wait_for(lambda lines, *_: lines, 'a line')
        screen.wait_for(lambda lines, *_: '  ▾ zookeeper' in lines, 'the tree')
        server.kill()
        screen.wait_for(lambda _, __, status: 'no connection' in status, 'the trouble')
        impatient.type('q')
        impatient.wait_for_end()
        server.start()
        server.client().create('/new')
        screen.wait_for(lambda lines, _, status: '    new' in lines and 'no conn' not in status, 'new')

    def test_it_goes_on_in_another_session_when_the_first_has_expired(self):
        server = harness.Server(('tickTime=100',)).start()
        self.addCleanup(server.stop)
        screen = Screen(self, '/', server.hosts, '--session-timeout', '1')
        screen.wait_for(lambda lines, *_: '  ▾ zookeeper' in lines, 'the tree')
        # As a laptop that sleeps.
        screen.process.send_signal(signal.SIGSTOP)
        harness.wait_until(lambda: 'Connections: 1\n' in server.words('srvr'), what='the end')
        server.client().create('/new')
        screen.process.send_signal(signal.SIGCONT)
        screen.wait_for(lambda lines, *_: '    new' in lines, 'the new node')
        server.client().create('/newer')
        screen.wait_for(lambda lines, *_: '    newer' in lines, 'the newer node')

    def test_q_leaves_the_terminal_as_it_was(self):
        # All new terminals have the same settings.
        terminal, inside = pty.openpty()
        before = termios.tcgetattr(terminal)
        os.close(inside)
        os.close(terminal)
        for end in ('q', '\x03', signal.SIGTERM):
            with self.subTest(end=end):
                screen = self.screen()
                screen.wait_for(lambda lines, *_: lines, 'a line')
                self.assertNotEqual(termios.tcgetattr(screen.master), before)
                if isinstance(end, str):
                    screen.type(end)
                else:
                    screen.process.send_signal(end)
                self.assertEqual(screen.wait_for_end(), 0 if isinstance(end, str) else 143)
                self.assertEqual(termios.tcgetattr(screen.master), before)
                self.assertTrue(screen.shown.endswith('\x1b[?25h\x1b[?1049l'), screen.shown[-80:])
