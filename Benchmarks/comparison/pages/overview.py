"""The summary at the top of the page: a few figures from the results of several units."""

from collections.abc import Callable
from typing import Any, NamedTuple

from . import memory
from .tables import MISSING, medians, ratio, release, significant, table

# Picks each server's value from the results of a unit. None is a failed run.
Pick = Callable[[Any], dict[str, float | None]]


class Figure(NamedTuple):
    title: str
    unit: str
    pick: Pick
    divisor: int = 1


def median_at(*path: str, key: str) -> Pick:
    def pick(found: Any) -> dict[str, float | None]:
        for step in path:
            found = found.get(step, {})
        return dict(medians(found, key))

    return pick


FIGURES = (
    Figure("CPU per get, one server, µs", "workloads-single", median_at("get", key="cpu_us_per_op")),
    Figure("CPU per set, one server, µs", "workloads-single", median_at("set", key="cpu_us_per_op")),
    Figure("CPU per set, three servers, µs", "workloads-ensemble", median_at("set", key="cpu_us_per_op")),
    Figure("pipelined sets per second, three servers", "workloads-ensemble", median_at("set", key="ops_per_s")),
    Figure("median latency of a lone set, three servers, µs", "workloads-ensemble",
           median_at("set-latency", key="p50_us")),
    Figure("quiet client's p99 beside a flood of reads, one server, ms", "neighbours-single",
           median_at("neighbours", "flood-reads", key="p99_us"), 1000),
    Figure("its longest wait at a large session close, ms", "neighbours-single",
           median_at("neighbours", "close-ephemerals", key="max_us"), 1000),
    Figure("memory with a million nodes, MiB", "memory",
           lambda found: memory.by_count(found, "nodes").get("1000000", {})),
    Figure("memory with ten million nodes, MiB", "ten-million",
           lambda found: {server: row.get("rss_mb") for server, row in found["servers"].items()}),
    Figure("write outage after the leader is killed, ms", "failover", median_at("kill", key="gap_ms")),
    Figure("CPU per write beside etcd, three servers, µs", "etcd-ensemble", median_at("set", key="cpu_us_per_op")),
)


def part(documents: dict[str, Any]) -> str:
    lines = [[figure.title, *cells(figure, documents[figure.unit])] for figure in FIGURES]
    return str(table(["", "Aviary", "peer", "×", "measured against"], lines))


def cells(figure: Figure, document: dict[str, Any] | None) -> list[str]:
    """Runs with --quick, and comparisons of other servers, have no place in the summary."""
    values = figure.pick(document["results"]) if document and not document["quick"] else {}
    if "aviary" not in values:
        return ["not measured", "", "", ""]
    peer = next((server for server in values if server not in ("aviary", "floor")), None)
    pair = [values["aviary"], values[peer] if peer else None]
    shown = [significant(None if value is None else value / figure.divisor) for value in pair]
    return [*shown, ratio(*pair), release(document, peer) if peer else MISSING]
