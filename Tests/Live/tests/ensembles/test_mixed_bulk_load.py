"""A bulk load through Apache followers of an Aviary leader, with Apache's default timeouts and TLS."""

from harness import loads
from harness.marks import needs_apache_39, only_in_full, timed
from harness.secured import DEFAULT_TIMEOUTS, SecuredCase


@timed
class BulkLoad(SecuredCase):
    @only_in_full
    @needs_apache_39
    def test_a_bulk_load_through_apache_followers_causes_no_election(self):
        # The manual's setting while a quorum needs Apache's voters, whose JVMs can pause for longer than the default.
        self.configure(self.hosts, self.hosts, *DEFAULT_TIMEOUTS, "leaderTimeout=10000")
        leader, *followers = self.start(*self.hosts)
        for follower in followers:
            follower.kill()
            follower.run_apache()
            self.start(follower)
        self.assertEqual("leader", leader.mode())
        with loads.Bystanders(self.hosts) as bystanders:
            loads.bulk_load(followers)
        self.assertEqual(0, bystanders.dropped)
