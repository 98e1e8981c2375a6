"""A quiet client's latency beside each neighbour, and the close of a very large session."""

from typing import Any

from ..load import median
from .tables import MISSING, failure, name, ratio, servers, significant, table, times

# Each column's key, heading, and the divisor that gives its unit.
COLUMNS = (("p99_us", "p99 ms", 1000), ("max_us", "longest ms", 1000), ("load_ops_per_s", "neighbour op/s", 1))
LABELS = {
    "none": "none",
    "flood-writes": "floods writes",
    "flood-reads": "floods reads",
    "large-writes": "writes values of 500 kB",
    "large-reads": "reads values of 500 kB",
    "wide-list": "lists {nodes:,} children",
    "count-subtree": "counts {nodes:,} descendants",
    "close-watches": "closes a session with {nodes:,} watches",
    "close-ephemerals": "closes a session with {nodes:,} ephemeral nodes",
}


def part(document: dict[str, Any], _plots: object) -> list[str]:
    results = document["results"]
    found = {LABELS[key].format(nodes=results["nodes"]): rows for key, rows in results["neighbours"].items()}
    failures = [failure(server, row, f" while the neighbour {label}") for label, by_server in found.items()
                for server, rows in by_server.items() for row in rows if "failed" in row]
    paragraphs = [f"{times(document)}; Apache with `-Xmx4g`.", listing(found), *failures]
    return paragraphs + (large_close(results["large_close"]) if "large_close" in results else [])


def floods(found: dict[str, Any]) -> str:
    return listing({LABELS[key]: rows for key, rows in found.items()})


def listing(found: dict[str, Any]) -> str:
    there = servers(found)
    head = ["neighbour", *(f"{name(server)} {title}" for server in there for _, title, _ in COLUMNS)]
    head += ["× p99", "× longest", "× throughput"] if len(there) > 1 else []
    lines = []
    for label, by_server in found.items():
        values = [[value(by_server[server], key, divisor) for key, _, divisor in COLUMNS] for server in there]
        ratios = map(ratio, values[0], values[1]) if len(there) > 1 else ()
        lines.append([label, *(significant(each) for row in values for each in row), *ratios])
    return str(table(head, lines))


def value(rows: list[dict[str, Any]], key: str, divisor: int) -> float | None:
    middle = median(rows, key) if key in rows[0] else None
    return None if middle is None else middle / divisor


def large_close(found: dict[str, Any]) -> list[str]:
    lines = [[name(server), MISSING, MISSING, MISSING] if "failed" in row else
             [name(server), significant(row["gap_ms"]), "yes" if row["election"] else "no",
              f"{row['sessions_lost']} of {row['sessions']}"] for server, row in found["servers"].items()]
    return [f"Closing a session with {found['nodes']:,} ephemeral nodes, one round:",
            table(["server", "longest wait ms", "election", "bystanders' sessions lost"], lines),
            *(failure(server, row) for server, row in found["servers"].items() if "failed" in row)]
