"""A large site: its mix of requests, a quota, start and join."""

from typing import Any

from ..load import median
from .tables import medians, name, ratio, significant, table, times, topology

WRITES = ("create", "set", "delete")


def part(document: dict[str, Any], _plots: object) -> list[str]:
    found = document["results"]
    cpu, memory = (medians(found["mix"], key) for key in ("cpu_us_per_op", "rss_mb"))
    first = next(iter(cpu))
    lines = [[name(server), significant(cpu[server]), "" if server == first else ratio(cpu[first], cpu[server]),
              significant(memory[server])] for server in cpu]
    paragraphs = [f"{times(document)} on {topology(document['unit'])}, with {found['nodes']:,} nodes.",
                  table(["server", "CPU per request, µs", "×", "MiB"], lines)]
    if "quota" in found:
        paragraphs += ["CPU per write in µs, without and with a quota, and the quota's factor:",
                       table(["server", *WRITES], [[name(server), *(quota(rows, kind) for kind in WRITES)]
                                                   for server, rows in found["quota"].items()])]
    return paragraphs


def quota(rows: dict[str, Any], kind: str) -> str:
    without, under = median(rows["without"], kind), median(rows["with"], kind)
    return f"{significant(without)}, {significant(under)}: {ratio(under, without)}"


def start(document: dict[str, Any], _plots: object) -> list[str]:
    found = document["results"]
    servers = list(next(iter(found.values()))["start"])
    first, second, *_ = servers * 2
    figures = {"seconds": "s", "cpu_seconds": "CPU s", "rss_mb": "MiB"}
    lines = []
    for kind in ("start", "join"):
        for nodes, rows in found.items():
            line = [kind, f"{int(nodes):,}"]
            for key in figures:
                values = medians(rows[kind], key)
                line += [" / ".join(significant(values.get(server)) for server in servers),
                         ratio(values.get(first), values.get(second))]
            lines.append(line)
    return [f"Each cell is {' / '.join(map(name, servers))}; × divides the first by the second.",
            table(["", "nodes", *(head for unit in figures.values() for head in (unit, "×"))], lines)]
