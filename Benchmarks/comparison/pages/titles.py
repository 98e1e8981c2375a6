"""The heading of each unit's tables."""

SUBJECTS = {
    "headline": "The summary",
    "four-loops": "The summary with four client loops",
    "quiet-site": "A quiet site",
    "workloads": "Workloads",
    "connections": "Many connections",
    "reads": "Mixes of reads and writes",
    "tls": "TLS",
    "memory": "Memory",
    "start": "Starting a server",
    "ten-million": "Ten million nodes",
    "site": "A large site",
    "site-start": "Starting and joining at a large site",
    "neighbours": "Noisy neighbours",
    "large-machine": "The threads of a large machine",
    "gaps": "Pauses",
    "failover": "Failover",
    "etcd": "Compared with etcd",
    "saturation": "The paper's saturation workload",
    "creates": "The paper's creates",
    "barriers": "The paper's barriers",
}
TOPOLOGIES = {"single": "one server", "ensemble": "three servers"}


def title(unit: str) -> str:
    subject, _, topology = unit.rpartition("-")
    return f"{SUBJECTS[subject]}, {TOPOLOGIES[topology]}" if topology in TOPOLOGIES else SUBJECTS[unit]


def heading(unit: str) -> str:
    """Links lead to the unit's name, which is also its name for `--only`."""
    return f'<a id="{unit}"></a>\n\n## {title(unit)}'
