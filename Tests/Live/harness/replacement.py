"""A base class for tests that replace an ensemble's program, member by member on the same data."""

import os

import harness
from harness import damage, ensembles
from harness.continuity import GoesOn
from harness.ensembles import AVIARY

if harness.optional('kazoo'):
    from harness import ensemble_clients, roundtrip


class ReplacementCase(GoesOn):
    """Clients write and hold locks throughout, and must lose no write, session or lock."""

    def replace_and_go_back(self, old, new, times):
        ensemble = self.start([old] * 3)
        kept = [member.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS) for member in ensemble.members]
        for member, client in zip(ensemble.members, kept, strict=True):
            roundtrip.write(member, f'/by-{member.identity}', client)
        writers = ensemble_clients.Writers(ensemble)
        holders = self.holders(ensemble)
        writers.start()
        for kind in (new, old) * times:
            # Followers first, the leader last.
            for member in sorted(ensemble.members, key=lambda member: member.mode() == 'leader'):
                writers.wait_for_more()
                for holder in holders:
                    holder.wait_for_more()
                ensemble.replace(member, kind)
                self.assert_nothing_lost(ensemble, writers, holders)
            self.assertEqual({kind}, {member.kind for member in ensemble.members})
            self.sessions_go_on(ensemble, kept)
        writers.stop()
        self.assert_nothing_lost(ensemble, writers, holders)

    def replace_during_repairs(self, first, kinds, repairer=AVIARY):
        """In each round `repairer` begins to repair two members, and the next of `kinds` finds their files."""
        ensemble = self.start([first] * 3)
        writers = ensemble_clients.Writers(ensemble)
        holders = self.holders(ensemble)
        writers.start()
        for kind in kinds:
            for member, lose in zip(ensemble.members, (self.corrupt, self.empty, None), strict=True):
                writers.wait_for_more()
                member.terminate()
                if lose:
                    self.interrupt_recovery(member, lose, repairer)
                member.become(kind)
                member.spawn()
                ensemble.wait_until_in_step(quiet=False)
                self.assert_nothing_lost(ensemble, writers, holders)
        # The last two are a quorum only if both have recovered.
        ensemble[3].kill()
        ensemble.wait_for_leader()
        self.assert_nothing_lost(ensemble, writers, holders)
        writers.stop()

    @staticmethod
    def corrupt(files):
        for snapshot in files.glob('snapshot.*'):
            damage.flip_bit(snapshot)
        return lambda: (files / 'repairing').exists() and not any(files.glob('snapshot.*'))

    @staticmethod
    def empty(files):
        damage.delete(files)
        files.mkdir()
        for name in ('acceptedEpoch', 'currentEpoch'):
            (files / name).write_text('0')
        return lambda: any(path.name != 'snapshot.0' for path in files.glob('snapshot.*'))

    @staticmethod
    def interrupt_recovery(member, lose, kind):
        """Aviary begins to recover the member, and gets no further than writing `currentEpoch`, which is a pipe."""
        files = member.data / 'version-2'
        has_begun = lose(files)
        os.mkfifo(files / 'currentEpoch.new')
        member.become(kind)
        member.spawn()
        harness.wait_until(has_begun, ensembles.LONGEST_WAIT_SECONDS, 'that the recovery begins')
        member.kill()
        (files / 'currentEpoch.new').unlink()
