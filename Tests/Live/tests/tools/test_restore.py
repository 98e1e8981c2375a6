"""Clients that stay while the data of their server goes back, and members that are restored."""
import json
import subprocess
import unittest

import harness
from harness import ensembles, wait_until
from harness.marks import needs_apache, needs_kazoo, not_in_ci

if harness.optional('kazoo'):
    from kazoo.client import KazooClient
    from kazoo.protocol.states import KazooState

PATIENT = {'max_tries': -1, 'delay': 0.05, 'max_delay': 0.5}
KEPT_SECONDS = 60.0
NOWHERE = f'127.0.0.1:{harness.free_port()}'


def tool(*words):
    """What a command that works on files says as JSON."""
    binary = harness.command_line(harness.DEFAULT, '{cfg}')[0]
    run = subprocess.run([binary, *map(str, words), '--json'], text=True, capture_output=True, timeout=60)
    if run.returncode:
        raise AssertionError(f'{words} ended with {run.returncode}: {run.stderr}')
    return json.loads(run.stdout)


class Client:
    """A kazoo client that notes what it is told of its session."""

    def __init__(self, case, hosts):
        self.states = []
        self.kazoo = KazooClient(hosts, timeout=KEPT_SECONDS, connection_retry=PATIENT,
                                 command_retry=PATIENT)
        self.kazoo.add_listener(self.states.append)
        self.kazoo.start(15)
        case.addCleanup(self.kazoo.close)
        case.addCleanup(self.kazoo.stop)
        self.session = self.kazoo.client_id[0]

    def dial(self, hosts):
        """Chooses the servers for its next connection."""
        self.kazoo.set_hosts(hosts)

    def goes_on(self):
        """Whether it is served again, and in the same session."""
        wait_until(lambda: self.kazoo.connected, 30, 'that the client is served again')
        self.kazoo.retry(self.kazoo.ensure_path, '/after')
        return self.kazoo.client_id[0] == self.session


@needs_kazoo
class AfterARestore(unittest.TestCase):

    def serve(self, template=None):
        server = harness.Server(template=template, settings=('maxSessionTimeout=60000',))
        self.addCleanup(server.stop)
        return server.start()

    def go_back(self, server, *words):
        """Makes a backup, lets others write, and restores it while the clients stay."""
        kept = Client(self, server.hosts)
        kept.kazoo.create('/kept', ephemeral=True)
        folder = server.directory / 'backup'
        tool('backup', '--data-dir', server.data, folder)
        later = Client(self, server.hosts)
        for number in range(20):
            later.kazoo.create(f'/lost-{number}')
        kept.kazoo.get('/lost-19')
        # An Apache server that starts may take a connection and never answer it.
        if harness.is_apache(server.template):
            kept.dial(NOWHERE)
            later.dial(NOWHERE)
        server.terminate()
        tool('data', 'set-aside', server.data)
        answer = tool('restore', folder, server.data, *words)
        server.start()
        kept.dial(server.hosts)
        later.dial(server.hosts)
        self.assertFalse(later.goes_on())
        self.assertIn(KazooState.LOST, later.states)
        self.assertIsNone(later.kazoo.exists('/lost-19'))
        return kept, answer

    def test_the_sessions_of_the_backup_go_on_if_that_was_asked(self):
        kept, _ = self.go_back(self.serve(), '--no-drop-ephemerals')
        self.assertTrue(kept.goes_on())
        self.assertNotIn(KazooState.LOST, kept.states)
        self.assertEqual(kept.session, kept.kazoo.exists('/kept').ephemeralOwner)

    def test_all_clients_hear_that_their_session_is_over(self):
        server = self.serve()
        without_nodes = Client(self, server.hosts)
        kept, answer = self.go_back(server)
        self.assertEqual((2, 0), (answer['droppedSessions'], answer['sessions']))
        self.assertFalse(without_nodes.goes_on())
        self.assertFalse(kept.goes_on())
        self.assertIsNone(kept.kazoo.exists('/kept'))

    def test_data_for_inspection_keeps_its_ephemeral_nodes_unless_they_are_dropped(self):
        server = self.serve()
        Client(self, server.hosts).kazoo.create('/held', ephemeral=True)
        preview = ('restore', server.data, server.directory / 'new', '--dry-run', '--keep-zxid')
        self.assertEqual(1, tool(*preview)['ephemerals'])
        self.assertEqual(0, tool(*preview, '--drop-ephemerals')['ephemerals'])

    @needs_apache
    def test_apache_serves_them_too(self):
        kept, _ = self.go_back(self.serve('apache'), '--no-drop-ephemerals')
        self.assertTrue(kept.goes_on())

    def test_a_second_restore_within_a_minute_is_later_still(self):
        server = self.serve()
        _, first = self.go_back(server)
        client = Client(self, server.hosts)
        client.kazoo.create('/seen')
        server.terminate()
        tool('data', 'set-aside', server.data)
        second = tool('restore', server.directory / 'backup', server.data)
        self.assertGreater(second['epoch'], first['epoch'])
        server.start()
        self.assertFalse(client.goes_on())

    @unittest.skipIf(harness.is_apache(), 'it is about the log of Aviary')
    def test_a_server_that_lost_data_says_so_when_a_client_comes(self):
        server = self.serve()
        folder = server.directory / 'backup'
        tool('backup', '--data-dir', server.data, '--log-dir', server.data, folder)
        client = Client(self, server.hosts)
        client.kazoo.create('/lost')
        server.terminate()
        tool('data', 'set-aside', server.data)
        tool('restore', folder, server.data, '--keep-zxid')
        server.start()
        wait_until(lambda: 'was data lost or restored?' in server.log_text(), 30, 'a warning')
        line = next(line for line in server.log_text().splitlines() if 'data lost' in line)
        self.assertIn('127.0.0.1', line)


@needs_kazoo
class Members(unittest.TestCase):
    """An ensemble whose members are restored, or begin with nothing."""

    kinds = (ensembles.AVIARY,) * 3

    def setUp(self):
        self.ensemble = ensembles.Ensemble(self.kinds)
        self.addCleanup(self.ensemble.stop)
        self.ensemble.start()
        self.client = Client(self, self.ensemble.hosts)

    def test_all_members_are_restored_and_clients_get_new_sessions(self):
        self.client.kazoo.create('/kept')
        self.ensemble.wait_until_in_step()
        folder = self.ensemble.directory / 'backup'
        tool('backup', '--data-dir', self.ensemble[1].data, folder)
        self.client.kazoo.create('/lost')
        for member in self.ensemble.members:
            member.terminate()
        epoch = []
        for member in self.ensemble.members:
            tool('data', 'set-aside', member.data)
            answer = tool('restore', folder, member.data, *epoch)
            epoch = ['--epoch', answer['epoch']]
        for member in self.ensemble.members:
            member.spawn()
        self.ensemble.wait_until_serving()
        self.assertFalse(self.client.goes_on())
        self.assertIsNotNone(self.client.kazoo.exists('/kept'))
        self.assertIsNone(self.client.kazoo.exists('/lost'))
        self.assertEqual([], self.ensemble.disagreements())

    def test_a_member_whose_data_is_set_aside_takes_that_of_the_others(self):
        self.client.kazoo.create('/kept')
        for member in self.ensemble.members:
            member.terminate()
            self.assertTrue(tool('data', 'set-aside', member.data)['moved'])
            self.assertFalse(tool('data', 'set-aside', member.data)['moved'])
            member.spawn()
            self.ensemble.wait_until_in_step()
        self.assertTrue(self.client.goes_on())
        self.assertIsNotNone(self.client.kazoo.exists('/kept'))
        self.assertEqual([], self.ensemble.disagreements())


@not_in_ci
@needs_apache
class MixedMembers(Members):
    kinds = (ensembles.AVIARY, ensembles.APACHE, ensembles.AVIARY)
