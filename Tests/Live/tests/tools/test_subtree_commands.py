"""The commands that visit every node of a subtree: their round trips, their large values, and how they stop."""
import json
import random
import subprocess

import harness
from harness import bulk, operations, rawclient
from harness.lockstep import Lockstep
from harness.marks import only_aviary
from harness.tools import ToolCase

NODES = 300
MAXIMUM_ROUND_TRIPS = 60
OPEN = [['cdrwa', 'world', 'anyone']]
READ_ONLY = [(1, 'world', 'anyone')]


def own_acl(number):
    return [*OPEN, ['r', 'ip', f'10.0.{number >> 8}.{number & 255}']]


class SubtreeCase(ToolCase):
    settings = ()

    def setUp(self):
        super().setUp()
        self.server = harness.Server(('maxSessionTimeout=300000', harness.SUPER_DIGEST, *self.settings))
        self.addCleanup(self.server.stop)
        self.client = self.server.start().client(timeout_milliseconds=300_000)
        self.client.authenticate('digest', harness.SUPER_USER)

    def relay(self, *before):
        relay = Lockstep(self.server.address, *before)
        self.addCleanup(relay.close)
        return relay

    def shell(self, *words, hosts=None):
        command = [harness.BIN / 'aviary', 'shell', '-q', '--server', hosts or self.server.hosts, *words]
        return subprocess.run(command, text=True, capture_output=True, timeout=60, cwd=self.folder)

    def write(self, lines):
        text = ''.join(json.dumps({'format': 2, 'data': None, **line}) + '\n' for line in lines)
        (self.folder / 'nodes').write_text(text)

    def load(self, top, lines, *options):
        self.write(lines)
        run = self.shell('import', *options, top, 'nodes')
        self.assertEqual(0, run.returncode, run.stderr)

    def node(self, path):
        """The data and the ACL's version; None if the node is missing."""
        reply = self.client.call(*operations.get(path))
        return None if reply.error else (reply.body.buffer(), reply.body.stat()['aversion'])

    def set_acl(self, path, acl):
        reply = self.client.call(operations.SET_ACL, rawclient.text(path) + rawclient.acl_list(acl) + b'\xff' * 4)
        self.assertEqual(rawclient.OK, reply.error)


@only_aviary
class RoundTrips(SubtreeCase):

    def test_no_command_waits_for_each_node(self):
        """Each parent has one child, has lost others, and has an ACL of its own."""
        def lines(shift):
            return [{'path': '/'}, *(line for number in range(NODES // 2) for line in (
                {'path': f'/p{number}', 'data': 'a', 'acl': own_acl(number + shift), 'createdChildren': 3},
                {'path': f'/p{number}/c{shift}', 'data': 'b'}))]
        self.load('/source', lines(0))
        writes = (operations.set_data(f'/source/p{number}', b'c') for number in range(NODES // 2))
        bulk.complete(self.client, writes, 100)
        self.ends(0, 'backup', self.server.configuration, 'saved')
        self.write(lines(1))

        relay = self.relay()
        shell = ('shell', '-q', '--server', relay.hosts)
        restore = ('data', 'restore-subtree', 'saved', '/source', '--server', relay.hosts)
        for words in ((*shell, 'import', '/copy', 'nodes'), (*shell, 'import', '--overwrite', '/source', 'nodes'),
                      (*restore, '--as', '/restored'), (*restore, '--overwrite'), (*shell, 'ls', '-R', '/copy'),
                      (*shell, 'find', '--data', 'b', '/copy'), (*shell, 'export', '/copy'),
                      ('migrate', 'export', 'exact', '--server', f'{relay.hosts}/copy'),
                      (*shell, 'setAcl', '-R', '/copy', 'world:anyone:cdrwa'), (*shell, 'deleteall', '/copy', '-b', 1)):
            with self.subTest(words=[word for word in words if relay.hosts not in str(word)]):
                relay.round_trips = 0
                self.ends(0, *words)
                self.assertLessEqual(relay.round_trips, MAXIMUM_ROUND_TRIPS)


class Overwrites(SubtreeCase):

    def setUp(self):
        super().setUp()
        self.paths = [f'/top/n{number:02}' for number in range(40)]
        bulk.complete(self.client, (operations.create(path, b'old') for path in ('/top', *self.paths)), 50)

    def interrupted(self, action):
        """Overwrites all nodes and their ACLs, and calls `action` between the dry run and the first write."""
        self.write({'path': path[4:], 'data': 'changed', 'acl': own_acl(0)} for path in self.paths)
        actions = [action]
        relay = self.relay(lambda request: b'changed' in request and actions and actions.pop()())
        run = self.shell('import', '--overwrite', '/top', 'nodes', hosts=relay.hosts)
        self.assertEqual((1, ''), (run.returncode, run.stdout))
        return run.stderr

    def test_an_import_writes_the_nodes_before_a_refused_one_and_none_after_it(self):
        message = self.interrupted(lambda: self.set_acl('/top/n25', READ_ONLY))
        self.assertEqual([(b'changed', 1)] * 25 + [(b'old', 1)] + [(b'old', 0)] * 14, [*map(self.node, self.paths)])
        self.assertEqual(
            'Insufficient permission : /top/n25; nodes written before stopping: 0 created, 25 overwritten\n', message)

    def test_a_refused_acl_is_reported_with_the_data_that_was_written(self):
        message = self.interrupted(lambda: self.set_acl('/top/n25', [(3, 'world', 'anyone')]))
        written = sum(self.node(path)[0] == b'changed' for path in self.paths)
        self.assertRegex(message, rf'^Insufficient permission : /top/n25; .* {written} overwritten \(the ACL of 1 of')

    def test_a_lost_connection_fails_the_import(self):
        self.assertRegex(self.interrupted(lambda: True), 'ConnectionLoss.*0 overwritten, and possibly 40 more')

    def test_only_acls_that_differ_are_set(self):
        lines = [{'path': '/n00', 'data': 'a', 'acl': OPEN}, {'path': '/n01', 'data': 'b', 'acl': own_acl(1)}]
        self.load('/top', lines, '--overwrite')
        self.assertEqual([(b'a', 0), (b'b', 1)], [*map(self.node, self.paths[:2])])

    def test_new_children_follow_the_acl_that_permits_them(self):
        self.set_acl('/top/n00', [(19, 'world', 'anyone')])
        lines = [{'path': '/n00', 'acl': OPEN}, {'path': '/n00/a'}, {'path': '/n00/a/b', 'data': 'b'}]
        self.load('/top', lines, '--overwrite')
        self.assertEqual((b'b', 0), self.node('/top/n00/a/b'))

    def test_setting_acls_continues_after_a_refusal(self):
        self.set_acl('/top/n25', READ_ONLY)
        run = self.shell('setAcl', '-R', '/top', 'world:anyone:rwa')
        self.assertEqual((1, 'KeeperErrorCode = NoAuth for /top/n25\n'), (run.returncode, run.stdout))
        self.assertIn('The ACL was not set on 1 of ', run.stderr)
        self.assertEqual((b'old', 1), self.node(self.paths[-1]))


class LargeValues(SubtreeCase):
    sizes = (10, 1_048_400, 600_000, 600_000, 10, *[1_000_000] * 8)

    def test_values_up_to_the_limit_are_created_and_overwritten(self):
        for letter, options in ('a', ()), ('b', ('--overwrite',)):
            values = {f'/n{number}': letter * size for number, size in enumerate(self.sizes)}
            lines = [{'path': path, 'data': data} for path, data in values.items()]
            self.load('/top', [{'path': '/'}, *lines], *options)
            self.assertTrue(all(self.node('/top' + path)[0] == data.encode() for path, data in values.items()))


class LowRequestLimit(LargeValues):
    settings = ('jute.maxbuffer=5000',)
    sizes = (4900, *random.Random(0).choices(range(2000), k=50))
