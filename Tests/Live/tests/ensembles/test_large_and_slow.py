"""Load, large values, snapshots and narrow links slow an ensemble down, and never stop it.

Members have default timeouts, and TLS as `aviary init` sets it up.
"""

import contextlib
import signal
import time

from harness import loads, rawclient
from harness.deployment import WAIT_SECONDS, wait
from harness.marks import only_in_full, timed
from harness.secured import DEFAULT_TIMEOUTS, SecuredCase, wipe


@timed
class LargeAndSlow(SecuredCase):
    def deploy(self, *settings):
        self.configure(self.hosts, self.hosts, *DEFAULT_TIMEOUTS, *settings)
        return self.start(*self.hosts)

    def client(self, host):
        client = host.client(limit=WAIT_SECONDS, timeout_milliseconds=40_000, ping_seconds=1)
        self.addCleanup(client.abandon)
        return client

    def assert_undisturbed(self, clients):
        """An election, or a member that leaves its leader, would have closed these connections."""
        for client in clients:
            self.assertEqual(rawclient.OK, client.call(rawclient.SYNC, rawclient.text("/")).error)

    def test_a_follower_that_misses_many_large_writes_rejoins(self):
        leader, other, behind = self.deploy()
        behind.kill()
        loads.overwrite(leader, loads.MANY_VALUES)
        self.start(behind)
        leader.kill()
        self.assertLessEqual(self.new_leader(other, behind).write(), self.serving(behind)[0].nodes())

    def deploy_with_slow_log_reads(self):
        """The last member is down, and the others need twice initLimit to find its position in their logs."""
        leader, other, behind = self.deploy("initLimit=2")
        loads.overwrite(behind, 80)
        behind.kill()
        # More than the history in memory.
        loads.write_small(other, 700)
        for host in (leader, other):
            host.disk.become(read_milliseconds=100)
        return leader, other, behind

    def test_a_follower_rejoins_although_the_leader_reads_its_log_slowly(self):
        leader, _, behind = self.deploy_with_slow_log_reads()
        written = leader.write()
        self.start(behind)
        self.assertEqual(written, behind.nodes())

    def test_a_quorum_forms_although_the_new_leader_reads_its_log_slowly(self):
        leader, _, behind = self.deploy_with_slow_log_reads()
        written = leader.write()
        leader.kill()
        self.start(behind)
        self.assertEqual(written, behind.nodes())

    def test_a_member_joins_although_much_is_written_during_its_snapshot(self):
        self.join_during(lambda leader: loads.overwrite(leader, loads.MANY_VALUES))

    def test_a_member_joins_although_the_leader_purges_during_its_snapshot(self):
        def write_until_purged(leader):
            for _ in range(2):
                before = leader.snapshots() - leader.unfinished_snapshots()
                wait(lambda before=before: loads.write_small(leader, 200) or not before & leader.snapshots(), "a purge")

        self.join_during(write_until_purged, "snapCount=100")

    def join_during(self, load, *settings):
        """Checks that an emptied member needs only one snapshot."""
        leader, _, joiner = self.deploy(*settings)
        loads.fill(leader, 20)
        joiner.kill()
        wipe(joiner)
        snapshots = leader.monitored("snap_count")
        joiner.narrow("1mbit")
        joiner.spawn()
        wait(lambda: leader.monitored("snap_count") > snapshots, "that the leader sends its tree")
        load(leader)
        joiner.narrow(None)
        self.serving()
        self.assertEqual(snapshots + 1, leader.monitored("snap_count"))
        self.assertEqual(leader.nodes(), joiner.nodes())

    def test_one_large_write_over_narrow_links_causes_no_election(self):
        leader, *followers = self.deploy()
        bystanders = [self.client(host) for host in self.hosts]
        for follower in followers:
            follower.narrow("3mbit", both_ways=True)
        loads.overwrite(leader, 1)
        loads.overwrite(followers[0], 1)
        self.assert_undisturbed(bystanders)

    def test_a_backlogged_follower_drops_a_client_before_its_session_expires(self):
        """Each direction has a backlog of 15 s, so the leader does not learn that the holder is alive."""
        # TCP's retransmission backoff can silence this congested link for longer than the default leaderTimeout.
        # The guarantee needs a session timeout of at least 6.4 s with this one.
        leader, follower, _ = self.deploy("syncLimit=60", "leaderTimeout=4000")
        holder = follower.client(timeout_milliseconds=7000, limit=WAIT_SECONDS)
        self.addCleanup(holder.abandon)
        self.assertEqual(rawclient.OK, holder.create("/lock", flags=rawclient.EPHEMERAL).error)
        rival, patient, uploader = self.client(leader), self.client(follower), self.client(follower)
        follower.narrow("1mbit", both_ways=True)
        for _ in range(2):
            uploader.send(rawclient.SET_DATA, rawclient.set_record("/", loads.VALUE))
        loads.overwrite(leader, 2)

        def sees_lock(client):
            return client.call(rawclient.EXISTS, rawclient.watch_record("/lock")).error == rawclient.OK

        def holds_lock():
            with contextlib.suppress(ConnectionError):
                return sees_lock(holder)
            return False

        # The holder's requests keep its session alive at the follower.
        wait(lambda: (holds_lock(), sees_lock(rival))[1] is False, "that the holder's session expires")
        self.assertEqual(rawclient.OK, rival.create("/lock", flags=rawclient.EPHEMERAL).error)
        self.assertFalse(holds_lock(), "two clients hold the lock")

        # A longer session stays connected, and its sync does not overtake the backlog.
        patient.send(rawclient.SYNC, rawclient.text("/"))
        patient.send(rawclient.EXISTS, rawclient.watch_record("/lock"))
        follower.narrow(None, both_ways=True)
        self.assertEqual(rawclient.OK, patient.receive().error)
        self.assertEqual(rival.session[0], patient.receive().body.stat()["ephemeralOwner"])

    def test_neither_a_failover_nor_a_shutdown_waits_for_a_snapshot(self):
        """At 16 MiB/s, this tree takes nine seconds."""
        leader, busy, behind = self.deploy("snapCount=200")
        loads.fill(leader, 160)
        loads.write_small(leader, 10)
        wait(lambda: behind.field("Zxid") == leader.field("Zxid"), "that all are up to date")
        behind.kill()
        # More than the history in memory, so that the follower needs the log.
        loads.write_small(leader, 700)
        writing = wait(busy.unfinished_snapshots, "that a snapshot is being written")
        leader.kill()
        self.start(behind)
        self.assertTrue(behind.write())
        self.assertEqual(writing, busy.unfinished_snapshots())
        busy.process.terminate()
        self.assertEqual(0, busy.process.wait(WAIT_SECONDS))
        self.assertIn("snapshot cancelled", busy.log_text())
        self.assertEqual(set(), busy.unfinished_snapshots())

    @only_in_full
    def test_a_bulk_load_through_followers_causes_no_election(self):
        _, *followers = self.deploy()
        bystanders = [self.client(host) for host in self.hosts]
        loads.bulk_load(followers)
        self.assert_undisturbed(bystanders)

    @only_in_full
    def test_a_pause_of_all_members_causes_no_election(self):
        self.deploy()
        bystanders = [self.client(host) for host in self.hosts]
        for seconds in (1.3, 1.7, 2.5, 5, 8):
            for number in (signal.SIGSTOP, signal.SIGCONT):
                for host in self.hosts:
                    host.process.send_signal(number)
                time.sleep(seconds if number == signal.SIGSTOP else 1)
        self.assert_undisturbed(bystanders)
