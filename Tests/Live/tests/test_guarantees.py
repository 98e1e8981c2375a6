"""Partitions and sick disks under real processes. The simulator checks the limits on time; these check the order."""

import contextlib
import logging
import os
import pathlib
import queue
import random
import subprocess
import time

import harness
import peers
from harness import rawclient
from harness.deployment import WAIT_SECONDS, DeploymentCase, children, wait
from harness.marks import CURATOR_JARS, FULL, needs_curator, needs_kazoo
from harness.tls import JAVA

kazoo = harness.optional("kazoo.client")
# For each tickTime.
PARTITIONS = int(os.environ.get("AVIARY_PARTITIONS") or (67 if FULL else 1))
HANG_MILLISECONDS = 600_000


def routes(host, others):
    return [route for other in others for route in ((host, other), (other, host))]


@needs_kazoo
@needs_curator
class Partitions(DeploymentCase):
    """Three lock holders and a reader are connected to a leader that is cut off from its followers."""

    def test_with_ticks_of_500_ms(self):
        self.partition_repeatedly(500)

    def test_with_ticks_of_2000_ms(self):
        self.partition_repeatedly(2000)

    def test_with_ticks_of_3000_ms(self):
        self.partition_repeatedly(3000)

    def spawn(self, *command):
        process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def partition_repeatedly(self, tick):
        self.deploy(f"tickTime={tick}")
        curator = self.spawn(*JAVA, *peers.java_class("CuratorHolder", CURATOR_JARS))
        for number in range(PARTITIONS):
            self.partition(number, curator, timeout=max(4, 2 * tick // 1000))

    def partition(self, number, curator, timeout):
        leader, *others = self.serving()
        print(leader.hosts, f"/curator{number}", timeout * 1000, file=curator.stdin, flush=True)
        self.assertEqual("held\n", curator.stdout.readline())
        holder = kazoo.KazooClient(leader.hosts, timeout=timeout)
        holder.start()
        holder.Lock(f"/kazoo{number}").acquire()
        suspensions = queue.Queue()
        holder.add_listener(lambda _: suspensions.put(time.monotonic()))
        command = self.spawn(harness.BIN / "aviary", "lock", "--server", leader.hosts, "--session-timeout",
                             str(timeout), f"/aviary{number}", "--", "sh", "-c", "echo $$; exec sleep 600")
        job = pathlib.Path("/proc", command.stdout.readline().strip())
        reader = leader.client(limit=WAIT_SECONDS)
        time.sleep(random.Random(number).random())

        both = routes(leader, others)
        with self.dropping((both, both[::2], both[1::2])[number % 3]):
            successor = self.new_leader(*others)
            written = successor.write()
            with contextlib.suppress(OSError):
                self.assertLessEqual(written, children(reader), "a stale read after a sync")
            rival, freed = successor.client(), {}

            def all_are_free():
                for kind in {"aviary", "kazoo", "curator"} - freed.keys():
                    reply = rival.call(rawclient.GET_CHILDREN2, rawclient.watch_record(f"/{kind}{number}"))
                    if reply.error == rawclient.NO_NODE or reply.body.unpack(">i") == 0:
                        freed[kind] = time.monotonic()
                        self.assertFalse(kind == "aviary" and job.exists(), "the job runs without its lock")
                return len(freed) == 3

            wait(all_are_free, "that the holders' sessions expire")
            self.assertLess(suspensions.get(timeout=WAIT_SECONDS), freed["kazoo"])
            self.assertLess(float(curator.stdout.readline()), freed["curator"])
            rival.close_session()
        reader.abandon()
        holder.stop()
        holder.close()


class GrayFailures(DeploymentCase):
    def test_a_leader_with_a_hanging_disk_commits_with_its_followers_and_then_steps_down(self):
        leader, *others = self.deploy("syncLimit=3")
        epoch = leader.epoch()
        leader.disk.become(sync_milliseconds=HANG_MILLISECONDS)
        written = leader.write(20)
        self.assertEqual(epoch, others[0].epoch())
        self.assertEqual(written, self.new_leader(*others).nodes())
        self.assertIsNone(leader.mode())

    def test_a_follower_with_a_hanging_disk_stays_current_until_it_leaves(self):
        leader, sick, _ = self.deploy("syncLimit=3")
        reader = sick.client()
        sick.disk.become(sync_milliseconds=HANG_MILLISECONDS)
        self.assertEqual(leader.write(20), children(reader))
        wait(lambda: not sick.mode(), "that it stops serving")

    def test_a_leader_whose_quorum_port_is_blocked_is_not_elected_again(self):
        leader, *others = self.deploy()
        with self.dropping([(other, leader) for other in others], "ipproto tcp dport 2888"):
            self.assertEqual(self.new_leader(*others).write(), self.serving()[-1].nodes())

    def test_silent_election_links_are_closed_and_dialled_again(self):
        first, second, third = self.deploy()
        with self.dropping(routes(first, [second, third]) + routes(second, [third])):
            for host in self.hosts:
                host.wait_for_log("election link down")
        self.serving()

    def test_a_longer_leader_timeout_rides_out_a_hiccup(self):
        leader, *others = self.deploy("leaderTimeout=10000")
        client = others[0].client()
        with self.dropping(routes(leader, others)):
            time.sleep(2)
        self.assertEqual(rawclient.OK, client.create("/after").error)


if __name__ == "__main__":
    logging.disable()
    harness.LONGEST_TEST_SECONDS += 30 * PARTITIONS
    harness.main()
