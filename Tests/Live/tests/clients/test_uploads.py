"""Snapshots that administrators send to a server: to go on from them, or to compare trees."""
import gzip
import json
import unittest

import harness
from harness import admin, rawclient, wait_until
from harness.marks import needs_kazoo
from harness.rawclient import DELETE, EPHEMERAL, GET_DATA, SET_DATA, Refused

if harness.optional('kazoo'):
    from kazoo.client import KazooClient
    from kazoo.protocol.states import KazooState

OCTETS = {'Content-Type': 'application/octet-stream'}
SUPER = {'Authorization': f'digest {harness.SUPER_USER}'}


class Uploads(unittest.TestCase):

    def start(self, *settings):
        server, self.admin = admin.standalone(harness.SUPER_DIGEST, 'admin.rateLimiterIntervalInMS=0', *settings)
        self.addCleanup(server.stop)
        return server.start()

    def copy(self, console=None):
        status, _, snapshot = (console or self.admin).exchange('/commands/snapshot', 'GET', SUPER)
        self.assertEqual(200, status)
        return snapshot

    def send(self, snapshot, path='/commands/restore', headers=None):
        """The status, and the answer as JSON."""
        status, _, body = self.admin.exchange(path, 'POST', {**OCTETS, **(SUPER if headers is None else headers)}, snapshot)
        return status, json.loads(body)

    def data(self, client, path):
        reply = client.call(GET_DATA, rawclient.watch_record(path))
        return reply.error or reply.body.buffer()


@unittest.skipIf(harness.is_apache(), 'Apache keeps the old tree on its disk')
class Restored(Uploads):

    def test_a_server_goes_on_from_a_snapshot(self):
        server = self.start('audit.enable=true')
        client = server.client()
        client.create('/kept', b'before')
        client.create('/gone', b'', EPHEMERAL)
        snapshot = self.copy()
        client.call(SET_DATA, rawclient.set_record('/kept', b'after'))
        client.create('/later')
        status, answer = self.send(snapshot)
        self.assertEqual((200, None), (status, answer['error']))
        # The session is over, and what clients have seen was earlier.
        with self.assertRaises(Refused):
            server.client(session=client.session, last_zxid=answer['last_zxid'] - 1)
        for _ in range(2):
            client = server.client(last_zxid=answer['last_zxid'])
            self.assertEqual(b'before', self.data(client, '/kept'))
            self.assertEqual([rawclient.NO_NODE] * 2, [self.data(client, path) for path in ('/gone', '/later')])
            client.create('/next', b'written')
            self.assertEqual(b'written', self.data(client, '/next'))
            server.restart()
        lines = [line for line in server.log_text().splitlines() if 'operation=restore' in line]
        self.assertEqual(1, len(lines))
        self.assertIn('result=success', lines[0])
        # What was there can be looked at.
        self.assertIn('replaced all data with a restored snapshot', server.log_text())
        self.assertEqual([], list(server.data.glob('upload*')))

    @needs_kazoo
    def test_clients_hear_that_their_session_is_over_and_go_on(self):
        server = self.start()
        states = []
        client = KazooClient(server.hosts, timeout=20.0)
        client.add_listener(states.append)
        client.start(15)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.create('/kept')
        snapshot = self.copy()
        for _ in range(3):
            states.clear()
            self.assertEqual(200, self.send(snapshot)[0])
            wait_until(lambda: KazooState.LOST in states and client.connected, 30, 'a new session')
            self.assertIsNotNone(client.retry(client.exists, '/kept'))

    def test_a_packed_snapshot_and_one_of_apache(self):
        self.start()
        fixture = harness.FIXTURES
        self.assertEqual(200, self.send(gzip.compress(self.copy()))[0])
        snapshots = sorted(fixture.glob('**/version-2/snapshot.*'))[:5]
        self.assertGreater(len(snapshots), 0)
        for file in snapshots:
            with self.subTest(file):
                self.assertEqual(200, self.send(file.read_bytes())[0])

    def test_what_is_no_snapshot_changes_nothing(self):
        client = self.start().client()
        client.create('/kept', b'x' * 1000)
        snapshot = self.copy()
        for broken in (b'', b'hello', snapshot[:-1], snapshot[:500], snapshot.replace(b'xxx', b'yyy')):
            status, answer = self.send(broken)
            self.assertEqual(400, status, answer)
            self.assertTrue(answer['error'])
        # In the same session.
        self.assertEqual(b'x' * 1000, self.data(client, '/kept'))

    def test_the_next_may_come_as_soon_as_one_is_answered(self):
        self.start()
        self.assertEqual({400}, {self.send(b'hello')[0] for _ in range(200)})

    def test_nothing_is_left_of_one_that_a_crash_has_cut_off(self):
        server = self.start()
        connection = harness.wait_until(self.admin.connect)
        self.addCleanup(connection.close)
        connection.putrequest('POST', '/commands/restore')
        for name, value in {**OCTETS, **SUPER, 'Content-Length': '1000000'}.items():
            connection.putheader(name, value)
        connection.endheaders(b'half of it')
        place = server.directory / 'data' / 'upload'
        wait_until(lambda: any(file.stat().st_size for file in place.glob('*')), what='that some of it is on the disk')
        server.kill()
        self.assertTrue(place.exists())
        server.start()
        self.admin.ask('/livez')
        self.assertFalse(place.exists())

    def test_what_came_of_it_is_counted(self):
        self.start('admin.rateLimiterIntervalInMS=60000')
        snapshot = self.copy()
        self.assertEqual(429, self.admin.ask('/commands/snapshot', headers=SUPER)[0])
        self.assertEqual([200, 400], [self.send(body)[0] for body in (snapshot, b'hello')])
        values = self.admin.command('monitor')
        self.assertEqual([1, 1, 1], [values[name] for name in (
            'snapshot_rate_limited_count', 'cnt_restore_time', 'restore_error_count')])

    def test_who_may_not_is_refused(self):
        client = self.start().client()
        snapshot = self.copy()
        client.create('/kept')
        for headers, expected in (({}, 401), ({'Authorization': 'digest bob:secret'}, 403),
                                  ({**SUPER, 'Origin': 'http://example.org'}, 403)):
            status, _, _ = self.admin.exchange('/commands/restore', 'POST', {**OCTETS, **headers}, snapshot)
            self.assertEqual(expected, status)
        self.assertEqual(b'', self.data(client, '/kept'))

    def test_it_can_be_switched_off(self):
        self.start('admin.restore.enabled=false')
        self.assertEqual(503, self.send(self.copy())[0])

    def test_one_member_alone_is_not_restored(self):
        members, admins = admin.ensemble(3)
        self.addCleanup(members.stop)
        for member in members.members:
            with open(member.configuration, 'a', encoding='utf-8') as file:
                file.write(harness.SUPER_DIGEST + '\n')
        members.start()
        self.admin = admins[1]
        status, answer = self.send(self.copy())
        self.assertEqual(409, status)
        self.assertIn('aviary restore', answer['error'])


@unittest.skipIf(harness.is_apache(), 'Apache has no console')
class Compared(Uploads):

    def compare(self, snapshot, headers=None):
        return self.send(snapshot, '/api/compare', headers)

    def test_a_snapshot_is_compared_with_the_tree_of_that_time(self):
        client = self.start().client()
        client.create('/one', b'1')
        snapshot = self.copy()
        client.create('/two')
        status, answer = self.compare(snapshot)
        self.assertEqual((200, []), (status, answer['differences']))
        self.assertEqual(answer['from'], answer['to'])

    def test_another_server_after_as_many_transactions(self):
        other = self.start().client()
        for path in ('/same', '/lost'):
            other.create(path, b'data')
        other.create('/later')
        other.call(DELETE, rawclient.version_record('/later'))
        snapshot = self.copy()
        own = self.start().client()
        for path in ('/same', '/instead'):
            own.create(path, b'data')
        own.call(SET_DATA, rawclient.set_record('/same', b'changed'))
        own.create('/more')
        own.create('/too-late')
        status, answer = self.compare(snapshot)
        self.assertEqual(200, status, answer)
        found = {(item['kind'], item['path']) for item in answer['differences']}
        self.assertEqual({('changed', '/same'), ('removed', '/lost'), ('added', '/instead'), ('added', '/more')}, found)

    def test_strangers_are_refused(self):
        self.start()
        self.assertEqual(401, self.compare(self.copy(), {})[0])
        self.assertEqual(401, self.compare(bytes(5_000_000), {})[0])

    def test_what_is_no_snapshot_is_said(self):
        self.start()
        status, answer = self.compare(b'hello')
        self.assertEqual(400, status)
        self.assertTrue(answer['error'].endswith('.'))
