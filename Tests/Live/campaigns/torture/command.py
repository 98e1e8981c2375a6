"""Tortures an ensemble: breaks its processes and links under load, and checks what clients saw.

The members are real processes. What they say to each other goes through a proxy, which cuts links
both ways or one way, delays and stalls them. Rounds of faults, several at a time, alternate with
quiet phases. Meanwhile clients write and read on all members, move their sessions between them, and
write down what they asked, when, and what was answered. After each round and at the end:

  write order       a write answered before another is asked has the smaller zxid
  registers         every read shows what the latest write up to its zxid left; no acknowledged
                    write is lost, on no member; no refused one is seen; multis are whole
  versions          no update is lost; a conditional write found the version it asked for
  synced reads      a read behind a sync has all that was acknowledged before it. A deposed Apache
                    leader may answer a sync, so with --apache such reads are only counted as
                    stale, unless --strict-sync is given
  reply order       replies come in the order of requests
  session order     what a session asks is answered in order, and its zxids never go back
  session values    no session sees an older value than it has seen, on whatever member
  watches           the event comes before any reply of the change's zxid or later; nothing else comes
  ended sessions    ephemerals are there while their session lives, and gone everywhere after it
  sequences         the numbers below a parent grow and are never given twice
  in step           within --in-step seconds of the last fault all serve and have done a new write
  agreement         with nobody writing, all have the same zxid, the same nodes and the same digests
  processes         no member ended by itself, none says that it crashed, and SIGTERM ends one in time

faults: kill -9 of any, of the leader, of all; SIGSTOP and SIGCONT; SIGTERM and a new start; a link or
a side cut off (with a reset, or in silence), one way only, stalled, delayed, reset.

The choice of faults and of requests follows from --seed, but their timing does not: a run cannot
be repeated exactly, only tried again. On a violation the exit status is 1, the part of the history
that shows it is printed, and the directory with each member's data, log and zoo.cfg, faults.log,
violations.txt and history.txt is kept. Where to look: the zxids in the account are in history.txt,
and `aviary log` shows which member has which transaction.

examples:
  Scripts/campaign torture                              3 servers for 15 minutes
  Scripts/campaign torture --quick --seed 7             about 50 s
  Scripts/campaign torture --servers 5 --seconds 3600 --clients 16
  Scripts/campaign torture --apache 1                   one of the 3 is Apache ZooKeeper 3.8.0
  Scripts/campaign torture --apache 3 --quick           what Apache itself does here
  Scripts/campaign torture --server '/tmp/aviary server {cfg}'
"""
import argparse
import gc
import os
import random
import shutil
import signal
import sys

import harness
from campaigns.torture import checkers, report, run


def options_given():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--seconds', type=float, help='how long faults go on (900)')
    parser.add_argument('--quick', action='store_true', help='45 s of short rounds, with all checks about 50 s')
    parser.add_argument('--servers', type=int, default=3, choices=(3, 5), help='all of them vote (3)')
    parser.add_argument('--clients', type=int, default=8, help='that write and read at once (8)')
    parser.add_argument('--rate', type=float, default=1000.0, metavar='REQUESTS',
                        help='that all clients ask together in a second, at most (1000)')
    parser.add_argument('--apache', type=int, default=0, metavar='K', help='so many servers are Apache ZooKeeper')
    parser.add_argument('--seed', type=int, default=None, help='of all that is chosen at random')
    parser.add_argument('--server', help='the command of the server with {cfg} for its configuration file; '
                        'the release build is the default')
    parser.add_argument('--in-step', type=float, default=5.0, metavar='SECONDS',
                        help='after the last fault until all members serve and have the same (5)')
    parser.add_argument('--patient', action='store_true',
                        help='multiplies --in-step by the load of each core, for busy machines')
    parser.add_argument('--strict-sync', action='store_true', help='a stale read behind a sync is a violation')
    parser.add_argument('--ignore', action='append', default=[], metavar='CHECKER', help='only count the '
                        'violations of this one, while its cause is known; may be given again')
    parser.add_argument('--json', action='store_true', help='prints one JSON object and nothing else')
    parser.add_argument('--keep', action='store_true', help='keep the directory even if all is well')
    parser.add_argument('--verbose', action='store_true', help='a line for every fault')
    options = parser.parse_args()
    refuse_nonsense(parser, options)
    options.seed = random.randrange(1 << 32) if options.seed is None else options.seed
    options.seconds = options.seconds or (45.0 if options.quick else 900.0)
    options.storm = (4, 7) if options.quick else (5, 20)
    if options.server:
        os.environ['AVIARY_TEST_SERVER'] = options.server
    return options


def refuse_nonsense(parser, options):
    if not 0 <= options.apache <= options.servers:
        parser.error('--apache is between 0 and --servers')
    if options.clients < 1 or options.rate <= 0:
        parser.error('--clients and --rate are above 0')
    if options.seconds is not None and options.seconds <= 0:
        parser.error('--seconds is above 0')
    unknown = set(options.ignore) - checkers.NAMES
    if unknown:
        parser.error(f'--ignore takes one of: {", ".join(sorted(checkers.NAMES))}')
    if options.apache and not harness.has_apache():
        parser.error("--apache needs java and Apache's jars (Debian package zookeeper)")
    command = harness.command_line(options.server or harness.server_template(), '{cfg}')[0]
    if options.apache < options.servers and shutil.which(command) is None:
        parser.error(f'there is no {command}; build it (Scripts/build), or name '
                     'another with --server')


def main():
    options = options_given()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    # A history has no cycles but millions of objects: a collection would stop all clients for a second.
    gc.disable()
    torture = run.Torture(options)
    try:
        torture.run()
        report.report(torture)
    except BaseException:
        torture.broken_off()
        raise
    finally:
        torture.stop()
    well = not torture.violations
    if well and not options.keep:
        shutil.rmtree(torture.directory, ignore_errors=True)
    sys.stdout.flush()
    os._exit(0 if well else 1)
