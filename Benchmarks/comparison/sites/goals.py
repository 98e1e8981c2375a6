"""What the first server must achieve at a site, beside the others."""

import statistics
from collections.abc import Iterable, Mapping
from typing import Any

from .draw import Site

# The figures of one run of a site, by server.
Run = Mapping[str, Any]

MAXIMUM_TIMES_APACHE = 1.1
MAXIMUM_TIMES_RELEASE = 1.25
MAXIMUM_SHARE_OF_APACHE_TAIL = 0.5
# A server of this size has a budget for fewer clients than this, whatever they do.
AMPLE_MIB, FEW_CLIENTS = 1024, 1000


def is_limited(run: Run) -> bool:
    """Whether the first server has used up its budget for receive buffers."""
    return bool(next(iter(run.values()))["limited_sockets"])


def misses(site: Site, run: Run, apache: str | None) -> set[tuple[int, str]]:
    """The goals that each group has missed, by its index."""
    first, *others = run
    is_ample = not 0 < site.limit_mib < AMPLE_MIB and sum(group.clients for group in site.groups) < FEW_CLIENTS

    found = set()
    for index, own in enumerate(run[first]["groups"]):
        control = run[apache]["groups"][index] if apache else {}
        missed = {"errors": own["errors"], "lost": own["lost"] and not control.get("lost")}
        if is_limited(run):
            missed["budget"] = is_ample
        else:
            # A kernel before 6.7 does not count them, and what is unknown is not met.
            missed["timeouts"] = own["timeouts"] != 0 and not control.get("timeouts")
            for other in others:
                factor = MAXIMUM_TIMES_APACHE if other == apache else MAXIMUM_TIMES_RELEASE
                theirs = run[other]["groups"][index]["median_ms"]
                missed[f"median of {other}"] = theirs and (own["median_ms"] or float("inf")) > factor * theirs
        found |= {(index, goal) for goal, is_missed in missed.items() if is_missed}
    return found


def lasting_misses(site: Site, runs: Iterable[Run], apache: str | None) -> set[tuple[int, str]]:
    """A median is noisy, and must miss in every run. A count misses if it does so once."""
    by_run = [misses(site, run, apache) for run in runs]
    return {miss for miss in set().union(*by_run) if "median" not in miss[1] or all(miss in each for each in by_run)}


def mean_ratio(runs: Iterable[tuple[Site, Run]], other: str, key: str) -> float | None:
    """The geometric mean over all groups of the first server's time by the other's, less the round trip."""
    ratios = []
    for site, run in runs:
        first = next(iter(run))
        for group, own, theirs in zip(site.groups, run[first]["groups"], run[other]["groups"], strict=True):
            if own[key] and theirs[key]:
                ratios.append((own[key] - group.trip_ms) / (theirs[key] - group.trip_ms))
    return statistics.geometric_mean(ratios) if ratios else None
