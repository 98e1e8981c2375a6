"""Rows that measure a server. Most prepare a lap: work that leaves the server as it was, and can be repeated."""

import base64
import concurrent.futures
import hashlib
import itertools
import time
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from harness import bulk, rawclient
from harness.rawclient import RawClient

from ..sections.storage import LOGS, Stored
from ..servers import Failed
from . import traffic
from .inputs import ALL_PERMISSIONS, Inputs
from .rig import (
    CONNECTIONS,
    LONGEST_REPLY_SECONDS,
    PASSWORD,
    USER,
    Sample,
    Samples,
    Trial,
    log_in_with_sasl,
    sample,
    while_cheap,
)
from .traffic import Batch, Request, batch, chunks, play

# Requests in flight on each connection, as in the published workloads.
DEPTH = 32
ROUND_SECONDS = 0.1
# Java's first row warms up the code that all rows share.
FIRST_WARM_UP_SECONDS = 10
# After that, a row is warm once the compiler takes less than this share of the server's CPU time, or at the limit.
LONGEST_WARM_UP_SECONDS = 1.5
WARM_COMPILER_SHARE = 0.1
# Later rows read the same files, which a purge after a start would change.
KEEPING_LOGS = (*LOGS, "autopurge.purgeInterval=0")


class Lap(NamedTuple):
    units: float
    run: Callable[[], object]


def laps(prepare: Callable[..., Lap], *arguments: Any, **options: Any) -> Callable[[Trial], Samples]:
    """Samples of the server's CPU time, each over whole laps."""

    def samples(trial: Trial) -> Samples:
        lap, server = prepare(trial, *arguments, **options), trial.service

        def one_round(seconds: float = ROUND_SECONDS) -> tuple[float, float]:
            before, end, units = server.cpu_seconds(), time.monotonic() + seconds, 0.0
            while not units or time.monotonic() < end:
                lap.run()
                units += lap.units
            return server.cpu_seconds() - before, units

        if server.is_cold:
            one_round(trial.build.bench.pick(FIRST_WARM_UP_SECONDS, 0))
            server.is_cold = False

        end = time.monotonic() + trial.build.bench.pick(LONGEST_WARM_UP_SECONDS, ROUND_SECONDS)
        while time.monotonic() < end:
            compiled = server.compiler_seconds()
            seconds, _ = one_round()
            if server.compiler_seconds() - compiled < WARM_COMPILER_SHARE * seconds:
                break

        while True:
            yield sample(*one_round())

    return samples


def interleave(clients: Sequence[RawClient], shares: Sequence[Sequence[Request]], depth: int = DEPTH) -> list[Batch]:
    """Each client's share of the requests in batches, the clients in turn."""
    queues = [[batch(client, part) for part in chunks(shares[i], depth)] for i, client in enumerate(clients)]
    return [each for turn in itertools.zip_longest(*queues) for each in turn if each]


def repeat(
    clients: Sequence[RawClient], requests: Sequence[Request], units_each: float = 1, depth: int = DEPTH, turns: int = 4
) -> Lap:
    """Deals the requests out to the clients, again from the first until each has `turns` batches."""
    count = max(len(requests), len(clients) * depth * turns)
    dealt = list(itertools.islice(itertools.cycle(requests), count))
    batches = interleave(clients, [dealt[i :: len(clients)] for i in range(len(clients))], depth)
    return Lap(count * units_each, lambda: play(batches))


# MARK: requests


def each_node(trial: Trial, request: Callable[[str, bytes], Request]) -> Lap:
    _, nodes = trial.leaves(trial.size)
    return repeat(trial.connect(), [request(path, value) for path, value in nodes.items()])


def large_values(trial: Trial, request: Callable[[str, bytes], Request]) -> Lap:
    path, value, clients = trial.top(), trial.inputs.random.randbytes(trial.size * 1000), trial.connect()
    play([batch(clients[0], [traffic.put(path, value)])])
    return repeat(clients, [request(path, value)], trial.size, depth=1, turns=1)


def multis(trial: Trial, request: Callable[[str, bytes], Request]) -> Lap:
    _, nodes = trial.leaves(trial.size)
    whole = traffic.multi([request(path, value) for path, value in nodes.items()])
    return repeat(trial.connect(), [whole], trial.size, depth=2, turns=1)


def listings(trial: Trial, with_stat: bool) -> Lap:
    parent, nodes = trial.leaves(trial.size)
    return repeat(trial.connect(), [traffic.children(parent, nodes, with_stat)], trial.size, depth=2, turns=1)


def changing_listings(trial: Trial) -> Lap:
    """Each connection changes its own parent before each listing, so that no cache helps."""
    shares = []
    for parent, nodes in [trial.leaves(trial.size) for _ in range(CONNECTIONS)]:
        extra = f"{parent}/{trial.inputs.name()}"
        with_extra, without = traffic.children(parent, [*nodes, extra]), traffic.children(parent, nodes)
        shares.append([traffic.create(extra), with_extra, traffic.delete(extra), without])
    batches = interleave(trial.connect(), shares)
    return Lap(2 * CONNECTIONS * trial.size, lambda: play(batches))


def descendant_counts(trial: Trial) -> Lap:
    top, clients = trial.top(), trial.connect()
    trial.create(trial.inputs.tree(top, trial.size))
    request = Request(traffic.GET_ALL_CHILDREN_NUMBER, rawclient.text(top), 4)
    if (counted := clients[0].call(request.code, request.record).body.unpack(">i")) != trial.size:
        raise Failed(f"{counted} of {trial.size} nodes were counted")
    return repeat(clients, [request], trial.size, depth=2, turns=1)


def ephemeral_listings(trial: Trial, finds_all: bool) -> Lap:
    top, clients, shares = trial.top(), trial.connect(), []
    for client in clients:
        paths = list(trial.inputs.leaves(top, trial.size))
        traffic.write_all(client, [traffic.create(path, flags=rawclient.EPHEMERAL) for path in paths])
        prefix, found = (top, paths) if finds_all else (paths[0], paths[:1])
        shares.append([Request(traffic.GET_EPHEMERALS, rawclient.text(prefix), traffic.list_bytes(found))] * 4)
    batches = interleave(clients, shares)
    return Lap(4 * CONNECTIONS * trial.size, lambda: play(batches))


def creates(trial: Trial, flags: int = 0, entries: int = 1, acl_count: int = 1, in_multis: bool = False) -> Lap:
    """Creates the nodes, with `acl_count` ACLs in rotation, and deletes them."""
    top, shares, count = trial.top(), [], trial.size // CONNECTIONS
    acls = itertools.cycle([trial.inputs.acl(entries) for _ in range(acl_count)])
    for _ in range(CONNECTIONS):
        nodes = trial.inputs.leaves(top, count)
        share = [traffic.create(path, value, flags, next(acls)) for path, value in nodes.items()]
        share += map(traffic.delete, nodes)
        shares.append([traffic.multi(part) for part in chunks(share, DEPTH)] if in_multis else share)
    batches = interleave(trial.connect(), shares)
    return Lap(count * CONNECTIONS, lambda: play(batches))


def sequential_creates(trial: Trial) -> Lap:
    """Each connection has its own parent, so that it knows the names to delete."""
    prefixes = [f"{trial.top()}/{trial.inputs.name()}" for _ in range(CONNECTIONS)]
    clients, count, value = trial.connect(), trial.size // CONNECTIONS, trial.inputs.value()
    creating = interleave(clients, [[traffic.create(each, value, rawclient.SEQUENCE)] * count for each in prefixes])
    numbers = itertools.count()

    def run() -> None:
        taken = list(itertools.islice(numbers, count))
        deletes = [[traffic.delete(f"{prefix}{number:010d}") for number in taken] for prefix in prefixes]
        play(creating + interleave(clients, deletes))

    return Lap(count * CONNECTIONS, run)


# MARK: ACLs


def acl_requests(trial: Trial, request: Callable[[str, traffic.ACL], Request]) -> Lap:
    acl = trial.inputs.acl(trial.size)
    _, nodes = trial.leaves(100, acl)
    return repeat(trial.connect(), [request(path, acl) for path in nodes], trial.size)


def guarded_gets(trial: Trial, kind: str) -> Lap:
    """The clients match only the last entry. They connect over IPv4, also behind IPv6 ranges."""
    clients = trial.connect()
    identity = log_in(clients, kind)
    _, nodes = trial.leaves(100, trial.inputs.acl(trial.size, kind, [(ALL_PERMISSIONS, *identity)]))
    return repeat(clients, [traffic.get(path, value) for path, value in nodes.items()])


def log_in(clients: Sequence[RawClient], kind: str) -> tuple[str, str]:
    """Returns the scheme and the id of an entry that admits the clients."""
    if kind == "digest":
        for client in clients:
            client.authenticate("digest", f"{USER}:{PASSWORD}")
        return "digest", f"{USER}:{base64.b64encode(hashlib.sha1(f'{USER}:{PASSWORD}'.encode()).digest()).decode()}"
    if kind == "sasl":
        for client in clients:
            log_in_with_sasl(client)
        return "sasl", USER
    if kind == "x509":
        return "x509", dict(each.split(":", 1) for each in clients[0].identities())["x509"]
    return "ip", "127.0.0.0/8"


# MARK: watches and sessions


def watch_events(trial: Trial, is_recursive: bool) -> Lap:
    """A one-time event includes the `exists` that sets its watch."""
    parent, nodes = trial.leaves(DEPTH)
    writer, *watchers = trial.connect(1 + trial.size)
    batches = []
    if is_recursive:
        play(batch(watcher, [traffic.watch_recursively(parent)]) for watcher in watchers)
    else:
        batches += [batch(watcher, [traffic.exists(path, watch=True) for path in nodes]) for watcher in watchers]

    # Awaiting the events first awaits the replies before them, so all watches are set before the writes.
    batches += [traffic.events(watcher, list(nodes)) for watcher in watchers]
    batches.append(batch(writer, [traffic.put(path, value) for path, value in nodes.items()]))
    return Lap(trial.size * len(nodes), lambda: play(batches))


def restored_watches(trial: Trial) -> Lap:
    """New sessions send their watches, see one of them fire, and end."""
    _, nodes = trial.leaves(trial.size)
    request, last = traffic.set_watches(list(nodes)), list(nodes)[-1]
    write = batch(trial.connect(1)[0], [traffic.put(last, b"")])

    def run() -> None:
        clients = [trial.server.connect() for _ in range(CONNECTIONS)]
        watching = [batch(client, [request]) for client in clients]
        play([*watching, *(traffic.events(client, [last]) for client in clients), write])
        for client in clients:
            client.close_session()

    return Lap(CONNECTIONS * trial.size, run)


def sessions(trial: Trial, with_sasl: bool = False) -> Lap:
    """Opens the sessions, 16 at a time, and then closes them."""
    pool, server = trial.enter_context(concurrent.futures.ThreadPoolExecutor(CONNECTIONS)), trial.service

    def open_one(_: int) -> RawClient:
        client = server.connect()
        if with_sasl:
            log_in_with_sasl(client)
        return client

    return Lap(trial.size, lambda: list(pool.map(RawClient.close_session, list(pool.map(open_one, range(trial.size))))))


# MARK: starts


class StoredTree(NamedTuple):
    """A stopped server whose log has a transaction for each node."""

    server: Stored
    nodes: dict[str, bytes]

    def start_once(self) -> float:
        """Returns all CPU time of the process, until it has answered and has a snapshot."""
        with self.server.ensemble:
            self.server.start(KEEPING_LOGS)
            self.server.wait_for_snapshot()
            seconds = bulk.cpu_seconds(self.server.member.process.pid)

            client = self.server.member.client()
            play([batch(client, [traffic.get(*next(reversed(self.nodes.items())))])])
            client.close_session()
            self.server.stop()
        return seconds


def stored_tree(trial: Trial, size: int) -> StoredTree:
    """Rows share it, so its inputs depend on no row."""

    def make() -> StoredTree:
        build, nodes = trial.build, Inputs(f"{trial.build.bench.options.seed} stored {size}").tree("", size)
        server = Stored(build.bench, build.name, build.folder / f"stored-{size}")
        with server.ensemble:
            server.start(KEEPING_LOGS)
            build.bench.note_version(server.ensemble)
            client = server.member.client(limit=LONGEST_REPLY_SECONDS)
            play(interleave([client], [[traffic.create(path, value) for path, value in nodes.items()]], depth=500))
            client.close_session()
            server.stop()
        server.forget_snapshots()
        return StoredTree(server, nodes)

    return trial.build.once(("stored", size), make)


def stored_with_snapshot(trial: Trial, size: int | None = None) -> StoredTree:
    stored = stored_tree(trial, size or trial.size)
    if not stored.server.snapshots():
        stored.start_once()
    return stored


def starts(trial: Trial, from_log: bool) -> Samples:
    stored = stored_tree(trial, trial.size) if from_log else stored_with_snapshot(trial)

    def start() -> Sample:
        if from_log:
            stored.server.forget_snapshots()
        return sample(stored.start_once(), trial.size)

    return while_cheap(start)
