"""A short run of the campaign `attack`."""

import harness


class Attack(harness.ProgramCase):
    def test_a_server_keeps_serving_beside_hostile_clients(self):
        self.assert_passes("Scripts/campaign", "attack", "--quick")
