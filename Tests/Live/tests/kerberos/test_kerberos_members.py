"""Members that authenticate to each other with Kerberos, beside members of Apache ZooKeeper too.

Member N is at 127.0.0.N, and has the principal zookeeper/127.0.0.N.
If EARLIER_AVIARY names the `aviary` of an earlier release, the rolling restart begins with that program.
"""
import itertools
import json
import os
import re
import shlex
import socket
import struct
import unittest

import harness
from harness import admin, ensembles, gssapi, rawclient, reconfig, tools
from harness.ensembles import APACHE_39, AVIARY, LONGEST_WAIT_SECONDS
from harness.marks import needs_apache_39, only_aviary, only_in_full
from harness.quorum_ports import LEADER_INFO, LONGEST_ANSWER_SECONDS, asks_for_the_tree, set_lines
from harness.realm import SASL_PROVIDER, TRUSTED, Realm, needs_kazoo_kerberos, needs_kdc
from harness.shell import Shell
from harness.tls import KEYS

SETTINGS = ('quorum.auth.enableSasl=true', 'quorum.auth.learnerRequireSasl=true', 'quorum.auth.serverRequireSasl=true',
            'quorum.auth.kerberos.servicePrincipal=zookeeper/_HOST', SASL_PROVIDER)
TLS = ('sslQuorum=true', f'ssl.quorum.keyStore.location={KEYS}/server.pem',
       f'ssl.quorum.trustStore.location={KEYS}/ca.pem', 'ssl.quorum.hostnameVerification=false')
MAGIC = 0x5F2435013501EDCC
IN_PROGRESS, FAILED = 0, -1
KDC_THREADS = 4


def principal(identity):
    return f'zookeeper/127.0.0.{identity}'


def own_addresses(line):
    """Moves each member of a `zoo.cfg` to its own address."""
    return re.sub(r'(?m)^server\.(\d)=127\.0\.0\.1', r'server.\1=127.0.0.\1', line)


def call(member):
    """A connection to its quorum port."""
    host, port = re.search(rf'server\.{member.identity}=([^:]+):(\d+)', member.words('conf')).groups()
    return socket.create_connection((host, int(port)), LONGEST_ANSWER_SECONDS)


def packet(token):
    return struct.pack('>qi', MAGIC, IN_PROGRESS) + rawclient.buffer(token)


@needs_kdc
@only_aviary
class Members(unittest.TestCase):

    def setUp(self):
        self.realm = Realm()
        self.addCleanup(self.realm.stop)

    def kerberize(self, ensemble, *lines, name=principal, written=None, learner=None):
        self.addCleanup(ensemble.stop)
        for member in ensemble.members:
            own = name(member.identity)
            caller = learner(member.identity) if learner else own
            jaas = self.realm.section('Server', 'zookeeper/localhost') + ''.join(
                self.realm.section(section, written or each, self.realm.keytab(each))
                for section, each in (('QuorumServer', own), ('QuorumLearner', caller)))
            flags = ' '.join(self.realm.java_flags(jaas))
            member.environment = {'JVMFLAGS': flags, 'JAVA_TOOL_OPTIONS': flags}
            if name is principal:
                member.configuration.write_text(own_addresses(member.configuration.read_text()))
            set_lines(member, *SETTINGS, *lines)
        return ensemble

    def ensemble(self, kinds, *lines, **options):
        return self.kerberize(ensembles.Ensemble(kinds), *lines, **options)

    def kazoo(self, members):
        """A client with an ephemeral node that only it may read."""
        from kazoo.client import KazooClient
        from kazoo.retry import KazooRetry
        from kazoo.security import make_acl
        self.realm.kinit('alice')
        client = KazooClient(','.join(f'localhost:{member.port}' for member in members), timeout=60,
                             sasl_options={'mechanism': 'GSSAPI', 'service': 'zookeeper'},
                             connection_retry=KazooRetry(max_tries=-1, max_delay=0.2),
                             command_retry=KazooRetry(max_tries=-1, max_delay=0.2, deadline=LONGEST_WAIT_SECONDS))
        client.start(LONGEST_WAIT_SECONDS)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.create('/own', ephemeral=True, acl=[make_acl('sasl', 'alice@AVIARY.TEST', all=True)])
        return client

    def assert_writes(self, client):
        stat = client.retry(client.set, '/own', b'written')
        self.assertEqual(client.client_id[0], stat.ephemeralOwner)

    def wait_for_tickets(self, count=1):
        pairs = list(itertools.permutations(map(principal, (1, 2, 3)), 2))
        harness.wait_until(lambda: all(self.realm.issued(*pair) >= count for pair in pairs), LONGEST_WAIT_SECONDS,
                           'that each member has tickets for the others')

    def elect_another(self, ensemble):
        leader = ensemble.wait_for_leader()
        leader.kill()
        ensemble.wait_for_leader(other_than=leader)
        return leader

    def is_admitted(self, leader, name, **options):
        """Whether the leader gives its tree to a caller with this principal."""
        caller = gssapi.Caller(self.realm, name, principal(leader.identity), **options)
        with call(leader) as link, link.makefile('rb') as answers:
            token = caller.first
            while True:
                link.sendall(packet(token))
                _, status, length = struct.unpack('>qii', answers.read(16))
                if status != IN_PROGRESS:
                    return asks_for_the_tree(link, 9) == LEADER_INFO
                token = caller.step(answers.read(length))

    @needs_kazoo_kerberos
    def test_with_the_kdc_frozen_clients_notice_nothing_and_a_leader_is_elected(self):
        # The KDC does not know these, so requests for their tickets occupy every thread that may wait for it.
        absent = [f'server.{n}=127.0.0.{n}:{harness.free_port()}:{harness.free_port()}:observer' for n in range(4, 9)]
        ensemble = self.ensemble([AVIARY] * 3, *absent, 'fips-mode=true', 'holdConnections=false',
                                 written='zookeeper/_HOST').start()
        follower, states = ensemble[1], []
        client = self.kazoo([follower])
        client.add_listener(states.append)
        shell = Shell(self, [tools.binary(), 'shell', '--server', f'localhost:{follower.port}', '--kerberos'])
        shell.expect('SyncConnected')
        newcomer = gssapi.Caller(self.realm, 'alice', 'zookeeper/localhost')
        self.wait_for_tickets()
        with self.realm.frozen():
            harness.wait_until(lambda: self.realm.waiting_requests() >= 3 * KDC_THREADS, what='that all threads wait')
            self.assert_writes(client)
            self.assertEqual((0, None), newcomer.log_in(follower.client())[-1])
            self.assertEqual([], states)
            # With holdConnections=false, the clients have to log in again too.
            self.elect_another(ensemble)
            self.assert_writes(client)
            shell.expect('SyncConnected')
            shell.type('get /own')
            shell.expect('written')
            # The election did not wait for those threads.
            self.assertNotIn('Cannot contact any KDC', follower.log_text())

    @needs_kazoo_kerberos
    @needs_apache_39
    def test_an_apache_ensemble_is_replaced_member_by_member(self):
        ensemble = self.ensemble([APACHE_39] * 3).start()
        client = self.kazoo(ensemble.members)
        # Aviary follows Apache; then it leads, since of equal members the highest id wins, and Apache follows.
        for member in (ensemble[2], ensemble[3], ensemble[1]):
            ensemble.replace(member, AVIARY)
            self.assert_writes(client)
            if member is ensemble[3]:
                self.assertEqual((AVIARY, APACHE_39), (ensemble.leader().kind, ensemble[1].kind))
        self.assertEqual([], ensemble.disagreements())

    def test_only_principals_of_the_members_hosts_are_admitted(self):
        ensemble = self.ensemble([AVIARY] * 3, 'quorum.auth.kerberos.requireSameService=false').start()
        leader, own = ensemble.leader(), principal(1)
        # Its token is longer than any of DIGEST-MD5. The KDC's database cannot hold much longer names.
        long_name = f"{'x' * 1000}/127.0.0.1"
        for name, options, expected in (
                (own, {}, True), (own, {'mutual': True}, True), (own, {'act_as': f'{own}@AVIARY.TEST'}, True),
                ('HTTP/127.0.0.1', {}, True), (long_name, {}, True), (own, {'act_as': principal(2)}, False),
                ('alice', {}, False), ('hbase/worker', {}, False), (principal(7), {}, False)):
            self.assertEqual(expected, self.is_admitted(leader, name, **options), (name[:40], options))
        self.assertIn('another service or realm', leader.log_text())
        self.assertIn('alice@AVIARY.TEST has no host', leader.log_text())
        with call(leader) as link:
            self.assertIsNone(asks_for_the_tree(link, 9))
        # A token of the greatest length is read and answered.
        with call(leader) as link:
            link.sendall(packet(b'\x60' * 65536))
            self.assertEqual(struct.pack('>qii', MAGIC, FAILED, 0), link.recv(16, socket.MSG_WAITALL))
        self.assertEqual(5, leader.monitored('auth_failed_count'))

    def test_after_a_rolling_restart_only_the_services_of_the_two_sections_are_admitted(self):
        earlier = os.path.abspath(os.environ.get('EARLIER_AVIARY') or tools.binary())
        ensembles.COMMANDS['earlier'] = f'{shlex.quote(earlier)} server {{cfg}}'
        ensemble = self.ensemble(['earlier'] * 3, learner=lambda identity: f'learner/127.0.0.{identity}').start()
        for member in ensemble.members:
            ensemble.replace(member, AVIARY)

        leader = ensemble.wait_for_leader()
        for name, expected in ((principal(1), True), ('learner/127.0.0.1', True), ('HTTP/127.0.0.1', False),
                               (f'learner/127.0.0.1@{TRUSTED}', False), ('learner/127.0.0.7', False)):
            self.assertEqual(expected, self.is_admitted(leader, name), name)
        self.assertIn('another service or realm', leader.log_text())

    def test_the_console_logs_in_to_the_other_members(self):
        ensemble = self.ensemble([AVIARY] * 3)
        http = admin.Admin(ensemble.ports.next())
        set_lines(ensemble[1], *admin.ADMIN_SETTINGS, f'admin.serverPort={http.port}')
        ensemble.start()

        def states():
            return [member['state'] for member in json.loads(http.ask('/api/ensemble')[2])['members']]
        harness.wait_until(lambda: states() == ['in-sync'] * 3, LONGEST_WAIT_SECONDS, 'that all members report')

    def test_settings_admit_unlisted_hosts_but_only_of_the_same_service_and_realm(self):
        leader = self.ensemble([AVIARY] * 2, 'quorum.auth.kerberos.allowUnlistedHosts=true').start().leader()
        for name, expected in ((principal(7), True), ('HTTP/127.0.0.1', False), ('HTTP/127.0.0.7', False),
                               (f'{principal(1)}@{TRUSTED}', False), (f'{principal(7)}@{TRUSTED}', False)):
            self.assertEqual(expected, self.is_admitted(leader, name), name)

    def test_a_host_added_by_reconfig_is_admitted_without_a_restart(self):
        ensemble = self.kerberize(reconfig.Changing([AVIARY] * 2, [AVIARY]))
        ensemble.lines = {n: line.replace('127.0.0.1', f'127.0.0.{n}', 1) for n, line in ensemble.lines.items()}
        ensemble.lines[3] = ensemble.lines[3].replace(';', ':observer;')
        leader = ensemble.start().leader()
        self.assertFalse(self.is_admitted(leader, principal(3)))
        added = Shell(self, [tools.binary(), 'shell', '--server', leader.hosts, '--auth',
                             f'digest:{harness.SUPER_USER}', 'reconfig', '-add', f'server.{ensemble.line(3)}'])
        added.expect('Committed new configuration')
        ensemble.join(3)
        ensemble.wait_until_serving()
        self.wait_for_tickets()

    @only_in_full
    def test_tickets_are_renewed_before_they_expire(self):
        for identity in (1, 2, 3):
            self.realm.keytab(principal(identity), '-maxlife', '30s')
        ensemble = self.ensemble([AVIARY] * 3).start()
        # The fourth is issued after the first has expired.
        self.wait_for_tickets(4)
        with self.realm.frozen():
            self.elect_another(ensemble)

    @only_in_full
    def test_a_member_that_starts_while_the_kdc_is_frozen_joins_afterwards(self):
        ensemble = self.ensemble([AVIARY] * 3, 'quorumCnxnTimeoutMs=1000').start()
        with self.realm.frozen():
            ensemble[1].kill()
            ensemble[1].spawn()
            harness.wait_until(lambda: 'the KDC has not issued a ticket' in ensemble[1].log_text(),
                               LONGEST_WAIT_SECONDS, 'that the member says why it cannot join')
            ensemble.write_nothing()
        ensemble.wait_until_in_step()

    @only_in_full
    def test_members_elect_a_leader_with_canonicalized_host_names(self):
        ensemble = self.ensemble([AVIARY] * 3, 'kerberos.canonicalizeHostNames=true',
                                 name=lambda _: 'zookeeper/localhost', written='zookeeper/_HOST').start()
        self.elect_another(ensemble)

    @only_in_full
    @needs_apache_39
    def test_a_mixed_ensemble_fails_over_with_kerberos_inside_tls(self):
        ensemble = self.ensemble([AVIARY, APACHE_39, AVIARY], *TLS).start()
        self.elect_another(ensemble).spawn()
        self.assertEqual([], ensemble.disagreements())

    @only_in_full
    @needs_kazoo_kerberos
    @needs_apache_39
    def test_an_ensemble_goes_back_to_apache(self):
        ensemble = self.ensemble([AVIARY] * 3).start()
        client = self.kazoo(ensemble.members)
        for member in ensemble.members:
            ensemble.replace(member, APACHE_39)
            self.assert_writes(client)
