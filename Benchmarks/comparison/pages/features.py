"""Benchmarks/Features.md: a table for each group of rows, with the verdict on each row's goals."""

import pathlib
from typing import Any

from .. import results
from ..features import rows
from ..features.rows import Row
from ..load import median
from . import machine
from .tables import MISSING, failure, name, significant, table

Document = dict[str, Any]
Figures = list[float | None]

INTRODUCTION = f"""\
# The cost of each feature

CPU time in µs for each unit, at the small size and at ten times that. [The method](README.md#features) explains the
rows. The goals are at most {rows.MAXIMUM_SHARE_OF_APACHE} of Apache's time, a growth of {rows.MAXIMUM_GROWTH}, and \
{rows.MAXIMUM_ROUND_TRIPS} round trips. The verdict names those missed."""


def write(folder: str, document: Document) -> pathlib.Path:
    page = pathlib.Path(folder, "Features.md")
    page.parent.mkdir(parents=True, exist_ok=True)
    page.with_name("features.json").write_text(results.text(document) + "\n")
    page.write_text(f"{INTRODUCTION}\n\n{summary(document)}\n")
    return page


def summary(document: Document) -> str:
    paragraphs = ["**Measured with `--quick`: these figures say nothing.**"] if document["quick"] else []
    paragraphs.append(
        f"`Scripts/bench --only features --seed {document['seed']}`. {machine.provenance(document)} "
        f"{machine.describe(document)}"
    )

    for group, members in rows.GROUPS.items():
        if lines := [cells(document, row) for row in members if row.name in document["results"]]:
            head = [column for column in lines[0] if any(line[column] != MISSING for line in lines)]
            paragraphs += [f"## {group}", table(head, [[line[column] for column in head] for line in lines])]

    paragraphs += [
        failure(server, sample, f" in {row} at {size}")
        for row, sizes in document["results"].items()
        for size, servers in sizes.items()
        for server, samples in servers.items()
        for sample in samples
        if "failed" in sample
    ]
    return "\n\n".join(paragraphs)


def cells(document: Document, row: Row) -> dict[str, str]:
    """Growth, ratio and verdict are those of the first server."""
    own = figures(document, row.name, document["servers"][0])
    trips = [round_trips(document, row, server) for server in document["servers"]]
    return {
        "row": row.name,
        "size": f"{row.size:,} {row.counted}",
        "unit": row.unit,
        **{name(server): times(document, row, server) for server in document["servers"]},
        "growth": shown(ratios(own[1:], own[:1])),
        "× Apache": shown(ratios(own, figures(document, row.name, document["apache"]))),
        "round trips": "/".join(map(significant, trips)) if any(trips) else MISSING,
        "verdict": verdict(document, row),
    }


def figures(document: Document, row: str, server: str | None, key: str = "cpu_us_per_op") -> Figures:
    """One for each size; None where it failed or was not measured."""
    by_size = [servers.get(server, []) for servers in document["results"][row].values()]
    return [median([each for each in samples if each.get(key) or "failed" in each], key) for samples in by_size]


def round_trips(document: Document, row: Row, server: str) -> float | None:
    """They are counted at one of the sizes."""
    return next(filter(None, figures(document, row.name, server, "round_trips")), None)


def ratios(values: Figures, others: Figures) -> Figures:
    return [value / other if value and other else None for value, other in zip(values, others, strict=True)]


def shown(values: Figures) -> str:
    # Three digits keep 10 to 99 from being written with an exponent.
    texts = [significant(value, 3 if value and value >= 9.95 else 2) for value in values]
    return "→".join(texts) if any(values) else MISSING


def has_failed(document: Document, row: Row, server: str) -> bool:
    sizes = document["results"][row.name].values()
    return any("failed" in sample for servers in sizes for sample in servers.get(server, ()))


def times(document: Document, row: Row, server: str) -> str:
    return "**failed**" if has_failed(document, row, server) else shown(figures(document, row.name, server))


def verdict(document: Document, row: Row) -> str:
    """A goal that could not be checked does not count as met."""
    first = document["servers"][0]
    own = figures(document, row.name, first)
    if has_failed(document, row, first):
        return "**failed**"

    goals = {"growth": (ratios(own[1:], own[:1]), rows.MAXIMUM_GROWTH)}
    if row.has_counterpart and row.must_beat_apache:
        goals["Apache"] = ratios(own, figures(document, row.name, document["apache"])), rows.MAXIMUM_SHARE_OF_APACHE
    if row.baseline:
        with_open_acl = figures(document, row.baseline, first)
        goals[f"twice-{row.baseline}"] = ratios(own, with_open_acl), rows.MAXIMUM_TIMES_BASELINE
    if trips := round_trips(document, row, first):
        goals["round-trips"] = [trips], rows.MAXIMUM_ROUND_TRIPS

    if missed := [goal for goal, (values, limit) in goals.items() if any(value and value > limit for value in values)]:
        return f"**{', '.join(missed)}**"
    return "unknown" if any(None in values for values, _ in goals.values()) else "met"
