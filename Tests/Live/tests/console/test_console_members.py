"""Every member's console shows the other members as they are, and "unknown" where it cannot tell."""
import json
import signal
import socket
import struct
import unittest

import harness
from harness import admin, browser, ensembles
from harness.ensembles import APACHE, AVIARY, LONGEST_WAIT_SECONDS
from harness.marks import needs_apache, only_in_full
from harness.quorum_ports import ports, set_lines

STATUS_REQUEST = struct.pack('>qq', -0x41560001, 2)
ROWS = "return [...document.querySelectorAll('.members tbody tr')].map((row) => [1, 2].map(" \
       "(column) => row.cells[column].firstChild.textContent))"


def answer(http, call):
    return json.loads(http.ask(f'/api/{call}')[2])


class InTheBrowser(browser.Browser):

    def rows(self):
        return {identity: tuple(row) for identity, row in enumerate(self.browser.execute_script(ROWS), 1)}

    def test_the_console_of_an_observer_shows_failed_members_and_lost_quorum(self):
        ensemble, admins = admin.ensemble(4, observers=(4,))
        self.addCleanup(ensemble.stop)
        self.addCleanup(self.check_logs)
        set_lines(ensemble[4], 'ensembleAuthName=<b>orders')
        ensemble.start()
        self.leave()
        self.admin = admins[4]
        self.admin.ask('/livez')
        self.open('ensemble')
        self.wait_for('3 of 3 voters in sync; 1 may fail.', 'h1')
        self.wait_for('found nothing on server 1, server 2, server 3, and server 4.', '.summary')
        self.assertEqual(['<b>orders · 127.0.0.1'], self.texts('.place'))
        self.assert_nothing_taken()
        leader = ensemble.leader()
        first, second = (member for member in ensemble.voters if member is not leader)
        self.assertEqual({leader.identity: ('leader', 'in sync'), first.identity: ('follower', 'in sync'),
                          second.identity: ('follower', 'in sync'), 4: ('observer', 'in sync')}, self.rows())

        first.kill()
        self.wait_for('2 of 3 voters in sync; one more failure loses quorum.', 'h1')
        self.wait_for(f'Server {first.identity} is unreachable', '.finding.serious')
        self.assertEqual(('voter', 'down'), self.rows()[first.identity])
        self.assertNotIn(f'server {first.identity}', self.texts('.summary')[0])

        second.kill()
        self.wait_for('Lost quorum: 0 of 3 voters in sync.', 'h1')
        self.wait_for('No server could be examined.', '.summary')
        self.assertEqual(('voter', 'not in the quorum'), self.rows()[leader.identity])

        ensemble[4].kill()
        self.wait_for('does not answer.', 'h1')
        self.assertEqual({}, self.rows())


@unittest.skipIf(harness.is_apache(), 'Apache has no console')
class ByHTTP(unittest.TestCase):

    def ensemble(self, *kinds):
        """Not started yet. Member 1 has the console."""
        ensemble = ensembles.Ensemble(kinds)
        self.addCleanup(ensemble.stop)
        self.http = admin.Admin(ensemble.ports.next())
        set_lines(ensemble[1], *admin.ADMIN_SETTINGS, f'admin.serverPort={self.http.port}')
        return ensemble

    def wait_for_states(self, *states):
        harness.wait_until(lambda: states == tuple(one['state'] for one in answer(self.http, 'ensemble')['members']),
                           LONGEST_WAIT_SECONDS, f'the states {states}')

    def test_members_answer_whitelisted_words_after_sasl(self):
        ensemble = self.ensemble(AVIARY, AVIARY, AVIARY)
        module = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
        jaas = ensemble.directory / 'jaas.conf'
        jaas.write_text(f'QuorumServer {{ {module} user_member="secret"; }};\n'
                        f'QuorumLearner {{ {module} username="member" password="secret"; }};\n')
        for member in ensemble.members:
            set_lines(member, 'quorum.auth.enableSasl=true', 'quorum.auth.learnerRequireSasl=true', 'fips-mode=false',
                      'quorum.auth.serverRequireSasl=true', f'java.security.auth.login.config={jaas}')
        set_lines(ensemble[2], '4lw.commands.whitelist=ruok,srvr,mntr')
        ensemble.start()
        self.wait_for_states('in-sync', 'in-sync', 'in-sync')
        findings = answer(self.http, 'findings')
        self.assertEqual(['server 1', 'server 3'], findings['examined'])
        self.assertEqual(['Server 2 did not answer conf, cons, dirs, hash.'], findings['unexamined'])
        with socket.create_connection(('127.0.0.1', ports(ensemble[3])[1]), LONGEST_WAIT_SECONDS) as caller:
            caller.sendall(STATUS_REQUEST + b'\0')
            self.assertEqual(b'', caller.recv(1))

    def test_a_frozen_member_is_down_and_delays_no_clean_exit(self):
        ensemble = self.ensemble(AVIARY, AVIARY, AVIARY).start()
        frozen = next(member for member in ensemble.followers() if member.identity != 1)
        frozen.process.send_signal(signal.SIGSTOP)
        self.wait_for_states(*('down' if member is frozen else 'in-sync' for member in ensemble.members))
        waiting = self.http.connect()
        self.addCleanup(waiting.close)

        def is_waiting():
            waiting.request('GET', '/api/ensemble')
            waiting.sock.settimeout(0.3)
            try:
                waiting.getresponse().read()
            except TimeoutError:
                return True
            return False
        harness.wait_until(is_waiting, what='that a survey is under way')
        ensemble[1].terminate()
        self.assertEqual(0, ensemble[1].process.returncode)
        self.assertNotIn('EventLoop', ensemble[1].log_text())

    @only_in_full
    @needs_apache
    def test_apache_members_are_unknown_and_undisturbed(self):
        ensemble = self.ensemble(AVIARY, APACHE, APACHE)
        ensemble.start_some(2, 3)
        ensemble[1].spawn()
        ensemble.wait_until_serving()
        leader = ensemble.leader()
        self.wait_for_states('in-sync', 'unknown', 'unknown')
        view = answer(self.http, 'ensemble')
        self.assertEqual('unknown', view['quorum'])
        self.assertEqual([str(leader.identity)], [one['id'] for one in view['members'] if one['leads']])
        self.assertEqual(['server 1'], answer(self.http, 'findings')['examined'])
        ensemble.wait_until_in_step()
        self.assertIs(leader, ensemble.leader())
