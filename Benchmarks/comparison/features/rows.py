"""The rows of the table, and the goals that they must meet."""

import fnmatch
from collections.abc import Callable, Sequence
from functools import partial
from typing import NamedTuple

from harness.rawclient import EPHEMERAL

from . import commands, console, serving, traffic
from .commands import runs
from .rig import Place, Samples, Trial
from .serving import laps

GROWTH = 10
MAXIMUM_GROWTH = 1.5
MAXIMUM_SHARE_OF_APACHE = 0.5
MAXIMUM_TIMES_BASELINE = 2
MAXIMUM_ROUND_TRIPS = 60


class Row(NamedTuple):
    name: str
    # The small size, and what it counts.
    size: int
    counted: str
    # What the CPU time is divided by.
    unit: str
    samples: Callable[[Trial], Samples]
    place: Place = "plain"
    has_counterpart: bool = True
    must_beat_apache: bool = True
    # The same work with the open ACL.
    baseline: str | None = None
    # Whether each sample is a new process, whose cost with a tiny tree is subtracted.
    is_process: bool = False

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

TENANT = [
    Row("tenant-get", 500, "nodes", "request", laps(serving.each_node, traffic.get), "tenant"),
    Row("tenant-set", 500, "nodes", "request", laps(serving.each_node, traffic.put), "tenant"),
    Row("tenant-create", 512, "nodes", "node", laps(serving.creates), "tenant"),
    Row("tenant-ephemeral", 512, "nodes", "node", laps(serving.creates, EPHEMERAL), "tenant"),
    Row("tenant-multi", 50, "operations", "operation", laps(serving.multis, traffic.put), "tenant"),
    Row("tenant-watch", 16, "watchers", "event", laps(serving.watch_events, is_recursive=False), "tenant"),
    Row("tenant-session", 16, "sessions", "session", laps(serving.sessions), "tenant"),
]


def process(name: str, nodes: int, samples: Callable[[Trial], Samples], has_counterpart: bool = False) -> Row:
    return Row(name, nodes, "nodes", "node", samples, "own", has_counterpart, is_process=True)


# Each has 2,000 nodes as one of its sizes, for its round trips.
COMMANDS = [
    process("ls", 2000, runs(commands.listing, "ls", "-R"), has_counterpart=True),
    process("tree", 2000, runs(commands.listing, "tree")),
    process("du", 2000, runs(commands.listing, "du", "--depth", "9")),
    process("find", 2000, runs(commands.listing, "find", "--larger", "1")),
    process("setacl", 200, runs(commands.set_acls), has_counterpart=True),
    process("deleteall", 2000, runs(commands.delete_all), has_counterpart=True),
    process("export", 2000, runs(commands.export)),
    process("import", 2000, runs(commands.import_new, "plain")),
    process("import-parents", 200, runs(commands.import_new, "parents")),
    process("import-acls", 200, runs(commands.import_new, "acls")),
    process("import-overwrite", 200, runs(commands.import_over)),
    process("restore-subtree", 2000, runs(commands.restore_subtree, "plain")),
    process("restore-subtree-parents", 200, runs(commands.restore_subtree, "parents")),
    process("tenant-close", 200, runs(commands.close_tenant)),
    process("migrate-export", 2000, runs(commands.migrate_export)),
    process("changes", 2000, runs(commands.changes, False)),
]

FILES = [
    process("start-log", 5000, partial(serving.starts, from_log=True), has_counterpart=True),
    process("start-snapshot", 5000, partial(serving.starts, from_log=False), has_counterpart=True),
    process("backup", 5000, runs(commands.on_files, "backup", "{data}", "new")),
    process("backup-network", 5000, runs(commands.download)),
    process("restore", 5000, runs(commands.on_files, "restore", "{data}", "new")),
    process("verify", 5000, runs(commands.on_files, "data", "verify", "{data}")),
    process("snapshot", 5000, runs(commands.print_file, "snapshot", "server.SnapshotFormatter"), has_counterpart=True),
    process("snapshot-diff", 5000, runs(commands.compare_snapshots), has_counterpart=True),
    process("log", 5000, runs(commands.print_file, "log", "server.persistence.TxnLogToolkit"), has_counterpart=True),
    process("migrate-import", 2000, runs(commands.migrate_import)),
]

own = partial(Row, place="own", has_counterpart=False)
route = partial(laps, console.on_tree)
CONSOLE = [
    own("metrics", 2000, "nodes", "request", route("/metrics", "znode_count", is_per_node=False)),
    own("api-overview", 2000, "nodes", "request", laps(console.overview)),
    own("api-node", 2000, "nodes", "request", route("/api/node?path={path}", "{name}", is_per_node=False)),
    own("api-children", 2000, "children", "request", laps(console.children)),
    own("api-search", 2000, "nodes", "node", route("/api/search?text={name}", "{path}")),
    own("api-export", 2000, "nodes", "node", route("/api/export?path={top}", "{name}")),
    own("api-below", 500, "nodes", "node", route("/api/below?path={top}", '"count" : {count},')),
    own("api-history", 2000, "nodes", "node", route("/api/history?path={path}", "create")),
    own("api-watches", 2000, "watches", "watch", laps(console.watches)),
    own("api-sessions", 16, "sessions", "session", laps(console.sessions)),
    own("feed-nodes", 2000, "nodes", "node", runs(commands.changes, False, of_server=True)),
    own("feed-changes", 2000, "changes", "change", runs(commands.changes, True, of_server=True)),
]

CLIENT = [
    own("client-lone", 10, "nodes", "request", commands.client("get", "--nodes")),
    own("client-get", 100, "pipelined", "request", commands.client("get", "--depth")),
    own("client-set", 100, "pipelined", "request", commands.client("set", "--depth")),
    own("client-get-large", 100, "kB", "kB", commands.client("get", "--size", scale=1000, depth=8)),
]

GROUPS = {
    "requests": REQUESTS, "acls": ACLS, "tenant": TENANT, "commands": COMMANDS, "files": FILES, "console": CONSOLE,
    "client": CLIENT,
}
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
