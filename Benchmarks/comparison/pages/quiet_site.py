"""The CPU time of a quiet site."""

from typing import Any

from .tables import medians, name, ratio, servers, significant, table, times


def part(document: dict[str, Any], _plots: object) -> list[str]:
    found = document["results"]
    pings, writes = f"{found['sessions']:,} idle sessions", f"{found['writes_per_second']} writes a second"
    first, *others = servers(found["loads"])
    lines = []
    for load, title in (("both", f"{pings}, and {writes}"), ("pings", f"only {pings}"), ("writes", f"only {writes}")):
        cpu = medians(found["loads"][load], "cpu_ms_per_s")
        peers = [cell for other in others for cell in (significant(cpu.get(other)), ratio(cpu[first], cpu.get(other)))]
        lines.append([title, significant(cpu[first]), *peers])
    return [f"Milliseconds of CPU per second, for three members together. {times(document)}.",
            table(["load", name(first), *(cell for other in others for cell in (name(other), "×"))], lines)]
