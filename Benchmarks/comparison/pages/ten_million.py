"""Memory and start time with ten million nodes."""

from typing import Any

from .memory import bytes_for_each
from .tables import MISSING, failure, name, ratio, significant, table


def part(document: dict[str, Any], _plots: object) -> list[str]:
    found = document["results"]
    rows = found["servers"]
    lines = [[name(server), held(row), significant(row.get("rss_mb")),
              bytes_for_each(row.get("rss_mb"), row["empty_mb"], row["held"]) or MISSING,
              significant(row.get("start_seconds"))] for server, row in rows.items()]
    if len(rows) > 1:
        first, second, *_ = rows.values()
        memory, start = (ratio(first.get(key), second.get(key)) for key in ("rss_mb", "start_seconds"))
        lines.append(["×", "", memory, "", start])
    return [f"One round; Apache with `-Xmx{found['heap']}`.",
            table(["server", "nodes", "MiB", "bytes per node", "start from logs, s"], lines),
            *(failure(server, row) for server, row in rows.items() if "failed" in row)]


def held(row: dict[str, Any]) -> str:
    return f"out of memory after {row['held']:,}" if row.get("out_of_memory") else f"{row['held']:,}"
