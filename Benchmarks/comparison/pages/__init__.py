"""Makes docs/benchmarks.md, its plots and its appendix from the JSON files alone.

The page holds prose, and between two comments for each unit what is made here. A unit without a
JSON file is shown as not measured. A unit without such comments goes to the appendix, if it was measured.
"""
import os
import re

from .. import results
from ..sections import UNITS
from . import (connections, etcd, failover, gaps, large_machine, machine, memory, neighbours, overview, paper,
               quiet_site, reads, site, start, ten_million, titles, tls, workloads)
from .tables import NOT_MEASURED

PARTS = {
    'headline': overview.headline,
    'four-loops': overview.headline,
    'quiet-site': quiet_site.part,
    'workloads-single': workloads.part,
    'workloads-ensemble': workloads.part,
    'connections-single': connections.part,
    'connections-ensemble': connections.part,
    'reads-single': reads.part,
    'reads-ensemble': reads.part,
    'tls': tls.part,
    'memory': memory.part,
    'start': start.part,
    'ten-million': ten_million.part,
    'site-single': site.part,
    'site-ensemble': site.part,
    'site-start': site.start,
    'neighbours-single': neighbours.part,
    'neighbours-ensemble': neighbours.part,
    'large-machine': large_machine.part,
    'gaps': gaps.part,
    'failover': failover.part,
    'etcd-single': etcd.part,
    'etcd-ensemble': etcd.part,
    'saturation': paper.saturation,
    'creates': paper.creates,
    'barriers': paper.barriers,
}

# The page shows only the plots of these units, and the appendix their long tables.
IN_APPENDIX = ('workloads-single', 'workloads-ensemble', 'connections-single', 'connections-ensemble',
               'reads-single', 'reads-ensemble', 'tls', 'memory', 'start', 'neighbours-single',
               'neighbours-ensemble', 'gaps', 'failover', 'etcd-single', 'etcd-ensemble', 'saturation', 'creates',
               'barriers')
APPENDIX = 'benchmarks/tables.md'


class Plots:
    """Takes the plots of a unit; plot() gives the line of Markdown that shows one."""

    def __init__(self, directory=None):
        self.directory = directory
        self.files = []

    def plot(self, name, title, svg):
        if svg is None or self.directory is None:
            return ''
        with open(os.path.join(self.directory, name + '.svg'), 'w') as f:
            f.write(svg)
        return f'![{title}](benchmarks/{name}.svg)'


def write(out, docs):
    """The page's path."""
    page = os.path.join(out, 'benchmarks.md')
    with open(os.path.join(docs, 'benchmarks.md')) as f:
        text = f.read()
    documents = {unit: results.load(out, unit) for unit in UNITS}
    plots = Plots(os.path.join(out, 'benchmarks'))
    appendix = ['# Benchmark tables', 'These tables add to the [summary](../benchmarks.md), and share its method. '
                '[Further benchmarks](../../Benchmarks/README.md) explains each workload. **×** is Aviary\'s figure divided by '
                'the other server\'s. Compare times only within a section, because each is a [run](#runs) of its own.']
    for unit, document in documents.items():
        if unit == 'headline':  # Its figures are the summary.
            continue
        content = part(document, plots, machine.warning) if document else NOT_MEASURED
        if unit == 'large-machine':
            text = large_machine.place(text, document and content)
            continue
        if f'<!-- bench:{unit} ' not in text:
            if document:
                appendix += [titles.heading(unit), content.replace('](benchmarks/', '](')]
            continue
        if document and unit in IN_APPENDIX:
            appendix += [titles.heading(unit), part(document, Plots(), machine.warning)]
            introduction, *rest = content.split('\n\n')
            images = [paragraph for paragraph in rest if paragraph.startswith('![')]
            content = '\n\n'.join([introduction, *images, f'[All figures]({APPENDIX}#{unit})'])
        text = replace(text, unit, content)
    measured = [d for d in documents.values() if d]
    appendix += ['## Runs', machine.runs(measured)]
    text = replace(text, 'machine', machine.part(measured))
    note = overview.FROM_SECTIONS
    if headline := documents['headline']:
        note = f'{overview.picture(headline, plots)}\n\n{machine.warning(headline)}'
    text = replace(text, 'summary', f'{overview.part(documents)}\n\n{note}')
    os.makedirs(plots.directory, exist_ok=True)
    with open(os.path.join(out, APPENDIX), 'w') as f:
        f.write('\n\n'.join(appendix) + '\n')
    with open(page, 'w') as f:
        f.write(text)
    return page


def replace(text, name, content):
    pattern = re.compile(rf'(<!-- bench:{name} .*?-->\n).*?(<!-- bench end -->)', re.S)
    if len(pattern.findall(text)) != 1:
        raise SystemExit(f'bench: the page needs one <!-- bench:{name} ... --> with its <!-- bench end -->')
    return pattern.sub(lambda found: found[1] + content.strip() + '\n' + found[2], text)


def part(document, plots, caption=machine.provenance):
    paragraphs = PARTS[document['unit']](document, plots)
    if document.get('versions'):
        paragraphs[0] = f'{caption(document)} {paragraphs[0]}'.strip()
    if document.get('quick'):
        paragraphs.insert(0, '**Measured with `--quick`: these figures say nothing.**')
    return '\n\n'.join(paragraph for paragraph in paragraphs if paragraph)


def summary(document):
    """The tables, for a terminal."""
    return part(document, Plots())
