"""`aviary doctor` finds what is wrong with running ensembles of Aviary's and of Apache's servers.

Each fault is real, and is undone by the test that made it.
"""
import contextlib
import pathlib
import re
import socket
import unittest
from collections.abc import Iterator

import harness
import peers
from harness import doctor, ensembles, private_network, process_faults, proxied, rawclient
from harness.marks import needs_apache_39, not_in_ci

OBSERVER = 4
MOST_CONNECTIONS = 60
# A learner that hears nothing for a while is not given up, and is still there when the doctor comes.
SETTINGS = ('initLimit=60', 'syncLimit=60', 'leaderTimeout=30000', f'maxClientCnxns={MOST_CONNECTIONS}',
            'maxSessionTimeout=300000')
OTHER_CLIENT = '127.0.0.2'
GIGABYTE = 10**9
ADMIN_PORT = 8080
# Apache's admin server needs them besides its own jars.
JETTY = [f'/usr/share/java/{name}.jar' for name in (
    'jetty9-server', 'jetty9-servlet', 'jetty9-security', 'jetty9-http', 'jetty9-io', 'jetty9-util', 'servlet-api')]


class Doctored:
    """Tests of servers of one make."""

    kind = ''

    def assert_finds(self, hosts, check, *patterns):
        """That the check finds just this, in any order."""
        found = doctor.findings(hosts, check)
        self.assertEqual(len(patterns), len(found), found)
        for pattern in patterns:
            self.assertTrue(any(re.fullmatch(f'{check}: {pattern}', one) for one in found), f'no {pattern} in {found}')


class Restart(unittest.TestCase):

    def test_a_member_without_digests_yet_counts_as_examined(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        ensemble.start()
        client = ensemble.wait_for_leader().client()
        # Servers keep a digest of every 128th transaction, and none from before their start.
        for number in range(130):
            client.create(f'/{number}')
        client.close_session()
        ensemble.wait_until_in_step()
        member = ensemble.followers()[0]
        member.kill()
        member.spawn()
        ensemble.wait_until_in_step()
        self.assertNotIn('did not answer', doctor.run(ensemble.hosts, '--only', 'trees-differ'))


class Faults(Doctored):
    """Three voters and an observer, which reach each other through a proxy."""

    @classmethod
    def setUpClass(cls):
        directory = doctor.directory_in_memory(cls.addClassCleanup)
        cls.ensemble = proxied.TorturedEnsemble([cls.kind] * 4, SETTINGS, directory, observers=[OBSERVER])
        cls.addClassCleanup(cls.ensemble.stop)
        library = process_faults.library()
        cls.conditions = {}
        for member in cls.ensemble.members:
            conditions = process_faults.Conditions(directory / f'{member.identity}.faults', library)
            cls.conditions[member] = conditions
            member.environment = conditions.environment
        cls.ensemble.start()
        cls.ensemble.wait_until_in_step()

    @property
    def observer(self):
        return self.ensemble[OBSERVER]

    # Members

    def test_a_member_that_hangs(self):
        self.observer.pause()
        try:
            self.assert_finds(self.ensemble.hosts, 'unreachable',
                              f'{self.observer.hosts} does not answer: .* hangs, .*')
        finally:
            self.observer.go_on()

    def test_a_member_that_has_ended(self):
        member = self.ensemble.followers()[0]
        member.kill()
        try:
            leader = self.ensemble.leader()
            harness.wait_until(lambda: leader.monitored('synced_followers') == 1, what='that the leader knows')
            self.assert_finds(self.ensemble.hosts, 'unreachable',
                              f'{member.hosts} refuses connections: nothing listens there.')
            self.assert_finds(self.ensemble.hosts, 'no-redundancy',
                              '2 of 3 voters are in sync: the next failure loses quorum.')
        finally:
            member.spawn()
            self.ensemble.wait_until_in_step()

    def test_members_that_find_no_leader_again_and_again(self):
        identities = [member.identity for member in self.ensemble.members]
        links = [[one, other] for one in identities for other in identities if one != other]
        for attempt in range(4):
            self.ensemble.proxy.order('cut', links)
            try:
                harness.wait_until(self.is_nobody_served, what='that the members serve nobody')
                if attempt == 0:
                    names = ', '.join(member.hosts for member in self.ensemble.members)
                    self.assert_finds(self.ensemble.hosts, 'no-leader', f'{names} run, but have no quorum.')
            finally:
                self.ensemble.proxy.order('heal')
            self.ensemble.wait_for_leader()
        self.ensemble.wait_until_in_step()
        self.assert_finds(self.ensemble.hosts, 'elections',
                          r'There have been \d+ elections within \d+ minutes\.')

    def is_nobody_served(self):
        return all(member.try_words('srvr').strip() == ensembles.NOT_SERVING for member in self.ensemble.members)

    def test_a_member_that_is_told_of_others(self):
        with self.rewritten(self.observer, ('tickTime=500', 'tickTime=600'),
                            ('peerType=', 'server.5=127.0.0.1:1:2:observer\npeerType=')):
            values = ', '.join(f'{600 if member is self.observer else 500} on {member.hosts}'
                               for member in self.ensemble.members)
            self.assert_finds(self.ensemble.hosts, 'settings-differ', f'tickTime differs: {values}.',
                              f'{self.observer.hosts} has another list of members than .*')

    @contextlib.contextmanager
    def rewritten(self, member, *changes: tuple[str, str]) -> Iterator[None]:
        """A member that was started with another zoo.cfg."""
        text = member.configuration.read_text()
        changed = text
        for old, new in changes:
            changed = changed.replace(old, new)
        try:
            member.configuration.write_text(changed)
            self.ensemble.restart(member)
            yield
        finally:
            member.configuration.write_text(text)
            self.ensemble.restart(member)

    def start_another_observer(self):
        """A server that takes itself for the observer."""
        lines = [line for line in self.observer.configuration.read_text().splitlines()
                 if not line.startswith(('dataDir=', 'clientPort=', f'server.{OBSERVER}='))]
        ports = self.ensemble.ports
        own = f'server.{OBSERVER}=127.0.0.1:{ports.next()}:{ports.next()}:observer'
        other = harness.Server((*lines, own), doctor.template(self.kind))
        self.addCleanup(self.ensemble.wait_until_in_step)
        self.addCleanup(other.stop)
        (other.data / 'myid').write_text(f'{OBSERVER}\n')
        other.spawn()
        harness.wait_until(lambda: not is_free(other.port), 60, 'that the other listens')
        return other

    def test_a_learner_that_is_behind(self):
        leader = self.ensemble.leader()
        held = [[leader.identity, OBSERVER]]
        self.ensemble.proxy.order('hold', held)
        try:
            leader.write_many('/behind', 1100)
            self.assert_finds(self.ensemble.hosts, 'behind',
                              rf'{self.observer.hosts} is 1\d\d\d transactions behind\.')
        finally:
            self.ensemble.proxy.order('release', held)
            self.ensemble.wait_until_in_step()

    def test_a_tree_that_differs(self):
        """A follower is started by itself, as many transactions are written there as in the ensemble, and nobody
        sees it when it comes back."""
        leader, member = self.ensemble.leader(), self.ensemble.followers()[0]
        leader.write_many('/differs', 0)
        self.ensemble.wait_until_in_step()
        member.terminate()
        text = member.configuration.read_text()
        try:
            member.configuration.write_text(re.sub('^server.*\n', '', text, flags=re.MULTILINE))
            member.start()
            self.diverge(leader, member)
            member.terminate()
            member.configuration.write_text(text)
            # Apache's server leaves no such trace.
            (member.data / 'version-2/standalone').unlink(missing_ok=True)
            member.spawn()
            self.ensemble.wait_until_in_step()
            self.assert_finds(self.ensemble.hosts, 'trees-differ',
                              f"{member.hosts} finds that its tree differs from its leader's.")
            self.ensemble.write_failures(ensembles.ZXIDS_BETWEEN_DIGESTS)
            self.ensemble.wait_until_in_step()
            self.assert_finds(self.ensemble.hosts, 'trees-differ',
                              f"{member.hosts}'s tree differs from {leader.hosts}'s since .*")
        finally:
            member.kill()
            member.configuration.write_text(text)
            member.lose_data()
            member.spawn()
            self.ensemble.wait_until_in_step()

    @staticmethod
    def diverge(*servers):
        """Writes different values at the same zxid. Abandoned sessions use up zxids too, so the server that is
        behind writes until it has caught up."""
        clients = [server.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS) for server in servers]

        def write(client):
            value = str(clients.index(client)).encode()
            return client.call(rawclient.SET_DATA, rawclient.set_record('/differs', value)).zxid
        zxids = {client: write(client) for client in clients}
        while len(set(zxids.values())) > 1:
            behind = min(zxids, key=zxids.get)
            zxids[behind] = write(behind)
        for client in clients:
            client.close_session()

    # Machines

    def test_a_clock_that_is_ahead(self):
        self.conditions[self.observer].become(clock_seconds=7)
        try:
            self.assert_finds(self.ensemble.hosts, 'clocks', rf"{self.observer.hosts}'s clock is \d+ ms ahead\.")
        finally:
            self.conditions[self.observer].become()

    def test_old_files_that_nobody_deletes(self):
        """Of one member: it has a log more, as long as all that there would be in months."""
        log = self.observer.data / 'version-2' / 'log.1'
        with open(log, 'xb') as file:
            file.truncate(48 * GIGABYTE)
        try:
            self.assert_finds(self.ensemble.hosts, 'old-files',
                              rf'{self.observer.hosts} keeps 48 GB of files for a tree of \d+ MB: .*')
        finally:
            log.unlink()

    # Clients

    def test_answers_and_requests_that_are_nearly_too_large(self):
        leader = self.ensemble.leader()
        client = leader.client()
        client.create('/large', bytes(900_000))
        client.call(rawclient.GET_DATA, rawclient.watch_record('/large'))
        client.close_session()
        self.assert_finds(self.ensemble.hosts, 'large-answers',
                          rf'The largest answer of {leader.hosts} had 900\d\d\d bytes\. .*')
        self.assert_finds(self.ensemble.hosts, 'large-requests',
                          rf'A write of 900\d\d\d bytes went through {leader.hosts}; .*')

    def test_a_session_with_a_great_many_nodes(self):
        client = self.ensemble.leader().client()
        client.create('/many')
        names = [f'/many/{number:0240}' for number in range(1100)]
        for name in names:
            client.send(rawclient.CREATE, rawclient.create_record(name, b'', rawclient.EPHEMERAL))
        self.assertEqual({rawclient.OK}, {client.receive().error for _ in names})
        self.ensemble.wait_until_in_step()
        number = f'0x{client.session[0]:x}'
        size = sum(map(len, names))
        self.assert_finds(self.ensemble.hosts, 'endless-session',
                          rf'Session {number} holds 1100 ephemeral nodes with {size} bytes of .*')
        client.close_session()

    def test_an_address_with_nearly_as_many_connections_as_it_may_have(self):
        with self.connected(OTHER_CLIENT, 50):
            self.assert_finds(self.ensemble.hosts, 'connection-limit',
                              f'{OTHER_CLIENT} has 50 of {MOST_CONNECTIONS} connections to {self.observer.hosts}; .*')
        with self.connected('127.0.0.1', MOST_CONNECTIONS):
            self.assert_finds(self.ensemble.hosts, 'unreachable',
                              f'{self.observer.hosts} closes connections without an answer: .*')

    @contextlib.contextmanager
    def connected(self, address: str, count: int) -> Iterator[None]:
        """Connections to the observer."""
        with contextlib.ExitStack() as connections:
            for _ in range(count):
                connections.enter_context(socket.create_connection(self.observer.address, 5, (address, 0)))
            yield
        harness.wait_until(lambda: self.observer.try_words('cons').count('/127.') == 1,
                           what='that only the connection is left that asks')


class FaultsOfOne(Doctored):
    """Of standalone servers."""

    def server(self, *settings, template=None):
        directory = doctor.directory_in_memory(self.addCleanup)
        server = harness.Server(('preAllocSize=256', *settings), template or doctor.template(self.kind), directory)
        self.addCleanup(server.stop)
        return server

    def start_with_slow_disk(self, milliseconds, *settings):
        server = self.server(*settings)
        conditions = process_faults.Conditions(server.directory / 'faults', process_faults.library())
        conditions.become(sync_milliseconds=milliseconds)
        server.environment = conditions.environment
        return server.start()

    def test_a_slow_disk(self):
        server = self.start_with_slow_disk(30)
        client = server.client()
        for number in range(25):
            client.create(f'/{number}')
        self.assert_finds(server.hosts, 'slow-disk', rf'fsync takes \d+ ms on average on {server.hosts}: .*')

    def test_a_slow_disk_of_a_server_that_says_little(self):
        server = self.start_with_slow_disk(150, '4lw.commands.whitelist=srvr')
        self.assert_finds(server.hosts, 'slow-disk', r'A session takes \d+ ms to open: .*')
        words = 'mntr,conf,cons,dirs,hash' if self.kind == ensembles.AVIARY else 'mntr,conf,cons,dump,dirs,hash'
        self.assertEqual({f'add {words} to 4lw.commands.whitelist'}, doctor.needs(server.hosts))

    @contextlib.contextmanager
    def open_admin_server(self, template=None) -> Iterator[str]:
        """The address of a server whose port 8080 answers there as well, and not on loopback alone."""
        with private_network.private_network():
            server = self.server('clientPortAddress=0.0.0.0', 'admin.enableServer=true', 'admin.serverAddress=0.0.0.0',
                                 f'admin.serverPort={ADMIN_PORT}', template=template).start()
            harness.wait_until(lambda: not is_free(ADMIN_PORT), what='that the admin server listens')
            yield f'{private_network.ADDRESS}:{server.port}'


def is_free(port):
    with socket.socket() as connection:
        return connection.connect_ex(('127.0.0.1', port)) != 0


on_aviary = unittest.skipIf(harness.is_apache(), 'Apache has tests of its own')
needs_compiler = unittest.skipUnless(process_faults.compiler(), 'there is no C compiler')


@on_aviary
@needs_compiler
class FaultsOfAviary(Faults, unittest.TestCase):
    kind = ensembles.AVIARY

    def test_two_members_with_the_same_number(self):
        """A leader keeps one connection for each number, so the two take each other's place. The one that is
        displaced before it serves backs off, and that can be either."""
        other = self.start_another_observer()
        leader = self.ensemble.leader()
        harness.wait_until(lambda: 'two running servers have the same id' in leader.log_text(),
                           what='that the leader reports them')
        found = harness.wait_until(lambda: doctor.findings(f'{self.ensemble.hosts},{other.hosts}', 'no-leader'),
                                   what='that one is seen without a leader')
        either = f'({self.observer.hosts}|{other.hosts})'
        self.assertRegex(found[0], f'^no-leader: {either}( runs, but has|, {either} run, but have) no quorum')


@on_aviary
@needs_compiler
class FaultsOfOneAviary(FaultsOfOne, unittest.TestCase):
    kind = ensembles.AVIARY

    def test_an_admin_server_that_is_open_to_everybody(self):
        """It neither copies nor replaces the tree, so there is nothing to find."""
        with self.open_admin_server() as address:
            self.assert_finds(address, 'open-to-all')


@not_in_ci
@needs_apache_39
@needs_compiler
class FaultsOfApache(Faults, unittest.TestCase):
    kind = ensembles.APACHE_39

    def test_two_members_with_the_same_number(self):
        other = self.start_another_observer()
        harness.wait_until(lambda: 'Mode: observer' in rawclient.try_ask(other.address, 'srvr'), 60,
                           'that the other observes too')
        self.assert_finds(f'{self.ensemble.hosts},{other.hosts}', 'wrong-myid',
                          f'{self.observer.hosts} says it is server {OBSERVER}, and so does {other.hosts}.')


@not_in_ci
@needs_apache_39
@needs_compiler
class FaultsOfOneApache(FaultsOfOne, unittest.TestCase):
    kind = ensembles.APACHE_39

    @unittest.skipUnless(all(pathlib.Path(jar).exists() for jar in JETTY), 'Jetty is not installed')
    def test_an_admin_server_that_is_open_to_everybody(self):
        jars = f"'{harness.OTHER_JARS}/*'"
        template = ensembles.APACHE_39_COMMAND.replace(jars, ':'.join([jars, *JETTY]))
        with self.open_admin_server(template) as address:
            self.assert_finds(address, 'open-to-all',
                              f'Whoever reaches port {ADMIN_PORT} of {address} can copy and replace the whole tree.')

    def test_numbers_of_transactions_that_run_out(self):
        """Only four billion writes bring a leader there. One of Apache's is made to skip them; a member of Aviary
        takes no gap, and comes when it is over."""
        ensemble = ensembles.Ensemble([ensembles.APACHE_39, ensembles.AVIARY, ensembles.APACHE_39],
                                      directory=doctor.directory_in_memory(self.addCleanup))
        self.addCleanup(ensemble.stop)
        main = peers.FOLDER / 'LateQuorumPeerMain.java'
        ensemble[3].template = ensembles.APACHE_39_COMMAND.replace(
            'org.apache.zookeeper.server.quorum.QuorumPeerMain', str(main))
        ensemble.start_some(1, 3)
        self.assertGreater(ensemble.write_nothing() & 0xffffffff, 0xfff00000)
        ensemble.start_some(2)
        ensemble.wait_until_in_step()
        self.assert_finds(ensemble.hosts, 'zxids',
                          r'In about \d+ (hours|days) the epoch.s zxids run out, .*')
