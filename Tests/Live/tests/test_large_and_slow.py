"""Load, large values, snapshots and narrow links slow an ensemble down, and never stop it.

Members have default timeouts, and TLS as `aviary init` sets it up.
"""

import concurrent.futures
import signal
import subprocess
import time

import harness
from harness import rawclient
from harness.deployment import WAIT_SECONDS, wait
from harness.marks import only_in_full
from harness.secured import SecuredCase, wipe

VALUE = b"x" * 950_000
# Together they exceed the send queue of a link between members.
MANY_VALUES = 300


class LargeAndSlow(SecuredCase):
    def deploy(self, *settings):
        self.configure(self.hosts, self.hosts, "tickTime=2000", "initLimit=10", "syncLimit=5", *settings)
        return self.start(*self.hosts)

    def limit(self, host, rate, both_ways=False):
        """Narrows the link to a member; no rate restores it."""
        qdisc = ["tbf", "rate", rate, "burst", "32kb", "latency", "50ms"] if rate else ["pfifo"]
        subprocess.run(["tc", "qdisc", "replace", "dev", f"host{host.number}", "root", *qdisc], check=True)
        if both_ways:
            enter = ["nsenter", "--net", "--target", str(host.keeper.pid)]
            subprocess.run([*enter, "tc", "qdisc", "replace", "dev", "eth0", "root", *qdisc], check=True)

    def client(self, host):
        client = host.client(limit=WAIT_SECONDS, timeout_milliseconds=40_000, ping_seconds=1)
        self.addCleanup(client.abandon)
        return client

    def overwrite(self, host, count):
        client = self.client(host)
        for _ in range(count):
            self.assertEqual(rawclient.OK, client.call(rawclient.SET_DATA, rawclient.set_record("/", VALUE)).error)

    def fill(self, host, count):
        client = self.client(host)
        for number in range(count):
            self.assertEqual(rawclient.OK, client.create(f"/large{number}", VALUE).error)

    def assert_undisturbed(self, clients):
        """An election, or a member that leaves its leader, would have closed these connections."""
        for client in clients:
            self.assertEqual(rawclient.OK, client.call(rawclient.SYNC, rawclient.text("/")).error)

    def test_a_follower_that_misses_many_large_writes_rejoins(self):
        leader, other, behind = self.deploy()
        behind.kill()
        self.overwrite(leader, MANY_VALUES)
        self.start(behind)
        leader.kill()
        self.assertLessEqual(self.new_leader(other, behind).write(), self.serving(behind)[0].nodes())

    def test_a_member_joins_although_much_is_written_during_its_snapshot(self):
        leader, _, joiner = self.deploy()
        self.fill(leader, 20)
        joiner.kill()
        wipe(joiner)
        snapshots = leader.monitored("snap_count")
        self.limit(joiner, "1mbit")
        joiner.spawn()
        wait(lambda: leader.monitored("snap_count") > snapshots, "that the leader sends its tree")
        self.overwrite(leader, MANY_VALUES)
        self.limit(joiner, None)
        self.serving()
        self.assertEqual(snapshots + 1, leader.monitored("snap_count"))
        self.assertEqual(leader.nodes(), joiner.nodes())

    def test_one_large_write_over_narrow_links_causes_no_election(self):
        leader, *followers = self.deploy()
        bystanders = [self.client(host) for host in self.hosts]
        for follower in followers:
            self.limit(follower, "3mbit", both_ways=True)
        self.overwrite(leader, 1)
        self.overwrite(followers[0], 1)
        self.assert_undisturbed(bystanders)

    def test_neither_a_failover_nor_a_shutdown_waits_for_a_snapshot(self):
        """At 16 MiB/s, this tree takes nine seconds."""
        leader, busy, behind = self.deploy("snapCount=200")
        client = self.client(leader)

        def write_small(count):
            for _ in range(count):
                client.send(rawclient.SET_DATA, rawclient.set_record("/", b""))
            for _ in range(count):
                client.receive()

        def unfinished():
            return {file for file in busy.data.glob("version-2/*snapshot.*") if not file.name.startswith("snapshot.")}

        self.fill(leader, 160)
        write_small(10)
        wait(lambda: behind.field("Zxid") == leader.field("Zxid"), "that all are up to date")
        behind.kill()
        # More than the history in memory, so that the follower needs the log.
        write_small(700)
        writing = wait(unfinished, "that a snapshot is being written")
        leader.kill()
        self.start(behind)
        self.assertTrue(behind.write())
        self.assertEqual(writing, unfinished())
        busy.process.terminate()
        self.assertEqual(0, busy.process.wait(WAIT_SECONDS))
        self.assertIn("snapshot cancelled", busy.log_text())
        self.assertEqual(set(), unfinished())

    @only_in_full
    def test_a_bulk_load_through_followers_causes_no_election(self):
        _, *followers = self.deploy()
        bystanders = [self.client(host) for host in self.hosts]
        creates = [(rawclient.CREATE, rawclient.create_record(f"/@@@/{number}", b"")) for number in range(10_000)]
        multi = rawclient.multi_record([(rawclient.CREATE, rawclient.create_record("/@@@", b"")), *creates])

        def load(number):
            client = self.client(followers[number % 2])
            for part in range(5):
                client.send(rawclient.MULTI, multi.replace(b"@@@", b"%02d%d" % (number, part)))
            return [client.receive().error for _ in range(5)]

        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            self.assertEqual([[rawclient.OK] * 5] * 20, list(pool.map(load, range(20))))
        self.assert_undisturbed(bystanders)

    @only_in_full
    def test_a_pause_of_all_members_causes_no_election(self):
        self.deploy()
        bystanders = [self.client(host) for host in self.hosts]
        for seconds in (1.3, 1.7, 2.5):
            for number in (signal.SIGSTOP, signal.SIGCONT):
                for host in self.hosts:
                    host.process.send_signal(number)
                time.sleep(seconds if number == signal.SIGSTOP else 1)
        self.assert_undisturbed(bystanders)


if __name__ == "__main__":
    harness.main()
