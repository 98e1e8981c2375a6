"""Starts of ensembles whose members have different data. Scripts/campaign histories runs more of them."""
import unittest

import harness
from campaigns.histories import choices
from campaigns.histories.series import Series
from harness.marks import not_in_ci

SIZES = (100, 10_000, 100_000)
SEEDS = range(6)


@not_in_ci
@unittest.skipIf(harness.is_apache(), 'Apache ZooKeeper serves the tree of any majority')
class Histories(unittest.TestCase):

    def assert_nothing_is_lost(self, kind):
        series = Series(sizes=SIZES)
        self.addCleanup(series.stop)
        for seed in SEEDS:
            complaints, line = series.run(kind, seed)
            with self.subTest(seed=seed):
                if complaints:
                    self.fail('\n'.join((*complaints, line, f'logs and data: {series.directory}')))

    def test_a_standalone_server_with_data_becomes_an_ensemble(self):
        self.assert_nothing_is_lost(choices.GROWTH)

    def test_members_come_back_with_empty_disks(self):
        self.assert_nothing_is_lost(choices.LOSS)
