"""One member's disk is slow or hangs, so its tree is ahead of its log."""

import json
import statistics
import subprocess
import time

import harness
from harness import feed, rawclient
from harness.deployment import DeploymentCase, wait
from harness.marks import only_in_full, timed
from harness.process_faults import FROZEN
from harness.secured import kill

# The member keeps serving for the whole test, however far its disk lags.
ENDLESS_SYNC_LIMIT = "syncLimit=1000"


def write(client):
    if client.call(rawclient.SET_DATA, rawclient.set_record("/", b"")).error:
        raise AssertionError("the write failed")


@timed
class AheadOfTheLog(DeploymentCase):
    def changes(self, host):
        run = self.aviary("changes", "/", "--once", "--server", host.hosts, "--cursor-file", self.folder / "cursor",
                          *feed.SUPER)
        return [json.loads(line) for line in run.stdout.splitlines()]

    def test_a_crash_with_the_tree_a_backup_and_a_cursor_ahead_of_the_log_is_no_damage(self):
        # Snapshots fall due while the log is frozen.
        self.deploy(harness.SUPER_DIGEST, ENDLESS_SYNC_LIMIT, "snapCount=10")
        written = self.write_to_all()
        for position in (0, 1):
            hosts = self.serving()
            sick = hosts.pop(position)
            sick.disk.become(sync_milliseconds=FROZEN)
            written |= sick.write(30)
            backup = self.folder / f"backup{position}"
            self.aviary("backup", backup, "--server", sick.hosts, *feed.SUPER)
            self.changes(hosts[0])
            kill(*self.hosts)
            sick.disk.become()
            # With the third member down, a damaged one could not make a quorum.
            self.start(sick, hosts[0])
            self.assertEqual(written, sick.nodes())
            # The cursor is accepted, and only the sessions of this test have ended since.
            self.assertEqual({"progress", "closeSession"}, {line["type"] for line in self.changes(sick)})
            self.aviary("data", "verify", backup)
            self.start(hosts[1])

    def test_the_feed_waits_for_a_slow_disk(self):
        _, slow, _ = self.deploy(harness.SUPER_DIGEST)
        self.changes(slow)
        slow.disk.become(sync_milliseconds=300)
        self.assertEqual(rawclient.OK, slow.client().create("/unsynced").error)
        self.assertIn("/unsynced", json.dumps(self.changes(slow)))

    def test_a_backup_of_the_files_waits_for_the_log_or_is_not_in_sync(self):
        _, slow, _ = self.deploy(ENDLESS_SYNC_LIMIT)
        for milliseconds, is_in_sync in ((300, True), (FROZEN, False)):
            slow.disk.become(sync_milliseconds=milliseconds)
            slow.write(5)
            run = subprocess.run([harness.BIN / "aviary", "backup", slow.configuration,
                                  self.folder / f"backup{milliseconds}", "--json"], capture_output=True, check=False)
            self.assertEqual(0 if is_in_sync else 1, run.returncode, run.stderr)
            report = json.loads(run.stdout)
            self.assertEqual((is_in_sync, is_in_sync), (report["inSync"], report["lastZxid"] == slow.field("Zxid")))
        slow.disk.become()

    def test_a_session_expires_while_only_the_leaders_disk_hangs(self):
        leader, follower, _ = self.deploy(ENDLESS_SYNC_LIMIT)
        leader.disk.become(sync_milliseconds=FROZEN)
        written = follower.write()
        leader.wait_for_log("the disk is stalled")
        holder = follower.client(timeout_milliseconds=4000)
        holder.create("/lock", flags=rawclient.EPHEMERAL)
        holder.abandon()
        wait(lambda: follower.nodes() == written, "the session's expiry")
        leader.disk.become()


@timed
@only_in_full
class Benchmark(DeploymentCase):
    @staticmethod
    def median_write(host):
        client, times, end = host.client(), [], time.monotonic() + 1.5
        while (start := time.monotonic()) < end:
            write(client)
            times.append(time.monotonic() - start)
        client.close_session()
        return statistics.median(times)

    def test_one_slow_disk_causes_no_election(self):
        """Prints the median write at each member, as a multiple of that without a slow disk."""
        hosts = self.deploy()
        epoch = hosts[0].epoch()
        usual = {host: self.median_write(host) for host in hosts}
        for slow in hosts[:2]:
            for milliseconds in (20, 100, 500):
                slow.disk.become(sync_milliseconds=milliseconds)
                ratios = [f"{self.median_write(host) / usual[host]:.2f}" for host in hosts]
                print(f"{slow.mode()}, {milliseconds} ms:", *ratios, flush=True)
            slow.disk.become()
        self.assertEqual(epoch, hosts[0].epoch())
