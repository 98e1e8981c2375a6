"""Members that join, leave and change their part while an ensemble runs, by `aviary ensemble` alone.

By default a part of it; all of it with AVIARY_ENSEMBLES=full.
"""
import base64
import concurrent.futures
import hashlib
import json
import os
import random
import subprocess
import unittest

import harness
from harness import ensembles, proxied, rawclient
from harness.ensembles import APACHE, AVIARY
from harness.marks import FULL, needs_apache, needs_kazoo
from harness.reconfig import Changing
from harness.steady_writer import SteadyWriter

CARELESS_COMMANDS = 300 if FULL else 12
SEED = int(os.environ.get('AVIARY_SEED', '1'))
WRITES_BETWEEN = 20
LAG_SECONDS = 0.7


@unittest.skipIf(harness.is_apache(), 'the command is of Aviary')
class Reconfigured(unittest.TestCase):

    def start(self, members, others=()):
        ensemble = Changing(members, others)
        self.addCleanup(ensemble.stop)
        return ensemble.start()

    def does(self, ensemble, *words):
        status, text = ensemble.command(*words)
        self.assertEqual(0, status, text)

    def refuses(self, ensemble, *words):
        before = ensemble.roles()
        status, text = ensemble.command(*words)
        self.assertEqual(1, status, text)
        self.assertEqual(before, ensemble.roles())
        return text

    @needs_kazoo
    @needs_apache
    def test_an_ensemble_of_apache_becomes_one_of_aviary(self):
        ensemble = self.start([APACHE] * 3, [AVIARY] * 5)
        writer = SteadyWriter(ensemble.members)
        self.addCleanup(writer.stop)
        writer.start()
        for old, new in ((1, 4), (2, 5), (3, 6)):
            writer.wait_for_more(WRITES_BETWEEN, ensembles.LONGEST_WAIT_SECONDS)
            ensemble.join(new)
            self.does(ensemble, 'replace', old, ensemble.line(new))
            ensemble[old].terminate()
        for new in (7, 8):
            ensemble.join(new)
            self.does(ensemble, 'add', ensemble.line(new))
        writer.wait_for_more(WRITES_BETWEEN, ensembles.LONGEST_WAIT_SECONDS)
        writer.stop()
        self.assertEqual(dict.fromkeys(range(4, 9), 'participant'), ensemble.roles())
        for member in ensemble.running:
            self.assertEqual(set(), writer.missing(member), f'at member {member.identity}')
        self.assertEqual([], ensemble.disagreements()[:20])

    @needs_kazoo
    @needs_apache
    def test_members_of_both_kinds_start_again_on_what_the_other_has_decided(self):
        ensemble = self.start([AVIARY, APACHE, AVIARY], [APACHE])
        ensemble.join(4)
        self.does(ensemble, 'add', ensemble.line(4))
        self.does(ensemble, 'transfer')
        self.does(ensemble, 'remove', 1)
        ensemble[1].terminate()
        # Each on the files that the other kind has written.
        ensemble.kill_all()
        for member, kind in ((ensemble[2], AVIARY), (ensemble[3], APACHE), (ensemble[4], AVIARY)):
            member.become(kind)
            member.spawn()
        ensemble.wait_until_serving([ensemble[n] for n in (2, 3, 4)])
        self.assertEqual(dict.fromkeys((2, 3, 4), 'participant'), ensemble.roles())
        self.assertEqual([], ensemble.disagreements()[:20])

    def test_the_role_in_a_new_members_line_is_not_overridden(self):
        ensemble = self.start([AVIARY] * 3, [AVIARY])
        ensemble.join(4)
        line = ensemble.line(4).replace(':participant', '').replace(';', ':observer;')
        self.assertEqual(2, ensemble.command('replace', 1, line)[0])
        self.does(ensemble, 'add', line)
        self.assertEqual('observer', ensemble.roles()[4])

    def test_what_would_break_an_ensemble_is_refused(self):
        ensemble = self.start([AVIARY] * 3, [AVIARY])
        self.assertIn('cannot be reached', self.refuses(ensemble, 'add', ensemble.line(4)))
        self.assertIn('already', self.refuses(ensemble, 'add', '--observer', ensemble.line(3)))
        self.assertIn('has an address', self.refuses(ensemble, 'add', f'9={ensemble.lines[2]}'))
        self.assertIn('there is no member 7', self.refuses(ensemble, 'remove', 7))
        ensemble[1].kill()
        self.assertIn('would lose quorum', self.refuses(ensemble, 'remove', 2))
        self.does(ensemble, 'remove', 1)
        status, text = ensemble.command('remove', 1)
        self.assertEqual((0, '- nothing to do: server 1 has been removed already\n'), (status, text))
        self.assertIn('only voter', self.refuses(ensemble, 'remove', 2))

    def test_a_record_from_another_login_does_not_block_a_removal(self):
        ensemble = self.start([AVIARY] * 3)
        shell = [harness.BIN / 'aviary', 'shell', '-q', '-server', ensemble[2].hosts]
        subprocess.run([*shell, 'setAcl', '/zookeeper/config', 'world:anyone:cdrwa'], check=True, timeout=60,
                       env={**os.environ, 'AVIARY_AUTH': f'digest:{harness.SUPER_USER}'})
        client = ensemble[2].client()
        self.assertEqual(0, client.create('/zookeeper/config/removed', b'9', acl=[(31, 'digest', 'old:x')]).error)
        status, text = ensemble.command('remove', 1, login='new:secret')
        self.assertEqual(0, status, text)
        self.assertIn('nothing to do', ensemble.command('remove', 1, login='new:secret')[1])

    def test_a_login_without_the_admin_permission_can_read_its_record(self):
        ensemble = self.start([AVIARY] * 3)
        shell = [harness.BIN / 'aviary', 'shell', '-q', '-server', ensemble[2].hosts]
        digest = base64.b64encode(hashlib.sha1(b'ops:secret').digest()).decode()
        subprocess.run([*shell, '--auth', f'digest:{harness.SUPER_USER}', 'setAcl', '/zookeeper/config',
                        f'digest:ops:{digest}:cdrw'], check=True, timeout=60)
        status, text = ensemble.command('remove', 1, login='ops:secret')
        self.assertEqual(0, status, text)
        self.assertIn('nothing to do', ensemble.command('remove', 1, login='ops:secret')[1])

    def test_of_two_simultaneous_changes_the_loser_leaves_no_trace(self):
        ensemble = self.start([AVIARY] * 3, [AVIARY] * 2)
        for new in (4, 5):
            ensemble.join(new)
        ensemble.wait_until_serving()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            results = list(pool.map(lambda new: ensemble.command('add', '--observer', ensemble.line(new)), (4, 5)))
        for new, (status, text) in zip((4, 5), results, strict=True):
            self.assertEqual(0 if new in ensemble.roles() else 1, status, text)
            self.assertNotIn('rollback', text)

    def test_a_single_voter_grows_to_three(self):
        ensemble = self.start([AVIARY], [AVIARY] * 2)
        for new in (2, 3):
            ensemble.join(new)
        self.does(ensemble, 'apply', *map(ensemble.line, (1, 2, 3)))
        self.assertEqual(dict.fromkeys((1, 2, 3), 'participant'), ensemble.roles())

    @needs_kazoo
    def test_the_leader_hands_over_under_load_and_the_members_stay_the_same(self):
        ensemble = self.start([AVIARY] * 3)
        writer = SteadyWriter(ensemble.members)
        self.addCleanup(writer.stop)
        writer.start()
        for _ in range(2):
            writer.wait_for_more(WRITES_BETWEEN, ensembles.LONGEST_WAIT_SECONDS)
            old = ensemble.leader()
            self.does(ensemble, 'transfer')
            self.assertEqual('follower', old.mode())
        # Left to themselves, the voters never elect the lowest number.
        self.does(ensemble, 'transfer', 1)
        self.assertEqual('leader', ensemble[1].mode())
        writer.stop()
        for member in ensemble.members:
            self.assertRegex(member.words('conf'), r'version=[0-9a-f]*0{8}\b')
            self.assertEqual(set(), writer.missing(member))

    def test_the_leader_hands_over_only_to_a_voter_that_keeps_up(self):
        ensemble = proxied.TorturedEnsemble([AVIARY] * 3, ('syncLimit=20', harness.SUPER_DIGEST))
        self.addCleanup(ensemble.stop)
        ensemble.start()
        leader, slow = ensemble.leader(), ensemble.followers()[0]
        epoch = leader.zxid() >> 32
        writer = SteadyWriter([leader])
        self.addCleanup(writer.stop)
        writer.start()
        ensemble.proxy.order('delay', [[leader.identity, slow.identity]], LAG_SECONDS)
        writer.wait_for_more(WRITES_BETWEEN, ensembles.LONGEST_WAIT_SECONDS)

        def transfer(*options):
            return subprocess.run([harness.BIN / 'aviary', 'ensemble', 'transfer', str(slow.identity), '--server',
                                   ensemble.hosts, '--auth', f'digest:{harness.SUPER_USER}', *options],
                                  capture_output=True, text=True, timeout=120, check=False)
        run = transfer('--timeout', '1')
        self.assertEqual(1, run.returncode, run.stderr)
        self.assertRegex(run.stderr, rf'server {slow.identity} cannot take over: it is \d+ transactions? behind')
        self.assertEqual(('leader', epoch), (leader.mode(), leader.zxid() >> 32))
        ensemble.proxy.order('heal')
        writer.stop()
        run = transfer()
        self.assertEqual((0, 'leader'), (run.returncode, slow.mode()), run.stderr)

    def test_a_file_for_reconfig_keeps_its_groups_and_indented_lines(self):
        ensemble = self.start([AVIARY] * 3)
        file = ensemble[1].directory / 'members'
        file.write_text(''.join(f'  server.{ensemble.line(n)}\n' for n in (1, 2, 3)) + 'group.1=1:2:3\nweight.3=2\n')
        run = subprocess.run([harness.BIN / 'aviary', 'shell', '--json', '--server', ensemble.hosts, '--auth',
                              f'digest:{harness.SUPER_USER}', 'reconfig', '-file', file],
                             capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(0, run.returncode, run.stderr)
        self.assertRegex(json.loads(run.stdout)['data'], r'(?s)server\.3=.*group\.1=1:2:3.*weight\.3=2')

    def test_a_dry_run_checks_the_login(self):
        status, text = self.start([AVIARY] * 3).command('transfer', '--dry-run', '--auth', 'digest:some:body')
        self.assertEqual(2, status, text)
        self.assertIn('only the administrator', text)

    def test_careless_commands_leave_an_ensemble_that_elects(self):
        ensemble = self.start([AVIARY] * 3, [AVIARY] * 2)
        for new in (4, 5):
            ensemble.join(new)
        choose = random.Random(SEED)
        done = 0
        for number in range(CARELESS_COMMANDS):
            words = self.careless(choose, ensemble)
            with self.subTest(seed=SEED, number=number, words=words):
                status, text = ensemble.command(*words)
                self.assertIn(status, (0, 1), text)
                done += status == 0
                self.write(ensemble)
        self.assertGreater(done, CARELESS_COMMANDS // 10)
        ensemble.kill_all()
        for member in ensemble.members:
            member.spawn()
        self.write(ensemble)

    @staticmethod
    def careless(choose, ensemble):
        one, other = (choose.randint(1, len(ensemble.members)) for _ in range(2))
        return choose.choice((
            ('add', ensemble.line(one)), ('add', '--observer', ensemble.line(one)), ('remove', one),
            ('promote', one), ('demote', one), ('replace', one, ensemble.line(other)), ('transfer',),
            ('transfer', one)))

    @staticmethod
    def write(ensemble):
        """Somebody leads, and takes a write."""
        def written():
            for member in ensemble.running:
                try:
                    client = member.client()
                    client.create('/written')
                    client.close_session()
                    return True
                except (OSError, rawclient.Refused):
                    continue
            return False
        harness.wait_until(written, ensembles.LONGEST_WAIT_SECONDS, 'that a write is taken')
