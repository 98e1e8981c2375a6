"""One ensemble of Scripts/campaign mixed. Its leader is killed repeatedly while clients write on an overloaded
machine."""
import contextlib
import math
import os
import re
import statistics
import subprocess
import sys
import time

import harness
from harness import ensembles
from harness.steady_writer import SteadyWriter

# `initLimit` is ten seconds: a failed election shows as a gap of that length.
SETTINGS = ('tickTime=500', 'initLimit=20', 'syncLimit=10')
WRITERS = 3
WRITES_BETWEEN_KILLS = 15
LONGEST_WAIT_SECONDS = 45.0
# Apache ZooKeeper may take most of it to start on an overloaded machine.
LONGEST_RESTART_SECONDS = 120.0
# Logged when a member has connected to a leader.
JOINED = re.compile('connected to the leader|Successfully connected to leader')
# ZOOKEEPER-4394: a follower of Apache ZooKeeper 3.8.0 crashes while it synchronizes, and joins again.
# Matches once it has, and captures the port of the leader under which it crashed.
REJOINED_AFTER_CRASH = re.compile(
    r'connected to leader, using address: \S+:(\d+)\n(?:(?!.*connected to leader).*\n)*?'
    r'.*NullPointerException.*"pif" is null(?=(?:.*\n)*?.*connected to leader)')
ALWAYS_BUSY = 'while True: pass'


@contextlib.contextmanager
def busy_machine():
    """Keeps a process running on each core."""
    processes = [subprocess.Popen([sys.executable, '-c', ALWAYS_BUSY]) for _ in range(os.cpu_count() or 1)]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()


class MixedRun:
    """`gaps` has the seconds from each kill to the next acknowledged write, and `faults` a line for each
    violation."""

    def __init__(self, kinds, has_reconfig, directory=None):
        self.kinds, self.has_reconfig = kinds, has_reconfig
        self.gaps, self.faults = [], []
        self.rejoined = self.crashed = self.lost = 0
        self.trees = 'not compared'
        settings = (*SETTINGS, f'reconfigEnabled={str(has_reconfig).lower()}')
        self.ensemble = ensembles.Ensemble(kinds, settings=settings, directory=directory)
        self.writers = [SteadyWriter(self.ensemble.members, number) for number in range(WRITERS)]

    def run(self, kills, show=lambda: None):
        """Ends early if no new leader is elected. Calls `show` before each kill."""
        try:
            self.ensemble.start()
            for writer in self.writers:
                writer.start()
            before = self.joins_and_crashes()
            for _ in range(kills):
                show()
                self.kill_the_leader()
                after = self.joins_and_crashes()
                self.count_rejoins(joins=after[0] - before[0], crashes=after[1] - before[1])
                before = after
            self.compare()
        except (harness.TooLong, harness.StartRefused, AssertionError, OSError) as error:
            self.faults.append(f'{type(error).__name__}: {error}')

    def kill_the_leader(self):
        with busy_machine():
            self.write_some()
            leader = self.ensemble.wait_for_leader()
            epoch, killed = leader.zxid() >> 32, time.monotonic()
            leader.kill()
            self.gaps.append(math.inf)
            first = harness.wait_until(lambda: self.first_write_after(epoch), LONGEST_WAIT_SECONDS,
                                       f'that a leader succeeds member {leader.identity} ({leader.kind})')
            self.gaps[-1] = first - killed
        leader.spawn()
        self.wait_until_all_follow()

    def count_rejoins(self, joins: int, crashes: int) -> None:
        # In a failover, every member but the new leader connects once.
        rejoins = joins - (len(self.kinds) - 1)
        crashed = min(rejoins, crashes)
        self.crashed += crashed
        self.rejoined += rejoins - crashed

    def write_some(self):
        for writer in self.writers:
            writer.wait_for_more(WRITES_BETWEEN_KILLS, LONGEST_WAIT_SECONDS)

    def first_write_after(self, epoch):
        """The time at which the first write of a later epoch was acknowledged, or nil."""
        return min((at for writer in self.writers for at, zxid in list(writer.acknowledged.values())
                    if zxid >> 32 > epoch), default=None)

    def wait_until_all_follow(self):
        def all_follow():
            leader = self.ensemble.leader()
            return leader and f'zk_synced_followers\t{len(self.kinds) - 1}' in leader.try_words('mntr')
        harness.wait_until(all_follow, LONGEST_RESTART_SECONDS, 'that all other members follow the leader')

    def joins_and_crashes(self) -> tuple[int, int]:
        """Counts only crashes under an Apache leader, because Aviary must not provoke the crash."""
        members = self.ensemble.members
        ports = {self.ensemble.quorum_ports[one.identity] for one in members if one.kind != ensembles.AVIARY}
        # Both counts come from one read, because a follower may be rejoining right now.
        logs = [one.log_text() for one in members]
        return (sum(len(JOINED.findall(log)) for log in logs),
                sum(int(port) in ports for log in logs for port in REJOINED_AFTER_CRASH.findall(log)))

    def compare(self):
        """Compares the trees, and counts acknowledged writes that some member doesn't have."""
        for writer in self.writers:
            writer.stop()
        self.ensemble.wait_until_in_step()
        self.lost = len(set().union(*(((writer.path, name) for name in writer.missing(member))
                                      for writer in self.writers for member in self.ensemble.members)))
        differences = self.ensemble.disagreements()
        self.trees = 'differ' if differences else 'same'
        self.faults += differences

    def stop(self):
        for writer in self.writers:
            writer.ending.set()
        self.ensemble.stop()

    @property
    def is_well(self):
        return not (self.faults or self.lost or (self.rejoined and ensembles.AVIARY in self.kinds))

    def row(self):
        median, longest = (statistics.median(self.gaps), max(self.gaps)) if self.gaps else (math.nan, math.nan)
        return (', '.join(self.kinds), 'on' if self.has_reconfig else 'off', len(self.gaps),
                f'{median:.2f} s', f'{longest:.2f} s', self.rejoined, self.lost, self.trees, self.crashed)
