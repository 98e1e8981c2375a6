"""Runs seeds on an ensemble of each kind, many at a time, and compares the transcripts."""

import concurrent.futures
import contextlib
import dataclasses
import threading
import time

import harness
from campaigns.differential import transcripts
from campaigns.differential.clients import Client, Incomplete
from campaigns.differential.plans import SESSION_SECONDS, Plan
from harness import ensembles, operations, rawclient

# The smallest ensemble that has every role. No member fails here, however busy the machine is.
SIZE, OBSERVERS = 3, (3,)
SETTINGS = ("syncLimit=120", "leaderTimeout=60000", "preAllocSize=16384")
# Apache keeps all unread replies on its heap.
APACHE_HEAP = "-Xmx1g"
POLL_SECONDS, LONGEST_START_SECONDS = 0.5, 200
CLOSE = (rawclient.CLOSE_SESSION, b"")


@dataclasses.dataclass(frozen=True)
class Outcome:
    seed: int
    # What Aviary did differently, if anything.
    difference: str | None = None
    # Why there is nothing to compare with, if Apache did not complete the seed.
    apache_failure: str | None = None
    compared_entries: int = 0


@contextlib.contextmanager
def members_by_role(kinds):
    """Starts an ensemble of each kind, and yields a dictionary of its members for each."""
    with contextlib.ExitStack() as stack:
        started = [ensembles.Ensemble([kind] * SIZE, OBSERVERS, SETTINGS) for kind in kinds]
        for ensemble in started:
            stack.callback(ensemble.stop)
            for member in ensemble.members:
                member.template = member.template.replace("-Xmx256m", APACHE_HEAP)
                (member.data / "initialize").touch()
                member.spawn()

        def all_serve():
            # Each question takes CPU time from a JVM that is starting.
            time.sleep(POLL_SECONDS)
            return all(member.is_serving() for ensemble in started for member in ensemble.members)

        harness.wait_until(all_serve, LONGEST_START_SECONDS, "that all members serve")
        yield [{member.mode(): member for member in ensemble.members} for ensemble in started]


def watch(client, part, is_ready, is_written):
    try:
        client.run(part.setup)
    finally:
        is_ready.set()
    client.run(part.pipeline, part.habit, until=is_written.is_set)
    client.run([operations.barrier(), CLOSE])


def read_tree(client, root):
    """Adds a tree to the client's transcript, and returns its paths."""
    client.run([operations.barrier()])
    paths, level = [], [root]
    while level:
        paths += level
        listings = zip(level, client.ask(list(map(operations.children, level))), strict=True)
        level = [f"{path}/{name}" for path, body in listings if body.data for name in sorted(operations.names(body))]
    client.run([*map(operations.get, paths), CLOSE])
    return paths


def play(plan, members):
    """Returns the entries of each transcript by its name."""
    with contextlib.ExitStack() as stack:

        def connect(name, role, seconds, **options):
            client = Client(name, members[role], seconds, **options)
            stack.callback(client.socket.close)
            return client

        writer = connect("writer", plan.writer.role, plan.writer.habit.session_seconds)
        writer.run(plan.writer.setup)
        is_written = threading.Event()
        watchers, futures = [], []
        with concurrent.futures.ThreadPoolExecutor(len(plan.watchers)) as pool:
            try:
                for number, part in enumerate(plan.watchers, 1):
                    is_ready = threading.Event()
                    seconds = part.habit.session_seconds
                    watchers.append(connect(f"watcher {number}", part.role, seconds, separates_events=True))
                    futures.append(pool.submit(watch, watchers[-1], part, is_ready, is_written))
                    writer.run([], until=lambda is_ready=is_ready: is_ready.wait(0.1))
                writer.run(plan.writer.pipeline, plan.writer.habit)
                if not writer.is_closing:
                    writer.run([CLOSE])
            finally:
                is_written.set()
        for future in futures:
            future.result()
        reader = connect("final tree", plan.watchers[0].role, SESSION_SECONDS)
        deletes = operations.multi(list(map(operations.delete, reversed(read_tree(reader, plan.root)))))
        # Until Apache's leader has applied a closeSession, it counts that session's ephemeral nodes as children.
        cleaner = connect("cleanup", "leader", SESSION_SECONDS)
        cleaner.run([deletes, CLOSE])
    for client in (writer, *watchers):
        client.events.sort_events_of(writer.last_zxid)
    found = {client.name: client.replies.entries for client in (writer, *watchers, reader, cleaner)}
    return found | {f"events of {client.name}": client.events.entries for client in watchers}


def compare(seed, apache, aviary):
    plan = Plan(seed)
    failures = (Incomplete, OSError, rawclient.Refused, harness.TooLong)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        control, tested = (pool.submit(play, plan, members) for members in (apache, aviary))
    try:
        expected = control.result()
    except failures as error:
        return Outcome(seed, apache_failure=f"{plan}\n  {error}")
    try:
        difference = transcripts.first_difference(expected, tested.result())
    except failures as error:
        difference = str(error)
    return Outcome(seed, difference and f"{plan}\n  {difference}", None, sum(map(len, expected.values())))


def outcomes(seeds, jobs, tested=ensembles.AVIARY):
    """Yields the outcome of each seed, in order."""
    with members_by_role((ensembles.APACHE_39, tested)) as (apache, aviary):
        pool = concurrent.futures.ThreadPoolExecutor(jobs)
        try:
            yield from pool.map(lambda seed: compare(seed, apache, aviary), seeds)
        finally:
            pool.shutdown(wait=False, cancel_futures=True)
