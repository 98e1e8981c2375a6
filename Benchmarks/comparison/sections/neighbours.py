"""The latency of a quiet client while another client of the same server does something large."""

from __future__ import annotations

import contextlib
import functools
import itertools
import statistics
import struct
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any

import harness
from harness import rawclient

from .. import steal
from ..load import SIZES, complaint, in_turn
from ..servers import Ensemble, Failed
from .failover import Writer
from .gaps import Pinger, beside_load
from .storage import HEAP

if TYPE_CHECKING:
    from ..bench import Bench

Row = dict[str, Any]

FLOODS = {
    "flood-writes": "-w set -c 16 -d 512",
    "flood-reads": "-w get -c 50 -d 512",
    "large-writes": "-w set -c 8 -d 8 -s 500000 -n 16",
    "large-reads": "-w get -c 16 -d 16 -s 500000 -n 16",
}
GET_CHILDREN, GET_ALL_CHILDREN_NUMBER = 8, 104
QUERIES = {"wide-list": (GET_CHILDREN, rawclient.watch_record("/wide")),
           "count-subtree": (GET_ALL_CHILDREN_NUMBER, rawclient.text("/wide"))}
# The close of ephemeral nodes comes last: in an ensemble, Apache's follower disconnects its clients on it.
NEIGHBOURS = ("none", *FLOODS, *QUERIES, "close-watches", "close-ephemerals")
# These are read by their p99, which CPU steal distorts most.
TIMED = ("none", *FLOODS)
NODES, LARGE_CLOSE_NODES = 200_000, 2_000_000
QUERY_BATCHES, QUERY_DEPTH = 5, 4
PIPELINE_DEPTH = 2_000
WARM_UP_SECONDS = 1.0
LEAD_IN_SECONDS = 0.3
# Servers may finish a close after they have answered it.
AFTER_CLOSE_SECONDS, AFTER_LARGE_CLOSE_SECONDS = 1.0, 5.0
SESSION_MILLISECONDS = 30_000
TIMEOUT_SECONDS = 60
ERRORS = (OSError, Failed, subprocess.TimeoutExpired, rawclient.Refused, harness.TooLong)


class Client:
    """A session that pipelines requests and checks every reply."""

    def __init__(self, member: harness.Server) -> None:
        self.raw = member.client(timeout_milliseconds=SESSION_MILLISECONDS, limit=TIMEOUT_SECONDS)
        # RawClient copies its whole buffer for each reply, which is too slow for millions of them.
        self.input = self.raw.socket.makefile("rb")

    def read(self, count: int) -> bytes:
        data: bytes = self.input.read(count)
        if len(data) < count:
            raise ConnectionError("the server closed the connection")
        return data

    def send(self, code: int, records: Iterable[bytes], expected: int = rawclient.OK) -> None:
        remaining = iter(records)
        while batch := [self.raw.encode(code, record) for record in itertools.islice(remaining, PIPELINE_DEPTH)]:
            self.raw.socket.sendall(b"".join(batch))
            for _ in batch:
                length, _xid, _zxid, error = struct.unpack(">iiqi", self.read(20))
                self.read(length - 16)
                if error != expected:
                    raise Failed(f"request type {code} was answered with error {error}")

    def create_children(self, parent: str, count: int, flags: int = 0) -> None:
        self.send(rawclient.CREATE, [rawclient.create_record(parent, b"")])
        rest = rawclient.create_record("", b"", flags).removeprefix(rawclient.text(""))
        self.send(rawclient.CREATE, (rawclient.text(f"{parent}/n{i:09}") + rest for i in range(count)))

    def close_session(self) -> None:
        self.send(rawclient.CLOSE_SESSION, [b""])

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.input.close()
        self.raw.abandon()


def require_no_children(member: harness.Server, parent: str) -> None:
    client = member.client(limit=TIMEOUT_SECONDS)
    with client.socket:
        client.call(rawclient.SYNC, rawclient.text(parent))
        reply = client.call(rawclient.EXISTS, rawclient.watch_record(parent))
        client.close_session()
    if reply.error or reply.body.stat()["numChildren"]:
        raise Failed("the ephemeral nodes outlived their session")


class Site:
    """The server that the quiet client and its neighbour share: in an ensemble, a follower."""

    def __init__(self, bench: Bench, ensemble: Ensemble, nodes: int) -> None:
        self.bench, self.nodes = bench, nodes
        self.member = next(member for member in ensemble.members if not member.is_leader())
        self.name, self.target, self.pids = ensemble.name, self.member.hosts, ensemble.pids
        self.has_wide_node = False
        self.serial = itertools.count()

    def measure(self, neighbour: str, seconds: float) -> Row:
        """The quiet client's row, with the neighbour's throughput as load_ops_per_s where it has one."""
        try:
            row = self.run(neighbour, seconds)
        except ERRORS as error:
            return {"failed": str(error)}
        if said := complaint(row):
            return {"failed": said}
        return row if row["max_us"] else {"failed": "the quiet client completed no request"}

    def run(self, neighbour: str, seconds: float) -> Row:
        if neighbour == "none":
            return self.observe(lambda: None, seconds)
        if neighbour in FLOODS:
            row: Row = beside_load(self.bench, self, *FLOODS[neighbour].split(), observer="quiet", seconds=seconds)
            return row
        with Client(self.member) as client:
            if neighbour in QUERIES:
                return self.beside_queries(client, *QUERIES[neighbour])
            if neighbour == "close-watches":
                watches = (rawclient.watch_record(f"/absent/n{i:09}", True) for i in range(self.nodes))
                client.send(rawclient.EXISTS, watches, rawclient.NO_NODE)
                return self.observe(client.close_session, AFTER_CLOSE_SECONDS)
            parent = f"/owned{next(self.serial)}"
            client.create_children(parent, self.nodes, rawclient.EPHEMERAL)
            row = self.observe(client.close_session, AFTER_CLOSE_SECONDS)
            require_no_children(self.member, parent)
            return row

    def beside_queries(self, client: Client, code: int, record: bytes) -> Row:
        if not self.has_wide_node:
            client.create_children("/wide", self.nodes)
            self.has_wide_node = True

        def query() -> float:
            began = time.monotonic()
            for _ in range(QUERY_BATCHES):
                client.send(code, [record] * QUERY_DEPTH)
            return round(QUERY_BATCHES * QUERY_DEPTH / (time.monotonic() - began), 2)

        row = self.observe(query, 0)
        client.close_session()
        return row

    def observe(self, act: Callable[[], float | None], seconds_after: float) -> Row:
        with Pinger(self.bench, self, "quiet") as quiet:
            time.sleep(LEAD_IN_SECONDS)
            rate = act()
            time.sleep(seconds_after)
            row: Row = quiet.stop()
        return row if rate is None else row | {"load_ops_per_s": rate}


def compare(bench: Bench, sites: list[Site], neighbour: str,
            warm_up_seconds: float = WARM_UP_SECONDS) -> dict[str, list[Row]]:
    """A server that failed sits out the remaining rounds: it has no median, and may be down."""
    if neighbour in FLOODS:
        for site in sites:
            site.measure(neighbour, min(warm_up_seconds, bench.seconds))
    rows: dict[str, list[Row]] = {site.name: [] for site in sites}
    for number in range(1, bench.rounds + 1):
        for site in in_turn(sites, number):
            if not any("failed" in row for row in rows[site.name]):
                once = functools.partial(site.measure, neighbour, bench.seconds)
                rows[site.name].append(steal.quietest(once) if neighbour in TIMED else once())
    bench.say(f"neighbours: {neighbour} done")
    return rows


def large_close(ensemble: Ensemble, nodes: int, seconds_after: float) -> Row:
    """Closes a session with `nodes` ephemeral nodes, beside one bystander on each member.

    Unlike the quiet client, a bystander reconnects, so its wait is known even across an election.
    """
    member = next(member for member in ensemble.members if not member.is_leader())
    bystanders = [Writer([each]) for each in ensemble.members]

    def wait_for_writes_after(moment: float) -> None:
        harness.wait_until(lambda: all(each.acknowledged and each.acknowledged[-1] > moment for each in bystanders),
                           TIMEOUT_SECONDS, "a write through every member")

    with Client(member) as owner, contextlib.ExitStack() as stack:
        owner.create_children("/owned", nodes, rawclient.EPHEMERAL)
        for bystander in bystanders:
            bystander.start()
            stack.callback(bystander.stop)
        wait_for_writes_after(time.monotonic() + LEAD_IN_SECONDS)
        epoch, began = max(each.zxid for each in bystanders) >> 32, time.monotonic()
        # An election drops the connection, and may drop the close with it.
        with contextlib.suppress(ConnectionError):
            owner.close_session()
        wait_for_writes_after(time.monotonic() + seconds_after)
    election = max(each.zxid for each in bystanders) >> 32 != epoch
    if not election:
        require_no_children(member, "/owned")
    return {"gap_ms": round(max(each.gap(began) for each in bystanders) * 1000, 1), "election": election,
            "sessions": len(bystanders), "sessions_lost": sum(each.expired for each in bystanders)}


def measure_large_close(bench: Bench) -> Row:
    nodes, seconds_after = bench.pick((LARGE_CLOSE_NODES, AFTER_LARGE_CLOSE_SECONDS), (20_000, AFTER_CLOSE_SECONDS))
    rows = {}
    for name, command in bench.servers.items():
        if harness.is_apache(command):
            continue
        with bench.folder("neighbours") as folder, bench.ensemble(name, command, 3, folder) as ensemble:
            try:
                rows[name] = large_close(ensemble, nodes, seconds_after)
            except ERRORS as error:
                rows[name] = {"failed": str(error)}
    return {"nodes": nodes, "servers": rows}


@contextlib.contextmanager
def started_sites(bench: Bench, topology: str, nodes: int) -> Iterator[list[Site]]:
    with bench.folder("neighbours") as folder, contextlib.ExitStack() as stack:
        ensembles = [stack.enter_context(bench.ensemble(name, command, SIZES[topology], folder, heap=HEAP))
                     for name, command in bench.servers.items()]
        yield [Site(bench, ensemble, nodes) for ensemble in ensembles]


def measure_floods(bench: Bench, topology: str, floods: Iterable[str]) -> Row:
    """The quiet client's rows by flood and server."""
    with started_sites(bench, topology, nodes=0) as sites:
        return {each: compare(bench, sites, each, bench.warm_up_seconds) for each in floods}


def measure(bench: Bench, topology: str) -> Row:
    """The quiet client's rows by neighbour and server, and for an ensemble the large close."""
    nodes = bench.pick(NODES, 2_000)
    with started_sites(bench, topology, nodes) as sites:
        rows = {each: compare(bench, sites, each) for each in NEIGHBOURS}
    shares = [row["steal"] for each in TIMED for rounds in rows[each].values() for row in rounds
              if row["steal"] is not None]
    found = {"nodes": nodes, "neighbours": rows, "steal": round(statistics.mean(shares), 3) if shares else None}
    if topology == "ensemble":
        found["large_close"] = measure_large_close(bench)
    return found
