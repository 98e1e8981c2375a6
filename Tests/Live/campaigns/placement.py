"""Checks that leaderPriority keeps the leader at the main site, and does not make it move back and forth. Needs root.

  distance  Two preferred members are 2 ms apart. A tiebreaker is 40 ms from both, and wins the election. The lead must
            return within a minute, and no client may be disconnected. A write at the main site must then take at most
            0.15 of its time with Apache ZooKeeper 3.9, where the tiebreaker keeps the lead.
  faults    A preferred member crashes every 45 s, or reaches only the leader, among three members or five. These run
            side by side. Each may cause three attempts to hand over.
"""

import argparse
import concurrent.futures
import contextlib
import statistics
import sys
import threading
import time
import unittest
from collections.abc import Callable

import harness
from campaigns import cases
from harness import marks, rawclient
from harness.background_writer import BackgroundWriter
from harness.deployment import MAJORITY_START, DeploymentCase, Host, routes, wait

NEAR_ONE_WAY_SECONDS, FAR_ONE_WAY_SECONDS = 0.001, 0.02
RETURN_SECONDS = 60
MAXIMUM_RATIO = 0.15
MEASURED_WRITES = 50
CRASH_SECONDS = 45
MAXIMUM_HANDOVERS = 3
HANDOVER = "handing over to a voter with a higher priority"


class Writer(BackgroundWriter):
    """Writes over one connection, whose loss is a fault."""

    interval_seconds = 0.1

    def __init__(self, host: Host) -> None:
        super().__init__()
        self.client = host.client()
        # The seconds that each write took.
        self.acknowledged: list[float] = []

    def write(self) -> None:
        began = time.monotonic()
        error = self.client.call(rawclient.SET_DATA, rawclient.set_record("/", b"x")).error
        assert not error, f"a write failed with {error}"
        self.acknowledged.append(time.monotonic() - began)


class Site(DeploymentCase):
    """An ensemble in a network of its own, which belongs to the thread that enters the `with` block."""

    def __init__(self, host_count: int = 3) -> None:
        super().__init__()
        self.host_count = host_count

    def __enter__(self) -> "Site":
        self.setUp()
        return self

    def __exit__(self, *_: object) -> None:
        self.doCleanups()

    def elect_last(self, priorities: str) -> float:
        """Starts a bare quorum first, so that the highest id wins. Returns the time of that election."""
        for host in self.hosts:
            host.configure(self.hosts, f"leaderPriority={priorities}", MAJORITY_START)
            (host.data / "initialize").touch()
        half = self.host_count // 2
        self.assertIs(self.hosts[-1], self.start(*self.hosts[half:])[0])
        elected = time.monotonic()
        self.start(*self.hosts[:half])
        return elected

    def spread(self) -> None:
        *main, far = self.hosts
        self.enterContext(self.delaying(routes(main[0], main[1:]), NEAR_ONE_WAY_SECONDS))
        self.enterContext(self.delaying(routes(far, main), FAR_ONE_WAY_SECONDS))

    def writer(self, host: Host) -> Writer:
        writer = Writer(host)
        self.addCleanup(writer.client.abandon)
        self.addCleanup(writer.stop)
        return writer

    def write_milliseconds(self, title: str) -> float:
        """The median at the slower member of the main site."""
        medians = []
        for host in self.hosts[:-1]:
            writer = self.writer(host)
            for _ in range(MEASURED_WRITES):
                writer.write()
            medians.append(1000 * statistics.median(writer.acknowledged))
            print(f"benchmark: {title}, a write at member {host.number} ({host.mode()}): {medians[-1]:.1f} ms")
        return max(medians)

    def leader(self) -> Host | None:
        return next((host for host in self.hosts if host.mode() == "leader"), None)


@marks.needs_apache_39
class Distance(unittest.TestCase):
    def runTest(self) -> None:
        with Site() as site:
            for host in site.hosts:
                host.run_apache(*harness.QUICK_JVM)
            site.spread()
            site.elect_last("1:10,2:10")
            apache = site.write_milliseconds("Apache")
            self.assertIs(site.hosts[-1], site.leader())
        with Site() as site:
            site.spread()
            seconds = self.wait_for_return(site, site.elect_last("1:10,2:10"))
            ratio = site.write_milliseconds("Aviary") / apache
        print(f"benchmark: a write at the main site takes {ratio:.2f} of Apache's time")
        self.assertLess(seconds, RETURN_SECONDS, "the lead did not return")
        print(f"the lead returned after {seconds:.0f} s, and no client was disconnected")
        self.assertLessEqual(ratio, MAXIMUM_RATIO)

    @staticmethod
    def wait_for_return(site: Site, elected: float) -> float:
        """Returns how long the tiebreaker led, while a client of each member wrote."""
        writers = [site.writer(host) for host in site.hosts]
        for writer in writers:
            writer.start()
        with contextlib.suppress(harness.TooLong):
            harness.wait_until(lambda: site.leader() in site.hosts[:-1], RETURN_SECONDS)
        seconds = time.monotonic() - elected
        for writer in writers:
            writer.wait_for_more()
            writer.stop()
        return seconds


class Faults(unittest.TestCase):
    def __init__(self, seconds: float) -> None:
        super().__init__()
        self.seconds, self.ended = seconds, threading.Event()

    def runTest(self) -> None:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            runs = [pool.submit(self.count_handovers, *each) for each in (
                (f"crashes every {CRASH_SECONDS} s", self.crash, 3),
                ("reaches only the leader", self.isolate, 3), ("reaches only the leader", self.isolate, 5))]
            try:
                concurrent.futures.wait(runs, self.seconds, concurrent.futures.FIRST_EXCEPTION)
            finally:
                self.ended.set()
        counts = [run.result() for run in runs]
        self.assertGreater(counts[0], 0, "the priority had no effect before the first crash")
        self.assertLessEqual(max(counts), MAXIMUM_HANDOVERS)

    def count_handovers(self, title: str, fault: Callable[[Site], None], host_count: int) -> int:
        with Site(host_count) as site:
            site.elect_last("1:10")
            written, epoch = site.write_to_all(), site.hosts[-1].epoch()
            fault(site)
            count = sum(host.log_text().count(HANDOVER) for host in site.hosts)
            for host in site.hosts:
                wait(host.accepts_writes, f"that member {host.number} accepts writes after the fault")
            leader = site.serving()[0]
            self.assertEqual(written, leader.nodes())
            print(f"the preferred member of {host_count} {title}: {count} attempts to hand over, and "
                  f"{leader.epoch() - epoch} new epochs", flush=True)
            return count

    def crash(self, site: Site) -> None:
        while not self.ended.wait(CRASH_SECONDS):
            site.hosts[0].kill()
            site.hosts[0].spawn()

    def isolate(self, site: Site) -> None:
        """The one working link follows the lead, unless the preferred member has the lead itself."""
        preferred, *others = site.hosts
        reachable = others[-1]
        while not self.ended.is_set():
            cut_off = [host for host in others if host is not reachable]
            with site.dropping(routes(preferred, cut_off)):
                while reachable not in cut_off and not self.ended.wait(1):
                    reachable = site.leader()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=("distance", "faults"), help="leave the other part out")
    parser.add_argument("--minutes", type=int, default=10, choices=range(1, 11), metavar="1..10",
                        help="how long the faults last (10)")
    options = parser.parse_args()
    parts = {"distance": Distance(), "faults": Faults(60 * options.minutes)}
    suite = unittest.TestSuite(part for name, part in parts.items() if options.only in (None, name))
    sys.exit(0 if cases.run(suite, seconds=1200) else 1)
