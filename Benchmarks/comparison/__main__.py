"""Scripts/bench: measures unit after unit, and writes each down when it is done."""
import datetime
import os
import shutil
import signal
import subprocess
import sys
import tempfile

import harness

from . import machine, options, pages, results
from .bench import Bench
from .features import measure as features
from .pages import features as features_page, sites as sites_page
from .progress import Progress, duration
from .sections import UNITS, large_machine, neighbours, workloads
from .servers import Failed, Ports, raise_limits
from .sites import measure as sites
from .steal import StealMeter


def main():
    chosen = options.parse()
    # As Ctrl-C does: the servers are ended on the way out.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        return run(chosen)
    except Failed as error:
        return f'bench: {error}'
    except KeyboardInterrupt:
        print('\nbench: interrupted; the units that were done are written', file=sys.stderr)
        return 130


def run(chosen):
    if chosen.render:
        print(f'wrote {pages.write(chosen.out, options.DOCS)}')
        return 0
    check_programs(chosen)
    raise_limits()
    progress = Progress()
    ports = Ports(chosen.first_port, chosen.last_port)
    with tempfile.TemporaryDirectory(prefix='aviary-bench-', dir=chosen.directory) as folder, \
            Bench(chosen, ports, progress, folder) as bench:
        bad = look(chosen, bench) if chosen.workloads else []
        for unit in chosen.units:
            try:
                bad += measure(unit, chosen, bench)
            except (Failed, OSError) as error:
                # The others may be well; a part of the page that could not be made stays as it was.
                bad.append(f'{unit}: {error}')
                progress.problem(bad[-1])
        if chosen.features:
            bad += measure_features(chosen, bench)
        if chosen.site_seeds:
            bad += measure_sites(chosen, bench)
    for complaint in bad:
        progress.problem(f'failed: {complaint}')
    return 1 if bad else 0


def check_programs(chosen):
    commands = ' '.join(chosen.servers.values())
    missing = [program for program in ('cc', *(['java'] if 'java ' in commands else [])) if not shutil.which(program)]
    if missing:
        sys.exit(f'bench: {" and ".join(missing)} cannot be found; install gcc and a Java runtime')
    if chosen.default_peer in commands and not any(chosen.apache.glob('zookeeper-3*.jar')):
        sys.exit(f'bench: {chosen.apache} has no jars of Apache ZooKeeper; run Tests/Live/run --only-install, '
                 'or give --apache or --peer')
    if not chosen.aviary and (options.RELEASE in commands or {'tls', 'headline', 'four-loops'} & set(chosen.units)):
        subprocess.run(['Scripts/build', '--product', 'aviary'], cwd=options.ROOT, check=True)
    elif chosen.aviary and not os.access(chosen.aviary, os.X_OK):
        sys.exit(f'bench: {chosen.aviary} is no program; build it, or leave --aviary away')


def measure(unit, chosen, bench):
    """One unit: its JSON file, its plots and its part of the page, all at once. What was wrong in it."""
    _, topology, measure_unit = UNITS[unit]
    document = record(unit, chosen, bench, lambda: measure_unit(bench, topology))
    results.save(chosen.out, unit, results.without(document, chosen.unpublished))
    if unit == large_machine.UNIT or chosen.unpublished:
        write_json(chosen, document)
    page = pages.write(chosen.out, options.DOCS)
    bench.progress.line(f'{unit}: {duration(document["took_seconds"])}; written to {page}')
    print(pages.summary(document), flush=True)
    return results.complaints(document['results'], unit)


def measure_features(chosen, bench):
    """The table of features, with its own page and JSON file. What was wrong in it."""
    unit = options.FEATURES
    bench.say(f'{unit}: --seed {chosen.seed}')
    document = record(unit, chosen, bench, lambda: features.measure(bench, chosen.features, chosen.seed))
    document |= {'seed': chosen.seed, 'servers': list(chosen.servers), 'apache': apache_name(chosen),
                 'rounds': bench.few_rounds}
    page = features_page.write(chosen.features_out, document)
    bench.progress.line(f'{unit}: {duration(document["took_seconds"])}; written to {page}')
    print(features_page.summary(document), flush=True)
    return results.complaints(document['results'], unit)


def measure_sites(chosen, bench):
    """The drawn sites, with their own page and JSON file. The goals that they miss."""
    unit, apache = options.SITES, apache_name(chosen)
    bench.say(f'{unit}: --seed {chosen.seed}')
    document = record(unit, chosen, bench, lambda: sites.measure(bench, chosen.site_seeds, apache))
    document |= {'seed': chosen.seed, 'servers': list(chosen.servers), 'apache': apache}
    page = sites_page.write(chosen.sites_out, document)
    bench.progress.line(f'{unit}: {duration(document["took_seconds"])}; written to {page}')
    print(page.read_text() if len(chosen.site_seeds) == 1 else sites_page.summary(document), flush=True)
    return sites_page.complaints(document)


def apache_name(chosen):
    return next((name for name, command in chosen.servers.items() if harness.is_apache(command)), None)


def record(unit, chosen, bench, take):
    """The results of `take`, with when, where and on what they were measured."""
    bench.progress.title(unit)
    began = bench.progress.elapsed()
    bench.versions.clear()
    steal = StealMeter()
    found = take()
    seconds = bench.progress.elapsed() - began
    document = {'unit': unit, 'quick': chosen.quick, 'rounds': chosen.rounds, 'seconds': chosen.seconds,
                'took_seconds': round(seconds), 'date': datetime.date.today().isoformat(),
                'versions': dict(bench.versions), 'steal': found.pop('steal', steal.share()),
                'machine': machine.describe(bench.directory), 'results': found}
    document.update(found.pop('method', {}))
    return document


def look(chosen, bench):
    """Some workloads, shown and not written."""
    bad, rows = [], {}
    floods = [name for name in chosen.workloads if name in neighbours.FLOODS]
    names = [name for name in chosen.workloads if name not in floods]
    for topology in ('single', 'ensemble') if chosen.topology == 'both' else (chosen.topology,):
        found = rows[topology] = {}
        if names:
            found |= workloads.measure(bench, topology, names)
            print(pages.summary({'unit': f'workloads-{topology}', 'results': found}), flush=True)
        if floods:
            found |= neighbours.measure_floods(bench, topology, floods)
            print(pages.neighbours.floods({name: found[name] for name in floods}), flush=True)
        bad += results.complaints(found, topology)
    write_json(chosen, rows)
    return bad


def write_json(chosen, rows):
    if chosen.json:
        with open(chosen.json, 'w') as f:
            f.write(results.text(rows) + '\n')


if __name__ == '__main__':
    sys.exit(main())
