"""Throughput, latency and CPU time beside etcd."""

from typing import Any

from .tables import medians, name, ratio, servers, significant, table, times

KEYS = {"ops_per_s": "op/s", "p50_us": "p50 µs", "p99_us": "p99 µs", "cpu_us_per_op": "CPU µs"}


def part(document: dict[str, Any], _plots: object) -> list[str]:
    found = document["results"]
    there = servers(found)
    head = ["workload", *(f"{name(server)} {title}" for server in there for title in KEYS.values()),
            "× throughput", "× p50", "× p99", "× CPU"]
    lines = []
    for workload, rows in found.items():
        values = {key: medians(rows, key) for key in KEYS}
        lines.append([workload, *(significant(values[key][server]) for server in there for key in KEYS),
                      *(ratio(*values[key].values()) for key in KEYS)])
    cores = [row["load_cores"] for rows in found.values() for row in rows["etcd"] if "load_cores" in row]
    generator = f" etcd's load generator used at most {max(cores) * 100:.0f} % of one core." if cores else ""
    return [f"{times(document)}.{generator}", table(head, lines)]
