"""A base class for tests in which clients must not notice what happens to members."""

import contextlib
import unittest

import harness
from harness import ensembles, rawclient

if harness.optional('kazoo'):
    from harness import ensemble_clients, roundtrip


class GoesOn(unittest.TestCase):
    """What must go on, and be the same at all members, whatever is done to one of them."""

    def start(self, kinds, observer=None, **options):
        observers = (len(kinds) + 1,) if observer else ()
        ensemble = ensembles.Ensemble([*kinds, *([observer] if observer else [])], observers, **options)
        self.addCleanup(ensemble.stop)
        return ensemble.start()

    def holders(self, ensemble):
        ensemble_clients.prepare_holders(ensemble)
        holders = [ensemble_clients.Holder(ensemble.hosts, n) for n in range(2)]
        for holder in holders:
            self.addCleanup(holder.stop)
        return holders

    def assert_nothing_lost(self, ensemble, writers, holders):
        """Looks at what there is, and lets all write on."""
        writers.stop()
        self.assertEqual([], writers.losses()[:20])
        for holder in holders:
            holder.wait_for_more()
            self.assertEqual([], holder.complaints())
        self.assert_agreed_while_held(ensemble, holders)
        writers.start()

    def assert_agreed_while_held(self, ensemble, holders):
        with contextlib.ExitStack() as stack:
            for holder in holders:
                stack.enter_context(holder.paused())
                holder.creates_left = ensemble_clients.CREATES_IN_A_ROW
            self.assert_agreed(ensemble)
            lost = [line for member in ensemble.running for holder in holders for line in holder.losses(member)]
        self.assertEqual([], lost)

    def assert_agreed(self, ensemble):
        self.assertEqual([], ensemble.disagreements()[:20])

    def sessions_go_on(self, ensemble, kept):
        """Each session goes on at the next member, with its ephemerals."""
        for n, client in enumerate(kept):
            client.abandon()
            members = [*ensemble.members[n + 1:], *ensemble.members[:n + 1]]
            again = ensemble_clients.attach(members, client.session, f'the session opened at member {n + 1}')
            path = f'/by-{n + 1}/eph/open'
            owner = roundtrip.done(again.call(roundtrip.GET_DATA, rawclient.watch_record(path))).body
            owner.buffer()
            self.assertEqual(client.session[0], owner.stat()['ephemeralOwner'])
            roundtrip.done(again.call(roundtrip.SET_DATA, rawclient.set_record(path, b'goes on')))
            kept[n] = again
