"""Work that grows with the data is completed without an election or a dropped client.

Scripts/campaign long-steps times it.
"""

import unittest

from campaigns.long_steps import scenarios
from campaigns.long_steps.stage import Stage
from harness.marks import FULL, not_in_ci, only_aviary, timed

SIZE = scenarios.MILLION if FULL else 20_000


@timed
@not_in_ci
@only_aviary
class LongSteps(unittest.TestCase):
    def survive(self, scenario):
        scenario(self.enterContext(Stage(3)), SIZE)

    def test_many_ttl_nodes_expire_together(self):
        self.survive(scenarios.ttl_nodes)

    def test_many_containers_expire_together(self):
        self.survive(scenarios.containers)

    def test_many_sessions_with_many_ephemeral_nodes_expire_together(self):
        self.survive(scenarios.sessions)

    def test_many_clients_resume_their_sessions_and_watches_together(self):
        self.survive(scenarios.reconnects)

    def test_every_word_and_admin_command_is_answered_in_full_on_many_watches(self):
        self.survive(scenarios.words)
