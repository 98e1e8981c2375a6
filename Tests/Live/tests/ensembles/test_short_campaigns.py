"""Short runs of the campaigns that kill servers."""

import harness
from harness.marks import timed


@timed
class Crashes(harness.ProgramCase):
    def test_a_killed_server_keeps_every_acknowledged_write(self):
        self.assert_passes("Scripts/campaign", "crash-test", "--kills", "10", "--writers", "16")


@timed
class Torture(harness.ProgramCase):
    def test_an_ensemble_under_faults_stays_consistent(self):
        self.assert_passes("Scripts/campaign", "torture", "--quick")
