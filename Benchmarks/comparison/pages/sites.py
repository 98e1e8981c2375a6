"""Sites.md: a table for each drawn site, and the verdict on all of them."""

import pathlib
from typing import Any

from .. import results
from ..sites import goals
from ..sites.draw import Site, draw
from . import machine
from .tables import name, significant, table

Document = dict[str, Any]

FIGURES = {
    "first_ms": "first burst, ms", "median_ms": "median, ms", "p99_ms": "p99, ms", "lost": "lost",
    "timeouts": "timeouts",
}


def write(folder: str, document: Document) -> pathlib.Path:
    page = pathlib.Path(folder, "Sites.md")
    page.parent.mkdir(parents=True, exist_ok=True)
    page.with_name("sites.json").write_text(results.text(document) + "\n")
    tables = [site_table(document, site, runs) for site, runs in sites(document)]
    page.write_text("\n\n".join(["# Drawn sites", summary(document), "## All sites", *tables]) + "\n")
    return page


def sites(document: Document) -> list[tuple[Site, list[goals.Run]]]:
    return [(draw(int(seed)), runs) for seed, runs in document["results"].items()]


def complaints(document: Document) -> list[str]:
    found = [
        f"site {site.seed}, group {index + 1}: {goal}"
        for site, runs in sites(document)
        for index, goal in sorted(goals.lasting_misses(site, runs, document["apache"]))
    ]
    tail = mean_ratio(document, document["apache"], "p99_ms")
    if len(document["results"]) > 1 and tail and tail > goals.MAXIMUM_SHARE_OF_APACHE_TAIL:
        found.append(f"the p99 of all sites is {significant(tail, 2)} of Apache's")
    return found


def mean_ratio(document: Document, other: str | None, key: str) -> float | None:
    """Of the first runs, since only those that went badly have a second."""
    if other is None or other == document["servers"][0]:
        return None
    return goals.mean_ratio([(site, runs[0]) for site, runs in sites(document)], other, key)


def summary(document: Document) -> str:
    every, apache, first = sites(document), document["apache"], name(document["servers"][0])
    paragraphs = ["**Measured with `--quick`: these figures say nothing.**"] if document["quick"] else []
    paragraphs += [] if apache else ["**Apache did not run, so the goals that compare with it are not judged.**"]
    paragraphs += [
        f"`Scripts/bench --only sites --seed {document['seed']} --sites {len(every)}`. "
        f"{machine.provenance(document)} {machine.describe(document)}",
        f"The last columns are {first}'s time as a share of that row's server's, less the round trip, in the geometric "
        "mean of all groups. *Cores* is the CPU time of the servers and the load at the busiest site.",
        table(
            ["server", "groups with timeouts", "timeouts", "lost", "cores", "first burst", "median", "p99"],
            [totals(document, server) for server in document["servers"]],
        ),
    ]

    lists = {
        "Sites that miss a goal": [each for each in every if goals.lasting_misses(*each, apache)],
        "Sites that use up the sockets' budget": [each for each in every if any(map(goals.is_limited, each[1]))],
    }
    for title, listed in lists.items():
        paragraphs += [f"## {title}", *([site_table(document, *each) for each in listed] or ["None."])]
    return "\n\n".join(paragraphs)


def totals(document: Document, server: str) -> list[str]:
    firsts = [runs[0][server] for runs in document["results"].values()]
    timeouts = [group["timeouts"] for run in firsts for group in run["groups"]]
    is_counted = None not in timeouts
    return [
        name(server),
        f"{sum(map(bool, timeouts))} of {len(timeouts)}" if is_counted else "unknown",
        significant(sum(timeouts)) if is_counted else "unknown",
        significant(sum(group["lost"] for run in firsts for group in run["groups"])),
        significant(max(run["cores"] for run in firsts), 2),
        *(significant(mean_ratio(document, server, key), 2) for key in ("first_ms", "median_ms", "p99_ms")),
    ]


def site_table(document: Document, site: Site, runs: list[goals.Run]) -> str:
    """A line for each group and run, with the servers' figures side by side."""
    missed = sorted(goals.lasting_misses(site, runs, document["apache"]))
    lines = [
        [
            str(group) if run is runs[0] else "again",
            *(" / ".join(significant(each["groups"][index][key]) for each in run.values()) for key in FIGURES),
            ", ".join(goal for number, goal in missed if number == index and run is runs[0]),
        ]
        for index, group in enumerate(site.groups)
        for run in runs
    ]
    servers = " / ".join(map(name, document["servers"]))
    return f"`--seed {site.seed} --sites 1`: {site}.\n\n{table([servers, *FIGURES.values(), 'missed'], lines)}"
