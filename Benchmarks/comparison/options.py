"""The command line of Scripts/bench."""
import argparse
import os
import pathlib
import random

import harness
from harness.tls import KEYS

from .features import rows
from .sections import SECTIONS, UNITS, large_machine
from .sections.failover import FAULTS
from .sections.neighbours import FLOODS
from .sections.workloads import WORKLOADS
from .servers import apache_command

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
DOCS = os.path.join(ROOT, 'docs')
# Figures that say nothing do not go into docs by mistake.
QUICK = os.path.join(ROOT, '.build', 'bench')
BENCHMARKS = os.path.join(ROOT, 'Benchmarks')
# The section with a page of its own, outside docs.
FEATURES = 'features'
# The section that needs root, and runs only when it is named.
SITES, SITE_COUNT = 'sites', 40
RELEASE = os.path.join(ROOT, '.build', 'release', 'aviary')

DESCRIPTION = """\
Measures Aviary beside Apache ZooKeeper 3.9.5, etcd and the kernel's own cost, by turns, on this machine,
and writes docs/benchmarks.md, with the raw numbers and the plots in docs/benchmarks/.

Each unit writes its part when it is done, so they can be run one by one; the rest of the page stays.
The names of workloads and floods, as in --only get,set, are measured and shown, and nothing is written.
The section features writes Benchmarks/Features.md if all of its rows are measured beside Apache.
The section sites draws sites from a seed. It needs root, and runs only if --only names it.
"""
EPILOG = f"""\
sections: {', '.join(SECTIONS)}, {FEATURES}, {SITES}
units:    {', '.join(UNITS)}
workloads: {', '.join(WORKLOADS)}
floods:   {', '.join(FLOODS)}
rows:     {', '.join(rows.ROWS)}
groups of rows: {', '.join(rows.GROUPS)}

examples:
  Scripts/bench                             everything: over three hours on a quiet machine
  Scripts/bench --only headline             the summary at the top of the page: about 20 minutes
  Scripts/bench --quick                     everything, much shortened; its figures say nothing
  Scripts/bench --only connections,start    two sections
  Scripts/bench --only get,set --rounds 5   two workloads, for a look
  Scripts/bench --only set,failover --server 'new=new/aviary server {{cfg}}' --server 'old=old/aviary server {{cfg}}'
                                            two builds
  Scripts/bench --only mixed-90 --nodes 1000000 --set snapSizeLimitInKb=64 --json rows.json
                                            latency, peak memory and number of snapshots with a large tree
  Scripts/bench --only get-1by1,flood-reads --processors 16
                                            a workload and a flood, with the threads of a larger machine
  Scripts/bench --only large-machine --out docs --server aviary --server apache --server 'old=old/aviary server {{cfg}}'
                                            all of them; the page gets the first two servers, the terminal all
  Scripts/bench --only features --rows 'get-ip*,import' --server aviary
                                            three rows of the table of features, without Apache
  Scripts/bench --only sites --server aviary --server apache --server 'old=old/aviary server {{cfg}}'
                                            40 drawn sites, beside Apache and a release: about half an hour
  Scripts/bench --only sites --seed 7 --sites 1
                                            one of them again
  Scripts/bench --render                    the page and the plots again, from the numbers that are there

Needs cc, python3, java, the jars that `Tests/Live/run --only-install` installs, and Swift unless --aviary
names a program. The section etcd also needs Debian's etcd-server and libnghttp2-dev, and the section
sites needs iproute2 and libssl-dev.
"""


def parser():
    p = argparse.ArgumentParser(prog='Scripts/bench', description=DESCRIPTION, epilog=EPILOG,
                                formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument('--only', metavar='NAMES', help='sections, units or workloads, with commas between')
    p.add_argument('--rows', metavar='NAMES', help='for features: rows, patterns such as get-*, or groups, with commas between')
    p.add_argument('--seed', type=int, default=random.randrange(1_000_000), help='for features: of its inputs; '
                   'for sites: of the first site (default: a fresh one)')
    p.add_argument('--sites', type=int, metavar='COUNT', help=f'for sites: how many (default: {SITE_COUNT})')
    p.add_argument('--topology', choices=('single', 'ensemble', 'both'), default='both',
                   help='what needs a server by itself, or several (default: both)')
    p.add_argument('--rounds', type=int, help='of each measurement (default: 5, with --quick 1); memory, start, '
                   'site-start, gaps and features take at most 3, barriers and ten-million 1; headline, four-loops, quiet-site and large-machine '
                   'take at least 5')
    p.add_argument('--seconds', type=float, help='of load in a round (default: 3, with --quick 0.5); '
                   'headline, four-loops, quiet-site and large-machine take at least 5')
    p.add_argument('--quick', action='store_true', help='few points, small trees, one round')
    p.add_argument('--out', metavar='DIRECTORY', help='where benchmarks.md and benchmarks/ go (default: docs, '
                   'with --quick, --server, --set, --processors, --nodes or --fault .build/bench); '
                   'the prose comes from the page in docs')
    p.add_argument('--render', action='store_true', help='measure nothing')
    p.add_argument('--aviary', metavar='PATH', help='a program (default: the release build, which is made first)')
    p.add_argument('--peer', metavar='COMMAND', help='of the other server; {cfg} is its zoo.cfg, '
                   '{heap} how much memory it may have (default: Apache ZooKeeper from --apache)')
    p.add_argument('--server', action='append', default=[], metavar='NAME=COMMAND', help='measure these instead of '
                   'Aviary and the peer; ratios are of the first to the second. `apache` alone is the peer')
    p.add_argument('--set', action='append', default=[], metavar='KEY=VALUE', help='a further line of zoo.cfg, '
                   'unless a section sets that key')
    p.add_argument('--processors', type=int, metavar='COUNT', help='Aviary and Apache see this many, while their '
                   f"threads share the real ones (default: this machine's, for large-machine {large_machine.PROCESSORS})")
    p.add_argument('--nodes', type=int, default=0, help='fill the tree with this many nodes before the load, and count '
                   'the snapshots written during it')
    p.add_argument('--fault', choices=(*FAULTS, 'both'), default='both', help='for failover: what happens to the leader')
    p.add_argument('--json', metavar='FILE', help='where the raw numbers of the named workloads and floods go, '
                   'or those of large-machine, or of the last unit with an unpublished server')
    p.add_argument('--apache', type=pathlib.Path, default=harness.OTHER_JARS, metavar='DIRECTORY',
                   help='the jars of Apache ZooKeeper (default: ZOOKEEPER_JARS, or 3.9.5 as the tests install it)')
    p.add_argument('--etcd', default='etcd', metavar='PATH', help='for etcd: its program (default: etcd in PATH)')
    p.add_argument('--key-store', type=pathlib.Path, default=KEYS / 'server-ec.pem', metavar='FILE',
                   help='for tls: shows what a format costs, since Apache opens the file for every connection')
    p.add_argument('--sessions', type=int, default=500, help='for tls: idle ones, to measure their memory')
    p.add_argument('--ports', default='20000-29999', metavar='FIRST-LAST', help='default: %(default)s')
    p.add_argument('--directory', metavar='PATH', help="where the servers' files go (default: the system's)")
    return p


def parse(arguments=None):
    p = parser()
    options = p.parse_args(arguments)
    given_out = options.out
    if options.server or options.set or options.processors or options.nodes or options.fault != 'both':
        options.out = options.out or QUICK
    for name, full, quick in (('rounds', 5, 1), ('seconds', 3.0, 0.5), ('out', DOCS, QUICK)):
        if getattr(options, name) is None:
            setattr(options, name, quick if options.quick else full)
    is_for_docs = os.path.realpath(options.out) == os.path.realpath(DOCS)
    adds_builds = options.server[:2] == ['aviary', 'apache']
    options.unpublished = [each.partition('=')[0] for each in options.server[2:]] if is_for_docs else []
    if options.processors is not None and not 1 <= options.processors <= 1024:
        p.error('--processors takes 1 to 1024')
    if options.processors and is_for_docs:
        p.error('with --processors, give --out another directory than docs')
    if options.server and is_for_docs and not adds_builds:
        p.error('the page in docs compares no other builds; with --server, give --out another directory')
    if options.rounds < 1 or options.seconds < 0.1:
        p.error('--rounds takes 1 or more, and --seconds 0.1 or more')
    try:
        options.first_port, options.last_port = map(int, options.ports.split('-'))
    except ValueError:
        p.error(f'--ports takes FIRST-LAST, as in 20000-29999, not {options.ports}')
    options.site_seeds = site_seeds(options, p)
    options.sites_out = given_out or QUICK
    options.units, options.workloads, options.features = choose(options, p)
    options.program = options.aviary or RELEASE
    options.apache = options.apache.resolve()
    options.default_peer = apache_command(options.apache / '*')
    options.peer = options.peer or options.default_peer
    known = {'aviary': f'{options.program} server {{cfg}}', 'apache': options.peer}
    named = [each.partition('=') for each in options.server]
    options.servers = {name: command or known.get(name) for name, _, command in named} or known
    if not all(options.servers.values()):
        p.error('--server takes NAME=COMMAND, aviary or apache')
    options.features_out = given_out or (BENCHMARKS if is_whole_table(options) else QUICK)
    return options


def site_seeds(options, p):
    if SITES not in (options.only or '').split(','):
        if options.sites is not None:
            p.error('--sites needs --only sites')
        return range(0)
    if options.topology != 'both':
        p.error('a site draws its own topology; leave out --topology')
    count = SITE_COUNT if options.sites is None else options.sites
    if count < 1:
        p.error('--sites takes 1 or more')
    return range(options.seed, options.seed + count)


def is_whole_table(options):
    """Whether the run may replace Benchmarks/Features.md."""
    is_altered = options.quick or options.rows or options.set or options.processors
    return not is_altered and any(map(harness.is_apache, options.servers.values()))


def choose(options, p):
    """The units, the workloads and the rows of features that --only and --topology leave."""
    names = options.only.split(',') if options.only else [*SECTIONS, FEATURES]
    wrong = [n for n in names if n not in (*SECTIONS, FEATURES, SITES, *UNITS, *WORKLOADS, *FLOODS)]
    if wrong:
        p.error(f'there is nothing called {", ".join(wrong)} to measure; --help lists what there is')
    units = [unit for unit, (section, topology, _) in UNITS.items()
             if (section in names or unit in names) and options.topology in (topology, 'both')]
    workloads = [name for name in names if name in WORKLOADS | FLOODS]
    has_features = FEATURES in names and options.topology != 'ensemble'
    if options.rows and not has_features:
        p.error('--rows needs --only features')
    try:
        features = rows.select((options.rows or '*').split(',')) if has_features else []
    except ValueError as error:
        p.error(str(error))
    if not units and not workloads and not features and not options.site_seeds:
        p.error(f'nothing of {options.only} is measured with --topology {options.topology}')
    return units, workloads, features
