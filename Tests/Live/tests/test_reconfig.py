"""Members that join, leave and change their part while an ensemble runs, by `aviary ensemble` alone.

By default a part of it; all of it with AVIARY_ENSEMBLES=full.
"""
import json
import os
import random
import subprocess
import unittest

import ensembles
import harness
import rawclient
from ensembles import APACHE, AVIARY, needs_apache, needs_kazoo
from steady_writer import SteadyWriter

SETTINGS = ('reconfigEnabled=true', '4lw.commands.whitelist=*')
CARELESS_COMMANDS = 300 if ensembles.FULL else 12
SEED = int(os.environ.get('AVIARY_SEED', '1'))
LONGEST_COMMAND_SECONDS = 120
WRITES_BETWEEN = 20


class Changing(ensembles.Ensemble):
    """Some servers are members from the beginning, and others only know of those."""

    def __init__(self, members, others=()):
        super().__init__([])
        kinds = [*members, *others]
        places = {n: [self.ports.next() for _ in range(3)] for n in range(1, len(kinds) + 1)}
        self.lines = {n: f'127.0.0.1:{quorum}:{election};127.0.0.1:{client}'
                      for n, (quorum, election, client) in places.items()}
        first = range(1, len(members) + 1)
        for n, kind in enumerate(kinds, 1):
            self.ports.free.insert(0, places[n][2])
            known = [f'server.{m}={self.lines[m]}' for m in first if n in first]
            self.members.append(ensembles.Member(self, n, kind, (*ensembles.SETTINGS, *SETTINGS, *known)))
        self.first = self.members[:len(members)]

    def start(self):
        for member in self.first:
            (member.data / 'initialize').touch()
            member.spawn()
        self.wait_until_serving(self.first)
        return self

    def join(self, identity):
        """Starts a server that knows of those that run, and of itself."""
        known = [member.identity for member in self.running] + [identity]
        with open(self[identity].configuration, 'a', encoding='utf-8') as file:
            file.writelines(f'server.{n}={self.lines[n]}\n' for n in known)
        self[identity].spawn()

    def line(self, identity):
        return f'{identity}={self.lines[identity]}'

    def command(self, *words):
        """The exit status of `aviary ensemble`, and what it prints."""
        program = harness.command_line(harness.server_template(), '')[0]
        hosts = ','.join(member.hosts for member in self.running)
        run = subprocess.run(
            [program, 'ensemble', *map(str, words), '--server', hosts], capture_output=True, text=True, check=False,
            timeout=LONGEST_COMMAND_SECONDS, env={**os.environ, 'AVIARY_AUTH': f'digest:{harness.SUPER_USER}'})
        return run.returncode, run.stdout + run.stderr

    def roles(self):
        """What the ensemble says of each member."""
        status, text = self.command('status', '--json')
        if status:
            raise AssertionError(text)
        return {member['id']: member['role'] for member in json.loads(text)['members']}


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

    def test_what_would_break_an_ensemble_is_refused(self):
        ensemble = self.start([AVIARY] * 3, [AVIARY])
        self.assertIn('cannot be reached', self.refuses(ensemble, 'add', ensemble.line(4)))
        self.assertIn('already', self.refuses(ensemble, 'add', ensemble.line(3)))
        self.assertIn('has an address', self.refuses(ensemble, 'add', f'9={ensemble.lines[2]}'))
        self.assertIn('there is no member 7', self.refuses(ensemble, 'remove', 7))
        ensemble[1].kill()
        self.assertIn('nothing could be decided', self.refuses(ensemble, 'remove', 2))
        self.does(ensemble, 'remove', 1)
        self.assertIn('only one with a vote', self.refuses(ensemble, 'remove', 2))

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
            ('promote', one), ('demote', one), ('replace', one, ensemble.line(other)), ('transfer',)))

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


if __name__ == '__main__':
    harness.main()
