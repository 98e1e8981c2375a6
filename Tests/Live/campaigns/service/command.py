"""Runs three copies of the service in the manual's page Recovery.md while faults are injected.

The service has an election, a counter, a queue, a gate, discovery and a cache. Each fault strikes while the
copies work through a batch of letters:

  leader kill       the ensemble's leader is killed, and started again
  broken lead       an operator deletes the node of the copy that leads
  unreadable nodes  a route and an instance with a private ACL appear, or disappear
  expiry            a copy is paused until its session has expired

After each fault, every process must still run, and all caches and providers must converge. Every letter must
have been sent and counted once, unless the addition reported an unknown outcome; an expiry may repeat one
letter, or leave it uncounted. The lead may move only if it was broken or its session expired.

`apache-3.9` runs the jars in the directory named by ZOOKEEPER_JARS, by default those that the tests install.
The exit status is 1 after a violation, and the directory with all logs is kept.

examples:
  Scripts/campaign service-faults
  Scripts/campaign service-faults --only aviary --kills 10 --seed 7
"""
import argparse
import collections
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import time

import harness
from campaigns.service.run import PROGRAM, ServiceRun, Violation, schedule
from harness import rawclient
from harness.ensembles import APACHE_39, AVIARY

KINDS = (AVIARY, APACHE_39)


def options_given() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--kills', type=int, default=100, help="of the ensemble's leader (100)")
    parser.add_argument('--others', type=int, default=10, metavar='N', help='faults of each other kind (10)')
    parser.add_argument('--only', choices=KINDS, help='only these servers')
    parser.add_argument('--session-seconds', type=int, default=10, metavar='N',
                        help='the session timeout (10); a failover must take less than a third of it')
    parser.add_argument('--seed', type=int, default=random.randrange(1 << 20), help='orders the faults')
    options = parser.parse_args()
    if min(options.kills, options.session_seconds) < 1 or options.others < 0:
        parser.error('--kills and --session-seconds must be positive, and --others not negative')
    if not PROGRAM.exists():
        parser.error(f'there is no {PROGRAM}; build it with Scripts/build --build-tests')
    if options.only != AVIARY and not harness.has_other_jars():
        parser.error('Apache ZooKeeper 3.9 is missing; run Tests/Live/run --only-install, or pass --only aviary')
    return options


def run(kind: str, options: argparse.Namespace) -> bool:
    """Prints the result for one kind of server, and returns whether there was no violation."""
    choice, began = random.Random(options.seed), time.monotonic()
    directory = pathlib.Path(tempfile.mkdtemp(prefix='aviary-service-'))
    service = ServiceRun(kind, options.session_seconds, choice, directory)
    faults, step = schedule(options.kills, options.others, choice), 'start'
    try:
        service.start()
        for number, fault in enumerate(faults, 1):
            step = f'fault {number} of {len(faults)}, {fault}'
            if sys.stdout.isatty():
                print(f'{kind}: {step}\x1b[K', end='\r', flush=True)
            service.inject(fault)
    except (Violation, harness.TooLong, harness.StartRefused, rawclient.Refused, OSError) as error:
        print(f'{kind}: FAILED at {step}: {error}\n  logs and data: {directory}', flush=True)
        return False
    finally:
        service.stop()
    shutil.rmtree(directory)
    state = service.state
    injected = ', '.join(f'{count} × {fault}' for fault, count in collections.Counter(faults).most_common())
    print(f'{kind}: passed in {time.monotonic() - began:.0f} s: {injected}\n'
          f'  {len(state.sent)} letters, {state.repeats} sent again after an expiry; the counter is {state.counter}, '
          f'with {state.unknown} unknown outcomes\n'
          f'  {len(state.terms)} terms; the gate opened {state.gate_writes} times, and ran {state.gate_runs} times',
          flush=True)
    return True


def main() -> None:
    options = options_given()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    print(f'seed {options.seed}', flush=True)
    results = [run(kind, options) for kind in KINDS if options.only in (None, kind)]
    sys.exit(0 if all(results) else 1)
