"""Runs the example programs on an ensemble while processes, links, disks and clocks fail.

Three voters and an observer serve some systems at a time, each of several processes. One fault after the other
befalls them; `--list` says what must hold of each system during a fault and after it. At the end a table
tells which systems bore which fault. On a failure the exit status is 1, and the directory with the logs of all
processes is kept.

examples:
  Scripts/campaign fault-matrix                                     all faults on all systems
  Scripts/campaign fault-matrix --systems Broker,Helix --faults 'client paused,leader killed'
  AVIARY_TIMEOUT=8 Scripts/campaign fault-matrix                    sessions of 8 s instead of 3, on a busy machine
  Scripts/campaign fault-matrix --server '/tmp/aviary server {cfg}'
"""
import argparse
import os
import random
import shutil
import signal
import sys
import time

import harness
from campaigns.matrix.faults import FAULTS
from campaigns.matrix.run import MatrixRun
from campaigns.matrix.systems import SYSTEMS


def options_given() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--systems', default=','.join(SYSTEMS), metavar='NAME,…', help='all unless given')
    parser.add_argument('--faults', default=','.join(FAULTS), metavar='NAME,…', help='all unless given')
    parser.add_argument('--at-once', type=int, default=4, metavar='N', help='systems that share an ensemble (4)')
    parser.add_argument('--list', action='store_true', help='show both, and end')
    parser.add_argument('--seed', type=int, default=random.randrange(1 << 20), help='chooses whom a fault befalls')
    parser.add_argument('--keep', action='store_true', help='keep the directory even if all is well')
    parser.add_argument('--server', help='the command of the server with {cfg} for its configuration file; the '
                        'release build is the default')
    options = parser.parse_args()
    if options.at_once < 1:
        parser.error('--at-once is above 0')
    options.systems, options.faults = options.systems.split(','), options.faults.split(',')
    for given, known in ((options.systems, SYSTEMS), (options.faults, FAULTS)):
        if unknown := [name for name in given if name not in known]:
            parser.error(f'there is no {", ".join(unknown)}; there are {", ".join(known)}')
    if options.server:
        os.environ['AVIARY_TEST_SERVER'] = options.server
    command = harness.command_line(harness.server_template(), '{cfg}')[0]
    missing = [name for name in options.systems if not (harness.EXAMPLES / name).exists()]
    if not options.list and (missing or shutil.which(command) is None):
        parser.error('build first: Scripts/build; Scripts/build --package-path Examples')
    return options


def show_list() -> None:
    for system in SYSTEMS.values():
        print(f'{system.program}\n  never: {system.never or "-"}\n  after: {system.well}')
    print('\nfaults: ' + ', '.join(FAULTS))


def show_table(results: dict[str, dict[str, list[str]]], systems: list[str]) -> None:
    width = max(map(len, results))
    print()
    for number, system in enumerate(systems):
        print(' ' * (width + 1) + '| ' * number + system)
    for fault, complaints in results.items():
        marks = [' ' if system not in complaints else 'x' if complaints[system] else '.' for system in systems]
        print(fault.ljust(width + 1) + ' '.join(marks))
    cells = [wrong for complaints in results.values() for wrong in complaints.values()]
    print(f'\n{len(cells)} of {len(results) * len(systems)} cells, {sum(map(bool, cells))} failed (x)')


def run_some(systems: list[str], options: argparse.Namespace, results: dict[str, dict[str, list[str]]]) -> None:
    """All faults on a few systems, on an ensemble of their own."""
    print(f'\n{", ".join(systems)}', flush=True)
    run = MatrixRun(systems, options.seed, print)
    has_failed = True
    try:
        run.start()
        run.until_well()
        for number, fault in enumerate(options.faults, 1):
            began = time.monotonic()
            print(f'  {number} of {len(options.faults)}: {fault} … ', end='', flush=True)
            found = run.bear(fault)
            results[fault].update(found)
            print(f'{time.monotonic() - began:.0f} s', flush=True)
            for system, complaints in found.items():
                for complaint in complaints:
                    print(f'    {system}: {complaint}', flush=True)
        has_failed = any(results[fault][system] for fault in options.faults for system in systems)
    finally:
        run.stop(keep=has_failed or options.keep)


def main() -> None:
    options = options_given()
    if options.list:
        return show_list()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    print(f'seed {options.seed}')
    results: dict[str, dict[str, list[str]]] = {fault: {} for fault in options.faults}
    try:
        for first in range(0, len(options.systems), options.at_once):
            run_some(options.systems[first:first + options.at_once], options, results)
    finally:
        show_table(results, options.systems)
    is_well = all(results[fault].get(system) == [] for fault in options.faults for system in options.systems)
    sys.exit(0 if is_well else 1)
