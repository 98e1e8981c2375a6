"""Starts ensembles whose members have different data, and checks that none of it is lost silently.

Each run starts real servers in random order and at random intervals: together, while the others start,
while they wait, or after `foundingWait` and `initLimit`. Half of the ensembles have `foundWithAllVoters`. A
client writes all the time and records what was acknowledged.

  growth   one member has data and the others are empty: a standalone server becomes an ensemble
  loss     all members have data, then some disks are emptied while the ensemble is down

Every third ensemble is stopped and started again. After that,

  - no leader was elected before a majority with data, or all members, had started, unless a majority without
    data was alone for `foundingWait` and may found an ensemble
  - unless it did, all members serve everything that was acknowledged
  - each member serves, or logs why it stays out and what to do, and has changed none of its files
  - everything acknowledged is served, or is on the disk of a member that stays out
  - no member stays out if everything it has is served
  - all members that serve have the same tree
  - a leader was elected soon after that was possible
  - after a majority has lost its disks, or founded an ensemble, the epoch comes from the clock

The seed determines a run's choices, but not its exact timing. On a violation the exit status is 1 and the
directory with each member's data, log and zoo.cfg is kept; events.log in it has the sequence of events.

examples:
  Scripts/campaign histories                                  20 runs of each kind
  Scripts/campaign histories --count 200 --kinds growth
  Scripts/campaign histories --seed 17 --count 1 --kinds loss --keep
  Scripts/campaign histories --nodes 1000000                  slow starts
  Scripts/campaign histories --server '/tmp/aviary server {cfg}'
"""
import argparse
import os
import random
import shutil
import signal
import sys

import harness
from campaigns.histories import choices
from campaigns.histories.series import WIDTH, Series


def options_given():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--seed', type=int, help='of the first run of each kind; the following runs count up')
    parser.add_argument('--count', type=int, default=20, help='runs of each kind (20)')
    parser.add_argument('--members', type=int, default=3, choices=(3, 5), help='of each ensemble, all voters (3)')
    parser.add_argument('--kinds', default=','.join(choices.KINDS), help='growth, loss or both')
    parser.add_argument('--nodes', default=','.join(map(str, choices.SIZES)), metavar='N,…',
                        help='possible sizes of the existing data (100 to 1000000)')
    parser.add_argument('--keep', action='store_true', help='keep the directories of all runs')
    parser.add_argument('--server', help='the command of the server with {cfg} for its configuration file; '
                        'the release build is the default')
    options = parser.parse_args()
    options.kinds = options.kinds.split(',')
    if unknown := set(options.kinds) - set(choices.KINDS):
        parser.error(f'--kinds knows no {", ".join(sorted(unknown))}')
    if options.count < 1:
        parser.error('--count is above 0')
    try:
        options.nodes = [int(size) for size in options.nodes.split(',')]
    except ValueError:
        parser.error('--nodes takes numbers with commas between them')
    if not all(1 <= size <= 10_000_000 for size in options.nodes):
        parser.error('--nodes takes 1 to 10000000')
    if options.server:
        os.environ['AVIARY_TEST_SERVER'] = options.server
    command = harness.command_line(harness.server_template(), '{cfg}')[0]
    if harness.is_apache() or shutil.which(command) is None:
        parser.error(f'there is no {command}; build it (Scripts/build), or name '
                     'another with --server')
    return options


def main():
    options = options_given()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    first = random.randrange(1 << 20) if options.seed is None else options.seed
    series = Series(options.members, options.nodes, options.keep)
    try:
        for seed in range(first, first + options.count):
            for kind in options.kinds:
                series.progress(options.count * len(options.kinds))
                complaints, line = series.run(kind, seed)
                print(line.ljust(WIDTH if sys.stdout.isatty() else 0), flush=True)
                for complaint in complaints:
                    print(f'  VIOLATION: {complaint}', flush=True)
    finally:
        harness.stop_all()
        print(series.summary(), flush=True)
        series.stop()
    sys.exit(1 if series.failed else 0)
