"""Partitions and sick disks under real processes. The simulator checks the limits on time; these check the order."""

import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import re
import select
import signal
import subprocess
import sys
import time
import unittest

import harness
import peers
from harness import loads, rawclient
from harness.deployment import WAIT_SECONDS, DeploymentCase, children, routes, wait
from harness.marks import CURATOR_JARS, FULL, needs_curator, needs_kazoo, only_in_full, timed
from harness.tls import JAVA
from harness.traced_thread import TracedThread, log_thread

kazoo = harness.optional("kazoo.client")
# Each test of partitions makes this many. A partition's number chooses its kind.
PARTITIONS = int(os.environ.get("AVIARY_PARTITIONS") or 1)
FIRST_PARTITION = int(os.environ.get("AVIARY_FIRST_PARTITION") or 0)
# For each of the campaign's eight ensembles.
CAMPAIGN_PARTITIONS = int(os.environ.get("AVIARY_PARTITIONS") or 25)
SESSION_SECONDS = (4, 10, 4, 30, 6)
LONGEST_PARTITION_SECONDS = 60
NARROW_RATE = "1mbit"
# At that rate each takes 0.4 s, and all of them longer than a session. A member reads them without throttling.
BACKLOG_VALUE, BACKLOG_VALUES = bytes(50_000), 36
HANG_MILLISECONDS = 600_000
# Longer than a test waits, so that only leaderTimeout can explain an election.
ENDLESS_SYNC_LIMIT = "syncLimit=1000"
# Fewer than a thread executes while it holds the lock of an event loop's tasks.
INSTRUCTIONS_PER_STEP = 40
TIME_LIMIT_SECONDS = 600 + LONGEST_PARTITION_SECONDS * (CAMPAIGN_PARTITIONS if FULL else PARTITIONS)


@needs_kazoo
@needs_curator
class PartitionCase(DeploymentCase):
    """Three lock holders and a reader are connected to a member that is cut off from the majority."""

    def spawn(self, *command):
        process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def partition_repeatedly(self, tick):
        self.hide_client_ports()
        self.deploy(f"tickTime={tick}", "maxSessionTimeout=40000")
        self.curator = self.spawn(*JAVA, *peers.java_class("CuratorHolder", CURATOR_JARS))
        for number in range(FIRST_PARTITION, FIRST_PARTITION + PARTITIONS):
            wait(lambda: all(host.accepts_writes() for host in self.hosts), "that all members are back")
            leader, *followers = self.serving()
            self.timeout = max(SESSION_SECONDS[number % len(SESSION_SECONDS)], 2 * tick // 1000)
            try:
                self.partition(number, leader, *self.choose_sides(number // 3, leader, followers))
            except Exception as error:
                raise AssertionError(f"partition {number}: {error}") from error

    def partition(self, number, leader, minority, backlogged):
        """The clients use the minority's last member. One or both directions fail, depending on the number."""
        victim, majority = minority[-1], [host for host in self.hosts if host not in minority]
        both = [route for host in minority for route in routes(host, majority)]
        # For a lone follower, a backlog in both directions takes the place of the complete cut.
        # Only a short session expires behind that backlog.
        is_congested = minority == backlogged and number % 3 == 0 and self.timeout <= 6
        cut = [] if is_congested else (both, both[::2], both[1::2])[number % 3]
        for host in backlogged:
            host.narrow(NARROW_RATE, both_ways=True)
        if backlogged:
            self.read_behind_a_backlog(leader, backlogged[0])
        with contextlib.ExitStack() as stack:
            job, states = self.hold_locks(number, victim, stack)
            reader = stack.enter_context(self.connected(victim))
            sources = [victim, leader] if is_congested else [leader] if backlogged else []
            writers = [stack.enter_context(self.connected(host)) for host in sources]
            for writer in writers * BACKLOG_VALUES:
                writer.send(rawclient.SET_DATA, rawclient.set_record("/", BACKLOG_VALUE))
            time.sleep(random.Random(number).random())
            with self.dropping(cut):
                successor = self.new_leader(*majority)
                with self.fresh_read(reader, successor.write()):
                    self.assert_holders_stop_first(number, successor, job, states)
                    for host in backlogged:
                        host.narrow(None, both_ways=True)

    def read_behind_a_backlog(self, leader, follower):
        with self.connected(follower) as reader:
            loads.overwrite(leader, 2, BACKLOG_VALUE)
            self.assertLessEqual(leader.write(), children(reader), "a sync overtook the backlog")

    @staticmethod
    @contextlib.contextmanager
    def connected(host):
        client = loads.connect(host)
        with contextlib.closing(client.socket):
            yield client

    @contextlib.contextmanager
    def fresh_read(self, reader, written):
        """Sends a sync and a read, and checks the replies afterwards. Being disconnected is a right answer."""
        with contextlib.suppress(ConnectionError):
            reader.send(rawclient.SYNC, rawclient.text("/"))
            reader.send(rawclient.GET_CHILDREN2, rawclient.watch_record("/"))
        yield
        with contextlib.suppress(ConnectionError):
            self.assertEqual(rawclient.OK, reader.receive().error)
            body = reader.receive().body
            self.assertLessEqual(written, {body.text() for _ in range(body.unpack(">i"))}, "a stale read after a sync")

    def hold_locks(self, number, host, stack):
        """Returns the job of `aviary lock` in /proc, and a list that receives the times of kazoo's states."""
        print(host.hosts, f"/curator{number}", self.timeout * 1000, file=self.curator.stdin, flush=True)
        self.assertEqual("held\n", self.curator.stdout.readline())
        holder = kazoo.KazooClient(host.hosts, timeout=self.timeout)
        stack.callback(holder.close)
        stack.callback(holder.stop)
        holder.start()
        holder.Lock(f"/kazoo{number}").acquire()
        states = [(time.monotonic(), "CONNECTED")]
        holder.add_listener(lambda state: states.append((time.monotonic(), state)))
        command = self.spawn(harness.BIN / "aviary", "lock", "--server", host.hosts, "--session-timeout",
                             str(self.timeout), f"/aviary{number}", "--", "sh", "-c", "echo $$; exec sleep 600")
        return pathlib.Path("/proc", str(int(command.stdout.readline()))), states

    def assert_holders_stop_first(self, number, leader, job, states):
        rival, freed = leader.client(limit=WAIT_SECONDS), {}

        def all_are_free():
            time.sleep(0.02)
            for kind in {"aviary", "kazoo", "curator"} - freed.keys():
                reply = rival.call(rawclient.GET_CHILDREN2, rawclient.watch_record(f"/{kind}{number}"))
                if reply.error == rawclient.NO_NODE or reply.body.unpack(">i") == 0:
                    freed[kind] = time.monotonic()
                    self.assertFalse(kind == "aviary" and job.exists(), "the job runs without its lock")
            return len(freed) == 3

        wait(all_are_free, "that the holders' sessions expire")
        rival.close_session()
        state = [state for at, state in states if at < freed["kazoo"]][-1]
        self.assertNotEqual("CONNECTED", state, "kazoo holds a lock that is free")
        self.assertLess(float(self.curator.stdout.readline()), freed["curator"], "Curator held a lock that was free")


@timed
class Partitions(PartitionCase):
    """The leader or a follower is alone, with or without a backlog on the way to followers."""

    def test_with_ticks_of_500_ms_locks_stay_exclusive_and_reads_fresh(self):
        self.partition_repeatedly(500)

    def test_with_ticks_of_2000_ms_locks_stay_exclusive_and_reads_fresh(self):
        self.partition_repeatedly(2000)

    def test_with_ticks_of_3000_ms_locks_stay_exclusive_and_reads_fresh(self):
        self.partition_repeatedly(3000)

    @staticmethod
    def choose_sides(kind, leader, followers):
        """Returns the minority, and the members with a backlog."""
        one = followers[:1]
        return (([leader], []), ([leader], followers), (one, one), (one, []))[kind % 4]


@timed
@only_in_full
class FiveMembers(PartitionCase):
    """The minority is the old leader, and a follower that still receives its backlog."""

    host_count = 5

    def test_with_ticks_of_2000_ms_locks_stay_exclusive_and_reads_fresh(self):
        self.partition_repeatedly(2000)

    @staticmethod
    def choose_sides(kind, leader, followers):
        follower = followers[kind % len(followers)]
        return [leader, follower], [follower]


@only_in_full
@needs_kazoo
@needs_curator
class Campaign(unittest.TestCase):
    def test_guarantees_hold_through_many_concurrent_partitions(self):
        """The ensembles mostly wait for timeouts. Each has a process, and thus a network, of its own."""
        tests = [*(f".Partitions.test_with_ticks_of_{tick}_ms" for tick in (500, 2000, 3000)), ".FiveMembers."]
        # The second of each pair begins with other kinds.
        lanes = list(itertools.product(tests, (0, 102)))

        def run(number):
            test, first = lanes[number]
            # Spreads the starts of Java.
            time.sleep(2 * number)
            variables = {"AVIARY_PARTITIONS": str(CAMPAIGN_PARTITIONS), "AVIARY_FIRST_PARTITION": str(first)}
            command = [sys.executable, "-m", "unittest", "-k", test, __name__]
            return subprocess.run(command, env=os.environ | variables, check=False,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout

        with concurrent.futures.ThreadPoolExecutor(len(lanes)) as pool:
            outputs = list(pool.map(run, range(len(lanes))))
        if all("\nOK (skipped" in output for output in outputs):
            self.skipTest("the tests of partitions are skipped")
        failures = [output for output in outputs if not re.search(r"Ran 1 test in .*\n\nOK\n", output)]
        if failures:
            self.fail(f"{len(failures)} of {len(lanes)} ensembles failed\n" + "".join(failures))
        print(f"{len(lanes) * CAMPAIGN_PARTITIONS} partitions: never two holders, and no stale read", flush=True)


@timed
class GrayFailures(DeploymentCase):
    def assert_replaced(self, kind, since, others):
        successor = self.new_leader(*others)
        written = successor.write()
        print(f"{kind} was replaced after {time.monotonic() - since:.2f} s", flush=True)
        return written

    def test_a_frozen_leader_is_replaced(self):
        leader, *others = self.deploy(ENDLESS_SYNC_LIMIT)
        leader.process.send_signal(signal.SIGSTOP)
        written = self.assert_replaced("a frozen leader", time.monotonic(), others)
        leader.process.send_signal(signal.SIGCONT)
        wait(lambda: leader.mode() == "follower", "that the old leader follows")
        self.assertEqual(written, leader.nodes())

    def test_a_leader_whose_core_is_blocked_is_replaced(self):
        """The log's thread is stopped while it holds a lock that the main loop needs. No other thread is stopped."""
        leader, *others = self.deploy(ENDLESS_SYNC_LIMIT)
        loads.overwrite(leader, 1)
        # The leader's client loops answer reads by themselves, but a follower's sync needs its main loop.
        reader = loads.connect(others[0])
        self.addCleanup(reader.abandon)

        def is_answered(*request):
            reader.send(*request)
            is_prompt = select.select([reader.socket], [], [], 0.05)[0]
            # The follower holds the request through an election, and the next leader answers it.
            reader.receive()
            return is_prompt or not any(host.mode() == "leader" for host in others)

        with TracedThread(log_thread(leader.process)) as thread:
            # The thread will take the lock to report that this write is durable.
            request = (rawclient.SET_DATA, rawclient.set_record("/", b""))
            blocked = time.monotonic()
            while is_answered(*request):
                request = (rawclient.SYNC, rawclient.text("/"))
                thread.step(INSTRUCTIONS_PER_STEP)
                blocked = time.monotonic()
            written = self.assert_replaced("a leader with a blocked core", blocked, others)
        wait(lambda: leader.mode() == "follower", "that the old leader follows")
        self.assertEqual(written, leader.nodes())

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
