"""CPU time with TLS and without, and the memory of an idle session."""

from typing import Any

from .tables import medians, name, ratio, servers, significant, table, times


def part(document: dict[str, Any], _plots: object) -> list[str]:
    found = document["results"]
    there = servers(found["cpu"])

    def row(title: str, by_server: dict[str, Any], key: str, unit: str) -> list[str]:
        values = list(medians(by_server, key).values())
        share = ratio(*values[:2]) if len(values) > 1 else ""
        return [title, *(f"{significant(value)} {unit}" for value in values), share]

    rows = [row(title, by_server, "cpu_us_per_op", "µs") for title, by_server in found["cpu"].items()]
    rows.append(row("memory of an idle session, TLS", found["idle"], "kib", "KiB"))
    return [f"{times(document)}.", table(["", *map(name, there), "× cost"], rows)]
