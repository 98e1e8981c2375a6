"""The rows of the table, and the goals that they must meet."""

import fnmatch
from collections.abc import Callable, Sequence
from functools import partial
from typing import NamedTuple

from harness.rawclient import EPHEMERAL

from . import serving, traffic
from .rig import Samples, Trial
from .serving import laps

GROWTH = 10
MAXIMUM_GROWTH = 1.5
MAXIMUM_SHARE_OF_APACHE = 0.5
MAXIMUM_TIMES_BASELINE = 2


class Row(NamedTuple):
    name: str
    # The small size, and what it counts.
    size: int
    counted: str
    # What the CPU time is divided by.
    unit: str
    samples: Callable[[Trial], Samples]
    # Rows with the same purpose share a server.
    purpose: str = "plain"
    has_counterpart: bool = True
    must_beat_apache: bool = True
    # The same work with the open ACL.
    baseline: str | None = None

    @property
    def sizes(self) -> tuple[int, int]:
        return self.size, self.size * GROWTH


REQUESTS = [
    Row("get", 500, "nodes", "request", laps(serving.each_node, traffic.get)),
    Row("exists", 500, "nodes", "request", laps(serving.each_node, traffic.exists)),
    Row("set", 500, "nodes", "request", laps(serving.each_node, traffic.put)),
    Row("sync", 500, "nodes", "request", laps(serving.each_node, traffic.sync)),
    Row("get-large", 100, "kB", "kB", laps(serving.large_values, traffic.get)),
    Row("set-large", 100, "kB", "kB", laps(serving.large_values, traffic.put)),
    Row("children", 1000, "children", "child", laps(serving.listings, with_stat=False)),
    Row("children2", 1000, "children", "child", laps(serving.listings, with_stat=True)),
    Row("children-changing", 200, "children", "child", laps(serving.changing_listings)),
    Row("all-children-number", 1000, "nodes", "node", laps(serving.descendant_counts)),
    Row("ephemerals-all", 200, "nodes", "node", laps(serving.ephemeral_listings, finds_all=True)),
    Row("ephemerals-one", 200, "nodes", "node", laps(serving.ephemeral_listings, finds_all=False)),
    Row("create", 512, "nodes", "node", laps(serving.creates)),
    Row("create-ephemeral", 512, "nodes", "node", laps(serving.creates, EPHEMERAL)),
    Row("create-sequential", 512, "nodes", "node", laps(serving.sequential_creates)),
    Row("create-ttl", 512, "nodes", "node", laps(serving.creates, traffic.WITH_TTL)),
    Row("create-container", 512, "nodes", "node", laps(serving.creates, traffic.CONTAINER)),
    Row("multi-create", 512, "nodes", "node", laps(serving.creates, in_multis=True)),
    Row("multi-set", 50, "operations", "operation", laps(serving.multis, traffic.put)),
    Row("multi-read", 50, "operations", "operation", laps(serving.multis, traffic.get)),
    Row("watch-once", 16, "watchers", "event", laps(serving.watch_events, is_recursive=False)),
    Row("watch-recursive", 16, "watchers", "event", laps(serving.watch_events, is_recursive=True)),
    Row("set-watches", 500, "watches", "watch", laps(serving.restored_watches), must_beat_apache=False),
    Row("session", 16, "sessions", "session", laps(serving.sessions)),
    Row("session-sasl", 16, "sessions", "session", laps(serving.sessions, with_sasl=True)),
    Row("get-tls", 500, "nodes", "request", laps(serving.each_node, traffic.get), "tls"),
    Row("get-large-tls", 100, "kB", "kB", laps(serving.large_values, traffic.get), "tls"),
    Row("session-tls", 16, "sessions", "session", laps(serving.sessions), "tls"),
]

three_entries = partial(laps, serving.creates, entries=3)
ACLS = [
    Row("get-acl", 2, "entries", "entry", laps(serving.acl_requests, traffic.get_acl)),
    Row("set-acl", 2, "entries", "entry", laps(serving.acl_requests, traffic.set_acl)),
    Row("get-digest", 2, "entries", "request", laps(serving.guarded_gets, "digest")),
    Row("get-ipv4", 2, "entries", "request", laps(serving.guarded_gets, "ipv4"), baseline="get"),
    Row("get-ipv6", 2, "entries", "request", laps(serving.guarded_gets, "ipv6"), baseline="get"),
    Row("get-sasl", 2, "entries", "request", laps(serving.guarded_gets, "sasl")),
    Row("get-x509", 2, "entries", "request", laps(serving.guarded_gets, "x509"), "tls"),
    Row("create-acl", 512, "nodes", "node", three_entries(), baseline="create"),
    Row("create-50-acls", 512, "nodes", "node", three_entries(acl_count=50), baseline="create"),
    Row("multi-acl", 512, "nodes", "node", three_entries(in_multis=True), baseline="multi-create"),
    Row("multi-50-acls", 512, "nodes", "node", three_entries(acl_count=50, in_multis=True), baseline="multi-create"),
]

STARTS = [
    Row("start-log", 10_000, "nodes", "node", partial(serving.starts, from_log=True)),
    Row("start-snapshot", 10_000, "nodes", "node", partial(serving.starts, from_log=False)),
]

GROUPS = {"requests": REQUESTS, "acls": ACLS, "starts": STARTS}
ROWS = {row.name: row for rows in GROUPS.values() for row in rows}


def select(patterns: Sequence[str]) -> list[Row]:
    """The rows that match by name or group, and their baselines. Raises ValueError for a pattern without a match."""
    names: set[str | None] = set()
    for pattern in patterns:
        matches = GROUPS.get(pattern) or [ROWS[name] for name in fnmatch.filter(ROWS, pattern)]
        if not matches:
            raise ValueError(f"there is no row called {pattern}; --help lists the rows")
        names.update(name for row in matches for name in (row.name, row.baseline))
    return [row for row in ROWS.values() if row.name in names]
