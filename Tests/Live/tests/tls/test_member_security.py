"""Members that encrypt what they say to each other, with certificates or passwords that say who they are,
beside members of Apache ZooKeeper too.

By default a part of it; all of it with AVIARY_ENSEMBLES=full. ZOOKEEPER_JARS adds ZooKeeper 3.9.
"""
import pathlib
import select
import socket
import unittest

import harness
from harness import ensembles
from harness.continuity import GoesOn
from harness.ensembles import APACHE, APACHE_39, AVIARY
from harness.marks import FULL, needs_apache, needs_apache_39, needs_kazoo, not_in_ci, only_in_full
from harness.quorum_ports import LEADER_INFO, LONGEST_ANSWER_SECONDS, asks_for_the_tree, encrypted, ports, set_lines
from harness.tls import KEYS

if harness.optional('kazoo'):
    from harness import ensemble_clients, roundtrip

# Of a member: its certificate is for localhost, 127.0.0.1 and ::1.
STORES = (f'ssl.quorum.keyStore.location={KEYS}/server.pem', f'ssl.quorum.trustStore.location={KEYS}/ca.pem')
TLS = ('sslQuorum=true', *STORES)
SILENT_CONNECTIONS = 100
# Silent connections are not timed out during a test, so an election that waits for them never ends.
NO_HANDSHAKE_TIMEOUTS = ('quorumCnxnTimeoutMs=600000', 'initLimit=1200')
TIME_LIMIT_SECONDS = 900 if FULL else 600


class Secured(GoesOn):
    """Ensembles whose members may each have lines of their own."""

    def ensemble(self, kinds, observers=(), settings=(), lines=None):
        ensemble = ensembles.Ensemble(kinds, observers, settings)
        self.addCleanup(ensemble.stop)
        for identity, own in (lines or {}).items():
            set_lines(ensemble[identity], *own)
        return ensemble

    def lives_on(self, ensemble):
        """Each member ends and comes back, the leader for longer, and nothing is lost."""
        kept = [member.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS) for member in ensemble.members]
        for member, client in zip(ensemble.members, kept):
            roundtrip.write(member, f'/by-{member.identity}', client)
        writers = ensemble_clients.Writers(ensemble)
        writers.start()
        for member in ensemble.members:
            writers.wait_for_more()
            ensemble.restart(member)
            self.assert_nothing_lost(ensemble, writers, [])
        leader = ensemble.wait_for_leader()
        leader.kill()
        self.assertNotEqual(leader, ensemble.wait_for_leader())
        leader.spawn()
        self.assert_nothing_lost(ensemble, writers, [])
        self.sessions_go_on(ensemble, kept)
        writers.stop()


@not_in_ci
@needs_kazoo
class Encrypted(Secured):

    def test_three_members_speak_tls_and_nobody_else_is_heard(self):
        ensemble = self.ensemble([AVIARY] * 3, settings=TLS).start()
        self.lives_on(ensemble)
        quorum, _ = ports(ensemble.leader())
        with socket.create_connection(('127.0.0.1', quorum), LONGEST_ANSWER_SECONDS) as plain:
            self.assertIsNone(asks_for_the_tree(plain, 9))
        self.assertIn('it does not speak TLS; set portUnification=true here', ensemble.leader().log_text())

    @needs_apache_39
    def test_an_ensemble_of_aviary_and_both_apaches(self):
        self.lives_on(self.ensemble([APACHE, APACHE_39, AVIARY], settings=TLS).start())

    @needs_apache_39
    @only_in_full
    def test_the_same_with_an_apache_that_leads(self):
        # Not 3.9.5: of a leader's `multi` with a `create2`, 3.8.0 loses a part.
        self.lives_on(self.ensemble([AVIARY, APACHE_39, APACHE], settings=TLS).start())

    @needs_apache
    def test_an_aviary_observer_of_apaches(self):
        ensemble = self.ensemble([APACHE, APACHE, AVIARY], observers=(3,), settings=TLS).start()
        client = ensemble[3].client()
        roundtrip.write(ensemble[3], '/by-observer', client)
        self.assert_agreed(ensemble)

    def test_silent_connections_do_not_delay_an_election(self):
        for lines in ((), TLS, ('portUnification=true', *STORES)):
            with self.subTest(lines=lines):
                ensemble = self.ensemble([AVIARY] * 3, settings=(*lines, *NO_HANDSHAKE_TIMEOUTS)).start()
                leader = ensemble.leader()
                silent = [socket.create_connection(('127.0.0.1', port), LONGEST_ANSWER_SECONDS)
                          for member in ensemble.followers() for port in ports(member)
                          for _ in range(SILENT_CONNECTIONS)]
                leader.kill()
                ensemble.wait_for_leader(other_than=leader)
                closed = select.select(silent, [], [], 0)[0]
                self.assertLess(len(closed), len(silent), 'the election ended only after all of them were closed')
                for connection in silent:
                    connection.close()
                ensemble.stop()


@needs_kazoo
class FromPlainToEncrypted(Secured):
    """The three restarts of each member that docs/security.md describes."""

    def becomes_encrypted(self, kinds):
        ensemble = self.ensemble(kinds).start()
        kept = [member.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS) for member in ensemble.members]
        for member, client in zip(ensemble.members, kept):
            roundtrip.write(member, f'/by-{member.identity}', client)
        writers = ensemble_clients.Writers(ensemble)
        holders = self.holders(ensemble)
        writers.start()
        for lines in ((*STORES, 'portUnification=true'), ('sslQuorum=true',), ('portUnification=',)):
            for member in sorted(ensemble.members, key=lambda member: member.mode() == 'leader'):
                writers.wait_for_more()
                member.terminate()
                set_lines(member, *lines)
                member.spawn()
                ensemble.wait_until_in_step(quiet=False)
            self.assert_nothing_lost(ensemble, writers, holders)
        self.sessions_go_on(ensemble, kept)
        writers.stop()
        with socket.create_connection(('127.0.0.1', ports(ensemble.leader())[0]), LONGEST_ANSWER_SECONDS) as plain:
            self.assertIsNone(asks_for_the_tree(plain, 9))

    def test_three_aviaries(self):
        self.becomes_encrypted([AVIARY] * 3)

    @needs_apache_39
    @only_in_full
    def test_aviary_beside_both_apaches(self):
        self.becomes_encrypted([APACHE, APACHE_39, AVIARY])

    def test_a_wrong_order_is_named_on_both_sides(self):
        ensemble = self.ensemble([AVIARY] * 3, lines={1: TLS}).start_some(2, 3)
        ensemble[1].spawn()
        for identity, text in ((1, 'set portUnification=true there before sslQuorum=true here'),
                               (3, 'it speaks TLS, and this server does not; set portUnification=true')):
            harness.wait_until(lambda: text in ensemble[identity].log_text(), ensembles.LONGEST_WAIT_SECONDS,
                               f'that member {identity} logs "{text}"')


class LetIn(unittest.TestCase):
    """Which certificates open the quorum port, and with it all data."""

    def leader(self, *lines):
        quorum, election, other, another = (harness.free_port() for _ in range(4))
        server = harness.Server((
            'initLimit=10', 'syncLimit=5', 'standaloneEnabled=false',
            f'server.1=127.0.0.1:{quorum}:{election}',
            f'server.2=localhost:{other}:{another}:observer', *TLS, *lines))
        self.addCleanup(server.stop)
        server.quorum_port = quorum
        (server.data / 'myid').write_text('1\n')
        return server.start()

    def answer(self, server, certificate, identity=2):
        try:
            with encrypted(server.quorum_port, certificate) as connection:
                return asks_for_the_tree(connection, identity)
        except OSError:
            return None

    def assert_answers(self, server, wanted):
        for certificate, is_let_in in wanted.items():
            with self.subTest(certificate):
                self.assertEqual(LEADER_INFO if is_let_in else None, self.answer(server, certificate))

    def test_a_certificate_for_both_roles_and_the_members_host(self):
        self.assert_answers(self.leader(), {
            'server.pem': True, 'server-ec.pem': True, 'server-chain.pem': True, 'server-cnonly.pem': True,
            'server-wronghost.pem': False, 'client.pem': False, None: False, 'server-expired.pem': False,
            'server-otherca.pem': False, 'server-serverauth.pem': False})

    def test_without_names_every_member_s_certificate_and_no_client_s(self):
        server = self.leader('ssl.quorum.hostnameVerification=false')
        self.assert_answers(server, {
            'server.pem': True, 'server-wronghost.pem': True, 'client.pem': False, None: False})
        self.assertIsNotNone(self.answer(server, 'server-wronghost.pem', identity=7))

    def test_a_server_in_no_list_only_while_members_may_change(self):
        self.assertIsNone(self.answer(self.leader(), 'server.pem', identity=7))
        self.assertEqual(LEADER_INFO, self.answer(self.leader('reconfigEnabled=true'), 'server.pem', identity=7))

    def test_a_refusal_names_the_member_the_cause_and_the_remedy(self):
        server = self.leader()
        for certificate, words in (
                ('server-wronghost.pem', ('elsewhere.test', 'ssl.quorum.hostnameVerification=false')),
                ('client.pem', ("rejected a member's connection",)),
                ('server-otherca.pem', ('add its CA to ',))):
            before = len(server.log_text())
            self.assertIsNone(self.answer(server, certificate))
            harness.wait_until(lambda: server.log_text()[before:], 5, 'a line in the log')
            for word in words:
                self.assertIn(word, server.log_text()[before:])
            self.assertEqual(1, server.log_text()[before:].count('rejected a member'))


@not_in_ci
@needs_kazoo
class Authenticated(Secured):
    """SASL DIGEST-MD5 between members."""

    REQUIRED = ('quorum.auth.enableSasl=true', 'quorum.auth.learnerRequireSasl=true',
                'quorum.auth.serverRequireSasl=true', 'fips-mode=false')
    MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule required'

    def jaas(self, ensemble, password='quorum-secret'):
        path = pathlib.Path(ensemble.directory) / f'jaas-{password}.conf'
        path.write_text(f'QuorumServer {{ {self.MODULE} user_member="quorum-secret"; }};\n'
                        f'QuorumLearner {{ {self.MODULE} username="member" password="{password}"; }};\n')
        return path

    def authenticated(self, kinds, *lines):
        ensemble = self.ensemble(kinds)
        path = self.jaas(ensemble)
        for member in ensemble.members:
            set_lines(member, *lines, f'java.security.auth.login.config={path}')
            member.environment = {'JAVA_TOOL_OPTIONS': f'-Djava.security.auth.login.config={path}'}
        return ensemble

    def test_three_members(self):
        ensemble = self.authenticated([AVIARY] * 3, *self.REQUIRED).start()
        self.lives_on(ensemble)
        with socket.create_connection(('127.0.0.1', ports(ensemble.leader())[0]), LONGEST_ANSWER_SECONDS) as caller:
            self.assertIsNone(asks_for_the_tree(caller, 1))
        self.assertIn('it does not authenticate', ensemble.leader().log_text())

    @needs_apache_39
    def test_beside_both_apaches(self):
        self.lives_on(self.authenticated([APACHE, APACHE_39, AVIARY], *self.REQUIRED).start())

    @needs_apache
    def test_inside_tls(self):
        self.lives_on(self.authenticated([APACHE, AVIARY, AVIARY], *self.REQUIRED, *TLS).start())

    def test_a_member_with_another_password_is_kept_out(self):
        ensemble = self.authenticated([AVIARY] * 3, *self.REQUIRED)
        set_lines(ensemble[1], f'java.security.auth.login.config={self.jaas(ensemble, "guessed")}')
        ensemble.start_some(2, 3)
        ensemble[1].spawn()
        harness.wait_until(lambda: 'it and this server do not know the same password' in ensemble[1].log_text(),
                           ensembles.LONGEST_WAIT_SECONDS, 'that the member says why')
        self.assertFalse(ensemble[1].is_serving())
