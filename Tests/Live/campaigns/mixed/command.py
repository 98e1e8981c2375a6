"""Kills the leaders of ensembles of Aviary and Apache ZooKeeper, and measures the time without one.

Clients write meanwhile, and all cores are overloaded during each failover. Then the killed member starts
again. The table has a row for each composition of three members:

  kills      of the leader
  median,    time from a kill to the next acknowledged write
  longest
  rejoins    times that a member joined a leader again without a kill, because it left or was disconnected
  lost       acknowledged writes that some member doesn't have at the end
  trees      whether all members have the same tree and digests at the end
  crashes    further rejoins, of an Apache follower that crashed while it synchronized with an Apache
             leader (ZOOKEEPER-4394). The control has them too, and they do not fail the run.

Members are listed by id. The highest running id usually leads, so the last two take turns. Ensembles of
Apache servers alone are the control. `apache` is Debian's Apache ZooKeeper 3.8.0. `apache-3.9` runs the
jars in the directory named by ZOOKEEPER_JARS, such as `lib` of a binary release; without it, its
compositions are skipped.

The exit status is 1 if there were rejoins, lost writes, different trees or no new leader. The directory with
the members' data and logs is kept then. Rejoins in a control are only printed: no Aviary takes part, and a
new leader of Apache ZooKeeper 3.8.0 sometimes times out while it waits for a quorum.

examples:
  ZOOKEEPER_JARS=~/apache-zookeeper-3.9.5-bin/lib Scripts/campaign mixed
  Scripts/campaign mixed --kills 100 --reconfig off --only aviary,apache,aviary
  Scripts/campaign mixed --server '/tmp/aviary server {cfg}'
"""
import argparse
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import time

import harness
from campaigns.mixed.run import MixedRun
from harness.ensembles import APACHE, APACHE_39, AVIARY

KINDS = (AVIARY, APACHE, APACHE_39)
COMPOSITIONS = [
    *((*kinds,) for apache in (APACHE_39, APACHE) for kinds in (
        (AVIARY, AVIARY, apache), (apache, apache, AVIARY), (apache, AVIARY, AVIARY), (AVIARY, apache, apache),
        (apache, apache, apache))),
    (AVIARY, APACHE, APACHE_39), (APACHE, APACHE_39, AVIARY), (APACHE_39, APACHE, AVIARY), (AVIARY,) * 3]
SETTINGS_OF_RECONFIG = {'both': (True, False), 'on': (True,), 'off': (False,)}
ROW = '{:34} {:>8} {:>5} {:>8} {:>8} {:>7} {:>5}  {:12} {:>7}'


def options_given():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--kills', type=int, default=25, help='of the leader, for each row (25)')
    parser.add_argument('--only', action='append', metavar='KIND,KIND,KIND', help='only this composition; '
                        'may be repeated')
    parser.add_argument('--reconfig', choices=SETTINGS_OF_RECONFIG, default='both',
                        help='the value of reconfigEnabled at all members (both, one after the other)')
    parser.add_argument('--server', help='the command of the server with {cfg} for its configuration file; '
                        'the release build is the default')
    options = parser.parse_args()
    options.only = [tuple(one.split(',')) for one in options.only or []]
    for one in options.only:
        if len(one) != 3 or not set(one) <= set(KINDS):
            parser.error(f'--only takes three of {", ".join(KINDS)}, with commas between them')
    if options.kills < 1:
        parser.error('--kills is above 0')
    if not harness.optional('kazoo'):
        parser.error('trees are compared through the Python package kazoo; install it (pip install kazoo)')
    if options.server:
        os.environ['AVIARY_TEST_SERVER'] = options.server
    command = harness.command_line(harness.server_template(), '{cfg}')[0]
    if harness.is_apache() or shutil.which(command) is None:
        parser.error(f'there is no {command}; build it (Scripts/build), or name '
                     'another with --server')
    return options


def compositions(options):
    """The chosen compositions whose servers are installed."""
    here = {AVIARY: True, APACHE: harness.has_apache(), APACHE_39: harness.has_other_jars()}
    missing = {kind for kind, is_here in here.items() if not is_here}
    for kind in sorted(missing):
        print(f'SKIPPED: compositions with {kind}, which is not installed; see --help')
    return [one for one in options.only or COMPOSITIONS if not missing.intersection(one)]


def run(kinds, has_reconfig, kills, directory):
    """Prints a row, and returns whether there was no violation."""
    directory.mkdir()
    one = MixedRun(kinds, has_reconfig, directory)

    def show():
        if sys.stdout.isatty():
            print(ROW.format(*one.row()[:-2], 'running', one.crashed), end='\r', flush=True)
    try:
        one.run(kills, show)
    finally:
        one.stop()
    print(ROW.format(*one.row()), flush=True)
    for fault in one.faults:
        print(f'  {fault}')
    if one.is_well:
        shutil.rmtree(directory)
    else:
        print(f'  logs and data: {directory}', flush=True)
    return one.is_well


def main():
    options = options_given()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    chosen, began = compositions(options), time.monotonic()
    folder = pathlib.Path(tempfile.mkdtemp(prefix='aviary-mixed-'))
    print(ROW.format('members 1, 2, 3', 'reconfig', 'kills', 'median', 'longest', 'rejoins', 'lost', 'trees',
                     'crashes'))
    results = []
    try:
        for kinds in chosen:
            for has_reconfig in SETTINGS_OF_RECONFIG[options.reconfig]:
                directory = folder / f'{"-".join(kinds)}-{"on" if has_reconfig else "off"}'
                results.append(run(kinds, has_reconfig, options.kills, directory))
    finally:
        harness.stop_all()
        if not any(folder.iterdir()):
            folder.rmdir()
    print(f'{len(results)} ensembles in {time.monotonic() - began:.0f} s, {results.count(False)} not well')
    sys.exit(0 if all(results) else 1)
