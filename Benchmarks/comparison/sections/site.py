"""A large site, with the tree and the requests of site.h: the cost of its mix and of a quota, start and join."""

from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import harness
from harness import bulk, operations

from ..load import SIZES, by_turns, complaint, in_turn, run, zkload
from ..servers import Ensemble, Failed, Member
from .storage import LOGS, LONGEST_LOAD_SECONDS, LONGEST_START_SECONDS, Stored

if TYPE_CHECKING:
    from ..bench import Bench

NODES, QUICK_NODES = 4_000_000, 4_000
START_NODES, QUICK_START_NODES = (1_000_000, NODES, 10_000_000), (2_000, QUICK_NODES)
HEAP = "8g"
# Three of Apache's servers have to fit into the machine beside the others.
MEMBER_HEAP = "4g"
# Apache does not send a large tree within the default limits.
SETTINGS = (*LOGS, "initLimit=300", "syncLimit=30")
# Long enough to list every table a few times, and for Java's compiler.
WARM_UP_SECONDS = 20
# Frequent attempts to connect would add to the CPU time of a start.
POLL_SECONDS = 0.05
QUOTA = "/zookeeper/quota/clickhouse"
WRITTEN_PARENT = "/clickhouse/tables/00000000-7a1c-4e5b-9d20-000000000000/01/replicas/replica-01.site.test/parts"
WRITES_PER_MULTI, MULTIS_IN_FLIGHT = 10, 32
# A quota costs less than the machine drifts within seconds, so the two cases alternate in many short samples.
QUOTA_SAMPLES_PER_ROUND, WRITES_PER_SAMPLE = 8, 5_000


def cpu_seconds(member: Member) -> float:
    if member.process is None:
        raise Failed("a server that is not running has no CPU time")
    return bulk.cpu_seconds(member.process.pid)


def snapshot(bench: Bench, nodes: int) -> pathlib.Path:
    """A snapshot of the tree. The first server writes it once, and all servers start from it."""
    kept = pathlib.Path(bench.directory, f"site-{nodes}")
    if not kept.exists():
        with bench.folder("site") as folder:
            server = Stored(bench, next(iter(bench.servers)), folder, HEAP)
            with server.ensemble:
                server.start()
                words = ["-w", "site-fill", "-n", nodes]
                if said := complaint(run(bench.tools.path("zkload"), server.ensemble, words, LONGEST_LOAD_SECONDS)):
                    raise Failed(f"{server.name} could not be filled with {nodes} nodes: {said}")
                server.stop()
                server.forget_snapshots()
                server.start()
                server.wait_for_snapshot()
                server.stop()
            kept.mkdir()
            shutil.move(max(server.snapshots(), key=os.path.getsize), kept)
    return next(kept.iterdir())


def reset(member: Member, source: pathlib.Path | None) -> None:
    """Leaves a stopped member with only this snapshot. It gets a copy, since Apache overwrites the file."""
    files = member.data / "version-2"
    shutil.rmtree(files, ignore_errors=True)
    if source:
        files.mkdir()
        with open(shutil.copy(source, files), "rb") as copy:
            os.fsync(copy.fileno())


def start(members: list[Member]) -> dict[str, float]:
    """The time until all answer, and the last one's CPU time and memory."""
    began = time.monotonic()
    for member in members:
        member.poll_seconds = POLL_SECONDS
        member.spawn()
    for member in members:
        try:
            member.wait_until_up(LONGEST_START_SECONDS)
        except harness.StartRefused as error:
            raise Failed(f"a server did not start: {error}") from error
    return {"seconds": round(time.monotonic() - began, 3), "cpu_seconds": round(cpu_seconds(members[-1]), 3),
            "rss_mb": round(members[-1].memory(), 1), "peak_mb": round(members[-1].memory("VmHWM"), 1)}


@contextlib.contextmanager
def ensembles(bench: Bench, size: int, nodes: int = NODES) -> Iterator[list[Ensemble]]:
    """An ensemble of each server, not yet started. Apache's members have no room for more than NODES."""
    with bench.folder("site") as folder, contextlib.ExitStack() as stack:
        heap = HEAP if size == 1 else MEMBER_HEAP
        yield [stack.enter_context(bench.ensemble(name, command, size, folder, False, SETTINGS, heap=heap))
               for name, command in bench.servers.items() if name != "apache" or nodes <= NODES]


def serve(bench: Bench, ensemble: Ensemble, members: list[Member], nodes: int) -> None:
    for member in members:
        reset(member, snapshot(bench, nodes))
    start(members)
    bench.note_version(ensemble)


def write_costs(member: Member, count: int) -> dict[str, float]:
    """Microseconds of CPU for each kind of write. The set changes the size of the data, as a quota counts that."""
    paths = [f"{WRITTEN_PARENT}/20260102_{number:06d}_{number:06d}_0" for number in range(count)]
    kinds = {"create": [operations.create(path, b"d" * 47) for path in paths],
             "set": [operations.set_data(path, b"e" * 97) for path in paths],
             "delete": [operations.delete(path) for path in reversed(paths)]}
    client, costs = member.client(timeout_milliseconds=40_000, limit=60), {}
    for kind, writes in kinds.items():
        multis = [operations.multi(writes[at:at + WRITES_PER_MULTI]) for at in range(0, count, WRITES_PER_MULTI)]
        before = cpu_seconds(member)
        bulk.complete(client, multis, MULTIS_IN_FLIGHT)
        costs[kind] = round((cpu_seconds(member) - before) * 1e6 / count, 3)
    client.close_session()
    return costs


def request(member: Member, *requests: tuple[int, bytes]) -> None:
    client = member.client(timeout_milliseconds=40_000, limit=60)
    bulk.complete(client, requests)
    client.close_session()


def measure_quota(bench: Bench, member: Member) -> dict[str, list[dict[str, float]]]:
    """Rows of write costs with and without a quota above the written nodes. Round 0 warms up."""
    rows: dict[str, list[dict[str, float]]] = {"without": [], "with": []}
    limits = f"{QUOTA}/zookeeper_limits"
    request(member, operations.create(QUOTA), operations.create(f"{QUOTA}/zookeeper_stats", b"count=0,bytes=0"))
    for number in range((bench.rounds + 1) * QUOTA_SAMPLES_PER_ROUND):
        for case in in_turn(list(rows), number):
            if case == "with":
                request(member, operations.create(limits, b"count=1000000000,bytes=-1"))
            costs = write_costs(member, bench.pick(WRITES_PER_SAMPLE, 100))
            if case == "with":
                request(member, operations.delete(limits))
            if number >= QUOTA_SAMPLES_PER_ROUND:
                rows[case].append(costs)
    return rows


def measure(bench: Bench, topology: str) -> dict[str, Any]:
    """Rows of the mix by server; for a server by itself, also those of the quota."""
    nodes = bench.pick(NODES, QUICK_NODES)
    words = ["-w", "site", "-n", nodes, "-c", 226, "-d", 16, "-k", 40_000]
    with ensembles(bench, SIZES[topology]) as up:
        for ensemble in up:
            serve(bench, ensemble, ensemble.members, nodes)
            zkload(bench.tools, ensemble, words, bench.pick(WARM_UP_SECONDS, 0.5))
        rows = by_turns(bench.tools, up, {"mix": words}, bench.rounds, bench.seconds, bench.progress, "site")
        if topology == "single":
            rows["quota"] = {ensemble.name: measure_quota(bench, ensemble.members[0]) for ensemble in up}
    return {"nodes": nodes, **rows}


def restarts(bench: Bench, up: list[Ensemble], source: pathlib.Path | None, rounds: int) -> dict[str, Any]:
    """Rows by server of starts of each ensemble's last member, from this snapshot or from nothing."""
    rows: dict[str, Any] = {ensemble.name: [] for ensemble in up}
    for number in range(rounds):
        for ensemble in in_turn(up, number):
            member = ensemble.members[-1]
            reset(member, source)
            rows[ensemble.name].append(start([member]))
            member.kill()
    return rows


def measure_start(bench: Bench, _topology: str) -> dict[str, Any]:
    """Rows by size, by start or join, and by server."""
    found: dict[str, Any] = {}
    for nodes in bench.pick(START_NODES, QUICK_START_NODES):
        with ensembles(bench, SIZES["single"], nodes) as up:
            starts = restarts(bench, up, snapshot(bench, nodes), bench.few_rounds)
        with ensembles(bench, SIZES["ensemble"], nodes) as up:
            for ensemble in up:
                serve(bench, ensemble, ensemble.members[:-1], nodes)
            found[str(nodes)] = {"start": starts, "join": restarts(bench, up, None, bench.few_rounds)}
        bench.say(f"site: starts and joins with {nodes:,} nodes done")
    return found
