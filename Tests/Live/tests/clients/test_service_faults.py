"""A short form of `Scripts/campaign service-faults`, and tests of its checker."""
import collections
import dataclasses
import pathlib
import random
import tempfile
import unittest

from campaigns.service import checker
from campaigns.service.checker import BROKEN_LEAD, EXPIRY, LEADER_KILL, UNREADABLE_NODES, Round, State, View
from campaigns.service.run import PROGRAM, ServiceRun
from harness import ensembles
from harness.marks import timed

# Long enough that a busy machine costs no lead.
SESSION_SECONDS = 20


@timed
@unittest.skipUnless(PROGRAM.exists(), 'not built: Scripts/build --build-tests')
class Service(unittest.TestCase):

    def test_the_service_recovers_from_each_fault(self) -> None:
        directory = tempfile.TemporaryDirectory(prefix='aviary-service-')
        self.addCleanup(directory.cleanup)
        run = ServiceRun(ensembles.AVIARY, SESSION_SECONDS, random.Random(1), pathlib.Path(directory.name))
        self.addCleanup(run.stop)
        run.start()
        for fault in (UNREADABLE_NODES, LEADER_KILL, BROKEN_LEAD, LEADER_KILL, UNREADABLE_NODES, EXPIRY):
            run.inject(fault)


@timed
class Checker(unittest.TestCase):
    routes, ids = frozenset({'1=a'}), frozenset('xyz')
    before = State(terms={5: 'one'}, registered=ids)
    recovered = State(
        sent=collections.Counter('ab'), counted=2, counter=2, terms={5: 'one'}, contenders=['p', 'q', 'r'],
        plan_term=5, plan_writes=1, gate_runs=2, gate_writes=2, gate_milliseconds=500, registered=ids,
        routes={'one': View(routes)}, instances={'one': View(ids)})

    def complaints(self, fault: str = LEADER_KILL, victim: str | None = None, **changes) -> str:
        round_ = Round(fault, self.before, self.before, set('ab'), self.routes, victim=victim)
        return '; '.join(checker.complaints(round_, dataclasses.replace(self.recovered, **changes)))

    def test_documented_outcomes_are_accepted(self) -> None:
        renewed = frozenset('wyz')
        expired = {'victim': 'two', 'registered': renewed, 'instances': {'one': View(renewed)}}
        self.assertEqual([''] * 6, [
            self.complaints(), self.complaints(counted=1, unknown=1), self.complaints(counted=1, unknown=1, counter=1),
            self.complaints(BROKEN_LEAD, terms={5: 'one', 6: 'two'}, plan_term=6),
            self.complaints(EXPIRY, sent=collections.Counter('aab'), **expired),
            self.complaints(EXPIRY, counted=1, counter=1, **expired)])

    def test_each_violation_is_found(self) -> None:
        cases = [
            ('one ended', {'ended': ['one ended']}),
            ('not sent', {'sent': collections.Counter('a')}),
            ('stay in the queue', {'queued': 1}),
            ('sent twice', {'sent': collections.Counter('aab')}),
            ('counted twice', {'counter': 3}),
            ('counted twice', {'counted': 3, 'counter': 3}),
            ('addition was lost', {'counter': 1}),
            ('not counted', {'counted': 1, 'counter': 1}),
            ('take part in the election', {'contenders': ['p', 'q']}),
            ('does not write the plan', {'plan_writes': 0}),
            ('does not write the plan', {'plan_term': 4}),
            ('lead moved 1 times', {'terms': {5: 'one', 6: 'two'}, 'plan_term': 6}),
            ('lead moved 0 times', {'fault': BROKEN_LEAD}),
            ('gate stays closed', {'gate_runs': 0}),
            ('twice in a period', {'gate_runs': 3}),
            ('twice in a period', {'gate_milliseconds': 499}),
            ('lost their registration', {'registered': frozenset('wyz')}),
            ('cache of one', {'routes': {'one': View(frozenset({'stale'}))}}),
            ('cache of one', {'routes': {'one': View(self.routes, unreadable=1)}}),
            ('provider of one', {'instances': {'one': View(frozenset('xy'))}})]
        for words, changes in cases:
            with self.subTest(changes):
                self.assertIn(words, self.complaints(**changes))
