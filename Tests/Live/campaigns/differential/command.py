"""Sends the same random pipelines to Aviary and to Apache ZooKeeper 3.9, and compares replies and events.

A seed has one writer and one or two watchers, each at the leader, a follower or an observer. A client is
prompt, slow or stalling, sends everything before it reads, or has a link that is narrow in both directions.
Whatever Apache completes, Aviary must complete with the same replies, events and final tree, and no reply may
wait for the client's next request or ping.

With --kill-leaders, every fifth seed kills Aviary's leader in the middle of the writer's pipeline. That seed's clients
are at the other members, and must get the replies and events of an undisturbed standalone Apache.

The exit status is 1 if a seed differs, or if Apache completes too few for a comparison.
"""

import argparse
import os
import signal
import sys
import time

import harness
from campaigns.differential import run
from campaigns.differential.transcripts import LISTED_DIFFERENCES
from harness import ensembles

MINIMUM_COMPARED_SHARE = 0.9


def options_given():
    parser = argparse.ArgumentParser(
        description=__doc__,
        epilog="not compared:\n" + "\n".join(f"  - {each}" for each in LISTED_DIFFERENCES),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--seed", type=int, default=1, help="the first seed (1)")
    parser.add_argument("--count", type=int, default=1000, help="how many seeds (1000)")
    parser.add_argument("--jobs", type=int, default=20, help="seeds that run at a time (20)")
    modes = parser.add_mutually_exclusive_group()
    modes.add_argument("--kill-leaders", action="store_true", help="some seeds kill the leader; Apache runs standalone")
    modes.add_argument("--control", action="store_true", help="compare Apache with itself, to check this test")
    # Importing `ensembles` has already taken these options from the command line.
    parser.add_argument("--server", help="the command of the server, with {cfg} for its configuration file")
    parser.add_argument("--tls", action="store_true", help="connect all clients over TLS")
    parser.add_argument("--extensions", choices=harness.options.EXTENSION_MODES, help="Keeper's extensions (on)")
    parser.add_argument("--loops", help=harness.options.LOOPS_HELP)
    options = parser.parse_args()
    if options.count < 1 or options.jobs < 1:
        parser.error("--count and --jobs must be at least 1")
    return options


def main():
    options = options_given()
    if not harness.has_other_jars():
        print("SKIPPED the comparison (ZOOKEEPER_JARS does not name a directory with the jars of ZooKeeper 3.9)")
        return
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    began, seeds = time.monotonic(), range(options.seed, options.seed + options.count)
    equal = different = entries = 0
    resubmitted = []
    if options.kill_leaders:
        outcomes = run.outcomes_with_kills(seeds, options.jobs)
    else:
        outcomes = run.outcomes(seeds, options.jobs, ensembles.APACHE_39 if options.control else ensembles.AVIARY)
    for outcome in outcomes:
        if outcome.resubmitted_count is not None:
            resubmitted.append(outcome.resubmitted_count)
        if outcome.apache_failure:
            print(f"Apache did not complete seed {outcome.seed}: {outcome.apache_failure}", flush=True)
        elif outcome.difference:
            different += 1
            print(f"FAIL seed {outcome.seed}: {outcome.difference}", flush=True)
        else:
            equal += 1
            entries += outcome.compared_entries
    seconds, cpu_seconds = time.monotonic() - began, sum(os.times()[:4])
    print(f"{len(seeds)} seeds, {entries} equal replies and events, {seconds:.0f} s, {cpu_seconds:.0f} s of CPU")
    if options.kill_leaders:
        print(f"{len(resubmitted)} leaders killed; after {sum(map(bool, resubmitted))} of the kills, "
              f"{sum(resubmitted)} requests were submitted again")
    has_enough = equal + different >= MINIMUM_COMPARED_SHARE * len(seeds)
    if not has_enough:
        print(f"FAIL Apache completed only {equal + different} seeds")
    print(f"{equal} passed, {different} failed")
    sys.exit(0 if has_enough and not different else 1)
