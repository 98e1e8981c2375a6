"""The summary at the top of the page: a few figures, each with its spread and its rounds."""

import re
import statistics
from collections.abc import Callable
from typing import Any, NamedTuple

from ..plot import rows as row_plot
from . import machine
from .tables import MISSING, ratio, significant, table

# Picks each server's values, one for each round, from the results of a unit. None is a failed round.
Pick = Callable[[Any], dict[str, list[float | None]]]
ZKLOAD, SWIFT_CLIENT, WRITER = "zkload, 1 thread", "`aviary bench`, 2 threads per core", "Python, 1 thread"
FROM_SECTIONS = "These figures come from the short runs of other sections, not from `--only headline`."


class Figure(NamedTuple):
    title: str
    unit: str
    pick: Pick
    is_timed: bool = True
    generator: str = ZKLOAD
    is_rate: bool = False


def rounds_at(*path: str, key: str) -> Pick:
    def pick(found: Any) -> dict[str, list[float | None]]:
        for step in path:
            found = found.get(step, {})
        return {server: [row.get(key) for row in rows] for server, rows in found.items()}

    return pick


def million_nodes(found: Any) -> dict[str, list[float | None]]:
    return {server: [row["nodes"].get("1000000") for row in rows] for server, rows in found.items()}


FIGURES = (
    Figure("pipelined gets per second, one server", "workloads-single", rounds_at("get", key="ops_per_s"),
           is_rate=True),
    Figure("gets per second, 64 clients that send one at a time, one server", "workloads-single",
           rounds_at("get-1by1", key="ops_per_s"), is_rate=True),
    Figure("pipelined sets per second, three servers", "workloads-ensemble", rounds_at("set", key="ops_per_s"),
           is_rate=True),
    Figure("sets per second, 64 clients that send one at a time, three servers", "workloads-ensemble",
           rounds_at("set-1by1", key="ops_per_s"), is_rate=True),
    Figure("median latency of a single client's set, three servers, µs", "workloads-ensemble",
           rounds_at("set-latency", key="p50_us")),
    Figure("CPU per pipelined set, three servers, µs", "workloads-ensemble", rounds_at("set", key="cpu_us_per_op")),
    Figure("CPU per pipelined get without TLS, µs", "tls", rounds_at("cpu", "get, plain", key="cpu_us_per_op"),
           generator=SWIFT_CLIENT),
    Figure("CPU per pipelined get with TLS, µs", "tls", rounds_at("cpu", "get, TLS", key="cpu_us_per_op"),
           generator=SWIFT_CLIENT),
    Figure("CPU to open and close a session with TLS, µs", "tls",
           rounds_at("cpu", "open and close a session, TLS", key="cpu_us_per_op"), generator=SWIFT_CLIENT),
    Figure("memory with a million nodes, MiB", "memory", million_nodes, is_timed=False),
    Figure("write outage after the leader is killed, ms", "failover", rounds_at("kill", key="gap_ms"), is_timed=False,
           generator=WRITER),
)


def part(documents: dict[str, Any]) -> str:
    """Uses the unit `headline`. Without it, each figure comes from the section with the same workload."""
    sources = by_unit(documents["headline"]) if documents["headline"] else documents
    lines = [[figure.title, *cells(figure, sources[figure.unit]), figure.generator] for figure in FIGURES]
    return str(table(["", "Aviary", "Apache", "×", "rounds", "load generator"], lines))


def headline(document: dict[str, Any], _plots: object) -> list[str]:
    return ["Each cell has the median, and the lowest and the highest round.", part({"headline": document})]


def picture(document: dict[str, Any], plots: Any) -> str:
    """Each figure as a number that is above 1 where Aviary is better."""
    rows = {}
    for figure in FIGURES:
        values = figure.pick(document["results"][figure.unit])
        ours, theirs = (spread(values.get(server, []))[0] for server in ("aviary", "apache"))
        if ours and theirs:
            name = re.sub(r", (µs|ms|MiB)$", "", figure.title)
            rows[name] = {"aviary": [ours / theirs if figure.is_rate else theirs / ours]}
    title = " beside ".join(machine.releases(document))
    svg = row_plot.plot(title, "times better than Apache", rows, {"aviary": "median of the rounds"}, at_one=True)
    return str(plots.plot("headline", title, svg))


def by_unit(document: dict[str, Any]) -> dict[str, Any]:
    return {unit: document | {"results": found} for unit, found in document["results"].items()}


def cells(figure: Figure, document: dict[str, Any] | None) -> list[str]:
    """Runs with --quick, and comparisons of other servers, have no place in the summary."""
    values = figure.pick(document["results"]) if document and not document["quick"] else {}
    if not document or "aviary" not in values:
        return ["not measured", "", "", ""]
    (ours, our_text), (theirs, their_text) = (spread(values.get(server, [])) for server in ("aviary", "apache"))
    length = f" of {document['seconds']:g} s" if figure.is_timed else ""
    return [our_text, their_text, ratio(ours, theirs), f"{len(values['aviary'])}{length}"]


def spread(values: list[float | None]) -> tuple[float | None, str]:
    """The median, and its text with the lowest and the highest round. One failed round voids the figure."""
    known = [value for value in values if value is not None]
    if not known or len(known) < len(values):
        return None, MISSING
    middle = statistics.median(known)
    extremes = f" ({significant(min(known))}–{significant(max(known))})" if len(known) > 1 else ""
    return middle, significant(middle) + extremes
