"""The units, in the order of the page: how each is measured.

A module's measure(bench, topology) gives plain data, which JSON can hold; keys are strings.
"""
from . import (connections, etcd, failover, gaps, headline, large_machine, memory, neighbours, paper, quiet_site, reads,
               site, start, ten_million, tls, workloads)

# name: (section, topology, what measures it)
UNITS = {
    'headline': ('headline', 'ensemble', headline.measure),
    'four-loops': ('four-loops', 'ensemble', headline.measure_four_loops),
    'quiet-site': ('quiet-site', 'ensemble', quiet_site.measure),
    'workloads-single': ('workloads', 'single', workloads.measure),
    'workloads-ensemble': ('workloads', 'ensemble', workloads.measure),
    'connections-single': ('connections', 'single', connections.measure),
    'connections-ensemble': ('connections', 'ensemble', connections.measure),
    'reads-single': ('reads', 'single', reads.measure),
    'reads-ensemble': ('reads', 'ensemble', reads.measure),
    'tls': ('tls', 'single', tls.measure),
    'memory': ('memory', 'single', memory.measure),
    'start': ('start', 'single', start.measure),
    'ten-million': ('ten-million', 'single', ten_million.measure),
    'site-single': ('site', 'single', site.measure),
    'site-ensemble': ('site', 'ensemble', site.measure),
    'site-start': ('site', 'ensemble', site.measure_start),
    'neighbours-single': ('neighbours', 'single', neighbours.measure),
    'neighbours-ensemble': ('neighbours', 'ensemble', neighbours.measure),
    'large-machine': ('large-machine', 'single', large_machine.measure),
    'gaps': ('gaps', 'single', gaps.measure),
    'failover': ('failover', 'ensemble', failover.measure),
    'etcd-single': ('etcd', 'single', etcd.measure),
    'etcd-ensemble': ('etcd', 'ensemble', etcd.measure),
    'saturation': ('paper', 'ensemble', paper.measure_saturation),
    'creates': ('paper', 'ensemble', paper.measure_creates),
    'barriers': ('paper', 'ensemble', paper.measure_barriers),
}
SECTIONS = list(dict.fromkeys(section for section, _, _ in UNITS.values()))
