"""Three members carry the workload of Benchmarks/site.h through snapshots, restarts, a bulk load and a narrow link.

Members have default timeouts, and TLS between them. The times are printed, not asserted. The tree has four million
nodes with `Scripts/test --full`; AVIARY_SITE_NODES sets another size.
"""

import contextlib
import json
import os
import socket
import subprocess
import time

import harness
from harness import loads, process_faults
from harness.marks import FULL, alone, not_in_ci
from harness.secured import ADMIN_PORT, DEFAULT_TIMEOUTS, SecuredCase, wipe

NODES = int(os.environ.get("AVIARY_SITE_NODES") or (4_000_000 if FULL else 50_000))
CONNECTIONS, IN_FLIGHT = (226, 16) if FULL else (24, 4)
SESSION_MILLISECONDS = 10_000 if FULL else 30_000
CAPACITY_SECONDS = 10 if FULL else 1
# In the long form, this exceeds syncLimit and the session timeout.
NARROW_SECONDS = 25 if FULL else 2
BULK_LOAD = {} if FULL else {"connections": 4, "multis": 2}
NARROW_MEGABITS = 10
# A third of the requests are multis of about 1,000 bytes, which reach each follower with headers and a commit.
REPLICATED_BYTES_PER_REQUEST = 450
# It takes half of the narrow link.
NARROW_RATE = NARROW_MEGABITS * 1_000_000 / 8 / REPLICATED_BYTES_PER_REQUEST / 2
LONGEST_EVENT_SECONDS = 600 if FULL else 90
SETTINGS = ("maxClientCnxns=0", "preAllocSize=65536", "admin.snapshot.enabled=true", "admin.rateLimiterIntervalInMS=0",
            harness.SUPER_DIGEST)
TIME_LIMIT_SECONDS = 600 + 3 * LONGEST_EVENT_SECONDS


def wait(condition, what):
    """Pauses between attempts, so as not to add to the load."""
    return harness.wait_until(lambda: condition() or time.sleep(0.04), LONGEST_EVENT_SECONDS, what)


@alone
@not_in_ci
class LargeSite(SecuredCase):
    def setUp(self):
        super().setUp()
        self.zkload = self.folder / "zkload"
        source = harness.ROOT / "Benchmarks/zkload.c"
        subprocess.run([process_faults.compiler(), "-O1", "-o", self.zkload, source], check=True)
        self.configure(self.hosts, self.hosts, *DEFAULT_TIMEOUTS, *SETTINGS)
        self.leader, *self.followers = self.start(*self.hosts)
        self.epoch = self.leader.epoch()

    def test_only_the_death_of_the_leader_causes_an_election_and_no_session_is_lost(self):
        self.fill()
        self.rate = self.measure_capacity() / 2
        self.snapshot_on_each_member()
        self.restart(self.followers[0])
        self.empty(self.followers[1])
        with self.paced("a bulk load through followers"):
            loads.bulk_load(self.followers, **BULK_LOAD)
        self.narrow_the_link_to(self.followers[0])
        self.assert_equal_trees(self.hosts)
        self.kill_the_leader_during_a_snapshot()
        self.assert_equal_trees(self.followers)

    # Events

    def fill(self):
        row = self.result(self.generate([self.leader], "-w", "site-fill"))
        print(f"fill: {row['nodes']:,} nodes in {row['seconds']:.1f} s", flush=True)
        self.assert_equal_trees(self.hosts)
        self.assertGreater(int(self.leader.field("Node count")), NODES)

    def measure_capacity(self):
        row = self.result(self.generate(self.hosts, "-w", "site", "-u", CAPACITY_SECONDS / 5, "-t", CAPACITY_SECONDS))
        self.report("full speed", row)
        self.assertEqual(0, row["lost"])
        self.assert_no_election()
        return row["ops_per_s"]

    def snapshot_on_each_member(self):
        with self.paced("a snapshot on each member"):
            finished = {host: host.snapshots() - host.unfinished_snapshots() for host in self.hosts}
            self.begin_snapshots(*self.hosts)
            wait(lambda: all(host.snapshots() - host.unfinished_snapshots() - finished[host] for host in self.hosts),
                 "that the snapshots are complete")

    def restart(self, follower):
        with self.paced("a restart", stopped=[follower]):
            self.begin_snapshots(follower)
            began = time.monotonic()
            self.assertEqual(0, follower.terminate(LONGEST_EVENT_SECONDS))
            print(f"SIGTERM during a snapshot: exited after {time.monotonic() - began:.2f} s", flush=True)
            self.assertEqual(set(), follower.unfinished_snapshots())
            self.rejoin(follower)

    def empty(self, follower):
        with self.paced("an emptied member", stopped=[follower]):
            follower.kill()
            wipe(follower)
            self.rejoin(follower)

    def narrow_the_link_to(self, follower):
        with self.paced(f"a link of {NARROW_MEGABITS} Mbit/s", rate=min(self.rate, NARROW_RATE)):
            follower.narrow(f"{NARROW_MEGABITS}mbit", both_ways=True)
            time.sleep(NARROW_SECONDS)
            follower.narrow(None, both_ways=True)

    def kill_the_leader_during_a_snapshot(self):
        with self.paced("the leader killed during a snapshot", stopped=self.hosts):
            written = self.leader.write()
            self.begin_snapshots(*self.hosts)
            self.leader.kill()
            self.leader = self.new_leader(*self.followers)
            self.epoch = wait(lambda: self.leader.accepts_writes() and self.leader.epoch(), "that writes resume")
        self.assertLessEqual(written, self.leader.nodes())

    def begin_snapshots(self, *hosts):
        """Returns when each of them has begun to write one."""
        before = {host: host.snapshots() for host in hosts if not host.unfinished_snapshots()}
        for host in before:
            # The response comes only when the snapshot is complete.
            connection = socket.create_connection((host.ip, ADMIN_PORT))
            self.addCleanup(connection.close)
            connection.sendall(f"GET /commands/snapshot?streaming=false HTTP/1.1\r\nHost: {host.ip}\r\n"
                               f"Authorization: digest {harness.SUPER_USER}\r\n\r\n".encode())
        wait(lambda: all(host.snapshots() - names for host, names in before.items()), "that the snapshots begin")

    def rejoin(self, follower):
        follower.spawn()
        wait(lambda: follower.mode() and follower.accepts_writes(), f"that member {follower.number} has caught up")

    # The load

    @contextlib.contextmanager
    def paced(self, event, rate=None, stopped=()):
        """Runs the workload during an event. Only the clients of `stopped` members may be disconnected, once each."""
        process = self.generate(
            self.hosts, "-w", "site", "-R", rate or self.rate, "-u", 0, "-t", 2 * LONGEST_EVENT_SECONDS, "-y")
        self.assertEqual("ready\n", process.stderr.readline())
        yield
        process.terminate()
        row = self.result(process)
        self.report(event, row)
        # Connections take the members in turn.
        affected = sum(self.hosts[number % len(self.hosts)] in stopped for number in range(CONNECTIONS))
        self.assertLessEqual(row["lost"], affected, f"connections lost during {event}")
        self.assert_no_election()

    def generate(self, hosts, *words):
        words = ("-a", ",".join(host.hosts for host in hosts), "-n", NODES, "-c", CONNECTIONS, "-d", IN_FLIGHT,
                 "-k", SESSION_MILLISECONDS, *words)
        process = subprocess.Popen(
            [self.zkload, *map(str, words)], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def result(self, process):
        """zkload fails if a session expires, or a reply is out of order."""
        output, errors = process.communicate(timeout=LONGEST_EVENT_SECONDS)
        self.assertEqual(0, process.returncode, output + errors)
        row = json.loads(output)
        self.assertEqual(0, row["errors"], row)
        return row

    @staticmethod
    def report(event, row):
        pace = f" of {row['rate']:,}" if "rate" in row else ""
        print(f"{event}: {row['seconds']:.1f} s, {row['ops_per_s']:,}{pace} requests/s, "
              f"p99 {row['p99_us'] / 1000:.0f} ms, longest gap between writes {row['write_gap_ms']} ms, "
              f"{row['lost']} connections and {row['expired']} sessions lost", flush=True)

    # Checks

    def assert_no_election(self):
        self.assertEqual(("leader", self.epoch), (self.leader.mode(), self.leader.epoch()))

    def assert_equal_trees(self, hosts):
        for host in hosts:
            # It waits for the member to apply all earlier writes.
            loads.write_small(host, 1)
        self.assertEqual(1, len({host.field("Node count") for host in hosts}))
        self.assertEqual({0}, {host.monitored("digest_mismatches_count") for host in hosts})
