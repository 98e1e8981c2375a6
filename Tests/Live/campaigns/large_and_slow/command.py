"""Puts Aviary and Apache ZooKeeper 3.9 through large writes, snapshots, narrow links and slow DNS, and prints a line
for each event. Needs root, and the jars that `Tests/Live/run --only-install` installs.

It fails if Aviary does not get through an event, or has an election or drops a client although its leader lives.
Times and Apache's results are only printed.
"""

import argparse
import concurrent.futures
import sys
import unittest

import harness
from campaigns.large_and_slow.rows import EVENTS, Rows
from harness import loads, rawclient

# It waits for a minute and uses no CPU, so it runs beside the others.
BACKGROUND_EVENT = "dead_name_server"


def run(event, is_apache, is_quick):
    """Returns what happened, and whether that is acceptable. The calling thread gets a network of its own."""
    rows = Rows(is_apache, is_quick)
    try:
        rows.setUp()
        try:
            text = getattr(rows, event)()
            is_well = not rows.elections and not rows.dropped
        except (OSError, AssertionError, harness.TooLong, rawclient.Refused) as error:
            text, is_well = f"FAILED: {error}", False
        if rows.elections is not None:
            text += f", {rows.elections} elections, {rows.dropped} clients dropped"
        if not is_well and not is_apache:
            print(*(host.log_tail() for host in rows.hosts), sep="\n", file=sys.stderr)
        return text, is_well
    finally:
        rows.doCleanups()


def compare(event, is_quick):
    (aviary, is_well), (apache, _) = (run(event, is_apache, is_quick) for is_apache in (False, True))
    sizes = Rows(False, is_quick)
    title = EVENTS[event].format(
        megabytes=sizes.values * len(loads.VALUE) // 1_000_000,
        creates=sizes.multis * loads.BULK_CONNECTIONS * loads.CREATES_PER_MULTI)
    print(f"| {title} | {aviary} | {apache} |", flush=True)
    return is_well


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", action="append", choices=EVENTS, help="run this event; may be repeated")
    parser.add_argument("--quick", action="store_true", help="write much less, to try the script")
    options = parser.parse_args()
    events = options.only or list(EVENTS)
    try:
        if not harness.has_other_jars():
            raise unittest.SkipTest("ZOOKEEPER_JARS does not name a directory with the jars of ZooKeeper 3.9")
        print("| event | Aviary | Apache |\n|---|---|---|", flush=True)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            background = [pool.submit(compare, event, options.quick) for event in events if event == BACKGROUND_EVENT]
            results = [compare(event, options.quick) for event in events if event != BACKGROUND_EVENT]
            results += [future.result() for future in background]
    except unittest.SkipTest as reason:
        print(f"SKIPPED Scripts/campaign large-and-slow ({reason})")
        return
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    sys.exit(0 if all(results) else 1)
