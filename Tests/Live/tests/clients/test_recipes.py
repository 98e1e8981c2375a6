"""Aviary's recipes on the same nodes as those of Curator and kazoo.

It needs RecipePeer, a release build, and for Curator a directory with its jars in CURATOR_JARS.
"""
import itertools
import unittest

import harness
from harness.marks import not_in_ci
from peers.recipes import COMMANDS, PEER, Peer, missing


@not_in_ci
@unittest.skipUnless(PEER.exists(), 'not built: Scripts/build --product RecipePeer')
class Recipes(harness.ServerCase):
    def peer(self, language, *words):
        reason = missing(language)
        if reason:
            self.skipTest(reason)
        peer = Peer(language, self.server.hosts, *words)
        self.addCleanup(peer.stop)
        return peer

    def run_peer(self, language, *words):
        return self.peer(language, *words).end()

    def test_members_see_each_other(self):
        for other, kind in (('curator', 'id'), ('kazoo', 'party'), ('kazoo', 'shallow')):
            with self.subTest(other=other, kind=kind):
                path = f'{self.path}-{kind}'
                data = '' if other == 'kazoo' else 'data'
                ours = self.peer('swift', 'join', path, kind, 'swift', data)
                theirs = self.peer(other, 'join', path, kind, 'other', data)
                ours.wait_for('in')
                theirs.wait_for('in')
                seen = self.run_peer('swift', 'members', path, kind)[0].split()
                self.assertEqual([member.partition('=')[0] for member in seen], ['other', 'swift'])
                self.assertEqual(self.run_peer(other, 'members', path, kind),
                                 [f'other={data} swift={data}'])
                ours.end()
                theirs.end()

    def test_a_barrier_holds_all_back(self):
        self.run_peer('swift', 'close', self.path)
        waiting = [self.peer(language, 'barrier', self.path)
                   for language in COMMANDS if not missing(language)]
        for peer in waiting:
            peer.wait_for('waits')
        self.assertFalse(any('done' in peer.lines for peer in waiting))
        self.run_peer('swift', 'open', self.path)
        for peer in waiting:
            peer.wait_for('done')

    def test_a_double_barrier_lets_all_in_and_out_together(self):
        languages = [language for language in COMMANDS if not missing(language)]
        peers = [self.peer(language, 'double', self.path, len(languages), 3)
                 for language in languages]
        steps = ['in 0', 'out 0', 'in 1', 'out 1', 'in 2', 'out 2']
        # Curator's and kazoo's barriers can deadlock if one member enters while another leaves.
        for step in steps:
            for peer in peers:
                peer.wait_for(step)
            for peer in peers:
                print(file=peer.process.stdin, flush=True)
        for peer in peers:
            self.assertEqual(peer.end(), steps)

    def test_items_reach_the_other_side(self):
        items = ['one', 'zwei', 'trois', 'четыре']
        for other, layout in (('curator', 'simple'), ('curator', 'curator'), ('kazoo', 'simple')):
            with self.subTest(other=other, layout=layout):
                path = f'{self.path}-{other}-{layout}'
                self.run_peer('swift', 'put', path, layout, *items)
                self.assertEqual(self.run_peer(other, 'take', path, layout, 4), items)
                if other == 'curator':
                    self.run_peer(other, 'put', path, layout, *items)
                    self.assertEqual(self.run_peer('swift', 'take', path, layout, 4), items)

    def test_safe_consumers_share_the_items(self):
        items = [f'item-{number}' for number in range(40)]
        locks = f'{self.path}-locks'
        peers = [self.peer(language, 'work', self.path, 'curator', 20, locks)
                 for language in ('curator', 'swift')]
        self.run_peer('swift', 'put', self.path, 'curator', *items)
        taken = list(itertools.chain(*(peer.end() for peer in peers)))
        self.assertEqual(sorted(taken), sorted(items))

    def test_all_count_with_one_counter(self):
        for encoding, others in (('int32', ('curator', 'kazoo')), ('int64', ('curator',)),
                                 ('text', ('kazoo',))):
            with self.subTest(encoding=encoding):
                path = f'{self.path}-{encoding}'
                peers = [self.peer(language, 'count', path, encoding, 30)
                         for language in (*others, 'swift') if not missing(language)]
                for peer in peers:
                    peer.end()
                total = self.run_peer('swift', 'count', path, encoding, 0)
                self.assertEqual(total, [str(30 * len(peers))])


class RecipesOverTLS(harness.options.OverTLS, Recipes):
    pass
