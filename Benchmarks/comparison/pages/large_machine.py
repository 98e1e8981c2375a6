"""The section on a large machine's threads. Its prose depends on the real machine, so all of it is generated."""

import re
from typing import Any

from . import neighbours, workloads
from .tables import servers, times

OPENING = "## The threads of a large machine\n\n<!-- bench:large-machine made by Scripts/bench -->\n"
CLOSING = "\n<!-- bench end -->\n\n"
NEXT_HEADING = "## Failover\n"


def part(document: dict[str, Any], _plots: object) -> list[str]:
    found, seen, cores = document["results"], document["processors"], document["machine"]["cores"]
    introduction = (f"Each server runs by itself, sees {seen} processors, and starts its default threads for them. "
                    f"**Those threads share {cores} real core{'s' * (cores != 1)}** with the load generator.")
    if cores < seen:
        introduction += (" That resembles a pod without a CPU limit on a busy node; "
                         f"{seen} idle cores will give other figures.")
    return [
        introduction,
        f"A preloaded library reports the number to Aviary. Apache runs with `-XX:ActiveProcessorCount={seen}` and "
        f"`-Xmx4g`. {times(document)}, after a warm-up round, from `Scripts/bench --only large-machine`.",
        workloads.listing(found["workloads"], servers(found["workloads"])),
        "A quiet client beside each flood:",
        neighbours.floods(found["floods"]),
    ]


def place(page: str, content: str | None) -> str:
    """The page with this content in the section, or without the section if it was not measured."""
    page = re.sub(f"(?s){re.escape(OPENING)}.*?{re.escape(CLOSING)}", "", page)
    if not content:
        return page
    at = page.index(NEXT_HEADING)
    return page[:at] + OPENING + content + CLOSING + page[at:]
