"""How Scripts/campaign mixed counts rejoins, with a scripted log.

A real follower cannot rejoin between two given reads.
"""
import unittest
from unittest import mock

from campaigns.mixed.run import MixedRun
from harness.ensembles import APACHE, AVIARY

PORT = 2888
JOIN = f'Successfully connected to leader, using address: /127.0.0.1:{PORT}\n'
CRASH = 'java.lang.NullPointerException: Cannot read field "hdr" because "pif" is null\n'
KILLS = 6


def rejoins_and_crashes(leader_kind, lines, after_read):
    """Runs failovers in which `lines` are logged right after the given read of the log."""
    log = [JOIN]
    member = mock.Mock(identity=1, kind=leader_kind, zxid=lambda: 0, kill=lambda: log.append(2 * JOIN))

    def read():
        text = ''.join(log)
        if member.log_text.call_count == after_read:
            log.append(lines)
        return text
    member.log_text.side_effect = read
    ensemble = mock.Mock(members=[member], quorum_ports={1: PORT}, wait_for_leader=lambda: member)
    with (mock.patch('harness.ensembles.Ensemble', return_value=ensemble),
          mock.patch.multiple('campaigns.mixed.run', WRITERS=0, busy_machine=mock.MagicMock()),
          mock.patch.multiple(MixedRun, first_write_after=lambda *_: 1, wait_until_all_follow=mock.Mock(),
                              compare=mock.Mock())):
        run = MixedRun((leader_kind, APACHE, APACHE), has_reconfig=False)
        run.run(KILLS)
    return run.rejoined, run.crashed


class Rejoins(unittest.TestCase):

    def counts(self, leader_kind, lines):
        return {rejoins_and_crashes(leader_kind, lines, read) for read in range(1, KILLS + 1)}

    def test_a_rejoin_is_counted_whenever_it_is_logged(self):
        self.assertEqual({(1, 0)}, self.counts(APACHE, JOIN))

    def test_a_crash_under_an_apache_leader_is_counted_separately(self):
        self.assertEqual({(0, 1)}, self.counts(APACHE, CRASH + JOIN))

    def test_a_crash_under_an_aviary_leader_is_a_rejoin(self):
        self.assertEqual({(1, 0)}, self.counts(AVIARY, CRASH + JOIN))

    def test_a_rejoin_fails_every_ensemble_but_a_control(self):
        for kind, passes in ((AVIARY, False), (APACHE, True)):
            with mock.patch('harness.ensembles.Ensemble'), mock.patch('campaigns.mixed.run.WRITERS', 0):
                run = MixedRun((APACHE, kind, APACHE), has_reconfig=False)
            run.count_rejoins(joins=3, crashes=0)
            self.assertEqual((1, passes), (run.rejoined, run.is_well))
            run.lost = 1
            self.assertFalse(run.is_well)
